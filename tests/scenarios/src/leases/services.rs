//! What only services have: several accounts may announce one address.

use serde_json::json;

use super::deployment::{Leases, accounts, address_of, refused};
use crate::{Contract, Engine};

pub(super) fn deleting_by_address<E: Engine>(engine: &mut E) {
    let (services, [alice, mallory]) = (Leases::deploy(engine, Contract::Services), accounts(engine));
    for (announcer, client) in [(&alice, 1), (&mallory, 1), (&alice, 1), (&alice, 2)] {
        services.enter(engine, announcer, "", client).expect("the client has signed");
    }
    let delete = |address: String| json!({"delete_nym_address": {"nym_address": {"address": address}}});
    services.send(engine, &alice, delete(address_of(1)), &[]).expect("two are hers");
    assert_eq!(services.ids(engine, json!({"all": {}})), [2, 4]);
    for address in [address_of(1), "a".repeat(66_000)] {
        refused(services.send(engine, &alice, delete(address), &[]), "not found");
    }
}
