//! Paying once. Each transaction is in the journal before it leaves, and is resolved from there after a crash or a lost answer.

use std::sync::Arc;

use cosmwasm_std::{Coin, Uint128};
use futures::TryStreamExt;
use nyxd_client::{AccountId, Any, ClientError, Hash, Outcome, bank_send};
use parking_lot::Mutex;

use super::{Payment, PaymentState, RewarderError, ValidatorRewarder};

/// More than any production chain makes. It bounds the search for an earlier payment.
const BLOCKS_PER_SECOND: u64 = 5;

impl ValidatorRewarder {
    /// Brings every open payment as far as it can come now. One that fails holds up no other.
    pub(super) async fn pay(&mut self) -> Result<(), RewarderError> {
        let mut result = Ok(());
        for index in 0..self.journal.payments.len() {
            if self.journal.payments[index].is_open() && !self.settings.monitor_only {
                result = result.and(self.advance(index).await);
            }
        }
        result
    }

    async fn advance(&mut self, index: usize) -> Result<(), RewarderError> {
        let (payment, chain) = (self.journal.payments[index].clone(), self.client.queries());
        let PaymentState::Sent { from, first_block, last_block } = &payment.state else {
            return self.send(index, &payment).await;
        };
        let paid = match self.journal.transactions.get(&payment.memo) {
            Some(signed) => match chain.resolve(signed).await {
                Outcome::Included(found) => Some(found.hash),
                Outcome::Failed(_) | Outcome::Dead => None,
                Outcome::Unknown { reason } => return Err(ClientError::Uncertain { hash: signed.hash, reason }.into()),
            },
            // Earlier releases recorded only the range of blocks.
            None if chain.height().await? <= *last_block => return Ok(()),
            None => chain.find_sent(&self.messages(from, &payment), &payment.memo, *first_block..=*last_block).await?,
        };
        self.settle(index, paid).await
    }

    async fn send(&mut self, index: usize, payment: &Payment) -> Result<(), RewarderError> {
        let (from, chain) = (self.client.address().clone(), self.client.queries().clone());
        let balance = chain.balance(&from, chain.mix_denom()).await?.amount.u128();
        let missing = (payment.total() + self.reserve).saturating_sub(balance);
        if missing > 0 {
            return Err(RewarderError::Poor { account: from, missing });
        }
        match self.paid_before(payment).await {
            Ok(None) => {}
            Ok(paid) => return self.settle(index, paid).await,
            Err(error @ ClientError::Refused { .. }) => {
                tracing::warn!(%error, "the node cannot search for earlier payments; relying on the journal");
            }
            Err(error) => return Err(error.into()),
        }

        let journal = Arc::new(Mutex::new(self.journal.clone()));
        let (recorded, file) = (journal.clone(), self.file.clone());
        let client = self.client.with_recorder(move |signed| {
            let mut journal = recorded.lock();
            let mut changed = journal.clone();
            changed.sending(index, signed);
            changed.write(&file).map_err(std::io::Error::other)?;
            *journal = changed;
            Ok(())
        });
        let sent = client.execute_messages(self.messages(&from, payment), &payment.memo).await;
        self.journal = journal.lock().clone();
        self.settle(index, Some(sent?.hash)).await
    }

    /// The transaction that has made this payment already, which a journal from an old disk image does not know.
    async fn paid_before(&self, payment: &Payment) -> Result<Option<Hash>, ClientError> {
        let (from, chain) = (self.client.address(), self.client.queries());
        let latest = chain.latest_block().await?;
        let seconds = latest.time.saturating_sub(payment.until) + 1;
        let after = latest.height.saturating_sub(seconds * BLOCKS_PER_SECOND);
        // The conditions must hold within one event.
        let query =
            format!("message.sender='{from}' AND message.action='/cosmos.bank.v1beta1.MsgSend' AND tx.height>{after}");
        let mut transfers = chain.search_transactions(&query);
        while let Some(found) = transfers.try_next().await? {
            if found.is_ok() && found.memo().as_ref() == Some(&payment.memo) {
                return Ok(Some(found.hash));
            }
        }
        Ok(None)
    }

    /// Writes down which transaction has paid, or that none ever will.
    async fn settle(&mut self, index: usize, transaction: Option<Hash>) -> Result<(), RewarderError> {
        let state = transaction.map_or(PaymentState::Due, |hash| PaymentState::Paid { transaction: hash.to_string() });
        self.record(|journal| {
            journal.payments[index].state = state;
            journal.transactions.remove(&journal.payments[index].memo);
        })
        .await?;
        if let Some(transaction) = transaction {
            let payment = &self.journal.payments[index];
            self.metrics.paid.inc_by(u64::try_from(payment.total()).unwrap_or(u64::MAX));
            tracing::info!(%transaction, total = payment.total(), "paid {}", payment.memo);
        }
        Ok(())
    }

    fn messages(&self, from: &AccountId, payment: &Payment) -> Vec<Any> {
        let coin = |amount: &Uint128| Coin::new(*amount, self.client.queries().mix_denom());
        payment.amounts.iter().map(|(to, amount)| bank_send(from, to, &[coin(amount)])).collect()
    }
}
