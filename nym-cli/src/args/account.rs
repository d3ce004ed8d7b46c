use std::path::PathBuf;
use std::str::FromStr;

use clap::Subcommand;
use nyxd_client::{AccountId, ClientError, PublicKey, SigningClient};

use super::Ran;
use crate::account::{self, BalanceDisplay, DEFAULT_MEMO};
use crate::fleet::{self, Confirmation};
use crate::output::{Output, progress};
use crate::{Amount, CliError, Session, bulk};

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
        /// Amount, for example 1.5nym, or `all` for the whole balance less the fee, also of a set of accounts
        amount: Sum,
        /// Denom of `all`, or of an amount given without a unit [default: unym]
        #[arg(long)]
        denom: Option<String>,
        /// Transaction memo, which everybody can read
        #[arg(long, default_value = DEFAULT_MEMO)]
        memo: String,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Send coins to the accounts in a CSV file. After an interruption, run it again to resume
    SendMultiple {
        /// CSV file with lines like `n1…,1.5,nym` or `n1…,1500000,unym`
        #[arg(long, value_name = "CSV")]
        input: PathBuf,
        /// Transaction memo, which everybody can read
        #[arg(long, default_value = DEFAULT_MEMO)]
        memo: String,
        /// Finish a run that was interrupted more than 12 hours ago
        #[arg(long)]
        resume: bool,
        #[command(flatten)]
        options: bulk::Options,
    },
}

#[derive(Clone, Debug)]
pub(super) enum Sum {
    All,
    Exactly(Amount),
}

impl FromStr for Sum {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.eq_ignore_ascii_case("all") { Ok(Self::All) } else { text.parse().map(Self::Exactly) }
    }
}

impl Command {
    pub(super) async fn run(self, session: &mut Session) -> Ran {
        match self {
            Self::Create { word_count } => Output::of(&account::create(word_count, &session.prefix()?)?),
            Self::Balance { address, denom, hide_denom, raw } => {
                let address = session.address_or_own(address.as_deref())?;
                let queries = session.queries()?;
                let base_unit =
                    |unit: String| Amount::new("0", &unit).coin(&queries.config().chain).map(|coin| coin.denom);
                let denom = denom.map(base_unit).transpose()?;
                let display = BalanceDisplay { raw, hide_denom };
                Output::of(&account::balance(&queries, &address, denom.as_deref(), display).await?)
            }
            Self::PubKey { from_mnemonic: true, .. } => {
                let key = session.secret.signer(&session.prefix()?)?;
                public_key(&key.public_key(), key.address())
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
                    found => public_key(&found?, &address),
                }
            }
            Self::Send { recipient, amount, denom, memo, confirmation } => {
                session.relay_for_memo(&memo).await;
                let chain = session.chain()?;
                let recipient = nyxd_client::parse_address(recipient.trim(), &chain.bech32_account_prefix)?;
                let Sum::Exactly(amount) = amount else {
                    let denom = Amount::new("0", &denom.unwrap_or_default()).coin(&chain)?.denom;
                    let decide = |client: SigningClient| {
                        account::send_all(session, client, recipient.clone(), denom.clone(), memo.clone())
                    };
                    return fleet::run(session, None, confirmation, decide).await;
                };
                let client = session.signing()?;
                let coin = session.coin_in(amount, denom)?;
                Output::of(&account::send(session, &client, &recipient, coin, &memo).await?)
            }
            Self::SendMultiple { input, memo, resume, options } => {
                session.relay_for_memo(&memo).await;
                bulk::payouts::run(session, &input, &memo, resume, &options).await
            }
        }
    }
}

/// The text is the key alone, as `nyxd` and `signature verify` read it.
fn public_key(key: &PublicKey, address: &AccountId) -> Ran {
    let mut json: serde_json::Value =
        serde_json::from_str(&key.to_json()).map_err(|reason| CliError::value("the public key", "", reason))?;
    let text = format!("{json:#}");
    progress(&format!("address: {address}"));
    json["address"] = address.to_string().into();
    Ok(Output::json(&json)?.with_text(text))
}
