//! What a command works with: the network, the chain, the account. Each is looked for when it is first needed, so a
//! command that needs no network runs without one.

use std::sync::Arc;

use cosmwasm_std::Coin;
use nym_network::{ChainDetails, Network, NetworkChoice, NetworkError};
use nyxd_client::dkg::Dkg;
use nyxd_client::ecash::Ecash;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::vesting::Vesting;
use nyxd_client::{AccountId, Ledger, QueryClient, SigningClient, chain_time, machine_time};

use crate::invocation::{Invocation, Mode};
use crate::journal::Journal;
use crate::plausibility::checked_coin;
use crate::unused::{GlobalOption, mark_used};
use crate::{Amount, CliError, SecretSource};

/// Age of the last block in seconds from which on the machine's clock is doubted. Providers take payments within half a
/// minute of their date.
const OLD_BLOCK: i64 = 60;

/// The chain, in the name of an account or of nobody.
pub type AnyLedger = Arc<dyn Ledger>;

/// A run of the program: which network, which account.
#[derive(Clone, Debug, Default)]
pub struct Session {
    /// What was said about the network.
    pub network: NetworkChoice,
    /// What was said about the account.
    pub secret: SecretSource,
}

/// A client of the network's endpoints, with the price of `--gas-prices`.
pub(crate) fn connect(network: &Network) -> Result<QueryClient, CliError> {
    let chain = QueryClient::from_network(network)?;
    let Some(text) = Invocation::current().and_then(|invocation| invocation.gas_price.clone()) else {
        return Ok(chain);
    };
    let mut config = chain.config().clone();
    config.gas.price = chain.parse_gas_price(&text).map_err(|reason| CliError::value("the gas price", text, reason))?;
    let urls = network.details.endpoints.iter().map(|endpoint| endpoint.nyxd_url.clone());
    Ok(QueryClient::connect_with_fallbacks(config, urls)?.with_fixed_gas_price())
}

impl Session {
    /// The network.
    ///
    /// # Errors
    /// [`CliError::Network`] when none is named or its description is unusable.
    pub fn network(&self) -> Result<Network, CliError> {
        // The caller may read any part of it.
        self.network_using(&[
            GlobalOption::NyxdUrl,
            GlobalOption::NymApiUrl,
            GlobalOption::MixnetContract,
            GlobalOption::VestingContract,
        ])
    }

    /// The network, for a caller that is affected by only these overrides.
    pub(crate) fn network_using(&self, overrides: &[GlobalOption]) -> Result<Network, CliError> {
        let (network, _) = self.resolve()?;
        mark_used(&[GlobalOption::EnvFile, GlobalOption::Network]);
        mark_used(overrides);
        if let Some(invocation) = Invocation::current() {
            invocation.chain.get_or_init(|| network.details.chain_details.clone());
        }
        Ok(network)
    }

    /// The network's denoms and address prefix.
    pub(crate) fn chain(&self) -> Result<ChainDetails, CliError> {
        Ok(self.network_using(&[])?.details.chain_details)
    }

    /// Says which variables of the environment differ from the env file, and who wins.
    pub fn log_single_variables(&self) {
        if let Ok((_, Some(note))) = self.resolve() {
            tracing::warn!("{note}");
        }
    }

    /// The network, for commands that can do without one.
    ///
    /// # Errors
    /// [`CliError::Network`] when one is named and its description is unusable.
    pub fn network_if_named(&self) -> Result<Option<Network>, CliError> {
        match self.network() {
            Err(CliError::Network(NetworkError::NotChosen)) => Ok(None),
            named => named.map(Some),
        }
    }

    fn resolve(&self) -> Result<(Network, Option<String>), NetworkError> {
        self.network.resolve_with_single_variables(&nym_io::environment::variables())
    }

    /// What an amount is on this network. One without a unit counts base units, as scripts expect, and its value in tokens
    /// is printed on standard error.
    ///
    /// # Errors
    /// As [`Session::network`] and [`Amount::coin`].
    pub fn coin(&self, amount: &Amount) -> Result<Coin, CliError> {
        checked_coin(amount, &self.chain()?)
    }

    /// As [`Session::coin`], with the unit from an option. If the amount has a unit too, both must be of one coin.
    pub(crate) fn coin_in(&self, amount: Amount, unit: Option<String>) -> Result<Coin, CliError> {
        let chain = self.chain()?;
        let coin = self.coin(&amount.or_unit(unit.clone()))?;
        match unit {
            Some(unit) if chain.unit(&unit).0 != coin.denom => {
                let reason = format!("the amount is in {}, so it would have two units; give only one", coin.denom);
                Err(CliError::value("the denom", unit, reason))
            }
            _ => Ok(coin),
        }
    }

    /// Base units of the mix denom, which alone nodes and delegations are paid in.
    ///
    /// # Errors
    /// As [`Session::coin`], and for other denominations.
    pub fn stake(&self, amount: &Amount) -> Result<u128, CliError> {
        let coin = self.coin(amount)?;
        let denom = self.chain()?.mix_denom;
        if coin.denom != denom.base {
            return Err(CliError::value("the amount", &coin, format!("stake on nodes is in {}", denom.display)));
        }
        Ok(coin.amount.u128())
    }

    /// A client that reads the chain.
    ///
    /// # Errors
    /// As [`Session::network`].
    pub fn queries(&self) -> Result<QueryClient, CliError> {
        connect(&self.network_using(&[GlobalOption::NyxdUrl])?)
    }

    /// A client that sends from the account. Under `--dry-run` and `--generate-only` it needs no secret, and fails at its
    /// first transaction, which [`crate::run`] then prints.
    ///
    /// # Errors
    /// As [`Session::network`], and [`CliError::NoMnemonic`] without an account.
    pub fn signing(&self) -> Result<SigningClient, CliError> {
        self.signing_on(self.queries()?)
    }

    /// As [`Session::signing`], on a chain that the options need not name.
    pub(crate) fn signing_on(&self, queries: QueryClient) -> Result<SigningClient, CliError> {
        mark_used(&[GlobalOption::DryRun, GlobalOption::GasPrices]);
        if let Some(invocation) = Invocation::current().filter(|_| !Mode::sends()) {
            let (address, public_key) = self.secret.account(queries.prefix())?;
            let receive = move |preview| invocation.previews.lock().push(preview);
            return Ok(SigningClient::previewing(queries, address, public_key, receive)?);
        }
        let signer = self.secret.signer(queries.prefix())?;
        let journal = Journal::current()?;
        Ok(SigningClient::new(queries, signer).with_recorder(move |signed| journal.record(signed)))
    }

    /// Refuses `--dry-run` and `--generate-only`. A command calls this first if it has effects besides one transaction.
    pub(crate) fn refuse_preview(&self, reason: &str) -> Result<(), CliError> {
        if Mode::sends() {
            return Ok(());
        }
        let option = if Mode::current() == Mode::DryRun { "--dry-run" } else { "--generate-only" };
        Err(CliError::value("the option", option, reason))
    }

    /// The prefix of addresses: the network's if one is named, else that of Nyx.
    pub(crate) fn prefix(&self) -> Result<String, CliError> {
        match self.chain() {
            Err(CliError::Network(NetworkError::NotChosen)) => Ok(ChainDetails::nyx().bech32_account_prefix),
            named => Ok(named?.bech32_account_prefix),
        }
    }

    /// The mixnet contract, for reading.
    ///
    /// # Errors
    /// As [`Session::network`], and [`CliError::NoContract`] where the network names none.
    pub fn mixnet(&self) -> Result<Mixnet, CliError> {
        Ok(Mixnet::new(self.queries()?, self.mixnet_contract()?))
    }

    /// The mixnet contract, for sending from the account.
    ///
    /// # Errors
    /// As [`Session::mixnet`] and [`Session::signing`].
    pub fn mixnet_transactions(&self) -> Result<Mixnet<SigningClient>, CliError> {
        Ok(Mixnet::new(self.signing()?, self.mixnet_contract()?))
    }

    /// The vesting contract, for reading.
    ///
    /// # Errors
    /// As [`Session::mixnet`].
    pub fn vesting(&self) -> Result<Vesting, CliError> {
        Ok(Vesting::new(self.queries()?, self.vesting_contract()?))
    }

    /// The vesting contract, for sending from the account.
    ///
    /// # Errors
    /// As [`Session::mixnet`] and [`Session::signing`].
    pub fn vesting_transactions(&self) -> Result<Vesting<SigningClient>, CliError> {
        Ok(Vesting::new(self.signing()?, self.vesting_contract()?))
    }

    /// The address that was given, or the account's own.
    ///
    /// # Errors
    /// For a string that is no address, and as [`Session::signing`].
    pub fn address_or_own(&self, given: Option<&str>) -> Result<AccountId, CliError> {
        let prefix = self.chain()?.bech32_account_prefix;
        match given {
            Some(address) => Ok(nyxd_client::parse_address(address.trim(), &prefix)?),
            None => Ok(self.secret.account(&prefix)?.0),
        }
    }

    /// The quorum's contracts, in the name of the account where one is needed that pays.
    ///
    /// # Errors
    /// As [`Session::mixnet`], and as [`Session::signing`] where an account is needed.
    pub fn quorum(&self, pays: bool) -> Result<(Ecash<AnyLedger>, Dkg<AnyLedger>), CliError> {
        let contracts = self.network_using(&[])?.details.contracts;
        let ecash = self.contract(
            contracts.ecash_contract_address,
            "ecash",
            nym_network::variable::ECASH_CONTRACT_ADDRESS,
            None,
        )?;
        let dkg = self.contract(
            contracts.coconut_dkg_contract_address,
            "key generation",
            nym_network::variable::COCONUT_DKG_CONTRACT_ADDRESS,
            None,
        )?;
        let ledger: AnyLedger = if pays { Arc::new(self.signing()?) } else { Arc::new(self.queries()?) };
        Ok((Ecash::new(ledger.clone(), ecash), Dkg::new(ledger, dkg)))
    }

    /// The time in Unix seconds: the network's where one is named, the machine's otherwise.
    ///
    /// # Errors
    /// When the named network's node does not answer.
    pub async fn now(&self) -> Result<i64, CliError> {
        match self.chain() {
            Ok(_) => {
                let queries = self.queries()?;
                let (now, last_block) = (chain_time(&queries).await?, queries.latest_block().await?);
                let age = now - last_block.time.cast_signed();
                if age > OLD_BLOCK {
                    tracing::warn!(
                        "by this machine's clock the chain's last block is {age} s old: if the chain makes blocks, set the \
                         clock before spending tickets, or providers refuse them and they are lost"
                    );
                }
                Ok(now)
            }
            Err(CliError::Network(NetworkError::NotChosen)) => Ok(machine_time()),
            Err(error) => Err(error),
        }
    }

    fn mixnet_contract(&self) -> Result<AccountId, CliError> {
        self.contract(
            self.network_using(&[GlobalOption::MixnetContract])?.details.contracts.mixnet_contract_address,
            "mixnet",
            nym_network::variable::MIXNET_CONTRACT_ADDRESS,
            Some("--mixnet-contract-address"),
        )
    }

    fn vesting_contract(&self) -> Result<AccountId, CliError> {
        self.contract(
            self.network_using(&[GlobalOption::VestingContract])?.details.contracts.vesting_contract_address,
            "vesting",
            nym_network::variable::VESTING_CONTRACT_ADDRESS,
            Some("--vesting-contract-address"),
        )
    }

    pub(crate) fn services_contract(&self) -> Result<AccountId, CliError> {
        let address = self.network_using(&[])?.details.contracts.service_provider_directory_contract_address;
        self.contract(address, "services", nym_network::variable::SERVICE_PROVIDER_DIRECTORY_CONTRACT_ADDRESS, None)
    }

    pub(crate) fn names_contract(&self) -> Result<AccountId, CliError> {
        let address = self.network_using(&[])?.details.contracts.name_service_contract_address;
        self.contract(address, "names", nym_network::variable::NAME_SERVICE_CONTRACT_ADDRESS, None)
    }

    fn contract(
        &self,
        address: Option<String>,
        contract: &'static str,
        variable: &'static str,
        flag: Option<&'static str>,
    ) -> Result<AccountId, CliError> {
        let details = self.network_using(&[])?.details;
        let network = details.network_name;
        let address = address.ok_or(CliError::NoContract { network, contract, variable, flag })?;
        Ok(nyxd_client::parse_address(&address, &details.chain_details.bech32_account_prefix)?)
    }
}
