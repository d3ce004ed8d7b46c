//! Honest users: one pays its own deposits, and one orders at the credential proxy. Both repeat what has failed.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::path::Path;
use std::pin::pin;
use std::sync::Arc;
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
use nym_ticketbooks::{Apis as _, Buyer, CredentialProxy, HttpApis, Progress, Recovered, Store, TicketbookError};
use nyxd_client::{SigningClient, machine_time};
use parking_lot::Mutex;
use rand::rngs::OsRng;
use tokio::time::{Instant, sleep_until};

use super::chain::{Account, Chain, FIRST_RPC_PORT, FUNDS};
use super::servers::{Gateway, PROXY_URL};
use super::trials::Trial;

pub const TICKET_TYPE: TicketType = TicketType::V1MixnetEntry;

pub type QuorumBuyer = Buyer<SigningClient, HttpApis>;

pub struct Buyers {
    pub direct: QuorumBuyer,
    customer: QuorumBuyer,
    pub proxy: CredentialProxy,
    user: SecretKeyUser,
    /// Held during a purchase, and during an order.
    turns: [tokio::sync::Mutex<()>; 2],
    /// Ticketbooks that the customer still waits for.
    pub orders: Cell<u64>,
    /// The tickets that gateways have given bandwidth for, and when.
    pub served: RefCell<Vec<(Vec<u8>, Duration)>>,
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
            direct,
            customer,
            proxy,
            user,
            turns: Default::default(),
            orders: Cell::default(),
            served: RefCell::default(),
            savings: RefCell::default(),
        }
    }

    /// The buyer's program stands still after so many steps, as on a laptop that sleeps, or ends there.
    pub async fn buy(&self, steps: usize, pause: Duration, is_killed: bool) -> Result<(), TicketbookError> {
        let _turn = self.turns[0].lock().await;
        let (mut taken, stopped_until) = (0, Arc::new(Mutex::new(None)));
        let shared = stopped_until.clone();
        let mut progress = move |_: Progress| {
            taken += 1;
            *shared.lock() = (taken == steps).then(|| Instant::now() + pause);
        };
        let mut purchase = pin!(self.direct.issue(&self.user, TICKET_TYPE, &mut progress));
        loop {
            let step = poll_fn(|context| match purchase.as_mut().poll(context) {
                Poll::Ready(outcome) => Poll::Ready(Ok(outcome)),
                Poll::Pending => stopped_until.lock().take().map_or(Poll::Pending, |end| Poll::Ready(Err(end))),
            });
            match step.await {
                Ok(outcome) => return outcome.map(|book| self.check_book(book.epoch_id, book.expiration_date))?.await,
                Err(_) if is_killed => return Ok(()),
                Err(end) => sleep_until(end).await,
            }
        }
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
        let mut obstacles = Vec::new();
        match self.turns[0].try_lock() {
            Err(_) => obstacles.push("a purchase is under way".to_owned()),
            Ok(_turn)
                if self.direct.store.purchases().await.unwrap().iter().all(|purchase| purchase.stage.is_missed()) => {}
            Ok(_turn) => {
                for outcome in self.direct.recover(&mut drop).await.unwrap() {
                    match outcome {
                        Recovered::Failed(error) => obstacles.push(format!("a paid purchase: {error}")),
                        _ => Trial::ResumedPurchases.count(),
                    }
                }
            }
        }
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
    for (signer, answer) in
        signers.iter().zip(join_all(signers.iter().map(|signer| buyer.apis.blind_sign(&signer.api, &request))).await)
    {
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
