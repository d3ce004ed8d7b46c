//! The config score as it is computed off chain
//! (`docs/protocol/mixnet-contract.md` §11.3). Floating point: never part of the wasm.

use cosmwasm_std::Decimal;

use crate::types::VersionScoreFormulaParams;

/// The version score of a node that is `factor` behind
/// ([`crate::types::OutdatedVersionWeights::versions_behind`]).
#[must_use]
pub fn version_score(formula: &VersionScoreFormulaParams, factor: u32) -> f64 {
    let penalty = decimal_to_f64(formula.penalty);
    let scaling = decimal_to_f64(formula.penalty_scaling);
    penalty.powf(f64::from(factor).powf(scaling))
}

fn decimal_to_f64(value: Decimal) -> f64 {
    value.to_string().parse().expect("a decimal's text is a number")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// docs/protocol/mixnet-contract.md §11.3
    #[test]
    fn the_reference_scores() {
        let formula = VersionScoreFormulaParams::default();
        for (factor, score) in [
            (0, 1.0),
            (1, 0.995),
            (2, 0.984_392),
            (3, 0.969_755),
            (5, 0.931_141),
            (10, 0.799_393),
            (20, 0.495_256),
            (100, 0.000_045_3),
        ] {
            let difference = (version_score(&formula, factor) - score).abs();
            assert!(difference < 6e-7, "{factor}: off by {difference}");
        }
    }
}
