//! Messages that change the contract.

use cosmwasm_schema::cw_serde;
use cosmwasm_std::Timestamp;
use nym_contracts_common::admin_actions::ADMINISTRATION;

use crate::types::{CeremonyRules, DealingChunkInfo, DealingIndex, EpochId, PartialContractDealing, TimeConfiguration};

/// What a new contract starts with (`docs/protocol/quorum-contracts.md` §4.1).
#[cw_serde]
pub struct InstantiateMsg {
    /// The group contract.
    pub group_addr: String,
    /// The multisig contract.
    pub multisig_addr: String,
    /// How long the states last.
    pub time_configuration: Option<TimeConfiguration>,
    /// Denomination that pays; only told to those who ask.
    pub mix_denom: String,
    /// Scalars of the secret key, which is the number of dealings per dealer: 5 for ecash.
    pub key_size: u32,
    /// What a ceremony needs to go on, and when it is tried again; defaults when absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ceremony_rules: Option<CeremonyRules>,
}

/// Migrates to newer code of the same contract.
#[cw_serde]
pub struct MigrateMsg {}

/// Messages that change the contract (`docs/protocol/quorum-contracts.md` §4.4, §15.2). None takes coins.
#[cw_serde]
pub enum ExecuteMsg {
    /// Begin the first ceremony. Admin only.
    InitiateDkg {},
    /// Take part in the ceremony. Voting members of the group only, while registration is open.
    RegisterDealer {
        /// Base58 of 128 bytes: encryption key and proof.
        bte_key_with_proof: String,
        /// Base58 of the signer's ed25519 public key.
        identity_key: String,
        /// Base URL of the signer's API.
        announce_address: String,
        /// Whether the ceremony shares an existing key anew.
        resharing: bool,
    },
    /// Announce the chunks of a dealing, each at most 2048 bytes, together at most 102400.
    CommitDealingsMetadata {
        /// Which of the dealer's dealings.
        dealing_index: DealingIndex,
        /// Its chunks in order.
        chunks: Vec<DealingChunkInfo>,
        /// Whether the ceremony shares an existing key anew.
        resharing: bool,
    },
    /// Bring a chunk of an announced dealing, while dealings are exchanged.
    CommitDealingsChunk {
        /// The chunk.
        chunk: PartialContractDealing,
    },
    /// Bring the verification key that the sender derived. Proposes to the multisig that it is right; the number of
    /// the proposal is the attribute `proposal_id` of the first `wasm` event.
    CommitVerificationKeyShare {
        /// Base58 of the verification key.
        share: String,
        /// Whether the ceremony shares an existing key anew.
        resharing: bool,
    },
    /// Accept a verification key. Multisig only, and only by the proposal that was made for this very share.
    VerifyVerificationKeyShare {
        /// Who brought it.
        owner: String,
        /// Whether the ceremony shares an existing key anew.
        resharing: bool,
    },
    /// Move to the next state, if it is time or all have acted. Anyone.
    AdvanceEpochState {},
    /// Begin a ceremony for a new master key. Admin only, while keys are in service and no ceremony runs.
    TriggerReset {},
    /// Begin a ceremony that shares the master key in service anew. The admin may, as above. So may a voting member, at a limited
    /// rate; its ceremony fails if the new keys would have fewer shares, or fewer spare ones.
    TriggerResharing {},
    /// Hand the sender's place as a dealer to another voting member.
    TransferOwnership {
        /// Who gets it; not a dealer yet.
        transfer_to: String,
    },
    /// Change where the sender's API is reached.
    UpdateAnnounceAddress {
        /// The new base URL.
        new_address: String,
    },

    /// Change the key that the sender's API signs with, because the old one is lost or known to others. At any time, for
    /// a ceremony that runs and for all keys that are still accepted.
    UpdateIdentityKey {
        /// Base58 of the new ed25519 public key.
        identity_key: String,
    },

    /// Name another admin at once: a wrong address is final, see [`ExecuteMsg::OfferAdmin`]. Admin only, as all below
    /// unless said otherwise; the admin may be the multisig.
    UpdateAdmin {
        /// The new admin.
        admin: String,
    },
    /// Ask an account to become the admin; nothing changes until it accepts. Replaces an earlier offer.
    OfferAdmin {
        /// Who is asked; nobody any more when absent.
        admin: Option<String>,
    },
    /// Become the admin. Only who was asked.
    AcceptAdmin {},
    /// End outgoing keys at once because they leaked: their ticketbooks can no longer be spent. All outgoing keys with the
    /// same master key end, and it must not be in service any more: begin with `trigger_reset`.
    EndKeyGeneration {
        /// The epoch that made them.
        epoch_id: EpochId,
    },
    /// Change how long the states last, from the next state on.
    UpdateTimeConfiguration {
        /// The new times.
        time_configuration: TimeConfiguration,
    },
    /// Change what a ceremony needs to go on, and when it is tried again.
    UpdateCeremonyRules {
        /// The new rules.
        ceremony_rules: CeremonyRules,
    },
    /// Give the running ceremony up, without a retry, and forget a retry that waits. Keys in service stay in service;
    /// without any, the contract waits for another `initiate_dkg`.
    CancelCeremony {},
    /// Propose something that only the admin may do, for when the admin is the multisig. Voting members of the group
    /// only. The number of the proposal is the attribute `proposal_id` of the first `wasm` event.
    ProposeAdminAction {
        /// What to do.
        action: AdminAction,
    },
    /// Do what only the admin may, unless it is too late or the same matter was changed since: the message of a proposal
    /// that [`ExecuteMsg::ProposeAdminAction`] has made. Who may send it is what the action says.
    CarryOutAdminAction {
        /// What to do.
        action: AdminAction,
        /// How often the matter had been changed when this was proposed.
        changes: u64,
        /// Until when it is taken.
        until: Timestamp,
    },
    /// Delete dealings of past ceremonies, which nobody needs any more. Anyone; every ceremony also deletes some.
    PruneDealings {
        /// How many chunks at most, by default and at most 200.
        limit: Option<u32>,
    },
}

/// What only the admin may do; in JSON exactly the [`ExecuteMsg`] of the same name.
#[cw_serde]
pub enum AdminAction {
    /// As [`ExecuteMsg::InitiateDkg`].
    InitiateDkg {},
    /// As [`ExecuteMsg::TriggerReset`].
    TriggerReset {},
    /// As [`ExecuteMsg::TriggerResharing`].
    TriggerResharing {},
    /// As [`ExecuteMsg::UpdateAdmin`].
    UpdateAdmin {
        /// The new admin.
        admin: String,
    },
    /// As [`ExecuteMsg::OfferAdmin`].
    OfferAdmin {
        /// Who is asked.
        admin: Option<String>,
    },
    /// As [`ExecuteMsg::AcceptAdmin`], for when the multisig was asked.
    AcceptAdmin {},
    /// As [`ExecuteMsg::EndKeyGeneration`].
    EndKeyGeneration {
        /// The epoch that made them.
        epoch_id: EpochId,
    },
    /// As [`ExecuteMsg::UpdateTimeConfiguration`].
    UpdateTimeConfiguration {
        /// The new times.
        time_configuration: TimeConfiguration,
    },
    /// As [`ExecuteMsg::UpdateCeremonyRules`].
    UpdateCeremonyRules {
        /// The new rules.
        ceremony_rules: CeremonyRules,
    },
    /// As [`ExecuteMsg::CancelCeremony`].
    CancelCeremony {},
}

/// What an admin's message changes.
pub(crate) mod matters {
    /// Which ceremony runs.
    pub(crate) const CEREMONY: &str = "ceremony";
    /// Which keys were ended.
    pub(crate) const ENDED_KEYS: &str = "ended keys";
    /// How long states last.
    pub(crate) const TIMES: &str = "times";
    /// What a ceremony needs.
    pub(crate) const RULES: &str = "rules";
}

impl AdminAction {
    /// The matter that it changes. What was proposed about it before a change is void.
    #[must_use]
    pub const fn matter(&self) -> &'static str {
        match self {
            Self::InitiateDkg {} | Self::TriggerReset {} | Self::TriggerResharing {} | Self::CancelCeremony {} => {
                matters::CEREMONY
            }
            Self::UpdateAdmin { .. } | Self::OfferAdmin { .. } | Self::AcceptAdmin {} => ADMINISTRATION,
            Self::EndKeyGeneration { .. } => matters::ENDED_KEYS,
            Self::UpdateTimeConfiguration { .. } => matters::TIMES,
            Self::UpdateCeremonyRules { .. } => matters::RULES,
        }
    }
}

impl From<AdminAction> for ExecuteMsg {
    fn from(action: AdminAction) -> Self {
        match action {
            AdminAction::InitiateDkg {} => Self::InitiateDkg {},
            AdminAction::TriggerReset {} => Self::TriggerReset {},
            AdminAction::TriggerResharing {} => Self::TriggerResharing {},
            AdminAction::UpdateAdmin { admin } => Self::UpdateAdmin { admin },
            AdminAction::OfferAdmin { admin } => Self::OfferAdmin { admin },
            AdminAction::AcceptAdmin {} => Self::AcceptAdmin {},
            AdminAction::EndKeyGeneration { epoch_id } => Self::EndKeyGeneration { epoch_id },
            AdminAction::UpdateTimeConfiguration { time_configuration } => {
                Self::UpdateTimeConfiguration { time_configuration }
            }
            AdminAction::UpdateCeremonyRules { ceremony_rules } => Self::UpdateCeremonyRules { ceremony_rules },
            AdminAction::CancelCeremony {} => Self::CancelCeremony {},
        }
    }
}
