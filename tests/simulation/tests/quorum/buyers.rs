//! Honest users: one pays its own deposits, and one orders at the credential proxy. Both repeat what has failed. Signers
//! hold their transactions.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::future::poll_fn;
use std::path::Path;
use std::pin::pin;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::SeqCst;
use std::task::Poll;
use std::time::Duration;

use ed25519_dalek::SigningKey;
use futures::future::join_all;
use nym_api_requests::KeyGeneration;
use nym_api_requests::quorum::Signer;
use nym_ecash::{CredentialSpendingData, EcashDay, SecretKeyUser, TicketType};
use nym_net::Route;
use nym_ticketbooks::collection::Collection;
use nym_ticketbooks::store::Purchase;
use nym_ticketbooks::{Apis as _, Buyer, CredentialProxy, HttpApis, Progress, Recovered, Store, TicketbookError, Wait};
use nyxd_client::{SigningClient, machine_time};
use rand::rngs::OsRng;
use tokio::time::sleep;

use super::chain::{Account, Chain, DENOM, FIRST_RPC_PORT, FUNDS};
use super::holding::{HAND_OVERS, Treatment};
use super::servers::{Gateway, PROXY_URL};
use super::trials::Trial;

pub const TICKET_TYPE: TicketType = TicketType::V1MixnetEntry;
/// A purchase fits into an episode.
const WINDOW: Duration = Duration::from_secs(12);

pub type QuorumBuyer = Buyer<SigningClient, HttpApis>;

/// The buyer's program stands still after so many steps, as on a laptop that sleeps, or ends there. Each report of progress is a
/// step, and so is each hand-over. With 0 steps nothing happens.
#[derive(Clone, Copy, Default)]
pub struct Interruption {
    pub steps: usize,
    pub pause: Duration,
    pub is_killed: bool,
}

pub struct Buyers {
    pub direct: QuorumBuyer,
    pub customer: QuorumBuyer,
    pub proxy: CredentialProxy,
    user: SecretKeyUser,
    /// Held during a purchase, and during an order.
    turns: [tokio::sync::Mutex<()>; 2],
    /// Ticketbooks that the customer still waits for.
    pub orders: Cell<u64>,
    /// The tickets that gateways have given bandwidth for, and when.
    pub served: RefCell<Vec<(Vec<u8>, Duration)>>,
    /// The number and expiration of each ticketbook that the direct buyer has had.
    books: RefCell<BTreeSet<(i64, u32)>>,
    /// Deposits that are not used before the end, each with its key, and with its request from then on.
    savings: RefCell<Vec<(u32, SigningKey, Option<Purchase>)>>,
}

pub async fn buyer(file: &Path, chain: &Chain) -> (Account, QuorumBuyer) {
    let account = Account::new();
    chain.set_balance(&account, FUNDS).await;
    let (contracts, apis) =
        (chain.contracts(&account, FIRST_RPC_PORT), HttpApis::new(Duration::from_secs(10), &Route::direct()).unwrap());
    (account, Buyer::new(Store::open(file).await.unwrap(), contracts.ecash, contracts.dkg, apis))
}

impl Buyers {
    pub async fn new(root: &Path, chain: &Chain) -> Self {
        let ((_, direct), (account, customer)) =
            (buyer(&root.join("buyer.db"), chain).await, buyer(&root.join("customer.db"), chain).await);
        let (proxy, user) = (CredentialProxy::new(PROXY_URL, account.key).unwrap(), SecretKeyUser::random(&mut OsRng));
        Self {
            direct: Buyer { wait: Wait::Window(WINDOW), ..direct },
            customer: Buyer { wait: Wait::Window(WINDOW), ..customer },
            proxy,
            user,
            turns: Default::default(),
            orders: Cell::default(),
            served: RefCell::default(),
            books: RefCell::default(),
            savings: RefCell::default(),
        }
    }

    /// False if the buyer was killed.
    pub async fn buy(&self, interruption: Interruption, treatment: Treatment) -> Result<bool, TicketbookError> {
        let _turn = self.turns[0].lock().await;
        treatment.apply_to_next();
        let reports = AtomicUsize::new(0);
        let earlier = HAND_OVERS.load(SeqCst);
        let has_come = || (1..=reports.load(SeqCst) + HAND_OVERS.load(SeqCst) - earlier).contains(&interruption.steps);
        let mut progress = |_: Progress| _ = reports.fetch_add(1, SeqCst);
        let mut purchase = pin!(self.direct.issue(&self.user, TICKET_TYPE, &mut progress));
        let until_interrupted = poll_fn(|context| match purchase.as_mut().poll(context) {
            Poll::Pending if has_come() => Poll::Ready(None),
            poll => poll.map(Some),
        });
        let book = match until_interrupted.await {
            Some(outcome) => outcome?,
            None if interruption.is_killed => return Ok(false),
            None => {
                sleep(interruption.pause).await;
                purchase.await?
            }
        };
        self.check_book(book.epoch_id, book.expiration_date).await.map(|()| true)
    }

    /// As `--now` does.
    pub async fn buy_at_once(&self) -> Result<(), TicketbookError> {
        let _turn = self.turns[0].lock().await;
        let Buyer { store, ecash, dkg, apis, .. } = &self.direct;
        let buyer = Buyer::new(store.clone(), ecash.clone(), dkg.clone(), apis.clone());
        let book = buyer.issue(&self.user, TICKET_TYPE, &mut drop).await?;
        self.check_book(book.epoch_id, book.expiration_date).await
    }

    /// How many deposits the direct buyer has paid, by its balance. All its fees are less than one.
    pub async fn deposits(&self) -> usize {
        let account = self.direct.ecash.ledger();
        let balance = account.queries().balance(account.address(), DENOM).await.unwrap().amount.u128();
        let price = self.direct.ecash.default_deposit().await.unwrap().amount.u128();
        ((FUNDS - balance) / price).try_into().unwrap()
    }

    /// How many ticketbooks it has got for them.
    pub async fn ticketbooks(&self) -> usize {
        let held = self.direct.store.ticketbooks().await.unwrap();
        let mut books = self.books.borrow_mut();
        books.extend(held.iter().map(|book| (book.id, book.expiration.timestamp())));
        books.len()
    }

    /// A purchase is finished only if its ticketbook can be spent without anything else.
    async fn check_book(&self, epoch_id: u64, expiration: EcashDay) -> Result<(), TicketbookError> {
        let store = &self.direct.store;
        let has_data = store.coin_indices(epoch_id).await?.is_some()
            && store.expiration_dates(epoch_id, expiration).await?.is_some();
        assert!(has_data, "every paid purchase finishes: a ticketbook of epoch {epoch_id} cannot be spent");
        Trial::Purchases.count();
        Ok(())
    }

    /// Whether the request of an unfinished purchase is on its last day by then.
    pub async fn has_request_expiring_by(&self, time: i64) -> bool {
        let expires =
            |purchase: &Purchase| !purchase.stage.is_missed() && i64::from(purchase.expiration.timestamp()) <= time;
        self.direct.store.purchases().await.unwrap().iter().any(expires)
    }

    /// Goes on with what is unfinished. Returns why something still is.
    pub async fn resume(&self) -> Vec<String> {
        let mut obstacles = self.resume_purchases().await;
        let Ok(_turn) = self.turns[1].try_lock() else { return vec!["an order is under way".to_owned()] };
        while self.orders.get() > 0 {
            if let Err(error) = self.customer.order(&self.proxy, TICKET_TYPE).await {
                obstacles.push(format!("an order at the proxy: {error}"));
                break;
            }
            self.orders.update(|wanted| wanted - 1);
            Trial::Orders.count();
        }
        obstacles
    }

    async fn resume_purchases(&self) -> Vec<String> {
        let Ok(_turn) = self.turns[0].try_lock() else { return vec!["a purchase is under way".to_owned()] };
        let purchases = self.direct.store.purchases().await.unwrap();
        let (deposits, known) = (self.deposits().await, self.ticketbooks().await + purchases.len());
        assert!(deposits <= known, "a purchase is paid once: {deposits} deposits for {known} purchases");
        if purchases.iter().all(|purchase| purchase.stage.is_missed()) {
            return Vec::new();
        }
        let mut obstacles = Vec::new();
        for outcome in self.direct.recover(&mut drop).await.unwrap() {
            match outcome {
                Recovered::Failed(error) => obstacles.push(format!("a paid purchase: {error}")),
                // With tickets left it has the long window, until the user needs it and repeats the command.
                Recovered::Pending { .. } if rand::random() => obstacles.push("signers hold a purchase".to_owned()),
                Recovered::Pending { .. } => match self.direct.issue(&self.user, TICKET_TYPE, &mut drop).await {
                    Ok(_) => Trial::ResumedPurchases.count(),
                    Err(error) => obstacles.push(format!("a held purchase: {error}")),
                },
                _ => Trial::ResumedPurchases.count(),
            }
        }
        obstacles
    }

    pub async fn save(&self) {
        let (id, key) = deposit(&self.customer).await.unwrap();
        self.savings.borrow_mut().push((id, key, None));
    }

    /// Returns why a saved deposit has not given its ticketbook.
    pub async fn use_savings(&self) -> Vec<String> {
        let (generation, mut obstacles) = (self.customer.generation().await.unwrap(), Vec::new());
        for (id, key, purchase) in self.savings.take() {
            let purchase = purchase.unwrap_or_else(|| purchase_for(&key));
            if let Err(refusals) = collect(&self.customer, &purchase, id, &generation, &generation.signers).await {
                obstacles.push(format!("the unused deposit {id}: {refusals:?}"));
                self.savings.borrow_mut().push((id, key, Some(purchase)));
            } else {
                Trial::UnusedDeposits.count();
            }
        }
        obstacles
    }

    /// A payment from any ticketbook that is valid today.
    pub async fn payment(&self, provider: &[u8; 32]) -> Option<CredentialSpendingData> {
        for buyer in [&self.direct, &self.customer] {
            if let Ok(mut payments) = buyer.store.pay(TICKET_TYPE, 1, provider, machine_time()).await {
                return Some(payments.remove(0).data);
            }
        }
        None
    }

    pub async fn spend(&self, gateway: &Gateway) {
        let Some(payment) = self.payment(gateway.endpoint.identity.as_bytes()).await else { return };
        if is_served(gateway, &payment).await {
            self.expect_payout(&payment);
        }
    }

    pub fn expect_payout(&self, payment: &CredentialSpendingData) {
        self.served.borrow_mut().push((payment.payment.serial_numbers()[0].to_vec(), crate::system::now()));
        Trial::ServedTickets.count();
    }
}

pub async fn deposit(buyer: &QuorumBuyer) -> anyhow::Result<(u32, SigningKey)> {
    let (key, price) = (SigningKey::generate(&mut OsRng), buyer.ecash.default_deposit().await?);
    Ok((buyer.ecash.deposit(&bs58::encode(key.verifying_key()).into_string(), price).await?.0, key))
}

/// A new request of today for the deposit with this key.
pub fn purchase_for(key: &SigningKey) -> Purchase {
    let expiration = EcashDay::containing(machine_time()).unwrap().default_expiration().unwrap();
    Purchase {
        deposit_key: key.clone(),
        ..Purchase::new(&SecretKeyUser::random(&mut OsRng), TICKET_TYPE, expiration, &mut OsRng)
    }
}

/// Asks some signers. Unless they give a threshold of valid shares, it returns their refusals.
pub async fn collect(
    buyer: &QuorumBuyer,
    purchase: &Purchase,
    deposit_id: u32,
    generation: &KeyGeneration,
    signers: &[Signer],
) -> Result<(), Vec<(String, String)>> {
    let (request, mut collection) = (purchase.issuance_request(deposit_id), Collection::new(purchase, generation));
    for (signer, answer) in signers.iter().zip(
        join_all(signers.iter().map(|signer| buyer.apis.blind_sign(&signer.api, generation.epoch_id, &request))).await,
    ) {
        match answer {
            Ok(share) => drop(collection.take(signer, share)),
            Err(reason) => collection.refuse(signer, reason),
        }
    }
    if collection.is_complete() { Ok(()) } else { Err(collection.refusals()) }
}

pub async fn is_served(gateway: &Gateway, payment: &CredentialSpendingData) -> bool {
    let (mut connection, key) = gateway.endpoint.register(&SigningKey::generate(&mut OsRng)).await;
    matches!(connection.pay(&key, &payment.to_bytes()).await, nym_node_requests::GatewayMessage::Bandwidth { .. })
}
