//! Figures as people read them.

use nym_governance::founding::SCALARS_OF_A_KEY;
use nyxd_client::dkg::contract::types::{Epoch, EpochState};

use crate::parameters::NYM;

/// Base units as NYM with two decimals.
pub fn nym(units: impl Into<u128>) -> String {
    let units = units.into();
    format!("{}.{:02} NYM", units / NYM, units % NYM * 100 / NYM)
}

/// `1 signer`, `4 signers`.
pub fn signers(count: usize) -> String {
    format!("{count} signer{}", if count == 1 { "" } else { "s" })
}

/// What a key generation of so many members waits for.
pub fn ceremony(epoch: &Epoch, members: usize) -> String {
    let (done, dealers) = (epoch.state_progress, epoch.state_progress.registered_dealers);
    match epoch.state {
        EpochState::PublicKeySubmission { .. } => format!("registered {dealers}/{members}"),
        EpochState::DealingExchange { .. } => {
            format!("dealings {}/{dealers}", done.submitted_dealings / SCALARS_OF_A_KEY)
        }
        EpochState::VerificationKeySubmission { .. } => format!("key shares {}/{dealers}", done.submitted_key_shares),
        EpochState::VerificationKeyValidation { .. } => "votes on the key shares".to_owned(),
        EpochState::VerificationKeyFinalization { .. } => format!("confirmed {}/{dealers}", done.verified_keys),
        EpochState::WaitingInitialisation | EpochState::InProgress => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_in_nym_and_one_signer_is_one() {
        assert_eq!([1_234_567_u128, 50_000, 0].map(nym), ["1.23 NYM", "0.05 NYM", "0.00 NYM"]);
        assert_eq!([1, 4].map(signers), ["1 signer", "4 signers"]);
    }
}
