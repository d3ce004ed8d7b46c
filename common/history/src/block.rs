//! What the history reads of a block.

use std::str::FromStr;

/// A block with its results.
#[derive(Clone, Debug, Default)]
pub struct Block {
    /// Its height.
    pub height: i64,
    /// In Unix seconds.
    pub time: i64,
    /// In hex.
    pub hash: String,
    /// The hash of the block before.
    pub parent: String,
    /// In the order of their execution. The chain's own events before and after them count as transactions without a hash.
    pub transactions: Vec<Transaction>,
}

/// A transaction with its result.
#[derive(Clone, Debug, Default)]
pub struct Transaction {
    /// In hex.
    pub hash: Option<String>,
    /// Its memo.
    pub memo: String,
    /// Whether only its fee took effect.
    pub has_failed: bool,
    /// One for each message; `None` if that calls no contract.
    pub calls: Vec<Option<Call>>,
    /// Its events.
    pub events: Vec<Event>,
}

/// A message to a contract. It tells what the events of earlier contracts leave out.
#[derive(Clone, Debug, Default)]
pub struct Call {
    /// Who sent it.
    pub sender: String,
    /// The contract's address.
    pub contract: String,
    /// JSON.
    pub message: Vec<u8>,
}

/// An event of the chain or of a contract.
#[derive(Clone, Debug, Default)]
pub struct Event {
    /// Its type.
    pub kind: String,
    /// Keys and values.
    pub attributes: Vec<(String, String)>,
}

impl Event {
    pub(crate) fn text(&self, key: &str) -> Option<&str> {
        self.attributes.iter().find(|(name, _)| name == key).map(|(_, value)| value.as_str())
    }

    pub(crate) fn parse<T: FromStr>(&self, key: &str) -> Option<T> {
        self.text(key)?.parse().ok()
    }

    /// The part in `denom` of a list of coins.
    pub(crate) fn coin(&self, key: &str, denom: &str) -> Option<i128> {
        self.text(key)?.split(',').find_map(|coin| coin.strip_suffix(denom)?.parse::<u64>().ok()).map(i128::from)
    }

    /// The chain appends this attribute, so one that a contract has added comes before it.
    pub(crate) fn message_index(&self) -> Option<usize> {
        self.attributes.last().filter(|(name, _)| name == "msg_index")?.1.parse().ok()
    }
}
