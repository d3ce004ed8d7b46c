//! How a gateway is paid (6.4): by the quorum of its network, to an account of its own.

use std::path::Path;

use anyhow::{Context, bail};
use bip39::{Language, Mnemonic};
use nym_keyfiles::{Secret, read, write_private};
use nym_network::Network;
use nym_node::Tickets;
use nyxd_client::{AccountKey, Config, QueryClient, QuorumContracts, SigningClient};
use rand::RngCore;
use rand::rngs::OsRng;
use zeroize::Zeroizing;

use super::settings::Settings;

/// The words of the account; the published node has the same file.
const MNEMONIC_FILE: &str = "cosmos_mnemonic";

/// What the node is told of tickets; nothing on a network without a quorum. `given` are the words of the account that is paid.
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
    let mut chain = Config::from_network(&network)?;
    if let Some(url) = settings.mixnet.nyxd_urls.first() {
        (chain.rpc_url, chain.websocket_url) = (url.clone(), None);
    }
    let chain = QueryClient::connect(chain)?;
    let account = AccountKey::from_mnemonic(&words(data)?, 0, chain.prefix())
        .with_context(|| format!("{} does not hold a valid mnemonic", data.join(MNEMONIC_FILE).display()))?;
    tracing::info!(account = %account.address(), "ticket payouts go to this account; fund it for transaction fees");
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
    match read(file)? {
        Some(known) if known.trim_ascii() == words.as_bytes() => Ok(()),
        Some(_) => bail!("{} has another account than --mnemonic: move the file to a safe place first", file.display()),
        None => {
            AccountKey::from_mnemonic(words, 0, "n").context("--mnemonic is not a valid mnemonic")?;
            Ok(write_private(file, words.as_bytes())?)
        }
    }
}

/// The account's words; a node that has none makes some.
fn words(data: &Path) -> anyhow::Result<Zeroizing<String>> {
    let file = data.join(MNEMONIC_FILE);
    if let Some(words) = read(&file)? {
        let words = std::str::from_utf8(&words).with_context(|| format!("{} is not UTF-8 text", file.display()))?;
        return Ok(Zeroizing::new(words.trim().to_owned()));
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
        let refused = tickets(&settings, Some(&file), Some(&other), folder.path()).unwrap_err();
        assert!(refused.to_string().contains("another account"), "{refused}");
    }
}
