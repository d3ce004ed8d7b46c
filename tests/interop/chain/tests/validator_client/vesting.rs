//! Every message and query of the vesting contract, with the types of `nym-vesting-contract-common`.

use anyhow::{Result, ensure};
use cosmwasm_std::{Coin, Timestamp};
use interop_chain::ChainProgram;
use nym_contracts_common::ContractBuildInformation;
use nym_validator_client::nyxd::contract_traits::{
    MixnetSigningClient, PagedVestingQueryClient, VestingQueryClient, VestingSigningClient,
};
use nym_validator_client::nyxd::nym_vesting_contract_common::{
    self as vesting, PledgeCap, QueryMsg, VestingSpecification,
};

use crate::registry::{PLEDGE, costs, gateway, mixnode, new_registry, settings, turn_epoch};
use crate::support::{Client, nym, refused};
use crate::{parse, round_trip};

const DAY: u64 = 86_400;

#[tokio::test(flavor = "multi_thread")]
async fn the_published_client_stakes_locked_tokens() -> Result<()> {
    let localnet = &mut ChainProgram::start()?;
    let [admin, owner, staker] = new_registry(localnet).await?;
    let address = owner.address().to_string();
    // Two days of four are over.
    let now = u64::try_from(admin.get_current_block_timestamp().await?.unix_timestamp())?;
    let schedule = VestingSpecification::new(Some(now - 2 * DAY), Some(DAY), Some(4));
    admin.create_periodic_vesting_account(&address, None, Some(schedule), nym(2000), None, None).await?;
    admin.update_locked_pledge_cap(owner.address(), PledgeCap::Absolute(nym(2000).amount.into()), None).await?;

    let (node, signature) = mixnode(&owner).await?;
    owner.vesting_bond_mixnode(node, costs()?, signature, nym(PLEDGE), None).await?;
    owner.vesting_pledge_more(nym(50), None).await?;
    owner.vesting_update_mixnode_config(settings()?, None).await?;
    owner.vesting_update_mixnode_cost_params(costs()?, None).await?;
    owner.update_staking_address(Some(staker.address().to_string()), None).await?;
    staker.vesting_delegate_to_mixnode(1, nym(400), Some(address.clone()), None).await?;
    turn_epoch(&admin, &[1]).await?;
    owner.vesting_decrease_pledge(nym(20), None).await?;
    turn_epoch(&admin, &[]).await?;
    refused(owner.withdraw_vested_coins(nym(1001), None).await, "the rest is vesting")?;
    owner.withdraw_vested_coins(nym(100), None).await?;
    amounts(&owner, &address).await?;
    every_answer_keeps_its_json(localnet, &owner, &address).await?;

    owner.vesting_withdraw_operator_reward(None).await?;
    let as_operator = owner.get_spendable_reward_coins(&address).await?.amount;
    owner.vesting_withdraw_delegator_reward(1, None).await?;
    ensure!(as_operator > 0 && owner.get_historical_vesting_staking_reward(&address).await?.amount > as_operator);
    owner.vesting_undelegate_from_mixnode(1, None, None).await?;
    owner.vesting_unbond_mixnode(None).await?;
    turn_epoch(&admin, &[]).await?;
    ensure!(owner.get_staked_coins(&address).await? == nym(0));

    a_gateway_comes_and_goes(&admin, &owner, &address).await?;
    vested_stakes_become_their_owners(&admin, &owner, &address).await?;
    only_the_mixnet_contract_tracks(&owner, &address).await?;
    owner.vesting_transfer_ownership(admin.address().to_string(), None).await?;
    ensure!(owner.locked_coins(admin.address().as_ref(), None).await? == nym(1000));
    refused(VestingQueryClient::get_account(&owner, &address).await, "Account does not exist")
}

async fn amounts(user: &Client, address: &str) -> Result<()> {
    let (start, end) = (user.vesting_start_time(address).await?, user.vesting_end_time(address).await?);
    ensure!(end == start.plus_days(4));
    ensure!(user.vested_coins(address, Some(start.plus_days(1))).await? == nym(500));
    ensure!(user.vesting_coins(address, None).await? == nym(1000));
    ensure!(user.get_pledged_coins(address).await? == nym(230));
    ensure!(user.get_delegated_coins(address).await? == nym(400));
    ensure!(user.locked_coins(address, None).await? == nym(370));
    ensure!(user.spendable_coins(address, None).await? == nym(900));
    ensure!(user.get_spendable_vested_coins(address).await? == nym(900));
    ensure!(user.get_all_vesting_delegations().await?.len() == 1 && user.get_all_accounts_info().await?.len() == 1);
    ensure!(user.get_all_accounts_vesting_coins().await?[0].still_vesting == nym(1000).into());
    Ok(())
}

async fn every_answer_keeps_its_json(localnet: &ChainProgram, user: &Client, owner: &str) -> Result<()> {
    use QueryMsg::*;
    let contract = parse(&localnet.report.contracts["vesting"])?;
    let block_timestamp_secs = user.get_delegation_timestamps(owner, 1).await?.delegation_timestamps[0];
    same_json! { user, &contract;
        ContractBuildInformation: GetContractVersion {};
        cw2::ContractVersion: GetCW2ContractVersion {};
        vesting::AccountsResponse: GetAccountsPaged { start_next_after: None, limit: Some(1) };
        vesting::VestingCoinsResponse: GetAccountsVestingCoinsPaged { start_next_after: None, limit: None };
        Coin: LockedCoins { vesting_account_address: owner.into(), block_time: None };
        Coin: SpendableCoins { vesting_account_address: owner.into(), block_time: None };
        Coin: GetVestedCoins { vesting_account_address: owner.into(), block_time: None };
        Coin: GetVestingCoins { vesting_account_address: owner.into(), block_time: None };
        Timestamp: GetStartTime { vesting_account_address: owner.into() };
        Timestamp: GetEndTime { vesting_account_address: owner.into() };
        vesting::OriginalVestingResponse: GetOriginalVesting { vesting_account_address: owner.into() };
        Coin: GetHistoricalVestingStakingReward { vesting_account_address: owner.into() };
        Coin: GetSpendableVestedCoins { vesting_account_address: owner.into() };
        Coin: GetSpendableRewardCoins { vesting_account_address: owner.into() };
        Coin: GetDelegatedCoins { vesting_account_address: owner.into() };
        Coin: GetPledgedCoins { vesting_account_address: owner.into() };
        Coin: GetStakedCoins { vesting_account_address: owner.into() };
        Coin: GetWithdrawnCoins { vesting_account_address: owner.into() };
        vesting::Account: GetAccount { address: owner.into() };
        vesting::PledgeData: GetMixnode { address: owner.into() };
        Option<vesting::PledgeData>: GetGateway { address: owner.into() };
        vesting::Period: GetCurrentVestingPeriod { address: owner.into() };
        vesting::VestingDelegation: GetDelegation { address: owner.into(), mix_id: 1, block_timestamp_secs };
        Coin: GetTotalDelegationAmount { address: owner.into(), mix_id: 1 };
        vesting::DelegationTimesResponse: GetDelegationTimes { address: owner.into(), mix_id: 1 };
        vesting::AllDelegationsResponse: GetAllDelegations { start_after: None, limit: Some(1) };
    }
    Ok(())
}

async fn a_gateway_comes_and_goes(admin: &Client, owner: &Client, address: &str) -> Result<()> {
    let (gateway, signature) = gateway(owner).await?;
    owner.vesting_bond_gateway(gateway, signature, nym(PLEDGE), None).await?;
    owner.vesting_update_gateway_config(settings()?, None).await?;
    ensure!(owner.get_gateway_pledge(address).await?.is_some_and(|pledge| pledge.amount == nym(PLEDGE).into()));
    owner.vesting_unbond_gateway(None).await?;
    turn_epoch(admin, &[]).await?;
    ensure!(owner.get_gateway_pledge(address).await?.is_none());
    Ok(())
}

async fn vested_stakes_become_their_owners(admin: &Client, owner: &Client, address: &str) -> Result<()> {
    let (node, signature) = mixnode(owner).await?;
    owner.vesting_bond_mixnode(node, costs()?, signature, nym(PLEDGE), None).await?;
    owner.vesting_delegate_to_mixnode(3, nym(50), None, None).await?;
    turn_epoch(admin, &[]).await?;
    owner.migrate_vested_mixnode(None).await?;
    owner.migrate_vested_delegation(3, None).await?;
    ensure!(owner.get_withdrawn_coins(address).await? == nym(100 + PLEDGE + 50));
    Ok(())
}

async fn only_the_mixnet_contract_tracks(user: &Client, address: &str) -> Result<()> {
    for tracking in [
        user.vesting_track_reward(nym(1), address.to_owned(), None),
        user.vesting_track_decrease_pledge(address.to_owned(), nym(1), None),
        user.vesting_track_undelegation(address, 1, nym(1), None),
        user.vesting_track_unbond_mixnode(address, nym(1), None),
        user.vesting_track_unbond_gateway(address, nym(1), None),
    ] {
        refused(tracking.await, "only the mixnet contract")?;
    }
    Ok(())
}
