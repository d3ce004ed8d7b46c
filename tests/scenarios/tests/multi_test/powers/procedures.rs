//! The sequences of messages that our programs send. The adversary can send them too, with the keys that it has.

use cosmwasm_std::{Addr, Binary, CosmosMsg};
use nym_contract_scenarios::mixnet::{NodeIdentity, nym};
use serde_json::{Value, json};

use super::network::{Network, PRICE, account, list, number, parse};

impl Network {
    pub fn vote(&mut self, voters: &[Addr], proposal_id: u64, vote: &str) {
        self.each_sends(voters, "multisig", &json!({"vote": {"proposal_id": proposal_id, "vote": vote}}));
    }

    pub fn execute(&mut self, sender: &Addr, proposal_id: u64) -> Result<(), String> {
        self.call(sender, "multisig", &json!({"execute": {"proposal_id": proposal_id}}))
    }

    /// The first of the keys that may do so makes a governance proposal.
    pub fn propose(&mut self, keys: &[Addr], messages: &[CosmosMsg]) -> Result<u64, String> {
        let proposal = json!({"propose_governance": {"description": "", "msgs": messages}});
        let mut refusal = String::new();
        for key in keys {
            match self.call(key, "multisig", &proposal) {
                Ok(()) => return Ok(self.last_proposal()),
                Err(error) => refusal = error,
            }
        }
        Err(refusal)
    }

    pub fn buy(&mut self, buyer: &Addr, ticketbooks: u128) -> Result<(), String> {
        let deposit = json!({"deposit_ticket_book_funds": {"identity_key": NodeIdentity::number(1).to_base58()}});
        let deposit = self.message("ecash", &deposit, vec![nym(PRICE)]);
        self.transact(buyer, vec![deposit; ticketbooks.try_into().unwrap()])?;
        self.note(format!("{buyer} buys {ticketbooks} ticketbooks"));
        Ok(())
    }

    /// A signer sends the request. Without one it comes from a new account.
    pub fn request_payout(&mut self, signer: Option<&Addr>, payee: &Addr, tickets: u128) -> Result<u64, String> {
        let id = self.last_proposal() + 1;
        self.request_batch(&signer.cloned().unwrap_or_else(|| account(&format!("identity {id}"))), id, payee, tickets)?;
        Ok(id)
    }

    /// The commitment is made of the number of the batch.
    pub fn request_batch(&mut self, sender: &Addr, batch: u64, payee: &Addr, tickets: u128) -> Result<(), String> {
        let commitment = bs58::encode(batch.to_be_bytes().repeat(4)).into_string();
        let request = json!({"commitment_bs58": commitment, "number_of_tickets": tickets, "payee": payee});
        self.call(sender, "ecash", &json!({"request_payout_to": request}))
    }

    /// Executes all requests to leave whose deadline has passed.
    pub fn complete_exits(&mut self) {
        for (_, exit) in self.entries("mixnet", "exits") {
            let message = json!({"complete_exit": {"event_id": parse(&exit)["event_id"]}});
            let _ = self.call(&account("staker"), "mixnet", &message);
        }
    }

    pub fn generations(&self) -> Value {
        self.query("dkg", &json!({"get_key_generations": {}}))
    }

    /// Takes the running ceremony as far as these servers can without waiting. Returns whether it has ended.
    pub fn hold_ceremony(&mut self, servers: &[Addr]) -> bool {
        let mut shares = Vec::new();
        loop {
            let epoch = self.query("dkg", &json!({"get_current_epoch_state": {}}));
            let Some((state, kind)) = epoch["state"].as_object().and_then(|state| state.iter().next()) else {
                return true;
            };
            let resharing = &kind["resharing"];
            match state.as_str() {
                "public_key_submission" => servers.iter().for_each(|server| self.register(server, resharing)),
                "dealing_exchange" => self.deal(servers, resharing),
                "verification_key_submission" => {
                    let share = json!({"share": bs58::encode([9; 40]).into_string(), "resharing": resharing});
                    let before = self.last_proposal();
                    self.each_sends(servers, "dkg", &json!({"commit_verification_key_share": share}));
                    shares.extend(before + 1..=self.last_proposal());
                }
                "verification_key_validation" => shares.iter().for_each(|id| self.vote(servers, *id, "yes")),
                _ => shares.iter().for_each(|id| drop(self.execute(&servers[0], *id))),
            }
            if self.call(&servers[0], "dkg", &json!({"advance_epoch_state": {}})).is_err() {
                return false;
            }
        }
    }

    fn register(&mut self, server: &Addr, resharing: &Value) {
        let key = Vec::from_iter(server.as_bytes().iter().rev().copied().cycle().take(128));
        let dealer = json!({
            "bte_key_with_proof": bs58::encode(key).into_string(),
            "identity_key": NodeIdentity::number(1).to_base58(),
            "announce_address": "https://signer.example/",
            "resharing": resharing,
        });
        let _ = self.call(server, "dkg", &json!({"register_dealer": dealer}));
    }

    /// The contract takes dealings as bytes.
    fn deal(&mut self, servers: &[Addr], resharing: &Value) {
        for index in 0..self.stored("dkg", b"state")["key_size"].as_u64().unwrap() {
            let metadata = json!({"dealing_index": index, "chunks": [{"size": 1}], "resharing": resharing});
            self.each_sends(servers, "dkg", &json!({"commit_dealings_metadata": metadata}));
            let chunk = json!({"dealing_index": index, "chunk_index": 0, "data": "2"});
            self.each_sends(servers, "dkg", &json!({"commit_dealings_chunk": {"chunk": chunk}}));
        }
    }

    pub fn transition(&self) -> Value {
        self.query("mixnet", &json!({"get_epoch_transition": {}}))
    }

    /// All rewarders, and the seconds until each of them may begin the transition.
    pub fn rewarders(&self) -> (Vec<Addr>, u64) {
        let transition = self.transition();
        let turns = list(&transition["turns"]);
        let rewarders = turns.iter().map(|turn| Addr::unchecked(turn["rewarder"].as_str().unwrap()));
        (rewarders.collect(), turns[turns.len() - 1]["from"].as_u64().unwrap().saturating_sub(self.now()))
    }

    /// An epoch ends with all its rewarders.
    pub fn turn_epoch(&mut self) {
        let (rewarders, seconds) = self.rewarders();
        self.wait(seconds);
        assert!(self.approve_rewards(&rewarders));
        self.pay_rewards();
        self.execute_requests();
        assert!(self.approve_roles(&rewarders, &[]));
    }

    /// Gives all nodes the full score, with approvals or without. This fixes the seed of the draw. Returns whether somebody holds
    /// the transition.
    pub fn approve_rewards(&mut self, rewarders: &[Addr]) -> bool {
        let Some(first) = rewarders.first() else { return false };
        let epoch = self.transition()["epoch"].clone();
        let sheet = "0".repeat(64);
        let performances = Binary::from(vec![100; list(&self.query("mixnet", &json!({"get_work_factors": {}}))).len()]);
        let proposal = json!({"epoch": epoch, "sheet": sheet, "height": 1, "performances": performances});
        let _ = self.call(first, "mixnet", &json!({"propose_epoch": proposal}));
        self.each_sends(&rewarders[1..], "mixnet", &json!({"approve_epoch": {"epoch": epoch, "proposer": first}}));
        let _ = self.call(first, "mixnet", &json!({"take_epoch_transition": {"epoch": epoch, "sheet": sheet}}));
        self.holder().is_some()
    }

    pub fn pay_rewards(&mut self) {
        let Some(holder) = self.holder() else { return };
        for due in list(&self.query("mixnet", &json!({"get_work_factors": {}}))) {
            let reward = json!({"node_id": due[0], "params": {"performance": "1", "work_factor": due[1]}});
            if self.call(&holder, "mixnet", &json!({"reward_node": reward})).is_err() {
                break;
            }
        }
        if self.stored("mixnet", b"ces")["state"].get("rewarding").is_some() {
            self.advance_epoch();
        }
    }

    pub fn execute_requests(&mut self) {
        let Some(holder) = self.holder() else { return };
        if self.stored("mixnet", b"ces")["state"] == "reconciling_events" {
            self.advance_epoch();
            let _ = self.call(&holder, "mixnet", &json!({"reconcile_epoch_events": {}}));
        }
    }

    /// Gives the roles to the nodes with the largest pledges. Returns whether the epoch has ended.
    pub fn approve_roles(&mut self, rewarders: &[Addr], scores: &[u8]) -> bool {
        let Some(holder) = self.holder() else { return false };
        let epoch = self.transition()["epoch"].clone();
        let mut bonds = Vec::from_iter(self.entries("mixnet", "nn").iter().map(|(_, bond)| parse(bond)));
        bonds.sort_by_key(|bond| number(&bond["original_pledge"]["amount"]));
        let roles = ["xg", "eg", "l1", "l2", "l3", "stb"].map(
            |role| json!({"role": role, "nodes": Vec::from_iter(bonds.pop().map(|bond| bond["node_id"].clone()))}),
        );
        let approval = json!({"epoch": epoch, "roles": roles, "scores": Binary::from(scores)});
        self.each_sends(rewarders, "mixnet", &json!({"approve_roles": approval}));
        if rewarders.contains(&holder) {
            let assign = |role| self.call(&holder, "mixnet", &json!({"assign_roles": {"assignment": role}}));
            let _ = roles.iter().try_for_each(assign);
        }
        self.transition()["epoch"] != epoch
    }

    /// The next step of a transition, which any account may send.
    pub fn advance_epoch(&mut self) {
        let advance = json!({"advance_epoch": {"epoch": self.transition()["epoch"], "limit": 1000}});
        let _ = self.call(&account("staker"), "mixnet", &advance);
    }

    fn holder(&self) -> Option<Addr> {
        self.stored("mixnet", b"holder")["rewarder"].as_str().map(Addr::unchecked)
    }

    fn each_sends(&mut self, senders: &[Addr], contract: &str, message: &Value) {
        senders.iter().for_each(|sender| drop(self.call(sender, contract, message)));
    }
}
