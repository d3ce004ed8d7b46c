//! `nym-cli status`: how things stand for accounts. This file gathers the facts of each, and [`report::judge`] decides.

mod admins;
mod advice;
mod delegator;
mod member;
pub(crate) mod notice;
mod operator;
mod reader;
mod report;
mod subjects;
mod summary;

use clap::Args;
use cosmwasm_std::Coin;
use futures::{StreamExt, stream};
use nym_files::shell_word;
use nym_governance::{Members, Pending};
use nym_mixnet_contract::msg::NodeOffer;
use nym_mixnet_contract::types::NodeId;
use nyxd_client::vesting::Schedule;
use nyxd_client::{AccountId, Ledger};
use serde::{Serialize, Serializer};

use self::delegator::Delegator;
use self::member::{Leaver, Member};
use self::operator::Operator;
use self::reader::{Epoch, Reader, in_time};
use self::report::Commands;
use self::subjects::Subject;
use self::summary::{Row, Summary};
use crate::mixnet::listing::market::Market;
use crate::output::Output;
use crate::{CliError, Session};

/// Each has about six requests open, and our RPC nodes allow a client 200 connections.
const CONCURRENT_ACCOUNTS: usize = 20;

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Addresses, node IDs, identity keys, or names of stored keys, in which `*` stands for any text [default: your account, or
    /// all stored keys]
    #[arg(value_name = "ACCOUNT")]
    accounts: Vec<String>,
}

/// A fact, or why it is unknown.
type Known<T> = Result<T, String>;

/// All that was read. In JSON, what is unknown is null, and a check says why.
#[derive(Serialize)]
struct Facts {
    address: AccountId,
    /// Unix seconds: the chain's time, or the machine's if that is later.
    time: u64,
    balance: Coin,
    /// False until the account has received tokens.
    exists: bool,
    governance: Pending,
    #[serde(skip)]
    other_admins: Known<Vec<String>>,
    #[serde(serialize_with = "or_null")]
    vesting: Known<Option<Schedule>>,
    /// The nodes that this account can take over.
    #[serde(serialize_with = "or_null")]
    offers: Known<Vec<NodeOffer>>,
    #[serde(serialize_with = "or_null")]
    operator: Known<Option<Operator>>,
    #[serde(serialize_with = "or_null")]
    delegator: Known<Option<Delegator>>,
    #[serde(serialize_with = "or_null")]
    member: Known<Option<Member>>,
    #[serde(serialize_with = "or_null")]
    departure: Known<Option<Leaver>>,
    /// They are read only if a passed proposal lacks votes.
    #[serde(skip)]
    members: Option<Members>,
    #[serde(serialize_with = "or_null")]
    epoch: Known<Epoch>,
    /// The nodes that the account has stake on, and the active ones if it needs advice.
    #[serde(skip)]
    market: Known<Market>,
    /// The base units of one token.
    #[serde(skip)]
    token: u128,
}

/// An account's facts, and how commands for it are written.
struct Examined {
    facts: Facts,
    commands: Commands,
}

impl Arguments {
    pub(crate) async fn run(self, session: &Session) -> Result<Output, CliError> {
        let (subjects, is_list) = subjects::of(session, &self.accounts)?;
        let reader = Reader::new(session).await?;
        let reads = subjects.iter().enumerate().map(|(index, subject)| {
            let read = Box::pin(examine(&reader, subject));
            async move { (index, read.await) }
        });
        let mut examined: Vec<(usize, Result<Examined, CliError>)> =
            stream::iter(reads).buffer_unordered(CONCURRENT_ACCOUNTS).collect().await;
        examined.sort_by_key(|(index, _)| *index);
        if !is_list && let Some((_, only)) = examined.pop() {
            let Examined { facts, commands } = only?;
            let report = report::judge(&facts, &commands);
            return Ok(Output::json(&report)?.with_text(report.to_string().trim_end().to_owned()));
        }
        let summary = Summary::new(examined.iter().map(|(index, examined)| Row::new(&subjects[*index], examined)));
        let output = Output::of(&summary)?;
        Ok(if summary.has_failed() { output.failing() } else { output })
    }
}

async fn examine(reader: &Reader<'_>, subject: &Subject) -> Result<Examined, CliError> {
    let (address, key) = subject.account(reader).await?;
    let choice = &reader.session.network;
    let file = choice.env_file.as_ref().map(|file| format!(" -c {}", shell_word(&file.to_string_lossy())));
    let built_in = choice.network.as_ref().map(|name| format!(" --network {}", shell_word(name)));
    let commands = Commands { network: file.or(built_in).unwrap_or_default(), key };
    Ok(Examined { facts: gather(reader, &address).await?, commands })
}

/// It fails only if the chain does not tell the balance.
async fn gather(reader: &Reader<'_>, address: &AccountId) -> Result<Facts, CliError> {
    let (funds, quorum, (mut member, departure), (operator, delegator, market), vesting, offers, epoch, other_admins) = tokio::join!(
        reader.required("the balance", funds(reader, address)),
        reader.quorum(),
        Box::pin(member::read(reader, address)),
        Box::pin(stakes(reader, address)),
        in_time(vesting(reader, address)),
        reader.offers(),
        reader.epoch(),
        reader.other_admins(),
    );
    let (balance, exists) = funds?;
    if let Ok(Some(member)) = &mut member {
        member.note_votes(&quorum.pending);
    }
    let is_own = |offer: &&NodeOffer| offer.to.as_str() == address.as_ref();
    Ok(Facts {
        address: address.clone(),
        time: reader.time,
        balance,
        exists,
        governance: quorum.pending.clone(),
        other_admins,
        vesting,
        offers: offers.map(|offers| offers.iter().filter(is_own).cloned().collect()),
        operator,
        delegator,
        member,
        departure,
        members: quorum.members.clone(),
        epoch,
        market,
        token: 10_u128.saturating_pow(reader.network.details.chain_details.mix_denom.display_exponent),
    })
}

/// The balance, and whether the account exists.
async fn funds(reader: &Reader<'_>, address: &AccountId) -> Result<(Coin, bool), CliError> {
    let balance = Ledger::balance(&reader.chain, address, reader.chain.mix_denom()).await?;
    let exists = !balance.amount.is_zero() || reader.chain.account(address).await?.is_some();
    Ok((balance, exists))
}

async fn stakes(
    reader: &Reader<'_>,
    address: &AccountId,
) -> (Known<Option<Operator>>, Known<Option<Delegator>>, Known<Market>) {
    let (mut operator, delegator) =
        tokio::join!(Box::pin(Operator::read(reader, address)), in_time(Delegator::read(reader, address)));
    let bonded = match &mut operator {
        Ok(Some(Operator::Bonded(bonded))) => Some(bonded),
        _ => None,
    };
    let holder = delegator.as_ref().ok().and_then(Option::as_ref);
    if bonded.is_none() && holder.is_none() {
        return (operator, delegator, Err("the account has no stake".to_owned()));
    }
    let mut node_ids: Vec<NodeId> = holder.map(Delegator::node_ids).unwrap_or_default();
    node_ids.extend(bonded.as_ref().map(|bonded| bonded.node_id()));
    let traffic = async {
        if let Some(bonded) = bonded {
            bonded.read_traffic(reader).await;
        }
    };
    let needs_advice = |market: &Market| holder.is_some_and(|holder| holder.needs_advice(market));
    let (market, ()) = tokio::join!(Box::pin(reader.market(node_ids, needs_advice)), Box::pin(traffic));
    (operator, delegator, market)
}

async fn vesting(reader: &Reader<'_>, address: &AccountId) -> Result<Option<Schedule>, CliError> {
    if reader.network.details.contracts.vesting_contract_address.is_none() {
        return Ok(None);
    }
    // A staking address finds the account that it stakes for.
    let vesting = reader.session.vesting()?;
    match vesting.account(address).await? {
        Some(account) if account.owner_address.as_str() == address.as_ref() => Ok(vesting.schedule(address).await?),
        _ => Ok(None),
    }
}

fn or_null<T: Serialize, S: Serializer>(known: &Known<T>, serializer: S) -> Result<S::Ok, S::Error> {
    known.as_ref().ok().serialize(serializer)
}
