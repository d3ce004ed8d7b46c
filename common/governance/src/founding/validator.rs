//! A founding validator, and the transaction that creates it in the genesis.

use cosmrs::proto::cosmos::base::v1beta1::Coin;
use cosmrs::proto::cosmos::crypto::ed25519::PubKey;
use cosmrs::proto::cosmos::staking::v1beta1::{CommissionRates, Description, MsgCreateValidator};
use cosmrs::proto::cosmos::tx::v1beta1::{AuthInfo, SignDoc, TxBody};
use cosmrs::proto::traits::Message;
use cosmrs::tx::{Fee, SignerInfo};
use cosmwasm_std::{Binary, Decimal};
use nyxd_client::{AccountId, Any, PublicKey};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::founding::parameters::STAKE_DENOM;
use crate::founding::plan::{Plan, base_units};

const CREATE_VALIDATOR: &str = "/cosmos.staking.v1beta1.MsgCreateValidator";
const CONSENSUS_KEY: &str = "/cosmos.crypto.ed25519.PubKey";
const GAS: u64 = 300_000;
/// In percent: the commission, its maximum, and the most that it can change in a day.
const COMMISSION: [u64; 3] = [10, 20, 1];

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Validator {
    /// `ID@HOST:PORT`.
    pub(crate) peer: String,
    pub(crate) consensus_key: Binary,
    /// The account's signature of [`Gentx::sign_bytes`].
    pub(crate) signature: Binary,
}

/// Everything in it follows from the plan and the join file, so an operator cannot put other messages into the genesis.
pub(crate) struct Gentx<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) moniker: &'a str,
    pub(crate) account: &'a AccountId,
    pub(crate) key: PublicKey,
    pub(crate) validator: &'a Validator,
}

impl Gentx<'_> {
    pub(crate) fn sign_bytes(&self) -> Vec<u8> {
        let [rate, max_rate, max_change_rate] =
            COMMISSION.map(|percent| Decimal::percent(percent).atomics().to_string());
        let consensus_key = PubKey { key: self.validator.consensus_key.to_vec() };
        let message = MsgCreateValidator {
            description: Some(Description { moniker: self.moniker.to_owned(), ..Description::default() }),
            commission: Some(CommissionRates { rate, max_rate, max_change_rate }),
            min_self_delegation: "1".to_owned(),
            validator_address: self.operator_address(),
            pubkey: Some(Any { type_url: CONSENSUS_KEY.to_owned(), value: consensus_key.encode_to_vec() }),
            value: Some(Coin { denom: STAKE_DENOM.to_owned(), amount: self.stake() }),
            ..MsgCreateValidator::default()
        };
        let messages = vec![Any { type_url: CREATE_VALIDATOR.to_owned(), value: message.encode_to_vec() }];
        let body = TxBody { messages, memo: self.validator.peer.clone(), ..TxBody::default() };
        let fee = Fee { amount: Vec::new(), gas_limit: GAS, payer: None, granter: None };
        let auth_info: AuthInfo = SignerInfo::single_direct(Some(self.key), 0).auth_info(fee).into();
        SignDoc {
            body_bytes: body.encode_to_vec(),
            auth_info_bytes: auth_info.encode_to_vec(),
            chain_id: self.plan.chain.id.clone(),
            // Before the first block, a chain checks every signature with this number.
            account_number: 0,
        }
        .encode_to_vec()
    }

    /// The Cosmos SDK's JSON form, which it encodes to the signed bytes again.
    pub(crate) fn to_json(&self) -> Value {
        let [rate, max_rate, max_change_rate] = COMMISSION.map(|percent| format!("0.{percent:02}0000000000000000"));
        let message = json!({
            "@type": CREATE_VALIDATOR,
            "description": {"moniker": self.moniker},
            "commission": {"rate": rate, "max_rate": max_rate, "max_change_rate": max_change_rate},
            "min_self_delegation": "1",
            "delegator_address": "",
            "validator_address": self.operator_address(),
            "pubkey": {"@type": CONSENSUS_KEY, "key": self.validator.consensus_key},
            "value": {"denom": STAKE_DENOM, "amount": self.stake()},
        });
        let signer = json!({
            "public_key": {"@type": PublicKey::SECP256K1_TYPE_URL, "key": Binary::from(self.key.to_bytes())},
            "mode_info": {"single": {"mode": "SIGN_MODE_DIRECT"}},
            "sequence": "0",
        });
        json!({
            "body": {"messages": [message], "memo": self.validator.peer},
            "auth_info": {"signer_infos": [signer], "fee": {"amount": [], "gas_limit": GAS.to_string()}},
            "signatures": [self.validator.signature],
        })
    }

    fn stake(&self) -> String {
        base_units(self.plan.funds.validator_stake).to_string()
    }

    fn operator_address(&self) -> String {
        let prefix = format!("{}valoper", self.account.prefix());
        AccountId::new(&prefix, &self.account.to_bytes()).expect("the bytes are an address already").to_string()
    }
}
