//! What a nym-api does, role by role, each with the parts that it needs.

use std::path::Path;
use std::sync::Arc;

use futures::future::BoxFuture;
use nym_api_requests::payouts::PAYABLE_DAYS;
use nym_ecash::CoinIndexProof;
use nym_ecash::verifier::{PaymentVerifier, Rules};
use nym_epochs::Archive;
use nyxd_client::QueryClient;

use super::start::Parts;
use crate::QuorumKind;
use crate::config::EcashDebug;
use crate::context::Context;
use crate::directory::Directory;
use crate::error::ApiResult;
use crate::governance::Feed;
use crate::held::HeldTransactions;
use crate::history::YieldsCache;
use crate::issuance::{Commitments, Issuance};
use crate::keys::{Generation, KeyFollower};
use crate::memory::{self, Memory};
use crate::proposals::Proposals;
use crate::scores::{Scoreboard, StressTests};
use crate::signatures::{self, Signatures};
use crate::spending::{Batches, Limits, Payees, Spending, SpentTickets};
use crate::storage::Result;
use crate::workers::Workers;

/// The roles of a service. Clones share them.
#[derive(Clone, Debug)]
pub(crate) struct Roles {
    pub(crate) context: Arc<Context>,
    pub(crate) keys: Arc<KeyFollower>,
    pub(crate) memory: Arc<Memory>,
    pub(crate) signatures: Arc<Signatures>,
    pub(crate) issuance: Arc<Issuance>,
    /// Of a signer that has a node to broadcast to.
    pub(crate) held: Option<Arc<HeldTransactions>>,
    pub(crate) payees: Arc<Payees>,
    pub(crate) spent_tickets: Arc<SpentTickets>,
    pub(crate) spending: Arc<Spending>,
    pub(crate) epochs: Archive,
    pub(crate) proposals: Arc<Proposals>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) scores: Arc<Scoreboard>,
    pub(crate) stress: Arc<StressTests>,
    /// The file of what the validator rewarder owes and has paid.
    pub(crate) validator_rewards: Arc<Path>,
    pub(crate) workers: Workers,
    pub(crate) history: Option<nym_history::Store>,
    pub(crate) yields: YieldsCache,
    pub(crate) governance_feed: Feed,
}

impl Roles {
    /// The generation of an epoch, or the one in service. Signers notice new keys at different moments: one that is asked for
    /// later keys than it knows looks at the chain first, at most once a second.
    ///
    /// # Errors
    /// As [`Context::generation`].
    pub(crate) async fn generation(&self, epoch_id: Option<u64>) -> ApiResult<Arc<Generation>> {
        let known = self.context.generations.in_service().map(|generation| generation.epoch_id());
        if epoch_id > known {
            self.keys.learn_signers().await;
        }
        self.context.generation(epoch_id)
    }

    /// Restores what is on disk. Also returns the task that verifies tickets in batches.
    ///
    /// # Errors
    /// Of the database.
    pub(super) async fn open(
        parts: &Parts,
        directory: Directory,
        history: Option<nym_history::Store>,
        node: Option<QueryClient>,
    ) -> Result<(Self, BoxFuture<'static, ()>)> {
        let Parts { config, context, chain, storage, metrics, .. } = parts;
        let workers = Workers::new(config.ecash_signer.debug.workers);
        let coin_index_proof = coin_index_proof(&config.ecash_signer.debug);
        let memory = open_memory(parts, &workers).await?;
        let signatures = Arc::new(Signatures {
            context: context.clone(),
            storage: storage.clone(),
            workers: workers.clone(),
            metrics: metrics.clone(),
            cache: signatures::Cache::default(),
        });
        let issuance = Arc::new(Issuance {
            context: context.clone(),
            memory: memory.clone(),
            chain: chain.clone(),
            storage: storage.clone(),
            workers: workers.clone(),
            metrics: metrics.clone(),
            commitments: Commitments::restore(storage).await?,
            settled: tokio::sync::Mutex::default(),
            settings: config.ecash_signer.debug.clone(),
        });
        let (spending, batching) = open_spending(parts, &memory, coin_index_proof).await?;
        let directory = Arc::new(directory);
        let proposals = Arc::new(Proposals {
            context: context.clone(),
            memory: memory.clone(),
            payees: spending.payees.clone(),
            directory: directory.clone(),
            chain: chain.clone(),
            storage: storage.clone(),
            workers: workers.clone(),
            metrics: metrics.clone(),
            coin_index_proof,
        });
        let roles = Self {
            context: context.clone(),
            keys: memory.keys.clone(),
            memory,
            signatures,
            issuance,
            held: node
                .filter(|_| context.is_enabled)
                .map(|node| Arc::new(HeldTransactions::new(node, chain.clone(), metrics.held_transactions.clone()))),
            payees: spending.payees.clone(),
            spent_tickets: spending.spent_tickets.clone(),
            spending,
            epochs: Archive::at(config.epochs_folder()),
            proposals,
            scores: Arc::new(Scoreboard::open(context.clone(), directory.clone(), metrics, config)),
            directory,
            stress: Arc::new(StressTests::open(&config.scores_folder())),
            validator_rewards: config.validator_rewards_file().into(),
            workers,
            history,
            yields: YieldsCache::default(),
            governance_feed: Feed::default(),
        };
        Ok((roles, batching))
    }
}

async fn open_memory(parts: &Parts, workers: &Workers) -> Result<Arc<Memory>> {
    let Parts { config, context, chain, storage, metrics, .. } = parts;
    Ok(Arc::new(Memory {
        context: context.clone(),
        keys: Arc::new(KeyFollower::new(context.clone(), chain.clone(), storage.clone(), metrics.clone())),
        chain: chain.clone(),
        storage: storage.clone(),
        workers: workers.clone(),
        metrics: metrics.clone(),
        settings: config.ecash_signer.debug.clone(),
        kind: QuorumKind::of(config),
        state: memory::State::restore(storage, context).await?,
    }))
}

async fn open_spending(
    parts: &Parts,
    memory: &Arc<Memory>,
    coin_index_proof: CoinIndexProof,
) -> Result<(Arc<Spending>, BoxFuture<'static, ()>)> {
    let Parts { config, context, chain, storage, metrics, .. } = parts;
    let settings = &config.ecash_signer.debug;
    let spent_tickets = SpentTickets::restore(
        context.clone(),
        storage.clone(),
        memory.workers.clone(),
        metrics.clone(),
        settings.spent_tickets_polling_rate,
    );
    let spent_tickets = Arc::new(spent_tickets.await?);
    let limits =
        Limits { window: settings.verification_window, batch: settings.verification_batch, policy: coin_index_proof };
    let (batches, batching) =
        Batches::new(memory.workers.clone(), context.generations.clone(), limits, metrics.clone());
    let spending = Spending {
        context: context.clone(),
        memory: memory.clone(),
        payees: Arc::new(Payees { context: context.clone(), chain: chain.clone(), storage: storage.clone() }),
        spent_tickets,
        storage: storage.clone(),
        batches,
        verifier: PaymentVerifier::new(Rules { coin_index_proof, ..Rules::signer() }).accepting_late(PAYABLE_DAYS),
        metrics: metrics.clone(),
    };
    Ok((Arc::new(spending), batching))
}

fn coin_index_proof(settings: &EcashDebug) -> CoinIndexProof {
    if !settings.accept_payments_without_coin_index_proof {
        return CoinIndexProof::Required;
    }
    tracing::warn!(
        "payments without the coin-index proof are accepted: whoever holds one valid ticketbook can make any number of tickets"
    );
    CoinIndexProof::OptionalForOldClients
}
