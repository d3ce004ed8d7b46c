//! Keys and settings in their forms, stores put together by hand, and a route, all without a network.
//!
//! It prints the same each time, and the same with the published SDK. Its keys are known to everybody (RFC 8032 7.1, RFC 7748 6.1).
#![allow(clippy::print_stdout, reason = "an example")]

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use nym_crypto::hkdf::DerivationMaterial;
use nym_sdk::mixnet::{
    ClientKeys, LaneQueueLengths, MixnetClientStorage, NymTopology, OnDiskPersistent, Recipient, ReplyStorage, Socks5,
    StoragePaths, TransmissionLane, ed25519, x25519,
};
use rand::SeedableRng;
use rand::rngs::{OsRng, StdRng};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;

const IDENTITY: &str = "BbMQkQYZspmkytduTWvXEtc4mMURjsekJDvty2WtKeSb";
const ENCRYPTION: &str = "91e5r98drPSsxzLHWEa83gKyGgpSRcQezLWUNX656vaM";

#[derive(Serialize, Deserialize)]
struct Card {
    #[serde(with = "ed25519::bs58_ed25519_pubkey")]
    identity: ed25519::PublicKey,
    #[serde(with = "ed25519::vec_bs58_ed25519_pubkey")]
    gateways: Vec<ed25519::PublicKey>,
    #[serde(with = "x25519::serde_helpers::option_bs58_x25519_pubkey")]
    encryption: Option<x25519::PublicKey>,
}

#[tokio::main]
async fn main() -> Result<()> {
    let identity = ed25519::KeyPair::from(IDENTITY.parse::<ed25519::PrivateKey>()?);
    let encryption = x25519::KeyPair::from(ENCRYPTION.parse::<x25519::PrivateKey>()?);
    keys(&identity, &encryption)?;
    elsewhere(&identity, &encryption)?;
    seeded();
    stores().await?;
    let address = Recipient::new(*identity.public_key(), *encryption.public_key(), *identity.public_key());
    mistakes(&address.to_string());
    route(address)?;
    settings(address)?;
    ending().await?;

    let mut lanes = LaneQueueLengths::new();
    lanes.set(&TransmissionLane::General, Some(3));
    lanes.set(&TransmissionLane::ConnectionId(1), Some(4));
    lanes.set(&TransmissionLane::General, None);
    println!("lanes: {:?} of {}", lanes.get(&TransmissionLane::General), lanes.total());
    println!("all lanes at once: {:?}", lanes.lock().ok().context("poisoned")?.map);

    let mut config = nym_sdk::DebugConfig::default();
    let usual = config.validate();
    config.traffic.secondary_packet_size = Some(config.traffic.primary_packet_size);
    println!("valid settings: {usual}, {}", config.validate());
    let mut size = config.traffic.primary_packet_size;
    for next in ["extended32", "regular"] {
        let (parts, before) = ([size.header_size(), size.payload_overhead(), size.plaintext_size()], size);
        size = next.parse()?;
        println!("{before} {} packets: {} = {parts:?}, {}", config.traffic.packet_type, before.size(), before < size);
    }
    Ok(())
}

fn keys(identity: &ed25519::KeyPair, encryption: &x25519::KeyPair) -> Result<()> {
    let (public, theirs) = (*identity.public_key(), *encryption.public_key());
    println!("private keys: {} {}", identity.private_key(), encryption.private_key());
    forms("identity", identity)?;
    forms("encryption", encryption)?;
    forms("signature", &identity.private_key().sign(""))?;
    forms("card", &Card { identity: public, gateways: vec![public], encryption: Some(theirs) })?;

    let converted = identity.to_x25519();
    println!("converted: {} {} {}", converted.private_key(), converted.public_key(), public.to_x25519()?);
    println!("base64: {}", x25519::PublicKey::from_base64(&theirs.to_base64()).context("no key")?.to_base64());
    Ok(())
}

/// Keys in the hands of other crates.
fn elsewhere(identity: &ed25519::KeyPair, encryption: &x25519::KeyPair) -> Result<()> {
    let theirs = x25519::KeyPair::from(x25519::PrivateKey::from(x25519_dalek::StaticSecret::from([5; 32])));
    let shared = encryption.private_key().inner().diffie_hellman(theirs.public_key());
    println!(
        "shared: {} {}",
        hex(shared.as_bytes()),
        hex(&theirs.private_key().diffie_hellman(encryption.public_key()))
    );

    let folder = tempfile::tempdir()?;
    let files =
        nym_pemstore::KeyPairPath::new(folder.path().join("keys/private.pem"), folder.path().join("public.pem"));
    nym_pemstore::store_keypair(identity, &files)?;
    println!("file: {:?}", Vec::from_iter(std::fs::read_to_string(&files.private_key_path)?.lines()));
    let (same, other) = (
        nym_pemstore::load_keypair::<ed25519::KeyPair>(&files)?,
        nym_pemstore::load_keypair::<x25519::KeyPair>(&files),
    );
    println!("read: {} {}", same.public_key(), other.is_ok());
    Ok(())
}

/// Which part of an address is wrong, and how.
fn mistakes(address: &str) {
    let with = |old: &str, new: &str| address.replacen(old, new, 1);
    for wrong in [with("@", ""), with("", "0"), with(".", ".0"), with(".", ".1"), with("@", "@1")] {
        let error = format!("{:?}", wrong.parse::<Recipient>().err());
        let variants = error.split(['(', ' ']).filter(|word| word.starts_with(char::is_uppercase));
        println!("mistake: {:?}", Vec::from_iter(variants.skip(1).take(2).filter(|word| !word.ends_with(','))));
    }
}

/// Writes a value, reads it, and shows what is written of that.
fn forms<T: Serialize + DeserializeOwned>(name: &str, value: &T) -> Result<()> {
    let read: T = serde_json::from_str(&serde_json::to_string(value)?)?;
    println!("{name} in JSON: {}", serde_json::to_string(&read)?);
    let read: T = bincode::deserialize(&bincode::serialize(value)?)?;
    println!("{name} in bincode: {}", hex(&bincode::serialize(&read)?));
    Ok(())
}

/// The same seed gives the same address.
fn seeded() {
    let keys = ClientKeys::generate_new(&mut StdRng::from_seed([3; 32]));
    let (identity, encryption) = (keys.identity_keypair(), keys.encryption_keypair());
    println!("seeded: {} {} {}", identity.public_key(), json!(*identity)["index"], encryption.public_key());
    let identity = ed25519::PrivateKey::new(&mut StdRng::from_seed([3; 32]));
    let encryption = x25519::PrivateKey::new(&mut StdRng::from_seed([3; 32]));
    println!("seeded halves: {:.8} {:.8}", identity.public_key(), encryption.public_key());
}

/// Settings as a program keeps them in a file of its own.
fn settings(collector: Recipient) -> Result<()> {
    let config: nym_sdk::DebugConfig = serde_json::from_value(json!({
        "traffic": {"packet_type": "sphinx"},
        "gateway_connection": {"gateway_response_timeout": "1500ms"},
        "stats_reporting": {"provider_address": collector.to_string()},
    }))?;
    let config: nym_sdk::DebugConfig = bincode::deserialize(&bincode::serialize(&config)?)?;
    let tables: BTreeMap<String, BTreeMap<String, serde_json::Value>> = serde_json::from_value(json!(config))?;
    for (name, table) in tables {
        let values = table.iter().map(|(key, value)| match value.get("secs") {
            Some(secs) => format!("{key}={secs}+{}", value["nanos"]),
            None => format!("{key}={value}"),
        });
        println!("{name}: {}", values.collect::<Vec<_>>().join(" "));
    }
    Ok(())
}

/// Work that is done when the end comes is not lost.
async fn ending() -> Result<()> {
    let (token, (result, awaited)) = (nym_sdk::ShutdownToken::new(), tokio::sync::oneshot::channel());
    let mut work = Box::pin(token.run_until_cancelled(awaited));
    let waits = futures::poll!(&mut work).is_pending();
    result.send(7).ok().context("nobody waits")?;
    token.cancel();
    println!("at the end: {waits} {:?}", work.await);
    Ok(())
}

async fn stores() -> Result<()> {
    let folder = tempfile::tempdir()?;
    let paths = StoragePaths::new_from_dir(folder.path())?;
    let storage = OnDiskPersistent::new(
        paths.on_disk_key_storage_spec(),
        ReplyStorage::init(&paths.reply_surb_database_path).await?,
        paths.persistent_credential_storage().await?,
        paths.on_disk_gateway_details_storage().await?,
    );
    let material = DerivationMaterial::new([1; 32], 7, b"salt");
    let (made, store) =
        (ClientKeys::from_master_key(&mut OsRng, &material).ok().context("no keys")?, storage.key_store());
    made.persist_keys(store).await?;
    let loaded = ClientKeys::load_keys(store).await?;
    println!("derived: {} {}", loaded.identity_keypair().public_key(), store.load_identity_keypair()?.public_key());
    println!("its index: {}", json!(*made.identity_keypair())["index"]);
    println!("kept: {}", store.load_encryption_keypair()?.public_key() == made.encryption_keypair().public_key());
    Ok(())
}

/// Through one node in each layer.
fn route(recipient: Recipient) -> Result<()> {
    let mixnode = |id: u8| *ed25519::KeyPair::from_secret([id; 32], 0).public_key();
    let node = |id: u8, identity: ed25519::PublicKey| {
        let hostname = (id == 2).then_some("gateway.example");
        json!({
            "node_id": id, "mix_host": format!("10.0.0.{id}:1789"),
            "entry": {"ip_addresses": ["10.1.0.1", "10.1.0.2"], "clients_ws_port": 9000, "hostname": hostname},
            "identity_key": identity, "sphinx_key": x25519::PublicKey::from([id; 32]),
            "supported_roles": {"mixnode": true, "mixnet_entry": true, "mixnet_exit": false},
        })
    };
    let topology: NymTopology = serde_json::from_value(json!({
        "rewarded_set": {
            "epoch_id": 1, "entry_gateways": [4], "exit_gateways": [], "layer1": [3], "layer2": [1, 9], "layer3": [2], "standby": [],
        },
        "node_details": {
            "1": node(1, mixnode(1)), "2": node(2, mixnode(2)), "3": node(3, mixnode(3)), "4": node(4, recipient.gateway()),
        },
    }))?;
    for hop in topology.random_route_to_egress(&mut OsRng, recipient.gateway(), false).ok().context("no route")? {
        println!("hop: {} {}", hex(hop.address.as_bytes()), hex(hop.pub_key.as_bytes()));
    }
    let destination = Socks5::new(recipient.to_string()).get_provider_mix_address().as_sphinx_destination();
    println!("destination: {} {}", destination.address, hex(&destination.identifier));
    let ends =
        [(1, false), (1, true), (5, true)].map(|(id, any)| topology.egress_by_identity(mixnode(id), any).is_ok());
    println!("may end there: {ends:?}");
    for id in [1, 2] {
        let node = topology.egress_by_identity(mixnode(id), true).ok().context("no node")?;
        let pairs = [false, true].map(|no_hostname| node.ws_entry_address_with_fallback(true, no_hostname));
        println!("entry: {:?} {pairs:?}", node.ws_entry_address(false));
    }
    Ok(())
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
