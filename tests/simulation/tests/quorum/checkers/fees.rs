//! What the signers pay for payouts, and the part of it that lost races take. All pay the same price for gas.

use cosmwasm_std::Binary;
use serde_json::{Value, json};

use crate::quorum::trials::{Trial, Trials};
use crate::quorum::world::World;

impl World {
    /// Counts the gas of all blocks.
    pub(super) fn count_payout_fees(&self) {
        let chain = &self.internet.chain;
        let ask = |method: &str, height: u64| {
            let request =
                json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": {"height": height.to_string()}});
            serde_json::from_str::<Value>(&chain.answer(&request.to_string(), None).unwrap()).unwrap()["result"].take()
        };
        let mut messages = vec!["\"request_payout_to\"".to_owned(), "\"advance_payouts\"".to_owned()];
        for id in self.internet.batches.lock().keys() {
            messages.push(format!("{{\"vote\":{{\"proposal_id\":{id},"));
            messages.extend(["execute", "close"].map(|kind| format!("{{\"{kind}\":{{\"proposal_id\":{id}}}")));
        }
        for height in 1..=chain.height() {
            let results = ask("block_results", height);
            let Some(results) = results["txs_results"].as_array() else { continue };
            let block = ask("block", height);
            for (index, result) in results.iter().enumerate() {
                let bytes = Binary::from_base64(block["block"]["data"]["txs"][index].as_str().unwrap()).unwrap();
                let text = String::from_utf8_lossy(&bytes);
                if self.signers.iter().any(|signer| text.contains(&signer.account.address()))
                    && messages.iter().any(|message| text.contains(message))
                {
                    let gas = result["gas_wanted"].as_str().unwrap().parse().unwrap();
                    Trial::PayoutGas.add(gas);
                    Trial::LostRaceGas.add(if result["code"].as_u64().unwrap_or(0) == 0 { 0 } else { gas });
                }
            }
        }
    }
}

/// Every transaction is simulated first, so one that fails in its block has lost a race.
pub fn require_few_lost_races(trials: &Trials) {
    let [all, lost] = [Trial::PayoutGas, Trial::LostRaceGas].map(|trial| trials.get(&trial).copied().unwrap_or(0));
    println!("lost races took {lost} of the signers' {all} gas for payouts");
    assert!(20 * lost < all, "lost races take under 5% of the fees for payouts: {lost} of {all} gas");
}
