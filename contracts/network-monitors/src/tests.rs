#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use cosmwasm_std::testing::{MockApi, MockQuerier, MockStorage, message_info, mock_dependencies, mock_env};
use cosmwasm_std::{Addr, OwnedDeps, from_json};

use crate::contract::{execute, instantiate, query};
use crate::msg::{Agents, ExecuteMsg, ExitPolicy, InstantiateMsg, QueryMsg};
use crate::{ContractError, MAX_PORT_RANGES, MOST_AGENTS, MOST_ORCHESTRATORS, Ports};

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

    fn ports(&self) -> Option<String> {
        from_json::<ExitPolicy>(query(self.0.as_ref(), mock_env(), QueryMsg::ExitPolicy {}).unwrap()).unwrap().ports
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

fn change(open: &str, close: &str) -> ExecuteMsg {
    ExecuteMsg::UpdateExitPolicy { open: open.to_owned(), close: close.to_owned() }
}

#[test]
fn the_admin_changes_only_the_ports_that_it_names() {
    let mut lists = Lists::new();
    assert!(matches!(lists.send("ann", change("80", "")), Err(ContractError::Admin(_))));
    assert_eq!(lists.ports(), None);
    for (open, close, result) in
        [("20-25,443", "", "20-25,443"), ("26,65535", "22", "20-21,23-26,443,65535"), ("22", "1-20,443", "21-26,65535")]
    {
        lists.send("admin", change(open, close)).unwrap();
        assert_eq!(lists.ports().unwrap(), result);
    }
    assert_eq!(lists.send("admin", change("80,22", "")), Err(ContractError::Ports));
    assert_eq!(
        lists.send("admin", change("1-80", "80-90")),
        Err(ContractError::OpenedAndClosed("80".parse().unwrap()))
    );

    let longest = Ports::new((100..).step_by(2).map(|port| port..=port));
    assert_eq!(lists.send("admin", change(&longest.to_string(), "")), Err(ContractError::TooManyRanges));
    lists.send("admin", change(&longest.to_string(), "1-99,65535")).unwrap();
    assert_eq!(lists.ports().unwrap().split(',').count(), MAX_PORT_RANGES);
}

#[test]
fn lists_of_ports_combine_as_sets_do() {
    const PORTS: [u16; 6] = [1, 2, 3, 4, 65_534, 65_535];
    let list = |bits: u8| {
        let chosen = PORTS.iter().enumerate().filter(|(index, _)| bits >> index & 1 == 1);
        Ports::new(chosen.map(|(_, port)| *port..=*port)).with(&Ports::default())
    };
    assert_eq!(list(0b11_1011).to_string(), "1-2,4,65534-65535");
    for (one, other) in (0..64).flat_map(|one| (0..64).map(move |other| (one, other))) {
        assert_eq!(list(one).with(&list(other)), list(one | other));
        assert_eq!(list(one).without(&list(other)), list(one & !other));
        assert_eq!(list(one).among(&list(other)), list(one & other));
    }
}

#[test]
fn people_write_ports_in_any_order() {
    let read = |text: &str| text.parse::<Ports>().map(String::from).ok();
    assert_eq!([read(" 443, 80 - 90,85,91"), read("None")], [Some("80-91,443".to_owned()), Some(String::new())]);
    for text in ["", "0", "65536", "9-8", "80 443", "http", "80,,443", "-1"] {
        assert_eq!(read(text), None, "{text}");
    }
}
