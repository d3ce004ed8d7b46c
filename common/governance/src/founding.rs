//! Founding a network by several parties (`docs/founding.md`).
//!
//! A coordinator writes a [`Plan`]. Each operator answers with a signed [`Join`]. Together they are a [`Founding`], from which
//! everybody derives the same genesis, env file and [`Deployment`] of the contracts. [`check`] compares a running network with
//! what is safe. `nym-cli network` and `localnet` are the users of this crate.

mod check;
mod contracts;
mod deployment;
mod error;
mod genesis;
mod home;
mod join;
mod messages;
mod parameters;
mod plan;
mod renewal;
mod takeover;
mod validator;
mod values;

pub use check::check;
pub use check::contracts::longest_epoch;
pub use check::votes::shortest_vote;
pub use contracts::{
    Addresses, CONTRACTS, Contract, GOVERNING_MULTISIG, Wasm, addresses_of, can_govern, deployed, version,
};
pub use deployment::{Deployment, migrate_message};
pub use error::FoundingError;
pub use genesis::Founding;
pub use home::Home;
pub use join::{Join, Roles};
pub use messages::{ContractKind, Message};
pub use parameters::{LEAST_NODES, PREFIX, Parameters, SCALARS_OF_A_KEY, objection_to_threshold, places};
pub use plan::{Draft, Plan};
pub use renewal::renewed;
pub use takeover::Takeover;
pub use values::{EPOCH_SECS, MAX_PLACES, duration, share, weakness_of_threshold};

/// The transaction that deploys the contracts, whose code IDs follow the order of [`crate::founding::CONTRACTS`] as in the genesis.
///
/// # Errors
/// None for a verified founding.
pub fn deployment(
    founding: &crate::founding::Founding,
) -> Result<Vec<nyxd_client::Any>, crate::founding::FoundingError> {
    let code_ids = crate::founding::CONTRACTS.iter().map(|contract| contract.name).zip(1..).collect();
    Ok(founding.deployment()?.at_once(&founding.deployer()?, &code_ids)?)
}

/// The account that administers a contract, if it has one. This is not its wasm admin.
///
/// # Errors
/// When the chain does not answer.
pub async fn admin_of(
    chain: &nyxd_client::QueryClient,
    kind: ContractKind,
    address: &nyxd_client::AccountId,
) -> Result<Option<String>, nyxd_client::ClientError> {
    let Some(key) = kind.contract().admin_key else { return Ok(None) };
    Ok(crate::founding::contracts::stored(chain, address, key).await?.as_str().map(str::to_owned))
}

/// What `nym-cli network` tells founders besides its results.
pub mod advice {
    use std::time::SystemTime;

    use url::Url;

    use crate::founding::values::{NEEDS_TLS, Reach, lacks_tls};
    use crate::founding::{Founding, Home, Join, Plan};

    /// Doubtful values of a plan.
    pub fn on_plan(plan: &Plan) -> Vec<String> {
        plan.warnings()
    }

    /// Addresses of an operator that not everybody can reach.
    pub fn on_join(join: &Join) -> Vec<String> {
        join.operator.warnings()
    }

    /// Why this is no endpoint for the public, and whether that is certain.
    pub fn on_endpoint(url: &Url) -> Option<(&'static str, bool)> {
        match Reach::of_url(url) {
            _ if !crate::founding::join::is_public(url) => {
                Some(("it must be http or https, without user, query or fragment", true))
            }
            Reach::Nobody => Some(("nobody can reach it", true)),
            Reach::Local => Some(("it is a local address, which others cannot reach", false)),
            Reach::Everybody => lacks_tls(url).then_some((NEEDS_TLS, true)),
        }
    }

    /// Whether a validator's home lacks its consensus key, so that it needs a remote signer.
    pub fn needs_remote_signer(home: &Home, founding: &Founding) -> bool {
        !home.has_consensus_key(founding)
    }

    /// When the chain makes its first block at the earliest.
    pub fn genesis_time(founding: &Founding) -> Option<SystemTime> {
        humantime::parse_rfc3339(&founding.plan.chain.genesis_time).ok()
    }
}
