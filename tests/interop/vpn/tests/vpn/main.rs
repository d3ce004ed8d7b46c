//! `nym-lp`, `nym-registration-common`, `nym-authenticator-requests` and `nym-wireguard-private-metadata-client`, unmodified,
//! at gateways of ours, with tickets that the published code buys from our quorum. Only WireGuard itself is ours here.

mod authenticator;
mod lewes;
mod metadata;
mod vectors;

use std::time::Duration;

use anyhow::{Context, Result, bail};
use interop_quorum::{LocalnetProgram, controller, pay};
use nym_api_requests::models::described::v2::NymNodeDataV2 as Gateway;
use nym_authenticator_requests::models::BandwidthClaim;
use nym_bandwidth_controller::BandwidthController;
use nym_credential_storage::ephemeral_storage::EphemeralStorage;
use nym_credentials_interface::{CredentialSpendingData, TicketType};
use nym_crypto::asymmetric::x25519;
use nym_validator_client::client::NymApiClientExt;
use nym_wireguard::StaticSecret;

const TICKET_BYTES: i64 = 500_000_000;

#[tokio::test(flavor = "multi_thread")]
async fn published_clients_register_and_pay() -> Result<()> {
    let network = LocalnetProgram::start()?;
    tokio::time::timeout(Duration::from_secs(300), Box::pin(register_and_pay(&network))).await?
}

async fn register_and_pay(network: &LocalnetProgram) -> Result<()> {
    let nodes = network.nym_api()?.get_all_described_nodes_v2().await?;
    let [entry, exit, ..] = &nodes[..] else { bail!("the directory lists {} nodes", nodes.len()) };
    let (entry, exit) = (&entry.description, &exit.description);
    let tickets = Tickets::buy(network).await.context("purchase")?;

    lewes::suites_are_as_announced(entry).await.context("handshakes")?;
    let (outer, inner) = lewes::both_hops_are_registered(entry, exit, &tickets).await.context("registration")?;
    lewes::only_the_owner_changes_a_psk(entry, &outer).await.context("a known key")?;
    metadata::both_hops_are_topped_up((entry, outer), (exit, inner), &tickets).await.context("metadata")?;
    authenticator::registers_and_tops_up(network, entry, &tickets).await.context("authenticator")
}

/// A book for entries and one for exits.
struct Tickets(BandwidthController<EphemeralStorage>);

impl Tickets {
    async fn buy(network: &LocalnetProgram) -> Result<Self> {
        let controller = controller(EphemeralStorage::default(), network.nyxd("user-3")?, b"interop vpn").await?;
        for kind in [TicketType::V1WireguardEntry, TicketType::V1WireguardExit] {
            controller.fetch_ticketbook(kind).await?;
        }
        Ok(Self(controller))
    }

    async fn next(&self, kind: TicketType, gateway: &Gateway) -> Result<CredentialSpendingData> {
        pay(&self.0, kind, gateway.host_information.keys.ed25519.to_bytes(), 1).await
    }

    async fn claim(&self, kind: TicketType, gateway: &Gateway) -> Result<BandwidthClaim> {
        Ok(self.next(kind, gateway).await?.try_into()?)
    }
}

fn new_secret() -> StaticSecret {
    rand::random::<[u8; 32]>().into()
}

fn pair_of(secret: &StaticSecret) -> x25519::KeyPair {
    x25519::PrivateKey::from(secret.clone()).into()
}
