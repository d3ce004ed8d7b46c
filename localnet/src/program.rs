//! The program: a network from start to stop, with its walk, its report and what a person sees of it.

mod bandwidth;
mod demonstration;
mod directory;
mod epochs;
mod fetch;
mod invitation;
mod layout;
mod messages;
mod playground;
mod quorum;
mod report;
mod resumed;
mod scores;
mod screen;
mod traffic;
mod view;
mod vpn;
mod walk;
mod watch;

use std::num::NonZeroU8;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use clap::Parser;
use demonstration::Demonstration;
pub(crate) use epochs::{advance_as_rewarder, own_rewarders};
pub use epochs::{appoint_rewarders, next_epoch};
use futures::FutureExt as _;
use futures::future::LocalBoxFuture;
use invitation::Invitation;
pub(crate) use messages::client_of;
use nym_program::Common;
use playground::Playground;
use screen::Screen;
use serde_json::json;
use traffic::Meter;

use crate::error::LocalnetError;
use crate::network::Localnet;
use crate::proxy::LocalProxy;
use crate::setup::{Setup, parse_duration, parse_pause};
use crate::steps::Steps;
use crate::{artefacts, floors, governance, home, parameters};

/// Epochs for which a packet key is valid at least: they change when the first ones are over.
const SHORTEST_ROTATION: u32 = 3;
/// Enough to tell a node that loses 30 % from a good one. The usual number is a fifth of the walk's work.
const FEW_TEST_PACKETS: NonZeroU8 = NonZeroU8::new(25).unwrap();

/// What the multisig accepts.
const MAX_DELAY: Duration = Duration::from_secs(30 * 86_400);

/// Run a complete Nym network on this machine: chain, contracts, nodes and signers.
#[derive(Clone, Debug, Parser)]
#[command(name = "localnet", version = nym_program::VERSION, about)]
pub struct Options {
    /// The network.
    #[command(flatten)]
    pub setup: Setup,

    /// Pause between epochs with `--warp`, for example 0, 100ms or 2s.
    #[arg(long, value_name = "DURATION", value_parser = parse_pause, default_value = "1s", requires = "warp")]
    pub pace: Duration,

    /// Run an end-to-end smoke test and exit, with status 0 only if all steps pass.
    #[arg(long)]
    pub once: bool,

    /// Run the demonstration of `--once` on a new network, and keep that running with its tickets, payouts and blacklist.
    #[arg(long)]
    pub demo: bool,

    /// Write a JSON report with endpoints, addresses, mnemonics and step results. Except with `--once`, it exists only while the
    /// network is up.
    #[arg(long, value_name = "FILE")]
    pub json: Option<PathBuf>,

    /// List gateways in the env file, so that clients send all their requests through one. On nyxd they are always listed.
    #[arg(long)]
    pub relay: bool,

    /// Hand every contract to the quorum, as a founding does, to rehearse governance. It cannot be undone.
    #[arg(long, conflicts_with = "no_quorum")]
    pub governed: bool,

    /// How long passed proposals wait with `--governed`, up to 30d. A founded network has 3d [default: six epochs].
    #[arg(long, value_name = "DURATION", value_parser = parse_delay, requires = "governed")]
    pub delay: Option<Duration>,
}

/// How far a walk goes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extent {
    /// Until clients can use the network.
    Start,
    /// A new network is then demonstrated.
    Demonstration,
    /// Any network is, and at the end a node earns and leaves.
    SmokeTest,
}

fn parse_delay(text: &str) -> Result<Duration, String> {
    Some(parse_duration(text)?).filter(|delay| *delay <= MAX_DELAY).ok_or_else(|| "the longest delay is 30d".into())
}

impl Options {
    /// The setup, with what `--once` implies.
    pub(crate) fn effective_setup(&self) -> Setup {
        let mut setup = Setup { exit_policy_on_chain: self.governed, ..self.setup.clone() };
        if self.once {
            // A whole walk never waits for wall-clock time, unless the chain's clock is nobody's to move.
            setup.warp |= setup.node.is_none();
            setup.key_validity.get_or_insert(SHORTEST_ROTATION);
            setup.test_packets.get_or_insert(FEW_TEST_PACKETS);
        }
        setup
    }

    fn extent(&self) -> Extent {
        match (self.once, self.demo) {
            (true, _) => Extent::SmokeTest,
            (false, true) => Extent::Demonstration,
            (false, false) => Extent::Start,
        }
    }
}

/// Runs the localnet that the options describe. `Ok(true)` means that every step held.
///
/// Without `--once` it returns only when `stop` resolves, or nobody reads standard output any more.
///
/// # Errors
/// When something does not start, or a step cannot be done.
pub fn run<'a>(
    options: &'a Options,
    common: &'a Common,
    mut stop: LocalBoxFuture<'a, ()>,
) -> LocalBoxFuture<'a, Result<bool, LocalnetError>> {
    // Boxed: so it is compiled here, and not once more in every program and test that calls it.
    async move {
        check(options).await?;
        let setup = options.effective_setup();
        tokio::select! {
            biased;
            built = artefacts::build_if_missing(&setup.contracts) => built?,
            () = &mut stop => return Err(LocalnetError::Interrupted),
        }
        let screen = Screen::open(common);
        let told = screen.clone();
        let steps = Steps::announced_by(move |news| told.announce(news));
        let mut network = Localnet::prepare(setup, steps).await.inspect_err(|_| screen.rest())?;
        network.lists_gateways = options.relay;

        let stop = async {
            tokio::select! {
                () = stop => {}
                () = screen.unread() => {}
            }
        };
        let result = walk_then_turn(options, &mut network, &screen, stop).await;
        screen.rest();
        let checked = network.steps.check().inspect_err(|error| tracing::info!("{error}"));
        let has_failed = !matches!(result, Ok(()) | Err(LocalnetError::Interrupted)) || checked.is_err();
        let held = result.is_ok() && !has_failed;
        let farewell = end(network, has_failed).await?;
        let verdict = if held { "all steps passed" } else { "some steps FAILED" };
        screen.say(&if options.once { format!("{farewell}\n{verdict}") } else { farewell }, &json!({ "ok": held }));
        result.map(|()| held)
    }
    .boxed_local()
}

/// What can be found out before anything starts.
async fn check(Options { setup, json, .. }: &Options) -> Result<(), LocalnetError> {
    parameters::rewarded_set(setup.params, setup.node_count())?;
    // A chain that has run before may have given any numbers.
    let highest = if setup.home.is_none() && setup.node.is_none() { setup.node_count() } else { u32::MAX };
    if let Some(lossy) = setup.lose.iter().find(|lossy| !(1..=highest).contains(&lossy.node_id)) {
        return Err(LocalnetError::NotHere(lossy.node_id));
    }
    home::check(setup).await?;
    json.iter().chain(&setup.env_file).try_for_each(|file| report::check_writable(file))?;
    json.as_deref().map_or(Ok(()), report::remove)
}

/// Stops the network, and tells what is left of it. Where something went wrong, its files are worth keeping.
async fn end(network: Localnet, has_failed: bool) -> Result<String, LocalnetError> {
    let left = match (&network.setup.home, network.setup.reset) {
        (Some(_), false) => "run the same command to resume".to_owned(),
        (Some(_), true) => "run the same command without --reset to resume".to_owned(),
        (None, _) if has_failed => format!("files are kept in {}", network.path("").display()),
        (None, _) => return network.discard().await.map(|()| "stopped and removed; --home DIR keeps a network".into()),
    };
    network.stop().await;
    Ok(format!("stopped; {left}"))
}

/// A network as the program starts it; with `leaving`, it was demonstrated and a node has earned and left, as with `--once`.
/// Every step held, and [`Localnet::steps`] tells how long it took.
///
/// # Errors
/// As [`Localnet::start`].
pub fn walked(setup: Setup, leaving: bool) -> LocalBoxFuture<'static, Result<Localnet, LocalnetError>> {
    async move {
        let key_validity = setup.key_validity.or(leaving.then_some(SHORTEST_ROTATION));
        let mut network = Localnet::prepare(Setup { key_validity, ..setup }, Steps::announced_by(|_| {})).await?;
        walk(&mut network, if leaving { Extent::SmokeTest } else { Extent::Start }).await?;
        network.check_servers()?;
        network.steps.check()?;
        Ok(network)
    }
    .boxed_local()
}

/// A network that carries packets: its nodes have roles, and its signers list them. There are keys where clients have to pay;
/// otherwise they go by the bandwidth that is free. The roles stay until [`next_epoch`].
///
/// # Errors
/// As [`Localnet::start`].
pub fn mixing(setup: Setup) -> LocalBoxFuture<'static, Result<Localnet, LocalnetError>> {
    async move {
        let mut network = Localnet::deploy(setup).await?;
        network.start_signers().await?;
        next_epoch(&network).await?;
        network.steps.run("directory", directory::complete(&network)).await?;
        if network.setup.enforce_zk_nyms {
            network.make_keys().await?;
        }
        network.check_servers()?;
        network.steps.check()?;
        Ok(network)
    }
    .boxed_local()
}

async fn walk_then_turn(
    options: &Options,
    network: &mut Localnet,
    screen: &Screen,
    stop: impl Future<Output = ()>,
) -> Result<(), LocalnetError> {
    let (mut stop, meter) = (std::pin::pin!(stop), Meter::new(Instant::now()));
    let start = async {
        walk(network, options.extent()).await?;
        if options.governed {
            let epoch = network.mixnet.current_interval().await?.interval.epoch_length();
            network.hand_over(options.delay.unwrap_or((epoch * governance::DELAY_EPOCHS).min(MAX_DELAY))).await?;
        }
        network.is_governed = network.is_handed_over().await?;
        Ok(())
    };
    let result = tokio::select! {
        result = start => result,
        () = &mut stop => Err(LocalnetError::Interrupted),
    };
    // A lost task is the likely cause of whatever else has failed.
    let result = network.check_servers().and(result);
    // Before the report, which others wait for.
    let invitation = (result.is_ok() && !options.once).then(|| Invitation::write(network)).transpose()?;
    let has_playground = invitation.is_some() && !network.signers.is_empty();
    let served = if has_playground { Some(Playground::start(network).await?) } else { None };
    let playground = served.as_ref().map(|served| served.url.as_str());
    if let Some(file) = options.json.as_ref().filter(|_| result.is_ok() || options.once) {
        report::write(network, result.is_ok(), playground, file)?;
    }
    result?;
    let Some(Invitation { env_file, commands, .. }) = &invitation else { return Ok(()) };
    let explorer = network.explorer().map(|url| format!("open {url} or, ")).unwrap_or_default();
    let mut advice = vec![String::new(), format!("Next, {explorer}in another terminal:")];
    advice.extend(commands.iter().map(|command| format!("$ {command}")));
    if let Some(Playground { url, is_built: true, .. }) = &served {
        advice[0] = format!("A client in the browser: {url}");
    }
    screen.say(
        &format!("env file {}\n{}\n", invitation::typed(env_file), advice.join("\n")),
        &json!({ "env_file": env_file.to_string_lossy(), "next": commands }),
    );
    let result = tokio::select! {
        result = watch::for_ever(network, options.pace, screen, meter, &advice) => result,
        result = watch::servers(network) => result,
        () = stop => Ok(()),
    };
    result.and(options.json.as_deref().map_or(Ok(()), report::remove))
}

async fn walk(network: &mut Localnet, extent: Extent) -> Result<(), LocalnetError> {
    network.fill().await?;
    let is_set_up = resumed::is_set_up(network).await?;
    if is_set_up {
        resumed::admit_new_signers(network).await?;
    }
    let has_signers = !network.signers.is_empty();
    if has_signers {
        network.start_signers().await?;
        report::write_signers(network)?;
    }
    let leaving = extent == Extent::SmokeTest;
    if is_set_up && !leaving {
        resumed::await_service(network).await?;
        return start_proxy(network).await;
    }
    // Who withdraws and leaves counts to the unit, so no epoch may end in between. In real time the signers would not wait.
    let holds_epochs = has_signers && leaving && !network.setup.warp;
    if !is_set_up || holds_epochs {
        appoint_rewarders(network, has_signers && !holds_epochs).await?;
    } else if has_signers {
        // A node that a signer has not heard of gets no role from it.
        directory::complete(network).await?;
    }
    // The first epoch's end executes the delegations and assigns roles. The second rewards them, and puts the floors in force.
    next_epoch(network).await?;
    if !is_set_up {
        network.steps.run("floors", floors::set(network)).await?;
    }
    next_epoch(network).await?;
    if has_signers {
        network.steps.run("directory", directory::complete(network)).await?;
    }
    let demonstration = match extent {
        Extent::Start => None,
        Extent::Demonstration | Extent::SmokeTest => Some(Demonstration::prepare(network, leaving).await?),
    };
    if has_signers {
        network.make_keys().await?;
    }
    let Some(demonstration) = demonstration else { return start_proxy(network).await };
    Box::pin(demonstration.run(network)).await?;
    if holds_epochs {
        appoint_rewarders(network, true).await?;
    }
    Ok(())
}

async fn start_proxy(network: &mut Localnet) -> Result<(), LocalnetError> {
    if !network.signers.is_empty() {
        network.proxy = Some(Box::pin(LocalProxy::start(network)).await?);
    }
    Ok(())
}
