//! Payments that are signed now and broadcast later (`docs/protocol/crypto.md` §6.6).

use async_trait::async_trait;
use cosmwasm_std::Coin;
use futures::future::join3;

use super::broadcast::Broadcast;
use super::messages::execution;
use super::signed::Position;
use super::simulation::Draft;
use crate::{AccountId, ClientError, Execution, SignedTransaction, SigningClient, SigningTerms, bank_send};

/// The gas limit is this much for the transaction, and again for each message. A dry run's figure would depend on the state
/// of the chain, and so tell when the transaction was signed.
const GAS_STEP: u64 = 200_000;

/// What a buyer of ticketbooks pays.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HeldPayment {
    /// Deposits and top-ups.
    Executions(Vec<Execution>),
    /// Coins for this account.
    Transfer(AccountId, Coin),
}

/// An account whose caller chooses each transaction's sequence. Of all transactions with one sequence, at most one takes effect.
#[async_trait]
pub trait Sequenced: Send + Sync {
    /// The sequence of its next transaction, and the block after which that was so. It first waits for those in the mempool,
    /// because signers refuse another transaction with their sequence.
    async fn sequence(&self) -> Result<(u64, u64), ClientError>;

    /// A signed `TxRaw`. No node sees its messages. It fails if the account cannot pay for them and the fee.
    async fn sign(
        &self,
        payment: &HeldPayment,
        memo: &str,
        sequence: u64,
        last_block: u64,
    ) -> Result<Vec<u8>, ClientError>;

    /// Gives it to a node. Only the chain tells whether it takes effect.
    async fn broadcast(&self, transaction: &[u8]) -> Result<(), ClientError>;

    /// Whether the transaction with this hash, in hex, has taken effect.
    async fn has_succeeded(&self, hash: &str) -> Result<bool, ClientError>;
}

#[async_trait]
impl Sequenced for SigningClient {
    async fn sequence(&self) -> Result<(u64, u64), ClientError> {
        let _a_node_may_refuse_dry_runs = self.settled_sequence().await;
        let (account, height) = self.queries().account_and_height(self.address()).await?;
        Ok((account.sequence, height))
    }

    async fn sign(
        &self,
        payment: &HeldPayment,
        memo: &str,
        sequence: u64,
        last_block: u64,
    ) -> Result<Vec<u8>, ClientError> {
        let (queries, sender) = (self.queries(), self.address());
        let (messages, coins): (Vec<_>, Vec<_>) = match payment.clone() {
            HeldPayment::Executions(all) => {
                all.into_iter().map(|one| (execution(sender, one.clone()), one.funds)).unzip()
            }
            HeldPayment::Transfer(to, coin) => {
                (vec![bank_send(sender, &to, std::slice::from_ref(&coin))], vec![vec![coin]])
            }
        };
        let spent = coins.iter().flatten().fold(0, |sum: u128, coin| sum.saturating_add(coin.amount.u128()));
        let gas = GAS_STEP * (1 + messages.len() as u64);
        let draft = Draft::new(messages, memo)?;
        let chain_id = queries.checked_chain_id().await?;
        let balance = queries.balance(sender, queries.mix_denom());
        let (account, balance, minimum) =
            join3(queries.account_and_height(sender), balance, queries.minimum_gas_price()).await;
        let (account, height) = account?;
        let amount = queries.fee_for(gas, minimum, &draft.what).await?;
        let fee = self.fee(&draft, gas, amount, spent, &balance?)?;
        let terms =
            SigningTerms { fee: vec![Coin::new(amount, queries.mix_denom())], gas_limit: gas, sequence, is_held: true };
        self.pass_gate(&draft, Some(terms)).await?;
        let position = Position { chain_id, account_number: account.number, sequence, height };
        Ok(SignedTransaction::new(self.signer(), draft.until(Some(last_block))?, fee, &position)?.bytes.into())
    }

    async fn broadcast(&self, transaction: &[u8]) -> Result<(), ClientError> {
        match self.queries().broadcast(transaction).await {
            Broadcast::Invalid(failure) => Err(failure.into()),
            Broadcast::Accepted | Broadcast::Inconclusive(_) => Ok(()),
        }
    }

    async fn has_succeeded(&self, hash: &str) -> Result<bool, ClientError> {
        let hash = hash.parse().map_err(|reason| ClientError::message("a transaction's hash", reason))?;
        Ok(self.queries().find_transaction(hash).await?.is_some_and(|found| found.is_ok()))
    }
}
