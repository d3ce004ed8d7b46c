//! Members' own proposals: the delay, and what must not lock the contracts.

#[path = "pending.rs"]
mod pending;

use cosmwasm_std::{BankMsg, WasmMsg, coins, to_json_binary};
use nym_multisig_contract::GovernanceError;
use nym_multisig_contract::msg::AnyExecuteMsg;

use super::*;

const DAY: u64 = 86_400;

impl VotingGroup {
    /// Three members, whose multisig administers their group and itself.
    fn governing() -> Self {
        let mut quorum = Self::new(3, "0.666666666");
        let (admin, multisig) = (quorum.admin.clone(), quorum.multisig.to_string());
        let code = ContractWrapper::new(contract::execute_any, contract::instantiate, contract::query);
        quorum.code_id =
            quorum.app.store_code(Box::new(code.with_migrate(contract::migrate).with_sudo(contract::sudo)));
        quorum
            .app
            .migrate_contract(admin.clone(), quorum.multisig.clone(), &quorum.same_links(), quorum.code_id)
            .unwrap();
        let handover = GroupExecuteMsg::UpdateAdmin { admin: Some(multisig.clone()) };
        quorum.app.execute_contract(admin.clone(), quorum.group.clone(), &handover, &[]).unwrap();
        let handover = WasmMsg::UpdateAdmin { contract_addr: multisig.clone(), admin: multisig };
        quorum.app.execute(admin, handover.into()).unwrap();
        quorum
    }

    fn same_links(&self) -> MigrateMsg {
        MigrateMsg {
            coconut_bandwidth_address: self.ecash.to_string(),
            coconut_dkg_address: self.dkg.to_string(),
            mixnet_contract_address: None,
        }
    }

    fn send(&mut self, sender: &Addr, msg: &AnyExecuteMsg) -> Result<(), GovernanceError> {
        let sent = self.app.execute_contract(sender.clone(), self.multisig.clone(), msg, &[]);
        self.app.update_block(|block| block.height += 1);
        sent.map(drop).map_err(|error| error.downcast().unwrap())
    }

    fn submit(&mut self, signer: usize, msgs: Vec<CosmosMsg>) -> Result<u64, GovernanceError> {
        self.send(
            &self.signers[signer].clone(),
            &AnyExecuteMsg::ProposeGovernance { description: String::new(), msgs },
        )?;
        Ok(self.raw("proposal_count"))
    }

    fn second(&mut self, signer: usize, proposal_id: u64) {
        self.send(&self.signers[signer].clone(), &AnyExecuteMsg::Vote { proposal_id, vote: Vote::Yes }).unwrap();
    }

    fn pass(&mut self, message: CosmosMsg) -> u64 {
        let id = self.submit(0, vec![message]).unwrap();
        self.second(1, id);
        id
    }

    fn run(&mut self, proposal_id: u64) -> Result<(), GovernanceError> {
        self.send(&self.admin.clone(), &AnyExecuteMsg::Execute { proposal_id })
    }

    fn wait(&mut self, seconds: u64) -> u64 {
        self.app.update_block(|block| block.time = block.time.plus_seconds(seconds));
        self.app.block_info().time.seconds()
    }

    fn migration(&self) -> CosmosMsg {
        let msg = to_json_binary(&self.same_links()).unwrap();
        WasmMsg::Migrate { contract_addr: self.multisig.to_string(), new_code_id: self.code_id, msg }.into()
    }

    fn removal(&self, signers: &[usize]) -> CosmosMsg {
        let remove = signers.iter().map(|signer| self.signers[*signer].to_string()).collect();
        call(&self.group, &GroupExecuteMsg::UpdateMembers { remove, add: vec![] })
    }
}

fn call(contract: &Addr, message: &impl serde::Serialize) -> CosmosMsg {
    WasmMsg::Execute { contract_addr: contract.to_string(), msg: to_json_binary(message).unwrap(), funds: vec![] }
        .into()
}

fn rules(delay_secs: u64) -> AnyExecuteMsg {
    AnyExecuteMsg::UpdateRules { voting_period_secs: None, delay_secs: Some(delay_secs), threshold: None }
}

#[test]
fn the_delay_runs_from_the_deciding_vote_and_the_window_ends() {
    let mut quorum = VotingGroup::governing();
    let [first, second] = [(); 2].map(|()| quorum.submit(0, vec![quorum.migration(), quorum.removal(&[])]).unwrap());
    let passed = quorum.wait(5 * DAY);
    assert_eq!(quorum.run(first), Err(MultisigError::Stock(StockError::WrongExecuteStatus {}).into()));
    quorum.second(1, first);
    quorum.second(1, second);
    quorum.wait(DAY);
    quorum.second(2, first);
    quorum.wait(2 * DAY - 1);
    assert_eq!(quorum.run(first), Err(GovernanceError::TooEarly { from: passed + 3 * DAY }));
    quorum.wait(1);
    quorum.run(first).unwrap();
    quorum.wait(7 * DAY + 1);
    assert_eq!(quorum.run(second), Err(GovernanceError::TooLate { until: passed + 10 * DAY }));
}

#[test]
fn a_member_is_removed_at_once_and_its_votes_end_with_it() {
    let mut quorum = VotingGroup::governing();
    let migration = quorum.pass(quorum.migration());
    let removal = quorum.pass(quorum.removal(&[1]));
    quorum.run(removal).unwrap();
    assert_eq!(quorum.submit(1, vec![quorum.migration()]), Err(GovernanceError::NotAMember));
    quorum.wait(3 * DAY);
    assert_eq!(quorum.run(migration), Err(GovernanceError::VotesOutdated));
    quorum.second(2, migration);
    quorum.run(migration).unwrap();
}

#[test]
fn a_proposal_can_be_cancelled_during_its_delay_but_only_by_vote() {
    let mut quorum = VotingGroup::governing();
    let proposal_id = quorum.pass(quorum.migration());
    for message in [AnyExecuteMsg::Cancel { proposal_id }, rules(0)] {
        assert_eq!(quorum.send(&quorum.signers[0].clone(), &message), Err(GovernanceError::NeedsVote));
    }
    let cancellation = quorum.pass(call(&quorum.multisig, &AnyExecuteMsg::Cancel { proposal_id }));
    quorum.run(cancellation).unwrap();
    quorum.second(2, proposal_id);
    quorum.wait(3 * DAY);
    assert_eq!(quorum.run(proposal_id), Err(MultisigError::Stock(StockError::WrongExecuteStatus {}).into()));
}

#[test]
fn nothing_that_would_end_governance_is_taken() {
    let mut quorum = VotingGroup::governing();
    let everybody = quorum.pass(quorum.removal(&[0, 1, 2]));
    assert_eq!(quorum.run(everybody), Err(GovernanceError::Ungovernable));
    let for_ever = quorum.pass(call(&quorum.multisig, &rules(31 * DAY)));
    quorum.wait(3 * DAY);
    assert_eq!(quorum.run(for_ever), Err(GovernanceError::Period));
    for (messages, refusal) in [
        (vec![call(&quorum.group, &GroupExecuteMsg::UpdateAdmin { admin: None })], GovernanceError::Irreversible),
        (vec![WasmMsg::ClearAdmin { contract_addr: quorum.group.to_string() }.into()], GovernanceError::Irreversible),
        (vec![BankMsg::Burn { amount: coins(1, "unym") }.into()], GovernanceError::Unsupported),
        (vec![], GovernanceError::Size),
        (vec![quorum.migration(); 17], GovernanceError::Size),
    ] {
        assert_eq!(quorum.submit(0, messages), Err(refusal));
    }
}

#[test]
fn an_urgent_name_or_a_contracts_proposal_is_no_way_around_the_delay() {
    let mut quorum = VotingGroup::governing();
    let elsewhere = quorum.pass(call(&quorum.ecash, &GroupExecuteMsg::UpdateMembers { remove: vec![], add: vec![] }));
    assert!(matches!(quorum.run(elsewhere), Err(GovernanceError::TooEarly { .. })));

    let one_day = quorum.pass(call(&quorum.multisig, &rules(DAY)));
    let now = quorum.wait(3 * DAY);
    quorum.run(one_day).unwrap();
    let msg =
        br#"{"carry_out_admin_action":{"action":{"update_default_deposit_value":{"new_deposit":{}}},"changes":0}}"#;
    let msgs =
        vec![WasmMsg::Execute { contract_addr: quorum.ecash.to_string(), msg: msg.into(), funds: vec![] }.into()];
    let propose = AnyExecuteMsg::Propose { title: String::new(), description: String::new(), msgs, latest: None };
    quorum.send(&quorum.ecash.clone(), &propose).unwrap();
    quorum.second(0, one_day + 1);
    quorum.second(1, one_day + 1);
    assert_eq!(quorum.run(one_day + 1), Err(GovernanceError::TooEarly { from: now + DAY }));
}

impl VotingGroup {
    fn name_key(&mut self, sender: &Addr, signer: usize, key: &Addr) -> Result<(), GovernanceError> {
        let (member, key) = (self.signers[signer].to_string(), Some(key.to_string()));
        self.send(sender, &AnyExecuteMsg::SetGovernanceKey { member, key })
    }

    fn vote_as(&mut self, sender: &Addr, proposal_id: u64) -> Result<(), GovernanceError> {
        self.send(sender, &AnyExecuteMsg::Vote { proposal_id, vote: Vote::Yes })
    }

    /// A proposal of the ecash contract with this message.
    fn proposed_by_contract(&mut self, name: &str) -> u64 {
        let (ecash, msg) = (self.ecash.clone(), format!(r#"{{"{name}":{{"n":1}}}}"#).into_bytes().into());
        let msgs = vec![WasmMsg::Execute { contract_addr: ecash.to_string(), msg, funds: vec![] }.into()];
        let (title, description) = (String::new(), String::new());
        self.send(&ecash, &AnyExecuteMsg::Propose { title, description, msgs, latest: None }).unwrap();
        self.raw("proposal_count")
    }
}

#[test]
fn with_a_governance_key_the_servers_key_casts_only_automatic_votes() {
    let mut quorum = VotingGroup::governing();
    let (server, [cold, thief]) =
        (quorum.signers[0].clone(), ["cold", "thief"].map(|name| quorum.app.api().addr_make(name)));
    assert_eq!(quorum.name_key(&thief, 0, &thief), Err(GovernanceError::NeedsVote));
    quorum.name_key(&server, 0, &cold).unwrap();
    let refused = Err(GovernanceError::NeedsGovernanceKey { key: cold.clone() });
    assert_eq!(quorum.name_key(&server, 0, &thief), refused);
    assert_eq!(quorum.submit(0, vec![quorum.migration()]).map(drop), refused);

    let disguised = WasmMsg::Execute {
        contract_addr: quorum.ecash.to_string(),
        msg: br#"{"pay_for_tickets":{}}"#.into(),
        funds: vec![],
    };
    let manual = [
        quorum.submit(1, vec![quorum.migration()]).unwrap(),
        quorum.submit(1, vec![disguised.into()]).unwrap(),
        quorum.proposed_by_contract("begin_sweep"),
    ];
    for id in manual {
        assert_eq!(quorum.vote_as(&server, id), refused);
        quorum.vote_as(&cold, id).unwrap();
    }
    assert_eq!(quorum.proposal().status, Status::Passed);
    let payout = quorum.proposed_by_contract("pay_for_tickets");
    quorum.vote_as(&server, payout).unwrap();
    assert_eq!(quorum.vote_as(&cold, payout), Err(MultisigError::Stock(StockError::AlreadyVoted {}).into()));

    for key in [cold, quorum.signers[2].clone()] {
        let sender = quorum.signers[1].clone();
        assert_eq!(quorum.name_key(&sender, 1, &key), Err(GovernanceError::KeyInUse { key }));
    }
}

#[test]
fn the_others_replace_a_lost_governance_key_at_once() {
    let mut quorum = VotingGroup::governing();
    let (server, [lost, new]) =
        (quorum.signers[2].clone(), ["lost", "new"].map(|name| quorum.app.api().addr_make(name)));
    quorum.name_key(&server, 2, &lost).unwrap();
    let change = AnyExecuteMsg::SetGovernanceKey { member: server.to_string(), key: Some(new.to_string()) };
    let id = quorum.pass(call(&quorum.multisig, &change));
    // A member who names that key as its own does not block the proposal.
    quorum.name_key(&quorum.signers[1].clone(), 1, &new).unwrap();
    quorum.run(id).unwrap();
    let id = quorum.submit(0, vec![quorum.migration()]).unwrap();
    assert_eq!(quorum.vote_as(&lost, id), Err(MultisigError::Stock(StockError::Unauthorized {}).into()));
    quorum.vote_as(&new, id).unwrap();
}

#[test]
fn the_validators_restore_a_quorum_that_cannot_vote() {
    let mut quorum = VotingGroup::governing();
    let [server, cold] = ["server", "cold"].map(|name| quorum.app.api().addr_make(name));
    let mut replace = |remove: &[Addr], add: &str| {
        let remove = cosmwasm_std::to_json_string(remove).unwrap();
        let text = format!(r#"{{"replace_members":{{"remove":{remove},"add":[{add}]}}}}"#);
        quorum.app.wasm_sudo(quorum.multisig.clone(), &from_json::<nym_multisig_contract::msg::SudoMsg>(text).unwrap())
    };
    let error = replace(&quorum.signers, "").unwrap_err();
    assert_eq!(error.downcast_ref(), Some(&GovernanceError::Ungovernable));
    replace(&quorum.signers[1..], &format!(r#"{{"addr":"{server}","governance_key":"{cold}"}}"#)).unwrap();
    quorum.app.update_block(next_block);
    let id = quorum.submit(0, vec![quorum.removal(&[])]).unwrap();
    quorum.vote_as(&cold, id).unwrap();
    quorum.run(id).unwrap();
}

#[test]
fn an_abstention_is_recorded_and_helps_nobody() {
    let mut quorum = VotingGroup::governing();
    let proposal_id = quorum.submit(0, vec![quorum.removal(&[])]).unwrap();
    for signer in [1, 2] {
        quorum
            .send(&quorum.signers[signer].clone(), &AnyExecuteMsg::Vote { proposal_id, vote: Vote::Abstain })
            .unwrap();
    }
    let VoteListResponse { votes } = quorum.query(&QueryMsg::ListVotes { proposal_id, start_after: None, limit: None });
    assert_eq!(votes.iter().filter(|ballot| ballot.vote == Vote::Abstain).count(), 2);
    assert_eq!(quorum.proposal().status, Status::Open);
}

#[test]
fn a_contract_proposes_only_one_call_of_itself() {
    let mut quorum = VotingGroup::governing();
    let (ecash, own) = (quorum.ecash.clone(), call(&quorum.ecash, &Empty {}));
    let paid = WasmMsg::Execute { contract_addr: ecash.to_string(), msg: b"{}".into(), funds: coins(1, "unym") };
    for msgs in
        [vec![], vec![own.clone(), own], vec![paid.into()], vec![quorum.migration()], vec![quorum.removal(&[0])]]
    {
        let propose = AnyExecuteMsg::Propose { title: String::new(), description: String::new(), msgs, latest: None };
        assert_eq!(quorum.send(&ecash, &propose), Err(GovernanceError::NotToItself));
    }
}

#[test]
fn what_passed_under_older_code_has_a_week_from_the_first_migration() {
    let mut quorum = VotingGroup::governing();
    let id = quorum.proposed_by_contract("pay_for_tickets");
    [0, 1].into_iter().for_each(|signer| quorum.second(signer, id));
    quorum.app.contract_storage_mut(&quorum.multisig).remove(b"expiry_since");
    let migrated = quorum.wait(100 * DAY);
    for _ in 0..2 {
        quorum.app.execute(quorum.multisig.clone(), quorum.migration()).unwrap();
        quorum.wait(4 * DAY);
    }
    assert_eq!(quorum.run(id), Err(GovernanceError::TooLate { until: migrated + 7 * DAY }));
}

#[test]
fn a_voting_period_in_blocks_counts_five_seconds_for_each() {
    let mut quorum = VotingGroup::governing();
    let config = Config { max_voting_period: Duration::Height(100), ..quorum.raw("config") };
    quorum.app.contract_storage_mut(&quorum.multisig).set(b"config", &to_json_binary(&config).unwrap());
    let start = quorum.app.block_info();
    let id = quorum.proposed_by_contract("pay_for_tickets");
    [0, 1].into_iter().for_each(|signer| quorum.second(signer, id));
    quorum.wait(8 * DAY);
    quorum.app.update_block(|block| block.height = start.height + 8 * DAY / 5);
    assert_eq!(quorum.run(id), Err(GovernanceError::TooLate { until: start.time.seconds() + 500 + 7 * DAY }));
}

#[test]
fn a_proposal_has_at_most_8192_bytes_of_messages() {
    let mut quorum = VotingGroup::governing();
    // The address is the only text that JSON holds byte for byte.
    let messages = |length: usize| vec![call(&Addr::unchecked("a".repeat(length)), &Empty {})];
    let longest = 8192 - to_json_binary(&messages(0)).unwrap().len();
    assert_eq!(quorum.submit(0, messages(longest + 1)), Err(GovernanceError::Size));
    quorum.submit(0, messages(longest)).unwrap();
}

#[test]
fn only_a_vote_publishes_one_to_eight_different_http_endpoints() {
    let mut quorum = VotingGroup::governing();
    let publish = |urls: &[String]| AnyExecuteMsg::SetRpcEndpoints { urls: urls.to_vec() };
    let url = |length: usize| format!("{:a<length$}", "https://");
    let urls: Vec<_> = (193..=200).map(url).collect();
    assert_eq!(quorum.send(&quorum.signers[0].clone(), &publish(&urls)), Err(GovernanceError::NeedsVote));
    let nine = (10..19).map(url).collect();
    for refused in [vec![], nine, vec![url(201)], vec![url(10), url(10)], vec!["ftp://a".into()]] {
        assert_eq!(quorum.send(&quorum.multisig.clone(), &publish(&refused)), Err(GovernanceError::Endpoints));
    }
    let id = quorum.pass(call(&quorum.multisig, &publish(&urls)));
    quorum.wait(3 * DAY);
    quorum.run(id).unwrap();
    assert_eq!(quorum.raw::<Vec<String>>("rpc_endpoints"), urls);
}
