//! The contracts of the quorum of signers, which know one another.

use nym_network::{Network, variable};

use crate::dkg::Dkg;
use crate::ecash::Ecash;
use crate::group::Group;
use crate::multisig::Multisig;
use crate::{AccountId, ClientError, Ledger, parse_address};

/// The contracts that the signers of ticketbooks share.
#[derive(Clone, Debug)]
pub struct QuorumContracts<L> {
    /// Deposits, the blacklist and payments.
    pub ecash: Ecash<L>,
    /// Key generations.
    pub dkg: Dkg<L>,
    /// Who votes.
    pub group: Group<L>,
    /// Their votes.
    pub multisig: Multisig<L>,
}

impl<L: Ledger + Clone> QuorumContracts<L> {
    /// Those that a network's description names.
    ///
    /// # Errors
    /// [`ClientError::NoContract`] where it lacks one, [`ClientError::Address`] where one is no address.
    pub fn of(network: &Network, ledger: L) -> Result<Self, ClientError> {
        let known = &network.details.contracts;
        let address = |name: &'static str, value: &Option<String>| -> Result<AccountId, ClientError> {
            parse_address(value.as_deref().ok_or(ClientError::NoContract { name })?, ledger.prefix())
        };
        let ecash = address(variable::ECASH_CONTRACT_ADDRESS, &known.ecash_contract_address)?;
        let dkg = address(variable::COCONUT_DKG_CONTRACT_ADDRESS, &known.coconut_dkg_contract_address)?;
        let group = address(variable::GROUP_CONTRACT_ADDRESS, &known.group_contract_address)?;
        let multisig = address(variable::MULTISIG_CONTRACT_ADDRESS, &known.multisig_contract_address)?;
        Ok(Self {
            ecash: Ecash::new(ledger.clone(), ecash),
            dkg: Dkg::new(ledger.clone(), dkg),
            group: Group::new(ledger.clone(), group),
            multisig: Multisig::new(ledger, multisig),
        })
    }
}
