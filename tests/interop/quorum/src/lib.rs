//! A localnet whose signers take the payments of published clients, and those clients: the crates of the published
//! release, unmodified, with nothing of ours in between.

use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, Result, anyhow};
use interop_chain::{ChainProgram, Exit};
use nym_bandwidth_controller::BandwidthController;
use nym_bandwidth_fetcher::NyxdCredentialFetcher;
use nym_credential_storage::persistent_storage::PersistentStorage;
use nym_credential_storage::storage::Storage;
use nym_credentials_interface::{CredentialSpendingData, TicketType};
use nym_network_defaults::NymNetworkDetails;
use nym_validator_client::client::NymApiClientExt;
use nym_validator_client::coconut::all_ecash_api_clients;
use nym_validator_client::nyxd::contract_traits::DkgQueryClient;
use nym_validator_client::nyxd::{AccountId, Config};
use nym_validator_client::{DirectSigningHttpRpcNyxdClient, EcashApiClient};

/// A client of the chain that signs.
pub type Nyxd = DirectSigningHttpRpcNyxdClient;

/// A localnet with four signers. Its walk has made two key generations, convicted a double spender and paid a provider.
pub struct LocalnetProgram {
    localnet: ChainProgram,
}

impl LocalnetProgram {
    /// The only network of the project under the compatibility policy: payments of the published release lack the
    /// proof of their ticket indices.
    pub fn start() -> Result<Self> {
        let compat = "--compat-payments-without-coin-index-proof";
        Ok(Self {
            localnet: ChainProgram::with(&[
                "--demo",
                "--signers",
                "4",
                "--signer-port",
                "0",
                "--epoch",
                "10s",
                "--no-monitors",
                compat,
            ])?,
        })
    }

    /// One whose signers measure the nodes. On two cores that leaves no time for published clients.
    pub fn measured() -> Result<Self> {
        Ok(Self { localnet: ChainProgram::with(&["--demo", "--signers", "2", "--nodes", "5", "--signer-port", "0"])? })
    }

    /// The published client of the chain for one of the localnet's accounts.
    pub fn nyxd(&self, role: &str) -> Result<Nyxd> {
        let report = &self.localnet.report;
        let contract = |name: &str| report.contracts.get(name);
        let details = NymNetworkDetails::new_mainnet()
            .with_mixnet_contract(contract("mixnet"))
            .with_network_monitors_contract(contract("monitors"))
            .with_ecash_contract(contract("ecash"))
            .with_group_contract(contract("group"))
            .with_multisig_contract(contract("multisig"))
            .with_coconut_dkg_contract(contract("dkg"));
        let config = Config::try_from_nym_network_details(&details)?;
        Ok(Nyxd::connect_with_mnemonic(config, report.endpoints.rpc.as_str(), self.mnemonic(role)?.parse()?)?)
    }

    /// The words of an account.
    pub fn mnemonic(&self, role: &str) -> Result<&str> {
        self.localnet.report.mnemonics.get(role).map(String::as_str).with_context(|| format!("no account {role}"))
    }

    /// The first signer's API, which clients and nodes ask for the network.
    pub fn nym_api_url(&self) -> &str {
        &self.localnet.report.endpoints.nym_api
    }

    /// The first node through which clients leave the mixnet.
    pub fn exit(&self) -> Result<&Exit> {
        self.localnet.report.exits.first().context("the localnet has no exit")
    }

    /// The published client of that API.
    pub fn nym_api(&self) -> Result<nym_http_api_client::Client> {
        Ok(nym_http_api_client::Client::new_url(self.nym_api_url(), None)?)
    }

    /// The network's description as its nym-api gives it, JSON that the SDKs take.
    pub async fn description(&self) -> Result<String> {
        Ok(serde_json::to_string(&self.nym_api()?.get_network_details().await?.network)?)
    }

    /// An account's address.
    pub fn address(&self, role: &str) -> Result<AccountId> {
        let address = self.localnet.report.addresses.get(role).with_context(|| format!("no account {role}"))?;
        address.parse().map_err(|error| anyhow!("{address}: {error}"))
    }

    /// A contract's address.
    pub fn contract(&self, name: &str) -> Result<AccountId> {
        let address = self.localnet.report.contracts.get(name).with_context(|| format!("no contract {name}"))?;
        address.parse().map_err(|error| anyhow!("{address}: {error}"))
    }
}

/// The signers of the current key generation, as the published client finds them in the DKG contract.
pub async fn signers(nyxd: &Nyxd) -> Result<Vec<EcashApiClient>> {
    let epoch = nyxd.get_current_epoch().await?.epoch_id;
    Ok(all_ecash_api_clients(nyxd, epoch).await?)
}

/// The published client's store of ticketbooks, an SQLite file.
pub async fn storage(file: &Path) -> Result<PersistentStorage> {
    Ok(PersistentStorage::init(file).await?)
}

/// The published controller over a store. It buys with the account of `nyxd`, for the user's key that `seed` gives.
pub async fn controller<S: Storage>(store: S, nyxd: Nyxd, seed: &[u8]) -> Result<BandwidthController<S>> {
    let fetcher = NyxdCredentialFetcher::new(Arc::new(nyxd), ":memory:", seed.to_vec().into()).await?;
    Ok(BandwidthController::new(store).with_credential_fetcher(fetcher))
}

/// A payment of so many tickets to a provider, made now.
pub async fn pay<S: Storage>(
    controller: &BandwidthController<S>,
    kind: TicketType,
    provider: [u8; 32],
    tickets: u32,
) -> Result<CredentialSpendingData> {
    let prepared = controller.prepare_ecash_ticket(kind, provider, tickets, time::OffsetDateTime::now_utc()).await?;
    Ok(prepared.context("no tickets are left")?.data)
}

/// Posts JSON to a signer as it is, for spellings that the published client does not use itself.
pub async fn post(signer: &EcashApiClient, route: &str, body: &serde_json::Value) -> Result<(u16, String)> {
    let base = signer.api_client.base_urls().first().context("a signer without URL")?.to_string();
    let url = format!("{}/v1/ecash/{route}", base.trim_end_matches('/'));
    let answer = reqwest::Client::new().post(url).json(body).send().await?;
    Ok((answer.status().as_u16(), answer.text().await?))
}
