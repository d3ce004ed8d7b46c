//! HTTP inside a tunnel, by which a peer reads its balance and adds to it (5.7). A refusal is status 400 with the text of a
//! [`Refusal`].

use std::io;

use http_body_util::{BodyExt, Limited};
use hyper::{StatusCode, header};
use hyper_util::rt::TokioIo;
use nym_ecash::BandwidthCredential;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncRead, AsyncWrite};

use crate::encoding::{MAX_MESSAGE, decode, encode, ticket_of};
use crate::{Error, Refusal, Result, Ticket, in_time};

/// `GET`: answers [`VERSION`].
pub const VERSION_PATH: &str = "/v1/bandwidth/version";
/// `POST` of [`Question::Available`].
pub const AVAILABLE_PATH: &str = "/v1/bandwidth/available";
/// `POST` of [`Question::TopUp`].
pub const TOP_UP_PATH: &str = "/v1/bandwidth/topup";
/// `POST` of [`Question::UpgradeMode`].
pub const UPGRADE_MODE_PATH: &str = "/v1/network/upgrade-mode-check";
/// The newest [`Version`].
pub const VERSION: u8 = 2;
/// Of a body, in which a byte takes three digits and a comma.
pub const MAX_BODY: usize = 4 * MAX_MESSAGE;

/// A peer's request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// Of the answer, too.
    pub version: Version,
    /// What it asks.
    pub question: Question,
}

/// Of the messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Version {
    /// Knows no upgrade mode.
    V1,
    /// Does.
    V2,
}

/// What a peer asks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Question {
    /// For its balance.
    Available,
    /// To add to it.
    TopUp(Box<Ticket>),
    /// Whether the network is in upgrade mode, which ours never are.
    UpgradeMode,
}

/// The body of requests and answers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Envelope {
    version: Version,
    inner: Vec<u8>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
enum Topic {
    Available,
    TopUp,
    UpgradeMode,
}

impl Request {
    /// Reads a body.
    ///
    /// # Errors
    /// For tokens in place of tickets, and bytes that are no request.
    pub fn from_json(body: &[u8]) -> Result<Self> {
        let Envelope { version, inner } = Envelope::from_json(body)?;
        let (topic, content): (Topic, &[u8]) = decode(&inner)?;
        let question = match (topic, version) {
            (Topic::Available, _) => Question::Available,
            (Topic::TopUp, Version::V1) => Question::TopUp(decode(content)?),
            (Topic::TopUp, Version::V2) => Question::TopUp(ticket_of(decode(content)?)?),
            (Topic::UpgradeMode, _) => Question::UpgradeMode,
        };
        Ok(Self { version, question })
    }

    /// The answer for a peer that now has so many bytes left.
    pub fn answer(&self, available: u64) -> Envelope {
        let (available, upgrade_mode) = (i64::try_from(available).unwrap_or(i64::MAX), false);
        let topic = match self.question {
            Question::Available => Topic::Available,
            Question::TopUp(_) => Topic::TopUp,
            Question::UpgradeMode => return Envelope::new(self.version, Topic::UpgradeMode, &upgrade_mode),
        };
        match self.version {
            Version::V1 => Envelope::new(self.version, topic, &available),
            Version::V2 => Envelope::new(self.version, topic, &(available, upgrade_mode)),
        }
    }
}

impl Envelope {
    fn new(version: Version, topic: Topic, content: &impl Serialize) -> Self {
        Self { version, inner: encode(&(topic, encode(content))) }
    }

    fn from_json(body: &[u8]) -> Result<Self> {
        if body.len() > MAX_BODY {
            return Err(Error::malformed(format_args!("it has more than {MAX_BODY} bytes")));
        }
        serde_json::from_slice(body).map_err(Error::malformed)
    }
}

/// Asks on a fresh connection to the service how many bytes are left.
///
/// # Errors
/// If the gateway refuses or does not answer.
pub async fn available(stream: impl AsyncRead + AsyncWrite + Unpin) -> Result<u64> {
    ask(stream, AVAILABLE_PATH, Topic::Available, ()).await
}

/// Pays on a fresh connection to the service, and returns how many bytes are left then.
///
/// # Errors
/// If the gateway refuses or does not answer.
pub async fn top_up(stream: impl AsyncRead + AsyncWrite + Unpin, ticket: &Ticket) -> Result<u64> {
    ask(stream, TOP_UP_PATH, Topic::TopUp, BandwidthCredential::ZkNym(Box::new(ticket.clone()))).await
}

async fn ask(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    path: &str,
    topic: Topic,
    content: impl Serialize,
) -> Result<u64> {
    let body = serde_json::to_string(&Envelope::new(Version::V2, topic, &content)).map_err(Error::malformed)?;
    let answer = Envelope::from_json(&in_time(post(stream, path, body)).await?)?;
    let (answered, content): (Topic, &[u8]) = decode(&answer.inner)?;
    if (answer.version, answered) != (Version::V2, topic) {
        return Err(Error::malformed("the response does not match the request"));
    }
    // Published gateways let a peer run into debt.
    decode::<(i64, bool)>(content).map(|(available, _)| u64::try_from(available).unwrap_or(0))
}

async fn post(stream: impl AsyncRead + AsyncWrite + Unpin, path: &str, body: String) -> Result<Vec<u8>> {
    let request = hyper::Request::post(path)
        .header(header::HOST, "10.1.0.1")
        .header(header::CONTENT_TYPE, "application/json")
        .header(header::CONNECTION, "close")
        .body(body)
        .map_err(Error::malformed)?;
    let (mut sender, connection) =
        hyper::client::conn::http1::handshake(TokioIo::new(stream)).await.map_err(io::Error::other)?;
    // What goes wrong with the connection reaches the response.
    let drive = async move {
        let _ = connection.await;
        std::future::pending().await
    };
    let exchange = async { read(sender.send_request(request).await.map_err(io::Error::other)?).await };
    tokio::select! {
        body = exchange => body,
        never = drive => never,
    }
}

async fn read(response: hyper::Response<hyper::body::Incoming>) -> Result<Vec<u8>> {
    let status = response.status();
    let body = Limited::new(response.into_body(), MAX_BODY).collect().await.map_err(io::Error::other)?.to_bytes();
    match status {
        StatusCode::OK => Ok(body.to_vec()),
        StatusCode::BAD_REQUEST => Err(Error::Refused(Refusal::from(&*String::from_utf8_lossy(&body)))),
        _ => Err(Error::malformed(format_args!("its status is {status}"))),
    }
}
