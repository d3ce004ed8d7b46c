//! Figures as people read them.

use nym_governance::founding::SCALARS_OF_A_KEY;
use nym_network::ChainDetails;
use nyxd_client::dkg::contract::types::{Epoch, EpochState};

/// Base units of the mix denom in its display unit.
pub fn nym(units: impl Into<u128>) -> String {
    let chain = ChainDetails::nyx();
    nyxd_client::display_amount(units, &chain.mix_denom.base, &chain)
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
        assert_eq!([1_234_567_u128, 50_000, 0].map(nym), ["1.234567 nym", "0.05 nym", "0 nym"]);
        assert_eq!([1, 4].map(signers), ["1 signer", "4 signers"]);
    }
}
