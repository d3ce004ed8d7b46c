//! The founding's handover, for contracts that are in use already.

use nyxd_client::group::contract::msg as group;
use nyxd_client::{AccountId, Any, ClientError, execute_contract, update_admin};

use crate::founding::contracts::Addresses;
use crate::founding::deployment::{Deployment, Quorum};
use crate::founding::messages::{ContractKind, Message};
use crate::founding::parameters::Parameters;

/// That of a new plan.
const VOTING_PERIOD_SECS: u64 = 7 * 86_400;
/// With this weight, the deployer passes its one proposal without the group's members.
const DEPLOYER_WEIGHT: u64 = 1_000_000;

/// The quorum that takes over a running network, whose contracts are offered to a deployer that is their wasm admin.
#[derive(Clone, Debug)]
pub struct Takeover {
    /// Each with its governance key.
    pub members: Vec<(AccountId, Option<AccountId>)>,
    /// The delay of its proposals.
    pub delay_secs: u64,
    /// The number of the multisig's next proposal.
    pub proposal_id: u64,
    /// Whether the first keys have yet to be made.
    pub begins_ceremony: bool,
}

impl Takeover {
    /// The deployer's one transaction.
    ///
    /// # Errors
    /// When a message cannot be serialised.
    pub fn messages(
        &self,
        parameters: Parameters,
        addresses: Addresses,
        deployer: &AccountId,
    ) -> Result<Vec<Any>, ClientError> {
        let mut messages = Vec::new();
        for kind in ContractKind::ALL {
            let (Some(accept), address) = (Message::accept_admin(kind), &addresses[kind.name()]) else { continue };
            messages.push(execute_contract(deployer, address, &accept.json(), &[])?);
            messages.push(update_admin(deployer, address, &addresses["multisig"]));
        }
        let add = vec![cw4::Member { addr: deployer.to_string(), weight: DEPLOYER_WEIGHT }];
        let join = group::ExecuteMsg::UpdateMembers { remove: Vec::new(), add };
        messages.push(execute_contract(deployer, &addresses["group"], &join, &[])?);

        let quorum = Quorum {
            members: self.members.clone(),
            voting_period_secs: VOTING_PERIOD_SECS,
            delay_secs: self.delay_secs,
            pays_only_bonded: true,
            adopts_shared_key: false,
            exit_ports: None,
        };
        let deployment = Deployment::new(parameters, addresses, Addresses::new(), &[], deployer.clone());
        messages.extend(deployment.handover(deployer, &quorum, self.proposal_id, self.begins_ceremony)?);
        Ok(messages)
    }
}
