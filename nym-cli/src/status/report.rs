//! From the facts to the checks and the verdict, without I/O.

use std::fmt;

use cosmwasm_std::coin;
use nym_files::{escape, shell_word};
use nym_governance::{PendingProposal, count, relative};
use nym_mixnet_contract::msg::NodeOffer;
use nym_program::{Check, Verdict};
use serde::{Serialize, Serializer};
use serde_json::json;

use super::{Epoch, Facts, Known, delegator, member, operator};
use crate::output::{fit, for_people};

/// An epoch that is later by so many seconds is not just being advanced.
const MAX_EPOCH_DELAY: u64 = 600;
/// A staker's transaction costs about a two hundredth of a token.
const FEES_IN_A_TOKEN: u128 = 100;
/// Lines with the same name, so that many proposals or delegations still fit a screen. JSON has all.
const MAX_REPEATS: usize = 4;
const NAME_WIDTH: usize = 11;

#[derive(Serialize)]
pub(super) struct Report<'a> {
    /// The worst result of the checks.
    pub(super) verdict: Verdict,
    #[serde(serialize_with = "serialize_checks")]
    pub(super) checks: Vec<(Section, Check)>,
    #[serde(flatten)]
    pub(super) facts: &'a Facts,
    #[serde(skip)]
    commands: &'a Commands,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Section {
    Governance,
    Account,
    Operator,
    Delegator,
    Member,
}

/// The options that make an advised command run as printed.
pub(super) struct Commands {
    /// Empty, or with a leading space.
    pub(super) network: String,
    /// The account's stored key.
    pub(super) key: Option<String>,
}

impl Commands {
    pub(super) fn query(&self, words: &str) -> String {
        format!("nym-cli{} {words}", self.network)
    }

    pub(super) fn transaction(&self, words: &str) -> String {
        let from = self.key.as_ref().map(|key| format!(" --from {}", shell_word(key)));
        self.query(words) + &from.unwrap_or_default()
    }

    /// The check of a source that failed.
    pub(super) fn unread(&self, name: &'static str, reason: &str) -> Check {
        Check::unknown(name, format!("it cannot be read: {reason}")).with_next(self.query("network check"))
    }
}

fn serialize_checks<S: Serializer>(checks: &[(Section, Check)], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(checks.iter().map(|(section, Check { name, result, detail, next, .. })| {
        json!({"section": section, "name": name, "result": result, "detail": detail, "next": next})
    }))
}

pub(super) fn judge<'a>(facts: &'a Facts, commands: &'a Commands) -> Report<'a> {
    let sections = [
        (Section::Governance, governance(facts, commands)),
        (Section::Account, account(facts, commands)),
        (Section::Operator, of_role(&facts.operator, "node", commands, |it| operator::judge(it, facts, commands))),
        (
            Section::Delegator,
            of_role(&facts.delegator, "holdings", commands, |it| delegator::judge(it, facts, commands)),
        ),
        (
            Section::Member,
            of_role(&facts.member, "membership", commands, |it| member::judge(it, facts.token, commands)),
        ),
        (
            Section::Member,
            of_role(&facts.departure, "membership", commands, |it| vec![it.departure.check(&it.address)]),
        ),
    ];
    let placed = |(section, checks): (Section, Vec<Check>)| checks.into_iter().map(move |check| (section, check));
    let checks = Vec::from_iter(sections.into_iter().flat_map(placed));
    let verdict = checks.iter().map(|(_, check)| check.result).max().unwrap_or(Verdict::Unknown);
    Report { verdict, checks, facts, commands }
}

fn of_role<T>(
    role: &Known<Option<T>>,
    name: &'static str,
    commands: &Commands,
    judge: impl FnOnce(&T) -> Vec<Check>,
) -> Vec<Check> {
    match role {
        Ok(role) => role.as_ref().map(judge).unwrap_or_default(),
        Err(reason) => vec![commands.unread(name, reason)],
    }
}

/// Every proposal concerns a member. Others are warned of those that can reach stakes.
fn governance(facts: &Facts, commands: &Commands) -> Vec<Check> {
    let (pending, is_member) = (&facts.governance, matches!(facts.member, Ok(Some(_))));
    let warning = |proposal: &PendingProposal| {
        let earliest = proposal.earliest.filter(|earliest| *earliest > pending.time);
        let when = earliest.map(|earliest| format!("; at the earliest {}", relative(earliest, pending.time)));
        let command = proposal.command();
        let next = command.strip_prefix("nym-cli ").map_or_else(|| command.clone(), |words| commands.query(words));
        Check::doubtful("governance", proposal.summary() + &when.unwrap_or_default() + &votes(proposal, facts))
            .with_next(next)
    };
    let concerning = pending.proposals.iter().filter(|proposal| is_member || proposal.reaches_stakes);
    let mut checks = Vec::from_iter(concerning.map(warning));
    if !pending.gaps.is_empty() {
        checks.push(Check::unknown("proposals", pending.gaps.join("; ")).with_next(commands.query("quorum proposals")));
    }
    if checks.is_empty() {
        let detail = match pending.proposals.len() {
            0 => "no proposal is pending".to_owned(),
            others => {
                format!(
                    "no pending proposal can reach stakes; `nym-cli quorum proposals` shows {others} of other kinds"
                )
            }
        };
        checks.push(Check::good("governance", detail));
    }
    let has_stake = matches!(facts.operator, Ok(Some(_))) || matches!(facts.delegator, Ok(Some(_)));
    match &facts.other_admins {
        _ if !has_stake && !is_member => {}
        Ok(powers) => checks.extend(
            powers
                .iter()
                .map(|power| Check::doubtful("admins", power.clone()).with_next(commands.query("network check"))),
        ),
        Err(reason) => checks.push(commands.unread("admins", reason)),
    }
    checks
}

/// Today's count, and who can complete a passed proposal that lacks votes.
fn votes(proposal: &PendingProposal, facts: &Facts) -> String {
    let Some(votes) = &proposal.votes else { return String::new() };
    match &facts.members {
        _ if !proposal.is_blocked() => format!("; {}", count(votes)),
        Some(members) => format!("; today only {}: {}", count(votes), members.remedy(votes, proposal.voting_ends)),
        None => format!("; today only {}", count(votes)),
    }
}

fn account(facts: &Facts, commands: &Commands) -> Vec<Check> {
    let is_staker =
        matches!(facts.operator, Ok(Some(operator::Operator::Bonded(_)))) || matches!(facts.delegator, Ok(Some(_)));
    let balance = for_people(&facts.balance);
    let mut checks = vec![if facts.balance.amount.u128() < facts.token / FEES_IN_A_TOKEN {
        let detail = match (facts.exists, is_staker) {
            (false, _) => "the account does not exist on this chain: it has never received tokens".to_owned(),
            (true, true) => format!("{balance} may not pay the fee of a claim or an exit"),
            (true, false) => format!("{balance} may not pay the fee of a transaction"),
        };
        let next = top_up(facts.address.as_ref(), 1, facts.token, &facts.balance.denom, commands);
        Check::doubtful("balance", detail).with_next(next)
    } else {
        Check::good("balance", balance)
    }];
    checks.extend(of_role(&facts.vesting, "vesting", commands, |schedule| {
        let [granted, locked, free] = [&schedule.account.coin, &schedule.locked, &schedule.spendable].map(for_people);
        vec![Check::good(
            "vesting",
            format!("of {granted}, {locked} are locked in the contract and {free} can be withdrawn"),
        )]
    }));
    match &facts.offers {
        Ok(offers) => checks.extend(offers.iter().map(|NodeOffer { node_id, until, .. }| {
            let expiry = relative(*until, facts.time);
            let next = commands.transaction(&format!("mixnet operators nymnode accept --node-id {node_id}"));
            Check::doubtful("offer", format!("this account can take over node {node_id}; the offer expires {expiry}"))
                .with_next(next)
        })),
        Err(reason) => checks.push(commands.unread("offer", reason)),
    }
    if is_staker || matches!(facts.member, Ok(Some(_))) {
        checks.push(epoch(&facts.epoch, facts.time, commands));
    } else if matches!((&facts.operator, &facts.delegator, &facts.member), (Ok(None), Ok(None), Ok(None))) {
        let detail = "the account has no node and no delegation, and is no member of the quorum";
        checks.push(Check::good("stake", detail).with_next(commands.query("mixnet query nodes")));
    }
    checks
}

/// The command with which another account sends this one so many tokens.
pub(super) fn top_up(address: &str, tokens: u128, token: u128, denom: &str, commands: &Commands) -> String {
    let amount = for_people(&coin(tokens.saturating_mul(token), denom)).replace(' ', "");
    commands.query(&format!("account send {address} {amount}  # from another account"))
}

/// This also finds a halted chain, and an RPC node that has fallen behind.
fn epoch(epoch: &Known<Epoch>, now: u64, commands: &Commands) -> Check {
    match *epoch {
        Err(ref reason) => commands.unread("epoch", reason),
        Ok(Epoch { number, ends }) if now > ends.saturating_add(MAX_EPOCH_DELAY) => {
            let detail =
                format!("{number} should have ended {}: rewards and requests wait for it", relative(ends, now));
            Check::doubtful("epoch", detail).with_next(commands.query("network check"))
        }
        Ok(Epoch { number, ends }) => Check::good("epoch", format!("{number} ends {}", relative(ends.max(now), now))),
    }
}

impl Report<'_> {
    fn verdict_in_words(&self) -> String {
        let problems = self.checks.iter().filter(|(_, check)| check.result >= Verdict::Doubtful);
        let unknown = self.checks.iter().filter(|(_, check)| check.result == Verdict::Unknown).count();
        let attention = match problems.count() {
            0 if unknown == 0 => return "All is well.".to_owned(),
            0 => return format!("Not all is known: {unknown} could not be checked."),
            1 => "1 thing needs attention".to_owned(),
            count => format!("{count} things need attention"),
        };
        if unknown == 0 { format!("{attention}.") } else { format!("{attention}, and {unknown} could not be checked.") }
    }

    pub(super) fn write_section(&self, f: &mut fmt::Formatter<'_>, section: Section) -> fmt::Result {
        let checks = Vec::from_iter(self.checks.iter().filter(|(place, _)| *place == section).map(|(_, check)| check));
        let indent = " ".repeat(Verdict::Good.line("", NAME_WIDTH, "").len());
        let width = fit::width().map_or(usize::MAX, |width| width.saturating_sub(indent.len()));
        for alike in checks.chunk_by(|one, other| one.name == other.name) {
            for check in alike.iter().take(MAX_REPEATS) {
                let detail = fit::wrap(&escape(&check.detail), width).join(&format!("\n{indent}"));
                writeln!(f, "{}", check.result.line(check.name, NAME_WIDTH, &detail))?;
                if let Some(next) = &check.next {
                    writeln!(f, "{indent}next: {}", escape(next))?;
                }
            }
            if alike.len() > MAX_REPEATS {
                let all = match section {
                    Section::Delegator if alike[MAX_REPEATS..].iter().all(|check| check.result == Verdict::Good) => {
                        self.commands.query(&format!("mixnet delegators list {}", self.facts.address))
                    }
                    Section::Governance => self.commands.query("quorum proposals"),
                    _ => self.commands.query(&format!("status {} -o json", self.facts.address)),
                };
                writeln!(f, "{indent}and {} more: {}", alike.len() - MAX_REPEATS, escape(&all))?;
            }
        }
        Ok(())
    }
}

impl fmt::Display for Report<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write_section(f, Section::Governance)?;
        writeln!(f, "\n{}\n\nAccount {}", self.verdict_in_words(), self.facts.address)?;
        self.write_section(f, Section::Account)?;
        for (section, heading) in [
            (Section::Operator, "Operator"),
            (Section::Delegator, "Delegator"),
            (Section::Member, "Member of the quorum"),
        ] {
            if self.checks.iter().any(|(place, _)| *place == section) {
                writeln!(f, "{heading}")?;
                self.write_section(f, section)?;
            }
        }
        Ok(())
    }
}
