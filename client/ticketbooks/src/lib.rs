//! Ticketbooks of a client: buying them from the quorum, keeping them, spending their tickets.
//!
//! What it is: a store in one SQLite file ([`Store`]), purchases that survive any interruption ([`Buyer`]), payments that
//! no ticket enters twice ([`Store::pay`]), and the file formats in which ticketbooks travel. What it is not: the scheme
//! itself (`nym-ecash`), a provider's verification (`nym_ecash::verifier`), or anything that runs in the background.
//!
//! Time comes from the caller or the chain; the machine's clock only counts while the chain is behind it. Source: `docs/protocol/crypto.md` §2–§4, §6; `docs/protocol/nym-api.md` §3.2.
//!
//! ```no_run
//! use nym_ecash::{SecretKeyUser, TicketType};
//! use nym_ticketbooks::{Buyer, HttpApis, Store};
//! use nyxd_client::{SigningClient, dkg::Dkg, ecash::Ecash};
//!
//! # async fn example(ecash: Ecash<SigningClient>, dkg: Dkg<SigningClient>, apis: HttpApis, identity_seed: [u8; 32])
//! # -> Result<(), nym_ticketbooks::TicketbookError> {
//! # let (provider, now) = ([0; 32], 0);
//! let store = Store::open("credentials_database.db".as_ref()).await?;
//! let buyer = Buyer::new(store.clone(), ecash, dkg, apis);
//! let user = SecretKeyUser::from_seed(&identity_seed);
//! buyer.issue(&user, TicketType::V1MixnetEntry, &mut |step| println!("{step}")).await?;
//! buyer.skip_spent_tickets(nym_ecash::EcashDay::containing(now)?).await?;
//! let payments = store.pay(TicketType::V1MixnetEntry, 1, &provider, now).await?;
//! println!("{}", payments[0].data.to_base58());
//! # Ok(())
//! # }
//! ```

mod acquisition;
mod apis;
pub mod collection;
mod deposit;
mod encoded;
mod error;
mod exchange;
mod ordering;
mod owner;
mod payer;
mod paying;
mod pending;
mod progress;
mod proxy;
mod public_data;
mod purchase_key;
mod readiness;
mod spending;
mod spent;
pub mod store;

pub use acquisition::{Buyer, Deadlines, Recovered};
pub use apis::{Apis, HttpApis};
pub use encoded::Encoded;
pub use error::{Result, TicketbookError};
pub use exchange::{ALL_TICKETS, Include, Tickets};
pub use payer::{Answer, FEW_TICKETS, Fate, Occasion, Stock, Stop, is_renewal_due, ticket_limit};
pub use paying::{Payer, PaymentError, barred_gateways, check_tickets, is_check_due, is_listed};
pub use progress::Progress;
#[doc(hidden)]
pub use proxy::request_digest;
pub use proxy::{CredentialProxy, ProxyError};
pub use purchase_key::is_bought_by;
pub use spending::{TicketPayment, is_redated};
pub use spent::SpentCheck;
pub use store::Store;
