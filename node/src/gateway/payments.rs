//! Taking tickets for bandwidth, and the tasks that turn them into payouts (`docs/protocol/payouts.md`).

mod encoded;
mod falls;
mod payouts;
mod presenting;
mod redemption;
mod requests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ed25519_dalek::SigningKey;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use nym_api_requests::{ClientError, Clock, ProviderClient, SpentTickets};
use nym_ecash::verifier::{PaymentVerifier, Rejection, Rules, SpentTicketsInMemory};
use nym_ecash::{CoinIndexProof, CredentialSpendingData, PreparedKey, SerialNumber};
use nym_io::supervisor::idle;
use nym_node_requests::{GatewayMessage, TypedError};
use nym_packets::Identity;
use nyxd_client::dkg::Dkg;
use nyxd_client::{AccountId, Watcher};
use parking_lot::Mutex;
use rand::rngs::OsRng;
use tokio::sync::{Semaphore, watch};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::clients::Clients;
use super::keys::{self, Keys};
use super::ledger::SharedLedger;
use super::payer::{Payer, Payment};
use super::session::Reaction;
use super::store::Store;
use crate::config;
use crate::upstream_rules::UpstreamRules;
use crate::vpn::peers::Peers;
use crate::vpn::registry::Unserved;

/// Payments that are verified or wait for it; more are refused.
const MOST_WAITING: usize = 256;
/// Between two updates of the quorum's list of spent tickets.
const SPENT_INTERVAL: Duration = Duration::from_secs(30);
/// The same during the first download.
const SPENT_LOADING_INTERVAL: Duration = Duration::from_secs(3);
/// How long after the start of such an update payments wait for its end.
const SPENT_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a payment waits for keys or for signers. Its client should hear the refusal before it gives up.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

/// Why a payment is not taken.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Refusal {
    #[error("{0}")]
    Unserved(#[from] Unserved),
    #[error("{0}")]
    Rejected(#[from] Rejection),
    #[error("the ticket was spent before")]
    Spent,
    #[error("the ticket may have been spent before, and the signers do not answer")]
    Unsettled,
    #[error("the gateway has no verification keys and cannot reach the chain")]
    NoKeys,
    #[error("too many clients are paying at once")]
    Busy,
    #[error("the gateway cannot store anything: try another")]
    Storage,
}

impl Refusal {
    /// Whether the cause lies with the gateway, so that the same payment may succeed later.
    pub(crate) fn is_temporary(&self) -> bool {
        match self {
            Self::Unsettled | Self::NoKeys | Self::Busy | Self::Storage => true,
            Self::Rejected(rejection) => matches!(rejection, Rejection::UnknownEpoch(_)),
            Self::Unserved(unserved) => matches!(unserved, Unserved::Full | Unserved::NoRelay),
            Self::Spent => false,
        }
    }
}

impl From<Refusal> for Reaction {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Spent => GatewayMessage::TypedError { error: TypedError::TicketReplay }.into(),
            _ if refusal.is_temporary() => Self { ends: true, ..GatewayMessage::postponed(refusal).into() },
            _ => Self::refusal(refusal.to_string()),
        }
    }
}

/// The gateway as a provider of bandwidth.
pub(crate) struct Payments {
    clients: Arc<Clients>,
    ledger: SharedLedger,
    store: Store,
    peers: Option<Arc<Peers>>,
    provider: ProviderClient,
    /// With the identity key before the last change, if tickets that name it waited at the start.
    former: Option<ProviderClient>,
    payee: Option<AccountId>,
    verifier: PaymentVerifier,
    /// For upstream's contracts, where tickets may lack the coin-index proof.
    lenient_verifier: PaymentVerifier,
    upstream: Arc<UpstreamRules>,
    clock: Clock,
    pace: Pace,
    watcher: Watcher,
    pub(crate) keys: Arc<Keys>,
    spent: SpentTickets,
    encoded: encoded::Encoded,
    /// Held during a refresh of `spent`.
    refreshing: tokio::sync::Mutex<()>,
    /// Until when payments wait for that refresh.
    spent_deadline: Mutex<Instant>,
    waiting: Semaphore,
    /// Half of the processors: the others are for packets.
    workers: Arc<Semaphore>,
    /// Wakes the tasks when the ledger has work for them.
    news: watch::Sender<()>,
}

/// How long the tasks pause at least. With a watcher, they then wait for a change or a deadline.
#[derive(Clone, Copy)]
struct Pace {
    /// Between two checks of the chain's list of keys.
    keys: Duration,
    /// Between two checks whether waiting tickets are due.
    schedule: Duration,
    /// Between two checks of the date and the bond while no ticket waits.
    idle: Duration,
    /// The longest pause before a retry.
    retry: Duration,
}

impl Pace {
    const USUAL: Self = Self {
        keys: keys::POLL_INTERVAL,
        schedule: Duration::from_secs(60),
        idle: Duration::from_secs(300),
        retry: Duration::from_secs(300),
    };
    /// For test networks, where days pass in a moment.
    const CHAIN_TIME: Self = Self {
        keys: Duration::from_secs(2),
        schedule: Duration::from_millis(250),
        idle: Duration::from_secs(2),
        retry: Duration::from_secs(1),
    };

    fn backoff(self, failures: u32) -> Duration {
        nym_io::backoff::doubled(Duration::from_millis(250), failures, self.retry)
    }
}

impl Payments {
    pub(crate) async fn new(
        identity: SigningKey,
        settings: config::Tickets,
        payee: Option<AccountId>,
        (store, clients, ledger): (Store, Arc<Clients>, SharedLedger),
        peers: Option<Arc<Peers>>,
        upstream: Arc<UpstreamRules>,
    ) -> Result<Self, ClientError> {
        let former = ledger.lock().note_key(identity.to_bytes());
        let client = |key: SigningKey| {
            let payee = ledger.lock().account.payee.clone();
            ProviderClient::new(key, settings.quorum.clone()).map(|client| client.with_payee(payee))
        };
        let former = former.map(|key| client(SigningKey::from_bytes(&key))).transpose()?;
        let provider = client(identity)?;
        // Tickets are remembered for longer than their date counts. So a payment may come late: its client sends it again
        // if the answer was lost.
        let [verifier, lenient_verifier] =
            [settings.accept_payments_without_coin_index_proof, true].map(|is_lenient| {
                PaymentVerifier::new(Rules {
                    window: None,
                    yesterday_at_night: true,
                    coin_index_proof: match is_lenient {
                        true => CoinIndexProof::OptionalForOldClients,
                        false => CoinIndexProof::Required,
                    },
                    ..Rules::gateway(provider.identity())
                })
            });
        let chain = settings.quorum.ecash.ledger();
        let (clock, pace) = match settings.chain_time {
            true => (Clock::of_chain(Arc::new(chain.clone())), Pace::CHAIN_TIME),
            false => (Clock::system(), Pace::USUAL),
        };
        let watcher = crate::network::watcher(chain.queries(), pace.keys);
        ledger.lock().account.address = chain.address().to_string();
        ledger.lock().account.payee_setting = payee.as_ref().map(ToString::to_string);
        let processors = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
        let dkg = Dkg::new(settings.quorum.dkg.ledger().queries().clone(), settings.quorum.dkg.address().clone());
        Ok(Self {
            keys: Arc::new(Keys::new(dkg, store.clone(), settings.known_keys).await),
            clients,
            ledger,
            store,
            peers,
            provider,
            former,
            payee,
            verifier,
            lenient_verifier,
            upstream,
            clock,
            pace,
            watcher,
            spent: SpentTickets::default(),
            encoded: encoded::Encoded::default(),
            refreshing: tokio::sync::Mutex::default(),
            spent_deadline: Mutex::new(Instant::now()),
            waiting: Semaphore::new(MOST_WAITING),
            workers: Arc::new(Semaphore::new(processors.div_ceil(2))),
            news: watch::Sender::new(()),
        })
    }

    /// The client with the key that the tickets of the next batch name.
    fn claimant(&self) -> &ProviderClient {
        self.former.as_ref().filter(|_| self.ledger.lock().has_former_key()).unwrap_or(&self.provider)
    }

    /// Presents the tickets to the signers.
    pub(crate) async fn present_tickets(self: Arc<Self>) {
        presenting::run(self).await;
    }

    /// Has the tickets paid out.
    pub(crate) async fn collect_payouts(self: Arc<Self>) {
        payouts::run(self).await;
    }

    /// The watcher of the chain, and the pause between two checks of the quorum's keys.
    pub(crate) fn key_schedule(&self) -> (Watcher, Duration) {
        (self.watcher.clone(), self.pace.keys)
    }

    /// Fails if no ticket could be verified now. A client that has not shown its ticket can still take it elsewhere.
    pub(crate) fn check_ready(&self) -> Result<(), Refusal> {
        if self.keys.are_unavailable() { Err(Refusal::NoKeys) } else { Ok(()) }
    }

    /// Takes a payment of a client and gives it the bandwidth. Both are on disk before the answer.
    pub(crate) async fn accept(&self, client: Identity, payment: Vec<u8>) -> Reaction {
        let taken = self.take(Payer::Client(self.clients.clone(), client), payment).await;
        match taken.map(|()| self.clients.bandwidth(client, crate::unix_time())) {
            Ok(available_total) => GatewayMessage::Bandwidth { available_total, upgrade_mode: false }.into(),
            Err(refusal) => refusal.into(),
        }
    }

    /// The same for any payer. It has to run to its end.
    pub(crate) async fn take(&self, payer: Payer, bytes: Vec<u8>) -> Result<(), Refusal> {
        let mut verified = self.verify(payer.clone(), bytes.clone()).await;
        if matches!(verified, Err(Refusal::Rejected(Rejection::UnknownEpoch(_)))) {
            let _late = timeout(LOOKUP_TIMEOUT, self.keys.request_refresh()).await;
            verified = self.verify(payer.clone(), bytes).await;
        }
        let payment = verified?;
        let sale = payer.sale(&payment.data)?;
        let known = self.ledger.lock().ticket(&payment.serial).map(|ticket| ticket.receipt);
        let is_suspect = match known {
            // Only the signers know which payment a recovered ticket belongs to.
            Some(receipt) => receipt.is_none(),
            None => self.is_suspect(&payment.serial).await,
        };
        if is_suspect {
            timeout(LOOKUP_TIMEOUT, self.settle(&payment.data)).await.map_err(|_| Refusal::Unsettled)??;
        }
        let serial = payment.serial;
        payer
            .exchange(payment, sale, self.ledger.clone(), &self.store, |data| self.encoded.insert(serial, &data))
            .await?;
        self.news.send_replace(());
        Ok(())
    }

    async fn verify(&self, payer: Payer, bytes: Vec<u8>) -> Result<Payment, Refusal> {
        let _place = self.waiting.try_acquire().map_err(|_| Refusal::Busy)?;
        let has_had_payee = self.ledger.lock().account.payee.is_some();
        let is_lenient = self.upstream.takes_unproved_tickets(has_had_payee);
        let verifier = if is_lenient { &self.lenient_verifier } else { &self.verifier };
        let (verifier, now) = (verifier.clone(), self.clock.now().await);
        let (generations, ledger) = (self.keys.accepted(), self.ledger.clone());
        let worker = self.workers.clone().acquire_owned().await.map_err(|_| Refusal::Busy)?;
        let verified = nym_io::runtime::spawn_blocking(move || -> Result<_, Refusal> {
            let _worker = worker;
            let mut data = CredentialSpendingData::from_bytes(&bytes).map_err(Rejection::InvalidTicket)?;
            data.payment.check_shape().map_err(Rejection::InvalidTicket)?;
            let serial = data.payment.serial_numbers().first().copied().ok_or(Refusal::Spent)?;
            let receipt = payer.receipt(&data.pay_info);
            // A client that has lost the answer gets it also on another day, and while the quorum's keys are not known.
            let is_repeated = ledger.lock().ticket(&serial).is_some_and(|known| known.receipt == Some(receipt));
            if !is_repeated {
                let usable = generations.iter().filter(|generation| generation.is_usable_at(now));
                let keys: BTreeMap<u64, Arc<PreparedKey>> =
                    usable.map(|generation| (generation.epoch_id, generation.master().clone())).collect();
                // Whether it was here before is found out when it is stored.
                data = verifier.accept(data, now, &keys, &mut SpentTicketsInMemory::default(), &mut OsRng)?.data;
            }
            Ok(Payment { data, bytes, serial, receipt, is_repeated })
        });
        verified.await.unwrap_or(Err(Refusal::Busy))
    }

    async fn is_suspect(&self, serial: &SerialNumber) -> bool {
        let deadline = (*self.spent_deadline.lock()).max(Instant::now() + Duration::from_millis(1));
        drop(timeout_at(deadline, self.refreshing.lock()).await);
        self.spent.is_suspect(serial)
    }

    /// Has signers say whether a ticket was spent elsewhere, before anything is given for it.
    async fn settle(&self, data: &CredentialSpendingData) -> Result<(), Refusal> {
        let generations = self.keys.accepted();
        let generation = generations.iter().find(|generation| generation.epoch_id == data.epoch_id);
        let generation = generation.ok_or(Refusal::Unsettled)?;
        let mut answers: FuturesUnordered<_> =
            generation.signers.iter().map(|signer| self.provider.present(data.clone(), signer)).collect();
        let (mut accepted, mut refused) = (0, 0);
        while let Some(answer) = answers.next().await {
            match answer {
                Ok(answer) if answer.is_on_record() => accepted += 1,
                Ok(answer) if !answer.is_too_late() => refused += 1,
                _ => {}
            }
            if accepted >= generation.threshold {
                return Ok(());
            }
            if refused + generation.threshold > generation.signers.len() {
                return Err(Refusal::Spent);
            }
        }
        Err(Refusal::Unsettled)
    }

    /// Follows what is spent at other gateways.
    pub(crate) async fn follow_spent_tickets(self: Arc<Self>) {
        let (mut keys, mut spent) = (self.keys.subscribe(), self.spent.clone());
        while idle(keys.wait_for(|generations| !generations.is_empty())).await.is_ok() {
            if let (Some(current), Ok(today)) = (self.keys.accepted().first(), self.clock.today().await) {
                *self.spent_deadline.lock() = Instant::now() + SPENT_TIMEOUT;
                let refreshing = self.refreshing.lock().await;
                let refreshed = spent.refresh(&self.provider, &current.signers, today).await;
                drop(refreshing);
                // Upstream's signers publish no such list.
                if let Err(error) = refreshed
                    && !self.is_on_upstream().await.unwrap_or(false)
                {
                    tracing::warn!(%error, "cannot fetch the spent tickets from any signer");
                }
            }
            sleep(if spent.is_loading() { SPENT_LOADING_INTERVAL } else { SPENT_INTERVAL }).await;
        }
    }
}
