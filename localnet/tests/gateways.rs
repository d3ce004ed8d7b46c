//! Gateways that are paid with tickets, and what can go wrong between a ticket and its payment.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

mod relay;

use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ed25519_dalek::SigningKey;
use localnet::{Account, Localnet, Setup, User, free_port};
use mixnet_rig::gateway::{Connection, Endpoint};
use mixnet_rig::vpn::{Gateways, paid_gateway};
use nym_ecash::TicketType;
use nym_network::{ApiUrl, NymNetworkDetails};
use nym_node::{Config, Mode, Node, NodeKeys, Tickets};
use nym_node_requests::{Authentication, ClientMessage, GatewayMessage, TypedError};
use nym_packets::SessionKey;
use nym_sdk::mixnet::{MixnetClientBuilder, MixnetMessageSender, StoragePaths};
use nym_ticketbooks::Store;
use rand::rngs::OsRng;
use test_support::eventually;

const TYPE: TicketType = TicketType::V1MixnetEntry;
/// Bytes for a ticket.
const WORTH: i64 = 200_000_000;
/// Between two looks. Each may take an authentication, of which there is one a second.
const LOOK: Duration = Duration::from_secs(1);

#[tokio::test(flavor = "multi_thread")]
async fn a_ticket_gives_bandwidth_once_and_is_paid_once() {
    let mut network = Localnet::start(Setup { nodes: Some(0), ..Setup::default() }).await.unwrap();
    let folder = tempfile::tempdir().unwrap();
    let user = network.user(&network.accounts.users[0], "payer").await.unwrap();
    user.buy(TYPE).await.unwrap();
    let first = Gateway::start(&network, &network.accounts.providers[0], folder.path()).await;
    let second = Gateway::start(&network, &network.accounts.providers[1], folder.path()).await;

    what_is_no_ticket_gives_nothing(&user, &first, &second).await;
    a_ticket_counts_once_at_a_gateway(&user, &first).await;
    paid(&network, 1).await;
    signers_come_back(&mut network, &user, &second).await;
    a_ticket_counts_once_at_all_gateways(&network, &first, &second).await;
    a_gateway_dies_at_any_moment(&user, first).await;
    let vpn = Box::pin(both_hops_of_the_vpn_are_paid_and_a_copy_gives_nothing(&network, user));
    tokio::time::timeout(300 * LOOK, vpn).await.unwrap();
    network.discard().await.unwrap();
}

/// A client takes the tickets from its folder, where `nym-cli ecash` puts them as well.
#[tokio::test(flavor = "multi_thread")]
async fn clients_pay_with_tickets_of_their_folder_and_are_told_what_is_missing() {
    let setup = Setup { nodes: Some(5), enforce_zk_nyms: true, ..Setup::default() };
    let network = localnet::mixing(setup).await.unwrap();
    let api = ApiUrl::plain(network.signers[0].url().clone());
    let folder = tempfile::tempdir().unwrap();
    let [empty, paths] = ["empty", "paid"].map(|name| StoragePaths::new_from_dir(folder.path().join(name)).unwrap());
    let connect = async |paths: &StoragePaths, pays| {
        let details = NymNetworkDetails::new("localnet").with_nym_api_urls(vec![api.clone()]);
        let builder = MixnetClientBuilder::new_with_default_storage(paths.clone()).await?;
        builder.network_details(details.into()).credentials_mode(pays).build()?.connect_to_mixnet().await
    };
    let refused = connect(&empty, false).await.unwrap_err();
    assert!(
        ["the gateway refuses this client", "tickets only"].iter().all(|words| refused.to_string().contains(words)),
        "{refused}"
    );
    let without = connect(&empty, true).await.unwrap_err();
    assert!(without.to_string().contains("buy a ticketbook"), "{without}");

    let user = network.user(&network.accounts.users[0], "client").await.unwrap();
    user.buy(TYPE).await.unwrap();
    user.buyer.store.close().await;
    std::fs::create_dir(folder.path().join("paid")).unwrap();
    std::fs::copy(network.path("ticketbooks").join("client.db"), &paths.credential_database_path).unwrap();
    for _ in 0..2 {
        let mut client = connect(&paths, true).await.unwrap();
        client.send_plain_message(*client.nym_address(), "paid for").await.unwrap();
        assert_eq!(client.wait_for_messages().await.unwrap()[0].message, b"paid for");
        client.disconnect().await;
    }
    let store = Store::open(&paths.credential_database_path).await.unwrap();
    assert_eq!(store.ticketbooks().await.unwrap()[0].left(), 49, "what is paid for lasts longer than a connection");
    network.discard().await.unwrap();
}

async fn what_is_no_ticket_gives_nothing(user: &User, gateway: &Gateway, other: &Gateway) {
    let mut client = Client::register(gateway).await;
    let claimed = client.ask(gateway, &ClientMessage::ClaimFreeTestnetBandwidth).await;
    assert!(matches!(&claimed, GatewayMessage::Error { message } if message.contains("tickets only")), "{claimed:?}");
    let garbage = ClientMessage::EcashCredential { enc_credential: vec![1; 2000], iv: vec![2; 12] };
    assert!(matches!(client.ask(gateway, &garbage).await, GatewayMessage::Error { .. }));
    let elsewhere = payment(user, other).await;
    let mut changed = payment(user, gateway).await;
    changed[1000] ^= 1;
    for wrong in [vec![], vec![0; 5000], elsewhere, changed] {
        let answer = client.pay(gateway, &wrong).await;
        assert!(matches!(answer, GatewayMessage::Error { .. }), "{answer:?}");
    }
    assert_eq!(client.bandwidth(gateway).await, 0);
}

/// Whoever has lost the answer asks again and learns what there is; nobody else gets anything.
async fn a_ticket_counts_once_at_a_gateway(user: &User, gateway: &Gateway) {
    let (mut client, mut other) = (Client::register(gateway).await, Client::register(gateway).await);
    let ticket = payment(user, gateway).await;
    for _ in 0..2 {
        assert_eq!(client.pay(gateway, &ticket).await, granted(WORTH));
    }
    assert_eq!(other.pay(gateway, &ticket).await, REPLAY);
    assert_eq!((client.bandwidth(gateway).await, other.bandwidth(gateway).await), (WORTH, 0));
}

/// A client does not wait for signers, and its ticket is paid once they are back.
async fn signers_come_back(network: &mut Localnet, user: &User, gateway: &Gateway) {
    for number in [1, 2] {
        network.signer(number).stop().await;
    }
    let mut client = Client::register(gateway).await;
    let ticket = payment(user, gateway).await;
    assert_eq!(client.pay(gateway, &ticket).await, granted(WORTH));
    for number in [1, 2] {
        network.signer(number).start().await.unwrap();
    }
    paid(network, 2).await;
}

/// Somebody restores a copy of their tickets. The second gateway may not know yet; the signers tell it, and it takes more back
/// than it gave.
async fn a_ticket_counts_once_at_all_gateways(network: &Localnet, first: &Gateway, second: &Gateway) {
    let mut cheater = network.user(&network.accounts.users[1], "cheater").await.unwrap();
    cheater.buy(TYPE).await.unwrap();
    cheater.buyer.store.close().await;
    let [file, copy] = ["cheater.db", "copy.db"].map(|name| network.path("ticketbooks").join(name));
    std::fs::copy(&file, &copy).unwrap();
    for (file, gateway) in [(&file, first), (&copy, second)] {
        cheater.buyer.store = Store::open(file).await.unwrap();
        let mut client = Client::register(gateway).await;
        let ticket = payment(&cheater, gateway).await;
        let answer = client.pay(gateway, &ticket).await;
        if file == &copy && answer != REPLAY {
            assert_eq!(answer, granted(WORTH));
            while client.pay(gateway, &ticket).await != granted(WORTH - 10 * WORTH) {
                tokio::time::sleep(LOOK).await;
            }
        }
    }
}

/// Wherever that happens between the ticket and its answer, the client has the bandwidth in the end, and has it once.
async fn a_gateway_dies_at_any_moment(user: &User, mut gateway: Gateway) {
    for moment in 0..12 {
        let mut client = Client::register(&gateway).await;
        let ticket = payment(user, &gateway).await;
        tokio::select! {
            answer = client.pay(&gateway, &ticket) => assert_eq!(answer, granted(WORTH)),
            () = tokio::time::sleep(Duration::from_millis(moment * 2)) => {}
        }
        gateway = gateway.restart().await;
        assert_eq!(client.pay(&gateway, &ticket).await, granted(WORTH));
        assert_eq!(client.bandwidth(&gateway).await, WORTH);
    }
}

async fn both_hops_of_the_vpn_are_paid_and_a_copy_gives_nothing(network: &Localnet, mut user: User) {
    let [entry, exit] = [TicketType::V1WireguardEntry, TicketType::V1WireguardExit];
    let configs = network.accounts.users[..2].iter().map(|payee| paid_gateway("CH", tickets(network, payee), None));
    let gateways = Gateways::start(configs.collect()).await;
    let (first, second) = (&gateways.described[0], &gateways.described[1]);
    for ticket_type in [entry, exit] {
        user.buy(ticket_type).await.unwrap();
    }
    user.buyer.store.close().await;
    let [file, copy] = ["payer.db", "restored.db"].map(|name| network.path("ticketbooks").join(name));
    std::fs::copy(&file, &copy).unwrap();
    user.buyer.store = Store::open(&file).await.unwrap();
    for (peer, ticket_type) in [(first.entry_peer(), entry), (second.exit_peer(), exit)] {
        peer.pay(&user.pay(ticket_type, &peer.gateway.identity).await.unwrap()).await.unwrap();
        assert_eq!(peer.megabytes().await, 500);
    }
    paid(network, 4).await;

    user.buyer.store = Store::open(&copy).await.unwrap();
    let (cheater, ticket) = (first.exit_peer(), user.pay(exit, &first.identity).await.unwrap());
    // The gateway may know already.
    if let Err(refusal) = cheater.pay(&ticket).await {
        return assert!(refusal.to_string().contains("spent"), "{refusal}");
    }
    eventually("the revocation", async || cheater.balance().await == 0).await;
    cheater.pay(&ticket).await.unwrap();
    assert_eq!(cheater.balance().await, 0);
}

fn tickets(network: &Localnet, payee: &Account) -> Tickets {
    Tickets {
        quorum: network.quorum_of(payee),
        enforce_zk_nyms: true,
        chain_time: true,
        accept_payments_without_coin_index_proof: false,
        known_keys: Vec::new(),
    }
}

/// Returns once the contract has paid for so many tickets in all.
async fn paid(network: &Localnet, tickets: u64) {
    eventually("the payout", async || network.quorum.ecash.pool().await.unwrap().tickets_paid >= tickets).await;
    let pool = network.quorum.ecash.pool().await.unwrap();
    let price = network.quorum.ecash.default_deposit().await.unwrap().amount.u128();
    assert_eq!(pool.tickets_paid, tickets);
    assert_eq!(pool.total_paid.amount.u128(), u128::from(tickets) * price / 50);
}

async fn payment(user: &User, gateway: &Gateway) -> Vec<u8> {
    user.pay(TYPE, &gateway.keys.verifying_key().to_bytes()).await.unwrap().to_bytes()
}

const REPLAY: GatewayMessage = GatewayMessage::TypedError { error: TypedError::TicketReplay };

fn granted(available_total: i64) -> GatewayMessage {
    GatewayMessage::Bandwidth { available_total, upgrade_mode: false }
}

struct Gateway {
    node: Node,
    config: Config,
    keys: SigningKey,
}

impl Gateway {
    async fn start(network: &Localnet, account: &Account, folder: &Path) -> Self {
        let keys = SigningKey::generate(&mut OsRng);
        let config = Config {
            clients_address: SocketAddr::from(([127, 0, 0, 1], free_port().unwrap())),
            clients_file: Some(folder.join(&account.role)),
            tickets: Some(tickets(network, account)),
            ..Config::local(Mode::EntryGateway)
        };
        let node = Node::start(config.clone(), NodeKeys::of(keys.clone())).await.unwrap();
        Self { node, config, keys }
    }

    fn endpoint(&self) -> Endpoint {
        Endpoint { address: self.config.clients_address, identity: self.keys.verifying_key() }
    }

    /// Ends it at once, and starts it again with what it has stored.
    async fn restart(self) -> Self {
        let Self { node, config, keys } = self;
        drop(node);
        loop {
            // Port and file are free as soon as the earlier node's tasks have ended.
            match Node::start(config.clone(), NodeKeys::of(keys.clone())).await {
                Ok(node) => return Self { node, config, keys },
                Err(_) => tokio::time::sleep(LOOK).await,
            }
        }
    }
}

/// Speaks with a gateway, one connection for each question.
struct Client {
    identity: SigningKey,
    key: SessionKey,
    /// Gateways refuse a second authentication of the same second.
    last_authentication: u64,
}

impl Client {
    async fn register(gateway: &Gateway) -> Self {
        let identity = SigningKey::generate(&mut OsRng);
        let (_, key) = gateway.endpoint().register(&identity).await;
        Self { identity, key, last_authentication: 0 }
    }

    async fn authenticate(&mut self, gateway: &Gateway) -> (Connection, i64) {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
        self.last_authentication = now.max(self.last_authentication + 1);
        let request = Authentication::new(&self.identity, &self.key, self.last_authentication, &mut OsRng);
        let mut socket = gateway.endpoint().connect().await;
        match socket.ask(&ClientMessage::AuthenticateV2(Box::new(request))).await {
            GatewayMessage::Authenticate { bandwidth_remaining, .. } => (socket, bandwidth_remaining),
            other => panic!("{other:?}"),
        }
    }

    async fn bandwidth(&mut self, gateway: &Gateway) -> i64 {
        self.authenticate(gateway).await.1
    }

    async fn ask(&mut self, gateway: &Gateway, request: &ClientMessage) -> GatewayMessage {
        self.authenticate(gateway).await.0.ask(request).await
    }

    async fn pay(&mut self, gateway: &Gateway, payment: &[u8]) -> GatewayMessage {
        self.authenticate(gateway).await.0.pay(&self.key, payment).await
    }
}
