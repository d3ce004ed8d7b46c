//! Ticketbooks of a client: buying them from the quorum, keeping them, spending their tickets.
//!
//! A [`Wallet`] is a client's entry. It has a store in one SQLite file ([`Store`]), a [`Clock`], and a [`Buyer`], whose purchases
//! survive any interruption. A [`Payer`] pays one gateway from it. The scheme itself is in `nym-ecash`. Nothing here runs in the
//! background: a running client calls [`Buyer::advance`].
//! Source: `docs/protocol/crypto.md` §2–§4, §6; `docs/protocol/nym-api.md` §3.2.
//!
//! ```no_run
//! use nym_ecash::{SecretKeyUser, TicketType};
//! use nym_ticketbooks::{Answer, Payer, PaymentError, Store, Wallet};
//! use nyxd_client::{AccountKey, SigningClient};
//!
//! # async fn example(network: nym_network::Network, route: nym_net::Route, key: AccountKey, user: SecretKeyUser)
//! # -> Result<(), PaymentError> {
//! # let [gateway, client] = [[0; 32]; 2];
//! let wallet = Wallet::new(Store::open("credentials_database.db".as_ref()).await?, network, &route);
//! let chain = wallet.chain().map_err(nym_ticketbooks::TicketbookError::from)?;
//! let buyer = wallet.buyer_on(SigningClient::new(chain, key))?;
//! buyer.issue_with_new_key(&user, TicketType::V1MixnetEntry, &mut |step| println!("{step}")).await?;
//!
//! let mut payer = Payer::new(TicketType::V1MixnetEntry, gateway, client);
//! payer.prepare(&wallet, true).await?;
//! println!("{}", payer.payment(&wallet).await?.to_base58());
//! payer.settle(&wallet, Answer::Accepted).await?;
//! # Ok(())
//! # }
//! ```

mod acquisition;
mod apis;
mod clock;
pub mod collection;
mod deposit;
mod encoded;
mod error;
mod exchange;
mod holding;
mod ordering;
mod owner;
mod payer;
mod paying;
mod payment;
mod pending;
mod progress;
mod proof;
mod proxy;
mod public_data;
mod purchase_key;
mod readiness;
mod renewal;
mod schedule;
mod spending;
mod spent;
mod steps;
pub mod store;
mod transfer;
mod types;
mod waiting;
mod wallet;

pub use acquisition::{Buyer, Deadlines, Recovered};
pub use apis::{Apis, HttpApis};
pub use clock::Clock;
pub use encoded::Encoded;
pub use error::{Result, TicketbookError};
pub use exchange::{ALL_TICKETS, Include, Tickets};
pub use holding::Wait;
pub use payer::{Answer, Fate, Stock, Stop, ticket_limit};
pub use paying::{Payer, PaymentError};
pub use pending::has_no_number;
pub use progress::Progress;
#[doc(hidden)]
pub use proxy::request_digest;
pub use proxy::{CredentialProxy, ProxyError};
pub use purchase_key::is_bought_by;
pub use renewal::{FEW_TICKETS, Renewal};
pub use schedule::Schedule;
pub use spending::TicketPayment;
pub use spent::SpentCheck;
pub use steps::Outcome;
pub use store::{Expected, Store};
pub use types::{COMMON_TYPE, types_for};
pub use waiting::{BUY_NOW, NOW_WARNING, is_buy_now_set, narrate, on_their_way};
pub use wallet::Wallet;
