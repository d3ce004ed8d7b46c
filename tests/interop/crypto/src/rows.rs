//! A piece of work measured on both sides.

use cpu_time::ThreadTime;
use serde_json::{Value, json};

/// Runs after which a key of ours has its tables, as a signer's has.
const WARM_UP: usize = 32;

/// How fast both sides are at one piece of work.
#[derive(Clone, Debug)]
pub struct Row {
    /// What is measured.
    pub work: &'static str,
    /// Our side, in `unit`.
    pub ours: f64,
    /// The published crate, in `unit`.
    pub peer: f64,
    /// What the figures are.
    pub unit: Unit,
    /// How many times faster ours must be at least; or the latency.
    pub goal: f64,
}

/// Unit of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// Milliseconds: less is better, and the goal is a ratio.
    Milliseconds,
    /// Milliseconds that somebody waits: less is better, and the goal is a time that follows from the protocol.
    Latency,
}

impl Row {
    /// Milliseconds of processor time of both, which take turns so that both see the same machine; the best of `rounds`.
    pub fn measure(
        work: &'static str,
        goal: f64,
        rounds: usize,
        peer_work: &mut dyn FnMut(),
        our_work: &mut dyn FnMut(),
    ) -> Self {
        (0..WARM_UP).for_each(|_| our_work());
        let (mut ours, mut peer) = (f64::INFINITY, f64::INFINITY);
        for _ in 0..rounds.max(2) {
            peer = peer.min(milliseconds(peer_work));
            ours = ours.min(milliseconds(our_work));
        }
        Self { work, ours, peer, unit: Unit::Milliseconds, goal }
    }

    /// This row for one of `count` pieces that ours did at once.
    #[must_use]
    pub fn per_piece(mut self, count: u32) -> Self {
        self.ours /= f64::from(count);
        self
    }

    /// How many times faster ours is.
    pub fn ratio(&self) -> f64 {
        self.peer / self.ours
    }

    /// Whether the goal is reached.
    pub fn holds(&self) -> bool {
        match self.unit {
            Unit::Milliseconds => self.ratio() >= self.goal,
            Unit::Latency => self.ours < self.goal,
        }
    }

    /// The row for programs.
    pub fn to_json(&self, machine: &str) -> Value {
        json!({
            "work": self.work, "ours": round(self.ours), "peer": round(self.peer), "unit": "ms",
            "ratio": round(self.ratio()), "goal": self.goal, "holds": self.holds(), "machine": machine,
        })
    }

    /// The row of a Markdown table, see [`HEADER`].
    pub fn to_markdown(&self) -> String {
        let figure = |value: f64| format!("{value:.2} ms");
        let goal = match self.unit {
            Unit::Milliseconds => format!("{}x", self.goal),
            Unit::Latency => format!("< {:.0} ms", self.goal),
        };
        let holds = if self.holds() { "yes" } else { "NO" };
        format!(
            "| {} | {} | {} | {:.1}x | {goal} | {holds} |",
            self.work,
            figure(self.ours),
            figure(self.peer),
            self.ratio()
        )
    }
}

/// The head of the table that [`Row::to_markdown`] makes rows of.
pub const HEADER: &str = "| Work | ours | published crate | faster | goal | holds |\n|---|---|---|---|---|---|";

/// The thread's own clock: other load on the machine disturbs it little.
fn milliseconds(work: &mut dyn FnMut()) -> f64 {
    let start = ThreadTime::now();
    work();
    start.elapsed().as_secs_f64() * 1000.0
}

fn round(value: f64) -> f64 {
    (value * 1000.0).round() / 1000.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ratios_and_goals() {
        let row = Row { work: "w", ours: 2.0, peer: 20.0, unit: Unit::Milliseconds, goal: 10.0 };
        assert!(row.holds() && row.ratio() == 10.0);
        assert!(!Row { goal: 10.1, ..row.clone() }.holds());
        assert!(row.clone().per_piece(2).ratio() == 20.0);
        assert_eq!(row.to_json("m")["holds"], true);
        assert_eq!(row.to_markdown(), "| w | 2.00 ms | 20.00 ms | 10.0x | 10x | yes |");
    }
}
