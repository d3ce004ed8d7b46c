//! The chain that a network runs on, a nyxlet in this process or a node elsewhere.

use std::time::Duration;

use cosmrs::tx::{Body, Fee, Raw, SignerInfo};
use cosmwasm_std::Coin;
use nym_network::TrustAnchor;
use nyxd_client::{AccountId, Any, Config, QueryClient};
use nyxlet::chain::{Mining, Moment};
use nyxlet::clock::Nanos;
use nyxlet::{Handle, Nyxlet};

use crate::error::LocalnetError;
use crate::setup::Setup;

/// Denomination of everything that a localnet pays.
pub const DENOM: &str = "unym";

/// How often a node is asked whether its time has come.
const PACE: Duration = Duration::from_millis(200);

/// The gas limit of a transaction that is sent for another account, which suffices for a migration, and its fee.
const UNSIGNED_GAS: u64 = 20_000_000;
pub const UNSIGNED_FEE: u128 = 500_000;

/// A running chain.
pub struct Chain {
    /// A nyxlet in this process, whose clock is ours; without one it is a node elsewhere, in real time.
    node: Option<Box<Handle>>,
    id: String,
    queries: QueryClient,
}

impl Chain {
    /// Starts it, or finds the node that runs already. All tokens belong to the first account of `mnemonic`.
    pub async fn start(setup: &Setup, mnemonic: &str) -> Result<Self, LocalnetError> {
        let (node, rpc) = match &setup.node {
            Some(rpc) => (None, rpc.clone()),
            None => {
                let node = nyxlet(setup, mnemonic)?;
                let rpc = node.rpc_url().parse().expect("an address makes a URL");
                (Some(Box::new(node)), rpc)
            }
        };
        let queries = QueryClient::connect(Config::new(rpc))?;
        let id = queries.chain_id().await?.to_string();
        if node.is_none()
            && let Some(warning) = nym_network::warning_of_live_id(&id)
        {
            tracing::warn!("{warning}");
        }
        Ok(Self { node, id, queries })
    }

    /// Chain id.
    pub fn id(&self) -> &str {
        &self.id
    }

    /// JSON-RPC over HTTP.
    pub fn rpc_url(&self) -> &str {
        self.queries.config().rpc_url.as_str().trim_end_matches('/')
    }

    /// REST and gRPC. Where a node elsewhere serves them is not known.
    pub(crate) fn faces_url(&self) -> Option<&str> {
        self.node.is_some().then(|| self.rpc_url())
    }

    /// Websocket of the RPC.
    pub fn websocket_url(&self) -> String {
        format!("{}/websocket", self.rpc_url().replacen("http", "ws", 1))
    }

    /// A client that reads.
    pub fn queries(&self) -> &QueryClient {
        &self.queries
    }

    /// Moves the chain's clock on to this time (seconds since 1970) and makes a block there, unless it is past already:
    /// in real time an epoch may end while nodes are still being bonded. A node elsewhere is waited for.
    pub async fn warp_to(&self, seconds: i64) -> Result<(), LocalnetError> {
        let Some(node) = &self.node else {
            while self.queries.block_time(None).await?.unix_timestamp() < seconds {
                tokio::time::sleep(PACE).await;
            }
            return Ok(());
        };
        let goal = Nanos(seconds.saturating_mul(1_000_000_000));
        match node.chain().warp(Moment::To(goal)).await {
            Err(_) if node.chain().tip().block.time() >= goal => Ok(()),
            warped => Ok(warped.map(drop)?),
        }
    }

    /// Makes blocks at once. A node elsewhere makes its own.
    pub async fn mine(&self, blocks: u64) -> Result<(), LocalnetError> {
        if let Some(node) = self.node.as_ref().filter(|_| blocks > 0) {
            node.chain().mine(blocks, None).await?;
        }
        Ok(())
    }

    /// How many transactions an account has sent.
    pub(crate) async fn sent_by(&self, address: &AccountId) -> Result<u64, LocalnetError> {
        Ok(self.queries.account(address).await?.map_or(0, |account| account.sequence))
    }

    /// Adds to an account's balance, which only the own chain can do.
    pub async fn credit(&self, address: &AccountId, amount: u128) -> Result<(), LocalnetError> {
        let Some(node) = &self.node else { return Ok(()) };
        let balance = nyxlet::modules::bank::Coin::new(self.balance(address).await? + amount, DENOM);
        node.chain().set_balance(address.to_bytes(), balance).await?;
        Ok(())
    }

    /// Sends for an account without its key, by the own chain's impersonation. It pays [`UNSIGNED_FEE`].
    pub(crate) async fn send_unsigned(
        &self,
        sender: &AccountId,
        messages: Vec<Any>,
        memo: &str,
    ) -> Result<(), LocalnetError> {
        let failed = |detail: String| LocalnetError::Step { name: format!("{memo} for {sender}"), detail };
        let chain = self.node.as_ref().ok_or_else(|| failed("its key is needed on this chain".into()))?.chain();
        let fee = cosmrs::Coin::new(UNSIGNED_FEE, DENOM).expect("the denomination is valid");
        let signer = SignerInfo::single_direct(None, self.sent_by(sender).await?);
        let auth_info = signer.auth_info(Fee::from_amount_and_gas(fee, UNSIGNED_GAS));
        let encoded = Body::new(messages, memo, 0_u32).into_bytes().and_then(|body_bytes| {
            let (auth_info_bytes, signatures) = (auth_info.into_bytes()?, vec![vec![0; 64]]);
            Raw::from(cosmrs::proto::cosmos::tx::v1beta1::TxRaw { body_bytes, auth_info_bytes, signatures }).to_bytes()
        });
        let bytes = encoded.map_err(|error| failed(error.to_string()))?;

        let (impersonated, address) = (chain.app().impersonated(), sender.to_bytes());
        let _has_room = impersonated.add(&address);
        let included = match chain.submit_and_listen(&bytes) {
            Ok((checked, _)) if checked.code != 0 => Err(checked.log),
            Ok((_, included)) => included.await.map_err(|_| "the chain has dropped it".to_owned()),
            Err(error) => Err(error.to_string()),
        };
        impersonated.remove(&address);
        let included = included.map_err(failed)?;
        let result = included.block.txs[included.index].result.clone().unwrap_or_default();
        if result.code == 0 { Ok(()) } else { Err(failed(result.log)) }
    }

    /// The latest block; `None` on a nyxlet, which gives no proofs.
    pub async fn trust_anchor(&self) -> Result<Option<TrustAnchor>, LocalnetError> {
        if self.node.is_some() || self.queries.is_nyxlet().await? {
            return Ok(None);
        }
        let header = self.queries.block(Some(self.queries.height().await?)).await?.block.header;
        let hash = header.hash().as_bytes().try_into().expect("a header's hash is a SHA-256");
        Ok(Some(TrustAnchor::new(header.height.value(), hash)))
    }

    /// Balance in [`DENOM`].
    pub async fn balance(&self, address: &AccountId) -> Result<u128, LocalnetError> {
        Ok(self.queries.balance(address, DENOM).await?.amount.u128())
    }
}

fn nyxlet(setup: &Setup, mnemonic: &str) -> Result<Handle, LocalnetError> {
    Ok(Nyxlet::start(nyxlet::Config {
        chain_id: setup.chain_id.clone(),
        mnemonic: mnemonic.to_owned(),
        accounts: 1,
        // The whole supply of the token: what the reward pool and saturation are measured against.
        balance: 1_000_000_000_000_000,
        // In real time, and while signers wait for their turn, the chain's clock has to go on though nobody sends.
        mining: if setup.warp && setup.no_quorum { Mining::OnDemand } else { Mining::Mixed(Duration::from_secs(1)) },
        rpc: setup.rpc,
        home: setup.home.as_ref().map(|home| home.join("chain")),
        ..nyxlet::Config::default()
    })?)
}

/// An amount of [`DENOM`].
pub fn coin(amount: u128) -> Coin {
    Coin::new(amount, DENOM)
}
