//! The changes that members can propose, and the messages that the multisig would send for them.

use std::time::Duration;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand, ValueEnum};
use cosmwasm_std::{BankMsg, Binary, CosmosMsg, Decimal, WasmMsg};
use cw_utils::Threshold;
use nym_contracts_common::Percent;
use nym_governance::founding::{
    Addresses, addresses_of, advice, duration, longest_epoch, objection_to_threshold, share,
};
use nym_governance::{ContractKind, Message, Scheduled};
use nym_mixnet_contract::msg as mixnet;
use nym_mixnet_contract::types::{
    ContractStateParamsUpdate, IntervalRewardingParamsUpdate, OperatorsParamsUpdate, RewardedSetParams,
};
use nym_multisig_contract::msg::AnyExecuteMsg as MultisigMsg;
use nyxd_client::dkg::contract::msg::ExecuteMsg as DkgMsg;
use nyxd_client::dkg::contract::types::EpochState;
use nyxd_client::ecash::contract::msg as ecash;
use nyxd_client::group::contract::msg as group;
use nyxd_client::{AccountId, Config, QueryClient, QuorumContracts};
use url::Url;

use super::exit_policy::PortChange;
use super::governance::governance_key;
use super::migration::Migration;
use crate::output::progress;
use crate::{Amount, CliError, Session, message};

pub(super) const ACCOUNT_BYTES: usize = 20;

#[derive(Debug, Subcommand)]
pub(in crate::args) enum Change {
    /// Propose to add a signer, and to reshare the key
    AddMember {
        /// Its account
        address: String,
        /// The account that casts its manual votes and stays off its server
        #[arg(long, value_name = "ACCOUNT")]
        governance_key: String,
    },
    /// Propose to remove a signer, and to reshare the key
    RemoveMember {
        /// Its account
        address: String,
    },
    /// Propose to replace a signer, and to reshare the key
    ReplaceMember {
        /// The account that leaves
        old: String,
        /// The account that joins
        new: String,
        /// The account that casts its manual votes; it may be that of the member who leaves
        #[arg(long, value_name = "ACCOUNT")]
        governance_key: String,
    },
    /// Propose to replace a member's lost or stolen governance key
    GovernanceKey {
        /// The member's account
        member: String,
        /// The new key's account
        account: String,
    },
    /// Propose to stop paying for tickets at once, for at most five days
    PausePayouts {
        /// Like 2days, counted from the execution; 0s ends a pause
        #[arg(value_parser = duration)]
        duration: Duration,
    },
    /// Propose to revoke a leaked key at once, after a ceremony has replaced it
    RevokeKey {
        /// The DKG epoch of that key, as `nym-api dkg status` shows it
        epoch: u64,
    },
    /// Propose the RPC endpoints that `network env` gives to newcomers
    Endpoints {
        /// All of them, like https://rpc.example/
        #[arg(required = true, value_name = "URL")]
        urls: Vec<Url>,
    },
    /// Propose the share of the members that passes a proposal
    Threshold {
        /// More than 0.5, and no more members than sign a ticketbook; 2/3 is the safe value
        #[arg(value_parser = share)]
        share: Decimal,
    },
    /// Propose how long votes last, and how long migrations and changes to money wait
    #[group(required = true, multiple = true)]
    Periods {
        /// Like 7days
        #[arg(long, value_name = "DURATION", value_parser = duration)]
        voting_period: Option<Duration>,
        /// Like 3days
        #[arg(long, value_name = "DURATION", value_parser = duration)]
        delay: Option<Duration>,
    },
    /// Propose a key ceremony
    Ceremony {
        /// What it does
        #[arg(value_enum, default_value = "reshare")]
        kind: Ceremony,
    },
    /// Propose to migrate all contracts to the installed release, or only some
    ///
    /// It uploads the code first, unless the chain has it.
    Migrate(Migration),
    /// Propose the price of a ticketbook
    Price {
        /// Like 75nym
        amount: Amount,
    },
    /// Propose who can be paid for tickets
    Payouts {
        /// Who
        #[arg(value_enum)]
        to: Payees,
    },
    /// Propose that clients buy all ticketbooks under one published key, so that a double spend names no buyer
    SharedKey,
    /// Propose how many nodes get each role, from the next interval on
    Places(Places),
    /// Propose the least stake that clients demand of each hop, from the next epoch on
    ///
    /// `network check` advises the amounts.
    Floors {
        /// Of each mix layer, like 500000nym; with 0 a floor follows from the stakes
        #[arg(long, value_name = "AMOUNT")]
        layer: Amount,
        /// Of all entry gateways
        #[arg(long, value_name = "AMOUNT")]
        entry: Amount,
        /// Of all exits
        #[arg(long, value_name = "AMOUNT")]
        exit: Amount,
    },
    /// Propose to open or close ports at all exits that have no policy of their own
    ExitPolicy(PortChange),
    /// Propose the release that nodes are expected to be compatible with
    NodeVersion {
        /// Like 1.31.0
        version: semver::Version,
    },
    /// Propose parameters of the mixnet contract
    Parameters(Parameters),
    /// Propose that the quorum accepts the administration of contracts that were offered to it
    AcceptAdmin {
        /// The contracts
        #[arg(required = true, value_parser = contract_names())]
        contracts: Vec<ContractKind>,
    },
    /// Propose to offer a contract's administration to an account; nothing changes until that accepts
    OfferAdmin {
        /// The contract
        #[arg(value_parser = contract_names())]
        contract: ContractKind,
        /// The account; omit to withdraw the offer
        address: Option<String>,
    },
    /// Propose to send coins that the multisig holds
    Send {
        /// The recipient
        address: String,
        /// Like 100nym
        amount: Amount,
    },
    /// Propose to cancel a proposal that has not been executed
    Cancel {
        /// Proposal ID
        proposal: u64,
    },
    /// Propose any other message of a contract's admin
    Message {
        /// The contract
        #[arg(value_parser = contract_names())]
        contract: ContractKind,
        /// JSON, or @FILE
        message: String,
    },
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(in crate::args) enum Ceremony {
    /// New shares of the same key, for today's members
    Reshare,
    /// A new key, in place of any ceremony that is running
    NewKey,
    /// End the running ceremony
    Cancel,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(in crate::args) enum Payees {
    /// Only bonded nodes
    Bonded,
    /// Any account
    Anyone,
}

#[derive(Debug, Args)]
#[group(required = true, multiple = true)]
pub(in crate::args) struct Places {
    /// Entry gateways
    #[arg(long, value_name = "N")]
    entry_gateways: Option<u32>,
    /// Exit gateways
    #[arg(long, value_name = "N")]
    exit_gateways: Option<u32>,
    /// Mixnodes, a multiple of 3
    #[arg(long, value_name = "N")]
    mixnodes: Option<u32>,
    /// Standby nodes
    #[arg(long, value_name = "N")]
    standby: Option<u32>,
    /// From the next epoch on
    #[arg(long)]
    immediately: bool,
}

#[derive(Debug, Args)]
#[group(required = true, multiple = true)]
pub(in crate::args) struct Parameters {
    /// Length of an epoch from the next interval on, like 1h
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    epoch: Option<Duration>,
    /// Epochs for which a Sphinx key is valid
    #[arg(long, value_name = "EPOCHS")]
    key_validity: Option<u32>,
    /// The least that a node can be bonded with
    #[arg(long, value_name = "AMOUNT")]
    minimum_pledge: Option<Amount>,
    /// The reward pool from the next interval on. The contract must hold the coins already
    #[arg(long, value_name = "AMOUNT")]
    reward_pool: Option<Amount>,
    /// The stake that saturates all places, from the next interval on
    #[arg(long, value_name = "AMOUNT")]
    staking_supply: Option<Amount>,
    /// Share of the pool that an interval pays, like 2% or 0.02, from the next interval on
    #[arg(long, value_name = "SHARE", value_parser = share)]
    emission: Option<Decimal>,
}

pub(super) fn contract_names() -> impl TypedValueParser<Value = ContractKind> {
    let names = PossibleValuesParser::new(ContractKind::ALL.map(ContractKind::name));
    names.try_map(|name| ContractKind::named(&name).ok_or("there is no such contract"))
}

type Messages = Result<Vec<CosmosMsg>, CliError>;

struct Builder<'a> {
    session: &'a Session,
    chain: QueryClient,
    quorum: QuorumContracts<QueryClient>,
    addresses: Addresses,
}

impl Change {
    pub(super) async fn messages(self, session: &Session) -> Messages {
        let (network, chain) = (session.network()?, session.queries()?);
        let quorum = QuorumContracts::of(&network, chain.clone())?;
        let builder = Builder { session, chain, quorum, addresses: addresses_of(&network)? };
        let one = |message: Message| Ok(vec![builder.execute(message)?]);
        let account = |address: &str| session.address_or_own(Some(address));
        match self {
            Self::AddMember { address, governance_key } => {
                builder.members(None, Some((account(&address)?, governance_key))).await
            }
            Self::RemoveMember { address } => builder.members(Some(account(&address)?), None).await,
            Self::ReplaceMember { old, new, governance_key } => {
                builder.members(Some(account(&old)?), Some((account(&new)?, governance_key))).await
            }
            Self::GovernanceKey { member, account: key } => {
                let member = account(&member)?;
                builder.require_member(&member).await?;
                Ok(vec![builder.key_of(&member, &key, None).await?])
            }
            Self::PausePayouts { duration } => {
                one(ecash::ExecuteMsg::PausePayouts { duration_secs: duration.as_secs() }.into())
            }
            Self::RevokeKey { epoch } => one(DkgMsg::EndKeyGeneration { epoch_id: epoch }.into()),
            Self::Endpoints { urls } => {
                builder.try_endpoints(&urls).await?;
                one(MultisigMsg::SetRpcEndpoints { urls: urls.into_iter().map(String::from).collect() }.into())
            }
            Self::Threshold { share } => {
                if let Some(reason) = objection_to_threshold(share, builder.quorum.group.total_weight().await?) {
                    return Err(CliError::value("the threshold", share, reason));
                }
                let threshold = Some(Threshold::AbsolutePercentage { percentage: share });
                one(MultisigMsg::UpdateRules { voting_period_secs: None, delay_secs: None, threshold }.into())
            }
            Self::Periods { voting_period, delay } => {
                let least = longest_epoch(&session.mixnet()?).await?.saturating_mul(2);
                if let Some(delay) = delay.filter(|delay| *delay < least) {
                    let reason =
                        format!("stakers need two epochs to leave, which is {}", humantime::format_duration(least));
                    return Err(CliError::value("the delay", humantime::format_duration(delay), reason));
                }
                let [voting_period_secs, delay_secs] =
                    [voting_period, delay].map(|period| period.map(|period| period.as_secs()));
                one(MultisigMsg::UpdateRules { voting_period_secs, delay_secs, threshold: None }.into())
            }
            Self::Ceremony { kind } => builder.ceremony(kind).await,
            Self::Migrate(migration) => migration.messages(session).await,
            Self::Price { amount } => {
                one(ecash::ExecuteMsg::UpdateDefaultDepositValue { new_deposit: session.coin(&amount)? }.into())
            }
            Self::Payouts { to } => {
                let mixnet = matches!(to, Payees::Bonded).then(|| builder.address(ContractKind::Mixnet)).transpose()?;
                one(ecash::ExecuteMsg::RestrictPayouts { mixnet_contract: mixnet.map(ToString::to_string) }.into())
            }
            Self::SharedKey => {
                if builder.quorum.ecash.is_shared_key_adopted().await? {
                    return Err(CliError::Refused("the shared key is already adopted".to_owned()));
                }
                one(ecash::ExecuteMsg::AdoptSharedKey {}.into())
            }
            Self::Places(Places { entry_gateways, exit_gateways, mixnodes, standby, immediately }) => {
                let mixnet = session.mixnet()?;
                let now = if immediately {
                    mixnet.rewarding_params().await?.rewarded_set
                } else {
                    Scheduled::read(&mixnet).await?.places()
                };
                let rewarded_set_params = Some(RewardedSetParams {
                    entry_gateways: entry_gateways.unwrap_or(now.entry_gateways),
                    exit_gateways: exit_gateways.unwrap_or(now.exit_gateways),
                    mixnodes: mixnodes.unwrap_or(now.mixnodes),
                    standby: standby.unwrap_or(now.standby),
                });
                let updated_params = IntervalRewardingParamsUpdate { rewarded_set_params, ..Default::default() };
                one(mixnet::ExecuteMsg::UpdateRewardingParams { updated_params, force_immediately: immediately }.into())
            }
            Self::Floors { layer, entry, exit } => {
                let units = |amount: Amount| session.stake(&amount).map(cosmwasm_std::Uint128::new);
                one(mixnet::ExecuteMsg::UpdateStakeFloors {
                    layer: units(layer)?,
                    entry: units(entry)?,
                    exit: units(exit)?,
                }
                .into())
            }
            Self::ExitPolicy(change) => one(change.message(session).await?),
            Self::NodeVersion { version } => {
                one(mixnet::ExecuteMsg::UpdateCurrentNymNodeSemver { current_version: version.to_string() }.into())
            }
            Self::Parameters(parameters) => builder.parameters(parameters).await,
            Self::AcceptAdmin { contracts } => {
                let accept = |contract| builder.execute(Message::accept_admin(contract).ok_or_else(no_admin)?);
                contracts.into_iter().map(accept).collect()
            }
            Self::OfferAdmin { contract, address } => {
                let admin = address.as_deref().map(account).transpose()?;
                one(Message::offer_admin(contract, admin.as_ref()).ok_or_else(no_admin)?)
            }
            Self::Send { address, amount } => Ok(vec![
                BankMsg::Send { to_address: account(&address)?.to_string(), amount: vec![session.coin(&amount)?] }
                    .into(),
            ]),
            Self::Cancel { proposal } => one(MultisigMsg::Cancel { proposal_id: proposal }.into()),
            Self::Message { contract, message } => {
                let msg = Binary::from(message::read(&message)?.get().as_bytes());
                if let Some(Message::Group(group::ExecuteMsg::UpdateMembers { add, .. })) =
                    Message::parse(contract, &msg)
                {
                    for member in add {
                        builder.require_member_or_key(&account(&member.addr)?).await?;
                    }
                }
                let contract_addr = builder.address(contract)?.to_string();
                Ok(vec![WasmMsg::Execute { contract_addr, msg, funds: vec![] }.into()])
            }
        }
    }
}

fn no_admin() -> CliError {
    CliError::Refused("the multisig has no admin besides its wasm admin".to_owned())
}

impl Builder<'_> {
    fn address(&self, contract: ContractKind) -> Result<&AccountId, CliError> {
        self.addresses
            .get(contract.name())
            .ok_or_else(|| CliError::value("the contract", contract, "the env file has no address for it"))
    }

    fn execute(&self, message: impl Into<Message>) -> Result<CosmosMsg, CliError> {
        let message = message.into();
        Ok(message.proposed(self.address(message.contract())?))
    }

    /// Only the proposer contacts them, so that a proposal does not learn the addresses of those who read it.
    async fn try_endpoints(&self, urls: &[Url]) -> Result<(), CliError> {
        let chain_id = self.chain.chain_id().await?;
        for url in urls.iter().filter(|url| advice::on_endpoint(url).is_none_or(|(_, is_certain)| !is_certain)) {
            let config = Config { request_timeout: Duration::from_secs(5), ..Config::new(url.clone()) };
            if QueryClient::connect(config)?.chain_id().await.ok() != Some(chain_id) {
                progress(&format!("WARNING: {} does not answer for this chain", nyxd_client::redacted(url)));
            }
        }
        Ok(())
    }

    async fn require_member(&self, account: &AccountId) -> Result<(), CliError> {
        let weight = self.quorum.group.member(account).await?;
        weight.map(drop).ok_or_else(|| CliError::value("the account", account, "it is not a member"))
    }

    async fn require_member_or_key(&self, account: &AccountId) -> Result<(), CliError> {
        let QuorumContracts { group, multisig, .. } = &self.quorum;
        if group.member(account).await?.is_none() && multisig.governance_key(account).await?.is_none() {
            let reason = "a new member needs a governance key: propose `add-member` with --governance-key";
            return Err(CliError::value("the account", account, reason));
        }
        Ok(())
    }

    async fn key_of(
        &self,
        member: &AccountId,
        account: &str,
        leaving: Option<&AccountId>,
    ) -> Result<CosmosMsg, CliError> {
        let key = governance_key(&self.chain, account).await?;
        if let Some(owner) = self.quorum.multisig.owner_of_governance_key(&key).await?
            && owner != *member
            && Some(&owner) != leaving
            && self.quorum.group.member(&owner).await?.is_some()
        {
            return Err(CliError::value("the key", key, format!("it is that of the member {owner}")));
        }
        self.execute(MultisigMsg::SetGovernanceKey { member: member.to_string(), key: Some(key.to_string()) })
    }

    /// Whoever joins comes with its governance key.
    async fn members(&self, leaving: Option<AccountId>, joining: Option<(AccountId, String)>) -> Messages {
        let QuorumContracts { group, dkg, .. } = &self.quorum;
        if let Some(leaving) = &leaving {
            self.require_member(leaving).await?;
        }
        if let Some((joining, _)) = &joining {
            if group.member(joining).await?.is_some() {
                return Err(CliError::value("the account", joining, "it is a member already"));
            }
            if joining.to_bytes().len() != ACCOUNT_BYTES {
                return Err(CliError::value("the account", joining, "it is a contract, which cannot run a signer"));
            }
            if self.chain.balance(joining, self.chain.mix_denom()).await?.amount.is_zero() {
                return Err(CliError::value(
                    "the account",
                    joining,
                    "it could not pay fees in the ceremony: send it NYM first",
                ));
            }
        }
        let add = joining.iter().map(|(address, _)| cw4::Member { addr: address.to_string(), weight: 1 }).collect();
        let remove = leaving.iter().map(ToString::to_string).collect();
        let mut messages = vec![self.execute(group::ExecuteMsg::UpdateMembers { remove, add })?];
        if let Some((member, key)) = &joining {
            messages.push(self.key_of(member, key, leaving.as_ref()).await?);
        }
        let keys = dkg.key_generations().await?;
        if keys.in_service.is_some() && keys.ceremony.is_none() {
            messages.push(self.execute(DkgMsg::TriggerResharing {})?);
        } else {
            progress("note: the key cannot be reshared now; afterwards run `nym-cli quorum propose ceremony`");
        }
        Ok(messages)
    }

    async fn ceremony(&self, kind: Ceremony) -> Messages {
        let is_first = self.quorum.dkg.current_epoch().await?.state == EpochState::WaitingInitialisation;
        let keys = self.quorum.dkg.key_generations().await?;
        let is_busy = keys.in_service.is_some() && (keys.ceremony.is_some() || keys.retry.is_some());
        let messages = match kind {
            Ceremony::Cancel => vec![DkgMsg::CancelCeremony {}],
            _ if is_first => vec![DkgMsg::InitiateDkg {}],
            Ceremony::Reshare => vec![DkgMsg::TriggerResharing {}],
            // The contract begins no ceremony during another, and each change of members begins one.
            Ceremony::NewKey if is_busy => vec![DkgMsg::CancelCeremony {}, DkgMsg::TriggerReset {}],
            Ceremony::NewKey => vec![DkgMsg::TriggerReset {}],
        };
        messages.into_iter().map(|message| self.execute(message)).collect()
    }

    async fn parameters(&self, given: Parameters) -> Messages {
        let (session, mut messages) = (self.session, Vec::new());
        if let Some(epoch) = given.epoch {
            let epochs_in_interval = Scheduled::read(&session.mixnet()?).await?.epochs_in_interval();
            messages.push(mixnet::ExecuteMsg::UpdateIntervalConfig {
                epochs_in_interval,
                epoch_duration_secs: epoch.as_secs(),
                force_immediately: false,
            });
        }
        messages.extend(given.key_validity.map(|epochs| mixnet::ExecuteMsg::UpdateKeyValidity { epochs }));
        if let Some(pledge) = &given.minimum_pledge {
            let operators_params =
                Some(OperatorsParamsUpdate { minimum_pledge: Some(session.coin(pledge)?), ..Default::default() });
            let update = ContractStateParamsUpdate { operators_params, ..Default::default() };
            messages.push(mixnet::ExecuteMsg::UpdateContractStateParams { update });
        }
        if let Some(pool) = &given.reward_pool {
            let missing = session.stake(pool)?.saturating_sub(session.mixnet()?.solvency().await?.available());
            if missing > 0 {
                let (denom, contract) = (self.chain.mix_denom(), self.address(ContractKind::Mixnet)?);
                return Err(CliError::Refused(format!(
                    "this pool is not funded: first send {missing}{denom} to {contract}, with --force"
                )));
            }
        }
        let units = |amount: Amount| {
            let units = session.stake(&amount)?;
            Decimal::from_atomics(units, 0).map_err(|_| CliError::value("the amount", units, "it is too large"))
        };
        let percent = |share| Percent::new(share).map_err(|reason| CliError::value("the emission", share, reason));
        let updated_params = IntervalRewardingParamsUpdate {
            reward_pool: given.reward_pool.map(units).transpose()?,
            staking_supply: given.staking_supply.map(units).transpose()?,
            interval_pool_emission: given.emission.map(percent).transpose()?,
            ..Default::default()
        };
        if updated_params != IntervalRewardingParamsUpdate::default() {
            messages.push(mixnet::ExecuteMsg::UpdateRewardingParams { updated_params, force_immediately: false });
        }
        messages.into_iter().map(|message| self.execute(message)).collect()
    }
}
