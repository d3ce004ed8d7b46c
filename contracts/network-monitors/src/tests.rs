#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use cosmwasm_std::testing::{MockApi, MockQuerier, MockStorage, message_info, mock_dependencies, mock_env};
use cosmwasm_std::{Addr, OwnedDeps, from_json};

use crate::contract::{execute, instantiate, query};
use crate::msg::{Agents, ExecuteMsg, InstantiateMsg, QueryMsg};
use crate::{ContractError, MOST_AGENTS, MOST_ORCHESTRATORS};

struct Lists(OwnedDeps<MockStorage, MockApi, MockQuerier>);

impl Lists {
    /// With the orchestrators `ann` and `bob`.
    fn new() -> Self {
        let mut lists = Self(mock_dependencies());
        let first = InstantiateMsg { orchestrator_address: account("ann").into() };
        instantiate(lists.0.as_mut(), mock_env(), message_info(&account("admin"), &[]), first).unwrap();
        lists.send("admin", orchestrator("bob")).unwrap();
        lists
    }

    fn send(&mut self, sender: &str, message: ExecuteMsg) -> Result<(), ContractError> {
        execute(self.0.as_mut(), mock_env(), message_info(&account(sender), &[]), message).map(drop)
    }

    fn agents(&self, after: Option<&str>) -> Vec<String> {
        let start_next_after = after.map(|after| after.parse().unwrap());
        let page =
            query(self.0.as_ref(), mock_env(), QueryMsg::NetworkMonitorAgents { start_next_after, limit: Some(2) });
        from_json::<Agents>(page.unwrap())
            .unwrap()
            .authorised
            .iter()
            .map(|agent| agent.mixnet_address.to_string())
            .collect()
    }
}

fn account(name: &str) -> Addr {
    MockApi::default().addr_make(name)
}

fn orchestrator(name: &str) -> ExecuteMsg {
    ExecuteMsg::AuthoriseNetworkMonitorOrchestrator { address: account(name).into() }
}

fn agent(address: &str) -> ExecuteMsg {
    let bs58_x25519_noise = "AKnL4NNf3DGWZJS6cPknBuEGnVsV4A4m5tgebLHaRSZ9".to_owned();
    ExecuteMsg::AuthoriseNetworkMonitor {
        mixnet_address: address.parse().unwrap(),
        bs58_x25519_noise,
        noise_version: 1,
    }
}

#[test]
fn agents_belong_to_their_orchestrator_and_leave_with_it() {
    let mut lists = Lists::new();
    for (sender, address) in [("ann", "[2001:db8::1]:1"), ("ann", "9.0.0.1:1"), ("bob", "10.0.0.1:1")] {
        lists.send(sender, agent(address)).unwrap();
    }
    assert_eq!(lists.agents(None), ["9.0.0.1:1", "10.0.0.1:1"]);
    assert_eq!(lists.agents(Some("10.0.0.1:1")), ["[2001:db8::1]:1"]);

    let revoke = ExecuteMsg::RevokeNetworkMonitor { address: "9.0.0.1:1".parse().unwrap() };
    for theft in [agent("[::ffff:9.0.0.1]:1"), revoke.clone()] {
        assert_eq!(lists.send("bob", theft.clone()), Err(ContractError::OthersAgent(account("ann"))));
        assert_eq!(lists.send("eve", theft), Err(ContractError::NoOrchestrator(account("eve"))));
    }
    lists.send("bob", from_json(r#""revoke_all_network_monitors""#).unwrap()).unwrap();
    lists.send("admin", revoke).unwrap();
    assert_eq!(lists.agents(None), ["[2001:db8::1]:1"]);

    let dismissal = ExecuteMsg::RevokeNetworkMonitorOrchestrator { address: account("ann").into() };
    assert!(lists.send("bob", dismissal.clone()).is_err() && lists.send("bob", orchestrator("eve")).is_err());
    lists.send("admin", dismissal).unwrap();
    assert!(lists.agents(None).is_empty() && lists.send("ann", agent("9.0.0.1:1")).is_err());
}

#[test]
fn all_that_is_stored_is_bounded() {
    let mut lists = Lists::new();
    let long = ExecuteMsg::UpdateOrchestratorIdentityKey { key: "z".repeat(1000) };
    assert_eq!(lists.send("ann", long), Err(ContractError::Key));
    (1..=MOST_AGENTS).for_each(|port| lists.send("ann", agent(&format!("9.0.0.1:{port}"))).unwrap());
    assert_eq!(lists.send("ann", agent("9.0.0.2:1")), Err(ContractError::TooManyAgents));
    lists.send("ann", agent("9.0.0.1:1")).unwrap();
    lists.send("bob", agent("9.0.0.2:1")).unwrap();
    (2..MOST_ORCHESTRATORS).for_each(|number| lists.send("admin", orchestrator(&number.to_string())).unwrap());
    assert_eq!(lists.send("admin", orchestrator("eve")), Err(ContractError::TooManyOrchestrators));
}
