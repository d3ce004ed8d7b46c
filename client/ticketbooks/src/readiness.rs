//! Whether enough signers would sign a request. A buyer asks before it pays.

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use nym_api_requests::KeyGeneration;
use nym_api_requests::issued::SignerStatusBody;
use nym_ecash::EcashDay;
use nyxd_client::Ledger;
use tokio::time::timeout;

use crate::{Apis, Buyer, Result, TicketbookError};

/// What [`TicketbookError::Unavailable`] names if too few are ready.
pub(crate) const READY_SIGNERS: &str = "readiness to sign";

impl<L: Ledger, A: Apis> Buyer<L, A> {
    /// Returns as soon as a threshold of them are ready.
    pub(crate) async fn require_ready_signers(&self, generation: &KeyGeneration, expiration: EcashDay) -> Result<()> {
        let mut answers = FuturesUnordered::new();
        for signer in &generation.signers {
            answers.push(async move {
                (signer, timeout(self.deadlines.answer, self.apis.signer_status(&signer.api)).await)
            });
        }
        let (mut ready, mut tried) = (0, Vec::new());
        while let Some((signer, answer)) = answers.next().await {
            let reason = match answer.unwrap_or_else(|_| Err(self.no_answer())) {
                Ok(status) => status.and_then(|status| objection(&status, generation.epoch_id, expiration)),
                Err(reason) => Some(reason),
            };
            match reason {
                Some(reason) => tried.push((nyxd_client::redacted(&signer.api), reason)),
                None => ready += 1,
            }
            if ready >= generation.threshold {
                return Ok(());
            }
        }
        Err(TicketbookError::Unavailable { what: READY_SIGNERS, epoch_id: generation.epoch_id, tried })
    }
}

/// A signer that names another epoch is no obstacle: a request makes it look at the chain.
fn objection(status: &SignerStatusBody, epoch_id: u64, expiration: EcashDay) -> Option<String> {
    let today = status.current_time.get(..10).and_then(|date| date.parse::<EcashDay>().ok());
    let is_on_sale =
        |today: EcashDay| today.default_expiration().is_ok_and(|last| (today..=last).contains(&expiration));
    if status.signer_disabled {
        Some("it reports that it does not sign".to_owned())
    } else if status.dkg_ecash_epoch_id == epoch_id && !status.has_signing_keys {
        Some("it has no key share".to_owned())
    } else {
        today
            .filter(|today| !is_on_sale(*today))
            .map(|today| format!("its date is {today}: its clock or yours is wrong"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signer_that_would_refuse_is_not_ready() {
        let expiration = "2026-11-30".parse().expect("it is a date");
        let objection = |date: &str, dkg_ecash_epoch_id, signer_disabled, has_signing_keys| {
            let current_time = format!("{date}T12:00:00Z");
            let status = SignerStatusBody {
                current_time,
                dkg_ecash_epoch_id,
                signer_disabled,
                is_ecash_signer: true,
                has_signing_keys,
            };
            objection(&status, 2, expiration).unwrap_or_default()
        };
        assert_eq!(objection("2026-11-24", 2, false, true), "");
        assert_eq!(
            objection("2026-11-30", 1, false, false),
            "",
            "it may have a share of the keys that it has not seen yet"
        );
        assert_eq!(objection("2026-11-24", 2, true, true), "it reports that it does not sign");
        assert_eq!(objection("2026-11-24", 2, false, false), "it has no key share");
        assert!(objection("2026-11-23", 2, false, true).starts_with("its date is 2026-11-23"));
        assert!(objection("2026-12-01", 2, false, true).starts_with("its date is 2026-12-01"));
    }
}
