//! What `network check` adds from the quorum: its pending proposals, and its members' names.

use std::time::Duration;

use nym_governance::{Governance, Members};
use nym_network::Network;
use nym_program::{Check, Verdict};
use nyxd_client::QueryClient;
use tokio::time::timeout;

use crate::session::installed_contracts;

const NAMES_TIMEOUT: Duration = Duration::from_secs(10);

/// Rows that warn, and never fail.
#[derive(Clone, Default)]
pub(super) struct Notices {
    /// What is pending.
    first: Vec<Check>,
    /// That nothing is, or that it is not known.
    last: Vec<Check>,
    members: Members,
}

impl Notices {
    pub(super) fn unread(reason: impl std::fmt::Display) -> Self {
        Self { last: vec![Check::doubtful("proposals", format!("not checked: {reason}"))], ..Self::default() }
    }

    pub(super) async fn read(network: &Network) -> Self {
        let governance = match QueryClient::from_network(network).and_then(|chain| Governance::new(chain, network)) {
            Ok(governance) => governance.with_release(installed_contracts()),
            Err(error) => return Self::unread(error),
        };
        let (checks, members) = tokio::join!(governance.checks(), timeout(NAMES_TIMEOUT, governance.members()));
        let mut notices = Self { members: members.ok().and_then(Result::ok).unwrap_or_default(), ..Self::default() };
        for check in checks {
            match check.result {
                Verdict::Good => notices.last.push(check),
                Verdict::Unknown => notices.last.push(Check { result: Verdict::Doubtful, ..check }),
                Verdict::Doubtful | Verdict::Bad => notices.first.push(Check { result: Verdict::Doubtful, ..check }),
            }
        }
        notices
    }

    /// Puts the other rows between these, with its name beside each member that they complain of.
    pub(super) fn around(self, mut rows: Vec<Check>) -> Vec<Check> {
        for row in rows.iter_mut().filter(|row| row.result != Verdict::Good) {
            for member in &self.members.0 {
                row.detail = row.detail.replace(&member.address, &member.to_string());
            }
        }
        self.first.into_iter().chain(rows).chain(self.last).collect()
    }
}
