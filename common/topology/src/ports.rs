//! The ports that exits state, and the choice of an exit by them (`docs/protocol/hops.md` §5).

mod statement;
#[cfg(test)]
mod tests;
mod voted;

use std::collections::{BTreeMap, HashMap, HashSet};
use std::io::{BufRead, BufReader, Read as _, Write as _};

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use nym_client_core::Pool;
use nym_node_requests::Signed;
pub use nyxd_client::network_monitors::contract::Ports;
pub use statement::PortStatement;
pub use voted::VotedPorts;

use crate::body::{LONGEST_BODY, MOST_NODES};

/// Bytes of a server's file. That is 400 for each of the most nodes that there can be; a usual statement takes under 160.
pub(crate) const MAX_FILE_LENGTH: usize = 400 * MOST_NODES;
/// Bytes of a signed statement in JSON. The longest valid one is shorter.
const MAX_LINE_LENGTH: usize = 2 << 10;

/// The newest valid statement of each exit, by identity. An exit without one counts as open.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExitPorts(BTreeMap<[u8; 32], Signed<PortStatement>>);

/// How much of a pool's stake some of its nodes hold. Where nodes are chosen evenly, each counts once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StakeShare {
    part: u128,
    whole: u128,
}

impl ExitPorts {
    /// What this exit has stated.
    pub fn of(&self, exit: &[u8; 32]) -> Option<&Ports> {
        self.0.get(exit).map(|signed| signed.data.ports())
    }

    /// False only if the exit has stated ports, and this is not among them.
    pub fn allows(&self, exit: &[u8; 32], port: u16) -> bool {
        self.of(exit).is_none_or(|ports| ports.contains(port))
    }

    /// These statements and those of a server's `file`, as far as they are valid for one of the `exits` at the Unix time `now`.
    /// So a server cannot remove a statement, or replace it with an earlier one.
    pub(crate) fn merged(&self, file: &[u8], exits: &[[u8; 32]], now: u64) -> Self {
        let mut offered = decompress(file, &exits.iter().collect());
        let newest = |exit: &[u8; 32]| {
            let held = self.0.get(exit).filter(|held| held.data.is_current(now));
            let is_news = |new: &Signed<PortStatement>| {
                held.is_none_or(|held| held != new && held.data.signed_at() <= new.data.signed_at())
            };
            let new = offered.remove(exit).filter(|new| is_news(new) && PortStatement::is_valid(new, exit, now));
            Some((*exit, new.or_else(|| held.cloned())?))
        };
        Self(exits.iter().filter_map(newest).collect())
    }

    pub(crate) fn statements(&self) -> impl Iterator<Item = &Signed<PortStatement>> {
        self.0.values()
    }
}

impl StakeShare {
    /// That of the nodes for which `is_included` holds.
    pub fn of<T>(pool: &Pool<T>, is_included: impl Fn(&T) -> bool) -> Self {
        Self::of_weights(pool.weights().map(|(node, weight)| (is_included(node), weight)))
    }

    /// From each node's weight, and whether it is included.
    pub(crate) fn of_weights(nodes: impl Iterator<Item = (bool, u64)>) -> Self {
        let mut by_stake = Self { part: 0, whole: 0 };
        let mut even = by_stake;
        for (is_included, weight) in nodes {
            for (share, weight) in [(&mut by_stake, u128::from(weight)), (&mut even, 1)] {
                share.whole += weight;
                share.part += if is_included { weight } else { 0 };
            }
        }
        if by_stake.whole == 0 { even } else { by_stake }
    }

    /// The numerator and the denominator.
    pub fn ratio(self) -> (u128, u128) {
        (self.part, self.whole)
    }

    /// Whether ports may narrow the choice to these nodes. With a third of the stake, none gets over three times its share.
    pub fn is_sufficient(self) -> bool {
        self.part > 0 && 3 * self.part >= self.whole
    }

    /// Rounded down.
    pub fn percent(self) -> u128 {
        (100 * self.part).checked_div(self.whole).unwrap_or(0)
    }
}

/// The file that servers hand out: one statement in each line, in gzip.
pub(crate) fn compress<'a>(statements: impl IntoIterator<Item = &'a Signed<PortStatement>>) -> Vec<u8> {
    let line = |signed| serde_json::to_string(signed).expect("it is a plain structure") + "\n";
    let text: String = statements.into_iter().map(line).collect();
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(text.as_bytes()).and_then(|()| encoder.finish()).expect("a vector takes all bytes")
}

/// One statement for each of the `exits`, so that a file costs at most one verification for each. Malformed lines are skipped.
fn decompress(file: &[u8], exits: &HashSet<&[u8; 32]>) -> HashMap<[u8; 32], Signed<PortStatement>> {
    let mut text = BufReader::new(GzDecoder::new(file).take(LONGEST_BODY as u64));
    let lines = std::iter::from_fn(|| next_line(&mut text)).take(MOST_NODES);
    let statements = lines.filter_map(|line| serde_json::from_slice::<Signed<PortStatement>>(&line).ok());
    statements.filter_map(|signed| Some((signed.data.exit().filter(|exit| exits.contains(exit))?, signed))).collect()
}

/// At most [`MAX_LINE_LENGTH`] bytes of it. The rest is skipped without being held.
fn next_line(text: &mut impl BufRead) -> Option<Vec<u8>> {
    let mut line = Vec::new();
    text.by_ref().take(MAX_LINE_LENGTH as u64).read_until(b'\n', &mut line).ok()?;
    if *line.last()? != b'\n' {
        text.skip_until(b'\n').ok()?;
    }
    Some(line)
}
