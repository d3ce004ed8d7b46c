//! The gateways that a client is registered with, and which of them it goes to.

use super::NodeIdentity;
use super::directory::{Gateway, Listing};
use crate::{Error, Result};
use nym_packets::SessionKey;
use serde::{Deserialize, Serialize};
use zeroize::Zeroize;

/// Registrations that are kept; the oldest goes first.
const MOST_KEPT: usize = 64;
/// How many of the gateways that know the client are tried at a start, and how many others.
const MOST_TRIED: usize = 4;

/// What a client has agreed on with gateways, as it is stored.
#[doc(hidden)]
#[derive(Default, Serialize, Deserialize)]
pub struct Registrations {
    /// The gateway in the address that the client had last.
    pub(super) active: Option<NodeIdentity>,
    /// The latest first.
    gateways: Vec<Registration>,
}

#[derive(Serialize, Deserialize)]
struct Registration {
    gateway: NodeIdentity,
    session_key: [u8; 32],
}

/// What a program says about gateways besides naming one.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct GatewayChoice {
    /// Another one will do if the client's own fails.
    pub(super) may_move: bool,
    pub(super) force_tls: bool,
}

impl Registrations {
    /// Also the single registration that earlier releases have stored: the client keeps its address.
    pub(super) fn read(json: &[u8]) -> serde_json::Result<Self> {
        let single = |only: Registration| Self { active: Some(only.gateway), gateways: vec![only] };
        serde_json::from_slice(json).map(single).or_else(|_| serde_json::from_slice(json))
    }

    pub(super) fn gateways(&self) -> impl Iterator<Item = NodeIdentity> {
        self.gateways.iter().map(|known| known.gateway)
    }

    pub(super) fn key(&self, gateway: NodeIdentity) -> Option<SessionKey> {
        let known = self.gateways.iter().find(|known| known.gateway == gateway)?;
        Some(SessionKey::from_bytes(known.session_key))
    }

    pub(super) fn insert(&mut self, gateway: NodeIdentity, key: &SessionKey) {
        self.gateways.retain(|known| known.gateway != gateway);
        self.gateways.insert(0, Registration { gateway, session_key: *key.as_bytes() });
        self.gateways.truncate(MOST_KEPT);
    }

    /// The gateways to try, in order: the requested or else the active one, those that know the client, random others.
    ///
    /// The gateway is a part of the address, and whoever can block one could drive the client to a gateway of their own. So a
    /// client that has a gateway goes to another one only with [`GatewayChoice::may_move`].
    ///
    /// # Errors
    /// The network has none of them.
    pub(super) fn candidates(
        &self,
        listing: &Listing,
        requested: Option<NodeIdentity>,
        GatewayChoice { may_move, force_tls }: GatewayChoice,
    ) -> Result<Vec<Gateway>> {
        let wanted = requested.or(self.active);
        let mut candidates = Vec::from_iter(wanted.and_then(|wanted| listing.gateway(wanted)));
        if wanted.is_none() || may_move {
            let suits = |gateway: &&Gateway| !force_tls || gateway.tls.is_some();
            let known = self.gateways().filter_map(|known| listing.gateway(known)).filter(suits).take(MOST_TRIED);
            for gateway in known.chain(listing.random_gateways().filter(suits).take(MOST_TRIED)) {
                if !candidates.contains(&gateway) {
                    candidates.push(gateway);
                }
            }
        }
        if candidates.is_empty() {
            let none = if force_tls { Error::NoTlsGateway } else { Error::NoGatewayAvailable };
            return Err(wanted.map_or(none, Error::UnknownGateway));
        }
        Ok(candidates.into_iter().cloned().collect())
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        self.session_key.zeroize();
    }
}
