//! What the chain accepts, but is probably a mistake. These are pure functions of a transaction and of facts.

use std::collections::BTreeSet;

use bip39::Language;
use cosmwasm_std::{Binary, Coin, Decimal, coin};
use nym_files::{Reach, check_host, format_time};
use nym_mixnet_contract::constants::DEFAULT_OPERATING_COST;
use nym_mixnet_contract::rewards::work_factors;
use nym_mixnet_contract::types::RewardingParams;
use nym_network::fee_for_gas;
use nym_program::plain_value;
use nyxd_client::{AccountId, MAX_TRANSACTION_GAS, SigningTerms, Unsigned};
use serde_json::Value;

use crate::output::for_people;

/// In base units. A higher fee is doubted if it is also above one for each unit of gas, which is 40 times the usual price.
const HARMLESS_FEE: u64 = 1_000_000;
/// Words of the shortest mnemonic.
const MNEMONIC_WORDS: usize = 12;
/// So many of them differ if they are spread over a list. Ordinary lists repeat a few words, like "layer".
const DISTINCT_WORDS: usize = 8;
/// Length of a contract's address. An account with a key has 20.
const CONTRACT_BYTES: usize = 32;
/// The messages of the mixnet and vesting contracts that pay out rewards.
const CLAIMS: [&str; 4] =
    ["withdraw_operator_reward", "withdraw_delegator_reward", "claim_operator_reward", "claim_delegator_reward"];

/// A likely mistake.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Doubt {
    #[error("the memo or a message holds a mnemonic, and everybody can read what is on the chain: leave it out")]
    Mnemonic,
    #[error("all or part of this was already paid at {}, in transaction {hash}: leave out what is paid", format_time(*time))]
    Repeat { hash: String, time: i64 },
    #[error("line {line} repeats line {first}, so both would be paid")]
    EqualRows { line: u64, first: u64 },
    #[error("{0} is a contract: it has no key, and would credit the coins to nobody")]
    Contract(String),
    #[error("{0} is the mixnet contract: a transfer is no stake, but funds the reward pool and is never returned")]
    RewardPool(String),
    #[error("a number without a unit is in {base}, so {units} is {tokens}{display}: add the unit, {base} or {display}")]
    BareNumber { units: u128, tokens: String, base: String, display: String },
    #[error(
        "a node earns at most {} in an interval, so an operating cost of {} leaves its delegators nothing",
        for_people(max),
        for_people(cost)
    )]
    Cost { cost: Coin, max: Coin },
    #[error("{problem} {host}, so the node would earn nothing: give its public address or DNS name")]
    Host { problem: &'static str, host: String },
    #[error("this claim pays {} and costs {}, while unclaimed rewards keep earning", for_people(pays), for_people(fee))]
    SmallClaim { pays: Coin, fee: Coin },
    #[error("this account owns node {0}, and could pay no fee to claim, change or unbond it: leave some coins")]
    EmptyOwner(u32),
    #[error(
        "by this machine's clock the chain's last block is {0} s old: if the chain makes blocks, set the clock, or providers \
         refuse the tickets and they are lost"
    )]
    Clock(i64),
    #[error("the fee is {}, but {gas} gas usually cost {} base units", for_people(fee), fee_for_gas(*gas))]
    HighFee { fee: Coin, gas: u64 },
    #[error(
        "this is a yes for other code than the installed release's, in: {0}. New code can take all funds, so first install the \
         release that it belongs to, or compare it with its source"
    )]
    OtherCode(String),
}

/// A finished transaction, in the form in which it is judged.
pub(super) struct Review {
    /// As JSON, with the messages inside proposals decoded.
    messages: Vec<Value>,
    memo: String,
    signing: Option<SigningTerms>,
}

/// What a transaction does not say itself. A fact that is not known raises no doubt.
#[derive(Clone, Default)]
pub(super) struct Facts {
    pub(super) mixnet: Option<String>,
    pub(super) multisig: Option<String>,
    /// Whether the network's servers have public addresses.
    pub(super) is_public: bool,
    /// Whether the user has set the fee.
    pub(super) is_fee_chosen: bool,
    /// Hash and time of a recent transaction that made the same payment.
    pub(super) paid: Option<(String, i64)>,
    /// The rewards that it would pay out.
    pub(super) claimed: Option<Coin>,
    /// The most that a node can earn in an interval, in base units.
    pub(super) max_reward: Option<u128>,
}

/// All doubts about a transaction. One with a mnemonic has no others, since they quote its texts.
pub(super) fn doubts(review: &Review, facts: &Facts) -> Vec<Doubt> {
    if review.has_mnemonic() {
        return vec![Doubt::Mnemonic];
    }
    let mut doubts = Vec::from_iter(facts.paid.clone().map(|(hash, time)| Doubt::Repeat { hash, time }));
    doubts.extend(review.recipients().into_iter().filter_map(|recipient| of_recipient(recipient, facts)));
    doubts.extend(review.of_node("host").into_iter().filter_map(|host| of_host(host.as_str()?, facts)));
    if let Some((cost, max)) = review.raised_cost().zip(facts.max_reward)
        && cost.amount.u128() > max
    {
        doubts.push(Doubt::Cost { max: coin(max, &cost.denom), cost });
    }
    let Some(SigningTerms { fee: fees, gas_limit: gas, .. }) = &review.signing else { return doubts };
    for fee in fees {
        if let Some(pays) = facts.claimed.as_ref().filter(|pays| pays.denom == fee.denom && pays.amount < fee.amount) {
            doubts.push(Doubt::SmallClaim { pays: pays.clone(), fee: fee.clone() });
        }
        // Such a fee usually comes from typing the whole fee as the gas price.
        if facts.is_fee_chosen && fee.amount.u128() > u128::from((*gas).clamp(HARMLESS_FEE, MAX_TRANSACTION_GAS)) {
            doubts.push(Doubt::HighFee { fee: fee.clone(), gas: *gas });
        }
    }
    doubts
}

/// The reward of an active node with a saturating pledge and a full score (`docs/protocol/mixnet-contract.md` §9.3).
pub(super) fn max_interval_reward(RewardingParams { interval, rewarded_set }: &RewardingParams) -> Option<u128> {
    let work = work_factors(interval.active_set_work_factor, rewarded_set).ok()?.active;
    let (alpha, size) = (interval.sybil_resistance.value(), rewarded_set.rewarded_set_size()?);
    let pledge_bonus = alpha.checked_div(Decimal::from_ratio(size, 1_u32)).ok()?;
    let share = work.checked_add(pledge_bonus).ok()?.checked_div(Decimal::one() + alpha).ok()?;
    let budget = interval.reward_pool.checked_mul(interval.interval_pool_emission.value()).ok()?;
    Some(budget.checked_mul(share).ok()?.to_uint_floor().u128())
}

impl Doubt {
    pub(super) fn is_repeat(&self) -> bool {
        matches!(self, Self::Repeat { .. })
    }
}

impl Review {
    pub(super) fn of(unsigned: &Unsigned) -> Self {
        let messages = unsigned.json().into_iter().map(read).collect();
        Self { messages, memo: unsigned.memo.clone(), signing: unsigned.signing.clone() }
    }

    /// Whether it does nothing but claim rewards, and perhaps pass them on.
    pub(super) fn is_claim(&self) -> bool {
        let is_claim = |message: &Value| CLAIMS.contains(&call(message));
        self.messages.iter().any(is_claim)
            && self.messages.iter().all(|message| is_claim(message) || message.get("to_address").is_some())
    }

    /// The operating cost that it sets, if that is above the default, which nobody has mistyped.
    pub(super) fn raised_cost(&self) -> Option<Coin> {
        let costs = self.of_node("interval_operating_cost").into_iter();
        let mut costs = costs.filter_map(|cost| serde_json::from_value::<Coin>(cost.clone()).ok());
        costs.find(|cost| cost.amount.u128() > DEFAULT_OPERATING_COST)
    }

    /// The contract and the code ID of each migration that it proposes to this multisig.
    pub(super) fn proposed_migrations(&self, multisig: &str) -> Vec<(String, u64)> {
        let proposed = self.calls_of(multisig).filter_map(|call| call["propose_governance"]["msgs"].as_array());
        let migrations = proposed.flatten().filter_map(|message| {
            let migration = &message["wasm"]["migrate"];
            Some((migration["contract_addr"].as_str()?.to_owned(), migration["new_code_id"].as_u64()?))
        });
        migrations.collect()
    }

    /// The proposals of this multisig that it votes for.
    pub(super) fn yes_votes(&self, multisig: &str) -> Vec<u64> {
        let votes = self.calls_of(multisig).map(|call| &call["vote"]);
        votes.filter(|vote| vote["vote"] == "yes").filter_map(|vote| vote["proposal_id"].as_u64()).collect()
    }

    fn calls_of(&self, contract: &str) -> impl Iterator<Item = &Value> {
        let is_called = move |message: &&Value| {
            message["contract"].as_str().is_some_and(|called| called.eq_ignore_ascii_case(contract))
        };
        self.messages.iter().filter(is_called).map(|message| &message["msg"])
    }

    /// The values under `key` in the messages that bond a node or change its settings.
    fn of_node(&self, key: &str) -> Vec<&Value> {
        let is_of_node = |message: &&Value| ["bond", "config", "cost"].iter().any(|part| call(message).contains(part));
        self.messages.iter().filter(is_of_node).flat_map(|message| under(message, key)).collect()
    }

    /// Who gets coins or a vesting account. A transaction that makes contracts may fund them.
    fn recipients(&self) -> Vec<&str> {
        if self.messages.iter().any(|message| message.get("label").is_some()) {
            return Vec::new();
        }
        let mut found = Vec::new();
        for message in &self.messages {
            found.extend(under(message, "to_address"));
            found.extend(under(message, "create_account").into_iter().map(|grant| &grant["owner_address"]));
            found.extend(under(&message["outputs"], "address"));
        }
        found.into_iter().filter_map(Value::as_str).collect()
    }

    fn has_mnemonic(&self) -> bool {
        let (mut texts, mut keys) = (vec![self.memo.as_str()], Vec::new());
        for (key, value) in self.messages.iter().flat_map(members) {
            keys.push(key);
            texts.extend(value.as_str());
        }
        let is_one = |text: &&str| has_word_run(&[*text], 1) || nym_files::mnemonic(text).is_ok();
        texts.iter().chain(&keys).any(is_one) || has_word_run(&texts, DISTINCT_WORDS)
    }
}

/// Whether enough words of the BIP-39 list follow each other, of which `distinct` differ. The checksum does not matter: a mnemonic
/// with a wrong word gives the account away too. The list lacks "the", "a", "and" and "of", so sentences have no such runs.
fn has_word_run(texts: &[&str], distinct: usize) -> bool {
    let words = texts.iter().flat_map(|text| text.split(|letter: char| !letter.is_alphabetic()));
    let words = words.filter(|word| !word.is_empty());
    let numbers: Vec<_> = words.map(|word| Language::English.find_word(&word.to_lowercase())).collect();
    numbers.windows(MNEMONIC_WORDS).any(|run| !run.contains(&None) && BTreeSet::from_iter(run).len() >= distinct)
}

/// The multisig spends what it holds by a vote.
fn of_recipient(recipient: &str, facts: &Facts) -> Option<Doubt> {
    let address = recipient.parse::<AccountId>().ok().filter(|address| address.to_bytes().len() == CONTRACT_BYTES)?;
    let is = |known: &Option<String>| known.as_ref().is_some_and(|known| known.eq_ignore_ascii_case(recipient));
    if is(&facts.mixnet) {
        return Some(Doubt::RewardPool(address.to_string()));
    }
    (!is(&facts.multisig)).then(|| Doubt::Contract(address.to_string()))
}

/// A malformed host is refused where its message is built, or by the contract.
fn of_host(host: &str, facts: &Facts) -> Option<Doubt> {
    let problem = match Reach::of_host(host) {
        Reach::Nobody if check_host(host).is_ok() => "nobody can reach",
        Reach::Local if facts.is_public => "only its own machine or network can reach",
        _ => return None,
    };
    Some(Doubt::Host { problem, host: host.to_owned() })
}

/// JSON, or else the text itself.
fn read(text: String) -> Value {
    let Some(mut value) = plain_value(text.as_bytes()) else { return Value::String(text) };
    decode(&mut value);
    value
}

/// Decodes the texts that JSON carries in base64: a proposal's messages, and a salt.
fn decode(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(decode),
        Value::Object(fields) => {
            for (key, field) in fields {
                match field.as_str().filter(|_| key == "msg" || key == "salt").map(Binary::from_base64) {
                    Some(Ok(bytes)) => *field = read(String::from_utf8_lossy(&bytes).into_owned()),
                    _ => decode(field),
                }
            }
        }
        _ => {}
    }
}

/// The name of a contract's message; empty for other messages.
fn call(message: &Value) -> &str {
    message["msg"].as_object().and_then(|fields| fields.keys().next()).map_or("", String::as_str)
}

/// A value and all values in it, each with its key if it has one.
fn members(value: &Value) -> Vec<(&str, &Value)> {
    let (mut found, mut next) = (vec![("", value)], 0);
    while let Some(&(_, value)) = found.get(next) {
        match value {
            Value::Array(items) => found.extend(items.iter().map(|item| ("", item))),
            Value::Object(fields) => found.extend(fields.iter().map(|(key, field)| (key.as_str(), field))),
            _ => {}
        }
        next += 1;
    }
    found
}

fn under<'a>(value: &'a Value, key: &str) -> Vec<&'a Value> {
    members(value).into_iter().filter(|(name, _)| *name == key).map(|(_, value)| value).collect()
}

#[cfg(test)]
mod tests;
