//! The vesting contract: accounts whose tokens become their owner's over time, and what is staked of them.

use std::fmt;
use std::path::Path;

use cosmwasm_std::{Coin, coin};
use ed25519_dalek::Signer;
use nym_contracts_common::MessageSignature;
use nym_files::format_date;
use nym_mixnet_contract::signing::SigningPayload;
use nym_vesting_contract::types::{Period, PledgeCap, VestingSpecification};
use nyxd_client::vesting::{Schedule, Vesting};
use nyxd_client::{AccountId, SigningClient};
use serde::Serialize;

use crate::output::{for_people, once_sent, table};
use crate::{CliError, Receipt, identity_key};

/// What a new owner gets besides the account, to pay fees with: one token.
const FEE_MONEY: u32 = 1;

/// An account that was made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Created {
    /// Its owner.
    pub owner: String,
    /// What it was made with.
    pub amount: Coin,
    /// What its owner got to pay fees with, if that is known to have arrived.
    pub fee_money: Option<Coin>,
    /// The transaction that made it.
    #[serde(flatten)]
    pub receipt: Receipt,
}

impl fmt::Display for Created {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let fees = self.fee_money.as_ref().map(|money| format!(", who got {} for fees", for_people(money)));
        writeln!(f, "{} vests for {}{}", for_people(&self.amount), self.owner, fees.unwrap_or_default())?;
        self.receipt.fmt(f)
    }
}

/// Makes an account of base units of the mix denom, and gives its owner one token to pay fees with. Only the contract's
/// admin can.
///
/// # Errors
/// What the contract refuses.
pub async fn create(
    vesting: &Vesting<SigningClient>,
    owner: &AccountId,
    staking_address: Option<&AccountId>,
    schedule: VestingSpecification,
    cap: Option<PledgeCap>,
    amount: u128,
) -> Result<Created, CliError> {
    let client = vesting.ledger();
    let denom = &client.queries().config().chain.mix_denom;
    let amount = coin(amount, &denom.base);
    let sent = vesting.create_account(owner, staking_address, schedule, cap, amount.clone()).await?;
    let fee_money = coin(u128::from(FEE_MONEY) * 10u128.saturating_pow(denom.display_exponent), &denom.base);
    let given = client.send(owner, vec![fee_money.clone()], "fees of a vesting account").await;
    let fee_money = once_sent("the transfer of money for the owner's fees has failed", given).map(|_| fee_money);
    Ok(Created { owner: owner.to_string(), amount, fee_money, receipt: Receipt::from(&sent) })
}

/// An account and where it stands.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Standing {
    /// What the contract says.
    #[serde(flatten)]
    pub schedule: Schedule,
}

impl fmt::Display for Standing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Schedule { account, period, vested, spendable, locked, delegated, pledged, withdrawn } = &self.schedule;
        let over = match period {
            Period::Before => "vesting has not started".to_owned(),
            Period::In(over) => format!("{over} of {} periods are over", account.periods.len()),
            Period::After => "everything is vested".to_owned(),
        };
        writeln!(f, "{} for {}: {over}", for_people(&account.coin), account.owner_address)?;
        if let Some(address) = &account.staking_address {
            writeln!(f, "{address} may delegate for the owner")?;
        }
        let rows = [
            ("Vested", vested),
            ("Can be withdrawn", spendable),
            ("Locked in the contract", locked),
            ("Delegated", delegated),
            ("Pledged", pledged),
            ("Withdrawn", withdrawn),
        ];
        writeln!(f, "{}", table(&["", "Amount"], rows.map(|(what, coin)| [what.to_owned(), for_people(coin)])))?;
        let periods = account.periods.iter().map(|period| {
            let end = period.end();
            // At the very end of the last period its remainder is still to come.
            let after = if Some(period) == account.periods.last() { end.plus_nanos(1) } else { end };
            let all = Coin { amount: account.vested(after), denom: account.coin.denom.clone() };
            [format_date(end.seconds()), for_people(&all)]
        });
        f.write_str(&table(&["Until", "Vested"], periods))
    }
}

/// An account and where it stands.
///
/// # Errors
/// [`CliError::NotFound`] when nothing vests for the address.
pub async fn standing(vesting: &Vesting, owner: &AccountId) -> Result<Standing, CliError> {
    let schedule = vesting.schedule(owner).await?.ok_or_else(|| CliError::NotFound {
        what: format!("a vesting account of {owner}"),
        hint: "give the owner's address, not the staking address",
    })?;
    Ok(Standing { schedule })
}

/// The signature of a node's key over what bonds it: made with the key, or read where it was made elsewhere. The contract
/// checks it before anything is paid.
///
/// # Errors
/// [`CliError::KeyFile`] for a key that cannot be read, [`CliError::Value`] for a signature that is none.
pub(crate) fn signature_over<Data: Serialize>(
    document: &SigningPayload<Data>,
    private_key: Option<&Path>,
    signature: Option<&str>,
) -> Result<MessageSignature, CliError> {
    match (private_key, signature) {
        (Some(path), _) => {
            let refused = |reason| CliError::value("the bonding document", "", reason);
            let document = document.to_plaintext().map_err(refused)?;
            Ok(MessageSignature::from(identity_key::read_private_key(path)?.sign(&document).to_vec()))
        }
        (None, Some(signature)) => {
            signature.trim().parse().map_err(|reason| CliError::value("the signature", signature, reason))
        }
        (None, None) => Err(CliError::Usage("give --private-key or --signature")),
    }
}
