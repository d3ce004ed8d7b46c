//! The gateway's end of a session.

use libcrux_psq::handshake::types::DHPublicKey;
use tokio::io::{AsyncRead, AsyncWrite};

use super::carrier::{read, write};
use super::registration::{FOR_MIXNET, refusal_for_mixnet};
use super::session::{Kind, Session};
use super::{Answer, Carrier, Forward, Keys, Request, Role, Version, kkt, psq};
use crate::{Error, PublicKey, Refusal, Result, in_time};

/// A session with a client.
pub struct Server<S> {
    stream: S,
    session: Session,
    role: Role,
    client: DHPublicKey,
    /// Messages that were passed to an exit.
    relayed: usize,
}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Server<S> {
    /// Shakes hands. Who does not know the gateway's public key gets not a byte.
    ///
    /// # Errors
    /// For anything but a client's handshake with ML-KEM-768 in time.
    pub async fn accept(mut stream: S, keys: &Keys) -> Result<Self> {
        in_time(async move {
            let head = read(&mut stream, Some(kkt::HEAD_LEN)).await?;
            let version = kkt::version_of(keys, &head)?;
            let rest = read(&mut stream, Some(kkt::request_len(version) - kkt::HEAD_LEN)).await?;
            let (wish, response) = kkt::answer(version, keys, &head, &rest)?;
            let request = stream.exchange(&response, Some(psq::REQUEST_LEN)).await?;
            let (session, client, response) = psq::respond(version, keys, &request, &wish.seed)?;
            write(&mut stream, &response).await?;
            Ok(Self { stream, session, role: wish.role, client, relayed: 0 })
        })
        .await
    }

    /// What the client wants this gateway to be.
    pub fn role(&self) -> Role {
        self.role
    }

    /// Whether the requests of this session come from the owner of this key. The handshake alone may be a recording.
    pub fn proves(&self, key: &PublicKey) -> bool {
        self.client.as_ref() == key.as_bytes()
    }

    /// The next request.
    ///
    /// # Errors
    /// If none comes in time. A registration that is authentic but cannot be read or served has been told so.
    pub async fn receive(&mut self) -> Result<Request> {
        let packet = in_time(read(&mut self.stream, None)).await?;
        let (kind, content) = self.session.open(&packet)?;
        if kind == Kind::Forward {
            return Forward::from_bytes(&content).map(Request::Forward);
        }
        if content.first() == Some(&FOR_MIXNET) {
            let reason = "clients of the mixnet register on the websocket";
            self.send(kind, &refusal_for_mixnet(self.session.version, reason)).await?;
            return Err(Error::Unsupported(reason.into()));
        }
        let request = Request::from_bytes(&content);
        if let Err(error) = &request {
            self.answer(Answer::Refused(Refusal::Other(error.to_string()))).await?;
        }
        request
    }

    /// Answers [`Request::Begin`] or [`Request::Finish`].
    ///
    /// # Errors
    /// If the client is gone or does not read.
    pub async fn answer(&mut self, answer: Answer) -> Result<()> {
        self.send(Kind::Registration, &answer.to_bytes()).await
    }

    /// Answers [`Request::Forward`] with what `exit`, a connection to its address, answers.
    ///
    /// # Errors
    /// If either of the two is gone, or the exit's answer is late or too long. If it has not the form of a registration's
    /// next step: any node can list an address, and an entry is no free proxy to that.
    pub async fn relay(&mut self, forward: &Forward, exit: &mut impl Carrier) -> Result<()> {
        let sizes = forward.answer_size.map(|size| (forward.bytes.len(), size));
        // The exit's version need not be this session's.
        let is_next_step = |version: Version| {
            let handshake = [(kkt::request_len(version), kkt::RESPONSE_LEN), (psq::REQUEST_LEN, psq::RESPONSE_LEN)];
            sizes == handshake.get(self.relayed).copied()
        };
        if !is_next_step(Version::V1) && !is_next_step(Version::V2) {
            return Err(Error::malformed("it is not a registration message"));
        }
        self.relayed += 1;
        let answer = in_time(exit.exchange(&forward.bytes, forward.answer_size)).await?;
        self.send(Kind::Forward, &answer).await
    }

    async fn send(&mut self, kind: Kind, content: &[u8]) -> Result<()> {
        in_time(write(&mut self.stream, &self.session.seal(kind, content)?)).await
    }
}
