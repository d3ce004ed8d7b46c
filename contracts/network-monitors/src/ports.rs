//! Lists of ports: the network's exit policy, and what an exit states of its own.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;

use cosmwasm_schema::serde::{Deserialize, Serialize};

use crate::{ContractError, MAX_PORT_RANGES};

/// SSH, the web, and sending and reading mail.
const USUAL_PORTS: [u16; 5] = [22, 80, 443, 587, 993];

/// Ascending ranges of ports. As text they are like `22,80-81,443`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(crate = "cosmwasm_schema::serde", try_from = "String", into = "String")]
pub struct Ports(Vec<RangeInclusive<u16>>);

impl Ports {
    /// Of ascending ranges. Those beyond the limit are left out, so a long policy is understated.
    pub fn new(ranges: impl IntoIterator<Item = RangeInclusive<u16>>) -> Self {
        Self(ranges.into_iter().take(MAX_PORT_RANGES).collect())
    }

    /// In ascending order.
    pub fn ranges(&self) -> &[RangeInclusive<u16>] {
        &self.0
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether this port is among them.
    pub fn contains(&self, port: u16) -> bool {
        self.0.iter().any(|range| range.contains(&port))
    }

    /// These and the others. The result can have more ranges than a text may.
    #[must_use]
    pub fn with(&self, others: &Self) -> Self {
        self.combined(others, |own, other| own || other)
    }

    /// These except the others. The result can have more ranges than a text may.
    #[must_use]
    pub fn without(&self, others: &Self) -> Self {
        self.combined(others, |own, other| own && !other)
    }

    /// Those that are also among the others.
    #[must_use]
    pub fn among(&self, others: &Self) -> Self {
        self.combined(others, |own, other| own && other)
    }

    /// The usual ports that are not among them. An exit is *restricted* if there are any.
    pub fn missing_usual(&self) -> Vec<u16> {
        USUAL_PORTS.into_iter().filter(|port| !self.contains(*port)).collect()
    }

    /// The same in words, for a restricted exit.
    pub fn restriction(&self) -> Option<String> {
        let missing = Vec::from_iter(self.missing_usual().iter().map(u16::to_string));
        (!missing.is_empty()).then(|| format!("restricted (no port {})", missing.join(", ")))
    }

    /// The ports that `keeps` takes, given whether each list has them. Neighbouring ranges become one.
    fn combined(&self, others: &Self, keeps: fn(bool, bool) -> bool) -> Self {
        let mut ranges: Vec<RangeInclusive<u16>> = Vec::new();
        let mut next = Some(1);
        while let Some(start) = next {
            let end = self.end_of_stretch(start).min(others.end_of_stretch(start));
            if keeps(self.contains(start), others.contains(start)) {
                let joined = ranges.pop_if(|last| *last.end() == start - 1);
                ranges.push(joined.map_or(start, |last| *last.start())..=end);
            }
            next = end.checked_add(1);
        }
        Self(ranges)
    }

    /// The last port of the range, or of the gap, that this one is in.
    fn end_of_stretch(&self, port: u16) -> u16 {
        match self.0.iter().find(|range| *range.end() >= port) {
            Some(range) if *range.start() <= port => *range.end(),
            Some(range) => range.start() - 1,
            None => u16::MAX,
        }
    }
}

impl fmt::Display for Ports {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = |range: &RangeInclusive<u16>| match (range.start(), range.end()) {
            (start, end) if start == end => start.to_string(),
            (start, end) => format!("{start}-{end}"),
        };
        formatter.write_str(&Vec::from_iter(self.0.iter().map(text)).join(","))
    }
}

impl From<Ports> for String {
    fn from(ports: Ports) -> Self {
        ports.to_string()
    }
}

/// The form in messages and in storage.
impl TryFrom<String> for Ports {
    type Error = ContractError;

    fn try_from(text: String) -> Result<Self, ContractError> {
        let mut ranges: Vec<RangeInclusive<u16>> = Vec::new();
        for range in text.split_terminator(',') {
            let after = ranges.last().map_or(0, |last| *last.end());
            let range = read_range(range).filter(|range| *range.start() > after && ranges.len() < MAX_PORT_RANGES);
            ranges.push(range.ok_or(ContractError::Ports)?);
        }
        Ok(Self(ranges))
    }
}

/// The form that people write: in any order, with spaces, or `none`.
impl FromStr for Ports {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut ports = Self::default();
        if text.trim().eq_ignore_ascii_case("none") {
            return Ok(ports);
        }
        for range in text.split(',') {
            let range = read_range(&range.split('-').map(str::trim).collect::<Vec<_>>().join("-"));
            let range = range.ok_or("write ports within 1-65535, and a range's lower port first, like 22,8000-8080")?;
            ports = ports.with(&Self::new([range]));
            if ports.0.len() > MAX_PORT_RANGES {
                return Err(format!("write at most {MAX_PORT_RANGES} ports or ranges"));
            }
        }
        Ok(ports)
    }
}

fn read_range(text: &str) -> Option<RangeInclusive<u16>> {
    let (start, end) = text.split_once('-').unwrap_or((text, text));
    let range = start.parse().ok()?..=end.parse().ok()?;
    (*range.start() > 0 && !range.is_empty()).then_some(range)
}
