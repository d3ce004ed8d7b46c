//! What every command works with.

use std::cell::Cell;
use std::fmt::Display;
use std::io::{self, Write};
use std::path::PathBuf;
use std::rc::Rc;

use nym_files::Secret;
use nym_network::{Network, NetworkChoice, NetworkError};
use nym_program::{Exit, Format};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::{mpsc, oneshot, watch};

use super::control::{Request, Running};
use super::remote::Reply;
use crate::options::Options;
use crate::{Account, Error, Home, Result, Settings, Status, access};

pub(crate) struct Context {
    pub(crate) home: Home,
    pub(crate) settings: Settings,
    pub(crate) output: Output,
    pub(crate) given: Given,
    /// Only in the daemon's process.
    pub(crate) daemon: Option<Daemon>,
}

/// Where results and notes go.
pub(crate) enum Output {
    Terminal(Format),
    Caller(mpsc::Sender<Reply>),
}

/// What `nym-vpnc` has read for a command from its standard input and its files.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Given {
    pub(crate) mnemonic: Option<Secret>,
    pub(crate) env_text: Option<String>,
    pub(crate) blocklist: Option<String>,
    /// Whether `--now` or its variable is set.
    pub(crate) is_at_once: bool,
    /// Its working directory.
    pub(crate) directory: PathBuf,
}

/// The daemon as a command finds it.
#[derive(Clone)]
pub(crate) struct Daemon {
    pub(crate) requests: mpsc::Sender<(Request, oneshot::Sender<Result<()>>)>,
    pub(crate) status: watch::Receiver<Status>,
    pub(crate) has_device: bool,
    pub(crate) has_firewall: Rc<Cell<bool>>,
    pub(crate) is_caller_root: bool,
}

impl Context {
    /// Fails for other callers of the daemon.
    pub(crate) fn require_root(&self) -> Result<()> {
        if self.daemon.as_ref().is_some_and(|daemon| !daemon.is_caller_root) {
            return Err(Error::because(Exit::Other, "only root may do this: use sudo"));
        }
        Ok(())
    }

    pub(crate) fn network(&self) -> Result<Network> {
        network(&self.home, &self.settings)
    }

    pub(crate) async fn account(&self) -> Result<Account> {
        Account::open(self.home.clone(), self.network()?).await
    }

    pub(crate) fn has_device(&self) -> bool {
        self.daemon.as_ref().is_some_and(|daemon| daemon.has_device)
    }

    /// Tells a person something beside the result.
    pub(crate) fn note(&self, text: impl Display) {
        self.output.send(Reply::Note(text.to_string()));
    }

    /// Has a running client take the settings, and stores them unless it cannot. Says whether one runs.
    pub(crate) async fn apply(&self) -> Result<bool> {
        let is_running = self.tell().await?.is_some();
        self.home.replace(&self.settings).await?;
        Ok(is_running)
    }

    /// Stores a change of the options, and has a running client take it.
    pub(crate) async fn change(&self, change: impl FnOnce(&mut Options)) -> Result<Options> {
        let options = self.home.change_options(change).await?;
        self.tell().await?;
        Ok(options)
    }

    /// A running client that has no tunnel tries again at once.
    pub(crate) async fn tell(&self) -> Result<Option<Running>> {
        self.ask(Request::Configure(Box::new(self.settings.clone()))).await
    }

    /// `None` if no tunnel is wanted.
    pub(crate) async fn ask(&self, request: Request) -> Result<Option<Running>> {
        match &self.daemon {
            Some(daemon) => Running::ask_daemon(daemon, request).await,
            None => Running::ask(&self.home, &request).await,
        }
    }
}

impl Output {
    pub(crate) fn print(&self, text: impl Display, json: &Value) {
        self.send(Reply::Result { text: text.to_string(), json: json.clone() });
    }

    pub(crate) fn send(&self, reply: Reply) {
        match (self, reply) {
            (Self::Terminal(format), Reply::Result { text, json }) => format.print(text, &json),
            (Self::Terminal(Format::Text), Reply::Note(text)) => {
                let _closed = writeln!(io::stderr(), "{}", nym_files::escape_lines(&text));
            }
            (Self::Terminal(_), _) => {}
            // A caller that does not read is dropped before the queue is full.
            (Self::Caller(replies), reply) => drop(replies.try_send(reply)),
        }
    }
}

/// The folder's network. From now on this process reaches it as the folder's options say.
pub(crate) fn network(home: &Home, settings: &Settings) -> Result<Network> {
    let Settings { env_file, network, .. } = settings.clone();
    let network = match (NetworkChoice { env_file, network, ..NetworkChoice::default() })
        .resolve(&nym_io::environment::variables())
    {
        Err(NetworkError::NotChosen) => return Err(Error::NoNetwork),
        network => network?,
    };
    access::configure(home, &network, &home.options()?)?;
    Ok(network)
}
