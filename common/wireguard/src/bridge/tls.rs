//! A bridge is known by an Ed25519 key in a self-signed certificate. Names and dates in that count for nothing.

use std::io;
use std::sync::Arc;

use quinn::crypto::rustls::{QuicClientConfig, QuicServerConfig};
use rcgen::{CertificateParams, DnType, KeyPair};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, ring, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::version::TLS13;
use rustls::{CertificateError, DigitallySignedStruct, SignatureScheme};
use zeroize::Zeroizing;

const ALPN: &[u8] = b"hq-29";
/// What precedes an Ed25519 key in PKCS #8, and in a certificate (RFC 8410).
const PRIVATE_PREFIX: [u8; 16] = [0x30, 46, 2, 1, 0, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 4, 34, 4, 32];
const PUBLIC_PREFIX: [u8; 12] = [0x30, 42, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 3, 33, 0];

#[derive(Debug)]
struct PinnedKey {
    key: [u8; 32],
    algorithms: WebPkiSupportedAlgorithms,
}

pub(crate) fn client(key: [u8; 32]) -> io::Result<quinn::ClientConfig> {
    let provider = Arc::new(ring::default_provider());
    let verifier = Arc::new(PinnedKey { key, algorithms: provider.signature_verification_algorithms });
    let builder = rustls::ClientConfig::builder_with_provider(provider).with_protocol_versions(&[&TLS13]);
    let mut tls =
        builder.map_err(io::Error::other)?.dangerous().with_custom_certificate_verifier(verifier).with_no_client_auth();
    tls.alpn_protocols = vec![ALPN.to_vec()];
    Ok(quinn::ClientConfig::new(Arc::new(QuicClientConfig::try_from(tls).map_err(io::Error::other)?)))
}

/// With the public key.
pub(crate) fn server(seed: &[u8; 32]) -> io::Result<(quinn::ServerConfig, [u8; 32])> {
    let private = Zeroizing::new([&PRIVATE_PREFIX[..], seed].concat());
    let pair = KeyPair::try_from(private.as_slice()).map_err(io::Error::other)?;
    let key: [u8; 32] = pair.public_key_raw().try_into().map_err(io::Error::other)?;
    // Upstream's client demands this name.
    let name = bs58::encode(key).into_string();
    let mut parameters = CertificateParams::new([name.clone()]).map_err(io::Error::other)?;
    parameters.distinguished_name.push(DnType::CommonName, name);
    let certificate = parameters.self_signed(&pair).map_err(io::Error::other)?;

    let provider = Arc::new(ring::default_provider());
    let builder = rustls::ServerConfig::builder_with_provider(provider).with_protocol_versions(&[&TLS13]);
    let mut tls = builder
        .map_err(io::Error::other)?
        .with_no_client_auth()
        .with_single_cert(vec![certificate.into()], PrivatePkcs8KeyDer::from(private.to_vec()).into())
        .map_err(io::Error::other)?;
    tls.alpn_protocols = vec![ALPN.to_vec()];
    let tls = QuicServerConfig::try_from(tls).map_err(io::Error::other)?;
    Ok((quinn::ServerConfig::with_crypto(Arc::new(tls)), key))
}

impl ServerCertVerifier for PinnedKey {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let found = ParsedCertificate::try_from(certificate)?.subject_public_key_info();
        if found.strip_prefix(&PUBLIC_PREFIX) != Some(&self.key) {
            return Err(CertificateError::ApplicationVerificationFailure.into());
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Err(rustls::PeerIncompatible::Tls13RequiredForQuic.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    /// All the usual ones: a list of only Ed25519 would stand out.
    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
