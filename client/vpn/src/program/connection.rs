//! `connect`, `reconnect`, `status` and `disconnect`.

use std::process::Stdio;
use std::time::Duration;

use clap::Args;
use nym_files::{failed, format_time, owner_only};
use nym_program::{Common, Exit};
use nym_ticketbooks::on_their_way;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, timeout_at};

use super::control::{PATIENCE, Request, Running, SOCKET};
use super::{Context, service};
use crate::sessions::Sessions;
use crate::{Account, Error, Home, Result, State, Status, Step};

const LOG: &str = "nym-vpnc.log";
/// Between two looks whether the process in the background answers.
const LOOK: Duration = Duration::from_millis(10);
/// The same for `status --listen`.
const LONG_LOOK: Duration = Duration::from_millis(200);
/// Of the timeout of `--wait`. It is enough for the longest check for spent tickets.
const MAX_EXTENSION: Duration = Duration::from_secs(20 * 60);
/// Of `--wait` for tickets. It is enough for a purchase that has to be ordered again twice.
const MAX_PURCHASE: Duration = Duration::from_secs(90 * 60);
const BLOCKED: &str = "traffic is blocked until there is a tunnel; `nym-vpnc disconnect` lifts the block";

#[derive(Args)]
pub struct Connect {
    #[command(flatten)]
    waiting: Wait,
    /// Run in the foreground and print every change until Ctrl-C; not with the daemon
    #[arg(long, conflicts_with = "wait")]
    foreground: bool,
}

#[derive(Args)]
pub struct Wait {
    /// Wait until the tunnel is up or has failed
    #[arg(short, long)]
    wait: bool,
    /// Timeout for --wait; it begins after a wait for tickets that are on their way, and a check for spent ones can extend it
    #[arg(long, value_name = "SECONDS", default_value_t = 60, requires = "wait")]
    timeout: u32,
}

impl Connect {
    pub async fn run(self, context: Context, common: &Common) -> Result<()> {
        context.network()?;
        if context.settings.auto_buy {
            context.note(
                "auto-buy is on: tickets are bought from the wallet as needed; disable it with `nym-vpnc \
                     account auto-buy off`",
            );
        }
        if !context.has_device() && !context.settings.proxy.enabled {
            context.note("the proxy is disabled, so nothing can use the tunnel: run `nym-vpnc socks5 enable`");
        }
        if context.daemon.is_some() {
            if self.foreground {
                return Err(Error::because(
                    Exit::Usage,
                    "the daemon keeps the tunnel: follow it with `status --listen`",
                ));
            }
            // A failure leaves the firewall closed: whoever has asked for protection must not lose it unawares.
            return self.waiting.finish(&context, context.ask(Request::Connect).await?).await;
        }
        if self.foreground {
            return service::run(context).await;
        }
        let (running, is_new) = match context.tell().await? {
            Some(running) => (running, false),
            None => (start(&context.home, common).await?, true),
        };
        let done = self.waiting.finish(&context, Some(running)).await;
        // After a failure nothing stays behind that could spend tickets later.
        if done.is_err() && is_new {
            context.ask(Request::Disconnect).await?;
        }
        done
    }
}

impl Wait {
    async fn finish(&self, context: &Context, running: Option<Running>) -> Result<()> {
        let idle = || Error::because(Exit::Other, "there is no tunnel: make one with `nym-vpnc connect`");
        let mut running = running.ok_or_else(idle)?;
        if self.wait
            && let Err(error) = self.connected(context, &mut running).await
        {
            let is_blocked = is_blocked(context, &running.status);
            return Err(if is_blocked {
                Error::because(error.exit(), format_args!("{error}; {BLOCKED}"))
            } else {
                error
            });
        }
        show(context, Some(&running)).await;
        if !matches!(running.status.state, State::Connected { .. }) {
            context.note("there is no tunnel yet: check progress with `nym-vpnc status`");
        }
        Ok(())
    }

    async fn connected(&self, context: &Context, running: &mut Running) -> Result<()> {
        let (mut expiry, mut last) = (std::pin::pin!(self.expiry(&context.home)), None);
        let purchase_deadline = Instant::now() + MAX_PURCHASE;
        loop {
            match running.status.state.clone() {
                State::Connected { .. } => return Ok(()),
                State::Error { reason, exit_code } => return Err(Error::Reported { reason, exit_code }),
                State::Disconnected => {
                    return Err(std::io::Error::other("disconnected while waiting for the tunnel").into());
                }
                State::Waiting { reason } => {
                    tracing::warn!("trying again: {reason}");
                    last = Some(reason);
                }
                State::Connecting { step: Step::AwaitingTickets, .. } => {
                    Account::ready_by(&context.home).await.into_iter().for_each(|at| context.note(on_their_way(at)));
                    let Ok(next) = timeout_at(purchase_deadline, running.next()).await else { break };
                    next?;
                    expiry.set(self.expiry(&context.home));
                    continue;
                }
                State::Connecting { .. } => {}
            }
            tokio::select! {
                biased;
                next = running.next() => next?,
                () = &mut expiry => break,
            }
        }
        let last = last.as_deref().unwrap_or("try a longer --timeout");
        Err(Error::Reported {
            reason: format!("no tunnel within {} s: {last}", self.timeout),
            exit_code: Exit::Node.number(),
        })
    }

    /// Returns when the time is up.
    async fn expiry(&self, home: &Home) {
        sleep(Duration::from_secs(self.timeout.into())).await;
        let (began, is_checking) = (Instant::now(), || Sessions::load(home).is_ok_and(|sessions| sessions.is_checking));
        while began.elapsed() < MAX_EXTENSION && is_checking() {
            sleep(Duration::from_secs(self.timeout.into()).max(LONG_LOOK)).await;
        }
    }
}

pub async fn reconnect(context: &Context, wait: &Wait) -> Result<()> {
    wait.finish(context, context.ask(Request::Reconnect).await?).await
}

pub async fn status(context: &Context, listen: bool) -> Result<()> {
    let mut running = context.ask(Request::Status).await?;
    show(context, running.as_ref()).await;
    // A client that ends in good order takes its socket away.
    if running.is_none() && context.home.path(SOCKET).exists() {
        context.note(format_args!("the last client was killed; its log is {}", context.home.path(LOG).display()));
    }
    if !listen {
        return Ok(());
    }
    running = running.or(context.daemon.as_ref().map(Running::of_daemon));
    let mut running = loop {
        if let Some(running) = running {
            break running;
        }
        sleep(LONG_LOOK).await;
        running = context.ask(Request::Status).await?;
        if running.is_some() {
            show(context, running.as_ref()).await;
        }
    };
    while context.daemon.is_some() || running.status.state != State::Disconnected {
        running.next().await?;
        show(context, Some(&running)).await;
    }
    Ok(())
}

pub async fn disconnect(context: &Context) -> Result<()> {
    show(context, context.ask(Request::Disconnect).await?.as_ref()).await;
    Ok(())
}

/// A status for people.
pub fn describe(context: &Context, status: &Status) -> String {
    let mut status = status.clone();
    // Nobody tells the balance there.
    let is_mixnet = context.home.options().is_ok_and(|options| !options.two_hop);
    let hops = if is_mixnet { [status.entry.take(), status.exit.take()] } else { [None, None] };
    let mut text = status.to_string();
    for (name, hop) in ["entry", "exit"].into_iter().zip(hops) {
        let Some(hop) = hop else { continue };
        text += &format!("\n{name:8} {} {}, mixnet", hop.country.as_deref().unwrap_or("??"), hop.identity);
        text.extend(hop.warning.map(|warning| format!("\nwarning  {warning}")));
    }
    if is_blocked(context, &status) {
        text += &format!("\n{BLOCKED}");
    }
    text
}

fn is_blocked(context: &Context, status: &Status) -> bool {
    let has_firewall = context.daemon.as_ref().is_some_and(|daemon| daemon.has_firewall.get());
    has_firewall && !matches!(status.state, State::Connected { .. })
}

async fn show(context: &Context, running: Option<&Running>) {
    let status = running.map_or_else(Status::default, |running| running.status.clone());
    let mut object = json!(status);
    object["pid"] = json!(running.and_then(Running::pid));
    object["blocked"] = json!(is_blocked(context, &status));
    let ready_by = Account::ready_by(&context.home).await;
    object["ready_by"] = json!(ready_by.map(format_time));
    let purchase = ready_by.map(|ready_by| format!("\n{}", on_their_way(ready_by)));
    context.output.print(describe(context, &status) + &purchase.unwrap_or_default(), &object);
}

/// Starts this program again, out of reach of the terminal's signals.
async fn start(home: &Home, common: &Common) -> Result<Running> {
    let log = home.path(LOG);
    let errors = owner_only().create(true).write(true).truncate(true).open(&log).map_err(failed("write", &log))?;
    let mut command = tokio::process::Command::new(std::env::current_exe()?);
    command.args(["connect", "--foreground", "--output", "json", "--folder"]).arg(home.path(""));
    command.args(common.log.iter().flat_map(|filter| ["--log", filter])).env_remove("MNEMONIC").current_dir("/");
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(errors).process_group(0).spawn()?;
    let (deadline, mut has_ended) = (Instant::now() + PATIENCE, false);
    while !has_ended && Instant::now() < deadline {
        sleep(LOOK).await;
        has_ended = child.try_wait()?.is_some();
        if let Some(running) = Running::ask(home, &Request::Status).await? {
            return Ok(running);
        }
    }
    let _ended = child.kill().await;
    let failure = std::fs::read_to_string(&log)?.lines().rev().find_map(|line| {
        let said: Value = serde_json::from_str(line).ok()?;
        Some(Error::Reported {
            reason: said["error"].as_str()?.to_owned(),
            exit_code: said["exit_code"].as_u64()?.try_into().ok()?,
        })
    });
    Err(failure
        .unwrap_or_else(|| std::io::Error::other(format!("the client failed to start: see {}", log.display())).into()))
}
