//! The exit codes of all programs.

/// Why a program has failed, for scripts (`docs/programs.md`). The numbers are stable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Exit {
    /// A check does not hold, a service cannot start or go on, or whatever else has no number of its own.
    Other = 1,
    /// The arguments are wrong; nothing was done.
    Usage = 2,
    /// The network is not known, its description is incomplete, or the node belongs to another one; nothing was done.
    Network = 3,
    /// A mnemonic or key is missing or unusable; nothing was done.
    Secret = 4,
    /// The node does not answer, or not as expected; nothing was sent.
    Node = 5,
    /// The chain or a contract refused; nothing was paid.
    Refused = 6,
    /// The transaction failed in its block; its fee was paid.
    Failed = 7,
    /// It is not known whether the transaction will take effect.
    Unknown = 8,
    /// A file or value that was given cannot be used; nothing was sent.
    Input = 9,
    /// What was asked for is not there.
    NotFound = 10,
    /// What was recomputed differs from what was said or paid.
    Difference = 11,
    /// The Nym node is unbonding, and takes no more requests; nothing was sent.
    Leaving = 12,
    /// Some accounts of a set have failed. The result has each account's own code.
    Partly = 13,
    /// There are no rewards to claim yet; nothing was sent.
    NothingToClaim = 14,
}

impl Exit {
    /// The process's exit code.
    pub const fn number(self) -> u8 {
        self as u8
    }
}

impl From<Exit> for std::process::ExitCode {
    fn from(exit: Exit) -> Self {
        exit.number().into()
    }
}
