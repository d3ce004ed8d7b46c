//! The one path from messages to a broadcast (`docs/protocol/transactions.md` §1).

use std::time::Duration;

use cosmrs::proto::cosmos::tx::v1beta1::AuthInfo;
use cosmrs::tx::{Body, Fee};
use cosmwasm_std::Coin;
use futures::future::{BoxFuture, join3};
use tokio::time::Instant;

use super::blocks::read_height;
use super::outcome::End;
use super::signed::{Position, body_bytes};
use super::simulation::Draft;
use super::spending::balance_needed;
use super::tracker::{Tracker, Until};
use crate::{
    Any, ChainFailure, ClientError, Gas, OfflineTransaction, PendingTransaction, Preview, QueryClient,
    SignedTransaction, SigningClient, SigningTerms, Terms,
};

/// Blocks for which a transaction is valid, unless its terms name the last one.
const VALIDITY: u64 = 100;
/// An older height is read again before signing: a development chain can make many blocks during one dry run.
const HEIGHT_MAX_AGE: Duration = Duration::from_secs(1);

impl SigningClient {
    /// Boxed so that signing and broadcasting are compiled here, not again in each dependent crate.
    pub(super) fn send_until<'a>(
        &'a self,
        until: Until,
        messages: Vec<Any>,
        memo: &'a str,
        mut terms: Terms,
    ) -> BoxFuture<'a, Result<PendingTransaction, ClientError>> {
        Box::pin(async move {
            let draft = Draft::new(messages, memo)?;
            if let Some(keyless) = &self.keyless {
                (keyless.receive)(self.preview(&draft, terms).await?);
                return Err(ClientError::ReadOnly { what: draft.what });
            }
            let attempts = self.queries().config().sequence_attempts;
            for _ in 0..attempts {
                // A node takes an account's transactions only in order, so the next sender waits until it has this one.
                let mut next_sequence = self.next_sequence.lock().await;
                let signed = self.sign(&draft, &mut terms, *next_sequence).await?;
                self.record(&signed).await?;
                let mut tracker = Tracker::new(self.queries().clone(), signed);
                let mut end = tracker.follow(Until::Accepted).await;
                if tracker.is_accepted() {
                    *next_sequence = tracker.signed().sequence.saturating_add(1);
                    drop(next_sequence);
                    if until == Until::Ended {
                        end = tracker.follow(until).await;
                    }
                }
                if !matches!(end, Some(End::Replaced { verified: true })) {
                    return PendingTransaction::new(tracker, end, until, draft.what);
                }
                tracing::debug!(hash = %tracker.signed().hash, "another transaction used the sequence; signing again");
            }
            Err(self.contended(attempts))
        })
    }

    pub(super) fn contended(&self, attempts: u32) -> ClientError {
        ClientError::SequenceContended { address: self.address().clone(), attempts }
    }

    async fn sign(&self, draft: &Draft, terms: &mut Terms, guess: u64) -> Result<SignedTransaction, ClientError> {
        let (fee, position) = self.prepare(draft, terms, guess).await?;
        let body = draft.until(Some(terms.last_block.unwrap_or(position.height + VALIDITY)))?;
        SignedTransaction::new(self.signer(), body, fee, &position)
    }

    /// It gets no timeout height by default, because collecting signatures can take days.
    async fn preview(&self, draft: &Draft, mut terms: Terms) -> Result<Preview, ClientError> {
        let (fee, Position { chain_id, account_number, sequence, .. }) = self.prepare(draft, &mut terms, 0).await?;
        let auth_info = AuthInfo { fee: Some(fee.into()), ..AuthInfo::default() };
        let transaction = OfflineTransaction::new(body_bytes(draft.until(terms.last_block)?), &auth_info)?;
        Ok(Preview { transaction, chain_id: chain_id.into(), account_number, sequence })
    }

    /// Leaves the gas limit in `terms`. A full dry run before each attempt would give a busy program on the same account
    /// the time to take every sequence first.
    async fn prepare(&self, draft: &Draft, terms: &mut Terms, guess: u64) -> Result<(Fee, Position<'_>), ClientError> {
        let (queries, address) = (self.queries(), self.address());
        let chain_id = queries.checked_chain_id().await?;
        let start = Instant::now();
        let balance = queries.balance(address, queries.mix_denom());
        let (account, balance, minimum) =
            join3(queries.account_and_height(address), balance, queries.minimum_gas_price()).await;
        let ((mut account, mut height), mut balance) = (account?, balance?);
        self.require_sequence(account.sequence)?;
        let guess = guess.max(account.sequence);
        let (gas, sequence, spent) = match terms.gas {
            // An explicit limit must also work with a node that refuses dry runs.
            Gas::Limit(limit) => (limit, self.mempool_sequence().await.unwrap_or(guess), 0),
            Gas::Simulated => {
                let (run, sequence) = self.measure(draft, guess).await?;
                let spent = balance_needed(&run.events, address.as_ref(), queries.mix_denom());
                (self.gas_limit(draft, run.gas_used)?, sequence, spent)
            }
        };
        terms.gas = Gas::Limit(gas);
        let fee = queries.fee_for(gas, minimum, &draft.what).await?;
        if spent > 0 && balance.amount.u128() < spent.saturating_add(fee) {
            // The dry run may have seen a later block.
            balance = queries.balance(address, queries.mix_denom()).await?;
        }
        if start.elapsed() > HEIGHT_MAX_AGE {
            (account, height) = queries.account_and_height(address).await?;
        }
        let sequence = sequence.max(account.sequence);
        self.require_sequence(sequence)?;
        let sequence = self.only_sequence.unwrap_or(sequence);
        let paid = self.fee(draft, gas, fee, spent, &balance)?;
        let checked = Instant::now();
        let signing =
            SigningTerms { fee: vec![Coin::new(fee, queries.mix_denom())], gas_limit: gas, sequence, is_held: false };
        self.pass_gate(draft, Some(signing)).await?;
        if checked.elapsed() > HEIGHT_MAX_AGE {
            // The sequence stays the one that the gate has seen. If it is used by now, the next attempt passes the gate again.
            let (later, later_height) = queries.account_and_height(address).await?;
            if later.sequence <= sequence {
                height = later_height;
            }
        }
        Ok((paid, Position { chain_id, account_number: account.number, sequence, height }))
    }

    /// Fails if the account is past the only sequence that this client may use.
    fn require_sequence(&self, next: u64) -> Result<(), ClientError> {
        if self.only_sequence.is_some_and(|only| next > only) { Err(self.contended(1)) } else { Ok(()) }
    }

    /// The balance is checked before signing, because a node's "insufficient funds" may answer the second copy of a
    /// transaction that has emptied the account. It must also cover what the messages have `spent`, or they fail after the fee is paid.
    pub(super) fn fee(
        &self,
        draft: &Draft,
        gas: u64,
        amount: u128,
        spent: u128,
        balance: &Coin,
    ) -> Result<Fee, ClientError> {
        let denom = self.queries().mix_denom();
        if balance.amount.u128() < amount.saturating_add(spent) {
            let besides = if spent > 0 { format!("{spent}{denom} plus a fee of ") } else { String::new() };
            let log =
                format!("spendable balance {balance} is smaller than {besides}{amount}{denom}: insufficient funds");
            return Err(ChainFailure::check(&draft.what, ChainFailure::INSUFFICIENT_FUNDS, log).into());
        }
        let denom = denom.parse().map_err(|reason| ClientError::message("a fee", reason))?;
        Ok(Fee::from_amount_and_gas(cosmrs::Coin { denom, amount }, gas))
    }

    async fn record(&self, signed: &SignedTransaction) -> Result<(), ClientError> {
        if let Some(record) = self.recorder.clone() {
            let signed = signed.clone();
            nym_io::disk::blocking(move || record(&signed)).await.map_err(|error| {
                ClientError::message("the transaction's record", format!("{error}; nothing was sent"))
            })?;
        }
        let SignedTransaction { hash, sequence, last_block, .. } = signed;
        tracing::debug!(%hash, sequence, last_block, "broadcasting a transaction");
        Ok(())
    }
}

impl QueryClient {
    /// The node's chain id, which must be the configured one if there is any.
    ///
    /// # Errors
    /// [`ClientError::OtherChain`] if it differs; when the node does not answer.
    pub async fn checked_chain_id(&self) -> Result<&str, ClientError> {
        if let Some(expected) = &self.config().chain_id {
            self.require_chain(expected).await?;
        }
        Ok(self.chain_id().await?.as_str())
    }
}

impl Draft {
    pub(super) fn until(&self, last_block: Option<u64>) -> Result<Body, ClientError> {
        // To the chain, a timeout height of zero means none.
        let timeout_height = read_height(last_block.map_or(0, |height| height.max(1)))?;
        Ok(Body { timeout_height, ..self.body.clone() })
    }
}
