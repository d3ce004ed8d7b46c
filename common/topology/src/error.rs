//! Why there is no topology.

/// Why the network's nodes are not known.
#[derive(Debug, thiserror::Error)]
pub enum TopologyError {
    /// Nobody can be asked.
    #[error("the network configuration has neither a nym-api nor a chain endpoint: set one of them")]
    NoSource,
    /// No nym-api answers, in a network without the chain.
    #[error(transparent)]
    Api(#[from] nym_api_requests::ClientError),
    /// A nym-api that knows no network.
    #[error("{0} lists no nodes")]
    Empty(String),
    /// A nym-api that lags behind the others.
    #[error("{0} reports a different epoch than the others: try again")]
    OtherEpoch(String),
    /// The chain does not answer, and nothing was verified before.
    #[error("cannot read the nodes from the chain: {0}")]
    Chain(#[from] nyxd_client::ClientError),
    /// It answers too slowly.
    #[error("the chain did not list all nodes within {0:?}: use a faster endpoint")]
    Slow(std::time::Duration),
    /// The network has no name service.
    #[error("the network configuration lacks the chain or its name service: set NAME_SERVICE_CONTRACT_ADDRESS")]
    NoNames,
    /// The name may be among those that were not read.
    #[error("only the oldest {0} names could be read in time: use the address, which `nym-cli name resolve` prints")]
    TooManyNames(usize),
    /// Whoever silences the other endpoints could lead a name anywhere.
    #[error(
        "only one of the chain's endpoints answers, and resolving a name needs two: try again, or configure a single trusted endpoint"
    )]
    Unconfirmed,
    /// Whom to believe?
    #[error("the chain endpoints disagree ({0}): one is dishonest or out of date; configure others")]
    Disagreement(String),
}

impl TopologyError {
    /// Whether a nym-api's answer, or the whole of the chain's, has not come in time.
    pub fn is_timeout(&self) -> bool {
        match self {
            Self::Api(error) => error.is_timeout(),
            other => matches!(other, Self::Slow(_)),
        }
    }

    /// The status with which a nym-api has refused.
    pub fn status_code(&self) -> Option<reqwest::StatusCode> {
        if let Self::Api(error) = self { error.status_code() } else { None }
    }
}
