//! Tells each gateway a key, and pays it if it does not know that one (`docs/protocol/clients-and-exit.md` 5.4). The exit is only
//! ever spoken to through the entry.

mod mixnet;

use std::io::ErrorKind;

use nym_io::net::TcpStream;
use nym_vpn_requests::lp::{Carrier, Client, PublicKeys, Role, Version};
use nym_vpn_requests::{Addresses, Claim, Registered};
use nym_wireguard::{Hop, StaticSecret};
use tokio::io::{AsyncRead, AsyncWrite};

use crate::gateways::Listed;
use crate::tab::{Answer, Tab, soon};
use crate::{Kind, Result, access, ticket_type};

trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

/// Connects to a gateway's QUIC bridge.
pub(crate) async fn bridge(entry: &Listed) -> Answer<nym_wireguard::bridge::Client> {
    let found = entry.bridge.as_ref().and_then(|bridge| Some((bridge.key()?, bridge.host.as_deref())));
    let ((key, host), address) = found.zip(entry.bridge_address()).ok_or(std::io::Error::other("it has no bridge"))?;
    let connecting =
        async { Ok(nym_wireguard::bridge::connect(access::udp_socket(address)?, address, host, key).await?) };
    soon(connecting).await
}

/// What WireGuard needs for the entry, and for the exit. The entry is spoken to through its `bridge`, if that takes registrations.
pub(crate) async fn register(
    entry: &mut Tab<'_>,
    exit: &mut Tab<'_>,
    bridge: Option<&nym_wireguard::bridge::Client>,
) -> Result<[Hop; 2]> {
    let may_fall_back = entry.client.settings.borrow().legacy;
    // Most clients use version 2, and the size of the first message shows the version to anyone on the way.
    let outer = match soon(dial(entry, bridge, Version::V2)).await {
        Err(error) if is_closed(&error) => soon(dial(entry, bridge, Version::V1)).await,
        outer => outer,
    };
    if outer.is_ok() {
        entry.client.note_answer(entry.gateway, exit.gateway)?;
    }
    // A new key has no traffic to link. If it counted, an entry could bar all its replacements by failing to reach them.
    if (outer.is_ok() || may_fall_back) && exit.session.has_served {
        exit.client.note_exit(exit.gateway);
    }
    let mut outer = match outer {
        Ok(outer) => outer,
        Err(error) if may_fall_back => {
            let warning = "the registration uses the mixnet, so this tunnel has no post-quantum pre-shared key";
            tracing::warn!(%error, "{warning}");
            entry.warnings.insert(warning.to_owned());
            return Box::pin(mixnet::register(entry, exit)).await;
        }
        Err(error) if bridge.is_some() => return Err(entry.fault(format_args!("does not register by QUIC: {error}"))),
        Err(error) => {
            let advice = "if a firewall blocks that port, try `nym-vpnc tunnel set --circumvention-transports on`; \
                 or `--legacy on` registers through the mixnet, with weaker keys";
            return Err(entry
                .fault(format_args!("is unreachable on port {} ({error}); {advice}", entry.gateway.vpn.control_port)));
        }
    };
    let address = exit.gateway.at(Kind::Exit, exit.gateway.vpn.control_port);
    let exit = loop {
        let version = outer.version();
        match soon(outer.nested(address, &keys(exit), &secret(exit))).await {
            Ok(mut inner) => break enrol(&mut inner, exit).await?,
            // An exit that lacks the version also ends the session with the entry.
            Err(error) if version == Version::V2 && is_closed(&error) => {}
            Err(error) => return Err(exit.fault(format_args!("is unreachable through the entry: {error}"))),
        }
        let again = soon(dial(entry, bridge, Version::V1)).await;
        outer = again.map_err(|error| entry.fault(format_args!("failed the registration: {error}")))?;
    };
    Ok([enrol(&mut outer, entry).await?, exit])
}

/// Whether the gateway has taken the connection and closed it, as it does for a version that it lacks.
fn is_closed(error: &nym_vpn_requests::Error) -> bool {
    let kinds = [ErrorKind::UnexpectedEof, ErrorKind::ConnectionReset, ErrorKind::BrokenPipe];
    matches!(error, nym_vpn_requests::Error::Io(error) if kinds.contains(&error.kind()))
}

async fn dial(
    entry: &Tab<'_>,
    bridge: Option<&nym_wireguard::bridge::Client>,
    version: Version,
) -> Answer<Client<Box<dyn Stream>>> {
    let stream: Box<dyn Stream> = match bridge {
        Some(bridge) => Box::new(bridge.registration().await?),
        None => {
            let stream = TcpStream::connect(entry.gateway.at(Kind::Entry, entry.gateway.vpn.control_port)).await?;
            stream.set_nodelay(true)?;
            Box::new(stream)
        }
    };
    Client::connect_in(version, stream, &keys(entry), Role::Entry, &secret(entry)).await
}

async fn enrol(gateway: &mut Client<impl Carrier>, tab: &mut Tab<'_>) -> Result<Hop> {
    let psk = tab.session.keys.psk;
    let known =
        soon(gateway.begin(psk)).await.map_err(|error| tab.fault(format_args!("failed the registration: {error}")))?;
    let registered = match known {
        Some(registered) => registered,
        None => {
            let ticket = Box::new(tab.admission().await?);
            let answer = soon(gateway.finish(Claim { ticket, kind: ticket_type(tab.kind) })).await;
            tab.outcome(answer).await?
        }
    };
    hop(tab, registered, Some(psk))
}

fn hop(tab: &Tab<'_>, Registered { gateway, port, addresses }: Registered, psk: Option<[u8; 32]>) -> Result<Hop> {
    // With a port or a key for this client alone, it could be told from all others.
    if (gateway.to_bytes(), port) != (tab.gateway.vpn.wireguard_key, tab.gateway.vpn.tunnel_port) {
        return Err(tab.fault("returned a key or port that differs from its announcement"));
    }
    let Addresses { ipv4, ipv6 } = addresses;
    if !ipv4.is_private() || !ipv6.is_unique_local() {
        return Err(tab.fault("assigned addresses that are not private"));
    }
    Ok(Hop { secret: secret(tab), gateway, psk, endpoint: tab.gateway.at(tab.kind, port), ipv4, ipv6 })
}

fn keys(tab: &Tab<'_>) -> PublicKeys {
    PublicKeys { x25519: tab.gateway.vpn.lp_key, kem_digest: tab.gateway.vpn.kem_digest }
}

fn secret(tab: &Tab<'_>) -> StaticSecret {
    tab.session.keys.secret.into()
}
