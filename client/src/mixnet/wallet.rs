//! What a client pays its gateway with (3.9).

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use nym_credential_storage::Purse;
use nym_credential_storage::error::StorageError;
use nym_ecash::EcashDay;
use nym_net::Route;
use nym_network::{Network, NymNetworkDetails};
use nym_node_requests::GatewayMessage;
use nym_ticketbooks::{Answer, Buyer, Fate, HttpApis, Payer, PaymentError, Stop, barred_gateways, ticket_limit};
use nym_topology::is_development;
use nyxd_client::{QueryClient, QuorumContracts, chain_time, machine_time};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use super::gateway::Account;
use crate::bandwidth::TicketType;
use crate::error::{GatewayClientError, GatewayResult};

const TYPE: TicketType = TicketType::V1MixnetEntry;
const PATIENCE: Duration = Duration::from_secs(5);
/// A gateway may have closed the connection during a payment that has taken this long, as one after a check with the signers can.
const SLOW_PAYMENT: Duration = Duration::from_secs(15);
const SECONDS_PER_DAY: i64 = nym_io::clock::SECONDS_PER_DAY.cast_signed();

/// Payments for one gateway. The rules are those of the [`Payer`].
#[derive(Debug)]
pub(super) struct Wallet {
    purse: Purse,
    payer: Mutex<Payer>,
    /// Tells the date of a local network, which may have moved it. Another chain would learn who is about to show a ticket.
    chain: Option<QueryClient>,
    /// The way to the signers, for their lists of spent tickets and for missing public data.
    quorum: Option<(QuorumContracts<QueryClient>, HttpApis)>,
    may_retry: AtomicBool,
    /// The client's own count of bytes, since this time of the machine.
    sent: AtomicU64,
    began: i64,
}

impl Wallet {
    pub(super) fn new(purse: Purse, account: &Account, network: NymNetworkDetails, route: &Route) -> Self {
        let network = Network::from(network);
        let chain = QueryClient::from_network_via(&network, route).ok();
        let quorum = chain.clone().and_then(|chain| QuorumContracts::of(&network, chain).ok());
        Self {
            purse,
            payer: Mutex::new(Payer::new(TYPE, account.gateway.identity.to_bytes(), account.client_key())),
            chain: chain.filter(|_| is_development(&network.details)),
            quorum: quorum.zip(HttpApis::new(PATIENCE, route).ok()),
            may_retry: AtomicBool::new(false),
            sent: AtomicU64::new(0),
            began: machine_time(),
        }
    }

    pub(super) fn for_probe(mut self) -> Self {
        self.payer.get_mut().is_monitor = true;
        self
    }

    /// The gateways that get no ticket from this purse today. A store that fails says so at the payment.
    pub(super) async fn barred(purse: &Purse) -> Vec<Vec<u8>> {
        let (Ok(store), Ok(today)) = (purse.store().await, EcashDay::containing(machine_time())) else {
            return Vec::new();
        };
        barred_gateways(store, TYPE, today).await.unwrap_or_default()
    }

    /// The gateway has been given a packet of this length.
    pub(super) fn count(&self, bytes: usize) {
        self.sent.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    /// A payment with one ticket, the last one again until the gateway has answered it.
    ///
    /// # Errors
    /// [`GatewayClientError::BandwidthControllerError`] without tickets or after refusals, [`GatewayClientError::GatewayError`] if
    /// the gateway demands too many or does not take them.
    pub(super) async fn payment(self: &Arc<Self>) -> GatewayResult<Vec<u8>> {
        let began = Instant::now();
        let payment = self.elsewhere(async |wallet| wallet.next_payment().await).await;
        self.may_retry.store(payment.is_ok() && began.elapsed() >= SLOW_PAYMENT, Ordering::Relaxed);
        payment
    }

    /// Takes the gateway's answer to the last payment.
    pub(super) async fn settle(self: &Arc<Self>, answer: Answer) -> GatewayResult<Fate> {
        self.elsewhere(async move |wallet| {
            let mut payer = wallet.payer.lock().await;
            Ok(wallet.purse.settle(&mut payer, answer, wallet.now().await).await?)
        })
        .await
    }

    /// The gateway has answered the last payment with this error, which ends the connection.
    pub(super) async fn refused(self: &Arc<Self>, message: &str) -> GatewayResult<()> {
        let is_postponed = GatewayMessage::Error { message: message.to_owned() }.postponement().is_some();
        let fate = self.settle(if is_postponed { Answer::Postponed } else { Answer::Refused }).await?;
        self.may_retry.store(fate != Fate::Reserved, Ordering::Relaxed);
        Ok(())
    }

    /// Whether a failed payment may succeed on a new connection, because it was slow or the next one has another ticket.
    pub(super) fn may_retry(&self) -> bool {
        self.may_retry.load(Ordering::Relaxed)
    }

    /// `None` if the network names no quorum.
    async fn buyer(&self) -> GatewayResult<Option<Buyer<QueryClient, HttpApis>>> {
        let Some((QuorumContracts { ecash, dkg, .. }, apis)) = self.quorum.clone() else { return Ok(None) };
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
        let mut payer = self.payer.lock().await;
        let running = Duration::from_secs(machine_time().abs_diff(self.began));
        // A gateway may charge twice what the packets cost.
        let limit = ticket_limit(2 * self.sent.load(Ordering::Relaxed), TYPE.bandwidth(), running);
        let has_budget = payer.tickets() < limit;
        let (now, began) = (self.now().await, Instant::now());
        let today = EcashDay::containing(now).map_err(StorageError::from)?;
        let buyer = self.buyer().await?;
        match Box::pin(payer.prepare(self.purse.store().await?, buyer.as_ref(), has_budget, today)).await {
            Err(PaymentError::Stopped(stop @ (Stop::Budget | Stop::Pause))) => {
                return Err(GatewayClientError::GatewayError(stop.to_string()));
            }
            prepared => prepared.map_err(StorageError::from)?,
        };
        // Upstream's gateways refuse a payment whose timestamp is from before a long check.
        let now = now.saturating_add_unsigned(began.elapsed().as_secs());
        Ok(Box::pin(self.purse.prepared_payment(&mut payer, buyer.as_ref(), now)).await?)
    }

    async fn now(&self) -> i64 {
        let Some(chain) = &self.chain else { return machine_time() };
        let now = timeout(PATIENCE, chain_time(chain)).await;
        // Upstream's gateways allow 30 s of difference from their own clock, so the chain counts only on another day.
        let is_another_day = |now: &i64| now.div_euclid(SECONDS_PER_DAY) != machine_time().div_euclid(SECONDS_PER_DAY);
        now.ok().and_then(Result::ok).filter(is_another_day).unwrap_or_else(machine_time)
    }
}
