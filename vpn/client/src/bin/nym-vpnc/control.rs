//! What commands and the running client say to each other on a socket in its folder: a line of JSON with a request, then one
//! for every status.

use std::io::{self, ErrorKind};
use std::time::Duration;

use nym_keyfiles::failed;
use nym_vpnc::{Error, Home, Result, Settings, State, Status};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;
use tokio::time::timeout;

pub const SOCKET: &str = "control.sock";
/// For the other side.
pub const PATIENCE: Duration = Duration::from_secs(30);
const LONGEST_LINE: u64 = 1 << 20;

#[derive(Serialize, Deserialize)]
pub enum Request {
    Status,
    Configure(Box<Settings>),
    Disconnect,
}

/// A status, or the sentence of an error and its exit code.
pub type Answer = Result<Status, (String, u8)>;

/// Either end.
pub struct Line(pub BufReader<UnixStream>);

/// The client that runs in a folder.
pub struct Running {
    line: Line,
    /// The last that it has told.
    pub status: Status,
}

impl Line {
    pub async fn send(&mut self, message: &impl Serialize) -> io::Result<()> {
        let text = serde_json::to_string(message)? + "\n";
        timeout(PATIENCE, self.0.write_all(text.as_bytes())).await?
    }

    /// `None` once the other side has gone.
    pub async fn receive<T: DeserializeOwned>(&mut self) -> io::Result<Option<T>> {
        let mut text = String::new();
        match (&mut self.0).take(LONGEST_LINE).read_line(&mut text).await {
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
        let mut running = Self { line: Line(BufReader::new(stream)), status: Status::default() };
        // One that is just ending takes nothing any more, which the missing answer shows.
        let _ended = running.line.send(request).await;
        let silent = |_| failed("get an answer at", &socket)(ErrorKind::TimedOut.into());
        timeout(PATIENCE, running.next()).await.map_err(silent)??;
        Ok((running.status.state != State::Disconnected).then_some(running))
    }

    /// Waits for the next status.
    pub async fn next(&mut self) -> Result<()> {
        let answer = self.line.receive::<Answer>().await?.transpose();
        self.status = answer.map_err(|(reason, exit_code)| Error::Reported { reason, exit_code })?.unwrap_or_default();
        Ok(())
    }

    /// The number of its process.
    pub fn pid(&self) -> Option<i32> {
        self.line.0.get_ref().peer_cred().ok()?.pid()
    }
}
