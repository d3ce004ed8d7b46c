//! How much gas a transaction asks for, and what it pays.

use std::collections::BTreeMap;

use cosmrs::proto::cosmos::base::node::v1beta1::{ConfigRequest, ConfigResponse};
use cosmwasm_std::{Decimal, Uint128};

use crate::{Any, ChainFailure, ClientError, QueryClient, redacted};

pub(super) const NODE_CONFIG: &str = "/cosmos.base.node.v1beta1.Service/Config";
/// The operator's limit on the gas price, in the environment of any program.
const MAX_PRICE_VARIABLE: &str = "NYXD_MAX_GAS_PRICE";
/// The limit without that variable: 40 times the usual price.
pub(crate) const DEFAULT_MAX_PRICE: Decimal = Decimal::one();

/// Gas asked for, in percent of what the dry run used. A dry run cannot know what other transactions change before
/// the block is made, so some room is left.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Margin(u32);

impl Margin {
    /// A margin in percent; less than the measured gas makes no sense, so it is at least 100.
    pub fn percent(percent: u32) -> Self {
        Self(percent.max(100))
    }

    fn of(self, gas: u64) -> u64 {
        gas.saturating_mul(u64::from(self.0)).div_ceil(100)
    }
}

/// Gas price and the margins per kind of message.
#[derive(Clone, Debug)]
pub struct GasPolicy {
    /// Price of a unit of gas, in base units of the mix denom. If the node demands more, the default price rises with it, up to a limit
    /// (`docs/protocol/transactions.md` §1).
    pub price: Decimal,
    /// Margin of every message that has none of its own.
    pub margin: Margin,
    /// Margins by kind: a message's type without its package (`MsgSend`), or for contract executions `MsgExecuteContract/`
    /// and the name of the contract's message (`MsgExecuteContract/reconcile_epoch_events`), which is looked for first.
    pub margins: BTreeMap<String, Margin>,
}

impl Default for GasPolicy {
    /// 0.025 per unit and one and a half times the measured gas (`docs/protocol/clients-and-exit.md §1.2`); uploads, whose
    /// cost depends on nothing but their bytes, ask for a tenth more.
    fn default() -> Self {
        let price = Decimal::from_ratio(nym_network::GAS_PRICE_NUMERATOR, nym_network::GAS_PRICE_DENOMINATOR);
        Self {
            price,
            margin: Margin(nym_network::DEFAULT_GAS_MARGIN_PERCENT),
            margins: BTreeMap::from([("MsgStoreCode".into(), Margin(110))]),
        }
    }
}

/// Most gas that is asked for after a dry run, several times what the largest upload uses. The dry run is the node's word,
/// and the fee follows from it: so a node that lies costs 5 NYM and not all that the account holds.
pub const MAX_TRANSACTION_GAS: u64 = 200_000_000;
/// The margin that must fit below that limit: a dry run leaves out the payment of the fee.
const LEAST_MARGIN: Margin = Margin(105);

impl GasPolicy {
    /// The gas to ask for when a dry run of these messages used `gas`: the widest margin of them counts.
    /// `None` if they need more than a transaction may use.
    pub(super) fn limit(&self, messages: &[Any], gas: u64) -> Option<u64> {
        let widest = messages.iter().map(|message| self.margin_of(message)).max();
        let spare: u64 = messages.iter().map(gas_of_deciding).sum();
        let limit = widest.unwrap_or(self.margin).of(gas).saturating_add(spare).min(MAX_TRANSACTION_GAS);
        (LEAST_MARGIN.of(gas) <= MAX_TRANSACTION_GAS).then_some(limit)
    }

    fn margin_of(&self, message: &Any) -> Margin {
        let kind = kind_of(message);
        let own = contract_message(message).and_then(|name| self.margins.get(&format!("{kind}/{name}")));
        own.or_else(|| self.margins.get(kind)).copied().unwrap_or(self.margin)
    }
}

impl QueryClient {
    /// Reads a gas price that a user has typed. It must not be above the limit on gas prices.
    ///
    /// # Errors
    /// What to write instead.
    #[doc(hidden)]
    pub fn parse_gas_price(&self, text: &str) -> Result<Decimal, String> {
        let denom = self.mix_denom();
        let limit = self.max_gas_price.unwrap_or(DEFAULT_MAX_PRICE);
        match parse_price(text, denom)? {
            price if price > limit => Err(format!(
                "it is the price of one unit of gas, not the fee, and the limit is {limit}{denom}; NYXD_MAX_GAS_PRICE raises that"
            )),
            price => Ok(price),
        }
    }

    /// The same client, which never pays more than its configured gas price.
    #[doc(hidden)]
    #[must_use]
    pub fn with_fixed_gas_price(mut self) -> Self {
        self.max_gas_price = Some(self.config().gas.price);
        self
    }

    /// The fee for this much gas: at the configured price, or at the node's minimum if that is higher and within the limit. It is
    /// checked before signing, because after one node's "insufficient fee" another may still have taken the transaction.
    pub(super) async fn fee_for(
        &self,
        gas: u64,
        mut minimum: Option<Decimal>,
        what: &str,
    ) -> Result<u128, ClientError> {
        let (price, denom) = (self.config().gas.price, self.mix_denom());
        let limit = self.max_gas_price.unwrap_or_else(|| default_max_price(price, gas)).max(price);
        let mut endpoints = self.rpc().node_count();
        while let Some(demanded) = minimum.filter(|minimum| *minimum > limit) {
            let url = self.rpc().url();
            let log = format!(
                "insufficient fee: {} demands a gas price of {demanded}{denom}, and the limit is {limit}{denom}",
                redacted(url)
            );
            endpoints -= 1;
            if endpoints == 0 {
                return Err(ChainFailure::check(what, ChainFailure::INSUFFICIENT_FEE, log).into());
            }
            self.rpc().rotate();
            minimum = self.minimum_gas_price().await;
        }
        fee(gas, minimum.unwrap_or(price).max(price))
    }

    /// The node's minimum in the mix denom. Older nodes do not tell.
    pub(super) async fn minimum_gas_price(&self) -> Option<Decimal> {
        let node = self.service::<ConfigResponse>(NODE_CONFIG, &ConfigRequest {}).await.ok()?;
        node.minimum_gas_price.split(',').find_map(|coin| coin.strip_suffix(self.mix_denom())?.parse().ok())
    }
}

/// Reads a gas price such as `0.05unym`, or `0.05` in the same unit.
pub(crate) fn parse_price(text: &str, denom: &str) -> Result<Decimal, String> {
    let number = text.trim().strip_suffix(denom).unwrap_or(text).trim();
    number.parse().map_err(|_| format!("write the price of one unit of gas, such as 0.05{denom}"))
}

pub(super) fn configured_max_price(denom: &str) -> Result<Option<Decimal>, ClientError> {
    let text = nym_io::environment::variables().remove(MAX_PRICE_VARIABLE).filter(|text| !text.trim().is_empty());
    let wrong =
        |reason: String| ClientError::message("a fee", format!("{MAX_PRICE_VARIABLE} cannot be used: {reason}"));
    text.map(|text| parse_price(&text, denom).map_err(wrong)).transpose()
}

/// A price that a program has chosen stays. The usual one rises, but only to the fee that a false dry run can cause anyway.
fn default_max_price(price: Decimal, gas: u64) -> Decimal {
    if price != GasPolicy::default().price {
        return price;
    }
    Decimal::from_ratio(nym_network::fee_for_gas(MAX_TRANSACTION_GAS), gas.max(1)).min(DEFAULT_MAX_PRICE)
}

/// Rounded up.
fn fee(gas: u64, price: Decimal) -> Result<u128, ClientError> {
    let fee = Uint128::from(gas).checked_mul_ceil(price);
    Ok(fee.map_err(|reason| ClientError::message("a fee", reason))?.u128())
}

/// What an approval costs beyond its dry run if others land before it, so that it reaches the threshold.
fn gas_of_deciding(message: &Any) -> u64 {
    match contract_message(message).as_deref() {
        // Contracts before 1.7.0 note the work of each rewarded node; this is enough for about 300.
        Some("approve_epoch") => 1_400_000,
        // It stores the roles and scores that it carries.
        Some("approve_roles") => 700_000 + 200 * message.value.len() as u64,
        // It rewrites the approvals of all who land before it.
        Some("approve_descriptions") => 150_000,
        _ => 0,
    }
}

/// The message's type without its package.
pub(super) fn kind_of(message: &Any) -> &str {
    message.type_url.rsplit('.').next().unwrap_or(&message.type_url)
}

/// The name of the contract's message inside an execution.
fn contract_message(message: &Any) -> Option<String> {
    use cosmrs::proto::cosmwasm::wasm::v1::MsgExecuteContract;
    use cosmrs::proto::traits::{Message, Name};
    if message.type_url != MsgExecuteContract::type_url() {
        return None;
    }
    let execute = MsgExecuteContract::decode(message.value.as_slice()).ok()?;
    let json: serde_json::Map<String, serde_json::Value> = serde_json::from_slice(&execute.msg).ok()?;
    json.keys().next().cloned()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
    use super::{GasPolicy, Margin, fee};
    use crate::{bank_send, execute_contract, parse_address};

    #[test]
    fn an_approval_has_gas_for_reaching_the_threshold() {
        let account = parse_address("n1r5v5srda7xfth3hn2s26txvrcrntldjuf0seg6", "n").unwrap();
        let limit = |message| {
            let execute = execute_contract(&account, &account, &message, &[]).unwrap();
            GasPolicy::default().limit(&[execute], 100_000).unwrap()
        };
        assert_eq!(limit(serde_json::json!({"advance_epoch": {}})), 150_000);
        assert_eq!(limit(serde_json::json!({"approve_epoch": {}})), 1_550_000);
        assert!(limit(serde_json::json!({"approve_roles": {"scores": "A".repeat(1000)}})) > 1_050_000);
    }

    #[test]
    fn the_widest_margin_counts_and_fees_round_up() {
        let account = parse_address("n1r5v5srda7xfth3hn2s26txvrcrntldjuf0seg6", "n").unwrap();
        let send = bank_send(&account, &account, &[]);
        let execute = execute_contract(&account, &account, &serde_json::json!({"reward_node": {}}), &[]).unwrap();
        let mut policy = GasPolicy::default();
        assert_eq!(policy.limit(std::slice::from_ref(&send), 100_001), Some(150_002));
        policy.margins.insert("MsgExecuteContract/reward_node".into(), Margin::percent(200));
        assert_eq!(policy.limit(&[send.clone(), execute.clone()], 1000), Some(2000));
        policy.margins.insert("MsgExecuteContract".into(), Margin::percent(300));
        assert_eq!(policy.limit(&[execute], 1000), Some(2000));
        assert_eq!(Margin::percent(3), Margin::percent(100));
        assert_eq!(fee(200_001, policy.price).unwrap(), 5001);
        assert_eq!(fee(u64::MAX, policy.price).unwrap(), nym_network::fee_for_gas(u64::MAX));
    }
}
