//! The checks that several servers make alike.

use std::fmt::Display;
use std::time::Duration;

use nym_program::{Check, Verdict};

use crate::health::Cause;

/// For an RPC node to answer. In this time a client gets past two endpoints that hang.
pub const RPC_TIMEOUT: Duration = Duration::from_secs(12);

/// Tests the RPC node at `address` with one `request`.
pub async fn check_rpc<T, E: Display>(address: &str, request: impl Future<Output = Result<T, E>>) -> Check {
    let timed_out =
        Cause::NodeSilent.check(format_args!("{address} does not answer within {} s", RPC_TIMEOUT.as_secs()));
    match tokio::time::timeout(RPC_TIMEOUT, request).await {
        Ok(Ok(_)) => Check::new(timed_out.name, Verdict::Good, "the chain can be read"),
        // The client's errors have remedies of their own.
        Ok(Err(error)) => Check { detail: error.to_string(), ..timed_out },
        Err(_) => timed_out,
    }
}

/// Whether the quorum can issue. `signers` has each one's name, and whether it can sign, or `None` if it does not answer.
pub fn check_signers(signers: &[(String, Option<bool>)], needed: usize) -> Check {
    let describe = |(name, can_sign): &(String, Option<bool>)| match can_sign {
        Some(true) => None,
        Some(false) => Some(format!("{name} cannot sign")),
        None => Some(format!("{name} does not answer")),
    };
    let missing: Vec<String> = signers.iter().filter_map(describe).collect();
    let ready = signers.len() - missing.len();
    let found = format!("{ready} of {} are ready, {needed} are needed", signers.len());
    let advice = format!("{}: tell their operators", missing.join(", "));
    let (result, detail) = if ready < needed {
        (Verdict::Bad, format!("{found}, so no ticketbook can be issued; {advice}"))
    } else if missing.is_empty() {
        (Verdict::Good, found)
    } else if ready == needed {
        (Verdict::Doubtful, format!("{found}, so none can be spared; {advice}"))
    } else {
        (Verdict::Good, format!("{found}; {advice}"))
    };
    Check::new("signers", result, detail)
}
