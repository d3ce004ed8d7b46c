//! What this signer answers others (`docs/protocol/signer-memory.md` §5, §6): which deposits are used, and whether a ticket
//! was spent. Only signers are answered.

use ed25519_dalek::VerifyingKey;
use nym_api_requests::memory::{
    DepositPage, DepositsQuestion, TicketEntry, TicketsMemory, TicketsQuestion, payment_digest,
};
use nym_api_requests::quorum::Signer;
use nym_api_requests::{ErrorCode, SignedMessage};
use nym_ecash::SerialNumber;
use nyxd_client::MAX_CLOCK_SKEW;
use serde::Serialize;

use super::{Memory, PAGE, keys_changing};
use crate::error::{ApiError, ApiResult};

impl Memory {
    /// What this signer remembers of a page of deposits, signed. Only of keys that it does not sign with any more, unless
    /// a signer of the same keys has lost its memory.
    pub(crate) async fn deposit_memory(&self, question: SignedMessage<DepositsQuestion>) -> ApiResult<Vec<u8>> {
        let asked = &question.body;
        if asked.asked != self.context.identity_text() {
            return Err(ApiError::refused(ErrorCode::Malformed, "the request is addressed to another signer"));
        }
        let asker = self.require_signers_question(&question, &asked.identity, asked.time).await?;
        let _question = self.state.question_of(asker, PAGE)?;
        if self.context.in_service()?.epoch_id() < asked.in_service {
            self.keys.learn_signers().await;
        }
        let generation = self.context.in_service()?;
        if generation.epoch_id() <= asked.epoch_id && asked.epoch_id != asked.in_service {
            return Err(keys_changing());
        }
        self.confirm(&generation).await?;
        // What is being signed with earlier keys is stored by now, or never will be.
        self.storage.settle().await?;
        let deposits = self.storage.deposit_list(asked.epoch_id, asked.page).await?;
        let page = DepositPage {
            epoch_id: asked.epoch_id,
            in_service: generation.epoch_id(),
            time: self.context.now().await,
            number: asked.page,
            deposits,
        };
        let key = self.context.identity.clone();
        Ok(self.workers.run(move || page.sign(&key)).await?)
    }

    /// The payments and promised votes on record for several tickets.
    pub(crate) async fn tickets_memory(
        &self,
        question: SignedMessage<TicketsQuestion>,
    ) -> ApiResult<SignedMessage<TicketsMemory>> {
        let TicketsQuestion { identity, serial_numbers, time, .. } = &question.body;
        let asker = self.require_signers_question(&question, identity, *time).await?;
        let _question = self.state.question_of(asker, if serial_numbers.len() > 1 { PAGE } else { 1 })?;
        let tickets = self.entries(serial_numbers).await?;
        let memory = TicketsMemory::new(question.signature, self.complete_from().await?, tickets);
        Ok(SignedMessage::sign(memory, &self.context.identity))
    }

    async fn entries(&self, serials: &[SerialNumber]) -> ApiResult<Vec<TicketEntry>> {
        self.confirm(&*self.context.in_service()?).await?;
        // In this order: what others are asked about goes on record before it is forgotten here.
        let asked_about: Vec<_> = serials.iter().map(|serial| self.state.inquiries.payment(serial)).collect();
        let records = self.storage.recorded(serials).await?;
        let entries = serials.iter().zip(asked_about).map(|(serial, asked_about)| {
            let ticket = records.get(serial);
            let payment = ticket.map(|ticket| payment_digest(&ticket.pay_info)).or(asked_about);
            let payment = payment.map(|payment| bs58::encode(payment).into_string());
            TicketEntry::new(payment, ticket.and_then(|ticket| ticket.proposal))
        });
        Ok(entries.collect())
    }

    /// Refuses questions that are not a signer's own, of now; returns its identity key.
    async fn require_signers_question<T: Serialize + Sync>(
        &self,
        question: &SignedMessage<T>,
        identity: &str,
        time: i64,
    ) -> ApiResult<[u8; 32]> {
        let refused = |reason: &str| Err(ApiError::refused(ErrorCode::Malformed, reason));
        let mut key = [0; 32];
        if identity.len() > 64 || bs58::decode(identity).onto(&mut key).ok() != Some(32) {
            return refused("identity must be the base58 of an ed25519 key");
        }
        if self.context.now().await.abs_diff(time) > MAX_CLOCK_SKEW {
            return refused("the request's timestamp is too far from the current time: check the clock");
        }
        if !VerifyingKey::from_bytes(&key).is_ok_and(|key| question.is_signed_by(&key)) {
            return refused("the request is not signed by the identity that it names");
        }
        if !self.is_signer(&key) {
            self.keys.learn_signers().await;
        }
        if self.is_signer(&key) {
            Ok(key)
        } else {
            refused("this endpoint is for signers only, and the chain lists none with this identity")
        }
    }

    fn is_signer(&self, identity: &[u8; 32]) -> bool {
        let is_known = |signer: &Signer| signer.identity.as_ref() == Some(identity);
        self.context.generations.all().iter().any(|generation| generation.public.signers.iter().any(is_known))
    }
}
