//! Block production on its own thread.

use std::path::PathBuf;
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

use tendermint_proto::v0_38::abci::TxResult;

use super::block::{self, Parent};
use super::control::{Command, ControlError, Moment, Progress};
use super::mempool::Waiting;
use super::record::{self, BlockRecord, Recorder};
use super::snapshots::Snapshots;
use super::validator::Validator;
use super::{ChainError, CommittedBlock, Included, Mining, Shared, Tip};
use crate::app::{App, AppError, BlockInfo};
use crate::clock::Nanos;
use crate::error::ExecError;
use crate::genesis_doc::GenesisDoc;
use crate::modules::bank::{self, Coin};
use crate::store::{Db, Snapshot, StoreError, WriteBatch};

/// Bytes of a block that are left for its transactions: the largest block without header and commit.
const MAX_TX_BYTES: usize = 22_020_096 - 4_096;

/// Why a block cannot be produced. The chain stops: what is committed stays.
#[derive(Debug, thiserror::Error)]
pub enum ProductionError {
    /// The application.
    #[error(transparent)]
    App(#[from] AppError),
    /// The database.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Makes sure that the database holds a genesis and a first block, and that they are those of the wanted chain where its
/// id was given.
pub(super) fn establish(
    db: Db,
    app: App,
    wanted: GenesisDoc,
    id_is_given: bool,
    home: Option<PathBuf>,
    validator: &Validator,
) -> Result<(Db, App, GenesisDoc), ChainError> {
    let snapshot = db.snapshot()?;
    if let Some(document) = record::load_genesis(&snapshot)? {
        let found = GenesisDoc::from_json(&document).map_err(|error| ChainError::Genesis(error.to_string()))?;
        if wanted.loaded.is_some() {
            tracing::warn!("resuming the chain in the home folder: --load-state is ignored");
        }
        if found.chain_id != wanted.chain_id {
            let (found, wanted) = (found.chain_id.clone(), wanted.chain_id);
            if id_is_given {
                return Err(ChainError::OtherChain { home: home.unwrap_or_default(), found, wanted });
            }
            tracing::info!("resuming chain {found} from the home folder; a new home would have the chain id {wanted}");
        }
        if record::last_block(&snapshot)?.is_none() {
            // Killed between the genesis and the first block.
            first_block(&db, &app, &found, validator)?;
        }
        return Ok((db, app, found));
    }
    let genesis = wanted.with_validator(validator);
    let mut batch = app.init_chain(&genesis.app_genesis())?.batch;
    record::write_genesis(&mut batch, genesis.to_json());
    db.commit(batch)?;
    app.committed()?;
    first_block(&db, &app, &genesis, validator)?;
    Ok((db, app, genesis))
}

fn first_block(db: &Db, app: &App, genesis: &GenesisDoc, validator: &Validator) -> Result<(), ProductionError> {
    let app_hash = app.last().map(|(_, hash)| hash.to_vec()).unwrap_or_default();
    let parent = Parent::genesis(genesis.initial_height, app_hash);
    let time = genesis.genesis_time;
    let executed = execute(app, &db.snapshot()?, &genesis.chain_id, validator, &parent, time, Content::default())?;
    db.commit(executed.batch)?;
    app.committed()?;
    Ok(())
}

/// What a block is to do.
#[derive(Default)]
struct Content<'a> {
    /// Transactions with their hashes.
    txs: Vec<(Vec<u8>, [u8; 32])>,
    /// An address, and what it is to hold.
    balance: Option<(&'a [u8], &'a Coin)>,
}

struct Executed {
    batch: WriteBatch,
    block: CommittedBlock,
}

/// Executes a block; nothing is committed yet.
fn execute(
    app: &App,
    snapshot: &Snapshot,
    chain_id: &str,
    validator: &Validator,
    parent: &Parent,
    time: Nanos,
    Content { txs, balance }: Content<'_>,
) -> Result<Executed, ProductionError> {
    let height = parent.height + 1;
    app.begin_block(BlockInfo {
        chain_id: chain_id.to_owned(),
        height,
        time_nanos: u64::try_from(time.0).unwrap_or_default(),
        proposer: validator.address().to_vec(),
    })?;
    if let Some((owner, coin)) = balance {
        app.amend_block(|ctx| bank::overwrite_balance(ctx, owner, coin))?;
    }
    let (bytes, hashes): (Vec<_>, Vec<_>) = txs.into_iter().unzip();
    let (mut txs, mut recorder) = (Vec::with_capacity(bytes.len()), Recorder::new(snapshot));
    for ((tx, hash), index) in bytes.iter().zip(&hashes).zip(0..) {
        let result = Some(app.deliver_tx(tx)?);
        let tx = TxResult { height: i64::try_from(height).unwrap_or(i64::MAX), index, tx: tx.clone().into(), result };
        recorder.add(&tx, hash)?;
        txs.push(tx);
    }
    let outcome = app.end_block()?;

    let results_hash = block::results_hash(txs.iter().flat_map(|tx| &tx.result));
    let built = block::build(chain_id, validator, parent, time, bytes);
    let record = BlockRecord {
        seen_commit: Some(validator.commit(chain_id, height, &built.block_id, time.after(Duration::from_nanos(1)))),
        header: Some(built.header),
        block_id: Some(built.block_id),
        last_commit: Some(built.last_commit),
        size: built.size,
        num_txs: u32::try_from(txs.len()).unwrap_or(u32::MAX),
        events: outcome.events,
        app_hash: outcome.app_hash.to_vec(),
        results_hash: results_hash.to_vec(),
    };
    let mut batch = outcome.batch;
    batch.append(recorder.finish(&record));
    Ok(Executed { batch, block: CommittedBlock { record, txs, hashes } })
}

pub(super) struct Producer {
    shared: Arc<Shared>,
    commands: mpsc::Receiver<Command>,
    snapshots: Snapshots,
}

impl Producer {
    pub(super) fn new(shared: Arc<Shared>, commands: mpsc::Receiver<Command>) -> Self {
        Self { shared, commands, snapshots: Snapshots::default() }
    }

    /// Produces blocks until told to stop or until a block fails.
    pub(super) fn run(mut self) {
        if let Err(error) = self.produce_until_stopped() {
            self.shared.stop(error.to_string());
        }
    }

    fn produce_until_stopped(&mut self) -> Result<(), ProductionError> {
        let mut ticker = Ticker::default();
        loop {
            let mining = *self.shared.mining.lock();
            let tick = ticker.next_tick(mining);
            let on_demand = matches!(mining, Mining::OnDemand | Mining::Mixed(_));
            let due = tick.is_some_and(|tick| tick <= Instant::now());
            if due || on_demand && !self.shared.mempool.is_empty() {
                if due {
                    ticker.ticked();
                }
                self.produce(None)?;
                while let Ok(command) = self.commands.try_recv() {
                    if self.obey(command)? {
                        return Ok(());
                    }
                }
                continue;
            }
            let command = match tick {
                Some(tick) => match self.commands.recv_timeout(tick.saturating_duration_since(Instant::now())) {
                    Ok(command) => command,
                    Err(mpsc::RecvTimeoutError::Timeout) => Command::Wake,
                    Err(mpsc::RecvTimeoutError::Disconnected) => return Ok(()),
                },
                None => match self.commands.recv() {
                    Ok(command) => command,
                    Err(mpsc::RecvError) => return Ok(()),
                },
            };
            if self.obey(command)? {
                return Ok(());
            }
        }
    }

    /// Whether production ends.
    fn obey(&mut self, command: Command) -> Result<bool, ProductionError> {
        match command {
            Command::Wake => {}
            Command::Stop => return Ok(true),
            Command::Mine { blocks, spacing, reply } => {
                let answer = self.mine(blocks, spacing)?;
                // Whoever asked may have gone.
                let _ = reply.send(answer);
            }
            Command::Warp { moment, mine, reply } => {
                let answer = self.warp(moment);
                if answer.is_ok() && mine {
                    self.produce(None)?;
                }
                let _ = reply.send(answer.map(|()| self.progress()));
            }
            Command::SetBalance { owner, coin, reply } => {
                let _ = reply.send(self.set_balance(&owner, &coin)?);
            }
            Command::Snapshot { reply } => {
                let _ = reply.send(self.snapshots.take(&self.shared)?);
            }
            Command::Revert { id, reply } => {
                let answer = self.snapshots.revert(&self.shared, id)?;
                let _ = reply.send(answer.map(|()| self.progress()));
            }
        }
        Ok(false)
    }

    fn mine(&self, blocks: u64, spacing: Option<Duration>) -> Result<Result<Progress, ControlError>, ProductionError> {
        for _ in 0..blocks {
            let time = spacing.map(|spacing| self.shared.clock.lock().last_block().after(spacing));
            if let Some(time) = time
                && let Err(error) = self.shared.clock.lock().warp_to(Nanos::wall(), time)
            {
                return Ok(Err(error.into()));
            }
            self.produce(time)?;
        }
        Ok(Ok(self.progress()))
    }

    fn warp(&self, moment: Moment) -> Result<(), ControlError> {
        let mut clock = self.shared.clock.lock();
        match moment {
            Moment::By(duration) => clock.warp_by(Nanos::wall(), duration)?,
            Moment::To(time) => clock.warp_to(Nanos::wall(), time)?,
        }
        Ok(())
    }

    fn set_balance(&self, owner: &[u8], coin: &Coin) -> Result<Result<Progress, ControlError>, ProductionError> {
        // Tried first, since a block that fails stops the chain.
        match self.shared.app.inspect(|ctx| bank::overwrite_balance(ctx, owner, coin)) {
            Err(AppError::Exec(ExecError::Sdk(refusal))) => return Ok(Err(ControlError::Balance(refusal.log))),
            tried => tried?,
        }
        self.produce_with(None, Vec::new(), Some((owner, coin)))?;
        tracing::info!(address = %crate::address::encode(owner), "balance set to {coin}");
        Ok(Ok(self.progress()))
    }

    fn progress(&self) -> Progress {
        let tip = self.shared.tip.read().block.clone();
        Progress { height: tip.height(), block_time: tip.time(), now: self.shared.clock.lock().now(Nanos::wall()) }
    }

    /// Produces the next block, of what waits.
    fn produce(&self, time: Option<Nanos>) -> Result<(), ProductionError> {
        self.produce_with(time, self.shared.mempool.take(MAX_TX_BYTES), None)
    }

    /// Executes a block, commits it with the state in one batch, and tells everybody.
    fn produce_with(
        &self,
        time: Option<Nanos>,
        waiting: Vec<Waiting>,
        balance: Option<(&[u8], &Coin)>,
    ) -> Result<(), ProductionError> {
        let shared = &*self.shared;
        let tip = shared.tip.read().clone();
        let (time, offset) = {
            let clock = shared.clock.lock();
            (time.unwrap_or_else(|| clock.now(Nanos::wall())), clock.offset())
        };
        let (txs, listeners): (Vec<_>, Vec<_>) =
            waiting.into_iter().map(|Waiting { tx, hash, listener }| ((tx, hash), listener)).unzip();
        let parent = tip.block.as_parent();
        let content = Content { txs, balance };
        let mut executed =
            execute(&shared.app, &tip.snapshot, &shared.genesis.chain_id, &shared.validator, &parent, time, content)?;
        record::write_clock_offset(&mut executed.batch, offset);

        let block = executed.block;
        let failed: Vec<_> = block
            .txs
            .iter()
            .zip(&block.hashes)
            .filter(|(tx, _)| tx.result.as_ref().is_some_and(|result| result.code != 0))
            .map(|(_, hash)| *hash)
            .collect();
        shared.db.commit(executed.batch)?;
        shared.mempool.advance(
            &failed,
            || -> Result<(), ProductionError> {
                shared.app.committed()?;
                let record = Arc::new(block.record.clone());
                *shared.tip.write() = Tip { block: record, snapshot: shared.db.snapshot()? };
                shared.clock.lock().committed(time);
                Ok(())
            },
            |tx| shared.app.recheck_tx(tx),
        )?;
        tracing::info!(height = parent.height + 1, txs = block.txs.len(), time = time.rfc3339(), "block");
        for (tx, hash) in block.txs.iter().zip(&block.hashes) {
            if let Some(result) = &tx.result {
                crate::tx::log::delivered(&tx.tx, hash, result);
            }
        }

        let block = Arc::new(block);
        shared.audience.tell(&block);
        for (index, listener) in listeners.into_iter().enumerate() {
            if let Some(listener) = listener {
                let _ = listener.send(Included { block: block.clone(), index });
            }
        }
        // Nobody may be listening.
        let _ = shared.blocks.send(block);
        Ok(())
    }
}

/// When interval blocks are due.
#[derive(Default)]
struct Ticker {
    interval: Option<Duration>,
    next: Option<Instant>,
}

impl Ticker {
    fn next_tick(&mut self, mining: Mining) -> Option<Instant> {
        let interval = match mining {
            Mining::Interval(interval) | Mining::Mixed(interval) => Some(interval),
            Mining::OnDemand | Mining::Manual => None,
        };
        if interval != self.interval {
            self.interval = interval;
            self.next = interval.and_then(|interval| Instant::now().checked_add(interval));
        }
        self.next
    }

    /// The next tick keeps the rhythm; ticks that were missed are not made up for.
    fn ticked(&mut self) {
        if let (Some(next), Some(interval)) = (self.next, self.interval) {
            self.next = Some((next + interval).max(Instant::now()));
        }
    }
}
