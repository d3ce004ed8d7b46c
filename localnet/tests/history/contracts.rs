//! A mixnet and a vesting contract on any chain, whose epochs the test ends itself. `scripts/bench history` uses this file too.

#[path = "../upstream/mixnet.rs"]
#[allow(clippy::duplicate_mod, reason = "the tests and the benchmarks include both files that use it")]
mod mixnet;

use std::path::Path;

use cosmwasm_std::{Coin, coin};
use ed25519_dalek::{Signer as _, SigningKey};
use futures::TryStreamExt as _;
use nym_history::Holdings;
use nym_network::Network;
use nyxd_client::mixnet::contract::types::{Delegation, PendingEpochEventKind};
use nyxd_client::mixnet::{Bonding, Mixnet};
use nyxd_client::vesting::Vesting;
use nyxd_client::{AccountId, AccountKey, Execution, Ledger, QueryClient, SigningClient, Terms};
use serde_json::{Value, json};

pub const NYM: u128 = 1_000_000;

pub struct Deployed {
    pub network: Network,
    pub admin: SigningClient,
    pub users: Vec<SigningClient>,
    pub mixnet: Mixnet,
    pub vesting: Vesting,
}

pub fn unym(amount: u128) -> Coin {
    coin(amount, "unym")
}

impl Deployed {
    /// The mnemonic's first account pays for everything. `folder` has the wasm files.
    pub async fn new(rpc: &str, mnemonic: &str, folder: &Path, users: u32) -> Self {
        let mut network = Network::local(rpc, rpc).unwrap();
        network.chain_id = None;
        let chain = QueryClient::from_network(&network).unwrap();
        let client =
            |index| SigningClient::new(chain.clone(), AccountKey::from_mnemonic(mnemonic, index, "n").unwrap());
        let (admin, users) = (client(0), (100..100 + users).map(client).collect::<Vec<_>>());
        let funds: Vec<_> = users.iter().map(|user| (user.address().clone(), vec![unym(1_000_000 * NYM)])).collect();
        admin.multi_send(&funds, "").await.unwrap();
        let own = admin.address();
        let message = json!({"mixnet_contract_address": own, "mix_denom": "unym"});
        let (vesting, _) = mixnet::instantiate(&admin, folder, "vesting_contract", message).await;
        let message = mixnet::instantiate_message(own, &vesting, 1, 90_000_000 * NYM, 40);
        let (mixnet, _) = mixnet::deploy(&admin, folder, message).await;
        admin.send(&mixnet, vec![unym(172_000_000 * NYM)], "").await.unwrap();
        // Upstream's vesting contract takes no such message any more, and no stake.
        drop(admin.execute(&vesting, &json!({"update_mixnet_address": {"address": mixnet}}), vec![], "").await);
        let known = &mut network.details.contracts;
        [known.mixnet_contract_address, known.vesting_contract_address] =
            [&mixnet, &vesting].map(|address| Some(address.to_string()));
        [
            known.group_contract_address,
            known.multisig_contract_address,
            known.coconut_dkg_contract_address,
            known.ecash_contract_address,
        ] = [1, 2, 3, 4].map(|byte| Some(AccountId::new("n", &[byte; 32]).unwrap().to_string()));
        Self {
            network,
            users,
            mixnet: Mixnet::new(chain.clone(), mixnet),
            vesting: Vesting::new(chain, vesting),
            admin,
        }
    }

    pub fn chain(&self) -> &QueryClient {
        self.admin.queries()
    }

    pub async fn bond(&self, user: &SigningClient, key: [u8; 32], pledge: u128, is_vested: bool) -> bool {
        let (key, host) = (SigningKey::from_bytes(&key), "127.0.0.1".to_owned());
        let bonding = Bonding {
            host,
            custom_http_port: Some(1),
            profit_margin_percent: 17,
            interval_operating_cost: NYM,
            pledge,
        };
        let identity = bs58::encode(key.verifying_key()).into_string();
        let Ok(unsigned) = self.mixnet.prepare_bonding(user.address(), &bonding, &identity).await else { return false };
        let signature = key.sign(&unsigned.to_bytes().unwrap()).to_vec().into();
        if is_vested {
            return Vesting::new(user.clone(), self.vesting.address().clone()).bond(unsigned, signature).await.is_ok();
        }
        Mixnet::new(user.clone(), self.mixnet.address().clone()).bond(unsigned, signature).await.is_ok()
    }

    /// Rewards the nodes with a role, and gives every bonded node one.
    pub async fn end_epoch(&self) {
        test_support::eventually("the epoch's end", async || {
            self.mixnet.current_interval().await.unwrap().is_current_epoch_over
        })
        .await;
        let mut rewarded: Vec<u32> =
            self.mixnet.rewarded_set().await.unwrap().by_role().flat_map(|(_, nodes)| nodes.clone()).collect();
        rewarded.sort_unstable();
        let reward = |node: &u32| json!({"reward_node": {"node_id": node, "params": {"performance": "0.93", "work_factor": "0.004"}}});
        let messages = [json!({"begin_epoch_transition": {}})].into_iter().chain(rewarded.iter().map(reward));
        self.send_all(messages.chain([json!({"reconcile_epoch_events": {}})]).collect()).await;
        let nodes: Vec<u32> = self.mixnet.nodes().map_ok(|bond| bond.node_id).try_collect().await.unwrap();
        let roles = nyxd_client::mixnet::contract::types::Role::IN_ORDER_OF_ASSIGNMENT.into_iter().enumerate().map(|(at, role)| {
            json!({"assign_roles": {"assignment": {"role": role, "nodes": Vec::from_iter(nodes.iter().skip(at).step_by(6))}}})
        });
        self.send_all(roles.collect()).await;
    }

    async fn send_all(&self, messages: Vec<Value>) {
        let call = |message: &Value| Execution {
            contract: self.mixnet.address().clone(),
            message: message.to_string().into(),
            funds: vec![],
        };
        for messages in messages.chunks(125) {
            Ledger::execute(&self.admin, messages.iter().map(call).collect(), "", Terms::default()).await.unwrap();
        }
    }

    /// What the contracts' own queries say.
    pub async fn holdings(&self, account: &AccountId) -> Holdings {
        let (mixnet, signed) =
            (&self.mixnet, |coin: Option<Coin>| coin.map_or(0, |coin| coin.amount.u128().cast_signed()));
        let mut held =
            Holdings { balance: signed(self.chain().balance(account, "unym").await.ok()), ..Holdings::default() };
        let mut stakes = vec![mixnet.pending_operator_reward(account).await.unwrap()];
        for delegation in mixnet.delegator_delegations(account).try_collect::<Vec<Delegation>>().await.unwrap() {
            stakes.push(mixnet.pending_reward_of(&delegation).await.unwrap());
        }
        for stake in stakes {
            held.staked += signed(stake.amount_staked);
            held.rewards += signed(stake.amount_earned);
        }
        let own_node = mixnet.owned_node(account).await.unwrap().map(|node| node.bond_information.node_id);
        for request in mixnet.pending_epoch_events().try_collect::<Vec<_>>().await.unwrap() {
            held.staked += signed(match request.event.kind {
                PendingEpochEventKind::Delegate { owner, amount, .. } if owner.as_str() == account.as_ref() => {
                    Some(amount)
                }
                PendingEpochEventKind::NymNodePledgeMore { node_id, amount } if Some(node_id) == own_node => {
                    Some(amount)
                }
                _ => None,
            });
        }
        // Long after the schedule's end, all that the contract holds is spendable.
        held.vesting =
            signed(self.vesting.spendable(account, Some(cosmwasm_std::Timestamp::from_seconds(1 << 33))).await.ok());
        held
    }
}
