//! `connect`, `status` and `disconnect`.

use std::process::Stdio;
use std::time::Duration;

use clap::Args;
use nym_keyfiles::{failed, owner_only};
use nym_program::{Common, Exit};
use nym_vpnc::{Error, Home, Result, State, Status};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, timeout_at};

use crate::control::{PATIENCE, Request, Running, SOCKET};
use crate::{Context, service};

const LOG: &str = "nym-vpnc.log";
/// Between two looks whether the process in the background answers.
const LOOK: Duration = Duration::from_millis(10);

#[derive(Args)]
pub struct Connect {
    /// Wait until the tunnel is up or has failed
    #[arg(short, long)]
    wait: bool,
    /// Timeout for --wait
    #[arg(long, value_name = "SECONDS", default_value_t = 60, requires = "wait")]
    timeout: u32,
    /// Run in the foreground and print every change until Ctrl-C
    #[arg(long, conflicts_with = "wait")]
    foreground: bool,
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
        if self.foreground {
            return service::run(context).await;
        }
        let (mut running, is_new) = match context.tell().await? {
            Some(running) => (running, false),
            None => (start(&context.home, common).await?, true),
        };
        if self.wait
            && let Err(error) = self.connected(&mut running).await
        {
            // After a failure nothing stays behind that could spend tickets later.
            if is_new {
                Running::ask(&context.home, &Request::Disconnect).await?;
            }
            return Err(error);
        }
        show(&context, Some(&running));
        if !matches!(running.status.state, State::Connected { .. }) {
            context.note("there is no tunnel yet: check progress with `nym-vpnc status`");
        }
        Ok(())
    }

    async fn connected(&self, running: &mut Running) -> Result<()> {
        let (deadline, mut last) = (Instant::now() + Duration::from_secs(self.timeout.into()), None);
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
                State::Connecting { .. } => {}
            }
            timeout_at(deadline, running.next()).await.map_err(|_| Error::Reported {
                reason: format!(
                    "no tunnel within {} s: {}",
                    self.timeout,
                    last.as_deref().unwrap_or("try a longer --timeout")
                ),
                exit_code: Exit::Node.number(),
            })??;
        }
    }
}

pub async fn status(context: &Context, listen: bool) -> Result<()> {
    let mut running = Running::ask(&context.home, &Request::Status).await?;
    show(context, running.as_ref());
    // A client that ends in good order takes its socket away.
    if running.is_none() && context.home.path(SOCKET).exists() {
        context.note(format_args!("the last client was killed; its log is {}", context.home.path(LOG).display()));
    }
    while let Some(running) = running.as_mut().filter(|running| listen && running.status.state != State::Disconnected) {
        running.next().await?;
        show(context, Some(running));
    }
    Ok(())
}

pub async fn disconnect(context: &Context) -> Result<()> {
    show(context, Running::ask(&context.home, &Request::Disconnect).await?.as_ref());
    Ok(())
}

fn show(context: &Context, running: Option<&Running>) {
    let status = running.map_or_else(Status::default, |running| running.status.clone());
    let mut object = json!(status);
    object["pid"] = json!(running.and_then(Running::pid));
    context.output.print(status, &object);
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
