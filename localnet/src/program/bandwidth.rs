//! What clients pay and gateways earn: a ticketbook is bought, a ticket of it spent at a gateway, and that is paid for it from the
//! deposits.

use std::time::Duration;

use nym_ecash::{TICKETBOOK_SIZE, TicketType};
use nym_sdk::mixnet::{DisconnectedMixnetClient, MixnetClientBuilder, MixnetMessageSender};
use tokio::time::Instant;

use super::messages::{client, next};
use crate::accounts::Account;
use crate::chain::DENOM;
use crate::error::LocalnetError;
use crate::network::{Localnet, until};
use crate::steps::Outcome;
use crate::words::nym;

/// How long the signers may take to have a ticket paid.
const PATIENCE: Duration = Duration::from_secs(60);
/// Whose node is the gateway. The first operator and the last one have their balances counted by other steps.
pub const GATEWAY: usize = 2;

/// A client without free bandwidth buys a ticketbook, pays with a ticket, and sends. The gateway is paid what the ticket is
/// worth, to the unit, unless it was paid less than a day ago, in an earlier run.
pub async fn pay(network: &Localnet, was_paid: bool) -> Result<((), Outcome), LocalnetError> {
    let Localnet { accounts, chain, quorum, .. } = network;
    let operator = &accounts.operators[GATEWAY].address;
    let price = quorum.ecash.default_deposit().await?.amount.u128();
    let (deposits, earned) = (deposited(network).await?, chain.balance(operator).await?);

    let mut client = paying(network, client(network)?, &accounts.users[2], GATEWAY).await?.connect_to_mixnet().await?;
    let mut wrong = Vec::new();
    client.send_plain_message(*client.nym_address(), "paid for").await?;
    if next(&mut client).await.is_none_or(|message| message.message != b"paid for") {
        wrong.push("a message that was paid for did not arrive".to_owned());
    }
    client.disconnect().await;
    if was_paid {
        return Ok(((), Outcome::of(&wrong, "a ticket was spent; gateways redeem once a day")));
    }

    let worth = price / u128::from(TICKETBOOK_SIZE);
    let is_paid = || async { Ok(chain.balance(operator).await? == earned + worth) };
    if !until(Instant::now() + PATIENCE, is_paid).await? {
        let (expected, has) = (earned + worth, chain.balance(operator).await?);
        wrong.push(format!("the gateway's account should have {expected}{DENOM} and has {has}{DENOM}"));
    }
    let total = deposited(network).await?;
    if total != deposits + price {
        wrong.push(format!("deposits and payouts should total {}{DENOM} and are {total}{DENOM}", deposits + price));
    }
    let role = &accounts.operators[GATEWAY].role;
    Ok(((), Outcome::of(&wrong, format!("{} from the deposits to {role} for a ticket", nym(worth)))))
}

/// A client that pays this gateway with tickets that it has just bought. It skips the wait, which is 30 minutes with `--once`.
pub async fn paying(
    network: &Localnet,
    builder: MixnetClientBuilder,
    payer: &Account,
    gateway: usize,
) -> Result<DisconnectedMixnetClient, LocalnetError> {
    let gateway = bs58::encode(network.nodes[gateway].identity()).into_string();
    let client = builder.request_gateway(gateway).enable_credentials_mode().build()?;
    let words = payer.mnemonic.to_string();
    client.create_bandwidth_client(words, TicketType::V1MixnetEntry).await?.acquire_now().await?;
    Ok(client)
}

/// What the contract holds and has paid out, together. Other gateways can be paid at any moment.
async fn deposited(Localnet { chain, quorum, .. }: &Localnet) -> Result<u128, LocalnetError> {
    loop {
        let (paid, held) = (quorum.ecash.pool().await?.total_paid, chain.balance(quorum.ecash.address()).await?);
        if paid == quorum.ecash.pool().await?.total_paid {
            return Ok(held + paid.amount.u128());
        }
    }
}
