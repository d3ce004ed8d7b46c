//! Whether two gateways are likely to be one party.

use std::fmt;
use std::net::IpAddr;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Who runs a gateway, and where.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Site {
    /// The key that it is bonded with.
    pub identity: [u8; 32],
    /// As it declares.
    pub operator: Option<String>,
    /// All of an exit. Of an entry, only the one that the client connects to: by announcing more, it could rule out honest exits.
    pub addresses: Vec<IpAddr>,
}

/// What an entry and an exit share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Relation {
    /// They are one node.
    Node,
    /// They declare one operator.
    Operator,
    /// They are in one public /16 or /32.
    Subnet,
}

/// An identity, which is stored in base58.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key(pub(super) [u8; 32]);

impl Site {
    /// What this entry shares with an exit.
    pub fn relation(&self, exit: &Self) -> Option<Relation> {
        let operators = self.operator.as_ref().zip(exit.operator.as_ref());
        let is_near = |own: &IpAddr| exit.addresses.iter().any(|other| share_subnet(*own, *other));
        if self.identity == exit.identity {
            Some(Relation::Node)
        } else if operators.is_some_and(|(own, other)| own.eq_ignore_ascii_case(other)) {
            Some(Relation::Operator)
        } else {
            self.addresses.iter().any(is_near).then_some(Relation::Subnet)
        }
    }
}

impl Relation {
    /// One node is never both hops, also for a user who allows related gateways.
    pub fn is_refused(self, allows_related: bool) -> bool {
        self == Self::Node || !allows_related
    }
}

/// It continues a sentence about the two.
impl fmt::Display for Relation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Node => "are the same node",
            Self::Operator => "have the same operator",
            Self::Subnet => "are in the same subnet",
        })
    }
}

impl Serialize for Key {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&bs58::encode(self.0).into_string())
    }
}

impl<'de> Deserialize<'de> for Key {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let bytes = bs58::decode(String::deserialize(deserializer)?).into_vec().map_err(D::Error::custom)?;
        bytes.try_into().map(Self).map_err(|_| D::Error::custom("an identity has 32 bytes"))
    }
}

/// Private addresses are in none: all nodes of a local network are there.
fn share_subnet(one: IpAddr, other: IpAddr) -> bool {
    match (one.to_canonical(), other.to_canonical()) {
        (IpAddr::V4(one), IpAddr::V4(other)) => {
            !one.is_loopback() && !one.is_private() && one.octets()[..2] == other.octets()[..2]
        }
        (IpAddr::V6(one), IpAddr::V6(other)) => {
            !one.is_loopback() && !one.is_unique_local() && one.octets()[..4] == other.octets()[..4]
        }
        _ => false,
    }
}
