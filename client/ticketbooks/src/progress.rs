//! What a purchase tells while it goes on.

use cosmwasm_std::Coin;
use nym_ecash::{EcashDay, TICKETBOOK_SIZE, TicketType};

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
    /// What is about to be paid for.
    Terms {
        /// What the tickets will pay for.
        ticket_type: TicketType,
        /// Ticketbooks.
        count: usize,
        /// Of one ticketbook, for instance `75000000unym`. `None` if a proxy's credit pays.
        price: Option<String>,
        /// What the tickets of one ticketbook are worth.
        bytes: u64,
        /// `None` for a deposit that is kept: its week begins when it is collected.
        last_day: Option<EcashDay>,
    },
    /// Nobody is contacted until the next step's secret time.
    Waiting {
        /// When the tickets can be spent, in Unix seconds.
        ready_by: i64,
    },
    /// The payment is being sent, to the chain or to signers.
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

impl Progress {
    pub(crate) fn terms(
        ticket_type: TicketType,
        count: usize,
        price: Option<&Coin>,
        last_day: Option<EcashDay>,
    ) -> Self {
        let bytes = TICKETBOOK_SIZE * ticket_type.bandwidth();
        Self::Terms { ticket_type, count, price: price.map(Coin::to_string), bytes, last_day }
    }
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
            Self::Terms { ticket_type, count, price, bytes, last_day } => {
                let price = price.as_deref().unwrap_or("one unit of credit");
                let end =
                    last_day.map_or("for a week from when it is needed".into(), |day| format!("through {day} (UTC)"));
                let gigabytes = bytes / 1_000_000_000;
                write!(
                    f,
                    "buying {count} × {ticket_type}: each ticketbook costs {price} and pays for {gigabytes} GB {end}"
                )
            }
            Self::Waiting { ready_by } => {
                write!(f, "waiting to hide the buyer: {}", crate::waiting::deadline(*ready_by))
            }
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
