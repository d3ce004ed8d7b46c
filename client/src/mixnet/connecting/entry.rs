//! Which gateway a client goes to, and what the user's list is told of that (`docs/protocol/hops.md` §6).

use nym_topology::{EntryList, Pool, Verdict};

use super::Plan;
use crate::mixnet::NodeIdentity;
use crate::mixnet::directory::{Gateway, Listing};
use crate::mixnet::gateway::{Account, Connection};
use crate::mixnet::registrations::Registrations;
use crate::mixnet::wallet::GatewayWallet;
use crate::{ClientCoreError, Error, GatewayClientError, Result};

/// Gateways that are tried in a topology of the program.
const MAX_DRAWS: usize = 8;
/// Gateways that refuse the client before it gives up. On a network that wants tickets, all refuse one that has none.
const MAX_REFUSALS: usize = 4;
/// Times that the list may send the client back to an earlier entry.
const MAX_RETRIES: usize = 3;

impl Plan {
    /// The gateway that takes the client. The error is that of the first choice.
    pub(super) async fn try_gateways(&self, listing: &Listing, known: &Registrations) -> Result<(Account, Connection)> {
        let wanted = self.gateway.or(known.active);
        if let Some(wanted) = wanted {
            let (list, now) = self.entries.read();
            if list.was_exit(&wanted.to_bytes(), now) {
                tracing::warn!(
                    "the gateway has recently been used as an exit, and could link your IP address to your traffic"
                );
            }
        }
        let mut retries = 0;
        loop {
            let (account, connection) = self.first_to_accept(listing, known, wanted).await?;
            let gateway = account.gateway.identity;
            if self.store.is_stored() {
                self.note(gateway, EntryList::note_own_entry);
            } else if Some(gateway) != wanted
                && self.note(gateway, EntryList::note_answer) == Verdict::Retry
                && retries < MAX_RETRIES
            {
                retries += 1;
                continue;
            }
            return Ok((account, connection));
        }
    }

    pub(super) fn note<T>(&self, gateway: NodeIdentity, note: fn(&mut EntryList, &[u8; 32], u64) -> T) -> T {
        self.entries.change(|list, now| note(list, &gateway.to_bytes(), now))
    }

    async fn first_to_accept(
        &self,
        listing: &Listing,
        known: &Registrations,
        wanted: Option<NodeIdentity>,
    ) -> Result<(Account, Connection)> {
        let draw = |pool: Pool<Gateway>| self.draw(listing, pool);
        let mut candidates = known.candidates(listing, self.gateway, self.settings.choice, &self.stakes, draw)?;
        if self.settings.pays && wanted.is_none() {
            let barred = GatewayWallet::barred(&self.purse, &self.network, &self.route).await;
            candidates.sort_by_key(|gateway| barred.contains(&gateway.identity.to_bytes().to_vec()));
        }
        let (mut failure, mut refusals) = (None, 0);
        for gateway in candidates {
            let identity = gateway.identity;
            if self.store.is_stored() || Some(identity) == wanted {
                self.note(identity, EntryList::note_contact);
            }
            let error = match self.visit(gateway, known).await? {
                Ok(entered) => return Ok(entered),
                Err(error) => error,
            };
            tracing::info!(gateway = %identity, %error, "a gateway did not accept the client");
            match error {
                // The cause may be the client's: it has no tickets, or has registered too often. So the order stays.
                GatewayClientError::GatewayError(_) => {
                    refusals += 1;
                    self.note(identity, EntryList::note_contact);
                }
                GatewayClientError::Protocol(_) => self.note(identity, EntryList::note_fault),
                _ => self.note(identity, EntryList::note_silence),
            }
            failure.get_or_insert(error.at(identity));
            if refusals == MAX_REFUSALS {
                break;
            }
        }
        Err(failure.unwrap_or(ClientCoreError::NoGatewaysOnNetwork.into()))
    }

    /// The gateways of `pool` to try, in this order.
    fn draw(&self, listing: &Listing, pool: Pool<Gateway>) -> Result<Vec<Gateway>> {
        let Some(network) = &listing.network else {
            return Ok(pool.order(&mut rand::thread_rng()).into_iter().take(MAX_DRAWS).cloned().collect());
        };
        let mut pool = pool.filter_map(|gateway| network.node(&gateway.identity.to_bytes()));
        if let Some(wish) = &self.settings.exit_wish {
            pool = wish.entries(pool, network, &self.entries, self.settings.allows_related)?;
        }
        let has_gateways = pool.weights().next().is_some();
        let order = if self.store.is_stored() {
            self.entries.own_order(network, pool)
        } else {
            self.entries.order(network, pool)
        };
        if has_gateways && order.is_empty() {
            return Err(Error::new_unsupported(
                "every usable gateway has recently been used as an exit, and could link your IP address to your traffic: wait a \
                 day, or accept that risk by naming a gateway",
            ));
        }
        let gateway = |identity: &[u8; 32]| listing.gateway(NodeIdentity::from_bytes(identity).ok()?).cloned();
        Ok(order.into_iter().filter_map(|node| gateway(&node.identity)).collect())
    }
}
