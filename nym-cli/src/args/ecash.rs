mod stores;

use std::path::PathBuf;
use std::time::Duration;

use clap::builder::FalseyValueParser;
use clap::{ArgGroup, Args, Subcommand};
use cosmwasm_std::Coin;
use nym_ecash::{
    AggregatedCoinIndicesSignatures, AggregatedExpirationDateSignatures, EpochVerificationKey, SecretKeyUser, Stored,
    TicketType,
};
use nym_net::Route;
use nym_ticketbooks::{BUY_NOW, Include, NOW_WARNING, Outcome, Progress, Store, Wallet, narrate, types_for};
use serde_json::json;
use stores::{Generate, Import, List};
use zeroize::Zeroizing;

use super::Ran;
use crate::ecash::{self, ClientFiles, Encoded, Export, Pending, QuorumBuyer, Ticketbook};
use crate::output::{Output, for_people, say};
use crate::{CliError, Session, identity_key};

/// Longest wait for one answer of a signer.
const ANSWER: Duration = Duration::from_secs(10);

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Buy a ticketbook of 50 tickets and save it to a client's credential store or a file. Your account pays the price
    /// set in the ecash contract (75 nym by default)
    ///
    /// It takes up to 30 minutes, and up to a day for a client that has
    /// tickets: random times hide which account is yours
    IssueTicketBook(Issue),
    /// Resume interrupted purchases without paying again
    RecoverTicketBook(Recover),
    /// Pay the difference on a deposit that was made before a price increase, at a random time within 30 minutes
    TopUpDeposit {
        /// Deposit ID, as reported by the failed purchase
        #[arg(long, value_name = "NUMBER")]
        deposit_id: u32,
        #[command(flatten)]
        haste: Haste,
    },
    /// Import a ticketbook into a credential store
    ImportTicketBook(Import),
    /// List the ticketbooks in a credential store without spending anything
    #[command(visible_alias = "list", alias = "show-ticket-books")]
    ListTicketBooks(List),
    /// Skip the tickets that another copy of a store has spent, and let a client that has stopped pay again
    CheckTickets(List),
    /// Spend tickets for a provider (gateway) and print the payments
    GenerateTicket(Generate),
    /// Tell the signers which account is paid for a node's tickets, including tickets already submitted
    StatePayee(StatePayee),
    /// Import coin index signatures, which are needed to spend tickets
    ImportCoinIndexSignatures(ImportSignatures),
    /// Import expiration date signatures, which are needed to spend tickets
    ImportExpirationDateSignatures(ImportSignatures),
    /// Import the master verification key of a DKG epoch
    ImportMasterVerificationKey(ImportKey),
}

#[derive(Debug, Args)]
pub(super) struct Haste {
    /// Skip the random wait. Your gateways and your internet provider can then tell which account is yours
    #[arg(long, env = BUY_NOW, value_parser = FalseyValueParser::new())]
    now: bool,
}

#[derive(Debug, Args)]
pub(super) struct ClientArgs {
    /// The client's configuration file, which names its identity key and its credentials database
    #[arg(long, value_name = "TOML")]
    client_config: PathBuf,
}

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("where").required(true).args(["client_config", "credentials_store"])))]
pub(super) struct Recover {
    /// Configuration file of the client that made the purchases
    #[arg(long, value_name = "TOML")]
    client_config: Option<PathBuf>,
    /// Credential store with the purchases, for example the FILE.purchase left by `issue-ticket-book --output-file
    /// FILE`
    #[arg(long, alias = "credential-storage", value_name = "FILE")]
    credentials_store: Option<PathBuf>,
}

#[derive(Args)]
pub(super) struct Issue {
    /// Ticket type: v1-mixnet-entry, v1-mixnet-exit, v1-wireguard-entry or v1-wireguard-exit. A gateway sees it [default:
    /// v1-wireguard-exit, which pays for every hop; v1-mixnet-entry on upstream's contracts]
    #[arg(long, value_name = "TYPE", value_parser = ticket_type)]
    ticketbook_type: Option<TicketType>,
    #[command(flatten)]
    haste: Haste,
    /// Configuration file of the client that receives the ticketbook
    #[arg(long, value_name = "TOML", conflicts_with = "output_file", required_unless_present = "output_file")]
    client_config: Option<PathBuf>,
    /// Write the ticketbook, with the public data needed to spend it, to this file.
    /// An unfinished purchase is saved in FILE.purchase
    #[arg(long, value_name = "FILE")]
    output_file: Option<PathBuf>,
    /// With --output-file: the private identity key file of the client that the ticketbook is for
    #[arg(long, value_name = "PEM", requires = "output_file", conflicts_with = "client_config")]
    client_key: Option<PathBuf>,
    /// The client's 32-byte private identity key in base58. Other users can see arguments: prefer --client-key or the
    /// environment variable
    #[arg(long, value_name = "BASE58", env = "NYM_CLIENT_SECRET", hide_env_values = true)]
    bs58_encoded_client_secret: Option<String>,
    /// Write base58 instead of binary
    #[arg(long, requires = "output_file")]
    bs58_output: bool,
    /// Issue the ticketbook to the client's key instead of the shared key or a new one. Signers and the RPC node can then link
    /// its purchases, and a double spend reveals it
    #[arg(long)]
    reuse_key: bool,
    /// Always included
    #[arg(long = "include-expiration-date-signatures", hide = true, requires = "output_file")]
    _expiration_date_signatures: bool,
    /// Always included
    #[arg(long = "include-coin-index-signatures", hide = true, requires = "output_file")]
    _coin_index_signatures: bool,
    /// Always included
    #[arg(long = "include-master-verification-key", hide = true, requires = "output_file")]
    _master_verification_key: bool,
}

/// The arguments may hold a client's key, so they are never shown.
impl std::fmt::Debug for Issue {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Issue").field("ticketbook_type", &self.ticketbook_type).finish_non_exhaustive()
    }
}

#[derive(Debug, Args)]
pub(super) struct StatePayee {
    /// The node's private identity key file
    #[arg(long, value_name = "PEM")]
    private_key: PathBuf,
    /// Account that receives the payouts [default: your account]
    #[arg(long, value_name = "ADDRESS")]
    account: Option<String>,
    /// Print the signed statement instead of sending it, for a node that submits it with its tickets
    #[arg(long)]
    print_only: bool,
}

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("signatures").required(true).args(["signatures_data", "signatures_path"])))]
pub(super) struct ImportSignatures {
    #[command(flatten)]
    client: ClientArgs,
    /// Signatures in base58
    #[arg(long, value_name = "BASE58")]
    signatures_data: Option<String>,
    /// Signatures file, binary or base58
    #[arg(long, value_name = "FILE")]
    signatures_path: Option<PathBuf>,
    /// Revision of the encoding
    #[arg(long, hide = true)]
    version: Option<u8>,
}

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("key").required(true).args(["key_data", "key_path"])))]
pub(super) struct ImportKey {
    #[command(flatten)]
    client: ClientArgs,
    /// Master verification key in base58
    #[arg(long, value_name = "BASE58")]
    key_data: Option<String>,
    /// Key file, binary or base58
    #[arg(long, value_name = "FILE")]
    key_path: Option<PathBuf>,
    /// Revision of the encoding
    #[arg(long, hide = true)]
    version: Option<u8>,
}

impl Command {
    pub(super) async fn run(self, session: &mut Session) -> Ran {
        if !matches!(self, Self::TopUpDeposit { .. } | Self::ListTicketBooks(_)) {
            session.refuse_preview("this command changes a ticket store or contacts the signers")?;
        }
        // A node's operator has no address to hide from the signers, and the others contact nobody.
        let is_direct = matches!(
            self,
            Self::StatePayee(_)
                | Self::ListTicketBooks(_)
                | Self::ImportCoinIndexSignatures(_)
                | Self::ImportExpirationDateSignatures(_)
                | Self::ImportMasterVerificationKey(_)
        );
        if !is_direct {
            session.relay(self.client_folder()).await;
        }
        self.dispatch(session).await
    }

    /// The folder of the store's client, if that has relayed requests. This command then takes the same gateway.
    fn client_folder(&self) -> Option<PathBuf> {
        let (store, config) = match self {
            Self::IssueTicketBook(command) => (None, command.client_config.as_ref()),
            Self::RecoverTicketBook(command) => (command.credentials_store.as_ref(), command.client_config.as_ref()),
            Self::CheckTickets(command) => (command.credentials_store.as_ref(), command.client_config.as_ref()),
            Self::GenerateTicket(command) => (command.credential_storage.as_ref(), command.client_config.as_ref()),
            Self::ImportTicketBook(command) => (Some(&command.credentials_store), None),
            _ => return None,
        };
        let store = store.cloned().or_else(|| Some(ClientFiles::read(config?).ok()?.credentials_database))?;
        store.parent().filter(|folder| Route::is_remembered_in(folder)).map(PathBuf::from)
    }

    async fn dispatch(self, session: &Session) -> Ran {
        match self {
            Self::IssueTicketBook(command) => command.run(session).await,
            Self::RecoverTicketBook(command) => {
                let store = match command.client_config {
                    // A client that has bought nothing yet has no store yet.
                    Some(client_config) => ClientArgs { client_config }.open().await?,
                    None => existing_store(command.credentials_store, None).await?,
                };
                let buyer = buyer(session, store, false)?;
                let recovered = narrated(session, async |progress| ecash::recover(&buyer, progress).await).await?;
                let text = match recovered.as_slice() {
                    [] => "no purchase was interrupted".to_owned(),
                    some => some.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"),
                };
                Output::list(&recovered, text)
            }
            Self::TopUpDeposit { deposit_id, haste } if !haste.now && session.mode.sends() => {
                let buyer = buyer(session, Store::in_memory().await?, true)?;
                let paid = narrated(session, async |progress| Ok(buyer.top_up(deposit_id, progress).await?)).await?;
                let paid = paid.ok_or_else(|| CliError::value("deposit", deposit_id, ecash::PAID_IN_FULL))?;
                let text = format!("paid {} on top of deposit {deposit_id}", for_people(&paid));
                Output::large(&json!({"deposit_id": deposit_id, "paid": paid}), text)
            }
            Self::TopUpDeposit { deposit_id, haste } => {
                haste.warn();
                let paying =
                    |missing: &Coin| say(&format!("paying {} on top of deposit {deposit_id}", for_people(missing)));
                Output::of(&ecash::top_up_deposit(&session.quorum(true)?.0, deposit_id, paying).await?)
            }
            Self::ImportTicketBook(command) => command.run(session).await,
            Self::ListTicketBooks(command) => command.run(session).await,
            Self::CheckTickets(command) => command.check(session).await,
            Self::GenerateTicket(command) => command.run(session).await,
            Self::StatePayee(command) => command.run(session).await,
            Self::ImportCoinIndexSignatures(command) => {
                let revision = command.version.unwrap_or(AggregatedCoinIndicesSignatures::REVISION);
                let data = encoded(command.signatures_data, command.signatures_path)?.read()?;
                Output::of(&ecash::import_coin_index_signatures(&command.client.open().await?, &data, revision).await?)
            }
            Self::ImportExpirationDateSignatures(command) => {
                let revision = command.version.unwrap_or(AggregatedExpirationDateSignatures::REVISION);
                let data = encoded(command.signatures_data, command.signatures_path)?.read()?;
                let store = command.client.open().await?;
                Output::of(&ecash::import_expiration_date_signatures(&store, &data, revision).await?)
            }
            Self::ImportMasterVerificationKey(command) => {
                let revision = command.version.unwrap_or(EpochVerificationKey::REVISION);
                let data = encoded(command.key_data, command.key_path)?.read()?;
                let store = command.client.open().await?;
                Output::of(&ecash::import_master_verification_key(&store, &data, revision).await?)
            }
        }
    }
}

impl ClientArgs {
    async fn open(&self) -> Result<Store, CliError> {
        Ok(Store::open(&ClientFiles::read(&self.client_config)?.credentials_database).await?)
    }
}

impl Issue {
    async fn run(self, session: &Session) -> Ran {
        if let Some(config) = &self.client_config {
            let files = ClientFiles::read(config)?;
            let user = files.user()?;
            let buyer = self.haste.buyer(session, Store::open(&files.credentials_database).await?)?;
            let kind = type_to_buy(session, &buyer.store, self.ticketbook_type).await?;
            if self.reuse_key {
                return Output::of(
                    &narrated(session, async |steps| ecash::issue(&buyer, &user, kind, steps).await).await?,
                );
            }
            return match narrated(session, async |steps| Ok(buyer.buy(&user, kind, 1, steps).await?)).await? {
                Outcome::Ready => Output::of(&Ticketbook::newest(&buyer.store, kind).await?),
                Outcome::Pending { ready_by } => Output::of(&Pending::new(kind, ready_by)),
            };
        }
        let Some(file) = self.output_file else { return Err(CliError::Usage("give --client-config or --output-file")) };
        let user = match (self.client_key, self.bs58_encoded_client_secret.map(Zeroizing::new)) {
            (Some(path), _) => SecretKeyUser::from_seed(&identity_key::read_private_key(&path)?.to_bytes()),
            (None, Some(secret)) => client_secret(&secret)?,
            (None, None) => {
                return Err(CliError::Usage(
                    "a ticketbook is for one client: name its key with --client-key; `nym-cli mixnet operators identity-key \
                     generate --private-key client.pem` makes one",
                ));
            }
        };
        let export = Export {
            file,
            base58: self.bs58_output,
            include: Include {
                expiration_date_signatures: true,
                coin_index_signatures: true,
                master_verification_key: true,
            },
        };
        export.check()?;
        // What can be wrong with the arguments is wrong before a store is made.
        session.signing()?;
        let buyer = self.haste.buyer(session, Store::open(&export.purchase_store()).await?)?;
        let unexported = buyer.store.ticketbooks().await?.into_iter().find(|held| held.left() > 0);
        let unexported = unexported.map(|held| held.ticket_type).filter(|kind| *kind == TicketType::V1MixnetEntry);
        let kind = type_to_buy(session, &buyer.store, self.ticketbook_type.or(unexported)).await?;
        let reuses_key = self.reuse_key;
        let buying = async |progress: &mut (dyn FnMut(Progress) + Send)| {
            ecash::issue_to_file(buyer, &user, kind, reuses_key, &export, progress).await
        };
        Output::of(&narrated(session, buying).await?)
    }
}

impl Haste {
    fn buyer(&self, session: &Session, store: Store) -> Result<QuorumBuyer, CliError> {
        let buyer = buyer(session, store, true)?;
        self.warn();
        Ok(if self.now { buyer.at_once() } else { buyer })
    }

    fn warn(&self) {
        if self.now {
            say(&format!("note: {NOW_WARNING}"));
        }
    }
}

impl StatePayee {
    async fn run(self, session: &Session) -> Ran {
        let key = identity_key::read_private_key(&self.private_key)?;
        let (account, (_, dkg)) = (session.address_or_own(self.account.as_deref())?, session.quorum(false)?);
        let statement = ecash::sign_payee_statement(dkg.ledger(), &key, &account).await?;
        if self.print_only {
            return Output::json(&statement);
        }
        Output::of(&ecash::state_payee(&dkg, statement, ANSWER).await?)
    }
}

/// Opens a store that is there: a mistyped name must not look like an empty one.
async fn existing_store(store: Option<PathBuf>, client_config: Option<PathBuf>) -> Result<Store, CliError> {
    let path = match (store, client_config) {
        (Some(path), _) => path,
        (None, Some(config)) => ClientFiles::read(&config)?.credentials_database,
        (None, None) => return Err(CliError::Usage("give --client-config or --credentials-store")),
    };
    if !path.exists() {
        return Err(CliError::value("the store", path.display(), "there is no such file"));
    }
    Ok(Store::open(&path).await?)
}

fn buyer(session: &Session, store: Store, pays: bool) -> Result<QuorumBuyer, CliError> {
    let (ecash, _) = session.quorum(pays)?;
    Ok(Wallet::new(store, session.network()?, &session.route).buyer_on(ecash.ledger().clone())?)
}

/// The `named` type, or that of a purchase which an earlier command has left, or the network's for the mixnet.
async fn type_to_buy(session: &Session, store: &Store, named: Option<TicketType>) -> Result<TicketType, CliError> {
    let hop = TicketType::V1MixnetEntry;
    let purchases = store.purchases().await?.into_iter().filter(|purchase| !purchase.stage.is_missed());
    let mut left = purchases.map(|purchase| purchase.ticket_type);
    match named.or_else(|| left.find(|kind| types_for(hop, true).contains(kind))) {
        Some(kind) => Ok(kind),
        None => Ok(Wallet::new(store.clone(), session.network()?, &session.route).type_to_buy(hop).await?),
    }
}

/// A line on standard error for each step: buying takes a while, and results alone belong on standard output.
async fn narrated<T>(
    session: &Session,
    buying: impl AsyncFnOnce(&mut (dyn FnMut(Progress) + Send)) -> Result<T, CliError>,
) -> Result<T, CliError> {
    narrate(&session.network()?.details.chain_details, &|_, line| say(&line), buying).await
}

fn encoded(data: Option<String>, path: Option<PathBuf>) -> Result<Encoded, CliError> {
    match (data, path) {
        (Some(text), _) => Ok(Encoded::Argument(text)),
        (None, Some(path)) => Ok(Encoded::File(path)),
        (None, None) => Err(CliError::Usage("give the data or a file with it")),
    }
}

fn ticket_type(name: &str) -> Result<TicketType, String> {
    name.parse().map_err(|reason: nym_ecash::EcashError| reason.to_string())
}

/// The e-cash key follows from the bytes of the client's private identity key.
fn client_secret(text: &str) -> Result<SecretKeyUser, CliError> {
    let wrong = |reason| CliError::ClientSecret { reason };
    let bytes = Zeroizing::new(bs58::decode(text.trim()).into_vec().map_err(|_| wrong("it is not base58".to_owned()))?);
    if bytes.len() != 32 {
        return Err(wrong(format!("it has {} bytes, a private identity key has 32", bytes.len())));
    }
    Ok(SecretKeyUser::from_seed(&bytes))
}
