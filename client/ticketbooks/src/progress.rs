//! What a purchase tells while it goes on.

use nym_ecash::TicketType;

/// The progress of a purchase.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Progress {
    /// An interrupted purchase is taken up again.
    Resuming {
        /// What its tickets will pay for.
        ticket_type: TicketType,
        /// Its deposit, where one is known.
        deposit_id: Option<u32>,
    },
    /// The quorum's public signatures and key for the ticketbook are at hand and verified.
    PublicDataReady {
        /// The key generation.
        epoch_id: u64,
    },
    /// The deposit is being sent.
    Depositing {
        /// The price in words, for instance `75000000unym`.
        price: String,
    },
    /// The deposit is made.
    Deposited {
        /// Its number.
        deposit_id: u32,
    },
    /// A signer's share was verified.
    Share {
        /// The signer's account.
        signer: String,
        /// Verified shares so far.
        have: usize,
        /// Signers in all.
        of: usize,
        /// Shares needed.
        need: usize,
    },
    /// A signer gave no usable share.
    Refused {
        /// The signer's account.
        signer: String,
        /// Why not.
        reason: String,
    },
    /// The quorum has other keys than when the shares were asked for; they are asked for again.
    NewKeys {
        /// The new generation.
        epoch_id: u64,
    },
    /// The ticketbook is in the store.
    Issued {
        /// Its key generation.
        epoch_id: u64,
    },
}

impl std::fmt::Display for Progress {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Resuming { ticket_type, deposit_id: Some(deposit_id) } => {
                write!(f, "resuming the {ticket_type} ticketbook of deposit {deposit_id}")
            }
            Self::Resuming { ticket_type, deposit_id: None } => {
                write!(f, "resuming an interrupted purchase of a {ticket_type} ticketbook")
            }
            Self::PublicDataReady { epoch_id } => write!(f, "public signatures of epoch {epoch_id} are verified"),
            Self::Depositing { price } => write!(f, "depositing {price}"),
            Self::Deposited { deposit_id } => write!(f, "deposit {deposit_id} is made"),
            Self::Share { signer, have, of, need } => write!(f, "{have}/{of} shares, need {need} ({signer})"),
            Self::Refused { signer, reason } => write!(f, "no share from {signer}: {reason}"),
            Self::NewKeys { epoch_id } => {
                write!(f, "the quorum's keys are now those of epoch {epoch_id}: asking again")
            }
            Self::Issued { epoch_id } => write!(f, "the ticketbook is issued with the keys of epoch {epoch_id}"),
        }
    }
}
