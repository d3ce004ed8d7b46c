//! Compares the versions of deployed contracts with those that this program was built for.

use std::cmp::Ordering;

use futures::future::BoxFuture;
use nym_contracts_common::compare_contract_versions;
use nym_network::Network;
use nym_program::{Check, VERSION, Verdict};
use nyxd_client::mixnet::ContractVersion;
use nyxd_client::{Ledger, dkg, ecash, group, leases, mixnet, multisig, network_monitors, parse_address, vesting};

use crate::status::VERSION_KEY;

/// A contract, with the cw2 name and version that it has in this release.
#[derive(Clone, Copy)]
pub(crate) struct Expected {
    label: &'static str,
    name: &'static str,
    version: &'static str,
}

macro_rules! expected {
    ($label:literal, $module:ident :: $contract:ident) => {{
        use $module::$contract::constants::{CONTRACT_NAME, CONTRACT_VERSION};
        Expected { label: $label, name: CONTRACT_NAME, version: CONTRACT_VERSION }
    }};
}

const DKG: Expected = expected!("dkg", dkg::contract);
pub(crate) const MIXNET: Expected = expected!("mixnet", mixnet::contract);

/// Reports which of a network's contracts need migrating, and which are newer than this program. Both are warnings, because
/// they are normal during an upgrade.
pub fn check_contract_versions<'a>(ledger: &'a dyn Ledger, network: &'a Network) -> BoxFuture<'a, Check> {
    let addresses = &network.details.contracts;
    let contracts = [
        (DKG, &addresses.coconut_dkg_contract_address),
        (expected!("ecash", ecash::contract), &addresses.ecash_contract_address),
        (expected!("group", group::contract), &addresses.group_contract_address),
        (expected!("multisig", multisig::contract), &addresses.multisig_contract_address),
        (MIXNET, &addresses.mixnet_contract_address),
        (expected!("vesting", vesting::contract), &addresses.vesting_contract_address),
        (expected!("monitors", network_monitors::contract), &addresses.network_monitors_contract_address),
        (expected!("names", leases::names), &addresses.name_service_contract_address),
        (expected!("services", leases::services), &addresses.service_provider_directory_contract_address),
    ];
    Box::pin(async move {
        let mut found = Vec::new();
        for (expected, address) in contracts {
            if let Some(address) = address {
                found.push((expected, expected.compare_deployed(ledger, address).await));
            }
        }
        summarise(found)
    })
}

/// The deployed version and how it compares with the expected one, or why it is unknown.
type Comparison = Result<(String, Ordering), String>;

impl Expected {
    pub(crate) async fn is_outdated(self, ledger: &dyn Ledger, address: &str) -> bool {
        matches!(self.compare_deployed(ledger, address).await, Ok((_, Ordering::Less)))
    }

    async fn compare_deployed(self, ledger: &dyn Ledger, address: &str) -> Comparison {
        let address = parse_address(address, ledger.prefix()).map_err(|error| error.to_string())?;
        self.compare(&ledger.stored(&address, VERSION_KEY).await.map_err(|error| error.to_string())?)
    }

    fn compare(self, stored: &[u8]) -> Comparison {
        let deployed: ContractVersion = serde_json::from_slice(stored).map_err(|_| "none is stored at its address")?;
        if deployed.contract != self.name {
            return Err(format!("its address belongs to {:?}", deployed.contract));
        }
        let order = compare_contract_versions(&deployed.version, self.version).map_err(|error| error.to_string())?;
        Ok((deployed.version, order))
    }
}

fn summarise(found: Vec<(Expected, Comparison)>) -> Check {
    let (mut older, mut newer, mut problems) = (Vec::new(), Vec::new(), Vec::new());
    let mut lacks_dkg = false;
    for (Expected { label, name, version }, comparison) in found {
        match comparison {
            Ok((_, Ordering::Equal)) => {}
            Ok((deployed, Ordering::Less)) => older.push(format!("{label} {deployed} to {version}")),
            Ok((deployed, Ordering::Greater)) => newer.push(format!("{label} {deployed} (expected {version})")),
            Err(reason) => {
                lacks_dkg |= name == DKG.name;
                problems.push(format!("cannot read the version of the {label} contract: {reason}"));
            }
        }
    }
    if !older.is_empty() {
        problems.push(format!("migrate the contracts (docs/upgrade.md): {}", older.join(", ")));
    }
    if !newer.is_empty() {
        problems.push(format!("upgrade nym-api, these contracts are newer: {}", newer.join(", ")));
    }
    if problems.is_empty() {
        return Check::good("versions", format!("nym-api {VERSION}; the contracts are up to date"));
    }
    let result = if lacks_dkg { Verdict::Bad } else { Verdict::Doubtful };
    Check::new("versions", result, format!("nym-api {VERSION}; {}", problems.join("; ")))
}

#[cfg(test)]
mod tests {
    use nym_program::Verdict::{Bad, Doubtful, Good};

    use super::*;

    #[test]
    fn released_contracts_need_migrating_and_newer_ones_need_a_newer_program() {
        let group = expected!("group", group::contract);
        for (expected, name, version, result, text) in [
            (DKG, DKG.name, DKG.version, Good, "up to date"),
            (DKG, DKG.name, "0.1.0", Doubtful, "migrate the contracts (docs/upgrade.md): dkg 0.1.0 to "),
            (MIXNET, MIXNET.name, "1.5.1", Doubtful, "mixnet 1.5.1 to "),
            (group, group.name, "2.0.0", Doubtful, "group 2.0.0 to "),
            (group, group.name, "2.0.0+nym.99.0.0", Doubtful, "upgrade nym-api"),
            (DKG, DKG.name, "99.0.0", Doubtful, "upgrade nym-api, these contracts are newer: dkg 99.0.0"),
            (DKG, group.name, DKG.version, Bad, "its address belongs to"),
            (MIXNET, MIXNET.name, "latest", Doubtful, "cannot read the version of the mixnet contract"),
        ] {
            let stored = format!(r#"{{"contract":"{name}","version":"{version}"}}"#);
            let check = summarise(vec![(expected, expected.compare(stored.as_bytes()))]);
            assert!(check.result == result && check.detail.contains(text), "{stored}: {check:?}");
        }
    }
}
