//! The steps of a payout: verdicts, the proposal, votes, and the outcome on the chain. A batch is its ordered serial numbers.

use cosmwasm_std::Timestamp;
use nym_ecash::SerialNumber;
use nyxd_client::ecash::contract::types::Payment;
use nyxd_client::{Ledger, parse_address};

use super::{ProviderClient, ProviderError};
use crate::ecash::BatchRedeemTicketsBody;
use crate::payouts::{
    Approval, LARGE_BATCH, MAX_QUERY, TicketVerdict, UnpaidQuery, UnpaidTickets, Verdicts, VerdictsQuery,
};
use crate::quorum::Signer;
use crate::{ClientError, ErrorCode, SignedMessage};

/// What the chain says of a batch.
#[derive(Clone, Debug, PartialEq)]
pub enum BatchStatus {
    /// This account has not proposed it.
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
    /// The account has had too many batches in the last 24 hours.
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

    /// Reads the state of a batch from the chain.
    ///
    /// # Errors
    /// When the chain does not answer.
    pub async fn batch_status(&self, serials: &[SerialNumber]) -> Result<BatchStatus, nyxd_client::ClientError> {
        self.status_of(&self.batch(serials, 0).commitment()).await
    }

    /// Proposes to pay the payee for a batch and returns the proposal's id. While a proposal for the batch can still pay,
    /// the contract returns that one. With a time, the tickets are paid what they were worth then; signers vote only if their
    /// [`Verdicts::served_by`] is no later.
    ///
    /// # Errors
    /// When the transaction fails, for instance for lack of fee money or because of a [`Self::pending_proposal`].
    pub async fn propose_batch(
        &self,
        serials: &[SerialNumber],
        served_by: Option<Timestamp>,
    ) -> Result<u64, nyxd_client::ClientError> {
        let (ecash, payee) = (&self.quorum.ecash, self.required_statement().await?.account);
        let commitment = self.batch(serials, 0).commitment();
        let tickets = u16::try_from(serials.len()).unwrap_or(u16::MAX);
        let payee = (payee != self.account()).then(|| parse_address(&payee, Ledger::prefix(ecash.ledger())));
        let (proposal_id, _) = match (payee.transpose()?, served_by) {
            (None, None) => ecash.request_payout(&commitment, tickets).await?,
            (Some(payee), None) => ecash.request_payout_to(&commitment, tickets, &payee).await?,
            (payee, Some(time)) => ecash.request_dated_payout(&commitment, tickets, payee.as_ref(), time).await?,
        };
        Ok(proposal_id)
    }

    /// This account's undecided proposal. The contract accepts no other meanwhile.
    ///
    /// # Errors
    /// When the chain does not answer.
    pub async fn pending_proposal(&self) -> Result<Option<u64>, nyxd_client::ClientError> {
        let ecash = &self.quorum.ecash;
        let Some(commitment) = ecash.last_payout_commitment(ecash.ledger().address()).await? else { return Ok(None) };
        Ok(match self.status_of(&bs58::encode(commitment).into_string()).await? {
            BatchStatus::Open(proposal_id) => Some(proposal_id),
            _ => None,
        })
    }

    /// Asks a signer to vote for a batch's proposal. It can be asked any number of times.
    ///
    /// # Errors
    /// When it does not answer, or refuses for a reason other than the tickets or the daily limit.
    pub async fn ask_for_vote(
        &self,
        serials: &[SerialNumber],
        proposal_id: u64,
        signer: &Signer,
    ) -> Result<VoteAnswer, ProviderError> {
        let mut batch = self.batch(serials, proposal_id);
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

    pub(super) async fn status_of(&self, commitment: &str) -> Result<BatchStatus, nyxd_client::ClientError> {
        let ecash = &self.quorum.ecash;
        let Some(payout) = ecash.payout(ecash.ledger().address(), commitment).await? else {
            return Ok(BatchStatus::NotRequested);
        };
        if let Some(payment) = payout.paid {
            return Ok(BatchStatus::Paid(payment));
        }
        let id = payout.proposal_id;
        Ok(match self.quorum.multisig.proposal(id).await?.status {
            cw3::Status::Pending | cw3::Status::Open => BatchStatus::Open(id),
            // If it was executed between the two queries, the next call finds the payment.
            cw3::Status::Passed | cw3::Status::Executed => BatchStatus::Passed(id),
            cw3::Status::Rejected => BatchStatus::Rejected(id),
        })
    }

    fn batch(&self, serials: &[SerialNumber], proposal_id: u64) -> BatchRedeemTicketsBody {
        BatchRedeemTicketsBody::new(serials.iter().map(|serial| serial.to_vec()).collect(), proposal_id, self.account())
    }
}
