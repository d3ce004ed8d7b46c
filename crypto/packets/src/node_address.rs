//! Where a node listens for packets, in the three lengths that the formats have for it.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use crate::PacketError;

const IPV4: u8 = 4;
const IPV6: u8 = 6;
const IPV4_LEN: usize = 7;
/// Bytes of the longest address, and of every address in front of an ack.
pub(crate) const ADDRESS_LEN: usize = 19;
/// Bytes of an address inside a Sphinx header.
pub(crate) const ADDRESS_IN_HEADER_LEN: usize = 32;

/// A node's routing address (1.9): its first announced IP and its mix port.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct NodeAddress(SocketAddr);

impl NodeAddress {
    /// The address of the node that listens there.
    pub fn new(ip: IpAddr, port: u16) -> Self {
        Self(SocketAddr::new(ip, port))
    }

    /// Where to connect to.
    pub fn socket_addr(&self) -> SocketAddr {
        self.0
    }

    /// Type, port and IP: 7 or 19 bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        self.padded::<ADDRESS_LEN>()[..self.bytes_min_len()].to_vec()
    }

    /// Type, port and IP, then zeros up to `N` bytes, which are 19 or 32.
    pub(crate) fn padded<const N: usize>(&self) -> [u8; N] {
        const { assert!(N >= ADDRESS_LEN) };
        let mut bytes = [0; N];
        bytes[1..3].copy_from_slice(&self.0.port().to_be_bytes());
        match self.0.ip() {
            IpAddr::V4(ip) => {
                bytes[0] = IPV4;
                bytes[3..7].copy_from_slice(&ip.octets());
            }
            IpAddr::V6(ip) => {
                bytes[0] = IPV6;
                bytes[3..19].copy_from_slice(&ip.octets());
            }
        }
        bytes
    }

    /// Reads an address at the start of `bytes` and returns what follows it.
    ///
    /// # Errors
    /// Unknown address types and addresses that are cut off.
    pub fn split_from(bytes: &[u8]) -> Result<(Self, &[u8]), PacketError> {
        const WHAT: &str = "node address";
        let kind = *bytes.first().ok_or(PacketError::TooShort { what: WHAT, needed: IPV4_LEN, got: 0 })?;
        let len = match kind {
            IPV4 => IPV4_LEN,
            IPV6 => ADDRESS_LEN,
            value => return Err(PacketError::UnknownTag { what: "type of node address", value }),
        };
        let got = bytes.len();
        let (address, rest) =
            bytes.split_at_checked(len).ok_or(PacketError::TooShort { what: WHAT, needed: len, got })?;
        let port = u16::from_be_bytes([address[1], address[2]]);
        let ip = match <[u8; 16]>::try_from(&address[3..]) {
            Ok(octets) => IpAddr::V6(Ipv6Addr::from(octets)),
            Err(_) => IpAddr::V4(Ipv4Addr::new(address[3], address[4], address[5], address[6])),
        };
        Ok((Self::new(ip, port), rest))
    }

    /// Reads an address that zeros follow.
    pub(crate) fn from_padded(bytes: &[u8]) -> Result<Self, PacketError> {
        let (address, padding) = Self::split_from(bytes)?;
        if padding.iter().any(|byte| *byte != 0) {
            return Err(PacketError::UnusedBytes("a node address"));
        }
        Ok(address)
    }
}

/// By the names that programs for the published SDK call.
impl NodeAddress {
    /// [`Self::to_bytes`].
    pub fn as_bytes(&self) -> Vec<u8> {
        self.to_bytes()
    }

    /// The same, then zeros up to `len` bytes. An address is never cut.
    pub fn as_zero_padded_bytes(&self, len: usize) -> Vec<u8> {
        let mut bytes = self.to_bytes();
        bytes.resize(len.max(bytes.len()), 0);
        bytes
    }

    /// Bytes without padding: 7 or 19.
    pub fn bytes_min_len(&self) -> usize {
        if self.0.is_ipv4() { IPV4_LEN } else { ADDRESS_LEN }
    }

    /// The first byte: 4 or 6.
    pub fn addr_type_as_u8(&self) -> u8 {
        if self.0.is_ipv4() { IPV4 } else { IPV6 }
    }
}

impl From<SocketAddr> for NodeAddress {
    fn from(address: SocketAddr) -> Self {
        Self::new(address.ip(), address.port())
    }
}

impl From<NodeAddress> for SocketAddr {
    fn from(address: NodeAddress) -> Self {
        address.0
    }
}

impl AsRef<SocketAddr> for NodeAddress {
    fn as_ref(&self) -> &SocketAddr {
        &self.0
    }
}

impl fmt::Display for NodeAddress {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}
