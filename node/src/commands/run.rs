//! `nym-node run`.

mod plan;
mod start;

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use clap::Args;
use nym_files::{FileLock, folder_of};
use nym_program::Format;

use self::plan::{Action, FolderState, Plan, Request};
use self::start::Start;
use super::Instance;
use super::arguments::Arguments;
use super::bonding::Terms;
use super::ignored::Ignored;
use super::network::NetworkArguments;
use super::payment::needs_credential;
use super::start_checks::{self, LOCK_FILE};

/// What an operator is told who has not accepted the terms.
pub(super) const NO_TERMS: &str = "this node's score is 0 and it earns nothing until it runs with --accept-operator-terms-and-conditions; add \
     --write-changes to save the setting";

/// What an operator is told whose gateway has no network.
pub(super) const NO_TICKETS: &str =
    "no network is named, so this gateway takes no tickets: pass --config-env-file or --network";

#[derive(Debug, Args)]
pub(super) struct Run {
    #[command(flatten)]
    instance: Instance,
    #[command(flatten)]
    arguments: Arguments,
    #[command(flatten)]
    terms: Terms,
    /// Create the keys and configuration, print the bonding command and exit
    #[arg(long, env = "NYMNODE_INIT_ONLY")]
    pub(super) init_only: bool,
    /// Fail if the node has not been initialised
    #[arg(long, env = "NYMNODE_DENY_INIT")]
    deny_init: bool,
    /// Save these options to config.toml and description.toml, keeping their comments and other keys
    #[arg(short, long, env = "NYMNODE_WRITE_CONFIG_CHANGES")]
    write_changes: bool,
    /// Write the bonding information to this file as JSON
    #[arg(long, env = "NYMNODE_BONDING_INFORMATION_OUTPUT", value_name = "FILE")]
    bonding_information_output: Option<PathBuf>,
    /// Exit when standard input is closed
    #[arg(long)]
    until_stdin_ends: bool,
    #[command(flatten)]
    ignored: Ignored,
}

impl Run {
    pub(super) async fn run(self, choice: &NetworkArguments, output: Format) -> anyhow::Result<()> {
        for name in self.ignored.0 {
            tracing::warn!("{name} has no effect: this node does not implement that feature");
        }
        let (data, file) = (self.instance.data()?, self.instance.config_file()?);
        start_checks::before_start(&data, &file, self.init_only, self.deny_init)?;
        let stored = self.instance.stored_settings()?;
        let request = Request {
            init_only: self.init_only,
            deny_init: self.deny_init,
            write_changes: self.write_changes,
            has_mnemonic: self.arguments.mnemonic.is_some(),
        };
        let plan =
            Plan::new(request, FolderState { has_config: file.exists(), needs_credential: needs_credential(&stored) });
        ensure!(
            plan.action != Action::Refuse,
            "there is no node in {}, and --deny-init prevents creating one",
            folder_of(&data).display()
        );
        if plan.checks_host {
            self.arguments.check_host().unwrap_or_else(|error| error.exit());
        }
        if plan.action != Action::Create {
            start_checks::check_identity(&stored, &file, self.deny_init)?;
        }
        if plan.serves {
            // First, because the exits' limits follow from it.
            nym_server::open_files::raise(nym_node::health::OPEN_FILES);
        }
        let start = Start::check(plan, data, file, stored, self.arguments, &self.terms, choice)?;
        let opened = start.write()?;
        if let Some(file) = &self.bonding_information_output {
            start.write_bonding_information(file)?;
        }
        start.report(&opened, choice, output).await?;
        start.serve(opened, self.until_stdin_ends, output).await
    }
}

/// Two nodes with the same keys would take each other's packets.
pub(super) fn lock(data: &Path) -> anyhow::Result<FileLock> {
    FileLock::try_new(&data.join(LOCK_FILE))?.with_context(|| {
        format!("another nym-node is using {}: stop it, or choose another --id or --folder", data.display())
    })
}

pub(super) fn is_public(ip: IpAddr) -> bool {
    nym_topology::is_allowed(ip, false)
}
