//! Who has how much when the network begins.

use nym_mixnet_contract::constants::NYM;
use nyxd_client::AccountId;

use crate::accounts::Account;
use crate::chain::{DENOM, coin};
use crate::error::LocalnetError;
use crate::network::Localnet;
use crate::parameters::{delegation, pledge};
use crate::steps::Outcome;
use crate::words::nym;

/// Money for fees, for each account that sends.
pub const FEES: u128 = 1000 * NYM;
/// The rewarder's fees: rewarding hundreds of nodes an hour for a year.
const REWARDER_FEES: u128 = 100_000 * NYM;
/// For whoever tries the network.
const USER_FUNDS: u128 = 1_000_000 * NYM;
/// Receivers in one transaction.
const RECEIVERS_AT_ONCE: usize = 300;

/// Gives every account what it needs.
pub async fn fund(network: &Localnet) -> Result<((), Outcome), LocalnetError> {
    let accounts = &network.accounts;
    let mut wanted: Vec<(&Account, u128)> = vec![(&accounts.rewarder, REWARDER_FEES)];
    wanted.push((&accounts.custodian, FEES));
    wanted.extend(accounts.admins.iter().map(|account| (account, FEES)));
    wanted.extend(accounts.placeholders.iter().map(|account| (account, 1)));
    wanted.extend(accounts.signers.iter().map(|account| (account, REWARDER_FEES)));
    wanted.extend(accounts.providers.iter().map(|account| (account, FEES)));
    wanted.extend(accounts.users.iter().map(|account| (account, USER_FUNDS)));
    wanted.extend(accounts.operators.iter().enumerate().map(|(index, account)| (account, pledge(index) + FEES)));
    for (number, delegator) in accounts.delegators.iter().enumerate() {
        let stakes: u128 = (0..accounts.operators.len())
            .filter(|index| index % accounts.delegators.len() == number)
            .map(|index| delegation(network.setup.params, index))
            .sum();
        wanted.push((delegator, stakes + FEES));
    }
    let wrong = open_accounts(network, &wanted).await?;
    Ok(((), Outcome::of(&wrong, format!("{} accounts", wanted.len()))))
}

/// Funds those that have no account yet; an earlier run on the same home has funded the others. Returns what reads back wrong.
pub(crate) async fn open_accounts(
    network: &Localnet,
    wanted: &[(&Account, u128)],
) -> Result<Vec<String>, LocalnetError> {
    let Localnet { chain, accounts, .. } = network;
    let mut missing = Vec::new();
    for (account, amount) in wanted {
        if network.queries().account(&account.address).await?.is_none() {
            missing.push((account.address.clone(), vec![coin(*amount)]));
        }
    }
    let master = network.client(&accounts.master);
    for receivers in missing.chunks(RECEIVERS_AT_ONCE) {
        master.multi_send(receivers, "localnet funding").await?;
    }

    let mut wrong = Vec::new();
    for (address, coins) in &missing {
        let balance = chain.balance(address).await?;
        if balance != coins[0].amount.u128() {
            wrong.push(format!("{address} has {balance}{DENOM} instead of {}", coins[0]));
        }
    }
    Ok(wrong)
}

/// Gives an account money for fees. Only if the master has none left is it created, which a history reports as a difference.
pub async fn give(network: &Localnet, receiver: &AccountId, amount: u128) -> Result<(), LocalnetError> {
    let master = &network.accounts.master;
    if network.chain.balance(&master.address).await? < amount + NYM {
        return network.chain.credit(receiver, amount).await;
    }
    Ok(network.client(master).send(receiver, vec![coin(amount)], "fees").await.map(drop)?)
}

/// Sends the mixnet contract what it pays rewards from.
pub(crate) async fn fund_pool(network: &Localnet) -> Result<((), Outcome), LocalnetError> {
    let Localnet { chain, accounts, mixnet, setup, .. } = network;
    let pool = mixnet.rewarding_params().await?.interval.reward_pool;
    let promised = pool.to_uint_ceil().u128();
    // Nodes bond after this step, so it is done if one has.
    if chain.sent_by(&accounts.operators[0].address).await? > 0 {
        let held = chain.balance(mixnet.address()).await?;
        return Ok(((), Outcome::held(format!("{}, and the contract holds {}", nym(promised), nym(held)))));
    }
    if chain.balance(mixnet.address()).await? == 0 {
        let amount = setup.pool_funding.unwrap_or(promised);
        network.client(&accounts.master).send(mixnet.address(), vec![coin(amount)], "reward pool").await?;
    }
    let held = chain.balance(mixnet.address()).await?;
    let outcome = if held >= promised {
        Outcome::held(nym(promised))
    } else {
        Outcome::broken(format!("the reward pool is {promised}{DENOM}, but the contract holds {held}{DENOM}"))
    };
    Ok(((), outcome))
}
