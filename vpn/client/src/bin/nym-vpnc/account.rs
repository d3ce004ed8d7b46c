//! `account`: the wallet and its tickets.

use std::io::{self, IsTerminal};

use clap::Subcommand;
use nym_ecash::TicketType;
use nym_network::DenomDetails;
use nym_vpnc::sessions::Sessions;
use nym_vpnc::{Account, Result};
use serde_json::{Value, json};
use zeroize::Zeroizing;

use crate::{Context, Switch};

#[derive(Subcommand)]
pub enum Command {
    /// Store a wallet's mnemonic, read from a prompt or standard input
    Set {
        /// The mnemonic, or `-` for standard input. Other users can see arguments
        #[arg(hide = true)]
        words: Option<String>,
        /// Kept for scripts; there are no other accounts
        #[arg(long, alias = "mode", hide = true, value_parser = ["blockchain", "decentralised"])]
        location: Option<String>,
    },
    /// Show the account's address
    Get,
    /// Show the account's balance
    Balance,
    /// Show the remaining tickets and those spent at each gateway
    Summary,
    /// Buy an entry and an exit ticketbook (each 50 tickets of 500 MB, valid for a week), or resume a purchase
    ObtainTicketbooks {
        /// Number of ticketbooks of each type
        #[arg(long, value_name = "COUNT", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=20))]
        amount: u8,
        /// Kept for scripts; there is no other
        #[arg(long, hide = true, value_parser = ["smartcontract"])]
        source: Option<String>,
    },
    /// Buy ticketbooks automatically before tickets run out
    AutoBuy { switch: Switch },
    /// Delete the mnemonic, keys and all tickets
    Forget {
        /// Delete even if tickets remain
        #[arg(long)]
        yes: bool,
    },
}

impl Command {
    pub async fn run(self, mut context: Context) -> Result<()> {
        let (text, object) = match self {
            Self::Set { words, .. } => {
                let address = context.account().await?.set(&read_words(words)?)?;
                (format!("the account is {address}"), json!({"address": address}))
            }
            Self::Get => {
                let (address, auto_buy) = (context.account().await?.address()?, context.settings.auto_buy);
                (
                    format!("the account is {address}\n{}", buying(auto_buy)),
                    json!({"address": address, "auto_buy": auto_buy}),
                )
            }
            Self::Balance => {
                let (amount, denom) = (context.account().await?.balance().await?, denom(&context)?);
                (coins(amount, &denom), json!({"amount": amount.to_string(), "denom": denom.base}))
            }
            Self::Summary => summary(&context, &context.account().await?).await?,
            Self::ObtainTicketbooks { amount, .. } => obtain(&context, amount).await?,
            Self::AutoBuy { switch } => {
                context.settings.auto_buy = switch == Switch::On;
                context.apply().await?;
                (buying(context.settings.auto_buy).to_owned(), json!({"auto_buy": context.settings.auto_buy}))
            }
            Self::Forget { yes } => {
                Account::forget(&context.home, yes).await?;
                // The next wallet has not agreed to it.
                context.settings.auto_buy = false;
                context.apply().await?;
                ("removed the mnemonic, keys and tickets".to_owned(), json!({"address": null}))
            }
        };
        context.output.print(text, &object);
        Ok(())
    }
}

async fn obtain(context: &Context, amount: u8) -> Result<(String, Value)> {
    let account = context.account().await?;
    account.address()?;
    let mut types = vec![TicketType::V1WireguardEntry, TicketType::V1WireguardExit];
    types.extend(context.settings.legacy.then_some(TicketType::V1MixnetEntry));
    // A run that was interrupted had bought the types before that one.
    let unfinished = account.unfinished().await?;
    let bought = types.iter().position(|kind| unfinished.contains(kind)).unwrap_or(0);
    let price = coins(account.price().await?, &denom(context)?);
    for kind in types.repeat(amount.into()).into_iter().skip(bought) {
        context.note(format!("getting a {kind} ticketbook; one costs {price}"));
        account.buy(kind, &mut |step| tracing::info!("{step}")).await?;
    }
    context.tell().await?;
    summary(context, &account).await
}

async fn summary(context: &Context, account: &Account) -> Result<(String, Value)> {
    let (mut lines, mut books, mut spent) = (Vec::new(), Vec::new(), Vec::new());
    for book in account.ticketbooks().await? {
        let (kind, left, expiration) = (book.ticket_type, book.left(), book.expiration.to_string());
        lines.push(format!("{kind}: {left} tickets left, valid until {expiration}"));
        books.push(json!({"type": kind, "tickets_left": left, "expiration": expiration}));
    }
    if books.is_empty() {
        lines.push("no tickets: `nym-vpnc account obtain-ticketbooks` buys some".to_owned());
    }
    let unfinished = account.unfinished().await?;
    lines.extend(unfinished.iter().map(|kind| format!("{kind}: `obtain-ticketbooks` has a purchase to finish")));
    for session in Sessions::load(&context.home)?.list().iter().filter(|session| session.tickets > 0) {
        let (kind, gateway, tickets) = (session.ticket_type, &session.gateway, session.tickets);
        let doubt = session.unanswered.as_ref().map(|_| ", the last one unconfirmed");
        lines.push(format!("{kind}: {tickets} to {gateway}{}", doubt.unwrap_or_default()));
        spent.push(json!({"type": kind, "gateway": gateway, "tickets": tickets, "unanswered": doubt.is_some()}));
    }
    Ok((lines.join("\n"), json!({"ticketbooks": books, "unfinished": unfinished, "spent": spent})))
}

fn read_words(given: Option<String>) -> io::Result<Zeroizing<String>> {
    let words = match given.filter(|words| words != "-") {
        Some(words) => {
            tracing::warn!("a mnemonic passed as an argument stays in the shell history: omit it to be prompted");
            words
        }
        None if io::stdin().is_terminal() => rpassword::prompt_password("mnemonic (not shown): ")?,
        None => return nym_input::Kind::Mnemonic.text_from(io::stdin()),
    };
    Ok(Zeroizing::new(words))
}

fn buying(auto_buy: bool) -> &'static str {
    if auto_buy { "ticketbooks are bought before tickets run out" } else { "ticketbooks are not bought automatically" }
}

fn denom(context: &Context) -> Result<DenomDetails> {
    Ok(context.network()?.details.chain_details.mix_denom)
}

fn coins(amount: u128, denom: &DenomDetails) -> String {
    let whole = cosmwasm_std::Decimal::from_atomics(amount, denom.display_exponent);
    whole.map_or_else(|_| format!("{amount}{}", denom.base), |whole| format!("{whole} {}", denom.display))
}
