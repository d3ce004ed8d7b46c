//! Hands the contracts to the quorum by the founding's own messages, so that governance can be rehearsed.

use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use nym_governance::founding::{CONTRACTS, Takeover};
use nyxd_client::dkg::contract::types::EpochState;
use nyxd_client::network_monitors::contract::msg::ExecuteMsg;
use nyxd_client::{execute_contract, update_admin};
use serde_json::json;

use crate::accounts::Account;
use crate::error::LocalnetError;
use crate::network::Localnet;
use crate::steps::Outcome;
use crate::{funds, parameters};

/// The delay of `--governed`, in epochs. Stakers need two to leave.
pub(crate) const DELAY_EPOCHS: u32 = 6;
/// The multisig wants one block for each such period of a delay.
const BLOCK_SPACING: Duration = Duration::from_secs(10);
/// A payout can take the number of the handover's proposal first.
const ATTEMPTS: usize = 3;

impl Localnet {
    /// Makes the quorum the only admin of every contract, as a founding does. The signers become its members, each with
    /// a [governance key](Localnet::governance_key), and advance the epochs. Proposals then wait for `delay`, and only bonded nodes
    /// are paid for tickets. A network that was handed over before stays as it is.
    ///
    /// # Errors
    /// Without signers or nodes, or when a contract has another admin than the localnet's.
    pub async fn hand_over(&self, delay: Duration) -> Result<(), LocalnetError> {
        if self.is_handed_over().await? {
            return Ok(());
        }
        self.steps.run("governance", Box::pin(hand_over(self, delay))).await
    }

    /// The account that proposes and votes for the signer with this number, from 1, after [`Localnet::hand_over`].
    pub fn governance_key(&self, number: usize) -> Account {
        self.derived(&format!("governance-{number}"))
    }

    /// Makes the blocks that a passed proposal waits for, up to the end of its delay. Signers then catch up on the epochs.
    ///
    /// # Errors
    /// When no such governance proposal has passed.
    pub async fn skip_delay(&self, proposal_id: u64) -> Result<(), LocalnetError> {
        let schedule = self.quorum.multisig.schedule(proposal_id).await?;
        let Some((delay, (from, _))) = schedule.and_then(|found| Some((found.delay_secs, found.window()?))) else {
            return Err(LocalnetError::Quorum(format!("governance proposal {proposal_id} has not passed")));
        };
        self.chain.mine(delay.div_ceil(BLOCK_SPACING.as_secs())).await?;
        self.warp_to(from.cast_signed()).await
    }

    /// Opens all ports on the chain if [`crate::Setup::exit_policy_on_chain`] is set, and returns whether the chain has a list.
    pub(crate) async fn publish_exit_policy(&self) -> Result<bool, LocalnetError> {
        let monitors = self.monitors_admin();
        let has_list = monitors.exit_policy().await?.is_some();
        if has_list || !self.setup.exit_policy_on_chain || self.is_handed_over().await? {
            return Ok(has_list);
        }
        let all = ExecuteMsg::UpdateExitPolicy { open: "1-65535".to_owned(), close: String::new() };
        match monitors.execute(&all, vec![], "exit policy").await {
            Err(error) if error.is_unknown_message() => Ok(false),
            sent => Ok(sent.map(|_| true)?),
        }
    }

    /// The handover is the only transaction in which the deployer gives up the multisig.
    pub(crate) async fn is_handed_over(&self) -> Result<bool, LocalnetError> {
        let deployer = self.derived("deployer").address;
        let admin = self.queries().contract_info(self.quorum.multisig.address()).await?.admin;
        Ok(self.chain.sent_by(&deployer).await? > 0 && admin != Some(deployer))
    }

    fn derived(&self, role: &str) -> Account {
        Account::derive(&self.accounts.master.mnemonic, role).expect("the master's words have derived other accounts")
    }
}

async fn hand_over(network: &Localnet, delay: Duration) -> Result<((), Outcome), LocalnetError> {
    if network.signers.is_empty() || network.nodes.is_empty() {
        return Err(LocalnetError::Quorum("only a network with signers and nodes can be handed over".into()));
    }
    let deployer = network.derived("deployer");
    let keys: Vec<_> = (1..=network.signers.len()).map(|number| network.governance_key(number)).collect();
    let wanted: Vec<_> = keys.iter().chain([&deployer]).map(|account| (account, funds::FEES)).collect();
    funds::open_accounts(network, &wanted).await?;
    offer_contracts(network, &deployer).await?;

    let members = network.accounts.signers.iter().zip(&keys);
    let mut takeover = Takeover {
        members: members.map(|(signer, key)| (signer.address.clone(), Some(key.address.clone()))).collect(),
        delay_secs: delay.as_secs(),
        proposal_id: 0,
        begins_ceremony: network.quorum.dkg.current_epoch().await?.state == EpochState::WaitingInitialisation,
    };
    let multisig = &network.quorum.multisig;
    let next_id = async || {
        let latest = multisig.latest_proposals().take(1).try_collect::<Vec<_>>().await?;
        Ok::<_, LocalnetError>(latest.first().map_or(1, |latest| latest.id + 1))
    };
    for attempt in 1.. {
        takeover.proposal_id = next_id().await?;
        let parameters = parameters::of_contracts(&network.setup)?;
        let messages = takeover.messages(parameters, network.contracts.clone(), &deployer.address)?;
        match network.client(&deployer).execute_messages(messages, "handover").await {
            Ok(_) => break,
            Err(error) if attempt == ATTEMPTS || next_id().await? == takeover.proposal_id => return Err(error.into()),
            Err(_) => {}
        }
    }

    let mut wrong = Vec::new();
    for (name, address) in &network.contracts {
        if network.queries().contract_info(address).await?.admin.as_ref() != Some(multisig.address()) {
            wrong.push(format!("the multisig is not the wasm admin of {name}"));
        }
    }
    let delay = humantime::format_duration(delay);
    Ok(((), Outcome::of(&wrong, format!("the quorum administers all contracts, with a delay of {delay}"))))
}

/// A founding has one deployer, and a localnet an admin for each contract. An interrupted run goes on with the next contract.
async fn offer_contracts(network: &Localnet, deployer: &Account) -> Result<(), LocalnetError> {
    let mut offers = Vec::new();
    for name in CONTRACTS.iter().map(|contract| contract.name) {
        let (admin, address) = (network.accounts.admin(name), &network.contracts[name]);
        if network.queries().contract_info(address).await?.admin.as_ref() == Some(&deployer.address) {
            continue;
        }
        let mut messages = vec![update_admin(&admin.address, address, &deployer.address)];
        if name != "multisig" {
            let offer = json!({"offer_admin": {"admin": deployer.address}});
            messages.push(execute_contract(&admin.address, address, &offer, &[])?);
        }
        // All are tried before one is sent, so that a refusal changes nothing.
        network.client(admin).simulate(messages.clone(), "").await.map_err(|error| {
            let role = &admin.role;
            LocalnetError::Quorum(format!("{role} cannot hand over {name} ({error}): start a new network with --reset"))
        })?;
        offers.push((admin, messages));
    }
    for (admin, messages) in offers {
        network.client(admin).execute_messages(messages, "handover").await?;
    }
    Ok(())
}
