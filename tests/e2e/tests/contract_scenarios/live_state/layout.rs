//! The reference's storage, written from `docs/protocol/mixnet-contract.md` §6 and `quorum-contracts.md` §7 with none of our types.

use cosmwasm_std::{Addr, Binary};
use nym_contract_scenarios::mixnet::{NodeIdentity, nym};
use serde_json::{Value, json};

use crate::contract_scenarios::planting::Storage;

/// Of every node.
pub(super) const PLEDGE: u128 = 200_000_000;
/// What each operator has earned, but those of gateways.
pub(super) const EARNED: u128 = 7_000_000;
/// Of every delegation; it has earned a tenth of that.
pub(super) const DELEGATED: u128 = 50_000_000;
pub(super) const POOL: u128 = 166_613_455_567_357;

#[derive(Default)]
pub(super) struct Layout(pub(super) Storage);

/// A node of any kind.
pub(super) struct Node<'a> {
    pub(super) id: u32,
    pub(super) owner: &'a Addr,
    pub(super) identity: String,
    pub(super) host: String,
    pub(super) proxy: Option<&'a Addr>,
    pub(super) is_unbonding: bool,
}

pub(super) fn node(id: u32, owner: &Addr) -> Node<'_> {
    let identity = NodeIdentity::from_seed(id.to_be_bytes().repeat(8).try_into().unwrap()).to_base58();
    Node { id, owner, identity, host: format!("node{id}.example"), proxy: None, is_unbonding: false }
}

pub(super) fn costs(margin: &str) -> Value {
    json!({"profit_margin_percent": margin, "interval_operating_cost": nym(40_000_000)})
}

/// All parts but the last have their length in front.
pub(super) fn key(parts: &[&[u8]]) -> Vec<u8> {
    let (last, first) = parts.split_last().unwrap();
    let first = first.iter().flat_map(|part| [&u16::try_from(part.len()).unwrap().to_be_bytes(), *part].concat());
    first.chain(last.iter().copied()).collect()
}

impl Layout {
    /// A mixnet contract in the last epoch of an interval, with node 2 in a layer and node 7 at the entry.
    pub(super) fn mixnet(admin: &Addr, vesting: &Addr, last_node: u32) -> Self {
        let mut layout = Self::of(&json!({
            "admin": admin,
            "contract_info": {"contract": "crate:nym-mixnet-contract", "version": "1.5.1"},
            "ces": {"being_advanced_by": admin, "state": "in_progress"},
            "ci": {
                "id": 30, "epochs_in_interval": 720, "current_epoch_start": "2023-11-14T22:00:00Z", "current_epoch_id": 719,
                "epoch_length": {"secs": 3600, "nanos": 0}, "total_elapsed_epochs": 22_319,
            },
            "eic": 900, "lee": 900, "iic": 40, "lie": 40, "nic": last_node, "vhid": 0,
            "prp": {"removed": "0", "added": "0"}, "cumulative_epoch_work": "0.99", "active_roles": "A",
            "key_rot_state": {"validity_epochs": 24, "initial_epoch_id": 20_000},
        }));
        let params = json!({
            "delegations_params": {"minimum_delegation": null},
            "operators_params": {
                "minimum_pledge": nym(100_000_000), "profit_margin": {"minimum": "0.2", "maximum": "0.5"},
                "interval_operating_cost": {"minimum": "0", "maximum": "1000000000"},
            },
            "config_score_params": {
                "version_weights": {"major": 100, "minor": 10, "patch": 1, "prerelease": 1},
                "version_score_formula_params": {"penalty": "0.995", "penalty_scaling": "1.65"},
            },
        });
        let state = json!({
            "owner": admin, "rewarding_validator_address": admin, "vesting_contract_address": vesting,
            "rewarding_denom": "unym", "params": params,
        });
        layout.put(&[b"state"], &state);
        let interval = json!({
            "reward_pool": POOL.to_string(), "staking_supply": "61194672938727.325886595653401629",
            "staking_supply_scale_factor": "0.07342892", "epoch_reward_budget": "4628151543.537705326476901331",
            "stake_saturation_point": "254977803911.363857860815222506", "sybil_resistance": "0.3",
            "active_set_work_factor": "10", "interval_pool_emission": "0.02",
        });
        let sizes = json!({"entry_gateways": 80, "exit_gateways": 100, "mixnodes": 60, "standby": 0});
        layout.put(&[b"rparams"], &json!({"interval": interval, "rewarded_set": sizes}));
        let none = json!({"major": 0, "minor": 0, "patch": 0, "prerelease": 0});
        layout.put(
            &[b"vh", &[0; 4]],
            &json!({"semver": "1.20.0", "introduced_at_height": 1, "difference_since_genesis": none}),
        );
        let names = ["entry_gateway", "layer1", "layer2", "layer3", "exit_gateway", "standby"];
        for bucket in [0, 1] {
            let mut metadata = json!({"epoch_id": 22_319 - u32::from(bucket), "fully_assigned": true});
            for ((role, name), id) in [0, 1, 2, 3, 4, 128].into_iter().zip(names).zip([7, 2, 0, 0, 0, 0]) {
                let nodes = if id == 0 { vec![] } else { vec![id] };
                layout.put(&[b"roles", &[bucket], &[role]], &json!(nodes));
                metadata[format!("{name}_metadata")] = json!({"highest_id": id, "num_nodes": nodes.len()});
            }
            layout.put(&[b"roles_metadata", &[bucket]], &metadata);
        }
        layout
    }

    /// A vesting contract without accounts.
    pub(super) fn vesting(admin: &Addr, mixnet: &Addr) -> Self {
        let version = json!({"contract": "crate:nym-vesting-contract", "version": "1.4.1"});
        Self::of(&json!({"adm": admin, "mix": mixnet, "den": "unym", "contract_info": version}))
    }

    /// An account that vests at once after so many seconds, all of it staked: a pledge in that namespace, and a delegation to node 1.
    pub(super) fn account(&mut self, id: u32, owner: &Addr, pledges: &[u8], seconds: u64) {
        let account = json!({
            "owner_address": owner, "staking_address": null, "start_time": "1000000000", "storage_key": id,
            "periods": [{"start_time": 1, "period_seconds": seconds}], "coin": nym(PLEDGE + DELEGATED), "pledge_cap": null,
        });
        self.put(&[b"acc", owner.as_bytes()], &account);
        self.put(&[b"key"], &json!(id));
        let id = id.to_be_bytes();
        self.put(&[b"blc", &id], &json!("0"));
        self.put(&[pledges, &id], &json!({"amount": nym(PLEDGE), "block_time": "1000000000"}));
        self.put(&[b"dlg_v2", &id, &1u32.to_be_bytes(), &1u64.to_be_bytes()], &json!(DELEGATED.to_string()));
    }

    pub(super) fn nym_node(&mut self, node: &Node) {
        let bond = json!({
            "node_id": node.id, "owner": node.owner, "original_pledge": nym(PLEDGE), "bonding_height": 5, "is_unbonding": false,
            "node": {"host": node.host, "custom_http_port": null, "identity_key": node.identity},
        });
        self.indexed("nn", &node.id.to_be_bytes(), &bond, &[("nno", node.owner.as_str()), ("nni", &node.identity)]);
        self.put(&[b"pnc", &node.id.to_be_bytes()], &json!({"pledge_change": null, "cost_params_change": null}));
        self.stakes(node.id, PLEDGE + EARNED, &[]);
    }

    pub(super) fn mixnode(&mut self, node: &Node) {
        let bond = json!({
            "mix_id": node.id, "owner": node.owner, "original_pledge": nym(PLEDGE), "layer": 2, "proxy": node.proxy,
            "bonding_height": 5, "is_unbonding": node.is_unbonding,
            "mix_node": {
                "host": node.host, "mix_port": 1789, "verloc_port": 1790, "http_api_port": 8000,
                "sphinx_key": node.identity, "identity_key": node.identity, "version": "1.1.9",
            },
        });
        let indices = [("mno", node.owner.as_str()), ("mni", &node.identity), ("mns", &node.identity)];
        self.indexed("mnn", &node.id.to_be_bytes(), &bond, &indices);
        self.stakes(node.id, PLEDGE + EARNED, &[]);
    }

    pub(super) fn gateway(&mut self, node: &Node) {
        let bond = json!({
            "pledge_amount": nym(PLEDGE), "owner": node.owner, "block_height": 6, "proxy": node.proxy,
            "gateway": {
                "host": node.host, "mix_port": 1789, "clients_port": 9000, "location": "Neuchâtel",
                "sphinx_key": node.identity, "identity_key": node.identity, "version": "1.1.9",
            },
        });
        self.indexed("gt", node.identity.as_bytes(), &bond, &[("gto", node.owner.as_str())]);
        self.put(&[b"lgidr", node.identity.as_bytes()], &json!(node.id));
    }

    pub(super) fn unbonded_mixnode(&mut self, node: &Node) {
        let id = node.id.to_be_bytes();
        self.put(
            &[b"ubm", &id],
            &json!({"identity_key": node.identity, "owner": node.owner, "proxy": null, "unbonding_height": 7}),
        );
        self.put(&[b"umo", node.owner.as_bytes(), &id], &json!(4));
        self.put(&[b"umi", node.identity.as_bytes(), &id], &json!(4));
    }

    /// The operator's stake, and delegations by owner and proxy.
    pub(super) fn stakes(&mut self, node_id: u32, operator: u128, delegators: &[(&Addr, Option<&Addr>)]) {
        let (id, mut delegates) = (node_id.to_be_bytes(), 0);
        for (owner, proxy) in delegators {
            let subkey = proxy.map_or(owner.to_string(), |proxy| {
                let both = owner.as_bytes().iter().zip(proxy.as_bytes());
                bs58::encode(both.map(|(one, other)| one ^ other).collect::<Vec<_>>()).into_string()
            });
            let record = json!({
                "owner": owner, "mix_id": node_id, "cumulative_reward_ratio": "0", "amount": nym(DELEGATED), "height": 8, "proxy": proxy,
            });
            let primary = key(&[&id, subkey.as_bytes()]);
            self.put(&[b"dl", &primary], &record);
            self.put(&[b"dlo", owner.as_bytes(), &primary], &json!(primary.len()));
            self.put(&[b"dlm", &id, &primary], &json!(primary.len()));
            delegates += DELEGATED + DELEGATED / 10;
        }
        let rewarding = json!({
            "cost_params": costs("0.1"), "operator": operator.to_string(), "delegates": delegates.to_string(),
            "total_unit_reward": "100000000", "unit_delegation": "1000000000", "last_rewarded_epoch": 22_318,
            "unique_delegations": delegators.len(),
        });
        self.put(&[b"mnr", &id], &rewarding);
    }

    pub(super) fn put(&mut self, parts: &[&[u8]], value: &Value) {
        self.0.insert(key(parts), value.to_string().into_bytes());
    }

    fn of(items: &Value) -> Self {
        Self(
            items
                .as_object()
                .unwrap()
                .iter()
                .map(|(name, value)| (name.clone().into(), value.to_string().into()))
                .collect(),
        )
    }

    fn indexed(&mut self, namespace: &str, primary: &[u8], record: &Value, indices: &[(&str, &str)]) {
        self.put(&[namespace.as_bytes(), primary], record);
        for (index, by) in indices {
            self.put(&[index.as_bytes(), by.as_bytes()], &json!({"pk": Binary::from(primary), "value": record}));
        }
    }
}
