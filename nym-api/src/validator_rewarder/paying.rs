//! Paying once. Before a transaction is signed, the journal says in which blocks it can stand. Whoever does not learn what came
//! of it, after a crash or a lost answer, waits until those have passed and reads them.

use cosmwasm_std::{Coin, Uint128};
use nyxd_client::{AccountId, Any, Hash, Terms, bank_send};

use super::{Payment, PaymentState, RewarderError, ValidatorRewarder};

/// Blocks after which a transaction is void.
const VALIDITY: u64 = 30;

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
        let (payment, chain) = (self.journal.payments[index].clone(), self.client.queries().clone());
        let height = chain.height().await?;
        if let PaymentState::Sent { from, first_block, last_block } = &payment.state {
            if height <= *last_block {
                return Ok(());
            }
            let found =
                chain.find_sent(&self.messages(from, &payment), &payment.memo, *first_block..=*last_block).await?;
            return self.settle(index, found);
        }

        let from = self.client.address().clone();
        let balance = chain.balance(&from, chain.mix_denom()).await?.amount.u128();
        let missing = (payment.total() + self.reserve).saturating_sub(balance);
        if missing > 0 {
            return Err(RewarderError::Poor { account: from, missing });
        }
        let (messages, last_block) = (self.messages(&from, &payment), height + VALIDITY);
        self.record(|journal| {
            journal.payments[index].state = PaymentState::Sent { from, first_block: height, last_block }
        })?;
        let terms = Terms { last_block: Some(last_block), ..Terms::default() };
        let sent = self.client.submit(messages, &payment.memo, terms).await?.included().await?;
        self.settle(index, Some(sent.hash))
    }

    /// Writes down which transaction has paid, or that none ever will.
    fn settle(&mut self, index: usize, transaction: Option<Hash>) -> Result<(), RewarderError> {
        let state = transaction.map_or(PaymentState::Due, |hash| PaymentState::Paid { transaction: hash.to_string() });
        self.record(|journal| journal.payments[index].state = state)?;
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
