//! Transactions that are built, signed and broadcast in separate steps (`docs/protocol/transactions.md` §5).

use std::io::Read;

use cosmrs::proto::cosmos::bank::v1beta1::MsgMultiSend;
use cosmrs::proto::cosmos::crypto::multisig::LegacyAminoPubKey;
use cosmrs::proto::cosmos::tx::signing::v1beta1::SignMode;
use cosmrs::proto::cosmos::tx::v1beta1::mode_info::Sum;
use cosmrs::proto::cosmos::tx::v1beta1::{AuthInfo, Fee, TxBody, TxRaw};
use cosmrs::proto::cosmwasm::wasm::v1::MsgStoreCode;
use cosmrs::proto::traits::{Message, Name};
use cosmrs::tx::SignerInfo;
use cosmwasm_std::{Coin, Uint128, coin};
use flate2::read::GzDecoder;
use futures::future::BoxFuture;
use nym_files::Kind;
use serde_json::json;
use sha2::digest::Output;
use sha2::{Digest, Sha256};

use super::outcome::used_sequence;
use super::sdk_json;
use super::signed::{Position, hash_of, sign_doc};
use super::simulation::{DryRun, kinds};
use super::tracker::{Tracker, Until};
use crate::{
    AccountId, AccountKey, Any, ChainFailure, ClientError, MAX_TRANSACTION_BYTES, PendingTransaction, PublicKey,
    QueryClient, SignedTransaction, SigningTerms, Transaction, Unsigned, verify_signature,
};

/// Looks into the index for a transaction whose sequence is used. The index is written shortly after the block.
const INDEX_LOOKS: u32 = 2;
/// How far from the right account number a wrong one is looked for.
const NEARBY_NUMBERS: u64 = 20;

/// A transaction of one account, signed or not, that can be exchanged with `nyxd tx sign`, `multisign` and `broadcast`.
/// It may hold bank transfers and the messages that upload, instantiate, execute, migrate and hand over contracts.
#[derive(Clone, Debug)]
pub struct OfflineTransaction {
    raw: TxRaw,
    body: TxBody,
    signers: Vec<u64>,
    fee: Fee,
    paid: Vec<Coin>,
    sender: AccountId,
}

/// A transaction that took effect after [`QueryClient::broadcast_offline`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Broadcasted {
    /// The transaction in its block.
    pub transaction: Transaction,
    /// Whether the node had it before this call.
    pub was_known: bool,
}

impl OfflineTransaction {
    /// Reads the Cosmos SDK's JSON form.
    ///
    /// # Errors
    /// [`ClientError::Message`] with the field that is malformed, unknown or unsupported.
    pub fn from_json(json: &str) -> Result<Self, ClientError> {
        let bytes = sdk_json::to_protobuf(json).map_err(invalid)?;
        if bytes.len() > MAX_TRANSACTION_BYTES {
            return Err(invalid(format!("it has {} bytes, and may have {MAX_TRANSACTION_BYTES}", bytes.len())));
        }
        let raw = TxRaw::decode(&*bytes).map_err(invalid)?;
        let body = TxBody::decode(&*raw.body_bytes).map_err(invalid)?;
        let auth_info = AuthInfo::decode(&*raw.auth_info_bytes).map_err(invalid)?;
        let sender =
            body.messages.first().and_then(sender_of).ok_or_else(|| invalid("it has no message with a sender"))?;
        let fee = auth_info.fee.ok_or_else(|| invalid("it has no fee"))?;
        let signers: Vec<_> = auth_info.signer_infos.iter().map(|signer| signer.sequence).collect();
        if body.messages.iter().any(|message| sender_of(message).as_ref() != Some(&sender))
            || !["", sender.as_ref()].contains(&fee.payer.as_str())
            || signers.len() > 1
        {
            return Err(invalid("it needs the signatures of several accounts: use nyxd"));
        }
        let paid = fee.amount.iter().map(|part| part.amount.parse().map(|amount| coin(amount, &part.denom)));
        let paid = paid.collect::<Result<_, _>>().map_err(|_| invalid("its fee is not a whole number"))?;
        Ok(Self { raw, body, signers, fee, paid, sender })
    }

    /// The Cosmos SDK's JSON form, on one line.
    pub fn to_json(&self) -> String {
        sdk_json::to_json(&self.raw.encode_to_vec()).expect("it was encoded from JSON")
    }

    /// The account that has to sign.
    pub fn sender(&self) -> &AccountId {
        &self.sender
    }

    /// Each message as JSON, for review. An upload has the SHA-256 of its wasm as `checksum`, in place of the code.
    pub fn messages(&self) -> Vec<String> {
        self.body.messages.iter().map(|message| shown(message).expect("it was encoded from JSON")).collect()
    }

    /// What a gate sees of it. `sequence` applies unless it is signed with one.
    #[doc(hidden)]
    pub fn for_gate(&self, sequence: u64) -> Unsigned {
        let sequence = self.signers.first().copied().filter(|_| self.is_signed()).unwrap_or(sequence);
        Unsigned {
            sender: self.sender.clone(),
            messages: self.body.messages.clone(),
            memo: self.body.memo.clone(),
            signing: Some(SigningTerms {
                fee: self.paid.clone(),
                gas_limit: self.gas_limit(),
                sequence,
                is_held: false,
            }),
        }
    }

    /// Its memo.
    pub fn memo(&self) -> &str {
        &self.body.memo
    }

    /// The gas that it pays for.
    pub fn gas_limit(&self) -> u64 {
        self.fee.gas_limit
    }

    /// Its fee.
    pub fn fee(&self) -> &[Coin] {
        &self.paid
    }

    /// The last block in which it can take effect, if it has one.
    pub fn last_block(&self) -> Option<u64> {
        Some(self.body.timeout_height).filter(|height| *height > 0)
    }

    /// Whether it carries a signature. The signature is not checked.
    pub fn is_signed(&self) -> bool {
        !self.signers.is_empty() && self.raw.signatures.iter().any(|signature| !signature.is_empty())
    }

    /// Signs in `SIGN_MODE_DIRECT`, replacing any signature. The same arguments always give the same bytes.
    ///
    /// # Errors
    /// [`ClientError::Message`] for the key of another account than the sender.
    pub fn sign(
        &self,
        key: &AccountKey,
        chain_id: &str,
        account_number: u64,
        sequence: u64,
    ) -> Result<Self, ClientError> {
        if key.address() != &self.sender {
            return Err(invalid(format!("its sender is {}, but the key is that of {}", self.sender, key.address())));
        }
        let signer_infos = vec![SignerInfo::single_direct(Some(key.public_key()), sequence).into()];
        let auth_info = AuthInfo { signer_infos, fee: Some(self.fee.clone()), ..AuthInfo::default() };
        let mut signed = Self::new(self.raw.body_bytes.clone(), &auth_info)?;
        signed.raw.signatures = vec![key.sign(&sign_doc(&signed.raw, chain_id, account_number))?];
        Ok(signed)
    }

    /// An unsigned transaction whose bytes stay the same when it is printed and read again, here or by the SDK.
    pub(super) fn new(body_bytes: Vec<u8>, auth_info: &AuthInfo) -> Result<Self, ClientError> {
        let raw = TxRaw { body_bytes, auth_info_bytes: auth_info.encode_to_vec(), signatures: Vec::new() };
        Self::from_json(&nym_files::escape_json(&sdk_json::to_json(&raw.encode_to_vec()).map_err(invalid)?))
    }

    /// What is wrong with the signature, where that can be told. The chain has the same words for every cause.
    fn signature_fault(&self, chain_id: &str, account_number: u64) -> Option<String> {
        let signer = AuthInfo::decode(&*self.raw.auth_info_bytes).ok()?.signer_infos.pop()?;
        let key = signer.public_key?;
        match signer.mode_info?.sum? {
            Sum::Multi(multi) => {
                let (given, needed) = (multi.mode_infos.len(), LegacyAminoPubKey::decode(&*key.value).ok()?.threshold);
                (given < needed as usize).then(|| {
                    format!("it has {given} of {needed} signatures: give `nyxd tx multisign` the files of more members")
                })
            }
            Sum::Single(single) if single.mode == SignMode::Direct as i32 => {
                let (key, signature) = (PublicKey::try_from(&key).ok()?, self.raw.signatures.first()?);
                let holds = |number: &u64| {
                    verify_signature(&key, &sign_doc(&self.raw, chain_id, *number), signature).unwrap_or(false)
                };
                let nearby =
                    account_number.saturating_sub(NEARBY_NUMBERS)..=account_number.saturating_add(NEARBY_NUMBERS);
                // The sequence is easily typed in its place.
                match [account_number, signer.sequence, 0].into_iter().chain(nearby).find(holds) {
                    Some(number) if number == account_number => None,
                    Some(number) => Some(format!(
                        "it is signed with account number {number}: sign it again with --account-number {account_number}"
                    )),
                    None => Some(format!(
                        "it is signed for another chain, or with an account number far from the right one, or was edited \
                         since: sign it again with --chain-id {} --account-number {account_number}",
                        nym_files::shell_word(chain_id)
                    )),
                }
            }
            Sum::Single(_) => None,
        }
    }
}

impl QueryClient {
    /// Broadcasts a signed transaction and waits for its block. Repeating this is safe: it takes effect at most once.
    /// One that would fail is not broadcast, so its signatures stay usable.
    ///
    /// # Errors
    /// [`ClientError::Message`] if it is unsigned or its sequence is not due, [`ClientError::Chain`] at the stage that
    /// failed, [`ClientError::Uncertain`] if its sequence is used and the node does not know its hash, and as
    /// [`PendingTransaction::included`].
    pub fn broadcast_offline<'a>(
        &'a self,
        offline: &'a OfflineTransaction,
    ) -> BoxFuture<'a, Result<Broadcasted, ClientError>> {
        Box::pin(async move {
            let sequence = offline.signers.first().copied().filter(|_| offline.is_signed());
            let sequence = sequence.ok_or_else(|| invalid("it is not signed"))?;
            let chain_id = self.checked_chain_id().await?;
            let (account, height) = self.account_and_height(&self.address(offline.sender.as_ref())?).await?;
            let (bytes, what) = (offline.raw.encode_to_vec(), kinds(&offline.body.messages));
            let hash = hash_of(&bytes);
            // Other signatures over the same messages give another hash, so they may well have taken effect.
            let taken = || ClientError::Uncertain {
                hash,
                reason: format!(
                    "the account has used sequence {sequence}, so this file has no further effect, but the node does \
                     not know its hash; check the account's transactions before signing the same messages anew"
                ),
            };
            if sequence > account.sequence {
                let next = account.sequence;
                return Err(invalid(format!(
                    "it is signed with sequence {sequence}, but the account's next is {next}: broadcast the earlier ones first"
                )));
            }
            if sequence < account.sequence {
                for _ in 0..INDEX_LOOKS {
                    if let Some(found) = self.find_transaction(hash).await.ok().flatten().filter(used_sequence) {
                        return Ok(Broadcasted { transaction: found.into_result(&what)?, was_known: true });
                    }
                    tokio::time::sleep(self.config().poll_interval).await;
                }
                return Err(taken());
            }
            let was_known = self.check_offline(offline, &bytes, &what).await?;
            let position = Position { chain_id, account_number: account.number, sequence, height };
            let last_block = offline.last_block().unwrap_or(u64::MAX);
            let signed = SignedTransaction::from_bytes(bytes, account.address, last_block, &position);
            let mut tracker = Tracker::new(self.clone(), signed);
            let end = tracker.follow(Until::Ended).await;
            match PendingTransaction::new(tracker, end, Until::Ended, what) {
                Err(ClientError::SequenceContended { .. }) => Err(taken()),
                Err(ClientError::Chain(mut failure)) if failure.log.contains("signature verification failed") => {
                    if let Some(fault) = offline.signature_fault(chain_id, position.account_number) {
                        failure.log = format!("signature verification failed: {fault}");
                    }
                    Err(failure.into())
                }
                pending => Ok(Broadcasted { transaction: pending?.included().await?, was_known }),
            }
        })
    }

    /// Refuses what would fail. Returns whether the node's mempool already has a transaction with its sequence.
    async fn check_offline(&self, offline: &OfflineTransaction, bytes: &[u8], what: &str) -> Result<bool, ClientError> {
        let (limit, denom) = (offline.gas_limit(), self.mix_denom());
        let refused = |code, log| Err(ChainFailure::check(what, code, log).into());
        match self.simulate_bytes(bytes.to_vec(), what).await {
            Err(ClientError::Chain(failure)) if failure.is_sequence_mismatch() => return Ok(true),
            Err(error @ ClientError::Chain(_)) => return Err(error),
            Ok(DryRun { gas_used: used, .. }) if used > limit => {
                return refused(ChainFailure::OUT_OF_GAS, format!("out of gas: it needs {used} and pays for {limit}"));
            }
            // A node may take a transaction and still refuse to simulate it.
            _ => {}
        }
        let paid = match offline.fee() {
            [] => Uint128::zero(),
            [fee] if fee.denom == denom => fee.amount,
            _ => return Ok(false),
        };
        match self.minimum_gas_price().await.and_then(|price| Uint128::from(limit).checked_mul_ceil(price).ok()) {
            Some(least) if paid < least => refused(
                ChainFailure::INSUFFICIENT_FEE,
                format!("insufficient fee: it pays {paid}{denom}, the minimum is {least}{denom}"),
            ),
            _ => Ok(false),
        }
    }
}

fn invalid(reason: impl ToString) -> ClientError {
    ClientError::message("the transaction", reason)
}

fn sender_of(message: &Any) -> Option<AccountId> {
    let mut sender = sdk_json::first_field(&message.value)?;
    if message.type_url == MsgMultiSend::type_url() {
        sender = sdk_json::first_field(sender)?;
    }
    str::from_utf8(sender).ok()?.parse().ok()
}

pub(super) fn shown(message: &Any) -> Result<String, String> {
    upload_summary(message).map_or_else(|| sdk_json::message_to_json(message), Ok)
}

/// The SHA-256 that the chain gives to uploaded code, which may be compressed.
#[doc(hidden)]
pub fn checksum_of_upload(wasm: &[u8]) -> Output<Sha256> {
    let mut unzipped = Vec::new();
    let is_zipped = GzDecoder::new(wasm).take(Kind::Wasm.limit() as u64).read_to_end(&mut unzipped).is_ok();
    Sha256::digest(if is_zipped { &unzipped[..] } else { wasm })
}

fn upload_summary(message: &Any) -> Option<String> {
    let MsgStoreCode { sender, wasm_byte_code, .. } = message.to_msg().ok()?;
    let checksum = format!("{:x}", checksum_of_upload(&wasm_byte_code));
    Some(json!({"@type": message.type_url, "sender": sender, "checksum": checksum}).to_string())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use serde_json::json;

    use super::OfflineTransaction;

    #[test]
    fn missing_signatures_of_a_multisig_account_are_counted() {
        let fault = |signatures: usize| {
            let sender = "n1r5v5srda7xfth3hn2s26txvrcrntldjuf0seg6";
            let modes = vec![json!({"single": {"mode": "SIGN_MODE_LEGACY_AMINO_JSON"}}); signatures];
            let signer = json!({
                "public_key": {"@type": "/cosmos.crypto.multisig.LegacyAminoPubKey", "threshold": 2},
                "mode_info": {"multi": {"mode_infos": modes}},
            });
            let transaction = json!({
                "body": {"messages": [{"@type": "/cosmos.bank.v1beta1.MsgSend", "from_address": sender}]},
                "auth_info": {"signer_infos": [signer], "fee": {"gas_limit": "1"}},
                "signatures": ["AA=="],
            });
            OfflineTransaction::from_json(&transaction.to_string()).unwrap().signature_fault("nyx", 7)
        };
        assert!(fault(1).unwrap().starts_with("it has 1 of 2 signatures"));
        assert_eq!(fault(2), None);
    }
}
