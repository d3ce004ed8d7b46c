//! Nodes that are bonded with vesting tokens, in the words of published command lines. They are nym-nodes whatever they were
//! bonded as, so either word does for either.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use cosmwasm_std::{Addr, Coin, coin};
use nym_contracts_common::MessageSignature;
use nym_mixnet_contract::constants::DEFAULT_OPERATING_COST;
use nym_mixnet_contract::msg::{LegacyGatewayConfig, LegacyMixNodeConfig};
use nym_mixnet_contract::signing::{GatewayBondingData, MixNodeBondingData, SigningPayload};
use nym_mixnet_contract::types::{self, MixNode, NodeCostParams, Nonce};
use nym_vesting_contract::msg::ExecuteMsg;
use nyxd_client::mixnet::{Mixnet, check_host, cost_params};
use nyxd_client::{AccountId, Ledger, SigningClient};
use serde::Serialize;

use super::Ran;
use super::vesting::{Queued, queued};
use crate::fleet::{self, Confirmation};
use crate::journal::once;
use crate::mixnet::moments::send;
use crate::mixnet::operators;
use crate::output::{Output, for_people};
use crate::vesting::signature_over;
use crate::{Amount, CliError, Done, Session};

/// Port of a node's HTTP interface where its bond names none.
const HTTP_API_PORT: u16 = 8080;

#[derive(Debug, Subcommand)]
pub(super) enum Mixnode {
    /// Bond a node with vesting tokens
    BondVesting {
        #[command(flatten)]
        node: MixnodeArgs,
        #[command(flatten)]
        signed: Signed,
    },
    /// Print the payload that the node must sign to be bonded with these arguments
    CreateMixnodeBondingSignPayload {
        #[command(flatten)]
        node: MixnodeArgs,
        /// Account that will bond the node [default: your account]
        #[arg(long, value_name = "ADDRESS")]
        owner: Option<String>,
    },
    /// Unbond the node at the end of the epoch
    UnbondVesting,
    /// Add vesting tokens to the pledge at the end of the epoch
    PledgeMoreVesting {
        /// Amount, for example 500nym; a bare number is in base units (unym)
        #[arg(long)]
        amount: Amount,
    },
    /// Decrease the pledge at the end of the epoch
    DecreasePledgeVesting {
        /// Amount, for example 500nym; a bare number is in base units (unym)
        #[arg(long, value_name = "AMOUNT")]
        decrease_by: Amount,
    },
    /// Change the node's host, port, profit margin or operating cost
    #[command(subcommand)]
    Settings(Settings),
    /// Claim operator rewards
    #[command(subcommand)]
    Rewards(Rewards),
    /// Convert the vesting bond to a regular bond, once none of its pledge is locked
    MigrateVestedNode,
}

#[derive(Debug, Subcommand)]
pub(super) enum Gateway {
    /// Bond a node with vesting tokens
    VestingBond {
        #[command(flatten)]
        node: GatewayArgs,
        #[command(flatten)]
        signed: Signed,
    },
    /// Print the payload that the node must sign to be bonded with these arguments
    CreateGatewayBondingSignPayload {
        #[command(flatten)]
        node: GatewayArgs,
        /// Account that will bond the node [default: your account]
        #[arg(long, value_name = "ADDRESS")]
        owner: Option<String>,
    },
    /// Unbond the node at the end of the epoch
    VestingUnbond,
    /// Change the node's host
    #[command(subcommand)]
    Settings(GatewaySettings),
}

#[derive(Debug, Subcommand)]
pub(super) enum Settings {
    /// Change the node's host or HTTP port immediately; omitted values are unchanged
    VestingUpdateConfig {
        /// Host name or IP address
        #[arg(long)]
        host: Option<String>,
        /// Port of the node's HTTP API
        #[arg(long, value_name = "PORT")]
        http_api_port: Option<u16>,
    },
    /// Change the profit margin or operating cost at the end of the interval; omitted values are unchanged
    VestingUpdateCostParameters {
        /// Percentage of the rewards that the operator keeps after the operating cost
        #[arg(long, value_name = "PERCENT", value_parser = nym_files::percentage)]
        profit_margin_percent: Option<u64>,
        /// Operating cost per interval, for example 40nym
        #[arg(long, value_name = "AMOUNT")]
        interval_operating_cost: Option<Amount>,
    },
}

#[derive(Debug, Subcommand)]
pub(super) enum GatewaySettings {
    /// Change the node's host; takes effect immediately
    VestingUpdateConfig {
        /// Host name or IP address
        #[arg(long)]
        host: String,
    },
}

#[derive(Debug, Subcommand)]
pub(super) enum Rewards {
    /// Claim the operator's rewards into the vesting account
    VestingClaim,
}

/// The node's signature: made here, or elsewhere.
#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub(super) struct Signed {
    /// The node's private key file
    #[arg(long, value_name = "PEM")]
    pub(super) private_key: Option<PathBuf>,
    /// The node's signature over the bonding payload
    #[arg(long, value_name = "BASE58")]
    signature: Option<String>,
}

#[derive(Debug, Args)]
pub(super) struct MixnodeArgs {
    /// Host name or IP address
    #[arg(long)]
    host: String,
    /// Part of the signed payload for upstream compatibility; otherwise unused
    #[arg(long, default_value_t = 1789, value_name = "PORT")]
    mix_port: u16,
    /// Part of the signed payload for upstream compatibility; otherwise unused
    #[arg(long, default_value_t = 1790, value_name = "PORT")]
    verloc_port: u16,
    /// Port of the node's HTTP API
    #[arg(long, default_value_t = HTTP_API_PORT, value_name = "PORT")]
    http_api_port: u16,
    /// Part of the signed payload for upstream compatibility; otherwise unused
    #[arg(long, default_value = "", value_name = "BASE58")]
    sphinx_key: String,
    /// The node's identity key
    #[arg(long, value_name = "BASE58")]
    identity_key: String,
    /// Part of the signed payload for upstream compatibility; otherwise unused
    #[arg(long, default_value = "")]
    version: String,
    /// Percentage of the rewards that the operator keeps after the operating cost
    #[arg(long, default_value_t = 20, value_name = "PERCENT", value_parser = nym_files::percentage)]
    profit_margin_percent: u64,
    /// Operating cost per interval, paid to the operator before rewards are shared [default: 40nym]
    #[arg(long, value_name = "AMOUNT")]
    interval_operating_cost: Option<Amount>,
    /// Amount to pledge, for example 500nym; a bare number is in base units (unym)
    #[arg(long)]
    amount: Amount,
}

#[derive(Debug, Args)]
pub(super) struct GatewayArgs {
    /// Host name or IP address
    #[arg(long)]
    host: String,
    /// Part of the signed payload for upstream compatibility; otherwise unused
    #[arg(long, default_value_t = 1789, value_name = "PORT")]
    mix_port: u16,
    /// Part of the signed payload for upstream compatibility; otherwise unused
    #[arg(long, default_value_t = 9000, value_name = "PORT")]
    clients_port: u16,
    /// Part of the signed payload for upstream compatibility; otherwise unused
    #[arg(long, default_value = "")]
    location: String,
    /// Part of the signed payload for upstream compatibility; otherwise unused
    #[arg(long, default_value = "", value_name = "BASE58")]
    sphinx_key: String,
    /// The node's identity key
    #[arg(long, value_name = "BASE58")]
    identity_key: String,
    /// Part of the signed payload for upstream compatibility; otherwise unused
    #[arg(long, default_value = "")]
    version: String,
    /// Amount to pledge, for example 500nym; a bare number is in base units (unym)
    #[arg(long)]
    amount: Amount,
}

impl Mixnode {
    pub(super) async fn run(self, session: &Session) -> Ran {
        match self {
            Self::BondVesting { node, signed } => {
                let vesting = session.vesting_transactions()?;
                let (owner, denom) = (vesting.ledger().address().clone(), vesting.ledger().mix_denom());
                let amount = coin(session.stake(&node.amount)?, denom);
                let nonce = session.mixnet()?.signing_nonce(&owner).await?;
                let cost_params = node.costs(session, denom)?;
                let document = node.document(&owner, nonce, amount.clone(), cost_params.clone())?;
                let owner_signature = signed.over(&document)?;
                let message = ExecuteMsg::BondMixnode { mix_node: node.node(), cost_params, owner_signature, amount };
                let sent = vesting.execute(&message, vec![], "bonding mixnode with vesting tokens").await?;
                Output::of(&Done::new("the node is bonded".to_owned(), &sent))
            }
            Self::CreateMixnodeBondingSignPayload { node, owner } => {
                let (mixnet, owner) = (session.mixnet()?, session.address_or_own(owner.as_deref())?);
                let nonce = mixnet.signing_nonce(&owner).await?;
                let denom = mixnet.ledger().mix_denom();
                let (pledge, costs) = (coin(session.stake(&node.amount)?, denom), node.costs(session, denom)?);
                payload(&node.document(&owner, nonce, pledge, costs)?)
            }
            Self::UnbondVesting => unbond(session).await,
            Self::PledgeMoreVesting { amount } => {
                let vesting = session.vesting_transactions()?;
                let amount = coin(session.stake(&amount)?, vesting.ledger().mix_denom());
                let what = format!("increase the vesting pledge by {amount}");
                let sent = once(session, vesting.ledger(), what, send(|| vesting.pledge_more(amount.clone()))).await?;
                let what = format!("the pledge grows by {}", for_people(&amount));
                queued(session, Queued::PledgeChange, &what, &sent).await
            }
            Self::DecreasePledgeVesting { decrease_by } => {
                let vesting = session.vesting_transactions()?;
                let amount = coin(session.stake(&decrease_by)?, vesting.ledger().mix_denom());
                let what = format!("decrease the vesting pledge by {amount}");
                let sent =
                    once(session, vesting.ledger(), what, send(|| vesting.decrease_pledge(amount.clone()))).await?;
                let what = format!("the pledge shrinks by {}", for_people(&amount));
                queued(session, Queued::PledgeChange, &what, &sent).await
            }
            Self::Settings(settings) => settings.run(session).await,
            Self::Rewards(Rewards::VestingClaim) => {
                let vesting = session.vesting_transactions()?;
                let sent = send(|| vesting.claim_operator_reward()).await?;
                Output::of(&Done::new("the rewards are claimed".to_owned(), &sent))
            }
            Self::MigrateVestedNode => {
                let sent = session.mixnet_transactions()?.migrate_vested_node().await?;
                Output::of(&Done::new("the pledge is no longer of vesting tokens".to_owned(), &sent))
            }
        }
    }
}

impl Gateway {
    pub(super) async fn run(self, session: &Session) -> Ran {
        match self {
            Self::VestingBond { node, signed } => {
                let vesting = session.vesting_transactions()?;
                let (owner, denom) = (vesting.ledger().address().clone(), vesting.ledger().mix_denom());
                let amount = coin(session.stake(&node.amount)?, denom);
                let nonce = session.mixnet()?.signing_nonce(&owner).await?;
                let document = node.document(&owner, nonce, amount.clone())?;
                let owner_signature = signed.over(&document)?;
                let message = ExecuteMsg::BondGateway { gateway: node.node(), owner_signature, amount };
                let sent = vesting.execute(&message, vec![], "bonding gateway with vesting tokens").await?;
                Output::of(&Done::new("the node is bonded".to_owned(), &sent))
            }
            Self::CreateGatewayBondingSignPayload { node, owner } => {
                let (mixnet, owner) = (session.mixnet()?, session.address_or_own(owner.as_deref())?);
                let nonce = mixnet.signing_nonce(&owner).await?;
                payload(&node.document(
                    &owner,
                    nonce,
                    coin(session.stake(&node.amount)?, mixnet.ledger().mix_denom()),
                )?)
            }
            Self::VestingUnbond => unbond(session).await,
            Self::Settings(GatewaySettings::VestingUpdateConfig { host }) => {
                check_host(&host)?;
                let new_config = LegacyGatewayConfig {
                    host,
                    mix_port: 0,
                    clients_port: 0,
                    location: String::new(),
                    version: String::new(),
                };
                let message = ExecuteMsg::UpdateGatewayConfig { new_config };
                let vesting = session.vesting_transactions()?;
                let sent = vesting.execute(&message, vec![], "updating node config").await?;
                Output::of(&Done::new("the node's settings are changed".to_owned(), &sent))
            }
        }
    }
}

impl Settings {
    async fn run(self, session: &Session) -> Ran {
        let contract = session.mixnet()?.address().clone();
        match self {
            Self::VestingUpdateConfig { host, http_api_port } => {
                let vesting = session.vesting_transactions()?;
                // With the same client: the mnemonic is asked for once.
                let mixnet = Mixnet::new(vesting.ledger().clone(), contract);
                if let Some(host) = &host {
                    check_host(host)?;
                }
                let node = operators::owned(&mixnet).await?.bond_information.node;
                let new_config = LegacyMixNodeConfig {
                    host: host.unwrap_or(node.host),
                    http_api_port: http_api_port.or(node.custom_http_port).unwrap_or(HTTP_API_PORT),
                    mix_port: 0,
                    verloc_port: 0,
                    version: String::new(),
                };
                let message = ExecuteMsg::UpdateMixnodeConfig { new_config };
                let sent = vesting.execute(&message, vec![], "updating node config").await?;
                Output::of(&Done::new("the node's settings are changed".to_owned(), &sent))
            }
            Self::VestingUpdateCostParameters { profit_margin_percent, interval_operating_cost } => {
                let interval_operating_cost = session.optional_stake(interval_operating_cost.as_ref())?;
                let change = operators::CostChange { profit_margin_percent, interval_operating_cost };
                let vesting = session.vesting()?.address().clone();
                let decide = |client: SigningClient| {
                    operators::update_costs(Mixnet::new(client, contract.clone()), change, Some(vesting.clone()))
                };
                fleet::run(session, None, Confirmation::default(), decide).await
            }
        }
    }
}

async fn unbond(session: &Session) -> Ran {
    let vesting = session.vesting_transactions()?;
    if let Ok(mixnet) = session.mixnet() {
        operators::warn_of_delegations(&mixnet, vesting.ledger().address()).await;
    }
    queued(session, Queued::Exit, "the node unbonds", &send(|| vesting.unbond()).await?).await
}

impl Signed {
    pub(super) fn over<Data: Serialize>(&self, document: &SigningPayload<Data>) -> Result<MessageSignature, CliError> {
        signature_over(document, self.private_key.as_deref(), self.signature.as_deref())
    }
}

fn payload<Data: Serialize>(document: &SigningPayload<Data>) -> Ran {
    let text = document.to_base58().map_err(|reason| CliError::value("the bonding document", "", reason))?;
    Ok(Output::value(text))
}

impl MixnodeArgs {
    fn costs(&self, session: &Session, denom: &str) -> Result<NodeCostParams, CliError> {
        let cost = session.optional_stake(self.interval_operating_cost.as_ref())?;
        Ok(cost_params(self.profit_margin_percent, cost.unwrap_or(DEFAULT_OPERATING_COST), denom)?)
    }

    fn document(
        &self,
        owner: &AccountId,
        nonce: Nonce,
        pledge: Coin,
        costs: NodeCostParams,
    ) -> Result<SigningPayload<MixNodeBondingData>, CliError> {
        check_host(&self.host)?;
        Ok(SigningPayload::mixnode_bonding(nonce, Addr::unchecked(owner.as_ref()), pledge, self.node(), costs))
    }

    fn node(&self) -> MixNode {
        MixNode {
            host: self.host.clone(),
            mix_port: self.mix_port,
            verloc_port: self.verloc_port,
            http_api_port: self.http_api_port,
            sphinx_key: self.sphinx_key.clone(),
            identity_key: self.identity_key.clone(),
            version: self.version.clone(),
        }
    }
}

impl GatewayArgs {
    fn document(
        &self,
        owner: &AccountId,
        nonce: Nonce,
        pledge: Coin,
    ) -> Result<SigningPayload<GatewayBondingData>, CliError> {
        check_host(&self.host)?;
        Ok(SigningPayload::gateway_bonding(nonce, Addr::unchecked(owner.as_ref()), pledge, self.node()))
    }

    fn node(&self) -> types::Gateway {
        types::Gateway {
            host: self.host.clone(),
            mix_port: self.mix_port,
            clients_port: self.clients_port,
            location: self.location.clone(),
            sphinx_key: self.sphinx_key.clone(),
            identity_key: self.identity_key.clone(),
            version: self.version.clone(),
        }
    }
}
