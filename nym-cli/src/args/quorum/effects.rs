//! What a proposal changes, from the value that it replaces. Proposer and voters see the same, because it is derived from the
//! messages.

use cosmwasm_std::{Coin, CosmosMsg, Decimal, Uint128, WasmMsg, coin};
use cw_utils::ThresholdResponse;
use futures::TryStreamExt;
use nym_founding::internals::{EPOCH_SECS, MAX_PLACES, advice, shortest_vote, weakness_of_threshold};
use nym_founding::{Addresses, addresses_of, migrate_message};
use nym_mixnet_contract::types::{Interval, NodeId, PendingIntervalEventKind, RewardedSetParams, RewardingParams};
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{Ledger, QueryClient, QuorumContracts};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::explanation::{parsed, period};
use crate::mixnet::floors::{TOKEN, read_table};
use crate::output::{for_people, moment};
use crate::{CliError, Session};

/// A change by this factor is doubtful.
const LARGE_FACTOR: u128 = 10;
/// A change by this factor confuses whole tokens with base units.
const UNIT_FACTOR: u128 = 100_000;

/// The mixnet contract's parameters, and the changes to them that are queued for the next interval.
pub(super) struct Scheduled {
    interval: Interval,
    params: RewardingParams,
    queued: Vec<PendingIntervalEventKind>,
}

impl Scheduled {
    pub(super) async fn read(mixnet: &Mixnet) -> Result<Self, CliError> {
        let queued = mixnet.pending_interval_events().map_ok(|queued| queued.event.kind).try_collect().await?;
        Ok(Self {
            interval: mixnet.current_interval().await?.interval,
            params: mixnet.rewarding_params().await?,
            queued,
        })
    }

    /// The places from the next interval on.
    pub(super) fn places(&self) -> RewardedSetParams {
        let queued = self.queued.iter().rev().find_map(|event| match event {
            PendingIntervalEventKind::UpdateRewardingParams { update } => update.rewarded_set_params,
            _ => None,
        });
        queued.unwrap_or(self.params.rewarded_set)
    }

    /// The length of the next interval.
    pub(super) fn epochs_in_interval(&self) -> u32 {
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

#[derive(Default)]
pub(super) struct Effects {
    changes: Vec<String>,
    doubts: Vec<String>,
    /// Values that are certainly mistakes.
    pub(super) harms: Vec<String>,
}

impl Effects {
    pub(super) async fn of(session: &Session, messages: &[CosmosMsg]) -> Result<Self, CliError> {
        let (network, mut effects) = (session.network()?, Self::default());
        let (addresses, quorum) = (addresses_of(&network)?, QuorumContracts::of(&network, session.queries()?)?);
        for message in messages {
            if let CosmosMsg::Wasm(WasmMsg::Migrate { contract_addr, msg, .. }) = message {
                effects.on_migration(&addresses, contract_addr, &parsed(msg).unwrap_or_default());
            }
            let CosmosMsg::Wasm(WasmMsg::Execute { contract_addr, msg, .. }) = message else { continue };
            let Some(message) = parsed(msg) else {
                effects.doubts.push("a message cannot be read in only one way, so its effect is not shown".to_owned());
                continue;
            };
            match addresses.iter().find(|(_, address)| address.as_ref() == contract_addr).map(|(name, _)| name.as_str())
            {
                Some("mixnet") => effects.on_mixnet(&session.mixnet()?, &quorum, &message).await?,
                Some("multisig") => effects.on_multisig(&quorum, &message).await?,
                Some("dkg") if message.get("end_key_generation").is_some() => effects.doubts.push(
                    "this cannot be undone: unspent tickets of that key become void, and so do those that were spent during a \
                     current pause of payouts"
                        .to_owned(),
                ),
                Some("ecash") if message.get("adopt_shared_key").is_some() => {
                    effects.doubts.push("this cannot be undone".to_owned());
                }
                Some("ecash") => {
                    if let Some(seconds) = field(&message, "/pause_payouts/duration_secs") {
                        effects.on_pause(&quorum, seconds).await?;
                    }
                    if let Some(price) = field(&message, "/update_default_deposit_value/new_deposit") {
                        effects.amount("the price of a ticketbook", &price, &quorum.ecash.default_deposit().await?);
                    }
                }
                _ => {}
            }
        }
        Ok(effects)
    }

    pub(super) fn lines(&self) -> Vec<String> {
        let warnings = self.harms.iter().chain(&self.doubts).map(|warning| format!("WARNING: {warning}"));
        self.changes.iter().cloned().chain(warnings).map(|line| nym_input::escape(&line).into_owned()).collect()
    }

    /// A migration can point a contract at others without any new code.
    fn on_migration(&mut self, addresses: &Addresses, contract: &str, message: &Value) {
        let Some((name, _)) = addresses.iter().find(|(_, address)| address.as_ref() == contract) else { return };
        for (key, expected) in migrate_message(name, addresses).as_object().into_iter().flatten() {
            if let (Some(named), Some(expected)) = (message[key].as_str(), expected.as_str())
                && named != expected
            {
                self.doubts.push(format!("{key} is {named:?}, but this network's contract is {expected}"));
            }
        }
    }

    async fn on_mixnet(
        &mut self,
        mixnet: &Mixnet,
        quorum: &QuorumContracts<QueryClient>,
        message: &Value,
    ) -> Result<(), CliError> {
        if let Some(seconds) = field(message, "/update_interval_config/epoch_duration_secs") {
            let now = mixnet.current_interval().await?.interval.epoch_length().as_secs();
            self.epoch(seconds, now, quorum.multisig.rules().await?.unwrap_or_default().delay_secs);
        }
        if let Some(update) = message.pointer("/update_rewarding_params/updated_params") {
            let scheduled = Scheduled::read(mixnet).await?;
            self.rewards(update, &scheduled, mixnet.ledger().mix_denom());
            if field(message, "/update_rewarding_params/force_immediately") == Some(true)
                && !update["rewarded_set_params"].is_null()
                && scheduled.places() != scheduled.params.rewarded_set
            {
                self.doubts.push("a queued change replaces these places at the end of the interval".to_owned());
            }
        }
        if let Some(floors) = message.get("update_stake_floors") {
            self.on_floors(mixnet, floors).await?;
        }
        if let Some(epochs) = field::<u32>(message, "/update_key_validity/epochs") {
            let now = mixnet.key_rotation_state().await?.validity_epochs;
            self.change("the validity of Sphinx keys", format!("{epochs} epochs"), now);
        }
        if let Some(pledge) = field(message, "/update_contract_state_params/update/operators_params/minimum_pledge") {
            self.amount("the minimum pledge", &pledge, &mixnet.state_params().await?.operators_params.minimum_pledge);
        }
        if let Some(version) = field::<String>(message, "/update_current_nym_node_semver/current_version") {
            let now = mixnet.current_node_version().await?.map(|entry| entry.version_information.semver);
            self.change("the nodes' release", &version, now.unwrap_or_default());
            self.doubts.push(format!(
                "this cannot be undone, and every node below {version} loses score: check that the release exists"
            ));
        }
        Ok(())
    }

    async fn on_floors(&mut self, mixnet: &Mixnet, floors: &Value) -> Result<(), CliError> {
        let Some((now, stakes)) = read_table(mixnet).await? else {
            self.doubts.push("the mixnet contract has no floors until it is migrated".to_owned());
            return Ok(());
        };
        let tokens = |units: u128| coin(units, mixnet.ledger().mix_denom());
        let bonded = u128::from(stakes.values().sum::<u64>()) * TOKEN;
        let roles = mixnet.rewarded_set().await?;
        let held = |nodes: &Vec<NodeId>| nodes.iter().filter_map(|node_id| stakes.get(node_id)).sum::<u64>();
        let weakest = [&roles.layer1, &roles.layer2, &roles.layer3].map(held).into_iter().min().unwrap_or(0);
        let weakest = u128::from(weakest) * TOKEN;
        // The three layers have different nodes.
        for (name, key, now, hops) in [
            ("the floor of a layer", "/layer", now.layer, 3),
            ("the floor of the entries", "/entry", now.entry, 1),
            ("the floor of the exits", "/exit", now.exit, 1),
        ] {
            let Some(new) = field::<Uint128>(floors, key).map(|new| new.u128()) else { continue };
            let now = u128::from(now) * TOKEN;
            let shown = for_people(&tokens(new));
            match now {
                0 => self.change(name, &shown, "none"),
                _ => self.amount(name, &tokens(new), &tokens(now)),
            }
            if (1..TOKEN).contains(&new) {
                self.harms.push(format!("{name} would be only {shown}: check the amount's unit"));
            } else if new > bonded / hops {
                let bonded = for_people(&tokens(bonded));
                self.harms.push(format!(
                    "{name} would be {shown}, which all nodes' stake of {bonded} cannot fill, so every client would warn"
                ));
            } else if key == "/layer" && new > weakest {
                let weakest = for_people(&tokens(weakest));
                self.doubts.push(format!("a layer has only {weakest} in this epoch, so every client would warn"));
            }
            if new < now {
                self.doubts.push(format!("lowering {name} makes it cheaper to watch users without a warning"));
            }
        }
        Ok(())
    }

    async fn on_pause(&mut self, quorum: &QuorumContracts<QueryClient>, seconds: u64) -> Result<(), CliError> {
        let now = Ledger::latest_block(quorum.ecash.ledger()).await?.time;
        let Some(pause) = quorum.ecash.payout_pause().await?.filter(|pause| pause.until > now) else { return Ok(()) };
        let end = moment(pause.until.cast_signed());
        self.changes.push(format!("payouts are paused until {end} now"));
        if now.saturating_add(seconds) < pause.until {
            self.doubts.push(
                "this ends the pause earlier: its duration counts from the execution, and replaces the rest".to_owned(),
            );
        }
        Ok(())
    }

    async fn on_multisig(&mut self, quorum: &QuorumContracts<QueryClient>, message: &Value) -> Result<(), CliError> {
        if let Some(urls) = field::<Vec<url::Url>>(message, "/set_rpc_endpoints/urls") {
            for (url, (reason, is_certain)) in urls.iter().filter_map(|url| Some((url, advice::on_endpoint(url)?))) {
                let list = if is_certain { &mut self.harms } else { &mut self.doubts };
                list.push(format!("{}: {reason}", nyxd_client::redacted(url)));
            }
            self.doubts.extend(
                (urls.len() < 3).then(|| "programs need three endpoints to compare two while one is down".to_owned()),
            );
        }
        let Some(update) = message.get("update_rules") else { return Ok(()) };
        let now = quorum.multisig.rules().await?.unwrap_or_default();
        for (name, key, now) in [
            ("the voting period", "/voting_period_secs", now.voting_period_secs),
            ("the delay", "/delay_secs", now.delay_secs),
        ] {
            if let Some(seconds) = field(update, key) {
                self.change(name, period(seconds), period(now));
            }
        }
        if field::<u64>(update, "/delay_secs").is_some_and(|delay| delay < now.delay_secs) {
            self.doubts.push("stakers would have less time to leave before the contracts' code is replaced".to_owned());
        }
        if let Some(delay) = field::<u64>(update, "/delay_secs")
            && let Some(vote) = shortest_vote(quorum.multisig.ledger()).await.filter(|vote| *vote < delay)
        {
            self.doubts.push(format!(
                "the validators could replace the contracts within {}, which is less than this delay: they should change the \
                 voting rules too",
                period(vote)
            ));
        }
        if let Some(share) = field(update, "/threshold/absolute_percentage/percentage") {
            if let ThresholdResponse::AbsolutePercentage { percentage, .. } = quorum.multisig.threshold().await? {
                self.change("the threshold", percent(share), percent(percentage));
            }
            self.doubts.extend(weakness_of_threshold(share, quorum.group.total_weight().await?));
        }
        Ok(())
    }

    fn epoch(&mut self, seconds: u64, now: u64, delay: u64) {
        let (new, [min, max]) = (period(seconds), [*EPOCH_SECS.start(), *EPOCH_SECS.end()]);
        self.change("the length of an epoch", &new, period(now));
        // A development chain may have shorter epochs already.
        if seconds < min.min(now) || seconds > max {
            self.harms.push(format!("an epoch would last {new}, and must last {} to {}", period(min), period(max)));
        } else if seconds > now && 2 * seconds > delay {
            self.harms.push(format!("stakers need two epochs of {new} to leave, but the delay is {}", period(delay)));
        }
    }

    fn rewards(&mut self, update: &Value, scheduled: &Scheduled, denom: &str) {
        let (now, tokens) = (&scheduled.params.interval, |units: Decimal| coin(units.to_uint_floor().u128(), denom));
        for (name, key, now) in [
            ("the reward pool", "/reward_pool", now.reward_pool),
            ("the staking supply", "/staking_supply", now.staking_supply),
        ] {
            if let Some(units) = field(update, key) {
                self.amount(name, &tokens(units), &tokens(now));
            }
        }
        if let Some(share) = field::<Decimal>(update, "/interval_pool_emission") {
            self.change("the emission", percent(share), percent(now.interval_pool_emission.value()));
            if share >= Decimal::percent(10) {
                self.doubts.push(format!("each interval would pay out {} of the reward pool", percent(share)));
            }
        }
        if let Some(places) = field(update, "/rewarded_set_params") {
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
        self.change(name, for_people(new), for_people(now));
        let (low, high) = (new.amount.min(now.amount).u128(), new.amount.max(now.amount).u128());
        let change = format!("{name} would go from {} to {}", for_people(now), for_people(new));
        match high.checked_div(low) {
            // Less than a token was itself a mistake, and its repair must be possible.
            Some(UNIT_FACTOR..) if now.amount.u128() >= TOKEN => {
                self.harms.push(format!("{change}: check the amount's unit"))
            }
            Some(LARGE_FACTOR..) | None if high > 0 => self.doubts.push(change),
            _ => {}
        }
    }

    fn change(&mut self, name: &str, new: impl ToString, now: impl ToString) {
        self.changes.push(format!("{name} becomes {} (now {})", new.to_string(), now.to_string()));
    }
}

fn percent(share: Decimal) -> String {
    format!("{}%", share.saturating_mul(Decimal::percent(10_000)))
}

fn field<T: DeserializeOwned>(message: &Value, pointer: &str) -> Option<T> {
    T::deserialize(message.pointer(pointer)?).ok()
}
