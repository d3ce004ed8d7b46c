//! Keys that were replaced: accepted for as long as the chain says, and no burden afterwards.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use cosmwasm_std::Addr;
use futures::TryStreamExt;
use nym_api::keys::FollowError;
use nym_api_requests::{ErrorCode, KeyGenerationError};
use nym_dkg_contract::msg::ExecuteMsg as DkgMsg;
use nym_ecash::{
    EcashDay, PreparedKey, SecretKeyAuth, SecretKeyUser, SetShare, Share, TicketType, WithdrawalRequest,
    aggregate_coin_indices, aggregate_expiration_dates, issue, sign_coin_indices, sign_expiration_dates,
};
use nyxd_client::ecash::contract::msg::ExecuteMsg;
use nyxd_client::{Execution, Ledger as _, Terms};
use rand::rngs::OsRng;
use tokio::io::AsyncReadExt;
use tokio::net::TcpListener;

use crate::quorum::network::{Book, DealtQuorum, GATEWAY, NOON, eventually, ticket};
use crate::quorum::payment::{asked, payout, present, redemption, serials};

const TYPE: TicketType = TicketType::V1MixnetEntry;
const DAY: i64 = 86_400;

/// New keys, because the old ones have leaked, and the leak.
async fn replace_leaked_keys(network: &mut DealtQuorum) -> SecretKeyAuth {
    let leaked = network.keys.master.clone();
    network.make_keys(3).await;
    leaked
}

/// Has the quorum end them before their time.
async fn end_leaked_keys(network: &DealtQuorum) {
    network.chain.as_dkg_admin(DkgMsg::EndKeyGeneration { epoch_id: 1 }).await;
    network.refresh().await;
}

/// A ticketbook that nobody paid for, made with the whole key of epoch 1.
fn forge(leaked: &SecretKeyAuth, today: EcashDay) -> Book {
    let expiration = today.default_expiration().unwrap();
    let key = leaked.verification_key();
    let master = PreparedKey::new(key.clone()).unwrap();
    let user = SecretKeyUser::random(&mut OsRng);
    let (request, info) = WithdrawalRequest::create(&user, expiration, TYPE, &mut OsRng);
    let signature = issue(leaked, &request, &user.public_key(), expiration, TYPE, today).unwrap();
    let wallet = info.collect(&user, &[Share { index: 1, key: &key, signature }], 1, &master).unwrap().wallet;
    let (dates, coins) = (sign_expiration_dates(leaked, expiration).unwrap(), sign_coin_indices(leaked, &master));
    let dates = [SetShare { index: 1, key: &key, signatures: &dates[..] }];
    let coins = [SetShare { index: 1, key: &key, signatures: &coins[..] }];
    let dates = aggregate_expiration_dates(&dates, expiration, 1, &master, &mut OsRng).unwrap().signatures;
    let coins = aggregate_coin_indices(&coins, 1, &master, &mut OsRng).unwrap().signatures;
    Book { user, wallet, dates, coins, master, epoch: 1 }
}

async fn nobody_accepts(network: &DealtQuorum, book: &mut Book, today: EcashDay) {
    for index in network.running() {
        let refused = network.api(index).verify_ecash_ticket(&ticket(&book.spend(today))).await.unwrap_err();
        assert_eq!(refused.server().unwrap().code, Some(ErrorCode::UnknownEpoch), "signer {index}");
        let refused = network.api(index).aggregated_coin_indices_signatures(Some(1)).await.unwrap_err();
        assert_eq!(refused.server().unwrap().code, Some(ErrorCode::UnknownEpoch), "signer {index}");
    }
}

/// The signers' clocks end replaced keys, also without the chain and after a restart; then their shares are wiped.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replaced_keys_end_when_their_last_tickets_do() {
    let mut network = DealtQuorum::start(3).await;
    let leaked = replace_leaked_keys(&mut network).await;
    let archived = network.folders[0].path().join("data/epoch-1-coconut.pem.archived");
    let mut book = forge(&leaked, network.today());
    let spent = ticket(&book.spend(network.today()));
    assert_eq!(network.api(1).verify_ecash_ticket(&spent).await.unwrap().verified, Ok(()), "honest books are alike");
    assert!(archived.exists());

    network.chain.set_reachable(false);
    // The chain's clock has gone on a little since noon.
    let end = NOON + 8 * DAY + 600;
    network.clock.set(end);
    network.stop_signer(1).await;
    network.start_signer(1).await;
    for index in [2, 3] {
        network.signer(index).keys().refresh().await.unwrap_err();
    }
    let today = EcashDay::containing(end).unwrap();
    nobody_accepts(&network, &mut forge(&leaked, today), today).await;
    assert!(archived.exists(), "only the chain's word destroys a share");

    network.chain.set_reachable(true);
    network.chain.pass(8 * DAY).await;
    network.announce().await;
    assert!(!archived.exists());
    nobody_accepts(&network, &mut forge(&leaked, today), today).await;
}

/// The quorum need not wait for that when keys have leaked.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn keys_that_the_chain_ends_are_refused_at_once() {
    let mut network = DealtQuorum::start(3).await;
    let leaked = replace_leaked_keys(&mut network).await;
    end_leaked_keys(&network).await;
    nobody_accepts(&network, &mut forge(&leaked, network.today()), network.today()).await;
    let mut book = network.buy(&SecretKeyUser::random(&mut OsRng), TYPE).await;
    let spent = ticket(&book.spend(network.today()));
    assert_eq!(network.api(1).verify_ecash_ticket(&spent).await.unwrap().verified, Ok(()));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn keys_that_nobody_can_read_put_no_others_out_of_service() {
    let mut network = DealtQuorum::start(3).await;
    let mut book = network.buy(&SecretKeyUser::random(&mut OsRng), TYPE).await;
    network.chain.begin_ceremony(&mut network.dealers).await;
    network.chain.end_ceremony(vec!["nonsense".into(); 3]).await;
    let signer = network.signer(1);
    let error = signer.keys().refresh().await.unwrap_err();
    let FollowError::Chain(KeyGenerationError::TooFewShares { epoch_id: 2, usable: 0, .. }) = error else {
        panic!("{error}")
    };
    assert_eq!(signer.generations().in_service().unwrap().epoch_id(), 1);
    let spent = ticket(&book.spend(network.today()));
    assert_eq!(network.api(1).verify_ecash_ticket(&spent).await.unwrap().verified, Ok(()));
}

async fn pause_payouts(network: &DealtQuorum, duration_secs: u64) -> Result<(), String> {
    let ecash = network.chain.of(&network.chain.contracts.admin).ecash;
    let message = Execution::new(ecash.address(), &ExecuteMsg::PausePayouts { duration_secs }, vec![]).unwrap();
    ecash.ledger().execute(vec![message], "", Terms::default()).await.map(drop).map_err(|error| error.to_string())
}

/// Moves the chain and the signers' clock to this time.
async fn move_to(network: &DealtQuorum, time: i64) {
    let now = network.chain.ecash().ledger().latest_block().await.unwrap().time.cast_signed();
    network.chain.pass(time - now).await;
    network.clock.set(time);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pause_of_payouts_ends_by_itself_and_cannot_be_made_permanent() {
    let network = DealtQuorum::start(3).await;
    let spent = [network.buy(&SecretKeyUser::random(&mut OsRng), TYPE).await.spend(network.today())];
    present(&network, &spent).await;
    let (owed, day) = (payout(&network, &serials(&spent), GATEWAY).await, DAY.cast_unsigned());
    assert!(pause_payouts(&network, 0).await.unwrap_err().contains("not paused"));
    assert!(pause_payouts(&network, 6 * day).await.unwrap_err().contains("at most five days"));
    pause_payouts(&network, 3 * day).await.unwrap();
    for index in [1, 2] {
        assert_eq!(asked(&network, index, &owed).await, Ok(true), "signer {index}");
    }
    eventually("the votes", async || network.chain.status(owed.proposal_id).await == cw3::Status::Passed).await;
    assert_eq!(asked(&network, 3, &owed).await, Ok(true));
    eventually("a spare vote", async || network.chain.votes(owed.proposal_id).await.len() == 3).await;
    let gateway = network.chain.of(&Addr::unchecked(GATEWAY));
    let request = gateway.ecash.request_payout(&"1".repeat(32), 1).await.map(drop);
    for refusal in [request, gateway.multisig.execute_proposal(owed.proposal_id).await.map(drop)] {
        assert!(refusal.unwrap_err().to_string().contains("paused payouts"));
    }

    move_to(&network, NOON + 3 * DAY + 3600).await;
    eventually("the payment", async || network.chain.paid(GATEWAY).await == 1).await;
    assert!(pause_payouts(&network, 2 * day).await.unwrap_err().contains("at most five days"));
    pause_payouts(&network, 60).await.unwrap();
    assert!(network.chain.ecash().payout_pause().await.unwrap().unwrap().since >= (NOON + 3 * DAY).cast_unsigned());
    move_to(&network, NOON + 4 * DAY + 7200).await;
    pause_payouts(&network, 5 * day).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tickets_that_were_recorded_before_a_revocation_stay_payable() {
    let mut network = DealtQuorum::start(3).await;
    let served = [network.buy(&SecretKeyUser::random(&mut OsRng), TYPE).await.spend(network.today())];
    present(&network, &served).await;
    replace_leaked_keys(&mut network).await;
    move_to(&network, NOON + 3600).await;
    end_leaked_keys(&network).await;
    network.stop_signer(1).await;
    network.start_signer(1).await;
    network.announce().await;
    let owed = payout(&network, &serials(&served), GATEWAY).await;
    for index in network.running() {
        assert_eq!(asked(&network, index, &owed).await, Ok(true), "signer {index}");
    }
    eventually("the payment", async || network.chain.paid(GATEWAY).await == 1).await;
}

/// Tickets that a thief has recorded during the pause are worth nothing, nor is a vote that was promised for them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nobody_is_paid_for_tickets_of_a_revoked_key_that_were_spent_during_the_pause() {
    let mut network = DealtQuorum::start(3).await;
    let user = SecretKeyUser::random(&mut OsRng);
    network.buy(&user, TYPE).await;
    let leaked = replace_leaked_keys(&mut network).await;
    let mut book = network.buy(&user, TYPE).await;
    pause_payouts(&network, 7200).await.unwrap();
    move_to(&network, NOON + 3600).await;
    let forged = [forge(&leaked, network.today()).spend(network.today())];
    present(&network, &forged).await;
    // Promised, and not cast yet.
    network.hold_votes().await;
    let promised = redemption(&network, &serials(&forged), GATEWAY).await;
    assert_eq!(asked(&network, 1, &promised).await, Ok(true));

    end_leaked_keys(&network).await;
    network.resume_votes();
    pause_payouts(&network, 0).await.unwrap();
    let stolen = payout(&network, &serials(&forged), GATEWAY).await;
    for index in network.running() {
        assert_eq!(asked(&network, index, &stolen).await, Err(ErrorCode::Redemption), "signer {index}");
    }
    network.round(1).await;
    network.chain.with(|quorum| quorum.end_votes()).await;
    let honest = [book.spend(network.today())];
    present(&network, &honest).await;
    let owed = payout(&network, &serials(&honest), GATEWAY).await;
    for index in network.running() {
        assert_eq!(asked(&network, index, &owed).await, Ok(true), "signer {index}");
    }
    eventually("the payment", async || network.chain.paid(GATEWAY).await == 1).await;
    assert!(network.chain.votes(promised.proposal_id).await.is_empty());
}

/// An accusation that was not decided before the keys ended could only be repeated for ever.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nobody_is_accused_of_payments_that_no_signer_can_verify_any_more() {
    let mut network = DealtQuorum::start(3).await;
    network.hold_votes().await;
    let mut book = network.buy(&SecretKeyUser::random(&mut OsRng), TYPE).await;
    for spent in book.spend_twice(network.today()) {
        network.api(1).verify_ecash_ticket(&ticket(&spent)).await.unwrap();
    }
    let waiting = async || network.signer(1).storage().unsettled_double_spends("").await.unwrap().len();
    assert_eq!(waiting().await, 1);
    replace_leaked_keys(&mut network).await;
    end_leaked_keys(&network).await;
    network.clock.set(NOON + 3600);
    network.resume_votes();
    let waiting = async || network.signer(1).storage().unsettled_double_spends("").await.unwrap().len();
    eventually("an end of waiting", async || waiting().await == 0).await;
    let accused: Vec<_> = network.chain.ecash().blacklist().try_collect().await.unwrap();
    assert!(accused.is_empty(), "it was accused before: {accused:?}");
}

/// A signer that takes connections and never answers; counts the questions on one route.
pub async fn tarpit(route: &'static str) -> (url::Url, Arc<AtomicUsize>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("http://{}/", listener.local_addr().unwrap()).parse().unwrap();
    let asked = Arc::new(AtomicUsize::new(0));
    let count = asked.clone();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let count = count.clone();
            tokio::spawn(async move {
                let mut request = [0; 1024];
                let length = stream.read(&mut request).await.unwrap_or(0);
                if String::from_utf8_lossy(&request[..length]).contains(route) {
                    count.fetch_add(1, Ordering::SeqCst);
                }
                tokio::time::sleep(Duration::from_secs(60)).await;
            });
        }
    });
    (address, asked)
}

/// Whoever asks for what signers that are gone would have to sign takes no place from tickets and purchases, and the signers
/// are asked once for all who want to know.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn questions_about_signers_that_are_gone_keep_out_no_ticket_and_no_purchase() {
    let mut network = DealtQuorum::start(1).await;
    let (address, asked) = tarpit("partial-coin-indices-signatures").await;
    let mut gone = [network.newcomer(), network.newcomer(), network.newcomer()];
    gone[0].api = address;
    network.lead_ceremony(gone.into(), true).await;
    network.make_keys(1).await;
    let user = SecretKeyUser::random(&mut OsRng);
    let mut book = network.buy(&user, TYPE).await;
    let purchase = network.request(&user, TYPE).await;

    let (base, http) = (network.signer(1).url(), reqwest::Client::new());
    let question = base.join("v1/ecash/aggregated-coin-indices-signatures?epoch_id=2").unwrap();
    let ask = |url| http.get(url).header("x-forwarded-for", "203.0.113.1");
    let flood: Vec<_> = (0..300).map(|_| tokio::spawn(ask(question.clone()).send())).collect();
    eventually("the question to the signer that is gone", async || asked.load(Ordering::SeqCst) > 0).await;
    let other = ask(base.join("v1/ecash/signer-status").unwrap());
    while other.try_clone().unwrap().send().await.unwrap().status() != 503 {
        assert!(
            flood.iter().any(|answer| !answer.is_finished()),
            "the questions never took all places of their address"
        );
    }
    let spent = ticket(&book.spend(network.today()));
    assert_eq!(network.api(1).verify_ecash_ticket(&spent).await.unwrap().verified, Ok(()));
    network.api(1).blind_sign(&purchase.body).await.unwrap();

    let code = |answer: reqwest::Response| {
        assert_eq!(answer.status(), 503);
        answer.headers()["nym-error-code"].to_str().unwrap().to_owned()
    };
    let mut answers = Vec::new();
    for answer in flood {
        answers.push(code(answer.await.unwrap().unwrap()));
    }
    let heard = answers.iter().filter(|code| *code == "not-enough-signers").count();
    assert!(heard >= 200, "{answers:?}");
    assert_eq!(code(http.get(question).send().await.unwrap()), "not-enough-signers");
    assert!(asked.load(Ordering::SeqCst) < 5, "one question for all, or a few on a slow machine");
}
