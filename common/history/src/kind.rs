//! The kinds of rows in a statement.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

macro_rules! kinds {
    ($($variant:ident $name:literal $words:literal,)*) => {
        /// What a row of a statement stands for. Later releases may add kinds.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
        #[serde(rename_all = "snake_case")]
        #[non_exhaustive]
        pub enum MovementKind {
            $(#[doc = $words] $variant,)*
            /// A kind of a later release.
            #[serde(other)]
            Other,
        }

        impl MovementKind {
            pub(crate) fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* Self::Other => "other" }
            }

            pub(crate) fn named(name: &str) -> Self {
                match name { $($name => Self::$variant,)* _ => Self::Other }
            }

            fn words(self) -> &'static str {
                match self { $(Self::$variant => $words,)* Self::Other => "Other" }
            }
        }
    };
}

kinds! {
    Sent "sent" "Sent",
    Received "received" "Received",
    Fee "fee" "Transaction fee",
    Failed "failed" "Fee of a failed transaction",
    Delegated "delegated" "Delegated to NODE",
    Undelegated "undelegated" "Undelegated from NODE",
    RedelegatedFrom "redelegated_from" "Redelegated from NODE",
    RedelegatedTo "redelegated_to" "Redelegated to NODE",
    Bonded "bonded" "Bonded NODE",
    Unbonded "unbonded" "Unbonded NODE",
    PledgeIncreased "pledge_increased" "Increased the pledge of NODE",
    PledgeDecreased "pledge_decreased" "Decreased the pledge of NODE",
    Refunded "refunded" "Refund of stake queued for NODE",
    Converted "converted" "Converted the stake on NODE",
    HandedOver "handed_over" "Change of owner of NODE",
    PaymentHeld "payment_held" "Failed payment, held by the mixnet contract",
    PaymentReleased "payment_released" "Held payment released",
    EarnedAsDelegator "earned_as_delegator" "Earned by delegating to NODE",
    EarnedAsOperator "earned_as_operator" "Earned by operating NODE",
    Claimed "claimed" "Claimed rewards from NODE",
    Compounded "compounded" "Rewards added to the stake on NODE",
    VestingGranted "vesting_granted" "Vesting grant",
    VestingWithdrawn "vesting_withdrawn" "Withdrew vested tokens",
    VestingTransferred "vesting_transferred" "Change of owner of a vesting account",
    TicketbookBought "ticketbook_bought" "Paid for a ticketbook",
    TicketIncome "ticket_income" "Income from tickets",
    ValidatorIncome "validator_income" "Rewards from the chain's staking",
    Opening "opening" "Held when this history begins",
    Gap "gap" "Net change during a gap in this history",
    Correction "correction" "Correction to the chain's state",
}

impl MovementKind {
    /// Whether tokens come from another owner or an unknown source, or go there. Staking and its rewards are no transfers.
    pub fn is_transfer(self) -> bool {
        matches!(
            self,
            Self::Sent
                | Self::Received
                | Self::HandedOver
                | Self::VestingGranted
                | Self::VestingTransferred
                | Self::TicketbookBought
                | Self::TicketIncome
                | Self::ValidatorIncome
                | Self::Opening
                | Self::Gap
                | Self::Correction
                | Self::Other
        )
    }

    /// Whether it is a day's earnings.
    pub fn is_earning(self) -> bool {
        matches!(self, Self::EarnedAsDelegator | Self::EarnedAsOperator)
    }

    pub(crate) fn describe(self, node_id: Option<u32>, is_vested: bool) -> String {
        let node = node_id.map_or_else(|| "a legacy gateway".to_owned(), |node_id| format!("node {node_id}"));
        self.words().replace("NODE", &node) + if is_vested { " (vesting)" } else { "" }
    }
}
