//! When a client asks its gateway for bandwidth (3.9): for nothing, or with tickets.

use std::sync::Arc;
use std::time::Duration;

use nym_node_requests::{ClientMessage, GatewayMessage, TypedError};
use nym_packets::SessionKey;
use nym_ticketbooks::Answer;
use rand::rngs::OsRng;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::gateway::{Account, Connection};
use super::wallet::GatewayWallet;
use crate::error::{GatewayClientError, GatewayResult};

/// Below so many bytes it asks for more.
const LOW: i64 = 40_000_000;
/// Until it looks for tickets again when there were none.
const RETRY: Duration = Duration::from_secs(60);

/// The bandwidth of a connection.
pub(super) struct Bandwidth {
    key: SessionKey,
    /// Without one, bandwidth is claimed for nothing.
    wallet: Option<Arc<GatewayWallet>>,
    stage: Stage,
    /// No request before.
    rest: Instant,
}

enum Stage {
    /// There is enough, or no way to get more.
    Idle,
    /// A ticket takes some time.
    Paying(JoinHandle<GatewayResult<Vec<u8>>>),
    Ready(ClientMessage),
    /// The gateway is to answer.
    Asked,
}

/// Gets bandwidth before packets flow, so that whoever connects hears what is wrong. A client that was there before can
/// receive without any.
pub(super) async fn top_up(
    account: &Account,
    mut connection: Connection,
    wallet: Option<&Arc<GatewayWallet>>,
    is_first: bool,
) -> GatewayResult<Connection> {
    match ask(account, &mut connection, wallet, is_first).await {
        // The gateway has forgotten what it delivered meanwhile: that has to reach the application, which then tries again.
        Err(error) if !connection.early.is_empty() => {
            tracing::warn!(%error, "messages have arrived, but no bandwidth was granted")
        }
        asked => asked?,
    }
    Ok(connection)
}

async fn ask(
    account: &Account,
    connection: &mut Connection,
    wallet: Option<&Arc<GatewayWallet>>,
    is_first: bool,
) -> GatewayResult<()> {
    while connection.bandwidth < LOW {
        let request = match wallet {
            None => ClientMessage::ClaimFreeTestnetBandwidth,
            Some(wallet) => match wallet.payment().await {
                Ok(payment) => credential(&payment, &connection.key),
                Err(error) if !is_first || connection.bandwidth > 0 => {
                    tracing::warn!(%error, "cannot pay the gateway");
                    break;
                }
                Err(error) => return Err(error),
            },
        };
        let answer = account.ask(connection, &request).await;
        match (&answer, wallet) {
            (Ok(GatewayMessage::Bandwidth { available_total, .. }), _) => connection.bandwidth = *available_total,
            (Ok(GatewayMessage::TypedError { error: TypedError::TicketReplay }), Some(wallet)) => {
                wallet.settle(Answer::Spent).await?;
                continue;
            }
            (Ok(_), _) => {
                return Err(GatewayClientError::GatewayError("it did not report the remaining bandwidth".to_owned()));
            }
            (Err(GatewayClientError::GatewayError(message)), Some(wallet)) => wallet.refused(message).await?,
            (Err(_), _) => {}
        }
        answer?;
        let Some(wallet) = wallet else { break };
        wallet.settle(Answer::Accepted).await?;
    }
    Ok(())
}

impl Bandwidth {
    /// After [`top_up`], which has left it with so many bytes.
    pub(super) fn new(key: SessionKey, wallet: Option<Arc<GatewayWallet>>, available: i64) -> Self {
        let rest = if available < LOW { RETRY } else { Duration::ZERO };
        Self { key, wallet, stage: Stage::Idle, rest: Instant::now() + rest }
    }

    /// Takes what the gateway says.
    pub(super) async fn take(&mut self, message: &GatewayMessage) {
        match message {
            GatewayMessage::Send { remaining_bandwidth, .. } => self.note(*remaining_bandwidth),
            GatewayMessage::Bandwidth { available_total, .. } => {
                tracing::debug!(available_total, "the gateway grants bandwidth");
                self.answered(Answer::Accepted).await;
            }
            GatewayMessage::TypedError { error: TypedError::TicketReplay } => self.answered(Answer::Spent).await,
            GatewayMessage::TypedError { error: TypedError::OutOfBandwidth { available, .. } } => self.note(*available),
            other => tracing::debug!(?other, "ignoring a gateway message"),
        }
    }

    /// Whether there is something to say to the gateway.
    pub(super) fn is_ready(&self) -> bool {
        matches!(self.stage, Stage::Ready(_))
    }

    /// What is to be said to the gateway.
    pub(super) fn request(&mut self) -> Option<ClientMessage> {
        match std::mem::replace(&mut self.stage, Stage::Asked) {
            Stage::Ready(request) => Some(request),
            other => {
                self.stage = other;
                None
            }
        }
    }

    /// Returns when a payment is ready, or there is none to be had; never if none is made.
    pub(super) async fn paying(&mut self) {
        let Stage::Paying(payment) = &mut self.stage else { return std::future::pending().await };
        self.stage = match payment.await {
            Ok(Ok(payment)) => Stage::Ready(credential(&payment, &self.key)),
            Ok(Err(error)) => {
                tracing::error!(%error, "cannot pay the gateway: it will soon stop accepting packets");
                Stage::Idle
            }
            Err(_) => Stage::Idle,
        };
        self.rest = Instant::now() + if self.is_ready() { Duration::ZERO } else { RETRY };
    }

    async fn answered(&mut self, answer: Answer) {
        // A payment that is not sent yet must stay reserved.
        if !matches!(self.stage, Stage::Asked) {
            return;
        }
        self.stage = Stage::Idle;
        if let Some(wallet) = &self.wallet
            && let Err(error) = wallet.settle(answer).await
        {
            tracing::error!(%error, "the same ticket may be sent again without gaining bandwidth");
        }
    }

    /// Asks for more if there is too little. Packets go on meanwhile.
    fn note(&mut self, available: i64) {
        if available >= LOW || !matches!(self.stage, Stage::Idle) || Instant::now() < self.rest {
            return;
        }
        self.stage = match self.wallet.clone() {
            None => Stage::Ready(ClientMessage::ClaimFreeTestnetBandwidth),
            Some(wallet) => Stage::Paying(tokio::spawn(async move { wallet.payment().await })),
        };
    }
}

fn credential(payment: &[u8], key: &SessionKey) -> ClientMessage {
    let (iv, enc_credential) = key.encrypt(payment, &mut OsRng);
    ClientMessage::EcashCredential { enc_credential, iv: iv.to_vec() }
}

#[cfg(test)]
mod tests {
    use nym_credential_storage::{Purse, ReadyStorage};
    use nym_ecash::{EcashDay, TicketType};

    use super::*;
    use crate::mixnet::ClientKeys;
    use crate::mixnet::directory::Gateway;
    use crate::mixnet::gateway::Access;

    fn wallet(purse: Purse) -> Arc<GatewayWallet> {
        let keys = ClientKeys::generate_new(&mut OsRng).identity_keypair();
        let gateway = Gateway::named(*keys.public_key());
        let account = Account::new(keys, gateway, None, Access::default());
        Arc::new(GatewayWallet::new(
            purse,
            &account,
            nym_network::NymNetworkDetails::new("test"),
            &nym_net::Route::direct(),
        ))
    }

    fn sent(remaining_bandwidth: i64) -> GatewayMessage {
        GatewayMessage::Send { remaining_bandwidth, upgrade_mode: false }
    }

    #[tokio::test]
    async fn more_is_asked_for_once_before_it_runs_out() {
        let mut bandwidth = Bandwidth::new(SessionKey::from_bytes([1; 32]), None, LOW);
        assert!(!bandwidth.is_ready());
        bandwidth.take(&sent(LOW - 1)).await;
        bandwidth.take(&GatewayMessage::TypedError { error: TypedError::TicketReplay }).await;
        assert_eq!(bandwidth.request(), Some(ClientMessage::ClaimFreeTestnetBandwidth));
        bandwidth.take(&sent(LOW - 2)).await;
        assert_eq!(bandwidth.request(), None);
        bandwidth.take(&GatewayMessage::Bandwidth { available_total: LOW, upgrade_mode: false }).await;
        bandwidth.take(&sent(LOW - 1)).await;
        assert!(bandwidth.is_ready());
    }

    #[tokio::test]
    async fn without_tickets_nothing_is_asked_for_and_the_connection_stays() {
        let wallet = wallet(Purse::new(ReadyStorage::default()));
        let mut bandwidth = Bandwidth::new(SessionKey::from_bytes([1; 32]), Some(wallet), LOW);
        bandwidth.take(&sent(0)).await;
        bandwidth.paying().await;
        bandwidth.take(&sent(0)).await;
        assert!(!bandwidth.is_ready() && matches!(bandwidth.stage, Stage::Idle));
    }

    #[tokio::test]
    async fn a_gateway_that_grants_bandwidth_and_takes_it_back_is_paid_only_for_what_was_sent() {
        let purse = Purse::new(ReadyStorage::default());
        let (bundle, revision) = mixnet_rig::vpn::Mint::default().bundle(TicketType::V1MixnetEntry);
        let today = EcashDay::containing(nyxd_client::machine_time()).expect("it is a date");
        let store = purse.store().await.expect("it is in memory");
        store.import_bundle(&bundle, revision, 0..50, today).await.expect("it is valid");
        let wallet = wallet(purse);
        for _ in 0..4 {
            wallet.payment().await.expect("it is within the advance");
            wallet.settle(Answer::Accepted).await.expect("the store works");
        }
        assert!(matches!(wallet.payment().await, Err(GatewayClientError::GatewayError(_))));
        wallet.count(100_000_000);
        assert!(wallet.payment().await.is_ok());
    }
}
