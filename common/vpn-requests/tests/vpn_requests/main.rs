//! Both ends against each other, against hostile bytes, and against what the published crates write
//! (`docs/protocol/vectors/dvpn.json`). Every wait ends with the crate's own deadline, or with the other side.

#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

mod lewes;
mod messages;

use nym_vpn_requests::{Addresses, Registered, StaticSecret, Ticket};

fn vector(name: &str) -> Vec<u8> {
    let all: serde_json::Value =
        serde_json::from_str(include_str!("../../../../docs/protocol/vectors/dvpn.json")).expect("JSON");
    hex::decode(all[name].as_str().expect(name)).expect(name)
}

fn ticket() -> Box<Ticket> {
    Box::new(Ticket::from_bytes(&vector("ticket")).expect("a ticket"))
}

fn client() -> StaticSecret {
    [2; 32].into()
}

fn gateway() -> StaticSecret {
    [3; 32].into()
}

fn registered() -> Registered {
    let addresses = Addresses { ipv4: [10, 1, 2, 3].into(), ipv6: [0xfc01, 0, 0, 0, 0, 0, 0, 0x203].into() };
    Registered { gateway: (&gateway()).into(), port: 51822, addresses }
}
