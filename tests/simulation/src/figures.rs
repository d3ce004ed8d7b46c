//! Tables of what the simulation finds, in Markdown.

#![allow(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "shares and counts of a simulation")]

use std::fmt::Write as _;
use std::time::Duration;

use nym_sdk::DebugConfig;

use crate::faults::TRIALS;
use crate::network::{Fault, Setup, SimulatedNetwork};
use crate::observer::{Found, Observer, of_busy_mixnode};
use crate::report::{Loops, quantile};

/// Of a normal distribution, 95 % lie within so many deviations of the mean, and 99.9 % do not lie so far above it.
const CONFIDENT: f64 = 1.96;
const CONSPICUOUS: f64 = 3.09;

/// Everybody writes every ten seconds, with the usual cover traffic.
pub fn traffic(setup: &Setup, time: Duration) -> SimulatedNetwork {
    let mut network = SimulatedNetwork::new(setup);
    network.everybody_writes(Duration::from_secs(10));
    network.run(time);
    network.settle(Duration::from_secs(600));
    network
}

/// What a network has delivered.
pub fn summary(network: &SimulatedNetwork) -> String {
    let tally = &network.tally;
    let (latencies, once) = (tally.latencies(), tally.arrived(1));
    let [median, most, slowest] = [0.5, 0.99, 1.0].map(|share| quantile(&latencies, share).as_millis());
    let mut lost: Vec<_> = tally.loops.iter().filter(|loops| loops.sent > 0).map(|loops| loops.lost()).collect();
    lost.sort_by(f64::total_cmp);
    let mut text = format!(
        "messages and answers: {}; arrived once {once}, more than once {}, never {}; parts without ack {}\n\
         latency: half within {median} ms, 99 % within {most} ms, the slowest {slowest} ms\n\
         clients' packets: {}; {:.1} bytes sent for each that messages could carry\n\
         lost by faults: {}; dropped by nodes: {:?}\n",
        tally.messages.len(),
        tally.messages.len() - once - tally.arrived(0),
        tally.arrived(0),
        tally.unacknowledged,
        tally.packets,
        tally.overhead(),
        tally.lost,
        network.dropped(),
    );
    if let (Some(least), Some(most)) = (lost.first(), lost.last()) {
        let (median, percent) = (lost[lost.len() / 2], 100.0);
        let _ = writeln!(
            text,
            "cover packets lost per node on their way: least {:.2} %, half of the nodes below {:.2} %, most {:.2} %",
            least * percent,
            median * percent,
            most * percent
        );
    }
    text
}

/// What a network makes of each fault.
pub fn faults(seed: u64) -> String {
    let mut text =
        "| What goes wrong | messages | arrived once | twice | half within | 99 % within | slowest | packets per \
                    message |\n|---|---|---|---|---|---|---|---|\n"
            .to_owned();
    for trial in &TRIALS {
        let tally = trial.run(seed).tally;
        let (latencies, all) = (tally.latencies(), tally.messages.len());
        let [median, most, slowest] = [0.5, 0.99, 1.0].map(|share| quantile(&latencies, share).as_secs_f64());
        let _ = writeln!(
            text,
            "| {} | {all} | {} | {} | {median:.2} s | {most:.1} s | {slowest:.1} s | {:.2} |",
            trial.name,
            tally.arrived(1),
            all - tally.arrived(1) - tally.arrived(0),
            tally.packets as f64 / all as f64
        );
    }
    text
}

/// What somebody who sees all links knows about a packet's sender, with other numbers of users and other settings.
pub fn anonymity(seed: u64) -> String {
    let usual = Setup { seed, ..Setup::default() };
    let with = |change: fn(&mut DebugConfig)| {
        let mut setup = usual;
        change(&mut setup.config);
        setup
    };
    let users = [10, 30, 100, 300, 1000, 3000].map(|clients| Setup { clients, ..usual });
    let small = [10, 30, 100].map(|clients| Setup { clients, mixnodes: 9, gateways: 3, ..usual });
    let delays = [
        with(|config| config.traffic.average_packet_delay = Duration::from_millis(5)),
        with(|config| config.traffic.average_packet_delay = Duration::from_millis(50)),
        with(|config| config.traffic.average_packet_delay = Duration::from_millis(200)),
    ];
    let rates = [
        with(|config| config.traffic.message_sending_average_delay = Duration::from_millis(200)),
        with(|config| {
            config.traffic.message_sending_average_delay = Duration::from_secs(1);
            config.cover_traffic.loop_cover_traffic_average_delay = Duration::from_secs(1);
        }),
    ];
    let mut text = "| clients | mixnodes | delay at each | packets of a client | inside a mixnode | bits after one: formula, \
                    measured | after three | as good as hidden among | best guess right |\n|---|---|---|---|---|---|---|---|---|\n"
        .to_owned();
    for setup in users.iter().chain(&small).chain(&delays).chain(&rates) {
        let (rate, delay) = (packets_per_second(&setup.config), setup.config.traffic.average_packet_delay);
        let inside = rate * setup.clients as f64 / (setup.mixnodes as f64 / 3.0) * delay.as_secs_f64();
        let [first, _, last] = observe(setup);
        let _ = writeln!(
            text,
            "| {} | {} | {} ms | {rate:.0}/s | {inside:.1} | {:.1}, {:.1} | {:.1} of {:.1} | {:.0} | {:.1} % |",
            setup.clients,
            setup.mixnodes,
            delay.as_millis(),
            first.formula(),
            first.entropy(),
            last.entropy(),
            (setup.clients as f64).log2(),
            last.entropy().exp2(),
            100.0 * last.guesses().1,
        );
    }
    let _ =
        writeln!(text, "\nA mixnode with 20 packets inside gives {:.1} bits (Danezis 2004).", of_busy_mixnode(20.0));
    text
}

/// What the observer finds about packets after one, two and three mixnodes.
pub fn observe(setup: &Setup) -> [Found; 3] {
    let rate = packets_per_second(&setup.config) * setup.clients as f64;
    // The packets that are in the network have entered it some delays ago.
    let filled = Duration::from_secs(1) + 20 * setup.config.traffic.average_packet_delay;
    let watched = (20_000.0 / rate).max(0.5);
    let stride = (3.0 * rate * watched / 15_000.0).max(1.0) as u32;
    let mut network = SimulatedNetwork::new(setup);
    network.observer = Some(Observer::new(setup.mixnodes, setup.clients, filled, stride));
    network.run(filled + Duration::from_secs_f64(watched));
    network.observer.map(|observer| observer.found).unwrap_or_default()
}

/// Who counts what a gateway sends to its clients learns who writes and who is written to: after how long?
pub fn counting(seed: u64) -> String {
    const PAIRS: usize = 25;
    let pauses = [10_000, 2000, 500, 100].map(Duration::from_millis);
    let talking = 2 * PAIRS * pauses.len();
    let mut network = SimulatedNetwork::new(&Setup { seed, clients: 2 * talking, ..Setup::default() });
    for (group, pause) in pauses.into_iter().enumerate() {
        for pair in 0..PAIRS {
            let from = 2 * (group * PAIRS + pair);
            network.writes(from, Some(from + 1), pause);
        }
    }
    let mut text =
        "| one packet each | watched for | writers found | recipients found |\n|---|---|---|---|\n".to_owned();
    for seconds in [10, 60, 600] {
        network.run(Duration::from_secs(seconds));
        let received: Vec<_> = network.tally.received.iter().map(|packets| f64::from(*packets)).collect();
        let idle = &received[talking..];
        let mean = idle.iter().sum::<f64>() / idle.len() as f64;
        let deviation = (idle.iter().map(|packets| (packets - mean).powi(2)).sum::<f64>() / idle.len() as f64).sqrt();
        for (group, pause) in pauses.into_iter().enumerate() {
            let group = received[2 * PAIRS * group..].as_chunks::<2>().0;
            let found = |is_found: fn(f64, f64) -> bool, role: usize| {
                let found = group[..PAIRS].iter().filter(|pair| is_found(pair[role] - mean, CONSPICUOUS * deviation));
                100 * found.count() / PAIRS
            };
            let _ = writeln!(
                text,
                "| {} ms | {seconds} s | {} % | {} % |",
                pause.as_millis(),
                found(|excess, limit| excess < -limit, 0),
                found(|excess, limit| excess > limit, 1)
            );
        }
    }
    text
}

/// How well cover packets that do not come back tell which node is bad, and how many samples a score takes.
pub fn scores(seed: u64) -> String {
    const BAD: usize = 12;
    const DROPPED: f64 = 0.1;
    let setup = Setup { seed, clients: 100, ..Setup::default() };
    let mut network = SimulatedNetwork::new(&setup);
    (0..BAD).for_each(|node| network.set_fault(node, Fault::Drops(DROPPED)));
    network.run(Duration::from_secs(60));
    network.settle(Duration::from_secs(600));
    let loops = &network.tally.loops[..setup.mixnodes];
    let (bad, good) = loops.split_at(BAD);
    let lost = |loops: &[Loops]| 100.0 * loops.iter().map(|loops| loops.lost()).sum::<f64>() / loops.len() as f64;
    let all_good = lost(good) / 100.0;
    // Beside the node itself the others of the way lose packets, everywhere as many.
    let margin = |loops: &Loops| CONFIDENT * (DROPPED * (1.0 - DROPPED) / f64::from(loops.sent)).sqrt();
    let estimate = |loops: &Loops| 1.0 - (1.0 - loops.lost()) / (1.0 - all_good);
    let within = bad.iter().filter(|loops| (estimate(loops) - DROPPED).abs() <= margin(loops)).count();
    let mut text = format!(
        "{BAD} of {} mixnodes drop {:.0} % of their packets. Of the cover packets over them {:.1} % are lost, of those over \
         others {:.1} %.\nAfter {} samples each, {within} of the {BAD} have a score within {:.1} points of the truth.\n\n\
         | delivered | samples for ± 5 points | ± 2 points | ± 1 point |\n|---|---|---|---|\n",
        setup.mixnodes,
        100.0 * DROPPED,
        lost(bad),
        lost(good),
        bad[0].sent,
        100.0 * margin(&bad[0]),
    );
    for delivered in [1.0, 0.95, 0.9, 0.5] {
        let [five, two, one] = [0.05, 0.02, 0.01].map(|margin| samples(delivered, margin));
        let _ = writeln!(text, "| {:.0} % | {five} | {two} | {one} |", 100.0 * delivered);
    }
    text
}

/// How many packets tell with 95 % confidence what share a node delivers, up to this margin.
pub fn samples(delivered: f64, margin: f64) -> u32 {
    let usual = CONFIDENT.powi(2) * delivered * (1.0 - delivered) / margin.powi(2);
    // If none is lost, a worse node must be unlikely to have had such luck.
    let without_loss = 0.05_f64.ln() / (1.0 - margin).ln();
    usual.max(without_loss).ceil() as u32
}

/// Packets that a client sends, whether it says something or not.
fn packets_per_second(config: &DebugConfig) -> f64 {
    let pauses = [config.traffic.message_sending_average_delay, config.cover_traffic.loop_cover_traffic_average_delay];
    pauses.into_iter().map(|pause| 1.0 / pause.as_secs_f64()).sum()
}
