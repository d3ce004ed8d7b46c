//! All scenarios, one after the other on one chain.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};

use anyhow::{Result, bail};
use nym_contract_scenarios::{Scenario, leases, mixnet, quorum, vesting};

use crate::chain::Chain;
use crate::engine::OnChain;
use crate::recording::Recorded;
use crate::{ambiguity, foreign};

/// Runs every scenario, those of `only` if it names any, each with accounts of its own; one that fails does not hide the
/// others.
///
/// # Errors
/// There is no such scenario.
pub fn run<C: Chain>(engine: &mut OnChain<C>, only: &[String]) -> Result<Vec<Recorded>> {
    let ours = mixnet::scenarios().into_iter().chain(vesting::scenarios()).chain(quorum::scenarios());
    let all = ours.chain(leases::scenarios()).chain(foreign::scenarios()).chain([ambiguity::scenario()]);
    let wanted: Vec<_> = all.filter(|one| only.is_empty() || only.iter().any(|name| name == one.name)).collect();
    if wanted.is_empty() {
        bail!("no scenario is called {}", only.join(" or "));
    }
    // What a scenario says when it fails stands in the table.
    std::panic::set_hook(Box::new(|_| {}));
    let recorded = wanted.iter().map(|scenario| {
        engine.begin(scenario.name);
        let failure = attempt(scenario, engine);
        engine.finish(failure)
    });
    let recorded = recorded.collect();
    let _ = std::panic::take_hook();
    Ok(recorded)
}

/// Runs a scenario; says why it fails.
pub fn attempt<E>(scenario: &Scenario<E>, engine: &mut E) -> Option<String> {
    let run = AssertUnwindSafe(|| (scenario.run)(engine));
    catch_unwind(run).err().map(|reason| text_of(&*reason).to_owned())
}

/// The words of a panic.
fn text_of(reason: &(dyn Any + Send)) -> &str {
    let owned = reason.downcast_ref::<String>().map(String::as_str);
    owned.or_else(|| reason.downcast_ref::<&str>().copied()).unwrap_or("it panicked without words")
}
