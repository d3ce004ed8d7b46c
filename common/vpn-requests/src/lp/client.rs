//! The client's end of a session.

use std::net::SocketAddr;

use nym_ecash::BandwidthCredential;

use super::registration::WireRequest;
use super::session::{Kind, Session};
use super::{Answer, Carrier, Forward, PublicKeys, Role, Version, kkt, psq};
use crate::{Claim, Error, PublicKey, Registered, Result, StaticSecret, in_time};

/// A session with a gateway, for one WireGuard key.
pub struct Client<C> {
    carrier: C,
    session: Session,
    key: PublicKey,
}

/// The way to an exit through the session with an entry.
pub struct Through<'a, C> {
    entry: &'a mut Client<C>,
    exit: SocketAddr,
}

impl<C: Carrier> Client<C> {
    /// Shakes hands in version 1, which every gateway accepts.
    ///
    /// # Errors
    /// As [`Self::connect_in`].
    pub async fn connect(carrier: C, gateway: &PublicKeys, role: Role, wireguard: &StaticSecret) -> Result<Self> {
        Self::connect_in(Version::V1, carrier, gateway, role, wireguard).await
    }

    /// Shakes hands. The WireGuard key is the client's key of the handshake as well, which proves it to the gateway.
    ///
    /// # Errors
    /// If the other side is not the owner of these keys, or does not answer. If it lacks the version, it closes the connection.
    pub async fn connect_in(
        version: Version,
        mut carrier: C,
        gateway: &PublicKeys,
        role: Role,
        wireguard: &StaticSecret,
    ) -> Result<Self> {
        let seed = rand::random();
        // The keys make it too large to be part of every caller's future.
        let session = in_time(Box::pin(async {
            let (asked, request) = kkt::ask(version, gateway, kkt::Wish { role, seed })?;
            let kem = asked.key(&carrier.exchange(&request, Some(kkt::RESPONSE_LEN)).await?)?;
            psq::initiate(version, &mut carrier, wireguard, gateway, &kem, &seed).await
        }))
        .await?;
        Ok(Self { carrier, session, key: wireguard.into() })
    }

    /// Shakes hands with the exit whose control port is `address`, in this session's version.
    ///
    /// # Errors
    /// As [`Self::connect_in`]. An entry that cannot or will not reach the exit closes the connection.
    pub async fn nested(
        &mut self,
        address: SocketAddr,
        exit: &PublicKeys,
        wireguard: &StaticSecret,
    ) -> Result<Client<Through<'_, C>>> {
        Client::connect_in(self.version(), self.through(address), exit, Role::Exit, wireguard).await
    }

    /// The way to the exit whose control port is `exit`. An entry serves one address in a session.
    pub fn through(&mut self, exit: SocketAddr) -> Through<'_, C> {
        Through { entry: self, exit }
    }

    /// The version of this session.
    pub fn version(&self) -> Version {
        self.session.version
    }

    /// Asks to be a peer with this pre-shared key. `None`: the gateway wants a ticket, by [`Self::finish`].
    ///
    /// # Errors
    /// If it refuses or does not answer.
    pub async fn begin(&mut self, psk: [u8; 32]) -> Result<Option<Registered>> {
        self.register(WireRequest::Begin(self.key.into(), psk)).await
    }

    /// Pays.
    ///
    /// # Errors
    /// If the gateway refuses or does not answer.
    pub async fn finish(&mut self, claim: Claim) -> Result<Registered> {
        let request = WireRequest::Finish(BandwidthCredential::ZkNym(claim.ticket), claim.kind);
        self.register(request).await?.ok_or_else(|| Error::malformed("it asks for a second ticket"))
    }

    async fn register(&mut self, request: WireRequest) -> Result<Option<Registered>> {
        match Answer::from_bytes(&in_time(self.ask(Kind::Registration, &request.to_bytes())).await?)? {
            Answer::NeedsTicket => Ok(None),
            Answer::Registered(registered) => Ok(Some(registered)),
            Answer::Refused(refusal) => Err(Error::Refused(refusal)),
        }
    }

    async fn ask(&mut self, kind: Kind, content: &[u8]) -> Result<Vec<u8>> {
        let packet = self.carrier.exchange(&self.session.seal(kind, content)?, None).await?;
        match self.session.open(&packet)? {
            (answered, content) if answered == kind => Ok(content),
            _ => Err(Error::malformed("the response does not match the request")),
        }
    }
}

impl<C: Carrier> Carrier for Through<'_, C> {
    async fn exchange(&mut self, bytes: &[u8], size: Option<usize>) -> Result<Vec<u8>> {
        let forward = Forward { to: self.exit, answer_size: size, bytes: bytes.to_vec() };
        self.entry.ask(Kind::Forward, &forward.to_bytes()?).await
    }
}
