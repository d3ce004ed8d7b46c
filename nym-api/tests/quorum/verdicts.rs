//! Verdicts before a proposal, late tickets, batch limits, payees, and votes of new and restored signers.

use cosmwasm_std::{Addr, coin};
use cw3::Status;
use ed25519_dalek::SigningKey;
use nym_api::storage::TicketRecord;
use nym_api_requests::ecash::{BatchRedeemTicketsBody, TicketRejection};
use nym_api_requests::payouts::TicketVerdict::{Claimed, Never, NotYet, Paid, Payable, Unknown};
use nym_api_requests::payouts::{
    Approval, Delay, LARGE_BATCH, MAX_QUERY, PAYABLE_DAYS, PayoutRequest, SMALL_BATCHES_PER_DAY, TicketVerdict,
    UnpaidQuery, Unpayable, VerdictsQuery,
};
use nym_api_requests::{ErrorCode, PayeeStatement, SignedMessage};
use nym_contract_scenarios::MultiTest;
use nym_contract_scenarios::quorum::PRICE;
use nym_ecash::{CredentialSpendingData, SecretKeyUser, SerialNumber, TicketType, Wallet};
use nyxd_client::ecash::contract::msg::ExecuteMsg as EcashMsg;
use rand::rngs::OsRng;

use crate::quorum::chain::CHAIN;
use crate::quorum::network::{DealtQuorum, GATEWAY, NOON, eventually, payee, provider, ticket};
use crate::quorum::payment::{asked, payout, present, serials, spent};
use crate::quorum::resharing::reshare;
use crate::quorum::restored::{replace, with_database};
use crate::quorum::turnover::{Former, change};

const DAY: i64 = 86_400;

fn serial(spent: &CredentialSpendingData) -> SerialNumber {
    spent.payment.serial_numbers()[0]
}

fn query(serials: Vec<SerialNumber>, key: &SigningKey) -> SignedMessage<VerdictsQuery> {
    SignedMessage::sign(VerdictsQuery::new(payee(GATEWAY, NOON), GATEWAY.into(), serials), key)
}

pub async fn verdicts(network: &DealtQuorum, index: usize, spent: &[CredentialSpendingData]) -> Vec<TicketVerdict> {
    let query = query(spent.iter().map(serial).collect(), &provider());
    network.api(index).payout_verdicts(&query).await.unwrap().tickets
}

/// Has these signers vote for a batch, and waits for the payment. Returns the proposal.
pub async fn pay(network: &DealtQuorum, serials: &[Vec<u8>], voters: impl IntoIterator<Item = usize>) -> u64 {
    let expected = network.chain.paid(GATEWAY).await + serials.len() as u128;
    let batch = payout(network, serials, GATEWAY).await;
    for index in voters {
        network.api(index).batch_redeem_ecash_tickets(&batch).await.unwrap();
    }
    eventually("the payment", async || network.chain.paid(GATEWAY).await == expected).await;
    batch.proposal_id
}

async fn pass_days(network: &DealtQuorum, days: u32) {
    network.clock.set(network.clock.now().await + i64::from(days) * DAY);
    network.chain.pass(i64::from(days) * DAY).await;
    network.refresh().await;
}

async fn shown(network: &DealtQuorum, index: usize, spent: &CredentialSpendingData) -> Result<(), TicketRejection> {
    network.api(index).verify_ecash_ticket(&ticket(spent)).await.unwrap().verified
}

/// Stores a payment at the first signer under a made-up serial number.
async fn store(network: &DealtQuorum, number: usize, data: CredentialSpendingData) -> SerialNumber {
    let mut serial = [0xff; 48];
    serial[40..].copy_from_slice(&(number as u64).to_be_bytes());
    network.signer(1).storage().store_spending(TicketRecord { serial, data, now: NOON }).await.unwrap();
    serial
}

/// Two payments with one ticket, on the first and the last day of its ticketbook.
async fn spent_six_days_apart(network: &DealtQuorum) -> [CredentialSpendingData; 2] {
    let mut book = network.buy(&SecretKeyUser::random(&mut OsRng), TicketType::V1MixnetEntry).await;
    let first = book.spend(network.today());
    book.wallet = Wallet::new(book.wallet.signatures().clone(), 0);
    [first, book.spend(network.today().default_expiration().unwrap())]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_tickets_recorded_before_a_fall_are_paid_at_the_earlier_price() {
    let network = DealtQuorum::start(2).await;
    let spent = spent(&network, 4).await;
    present(&network, &spent[..2]).await;
    pass_days(&network, 1).await;
    let new_deposit = coin(PRICE / 5, "unym");
    network.chain.as_ecash_admin(EcashMsg::UpdateDefaultDepositValue { new_deposit }).await;
    let ecash = network.chain.of(&Addr::unchecked(GATEWAY)).ecash;
    let fall = ecash.price_falls().await.unwrap()[0].until;
    // This signer's clock is half a minute behind the chain's.
    network.clock.set(fall.seconds().cast_signed() - 30);
    present(&network, &spent[2..3]).await;
    let told = network.api(1).payout_verdicts(&query(spent.iter().map(serial).collect(), &provider())).await.unwrap();
    let in_time = told.served_by.iter().map(|time| time.map(|time| time <= fall.seconds()));
    assert_eq!(in_time.collect::<Vec<_>>(), [Some(true), Some(true), Some(false), None]);

    let refused = Err(ErrorCode::Redemption);
    for (second, expected) in [(2, refused), (3, refused), (1, Ok(true))] {
        // The previous proposal expires.
        network.chain.pass(DAY).await;
        let mut batch = BatchRedeemTicketsBody::new(serials(&[spent[0].clone(), spent[second].clone()]), 0, GATEWAY);
        batch.proposal_id = ecash.request_dated_payout(&batch.commitment(), 2, None, fall).await.unwrap().0;
        for index in 1..=2 {
            assert_eq!(asked(&network, index, &batch).await, expected, "ticket {second}");
        }
    }
    eventually("the payment at the earlier price", async || network.chain.paid(GATEWAY).await == 2).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_provider_learns_the_state_of_each_ticket() {
    let network = DealtQuorum::start(2).await;
    let (api, spent) = (network.api(1), spent(&network, 4).await);
    present(&network, &spent[..3]).await;
    let paid = Paid(pay(&network, &serials(&spent[..1]), 1..=2).await);
    let open = payout(&network, &serials(&spent[1..2]), GATEWAY).await;
    assert_eq!(asked(&network, 1, &open).await, Ok(true));
    assert_eq!(verdicts(&network, 1, &spent).await, [paid, Claimed(open.proposal_id), Payable, Unknown]);

    let unpaid = |key| SignedMessage::sign(UnpaidQuery::new(provider().verifying_key().to_bytes(), 0), &key);
    let listed = api.unpaid_tickets(&unpaid(provider())).await.unwrap();
    assert!(
        listed.tickets.iter().map(|ticket| ticket.serial).eq(spent[1..3].iter().map(serial)) && listed.next.is_none()
    );
    let stranger = SigningKey::from_bytes(&[9; 32]);
    let refused = api.payout_verdicts(&query(Vec::new(), &stranger)).await.unwrap_err();
    for refused in [refused, api.unpaid_tickets(&unpaid(stranger)).await.unwrap_err()] {
        assert_eq!(refused.server().unwrap().code, Some(ErrorCode::NodeSignature));
    }

    let (mut foreign, mut unproven) = (spent[0].clone(), spent[0].clone());
    foreign.pay_info.0[40..].fill(1);
    unproven.payment.zk_proof.responses_r_k.clear();
    let mut longest = vec![store(&network, 0, foreign).await, store(&network, 1, unproven).await];
    longest.resize(MAX_QUERY, [0xff; 48]);
    let answer = api.payout_verdicts(&query(longest, &provider())).await.unwrap();
    assert_eq!(answer.tickets[..3], [Never(Unpayable::OtherProvider), Never(Unpayable::NoCoinIndexProof), Unknown]);
    assert!(api.payout_verdicts(&query(vec![[1; 48]; MAX_QUERY + 1], &provider())).await.is_err());

    pass_days(&network, PAYABLE_DAYS).await;
    present(&network, &spent[3..]).await;
    assert_eq!(verdicts(&network, 1, &spent).await, [paid, Payable, Payable, Payable]);
    let late = Paid(pay(&network, &serials(&spent[2..]), 1..=2).await);
    pass_days(&network, 1).await;
    assert_eq!(verdicts(&network, 1, &spent).await, [paid, Never(Unpayable::Expired), late, late]);
    assert!(api.unpaid_tickets(&unpaid(provider())).await.unwrap().tickets.is_empty());
    let refused = api.batch_redeem_ecash_tickets(&payout(&network, &serials(&spent), GATEWAY).await).await.unwrap_err();
    let named = refused.server().unwrap().message.split("; ").find(|part| part.starts_with("not verified")).unwrap();
    assert!(spent.iter().all(|spent| named.contains(&bs58::encode(serial(spent)).into_string())), "{refused}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_small_batches_are_limited() {
    let network = DealtQuorum::start(1).await;
    let spent = spent(&network, SMALL_BATCHES_PER_DAY + 1).await;
    present(&network, &spent).await;
    let key = bs58::encode(provider().verifying_key()).into_string();
    network.chain.ecash().deposit_many(&vec![key; 2 * LARGE_BATCH / 50], &coin(PRICE, "unym")).await.unwrap();
    let many = futures::future::join_all((0..2 * LARGE_BATCH).map(|number| store(&network, number, spent[0].clone())));
    let (many, few): (Vec<_>, _) = (many.await.into_iter().map(Vec::from).collect(), serials(&spent));
    let takes_small =
        async || network.api(1).payout_verdicts(&query(Vec::new(), &provider())).await.unwrap().takes_small_batch;

    pay(&network, &many[..LARGE_BATCH], [1]).await;
    for batch in few[1..].chunks(1) {
        assert!(takes_small().await);
        pay(&network, batch, [1]).await;
    }
    pay(&network, &many[LARGE_BATCH..], [1]).await;
    assert!(!takes_small().await);
    assert_eq!(asked(&network, 1, &payout(&network, &few[..1], GATEWAY).await).await, Err(ErrorCode::Redemption));
    pass_days(&network, 1).await;
    pay(&network, &few[..1], [1]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_payee_is_paid_on_a_proposal_that_the_provider_approved() {
    let network = DealtQuorum::start(1).await;
    let (api, spent) = (network.api(1), spent(&network, 2).await);
    present(&network, &spent).await;
    let [cold, thief] = ["cold", "thief"].map(|name| MultiTest::address(name).into_string());
    let propose = async |requester: &str, to: &str| {
        let mut batch = BatchRedeemTicketsBody::new(serials(&spent), 0, requester);
        let ecash = network.chain.of(&Addr::unchecked(requester)).ecash;
        assert!(ecash.supports_payees().await.unwrap());
        batch.proposal_id = ecash.request_payout_to(&batch.commitment(), 2, &to.parse().unwrap()).await.unwrap().0;
        assert_eq!(ecash.last_payout_commitment(&requester.parse().unwrap()).await.unwrap().unwrap(), batch.digest);
        BatchRedeemTicketsBody { payee_statement: Some(payee(&cold, NOON + 1)), ..batch }
    };
    let vote = async |batch: &BatchRedeemTicketsBody, key: &SigningKey| {
        let answer = api.redeem_approved(batch, Approval::sign(batch, key)).await;
        answer.map(drop).map_err(|error| error.server().unwrap().code.unwrap())
    };
    // Another provider, with a ticket of its own.
    let (other, mut others) = (SigningKey::from_bytes(&[9; 32]), spent[0].clone());
    others.pay_info.0[40..].copy_from_slice(other.verifying_key().as_bytes());
    store(&network, 0, others).await;
    api.state_payee(&PayeeStatement::sign(&other, CHAIN, &thief, NOON)).await.unwrap();
    let mut foreign = propose(&thief, &cold).await;
    assert_eq!(asked(&network, 1, &foreign).await, Err(ErrorCode::Redemption));
    assert_eq!(vote(&foreign, &other).await, Err(ErrorCode::Redemption));
    foreign.payee_statement = Some(PayeeStatement::sign(&other, CHAIN, &cold, NOON + 1));
    assert_eq!(vote(&foreign, &other).await, Err(ErrorCode::Redemption));
    assert_eq!(vote(&propose(&cold, &thief).await, &provider()).await, Err(ErrorCode::Redemption));

    assert_eq!(verdicts(&network, 1, &spent).await, [NotYet(Delay::OtherPayee); 2]);
    assert_eq!(vote(&propose(GATEWAY, &cold).await, &provider()).await, Ok(()));
    eventually("the payment", async || network.chain.paid(&cold).await == 2).await;
    assert_eq!(network.chain.paid(GATEWAY).await, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_signer_sends_few_requests_for_a_provider_and_others_execute_if_it_dies() {
    let mut network = DealtQuorum::start(4).await;
    let spent = spent(&network, SMALL_BATCHES_PER_DAY + 1).await;
    present(&network, &spent).await;
    let sender = network.dealers[0].account.to_string();
    let apis = [1, 2].map(|index| network.api(index));
    let request = async |place: usize, ticket: SerialNumber, key: &SigningKey| {
        let payee_statement = payee(GATEWAY, NOON);
        let request =
            PayoutRequest { payee_statement, requester: sender.clone(), serial_numbers: vec![ticket], served_by: None };
        let answer = apis[place].request_payout(&SignedMessage::sign(request, key)).await;
        answer.map(|proposed| proposed.proposal_id).map_err(|error| error.server().unwrap().code.unwrap())
    };
    let first = serial(&spent[0]);
    assert_eq!(request(0, first, &SigningKey::from_bytes(&[9; 32])).await, Err(ErrorCode::NodeSignature));
    assert_eq!(request(1, first, &provider()).await, Err(ErrorCode::Redemption), "it names another signer");
    assert_eq!(request(0, [7; 48], &provider()).await, Err(ErrorCode::Redemption), "the ticket is unknown");
    let mut open = Vec::new();
    for spent in &spent[..SMALL_BATCHES_PER_DAY] {
        open.push(request(0, serial(spent), &provider()).await.unwrap());
    }
    assert_eq!(request(0, serial(&spent[SMALL_BATCHES_PER_DAY]), &provider()).await, Err(ErrorCode::TooSoon));
    assert!(verdicts(&network, 1, &spent).await.iter().all(|verdict| *verdict == Payable), "a request claims nothing");

    network.stop_signer(1).await;
    let mut batch = BatchRedeemTicketsBody::new(serials(&spent[..1]), open[0], &sender);
    batch.payee_statement = Some(payee(GATEWAY, NOON));
    assert!(asked(&network, 2, &batch).await.is_err(), "the provider has not approved it");
    for index in 2..=4 {
        network.api(index).redeem_approved(&batch, Approval::sign(&batch, &provider())).await.unwrap();
    }
    eventually("the payment", async || network.chain.paid(GATEWAY).await == 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lapsed_payout_is_closed_although_none_of_its_voters_follows_it() {
    let network = DealtQuorum::start(1).await;
    let spent = spent(&network, 1).await;
    let id = payout(&network, &serials(&spent), GATEWAY).await.proposal_id;
    network.chain.of(&network.dealers[0].account).multisig.vote(id, cw3::Vote::Yes).await.unwrap();
    network.round(1).await;
    assert_eq!(network.chain.status(id).await, Status::Passed);
    pass_days(&network, 9).await;
    eventually("its end", async || network.chain.status(id).await == Status::Rejected).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_signers_vote_for_earlier_tickets_once_earlier_proposals_have_ended() {
    let mut network = DealtQuorum::start(4).await;
    let spent = spent(&network, 2).await;
    present(&network, &spent).await;
    let open = payout(&network, &serials(&spent[..1]), GATEWAY).await;
    change(&mut network, 7, 5..=7, Former::Stay).await;
    for (index, spent) in (5..=7).flat_map(|index| spent.iter().map(move |spent| (index, spent))) {
        assert_eq!(shown(&network, index, spent).await, Ok(()));
    }
    assert_eq!(verdicts(&network, 5, &spent).await, [NotYet(Delay::Unconfirmed); 2]);
    for index in 1..=3 {
        assert_eq!(asked(&network, index, &open).await, Ok(true));
    }
    eventually("enough votes", async || network.chain.status(open.proposal_id).await == Status::Passed).await;
    assert_eq!(verdicts(&network, 5, &spent).await, [Claimed(open.proposal_id), Payable]);
    // Three votes are too few of seven, so it lapses.
    network.chain.pass(4 * 3600).await;
    for index in 1..=7 {
        eventually("free tickets", async || verdicts(&network, index, &spent).await == [Payable; 2]).await;
    }
    network.stop_signer(1).await;
    pay(&network, &serials(&spent), 3..=7).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn signers_that_remain_after_several_reductions_pay_only_unpaid_tickets() {
    let mut network = DealtQuorum::start(3).await;
    let spent = spent(&network, 2).await;
    present(&network, &spent).await;
    let paid = pay(&network, &serials(&spent[..1]), 2..=3).await;
    // The first signer alone is the multisig's threshold as soon as the others are removed.
    let leaving = [1, 2].map(|place| network.dealers[place].account.clone());
    let [second, third] = leaving.clone();
    network.chain.with(move |quorum| quorum.update_members(&[], &[&second, &third])).await;
    assert_eq!(
        asked(&network, 1, &payout(&network, &serials(&spent), GATEWAY).await).await,
        Err(ErrorCode::KeysChanging)
    );
    network.chain.with(move |quorum| quorum.update_members(&[(&leaving[0], 1), (&leaving[1], 1)], &[])).await;
    pass_days(&network, 1).await;
    for signers in [2, 1] {
        network.make_keys(signers).await;
    }
    assert_eq!(verdicts(&network, 1, &spent).await, [Paid(paid), Payable]);
    assert_eq!(
        asked(&network, 1, &payout(&network, &serials(&spent), GATEWAY).await).await,
        Err(ErrorCode::Redemption)
    );
    pass_days(&network, 1).await;
    pay(&network, &serials(&spent[1..]), [1]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_restored_signers_of_four_pay_only_unpaid_tickets() {
    let mut network = DealtQuorum::start(4).await;
    let spent = spent(&network, 3).await;
    present(&network, &spent[..2]).await;
    for index in [1, 2] {
        with_database(&mut network, index, |database| replace(database, &database.with_extension("copy"))).await;
    }
    pay(&network, &serials(&spent[..1]), 1..=3).await;
    network.gather().await;
    for index in [1, 2] {
        with_database(&mut network, index, |database| replace(&database.with_extension("copy"), database)).await;
    }
    network.gather().await;
    present(&network, &spent[2..]).await;
    for index in [1, 2] {
        assert_eq!(verdicts(&network, index, &spent).await, [NotYet(Delay::Unconfirmed), Payable, Payable]);
    }
    // Without the only signer that remembers the payment, nothing is guessed.
    network.stop_signer(3).await;
    assert_eq!(verdicts(&network, 1, &spent).await, [NotYet(Delay::Unconfirmed); 3]);
    with_database(&mut network, 3, |_| {}).await;
    pay(&network, &serials(&spent[1..]), [1, 2, 4]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_late_ticket_of_expired_keys_is_paid_and_a_late_double_spend_is_not() {
    let mut network = DealtQuorum::start(3).await;
    let ([first, second], late) = (spent_six_days_apart(&network).await, spent(&network, 1).await);
    // The dealt key has three shares. The third signer is left out, and later returns without having seen the ticket.
    reshare(&mut network, 1..=2).await;
    for index in [1, 2] {
        assert_eq!(shown(&network, index, &first).await, Ok(()));
    }
    reshare(&mut network, 1..=3).await;
    pass_days(&network, PAYABLE_DAYS).await;
    assert_eq!(network.signer(3).generations().epochs(), [3]);
    present(&network, &late).await;
    pay(&network, &serials(&late), [1, 3]).await;

    pass_days(&network, 6).await;
    for index in [1, 2] {
        // Signers remove old tickets when they start. Existing settings say eight days.
        network.stop_signer(index).await;
        network
            .start_signer_with(index, |config| config.ecash_signer.debug.verified_tickets_retention_period_days = 8)
            .await;
        eventually("the cleaning", async || network.api(index).spent_tickets().await.unwrap().days.is_empty()).await;
    }
    network.announce().await;
    for index in 1..=3 {
        assert_eq!(shown(&network, index, &second).await, Err(TicketRejection::DoubleSpend), "signer {index}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_ticket_that_an_earlier_release_removed_is_not_accepted_late() {
    let mut network = DealtQuorum::start(1).await;
    let payments = spent_six_days_apart(&network).await;
    present(&network, &payments[..1]).await;
    pass_days(&network, 9).await;
    network.stop_signer(1).await;
    let downgrade = "DELETE FROM verified_tickets; DELETE FROM spent_shard; DROP INDEX verified_tickets_provider;
        ALTER TABLE own_memory DROP COLUMN kept_from; DELETE FROM _sqlx_migrations WHERE version = 6";
    sqlx::raw_sql(downgrade).execute(&mut network.open_database(1).await).await.unwrap();
    network.start_signer(1).await;
    for payment in payments.iter().rev() {
        let refused = network.api(1).verify_ecash_ticket(&ticket(payment)).await.unwrap_err();
        assert_eq!(refused.server().unwrap().code, Some(ErrorCode::MemoryIncomplete));
    }
}
