//! Amounts as people read them.

use cosmwasm_std::Decimal256;
use nym_network::ChainDetails;

/// `1500000` of `unym` is `1.5 nym`, with every base unit kept. A denom that `chain` does not describe stays as it is.
pub fn display_amount(amount: impl Into<u128>, denom: &str, chain: &ChainDetails) -> String {
    let amount = amount.into();
    let is_exact = |exponent| exponent <= Decimal256::DECIMAL_PLACES;
    let mut known = [&chain.mix_denom, &chain.stake_denom].into_iter().filter(|known| is_exact(known.display_exponent));
    let shown = known.find(|known| known.base == denom).and_then(|known| {
        Some(format!("{} {}", Decimal256::from_atomics(amount, known.display_exponent).ok()?, known.display))
    });
    shown.unwrap_or_else(|| format!("{amount}{denom}"))
}
