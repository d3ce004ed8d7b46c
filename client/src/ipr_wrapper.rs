//! IP packets through a packet router (`docs/protocol/clients-and-exit.md` 2.7 and 4). `smolmix` makes sockets of them.

mod carrier;

use std::time::Duration;

use bytes::Bytes;
use carrier::Carrier;
use futures::future::{BoxFuture, FutureExt};
use nym_ip_packet_requests::IpPair;
use nym_ip_packet_requests::codec::unbundle;
pub use nym_ip_packet_requests::session::Patience;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::mixnet::{ExitChoice, ExitKind, ExitWish, MixnetClient, MixnetClientBuilder, Recipient};
use crate::{Error, Result};

/// Attempts to get a tunnel, and how long each but the last may take.
const MOST_ROUTERS: usize = 4;
const TRIAL: Duration = Duration::from_secs(10);
/// Packets that wait to be sent: enough small ones to fill a bundle.
const MOST_UNSENT: usize = 32;
/// Packets that wait to be read; further ones are dropped.
const MOST_UNREAD: usize = 4096;
const QUIET: Duration = Duration::from_secs(10);

/// A tunnel to a packet router, with a client of its own. It is kept alive until it is dropped, and fails when the router
/// stops answering.
#[derive(Debug)]
pub struct IpMixStream {
    address: Recipient,
    router: Recipient,
    patience: Patience,
    ips: IpPair,
    mtu: Option<u16>,
    outgoing: mpsc::Sender<Vec<u8>>,
    incoming: mpsc::Receiver<Bytes>,
    failure: Option<oneshot::Receiver<Error>>,
    /// Says farewell when `incoming` is dropped.
    carrier: JoinHandle<(MixnetClient, ExitChoice, Option<Recipient>)>,
}

impl IpMixStream {
    /// A tunnel to one of the routers of the environment's network.
    ///
    /// # Errors
    /// Those of [`MixnetClient::connect_new`] and [`Self::connect`].
    pub async fn new() -> Result<Self> {
        Self::with_new_client(Vec::new(), Patience::default()).await
    }

    /// A tunnel to this router of the environment's network.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub async fn new_with_ipr(router: Recipient) -> Result<Self> {
        Self::with_new_client(vec![router], Patience::default()).await
    }

    /// As [`Self::connect`], by a client of the environment's network whose entry goes with these routers. For `smolmix` alone.
    #[doc(hidden)]
    pub async fn with_new_client(routers: Vec<Recipient>, patience: Patience) -> Result<Self> {
        let wish = ExitWish::new(ExitKind::IpPacketRouter, routers);
        let client = MixnetClientBuilder::new().for_exit(wish.clone()).build()?.connect_to_mixnet().await?;
        let exits = ExitChoice::new(&client, wish).boxed().await;
        Self::attach(client, exits, None, patience).await
    }

    /// A tunnel by a client of any network and with any settings, to the first of these routers that takes it; four are tried.
    /// Without any, they are those of [`MixnetClient::exits`].
    ///
    /// # Errors
    /// [`Error::NoGatewayAvailable`] if there is no router, else the last one's: [`Error::IPRConnectResponseTimeout`],
    /// [`Error::ConnectDenied`], [`crate::ClientCoreError::NoGatewayWithId`].
    pub fn connect(
        client: MixnetClient,
        routers: Vec<Recipient>,
        patience: Patience,
    ) -> BoxFuture<'static, Result<Self>> {
        Box::pin(async move {
            let exits = ExitChoice::new(&client, ExitWish::new(ExitKind::IpPacketRouter, routers)).await;
            Self::attach(client, exits, None, patience).await
        })
    }

    /// To the router that is `kept`, or else to the next one.
    fn attach(
        mut client: MixnetClient,
        mut exits: ExitChoice,
        mut kept: Option<Recipient>,
        patience: Patience,
    ) -> BoxFuture<'static, Result<Self>> {
        Box::pin(async move {
            let mut failure = Error::NoGatewayAvailable;
            for left in (0..exits.list()?.len().min(MOST_ROUTERS)).rev() {
                let Some(router) = kept.or(exits.best()?) else { break };
                exits.note_use([router]);
                let connect = if left == 0 { patience.connect } else { patience.connect.min(TRIAL) };
                let mut carrier = Carrier::new(client, exits, router, Patience { connect, ..patience });
                match carrier.connect().await {
                    Ok((ips, mtu)) => return Ok(Self::start(carrier, router, patience, ips, mtu)),
                    Err(error) => failure = error,
                }
                (client, exits, kept) = carrier.finish(Some(&failure));
            }
            Err(failure)
        })
    }

    fn start(carrier: Carrier, router: Recipient, patience: Patience, ips: IpPair, mtu: Option<u16>) -> Self {
        let ((outgoing, unsent), (unread, incoming)) = (mpsc::channel(MOST_UNSENT), mpsc::channel(MOST_UNREAD));
        let ((failed, failure), address) = (oneshot::channel(), *carrier.client.nym_address());
        let carrier = tokio::spawn(carrier.run(unsent, unread, failed));
        Self { address, router, patience, ips, mtu, outgoing, incoming, failure: Some(failure), carrier }
    }

    /// The address of its client, which the router does not learn.
    pub fn nym_address(&self) -> &Recipient {
        &self.address
    }

    /// The router.
    pub fn ipr_address(&self) -> &Recipient {
        &self.router
    }

    /// The addresses that packets must come from.
    pub fn allocated_ips(&self) -> &IpPair {
        &self.ips
    }

    /// Bytes of the longest packet, if the router has told them.
    pub fn negotiated_mtu(&self) -> Option<u16> {
        self.mtu
    }

    /// Whether it still carries packets.
    pub fn is_connected(&self) -> bool {
        !self.outgoing.is_closed()
    }

    /// The same as a result.
    ///
    /// # Errors
    /// [`Error::IprStreamClientNotConnected`].
    pub fn check_connected(&self) -> Result<()> {
        self.is_connected().then_some(()).ok_or(Error::IprStreamClientNotConnected)
    }

    /// Sends the packets of a bundle (`MultiIpPacketCodec::bundle_one_packet`). It waits while the mixnet is slower.
    ///
    /// # Errors
    /// As [`Self::check_connected`]; [`Error::Unsupported`] for what is no bundle.
    pub async fn send_ip_packet(&mut self, bundle: &[u8]) -> Result<()> {
        let packets: Vec<_> = unbundle(Bytes::copy_from_slice(bundle)).collect();
        if packets.is_empty() {
            return Err(Error::new_unsupported(
                "packets are sent in bundles: see MultiIpPacketCodec::bundle_one_packet",
            ));
        }
        for packet in packets {
            self.outgoing.send(packet.into()).await.map_err(|_| Error::IprStreamClientNotConnected)?;
        }
        Ok(())
    }

    /// Takes single packets, not bundles, also while somebody waits in [`Self::handle_incoming`].
    pub fn packet_sender(&self) -> mpsc::Sender<Vec<u8>> {
        self.outgoing.clone()
    }

    /// The packets that have come; none after ten seconds without. Nothing is lost if this is dropped before it returns.
    ///
    /// # Errors
    /// Once, why the tunnel has ended: [`Error::IprTunnelDisconnected`], [`crate::ClientCoreError::IprSilent`],
    /// [`Error::IPRClientStreamClosed`]. After that as [`Self::check_connected`].
    pub async fn handle_incoming(&mut self) -> Result<Vec<Bytes>> {
        let mut packets = Vec::new();
        if timeout(QUIET, self.incoming.recv_many(&mut packets, MOST_UNREAD)).await == Ok(0) {
            let failure = self.failure.take().and_then(|mut failure| failure.try_recv().ok());
            return Err(failure.unwrap_or(Error::IprStreamClientNotConnected));
        }
        Ok(packets)
    }

    /// A new tunnel by the same client, with new addresses: to the next of its routers, or to its only one again. A drawn
    /// router is kept if the client's gateway may have caused its silence.
    ///
    /// # Errors
    /// As [`Self::connect`].
    pub async fn reconnect(self) -> Result<Self> {
        drop(self.incoming);
        let (client, exits, kept) = self.carrier.await.map_err(|_| Error::IPRClientStreamClosed)?;
        Self::attach(client, exits, kept, self.patience).await
    }

    /// Sends what is queued, gives the addresses back, and ends the client.
    pub async fn disconnect(self) {
        drop(self.incoming);
        if let Ok((client, ..)) = self.carrier.await {
            client.disconnect().await;
        }
    }
}
