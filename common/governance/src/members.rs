//! The quorum's members, their names and their votes.

use std::collections::BTreeMap;
use std::fmt;

use cosmwasm_std::{Decimal, Uint128};
use cw_utils::Threshold;
use cw3::Vote;
use futures::TryStreamExt;
use nyxd_client::AccountId;
use nyxd_client::dkg::Dkg;
use nyxd_client::group::Group;
use nyxd_client::group::contract::msg::QueryMsg;
use nyxd_client::multisig::contract::state::PROPOSALS;
use serde::Serialize;

use crate::{ContractKind, Governance, Pending, Result, State, Voters, malformed};

const MAX_NAME_BYTES: usize = 100;

/// A member of the quorum.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Member {
    /// The account on its server.
    pub address: String,
    /// The host that it has announced. Nobody has checked it, so show the address too.
    pub name: Option<String>,
    /// The weight of its vote.
    pub weight: u64,
}

impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&labelled(&self.address, self.name.as_deref()))
    }
}

pub(crate) fn labelled(address: &str, name: Option<&str>) -> String {
    name.map_or_else(|| address.to_owned(), |name| format!("{address} ({name})"))
}

/// All members, by address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Members(pub Vec<Member>);

impl Members {
    /// The name of the member with this address.
    pub fn name(&self, address: &str) -> Option<&str> {
        self.0.iter().find(|member| member.address == address)?.name.as_deref()
    }

    /// The address, and its name if it has one.
    pub fn label(&self, address: &str) -> String {
        labelled(address, self.name(address))
    }
}

/// The host and port of the URL that a signer has announced. `None` if it could pass for other text.
pub fn host_name(announced_url: &str) -> Option<String> {
    let url = url::Url::parse(announced_url).ok()?;
    let host = url.host_str()?;
    let name = url.port().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"));
    let is_plain = name.chars().all(|letter| letter.is_ascii_alphanumeric() || ".-_:[]".contains(letter));
    (is_plain && name.len() <= MAX_NAME_BYTES).then_some(name)
}

/// The votes on one of the quorum's proposals, by address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Tally {
    /// Who is for it.
    pub yes: Vec<String>,
    /// Who is against it.
    pub no: Vec<String>,
    /// Who has abstained.
    pub abstain: Vec<String>,
    /// Members who have no ballot and are entitled to one, because they were members when it was made.
    pub yet_to_vote: Vec<String>,
    /// The weight of those who are for it.
    pub yes_weight: u64,
    /// The weight that passes it.
    pub needed: u64,
    /// The weight of all members when it was made.
    pub total_weight: u64,
}

impl Governance {
    /// Today's members. One that has not registered in a ceremony has no name.
    pub async fn members(&self) -> Result<Members> {
        let voters: Vec<_> = self.multisig()?.voters().try_collect().await?;
        // Addresses are enough to vote by, so a DKG contract that does not answer costs only the names.
        let mut names = self.names().await.unwrap_or_default();
        let members = voters.into_iter().map(|voter| Member {
            name: names.remove(&voter.addr),
            address: voter.addr,
            weight: voter.weight,
        });
        Ok(Members(members.collect()))
    }

    async fn names(&self) -> Result<BTreeMap<String, String>> {
        let dkg: Dkg = self.contract(ContractKind::Dkg)?;
        let mut dealers = Vec::new();
        // While a ceremony begins, its list is still empty.
        if let Some(key) = dkg.in_service().await? {
            dealers = dkg.epoch_dealers(key.epoch_id).try_collect().await?;
        }
        dealers.extend(dkg.current_dealers().try_collect::<Vec<_>>().await?);
        let named =
            dealers.iter().map(|dealer| Some((dealer.address.to_string(), host_name(&dealer.announce_address)?)));
        Ok(named.flatten().collect())
    }

    /// Who has voted on a proposal, and who has not.
    pub async fn tally(&self, id: u64) -> Result<Tally> {
        self.tally_among(id, &self.members().await?).await
    }

    pub(crate) async fn tally_among(&self, id: u64, members: &Members) -> Result<Tally> {
        let proposal = self.stored_proposal(id).await?;
        let ballots: Vec<_> = self.multisig()?.votes(id).try_collect().await?;
        let mut tally = Tally {
            yes_weight: proposal.votes.yes,
            needed: needed(&proposal.threshold, proposal.total_weight),
            total_weight: proposal.total_weight,
            ..Tally::default()
        };
        for member in &members.0 {
            let has_voted = ballots.iter().any(|ballot| ballot.voter == member.address);
            if !has_voted && self.was_member(&member.address, proposal.start_height).await? {
                tally.yet_to_vote.push(member.address.clone());
            }
        }
        for ballot in ballots.into_iter().filter(|ballot| ballot.weight > 0) {
            match ballot.vote {
                Vote::Yes => tally.yes.push(ballot.voter),
                Vote::No | Vote::Veto => tally.no.push(ballot.voter),
                Vote::Abstain => tally.abstain.push(ballot.voter),
            }
        }
        Ok(tally)
    }

    /// The quorum's open proposals on which this member can vote, and has not.
    pub async fn votes_owed(&self, pending: &Pending, member: &AccountId) -> Result<Vec<u64>> {
        let mut owed = Vec::new();
        for proposal in &pending.proposals {
            if let (Voters::Quorum, State::Open, Some(id)) = (proposal.voters, proposal.state, proposal.id)
                && self.multisig()?.vote_of(id, member).await?.is_none()
                && self.was_member(member.as_ref(), self.stored_proposal(id).await?.start_height).await?
            {
                owed.push(id);
            }
        }
        Ok(owed)
    }

    /// The contract's answer lacks the height at which a proposal was made.
    async fn stored_proposal(&self, id: u64) -> Result<cw3::Proposal> {
        let key = PROPOSALS.key(id).to_vec();
        let stored = self.chain.raw_query(self.multisig()?.address(), &key).await?;
        serde_json::from_slice(&stored).map_err(|reason| malformed("a stored proposal", reason))
    }

    async fn was_member(&self, address: &str, height: u64) -> Result<bool> {
        let group: Group = self.contract(ContractKind::Group)?;
        let question = QueryMsg::Member { addr: address.to_owned(), at_height: Some(height) };
        Ok(group.ask::<cw4::MemberResponse>(&question).await?.weight.is_some_and(|weight| weight > 0))
    }
}

/// The yes votes that pass a proposal whatever the others do. cw3 rounds a share down to nine decimals, and then up.
fn needed(threshold: &Threshold, total_weight: u64) -> u64 {
    const SCALE: u128 = 1_000_000_000;
    let share_of_all = |share: Decimal| {
        let scaled = Uint128::new(SCALE * u128::from(total_weight)).mul_floor(share.min(Decimal::one()));
        u64::try_from(scaled.u128().div_ceil(SCALE)).unwrap_or(total_weight)
    };
    match *threshold {
        Threshold::AbsoluteCount { weight } => weight,
        Threshold::AbsolutePercentage { percentage } => share_of_all(percentage),
        Threshold::ThresholdQuorum { threshold, quorum } => share_of_all(threshold.max(quorum)),
    }
}

#[cfg(test)]
mod tests {
    use super::host_name;

    #[test]
    fn a_name_is_a_host_and_nothing_else() {
        assert_eq!(host_name("https://user:secret@API.example.org/v1?x").as_deref(), Some("api.example.org"));
        assert_eq!(host_name("http://[::1]:8000").as_deref(), Some("[::1]:8000"));
        for odd in ["", "alice", "http://a),n1other(b/", &format!("http://{}/", "a".repeat(101))] {
            assert_eq!(host_name(odd), None, "{odd}");
        }
    }
}
