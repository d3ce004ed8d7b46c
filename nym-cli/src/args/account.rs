use std::io::{IsTerminal, Write};
use std::path::PathBuf;

use clap::Subcommand;
use cosmwasm_std::Coin;
use nym_network::ChainDetails;
use nyxd_client::{AccountId, ClientError};

use super::Ran;
use crate::account::{self, BalanceDisplay, DEFAULT_MEMO};
use crate::output::{Output, display_amount, once_sent};
use crate::{Amount, CliError, Session, csv_rows};

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Create an account and print its address and mnemonic. The mnemonic is not saved: back it up
    Create {
        /// Mnemonic length: 12, 15, 18, 21 or 24 words
        #[arg(long, default_value_t = 24)]
        word_count: usize,
    },
    /// Show an account's balance
    Balance {
        /// Account address [default: your account]
        address: Option<String>,
        /// Show only this denom, for example nym
        #[arg(long)]
        denom: Option<String>,
        /// Print amounts without the denom
        #[arg(long, requires = "denom")]
        hide_denom: bool,
        /// Print amounts in base units (unym)
        #[arg(long)]
        raw: bool,
    },
    /// Show an account's public key
    PubKey {
        /// Account address [default: your account]
        address: Option<String>,
        /// Derive the key from the mnemonic instead of querying the chain
        #[arg(long, conflicts_with = "address")]
        from_mnemonic: bool,
    },
    /// Send coins
    Send {
        /// Recipient address
        recipient: String,
        /// Amount, for example 1.5nym
        amount: Amount,
        /// Denom of an amount given without a unit [default: unym]
        #[arg(long)]
        denom: Option<String>,
        /// Transaction memo
        #[arg(long, default_value = DEFAULT_MEMO)]
        memo: String,
    },
    /// Send coins to many accounts in one transaction
    SendMultiple {
        /// CSV file with lines like `n1…,1.5,nym` or `n1…,1500000,unym`
        #[arg(long, value_name = "CSV")]
        input: PathBuf,
        /// Append address, amount, denom, time and transaction hash to this CSV file; also --output CSV
        #[arg(long, value_name = "CSV")]
        output_file: Option<PathBuf>,
        /// Transaction memo
        #[arg(long, default_value = DEFAULT_MEMO)]
        memo: String,
        /// Skip the confirmation prompt
        #[arg(short = 'y', long)]
        yes: bool,
    },
}

impl Command {
    pub(super) async fn run(self, session: &Session) -> Ran {
        match self {
            Self::Create { word_count } => {
                // The prefix is the network's where one is named; making an account needs none.
                let chain =
                    session.network_if_named()?.map_or_else(ChainDetails::nyx, |network| network.details.chain_details);
                Output::of(&account::create(word_count, &chain.bech32_account_prefix)?)
            }
            Self::Balance { address, denom, hide_denom, raw } => {
                let address = session.address_or_own(address.as_deref())?;
                let queries = session.queries()?;
                let exponent = queries.config().chain.mix_denom.display_exponent;
                let base_unit =
                    |unit: String| Amount::new("0", &unit).coin(&queries.config().chain).map(|coin| coin.denom);
                let denom = denom.map(base_unit).transpose()?;
                let display = BalanceDisplay { raw, hide_denom, exponent };
                Output::of(&account::balance(&queries, &address, denom.as_deref(), display).await?)
            }
            Self::PubKey { from_mnemonic: true, .. } => {
                let prefix = ChainDetails::nyx().bech32_account_prefix;
                public_key(&session.secret.signer(&prefix)?.public_key())
            }
            Self::PubKey { address, .. } => {
                let address = session.address_or_own(address.as_deref())?;
                match account::public_key(&session.queries()?, &address).await {
                    Err(CliError::Client(ClientError::NoAccount { .. } | ClientError::NoPublicKey { .. })) => {
                        Err(CliError::NotFound {
                            what: format!("the public key of {address}"),
                            hint: "an account's first transaction publishes it; --from-mnemonic derives your own",
                        })
                    }
                    found => public_key(&found?),
                }
            }
            Self::Send { recipient, amount, denom, memo } => {
                let client = session.signing()?;
                let recipient = client.queries().address(&recipient)?;
                let coin = session.coin(&amount.or_unit(denom))?;
                Output::of(&account::send(&client, &recipient, coin, &memo).await?)
            }
            Self::SendMultiple { input, output_file, memo, yes } => {
                let client = session.signing()?;
                let transfers = account::read_transfers(&input, &client.queries().config().chain)?;
                if !yes {
                    confirm(&transfers, client.queries().config().chain.mix_denom.display_exponent)?;
                }
                csv_rows::prepare(output_file.as_deref())?;
                let sent = account::send_many(&client, &transfers, &memo).await?;
                if let Some(path) = output_file {
                    once_sent(
                        "it was not written to the CSV file",
                        account::append_receipts(client.queries(), &sent, &path).await,
                    );
                }
                Output::of(&sent)
            }
        }
    }
}

fn public_key(key: &nyxd_client::PublicKey) -> Ran {
    let json: serde_json::Value =
        serde_json::from_str(&key.to_json()).map_err(|reason| CliError::value("the public key", "", reason))?;
    Output::json(&json)
}

/// Asks on the terminal; without one there is nobody to ask.
fn confirm(transfers: &[(AccountId, Coin)], exponent: u32) -> Result<(), CliError> {
    if !std::io::stdin().is_terminal() {
        return Err(CliError::NotConfirmed);
    }
    let line =
        |(recipient, amount): &(AccountId, Coin)| format!("{} to {recipient}\n", display_amount(amount, exponent));
    let mut question: String = transfers.iter().map(line).collect();
    question.push_str("Send this? [y/N] ");
    let mut stderr = std::io::stderr();
    // If the question cannot be shown, the answer will be missing too.
    let _shown = stderr.write_all(question.as_bytes()).and_then(|()| stderr.flush());
    let mut answer = String::new();
    match std::io::stdin().read_line(&mut answer) {
        Ok(_) if matches!(answer.trim(), "y" | "Y" | "yes") => Ok(()),
        _ => Err(CliError::NotConfirmed),
    }
}
