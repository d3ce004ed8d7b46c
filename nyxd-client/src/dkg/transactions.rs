//! Messages to the contract, each as one transaction.

use nym_dkg_contract::constants::events;
use nym_dkg_contract::msg::{AdminAction, ExecuteMsg};
use nym_dkg_contract::types::{
    CeremonyRules, DealerRegistrationDetails, DealingChunkInfo, DealingIndex, EpochId, NodeIndex,
    PartialContractDealing, ProposalId, TimeConfiguration,
};

use super::Dkg;
use crate::contract::{Sent, number};
use crate::{AccountId, ClientError, Gas, Ledger, Transaction};

/// What moving the records of a dealer may use: those of the current epoch, and of all keys that are still accepted.
const TRANSFER_GAS: u64 = 2_000_000;

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<L: Ledger> Dkg<L> {
    /// Moves to the next state, if it is time or all have acted.
    pub async fn advance_epoch_state(&self) -> Sent {
        self.execute(&ExecuteMsg::AdvanceEpochState {}, vec![], "advancing DKG state").await
    }

    /// Takes part in the ceremony and returns the dealer's number.
    pub async fn register_dealer(
        &self,
        details: DealerRegistrationDetails,
        resharing: bool,
    ) -> Result<(NodeIndex, Transaction), ClientError> {
        let message = ExecuteMsg::RegisterDealer {
            bte_key_with_proof: details.bte_public_key_with_proof,
            identity_key: details.ed25519_identity,
            announce_address: details.announce_address,
            resharing,
        };
        let sent = self.execute(&message, vec![], "registering as DKG dealer").await?;
        Ok((number(&sent, events::NODE_INDEX)?, sent))
    }

    /// Announces the chunks of a dealing.
    pub async fn commit_dealings_metadata(
        &self,
        dealing_index: DealingIndex,
        chunks: Vec<DealingChunkInfo>,
        resharing: bool,
    ) -> Sent {
        let message = ExecuteMsg::CommitDealingsMetadata { dealing_index, chunks, resharing };
        self.execute(&message, vec![], "committing DKG dealing metadata").await
    }

    /// Brings chunks of announced dealings, in one transaction.
    pub async fn commit_dealings_chunks(&self, chunks: Vec<PartialContractDealing>) -> Sent {
        let memo = format!("committing {} chunks of DKG dealings", chunks.len());
        let messages: Vec<_> =
            chunks.into_iter().map(|chunk| (ExecuteMsg::CommitDealingsChunk { chunk }, vec![])).collect();
        self.execute_many(&messages, &memo).await
    }

    /// Brings the verification key that the account derived, and returns the number of the proposal that decides on
    /// it.
    pub async fn commit_verification_key_share(
        &self,
        share: String,
        resharing: bool,
    ) -> Result<(ProposalId, Transaction), ClientError> {
        let message = ExecuteMsg::CommitVerificationKeyShare { share, resharing };
        let sent = self.execute(&message, vec![], "committing DKG verification key").await?;
        Ok((number(&sent, events::PROPOSAL_ID)?, sent))
    }

    /// Hands the account's place as a dealer to another voting member.
    pub async fn transfer_ownership(&self, to: &AccountId) -> Sent {
        let message = ExecuteMsg::TransferOwnership { transfer_to: to.to_string() };
        // The published contract insists on the transaction's place in its block, and a dry run has none.
        let terms = Gas::Limit(TRANSFER_GAS).into();
        self.execute_on(&message, vec![], "transferring DKG dealer ownership", terms).await
    }

    /// Changes where the account's API is reached.
    pub async fn update_announce_address(&self, new_address: &str) -> Sent {
        let message = ExecuteMsg::UpdateAnnounceAddress { new_address: new_address.into() };
        self.execute(&message, vec![], "updating DKG announce address").await
    }

    /// Changes the ed25519 key, in base58, that the account's API signs with.
    pub async fn update_identity_key(&self, identity_key: &str) -> Sent {
        let message = ExecuteMsg::UpdateIdentityKey { identity_key: identity_key.into() };
        self.execute(&message, vec![], "updating DKG identity key").await
    }

    /// Deletes dealings of past ceremonies.
    pub async fn prune_dealings(&self, limit: Option<u32>) -> Sent {
        self.execute(&ExecuteMsg::PruneDealings { limit }, vec![], "pruning DKG dealings").await
    }

    /// Proposes an admin's message, for when the admin is the multisig. Members of the group only.
    pub async fn propose_admin_action(&self, action: AdminAction) -> Result<(ProposalId, Transaction), ClientError> {
        let message = ExecuteMsg::ProposeAdminAction { action };
        let sent = self.execute(&message, vec![], "proposing an administrative change").await?;
        Ok((number(&sent, events::PROPOSAL_ID)?, sent))
    }

    /// Becomes the admin. Only who was offered it.
    pub async fn accept_admin(&self) -> Sent {
        self.execute(&ExecuteMsg::AcceptAdmin {}, vec![], "accepting contract administration").await
    }

    /// Begins the first ceremony. Admin only, as all below.
    pub async fn initiate(&self) -> Sent {
        self.execute(&ExecuteMsg::InitiateDkg {}, vec![], "initiating DKG").await
    }

    /// Begins a ceremony for a new master key.
    pub async fn trigger_reset(&self) -> Sent {
        self.execute(&ExecuteMsg::TriggerReset {}, vec![], "triggering DKG reset").await
    }

    /// Begins a ceremony that shares the master key in service anew.
    pub async fn trigger_resharing(&self) -> Sent {
        self.execute(&ExecuteMsg::TriggerResharing {}, vec![], "triggering DKG resharing").await
    }

    /// Gives the running ceremony up, and forgets a retry that waits.
    pub async fn cancel_ceremony(&self) -> Sent {
        self.execute(&ExecuteMsg::CancelCeremony {}, vec![], "cancelling DKG ceremony").await
    }

    /// Ends outgoing keys at once because they leaked, and all others with the same master key.
    pub async fn end_key_generation(&self, epoch_id: EpochId) -> Sent {
        self.execute(&ExecuteMsg::EndKeyGeneration { epoch_id }, vec![], "ending leaked DKG keys").await
    }

    /// Offers administration to an account, or to nobody any more; nothing changes until it accepts.
    pub async fn offer_admin(&self, admin: Option<&AccountId>) -> Sent {
        let admin = admin.map(ToString::to_string);
        self.execute(&ExecuteMsg::OfferAdmin { admin }, vec![], "offering contract administration").await
    }

    /// Hands over administration at once: a wrong address is final.
    pub async fn update_admin(&self, admin: &AccountId) -> Sent {
        self.execute(&ExecuteMsg::UpdateAdmin { admin: admin.to_string() }, vec![], "updating contract admin").await
    }

    /// Changes how long the states last, from the next state on.
    pub async fn update_time_configuration(&self, time_configuration: TimeConfiguration) -> Sent {
        let message = ExecuteMsg::UpdateTimeConfiguration { time_configuration };
        self.execute(&message, vec![], "updating DKG time configuration").await
    }

    /// Changes what a ceremony needs to go on, and when it is tried again.
    pub async fn update_ceremony_rules(&self, ceremony_rules: CeremonyRules) -> Sent {
        let message = ExecuteMsg::UpdateCeremonyRules { ceremony_rules };
        self.execute(&message, vec![], "updating DKG ceremony rules").await
    }
}
