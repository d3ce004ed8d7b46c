//! The messages: the published ones, those that hand administration over in two steps, and that of the migration.

use cosmwasm_schema::cw_serde;
use cw4::Member;
pub use cw4_group::msg::{InstantiateMsg, QueryMsg};

/// Messages that change the group (`docs/protocol/quorum-contracts.md` §5, §15.3). None takes coins.
#[cw_serde]
pub enum ExecuteMsg {
    /// Name another admin at once, or nobody for ever: a wrong address is final, see [`ExecuteMsg::OfferAdmin`]. Admin
    /// only, as all below unless said otherwise.
    UpdateAdmin {
        /// The new admin.
        admin: Option<String>,
    },
    /// Change the members. Who is in both lists is removed.
    UpdateMembers {
        /// Accounts that leave.
        remove: Vec<String>,
        /// Members that come or get another weight.
        add: Vec<Member>,
    },
    /// Tell a contract of every change of members.
    AddHook {
        /// The contract.
        addr: String,
    },
    /// Tell it no more.
    RemoveHook {
        /// The contract.
        addr: String,
    },

    /// Ask an account to become the admin; nothing changes until it accepts. Replaces an earlier offer.
    OfferAdmin {
        /// Who is asked; nobody any more when absent.
        admin: Option<String>,
    },
    /// Become the admin. Only who was asked.
    AcceptAdmin {},
}

/// Migrates to newer code of the same contract (`docs/protocol/quorum-contracts.md` §5).
#[cw_serde]
pub struct MigrateMsg {}
