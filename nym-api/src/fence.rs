//! Keeps a second copy of a signer from acting (`docs/protocol/signer-memory.md` §11). The signer is the process that answers at
//! the address on the chain.
//!
//! | At that address answers | A process that is | Becomes |
//! |---|---|---|
//! | This process | anything | active |
//! | Another process with this identity | anything | fenced |
//! | Nobody | starting | active |
//! | Nobody | active | fenced if its own address on the chain was replaced |
//! | Nobody | fenced | active after [`TAKEOVER_DELAY`] |

use std::sync::Arc;
use std::time::Duration;

use nym_api_requests::SignedMessage;
use nym_io::supervisor::idle;
use nym_server::health::Cause;
use nyxd_client::ClientError;
use nyxd_client::dkg::Dkg;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::time::Instant;
use url::Url;

use crate::QuorumKind;
use crate::memory::Memory;
use crate::shutdown::Shutdown;

/// How long a fenced process waits for the other one before it takes its place.
pub(crate) const TAKEOVER_DELAY: Duration = Duration::from_secs(600);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Standing {
    /// It has not looked yet. It answers requests, and sends no transaction.
    Starting,
    /// `is_announced`: the chain has shown this process's address.
    Active { is_announced: bool },
    /// `seen_at`: the last sign of the other process, since the start.
    Fenced { seen_at: Duration },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Responder {
    ThisProcess,
    OtherProcess,
    Nobody,
}

/// The answer of `/v1/ecash/process/{nonce}`.
#[derive(Clone, Debug, Serialize, Deserialize, utoipa::ToSchema)]
pub(crate) struct ProcessId {
    /// Drawn at random at each start.
    process: u64,
    /// That of the request.
    nonce: u64,
}

/// This process's standing.
#[derive(Debug)]
pub(crate) struct Fence {
    process: u64,
    standing: watch::Sender<Standing>,
}

/// Keeps the standing up to date.
#[derive(Debug)]
pub(crate) struct CopyCheck {
    memory: Arc<Memory>,
    own_address: Url,
    started: Instant,
    /// Held during a check, so that no older result replaces a newer one.
    turn: tokio::sync::Mutex<()>,
}

impl Standing {
    pub(crate) fn next(self, responder: Responder, is_own_address: bool, now: Duration) -> Self {
        let active = Self::Active { is_announced: is_own_address };
        match (responder, self) {
            (Responder::OtherProcess, _) => Self::Fenced { seen_at: now },
            (Responder::Nobody, Self::Active { is_announced: true }) if !is_own_address => {
                Self::Fenced { seen_at: now }
            }
            (Responder::Nobody, Self::Fenced { seen_at }) if now < seen_at + TAKEOVER_DELAY => self,
            _ => active,
        }
    }

    pub(crate) fn is_active(self) -> bool {
        matches!(self, Self::Active { .. })
    }
}

impl Fence {
    /// A process without a [`CopyCheck`] is always active.
    pub(crate) fn new(is_checked: bool) -> Self {
        let standing = if is_checked { Standing::Starting } else { Standing::Active { is_announced: false } };
        Self { process: rand::random::<u32>().into(), standing: watch::Sender::new(standing) }
    }

    pub(crate) fn process_id(&self, nonce: u64) -> ProcessId {
        ProcessId { process: self.process, nonce }
    }

    pub(crate) fn is_active(&self) -> bool {
        self.standing.borrow().is_active()
    }

    /// Returns once this process may send transactions.
    pub(crate) async fn active(&self) {
        let mut standing = self.standing.subscribe();
        let _open_while_self_lives = idle(standing.wait_for(|standing| standing.is_active())).await.is_ok();
    }
}

impl CopyCheck {
    pub(crate) fn new(memory: Arc<Memory>, own_address: Url) -> Self {
        Self { memory, own_address, started: Instant::now(), turn: tokio::sync::Mutex::default() }
    }

    pub(crate) fn fence(&self) -> &Fence {
        &self.memory.context.fence
    }

    pub(crate) async fn run(self: Arc<Self>, every: Duration, shutdown: Shutdown) {
        loop {
            let checked = self.check().await;
            if let Err(error) = &checked {
                tracing::debug!(%error, "cannot read this signer's address from the chain");
            }
            if !shutdown.sleep(if checked.is_ok() { every } else { every / 6 }).await {
                return;
            }
        }
    }

    /// Returns whether this process is active.
    pub(crate) async fn check(&self) -> Result<bool, ClientError> {
        let (_turn, context) = (self.turn.lock().await, &self.memory.context);
        let address = self.announced_address(&self.memory.chain.contracts.dkg).await?;
        let responder = self.responder(address.as_ref().unwrap_or(&self.own_address)).await;
        let before = *context.fence.standing.borrow();
        let next = before.next(responder, address.as_ref() == Some(&self.own_address), self.started.elapsed());
        if matches!(before, Standing::Fenced { .. }) && next.is_active() {
            self.memory.doubt_records().await;
        }
        context.health.set(Cause::SecondCopy, !next.is_active());
        context.fence.standing.send_replace(next);
        Ok(next.is_active())
    }

    /// The address on the chain, if it has to stay because this process does not answer at its own. A signer without one registers
    /// in any case: an address can be corrected later, but a ceremony cannot be joined later.
    pub(crate) async fn address_to_keep(&self) -> Result<Option<Url>, ClientError> {
        let (own, published) = (&self.own_address, self.announced_address(&self.memory.chain.contracts.dkg).await?);
        if published.as_ref() == Some(own) {
            return Ok(None);
        }
        let answers = self.responder(own).await == Responder::ThisProcess;
        // Behind NAT this machine may reach neither address. The setting then decides, unless it is from upstream's program, which
        // ignores it between ceremonies.
        let is_kept = match published.as_ref().filter(|_| !answers) {
            Some(_) if self.memory.kind == QuorumKind::Upstream => true,
            Some(published) => self.responder(published).await == Responder::ThisProcess,
            None => false,
        };
        let advice = "correct ecash_signer.announce_address, or let this machine reach it";
        match &published {
            Some(published) if answers => tracing::info!("replacing the address {published} on the chain by {own}"),
            Some(published) if is_kept => {
                tracing::warn!("this signer does not answer at {own}, so the chain keeps {published}: {advice}");
            }
            None if answers => {}
            _ => tracing::warn!("this signer publishes {own}, but does not answer there: {advice}"),
        }
        Ok(published.filter(|_| is_kept))
    }

    /// That of the current epoch. Until this signer has registered for a ceremony, it is that of the keys in service.
    async fn announced_address(&self, dkg: &Dkg<Arc<dyn nyxd_client::Ledger>>) -> Result<Option<Url>, ClientError> {
        let Some(account) = dkg.ledger().sender() else { return Ok(None) };
        let mut address = dkg.dealer(account).await?.details.map(|dealer| dealer.announce_address);
        if address.is_none()
            && let Some(keys) = dkg.key_generations().await?.in_service
        {
            address = dkg.verification_key(keys.epoch_id, account).await?.map(|share| share.announce_address);
        }
        Ok(address.and_then(|address| address.parse().ok()))
    }

    async fn responder(&self, address: &Url) -> Responder {
        let (context, nonce) = (&self.memory.context, u64::from(rand::random::<u32>()));
        let answer =
            context.peer(address).get_json::<SignedMessage<ProcessId>>(&format!("v1/ecash/process/{nonce}"), &[]).await;
        match answer
            .ok()
            .filter(|answer| answer.body.nonce == nonce && answer.is_signed_by(&context.identity.verifying_key()))
        {
            Some(answer) if answer.body.process == context.fence.process => Responder::ThisProcess,
            Some(_) => Responder::OtherProcess,
            None => Responder::Nobody,
        }
    }
}
