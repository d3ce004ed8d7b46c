//! Reading one signer's lists of spent tickets from where the last check stopped.

use std::collections::{BTreeMap, HashMap};
use std::ops::RangeInclusive;

use ed25519_dalek::VerifyingKey;
use futures::future::try_join_all;
use nym_api_requests::KeyGenerationError;
use nym_api_requests::filter::{ShardError, ShardKind, ShardReader, fingerprint};
use nym_api_requests::quorum::Signer;
use nym_ecash::{EcashDay, IssuedTicketBook, TICKETBOOK_SIZE};
use nyxd_client::Ledger;
use tokio::time::error::Elapsed;
use tokio::time::timeout;
use url::Url;

use super::ANSWER_TIMEOUT;
use crate::store::{BookKey, Bookmark, book_key};
use crate::{Apis, Buyer, Result, TicketbookError};

/// Reading resumes at a multiple of this. An exact position would let the signer recognise the store.
const BLOCK: u64 = 8192;
/// Entries between two writes of the progress.
const SAVE_EVERY: u64 = 8 * BLOCK;
/// Entries of one list in one check, about 10 MB.
const MOST_ENTRIES: u64 = 256 * BLOCK;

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
    #[error("a list has more than {MOST_ENTRIES} new entries")]
    TooLong,
    #[error(transparent)]
    Store(#[from] TicketbookError),
}

/// A ticketbook whose remaining tickets are looked for.
pub(super) struct Watched {
    pub(super) key: BookKey,
    pub(super) epoch_id: u64,
    pub(super) used: u64,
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
    pub(super) fn new(book: &IssuedTicketBook, end: u64) -> Result<Self> {
        let wallet = book.wallet();
        let ticket = |index| Ok((fingerprint(&wallet.serial_number(index)?), index));
        Ok(Self {
            key: book_key(book, end),
            epoch_id: book.epoch_id,
            used: book.spent_tickets,
            days: book.expiration_date.first_spending_day()?..=book.expiration_date,
            tickets: (book.spent_tickets..end.min(TICKETBOOK_SIZE)).map(ticket).collect::<Result<_>>()?,
        })
    }
}

impl<L: Ledger, A: Apis> Buyer<L, A> {
    pub(super) async fn lists_of<'a>(&self, signer: &'a Signer) -> Result<Lists<'a>, Failure> {
        let identity =
            signer.identity.and_then(|key| VerifyingKey::from_bytes(&key).ok()).ok_or(Failure::NoIdentity)?;
        let status = timeout(ANSWER_TIMEOUT, self.apis.spent_tickets(&signer.api)).await?.map_err(Failure::Api)?;
        let lengths = status.days.iter().map(|day| (day.spend_date, day.shard_entries)).collect();
        Ok(Lists { identity, api: &signer.api, lengths })
    }

    /// Reads the days on which the ticketbooks are valid, and stores what it finds.
    pub(super) async fn read_lists(&self, lists: &Lists<'_>, books: &[Watched]) -> Result<(), Failure> {
        let days = lists.lengths.keys().filter(|day| books.iter().any(|book| book.days.contains(*day)));
        try_join_all(days.map(|day| self.read_list(lists, *day, books))).await.map(drop)
    }

    async fn read_list(&self, lists: &Lists<'_>, day: EcashDay, books: &[Watched]) -> Result<(), Failure> {
        let (signer, length) = (lists.identity.as_bytes(), lists.lengths[&day]);
        let beginning =
            Bookmark { position: 0, head: ShardReader::new(ShardKind::Signer, day, lists.identity).head(), read: 0 };
        let (mut marks, mut found, mut tickets) = (Vec::new(), Vec::new(), HashMap::new());
        for (place, book) in books.iter().filter(|book| book.days.contains(&day)).enumerate() {
            marks.push(self.store.bookmark(&book.key, signer, day).await?.unwrap_or(beginning));
            found.push((book.key, 0));
            tickets.extend(book.tickets.iter().map(|(fingerprint, index)| (*fingerprint, (place, *index))));
        }
        if marks.iter().all(|mark| mark.read == length) {
            return Ok(());
        }
        // A signer that was restored from a backup has a shorter list, or another one. It is read from its beginning.
        let earliest = marks.into_iter().min_by_key(|mark| mark.position);
        let mut mark = earliest.filter(|mark| mark.position < length).unwrap_or(beginning);
        let resume =
            |mark: Bookmark| ShardReader::resume(ShardKind::Signer, day, lists.identity, mark.position, mark.head);
        let (mut reader, mut downloaded) = (resume(mark), 0);
        while reader.position() < length {
            if downloaded >= MOST_ENTRIES {
                return Err(Failure::TooLong);
            }
            let segment = self.apis.spent_tickets_segment(lists.api, day, reader.position()).await;
            let entries = match reader.accept(&segment.map_err(Failure::Api)?) {
                Err(ShardError::Rewritten(1..)) if downloaded == 0 => {
                    (mark, reader) = (beginning, resume(beginning));
                    continue;
                }
                Ok(entries) if entries.is_empty() => return Err(Failure::Truncated),
                entries => entries?,
            };
            downloaded += entries.len() as u64;
            for &(place, index) in entries.iter().filter_map(|entry| tickets.get(entry)) {
                found[place].1 = (index + 1).max(found[place].1);
            }
            mark.read = reader.position();
            if mark.read.is_multiple_of(BLOCK) {
                (mark.position, mark.head) = (mark.read, reader.head());
            }
            if mark.read >= length || mark.read.is_multiple_of(SAVE_EVERY) {
                self.store.keep_bookmark(signer, day, mark, &found).await?;
            }
        }
        Ok(())
    }
}
