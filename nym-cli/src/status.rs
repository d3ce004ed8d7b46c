//! `nym-cli status`: how things stand for an account. This file gathers the facts, and [`report::judge`] decides.

mod admins;
mod advice;
mod delegator;
mod member;
pub(crate) mod notice;
mod operator;
mod report;

use std::fmt::Display;
use std::time::Duration;

use clap::Args;
use cosmwasm_std::Coin;
use futures::future::join_all;
use nym_files::shell_word;
use nym_governance::{Governance, Members, Pending, PendingProposal, Voters};
use nym_mixnet_contract::msg::NodeOffer;
use nym_network::Network;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::vesting::Schedule;
use nyxd_client::{AccountId, ClientError, Ledger, chain_time, redacted};
use serde::{Serialize, Serializer};
use tokio::time::{Instant, timeout_at};
use url::Url;

use self::delegator::Delegator;
use self::member::{Leaver, Member};
use self::operator::Operator;
use self::report::Commands;
use crate::keys::{Keyring, address_or_key};
use crate::mixnet::listing::market::Market;
use crate::output::Output;
use crate::{CliError, Session};

/// For all reads together. A nym-api or a signer gets less.
const TIMEOUT: Duration = Duration::from_secs(20);
/// The votes of so many proposals are read, the most urgent first.
const MAX_COUNTED: usize = 20;

#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// An address, or a stored key's name [default: your account, or the only stored key]
    address: Option<String>,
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
    /// It is read only for an account with stake.
    #[serde(skip)]
    market: Known<Market>,
    /// The base units of one token.
    #[serde(skip)]
    token: u128,
}

#[derive(Serialize)]
struct Epoch {
    number: u32,
    /// Unix seconds.
    ends: u64,
}

/// What the reads of one run share.
struct Reader<'a> {
    session: &'a Session,
    network: Network,
    apis: Vec<Url>,
    address: AccountId,
    time: u64,
    deadline: Instant,
}

impl Arguments {
    pub(crate) async fn run(self, session: &Session) -> Result<Output, CliError> {
        let network = session.network()?;
        let (address, key) = self.account(session, &network.details.chain_details.bech32_account_prefix)?;
        let facts = Box::pin(gather(session, network, address)).await?;
        let choice = &session.network;
        let file = choice.env_file.as_ref().map(|file| format!(" -c {}", shell_word(&file.to_string_lossy())));
        let built_in = choice.network.as_ref().map(|name| format!(" --network {}", shell_word(name)));
        let commands = Commands { network: file.or(built_in).unwrap_or_default(), key };
        let report = report::judge(&facts, &commands);
        Ok(Output::json(&report)?.with_text(report.to_string().trim_end().to_owned()))
    }

    /// The account, and the name of its stored key if it was named by one. Nothing is asked on the terminal.
    fn account(self, session: &Session, prefix: &str) -> Result<(AccountId, Option<String>), CliError> {
        let stored = |text: &str| Some(Keyring::open().and_then(|keys| keys.get(text.trim())).ok()?.name);
        if let Some(text) = self.address {
            return Ok((address_or_key(&text, prefix)?, stored(&text)));
        }
        if session.secret.is_given() {
            return Ok((session.secret.account(prefix)?.0, session.secret.from.as_deref().and_then(stored)));
        }
        match Keyring::open().and_then(|keys| keys.list()).unwrap_or_default().as_slice() {
            [key] => Ok((key.address(prefix)?, Some(key.name.clone()))),
            _ => Err(CliError::Usage("name the account: `nym-cli status ADDRESS`, or the name of a stored key")),
        }
    }
}

/// It fails only if the chain does not tell the time and the balance.
async fn gather(session: &Session, network: Network, address: AccountId) -> Result<Facts, CliError> {
    let (chain, deadline) = (session.queries()?, Instant::now() + TIMEOUT);
    let first = async { tokio::try_join!(chain_time(&chain), Ledger::balance(&chain, &address, chain.mix_denom())) };
    let (time, balance) = timeout_at(deadline, first).await.map_err(|_| ClientError::Rpc {
        what: "the balance",
        url: redacted(&chain.config().rpc_url),
        reason: no_answer(),
    })??;
    let token = 10_u128.saturating_pow(network.details.chain_details.mix_denom.display_exponent);
    let (apis, time) = (network.details.nym_apis().cloned().collect(), time.unsigned_abs());
    let governance = session.governance()?;
    let reader = Reader { session, network, apis, address, time, deadline };
    let ((pending, member, departure, members), (operator, delegator, market), vesting, offers, epoch, other_admins) = tokio::join!(
        Box::pin(reader.quorum(&governance)),
        Box::pin(reader.stakes()),
        reader.in_time(reader.vesting()),
        reader.in_time(reader.offers()),
        reader.in_time(reader.epoch()),
        reader.in_time(admins::read(&chain, &governance)),
    );
    let address = reader.address;
    Ok(Facts {
        address,
        time,
        balance,
        governance: pending,
        other_admins,
        vesting,
        offers,
        operator,
        delegator,
        member,
        departure,
        members,
        epoch,
        market,
        token,
    })
}

impl Reader<'_> {
    async fn in_time<T, E: Display>(&self, read: impl Future<Output = Result<T, E>>) -> Known<T> {
        timeout_at(self.deadline, Box::pin(read)).await.map_err(|_| no_answer())?.map_err(|error| error.to_string())
    }

    fn mixnet(&self) -> Result<Mixnet, CliError> {
        self.session.mixnet()
    }

    async fn quorum(
        &self,
        governance: &Governance,
    ) -> (Pending, Known<Option<Member>>, Known<Option<Leaver>>, Option<Members>) {
        let role = async {
            let member = self.in_time(Member::read(self)).await;
            let leaver = if matches!(member, Ok(None)) { self.in_time(Leaver::read(self)).await } else { Ok(None) };
            (member, leaver)
        };
        // It has a time limit of its own, at which it keeps what it has read.
        let (mut pending, (mut member, leaver)) = tokio::join!(governance.pending(), role);
        if self.network.details.contracts.multisig_contract_address.is_none() {
            pending.gaps.push("the network file names no multisig, so the quorum's proposals are unknown".to_owned());
        }
        // Votes cost more to read, so they come second: no flood of them hides a proposal.
        let of_quorum = pending.proposals.iter_mut().filter(|proposal| proposal.voters == Voters::Quorum);
        join_all(of_quorum.take(MAX_COUNTED).map(|proposal| async move {
            let Some(id) = proposal.id else { return };
            proposal.votes = self.in_time(governance.details(id, true)).await.ok().and_then(|details| details.votes);
        }))
        .await;
        if let Ok(Some(member)) = &mut member {
            member.note_votes(&pending);
        }
        let is_any_blocked = pending.proposals.iter().any(PendingProposal::is_blocked);
        let members = if is_any_blocked { self.in_time(governance.members()).await.ok() } else { None };
        (pending, member, leaver, members)
    }

    async fn stakes(&self) -> (Known<Option<Operator>>, Known<Option<Delegator>>, Known<Market>) {
        let (mut operator, delegator) =
            tokio::join!(self.in_time(Operator::read(self)), self.in_time(Delegator::read(self)));
        let bonded = match &mut operator {
            Ok(Some(Operator::Bonded(bonded))) => Some(bonded),
            _ => None,
        };
        if bonded.is_none() && !matches!(delegator, Ok(Some(_))) {
            return (operator, delegator, Err("the account has no stake".to_owned()));
        }
        let traffic = async {
            if let Some(bonded) = bonded {
                bonded.read_traffic(self).await;
            }
        };
        let market = self.in_time(async { Market::read(&self.mixnet()?, &self.apis).await });
        let (market, ()) = tokio::join!(market, traffic);
        (operator, delegator, market)
    }

    async fn vesting(&self) -> Result<Option<Schedule>, CliError> {
        if self.network.details.contracts.vesting_contract_address.is_none() {
            return Ok(None);
        }
        let vesting = self.session.vesting()?;
        // A staking address finds the account that it stakes for.
        match vesting.account(&self.address).await? {
            Some(account) if account.owner_address.as_str() == self.address.as_ref() => {
                Ok(vesting.schedule(&self.address).await?)
            }
            _ => Ok(None),
        }
    }

    async fn offers(&self) -> Result<Vec<NodeOffer>, CliError> {
        let mut offers = self.mixnet()?.node_offers().await?;
        offers.retain(|offer| offer.to.as_str() == self.address.as_ref());
        Ok(offers)
    }

    async fn epoch(&self) -> Result<Epoch, CliError> {
        let interval = self.mixnet()?.current_interval().await?.interval;
        Ok(Epoch { number: interval.current_epoch_absolute_id(), ends: interval.epoch_end_unix().unsigned_abs() })
    }
}

fn no_answer() -> String {
    format!("no answer within {} s", TIMEOUT.as_secs())
}

fn or_null<T: Serialize, S: Serializer>(known: &Known<T>, serializer: S) -> Result<S::Ok, S::Error> {
    known.as_ref().ok().serialize(serializer)
}
