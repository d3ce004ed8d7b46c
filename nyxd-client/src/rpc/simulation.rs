//! Dry runs. They carry no signature, so they are also the safe way to learn the sequence that a node expects.

use cosmrs::proto::cosmos::tx::v1beta1::{SimulateRequest, SimulateResponse};
use cosmrs::proto::tendermint::abci::Event;
use cosmrs::proto::traits::Message;
use cosmrs::tx::Body;
use cosmwasm_std::{Coin, coin};
use tokio::time::Instant;

use super::gas::{MAX_TRANSACTION_GAS, kind_of};
use super::signed::body_bytes;
use crate::{Any, ChainFailure, ClientError, QueryClient, SigningClient, Stage, TransactionEvent, bank_send};

/// The largest transaction that is sent: CometBFT's default `max_tx_bytes`. A node's limit on requests may be lower.
pub const MAX_TRANSACTION_BYTES: usize = 1_048_576;

/// Upper bound of the bytes that key, fee, timeout height and signature add to a body.
const ENVELOPE_BYTES: usize = 400;
/// What fits, as hex, into the 1 MB that a node takes in one request by default.
const DEFAULT_DRY_RUN_BYTES: usize = 499_000;
pub(super) const SIMULATE: &str = "/cosmos.tx.v1beta1.Service/Simulate";

/// What a transaction would need.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Estimate {
    /// Gas that the dry run used.
    pub gas_used: u64,
    /// Gas that it would ask for.
    pub gas_limit: u64,
    /// The fee for that limit.
    pub fee: Coin,
    /// Upper bound of its size.
    pub bytes: usize,
}

/// The result of a dry run that has passed.
pub(super) struct DryRun {
    pub(super) gas_used: u64,
    pub(super) events: Vec<Event>,
}

impl SigningClient {
    /// The gas that a dry run of these messages uses, without a margin.
    ///
    /// # Errors
    /// [`ClientError::Chain`] with what would fail.
    pub async fn simulate(&self, messages: Vec<Any>, memo: &str) -> Result<u64, ClientError> {
        self.gas_used(&Draft::new(messages, memo)?).await
    }

    /// The events of a dry run of these messages.
    ///
    /// # Errors
    /// [`ClientError::Chain`] with what would fail.
    #[doc(hidden)]
    pub async fn simulated_events(&self, messages: Vec<Any>) -> Result<Vec<TransactionEvent>, ClientError> {
        let (run, _) = self.measure(&Draft::new(messages, "")?, 0).await?;
        let read = |event: Event| TransactionEvent {
            kind: event.r#type,
            attributes: event.attributes.into_iter().map(|pair| (pair.key, pair.value)).collect(),
        };
        Ok(run.events.into_iter().map(read).collect())
    }

    /// Gas, fee and size of a transaction with these messages. Nothing is signed.
    ///
    /// # Errors
    /// [`ClientError::Chain`] with what would fail; see [`ClientError::is_too_large`].
    pub async fn estimate(&self, messages: Vec<Any>, memo: &str) -> Result<Estimate, ClientError> {
        let draft = Draft::new(messages, memo)?;
        let gas_used = self.gas_used(&draft).await?;
        let gas_limit = self.gas_limit(&draft, gas_used)?;
        let queries = self.queries();
        let fee = coin(
            queries.fee_for(gas_limit, queries.minimum_gas_price().await, &draft.what).await?,
            queries.mix_denom(),
        );
        Ok(Estimate { gas_used, gas_limit, fee, bytes: draft.bytes })
    }

    /// Waits until the node's mempool holds no transaction of the account, and returns the next sequence, for
    /// [`SigningClient::at_sequence`].
    ///
    /// # Errors
    /// [`ClientError::SequenceContended`] after the inclusion timeout; when the node does not answer.
    pub async fn settled_sequence(&self) -> Result<u64, ClientError> {
        let (config, start) = (self.queries().config(), Instant::now());
        loop {
            let committed = self.queries().existing_account(self.address()).await?.sequence;
            if self.mempool_sequence().await? <= committed {
                return Ok(committed);
            }
            if start.elapsed() >= config.inclusion_timeout {
                return Err(self.contended(1));
            }
            tokio::time::sleep(config.poll_interval).await;
        }
    }

    /// The next sequence, counting the node's mempool. The node names it when it refuses a wrong one.
    pub(super) async fn mempool_sequence(&self) -> Result<u64, ClientError> {
        let message = bank_send(self.address(), self.address(), &[coin(1, self.queries().mix_denom())]);
        match self.dry_run(&Draft::new(vec![message], "")?, u64::MAX).await {
            Ok(_) => Err(ClientError::answer(SIMULATE, "it accepts a wrong sequence")),
            Err(error) => error.chain_failure().and_then(ChainFailure::expected_sequence).ok_or(error),
        }
    }

    /// A dry run, and the sequence with which it passed.
    pub(super) async fn measure(&self, draft: &Draft, mut sequence: u64) -> Result<(DryRun, u64), ClientError> {
        self.pass_gate(draft, None).await?;
        let attempts = self.queries().config().sequence_attempts;
        for _ in 0..=attempts {
            sequence = match self.dry_run(draft, sequence).await {
                Err(ClientError::Chain(failure)) if failure.is_sequence_mismatch() => match failure.expected_sequence()
                {
                    Some(expected) => expected,
                    None => self.queries().existing_account(self.address()).await?.sequence,
                },
                Err(ClientError::Rpc { reason, .. } | ClientError::Refused { reason, .. })
                    if draft.bytes > DEFAULT_DRY_RUN_BYTES =>
                {
                    let log = format!("the node did not take a dry run of {} bytes: {reason}", draft.bytes);
                    return Err(draft.refusal(ChainFailure::TOO_MANY_BYTES, log));
                }
                run => return Ok((run?, sequence)),
            };
        }
        Err(self.contended(attempts))
    }

    pub(super) fn gas_limit(&self, draft: &Draft, used: u64) -> Result<u64, ClientError> {
        self.queries().config().gas.limit(&draft.body.messages, used).ok_or_else(|| {
            let log = format!("it needs {used} gas and a margin, and a transaction may use {MAX_TRANSACTION_GAS}");
            draft.refusal(ChainFailure::TOO_MUCH_GAS, log)
        })
    }

    async fn gas_used(&self, draft: &Draft) -> Result<u64, ClientError> {
        let guess = self.next_sequence.lock().await;
        let committed = self.queries().existing_account(self.address()).await?.sequence;
        Ok(self.measure(draft, committed.max(*guess)).await?.0.gas_used)
    }

    async fn dry_run(&self, draft: &Draft, sequence: u64) -> Result<DryRun, ClientError> {
        let raw = self.for_simulation(body_bytes(draft.body.clone()), sequence).await?;
        self.queries().simulate_bytes(raw.encode_to_vec(), &draft.what).await
    }
}

impl QueryClient {
    /// A dry run of an encoded transaction. The node does not check its signatures.
    pub(super) async fn simulate_bytes(&self, tx_bytes: Vec<u8>, what: &str) -> Result<DryRun, ClientError> {
        let request = SimulateRequest { tx_bytes, ..SimulateRequest::default() };
        let answer: SimulateResponse = self.service(SIMULATE, &request).await.map_err(|error| match error {
            ClientError::Chain(failure) => {
                ChainFailure { stage: Stage::Simulation, what: what.into(), ..failure }.into()
            }
            other => other,
        })?;
        let gas = answer.gas_info.ok_or_else(|| ClientError::answer(SIMULATE, "it has no gas information"))?;
        Ok(DryRun { gas_used: gas.gas_used, events: answer.result.map(|result| result.events).unwrap_or_default() })
    }
}

/// The kinds of a transaction's messages, for errors.
pub(super) fn kinds(messages: &[Any]) -> String {
    let mut kinds: Vec<_> = messages.iter().map(kind_of).collect();
    kinds.dedup();
    let kinds = kinds.join(", ");
    if messages.len() > 1 { format!("{kinds} ({} messages)", messages.len()) } else { kinds }
}

/// Messages and a memo that fit into one transaction.
pub(super) struct Draft {
    pub(super) body: Body,
    /// The kinds of the messages, for errors.
    pub(super) what: String,
    bytes: usize,
}

impl Draft {
    pub(super) fn new(messages: Vec<Any>, memo: &str) -> Result<Self, ClientError> {
        let what = kinds(&messages);
        let body = Body::new(messages, memo, 0u32);
        let bytes = body.clone().into_proto().encoded_len() + ENVELOPE_BYTES;
        let draft = Self { body, what, bytes };
        if bytes > MAX_TRANSACTION_BYTES {
            let log = format!("it has {bytes} bytes, and a transaction may have {MAX_TRANSACTION_BYTES}");
            return Err(draft.refusal(ChainFailure::TOO_MANY_BYTES, log));
        }
        Ok(draft)
    }

    fn refusal(&self, code: u32, log: String) -> ClientError {
        ChainFailure { stage: Stage::Simulation, ..ChainFailure::check(&self.what, code, log) }.into()
    }
}
