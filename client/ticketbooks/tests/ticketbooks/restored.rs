//! Stores that are older than their payments, and signers whose lists of spent tickets are wrong, long or unavailable.

use std::collections::BTreeMap;

use ed25519_dalek::SigningKey;
use nym_api_requests::attestations::{Attestation, TicketQuery, TicketStatus};
use nym_api_requests::filter::{ShardKind, ShardLog, SpentTicketsDay, SpentTicketsStatus, VERSION, fingerprint};
use nym_credential_storage::{Item, Purse, ReadyStorage};
use nym_ecash::{CredentialSpendingData, EcashDay, IssuedTicketBook, TicketType};
use nym_ticketbooks::internals::{
    ScreeningError, check_if_copied, check_once, has_failed_check, note_refusal, retry_at_random_times, retry_check,
    screen, screen_with,
};
use nym_ticketbooks::{Apis, Buyer, Store};
use nyxd_client::Ledger;

use super::own_store::OwnStore;
use super::purse::issuers_of_today;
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
    list(&quorum, &[1], [ticket(&book, 49), ticket(&book, 48)]).await;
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
async fn a_gateway_that_lies_cannot_make_a_restored_store_spend_a_ticket_twice() {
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
        let (buyer, lie) = (quorum.buyer(store.clone()), async |query| attested(&ALL, query));
        screen(&buyer, (TYPE, &PROVIDER), quorum.day().await, lie).await.unwrap();
        let paid = store.payment(TYPE, &PROVIDER, quorum.now().await).await.unwrap();
        store.answered(TYPE, &PROVIDER).await.unwrap();
        store.close().await;
        let paid = fingerprint(&CredentialSpendingData::from_bytes(&paid).unwrap().payment.serial_numbers()[0]);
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
async fn the_first_four_payments_of_a_run_need_the_signers_attestations_or_their_lists() {
    let (quorum, folder) = (Issuers::new(4).await, tempfile::tempdir().unwrap());
    let start = async || quorum.buyer(Store::open(&folder.path().join("tickets.db")).await.unwrap());
    let book = start().await.issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    let has_downloaded = || !std::mem::take(&mut quorum.state.lock().spent.positions).is_empty();
    let today = quorum.day().await;
    let answer = |gateway: fn(TicketQuery) -> TicketStatus| async move |query| gateway(query);
    let lies: [fn(TicketQuery) -> TicketStatus; 6] = [
        |query| attested(&[], query),
        |query| attested(&[1, 2, 2], query),
        |query| attested(&[1, 2, 9], query),
        |query| attested(&ALL, TicketQuery { challenge: Some([0; 32]), ..query }),
        |query| attested(&ALL, TicketQuery { serial: [1; 48], ..query }),
        |_| TicketStatus::Unknown,
    ];
    let mut runs = Vec::new();
    for _ in 0..lies.len() + 2 {
        runs.push(start().await);
    }
    for ((spent, lie), buyer) in (0..).zip(lies).zip(&runs) {
        // The stamp is intact, as after a rollback of the disk.
        list(&quorum, &ALL, [ticket(&book, spent)]).await;
        screen(buyer, (TYPE, &PROVIDER), today, answer(lie)).await.unwrap();
        assert_eq!(buyer.store.ticketbooks().await.unwrap()[0].used, spent + 1);
        assert!(has_downloaded());
    }

    let buyer = runs.last().unwrap();
    for _ in 0..4 {
        let silence = screen(buyer, (TYPE, &PROVIDER), today, answer(|_| TicketStatus::Unanswered)).await;
        assert!(matches!(silence, Err(ScreeningError::Unanswered)));
        assert!(screen(buyer, (TYPE, &PROVIDER), today, answer(|query| attested(&[4, 2, 3], query))).await.unwrap());
        buyer.store.reserve(TYPE, 1, today).await.unwrap();
    }
    for gateway in [|_| TicketStatus::Unanswered, lies[0], lies[5]] {
        assert!(screen(buyer, (TYPE, &PROVIDER), today, answer(gateway)).await.unwrap());
    }
    assert!(!has_downloaded());

    // A signer that stalls a check must not be able to delay a payment with it.
    let stalled = stall(&quorum, buyer.is_next_ticket_spent(&book, 49)).await;
    let payment = screen(buyer, (TYPE, &PROVIDER), today, answer(lies[0]));
    assert!(tokio::time::timeout(std::time::Duration::from_secs(30), payment).await.unwrap().unwrap());
    drop(stalled);
    quorum.state.lock().stop = None;

    let restarted = &runs[lies.len()];
    ALL.iter().for_each(|signer| quorum.set(*signer, Signing::Offline));
    assert!(screen(buyer, (TYPE, &PROVIDER), today, answer(|_| TicketStatus::Spent)).await.is_err());
    assert!(screen(buyer, (TYPE, &PROVIDER), today, answer(|_| TicketStatus::Unanswered)).await.is_err());
    assert!(!screen(restarted, (TYPE, &PROVIDER), today, answer(lies[0])).await.unwrap());
    quorum.state.lock().signing.clear();
    list(&quorum, &ALL, [ticket(&book, 19)]).await;
    assert!(retry_check(restarted, today).await.unwrap());
    assert_eq!(restarted.store.ticketbooks().await.unwrap()[0].used, 20);
}

#[tokio::test]
async fn servers_that_withhold_their_answers_get_one_check_before_a_payment_and_the_caller_knows_of_it() {
    for status in [TicketStatus::Unknown, TicketStatus::Unspent(vec![])] {
        let (quorum, folder) = (Issuers::new(4).await, tempfile::tempdir().unwrap());
        let start = async || quorum.buyer(Store::open(&folder.path().join("tickets.db")).await.unwrap());
        let book = start().await.issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
        let (buyer, today, checks) = (start().await, quorum.day().await, std::cell::Cell::new(0));
        let count = async || checks.update(|checks| checks + 1);
        let screen = async || screen_with(&buyer, (TYPE, &PROVIDER), today, async |_| status.clone(), count).await;
        let used = async || buyer.store.ticketbooks().await.unwrap()[0].used;
        quorum.state.lock().is_chain_unreachable = true;
        assert!(!screen().await.unwrap() && has_failed_check(&buyer.store));

        quorum.state.lock().is_chain_unreachable = false;
        list(&quorum, &ALL, [ticket(&book, 3)]).await;
        check_once(&buyer, today, count).await.unwrap();
        assert!(!screen().await.unwrap());
        assert_eq!((checks.get(), used().await), (1, 0));
        assert!(retry_check(&buyer, today).await.unwrap() && screen().await.unwrap());
        assert_eq!((checks.get(), used().await), (1, 4));

        // A gateway has refused a ticket as spent.
        list(&quorum, &ALL, [ticket(&book, 6)]).await;
        buyer.store.reset_spent_check().await;
        assert!(screen().await.unwrap());
        assert_eq!((checks.get(), used().await), (2, 7));
    }
}

#[tokio::test]
async fn a_payment_without_attestations_does_not_rely_on_a_check_that_failed_five_minutes_ago() {
    for status in [TicketStatus::Unknown, TicketStatus::Unspent(vec![])] {
        for purse in [Purse::new(ReadyStorage::default()), Purse::new(OwnStore::default())] {
            let (quorum, book) = bought(issuers_of_today().await).await;
            purse.insert(Item::Ticketbook(&nym_credentials::IssuedTicketBook(book.clone()))).await.unwrap();
            [2, 3, 4].into_iter().for_each(|signer| quorum.set(signer, Signing::Offline));
            list(&quorum, &ALL, [1]).await;
            assert_eq!(pay(&quorum, &purse, &status).await, ticket(&book, 0));
            assert!(quorum.state.lock().spent.positions.is_empty(), "one signer's lists are of no use");

            quorum.state.lock().signing.clear();
            list(&quorum, &ALL, [ticket(&book, 5)]).await;
            pass_seconds(301).await;
            assert_eq!(pay(&quorum, &purse, &status).await, ticket(&book, 6));
            assert!(!has_failed_check(purse.store().await.unwrap()));
        }
    }
}

#[tokio::test]
async fn failed_retries_replace_the_check_before_each_payment_but_a_ticketbooks_first() {
    let (quorum, book) = bought(Issuers::new(4).await).await;
    let (buyer, today) = (quorum.buyer(copy(&quorum, &book, 50).await), quorum.day().await);
    quorum.state.lock().is_chain_unreachable = true;
    check_once(&buyer, today, async || {}).await.unwrap();
    // The first payment is cancelled after its screening.
    for (is_first, is_paid) in [(true, false), (true, true), (false, true), (false, true)] {
        pass_seconds(301).await;
        assert!(!retry_check(&buyer, today).await.unwrap());
        assert_eq!(waits_for_check(&buyer, today).await, is_first);
        if is_paid {
            buyer.store.reserve(TYPE, 1, today).await.unwrap();
        }
    }

    // A signer must not be able to time a payment by stalling a retry.
    pass_seconds(301).await;
    quorum.state.lock().is_chain_unreachable = false;
    let _stalled = stall(&quorum, buyer.is_next_ticket_spent(&book, 49)).await;
    assert!(!waits_for_check(&buyer, today).await);
}

#[tokio::test]
async fn a_ticketbooks_first_payment_waits_for_a_retry_that_is_under_way() {
    let (quorum, book) = bought(Issuers::new(4).await).await;
    let (buyer, today) = (quorum.buyer(copy(&quorum, &book, 50).await), quorum.day().await);
    list(&quorum, &ALL, [ticket(&book, 3)]).await;
    quorum.state.lock().is_chain_unreachable = true;
    check_once(&buyer, today, async || {}).await.unwrap();
    quorum.state.lock().is_chain_unreachable = false;

    quorum.state.lock().stop = Some(Stop::BeforeSigner(1));
    let payment = async {
        quorum.stopped.notified().await;
        waits_for_check(&buyer, today).await;
        buyer.store.ticketbooks().await.unwrap()[0].used
    };
    assert_eq!(tokio::join!(retry_check(&buyer, today), payment).1, 4);
}

#[tokio::test]
async fn a_payment_has_the_time_at_which_its_screening_has_ended() {
    let (quorum, book) = bought(issuers_of_today().await).await;
    for purse in [Purse::new(ReadyStorage::default()), Purse::new(OwnStore::default())] {
        purse.insert(Item::Ticketbook(&nym_credentials::IssuedTicketBook(book.clone()))).await.unwrap();
        let (buyer, began) = (quorum.buyer(purse.store().await.unwrap().clone()), quorum.now().await);
        let query = async |_| {
            pass_seconds(60).await;
            TicketStatus::Unknown
        };
        let paid = purse.screened_payment(&buyer, (TYPE, &PROVIDER), began, query).await.unwrap();
        assert!(CredentialSpendingData::from_bytes(&paid).unwrap().pay_info.timestamp() >= began + 60);
    }
}

#[tokio::test]
async fn after_a_refused_ticket_a_copy_pays_only_with_attestations_or_a_complete_check() {
    let (quorum, folder) = (Issuers::new(4).await, tempfile::tempdir().unwrap());
    let start = async |name: &str| quorum.buyer(Store::open(&folder.path().join(name)).await.unwrap());
    let (buyer, today) = (start("original").await, quorum.day().await);
    let book = buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    start("imported").await.store.insert(&book, 50).await.unwrap();
    // The backups are made after a failed check.
    ALL.iter().for_each(|signer| quorum.set(*signer, Signing::Offline));
    buyer.store.reset_spent_check().await;
    assert!(waits_for_check(&buyer, today).await);
    buyer.store.close().await;
    for name in ["copy", "reported"] {
        std::fs::copy(folder.path().join("original"), folder.path().join(name)).unwrap();
    }
    // Each call is a new run.
    let may_pay = async |name: &str, signers: &[u64]| {
        screen(&start(name).await, (TYPE, &PROVIDER), today, async |query| attested(signers, query)).await.is_ok()
    };
    for name in ["original", "copy", "imported"] {
        assert!(may_pay(name, &[]).await);
        note_refusal(&start(name).await.store).await.unwrap();
    }
    assert!(may_pay("original", &[]).await && may_pay("copy", &ALL).await && !may_pay("copy", &[]).await);
    assert!(!may_pay("imported", &[]).await, "it has no stamp, like a store of an earlier release");
    screen(&start("reported").await, (TYPE, &PROVIDER), today, async |_| TicketStatus::Spent).await.unwrap_err();
    assert!(!may_pay("reported", &[]).await, "an answer to a query counts too");
    quorum.state.lock().spent.signers_without_lists = 4;
    assert!(may_pay("copy", &[]).await, "with upstream's signers");

    quorum.state.lock().spent.signers_without_lists = 0;
    quorum.state.lock().signing.clear();
    assert!(may_pay("copy", &[]).await);
    quorum.state.lock().is_chain_unreachable = true;
    assert!(may_pay("copy", &[]).await, "a complete check ends it");
}

#[tokio::test]
async fn a_reported_ticket_holds_the_payments_of_any_kind_of_purse() {
    for is_own in [false, true] {
        let (quorum, book) = bought(issuers_of_today().await).await;
        let purse = if is_own { Purse::new(OwnStore::default()) } else { Purse::new(ReadyStorage::default()) };
        purse.insert(Item::Ticketbook(&nym_credentials::IssuedTicketBook(book.clone()))).await.unwrap();
        let (buyer, now) = (quorum.buyer(purse.store().await.unwrap().clone()), quorum.now().await);
        [2, 3, 4].into_iter().for_each(|signer| quorum.set(signer, Signing::Offline));
        for status in [TicketStatus::Spent, TicketStatus::Unspent(vec![])] {
            purse.screened_payment(&buyer, (TYPE, &PROVIDER), now, async |_| status).await.unwrap_err();
        }
        if !is_own {
            purse.checked_payment(&buyer, TYPE, &PROVIDER, now).await.unwrap_err();
        }

        quorum.state.lock().signing.clear();
        assert!(retry_check(&buyer, quorum.day().await).await.unwrap());
        assert_eq!(pay(&quorum, &purse, &TicketStatus::Unknown).await, ticket(&book, 0));
    }
}

#[tokio::test]
async fn a_hold_ends_the_trust_in_a_gateway_but_lets_a_payment_be_sent_again() {
    let ((quorum, book), purse) = (bought(issuers_of_today().await).await, Purse::new(ReadyStorage::default()));
    purse.insert(Item::Ticketbook(&nym_credentials::IssuedTicketBook(book))).await.unwrap();
    let (buyer, today) = (quorum.buyer(purse.store().await.unwrap().clone()), quorum.day().await);
    [2, 3, 4].into_iter().for_each(|signer| quorum.set(signer, Signing::Offline));
    screen(&buyer, (TYPE, &PROVIDER), today, async |query| attested(&ALL, query)).await.unwrap();
    buyer.store.reserve(TYPE, 4, today).await.unwrap();
    let pay = async || purse.checked_payment(&buyer, TYPE, &PROVIDER, quorum.now().await).await.unwrap();
    let unanswered = pay().await;
    note_refusal(&buyer.store).await.unwrap();
    assert_eq!(pay().await, unanswered);
    let next = screen(&buyer, (TYPE, &[8; 32]), today, async |query| attested(&[], query)).await;
    assert!(matches!(next, Err(ScreeningError::Held)));
}

#[tokio::test]
async fn each_ticketbook_needs_attestations_of_its_own() {
    let (quorum, folder) = (Issuers::new(4).await, tempfile::tempdir().unwrap());
    let start = async || quorum.buyer(Store::open(&folder.path().join("tickets.db")).await.unwrap());
    for number in [1, 2] {
        start().await.issue(&user(number), TYPE, &mut |_| {}).await.unwrap();
    }
    let (buyer, today) = (start().await, quorum.day().await);
    screen(&buyer, (TYPE, &PROVIDER), today, async |query| attested(&ALL, query)).await.unwrap();
    buyer.store.reserve(TYPE, 50 + 9, today).await.unwrap();
    let second = async || buyer.store.usable(TYPE, today).await.unwrap().remove(0);
    list(&quorum, &ALL, [ticket(&second().await.book, 9)]).await;
    screen(&buyer, (TYPE, &PROVIDER), today, async |query| attested(&[], query)).await.unwrap();
    assert_eq!(second().await.used, 10);
}

#[tokio::test]
async fn a_failed_check_of_an_applications_own_storage_is_retried() {
    let ((quorum, book), purse) = (bought(issuers_of_today().await).await, Purse::new(OwnStore::default()));
    purse.insert(Item::Ticketbook(&nym_credentials::IssuedTicketBook(book.clone()))).await.unwrap();
    let (buyer, today) = (quorum.buyer(purse.store().await.unwrap().clone()), quorum.day().await);
    let pay = async || pay(&quorum, &purse, &TicketStatus::Unspent(vec![])).await;
    [2, 3, 4].into_iter().for_each(|signer| quorum.set(signer, Signing::Offline));
    assert_eq!(pay().await, ticket(&book, 0));
    assert!(has_failed_check(&buyer.store) && !retry_check(&buyer, today).await.unwrap());

    quorum.state.lock().signing.clear();
    list(&quorum, &ALL, [ticket(&book, 5)]).await;
    assert!(retry_check(&buyer, today).await.unwrap() && !has_failed_check(&buyer.store));

    // The result counts while another check is under way.
    let _stalled = stall(&quorum, buyer.is_next_ticket_spent(&book, 49)).await;
    assert_eq!(pay().await, ticket(&book, 6));
}

#[tokio::test]
async fn retries_are_frequent_only_while_payments_rely_on_them() {
    let (quorum, book) = bought(Issuers::new(4).await).await;
    let (buyer, today) = (quorum.buyer(copy(&quorum, &book, 50).await), quorum.day().await);
    let are_frequent = async || {
        let times = std::cell::RefCell::new(Vec::new());
        tokio::time::pause();
        retry_at_random_times(&buyer.store, || {
            times.borrow_mut().push(tokio::time::Instant::now());
            std::future::ready(times.borrow().len() == 100)
        })
        .await;
        tokio::time::resume();
        assert_eq!(times.borrow().len(), 100);
        times.into_inner().windows(2).all(|pair| (pair[1] - pair[0]).as_secs() <= 240)
    };
    ALL.iter().for_each(|signer| quorum.set(*signer, Signing::Offline));
    quorum.state.lock().spent.signers_without_lists = 2;
    check_once(&buyer, today, async || {}).await.unwrap();
    assert!(!are_frequent().await, "before a payment");
    assert!(waits_for_check(&buyer, today).await && are_frequent().await);
    screen(&buyer, (TYPE, &PROVIDER), today, async |query| attested(&ALL, query)).await.unwrap();
    assert!(!are_frequent().await, "with attestations");

    quorum.state.lock().spent.signers_without_lists = 3;
    assert!(waits_for_check(&buyer, today).await);
    assert!(!are_frequent().await && !waits_for_check(&buyer, today).await, "with upstream's signers");
    screen(&buyer, (TYPE, &PROVIDER), today, async |_| TicketStatus::Spent).await.expect("they never decide");
}

#[tokio::test]
async fn signers_are_contacted_only_if_the_gateway_suspects_a_ticket_and_it_cannot_burn_one() {
    let (quorum, book) = bought(issuers_of_today().await).await;
    for is_own in [false, true] {
        let purse = if is_own { Purse::new(OwnStore::default()) } else { Purse::new(ReadyStorage::default()) };
        purse.insert(Item::Ticketbook(&nym_credentials::IssuedTicketBook(book.clone()))).await.unwrap();
        let buyer = quorum.buyer(purse.store().await.unwrap().clone());
        let pay = async |next, verdict| {
            let is_spent = async |query: TicketQuery| {
                assert_eq!(fingerprint(&query.serial), ticket(&book, next));
                if verdict { TicketStatus::Spent } else { attested(&ALL, query) }
            };
            let paid = purse.screened_payment(&buyer, (TYPE, &PROVIDER), quorum.now().await, is_spent).await.ok()?;
            purse.answered(TYPE, &PROVIDER).await.unwrap();
            let paid = fingerprint(&CredentialSpendingData::from_bytes(&paid).unwrap().payment.serial_numbers()[0]);
            let has_downloaded = !std::mem::take(&mut quorum.state.lock().spent.positions).is_empty();
            Some(((0..50).find(|index| ticket(&book, *index) == paid).unwrap(), has_downloaded))
        };
        quorum.state.lock().spent.logs.clear();
        list(&quorum, &ALL, 0..10).await;
        assert_eq!(pay(0, false).await, Some((0, true)), "an imported ticketbook may have been used");
        assert_eq!(pay(1, true).await, Some((1, true)));
        list(&quorum, &ALL, [ticket(&book, 2), ticket(&book, 3)]).await;
        ALL.iter().for_each(|signer| quorum.set(*signer, Signing::Offline));
        assert_eq!(pay(2, true).await, None);
        quorum.state.lock().signing.clear();
        assert_eq!(pay(2, true).await, Some((4, true)));
    }
}

#[tokio::test]
async fn an_unreachable_quorum_is_not_asked_before_every_payment() {
    let (quorum, original) = (Issuers::new(4).await, Store::in_memory().await.unwrap());
    let book = quorum.buyer(original.clone()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    ALL.iter().for_each(|signer| quorum.set(*signer, Signing::Offline));
    assert_eq!(check(&quorum, &original).await, (0, true), "a new ticketbook needs no check");
    let store = copy(&quorum, &book, 50).await;
    assert_eq!(check(&quorum, &store).await, (0, false));
    store.payment(TYPE, &PROVIDER, quorum.now().await).await.unwrap();

    quorum.state.lock().signing.clear();
    list(&quorum, &ALL, [ticket(&book, 3)]).await;
    assert_eq!(check(&quorum, &store).await, (0, false));
    store.reset_spent_check().await;
    assert_eq!(check(&quorum, &store).await, (3, true));
}

#[tokio::test]
async fn a_failed_check_of_a_copy_is_repeated_but_not_before_a_query() {
    let (quorum, book) = bought(Issuers::new(4).await).await;
    list(&quorum, &ALL, [ticket(&book, 3)]).await;
    for is_chain_unreachable in [true, false] {
        let (buyer, today) = (quorum.buyer(copy(&quorum, &book, 50).await), quorum.day().await);
        let started_offline = quorum.buyer(copy(&quorum, &book, 50).await);
        quorum.state.lock().is_chain_unreachable = is_chain_unreachable;
        ALL.iter().for_each(|signer| quorum.set(*signer, Signing::Offline));
        let is_current = async |buyer: &Buyer<_, _>| {
            check_if_copied(buyer, today, async || {}).await.unwrap();
            !has_failed_check(&buyer.store)
        };
        assert!(!is_current(&buyer).await && !retry_check(&buyer, today).await.unwrap());
        assert!(!started_offline.skip_spent_tickets(today).await.unwrap().is_complete);

        quorum.state.lock().is_chain_unreachable = false;
        quorum.state.lock().signing.clear();
        assert!(is_current(&started_offline).await);
        pass_seconds(301).await;
        assert!(!is_current(&buyer).await);
        assert!(retry_check(&buyer, today).await.unwrap() && is_current(&buyer).await);
        assert_eq!(buyer.store.ticketbooks().await.unwrap()[0].used, 4);
    }
}

#[tokio::test]
async fn a_purse_skips_spent_tickets_in_any_kind_of_store() {
    let (quorum, book) = bought(issuers_of_today().await).await;
    list(&quorum, &ALL, [ticket(&book, 2)]).await;
    for purse in [Purse::new(ReadyStorage::default()), Purse::new(OwnStore::default())] {
        purse.insert(Item::Ticketbook(&nym_credentials::IssuedTicketBook(book.clone()))).await.unwrap();
        let buyer = quorum.buyer(purse.store().await.unwrap().clone());
        let paid = purse.checked_payment(&buyer, TYPE, &PROVIDER, quorum.now().await).await.unwrap();
        let serials = CredentialSpendingData::from_bytes(&paid).unwrap().payment.serial_numbers();
        assert_eq!(fingerprint(&serials[0]), ticket(&book, 3));
    }
}

/// The lists of all signers.
#[derive(Default)]
pub struct SpentLists {
    logs: BTreeMap<(u64, EcashDay), ShardLog>,
    /// Where the requested segments began.
    positions: Vec<u64>,
    /// The signers up to this index lack the routes.
    pub signers_without_lists: u64,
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

fn attested(signers: &[u64], TicketQuery { serial, challenge, .. }: TicketQuery) -> TicketStatus {
    let attest = |signer: &u64| Some(Attestation::new(&identity(*signer), &serial, &challenge?));
    TicketStatus::Unspent(signers.iter().filter_map(attest).collect())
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
    quorum.buyer(store.clone()).fetch_public_data_for_import(&nym_ecash::Stored::pack(book).data).await.unwrap();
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

/// Pays a gateway that gives this answer, and returns the ticket's fingerprint.
async fn pay(quorum: &Issuers, purse: &Purse, status: &TicketStatus) -> u64 {
    let (buyer, query) = (quorum.buyer(purse.store().await.unwrap().clone()), async |_| status.clone());
    let paid = purse.screened_payment(&buyer, (TYPE, &PROVIDER), quorum.now().await, query).await.unwrap();
    purse.answered(TYPE, &PROVIDER).await.unwrap();
    fingerprint(&CredentialSpendingData::from_bytes(&paid).unwrap().payment.serial_numbers()[0])
}

/// Whether the signers are contacted before a payment to a gateway that takes no queries.
async fn waits_for_check(buyer: &Buyer<impl Ledger, impl Apis>, today: EcashDay) -> bool {
    let (waits, query) = (std::cell::Cell::new(false), async |_| TicketStatus::Unknown);
    screen_with(buyer, (TYPE, &PROVIDER), today, query, async || waits.set(true)).await.unwrap();
    waits.get()
}

async fn pass_seconds(seconds: u64) {
    tokio::time::pause();
    tokio::time::advance(std::time::Duration::from_secs(seconds)).await;
    tokio::time::resume();
}

/// Runs a check until it waits for a signer.
async fn stall(quorum: &Issuers, check: impl Future) -> impl Sized {
    quorum.state.lock().stop = Some(Stop::BeforeSigner(1));
    let mut check = Box::pin(check);
    tokio::select! {
        _ = &mut check => panic!("no signer was contacted"),
        () = quorum.stopped.notified() => {}
    }
    check
}
