//! An account's node: its role, score, stake, clients and income.

use cosmwasm_std::{Coin, Decimal, coin};
use futures::TryStreamExt;
use nym_epochs::scores::GOOD_SCORE;
use nym_files::format_date;
use nym_governance::relative;
use nym_history::{MovementKind, Statement};
use nym_io::clock::SECONDS_PER_DAY;
use nym_mixnet_contract::msg::NodeOffer;
use nym_mixnet_contract::types::{NodeId, NymNode, Role};
use nym_program::{Check, Verdict};
use nym_topology::{Asker, AskingError, HopReport, HopsReport, Service, Sources};
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{AccountId, ClientError, Ledger};
use serde::{Deserialize, Serialize};

use super::advice::USUALLY_ACTIVE;
use super::report::Commands;
use super::{Facts, Known, Reader, in_time, or_null};
use crate::mixnet::listing::market::{Offer, RECENT_DAYS, percent};
use crate::mixnet::{Overview, overview};
use crate::output::for_people;

/// Below it a node is seldom drawn.
const LOW_SATURATION: Decimal = Decimal::percent(1);
const DOCTOR: &str = "nym-node doctor  # on the node's machine, with its --folder";

#[derive(Serialize)]
#[serde(tag = "state", rename_all = "snake_case")]
pub(super) enum Operator {
    Bonded(Box<Bonded>),
    /// The account's last node, with the delegations that have not been returned.
    Unbonded {
        node_id: NodeId,
        height: u64,
        delegations: u32,
    },
}

#[derive(Serialize)]
pub(super) struct Bonded {
    pub(super) node: Overview,
    /// Why the node did not answer with its bonded identity, if it did not.
    #[serde(skip)]
    fault: Known<Option<AskingError>>,
    #[serde(serialize_with = "or_null")]
    clients: Known<Clients>,
    #[serde(serialize_with = "or_null")]
    income: Known<Income>,
    /// `None` if the node names none, or does not answer.
    fee_account: Option<FeeAccount>,
}

/// The account whose key is on the node's machine.
#[derive(Serialize)]
struct FeeAccount {
    address: AccountId,
    balance: Coin,
    /// Only upstream's network makes a node pay fees, and scores its balance.
    #[serde(skip)]
    is_needed: bool,
}

/// The node's weight among those that clients choose from.
#[derive(Serialize)]
struct Clients {
    epoch: u32,
    hops: Vec<HopShare>,
}

#[derive(Serialize)]
struct HopShare {
    hop: Service,
    share: Decimal,
}

/// What the account has received in the recent days, by the history.
#[derive(Serialize)]
struct Income {
    since: String,
    until: String,
    rewards: Coin,
    tickets: Coin,
    /// False if the history has a gap, or more than one page of rows.
    is_complete: bool,
}

impl Operator {
    /// From the chain alone. [`Bonded::read_traffic`] adds what the node and a nym-api say.
    pub(super) async fn read(reader: &Reader<'_>, address: &AccountId) -> Known<Option<Self>> {
        let mixnet = reader.mixnet().map_err(|error| error.to_string())?;
        let Some(details) = in_time(mixnet.owned_node(address)).await? else {
            return in_time(Self::unbonded(&mixnet, address)).await;
        };
        let (terms, offers) = tokio::join!(reader.terms(), reader.offers());
        let role = terms?.set.roles().remove(&details.bond_information.node_id);
        Ok(Some(Self::Bonded(Box::new(Bonded {
            node: in_time(overview(&mixnet, details, role, offers?)).await?,
            fault: Err(String::new()),
            clients: Err(String::new()),
            income: Err(String::new()),
            fee_account: None,
        }))))
    }

    async fn unbonded(mixnet: &Mixnet, address: &AccountId) -> Result<Option<Self>, ClientError> {
        let unbonded: Vec<_> = mixnet.unbonded_nodes_of_owner(address).try_collect().await?;
        let Some(last) = unbonded.into_iter().max_by_key(|node| node.unbonding_height) else { return Ok(None) };
        let delegations = mixnet.node_rewarding(last.node_id).await?.map_or(0, |stake| stake.unique_delegations);
        Ok(Some(Self::Unbonded { node_id: last.node_id, height: last.unbonding_height, delegations }))
    }
}

impl Bonded {
    pub(super) fn node_id(&self) -> NodeId {
        self.node.node.details.bond_information.node_id
    }

    /// The chain and the nym-apis list a node for a while after it has stopped.
    fn if_answering(&self, check: Check) -> Check {
        if check.result != Verdict::Good || matches!(self.fault, Ok(None)) {
            return check;
        }
        Check::unknown(check.name, format!("{}, but the node has not answered", check.detail)).with_next(DOCTOR)
    }

    pub(super) async fn read_traffic(&mut self, reader: &Reader<'_>) {
        let since = reader.time.saturating_sub(u64::from(RECENT_DAYS - 1) * SECONDS_PER_DAY).cast_signed();
        let bond = &self.node.node.details.bond_information;
        let route = format!("v1/history/accounts/{}/statement?since={}", bond.owner, format_date(since));
        let own_words = async {
            let asked = in_time(async { Ok::<_, String>(ask(&bond.node, reader).await) }).await;
            let fee_account = match &asked {
                Ok(Ok(Some(address))) => FeeAccount::read(reader, address).await,
                _ => None,
            };
            (asked.map(Result::err), fee_account)
        };
        let ((fault, fee_account), hops, statement) = tokio::join!(
            own_words,
            reader.hops(),
            in_time(async { reader.histories().await.ask::<Statement>(&route, "statement").await }),
        );
        self.fault = fault;
        self.fee_account = fee_account;
        self.clients = hops.map(|hops| Clients::of(bond.node_id, hops));
        self.income = statement.map(|statement| Income::of(statement, since, &bond.original_pledge.denom));
    }
}

/// Asks at the bonded address, as the monitors do, and checks the identity. Returns the account that the node names.
async fn ask(node: &NymNode, reader: &Reader<'_>) -> Result<Option<String>, AskingError> {
    #[derive(Deserialize)]
    struct Details {
        address: String,
    }
    let is_local = Sources::of(&reader.network.details).is_ok_and(|sources| sources.are_local());
    let asker = Asker::for_user("nym-cli", is_local, node);
    Asker::patiently(async {
        let found = asker.find(node).await?;
        let (signed, details) = tokio::join!(
            asker.signed(&found, &node.identity_key),
            asker.get::<Details>(&found.base, "../v2/auxiliary-details"),
        );
        signed.map(|_| details.ok().map(|details| details.address))
    })
    .await
}

impl FeeAccount {
    async fn read(reader: &Reader<'_>, address: &str) -> Option<Self> {
        let address = reader.chain.address(address).ok()?;
        let balance = in_time(Ledger::balance(&reader.chain, &address, reader.chain.mix_denom()));
        let (balance, is_upstream) = tokio::join!(balance, reader.is_upstream());
        Some(Self { address, balance: balance.ok()?, is_needed: is_upstream.ok()? })
    }

    /// The node does not sign the address, so no transfer to it is advised.
    fn judge(&self, token: u128) -> Option<Check> {
        let found = format!("the node's account {} has {}", self.address, for_people(&self.balance));
        if self.is_needed && self.balance.amount.u128() < token {
            let detail = format!("{found}: without a fee grant, less than one token lowers its score");
            return Some(Check::doubtful("fees", detail).with_next(DOCTOR));
        }
        self.balance.amount.is_zero().then(|| Check::good("fees", format!("{found}, and needs none here")))
    }
}

impl Clients {
    fn of(node_id: NodeId, report: &HopsReport) -> Self {
        let share = |hop: &HopReport| {
            let (part, whole) = hop.share_of(node_id)?.ratio();
            Some(HopShare { hop: hop.service, share: Decimal::checked_from_ratio(part, whole).ok()? })
        };
        Self { epoch: report.epoch, hops: report.hops.iter().filter_map(share).collect() }
    }
}

impl Income {
    fn of(statement: Statement, since: i64, denom: &str) -> Self {
        let sum = |kind: MovementKind| {
            let rows = statement.rows.iter().filter(|row| row.kind == kind);
            coin(rows.map(|row| row.amount).sum::<i128>().try_into().unwrap_or(0), denom)
        };
        let (rewards, tickets) = (sum(MovementKind::EarnedAsOperator), sum(MovementKind::TicketIncome));
        let is_complete = statement.next.is_none() && statement.coverage.gaps.iter().all(|gap| gap.to_time < since);
        Self { since: statement.since, until: statement.until, rewards, tickets, is_complete }
    }

    fn describe(&self, amount: &Coin) -> String {
        let bound = if self.is_complete { "" } else { "at least " };
        let Self { since, until, .. } = self;
        let days = if since == until { format!("on {since}") } else { format!("from {since} to {until}") };
        format!("{bound}{} {days}", for_people(amount))
    }
}

pub(super) fn judge(operator: &Operator, facts: &Facts, commands: &Commands) -> Vec<Check> {
    let bonded = match operator {
        Operator::Bonded(bonded) => bonded,
        Operator::Unbonded { node_id, height, delegations } => {
            let found = format!("node {node_id} was unbonded in block {height}, and earns nothing");
            if *delegations == 0 {
                return vec![Check::good("node", found)];
            }
            let next = commands.transaction(&format!("mixnet delegators return-all --mix-id {node_id}"));
            return vec![
                Check::doubtful("node", format!("{found}; delegations left on it: {delegations}")).with_next(next),
            ];
        }
    };
    let (overview, bond) = (&bonded.node, &bonded.node.node.details.bond_information);
    let offer = facts
        .market
        .as_ref()
        .map_err(String::as_str)
        .and_then(|market| market.nodes.get(&bond.node_id).ok_or("the node has just unbonded"));
    let label = offer.map_or_else(|_| format!("node {}", bond.node_id), Offer::label);
    let found = format!("{label} at {}, with a pledge of {}", bond.node.host, for_people(&bond.original_pledge));
    let mut checks = Vec::new();
    if bond.is_unbonding {
        let next = commands.transaction("mixnet operators nymnode cancel unbond") + "  # to keep it";
        checks.push(Check::doubtful("node", format!("{found}, is unbonding")).with_next(next));
    }
    match &bonded.fault {
        Ok(None) if bond.is_unbonding => {}
        Ok(None) => checks.push(Check::good("node", found)),
        Ok(Some(fault)) => checks.push(Check::bad("node", format!("{found}: {fault}")).with_next(DOCTOR)),
        Err(reason) => checks.push(Check::unknown("node", format!("{found}: {reason}")).with_next(DOCTOR)),
    }
    checks.extend(overview.offer.as_ref().map(|NodeOffer { to, until, .. }| {
        let expiry = relative(*until, facts.time);
        let next = commands.transaction("mixnet operators nymnode offer") + "  # to withdraw it";
        Check::doubtful("offer", format!("{to} can take the node and its pledge; the offer expires {expiry}"))
            .with_next(next)
    }));
    match offer {
        Ok(offer) => {
            let missing = facts.market.as_ref().ok().and_then(|market| market.missing_scores.as_deref());
            checks.extend([
                bonded.if_answering(role(offer)),
                score(offer, missing, commands),
                saturation(offer, bonded, commands),
            ]);
        }
        Err(reason) => checks.push(commands.unread("score", reason)),
    }
    checks.push(bonded.if_answering(clients(bonded, facts, commands)));
    let claimable = overview.claimable_reward.clone().unwrap_or_else(|| coin(0, &bond.original_pledge.denom));
    let earned = bonded.income.as_ref().map(|income| format!("; earned {}", income.describe(&income.rewards)));
    checks.push(Check::good("rewards", format!("{} to claim{}", for_people(&claimable), earned.unwrap_or_default())));
    checks.extend(tickets(bonded));
    checks.extend(bonded.fee_account.as_ref().and_then(|account| account.judge(facts.token)));
    checks.extend(overview.queued.iter().map(|change| Check::good("queued", change.clone())));
    checks
}

fn role(node: &Offer) -> Check {
    let recent =
        node.active_share.map(|share| format!("; active in {} of the last {RECENT_DAYS} days' epochs", percent(share)));
    let now = match node.role {
        Some(Role::Standby) => "standby in this epoch, which earns little".to_owned(),
        Some(role) => format!("{role} in this epoch"),
        None => "none in this epoch, so it earns nothing; roles are drawn by stake and score".to_owned(),
    };
    let detail = now + &recent.unwrap_or_default();
    if node.is_active() || node.active_share >= Some(USUALLY_ACTIVE) {
        Check::good("role", detail)
    } else {
        Check::doubtful("role", detail).with_next(DOCTOR)
    }
}

fn score(node: &Offer, missing: Option<&str>, commands: &Commands) -> Check {
    let explain = commands.query(&format!("mixnet query score {}", node.node_id));
    match (node.score, missing) {
        (None, Some(reason)) => commands.unread("score", reason),
        (None, None) => Check::unknown("score", "the node has not been measured").with_next(DOCTOR),
        (Some(score), _) if score.is_zero() => Check::bad("score", "0, so the node earns nothing").with_next(explain),
        (Some(score), _) if score < GOOD_SCORE.percent().value() => {
            Check::doubtful("score", format!("{score}, so the node is paid less and drawn less often"))
                .with_next(explain)
        }
        (Some(score), _) => Check::good("score", score.to_string()),
    }
}

fn saturation(node: &Offer, bonded: &Bonded, commands: &Commands) -> Check {
    let Some(saturation) = node.saturation else {
        let detail = "the network has no saturation point".to_owned();
        return Check::unknown("saturation", detail).with_next(commands.query("mixnet query rewarding-params"));
    };
    let details = &bonded.node.node.details;
    let (stake, denom) = (&details.rewarding_details, &details.bond_information.original_pledge.denom);
    let total = for_people(&Coin::new(stake.operator.saturating_add(stake.delegates).to_uint_floor(), denom));
    let found = format!("{} with a stake of {total}; delegations: {}", percent(saturation), stake.unique_delegations);
    if saturation < LOW_SATURATION && !node.is_active() {
        let next = commands.transaction("mixnet operators nymnode pledge increase --amount AMOUNT");
        Check::doubtful("saturation", format!("{found}; so little is seldom drawn: pledge more, or find delegators"))
            .with_next(next)
    } else if saturation > Decimal::one() {
        Check::good("saturation", format!("{found}; stake above 100 % earns nothing"))
    } else {
        Check::good("saturation", found)
    }
}

fn clients(bonded: &Bonded, facts: &Facts, commands: &Commands) -> Check {
    let Clients { epoch, hops } = match &bonded.clients {
        Ok(clients) => clients,
        Err(reason) => return commands.unread("clients", reason),
    };
    if facts.epoch.as_ref().is_ok_and(|current| current.number != *epoch) {
        let detail = format!("the nym-api still has the list of epoch {epoch}");
        return Check::unknown("clients", detail).with_next(commands.query(&format!("status {}", facts.address)));
    }
    let shares = Vec::from_iter(
        hops.iter().map(|hop| format!("{} as {}", percent(hop.share), hop.hop.name().replace('_', " "))),
    );
    if !shares.is_empty() {
        Check::good("clients", format!("chosen by {}", shares.join(", ")))
    } else if bonded.node.node.role.is_some_and(|role| role.is_active()) {
        Check::doubtful("clients", "no client chooses the node, although it has a role").with_next(DOCTOR)
    } else {
        Check::good("clients", "none without an active role")
    }
}

/// A node that only mixes takes no tickets.
fn tickets(bonded: &Bonded) -> Option<Check> {
    let is_gateway = matches!(bonded.node.node.role, Some(Role::EntryGateway | Role::ExitGateway))
        || bonded
            .clients
            .as_ref()
            .is_ok_and(|clients| clients.hops.iter().any(|hop| !matches!(hop.hop, Service::Layer(_))));
    match &bonded.income {
        Ok(income) => (is_gateway || !income.tickets.amount.is_zero())
            .then(|| Check::good("tickets", format!("paid to this account: {}", income.describe(&income.tickets)))),
        Err(reason) => is_gateway.then(|| {
            let next = "nym-node earnings  # on the node's machine".to_owned();
            Check::unknown("tickets", format!("no nym-api gives a history: {reason}")).with_next(next)
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_low_fee_account_is_a_warning_only_where_the_node_needs_it() {
        let judged = |amount: u128, is_needed: bool| -> Option<Verdict> {
            let address = AccountId::new("n", &[1; 20]).expect("an address has 20 bytes");
            FeeAccount { address, balance: coin(amount, "unym"), is_needed }.judge(100).map(|check| check.result)
        };
        assert_eq!(
            [0, 99, 100].map(|amount| judged(amount, true)),
            [Some(Verdict::Doubtful), Some(Verdict::Doubtful), None]
        );
        assert_eq!([0, 1].map(|amount| judged(amount, false)), [Some(Verdict::Good), None]);
    }
}
