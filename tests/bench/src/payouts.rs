//! A gateway's tickets from the payment to the payout, and a long payout table.

mod table;

use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use cpu_time::ThreadTime;
use ed25519_dalek::SigningKey;
use futures::future::join_all;
use localnet::{Account, Localnet, Setup};
use mixnet_rig::gateway::{GatewayProcess, TicketCounts};
use nym_ecash::{CredentialSpendingData, TICKETBOOK_SIZE, TicketType};
use nyxd_client::chain_time;
use rand::rngs::OsRng;
use test_support::process::{peak_megabytes, processor_seconds};

use crate::Options;
use crate::row::{Goal, Row, median, median_round};

const TYPE: TicketType = TicketType::V1MixnetEntry;
/// Healthy and stalled phases alternate, so that other load on the machine affects both.
const PHASES: u32 = 6;
const TICKETS_PER_PHASE: u32 = 20;
/// Clients that pay at the same time.
const CLIENTS: usize = 8;
/// The longest time without any change in the gateway's counts.
const PATIENCE: Duration = Duration::from_secs(300);
const POLL: Duration = Duration::from_millis(100);
/// Between two samples of the host's speed.
const SAMPLE: Duration = Duration::from_millis(50);
const DAY: u32 = 86_400;

/// All rows.
pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let mut rows = vec![fan_out(options).await?, confirmation(options).await?];
    // Further signers would verify every ticket again on the gateway's cores.
    let network = start(options, 1).await?;
    let (few, many) = (options.tickets / 10, options.tickets);
    let small = volume(options, &network, &network.accounts.providers[0], few).await?;
    let large = volume(options, &network, &network.accounts.providers[1], many).await?;
    let linear = |what: &str, unit: &str, limit: f64, of: fn(&Cost) -> f64| {
        let work = format!("{what} a ticket: {:.2} {unit} of {many}, {:.2} of {few}", of(&large), of(&small));
        Row::new(work, of(&large) / of(&small), "times", Goal::Below(limit))
    };
    let per_day = f64::from(DAY) * 1e3 / large.wall_ms;
    rows.extend([
        Row::figure(format!("{many} tickets taken, confirmed and paid, 1 signer"), per_day, "/day"),
        linear("time", "ms", 1.2, |cost| cost.wall_ms),
        Row::figure(format!("gateway CPU a ticket, of {few}"), small.processor_ms, "ms"),
        Row::figure(format!("gateway CPU a ticket, of {many}"), large.processor_ms, "ms"),
        linear("gateway CPU", "decodings", 1.1, |cost| cost.processor_ms / cost.decoding_ms),
        linear("gateway memory", "kB", 1.2, |cost| cost.kilobytes),
        table::measure(options, &network).await?,
    ]);
    network.discard().await?;
    Ok(rows)
}

/// The gateway's CPU time for taking a ticket and presenting it to ten signers, and to one. The two networks take turns.
async fn fan_out(options: &Options) -> Result<Row> {
    const ROUNDS: u32 = 5;
    const TICKETS: u32 = 149;
    let mut sides = Vec::new();
    for signers in [10, 1] {
        let network = start(options, signers).await?;
        let (gateway, payments) = prepare(options, &network, &network.accounts.providers[0], ROUNDS * TICKETS).await?;
        sides.push((gateway, payments, network));
    }
    let mut rounds = Vec::new();
    for round in 1..=ROUNDS {
        tracing::info!("ten signers and one, round {round} of {ROUNDS}");
        let mut costs = [0.0; 2];
        for ((gateway, payments, _), cost) in sides.iter().zip(&mut costs) {
            let before = processor_seconds(gateway.pid())?;
            pay(gateway, &payments[((round - 1) * TICKETS) as usize..][..TICKETS as usize]).await;
            until(gateway, 5 * POLL, |tickets| tickets.unconfirmed == 0).await?;
            // For the signers beyond the threshold.
            tokio::time::sleep(10 * POLL).await;
            *cost = (processor_seconds(gateway.pid())? - before) * 1e3 / f64::from(TICKETS);
        }
        rounds.push(costs);
    }
    for (gateway, _, network) in sides {
        drop(gateway);
        network.discard().await?;
    }
    let [ten, one] = median_round(rounds);
    let work = format!("gateway CPU a ticket: {ten:.1} ms with 10 signers, {one:.1} ms with 1");
    Ok(Row::new(work, ten / one, "times", Goal::Below(1.5)))
}

/// The median time from sending a payment until the gateway's metrics show it confirmed. The stalling signer is a stopped process.
async fn confirmation(options: &Options) -> Result<Row> {
    let network = start(options, 4).await?;
    let (gateway, payments) =
        prepare(options, &network, &network.accounts.providers[0], PHASES * TICKETS_PER_PHASE).await?;
    let (mut connection, key) = gateway.endpoint().await.register(&SigningKey::generate(&mut OsRng)).await;
    let signer = network.signers[0].process().context("the signer has ended")?;
    let mut times = [Vec::new(), Vec::new()];
    for (phase, payments) in payments.chunks(TICKETS_PER_PHASE as usize).enumerate() {
        if phase % 2 == 1 {
            signer.pause();
        }
        for payment in payments {
            let sent = Instant::now();
            connection.buy_bandwidth(&key, payment).await;
            until(&gateway, Duration::from_millis(1), |tickets| tickets.unconfirmed == 0).await?;
            times[phase % 2].push(sent.elapsed().as_secs_f64() * 1e3);
            // The fourth signer's work on this ticket must not slow down the next one.
            tokio::time::sleep(POLL).await;
        }
        signer.resume();
        // Nor must its backlog.
        tokio::time::sleep(20 * POLL).await;
    }
    drop(gateway);
    network.discard().await?;
    let [healthy, stalled] = times.map(median);
    let work = format!("confirmation: {stalled:.1} ms if 1 of 4 stalls, else {healthy:.1} ms");
    Ok(Row::new(work, stalled / healthy, "times", Goal::Below(1.2)))
}

/// What one ticket costs, from its payment to its payout.
struct Cost {
    wall_ms: f64,
    processor_ms: f64,
    /// The CPU time of a fixed piece of work in the same interval. In this unit, costs do not depend on the host's drift.
    decoding_ms: f64,
    /// Growth of the gateway's peak resident memory.
    kilobytes: f64,
}

/// A new gateway takes a day's tickets as fast as it can, and is paid for them on the next day.
async fn volume(options: &Options, network: &Localnet, account: &Account, count: u32) -> Result<Cost> {
    let (gateway, payments) = prepare(options, network, account, count).await?;
    tracing::info!("taking {count} tickets from the payment to the payout");
    let (pid, paid_before) = (gateway.pid(), network.quorum.ecash.pool().await?.tickets_paid);
    let ((measuring, ended), payment) = (mpsc::channel(), payments[0].clone());
    let decoding = tokio::task::spawn_blocking(move || decoding_ms(&payment, &ended));
    let (began, processor, memory) = (Instant::now(), processor_seconds(pid)?, peak_megabytes(pid)?);
    join_all(payments.chunks(payments.len().div_ceil(CLIENTS)).map(|payments| pay(&gateway, payments))).await;
    until(&gateway, POLL, |tickets| tickets.unconfirmed == 0).await?;
    network.warp_to(chain_time(network.queries()).await? + i64::from(DAY)).await?;
    until(&gateway, POLL, |tickets| tickets.waiting == 0).await?;
    let used = [began.elapsed().as_secs_f64(), processor_seconds(pid)? - processor, peak_megabytes(pid)? - memory];
    drop(measuring);
    let paid = network.quorum.ecash.pool().await?.tickets_paid - paid_before;
    ensure!(paid == u64::from(count), "the contract paid {paid} of {count} tickets: {}", gateway.earnings().await);
    let [wall_ms, processor_ms, kilobytes] = used.map(|total| total * 1e3 / f64::from(count));
    Ok(Cost { wall_ms, processor_ms, decoding_ms: decoding.await??, kilobytes })
}

/// The mean CPU time for decoding a payment, sampled until the channel closes. Like most of a gateway's work, that is curve
/// arithmetic. Alternating rounds would cancel the drift too, but their pauses would let the signer work off its backlog.
fn decoding_ms(payment: &[u8], ended: &mpsc::Receiver<()>) -> Result<f64> {
    let (mut spent, mut samples) = (Duration::ZERO, 0_u32);
    while ended.recv_timeout(SAMPLE) == Err(RecvTimeoutError::Timeout) {
        let began = ThreadTime::now();
        std::hint::black_box(CredentialSpendingData::from_bytes(payment)?);
        (spent, samples) = (spent + began.elapsed(), samples + 1);
    }
    Ok(spent.as_secs_f64() * 1e3 / f64::from(samples))
}

/// Signers that are processes, and poll for ceremonies and spent tickets as rarely as an operator's.
async fn start(options: &Options, signers: u16) -> Result<Localnet> {
    let (contracts, nym_api) = (options.contracts.clone(), Some(options.programs.join("nym-api")));
    let setup = Setup { nodes: Some(0), signers, processes: true, nym_api, contracts, ..Setup::default() };
    let mut network = Localnet::start(setup).await?;
    for signer in &mut network.signers {
        signer.stop().await;
        signer.configure(|config| {
            let usual = nym_api::Config::in_folder("usual", &signer.home).ecash_signer.debug;
            config.ecash_signer.debug.dkg_contract_polling_rate = usual.dkg_contract_polling_rate;
            config.ecash_signer.debug.spent_tickets_polling_rate = usual.spent_tickets_polling_rate;
        })?;
        signer.start().await?;
    }
    network.await_keys(0).await?;
    Ok(network)
}

/// A gateway that has had its first payout, and `count` payments for it.
async fn prepare(
    options: &Options,
    network: &Localnet,
    account: &Account,
    count: u32,
) -> Result<(GatewayProcess, Vec<Vec<u8>>)> {
    let (program, folder) = (options.programs.join("nym-node"), network.path(&account.role));
    let mut gateway = GatewayProcess::new(program, &network.env_file(), folder, account.mnemonic.to_string(), "");
    gateway.start().await;
    let (user, tickets) = (network.user(&network.accounts.users[0], &account.role).await?, u64::from(count) + 1);
    for _ in 0..tickets.div_ceil(TICKETBOOK_SIZE) {
        user.buy(TYPE).await?;
    }
    let (identity, now) = (gateway.endpoint().await.identity, chain_time(network.queries()).await?);
    let payments = user.buyer.store.pay(TYPE, tickets, identity.as_bytes(), now).await?;
    let mut payments: Vec<_> = payments.iter().map(|payment| payment.data.to_bytes()).collect();
    pay(&gateway, &payments.split_off(count as usize)).await;
    until(&gateway, POLL, |tickets| tickets.paid == 1).await?;
    Ok((gateway, payments))
}

async fn pay(gateway: &GatewayProcess, payments: &[Vec<u8>]) {
    let (mut connection, key) = gateway.endpoint().await.register(&SigningKey::generate(&mut OsRng)).await;
    for payment in payments {
        connection.buy_bandwidth(&key, payment).await;
    }
}

async fn until(gateway: &GatewayProcess, poll: Duration, condition: fn(TicketCounts) -> bool) -> Result<()> {
    let (mut counts, mut changed) = (gateway.tickets().await, Instant::now());
    while !condition(counts) {
        ensure!(
            changed.elapsed() < PATIENCE,
            "the gateway is stuck: {}\n{}",
            gateway.earnings().await,
            gateway.log_tail()
        );
        tokio::time::sleep(poll).await;
        let latest = gateway.tickets().await;
        if latest != counts {
            (counts, changed) = (latest, Instant::now());
        }
    }
    Ok(())
}
