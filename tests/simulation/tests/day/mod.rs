//! Real nodes and clients over a virtual day of outages, restarts, partitions and key rotations.
//!
//! `NYM_SEED` chooses the day, and the same seed gives the same events. `RUST_LOG` shows the logs.
#![cfg(target_os = "linux")]
#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a failed unwrap fails the test, which then shows its output"
)]

mod mixnet;

use std::collections::BTreeMap;
use std::process::{Command, Output};
use std::time::Duration;

use futures::StreamExt;
use mixnet::{GATEWAYS, Mixnet};
use mixnet_rig::{details, quiet, quiet_config};
use nym_sdk::mixnet::{IncludedSurbs, MixnetClientSender, MixnetMessageSender, Recipient};
use rand::seq::SliceRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use test_support::{Network, in_time, simulate};
use tokio::sync::mpsc;
use tokio::time::sleep;

const DAY: &str = "day::every_message_arrives_once_despite_faults";
/// Messages are sent in bursts, and most bursts meet a fault while their packets are under way.
const STEP: Duration = Duration::from_secs(600);
const STEPS_PER_EPOCH: u32 = 6;
/// Without faults, for the last retransmissions.
const CALM_EPOCHS: u32 = 2;
/// Enough for two key rotations.
const DEFAULT_HOURS: u32 = 8;

/// The number of a message, and the client that has got it.
type Arrival = (u32, usize);

fn setting(name: &str, default: u32) -> u32 {
    std::env::var(name).map_or(default, |value| value.parse().unwrap())
}

async fn client(
    mixnet: &Mixnet,
    index: usize,
    arrivals: mpsc::UnboundedSender<Arrival>,
) -> (MixnetClientSender, Recipient) {
    let gateway = mixnet.directory.nodes[GATEWAYS[index % GATEWAYS.len()]].ed25519_identity_pubkey;
    // By default a client gives up after some minutes, and the outages here last longer.
    let mut config = quiet_config();
    config.traffic.maximum_number_of_retransmissions = Some(u32::MAX);
    let builder = quiet().debug_config(config).network_details(details(&mixnet.directory.url).into());
    let builder = builder.request_gateway(bs58::encode(gateway).into_string());
    let mut client = in_time(builder.build().unwrap().connect_to_mixnet()).await.unwrap();
    let handles = (client.split_sender(), *client.nym_address());
    tokio::spawn(async move {
        while let Some(received) = client.next().await {
            let number = u32::from_be_bytes(*received.message.first_chunk().unwrap());
            println!("event {:?}: message {number} arrives", nym_io::clock::system_time());
            arrivals.send((number, index)).unwrap();
        }
    });
    handles
}

/// Returns what was sent and what has arrived.
async fn day(network: &Network, rng: &mut ChaCha8Rng, epochs: u32) -> (Vec<Arrival>, Vec<Arrival>) {
    let (mut mixnet, (arrivals, mut arrived)) = (Mixnet::start().await, mpsc::unbounded_channel());
    let (mut clients, mut sent) = (Vec::new(), Vec::new());
    for index in 0..4 {
        clients.push(client(&mixnet, index, arrivals.clone()).await);
    }
    for step in 1..=(epochs + CALM_EPOCHS) * STEPS_PER_EPOCH {
        if step <= epochs * STEPS_PER_EPOCH {
            for _ in 0..rng.gen_range(1..=4) {
                let (number, to) = (u32::try_from(sent.len()).unwrap(), rng.gen_range(0..clients.len()));
                let message = [&number.to_be_bytes()[..], &vec![0; rng.gen_range(0..4000)]].concat();
                let (sender, surbs) = (&clients.choose(rng).unwrap().0, IncludedSurbs::expose_self_address());
                println!("event {:?}: message {number} is sent to client {to}", network.elapsed());
                in_time(sender.send_message(clients[to].1, message, surbs)).await.unwrap();
                sent.push((number, to));
            }
            sleep(Duration::from_millis(rng.gen_range(0..500))).await;
            mixnet.cause_fault(network, rng).await;
        }
        mixnet.run_until(network, STEP * step).await;
        mixnet.publish_keys(step % STEPS_PER_EPOCH == 0).await;
    }
    (sent, std::iter::from_fn(|| arrived.try_recv().ok()).collect())
}

/// Clients retransmit until they get an acknowledgement, so a message that is missing was acknowledged and lost, or is stuck.
#[test]
fn every_message_arrives_once_despite_faults() {
    let (seed, epochs) = (setting("NYM_SEED", 1).into(), setting("NYM_HOURS", DEFAULT_HOURS));
    tracing_subscriber::fmt()
        .with_env_filter(tracing_subscriber::EnvFilter::from_default_env())
        .with_test_writer()
        .init();
    // A new thread has drawn no random numbers yet.
    let simulation = std::thread::spawn(move || {
        crate::system::seed_this_thread(seed);
        simulate(seed, async |network| day(network, &mut ChaCha8Rng::seed_from_u64(!seed), epochs).await)
    });
    let (sent, arrived) = simulation.join().unwrap();
    let mut counts: BTreeMap<_, _> = sent.iter().map(|message| (*message, 0)).collect();
    arrived.iter().for_each(|message| *counts.get_mut(message).expect("it has reached the wrong client") += 1);
    counts.retain(|_, count| *count != 1);
    assert!(counts.is_empty(), "with NYM_SEED={seed}, these (message, client) did not arrive once: {counts:?}");
}

/// Libraries have global counters, so each simulation needs its own process.
fn in_child(seed: u32, hours: u32) -> Output {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args([DAY, "--exact", "--nocapture"]).env("NYM_SEED", seed.to_string()).env("NYM_HOURS", hours.to_string());
    command.output().unwrap()
}

#[test]
fn a_seed_gives_the_same_events_every_time() {
    let [first, again, other] = [2, 2, 3].map(|seed| {
        let output = String::from_utf8(in_child(seed, 1).stdout).unwrap();
        output.lines().filter(|line| line.starts_with("event")).map(str::to_owned).collect::<Vec<_>>()
    });
    assert!(first.iter().filter(|event| event.ends_with("arrives")).count() >= 6, "{first:#?}");
    assert_eq!(first, again);
    assert_ne!(first, other);
}

#[test]
#[ignore = "simulates many days: scripts/test --all"]
fn many_days() {
    let days = (1..=setting("NYM_DAYS", 12)).map(|seed| in_child(seed, 24));
    let failed: Vec<_> =
        days.filter(|day| !day.status.success()).map(|day| String::from_utf8(day.stderr).unwrap()).collect();
    assert!(failed.is_empty(), "{}", failed.concat());
}
