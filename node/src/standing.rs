//! What the network makes of the node: whether it is bonded and listed, and its role.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use ed25519_dalek::SigningKey;
use futures::future::join_all;
use nym_api_requests::directory::{NodeRole, RefreshRequest};
use nym_api_requests::{ClientError, ErrorCode, NymApiClient};
use nym_io::runtime::is_simulated;
use nym_mixnet_contract::constants::NYM;
use nym_mixnet_contract::types::{NymNode, NymNodeDetails};
use nym_server::health::{Cause, Fact};
use tokio::sync::watch;

use crate::health::Health;

/// Between two looks whether an epoch has begun, which is a short question.
const REST: Duration = Duration::from_secs(10);
/// Between two questions about all nodes, while this one is not among them.
const LONG_REST: Duration = Duration::from_secs(30);

/// What the network makes of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Standing {
    /// No node is bonded with this identity.
    NotBonded {
        /// The identity, base58.
        identity: String,
    },
    /// It is bonded, and clients and nodes do not find it.
    NotListed {
        /// Its number.
        node_id: u32,
        /// What a nym-api says that keeps it from asking the node, if one has tried.
        reason: Option<String>,
    },
    /// Clients and nodes find it.
    Listed {
        /// Its number.
        node_id: u32,
        /// The epoch that the rest is of.
        epoch: u32,
        /// What it does in it.
        role: NodeRole,
        /// What its operator and delegators have put in and earned, in whole NYM.
        stake: u128,
        /// Nodes that hold more.
        richer: usize,
        /// All bonded nodes.
        nodes: usize,
    },
}

impl Standing {
    /// Asks a nym-api about the node with this identity, base58.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn ask(api: &NymApiClient, identity: String) -> Result<Self, ClientError> {
        Ok(Entry::ask(api, identity).await?.standing)
    }

    /// Whether clients and nodes find it.
    pub fn is_listed(&self) -> bool {
        matches!(self, Self::Listed { .. })
    }

    /// What it does in this epoch, in words.
    pub fn role(&self) -> String {
        match self {
            Self::Listed { role: NodeRole::Mixnode { layer }, .. } => format!("layer {layer}"),
            Self::Listed { role: NodeRole::EntryGateway, .. } => "entry gateway".to_owned(),
            Self::Listed { role: NodeRole::ExitGateway, .. } => "exit gateway".to_owned(),
            Self::Listed { role: NodeRole::Standby, .. } => "standby".to_owned(),
            _ => "none".to_owned(),
        }
    }
}

/// All that the directory has about a node.
struct Entry {
    standing: Standing,
    bond: Option<NymNode>,
    /// In hundredths.
    score: Option<u8>,
}

impl Entry {
    async fn ask(api: &NymApiClient, identity: String) -> Result<Self, ClientError> {
        let bonded = api.bonded_nodes().await?;
        let Some(own) = bonded.iter().find(|node| node.bond_information.node.identity_key == identity) else {
            return Ok(Self { standing: Standing::NotBonded { identity }, bond: None, score: None });
        };
        let (node_id, bond) = (own.bond_information.node_id, Some(own.bond_information.node.clone()));
        let list = api.skimmed_nodes().await?;
        let Some(listed) = list.nodes.data.iter().find(|node| node.node_id == node_id) else {
            return Ok(Self { standing: Standing::NotListed { node_id, reason: None }, bond, score: None });
        };
        let stake = |node: &NymNodeDetails| {
            (node.rewarding_details.operator + node.rewarding_details.delegates).to_uint_floor().u128()
        };
        let standing = Standing::Listed {
            node_id,
            epoch: list.metadata.absolute_epoch_id,
            role: listed.role,
            stake: stake(own) / NYM,
            richer: bonded.iter().filter(|node| stake(node) > stake(own)).count(),
            nodes: bonded.len(),
        };
        Ok(Self { standing, bond, score: Some(listed.performance.round_to_integer()) })
    }
}

impl fmt::Display for Standing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotBonded { identity } => {
                write!(
                    f,
                    "not bonded: no node has identity {identity}; run `nym-node bonding-information`, \
                     or wait a minute if you have just bonded it"
                )
            }
            Self::NotListed { node_id, reason } => {
                write!(f, "node {node_id} is bonded and not listed")?;
                reason.as_ref().map_or(Ok(()), |reason| write!(f, ": {reason}"))
            }
            Self::Listed { node_id, epoch, role: NodeRole::Inactive, stake, richer, nodes } => write!(
                f,
                "listed as node {node_id}, without a role in epoch {epoch}: roles are assigned each epoch, \
                 weighted by stake and performance; it holds {stake} NYM, and {richer} of {nodes} nodes hold \
                 more"
            ),
            Self::Listed { node_id, epoch, stake, richer, nodes, .. } => write!(
                f,
                "listed as node {node_id}, role in epoch {epoch}: {}; selected with {stake} NYM, {richer} of \
                 {nodes} nodes hold more",
                self.role()
            ),
        }
    }
}

/// Has a nym-api ask the node at once, and returns why that does not succeed. `None` if it was asked a moment ago.
///
/// This is also the one way to learn whether the node's HTTP port is open to others, and whether its clock is right.
pub async fn be_asked(api: &NymApiClient, identity: &SigningKey) -> Option<Result<(), String>> {
    request_refresh(api, identity).await.map(|answer| answer.map_err(|(_, reason)| reason))
}

/// A failure comes with whether the nym-api has tried the node's HTTP port in vain.
async fn request_refresh(api: &NymApiClient, identity: &SigningKey) -> Option<Result<(), (bool, String)>> {
    let request = RefreshRequest::sign(identity, crate::unix_time().cast_signed());
    match api.refresh_description(&request).await {
        Err(ClientError::Server(error)) if error.code == Some(ErrorCode::TooSoon) => None,
        Err(ClientError::Server(error)) => Some(Err((error.code == Some(ErrorCode::NodeSilent), error.message))),
        answer => Some(answer.map_err(|error| (false, error.to_string()))),
    }
}

/// Tells the network that the node is there (5.4), follows what becomes of it for ever, and logs what changes.
pub(crate) async fn follow(
    mut apis: Vec<NymApiClient>,
    identity: SigningKey,
    standing: watch::Sender<Option<Standing>>,
    health: Arc<Health>,
    is_local: bool,
) {
    let name = bs58::encode(identity.verifying_key()).into_string();
    let (mut trouble, mut said) = (None, String::new());
    loop {
        let before = standing.borrow().clone();
        // A node stays listed for a while at an address that it has left, so only a nym-api's visit shows that it is reachable.
        if !before.as_ref().is_some_and(Standing::is_listed) || health.live.has(Cause::Unreachable) {
            let answers = join_all(apis.iter().map(|api| request_refresh(api, &identity))).await;
            let is_reached = answers.iter().flatten().any(Result::is_ok);
            if is_reached || answers.iter().any(|answer| matches!(answer, Some(Err((true, _))))) {
                health.live.observe(&Fact::Cause(Cause::Unreachable, Some(!is_reached)));
            }
            trouble = answers.into_iter().flatten().find_map(Result::err).map(|(_, reason)| reason).or(trouble);
        }
        // While the bond leads to another machine, it may be corrected at any time.
        let before = before.filter(|_| !health.live.has(Cause::SecondCopy));
        match look(&apis[0], &name, before.as_ref()).await {
            Ok(Some(Entry { standing: mut now, bond, score })) => {
                if let Standing::NotListed { reason, .. } = &mut now {
                    reason.clone_from(&trouble);
                }
                // An epoch that changes nothing is no news.
                let news = if now.is_listed() { now.role() } else { now.to_string() };
                if news != said {
                    if now.is_listed() {
                        tracing::info!("{now}")
                    } else {
                        tracing::warn!("{now}")
                    }
                    said = news;
                }
                *health.score.lock() = score;
                health.live.record(Fact::Cause(Cause::NotListed, Some(!now.is_listed())).judge());
                if matches!(now, Standing::NotBonded { .. }) {
                    health.live.observe(&Fact::Cause(Cause::Unreachable, None));
                }
                standing.send_replace(Some(now));
                match bond.filter(|_| !is_simulated()) {
                    Some(bond) => health.check_bond(&bond, is_local).await,
                    None => health.live.observe(&Fact::Cause(Cause::SecondCopy, None)),
                }
            }
            Ok(None) => {}
            Err(error) => {
                tracing::debug!(%error, "cannot check whether this node is listed");
                apis.rotate_left(1);
            }
        }
        let is_listed = standing.borrow().as_ref().is_some_and(Standing::is_listed);
        let has_fault = health.live.has(Cause::SecondCopy) || health.live.has(Cause::Unreachable);
        tokio::time::sleep(if is_listed && !has_fault { REST } else { LONG_REST }).await;
    }
}

/// Nothing if it is as before: what a listed node does changes with the epoch only.
async fn look(api: &NymApiClient, name: &str, before: Option<&Standing>) -> Result<Option<Entry>, ClientError> {
    if let Some(Standing::Listed { epoch, .. }) = before
        && api.key_rotation_info().await?.current_absolute_epoch_id == *epoch
    {
        return Ok(None);
    }
    Entry::ask(api, name.to_owned()).await.map(Some)
}
