//! The body that the chain's digest stands for, with the nodes' descriptions (`docs/protocol/topology.md` §3).
//!
//! It is text with one line per node. Its version is the hash of that text, so a reader checks lines that it cannot parse, too.

use std::collections::{BTreeMap, HashMap};
use std::io::{Read as _, Write as _};
use std::net::IpAddr;
use std::sync::Arc;

use cosmwasm_std::Binary;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use nym_api_requests::directory::AnnouncedNode;
use nym_contracts_common::Percent;
use nym_node_requests::SignedDescription;
use nyxd_client::RelayedProof;
use nyxd_client::mixnet::contract::directory::{self, Hash, decode_scores, encode_scores};
use nyxd_client::mixnet::contract::types::{NodeId, NymNode, RoleAssignment};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::UnsignedDetails;

/// Nodes that a body may have.
pub(crate) const MOST_NODES: usize = 20_000;
/// Bytes of a body, and of what it is downloaded as.
pub(crate) const LONGEST_BODY: usize = 64 << 20;

/// What the chain's digest covers.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Committed {
    pub(crate) bonds: BTreeMap<NodeId, NymNode>,
    pub(crate) roles: Vec<RoleAssignment>,
    pub(crate) scores: Vec<u8>,
}

/// A body that was parsed.
#[derive(Debug)]
pub(crate) struct Contents {
    pub(crate) committed: Committed,
    pub(crate) digest: Hash,
    pub(crate) list: List,
}

/// What one server says about the nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct List {
    pub(crate) announced: Vec<AnnouncedNode>,
    /// Of the nodes that sign only addresses and keys.
    pub(crate) unsigned: BTreeMap<NodeId, UnsignedDetails>,
}

/// A body as it is hashed and sent. Versions share the lines that they have in common.
#[derive(Clone, Debug)]
pub(crate) struct Body {
    pub(crate) hash: Hash,
    /// The same in hex.
    pub(crate) version: String,
    head: String,
    /// By ascending node id.
    lines: Vec<(NodeId, Arc<str>)>,
}

/// `latest`: the one file that changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Latest {
    pub(crate) version: String,
    pub(crate) epoch: u32,
    /// A block after which the chain had this body's digest.
    pub(crate) height: u64,
}

/// `proof`, at a gateway: a version, and the proof that the chain had its digest.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ProvedVersion {
    pub(crate) version: String,
    pub(crate) proof: RelayedProof,
}

#[derive(Serialize, Deserialize)]
struct Head {
    roles: Vec<RoleAssignment>,
    scores: Binary,
    /// The server's own scores, where the chain has none.
    hints: Binary,
}

#[derive(Serialize, Deserialize)]
struct Line<Said, Unsigned> {
    bond: NymNode,
    #[serde(skip_serializing_if = "Option::is_none")]
    answered_from: Option<IpAddr>,
    #[serde(skip_serializing_if = "Option::is_none")]
    said: Option<Said>,
    #[serde(skip_serializing_if = "Option::is_none")]
    unsigned: Option<Unsigned>,
}

impl Committed {
    pub(crate) fn digest(&self) -> Hash {
        directory::digest(&self.bonds, &self.roles, &self.scores)
    }
}

impl Body {
    pub(crate) fn new(
        committed: &Committed,
        announced: &[AnnouncedNode],
        unsigned: &BTreeMap<NodeId, UnsignedDetails>,
        previous: Option<&Self>,
    ) -> Self {
        let hinted = announced.iter().filter(|_| committed.scores.is_empty());
        let hints = hinted.map(|node| (node.node_id, node.performance.round_to_integer())).collect();
        let (roles, scores) = (committed.roles.clone(), committed.scores.as_slice().into());
        let head = json(&Head { roles, scores, hints: encode_scores(&hints).into() });
        let announced: HashMap<_, _> = announced.iter().map(|node| (node.node_id, node)).collect();
        let line = |(&node_id, bond): (&NodeId, &NymNode)| {
            let node = announced.get(&node_id);
            let (answered_from, said) = (node.and_then(|node| node.answered_from), node.map(|node| &node.said));
            let line = json(&Line { bond: bond.clone(), answered_from, said, unsigned: unsigned.get(&node_id) });
            let same = previous.and_then(|body| body.line(node_id)).filter(|known| ***known == *line);
            (node_id, same.cloned().unwrap_or_else(|| line.into()))
        };
        Self::of(head, committed.bonds.iter().map(line).collect())
    }

    /// The lines that `base` lacks, and the bare ids of the nodes that it has in excess. Without a base, the whole body.
    pub(crate) fn changes(&self, base: Option<&Self>) -> Vec<(NodeId, &str)> {
        let is_new = |(node_id, line): &&(NodeId, Arc<str>)| base.and_then(|base| base.line(*node_id)) != Some(line);
        let gone = base.into_iter().flat_map(|base| &base.lines).filter(|(node_id, _)| self.line(*node_id).is_none());
        let new = self.lines.iter().filter(is_new).map(|(node_id, line)| (*node_id, &**line));
        new.chain(gone.map(|(node_id, _)| (*node_id, ""))).collect()
    }

    /// The file that turns `base` into this body.
    pub(crate) fn compress(&self, base: Option<&Self>) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        let text = text(&self.head, self.changes(base).into_iter());
        encoder.write_all(text.as_bytes()).and_then(|()| encoder.finish()).expect("a vector takes all bytes")
    }

    /// Reads what [`Self::compress`] wrote; `None` if it is malformed or too long.
    pub(crate) fn decompress(file: &[u8], base: Option<&Self>) -> Option<Self> {
        let mut text = String::new();
        GzDecoder::new(file).take(LONGEST_BODY as u64).read_to_string(&mut text).ok()?;
        let mut lines: BTreeMap<_, _> = base.into_iter().flat_map(|base| base.lines.iter().cloned()).collect();
        let (head, changes) = text.split_once('\n')?;
        for change in changes.split_terminator('\n') {
            match change.split_once(' ')? {
                (node_id, "") => lines.remove(&node_id.parse().ok()?),
                (node_id, line) => lines.insert(node_id.parse().ok()?, line.into()),
            };
            if lines.len() > 2 * MOST_NODES {
                return None;
            }
        }
        let is_bounded =
            lines.len() <= MOST_NODES && lines.values().map(|line| line.len()).sum::<usize>() <= LONGEST_BODY;
        is_bounded.then(|| Self::of(head.to_owned(), lines.into_iter().collect()))
    }

    /// `None` if a bond or the first line is malformed. A description that cannot be parsed counts as missing.
    pub(crate) fn parse(&self) -> Option<Contents> {
        let Head { roles, scores, hints } = serde_json::from_str(&self.head).ok()?;
        let (hints, mut bonds, mut list) = (decode_scores(&hints), BTreeMap::new(), List::default());
        for (node_id, line) in &self.lines {
            let Ok(Line::<SignedDescription, UnsignedDetails> { bond, answered_from, said, unsigned }) =
                serde_json::from_str(line)
            else {
                bonds.insert(*node_id, serde_json::from_str::<Line<IgnoredAny, IgnoredAny>>(line).ok()?.bond);
                continue;
            };
            bonds.insert(*node_id, bond);
            let performance = percent(hints.get(node_id).copied().unwrap_or(100));
            list.unsigned.extend(unsigned.map(|unsigned| (*node_id, unsigned)));
            list.announced.extend(said.map(|said| AnnouncedNode {
                node_id: *node_id,
                said,
                answered_from,
                performance,
            }));
        }
        let committed = Committed { bonds, roles, scores: scores.into() };
        Some(Contents { digest: committed.digest(), committed, list })
    }

    /// In bytes, without the ids.
    pub(crate) fn length(&self) -> usize {
        self.head.len() + self.lines.iter().map(|(_, line)| line.len()).sum::<usize>()
    }

    pub(crate) fn node_count(&self) -> usize {
        self.lines.len()
    }

    fn of(head: String, lines: Vec<(NodeId, Arc<str>)>) -> Self {
        let whole = text(&head, lines.iter().map(|(node_id, line)| (*node_id, &**line)));
        let hash: Hash = Sha256::digest(whole).into();
        Self { hash, version: hex::encode(hash), head, lines }
    }

    fn line(&self, node_id: NodeId) -> Option<&Arc<str>> {
        self.lines.binary_search_by_key(&node_id, |(node_id, _)| *node_id).ok().map(|at| &self.lines[at].1)
    }
}

/// A score of a table.
pub(crate) fn percent(score: u8) -> Percent {
    Percent::from_percentage_value(score.into()).unwrap_or(Percent::hundred())
}

fn text<'a>(head: &str, lines: impl Iterator<Item = (NodeId, &'a str)>) -> String {
    lines.fold(format!("{head}\n"), |text, (node_id, line)| text + &node_id.to_string() + " " + line + "\n")
}

fn json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("it is a plain structure")
}
