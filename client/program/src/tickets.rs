//! Ticketbooks that were bought elsewhere, or come from a credential proxy, into a client's store.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use nym_ecash::{AggregatedCoinIndicesSignatures, AggregatedExpirationDateSignatures, EpochVerificationKey, Stored};
use nym_ticketbooks::{ALL_TICKETS, Encoded, Store, Wallet, on_their_way};
use nyxd_client::AccountKey;
use serde_json::{Value, json};

use crate::Global;
use crate::error::{Error, Result};
use crate::home::{Home, Kind};
use crate::management::Id;
use crate::setup::Connection;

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
        let imports = matches!(self, Self::ImportTicketBook { .. });
        let wallet = async || {
            let setup = Connection::default().setup(global, config.clone(), None).await?;
            let route = setup.route_in(Some(&paths.gateway_registrations));
            // A full ticketbook can be imported offline.
            if let (Err(error), false) = (setup.entries.prepare(&setup.network, &route).await, imports) {
                return Err(error.into());
            }
            Result::<_>::Ok(Wallet::new(store.clone(), setup.network.into(), &route))
        };
        let epoch = match self {
            Self::OrderTicketBook { proxy, voucher, mnemonic, .. } => {
                warn_unless_it_pays();
                let wallet = wallet().await?;
                let prefix = &wallet.network().details.chain_details.bech32_account_prefix;
                let key = AccountKey::from_mnemonic(mnemonic.expose(), 0, prefix);
                let proxy = wallet.proxy(&proxy, key.map_err(|error| Error::value("the mnemonic", error))?)?;
                let buyer = wallet.buyer().ok_or(NO_QUORUM)?;
                if let Some(code) = voucher {
                    proxy.redeem_voucher(&code).await?;
                }
                let hop = nym_ecash::TicketType::V1MixnetEntry;
                let kind =
                    if store.ordered(&proxy).await?.contains(&hop) { hop } else { wallet.type_to_buy(hop).await? };
                let mut progress = |step| tracing::info!(%step, "ordering a ticketbook");
                Box::pin(buyer.order_with(&proxy, kind, &mut progress)).await?;
                return show(&store).await;
            }
            Self::ShowTicketBooks(_) => return show(&store).await,
            Self::CheckTickets(_) => {
                let wallet = wallet().await?;
                let check = Box::pin(wallet.buyer().ok_or(NO_QUORUM)?.check_tickets(wallet.today().await?)).await?;
                return Ok((check.to_string(), json!(check)));
            }
            Self::ImportTicketBook { import, standalone, .. } => {
                let data = import.encoded()?.read()?;
                warn_unless_it_pays();
                Box::pin(wallet().await?.import(&data, standalone, import.revision, ALL_TICKETS)).await?;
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

async fn show(store: &Store) -> Result<(String, Value)> {
    let books = store.ticketbooks().await?.into_iter().map(|book| {
        let (kind, left, expiration) = (book.ticket_type.to_string(), book.left(), book.expiration.to_string());
        let line = format!("{kind} ticketbook: {left} tickets left, valid until {expiration}");
        (line, json!({"id": book.id, "type": kind, "tickets_left": left, "expiration": expiration}))
    });
    let (mut lines, objects): (Vec<_>, Vec<_>) = books.unzip();
    lines.extend(store.ready_by().await?.map(on_their_way));
    let none = "no ticketbooks: nym-cli ecash issue-ticket-book buys one";
    Ok((if lines.is_empty() { none.to_owned() } else { lines.join("\n") }, objects.into()))
}
