//! Clients that last: settings, gateways, tickets.

use std::fs;
use std::time::UNIX_EPOCH;

use nym_ecash::*;
use rand::rngs::OsRng;

use crate::User;

#[tokio::test]
async fn a_client_keeps_its_address_until_it_switches_gateways() {
    let user = User::new(2).await;
    let made = user.succeeds("nym-client -c network.env --no-banner init --id run --latency-based-selection").await;
    assert!(
        made["client_listening_port"] == 1977 && made["gateway_listener"].as_str().unwrap().starts_with("ws://127.")
    );
    assert_eq!(user.succeeds("nym-native-client init --id run -p 0 --no-cover").await["address"], made["address"]);
    let gateways = user.succeeds("nym-client add-gateway --id run").await;
    assert!(gateways[0]["active"] == false && gateways[1]["active"] == true, "{gateways}");
    assert_eq!(gateways[1]["address"], made["address"]);
    for key in ["identity_key", "encryption_key"] {
        let has_key = |place: usize| gateways[place]["address"].as_str().unwrap().contains(made[key].as_str().unwrap());
        assert!(has_key(1) && !has_key(0), "{gateways}");
    }
    let runs_as = async |address: &serde_json::Value| {
        let running = user.starts("nym-client run --id run").await;
        assert_eq!(running.said["address"], *address);
        running.stop().await;
    };
    runs_as(&made["address"]).await;
    let switch =
        |key: &serde_json::Value| format!("nym-client switch-gateway --id run --gateway-id {}", key.as_str().unwrap());
    user.fails(&switch(&made["identity_key"]), 10, "add-gateway").await;
    user.succeeds(&switch(&gateways[0]["identity"])).await;
    runs_as(&gateways[0]["address"]).await;
    user.fails("nym-client add-gateway --id run", 1, "every gateway").await;
}

#[tokio::test]
async fn temporary_clients_share_the_entry_that_diagnose_tests_until_it_dies() {
    let mut user = User::new(6).await;
    let entry = async |user: &User, options: &str| {
        let running = user.starts(&format!("nym-client -c network.env websocket run -p 0 {options}")).await;
        let gateway = running.said("address").split_once('@').unwrap().1.to_owned();
        running.stop().await;
        gateway
    };
    let first = entry(&user, "--no-cover").await;
    for options in ["--no-cover", "--latency-based-selection", "--allow-related"] {
        assert_eq!(entry(&user, options).await, first);
    }
    let report = user.succeeds("nym-client -c network.env diagnose --no-cover --timeout 1m").await;
    assert!(report.to_string().contains(&first), "{report}");

    user.network.nodes.retain(|node| bs58::encode(node.identity()).into_string() != first);
    let second = entry(&user, "--no-cover").await;
    assert!(second != first && entry(&user, "--no-cover").await == second);
}

#[tokio::test]
async fn settings_in_the_published_form_are_read() {
    let user = User::new(1).await;
    let folder = user.home.path().join(".nym/socks5-clients/old/config");
    fs::create_dir_all(&folder).unwrap();
    fs::write(folder.join("gateways.sqlite"), "theirs").unwrap();
    let settings = format!(
        "[core.client]\nnym_api_urls = ['{}']\n[core.socks5]\nbind_address = '127.0.0.1:7'\nsend_anonymous = true\n\
         [storage_paths]\nkeys.private_identity_key_file = 'mine.pem'\ngateway_registrations = 'gateways.sqlite'\n\
         [core.debug.traffic]\naverage_packet_delay = '5ms'\n",
        user.network.directory.url
    );
    fs::write(folder.join("config.toml"), settings.replace("'5ms'", "5") + "[debug.traffic]\n").unwrap();
    user.fails("nym-socks5-client init --id old", 9, "average_packet_delay cannot be used: write a duration").await;
    user.fails("nym-socks5-client init --id old", 9, "this client reads [core.debug]").await;
    user.fails("nym-socks5-client init --id old", 9, "send_anonymously").await;
    fs::write(folder.join("config.toml"), settings).unwrap();
    assert_eq!(user.succeeds("nym-socks5-client init --id old").await["socks5_listening_address"], "127.0.0.1:7");
    assert!(folder.join("mine.pem").exists() && fs::read(folder.join("gateways.sqlite")).unwrap() == b"theirs");
}

#[tokio::test]
async fn a_file_of_nodes_stands_for_a_network() {
    let user = User::new(1).await;
    let client = user.network.connect(mixnet_rig::quiet()).await.unwrap();
    let nodes = serde_json::to_vec(&client.read_current_route_provider().await.unwrap().topology).unwrap();
    fs::write(user.home.path().join("nodes.json"), nodes).unwrap();
    let made = user.succeeds("nym-client init --id me --custom-mixnet nodes.json").await;
    assert_eq!(made["gateway_id"], client.nym_address().gateway().to_string());
}

#[tokio::test]
async fn mistakes_are_told_with_their_exit_codes() {
    let user = User::new(1).await;
    user.fails("nym-client socks5 run", 3, "--network").await;
    for (line, code, says) in [
        ("socks5 run --id nobody", 10, "init"),
        ("socks5 init --id ../up", 2, "slashes"),
        ("socks5 init --id me --countries Narnia", 9, "--countries"),
        ("socks5 run --credentials-store typo.db", 9, "no store at typo.db"),
        ("websocket run --host 0.0.0.0", 2, "--token-file"),
        ("websocket run --enabled-credentials-mode true", 2, "--credentials-store"),
        ("websocket run -p 0 --nym-apis http://127.0.0.1:1", 5, "diagnose"),
        ("proxy-server -u http://localhost:80", 2, "a host and a port"),
        ("query -p no.body@home", 9, "is not a valid address"),
        ("proxy-client -s shop", 9, "name service"),
    ] {
        user.fails(&format!("nym-client -c network.env {line}"), code, says).await;
    }
}

#[tokio::test]
async fn tickets_are_imported_once() {
    let user = User::new(1).await;
    // A client that will pay has no tickets yet when it is made.
    user.succeeds("nym-client -c network.env init --id me -p 0 --enabled-credentials-mode true").await;
    user.fails("nym-client run --id me", 1, "cannot be paid").await;
    let [key, coins, dates, book] = ticketbook();
    for (what, data) in [
        ("master-verification-key --key-path", key),
        ("coin-index-signatures --signatures-path", coins),
        ("expiration-date-signatures --signatures-path", dates),
    ] {
        fs::write(user.home.path().join("data"), data).unwrap();
        assert_eq!(user.succeeds(&format!("nym-client ecash import-{what} data --id me")).await["epoch_id"], 7);
    }
    let import = "nym-client ecash import-ticket-book --id me";
    user.fails(&format!("{import} --full --credential-path data"), 9, "invalid exported ticketbook").await;
    let import = format!("{import} --standalone --credential-data {}", bs58::encode(book).into_string());
    user.succeeds(&import).await;
    user.fails(&import, 9, "already").await;
    assert_eq!(user.succeeds("nym-client ecash show-ticket-books --id me").await[0]["tickets_left"], 50);
}

/// Of a quorum of one: its key, both sets of signatures, and the book.
fn ticketbook() -> [Vec<u8>; 4] {
    let today = EcashDay::containing(UNIX_EPOCH.elapsed().unwrap().as_secs().cast_signed()).unwrap();
    let (epoch_id, expiration_date, ticketbook_type) =
        (7, today.default_expiration().unwrap(), TicketType::V1MixnetEntry);
    let (keys, user) = (DealtKeys::deal(1, 1, &mut OsRng), SecretKeyUser::random(&mut OsRng));
    let key = keys.master.verification_key();
    let master = PreparedKey::new(key.clone()).unwrap();
    let (request, info) = WithdrawalRequest::create(&user, expiration_date, ticketbook_type, &mut OsRng);
    let signature = issue(&keys.master, &request, &user.public_key(), expiration_date, ticketbook_type, today).unwrap();
    let collected =
        info.collect(&user, &[Share { index: keys.shares[0].0, key: &key, signature }], 1, &master).unwrap();
    let (signatures_wallet, ecash_secret_key) = (collected.wallet.signatures().clone(), user);
    let signatures = sign_expiration_dates(&keys.master, expiration_date).unwrap();
    [
        EpochVerificationKey { epoch_id, key }.pack().data,
        AggregatedCoinIndicesSignatures { epoch_id, signatures: sign_coin_indices(&keys.master, &master) }.pack().data,
        AggregatedExpirationDateSignatures { epoch_id, expiration_date, signatures }.pack().data,
        IssuedTicketBook {
            signatures_wallet,
            spent_tickets: 0,
            epoch_id,
            ecash_secret_key,
            expiration_date,
            ticketbook_type,
        }
        .pack()
        .data,
    ]
}
