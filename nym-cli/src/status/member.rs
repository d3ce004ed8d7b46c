//! A member of the quorum: its key share, how many signers may still fail, and the votes that it owes.

use std::sync::Arc;

use cosmwasm_std::Coin;
use nym_governance::{Departure, Keys, Pending, PendingProposal, Voters};
use nym_program::Check;
use nyxd_client::{AccountId, Ledger, QueryClient, QuorumContracts};
use serde::Serialize;

use super::report::{Commands, top_up};
use super::{Known, Reader, in_time, or_null};
use crate::CliError;
use crate::output::for_people;

/// In tokens. `network check` warns at the same balance.
const MIN_BALANCE: u128 = 10;
const MAX_NAMED: usize = 3;
const DOCTOR: &str = "nym-api doctor  # on the signer's machine, with its --folder";
const CEREMONY: &str = "nym-api dkg status  # on the signer's machine";

#[derive(Serialize)]
pub(super) struct Member {
    /// The signer's account, also if its governance key was asked for.
    address: AccountId,
    governance_key: Option<AccountId>,
    balance: Coin,
    is_in_ceremony: bool,
    /// `None` before the first ceremony has ended.
    #[serde(serialize_with = "or_null")]
    keys: Arc<Known<Option<Keys>>>,
    #[serde(serialize_with = "or_null")]
    votes_owed: Known<Vec<u64>>,
}

/// A signer that the quorum has removed.
#[derive(Serialize)]
pub(super) struct Leaver {
    pub(super) address: AccountId,
    #[serde(flatten)]
    pub(super) departure: Departure,
}

/// An account is at most one of the two. The votes that a member owes are left to [`Member::note_votes`].
pub(super) async fn read(reader: &Reader<'_>, account: &AccountId) -> (Known<Option<Member>>, Known<Option<Leaver>>) {
    if reader.network.details.contracts.group_contract_address.is_none() {
        return (Ok(None), Ok(None));
    }
    let find = async {
        let contracts = QuorumContracts::of(&reader.network, reader.chain.clone())?;
        let address = contracts.multisig.owner_of_governance_key(account).await?.unwrap_or_else(|| account.clone());
        let is_member = contracts.group.member(&address).await?.unwrap_or(0) > 0;
        Ok::<_, CliError>((contracts, address, is_member))
    };
    match in_time(find).await {
        Err(reason) => (Err(reason), Ok(None)),
        Ok((contracts, address, true)) => (Member::read(reader, &contracts, address).await.map(Some), Ok(None)),
        Ok((contracts, address, false)) => {
            let departure = in_time(Departure::read(&contracts.dkg, &address)).await;
            (Ok(None), departure.map(|departure| departure.map(|departure| Leaver { address, departure })))
        }
    }
}

impl Member {
    async fn read(reader: &Reader<'_>, contracts: &QuorumContracts<QueryClient>, address: AccountId) -> Known<Self> {
        let own = async {
            tokio::try_join!(
                contracts.multisig.governance_key(&address),
                Ledger::balance(&reader.chain, &address, reader.chain.mix_denom()),
                contracts.dkg.current_epoch(),
            )
        };
        let (own, keys) = tokio::join!(in_time(own), reader.keys(&contracts.dkg));
        let (governance_key, balance, epoch) = own?;
        let is_in_ceremony = epoch.state.resharing().is_some();
        Ok(Self { address, governance_key, balance, is_in_ceremony, keys, votes_owed: Err(String::new()) })
    }

    /// A vote is also owed on a passed proposal that today's members or threshold block.
    pub(super) fn note_votes(&mut self, pending: &Pending) {
        let own = self.address.to_string();
        let owed = pending.proposals.iter().filter_map(|proposal| {
            let votes = proposal.votes.as_ref()?;
            proposal.id.filter(|_| !votes.passes && votes.can_vote.contains(&own))
        });
        let owed = Vec::from_iter(owed);
        let is_uncounted = |proposal: &PendingProposal| proposal.voters == Voters::Quorum && proposal.votes.is_none();
        let is_known = !owed.is_empty() || (pending.gaps.is_empty() && !pending.proposals.iter().any(is_uncounted));
        self.votes_owed = if is_known { Ok(owed) } else { Err("not all proposals are known".to_owned()) };
    }
}

pub(super) fn judge(member: &Member, token: u128, commands: &Commands) -> Vec<Check> {
    let ceremony = if member.is_in_ceremony { "; a ceremony is running" } else { "" };
    let mut checks = match &*member.keys {
        Err(reason) => vec![commands.unread("share", reason)],
        Ok(None) => {
            vec![
                Check::bad("share", format!("the quorum has no keys, and issues no ticketbooks{ceremony}"))
                    .with_next(CEREMONY.to_owned()),
            ]
        }
        Ok(Some(keys)) => vec![share(keys, member.address.as_ref(), ceremony), margin(keys, commands)],
    };
    if member.balance.amount.u128() < MIN_BALANCE.saturating_mul(token) {
        let next = top_up(member.address.as_ref(), MIN_BALANCE, token, &member.balance.denom, commands);
        checks.push(
            Check::doubtful("fees", format!("the signer has only {}", for_people(&member.balance))).with_next(next),
        );
    }
    checks.push(votes(member, commands));
    checks
}

fn share(keys: &Keys, address: &str, ceremony: &str) -> Check {
    let Some(own) = keys.signers.iter().find(|signer| signer.address == address) else {
        return Check::doubtful("share", format!("{address} has no share of the keys in service{ceremony}"))
            .with_next(CEREMONY.to_owned());
    };
    let found = format!("{} has share {}", own.label(), own.index);
    match own.fault {
        Some(fault) => Check::bad("share", format!("{found}, but {fault}{ceremony}")).with_next(DOCTOR),
        None => Check::good("share", format!("{found}, and is ready to sign{ceremony}")),
    }
}

fn margin(keys: &Keys, commands: &Commands) -> Check {
    let mut faults = Vec::from_iter(
        keys.signers.iter().filter_map(|signer| Some(format!("; {} {}", signer.label(), signer.fault?))),
    );
    let (all, ready) = (keys.signers.len(), keys.signers.len() - faults.len());
    if faults.len() > MAX_NAMED {
        let more = faults.split_off(MAX_NAMED).len();
        faults.push(format!("; and {more} more"));
    }
    let (found, faults) =
        (format!("{ready} of {all} signers are ready and {} are needed", keys.threshold), faults.concat());
    let check = commands.query("network check");
    match ready.checked_sub(keys.threshold) {
        None => Check::bad("quorum", format!("{found}, so no ticketbook can be issued{faults}")).with_next(check),
        Some(0) if ready == all => Check::doubtful("quorum", format!("{found}, so none may fail"))
            .with_next(commands.query("quorum propose add-member --help")),
        Some(0) => Check::doubtful("quorum", format!("{found}, so no other may fail{faults}")).with_next(check),
        Some(spare) if ready == all => Check::good("quorum", format!("{found}, so {spare} may fail")),
        Some(spare) => Check::doubtful("quorum", format!("{found}, so {spare} more may fail{faults}")).with_next(check),
    }
}

fn votes(member: &Member, commands: &Commands) -> Check {
    match member.votes_owed.as_deref() {
        Err(reason) => Check::unknown("votes", format!("they cannot be read: {reason}"))
            .with_next(commands.query("quorum proposals")),
        Ok([]) => Check::good("votes", "none is owed"),
        Ok(owed @ [first, ..]) => {
            let ids = Vec::from_iter(owed.iter().map(ToString::to_string)).join(", ");
            let key = member.governance_key.as_ref().map(|key| format!(", by the governance key {key}"));
            let detail = format!("a vote is owed on proposal {ids}{}", key.unwrap_or_default());
            let next = format!("quorum show {first}  # then: quorum vote {first} yes, or no");
            Check::doubtful("votes", detail).with_next(commands.query(&next))
        }
    }
}
