//! The lists of nodes that clients route by (`docs/protocol/nym-api.md` §2.6): eight selections in three forms.

use std::collections::BTreeMap;
use std::sync::Arc;

use nym_api_requests::directory::{
    ListMetadata, ListStatus, NodeList, NodeListV1, NodeRole, Paged, SkimmedNode, UnpagedNodeList,
};
use nyxd_client::mixnet::contract::types::Interval;
use parking_lot::Mutex;

use super::Document;

/// What surrounds the nodes of a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Form {
    Unpaged,
    V1,
    V2,
}

/// Which nodes a list has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Selection {
    /// Those that are able to do something.
    All(Ability),
    /// Those of them that have any role in this epoch.
    Active(Ability),
}

/// What a node says that it can do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Ability {
    Any,
    Mix,
    Entry,
    Exit,
}

/// A list; without a selection, the empty one that says that there is nothing new.
type Name = (Form, Option<Selection>);

/// The lists of one snapshot. Most are never asked for, so each is encoded when it first is.
#[derive(Debug)]
pub(crate) struct Lists {
    nodes: Vec<SkimmedNode>,
    metadata: ListMetadata,
    interval: Interval,
    encoded: Mutex<BTreeMap<Name, Arc<Document>>>,
}

impl Lists {
    pub(super) fn new(nodes: Vec<SkimmedNode>, metadata: ListMetadata, interval: Interval) -> Self {
        Self { nodes, metadata, interval, encoded: Mutex::default() }
    }

    /// A list for somebody who has that of `known_epoch`, which is counted within its interval.
    pub(crate) fn get(&self, form: Form, selection: Selection, known_epoch: Option<u32>) -> Arc<Document> {
        let has_status = form != Form::Unpaged && selection != Selection::All(Ability::Any);
        let (selection, status) = if has_status && known_epoch == Some(self.interval.current_epoch_id()) {
            (None, Some(ListStatus::NoUpdates))
        } else {
            (Some(selection), has_status.then_some(ListStatus::Fresh(self.interval)))
        };
        let name = (form, selection);
        self.encoded.lock().entry(name).or_insert_with(|| Arc::new(self.encode(name, status))).clone()
    }

    fn encode(&self, (form, selection): Name, status: Option<ListStatus>) -> Document {
        let nodes = self.nodes.iter().filter(|node| selection.is_some_and(|selection| selection.has(node)));
        let (nodes, refreshed_at) = (nodes.cloned().collect(), self.metadata.refreshed_at);
        match form {
            Form::Unpaged => Document::new(&UnpagedNodeList { refreshed_at, nodes }),
            Form::V1 => Document::new(&NodeListV1 { status, refreshed_at, nodes: Paged::whole(nodes) }),
            Form::V2 => Document::new(&NodeList {
                metadata: ListMetadata { status, ..self.metadata },
                nodes: Paged::whole(nodes),
            }),
        }
    }
}

impl Selection {
    fn has(self, node: &SkimmedNode) -> bool {
        let can = node.supported_roles;
        match self {
            Self::Active(ability) => node.role != NodeRole::Inactive && Self::All(ability).has(node),
            Self::All(Ability::Any) => true,
            Self::All(Ability::Mix) => can.mixnode,
            Self::All(Ability::Entry) => can.entry,
            Self::All(Ability::Exit) => can.exit_nr && can.exit_ipr,
        }
    }
}
