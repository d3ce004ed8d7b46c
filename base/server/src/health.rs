//! The health model of the servers. A program observes a [`Fact`], and [`Fact::judge`] turns it into a [`Check`](nym_program::Check). `doctor` prints
//! the checks. A running server keeps them in a [`Live`], which feeds its log, its metrics and its health route.

mod live;
mod model;
pub mod observe;

pub use live::{Entry, Live, Report};
pub use model::{Answer, Cause, Fact, Failure};
