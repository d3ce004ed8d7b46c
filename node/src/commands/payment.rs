//! A node's accounts, and how a gateway is paid (`docs/protocol/payouts.md`).

use std::path::PathBuf;

use anyhow::{Context, bail, ensure};
use bip39::{Language, Mnemonic};
use nym_files::{KeyFileError, Kind, Secret, read_text, write_private};
use nym_network::Network;
use nym_node::{Earnings, Tickets};
use nym_server::ServerFolder;
use nyxd_client::{AccountId, AccountKey, Config, QueryClient, QuorumContracts, SigningClient, parse_address};
use rand::RngCore;
use rand::rngs::OsRng;
use serde_json::{Value, json};
use zeroize::Zeroizing;

use super::settings::Settings;

/// The words of the account; the published node has the same file.
pub(super) const MNEMONIC_FILE: &str = "cosmos_mnemonic";
/// The address of an account whose mnemonic is a systemd credential. It keeps a run without that credential from making
/// another account.
pub(super) const ADDRESS_FILE: &str = "cosmos_address";

/// A file of the node's account that holds something else.
#[derive(Debug, thiserror::Error)]
pub(super) enum InvalidFile {
    #[error("{} does not hold a valid mnemonic: restore it from a backup", .0.display())]
    Mnemonic(PathBuf),
    #[error("{} does not hold an address: remove it", .0.display())]
    Address(PathBuf),
}

/// A node's accounts.
pub(super) struct Accounts {
    /// It needs money only on upstream's network, or if no signer sends a payout request. `None` until the node is set up for a network.
    pub(super) own: Option<AccountId>,
    /// The configured recipient of payouts.
    pub(super) payee: Option<AccountId>,
    is_gateway: bool,
}

impl Accounts {
    /// Writes nothing. Without `signer` the network is not known, and addresses have the payee's prefix or the usual one.
    pub(super) fn of(settings: &Settings, signer: Option<&SigningClient>) -> anyhow::Result<Self> {
        let own = signer.map(|signer| signer.address().clone());
        let payee = settings.gateway_tasks.payee.as_deref().map(str::trim);
        let example = own.clone().or_else(|| payee?.parse().ok());
        let prefix = example.as_ref().map_or("n", AccountId::prefix);
        let payee = payee.map(|payee| parse_address(payee, prefix)).transpose();
        let payee = payee.context("correct --payee or gateway_tasks.payee")?;
        let stored = || {
            let words = settings.files.path(MNEMONIC_FILE).exists().then(|| words(settings))?.ok()?;
            Some(AccountKey::from_mnemonic(&words, 0, prefix).ok()?.address().clone())
        };
        Ok(Self {
            own: own.or_else(stored).or_else(|| recorded(settings).ok()?),
            payee,
            is_gateway: settings.modes.entry,
        })
    }

    /// Lines to append to what `run` prints.
    pub(super) fn advice(&self) -> String {
        let Some(own) = &self.own else { return String::new() };
        if !self.is_gateway {
            return format!("\nits account is {own}: on upstream's network, keep a few NYM there");
        }
        let payee = self.payee.as_ref().map_or_else(
            || "that account, or to the node's owner if the network pays only bonded nodes".to_owned(),
            ToString::to_string,
        );
        format!("\nits account is {own}, which needs a few NYM only on upstream's network\npayouts go to {payee}")
    }

    /// Adds those that exist to a JSON object.
    pub(super) fn added_to(&self, mut object: Value) -> Value {
        for (key, account) in [("account", &self.own), ("payee", &self.payee)] {
            if let Some(account) = account {
                object[key] = json!(account.to_string());
            }
        }
        object
    }
}

/// What the node is told of tickets; nothing on a network without a quorum. Its own account has the words that are
/// `given`, which are stored, or those of the `credential`, which are not.
pub(super) fn tickets(
    settings: &Settings,
    network: Option<&Network>,
    given: Option<&Secret>,
    credential: Option<&Secret>,
) -> anyhow::Result<Option<Tickets>> {
    // A manual start must not write to the disk what the operator has taken off it.
    let (given, credential) =
        if needs_credential(settings) { (None, given.or(credential)) } else { (given, credential) };
    if let Some(given) = given {
        keep(given.expose().trim(), settings)?;
    }
    let Some(network) = ticket_network(settings, network)? else { return Ok(None) };
    let signer = connect(settings, network, credential)?;
    let debug = settings.debug;
    Ok(Some(Tickets {
        quorum: QuorumContracts::of(network, signer)?,
        enforce_zk_nyms: settings.gateway_tasks.enforce_zk_nyms,
        chain_time: debug.chain_time,
        known_keys: Vec::new(),
        accept_payments_without_coin_index_proof: debug.accept_payments_without_coin_index_proof,
    }))
}

/// The network whose tickets a node with these settings takes, if any. It writes nothing.
pub(super) fn ticket_network<'n>(
    settings: &Settings,
    network: Option<&'n Network>,
) -> anyhow::Result<Option<&'n Network>> {
    let has_quorum = |network: &&Network| network.details.contracts.ecash_contract_address.is_some();
    let network = match network.filter(has_quorum) {
        Some(network) if settings.modes.entry => network,
        None if settings.modes.entry && settings.gateway_tasks.enforce_zk_nyms => {
            bail!(
                "tickets need a network with an ecash contract: pass one with --config-env-file, or remove \
                 --enforce-zk-nyms"
            )
        }
        _ => return Ok(None),
    };
    let debug = settings.debug;
    if !debug.testnet && (debug.chain_time || debug.accept_payments_without_coin_index_proof) {
        bail!("debug.chain_time and debug.accept_payments_without_coin_index_proof are for test networks: remove them");
    }
    Ok(Some(network))
}

/// The client of a node that takes no tickets, after [`tickets`] has stored the `given` words. Such a node also runs without one.
pub(super) fn signer_without_tickets(
    settings: &Settings,
    network: &Network,
    given: Option<&Secret>,
    credential: Option<&Secret>,
) -> Option<SigningClient> {
    let credential = given.filter(|_| needs_credential(settings)).or(credential);
    connect(settings, network, credential)
        .inspect_err(|error| tracing::warn!("this node runs without an account: {error:#}"))
        .ok()
}

fn connect(settings: &Settings, network: &Network, credential: Option<&Secret>) -> anyhow::Result<SigningClient> {
    let chain = match settings.mixnet.nyxd_urls.split_first() {
        Some((first, others)) => {
            let config = Config { rpc_url: first.clone(), websocket_url: None, ..Config::from_network(network)? };
            QueryClient::connect_with_fallbacks(config, others.iter().cloned())?
        }
        None => QueryClient::from_network(network)?,
    };
    let account = account(credential, settings, chain.prefix())?;
    Ok(SigningClient::new(chain, account))
}

/// Whether only a systemd credential has the mnemonic of the node's account.
pub(super) fn needs_credential(Settings { files, .. }: &Settings) -> bool {
    files.path(ADDRESS_FILE).exists() && !files.path(MNEMONIC_FILE).exists()
}

/// Checks the files of the node's account, if it has one. Writes nothing.
pub(super) fn check_account(settings: &Settings) -> anyhow::Result<()> {
    recorded(settings)?;
    let file = settings.files.path(MNEMONIC_FILE);
    match read_text(&file, Kind::Mnemonic)? {
        Some(words) => AccountKey::from_mnemonic(&words, 0, "n").map(drop).context(InvalidFile::Mnemonic(file)),
        None if needs_credential(settings) => Ok(()),
        None => Ok(check_mnemonic_not_lost(settings)?),
    }
}

fn check_mnemonic_not_lost(Settings { files, .. }: &Settings) -> Result<(), KeyFileError> {
    let has_account = || Earnings::read(&files.path("clients.redb")).is_ok_and(|earnings| !earnings.account.is_empty());
    Ok(ServerFolder::new(files.folder(), None).check_not_lost(
        MNEMONIC_FILE,
        &files.path(MNEMONIC_FILE),
        has_account,
    )?)
}

fn account(credential: Option<&Secret>, settings: &Settings, prefix: &str) -> anyhow::Result<AccountKey> {
    let (file, record) = (settings.files.path(MNEMONIC_FILE), settings.files.path(ADDRESS_FILE));
    let account = match credential {
        Some(words) => AccountKey::from_mnemonic(words.expose(), 0, prefix)
            .context("the credential `mnemonic` is not a valid mnemonic")?,
        None if needs_credential(settings) => {
            bail!("this node's mnemonic is a systemd credential: start it with systemctl, or set NYMNODE_MNEMONIC")
        }
        None => AccountKey::from_mnemonic(&words(settings)?, 0, prefix)
            .with_context(|| format!("{} does not hold a valid mnemonic", file.display()))?,
    };
    let recorded = recorded(settings)?;
    if let Some(other) = recorded.as_ref().filter(|recorded| *recorded != account.address()) {
        bail!(
            "this node's account is {other}: give its mnemonic, or remove {} to change the account",
            record.display()
        );
    }
    if let Some(words) = credential {
        set_aside_other(words.expose(), settings, "the credential `mnemonic`")?;
        if recorded.is_none() {
            write_private(&record, account.address().as_ref().as_bytes())?;
        }
    }
    Ok(account)
}

fn recorded(settings: &Settings) -> anyhow::Result<Option<AccountId>> {
    let file = settings.files.path(ADDRESS_FILE);
    let address =
        |text: Zeroizing<String>| text.trim().parse().ok().with_context(|| InvalidFile::Address(file.clone()));
    read_text(&file, Kind::Key)?.map(address).transpose()
}

fn keep(words: &str, settings: &Settings) -> anyhow::Result<()> {
    let file = &settings.files.path(MNEMONIC_FILE);
    AccountKey::from_mnemonic(words, 0, "n").context("--mnemonic is not a valid mnemonic")?;
    set_aside_other(words, settings, "--mnemonic")?;
    if !file.exists() {
        let plain = nym_files::mnemonic(words).map_or_else(|_| words.to_owned(), |given| given.to_string());
        write_private(file, Zeroizing::new(plain).as_bytes())?;
    }
    Ok(())
}

/// Afterwards the file has these words or is gone. Other words are never deleted: there may be no copy of them.
fn set_aside_other(words: &str, settings: &Settings, source: &str) -> anyhow::Result<()> {
    let file = &settings.files.path(MNEMONIC_FILE);
    let has_run = settings.review.is_upstream || settings.files.path("clients.redb").exists();
    let earlier = file.with_extension("replaced");
    match read_text(file, Kind::Mnemonic)? {
        Some(known) if nym_files::mnemonic(&known).ok() == nym_files::mnemonic(words).ok() => {}
        // `--init-only` generates an account, and the first start may still name another.
        Some(_) if !has_run && !earlier.exists() => {
            std::fs::rename(file, &earlier).map_err(nym_files::failed("rename", file))?;
            tracing::warn!("{source} replaces the node's account; its earlier mnemonic is in {}", earlier.display());
        }
        Some(_) => bail!("{} has another account than {source}: move the file to a safe place first", file.display()),
        None => {}
    }
    Ok(())
}

/// The account's words; a node that has never had any makes some.
fn words(settings: &Settings) -> anyhow::Result<Zeroizing<String>> {
    let file = settings.files.path(MNEMONIC_FILE);
    if let Some(words) = read_text(&file, Kind::Mnemonic)? {
        return Ok(words);
    }
    ensure!(!settings.review.is_upstream, "{} does not exist: restore it, or set NYMNODE_MNEMONIC", file.display());
    check_mnemonic_not_lost(settings)?;
    let mut entropy = Zeroizing::new([0; 32]);
    OsRng.fill_bytes(&mut *entropy);
    let words = Zeroizing::new(Mnemonic::from_entropy_in(Language::English, &*entropy)?.to_string());
    write_private(&file, words.as_bytes())?;
    Ok(words)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use nym_network::NymContracts;

    use super::*;

    fn settings_in(folder: &tempfile::TempDir) -> Settings {
        Settings { files: nym_node::NodeFiles::new(folder.path()), ..Settings::default() }
    }

    #[test]
    fn a_released_gateway_keeps_its_payout_account() {
        let folder = tempfile::tempdir().unwrap();
        let released = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/96829f30/node/data/cosmos_mnemonic");
        std::fs::copy(released, folder.path().join("cosmos_mnemonic")).unwrap();
        let account = AccountKey::from_mnemonic(&words(&settings_in(&folder)).unwrap(), 0, "n").unwrap();
        assert_eq!(account.address().to_string(), "n1s9wg6u5swwyejfxwac3c6gg025m3ke73r2kw7y");
    }

    #[test]
    fn a_mixnode_gets_one_account_and_runs_without_a_damaged_one() {
        let folder = tempfile::tempdir().unwrap();
        let mut settings = settings_in(&folder);
        settings.modes.entry = false;
        let network = Network::local("http://127.0.0.1:1", "http://127.0.0.1:2/").unwrap();
        let address = || signer_without_tickets(&settings, &network, None, None).map(|signer| signer.address().clone());
        let first = address().unwrap();
        assert_eq!([address(), Accounts::of(&settings, None).unwrap().own], [Some(first.clone()), Some(first)]);
        std::fs::write(folder.path().join(MNEMONIC_FILE), "damaged").unwrap();
        assert_eq!(address(), None);
    }

    #[test]
    fn a_gateway_has_one_account_and_tickets_need_a_quorum() {
        let folder = tempfile::tempdir().unwrap();
        let mut settings = settings_in(&folder);
        settings.modes.entry = true;
        assert!(tickets(&settings, None, None, None).unwrap().is_none());
        settings.gateway_tasks.enforce_zk_nyms = true;
        assert!(tickets(&settings, None, None, None).unwrap_err().to_string().contains("--config-env-file"));

        let somebody = AccountKey::from_mnemonic(&format!("{}about", "abandon ".repeat(11)), 0, "n").unwrap();
        let contract = Some(somebody.address().to_string());
        let network = Network::local("http://127.0.0.1:1", "http://127.0.0.1:2/").unwrap();
        let network = network.with_contracts(NymContracts {
            ecash_contract_address: contract.clone(),
            coconut_dkg_contract_address: contract.clone(),
            group_contract_address: contract.clone(),
            multisig_contract_address: contract,
            ..NymContracts::default()
        });
        let account = || {
            let told = tickets(&settings, Some(&network), None, None).unwrap().unwrap();
            assert!(told.enforce_zk_nyms);
            told.quorum.ecash.ledger().address().to_string()
        };
        assert_eq!(account(), account());
        let other = Secret::new(format!("{}about", "abandon ".repeat(11)));
        std::fs::write(folder.path().join("clients.redb"), []).unwrap();
        let refused = tickets(&settings, Some(&network), Some(&other), None).unwrap_err();
        assert!(refused.to_string().contains("another account"), "{refused}");

        // Before the first start it can be replaced, and its words are kept.
        std::fs::remove_file(folder.path().join("clients.redb")).unwrap();
        let generated = words(&settings).unwrap();
        tickets(&settings, Some(&network), Some(&other), None).unwrap();
        assert_eq!(account(), somebody.address().to_string());
        assert_eq!(std::fs::read_to_string(folder.path().join("cosmos_mnemonic.replaced")).unwrap(), *generated);
    }
}
