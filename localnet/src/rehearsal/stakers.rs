//! Whose money the contracts hold, by their storage before the proposal.

use std::collections::BTreeSet;

use cosmwasm_std::{Addr, Order};
use nym_mixnet_contract::state::{BOND_PROXIES, STATE, bonds, delegations};
use nym_mixnet_contract::types::NodeId;
use nyxd_client::vesting::contract::state::ACCOUNTS;
use nyxd_client::vesting::contract::types::Account;
use serde::Deserialize;

use super::stage::{Done, MIXNET, Stage, VESTING};

pub(super) struct Stakers {
    /// The base unit of stakes.
    pub(super) denom: String,
    /// At least one.
    pub(super) operators: Vec<Stake>,
    /// By ascending node.
    pub(super) delegators: Vec<Stake>,
    pub(super) vesting: Vec<Account>,
    /// Each with its contract, and that contract's name for the lease's number.
    pub(super) leases: Vec<(&'static str, &'static str, Lease)>,
}

pub(super) struct Stake {
    pub(super) owner: Addr,
    pub(super) node_id: NodeId,
    /// The vesting contract has staked it, and gets it back.
    pub(super) is_vested: bool,
}

#[derive(Deserialize)]
pub(super) struct Lease {
    pub(super) id: u32,
    pub(super) owner: Addr,
}

impl Stakers {
    pub(super) fn list(stage: &Stage<'_>) -> Done<Self> {
        let mixnet = stage.stored(MIXNET);
        let mut stakers = Self {
            denom: STATE.load(&mixnet)?.rewarding_denom,
            operators: Vec::new(),
            delegators: Vec::new(),
            vesting: Vec::new(),
            leases: Vec::new(),
        };
        for bond in bonds().range(&mixnet, None, None, Order::Ascending) {
            let (node_id, bond) = bond?;
            stakers.operators.push(Stake { owner: bond.owner, node_id, is_vested: BOND_PROXIES.has(&mixnet, node_id) });
        }
        if stakers.operators.is_empty() {
            return Err("no node is bonded, so there is nothing to compare".into());
        }
        for delegation in delegations().range(&mixnet, None, None, Order::Ascending) {
            let ((node_id, _), delegation) = delegation?;
            stakers.delegators.push(Stake { owner: delegation.owner, node_id, is_vested: delegation.proxy.is_some() });
        }
        for account in ACCOUNTS.range(&stage.stored(VESTING), None, None, Order::Ascending) {
            stakers.vesting.push(account?.1);
        }
        for (contract, number) in [("names", "name_id"), ("services", "service_id")] {
            let leases = stage.stored(contract).entries::<Lease>("leases")?;
            stakers.leases.extend(leases.into_iter().map(|(_, lease)| (contract, number, lease)));
        }
        Ok(stakers)
    }

    pub(super) fn stakes(&self) -> impl Iterator<Item = &Stake> {
        self.delegators.iter().chain(&self.operators)
    }

    pub(super) fn accounts(&self) -> BTreeSet<&str> {
        let vesting = self.vesting.iter().map(|account| &account.owner_address);
        let leasing = self.leases.iter().map(|(.., lease)| &lease.owner);
        self.stakes().map(|stake| &stake.owner).chain(vesting).chain(leasing).map(Addr::as_str).collect()
    }
}
