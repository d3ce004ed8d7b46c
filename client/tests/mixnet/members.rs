//! Members of the published types, where the example `keys_and_routes` does not show them or ours do more.

use std::collections::BTreeSet;

use mixnet_rig::{TestMixnet, quiet};
use nym_credentials::{IssuanceTicketBook, day_of};
use nym_credentials_interface::{Base58, BlindedSignature, TicketType};
use nym_ecash::{
    CoinIndexProof, DealtKeys, PreparedKey, SecretKeyAuth, issue, sign_coin_indices, sign_expiration_dates, verify,
};
use nym_ecash_time::ecash_today_date;
use nym_ip_packet_requests::v8::request::{Protocol, ServiceProviderType};
use nym_sdk::mixnet::{NymTopology, OnDiskPersistent, Socks5, StoragePaths, ed25519, x25519};
use nym_sdk::{ClientCoreError, Error};
use nym_sphinx::params::PacketType;
use nym_topology::{EpochRewardedSet, NymRouteProvider, NymTopologyError, Role, RoutingNode, SupportedRoles};
use rand::rngs::OsRng;
use serde_json::{Value, from_value, json};
use zeroize::Zeroize;

use crate::in_time;

#[test]
fn keys_are_read_as_text_too_and_checked() {
    let (mut identity, encryption) = (ed25519::KeyPair::new(&mut OsRng), x25519::KeyPair::new(&mut OsRng));
    let (public, theirs) = (*identity.public_key(), *encryption.public_key());
    assert_eq!(public, from_value(json!(public.to_string())).unwrap());
    assert_eq!(theirs, from_value(json!(theirs.to_string())).unwrap());
    for broken in [json!(""), json!("0"), json!("z".repeat(99)), json!(vec![9; 31]), json!(vec![9; 99]), json!(9)] {
        from_value::<x25519::PublicKey>(broken).unwrap_err();
    }

    let mismatched = |mut pair: Value| {
        pair["private_key"] = json!(vec![9; 32]);
        pair
    };
    from_value::<ed25519::KeyPair>(mismatched(json!(identity))).unwrap_err();
    from_value::<x25519::KeyPair>(mismatched(json!(encryption))).unwrap_err();

    identity.zeroize();
    assert_eq!(identity.private_key().to_bytes(), [0; 32]);
}

#[tokio::test]
async fn a_storage_of_parts_is_locked_by_its_client_and_names_gateways_as_text() {
    let (network, folder) = (in_time(TestMixnet::start(1)).await, tempfile::tempdir().unwrap());
    let paths = StoragePaths::new_from_dir(folder.path()).unwrap();
    let connect = async || {
        let storage = OnDiskPersistent::new(
            paths.on_disk_key_storage_spec(),
            paths.default_persistent_fs_reply_backend().await?,
            paths.persistent_credential_storage().await?,
            paths.on_disk_gateway_details_storage().await?,
        );
        quiet().network_details(network.details().into()).set_storage(storage).build()?.connect_to_mixnet().await
    };
    let client = in_time(connect()).await.unwrap();
    assert!(matches!(in_time(connect()).await, Err(Error::ClientCoreError(ClientCoreError::StorageInUse(_)))));

    let file: Value = serde_json::from_slice(&std::fs::read(&paths.gateway_registrations).unwrap()).unwrap();
    let gateway = json!(client.nym_address().gateway().to_string());
    assert_eq!([&file["active"], &file["gateways"][0]["gateway"]], [&gateway; 2]);
}

#[test]
fn routes_take_every_node_of_a_layer_or_the_one_under_test() {
    let node = |id: u8| RoutingNode {
        node_id: id.into(),
        mix_host: ([10, 0, 0, id], 1789).into(),
        entry: None,
        identity_key: *ed25519::KeyPair::from_secret([id; 32], 0).public_key(),
        sphinx_key: [id; 32].into(),
        supported_roles: SupportedRoles { mixnode: true, mixnet_entry: true, mixnet_exit: false },
    };
    let roles =
        EpochRewardedSet { layer1: [1].into(), layer2: [2, 3].into(), layer3: [4].into(), ..Default::default() };
    let mut routes = NymRouteProvider::from(NymTopology::new_empty(roles).with_additional_nodes((1..=5).map(node)));
    assert!(!routes.topology.is_minimally_routable(), "it has no gateway");
    let roles = EpochRewardedSet { entry_gateways: [5].into(), exit_gateways: [5].into(), ..Default::default() };
    assert_eq!(
        NymTopology::new_empty(roles)
            .with_additional_nodes([node(5)].into_iter())
            .nodes_with_role(Role::ExitGateway)
            .count(),
        1
    );
    let (gateway, mixnode) = (node(5).identity(), node(1).identity());
    let taken = |routes: &NymRouteProvider| {
        let route = || routes.random_route_to_egress(&mut OsRng, gateway).unwrap();
        BTreeSet::from_iter((0..64).map(|_| Vec::from_iter(route().iter().map(|hop| hop.pub_key.as_bytes()[0]))))
    };
    assert_eq!(taken(&routes), [vec![1, 2, 4, 5], vec![1, 3, 4, 5]].into());
    routes.topology.set_testable_node(Role::Layer2, node(6));
    assert_eq!(taken(&routes), [vec![1, 6, 4, 5]].into());

    assert!(matches!(routes.empty_route_to_egress(mixnode), Err(NymTopologyError::InvalidEgressRole { .. })));
    routes.ignore_egress_epoch_roles(true);
    assert_eq!(routes.empty_route_to_egress(mixnode).unwrap().len(), 1);
    routes.topology.force_set_active(4, Role::Standby);
    assert_eq!(routes.topology.random_mix_route(&mut OsRng).unwrap_err(), NymTopologyError::NoMixnodesAvailable);
    routes.clear_topology();
    assert!(matches!(routes.egress_by_identity(gateway), Err(NymTopologyError::NonExistentNode { .. })));
}

#[test]
fn an_entry_is_a_url_of_a_host_alone_and_ipv6_comes_first_if_preferred() {
    let node: RoutingNode = from_value(json!({
        "node_id": 1, "mix_host": "10.0.0.1:1789",
        "identity_key": ed25519::KeyPair::new(&mut OsRng).public_key(), "sphinx_key": x25519::PublicKey::from([1; 32]),
        "entry": {"ip_addresses": ["10.0.0.1", "2001:db8::1"], "clients_ws_port": 9000, "hostname": "127.0.0.1:80/admin?"},
        "supported_roles": {"mixnode": false, "mixnet_entry": true, "mixnet_exit": false},
    }))
    .unwrap();
    let [v4, v6] = ["ws://10.0.0.1:9000", "ws://[2001:db8::1]:9000"].map(|url| Some(url.to_owned()));
    assert_eq!(node.ws_entry_address_with_fallback(true, false), (v6.clone(), v4.clone()));
    assert_eq!(node.ws_entry_address_with_fallback(false, false), (v4, v6));
}

#[test]
fn roles_services_and_types_of_packets_have_their_published_bytes() {
    let (bytes, roles): (Vec<_>, Vec<_>) =
        (0..=u8::MAX).filter_map(|byte| Some((byte, Role::try_from(byte).ok()?))).unzip();
    assert_eq!(bytes, [0, 1, 2, 3, 4, 128]);
    assert_eq!(json!(roles), json!(["eg", "l1", "l2", "l3", "xg", "stb"]));
    assert!(roles.is_sorted() && Role::Standby as u8 == 128);

    let router = Protocol { version: 8, service_provider_type: ServiceProviderType::IpPacketRouter };
    assert_eq!(Protocol::try_from(&[8, 1]).unwrap(), router);
    Protocol::try_from(&[8, 3]).unwrap_err();
    // 2 is Outfox.
    assert_eq!([0, 1, 2].map(|byte| PacketType::try_from(byte).ok()), [Some(PacketType::Mix), None, None]);
}

#[test]
fn what_socks5_settings_leave_out_is_anonymous_and_a_typo_is_refused() {
    let mut written = json!({"bind_address": "127.0.0.1:1080", "provider_mix_address": "any"});
    assert_eq!(from_value::<Socks5>(written.clone()).unwrap(), Socks5::new("any"));
    assert!(Socks5::new("any").send_anonymously);
    written["send_anonymusly"] = json!(false);
    assert!(from_value::<Socks5>(written).unwrap_err().to_string().contains("unknown field"));
}

#[test]
fn a_ticketbook_is_bought_and_spent_by_hand() {
    let (keys, kind, today) =
        (DealtKeys::deal(3, 2, &mut OsRng), TicketType::V1MixnetEntry, day_of(ecash_today_date()));
    let pending = IssuanceTicketBook::new(1, "secret", ed25519::PrivateKey::new(&mut OsRng), kind);
    let (data, master) = (pending.prepare_for_signing(), keys.master.verification_key());
    let body = pending.create_blind_sign_request_body(&data);
    assert!(body.is_signed_by(pending.identity_key().public_key().as_bytes()));
    let last_day = body.expiration_date;
    assert!(last_day >= today.default_expiration().unwrap());
    let share = |(index, key): &(u64, SecretKeyAuth)| {
        // A midnight may have passed since `today`.
        let day = last_day.first_spending_day().unwrap();
        let answer = issue(key, &body.inner_sign_request, &body.ecash_pubkey, last_day, kind, day).unwrap();
        let answer = BlindedSignature::try_from_bs58(answer.to_bs58()).unwrap();
        assert_eq!(BlindedSignature::try_from(&answer.to_bytes()[..]).unwrap(), answer);
        pending.unblind_signature(&master, &data, answer, *index).unwrap_err();
        pending.unblind_signature(&key.verification_key(), &data, answer, *index).unwrap()
    };
    let shares = Vec::from_iter(keys.shares[1..].iter().map(share));
    pending.aggregate_signature_shares(&master, &shares[1..], data.clone()).unwrap_err();
    pending.aggregate_signature_shares(&master, &[shares[0].clone(), shares[0].clone()], data.clone()).unwrap_err();
    let mut book = pending.to_issued_ticketbook(pending.aggregate_signature_shares(&master, &shares, data).unwrap(), 7);

    let prepared = PreparedKey::new(master.clone()).unwrap();
    let coins = sign_coin_indices(&keys.master, &prepared);
    let dates = sign_expiration_dates(&keys.master, last_day).unwrap();
    let mut wrong = coins.clone();
    wrong[0].signature = wrong[1].signature;
    book.prepare_for_spending(&master, book.generate_pay_info([9; 32]), &wrong, &dates, 1).unwrap_err();
    let mut pay =
        |tickets| book.prepare_for_spending(&master, book.generate_pay_info([9; 32]), &coins, &dates, tickets);
    let [most, too_many, last] = [49, 2, 1].map(&mut pay);
    too_many.unwrap_err();
    for payment in [most.unwrap(), last.unwrap()] {
        verify(&payment.claim(&prepared), CoinIndexProof::Required, &mut OsRng).unwrap();
    }
    assert_eq!((book.spent_tickets(), book.epoch_id()), (50, 7));
    for (text, why) in [(String::new(), "96"), ("0".to_owned(), "character"), ("z".repeat(4001), "too long")] {
        assert!(BlindedSignature::try_from_bs58(text).unwrap_err().to_string().contains(why), "{why}");
    }
}
