//! Which differences are losses, and how they are shown.

use std::cmp::Reverse;
use std::fmt;

use nym_files::{escape, shorten};
use nym_network::ChainDetails;
use nym_program::Exit;
use nyxd_client::display_amount;
use nyxlet::app::BlockInfo;
use serde::Serialize;

use super::comparison::{Balance, Change, Reach};
use super::trial::Failures;

/// Lines of one kind on the screen. JSON has all.
const MAX_LINES: usize = 9;
const MAX_LOSS_LINES: usize = 4;
const COLUMNS: usize = 100;

/// The result of a rehearsal. It prints as one screen.
#[derive(Clone, Debug, Serialize)]
pub struct Findings {
    verdict: &'static str,
    /// Like `proposal 7` or `chain proposal 3`.
    pub proposal: String,
    /// The chain that was forked.
    pub chain_id: String,
    /// The block after which it was.
    pub height: u64,
    /// Accounts that have a stake, vesting coins or a lease.
    pub stakers: usize,
    /// Admins, code and settings directly after the execution, and balances after everybody has left.
    pub changes: Vec<Difference>,
    /// What is lost with the proposal. Of funds, the largest loss comes first.
    pub losses: Vec<Difference>,
    /// What could not be compared.
    pub incomplete: Vec<String>,
    #[serde(skip)]
    units: ChainDetails,
}

/// One thing on both forks. Its texts may come from proposed code, and are not escaped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Difference {
    /// What sort of thing.
    pub kind: Kind,
    /// An account, a contract, a setting or a step.
    pub subject: String,
    /// On the fork without the proposal. Amounts are like `5unym`.
    pub without: String,
    /// On the fork with it.
    pub with: String,
}

/// The first four are changes, and the others losses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// A contract's admin or wasm admin.
    Admin,
    /// A contract's code.
    Code,
    /// Anything else in a contract's storage.
    Setting,
    /// What an account ends with.
    Balance,
    /// An admin is no longer the quorum, or a migration changes who governs.
    Control,
    /// A step fails more often with the proposal.
    Blocked,
    /// An account ends with less.
    Funds,
}

impl Findings {
    /// `None` if no loss was seen in a complete run.
    pub fn exit(&self) -> Option<Exit> {
        if !self.losses.is_empty() {
            return Some(Exit::Difference);
        }
        (!self.incomplete.is_empty()).then_some(Exit::Other)
    }

    pub(super) fn new(proposal: String, block: &BlockInfo, units: ChainDetails) -> Self {
        Self {
            verdict: "incomplete",
            proposal,
            chain_id: block.chain_id.clone(),
            height: block.height,
            stakers: 0,
            changes: Vec::new(),
            losses: Vec::new(),
            incomplete: Vec::new(),
            units,
        }
    }

    /// Voters can read a change of powers in a proposal's messages, but not in its code.
    pub(super) fn note_execution(&mut self, mut changes: Vec<Change>, migrates: bool) {
        // Bookkeeping must not push a change of powers off the screen.
        changes.sort_by_key(|change| change.reach == Reach::Ordinary);
        for Change { difference, reach } in changes {
            if reach == Reach::Handover || migrates && reach != Reach::Ordinary {
                self.losses.push(Difference { kind: Kind::Control, ..difference.clone() });
            }
            self.changes.push(difference);
        }
    }

    /// New code can also take control when it is first used.
    pub(super) fn note_later(&mut self, changes: Vec<Change>, migrates: bool) {
        for Change { difference, reach } in changes {
            let is_news = difference.kind == Kind::Code || matches!(reach, Reach::Handover | Reach::Power);
            if migrates && is_news && !self.changes.contains(&difference) {
                self.losses.push(Difference { kind: Kind::Control, ..difference.clone() });
                self.changes.push(difference);
            }
        }
    }

    pub(super) fn note_steps(&mut self, without: &Failures, with: &Failures) {
        let told = |(count, reason): &(usize, String)| match count {
            1 => format!("fails: {reason}"),
            _ => format!("fails {count} times: {reason}"),
        };
        for (step, failed) in &with.0 {
            let usual = without.0.get(step);
            if usual.is_none_or(|usual| usual.0 < failed.0) {
                let without = usual.map_or_else(|| "works".to_owned(), told);
                self.losses.push(Difference {
                    kind: Kind::Blocked,
                    subject: (*step).to_owned(),
                    without,
                    with: told(failed),
                });
            }
        }
        self.incomplete
            .extend(without.0.iter().map(|(step, failed)| format!("without the proposal, {step} {}", told(failed))));
    }

    /// Known code moves the contracts' own funds, and sets prices, only as the proposal's messages say. After a step that fails only
    /// without the proposal, those funds differ in any case.
    pub(super) fn note_balances(&mut self, mut balances: Vec<Balance>, migrates: bool) {
        let counts_all = migrates && self.incomplete.is_empty();
        balances.sort_by_key(|balance| Reverse(balance.without.abs_diff(balance.with)));
        for Balance { holder, is_staker, denom, without, with } in balances {
            let is_loss = with < without && (is_staker || counts_all);
            let (kind, list) =
                if is_loss { (Kind::Funds, &mut self.losses) } else { (Kind::Balance, &mut self.changes) };
            list.push(Difference {
                kind,
                subject: holder,
                without: format!("{without}{denom}"),
                with: format!("{with}{denom}"),
            });
        }
    }

    pub(super) fn conclude(&mut self) {
        self.changes.sort_by_key(|change| change.kind);
        self.losses.sort_by_key(|loss| loss.kind);
        self.verdict = match self.exit() {
            None => "no_loss_seen",
            Some(Exit::Difference) => "loss",
            Some(_) => "incomplete",
        };
    }

    fn list(&self, f: &mut fmt::Formatter<'_>, all: &[Difference], max_lines: usize) -> fmt::Result {
        for group in all.chunk_by(|one, next| one.kind == next.kind) {
            let heading = match group[0].kind {
                Kind::Admin => "Admins",
                Kind::Code => "Code",
                Kind::Setting => "Settings and other storage",
                Kind::Balance => "Balances after everybody has left",
                Kind::Control => "LOSS of control",
                Kind::Blocked => "LOSS: steps that fail with the proposal",
                Kind::Funds => "LOSS: who ends with less",
            };
            writeln!(f, "\n{heading}")?;
            let is_code = group[0].kind == Kind::Code;
            let max_lines = if is_code { group.len() } else { max_lines };
            for difference in group.iter().take(max_lines) {
                self.line(f, difference)?;
            }
            if group.len() > max_lines {
                writeln!(f, "  and {} more, which `-o json` lists", group.len() - max_lines)?;
            }
            if let (true, Some(id)) = (is_code, self.proposal.strip_prefix("proposal ")) {
                writeln!(f, "  Not compared with a release here: `nym-cli quorum show {id}` does that")?;
            }
        }
        Ok(())
    }

    fn line(
        &self,
        f: &mut fmt::Formatter<'_>,
        Difference { kind, subject, without, with }: &Difference,
    ) -> fmt::Result {
        let shown = |value: &str| match kind {
            Kind::Balance | Kind::Funds => {
                let (amount, denom) = value.split_at(value.find(|c: char| !c.is_ascii_digit()).unwrap_or(0));
                display_amount(amount.parse::<u128>().unwrap_or(0), denom, &self.units)
            }
            Kind::Code => format!("{value:.16}…{}", value.get(64..).unwrap_or_default()),
            _ => escape(value).into_owned(),
        };
        let subject = escape(subject);
        let change =
            if *kind == Kind::Blocked { shown(with) } else { format!("{} -> {}", shown(without), shown(with)) };
        let line = format!("  {subject}: {change}");
        if line.chars().count() <= COLUMNS {
            return writeln!(f, "{line}");
        }
        let cut = |text: &str| shorten(text, COLUMNS - 10).into_owned();
        if *kind == Kind::Blocked {
            return writeln!(f, "  {subject}:\n    {change}");
        }
        writeln!(f, "  {}: {}\n    -> {}", cut(&subject), shorten(&shown(without), 66), cut(&shown(with)))
    }
}

impl fmt::Display for Findings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { proposal, chain_id, height, stakers, .. } = self;
        writeln!(f, "Rehearsal of {proposal} on {} at height {height}, with {stakers} stakers", escape(chain_id))?;
        if self.changes.is_empty() && self.exit().is_none() {
            writeln!(f, "\nNothing differs")?;
        }
        self.list(f, &self.changes, if self.losses.is_empty() { MAX_LINES } else { MAX_LOSS_LINES })?;
        self.list(f, &self.losses, MAX_LOSS_LINES)?;
        for reason in &self.incomplete {
            writeln!(f, "\nINCOMPLETE: {}", escape(reason))?;
        }
        f.write_str(match self.exit() {
            None => "\nResult: no loss seen. Code can behave otherwise later, or on the real chain.",
            Some(Exit::Difference) => "\nResult: LOSS",
            Some(_) => "\nResult: INCOMPLETE, so a loss may be unseen",
        })
    }
}
