//! The wallet on the chain, and the tickets that were bought with it.

mod buying;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use ed25519_dalek::SigningKey;
use futures::future::{FutureExt, LocalBoxFuture};
use nym_ecash::{CredentialSpendingData, SecretKeyUser, TicketType};
use nym_files::{ED25519, read_text, wipe, write_private};
use nym_network::Network;
use nym_program::Exit;
use nym_ticketbooks::{CredentialProxy, Payer, SpentCheck, Store, TicketbookError, Wallet, is_buy_now_set};
use nym_topology::Entries;
use nyxd_client::{AccountId, AccountKey, QuorumContracts};
use tokio::sync::Mutex;
use zeroize::Zeroizing;

use crate::gateways::Directory;
use crate::sessions::Sessions;
use crate::{Error, Home, Kind, Result, access};

/// In the folder; `nym-cli ecash import-ticket-book` fills it, too.
pub const TICKETS: &str = "tickets.db";
/// In the folder: the wallet's mnemonic.
pub const WORDS: &str = "mnemonic";
/// Exists once the account has been used at a credential proxy.
const HAS_CREDIT: &str = "credential-proxy.used";
const DEVICE: &str = "device.pem";
const USER: &str = "private_identity.pem";

/// A client's means. Tickets can be spent without words.
pub struct Account {
    pub(crate) home: Home,
    /// Its tickets.
    pub wallet: Wallet,
    paying: Arc<Mutex<()>>,
    buying: Mutex<()>,
    /// Whether purchases skip their random wait.
    is_at_once: bool,
    /// Whether the route knows the entry that requests go through.
    has_entry: AtomicBool,
}

impl Account {
    /// Opens the folder's tickets.
    ///
    /// # Errors
    /// Their file cannot be used.
    pub fn open(home: Home, network: Network) -> LocalBoxFuture<'static, Result<Self>> {
        // Boxed: so it is compiled here, and not once more in every program.
        async move {
            let store = Store::open(&home.path(TICKETS)).await?;
            let route = access::route(&home, &network.details)?;
            let wallet = Wallet::new(store, network, &route);
            Ok(Self {
                home,
                wallet,
                paying: Arc::default(),
                buying: Mutex::default(),
                is_at_once: is_buy_now_set(),
                has_entry: AtomicBool::new(false),
            })
        }
        .boxed_local()
    }

    /// Stores the words of a wallet.
    ///
    /// # Errors
    /// They are no mnemonic, or others are stored.
    pub fn set(&self, words: &str) -> Result<AccountId> {
        let address = self.signer(words)?.address().clone();
        let words = nym_files::mnemonic(words).map_err(|error| Error::value("the mnemonic", error))?;
        let words = Zeroizing::new(words.to_string());
        match self.words() {
            Err(Error::NoAccount) => write_private(&self.home.path(WORDS), words.as_bytes())?,
            Ok(stored) if *self.signer(&stored)?.address() != address => return Err(Error::HasAccount),
            stored => drop(stored?),
        }
        Ok(address)
    }

    /// The wallet's address.
    ///
    /// # Errors
    /// [`Error::NoAccount`].
    pub fn address(&self) -> Result<AccountId> {
        Ok(self.signer(&self.words()?)?.address().clone())
    }

    /// Its coins, in base units.
    ///
    /// # Errors
    /// [`Error::NoAccount`], or the chain does not answer.
    pub async fn balance(&self) -> Result<u128> {
        let denom = &self.wallet.network().details.chain_details.mix_denom.base;
        let address = self.address()?;
        self.prepare().await?;
        Ok(self.wallet.chain()?.balance(&address, denom).await?.amount.u128())
    }

    /// What a ticketbook costs this account, in base units. Without an account it is the default price.
    ///
    /// # Errors
    /// The stored mnemonic cannot be used, or the chain does not answer.
    pub async fn price(&self) -> Result<u128> {
        self.prepare().await?;
        let ecash = QuorumContracts::of(self.wallet.network(), self.wallet.chain()?)?.ecash;
        let price = match self.address() {
            Ok(address) => ecash.price_for(&address).await?,
            Err(Error::NoAccount) => ecash.default_deposit().await?,
            Err(error) => return Err(error),
        };
        Ok(price.amount.u128())
    }

    /// From now on ticketbooks are ordered from this credential proxy, if it answers. A folder without a wallet gets a new one, which
    /// names its account there.
    ///
    /// # Errors
    /// The URL cannot be used, or no proxy answers there.
    pub async fn use_proxy(&self, url: &str) -> Result<CredentialProxy> {
        let (words, is_new) = match self.words() {
            Err(Error::NoAccount) => {
                let words = bip39::Mnemonic::from_entropy(&*Zeroizing::new(rand::random::<[u8; 32]>()));
                (Zeroizing::new(words.map_err(std::io::Error::other)?.to_string()), true)
            }
            words => (words?, false),
        };
        let proxy = self.proxy_at(url, &words)?;
        self.prepare().await?;
        proxy.credit().await?;
        if is_new {
            self.set(&words)?;
        }
        self.home.with(|home| write_private(&home.path(HAS_CREDIT), b"")).await?;
        self.home.change_options(|options| options.credential_proxy = url.trim().to_owned()).await?;
        Ok(proxy)
    }

    pub(crate) fn entries(&self) -> Entries {
        self.home.entries(&self.wallet.network().details)
    }

    /// Makes requests go through the entry that a tunnel would take. Call it before the first one.
    pub(crate) async fn prepare(&self) -> Result<()> {
        if self.has_entry.load(Relaxed) { Ok(()) } else { self.find_entry().await }
    }

    /// The same for a running client that has not chosen its gateways yet.
    pub(crate) async fn find_entry(&self) -> Result<()> {
        let (relay, network) = (self.wallet.route(), &self.wallet.network().details);
        if relay.is_relayed() {
            Box::pin(Directory::through(relay.clone(), &self.home, network)?.use_wished_entry(&self.home, network))
                .await?;
            Box::pin(self.entries().prepare(network, relay)).await?;
        }
        self.has_entry.store(true, Relaxed);
        Ok(())
    }

    /// A running client tells the route of its entry itself.
    pub(crate) fn leave_entry_to_client(&self) {
        self.has_entry.store(true, Relaxed);
    }

    /// `None` if the wallet pays.
    pub(crate) fn proxy(&self) -> Result<Option<CredentialProxy>> {
        let url = Some(self.home.options()?.credential_proxy).filter(|url| !url.is_empty());
        url.map(|url| self.proxy_at(&url, &self.words()?)).transpose()
    }

    fn proxy_at(&self, url: &str, words: &str) -> Result<CredentialProxy> {
        Ok(self.wallet.proxy(url, self.signer(words)?)?)
    }

    /// Removes words, keys and tickets from the folder. The list of entries stays, because they know this machine all the same.
    ///
    /// # Errors
    /// A client runs there; something of value is left, and it is not `forced`.
    pub async fn forget(home: &Home, forced: bool) -> Result<()> {
        let lock = home.lock()?;
        if !forced && !Self::is_worthless(home).await? {
            return Err(Error::Valuable);
        }
        if home.path(HAS_CREDIT).exists() {
            home.change_options(|options| options.credential_proxy.clear()).await?;
        }
        home.with(move |home| {
            let _lock = lock;
            let [log, index] = ["wal", "shm"].map(|suffix| format!("{TICKETS}-{suffix}"));
            for name in [Sessions::FILE, &log, &index, TICKETS, USER, DEVICE, WORDS, HAS_CREDIT] {
                wipe(&home.path(name))?;
            }
            crate::mixnet::forget(home)
        })
        .await
    }

    /// Whether the folder has no tickets, no unfinished purchases, and no proxy at which it may have credit.
    pub(crate) async fn is_worthless(home: &Home) -> Result<bool> {
        let store = Store::open(&home.path(TICKETS)).await?;
        let is_worthless = store.is_worthless().await?;
        store.close().await;
        Ok(is_worthless && !home.path(HAS_CREDIT).exists())
    }

    /// The key that names this installation. Gateways never see it.
    pub(crate) fn device(home: &Home) -> Result<SigningKey> {
        Ok(SigningKey::from_bytes(&*seed(home, DEVICE, "the device's key")?))
    }

    pub(crate) async fn left(&self, kind: TicketType) -> Result<u64> {
        Ok(self.wallet.stock(kind).await?.left)
    }

    pub(crate) fn is_buying(&self) -> bool {
        self.buying.try_lock().is_err()
    }

    /// The user's check for spent tickets.
    pub(crate) async fn check_tickets(&self) -> Result<SpentCheck> {
        let buyer = self.wallet.buyer().ok_or_else(|| Error::because(Exit::NotFound, "this network has no quorum"))?;
        self.prepare().await?;
        Ok(Box::pin(buyer.check_tickets(self.wallet.today().await?)).await?)
    }

    /// The payment that `payer` has prepared, and `payer` again, which owns it.
    pub(crate) async fn payment(&self, kind: Kind, mut payer: Payer) -> Result<(CredentialSpendingData, Payer)> {
        let wallet = self.wallet.clone();
        let turn = self.paying.clone().lock_owned().await;
        // On another thread, so that the other gateway is not kept waiting.
        let paying = nym_io::runtime::block_on_thread(move || async move {
            let _turn = turn;
            match payer.payment(&wallet).await {
                Err(TicketbookError::NoTickets { .. }) => Err(Error::NoTickets(kind)),
                payment => Ok((payment?, payer)),
            }
        });
        paying.await.map_err(std::io::Error::from)?
    }

    /// Returns when no payment is half made.
    pub(crate) async fn settled(&self) {
        drop(self.paying.lock().await);
    }

    /// The folder's key, by which it recognises its purchases.
    fn user(&self) -> Result<SecretKeyUser> {
        Ok(SecretKeyUser::from_seed(&*seed(&self.home, USER, "the key for ticketbooks")?))
    }

    fn words(&self) -> Result<Zeroizing<String>> {
        read_text(&self.home.path(WORDS), nym_files::Kind::Mnemonic)?.ok_or(Error::NoAccount)
    }

    fn signer(&self, words: &str) -> Result<AccountKey> {
        let prefix = &self.wallet.network().details.chain_details.bech32_account_prefix;
        AccountKey::from_mnemonic(words, 0, prefix).map_err(|error| Error::Words(Box::new(error)))
    }
}

/// What a gateway in this place is paid with.
pub fn ticket_type(kind: Kind) -> TicketType {
    match kind {
        Kind::Entry => TicketType::V1WireguardEntry,
        Kind::Exit => TicketType::V1WireguardExit,
    }
}

/// The hops that a tunnel pays, each by its own type.
pub(crate) fn paid_hops(is_mixnet: bool) -> &'static [TicketType] {
    if is_mixnet { &[TicketType::V1MixnetEntry] } else { &[TicketType::V1WireguardEntry, TicketType::V1WireguardExit] }
}

/// The key in this file, which is made if there is none.
fn seed(home: &Home, name: &str, what: &str) -> Result<Zeroizing<[u8; 32]>> {
    let file = home.path(name);
    if !file.exists() {
        write_private(&file, ED25519.private_pem(&Zeroizing::new(rand::random())).as_bytes())?;
    }
    ED25519.read_private(&file).map_err(|error| Error::value(what, error))
}
