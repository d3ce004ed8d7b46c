//! Sphinx packets, with a note of each for pages that want to see them (`Trace` in `../src/page/options.ts`).

use std::cell::RefCell;
use std::rc::Rc;

use nym_client_core::engine::{Arrived, Content, PacketFormat, Result, Sphinx};
use nym_packets::{Hop, KeyedReplyBlock, OutgoingPacket, Recipient, ReplyBlock, ReplyKey, ReplyKeyDigest};
use rand_chacha::ChaCha20Rng;
use serde_json::{Value, json};

use crate::milliseconds;

pub struct Traced {
    pub sphinx: Sphinx,
    pub traces: Traces,
}

/// Clones are the same notes.
#[derive(Clone)]
pub struct Traces(Option<Rc<RefCell<Vec<Value>>>>);

impl Traces {
    pub fn new(are_wanted: bool) -> Self {
        Self(are_wanted.then(Rc::default))
    }

    pub fn take(&self) -> Vec<Value> {
        self.0.as_deref().map(RefCell::take).unwrap_or_default()
    }

    fn note(&self, trace: impl FnOnce() -> Value) {
        if let Some(traces) = &self.0 {
            traces.borrow_mut().push(trace());
        }
    }

    fn sent(&self, content: Content<'_>, route: &[Hop], ack: &[Hop]) {
        if let Content::Part(id, _) = content {
            self.note(
                || json!({ "kind": "sent", "packet": format!("{id:?}"), "route": hops(route), "ackRoute": hops(ack) }),
            );
        }
    }
}

impl PacketFormat for Traced {
    fn packet(
        &self,
        content: Content<'_>,
        ack_route: &[Hop],
        route: &[Hop],
        recipient: &Recipient,
        rng: &mut ChaCha20Rng,
    ) -> Result<OutgoingPacket> {
        self.traces.sent(content, route, ack_route);
        self.sphinx.packet(content, ack_route, route, recipient, rng)
    }

    fn answer(
        &self,
        content: Content<'_>,
        ack_route: &[Hop],
        reply_block: KeyedReplyBlock,
        rng: &mut ChaCha20Rng,
    ) -> Result<OutgoingPacket> {
        self.traces.sent(content, &[], ack_route);
        self.sphinx.answer(content, ack_route, reply_block, rng)
    }

    fn reply_blocks(&self, routes: &[Vec<Hop>], rng: &mut ChaCha20Rng) -> Result<Vec<ReplyBlock>> {
        self.sphinx.reply_blocks(routes, rng)
    }

    fn open(
        &self,
        delivered: &[u8],
        take_key: impl FnOnce(&ReplyKeyDigest) -> Option<ReplyKey>,
    ) -> Result<Option<Arrived>> {
        Ok(self.sphinx.open(delivered, take_key)?.inspect(|arrived| {
            self.traces.note(|| match arrived {
                Arrived::Ack(id) => json!({ "kind": "acknowledged", "packet": format!("{id:?}") }),
                Arrived::Part(_) => json!({ "kind": "received" }),
            });
        }))
    }
}

/// The last hop is told no delay.
fn hops(route: &[Hop]) -> Value {
    let hop = |(number, hop): (usize, &Hop)| {
        let delay = if number < route.len() { milliseconds(hop.delay) } else { 0.0 };
        json!({ "address": hop.address.to_string(), "delayMs": delay })
    };
    (1..).zip(route).map(hop).collect()
}
