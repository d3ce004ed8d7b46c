//! Padding that ends what it follows (1.6, 4.2): one marker byte, then zeros.

use crate::PacketError;

/// The byte between content and zeros.
pub(crate) const END_MARKER: u8 = 1;

/// The content in front of the last marker byte.
///
/// # Errors
/// No marker, or something else than zeros behind it.
pub(crate) fn strip(padded: &[u8]) -> Result<&[u8], PacketError> {
    let end = padded.iter().rposition(|byte| *byte != 0).filter(|end| padded[*end] == END_MARKER);
    end.map(|end| &padded[..end]).ok_or(PacketError::NoEndMarker)
}
