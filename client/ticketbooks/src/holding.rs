//! A payment that signers hold, and broadcast at a secret time (`docs/protocol/crypto.md` §6.6). Deposits, top-ups and transfers
//! all leave this way.

use std::time::Duration;

use cosmwasm_std::{Coin, from_json};
use nym_io::clock;
use nyxd_client::ecash::contract::msg::ExecuteMsg;
use nyxd_client::ecash::contract::state::{NEXT_DEPOSIT, UNRECORDED_WORTH};
use nyxd_client::mixnet::contract::state::INTERVAL;
use nyxd_client::mixnet::contract::types::Interval;
use nyxd_client::{AccountId, ClientError, Execution, HeldPayment, Ledger, Sequenced, redacted};
use rand::SeedableRng;
use rand::rngs::OsRng;
use rand::seq::SliceRandom;
use rand_chacha::ChaCha20Rng;
use sha2::{Digest, Sha256};
use tokio::time::{sleep, timeout};

use crate::{Apis, Buyer, Progress, Result, Schedule, TicketbookError};

/// How often one call has a payment signed before it gives up.
pub(crate) const MAX_ROUNDS: u32 = 5;
/// Signers that are given a transaction.
const HOLDERS: usize = 2;
/// That of the live chain.
const BLOCK_TIME: Duration = Duration::from_secs(5);
/// Timeout heights are multiples of this: three days of the live chain.
const HEIGHT_GRID: u64 = 50_000;
/// The same for every number of deposits and top-ups.
pub(crate) const MEMO: &str = "ticketbook deposit";

/// Whether a buyer's purchases take their steps at secret times. On upstream's contracts none does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Wait {
    /// It broadcasts, collects and spends at once. Whoever sees the time of one of these steps can name its account.
    Never,
    /// The short window follows from the epoch of this mixnet contract. Without one it is the longest.
    ByEpoch(Option<AccountId>),
    /// With this short window, for tests.
    Window(Duration),
}

/// What the chain says before a payment is signed.
pub(crate) struct Conditions {
    /// Whether signers hold transactions, which depends on the contract alone.
    pub(crate) may_hold: bool,
    pub(crate) epoch: Duration,
    pub(crate) latest_deposit: Option<u32>,
}

impl Conditions {
    /// Times within the window of a buyer who has no tickets.
    pub(crate) fn short_schedule(&self) -> Schedule {
        Schedule::draw(Schedule::window(self.epoch, Duration::ZERO), &mut OsRng)
    }
}

/// The timeout height of a transaction that is broadcast `delay` after block `height`.
pub(crate) fn last_block(height: u64, delay: Duration) -> u64 {
    let estimate = height.saturating_add(delay.as_secs() / BLOCK_TIME.as_secs());
    (estimate / HEIGHT_GRID + 2).saturating_mul(HEIGHT_GRID)
}

impl<L: Ledger, A: Apis> Buyer<L, A> {
    /// The same buyer with [`Wait::Never`]. It also hurries the purchases in its store that it finishes.
    #[must_use]
    pub fn at_once(self) -> Self {
        Self { wait: Wait::Never, ..self }
    }

    /// Pays what a deposit lacks since the price has risen, and returns that. The contract takes no second top-up, so nothing is
    /// stored.
    ///
    /// # Errors
    /// It can be repeated after any of them.
    pub async fn top_up(&self, deposit_id: u32, progress: &mut (dyn FnMut(Progress) + Send)) -> Result<Option<Coin>> {
        let (conditions, seed) = (self.conditions().await?, rand::random::<[u8; 32]>());
        for round in 0..MAX_ROUNDS {
            let Some(missing) = self.missing(deposit_id).await? else { return Ok(None) };
            let schedule = conditions.short_schedule();
            let (sequence, height) = self.account()?.sequence().await?;
            let payment = HeldPayment::Executions(vec![self.top_up_message(deposit_id, missing.clone())?]);
            let signed = self.account()?.sign(&payment, MEMO, sequence, last_block(height, schedule.broadcast)).await?;
            progress(Progress::Depositing { price: missing.to_string() });
            self.send(&signed, conditions.may_hold.then_some(schedule.broadcast), &seed, round).await?;
            if conditions.may_hold {
                progress(Progress::Waiting { ready_by: crate::store::time_in(schedule.collection) });
            }
            sleep(schedule.collection).await;
            for _ in 0..self.deadlines.looks {
                if self.missing(deposit_id).await?.is_none() {
                    return Ok(Some(missing));
                }
                sleep(self.deadlines.look_pause).await;
            }
        }
        Err(TicketbookError::Dropped)
    }

    /// What a deposit lacks. The question is about a user's key as well, which does not matter here.
    pub(crate) async fn missing(&self, deposit_id: u32) -> Result<Option<Coin>, ClientError> {
        Ok(self.ecash.issuance_standing(deposit_id, "").await?.missing)
    }

    pub(crate) fn top_up_message(&self, deposit_id: u32, missing: Coin) -> Result<Execution, ClientError> {
        Execution::new(self.ecash.address(), &ExecuteMsg::TopUpDeposit { deposit_id }, vec![missing])
    }

    pub(crate) fn account(&self) -> Result<&dyn Sequenced> {
        self.ecash.ledger().sequenced().ok_or(TicketbookError::NeedsAccount)
    }

    /// A false answer could end the wait, shorten it, or hide a deposit. No contract becomes upstream's, so no later answer
    /// makes it that.
    pub(crate) async fn conditions(&self) -> Result<Conditions> {
        let at_once = Conditions { may_hold: false, epoch: Duration::ZERO, latest_deposit: None };
        let (mixnet, epoch) = match &self.wait {
            Wait::Never => return Ok(at_once),
            Wait::ByEpoch(mixnet) => (mixnet.as_ref(), Duration::MAX),
            Wait::Window(window) => (None, *window * 2),
        };
        let ecash = self.ecash.address();
        let mut keys = vec![(ecash, UNRECORDED_WORTH.as_slice().to_vec()), (ecash, NEXT_DEPOSIT.as_slice().to_vec())];
        keys.extend(mixnet.map(|mixnet| (mixnet, INTERVAL.as_slice().to_vec())));
        let values = self.stored(&keys).await?;
        if values[0].is_empty() && !self.store.is_own_contract(ecash).await? && self.ecash.is_upstream().await? {
            return Ok(at_once);
        }
        self.store.note_own_contract(ecash).await?;
        let interval = values.get(2).and_then(|interval| from_json::<Interval>(interval).ok());
        Ok(Conditions {
            may_hold: true,
            epoch: interval.map_or(epoch, |interval| interval.epoch_length()),
            latest_deposit: from_json::<u32>(&values[1]).ok().and_then(|next| next.checked_sub(1)),
        })
    }

    /// Has signers broadcast the transaction after `delay`; without one the buyer does it. `secret` orders the signers, and each
    /// round begins with others.
    pub(crate) async fn send(&self, signed: &[u8], delay: Option<Duration>, secret: &[u8], round: u32) -> Result<()> {
        let Some(delay) = delay else { return Ok(self.account()?.broadcast(signed).await?) };
        let mut signers: Vec<_> = self.generation().await?.signers.iter().map(|signer| signer.api.clone()).collect();
        signers.shuffle(&mut ChaCha20Rng::from_seed(Sha256::digest(secret).into()));
        let first = round as usize * HOLDERS % signers.len().max(1);
        signers.rotate_left(first);
        let (start, mut holders, mut tried) = (clock::now(), 0, Vec::new());
        for api in &signers {
            let holding = self.apis.hold_transaction(api, signed, delay.saturating_sub(clock::elapsed(start)));
            match timeout(self.deadlines.answer, holding).await.unwrap_or_else(|_| Err(self.no_answer())) {
                Ok(()) => holders += 1,
                Err(reason) => tried.push((redacted(api), reason)),
            }
            if holders == HOLDERS {
                break;
            }
        }
        if holders == 0 { Err(TicketbookError::NotHeld { tried }) } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_timeout_height_depends_on_the_broadcast_alone() {
        for broadcast in [10_000, 49_999, 50_000, 50_001, 31_234_567] {
            for blocks in [0, 1, 180, 8640] {
                let last = last_block(broadcast - u64::from(blocks), BLOCK_TIME * blocks);
                assert_eq!(last, last_block(broadcast, Duration::ZERO));
                assert!((broadcast + HEIGHT_GRID..=broadcast + 2 * HEIGHT_GRID).contains(&last));
            }
        }
    }
}
