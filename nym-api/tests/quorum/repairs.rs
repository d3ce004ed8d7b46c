//! Two faults in a row that must cost nothing: wrong clocks, restores, and second processes.

use nym_api::config::ShareBackup;
use nym_api::{Service, instance};
use nym_api_requests::ErrorCode;
use nym_api_requests::ecash::TicketRejection;
use nym_ecash::{EcashDay, SecretKeyUser, TicketType, Wallet};
use rand::rngs::OsRng;

use crate::quorum::network::{DealtQuorum, GATEWAY, NOON, config, eventually, ticket};
use crate::quorum::payment::{asked, payout, present, serials, spent};
use crate::quorum::resharing::reshare;
use crate::quorum::restored::{another, refusal, replace, with_database};

const DAY: i64 = 86_400;

/// A signer cleans up at its start, long before its second round of votes.
async fn clean_at(network: &mut DealtQuorum, clock: i64) {
    network.clock.set(clock);
    with_database(network, 1, |_| {}).await;
    network.round(1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tickets_are_erased_only_when_clock_and_chain_have_passed_their_time() {
    let mut network = DealtQuorum::start(1).await;
    let tickets = spent(&network, 1).await;
    present(&network, &tickets).await;
    let serial = tickets[0].payment.serial_numbers()[0];
    let is_kept = async |network: &DealtQuorum| network.signer(1).storage().spending(&serial).await.unwrap().is_some();

    clean_at(&mut network, NOON + 30 * DAY).await;
    assert!(is_kept(&network).await, "by the clock alone");
    network.clock.set(NOON);
    network.chain.pass(30 * DAY).await;
    clean_at(&mut network, NOON).await;
    assert!(is_kept(&network).await, "by the chain alone");
    clean_at(&mut network, NOON + 30 * DAY).await;
    eventually("the erasure", async || !is_kept(&network).await).await;

    // A clock that goes back does not make the ticket a new one.
    clean_at(&mut network, NOON).await;
    let error = network.api(1).verify_ecash_ticket(&ticket(&tickets[0])).await.unwrap_err();
    assert_eq!(error.server().unwrap().code, Some(ErrorCode::MemoryIncomplete), "{error}");
    eventually("its report", async || network.api(1).signer_status().await.unwrap().body.signer_disabled).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_payment_is_evidence_for_eight_days_and_its_ticket_stays_spent_and_payable() {
    let mut network = DealtQuorum::start(1).await;
    let mut book = network.buy(&SecretKeyUser::random(&mut OsRng), TicketType::V1MixnetEntry).await;
    let [first, second, third] = [(); 3].map(|()| {
        book.wallet = Wallet::new(book.wallet.signatures().clone(), 0);
        [(); 2].map(|()| book.spend(network.today()))
    });
    present(&network, &first).await;
    let shown =
        async |network: &DealtQuorum, spent| network.api(1).verify_ecash_ticket(&ticket(spent)).await.unwrap().verified;
    let accused = async |network: &DealtQuorum| network.signer(1).storage().all_double_spends("").await.unwrap().len();
    let is_whole = async |network: &DealtQuorum| {
        let kept = network.signer(1).storage().spending(&first[0].payment.serial_numbers()[0]).await;
        kept.unwrap().unwrap().data == first[0]
    };

    network.chain.pass(9 * DAY).await;
    clean_at(&mut network, NOON + 8 * DAY).await;
    assert!(is_whole(&network).await);
    clean_at(&mut network, NOON + 8 * DAY + 1).await;
    eventually("the erasure", async || !is_whole(&network).await).await;

    assert_eq!(shown(&network, &first[0]).await, Err(TicketRejection::ReplayedTicket));
    assert_eq!(shown(&network, &second[0]).await, Err(TicketRejection::DoubleSpend));
    assert_eq!(accused(&network).await, 0);
    let batch = payout(&network, &serials(&first), GATEWAY).await;
    assert_eq!(asked(&network, 1, &batch).await, Ok(true));
    assert_eq!(shown(&network, &third[0]).await, Err(TicketRejection::DoubleSpend));
    assert_eq!(accused(&network).await, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deposits_from_before_and_after_two_restores_work_under_new_keys() {
    let (mut network, user) = (DealtQuorum::start(4).await, SecretKeyUser::random(&mut OsRng));
    let copies = [0, 1].map(|place| network.folders[place].path().join("copy.sqlite"));
    for (index, copy) in (1..).zip(&copies) {
        with_database(&mut network, index, |database| replace(database, copy)).await;
    }
    let (used, before) = (
        network.request(&user, TicketType::V1MixnetEntry).await,
        network.request(&user, TicketType::V1MixnetEntry).await,
    );
    network.complete(&user, &used).await;
    for (index, copy) in (1..).zip(&copies) {
        network.gather().await;
        with_database(&mut network, index, |database| replace(copy, database)).await;
    }
    assert_eq!(network.gather().await, 2, "both have noticed");
    let after = network.request(&user, TicketType::V1MixnetEntry).await;

    reshare(&mut network, 1..=4).await;
    for index in 1..=4 {
        assert_eq!(refusal(&network, index, &another(&used, network.today())).await.0, Some(ErrorCode::DepositTaken));
    }
    network.complete(&user, &before).await;
    network.complete(&user, &after).await;
    assert_eq!(network.gather().await, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_from_before_a_resharing_restores_the_current_share() {
    let (mut network, elsewhere) = (DealtQuorum::start(1).await, tempfile::tempdir().unwrap());
    let config = config(&network.folders[0], 1);
    ShareBackup::store(&config, &elsewhere.path().join("shares")).unwrap();
    with_database(&mut network, 1, |_| {}).await;
    instance::copy(&config, &elsewhere.path().join("backup")).await.unwrap();
    network.make_keys(1).await;

    network.stop_signer(1).await;
    std::fs::remove_dir_all(network.folders[0].path().join("data")).unwrap();
    Box::pin(instance::restore(&elsewhere.path().join("backup"), network.folders[0].path(), nym_server::Mode::New))
        .await
        .unwrap();
    network.start_signer(1).await;
    assert_eq!(network.signer(1).generations().secret(network.epoch).as_deref(), Some(network.secret(1)));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_share_backup_of_another_signer_is_neither_read_nor_written() {
    let (mut network, shared) = (DealtQuorum::start(2).await, tempfile::tempdir().unwrap());
    let copy = || std::fs::read(shared.path().join("coconut.pem")).unwrap();
    let mut copies = Vec::new();
    for index in [1, 2] {
        ShareBackup::store(&config(&network.folders[index - 1], index), shared.path()).unwrap();
        with_database(&mut network, index, |_| {}).await;
        copies.push(copy());
    }
    assert_eq!(copies[0], copies[1]);

    network.stop_signer(2).await;
    std::fs::remove_file(config(&network.folders[1], 2).ecash_signer.storage_paths.ecash_key_path).unwrap();
    network.start_signer(2).await;
    assert!(network.signer(2).generations().secret(network.epoch).is_none());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_second_process_does_not_start_in_the_same_folder() {
    let network = DealtQuorum::without_keys(1).await;
    let second = Service::start_over(
        config(&network.folders[0], 1),
        network.chain.of(&network.dealers[0].account),
        network.clock.clone(),
    );
    let error = second.await.unwrap_err().to_string();
    assert!(error.contains("another nym-api is running in"), "{error}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_date_of_a_clock_that_was_ahead_is_corrected_once_clock_and_chain_agree() {
    let mut network = DealtQuorum::start(1).await;
    let [tomorrow, wrong] = [1, 30].map(|days| network.today().plus_days(days).unwrap());
    // So that the first process, whose clock is right, cannot correct it.
    clean_at(&mut network, NOON - DAY).await;
    network.signer(1).storage().vote_after(wrong).await.unwrap();
    let is_noted = async |network: &DealtQuorum, day: EcashDay| {
        let query = sqlx::query_scalar::<_, String>("SELECT votes_after FROM own_memory");
        query.fetch_one(&mut network.open_database(1).await).await.unwrap() == day.to_string()
    };
    clean_at(&mut network, NOON - DAY).await;
    assert!(is_noted(&network, wrong).await, "the chain may be behind as well");
    clean_at(&mut network, NOON).await;
    eventually("the correction", async || is_noted(&network, tomorrow).await).await;
}
