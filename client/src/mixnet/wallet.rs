//! What a client pays its gateway with (3.9).

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use nym_credential_storage::Purse;
use nym_network::{Network, NymNetworkDetails};
use nym_ticketbooks::{Buyer, HttpApis};
use nyxd_client::{Config, QueryClient, QuorumContracts, chain_time, machine_time};
use tokio::time::timeout;

use crate::bandwidth::TicketType;
use crate::error::{GatewayClientError, GatewayResult};

const TYPE: TicketType = TicketType::V1MixnetEntry;
/// Tickets in a row for which a gateway gives nothing, after which it gets no more.
const MOST_IN_VAIN: u32 = 3;
/// How often a payment is made again at once that the gateway refuses for reasons of its own.
const MOST_REFUSALS: u32 = 3;
const PATIENCE: Duration = Duration::from_secs(5);

/// Payments for one gateway.
#[derive(Debug)]
pub(super) struct Wallet {
    purse: Purse,
    gateway: [u8; 32],
    /// Tells the date, which test networks may have moved.
    chain: Option<QueryClient>,
    /// The way to the signers, for a ticketbook that came without its public data.
    quorum: Option<QuorumContracts<QueryClient>>,
    refusals: AtomicU32,
    in_vain: AtomicU32,
}

impl Wallet {
    pub(super) fn new(purse: Purse, gateway: [u8; 32], network: NymNetworkDetails) -> Self {
        let network = Network::from(network);
        let chain = Config::from_network(&network).and_then(QueryClient::connect).ok();
        let quorum = chain.clone().and_then(|chain| QuorumContracts::of(&network, chain).ok());
        Self { purse, gateway, chain, quorum, refusals: AtomicU32::new(0), in_vain: AtomicU32::new(0) }
    }

    /// A payment with one ticket, the last one again until the gateway has answered it.
    ///
    /// # Errors
    /// [`GatewayClientError::BandwidthControllerError`] without tickets, [`GatewayClientError::GatewayError`] if the gateway gives nothing for them.
    pub(super) async fn payment(self: &Arc<Self>) -> GatewayResult<Vec<u8>> {
        self.elsewhere(async |wallet| wallet.next_payment().await).await
    }

    /// The gateway has answered the last payment, and the client has enough now or not.
    pub(super) async fn answered(self: &Arc<Self>, has_enough: bool) -> GatewayResult<()> {
        let in_vain = if has_enough { 0 } else { self.in_vain.load(Ordering::Relaxed) + 1 };
        self.in_vain.store(in_vain, Ordering::Relaxed);
        self.refusals.store(0, Ordering::Relaxed);
        self.elsewhere(async |wallet| Ok(wallet.purse.answered(TYPE, &wallet.gateway).await?)).await
    }

    /// The gateway has not taken the last payment, and may do so later.
    pub(super) fn refused(&self) {
        self.refusals.fetch_add(1, Ordering::Relaxed);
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
        if self.refusals.load(Ordering::Relaxed) >= MOST_REFUSALS {
            self.refusals.store(0, Ordering::Relaxed);
            let reason = "it does not take the ticket: choose another one, or try again later".to_owned();
            return Err(GatewayClientError::GatewayError(reason));
        }
        let store = self.purse.store().await?;
        let fetch = async |epoch_id, expiration| match (self.quorum.clone(), HttpApis::new(PATIENCE)) {
            (Some(QuorumContracts { ecash, dkg, .. }), Ok(apis)) => {
                Buyer::new(store.clone(), ecash, dkg, apis).fetch_public_data_of(epoch_id, expiration).await
            }
            // The payment then says what is missing.
            _ => Ok(()),
        };
        Ok(self.purse.payment(TYPE, &self.gateway, self.now().await, fetch).await?)
    }

    async fn now(&self) -> i64 {
        let Some(chain) = &self.chain else { return machine_time() };
        let now = timeout(PATIENCE, chain_time(chain)).await;
        now.ok().and_then(Result::ok).unwrap_or_else(machine_time)
    }
}
