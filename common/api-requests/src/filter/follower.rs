//! A provider's view: the filters of all days that matter, kept up to date from APIs' aggregates.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use ed25519_dalek::VerifyingKey;
use futures::future::join_all;
use nym_ecash::{EcashDay, VALIDITY_DAYS};
use parking_lot::Mutex;

use super::bits::MAX_FINGERPRINTS;
use super::shard::BLOCK;
use super::{DayFilter, ShardError, ShardKind, ShardReader, fingerprint, is_kept};
use crate::client::{ClientError, NymApiClient};
use crate::error::ErrorCode;

/// How long one API is read in a refresh. The rest comes with the next one, so a slow API does not hold up the other.
const READ_TIMEOUT: Duration = Duration::from_secs(25);
/// Aggregates that are merged, so that one signer cannot hide a ticket.
const AGGREGATES: usize = 2;
/// An API that delivers fewer entries in [`READ_TIMEOUT`] without reaching the end counts as silent.
const MIN_PROGRESS: usize = 25 * BLOCK;

/// Why a refresh ended early. What was read until then is used.
#[derive(Debug, thiserror::Error)]
pub enum FollowError {
    /// The API gave no answer.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The API gave a wrong one; turn to another.
    #[error("the spent tickets of {day} cannot be used: {source}")]
    Shard {
        /// The day.
        day: EcashDay,
        /// What is wrong.
        #[source]
        source: ShardError,
    },
}

impl FollowError {
    /// Whether the API has another list than the one that was read.
    fn is_another_list(&self) -> bool {
        match self {
            Self::Shard { source, .. } => matches!(source, ShardError::Rewritten(_)),
            Self::Client(error) => error.server().is_some_and(|refusal| refusal.code == Some(ErrorCode::Malformed)),
        }
    }
}

#[derive(Debug, Default)]
struct Filters {
    days: BTreeMap<EcashDay, DayFilter>,
    download: Download,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Download {
    #[default]
    NotStarted,
    /// The first download of long lists is under way.
    Loading,
    /// A refresh has reached the end of its lists.
    Complete,
}

impl Filters {
    fn contains(&self, serial: &[u8; 48]) -> bool {
        let fingerprint = fingerprint(serial);
        self.days.values().any(|filter| filter.contains(fingerprint))
    }
}

/// How far one API's aggregate has been read. A failure loses none of it.
#[derive(Clone, Debug)]
struct Source {
    identity: VerifyingKey,
    readers: HashMap<EcashDay, ShardReader>,
}

impl Source {
    fn new(identity: VerifyingKey) -> Self {
        Self { identity, readers: HashMap::new() }
    }

    /// Returns the number of new entries, and whether the lists have ended within [`READ_TIMEOUT`].
    async fn read(
        &mut self,
        api: &NymApiClient,
        today: EcashDay,
        filters: &Mutex<Filters>,
    ) -> Result<(usize, bool), FollowError> {
        self.readers.retain(|day, _| is_kept(*day, today));
        filters.lock().days.retain(|day, _| is_kept(*day, today));
        let mut news = 0;
        let reading = async {
            for day in (0..u32::from(VALIDITY_DAYS)).rev().filter_map(|back| today.minus_days(back).ok()) {
                self.read_day(api, day, filters, &mut news).await?;
            }
            Ok::<_, FollowError>(())
        };
        let ended = tokio::time::timeout(READ_TIMEOUT, reading).await.ok().transpose()?;
        Ok((news, ended.is_some()))
    }

    async fn read_day(
        &mut self,
        api: &NymApiClient,
        day: EcashDay,
        filters: &Mutex<Filters>,
        news: &mut usize,
    ) -> Result<(), FollowError> {
        let beginning = ShardReader::new(ShardKind::Aggregate, day, self.identity);
        let (reader, mut started_over) = (self.readers.entry(day).or_insert_with(|| beginning.clone()), false);
        while reader.position() < MAX_FINGERPRINTS {
            let read = match api.spent_tickets_segment(ShardKind::Aggregate, day, reader.position()).await {
                Ok(segment) => reader.accept(&segment).map_err(|source| FollowError::Shard { day, source }),
                Err(error) => Err(error.into()),
            };
            // An API that was restored from a backup has another list, or a shorter one. What it confirmed before
            // stays suspect.
            if !started_over && reader.position() > 0 && read.as_ref().is_err_and(FollowError::is_another_list) {
                (*reader, started_over) = (beginning.clone(), true);
                continue;
            }
            let entries = read?;
            if entries.is_empty() {
                break;
            }
            *news += entries.len();
            let mut filters = filters.lock();
            if filters.download == Download::NotStarted && entries.len() >= BLOCK {
                filters.download = Download::Loading;
            }
            let filter = filters.days.entry(day).or_default();
            entries.into_iter().for_each(|entry| _ = filter.insert(entry));
        }
        Ok(())
    }
}

/// Filters built from the aggregates of two APIs. A clone shares the filters.
#[derive(Clone, Debug, Default)]
pub struct MergedAggregates {
    sources: Vec<Source>,
    filters: Arc<Mutex<Filters>>,
}

impl MergedAggregates {
    /// Reads the first two of `apis` that answer. Returns the number of new entries.
    ///
    /// # Errors
    /// The last failure, if none has answered.
    pub async fn refresh(
        &mut self,
        apis: &[(VerifyingKey, NymApiClient)],
        today: EcashDay,
    ) -> Result<usize, FollowError> {
        let known = |identity| self.sources.iter().find(|source| source.identity == identity).cloned();
        self.sources = apis.iter().map(|(key, _)| known(*key).unwrap_or_else(|| Source::new(*key))).collect();
        let (mut untried, filters) = (self.sources.iter_mut().zip(apis), &*self.filters);
        let (mut answered, mut is_complete, mut failure) = (0, true, None);
        let mut entries = 0;
        while answered < AGGREGATES && untried.len() > 0 {
            let mut reads = Vec::new();
            for (source, (_, api)) in untried.by_ref().take(AGGREGATES - answered) {
                reads.push(source.read(api, today, filters));
            }
            for result in join_all(reads).await {
                entries += result.as_ref().map_or(0, |(news, _)| *news);
                match result {
                    Ok((news, false)) if news < MIN_PROGRESS => {}
                    Ok((_, has_ended)) => (answered, is_complete) = (answered + 1, is_complete && has_ended),
                    Err(error) => failure = Some(error),
                }
            }
        }
        if let Some(error) = failure.filter(|_| answered == 0) {
            return Err(error);
        }
        if is_complete && answered > 0 {
            filters.lock().download = Download::Complete;
        }
        Ok(entries)
    }

    /// Whether the first download is still under way.
    pub fn is_loading(&self) -> bool {
        self.filters.lock().download == Download::Loading
    }

    /// Whether a ticket may have been spent.
    pub fn is_suspect(&self, serial: &[u8; 48]) -> bool {
        self.is_loading() || self.filters.lock().contains(serial)
    }
}

#[cfg(test)]
mod tests;
