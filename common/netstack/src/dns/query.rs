//! A resolver's side.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use smoltcp::wire::{DnsFlags, DnsOpcode, DnsPacket, DnsQueryType, DnsQuestion, DnsRcode, DnsRecord, DnsRecordData};

use super::Family;

/// So many fit into 512 bytes beside the longest name.
const MOST_ADDRESSES: usize = 8;
const TTL_SECONDS: u32 = 60;
const HEADER_LEN: usize = 12;
/// How an OPT record begins (RFC 6891). The size of the datagrams that its sender takes follows.
const OPT: [u8; 3] = [0, 0, 41];
/// The DO flag, in the eighth byte of that record (RFC 3225).
const DNSSEC_OK: u8 = 0x80;
/// Datagrams to an asker: without EDNS, and the most that passes both tunnels on the narrowest path.
const PLAIN_LEN: u16 = 512;
const LONGEST_DATAGRAM: u16 = 1024;
/// Zones that public name servers do not have: those of local networks, and that of Tor.
const LOCAL_ZONES: [&str; 7] = ["local", "localhost", "localdomain", "internal", "lan", "home.arpa", "onion"];

/// A question that somebody has asked.
#[derive(Clone, Debug)]
pub struct Query {
    /// Its header and the question itself, which an answer repeats.
    head: Vec<u8>,
    /// None if it has unusual characters.
    name: Option<String>,
    labels: Vec<String>,
    kind: DnsQueryType,
    longest_datagram: u16,
    wants_signatures: bool,
}

impl Query {
    /// Whether the asker validates DNSSEC.
    pub fn wants_signatures(&self) -> bool {
        self.wants_signatures
    }

    /// Whether it does, and the name server of this response cannot serve that.
    pub fn lacks_signatures(&self, response: &[u8]) -> bool {
        self.wants_signatures && !supports_dnssec(response)
    }

    /// None for what is not one question.
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        let message = DnsPacket::new_checked(bytes).ok()?;
        let (rest, question) = DnsQuestion::parse(message.payload()).ok()?;
        let asks = message.opcode() == DnsOpcode::Query && !message.flags().contains(DnsFlags::RESPONSE);
        if !asks || message.question_count() != 1 || question.name.len() > 255 {
            return None;
        }
        let labels = labels(&message, question.name)?;
        // A pointer would lead elsewhere in the message that is forwarded.
        if question.name.len() != labels.iter().map(|label| 1 + label.len()).sum::<usize>() + 1 {
            return None;
        }
        let is_usual = labels.iter().flat_map(|label| label.bytes()).all(super::message::is_usual);
        let offered = rest.strip_prefix(&OPT).and_then(<[u8]>::first_chunk).copied().map_or(0, u16::from_be_bytes);
        Some(Self {
            head: bytes[..bytes.len() - rest.len()].to_vec(),
            name: is_usual.then(|| labels.join(".")),
            labels,
            kind: question.type_,
            longest_datagram: offered.clamp(PLAIN_LEN, LONGEST_DATAGRAM),
            wants_signatures: has_dnssec_flag(rest),
        })
    }

    /// The host whose addresses are asked for. [`Self::answer`] says "not implemented" to all other questions.
    pub fn host(&self) -> Option<&str> {
        self.family().and(self.name.as_deref())
    }

    /// The labels of the name that is asked about.
    pub fn labels(&self) -> &[String] {
        &self.labels
    }

    /// Which addresses are asked for, if any.
    pub fn family(&self) -> Option<Family> {
        match self.kind {
            DnsQueryType::A => Some(Family::V4),
            DnsQueryType::Aaaa => Some(Family::V6),
            _ => None,
        }
    }

    /// The message that asks a name server the same, with none of the asker's options but those for DNSSEC.
    ///
    /// # Errors
    /// The answer to a question that is not passed on: for a zone transfer, for a local zone, or for the name of an address that
    /// is not to be revealed.
    pub fn forwarded(&self, id: u16, may_reveal: impl Fn(IpAddr) -> bool) -> Result<Vec<u8>, Vec<u8>> {
        const TRANSFERS: [u16; 2] = [251, 252];
        if TRANSFERS.contains(&self.kind.into()) {
            return Err(self.without_records(DnsRcode::Refused));
        }
        if is_local(&self.labels, &may_reveal) {
            return Err(self.without_records(DnsRcode::NXDomain));
        }
        let asked = DnsPacket::new_unchecked(&self.head).flags();
        let mut flags = DnsFlags::RECURSION_DESIRED;
        flags.set(DnsFlags::CHECK_DISABLED, self.wants_signatures && asked.contains(DnsFlags::CHECK_DISABLED));
        let header = [id, flags.bits(), 1, 0, 0, 1].map(u16::to_be_bytes);
        Ok([header.as_flattened(), &self.head[HEADER_LEN..], &options(self.wants_signatures)].concat())
    }

    /// The answer, given a name server's response to [`Self::forwarded`]. It has that one's code, answers and authority records.
    /// A name that leads to a local one, or to an address that is not to be revealed, does not exist.
    pub fn relay(&self, response: &[u8], may_reveal: impl Fn(IpAddr) -> bool) -> Vec<u8> {
        let relayed = || {
            let message = DnsPacket::new_checked(response).ok()?;
            let (head, records) = response.split_at_checked(self.head.len())?;
            head[HEADER_LEN..].eq_ignore_ascii_case(&self.head[HEADER_LEN..]).then_some(())?;
            let (counts, mut rest) = ([message.answer_record_count(), message.authority_record_count()], records);
            for _ in (0..counts[0]).chain(0..counts[1]) {
                let record;
                (rest, record) = DnsRecord::parse(rest).ok()?;
                let target = if let DnsRecordData::Cname(target) = record.data { target } else { record.name };
                let names = [labels(&message, record.name)?, labels(&message, target)?];
                if names.iter().any(|name| is_local(name, &may_reveal))
                    || !addresses(&record.data)?.into_iter().all(&may_reveal)
                {
                    return Some(self.without_records(DnsRcode::NXDomain));
                }
            }
            // A validator has to learn that the name server strips signatures.
            let query = Self { wants_signatures: self.wants_signatures && supports_dnssec(response), ..self.clone() };
            Some(query.response(message.rcode(), counts, &records[..records.len() - rest.len()]))
        };
        relayed().unwrap_or_else(|| self.failure())
    }

    /// The answer when no name server has given one. Askers try their next resolver, and cache nothing.
    pub fn failure(&self) -> Vec<u8> {
        self.without_records(DnsRcode::ServFail)
    }

    /// The answer that the name does not exist.
    pub fn no_such_name(&self) -> Vec<u8> {
        self.without_records(DnsRcode::NXDomain)
    }

    /// The answer that the name has no records of this type.
    pub fn no_records(&self) -> Vec<u8> {
        self.without_records(DnsRcode::NoError)
    }

    /// An answer as it goes over UDP: one that is too long tells the asker to use TCP.
    pub fn datagram(&self, answer: Vec<u8>) -> Vec<u8> {
        if answer.len() <= self.longest_datagram.into() {
            return answer;
        }
        let mut truncated = self.without_records(DnsRcode::NoError);
        truncated[2] |= DnsFlags::TRUNCATED.bits().to_be_bytes()[0];
        truncated
    }

    /// The answer, given the host's addresses of both families.
    pub fn answer(self, addresses: &[IpAddr]) -> Vec<u8> {
        /// Points to the name in the question.
        const OWNER: [u8; 2] = [0xc0, 12];
        let (mut bytes, family, mut count) = (Vec::new(), self.host().and(self.family()), 0);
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
        self.response(code, [count, 0], &bytes)
    }

    fn without_records(&self, code: DnsRcode) -> Vec<u8> {
        self.response(code, [0, 0], &[])
    }

    fn response(&self, code: DnsRcode, [answers, authorities]: [u16; 2], records: &[u8]) -> Vec<u8> {
        let flags = DnsFlags::RESPONSE | DnsFlags::RECURSION_DESIRED | DnsFlags::RECURSION_AVAILABLE;
        let header = [flags.bits() | u16::from(u8::from(code)), 1, answers, authorities, self.wants_signatures.into()];
        let additional = if self.wants_signatures { options(true) } else { Vec::new() };
        [&self.head[..2], header.map(u16::to_be_bytes).as_flattened(), &self.head[HEADER_LEN..], records, &additional]
            .concat()
    }
}

/// Whether a response has the DO flag.
pub(crate) fn supports_dnssec(response: &[u8]) -> bool {
    let Some(Ok((mut rest, _))) = response.get(HEADER_LEN..).map(DnsQuestion::parse) else { return false };
    while let (false, Ok((behind, _))) = (rest.starts_with(&OPT), DnsRecord::parse(rest)) {
        rest = behind;
    }
    has_dnssec_flag(rest)
}

fn has_dnssec_flag(record: &[u8]) -> bool {
    record.starts_with(&OPT) && record.get(7).is_some_and(|flags| flags & DNSSEC_OK != 0)
}

fn options(has_dnssec: bool) -> Vec<u8> {
    [&OPT[..], &LONGEST_DATAGRAM.to_be_bytes(), &[0, 0, if has_dnssec { DNSSEC_OK } else { 0 }, 0, 0, 0]].concat()
}

fn labels(message: &DnsPacket<&[u8]>, name: &[u8]) -> Option<Vec<String>> {
    // Other bytes than ASCII match no zone, and have to keep their length.
    let letter = |byte: &u8| if byte.is_ascii() { char::from(*byte) } else { '?' };
    message.parse_name(name).take(128).map(|label| Some(label.ok()?.iter().map(letter).collect())).collect()
}

/// Whether a name is in a local zone, or is the reverse name of an address or network that is not to be revealed.
fn is_local(labels: &[String], may_reveal: impl Fn(IpAddr) -> bool) -> bool {
    let below = |zone: &str| {
        let (below, rest) = labels.split_at(labels.len().checked_sub(zone.split('.').count())?);
        rest.iter().zip(zone.split('.')).all(|(label, part)| label.eq_ignore_ascii_case(part)).then_some(below)
    };
    let number = |zone: &str, radix: u32, bits: usize, places: usize| {
        let mut digits = below(zone)?.iter().rev().map(|label| u8::from_str_radix(label, radix).unwrap_or(0));
        Some((0..places).fold(0, |number: u128, _| number << bits | u128::from(digits.next().unwrap_or(0))))
    };
    let ipv4 = number("in-addr.arpa", 10, 8, 4).and_then(|bits| u32::try_from(bits).ok()).map(Ipv4Addr::from_bits);
    let reversed = ipv4.map(IpAddr::from).or_else(|| Some(Ipv6Addr::from_bits(number("ip6.arpa", 16, 4, 32)?).into()));
    LOCAL_ZONES.iter().any(|zone| below(zone).is_some()) || !reversed.is_none_or(may_reveal)
}

/// Those of a record, with the hints of SVCB and HTTPS (RFC 9460). None if it is malformed.
fn addresses(data: &DnsRecordData<'_>) -> Option<Vec<IpAddr>> {
    let mut rest = match *data {
        DnsRecordData::A(address) => return Some(vec![address.into()]),
        DnsRecordData::Aaaa(address) => return Some(vec![address.into()]),
        DnsRecordData::Other(DnsQueryType::Unknown(64 | 65), data) => data.get(2..)?,
        _ => return Some(Vec::new()),
    };
    while let (len @ 1.., labels) = rest.split_first()? {
        rest = labels.get(usize::from(*len)..)?;
    }
    let (mut parameters, mut hints) = (&rest[1..], Vec::new());
    while let Some((&[key_high, key_low, len_high, len_low], values)) = parameters.split_first_chunk() {
        let value;
        (value, parameters) = values.split_at_checked(u16::from_be_bytes([len_high, len_low]).into())?;
        match [key_high, key_low] {
            [0, 4] => hints.extend(value.as_chunks::<4>().0.iter().copied().map(IpAddr::from)),
            [0, 6] => hints.extend(value.as_chunks::<16>().0.iter().copied().map(IpAddr::from)),
            _ => {}
        }
    }
    Some(hints)
}
