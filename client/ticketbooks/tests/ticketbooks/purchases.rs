//! Buying with signers that are absent, lie or change.

use cosmwasm_std::coin;
use nym_api_requests::KeyGenerationError;
use nym_contract_scenarios::MultiTest;
use nym_contract_scenarios::quorum::PRICE;
use nym_ecash::TicketType;
use nym_ticketbooks::{Progress, Recovered, Store, TicketbookError};

use super::payer::DepositEnd;
use super::quorum::{Issuers, Signing, user};

const TYPE: TicketType = TicketType::V1MixnetEntry;

#[tokio::test]
async fn a_ticketbook_of_each_type_is_bought_and_kept() {
    let quorum = Issuers::new(4).await;
    let store = Store::in_memory().await.unwrap();
    let buyer = quorum.buyer(store.clone());
    for ticket_type in TicketType::ALL {
        let book = buyer.issue(&user(1), ticket_type, &mut |_| {}).await.unwrap();
        assert_eq!((book.ticketbook_type, book.epoch_id, book.spent_tickets), (ticket_type, 3, 0));
        assert_eq!(book.expiration_date, quorum.day().await.plus_days(6).unwrap());
    }
    assert_eq!(store.ticketbooks().await.unwrap().len(), 4);
    assert!(store.purchases().await.unwrap().is_empty());
    assert_eq!(quorum.deposits().await, 4);
}

#[tokio::test]
async fn progress_counts_shares_up_to_the_threshold() {
    let quorum = Issuers::new(7).await;
    quorum.set(2, Signing::Offline);
    quorum.set(5, Signing::WrongKey);
    let buyer = quorum.buyer(Store::in_memory().await.unwrap());
    let mut steps = Vec::new();
    buyer.issue(&user(1), TYPE, &mut |step| steps.push(step)).await.unwrap();
    let counts: Vec<_> = steps
        .iter()
        .filter_map(|step| match step {
            Progress::Share { have, of, need, .. } => Some((*have, *of, *need)),
            _ => None,
        })
        .collect();
    assert_eq!(counts, [(1, 7, 5), (2, 7, 5), (3, 7, 5), (4, 7, 5), (5, 7, 5)]);
    let text: Vec<_> = steps.iter().map(ToString::to_string).collect();
    assert!(text.iter().any(|line| line.starts_with("5/7 shares, need 5")), "{text:?}");
    assert!(text.iter().any(|line| line.starts_with("depositing 75000000unym")), "{text:?}");
}

#[tokio::test]
async fn lying_and_absent_signers_do_not_matter_while_enough_answer() {
    for bad in [Signing::Offline, Signing::WrongKey, Signing::Foreign] {
        let quorum = Issuers::new(4).await;
        quorum.set(3, bad);
        let store = Store::in_memory().await.unwrap();
        quorum.buyer(store.clone()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
        assert_eq!(store.tickets_left(TYPE, quorum.day().await).await.unwrap(), 50, "{bad:?}");
    }
}

#[tokio::test]
async fn too_few_shares_name_the_culprits_and_lose_nothing() {
    let quorum = Issuers::new(4).await;
    quorum.set(1, Signing::Offline);
    quorum.set(4, Signing::WrongKey);
    let store = Store::in_memory().await.unwrap();
    let buyer = quorum.buyer(store.clone());
    let error = buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap_err();
    let TicketbookError::NotEnoughShares { deposit_id: 0, have: 2, asked: 4, needed: 3, refused } = &error else {
        panic!("{error}");
    };
    let culprits: Vec<_> = refused.iter().map(|(who, _)| who.clone()).collect();
    assert_eq!(culprits, ["signer 1", "signer 4"].map(|name| MultiTest::address(name).into_string()));
    assert!(error.to_string().contains("recover"));

    // One of them comes back; only those that are missing are asked, and nothing is paid again.
    quorum.set(1, Signing::Honest);
    quorum.state.lock().asked.clear();
    let outcomes = buyer.recover(&mut |_| {}).await.unwrap();
    assert!(matches!(outcomes[..], [Recovered::Issued(_)]), "{outcomes:?}");
    assert!(quorum.state.lock().asked.iter().all(|(_, index)| [1, 4].contains(index)));
    assert_eq!(quorum.deposits().await, 1);
    assert_eq!(store.tickets_left(TYPE, quorum.day().await).await.unwrap(), 50);
}

#[tokio::test]
async fn an_interrupted_purchase_is_finished_before_another_is_paid_for() {
    let quorum = Issuers::new(3).await;
    for index in 1..=3 {
        quorum.set(index, Signing::Offline);
    }
    let store = Store::in_memory().await.unwrap();
    let buyer = quorum.buyer(store.clone());
    buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap_err();
    for index in 1..=3 {
        quorum.set(index, Signing::Honest);
    }
    // Another type and another user are purchases of their own.
    buyer.issue(&user(1), TicketType::V1WireguardExit, &mut |_| {}).await.unwrap();
    buyer.issue(&user(2), TYPE, &mut |_| {}).await.unwrap();
    assert_eq!(quorum.deposits().await, 3);
    buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    assert_eq!(quorum.deposits().await, 3);
    assert!(store.purchases().await.unwrap().is_empty());
}

#[tokio::test]
async fn one_bad_published_share_hides_no_others() {
    let quorum = Issuers::new(4).await;
    quorum.state.lock().unverified.insert(2);
    quorum.make_keys(4, 4).await;
    quorum.buyer(Store::in_memory().await.unwrap()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    quorum.state.lock().unverified.clear();
    quorum.state.lock().garbage.insert(4);
    quorum.make_keys(5, 4).await;
    quorum.buyer(Store::in_memory().await.unwrap()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    quorum.state.lock().unverified.insert(1);
    quorum.make_keys(6, 4).await;
    let error = quorum.buyer(Store::in_memory().await.unwrap()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap_err();
    let TicketbookError::BrokenGeneration(error) = error else { panic!("{error}") };
    assert!(matches!(error, KeyGenerationError::TooFewShares { usable: 2, threshold: 3, .. }), "{error}");
    assert_eq!(quorum.deposits().await, 2, "nothing is paid to a quorum that cannot issue");
}

#[tokio::test]
async fn networks_with_older_contracts_sell_too() {
    for (quorum, has_keys) in [(Issuers::new(3).await, true), (Issuers::without_keys(3).await, false)] {
        quorum.state.lock().has_old_contracts = true;
        let bought = quorum.buyer(Store::in_memory().await.unwrap()).issue(&user(1), TYPE, &mut |_| {}).await;
        match bought {
            Ok(book) => assert!(has_keys && book.epoch_id == 3),
            Err(error) => assert!(!has_keys && matches!(error, TicketbookError::NoKeys), "{error}"),
        }
    }
}

#[tokio::test]
async fn one_lying_api_breaks_no_public_data() {
    let quorum = Issuers::new(4).await;
    quorum.state.lock().lying_apis.extend([1, 2, 3]);
    let store = Store::in_memory().await.unwrap();
    quorum.buyer(store.clone()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    // All of it is good for spending.
    store.pay(TYPE, 1, &[7; 32], quorum.now().await).await.unwrap();

    quorum.state.lock().lying_apis.insert(4);
    let error = quorum.buyer(Store::in_memory().await.unwrap()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap_err();
    let TicketbookError::Unavailable { tried, .. } = &error else { panic!("{error}") };
    assert_eq!(tried.len(), 4);
    assert_eq!(quorum.deposits().await, 1, "nothing is paid before what spending needs is there");
}

#[tokio::test]
async fn a_blacklisted_user_pays_nothing() {
    let quorum = Issuers::new(3).await;
    quorum.blacklist(&user(1).public_key()).await;
    let store = Store::in_memory().await.unwrap();
    let error = quorum.buyer(store.clone()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap_err();
    assert!(matches!(error, TicketbookError::Blacklisted), "{error}");
    assert_eq!(quorum.deposits().await, 0);
    assert!(store.purchases().await.unwrap().is_empty());
}

#[tokio::test]
async fn a_blacklisted_user_buys_with_new_keys_and_resumes_such_a_purchase() {
    let quorum = Issuers::new(3).await;
    quorum.blacklist(&user(1).public_key()).await;
    let buyer = quorum.buyer(Store::in_memory().await.unwrap());
    let buy = async || buyer.issue_with_new_key(&user(1), TYPE, &mut |_| {}).await;
    quorum.blacklist(&buy().await.unwrap().ecash_secret_key.public_key()).await;
    (1..=3).for_each(|signer| quorum.set(signer, Signing::Offline));
    assert!(matches!(buy().await, Err(TicketbookError::NotEnoughShares { .. })));
    quorum.state.lock().signing.clear();
    buy().await.unwrap();
    assert_eq!(quorum.deposits().await, 2);
}

#[tokio::test]
async fn a_deposit_with_a_new_key_does_not_resume_the_purchase_of_a_blacklisted_one() {
    let quorum = Issuers::new(3).await;
    let buyer = quorum.buyer(Store::in_memory().await.unwrap());
    let unfinished = buyer.deposit(&user(1), TYPE, &mut |_| {}).await.unwrap();
    quorum.blacklist(&user(1).public_key()).await;
    let pending = buyer.deposit_with_new_key(&user(1), TYPE, &mut |_| {}).await.unwrap();
    assert_ne!(pending.deposit_id, unfinished.deposit_id);
    buyer.issue_pending(&pending, &mut |_| {}).await.unwrap();
}

#[tokio::test]
async fn a_quorum_without_keys_takes_nothing() {
    let quorum = Issuers::without_keys(3).await;
    let error = quorum.buyer(Store::in_memory().await.unwrap()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap_err();
    assert!(matches!(error, TicketbookError::NoKeys), "{error}");
}

#[tokio::test]
async fn a_refused_deposit_leaves_nothing_behind() {
    let quorum = Issuers::new(3).await;
    quorum.state.lock().next_deposit = Some(DepositEnd::Refused);
    let store = Store::in_memory().await.unwrap();
    let error = quorum.buyer(store.clone()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap_err();
    assert!(error.to_string().contains("the account is empty"), "{error}");
    assert!(store.purchases().await.unwrap().is_empty());
}

/// The price was raised since: signers want the difference first.
#[tokio::test]
async fn a_short_deposit_says_what_to_pay_and_is_good_afterwards() {
    let quorum = Issuers::new(3).await;
    let store = Store::in_memory().await.unwrap();
    let buyer = quorum.buyer(store.clone());
    (1..=3).for_each(|index| quorum.set(index, Signing::Offline));
    buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap_err();
    quorum.state.lock().signing.clear();
    quorum.ecash_of("admin").update_default_deposit(coin(PRICE + 5_000_000, "unym")).await.unwrap();
    // The old price is good for two weeks more.
    quorum.pass_days(15).await;
    let error = buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap_err();
    assert!(matches!(error, TicketbookError::DepositShort { deposit_id: 0, .. }), "{error}");
    let text = error.to_string();
    assert!(text.contains("5000000unym") && text.contains("top-up-deposit --deposit-id 0"), "{text}");

    quorum.ecash_of("payer").top_up_deposit(0, coin(5_000_000, "unym")).await.unwrap();
    buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    assert_eq!(quorum.deposits().await, 1);
}

#[tokio::test]
async fn a_deposit_whose_answer_is_lost_is_found() {
    let quorum = Issuers::new(3).await;
    quorum.state.lock().next_deposit = Some(DepositEnd::MadeAndLost);
    let store = Store::in_memory().await.unwrap();
    quorum.buyer(store.clone()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    assert_eq!(quorum.deposits().await, 1);
    assert_eq!(store.ticketbooks().await.unwrap().len(), 1);
}

#[tokio::test]
async fn a_deposit_in_doubt_is_not_paid_again_before_it_is_certain() {
    let quorum = Issuers::new(3).await;
    quorum.state.lock().next_deposit = Some(DepositEnd::NotMadeAndLost);
    let store = Store::in_memory().await.unwrap();
    let buyer = quorum.buyer(store.clone());
    for _ in 0..2 {
        let error = buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap_err();
        assert!(matches!(error, TicketbookError::DepositUncertain { .. }), "{error}");
        assert_eq!(quorum.deposits().await, 0);
    }
    // It was on its way after all.
    let key = store.purchases().await.unwrap()[0].deposit_public_key();
    quorum.arrive(&key).await;
    buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    assert_eq!(quorum.deposits().await, 1);

    // Or it never comes: then it is paid for once more.
    quorum.state.lock().next_deposit = Some(DepositEnd::NotMadeAndLost);
    buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap_err();
    quorum.pass_deposit().await;
    buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    assert_eq!(quorum.deposits().await, 2);
    assert_eq!(store.ticketbooks().await.unwrap().len(), 2);
}

/// nym#7088, nym#7096: shares of two generations do not fit together, and the number of the epoch says nothing about
/// which keys sign.
#[tokio::test]
async fn keys_that_change_while_shares_come_in_are_followed() {
    let quorum = Issuers::new(4).await;
    quorum.set(1, Signing::Offline);
    quorum.set(2, Signing::Offline);
    quorum.state.lock().rotate_after = Some((3, 9));
    let store = Store::in_memory().await.unwrap();
    let mut steps = Vec::new();
    let buyer = quorum.buyer(store.clone());
    let book = buyer
        .issue(&user(1), TYPE, &mut |step| {
            // With the new keys the two are there again.
            if matches!(step, Progress::NewKeys { .. }) {
                quorum.state.lock().signing.clear();
            }
            steps.push(step);
        })
        .await
        .unwrap();
    assert_eq!(book.epoch_id, 9);
    assert!(steps.contains(&Progress::NewKeys { epoch_id: 9 }), "{steps:?}");
    assert_eq!(quorum.deposits().await, 1);
    let requests: Vec<_> = quorum.state.lock().signed.values().map(|body| body.inner_sign_request.clone()).collect();
    assert!(requests.windows(2).all(|pair| pair[0] == pair[1]), "one deposit, one request");
    store.pay(TYPE, 50, &[7; 32], quorum.now().await).await.unwrap();
}

#[tokio::test]
async fn a_ticketbook_can_be_spent_if_the_keys_change_between_deposit_and_request() {
    let (quorum, store) = (Issuers::new(4).await, Store::in_memory().await.unwrap());
    let (buyer, (deposited, mut is_deposited)) = (quorum.buyer(store.clone()), tokio::sync::watch::channel(false));
    let (user, mut progress) =
        (user(1), |step| deposited.send_modify(|is_sent| *is_sent |= matches!(step, Progress::Depositing { .. })));
    let mut purchase = std::pin::pin!(buyer.issue(&user, TYPE, &mut progress));
    tokio::select! {
        biased;
        _ = is_deposited.wait_for(|is_sent| *is_sent) => {}
        _ = &mut purchase => panic!("it has not waited for its deposit"),
    }
    quorum.make_keys(4, 7).await;
    assert_eq!(purchase.await.unwrap().epoch_id, 4);
    store.pay(TYPE, 1, &[7; 32], quorum.now().await).await.unwrap();
}

#[tokio::test]
async fn a_purchase_interrupted_before_a_rotation_is_recovered_after_it() {
    let quorum = Issuers::new(4).await;
    quorum.set(1, Signing::Offline);
    quorum.set(2, Signing::Offline);
    let store = Store::in_memory().await.unwrap();
    let buyer = quorum.buyer(store.clone());
    buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap_err();
    quorum.state.lock().signing.clear();
    quorum.make_keys(4, 7).await;
    quorum.pass_days(3).await;
    let bought_for = store.purchases().await.unwrap()[0].expiration;
    let outcomes = buyer.recover(&mut |_| {}).await.unwrap();
    let [Recovered::Issued(book)] = &outcomes[..] else { panic!("{outcomes:?}") };
    assert_eq!((book.epoch_id, book.expiration_date), (4, bought_for));
    store.pay(TYPE, 1, &[7; 32], quorum.now().await).await.unwrap();
}

#[tokio::test]
async fn a_deposit_outlives_its_requests_date() {
    let quorum = Issuers::new(3).await;
    for index in 1..=3 {
        quorum.set(index, Signing::Offline);
    }
    let store = Store::in_memory().await.unwrap();
    let buyer = quorum.buyer(store.clone());
    buyer.issue(&user(1), TYPE, &mut |_| {}).await.unwrap_err();
    quorum.pass_days(10).await;
    quorum.state.lock().signing.clear();
    let outcomes = buyer.recover(&mut |_| {}).await.unwrap();
    let [Recovered::Issued(book)] = &outcomes[..] else { panic!("{outcomes:?}") };
    assert_eq!(book.expiration_date, quorum.day().await.plus_days(6).unwrap());
    assert_eq!(quorum.deposits().await, 1);
}

#[tokio::test]
async fn a_deposit_that_signers_have_bound_to_an_expired_request_stops_no_other() {
    let (quorum, store) = (Issuers::new(3).await, Store::in_memory().await.unwrap());
    let buyer = quorum.buyer(store.clone());
    let buy = async || buyer.issue(&user(1), TYPE, &mut |_| {}).await;
    // Their answers are useless, and the deposit is theirs all the same.
    for deposits in [1, 2] {
        (1..=3).for_each(|index| quorum.set(index, Signing::WrongKey));
        for _ in 0..2 {
            assert!(matches!(buy().await, Err(TicketbookError::NotEnoughShares { .. })));
            assert_eq!(quorum.deposits().await, deposits, "one deposit a week at most");
        }
        quorum.pass_days(8).await;
    }
    quorum.state.lock().signing.clear();
    buy().await.unwrap();
    assert_eq!((quorum.deposits().await, store.purchases().await.unwrap().len()), (3, 2));
}

#[tokio::test]
async fn a_store_of_another_network_is_refused_before_anything_is_paid() {
    let (first, second) = (Issuers::new(3).await, Issuers::new(3).await);
    let store = Store::in_memory().await.unwrap();
    first.buyer(store.clone()).issue(&user(1), TYPE, &mut |_| {}).await.unwrap();
    let error = second.buyer(store).issue(&user(1), TYPE, &mut |_| {}).await.unwrap_err();
    assert!(matches!(error, TicketbookError::OtherNetwork { epoch_id: 3 }), "{error}");
    assert_eq!(second.deposits().await, 0);
}
