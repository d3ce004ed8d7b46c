//! Whether the owner of a server's folder can use the files in the server's table.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use nym_program::{Check, Verdict, quoted};

use crate::health::observe;
use crate::{Rule, Table};

/// The permissions that a rule calls for, and what they allow.
const NEEDS: [(Rule, u32, &str); 2] = [(Rule::Written, 0o6, "change"), (Rule::Saved, 0o4, "read")];

/// Finds what a start would not notice when root runs `doctor`, also in files that the settings put outside the folder.
pub fn check_files(folder: &Path, table: &Table) -> Check {
    let check = observe::files(folder);
    let (Verdict::Good, Ok(owner)) = (check.result, folder.metadata()) else { return check };
    for (rule, needed, action) in NEEDS {
        if let Some(file) = table.paths(rule).iter().find(|file| observe::lacks_permissions(&owner, file, needed)) {
            // This is no failure, because the server may run as root.
            let remedy = format!("if the server runs as that user, run `chown -RH {} {}`", owner.uid(), quoted(file));
            let detail = format!("the folder's owner cannot {action} {}: {remedy} as root", file.display());
            return Check::new(check.name, Verdict::Doubtful, detail);
        }
    }
    check
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
    #![allow(clippy::print_stderr, reason = "a skipped part says so")]

    use std::fs;
    use std::os::unix::fs::{PermissionsExt as _, chown};

    use super::*;
    use crate::Rules;

    const NOBODY: Option<u32> = Some(65534);

    #[test]
    fn the_owner_must_change_what_is_written_and_read_a_key_outside_the_folder() {
        let root = tempfile::tempdir().unwrap();
        let folder = root.path().join("server");
        let [database, notes, key] = [folder.join("db"), folder.join("notes"), root.path().join("key")];
        fs::create_dir(&folder).unwrap();
        for (file, mode) in [(&database, 0o644), (&notes, 0o644), (&key, 0o600)] {
            fs::write(file, "content").unwrap();
            fs::set_permissions(file, fs::Permissions::from_mode(mode)).unwrap();
        }
        let rows: [(&Path, Rules); 2] = [(&database, &[Rule::Written]), (&key, &[Rule::Saved])];
        let table = Table::new(&[]).with_part("", &folder, &rows);
        assert_eq!(check_files(&folder, &table).result, Verdict::Good);

        if chown(&folder, NOBODY, NOBODY).is_err() {
            return eprintln!("SKIPPED: only root can give a folder away");
        }
        for (file, action) in [(&database, "change"), (&key, "read")] {
            let check = check_files(&folder, &table);
            let words = format!("cannot {action} {}", file.display());
            assert!(check.result == Verdict::Doubtful && check.detail.contains(&words), "{check:?}");
            chown(file, NOBODY, NOBODY).unwrap();
        }
        assert_eq!(check_files(&folder, &table).result, Verdict::Good);
    }
}
