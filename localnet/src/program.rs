//! The program: a network from start to stop, with its walk, its report and what a person sees of it.

mod bandwidth;
mod directory;
mod epochs;
mod messages;
mod quorum;
mod report;
mod scores;
mod screen;
mod traffic;
mod walk;

use std::{path::PathBuf, time::Duration};

use clap::Parser;
use futures::{FutureExt as _, future::LocalBoxFuture};

use crate::{
    error::LocalnetError,
    network::Network,
    parameters,
    setup::{Setup, parse_duration},
    steps::Steps,
};
pub use epochs::{appoint_rewarders, next_epoch};
pub(crate) use messages::client_of;
pub(crate) use screen::write_out;
use screen::{Screen, View};

/// Epochs turned at once, so that there is something to see: the first assigns roles, the second rewards them.
const FIRST_EPOCHS: u32 = 2;
/// Epochs for which a packet key is valid at least: they change when the first ones are over.
const SHORTEST_ROTATION: u32 = 3;

/// A whole Nym network on this machine: a chain, its contracts, bonded nodes, turning epochs.
#[derive(Clone, Debug, Parser)]
#[command(name = "localnet", version, about)]
pub struct Options {
    /// The network.
    #[command(flatten)]
    pub setup: Setup,

    /// With `--warp`: the pause between two epochs.
    #[arg(long, value_name = "DURATION", value_parser = parse_pace, default_value = "1s", requires = "warp")]
    pub pace: Duration,

    /// Do the whole walk once, print the summary, stop; exit status 0 only if every step held.
    #[arg(long)]
    pub once: bool,

    /// Write endpoints, addresses, mnemonics and every step as JSON.
    #[arg(long, value_name = "FILE")]
    pub json: Option<PathBuf>,
}

fn parse_pace(text: &str) -> Result<Duration, String> {
    if matches!(text, "0" | "0s") { Ok(Duration::ZERO) } else { parse_duration(text) }
}

/// Runs the localnet that the options describe. `Ok(true)` means that every step held.
///
/// Without `--once` it returns only when `stop` resolves.
///
/// # Errors
/// When something does not start, or a step cannot be done.
pub fn run<'a>(options: &'a Options, stop: LocalBoxFuture<'a, ()>) -> LocalBoxFuture<'a, Result<bool, LocalnetError>> {
    // Boxed: so it is compiled here, and not once more in every program and test that calls it.
    async move {
        let mut screen = Screen::new();
        let mut setup = options.setup.clone();
        // A whole walk never waits for wall-clock time, unless the chain's clock is nobody's to move.
        setup.warp |= options.once && setup.node.is_none();
        if options.once {
            setup.key_validity.get_or_insert(SHORTEST_ROTATION);
        }
        // Before anything starts: too few nodes are an error of the command line.
        parameters::rewarded_set(setup.params, setup.node_count())?;
        if let Some(file) = &options.json {
            report::prepare(file)?;
        }
        let is_kept = setup.home.is_some();
        let mut network = Network::prepare(setup, Steps::announced_by(screen::print_step)).await?;

        let result = walk_then_turn(options, &mut network, &mut screen, stop).await;
        let held = result.is_ok() && network.steps.check().is_ok();
        // Where something went wrong, the logs are worth keeping.
        if is_kept || !held {
            network.stop().await;
        } else {
            network.discard().await?;
        }
        if options.once {
            screen.line(if held { "every step held" } else { "NOT every step held" });
        }
        result.map(|()| held)
    }
    .boxed_local()
}

/// A network on which the whole walk was done, as the program does it; with `leaving`, a node has earned and left, as with
/// `--once`. Every step held, and [`Network::steps`] tells how long it took.
///
/// # Errors
/// As [`Network::start`].
pub fn walked(setup: Setup, leaving: bool) -> LocalBoxFuture<'static, Result<Network, LocalnetError>> {
    async move {
        let key_validity = setup.key_validity.or(leaving.then_some(SHORTEST_ROTATION));
        let mut network = Network::prepare(Setup { key_validity, ..setup }, Steps::announced_by(|_| {})).await?;
        walk(&mut network, leaving).await?;
        network.steps.check()?;
        Ok(network)
    }
    .boxed_local()
}

/// A network that carries packets: its nodes have roles, and its signers list them. There are keys where clients have to pay;
/// otherwise they go by the bandwidth that is free. The roles stay until [`next_epoch`].
///
/// # Errors
/// As [`Network::start`].
pub fn mixing(setup: Setup) -> LocalBoxFuture<'static, Result<Network, LocalnetError>> {
    async move {
        let mut network = Network::deploy(setup).await?;
        network.start_signers().await?;
        next_epoch(&network).await?;
        network.steps.run("directory", directory::complete(&network)).await?;
        if network.setup.enforce_zk_nyms {
            network.make_keys().await?;
        }
        network.steps.check()?;
        Ok(network)
    }
    .boxed_local()
}

async fn walk_then_turn(
    options: &Options,
    network: &mut Network,
    screen: &mut Screen,
    stop: impl Future<Output = ()>,
) -> Result<(), LocalnetError> {
    let mut stop = std::pin::pin!(stop);
    let result = tokio::select! {
        result = walk(network, options.once) => result,
        () = &mut stop => Err(LocalnetError::Interrupted),
    };
    if let Some(file) = &options.json {
        report::write(network, result.is_ok(), file)?;
    }
    result?;
    screen.line(&format!("env file {}", network.env_file().display()));
    if !options.once {
        let user = &network.accounts.users[0];
        screen.line(&format!(
            "try: export MNEMONIC=\"{}\"; nym-cli -c {} account balance",
            user.mnemonic,
            network.env_file().display()
        ));
        screen.line(&format!("try: localnet client --env-file {}", network.env_file().display()));
    }
    if options.once {
        return Ok(());
    }
    tokio::select! {
        result = turn_for_ever(network, options.pace, screen) => result,
        () = stop => Ok(()),
    }
}

async fn walk(network: &mut Network, leaving: bool) -> Result<(), LocalnetError> {
    network.fill().await?;
    if !network.signers.is_empty() {
        network.start_signers().await?;
        report::write_signers(network)?;
    }
    // Who withdraws and leaves counts to the unit, so no epoch may end in between. In real time the signers would not wait.
    appoint_rewarders(network, !network.signers.is_empty() && (network.setup.warp || !leaving)).await?;
    for _ in 0..FIRST_EPOCHS {
        next_epoch(network).await?;
    }
    let has_signers = !network.signers.is_empty();
    // Whether the quorum has its keys from an earlier run on the same home.
    let mut goes_on = false;
    let mut example = None;
    if has_signers {
        network.steps.run("directory", directory::complete(network)).await?;
        goes_on = network.quorum.dkg.key_generations().await?.in_service.is_some();
        // Signers measure as soon as they have keys.
        if leaving && network.setup.warp && !network.setup.no_monitors {
            example = scores::Example::choose(network, goes_on).await?;
        }
        network.make_keys().await?;
        if let Some(example) = &example {
            network.steps.run("measure", example.measure(network)).await?;
        }
        // Before anybody leaves: five nodes are just enough for a message.
        if !network.accounts.operators.is_empty() {
            let mut conversation = network.steps.run("send", messages::send(network)).await?;
            network.steps.run("reply", conversation.reply()).await?;
            network.steps.run("pay", bandwidth::pay(network, goes_on)).await?;
            if leaving && keys_change_next(network).await? {
                let change = conversation.change_keys(network, next_epoch(network));
                network.steps.run("packet keys", change).await?;
            }
            conversation.end().await;
        }
    }
    if leaving {
        network.steps.run("withdraw rewards", walk::withdraw(network)).await?;
        let leaving = network.steps.run("leave", walk::leave(network)).await?;
        let turn = next_epoch(network).await?;
        network.steps.run("left", walk::left(network, &leaving, &turn)).await?;
        if has_signers {
            network.steps.run("delisted", directory::complete(network)).await?;
        }
    }
    if let Some(example) = &example {
        network.steps.run("explain", example.explain(network)).await?;
    }
    if has_signers {
        quorum::walk(network, goes_on).await?;
    }
    Ok(())
}

async fn keys_change_next(network: &Network) -> Result<bool, LocalnetError> {
    let epoch = network.mixnet.current_interval().await?.interval.current_epoch_absolute_id();
    Ok(network.mixnet.key_rotation_state().await?.next_rotation_start(epoch) == epoch + 1)
}

async fn turn_for_ever(network: &Network, pace: Duration, screen: &mut Screen) -> Result<(), LocalnetError> {
    let mixnet = &network.mixnet;
    let mut rewards = Default::default();
    loop {
        let current = mixnet.current_interval().await?;
        let (epoch, held) = (current.interval.current_epoch_absolute_id(), mixnet.rewarded_set().await?.roles());
        let view = View {
            quorum: quorum::standing(network).await?,
            height: network.queries().height().await?,
            epoch,
            nodes: &walk::nodes(mixnet).await?,
            roles: &held,
            rewards: &rewards,
            rpc: network.chain.rpc_url(),
        };
        let ended = wait_for_epoch_end(network, current.interval.epoch_end_unix(), pace);
        screen.watch(&view, &network.nodes, ended).await?;
        // A turn that failed is taken up again: the state of the epoch is on the chain.
        match epochs::turned(network, epoch).await {
            Ok((turn, outcome)) => {
                if let Some(broken) = outcome.broken_detail() {
                    screen.line(&format!("FAILED  epoch {epoch}: {broken}"));
                }
                rewards = epochs::rewards(&turn);
            }
            Err(error) => {
                screen.line(&format!("FAILED  {error}; trying again"));
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
        }
    }
}

async fn wait_for_epoch_end(network: &Network, end: i64, pace: Duration) -> Result<(), LocalnetError> {
    if network.setup.warp {
        tokio::time::sleep(pace).await;
        return network.chain.warp_to(end).await;
    }
    loop {
        // The chain's clock goes on by itself, once a second.
        let left = end.saturating_sub_unsigned(network.queries().latest_block().await?.time);
        if left <= 0 {
            return Ok(());
        }
        tokio::time::sleep(Duration::from_secs(left.clamp(1, 5).unsigned_abs())).await;
    }
}
