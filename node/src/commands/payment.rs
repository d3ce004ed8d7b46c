//! How a gateway is paid (`docs/protocol/payouts.md`): its quorum and its accounts.

use std::path::Path;

use anyhow::{Context, bail};
use bip39::{Language, Mnemonic};
use nym_input::Kind;
use nym_keyfiles::{Secret, read_text, write_private};
use nym_network::Network;
use nym_node::Tickets;
use nyxd_client::{AccountId, AccountKey, Config, QueryClient, QuorumContracts, SigningClient, parse_address};
use rand::RngCore;
use rand::rngs::OsRng;
use serde_json::{Value, json};
use zeroize::Zeroizing;

use super::settings::Settings;

/// The words of the account; the published node has the same file.
const MNEMONIC_FILE: &str = "cosmos_mnemonic";

/// A gateway's accounts.
pub(super) struct Accounts {
    /// It requests payouts and pays their fees. `None` until the node is set up for tickets.
    pub(super) own: Option<AccountId>,
    /// The configured recipient of payouts.
    pub(super) payee: Option<AccountId>,
}

impl Accounts {
    /// Writes nothing. Without `tickets` the network is not known, and addresses have the payee's prefix or the usual one.
    pub(super) fn of(settings: &Settings, data: &Path, tickets: Option<&Tickets>) -> anyhow::Result<Self> {
        let own = tickets.map(|tickets| tickets.quorum.ecash.ledger().address().clone());
        let payee = settings.gateway_tasks.payee.as_deref().map(str::trim);
        let example = own.clone().or_else(|| payee?.parse().ok());
        let prefix = example.as_ref().map_or("n", AccountId::prefix);
        let payee = payee.map(|payee| parse_address(payee, prefix)).transpose();
        let payee = payee.context("correct --payee or gateway_tasks.payee")?;
        let stored = || {
            let words = (settings.modes.entry && data.join(MNEMONIC_FILE).exists()).then(|| words(data))?.ok()?;
            Some(AccountKey::from_mnemonic(&words, 0, prefix).ok()?.address().clone())
        };
        Ok(Self { own: own.or_else(stored), payee })
    }

    /// Lines to append to what `run` prints.
    pub(super) fn advice(&self) -> String {
        let Some(own) = &self.own else { return String::new() };
        let payee =
            self.payee.as_ref().map_or_else(|| "that account unless you set a payee".to_owned(), ToString::to_string);
        format!("\nits account is {own}: keep a few NYM there for the fees of ticket payouts\npayouts go to {payee}")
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

/// What the node is told of tickets; nothing on a network without a quorum. `given` are the words of its own account.
pub(super) fn tickets(
    settings: &Settings,
    env_file: Option<&Path>,
    given: Option<&Secret>,
    data: &Path,
) -> anyhow::Result<Option<Tickets>> {
    if let Some(given) = given {
        keep(given.expose().trim(), &data.join(MNEMONIC_FILE))?;
    }
    let enforce_zk_nyms = settings.gateway_tasks.enforce_zk_nyms;
    let network = env_file.map(Network::read_env_file).transpose()?;
    let has_quorum = |network: &Network| network.details.contracts.ecash_contract_address.is_some();
    let network = match network.filter(has_quorum) {
        Some(network) if settings.modes.entry => network,
        None if settings.modes.entry && enforce_zk_nyms => {
            bail!(
                "tickets need a network with an ecash contract: pass one with --config-env-file, or remove \
                 --enforce-zk-nyms"
            )
        }
        _ => return Ok(None),
    };
    let chain = match settings.mixnet.nyxd_urls.split_first() {
        Some((first, others)) => {
            let config = Config { rpc_url: first.clone(), websocket_url: None, ..Config::from_network(&network)? };
            QueryClient::connect_with_fallbacks(config, others.iter().cloned())?
        }
        None => QueryClient::from_network(&network)?,
    };
    let account = AccountKey::from_mnemonic(&words(data)?, 0, chain.prefix())
        .with_context(|| format!("{} does not hold a valid mnemonic", data.join(MNEMONIC_FILE).display()))?;
    let debug = settings.debug;
    if !debug.testnet && (debug.chain_time || debug.accept_payments_without_coin_index_proof) {
        bail!("debug.chain_time and debug.accept_payments_without_coin_index_proof are for test networks: remove them");
    }
    Ok(Some(Tickets {
        quorum: QuorumContracts::of(&network, SigningClient::new(chain, account))?,
        enforce_zk_nyms,
        chain_time: debug.chain_time,
        known_keys: Vec::new(),
        accept_payments_without_coin_index_proof: debug.accept_payments_without_coin_index_proof,
    }))
}

/// Nobody may have another copy of the words that are there.
fn keep(words: &str, file: &Path) -> anyhow::Result<()> {
    let given = nym_input::mnemonic(words).ok();
    AccountKey::from_mnemonic(words, 0, "n").context("--mnemonic is not a valid mnemonic")?;
    let earlier = file.with_extension("replaced");
    match read_text(file, Kind::Mnemonic)? {
        Some(known) if nym_input::mnemonic(&known).ok() == given => return Ok(()),
        // `--init-only` generates an account, and the first start may still name another.
        Some(_) if !file.with_file_name("clients.redb").exists() && !earlier.exists() => {
            std::fs::rename(file, &earlier).map_err(nym_keyfiles::failed("rename", file))?;
            tracing::warn!("--mnemonic replaces the node's account; its earlier mnemonic is in {}", earlier.display());
        }
        Some(_) => bail!("{} has another account than --mnemonic: move the file to a safe place first", file.display()),
        None => {}
    }
    let plain = Zeroizing::new(given.map_or_else(|| words.to_owned(), |given| given.to_string()));
    Ok(write_private(file, plain.as_bytes())?)
}

/// The account's words; a node that has none makes some.
fn words(data: &Path) -> anyhow::Result<Zeroizing<String>> {
    let file = data.join(MNEMONIC_FILE);
    if let Some(words) = read_text(&file, Kind::Mnemonic)? {
        return Ok(words);
    }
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

    #[test]
    fn a_released_gateway_keeps_its_payout_account() {
        let folder = tempfile::tempdir().unwrap();
        let released = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/96829f30/node/data/cosmos_mnemonic");
        std::fs::copy(released, folder.path().join("cosmos_mnemonic")).unwrap();
        let account = AccountKey::from_mnemonic(&words(folder.path()).unwrap(), 0, "n").unwrap();
        assert_eq!(account.address().to_string(), "n1s9wg6u5swwyejfxwac3c6gg025m3ke73r2kw7y");
    }

    #[test]
    fn a_gateway_has_one_account_and_tickets_need_a_quorum() {
        let folder = tempfile::tempdir().unwrap();
        let mut settings = Settings::default();
        settings.modes.entry = true;
        assert!(tickets(&settings, None, None, folder.path()).unwrap().is_none());
        settings.gateway_tasks.enforce_zk_nyms = true;
        assert!(tickets(&settings, None, None, folder.path()).unwrap_err().to_string().contains("--config-env-file"));

        let somebody = AccountKey::from_mnemonic(&format!("{}about", "abandon ".repeat(11)), 0, "n").unwrap();
        let (file, contract) = (folder.path().join("network.env"), Some(somebody.address().to_string()));
        let network = Network::local("http://127.0.0.1:1", "http://127.0.0.1:2/").unwrap();
        network
            .with_contracts(NymContracts {
                ecash_contract_address: contract.clone(),
                coconut_dkg_contract_address: contract.clone(),
                group_contract_address: contract.clone(),
                multisig_contract_address: contract,
                ..NymContracts::default()
            })
            .write_env_file(&file)
            .unwrap();
        let account = || {
            let told = tickets(&settings, Some(&file), None, folder.path()).unwrap().unwrap();
            assert!(told.enforce_zk_nyms);
            told.quorum.ecash.ledger().address().to_string()
        };
        assert_eq!(account(), account());
        let other = Secret::new(format!("{}about", "abandon ".repeat(11)));
        std::fs::write(folder.path().join("clients.redb"), []).unwrap();
        let refused = tickets(&settings, Some(&file), Some(&other), folder.path()).unwrap_err();
        assert!(refused.to_string().contains("another account"), "{refused}");

        // Before the first start it can be replaced, and its words are kept.
        std::fs::remove_file(folder.path().join("clients.redb")).unwrap();
        let generated = words(folder.path()).unwrap();
        tickets(&settings, Some(&file), Some(&other), folder.path()).unwrap();
        assert_eq!(account(), somebody.address().to_string());
        assert_eq!(std::fs::read_to_string(folder.path().join("cosmos_mnemonic.replaced")).unwrap(), *generated);
    }
}
