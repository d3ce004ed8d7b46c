//! How the hops share the tickets of the common type (`docs/protocol/dvpn.md` §4).

use nym_ecash::TicketType;
use nym_ticketbooks::COMMON_TYPE;

use super::Client;
use crate::{Kind, Result, ticket_type};

impl Client {
    /// The tickets of these types that a hop may take. `types` is from [`nym_ticketbooks::types_for`]. A ticket is of no use if it
    /// leaves another hop of the tunnel without one, so that hop's ticket does not count.
    pub(crate) async fn spare_tickets(&self, types: &[TicketType]) -> Result<u64> {
        let store = &self.account.wallet.store;
        let today = self.account.wallet.today().await?;
        let has_entry_tickets = store.tickets_left(ticket_type(Kind::Entry), today).await? > 0;
        let needs_ticket = |kind: Kind| ticket_type(kind) != types[0] && self.needs_ticket[kind as usize].get();
        let needed = u64::from(needs_ticket(Kind::Exit)) + u64::from(needs_ticket(Kind::Entry) && !has_entry_tickets);
        let mut spare = 0;
        for &ticket_type in types {
            let left = store.tickets_left(ticket_type, today).await?;
            spare += if ticket_type == COMMON_TYPE { left.saturating_sub(needed) } else { left };
        }
        Ok(spare)
    }
}
