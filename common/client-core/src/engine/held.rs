//! Reply blocks of anonymous senders, and the answers that wait for more of them (4.6).

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use nym_packets::{FragmentId, KeyRotation, KeyedReplyBlock, ReplyBlocks, SenderTag};

use super::lanes::Lanes;
use crate::TransmissionLane;
use crate::config::ReplySurbs;

/// Senders and their reply blocks that are kept, about 60 MB.
const MOST_KEPT: usize = 1 << 17;
/// Before anybody is forgotten for want of room, all are cut down to so many blocks.
const SMALLEST_SHARE: usize = 25;
/// Parts that wait for reply blocks, about 110 MB.
const MOST_WAITING: usize = 1 << 16;
/// For so many of a sender's waiting parts blocks are asked for at a time.
const MOST_ASKED_FOR: usize = 512;
/// Answers with no longer pauses between them belong to one download.
const PAUSE: Duration = Duration::from_secs(2);
/// Bytes of a reply block with its key, of what else its message says, and of a message in a regular packet.
const BLOCK_BYTES: usize = nym_packets::KeyedReplyBlock::USUAL_LEN;
const HEADER_BYTES: usize = 24;
const PACKET_BYTES: usize = 1604;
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
    /// Most blocks that are kept for a sender: fewer than the settings say while there are many senders.
    share: usize,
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
    waiting: Lanes<FragmentId>,
    /// Parts of answers since the last pause, and when the latest has left.
    streak: usize,
    served: Duration,
    /// Blocks that were asked for and have not come.
    requested: usize,
    /// How often it was asked again without any coming.
    repeated: usize,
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
            share: settings.maximum_reply_surb_storage_threshold,
            waiting: 0,
            inspection: now,
        }
    }

    /// Takes a sender's reply blocks. [`Self::make_room`] has to follow, once what waits for them is served.
    pub(super) fn add(&mut self, tag: SenderTag, blocks: ReplyBlocks, now: Duration) {
        let rotation = blocks.rotation();
        let blocks = blocks.into_blocks();
        if blocks.is_empty() {
            return;
        }
        let sender = self.senders.entry(tag).or_default();
        self.by_age.remove(&(sender.heard, tag));
        self.by_age.insert((now, tag));
        (sender.heard, sender.progress, sender.repeated) = (now, now, 0);
        sender.requested = sender.requested.saturating_sub(blocks.len());
        let before = sender.blocks.len();
        let room = self.share.saturating_add(sender.waiting.total()).saturating_sub(before);
        let blocks = blocks.into_iter().take(room);
        sender.blocks.extend(blocks.map(|keyed| HeldBlock { keyed, rotation, received: now }));
        self.blocks += sender.blocks.len() - before;
        // Of a first question's blocks answers may use half at once, instead of waiting for more.
        let half = sender.blocks.len().div_ceil(2);
        sender.reserve = half.min(self.settings.minimum_reply_surb_storage_threshold);
    }

    /// Whether there is something to answer a sender with, or that is still awaited: one whose line is down uses up its blocks
    /// with repeated requests, and is given up only with the answers that wait.
    pub(super) fn can_answer(&mut self, tag: SenderTag, now: Duration) -> bool {
        self.sender(tag, now)
            .is_some_and(|sender| !sender.blocks.is_empty() || sender.requested > 0 || !sender.waiting.is_empty())
    }

    /// Makes room for an answer to this sender. The parts that are returned are given up: those of a silent sender if there is
    /// one, and of whoever has most waiting. `None` if that is the sender itself.
    pub(super) fn admit(&mut self, tag: SenderTag, now: Duration) -> Option<Vec<FragmentId>> {
        let mut given_up = Vec::new();
        let patience = self.settings.maximum_reply_surb_rerequest_waiting_period;
        while self.waiting >= MOST_WAITING {
            let waiting = self.senders.iter_mut().filter(|(_, sender)| !sender.waiting.is_empty());
            let (worst, sender) = waiting
                .max_by_key(|(_, sender)| (now.saturating_sub(sender.heard) > patience, sender.waiting.total()))?;
            if *worst == tag && given_up.is_empty() {
                return None;
            }
            self.waiting -= sender.waiting.total();
            given_up.extend(sender.waiting.take_all());
        }
        Some(given_up)
    }

    /// Parts that wait for reply blocks.
    pub(super) fn waiting(&self) -> usize {
        self.waiting
    }

    pub(super) fn drop_lane(&mut self, tag: SenderTag, lane: TransmissionLane) {
        self.waiting -= self.senders.get_mut(&tag).map_or(0, |sender| sender.waiting.clear(lane));
    }

    /// Has the parts of an answer wait for reply blocks.
    pub(super) fn queue(&mut self, tag: SenderTag, lane: TransmissionLane, parts: Vec<FragmentId>, now: Duration) {
        if let Some(sender) = self.senders.get_mut(&tag) {
            sender.start_waiting(now);
            self.waiting += parts.len();
            parts.into_iter().for_each(|part| sender.waiting.push(lane, part));
        }
    }

    /// The same for a part that got lost. False if its recipient is forgotten.
    pub(super) fn queue_first(
        &mut self,
        tag: SenderTag,
        lane: TransmissionLane,
        part: FragmentId,
        now: Duration,
    ) -> bool {
        let Some(sender) = self.senders.get_mut(&tag) else { return false };
        sender.start_waiting(now);
        sender.waiting.push_first(lane, part);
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
        if sender.blocks.len() <= sender.reserve {
            return None;
        }
        let part =
            std::iter::from_fn(|| sender.waiting.pop()).inspect(|_| self.waiting -= 1).find(|part| is_wanted(*part))?;
        let block = sender.blocks.pop_back()?;
        self.blocks -= 1;
        (sender.answered, sender.streak, sender.served) = (true, sender.streak(now) + 1, now);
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
        // A download is asked ahead for, the further the longer it has lasted, so that its sender's schedule never idles.
        let ahead = (sender.streak(now) / 4).min(self.share / 2);
        let stock =
            settings.minimum_reply_surb_storage_threshold.saturating_add(settings.minimum_reply_surb_threshold_buffer);
        let needed = sender.waiting.total().min(MOST_ASKED_FOR) + ahead;
        let enough = needed + stock.min(self.share - ahead);
        if good >= enough || sender.requested > 0 && sender.blocks.len() <= LEFT_FOR_REPETITIONS {
            return None;
        }
        let block = sender.blocks.pop_back()?;
        self.blocks -= 1;
        let most = filling_packets(settings.maximum_reply_surb_request_size as usize);
        let amount = needed.max(settings.minimum_reply_surb_request_size as usize).min(most).max(1);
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
                tracing::warn!(sender = %tag, "dropped a reply: its recipient sent no reply blocks for it");
                result.given_up.extend(sender.waiting.take_all());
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

    /// Takes blocks from those who have most, and only then forgets who has not written for longest. Returns the parts that
    /// have waited for the latter.
    pub(super) fn make_room(&mut self) -> Vec<FragmentId> {
        if self.blocks < MOST_KEPT / 4 {
            self.share = self.settings.maximum_reply_surb_storage_threshold;
        }
        while self.blocks + self.senders.len() > MOST_KEPT && self.share > SMALLEST_SHARE {
            self.share = (self.share / 2).max(SMALLEST_SHARE);
            for sender in self.senders.values_mut() {
                self.blocks -= sender.blocks.drain(..sender.blocks.len().saturating_sub(self.share)).count();
                sender.blocks.shrink_to_fit();
                sender.reserve = sender.reserve.min(self.share / 2);
            }
        }
        let mut given_up = Vec::new();
        while self.blocks + self.senders.len() > MOST_KEPT
            && let Some((_, tag)) = self.by_age.pop_first()
        {
            if let Some(mut sender) = self.senders.remove(&tag) {
                self.blocks -= sender.blocks.len();
                self.waiting -= sender.waiting.total();
                given_up.extend(sender.waiting.take_all());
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

/// The most blocks up to `most` that leave no room for another in the last packet of their message.
fn filling_packets(most: usize) -> usize {
    let packets =
        |blocks: usize| blocks.saturating_mul(BLOCK_BYTES).saturating_add(HEADER_BYTES).div_ceil(PACKET_BYTES);
    (1..=most).rev().take(4).find(|blocks| packets(blocks.saturating_add(1)) > packets(*blocks)).unwrap_or(most)
}

impl Sender {
    fn streak(&self, now: Duration) -> usize {
        if now.saturating_sub(self.served) > PAUSE { 0 } else { self.streak }
    }

    fn start_waiting(&mut self, now: Duration) {
        if self.waiting.is_empty() {
            self.progress = now;
        }
    }
}
