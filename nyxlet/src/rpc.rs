//! The chain's face to clients: CometBFT JSON-RPC of the 0.38 dialect over POST, GET and websocket, and the `nyxlet_*`
//! methods that drive a development chain; on the same port REST and gRPC.

mod absent_modules;
mod answers;
mod blocks;
mod caller;
mod control;
mod faces;
mod faucet;
mod go_json;
mod http;
mod info;
mod json;
mod jsonrpc;
mod paging;
mod params;
mod query;
mod routes;
mod slow_client;
mod subscription;
mod tx_service;
mod txs;
mod websocket;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::TcpListener;
use tokio::sync::{Semaphore, watch};

pub(crate) use self::faucet::Faucet;
use self::jsonrpc::Begun;
pub use self::routes::control_methods;
use crate::chain::Chain;
use crate::config::{Controllers, RpcLimits};

/// Why the RPC cannot listen.
#[derive(Debug, thiserror::Error)]
pub enum RpcStartError {
    /// Another process listens there.
    #[error(
        "{0} is in use by another process; stop it, or choose another address with --rpc (port 0 picks a free one)"
    )]
    Busy(SocketAddr),
    /// The address cannot be used.
    #[error("cannot listen on {address}: {reason}; choose another address with --rpc")]
    Address {
        /// The address.
        address: SocketAddr,
        /// What the system said.
        reason: String,
    },
}

/// What every request works with.
pub(crate) struct Rpc {
    chain: Chain,
    limits: RpcLimits,
    controllers: Controllers,
    faucet: Option<Arc<Faucet>>,
    address: SocketAddr,
    /// The genesis in pieces, encoded.
    genesis_chunks: Vec<String>,
    /// Bytes of bodies, in units of a kibibyte.
    bodies: Arc<Semaphore>,
    faces: faces::Capacity,
    connections: Arc<Semaphore>,
}

impl Rpc {
    fn new(
        address: SocketAddr,
        chain: Chain,
        limits: RpcLimits,
        controllers: Controllers,
        faucet: Option<Faucet>,
    ) -> Arc<Self> {
        Arc::new(Self {
            genesis_chunks: info::genesis_chunks(&chain.genesis().to_json()),
            bodies: Arc::new(Semaphore::new(limits.bodies_in_flight.div_ceil(1_024))),
            connections: Arc::new(Semaphore::new(limits.connections)),
            faces: faces::Capacity::default(),
            chain,
            limits,
            controllers,
            faucet: faucet.map(Arc::new),
            address,
        })
    }

    /// How long a client may take to send or to read.
    fn patience(&self) -> Duration {
        Duration::from_secs(self.limits.client_seconds)
    }
}

/// Opens the port.
///
/// # Errors
/// [`RpcStartError`].
pub(crate) fn bind(address: SocketAddr) -> Result<std::net::TcpListener, RpcStartError> {
    let refused = |error: std::io::Error| match error.kind() {
        std::io::ErrorKind::AddrInUse => RpcStartError::Busy(address),
        _ => RpcStartError::Address { address, reason: error.to_string() },
    };
    let listener = std::net::TcpListener::bind(address).map_err(refused)?;
    listener.set_nonblocking(true).map_err(refused)?;
    Ok(listener)
}

/// Serves until `stop` changes.
pub(crate) async fn serve(
    listener: std::net::TcpListener,
    address: SocketAddr,
    chain: Chain,
    limits: RpcLimits,
    controllers: Controllers,
    faucet: Option<Faucet>,
    stop: watch::Receiver<bool>,
) {
    let listener = match TcpListener::from_std(listener) {
        Ok(listener) => listener,
        Err(error) => {
            tracing::error!(%error, "the RPC cannot listen");
            return;
        }
    };
    http::accept(listener, Rpc::new(address, chain, limits, controllers, faucet), stop).await;
}

/// A chain's JSON-RPC without a socket, for simulations. It is for this project's tests alone.
#[derive(Clone)]
pub struct DirectRpc(Arc<Rpc>);

impl DirectRpc {
    /// With the default limits.
    pub fn new(chain: Chain) -> Self {
        Self(Rpc::new(SocketAddr::from(([127, 0, 0, 1], 0)), chain, RpcLimits::default(), Controllers::default(), None))
    }

    /// The response to one request. `None` if it is malformed, or if the method would wait for a block.
    pub fn answer(&self, request: &str) -> Option<String> {
        let request = jsonrpc::parse_body(request).ok()?.0.pop()?;
        match routes::begin(&self.0, caller::Caller::OtherMachine, &request.method, request.params) {
            Begun::Done(answer) => Some(jsonrpc::Response::new(request.id, answer).to_json()),
            Begun::Later(_) => None,
        }
    }
}
