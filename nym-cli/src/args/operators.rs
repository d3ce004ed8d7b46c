use std::path::PathBuf;

use clap::{Args, Subcommand};
use nym_mixnet_contract::constants::DEFAULT_OPERATING_COST;
use nym_mixnet_contract::types::NodeConfigUpdate;
use nyxd_client::mixnet::Bonding;

use super::{Ran, changes, vested_nodes, vesting};
use crate::mixnet::operators;
use crate::output::Output;
use crate::{Amount, CliError, Session, identity_key};

/// One display unit: less is taken for a mistake.
const SMALLEST_USUAL_PLEDGE: u128 = 1_000_000;

const BOND_EXAMPLES: &str = "Examples:
  … bond --host node.example.org --amount 500nym --private-key ed25519_identity
  … bond --host 203.0.113.7 --amount 500nym --identity-key 7DJ3… --signature 5t3K…";

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Bond and manage a node
    #[command(subcommand)]
    Nymnode(NymNode),
    /// Manage a node bonded with vesting tokens, using upstream's mixnode commands
    #[command(subcommand)]
    Mixnode(vested_nodes::Mixnode),
    /// Manage a node bonded with vesting tokens, using upstream's gateway commands
    #[command(subcommand)]
    Gateway(vested_nodes::Gateway),
    /// Generate identity keys and sign with them
    #[command(subcommand)]
    IdentityKey(IdentityKey),
}

#[derive(Debug, Subcommand)]
pub(super) enum NymNode {
    /// Bond a node, using its private key file or a signature made on the node
    #[command(after_help = BOND_EXAMPLES)]
    Bond {
        #[command(flatten)]
        bonding: BondingArgs,
        /// The node's private identity key file, to sign and bond in one step
        #[arg(long, value_name = "PEM", conflicts_with = "signature")]
        private_key: Option<PathBuf>,
        /// The node's identity key; needed with --signature
        #[arg(long, value_name = "BASE58")]
        identity_key: Option<String>,
        /// The node's signature over the bonding payload
        #[arg(long, value_name = "BASE58", requires = "identity_key")]
        signature: Option<String>,
        /// Allow a pledge of less than 1 token, and other likely mistakes
        #[arg(short = 'f', long)]
        force: bool,
    },
    /// Bond a node with vesting tokens, using its private key file or a signature
    BondVesting {
        #[command(flatten)]
        bonding: BondingArgs,
        /// The node's identity key; needed with --signature
        #[arg(long, value_name = "BASE58", required_unless_present = "private_key")]
        identity_key: Option<String>,
        #[command(flatten)]
        signed: vested_nodes::Signed,
    },
    #[command(flatten)]
    Changes(changes::Operating),
    /// Unbond the node at the end of the epoch
    Unbond,
    /// Print the payload that the node must sign to be bonded with these arguments
    CreateNodeBondingSignPayload {
        #[command(flatten)]
        bonding: BondingArgs,
        /// The node's identity key
        #[arg(long, value_name = "BASE58")]
        identity_key: String,
        /// Account that will bond the node [default: your account]
        #[arg(long, value_name = "ADDRESS")]
        owner: Option<String>,
    },
    /// Change the node's host, port, profit margin or operating cost
    #[command(subcommand)]
    Settings(Settings),
    /// Increase or decrease the pledge (the operator's own stake)
    #[command(subcommand)]
    Pledge(Pledge),
    /// Claim operator rewards
    #[command(subcommand)]
    Rewards(Rewards),
    /// Convert node keys
    #[command(subcommand)]
    Keys(Keys),
}

#[derive(Debug, Args)]
pub(super) struct BondingArgs {
    /// Host name or IP address, without scheme or port
    #[arg(long)]
    host: String,
    /// Port of the node's HTTP API [default: 8080]
    #[arg(long, visible_alias = "custom-http-port", alias = "custom-http-api-port", value_name = "PORT")]
    http_api_port: Option<u16>,
    /// Percentage of the rewards that the operator keeps after the operating cost, 0 to 100
    #[arg(long, default_value_t = 20, value_name = "PERCENT", value_parser = nym_files::percentage)]
    profit_margin_percent: u64,
    /// Operating cost per interval, paid to the operator before rewards are shared [default: 40nym]
    #[arg(long, value_name = "AMOUNT")]
    interval_operating_cost: Option<Amount>,
    /// Amount to pledge, for example 500nym
    #[arg(long)]
    amount: Amount,
}

#[derive(Debug, Subcommand)]
pub(super) enum Settings {
    /// Change the node's host or HTTP port; takes effect immediately
    UpdateConfig {
        /// Host name or IP address, without scheme or port
        #[arg(long)]
        host: Option<String>,
        /// Port of the node's HTTP API
        #[arg(
            long,
            visible_alias = "http-api-port",
            value_name = "PORT",
            conflicts_with = "restore_default_http_port"
        )]
        custom_http_port: Option<u16>,
        /// Reset the HTTP port to 8080
        #[arg(long)]
        restore_default_http_port: bool,
    },
    /// Change the profit margin or operating cost at the end of the interval; omitted values are unchanged
    UpdateCostParameters {
        /// Percentage of the rewards that the operator keeps after the operating cost, 0 to 100
        #[arg(long, value_name = "PERCENT", value_parser = nym_files::percentage)]
        profit_margin_percent: Option<u64>,
        /// Operating cost per interval, for example 40nym
        #[arg(long, value_name = "AMOUNT")]
        interval_operating_cost: Option<Amount>,
    },
}

#[derive(Debug, Subcommand)]
pub(super) enum Pledge {
    /// Increase the pledge at the end of the epoch
    Increase {
        /// Amount, for example 100nym
        #[arg(long)]
        amount: Amount,
    },
    /// Decrease the pledge at the end of the epoch
    Decrease {
        /// Amount, for example 100nym
        #[arg(long, visible_alias = "amount", value_name = "AMOUNT")]
        decrease_by: Amount,
    },
}

#[derive(Debug, Subcommand)]
pub(super) enum Rewards {
    /// Claim the operator's rewards
    Claim,
}

#[derive(Debug, Subcommand)]
pub(super) enum Keys {
    /// Convert a key from base64 to base58
    DecodeNodeKey {
        /// Key in base64
        #[arg(short = 'k', long, value_name = "BASE64")]
        key: String,
    },
}

#[derive(Debug, Subcommand)]
pub(super) enum IdentityKey {
    /// Sign a payload with an identity key (works offline)
    Sign {
        /// The node's private key file
        #[arg(long, value_name = "PEM")]
        private_key: PathBuf,
        /// The payload of create-node-bonding-sign-payload
        #[arg(long, value_name = "BASE58")]
        base58_msg: String,
    },
    /// Generate an identity key (works offline)
    Generate {
        /// File to write the private key to
        #[arg(long, value_name = "PEM")]
        private_key: PathBuf,
        /// File to write the public key to
        #[arg(long, value_name = "PEM")]
        public_key: Option<PathBuf>,
    },
}

impl Command {
    pub(super) async fn run(self, session: &Session) -> Ran {
        match self {
            Self::Nymnode(command) => command.run(session).await,
            Self::Mixnode(command) => command.run(session).await,
            Self::Gateway(command) => command.run(session).await,
            Self::IdentityKey(IdentityKey::Sign { private_key, base58_msg }) => {
                let key = identity_key::read_private_key(&private_key)?;
                Output::of(&identity_key::sign_contract_message(&key, &base58_msg)?)
            }
            Self::IdentityKey(IdentityKey::Generate { private_key, public_key }) => {
                session.refuse_preview("this command sends no transaction, and writes a key file")?;
                Output::of(&identity_key::generate(&private_key, public_key.as_deref())?)
            }
        }
    }
}

impl NymNode {
    async fn run(self, session: &Session) -> Ran {
        match self {
            Self::Bond { bonding, identity_key, private_key, signature, force } => {
                bond(session, bonding, identity_key, private_key, signature, force).await
            }
            Self::BondVesting { bonding, identity_key, signed } => {
                vesting::bond(session, &bonding.read(session)?, identity_key, &signed).await
            }
            Self::Changes(command) => command.run(session).await,
            Self::Unbond => Output::of(&operators::unbond(&session.mixnet_transactions()?).await?),
            Self::CreateNodeBondingSignPayload { bonding, identity_key, owner } => {
                let owner = session.address_or_own(owner.as_deref())?;
                let unsigned =
                    session.mixnet()?.prepare_bonding(&owner, &bonding.read(session)?, &identity_key).await?;
                Ok(Output::value(unsigned.to_base58()?))
            }
            Self::Settings(Settings::UpdateConfig { host, custom_http_port, restore_default_http_port }) => {
                let update = NodeConfigUpdate { host, custom_http_port, restore_default_http_port };
                Output::of(&operators::update_config(&session.mixnet_transactions()?, update).await?)
            }
            Self::Settings(Settings::UpdateCostParameters { profit_margin_percent, interval_operating_cost }) => {
                let transactions = session.mixnet_transactions()?;
                let cost = session.optional_stake(interval_operating_cost.as_ref())?;
                let sent = operators::update_cost_params(&transactions, profit_margin_percent, cost).await?;
                Output::of(&sent)
            }
            Self::Pledge(Pledge::Increase { amount }) => {
                Output::of(&operators::increase_pledge(session, &amount).await?)
            }
            Self::Pledge(Pledge::Decrease { decrease_by }) => {
                Output::of(&operators::decrease_pledge(session, &decrease_by).await?)
            }
            Self::Rewards(Rewards::Claim) => {
                Output::of(&operators::claim_rewards(&session.mixnet_transactions()?).await?)
            }
            Self::Keys(Keys::DecodeNodeKey { key }) => Ok(Output::value(identity_key::decode_node_key(&key)?)),
        }
    }
}

async fn bond(
    session: &Session,
    bonding: BondingArgs,
    identity: Option<String>,
    private_key: Option<PathBuf>,
    signature: Option<String>,
    force: bool,
) -> Ran {
    let bonding = bonding.read(session)?;
    if bonding.pledge < SMALLEST_USUAL_PLEDGE && !force {
        let reason = "it is less than 1 token: write for instance 500nym, or pass --force if this is intended";
        return Err(CliError::value("the pledge", bonding.pledge, reason));
    }
    match (private_key, signature, identity) {
        (Some(path), _, identity) => {
            let own = identity_key::public_text(&identity_key::read_private_key(&path)?);
            if let Some(other) = identity.filter(|identity| *identity != own) {
                let reason = format!("the key in {} has identity {own}", path.display());
                return Err(CliError::value("the identity key", other, reason));
            }
            Output::of(&operators::bond(&session.mixnet_transactions()?, &bonding, &path).await?)
        }
        (None, Some(signature), Some(identity)) => {
            // It may be the whole line that `nym-node sign` prints.
            let signature = signature.rsplit('"').nth(1).unwrap_or(signature.as_str());
            Output::of(&operators::bond_signed(&session.mixnet_transactions()?, &bonding, &identity, signature).await?)
        }
        _ => Err(CliError::Usage("give the node's key file with --private-key, or --identity-key and --signature")),
    }
}

impl BondingArgs {
    fn read(self, session: &Session) -> Result<Bonding, CliError> {
        let cost = session.optional_stake(self.interval_operating_cost.as_ref())?;
        Ok(Bonding {
            host: self.host,
            custom_http_port: self.http_api_port,
            profit_margin_percent: self.profit_margin_percent,
            interval_operating_cost: cost.unwrap_or(DEFAULT_OPERATING_COST),
            pledge: session.stake(&self.amount)?,
        })
    }
}
