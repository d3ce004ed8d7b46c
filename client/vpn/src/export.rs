//! A paid tunnel for any other WireGuard.

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use base64::prelude::{BASE64_STANDARD, Engine};
use nym_files::{failed, write_private};
use nym_program::Exit;
use nym_wireguard::{GATEWAY_IPV4, GATEWAY_IPV6, Hop, INNER_MTU, OUTER_MTU};
use tokio::sync::watch;
use zeroize::Zeroizing;

use crate::driver::Client;
use crate::gateways::{Directory, Listed};
use crate::machine::Machine;
use crate::names::Rules;
use crate::options::Route;
use crate::registration::register;
use crate::{Account, HopStatus, Result, Settings};

/// Of the packets of both interfaces, which the exit's default route leaves alone.
const MARK: u32 = 51820;
/// The routing table that leads into the entry's tunnel.
const TABLE: u32 = 51821;
/// Attempts to find an entry that answers.
const MAX_ATTEMPTS: usize = 8;

/// Registers keys of their own, tries the tunnel, fills both balances up to about so many tickets, and writes the files for
/// `wg-quick`: the entry's and the exit's. For a day, the same again goes on with the same keys.
///
/// # Errors
/// As any attempt to connect; what was paid serves the next one.
pub async fn export(
    account: Account,
    settings: Settings,
    folder: &Path,
    tickets: u8,
) -> Result<[(PathBuf, HopStatus); 2]> {
    let mut directory =
        Directory::through(account.wallet.route().clone(), &account.home, &account.wallet.network().details)?;
    let options = account.home.options()?;
    // Other WireGuards have neither a bridge nor a mixnet.
    let route = Route { mixnet: None, uses_bridge: false, ..options.route() };
    let rules = watch::channel(Rules::new(&account.home, &options)?).1;
    let client = Client::new(account, watch::channel(settings.clone()).1, rules, &directory, true)?;
    std::fs::create_dir_all(folder).map_err(failed("make", folder))?;
    client.wish(tickets.into());
    let mut attempts = 1;
    loop {
        client.note(Machine::begin);
        Box::pin(client.await_tickets(&route)).await?;
        let pair = client.select(&mut directory, &settings.gateways, &route, false).await?;
        let error = match Box::pin(pay_and_write(&client, pair.each_ref(), folder, tickets)).await {
            Ok(files) => return Ok(files),
            Err(error) => error,
        };
        client.note_failure(&error);
        // Nothing is paid before an entry has answered.
        let is_silent = error.exit() == Exit::Node && !client.machine.borrow().has_answer();
        if !is_silent || client.has_named_entry() || attempts == MAX_ATTEMPTS {
            return Err(error);
        }
        attempts += 1;
    }
}

async fn pay_and_write(
    client: &Client,
    pair: [&Listed; 2],
    folder: &Path,
    tickets: u8,
) -> Result<[(PathBuf, HopStatus); 2]> {
    let mut tunnel = client.connect(pair, false).await?;
    client.note_exit(tunnel.exit());
    for (keeper, hop) in tunnel.keepers.iter_mut().zip(&tunnel.hops) {
        // The machine would take any address for its own, that of its router too.
        if hop.ipv4.octets()[..2] != GATEWAY_IPV4.octets()[..2]
            || hop.ipv6.octets()[..14] != GATEWAY_IPV6.octets()[..14]
        {
            return Err(keeper.tab.fault("assigned addresses outside 10.1.0.0/16 and fc01::/112"));
        }
        let worth = keeper.tab.worth();
        keeper.fill(worth.saturating_mul(tickets.into()).saturating_sub(worth / 2)).await?;
    }
    // Our handshakes are dated 27 s later than those of Linux and wireguard-go, which gateways would take for replays meanwhile.
    // A new registration makes our gateways forget that date.
    if !client.settings.borrow().legacy {
        let [entry, exit] = &mut tunnel.keepers;
        let again = Box::pin(register(&mut entry.tab, &mut exit.tab, None)).await?;
        for ((keeper, hop), again) in tunnel.keepers.iter().zip(&tunnel.hops).zip(again) {
            if (hop.ipv4, hop.ipv6) != (again.ipv4, again.ipv6) {
                return Err(keeper.tab.fault("has changed the addresses that it assigned"));
            }
        }
    }
    let files = ["nym-entry.conf", "nym-exit.conf"].map(|name| folder.join(name));
    for (file, text) in files.iter().zip(texts(&tunnel.hops)) {
        let file = file.clone();
        nym_io::disk::blocking(move || write_private(&file, text.as_bytes())).await?;
    }
    Ok([0, 1].map(|hop| (files[hop].clone(), tunnel.keepers[hop].shown.clone())))
}

/// They run as root, so they hold no text that a gateway has chosen.
fn texts([entry, exit]: &[Hop; 2]) -> [Zeroizing<String>; 2] {
    let ([first, ip], port) = ([entry, exit].map(|hop| hop.endpoint.ip().to_canonical()), exit.endpoint.port());
    let version = |ip: IpAddr| if ip.is_ipv4() { 4 } else { 6 };
    let (to_exit, prefix) = (format!("to {ip} ipproto udp dport {port}"), if ip.is_ipv4() { 32 } else { 128 });
    // Spoken to directly, the exit would learn the client's address: while the entry is down, or after it has answered from another
    // address, which WireGuard follows. So WireGuard reaches the entry, and nobody else but through it. Later rules come first.
    let rules = [
        (4, format!("fwmark {MARK} unreachable")),
        (6, format!("fwmark {MARK} unreachable")),
        (version(ip), format!("fwmark {MARK} table {TABLE}")),
        (version(first), format!("fwmark {MARK} to {first} table main")),
        (version(ip), format!("{to_exit} unreachable")),
        (version(ip), format!("{to_exit} table {TABLE}")),
    ];
    let mut inner = format!("MTU = {INNER_MTU}\nDNS = {GATEWAY_IPV4}\n");
    for (hook, verb) in [("PreUp", "add"), ("PostDown", "del")] {
        inner.extend(rules.iter().map(|(version, rule)| format!("{hook} = ip -{version} rule {verb} {rule}\n")));
    }
    let outer = format!("MTU = {OUTER_MTU}\nTable = {TABLE}\n");
    [
        text(entry, &outer, &format!("AllowedIPs = {ip}/{prefix}\nPersistentKeepalive = 25\n")),
        text(exit, &inner, "AllowedIPs = 0.0.0.0/0, ::/0\n"),
    ]
}

fn text(Hop { secret, gateway, psk, endpoint, ipv4, ipv6 }: &Hop, interface: &str, peer: &str) -> Zeroizing<String> {
    // To WireGuard a shared key of zeros is none.
    let keys = [secret.as_bytes(), gateway.as_bytes(), &psk.unwrap_or_default()].map(|key| BASE64_STANDARD.encode(key));
    let [secret, gateway, psk] = &*Zeroizing::new(keys);
    Zeroizing::new(format!(
        "[Interface]\nPrivateKey = {secret}\nAddress = {ipv4}/32, {ipv6}/128\nFwMark = {MARK}\n{interface}\n\
         [Peer]\nPublicKey = {gateway}\nPresharedKey = {psk}\nEndpoint = {endpoint}\n{peer}"
    ))
}
