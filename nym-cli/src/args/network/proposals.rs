//! What `network check` adds from the quorum: its pending proposals, and its members' names.

use std::time::Duration;

use nym_governance::founding::Verdict;
use nym_governance::{Governance, Members};
use nym_network::Network;
use nyxd_client::QueryClient;
use tokio::time::timeout;

use super::hops::Row;

const NAMES_TIMEOUT: Duration = Duration::from_secs(10);

/// Rows that warn, and never fail.
#[derive(Default)]
pub(super) struct Notices {
    /// What is pending.
    first: Vec<Row>,
    /// That nothing is, or that it is not known.
    last: Vec<Row>,
    members: Members,
}

impl Notices {
    pub(super) async fn read(network: &Network, has_endpoint: bool) -> Self {
        let unread = |reason: String| Self {
            last: vec![Row::warning("proposals", format!("not checked: {reason}"))],
            ..Self::default()
        };
        let governance = match QueryClient::from_network(network).and_then(|chain| Governance::new(chain, network)) {
            Ok(governance) if has_endpoint => governance,
            Ok(_) => return unread("the check of the RPC endpoints has failed".to_owned()),
            Err(error) => return unread(error.to_string()),
        };
        let (checks, members) = tokio::join!(governance.checks(), timeout(NAMES_TIMEOUT, governance.members()));
        let mut notices = Self { members: members.ok().and_then(Result::ok).unwrap_or_default(), ..Self::default() };
        for check in checks {
            match check.result {
                nym_program::Verdict::Good => notices.last.push(Row::ok(check.name, check.detail)),
                nym_program::Verdict::Unknown => notices.last.push(Row::warning(check.name, check.detail)),
                _ => notices.first.push(Row::warning(check.name, check.detail)),
            }
        }
        notices
    }

    /// Puts the other rows between these, with its name beside each member that they complain of.
    pub(super) fn around(self, mut rows: Vec<Row>) -> Vec<Row> {
        for row in rows.iter_mut().filter(|row| row.verdict != Verdict::Ok) {
            for member in &self.members.0 {
                row.detail = row.detail.replace(&member.address, &member.to_string());
            }
        }
        self.first.into_iter().chain(rows).chain(self.last).collect()
    }
}
