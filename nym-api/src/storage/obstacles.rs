//! What keeps a signer from voting for the payment of a batch of tickets.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use nym_api_requests::ecash::UNKNOWN_TICKETS;
use nym_ecash::SerialNumber;
use sqlx::sqlite::SqliteRow;
use sqlx::{Row, SqliteConnection};

use super::redemptions::{Batch, SERIALS};
use super::{Result, deposits};

/// Tickets that are named to whoever asks for a vote.
const NAMED: usize = 100;

/// What keeps a batch from being claimed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// Tickets that this signer does not vote for; a hundred at most.
    Tickets(Vec<(SerialNumber, Flaw)>),
    /// An earlier batch of the account that is too recent.
    TooSoon(u64),
}

/// Why a signer does not vote for a ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Flaw {
    /// It is not on record.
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
                    "less than 24 hours have passed since the last batch, which proposal {proposal_id} is to pay: try again \
                     later"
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
            Self::Unknown => f.write_str(UNKNOWN_TICKETS),
            Self::Unproven => f.write_str("without a coin-index proof, so never paid"),
            Self::Ended => f.write_str("issued under revoked keys, so never paid"),
            Self::Forgotten => f.write_str("spent before this signer's voting records begin, so ask the other signers"),
            Self::NoPayee => f.write_str("from a provider with no payee, so send its payee statement"),
            Self::OtherPayee => f.write_str("from a provider whose payee is another account"),
            Self::Claimed(proposal_id) => write!(f, "claimed by proposal {proposal_id}, which can still pay for them"),
        }
    }
}

/// Finds what is in the way of a batch, whose serial numbers come as one string of bytes; another batch of the account since
/// `since` is.
pub(super) async fn obstacle(
    connection: &mut SqliteConnection,
    batch: &Batch,
    serials: &[u8],
    since: i64,
) -> Result<Option<Obstacle>> {
    let last: Option<i64> = sqlx::query_scalar(
        "SELECT proposal_id FROM redemption WHERE account = ? AND claimed_at > ? AND proposal_id <> ? LIMIT 1",
    )
    .bind(&batch.account)
    .bind(since)
    .bind(deposits::signed(batch.proposal_id))
    .fetch_optional(&mut *connection)
    .await?;
    if let Some(proposal_id) = last {
        return Ok(Some(Obstacle::TooSoon(u64::try_from(proposal_id).unwrap_or_default())));
    }
    // The data of tickets are read only where keys were ever ended early, which is rare.
    let rows = sqlx::query(&format!(
        "{SERIALS} SELECT serial, t.coin_index_proof, p.account, t.redemption,
            COALESCE(t.spending_date <= (SELECT votes_after FROM own_memory), 0) AS is_forgotten,
            EXISTS (SELECT 1 FROM ended_generation)
                AND COALESCE(substr(t.ticket_data, -8) IN (SELECT epoch FROM ended_generation), 0) AS has_ended
         FROM asked LEFT JOIN verified_tickets t ON t.serial_number = serial LEFT JOIN provider p ON p.id = t.provider_id
         WHERE t.id IS NULL OR t.coin_index_proof = 0 OR p.account IS NOT ?2
            OR (t.redemption IS NOT NULL AND t.redemption <> ?3) OR is_forgotten OR has_ended LIMIT {NAMED}"
    ))
    .bind(serials)
    .bind(&batch.account)
    .bind(deposits::signed(batch.proposal_id))
    .fetch_all(connection)
    .await?;
    let mut tickets = Vec::with_capacity(rows.len());
    for row in &rows {
        tickets.push((deposits::array(row, 0, "serial number")?, flaw(row, &batch.account)?));
    }
    Ok(if tickets.is_empty() { None } else { Some(Obstacle::Tickets(tickets)) })
}

/// What can never be mended comes first.
fn flaw(row: &SqliteRow, payee: &str) -> Result<Flaw> {
    let (is_proven, account, claimed): (Option<bool>, Option<String>, Option<i64>) =
        (row.try_get(1)?, row.try_get(2)?, row.try_get(3)?);
    let (is_forgotten, has_ended): (bool, bool) = (row.try_get(4)?, row.try_get(5)?);
    Ok(match (is_proven, account) {
        (None, _) => Flaw::Unknown,
        (Some(false), _) => Flaw::Unproven,
        _ if has_ended => Flaw::Ended,
        _ if is_forgotten => Flaw::Forgotten,
        (_, None) => Flaw::NoPayee,
        (_, Some(account)) if account != payee => Flaw::OtherPayee,
        _ => Flaw::Claimed(u64::try_from(claimed.unwrap_or_default()).unwrap_or_default()),
    })
}
