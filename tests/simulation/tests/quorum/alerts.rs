//! Evaluates the conditions of the shipped alerts on a signer's metrics, as far as they compare gauges and numbers.

use std::collections::BTreeMap;

const RULES: &str = include_str!("../../../../deploy/prometheus/nym-api.rules.yml");

/// The values of each metric, by their labels.
type Series = BTreeMap<String, f64>;

/// The alerts whose condition holds, each followed by its labels, as in `SignerImpaired{cause="disk"}`.
pub fn firing(metrics: &str) -> Vec<String> {
    let mut alerts = Vec::new();
    for rule in RULES.split("- alert: ").skip(1) {
        let (name, condition) =
            (rule.lines().next().unwrap(), rule.split("expr: ").nth(1).unwrap().lines().next().unwrap());
        let holding = evaluate(condition, metrics).unwrap_or_default();
        alerts.extend(holding.keys().map(|labels| format!("{name}{labels}")));
    }
    alerts
}

/// `None` for a condition that needs more than the present values.
fn evaluate(expression: &str, metrics: &str) -> Option<Series> {
    // From the weakest operator to the strongest.
    for operator in [" or ", " and ", " == ", " > ", " < ", " - ", " * "] {
        let Some((left, right)) = expression.split_once(operator) else { continue };
        let (left, right) = (evaluate(left, metrics)?, evaluate(right, metrics)?);
        if operator == " or " {
            return Some(left.into_iter().chain(right).collect());
        }
        let apply = |(labels, value): (String, f64)| {
            let other = *right.get(&labels).or(right.get(""))?;
            let result = match operator {
                " == " => (value == other).then_some(value),
                " > " => (value > other).then_some(value),
                " < " => (value < other).then_some(value),
                " - " => Some(value - other),
                " * " => Some(value * other),
                _ => Some(value),
            };
            Some((labels, result?))
        };
        return Some(left.into_iter().filter_map(apply).collect());
    }
    if let Ok(number) = expression.parse() {
        return Some([(String::new(), number)].into());
    }
    let name = expression.strip_prefix("max(").and_then(|name| name.strip_suffix(')')).unwrap_or(expression);
    let sample = |line: &str| {
        let (labels, value) = line.strip_prefix(name)?.rsplit_once(' ')?;
        (labels.is_empty() || labels.starts_with('{')).then(|| (labels.to_owned(), value.parse().unwrap()))
    };
    name.chars()
        .all(|letter| letter.is_ascii_lowercase() || letter == '_')
        .then(|| metrics.lines().filter_map(sample).collect())
}

#[test]
fn conditions_are_read_from_the_shipped_rules() {
    let metrics = "nym_api_quorum_signers 4\nnym_api_quorum_signers_answering 4\nnym_api_quorum_signers_serving 3\n\
        nym_api_quorum_threshold 3\nnym_api_impaired{cause=\"disk\"} 1\nnym_api_impaired{cause=\"clock\"} 0\n";
    assert_eq!(
        firing(metrics),
        ["QuorumAtItsThreshold", "SignersServeDifferentKeys", "SignerImpaired{cause=\"disk\"}"]
    );
}
