//! Mixnet mode (`docs/protocol/dvpn.md` §6.4): a client at the entry, and a tunnel to the exit's packet router.

use std::cell::Cell;
use std::convert::Infallible;
use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::time::Duration;

use nym_ecash::TicketType::V1MixnetEntry;
use nym_keyfiles::failed;
use nym_netstack::Stack;
use nym_program::Exit;
use nym_sdk::ipr_wrapper::{IpMixStream, Patience};
use nym_sdk::mixnet::{MixnetClient, MixnetClientBuilder, StoragePaths};
use nym_sdk::{ClientCoreError, DebugConfig, GatewayClientError};
use nym_ticketbooks::internals::{ScreeningError, take_query_outcome};
use tokio::time::{Instant, sleep};

use crate::driver::{Client, FEW_TICKETS, NO_ANSWER};
use crate::gateways::{Directory, Gateway, Listed};
use crate::meter::most_tickets;
use crate::options::Timing;
use crate::{Account, Error, Home, HopStatus, Kind, Result};

/// Holds a client of the mixnet for each of today's entries. An entry keeps the rest of a ticket for those keys.
const FOLDER: &str = "mixnet";
/// Entries that get tickets on one day without the user's asking.
const MOST_PAID: usize = 3;
/// Bytes of a packet, and how many leave in a second by default.
pub(crate) const PACKET: f64 = 2413.0;
const USUAL_RATE: f64 = 55.0;
/// For the entry, and for the packet router.
const PATIENCE: Duration = Duration::from_secs(30);
/// Between two looks whether the tunnel stands, and at the tickets.
const TICK: Duration = Duration::from_millis(100);
const STOCKTAKING: Duration = Duration::from_secs(10);
/// At one entry, for a held payment. Another entry may be able to confirm the ticket.
const MAX_WAIT: Duration = Duration::from_secs(600);

/// What the mixnet has cost in this run. Its client limits what one connection pays; this limits the sum.
#[derive(Default)]
pub(crate) struct Spending {
    entries: Cell<u64>,
    tickets: Cell<u64>,
    /// Bytes that the time in the mixnet explains.
    cover: Cell<u64>,
    /// Tickets in the store at the last look.
    stock: Cell<u64>,
    /// The last entry that was avoided because a payment was held there, and when.
    last_hold: Cell<Option<([u8; 32], Instant)>>,
}

impl Spending {
    /// Whether the client waits at this entry for a held payment, instead of avoiding it.
    ///
    /// The first entry at which a payment is held may be lying. The second is probably right, and each further one would see this
    /// machine's address. An entry that has taken a ticket is always avoided, because it could take another at each attempt.
    fn waits_at(&self, entry: [u8; 32], has_paid: bool, now: Instant) -> bool {
        let waits = !has_paid && self.last_hold.get().is_some_and(|(other, at)| other != entry && now < at + MAX_WAIT);
        if !waits {
            self.last_hold.set(Some((entry, now)));
        }
        waits
    }
}

/// Removes the keys that were used in the mixnet.
pub(crate) fn forget(home: &Home) -> Result<()> {
    let folder = home.path(FOLDER);
    match std::fs::remove_dir_all(&folder) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(failed("remove", &folder)(error).into()),
        _ => Ok(()),
    }
}

/// Has a folder for each entry that was visited today, named after its identity.
pub(crate) async fn visits(account: &Account) -> Result<PathBuf> {
    Ok(account.home.path(FOLDER).join(account.today().await?.to_string()))
}

/// Why this entry gets no ticket now.
async fn limit(client: &Client, entry: &Gateway) -> Result<Option<&'static str>> {
    let (today, spending, wished) = (visits(&client.account).await?, &client.mixnet, client.wished.get());
    let is_one_too_many = today.read_dir().map_or(0, Iterator::count) >= MOST_PAID && spending.entries.get() >= wished;
    if is_one_too_many && !today.join(entry.identity()).exists() {
        return Ok(Some("enough entries have been paid today: `nym-vpnc reconnect` pays one more"));
    }
    // `most_tickets` allows eight times the bytes. Twice is enough for cover traffic.
    let used = client.used.bytes() + spending.cover.get() / 4;
    let is_spent = spending.tickets.get() >= wished + most_tickets(used, V1MixnetEntry.bandwidth(), Duration::ZERO);
    Ok(is_spent.then_some("tickets are being spent without traffic: disconnect, and choose another entry"))
}

/// Returns the tickets in the store, and how many have been spent since the last look.
async fn take_stock(client: &Client) -> Result<(u64, u64)> {
    let left = client.account.left(V1MixnetEntry).await?;
    // More than a few at once have expired.
    let spent = client.mixnet.stock.replace(left).saturating_sub(left).min(FEW_TICKETS);
    client.mixnet.tickets.update(|tickets| tickets + spent);
    Ok((left, spent))
}

pub(crate) struct Entered {
    pub(crate) mixnet: MixnetClient,
    pays: bool,
    /// Its payment has failed for lack of an answer to the query. A client with any balance connects nevertheless.
    is_unanswered: bool,
}

/// Connects to the mixnet at this entry. Unless it `keeps_paying`, the client pays on a first visit only.
pub(crate) async fn enter(
    client: &Client,
    entry: &Gateway,
    keeps_paying: bool,
    config: DebugConfig,
) -> Result<nym_sdk::Result<Entered>> {
    let account @ Account { home, network, .. } = &client.account;
    let today = visits(account).await?;
    if !today.exists() {
        forget(home)?;
    }
    let folder = today.join(entry.identity());
    let (is_first, (before, _)) = (!folder.exists(), take_stock(client).await?);
    let pays = before > 0 && (is_first || keeps_paying) && limit(client, entry).await?.is_none();
    let _of_earlier_attempt = take_query_outcome(&account.store);
    let connecting = async {
        let builder = MixnetClientBuilder::new_with_default_storage(StoragePaths::new_from_dir(&folder)?).await?;
        let builder = builder.network_details(network.details.clone().into()).request_gateway(entry.identity());
        // A hostname would be resolved through the tunnel.
        let builder = builder.no_hostname(true).debug_config(config).follow_topology(client.topology.clone());
        let builder = if pays { builder.with_shared_ticket_store(account.store.clone()) } else { builder };
        let builder = builder.skip_ticket_queries(client.are_queries_blocked());
        builder.with_gateway_fallback(false).build()?.connect_to_mixnet().await
    };
    let late = ClientCoreError::Deadline { stage: "connecting to the gateway", limit: PATIENCE };
    let connected = tokio::select! {
        connected = connecting => connected,
        () = client.sleep_outside_checks(PATIENCE) => Err(late.into()),
    };
    let is_unanswered = client.note_mixnet_query(entry, !keeps_paying);
    let has_paid = connected.is_err() && account.left(V1MixnetEntry).await? != before;
    // A first visit that has cost nothing does not count.
    if connected.is_err() && is_first && !has_paid {
        let _never_made = std::fs::remove_dir_all(&folder);
    } else if is_first {
        client.mixnet.entries.update(|entries| entries + 1);
    }
    if connected.as_ref().is_err_and(is_held) {
        // Only a registration for two hops waits after the check that ends a hold.
        if !keeps_paying {
            client.begin_hold();
        }
        if client.mixnet.waits_at(entry.key, has_paid, Instant::now()) {
            return Err(Error::because(Exit::Node, ScreeningError::Held));
        }
    }
    Ok(connected.map(|mixnet| Entered { mixnet, pays, is_unanswered }))
}

fn is_held(error: &nym_sdk::Error) -> bool {
    let nym_sdk::Error::ClientCoreError(error) = error else { return false };
    matches!(error, ClientCoreError::GatewayClientError { source, .. } if source.is_payment_held())
}

/// Makes a tunnel, and keeps it until it breaks.
pub(crate) async fn serve(
    client: &Client,
    directory: &mut Directory,
    pair: [&Listed; 2],
    timing: Timing,
) -> Result<Infallible> {
    tokio::select! {
        never = directory.follow() => match never {},
        failure = Box::pin(carry(client, pair, timing)) => failure,
    }
}

async fn carry(client: &Client, [entry, exit]: [&Listed; 2], timing: Timing) -> Result<Infallible> {
    client.prepare_mixnet_screening(entry, false).await?;
    client.finish_delay().await;
    let Entered { mixnet, pays, is_unanswered } = match enter(client, &entry.gateway, true, timing.config()).await? {
        Ok(entered) => entered,
        Err(error) => return Err(refusal(client, &entry.gateway, error).await?),
    };
    client.note(|machine, _| machine.registered());
    let patience = Patience { connect: PATIENCE, ..Patience::default() };
    let stream = IpMixStream::connect(mixnet, exit.router.into_iter().collect(), patience).await;
    if stream.is_err() && is_unanswered {
        return Err(entry.gateway.fault(Kind::Entry, NO_ANSWER));
    }
    let stream = stream.map_err(|error| exit.gateway.fault(Kind::Exit, format_args!("gives no tunnel: {error}")))?;
    let tunnel = smolmix::Tunnel::from_stream(stream).await.map_err(io::Error::other)?;
    let stack = tunnel.stack().await.map_err(io::Error::other)?;
    client.last_mixnet.replace(Some(tunnel));

    let hop = |kind: Kind, gateway: &Gateway| HopStatus {
        warning: client.role_warning(kind, gateway).map(str::to_owned),
        identity: gateway.identity(),
        country: gateway.country(),
        ..Default::default()
    };
    client.status.send_modify(|status| {
        (status.entry, status.exit) = (Some(hop(Kind::Entry, &entry.gateway)), Some(hop(Kind::Exit, &exit.gateway)))
    });
    client.open(stack.clone(), &exit.gateway, None);
    tokio::select! {
        () = broken(client, &stack) => {}
        Err(error) = keep_stock(client, timing), if pays => return Err(error),
    }
    Err(exit.gateway.fault(Kind::Exit, "has stopped answering through the mixnet, or the entry has stopped carrying"))
}

async fn broken(client: &Client, stack: &Stack) {
    let before = client.used.bytes();
    while !stack.is_closed() {
        sleep(TICK).await;
        client.status.send_if_modified(|status| {
            let hops = status.entry.iter_mut().chain(&mut status.exit);
            hops.for_each(|hop| hop.carried = client.used.bytes() - before);
            false
        });
    }
}

/// The client of the mixnet takes tickets by itself. This counts them, and buys more or warns.
async fn keep_stock(client: &Client, timing: Timing) -> Result<Infallible> {
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it is positive, and below 10^8")]
    let cover = (timing.idle_rate().max(USUAL_RATE) * PACKET * STOCKTAKING.as_secs_f64()) as u64;
    let role_warning = client.status.borrow().entry.as_ref().and_then(|entry| entry.warning.clone());
    loop {
        let ((left, spent), may_buy) = (take_stock(client).await?, client.settings.borrow().auto_buy);
        let mut warning = (left <= FEW_TICKETS).then(|| format!("tickets left for the mixnet: {left}"));
        if may_buy {
            warning = client.account.restock(V1MixnetEntry, FEW_TICKETS).await.err().map(|error| error.to_string());
        }
        client.status.send_if_modified(|status| {
            let Some(entry) = &mut status.entry else { return false };
            entry.tickets += spent;
            std::mem::replace(&mut entry.warning, warning.or_else(|| role_warning.clone())) != entry.warning
                || spent > 0
        });
        sleep(STOCKTAKING).await;
        // A query without an answer may still be under way. If it fails, so does the next connection's, which is counted.
        if take_query_outcome(&client.account.store) == Some(true) {
            client.note_answer();
        }
        client.mixnet.cover.update(|bytes| bytes + cover);
    }
}

/// What it means that the entry has not taken the client.
async fn refusal(client: &Client, entry: &Gateway, error: nym_sdk::Error) -> Result<Error> {
    let wants_payment = match &error {
        nym_sdk::Error::ClientCoreError(ClientCoreError::GatewayClientError { source, .. }) => {
            matches!(**source, GatewayClientError::GatewayError(_) | GatewayClientError::BandwidthControllerError(_))
        }
        nym_sdk::Error::ClientCoreError(ClientCoreError::Deadline { .. }) => false,
        // Another entry would cost a ticket, and fail alike.
        _ => return Ok(Error::because(Exit::Node, format_args!("cannot use the mixnet: {error}"))),
    };
    if wants_payment && let Some(limit) = limit(client, entry).await? {
        return Ok(entry.fault(Kind::Entry, format_args!("demands a ticket, but {limit}")));
    }
    if !wants_payment || client.account.left(V1MixnetEntry).await? > 0 {
        return Ok(entry.fault(Kind::Entry, format_args!("does not take this mixnet client: {error}")));
    }
    if !client.settings.borrow().auto_buy {
        let advice =
            "there is no ticket for the mixnet: buy some with `nym-vpnc account obtain-ticketbooks --type mixnet`";
        return Ok(Error::because(Exit::NotFound, advice));
    }
    client.account.restock(V1MixnetEntry, 0).await?;
    Ok(Error::because(Exit::Node, "the entry demands tickets, which have now been bought"))
}

#[cfg(test)]
mod tests {
    use nym_sdk::BandwidthControllerError;

    use super::*;

    #[test]
    fn the_client_waits_only_at_a_second_entry_where_a_payment_is_held_and_no_ticket_is_lost() {
        let (spending, now) = (Spending::default(), Cell::new(Instant::now()));
        let waits = |entry, source: GatewayClientError, has_paid| {
            let error = ClientCoreError::GatewayClientError { gateway_id: String::new(), source: source.into() };
            is_held(&error.into()) && spending.waits_at([entry; 32], has_paid, now.get())
        };
        let unpaid = |error: ScreeningError| BandwidthControllerError::StorageError(error.into()).into();
        let held = || unpaid(ScreeningError::Held);
        assert!(!waits(1, held(), false) && !waits(1, held(), false));
        assert!(!waits(2, GatewayClientError::GatewayError("no bandwidth".into()), false));
        assert!(!waits(2, unpaid(ScreeningError::Unanswered), false));
        assert!(waits(2, held(), false) && waits(2, held(), false));
        assert!(!waits(2, held(), true) && waits(3, held(), false));
        now.update(|now| now + MAX_WAIT);
        assert!(!waits(3, held(), false));
    }
}
