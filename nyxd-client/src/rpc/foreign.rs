//! A purchase that another account has signed, and that this program broadcasts for it (`docs/protocol/nym-api.md` §7.12).

use cosmrs::proto::cosmos::bank::v1beta1::MsgSend;
use cosmrs::proto::cosmos::base::v1beta1::Coin;
use cosmrs::proto::cosmos::tx::v1beta1::{AuthInfo, Fee, TxBody, TxRaw};
use cosmrs::proto::cosmwasm::wasm::v1::MsgExecuteContract;
use cosmrs::proto::traits::Message;
use cosmrs::tx::SignerInfo;
use cosmwasm_std::Uint128;
use futures::future::{BoxFuture, join3};
use nym_ecash_contract::msg::ExecuteMsg;

use super::broadcast::Broadcast;
use super::signed::sign_doc;
use crate::{AccountId, Any, ClientError, PublicKey, QueryClient, verify_signature};

/// A signed transaction with deposits and top-ups at the ecash contract, or with one transfer and a memo.
#[derive(Clone, Debug, PartialEq)]
pub struct ForeignPurchase {
    /// The account of the key that it names. Only [`QueryClient::check_purchase`] verifies the signature.
    pub sender: AccountId,
    /// The account's sequence that it uses.
    pub sequence: u64,
    raw: TxRaw,
    key: PublicKey,
    gas_limit: u64,
    fee: u128,
    /// What its messages pay.
    amount: u128,
}

/// Why a [`ForeignPurchase`] is not broadcast.
#[derive(Debug, thiserror::Error)]
pub enum PurchaseError {
    /// It is no purchase, or would fail.
    #[error("the transaction is refused: {0}")]
    Refused(String),
    /// It can never take effect.
    #[error("the account has used the transaction's sequence")]
    SequenceUsed,
    /// Its sequence lies ahead, or a transaction in the mempool has it.
    #[error("the node expects another sequence of the account")]
    SequenceNotDue,
    /// The node gave no verdict.
    #[error(transparent)]
    Node(#[from] ClientError),
}

impl ForeignPurchase {
    /// Reads a `TxRaw`. Only the encoding of our own clients is accepted, so nobody can make a variant without the key.
    ///
    /// # Errors
    /// [`PurchaseError::Refused`].
    pub fn decode(bytes: &[u8], ecash: &AccountId, denom: &str) -> Result<Self, PurchaseError> {
        let raw = TxRaw::decode(bytes).map_err(refused)?;
        let TxBody { messages, memo, timeout_height, .. } = TxBody::decode(&*raw.body_bytes).map_err(refused)?;
        let body = TxBody { messages, memo, timeout_height, ..TxBody::default() };
        let AuthInfo { mut signer_infos, fee, .. } = AuthInfo::decode(&*raw.auth_info_bytes).map_err(refused)?;
        let signer = signer_infos.pop().unwrap_or_default();
        let key = PublicKey::try_from(signer.public_key.unwrap_or_default()).map_err(refused)?;
        let Fee { amount: paid, gas_limit, .. } = fee.unwrap_or_default();
        let fee = amount_of(&paid, denom).ok_or_else(|| refused(format!("its fee is not in {denom}")))?;
        let auth_info = AuthInfo {
            signer_infos: vec![SignerInfo::single_direct(Some(key), signer.sequence).into()],
            fee: Some(Fee { amount: paid, gas_limit, ..Fee::default() }),
            ..AuthInfo::default()
        };
        let plain = TxRaw {
            body_bytes: body.encode_to_vec(),
            auth_info_bytes: auth_info.encode_to_vec(),
            signatures: vec![raw.signatures.first().cloned().unwrap_or_default()],
        };
        if plain.encode_to_vec() != bytes {
            return Err(refused("it must have one direct signature, no other payer, and no optional field"));
        }
        let sender = key.account_id(ecash.prefix()).map_err(refused)?;
        let amount = payment_of(&body, &sender, ecash, denom).ok_or_else(|| {
            refused("it must be deposits and top-ups at the ecash contract, or one transfer with a memo, by its signer")
        })?;
        Ok(Self { sender, sequence: signer.sequence, raw, key, gas_limit, fee, amount })
    }
}

impl QueryClient {
    /// Checks that the purchase would succeed now, and returns its sender's balance.
    ///
    /// # Errors
    /// [`PurchaseError`].
    pub fn check_purchase<'a>(&'a self, purchase: &'a ForeignPurchase) -> BoxFuture<'a, Result<u128, PurchaseError>> {
        Box::pin(async move {
            let ForeignPurchase { sender, sequence, raw, key, gas_limit, fee, amount } = purchase;
            let account = self.account(sender).await?.ok_or_else(|| refused("its account does not exist"))?;
            // A simulation does not check signatures.
            let signed = sign_doc(raw, self.checked_chain_id().await?, account.number);
            if !raw.signatures.iter().all(|signature| verify_signature(key, &signed, signature).unwrap_or(false)) {
                return Err(refused("its signature is not valid on this chain"));
            }
            if account.sequence > *sequence {
                return Err(PurchaseError::SequenceUsed);
            }
            let denom = self.mix_denom();
            let simulation = self.simulate_bytes(raw.encode_to_vec(), "a purchase");
            let (run, balance, price) = join3(simulation, self.balance(sender, denom), self.minimum_gas_price()).await;
            let run = run.map_err(|error| match error {
                ClientError::Chain(failure) if failure.is_sequence_mismatch() => PurchaseError::SequenceNotDue,
                ClientError::Chain(failure) if !failure.concerns_node() => refused(failure),
                error => error.into(),
            })?;
            let balance = balance?.amount.u128();
            let min_fee = Uint128::from(*gas_limit).checked_mul_ceil(price.unwrap_or_default()).map_err(refused)?;
            if run.gas_used > *gas_limit {
                Err(refused(format!("it needs {} gas and pays for {gas_limit}", run.gas_used)))
            } else if *fee < min_fee.u128() {
                Err(refused(format!("its fee is {fee}{denom}, and the minimum is {min_fee}{denom}")))
            } else if balance < amount.saturating_add(*fee) {
                Err(refused("its account holds too little for the payment and the fee"))
            } else {
                Ok(balance)
            }
        })
    }

    /// Hands the purchase to the node, unless it would fail and so only cost its fee. It does not wait for a block.
    ///
    /// # Errors
    /// [`PurchaseError`].
    pub async fn broadcast_purchase(&self, purchase: &ForeignPurchase) -> Result<(), PurchaseError> {
        self.check_purchase(purchase).await?;
        match self.broadcast(&purchase.raw.encode_to_vec()).await {
            Broadcast::Accepted => Ok(()),
            Broadcast::Invalid(failure) => Err(refused(failure)),
            Broadcast::Inconclusive(reason) => Err(ClientError::answer("broadcast_tx_sync", reason).into()),
        }
    }
}

/// What the messages pay, if they are a purchase by `sender`.
fn payment_of(body: &TxBody, sender: &AccountId, ecash: &AccountId, denom: &str) -> Option<u128> {
    if let [message] = &body.messages[..]
        && let Ok(transfer) = message.to_msg::<MsgSend>()
    {
        return amount_of(&transfer.amount, denom)
            .filter(|_| transfer.from_address == sender.as_ref() && !body.memo.is_empty());
    }
    let paid = |message: &Any| {
        let execution = message.to_msg::<MsgExecuteContract>().ok()?;
        let buys = matches!(
            serde_json::from_slice(&execution.msg).ok()?,
            ExecuteMsg::DepositTicketBookFunds { .. } | ExecuteMsg::TopUpDeposit { .. }
        );
        amount_of(&execution.funds, denom)
            .filter(|_| buys && execution.sender == sender.as_ref() && execution.contract == ecash.as_ref())
    };
    body.messages.iter().try_fold(0, |sum: u128, message| sum.checked_add(paid(message)?)).filter(|sum| *sum > 0)
}

fn amount_of(coins: &[Coin], denom: &str) -> Option<u128> {
    match coins {
        [] => Some(0),
        [coin] if coin.denom == denom => coin.amount.parse().ok(),
        _ => None,
    }
}

fn refused(reason: impl ToString) -> PurchaseError {
    PurchaseError::Refused(reason.to_string())
}
