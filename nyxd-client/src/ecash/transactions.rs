//! Messages to the contract, each as one transaction.

use cosmrs::proto::cosmwasm::wasm::v1::MsgExecuteContractResponse;
use cosmwasm_std::{Coin, Timestamp};
use nym_ecash_contract::msg::{AdminAction, ExecuteMsg, Pardon, deposit_id_from_data, proposal_id_from_data};
use nym_ecash_contract::types::{DepositId, DoubleSpendEvidence, ForfeitEvidence, ProposalId};

use super::Ecash;
use crate::contract::Sent;
use crate::{AccountId, ClientError, Ledger, Terms, Transaction};

const DEPOSIT_MEMO: &str = "ticketbook deposit";

type Proposed = Result<(ProposalId, Transaction), ClientError>;

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<L: Ledger> Ecash<L> {
    /// Deposits the price of one ticketbook for an ed25519 key in base58.
    pub async fn deposit(&self, identity_key: &str, price: Coin) -> Result<(DepositId, Transaction), ClientError> {
        let message = ExecuteMsg::DepositTicketBookFunds { identity_key: identity_key.into() };
        let sent = self.execute(&message, vec![price], DEPOSIT_MEMO).await?;
        Ok((deposit_id_of(&sent, 0)?, sent))
    }

    /// As [`Ecash::deposit`] for a fresh key, in a block up to `last_block` or never.
    pub async fn deposit_until(
        &self,
        identity_key: &str,
        price: Coin,
        last_block: u64,
    ) -> Result<(DepositId, Transaction), ClientError> {
        let message = ExecuteMsg::DepositTicketBookFunds { identity_key: identity_key.into() };
        let terms = Terms { last_block: Some(last_block), ..Terms::default() };
        let sent = self.execute_on(&message, vec![price], DEPOSIT_MEMO, terms).await?;
        Ok((deposit_id_of(&sent, 0)?, sent))
    }

    /// Deposits the price of one ticketbook for each of many keys, in one transaction. Numbers are in the order of the
    /// keys.
    pub async fn deposit_many(
        &self,
        identity_keys: &[String],
        price: &Coin,
    ) -> Result<(Vec<DepositId>, Transaction), ClientError> {
        let messages: Vec<_> = identity_keys
            .iter()
            .map(|key| (ExecuteMsg::DepositTicketBookFunds { identity_key: key.clone() }, vec![price.clone()]))
            .collect();
        let sent = self.execute_many(&messages, &format!("{} ticketbook deposits", messages.len())).await?;
        let ids = (0..messages.len()).map(|index| deposit_id_of(&sent, index)).collect::<Result<_, _>>()?;
        Ok((ids, sent))
    }

    /// Pays what is missing from a deposit because the price has risen since.
    pub async fn top_up_deposit(&self, deposit_id: DepositId, missing: Coin) -> Sent {
        self.execute(&ExecuteMsg::TopUpDeposit { deposit_id }, vec![missing], "topping up a ticketbook deposit").await
    }

    /// Pays towards the reduced price of an account. Nobody gets it back.
    pub async fn pay_subsidy(&self, account: &AccountId, amount: Coin) -> Sent {
        let message = ExecuteMsg::PaySubsidy { address: account.to_string() };
        self.execute(&message, vec![amount], "subsidising ticketbook deposits").await
    }

    /// Asks, as gateways of the old kind do, for spent tickets to be counted, without a payment.
    pub async fn request_redemption(&self, commitment_bs58: &str, number_of_tickets: u16) -> Proposed {
        let message = ExecuteMsg::RequestRedemption { commitment_bs58: commitment_bs58.into(), number_of_tickets };
        self.propose(&message, "requesting ticket redemption").await
    }

    /// Asks to be paid for spent tickets.
    pub async fn request_payout(&self, commitment_bs58: &str, number_of_tickets: u16) -> Proposed {
        let message = ExecuteMsg::RequestPayout { commitment_bs58: commitment_bs58.into(), number_of_tickets };
        self.propose(&message, "requesting payment for tickets").await
    }

    /// Asks for another account to be paid for spent tickets. See [`Ecash::supports_payees`].
    pub async fn request_payout_to(
        &self,
        commitment_bs58: &str,
        number_of_tickets: u16,
        payee: &AccountId,
    ) -> Proposed {
        let (commitment_bs58, payee) = (commitment_bs58.into(), payee.to_string());
        let message = ExecuteMsg::RequestPayoutTo { commitment_bs58, number_of_tickets, payee };
        self.propose(&message, "requesting payment for tickets").await
    }

    /// Asks for tickets that were served before one of the [`Ecash::price_falls`] to be paid at their earlier worth.
    pub async fn request_dated_payout(
        &self,
        commitment_bs58: &str,
        number_of_tickets: u16,
        payee: Option<&AccountId>,
        served_by: Timestamp,
    ) -> Proposed {
        let (commitment_bs58, payee) = (commitment_bs58.into(), payee.map(ToString::to_string));
        let message = ExecuteMsg::RequestDatedPayout { commitment_bs58, number_of_tickets, payee, served_by };
        self.propose(&message, "requesting payment for tickets").await
    }

    /// Restricts payouts to accounts that own a node in a mixnet contract, or lifts the restriction. Admin only.
    pub async fn restrict_payouts(&self, mixnet_contract: Option<&AccountId>) -> Sent {
        let message = ExecuteMsg::RestrictPayouts { mixnet_contract: mixnet_contract.map(ToString::to_string) };
        self.execute(&message, vec![], "changing who may be paid for tickets").await
    }

    /// Exempts the shared key from the blacklist, which cannot be undone. Admin only.
    pub async fn adopt_shared_key(&self) -> Sent {
        self.execute(&ExecuteMsg::AdoptSharedKey {}, vec![], "adopting the shared ticketbook key").await
    }

    /// Proposes to blacklist a double spender. Members of the group only.
    pub async fn propose_blacklisting(&self, public_key: &str, evidence: DoubleSpendEvidence) -> Proposed {
        let message = ExecuteMsg::ProposeBlacklisting { public_key: public_key.into(), evidence };
        self.propose(&message, "proposing to blacklist a double spender").await
    }

    /// Forgets proposals against a key that came to nothing.
    pub async fn drop_rejected_blacklisting(&self, public_key: &str) -> Sent {
        let message = ExecuteMsg::DropRejectedBlacklisting { public_key: public_key.into() };
        self.execute(&message, vec![], "dropping rejected blacklist proposals").await
    }

    /// Proposes to withhold a deposit that a blacklisted key presented. Members of the group only.
    pub async fn propose_forfeit(
        &self,
        deposit_id: DepositId,
        public_key: &str,
        evidence: ForfeitEvidence,
    ) -> Proposed {
        let message = ExecuteMsg::ProposeForfeit { deposit_id, public_key: public_key.into(), evidence };
        self.propose(&message, "proposing to withhold a deposit").await
    }

    /// Proposes to take a key off the blacklist or to give a withheld deposit back. Members of the group only.
    pub async fn propose_pardon(&self, pardon: Pardon) -> Proposed {
        self.propose(&ExecuteMsg::ProposePardon { pardon }, "proposing a pardon").await
    }

    /// Proposes that all deposits so far lapse, and that an account gets what is left of them. Members of the group only.
    /// Without an account, that the sweep is called off.
    pub async fn propose_sweep(&self, recipient: Option<&AccountId>) -> Proposed {
        self.propose(&ExecuteMsg::ProposeSweep { recipient: recipient.map(ToString::to_string) }, "proposing a sweep")
            .await
    }

    /// Pays the recipient of a sweep that is due.
    pub async fn finish_sweep(&self) -> Sent {
        self.execute(&ExecuteMsg::FinishSweep {}, vec![], "finishing a sweep").await
    }

    /// Proposes an admin's message, for when the admin is the multisig. Members of the group only.
    pub async fn propose_admin_action(&self, action: AdminAction) -> Proposed {
        self.propose(&ExecuteMsg::ProposeAdminAction { action }, "proposing an administrative change").await
    }

    /// Becomes the admin. Only who was offered it.
    pub async fn accept_admin(&self) -> Sent {
        self.execute(&ExecuteMsg::AcceptAdmin {}, vec![], "accepting contract administration").await
    }

    /// Offers administration to an account, or to nobody any more; nothing changes until it accepts. Admin only, as the
    /// four below.
    pub async fn offer_admin(&self, admin: Option<&AccountId>) -> Sent {
        let message = ExecuteMsg::OfferAdmin { admin: admin.map(ToString::to_string) };
        self.execute(&message, vec![], "offering contract administration").await
    }

    /// Hands over administration at once: a wrong address is final.
    pub async fn update_admin(&self, admin: &AccountId) -> Sent {
        self.execute(&ExecuteMsg::UpdateAdmin { admin: admin.to_string() }, vec![], "updating contract admin").await
    }

    /// Changes the price of a ticketbook.
    pub async fn update_default_deposit(&self, new_deposit: Coin) -> Sent {
        let message = ExecuteMsg::UpdateDefaultDepositValue { new_deposit };
        self.execute(&message, vec![], "updating the deposit price").await
    }

    /// Gives an account a lower price.
    pub async fn set_reduced_deposit(&self, account: &AccountId, deposit: Coin) -> Sent {
        let message = ExecuteMsg::SetReducedDepositPrice { address: account.to_string(), deposit };
        self.execute(&message, vec![], "setting a reduced deposit price").await
    }

    /// Takes an account's lower price away.
    pub async fn remove_reduced_deposit(&self, account: &AccountId) -> Sent {
        let message = ExecuteMsg::RemoveReducedDepositPrice { address: account.to_string() };
        self.execute(&message, vec![], "removing a reduced deposit price").await
    }

    async fn propose(&self, message: &ExecuteMsg, memo: &str) -> Proposed {
        let sent = self.execute(message, vec![], memo).await?;
        let data = data_of(&sent, 0)?;
        let id = proposal_id_from_data(&data).ok_or_else(|| {
            ClientError::answer(format!("transaction {}", sent.hash), "its data is not an 8-byte proposal id")
        })?;
        Ok((id, sent))
    }
}

/// The number of the deposit that the message with this index made.
///
/// # Errors
/// [`ClientError::Answer`] when the message was no deposit.
pub fn deposit_id_of(sent: &Transaction, index: usize) -> Result<DepositId, ClientError> {
    deposit_id_from_data(&data_of(sent, index)?).ok_or_else(|| {
        let what = format!("message {index} of transaction {}", sent.hash);
        ClientError::answer(what, "its data is not a 4-byte deposit id")
    })
}

fn data_of(sent: &Transaction, index: usize) -> Result<Vec<u8>, ClientError> {
    Ok(sent.message_answer::<MsgExecuteContractResponse>(index)?.data)
}
