//! Holds buyers' signed transactions and broadcasts them at the times that they name (`docs/protocol/nym-api.md` §7.12).
//!
//! Nothing here is logged or stored: the time of a hand-over would link an account to a user.

mod queue;

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::{join_all, try_join};
use nym_api_requests::ErrorCode;
use nym_api_requests::held::{HoldTransactionBody, MAX_DELAY, MAX_TRANSACTION_LENGTH};
use nym_io::clock;
use nyxd_client::{ForeignPurchase, PurchaseError, QueryClient};
use parking_lot::Mutex;
use prometheus::IntCounterVec;
use queue::{Offer, Queue};
use rand::rngs::OsRng;
use tokio::sync::Notify;

use crate::chain::QuorumChain;
use crate::error::{ApiError, ApiResult};

/// Places in the queue, so 64 MiB of transactions.
const CAPACITY: usize = 1 << 16;
/// Broadcasts that are under way at the same time.
const MAX_BROADCASTS: usize = 64;

/// The queue, and the node that checks and takes its transactions.
#[derive(Debug)]
pub(crate) struct HeldTransactions {
    node: QueryClient,
    chain: QuorumChain,
    outcomes: IntCounterVec,
    queue: Mutex<Queue<Arc<ForeignPurchase>>>,
    has_changed: Notify,
}

impl HeldTransactions {
    pub(crate) fn new(node: QueryClient, chain: QuorumChain, outcomes: IntCounterVec) -> Self {
        Self { node, chain, outcomes, queue: Mutex::new(Queue::new(CAPACITY)), has_changed: Notify::new() }
    }

    /// Takes a purchase that would succeed now.
    pub(crate) async fn hold(&self, body: HoldTransactionBody) -> ApiResult<()> {
        let delay = Duration::from_millis(body.delay_ms);
        let length = body.transaction.len();
        if delay > MAX_DELAY || length > MAX_TRANSACTION_LENGTH {
            let limits = format!("the limits are {} s and {MAX_TRANSACTION_LENGTH} bytes", MAX_DELAY.as_secs());
            return Err(ApiError::refused(ErrorCode::TransactionRefused, limits));
        }
        let due = clock::now() + delay;
        let ecash = &self.chain.contracts.ecash;
        let purchase = Arc::new(ForeignPurchase::decode(&body.transaction, ecash.address(), self.node.mix_denom())?);
        let balance = self.node.check_purchase(&purchase).await?;
        let price = ecash.default_deposit().await?.amount.u128();
        let sample = self.queue.lock().sample(&mut OsRng);
        join_all(sample.into_iter().map(|held| self.recheck(held))).await;
        let account = purchase.sender.to_string();
        let offer = Offer { account, sequence: purchase.sequence, length, due, transaction: purchase };
        if !self.queue.lock().admit(offer, balance, price, &mut OsRng) {
            self.outcomes.with_label_values(&["no_room"]).inc();
            return Err(ApiError::refused(ErrorCode::Busy, "there is no room for the transaction: ask another signer"));
        }
        self.has_changed.notify_one();
        Ok(())
    }

    /// Broadcasts each transaction at its time. It never returns.
    pub(crate) async fn run(self: Arc<Self>) {
        let due = futures::stream::repeat(()).then(|()| self.next_due());
        due.for_each_concurrent(MAX_BROADCASTS, |purchase| self.broadcast(purchase)).await;
    }

    async fn next_due(&self) -> Arc<ForeignPurchase> {
        loop {
            let next = self.queue.lock().take_due(clock::now());
            match next {
                Ok(purchase) => return purchase,
                Err(wait) => _ = tokio::time::timeout(wait.unwrap_or(MAX_DELAY), self.has_changed.notified()).await,
            }
        }
    }

    async fn broadcast(&self, purchase: Arc<ForeignPurchase>) {
        let (outcome, is_final) = match self.node.broadcast_purchase(&purchase).await {
            Ok(()) => ("broadcast", true),
            Err(PurchaseError::Refused(_)) => ("would_fail", true),
            Err(PurchaseError::SequenceUsed) => ("sequence_used", true),
            // The other signer's copy is in the mempool, or the node lags.
            Err(PurchaseError::SequenceNotDue) => ("sequence_not_due", false),
            Err(PurchaseError::Node(_)) => ("node_failed", false),
        };
        self.outcomes.with_label_values(&[outcome]).inc();
        if is_final {
            self.queue.lock().remove(&purchase);
        }
    }

    /// If the node does not answer, the account's transactions stay.
    async fn recheck(&self, held: Arc<ForeignPurchase>) {
        let balance = self.node.balance(&held.sender, self.node.mix_denom());
        if let Ok((account, balance)) = try_join(self.node.existing_account(&held.sender), balance).await {
            self.queue.lock().update(held.sender.as_ref(), account.sequence, balance.amount.u128());
        }
    }
}

impl From<PurchaseError> for ApiError {
    fn from(error: PurchaseError) -> Self {
        match error {
            PurchaseError::Node(error) => error.into(),
            PurchaseError::Refused(_) => Self::refused(ErrorCode::TransactionRefused, error.to_string()),
            PurchaseError::SequenceUsed | PurchaseError::SequenceNotDue => {
                Self::refused(ErrorCode::WrongSequence, error.to_string())
            }
        }
    }
}
