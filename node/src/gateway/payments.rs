//! Taking tickets for bandwidth, and being paid for them (6.2, 6.3).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::join_all;
use nym_api_requests::ecash::UNKNOWN_TICKETS;
use nym_api_requests::provider::Payout;
use nym_api_requests::quorum::Signer;
use nym_api_requests::{ClientError, Clock, KeyGeneration, ProviderClient, ProviderError, SpentTickets};
use nym_ecash::verifier::{PaymentVerifier, Rejection, Rules, SpentTicketsInMemory};
use nym_ecash::{CoinIndexProof, CredentialSpendingData, EcashDay, PreparedKey, SerialNumber};
use nym_node_requests::{GatewayMessage, TypedError};
use nym_packets::Identity;
use nyxd_client::Ledger;
use parking_lot::Mutex;
use rand::rngs::OsRng;
use tokio::sync::{Notify, Semaphore};
use tokio::time::{sleep, timeout};

use super::clients::Clients;
use super::payer::Payer;
use super::session::Reaction;
use super::store::{Item, Store};
use super::tickets::{Stage, Ticket, Tickets};
use crate::config;
use crate::vpn::peers::Peers;
use crate::vpn::registry::Unserved;

/// Payments that are verified or wait for it; more are refused.
const MOST_WAITING: usize = 256;
/// What is taken back for a ticket that was spent before, as many times what it was worth.
const PENALTY: i64 = 10;
/// Between two looks at the quorum's list of spent tickets.
const REST: Duration = Duration::from_secs(30);
/// Between two looks at the quorum's keys, unless a payment is made with one that is not known.
const REFRESH: Duration = Duration::from_secs(600);
/// Between two looks for the sake of such payments.
const FRESH: Duration = Duration::from_secs(1);
/// For the chain to tell its time: tickets wait meanwhile.
const BLOCK_PATIENCE: Duration = Duration::from_secs(5);
/// Between two tries to have tickets confirmed and paid. Each is twice as long as the last.
const PAUSES: [Duration; 2] = [Duration::from_millis(250), Duration::from_secs(300)];

/// Why a payment is not taken.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Refusal {
    #[error("{0}")]
    Unserved(#[from] Unserved),
    #[error("{0}")]
    Rejected(#[from] Rejection),
    #[error("the ticket was spent before")]
    Spent,
    #[error("the ticket may have been spent before, and the signers do not answer: try again later")]
    Unsettled,
    #[error("too many pay at once: try again in a few seconds")]
    Busy,
    #[error("the gateway cannot store anything: try another")]
    Storage,
}

/// The gateway as a provider of bandwidth.
pub(crate) struct Payments {
    pub(crate) clients: Arc<Clients>,
    pub(crate) tickets: Arc<Tickets>,
    pub(crate) store: Store,
    peers: Option<Arc<Peers>>,
    provider: ProviderClient,
    verifier: PaymentVerifier,
    clock: Clock,
    /// Those in service first.
    keys: Mutex<Arc<Vec<KeyGeneration>>>,
    /// When the last reading of them began. Locked meanwhile: who relies on that reading has to wait for its result.
    keys_read: tokio::sync::Mutex<Option<Instant>>,
    spent: tokio::sync::Mutex<SpentTickets>,
    waiting: Semaphore,
    /// Half of the processors: the others are for packets.
    workers: Arc<Semaphore>,
    news: Notify,
}

impl Payments {
    pub(crate) fn new(
        provider: ProviderClient,
        settings: &config::Tickets,
        (store, clients, tickets): (Store, Arc<Clients>, Arc<Tickets>),
        peers: Option<Arc<Peers>>,
    ) -> Self {
        // Tickets are remembered for longer than their date counts. So a payment may come late: its client sends it again
        // if the answer was lost.
        let rules = Rules {
            window: None,
            yesterday_at_night: true,
            coin_index_proof: match settings.accept_payments_without_coin_index_proof {
                true => CoinIndexProof::OptionalForOldClients,
                false => CoinIndexProof::Required,
            },
            ..Rules::gateway(provider.identity())
        };
        let clock = match settings.chain_time {
            true => Clock::of_chain(Arc::new(settings.quorum.ecash.ledger().clone())),
            false => Clock::system(),
        };
        let processors = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
        Self {
            clients,
            tickets,
            store,
            peers,
            provider,
            verifier: PaymentVerifier::new(rules),
            clock,
            keys: Mutex::new(Arc::new(settings.known_keys.clone())),
            keys_read: tokio::sync::Mutex::default(),
            spent: tokio::sync::Mutex::default(),
            waiting: Semaphore::new(MOST_WAITING),
            workers: Arc::new(Semaphore::new(processors.div_ceil(2))),
            news: Notify::new(),
        }
    }

    /// Takes a payment of a client and gives it the bandwidth. Both are on disk before the answer.
    pub(crate) async fn accept(&self, client: Identity, payment: Vec<u8>) -> Reaction {
        let taken = self.take(Payer::Client(self.clients.clone(), client), payment).await;
        match taken.map(|()| self.clients.bandwidth(client, crate::unix_time())) {
            Ok(available_total) => GatewayMessage::Bandwidth { available_total, upgrade_mode: false }.into(),
            Err(Refusal::Spent) => GatewayMessage::TypedError { error: TypedError::TicketReplay }.into(),
            Err(refusal) => Reaction::refusal(refusal.to_string()),
        }
    }

    /// The same for any payer. It has to run to its end.
    pub(crate) async fn take(&self, payer: Payer, payment: Vec<u8>) -> Result<(), Refusal> {
        let mut verified = self.verify(payment.clone()).await;
        // The quorum may have new keys since the last look, which may have been a moment ago.
        if matches!(verified, Err(Refusal::Rejected(Rejection::UnknownEpoch(_)))) {
            let age = self.keys_read.lock().await.map_or(FRESH, |read| read.elapsed());
            sleep(FRESH.saturating_sub(age)).await;
            self.learn_keys(FRESH).await;
            verified = self.verify(payment.clone()).await;
        }
        let (data, is_repeated) = verified?;
        let serial = data.payment.serial_numbers().first().copied().ok_or(Refusal::Spent)?;
        let bandwidth = payer.worth(data.payment.ticket_type().map_err(Rejection::InvalidTicket)?)?;
        let mut ticket = Ticket {
            client: payer.key(),
            payment,
            bandwidth,
            epoch: data.epoch_id,
            spent: data.spend_date,
            accepted: BTreeSet::new(),
            refused: BTreeSet::new(),
            stage: Stage::Taken,
            is_of_peer: matches!(payer, Payer::Peer(..)),
        };
        if self.tickets.record(&serial).is_none() && self.is_suspect(&serial).await {
            self.settle(data, &mut ticket).await?;
        }
        payer.exchange(serial, ticket, is_repeated, self.tickets.clone(), &self.store).await?;
        self.news.notify_one();
        Ok(())
    }

    /// Also tells whether it is on record, and was not verified again.
    async fn verify(&self, payment: Vec<u8>) -> Result<(CredentialSpendingData, bool), Refusal> {
        let _place = self.waiting.try_acquire().map_err(|_| Refusal::Busy)?;
        let worker = self.workers.clone().acquire_owned().await.map_err(|_| Refusal::Busy)?;
        let (verifier, now) = (self.verifier.clone(), self.clock.now().await);
        let (generations, tickets) = (self.generations(), self.tickets.clone());
        let verified = tokio::task::spawn_blocking(move || -> Result<_, Refusal> {
            let _worker = worker;
            let usable = generations.iter().filter(|generation| generation.is_usable_at(now));
            let keys: BTreeMap<u64, Arc<PreparedKey>> =
                usable.map(|generation| (generation.epoch_id, generation.master().clone())).collect();
            let data = CredentialSpendingData::from_bytes(&payment).map_err(Rejection::InvalidTicket)?;
            // Who has lost the answer gets it also on another day, and while the quorum's keys are not known.
            let known = data.payment.serial_numbers().first().and_then(|serial| tickets.record(serial));
            if known.is_some_and(|known| known.payment == payment) {
                return Ok((data, true));
            }
            // Whether it was here before is found out when it is stored.
            Ok((verifier.accept(data, now, &keys, &mut SpentTicketsInMemory::default(), &mut OsRng)?.data, false))
        });
        verified.await.unwrap_or(Err(Refusal::Busy))
    }

    async fn is_suspect(&self, serial: &SerialNumber) -> bool {
        // Who pays does not wait while a signer is slow to tell what was spent.
        let spent = timeout(FRESH, self.spent.lock()).await;
        spent.is_ok_and(|spent| spent.is_suspect(serial))
    }

    /// Has signers say whether a ticket was spent elsewhere, before anything is given for it.
    async fn settle(&self, data: CredentialSpendingData, ticket: &mut Ticket) -> Result<(), Refusal> {
        let generations = self.generations();
        let generation = generations.iter().find(|generation| generation.epoch_id == ticket.epoch);
        let generation = generation.ok_or(Refusal::Unsettled)?;
        let present = |signer| self.provider.present(data.clone(), signer);
        let answers = join_all(generation.signers.iter().map(present)).await;
        for (signer, answer) in generation.signers.iter().zip(answers) {
            let Some(answer) = answer.ok().filter(|answer| !answer.is_too_late()) else { continue };
            let names = if answer.is_on_record() { &mut ticket.accepted } else { &mut ticket.refused };
            names.insert(signer.owner.clone());
        }
        if ticket.accepted.len() >= generation.threshold {
            ticket.stage = Stage::Confirmed;
            Ok(())
        } else if ticket.refused.len() + generation.threshold > generation.signers.len() {
            Err(Refusal::Spent)
        } else {
            Err(Refusal::Unsettled)
        }
    }

    /// Follows the quorum's keys, and what is spent at other gateways, for ever.
    pub(crate) async fn follow(self: Arc<Self>) {
        loop {
            self.learn_keys(REFRESH).await;
            if let (Some(current), Ok(today)) = (self.generations().first(), self.clock.today().await) {
                let refreshed = self.spent.lock().await.refresh(&self.provider, &current.signers, today).await;
                if let Err(error) = refreshed {
                    tracing::warn!(%error, "cannot fetch the spent tickets from any signer");
                }
            }
            sleep(REST).await;
        }
    }

    /// Has tickets confirmed and paid, for ever.
    pub(crate) async fn collect(self: Arc<Self>) {
        let [shortest, longest] = PAUSES;
        let (mut pause, mut agreed) = (shortest, None);
        loop {
            self.grow_old(&mut agreed).await;
            let is_confirmed = self.confirm().await;
            let is_paid = self.redeem().await.unwrap_or_else(|error| {
                tracing::warn!(%error, "tickets are not redeemed yet");
                false
            });
            tokio::select! {
                () = self.news.notified() => pause = shortest,
                () = sleep(if is_confirmed && is_paid { longest } else { pause }) => pause = longest.min(pause * 2),
            }
        }
    }

    /// Shows every signer the tickets that it does not know. False if some remain.
    async fn confirm(&self) -> bool {
        let (generations, Ok(today)) = (self.generations(), self.clock.today().await) else { return false };
        let signers = generations.iter().flat_map(|generation| {
            generation.signers.iter().map(move |signer| self.confirm_by(signer, generation, today))
        });
        join_all(signers).await.into_iter().all(|is_done| is_done)
    }

    async fn confirm_by(&self, signer: &Signer, generation: &KeyGeneration, today: EcashDay) -> bool {
        let mut is_done = true;
        for (serial, payment) in self.tickets.unseen_by(&signer.owner, generation.epoch_id, today) {
            let decoded = tokio::task::spawn_blocking(move || CredentialSpendingData::from_bytes(&payment)).await;
            let Ok(Ok(data)) = decoded else { continue };
            match self.provider.present(data, signer).await {
                // Its day is over, by that signer's clock.
                Ok(answer) if answer.is_too_late() => is_done = false,
                Ok(answer) => self.note(&serial, signer, answer.is_on_record(), generation).await,
                Err(error) => {
                    tracing::debug!(%error, signer = signer.owner, "a ticket is not confirmed");
                    is_done = false;
                    // One that refuses a ticket may take the next; one that is away takes none.
                    if !matches!(error, ProviderError::Signer(ClientError::Server(_))) {
                        break;
                    }
                }
            }
        }
        is_done
    }

    async fn note(&self, serial: &SerialNumber, signer: &Signer, is_accepted: bool, generation: &KeyGeneration) {
        let (needed, signers) = (generation.threshold, generation.signers.len());
        let mut items = vec![Item::Ticket(*serial)];
        match self.tickets.note(serial, &signer.owner, is_accepted, needed, signers) {
            // No more than it gave: anybody who knows a peer's key can pay for it, and a cheat takes a new key anyway.
            Some(void) if void.is_of_peer => {
                tracing::warn!("double-spent ticket: revoking the VPN peer's bandwidth");
                self.peers.iter().for_each(|peers| peers.take_back(void.client, void.bandwidth.unsigned_abs()));
            }
            Some(void) => {
                let client = bs58::encode(void.client).into_string();
                tracing::warn!(client, "double-spent ticket: revoking the client's bandwidth");
                self.clients.take_back(void.client, void.bandwidth.saturating_mul(PENALTY));
                items.push(Item::Client(void.client));
            }
            None => {}
        }
        self.store.write(items).await;
    }

    /// Asks for the payment of confirmed tickets. False while it is under way.
    async fn redeem(&self) -> Result<bool, nyxd_client::ClientError> {
        let generations = self.generations();
        let Some(current) = generations.first() else { return Ok(true) };
        let now = self.clock.now().await;
        let batch = self.tickets.batch(current.threshold, now, &mut OsRng);
        if batch.is_empty() {
            return Ok(true);
        }
        let items = || batch.iter().copied().map(Item::Ticket).collect();
        self.store.write(items()).await;
        let request = match self.provider.request_payout(batch.iter().map(|serial| serial.to_vec()).collect()).await? {
            Payout::Paid(paid) => {
                tracing::info!(tickets = batch.len(), amount = %paid.amount, "tickets redeemed");
                self.tickets.paid(&batch, now);
                self.store.write(items()).await;
                return Ok(true);
            }
            Payout::Asked(request) => request,
        };
        let answers = self.provider.ask_for_votes(request, &current.signers).await?;
        for (signer, answer) in current.signers.iter().zip(answers) {
            let Err(error) = answer else { continue };
            tracing::info!(%error, signer = signer.owner, "a signer did not vote for the ticket redemption");
            let Some(refusal) = error.server() else { continue };
            if let Some(unknown) = refusal.message.split("; ").find(|flaw| flaw.starts_with(UNKNOWN_TICKETS)) {
                let is_unknown = |serial: &SerialNumber| unknown.contains(&bs58::encode(serial).into_string());
                self.tickets.leave_out(&signer.owner, is_unknown, current.threshold);
            }
        }
        Ok(false)
    }

    /// `agreed` is the last day that the chain has reached as well. By a clock that jumps ahead tickets would be given up unpaid, and
    /// taken once more when it is put right.
    async fn grow_old(&self, agreed: &mut Option<EcashDay>) {
        let (now, Ok(today)) = (self.clock.now().await, self.clock.today().await) else { return };
        if *agreed != Some(today) {
            let block = timeout(BLOCK_PATIENCE, Ledger::latest_block(self.provider.quorum().ecash.ledger())).await;
            if !matches!(block, Ok(Ok(block)) if block.time >= u64::from(today.timestamp())) {
                return;
            }
            *agreed = Some(today);
        }
        let (lost, changed) = self.tickets.grow_old(now, today);
        if lost > 0 {
            tracing::error!(
                lost,
                "tickets expired unpaid: too few signers confirmed them or voted for their redemption in time"
            );
        }
        if !changed.is_empty() {
            self.store.write(changed.into_iter().map(Item::Ticket).collect()).await;
        }
    }

    fn generations(&self) -> Arc<Vec<KeyGeneration>> {
        self.keys.lock().clone()
    }

    /// Reads the quorum's keys, unless that was done within `age`.
    async fn learn_keys(&self, age: Duration) {
        let (asked, age) = (Instant::now(), if self.generations().is_empty() { FRESH } else { age });
        let mut read = self.keys_read.lock().await;
        if read.is_some_and(|read| asked.saturating_duration_since(read) < age) {
            return;
        }
        *read = Some(Instant::now());
        match self.provider.key_generations().await {
            Ok(generations) => *self.keys.lock() = Arc::new(generations),
            Err(error) => tracing::debug!(%error, "cannot fetch the quorum's verification keys"),
        }
    }
}
