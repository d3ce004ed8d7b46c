//! Reading the entries of the index, block by block. The rarest equality of a query leads; the other conditions are only
//! asked about the blocks that it finds.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use tendermint_proto::v0_38::abci::Event;

use super::number::Number;
use super::query::{Argument, Condition, Operator};
use super::{MAX_KEY_VALUE, tag_prefix, value_prefix};
use crate::store::{Order, RangeIter, Snapshot, StoreError, Table};

/// So many events are read themselves, to test a condition that is no equality, before all values of its tag are.
const FEW: usize = 1_000;

/// Events of one block, ascending: index of the transaction, ordinal of the event.
type Places = Vec<(u32, u32)>;
type Blocks<'a> = Box<dyn Iterator<Item = Result<(u64, Places), StoreError>> + 'a>;

/// A search in one table.
pub(super) struct Scan<'a> {
    pub(super) snapshot: &'a Snapshot,
    pub(super) table: Table,
    pub(super) heights: RangeInclusive<u64>,
    /// The events at a height and an index.
    pub(super) events_of: &'a dyn Fn(u64, u32) -> Result<Vec<Event>, StoreError>,
}

/// A condition that does not lead.
struct Filter<'a> {
    condition: &'a Condition,
    tested: usize,
    all: Option<BTreeMap<u64, Places>>,
}

impl Scan<'_> {
    /// The heights, each with the indexes at which one event meets all conditions, of which there is at least one.
    pub(super) fn matching(&self, mut conditions: Vec<&Condition>) -> Result<Vec<(u64, Vec<u32>)>, StoreError> {
        conditions.sort_by_key(|condition| equality(condition).is_none());
        let rarest = self.rarest(&conditions)?;
        conditions.swap(0, rarest);
        let mut filters: Vec<_> =
            conditions[1..].iter().map(|condition| Filter { condition, tested: 0, all: None }).collect();
        let mut found = Vec::new();
        for block in self.blocks(conditions[0])? {
            let (height, mut places) = block?;
            for filter in &mut filters {
                places = self.narrow(filter, height, places)?;
            }
            places.dedup_by_key(|(index, _)| *index);
            if !places.is_empty() {
                found.push((height, places.iter().map(|(index, _)| *index).collect()));
            }
        }
        Ok(found)
    }

    /// Which of the equalities at the front holds in the fewest blocks: they are walked side by side until one ends.
    fn rarest(&self, conditions: &[&Condition]) -> Result<usize, StoreError> {
        let walks = conditions.iter().map_while(|condition| equality(condition)).map(|prefix| self.entries(&prefix));
        let mut walks = walks.collect::<Result<Vec<_>, _>>()?;
        while walks.len() > 1 {
            if let Some(ended) = walks.iter_mut().position(|walk| !matches!(walk.next(), Some(Ok(_)))) {
                return Ok(ended);
            }
        }
        Ok(0)
    }

    fn entries(&self, prefix: &[u8]) -> Result<RangeIter, StoreError> {
        let start = [prefix, &self.heights.start().to_be_bytes()].concat();
        let end = [prefix, &self.heights.end().saturating_add(1).to_be_bytes()].concat();
        self.snapshot.range(self.table, Some(&start), Some(&end), Order::Ascending)
    }

    /// The events that meet one condition.
    fn blocks<'a>(&'a self, condition: &'a Condition) -> Result<Blocks<'a>, StoreError> {
        if let Some(prefix) = equality(condition) {
            let entries = self.entries(&prefix)?;
            return Ok(Box::new(
                entries.map(|entry| entry.and_then(|(key, value)| self.read(condition, &key, &value))),
            ));
        }
        let mut all = BTreeMap::<u64, Places>::new();
        for entry in self.snapshot.prefix(self.table, &tag_prefix(&condition.tag), Order::Ascending)? {
            let (key, value) = entry?;
            let (height, places) = self.read(condition, &key, &value)?;
            if !places.is_empty() {
                all.entry(height).or_default().extend(places);
            }
        }
        all.values_mut().for_each(|places| places.sort_unstable());
        Ok(Box::new(all.into_iter().map(Ok)))
    }

    fn narrow(&self, filter: &mut Filter<'_>, height: u64, mut places: Places) -> Result<Places, StoreError> {
        filter.tested += places.len();
        let allowed = if let Some(mut key) = equality(filter.condition) {
            key.extend(height.to_be_bytes());
            self.read(filter.condition, &key, &self.snapshot.get(self.table, &key)?.unwrap_or_default())?.1
        } else if filter.tested <= FEW {
            return self.confirmed(filter.condition, height, places);
        } else {
            let all = match &mut filter.all {
                Some(all) => all,
                unread => unread.insert(self.blocks(filter.condition)?.collect::<Result<_, _>>()?),
            };
            all.remove(&height).unwrap_or_default()
        };
        let mut allowed = allowed.iter().peekable();
        places.retain(|place| {
            while allowed.next_if(|other| *other < place).is_some() {}
            allowed.peek().is_some_and(|other| *other == place)
        });
        Ok(places)
    }

    /// The height of an entry, and those of its events that meet the condition.
    fn read(&self, condition: &Condition, key: &[u8], value: &[u8]) -> Result<(u64, Places), StoreError> {
        let damaged = || StoreError::Database("a key of the index is damaged".into());
        let (length, text, height) = split_key(key).ok_or_else(damaged)?;
        let cut = length > MAX_KEY_VALUE;
        if !self.heights.contains(&height) || !cut && !accepts(condition, &String::from_utf8_lossy(text)) {
            return Ok((height, Vec::new()));
        }
        let (pairs, _) = value.as_chunks::<4>().0.as_chunks::<2>();
        let places =
            pairs.iter().map(|[index, ordinal]| (u32::from_be_bytes(*index), u32::from_be_bytes(*ordinal))).collect();
        Ok((height, if cut { self.confirmed(condition, height, places)? } else { places }))
    }

    /// Those that meet the condition, by the events themselves.
    fn confirmed(&self, condition: &Condition, height: u64, places: Places) -> Result<Places, StoreError> {
        let mut confirmed = Vec::new();
        for of_one in places.chunk_by(|one, next| one.0 == next.0) {
            let events = (self.events_of)(height, of_one[0].0)?;
            confirmed.extend(of_one.iter().filter(|place| event_accepts(condition, events.get(place.1 as usize))));
        }
        Ok(confirmed)
    }
}

/// What the keys of an equality begin with. The node's index compares texts here, also when the query gives a number.
fn equality(condition: &Condition) -> Option<Vec<u8>> {
    match (&condition.operator, &condition.argument) {
        (Operator::Equal, Argument::Text(value) | Argument::Number(value)) => Some(value_prefix(&condition.tag, value)),
        _ => None,
    }
}

/// The length of the whole value, the value as it stands in the key, and the height.
fn split_key(key: &[u8]) -> Option<(usize, &[u8], u64)> {
    let (tag_length, rest) = key.split_first_chunk::<2>()?;
    let (length, rest) = rest.get(usize::from(u16::from_be_bytes(*tag_length))..)?.split_first_chunk::<4>()?;
    let (value, height) = rest.split_last_chunk::<8>()?;
    Some((usize::try_from(u32::from_be_bytes(*length)).ok()?, value, u64::from_be_bytes(*height)))
}

/// The index's own comparison: texts are equal as texts, ranges hold for whole values that are numbers.
fn accepts(condition: &Condition, value: &str) -> bool {
    match (&condition.operator, &condition.argument) {
        (Operator::Equal, Argument::Text(wanted) | Argument::Number(wanted)) => value == wanted,
        (Operator::Contains | Operator::Exists, _) => condition.holds(value),
        (_, Argument::Number(_)) => Number::parse(value).is_some() && condition.holds(value),
        // The node's index knows no moments.
        _ => false,
    }
}

fn event_accepts(condition: &Condition, event: Option<&Event>) -> bool {
    event.is_some_and(|event| {
        event.attributes.iter().filter(|attribute| attribute.index).any(|attribute| {
            format!("{}.{}", event.r#type, attribute.key) == condition.tag && accepts(condition, &attribute.value)
        })
    })
}
