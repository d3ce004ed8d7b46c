//! Stores that are older than their payments, and signers whose lists of spent tickets are wrong, long or unavailable.

use std::collections::BTreeMap;

use ed25519_dalek::SigningKey;
use nym_api_requests::filter::{ShardKind, ShardLog, SpentTicketsDay, SpentTicketsStatus, VERSION, fingerprint};
use nym_credential_storage::{Item, Purse, ReadyStorage};
use nym_ecash::{EcashDay, IssuedTicketBook, Stored, TicketType};
use nym_ticketbooks::{ALL_TICKETS, Answer, Fate, Store};

use super::own_store::OwnStore;
use super::purse::{issuers_of_today, payer};
use super::quorum::{Issuers, Signing, Stop, user};

const TYPE: TicketType = TicketType::V1MixnetEntry;
const PROVIDER: [u8; 32] = [9; 32];
const ALL: [u64; 4] = [1, 2, 3, 4];

#[tokio::test]
async fn a_restored_store_continues_after_the_last_ticket_spent_on_any_day() {
    let (quorum, book) = bought(Issuers::new(4).await).await;
    let (original, restored, part) =
        (copy(&quorum, &book, 50).await, copy(&quorum, &book, 50).await, copy(&quorum, &book, 2).await);
    // Of each three payments, only the last reaches the signers.
    for signers in [[1, 2, 3], [2, 3, 4]] {
        let paid = original.pay(TYPE, 3, &PROVIDER, quorum.now().await).await.unwrap();
        list(&quorum, &signers, [fingerprint(&paid[2].data.payment.serial_numbers()[0])]).await;
        quorum.pass_days(1).await;
    }
    quorum.make_keys(4, 4).await;
    assert_eq!(check(&quorum, &original).await, (0, true));
    assert_eq!(check(&quorum, &part).await, (0, true), "the later tickets are another store's");
    assert_eq!(check(&quorum, &restored).await, (6, true));
    assert_eq!(restored.pay(TYPE, 1, &PROVIDER, quorum.now().await).await.unwrap()[0].index, 6);
}

#[tokio::test]
async fn one_signer_can_neither_burn_nor_hide_tickets_nor_stall_the_check() {
    let (quorum, book) = bought(Issuers::new(4).await).await;
    list(&quorum, &[1], [ticket(&book, 39), ticket(&book, 49)]).await;
    assert_eq!(check(&quorum, &copy(&quorum, &book, 50).await).await, (0, true));

    // Signer 1 hides the ticket, and 2 has missed it.
    quorum.state.lock().spent.logs.clear();
    list(&quorum, &[3, 4], [ticket(&book, 4)]).await;
    assert_eq!(check(&quorum, &copy(&quorum, &book, 50).await).await, (5, true));

    quorum.state.lock().stop = Some(Stop::BeforeSigner(1));
    assert_eq!(check(&quorum, &copy(&quorum, &book, 50).await).await, (5, true));
}

#[tokio::test]
async fn stores_that_a_signer_has_treated_differently_send_the_same_requests() {
    let (quorum, book) = bought(Issuers::new(3).await).await;
    let (folder, signers) = (tempfile::tempdir().unwrap(), [1, 2]);
    quorum.set(3, Signing::Offline);
    let open = async |name| Store::open(&folder.path().join(name)).await.unwrap();
    let start = async |name| {
        let (skipped, _) = check(&quorum, &open(name).await).await;
        let mut positions = std::mem::take(&mut quorum.state.lock().spent.positions);
        positions.sort_unstable();
        (skipped, positions)
    };
    for (name, entries) in [("one.db", 0..10), ("other.db", 10..9000)] {
        open(name).await.insert(&book, 50).await.unwrap();
        list(&quorum, &signers, entries).await;
        assert_eq!(start(name).await.0, 0);
    }
    list(&quorum, &signers, [ticket(&book, 0)]).await;
    for name in ["one.db", "other.db"] {
        assert_eq!(start(name).await, (1, vec![0, 0, 8192, 8192]), "{name}");
    }

    // The signers are restored from backups, and the store is not used for two days.
    quorum.state.lock().spent.logs.clear();
    list(&quorum, &signers, [ticket(&book, 1)]).await;
    quorum.pass_days(2).await;
    assert_eq!(start("one.db").await, (1, vec![0, 0]));
    assert_eq!(start("one.db").await, (0, vec![]), "days that were over at the last check are not read again");
}

#[tokio::test]
async fn only_a_restored_store_is_checked_and_it_spends_no_ticket_twice() {
    let (quorum, folder) = (Issuers::new(4).await, tempfile::tempdir().unwrap());
    let file = folder.path().join("live/tickets.db");
    let shell = |line| {
        assert!(std::process::Command::new("sh").args(["-ec", line]).current_dir(&folder).status().unwrap().success())
    };
    shell("mkdir live");
    let store = Store::open(&file).await.unwrap();
    let book = quorum.buyer(store.clone()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    store.close().await;
    list(&quorum, &ALL, [1]).await;
    let mut next = 0..;
    let mut start_contacts_signers = async || {
        let store = Store::open(&file).await.unwrap();
        let wallet = quorum.wallet(&store).await;
        let mut payer = payer();
        assert!(payer.prepare(&wallet, true).await.unwrap());
        let paid = fingerprint(&payer.payment(&wallet).await.unwrap().payment.serial_numbers()[0]);
        payer.settle(&wallet, Answer::Accepted).await.unwrap();
        store.close().await;
        assert_eq!(paid, ticket(&book, next.next().unwrap()));
        list(&quorum, &ALL, [paid]).await;
        !std::mem::take(&mut quorum.state.lock().spent.positions).is_empty()
    };
    for restore in [
        "cp backup/tickets.db live",
        "cp -a backup/. live",
        "rm -r live; cp -a backup live",
        "rm -r live; mv backup live",
    ] {
        shell("rm -rf backup; cp -a live backup");
        assert!(!start_contacts_signers().await, "before {restore}");
        shell(restore);
        assert!(start_contacts_signers().await, "after {restore}");
    }
}

#[tokio::test]
async fn a_purse_pays_after_one_failed_check_and_does_not_repeat_it() {
    for purse in [Purse::new(ReadyStorage::default()), Purse::new(OwnStore::default())] {
        let (quorum, book) = bought(issuers_of_today().await).await;
        purse.insert(Item::Ticketbook(&nym_credentials::IssuedTicketBook(book.clone()))).await.unwrap();
        [2, 3, 4].into_iter().for_each(|signer| quorum.set(signer, Signing::Offline));
        list(&quorum, &ALL, [ticket(&book, 5)]).await;
        assert_eq!(pay(&quorum, &purse).await, ticket(&book, 0));

        quorum.state.lock().signing.clear();
        pass_seconds(301).await;
        assert_eq!(pay(&quorum, &purse).await, ticket(&book, 1));
        assert!(quorum.state.lock().spent.positions.is_empty());
    }
}

#[tokio::test]
async fn a_copy_pays_if_the_chain_is_unreachable() {
    let (quorum, book) = bought(Issuers::new(4).await).await;
    let wallet = quorum.wallet(&copy(&quorum, &book, 50).await).await;
    list(&quorum, &ALL, [ticket(&book, 3)]).await;
    for is_chain_unreachable in [true, false] {
        quorum.state.lock().is_chain_unreachable = is_chain_unreachable;
        assert!(!payer().prepare(&wallet, true).await.unwrap());
    }
}

#[tokio::test]
async fn a_copy_reaches_a_good_ticket_while_the_signers_are_down_and_keeps_the_others() {
    let (quorum, book) = bought(Issuers::new(4).await).await;
    let wallet = quorum.wallet(&copy(&quorum, &book, 50).await).await;
    list(&quorum, &ALL, [ticket(&book, 29)]).await;
    ALL.iter().for_each(|signer| quorum.set(*signer, Signing::Offline));
    let mut payer = payer();
    let mut offer = async |index, answer| {
        payer.prepare(&wallet, true).await.unwrap();
        let paid = payer.payment(&wallet).await.unwrap();
        assert_eq!(fingerprint(&paid.payment.serial_numbers()[0]), ticket(&book, index));
        payer.settle(&wallet, answer).await.unwrap()
    };
    assert_eq!(offer(0, Answer::Postponed).await, Fate::Replaced);
    quorum.state.lock().queries.clear();
    assert_eq!(offer(49, Answer::Postponed).await, Fate::Reserved, "postponing gains a gateway only one ticket");
    assert_eq!(offer(49, Answer::Accepted).await, Fate::Released);
    assert_eq!(offer(1, Answer::Spent).await, Fate::Replaced);
    assert_eq!(offer(48, Answer::Accepted).await, Fate::Released);
    assert!(quorum.state.lock().queries.is_empty(), "nothing that a gateway says causes a check");

    quorum.state.lock().signing.clear();
    list(&quorum, &ALL, [ticket(&book, 48), ticket(&book, 49)]).await;
    assert_eq!(wallet.buyer().unwrap().check_tickets(quorum.day().await).await.unwrap().skipped, 28);
    assert_eq!(wallet.stock(TYPE).await.unwrap().left, 18);
    assert_eq!(offer(30, Answer::Postponed).await, Fate::Reserved);
}

#[tokio::test]
async fn last_tickets_that_another_copy_has_spent_out_of_turn_do_not_cost_the_ones_before() {
    let (quorum, book) = bought(Issuers::new(4).await).await;
    // Each row is one day's payments.
    for (spent, skipped) in [(vec![49], 0), (vec![0, 1, 48], 2), (vec![33, 40], 34), (vec![34], 50)] {
        list(&quorum, &ALL, Vec::from_iter(spent.iter().map(|index| ticket(&book, *index)))).await;
        assert_eq!(check(&quorum, &copy(&quorum, &book, 50).await).await, (skipped, true), "after {spent:?}");
        quorum.pass_days(1).await;
    }
}

#[tokio::test]
async fn only_the_user_has_a_stamped_store_checked() {
    let (quorum, folder) = (Issuers::new(4).await, tempfile::tempdir().unwrap());
    let start = async || quorum.buyer(Store::open(&folder.path().join("tickets.db")).await.unwrap());
    let (book, today) = (start().await.issue(&user(1), TYPE, &mut |_| {}).await.unwrap(), quorum.day().await);
    // The stamp is intact, as after a rollback of the disk.
    list(&quorum, &ALL, [ticket(&book, 9)]).await;
    for _ in 0..3 {
        let wallet = quorum.wallet(&start().await.store).await;
        let mut payer = payer();
        payer.prepare(&wallet, true).await.unwrap();
        payer.payment(&wallet).await.unwrap();
        payer.settle(&wallet, Answer::Spent).await.unwrap();
    }
    assert!(quorum.state.lock().spent.positions.is_empty());
    assert_eq!(start().await.check_tickets(today).await.unwrap().skipped, 7);
}

#[tokio::test]
async fn an_unreachable_quorum_is_not_asked_before_every_payment() {
    let (quorum, original) = (Issuers::new(4).await, Store::in_memory().await.unwrap());
    let book = quorum.buyer(original.clone()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    ALL.iter().for_each(|signer| quorum.set(*signer, Signing::Offline));
    assert_eq!(check(&quorum, &original).await, (0, true), "a new ticketbook needs no check");
    let store = copy(&quorum, &book, 50).await;
    assert_eq!(check(&quorum, &store).await, (0, false));
    store.pay(TYPE, 1, &PROVIDER, quorum.now().await).await.unwrap();

    quorum.state.lock().signing.clear();
    list(&quorum, &ALL, [ticket(&book, 3)]).await;
    assert_eq!(check(&quorum, &store).await, (0, false));
    let by_user = quorum.buyer(store).check_tickets(quorum.day().await).await.unwrap();
    assert_eq!((by_user.skipped, by_user.is_complete), (3, true));
}

#[tokio::test]
async fn a_purse_skips_spent_tickets_in_any_kind_of_store() {
    let (quorum, book) = bought(issuers_of_today().await).await;
    list(&quorum, &ALL, [ticket(&book, 2)]).await;
    for purse in [Purse::new(ReadyStorage::default()), Purse::new(OwnStore::default())] {
        purse.insert(Item::Ticketbook(&nym_credentials::IssuedTicketBook(book.clone()))).await.unwrap();
        assert_eq!(pay(&quorum, &purse).await, ticket(&book, 3));
    }
}

#[tokio::test]
async fn an_import_fetches_public_data_and_skips_spent_tickets() {
    let (quorum, book) = bought(Issuers::new(4).await).await;
    list(&quorum, &ALL, [ticket(&book, 2)]).await;
    let wallet = quorum.wallet(&Store::in_memory().await.unwrap()).await;
    assert_eq!(wallet.import(&book.pack().data, true, None, ALL_TICKETS).await.unwrap().1, 3);
    assert_eq!(wallet.stock(TYPE).await.unwrap().left, 47);
}

/// The lists of all signers.
#[derive(Default)]
pub struct SpentLists {
    logs: BTreeMap<(u64, EcashDay), ShardLog>,
    /// Where the requested segments began.
    positions: Vec<u64>,
}

impl SpentLists {
    pub fn status(&self, signer: u64) -> SpentTicketsStatus {
        let days = self.logs.iter().filter(|((owner, _), _)| *owner == signer).map(|((_, day), log)| SpentTicketsDay {
            spend_date: *day,
            shard_entries: log.len() as u64,
            aggregate_entries: 0,
        });
        SpentTicketsStatus { version: VERSION, identity: String::new(), threshold: 0, days: days.collect() }
    }

    pub fn segment(&mut self, signer: u64, day: EcashDay, from: u64) -> Option<Vec<u8>> {
        self.positions.push(from);
        self.logs.get(&(signer, day))?.segment(from, usize::MAX, &identity(signer))
    }
}

/// As the signer has registered it.
fn identity(signer: u64) -> SigningKey {
    SigningKey::from_bytes(&[signer.try_into().unwrap(); 32])
}

async fn list(quorum: &Issuers, signers: &[u64], entries: impl IntoIterator<Item = u64> + Clone) {
    let day = quorum.day().await;
    let mut state = quorum.state.lock();
    for &signer in signers {
        let empty = ShardLog::new(ShardKind::Signer, day, &identity(signer).verifying_key());
        let log = state.spent.logs.entry((signer, day)).or_insert(empty);
        entries.clone().into_iter().for_each(|entry| log.append(entry));
    }
}

async fn bought(quorum: Issuers) -> (Issuers, IssuedTicketBook) {
    let book = quorum.buyer(Store::in_memory().await.unwrap()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    (quorum, book)
}

async fn copy(quorum: &Issuers, book: &IssuedTicketBook, end: u64) -> Store {
    let store = Store::in_memory().await.unwrap();
    quorum.buyer(store.clone()).fetch_public_data_for_import(&book.pack().data).await.unwrap();
    store.insert(book, end).await.unwrap();
    store
}

fn ticket(book: &IssuedTicketBook, index: u64) -> u64 {
    fingerprint(&book.wallet().serial_number(index).unwrap())
}

async fn check(quorum: &Issuers, store: &Store) -> (u64, bool) {
    let check = quorum.buyer(store.clone()).skip_spent_tickets(quorum.day().await).await.unwrap();
    (check.skipped, check.is_complete)
}

/// Returns the ticket's fingerprint.
async fn pay(quorum: &Issuers, purse: &Purse) -> u64 {
    let wallet = quorum.wallet(purse.store().await.unwrap()).await;
    let mut payer = payer();
    payer.prepare(&wallet, true).await.unwrap();
    let paid = purse.payment(&wallet, &mut payer).await.unwrap();
    purse.settle(&wallet, &mut payer, Answer::Accepted).await.unwrap();
    fingerprint(&paid.payment.serial_numbers()[0])
}

async fn pass_seconds(seconds: u64) {
    tokio::time::pause();
    tokio::time::advance(std::time::Duration::from_secs(seconds)).await;
    tokio::time::resume();
}
