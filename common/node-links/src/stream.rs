//! The stream of packet frames (1.10) in Noise messages.
//!
//! `snow` makes the handshake. What follows it is AES-256-GCM with a counter (Noise 5.1, 12.4), which `ring` does in place and
//! several times as fast. The tests hold it against `snow`'s own transport.

use nym_packets::{NoiseHeader, NoiseMessageKind, NoisePattern, NoiseVersion};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use snow::HandshakeState;
use zeroize::Zeroizing;

use crate::LinkError;

/// Bytes of an authentication tag.
const TAG: usize = 16;
/// Bytes of the stream in a message of the published version.
const MOST: usize = 65_535 - TAG;
/// The same where all messages have one length: a packet of the usual size and its frame's header.
const UNIFORM: usize = 2417;

/// The caller's end of a link.
pub struct Sealer(End);

/// The end that reads.
pub struct Opener(End);

struct End {
    key: LessSafeKey,
    /// Messages so far.
    counter: u64,
    version: NoiseVersion,
}

impl Sealer {
    pub(crate) fn new(noise: HandshakeState, version: NoiseVersion) -> Result<Self, LinkError> {
        End::new(noise, version).map(Self)
    }

    /// Encrypts `frames`, which are whole ones, and appends the messages to `sealed`.
    ///
    /// In messages of one length zeros follow the last frame, where no frame begins with one.
    ///
    /// # Errors
    /// After 2⁶⁴ messages.
    pub fn seal(&mut self, frames: &[u8], sealed: &mut Vec<u8>) -> Result<(), LinkError> {
        let version = self.0.version;
        let is_uniform = version == NoiseVersion::V1Uniform;
        for part in frames.chunks(if is_uniform { UNIFORM } else { MOST }) {
            let len = if is_uniform { UNIFORM } else { part.len() };
            let header = NoiseHeader {
                version,
                pattern: NoisePattern::XkPsk3,
                kind: NoiseMessageKind::Data,
                len: u16::try_from(len + TAG).expect("parts are short enough"),
            };
            sealed.extend(header.to_bytes());
            let start = sealed.len();
            sealed.extend_from_slice(part);
            sealed.resize(start + len, 0);
            let nonce = self.0.next_nonce()?;
            let tag = self.0.key.seal_in_place_separate_tag(nonce, Aad::empty(), &mut sealed[start..]);
            sealed.extend_from_slice(tag.map_err(|_| snow::Error::Input)?.as_ref());
        }
        Ok(())
    }
}

impl Opener {
    pub(crate) fn new(noise: HandshakeState, version: NoiseVersion) -> Result<Self, LinkError> {
        End::new(noise, version).map(Self)
    }

    /// Decrypts the whole messages at the start of `sealed` and appends their content to `frames`. Returns how many bytes of
    /// `sealed` they took; keep the rest until more has come.
    ///
    /// # Errors
    /// Messages that are damaged or do not belong here.
    pub fn open(&mut self, sealed: &[u8], frames: &mut Vec<u8>) -> Result<usize, LinkError> {
        let mut rest = sealed;
        while let Some((header, after)) = rest.split_first_chunk::<{ NoiseHeader::LEN }>() {
            let len = self.0.check(&NoiseHeader::from_bytes(header)?)?;
            let Some((message, after)) = after.split_at_checked(len) else { break };
            let start = frames.len();
            frames.extend_from_slice(message);
            let nonce = self.0.next_nonce()?;
            let opened = self.0.key.open_in_place(nonce, Aad::empty(), &mut frames[start..]);
            let opened = opened.map_err(|_| snow::Error::Decrypt)?.len();
            frames.truncate(start + opened);
            rest = after;
        }
        Ok(sealed.len() - rest.len())
    }
}

impl End {
    /// Takes the handshake, so that nothing else encrypts with its key.
    fn new(mut noise: HandshakeState, version: NoiseVersion) -> Result<Self, LinkError> {
        if !noise.is_handshake_finished() {
            return Err(LinkError::Unexpected("the handshake is not finished"));
        }
        // The first key is for what the caller sends, and a link goes that way only.
        let keys = Zeroizing::new(noise.dangerously_get_raw_split());
        let key = UnboundKey::new(&AES_256_GCM, &keys.0).expect("keys of Noise have 32 bytes");
        Ok(Self { key: LessSafeKey::new(key), counter: 0, version })
    }

    fn next_nonce(&mut self) -> Result<Nonce, LinkError> {
        let mut nonce = [0; 12];
        nonce[4..].copy_from_slice(&self.counter.to_be_bytes());
        self.counter = self.counter.checked_add(1).ok_or(LinkError::Unexpected("the link has used all its nonces"))?;
        Ok(Nonce::assume_unique_for_key(nonce))
    }

    /// The length of a data message.
    fn check(&self, header: &NoiseHeader) -> Result<usize, LinkError> {
        let len = usize::from(header.len);
        let belongs = header.version == self.version
            && header.pattern == NoisePattern::XkPsk3
            && header.kind == NoiseMessageKind::Data;
        if !belongs {
            return Err(LinkError::Unexpected("expected a data message with the handshake's version"));
        }
        let has_its_length = match self.version {
            NoiseVersion::V1 => len >= TAG,
            NoiseVersion::V1Uniform => len == UNIFORM + TAG,
        };
        if has_its_length {
            Ok(len)
        } else {
            Err(LinkError::Unexpected("the message is too long for this protocol version"))
        }
    }
}
