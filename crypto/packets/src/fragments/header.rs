//! The 7 or 10 bytes in front of a fragment's data.

use rand::{CryptoRng, RngCore};

use super::FULL_SET;
use crate::PacketError;
use crate::error::take;

/// Set in every set id on the wire.
const TOP_BIT: u32 = 1 << 31;
/// Bytes of a header without link.
pub(super) const UNLINKED_LEN: usize = 7;
/// Bytes of a header with the id of the set before or after.
pub(super) const LINKED_LEN: usize = 10;

/// The number of a set: random, 1 to 2³¹−1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct SetId(u32);

impl SetId {
    /// A new id.
    pub fn random(rng: &mut (impl RngCore + CryptoRng)) -> Self {
        loop {
            if let Some(id) = Self::new(rng.next_u32() & !TOP_BIT) {
                return id;
            }
        }
    }

    const fn new(id: u32) -> Option<Self> {
        if id == 0 || id & TOP_BIT != 0 { None } else { Some(Self(id)) }
    }

    const fn to_wire(self) -> [u8; 4] {
        (self.0 | TOP_BIT).to_be_bytes()
    }

    fn from_wire(bytes: [u8; 4]) -> Result<Self, PacketError> {
        let id = u32::from_be_bytes(bytes).checked_sub(TOP_BIT);
        id.and_then(Self::new).ok_or(PacketError::Fragment("a set id is zero or lacks its top bit"))
    }
}

/// The number of a fragment, which its acknowledgement repeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct FragmentId {
    /// The set.
    pub set: SetId,
    /// The fragment's number in it, from 1 on.
    pub index: u8,
}

impl FragmentId {
    /// Bytes of an id.
    pub const LEN: usize = 5;

    /// The id in an ack.
    pub fn to_bytes(self) -> [u8; Self::LEN] {
        let [a, b, c, d] = self.set.0.to_be_bytes();
        [a, b, c, d, self.index]
    }

    /// Reads the id of an ack.
    ///
    /// # Errors
    /// Numbers that no fragment has, those of cover packets among them.
    pub fn from_bytes([a, b, c, d, index]: [u8; Self::LEN]) -> Result<Self, PacketError> {
        match SetId::new(u32::from_be_bytes([a, b, c, d])) {
            Some(set) if index > 0 => Ok(Self { set, index }),
            _ => Err(PacketError::Fragment("no fragment has this id")),
        }
    }
}

/// A fragment's place in its message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FragmentHeader {
    pub(super) id: FragmentId,
    /// Fragments in the set.
    pub(super) total: u8,
    pub(super) link: Link,
}

/// The neighbour that a fragment names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Link {
    None,
    /// Named by the first fragment of a set that continues another.
    Previous(SetId),
    /// Named by the last fragment of a full set that another continues.
    Next(SetId),
}

impl FragmentHeader {
    pub(super) fn write(&self, bytes: &mut Vec<u8>) {
        bytes.extend(self.id.set.to_wire());
        bytes.extend([self.total, self.id.index]);
        match self.link {
            Link::None => bytes.push(0),
            Link::Previous(set) | Link::Next(set) => bytes.extend(set.to_wire()),
        }
    }

    /// The header and the data behind it.
    pub(super) fn split_from(fragment: &[u8]) -> Result<(Self, &[u8]), PacketError> {
        let ([a, b, c, d, total, index, linked], rest) = take::<UNLINKED_LEN>(fragment, "fragment")?;
        let set = SetId::from_wire([*a, *b, *c, *d])?;
        let (total, index) = (*total, *index);
        if index == 0 || index > total {
            return Err(PacketError::Fragment("its index is out of range for its set"));
        }
        let id = FragmentId { set, index };
        if *linked == 0 {
            return Ok((Self { id, total, link: Link::None }, rest));
        }
        let (neighbour, data) = take::<4>(&fragment[UNLINKED_LEN - 1..], "fragment")?;
        let neighbour = SetId::from_wire(*neighbour)?;
        let link = match index {
            _ if neighbour == set => return Err(PacketError::Fragment("its set links to itself")),
            1 => Link::Previous(neighbour),
            FULL_SET => Link::Next(neighbour),
            _ => {
                return Err(PacketError::Fragment(
                    "only the first and last fragments of a set may link to another set",
                ));
            }
        };
        Ok((Self { id, total, link }, data))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headers_are_written_and_read_as_the_vectors_say() {
        let vectors: serde_json::Value =
            serde_json::from_str(include_str!("../../../../docs/protocol/vectors/messages.json")).expect("JSON");
        let header =
            |set, index, total, link| FragmentHeader { id: FragmentId { set: SetId(set), index }, total, link };
        let cases = [
            ("unlinked_set5_total3_index2", header(5, 2, 3, Link::None)),
            ("linked_first_of_set9_previous_5", header(9, 1, 3, Link::Previous(SetId(5)))),
            ("linked_last_of_set5_next_9", header(5, 255, 255, Link::Next(SetId(9)))),
        ];
        for (name, header) in cases {
            let expected = hex::decode(vectors["fragment_headers"][name].as_str().expect("text")).expect("hex");
            let mut bytes = Vec::new();
            header.write(&mut bytes);
            assert_eq!(bytes, expected);
            bytes.extend(b"data");
            assert_eq!(FragmentHeader::split_from(&bytes), Ok((header, b"data".as_slice())));
        }
    }

    #[test]
    fn headers_that_no_sender_writes_are_refused() {
        for (bytes, why) in [
            ([0, 0, 0, 5, 3, 2, 0, 0, 0, 0], "no top bit"),
            ([0x80, 0, 0, 0, 3, 2, 0, 0, 0, 0], "set zero"),
            ([0x80, 0, 0, 5, 0, 0, 0, 0, 0, 0], "no fragments"),
            ([0x80, 0, 0, 5, 3, 0, 0, 0, 0, 0], "fragment zero"),
            ([0x80, 0, 0, 5, 3, 4, 0, 0, 0, 0], "the fourth of three"),
            ([0x80, 0, 0, 5, 3, 2, 0x80, 0, 0, 9], "a neighbour in the middle"),
            ([0x80, 0, 0, 5, 3, 3, 0x80, 0, 0, 9], "a neighbour at the end of a short set"),
            ([0x80, 0, 0, 5, 3, 1, 0x80, 0, 0, 5], "its own neighbour"),
            ([0x80, 0, 0, 5, 3, 1, 0x80, 0, 0, 0], "neighbour zero"),
            ([0x80, 0, 0, 5, 3, 1, 1, 0, 0, 9], "neither zero nor a neighbour"),
        ] {
            assert!(matches!(FragmentHeader::split_from(&bytes), Err(PacketError::Fragment(_))), "{why}");
        }
    }
}
