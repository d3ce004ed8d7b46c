//! Bundles: several IP packets in one message, each after its length (4.4).

#[cfg(not(target_arch = "wasm32"))]
mod framed;

use std::num::TryFromIntError;

use bytes::{Buf, Bytes};
#[cfg(not(target_arch = "wasm32"))]
pub use framed::{Error, IprPacket, MAX_PACKET_SIZE, MultiIpPacketCodec};

/// Bytes of a bundle that still fits into one Sphinx packet: a fragment's 1604, less 23 of an anonymous message, 16 of a
/// frame and 6 of a request.
pub const BUNDLE_LEN: usize = 1559;
const PREFIX_LEN: usize = size_of::<u16>();

/// Fills bundles with the packets that are ready. None waits for company.
#[derive(Debug, Default)]
pub struct Bundler {
    /// The packet that the last bundle had no room for.
    left: Option<Vec<u8>>,
}

impl Bundler {
    /// The next bundle, for which it takes packets until one does not fit. A packet longer than [`BUNDLE_LEN`] travels
    /// alone. Call it again until there is none.
    pub fn bundle(&mut self, mut next_packet: impl FnMut() -> Option<Vec<u8>>) -> Option<Bytes> {
        let mut bundle = Vec::new();
        while let Some(packet) = self.left.take().or_else(&mut next_packet) {
            if !bundle.is_empty() && bundle.len() + PREFIX_LEN + packet.len() > BUNDLE_LEN {
                self.left = Some(packet);
                break;
            }
            let _is_no_ip_packet = append(&mut bundle, &packet);
        }
        (!bundle.is_empty()).then(|| bundle.into())
    }

    /// Whether there is another bundle even without further packets.
    pub fn is_holding(&self) -> bool {
        self.left.is_some()
    }
}

/// The packets of a bundle. A last one that is cut short is left out.
pub fn unbundle(mut bundle: Bytes) -> impl Iterator<Item = Bytes> {
    std::iter::from_fn(move || {
        let len = usize::from(bundle.try_get_u16().ok()?);
        (len <= bundle.len()).then(|| bundle.split_to(len))
    })
    .fuse()
}

/// Leaves the bundle as it is if the packet has more than the 65535 bytes that one can have.
fn append(bundle: &mut Vec<u8>, packet: &[u8]) -> Result<(), TryFromIntError> {
    bundle.extend_from_slice(&u16::try_from(packet.len())?.to_be_bytes());
    bundle.extend_from_slice(packet);
    Ok(())
}
