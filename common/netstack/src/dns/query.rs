//! A resolver's side.

use std::net::IpAddr;

use smoltcp::wire::{DnsFlags, DnsOpcode, DnsPacket, DnsQueryType, DnsQuestion, DnsRcode};

use super::Family;

/// So many fit into 512 bytes beside the longest name.
const MOST_ADDRESSES: usize = 8;
const TTL_SECONDS: u32 = 60;

/// A question that somebody has asked.
#[derive(Debug)]
pub struct Query {
    /// Its header and the question itself, which an answer repeats.
    head: Vec<u8>,
    wanted: Option<(String, Family)>,
}

impl Query {
    /// None for what is not one question.
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        let message = DnsPacket::new_checked(bytes).ok()?;
        let (rest, question) = DnsQuestion::parse(message.payload()).ok()?;
        let asks = message.opcode() == DnsOpcode::Query && !message.flags().contains(DnsFlags::RESPONSE);
        if !asks || message.question_count() != 1 || question.name.len() > 255 {
            return None;
        }
        let labels = message
            .parse_name(question.name)
            .take(128)
            .map(|label| str::from_utf8(label.ok()?).ok().filter(|label| label.bytes().all(super::message::is_usual)));
        let name = labels.collect::<Option<Vec<_>>>().map(|labels| labels.join("."));
        let family = match question.type_ {
            DnsQueryType::A => Some(Family::V4),
            DnsQueryType::Aaaa => Some(Family::V6),
            _ => None,
        };
        Some(Self { head: bytes[..bytes.len() - rest.len()].to_vec(), wanted: name.zip(family) })
    }

    /// The host whose addresses are asked for. All other questions are answered with "not implemented".
    pub fn host(&self) -> Option<&str> {
        self.wanted.as_ref().map(|(host, _)| host.as_str())
    }

    /// The answer, given the host's addresses of both families.
    pub fn answer(self, addresses: &[IpAddr]) -> Vec<u8> {
        /// Points to the name in the question.
        const OWNER: [u8; 2] = [0xc0, 12];
        let (mut bytes, family, mut count) = (self.head, self.wanted.map(|(_, family)| family), 0);
        let records = addresses.iter().filter_map(|address| match (address, family?) {
            (IpAddr::V4(address), Family::V4) => Some((1, 4, address.octets().to_vec())),
            (IpAddr::V6(address), Family::V6) => Some((28, 16, address.octets().to_vec())),
            _ => None,
        });
        for (kind, len, data) in records.take(MOST_ADDRESSES) {
            bytes.extend([&OWNER[..], &[0, kind, 0, 1], &TTL_SECONDS.to_be_bytes(), &[0, len], &data].concat());
            count += 1;
        }
        let code = match (family, addresses) {
            (None, _) => DnsRcode::NotImp,
            (_, []) => DnsRcode::NXDomain,
            _ => DnsRcode::NoError,
        };
        let flags = DnsFlags::RESPONSE | DnsFlags::RECURSION_DESIRED | DnsFlags::RECURSION_AVAILABLE;
        let header = [flags.bits() | u16::from(u8::from(code)), 1, count, 0, 0].map(u16::to_be_bytes);
        bytes[2..12].copy_from_slice(header.as_flattened());
        bytes
    }
}
