//! A proposal in plain text. It is made from the messages that would be sent, never from the proposer's words, and leaves no
//! field out.

use std::time::Duration;

use cosmwasm_std::{BankMsg, Coin, CosmosMsg, WasmMsg};
use cw_utils::Expiration;
use cw3::{Status, Vote};
use futures::TryStreamExt;
use nym_contracts_common::quorum::is_alive;
use nym_founding::{Addresses, addresses_of};
use nym_input::escape;
use nyxd_client::multisig::Proposal;
use nyxd_client::multisig::contract::state::Schedule;
use nyxd_client::{
    AccountId, Code, QueryClient, QuorumContracts, SigningClient, dkg, ecash, execute_contract, group, leases, mixnet,
    multisig, network_monitors, vesting,
};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::effects::Effects;
use crate::output::{for_people, moment};
use crate::{CliError, Session};

/// What messages do, by contract and name. Others are shown by their name.
const MEANINGS: [(&str, &str, &str); 21] = [
    ("group", "update_members", "change the members"),
    ("multisig", "update_rules", "change the rules of voting"),
    ("multisig", "cancel", "cancel a proposal"),
    ("multisig", "set_governance_key", "give a member's manual votes to this key"),
    ("multisig", "set_rpc_endpoints", "publish the RPC endpoints for newcomers"),
    ("dkg", "end_key_generation", "revoke a replaced key"),
    ("ecash", "pause_payouts", "pause the payouts for tickets"),
    ("dkg", "initiate_dkg", "make the first key"),
    ("dkg", "trigger_resharing", "give the members new shares of the same key"),
    ("dkg", "trigger_reset", "make a new key"),
    ("dkg", "cancel_ceremony", "end the running ceremony"),
    ("ecash", "update_default_deposit_value", "set the price of a ticketbook"),
    ("ecash", "restrict_payouts", "pay for tickets only to owners of bonded nodes"),
    ("ecash", "adopt_shared_key", "let clients buy under the shared key, which then cannot be blacklisted"),
    ("mixnet", "update_rewarding_params", "change the rewards or places; amounts are in base units"),
    ("mixnet", "update_stake_floors", "set the least stake that clients demand of each hop; amounts are in base units"),
    ("mixnet", "update_interval_config", "change the length of epochs"),
    ("mixnet", "update_key_validity", "change how long Sphinx keys are valid"),
    ("mixnet", "update_contract_state_params", "change the limits for operators and delegators"),
    ("mixnet", "update_current_nym_node_semver", "set the release that nodes are scored against"),
    ("mixnet", "carry_out_node_removal", "unbond a node"),
];

#[derive(Serialize)]
pub(super) struct Explanation {
    #[serde(flatten)]
    proposal: Proposal,
    actions: Vec<String>,
    /// Old and new values and warnings, while the proposal can take effect.
    effects: Vec<String>,
    yes: Vec<String>,
    no: Vec<String>,
    abstain: Vec<String>,
    schedule: Option<Schedule>,
    standing: String,
    /// Why the multisig would not execute it now, although its time has come.
    refusal: Option<String>,
}

impl Explanation {
    pub(super) async fn read(session: &Session, proposal: Proposal) -> Result<Self, CliError> {
        let multisig = QuorumContracts::of(&session.network()?, session.queries()?)?.multisig;
        let votes: Vec<_> = multisig.votes(proposal.id).try_collect().await?;
        let voters = |votes_for: fn(Vote) -> bool| {
            votes.iter().filter(|vote| vote.weight > 0 && votes_for(vote.vote)).map(|vote| vote.voter.clone()).collect()
        };
        let (schedule, now) = (multisig.schedule(proposal.id).await?, multisig.ledger().latest_block().await?.time);
        let window = schedule.as_ref().and_then(Schedule::window);
        let is_due =
            proposal.status == Status::Passed && window.is_some_and(|(from, until)| (from..=until).contains(&now));
        let messages = if is_alive(proposal.status) { proposal.msgs.as_slice() } else { &[] };
        Ok(Self {
            effects: Effects::of(session, messages).await?.lines(),
            refusal: if is_due { refusal(session, multisig.address(), &proposal).await? } else { None },
            standing: standing(&proposal, schedule.as_ref(), now),
            actions: actions(session, &proposal.msgs).await?,
            yes: voters(|vote| vote == Vote::Yes),
            no: voters(|vote| matches!(vote, Vote::No | Vote::Veto)),
            abstain: voters(|vote| vote == Vote::Abstain),
            schedule,
            proposal,
        })
    }
}

impl std::fmt::Display for Explanation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { proposal, actions, yes, no, standing, .. } = self;
        writeln!(f, "proposal {} by {}: {standing}", proposal.id, proposal.proposer)?;
        for action in actions.iter().chain(&self.effects) {
            writeln!(f, "  {action}")?;
        }
        let is_delayed = self.schedule.as_ref().is_some_and(|schedule| schedule.delay_secs > 0);
        if let Some(refusal) = &self.refusal {
            writeln!(f, "executing it now would fail: {}", escape(refusal))?;
        } else if is_delayed && proposal.status == Status::Passed {
            writeln!(f, "queued exits or a chain halt can postpone the execution")?;
        }
        if !proposal.description.is_empty() {
            writeln!(f, "the proposer says: {}", escape(&proposal.description))?;
        }
        let list = |voters: &[String]| if voters.is_empty() { "nobody".to_owned() } else { voters.join(", ") };
        write!(f, "yes: {}\nno: {}", list(yes), list(no))?;
        if self.abstain.is_empty() { Ok(()) } else { write!(f, "\nabstain: {}", list(&self.abstain)) }
    }
}

/// Simulates the execution, which also depends on queued exits, on chain halts and on the current members.
async fn refusal(session: &Session, multisig: &AccountId, proposal: &Proposal) -> Result<Option<String>, CliError> {
    let chain = session.queries()?;
    let sender = chain.address(proposal.proposer.as_str())?;
    let message = execute_contract(&sender, multisig, &json!({"execute": {"proposal_id": proposal.id}}), &[])?;
    let error = SigningClient::previewing(chain, sender, None, drop)?.simulate(vec![message], "").await.err();
    let failure = error.as_ref().and_then(|error| error.chain_failure());
    Ok(failure.and_then(|failure| failure.contract_words()).map(str::to_owned))
}

/// The status at the chain's time `now`, and when the proposal takes effect.
pub(super) fn standing(proposal: &Proposal, schedule: Option<&Schedule>, now: u64) -> String {
    let status = format!("{:?}", proposal.status).to_lowercase();
    match (proposal.status, schedule, schedule.and_then(Schedule::window)) {
        (Status::Rejected, _, Some(_)) => "cancelled".to_owned(),
        (Status::Passed, _, Some((_, until))) if until < now => "passed, but was not executed in time".to_owned(),
        (Status::Passed, _, Some((from, until))) => {
            format!("passed, can be executed from {} to {}", moment(from.cast_signed()), moment(until.cast_signed()))
        }
        (Status::Open, Some(Schedule { delay_secs, .. }), _) => {
            let end = match proposal.expires {
                Expiration::AtTime(end) => format!(" until {}", moment(end.seconds().cast_signed())),
                _ => String::new(),
            };
            format!("open{end}, waits {} after it passes", period(*delay_secs))
        }
        _ => status,
    }
}

/// One line for each message.
pub(super) async fn actions(session: &Session, messages: &[CosmosMsg]) -> Result<Vec<String>, CliError> {
    let (chain, addresses) = (session.queries()?, addresses_of(&session.network()?)?);
    let mut lines = Vec::new();
    for message in messages {
        lines.push(escape(&action(&chain, &addresses, message).await?).into_owned());
    }
    Ok(lines)
}

async fn action(chain: &QueryClient, addresses: &Addresses, message: &CosmosMsg) -> Result<String, CliError> {
    let name = |address: &str| {
        let known = addresses.iter().find(|(_, known)| known.as_ref() == address);
        known.map_or_else(|| format!("UNKNOWN CONTRACT {address:?}"), |(name, _)| name.clone())
    };
    let coins = |coins: &[Coin]| coins.iter().map(for_people).collect::<Vec<_>>().join(" and ");
    Ok(match message {
        CosmosMsg::Wasm(WasmMsg::Execute { contract_addr, msg, funds }) => {
            let paid = if funds.is_empty() { String::new() } else { format!(", and pay it {}", coins(funds)) };
            let contract = name(contract_addr);
            format!("{contract}: {}{paid}", execution(&contract, msg))
        }
        CosmosMsg::Wasm(WasmMsg::Migrate { contract_addr, new_code_id, msg }) => {
            let code = match stored_code(chain, *new_code_id).await? {
                Some(code) => format!("SHA-256 {}, uploaded by {}", hex::encode(&code.checksum), code.creator),
                None => "which DOES NOT EXIST YET, so it could become anything".to_owned(),
            };
            let fields = parsed(msg).map_or_else(|| unreadable(msg), |message| fields(&message));
            format!("{}: replace its code by code {new_code_id}, {code}{fields}", name(contract_addr))
        }
        CosmosMsg::Wasm(WasmMsg::UpdateAdmin { contract_addr, admin }) => {
            format!("{}: give {admin:?} the right to replace its code, and with it all its funds", name(contract_addr))
        }
        CosmosMsg::Bank(BankMsg::Send { to_address, amount }) => format!("send {} to {to_address:?}", coins(amount)),
        other => format!("UNKNOWN MESSAGE {other:?}"),
    })
}

pub(super) async fn stored_code(chain: &QueryClient, id: u64) -> Result<Option<Code>, CliError> {
    let codes: Vec<Code> = chain.codes().try_collect().await?;
    Ok(codes.into_iter().find(|code| code.id == id))
}

fn execution(contract: &str, message: &[u8]) -> String {
    let parsed = parsed(message);
    let only_entry = parsed.as_ref().and_then(Value::as_object).filter(|object| object.len() == 1);
    let Some((name, arguments)) = only_entry.and_then(|object| object.iter().next()) else {
        return format!("execute{}", unreadable(message));
    };
    let meaning = MEANINGS.iter().find(|known| (known.0, known.1) == (contract, name.as_str()));
    let understood = understood(contract, message);
    let warning = match parsed.as_ref().zip(understood.as_ref()) {
        Some((sent, understood)) if has_only_fields_of(sent, understood) => "",
        Some(_) => "; WARNING: the contract ignores some of these fields",
        None => "; WARNING: this release does not know this message",
    };
    let meaning = match meaning {
        Some((_, "restrict_payouts", _)) if arguments["mixnet_contract"].is_null() => {
            "pay anyone for tickets".to_owned()
        }
        Some((.., meaning)) => (*meaning).to_owned(),
        None => words(name),
    };
    format!("{meaning}{}{warning}", fields(arguments))
}

/// The message as the contract's own types read it.
fn understood(contract: &str, message: &[u8]) -> Option<Value> {
    fn read<T: Serialize + DeserializeOwned>(message: &[u8]) -> Option<Value> {
        serde_json::to_value(serde_json::from_slice::<T>(message).ok()?).ok()
    }
    type Reader = fn(&[u8]) -> Option<Value>;
    let readers: &[Reader] = match contract {
        "mixnet" => &[
            read::<mixnet::contract::msg::ExecuteMsg>,
            read::<mixnet::contract::msg::ApprovalMsg>,
            read::<mixnet::contract::msg::StakeMsg>,
        ],
        "ecash" => &[
            read::<ecash::contract::msg::ExecuteMsg>,
            read::<ecash::contract::msg::PayeeMsg>,
            read::<ecash::contract::msg::PayoutMsg>,
            read::<ecash::contract::msg::SharedKeyMsg>,
        ],
        "vesting" => &[read::<vesting::contract::msg::ExecuteMsg>],
        "monitors" => &[read::<network_monitors::contract::msg::ExecuteMsg>],
        "names" => &[read::<leases::names::msg::ExecuteMsg>],
        "services" => &[read::<leases::services::msg::ExecuteMsg>],
        "group" => &[read::<group::contract::msg::ExecuteMsg>],
        "multisig" => &[read::<multisig::contract::msg::AnyExecuteMsg>],
        "dkg" => &[read::<dkg::contract::msg::ExecuteMsg>],
        _ => &[],
    };
    readers.iter().find_map(|read| read(message))
}

fn has_only_fields_of(sent: &Value, understood: &Value) -> bool {
    match sent {
        Value::Object(fields) => fields.iter().all(|(key, value)| {
            value.is_null() || understood.get(key).is_some_and(|understood| has_only_fields_of(value, understood))
        }),
        Value::Array(items) => {
            items.iter().enumerate().all(|(index, item)| has_only_fields_of(item, &understood[index]))
        }
        _ => true,
    }
}

/// `None` also if a key is repeated: a voter might be shown another value than the contract takes.
pub(super) fn parsed(message: &[u8]) -> Option<Value> {
    nym_program::plain_value(crate::message::parse(str::from_utf8(message).ok()?).ok()?.get().as_bytes())
}

fn unreadable(message: &[u8]) -> String {
    format!(" {:?}", String::from_utf8_lossy(message))
}

fn fields(arguments: &Value) -> String {
    Some(shown(arguments)).filter(|text| !text.is_empty()).map(|text| format!(" ({text})")).unwrap_or_default()
}

fn shown(value: &Value) -> String {
    let nested = |value: &Value| match value {
        Value::Object(_) if coin(value).is_none() => format!("({})", shown(value)),
        _ => shown(value),
    };
    match value {
        Value::Object(entries) => coin(value).map_or_else(
            || {
                let entries = entries.iter().map(|(key, value)| match (key.strip_suffix("_secs"), value.as_u64()) {
                    (Some(key), Some(seconds)) => format!("{}: {}", words(key), period(seconds)),
                    _ => format!("{}: {}", words(key), nested(value)),
                });
                entries.collect::<Vec<_>>().join(", ")
            },
            |coin| for_people(&coin),
        ),
        Value::Array(items) => format!("[{}]", items.iter().map(nested).collect::<Vec<_>>().join(", ")),
        Value::Null => "not given".to_owned(),
        Value::String(text) if is_word(text) => text.clone(),
        other => other.to_string(),
    }
}

fn coin(value: &Value) -> Option<Coin> {
    let is_coin = value.as_object()?.len() == 2 && value["denom"].as_str().is_some_and(is_word);
    is_coin.then(|| serde_json::from_value(value.clone()).ok())?
}

/// Anything else is quoted, so that no text can pass for further fields.
fn is_word(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "._-/".contains(letter))
}

fn words(name: &str) -> String {
    if is_word(name) { name.replace('_', " ") } else { format!("{name:?}") }
}

pub(super) fn period(seconds: u64) -> String {
    humantime::format_duration(Duration::from_secs(seconds)).to_string()
}

#[cfg(test)]
mod tests {
    use super::execution;

    #[test]
    fn every_field_is_shown_and_no_text_passes_for_one() {
        for (contract, message, expected) in [
            (
                "ecash",
                r#"{"update_default_deposit_value":{"new_deposit":{"denom":"unym","amount":"1500000"}}}"#,
                "set the price of a ticketbook (new deposit: 1.5 nym)",
            ),
            ("multisig", r#"{"update_rules":{"delay_secs":90}}"#, "change the rules of voting (delay: 1m 30s)"),
            (
                "vesting",
                r#"{"update_members":{"add":[{"addr":"a), remove: (b"}]}}"#,
                r#"update members (add: [(addr: "a), remove: (b")]); WARNING: this release does not know this message"#,
            ),
            (
                "multisig",
                r#"{"update_rules":{"delay":"30days"}}"#,
                "change the rules of voting (delay: 30days); WARNING: the contract ignores some of these fields",
            ),
            ("dkg", r#"{"a":{},"a":{}}"#, r#"execute "{\"a\":{},\"a\":{}}""#),
        ] {
            assert_eq!(execution(contract, message.as_bytes()), expected);
        }
    }
}
