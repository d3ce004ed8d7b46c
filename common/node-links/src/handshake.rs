//! The handshake `XKpsk3`: the caller knows the key of whom it calls, and shows its own.

use std::time::Duration;

use nym_packets::{NoiseHeader, NoiseMessageKind, NoisePattern, NoiseVersion, PublicKey, SecretKey, noise_psk};
use snow::{Builder, HandshakeState};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::timeout;

use crate::{LinkError, Opener, Sealer};

/// Both sides give a handshake up after it.
pub const HANDSHAKE_PATIENCE: Duration = Duration::from_millis(1500);

const PROTOCOL: &str = "Noise_XKpsk3_25519_AESGCM_SHA256";
/// Of the three messages: two keys, one of them encrypted, and a tag.
const LONGEST: usize = 96;

/// What a node announces for links to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LinkKey {
    /// The version to speak.
    pub version: NoiseVersion,
    /// Its public key.
    pub key: PublicKey,
}

impl LinkKey {
    /// From the version number and the key in a node's description.
    pub fn announced(version: u8, key: [u8; 32]) -> Self {
        Self { version: NoiseVersion::announced(version), key: PublicKey::from_bytes(key) }
    }
}

/// Opens a link to the node that announces `peer`, on a fresh connection.
///
/// # Errors
/// [`LinkError`]: also if somebody else answers.
pub async fn dial(
    stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
    own: &SecretKey,
    peer: &LinkKey,
) -> Result<Sealer, LinkError> {
    let (version, key, psk) = (peer.version, peer.key.to_bytes(), noise_psk(&peer.key));
    let mut noise = builder(version, own, &psk)?.remote_public_key(&key).build_initiator()?;
    let handshake = async {
        write(stream, version, &mut noise).await?;
        let (answered, message) = read(stream).await?;
        check_version(version, answered)?;
        noise.read_message(&message, &mut [0; LONGEST])?;
        write(stream, version, &mut noise).await
    };
    timeout(HANDSHAKE_PATIENCE, handshake).await.unwrap_or(Err(LinkError::Silent))?;
    Sealer::new(noise, version)
}

/// Answers a caller on a fresh connection. Also returns its key, which it has proven to hold.
///
/// # Errors
/// [`LinkError`]: also if the caller looked for somebody else.
pub async fn answer(
    stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
    own: &SecretKey,
) -> Result<(Opener, PublicKey), LinkError> {
    let psk = noise_psk(&own.public_key());
    let handshake = async {
        let (version, first) = read(stream).await?;
        let mut noise = builder(version, own, &psk)?.build_responder()?;
        noise.read_message(&first, &mut [0; LONGEST])?;
        write(stream, version, &mut noise).await?;
        let (still, last) = read(stream).await?;
        check_version(version, still)?;
        noise.read_message(&last, &mut [0; LONGEST])?;
        Ok((noise, version))
    };
    let (noise, version) = timeout(HANDSHAKE_PATIENCE, handshake).await.unwrap_or(Err(LinkError::Silent))?;
    let caller = noise.get_remote_static().and_then(|key| key.try_into().ok());
    let caller = PublicKey::from_bytes(caller.ok_or(LinkError::Unexpected("the initiator sent no static key"))?);
    Ok((Opener::new(noise, version)?, caller))
}

fn builder<'k>(version: NoiseVersion, own: &'k SecretKey, psk: &'k [u8; 32]) -> Result<Builder<'k>, LinkError> {
    // What both sides mix in, so that nobody between them changes the version. Published nodes mix in nothing.
    let prologue: &[u8] = match version {
        NoiseVersion::V1 => b"",
        NoiseVersion::V1Uniform => b"nym link of uniform frames",
    };
    Ok(Builder::new(PROTOCOL.parse()?).local_private_key(own.as_bytes()).psk(3, psk).prologue(prologue))
}

async fn write(
    stream: &mut (impl AsyncWrite + Unpin),
    version: NoiseVersion,
    noise: &mut HandshakeState,
) -> Result<(), LinkError> {
    let mut message = [0; LONGEST];
    let len = noise.write_message(&[], &mut message)?;
    let header = NoiseHeader {
        version,
        pattern: NoisePattern::XkPsk3,
        kind: NoiseMessageKind::Handshake,
        len: u16::try_from(len).map_err(|_| LinkError::Unexpected("a handshake message is too long"))?,
    };
    stream.write_all(&[header.to_bytes().as_slice(), &message[..len]].concat()).await?;
    Ok(())
}

async fn read(stream: &mut (impl AsyncRead + Unpin)) -> Result<(NoiseVersion, Vec<u8>), LinkError> {
    let mut header = [0; NoiseHeader::LEN];
    stream.read_exact(&mut header).await?;
    let header = NoiseHeader::from_bytes(&header)?;
    if header.kind != NoiseMessageKind::Handshake || header.pattern != NoisePattern::XkPsk3 {
        return Err(LinkError::Unexpected("a link begins with a handshake of the pattern XKpsk3"));
    }
    let len = usize::from(header.len);
    if len > LONGEST {
        return Err(LinkError::Unexpected("a handshake message is too long"));
    }
    let mut message = vec![0; len];
    stream.read_exact(&mut message).await?;
    Ok((header.version, message))
}

fn check_version(expected: NoiseVersion, got: NoiseVersion) -> Result<(), LinkError> {
    if got == expected { Ok(()) } else { Err(LinkError::Unexpected("the version changed within a handshake")) }
}
