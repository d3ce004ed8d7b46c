//! `second_validator`: one URL, or a list of them.
//!
//! Programs build [`Base`] with a struct literal, so it cannot get another field. The fallbacks are therefore held in the fragment
//! of the first URL, which is never sent to a server.

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use url::{Url, form_urlencoded};

use super::Base;

const FALLBACK: &str = "fallback";

impl Base {
    /// The nodes that confirm queries, in the order in which they are tried.
    pub fn second_validators(&self) -> Vec<Url> {
        unpack(self.second_validator.clone())
    }

    /// Replaces them.
    pub fn set_second_validators(&mut self, urls: &[Url]) {
        self.second_validator = pack(urls);
    }
}

fn pack(urls: &[Url]) -> Option<Url> {
    let (first, fallbacks) = urls.split_first()?;
    let pairs = fallbacks.iter().map(|url| (FALLBACK, url));
    let fragment = form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish();
    let mut packed = first.clone();
    packed.set_fragment((!fallbacks.is_empty()).then_some(fragment.as_str()));
    Some(packed)
}

fn unpack(packed: Option<Url>) -> Vec<Url> {
    let Some(mut first) = packed else { return Vec::new() };
    let pairs = form_urlencoded::parse(first.fragment().unwrap_or_default().as_bytes());
    let mut urls: Vec<Url> = pairs.filter(|(key, _)| key == FALLBACK).filter_map(|(_, url)| url.parse().ok()).collect();
    first.set_fragment(None);
    urls.insert(0, first);
    urls
}

pub(super) fn serialize<S: Serializer>(packed: &Option<Url>, serializer: S) -> Result<S::Ok, S::Error> {
    match &unpack(packed.clone())[..] {
        [] => serializer.serialize_str(""),
        [url] => url.serialize(serializer),
        urls => urls.serialize(serializer),
    }
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Url>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "expected a URL or a list of URLs")]
    enum Written {
        One(String),
        List(Vec<String>),
    }
    let texts = match Written::deserialize(deserializer)? {
        Written::One(text) => vec![text],
        Written::List(texts) => texts,
    };
    let urls: Result<Vec<Url>, _> = texts.iter().filter(|text| !text.is_empty()).map(|text| text.parse()).collect();
    Ok(pack(&urls.map_err(D::Error::custom)?))
}
