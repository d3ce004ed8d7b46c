//! Shows the network's exit policy, and builds the message that changes it.

use clap::Args;
use nym_governance::{Message, USUAL_EXIT_PORTS};
use nyxd_client::network_monitors::contract::Ports;
use nyxd_client::network_monitors::contract::msg::ExecuteMsg;
use serde_json::json;

use crate::args::Ran;
use crate::output::Output;
use crate::{CliError, Session};

#[derive(Debug, Args)]
#[group(required = true, multiple = true)]
pub(in crate::args) struct PortChange {
    /// Ports to add, like 22,8000-8080; `usual` stands for those of a new network
    #[arg(long, value_name = "PORTS", value_parser = ports)]
    open: Vec<Ports>,
    /// Ports to remove, also from those of --open
    #[arg(long, value_name = "PORTS", value_parser = ports)]
    close: Vec<Ports>,
}

impl PortChange {
    /// It names only the ports that change, so that it cannot undo a proposal that is pending now.
    pub(super) async fn message(self, session: &Session) -> Result<Message, CliError> {
        let governance = session.governance()?;
        if !governance.takes_exit_policy().await? {
            let reason =
                "the monitors contract is too old for an exit policy: first pass `quorum propose migrate monitors`";
            return Err(CliError::Refused(reason.to_owned()));
        }
        let now = governance.exit_policy().await?.unwrap_or_default();
        let opened = self.open.iter().fold(now.clone(), |ports, more| ports.with(more));
        let wanted = self.close.iter().fold(opened, |ports, fewer| ports.without(fewer));
        let (open, close) = (wanted.without(&now), now.without(&wanted));
        if open.is_empty() && close.is_empty() {
            return Err(CliError::Refused(
                "this changes no port: `nym-cli quorum exit-policy` shows the list".to_owned(),
            ));
        }
        Ok(ExecuteMsg::UpdateExitPolicy { open: open.into(), close: close.into() }.into())
    }
}

pub(super) async fn show(session: &Session) -> Ran {
    let ports = session.governance()?.exit_policy().await?;
    let text = match &ports {
        None => "the chain has no exit policy: each exit uses its own, or the network's URL".to_owned(),
        Some(ports) if ports.is_empty() => "none".to_owned(),
        Some(ports) if ports.contains(25) => format!("{ports}\nexits refuse port 25 unless their operators allow it"),
        Some(ports) => ports.to_string(),
    };
    Ok(Output::json(&json!({ "ports": ports }))?.with_text(text))
}

fn ports(text: &str) -> Result<Ports, String> {
    text.replace("usual", USUAL_EXIT_PORTS).parse()
}
