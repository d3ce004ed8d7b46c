//! The multisig's list of pending proposals and its migration stay within a chain's limits of gas.

use cosmwasm_std::{Addr, BankMsg, coins, to_json_vec};
use cw3::Vote;
use engines::engine::OnChain;
use engines::local::Local;
use nym_contract_scenarios::quorum::QuorumDeployment;
use nym_contract_scenarios::{Contract, Engine, Refusal};
use nyxd_client::multisig::contract::details::PendingProposalsResponse;
use nyxd_client::multisig::contract::msg::{AnyExecuteMsg, QueryMsg};
use nyxd_client::multisig::contract::state::PROPOSALS;
use serde_json::json;

use crate::contract_scenarios::on_nyxlet;
use crate::contract_scenarios::planting::{Storage, blank, plant, stored};

/// A quarter of a block, which leaves room for the migrations of the other contracts.
const MIGRATION_GAS: u64 = 50_000_000;
/// The keys that earlier code did not write.
const INDEX: [&[u8]; 3] = [b"\0\x12governance_pending", b"\0\x11governance_places", b"governance_indexed_from"];

/// Twenty members have the longest proposals open, one of them more than a migration indexes. The oldest has passed.
#[test]
fn the_migration_of_a_flooded_multisig_hides_nothing_and_reads_no_payout() {
    let mut engine = on_nyxlet();
    let mut quorum = QuorumDeployment::deploy(&mut engine, 20);
    let (multisig, signers) = (quorum.multisig.clone(), quorum.signers.clone());
    let msgs = vec![BankMsg::Send { to_address: "a".repeat(8000), amount: coins(1, "unym") }.into()];
    let longest = AnyExecuteMsg::ProposeGovernance { description: "d".repeat(1024), msgs };
    for proposer in signers.iter().chain([&signers[0]; 290]) {
        quorum.send(proposer, &multisig, &longest, &[]).unwrap();
    }
    for signer in &signers[1..14] {
        quorum.send(signer, &multisig, &AnyExecuteMsg::Vote { proposal_id: 1, vote: Vote::Yes }, &[]).unwrap();
    }
    let wiring = json!({"coconut_bandwidth_address": quorum.ecash, "coconut_dkg_address": quorum.dkg}).to_string();
    let (admin, code) = (quorum.admin, engine.store(Contract::Multisig));
    let all = Vec::from_iter(1..=310);
    assert_eq!(pending(&mut engine, &multisig, false), Ok(all.clone()));

    let mut storage = stored(&engine, &multisig);
    let with_index = storage.len();
    storage.retain(|key, _| !INDEX.iter().any(|prefix| key.starts_with(prefix)));
    assert_eq!(with_index - storage.len(), 2 * all.len() + 1);
    let gas = [0, 20_000].map(|payouts| {
        let earlier = blank(&mut engine, &admin);
        let entries = Vec::from_iter(storage.clone());
        for part in entries.chunks(50) {
            plant(&mut engine, &admin, &earlier, &part.iter().cloned().collect());
        }
        // Reading one of these would fail.
        let unreadable: Storage =
            (311..311 + payouts).map(|id| (PROPOSALS.key(id).to_vec(), b"payout".to_vec())).collect();
        plant(&mut engine, &admin, &earlier, &unreadable);
        let before = engine.gas_used();
        engine.migrate(&admin, &earlier, code, wiring.as_bytes()).unwrap();
        let gas = engine.gas_used() - before;

        assert!(pending(&mut engine, &earlier, false).unwrap_err().contains("anybody can send 'index_proposals'"));
        let anyone = engine.account("anyone", &[]);
        engine.execute(&anyone, &earlier, br#"{"index_proposals":{}}"#, &[]).unwrap();
        let mut listed = pending(&mut engine, &earlier, payouts == 0).unwrap();
        assert!(listed[0] == 1 && (2..=20).all(|id| listed[..30].contains(&id)), "{listed:?}");
        listed.sort_unstable();
        assert_eq!(listed, all);
        gas
    });
    assert!(gas[0] < MIGRATION_GAS && gas[1] < gas[0] + gas[0] / 100, "{gas:?}");
}

/// Each page is answered within the gas that nodes allow by default.
pub(crate) fn pending(engine: &mut OnChain<Local>, multisig: &Addr, with_votes: bool) -> Result<Vec<u64>, Refusal> {
    let mut ids = Vec::new();
    let mut start_after = None;
    loop {
        let question = QueryMsg::PendingProposals { start_after, limit: None, with_votes: Some(with_votes) };
        let answer = engine.query(multisig, &to_json_vec(&question).unwrap())?;
        let page: PendingProposalsResponse = serde_json::from_slice(&answer).unwrap();
        ids.extend(page.proposals.iter().map(|details| details.proposal.id));
        start_after = page.start_next_after;
        if start_after.is_none() {
            return Ok(ids);
        }
    }
}
