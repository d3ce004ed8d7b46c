//! Several clients of one store, and gateways that refuse their tickets.

use std::collections::HashSet;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use futures::future::join_all;
use nym_ecash::{CredentialSpendingData, TicketType};
use nym_ticketbooks::{Answer, COMMON_TYPE, Clock, Fate, Payer, PaymentError, Stop, Store, TicketbookError, Wallet};
use sqlx::{Connection, SqliteConnection};
use tempfile::TempDir;

use super::quorum::{Issuers, offline_wallet, user};

const TYPE: TicketType = TicketType::V1MixnetEntry;
/// The store's path and the time, for the client that is killed.
const VICTIM: &str = "NYM_TEST_VICTIM";

/// A store with one ticketbook.
struct Site {
    quorum: Issuers,
    folder: TempDir,
    now: i64,
}

/// A client with its own connections to the store.
struct Client {
    wallet: Wallet,
    payer: Payer,
}

#[tokio::test]
async fn clients_that_pay_one_gateway_at_once_each_have_their_own_ticket() {
    let (site, memory) = (Site::new().await, Store::in_memory().await.unwrap());
    site.quorum.buyer(memory.clone()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    let in_memory = (0..10).map(|client| Client::new(&memory, 1, client, site.now)).collect();
    for mut clients in [join_all((0..10).map(|client| site.client(1, client))).await, in_memory] {
        let mut rounds = Vec::new();
        for _ in 0..2 {
            rounds.push(join_all(clients.iter_mut().map(async |client| client.pay().await.unwrap())).await);
        }
        assert_eq!(rounds[0], rounds[1], "each repeats its own");
        assert_eq!(rounds[0].iter().map(|paid| paid.payment.serial_numbers()).collect::<HashSet<_>>().len(), 10);
        for client in &mut clients {
            client.hear(Answer::Accepted).await;
        }
        assert_eq!(clients[0].left_and_reserved().await, (40, 0));
    }
    assert_eq!(site.locks(), 0);
}

#[tokio::test]
async fn the_payment_of_a_killed_process_goes_to_one_successor() {
    if let Ok(victim) = std::env::var(VICTIM) {
        let (now, file) = victim.split_once(' ').unwrap();
        let mut client = Client::new(&Store::open(Path::new(file)).await.unwrap(), 1, 0, now.parse().unwrap());
        let payment = client.pay().await.unwrap().to_base58();
        writeln!(std::io::stderr(), "{payment}").unwrap();
        // Until it is killed, or the test has failed.
        std::io::stdin().read_to_end(&mut Vec::new()).unwrap();
        return;
    }
    let site = Site::new().await;
    let mut victim = Command::new(std::env::current_exe().unwrap());
    victim.args(["sharing::the_payment_of_a_killed_process_goes_to_one_successor", "--exact", "--nocapture"]);
    victim.env(VICTIM, format!("{} {}", site.now, site.file().display()));
    let mut victim = victim.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let reserved = BufReader::new(victim.stderr.take().unwrap()).lines().next().unwrap().unwrap();

    let mut neighbour = site.client(1, 1).await;
    assert_ne!(neighbour.pay().await.unwrap().to_base58(), reserved);
    victim.kill().unwrap();
    victim.wait().unwrap();
    let mut successors = [site.client(2, 2).await, site.client(1, 3).await, site.client(1, 4).await];
    let mut inherits = Vec::new();
    for successor in &mut successors {
        inherits.push(successor.pay().await.unwrap().to_base58() == reserved);
    }
    assert_eq!(inherits, [false, true, false], "the first pays another gateway");
    drop((neighbour, successors));
    assert_eq!(site.locks(), 0);
}

#[tokio::test]
async fn a_restarted_client_finds_its_own_payment_and_those_of_others_bar_no_gateway() {
    let site = Site::new().await;
    let mut clients = join_all((0..5).map(|client| site.client(1, client))).await;
    let mut payments = Vec::new();
    for client in &mut clients {
        payments.push(client.pay().await.unwrap());
    }
    drop(clients);
    let mut restarted = site.client(1, 3).await;
    assert_eq!(restarted.pay().await.unwrap(), payments.remove(3));

    // The gateway has taken them all from their first owners.
    let mut stranger = site.client(1, 9).await;
    for payment in payments {
        assert_eq!(stranger.pay().await.unwrap(), payment);
        assert_eq!(stranger.hear(Answer::Spent).await, Fate::Released);
    }
    stranger.pay().await.unwrap();
    assert_eq!((stranger.payer.tickets(), stranger.left_and_reserved().await), (1, (44, 2)));
}

/// Releases up to 0.3.0 have stored such payments.
#[tokio::test]
async fn a_payment_without_an_owner_is_taken_over() {
    let site = Site::new().await;
    let mut first = site.client(1, 0).await;
    let stored = first.pay().await.unwrap();
    let mut database = SqliteConnection::connect(site.file().to_str().unwrap()).await.unwrap();
    sqlx::query("UPDATE unanswered SET provider = substr(provider, 1, 32)").execute(&mut database).await.unwrap();
    let mut client = site.client(1, 1).await;
    assert_eq!(client.pay().await.unwrap(), stored);
    assert_eq!(client.left_and_reserved().await, (49, 1));
}

#[tokio::test]
async fn a_reserved_ticket_is_redated_and_ends_with_its_ticketbook() {
    let site = Site::new().await;
    let mut client = site.client(1, 0).await;
    let first = client.pay().await.unwrap();
    for answer in [Answer::Refused, Answer::Postponed, Answer::Refused] {
        assert_eq!(client.pay().await.unwrap(), first);
        assert_eq!(client.hear(answer).await, Fate::Reserved);
    }
    assert_eq!(client.pay().await, Err(Stop::Pause));
    client.wallet.clock = Clock::Fixed(site.now + 86_400);
    let redated = client.pay().await.unwrap();
    assert_eq!((redated.pay_info, redated.spend_date), (first.pay_info, client.wallet.today().await.unwrap()));
    assert_eq!(client.hear(Answer::Refused).await, Fate::Released);

    let abandoned = client.pay().await.unwrap();
    drop(client);
    site.quorum.pass_days(7).await;
    let mut client = site.client(1, 0).await;
    client.wallet.clock = Clock::Fixed(site.quorum.now().await);
    site.quorum.buyer(client.wallet.store.clone()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    assert_ne!(client.pay().await.unwrap().pay_info, abandoned.pay_info);
}

#[tokio::test]
async fn three_refusals_bar_a_gateway_and_two_such_gateways_stop_the_store_until_the_user_checks() {
    let site = Site::new().await;
    let answer = async |gateway, answers: &[Answer]| {
        for answer in answers {
            let mut client = site.client(gateway, 0).await;
            client.pay().await.unwrap();
            client.hear(*answer).await;
        }
    };
    let stop = async |gateway| site.client(gateway, 0).await.prepare(true).await.err();
    answer(1, &[Answer::Spent, Answer::Spent, Answer::Accepted, Answer::Spent, Answer::Spent, Answer::Spent]).await;
    answer(2, &[Answer::Accepted]).await;
    assert_eq!([stop(1).await, stop(2).await], [Some(Stop::Barred), None]);
    let mut client = site.client(3, 0).await;
    assert_eq!(client.wallet.barred_gateways(TYPE).await.unwrap(), [[1; 32]]);
    assert_eq!(client.prepare(false).await, Err(Stop::Budget));

    answer(2, &[Answer::Spent; 3]).await;
    assert_eq!(stop(3).await, Some(Stop::Store));
    let mut others = join_all([3; 3].map(|gateway| site.client(gateway, 0))).await;
    others[0].payer.is_monitor = true;
    others[1].payer.ticket_type = TicketType::V1WireguardExit;
    others[2].wallet.clock = Clock::Fixed(site.now + 86_400);
    for other in &mut others {
        assert_eq!(other.prepare(true).await, Ok(()));
    }
    site.quorum.buyer(client.wallet.store).check_tickets(site.quorum.day().await).await.unwrap();
    assert_eq!(stop(1).await, None);
}

#[tokio::test]
async fn the_common_type_pays_after_the_hops_own_and_is_reserved_for_one_hop() {
    let site = Site::new().await;
    let mut mixnet = site.client(1, 0).await;
    let store = mixnet.wallet.store.clone();
    site.quorum.buyer(store.clone()).issue(&user(1), COMMON_TYPE, &mut |_| {}).await.unwrap();
    store.reserve(TYPE, 49, site.quorum.day().await).await.unwrap();
    assert_eq!(mixnet.pay().await.unwrap().payment.ticket_type(), Ok(TYPE));
    mixnet.hear(Answer::Accepted).await;
    let unanswered = mixnet.pay().await.unwrap();
    assert_eq!((unanswered.payment.ticket_type(), mixnet.payer.worth()), (Ok(COMMON_TYPE), 350_000_000));
    drop(mixnet);

    let mut entry = site.client(1, 0).await;
    entry.payer = Payer::new(TicketType::V1WireguardEntry, [1; 32], [0; 32]);
    entry.prepare(true).await.unwrap();
    assert!(matches!(entry.payer.payment(&entry.wallet).await, Err(TicketbookError::NoTickets { .. })));
    entry.payer.takes_common_type = true;
    assert_ne!(entry.pay().await.unwrap().payment.serial_numbers(), unanswered.payment.serial_numbers());
    assert_eq!(site.client(1, 0).await.pay().await.unwrap().to_bytes(), unanswered.to_bytes());
    let common = store.ticketbooks().await.unwrap().remove(1);
    assert_eq!((common.left(), store.reserved_for(&common).await.unwrap().len()), (48, 2));
}

impl Site {
    async fn new() -> Self {
        let quorum = Issuers::new(3).await;
        let site = Self { now: quorum.now().await, quorum, folder: tempfile::tempdir().unwrap() };
        let store = Store::open(&site.file()).await.unwrap();
        site.quorum.buyer(store).issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
        site
    }

    fn file(&self) -> PathBuf {
        self.folder.path().join("tickets.db")
    }

    async fn client(&self, gateway: u8, client: u8) -> Client {
        Client::new(&Store::open(&self.file()).await.unwrap(), gateway, client, self.now)
    }

    fn locks(&self) -> usize {
        let files = self.folder.path().read_dir().unwrap().map(|entry| entry.unwrap().path());
        files.filter(|file| file.extension().is_some_and(|extension| extension == "lock")).count()
    }
}

impl Client {
    fn new(store: &Store, gateway: u8, client: u8, now: i64) -> Self {
        Self { wallet: offline_wallet(store, now), payer: Payer::new(TYPE, [gateway; 32], [client; 32]) }
    }

    async fn prepare(&mut self, has_budget: bool) -> Result<(), Stop> {
        match self.payer.prepare(&self.wallet, has_budget).await {
            Ok(_) => Ok(()),
            Err(PaymentError::Stopped(stop)) => Err(stop),
            Err(error) => panic!("{error}"),
        }
    }

    async fn pay(&mut self) -> Result<CredentialSpendingData, Stop> {
        self.prepare(true).await?;
        Ok(self.payer.payment(&self.wallet).await.unwrap())
    }

    async fn hear(&mut self, answer: Answer) -> Fate {
        self.payer.settle(&self.wallet, answer).await.unwrap()
    }

    async fn left_and_reserved(&self) -> (u64, usize) {
        let held = self.wallet.store.ticketbooks().await.unwrap().remove(0);
        (held.left(), self.wallet.store.reserved_for(&held).await.unwrap().len())
    }
}
