//! The process's limit on open files. Each connection takes one.

use std::os::fd::AsRawFd as _;

use nym_program::{Check, Verdict};

use crate::health::Fact;

/// Files that connections leave for the databases, the keys and the server's own requests.
pub const RESERVE: usize = 256;
const MIN_CONNECTIONS: usize = 16;

/// Raises the soft limit to the hard one, and warns if that is below `needed`. It is for programs, not for libraries.
pub fn raise(needed: usize) {
    if let Err(error) = rlimit::increase_nofile_limit(u64::MAX) {
        tracing::warn!(%error, "cannot raise the limit on open files");
    }
    let check = check(needed);
    if check.result == Verdict::Doubtful {
        tracing::warn!("{}", check.detail);
    }
}

/// Compares the soft limit with what a server needs.
pub fn check(needed: usize) -> Check {
    Fact::OpenFiles { limit: limit(), needed }.judge()
}

/// What a running server observes. A connection that fails for want of a file says nothing about its other end.
pub fn observe(needed: usize) -> Fact {
    let error = std::os::unix::net::UnixDatagram::unbound().err().and_then(|error| error.raw_os_error());
    match error {
        Some(nix::libc::EMFILE | nix::libc::ENFILE) => Fact::NoFileLeft,
        _ => Fact::OpenFiles { limit: limit(), needed },
    }
}

/// The soft limit, if the system has one.
pub fn limit() -> Option<usize> {
    rlimit::Resource::NOFILE.get_soft().ok().map(|limit| limit.try_into().unwrap_or(usize::MAX))
}

/// As many of the `wanted` connections as fit beside the reserve.
pub fn max_connections(wanted: usize) -> usize {
    limit().map_or(wanted, |limit| fit(wanted, limit))
}

/// Whether a new connection has taken a file of the reserve. The system hands out the lowest free descriptor, so this also counts
/// the files of all other ports.
pub fn is_in_reserve(stream: &nym_io::net::TcpStream) -> bool {
    let descriptor = stream.as_system().and_then(|stream| usize::try_from(stream.as_raw_fd()).ok());
    descriptor.zip(limit()).is_some_and(|(descriptor, limit)| descriptor >= limit - RESERVE.min(limit / 2))
}

fn fit(wanted: usize, limit: usize) -> usize {
    wanted.min(limit.saturating_sub(RESERVE).max(MIN_CONNECTIONS))
}

#[cfg(test)]
mod tests {
    #[test]
    fn connections_leave_files_for_the_rest() {
        assert_eq!([100, 1024, 1 << 20, usize::MAX].map(|limit| super::fit(2048, limit)), [16, 768, 2048, 2048]);
    }
}
