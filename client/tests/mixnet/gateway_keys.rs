//! Which keys a client shows to which gateway.

use std::fs;
use std::path::Path;

use futures::StreamExt;
use mixnet_rig::{TestMixnet, quiet};
use nym_client_core::{encryption_at, identity_at};
use nym_files::ED25519;
use nym_node_requests::ClientMessage;
use nym_sdk::mixnet::{
    ClientKeys, DerivationMaterial, Ephemeral, KeyStore, MixnetClientBuilder, MixnetClientStorage, MixnetMessageSender,
    NodeIdentity, NymTopology, OnDiskPersistent, Recipient, StoragePaths, ed25519, x25519,
};
use nym_topology::HardcodedTopologyProvider;
use rand::rngs::OsRng;
use tokio::net::TcpListener;

use crate::embedding::nodes;
use crate::in_time;

const SCOPE: &str = "private_identity.pem.scope";

async fn two_gateways() -> (TestMixnet, [NodeIdentity; 2]) {
    let network = in_time(TestMixnet::start(2)).await;
    let gateways = [3, 4].map(|place| NodeIdentity::from_bytes(&network.nodes[place].identity()).unwrap());
    (network, gateways)
}

async fn stored_in(folder: &Path) -> MixnetClientBuilder<OnDiskPersistent> {
    let paths = StoragePaths::new_from_dir(folder).unwrap();
    quiet().set_storage(paths.initialise_default_persistent_storage().await.unwrap())
}

async fn visit<S: MixnetClientStorage>(
    network: &TestMixnet,
    builder: MixnetClientBuilder<S>,
    gateway: NodeIdentity,
) -> Recipient {
    let client = in_time(network.connect(builder.request_gateway(gateway.to_string()))).await.unwrap();
    let address = *client.nym_address();
    address.identity().verify(b"text", &client.sign(b"text")).unwrap();
    client.disconnect().await;
    address
}

fn address_of(keys: &ClientKeys, gateway: NodeIdentity) -> Recipient {
    Recipient::new(*keys.identity_keypair().public_key(), *keys.encryption_keypair().public_key(), gateway)
}

fn share_a_key(one: &Recipient, other: &Recipient) -> bool {
    one.identity() == other.identity() || one.encryption_key() == other.encryption_key()
}

/// Hangs up on a client that registers, and returns the identity that it has shown.
async fn refuse(listener: &TcpListener) -> Vec<u8> {
    let mut socket = tokio_tungstenite::accept_async(listener.accept().await.unwrap().0).await.unwrap();
    let frame = socket.next().await.unwrap().unwrap();
    let ClientMessage::HandshakePayload(hello) = ClientMessage::from_json(frame.to_text().unwrap()).unwrap() else {
        panic!("no registration: {frame}")
    };
    hello.data[..32].to_vec()
}

/// By Python's hmac. Other bytes would change the addresses of stored clients.
#[test]
fn derived_keys_are_pinned() {
    let gateway: NodeIdentity = "9QvtmHsh81vgxSE8eJj9TncHuzR9YRtya3CpyHWL5ZYy".parse().unwrap();
    let identity = identity_at(&ed25519::KeyPair::from_private(&[1; 32]), gateway);
    let encryption = encryption_at(&x25519::PrivateKey::from_secret([2; 32]).into(), gateway);
    assert_eq!(identity.private_key().to_bytes()[..8], [165, 189, 39, 36, 4, 48, 206, 150]);
    assert_eq!(encryption.private_key().to_bytes()[..8], [175, 100, 29, 19, 157, 230, 62, 191]);
}

#[tokio::test]
async fn the_stored_keys_are_shown_only_to_the_first_gateway_that_accepts() {
    let ((network, [tried, first]), listener) = (two_gateways().await, TcpListener::bind("127.0.0.1:0").await.unwrap());
    let all = nodes(&network).await;
    let mut changed = Vec::from_iter(all.nodes().cloned());
    let entry = changed.iter_mut().find(|node| node.identity_key == tried).unwrap().entry.as_mut().unwrap();
    entry.clients_ws_port = listener.local_addr().unwrap().port();
    let provider =
        HardcodedTopologyProvider::new(NymTopology::new(all.metadata(), all.rewarded_set().clone(), changed));

    for makes_keys_first in [false, true] {
        let storage = Ephemeral::new();
        let builder = || quiet().set_storage(storage.clone());
        let trying = builder().custom_topology_provider(Box::new(provider.clone())).request_gateway(tried.to_string());
        let client = trying.with_gateway_fallback(true).build().unwrap();
        if makes_keys_first {
            client.setup_client_keys().await.unwrap();
        }
        let earlier = storage.key_store().load_keys().await.ok();
        let (client, shown) = tokio::join!(in_time(client.connect_to_mixnet()), in_time(refuse(&listener)));
        let (client, keys) = (client.unwrap(), earlier.or(storage.key_store().load_keys().await.ok()).unwrap());
        let address = *client.nym_address();
        assert_eq!(address, address_of(&keys, first));
        assert_ne!(shown, address.identity().to_bytes());
        client.disconnect().await;

        let mut moved = in_time(network.connect(builder().request_gateway(tried.to_string()))).await.unwrap();
        assert!(!share_a_key(moved.nym_address(), &address));
        moved.send_plain_message(*moved.nym_address(), "to derived keys").await.unwrap();
        assert_eq!(in_time(moved.next()).await.unwrap().message, b"to derived keys");
        assert_eq!(visit(&network, builder(), first).await, address);
    }
}

#[tokio::test]
async fn supplied_keys_are_used_at_every_gateway() {
    let ((network, gateways), folder) = (two_gateways().await, tempfile::tempdir().unwrap());
    let (in_memory, keys) = (Ephemeral::new(), ClientKeys::generate_new(&mut OsRng));
    in_memory.key_store().store_keys(&keys).await.unwrap();
    let pem = ED25519.private_pem(&keys.identity_keypair().private_key().to_bytes());
    nym_files::write_private(&folder.path().join("private_identity.pem"), pem.as_bytes()).unwrap();
    let (derived, material) = (Ephemeral::new(), DerivationMaterial::new("secret", 1, b"salt"));
    let of_material = ClientKeys::from_master_key(&mut OsRng, &material).unwrap().identity_keypair();

    for gateway in gateways {
        let address = address_of(&keys, gateway);
        assert_eq!(visit(&network, quiet().set_storage(in_memory.clone()), gateway).await, address);
        assert_eq!(visit(&network, stored_in(folder.path()).await, gateway).await.identity(), address.identity());
        let builder = quiet().set_storage(derived.clone()).with_derivation_material(material.clone());
        assert_eq!(visit(&network, builder, gateway).await.identity(), of_material.public_key());
    }
}

#[tokio::test]
async fn a_folder_without_a_record_keeps_its_address_and_has_another_at_a_new_gateway() {
    let ((network, [old, new]), folder) = (two_gateways().await, tempfile::tempdir().unwrap());
    let (paths, scope) = (StoragePaths::new_from_dir(folder.path()).unwrap(), folder.path().join(SCOPE));
    let at = async |gateway: NodeIdentity| visit(&network, stored_in(folder.path()).await, gateway).await;
    let at_old = at(old).await;
    fs::remove_file(&scope).unwrap();
    assert_eq!(at(old).await, at_old);
    let at_new = at(new).await;
    assert!(!share_a_key(&at_old, &at_new));

    // As after a crash between the record and the registration.
    fs::remove_file(&paths.gateway_registrations).unwrap();
    assert_eq!([at(new).await, at(old).await], [at_new, at_old]);

    fs::write(&scope, "damaged").unwrap();
    let refusal = network.connect(stored_in(folder.path()).await).await.unwrap_err().to_string();
    assert!(refusal.contains(SCOPE), "{refusal}");

    // An application declares the keys of such a folder its own by storing them.
    fs::remove_file(&scope).unwrap();
    fs::remove_file(&paths.gateway_registrations).unwrap();
    at(old).await;
    fs::remove_file(&scope).unwrap();
    let store = paths.on_disk_key_storage_spec();
    let keys = store.load_keys().await.unwrap();
    store.store_keys(&keys).await.unwrap();
    assert_eq!(at(new).await, address_of(&keys, new));
}
