//! Signers come and go; what they signed and accepted stays known (`docs/protocol/signer-memory.md`).

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use axum::routing::post;
use axum::{Json, Router};
use ed25519_dalek::SigningKey;
use nym_api::Handle;
use nym_api_requests::ecash::{BlindSignRequestBody, TicketRejection};
use nym_api_requests::memory::{DEPOSITS_PER_PAGE, DepositMemory, DepositPage, DepositsQuestion, TicketsQuestion};
use nym_api_requests::{Consumed, ErrorCode, SignedMessage};
use nym_ecash::{CredentialSpendingData, SecretKeyUser, TicketType, Wallet, WithdrawalRequest};
use rand::rngs::OsRng;
use tempfile::TempDir;

use crate::quorum::chain::Dealer;
use crate::quorum::generations::tarpit;
use crate::quorum::network::{DealtQuorum, NOON, Purchase, config, eventually, serve, settled, ticket};

const TYPE: TicketType = TicketType::V1MixnetEntry;

/// What every signer answers that is not one of another request for a used deposit.
const TAKEN: (Option<ErrorCode>, Option<Consumed>) = (Some(ErrorCode::DepositTaken), Some(Consumed::Yes));
/// The answer of one that cannot tell.
const UNKNOWN: (Option<ErrorCode>, Option<Consumed>) = (Some(ErrorCode::MemoryIncomplete), Some(Consumed::No));

/// Whether signers go on running when others take their places.
#[derive(Clone, Copy, PartialEq)]
pub enum Former {
    Stay,
    Go,
}

/// What was at a place before.
pub struct Predecessor {
    pub folder: TempDir,
    pub handle: Option<Handle>,
    pub dealer: Dealer,
}

/// New keys for some number of signers; newcomers begin with nothing. Returns who was at their places before.
pub async fn change(
    network: &mut DealtQuorum,
    signers: usize,
    newcomers: impl IntoIterator<Item = usize>,
    former: Former,
) -> Vec<Predecessor> {
    let mut replaced = Vec::new();
    for index in newcomers {
        if index > network.signers.len() {
            network.add_place();
        } else {
            if former == Former::Go {
                network.stop_signer(index).await;
            }
            let newcomer = network.newcomer();
            replaced.push(Predecessor {
                folder: std::mem::replace(&mut network.folders[index - 1], TempDir::new().unwrap()),
                handle: network.signers[index - 1].take(),
                dealer: std::mem::replace(&mut network.dealers[index - 1], newcomer),
            });
        }
        network.start_signer(index).await;
    }
    network.make_keys(signers).await;
    replaced
}

/// Waits until everybody knows everything.
async fn take_over(network: &DealtQuorum) {
    for _ in 0..200 {
        if network.gather().await == 0 {
            return;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    panic!("signers do not take over what others know");
}

/// Another request for the deposit of a purchase.
fn another(network: &DealtQuorum, purchase: &Purchase) -> BlindSignRequestBody {
    let user = SecretKeyUser::random(&mut OsRng);
    let expiration = network.today().default_expiration().unwrap();
    let (request, _) = WithdrawalRequest::create(&user, expiration, TYPE, &mut OsRng);
    let deposit = purchase.body.deposit_id;
    BlindSignRequestBody::new(request, deposit, &purchase.key, user.public_key(), expiration, TYPE)
}

/// What all signers say to another request.
async fn refusals(network: &DealtQuorum, purchase: &Purchase) -> Vec<(Option<ErrorCode>, Option<Consumed>)> {
    let body = another(network, purchase);
    let mut refusals = Vec::new();
    for index in network.running() {
        let error = network.api(index).blind_sign(&body).await.expect_err("a second ticketbook for one deposit");
        let server = error.server().unwrap_or_else(|| panic!("{error}"));
        refusals.push((server.code, server.consumed));
    }
    refusals
}

/// A purchase that all but the last signer signed.
async fn bought(network: &DealtQuorum, user: &SecretKeyUser) -> Purchase {
    let purchase = network.request(user, TYPE).await;
    for index in 1..network.signers.len() {
        network.api(index).blind_sign(&purchase.body).await.unwrap();
    }
    purchase
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_deposit_buys_one_ticketbook_though_half_of_the_signers_change() {
    let mut network = DealtQuorum::start(4).await;
    let user = SecretKeyUser::random(&mut OsRng);
    let (purchase, unused) = (bought(&network, &user).await, network.request(&user, TYPE).await);
    // One signer answered, and the client made another request, as those of earlier releases do.
    let abandoned = network.request(&user, TYPE).await;
    network.api(3).blind_sign(&abandoned.body).await.unwrap();
    let _former = change(&mut network, 4, [1, 2], Former::Stay).await;
    take_over(&network).await;

    assert_eq!(refusals(&network, &purchase).await, [TAKEN; 4]);
    // The first request is signed with the new keys, also by newcomers, and deposits that bought nothing are good.
    network.complete(&user, &purchase).await;
    network.complete(&user, &unused).await;
    let again = another(&network, &abandoned);
    for index in [1, 2, 4] {
        network.api(index).blind_sign(&again).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_deposit_stays_used_while_all_signers_change_one_by_one() {
    let mut network = DealtQuorum::start(4).await;
    let user = SecretKeyUser::random(&mut OsRng);
    let (purchase, unused) = (bought(&network, &user).await, network.request(&user, TYPE).await);
    for index in 1..=4 {
        change(&mut network, 4, [index], Former::Go).await;
        take_over(&network).await;
    }
    assert_eq!(refusals(&network, &purchase).await, [TAKEN; 4]);
    network.complete(&user, &unused).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_deposit_stays_used_when_a_quorum_grows_and_shrinks() {
    let mut network = DealtQuorum::start(4).await;
    let user = SecretKeyUser::random(&mut OsRng);
    let purchase = bought(&network, &user).await;
    change(&mut network, 10, 5..=10, Former::Stay).await;
    take_over(&network).await;
    assert_eq!(refusals(&network, &purchase).await, [TAKEN; 10]);

    // Seven of ten sign; those three that were not asked are most of the next four.
    let later = network.request(&user, TYPE).await;
    for index in 4..=10 {
        network.api(index).blind_sign(&later.body).await.unwrap();
    }
    change(&mut network, 4, [], Former::Stay).await;
    for index in 5..=10 {
        network.stop_signer(index).await;
    }
    for purchase in [&purchase, &later] {
        let refusals = refusals(&network, purchase).await;
        assert!(refusals.iter().all(|refusal| [TAKEN, UNKNOWN].contains(refusal)), "{refusals:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn with_too_few_former_signers_old_deposits_wait_and_new_ones_do_not() {
    let mut network = DealtQuorum::start(4).await;
    let user = SecretKeyUser::random(&mut OsRng);
    let (purchase, unused) = (bought(&network, &user).await, network.request(&user, TYPE).await);
    let mut former = change(&mut network, 4, [1, 2, 3], Former::Go).await;
    assert_eq!(refusals(&network, &purchase).await, [UNKNOWN; 4]);
    assert_eq!(refusals(&network, &unused).await, [UNKNOWN; 4]);
    network.buy(&user, TYPE).await;

    // Two of them come back for a while.
    let mut back = Vec::new();
    for (index, Predecessor { folder, dealer, .. }) in (1..=2).zip(&mut former) {
        back.push(serve(config(folder, index), &network.chain, &network.clock, dealer).await);
        network.chain.announce(vec![dealer.clone()]).await;
    }
    take_over(&network).await;
    assert_eq!(refusals(&network, &purchase).await, [TAKEN; 4]);
    network.complete(&user, &unused).await;
}

/// A signer that says of every deposit that it has signed a request for it.
async fn claimant(identity: SigningKey) -> url::Url {
    let answer = async move |Json(question): Json<SignedMessage<DepositsQuestion>>| {
        DepositPage {
            epoch_id: question.body.epoch_id,
            in_service: question.body.in_service,
            time: question.body.time,
            number: question.body.page,
            deposits: vec![DepositMemory::Request([9; 32]); DEPOSITS_PER_PAGE as usize],
        }
        .sign(&identity)
    };
    let router = Router::new().route("/v1/ecash/memory/deposits", post(answer));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap()).parse().unwrap();
    tokio::spawn(async move { axum::serve(listener, router).await });
    url
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_signer_that_claims_all_deposits_spoils_none() {
    let mut network = DealtQuorum::start(4).await;
    let user = SecretKeyUser::random(&mut OsRng);
    let (purchase, unused) = (bought(&network, &user).await, network.request(&user, TYPE).await);
    network.stop_signer(4).await;
    let paths = config(&network.folders[3], 4).base.storage_paths;
    let identity = nym_api::identity::load_or_create(&paths).unwrap();
    let url = claimant(identity.clone()).await;
    network.dealers[3].api = url;
    network.announce().await;
    let _former = change(&mut network, 4, [1, 4], Former::Stay).await;
    take_over(&network).await;
    assert_eq!(refusals(&network, &purchase).await, [TAKEN; 4]);
    network.complete(&user, &unused).await;
}

/// Has a signer remember that it voted for the payment of a ticket.
async fn claim(network: &DealtQuorum, index: usize, spent: &CredentialSpendingData) {
    let mut connection = network.open_database(index).await;
    sqlx::query("UPDATE verified_tickets SET redemption = 7 WHERE serial_number = ?")
        .bind(&spent.payment.serial_numbers()[0][..])
        .execute(&mut connection)
        .await
        .unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_ticket_stays_spent_when_signers_change_and_its_provider_can_show_it_to_them() {
    let mut network = DealtQuorum::start(4).await;
    let user = SecretKeyUser::random(&mut OsRng);
    let mut book = network.buy(&user, TYPE).await;
    let ([first, second], fresh) = (book.spend_twice(network.today()), book.spend(network.today()));
    let paid = book.spend(network.today());
    for index in 1..=3 {
        for spent in [&first, &paid] {
            network.api(index).verify_ecash_ticket(&ticket(spent)).await.unwrap().verified.unwrap();
        }
        claim(&network, index, &paid).await;
    }
    let former = change(&mut network, 4, [1, 2], Former::Stay).await;
    for index in [1, 2] {
        let verify = async |spent| network.api(index).verify_ecash_ticket(&ticket(spent)).await.unwrap().verified;
        assert_eq!(verify(&second).await, Err(TicketRejection::DoubleSpend), "signer {index}");
        assert_eq!(verify(&first).await, Ok(()), "signer {index}");
        assert_eq!(verify(&fresh).await, Ok(()), "signer {index}");
        assert_eq!(verify(&paid).await, Err(TicketRejection::ReplayedTicket), "its provider would be paid twice");
    }
    // When too few are left of those who signed the ticketbook, newcomers do not guess.
    network.stop_signer(3).await;
    for handle in former.into_iter().filter_map(|former| former.handle) {
        handle.stop().await;
    }
    let error = network.api(1).verify_ecash_ticket(&ticket(&book.spend(network.today()))).await.unwrap_err();
    let server = error.server().unwrap();
    assert_eq!((server.code, server.consumed), (Some(ErrorCode::MemoryIncomplete), Some(Consumed::Unknown)));
}

/// A newcomer asks others about tickets that it does not know, and they tell no more than that one is spent.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_newcomer_names_who_spends_again_in_the_hour_after_the_first_days_shard_has_gone() {
    let mut network = DealtQuorum::start(4).await;
    let user = SecretKeyUser::random(&mut OsRng);
    let mut book = network.buy(&user, TYPE).await;
    let (untouched, last_day) = (book.wallet.signatures().clone(), network.today().default_expiration().unwrap());
    let first = book.spend(network.today());
    book.wallet = Wallet::new(untouched, 0);
    let second = book.spend(last_day);
    let _former = change(&mut network, 4, [1, 2], Former::Stay).await;
    // Only keys that have bought a ticketbook are named.
    network.buy(&user, TYPE).await;
    for index in network.running() {
        network.api(index).verify_ecash_ticket(&ticket(&first)).await.unwrap().verified.unwrap();
    }

    let later = i64::from(last_day.plus_days(1).unwrap().timestamp()) + 1800;
    network.clock.set(later);
    network.chain.pass(later - NOON).await;
    // A signer cleans when it starts.
    network.stop_signer(1).await;
    network.start_signer(1).await;
    network.announce().await;
    eventually("the shard's end", async || network.api(1).spent_tickets().await.unwrap().days.is_empty()).await;
    let answer = network.api(1).verify_ecash_ticket(&ticket(&second)).await.unwrap();
    assert_eq!(answer.verified, Err(TicketRejection::DoubleSpend));
    let named = network.signer(1).storage().all_double_spends("").await.unwrap();
    assert_eq!(named.iter().map(|record| &record.public_key).collect::<Vec<_>>(), [&user.public_key().to_base58()]);
}

/// Its payer shows a ticket that is spent elsewhere again and again; one of those who know of it takes long to answer.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_ticket_that_stays_undecided_keeps_no_other_from_newcomers() {
    let mut network = DealtQuorum::start(4).await;
    let user = SecretKeyUser::random(&mut OsRng);
    let mut book = network.buy(&user, TYPE).await;
    let ([first, second], other) = (book.spend_twice(network.today()), book.spend(network.today()));
    network.api(3).verify_ecash_ticket(&ticket(&first)).await.unwrap().verified.unwrap();
    let former = change(&mut network, 4, [1, 2], Former::Stay).await;
    let (silent, questions) = tarpit("memory/tickets").await;
    network.chain.announce(vec![Dealer { api: silent.clone(), ..former[0].dealer.clone() }]).await;
    eventually("news of the silent one", async || {
        network.signer(1).keys().refresh().await.unwrap();
        let before = network.signer(1).generations().generation(1).unwrap();
        before.public.signers.iter().any(|signer| signer.api == silent)
    })
    .await;

    let (api, body) = (network.api(1), ticket(&second));
    let copies: Vec<_> = (0..128)
        .map(|_| {
            let (api, body) = (api.clone(), body.clone());
            tokio::spawn(async move { api.verify_ecash_ticket(&body).await.unwrap_err().server().unwrap().code })
        })
        .collect();
    eventually("answers", async || copies.iter().filter(|copy| copy.is_finished()).count() >= 127).await;
    assert_eq!(api.verify_ecash_ticket(&ticket(&other)).await.unwrap().verified, Ok(()));
    for copy in copies {
        assert_eq!(copy.await.unwrap(), Some(ErrorCode::MemoryIncomplete));
    }
    assert!(questions.load(Ordering::SeqCst) < 5, "one question for all copies, or a few on a slow machine");
}

/// Lists of deposits are for signers, and cost a stranger's question nothing but its signature.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn strangers_and_old_questions_get_no_list() {
    let network = DealtQuorum::start(1).await;
    let api = network.api(1);
    assert_eq!(network.gather().await, 0);
    let own = nym_api::identity::load_or_create(&config(&network.folders[0], 1).base.storage_paths).unwrap();
    let text = |key: &SigningKey| bs58::encode(key.verifying_key().as_bytes()).into_string();
    let question = |key: &SigningKey, time: i64| {
        let (identity, asked) = (text(key), text(&own));
        SignedMessage::sign(DepositsQuestion { identity, asked, epoch_id: 1, in_service: 1, page: 0, time }, key)
    };
    let stranger = SigningKey::generate(&mut OsRng);
    let mut forged = question(&own, NOON);
    forged.body.page = 1;
    // What another signer was asked, and hands on.
    let for_another = DepositsQuestion { asked: text(&stranger), ..question(&own, NOON).body };
    let for_another = SignedMessage::sign(for_another, &own);
    for question in [question(&stranger, NOON), question(&own, NOON - 3600), forged, for_another] {
        let error = api.deposit_memory(&question).await.unwrap_err();
        assert_eq!(error.server().unwrap().code, Some(ErrorCode::Malformed), "{error}");
    }
    let page = api.deposit_memory(&question(&own, NOON)).await.unwrap();
    assert_eq!(DepositPage::read_verified(&page, &own.verifying_key()).unwrap().epoch_id, 1);
}

/// Restarts the first signer, so that it does nothing for an hour unless it is asked.
async fn poll_hourly(network: &mut DealtQuorum) {
    network.stop_signer(1).await;
    let hour = Duration::from_secs(3600);
    network.start_signer_with(1, |config| config.ecash_signer.debug.quorum_polling_rate = hour).await;
    network.signer(1).keys().refresh().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_question_of_an_unknown_identity_is_checked_against_the_chain() {
    let mut network = DealtQuorum::start(1).await;
    poll_hourly(&mut network).await;
    let key = SigningKey::generate(&mut OsRng);
    let identity = bs58::encode(key.verifying_key()).into_string();
    let successor = Dealer { identity: identity.clone(), ..network.newcomer() };
    network.lead_ceremony(vec![successor], true).await;
    let question = SignedMessage::sign(TicketsQuestion::new(identity, vec![[1; 48]], NOON), &key);
    let answer = settled(async || network.api(1).tickets_memory(&question).await).await;
    assert_eq!(answer.body.question, question.signature);
}

/// A former signer that has not seen the new keys may still sign for a deposit that it lists as unused.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_list_that_is_not_final_is_not_taken_over_and_is_fetched_again_only_for_a_buyer() {
    let mut network = DealtQuorum::start(1).await;
    let purchase = network.request(&SecretKeyUser::random(&mut OsRng), TYPE).await;
    let identity = nym_api::identity::load_or_create(&config(&network.folders[0], 1).base.storage_paths).unwrap();
    let (questions, is_final) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicBool::new(false)));
    let (counter, has_seen_keys) = (questions.clone(), is_final.clone());
    let answer = async move |Json(question): Json<SignedMessage<DepositsQuestion>>| {
        counter.fetch_add(1, Ordering::SeqCst);
        let DepositsQuestion { epoch_id, in_service, time, page, .. } = question.body;
        let (in_service, deposit) = match has_seen_keys.load(Ordering::SeqCst) {
            true => (in_service, DepositMemory::Used),
            false => (epoch_id, DepositMemory::Unused),
        };
        let deposits = vec![deposit; DEPOSITS_PER_PAGE as usize];
        DepositPage { epoch_id, in_service, time, number: page, deposits }.sign(&identity)
    };
    let router = Router::new().route("/v1/ecash/memory/deposits", post(answer));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    network.stop_signer(1).await;
    network.dealers[0].api = format!("http://{}/", listener.local_addr().unwrap()).parse().unwrap();
    tokio::spawn(async move { axum::serve(listener, router).await });
    network.announce().await;
    change(&mut network, 1, [1], Former::Go).await;
    poll_hourly(&mut network).await;

    assert_eq!(refusals(&network, &purchase).await, [UNKNOWN]);
    let asked = questions.load(Ordering::SeqCst);
    assert_eq!(network.gather().await, 1);
    assert_eq!(questions.load(Ordering::SeqCst), asked);

    is_final.store(true, Ordering::SeqCst);
    let refused = network.api(1).blind_sign(&purchase.body).await.unwrap_err();
    assert!(refused.server().unwrap().message.contains("counts as used"), "{refused}");
}
