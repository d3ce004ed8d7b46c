//! The keys of a node's exits and VPN: those in upstream's files, or else ones that follow from the node's identity.

use std::collections::HashMap;
use std::fmt;
use std::path::Path;

use ed25519_dalek::SigningKey;
use nym_exits::Service;
use nym_files::{ED25519, KeyFileError, X25519, failed, pem};
use nym_vpn_requests::lp;
use sha2::{Digest, Sha256};
use zeroize::Zeroizing;

use crate::NodeFiles;
use crate::exits::AUTHENTICATOR;

/// The purpose of the WireGuard key.
pub(crate) const WIREGUARD: &str = "vpn wireguard";

type Secret = Zeroizing<[u8; 32]>;

#[derive(Clone)]
pub(crate) struct ServiceKeys {
    pub(crate) identity: SigningKey,
    /// By purpose.
    stored: HashMap<String, Secret>,
    /// X25519 and ML-KEM-768, checked.
    lp: Option<(Secret, Zeroizing<Vec<u8>>)>,
}

impl ServiceKeys {
    pub(crate) fn derived(identity: SigningKey) -> Self {
        Self { identity, stored: HashMap::new(), lp: None }
    }

    pub(super) fn read(identity: SigningKey, files: &NodeFiles) -> Result<Self, KeyFileError> {
        let mut keys = Self::derived(identity);
        let (requester, router) =
            (Service::NetworkRequester(Default::default()), Service::IpPacketRouter(Default::default()));
        for (service, short) in [(requester.name(), "nr"), (router.name(), "ipr"), (AUTHENTICATOR, "auth")] {
            // An address needs both, so one without the other is an error.
            let names = [format!("ed25519_{short}_identity"), format!("x25519_{short}_dh")];
            if names.iter().any(|name| files.of_upstream(name).is_some()) {
                keys.stored.insert(format!("exit {service} identity"), ED25519.read_private(&files.path(&names[0]))?);
                keys.stored.insert(format!("exit {service} encryption"), X25519.read_private(&files.path(&names[1]))?);
            }
        }
        if let Some(file) = files.of_upstream("x25519_wg_dh") {
            keys.stored.insert(WIREGUARD.to_owned(), X25519.read_private(&file)?);
        }
        if let Some(file) = files.of_upstream("x25519_lp") {
            let x25519 = read_pem(&file, "LP X25519", |bytes| bytes.try_into().ok().map(Zeroizing::new))?;
            let checked = |kem: &[u8]| lp::Keys::from_secrets(&x25519, kem).map(|_| Zeroizing::new(kem.to_vec()));
            let kem = read_pem(&files.path("mlkem768"), "MLKEM768", checked)?;
            keys.lp = Some((x25519, kem));
        }
        Ok(keys)
    }

    /// The stored secret for a purpose, or else one that is derived, so that there is no further file to keep. That is made of
    /// the identity's seed, which even the discrete logarithm of the public key does not give away.
    pub(crate) fn secret(&self, purpose: &str) -> Secret {
        let derived = || Sha256::new_with_prefix(format!("nym-node {purpose}")).chain_update(self.identity.as_bytes());
        self.stored.get(purpose).cloned().unwrap_or_else(|| Zeroizing::new(derived().finalize().into()))
    }

    /// For registration with the VPN.
    pub(crate) fn lp(&self) -> lp::Keys {
        let stored = self.lp.as_ref().and_then(|(x25519, kem)| lp::Keys::from_secrets(x25519, kem));
        stored.unwrap_or_else(|| lp::Keys::from_seed(&self.secret("vpn lp")))
    }
}

impl fmt::Debug for ServiceKeys {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("ServiceKeys").field("stored", &self.stored.keys()).finish_non_exhaustive()
    }
}

fn read_pem<T>(path: &Path, kind: &str, parse: impl Fn(&[u8]) -> Option<T>) -> Result<T, KeyFileError> {
    let text = nym_files::Kind::Key.read_bytes(path).map_err(failed("read", path))?;
    let key = pem::decode(&format!("{kind} PRIVATE KEY"), &text)
        .and_then(|bytes| parse(&bytes).ok_or_else(|| "its content is invalid".to_owned()));
    key.map_err(|reason| KeyFileError::Content { path: path.to_owned(), kind: kind.to_lowercase(), reason })
}
