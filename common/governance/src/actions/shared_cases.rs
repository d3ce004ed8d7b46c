//! The explorer explains proposals in the browser, and `explorer/test/rules.test.mjs` reads the same cases.

use nym_network::ChainDetails;
use serde_json::Value;

use super::execution;
use crate::ContractKind;

#[test]
fn a_message_has_the_effect_and_the_reach_that_the_explorer_gives_it() -> serde_json::Result<()> {
    let cases: Vec<(String, Value, bool, String)> =
        serde_json::from_str(include_str!("../../../../explorer/test/governance-cases.json"))?;
    assert!(!cases.is_empty());
    let mut differences = Vec::new();
    for (contract, message, reaches_stakes, effect) in cases {
        let (text, reaches) =
            execution(ContractKind::named(&contract), &serde_json::to_vec(&message)?, &ChainDetails::nyx());
        let rest = text.strip_prefix(&effect);
        let has_effect =
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(" (") || rest.starts_with("; WARNING"));
        if !has_effect || reaches != reaches_stakes {
            differences.push(format!("{contract} {message}: {text}; reaches stakes: {reaches}"));
        }
    }
    assert!(differences.is_empty(), "{differences:#?}");
    Ok(())
}
