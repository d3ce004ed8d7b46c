//! `nym-vpnc` as a process, with real gateways, real tickets and curl. Purchases need a chain: `tests/e2e`.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

mod bridges;
mod decisions;
mod entries;
mod kills;
mod modes;
mod payments;
mod person;
mod ports;
mod proxies;
mod released;
mod roles;
mod tap;
mod types;

use std::sync::LazyLock;

use mixnet_rig::vpn::{Gateways, Mint, paid_gateway};
use nym_ecash::EcashDay;
use nym_node::Config;
use nym_ticketbooks::Store;
use nym_vpnc::{Kind, TICKETS, ticket_type};
use person::Person;

const ENTRY: usize = 0;
const EXIT: usize = 1;

static MINT: LazyLock<Mint> = LazyLock::new(Mint::default);

fn paid(country: &str, ticket_bytes: Option<u64>) -> Config {
    paid_gateway(country, MINT.tickets(), ticket_bytes)
}

/// Somebody who wants an entry in CH and an exit in JP.
async fn world(configs: Vec<Config>, ticket_bytes: Option<u64>) -> (Gateways, Person) {
    let gateways = person::soon(Gateways::start(configs)).await;
    let person =
        Person::new(env!("CARGO_BIN_EXE_nym-vpnc").into(), |folder| gateways.network.env_file(folder), ticket_bytes);
    (gateways, person)
}

/// So many tickets for entries, and for exits.
async fn give(person: &Person, tickets: [u64; 2]) {
    give_from(&MINT, person, tickets).await;
}

async fn give_from(mint: &Mint, person: &Person, tickets: [u64; 2]) {
    let store = Store::open(&person.home.path(TICKETS)).await.unwrap();
    let today = EcashDay::containing(nyxd_client::machine_time()).unwrap();
    for (kind, tickets) in [Kind::Entry, Kind::Exit].into_iter().zip(tickets).filter(|(_, tickets)| *tickets > 0) {
        let (bundle, revision) = mint.bundle(ticket_type(kind));
        store.import_bundle(&bundle, revision, 0..tickets, today).await.unwrap();
    }
    store.close().await;
}

fn identity(gateways: &Gateways, number: usize) -> String {
    bs58::encode(gateways.described[number].identity).into_string()
}
