//! What commands and the running client say to each other on a socket in its folder: a line of JSON with a request, then one
//! for every status.

use std::io::{self, ErrorKind};
use std::time::Duration;

use nym_files::failed;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;
use tokio::sync::{oneshot, watch};
use tokio::time::timeout;
use zeroize::Zeroizing;

use super::context::Daemon;
use crate::{Error, Home, Result, Settings, State, Status};

pub(crate) const SOCKET: &str = "control.sock";
/// For the other side.
pub const PATIENCE: Duration = Duration::from_secs(30);
pub const LONGEST_LINE: u64 = 1 << 20;

#[derive(Serialize, Deserialize)]
pub enum Request {
    Status,
    Configure(Box<Settings>),
    Disconnect,
    Reconnect,
    /// Only a daemon takes these two: other clients are started, or have to be stopped.
    Connect,
    Pardon,
}

/// A status, or the sentence of an error and its exit code.
pub type Answer = Result<Status, (String, u8)>;

/// Either end.
pub struct Line(pub BufReader<UnixStream>);

/// The client that runs in a folder.
pub struct Running {
    news: News,
    /// The last that it has told.
    pub status: Status,
}

enum News {
    Process(Line),
    Daemon(watch::Receiver<Status>),
}

impl Line {
    pub async fn send(&mut self, message: &impl Serialize) -> io::Result<()> {
        let text = Zeroizing::new(serde_json::to_string(message)? + "\n");
        timeout(PATIENCE, self.0.write_all(text.as_bytes())).await?
    }

    /// `None` once the other side has gone.
    pub async fn receive<T: DeserializeOwned>(&mut self, longest: u64) -> io::Result<Option<T>> {
        let mut text = Zeroizing::new(String::new());
        match (&mut self.0).take(longest).read_line(&mut text).await {
            Ok(0) | Err(_) => Ok(None),
            Ok(_) => Ok(Some(serde_json::from_str(&text)?)),
        }
    }
}

impl Running {
    /// `None` if there is none.
    pub async fn ask(home: &Home, request: &Request) -> Result<Option<Self>> {
        let socket = home.path(SOCKET);
        let stream = match UnixStream::connect(&socket).await {
            Err(error)
                if !socket.exists() || matches!(error.kind(), ErrorKind::NotFound | ErrorKind::ConnectionRefused) =>
            {
                return Ok(None);
            }
            stream => stream.map_err(failed("connect to", &socket))?,
        };
        let mut line = Line(BufReader::new(stream));
        // One that is just ending takes nothing any more, which the missing answer shows.
        let _ended = line.send(request).await;
        let mut running = Self { news: News::Process(line), status: Status::default() };
        let silent = |_| failed("get an answer at", &socket)(ErrorKind::TimedOut.into());
        timeout(PATIENCE, running.next()).await.map_err(silent)??;
        Ok((running.status.state != State::Disconnected).then_some(running))
    }

    /// The same in the daemon's process.
    pub(crate) async fn ask_daemon(daemon: &Daemon, request: Request) -> Result<Option<Self>> {
        let (answer, answered) = oneshot::channel();
        daemon.requests.send((request, answer)).await.map_err(|_| stopping())?;
        answered.await.map_err(|_| stopping())??;
        Ok(Some(Self::of_daemon(daemon)).filter(|running| running.status.state != State::Disconnected))
    }

    /// Follows a daemon, also while it is disconnected.
    pub(crate) fn of_daemon(daemon: &Daemon) -> Self {
        let mut news = daemon.status.clone();
        let status = news.borrow_and_update().clone();
        Self { news: News::Daemon(news), status }
    }

    /// Waits for the next status.
    pub async fn next(&mut self) -> Result<()> {
        self.status = match &mut self.news {
            News::Process(line) => {
                let answer = line.receive::<Answer>(LONGEST_LINE).await?.transpose();
                answer.map_err(|(reason, exit_code)| Error::Reported { reason, exit_code })?.unwrap_or_default()
            }
            News::Daemon(news) => {
                news.changed().await.map_err(|_| stopping())?;
                news.borrow_and_update().clone()
            }
        };
        Ok(())
    }

    /// The number of its process.
    pub fn pid(&self) -> Option<i32> {
        match &self.news {
            News::Process(line) => line.0.get_ref().peer_cred().ok()?.pid(),
            News::Daemon(_) => std::process::id().try_into().ok(),
        }
    }
}

fn stopping() -> Error {
    io::Error::other("nym-vpnd is stopping").into()
}
