//! The published messages of the authenticator, carried by the published SDK.

use anyhow::{Context, Result, bail, ensure};
use futures::StreamExt;
use interop_quorum::LocalnetProgram;
use nym_credentials_interface::TicketType::V1WireguardEntry;
use nym_sdk::mixnet::{IncludedSurbs, MixnetClientBuilder, MixnetMessageSender, Recipient};

use crate::{Gateway, TICKET_BYTES, Tickets, new_secret, pair_of};

pub async fn registers_and_tops_up(network: &LocalnetProgram, gateway: &Gateway, tickets: &Tickets) -> Result<()> {
    let address: Recipient = gateway.authenticator.as_ref().context("no authenticator")?.address.parse()?;
    let details = serde_json::from_str(&network.description().await?)?;
    let mut client = MixnetClientBuilder::new_ephemeral().network_details(details).build()?.connect_to_mixnet().await?;

    // The versions have types of the same names, and nothing else in common.
    macro_rules! converse {
        ($version:ident, $payment:expr) => {{
            use nym_authenticator_requests::$version::registration::{FinalMessage, GatewayClient, InitMessage};
            use nym_authenticator_requests::$version::request::AuthenticatorRequest as Request;
            use nym_authenticator_requests::$version::response::{
                AuthenticatorResponse as Response, AuthenticatorResponseData as Data,
            };
            use nym_authenticator_requests::$version::topup::TopUpMessage;
            let mut ask = async |(request, id): (Request, u64)| {
                client.send_message(address, request.to_bytes()?, IncludedSurbs::new(20)).await?;
                let response = Response::from_reconstructed_message(&client.next().await.context("no answer")?)?;
                ensure!(response.id() == Some(id));
                Ok(response.data)
            };
            let own = pair_of(&new_secret());
            let pub_key = own.public_key().into();

            let answer = ask(Request::new_initial_request(InitMessage { pub_key })).await?;
            let Data::PendingRegistration(pending) = answer else { bail!("at first: {answer:?}") };
            let (offer, nonce) = (pending.reply.gateway_data, pending.reply.nonce);
            offer.verify(own.private_key(), nonce)?;

            let gateway_client = GatewayClient::new(own.private_key(), offer.pub_key.inner(), offer.private_ips, nonce);
            let last = FinalMessage { gateway_client, credential: Some($payment) };
            let answer = ask(Request::new_final_request(last)).await?;
            let Data::Registered(done) = answer else { bail!("with a ticket: {answer:?}") };
            ensure!(done.reply.pub_key == offer.pub_key && done.reply.private_ips == offer.private_ips);
            ensure!(done.reply.wg_port == gateway.wireguard.as_ref().context("no WireGuard")?.tunnel_port);

            let answer = ask(Request::new_query_request(pub_key)).await?;
            let Data::RemainingBandwidth(left) = answer else { bail!("for the balance: {answer:?}") };
            ensure!(left.reply.context("no balance")?.available_bandwidth == TICKET_BYTES);

            let credential = tickets.next(V1WireguardEntry, gateway).await?;
            let answer = ask(Request::new_topup_request(TopUpMessage { pub_key, credential })).await?;
            let Data::TopUpBandwidth(left) = answer else { bail!("for a top-up: {answer:?}") };
            ensure!(left.reply.available_bandwidth == 2 * TICKET_BYTES);
        }};
    }
    converse!(v6, tickets.claim(V1WireguardEntry, gateway).await?);
    converse!(v5, tickets.next(V1WireguardEntry, gateway).await?);
    client.disconnect().await;
    Ok(())
}
