//! What a client signs to have its address entered (`docs/protocol/names.md` §3).

use std::fmt;

use cosmwasm_std::{Addr, Coin};
use nym_contracts_common::MessageSignature;
use nym_mixnet_contract::signing::SigningPayload;
use schemars::JsonSchema;
use schemars::r#gen::SchemaGenerator;
use schemars::schema::{Schema, SchemaObject};
use serde::de::value::SeqAccessDeserializer;
use serde::de::{self, SeqAccess, Visitor};
use serde::ser::SerializeStruct;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::Subject;

/// The document with which a client lets `sender` enter `subject`, once.
pub fn payload<S: Subject>(nonce: u32, sender: Addr, deposit: Coin, subject: &S) -> SigningPayload<impl Serialize> {
    SigningPayload::new(nonce, S::MESSAGE_TYPE, sender, deposit, Data(subject))
}

/// `{"name":…}` or `{"service":…}`.
struct Data<'a, S>(&'a S);

impl<S: Subject> Serialize for Data<'_, S> {
    fn serialize<W: Serializer>(&self, serializer: W) -> Result<W::Ok, W::Error> {
        let mut data = serializer.serialize_struct("Data", 1)?;
        data.serialize_field(S::NOUN, self.0)?;
        data.end()
    }
}

/// A signature that is read from base58, as tools print it, or from a list of bytes, as the published types have it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(transparent)]
pub struct OwnerSignature(pub MessageSignature);

impl<'de> Deserialize<'de> for OwnerSignature {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(EitherForm).map(Self)
    }
}

struct EitherForm;

impl<'de> Visitor<'de> for EitherForm {
    type Value = MessageSignature;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a signature in base58, or its bytes")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Self::Value, E> {
        text.parse().map_err(E::custom)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, bytes: A) -> Result<Self::Value, A::Error> {
        Vec::<u8>::deserialize(SeqAccessDeserializer::new(bytes)).map(Into::into)
    }
}

impl JsonSchema for OwnerSignature {
    fn schema_name() -> String {
        "OwnerSignature".to_owned()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let mut schema = SchemaObject::default();
        schema.subschemas().any_of = Some(vec![String::json_schema(generator), Vec::<u8>::json_schema(generator)]);
        schema.into()
    }
}
