//! Handshakes and registrations. The crate that puts them in order, `nym-registration-client`, is not published at 1.21.6.

use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::{Context, Result, anyhow, bail, ensure};
use nym_credentials_interface::TicketType;
use nym_lp::peer::{DHKeyPair, LpLocalPeer, LpRemotePeer};
use nym_lp::psq::initiator::HandshakeMode;
use nym_lp::session::{LpAction, LpInput};
use nym_lp::transport::LpTransportError;
use nym_lp::transport::traits::{LpHandshakeChannel, LpTransportChannel};
use nym_lp::{Ciphersuite, HashFunction, KEM, LpTransportSession};
use nym_lp_data::packet::frame::ExpectedResponseSize;
use nym_lp_data::packet::{EncryptedLpPacket, ForwardPacketData, LpFrame, OuterHeader, version};
use nym_registration_common::dvpn::LpDvpnRegistrationResponseMessageContent as Content;
use nym_registration_common::{LpRegistrationRequest, LpRegistrationResponse};
use nym_wireguard::{Hop, StaticSecret};
use tokio::net::TcpStream;

use crate::{Gateway, Tickets, new_secret, pair_of};

/// Every digest of the signed record is right, and who asks for McEliece all the same is turned away.
pub async fn suites_are_as_announced(gateway: &Gateway) -> Result<()> {
    let address = control_address(gateway)?;
    let attempt = async |suite, remote| {
        let stream = TcpStream::connect(address).await?;
        Session::open(stream, local(suite, &new_secret())?, remote, HandshakeMode::OneWayEntry).await
    };
    let mut digests = remote(gateway)?.kem_key_digests().clone();
    digests.insert(KEM::McEliece, digests[&KEM::MlKem768].clone());
    let refused = attempt(Ciphersuite::default().with_kem(KEM::McEliece), remote(gateway)?.with_key_digests(digests));
    ensure!(refused.await.is_err());
    for hash in [HashFunction::Blake3, HashFunction::Shake128, HashFunction::Shake256, HashFunction::SHA256] {
        attempt(Ciphersuite::default().with_hash_function(hash), remote(gateway)?).await.context(hash)?;
    }
    Ok(())
}

/// The exit first, through the entry.
pub async fn both_hops_are_registered(entry: &Gateway, exit: &Gateway, tickets: &Tickets) -> Result<(Hop, Hop)> {
    let mut outer = with_entry(entry, &new_secret()).await?;
    let through = Through { entry: &mut outer, exit: control_address(exit)?, unsent: Vec::new() };
    let own = local(Ciphersuite::default(), &new_secret())?;
    let mut nested = Session::open(through, own, remote(exit)?, HandshakeMode::OneWayExit).await?;
    let inner = nested.register(exit, TicketType::V1WireguardExit, tickets).await.context("exit")?;
    Ok((outer.register(entry, TicketType::V1WireguardEntry, tickets).await.context("entry")?, inner))
}

/// Without a second ticket. In the end the PSK is the first one again.
pub async fn only_the_owner_changes_a_psk(gateway: &Gateway, hop: &Hop) -> Result<()> {
    let (first, other, stranger) = (hop.psk.context("no PSK")?, [7; 32], &new_secret());
    let attempts =
        [(stranger, first, true), (stranger, other, false), (&hop.secret, other, true), (&hop.secret, first, true)];
    for (number, (own, psk, is_served)) in attempts.into_iter().enumerate() {
        match with_entry(gateway, own).await?.begin(&hop.secret, psk).await? {
            Content::CompletedRegistration(done) if is_served => ensure!(done.config.private_ipv4 == hop.ipv4),
            Content::RegistrationFailure(_) if !is_served => {}
            answer => bail!("attempt {number} is answered with {answer:?}"),
        }
    }
    Ok(())
}

async fn with_entry(gateway: &Gateway, own: &StaticSecret) -> Result<Session<TcpStream>> {
    let stream = TcpStream::connect(control_address(gateway)?).await?;
    Session::open(stream, local(Ciphersuite::default(), own)?, remote(gateway)?, HandshakeMode::OneWayEntry).await
}

fn local(suite: Ciphersuite, own: &StaticSecret) -> Result<LpLocalPeer> {
    let pair = DHKeyPair::try_from(pair_of(own)).map_err(|error| anyhow!("{error:?}"))?;
    Ok(LpLocalPeer::new(suite, Arc::new(pair)))
}

fn remote(gateway: &Gateway) -> Result<LpRemotePeer> {
    let record = gateway.lewes_protocol.as_ref().context("no record")?;
    ensure!(record.content.enabled && record.verify(&gateway.host_information.keys.ed25519));
    Ok(LpRemotePeer::new(record.content.x25519).with_key_digests(record.content.kem_keys()?))
}

fn control_address(gateway: &Gateway) -> Result<SocketAddr> {
    let port = gateway.lewes_protocol.as_ref().context("no record")?.content.control_port;
    Ok((gateway.host_information.ip_address[0], port).into())
}

struct Session<W> {
    way: W,
    keys: LpTransportSession,
}

impl<W: Way> Session<W> {
    async fn open(mut way: W, local: LpLocalPeer, remote: LpRemotePeer, mode: HandshakeMode) -> Result<Self> {
        let handshake = LpTransportSession::psq_handshake_initiator(&mut way, local, remote, version::CURRENT, mode)?;
        let keys = Box::pin(handshake.complete_handshake()).await?;
        Ok(Self { way, keys })
    }

    async fn register(&mut self, gateway: &Gateway, kind: TicketType, tickets: &Tickets) -> Result<Hop> {
        let (secret, psk) = (new_secret(), rand::random());
        let answer = self.begin(&secret, psk).await?;
        ensure!(matches!(answer, Content::RequiresCredential(_)), "without a ticket: {answer:?}");
        let answer = self.ask(LpRegistrationRequest::new_finalise_dvpn(tickets.claim(kind, gateway).await?)).await?;
        let Content::CompletedRegistration(done) = answer else { bail!("with a ticket: {answer:?}") };
        Ok(Hop {
            secret,
            psk: Some(psk),
            gateway: done.config.public_key.into(),
            endpoint: (control_address(gateway)?.ip(), done.config.port).into(),
            ipv4: done.config.private_ipv4,
            ipv6: done.config.private_ipv6,
        })
    }

    async fn begin(&mut self, wireguard: &StaticSecret, psk: [u8; 32]) -> Result<Content> {
        self.ask(LpRegistrationRequest::new_initial_dvpn(pair_of(wireguard).public_key().into(), psk)).await
    }

    async fn ask(&mut self, request: LpRegistrationRequest) -> Result<Content> {
        let answer = self.exchange(LpFrame::new_registration(request.serialise()?)).await?;
        Ok(LpRegistrationResponse::try_deserialise(&answer)?.into_dvpn_response().context("not for the VPN")?.content)
    }

    async fn exchange(&mut self, frame: LpFrame) -> Result<Vec<u8>> {
        let kind = frame.kind();
        let LpAction::SendPacket(packet) = self.keys.process_input(LpInput::SendFrame(frame))? else {
            bail!("no packet")
        };
        match self.keys.process_input(LpInput::ReceivePacket(self.way.carry(packet).await?))? {
            LpAction::DeliverFrame(frame) if frame.kind() == kind => Ok(frame.content.to_vec()),
            _ => bail!("no frame of the kind {kind:?}"),
        }
    }
}

trait Way: LpHandshakeChannel + Unpin {
    async fn carry(&mut self, packet: EncryptedLpPacket) -> Result<EncryptedLpPacket>;
}

impl Way for TcpStream {
    async fn carry(&mut self, packet: EncryptedLpPacket) -> Result<EncryptedLpPacket> {
        self.send_length_prefixed_transport_packet(&packet).await?;
        Ok(self.receive_length_prefixed_transport_packet().await?)
    }
}

struct Through<'a> {
    entry: &'a mut Session<TcpStream>,
    exit: SocketAddr,
    /// A message of the handshake waits until the size of its answer is known.
    unsent: Vec<u8>,
}

impl Through<'_> {
    async fn forward(&mut self, bytes: Vec<u8>, size: ExpectedResponseSize) -> Result<Vec<u8>> {
        self.entry.exchange(LpFrame::new_forward(ForwardPacketData::new(self.exit, size, bytes).to_bytes())).await
    }
}

impl LpHandshakeChannel for Through<'_> {
    async fn write_all_and_flush(&mut self, data: &[u8]) -> Result<(), LpTransportError> {
        self.unsent.extend(data);
        Ok(())
    }

    async fn read_n_bytes(&mut self, size: usize) -> Result<Vec<u8>, LpTransportError> {
        let (bytes, size) = (std::mem::take(&mut self.unsent), size.try_into().unwrap());
        Ok(self.forward(bytes, ExpectedResponseSize::Handshake(size)).await.expect("the entry relays"))
    }
}

impl Way for Through<'_> {
    async fn carry(&mut self, packet: EncryptedLpPacket) -> Result<EncryptedLpPacket> {
        let length = u32::try_from(packet.encoded_length())?.to_le_bytes();
        let bytes = [&length[..], &packet.outer_header().to_bytes(), packet.ciphertext()].concat();
        let answer = self.forward(bytes, ExpectedResponseSize::Transport).await?;
        Ok(EncryptedLpPacket::new(OuterHeader::parse(&answer)?, answer[OuterHeader::SIZE..].to_vec()))
    }
}
