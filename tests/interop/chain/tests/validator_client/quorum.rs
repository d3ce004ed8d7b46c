//! What signers and admins send to the quorum's contracts. What buyers, providers and monitors send needs a running quorum:
//! `tests/interop/quorum`, `tests/interop/mixnet`.

use anyhow::{Context, Result, ensure};
use ed25519_dalek::SigningKey;
use interop_chain::ChainProgram;
use nym_validator_client::nyxd::CosmWasmClient;
use nym_validator_client::nyxd::contract_traits::{
    DkgSigningClient, EcashQueryClient, EcashSigningClient, GroupQueryClient, GroupSigningClient, MultisigQueryClient,
    MultisigSigningClient, NetworkMonitorsQueryClient, NetworkMonitorsSigningClient, PagedDkgQueryClient,
    PagedGroupQueryClient, PagedMultisigQueryClient, PagedNetworkMonitorsQueryClient,
};
use nym_validator_client::nyxd::cw3::{Status, Vote};
use nym_validator_client::nyxd::cw4::Member;
use serde_json::json;

use crate::registry::identity;
use crate::support::{ADMIN, Client, deploy, nym, refused, replace, typed};
use crate::{client, parse};

#[tokio::test(flavor = "multi_thread")]
async fn the_published_client_runs_a_quorum() -> Result<()> {
    let localnet = &mut ChainProgram::start()?;
    let [group, multisig] = ["group", "multisig"].map(|name| localnet.report.contracts[name].clone());
    let [first, next] = [ADMIN, "user-2"].map(|role| localnet.report.addresses[role].clone());
    let price = json!({"denom": "unym", "amount": "75000000"});
    let ecash =
        json!({"group_addr": group, "multisig_addr": multisig, "holding_account": first, "deposit_amount": price});
    deploy(localnet, "ecash", "nym_ecash.wasm", ecash).await?;
    let dkg = json!({"group_addr": group, "multisig_addr": multisig, "mix_denom": "unym", "key_size": 1});
    let dkg = deploy(localnet, "dkg", "nym_coconut_dkg.wasm", dkg).await?;
    replace(localnet, "monitors", json!({"orchestrator_address": first})).await?;

    // An account proposes in the place of the ecash contract.
    let (admin, proposer) = (client(localnet, ADMIN)?, client(localnet, "user-3")?);
    let proposers = json!({"coconut_bandwidth_address": proposer.address(), "coconut_dkg_address": dkg});
    let code_id = admin.get_contract(&parse(&multisig)?).await?.contract_info.code_id;
    client(localnet, "multisig-admin")?.migrate(&parse(&multisig)?, code_id, &proposers, "", None).await?;

    a_group_of_one(&client(localnet, "group-admin")?, &first, &multisig).await?;
    proposals(&admin, &proposer).await?;
    ceremony(&admin, &next).await?;
    prices(&admin, &next).await?;
    monitors(&admin, &next).await
}

async fn a_group_of_one(admin: &Client, member: &str, multisig: &str) -> Result<()> {
    let members = vec![Member { addr: member.into(), weight: 1 }];
    admin.add_hook(multisig.into(), None).await?;
    admin.update_members(members.clone(), vec![], None).await?;
    ensure!(admin.get_all_members().await? == members && admin.hooks().await?.hooks == [multisig]);
    ensure!(admin.member(member.into(), None).await?.weight == Some(admin.total_weight(None).await?.weight));
    admin.remove_hook(multisig.into(), None).await?;
    GroupSigningClient::update_admin(admin, Some(member.into()), None).await?;
    ensure!(admin.hooks().await?.hooks.is_empty() && admin.admin().await?.admin.as_deref() == Some(member));
    Ok(())
}

async fn proposals(member: &Client, proposer: &Client) -> Result<()> {
    let call = cosmwasm_std::wasm_execute(proposer.address(), &json!({}), vec![])?;
    refused(proposer.propose("empty".into(), String::new(), vec![], None, None).await, "one message to itself")?;
    proposer.propose("unwanted".into(), String::new(), vec![call.into()], None, None).await?;
    ensure!(member.get_all_proposals().await?[0].status == Status::Open);
    refused(member.close_proposal(1, None).await, "must expire")?;
    member.vote(1, Vote::Veto, None).await?;
    let ballot = member.query_vote(1, member.address().into()).await?.vote.context("no ballot")?;
    ensure!(ballot.vote == Vote::Veto && member.query_voter(ballot.voter).await?.weight == Some(1));
    ensure!(member.query_threshold().await? == member.query_proposal(1).await?.threshold);
    refused(member.changed_member_hook(vec![], None).await, "Unauthorized")
}

async fn ceremony(dealer: &Client, next: &str) -> Result<()> {
    // The contract carries these bytes; it is the signers that check them.
    let bytes = |length| bs58::encode(vec![7; length]).into_string();
    let key = identity(&SigningKey::from_bytes(&[3; 32]));
    dealer.initiate_dkg(None).await?;
    dealer.register_dealer(bytes(128), key, "https://signer.example/".into(), false, None).await?;
    dealer.advance_dkg_epoch_state(None).await?;
    dealer.submit_dealing_metadata(0, typed(json!([{"size": 100}]))?, false, None).await?;
    dealer
        .submit_dealing_chunk(typed(json!({"dealing_index": 0, "chunk_index": 0, "data": bytes(100)}))?, None)
        .await?;
    dealer.advance_dkg_epoch_state(None).await?;
    dealer.submit_verification_key_share(bytes(96), false, None).await?;
    dealer.advance_dkg_epoch_state(None).await?;
    let proposal = dealer.reverse_proposals(None, Some(1)).await?.proposals[0].id;
    dealer.vote_proposal(proposal, true, None).await?;
    dealer.advance_dkg_epoch_state(None).await?;
    refused(dealer.verify_verification_key_share(&dealer.address(), false, None).await, "not admin")?;
    dealer.execute_proposal(proposal, None).await?;
    dealer.advance_dkg_epoch_state(None).await?;

    dealer.update_announce_address("https://moved.example/".into(), None).await?;
    dealer.update_members(vec![Member { addr: next.into(), weight: 1 }], vec![], None).await?;
    dealer.transfer_ownership(next.into(), None).await?;
    let share = dealer.get_all_verification_key_shares(0).await?.pop().context("no share")?;
    ensure!(share.verified && share.owner.as_str() == next && share.announce_address == "https://moved.example/");
    dealer.trigger_dkg_reset(None).await?;
    ensure!(dealer.get_all_current_dealers().await?.is_empty());
    Ok(())
}

async fn prices(admin: &Client, next: &str) -> Result<()> {
    admin.update_deposit_value(nym(80), None).await?;
    ensure!(admin.get_default_deposit_amount().await? == nym(80).into());
    admin.set_reduced_deposit_price(next.into(), nym(10), None).await?;
    admin.remove_reduced_deposit_price(next.into(), None).await?;
    ensure!(admin.get_reduced_deposit_amount(next.into()).await?.is_none());
    EcashSigningClient::update_admin(admin, next.into(), None).await?;
    refused(admin.update_deposit_value(nym(90), None).await, "admin")
}

async fn monitors(admin: &Client, next: &str) -> Result<()> {
    let agent = "203.0.113.7:1789".parse()?;
    let counts = async || {
        let orchestrators = admin.get_network_monitor_orchestrators().await?.authorised;
        anyhow::Ok((orchestrators.len(), admin.get_all_network_monitor_agents().await?.len()))
    };
    admin.authorise_network_monitor_orchestrator(next.into(), None).await?;
    admin.authorise_network_monitor(agent, bs58::encode([9; 32]).into_string(), 1, None).await?;
    ensure!(counts().await? == (2, 1));
    admin.revoke_network_monitor(agent, None).await?;
    admin.revoke_network_monitor_orchestrator(next.into(), None).await?;
    ensure!(counts().await? == (1, 0));
    NetworkMonitorsSigningClient::update_admin(admin, next.into(), None).await?;
    ensure!(admin.get_admin().await?.admin.as_deref() == Some(next));
    Ok(())
}
