//! Who is paid for tickets, and that whoever served is paid.

use cosmwasm_std::{Addr, coin};
use cw3::{Status, Vote};
use nym_api::storage::{Promise, TicketRecord};
use nym_api_requests::ecash::{BatchRedeemTicketsBody, TicketRejection, VerifyEcashTicketBody};
use nym_api_requests::{ClientError, ErrorCode, NymApiClient, Payable, PayeeStatement};
use nym_contract_scenarios::quorum::{PRICE, proposal_in};
use nym_contract_scenarios::{Engine, MultiTest};
use nym_curve::{Point, hash_to_g1};
use nym_ecash::{CredentialSpendingData, SecretKeyUser, TicketType};
use nym_net::Route;
use nyxd_client::ecash::contract::msg::ExecuteMsg as EcashMsg;
use rand::rngs::OsRng;

use crate::quorum::chain::CHAIN;
use crate::quorum::network::{DealtQuorum, GATEWAY, NOON, eventually, payee, published_ticket, ticket};
use crate::quorum::turnover::{Former, change};

const TYPE: TicketType = TicketType::V1MixnetEntry;
const HOUR: i64 = 3600;

pub async fn spent(network: &DealtQuorum, tickets: usize) -> Vec<CredentialSpendingData> {
    let user = SecretKeyUser::random(&mut OsRng);
    let mut book = network.buy(&user, TYPE).await;
    (0..tickets).map(|_| book.spend(network.today())).collect()
}

/// Shows tickets to all signers, who must accept them.
pub async fn present(network: &DealtQuorum, spent: &[CredentialSpendingData]) {
    for index in network.running() {
        for spent in spent {
            let presented = network.api(index).present_ecash_ticket(&ticket(spent)).await.unwrap();
            assert_eq!((presented.verified, presented.payable), (Ok(()), Some(Payable::Yes)));
        }
    }
}

pub fn serials(spent: &[CredentialSpendingData]) -> Vec<Vec<u8>> {
    spent.iter().map(|spent| spent.payment.serial_numbers()[0].to_vec()).collect()
}

/// A proposal that an account is paid for tickets, and the request for votes. An account has one that is open.
pub async fn payout(network: &DealtQuorum, serials: &[Vec<u8>], account: &str) -> BatchRedeemTicketsBody {
    let ecash = network.chain.of(&Addr::unchecked(account)).ecash;
    let (proposal, _) = ecash.request_payout(&commitment(serials), serials.len() as u16).await.unwrap();
    BatchRedeemTicketsBody::new(serials.to_vec(), proposal, account)
}

/// The same of the old kind, which only counts tickets. It can be open beside the other.
pub async fn redemption(network: &DealtQuorum, serials: &[Vec<u8>], account: &str) -> BatchRedeemTicketsBody {
    let ecash = network.chain.of(&Addr::unchecked(account)).ecash;
    let (proposal, _) = ecash.request_redemption(&commitment(serials), serials.len() as u16).await.unwrap();
    BatchRedeemTicketsBody::new(serials.to_vec(), proposal, account)
}

fn commitment(serials: &[Vec<u8>]) -> String {
    bs58::encode(BatchRedeemTicketsBody::digest(serials)).into_string()
}

/// The address of another account than the provider's.
fn other(name: &str) -> String {
    MultiTest::address(name).into_string()
}

pub async fn asked(network: &DealtQuorum, index: usize, body: &BatchRedeemTicketsBody) -> Result<bool, ErrorCode> {
    // A full batch takes seconds in an unoptimised build.
    let api =
        NymApiClient::with_timeout(network.signer(index).url(), std::time::Duration::from_secs(120), &Route::direct())
            .unwrap();
    let answer = api.batch_redeem_ecash_tickets(body).await;
    answer.map(|answer| answer.proposal_accepted).map_err(code)
}

fn code(error: ClientError) -> ErrorCode {
    error.server().unwrap().code.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_payer_gets_nothing_back_for_tickets_that_a_provider_served() {
    let network = DealtQuorum::start(3).await;
    let spent = spent(&network, 3).await;
    // The payer is faster than the provider, and claims to be paid for what it paid.
    let payer = other("payer");
    let claim = PayeeStatement::sign(&ed25519_dalek::SigningKey::from_bytes(&[9; 32]), CHAIN, &payer, NOON);
    let forged = PayeeStatement { provider: payee(&payer, NOON).provider, ..claim.clone() };
    for (turn, index) in network.running().enumerate() {
        for spent in &spent {
            let payee_statement = [None, Some(claim.clone()), Some(forged.clone())][turn].clone();
            let missing = if turn == 0 { Payable::NoStatement } else { Payable::WrongStatement };
            let gateway_cosmos_addr = payer.clone();
            let body = VerifyEcashTicketBody { gateway_cosmos_addr, payee_statement, ..ticket(spent) };
            let answer = network.api(index).present_ecash_ticket(&body).await.unwrap();
            assert_eq!((answer.verified, answer.payable), (Ok(()), Some(missing)), "signer {index}");
        }
    }
    let stolen = payout(&network, &serials(&spent), &payer).await;
    for index in network.running() {
        assert_eq!(asked(&network, index, &stolen).await, Err(ErrorCode::NoPayeeStatement));
        for spent in &spent {
            let answer = network.api(index).present_ecash_ticket(&ticket(spent)).await.unwrap();
            assert_eq!(answer.verified, Err(TicketRejection::ReplayedTicket));
            assert!(answer.is_on_record() && answer.payable == Some(Payable::Yes), "{answer:?}");
        }
        // Also now that the provider is known.
        assert_eq!(asked(&network, index, &stolen).await, Err(ErrorCode::NoPayeeStatement));
    }
    let owed = payout(&network, &serials(&spent), GATEWAY).await;
    for index in network.running() {
        assert_eq!(asked(&network, index, &owed).await, Ok(true));
    }
    eventually("the payment", async || network.chain.paid(GATEWAY).await == 3).await;
}

/// Their gateways know nothing of payee statements; the operator sends one by hand.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tickets_of_published_gateways_are_paid_once_their_key_has_signed() {
    let network = DealtQuorum::start(3).await;
    let spent = spent(&network, 2).await;
    let early = network.api(1).state_payee(&payee(GATEWAY, NOON)).await.map_err(code);
    assert_eq!(early, Err(ErrorCode::PayeeStatement), "nothing is kept of providers without tickets");
    for index in network.running() {
        for spent in &spent {
            let answer = network.api(index).present_ecash_ticket(&published_ticket(spent)).await.unwrap();
            assert_eq!((answer.verified, answer.payable), (Ok(()), Some(Payable::NoStatement)));
        }
    }
    let body = payout(&network, &serials(&spent), GATEWAY).await;
    assert_eq!(asked(&network, 1, &body).await, Err(ErrorCode::NoPayeeStatement));
    for index in [1, 2] {
        assert_eq!(network.api(index).state_payee(&payee(GATEWAY, NOON)).await.unwrap(), payee(GATEWAY, NOON));
        assert_eq!(asked(&network, index, &body).await, Ok(true));
    }
    // The third hears it together with the request.
    let body = BatchRedeemTicketsBody { payee_statement: Some(payee(GATEWAY, NOON)), ..body };
    assert_eq!(asked(&network, 3, &body).await, Ok(true));
    eventually("the payment", async || network.chain.paid(GATEWAY).await == 2).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_provider_s_latest_word_counts_and_old_ones_bring_no_account_back() {
    let network = DealtQuorum::start(2).await;
    let spent = spent(&network, 1).await;
    present(&network, &spent).await;
    // Both of these are from the same second; signers hear them in different order and agree.
    let mut accounts = [other("new"), other("newer")];
    accounts.sort();
    let (one, other) = (payee(&accounts[0], NOON + 60), payee(&accounts[1], NOON + 60));
    for (index, order) in [(1, [&one, &other]), (2, [&other, &one])] {
        let api = network.api(index);
        api.state_payee(order[0]).await.unwrap();
        assert_eq!(api.state_payee(order[1]).await.unwrap(), other);
        // Whoever was paid before repeats what was signed then, alone and with a ticket.
        assert_eq!(api.state_payee(&payee(GATEWAY, NOON)).await.unwrap(), other);
        let answer = api.present_ecash_ticket(&ticket(&spent[0])).await.unwrap();
        assert_eq!(answer.verified, Err(TicketRejection::ReplayedTicket));
        for account in [GATEWAY, &accounts[0]] {
            let body = payout(&network, &serials(&spent), account).await;
            assert_eq!(asked(&network, index, &body).await, Err(ErrorCode::NoPayeeStatement), "{account}");
        }
    }
    let body = payout(&network, &serials(&spent), &accounts[1]).await;
    for index in [1, 2] {
        assert_eq!(asked(&network, index, &body).await, Ok(true));
    }

    // A signer that is new knows no statement: it takes none that is old, nor one that could not be revoked.
    let fresh = DealtQuorum::start(1).await;
    let spent = self::spent(&fresh, 1).await;
    let answer = fresh.api(1).present_ecash_ticket(&published_ticket(&spent[0])).await.unwrap();
    assert_eq!(answer.payable, Some(Payable::NoStatement));
    for wrong in [payee("n1old", NOON - 31 * 24 * HOUR), payee("n1future", NOON + HOUR), payee("N1 UPPER", NOON)] {
        let refused = fresh.api(1).state_payee(&wrong).await.map_err(code);
        assert_eq!(refused, Err(ErrorCode::PayeeStatement), "{wrong:?}");
    }
    assert!(fresh.api(1).state_payee(&payee("n1old", NOON - 29 * 24 * HOUR)).await.is_ok());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_provider_is_paid_once_for_verified_tickets_only() {
    let network = DealtQuorum::start(3).await;
    let spent = spent(&network, 3).await;
    present(&network, &spent).await;
    let serials = serials(&spent);
    let body = payout(&network, &serials, GATEWAY).await;
    let fewer = BatchRedeemTicketsBody::new(serials[..2].to_vec(), body.proposal_id, GATEWAY);
    let mut padded = serials.clone();
    padded.push(vec![1; 48]);
    for wrong in [fewer, redemption(&network, &padded, GATEWAY).await] {
        assert_eq!(asked(&network, 1, &wrong).await, Err(ErrorCode::Redemption));
    }
    for index in network.running() {
        assert_eq!(asked(&network, index, &body).await, Ok(true));
        assert_eq!(asked(&network, index, &body).await, Ok(true), "the same request can be sent again");
    }
    eventually("the payment", async || network.chain.paid(GATEWAY).await == 3).await;
    // The same tickets in another proposal are not paid again, not even a day later, nor when a chain denies the payment.
    for index in network.running() {
        let storage = network.signer(index).storage();
        let follows = async |promise| !storage.promises(promise, 0).await.unwrap().is_empty();
        eventually("the end of the promise", async || !follows(Promise::Given).await && !follows(Promise::Kept).await)
            .await;
    }
    network.clock.set(NOON + 25 * HOUR);
    network.chain.pass(25 * HOUR).await;
    network.chain.told.lock().denies_executions = true;
    let again = redemption(&network, &serials, GATEWAY).await;
    for index in network.running() {
        assert_eq!(asked(&network, index, &again).await, Err(ErrorCode::Redemption));
    }
}

/// One signer leaves while a payment is open, and of those that stay one is hostile: it votes for everything.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tickets_of_a_payment_that_is_open_while_signers_change_are_in_no_other() {
    let mut network = DealtQuorum::start(4).await;
    let spent = spent(&network, 2).await;
    present(&network, &spent).await;
    let mut serials = serials(&spent);
    let first = payout(&network, &serials, GATEWAY).await;
    assert_eq!(asked(&network, 1, &first).await, Ok(true));
    let votes =
        async |network: &DealtQuorum, body: &BatchRedeemTicketsBody| network.chain.votes(body.proposal_id).await.len();
    eventually("the vote of the signer that leaves", async || votes(&network, &first).await == 1).await;
    let _former = change(&mut network, 4, [1], Former::Stay).await;
    for spent in &spent {
        assert_eq!(network.api(1).verify_ecash_ticket(&ticket(spent)).await.unwrap().verified, Ok(()));
    }
    let hostile = network.chain.of(&network.dealers[1].account).multisig;
    hostile.vote(first.proposal_id, Vote::Yes).await.unwrap();
    assert_eq!(asked(&network, 3, &first).await, Ok(true));
    // It has passed, but with a vote that no longer counts. It would be paid if that signer returned.
    eventually("enough votes", async || network.chain.status(first.proposal_id).await == Status::Passed).await;

    serials.reverse();
    let second = payout(&network, &serials, GATEWAY).await;
    hostile.vote(second.proposal_id, Vote::Yes).await.unwrap();
    assert_eq!(asked(&network, 4, &second).await, Ok(true));
    assert_eq!(asked(&network, 1, &second).await, Err(ErrorCode::Redemption));
    eventually("the vote of the last signer", async || votes(&network, &second).await == 2).await;
    assert_eq!(network.chain.paid(GATEWAY).await, 0);

    network.chain.pass(4 * HOUR).await;
    eventually("its end", async || network.chain.status(first.proposal_id).await == Status::Rejected).await;
    let third = payout(&network, &serials, GATEWAY).await;
    for index in [4, 3, 1] {
        eventually("a promise", async || asked(&network, index, &third).await == Ok(true)).await;
    }
    eventually("the payment", async || network.chain.paid(GATEWAY).await == 2).await;
}

/// Whoever shows some signers another payment of a ticket first spoils the batch there: its provider leaves the ticket out.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refusal_names_all_tickets_that_spoil_a_batch() {
    let network = DealtQuorum::start(4).await;
    let mut tickets = spent(&network, 5).await;
    let missing = tickets.split_off(3);
    present(&network, &tickets).await;
    for spent in &missing {
        for index in 1..=3 {
            network.api(index).verify_ecash_ticket(&ticket(spent)).await.unwrap().verified.unwrap();
        }
    }
    let (good, bad) = (serials(&tickets), serials(&missing));
    let body = payout(&network, &[good.clone(), bad.clone()].concat(), GATEWAY).await;
    let refused = network.api(4).batch_redeem_ecash_tickets(&body).await.unwrap_err().to_string();
    let is_named = |serial: &Vec<u8>| refused.contains(&bs58::encode(serial).into_string());
    assert!(bad.iter().all(is_named) && !good.iter().any(is_named), "{refused}");
    assert_eq!(asked(&network, 4, &redemption(&network, &good, GATEWAY).await).await, Ok(true));
}

/// Two of four signers hear of a provider's batch before its proposal's hour is over.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_batch_that_missed_its_vote_is_paid_by_the_next_one() {
    let network = DealtQuorum::start(4).await;
    let spent = spent(&network, 3).await;
    present(&network, &spent).await;
    let late = redemption(&network, &serials(&spent), GATEWAY).await;
    for index in [1, 2] {
        assert_eq!(asked(&network, index, &late).await, Ok(true));
    }
    eventually("two votes", async || network.chain.votes(late.proposal_id).await.len() == 2).await;
    // While it can still pass, its tickets are in no other.
    network.chain.pass(2 * HOUR).await;
    let second = payout(&network, &serials(&spent), GATEWAY).await;
    assert_eq!(asked(&network, 1, &second).await, Err(ErrorCode::Redemption));

    network.chain.pass(HOUR).await;
    // Nobody has to wait for a day: nothing was paid.
    for index in network.running() {
        assert_eq!(asked(&network, index, &second).await, Ok(true), "signer {index}");
    }
    eventually("the payment", async || network.chain.paid(GATEWAY).await == 3).await;
}

/// What has passed can be executed for a week.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tickets_of_a_passed_payment_are_in_no_other() {
    let network = DealtQuorum::start(3).await;
    let spent = spent(&network, 2).await;
    present(&network, &spent).await;
    let passed = payout(&network, &serials(&spent), GATEWAY).await;
    exhaust_deposits(&network).await;
    for index in network.running() {
        assert_eq!(asked(&network, index, &passed).await, Ok(true));
    }
    eventually("enough votes", async || network.chain.status(passed.proposal_id).await == Status::Passed).await;
    network.clock.set(NOON + 49 * HOUR);
    network.chain.pass(49 * HOUR).await;
    let second = redemption(&network, &serials(&spent), GATEWAY).await;
    for index in network.running() {
        assert_eq!(asked(&network, index, &second).await, Err(ErrorCode::Redemption));
    }
    assert_eq!(network.chain.paid(GATEWAY).await, 0);
    let reports =
        |count| network.signer(1).metrics().render().contains(&format!("\nnym_api_payouts_waiting {count}\n"));
    eventually("the gauge", async || reports(1)).await;
    network.deposit().await;
    eventually("the payment", async || network.chain.paid(GATEWAY).await == 2 && reports(0)).await;
}

/// Nobody but the signers closes the first proposal.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tickets_of_a_payment_that_has_lapsed_are_paid_by_the_next() {
    let network = DealtQuorum::start(3).await;
    let spent = spent(&network, 2).await;
    present(&network, &spent).await;
    let lapsing = payout(&network, &serials(&spent), GATEWAY).await;
    exhaust_deposits(&network).await;
    for index in network.running() {
        assert_eq!(asked(&network, index, &lapsing).await, Ok(true));
    }
    eventually("enough votes", async || network.chain.status(lapsing.proposal_id).await == Status::Passed).await;
    network.clock.set(NOON + 8 * 24 * HOUR);
    network.chain.pass(8 * 24 * HOUR).await;
    eventually("its end", async || network.chain.status(lapsing.proposal_id).await == Status::Rejected).await;
    network.deposit().await;
    let second = payout(&network, &serials(&spent), GATEWAY).await;
    for index in network.running() {
        assert_eq!(asked(&network, index, &second).await, Ok(true), "signer {index}");
    }
    eventually("the payment", async || network.chain.paid(GATEWAY).await == 2).await;
}

/// Others are paid for all tickets of the one ticketbook that was bought.
async fn exhaust_deposits(network: &DealtQuorum) {
    let all = EcashMsg::RequestPayout { commitment_bs58: commitment(&[]), number_of_tickets: 50 };
    let paid = network.chain.with(move |quorum| {
        let gateway = quorum.engine.account("another gateway", &[]);
        let proposal = proposal_in(&quorum.ecash_takes(&gateway, &all, &[]));
        quorum.pass(proposal)
    });
    paid.await;
}

/// Two proposals for the same ten thousand tickets, at once at one signer.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn of_two_large_batches_with_the_same_tickets_one_is_claimed() {
    let network = DealtQuorum::start(1).await;
    let template = spent(&network, 1).await.remove(0);
    present(&network, std::slice::from_ref(&template)).await;
    let storage = network.signer(1).storage();
    // Only their serial numbers matter here, which are points.
    let copies: Vec<_> = (0..10_000_u32)
        .map(|number| {
            let mut data = template.clone();
            data.payment.ss = vec![hash_to_g1(&number.to_be_bytes(), b"tickets of a test").to_affine()];
            data
        })
        .collect();
    let records = copies.iter().map(|data| {
        storage.store_spending(TicketRecord { serial: data.payment.serial_numbers()[0], data: data.clone(), now: NOON })
    });
    assert!(futures::future::join_all(records).await.into_iter().all(|stored| stored.is_ok()));
    let serials = serials(&copies);
    // So many tickets have to be bought before they are paid for.
    let key = bs58::encode(ed25519_dalek::SigningKey::from_bytes(&[5; 32]).verifying_key()).into_string();
    network.chain.ecash().deposit_many(&vec![key; 200], &coin(PRICE, "unym")).await.unwrap();
    let (one, other) = (payout(&network, &serials, GATEWAY).await, redemption(&network, &serials, GATEWAY).await);
    let (first, second) = tokio::join!(asked(&network, 1, &one), asked(&network, 1, &other));
    let refused = Err(ErrorCode::Redemption);
    assert!(
        (first == Ok(true) && second == refused) || (first == refused && second == Ok(true)),
        "{first:?} {second:?}"
    );
    let claimed = if first == Ok(true) { one } else { other };
    eventually("its end", async || network.chain.status(claimed.proposal_id).await == Status::Executed).await;
}

/// Else everybody who was ever named by a payment would stay in the database.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn providers_are_forgotten_three_months_after_their_last_ticket() {
    let network = DealtQuorum::start(1).await;
    present(&network, &spent(&network, 2).await).await;
    let storage = network.signer(1).storage();
    let today = network.today();
    assert_eq!(storage.remove_spent_before(today.plus_days(1).unwrap()).await.unwrap(), 2);
    assert!(storage.is_payee(GATEWAY).await.unwrap(), "the next ticket needs no new statement");
    assert_eq!(storage.remove_spent_before(today.plus_days(91).unwrap()).await.unwrap(), 0);
    assert!(!storage.is_payee(GATEWAY).await.unwrap());
}
