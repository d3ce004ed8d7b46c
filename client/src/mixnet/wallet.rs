//! What a client pays its gateway with (3.9).

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use nym_credential_storage::Purse;
use nym_credential_storage::error::StorageError;
use nym_net::Route;
use nym_network::NymNetworkDetails;
use nym_node_requests::GatewayMessage;
use nym_ticketbooks::{Answer, Fate, Payer, PaymentError, Stop, Wallet, ticket_limit};
use nyxd_client::machine_time;
use tokio::sync::{Mutex, OnceCell};
use tokio::time::Instant;

use super::gateway::Account;
use crate::bandwidth::TicketType;
use crate::error::{GatewayClientError, GatewayResult};

const HOP: TicketType = TicketType::V1MixnetEntry;
/// A gateway may have closed the connection during a payment that has taken this long, as one after a check with the signers can.
const SLOW_PAYMENT: Duration = Duration::from_secs(15);

/// Payments for one gateway. The rules are those of the [`Payer`].
#[derive(Debug)]
pub(super) struct GatewayWallet {
    purse: Purse,
    network: NymNetworkDetails,
    route: Route,
    /// The first payment opens it.
    wallet: OnceCell<Wallet>,
    payer: Mutex<Payer>,
    may_retry: AtomicBool,
    /// The client's own count of bytes, since this time of the machine.
    sent: AtomicU64,
    began: i64,
}

impl GatewayWallet {
    pub(super) fn new(purse: Purse, account: &Account, network: NymNetworkDetails, route: &Route) -> Self {
        Self {
            purse,
            network,
            route: route.clone(),
            wallet: OnceCell::new(),
            payer: Mutex::new(Payer::new(HOP, account.gateway.identity.to_bytes(), account.client_key())),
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
    pub(super) async fn barred(purse: &Purse, network: &NymNetworkDetails, route: &Route) -> Vec<Vec<u8>> {
        let Ok(store) = purse.store().await else { return Vec::new() };
        Wallet::new(store.clone(), network.clone().into(), route).barred_gateways(HOP).await.unwrap_or_default()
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
        let payment = self.elsewhere(async |this| this.next_payment().await).await;
        self.may_retry.store(payment.is_ok() && began.elapsed() >= SLOW_PAYMENT, Ordering::Relaxed);
        payment
    }

    /// Takes the gateway's answer to the last payment.
    pub(super) async fn settle(self: &Arc<Self>, answer: Answer) -> GatewayResult<Fate> {
        self.elsewhere(async move |this| {
            let mut payer = this.payer.lock().await;
            Ok(this.purse.settle(this.wallet().await?, &mut payer, answer).await?)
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

    async fn wallet(&self) -> GatewayResult<&Wallet> {
        let store = self.purse.store().await?;
        Ok(self.wallet.get_or_init(async || Wallet::new(store.clone(), self.network.clone().into(), &self.route)).await)
    }

    /// Packets go on while a ticket is computed and the disk is waited for.
    async fn elsewhere<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl AsyncFnOnce(&Self) -> GatewayResult<T> + Send + 'static,
    ) -> GatewayResult<T> {
        let this = self.clone();
        crate::bandwidth::elsewhere(async move || work(&this).await)
            .await
            .ok_or(GatewayClientError::MixnetMsgSenderFailedToSend)?
    }

    async fn next_payment(&self) -> GatewayResult<Vec<u8>> {
        let mut payer = self.payer.lock().await;
        let running = Duration::from_secs(machine_time().abs_diff(self.began));
        // A gateway may charge twice what the packets cost.
        let limit = ticket_limit(2 * self.sent.load(Ordering::Relaxed), payer.worth(), running);
        let has_budget = payer.tickets() < limit;
        let wallet = self.wallet().await?;
        match Box::pin(payer.prepare(wallet, has_budget)).await {
            Err(PaymentError::Stopped(stop @ (Stop::Budget | Stop::Pause))) => {
                return Err(GatewayClientError::GatewayError(stop.to_string()));
            }
            prepared => prepared.map_err(StorageError::from)?,
        };
        Ok(Box::pin(self.purse.payment(wallet, &mut payer)).await?.to_bytes())
    }
}
