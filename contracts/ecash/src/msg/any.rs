//! What the entry points take: a message of any of the contract's enums, told apart by its name.

use std::fmt;
use std::marker::PhantomData;

use serde::de::value::{EnumAccessDeserializer, StrDeserializer};
use serde::de::{DeserializeSeed, EnumAccess, VariantAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::{ExecuteMsg, PayeeMsg, PayoutMsg, PayoutQuery, QueryMsg, SharedKeyMsg, SharedKeyQuery};

/// Any message that the contract executes. Its JSON is that of the inner message.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum AnyExecuteMsg {
    /// An [`ExecuteMsg`].
    Base(ExecuteMsg),
    /// A [`PayeeMsg`].
    Payee(PayeeMsg),
    /// A [`PayoutMsg`].
    Payout(PayoutMsg),
    /// A [`SharedKeyMsg`].
    SharedKey(SharedKeyMsg),
}

/// Any query that the contract answers. Its JSON is that of the inner query.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum AnyQueryMsg {
    /// A [`QueryMsg`].
    Base(QueryMsg),
    /// A [`PayoutQuery`].
    Payout(PayoutQuery),
    /// A [`SharedKeyQuery`].
    SharedKey(SharedKeyQuery),
}

// `#[serde(untagged)]` would buffer every message, which costs gas, and would not say what is wrong with a malformed one.
impl<'de> Deserialize<'de> for AnyExecuteMsg {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_enum("ExecuteMsg", &[], ByName(PhantomData))
    }
}

impl<'de> Deserialize<'de> for AnyQueryMsg {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_enum("QueryMsg", &[], ByName(PhantomData))
    }
}

/// Chooses the inner enum by the name of a variant.
trait Dispatch: Sized {
    fn dispatch<'de, V: VariantAccess<'de>>(message: Named<'_, V>) -> Result<Self, V::Error>;
}

impl Dispatch for AnyExecuteMsg {
    fn dispatch<'de, V: VariantAccess<'de>>(message: Named<'_, V>) -> Result<Self, V::Error> {
        match message.name {
            "request_payout_to" | "pay_for_tickets_to" => read(message).map(Self::Payee),
            "request_dated_payout" | "pay_for_dated_tickets" | "restrict_payouts" | "pause_payouts" => {
                read(message).map(Self::Payout)
            }
            "adopt_shared_key" => read(message).map(Self::SharedKey),
            _ => read(message).map(Self::Base),
        }
    }
}

impl Dispatch for AnyQueryMsg {
    fn dispatch<'de, V: VariantAccess<'de>>(message: Named<'_, V>) -> Result<Self, V::Error> {
        match message.name {
            "get_payout_restriction" | "get_payout_limit" => read(message).map(Self::Payout),
            "get_shared_key" => read(message).map(Self::SharedKey),
            _ => read(message).map(Self::Base),
        }
    }
}

struct ByName<T>(PhantomData<T>);

impl<'de, T: Dispatch> Visitor<'de> for ByName<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a message of the ecash contract")
    }

    fn visit_enum<A: EnumAccess<'de>>(self, data: A) -> Result<T, A::Error> {
        let (name, fields): (String, _) = data.variant()?;
        T::dispatch(Named { name: &name, fields })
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
