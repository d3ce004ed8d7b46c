//! What a rewarder checks: commitments, proofs and the ticketbooks themselves.

use std::time::Duration;

use ed25519_dalek::{SigningKey, VerifyingKey};
use nym_api_requests::issued::{IssuedTicketbooksForResponseBody, IssuedTicketbooksRequestBody};
use nym_api_requests::{ErrorCode, SignedMessage};
use nym_ecash::{SecretKeyUser, TicketType};
use rand::rngs::OsRng;
use sqlx::Connection;

use crate::quorum::network::{DealtQuorum, NOON};

/// The first second after the default expiration date. Upstream's rewarder asks two hours later.
const EXPIRED: i64 = NOON + 13 * 43_200;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_purchase_shows_only_after_its_expiration_date_and_in_the_order_of_deposits() {
    let network = DealtQuorum::start(1).await;
    let api = network.api(1);
    let user = SecretKeyUser::random(&mut OsRng);
    let first = network.request(&user, TicketType::V1WireguardEntry).await.body;
    let second = network.request(&user, TicketType::V1WireguardExit).await.body;
    let expiration = first.expiration_date;
    let deposits = vec![first.deposit_id, second.deposit_id];
    for request in [&second, &first] {
        api.blind_sign(request).await.unwrap();
    }
    let live = network.committed(1, expiration).await;
    assert_eq!(Vec::from_iter(live.deposits.iter().map(|deposit| deposit.deposit_id)), deposits);

    let request = IssuedTicketbooksRequestBody { expiration_date: expiration, deposits };
    let request = SignedMessage::sign(request, &SigningKey::from_bytes(&[1; 32]));
    for now in [NOON, EXPIRED - 1] {
        network.clock.set(now);
        for answer in [
            api.issued_ticketbooks_for(expiration).await.map(drop),
            api.issued_ticketbooks_for_count(expiration).await.map(drop),
            api.issued_ticketbooks_challenge_commitment(&request).await.map(drop),
            api.issued_ticketbooks_data(&request).await.map(drop),
        ] {
            assert_eq!(answer.unwrap_err().server().unwrap().code, Some(ErrorCode::DateOutOfRange));
        }
        assert!(api.issued_ticketbooks_count(0, 50).await.unwrap().issued.is_empty());
        let of_the_day = api.issued_ticketbooks_on_count(network.today()).await.unwrap();
        assert_eq!((of_the_day.total, of_the_day.issued.len()), (0, 0));
    }
    network.clock.set(EXPIRED);
    assert_eq!(api.issued_ticketbooks_for(expiration).await.unwrap().body, live);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn issued_ticketbooks_are_committed_to_and_proven() {
    let network = DealtQuorum::start(2).await;
    let user = SecretKeyUser::random(&mut OsRng);
    for ticket_type in TicketType::ALL.iter().chain(&TicketType::ALL) {
        network.buy(&user, *ticket_type).await;
    }
    let expiration = network.today().default_expiration().unwrap();
    network.clock.set(EXPIRED);
    for index in network.running() {
        let api = network.api(index);
        let identity: [u8; 32] = bs58::decode(network.signer(index).identity()).into_vec().unwrap().try_into().unwrap();
        let identity = VerifyingKey::from_bytes(&identity).unwrap();
        let count = api.issued_ticketbooks_for_count(expiration).await.unwrap();
        assert_eq!(count.total, 8);
        assert_eq!(api.issued_ticketbooks_on_count(network.today()).await.unwrap().total, 8);
        assert_eq!(api.issued_ticketbooks_count(0, 50).await.unwrap().issued[0].count, 8);
        let committed = api.issued_ticketbooks_for(expiration).await.unwrap();
        assert!(committed.is_signed_by(&identity));
        assert_eq!(committed.body.deposits.len(), 8);
        let rest = api.issued_ticketbooks_from(expiration, 5).await.unwrap().body;
        assert_eq!(rest.deposits, committed.body.deposits[5..], "a long list is read in parts");
        assert_eq!(rest.merkle_root, committed.body.merkle_root);
        assert!(api.issued_ticketbooks_from(expiration, u64::MAX).await.unwrap().body.deposits.is_empty());
        let root: [u8; 32] = hex::decode(committed.body.merkle_root.as_ref().unwrap()).unwrap().try_into().unwrap();

        let deposits = vec![1, 4, 5];
        let rewarder = SigningKey::generate(&mut OsRng);
        let request = SignedMessage::sign(
            IssuedTicketbooksRequestBody { expiration_date: expiration, deposits: deposits.clone() },
            &rewarder,
        );
        let challenge = api.issued_ticketbooks_challenge_commitment(&request).await.unwrap();
        assert!(challenge.is_signed_by(&identity));
        assert!(challenge.body.original_request.is_signed_by(&rewarder.verifying_key()));
        challenge.body.merkle_proof.verify(&root).unwrap();
        assert_eq!(challenge.body.merkle_proof.total_leaves, 8);
        let data = api.issued_ticketbooks_data(&request).await.unwrap();
        assert!(data.is_signed_by(&identity));
        assert_eq!(data.body.partial_ticketbooks.keys().copied().collect::<Vec<_>>(), deposits);
        let key = network.secret(index).verification_key();
        for book in data.body.partial_ticketbooks.values() {
            book.verify(&key).unwrap();
            let leaf = challenge.body.merkle_proof.included_leaves.iter().find(|leaf| leaf.hash == book.leaf());
            let position = committed.body.deposits.iter().find(|deposit| deposit.deposit_id == book.deposit_id);
            assert_eq!(leaf.unwrap().index, position.unwrap().merkle_index);
        }
        // Unknown deposits are answered for the others; none at all is an error and no panic.
        for (deposits, status) in [(vec![1, 999], 200), (vec![999], 400), (vec![], 400)] {
            let request =
                SignedMessage::sign(IssuedTicketbooksRequestBody { expiration_date: expiration, deposits }, &rewarder);
            let answer = api.issued_ticketbooks_challenge_commitment(&request).await;
            assert_eq!(answer.map_or_else(|error| error.server().unwrap().status, |_| 200), status);
        }
        let many = IssuedTicketbooksRequestBody { expiration_date: expiration, deposits: (0..101).collect() };
        let refused = api.issued_ticketbooks_data(&SignedMessage::sign(many, &rewarder)).await.unwrap_err();
        assert_eq!(refused.server().unwrap().status, 400);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_signer_says_whether_it_signs() {
    let mut network = DealtQuorum::start(2).await;
    let status = network.api(1).signer_status().await.unwrap().body;
    assert!(status.is_ecash_signer && status.has_signing_keys && !status.signer_disabled);
    assert_eq!((status.dkg_ecash_epoch_id, status.current_time.as_str()), (1, "2026-11-24T12:00:00Z"));

    // It is listed under the next keys, but has no share of them.
    network.stop_signer(1).await;
    network.lead_ceremony(network.dealers.clone(), true).await;
    network.start_signer(1).await;
    network.announce().await;
    let status = network.api(1).signer_status().await.unwrap().body;
    assert_eq!((status.is_ecash_signer, status.has_signing_keys), (true, false));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn answers_come_in_json_yaml_and_bincode() {
    use nym_api_requests::ecash::VerificationKeyResponse;
    let network = DealtQuorum::start(1).await;
    let url = network.signer(1).url().join("v1/ecash/master-verification-key").unwrap();
    let expected = network.keys.master.verification_key();
    for (output, content_type) in
        [("json", "application/json"), ("yaml", "application/yaml"), ("bincode", "application/bincode")]
    {
        let response = reqwest::get(format!("{url}?output={output}")).await.unwrap();
        assert_eq!(response.headers()["content-type"], content_type);
        let bytes = response.bytes().await.unwrap();
        let read: VerificationKeyResponse = match output {
            "bincode" => nym_api_requests::encoding::from_bincode(&bytes).unwrap(),
            _ => serde_json::from_slice(&bytes).unwrap(),
        };
        assert_eq!(read.key, expected);
    }
}

/// Signers look at the chain at moments of their own. Whoever has seen new keys first needs the others' parts.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_signer_that_is_asked_for_newer_keys_looks_at_the_chain() {
    let mut network = DealtQuorum::start(3).await;
    network.stop_signer(1).await;
    let seldom = Duration::from_secs(3600);
    network.start_signer_with(1, |config| config.ecash_signer.debug.quorum_polling_rate = seldom).await;
    let dealers = network.dealers.clone();
    network.lead_ceremony(dealers, true).await;
    let answer = network.api(1).partial_coin_indices_signatures(Some(2)).await.unwrap();
    assert_eq!(answer.epoch_id, 2);
}

/// Upstream's rewarder bans a signer unless the list that it gets in one request is as long as the tree.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_day_of_70_000_ticketbooks_is_listed_whole_or_in_pages() {
    const BOOKS: usize = 70_000;
    const PAGE: usize = 1 << 16;
    let mut network = DealtQuorum::start(1).await;
    let expiration = network.today().default_expiration().unwrap();
    network.stop_signer(1).await;
    let mut connection = network.open_database(1).await;
    sqlx::query(
        "WITH RECURSIVE leaf (number) AS (SELECT 0 UNION ALL SELECT number + 1 FROM leaf WHERE number + 1 < ?)
         INSERT INTO issued_ticketbook (deposit_id, dkg_epoch_id, blinded_partial_credential, joined_private_commitments,
             expiration_date, ticketbook_type_repr, merkle_leaf, merkle_index)
         SELECT 1000000 + number, 1, x'', x'', ?, 0, zeroblob(32), number FROM leaf",
    )
    .bind(i64::try_from(BOOKS).unwrap())
    .bind(expiration.to_string())
    .execute(&mut connection)
    .await
    .unwrap();
    connection.close().await.unwrap();
    network.start_signer(1).await;
    network.announce().await;
    network.clock.set(EXPIRED);
    let api = network.api(1);
    for (from, length) in [(0, PAGE), (PAGE, BOOKS - PAGE)] {
        assert_eq!(api.issued_ticketbooks_from(expiration, from as u64).await.unwrap().body.deposits.len(), length);
    }
    let whole = reqwest::get(format!("{}v1/ecash/issued-ticketbooks-for/{expiration}", api.base())).await.unwrap();
    let whole: SignedMessage<IssuedTicketbooksForResponseBody> = whole.json().await.unwrap();

    // A sample that does not fit into a body of the usual length.
    let deposits = whole.body.deposits[..9000].iter().map(|deposit| deposit.deposit_id).collect();
    let request = IssuedTicketbooksRequestBody { expiration_date: expiration, deposits };
    let request = SignedMessage::sign(request, &SigningKey::generate(&mut OsRng));
    let proof = api.issued_ticketbooks_challenge_commitment(&request).await.unwrap().body.merkle_proof;
    assert_eq!((whole.body.deposits.len(), proof.total_leaves), (BOOKS, BOOKS));
    assert_eq!(whole.body.merkle_root, Some(hex::encode(proof.root)));
}
