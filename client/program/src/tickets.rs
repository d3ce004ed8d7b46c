//! Ticketbooks that were bought elsewhere, or come from a credential proxy, into a client's store.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use nym_ecash::{
    AggregatedCoinIndicesSignatures, AggregatedExpirationDateSignatures, EcashDay, EpochVerificationKey,
    ImportableTicketBook, IssuedTicketBook, Stored,
};
use nym_net::Route;
use nym_network::Network;
use nym_ticketbooks::{ALL_TICKETS, Buyer, CredentialProxy, Encoded, HttpApis, Store, TicketbookError, check_tickets};
use nyxd_client::{AccountKey, QueryClient, QuorumContracts, chain_time, machine_time};
use serde_json::{Value, json};

use crate::Global;
use crate::error::{Error, Result};
use crate::home::{Home, Kind};
use crate::management::Id;
use crate::setup::Connection;

const PATIENCE: Duration = Duration::from_secs(2);
const SIGNER_TIMEOUT: Duration = Duration::from_secs(10);
const NO_QUORUM: Error = Error::Usage("this network has no quorum");

#[derive(Subcommand)]
pub enum Command {
    /// Import a ticketbook from nym-cli ecash issue-ticket-book. Do not spend it anywhere else afterwards
    ImportTicketBook {
        #[command(flatten)]
        import: Import,
        /// The input is a ticketbook alone, without verification key and signatures
        #[arg(long)]
        standalone: bool,
        #[arg(long, hide = true, conflicts_with = "standalone")]
        full: bool,
    },
    /// Import the aggregated coin index signatures of a DKG epoch
    ImportCoinIndexSignatures(Import),
    /// Import the aggregated signatures for an expiration date
    ImportExpirationDateSignatures(Import),
    /// Import the master verification key of a DKG epoch
    ImportMasterVerificationKey(Import),
    /// Get a ticketbook from a credential proxy, or finish an interrupted order. The account's wallet needs no tokens
    OrderTicketBook {
        #[command(flatten)]
        client: Id,
        /// The proxy's URL
        #[arg(long, value_name = "URL")]
        proxy: String,
        /// Add this voucher to the account's credit first
        #[arg(long, value_name = "CODE")]
        voucher: Option<String>,
        /// The account's mnemonic. Prefer the variable: other users of this machine can see arguments
        #[arg(long, env = "MNEMONIC", hide_env_values = true, value_name = "WORDS")]
        mnemonic: nym_files::Secret,
    },
    /// List the ticketbooks and their remaining tickets
    ShowTicketBooks(Id),
    /// Skip the tickets that another copy of this client has spent, and let it pay again if it has stopped
    CheckTickets(Id),
}

#[derive(Args)]
pub struct Import {
    #[command(flatten)]
    client: Id,
    /// File to import, binary or base58
    #[arg(long, value_name = "FILE", aliases = ["credential-path", "signatures-path", "key-path"])]
    path: Option<PathBuf>,
    /// Base58 data to import. Prefer --path: other users of this machine can see arguments
    #[arg(long, value_name = "BASE58", aliases = ["credential-data", "signatures-data", "key-data"], conflicts_with = "path")]
    data: Option<String>,
    #[arg(long = "version", hide = true)]
    revision: Option<u8>,
}

impl Command {
    pub async fn run(self, kind: Kind, global: &Global) -> Result<(String, Value)> {
        let (Self::ImportTicketBook { import: Import { client, .. }, .. }
        | Self::ImportCoinIndexSignatures(Import { client, .. })
        | Self::ImportExpirationDateSignatures(Import { client, .. })
        | Self::ImportMasterVerificationKey(Import { client, .. })
        | Self::OrderTicketBook { client, .. }
        | Self::ShowTicketBooks(client)
        | Self::CheckTickets(client)) = &self;
        let Home { config, paths, .. } = Home::open(kind, &client.id)?;
        let store = Store::open_or_take_over(
            config.client.credentials_store.as_ref().unwrap_or(&paths.credential_database_path),
        )
        .await?;
        let pays = !config.client.disabled_credentials_mode || config.client.credentials_store.is_some();
        let warn_unless_it_pays = || {
            if !pays {
                tracing::warn!(
                    "this client does not spend tickets yet: pass --enabled-credentials-mode to init or run"
                );
            }
        };
        let network = async || {
            let setup = Connection::default().setup(global, config.clone(), None).await?;
            Result::<_>::Ok((setup.route_in(Some(&paths.gateway_registrations)), Network::from(setup.network)))
        };
        let epoch = match self {
            Self::OrderTicketBook { proxy, voucher, mnemonic, .. } => {
                warn_unless_it_pays();
                let (route, network) = network().await?;
                let key = AccountKey::from_mnemonic(
                    mnemonic.expose(),
                    0,
                    &network.details.chain_details.bech32_account_prefix,
                );
                let key = key.map_err(|error| Error::value("the mnemonic", error))?;
                let proxy = CredentialProxy::via(&proxy, key, &route)?;
                let buyer = buyer(&store, &network, &route).ok_or(NO_QUORUM)?;
                if let Some(code) = voucher {
                    proxy.redeem_voucher(&code).await?;
                }
                Box::pin(buyer.order(&proxy, nym_ecash::TicketType::V1MixnetEntry)).await?;
                return show(&store).await;
            }
            Self::ShowTicketBooks(_) => return show(&store).await,
            Self::CheckTickets(_) => {
                let (route, network) = network().await?;
                let buyer = buyer(&store, &network, &route).ok_or(NO_QUORUM)?;
                let today = EcashDay::containing(now(&network, &route).await).map_err(TicketbookError::from)?;
                let (check, text) = Box::pin(check_tickets(&buyer, today)).await?;
                return Ok((text, json!({"skipped": check.skipped, "is_complete": check.is_complete})));
            }
            Self::ImportTicketBook { import, standalone, .. } => {
                let data = import.encoded()?.read()?;
                warn_unless_it_pays();
                let (route, network) = network().await?;
                let today = EcashDay::containing(now(&network, &route).await).map_err(TicketbookError::from)?;
                let insert = async || {
                    if standalone {
                        store.import_ticketbook(&data, import.revision::<IssuedTicketBook>(), ALL_TICKETS, today).await
                    } else {
                        store.import_bundle(&data, import.revision::<ImportableTicketBook>(), ALL_TICKETS, today).await
                    }
                };
                let (mut imported, buyer) = (insert().await, buyer(&store, &network, &route));
                if let (Err(TicketbookError::Missing { .. }), Some(buyer)) = (&imported, &buyer) {
                    buyer.fetch_public_data_for_import(&data).await?;
                    imported = insert().await;
                }
                imported?;
                if let Some(buyer) = buyer {
                    buyer.skip_spent_tickets(today).await?;
                }
                return show(&store).await;
            }
            Self::ImportCoinIndexSignatures(import) => {
                let revision = import.revision::<AggregatedCoinIndicesSignatures>();
                store.import_coin_index_signatures(&import.encoded()?.read()?, revision).await?.epoch_id
            }
            Self::ImportExpirationDateSignatures(import) => {
                let revision = import.revision::<AggregatedExpirationDateSignatures>();
                store.import_expiration_date_signatures(&import.encoded()?.read()?, revision).await?.epoch_id
            }
            Self::ImportMasterVerificationKey(import) => {
                let revision = import.revision::<EpochVerificationKey>();
                store.import_master_verification_key(&import.encoded()?.read()?, revision).await?.epoch_id
            }
        };
        Ok((format!("imported for epoch {epoch}"), json!({"epoch_id": epoch})))
    }
}

impl Import {
    fn revision<T: Stored>(&self) -> u8 {
        self.revision.unwrap_or(T::REVISION)
    }

    fn encoded(&self) -> Result<Encoded> {
        let given = self.path.clone().map(Encoded::File).or(self.data.clone().map(Encoded::Argument));
        given.ok_or(Error::Usage("specify the data to import with --path or --data"))
    }
}

/// `None` if the network names no quorum.
fn buyer(store: &Store, network: &Network, route: &Route) -> Option<Buyer<QueryClient, HttpApis>> {
    let chain = QueryClient::from_network_via(network, route).ok()?;
    let QuorumContracts { ecash, dkg, .. } = QuorumContracts::of(network, chain).ok()?;
    Some(Buyer::new(store.clone(), ecash, dkg, HttpApis::new(SIGNER_TIMEOUT, route).ok()?))
}

/// Tickets are dated by the chain's clock, which on a local network may be far ahead of the machine's.
async fn now(network: &Network, route: &Route) -> i64 {
    let Ok(chain) = QueryClient::from_network_via(network, route) else { return machine_time() };
    tokio::time::timeout(PATIENCE, chain_time(&chain)).await.ok().and_then(Result::ok).unwrap_or_else(machine_time)
}

async fn show(store: &Store) -> Result<(String, Value)> {
    let books = store.ticketbooks().await?.into_iter().map(|book| {
        let (kind, left, expiration) = (book.ticket_type.to_string(), book.left(), book.expiration.to_string());
        let line = format!("{kind} ticketbook: {left} tickets left, valid until {expiration}");
        (line, json!({"id": book.id, "type": kind, "tickets_left": left, "expiration": expiration}))
    });
    let (lines, objects): (Vec<_>, Vec<_>) = books.unzip();
    let none = "no ticketbooks: nym-cli ecash issue-ticket-book buys one";
    Ok((if lines.is_empty() { none.to_owned() } else { lines.join("\n") }, objects.into()))
}
