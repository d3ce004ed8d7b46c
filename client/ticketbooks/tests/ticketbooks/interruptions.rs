//! The program is killed at every step of a purchase; the next one opens the same file and goes on.

use std::path::Path;

use nym_ecash::TicketType;
use nym_ticketbooks::{Recovered, Store, TicketbookError};
use nyxd_client::machine_time;

use super::payer::DepositEnd;
use super::quorum::{Issuers, Signing, Stop, user};

const TYPE: TicketType = TicketType::V1WireguardEntry;
const SIGNERS: usize = 4;

/// Buys until the stop, then drops everything in the middle of it.
async fn killed_at(quorum: &Issuers, file: &Path, stop: Stop) {
    quorum.state.lock().stop = Some(stop);
    let store = Store::open(file).await.unwrap();
    let buyer = quorum.buyer(store.clone());
    let (user, mut progress) = (user(1), |_| {});
    tokio::select! {
        bought = buyer.issue(&user, TYPE, &mut progress) => panic!("{stop:?} was never reached: {bought:?}"),
        () = quorum.stopped.notified() => {}
    }
    quorum.state.lock().stop = None;
    store.close().await;
}

fn all_stops() -> Vec<Stop> {
    let mut stops = vec![Stop::BeforePrice, Stop::BeforeDeposit, Stop::AfterDeposit];
    // All signers are asked at once, in their order; each stop holds the others' answers at another point.
    for index in 1..=SIGNERS as u64 {
        stops.extend([Stop::BeforeSigner(index), Stop::AfterSigner(index)]);
    }
    stops
}

#[tokio::test]
async fn a_purchase_goes_on_from_every_step() {
    for stop in all_stops() {
        // All signers are needed, so that the purchase cannot pass a stopped one: a third of the group has missed the
        // ceremony.
        let quorum = Issuers::without_keys(SIGNERS + 2).await;
        quorum.make_keys(3, SIGNERS).await;
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("credentials.db");
        killed_at(&quorum, &file, stop).await;
        let paid = quorum.deposits().await;
        assert_eq!(paid, u32::from(!matches!(stop, Stop::BeforePrice | Stop::BeforeDeposit)), "{stop:?}");

        if stop == Stop::BeforeDeposit {
            // It cannot be known at once whether the deposit had left.
            quorum.pass_deposit().await;
        }
        let store = Store::open(&file).await.unwrap();
        quorum.buyer(store.clone()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
        assert_eq!(quorum.deposits().await, 1, "{stop:?}: paid once in all");
        assert_eq!(store.tickets_left(TYPE, quorum.day().await).await.unwrap(), 50, "{stop:?}");
        // The key of what may have left is kept.
        let left = store.purchases().await.unwrap();
        assert!(left.iter().all(|purchase| purchase.stage.is_missed()), "{stop:?}: {left:?}");
        assert_eq!(left.len(), usize::from(stop == Stop::BeforeDeposit), "{stop:?}");
        let state = quorum.state.lock();
        let requests: Vec<_> = state.signed.values().map(|body| &body.inner_sign_request).collect();
        assert_eq!(requests.len(), 4, "{stop:?}");
        assert!(requests.windows(2).all(|pair| pair[0] == pair[1]), "{stop:?}: one deposit, one request");
    }
}

#[tokio::test]
async fn recovery_of_an_unpaid_purchase_says_that_nothing_was_paid() {
    let quorum = Issuers::new(3).await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("credentials.db");
    killed_at(&quorum, &file, Stop::BeforePrice).await;
    let store = Store::open(&file).await.unwrap();
    let outcomes = quorum.buyer(store.clone()).recover(&mut |_| {}).await.unwrap();
    assert!(matches!(outcomes[..], [Recovered::NothingPaid(TYPE)]), "{outcomes:?}");
    assert!(store.purchases().await.unwrap().is_empty());
    assert_eq!(quorum.deposits().await, 0);
}

#[tokio::test]
async fn two_programs_with_one_store_pay_for_one_purchase_once() {
    let quorum = Issuers::new(4).await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("credentials.db");
    killed_at(&quorum, &file, Stop::AfterDeposit).await;
    let (one, two) = (Store::open(&file).await.unwrap(), Store::open(&file).await.unwrap());
    let (buyer, other) = (quorum.buyer(one.clone()), quorum.buyer(two));
    let (first, second) =
        tokio::join!(async { buyer.recover(&mut |_| {}).await }, async { other.recover(&mut |_| {}).await });
    let issued = |outcomes: &Vec<Recovered>| outcomes.iter().any(|outcome| matches!(outcome, Recovered::Issued(_)));
    assert!(issued(first.as_ref().unwrap()) || issued(second.as_ref().unwrap()), "{first:?} {second:?}");
    assert_eq!(quorum.deposits().await, 1);
    assert_eq!(one.ticketbooks().await.unwrap().len(), 1);
}

#[cfg(unix)]
#[tokio::test]
async fn only_the_owner_can_read_the_files() {
    use std::os::unix::fs::PermissionsExt;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("credentials.db");
    std::fs::write(&file, "").unwrap();
    std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o644)).unwrap();
    let quorum = Issuers::new(3).await;
    let store = Store::open(&file).await.unwrap();
    quorum.buyer(store.clone()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    let mut seen = 0;
    for entry in std::fs::read_dir(folder.path()).unwrap() {
        let entry = entry.unwrap();
        seen += 1;
        assert_eq!(entry.metadata().unwrap().permissions().mode() & 0o077, 0, "{:?}", entry.path());
    }
    assert!(seen >= 2, "database and journal");
}

/// Other programs know by this lock that the journal is in use.
#[cfg(target_os = "linux")]
#[tokio::test]
async fn opening_a_file_again_keeps_the_lock_of_the_first_store() {
    use std::os::unix::fs::MetadataExt;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("credentials.db");
    let _first = Store::open(&file).await.unwrap();
    let _second = Store::open(&file).await.unwrap();
    let inode = format!(":{} ", std::fs::metadata(&file).unwrap().ino());
    let is_its_lock = |line: &str| line.starts_with("lock:") && line.contains(&inode);
    let mut open =
        std::fs::read_dir("/proc/self/fdinfo").unwrap().flat_map(|entry| std::fs::read_to_string(entry?.path()));
    assert!(open.any(|about| about.lines().any(is_its_lock)));
}

#[tokio::test]
async fn other_files_and_later_versions_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let text = folder.path().join("notes.txt");
    std::fs::write(&text, "this is no database, but long enough to be taken for one by its size alone ".repeat(20))
        .unwrap();
    assert!(Store::open(&text).await.is_err());
    assert!(Store::open(&folder.path().join("no/such/folder.db")).await.is_err());

    let later = folder.path().join("later.db");
    Store::open(&later).await.unwrap().close().await;
    let pool = sqlx::SqlitePool::connect(&format!("sqlite://{}", later.display())).await.unwrap();
    sqlx::raw_sql("PRAGMA user_version = 99").execute(&pool).await.unwrap();
    pool.close().await;
    let error = Store::open(&later).await.unwrap_err();
    assert!(error.to_string().contains("99"), "{error}");
}

/// The chain stands still with the deposit in its mempool while the machine's clock goes on.
#[tokio::test]
async fn a_deposit_that_a_standing_chain_takes_later_is_paid_once() {
    let quorum = Issuers::new(4).await;
    let store = Store::in_memory().await.unwrap();
    let mut buyer = quorum.buyer(store.clone());
    quorum.state.lock().next_deposit = Some(DepositEnd::NotMadeAndLost);
    buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap_err();
    let waiting = store.purchases().await.unwrap()[0].deposit_public_key();

    // Which is years ahead of this chain.
    buyer.clock = machine_time;
    let error = buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap_err();
    assert!(matches!(error, TicketbookError::DepositUncertain { .. }), "{error}");
    assert_eq!(quorum.deposits().await, 0);

    buyer.clock = || 0;
    quorum.arrive(&waiting).await;
    buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    assert_eq!(quorum.deposits().await, 1);
    assert_eq!(store.tickets_left(TYPE, quorum.day().await).await.unwrap(), 50);
}

/// One node is no proof: it may lag behind, or refuse a deposit and pass it on.
#[tokio::test]
async fn the_key_of_a_deposit_that_was_given_up_is_kept_for_weeks() {
    for end in [DepositEnd::NotMadeAndLost, DepositEnd::RefusedByNode] {
        let quorum = Issuers::new(4).await;
        let store = Store::in_memory().await.unwrap();
        let buyer = quorum.buyer(store.clone());
        quorum.state.lock().next_deposit = Some(end);
        buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap_err();
        let denied = store.purchases().await.unwrap()[0].deposit_public_key();
        if end == DepositEnd::NotMadeAndLost {
            quorum.pass_deposit().await;
        }
        buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
        assert_eq!(quorum.deposits().await, 1);
        assert!(buyer.recover(&mut |_| {}).await.unwrap().is_empty(), "nothing new is known of it");
        store.pay(TYPE, 50, &[7; 32], quorum.now().await).await.unwrap();
        assert!(!store.is_worthless().await.unwrap(), "the key is worth a ticketbook");

        quorum.pass_blocks(400_000).await;
        quorum.arrive(&denied).await;
        let outcomes = buyer.recover(&mut |_| {}).await.unwrap();
        assert!(matches!(outcomes[..], [Recovered::Issued(_)]), "{end:?}: {outcomes:?}");
        assert_eq!(store.tickets_left(TYPE, quorum.day().await).await.unwrap(), 50, "what was paid is there");
        store.pay(TYPE, 50, &[7; 32], quorum.now().await).await.unwrap();
        assert!(store.is_worthless().await.unwrap());
    }
}

#[tokio::test]
async fn a_deposit_that_never_comes_is_forgotten_in_the_end() {
    let quorum = Issuers::new(3).await;
    let store = Store::in_memory().await.unwrap();
    let buyer = quorum.buyer(store.clone());
    quorum.state.lock().next_deposit = Some(DepositEnd::NotMadeAndLost);
    buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap_err();
    // A single look, however late, does not end it.
    quorum.pass_blocks(1_000_000).await;
    let outcomes = buyer.recover(&mut |_| {}).await.unwrap();
    assert!(matches!(outcomes[..], [Recovered::NothingPaid(TYPE)]), "{outcomes:?}");
    assert_eq!(store.purchases().await.unwrap().len(), 1);
    quorum.pass_blocks(1_000_000).await;
    assert!(buyer.recover(&mut |_| {}).await.unwrap().is_empty());
    assert!(store.purchases().await.unwrap().is_empty());
}

/// Signers that signed a request sign no other one for its deposit, so it must outlive a machine that is wrong about the
/// date.
#[tokio::test]
async fn a_wrong_clock_costs_no_request() {
    let quorum = Issuers::new(4).await;
    quorum.set(3, Signing::Offline);
    quorum.set(4, Signing::Offline);
    let store = Store::in_memory().await.unwrap();
    let mut buyer = quorum.buyer(store.clone());
    buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap_err();
    let bought_for = store.purchases().await.unwrap()[0].expiration;
    quorum.state.lock().signing.clear();
    buyer.clock = machine_time;
    let outcomes = buyer.recover(&mut |_| {}).await.unwrap();
    let [Recovered::Issued(book)] = &outcomes[..] else { panic!("{outcomes:?}") };
    assert_eq!(book.expiration_date, bought_for);
}

/// Deposits of version 1 were sent without a last block.
#[tokio::test]
async fn purchases_of_an_earlier_version_go_on() {
    let quorum = Issuers::new(4).await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("credentials.db");
    killed_at(&quorum, &file, Stop::BeforeDeposit).await;
    let pool = sqlx::SqlitePool::connect(&format!("sqlite://{}", file.display())).await.unwrap();
    let back = "ALTER TABLE purchase RENAME COLUMN last_block TO broadcast_at;
                ALTER TABLE purchase DROP COLUMN missed_at;
                ALTER TABLE purchase DROP COLUMN second;
                UPDATE purchase SET broadcast_at = 1764000000;
                PRAGMA user_version = 1;";
    sqlx::raw_sql(back).execute(&pool).await.unwrap();
    pool.close().await;

    let store = Store::open(&file).await.unwrap();
    let sent = store.purchases().await.unwrap()[0].deposit_public_key();
    let buyer = quorum.buyer(store.clone());
    let outcomes = buyer.recover(&mut |_| {}).await.unwrap();
    assert!(matches!(outcomes[..], [Recovered::NothingPaid(TYPE)]), "{outcomes:?}");
    quorum.arrive(&sent).await;
    let outcomes = buyer.recover(&mut |_| {}).await.unwrap();
    assert!(matches!(outcomes[..], [Recovered::Issued(_)]), "{outcomes:?}");
}
