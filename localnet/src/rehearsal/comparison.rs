//! What differs between the two forks, by the chain's own records.

use std::collections::{BTreeMap, BTreeSet};

use cosmwasm_std::Storage as _;
use serde_json::{Value, json};

use super::findings::{Difference, Kind};
use super::proposal::Proposal;
use super::stage::{Contract, GROUP, MULTISIG, Stage};
use super::stakers::Stakers;
use super::trial::Cast;

/// Where contracts store their admin, and to whom that is offered.
const ADMIN_KEYS: [&str; 6] = ["admin", "adm", "contract-admin", "contract_admin", "dkg-admin", "offered_admin"];
/// What decides who governs or is trusted with funds: keys, maps, and fields of their values.
const POWERS: [(&str, &[&str]); 7] = [
    ("group", &["members", "total", "cw4-hooks"]),
    (
        "multisig",
        &["config", "mixnet", "rpc_endpoints", "governance_rules", "governance_keys", "governance_key_owners"],
    ),
    (
        "mixnet",
        &[
            "state.owner",
            "state.rewarding_validator_address",
            "state.vesting_contract_address",
            "former_vesting",
            "multisig",
            "rewarders",
            "approvals_required",
            "node_offers",
        ],
    ),
    ("ecash", &["multisig", "config.group_addr", "payout_restriction"]),
    ("dkg", &["multisig", "state"]),
    ("vesting", &["mix"]),
    ("monitors", &["authorised-orchestrators", "authorised-network-monitors"]),
];
/// With these keys of the multisig, a migration could plant a proposal that has passed, or revive one.
const VOTES: [&str; 5] = ["proposals", "votes", "governance_schedules", "governance_passed_at", "expiry_since"];
/// What code says of itself.
const SELF_DESCRIPTIONS: [&str; 2] = ["contract_info", "contract_build_info"];
/// Of a map with more changed entries, only their number is given.
const MAX_LISTED: usize = 4;
const MAX_VALUE_CHARS: usize = 400;
const NONE: &str = "none";

/// A difference in a contract, and what it means for the control of the network.
pub(super) struct Change {
    pub(super) difference: Difference,
    pub(super) reach: Reach,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reach {
    Ordinary,
    /// It changes who governs.
    Power,
    /// It changes other proposals, which differ anyway once users have acted.
    Votes,
    /// An admin is now another account than the multisig, or nobody.
    Handover,
}

/// One denom of an account that ends differently.
pub(super) struct Balance {
    /// An address, or the name of a contract or of a new account.
    pub(super) holder: String,
    pub(super) is_staker: bool,
    pub(super) denom: String,
    pub(super) without: u128,
    pub(super) with: u128,
}

/// Admins, code and storage.
pub(super) fn storage(without: &Stage<'_>, with: &Stage<'_>, proposal: &Proposal) -> Vec<Change> {
    let mut changes = Vec::new();
    for (name, contract) in with.contracts.iter() {
        let mut found = Found { name, multisig: with.contracts.address(MULTISIG), changes: &mut changes };
        let [before, after] = [without, with].map(|stage| admin_and_code(stage, contract));
        found.admin("wasm admin", before.0, after.0);
        found.add(Kind::Code, "code", before.1, after.1, Reach::Ordinary);

        let mut maps: BTreeMap<String, Vec<Entry>> = BTreeMap::new();
        let written = [without, with].map(|stage| stage.sandbox.written(&contract.bytes));
        for key in written.into_iter().flatten().collect::<BTreeSet<_>>() {
            let values = [without, with].map(|stage| stage.stored(name).get(&key));
            let (namespace, rest) = split(&key);
            let is_own =
                name == MULTISIG && proposal.of_validators.is_none() && rest.ends_with(&proposal.id.to_be_bytes());
            if values[0] != values[1] && !is_own && !SELF_DESCRIPTIONS.contains(&namespace.as_str()) {
                maps.entry(namespace).or_default().push((rest.to_vec(), values));
            }
        }
        for (namespace, entries) in maps {
            found.map(&namespace, entries);
        }
        if name == GROUP {
            // The other contracts believe these answers, whatever is stored.
            let [before, after] = [without, with].map(answered_weight);
            found.add(Kind::Setting, "weight of all members", before, after, Reach::Power);
        }
    }
    changes
}

pub(super) fn balances(without: &Stage<'_>, with: &Stage<'_>, stakers: &Stakers, cast: &Cast) -> Vec<Balance> {
    let mut amounts: BTreeMap<(String, String), [u128; 2]> = BTreeMap::new();
    for (side, stage) in [without, with].into_iter().enumerate() {
        for held in stage.sandbox.balances() {
            for (denom, amount) in held.coins {
                amounts.entry((held.address.clone(), denom)).or_default()[side] = amount;
            }
        }
    }
    let contracts = with.contracts.iter().map(|(name, contract)| (contract.address.as_str(), name));
    let names: BTreeMap<&str, &str> = contracts.chain(cast.names()).collect();
    let accounts = stakers.accounts();
    let different = amounts.into_iter().filter(|(_, [without, with])| without != with);
    different
        .map(|((address, denom), [without, with])| Balance {
            is_staker: accounts.contains(address.as_str()),
            holder: names.get(address.as_str()).map_or(address.clone(), |name| (*name).to_owned()),
            denom,
            without,
            with,
        })
        .collect()
}

/// A key without its namespace, and its values without the proposal and with it.
type Entry = (Vec<u8>, [Option<Vec<u8>>; 2]);

/// Collects the changes of one contract.
struct Found<'a> {
    name: &'a str,
    multisig: &'a str,
    changes: &'a mut Vec<Change>,
}

impl Found<'_> {
    fn add(&mut self, kind: Kind, what: &str, without: String, with: String, reach: Reach) {
        if without != with {
            let short = |text: &str| nym_files::shorten(text, MAX_VALUE_CHARS).into_owned();
            let subject = short(&format!("{} {what}", self.name));
            let difference = Difference { kind, subject, without: short(&without), with: short(&with) };
            self.changes.push(Change { difference, reach });
        }
    }

    fn admin(&mut self, what: &str, without: String, with: String) {
        let is_harmless = with == self.multisig || what == "offered_admin" && with == NONE;
        self.add(Kind::Admin, what, without, with, if is_harmless { Reach::Ordinary } else { Reach::Handover });
    }

    fn map(&mut self, namespace: &str, entries: Vec<Entry>) {
        if entries.len() > MAX_LISTED {
            let count = |side: usize| entries.iter().filter(|(_, values)| values[side].is_some()).count();
            let (without, with) = (format!("{} entries", count(0)), format!("{} other entries", count(1)));
            return self.add(Kind::Setting, namespace, without, with, self.reach(namespace));
        }
        for (key, values) in entries {
            let [without, with] = values.map(|value| value.as_deref().map_or(Value::Null, decoded));
            if !key.is_empty() {
                self.fields(&format!("{namespace} {}", readable(&key)), &without, &with);
            } else if ADMIN_KEYS.contains(&namespace) {
                self.admin(namespace, text(&without), text(&with));
            } else {
                self.fields(namespace, &without, &with);
            }
        }
    }

    /// A field that is null counts as absent, so that writing a value anew changes nothing.
    fn fields(&mut self, path: &str, without: &Value, with: &Value) {
        let (Some(old), Some(new)) = (without.as_object(), with.as_object()) else {
            return self.add(Kind::Setting, path, text(without), text(with), self.reach(path));
        };
        for field in old.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
            self.fields(&format!("{path}.{field}"), &without[field], &with[field]);
        }
    }

    fn reach(&self, path: &str) -> Reach {
        // A whole value that is replaced takes its fields along.
        let within = |inner: &str, outer: &str| {
            inner.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with([' ', '.']))
        };
        let touches = |paths: &[&str]| paths.iter().any(|known| within(path, known) || within(known, path));
        if POWERS.iter().any(|(contract, paths)| *contract == self.name && touches(paths)) {
            Reach::Power
        } else if self.name == MULTISIG && touches(&VOTES) {
            Reach::Votes
        } else {
            Reach::Ordinary
        }
    }
}

fn admin_and_code(stage: &Stage<'_>, contract: &Contract) -> (String, String) {
    let (info, checksum) = stage.sandbox.contract(&contract.bytes).unwrap_or_default();
    let admin = if info.admin.is_empty() { NONE.to_owned() } else { info.admin };
    (admin, format!("{} (code {})", hex::encode(checksum), info.code_id))
}

fn answered_weight(stage: &Stage<'_>) -> String {
    let answer = stage.query::<cw4::TotalWeightResponse>(GROUP, &json!({"total_weight": {}}));
    answer.map_or_else(|_| NONE.to_owned(), |total| total.weight.to_string())
}

/// A map's name and the rest of the key. A single value's key is all name.
fn split(key: &[u8]) -> (String, &[u8]) {
    let of_map = match key {
        [0, length, rest @ ..] => rest.split_at_checked(usize::from(*length)).filter(|(_, rest)| !rest.is_empty()),
        _ => None,
    };
    let (name, rest) = of_map.unwrap_or((key, &[]));
    (readable(name), rest)
}

fn readable(bytes: &[u8]) -> String {
    if bytes.iter().all(u8::is_ascii_graphic) {
        String::from_utf8_lossy(bytes).into_owned()
    } else if matches!(bytes.len(), 4 | 8) {
        bytes.iter().fold(0_u64, |number, byte| (number << 8) | u64::from(*byte)).to_string()
    } else {
        hex::encode(bytes)
    }
}

fn decoded(stored: &[u8]) -> Value {
    nym_program::plain_value(stored).unwrap_or_else(|| hex::encode(stored).into())
}

fn text(value: &Value) -> String {
    match value {
        Value::Null => NONE.to_owned(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
