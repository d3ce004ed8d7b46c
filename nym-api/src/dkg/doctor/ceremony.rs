//! Whether a key generation is running, and whether this signer can receive a share in it.

use nym_dkg_contract::types::EpochState;
use nym_program::{Check, Verdict};
use nyxd_client::AccountId;
use nyxd_client::dkg::Dkg;

use crate::Config;
use crate::dkg::{CeremonyError, Store};
use crate::keys::Generations;

/// How far this signer has come in the running key generation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Progress {
    NotRegistered,
    /// It has the key with which it has registered, or already its share.
    TakesPart,
    LacksKey,
    /// It has combined the dealings, and got no share from them.
    LacksShare,
}

/// The `doctor` line about the running key generation.
///
/// # Errors
/// The chain or the signer's records cannot be read.
pub async fn check_ceremony(config: &Config, dkg: &Dkg, account: &AccountId) -> Result<Check, CeremonyError> {
    let epoch = dkg.current_epoch().await?;
    if epoch.state.resharing().is_none() {
        return Ok(Check::new("ceremony", Verdict::Good, "no key generation is running"));
    }
    let progress = match dkg.dealer(account).await?.details {
        Some(dealer) => progress(config, epoch.epoch_id, &dealer.bte_public_key_with_proof)?,
        None => Progress::NotRegistered,
    };
    let is_open = matches!(epoch.state, EpochState::PublicKeySubmission { .. });
    let (result, advice) = match progress {
        Progress::TakesPart => (Verdict::Doubtful, "keep this signer running until it ends".to_owned()),
        Progress::NotRegistered if is_open => {
            (Verdict::Doubtful, "this signer has yet to register, so keep it running and funded".to_owned())
        }
        Progress::NotRegistered => {
            (Verdict::Doubtful, "this signer has missed the registration, so it needs another resharing".to_owned())
        }
        Progress::LacksKey => {
            let folder = config.dkg_folder().join(format!("epoch-{}", epoch.epoch_id));
            let advice = format!(
                "this signer cannot receive a share, because {} lacks the key that it has registered; restore that \
                 folder and restart, or it needs another resharing",
                folder.display()
            );
            (Verdict::Bad, advice)
        }
        Progress::LacksShare => (
            Verdict::Bad,
            "this signer has received no share, so it needs another resharing; its log says why".to_owned(),
        ),
    };
    Ok(Check::new("ceremony", result, format_args!("DKG epoch {} is at the {}: {advice}", epoch.epoch_id, epoch.state)))
}

/// The running signer stores its share before it records the outcome and wipes its key, so the share is read last.
fn progress(config: &Config, epoch: u64, registered: &str) -> Result<Progress, CeremonyError> {
    let store = Store::at(&config.dkg_folder());
    let is_registered_key = store.encryption_key(epoch)?.is_some_and(|key| key.to_base58() == registered);
    let can_decrypt = is_registered_key && store.decryption_key(epoch)?.is_some();
    let has_concluded = store.record(epoch)?.keys().is_some();
    let shares = Generations::open(&config.ecash_signer.storage_paths.ecash_key_path, &config.generations_file())?;
    Ok(if shares.secret(epoch).is_some() {
        Progress::TakesPart
    } else if has_concluded {
        Progress::LacksShare
    } else if can_decrypt {
        Progress::TakesPart
    } else {
        Progress::LacksKey
    })
}
