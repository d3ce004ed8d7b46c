//! What signers have earned: each an equal part of the day's budget, times the share of the day's ticketbooks that it has signed.
//!
//! A signer can sign what nobody has ordered. So a deposit counts only if more signers name it than may be hostile: invented ones
//! neither raise the inventor's share nor lower anybody else's.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use cosmwasm_std::Uint128;
use ed25519_dalek::{Signer as _, VerifyingKey};
use futures::future::join_all;
use hex::FromHex as _;
use nym_api_requests::issued::IssuedTicketbooksRequestBody;
use nym_api_requests::quorum::Signer;
use nym_api_requests::{NymApiClient, SignedMessage};
use nym_ecash::{EcashDay, EcashError, IssuedTicketbook, VerificationKeyAuth};
use rand::SeedableRng as _;
use rand::rngs::StdRng;
use rand::seq::IteratorRandom as _;
use sha2::{Digest as _, Sha256};
use tokio::time::timeout;

use super::{DAY, Payment, RewarderError, ValidatorRewarder};

const HOUR: u64 = 3600;
/// Hours after an expiration date's end at which signers are first asked, and until which one that fails is asked again.
const FIRST_HOUR: u64 = 2;
const LAST_HOUR: u64 = 12;
/// Ticketbooks of each signer that are verified: as many as every signer hands out at once.
const SAMPLE: usize = 50;
/// Deposits of one date that are read of a signer.
const MOST_DEPOSITS: usize = 1 << 22;
/// For all that is asked of one signer.
const PATIENCE: Duration = Duration::from_secs(120);

/// Why a signer is not paid for a day. It is asked again the next day: nobody is banned.
#[derive(Debug, thiserror::Error)]
enum Unproven {
    #[error(transparent)]
    Api(#[from] nym_api_requests::ClientError),
    #[error(transparent)]
    Chain(#[from] nyxd_client::ClientError),
    #[error(transparent)]
    Invalid(#[from] EcashError),
    #[error("it does not answer in time")]
    Slow,
    #[error("its list of deposits has an invalid signature, has the wrong date, or is too long")]
    List,
    #[error("it does not show the ticketbook of deposit {0} that it has committed to")]
    Ticketbook(u32),
}

impl ValidatorRewarder {
    /// Owes what is due for the next expiration date, if that is over.
    pub(super) async fn check_issuance(&mut self) -> Result<(), RewarderError> {
        let budget = self.settings.ticketbook_issuance_daily_budget;
        if budget == 0 {
            return self.record(|journal| journal.next_expiration = None).await;
        }
        let now = self.client.queries().latest_block().await?.time;
        let day = self.journal.next_expiration.unwrap_or(now / DAY);
        self.record(|journal| journal.next_expiration = Some(day)).await?;
        let until = (day + 1) * DAY;
        let hours = now.saturating_sub(until) / HOUR;
        let date = i64::try_from(day * DAY).ok().and_then(|start| EcashDay::containing(start).ok());
        let (Some(date), Some(generation)) = (date, self.context.generations.in_service()) else { return Ok(()) };
        if hours < FIRST_HOUR || self.asked_in == now / HOUR {
            return Ok(());
        }

        let (signers, threshold) = (&generation.public.signers, generation.public.threshold);
        let answers = join_all(signers.iter().map(|signer| timeout(PATIENCE, self.proven(signer, date)))).await;
        let (mut proven, mut left_out) = (BTreeMap::new(), BTreeMap::new());
        for (signer, answer) in signers.iter().zip(answers) {
            match answer.unwrap_or(Err(Unproven::Slow)) {
                Ok(deposits) => drop(proven.insert(self.client.queries().address(&signer.owner)?, deposits)),
                Err(reason) => drop(left_out.insert(signer.owner.clone(), format!("{:.300}", reason.to_string()))),
            }
        }
        if !left_out.is_empty() && hours < LAST_HOUR {
            tracing::warn!(%date, ?left_out, "not all signers prove what they have issued; they are asked again in an hour");
            self.asked_in = now / HOUR;
            return Ok(());
        }
        let amounts = shares(proven, budget, (signers.len(), threshold), self.settings.minimum_daily_ticketbooks);
        let memo = format!("rewards for issuing ticketbooks that expired on {date}");
        let payment = Payment { memo, until, amounts, left_out, state: self.first_state() };
        self.record(|journal| {
            journal.owe(payment);
            journal.next_expiration = Some(day + 1);
        })
        .await
    }

    /// The deposits that a signer has committed to, if a sample of their ticketbooks verifies.
    async fn proven(&self, signer: &Signer, date: EcashDay) -> Result<BTreeSet<u32>, Unproven> {
        let api = self.context.peer(&signer.api);
        let (deposits, Some(root)) = commitment(&api, signer, date).await? else { return Ok(BTreeSet::new()) };
        // Nobody else can foresee the sample, and asking again draws no other.
        let secret = self.context.identity.sign(format!("sample of {} for {date}", signer.owner).as_bytes());
        let mut draw = StdRng::from_seed(Sha256::digest(secret.to_bytes()).into());
        let sample = deposits.iter().copied().choose_multiple(&mut draw, SAMPLE);
        let request = IssuedTicketbooksRequestBody { expiration_date: date, deposits: sample };
        let request = SignedMessage::sign(request, &self.context.identity);
        let proof = api.issued_ticketbooks_challenge_commitment(&request).await?.body.merkle_proof;
        proof.verify(&root)?;
        let shown = api.issued_ticketbooks_data(&request).await?.body.partial_ticketbooks;
        let owner = self.client.queries().address(&signer.owner)?;
        let mut keys = BTreeMap::new();
        for &deposit in &request.body.deposits {
            let is_committed = |book: &&IssuedTicketbook| {
                let leaf = book.leaf();
                (book.deposit_id, book.expiration_date) == (deposit, date)
                    && proof.included_leaves.iter().any(|one| one.hash == leaf)
            };
            let book = shown.get(&deposit).filter(is_committed).ok_or(Unproven::Ticketbook(deposit))?;
            if let Entry::Vacant(unknown) = keys.entry(book.epoch_id) {
                // From the chain: the keys of a ticketbook that has expired may be out of service.
                let key = self.dkg.verification_key(book.epoch_id, &owner).await?.filter(|share| share.verified);
                unknown.insert(VerificationKeyAuth::from_base58(&key.ok_or(Unproven::Ticketbook(deposit))?.share)?);
            }
            book.verify(&keys[&book.epoch_id])?;
        }
        Ok(deposits)
    }
}

/// A signer's deposits of a date, and the root of their tree if there are any.
async fn commitment(
    api: &NymApiClient,
    signer: &Signer,
    date: EcashDay,
) -> Result<(BTreeSet<u32>, Option<[u8; 32]>), Unproven> {
    let key = signer.identity.and_then(|key| VerifyingKey::from_bytes(&key).ok()).ok_or(Unproven::List)?;
    let mut deposits = BTreeSet::new();
    loop {
        let known = deposits.len();
        let page = api.issued_ticketbooks_from(date, known as u64).await?;
        if !page.is_signed_by(&key) || page.body.expiration_date != date || known > MOST_DEPOSITS {
            return Err(Unproven::List);
        }
        deposits.extend(page.body.deposits.iter().map(|deposit| deposit.deposit_id));
        if deposits.len() == known {
            return Ok((deposits, page.body.merkle_root.and_then(|root| <[u8; 32]>::from_hex(root).ok())));
        }
    }
}

/// Nothing for anybody if fewer than `minimum` deposits count.
fn shares<Account: Ord>(
    proven: BTreeMap<Account, BTreeSet<u32>>,
    budget: u64,
    (signers, threshold): (usize, usize),
    minimum: usize,
) -> BTreeMap<Account, Uint128> {
    let witnesses = threshold.min(signers - threshold + 1);
    let is_real = |deposit: &u32| proven.values().filter(|named| named.contains(deposit)).count() >= witnesses;
    let real: BTreeSet<u32> = proven.values().flatten().copied().filter(is_real).collect();
    if real.len() < minimum.max(1) {
        return BTreeMap::new();
    }
    let share = |own: usize| Uint128::from(budget).multiply_ratio(own as u64, (real.len() * signers) as u64);
    proven.into_iter().map(|(account, named)| (account, share(named.intersection(&real).count()))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invented_deposits_change_nobodys_share() {
        let paid = |inventions: u32, minimum| -> Vec<_> {
            let proven =
                [1..5, 1..5, 1..3, 3..5 + inventions].map(BTreeSet::from_iter).into_iter().enumerate().collect();
            shares(proven, 400, (4, 3), minimum).values().map(Uint128::u128).collect()
        };
        assert_eq!([paid(0, 4), paid(1000, 4)], [[100, 100, 50, 50]; 2]);
        assert!(paid(1000, 5).is_empty());
    }
}
