//! nyxlet as an engine: in memory for scenarios alone, or from a node's genesis to repeat what the node did.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use nyxlet::chain::{Included, Mining};
use nyxlet::clock::Nanos;
use nyxlet::{Config, Handle, Nyxlet};
use tokio::runtime::Runtime;
use tokio::sync::oneshot::Receiver;

use crate::answers::{Answer, Block, TxAnswer};
use crate::chain::{Chain, Delivery, MOMENT, Queries};
use crate::engine::OnChain;
use crate::genesis::Genesis;

/// Where block time begins in memory, in nanoseconds since the start of 1970.
const GENESIS: Nanos = Nanos(1_700_000_000_000_000_000);
/// What its one account has of each denomination.
const BALANCE: u128 = 1_000_000_000_000_000_000_000;

/// A nyxlet that makes a block when it is told to.
pub struct Local {
    chain: Handle,
    runtime: Runtime,
}

/// A transaction that was offered: refused, or waiting for its block.
type Offered = Result<Receiver<Included>, Answer>;

impl OnChain<Local> {
    /// A chain in memory for scenarios; contracts lie in that folder.
    ///
    /// # Errors
    /// The system gives no threads or memory.
    pub fn in_memory(contracts: &Path) -> Result<Self> {
        let config = Config { accounts: 1, balance: BALANCE, genesis_time: Some(GENESIS), ..Config::default() };
        let local = Local::start(config)?;
        let rich = local.chain.accounts().first().context("it has an account")?.secret.clone();
        Ok(OnChain::new(local, contracts, &rich))
    }
}

impl Local {
    fn start(config: Config) -> Result<Self> {
        let chain = Nyxlet::start(Config { mining: Mining::Manual, ..config })?;
        let runtime = tokio::runtime::Builder::new_current_thread().build()?;
        Ok(Self { chain, runtime })
    }

    /// A nyxlet with the genesis of a node; `first` is the node's first block.
    ///
    /// # Errors
    /// The genesis cannot be loaded, or the first block has transactions.
    pub fn repeating(genesis: &Path, first: &Block) -> Result<Self> {
        if !first.txs.is_empty() {
            bail!("the first block has transactions: start to record before sending any");
        }
        Self::start(Config {
            chain_id: Some(Genesis::read(genesis)?.chain_id),
            accounts: 0,
            load_state: Some(genesis.to_owned()),
            genesis_time: Some(first.time),
            ..Config::default()
        })
    }

    /// Makes the next block, the same transactions at the same time, and returns what they did.
    ///
    /// # Errors
    /// It cannot be made at that time.
    pub fn repeat(&mut self, block: &Block) -> Result<Vec<TxAnswer>> {
        let (height, time) = self.tip();
        if height + 1 != block.height {
            bail!("block {} does not follow block {height}", block.height);
        }
        let offered = block.txs.iter().map(|delivered| self.offer(&delivered.tx)).collect::<Result<Vec<_>>>()?;
        let later = u64::try_from(block.time.0 - time.0).context("time goes back")?;
        self.pass(Duration::from_nanos(later))?;
        let answer = |one: Offered| match one {
            Ok(included) => self.result(included),
            Err(Answer { code, codespace, log, .. }) => {
                Ok(TxAnswer { code, codespace, log: format!("refused on entry: {log}"), ..TxAnswer::default() })
            }
        };
        offered.into_iter().map(answer).collect()
    }

    /// Offers a transaction; one that passes stands in the next block.
    ///
    /// # Errors
    /// It is not even checked.
    pub fn offer(&self, tx: &[u8]) -> Result<Offered> {
        let (checked, included) = self.chain.chain().submit_and_listen(tx)?;
        if checked.code == 0 {
            return Ok(Ok(included));
        }
        let value = checked.data.to_vec();
        Ok(Err(Answer { code: checked.code, codespace: checked.codespace, log: checked.log, value }))
    }

    fn result(&self, included: Receiver<Included>) -> Result<TxAnswer> {
        let included = self.runtime.block_on(included).context("what waits stands in the next block")?;
        let result = included.block.txs[included.index].result.clone();
        Ok(result.context("what stands in a block was executed")?.into())
    }
}

impl Queries for Local {
    fn query(&self, path: &str, request: &[u8]) -> Result<Answer> {
        Ok(self.chain.chain().app().query(path, request).into())
    }
}

impl Chain for Local {
    fn tip(&self) -> (u64, Nanos) {
        let tip = self.chain.chain().tip();
        (tip.height(), tip.block.time())
    }

    fn deliver(&mut self, tx: &[u8]) -> Result<Delivery> {
        match self.offer(tx)? {
            Err(refused) => Ok(Delivery::Refused(refused)),
            Ok(included) => {
                self.pass(MOMENT)?;
                Ok(Delivery::Included(self.result(included)?))
            }
        }
    }

    fn pass(&mut self, time: Duration) -> Result<()> {
        self.runtime.block_on(self.chain.chain().mine(1, Some(time)))?;
        Ok(())
    }
}
