//! The steps of a payout: verdicts, the proposal, votes, and the outcome on the chain. A batch is its ordered serial numbers.

use cosmwasm_std::{CosmosMsg, Timestamp, WasmMsg};
use nym_ecash::SerialNumber;
use nyxd_client::ecash::contract::msg::ExecuteMsg;
use nyxd_client::ecash::contract::types::{Payment, Payout};
use nyxd_client::{Ledger, parse_address};
use serde::{Deserialize, Serialize};

use super::{ProviderClient, ProviderError};
use crate::ecash::BatchRedeemTicketsBody;
use crate::payouts::{
    Approval, LARGE_BATCH, MAX_QUERY, PayoutRequest, TicketVerdict, UnpaidQuery, UnpaidTickets, Verdicts, VerdictsQuery,
};
use crate::quorum::Signer;
use crate::{ClientError, ErrorCode, SignedMessage};

/// A proposal to pay for a batch. It is also the response of `payouts/request`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Proposed {
    /// The account that has requested it: a signer's, or the provider's own.
    pub requester: String,
    /// Its number in the multisig.
    pub proposal_id: u64,
}

/// What the chain says of a batch.
#[derive(Clone, Debug, PartialEq)]
pub enum BatchStatus {
    /// It is not proposed.
    NotRequested,
    /// This proposal takes votes.
    Open(u64),
    /// This proposal has passed and can be executed until it lapses.
    Passed(u64),
    /// It is paid.
    Paid(Payment),
    /// This proposal has expired or was voted down. The tickets can be proposed again.
    Rejected(u64),
}

/// A signer's answer to a request for its vote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum VoteAnswer {
    /// It has stored the vote and will cast it.
    Promised,
    /// These tickets are in the way.
    Refused(Vec<(SerialNumber, TicketVerdict)>),
    /// The provider has had too many batches in the last 24 hours.
    TooSoon,
}

impl ProviderClient {
    /// A signer's verdict on each ticket, in order.
    ///
    /// # Errors
    /// When the signer gives no complete answer, or there is no payee yet.
    pub async fn verdicts(&self, serials: &[SerialNumber], signer: &Signer) -> Result<Verdicts, ProviderError> {
        let (api, statement) = (self.api(signer), self.required_statement().await?);
        let (mut tickets, mut times) = (Vec::with_capacity(serials.len()), Vec::with_capacity(serials.len()));
        loop {
            let part = serials.iter().skip(tickets.len()).take(MAX_QUERY).copied().collect();
            let query =
                SignedMessage::sign(VerdictsQuery::new(statement.clone(), self.account(), part), &self.identity);
            let verdicts = api.payout_verdicts(&query).await?;
            tickets.extend(verdicts.tickets);
            times.extend(verdicts.served_by);
            times.resize(tickets.len(), None);
            if tickets.len() == serials.len() {
                return Ok(Verdicts { tickets, takes_small_batch: verdicts.takes_small_batch, served_by: times });
            }
        }
    }

    /// A page of this provider's tickets that a signer has not seen paid.
    ///
    /// # Errors
    /// When the signer does not answer.
    pub async fn unpaid_tickets(&self, after: u64, signer: &Signer) -> Result<UnpaidTickets, ClientError> {
        let query = SignedMessage::sign(UnpaidQuery::new(self.identity(), after), &self.identity);
        self.api(signer).unpaid_tickets(&query).await
    }

    /// Reads the state of a batch from the chain: that of the `approved` proposal, or else of the own account's latest.
    ///
    /// # Errors
    /// When the chain does not answer.
    pub async fn batch_status(
        &self,
        serials: &[SerialNumber],
        approved: Option<&Proposed>,
    ) -> Result<BatchStatus, nyxd_client::ClientError> {
        self.status_of(&self.commitment(serials), approved).await
    }

    /// Has a signer send the request for a batch. See [`Self::find_proposal`] for what it has really sent.
    ///
    /// # Errors
    /// When the signer refuses or does not answer, or there is no payee yet.
    pub async fn propose_through(
        &self,
        serials: &[SerialNumber],
        served_by: Option<Timestamp>,
        signer: &Signer,
    ) -> Result<(), ProviderError> {
        let payee_statement = self.required_statement().await?;
        let request = PayoutRequest {
            payee_statement,
            requester: signer.owner.clone(),
            serial_numbers: serials.to_vec(),
            served_by,
        };
        self.api(signer).request_payout(&SignedMessage::sign(request, &self.identity)).await?;
        Ok(())
    }

    /// A signer's proposal for a batch, if it has paid, or can still pay the payee on exactly these terms.
    ///
    /// # Errors
    /// When the chain does not answer, or there is no payee yet.
    pub async fn find_proposal(
        &self,
        serials: &[SerialNumber],
        served_by: Option<Timestamp>,
        signer: &Signer,
    ) -> Result<Option<Proposed>, nyxd_client::ClientError> {
        let commitment_bs58 = self.commitment(serials);
        let Some(payout) = self.payout(&signer.owner, &commitment_bs58).await? else { return Ok(None) };
        let found = Proposed { requester: signer.owner.clone(), proposal_id: payout.proposal_id };
        if payout.paid.is_some() {
            return Ok(Some(found));
        }
        let n = u16::try_from(serials.len()).unwrap_or(u16::MAX);
        let gw = signer.owner.clone();
        let payee = self.required_statement().await?.account;
        let wanted = match served_by {
            None => ExecuteMsg::PayForTicketsTo { n, gw, commitment_bs58, payee },
            Some(served_by) => ExecuteMsg::PayForDatedTickets { n, gw, commitment_bs58, payee: Some(payee), served_by },
        };
        let proposal = self.quorum.multisig.proposal(payout.proposal_id).await?;
        let [CosmosMsg::Wasm(WasmMsg::Execute { msg, .. })] = proposal.msgs.as_slice() else { return Ok(None) };
        let is_wanted = cosmwasm_std::from_json::<ExecuteMsg>(msg).is_ok_and(|message| message == wanted);
        Ok((is_wanted && proposal.status != cw3::Status::Rejected).then_some(found))
    }

    /// Proposes from the own account to pay the payee for a batch. While a proposal for the batch can still pay,
    /// the contract returns that one. With a time, the tickets are paid what they were worth then; signers vote only if their
    /// [`Verdicts::served_by`] is no later.
    ///
    /// # Errors
    /// When the transaction fails, for instance for lack of fee money or because the account has another open proposal.
    pub async fn propose_batch(
        &self,
        serials: &[SerialNumber],
        served_by: Option<Timestamp>,
    ) -> Result<Proposed, nyxd_client::ClientError> {
        let (ecash, payee) = (&self.quorum.ecash, self.required_statement().await?.account);
        let commitment = self.commitment(serials);
        let tickets = u16::try_from(serials.len()).unwrap_or(u16::MAX);
        let payee = (payee != self.account()).then(|| parse_address(&payee, Ledger::prefix(ecash.ledger())));
        let (proposal_id, _) = match (payee.transpose()?, served_by) {
            (None, None) => ecash.request_payout(&commitment, tickets).await?,
            (Some(payee), None) => ecash.request_payout_to(&commitment, tickets, &payee).await?,
            (payee, Some(time)) => ecash.request_dated_payout(&commitment, tickets, payee.as_ref(), time).await?,
        };
        Ok(Proposed { requester: self.account(), proposal_id })
    }

    /// Approves a batch's proposal, and asks a signer to vote for it. It can be asked any number of times. Approve another
    /// proposal only after this one has ended, or the votes may split.
    ///
    /// # Errors
    /// When it does not answer, or refuses for a reason other than the tickets or the daily limit.
    pub async fn ask_for_vote(
        &self,
        serials: &[SerialNumber],
        proposed: &Proposed,
        signer: &Signer,
    ) -> Result<VoteAnswer, ProviderError> {
        let proposal_id = proposed.proposal_id;
        let mut batch = batch(serials, proposal_id, &proposed.requester);
        batch.payee_statement = self.statement().await?;
        let Err(error) = self.api(signer).redeem_approved(&batch, Approval::sign(&batch, &self.identity)).await else {
            return Ok(VoteAnswer::Promised);
        };
        let code = error.server().and_then(|refusal| refusal.code);
        if !matches!(code, Some(ErrorCode::Redemption | ErrorCode::NoPayeeStatement)) {
            return Err(error.into());
        }
        let verdicts = self.verdicts(serials, signer).await?;
        let is_too_soon = !verdicts.takes_small_batch && serials.len() < LARGE_BATCH;
        let mut tickets: Vec<_> = serials.iter().copied().zip(verdicts.tickets).collect();
        tickets.retain(|(_, verdict)| ![TicketVerdict::Payable, TicketVerdict::Claimed(proposal_id)].contains(verdict));
        match (tickets.is_empty(), is_too_soon) {
            (false, _) => Ok(VoteAnswer::Refused(tickets)),
            (true, true) => Ok(VoteAnswer::TooSoon),
            (true, false) => Err(error.into()),
        }
    }

    pub(super) async fn status_of(
        &self,
        commitment: &str,
        approved: Option<&Proposed>,
    ) -> Result<BatchStatus, nyxd_client::ClientError> {
        let requester = approved.map_or_else(|| self.account(), |approved| approved.requester.clone());
        let Some(payout) = self.payout(&requester, commitment).await? else { return Ok(BatchStatus::NotRequested) };
        if let Some(payment) = payout.paid {
            return Ok(BatchStatus::Paid(payment));
        }
        // A signer may have proposed the same tickets again, on terms of its own.
        let id = approved.map_or(payout.proposal_id, |approved| approved.proposal_id);
        Ok(match self.quorum.multisig.proposal(id).await?.status {
            cw3::Status::Pending | cw3::Status::Open => BatchStatus::Open(id),
            // If it was executed between the two queries, the next call finds the payment.
            cw3::Status::Passed | cw3::Status::Executed => BatchStatus::Passed(id),
            cw3::Status::Rejected => BatchStatus::Rejected(id),
        })
    }

    async fn payout(&self, requester: &str, commitment: &str) -> Result<Option<Payout>, nyxd_client::ClientError> {
        let ecash = &self.quorum.ecash;
        ecash.payout(&parse_address(requester, Ledger::prefix(ecash.ledger()))?, commitment).await
    }

    fn commitment(&self, serials: &[SerialNumber]) -> String {
        batch(serials, 0, &self.account()).commitment()
    }
}

fn batch(serials: &[SerialNumber], proposal_id: u64, requester: &str) -> BatchRedeemTicketsBody {
    BatchRedeemTicketsBody::new(serials.iter().map(|serial| serial.to_vec()).collect(), proposal_id, requester)
}
