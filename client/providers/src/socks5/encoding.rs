//! The bytes of 3.2 and 3.8.

use bincode::Options;
use nym_packets::Recipient;

use super::{
    Connect, Failure, Greeting, Segment, Socks5ProtocolVersion, Socks5Request, Socks5RequestContent, Socks5Response,
    Socks5ResponseContent,
};
use crate::interface::{Serializable, ServiceProviderRequest, VERSION};
use crate::{Error, take};

const CONNECT: u8 = 0;
const DATA: u8 = 1;
const QUERY: u8 = 2;
const CONNECTION_ERROR: u8 = 2;
const QUERY_ANSWER: u8 = 3;
const EXTENDED_CONNECT: u8 = 0x80;
const CONFIRMED: u8 = 0x80;
const WINDOW: u8 = 0x81;
const RESET: u8 = 0x82;
/// A request for health, and the mark of our additions.
const GREETING: [u8; 4] = [VERSION, 0, 0, 0x80];

/// Requests and responses have the fields of data in different orders.
#[derive(Clone, Copy)]
enum Direction {
    Request,
    Response,
}

impl ServiceProviderRequest for Socks5Request {
    type Response = Socks5Response;
}

impl Serializable for Socks5Request {
    fn into_bytes(self) -> Vec<u8> {
        let mut bytes = vec![self.protocol_version.as_u8().unwrap_or(0)];
        match self.content {
            Socks5RequestContent::Connect(Connect { connection, target, return_address, is_extended }) => {
                let len = u16::try_from(target.len()).unwrap_or(u16::MAX);
                write(&mut bytes, if is_extended { EXTENDED_CONNECT } else { CONNECT }, &[connection]);
                bytes.extend(len.to_be_bytes());
                bytes.extend(target.bytes().take(len.into()));
                bytes.extend(return_address.into_iter().flat_map(|address| address.to_bytes()));
            }
            Socks5RequestContent::Segment(connection, segment) => {
                write_segment(&mut bytes, Direction::Request, connection, segment);
            }
            Socks5RequestContent::Query(query) => bytes.extend([QUERY, query as u8]),
        }
        bytes
    }

    fn try_from_bytes(mut bytes: &[u8]) -> Result<Self, Error> {
        let [version, flag] = take(&mut bytes)?;
        let protocol_version = read_version(version)?;
        let content = match flag {
            CONNECT | EXTENDED_CONNECT => Socks5RequestContent::Connect(read_connect(flag, bytes)?),
            QUERY => Socks5RequestContent::Query(varints().deserialize(bytes).map_err(|_| Error::Malformed("query"))?),
            _ => {
                let (connection, segment) = read_segment(Direction::Request, flag, bytes)?;
                Socks5RequestContent::Segment(connection, segment)
            }
        };
        Ok(Self { protocol_version, content })
    }
}

impl Serializable for Socks5Response {
    fn into_bytes(self) -> Vec<u8> {
        let mut bytes = Vec::from_iter(self.protocol_version.as_u8());
        match self.content {
            Socks5ResponseContent::Segment(connection, segment) => {
                write_segment(&mut bytes, Direction::Response, connection, segment);
            }
            Socks5ResponseContent::ConnectionError(connection, reason) => {
                write(&mut bytes, CONNECTION_ERROR, &[connection]);
                bytes.extend(reason.bytes());
            }
            Socks5ResponseContent::Query(answer) => {
                bytes.push(QUERY_ANSWER);
                varints().serialize_into(&mut bytes, &answer).expect("answers are plain structures");
            }
            Socks5ResponseContent::Confirmed { number, run } => write(&mut bytes, CONFIRMED, &[number, run]),
        }
        bytes
    }

    fn try_from_bytes(mut bytes: &[u8]) -> Result<Self, Error> {
        let [first] = take(&mut bytes)?;
        let protocol_version = read_version(first)?;
        let [flag] = if protocol_version.is_legacy() { [first] } else { take(&mut bytes)? };
        let content = match flag {
            CONNECTION_ERROR => {
                Socks5ResponseContent::ConnectionError(number(&mut bytes)?, String::from_utf8_lossy(bytes).into_owned())
            }
            QUERY_ANSWER => {
                Socks5ResponseContent::Query(varints().deserialize(bytes).map_err(|_| Error::Malformed("answer"))?)
            }
            CONFIRMED => Socks5ResponseContent::Confirmed { number: number(&mut bytes)?, run: number(&mut bytes)? },
            _ => {
                let (connection, segment) = read_segment(Direction::Response, flag, bytes)?;
                Socks5ResponseContent::Segment(connection, segment)
            }
        };
        Ok(Self { protocol_version, content })
    }
}

impl Greeting {
    /// As a message of the mixnet.
    pub fn into_bytes(self) -> Vec<u8> {
        [&GREETING[..], &self.0.to_be_bytes()].concat()
    }

    /// `None` for any other message.
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        number(&mut bytes.strip_prefix(&GREETING)?).ok().map(Self)
    }
}

fn read_version(value: u8) -> Result<Socks5ProtocolVersion, Error> {
    if value > VERSION { Err(Error::Unknown { what: "version", value }) } else { Ok(value.into()) }
}

fn read_connect(flag: u8, mut bytes: &[u8]) -> Result<Connect, Error> {
    let (connection, len) = (number(&mut bytes)?, u16::from_be_bytes(take(&mut bytes)?));
    let (target, address) = bytes.split_at_checked(len.into()).ok_or(Error::Truncated)?;
    let target = str::from_utf8(target).map_err(|_| Error::Malformed("target"))?.to_owned();
    let address = (!address.is_empty()).then(|| Recipient::from_bytes(address).map(Box::new));
    let return_address = address.transpose().map_err(|_| Error::Malformed("return address"))?;
    Ok(Connect { connection, target, return_address, is_extended: flag == EXTENDED_CONNECT })
}

fn write_segment(bytes: &mut Vec<u8>, direction: Direction, connection: u64, segment: Segment) {
    match segment {
        Segment::Data { sequence, is_last, data } => {
            write(bytes, DATA, &[connection, sequence]);
            let behind = match direction {
                Direction::Request => size_of::<u64>(),
                Direction::Response => 2 * size_of::<u64>(),
            };
            bytes.insert(bytes.len() - behind, is_last.into());
            bytes.extend_from_slice(&data);
        }
        Segment::Window(passed) => write(bytes, WINDOW, &[connection, passed]),
        Segment::Reset { sequence, failure } => {
            write(bytes, RESET, &[connection, sequence]);
            bytes.push(failure as u8);
        }
    }
}

fn read_segment(direction: Direction, flag: u8, mut bytes: &[u8]) -> Result<(u64, Segment), Error> {
    let bytes = &mut bytes;
    Ok(match flag {
        DATA => {
            let (connection, [last]) = match direction {
                Direction::Request => (number(bytes)?, take(bytes)?),
                Direction::Response => {
                    let last = take(bytes)?;
                    (number(bytes)?, last)
                }
            };
            (connection, Segment::Data { sequence: number(bytes)?, is_last: last != 0, data: bytes.to_vec() })
        }
        WINDOW => (number(bytes)?, Segment::Window(number(bytes)?)),
        RESET => (number(bytes)?, Segment::Reset { sequence: number(bytes)?, failure: read_failure(take(bytes)?) }),
        value => return Err(Error::Unknown { what: "flag", value }),
    })
}

/// A reason of a later version still resets.
fn read_failure([code]: [u8; 1]) -> Failure {
    use Failure::{Forbidden, Lost, Overloaded, Refused, Reset, Silent, TimedOut, Unreachable};
    let known = [Overloaded, Forbidden, Silent, Unreachable, Refused, TimedOut, Lost];
    known.into_iter().find(|failure| *failure as u8 == code).unwrap_or(Reset)
}

fn write(bytes: &mut Vec<u8>, flag: u8, numbers: &[u64]) {
    bytes.push(flag);
    bytes.extend(numbers.iter().flat_map(|number| number.to_be_bytes()));
}

fn number(bytes: &mut &[u8]) -> Result<u64, Error> {
    take(bytes).map(u64::from_be_bytes)
}

fn varints() -> impl Options {
    bincode::DefaultOptions::new().with_big_endian()
}
