//! nyxd without its consensus: the application of the production chain, whose blocks are made here, over its ABCI socket.
//! What it does with a block does not depend on who agreed on it, and weeks pass in a moment.

use std::cell::RefCell;
use std::io::{BufReader, Read, Write as _};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use cosmrs::proto::Timestamp;
use cosmrs::proto::tendermint::v0_38::abci::request::Value as Ask;
use cosmrs::proto::tendermint::v0_38::abci::response::Value as Told;
use cosmrs::proto::tendermint::v0_38::abci::{
    CommitInfo, Request, RequestCheckTx, RequestCommit, RequestFinalizeBlock, RequestFlush, RequestInitChain,
    RequestQuery, Response, Validator, VoteInfo,
};
use cosmrs::proto::tendermint::v0_38::crypto::public_key::Sum;
use cosmrs::proto::tendermint::v0_38::types::BlockIdFlag;
use cosmrs::proto::traits::Message as _;
use nyxlet::clock::Nanos;
use sha2::{Digest as _, Sha256};

use crate::answers::{Answer, Block, Delivered, TxAnswer};
use crate::chain::{Chain, Delivery, MOMENT, Queries};
use crate::genesis::Genesis;

/// Longer than any answer: a node's limit for a block is 100 MB.
const LONGEST_ANSWER: u64 = 256 << 20;

/// The application, and every block that was made with it.
pub struct Nyxd {
    socket: RefCell<Socket>,
    /// Who votes for all blocks.
    validators: Vec<Validator>,
    blocks: Vec<Block>,
}

impl Nyxd {
    /// The application behind an ABCI socket, after its first block, which is empty.
    ///
    /// # Errors
    /// Nobody answers there, or the genesis is refused.
    pub fn begin(socket: &Path, genesis: &Path) -> Result<Self> {
        let genesis = Genesis::read(genesis)?;
        let mut socket = Socket::connect(socket)?;
        let (height, time) = (genesis.initial_height, genesis.time);
        let Told::InitChain(begun) = socket.ask(Ask::InitChain(init_chain(genesis)))? else { return mixed_up() };
        let validators = begun.validators.into_iter().map(|update| {
            let Some(Sum::Ed25519(key)) = update.pub_key.and_then(|key| key.sum) else {
                bail!("a validator's key is none of ed25519");
            };
            Ok(Validator { address: Sha256::digest(key)[..20].to_vec().into(), power: update.power })
        });
        let validators = validators.collect::<Result<_>>()?;
        let mut nyxd = Self { socket: RefCell::new(socket), validators, blocks: Vec::new() };
        nyxd.make_block(height, time, Vec::new())?;
        Ok(nyxd)
    }

    /// All blocks so far.
    #[must_use]
    pub fn into_blocks(self) -> Vec<Block> {
        self.blocks
    }

    fn next_block(&mut self, later: Duration, txs: Vec<Vec<u8>>) -> Result<()> {
        let (height, time) = self.tip();
        self.make_block(height + 1, time.after(later), txs)
    }

    fn make_block(&mut self, height: u64, time: Nanos, txs: Vec<Vec<u8>>) -> Result<()> {
        let vote = |validator: &Validator| VoteInfo {
            validator: Some(validator.clone()),
            block_id_flag: BlockIdFlag::Commit.into(),
        };
        // The first block has none before it to vote for.
        let votes = if self.blocks.is_empty() { Vec::new() } else { self.validators.iter().map(vote).collect() };
        let request = RequestFinalizeBlock {
            txs: txs.iter().map(|tx| tx.clone().into()).collect(),
            decided_last_commit: Some(CommitInfo { round: 0, votes }),
            hash: Sha256::digest(height.to_be_bytes()).to_vec().into(),
            height: height.cast_signed(),
            time: Some(timestamp(time)),
            proposer_address: self.validators.first().map(|first| first.address.clone()).unwrap_or_default(),
            ..RequestFinalizeBlock::default()
        };
        let mut socket = self.socket.borrow_mut();
        let Told::FinalizeBlock(finalized) = socket.ask(Ask::FinalizeBlock(request))? else { return mixed_up() };
        let Told::Commit(_) = socket.ask(Ask::Commit(RequestCommit {}))? else { return mixed_up() };
        let answers = finalized.tx_results.into_iter().map(TxAnswer::from);
        let txs = txs.into_iter().zip(answers).map(|(tx, answer)| Delivered { tx, answer }).collect();
        self.blocks.push(Block { height, time, txs });
        Ok(())
    }
}

impl Queries for Nyxd {
    fn query(&self, path: &str, request: &[u8]) -> Result<Answer> {
        let request = RequestQuery { data: request.to_vec().into(), path: path.to_owned(), height: 0, prove: false };
        let Told::Query(answer) = self.socket.borrow_mut().ask(Ask::Query(request))? else { return mixed_up() };
        Ok(answer.into())
    }
}

impl Chain for Nyxd {
    fn tip(&self) -> (u64, Nanos) {
        self.blocks.last().map_or((0, Nanos(0)), |last| (last.height, last.time))
    }

    fn deliver(&mut self, tx: &[u8]) -> Result<Delivery> {
        let request = RequestCheckTx { tx: tx.to_vec().into(), ..RequestCheckTx::default() };
        let Told::CheckTx(checked) = self.socket.borrow_mut().ask(Ask::CheckTx(request))? else { return mixed_up() };
        if checked.code != 0 {
            let (codespace, value) = (checked.codespace, checked.data.to_vec());
            return Ok(Delivery::Refused(Answer { code: checked.code, codespace, log: checked.log, value }));
        }
        self.next_block(MOMENT, vec![tx.to_vec()])?;
        let included = self.blocks.last().and_then(|block| block.txs.first());
        Ok(Delivery::Included(included.context("a block holds what was put into it")?.answer.clone()))
    }

    fn pass(&mut self, time: Duration) -> Result<()> {
        self.next_block(time, Vec::new())
    }
}

fn init_chain(genesis: Genesis) -> RequestInitChain {
    RequestInitChain {
        time: Some(timestamp(genesis.time)),
        chain_id: genesis.chain_id,
        consensus_params: Some(genesis.params),
        // Those of the genesis transactions, which the application answers.
        validators: Vec::new(),
        app_state_bytes: genesis.app_state.into(),
        initial_height: genesis.initial_height.cast_signed(),
    }
}

fn timestamp(time: Nanos) -> Timestamp {
    Timestamp { seconds: time.seconds(), nanos: time.subsecond() }
}

fn mixed_up<T>() -> Result<T> {
    bail!("the application answers something that it was not asked")
}

/// ABCI 0.38 over a socket: messages with their length in front, answers in the order of the questions.
struct Socket {
    answers: BufReader<UnixStream>,
    questions: UnixStream,
}

impl Socket {
    fn connect(path: &Path) -> Result<Self> {
        let questions = UnixStream::connect(path).with_context(|| format!("no application at {}", path.display()))?;
        Ok(Self { answers: BufReader::new(questions.try_clone()?), questions })
    }

    fn ask(&mut self, question: Ask) -> Result<Told> {
        // Answers are held back until somebody asks for them to be flushed.
        let mut bytes = Request { value: Some(question) }.encode_length_delimited_to_vec();
        bytes.extend(Request { value: Some(Ask::Flush(RequestFlush {})) }.encode_length_delimited_to_vec());
        self.questions.write_all(&bytes)?;
        let answer = self.read()?;
        let Told::Flush(_) = self.read()? else { return mixed_up() };
        Ok(answer)
    }

    fn read(&mut self) -> Result<Told> {
        let length = self.read_length().context("the application has hung up: its log says why")?;
        anyhow::ensure!(length <= LONGEST_ANSWER, "an answer of {length} bytes");
        let mut bytes = Vec::new();
        (&mut self.answers).take(length).read_to_end(&mut bytes)?;
        match Response::decode(bytes.as_slice())?.value {
            Some(Told::Exception(exception)) => bail!("the application: {}", exception.error),
            Some(answer) => Ok(answer),
            None => mixed_up(),
        }
    }

    fn read_length(&mut self) -> Result<u64> {
        let mut length = 0;
        for shift in (0..64).step_by(7) {
            let mut byte = [0];
            self.answers.read_exact(&mut byte)?;
            length |= u64::from(byte[0] & 0x7f) << shift;
            if byte[0] < 0x80 {
                return Ok(length);
            }
        }
        bail!("a length without an end")
    }
}
