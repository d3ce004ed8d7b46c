//! Messages are read in two passes: the JSON into a tree, and the tree into the message.
//!
//! Read directly, each of more than a hundred messages gets its own copy of the JSON parser's loops, and the wasm outgrows the
//! 800 KiB that a chain takes. This way the parser is compiled once. It also bounds how deep a tree can be.

use std::{fmt, slice};

use serde::de::{self, DeserializeSeed, EnumAccess, MapAccess, SeqAccess, VariantAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{ExecuteMsg, QueryMsg};

/// With `#[serde(remote)]` the derived code is a function of the type itself, which these call.
macro_rules! through_a_tree {
    ($($message:ident),*) => {$(
        impl Serialize for $message {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                $message::serialize(self, serializer)
            }
        }

        impl<'de> Deserialize<'de> for $message {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                $message::deserialize(&Tree::deserialize(deserializer)?).map_err(de::Error::custom)
            }
        }
    )*};
}

through_a_tree!(ExecuteMsg, QueryMsg);

/// A `T` that is read through a tree. That takes less code and more gas, so it suits what is seldom read.
pub(crate) struct ViaTree<T>(pub(crate) T);

impl<'de, T: de::DeserializeOwned> Deserialize<'de> for ViaTree<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        T::deserialize(&Tree::deserialize(deserializer)?).map(Self).map_err(de::Error::custom)
    }
}

/// The same for one field. Other programs keep the derived code, which also reads formats other than JSON.
#[cfg(target_arch = "wasm32")]
pub(crate) fn via_tree<'de, T: de::DeserializeOwned, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
    ViaTree::deserialize(deserializer).map(|read| read.0)
}

/// A JSON value. Members keep their order, and one that stands twice does so here, to be refused later.
enum Tree {
    Null,
    Bool(bool),
    Number(u64),
    /// No message has a place for one.
    Negative,
    Text(String),
    List(Vec<Tree>),
    /// Names and values in turn.
    Object(Vec<Tree>),
}

impl<'de> Deserialize<'de> for Tree {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(TreeVisitor)
    }
}

struct TreeVisitor;

impl<'de> Visitor<'de> for TreeVisitor {
    type Value = Tree;

    fn expecting(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        formatter.write_str("JSON without fractions")
    }

    fn visit_unit<E>(self) -> Result<Tree, E> {
        Ok(Tree::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Tree, E> {
        Ok(Tree::Bool(value))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Tree, E> {
        Ok(Tree::Number(value))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Tree, E> {
        Ok(u64::try_from(value).map_or(Tree::Negative, Tree::Number))
    }

    fn visit_str<E>(self, value: &str) -> Result<Tree, E> {
        Ok(Tree::Text(value.to_owned()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Tree, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = list.next_element()? {
            items.push(item);
        }
        Ok(Tree::List(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<Tree, A::Error> {
        let mut items = Vec::new();
        while let Some((name, value)) = object.next_entry()? {
            items.extend([Tree::Text(name), value]);
        }
        Ok(Tree::Object(items))
    }
}

/// Why a tree is not the message that is wanted.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
#[allow(clippy::box_collection, reason = "an error of one word is passed on with the least code")]
struct Mismatch(Box<String>);

impl de::Error for Mismatch {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self(Box::new(message.to_string()))
    }

    /// The usual text would bring the code that prints floating-point numbers along.
    fn invalid_type(_: de::Unexpected, _: &dyn de::Expected) -> Self {
        other_type()
    }

    fn invalid_value(_: de::Unexpected, expected: &dyn de::Expected) -> Self {
        Self::custom(format_args!("Invalid value, expected {expected}"))
    }
}

#[inline(never)]
fn other_type() -> Mismatch {
    de::Error::custom("Invalid type")
}

/// Methods that take one kind of tree, so that no code is made for the others.
macro_rules! only {
    ($($($method:ident($($unused:ty),*))+: $kind:pat => |$visitor:ident| $visit:expr;)*) => {$($(
        fn $method<V: Visitor<'de>>(self, $(_: $unused,)* $visitor: V) -> Result<V::Value, Mismatch> {
            if let $kind = self { $visit } else { Err(other_type()) }
        }
    )+)*};
}

impl<'de> Deserializer<'de> for &'de Tree {
    type Error = Mismatch;

    only! {
        deserialize_bool(): Tree::Bool(value) => |visitor| visitor.visit_bool(*value);
        deserialize_u8() deserialize_u16() deserialize_u32() deserialize_u64():
            Tree::Number(value) => |visitor| visitor.visit_u64(*value);
        deserialize_str() deserialize_string() deserialize_identifier():
            Tree::Text(text) => |visitor| visitor.visit_borrowed_str(text);
        deserialize_seq() deserialize_tuple(usize): Tree::List(items) => |visitor| {
            let mut items = Items(items.iter());
            let value = visitor.visit_seq(&mut items)?;
            if items.0.len() == 0 { Ok(value) } else { Err(other_type()) }
        };
        deserialize_map() deserialize_struct(&'static str, &'static [&'static str]):
            Tree::Object(items) => |visitor| visitor.visit_map(Items(items.iter()));
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        match self {
            Tree::Null => visitor.visit_unit(),
            Tree::Bool(_) => self.deserialize_bool(visitor),
            Tree::Number(_) | Tree::Negative => self.deserialize_u64(visitor),
            Tree::Text(_) => self.deserialize_str(visitor),
            Tree::List(_) => self.deserialize_seq(visitor),
            Tree::Object(_) => self.deserialize_map(visitor),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        if let Tree::Null = self { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Mismatch> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(self, _: &str, _: &[&str], visitor: V) -> Result<V::Value, Mismatch> {
        visitor.visit_enum(self)
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mismatch> {
        visitor.visit_unit()
    }

    serde::forward_to_deserialize_any! { i8 i16 i32 i64 f32 f64 char bytes byte_buf unit unit_struct tuple_struct }
}

/// What is left of a list or an object.
struct Items<'de>(slice::Iter<'de, Tree>);

impl<'de> SeqAccess<'de> for Items<'de> {
    type Error = Mismatch;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Mismatch> {
        self.0.next().map(|item| seed.deserialize(item)).transpose()
    }
}

impl<'de> MapAccess<'de> for Items<'de> {
    type Error = Mismatch;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Mismatch> {
        self.next_element_seed(seed)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Mismatch> {
        seed.deserialize(self.0.next().ok_or_else(other_type)?)
    }
}

impl<'de> EnumAccess<'de> for &'de Tree {
    type Error = Mismatch;
    type Variant = Self;

    /// An object of one member, or a name alone.
    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self), Mismatch> {
        let (name, content) = match self {
            Tree::Object(items) if items.len() == 2 => (&items[0], &items[1]),
            name => (name, &Tree::Null),
        };
        Ok((seed.deserialize(name)?, content))
    }
}

impl<'de> VariantAccess<'de> for &'de Tree {
    type Error = Mismatch;

    fn unit_variant(self) -> Result<(), Mismatch> {
        if let Tree::Null = self { Ok(()) } else { Err(other_type()) }
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Mismatch> {
        seed.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Mismatch> {
        self.deserialize_seq(visitor)
    }

    fn struct_variant<V: Visitor<'de>>(self, _: &[&str], visitor: V) -> Result<V::Value, Mismatch> {
        self.deserialize_map(visitor)
    }
}

#[cfg(test)]
mod tests {
    use cosmwasm_std::from_json;

    use super::*;

    /// A question as the JSON parser alone reads it.
    #[derive(Deserialize)]
    struct Direct(#[serde(with = "QueryMsg")] QueryMsg);

    #[test]
    fn a_tree_takes_and_refuses_what_the_parser_alone_does() {
        let deep = format!(r#"{{"admin":{{"a":{}{}}}}}"#, "[".repeat(5000), "]".repeat(5000));
        for (text, is_taken) in [
            (r#" {"admin" : { } } "#, true),
            (r#"{"admin":{"later":[-1,null,true,{"a":"\n"}]}}"#, true),
            (r#"{"get_role_assignment":{"role":"layer1"}}"#, true),
            (r#"{"get_all_delegations":{"limit":null,"start_after":[4294967295,"n\u0031"]}}"#, true),
            (r#"{"get_all_delegations":{"start_after":[1,"n1",2]}}"#, false),
            (r#"{"get_all_delegations":{"start_after":[1]}}"#, false),
            (r#"{"get_all_delegations":{"limit":4294967296}}"#, false),
            (r#"{"get_all_delegations":{"limit":-1}}"#, false),
            (r#"{"get_all_delegations":{"limit":1.5}}"#, false),
            (r#"{"get_all_delegations":{"limit":"1"}}"#, false),
            (r#"{"get_all_delegations":{"limit":1,"limit":2}}"#, false),
            (r#"{"get_role_assignment":{"role":1}}"#, false),
            (r#"{"get_role_assignment":{}}"#, false),
            (r#"{"get_role_assignment":["l1"]}"#, false),
            (r#"{"admin":{},"get_state":{}}"#, false),
            (r#"{"admin":null}"#, false),
            (r#""admin""#, false),
            ("{}", false),
            (&deep, false),
        ] {
            let read = from_json::<QueryMsg>(text).ok();
            assert_eq!(read, from_json::<Direct>(text).ok().map(|direct| direct.0), "{text}");
            assert_eq!(read.is_some(), is_taken, "{text}");
        }
    }
}
