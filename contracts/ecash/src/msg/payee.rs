//! Payouts to an account other than the sender. Programs match on [`ExecuteMsg`] exhaustively, so these messages have their own enum.

use std::fmt;

use cosmwasm_schema::cw_serde;
use serde::de::value::{EnumAccessDeserializer, StrDeserializer};
use serde::de::{DeserializeSeed, EnumAccess, VariantAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::ExecuteMsg;

/// Messages for payouts to a payee (`docs/protocol/quorum-contracts.md` §15.1).
#[cw_serde]
#[non_exhaustive]
pub enum PayeeMsg {
    /// As `request_payout`, but another account receives the coins. The request is stored under the sender.
    RequestPayoutTo {
        /// Base58 of 32 bytes: SHA-256 of the serial numbers in order.
        commitment_bs58: String,
        /// How many tickets.
        number_of_tickets: u16,
        /// Who is paid.
        payee: String,
    },
    /// Pay for the tickets of such a request. Multisig only.
    PayForTicketsTo {
        /// How many tickets.
        n: u16,
        /// Who asked.
        gw: String,
        /// The commitment of the request.
        commitment_bs58: String,
        /// Who is paid.
        payee: String,
    },
}

/// Any message that the contract executes. Its JSON is that of the inner message.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum AnyExecuteMsg {
    /// An [`ExecuteMsg`].
    Base(ExecuteMsg),
    /// A [`PayeeMsg`].
    Payee(PayeeMsg),
}

// `#[serde(untagged)]` would buffer every message, which costs gas, and would not say what is wrong with a malformed one.
impl<'de> Deserialize<'de> for AnyExecuteMsg {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_enum("ExecuteMsg", &[], ByName)
    }
}

struct ByName;

impl<'de> Visitor<'de> for ByName {
    type Value = AnyExecuteMsg;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a message of the ecash contract")
    }

    fn visit_enum<A: EnumAccess<'de>>(self, data: A) -> Result<Self::Value, A::Error> {
        let (name, fields): (String, _) = data.variant()?;
        let message = Named { name: &name, fields };
        match name.as_str() {
            "request_payout_to" | "pay_for_tickets_to" => read(message).map(AnyExecuteMsg::Payee),
            _ => read(message).map(AnyExecuteMsg::Base),
        }
    }
}

/// Not inlined, because chains limit the local variables of a function.
#[inline(never)]
fn read<'de, T: Deserialize<'de>, A: EnumAccess<'de>>(message: A) -> Result<T, A::Error> {
    T::deserialize(EnumAccessDeserializer::new(message))
}

/// A variant whose name was already read.
struct Named<'a, V> {
    name: &'a str,
    fields: V,
}

impl<'de, V: VariantAccess<'de>> EnumAccess<'de> for Named<'_, V> {
    type Error = V::Error;
    type Variant = V;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, V), V::Error> {
        Ok((seed.deserialize(StrDeserializer::<V::Error>::new(self.name))?, self.fields))
    }
}
