//! Rows for transfers, vesting accounts and tickets.

use nym_ecash_contract::constants::events as ecash;
use nym_vesting_contract::events::attributes::{AMOUNT, FROM, OWNER, TO};
use nym_vesting_contract::events::{NEW_ACCOUNT, OWNERSHIP_TRANSFER, WITHDRAWAL};

use super::{Message, Replay};
use crate::stakes::NO_NODE;
use crate::{Event, Holdings, MovementKind};

impl Replay {
    pub(super) fn apply_vesting_event(&mut self, name: &str, event: &Event, message: &mut Message<'_>) -> Option<()> {
        let (amount, vesting) =
            (event.coin(AMOUNT, &self.contracts.denom), |vesting| Holdings { vesting, ..Holdings::default() });
        match name {
            NEW_ACCOUNT => _ = self.push(event.text(OWNER)?, MovementKind::VestingGranted, vesting(amount?)),
            WITHDRAWAL => {
                let (owner, balance) = (event.text(OWNER)?, amount?);
                message.explain(owner, (&self.contracts.vesting, owner), balance)?;
                self.push(owner, MovementKind::VestingWithdrawn, Holdings { balance, ..vesting(-balance) });
            }
            OWNERSHIP_TRANSFER => {
                // A new staking address has the same event, but its sender is another owner than `from`.
                let (from, to) = (event.text(FROM)?, event.text(TO)?);
                let is_other_owner = |sender: &String| sender != from && self.stakes.vesting.contains_key(sender);
                let amount = self.stakes.vesting.get(from).copied().unwrap_or(0);
                if amount != 0 && !message.sender.as_ref().is_some_and(is_other_owner) {
                    self.push(from, MovementKind::VestingTransferred, vesting(-amount)).counterparty =
                        Some(to.to_owned());
                    self.push(to, MovementKind::VestingTransferred, vesting(amount)).counterparty =
                        Some(from.to_owned());
                }
            }
            _ => {}
        }
        Some(())
    }

    pub(super) fn apply_ecash_event(&mut self, name: &str, event: &Event, message: &mut Message<'_>) -> Option<()> {
        let contract = self.contracts.ecash.clone();
        match name {
            ecash::DEPOSITED_FUNDS | ecash::TOPPED_UP => {
                self.count(|figures| figures.ticketbooks += i64::from(name == ecash::DEPOSITED_FUNDS));
                let deposit = message.open().find(|(_, to, _)| *to == contract);
                if let Some((buyer, _, amount)) = deposit {
                    message.explain(buyer, (buyer, &contract), amount)?;
                    self.push(
                        buyer,
                        MovementKind::TicketbookBought,
                        Holdings { balance: -amount, ..Holdings::default() },
                    );
                }
            }
            ecash::TICKET_PAYOUT => {
                let (payee, tickets) = (event.text(ecash::GATEWAY)?, event.parse::<u32>(ecash::TICKETS)?);
                self.count(|figures| figures.tickets += i64::from(tickets));
                let income = event.coin(ecash::AMOUNT, &self.contracts.denom);
                let node = self.stakes.node_of(payee);
                let key = (node.unwrap_or(NO_NODE), self.progress.coverage.time, self.height());
                let paid = self.batch.tickets.entry(key).or_default();
                *paid = (paid.0 + i64::from(tickets), paid.1 + income.unwrap_or(0));
                if let Some(balance) = income {
                    message.explain(payee, (&contract, payee), balance)?;
                    self.push(payee, MovementKind::TicketIncome, Holdings { balance, ..Holdings::default() }).node =
                        node;
                }
            }
            _ => {}
        }
        Some(())
    }

    /// A row for each side of a transfer that has none yet.
    pub(super) fn apply_transfers(&mut self, message: &Message<'_>) {
        let has_withdrawal = || {
            message.events.iter().any(|event| matches!(event.kind.as_str(), "withdraw_rewards" | "withdraw_commission"))
        };
        // A transfer to several accounts has one debit.
        let payer = message.transfers.first().filter(|first| first.to.is_none()).and_then(|first| first.from);
        for transfer in message.transfers.iter().filter(|transfer| transfer.amount > 0 && transfer.from != transfer.to)
        {
            let is_income = transfer.from == Some(&self.contracts.distribution) && has_withdrawal();
            let credit = if is_income { MovementKind::ValidatorIncome } else { MovementKind::Received };
            for (account, other, kind, balance) in [
                (transfer.from, transfer.to, MovementKind::Sent, -transfer.amount),
                (transfer.to, transfer.from.or(payer), credit, transfer.amount),
            ] {
                let needs_row = |account: &&str| {
                    Some(*account) != transfer.explained_for.as_deref() && self.contracts.is_recorded(account)
                };
                if let Some(account) = account.filter(needs_row) {
                    self.push(account, kind, Holdings { balance, ..Holdings::default() }).counterparty =
                        other.map(str::to_owned);
                }
            }
        }
    }
}
