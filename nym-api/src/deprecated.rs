//! Names from commit `ccd6d9b`, kept for programs that were written against it. Each is re-exported at its old path.

#![allow(deprecated, missing_docs, clippy::missing_errors_doc, reason = "the notes name the documented replacements")]

use nym_api_requests::quorum::{self, KeyGeneration};
use nym_network::Network;
use nyxd_client::QueryClient;

use crate::keys::Generation;
use crate::{Config, ServiceError};

#[deprecated(note = "use `nym_api_requests::KeyGeneration`")]
pub type PublicGeneration = KeyGeneration;

#[deprecated(note = "use `nym_api_requests::quorum::Signer`; `announce_address` is now `api`")]
pub type SignerShare = quorum::Signer;

#[deprecated(note = "use `nym_api::dkg::machine::Planner`")]
pub type Signer<'a> = crate::dkg::machine::Planner<'a>;

#[deprecated(note = "use `nym_api::node::connect`")]
pub fn connect(config: &Config, network: &Network) -> Result<QueryClient, ServiceError> {
    Ok(crate::node::connect(config, network)?)
}

impl Generation {
    #[deprecated(note = "use `public.threshold`")]
    pub fn threshold(&self) -> usize {
        self.public.threshold
    }

    #[deprecated(note = "use `public.signer`")]
    pub fn signer(&self, index: u64) -> Option<&SignerShare> {
        self.public.signer(index)
    }
}

pub mod clock {
    pub use crate::Clock;
}

pub mod ecash {
    pub use crate::keys::FollowError;
}

pub mod work {
    pub use nym_dkg::{Base, Contribution};

    pub use crate::dkg::Verdict;
    pub use crate::dkg::controller::keys::examine;
}
