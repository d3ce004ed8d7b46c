//! The messages that create, link and hand over the contracts. Addresses come from instantiate2, so contracts that need each
//! other's address get it at once.

use std::collections::BTreeMap;

use cosmwasm_std::{Addr, coin};
use cw_utils::{Duration, Threshold};
use nyxd_client::dkg::contract::msg as dkg;
use nyxd_client::ecash::contract::msg as ecash;
use nyxd_client::group::contract::msg as group;
use nyxd_client::mixnet::contract::constants::NYM;
use nyxd_client::mixnet::contract::msg as mixnet;
use nyxd_client::mixnet::contract::types::{ContractStateParamsUpdate, DelegationsParams, Rewarders};
use nyxd_client::multisig::contract::msg::{self as multisig, AnyExecuteMsg};
use nyxd_client::network_monitors::contract::{Ports, msg as monitors};
use nyxd_client::vesting::contract::msg as vesting;
use nyxd_client::{AccountId, Any, ClientError, Instantiation, QueryClient, execute_contract, leases};
use serde_json::{Value, json};

use crate::founding::contracts::{Addresses, deployed, stored};
use crate::founding::messages::{ContractKind, Message, sparse_json};
use crate::founding::parameters::{DENOM, Parameters, SCALARS_OF_A_KEY};

type Result<T> = std::result::Result<T, ClientError>;

/// Voting on payouts and key shares. Governance proposals have their own period.
const VOTING_SECS: u64 = 3600;

/// Where the contracts are or will be, and who creates them.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Deployment {
    /// What they are instantiated with.
    pub parameters: Parameters,
    /// All contracts. An account stands for one that is left out.
    pub addresses: Addresses,
    creators: Addresses,
    salt: Vec<u8>,
    rewarder: AccountId,
    quorum: Option<Quorum>,
}

/// The quorum that takes the contracts over.
#[derive(Clone, Debug)]
pub(crate) struct Quorum {
    /// Each with its governance key.
    pub(crate) members: Vec<(AccountId, Option<AccountId>)>,
    pub(crate) voting_period_secs: u64,
    pub(crate) delay_secs: u64,
    pub(crate) pays_only_bonded: bool,
    pub(crate) adopts_shared_key: bool,
    pub(crate) exit_ports: Option<Ports>,
}

impl Deployment {
    /// Contracts that stay with their creators, and whose epochs `rewarder` advances. Both maps name every contract.
    pub fn new(
        parameters: Parameters,
        addresses: Addresses,
        creators: Addresses,
        salt: &[u8],
        rewarder: AccountId,
    ) -> Self {
        Self { parameters, addresses, creators, salt: salt.to_vec(), rewarder, quorum: None }
    }

    pub(crate) fn for_quorum(self, quorum: Quorum) -> Self {
        Self { quorum: Some(quorum), ..self }
    }

    /// What the contract's creator has to send so that it exists, runs this code and knows the other contracts. Nothing if all of
    /// that holds.
    ///
    /// # Errors
    /// When the chain does not answer.
    pub async fn messages(&self, chain: &QueryClient, name: &str, code_id: u64) -> Result<Vec<Any>> {
        let (creator, address) = (&self.creators[name], &self.addresses[name]);
        let kind = ContractKind::named(name).ok_or_else(|| ClientError::Message {
            what: "a contract's deployment",
            reason: format!("there is no contract named {name:?}"),
        })?;
        let Some(found) = deployed(chain, address).await? else { return Ok(vec![self.instantiation(kind, code_id)?]) };
        let mut messages = Vec::new();
        let mut needs_migration = found.code_id != code_id;
        for link in broken_links(chain, &self.addresses, name).await? {
            match link.repair {
                Some(repair) => {
                    let message = repair(self.address(link.to).to_string()).json();
                    messages.push(execute_contract(creator, address, &message, &[])?);
                }
                None => needs_migration = true,
            }
        }
        if needs_migration {
            messages
                .insert(0, nyxd_client::migrate(creator, address, code_id, &migrate_message(name, &self.addresses))?);
        }
        Ok(messages)
    }

    /// The transfer that fills the reward pool.
    fn funding(&self, from: &AccountId) -> Any {
        let pool = coin(self.parameters.reward_pool.to_uint_ceil().u128(), DENOM);
        nyxd_client::bank_send(from, self.address(ContractKind::Mixnet), &[pool])
    }

    /// The whole founding as one transaction, so that there is no block in which the deployer holds any power.
    pub(crate) fn at_once(&self, deployer: &AccountId, code_ids: &BTreeMap<&str, u64>) -> Result<Vec<Any>> {
        let instantiations = ContractKind::ALL.map(|kind| self.instantiation(kind, code_ids[kind.name()]));
        let mut messages = instantiations.into_iter().collect::<Result<Vec<_>>>()?;
        messages.push(self.funding(deployer));
        if let Some(quorum) = &self.quorum {
            messages.extend(self.handover(deployer, quorum, 1, true)?);
        }
        Ok(messages)
    }

    /// The deployer begins as the group's only member. Its one proposal accepts every contract, and replaces it by the signers.
    /// That this proposal executes shows that the multisig can administer them.
    pub(crate) fn handover(
        &self,
        deployer: &AccountId,
        quorum: &Quorum,
        proposal_id: u64,
        begins_ceremony: bool,
    ) -> Result<Vec<Any>> {
        let Quorum { members, voting_period_secs, delay_secs, pays_only_bonded, adopts_shared_key, exit_ports } =
            quorum;
        let multisig = self.address(ContractKind::Multisig);

        let add = members.iter().map(|(member, _)| voting_member(member)).collect();
        let proposed = (ContractKind::ALL.into_iter().filter_map(Message::accept_admin))
            .chain([group::ExecuteMsg::UpdateMembers { remove: vec![deployer.to_string()], add }.into()])
            .chain(begins_ceremony.then(|| dkg::ExecuteMsg::InitiateDkg {}.into()));
        let msgs = proposed.map(|message| message.proposed(self.address(message.contract()))).collect();

        let Rewarders { stagger_secs, term_secs, .. } = Rewarders::default();
        // Every rewarder's turn has to come early in a short epoch, too.
        let stagger_secs = stagger_secs.min(self.parameters.epoch.as_secs() / 12).max(1);
        let group = Some(Addr::unchecked(self.address(ContractKind::Group).as_ref()));
        // Without a minimum, many accounts could cheaply lengthen every epoch's transition.
        let delegations_params = Some(DelegationsParams { minimum_delegation: Some(coin(NYM, DENOM)) });
        let update = ContractStateParamsUpdate { delegations_params, ..Default::default() };
        let (voting_period_secs, delay_secs) = (Some(*voting_period_secs), Some(*delay_secs));
        let mut sent: Vec<Message> = vec![
            mixnet::ExecuteMsg::UpdateContractStateParams { update }.into(),
            mixnet::ExecuteMsg::UpdateRewarders(Rewarders { group, stagger_secs, term_secs }).into(),
            AnyExecuteMsg::UpdateRules { voting_period_secs, delay_secs, threshold: None }.into(),
        ];
        if *pays_only_bonded {
            let mixnet_contract = Some(self.address(ContractKind::Mixnet).to_string());
            sent.push(ecash::ExecuteMsg::RestrictPayouts { mixnet_contract }.into());
        }
        if *adopts_shared_key {
            sent.push(ecash::ExecuteMsg::AdoptSharedKey {}.into());
        }
        if let Some(ports) = exit_ports {
            sent.push(monitors::ExecuteMsg::UpdateExitPolicy { open: ports.to_string(), close: String::new() }.into());
        }
        sent.extend(ContractKind::ALL.into_iter().filter_map(|kind| Message::offer_admin(kind, Some(multisig))));
        sent.push(AnyExecuteMsg::ProposeGovernance { description: "Founding".to_owned(), msgs }.into());
        sent.push(AnyExecuteMsg::Execute { proposal_id }.into());
        for (member, key) in members.iter().filter(|(_, key)| key.is_some()) {
            let key = key.as_ref().map(ToString::to_string);
            sent.push(AnyExecuteMsg::SetGovernanceKey { member: member.to_string(), key }.into());
        }

        let sent = sent
            .iter()
            .map(|message| execute_contract(deployer, self.address(message.contract()), &message.json(), &[]));
        sent.chain([Ok(nyxd_client::update_admin(deployer, multisig, multisig))]).collect()
    }

    fn instantiation(&self, kind: ContractKind, code_id: u64) -> Result<Any> {
        let creator = &self.creators[kind.name()];
        // The multisig's creator still has to set its rules.
        let admin = if kind == ContractKind::Multisig { creator } else { self.owner(kind) };
        let new =
            Instantiation { code_id, label: format!("Nym {kind} contract"), admin: Some(admin.clone()), funds: vec![] };
        nyxd_client::instantiate2(creator, &new, &self.instantiate_message(kind), &self.salt)
    }

    fn address(&self, kind: ContractKind) -> &AccountId {
        &self.addresses[kind.name()]
    }

    fn owner(&self, kind: ContractKind) -> &AccountId {
        if self.quorum.is_some() { self.address(ContractKind::Multisig) } else { &self.creators[kind.name()] }
    }

    fn instantiate_message(&self, kind: ContractKind) -> Value {
        let (parameters, creator) = (&self.parameters, &self.creators[kind.name()]);
        let address = |kind| self.address(kind).to_string();
        let (group_addr, multisig_addr) = (address(ContractKind::Group), address(ContractKind::Multisig));
        match kind {
            ContractKind::Mixnet => self.mixnet_message(),
            ContractKind::Vesting => json!(vesting::InstantiateMsg {
                mixnet_contract_address: address(ContractKind::Mixnet),
                mix_denom: DENOM.to_owned(),
            }),
            ContractKind::Monitors => {
                json!(monitors::InstantiateMsg { orchestrator_address: self.owner(kind).to_string() })
            }
            ContractKind::Names | ContractKind::Services => {
                json!(leases::common::InstantiateMsg { deposit_required: coin(100 * NYM, DENOM), term_days: None })
            }
            ContractKind::Group => json!(group::InstantiateMsg {
                admin: Some(creator.to_string()),
                members: self.quorum.iter().map(|_| voting_member(creator)).collect(),
            }),
            ContractKind::Multisig => json!(multisig::InstantiateMsg {
                group_addr,
                coconut_bandwidth_contract_address: address(ContractKind::Ecash),
                coconut_dkg_contract_address: address(ContractKind::Dkg),
                mixnet_contract_address: Some(address(ContractKind::Mixnet)),
                threshold: Threshold::AbsolutePercentage { percentage: parameters.threshold },
                max_voting_period: Duration::Time(VOTING_SECS),
                executor: None,
                proposal_deposit: None,
            }),
            ContractKind::Ecash => json!(ecash::InstantiateMsg {
                holding_account: self.owner(kind).to_string(),
                multisig_addr,
                group_addr,
                deposit_amount: coin(parameters.ticketbook_price, DENOM),
            }),
            ContractKind::Dkg => {
                let seconds = parameters.ceremony_phase.as_secs();
                let times = nyxd_client::dkg::contract::types::TimeConfiguration {
                    public_key_submission_time_secs: seconds,
                    dealing_exchange_time_secs: seconds,
                    verification_key_submission_time_secs: seconds,
                    verification_key_validation_time_secs: seconds,
                    verification_key_finalization_time_secs: seconds,
                    ..Default::default()
                };
                json!(dkg::InstantiateMsg {
                    group_addr,
                    multisig_addr,
                    time_configuration: Some(times),
                    mix_denom: DENOM.to_owned(),
                    key_size: SCALARS_OF_A_KEY,
                    ceremony_rules: None,
                })
            }
        }
    }

    /// The contract's type would write out its defaults, and so change the hash of every genesis.
    fn mixnet_message(&self) -> Value {
        let parameters = &self.parameters;
        json!({
            "rewarding_validator_address": self.rewarder,
            "vesting_contract_address": self.address(ContractKind::Vesting),
            "multisig_address": self.address(ContractKind::Multisig),
            "rewarding_denom": DENOM,
            "epochs_in_interval": 720,
            "epoch_duration": parameters.epoch,
            "key_validity_in_epochs": parameters.key_validity,
            "current_nym_node_version": parameters.node_version,
            "initial_rewarding_params": {
                "initial_reward_pool": parameters.reward_pool,
                "initial_staking_supply": parameters.staking_supply,
                "staking_supply_scale_factor": parameters.staking_supply_growth,
                "sybil_resistance": "0.3",
                "active_set_work_factor": "10",
                "interval_pool_emission": "0.02",
                "rewarded_set_params": parameters.places,
            },
        })
    }
}

fn voting_member(account: &AccountId) -> cw4::Member {
    cw4::Member { addr: account.to_string(), weight: 1 }
}

/// The message that migrates a contract and points it at the others.
pub fn migrate_message(name: &str, addresses: &Addresses) -> Value {
    let address = |kind: ContractKind| addresses.get(kind.name()).map(ToString::to_string).unwrap_or_default();
    let mut message = match ContractKind::named(name) {
        Some(ContractKind::Mixnet) => {
            let vesting_contract_address = Some(address(ContractKind::Vesting));
            sparse_json(&mixnet::MigrateMsg { vesting_contract_address, ..Default::default() }, &[])
        }
        Some(ContractKind::Multisig) => json!(multisig::MigrateMsg {
            coconut_bandwidth_address: address(ContractKind::Ecash),
            coconut_dkg_address: address(ContractKind::Dkg),
            mixnet_contract_address: Some(address(ContractKind::Mixnet)),
        }),
        _ => json!({}),
    };
    // An address that is not known is null.
    let fields = message.as_object_mut().into_iter().flat_map(|fields| fields.values_mut());
    fields.filter(|field| field.as_str() == Some("")).for_each(|field| *field = Value::Null);
    message
}

/// An address that one contract stores of another.
pub(crate) struct Link {
    pub(crate) to: ContractKind,
    key: &'static str,
    /// A JSON pointer into the stored value.
    field: &'static str,
    /// The admin's message that sets it. Without one, only a migration can.
    repair: Option<fn(String) -> Message>,
}

pub(crate) async fn broken_links(chain: &QueryClient, addresses: &Addresses, name: &str) -> Result<Vec<Link>> {
    use ContractKind::{Dkg, Ecash, Group, Mixnet, Monitors, Multisig, Names, Services, Vesting};

    let link = |to, key, field| Link { to, key, field, repair: None };
    let links = match ContractKind::named(name) {
        Some(Mixnet) => vec![
            link(Vesting, "state", "/vesting_contract_address"),
            Link {
                repair: Some(|address| mixnet::ExecuteMsg::UpdateMultisig { address: Some(address) }.into()),
                ..link(Multisig, "multisig", "")
            },
        ],
        Some(Vesting) => vec![Link {
            repair: Some(|address| vesting::ExecuteMsg::UpdateMixnetAddress { address }.into()),
            ..link(Mixnet, "mix", "")
        }],
        Some(Multisig) => vec![
            link(Group, "config", "/group_addr"),
            link(Ecash, "config", "/coconut_bandwidth_addr"),
            link(Dkg, "config", "/coconut_dkg_addr"),
            link(Mixnet, "mixnet", ""),
        ],
        Some(Ecash) => vec![link(Group, "config", "/group_addr"), link(Multisig, "multisig", "")],
        Some(Dkg) => vec![link(Group, "state", "/group_addr"), link(Multisig, "state", "/multisig_addr")],
        Some(Monitors | Names | Services | Group) | None => vec![],
    };
    let mut broken = Vec::new();
    for link in links {
        let Some(expected) = addresses.get(link.to.name()) else { continue };
        if stored(chain, &addresses[name], link.key).await?.pointer(link.field) != Some(&json!(expected)) {
            broken.push(link);
        }
    }
    Ok(broken)
}
