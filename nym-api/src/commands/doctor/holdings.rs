//! Whether the signer has its key share and its records.

use std::path::PathBuf;

use nym_api::dkg::Store;
use nym_api::{QuorumKind, health};
use nym_api_requests::memory::MemoryStatus;
use nym_program::{Check, Verdict};
use nym_server::doctor::Checks;
use nym_server::health::Fact;

use super::Api;

/// The share in the folder, its copy in the share backup, and the record of its ceremony.
pub(super) async fn check_share(api: &Api, checks: &mut Checks) {
    let keys = match api.keys_in_service().await {
        Ok(Some(keys)) => keys,
        Ok(None) => return checks.unknown("share", "no key is in service"),
        Err(error) => return checks.unknown("share", format!("cannot read the key in service: {error}")),
    };
    let Some(own) = api.among(keys) else {
        return checks.doubtful("share", "the key in service has none for this signer: see `nym-api dkg status`");
    };
    let look = |file: PathBuf| {
        let is_held = health::holds_share(&api.config, &file, keys.epoch_id, own).map_err(|error| error.to_string());
        ShareFile { file, is_held }
    };
    let file = &api.config.ecash_signer.storage_paths.ecash_key_path;
    let folder = api.options.share_backup.folder.as_ref().filter(|folder| !folder.as_os_str().is_empty());
    let copy = folder.zip(file.file_name()).map(|(folder, name)| look(folder.join(name)));
    checks.extend(judge_share(look(file.clone()), copy, keys.epoch_id, api.kind == QuorumKind::Own));
    // Without it the signer sends no transaction to the DKG contract, not even a new address.
    if let Err(error) = Store::at(&api.config.dkg_folder()).record(keys.epoch_id) {
        checks.bad("dkg record", error);
    }
}

pub(super) async fn check_records(api: &Api, checks: &mut Checks) {
    if api.keys_in_service().await.ok().flatten().and_then(|keys| api.among(keys)).is_none() {
        return;
    }
    if api.process.report.is_none() {
        return checks.add(judge_records(None, None));
    }
    let (status, missing) =
        tokio::join!(api.ask::<MemoryStatus>("v1/ecash/memory"), api.metric("nym_api_memory_pages_missing"));
    checks.add(judge_records(status.map(|status| status.is_confirmed), missing));
}

struct ShareFile {
    file: PathBuf,
    is_held: Result<bool, String>,
}

fn judge_share(own: ShareFile, copy: Option<ShareFile>, epoch: u64, can_reshare: bool) -> [Check; 2] {
    let (is_held, has_copy) = (own.is_held == Ok(true), copy.as_ref().is_some_and(|copy| copy.is_held == Ok(true)));
    let mut share = match own.is_held {
        Ok(is_held) => Fact::Share { file: own.file.clone(), epoch, is_held }.judge(),
        Err(error) => Check::new("share", Verdict::Bad, error),
    };
    if share.cause.is_some() && !has_copy {
        let otherwise = if can_reshare {
            "keep the signer running and funded: it begins a resharing after two minutes, which gives it a new share"
        } else {
            "ask the DKG contract's admin for a resharing"
        };
        share.detail = format!(
            "{} is missing or lacks the share that the chain lists for DKG epoch {epoch}: use `nym-api restore` if a \
             backup has it, or else {otherwise}",
            own.file.display()
        );
    }
    let (result, detail) = match copy {
        None => (Verdict::Doubtful, "none is set, so a lost disk loses the share: pass --share-backup to `run`".into()),
        Some(ShareFile { file, .. }) if file.is_relative() => {
            let advice = "pass an absolute path as --share-backup to `run`";
            (Verdict::Doubtful, format!("{} depends on the working directory: {advice}", file.display()))
        }
        Some(ShareFile { file, is_held: Ok(true) }) => {
            (Verdict::Good, format!("{} holds the share of DKG epoch {epoch}", file.display()))
        }
        Some(ShareFile { file, is_held: Ok(false) }) => {
            let advice = if is_held {
                "the running signer copies it there, or logs why it cannot"
            } else {
                "it is copied there once a restore or a resharing has given the signer a share"
            };
            (Verdict::Doubtful, format!("{} lacks the share of DKG epoch {epoch}: {advice}", file.display()))
        }
        Some(ShareFile { is_held: Err(error), .. }) => (Verdict::Unknown, error),
    };
    [share, Check::new("share backup", result, detail)]
}

/// A database also counts as confirmed once the signer has noted that it is outdated. Only the metrics tell what it lacks.
fn judge_records(is_confirmed: Option<bool>, missing: Option<u64>) -> Check {
    let (result, detail) = match (is_confirmed, missing) {
        (None, _) => (Verdict::Unknown, "only the running signer knows whether its database is the latest"),
        (Some(false), _) => (
            Verdict::Doubtful,
            "it neither signs, accepts tickets nor votes until others have confirmed its database: check that it reaches them",
        ),
        (Some(true), None) => (
            Verdict::Unknown,
            "its metrics, which tell whether records are missing, do not answer: check base.metrics_address",
        ),
        (Some(true), Some(0)) => {
            (Verdict::Good, "it has compared its database with the other signers, and lacks no earlier deposits")
        }
        (Some(true), Some(_)) => (
            Verdict::Doubtful,
            "it lacks records of earlier deposits, and refuses those: after a restore, keep it running and funded, and it \
             begins a resharing after two minutes; after a key generation, check that it reaches the former signers",
        ),
    };
    Check::new("records", result, detail)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_confirmed_database_is_good_only_if_it_lacks_no_deposits() {
        for (missing, result) in [(Some(0), Verdict::Good), (Some(1), Verdict::Doubtful), (None, Verdict::Unknown)] {
            assert_eq!(judge_records(Some(true), missing).result, result, "{missing:?}");
        }
    }

    #[test]
    fn a_share_backup_is_good_only_at_an_absolute_path() {
        let file = |path: &str| ShareFile { file: path.into(), is_held: Ok(true) };
        for (copy, result) in [("/shares/coconut.pem", Verdict::Good), ("~/shares/coconut.pem", Verdict::Doubtful)] {
            assert_eq!(judge_share(file("/data/coconut.pem"), Some(file(copy)), 3, true)[1].result, result);
        }
    }

    #[test]
    fn the_share_backup_is_advised_only_if_it_has_the_share() {
        let file = |is_held| ShareFile { file: "/coconut.pem".into(), is_held: Ok(is_held) };
        for has_copy in [false, true] {
            let [share, backup] = judge_share(file(false), Some(file(has_copy)), 3, true);
            assert_eq!(share.result, Verdict::Bad);
            assert_eq!(share.detail.contains("share backup"), has_copy, "{share:?}");
            assert!([share, backup].iter().all(|check| check.detail.contains("resharing") != has_copy));
        }
    }
}
