//! Env files that released versions of `localnet` wrote.
#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

use nym_network::Network;

#[test]
fn released_env_files_keep_every_value() {
    for (commit, chain_id, mixnet) in [
        ("ccd6d9b", None, "n1gk8lfspy58kcm6spt0gfcsmkvml2ms0kdazrypxxmzmcg4v3ykgske4uym"),
        ("96829f30", Some("nyx-local-1"), "n10tf7wcu0a84d3a5fl6waqeuy6w959tj5a3udf76mvuvxau0qaqzs9wh5ms"),
        ("5f2fba63", Some("nyx-local-1"), "n1jpvl8andewvev92p0uzq39563yg33lf7e7malce4xcuv9kc7eg8s2pk0al"),
        ("7ca8ec3a", Some("nyx-local-1"), "n14tz27sam0d7vqzt6dke5tpg2crlq6d3wpf5nk4y2x9hjlg9hmlaqfx9njv"),
        ("be36c966", Some("nyx-local-1"), "n12lwgnyn72qjqw64dzgtapp97e6lt8ukkfsct4rkkvsrkfyxqgw5sqqnf9d"),
        ("89fce2d3", Some("nyx-local-1"), "n15v7q60fls69sgmwtdtr75zk4gqz9ls8saczlq4wypdvs3kdcvzeql6nrpd"),
        ("f17ea1db", Some("nyx-local-1"), "n17p7rns5rn4tqv08lpttmg8g9jrvkn9dn6wjq0pvaef0u73wtascs6lktv6"),
    ] {
        let text = std::fs::read_to_string(format!("tests/released/{commit}/localnet.env")).unwrap();
        let network = Network::from_env_text(&text).unwrap();
        assert_eq!(network.chain_id.as_deref(), chain_id);
        assert_eq!(network.details.contracts.mixnet_contract_address.as_deref(), Some(mixnet));
        let written = nym_network::parse_variables(&network.to_env_text(), "the copy").unwrap();
        for (name, value) in nym_network::parse_variables(&text, commit).unwrap() {
            assert_eq!(written.get(&name), Some(&value), "{commit} {name}");
        }
    }
}
