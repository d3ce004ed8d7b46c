//! Questions and answers as bytes.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;

use smoltcp::wire::{
    DnsFlags, DnsOpcode, DnsPacket, DnsQueryType, DnsQuestion, DnsRcode, DnsRecord, DnsRecordData, DnsRepr,
};

use super::Family;

/// Labels in lower case, each after its length, and an empty one.
type Name = Vec<u8>;

/// A question for the addresses of a host.
#[derive(Debug)]
pub struct Question {
    id: u16,
    pub(super) name: Name,
    kind: DnsQueryType,
}

#[derive(Default)]
pub(super) struct Answer {
    pub(super) truncated: bool,
    pub(super) failed: bool,
    /// Of the family that was asked for.
    pub(super) addresses: BTreeMap<Name, Vec<IpAddr>>,
    pub(super) aliases: BTreeMap<Name, Name>,
    /// The least of all records, in seconds.
    pub(super) ttl: u32,
}

impl Question {
    /// With this id, which should be random.
    ///
    /// # Errors
    /// `InvalidInput` for what is no host name. `NotFound` for an onion name, which no name server is told (RFC 7686).
    pub fn new(id: u16, text: &str, family: Family) -> io::Result<Self> {
        let labels = text.strip_suffix('.').unwrap_or(text).split('.');
        let name =
            name(labels.map(|label| label.bytes().all(is_usual).then_some(label.as_bytes()))).ok_or_else(|| {
                io::Error::new(
                    io::ErrorKind::InvalidInput,
                    format!("{text:?} is not a valid host name: use ASCII, as in example.org"),
                )
            })?;
        if name.ends_with(b"\x05onion\0") {
            return Err(io::Error::new(
                io::ErrorKind::NotFound,
                "onion names are not looked up: only Tor reaches them",
            ));
        }
        Ok(Self { id, name, kind: if family == Family::V4 { DnsQueryType::A } else { DnsQueryType::Aaaa } })
    }

    /// The message that asks it.
    pub fn to_bytes(&self) -> Vec<u8> {
        let question = DnsQuestion { name: &self.name, type_: self.kind };
        let message =
            DnsRepr { transaction_id: self.id, opcode: DnsOpcode::Query, flags: DnsFlags::RECURSION_DESIRED, question };
        let mut bytes = vec![0; message.buffer_len()];
        message.emit(&mut DnsPacket::new_unchecked(bytes.as_mut_slice()));
        bytes
    }

    /// The addresses in a recursive resolver's response, if any. `None` if that has failed, or answers another question.
    pub fn addresses(&self, response: &[u8]) -> Option<Vec<IpAddr>> {
        let answer = self.read_answer(response).filter(|answer| !answer.failed && !answer.truncated)?;
        let names = std::iter::successors(Some(&self.name), |name| answer.aliases.get(*name));
        Some(
            names
                .take(super::MOST_ALIASES + 1)
                .find_map(|name| answer.addresses.get(name))
                .cloned()
                .unwrap_or_default(),
        )
    }

    /// Nothing for what is malformed or answers another question.
    pub(super) fn read_answer(&self, bytes: &[u8]) -> Option<Answer> {
        let message = DnsPacket::new_checked(bytes).ok()?;
        let expand = |compressed| name(message.parse_name(compressed).map(Result::ok));
        let (mut rest, asked) = DnsQuestion::parse(message.payload()).ok()?;
        let about = (message.transaction_id(), message.question_count(), asked.type_, &expand(asked.name)?);
        if !message.flags().contains(DnsFlags::RESPONSE) || about != (self.id, 1, self.kind, &self.name) {
            return None;
        }
        let truncated = message.flags().contains(DnsFlags::TRUNCATED);
        let failed = !matches!(message.rcode(), DnsRcode::NoError | DnsRcode::NXDomain);
        let mut answer = Answer { truncated, failed, ttl: u32::MAX, ..Answer::default() };
        for _ in 0..if truncated { 0 } else { message.answer_record_count() } {
            let record;
            (rest, record) = DnsRecord::parse(rest).ok()?;
            answer.ttl = answer.ttl.min(record.ttl);
            let owner = expand(record.name)?;
            match (record.data, self.kind) {
                (DnsRecordData::A(ip), DnsQueryType::A) => answer.addresses.entry(owner).or_default().push(ip.into()),
                (DnsRecordData::Aaaa(ip), DnsQueryType::Aaaa) => {
                    answer.addresses.entry(owner).or_default().push(ip.into())
                }
                (DnsRecordData::Cname(meant), _) => drop(answer.aliases.insert(owner, expand(meant)?)),
                _ => {}
            }
        }
        Some(answer)
    }
}

impl Answer {
    pub(super) fn knows(&self, name: &Name) -> bool {
        self.addresses.contains_key(name) || self.aliases.contains_key(name)
    }
}

/// Whether the names of hosts have it.
pub(super) fn is_usual(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"-_".contains(&byte)
}

fn name<'l>(labels: impl Iterator<Item = Option<&'l [u8]>>) -> Option<Name> {
    let mut name = Vec::new();
    for label in labels {
        let label = label.filter(|label| (1..64).contains(&label.len()) && name.len() + label.len() < 254)?;
        name.push(u8::try_from(label.len()).ok()?);
        name.extend(label.to_ascii_lowercase());
    }
    name.push(0);
    Some(name)
}
