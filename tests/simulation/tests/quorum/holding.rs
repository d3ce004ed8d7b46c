//! Purchases whose transaction signers hold: what they can do to it, and that it is paid once all the same.

use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use cosmwasm_std::{Binary, coin};
use ed25519_dalek::SigningKey;
use nym_api_requests::held::{HoldTransactionBody, MAX_DELAY};
use nym_api_requests::{ErrorCode, NymApiClient};
use nym_net::Route;
use nym_ticketbooks::TicketbookError;
use nyxd_client::ecash::contract::constants::PRICE_NOTICE_SECS;
use nyxd_client::ecash::contract::msg::ExecuteMsg;
use nyxd_client::{Execution, HeldPayment, Sequenced};
use parking_lot::Mutex;
use rand::rngs::OsRng;
use tokio::time::sleep;

use super::buyers::{Buyers, Interruption, buyer};
use super::chain::DENOM;
use super::schedule::Schedule;
use super::simulate;
use super::world::World;
use crate::system::child;

/// A late transaction arrives before or after the buyer has signed another.
const MAX_LATENESS_MS: u64 = 40_000;

/// Requests to hold a transaction. A process has one run.
pub static HAND_OVERS: AtomicUsize = AtomicUsize::new(0);
/// What all holders do to the next transaction, and that transaction once it has come.
static NEXT: Mutex<(Treatment, Option<Binary>)> = Mutex::new((Treatment::Honest, None));

#[derive(Clone, Copy, Debug)]
pub enum Treatment {
    Honest,
    Drop,
    Delay,
    Hurry,
}

impl Treatment {
    pub const ALL: [Self; 4] = [Self::Honest, Self::Drop, Self::Delay, Self::Hurry];

    pub fn apply_to_next(self) {
        *NEXT.lock() = (self, None);
    }
}

/// Changes a request to hold a transaction as its treatment demands. Returns the answer of a signer that drops it.
pub fn treat(request: &mut reqwest::Request) -> Option<String> {
    if !request.url().path().ends_with("/hold-transaction") {
        return None;
    }
    HAND_OVERS.fetch_add(1, SeqCst);
    let mut body: HoldTransactionBody = serde_json::from_slice(request.body()?.as_bytes()?).unwrap();
    let (treatment, target) = &mut *NEXT.lock();
    if *target.get_or_insert_with(|| body.transaction.clone()) != body.transaction {
        return None;
    }
    match treatment {
        Treatment::Honest => return None,
        Treatment::Drop => return Some(r#"{"held":true}"#.to_owned()),
        Treatment::Delay => body.delay_ms += rand::random::<u64>() % MAX_LATENESS_MS,
        Treatment::Hurry => body.delay_ms = 0,
    }
    *request.body_mut() = Some(serde_json::to_vec(&body).unwrap().into());
    None
}

#[test]
fn a_held_purchase_is_paid_once_whatever_its_holders_do_and_wherever_the_buyer_is_killed() {
    let output = child("quorum::holding::one_run").output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
}

#[test]
#[ignore = "the other test starts it"]
fn one_run() {
    let schedule = Schedule::fixed([]);
    simulate(schedule.seed, async move |root| {
        let mut world = Box::pin(World::found(&schedule, root)).await;
        Box::pin(a_killed_buyer_pays_once(&world.buyers)).await;
        Box::pin(a_dropped_transfer_is_paid_once(&world.buyers)).await;
        Box::pin(signers_broadcast_on_time_and_only_what_succeeds(&mut world)).await;
    });
}

#[derive(Clone, Copy, Debug)]
enum Sequel {
    Repeat,
    AtOnce,
    /// The wallet sends something else first.
    OtherPayment,
}

async fn a_killed_buyer_pays_once(buyers: &Buyers) {
    /// The first signer has the transaction, and the store does not know that.
    const SECOND_HAND_OVER: usize = 5;
    const STEPS: usize = 11;
    let sequels = [Sequel::Repeat, Sequel::AtOnce, Sequel::OtherPayment];
    let at_each_step = (1..=STEPS).map(|step| (step, Treatment::ALL[step % 4], sequels[step % 3]));
    let while_held =
        Treatment::ALL.into_iter().flat_map(|treatment| sequels.map(|sequel| (SECOND_HAND_OVER, treatment, sequel)));
    let mut expected = buyers.deposits().await;
    for (steps, treatment, sequel) in at_each_step.chain(while_held) {
        event!("killed after {steps} steps: {treatment:?}, {sequel:?}");
        let kill = Interruption { steps, pause: Duration::ZERO, is_killed: true };
        let is_finished = buyers.buy(kill, treatment).await.unwrap();
        assert!(!is_finished || steps > SECOND_HAND_OVER, "a purchase has only {steps} steps");
        if !is_finished {
            let account = buyers.direct.ecash.ledger();
            if matches!(sequel, Sequel::OtherPayment) {
                account.send(account.address(), vec![coin(1, DENOM)], "").await.unwrap();
            }
            match sequel {
                Sequel::AtOnce => buyers.buy_at_once().await.unwrap(),
                _ => {
                    let repeat = || buyers.buy(Interruption::default(), Treatment::Honest);
                    let outcome = match repeat().await {
                        // The earlier copy was broadcast during the hand-over. The error says to run the command again.
                        Err(TicketbookError::NotHeld { .. }) => repeat().await,
                        outcome => outcome,
                    };
                    assert!(outcome.unwrap());
                }
            }
        }
        expected += 1;
        assert_eq!([buyers.deposits().await, buyers.ticketbooks().await], [expected; 2], "a purchase is paid once");
    }
    sleep(Duration::from_millis(MAX_LATENESS_MS)).await;
    assert_eq!(buyers.deposits().await, expected, "a purchase is paid once: a late copy has paid again");
}

async fn a_dropped_transfer_is_paid_once(buyers: &Buyers) {
    let credit = buyers.proxy.credit().await.unwrap();
    let (sequence, _) = buyers.customer.ecash.ledger().sequence().await.unwrap();
    Treatment::Drop.apply_to_next();
    assert_eq!(buyers.customer.transfer(&buyers.proxy, 2, &mut drop).await.unwrap(), credit + 2);
    assert_eq!(buyers.customer.ecash.ledger().sequence().await.unwrap().0, sequence + 1);
}

async fn signers_broadcast_on_time_and_only_what_succeeds(world: &mut World) {
    let (_, buyer) = buyer(&world.root.join("patient.db"), &world.internet.chain).await;
    let price = buyer.ecash.default_deposit().await.unwrap();
    let account = buyer.ecash.ledger();
    let sent = async || account.sequence().await.unwrap().0;
    let deposit = async |sequence: u64| {
        let identity_key = bs58::encode(SigningKey::generate(&mut OsRng).verifying_key()).into_string();
        let message = ExecuteMsg::DepositTicketBookFunds { identity_key };
        let execution = Execution::new(buyer.ecash.address(), &message, vec![price.clone()]).unwrap();
        account.sign(&HeldPayment::Executions(vec![execution]), "", sequence, 1_000_000).await.unwrap()
    };
    let api = buyer.generation().await.unwrap().signers[0].api.clone();
    let signer = NymApiClient::new(api, &Route::direct()).unwrap();
    let refusal = async |transaction: Vec<u8>, delay: Duration| {
        signer.hold_transaction(&transaction, delay).await.unwrap_err().server().unwrap().code
    };
    assert_eq!(refusal(deposit(1).await, Duration::ZERO).await, Some(ErrorCode::WrongSequence));
    assert_eq!(refusal(deposit(0).await, 2 * MAX_DELAY).await, Some(ErrorCode::TransactionRefused));

    // A replay postpones nothing. A block takes a second.
    let first = deposit(0).await;
    signer.hold_transaction(&first, Duration::from_secs(10)).await.unwrap();
    signer.hold_transaction(&first, MAX_DELAY).await.unwrap();
    sleep(Duration::from_secs(9)).await;
    assert_eq!(sent().await, 0);
    sleep(Duration::from_secs(3)).await;
    assert_eq!(sent().await, 1);

    signer.hold_transaction(&deposit(1).await, Duration::from_secs(PRICE_NOTICE_SECS + 60)).await.unwrap();
    world.admin.ecash.update_default_deposit(coin(2 * price.amount.u128(), DENOM)).await.unwrap();
    world.skip(PRICE_NOTICE_SECS + 30).await;
    sleep(Duration::from_secs(60)).await;
    assert_eq!(sent().await, 1, "a deposit at the old price has cost its fee");
    let metrics = world.signers.iter().map(|signer| signer.metrics.lock().as_ref().unwrap().render());
    assert_eq!(metrics.filter(|text| text.contains("held_transactions_total{outcome=\"would_fail\"} 1")).count(), 1);
}
