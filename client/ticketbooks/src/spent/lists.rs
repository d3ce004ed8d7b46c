//! Reading one signer's lists of spent tickets. Each is read from its start, because a signer would recognise a store by the
//! position at which it resumes.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::RangeInclusive;
use std::time::Duration;

use ed25519_dalek::VerifyingKey;
use nym_api_requests::KeyGenerationError;
use nym_api_requests::filter::{ShardError, ShardKind, ShardReader, fingerprint};
use nym_api_requests::quorum::Signer;
use nym_ecash::{EcashDay, IssuedTicketBook, TICKETBOOK_SIZE};
use nyxd_client::Ledger;
use tokio::time::error::Elapsed;
use tokio::time::timeout;
use url::Url;

use super::ANSWER_TIMEOUT;
use crate::store::{BookKey, book_key};
use crate::{Apis, Buyer, Result, TicketbookError};

/// Entries of a segment, except for the last of a list.
const BLOCK: u64 = 8192;
/// Entries of one list, about 84 MB.
const MAX_ENTRIES: u64 = 1 << 24;
/// For one segment, with the pauses that a busy signer demands.
const SEGMENT_TIMEOUT: Duration = Duration::from_secs(15);
/// A copy that could not be checked pays with a ticketbook's last tickets. So many of them may have been spent out of turn.
const LAST_TICKETS: u64 = 10;
/// They were if more than so many tickets before them are not listed.
const MAX_GAP: u64 = 5;

/// Why lists were not read to their end.
#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    #[error(transparent)]
    Signers(#[from] KeyGenerationError),
    #[error("no answer in time")]
    Timeout(#[from] Elapsed),
    #[error("{0}")]
    Api(String),
    #[error("the signer has no valid identity key on the chain")]
    NoIdentity,
    #[error(transparent)]
    Segment(#[from] ShardError),
    #[error("a list is shorter than announced")]
    Truncated,
    #[error("a list has more than {MAX_ENTRIES} entries")]
    TooLong,
    #[error(transparent)]
    Store(#[from] TicketbookError),
}

/// A ticketbook whose remaining tickets are looked for.
pub(super) struct Watched {
    pub(super) key: BookKey,
    pub(super) epoch_id: u64,
    pub(super) used: u64,
    end: u64,
    days: RangeInclusive<EcashDay>,
    /// Fingerprint and index of each.
    tickets: Vec<(u64, u64)>,
}

/// The lists that a signer offers.
pub(super) struct Lists<'a> {
    pub(super) identity: VerifyingKey,
    api: &'a Url,
    lengths: BTreeMap<EcashDay, u64>,
}

impl Watched {
    /// A payment may state the day before it is made, so that day before the `last_check` is read again.
    pub(super) fn new(book: &IssuedTicketBook, end: u64, last_check: Option<i64>) -> Result<Self> {
        let first = book.expiration_date.first_spending_day()?;
        let unread = last_check.map(|time| EcashDay::containing(time)?.minus_days(1)).transpose()?;
        let wallet = book.wallet();
        let ticket = |index| Ok((fingerprint(&wallet.serial_number(index)?), index));
        Ok(Self {
            key: book_key(book, end),
            epoch_id: book.epoch_id,
            used: book.spent_tickets,
            end,
            days: unread.unwrap_or(first).max(first)..=book.expiration_date,
            tickets: (book.spent_tickets..end.min(TICKETBOOK_SIZE)).map(ticket).collect::<Result<_>>()?,
        })
    }

    /// The index after the last of these tickets that was spent in turn, or 0.
    fn next_after(&self, listed: &BTreeSet<u64>) -> u64 {
        let first_of_last = self.end.saturating_sub(LAST_TICKETS);
        let next_before = |end| listed.range(..end).next_back().map_or(0, |index| index + 1);
        let in_turn = next_before(first_of_last);
        if in_turn.max(self.used) + MAX_GAP < first_of_last { in_turn } else { next_before(self.end) }
    }
}

impl<L: Ledger, A: Apis> Buyer<L, A> {
    pub(super) async fn lists_of<'a>(&self, signer: &'a Signer) -> Result<Lists<'a>, Failure> {
        let identity =
            signer.identity.and_then(|key| VerifyingKey::from_bytes(&key).ok()).ok_or(Failure::NoIdentity)?;
        let status = timeout(ANSWER_TIMEOUT, self.apis.spent_tickets(&signer.api)).await?;
        let status = status.map_err(Failure::Api)?;
        let lengths = status.days.iter().map(|day| (day.spend_date, day.shard_entries)).collect();
        Ok(Lists { identity, api: &signer.api, lengths })
    }

    /// Reads the days on which the ticketbooks are valid, and stores what it finds.
    pub(super) async fn read_lists(&self, lists: &Lists<'_>, books: &[Watched]) -> Result<(), Failure> {
        let mut listed = vec![BTreeSet::new(); books.len()];
        // One at a time, which keeps within a signer's rate limit.
        for day in lists.lengths.keys().rev() {
            if books.iter().any(|book| book.days.contains(day)) {
                self.read_list(lists, *day, books, &mut listed).await?;
            }
        }
        Ok(())
    }

    /// `listed` collects the indices of each ticketbook's tickets that the signer lists on any day.
    async fn read_list(
        &self,
        lists: &Lists<'_>,
        day: EcashDay,
        books: &[Watched],
        listed: &mut [BTreeSet<u64>],
    ) -> Result<(), Failure> {
        let (length, mut tickets) = (lists.lengths[&day], HashMap::new());
        if length > MAX_ENTRIES {
            return Err(Failure::TooLong);
        }
        let valid = || books.iter().enumerate().filter(|(_, book)| book.days.contains(&day));
        for (place, book) in valid() {
            tickets.extend(book.tickets.iter().map(|(fingerprint, index)| (*fingerprint, (place, *index))));
        }
        let mut reader = ShardReader::new(ShardKind::Signer, day, lists.identity);
        while reader.position() < length {
            let segment =
                timeout(SEGMENT_TIMEOUT, self.apis.spent_tickets_segment(lists.api, day, reader.position())).await?;
            let entries = reader.accept(&segment.map_err(Failure::Api)?)?;
            if reader.position() < length && (entries.is_empty() || !reader.position().is_multiple_of(BLOCK)) {
                return Err(Failure::Truncated);
            }
            for &(place, index) in entries.iter().filter_map(|entry| tickets.get(entry)) {
                listed[place].insert(index);
            }
        }
        let found = Vec::from_iter(valid().map(|(place, book)| (book.key, book.next_after(&listed[place]))));
        Ok(self.store.keep_report(lists.identity.as_bytes(), day, &found).await?)
    }
}
