//! Amounts as people read them.

use cosmwasm_std::Decimal256;
use nym_files::escape;
use nym_network::ChainDetails;

/// `1500000` of `unym` is `1.5 nym`, with every base unit kept. A denom that `chain` does not describe stays in base
/// units: `5 ufoo`.
pub fn display_amount(amount: impl Into<u128>, denom: &str, chain: &ChainDetails) -> String {
    let amount = amount.into();
    let known = [&chain.mix_denom, &chain.stake_denom].into_iter().find(|known| known.base == denom);
    let shown = known.filter(|known| known.display_exponent <= Decimal256::DECIMAL_PLACES).and_then(|known| {
        Some(format!("{} {}", Decimal256::from_atomics(amount, known.display_exponent).ok()?, escape(&known.display)))
    });
    shown.unwrap_or_else(|| format!("{amount} {}", escape(denom)))
}
