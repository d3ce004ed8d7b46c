//! `docs/protocol/vectors/dvpn.json`, which `common/vpn-requests` is tested with, is what the published crates write.

use std::collections::BTreeMap;

use anyhow::Result;
use nym_authenticator_requests::models::BandwidthClaim;
use nym_credentials_interface::{CredentialSpendingData, TicketType};
use nym_wireguard_private_metadata_shared::{Request, Response, v1, v2};
use serde_json::{from_value, to_value};

use crate::{TICKET_BYTES, pair_of};

/// Hex by name.
type Vectors = BTreeMap<String, String>;

#[test]
fn the_vectors_are_the_published_bytes() -> Result<()> {
    let mut stored: Vectors = serde_json::from_str(include_str!("../../../../../docs/protocol/vectors/dvpn.json"))?;
    let ticket = CredentialSpendingData::try_from_bytes(&hex::decode(&stored["ticket"])?)?;
    let mut written = Vectors::from([("ticket".into(), hex::encode(ticket.to_bytes()))]);
    write_authenticator(&mut written, &ticket)?;
    write_metadata(&mut written, &ticket)?;
    // Handshakes are random: those are recordings.
    stored.retain(|name, _| !name.starts_with("lp_"));
    assert!(stored == written, "the published crates write {written:?}");
    Ok(())
}

fn write_authenticator(vectors: &mut Vectors, ticket: &CredentialSpendingData) -> Result<()> {
    let (client, gateway) = (pair_of(&[2; 32].into()), pair_of(&[3; 32].into()));
    let (request_id, nonce, wg_port) = (300, 0x0102_0304_0506_0708, 51822);
    macro_rules! version {
        ($version:ident, $payment:expr $(, $upgrade_mode:expr)?) => {{
            use nym_authenticator_requests::$version::{
                registration::*, request::AuthenticatorRequest as Request, response::AuthenticatorResponse as Response,
                topup::TopUpMessage,
            };
            let mut write = |name, bytes| vectors.insert(format!("{}_{name}", stringify!($version)), hex::encode(bytes));
            let private_ips = IpPair::new("10.1.2.3".parse()?, "fc01::203".parse()?);
            let gateway_client = GatewayClient::new(client.private_key(), (*gateway.public_key()).into(), private_ips, nonce);
            let pub_key = gateway_client.pub_key;
            for (name, (request, _)) in [
                ("initial", Request::new_initial_request(InitMessage { pub_key })),
                ("final", Request::new_final_request(FinalMessage { gateway_client, credential: Some($payment) })),
                ("query", Request::new_query_request(pub_key)),
                ("top_up", Request::new_topup_request(TopUpMessage { pub_key, credential: ticket.clone() })),
            ] {
                write(name, Request { request_id, ..request }.to_bytes()?);
            }

            let gateway_data = GatewayClient::new(gateway.private_key(), pub_key.inner(), private_ips, nonce);
            let registered = RegisteredData { pub_key: gateway_data.pub_key, private_ips, wg_port };
            let pending = RegistrationData { nonce, gateway_data, wg_port };
            let left = RemainingBandwidthData { available_bandwidth: TICKET_BYTES };
            for (name, response) in [
                ("pending", Response::new_pending_registration_success(pending, request_id $(, $upgrade_mode)?)),
                ("registered", Response::new_registered(registered, request_id $(, $upgrade_mode)?)),
                ("remaining", Response::new_remaining_bandwidth(Some(left.clone()), request_id $(, $upgrade_mode)?)),
                ("topped_up", Response::new_topup_bandwidth(left, request_id $(, $upgrade_mode)?)),
            ] {
                write(name, response.to_bytes()?);
            }
        }};
    }
    version!(v5, ticket.clone());
    version!(v6, BandwidthClaim { credential: ticket.clone().into(), kind: TicketType::V1WireguardExit }, false);
    Ok(())
}

fn write_metadata(vectors: &mut Vectors, ticket: &CredentialSpendingData) -> Result<()> {
    let (available_bandwidth, upgrade_mode) = (TICKET_BYTES, false);
    let exchanges: [(&str, Request, Response); 4] = [
        (
            "metadata1_available",
            v1::AvailableBandwidthRequest {}.try_into()?,
            v1::AvailableBandwidthResponse { available_bandwidth }.try_into()?,
        ),
        (
            "metadata1_top_up",
            v1::TopUpRequest { credential: ticket.clone() }.try_into()?,
            v1::TopUpResponse { available_bandwidth }.try_into()?,
        ),
        (
            "metadata2_available",
            v2::AvailableBandwidthRequest {}.try_into()?,
            v2::AvailableBandwidthResponse { available_bandwidth, upgrade_mode }.try_into()?,
        ),
        (
            "metadata2_top_up",
            v2::TopUpRequest { credential: ticket.clone().into() }.try_into()?,
            v2::TopUpResponse { available_bandwidth, upgrade_mode }.try_into()?,
        ),
    ];
    for (name, request, response) in exchanges {
        for (suffix, mut body) in [("", to_value(request)?), ("_answer", to_value(response)?)] {
            vectors.insert(format!("{name}{suffix}"), hex::encode(from_value::<Vec<u8>>(body["inner"].take())?));
        }
    }
    Ok(())
}
