//! What the contracts have to do, as scenarios that run on every engine: on cw-multi-test (in this
//! crate's tests), on compiled wasm in nyxlet, and on a real node. With the feature `ledger` the same contracts run in
//! tests of other crates, behind the typed clients.
//!
//! A scenario is a function of an [`Engine`] with nothing on it. It deploys what it needs, sends
//! messages, asks questions, and panics with a sentence where an answer is wrong. It knows nothing
//! of fees, gas, or how long a block takes.
//!
//! ```no_run
//! use nym_contract_scenarios::{Engine, mixnet};
//!
//! fn all_on<E: Engine>(mut fresh: impl FnMut() -> E) {
//!     for scenario in mixnet::scenarios() {
//!         println!("{}", scenario.name);
//!         (scenario.run)(&mut fresh());
//!     }
//! }
//! ```

/// Functions of modules as scenarios, each under its path.
macro_rules! scenarios {
    ($($module:ident::$name:ident,)*) => {
        vec![$($crate::Scenario {
            name: concat!(stringify!($module), "::", stringify!($name)),
            run: $module::$name,
        },)*]
    };
}

mod engine;
#[cfg(feature = "ledger")]
mod faulty;
pub mod leases;
#[cfg(feature = "ledger")]
mod local;
pub mod mixnet;
#[cfg(feature = "multi-test")]
mod multi_test;
pub mod quorum;
mod samples;
pub mod vesting;

pub use engine::{CodeId, Contract, Engine, Executed, HOUR, Refusal, Scenario};
#[cfg(feature = "ledger")]
pub use faulty::{Answer, Faults, Faulty, Tale};
#[cfg(feature = "ledger")]
pub use local::{LocalChain, LocalLedger};
#[cfg(feature = "multi-test")]
pub use multi_test::MultiTest;
pub use samples::samples;
