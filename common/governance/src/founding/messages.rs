//! The contracts of a network and their messages, in the contracts' own types.

use std::fmt;

use cosmwasm_std::{Binary, CosmosMsg, WasmMsg};
use nyxd_client::AccountId;
use nyxd_client::dkg::contract::msg as dkg;
use nyxd_client::ecash::contract::msg as ecash;
use nyxd_client::group::contract::msg as group;
use nyxd_client::leases::names::msg as names;
use nyxd_client::leases::services::msg as services;
use nyxd_client::mixnet::contract::msg as mixnet;
use nyxd_client::multisig::contract::msg as multisig;
use nyxd_client::network_monitors::contract::msg as monitors;
use nyxd_client::vesting::contract::msg as vesting;
use serde::Serialize;
use serde_json::{Value, json};

/// One of a network's contracts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "each is named after its contract")]
pub enum ContractKind {
    Mixnet,
    Vesting,
    Monitors,
    Names,
    Services,
    Group,
    Multisig,
    Ecash,
    Dkg,
}

impl ContractKind {
    /// In the order of [`crate::founding::CONTRACTS`].
    pub const ALL: [Self; 9] = [
        Self::Mixnet,
        Self::Vesting,
        Self::Monitors,
        Self::Names,
        Self::Services,
        Self::Group,
        Self::Multisig,
        Self::Ecash,
        Self::Dkg,
    ];

    /// Its name in commands, plans and [`crate::founding::Addresses`].
    pub fn name(self) -> &'static str {
        self.contract().name
    }

    /// Its entry in [`crate::founding::CONTRACTS`].
    pub fn contract(self) -> &'static crate::founding::Contract {
        &crate::founding::CONTRACTS[self as usize]
    }

    /// The contract of this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == name)
    }
}

impl fmt::Display for ContractKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

macro_rules! messages {
    ($($variant:ident($message:ty),)*) => {
        /// A message that one of the contracts executes.
        #[derive(Clone, Debug, PartialEq, Serialize)]
        #[serde(untagged)]
        #[allow(missing_docs, reason = "the contracts document their messages")]
        #[allow(clippy::large_enum_variant, reason = "a proposal has few messages")]
        pub enum Message {
            $($variant($message),)*
        }

        $(impl From<$message> for Message {
            fn from(message: $message) -> Self {
                Self::$variant(message)
            }
        })*

        impl Message {
            /// The contract that executes it.
            pub fn contract(&self) -> ContractKind {
                match self {
                    $(Self::$variant(_) => ContractKind::$variant,)*
                }
            }

            /// Reads JSON as that contract does.
            pub fn parse(contract: ContractKind, json: &[u8]) -> Option<Self> {
                match contract {
                    $(ContractKind::$variant => serde_json::from_slice(json).ok().map(Self::$variant),)*
                }
            }
        }
    };
}

messages! {
    Mixnet(mixnet::ExecuteMsg),
    Vesting(vesting::ExecuteMsg),
    Monitors(monitors::ExecuteMsg),
    Names(names::ExecuteMsg),
    Services(services::ExecuteMsg),
    Group(group::ExecuteMsg),
    Multisig(multisig::AnyExecuteMsg),
    Ecash(ecash::ExecuteMsg),
    Dkg(dkg::ExecuteMsg),
}

impl Message {
    /// Offers a contract's administration, or withdraws the offer. `None` for the multisig, which has no admin.
    pub fn offer_admin(contract: ContractKind, admin: Option<&AccountId>) -> Option<Self> {
        let admin = admin.map(ToString::to_string);
        Some(match contract {
            ContractKind::Mixnet => mixnet::ExecuteMsg::OfferAdmin { admin }.into(),
            ContractKind::Vesting => vesting::ExecuteMsg::OfferAdmin { admin }.into(),
            ContractKind::Monitors => monitors::ExecuteMsg::OfferAdmin { admin }.into(),
            ContractKind::Names => names::ExecuteMsg::OfferAdmin { admin }.into(),
            ContractKind::Services => services::ExecuteMsg::OfferAdmin { admin }.into(),
            ContractKind::Group => group::ExecuteMsg::OfferAdmin { admin }.into(),
            ContractKind::Multisig => return None,
            ContractKind::Ecash => ecash::ExecuteMsg::OfferAdmin { admin }.into(),
            ContractKind::Dkg => dkg::ExecuteMsg::OfferAdmin { admin }.into(),
        })
    }

    /// Accepts that offer.
    pub fn accept_admin(contract: ContractKind) -> Option<Self> {
        Some(match contract {
            ContractKind::Mixnet => mixnet::ExecuteMsg::AcceptAdmin {}.into(),
            ContractKind::Vesting => vesting::ExecuteMsg::AcceptAdmin {}.into(),
            ContractKind::Monitors => monitors::ExecuteMsg::AcceptAdmin {}.into(),
            ContractKind::Names => names::ExecuteMsg::AcceptAdmin {}.into(),
            ContractKind::Services => services::ExecuteMsg::AcceptAdmin {}.into(),
            ContractKind::Group => group::ExecuteMsg::AcceptAdmin {}.into(),
            ContractKind::Multisig => return None,
            ContractKind::Ecash => ecash::ExecuteMsg::AcceptAdmin {}.into(),
            ContractKind::Dkg => dkg::ExecuteMsg::AcceptAdmin {}.into(),
        })
    }

    /// Its JSON. The bytes must not change between releases: a genesis contains them, and co-signers compare them.
    pub fn json(&self) -> Value {
        let nulls: &[&str] = match self {
            Self::Multisig(multisig::AnyExecuteMsg::UpdateRules { threshold: None, .. }) => {
                &["voting_period_secs", "delay_secs"]
            }
            Self::Mixnet(mixnet::ExecuteMsg::UpdateRewardingParams { updated_params, .. })
                if updated_params.rewarded_set_params.is_none() =>
            {
                &["reward_pool", "staking_supply", "interval_pool_emission"]
            }
            _ => &["admin", "mixnet_contract"],
        };
        sparse_json(self, nulls)
    }

    /// As a message of a proposal, to the contract at this address.
    pub fn proposed(&self, address: &AccountId) -> CosmosMsg {
        let msg = Binary::from(self.json().to_string().into_bytes());
        WasmMsg::Execute { contract_addr: address.to_string(), msg, funds: vec![] }.into()
    }
}

/// JSON with sorted keys, and without null fields other than `nulls`.
pub(crate) fn sparse_json(message: &impl Serialize, nulls: &[&str]) -> Value {
    fn drop_nulls(value: &mut Value, kept: &[&str]) {
        if let Value::Object(fields) = value {
            fields.retain(|key, field| !field.is_null() || kept.contains(&key.as_str()));
            fields.values_mut().for_each(|field| drop_nulls(field, kept));
        }
    }
    let mut value = json!(message);
    drop_nulls(&mut value, nulls);
    value
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use super::{ContractKind, Message};

    #[test]
    fn each_kind_has_its_own_name_and_messages() {
        for (kind, contract) in ContractKind::ALL.into_iter().zip(&crate::founding::CONTRACTS) {
            assert_eq!(format!("{kind:?}").to_lowercase(), contract.name);
            assert_eq!(Message::accept_admin(kind).is_some(), contract.admin_key.is_some());
            let Some(offer) = Message::offer_admin(kind, None) else { continue };
            let json = r#"{"offer_admin":{"admin":null}}"#;
            assert_eq!((offer.contract(), offer.json().to_string().as_str()), (kind, json));
            assert_eq!(Message::parse(kind, json.as_bytes()), Some(offer));
            assert_eq!(Message::accept_admin(kind).unwrap().contract(), kind);
        }
    }
}
