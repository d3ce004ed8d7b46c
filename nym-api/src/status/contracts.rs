//! What the contracts say of themselves, of the node's releases and of the supply of tokens.

use std::collections::BTreeMap;
use std::sync::Arc;

use cosmwasm_std::{Coin, Decimal};
use futures::TryStreamExt as _;
use nym_api_requests::status::Supply;
use nym_contracts_common::{BUILD_INFORMATION, ContractBuildInformation};
use nym_network::Network;
use nyxd_client::mixnet::contract::types::OutdatedVersionWeights;
use nyxd_client::mixnet::{ContractVersion, Mixnet};
use nyxd_client::vesting::Vesting;
use nyxd_client::{Ledger, QueryClient};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::error::ApiResult;

/// Where cw2 keeps a contract's name and version.
pub(crate) const VERSION_KEY: &[u8] = b"contract_info";

/// The network's contracts, by their published names.
#[derive(Default)]
pub(crate) struct Contracts {
    pub(crate) versions: BTreeMap<&'static str, Contract<ContractVersion>>,
    pub(crate) builds: BTreeMap<&'static str, Contract<ContractBuildInformation>>,
}

/// Both are null for a contract that the network does not have.
#[derive(Serialize)]
pub(crate) struct Contract<T> {
    address: Option<String>,
    details: Option<T>,
}

/// `/v1/status/config-score-details`
#[derive(Serialize)]
pub(crate) struct Releases {
    parameters: Parameters,
    version_history: Vec<NumberedRelease>,
}

#[derive(Serialize)]
struct Parameters {
    version_weights: OutdatedVersionWeights,
    version_score_formula_params: Formula,
}

#[derive(Serialize)]
struct Formula {
    penalty: f64,
    penalty_scaling: f64,
}

#[derive(Serialize)]
struct NumberedRelease {
    id: u32,
    version_information: Release,
}

#[derive(Serialize)]
struct Release {
    semver: String,
    introduced_at_height: u64,
}

pub(super) async fn read(network: Network, node: QueryClient) -> ApiResult<Contracts> {
    let addresses = network.details.contracts;
    let mut contracts = Contracts::default();
    for (name, address) in [
        ("nym-mixnet-contract", addresses.mixnet_contract_address),
        ("nym-vesting-contract", addresses.vesting_contract_address),
        ("nym-coconut-dkg-contract", addresses.coconut_dkg_contract_address),
        ("nym-cw4-group-contract", addresses.group_contract_address),
        ("nym-cw3-multisig-contract", addresses.multisig_contract_address),
        ("nym-ecash-contract", addresses.ecash_contract_address),
        ("nym-performance-contract", addresses.performance_contract_address),
        ("nym-network-monitors-contract", addresses.network_monitors_contract_address),
        ("nym-node-families-contract", None),
    ] {
        contracts.versions.insert(name, stored(&node, address.clone(), VERSION_KEY).await?);
        contracts.builds.insert(name, stored(&node, address, BUILD_INFORMATION.as_slice()).await?);
    }
    Ok(contracts)
}

async fn stored<T: DeserializeOwned>(
    node: &QueryClient,
    address: Option<String>,
    key: &[u8],
) -> ApiResult<Contract<T>> {
    let details = match &address {
        Some(address) => serde_json::from_slice(&node.raw_query(&node.address(address)?, key).await?).ok(),
        None => None,
    };
    Ok(Contract { address, details })
}

pub(super) async fn releases(mixnet: Mixnet<Arc<dyn Ledger>>) -> ApiResult<Releases> {
    let params = mixnet.state_params().await?.config_score_params;
    let number = |decimal: Decimal| decimal.to_string().parse().expect("a decimal is written as a number");
    let formula = params.version_score_formula_params;
    let formula = Formula { penalty: number(formula.penalty), penalty_scaling: number(formula.penalty_scaling) };
    let history = mixnet.node_version_history().map_ok(|entry| {
        let release = entry.version_information;
        let release = Release { semver: release.semver, introduced_at_height: release.introduced_at_height };
        NumberedRelease { id: entry.id, version_information: release }
    });
    Ok(Releases {
        parameters: Parameters { version_weights: params.version_weights, version_score_formula_params: formula },
        version_history: history.try_collect().await?,
    })
}

pub(super) async fn supply(network: Network, node: QueryClient, mixnet: Mixnet<Arc<dyn Ledger>>) -> ApiResult<Supply> {
    let total = node.supply_of(node.mix_denom()).await?.amount.u128();
    let reserve = mixnet.rewarding_params().await?.interval.reward_pool.to_uint_floor().u128();
    let vesting = match &network.details.contracts.vesting_contract_address {
        Some(address) => Vesting::new(node.clone(), node.address(address)?).still_vesting().await?,
        None => 0,
    };
    let coin = |amount: u128| Coin::new(amount, node.mix_denom());
    Ok(Supply {
        total_supply: coin(total),
        mixmining_reserve: coin(reserve),
        vesting_tokens: coin(vesting),
        circulating_supply: coin(total.saturating_sub(reserve).saturating_sub(vesting)),
    })
}
