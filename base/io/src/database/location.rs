//! Where SQLite's files lie.

use std::path::Path;

use sqlx::sqlite::SqliteConnectOptions;

/// The types that Linux reports for file systems whose locks and shared memory may not reach other hosts.
const NETWORK_FILE_SYSTEMS: [(u32, &str); 6] = [
    (0x6969, "NFS"),
    (0xFF53_4D42, "SMB"),
    (0xFE53_4D42, "SMB"),
    (0x00C3_6400, "CephFS"),
    (0x0102_1997, "9P"),
    (0x6B41_4653, "AFS"),
];

/// The options of a server's connection to `file`. Opening it writes nothing, and its temporary files lie beside `file`.
pub fn server_options(file: &Path) -> SqliteConnectOptions {
    let (name, value) = temporary_files_pragma(file);
    SqliteConnectOptions::new().filename(file).pragma(name, value)
}

/// The pragma, with its value, that puts SQLite's temporary files beside `file`, which has to exist. A server may have no other
/// writable folder, and its large sorts and transactions would need too much memory.
///
/// SQLite has one such folder for the whole process. It uses the system's if that one is removed later. The files have no names.
pub fn temporary_files_pragma(file: &Path) -> (&'static str, String) {
    let file = file.canonicalize().unwrap_or_default();
    match file.parent().filter(|folder| is_writable(folder)).and_then(Path::to_str) {
        Some(folder) => ("temp_store_directory", format!("'{}'", folder.replace('\'', "''"))),
        // SQLite would refuse such a folder, although the file can be read.
        None => ("temp_store", "DEFAULT".to_owned()),
    }
}

/// Logs a warning if `file` lies on a network file system. That is no error, because one host alone can often use it.
pub fn warn_of_network_file_system(file: &Path) {
    let kind = file_system(file);
    if let Some((_, name)) = NETWORK_FILE_SYSTEMS.iter().find(|(number, _)| kind == Some(*number)) {
        tracing::warn!("{} is on {name}, where SQLite can corrupt it: move it to a local disk", file.display());
    }
}

#[cfg(target_os = "linux")]
fn file_system(file: &Path) -> Option<u32> {
    // The field's width and sign depend on the platform.
    u32::try_from(i128::from(rustix::fs::statfs(file).ok()?.f_type) & i128::from(u32::MAX)).ok()
}

#[cfg(not(target_os = "linux"))]
fn file_system(_: &Path) -> Option<u32> {
    None
}

#[cfg(unix)]
fn is_writable(folder: &Path) -> bool {
    use rustix::fs::Access;

    rustix::fs::access(folder, Access::READ_OK | Access::WRITE_OK).is_ok()
}

#[cfg(not(unix))]
fn is_writable(folder: &Path) -> bool {
    folder.metadata().is_ok_and(|found| !found.permissions().readonly())
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use std::fs;

    use sqlx::ConnectOptions as _;

    use super::*;

    #[tokio::test]
    async fn temporary_files_lie_beside_the_database_and_have_no_names() {
        let folder = tempfile::tempdir().unwrap();
        let data = folder.path().canonicalize().unwrap().join("the operator's; data");
        fs::create_dir(&data).unwrap();
        fs::write(data.join("db.sqlite"), "").unwrap();
        let mut connection = server_options(&data.join("db.sqlite")).connect().await.unwrap();
        let beyond_the_cache = "CREATE TEMP TABLE large AS SELECT zeroblob(10000000)";
        sqlx::query(beyond_the_cache).execute(&mut connection).await.unwrap();

        let open = fs::read_dir("/proc/self/fd").unwrap().filter_map(|entry| fs::read_link(entry.ok()?.path()).ok());
        let unnamed: Vec<_> = open.filter(|file| file.to_string_lossy().ends_with(" (deleted)")).collect();
        assert!(unnamed.iter().any(|file| file.parent() == Some(&data)), "{unnamed:?}");
        assert_eq!(fs::read_dir(&data).unwrap().count(), 1);
        assert_eq!(fs::read(data.join("db.sqlite")).unwrap(), b"");
    }

    #[test]
    fn the_type_of_a_file_system_is_the_kernels() {
        const PROC: u32 = 0x9FA0;
        assert_eq!(file_system(Path::new("/proc/version")), Some(PROC));
    }
}
