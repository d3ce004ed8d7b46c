//! Payout requests that this signer sends for providers, and the bonds that they rest on (`docs/protocol/nym-api.md` §7.5).

use std::sync::Arc;

use nym_api_requests::ecash::BatchRedeemTicketsBody;
use nym_api_requests::payouts::{PayoutRequest, Proposed};
use nym_api_requests::quorum::key_of_base58;
use nym_api_requests::{ErrorCode, SignedMessage};
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{Stage, parse_address};

use super::redemption::{BATCH_WINDOW, distinct_serials};
use super::verdicts::require_signature;
use super::{Agenda, Proposals};
use crate::error::{ApiError, ApiResult};
use crate::storage::{Batch, Bond, Terms};

/// Seconds after the end of a bond in which tickets still count. Clients use a node until their list changes, and a ticket can
/// reach a signer late.
const BOND_MARGIN: u64 = 86_400;

impl Proposals {
    /// Sends the request for a batch that this signer would vote for. It claims no ticket: the provider approves the proposal first.
    ///
    /// # Errors
    /// [`ApiError`] saying which condition failed. After an error of the chain the request may have been sent.
    pub(crate) async fn request(&self, request: SignedMessage<PayoutRequest>) -> ApiResult<Proposed> {
        let refused = |reason: String| ApiError::refused(ErrorCode::Redemption, reason);
        let provider = request.body.payee_statement.provider;
        require_signature(&request, &provider)?;
        self.context.require_signer()?;
        let PayoutRequest { payee_statement, requester, serial_numbers, served_by } = request.body;
        if !self.is_own_account(&requester) {
            return Err(refused("the request is addressed to another signer".into()));
        }
        let body = BatchRedeemTicketsBody::new(serial_numbers.into_iter().map(Vec::from).collect(), 0, &requester);
        let batch = Batch { proposal_id: 0, account: requester, serials: distinct_serials(&body)? };
        let account = payee_statement.account.clone();
        self.payees.state(payee_statement).await?;
        let payee =
            parse_address(&account, self.chain.ledger().prefix()).map_err(|error| refused(error.to_string()))?;

        // The contract keeps one proposal for this account and a commitment, so only the tickets' provider may occupy it.
        let mut terms = self.terms_of(provider, account).await?;
        self.update_claims(&batch.serials, &terms).await?;
        self.confirm_unpaid(&batch.serials, &mut terms).await?;
        let now = self.context.now().await;
        if let Some(obstacle) = self.storage.obstacle_on(&batch, &terms, now.saturating_sub(BATCH_WINDOW)).await? {
            return Err(refused(obstacle.to_string()));
        }
        let ecash = &self.chain.contracts.ecash;
        if let Some(pause) = ecash.payout_pause().await?.filter(|pause| now < pause.until.cast_signed()) {
            return Err(refused(format!("the quorum has paused payouts until {} (Unix time)", pause.until)));
        }
        let commitment = body.commitment();
        let Some(row) = self.storage.begin_request(provider, commitment.clone(), now).await? else {
            let reason = "this signer sends no further request for this provider yet: ask another";
            return Err(ApiError::refused(ErrorCode::TooSoon, reason));
        };
        let tickets = u16::try_from(batch.serials.len()).unwrap_or(u16::MAX);
        let sent = match served_by {
            None => ecash.request_payout_to(&commitment, tickets, &payee).await,
            Some(time) => ecash.request_dated_payout(&commitment, tickets, Some(&payee), time).await,
        };
        let failure = sent.as_ref().err().and_then(|error| error.chain_failure());
        if failure.is_some_and(|failure| failure.stage != Stage::Delivery) {
            self.storage.end_request(row, None).await?;
        }
        let (proposal_id, _) = sent.map_err(|error| refused(format!("the request failed: {error}")))?;
        self.storage.end_request(row, Some(proposal_id)).await?;
        Ok(Proposed { requester: batch.account, proposal_id })
    }

    /// What a provider's tickets are judged against today.
    pub(super) async fn terms_of(&self, provider: [u8; 32], payee: String) -> ApiResult<Terms> {
        let bonded_until = self.bonded_until(&provider, &payee).await?;
        let today = Some(self.context.today().await?);
        Ok(Terms { payee, provider: Some(provider), today, bonded_until, ..Terms::default() })
    }

    /// [`Terms::bonded_until`]. A payee that owns a node needs no other bond, as in the contract's rule for any account.
    pub(super) async fn bonded_until(&self, provider: &[u8; 32], payee: &str) -> ApiResult<Option<u64>> {
        let until = match self.storage.bond(provider).await? {
            Bond::Current => return Ok(None),
            Bond::Ended(at) => at.unsigned_abs().saturating_add(BOND_MARGIN),
            Bond::Unknown => 0,
        };
        let Some(address) = self.chain.contracts.ecash.payout_restriction().await? else { return Ok(None) };
        let mixnet = Mixnet::new(self.chain.ledger().clone(), address);
        let mut node = mixnet.node_by_identity(&bs58::encode(provider).into_string()).await?;
        if node.is_none()
            && let Ok(payee) = parse_address(payee, self.chain.ledger().prefix())
        {
            node = mixnet.owned_node(&payee).await?;
        }
        Ok(node.is_none().then_some(until))
    }

    /// Stores the directory's bonds if they have changed. The chain keeps no identity that a node has replaced.
    pub(super) async fn note_bonds(&self, agenda: &mut Agenda) -> ApiResult<()> {
        let Some(registry) = self.directory.registry() else { return Ok(()) };
        if agenda.registry.as_ref().is_some_and(|known| Arc::ptr_eq(known, &registry)) {
            return Ok(());
        }
        let keys = registry.nodes.iter().filter_map(|node| key_of_base58(&node.bond_information.node.identity_key));
        let bonded: Vec<_> = keys.collect();
        if agenda.registry.is_none() || bonded != agenda.bonded {
            self.storage.note_bonds(bonded.clone(), self.context.now().await).await?;
        }
        agenda.registry = Some(registry);
        agenda.bonded = bonded;
        Ok(())
    }

    pub(super) fn is_own_account(&self, account: &str) -> bool {
        self.chain.ledger().sender().is_some_and(|own| own.as_ref() == account)
    }
}
