//! `account`: the wallet and its tickets.

use std::io::{self, IsTerminal};

use clap::builder::FalseyValueParser;
use clap::{Args, Subcommand, ValueEnum};
use nym_files::{Secret, format_time};
use nym_network::ChainDetails;
use nym_program::Exit;
use nym_ticketbooks::{BUY_NOW, COMMON_TYPE, NOW_WARNING, Outcome, Progress, narrate, on_their_way};
use nyxd_client::display_amount;
use serde_json::{Value, json};
use zeroize::Zeroizing;

use super::control::Request;
use super::remote::Reply;
use super::{Context, Switch};
use crate::account::paid_hops;
use crate::sessions::Sessions;
use crate::{Account, Error, Result};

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
    /// Show the account's page in the explorer
    Links {
        /// Kept for scripts; the explorer is in English
        #[arg(long, hide = true)]
        locale: Option<String>,
    },
    /// Buy ticketbooks (each 50 tickets, valid for a week), or resume a purchase. It takes up to 30 minutes, and up to a day
    /// while you have tickets: random times hide which account is yours
    ObtainTicketbooks {
        /// Buy upstream's types, for its gateways. A gateway sees the type [default: one type for every hop, where the network has it]
        #[arg(long = "type", value_name = "TYPE")]
        books: Option<Books>,
        /// Number of ticketbooks of each type
        #[arg(long, value_name = "COUNT", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=20))]
        amount: u8,
        /// Kept for scripts; there is no other
        #[arg(long, hide = true, value_parser = ["smartcontract"])]
        source: Option<String>,
        #[command(flatten)]
        haste: Haste,
    },
    /// Skip the tickets that another copy of this folder has spent, and let a client that has stopped pay again
    CheckTickets,
    /// Order ticketbooks from a credential proxy instead of paying on the chain; makes an account if there is none
    Proxy {
        /// The proxy's URL, or `off`
        url: String,
    },
    /// Add a voucher to the credit at the credential proxy
    Voucher { code: String },
    /// Pay NYM for credit at the credential proxy, or add a transfer that you have sent
    Transfer {
        /// The hash of a transfer that you have sent
        #[arg(required_unless_present = "books", conflicts_with = "books")]
        hash: Option<String>,
        /// Pay for so many ticketbooks from this account, at a random time within 30 minutes
        #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u32).range(1..))]
        books: Option<u32>,
        #[command(flatten)]
        haste: Haste,
    },
    /// While connected, keep one ticketbook paid ahead, and collect it before tickets run out
    AutoBuy { switch: Switch },
    /// Delete the mnemonic, keys and all tickets
    Forget {
        /// Delete even if tickets remain
        #[arg(long)]
        yes: bool,
    },
}

#[derive(Args)]
pub struct Haste {
    /// Skip the random wait. Your gateways and your internet provider can then tell which account is yours
    #[arg(long, env = BUY_NOW, value_parser = FalseyValueParser::new())]
    now: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Books {
    /// One for the entry and one for the exit, 25 GB
    Wireguard,
    /// One for the entry of mixnet mode, 10 GB
    Mixnet,
    /// These three
    All,
}

#[derive(Subcommand)]
pub enum Device {
    /// Show the device's public key
    Get,
}

impl Command {
    pub fn mnemonic(&self) -> Result<Option<Secret>> {
        let Self::Set { words, .. } = self else { return Ok(None) };
        Ok(Some(Secret::new(read_words(words.clone())?.as_str())))
    }

    pub(crate) fn is_at_once(&self) -> bool {
        matches!(self, Self::ObtainTicketbooks { haste, .. } | Self::Transfer { haste, .. } if haste.now)
    }

    pub(crate) fn changes_account(&self) -> bool {
        matches!(self, Self::Set { .. } | Self::Forget { .. } | Self::Proxy { .. })
    }

    pub async fn run(self, mut context: Context) -> Result<()> {
        // The daemon has parsed the words again, but has other variables than its caller.
        context.given.is_at_once |= self.is_at_once();
        let (text, object) = match self {
            Self::Set { .. } => {
                let address =
                    context.account().await?.set(context.given.mnemonic.as_ref().map_or("", Secret::expose))?;
                (format!("the account is {address}"), json!({"address": address}))
            }
            Self::Get => {
                let (address, auto_buy) = (context.account().await?.address()?, context.settings.auto_buy);
                (
                    format!("the account is {address}\n{}", buying(auto_buy)),
                    json!({"address": address, "auto_buy": auto_buy, "mode": "decentralised"}),
                )
            }
            Self::Balance => {
                let account = context.account().await?;
                let amount = account.balance().await?;
                let chain = chain(&context)?;
                let mut text = display_amount(amount, &chain.mix_denom.base, &chain);
                let mut object = json!({"amount": amount.to_string(), "denom": chain.mix_denom.base});
                if let Some(proxy) = account.proxy()? {
                    let (line, credit) = credit(proxy.credit().await?);
                    (text, object["credit"]) = (format!("{text}\n{line}"), credit["credit"].clone());
                }
                let ready_by = account.wallet.store.ready_by().await?;
                text.extend(ready_by.map(|ready_by| format!("\n{}", on_their_way(ready_by))));
                object["ready_by"] = json!(ready_by.map(format_time));
                (text, object)
            }
            Self::Proxy { url } if url == "off" => {
                context.change(|options| options.credential_proxy.clear()).await?;
                ("ticketbooks are paid from the wallet; credit stays at the proxy".to_owned(), json!({"credit": null}))
            }
            Self::Proxy { url } => {
                let account = context.account().await?;
                let (is_new, proxy) = (account.address().is_err(), account.use_proxy(&url).await?);
                if is_new {
                    context
                        .note(format_args!("made an account: back up {}", context.home.path(crate::WORDS).display()));
                }
                credit(proxy.credit().await?)
            }
            Self::Voucher { code } => credit(proxy(&context.account().await?).await?.redeem_voucher(&code).await?),
            Self::Transfer { hash, books, .. } => {
                let account = buyer(&context).await?;
                let proxy = proxy(&account).await?;
                credit(match books {
                    Some(books) => {
                        narrated(&context, async |progress| account.transfer(&proxy, books, progress).await).await?
                    }
                    None => account.claim_transfer(&proxy, &hash.unwrap_or_default()).await?,
                })
            }
            Self::Summary => summary(&context, &context.account().await?).await?,
            Self::Links { .. } => {
                let (address, details) = (context.account().await?.address()?, context.network()?.details);
                let page = details.nym_apis().find_map(|api| api.join(&format!("explorer/#/account/{address}")).ok());
                let page = page.ok_or_else(|| Error::because(Exit::NotFound, "this network names no nym-api"))?;
                (page.to_string(), json!({"account": page}))
            }
            Self::ObtainTicketbooks { books, amount, .. } => obtain(&context, books, amount).await?,
            Self::CheckTickets => {
                let check = context.account().await?.check_tickets().await?;
                context.ask(Request::Configure(Box::new(context.home.settings()?))).await?;
                (check.to_string(), json!(check))
            }
            Self::AutoBuy { switch } => {
                context.settings.auto_buy = switch == Switch::On;
                context.apply().await?;
                (buying(context.settings.auto_buy).to_owned(), json!({"auto_buy": context.settings.auto_buy}))
            }
            Self::Forget { yes } => {
                if context.daemon.is_some() {
                    if !yes && !Account::is_worthless(&context.home).await? {
                        return Err(Error::Valuable);
                    }
                    if context.ask(Request::Status).await?.is_some() {
                        context.ask(Request::Disconnect).await?;
                        context.note("disconnected: this machine's traffic is no longer protected");
                    }
                }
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

pub fn device(context: &Context) -> Result<()> {
    let identity = bs58::encode(Account::device(&context.home)?.verifying_key()).into_string();
    context.output.print(&identity, &json!({"identity": identity}));
    Ok(())
}

async fn proxy(account: &Account) -> Result<nym_ticketbooks::CredentialProxy> {
    let missing = || Error::because(Exit::NotFound, "no credential proxy is set: run `nym-vpnc account proxy URL`");
    let proxy = account.proxy()?.ok_or_else(missing)?;
    account.prepare().await?;
    Ok(proxy)
}

fn credit(books: u64) -> (String, Value) {
    (format!("credit at the credential proxy, in ticketbooks: {books}"), json!({"credit": books}))
}

/// The account, for a command that takes `--now`.
async fn buyer(context: &Context) -> Result<Account> {
    let account = context.account().await?;
    account.address()?;
    if !context.given.is_at_once {
        return Ok(account);
    }
    context.note(NOW_WARNING);
    Ok(account.at_once())
}

/// Tells the user what is bought, and for how long it will wait.
async fn narrated<T>(
    context: &Context,
    buying: impl AsyncFnOnce(&mut (dyn FnMut(Progress) + Send)) -> Result<T>,
) -> Result<T> {
    let (output, has_two_hops) = (&context.output, context.home.options()?.two_hop);
    let show = |step: &Progress, line: String| match step {
        Progress::Terms { ticket_type: COMMON_TYPE, .. } if has_two_hops => {
            output.send(Reply::Note(format!("{line}; a tunnel that pays both hops from it carries half of that")));
        }
        Progress::Terms { .. } | Progress::Depositing { .. } | Progress::Waiting { .. } => {
            output.send(Reply::Note(line));
        }
        _ => tracing::info!("{line}"),
    };
    narrate(&chain(context)?, &show, buying).await
}

async fn obtain(context: &Context, books: Option<Books>, amount: u8) -> Result<(String, Value)> {
    let account = buyer(context).await?;
    let needed = match context.home.options()?.two_hop {
        true if context.settings.legacy => Books::All,
        true => Books::Wireguard,
        false => Books::Mixnet,
    };
    let mut types = match books.unwrap_or(needed) {
        Books::All => [paid_hops(false), paid_hops(true)].concat(),
        one => paid_hops(one == Books::Mixnet).to_vec(),
    };
    let unfinished = account.unfinished().await?;
    if books.is_none() {
        if unfinished.contains(&COMMON_TYPE) && account.wallet.store.ready_by().await?.is_some() {
            // Only our contracts have such purchases, so the chain need not be asked during the wait.
            types = vec![COMMON_TYPE];
        } else {
            account.prepare().await?;
            types = account.wallet.types_to_buy(&types).await?;
        }
    }
    // A run that was interrupted had bought the types before that one.
    let bought = types.iter().position(|kind| unfinished.contains(kind)).unwrap_or(0);
    let mut is_pending = false;
    for &kind in &types[bought..] {
        let outcome = narrated(context, async |progress| account.buy(kind, amount.into(), progress).await).await?;
        is_pending |= matches!(outcome, Outcome::Pending { .. });
    }
    // Settings may have changed meanwhile.
    let running = context.ask(Request::Configure(Box::new(context.home.settings()?))).await?;
    if is_pending && running.is_none() && context.daemon.is_none() {
        context.note(
            "a running client finishes the purchase; so does this command, while `account summary` shows it on its way",
        );
    }
    summary(context, &account).await
}

async fn summary(context: &Context, account: &Account) -> Result<(String, Value)> {
    let (mut lines, mut books, mut spent) = (Vec::new(), Vec::new(), Vec::new());
    for book in account.wallet.ticketbooks().await? {
        let (kind, left, expiration) = (book.ticket_type, book.left(), book.expiration.to_string());
        lines.push(format!("{kind}: {left} tickets left, valid until {expiration}"));
        books.push(json!({"type": kind, "tickets_left": left, "expiration": expiration}));
    }
    let (unfinished, ready_by) = (account.unfinished().await?, account.wallet.store.ready_by().await?);
    let kept = account.wallet.store.expected().await?.iter().filter(|one| one.is_kept).count();
    match ready_by {
        Some(ready_by) => lines.push(on_their_way(ready_by)),
        None if books.is_empty() && kept == 0 => {
            lines.push("no tickets: `nym-vpnc account obtain-ticketbooks` buys some".to_owned());
        }
        None => {}
    }
    let interrupted = unfinished.iter().filter(|_| ready_by.is_none());
    lines.extend(interrupted.map(|kind| format!("{kind}: `obtain-ticketbooks` has a purchase to finish")));
    lines.extend(
        (kept > 0).then(|| format!("ticketbooks ordered ahead: {kept}. Each is paid within a day of its order, so keep its price in the account; `auto-buy` or `obtain-ticketbooks` collects them")),
    );
    for session in Sessions::load(&context.home)?.list().iter().filter(|session| session.tickets > 0) {
        let (kind, gateway, tickets) = (session.ticket_type, &session.gateway, session.tickets);
        let doubt = session.unanswered.as_ref().map(|_| ", the last one unconfirmed");
        lines.push(format!("{kind}: {tickets} to {gateway}{}", doubt.unwrap_or_default()));
        spent.push(json!({"type": kind, "gateway": gateway, "tickets": tickets, "unanswered": doubt.is_some()}));
    }
    let ready_by = ready_by.map(format_time);
    let object = json!({"ticketbooks": books, "unfinished": unfinished, "ready_by": ready_by, "paid_ahead": kept, "spent": spent});
    Ok((lines.join("\n"), object))
}

fn read_words(given: Option<String>) -> io::Result<Zeroizing<String>> {
    let words = match given.filter(|words| words != "-") {
        Some(words) => {
            tracing::warn!("a mnemonic passed as an argument stays in the shell history: omit it to be prompted");
            words
        }
        None if io::stdin().is_terminal() => rpassword::prompt_password("mnemonic (not shown): ")?,
        None => return nym_files::Kind::Mnemonic.text_from(io::stdin()),
    };
    Ok(Zeroizing::new(words))
}

fn buying(auto_buy: bool) -> &'static str {
    if auto_buy { "ticketbooks are bought before tickets run out" } else { "ticketbooks are not bought automatically" }
}

fn chain(context: &Context) -> Result<ChainDetails> {
    Ok(context.network()?.details.chain_details)
}
