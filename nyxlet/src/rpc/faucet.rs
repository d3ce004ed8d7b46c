//! Coins for whoever asks: `POST /credit`, as CosmJS's faucet takes it (`docs/protocol/faces.md §4`).

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Request, State};
use axum::http::StatusCode;
use cosmos_sdk_proto::Any;
use cosmos_sdk_proto::cosmos::bank::v1beta1::MsgSend;
use cosmos_sdk_proto::cosmos::base::v1beta1::Coin;
use cosmos_sdk_proto::cosmos::crypto::secp256k1::PubKey;
use cosmos_sdk_proto::cosmos::tx::signing::v1beta1::SignMode;
use cosmos_sdk_proto::cosmos::tx::v1beta1::{AuthInfo, Fee, ModeInfo, SignDoc, SignerInfo, TxBody, TxRaw, mode_info};
use parking_lot::Mutex;
use prost::{Message, Name};
use secp256k1::{Message as Prehash, SECP256K1, SecretKey};
use serde::Deserialize;
use sha2::{Digest, Sha256};
use tokio::sync::oneshot;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::Rpc;
use super::http::read_body;
use crate::address;
use crate::chain::{Chain, Included};
use crate::config::DENOMS;
use crate::mnemonic::DerivedAccount;
use crate::modules::auth;

/// The gas of a credit, and the unym that pay for it.
const GAS: u64 = 200_000;
const FEE: u128 = 5_000;

type Refusal = (StatusCode, String);

/// The account that pays, and how much.
pub(crate) struct Faucet {
    payer: DerivedAccount,
    amount: u128,
    /// Held from reading a sequence until the transaction with it waits for its block.
    turn: Mutex<()>,
}

#[derive(Deserialize)]
struct Wish {
    address: String,
    denom: String,
}

/// Answers when the coins are there.
pub(super) async fn credit(State(rpc): State<Arc<Rpc>>, request: Request) -> Result<&'static str, Refusal> {
    let off = || (StatusCode::NOT_FOUND, "this chain has no faucet; start nyxlet with --faucet".to_owned());
    let faucet = rpc.faucet.clone().ok_or_else(off)?;
    let wish = read_body(&rpc, request).await.ok().and_then(|(body, _)| serde_json::from_slice::<Wish>(&body).ok());
    let wish = wish.filter(|wish| address::decode(&wish.address).is_ok_and(|bytes| !auth::is_blocked(&bytes)));
    let form = r#"send {"address":"n1…","denom":"unym"} with the address of an account or a contract"#;
    let wish = wish.ok_or_else(|| (StatusCode::BAD_REQUEST, form.to_owned()))?;
    if !DENOMS.contains(&wish.denom.as_str()) {
        return Err((StatusCode::UNPROCESSABLE_ENTITY, format!("ask for {}", DENOMS.join(" or "))));
    }
    let patience = Duration::from_secs(rpc.limits.commit_seconds);
    let included = spawn_blocking(move || faucet.submit(&rpc.chain, &wish)).await.map_err(failed)??;
    let Ok(included) = timeout(patience, included).await else {
        return Err((StatusCode::ACCEPTED, "the coins come with the next block".into()));
    };
    let Included { block, index } =
        included.map_err(|_| failed("its transaction was dropped from the mempool; try again"))?;
    match &block.txs[index].result {
        Some(result) if result.code != 0 => Err(failed(&result.log)),
        _ => Ok("ok"),
    }
}

fn failed(reason: impl std::fmt::Display) -> Refusal {
    (StatusCode::INTERNAL_SERVER_ERROR, format!("the faucet cannot pay: {reason}"))
}

impl Faucet {
    pub(crate) fn new(payer: DerivedAccount, amount: u128) -> Self {
        Self { payer, amount, turn: Mutex::default() }
    }

    fn submit(&self, chain: &Chain, wish: &Wish) -> Result<oneshot::Receiver<Included>, Refusal> {
        let _turn = self.turn.lock();
        let payer = address::decode(&self.payer.address).map_err(failed)?;
        let account = chain.app().inspect(|ctx| auth::account(ctx, &payer)).map_err(failed)?;
        let account = account.ok_or_else(|| failed(format!("fund {} with nyxlet_setBalance", self.payer.address)))?;
        let send = |sequence| {
            let tx = self.sign(wish, &chain.genesis().chain_id, account.number(), sequence).map_err(failed)?;
            chain.submit_and_listen(&tx).map_err(failed)
        };
        let (mut checked, mut included) = send(account.sequence())?;
        // Earlier credits may still wait, or what the account's owner has sent.
        let expected = checked.log.strip_prefix("account sequence mismatch, expected ");
        if let Some(sequence) = expected.and_then(|rest| rest.split(',').next()?.parse().ok()) {
            (checked, included) = send(sequence)?;
        }
        if checked.code == 0 { Ok(included) } else { Err(failed(checked.log)) }
    }

    fn sign(
        &self,
        wish: &Wish,
        chain_id: &str,
        account_number: u64,
        sequence: u64,
    ) -> Result<Vec<u8>, secp256k1::Error> {
        let key = SecretKey::from_byte_array(*self.payer.secret)?;
        let coins = |amount: u128, denom: &str| vec![Coin { amount: amount.to_string(), denom: denom.into() }];
        let (from_address, to_address) = (self.payer.address.clone(), wish.address.clone());
        let messages = vec![any(&MsgSend { from_address, to_address, amount: coins(self.amount, &wish.denom) })];
        // Two equal wishes must not make the same bytes, which are taken only once.
        let memo = format!("faucet {:016x}", rand::random::<u64>());
        let direct = mode_info::Sum::Single(mode_info::Single { mode: SignMode::Direct.into() });
        let public_key = Some(any(&PubKey { key: key.public_key(SECP256K1).serialize().to_vec() }));
        let signer_infos = vec![SignerInfo { public_key, mode_info: Some(ModeInfo { sum: Some(direct) }), sequence }];
        let fee = Some(Fee { amount: coins(FEE, DENOMS[0]), gas_limit: GAS, ..Fee::default() });
        let document = SignDoc {
            body_bytes: TxBody { messages, memo, ..TxBody::default() }.encode_to_vec(),
            auth_info_bytes: AuthInfo { signer_infos, fee, ..AuthInfo::default() }.encode_to_vec(),
            chain_id: chain_id.into(),
            account_number,
        };
        let hash = Prehash::from_digest(Sha256::digest(document.encode_to_vec()).into());
        let signatures = vec![SECP256K1.sign_ecdsa(hash, &key).serialize_compact().to_vec()];
        let SignDoc { body_bytes, auth_info_bytes, .. } = document;
        Ok(TxRaw { body_bytes, auth_info_bytes, signatures }.encode_to_vec())
    }
}

fn any<M: Name>(message: &M) -> Any {
    Any { type_url: M::type_url(), value: message.encode_to_vec() }
}
