//! What a transaction takes from its account. A dry run pays no fee, so it passes with amounts that leave nothing for one.

use cosmrs::proto::tendermint::abci::Event;
use cosmwasm_std::Coin;

/// The balance in `denom` that `account` needs for these bank events, in their order: what it receives pays for later spending.
pub(super) fn balance_needed(events: &[Event], account: &str, denom: &str) -> u128 {
    let (mut spent, mut received, mut needed) = (0_u128, 0_u128, 0);
    for event in events {
        let value = |key: &str| Some(event.attributes.iter().find(|attribute| attribute.key == key)?.value.as_str());
        let (sum, party) = match event.r#type.as_str() {
            "coin_spent" => (&mut spent, "spender"),
            "coin_received" => (&mut received, "receiver"),
            _ => continue,
        };
        if value(party) == Some(account) {
            let coins = value("amount").unwrap_or_default().split(',').filter_map(|coin| coin.parse::<Coin>().ok());
            *sum =
                coins.filter(|coin| coin.denom == denom).fold(*sum, |sum, coin| sum.saturating_add(coin.amount.u128()));
            needed = spent.saturating_sub(received).max(needed);
        }
    }
    needed
}

#[cfg(test)]
mod tests {
    use cosmrs::proto::tendermint::abci::EventAttribute;

    use super::*;

    /// `-5unym` is spent by the account, `+5unym` is received, and `5unym` is spent by another.
    fn needed(transfers: &str) -> u128 {
        let event = |transfer: &str| {
            let (kind, party, amount) = match transfer.split_at(1) {
                ("-", amount) => ("coin_spent", ("spender", "own"), amount),
                ("+", amount) => ("coin_received", ("receiver", "own"), amount),
                _ => ("coin_spent", ("spender", "other"), transfer),
            };
            let attribute =
                |(key, value): (&str, &str)| EventAttribute { key: key.into(), value: value.into(), index: true };
            Event { r#type: kind.into(), attributes: [party, ("amount", amount)].map(attribute).into() }
        };
        balance_needed(&Vec::from_iter(transfers.split(' ').map(event)), "own", "unym")
    }

    #[test]
    fn the_lowest_point_of_the_balance_counts() {
        for (transfers, expected) in [
            ("-5unym -7unym", 12),
            ("+5unym -7unym", 2),
            ("-7unym +7unym", 7),
            ("+9unym -7unym", 0),
            ("-3unym,4unyx 9unym -", 3),
        ] {
            assert_eq!(needed(transfers), expected, "{transfers}");
        }
    }
}
