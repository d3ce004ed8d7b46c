//! Accounts: making them, what they hold, sending from them.

use std::fmt;

use bip39::{Language, Mnemonic};
use cosmwasm_std::{Coin, Uint128};
use futures::TryStreamExt;
use nyxd_client::{AccountId, AccountKey, Gas, Payment, PublicKey, QueryClient, SigningClient, bank_send};
use serde::Serialize;
use serde_json::json;
use zeroize::Zeroizing;

use crate::fleet::{Decision, Outcome, is_new};
use crate::gate::Doubt;
use crate::journal::{Finished, once};
use crate::mixnet::delegators::is_undelegating;
use crate::output::{for_people, say};
use crate::{CliError, Receipt, Session};

/// What a transfer says for itself unless told otherwise.
pub(crate) const DEFAULT_MEMO: &str = "Sending tokens with nym-cli";

/// A new account. Showing it shows its mnemonic.
#[derive(Serialize)]
pub struct NewAccount {
    /// The words that are the account: whoever has them has its coins.
    pub mnemonic: Zeroizing<String>,
    /// Its address.
    pub address: String,
}

impl fmt::Display for NewAccount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}\n{}", self.mnemonic.as_str(), self.address)
    }
}

/// Makes an account; nothing is written anywhere.
///
/// # Errors
/// [`CliError::Value`] for a number of words that no mnemonic has.
pub fn create(word_count: usize, prefix: &str) -> Result<NewAccount, CliError> {
    let mnemonic = Mnemonic::generate_in(Language::English, word_count)
        .map_err(|_| CliError::value("the word count", word_count, "use 12, 15, 18, 21 or 24"))?;
    let words = Zeroizing::new(mnemonic.to_string());
    let signer = AccountKey::from_mnemonic(&words, 0, prefix)?;
    Ok(NewAccount { mnemonic: words, address: signer.address().to_string() })
}

/// The balance of an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Balance {
    /// The account.
    pub address: String,
    /// Its coins, in base units.
    pub balances: Vec<Coin>,
    /// How the text form shows them.
    #[serde(skip)]
    pub display: BalanceDisplay,
}

/// How balances are shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BalanceDisplay {
    /// Base units instead of display units.
    pub raw: bool,
    /// The number alone.
    pub hide_denom: bool,
}

impl fmt::Display for Balance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.balances.is_empty() {
            return f.write_str("No balance");
        }
        let lines = self.balances.iter().map(|coin| {
            let shown = if self.display.raw { format!("{} {}", coin.amount, coin.denom) } else { for_people(coin) };
            let number = shown.split(' ').next().unwrap_or_default().to_owned();
            if self.display.hide_denom { number } else { shown }
        });
        f.write_str(&lines.collect::<Vec<_>>().join("\n"))
    }
}

/// Everything that an account holds, or what it holds of one denom.
///
/// # Errors
/// When the node does not answer.
pub async fn balance(
    queries: &QueryClient,
    address: &AccountId,
    denom: Option<&str>,
    display: BalanceDisplay,
) -> Result<Balance, CliError> {
    let balances = match denom {
        Some(denom) => vec![queries.balance(address, denom).await?],
        None => queries.balances(address).try_collect().await?,
    };
    Ok(Balance { address: address.to_string(), balances, display })
}

/// The public key that the chain knows of an account.
///
/// # Errors
/// [`nyxd_client::ClientError::NoPublicKey`] before the account's first transaction.
pub async fn public_key(queries: &QueryClient, address: &AccountId) -> Result<PublicKey, CliError> {
    let account = queries.existing_account(address).await?;
    let key = account.public_key.ok_or_else(|| nyxd_client::ClientError::NoPublicKey { address: address.clone() })?;
    Ok(key)
}

/// A transfer that took effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Sent {
    /// Who paid.
    pub sender: String,
    /// Who was paid, and what.
    pub transfers: Vec<Transfer>,
    /// The transaction.
    #[serde(flatten)]
    pub receipt: Receipt,
}

/// A transfer to one account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Transfer {
    /// Who is paid.
    pub recipient: String,
    /// What, in base units.
    pub amount: Coin,
}

impl fmt::Display for Sent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for transfer in &self.transfers {
            writeln!(f, "sent {} to {}", for_people(&transfer.amount), transfer.recipient)?;
        }
        self.receipt.fmt(f)
    }
}

/// Sends one coin.
pub async fn send(
    session: &Session,
    client: &SigningClient,
    recipient: &AccountId,
    amount: Coin,
    memo: &str,
) -> Result<Sent, CliError> {
    let message = bank_send(client.address(), recipient, std::slice::from_ref(&amount));
    let what = format!("send {amount} to {recipient} with memo {memo}");
    let sent = once(session, client, what, client.execute_messages(vec![message], memo)).await?;
    let transfers = vec![[recipient.to_string(), amount.amount.to_string(), amount.denom.clone()]];
    let payment = Payment { transfers, memo: memo.to_owned() };
    Finished::write(&*session.journal()?, client, &payment, sent.hash.to_string()).await;
    Ok(Sent {
        sender: client.address().to_string(),
        transfers: vec![Transfer { recipient: recipient.to_string(), amount }],
        receipt: Receipt::from(&sent),
    })
}

/// Sends all that the account holds of a denom, less the fee.
pub(crate) async fn send_all(
    session: &Session,
    client: SigningClient,
    recipient: AccountId,
    denom: String,
    memo: String,
) -> Result<Decision, CliError> {
    let sender = client.address().clone();
    let held = client.queries().balance(&sender, &denom).await?;
    let transfer = |amount: &Coin| vec![bank_send(&sender, &recipient, std::slice::from_ref(amount))];
    let (mut amount, mut gas) = (held.clone(), Gas::Simulated);
    if recipient == sender {
        amount.amount = Uint128::zero();
    } else if !held.amount.is_zero() && denom == client.queries().mix_denom() {
        // A second dry run could ask for a little more gas than is left for the fee.
        let estimate = client.estimate(transfer(&held), &memo).await?;
        amount.amount = held.amount.saturating_sub(estimate.fee.amount);
        gas = Gas::Limit(estimate.gas_limit);
    }
    if amount.amount.is_zero() {
        let reason =
            if recipient == sender { "is the recipient".into() } else { format!("holds {}", for_people(&held)) };
        let outcome = Outcome::already_so(format!("there is nothing to send: {sender} {reason}"));
        return Ok(Decision::AlreadySo(outcome.with(json!({"sender": sender.to_string(), "transfers": []}))));
    }
    if let Ok(mixnet) = session.mixnet()
        && denom == client.queries().mix_denom()
    {
        let bond = mixnet.owned_node(&sender).await?.map(|own| own.bond_information);
        if let Some(bond) = bond.as_ref().filter(|bond| !bond.is_unbonding) {
            session.consent.settle([Doubt::EmptyOwner(bond.node_id)])?;
        }
        if bond.is_some_and(|bond| bond.is_unbonding) || is_undelegating(&mixnet, &sender).await {
            let note =
                format!("note: stake returns to {sender} at the end of the epoch: run this again then to send it");
            if is_new(&note) {
                say(&note);
            }
        }
    }
    let messages = transfer(&amount);
    let what = format!("{} to {recipient}", for_people(&amount));
    let transfers = [Transfer { recipient: recipient.to_string(), amount: amount.clone() }];
    Ok(Decision::send(format!("send {what}"), Some(amount), async move {
        let sent = client.submit(messages, &memo, gas).await?.included().await?;
        Ok(Outcome::sent(format!("sent {what}"), &sent)
            .with(json!({"sender": sender.to_string(), "transfers": transfers})))
    }))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
    use cosmwasm_std::coin;

    use super::{Balance, BalanceDisplay, create};

    const ACCOUNT: &str = "n1r5v5srda7xfth3hn2s26txvrcrntldjuf0seg6";

    #[test]
    fn new_accounts_differ_and_have_as_many_words_as_asked_for() {
        let account = create(24, "n").unwrap();
        assert_eq!(account.mnemonic.split(' ').count(), 24);
        assert!(account.address.starts_with("n1"));
        assert_ne!(create(24, "n").unwrap().address, account.address);
        assert_eq!(create(12, "n").unwrap().to_string().lines().count(), 2);
        assert!(create(13, "n").is_err());
    }

    #[test]
    fn balances_are_shown_as_asked_for() {
        let show = |raw, hide_denom, balances| {
            let display = BalanceDisplay { raw, hide_denom };
            Balance { address: ACCOUNT.into(), balances, display }.to_string()
        };
        let coins = || vec![coin(1_500_000, "unym"), coin(2, "unyx")];
        assert_eq!(show(false, false, coins()), "1.5 nym\n0.000002 nyx");
        assert_eq!(show(true, false, coins()), "1500000 unym\n2 unyx");
        assert_eq!(show(true, true, coins()), "1500000\n2");
        let unknown = vec![coin(7, "ibc/27A0"), coin(5_000_000, "usdc")];
        assert_eq!(show(false, false, unknown), "7 ibc/27A0\n5000000 usdc");
        assert_eq!(show(false, false, vec![]), "No balance");
    }
}
