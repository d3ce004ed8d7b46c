//! Items of earlier releases.
#![allow(deprecated, reason = "they are defined here")]

use std::ops::{Deref, DerefMut};
use std::str::FromStr;
use std::time::Duration;

use nym_contracts_common::Percent;

use crate::{Options, Setup};

/// A node's performance, from 0 to 1.
#[deprecated(since = "0.1.1", note = "performance is measured; use `NodeLoss` to lower it")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Performance(pub Percent);

impl FromStr for Performance {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let percent = text.parse().ok().and_then(|value| Percent::new(value).ok());
        percent.map(Self).ok_or_else(|| format!("'{text}' is not a number from 0 to 1"))
    }
}

/// `ID=VALUE` of `--performance`.
#[deprecated(since = "0.1.1", note = "performance is measured; use `NodeLoss` to lower it")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodePerformance {
    /// The node's id on the chain.
    pub node_id: u32,
    /// Its performance.
    pub performance: Performance,
}

impl FromStr for NodePerformance {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parts = text.split_once('=').and_then(|(id, value)| Some((id.parse().ok()?, value)));
        let (node_id, value) = parts.ok_or_else(|| format!("'{text}' is not ID=VALUE, for example 3=0.9"))?;
        Ok(Self { node_id, performance: value.parse()? })
    }
}

/// The fields of [`Setup`] used to be fields of [`Options`].
impl Deref for Options {
    type Target = Setup;

    fn deref(&self) -> &Setup {
        &self.setup
    }
}

impl DerefMut for Options {
    fn deref_mut(&mut self) -> &mut Setup {
        &mut self.setup
    }
}

impl Options {
    /// Whether the chain's clock jumps to the end of each epoch.
    #[deprecated(since = "0.1.1", note = "use `setup.warp`; `once` implies it on the built-in chain")]
    pub fn warps(&self) -> bool {
        self.effective_setup().warp
    }

    /// The epoch length on the chain's clock.
    #[deprecated(since = "0.1.1", note = "use `Setup::epoch_length`")]
    pub fn epoch_length(&self) -> Duration {
        self.effective_setup().epoch_length()
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[test]
    fn released_items_still_work() {
        let mut options = Options::parse_from(["localnet", "--once"]);
        options.nodes = Some(7);
        assert_eq!((options.node_count(), options.warps(), options.epoch_length().as_secs()), (7, true, 3600));
        assert_eq!("3=1".parse(), Ok(NodePerformance { node_id: 3, performance: Performance(Percent::hundred()) }));
        assert!(["3", "x=1", "3=1.1"].iter().all(|text| text.parse::<NodePerformance>().is_err()));
    }
}
