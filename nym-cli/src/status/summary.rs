//! Several accounts in one table, without I/O.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt;

use cosmwasm_std::{Coin, Uint128};
use nym_files::escape;
use nym_program::{Check, Verdict};
use serde::Serialize;

use super::operator::Operator;
use super::report::{self, Report, Section};
use super::{Examined, Subject};
use crate::CliError;
use crate::mixnet::names;
use crate::output::{fit, for_people, table};

const COLUMNS: [&str; 8] = ["Account", "Node", "Role", "Score", "To claim", "Balance", "Verdict", "Checks"];

#[derive(Serialize)]
pub(super) struct Summary<'a> {
    /// The worst of the accounts'.
    verdict: Verdict,
    accounts: Vec<Row<'a>>,
}

#[derive(Serialize)]
pub(super) struct Row<'a> {
    /// What `status` takes for this account, unless that is an index of a mnemonic.
    name: String,
    #[serde(flatten)]
    outcome: Outcome<'a>,
}

#[derive(Serialize)]
#[serde(untagged)]
enum Outcome<'a> {
    Read(Report<'a>),
    Failed { verdict: Verdict, error: String },
}

impl<'a> Summary<'a> {
    /// An account that is named twice keeps its first row.
    pub(super) fn new(rows: impl Iterator<Item = Row<'a>>) -> Self {
        let mut seen = BTreeSet::<String>::new();
        let accounts: Vec<Row<'a>> = rows
            .filter(|row| row.report().is_none_or(|report| seen.insert(report.facts.address.to_string())))
            .collect();
        Self { verdict: accounts.iter().map(Row::verdict).max().unwrap_or(Verdict::Unknown), accounts }
    }

    pub(super) fn has_failed(&self) -> bool {
        self.verdict == Verdict::Bad
    }

    fn verdict_in_words(&self) -> String {
        let count = |verdict: Verdict| self.accounts.iter().filter(|row| row.verdict() == verdict).count();
        let all = self.accounts.len();
        if self.verdict == Verdict::Good {
            return "All is well.".to_owned();
        }
        let [bad, doubtful, unknown] = [Verdict::Bad, Verdict::Doubtful, Verdict::Unknown].map(count);
        format!(
            "Accounts: {all}; failed: {bad}; with warnings: {doubtful}; not fully checked: {unknown}.\n\
             `status` of one account or node explains its checks."
        )
    }
}

impl<'a> Row<'a> {
    pub(super) fn new(subject: &Subject, examined: &'a Result<Examined, CliError>) -> Self {
        match examined {
            Ok(Examined { facts, commands }) => {
                let name = commands.key.as_deref().unwrap_or(subject.name()).to_owned();
                Self { name, outcome: Outcome::Read(report::judge(facts, commands)) }
            }
            Err(error) => {
                let outcome = Outcome::Failed { verdict: Verdict::Bad, error: error.to_string() };
                Self { name: subject.name().to_owned(), outcome }
            }
        }
    }

    fn report(&self) -> Option<&Report<'a>> {
        match &self.outcome {
            Outcome::Read(report) => Some(report),
            Outcome::Failed { .. } => None,
        }
    }

    fn verdict(&self) -> Verdict {
        self.report().map_or(Verdict::Bad, |report| report.verdict)
    }

    /// The checks that are not good, the worst first.
    fn problems(&self) -> Vec<&Check> {
        let checks = self.report().into_iter().flat_map(|report| &report.checks).map(|(_, check)| check);
        let mut problems: Vec<&Check> = checks.filter(|check| check.result != Verdict::Good).collect();
        problems.sort_by_key(|check| Reverse(check.result));
        problems
    }

    /// Why it has failed, if it has.
    fn failure(&self) -> Option<String> {
        if let Outcome::Failed { error, .. } = &self.outcome {
            return Some(error.clone());
        }
        self.problems().first().filter(|check| check.result == Verdict::Bad).map(|check| check.detail.clone())
    }

    /// In the order of [`COLUMNS`].
    fn cells(&self) -> [String; 8] {
        let mut seen = BTreeSet::<&str>::new();
        let problems: Vec<&str> =
            self.problems().iter().map(|check| check.name).filter(|name| seen.insert(*name)).collect();
        let mark = self.verdict().line("", 0, "").trim_end().to_owned();
        let [node, role, score, claimable, balance] = self.report().map(figures).unwrap_or_default();
        [self.name.clone(), node, role, score, claimable, balance, mark, problems.join(", ")]
    }
}

/// The cells from "Node" to "Balance". What is unknown is empty.
fn figures(report: &Report<'_>) -> [String; 5] {
    let facts = report.facts;
    let mut rewards: Vec<&Coin> = facts.delegator.iter().flatten().map(|delegator| &delegator.unclaimed).collect();
    let [node, role, score] = match &facts.operator {
        Ok(Some(Operator::Bonded(bonded))) => {
            rewards.extend(&bonded.node.claimable_reward);
            let offer = facts.market.as_ref().ok().and_then(|market| market.nodes.get(&bonded.node_id()));
            [
                names::label(bonded.node_id(), offer.and_then(|offer| offer.name.as_deref())),
                bonded.node.node.role.map_or_else(|| "none".to_owned(), |role| role.to_string()),
                offer.and_then(|offer| offer.score).map(|score| score.to_string()).unwrap_or_default(),
            ]
        }
        Ok(Some(Operator::Unbonded { node_id, .. })) => [format!("{node_id} unbonded"), String::new(), String::new()],
        Ok(None) | Err(_) => Default::default(),
    };
    let sum = rewards.iter().fold(Uint128::zero(), |sum, reward| sum.saturating_add(reward.amount));
    let is_known = facts.operator.is_ok() && facts.delegator.is_ok();
    let claimable = if is_known { for_people(&Coin::new(sum, &facts.balance.denom)) } else { String::new() };
    [node, role, score, claimable, for_people(&facts.balance)]
}

impl fmt::Display for Summary<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Members and stakers are told more than others.
        let told = |report: &&Report<'_>| {
            report
                .checks
                .iter()
                .filter(|(section, check)| *section == Section::Governance && check.result != Verdict::Good)
                .count()
        };
        if let Some(report) = self.accounts.iter().filter_map(Row::report).max_by_key(told) {
            report.write_section(f, Section::Governance)?;
        }
        writeln!(f, "{}", table(&COLUMNS, self.accounts.iter().map(Row::cells)))?;
        for row in &self.accounts {
            let Some(failure) = row.failure() else { continue };
            writeln!(f, "{}", fit::text(&escape(&format!("FAILED {}: {failure}", row.name))))?;
        }
        f.write_str(&self.verdict_in_words())
    }
}
