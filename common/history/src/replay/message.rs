//! The events of one message, and its bank transfers. Each transfer is explained by at most one of the contracts' events.

use serde_json::Value;

use super::Contracts;
use crate::{Call, Event};

pub(super) struct Message<'a> {
    pub(super) events: &'a [Event],
    /// The sender, if the message calls a contract.
    pub(super) sender: Option<String>,
    /// What it sends to the mixnet contract, or null.
    pub(super) request: Value,
    pub(super) transfers: Vec<Transfer<'a>>,
    /// Whether an event has reported a refund or a conversion. Earlier contracts emit none.
    pub(super) is_reported: bool,
}

/// A side is missing if coins are minted or burnt, or sent to several accounts at once.
pub(super) struct Transfer<'a> {
    pub(super) from: Option<&'a str>,
    pub(super) to: Option<&'a str>,
    pub(super) amount: i128,
    /// The account whose side has a row already.
    pub(super) explained_for: Option<String>,
}

impl<'a> Message<'a> {
    pub(super) fn new(events: &'a [Event], call: Option<&Call>, contracts: &Contracts) -> Self {
        let (mut transfers, mut follows_debit) = (Vec::<Transfer<'_>>::new(), false);
        for event in events {
            let side = |kind, key| {
                (event.kind == kind).then(|| event.text(key).zip(event.coin("amount", &contracts.denom)))?
            };
            let debit = side("coin_spent", "spender");
            if let Some((from, amount)) = debit {
                transfers.push(Transfer { from: Some(from), to: None, amount, explained_for: None });
            } else if let Some((to, amount)) = side("coin_received", "receiver") {
                match transfers.last_mut().filter(|last| follows_debit && last.amount == amount) {
                    Some(last) => last.to = Some(to),
                    None => transfers.push(Transfer { from: None, to: Some(to), amount, explained_for: None }),
                }
            }
            follows_debit = debit.is_some();
        }
        let request = call
            .filter(|call| call.contract == contracts.mixnet)
            .and_then(|call| serde_json::from_slice(&call.message).ok());
        let sender = call.map(|call| call.sender.clone());
        Self { events, sender, request: request.unwrap_or_default(), transfers, is_reported: false }
    }

    /// The payer and the amount.
    pub(super) fn take_fee(&mut self, contracts: &Contracts) -> Option<(&'a str, i128)> {
        let mut events = self.events.iter().filter(|event| event.kind == "tx");
        let (payer, fee) = events.find_map(|event| event.text("fee_payer").zip(event.coin("fee", &contracts.denom)))?;
        self.explain(payer, (payer, &contracts.fee_collector), fee).map(|()| (payer, fee))
    }

    /// The transfers that no event has explained yet, in their order.
    pub(super) fn open(&self) -> impl Iterator<Item = (&'a str, &'a str, i128)> {
        let open = self.transfers.iter().filter(|transfer| transfer.explained_for.is_none());
        open.filter_map(|transfer| Some((transfer.from?, transfer.to?, transfer.amount)))
    }

    /// Notes that a row of `account` stands for such a transfer, if there is one.
    pub(super) fn explain(&mut self, account: &str, (from, to): (&str, &str), amount: i128) -> Option<()> {
        let mut open = self.transfers.iter_mut().filter(|transfer| transfer.explained_for.is_none());
        let transfer =
            open.find(|transfer| (transfer.amount, transfer.from, transfer.to) == (amount, Some(from), Some(to)))?;
        transfer.explained_for = Some(account.to_owned());
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Layers of 120 arrays, each in the text of an object whose key makes `serde_json` parse that text.
    fn nested(key: &str, layers: usize) -> String {
        (0..layers).fold("0".to_owned(), |inner, _| {
            let escaped = inner.replace('\\', r"\u005c").replace('"', r"\u0022");
            format!(r#"{{"{key}":"{}{escaped}{}"}}"#, "[".repeat(120), "]".repeat(120))
        })
    }

    fn request(note: &str) -> Value {
        let contracts = Contracts {
            denom: "unym".into(),
            mixnet: "mixnet".into(),
            vesting: String::new(),
            ecash: String::new(),
            fee_collector: String::new(),
            distribution: String::new(),
        };
        let message = format!(r#"{{"delegate":{{"node_id":1,"note":{note}}}}}"#).into_bytes();
        Message::new(&[], Some(&Call { sender: "user".into(), contract: "mixnet".into(), message }), &contracts).request
    }

    /// The contract ignores unknown fields, so anybody can put such a note into a block.
    #[test]
    fn nested_text_in_a_message_does_not_overflow_the_stack() {
        assert_eq!(request("0")["delegate"]["node_id"], 1);
        for key in ["$serde_json::private::RawValue", r"\u0024serde_json::private::RawValue"] {
            assert!(request(&nested(key, 200)).is_null(), "{key}");
        }
    }
}
