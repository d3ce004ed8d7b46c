//! The plan: what the founders agree on before anybody joins.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::ops::RangeInclusive;
use std::path::Path;
use std::time::{Duration, SystemTime};

use cosmwasm_std::Decimal;
use nyxd_client::mixnet::contract::constants::NYM;
use nyxd_client::mixnet::contract::types::RewardedSetParams;
use nyxd_client::multisig::contract::state::Rules;
use nyxd_client::network_monitors::contract::Ports;
use nyxd_client::{AccountId, parse_address};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use sha2::{Digest, Sha256};
use url::Url;

use crate::founding::contracts::{CONTRACTS, Wasm};
use crate::founding::error::{FoundingError, Result, invalid};
use crate::founding::parameters::{LEAST_NODES, PREFIX, Parameters, objection_to_threshold, places, whole};
use crate::founding::values::{self, EPOCH_SECS, MAX_PLACES, Reach, weakness_of_threshold};

/// Of plans, join files and the genesis that follows from them. Whatever changes a byte of that genesis needs a new one.
pub(crate) const FORMAT: u32 = 3;
/// Accounts of `nyxd`'s modules. A genesis that funds one cannot start.
const MODULES: [&str; 12] = [
    "bonded_tokens_pool",
    "distribution",
    "fee_collector",
    "gov",
    "interchainaccounts",
    "mint",
    "nft",
    "not_bonded_tokens_pool",
    "protocolpool",
    "protocolpool_escrow",
    "transfer",
    "wasm",
];
const DAY: u64 = 86_400;
/// Keeps every sum of amounts within the contracts' decimals.
const MOST_TOKENS: u64 = 10_000_000_000;
/// NYM that the deployer gets for the fee of its transaction.
pub(crate) const DEPLOYER_FEES: u64 = 10;

/// A checked plan. Amounts are whole tokens.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Plan {
    pub(crate) format: u32,
    pub(crate) name: String,
    pub(crate) deployer: String,
    pub(crate) operators: Operators,
    pub(crate) chain: Chain,
    pub(crate) funds: Funds,
    pub(crate) mixnet: Mixnet,
    pub(crate) quorum: Quorum,
    pub(crate) contracts: BTreeMap<String, String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Operators {
    pub(crate) validators: u32,
    pub(crate) signers: u32,
    pub(crate) nodes: u32,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Chain {
    pub(crate) id: String,
    #[serde(deserialize_with = "genesis_time")]
    pub(crate) genesis_time: String,
    pub(crate) block_time: Period,
    pub(crate) voting_period: Period,
    pub(crate) unbonding_period: Period,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Funds {
    pub(crate) reward_pool: u64,
    pub(crate) validator_stake: u64,
    pub(crate) validator: u64,
    pub(crate) signer: u64,
    pub(crate) node: u64,
    #[serde(default)]
    pub(crate) accounts: BTreeMap<String, u64>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Mixnet {
    epoch: Period,
    key_validity_epochs: u32,
    entry_gateways: u32,
    exit_gateways: u32,
    mixnodes: u32,
    standby: u32,
    staking_supply: u64,
    node_version: String,
    /// Where the exits of an earlier release's network fetch their policy.
    pub(crate) exit_policy: Option<Url>,
    /// Left out if absent, so that a plan without it keeps its hash.
    #[serde(default, deserialize_with = "ports", skip_serializing_if = "Option::is_none")]
    pub(crate) exit_ports: Option<Ports>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Quorum {
    #[serde(deserialize_with = "share")]
    threshold: Decimal,
    pub(crate) voting_period: Period,
    pub(crate) delay: Period,
    ceremony_phase: Period,
    ticketbook_price: u64,
    pub(crate) pay_only_bonded_gateways: bool,
    /// Left out if false, so that a plan without it keeps its hash.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) shared_ticketbook_key: bool,
}

/// Whole seconds, written like `90s` or `3days`.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(crate) struct Period(pub(crate) u64);

impl TryFrom<String> for Period {
    type Error = &'static str;

    fn try_from(text: String) -> std::result::Result<Self, Self::Error> {
        let period = values::duration(&text).ok().filter(|period| period.subsec_nanos() == 0);
        period.map(|period| Self(period.as_secs())).ok_or("write whole seconds with a unit, such as 90s, 1h or 3days")
    }
}

impl From<Period> for String {
    fn from(Period(seconds): Period) -> Self {
        format!("{seconds}s")
    }
}

fn share<'de, D: Deserializer<'de>>(deserializer: D) -> std::result::Result<Decimal, D::Error> {
    values::share(&String::deserialize(deserializer)?).map_err(D::Error::custom)
}

fn ports<'de, D: Deserializer<'de>>(deserializer: D) -> std::result::Result<Option<Ports>, D::Error> {
    let invalid = |reason| D::Error::custom(format!("exit_ports: {reason}"));
    String::deserialize(deserializer)?.parse::<Ports>().map(Some).map_err(invalid)
}

/// RFC 3339 in UTC stays as it is written, because the plan's hash covers it. Other forms are converted to that.
fn genesis_time<'de, D: Deserializer<'de>>(deserializer: D) -> std::result::Result<String, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "write a time, such as \"2030-01-31T12:00:00Z\"")]
    enum Written {
        Text(String),
        /// TOML passes a time without quotes as a map with one entry.
        Time(BTreeMap<String, String>),
    }
    let text = match Written::deserialize(deserializer)? {
        Written::Text(text) => text,
        Written::Time(entry) => entry.into_values().collect(),
    };
    if humantime::parse_rfc3339(&text).is_ok() {
        return Ok(text);
    }
    let seconds = nym_files::unix_seconds(&text).map_err(|error| D::Error::custom(format!("genesis_time: {error}")))?;
    let mut converted = String::new();
    let time = humantime::format_rfc3339_seconds(SystemTime::UNIX_EPOCH + Duration::from_secs(seconds));
    write!(converted, "{time}").map_err(|_| D::Error::custom("genesis_time is after the year 9999"))?;
    Ok(converted)
}

/// What a new plan is made from.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Draft {
    name: String,
    deployer: AccountId,
    /// How many validators found the chain.
    pub validators: u32,
    /// How many signers found the quorum.
    pub signers: u32,
    /// How many nodes are funded in the genesis.
    pub nodes: u32,
}

impl Draft {
    /// A network of four validators, four signers and six nodes.
    pub fn new(name: &str, deployer: AccountId) -> Self {
        Self { name: name.to_owned(), deployer, validators: 4, signers: 4, nodes: 6 }
    }

    /// The commented text of a plan with safe values, for the contracts in a folder.
    ///
    /// # Errors
    /// When a contract cannot be read, or no network can work with these numbers.
    pub fn write(&self, contracts: &Path, now: SystemTime) -> Result<String> {
        let Self { name, deployer, validators, signers, nodes } = self;
        require_name("name", name)?;
        let RewardedSetParams { entry_gateways, exit_gateways, mixnodes, standby } = places((*nodes).min(1000));
        let gateways = entry_gateways + exit_gateways;
        let (entry_gateways, exit_gateways) = (gateways.div_ceil(2), gateways / 2);
        let Parameters { node_version, threshold, .. } = Parameters::default();
        let mut checksums = String::new();
        for contract in &CONTRACTS {
            let checksum = hex::encode(Wasm::read(&contracts.join(contract.file))?.checksum);
            checksums += &format!("{} = \"{checksum}\"\n", contract.name);
        }
        let text = format!(
            include_str!("plan.toml.in"),
            format = FORMAT,
            name = name,
            deployer = deployer,
            validators = validators,
            signers = signers,
            nodes = nodes,
            now = humantime::format_rfc3339_seconds(now),
            entry_gateways = entry_gateways,
            exit_gateways = exit_gateways,
            mixnodes = mixnodes,
            standby = standby,
            node_version = node_version,
            exit_ports = crate::USUAL_EXIT_PORTS,
            threshold = threshold,
            checksums = checksums,
        );
        let plan: Plan = toml_edit::de::from_str(&text).map_err(|error| invalid("the plan", name, error.message()))?;
        plan.validate()?;
        Ok(text)
    }
}

impl Plan {
    /// Reads and checks a plan.
    ///
    /// # Errors
    /// When the file is unreadable, or a network founded by it could not work.
    pub fn read(path: &Path) -> Result<Self> {
        #[derive(Deserialize)]
        struct Versioned {
            format: u32,
        }
        let syntax = |error| match error {
            nym_files::settings::SettingsError::File(error) => FoundingError::File(error),
            nym_files::settings::SettingsError::Syntax { reason, .. } => invalid("the plan", path.display(), reason),
        };
        require_format(nym_files::settings::read::<Versioned>(path).map_err(syntax)?.format)?;
        let plan: Self = nym_files::settings::read(path).map_err(syntax)?;
        plan.validate()?;
        plan.refuse_mistakes()?;
        Ok(plan)
    }

    /// Mistakes that an earlier release let through. A genesis that has one must still be readable, so they are no part of
    /// [`Self::validate`].
    fn refuse_mistakes(&self) -> Result<()> {
        for module in MODULES {
            let account = AccountId::new(PREFIX, &Sha256::digest(module)[..20]).expect("20 bytes are an address");
            if self.funds.accounts.contains_key(account.as_ref()) {
                let reason = format!("it is the account of the chain's {module} module, which a genesis cannot fund");
                return Err(field(&format!("funds.accounts.{account}"), reason));
            }
        }
        let is_usable = |url: &Url| matches!(url.scheme(), "http" | "https") && Reach::of_url(url) != Reach::Nobody;
        if self.mixnet.exit_policy.as_ref().is_some_and(|url| !is_usable(url)) {
            return Err(field("mixnet.exit_policy", "write a URL that begins with https:// or http://"));
        }
        if self.mixnet.exit_policy.is_some() && self.mixnet.exit_ports.is_some() {
            return Err(field(
                "mixnet.exit_policy",
                "exits would ignore it, because exit_ports is set: remove one of them",
            ));
        }
        if self.mixnet.exit_ports.as_ref().is_some_and(Ports::is_empty) {
            return Err(field("mixnet.exit_ports", "exits would connect to nothing: name ports, like 80,443"));
        }
        Ok(())
    }

    pub(crate) fn warnings(&self) -> Vec<String> {
        let threshold = weakness_of_threshold(self.quorum.threshold, self.operators.signers.into());
        let format = (self.format == 1).then(|| {
            format!(
                "with format 1, a third of the validators can replace the contracts in a day: write format = {FORMAT}"
            )
        });
        threshold.into_iter().chain(format).collect()
    }

    /// SHA-256 of its values, in hex. Comments, order and spelling do not count.
    pub fn hash(&self) -> String {
        hex::encode(Sha256::digest(canonical(self)))
    }

    pub(crate) fn deployer(&self) -> Result<AccountId> {
        parse_address(&self.deployer, PREFIX).map_err(|error| field("deployer", error))
    }

    pub(crate) fn parameters(&self) -> Parameters {
        let Self { funds, mixnet, quorum, .. } = self;
        let &Mixnet { entry_gateways, exit_gateways, mixnodes, standby, .. } = mixnet;
        Parameters {
            epoch: Duration::from_secs(mixnet.epoch.0),
            key_validity: mixnet.key_validity_epochs,
            places: RewardedSetParams { entry_gateways, exit_gateways, mixnodes, standby },
            reward_pool: whole(base_units(funds.reward_pool)),
            staking_supply: whole(base_units(mixnet.staking_supply)),
            node_version: mixnet.node_version.clone(),
            threshold: quorum.threshold,
            ticketbook_price: base_units(quorum.ticketbook_price),
            ceremony_phase: Duration::from_secs(quorum.ceremony_phase.0),
            ..Parameters::default()
        }
    }

    pub(crate) fn validate(&self) -> Result<()> {
        let Self { operators, chain, funds, mixnet, quorum, .. } = self;
        require_format(self.format)?;
        require_name("name", &self.name)?;
        require_name("chain.id", &chain.id)?;
        if self.name.parse::<nym_network::KnownNetwork>().is_ok() {
            return Err(field("name", "it is the name of a public network"));
        }
        if nym_network::warning_of_live_id(&chain.id).is_some() {
            return Err(field("chain.id", "wallets would take it for a public network's: choose another"));
        }
        humantime::parse_rfc3339(&chain.genesis_time)
            .map_err(|_| field("chain.genesis_time", "write a time in UTC, such as 2030-01-31T12:00:00Z"))?;
        semver::Version::parse(&mixnet.node_version).map_err(|error| field("mixnet.node_version", error))?;
        self.deployer()?;

        let (block, epoch) = (chain.block_time.0.clamp(1, 30), mixnet.epoch.0.min(DAY));
        let number = |name, value: u32, range, why| (name, u64::from(value), range, "", why);
        let seconds = |name, value: Period, range, why| (name, value.0, range, " seconds", why);
        let tokens = |name, value, least, why| (name, value, least..=MOST_TOKENS, "", why);
        let limits: [(&str, u64, RangeInclusive<u64>, &str, &str); _] = [
            number("operators.validators", operators.validators, 1..=100, ""),
            number("operators.signers", operators.signers, 1..=50, ""),
            number("operators.nodes", operators.nodes, LEAST_NODES.into()..=1000, ": a route needs five nodes"),
            seconds("chain.block_time", chain.block_time, 1..=30, ""),
            seconds("chain.voting_period", chain.voting_period, 10 * block..=30 * DAY, ": at least ten blocks"),
            seconds(
                "chain.unbonding_period",
                chain.unbonding_period,
                (15 * DAY).max(chain.voting_period.0)..=365 * DAY,
                ": it must outlast a vote, and the 14 days for which clients trust a block",
            ),
            tokens("funds.reward_pool", funds.reward_pool, 1, ""),
            tokens("funds.validator_stake", funds.validator_stake, 1000, ""),
            tokens("funds.validator", funds.validator, 10, ": a validator pays fees for its votes"),
            tokens("funds.signer", funds.signer, 1000, ": a signer pays fees in every epoch and ceremony"),
            tokens("funds.node", funds.node, 120, ": a pledge is at least 100 NYM, and there are fees"),
            seconds(
                "mixnet.epoch",
                mixnet.epoch,
                EPOCH_SECS.start() * block..=*EPOCH_SECS.end(),
                ": at least twenty blocks",
            ),
            number("mixnet.key_validity_epochs", mixnet.key_validity_epochs, 3..=720, ""),
            number("mixnet.entry_gateways", mixnet.entry_gateways, 1..=MAX_PLACES.into(), ""),
            number("mixnet.exit_gateways", mixnet.exit_gateways, 1..=MAX_PLACES.into(), ""),
            number("mixnet.mixnodes", mixnet.mixnodes, 3..=MAX_PLACES.into(), ""),
            number("mixnet.standby", mixnet.standby, 0..=MAX_PLACES.into(), ""),
            tokens("mixnet.staking_supply", mixnet.staking_supply, 1000, ""),
            seconds("quorum.voting_period", quorum.voting_period, Rules::SHORTEST_VOTE_SECS..=Rules::LONGEST_SECS, ""),
            seconds(
                "quorum.delay",
                quorum.delay,
                2 * epoch..=Rules::LONGEST_SECS,
                ": stakers need two epochs to leave",
            ),
            seconds("quorum.ceremony_phase", quorum.ceremony_phase, 10 * block..=DAY, ": at least ten blocks"),
            tokens("quorum.ticketbook_price", quorum.ticketbook_price, 1, ""),
        ];
        if let Some((name, value, range, unit, why)) = limits.iter().find(|limit| !limit.2.contains(&limit.1)) {
            return Err(field(
                name,
                format!("it is {value}{unit}, and must be {} to {}{why}", range.start(), range.end()),
            ));
        }
        // An expedited vote lasts as long as the delay, and the chain wants an ordinary one to be longer.
        if self.format > 1 && chain.voting_period.0 <= quorum.delay.0 {
            let reason = "it must be longer than quorum.delay, because the validators can replace the contracts too";
            return Err(field("chain.voting_period", reason));
        }
        if !mixnet.mixnodes.is_multiple_of(3) {
            return Err(field("mixnet.mixnodes", "it must be a multiple of 3, for three equal layers"));
        }
        if let Some(reason) = objection_to_threshold(quorum.threshold, operators.signers.into()) {
            return Err(field("quorum.threshold", reason));
        }
        self.validate_lists()
    }

    fn validate_lists(&self) -> Result<()> {
        for (address, amount) in &self.funds.accounts {
            let name = format!("funds.accounts.{address}");
            let account = parse_address(address, PREFIX).map_err(|error| field(&name, error))?;
            if account.as_ref() != address || !(1..=MOST_TOKENS).contains(amount) {
                return Err(field(&name, format!("write the address in lower case, and 1 to {MOST_TOKENS} NYM")));
            }
        }
        if let Some(name) = self.contracts.keys().find(|name| CONTRACTS.iter().all(|known| known.name != *name)) {
            return Err(field(&format!("contracts.{name}"), "there is no such contract"));
        }
        CONTRACTS.iter().try_for_each(|contract| self.checksum(contract.name).map(drop))
    }

    pub(crate) fn checksum(&self, name: &str) -> Result<[u8; 32]> {
        let checksum = self.contracts.get(name).and_then(|text| hex::decode(text).ok()?.try_into().ok());
        checksum.ok_or_else(|| field(&format!("contracts.{name}"), "write the SHA-256 of its wasm file, 64 hex digits"))
    }
}

/// JSON with sorted keys, whichever features `serde_json` was built with.
pub(crate) fn canonical(value: &impl Serialize) -> Vec<u8> {
    let mut value = serde_json::to_value(value).expect("all keys are strings");
    value.sort_all_objects();
    value.to_string().into_bytes()
}

pub(crate) fn base_units(tokens: u64) -> u128 {
    u128::from(tokens) * NYM
}

pub(crate) fn is_name(text: &str) -> bool {
    (1..=40).contains(&text.len())
        && text.starts_with(|first: char| first.is_ascii_alphanumeric())
        && text.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_.".contains(letter))
}

pub(crate) const NAME_RULE: &str = "write 1 to 40 letters, digits, dots, hyphens or underscores";

fn require_name(name: &str, value: &str) -> Result<()> {
    if is_name(value) { Ok(()) } else { Err(field(name, NAME_RULE)) }
}

fn require_format(format: u32) -> Result<()> {
    if (1..=FORMAT).contains(&format) {
        return Ok(());
    }
    Err(field(
        "format",
        format!("this release reads formats 1 to {FORMAT}, not {format}: install the coordinator's release"),
    ))
}

pub(crate) fn field(name: &str, reason: impl ToString) -> FoundingError {
    invalid("the plan's field", name, reason)
}
