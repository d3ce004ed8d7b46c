//! From a client's start to its tunnel, on a localnet: the list of nodes, two registrations, a ticket for each, two handshakes.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use localnet::{Localnet, Setup};
use nym_vpnc::{Account, Home, Kind, ProxySettings, Settings, State, Status, Vpn, ticket_type};

use crate::Options;
use crate::row::{Row, median};

const PEOPLE: u32 = 5;

/// The median of people who have tickets, and have never connected.
pub async fn measure(options: &Options) -> Result<Row> {
    let setup = Setup { contracts: options.contracts.clone(), warp: true, enforce_zk_nyms: true, ..Setup::default() };
    let (network, mut seconds) = (localnet::mixing(setup).await?, Vec::new());
    for person in 0..PEOPLE {
        seconds.push(first_tunnel(&network, person).await?.as_secs_f64());
    }
    network.discard().await?;
    Ok(Row::figure("connecting on a localnet, with a ticket for each hop", median(seconds), "s"))
}

/// A new user, who has bought tickets for both hops.
pub async fn new_account(network: &Localnet, person: u32) -> Result<Account> {
    let home = Home::open(&network.path(&format!("vpn-{person}")))?.with_own_entries();
    let account = Account::open(home, network.details()?.into()).await?.at_once();
    account.set(&network.accounts.users[0].mnemonic.to_string())?;
    for kind in [Kind::Entry, Kind::Exit] {
        account.buy(ticket_type(kind), 1, &mut drop).await?;
    }
    Ok(account)
}

/// Opens a tunnel, with its SOCKS proxy at this port.
pub async fn connect(account: Account, port: u16) -> Result<(Vpn, Status)> {
    let proxy = ProxySettings { enabled: true, listen: ([127, 0, 0, 1], port).into() };
    let vpn = Vpn::start(account, Settings { proxy, ..Settings::default() }).await?;
    let mut news = vpn.status();
    let connected = news.wait_for(|status| matches!(status.state, State::Connected { .. }));
    let status = tokio::time::timeout(Duration::from_secs(60), connected).await.context("no tunnel comes")??.clone();
    Ok((vpn, status))
}

async fn first_tunnel(network: &Localnet, person: u32) -> Result<Duration> {
    let (account, began) = (new_account(network, person).await?, Instant::now());
    let (vpn, status) = connect(account, 0).await?;
    let elapsed = began.elapsed();
    vpn.disconnect().await;
    let Status { entry, exit, .. } = &status;
    ensure!([entry, exit].into_iter().flatten().filter(|hop| hop.tickets > 0).count() == 2, "it is unpaid: {status}");
    Ok(elapsed)
}
