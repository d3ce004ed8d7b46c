//! Which gateways are shown a client's stored keys. All others are shown keys that are derived for them.

use std::any::Any;

use nym_client_core::{encryption_at, identity_at};
use serde::{Deserialize, Serialize};

use super::{InMemEphemeralKeys, OnDiskKeys};
use crate::Result;
use crate::mixnet::{ClientIdentity, ClientKeys, NodeIdentity, ed25519};

/// Where the stored keys are used as they are.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(in crate::mixnet) enum Scope {
    /// The application has supplied them.
    Everywhere,
    /// They are the client's own or do not exist yet, and will belong to the first gateway that accepts it.
    Unused,
    /// They belong to these gateways. This never changes, because addresses depend on it.
    At(#[serde(serialize_with = "as_texts")] Vec<NodeIdentity>),
}

/// A scope, with the identity that it is for: it says nothing about keys that replace these.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Record {
    #[serde(with = "ed25519::bs58_ed25519_pubkey")]
    identity: ClientIdentity,
    scope: Scope,
}

/// A key store that also keeps the scope of its keys.
pub(super) trait ScopeStore {
    /// `None` if there are keys, and nothing tells where they come from.
    fn scope(&self) -> Result<Option<Scope>>;

    fn record(&self, record: Record) -> Result<()>;
}

impl Scope {
    /// The scope in force for a client that is `registered` with these gateways. It must be recorded before the client registers
    /// with another one.
    pub(in crate::mixnet) fn of(recorded: Option<Self>, registered: Vec<NodeIdentity>, is_supplied: bool) -> Self {
        match recorded {
            Some(settled @ (Self::Everywhere | Self::At(_))) => settled,
            _ if is_supplied => Self::Everywhere,
            // Earlier releases and upstream's client register with the stored keys, and record nothing.
            _ if !registered.is_empty() => Self::At(registered),
            Some(Self::Unused) => Self::Unused,
            None => Self::Everywhere,
        }
    }

    /// Whether this gateway gets derived keys.
    pub(in crate::mixnet) fn excludes(&self, gateway: NodeIdentity) -> bool {
        matches!(self, Self::At(gateways) if !gateways.contains(&gateway))
    }
}

impl Record {
    pub(super) fn scope_of(self, identity: &ClientIdentity) -> Option<Scope> {
        (self.identity == *identity).then_some(self.scope)
    }
}

/// The keys for a gateway outside the scope. Nobody is shown the key for acks.
pub(in crate::mixnet) fn derived_keys(stored: &ClientKeys, gateway: NodeIdentity) -> ClientKeys {
    let (identity, encryption) = (stored.identity_keypair(), stored.encryption_keypair());
    ClientKeys::new(identity_at(&identity, gateway), encryption_at(&encryption, gateway), (*stored.ack_key()).clone())
}

/// `None` for a key store of the application, whose keys are used everywhere.
pub(super) fn scope_store(key_store: &dyn Any) -> Option<&dyn ScopeStore> {
    let on_disk = key_store.downcast_ref::<OnDiskKeys>().map(|store| store as &dyn ScopeStore);
    on_disk.or_else(|| key_store.downcast_ref::<InMemEphemeralKeys>().map(|store| store as &dyn ScopeStore))
}

/// Returns whether it has worked. Keys in a folder that cannot be written are still usable.
pub(super) fn record_scope(store: &dyn ScopeStore, keys: &ClientKeys, scope: Scope) -> bool {
    let recorded = store.record(Record { identity: *keys.identity_keypair().public_key(), scope });
    recorded.inspect_err(|error| tracing::warn!(%error, "cannot record which gateways know the stored keys")).is_ok()
}

fn as_texts<S: serde::Serializer>(gateways: &[NodeIdentity], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(gateways.iter().map(ToString::to_string))
}

#[cfg(test)]
mod tests {
    use super::Scope::{At, Everywhere, Unused};
    use super::*;

    #[test]
    fn the_scope_follows_from_the_record_and_the_registrations() {
        let [first, second] = [1, 2].map(|seed| *ed25519::KeyPair::from_private(&[seed; 32]).public_key());
        for (case, recorded, registered, is_supplied, expected) in [
            ("a new client", Some(Unused), vec![], false, Unused),
            ("keys that were there first", None, vec![], false, Everywhere),
            ("supplied keys after a registration", Some(Everywhere), vec![first], false, Everywhere),
            ("an earlier release's folder", None, vec![first, second], false, At(vec![first, second])),
            ("the same with derivation material", None, vec![first], true, Everywhere),
            ("registered during a rollback", Some(Unused), vec![first], false, At(vec![first])),
            ("after a move", Some(At(vec![first])), vec![second, first], true, At(vec![first])),
            ("without the file of registrations", Some(At(vec![first])), vec![], false, At(vec![first])),
        ] {
            assert_eq!(Scope::of(recorded, registered, is_supplied), expected, "{case}");
        }
    }
}
