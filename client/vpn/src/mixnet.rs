//! Mixnet mode (`docs/protocol/dvpn.md` §6.4): a client at the entry, and a tunnel to the exit's packet router.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::convert::Infallible;
use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::time::Duration;

use nym_ecash::TicketType::V1MixnetEntry;
use nym_ecash::{EcashDay, TicketType};
use nym_files::failed;
use nym_netstack::Stack;
use nym_program::Exit;
use nym_sdk::ipr_wrapper::{IpMixStream, Patience};
use nym_sdk::mixnet::{MixnetClient, MixnetClientBuilder, StoragePaths};
use nym_sdk::{ClientCoreError, DebugConfig, GatewayClientError};
use nym_ticketbooks::{COMMON_TYPE, FEW_TICKETS, Payer};
use nym_topology::{HopKind, HopStake};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::driver::Client;
use crate::gateways::{Directory, Gateway, Listed};
use crate::meter::most_tickets;
use crate::options::Timing;
use crate::{Account, Error, Home, HopStatus, Kind, Result};

/// Holds a client of the mixnet for each of today's entries. An entry keeps the rest of a ticket for those keys.
const FOLDER: &str = "mixnet";
/// What every entry takes, in the order in which it is spent.
const TYPES: [TicketType; 2] = [V1MixnetEntry, COMMON_TYPE];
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

/// What the mixnet has cost in this run. Its client limits what one connection pays; this limits the sum.
#[derive(Default)]
pub(crate) struct Spending {
    entries: Cell<u64>,
    tickets: Cell<u64>,
    /// Bytes that those are worth.
    worth: Cell<u64>,
    /// Bytes that the time in the mixnet explains.
    cover: Cell<u64>,
    /// Tickets of each of the `TYPES` in the store at the last look.
    stock: [Cell<u64>; 2],
    /// Whether the last tunnel through the mixnet was paid for.
    pub(crate) is_paying: Cell<bool>,
}

impl Spending {
    /// A ticket of the common type has left the store, but not for the mixnet.
    pub(crate) fn note_wireguard_payment(&self) {
        self.stock[1].update(|left| left.saturating_sub(1));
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

/// The identities of the entries that have today's keys. Nothing is sent. The chain's day may be ahead of this machine's.
pub(crate) fn visited(home: &Home) -> BTreeSet<String> {
    let names = |folder: PathBuf| {
        folder.read_dir().into_iter().flatten().flatten().filter_map(|file| file.file_name().into_string().ok())
    };
    let today = EcashDay::containing(nyxd_client::machine_time()).map(|today| today.to_string()).unwrap_or_default();
    let days = names(home.path(FOLDER)).filter(|day| *day >= today);
    days.flat_map(|day| names(home.path(FOLDER).join(day))).collect()
}

/// Has a folder for each entry that was visited today, named after its identity.
async fn visits(account: &Account) -> Result<PathBuf> {
    Ok(account.home.path(FOLDER).join(account.wallet.today().await?.to_string()))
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
    let worth = spending.worth.get().checked_div(spending.tickets.get()).unwrap_or(V1MixnetEntry.bandwidth());
    let is_spent = spending.tickets.get() >= wished + most_tickets(used, worth, Duration::ZERO);
    Ok(is_spent.then_some("tickets are being spent without traffic: disconnect, and choose another entry"))
}

/// Returns the tickets in the store, and how many have been spent since the last look.
async fn take_stock(client: &Client) -> Result<(u64, u64)> {
    let (mut all_left, mut all_spent) = (0, 0);
    for (ticket_type, stock) in TYPES.into_iter().zip(&client.mixnet.stock) {
        let left = client.account.left(ticket_type).await?;
        // More than a few at once have expired.
        let spent = stock.replace(left).saturating_sub(left).min(FEW_TICKETS);
        client.mixnet.worth.update(|bytes| bytes + spent * ticket_type.bandwidth());
        all_left += left;
        all_spent += spent;
    }
    client.mixnet.tickets.update(|tickets| tickets + all_spent);
    Ok((all_left, all_spent))
}

pub(crate) struct Entered {
    pub(crate) mixnet: MixnetClient,
    pays: bool,
}

/// Connects to the mixnet at this entry. Unless it `keeps_paying`, the client pays on a first visit only.
pub(crate) async fn enter(
    client: &Client,
    [entry, exit]: [&Gateway; 2],
    keeps_paying: bool,
    config: DebugConfig,
) -> Result<nym_sdk::Result<Entered>> {
    let account @ Account { home, wallet, .. } = &client.account;
    client.note_answer_ahead(entry).await?;
    let today = visits(account).await?;
    if !today.exists() {
        forget(home)?;
    }
    let folder = today.join(entry.identity());
    let is_first = !folder.exists();
    take_stock(client).await?;
    let may_pay = (is_first || keeps_paying) && limit(client, entry).await?.is_none();
    // In a registration, the tunnel's hops may need all tickets that are left.
    let auto_buy = client.settings.borrow().auto_buy;
    if may_pay && auto_buy && client.account.left(COMMON_TYPE).await? > 0 && client.spare_tickets(&TYPES).await? == 0 {
        account.restock(V1MixnetEntry).await?;
    }
    let pays = may_pay && client.spare_tickets(&TYPES).await? > 0;
    if pays && client.may_prepare(entry).await? {
        // Only a trial: the mixnet client has its own payer and budget.
        client.prepare_payment(&mut Payer::new(V1MixnetEntry, entry.key, [0; 32]), Kind::Entry, entry, true).await?;
    }
    // Tickets that the check has skipped were not paid.
    for (ticket_type, stock) in TYPES.into_iter().zip(&client.mixnet.stock) {
        stock.set(account.left(ticket_type).await?);
    }
    let requires_floors = home.options()?.require_stake_floors;
    let connecting = async {
        let builder = MixnetClientBuilder::new_with_default_storage(StoragePaths::new_from_dir(&folder)?).await?;
        let builder =
            builder.network_details(wallet.network().details.clone().into()).request_gateway(entry.identity());
        // The name of a `wss://` port would be resolved through the tunnel.
        let builder = builder.no_hostname(true).debug_config(config).follow_topology(client.topology.clone());
        let builder = if pays { builder.with_shared_ticket_store(wallet.store.clone()) } else { builder };
        let builder = builder.with_route(wallet.route().clone()).require_stake_floors(requires_floors);
        // The selection has judged the pair.
        builder.allow_related(true).with_gateway_fallback(false).build()?.connect_to_mixnet().await
    };
    let late = ClientCoreError::Deadline { stage: "connecting to the gateway", limit: PATIENCE };
    let connected = timeout(PATIENCE, connecting).await.unwrap_or_else(|_| Err(late.into()));
    let has_paid = connected.is_err() && take_stock(client).await?.1 > 0;
    // A first visit that has cost nothing does not count.
    if connected.is_err() && is_first && !has_paid {
        let _never_made = std::fs::remove_dir_all(&folder);
    } else if is_first {
        client.mixnet.entries.update(|entries| entries + 1);
    }
    if connected.is_ok() {
        client.note_admission(entry, exit);
    }
    Ok(connected.map(|mixnet| Entered { mixnet, pays }))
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
    let Entered { mixnet, pays } = match enter(client, [&entry.gateway, &exit.gateway], true, timing.config()).await? {
        Ok(entered) => entered,
        Err(error) => return Err(refusal(client, &entry.gateway, error).await?),
    };
    client.note(|machine, _| machine.registered());
    let layers = mixnet.hop_stakes();
    let patience = Patience { connect: PATIENCE, ..Patience::default() };
    let stream = IpMixStream::connect(mixnet, exit.router.into_iter().collect(), patience).await;
    let stream = stream.map_err(|error| exit.gateway.fault(Kind::Exit, format_args!("gives no tunnel: {error}")))?;
    let tunnel = smolmix::Tunnel::from_stream(stream).await.map_err(io::Error::other)?;
    let stack = tunnel.stack().await.map_err(io::Error::other)?;
    client.last_mixnet.replace(Some(tunnel));
    client.mixnet.is_paying.set(pays);

    let hop = |kind: Kind, gateway: &Gateway| HopStatus {
        warning: warning(client, kind, gateway),
        identity: gateway.identity(),
        country: gateway.country(),
        ..Default::default()
    };
    client.status.send_modify(|status| {
        (status.entry, status.exit) = (Some(hop(Kind::Entry, &entry.gateway)), Some(hop(Kind::Exit, &exit.gateway)))
    });
    client.open(stack.clone(), &exit.gateway, None);
    tokio::select! {
        // If a floor has ended the client, the exit is not to blame.
        biased;
        Err(error) = follow_layers(client, layers, &exit.gateway) => return Err(error),
        () = broken(client, &stack) => {}
        Err(error) = keep_stock(client, timing), if pays => return Err(error),
    }
    Err(exit.gateway.fault(Kind::Exit, "has stopped answering through the mixnet, or the entry has stopped carrying"))
}

/// Keeps the status up to date with the layers' stakes, which change in every epoch.
async fn follow_layers(client: &Client, mut layers: watch::Receiver<Vec<HopStake>>, exit: &Gateway) -> Result<()> {
    let requires_floors = client.account.home.options()?.require_stake_floors;
    while layers.changed().await.is_ok() {
        let mut stakes = client.stakes.borrow().clone();
        stakes.retain(|stake| !matches!(stake.hop, HopKind::Layer(_)));
        stakes.extend(layers.borrow_and_update().iter());
        client.admit(stakes, requires_floors)?;
        let warning = warning(client, Kind::Exit, exit);
        client.status.send_if_modified(|status| {
            status.exit.as_mut().is_some_and(|exit| std::mem::replace(&mut exit.warning, warning) != exit.warning)
        });
    }
    Ok(())
}

fn warning(client: &Client, kind: Kind, gateway: &Gateway) -> Option<String> {
    client.warnings(kind, gateway).into_iter().reduce(|first, second| format!("{first}; {second}"))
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
            let restocked = if left == 0 { client.account.restock(V1MixnetEntry).await } else { Ok(()) };
            warning = restocked.err().map(|error| error.to_string());
        }
        client.status.send_if_modified(|status| {
            let Some(entry) = &mut status.entry else { return false };
            entry.tickets += spent;
            std::mem::replace(&mut entry.warning, warning.or_else(|| role_warning.clone())) != entry.warning
                || spent > 0
        });
        sleep(STOCKTAKING).await;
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
    if !wants_payment || client.spare_tickets(&TYPES).await? > 0 {
        return Ok(entry.fault(Kind::Entry, format_args!("does not take this mixnet client: {error}")));
    }
    if !client.settings.borrow().auto_buy {
        let advice = "there is no ticket for the mixnet: buy some with `nym-vpnc account obtain-ticketbooks`";
        return Ok(Error::because(Exit::NotFound, advice));
    }
    client.account.restock(V1MixnetEntry).await?;
    Ok(Error::because(Exit::Node, "the entry demands tickets, which have now been bought"))
}
