//! The framing of the plaintext inside the payload (1.6).

use std::ops::Range;

use super::PAYLOAD_OVERHEAD;
use crate::{PacketError, PacketSize, padding};

/// Zeros in front, which show at the last hop that nothing was changed.
const LEADING_ZEROS: usize = 16;

/// Appends the block for a plaintext to `packet`.
pub(super) fn append(packet: &mut Vec<u8>, plaintext: &[u8], size: PacketSize) -> Result<(), PacketError> {
    let capacity = size.plaintext_len();
    if plaintext.len() > capacity {
        return Err(PacketError::PlaintextTooLong { capacity, got: plaintext.len() });
    }
    let end = packet.len() + size.payload_len();
    packet.resize(packet.len() + LEADING_ZEROS, 0);
    packet.extend_from_slice(plaintext);
    packet.push(padding::END_MARKER);
    packet.resize(end, 0);
    Ok(())
}

/// Where the plaintext lies in a decrypted payload.
pub(super) fn plaintext(payload: &[u8]) -> Result<Range<usize>, PacketError> {
    const { assert!(PAYLOAD_OVERHEAD == LEADING_ZEROS + 1) };
    let (zeros, framed) = payload.split_at_checked(LEADING_ZEROS).ok_or(PacketError::WrongPayload)?;
    if zeros.iter().any(|byte| *byte != 0) {
        return Err(PacketError::WrongPayload);
    }
    let plaintext = padding::strip(framed).map_err(|_| PacketError::WrongPayload)?;
    Ok(LEADING_ZEROS..LEADING_ZEROS + plaintext.len())
}
