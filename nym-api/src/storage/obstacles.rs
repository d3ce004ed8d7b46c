//! What keeps a signer from voting for the payment of a batch of tickets.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use nym_api_requests::payouts::{Delay, LARGE_BATCH, SMALL_BATCHES_PER_DAY, TicketVerdict, Unpayable};
use nym_ecash::SerialNumber;
use sqlx::SqliteConnection;

use super::Result;
use super::payouts::{Terms, last_allowed_batch, recorded};
use super::redemptions::Batch;

/// Tickets that are named to whoever asks for a vote.
const NAMED: usize = 100;

/// What keeps a batch from being claimed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// Tickets that this signer does not vote for; a hundred at most.
    Tickets(Vec<(SerialNumber, Flaw)>),
    /// The provider has had its small batches for the day; this is the latest.
    TooSoon(u64),
}

/// Why a signer does not vote for a ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Flaw {
    /// It is not on record, or is paid or expired.
    Unknown,
    /// It has no coin-index proof.
    Unproven,
    /// The quorum has ended its keys before their time.
    Ended,
    /// It was spent when others may have voted in this signer's place, or when it may have voted and forgotten it.
    Forgotten,
    /// Its provider has signed for no account.
    NoPayee,
    /// Its provider has signed for another account.
    OtherPayee,
    /// Its provider lacks the bond that the network requires.
    NotBonded,
    /// Another proposal claims it.
    Claimed(u64),
}

impl Obstacle {
    /// The proposals in the way, if there are any. One that can no longer pay is in nobody's.
    pub fn proposals(&self) -> BTreeSet<u64> {
        match self {
            Self::TooSoon(proposal_id) => BTreeSet::from([*proposal_id]),
            Self::Tickets(tickets) => tickets
                .iter()
                .filter_map(|(_, flaw)| if let Flaw::Claimed(proposal_id) = flaw { Some(*proposal_id) } else { None })
                .collect(),
        }
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let tickets = match self {
            Self::Tickets(tickets) => tickets,
            Self::TooSoon(proposal_id) => {
                return write!(
                    f,
                    "this provider has had {SMALL_BATCHES_PER_DAY} small batches in 24 hours, last in proposal {proposal_id}: \
                     try again later, or with at least {LARGE_BATCH} tickets"
                );
            }
        };
        let mut by_flaw: BTreeMap<Flaw, Vec<String>> = BTreeMap::new();
        for (serial, flaw) in tickets {
            by_flaw.entry(*flaw).or_default().push(bs58::encode(serial).into_string());
        }
        f.write_str("this signer will approve the batch only without these tickets")?;
        for (flaw, serials) in by_flaw {
            write!(f, "; {flaw}: {}", serials.join(", "))?;
        }
        if tickets.len() == NAMED { f.write_str("; there may be more") } else { Ok(()) }
    }
}

impl fmt::Display for Flaw {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unknown => {
                f.write_str("not verified here, so present them first, unless they are already paid or expired")
            }
            Self::Unproven => f.write_str("without a coin-index proof, so never paid"),
            Self::Ended => f.write_str("issued under revoked keys, so never paid"),
            Self::Forgotten => {
                f.write_str("spent before this signer's voting records begin, and not confirmed as unpaid")
            }
            Self::NoPayee => f.write_str("from a provider with no payee, so send its payee statement"),
            Self::OtherPayee => f.write_str("from a provider whose payee is another account"),
            Self::NotBonded => f.write_str("from a provider without a bond, so bond its node"),
            Self::Claimed(proposal_id) => write!(f, "claimed by proposal {proposal_id}, which can still pay for them"),
        }
    }
}

/// Finds what is in the way of a batch. Small batches count from `since` on.
pub(super) async fn obstacle(
    connection: &mut SqliteConnection,
    batch: &Batch,
    terms: &Terms,
    since: i64,
) -> Result<Option<Obstacle>> {
    if batch.serials.len() < LARGE_BATCH
        && let Some(last) =
            last_allowed_batch(connection, terms.provider, &batch.account, since, batch.proposal_id).await?
    {
        return Ok(Some(Obstacle::TooSoon(last)));
    }
    let records = recorded(connection, &batch.serials).await?;
    let flawed = batch.serials.iter().filter_map(|serial| Some((*serial, flaw(terms.verdict(serial, &records))?)));
    let tickets: Vec<_> = flawed.take(NAMED).collect();
    Ok(if tickets.is_empty() { None } else { Some(Obstacle::Tickets(tickets)) })
}

fn flaw(verdict: TicketVerdict) -> Option<Flaw> {
    Some(match verdict {
        TicketVerdict::Payable => return None,
        TicketVerdict::Claimed(proposal_id) => Flaw::Claimed(proposal_id),
        TicketVerdict::Never(Unpayable::NoCoinIndexProof) => Flaw::Unproven,
        TicketVerdict::Never(Unpayable::RevokedKey) => Flaw::Ended,
        TicketVerdict::NotYet(Delay::NoPayee) => Flaw::NoPayee,
        TicketVerdict::NotYet(Delay::OtherPayee) | TicketVerdict::Never(Unpayable::OtherProvider) => Flaw::OtherPayee,
        TicketVerdict::NotYet(Delay::NotBonded) => Flaw::NotBonded,
        TicketVerdict::NotYet(_) => Flaw::Forgotten,
        TicketVerdict::Unknown | TicketVerdict::Paid(_) | TicketVerdict::Never(_) => Flaw::Unknown,
    })
}
