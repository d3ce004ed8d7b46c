//! The names that nodes give themselves. Nobody has checked them, so each is shown in quotes after the node's ID.

use std::collections::BTreeMap;
use std::time::Duration;

use nym_mixnet_contract::types::NodeId;
use url::Url;

use super::listing::profiles;
use crate::Session;
use crate::output::{fit, shows_progress};
use crate::unused::GlobalOption;

/// Every list is complete without names.
const TIMEOUT: Duration = Duration::from_secs(2);
const MAX_CHARS: usize = 24;

#[derive(Debug, Default)]
pub(crate) struct NodeNames(BTreeMap<NodeId, String>);

impl NodeNames {
    /// For a command that otherwise asks only the chain. No further host learns of it, unless `--nym-api-url` names one.
    pub(crate) async fn read(session: &Session) -> Self {
        let Ok(network) = session.network_using(&[GlobalOption::NymApiUrl]) else { return Self::default() };
        let rpc = network.details.endpoints.first().map(|endpoint| &endpoint.nyxd_url);
        let is_named = session.network.overrides.nym_api_url.is_some();
        let apis = network.details.nym_apis().filter(|api| is_named || rpc.is_some_and(|rpc| rpc.host() == api.host()));
        Self::download(&Vec::from_iter(apis.cloned())).await
    }

    /// Empty if no nym-api answers in time, and for scripts: JSON has no names, and in a pipe they would shift the columns.
    pub(crate) async fn download(apis: &[Url]) -> Self {
        if fit::width().is_none() || !shows_progress() {
            return Self::default();
        }
        let found = tokio::time::timeout(TIMEOUT, profiles(apis)).await.ok().and_then(Result::ok).unwrap_or_default();
        Self(found.into_iter().filter_map(|(node_id, profile)| Some((node_id, profile.name?))).collect())
    }

    /// As [`label`].
    pub(crate) fn label(&self, node_id: NodeId) -> String {
        label(node_id, self.0.get(&node_id).map(String::as_str))
    }

    /// What follows the ID in a label.
    pub(crate) fn suffix(&self, node_id: NodeId) -> String {
        suffix(self.0.get(&node_id).map(String::as_str))
    }
}

/// `7 "My node"`, or `7` for a node without a name.
pub(crate) fn label(node_id: NodeId, name: Option<&str>) -> String {
    format!("{node_id}{}", suffix(name))
}

fn suffix(name: Option<&str>) -> String {
    let name = name.filter(|name| !name.trim().is_empty());
    name.map(|name| format!(" {}", nym_files::quote(&nym_files::shorten(name, MAX_CHARS)))).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::label;

    #[test]
    fn a_name_stays_inside_its_quotes() {
        assert_eq!([label(7, None), label(7, Some(" ")), label(7, Some("Zürich"))], ["7", "7", "7 \"Zürich\""]);
        assert_eq!(label(7, Some("a\", 8 \"b\n\u{1b}[2J")), r#"7 "a\", 8 \"b\n\u{1b}[2J""#);
        assert_eq!(label(7, Some(&"x".repeat(500))).chars().count(), 28);
    }
}
