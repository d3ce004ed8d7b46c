//! The published client of the metadata service. It opens ordinary sockets, so a port on loopback leads into each tunnel.

use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use nym_credentials_interface::TicketType;
use nym_http_api_client::Client;
use nym_wireguard::{Entry, Exit, Hop, Path, Settings, Side};
use nym_wireguard_private_metadata_client::WireguardMetadataApiClient;
use nym_wireguard_private_metadata_shared::{Request, Version, v1, v2};
use tokio::io::copy_bidirectional;
use tokio::net::TcpListener;

use crate::{Gateway, TICKET_BYTES, Tickets};

pub async fn both_hops_are_topped_up(entry: (&Gateway, Hop), exit: (&Gateway, Hop), tickets: &Tickets) -> Result<()> {
    let path = Path::start(entry.1, exit.1, Settings { patience: Duration::from_secs(60), ..Settings::default() })?;
    path.up().await.map_err(|hop| anyhow!("the {hop} is silent"))?;
    let (outer, inner) = (client::<Entry>(&path).await?, client::<Exit>(&path).await?);
    tops_up(&outer, entry.0, TicketType::V1WireguardEntry, tickets).await.context("entry")?;
    tops_up(&inner, exit.0, TicketType::V1WireguardExit, tickets).await.context("exit")?;

    let credential = tickets.next(TicketType::V1WireguardExit, entry.0).await?.into();
    let misdirected = inner.topup_bandwidth(&v2::TopUpRequest { credential }.try_into()?).await;
    ensure!(misdirected.is_err(), "the exit takes a ticket that is made out to the entry");
    let left = inner.available_bandwidth(&v1::AvailableBandwidthRequest {}.try_into()?).await?;
    is_worth(3, v1::AvailableBandwidthResponse::try_from(left)?.available_bandwidth)
}

/// In both versions; a ticket that comes twice counts once.
async fn tops_up(client: &Client, gateway: &Gateway, kind: TicketType, tickets: &Tickets) -> Result<()> {
    ensure!(client.version().await? == Version::V2);
    let left = client.available_bandwidth(&v2::AvailableBandwidthRequest {}.try_into()?).await?;
    is_worth(1, v2::AvailableBandwidthResponse::try_from(left)?.available_bandwidth)?;

    let request: Request = v2::TopUpRequest { credential: tickets.next(kind, gateway).await?.into() }.try_into()?;
    for _ in 0..2 {
        is_worth(2, v2::TopUpResponse::try_from(client.topup_bandwidth(&request).await?)?.available_bandwidth)?;
    }
    let request: Request = v1::TopUpRequest { credential: tickets.next(kind, gateway).await? }.try_into()?;
    is_worth(3, v1::TopUpResponse::try_from(client.topup_bandwidth(&request).await?)?.available_bandwidth)?;

    let request_type = v2::UpgradeModeCheckRequestType::UpgradeModeJwt { token: "a.b.c".into() };
    let mode = client.request_upgrade_mode_check(&v2::UpgradeModeCheckRequest { request_type }.try_into()?).await?;
    ensure!(!v2::UpgradeModeCheckResponse::try_from(mode)?.upgrade_mode);
    Ok(())
}

/// Less what handshakes have cost.
fn is_worth(tickets: i64, bytes: i64) -> Result<()> {
    ensure!((0..1_000_000).contains(&(tickets * TICKET_BYTES - bytes)), "{bytes} bytes for {tickets} tickets");
    Ok(())
}

async fn client<S: Side>(path: &Path) -> Result<Client> {
    let (listener, service) = (TcpListener::bind("127.0.0.1:0").await?, path.metadata::<S>());
    let client = Client::new_url(format!("http://{}", listener.local_addr()?), Some(Duration::from_secs(60)))?;
    tokio::spawn(async move {
        while let Ok((mut outside, _)) = listener.accept().await {
            let service = service.clone();
            tokio::spawn(async move { copy_bidirectional(&mut outside, &mut service.connect().await?).await });
        }
    });
    Ok(client)
}
