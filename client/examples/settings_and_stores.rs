//! The usual changes to a client's settings, what its stores hold, and bundles of IP packets, all without a network.
//!
//! It prints the same each time, and the same with the published SDK. `published_core` is what a program calls
//! `nym-client-core`; in this package that name is taken.
#![allow(clippy::print_stdout, reason = "an example")]

use anyhow::{Context, Result};
use nym_credentials::IssuanceTicketBook;
use nym_credentials::ecash::bandwidth::serialiser::VersionedSerialise;
use nym_credentials_interface::{Base58, TicketType, WithdrawalRequest};
use nym_gateway_requests::SharedSymmetricKey;
use nym_ip_packet_requests::codec::{IprPacket, MultiIpPacketCodec};
use nym_sdk::mixnet::{AnonymousSenderTag, CombinedReplyStorage, ed25519};
use nym_sphinx::anonymous_replies::requests::ReplyMessage;
use nym_sphinx::message::NymMessage;
use nym_sphinx::params::{PacketSize, SphinxKeyRotation};
use nym_sphinx_anonymous_replies::ReplySurb;
use nym_statistics_common::types::SessionType;
use published_core::config::disk_persistence::ClientKeysPaths;
use published_core::config::{Config, ForgetMe};
use serde_json::json;
use tokio_util::bytes::BytesMut;
use tokio_util::codec::{Decoder, Encoder};

fn main() -> Result<()> {
    settings()?;
    key_files()?;
    gateway_key()?;
    reply_blocks()?;
    bundles()?;
    let packets = |len| {
        NymMessage::new_reply(ReplyMessage::new_data_message(vec![0; len])).required_packets(PacketSize::default())
    };
    println!("reply blocks for answers: {:?}", [0, 1601, 1603, 1_000_000].map(packets));
    purchase()?;
    for kind in (0..=4).filter_map(|number| TicketType::try_from_encoded(number).ok()) {
        println!("ticket {}: {kind}, {} bytes", kind.encode(), kind.to_repr().bandwidth_value());
    }
    Ok(())
}

fn settings() -> Result<()> {
    let usual = Config::new("me", "1").with_custom_nym_apis(vec!["http://127.0.0.1:1".parse()?]);
    let mut config = usual.clone().with_forget_me(ForgetMe::new_stats()).with_disabled_topology_refresh(true);
    config.set_custom_version("2");
    println!("{} {} {}", config.get_id(), config.client.version, config.get_nym_api_endpoints()[0]);
    println!("{} {:?}", config.get_disabled_credentials_mode(), config.debug.forget_me);

    for modes in 0..16 {
        let (mut config, [no_poisson, medium, fast, no_cover]) =
            (usual.clone(), [1, 2, 4, 8].map(|bit| modes & bit != 0));
        if let Err(error) = config.try_apply_traffic_modes(no_poisson, medium, fast, no_cover) {
            println!("modes {modes:04b}: {error:?}");
            continue;
        }
        let (traffic, cover) = (config.debug.traffic, config.debug.cover_traffic);
        let delays = [
            traffic.average_packet_delay,
            config.debug.acknowledgements.average_ack_delay,
            traffic.message_sending_average_delay,
            cover.loop_cover_traffic_average_delay,
        ];
        let off = [traffic.disable_main_poisson_packet_distribution, cover.disable_loop_cover_traffic_stream];
        println!("modes {modes:04b}: {delays:?} {off:?} {}", json!(traffic.secondary_packet_size));
    }

    let mut sizes = Vec::from_iter([1, 3, 4, 5, 9].into_iter().filter_map(|number| PacketSize::try_from(number).ok()));
    sizes.sort();
    println!(
        "sizes: {:?}",
        Vec::from_iter(sizes.into_iter().map(|size| (size as u8, size.as_extended_size().is_some())))
    );
    println!("sessions: {:?}", ["Vpn", "vpn"].map(SessionType::from_string));
    Ok(())
}

fn key_files() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let paths = ClientKeysPaths::new_base(folder.path());
    println!("key files: {}", paths.any_file_exists());
    for file in [paths.ack_key(), &paths.encryption_key_pair_path().private_key_path, paths.public_identity_key()] {
        std::fs::write(file, "")?;
        println!("key files: {:?}", paths.any_file_exists_and_return().context("none")?.file_name());
    }
    Ok(())
}

fn gateway_key() -> Result<()> {
    let key =
        SharedSymmetricKey::try_from_base58_string(SharedSymmetricKey::try_from_bytes(&[7; 32])?.to_base58_string())?;
    let kept: SharedSymmetricKey = bincode::deserialize(&bincode::serialize(&key)?)?;
    println!("gateway key: {} {} {:?}", kept == key, json!(key), key.digest());
    let nonce = [1; 12].into();
    let sealed = key.encrypt(b"hello", &nonce)?;
    println!("sealed: {sealed:?} {:?}", kept.decrypt(&sealed, &nonce)?);
    println!("under another nonce: {}", kept.decrypt(&sealed, &key.random_nonce()).is_ok());
    Ok(())
}

/// Two are kept back. These lead nowhere: a key, a header, a first hop, and the seeds of four hops.
fn reply_blocks() -> Result<()> {
    let (storage, sender) = (CombinedReplyStorage::new(2, 9), AnonymousSenderTag::from_bytes([1; 16]));
    let (blocks, mut bytes) = (storage.surbs_storage(), [0; 16 + 348 + 32 + 4 * 16]);
    bytes[16 + 348] = 4;
    println!("asked of a stranger: {:?}", blocks.increment_pending_reception(&sender, 5));
    for number in 0..4 {
        bytes[0] = number;
        let block = ReplySurb::from_bytes(&bytes)?;
        storage.key_storage().insert_multiple(vec![*block.encryption_key()]);
        println!("its key is named {:?}", &block.encryption_key().compute_digest()[..4]);
        blocks.insert_fresh_surbs(&sender, [block.with_key_rotation(SphinxKeyRotation::OddRotation)]);
    }
    let asked = [blocks.increment_pending_reception(&sender, 5), blocks.decrement_pending_reception(&sender, 2)];
    println!("asked: {asked:?} {}", blocks.pending_reception(&sender));

    let (three, two) = (blocks.get_reply_surbs(&sender, 3), blocks.get_reply_surbs(&sender, 2));
    println!("taken: {} {}, {}", three.0.is_some(), three.1, two.1);
    blocks.re_insert_reply_surbs(&sender, two.0.context("two are to spare")?);
    while let (Some(block), left) = blocks.get_reply_surb(&sender) {
        let block = nym_sphinx_anonymous_replies::ReplySurbWithKeyRotation::from(block);
        println!("block {}, {left} left", block.encryption_key().as_bytes()[0]);
    }
    Ok(())
}

/// One that is long past.
fn purchase() -> Result<()> {
    let (deposit_key, last_day) = (ed25519::PrivateKey::from_bytes(&[2; 32])?, time::Date::from_ordinal_date(2024, 7)?);
    let pending = IssuanceTicketBook::new_with_expiration(9, "secret", deposit_key, TicketType::V1MixnetExit, last_day);
    println!("purchase of {}: {:?}", pending.ecash_pubkey_bs58(), pending.pack().data);
    let data = pending.prepare_for_signing();
    let body = json!(pending.create_blind_sign_request_body(&data));
    let request = WithdrawalRequest::try_from_bs58(data.withdrawal_request.to_bs58())?;
    let signed = IssuanceTicketBook::request_plaintext(&request, pending.deposit_id());
    let is_signed = body["signature"] == json!(pending.identity_key().sign(signed));
    println!(
        "its request: {} {} {is_signed}, outdated {}",
        body["deposit_id"],
        body["ticketbook_type"],
        pending.check_expiration_date()
    );
    Ok(())
}

fn bundles() -> Result<()> {
    let (mut codec, mut all, mut written) = (MultiIpPacketCodec::new(), BytesMut::new(), Vec::new());
    let packets = [2000, 700, 796, 0, 3000, 1].map(|len| IprPacket::from(vec![0; len]));
    for packet in packets.into_iter().chain([IprPacket::Flush, IprPacket::Flush]) {
        codec.encode(packet, &mut all)?;
        written.push(all.len());
    }
    all.truncate(all.len() - 1);
    let read = Vec::from_iter(std::iter::from_fn(|| Some(codec.decode(&mut all).ok()??.as_bytes().len())));
    println!("bundles: {written:?}, read {read:?}, {} bytes left", all.len());
    Ok(())
}
