//! One node's figures: `query node` and `query estimated-reward`.

use std::fmt;

use futures::TryStreamExt;
use nym_contracts_common::Percent;
use nym_history::nodes::{CostRise, Figures, Profile, Terms};
use nym_mixnet_contract::types::{NodeId, NymNodeDetails};
use nyxd_client::Ledger;
use nyxd_client::mixnet::Mixnet;
use url::Url;

use super::overview::queued_costs;
use super::{NodeName, Overview, listing, overview};
use crate::CliError;

impl Overview {
    /// With the score and the figures that delegators compare.
    pub(crate) async fn with_figures(mixnet: &Mixnet, details: NymNodeDetails, apis: &[Url]) -> Result<Self, CliError> {
        let node_id = details.bond_information.node_id;
        let exponent = mixnet.ledger().config().chain.mix_denom.display_exponent;
        let (queued, terms, offers, profile) = tokio::join!(
            queued_costs(mixnet, &details),
            Terms::read(mixnet, exponent),
            mixnet.node_offers(),
            profile(apis, node_id),
        );
        let rise = queued?.and_then(|queued| CostRise::new(node_id, &details.rewarding_details.cost_params, queued));
        let terms = terms?;
        let role = terms.set.roles().remove(&node_id);
        let overview = overview(mixnet, details, role, &offers?).await?;
        let score = Score::of(&profile);
        let figures = Figures::new(&overview.node, profile.unwrap_or_default(), &terms, rise);
        Ok(Self { figures: Some(figures), score: Some(score), ..overview })
    }
}

/// What a node's reward is multiplied by, and how that is known.
#[derive(Debug)]
pub(crate) enum Score {
    Given(Percent),
    Measured(Percent),
    /// The network's value for nodes without a score.
    Unmeasured(Percent),
    /// With the reason.
    Unknown(String),
}

impl Score {
    pub(crate) async fn read(apis: &[Url], node_id: NodeId) -> Self {
        Self::of(&profile(apis, node_id).await)
    }

    fn of(profile: &Result<Profile, String>) -> Self {
        let share = |hundredths: u8| Percent::from_percentage_value(hundredths.min(100).into()).unwrap_or_default();
        match profile.as_ref().map(|profile| (profile.score, profile.performance)) {
            Ok((Some(score), paid)) => Self::Measured(share(paid.unwrap_or(score))),
            Ok((None, Some(paid))) => Self::Unmeasured(share(paid)),
            Ok((None, None)) => Self::Unknown("the nym-api has none".to_owned()),
            Err(reason) => Self::Unknown(reason.clone()),
        }
    }

    pub(crate) fn performance(&self) -> Percent {
        match self {
            Self::Given(share) | Self::Measured(share) | Self::Unmeasured(share) => *share,
            Self::Unknown(_) => Percent::hundred(),
        }
    }

    /// For JSON.
    pub(crate) fn source(&self) -> &'static str {
        match self {
            Self::Given(_) => "given",
            Self::Measured(_) => "measured",
            Self::Unmeasured(_) => "unmeasured",
            Self::Unknown(_) => "unknown",
        }
    }
}

impl fmt::Display for Score {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let share = self.performance().value();
        match self {
            Self::Given(_) => write!(f, "{share}, as given"),
            Self::Measured(_) => write!(f, "{share}"),
            Self::Unmeasured(_) => write!(f, "none yet, so the node is paid as for {share}"),
            Self::Unknown(reason) => write!(f, "unknown, so {share} is assumed ({})", nym_files::escape(reason)),
        }
    }
}

async fn profile(apis: &[Url], node_id: NodeId) -> Result<Profile, String> {
    listing::profiles(apis).await?.remove(&node_id).ok_or_else(|| "the nym-api does not list this node".to_owned())
}

/// The error for a node that is not bonded, if that is because it has left. Of several such nodes it names the last.
pub(crate) async fn unbonded(mixnet: &Mixnet<impl Ledger>, name: &NodeName) -> Option<CliError> {
    let last = |_, node| std::future::ready(Ok(Some(node)));
    let node = match name {
        NodeName::Id(node_id) | NodeName::Both(node_id, _) => mixnet.unbonded_node(*node_id).await,
        NodeName::Identity(identity) => mixnet.unbonded_nodes_of_identity(identity).try_fold(None, last).await,
        NodeName::Owner(owner) => mixnet.unbonded_nodes_of_owner(owner).try_fold(None, last).await,
    };
    let node = node.ok()??;
    Some(CliError::Unbonded { node_id: node.node_id, owner: node.owner.into(), height: node.unbonding_height })
}
