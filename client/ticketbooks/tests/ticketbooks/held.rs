//! Purchases whose transaction signers broadcast.

use std::time::Duration;

use cosmwasm_std::coin;
use nym_contract_scenarios::quorum::PRICE;
use nym_credential_storage::Purse;
use nym_credential_storage::storage::Storage;
use nym_ecash::TicketType;
use nym_ticketbooks::{Buyer, Clock, Include, Outcome, Progress, Store, TicketbookError, Wait};
use sqlx::{AssertSqlSafe, Connection, SqliteConnection};
use tempfile::TempDir;
use tokio::sync::Notify;

use super::own_store::OwnStore;
use super::payer::{Holding, Payer};
use super::purse::issuers_of_today;
use super::quorum::{Issuers, user};

const TYPE: TicketType = TicketType::V1WireguardExit;
const SHORT: Duration = Duration::from_millis(200);
/// No step with this window becomes due during a test.
const LONG: Duration = Duration::from_secs(1800);

struct Client {
    quorum: Issuers,
    folder: TempDir,
}

impl Client {
    async fn new() -> Self {
        Self { quorum: Issuers::new(4).await, folder: TempDir::new().unwrap() }
    }

    /// A new run of the program.
    async fn run(&self, window: Duration) -> Buyer<Payer, Issuers> {
        let store = Store::open(&self.folder.path().join("store.db")).await.unwrap();
        Buyer { calendar: Clock::Fixed(self.quorum.now().await), ..waiting(&self.quorum, store, window) }
    }

    /// Moves the stored times as if the clock had moved.
    async fn move_clock(&self, days: i64) {
        let mut file = SqliteConnection::connect(self.folder.path().join("store.db").to_str().unwrap()).await.unwrap();
        let change =
            format!("UPDATE plan SET due = due - {0}; UPDATE first_use SET due = due - {0}", days * 86_400_000);
        sqlx::raw_sql(AssertSqlSafe(change)).execute(&mut file).await.unwrap();
    }

    async fn usable(&self, store: &Store) -> u64 {
        store.tickets_left(TYPE, self.quorum.day().await).await.unwrap()
    }

    fn hold(&self, holding: Holding) {
        self.quorum.state.lock().chain.holding = holding;
    }

    /// Starts a purchase, and kills it once signers hold the transaction.
    async fn order(&self, window: Duration) {
        let buyer = self.run(window).await;
        kill_at(is_waiting, async |progress| drop(buyer.buy(&user(1), TYPE, 1, progress).await)).await;
    }
}

fn waiting(quorum: &Issuers, store: Store, window: Duration) -> Buyer<Payer, Issuers> {
    Buyer { wait: Wait::Window(window), ..quorum.buyer(store) }
}

fn is_waiting(step: &Progress) -> bool {
    matches!(step, Progress::Waiting { .. })
}

async fn kill_at(is_last: fn(&Progress) -> bool, work: impl AsyncFnOnce(&mut (dyn FnMut(Progress) + Send))) {
    let reached = Notify::new();
    let mut watch = |step| {
        if is_last(&step) {
            reached.notify_one();
        }
    };
    tokio::select! {
        biased;
        () = reached.notified() => {}
        () = work(&mut watch) => panic!("it has ended before that step"),
    }
}

#[tokio::test]
async fn two_signers_get_one_transaction_after_the_terms_are_said() {
    let client = Client::new().await;
    let buyer = client.run(SHORT).await;
    let store = buyer.store.clone();
    let mut steps = Vec::new();
    assert_eq!(buyer.buy(&user(1), TYPE, 3, &mut |step| steps.push(step)).await.unwrap(), Outcome::Ready);
    let last_day = Some(client.quorum.day().await.plus_days(6).unwrap());
    let price = Some("75000000unym".to_owned());
    let terms = Progress::Terms { ticket_type: TYPE, count: 3, price, bytes: 25_000_000_000, last_day };
    assert_eq!(steps[1..3], [terms, Progress::Depositing { price: "225000000unym".into() }]);
    assert_eq!((client.quorum.deposits().await, client.usable(&store).await), (3, 150));
    assert!(!client.quorum.wallet(&store).await.is_check_due().await.unwrap(), "signers would see the first use");
    let chain = &client.quorum.state.lock().chain;
    assert_eq!((chain.sequence, chain.own_broadcasts), (1, 0));
    assert!(chain.held[0].0 != chain.held[1].0 && chain.held[0].1 == chain.held[1].1);
}

#[tokio::test]
async fn a_client_that_is_killed_at_each_step_pays_once() {
    let steps: [fn(&Progress) -> bool; 6] = [
        |step| matches!(step, Progress::Terms { .. }),
        |step| matches!(step, Progress::Depositing { .. }),
        is_waiting,
        |step| matches!(step, Progress::Deposited { .. }),
        |step| matches!(step, Progress::Share { .. }),
        |step| matches!(step, Progress::Issued { .. }),
    ];
    let client = Client::new().await;
    for (done, step) in (1..).zip(steps) {
        let killed = client.run(SHORT).await;
        kill_at(step, async |progress| drop(killed.issue_with_new_key(&user(1), TYPE, progress).await)).await;
        let buyer = client.run(SHORT).await;
        buyer.issue_with_new_key(&user(1), TYPE, &mut drop).await.unwrap();
        client.quorum.broadcast_held().await;
        assert_eq!((client.quorum.deposits().await, client.usable(&buyer.store).await), (done, 50 * u64::from(done)));
    }
}

#[tokio::test]
async fn a_late_signer_another_payment_and_a_new_price_cost_no_second_deposit() {
    let client = Client::new().await;
    client.hold(Holding::Keeps);
    client.order(SHORT).await;
    let buyer = client.run(SHORT).await;
    assert!(matches!(buyer.buy(&user(1), TYPE, 1, &mut drop).await, Err(TicketbookError::Dropped)));
    {
        let chain = &mut client.quorum.state.lock().chain;
        assert!(chain.held[2..4].iter().all(|later| chain.held[..2].iter().all(|first| first.0 != later.0)));
        assert!(chain.signed.iter().all(|(sequence, _)| *sequence == 0) && chain.own_broadcasts == 0);
        chain.sequence += 1;
    }
    client.quorum.ecash_of("admin").update_default_deposit(coin(PRICE + 5_000_000, "unym")).await.unwrap();
    client.hold(Holding::Hurries);
    assert_eq!(buyer.buy(&user(1), TYPE, 1, &mut drop).await.unwrap(), Outcome::Ready);
    client.quorum.broadcast_held().await;
    assert_eq!((client.quorum.deposits().await, client.usable(&buyer.store).await), (1, 50));
}

#[tokio::test]
async fn only_the_user_turns_a_held_purchase_into_a_broadcast() {
    let client = Client::new().await;
    client.hold(Holding::Refuses);
    let buyer = client.run(LONG).await;
    assert!(matches!(buyer.buy(&user(1), TYPE, 1, &mut drop).await, Err(TicketbookError::NotHeld { .. })));
    client.quorum.state.lock().feigns_upstream = true;
    assert!(matches!(buyer.buy(&user(1), TYPE, 2, &mut drop).await, Err(TicketbookError::NotHeld { .. })));
    assert!(client.quorum.deposits().await == 0 && !buyer.store.is_worthless().await.unwrap());

    client.hold(Holding::Keeps);
    client.order(LONG).await;
    let buyer = buyer.at_once();
    assert_eq!(buyer.buy(&user(1), TYPE, 2, &mut drop).await.unwrap(), Outcome::Ready);
    client.quorum.broadcast_held().await;
    assert_eq!((client.quorum.deposits().await, client.usable(&buyer.store).await), (2, 100));
    assert_eq!(client.quorum.state.lock().chain.own_broadcasts, 1);

    let on_upstream = waiting(&client.quorum, Store::in_memory().await.unwrap(), LONG);
    assert_eq!(on_upstream.buy(&user(1), TYPE, 1, &mut drop).await.unwrap(), Outcome::Ready);
}

#[tokio::test]
async fn after_a_sleep_the_first_use_still_follows_the_collection() {
    let client = Client::new().await;
    client.hold(Holding::Hurries);
    client.order(LONG).await;
    let buyer = client.run(LONG).await;
    let queries = client.quorum.state.lock().queries.len();
    assert!(buyer.advance(&mut drop).await.unwrap().is_some());
    assert_eq!(client.quorum.state.lock().queries.len(), queries, "nothing is due");

    client.move_clock(2).await;
    let other = client.run(LONG).await;
    let (one, two) = tokio::join!(async { buyer.advance(&mut drop).await }, async { other.advance(&mut drop).await });
    assert!(one.and(two).unwrap().is_some());
    let (store, books) = (&buyer.store, buyer.store.ticketbooks().await.unwrap());
    assert_eq!((books.len(), client.usable(store).await), (1, 0));
    assert_eq!(client.quorum.wallet(store).await.stock(TYPE).await.unwrap().left, 50);
    let exported = store.export(&books[0], Include::default()).await;
    assert!(matches!(exported, Err(TicketbookError::NotYetUsable { .. })));
    assert!(store.pay(TYPE, 1, &[7; 32], client.quorum.now().await).await.is_err());

    assert_eq!(other.at_once().buy(&user(1), TYPE, 1, &mut drop).await.unwrap(), Outcome::Ready);
    assert_eq!((client.quorum.deposits().await, client.usable(store).await), (1, 50));
}

#[tokio::test]
async fn a_release_that_knows_no_times_pays_no_second_deposit() {
    let client = Client::new().await;
    client.hold(Holding::Keeps);
    client.order(LONG).await;
    let mut file = SqliteConnection::connect(client.folder.path().join("store.db").to_str().unwrap()).await.unwrap();
    sqlx::raw_sql("DELETE FROM plan").execute(&mut file).await.unwrap();
    let buyer = client.run(LONG).await.at_once();
    let early = buyer.issue_with_new_key(&user(1), TYPE, &mut drop).await;
    assert!(matches!(early, Err(TicketbookError::DepositUncertain { .. })), "{early:?}");
    client.quorum.broadcast_held().await;
    buyer.issue_with_new_key(&user(1), TYPE, &mut drop).await.unwrap();
    assert_eq!((client.quorum.deposits().await, client.usable(&buyer.store).await), (1, 50));
}

#[tokio::test]
async fn a_clock_that_is_set_back_does_not_stop_a_purchase() {
    let client = Client::new().await;
    client.order(SHORT).await;
    client.move_clock(-400).await;
    assert_eq!(client.run(SHORT).await.buy(&user(1), TYPE, 1, &mut drop).await.unwrap(), Outcome::Ready);
    assert_eq!(client.quorum.deposits().await, 1);
}

#[tokio::test]
async fn the_window_is_long_until_the_tickets_run_out() {
    let client = Client::new().await;
    let buyer = client.run(SHORT).await;
    buyer.buy(&user(1), TYPE, 1, &mut drop).await.unwrap();
    client.hold(Holding::Keeps);
    for _ in 0..2 {
        let Outcome::Pending { ready_by } = buyer.buy(&user(1), TYPE, 1, &mut drop).await.unwrap() else { panic!() };
        assert!((43_000..86_400).contains(&(ready_by - nyxd_client::machine_time())));
    }
    assert_eq!(client.quorum.state.lock().chain.signed.last().unwrap().1.len(), 1);
    buyer.store.reserve(TYPE, 49, client.quorum.day().await).await.unwrap();
    client.hold(Holding::Waits);
    while let Some(pause) = buyer.advance(&mut drop).await.unwrap() {
        assert!(pause <= SHORT);
        tokio::time::sleep(pause).await;
    }
    client.quorum.broadcast_held().await;
    assert_eq!((client.quorum.deposits().await, client.usable(&buyer.store).await), (2, 51));
}

#[tokio::test]
async fn a_client_without_the_account_looks_once_when_its_tickets_run_out() {
    let client = Client::new().await;
    let buyer = client.run(SHORT).await;
    buyer.buy(&user(1), TYPE, 1, &mut drop).await.unwrap();
    client.hold(Holding::Keeps);
    buyer.buy(&user(1), TYPE, 1, &mut drop).await.unwrap();
    buyer.store.reserve(TYPE, 50, client.quorum.day().await).await.unwrap();
    client.quorum.state.lock().chain.lacks_account = true;
    buyer.advance(&mut drop).await.unwrap();
    client.quorum.broadcast_held().await;
    buyer.advance(&mut drop).await.unwrap();
    assert_eq!(buyer.store.ticketbooks().await.unwrap().len(), 1);
    client.run(SHORT).await.recover(&mut drop).await.unwrap();
    assert_eq!((client.quorum.deposits().await, client.usable(&buyer.store).await), (2, 50));
}

#[tokio::test]
async fn a_kept_deposit_outlasts_new_keys_and_prices_and_is_not_swept() {
    let client = Client::new().await;
    let (quorum, buyer) = (&client.quorum, client.run(LONG).await);
    client.hold(Holding::Hurries);
    let next_day = async || {
        client.move_clock(1).await;
        buyer.advance(&mut drop).await.unwrap();
    };
    let keep = async || buyer.keep_deposit(&user(1), TYPE, &mut drop).await.unwrap();
    keep().await;
    keep().await;
    quorum.make_keys(4, 4).await;
    quorum.ecash_of("admin").update_default_deposit(coin(PRICE + 5_000_000, "unym")).await.unwrap();
    quorum.pass_days(15).await;
    next_day().await;
    next_day().await;
    assert_eq!(quorum.state.lock().chain.sequence, 1, "a client that is not in use pays nothing");
    keep().await;
    next_day().await;
    assert_eq!(buyer.buy(&user(1), TYPE, 1, &mut drop).await.unwrap(), Outcome::Ready);
    assert_eq!((quorum.deposits().await, client.usable(&buyer.store).await), (1, 50));

    keep().await;
    quorum.begin_sweep().await;
    next_day().await;
    assert_eq!(buyer.store.ticketbooks().await.unwrap().len(), 1);
    quorum.pass_days(8).await;
    next_day().await;
    assert_eq!((quorum.deposits().await, buyer.store.ticketbooks().await.unwrap().len()), (2, 2));
}

#[tokio::test]
async fn signers_broadcast_a_top_up() {
    let client = Client::new().await;
    client
        .quorum
        .arrive(&bs58::encode(ed25519_dalek::SigningKey::from_bytes(&[1; 32]).verifying_key()).into_string())
        .await;
    client.quorum.ecash_of("admin").update_default_deposit(coin(PRICE + 5, "unym")).await.unwrap();
    client.quorum.pass_days(15).await;
    client.hold(Holding::Hurries);
    let buyer = client.run(SHORT).await;
    assert_eq!(buyer.top_up(0, &mut drop).await.unwrap(), Some(coin(5, "unym")));
    assert_eq!(buyer.top_up(0, &mut drop).await.unwrap(), None);
    assert_eq!(client.quorum.state.lock().chain.own_broadcasts, 0);
}

#[tokio::test]
async fn a_programs_own_store_has_the_key_before_signers_have_the_transaction() {
    let (quorum, store) = (issuers_of_today().await, OwnStore::default());
    let run = async |progress: &mut (dyn FnMut(Progress) + Send)| {
        let purse = Purse::new(store.clone());
        let buyer = waiting(&quorum, purse.store().await.unwrap().clone(), SHORT);
        purse.issue(&buyer, &user(1), TYPE, progress).await.unwrap();
    };
    for (done, holding) in (1..).zip([Holding::Hurries, Holding::Keeps]) {
        quorum.state.lock().chain.holding = holding;
        kill_at(is_waiting, &run).await;
        quorum.state.lock().chain.holding = Holding::Waits;
        run(&mut drop).await;
        quorum.broadcast_held().await;
        assert!(store.get_pending_ticketbooks().await.unwrap().is_empty());
        assert_eq!((quorum.deposits().await, store.get_ticketbooks_info().await.unwrap().len()), (done, done as usize));
    }
}
