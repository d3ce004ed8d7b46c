//! Founding a network, and checking one.

mod code;
mod hops;
mod proposals;
mod registry;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use clap::{Args, Subcommand};
use futures::FutureExt as _;
use futures::future::join;
use nym_files::{Kind, failed, format_time, write_public};
use nym_governance::founding::{
    Draft, Founding, FoundingError, Home, Join, PREFIX, Plan, Roles, advice, duration, renewed,
};
use nym_io::http::{BodyError, read_body, send};
use nym_net::Route;
use nym_network::{Network, ValidatorDetails};
use nym_program::{Check, Verdict};
use nyxd_client::{AccountKey, ClientError, innermost, machine_time, redacted};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use url::Url;

use self::proposals::Notices;
use super::Ran;
use crate::keys::{Keyring, address_or_key};
use crate::output::{Output, progress, say, say_whole, table};
use crate::session::installed_contracts;
use crate::unused::GlobalOption;
use crate::{CliError, Receipt, Session, account};

const NO_TRANSACTION: &str = "this command sends no transaction, and writes files";

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Print the plan of a new network, with safe values. The account becomes its deployer
    Plan {
        /// Name of the network
        #[arg(long)]
        name: String,
        /// Number of founding validators
        #[arg(long, value_name = "N", default_value_t = 4)]
        validators: u32,
        /// Number of founding signers
        #[arg(long, value_name = "N", default_value_t = 4)]
        signers: u32,
        /// Number of founding nodes
        #[arg(long, value_name = "N", default_value_t = 6)]
        nodes: u32,
        #[command(flatten)]
        contracts: Contracts,
    },
    /// Print a signed join file for a plan. It holds no secret
    Join(Box<Joining>),
    /// Verify the join files, write genesis.json and network.env, and print the genesis hash
    Genesis {
        /// The plan
        plan: PathBuf,
        /// All join files
        #[arg(required = true, value_name = "JOIN")]
        joins: Vec<PathBuf>,
        #[command(flatten)]
        contracts: Contracts,
        #[command(flatten)]
        files: Files,
    },
    /// Create the contracts, fund the reward pool and hand over to the quorum. Safe to repeat
    Deploy {
        /// The network's genesis
        #[arg(default_value = "genesis.json")]
        genesis: PathBuf,
    },
    /// Check that a network is safe and works, and show what it costs to watch its users. Needs no account
    Check {
        /// The network's genesis, to check the deployment against its plan too
        genesis: Option<PathBuf>,
        /// Repeat until all checks pass, for at most this long, like 90m
        #[arg(long, value_name = "DURATION", value_parser = duration)]
        wait: Option<Duration>,
    },
    /// Compare the contracts on the chain, or in a proposal, with wasm files. Needs no account
    Code {
        /// Compare the code that this proposal of the quorum migrates to
        #[arg(long, value_name = "ID")]
        proposal: Option<u64>,
        #[command(flatten)]
        contracts: Contracts,
    },
    /// Write chain.json and assetlist.json for the Cosmos chain registry, and keplr.json for wallets
    Registry {
        /// The network's genesis
        #[arg(default_value = "genesis.json")]
        genesis: PathBuf,
        /// A public REST endpoint of the chain, which wallets need
        #[arg(long, value_name = "URL")]
        rest: Url,
        /// Describe the network as one whose tokens have no value
        #[arg(long)]
        testnet: bool,
        /// Folder for the files
        #[arg(long, value_name = "DIR", default_value = ".")]
        out: PathBuf,
    },
    /// Verify a published genesis against its hash, and write genesis.json and a current network.env
    ///
    /// The endpoints, the signers and a recent trust anchor are read from the chain, with proofs. Run it again to renew the file.
    /// If the founders' endpoints are gone, pass any other with --nyxd-url.
    Env {
        /// URL or path of the genesis
        source: String,
        /// Its SHA-256, from somebody whom you trust
        #[arg(long, value_name = "HEX")]
        hash: String,
        #[command(flatten)]
        files: Files,
    },
}

#[derive(Debug, Args)]
pub(super) struct Joining {
    /// The plan
    plan: PathBuf,
    /// Your name among the operators
    #[arg(long)]
    name: String,
    /// Run a validator, which peers reach at HOST or HOST:PORT
    #[arg(long, value_name = "HOST", requires = "validator_keys")]
    validator: Option<String>,
    /// The validator's public key, as `nyxd comet show-validator` prints it
    #[arg(long, value_name = "KEY", group = "validator_keys", requires_all = ["validator", "node_id"])]
    consensus_key: Option<String>,
    /// The validator's node id, as `nyxd comet show-node-id` prints it
    #[arg(long, value_name = "ID", requires = "consensus_key")]
    node_id: Option<String>,
    /// In place of those two, the validator's home on this machine. Its keys are made there, unless it has some
    #[arg(long, value_name = "DIR", group = "validator_keys", requires = "validator")]
    home: Option<PathBuf>,
    /// Run a public RPC endpoint at this URL
    #[arg(long, value_name = "URL")]
    rpc: Option<Url>,
    /// Run a signer at this URL. Its server needs this account's mnemonic, so it also needs --governance-key
    #[arg(long, value_name = "URL", requires = "governance_key")]
    signer: Option<Url>,
    /// The account that casts the signer's governance votes and stays off its server: an address, or a stored key's name
    #[arg(long, value_name = "ACCOUNT", requires = "signer")]
    governance_key: Option<String>,
    /// Run a node
    #[arg(long)]
    node: bool,
    /// Create the account first, as `keys add` does, under your --name
    #[arg(long)]
    new_key: bool,
}

#[derive(Debug, Args)]
pub(super) struct Contracts {
    /// Folder of the contracts' wasm files [default: those installed with this program]
    #[arg(long, value_name = "DIR")]
    contracts: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(super) struct Files {
    /// Folder for genesis.json and network.env
    #[arg(long, value_name = "DIR", default_value = ".")]
    out: PathBuf,
    /// Also set up this home of a validator or RPC node: genesis, peers and settings
    #[arg(long, value_name = "DIR")]
    home: Option<PathBuf>,
}

impl Command {
    pub(super) async fn run(self, session: &Session) -> Ran {
        match self {
            Self::Plan { name, validators, signers, nodes, contracts } => {
                let mut draft = Draft::new(&name, session.secret.account(PREFIX)?.0);
                (draft.validators, draft.signers, draft.nodes) = (validators, signers, nodes);
                Ok(Output::value(draft.write(&contracts.folder(), SystemTime::now())?.trim_end()))
            }
            Self::Join(joining) => joining.run(session),
            Self::Genesis { plan, joins, contracts, files } => {
                session.refuse_preview(NO_TRANSACTION)?;
                let plan = Plan::read(&plan)?;
                let joins: Vec<_> = joins.iter().map(|file| Join::read(file)).collect::<Result<_, _>>()?;
                let founding = Founding::new(plan.clone(), joins.clone())?;
                warn(&plan, &joins);
                note_start(&founding);
                files.write(&founding, &founding.genesis(&contracts.folder())?, None)
            }
            Self::Deploy { genesis } => deploy(session, &read_genesis(&genesis)?).await,
            Self::Check { genesis, wait } => {
                let founding = genesis.as_deref().map(read_genesis).transpose()?;
                check(session, &network(session, founding.as_ref())?, founding.as_ref(), wait.unwrap_or_default()).await
            }
            Self::Code { proposal, contracts } => code::compare(session, &contracts.folder(), proposal).await,
            Self::Registry { genesis, rest, testnet, out } => {
                session.refuse_preview(NO_TRANSACTION)?;
                registry::write(&read_genesis(&genesis)?.network()?, &rest, testnet, &out)
            }
            Self::Env { source, hash, files } => {
                session.refuse_preview(NO_TRANSACTION)?;
                if hex::decode(hash.trim()).map(|bytes| bytes.len()) != Ok(32) {
                    return Err(CliError::value("the hash", hash, "write 64 hex digits"));
                }
                let (genesis, name) = fetch(&source).await?;
                if !hex::encode(Sha256::digest(&genesis)).eq_ignore_ascii_case(hash.trim()) {
                    return Err(CliError::value(
                        "the genesis",
                        name,
                        "it does not have this hash: check the hash, or use another source",
                    ));
                }
                let founding = Founding::from_genesis(&genesis, &name)?;
                session.unused.mark_used(&[GlobalOption::NyxdUrl]);
                let extra = session.network.overrides.nyxd_url.as_deref();
                let extra = extra.map(|url| ValidatorDetails::parse(url, None, None)).transpose()?;
                let known = files.kept(&founding, &genesis)?.map_or_else(|| founding.network(), Ok)?;
                let current = renewed(&founding, known, extra.map(|extra| extra.nyxd_url)).await;
                let current = current.inspect_err(|error| {
                    say(&format!("warning: the endpoints and the trust anchor may be out of date, because the chain cannot be read: {error}"));
                });
                files.write(&founding, &genesis, current.ok())
            }
        }
    }
}

impl Joining {
    fn run(self, session: &Session) -> Ran {
        session.refuse_preview(NO_TRANSACTION)?;
        let plan = Plan::read(&self.plan)?;
        let mut roles = Roles::default();
        roles.validator = self.validator.clone().zip(self.home.map(Home::new));
        let public_keys = self.validator.zip(self.node_id).zip(self.consensus_key);
        roles.remote_validator = public_keys.map(|((host, node_id), key)| [host, node_id, key]);
        roles.governance_key = self.governance_key.map(|key| address_or_key(&key, PREFIX)).transpose()?;
        (roles.rpc, roles.signer, roles.node) = (self.rpc, self.signer, self.node);
        if !self.new_key {
            let join = Join::new(&plan, &self.name, roles, &session.secret.signer(PREFIX)?)?;
            warn(&plan, std::slice::from_ref(&join));
            return Output::json(&join);
        }
        if session.secret.is_given() {
            return Err(CliError::Usage("--new-key creates the account: leave out --from and the mnemonic"));
        }
        let (keyring, words) = (Keyring::open()?, account::create(24, PREFIX)?.mnemonic);
        if keyring.existing(&self.name).is_ok() {
            let reason = "it exists: to join again, pass --from with this name instead of --new-key";
            return Err(CliError::value("the key", &self.name, reason));
        }
        keyring.unused(&self.name)?;
        // The key is stored last, so that the same command can be repeated after a mistake.
        let join = Join::new(&plan, &self.name, roles, &AccountKey::from_mnemonic(&words, 0, PREFIX)?)?;
        let passphrase = keyring.new_passphrase(&self.name, session.secret.passphrase_file())?;
        keyring.add(&self.name, &words, 0, &passphrase)?;
        warn(&plan, std::slice::from_ref(&join));
        say(&format!("Write down the mnemonic of the key {}. It is not shown again:", self.name));
        say_whole(&words);
        Output::json(&join)
    }
}

impl Contracts {
    pub(super) fn folder(self) -> PathBuf {
        self.contracts.unwrap_or_else(installed_contracts)
    }
}

impl Files {
    /// The folder's env file, if it is of this genesis: its owner may have added endpoints or a trust anchor.
    fn kept(&self, founding: &Founding, genesis: &[u8]) -> Result<Option<Network>, CliError> {
        let (env_file, network) = (self.out.join("network.env"), founding.network()?);
        let present = env_file.exists().then(|| Network::read_env_file(&env_file)).transpose()?;
        let earlier = std::fs::read(self.out.join("genesis.json")).ok();
        if earlier.as_deref() == Some(genesis) && present.as_ref().is_some_and(|present| is_same(present, &network)) {
            return Ok(present);
        }
        // That of another genesis may name an operator who was left out.
        let derived = earlier.and_then(|earlier| Founding::from_genesis(&earlier, "").ok()?.network().ok());
        if present.is_some_and(|present| present != network && Some(present) != derived) {
            let reason = "it is not of this genesis: move it away, or pass --out";
            return Err(CliError::value("the file", env_file.display(), reason));
        }
        Ok(None)
    }

    /// Without a `current` description, the env file is kept or derived from the genesis.
    fn write(self, founding: &Founding, genesis: &[u8], current: Option<Network>) -> Ran {
        let (env_file, genesis_file) = (self.out.join("network.env"), self.out.join("genesis.json"));
        let keeps_env = self.kept(founding, genesis)?.is_some() && current.is_none();
        let network = current.map_or_else(|| founding.network(), Ok)?;
        let mut role = String::new();
        if let Some(folder) = &self.home {
            let home = Home::new(folder);
            home.install(founding, genesis)?;
            role = match home.validator(founding)? {
                Some(name) if advice::needs_remote_signer(&home, founding) => format!(
                    "{} is the home of the validator {name}, but lacks its consensus key: it needs a remote signer\n",
                    folder.display()
                ),
                Some(name) => format!("{} is the home of the validator {name}\n", folder.display()),
                None => {
                    format!("{} has no founding validator's key, so its node will not sign blocks\n", folder.display())
                }
            };
        }
        // First: beside this genesis, an earlier env file would be kept.
        if !keeps_env {
            write_public(&env_file, network.to_env_text().as_bytes())?;
        }
        write_public(&genesis_file, genesis)?;
        let hash = hex::encode(Sha256::digest(genesis));
        let text = format!(
            "{}\nwrote {} and {} {}\n{role}genesis hash {hash}",
            table(&["Operator", "Account", "Runs"], founding.roster()),
            genesis_file.display(),
            if keeps_env { "kept" } else { "wrote" },
            env_file.display()
        );
        Ok(Output::json(&json!({"genesis_hash": hash, "genesis": genesis_file, "env": env_file}))?.with_text(text))
    }
}

fn is_same(one: &Network, other: &Network) -> bool {
    one.chain_id == other.chain_id && one.details.contracts == other.details.contracts
}

fn read_genesis(path: &Path) -> Result<Founding, CliError> {
    let founding = Founding::from_genesis(&read_file(path)?, &path.display().to_string())?;
    note_start(&founding);
    Ok(founding)
}

fn read_file(path: &Path) -> Result<Vec<u8>, CliError> {
    Ok(std::mem::take(&mut *Kind::Genesis.read_bytes(path).map_err(failed("read", path))?))
}

fn warn(plan: &Plan, joins: &[Join]) {
    for warning in advice::on_plan(plan).into_iter().chain(joins.iter().flat_map(advice::on_join)) {
        say(&format!("warning: {warning}"));
    }
}

/// Until then `nyxd` does not answer, which looks like a wrong address.
fn note_start(founding: &Founding) {
    let start = advice::genesis_time(founding).and_then(|time| time.duration_since(SystemTime::UNIX_EPOCH).ok());
    if let Some(start) = start.map(|start| start.as_secs().cast_signed()).filter(|start| *start > machine_time()) {
        progress(&format!("note: the chain starts at {}, and its nodes do not answer before then", format_time(start)));
    }
}

/// The bytes, and a name for them that holds no password.
async fn fetch(source: &str) -> Result<(Vec<u8>, String), CliError> {
    let Some(url) = Url::parse(source).ok().filter(|url| matches!(url.scheme(), "http" | "https")) else {
        return Ok((read_file(Path::new(source))?, source.to_owned()));
    };
    let unreachable = |error| ClientError::Rpc { what: "the download", url: redacted(&url), reason: innermost(&error) };
    let client = Route::direct().http().read_timeout(Duration::from_secs(30)).timeout(Duration::from_secs(900)).build();
    let answer = send(client.map_err(unreachable)?.get(url.clone())).await.and_then(|answer| answer.error_for_status());
    let bytes = read_body(answer.map_err(unreachable)?, Kind::Genesis.limit()).await.map_err(|error| match error {
        BodyError::TooLong(_) => CliError::value("the genesis", redacted(&url), "it is larger than 64 MiB"),
        BodyError::Transport(error) => unreachable(error).into(),
    })?;
    Ok((bytes, redacted(&url)))
}

/// The network that the options name, or else the founding's. `--nyxd-url` replaces its endpoints.
fn network(session: &Session, founding: Option<&Founding>) -> Result<Network, CliError> {
    let Some(founding) = founding.filter(|_| session.network.env_file.is_none() && session.network.network.is_none())
    else {
        return session.network();
    };
    let mut network = founding.network()?;
    if let Some(url) = &session.network.overrides.nyxd_url {
        session.unused.mark_used(&[GlobalOption::NyxdUrl]);
        network.details.endpoints = vec![ValidatorDetails::parse(url, None, None)?];
    }
    Ok(network)
}

async fn deploy(session: &Session, founding: &Founding) -> Ran {
    let (chain, deployer) = (session.connect(&network(session, Some(founding))?)?, founding.deployer()?);
    let done = "the contracts are deployed and belong to the quorum: `nym-cli network check` verifies them";
    let already = || Ok(Output::json(&json!({"outcome": done}))?.with_text(done.to_owned()));
    let Some(messages) = founding.deployment_messages(&chain).await? else { return already() };
    let client = session.signing_on(chain.clone())?;
    if *client.address() != deployer {
        return Err(CliError::value("the account", client.address(), format!("the plan's deployer is {deployer}")));
    }
    progress(&format!("deploying in one transaction of {} messages", messages.len()));
    match client.execute_messages(messages, "founding").await {
        Ok(sent) => Output::of(&crate::Done { outcome: done.to_owned(), receipt: Receipt::from(&sent) }),
        // The transaction of an interrupted run came first.
        Err(_) if matches!(founding.deployment_messages(&chain).await, Ok(None)) => already(),
        Err(error) => Err(error.into()),
    }
}

async fn check(session: &Session, network: &Network, founding: Option<&Founding>, timeout: Duration) -> Ran {
    let (start, mut awaited) = (Instant::now(), String::new());
    let hops = Box::pin(hops::check(session, network)).shared();
    let notices = Box::pin(Notices::read(network)).shared();
    loop {
        let mut checks = Box::pin(nym_governance::founding::check(network, founding));
        // Unless they would be out of date after a wait, the other rows are read meanwhile.
        let findings = tokio::select! {
            findings = &mut checks => findings?,
            _ = join(hops.clone(), notices.clone()), if timeout.is_zero() => checks.await?,
        };
        let failed: Vec<_> = findings.iter().filter(|one| one.result == Verdict::Bad).map(|one| one.name).collect();
        if failed.is_empty() || start.elapsed() >= timeout {
            let is_deployed = findings.iter().any(|one| one.name == "contracts" && one.result != Verdict::Bad);
            let hops = async { if is_deployed { hops.await } else { Default::default() } };
            let unread = Notices::unread("the check of the RPC endpoints has failed");
            let notices = async { if failed.contains(&"RPC endpoints") { unread } else { notices.await } };
            let ((more, overview), notices) = tokio::join!(hops, notices);
            let rows = notices.around([findings, more].concat());
            let text = rows.iter().map(line).collect::<Vec<_>>().join("\n") + &overview;
            return Output::list(&Vec::from_iter(rows.iter().map(to_json)), text)?.if_it_holds(failed.is_empty());
        }
        if awaited != failed.join(", ") {
            awaited = failed.join(", ");
            progress(&format!("waiting for: {awaited}"));
        }
        tokio::time::sleep(Duration::from_secs(2)).await;
    }
}

fn line(check: &Check) -> String {
    check.result.line(check.name, 14, &nym_files::escape(&check.detail))
}

fn to_json(check: &Check) -> Value {
    let verdict = match check.result {
        Verdict::Good => "ok",
        Verdict::Unknown | Verdict::Doubtful => "warning",
        Verdict::Bad => "failed",
    };
    let mut json = json!({"check": check.name, "verdict": verdict, "detail": check.detail});
    if let Some((key, figures)) = &check.figures {
        json[*key] = figures.clone();
    }
    json
}

impl From<FoundingError> for CliError {
    fn from(error: FoundingError) -> Self {
        match error {
            FoundingError::Invalid { what, name, reason } => Self::Value { what, value: name, reason },
            FoundingError::File(error) => error.into(),
            FoundingError::Chain(error) => error.into(),
            other => Self::Refused(other.to_string()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_stand_beside_the_keys_of_a_check() {
        let check = Check { figures: Some(("advised", json!({"layer": 2}))), ..Check::doubtful("floors", "unset") };
        assert_eq!(
            to_json(&check),
            json!({"check": "floors", "verdict": "warning", "detail": "unset", "advised": {"layer": 2}})
        );
        assert_eq!(to_json(&Check::good("chain", ""))["verdict"], "ok");
        assert_eq!(to_json(&Check::bad("chain", ""))["verdict"], "failed");
    }
}
