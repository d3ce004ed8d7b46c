use std::collections::BTreeSet;
use std::path::PathBuf;

use clap::{Args, Subcommand};
use nym_mixnet_contract::constants::DEFAULT_OPERATING_COST;
use nym_mixnet_contract::types::NodeConfigUpdate;
use nyxd_client::SigningClient;
use nyxd_client::mixnet::{Bonding, Mixnet, check_host};

use super::{Ran, changes, vested_nodes, vesting};
use crate::fleet::{self, Confirmation, Decision};
use crate::keys::address_or_key;
use crate::mixnet::operators::{self, Bond, CostChange, Proof};
use crate::output::Output;
use crate::secrets::Account;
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
    Bond(BondArgs),
    /// Bond the nodes of a CSV file, each from its own account
    BondMulti(Table),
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
    Unbond(Confirmation),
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
pub(super) struct BondArgs {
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
}

#[derive(Debug, Args)]
pub(super) struct ConfigArgs {
    /// Host name or IP address, without scheme or port
    #[arg(long)]
    host: Option<String>,
    /// Port of the node's HTTP API
    #[arg(long, visible_alias = "http-api-port", value_name = "PORT", conflicts_with = "restore_default_http_port")]
    custom_http_port: Option<u16>,
    /// Reset the HTTP port to 8080
    #[arg(long)]
    restore_default_http_port: bool,
}

#[derive(Debug, Args)]
pub(super) struct Table {
    /// CSV file with a header: `owner` (a key's name or an address), and options of the command for one node, like `host`
    #[arg(long, value_name = "CSV")]
    input: PathBuf,
    #[command(flatten)]
    confirmation: Confirmation,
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
#[allow(clippy::enum_variant_names, reason = "they are the names of the commands")]
pub(super) enum Settings {
    /// Change the node's host or HTTP port; takes effect immediately
    UpdateConfig {
        #[command(flatten)]
        config: ConfigArgs,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Change the hosts or HTTP ports of the nodes in a CSV file
    UpdateConfigMulti(Table),
    /// Change the profit margin or operating cost at the end of the interval; omitted values are unchanged
    UpdateCostParameters {
        /// Percentage of the rewards that the operator keeps after the operating cost, 0 to 100
        #[arg(long, value_name = "PERCENT", value_parser = nym_files::percentage)]
        profit_margin_percent: Option<u64>,
        /// Operating cost per interval, for example 40nym
        #[arg(long, value_name = "AMOUNT")]
        interval_operating_cost: Option<Amount>,
        #[command(flatten)]
        confirmation: Confirmation,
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
    Claim {
        /// Send them on to this address or stored key, in the same transaction
        #[arg(long, value_name = "ADDRESS")]
        to: Option<String>,
        #[command(flatten)]
        confirmation: Confirmation,
    },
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
            Self::Bond(_) if session.secret.is_set() => {
                Err(CliError::Usage("a node has one owner: bond several nodes with bond-multi"))
            }
            Self::Bond(arguments) => {
                let bond = arguments.read(session)?;
                for_owners(session, None, Confirmation::default(), |mixnet| operators::bond(mixnet, bond.clone())).await
            }
            Self::BondMulti(table) => {
                let mut identities: BTreeSet<String> = BTreeSet::new();
                let check = |arguments: BondArgs| {
                    let bond = arguments.read(session)?;
                    if !identities.insert(bond.identity.clone()) {
                        return Err(CliError::value("the identity key", bond.identity, "an earlier row has it"));
                    }
                    Ok(bond)
                };
                table.run(session, check, operators::bond).await
            }
            Self::BondVesting { bonding, identity_key, signed } => {
                vesting::bond(session, &bonding.read(session)?, identity_key, &signed).await
            }
            Self::Changes(command) => command.run(session).await,
            Self::Unbond(confirmation) => for_owners(session, None, confirmation, operators::unbond).await,
            Self::CreateNodeBondingSignPayload { bonding, identity_key, owner } => {
                let owner = session.address_or_own(owner.as_deref())?;
                let unsigned =
                    session.mixnet()?.prepare_bonding(&owner, &bonding.read(session)?, &identity_key).await?;
                Ok(Output::value(unsigned.to_base58()?))
            }
            Self::Settings(Settings::UpdateConfig { config, confirmation }) => {
                let update = config.read()?;
                for_owners(session, None, confirmation, |mixnet| operators::update_config(mixnet, update.clone())).await
            }
            Self::Settings(Settings::UpdateConfigMulti(table)) => {
                table.run(session, ConfigArgs::read, operators::update_config).await
            }
            Self::Settings(Settings::UpdateCostParameters {
                profit_margin_percent,
                interval_operating_cost,
                confirmation,
            }) => {
                let interval_operating_cost = session.optional_stake(interval_operating_cost.as_ref())?;
                let change = CostChange { profit_margin_percent, interval_operating_cost };
                for_owners(session, None, confirmation, |mixnet| operators::update_costs(mixnet, change, None)).await
            }
            Self::Pledge(Pledge::Increase { amount }) => {
                Output::of(&operators::increase_pledge(session, &amount).await?)
            }
            Self::Pledge(Pledge::Decrease { decrease_by }) => {
                Output::of(&operators::decrease_pledge(session, &decrease_by).await?)
            }
            Self::Rewards(Rewards::Claim { to, confirmation }) => {
                let prefix = session.prefix()?;
                let treasury = to.map(|to| address_or_key(&to, &prefix)).transpose()?;
                let decide =
                    |mixnet: Mixnet<SigningClient>| operators::claim_rewards(session, mixnet, treasury.clone());
                for_owners(session, None, confirmation, decide).await
            }
            Self::Keys(Keys::DecodeNodeKey { key }) => Ok(Output::value(identity_key::decode_node_key(&key)?)),
        }
    }
}

/// Runs a command for the owners of a table, or else for the accounts of the options.
async fn for_owners<F: Future<Output = Result<Decision, CliError>>>(
    session: &Session,
    table: Option<Vec<Account>>,
    confirmation: Confirmation,
    decide: impl Fn(Mixnet<SigningClient>) -> F,
) -> Ran {
    let contract = session.mixnet()?.address().clone();
    fleet::run(session, table, confirmation, |client| decide(Mixnet::new(client, contract.clone()))).await
}

impl Table {
    async fn run<Options: Args, Wanted: Clone, F: Future<Output = Result<Decision, CliError>>>(
        self,
        session: &Session,
        check: impl FnMut(Options) -> Result<Wanted, CliError>,
        decide: impl Fn(Mixnet<SigningClient>, Wanted) -> F,
    ) -> Ran {
        self.confirmation.begin(session);
        let rows = fleet::rows::read(session, &self.input, check)?;
        let owners: Vec<Account> = rows.iter().map(|(owner, _)| owner.clone()).collect();
        let decide_row = |mixnet: Mixnet<SigningClient>| {
            let row = rows.iter().find(|(owner, _)| owner.address == *mixnet.ledger().address());
            decide(mixnet, row.expect("the accounts are those of the rows").1.clone())
        };
        for_owners(session, Some(owners), self.confirmation, decide_row).await
    }
}

impl BondArgs {
    fn read(self, session: &Session) -> Result<Bond, CliError> {
        let bonding = self.bonding.read(session)?;
        if bonding.pledge < SMALLEST_USUAL_PLEDGE && !self.force && !session.consent.is_forced() {
            let reason = "it is less than 1 token: write for instance 500nym, or pass --force if this is intended";
            return Err(CliError::value("the pledge", bonding.pledge, reason));
        }
        match (self.private_key, self.signature, self.identity_key) {
            (Some(path), _, identity) => {
                let own = identity_key::public_text(&identity_key::read_private_key(&path)?);
                if let Some(other) = identity.filter(|identity| *identity != own) {
                    let reason = format!("the key in {} has identity {own}", path.display());
                    return Err(CliError::value("the identity key", other, reason));
                }
                Ok(Bond { bonding, identity: own, proof: Proof::KeyFile(path) })
            }
            (None, Some(signature), Some(identity)) => {
                // It may be the whole line that `nym-node sign` prints.
                let signature = signature.rsplit('"').nth(1).unwrap_or(signature.as_str());
                Ok(Bond { bonding, identity, proof: Proof::Signature(signature.to_owned()) })
            }
            _ => Err(CliError::Usage("give the node's key file with --private-key, or --identity-key and --signature")),
        }
    }
}

impl ConfigArgs {
    fn read(self) -> Result<NodeConfigUpdate, CliError> {
        let Self { host, custom_http_port, restore_default_http_port } = self;
        if host.is_none() && custom_http_port.is_none() && !restore_default_http_port {
            return Err(CliError::Usage(
                "nothing would change: give --host, --custom-http-port or --restore-default-http-port",
            ));
        }
        host.as_deref().map(check_host).transpose()?;
        Ok(NodeConfigUpdate { host, custom_http_port, restore_default_http_port })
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
