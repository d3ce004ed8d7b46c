//! The mixnet contract's messages for epochs and admins, and those of old.

use anyhow::{Context, Result, ensure};
use cosmwasm_std::Addr;
use ed25519_dalek::{Signer as _, SigningKey};
use interop_chain::ChainProgram;
use nym_contracts_common::signing::MessageSignature;
use nym_mixnet_contract_common::nym_node::Role;
use nym_mixnet_contract_common::{
    Gateway, MixNode, NodeCostParams, NodeId, construct_gateway_bonding_sign_payload,
    construct_legacy_mixnode_bonding_sign_payload,
};
use nym_validator_client::nyxd::contract_traits::{
    MixnetQueryClient, MixnetSigningClient, PagedMixnetQueryClient, VestingSigningClient,
};
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::support::{ADMIN, Client, make_block, nym, refused, replace, typed};
use crate::{client, parse};

/// NYM that a node is bonded with.
pub const PLEDGE: u128 = 200;

#[tokio::test(flavor = "multi_thread")]
async fn the_published_client_runs_a_registry() -> Result<()> {
    let localnet = &mut ChainProgram::start()?;
    let [admin, mixer, other] = new_registry(localnet).await?;
    messages_of_old(&mixer, &other).await?;
    stakes_earn_and_leave(&admin, &mixer, &other).await?;
    administration(&admin, &other).await
}

/// `docs/protocol/mixnet-contract.md` §5.2.
async fn messages_of_old(mixer: &Client, other: &Client) -> Result<()> {
    let (node, signed) = mixnode(mixer).await?;
    mixer.bond_mixnode(node.clone(), costs()?, signed.clone(), nym(PLEDGE), None).await?;
    let (gateway, signature) = gateway(other).await?;
    other.bond_gateway(gateway.clone(), signature.clone(), nym(PLEDGE), None).await?;
    ensure!(mixer.get_all_nymnode_bonds().await?.len() == 2);

    refused(mixer.update_mixnode_config(settings()?, None).await, "bonded no mixnode")?;
    refused(mixer.migrate_legacy_mixnode(None).await, "bonded no mixnode")?;
    refused(mixer.unbond_mixnode(None).await, "bonded no mixnode")?;
    refused(other.update_gateway_config(settings()?, None).await, "bonded no gateway")?;
    refused(other.migrate_legacy_gateway(None, None).await, "bonded no gateway")?;
    refused(other.unbond_gateway(None).await, "bonded no gateway")?;

    let owner = || mixer.address();
    for on_behalf in [
        other.bond_mixnode_on_behalf(owner(), node, costs()?, signed, nym(PLEDGE), None),
        other.bond_gateway_on_behalf(owner(), gateway, signature, nym(PLEDGE), None),
        other.pledge_more_on_behalf(owner(), nym(1), None),
        other.decrease_pledge_on_behalf(owner(), nym(1), None),
        other.update_mixnode_cost_params_on_behalf(owner(), costs()?, None),
        other.update_mixnode_config_on_behalf(owner(), settings()?, None),
        other.update_gateway_config_on_behalf(owner(), settings()?, None),
        other.unbond_mixnode_on_behalf(owner(), None),
        other.unbond_gateway_on_behalf(owner(), None),
        other.delegate_to_mixnode_on_behalf(owner(), 1, nym(1), None),
        other.undelegate_to_mixnode_on_behalf(owner(), 1, None),
        other.withdraw_operator_reward_on_behalf(owner(), None),
        other.withdraw_delegator_reward_on_behalf(owner(), 1, None),
    ] {
        refused(on_behalf.await, "only the vesting contract")?;
    }
    Ok(())
}

async fn stakes_earn_and_leave(admin: &Client, operator: &Client, delegator: &Client) -> Result<()> {
    delegator.delegate(1, nym(1000), None).await?;
    operator.decrease_pledge(nym(20), None).await?;
    turn_epoch(admin, &[1]).await?;
    turn_epoch(admin, &[]).await?;
    ensure!(admin.get_all_nymnode_bonds().await?[0].original_pledge == nym(PLEDGE - 20).into());

    let earned = async || {
        let reward = admin.get_pending_delegator_reward(&delegator.address(), 1, None).await?;
        anyhow::Ok(reward.amount_earned.context("no delegation")?.amount.u128())
    };
    ensure!(earned().await? > 0);
    delegator.withdraw_delegator_reward(1, None).await?;
    ensure!(earned().await? == 0);

    delegator.undelegate(1, None).await?;
    operator.unbond_nymnode(None).await?;
    turn_epoch(admin, &[]).await?;
    ensure!(admin.get_all_network_delegations().await?.is_empty());
    ensure!(admin.get_all_unbonded_nymnodes().await?.len() == 1);
    Ok(())
}

async fn administration(admin: &Client, next: &Client) -> Result<()> {
    let minimum = json!({"operators_params": {"minimum_pledge": {"denom": "unym", "amount": "7"}}});
    admin.update_contract_state_params(typed(minimum)?, None).await?;
    let set = json!({"entry_gateways": 2, "exit_gateways": 2, "mixnodes": 6});
    admin.update_active_set_size(typed(set)?, true, None).await?;
    admin.update_rewarding_parameters(typed(json!({"active_set_work_factor": "7"}))?, true, None).await?;
    admin.update_interval_config(48, 600, true, None).await?;
    admin.update_current_nym_node_semver("99.0.0".to_owned(), None).await?;
    admin.update_rewarding_validator_address(next.address(), None).await?;
    MixnetSigningClient::update_admin(admin, next.address().to_string(), None).await?;

    let state = admin.get_mixnet_contract_state().await?;
    ensure!(state.params.operators_params.minimum_pledge.amount.u128() == 7);
    ensure!(state.rewarding_validator_address.as_str() == next.address().as_ref());
    let rewarding = admin.get_rewarding_parameters().await?;
    ensure!(rewarding.rewarded_set.mixnodes == 6 && rewarding.interval.active_set_work_factor.to_string() == "7");
    ensure!(admin.get_current_interval_details().await?.interval.epochs_in_interval() == 48);
    ensure!(admin.get_full_nym_node_version_history().await?.len() == 2);
    ensure!(admin.admin().await?.admin == Some(next.address().to_string()));
    Ok(())
}

/// New mixnet and vesting contracts with epochs of a second: clients of their admin and rewarder, and of two others.
pub async fn new_registry(localnet: &mut ChainProgram) -> Result<[Client; 3]> {
    let changes = json!({
        "vesting_contract_address": replace(localnet, "vesting", json!({})).await?,
        "rewarding_validator_address": localnet.report.addresses[ADMIN],
        "epoch_duration": {"secs": 1, "nanos": 0},
    });
    let mixnet = replace(localnet, "mixnet", changes).await?;
    let admin = client(localnet, ADMIN)?;
    admin.update_mixnet_address(&mixnet, None).await?;
    admin.send(&parse(&mixnet)?, vec![nym(10_000)], "rewards", None).await?;
    Ok([admin, client(localnet, "user-2")?, client(localnet, "user-3")?])
}

/// Ends the epoch: rewards its entry gateways, and makes `next` those of the next one.
pub async fn turn_epoch(rewarder: &Client, next: &[NodeId]) -> Result<()> {
    while !rewarder.get_current_interval_details().await?.is_current_epoch_over {
        make_block(rewarder).await?;
    }
    rewarder.begin_epoch_transition(None).await?;
    for node_id in rewarder.get_role_assignment(Role::EntryGateway).await?.nodes {
        rewarder.reward_node(node_id, typed(json!({"performance": "1", "work_factor": "0.1"}))?, None).await?;
    }
    rewarder.reconcile_epoch_events(None, None).await?;
    for role in ["xg", "eg", "l1", "l2", "l3", "stb"] {
        let nodes = if role == "eg" { next } else { &[] };
        rewarder.assign_roles(typed(json!({"role": role, "nodes": nodes}))?, None).await?;
    }
    Ok(())
}

/// A mixnode and its signature, over the older payload that published command lines write.
pub async fn mixnode(owner: &Client) -> Result<(MixNode, MessageSignature)> {
    let key = SigningKey::from_bytes(&[1; 32]);
    let node = MixNode { identity_key: identity(&key), ..settings()? };
    let (nonce, sender) = (owner.get_signing_nonce(&owner.address()).await?, Addr::unchecked(owner.address()));
    let payload =
        construct_legacy_mixnode_bonding_sign_payload(nonce, sender, nym(PLEDGE).into(), node.clone(), costs()?);
    Ok((node, key.sign(&payload.to_plaintext()?).to_bytes().as_slice().into()))
}

pub async fn gateway(owner: &Client) -> Result<(Gateway, MessageSignature)> {
    let key = SigningKey::from_bytes(&[2; 32]);
    let gateway = Gateway { identity_key: identity(&key), ..settings()? };
    let (nonce, sender) = (owner.get_signing_nonce(&owner.address()).await?, Addr::unchecked(owner.address()));
    let payload = construct_gateway_bonding_sign_payload(nonce, sender, nym(PLEDGE).into(), gateway.clone());
    Ok((gateway, key.sign(&payload.to_plaintext()?).to_bytes().as_slice().into()))
}

pub fn identity(key: &SigningKey) -> String {
    bs58::encode(key.verifying_key().to_bytes()).into_string()
}

/// A mixnode, a gateway or the update of either: each takes the members that it knows.
pub fn settings<T: DeserializeOwned>() -> Result<T> {
    typed(json!({
        "host": "203.0.113.7", "mix_port": 1789, "verloc_port": 1790, "http_api_port": 8000, "clients_port": 9000,
        "location": "here", "sphinx_key": "", "identity_key": "", "version": "1.1.0",
    }))
}

pub fn costs() -> Result<NodeCostParams> {
    typed(json!({"profit_margin_percent": "0.1", "interval_operating_cost": {"denom": "unym", "amount": "1000000"}}))
}
