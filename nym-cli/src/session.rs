//! What a command works with: the network, the chain, the account. Each is looked for when it is first needed, so a
//! command that needs no network runs without one.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use cosmwasm_std::Coin;
use nym_governance::Governance;
use nym_net::{RelayOptions, Route};
use nym_network::{ChainDetails, Network, NetworkChoice, NetworkError};
use nym_topology::Entries;
use nyxd_client::dkg::Dkg;
use nyxd_client::ecash::Ecash;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::vesting::Vesting;
use nyxd_client::{AccountId, Ledger, Preview, QueryClient, SigningClient};
use parking_lot::Mutex;

use crate::gate::{Allowed, Consent, Doubt, Gate};
use crate::journal::Journal;
use crate::unused::{GlobalOption, Unused};
use crate::{Amount, CliError, SecretSource, output};

/// The chain, in the name of an account or of nobody.
pub type AnyLedger = Arc<dyn Ledger>;

/// The folder of the wasm files that were installed with this program, or else that of a checkout.
pub(crate) fn installed_contracts() -> PathBuf {
    let program = std::env::current_exe().and_then(std::fs::canonicalize).unwrap_or_default();
    let beside = program.ancestors().nth(2).map(|prefix| prefix.join("share/nym/contracts"));
    let installed = beside.into_iter().chain(["/usr/share/nym/contracts".into()]).find(|folder| folder.is_dir());
    installed.unwrap_or_else(|| "target/contracts".into())
}

/// What happens to a command's transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    Send,
    DryRun,
    GenerateOnly,
}

impl Mode {
    /// Whether it is signed and sent.
    pub(crate) fn sends(self) -> bool {
        self == Self::Send
    }
}

/// A run of the program: which network, which account, and whether it sends.
pub struct Session {
    /// What was said about the network.
    pub network: NetworkChoice,
    /// What was said about the account.
    pub secret: SecretSource,
    /// The way of its requests to the chain and the signers. It is direct unless the command calls [`Self::relay`].
    pub route: Route,
    pub mode: Mode,
    pub unused: Unused,
    pub(crate) consent: Arc<Consent>,
    /// `--gas-prices`.
    gas_price: Option<String>,
    /// The run's client on [`Self::route`]. Its clones share connections and what is known of the endpoints.
    client: OnceLock<QueryClient>,
    journal: OnceLock<Arc<Journal>>,
    /// The transactions that were held back because of the mode.
    previews: Arc<Mutex<Vec<Preview>>>,
}

impl Session {
    pub(crate) fn new(
        network: NetworkChoice,
        secret: SecretSource,
        mode: Mode,
        gas_price: Option<String>,
        allowed: Allowed,
        unused: Unused,
    ) -> Self {
        let route = Route::direct();
        let consent = Arc::new(Consent::new(mode, allowed));
        Self {
            network,
            secret,
            route,
            mode,
            unused,
            consent,
            gas_price,
            client: OnceLock::new(),
            journal: OnceLock::new(),
            previews: Arc::default(),
        }
    }

    /// Sends all further requests through a gateway, for a command that ties the account to a Nym address or a ticketbook. That is
    /// the entry of the client in `folder`, or else the user's.
    pub(crate) async fn relay(&mut self, folder: Option<PathBuf>) {
        // A command that needs the network reports this itself.
        let Ok((Network { details, .. }, _)) = self.resolve() else { return };
        let entries = Entries::of_user(&details);
        self.route = entries.route(&details, RelayOptions { folder, ..RelayOptions::default() });
        self.client = OnceLock::new();
        // The route then refuses all requests, and some commands need none.
        if let Err(error) = Box::pin(entries.prepare(&details, &self.route)).await {
            tracing::warn!(%error, "cannot find a gateway that relays requests");
        }
    }

    /// The same for a transfer with this memo. A credential proxy credits it to the account that the memo names.
    pub(crate) async fn relay_for_memo(&mut self, memo: &str) {
        if memo.trim().parse::<AccountId>().is_ok() {
            self.relay(None).await;
        }
    }

    /// A client of a network's endpoints, with the price of `--gas-prices`.
    pub fn connect(&self, network: &Network) -> Result<QueryClient, CliError> {
        let chain = QueryClient::from_network_via(network, &self.route)?;
        let Some(text) = &self.gas_price else {
            return Ok(chain);
        };
        let mut config = chain.config().clone();
        config.gas.price =
            chain.parse_gas_price(text).map_err(|reason| CliError::value("the gas price", text, reason))?;
        let urls = network.details.endpoints.iter().map(|endpoint| endpoint.nyxd_url.clone());
        Ok(QueryClient::connect_via(config, urls, &self.route)?.with_fixed_gas_price())
    }

    /// The journal, opened on first use.
    pub fn journal(&self) -> Result<Arc<Journal>, CliError> {
        if let Some(journal) = self.journal.get() {
            return Ok(journal.clone());
        }
        let journal = Journal::open(self.mode)?;
        Ok(self.journal.get_or_init(|| Arc::new(journal)).clone())
    }

    /// As [`Journal::reported`], if the journal was used.
    pub fn reported(&self) {
        if let Some(journal) = self.journal.get() {
            journal.reported();
        }
    }

    /// The transactions that were held back because of the mode.
    pub fn take_previews(&self) -> Vec<Preview> {
        std::mem::take(&mut *self.previews.lock())
    }

    /// The network.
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
        self.unused.mark_used(overrides);
        output::set_denoms(&network.details.chain_details);
        Ok(network)
    }

    /// The network's denoms and address prefix.
    pub(crate) fn chain(&self) -> Result<ChainDetails, CliError> {
        Ok(self.network_using(&[])?.details.chain_details)
    }

    /// Says which variables of the environment differ from the env file, and who wins.
    pub(crate) fn log_single_variables(&self) {
        if let Ok((_, Some(note))) = self.resolve() {
            tracing::warn!("{note}");
        }
    }

    /// The network, for commands that can do without one.
    pub(crate) fn network_if_named(&self) -> Result<Option<Network>, CliError> {
        match self.network() {
            Err(CliError::Network(NetworkError::NotChosen)) => Ok(None),
            named => named.map(Some),
        }
    }

    fn resolve(&self) -> Result<(Network, Option<String>), NetworkError> {
        self.network.resolve_with_single_variables(&nym_io::environment::variables())
    }

    /// What an amount is on this network.
    pub fn coin(&self, amount: &Amount) -> Result<Coin, CliError> {
        self.coin_on(amount, &self.chain()?)
    }

    /// An amount without a unit counts base units, as scripts expect, and its value in tokens is printed on standard error. Less
    /// than one token is doubted here, because a finished message does not show how its amount was written.
    pub(crate) fn coin_on(&self, amount: &Amount, chain: &ChainDetails) -> Result<Coin, CliError> {
        let (read, denom) = (amount.coin(chain)?, &chain.mix_denom);
        let (units, base, display) = (read.amount.u128(), denom.base.clone(), denom.display.clone());
        if amount.has_unit() || units == 0 {
            return Ok(read);
        }
        let tokens = output::number_for_people(&read);
        if units.ilog10() < denom.display_exponent {
            self.consent.settle([Doubt::BareNumber { units, tokens, base, display }])?;
        } else {
            output::say(&format!("note: a number without a unit is in {base}, so {units} is {tokens}{display}"));
        }
        Ok(read)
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
    pub fn stake(&self, amount: &Amount) -> Result<u128, CliError> {
        let coin = self.coin(amount)?;
        let denom = self.chain()?.mix_denom;
        if coin.denom != denom.base {
            return Err(CliError::value("the amount", &coin, format!("stake on nodes is in {}", denom.display)));
        }
        Ok(coin.amount.u128())
    }

    /// As [`Session::stake`], for an option that may be left out.
    pub(crate) fn optional_stake(&self, amount: Option<&Amount>) -> Result<Option<u128>, CliError> {
        amount.map(|amount| self.stake(amount)).transpose()
    }

    /// A client that reads the chain.
    pub fn queries(&self) -> Result<QueryClient, CliError> {
        if let Some(client) = self.client.get() {
            return Ok(client.clone());
        }
        let client = self.connect(&self.network_using(&[GlobalOption::NyxdUrl])?)?;
        Ok(self.client.get_or_init(|| client).clone())
    }

    /// A client that sends from the account. Under `--dry-run` and `--generate-only` it needs no secret, and fails at its
    /// first transaction, which [`Session::take_previews`] then returns.
    pub fn signing(&self) -> Result<SigningClient, CliError> {
        self.signing_on(self.queries()?)
    }

    /// As [`Session::signing`], on a chain that the options need not name.
    pub(crate) fn signing_on(&self, queries: QueryClient) -> Result<SigningClient, CliError> {
        self.unused.mark_used(&[GlobalOption::DryRun, GlobalOption::GasPrices]);
        if !self.mode.sends() {
            let account = self.secret.account(queries.prefix())?;
            let previews = self.previews.clone();
            let receive = move |preview| previews.lock().push(preview);
            return self.gate()?.previewing(queries, account, receive);
        }
        let signer = self.secret.signer(queries.prefix())?;
        Ok(self.gate()?.signing(queries, signer))
    }

    /// A client for dry runs in the name of any account.
    pub(crate) fn simulating(&self, address: AccountId) -> Result<SigningClient, CliError> {
        self.gate()?.previewing(self.queries()?, (address, None), drop)
    }

    /// The gate of the command's own transactions.
    pub(crate) fn gate(&self) -> Result<Gate, CliError> {
        Ok(self.gate_with(self.journal()?, self.gas_price.is_some()))
    }

    /// The gate of a transaction in a file. It only reads the journal.
    pub(crate) fn gate_for_files(&self) -> Result<Gate, CliError> {
        Ok(self.gate_with(Arc::new(Journal::open(Mode::DryRun)?), true))
    }

    /// A founding and an offline machine have no network.
    fn gate_with(&self, journal: Arc<Journal>, is_fee_chosen: bool) -> Gate {
        let network = self.resolve().ok().map(|(network, _)| network);
        Gate::new(self.consent.clone(), journal, network, is_fee_chosen)
    }

    /// Refuses `--dry-run` and `--generate-only`. A command calls this first if it has effects besides one transaction.
    pub(crate) fn refuse_preview(&self, reason: &str) -> Result<(), CliError> {
        if self.mode.sends() {
            return Ok(());
        }
        let option = if self.mode == Mode::DryRun { "--dry-run" } else { "--generate-only" };
        Err(CliError::value("the option", option, reason))
    }

    /// The prefix of addresses: the network's if one is named, else that of Nyx.
    pub(crate) fn prefix(&self) -> Result<String, CliError> {
        match self.chain() {
            Err(CliError::Network(NetworkError::NotChosen)) => Ok(ChainDetails::nyx().bech32_account_prefix),
            named => Ok(named?.bech32_account_prefix),
        }
    }

    /// The proposals of the quorum and of the validators, with their code compared with the installed release's.
    pub(crate) fn governance(&self) -> Result<Governance, CliError> {
        Ok(Governance::new(self.queries()?, &self.network()?)?.with_release(installed_contracts()))
    }

    /// The mixnet contract, for reading.
    pub fn mixnet(&self) -> Result<Mixnet, CliError> {
        Ok(Mixnet::new(self.queries()?, self.mixnet_contract()?))
    }

    /// The mixnet contract, for sending from the account.
    pub(crate) fn mixnet_transactions(&self) -> Result<Mixnet<SigningClient>, CliError> {
        Ok(Mixnet::new(self.signing()?, self.mixnet_contract()?))
    }

    /// The vesting contract, for reading.
    pub fn vesting(&self) -> Result<Vesting, CliError> {
        Ok(Vesting::new(self.queries()?, self.vesting_contract()?))
    }

    /// The vesting contract, for sending from the account.
    pub(crate) fn vesting_transactions(&self) -> Result<Vesting<SigningClient>, CliError> {
        Ok(Vesting::new(self.signing()?, self.vesting_contract()?))
    }

    /// The address that was given, or the account's own.
    pub(crate) fn address_or_own(&self, given: Option<&str>) -> Result<AccountId, CliError> {
        let prefix = self.chain()?.bech32_account_prefix;
        match given {
            Some(address) => Ok(nyxd_client::parse_address(address.trim(), &prefix)?),
            None => Ok(self.secret.account(&prefix)?.0),
        }
    }

    /// The quorum's contracts, in the name of the account where one is needed that pays.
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
