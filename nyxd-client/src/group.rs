//! The group contract: who is a member of the quorum (`docs/protocol/quorum-contracts.md §5`).
//!
//! [`Group`] asks and tells it. Messages and answers are those of cw4.

use cw4::{Member, MemberListResponse, MemberResponse, TotalWeightResponse};
use futures::stream::BoxStream;
pub use nym_group_contract as contract;
use nym_group_contract::msg::{ExecuteMsg, QueryMsg};

use crate::contract::Sent;
use crate::paging::{CW_PAGE, cw_page, paged};
use crate::{AccountId, Administered, ClientError, Contract, Ledger, QueryClient};

/// The group contract, on any ledger.
pub type Group<L = QueryClient> = Contract<(QueryMsg, ExecuteMsg), L>;

impl Administered for QueryMsg {
    const ADMIN: Self = Self::Admin {};
}

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<L: Ledger> Group<L> {
    /// Who was offered to administer the contract and has not accepted yet.
    pub async fn offered_admin(&self) -> Result<Option<String>, ClientError> {
        self.stored_offered_admin().await
    }

    /// The weight of a member; `None` for those who are none. Members of weight 0 exist and do not vote.
    pub async fn member(&self, account: &AccountId) -> Result<Option<u64>, ClientError> {
        let question = QueryMsg::Member { addr: account.to_string(), at_height: None };
        Ok(self.ask::<MemberResponse>(&question).await?.weight)
    }

    /// The weight of all members together.
    pub async fn total_weight(&self) -> Result<u64, ClientError> {
        Ok(self.ask::<TotalWeightResponse>(&QueryMsg::TotalWeight { at_height: None }).await?.weight)
    }

    /// All members, by account.
    pub fn members(&self) -> BoxStream<'_, Result<Member, ClientError>> {
        paged(move |start_after: Option<String>| async move {
            let question = QueryMsg::ListMembers { start_after, limit: Some(CW_PAGE) };
            let members = self.ask::<MemberListResponse>(&question).await?.members;
            Ok(cw_page(members, |member| member.addr.clone()))
        })
    }

    /// Adds members, or changes their weights, and removes others.
    pub async fn update_members(&self, add: Vec<Member>, remove: &[AccountId]) -> Sent {
        let remove = remove.iter().map(ToString::to_string).collect();
        self.execute(&ExecuteMsg::UpdateMembers { remove, add }, vec![], "updating quorum members").await
    }

    /// Offers administration to an account, or to nobody any more; nothing changes until it accepts.
    pub async fn offer_admin(&self, admin: Option<&AccountId>) -> Sent {
        let admin = admin.map(ToString::to_string);
        self.execute(&ExecuteMsg::OfferAdmin { admin }, vec![], "offering contract administration").await
    }

    /// Becomes the admin. Only who was offered it.
    pub async fn accept_admin(&self) -> Sent {
        self.execute(&ExecuteMsg::AcceptAdmin {}, vec![], "accepting contract administration").await
    }

    /// Hands over administration at once, or gives it up for ever: a wrong address is final.
    pub async fn update_admin(&self, admin: Option<&AccountId>) -> Sent {
        let admin = admin.map(ToString::to_string);
        self.execute(&ExecuteMsg::UpdateAdmin { admin }, vec![], "updating contract admin").await
    }
}
