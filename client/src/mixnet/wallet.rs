//! What a client pays its gateway with (3.9).

use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use nym_credential_storage::Purse;
use nym_ecash::EcashDay;
use nym_network::{Network, NymNetworkDetails};
use nym_node_requests::GatewayMessage;
use nym_ticketbooks::internals::{TicketStatus, has_failed_check, note_refusal, retry_at_random_times, retry_check};
use nym_ticketbooks::{Buyer, HttpApis};
use nym_topology::internals::{EntryGateway, is_development};
use nyxd_client::internals::timing_warning;
use nyxd_client::{QueryClient, QuorumContracts, chain_time, machine_time};
use tokio::time::{Instant, timeout};

use crate::bandwidth::TicketType;
use crate::error::{GatewayClientError, GatewayResult};

const TYPE: TicketType = TicketType::V1MixnetEntry;
/// Tickets in a row for which a gateway gives nothing, after which it gets no more.
const MOST_IN_VAIN: u32 = 3;
/// How often a payment is made again at once that the gateway refuses for reasons of its own.
const MOST_REFUSALS: u32 = 3;
/// Tickets that a gateway gets whatever was sent. It gets one more each day, because bandwidth expires, and twice what the packets cost.
const ADVANCE: u64 = 4;
const PATIENCE: Duration = Duration::from_secs(5);
/// A gateway may have closed the connection during a payment that has taken this long, as one after a check with the signers can.
const SLOW_PAYMENT: Duration = Duration::from_secs(15);
const SECONDS_PER_DAY: i64 = nym_io::clock::SECONDS_PER_DAY.cast_signed();

/// Payments for one gateway.
#[derive(Debug)]
pub(super) struct Wallet {
    purse: Purse,
    gateway: [u8; 32],
    /// Tells the date of a local network, which may have moved it. Another chain would learn who is about to show a ticket.
    chain: Option<QueryClient>,
    /// The way to the signers, for their lists of spent tickets and for missing public data.
    quorum: Option<QuorumContracts<QueryClient>>,
    /// Tells whether a ticket was spent, so that no signer has to be contacted.
    entry: Option<EntryGateway>,
    skips_queries: bool,
    is_retrying_check: AtomicBool,
    refusals: AtomicU32,
    in_vain: AtomicU32,
    may_retry: AtomicBool,
    /// The client's own count of tickets and bytes, since this time of the machine.
    paid: AtomicU64,
    sent: AtomicU64,
    began: i64,
}

impl Wallet {
    pub(super) fn new(purse: Purse, gateway: [u8; 32], network: NymNetworkDetails) -> Self {
        let network = Network::from(network);
        let chain = QueryClient::from_network(&network).ok();
        let quorum = chain.clone().and_then(|chain| QuorumContracts::of(&network, chain).ok());
        Self {
            purse,
            gateway,
            chain: chain.filter(|_| is_development(&network.details)),
            entry: None,
            skips_queries: false,
            is_retrying_check: AtomicBool::new(false),
            quorum,
            refusals: AtomicU32::new(0),
            in_vain: AtomicU32::new(0),
            may_retry: AtomicBool::new(false),
            paid: AtomicU64::new(0),
            sent: AtomicU64::new(0),
            began: machine_time(),
        }
    }

    pub(super) fn screened_by(self, entry: Option<EntryGateway>, skips_queries: bool) -> Self {
        Self { entry, skips_queries, ..self }
    }

    /// The gateway has been given a packet of this length.
    pub(super) fn count(&self, bytes: usize) {
        self.sent.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    /// A payment with one ticket, the last one again until the gateway has answered it.
    ///
    /// # Errors
    /// [`GatewayClientError::BandwidthControllerError`] without tickets, [`GatewayClientError::GatewayError`] if the gateway gives nothing for them.
    pub(super) async fn payment(self: &Arc<Self>) -> GatewayResult<Vec<u8>> {
        let pay = self.elsewhere(async |wallet| Ok((wallet.next_payment().await, wallet.purse.store().await?.clone())));
        let began = Instant::now();
        let (payment, store) = pay.await?;
        self.may_retry.store(payment.is_ok() && began.elapsed() >= SLOW_PAYMENT, Ordering::Relaxed);
        if has_failed_check(&store) && !self.is_retrying_check.swap(true, Ordering::Relaxed) {
            let wallet = Arc::downgrade(self);
            tokio::spawn(retry_at_random_times(&store, move || Self::retry_check(wallet.clone())));
        }
        payment
    }

    /// The gateway has answered the last payment, and the client has enough now or not.
    pub(super) async fn answered(self: &Arc<Self>, has_enough: bool) -> GatewayResult<()> {
        let in_vain = if has_enough { 0 } else { self.in_vain.load(Ordering::Relaxed) + 1 };
        self.in_vain.store(in_vain, Ordering::Relaxed);
        self.refusals.store(0, Ordering::Relaxed);
        self.paid.fetch_add(1, Ordering::Relaxed);
        self.elsewhere(async move |wallet| {
            if !has_enough {
                // Another copy of the store may have been used since the last check.
                wallet.purse.store().await?.reset_spent_check().await;
            }
            Ok(wallet.purse.answered(TYPE, &wallet.gateway).await?)
        })
        .await
    }

    /// The gateway calls the last ticket spent. It may lie, so the client goes on unless its store is an unchecked copy.
    pub(super) async fn replayed(self: &Arc<Self>) {
        tracing::warn!(
            "the gateway reports a ticket as already spent; trying the next one. Never use two copies of a ticketbook at once"
        );
        let noted = self.elsewhere(async |wallet| Ok(note_refusal(wallet.purse.store().await?).await)).await;
        if let Ok(Err(error)) = noted {
            tracing::warn!(%error, "cannot record the refusal");
        }
    }

    /// The gateway has answered the last payment with this error. The ticket stays reserved for it, unless the refusal is final
    /// and the ticket is of an earlier day.
    pub(super) async fn refused(self: &Arc<Self>, message: &str) -> GatewayResult<()> {
        self.refusals.fetch_add(1, Ordering::Relaxed);
        let is_final = GatewayMessage::Error { message: message.to_owned() }.postponement().is_none();
        let is_dropped =
            is_final && self.elsewhere(async |wallet| Ok(wallet.purse.refused(TYPE, &wallet.gateway).await?)).await?;
        self.may_retry.store(is_dropped, Ordering::Relaxed);
        Ok(())
    }

    /// Whether a failed payment may succeed on a new connection, because it was slow or its ticket was too old.
    pub(super) fn may_retry(&self) -> bool {
        self.may_retry.load(Ordering::Relaxed)
    }

    /// Checks a copied store with the signers, if that has failed before a payment.
    async fn retry_check(wallet: Weak<Self>) -> bool {
        let Some(wallet) = wallet.upgrade() else { return true };
        let retry = wallet.elsewhere(async |wallet| {
            let (Some(buyer), Ok(today)) = (wallet.buyer().await?, EcashDay::containing(wallet.now().await)) else {
                return Ok(true);
            };
            Ok(Box::pin(retry_check(&buyer, today)).await.unwrap_or(false))
        });
        let is_done = retry.await.unwrap_or(false);
        wallet.is_retrying_check.store(!is_done, Ordering::Relaxed);
        is_done
    }

    /// `None` if the network names no quorum.
    async fn buyer(&self) -> GatewayResult<Option<Buyer<QueryClient, HttpApis>>> {
        let (Some(QuorumContracts { ecash, dkg, .. }), Ok(apis)) = (self.quorum.clone(), HttpApis::new(PATIENCE))
        else {
            return Ok(None);
        };
        Ok(Some(Buyer::new(self.purse.store().await?.clone(), ecash, dkg, apis)))
    }

    /// Packets go on while a ticket is computed and the disk is waited for.
    async fn elsewhere<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl AsyncFnOnce(&Self) -> GatewayResult<T> + Send + 'static,
    ) -> GatewayResult<T> {
        let wallet = self.clone();
        crate::bandwidth::elsewhere(async move || work(&wallet).await)
            .await
            .ok_or(GatewayClientError::MixnetMsgSenderFailedToSend)?
    }

    async fn next_payment(&self) -> GatewayResult<Vec<u8>> {
        if self.in_vain.load(Ordering::Relaxed) >= MOST_IN_VAIN {
            let reason = format!(
                "it granted no bandwidth for {MOST_IN_VAIN} tickets: if their ticketbook is a copy, they were spent before, and it \
                 must not be used any more; else choose another gateway"
            );
            return Err(GatewayClientError::GatewayError(reason));
        }
        let days = machine_time().abs_diff(self.began) / SECONDS_PER_DAY.unsigned_abs();
        if self.paid.load(Ordering::Relaxed)
            >= ADVANCE + days + 2 * self.sent.load(Ordering::Relaxed) / TYPE.bandwidth()
        {
            let reason = "it demands far more tickets than the packets sent have cost: choose another gateway";
            return Err(GatewayClientError::GatewayError(reason.to_owned()));
        }
        if self.refusals.load(Ordering::Relaxed) >= MOST_REFUSALS {
            self.refusals.store(0, Ordering::Relaxed);
            let reason = "it does not take the ticket, which stays reserved for it: try again later".to_owned();
            return Err(GatewayClientError::GatewayError(reason));
        }
        let now = self.now().await;
        let Some(buyer) = self.buyer().await? else {
            // The payment then says what is missing.
            return Ok(self.purse.payment(TYPE, &self.gateway, now, async |_, _| Ok(())).await?);
        };
        let query = async |ticket| match &self.entry {
            Some(entry) if !self.skips_queries => entry.ticket_status(ticket).await,
            _ => TicketStatus::Unknown,
        };
        let payment = Box::pin(self.purse.screened_payment(&buyer, (TYPE, &self.gateway), now, query)).await?;
        // Neither a development network nor a monitor's probe has anything to hide.
        if let Some(warning) = timing_warning().filter(|_| self.chain.is_none() && self.entry.is_some()) {
            tracing::warn!("{warning}");
        }
        Ok(payment)
    }

    async fn now(&self) -> i64 {
        let Some(chain) = &self.chain else { return machine_time() };
        let now = timeout(PATIENCE, chain_time(chain)).await;
        // Upstream's gateways allow 30 s of difference from their own clock, so the chain counts only on another day.
        let is_another_day = |now: &i64| now.div_euclid(SECONDS_PER_DAY) != machine_time().div_euclid(SECONDS_PER_DAY);
        now.ok().and_then(Result::ok).filter(is_another_day).unwrap_or_else(machine_time)
    }
}
