//! Names, asked through the tunnel and nowhere else (RFC 1035).

mod message;
pub(crate) mod query;

use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use message::Answer;
pub use message::Question;
pub use query::Query;
use rand::Rng;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use crate::Stack;
use crate::stack::reachable;

const ASK_AGAIN: Duration = Duration::from_secs(3);
const MOST_ALIASES: usize = 8;

/// Whom to ask. The exit reads questions and can forge answers: only TLS tells who is at an address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resolver {
    /// The next one is asked when one fails or is silent. By default 8.8.8.8 and 1.1.1.1, as published clients have them.
    pub servers: Vec<SocketAddr>,
    /// For each of them.
    pub timeout: Duration,
}

/// Which addresses are asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Family {
    /// Records of type A.
    V4,
    /// Records of type AAAA.
    V6,
}

/// What a name stands for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resolved {
    /// One at least.
    pub addresses: Vec<IpAddr>,
    /// How long they may be kept.
    pub ttl: Duration,
}

impl Default for Resolver {
    fn default() -> Self {
        Self { servers: vec![([8, 8, 8, 8], 53).into(), ([1, 1, 1, 1], 53).into()], timeout: Duration::from_secs(10) }
    }
}

impl Resolver {
    /// The IPv4 addresses of a host, or else those of IPv6. An address, also in brackets, comes back as it is.
    ///
    /// # Errors
    /// Those of [`Self::lookup`].
    pub async fn resolve(&self, stack: &Stack, host: &str) -> io::Result<Resolved> {
        if let Ok(address) = host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(host).parse() {
            return Ok(Resolved { addresses: vec![address], ttl: Duration::ZERO });
        }
        match self.lookup(stack, host, Family::V4).await {
            Err(error) if error.kind() == ErrorKind::NotFound => self.lookup(stack, host, Family::V6).await,
            result => result,
        }
    }

    /// The addresses of one family, by way of at most eight aliases.
    ///
    /// # Errors
    /// `InvalidInput` for what is no name, `NotFound` for one without such addresses, else the last server's failure.
    pub async fn lookup(&self, stack: &Stack, name: &str, family: Family) -> io::Result<Resolved> {
        let mut failure = io::Error::new(ErrorKind::InvalidInput, "no DNS server is configured");
        for &server in &self.servers {
            let question = Question::new(stack.0.lock().rng.r#gen(), name, family)?;
            failure = match stack.within(self.timeout, follow(stack, server, question)).await {
                Some(Ok(Some(resolved))) => return Ok(resolved),
                Some(Ok(None)) => return Err(io::Error::new(ErrorKind::NotFound, format!("{name} has no address"))),
                Some(Err(error)) => error,
                None => io::Error::new(ErrorKind::TimedOut, format!("the DNS server {server} does not answer")),
            };
        }
        Err(failure)
    }
}

async fn follow(stack: &Stack, server: SocketAddr, mut question: Question) -> io::Result<Option<Resolved>> {
    let fault = |what| io::Error::new(ErrorKind::InvalidData, format!("the DNS server {server} {what}"));
    let (mut answer, mut ttl) = (Answer::default(), u32::MAX);
    for _ in 0..=MOST_ALIASES {
        // Most servers send an alias together with what it stands for.
        if !answer.knows(&question.name) {
            answer = ask(stack, reachable(server)?, &question).await?;
            if answer.truncated {
                answer =
                    ask_by_tcp(stack, server, &question).await?.ok_or_else(|| fault("sent a malformed response"))?;
            }
            if answer.failed {
                return Err(fault("failed or refused the query"));
            }
            ttl = ttl.min(answer.ttl);
        }
        if let Some(addresses) = answer.addresses.remove(&question.name) {
            return Ok(Some(Resolved { addresses, ttl: Duration::from_secs(ttl.into()) }));
        }
        let Some(meant) = answer.aliases.get(&question.name) else { return Ok(None) };
        question.name.clone_from(meant);
    }
    Err(fault("returned too long a CNAME chain"))
}

async fn ask(stack: &Stack, server: SocketAddr, question: &Question) -> io::Result<Answer> {
    let (socket, mut buffer) = (stack.udp_socket(0)?, vec![0; 1500]);
    loop {
        socket.send_to(&question.to_bytes(), server).await?;
        while let Some(received) = stack.within(ASK_AGAIN, socket.recv_from(&mut buffer)).await {
            let (len, sender) = match received {
                // Too long for an answer to this question, and anybody can send that.
                Err(error) if error.kind() == io::ErrorKind::InvalidData => continue,
                received => received?,
            };
            if let Some(answer) = question.read_answer(&buffer[..len]).filter(|_| sender == server) {
                return Ok(answer);
            }
        }
    }
}

async fn ask_by_tcp(stack: &Stack, server: SocketAddr, question: &Question) -> io::Result<Option<Answer>> {
    let mut stream = stack.tcp_connect(server).await?;
    write_message(&mut stream, &question.to_bytes()).await?;
    Ok(question.read_answer(&read_message(&mut stream).await?).filter(|answer| !answer.truncated))
}

/// Writes a message as it goes over TCP: after its length.
///
/// # Errors
/// Those of the stream, and for a message of 64 KiB or more.
pub async fn write_message(stream: &mut (impl AsyncWrite + Unpin), message: &[u8]) -> io::Result<()> {
    let len = u16::try_from(message.len()).map_err(io::Error::other)?;
    stream.write_all(&[&len.to_be_bytes(), message].concat()).await
}

/// Reads what [`write_message`] has written.
///
/// # Errors
/// Those of the stream.
pub async fn read_message(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Vec<u8>> {
    let mut message = vec![0; stream.read_u16().await?.into()];
    stream.read_exact(&mut message).await?;
    Ok(message)
}
