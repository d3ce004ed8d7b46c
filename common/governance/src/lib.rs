//! What the quorum and the validators are deciding (`docs/protocol/governance.md`).
//!
//! [`Governance::pending`] lists the proposals that can still take effect. What a proposal does is always derived from its
//! messages, and never taken from its proposer's words.
//!
//! This crate is for this project's programs alone, and may change in any release.
#![deny(unreachable_pub)]
#![allow(clippy::missing_errors_doc, reason = "they all fail when the chain does not answer")]

mod actions;
mod checks;
mod consequences;
mod departure;
mod effects;
mod exit_policy;
mod explanation;
pub mod founding;
mod json;
mod meanings;
mod members;
mod pending;
mod quorum;
mod release;
mod signers;
mod stored;
mod units;
mod validators;

use std::sync::Arc;

pub use departure::Departure;
pub use effects::{Effects, Scheduled};
pub use exit_policy::USUAL_EXIT_PORTS;
pub use explanation::{Explanation, standing};
pub use json::check_unique_keys;
pub use members::{Member, Members, count, host_name};
use nym_network::{ChainDetails, Network, variable};
use nyxd_client::multisig::Multisig;
pub use nyxd_client::multisig::contract::details::{ProposalDetails, ProposalState, VoteCount, votes_needed};
use nyxd_client::{AccountId, ClientError, Contract, QueryClient};
pub use pending::{Pending, PendingProposal, State, Voters, one_line};
pub use release::Comparison;
pub use signers::{Holder, Keys, QuorumState};
pub use units::{relative, with_dates};

use crate::founding::{Addresses, FoundingError, addresses_of};
pub use crate::founding::{ContractKind, Message};

type Result<T, E = ClientError> = std::result::Result<T, E>;

/// Reads the governance of one network.
#[derive(Clone, Debug)]
pub struct Governance {
    chain: QueryClient,
    addresses: Addresses,
    units: ChainDetails,
    release: Option<Arc<release::Release>>,
}

impl Governance {
    /// Asks nothing yet. It fails only if the network has a malformed address.
    pub fn new(chain: QueryClient, network: &Network) -> Result<Self> {
        let addresses = addresses_of(network).map_err(|error| match error {
            FoundingError::Chain(error) => error,
            other => malformed("the network's contracts", other),
        })?;
        Ok(Self { chain, addresses, units: network.details.chain_details.clone(), release: None })
    }

    /// The address of one of the network's contracts.
    pub fn address(&self, kind: ContractKind) -> Option<&AccountId> {
        self.addresses.get(kind.name())
    }

    /// Which of the network's contracts is at this address.
    pub fn kind_of(&self, address: &str) -> Option<ContractKind> {
        ContractKind::ALL.into_iter().find(|kind| self.address(*kind).is_some_and(|known| known.as_ref() == address))
    }

    fn contract<M>(&self, kind: ContractKind) -> Result<Contract<M>> {
        let name = match kind {
            ContractKind::Mixnet => variable::MIXNET_CONTRACT_ADDRESS,
            ContractKind::Monitors => variable::NETWORK_MONITORS_CONTRACT_ADDRESS,
            ContractKind::Group => variable::GROUP_CONTRACT_ADDRESS,
            ContractKind::Multisig => variable::MULTISIG_CONTRACT_ADDRESS,
            ContractKind::Ecash => variable::ECASH_CONTRACT_ADDRESS,
            ContractKind::Dkg => variable::COCONUT_DKG_CONTRACT_ADDRESS,
            other => other.name(),
        };
        Ok(Contract::new(self.chain.clone(), self.address(kind).ok_or(ClientError::NoContract { name })?.clone()))
    }

    fn multisig(&self) -> Result<Multisig> {
        self.contract(ContractKind::Multisig)
    }
}

fn malformed(what: &str, reason: impl ToString) -> ClientError {
    ClientError::Answer { what: what.to_owned(), reason: reason.to_string() }
}
