//! The command line.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::{Parser, Subcommand, value_parser};
use nym_network::{Network, NetworkChoice, variable};
use nym_program::{Common, Exit};
use nym_server::{
    OwnerGuard, ServerFolder, keep_spare_space, make_room_for_start, repair_ownership, undo_interrupted_restore,
};
use serde_json::json;

use crate::database::{self, Database};
use crate::error::Result;
use crate::http::backends::MOST_BOOKS;
use crate::service::{LOCK_FILE, OPEN_FILES};
use crate::start_checks::{FILES, PARTS, check_start, table};
use crate::{Config, Error, Service, backup, doctor};

/// Pays the deposits of ticketbooks, so that your users need no NYM and do not appear on the chain.
#[derive(Parser)]
#[command(name = "nym-credential-proxy", version = nym_program::VERSION)]
struct Cli {
    #[command(subcommand)]
    command: Command,
    /// Env file of the network
    #[arg(short, long, global = true, value_name = "FILE")]
    config_env_file: Option<PathBuf>,
    /// Built-in network: mainnet or sandbox
    #[arg(long, global = true, value_name = "NAME")]
    network: Option<String>,
    /// Folder for deposits, accounts and orders
    #[arg(
        long,
        global = true,
        value_name = "DIR",
        env = "NYM_CREDENTIAL_PROXY_FOLDER",
        default_value = "/var/lib/nym-credential-proxy"
    )]
    folder: PathBuf,
    #[command(flatten)]
    common: Common,
}

#[derive(Subcommand)]
enum Command {
    /// Serve until stopped
    Run(Config),
    /// Check the process, the disk, the URL, the wallet, the signers and the stock, without paying anything
    Doctor(Config),
    /// Make vouchers and print their codes, which cannot be shown again
    Voucher {
        /// Ticketbooks for each voucher
        #[arg(long, value_parser = value_parser!(u32).range(1..=i64::from(MOST_BOOKS)))]
        books: u32,
        /// Number of vouchers
        #[arg(long, default_value_t = 1, value_parser = value_parser!(u16).range(1..=10_000))]
        count: u16,
    },
    /// Write a copy of the database, also while the proxy runs
    Backup {
        /// A new file; it holds the keys of deposits
        file: PathBuf,
    },
    /// Make a backup the database of the stopped proxy
    Restore(backup::Restore),
}

/// The whole program.
#[tokio::main]
pub async fn main() -> ExitCode {
    let cli: Cli = nym_program::parse();
    match cli.command {
        Command::Run(_) => cli.common.start_service_log("warn,nym_credential_proxy=info"),
        _ => cli.common.start_log("warn"),
    }
    Box::pin(cli.run()).await.map_or_else(|error| cli.common.output.fail(&error, error.exit()), |()| ExitCode::SUCCESS)
}

impl Cli {
    async fn run(&self) -> Result<()> {
        let (output, _owner) = (self.common.output, OwnerGuard::new(&self.folder, &FILES));
        if matches!(self.folder.join(LOCK_FILE).try_exists(), Ok(false)) {
            tracing::warn!(
                "no proxy has run in {} yet: check --folder, unless it is new or restored",
                self.folder.display()
            );
        }
        let names_network = self.config_env_file.is_some() || self.network.is_some();
        if names_network && !matches!(self.command, Command::Run(_) | Command::Doctor(_)) {
            tracing::warn!("this command does not use --config-env-file or --network: --folder selects the proxy");
        }
        match &self.command {
            Command::Run(config) => self.serve(config.clone()).await?,
            Command::Doctor(config) => doctor::run(&self.folder, &self.network()?, config.clone(), output).await?,
            Command::Voucher { books, count } => {
                let codes = existing(&self.folder).await?.create_vouchers(*count, *books).await?;
                output.print(codes.join("\n"), &json!({"books": books, "codes": codes}));
            }
            Command::Backup { file } => {
                existing(&self.folder).await?.back_up(file).await?;
                table(&self.folder).log_others();
                output.print(format_args!("wrote {}", file.display()), &json!({"file": file.to_string_lossy()}));
            }
            Command::Restore(restore) => restore.run(&self.folder, output).await?,
        }
        Ok(())
    }

    async fn serve(&self, config: Config) -> Result<()> {
        let stop = nym_program::stop_signal().map_err(|error| Error::setup(Exit::Other, error))?;
        repair_ownership(&self.folder, &FILES);
        make_room_for_start(&self.folder);
        check_start(&self.folder)?;
        let mut network = self.network()?;
        nym_server::open_files::raise(OPEN_FILES);
        let service = Service::start(&self.folder, &network, config).await?;
        // An operator's own variables may be secrets.
        network.other_variables.clear();
        ServerFolder::new(&self.folder, None).save_network(&network.to_env_text());
        keep_spare_space(&self.folder);
        nym_program::notify_systemd();
        self.common.output.print(format_args!("serving {}", service.url()), &json!({"url": service.url()}));
        let failure = tokio::select! {
            () = stop => None,
            failure = service.failed() => Some(failure),
        };
        service.stop().await;
        match failure {
            Some(failure) => {
                Err(Error::setup(Exit::Other, format_args!("{failure}, so this proxy has stopped: its log says why")))
            }
            None => Ok(()),
        }
    }

    /// The one that is named, or else that of the environment, or else that of the last start.
    fn network(&self) -> Result<Network> {
        let variables = nym_io::environment::variables();
        let is_named = self.network.is_some() || variables.contains_key(variable::CONFIGURED);
        let saved = ServerFolder::new(&self.folder, None).saved_network().filter(|_| !is_named);
        let choice = NetworkChoice {
            env_file: self.config_env_file.clone().or(saved),
            network: self.network.clone(),
            ..NetworkChoice::default()
        };
        choice.resolve(&variables).map_err(|error| Error::setup(Exit::Network, error))
    }
}

/// Vouchers in a mistyped folder would be worthless.
async fn existing(folder: &Path) -> Result<Database> {
    undo_interrupted_restore(folder, PARTS)?;
    if let Err(error) = folder.join(database::FILE).metadata() {
        let advice = "pass its --folder, as the user that runs it";
        return Err(Error::setup(
            Exit::Input,
            format_args!("no proxy's database in {} ({error}): {advice}", folder.display()),
        ));
    }
    Database::open(folder).await
}
