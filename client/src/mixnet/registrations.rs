//! The gateways that a client is registered with, and which of them it goes to.

use nym_client_core::gateways::GatewayRegistration;
use nym_packets::SessionKey;
use nym_topology::Pool;

use super::NodeIdentity;
use super::directory::{Gateway, Listing};
use super::stakes::StakeReports;
use crate::{ClientCoreError, Result};

/// How many of the gateways that know the client are tried at a start.
const MOST_TRIED: usize = 4;

/// What a client has agreed on with gateways.
pub(super) struct Registrations {
    /// The gateway in the address that the client had last.
    pub(super) active: Option<NodeIdentity>,
    pub(super) gateways: Vec<GatewayRegistration>,
}

/// What a program says about gateways besides naming one.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct GatewayChoice {
    /// Another one will do if the client's own fails.
    pub(super) may_move: bool,
    pub(super) force_tls: bool,
}

impl Registrations {
    pub(super) fn gateways(&self) -> impl Iterator<Item = NodeIdentity> {
        self.gateways.iter().map(GatewayRegistration::gateway_id)
    }

    pub(super) fn find(&self, gateway: NodeIdentity) -> Option<&GatewayRegistration> {
        self.gateways.iter().find(|known| known.gateway_id() == gateway)
    }

    pub(super) fn key(&self, gateway: NodeIdentity) -> Option<SessionKey> {
        self.find(gateway)?.details.shared_key().map(SessionKey::from)
    }

    /// The gateways to try, in order: the requested or else the active one, those that know the client, and those that `draw` takes
    /// from the entries.
    ///
    /// The gateway is a part of the address, and whoever can block one could drive the client to a gateway of their own. So a
    /// client that has a gateway goes to another one only with [`GatewayChoice::may_move`].
    ///
    /// # Errors
    /// The network has none of them, or `stakes` or `draw` refuses the entries and there are no others.
    pub(super) fn candidates(
        &self,
        listing: &Listing,
        requested: Option<NodeIdentity>,
        GatewayChoice { may_move, force_tls }: GatewayChoice,
        stakes: &StakeReports,
        draw: impl FnOnce(Pool<Gateway>) -> Result<Vec<Gateway>>,
    ) -> Result<Vec<Gateway>> {
        let wanted = requested.or(self.active);
        let mut candidates = Vec::from_iter(wanted.and_then(|wanted| listing.gateway(wanted)).cloned());
        let entries = listing.entries(force_tls);
        if wanted.is_none() || may_move {
            let suits = |gateway: &&Gateway| !force_tls || gateway.tls.is_some();
            let known = self.gateways().filter_map(|known| listing.gateway(known)).filter(suits).take(MOST_TRIED);
            let known: Vec<Gateway> = known.cloned().collect();
            let others = match stakes.admit([entries.report()]).and_then(|()| draw(entries)) {
                Ok(others) => others,
                Err(error) if candidates.is_empty() && known.is_empty() => return Err(error),
                Err(_) => Vec::new(),
            };
            for gateway in known.into_iter().chain(others) {
                if !candidates.contains(&gateway) {
                    candidates.push(gateway);
                }
            }
        }
        if candidates.is_empty() {
            let none = if force_tls { ClientCoreError::NoWssGateways } else { ClientCoreError::NoGatewaysOnNetwork };
            return Err(wanted.map_or(none, |wanted| ClientCoreError::NoGatewayWithId(wanted.to_string())).into());
        }
        Ok(candidates)
    }
}
