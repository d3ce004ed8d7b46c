//! What an audit has found, for programs and for people.

use std::fmt;

use cosmwasm_std::Decimal;
use nym_mixnet_contract::types::Performance;
use serde::{Deserialize, Serialize};

/// A transition, checked.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Audit {
    /// The epoch that ended.
    pub epoch: u32,
    /// The accounts that held the transition, one after another.
    pub rewarders: Vec<String>,
    /// The hashes of their sheets, in the same order.
    pub sheets: Vec<String>,
    /// What the nodes got.
    pub rewards: Vec<Paid>,
    /// What is not as it should be; empty if everything recomputes.
    pub findings: Vec<Finding>,
}

/// What a node got; amounts in base units.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Paid {
    /// The node.
    pub node_id: u32,
    /// What it was paid for, from 0 to 1.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub performance: Performance,
    /// For its operator.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub operator: Decimal,
    /// For its delegators together.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub delegates: Decimal,
    /// What the formula gives for its score, for both together. Absent if it got nothing.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>))]
    pub recomputed: Option<Decimal>,
}

/// Something about one rewarder's part.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = AuditFinding))]
pub struct Finding {
    /// Its account.
    pub rewarder: String,
    /// How much it weighs.
    pub verdict: Verdict,
    /// What was found, in words.
    pub detail: String,
}

/// How much a finding weighs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = AuditVerdict))]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// It contradicts what the rewarder has committed to, or the chain. Anybody finds the same.
    Wrong,
    /// Its sheet or a report that the sheet names cannot be had. It may hide them, or be down.
    Unproven,
    /// It differs from what the auditing member has seen itself. That counts if most members say so.
    Doubtful,
    /// The auditor's node has pruned what a check needs. That is no fault of the rewarder.
    Unchecked,
}

impl Verdict {
    /// Its name in JSON and in metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::Wrong => "wrong",
            Self::Unproven => "unproven",
            Self::Doubtful => "doubtful",
            Self::Unchecked => "unchecked",
        }
    }
}

impl Audit {
    /// Whether nothing speaks against any rewarder.
    pub fn holds(&self) -> bool {
        self.findings.iter().all(|finding| finding.verdict == Verdict::Unchecked)
    }

    /// A line for each node, with all digits.
    pub fn reward_table(&self) -> String {
        let line = |[node, performance, paid, recomputed]: [String; 4]| {
            format!("{node:>6} {performance:>12} {paid:>32} {recomputed:>32}\n")
        };
        let rows = self.rewards.iter().map(|paid| {
            let total = paid.operator.saturating_add(paid.delegates).to_string();
            let recomputed = paid.recomputed.map_or_else(|| "-".into(), |due| due.to_string());
            [paid.node_id.to_string(), paid.performance.value().to_string(), total, recomputed]
        });
        let head = ["node", "performance", "paid (base units)", "recomputed"].map(String::from);
        [head].into_iter().chain(rows).map(line).collect()
    }
}

impl fmt::Display for Audit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (rewarder, sheet) in self.rewarders.iter().zip(&self.sheets) {
            writeln!(f, "epoch {} was advanced by {rewarder} with reward inputs {sheet}", self.epoch)?;
        }
        self.findings.iter().try_for_each(|finding| writeln!(f, "{finding}"))?;
        if self.rewarders.is_empty() {
            write!(
                f,
                "epoch {} ended without approvals: its roles stayed, and a later epoch pays its rewards",
                self.epoch
            )
        } else if self.holds() {
            write!(f, "all {} rewards and the roles of the next epoch are verified", self.rewards.len())?;
            f.write_str(if self.findings.is_empty() {
                ""
            } else {
                ", assuming the stakes in the reward inputs are correct: to verify those too, use an archive node or \
                 a more recent epoch"
            })
        } else {
            write!(f, "epoch {} FAILED verification", self.epoch)
        }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}: {}", self.verdict.name(), self.rewarder, self.detail)
    }
}
