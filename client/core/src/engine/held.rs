//! Reply blocks of anonymous senders, and the answers that wait for more of them (4.6).

use crate::config::ReplySurbs;
use nym_packets::{FragmentId, KeyRotation, KeyedReplyBlock, ReplyBlocks, SenderTag};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

/// Senders and their reply blocks that are kept, about 60 MB. Who has not written for longest is forgotten first.
const MOST_KEPT: usize = 1 << 17;
/// Between looks for requests that nobody answers.
const INSPECTION: Duration = Duration::from_secs(5);
/// Of a sender's last reply blocks so many are left for requests that have to be repeated.
const LEFT_FOR_REPETITIONS: usize = 2;

/// A reply block and when it may be used.
#[derive(Debug)]
pub(super) struct HeldBlock {
    pub(super) keyed: KeyedReplyBlock,
    /// The rotation of the nodes' keys that it was made for.
    pub(super) rotation: KeyRotation,
    received: Duration,
}

/// All that anonymous senders have given.
#[derive(Debug)]
pub(super) struct Held {
    settings: ReplySurbs,
    keys: CurrentKeys,
    /// In an order of their own, so that the same seed gives the same packets.
    senders: BTreeMap<SenderTag, Sender>,
    /// The same senders, those first who have not written for longest.
    by_age: BTreeSet<(Duration, SenderTag)>,
    blocks: usize,
    waiting: usize,
    inspection: Duration,
}

/// What has to be done about senders who stay silent.
#[derive(Debug, Default)]
pub(super) struct Inspection {
    pub(super) to_ask: Vec<SenderTag>,
    /// Parts of answers for which there will be no reply block.
    pub(super) given_up: Vec<FragmentId>,
}

/// Which keys the nodes use.
#[derive(Clone, Copy, Debug)]
struct CurrentKeys {
    rotation: KeyRotation,
    since: Duration,
    /// How long nodes keep earlier ones.
    epoch: Duration,
}

#[derive(Debug, Default)]
struct Sender {
    blocks: VecDeque<HeldBlock>,
    /// How many of them answers leave for requests.
    reserve: usize,
    waiting: VecDeque<FragmentId>,
    /// Blocks that were asked for and have not come.
    requested: usize,
    /// How often it was asked again without any coming.
    repeated: u32,
    /// It was answered: it may be again, so there should be blocks.
    answered: bool,
    /// When it has written.
    heard: Duration,
    /// When it has written or was asked.
    progress: Duration,
}

impl Held {
    pub(super) fn new(settings: ReplySurbs, rotation: KeyRotation, epoch: Duration, now: Duration) -> Self {
        Self {
            settings,
            keys: CurrentKeys { rotation, since: now, epoch },
            senders: BTreeMap::new(),
            by_age: BTreeSet::new(),
            blocks: 0,
            waiting: 0,
            inspection: now,
        }
    }

    /// Takes a sender's reply blocks. Returns parts of answers that cannot be sent because their recipient is forgotten.
    pub(super) fn add(&mut self, tag: SenderTag, blocks: ReplyBlocks, now: Duration) -> Vec<FragmentId> {
        let rotation = blocks.rotation();
        let blocks = blocks.into_blocks();
        if blocks.is_empty() {
            return Vec::new();
        }
        let sender = self.senders.entry(tag).or_default();
        self.by_age.remove(&(sender.heard, tag));
        self.by_age.insert((now, tag));
        (sender.heard, sender.progress, sender.repeated) = (now, now, 0);
        sender.requested = sender.requested.saturating_sub(blocks.len());
        let before = sender.blocks.len();
        let room = self.settings.maximum_reply_surb_storage_threshold.saturating_sub(before);
        let blocks = blocks.into_iter().take(room);
        sender.blocks.extend(blocks.map(|keyed| HeldBlock { keyed, rotation, received: now }));
        self.blocks += sender.blocks.len() - before;
        // Of a first question's blocks answers may use half at once, instead of waiting for more.
        let half = sender.blocks.len().div_ceil(2);
        sender.reserve = half.min(self.settings.minimum_reply_surb_storage_threshold);
        self.make_room()
    }

    /// Whether there is something to answer a sender with.
    pub(super) fn can_answer(&mut self, tag: SenderTag, now: Duration) -> bool {
        self.sender(tag, now).is_some_and(|sender| !sender.blocks.is_empty() || sender.requested > 0)
    }

    /// Has the parts of an answer wait for reply blocks.
    pub(super) fn queue(&mut self, tag: SenderTag, parts: Vec<FragmentId>, now: Duration) {
        if let Some(sender) = self.senders.get_mut(&tag) {
            sender.start_waiting(now);
            self.waiting += parts.len();
            sender.waiting.extend(parts);
        }
    }

    /// The same for a part that got lost. False if its recipient is forgotten.
    pub(super) fn queue_first(&mut self, tag: SenderTag, part: FragmentId, now: Duration) -> bool {
        let Some(sender) = self.senders.get_mut(&tag) else { return false };
        sender.start_waiting(now);
        sender.waiting.push_front(part);
        self.waiting += 1;
        true
    }

    /// A part that can leave, and the reply block for it. Parts that are not wanted any more are left out.
    pub(super) fn next_answer(
        &mut self,
        tag: SenderTag,
        now: Duration,
        is_wanted: impl Fn(FragmentId) -> bool,
    ) -> Option<(FragmentId, Box<HeldBlock>)> {
        self.sender(tag, now)?;
        let sender = self.senders.get_mut(&tag)?;
        while sender.waiting.front().is_some_and(|part| !is_wanted(*part)) {
            sender.waiting.pop_front();
            self.waiting -= 1;
        }
        if sender.blocks.len() <= sender.reserve {
            return None;
        }
        let part = sender.waiting.pop_front()?;
        self.waiting -= 1;
        let block = sender.blocks.pop_back()?;
        self.blocks -= 1;
        sender.answered = true;
        Some((part, Box::new(block)))
    }

    /// How many reply blocks to ask a sender for, and the one that the request takes.
    pub(super) fn next_request(&mut self, tag: SenderTag, now: Duration) -> Option<(u32, Box<HeldBlock>)> {
        self.sender(tag, now)?;
        let (keys, settings) = (self.keys, self.settings);
        let sender = self.senders.get_mut(&tag)?;
        if !sender.answered && sender.waiting.is_empty() {
            return None;
        }
        let good = sender.blocks.iter().filter(|block| keys.will_stay_good(block)).count() + sender.requested;
        let enough = (sender.waiting.len() + settings.minimum_reply_surb_storage_threshold)
            .min(settings.maximum_reply_surb_storage_threshold);
        if good >= enough || sender.requested > 0 && sender.blocks.len() <= LEFT_FOR_REPETITIONS {
            return None;
        }
        let block = sender.blocks.pop_back()?;
        self.blocks -= 1;
        let amount = sender.waiting.len().max(settings.minimum_reply_surb_request_size);
        let amount = amount.min(settings.maximum_reply_surb_request_size).max(1);
        sender.requested += amount;
        sender.progress = now;
        Some((u32::try_from(amount).unwrap_or(u32::MAX), Box::new(block)))
    }

    /// A reply block for a request that got lost.
    pub(super) fn take_block(&mut self, tag: SenderTag, now: Duration) -> Option<Box<HeldBlock>> {
        let block = self.sender(tag, now)?.blocks.pop_back()?;
        self.blocks -= 1;
        Some(Box::new(block))
    }

    /// Takes note of new keys. Returns the senders that may have to be asked for new reply blocks.
    pub(super) fn rotate(&mut self, rotation: KeyRotation, epoch: Duration, now: Duration) -> Vec<SenderTag> {
        self.keys = CurrentKeys { rotation, since: now, epoch };
        self.senders.iter().filter(|(_, sender)| sender.answered).map(|(tag, _)| *tag).collect()
    }

    /// Gives up all blocks, and returns those that are good until the keys change next.
    pub(super) fn take_lasting(&mut self, now: Duration) -> impl Iterator<Item = (SenderTag, HeldBlock)> + use<> {
        let keys = self.keys;
        let Self { senders, .. } = std::mem::replace(self, Self::new(self.settings, keys.rotation, keys.epoch, now));
        let all =
            senders.into_iter().flat_map(|(tag, sender)| sender.blocks.into_iter().map(move |block| (tag, block)));
        all.filter(move |(_, block)| block.rotation == keys.rotation && keys.open(block, now))
    }

    /// When to look for silent senders next.
    pub(super) fn next_inspection(&self) -> Option<Duration> {
        (self.waiting > 0).then_some(self.inspection)
    }

    /// Looks for silent senders, if it is time.
    pub(super) fn inspect(&mut self, now: Duration) -> Inspection {
        let mut result = Inspection::default();
        if self.next_inspection().is_none_or(|next| now < next) {
            return result;
        }
        self.inspection = now + INSPECTION;
        let settings = &self.settings;
        for (tag, sender) in self.senders.iter_mut().filter(|(_, sender)| !sender.waiting.is_empty()) {
            let silence = now.saturating_sub(sender.progress);
            if silence >= settings.maximum_reply_surb_drop_waiting_period {
                tracing::warn!(sender = %tag, "an answer is given up: its recipient sends no reply blocks for it");
                result.given_up.extend(sender.waiting.drain(..));
            } else if silence >= settings.maximum_reply_surb_rerequest_waiting_period
                && sender.repeated < settings.maximum_reply_surbs_rerequests
            {
                sender.repeated += 1;
                sender.requested = 0;
                result.to_ask.push(*tag);
            }
        }
        self.waiting -= result.given_up.len();
        result
    }

    /// A sender with those of its blocks that are still good.
    fn sender(&mut self, tag: SenderTag, now: Duration) -> Option<&mut Sender> {
        let sender = self.senders.get_mut(&tag)?;
        let before = sender.blocks.len();
        sender.blocks.retain(|block| self.keys.open(block, now));
        self.blocks -= before - sender.blocks.len();
        Some(sender)
    }

    fn make_room(&mut self) -> Vec<FragmentId> {
        let mut given_up = Vec::new();
        while self.blocks + self.senders.len() > MOST_KEPT
            && let Some((_, tag)) = self.by_age.pop_first()
        {
            if let Some(sender) = self.senders.remove(&tag) {
                self.blocks -= sender.blocks.len();
                self.waiting -= sender.waiting.len();
                given_up.extend(sender.waiting);
            }
        }
        given_up
    }
}

impl CurrentKeys {
    /// Whether nodes have the keys that a block was made for.
    fn open(self, block: &HeldBlock, now: Duration) -> bool {
        if self.will_stay_good(block) {
            // There are two kinds of rotations: this one may be the last but one.
            return self.since.saturating_sub(block.received) <= self.epoch || self.is_any(block);
        }
        now <= self.since + self.epoch
    }

    /// Whether a block is of this rotation, or of one that this client has not heard of yet.
    fn will_stay_good(self, block: &HeldBlock) -> bool {
        self.is_any(block) || block.rotation == self.rotation || block.received > self.since
    }

    fn is_any(self, block: &HeldBlock) -> bool {
        [self.rotation, block.rotation].contains(&KeyRotation::Unknown)
    }
}

impl Sender {
    fn start_waiting(&mut self, now: Duration) {
        if self.waiting.is_empty() {
            self.progress = now;
        }
    }
}
