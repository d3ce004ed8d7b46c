//! Which types of tickets pay for a hop, and which are bought (`docs/protocol/dvpn.md` §3, §4).
//!
//! A hop is named by its own type, the one that upstream's clients pay it with.

use nym_ecash::TicketType;
use nyxd_client::Ledger;

use crate::store::HeldTicketbook;
use crate::{Apis, Result, Stock, Wallet};

/// The type that our gateways take for every hop. A payment shows its type, so all our clients buy this one.
pub const COMMON_TYPE: TicketType = TicketType::V1WireguardExit;

/// The types that pay for a hop, in the order in which they are spent.
pub fn types_for(hop: TicketType, takes_common_type: bool) -> Vec<TicketType> {
    if takes_common_type && hop != COMMON_TYPE { vec![hop, COMMON_TYPE] } else { vec![hop] }
}

#[allow(clippy::missing_errors_doc, reason = "they fail when the store or the chain does")]
impl<L: Ledger, A: Apis> Wallet<L, A> {
    /// What is bought for a hop unless the user names a type: [`COMMON_TYPE`], and on upstream's contracts the hop's own type.
    /// The chain is asked once.
    pub async fn type_to_buy(&self, hop: TicketType) -> Result<TicketType> {
        let Some(buyer) = self.buyer().filter(|_| hop != COMMON_TYPE) else { return Ok(hop) };
        let is_upstream = self.has_upstream_contract.get_or_try_init(|| buyer.ecash.is_upstream()).await?;
        Ok(if *is_upstream { hop } else { COMMON_TYPE })
    }

    /// [`Self::type_to_buy`] for each hop, without repetitions.
    pub async fn types_to_buy(&self, hops: &[TicketType]) -> Result<Vec<TicketType>> {
        let mut types = Vec::new();
        for &hop in hops {
            let ticket_type = self.type_to_buy(hop).await?;
            if !types.contains(&ticket_type) {
                types.push(ticket_type);
            }
        }
        Ok(types)
    }

    /// The tickets of a hop's own type and of [`Self::type_to_buy`]. A purchase for the hop always raises it.
    pub async fn stock_for(&self, hop: TicketType) -> Result<Stock> {
        self.stock_of(&types_for(hop, self.type_to_buy(hop).await? == COMMON_TYPE)).await
    }

    /// The sum of [`Self::stock`] over different types.
    pub async fn stock_of(&self, types: &[TicketType]) -> Result<Stock> {
        let today = self.today().await?;
        let mut books = self.store.spendable(today).await?;
        books.retain(|book| types.contains(&book.ticket_type));
        let expiring = books.iter().filter(|book| book.expiration == today).map(HeldTicketbook::left).sum();
        Ok(Stock { left: books.iter().map(HeldTicketbook::left).sum(), expiring })
    }
}
