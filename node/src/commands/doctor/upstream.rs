//! The checks on upstream's contracts: what their rules need, the node's directory entries, and each factor of its score.

use anyhow::Context;
use nym_exits::policy::source_addresses;
use nym_node::directory::{CONTRACT_VARIABLE, Directory, Facts, Plan, plan};
use nym_node::score_factors::{Factor, Inputs, Own, role_weight};
use nym_node_requests::{Announcement, AuxiliaryDetails, Signed};
use nym_program::{Check, Verdict};
use nym_server::health::observe::Process;

use super::{Checks, Node, ask_process, chain};
use crate::commands::exits::{Kind, ping_obstacle};
use crate::commands::network::directory_contract;
use crate::commands::payment::Accounts;
use crate::commands::run::NO_TERMS;
use crate::commands::settings::Settings;

/// A factor that leaves less of the chance of a role gets a warning. The alert in `deploy/prometheus` has the same limit.
const MIN_ROLE_WEIGHT: f64 = 0.5;

const NO_MONITORS: &str = "the node fails the tests of upstream's monitors: add NETWORK_MONITORS_CONTRACT_ADDRESS to the \
     network file";
const UNPROVED_TICKETS: &str = "tickets without the coin-index proof are accepted, as at upstream's gateways, so one \
     ticketbook can buy unlimited bandwidth";
const ALWAYS_EXIT: &str = "every VPN peer reaches the internet from this address, under the exit policy";
const NOT_ALWAYS_EXIT: &str = "upstream's VPN gateways give every peer the internet, and its probe rates this one low \
     unless it does too; --wireguard-always-exit allows that under the exit policy, and abuse reports then name this address";
const NO_IPV6: &str = "upstream lists only exits that reach IPv6, and this machine has no route there";

/// What upstream's monitors, probe and clients need, and what that exposes.
pub(super) async fn check_rules(node: &Node, checks: &mut Checks) {
    let settings = &node.settings;
    if !node.is_on_upstream().await.unwrap_or(settings.review.is_upstream) {
        return;
    }
    let Settings { mixnet, modes, wireguard, service_providers, .. } = settings;
    if mixnet.network_monitors_contract_address.is_none() {
        checks.doubtful("upstream", NO_MONITORS);
    }
    if modes.entry {
        checks.good("upstream", UNPROVED_TICKETS);
    }
    match (wireguard.enabled, wireguard.always_exit) {
        (true, true) => checks.good("upstream", ALWAYS_EXIT),
        (true, false) => checks.doubtful("upstream", NOT_ALWAYS_EXIT),
        (false, _) => {}
    }
    if let Some(obstacle) = ping_obstacle(settings) {
        checks.doubtful("upstream", format!("upstream lists only exits that pass its pings, and {obstacle}"));
    }
    if service_providers.runs(Kind::IpPacketRouter, modes.exit) && !source_addresses().any(|ip| ip.is_ipv6()) {
        checks.doubtful("upstream", NO_IPV6);
    }
}

/// The node's directory entries, and each factor of its score.
pub(super) async fn check_entries(node: &Node, checks: &mut Checks) -> anyhow::Result<()> {
    if node.is_on_upstream().await != Some(true) {
        return Ok(());
    }
    let Node { settings, process, .. } = node;
    let mut own = Own::default();
    own.identity = node.identity();
    own.version = chain::announced_version(node, &mut Checks::default()).await?;
    own.account = Accounts::of(settings, None).ok().and_then(|accounts| accounts.own);
    // The flag may be in the unit, which only the running node knows.
    let details = ask_process::<AuxiliaryDetails>(settings, process, "auxiliary-details").await;
    own.accepts_terms = details
        .map(|details| details.accepted_operator_terms_and_conditions)
        .or(settings.host.accepted_operator_terms_and_conditions.then_some(true));
    match compare(node, &own).await {
        Ok(Some(plan)) => {
            own.is_in_directory = Some(plan.is_listed);
            checks.add(judge_entries(&plan));
        }
        Ok(None) => checks.doubtful(
            "directory",
            format!(
                "nothing is published: that takes the network's {CONTRACT_VARIABLE}, and no directory.enabled = false"
            ),
        ),
        Err(error) => checks.unknown("directory", error),
    }
    match Inputs::read(node.mixnet()?, &settings.mixnet.nym_api_urls, own).await {
        Ok(inputs) => checks.extend(judge_score(&inputs)),
        Err(error) => checks.unknown("score", error),
    }
    Ok(())
}

/// `None` if the node does not publish.
async fn compare(node: &Node, own: &Own) -> anyhow::Result<Option<Plan>> {
    let Node { settings, network, process, .. } = node;
    let Some(address) = directory_contract(settings, network.as_ref())? else { return Ok(None) };
    let facts = facts(settings, process, own).await;
    let facts = facts.context("the entries are compared only while this program runs the node")?;
    let mixnet = node.mixnet()?;
    let node = mixnet.node_by_identity(&own.identity).await?.context("only a bonded node has entries")?;
    let published = Directory::new(mixnet.ledger().clone(), address).read(node.bond_information.node_id).await?;
    Ok(Some(plan(&facts, &published)))
}

async fn facts(settings: &Settings, process: &Process, own: &Own) -> Option<Facts> {
    let mut facts = Facts::new(ask_process::<Signed<Announcement>>(settings, process, "announcement").await?.data);
    facts.details = ask_process(settings, process, "auxiliary-details").await?;
    facts.description = ask_process(settings, process, "description").await?;
    facts.lewes = ask_process(settings, process, "lewes-protocol").await;
    facts.account = own.account.as_ref().map(ToString::to_string).unwrap_or_default();
    (facts.version, facts.is_local) = (own.version.clone(), settings.debug.testnet);
    Some(facts)
}

fn judge_entries(plan: &Plan) -> Check {
    let mut findings = plan.problems.clone();
    if !plan.changes.is_empty() {
        findings.push(format!("the chain differs in {}: check the account's balance and the log", plan.labels()));
    }
    match (plan.is_listed, findings.is_empty()) {
        (true, true) => Check::new("directory", Verdict::Good, "the entries on the chain are current"),
        (false, true) => Check::new("directory", Verdict::Bad, "another program's entry has an invalid signature"),
        (true, false) => Check::new("directory", Verdict::Doubtful, findings.join("; ")),
        (false, false) => Check::new("directory", Verdict::Bad, findings.join("; ")),
    }
}

/// A line for each factor, and one for their product.
fn judge_score(inputs: &Inputs) -> Vec<Check> {
    let cost =
        |score: f64| format!("{score:.2}, which leaves {:.2} % of the chance of a role", 100.0 * role_weight(score));
    let verdict = |score: f64| match score {
        _ if score <= 0.0 => Verdict::Bad,
        _ if role_weight(score) < MIN_ROLE_WEIGHT => Verdict::Doubtful,
        _ => Verdict::Good,
    };
    let line = |factor: Factor| match (factor.name(), inputs.factor(factor)) {
        (name, None) => Check::new("factor", Verdict::Unknown, name),
        (name, Some(value)) if value >= 1.0 => Check::new("factor", Verdict::Good, format!("{name} 1.00")),
        (name, Some(value)) => {
            Check::new("factor", verdict(value), format!("{name} {}: {}", cost(value), advice(factor, inputs)))
        }
    };
    let score = inputs.score();
    let total = Check::new("score", verdict(score), format!("the known factors give {}", cost(score)));
    Factor::ALL.into_iter().map(line).chain([total]).collect()
}

fn advice(factor: Factor, inputs: &Inputs) -> String {
    let part = |name| inputs.part(name).map_or_else(|| "unknown".to_owned(), |score| format!("{score:.2}"));
    match (factor, &inputs.own.account) {
        (Factor::Version, _) => "upgrade, or set --follow-network-version".to_owned(),
        (Factor::Terms, _) => NO_TERMS.to_owned(),
        (Factor::Account, Some(account)) => format!("send a few NYM to {account}, which must keep 1 NYM"),
        (Factor::Account, None) => "start the node to create its account, and send that a few NYM".to_owned(),
        (Factor::Directory, _) => "a nym-api that reads the directory contract does not list this node".to_owned(),
        _ => format!(
            "routing is {}, and stress, which counts for mixnodes, is {}; check the ports and the load",
            part("routing_score"),
            part("stress_testing_score")
        ),
    }
}

#[cfg(test)]
mod tests {
    use nym_mixnet_contract::types::{HistoricalNymNodeVersion, TotalVersionDifference};
    use serde_json::{Value, json};

    use super::*;

    /// As upstream's nym-api scores a mixnode.
    fn annotation(config: f64, routing: f64, stress: f64) -> Value {
        json!({
            "performance_score": config * (0.7 * routing + 0.3 * stress),
            "config_score": { "score": config },
            "routing_score": { "score": routing },
            "stress_testing_score": { "score": stress, "was_reachable": true },
        })
    }

    fn healthy() -> Inputs {
        let release = |minor: u32| HistoricalNymNodeVersion {
            semver: format!("1.{}.0", 37 + minor),
            introduced_at_height: minor.into(),
            difference_since_genesis: TotalVersionDifference { minor, ..TotalVersionDifference::default() },
        };
        let mut inputs = Inputs::default();
        let own = &mut inputs.own;
        (own.version, own.accepts_terms, own.is_in_directory) = ("1.39.0".to_owned(), Some(true), Some(true));
        inputs.releases = (0..3).map(release).collect();
        (inputs.balance, inputs.performance) = (1_000_000, annotation(1.0, 1.0, 1.0));
        inputs
    }

    #[test]
    fn each_factor_fails_in_turn_and_gives_upstreams_score() {
        type Fault = fn(&mut Inputs);
        let cases: [(Fault, &str, &str); 11] = [
            (|_| {}, "", "1.00, which leaves 100.00 %"),
            (|inputs| inputs.own.version = "1.38.0".to_owned(), "version", "0.80, which leaves 1.14 %"),
            (|inputs| inputs.own.version = "1.37.0".to_owned(), "version", "0.50, which leaves 0.00 %"),
            (|inputs| inputs.own.version = "new".to_owned(), "version", "0.00"),
            (|inputs| inputs.own.accepts_terms = Some(false), "terms", "0.00"),
            (|inputs| inputs.balance -= 1, "account", "0.80, which leaves 1.15 %"),
            (|inputs| (inputs.balance, inputs.has_fee_grant) = (0, true), "", "1.00"),
            (|inputs| inputs.own.is_in_directory = Some(false), "directory", "0.00"),
            (|inputs| inputs.performance = annotation(1.0, 1.0, 0.0), "tests", "0.70, which leaves 0.08 %"),
            // A fault that the nym-api has seen is counted once.
            (|inputs| (inputs.balance, inputs.performance) = (0, annotation(0.8, 1.0, 1.0)), "account", "0.80"),
            (|inputs| inputs.performance = Value::Null, "tests", "1.00"),
        ];
        for (fault, failing, score) in cases {
            let mut inputs = healthy();
            fault(&mut inputs);
            let checks = judge_score(&inputs);
            let named = Factor::ALL.into_iter().zip(&checks).filter(|(_, check)| check.result != Verdict::Good);
            assert_eq!(named.map(|(factor, _)| factor.name()).collect::<String>(), failing, "{checks:?}");
            assert!(checks[5].detail.contains(&format!("give {score}")), "{checks:?}");
        }
    }

    #[test]
    fn entries_that_differ_fail_only_if_they_unlist_the_node() {
        for (is_listed, changes, verdict, detail) in [
            (true, vec![], Verdict::Good, "are current"),
            (true, vec![("wireguard", vec![1])], Verdict::Doubtful, "differs in wireguard"),
            (false, vec![("sphinx_key", vec![1])], Verdict::Bad, "differs in sphinx_key"),
        ] {
            let mut plan = Plan::default();
            (plan.changes, plan.is_listed) = (changes, is_listed);
            let check = judge_entries(&plan);
            assert!(check.result == verdict && check.detail.contains(detail), "{check:?}");
        }
    }
}
