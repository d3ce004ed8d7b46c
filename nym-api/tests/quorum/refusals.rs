//! Requests and evidence that a signer refuses, each with its code and its words.

use std::fmt::Debug;
use std::sync::Arc;

use axum::routing::post;
use axum::{Json, Router};
use cosmwasm_std::coin;
use ed25519_dalek::{Signer, SigningKey};
use nym_api::QuorumKind;
use nym_api_requests::ErrorCode::{self, DateOutOfRange, KeysChanging, Malformed, MemoryIncomplete, Redemption};
use nym_api_requests::ecash::{BatchRedeemTicketsBody, TicketRejection, VerifyEcashTicketBody};
use nym_api_requests::issued::IssuedTicketbooksRequestBody;
use nym_api_requests::memory::{
    DEPOSITS_PER_PAGE, DepositMemory, DepositPage, DepositsQuestion, TicketEntry, TicketsMemory, TicketsQuestion,
};
use nym_api_requests::payouts::{PayoutRequest, VerdictsQuery};
use nym_api_requests::{ClientError, PayeeStatement, SignedMessage};
use nym_contract_scenarios::quorum::PRICE;
use nym_ecash::{CredentialSpendingData, SecretKeyUser, SignatureSets, Spend, TicketType, Wallet};
use nyxd_client::ecash::contract::msg::ExecuteMsg as EcashMsg;
use nyxd_client::ecash::contract::types::ForfeitEvidence;
use parking_lot::Mutex;
use rand::rngs::OsRng;

use crate::quorum::network::{DealtQuorum, GATEWAY, NOON, config, eventually, payee, provider, ticket};
use crate::quorum::payment::{asked, payout, present, redemption, serials, spent};
use crate::quorum::restored::with_database;
use crate::quorum::turnover::{Former, change};

const TYPE: TicketType = TicketType::V1MixnetEntry;
const DAY: i64 = 86_400;

#[track_caller]
fn assert_refused<T: Debug>(answer: Result<T, ClientError>, code: ErrorCode, words: &str) {
    let error = answer.unwrap_err();
    assert!(error.server().is_some_and(|it| it.code == Some(code) && it.message.contains(words)), "{error:?}");
}

fn user() -> SecretKeyUser {
    SecretKeyUser::random(&mut OsRng)
}

fn first_identity(network: &DealtQuorum) -> SigningKey {
    nym_api::identity::load_or_create(&config(&network.folders[0], 1).base.storage_paths).unwrap()
}

/// Asks the first signer to request the payout of a ticket.
fn payout_request(
    network: &DealtQuorum,
    spent: &CredentialSpendingData,
    payee_statement: PayeeStatement,
) -> SignedMessage<PayoutRequest> {
    let requester = network.dealers[0].account.to_string();
    let serial_numbers = spent.payment.serial_numbers();
    SignedMessage::sign(PayoutRequest { payee_statement, requester, serial_numbers, served_by: None }, &provider())
}

/// Waits for the vote of the only signer.
async fn assert_voted_down(network: &DealtQuorum, proposal: u64) {
    eventually("the vote", async || !network.chain.votes(proposal).await.is_empty()).await;
    assert!(network.chain.votes(proposal).await.values().all(|yes| !yes), "proposal {proposal}");
}

#[tokio::test]
async fn an_api_without_a_share_names_the_signers() {
    let mut network = DealtQuorum::start(1).await;
    let spent = spent(&network, 1).await;
    network.add_place();
    network.start_signer(2).await;
    network.refresh().await;
    let (api, today, signer) = (network.api(2), network.today(), network.signer(1).url());
    let books = IssuedTicketbooksRequestBody { expiration_date: today, deposits: vec![0] };
    let books = SignedMessage::sign(books, &provider());
    for answer in [
        api.issued_ticketbooks_count(0, 1).await.map(drop),
        api.issued_ticketbooks_for_count(today).await.map(drop),
        api.issued_ticketbooks_on_count(today).await.map(drop),
        api.issued_ticketbooks_for(today).await.map(drop),
        api.issued_ticketbooks_challenge_commitment(&books).await.map(drop),
        api.issued_ticketbooks_data(&books).await.map(drop),
        api.verify_ecash_ticket(&ticket(&spent[0])).await.map(drop),
        api.batch_redeem_ecash_tickets(&BatchRedeemTicketsBody::new(serials(&spent), 1, GATEWAY)).await.map(drop),
        api.request_payout(&payout_request(&network, &spent[0], payee(GATEWAY, NOON))).await.map(drop),
    ] {
        assert_refused(answer, ErrorCode::NotASigner, signer.as_str());
    }
}

#[tokio::test]
async fn wrong_purchases_tickets_and_challenges_are_refused() {
    let network = DealtQuorum::start(1).await;
    let (api, today) = (network.api(1), network.today());
    let yesterday = today.minus_days(1).unwrap();
    for (days, code, words) in [(0, Malformed, "no ticketbook of this date"), (31, DateOutOfRange, "is not between")] {
        let books =
            IssuedTicketbooksRequestBody { expiration_date: yesterday.plus_days(days).unwrap(), deposits: vec![0] };
        let books = SignedMessage::sign(books, &provider());
        assert_refused(api.issued_ticketbooks_challenge_commitment(&books).await, code, words);
    }
    let mut body = network.request(&user(), TYPE).await.body;
    assert_refused(api.blind_sign_with(network.epoch + 1, &body).await, KeysChanging, "");
    body.inner_sign_request.private_attributes_commitments.pop();
    assert_refused(api.blind_sign(&body).await, Malformed, "exactly two commitments");

    let spent = spent(&network, 1).await;
    for gateway_cosmos_addr in [String::new(), "n".repeat(129)] {
        let body = VerifyEcashTicketBody { gateway_cosmos_addr, ..ticket(&spent[0]) };
        assert_refused(api.verify_ecash_ticket(&body).await, Malformed, "must be the provider's account");
    }
    // The ticket is still unspent.
    present(&network, &spent).await;
}

#[tokio::test]
async fn a_payout_needs_tickets_an_open_proposal_of_its_kind_and_a_date() {
    let network = DealtQuorum::start(1).await;
    let (api, spent) = (network.api(1), spent(&network, 1).await);
    present(&network, &spent).await;
    network.hold_votes().await;
    let expired = payout(&network, &serials(&spent), GATEWAY).await.proposal_id;
    network.chain.pass(DAY).await;
    let accusation = network.chain.accuse(0, &user().public_key().to_base58(), [vec![1], vec![2]]).await;
    for (serials, proposal, code, words) in [
        (Vec::new(), expired, Malformed, "a batch holds 1 to 10000 tickets"),
        (serials(&spent), 999, Redemption, "was not created by the ecash contract"),
        (serials(&spent), expired, Redemption, "was rejected or has expired"),
        (serials(&spent), accusation, Redemption, "is not a ticket redemption"),
    ] {
        let body = BatchRedeemTicketsBody::new(serials, proposal, GATEWAY);
        assert_refused(api.batch_redeem_ecash_tickets(&body).await, code, words);
    }
    let body = payout(&network, &serials(&spent), GATEWAY).await;
    network.clock.set(1 << 33);
    assert_refused(api.batch_redeem_ecash_tickets(&body).await, DateOutOfRange, "the time is wrong");
}

#[tokio::test]
async fn a_signer_says_why_it_cannot_request_a_payout() {
    let network = DealtQuorum::start(1).await;
    let spent = spent(&network, 1).await;
    present(&network, &spent).await;
    let api = network.api(1);
    let request = payout_request(&network, &spent[0], payee(GATEWAY, NOON));
    // The contract refuses a commitment that the signer's account has open for another number of tickets.
    let commitment = BatchRedeemTicketsBody::new(serials(&spent), 0, GATEWAY).commitment();
    network.chain.of(&network.dealers[0].account).ecash.request_payout(&commitment, 2).await.unwrap();
    assert_refused(api.request_payout(&request).await, Redemption, "the request failed");

    network.chain.as_ecash_admin(EcashMsg::PausePayouts { duration_secs: DAY.cast_unsigned() }).await;
    assert_refused(api.request_payout(&request).await, Redemption, "the quorum has paused payouts until");
    let malformed = payout_request(&network, &spent[0], payee("nobody", NOON + 1));
    assert_refused(api.request_payout(&malformed).await, Redemption, "is not an address of this chain");
}

#[tokio::test]
async fn a_signer_without_its_chain_gives_no_verdicts() {
    let network = DealtQuorum::start(1).await;
    let spent = spent(&network, 1).await;
    present(&network, &spent).await;
    let query = VerdictsQuery::new(payee(GATEWAY, NOON), GATEWAY.into(), spent[0].payment.serial_numbers());
    network.chain.set_reachable(false);
    let answer = network.api(1).payout_verdicts(&SignedMessage::sign(query, &provider())).await;
    assert_refused(answer, ErrorCode::ChainUnavailable, "");
}

#[tokio::test]
async fn among_upstreams_signers_an_account_redeems_its_proposals_tickets_once_a_day() {
    let mut network = DealtQuorum::start(1).await;
    QuorumKind::Upstream.store(&config(&network.folders[0], 1)).unwrap();
    with_database(&mut network, 1, |_| {}).await;
    let (api, spent) = (network.api(1), spent(&network, 2).await);
    present(&network, &spent).await;
    let first = redemption(&network, &serials(&spent[..1]), GATEWAY).await;
    let swapped = BatchRedeemTicketsBody::new(serials(&spent[1..]), first.proposal_id, GATEWAY);
    assert_refused(api.batch_redeem_ecash_tickets(&swapped).await, Redemption, "commits to other tickets");
    assert_eq!(asked(&network, 1, &first).await, Ok(true));
    // The first proposal ends on the chain, while the signer's clock stands still.
    network.chain.pass(8 * DAY).await;
    let second = redemption(&network, &serials(&spent[1..]), GATEWAY).await;
    assert_refused(api.batch_redeem_ecash_tickets(&second).await, Redemption, "in the last 24 hours");
}

#[tokio::test]
async fn valid_payments_convict_only_the_key_that_spent_twice() {
    let (network, spender) = (DealtQuorum::start(1).await, user());
    let [first, second] = network.buy(&spender, TYPE).await.spend_twice(network.today());
    let accuse = async |key: &SecretKeyUser, other: &CredentialSpendingData| {
        network.chain.accuse(0, &key.public_key().to_base58(), [first.to_bytes(), other.to_bytes()]).await
    };
    let of_unknown_epoch = accuse(&user(), &CredentialSpendingData { epoch_id: 99, ..second.clone() }).await;
    assert_voted_down(&network, accuse(&user(), &second).await).await;
    // Two payments of one ticket with the same payment info name nobody.
    let mut book = network.buy(&spender, TYPE).await;
    let same = [(); 2].map(|()| {
        let sets = SignatureSets { expiration_dates: &book.dates, coin_indices: &book.coins };
        let spend = Spend { tickets: 1, pay_info: &first.pay_info, day: network.today() };
        book.wallet = Wallet::new(book.wallet.signatures().clone(), 0);
        let payment = book.wallet.spend(&spender, &book.master, sets, spend, &mut OsRng).unwrap();
        CredentialSpendingData { payment, ..first.clone() }.to_bytes()
    });
    assert_voted_down(&network, network.chain.accuse(0, &spender.public_key().to_base58(), same).await).await;
    network.round(1).await;
    assert!(network.chain.votes(of_unknown_epoch).await.is_empty(), "a signer without the key cannot tell");
}

#[tokio::test]
async fn a_deposit_is_withheld_only_for_a_signed_request_of_the_blacklisted_key() {
    let (network, convict) = (DealtQuorum::start(1).await, user());
    let (key, no_point) = (convict.public_key().to_base58(), bs58::encode([7; 48]).into_string());
    network.chain.convict(&key).await;
    network.chain.convict(&no_point).await;
    let member = network.chain.of(&network.dealers[0].account).ecash;
    for accused in [&key, &no_point] {
        let purchase = network.request(&user(), TYPE).await;
        let (request, deposit) = (&purchase.body.inner_sign_request, purchase.body.deposit_id);
        let signature = purchase.key.sign(&request.deposit_plaintext(deposit)).to_vec().into();
        let evidence = ForfeitEvidence { withdrawal_request: request.to_bytes().into(), signature };
        assert_voted_down(&network, member.propose_forfeit(deposit, accused, evidence).await.unwrap().0).await;
    }

    // Under the neutral point, the chain takes this signature for every message.
    let body = network.request(&convict, TYPE).await.body;
    let mut signature = vec![0; 64];
    signature[0] = 1;
    let neutral = bs58::encode(&signature[..32]).into_string();
    let deposit = network.chain.ecash().deposit(&neutral, coin(PRICE, "unym")).await.unwrap().0;
    let evidence =
        ForfeitEvidence { withdrawal_request: body.inner_sign_request.to_bytes().into(), signature: signature.into() };
    assert_voted_down(&network, member.propose_forfeit(deposit, &key, evidence).await.unwrap().0).await;

    assert_refused(network.api(1).blind_sign(&body).await, ErrorCode::Blacklisted, "its deposits are withheld");
}

#[tokio::test]
async fn questions_about_records_need_a_signer_and_are_told_of_a_loss() {
    let mut network = DealtQuorum::start(2).await;
    let (api, key, own) = (network.api(1), first_identity(&network), network.signer(1).identity());
    let question =
        |identity: &str| SignedMessage::sign(TicketsQuestion::new(identity.into(), vec![[1; 48]], NOON), &key);
    assert_refused(api.tickets_memory(&question("short")).await, Malformed, "identity must be");
    let several = SignedMessage::sign(TicketsQuestion::new(own.clone(), vec![[1; 48]], NOON), &provider());
    assert_refused(api.tickets_memory(&several).await, Malformed, "not signed by the identity");
    let (identity, asked) = (own.clone(), own.clone());
    let ahead = DepositsQuestion { identity, asked, epoch_id: 1, in_service: 2, page: 0, time: NOON };
    assert_refused(api.deposit_memory(&SignedMessage::sign(ahead, &key)).await, KeysChanging, "");

    network.buy(&user(), TYPE).await;
    network.gather().await;
    with_database(&mut network, 1, |database| std::fs::remove_file(database).unwrap()).await;
    let answer = network.api(1).tickets_memory(&question(&own)).await.unwrap();
    assert_eq!(answer.body.complete_from, network.today().plus_days(1).unwrap());
}

#[tokio::test]
async fn a_signer_that_cannot_read_the_keys_in_service_signs_nothing_with_older_ones() {
    let mut network = DealtQuorum::start(1).await;
    let silence = |network: &DealtQuorum, questions: &[&str]| {
        network.chain.told.lock().silent = questions.iter().map(|name| format!(r#"{{"{name}""#)).collect();
    };
    // It learns the second keys, but not which deposit is their first.
    silence(&network, &["get_latest_deposit"]);
    network.lead_ceremony(network.dealers.clone(), true).await;
    network.refresh().await;
    silence(&network, &["get_latest_deposit", "get_verification_keys"]);
    network.lead_ceremony(network.dealers.clone(), true).await;
    silence(&network, &["get_verification_keys"]);
    assert_refused(network.api(1).blind_sign(&network.request(&user(), TYPE).await.body).await, KeysChanging, "");
    assert_eq!(network.signer(1).memory().gather().await.unwrap_err().code, KeysChanging);
}

#[tokio::test]
async fn a_former_signers_answer_counts_only_if_it_fits_the_question() {
    let mut network = DealtQuorum::start(1).await;
    let (spent, purchase) = (spent(&network, 2).await, network.request(&user(), TYPE).await);
    let (key, today) = (first_identity(&network), network.today());
    // The former signer says that everything is used: at first for the next page, and for two tickets instead of one.
    let excess = Arc::new(Mutex::new(1_u32));
    let (pages_key, pages_excess, tickets_excess) = (key.clone(), excess.clone(), excess.clone());
    let deposits = async move |Json(question): Json<SignedMessage<DepositsQuestion>>| {
        let DepositsQuestion { epoch_id, in_service, time, page, .. } = question.body;
        let deposits = vec![DepositMemory::Request([9; 32]); DEPOSITS_PER_PAGE as usize];
        let number = page + *pages_excess.lock();
        DepositPage { epoch_id, in_service, time, number, deposits }.sign(&pages_key)
    };
    let tickets = async move |Json(question): Json<SignedMessage<TicketsQuestion>>| {
        let entry = TicketEntry::new(Some(bs58::encode([9; 32]).into_string()), None);
        let entries = vec![entry; 1 + *tickets_excess.lock() as usize];
        Json(SignedMessage::sign(TicketsMemory::new(question.signature, today, entries), &key))
    };
    let router = Router::new().route("/v1/ecash/memory/deposits", post(deposits));
    let router = router.route("/v1/ecash/memory/tickets", post(tickets));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    network.stop_signer(1).await;
    network.dealers[0].api = format!("http://{}/", listener.local_addr().unwrap()).parse().unwrap();
    tokio::spawn(async move { axum::serve(listener, router).await });
    network.announce().await;
    change(&mut network, 1, [1], Former::Go).await;

    let api = network.api(1);
    assert_refused(api.blind_sign(&purchase.body).await, MemoryIncomplete, "predates this signer's records");
    assert_refused(api.verify_ecash_ticket(&ticket(&spent[0])).await, MemoryIncomplete, "too few other signers");
    *excess.lock() = 0;
    eventually("the deposits", async || network.gather().await == 0).await;
    assert_refused(api.blind_sign(&purchase.body).await, ErrorCode::DepositTaken, "");
    assert_eq!(api.verify_ecash_ticket(&ticket(&spent[1])).await.unwrap().verified, Err(TicketRejection::DoubleSpend));
}
