//! What a proposal changes, from the value that it replaces. Proposer and voters see the same, because it is derived from the
//! messages.

use cosmwasm_std::{Coin, CosmosMsg, Decimal, Uint128, WasmMsg, coin};
use cw_utils::{Threshold, ThresholdResponse};
use futures::TryStreamExt;
use nym_files::{format_duration, format_time};
use nyxd_client::dkg::contract::msg as dkg;
use nyxd_client::ecash::Ecash;
use nyxd_client::ecash::contract::msg as ecash;
use nyxd_client::group::Group;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::mixnet::contract::constants::NYM;
use nyxd_client::mixnet::contract::directory::STAKES_KEY;
use nyxd_client::mixnet::contract::msg::ExecuteMsg;
use nyxd_client::mixnet::contract::stake_table;
use nyxd_client::mixnet::contract::types::{
    Interval, IntervalRewardingParamsUpdate, NodeId, PendingIntervalEventKind, RewardedSetParams, RewardingParams,
};
use nyxd_client::multisig::contract::msg::AnyExecuteMsg;
use nyxd_client::network_monitors::contract::msg as monitors;
use nyxd_client::{Ledger, display_amount};
use serde_json::Value;

use crate::exit_policy::port_effects;
use crate::founding::{EPOCH_SECS, MAX_PLACES, advice, migrate_message, shortest_vote, weakness_of_threshold};
use crate::json::parsed;
use crate::{ContractKind, Governance, Message, Result};

/// A change by this factor is doubtful.
const LARGE_FACTOR: u128 = 10;
/// A change by this factor confuses whole tokens with base units.
const UNIT_FACTOR: u128 = 100_000;

/// The mixnet contract's parameters, and the changes to them that are queued for the next interval.
pub struct Scheduled {
    interval: Interval,
    params: RewardingParams,
    queued: Vec<PendingIntervalEventKind>,
}

impl Scheduled {
    /// Asks the contract.
    pub async fn read(mixnet: &Mixnet) -> Result<Self> {
        let queued = mixnet.pending_interval_events().map_ok(|queued| queued.event.kind).try_collect().await?;
        Ok(Self {
            interval: mixnet.current_interval().await?.interval,
            params: mixnet.rewarding_params().await?,
            queued,
        })
    }

    /// The places from the next interval on.
    pub fn places(&self) -> RewardedSetParams {
        let queued = self.queued.iter().rev().find_map(|event| match event {
            PendingIntervalEventKind::UpdateRewardingParams { update } => update.rewarded_set_params,
            _ => None,
        });
        queued.unwrap_or(self.params.rewarded_set)
    }

    /// The length of the next interval.
    pub fn epochs_in_interval(&self) -> u32 {
        self.intervals().last().map_or_else(|| self.interval.epochs_in_interval(), |(epochs, _)| epochs)
    }

    fn intervals(&self) -> impl Iterator<Item = (u32, u64)> {
        self.queued.iter().filter_map(|event| match *event {
            PendingIntervalEventKind::UpdateIntervalConfig { epochs_in_interval, epoch_duration_secs } => {
                Some((epochs_in_interval, epoch_duration_secs))
            }
            _ => None,
        })
    }
}

/// Old and new values, and warnings.
pub struct Effects<'a> {
    governance: &'a Governance,
    changes: Vec<String>,
    doubts: Vec<String>,
    /// Values that are certainly mistakes.
    pub harms: Vec<String>,
}

impl Governance {
    /// Compares what these messages would set with the chain's state.
    pub async fn effects(&self, messages: &[CosmosMsg]) -> Result<Effects<'_>> {
        let mut effects = Effects { governance: self, changes: vec![], doubts: vec![], harms: vec![] };
        for message in messages {
            if let CosmosMsg::Wasm(WasmMsg::Migrate { contract_addr, msg, new_code_id }) = message {
                effects.on_migration(contract_addr, &parsed(msg).unwrap_or_default());
                effects.on_code(*new_code_id).await?;
            }
            let CosmosMsg::Wasm(WasmMsg::Execute { contract_addr, msg, .. }) = message else { continue };
            if parsed(msg).is_none() {
                effects.doubts.push("a message cannot be read in only one way, so its effect is not shown".to_owned());
            } else if let Some(message) = self.kind_of(contract_addr).and_then(|kind| Message::parse(kind, msg)) {
                effects.on_message(message).await?;
            }
        }
        Ok(effects)
    }
}

impl Effects<'_> {
    /// The changes, and then the warnings.
    pub fn lines(&self) -> Vec<String> {
        let warnings = self.harms.iter().chain(&self.doubts).map(|warning| format!("WARNING: {warning}"));
        self.changes.iter().cloned().chain(warnings).map(|line| nym_files::escape(&line).into_owned()).collect()
    }

    /// A migration can point a contract at others without any new code.
    fn on_migration(&mut self, contract: &str, message: &Value) {
        let Some(kind) = self.governance.kind_of(contract) else { return };
        for (key, expected) in
            migrate_message(kind.name(), &self.governance.addresses).as_object().into_iter().flatten()
        {
            if let (Some(named), Some(expected)) = (message[key].as_str(), expected.as_str())
                && named != expected
            {
                self.doubts.push(format!("{key} is {named:?}, but this network's contract is {expected}"));
            }
        }
    }

    /// A governance key would pass for a stranger.
    async fn on_code(&mut self, id: u64) -> Result<()> {
        let Some(code) = self.governance.stored_code(id).await? else { return Ok(()) };
        let uploader = self.governance.chain.address(&code.creator)?;
        let owner = self.governance.multisig()?.owner_of_governance_key(&uploader).await?;
        let line = owner.map(|owner| format!("the uploader {uploader} is the governance key of {owner}"));
        let line = line.filter(|line| !self.changes.contains(line));
        self.changes.extend(line);
        Ok(())
    }

    async fn on_message(&mut self, message: Message) -> Result<()> {
        let governance = self.governance;
        match message {
            Message::Mixnet(message) => self.on_mixnet(&governance.contract(ContractKind::Mixnet)?, message).await?,
            Message::Monitors(monitors::ExecuteMsg::UpdateExitPolicy { open, close }) => {
                let found = port_effects(governance.exit_policy().await?.as_ref(), open, close);
                self.changes.extend(found.changes);
                self.doubts.extend(found.doubts);
                self.harms.extend(found.harms);
            }
            Message::Multisig(AnyExecuteMsg::SetRpcEndpoints { urls }) => self.on_endpoints(&urls),
            Message::Multisig(AnyExecuteMsg::UpdateRules { voting_period_secs, delay_secs, threshold }) => {
                self.on_rules(voting_period_secs, delay_secs, threshold).await?;
            }
            Message::Dkg(dkg::ExecuteMsg::EndKeyGeneration { .. }) => self.doubts.push(
                "this cannot be undone: unspent tickets of that key become void, and so do those that were spent during a \
                 current pause of payouts"
                    .to_owned(),
            ),
            Message::Ecash(ecash::ExecuteMsg::AdoptSharedKey {}) => {
                self.doubts.push("this cannot be undone".to_owned());
            }
            Message::Ecash(ecash::ExecuteMsg::PausePayouts { duration_secs }) => {
                self.on_pause(&governance.contract(ContractKind::Ecash)?, duration_secs).await?;
            }
            Message::Ecash(ecash::ExecuteMsg::UpdateDefaultDepositValue { new_deposit }) => {
                let ecash: Ecash = governance.contract(ContractKind::Ecash)?;
                self.amount("the price of a ticketbook", &new_deposit, &ecash.default_deposit().await?);
            }
            _ => {}
        }
        Ok(())
    }

    async fn on_mixnet(&mut self, mixnet: &Mixnet, message: ExecuteMsg) -> Result<()> {
        match message {
            ExecuteMsg::UpdateIntervalConfig { epoch_duration_secs, .. } => {
                let now = mixnet.current_interval().await?.interval.epoch_length().as_secs();
                let delay = self.governance.multisig()?.rules().await?.unwrap_or_default().delay_secs;
                self.epoch(epoch_duration_secs, now, delay);
            }
            ExecuteMsg::UpdateRewardingParams { updated_params, force_immediately } => {
                let scheduled = Scheduled::read(mixnet).await?;
                self.rewards(&updated_params, &scheduled, mixnet.ledger().mix_denom());
                if force_immediately
                    && updated_params.rewarded_set_params.is_some()
                    && scheduled.places() != scheduled.params.rewarded_set
                {
                    self.doubts.push("a queued change replaces these places at the end of the interval".to_owned());
                }
            }
            ExecuteMsg::UpdateStakeFloors { layer, entry, exit } => {
                self.on_floors(mixnet, [layer, entry, exit]).await?
            }
            ExecuteMsg::UpdateKeyValidity { epochs } => {
                let now = mixnet.key_rotation_state().await?.validity_epochs;
                self.change("the validity of Sphinx keys", format!("{epochs} epochs"), now);
            }
            ExecuteMsg::UpdateContractStateParams { update } => {
                if let Some(pledge) = update.operators_params.and_then(|params| params.minimum_pledge) {
                    let now = mixnet.state_params().await?.operators_params.minimum_pledge;
                    self.amount("the minimum pledge", &pledge, &now);
                }
            }
            ExecuteMsg::UpdateCurrentNymNodeSemver { current_version: version } => {
                let now = mixnet.current_node_version().await?.map(|entry| entry.version_information.semver);
                self.change("the nodes' release", &version, now.unwrap_or_default());
                self.doubts.push(format!(
                    "this cannot be undone, and every node below {version} loses score: check that the release exists"
                ));
            }
            _ => {}
        }
        Ok(())
    }

    async fn on_floors(&mut self, mixnet: &Mixnet, [layer, entry, exit]: [Uint128; 3]) -> Result<()> {
        const DERIVED_FLOOR: &str = "derived from the stakes";
        let table = mixnet.ledger().stored(mixnet.address(), STAKES_KEY).await?;
        let Some((now, stakes)) = stake_table::decode(&table) else {
            self.doubts.push("the mixnet contract has no floors until it is migrated".to_owned());
            return Ok(());
        };
        let tokens = |units: u128| coin(units, mixnet.ledger().mix_denom());
        let bonded = u128::from(stakes.values().sum::<u64>()) * NYM;
        let roles = mixnet.rewarded_set().await?;
        let held = |nodes: &Vec<NodeId>| nodes.iter().filter_map(|node_id| stakes.get(node_id)).sum::<u64>();
        let weakest = [&roles.layer1, &roles.layer2, &roles.layer3].map(held).into_iter().min().unwrap_or(0);
        let weakest = u128::from(weakest) * NYM;
        // The three layers have different nodes.
        for (name, new, now, hops) in [
            ("the floor of a layer", layer.u128(), now[0], 3),
            ("the floor of the entries", entry.u128(), now[1], 1),
            ("the floor of the exits", exit.u128(), now[2], 1),
        ] {
            let now = u128::from(now) * NYM;
            let shown = self.shown(&tokens(new));
            match (new, now) {
                (0, 0) => self.change(name, DERIVED_FLOOR, "the same"),
                (0, _) => self.change(name, DERIVED_FLOOR, self.shown(&tokens(now))),
                (_, 0) => self.change(name, &shown, DERIVED_FLOOR),
                _ => self.amount(name, &tokens(new), &tokens(now)),
            }
            if (1..NYM).contains(&new) {
                self.harms.push(format!("{name} would be only {shown}: check the amount's unit"));
            } else if new > bonded / hops {
                let bonded = self.shown(&tokens(bonded));
                self.harms.push(format!(
                    "{name} would be {shown}, which all nodes' stake of {bonded} cannot fill, so every client would warn"
                ));
            } else if hops > 1 && new > weakest {
                let weakest = self.shown(&tokens(weakest));
                self.doubts.push(format!(
                    "a layer has only {weakest} in this epoch, so clients would add other mixnodes or warn"
                ));
            }
            if new < now {
                self.doubts.push(format!("lowering {name} makes it cheaper to watch users without a warning"));
            }
        }
        Ok(())
    }

    async fn on_pause(&mut self, ecash: &Ecash, seconds: u64) -> Result<()> {
        let now = Ledger::latest_block(ecash.ledger()).await?.time;
        let Some(pause) = ecash.payout_pause().await?.filter(|pause| pause.until > now) else { return Ok(()) };
        let end = format_time(pause.until);
        self.changes.push(format!("payouts are paused until {end} now"));
        if now.saturating_add(seconds) < pause.until {
            self.doubts.push(
                "this ends the pause earlier: its duration counts from the execution, and replaces the rest".to_owned(),
            );
        }
        Ok(())
    }

    fn on_endpoints(&mut self, urls: &[String]) {
        for url in urls.iter().filter_map(|url| url.parse::<url::Url>().ok()) {
            let Some((reason, is_certain)) = advice::on_endpoint(&url) else { continue };
            let list = if is_certain { &mut self.harms } else { &mut self.doubts };
            list.push(format!("{}: {reason}", nyxd_client::redacted(&url)));
        }
        if urls.len() < 3 {
            self.doubts.push("programs need three endpoints to compare two while one is down".to_owned());
        }
    }

    async fn on_rules(&mut self, voting: Option<u64>, delay: Option<u64>, threshold: Option<Threshold>) -> Result<()> {
        let multisig = self.governance.multisig()?;
        let now = multisig.rules().await?.unwrap_or_default();
        for (name, new, now) in
            [("the voting period", voting, now.voting_period_secs), ("the delay", delay, now.delay_secs)]
        {
            if let Some(seconds) = new {
                self.change(name, format_duration(seconds), format_duration(now));
            }
        }
        if delay.is_some_and(|delay| delay < now.delay_secs) {
            self.doubts.push("stakers would have less time to leave before the contracts' code is replaced".to_owned());
        }
        if let Some(delay) = delay
            && let Some(vote) = shortest_vote(multisig.ledger()).await.filter(|vote| *vote < delay)
        {
            self.doubts.push(format!(
                "the validators could replace the contracts within {}, which is less than this delay: they should change the \
                 voting rules too",
                format_duration(vote)
            ));
        }
        if let Some(Threshold::AbsolutePercentage { percentage: share }) = threshold {
            if let ThresholdResponse::AbsolutePercentage { percentage, .. } = multisig.threshold().await? {
                self.change("the threshold", percent(share), percent(percentage));
            }
            let group: Group = self.governance.contract(ContractKind::Group)?;
            let total_weight = group.total_weight().await?;
            self.doubts.extend(weakness_of_threshold(share, total_weight));
        }
        Ok(())
    }

    fn epoch(&mut self, seconds: u64, now: u64, delay: u64) {
        let (new, [min, max]) = (format_duration(seconds), [*EPOCH_SECS.start(), *EPOCH_SECS.end()]);
        self.change("the length of an epoch", &new, format_duration(now));
        // A development chain may have shorter epochs already.
        if seconds < min.min(now) || seconds > max {
            self.harms.push(format!(
                "an epoch would last {new}, and must last {} to {}",
                format_duration(min),
                format_duration(max)
            ));
        } else if seconds > now && 2 * seconds > delay {
            self.harms.push(format!(
                "stakers need two epochs of {new} to leave, but the delay is {}",
                format_duration(delay)
            ));
        }
    }

    fn rewards(&mut self, update: &IntervalRewardingParamsUpdate, scheduled: &Scheduled, denom: &str) {
        let (now, tokens) = (&scheduled.params.interval, |units: Decimal| coin(units.to_uint_floor().u128(), denom));
        for (name, new, now) in [
            ("the reward pool", update.reward_pool, now.reward_pool),
            ("the staking supply", update.staking_supply, now.staking_supply),
        ] {
            if let Some(units) = new {
                self.amount(name, &tokens(units), &tokens(now));
            }
        }
        if let Some(share) = update.interval_pool_emission.map(|share| share.value()) {
            self.change("the emission", percent(share), percent(now.interval_pool_emission.value()));
            if share >= Decimal::percent(10) {
                self.doubts.push(format!("each interval would pay out {} of the reward pool", percent(share)));
            }
        }
        if let Some(places) = update.rewarded_set_params {
            let counts = |set: RewardedSetParams| [set.entry_gateways, set.exit_gateways, set.mixnodes, set.standby];
            let names = ["entry gateways", "exit gateways", "mixnodes", "standby nodes"];
            let before = counts(scheduled.params.rewarded_set).into_iter().zip(counts(scheduled.places()));
            for ((name, new), (now, queued)) in names.into_iter().zip(counts(places)).zip(before) {
                if new != now || new != queued {
                    let now = if queued == now { now.to_string() } else { format!("{now}, queued {queued}") };
                    self.change(&format!("the number of {name}"), new, now);
                }
                if new > MAX_PLACES.max(now) {
                    self.harms.push(format!(
                        "{new} places for {name} are more than the {MAX_PLACES} that an epoch can handle"
                    ));
                }
            }
        }
    }

    fn amount(&mut self, name: &str, new: &Coin, now: &Coin) {
        self.change(name, self.shown(new), self.shown(now));
        let (low, high) = (new.amount.min(now.amount).u128(), new.amount.max(now.amount).u128());
        let change = format!("{name} would go from {} to {}", self.shown(now), self.shown(new));
        match high.checked_div(low) {
            // Less than a token was itself a mistake, and its repair must be possible.
            Some(UNIT_FACTOR..) if now.amount.u128() >= NYM => {
                self.harms.push(format!("{change}: check the amount's unit"))
            }
            Some(LARGE_FACTOR..) | None if high > 0 => self.doubts.push(change),
            _ => {}
        }
    }

    fn shown(&self, coin: &Coin) -> String {
        display_amount(coin.amount, &coin.denom, &self.governance.units)
    }

    fn change(&mut self, name: &str, new: impl ToString, now: impl ToString) {
        self.changes.push(format!("{name} becomes {} (now {})", new.to_string(), now.to_string()));
    }
}

fn percent(share: Decimal) -> String {
    format!("{}%", share.saturating_mul(Decimal::percent(10_000)))
}
