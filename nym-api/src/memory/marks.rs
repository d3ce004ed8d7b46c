//! Comparing marks with the other signers, which shows an outdated database (`docs/protocol/signer-memory.md` §5). [`Trust`] decides.

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use nym_api_requests::SignedMessage;
use nym_api_requests::memory::{MemoryMark, MemoryStatus};

use super::trust::{Event, Trust};
use super::{Memory, day_of, incomplete};
use crate::error::ApiResult;
use crate::keys::Generation;
use crate::storage::GenerationMemory;

impl Memory {
    /// This signer's mark, and those it heard of others.
    pub(crate) async fn status(&self) -> ApiResult<MemoryStatus> {
        let trust = self.state.trust();
        let records = trust.mark(self.storage.records().await?);
        let mark = MemoryMark { identity: self.context.identity_text(), records };
        let heard = self.storage.heard(&self.context.known_signers()).await?;
        Ok(MemoryStatus {
            own: SignedMessage::sign(mark, &self.context.identity),
            heard: heard.iter().filter_map(|message| serde_json::from_slice(message.as_bytes()).ok()).collect(),
            is_confirmed: trust.is_confirmed(),
        })
    }

    /// Has the others confirm this database again, as after a start.
    pub(crate) async fn doubt_records(&self) {
        let records = self.storage.records().await.unwrap_or_default();
        self.state.note(Event::Resumed { records, uptime: self.state.started.elapsed() });
    }

    /// Makes sure that nothing of this signer's was lost: others remember how much it had recorded.
    pub(crate) async fn confirm(&self, generation: &Generation) -> ApiResult<()> {
        if self.state.trust().is_confirmed() {
            return Ok(());
        }
        let _turn = self.state.confirming.lock().await;
        if self.state.trust().is_confirmed() {
            return Ok(());
        }
        let needed = self.confirming(generation);
        let heard = self.listen(generation, needed).await?;
        if self.state.trust().is_confirmed() {
            return Ok(());
        }
        Err(incomplete(format!(
            "this signer has restarted, and too few other signers ({heard} of {needed}) have confirmed that its database \
             is up to date: try again when they are reachable"
        )))
    }

    /// How many others have to be heard before this signer's database counts as the latest: one of them tells the truth.
    fn confirming(&self, generation: &Generation) -> usize {
        let others = generation.public.signers.iter().filter(|signer| !self.context.is_this(signer)).count();
        if self.kind.shares_records() { self.witnesses(&generation.public).honest.min(others) } else { 0 }
    }

    /// Hears from others how much they have recorded, and how much they heard of this signer. Ends with `enough` answers;
    /// returns their number.
    pub(super) async fn listen(&self, generation: &Generation, enough: usize) -> ApiResult<usize> {
        let own = generation.own.as_ref().and_then(|own| generation.public.signer(own.index)?.identity);
        let own = own.unwrap_or_else(|| self.context.identity.verifying_key().to_bytes());
        let needed = self.confirming(generation);
        self.act_on(Event::Asking { needed, clock: self.context.now().await }, generation).await?;
        let mut asked = FuturesUnordered::new();
        for signer in generation.public.signers.iter().filter(|signer| !self.context.is_this(signer)) {
            asked.push(async move { (signer, self.context.peer(&signer.api).memory().await) });
        }
        let mut answers = 0;
        while answers < enough {
            let Some((signer, answer)) = asked.next().await else { break };
            let status = match answer {
                Ok(status) => status,
                Err(error) => {
                    tracing::debug!(index = signer.index, %error, "cannot fetch a signer's record count");
                    continue;
                }
            };
            answers += 1;
            if let Some(identity) = signer.identity
                && is_of(&status.own, &identity)
            {
                let message = serde_json::to_string(&status.own).unwrap_or_default();
                let MemoryMark { identity, records } = status.own.body;
                if let Err(error) = self.storage.hear(identity, records, message).await {
                    tracing::debug!(%error, "cannot store a signer's record count");
                }
            }
            let heard = Event::Heard {
                mark: status.heard.iter().find(|mark| is_of(mark, &own)).map_or(0, |mark| mark.body.records),
                records: self.storage.records().await?,
                clock: self.context.now().await,
                uptime: self.state.started.elapsed(),
            };
            self.act_on(heard, generation).await?;
        }
        self.state.note(Event::Polled { answers, needed });
        Ok(answers)
    }

    /// Notes an event, and stores the loss if the database is outdated then. After an error it stays outdated.
    async fn act_on(&self, event: Event, generation: &Generation) -> ApiResult<()> {
        let Trust::Outdated(doubt) = self.state.note(event) else { return Ok(()) };
        let clock = self.context.now().await;
        let bounds = self.time_bounds().await?;
        let now = bounds.latest();
        self.state.note(Event::Dated(now));
        // An earlier block can lack deposits and proposals of the lost records, which would then pass for new ones.
        let doubted_for = self.state.started.elapsed().saturating_sub(doubt.since);
        if bounds.earliest() < clock.saturating_sub_unsigned(doubted_for.as_secs()) {
            let reason = "this signer was restored, and waits for a block that is later than its start: try again in a \
                          minute; if this lasts, its chain node is behind or its clock is ahead";
            return Err(incomplete(reason.into()));
        }
        let outlook = self.chain.outlook().await?;
        // The keys on this disk may be old as well: it may have signed with later ones.
        let epoch_id = outlook.in_service.unwrap_or(generation.epoch_id());
        let memory = GenerationMemory { epoch_id, first_deposit: outlook.next_deposit, lost_at: Some(now) };
        let identity = self.context.identity.verifying_key().to_bytes();
        self.forget_earlier_proposals().await;
        self.begin_voting(epoch_id).await;
        self.storage.lose_memory(memory, doubt.mark, day_of(now)?, identity).await?;
        self.state.note(Event::Stored(now));
        tracing::error!(
            records = doubt.mark,
            first_deposit = memory.first_deposit,
            "this database is older than the state last reported to other signers, or belongs to another identity: it \
             was restored from a backup, or the disk was lost. Tickets and payouts that it may have forgotten are \
             checked with the other signers. Earlier deposits are served again after the next key generation, which this \
             signer begins by itself, or else after eight days"
        );
        Ok(())
    }
}

/// Whether a mark is that of the owner of an identity key.
fn is_of(mark: &SignedMessage<MemoryMark>, identity: &[u8; 32]) -> bool {
    mark.body.identity == bs58::encode(identity).into_string()
        && ed25519_dalek::VerifyingKey::from_bytes(identity).is_ok_and(|key| mark.is_signed_by(&key))
}
