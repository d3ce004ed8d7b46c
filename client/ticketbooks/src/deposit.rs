//! Paying for a purchase at once, and finding out whether that has worked. No clock decides it, and no error that leaves it open:
//! a deposit can stand in no block after a certain one, and when the chain is past that, it is there or never will be.
//! The key of a deposit that has left is kept for weeks even then, because a single node may be wrong about the chain.

use cosmwasm_std::Coin;
use futures::StreamExt;
use nyxd_client::ecash::Ecash;
use nyxd_client::{ClientError, Ledger, Stage as Failed};
use tokio::time::sleep;

use crate::progress::Progress;
use crate::store::{Purchase, SentDeposit};
use crate::{Buyer, Result, TicketbookError};

/// For how many blocks the key of a deposit is kept that the chain has gone past: four weeks of the live chain.
const KEPT_BLOCKS: u64 = 500_000;

/// What an error says about a deposit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    /// It was given to no node.
    NeverLeft,
    /// A node was given it and refused it, or it failed in its block.
    Refused,
    /// Nothing.
    Unknown,
}

impl<L: Ledger, A: Sync> Buyer<L, A> {
    /// Pays for a prepared purchase.
    pub(crate) async fn pay(&self, purchase: &Purchase, progress: &mut (dyn FnMut(Progress) + Send)) -> Result<u32> {
        let price = self.price().await?;
        progress(Progress::terms(purchase.ticket_type, 1, Some(&price), Some(purchase.expiration)));
        let latest_before = self.ecash.latest_deposit().await?.map(|deposit| deposit.id);
        let height = self.ecash.ledger().latest_block().await?.height;
        let last_block = height.saturating_add(self.deadlines.deposit_blocks);
        let sent = SentDeposit { last_block, latest_before, missed_at: None };
        self.store.broadcasting(purchase.id, sent).await?;
        progress(Progress::Depositing { price: price.to_string() });
        let error = match self.ecash.deposit_until(&purchase.deposit_public_key(), price, last_block).await {
            Ok((deposit_id, _)) => return self.deposited(purchase, deposit_id, progress).await,
            Err(error) => error,
        };
        match fate(&error) {
            Fate::NeverLeft => self.store.drop_unpaid(purchase.id).await?,
            Fate::Refused => self.store.not_found(purchase.id, latest_before, Some(last_block)).await?,
            Fate::Unknown => {
                if let Some(deposit_id) = self.look_for_deposit(purchase, sent, &error.to_string()).await? {
                    return self.deposited(purchase, deposit_id, progress).await;
                }
            }
        }
        Err(error.into())
    }

    /// What a ticketbook costs the account that pays.
    pub(crate) async fn price(&self) -> Result<Coin, ClientError> {
        match self.ecash.ledger().sender() {
            Some(payer) => self.ecash.price_for(payer).await,
            None => self.ecash.default_deposit().await,
        }
    }

    pub(crate) async fn deposited(
        &self,
        purchase: &Purchase,
        deposit_id: u32,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<u32> {
        self.store.paid(purchase.id, deposit_id).await?;
        progress(Progress::Deposited { deposit_id });
        Ok(deposit_id)
    }

    /// Looks on the chain for a deposit that may have been made. `None`: the chain has gone past it.
    ///
    /// # Errors
    /// [`TicketbookError::DepositUncertain`] while it may still come; `reason` says how that came about.
    pub(crate) async fn look_for_deposit(
        &self,
        purchase: &Purchase,
        sent: SentDeposit,
        reason: &str,
    ) -> Result<Option<u32>> {
        let (key, mut seen, mut reason) = (purchase.deposit_public_key(), sent.latest_before, reason.to_owned());
        for look in 0..self.deadlines.looks.max(1) {
            if look > 0 {
                sleep(self.deadlines.look_pause).await;
            }
            let height = match self.look(&key, &sent, &mut seen).await {
                Ok(Look::Found(deposit_id)) => return Ok(Some(deposit_id)),
                Ok(Look::NotBefore(height)) => height,
                Err(error) if sent.missed_at.is_some() => return Err(error.into()),
                Err(error) => {
                    reason = error.to_string();
                    // The node has not executed that block yet.
                    if error.chain_failure().is_some() {
                        continue;
                    }
                    break;
                }
            };
            match sent.missed_at {
                Some(missed_at) if height > missed_at.saturating_add(KEPT_BLOCKS) => {
                    self.store.drop_unpaid(purchase.id).await?;
                    return Ok(None);
                }
                None if height <= sent.last_block => {}
                _ => {
                    self.store.not_found(purchase.id, seen, Some(height)).await?;
                    return Ok(None);
                }
            }
        }
        self.store.not_found(purchase.id, seen, None).await?;
        Err(TicketbookError::DepositUncertain { reason, last_block: sent.last_block })
    }

    /// Looks among the deposits after those that were seen. The height is read first, so that all blocks before it were
    /// searched.
    async fn look(&self, key: &str, sent: &SentDeposit, seen: &mut Option<u32>) -> Result<Look, ClientError> {
        let height = self.ecash.ledger().latest_block().await?.height;
        // The next request may reach a node that lags. Asked for a height, it fails instead of omitting the deposit.
        let decides = sent.missed_at.is_none() && height > sent.last_block;
        let pinned = self.ecash.ledger().pinned(height).filter(|_| decides);
        let pinned = pinned.map(|ledger| Ecash::new(ledger, self.ecash.address().clone()));
        let mut deposits = match &pinned {
            Some(ecash) => ecash.deposits(*seen),
            None => self.ecash.deposits(*seen),
        };
        while let Some(deposit) = deposits.next().await.transpose()? {
            if deposit.deposit.bs58_encoded_ed25519_pubkey == key {
                return Ok(Look::Found(deposit.id));
            }
            *seen = Some(deposit.id);
        }
        Ok(Look::NotBefore(height))
    }
}

/// What came of one look.
enum Look {
    Found(u32),
    /// It is in no block before this height.
    NotBefore(u64),
}

fn fate(error: &ClientError) -> Fate {
    match error {
        ClientError::NoAccount { .. }
        | ClientError::NoEndpoint { .. }
        | ClientError::NoContract { .. }
        | ClientError::ReadOnly { .. }
        | ClientError::Endpoint { .. }
        | ClientError::OtherChain { .. }
        | ClientError::Message { .. }
        | ClientError::Address { .. }
        | ClientError::Mnemonic { .. } => Fate::NeverLeft,
        // The dry run comes before the first signature.
        ClientError::Chain(failure) if failure.stage == Failed::Simulation => Fate::NeverLeft,
        ClientError::Chain(_) | ClientError::SequenceContended { .. } => Fate::Refused,
        ClientError::Rpc { .. }
        | ClientError::Refused { .. }
        | ClientError::Deadline { .. }
        | ClientError::Answer { .. }
        | ClientError::Disagreement { .. }
        | ClientError::Behind { .. }
        | ClientError::NoPublicKey { .. }
        | ClientError::Uncertain { .. }
        | ClientError::NotIncluded { .. }
        | ClientError::MissingEvent { .. } => Fate::Unknown,
    }
}
