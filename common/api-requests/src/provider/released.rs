//! Refusals of signers that have no verdict route. Their only explanation is text, which is fixed since they are released.

use nym_ecash::SerialNumber;

use crate::ecash::UNKNOWN_TICKETS;
use crate::memory::base58;
use crate::payouts::{Delay, TicketVerdict, Unpayable};

const REASONS: [(&str, TicketVerdict); 6] = [
    (UNKNOWN_TICKETS, TicketVerdict::Unknown),
    ("without a coin-index proof", TicketVerdict::Never(Unpayable::NoCoinIndexProof)),
    ("of keys that were ended", TicketVerdict::Never(Unpayable::RevokedKey)),
    // The signer can vote for these once it is upgraded.
    ("spent before this signer", TicketVerdict::NotYet(Delay::Unconfirmed)),
    ("of a provider that has signed for no account", TicketVerdict::NotYet(Delay::NoPayee)),
    ("of a provider that has signed for another", TicketVerdict::NotYet(Delay::OtherPayee)),
];

pub(super) fn is_too_soon(refusal: &str) -> bool {
    refusal.starts_with("less than 24 hours have passed")
}

/// Reads `…; REASON: SERIAL, SERIAL; REASON: SERIAL`.
pub(super) fn named_tickets(refusal: &str) -> Vec<(TicketVerdict, Vec<SerialNumber>)> {
    let groups = refusal.split("; ").filter_map(|group| {
        let (reason, serials) = group.split_once(": ")?;
        let verdict = match reason.strip_prefix("claimed by proposal ") {
            Some(rest) => TicketVerdict::Claimed(rest.split_once(',')?.0.parse().ok()?),
            None => REASONS.iter().find(|(start, _)| reason.starts_with(start))?.1,
        };
        Some((verdict, serials.split(", ").filter_map(base58).collect()))
    });
    groups.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_released_signers_refusal_becomes_verdicts() {
        let [a, b, c, d] = [1, 2, 3, 4].map(|byte| bs58::encode([byte; 48]).into_string());
        let refusal = format!(
            "only without these tickets; not verified here, so present them first: {a}, {b}; of keys that were ended \
             before their time, so never paid: {c}; claimed by proposal 16, which can still pay for them: {d}; there \
             may be more"
        );
        let expected = [
            (TicketVerdict::Unknown, vec![[1; 48], [2; 48]]),
            (TicketVerdict::Never(Unpayable::RevokedKey), vec![[3; 48]]),
            (TicketVerdict::Claimed(16), vec![[4; 48]]),
        ];
        assert_eq!(named_tickets(&refusal), expected);
        let too_soon = "less than 24 hours have passed since the last batch: try again later";
        assert!(is_too_soon(too_soon) && named_tickets(too_soon).is_empty() && !is_too_soon(&refusal));
    }
}
