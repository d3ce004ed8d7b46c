//! The quorum's members, their names and their votes.

use std::collections::BTreeMap;
use std::fmt;

use futures::TryStreamExt;
use nym_files::format_time;
use nyxd_client::dkg::Dkg;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{ContractKind, Governance, ProposalDetails, ProposalState, Result, VoteCount};

const MAX_NAME_BYTES: usize = 100;

/// A member of the quorum.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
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

    /// What is missing, if a proposal has passed and today's members or threshold block it.
    pub fn shortfall(&self, details: &ProposalDetails) -> Option<String> {
        let votes = details.votes.as_ref().filter(|votes| details.state == ProposalState::Passed && !votes.passes)?;
        Some(format!("the members or the threshold have changed, and {}", self.remedy(votes, details.voting_ends)))
    }

    /// Who can give the votes that a proposal lacks.
    pub fn remedy(&self, votes: &VoteCount, voting_ends: Option<u64>) -> String {
        let missing = votes.needed.saturating_sub(votes.yes_weight).max(1);
        if self.weight_of(&votes.can_vote) < missing {
            return "too few members can still vote on it, so it must be proposed again".to_owned();
        }
        let voters = Vec::from_iter(votes.can_vote.iter().map(|address| self.label(address)));
        let voters = voters.join(if missing == 1 { " or " } else { ", " });
        let end = voting_ends.map(|end| format!(" until {}", format_time(end)));
        format!("it needs {missing} more yes, which {voters} can give{}", end.unwrap_or_default())
    }

    /// 0 for others than members.
    pub(crate) fn weight(&self, address: &str) -> u64 {
        self.0.iter().find(|member| member.address == address).map_or(0, |member| member.weight)
    }

    pub(crate) fn weight_of(&self, addresses: &[String]) -> u64 {
        addresses.iter().fold(0, |sum, address| self.weight(address).saturating_add(sum))
    }

    /// As the group does it: whoever is in both lists leaves.
    pub(crate) fn update(&mut self, add: Vec<cw4::Member>, remove: &[String]) {
        for cw4::Member { addr: address, weight } in add {
            match self.0.iter_mut().find(|member| member.address == address) {
                Some(member) => member.weight = weight,
                None => self.0.push(Member { address, name: None, weight }),
            }
        }
        self.0.retain(|member| !remove.contains(&member.address));
    }
}

/// Like `2 yes of 4, 3 needed`.
pub fn count(votes: &VoteCount) -> String {
    format!("{} yes of {}, {} needed", votes.yes_weight, votes.total_weight, votes.needed)
}

/// The host and port of the URL that a signer has announced. `None` if it could pass for other text.
pub fn host_name(announced_url: &str) -> Option<String> {
    let url = url::Url::parse(announced_url).ok()?;
    let host = url.host_str()?;
    let name = url.port().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"));
    let is_plain = name.chars().all(|letter| letter.is_ascii_alphanumeric() || ".-_:[]".contains(letter));
    (is_plain && name.len() <= MAX_NAME_BYTES).then_some(name)
}

impl Governance {
    /// Today's members. One that has not registered in a ceremony has no name.
    pub async fn members(&self) -> Result<Members> {
        let multisig = self.multisig()?;
        let (voters, names) = futures::join!(multisig.voters().try_collect::<Vec<_>>(), self.names());
        // Addresses are enough to vote by, so a DKG contract that does not answer costs only the names.
        let mut names = names.unwrap_or_default();
        let members = voters?.into_iter().map(|voter| Member {
            name: names.remove(&voter.addr),
            address: voter.addr,
            weight: voter.weight,
        });
        Ok(Members(members.collect()))
    }

    async fn names(&self) -> Result<BTreeMap<String, String>> {
        let dkg: Dkg = self.contract(ContractKind::Dkg)?;
        // While a ceremony begins, its list is still empty.
        let in_service = async {
            let Some(key) = dkg.in_service().await? else { return Ok(Vec::new()) };
            dkg.epoch_dealers(key.epoch_id).try_collect::<Vec<_>>().await
        };
        let (mut dealers, current) = futures::try_join!(in_service, dkg.current_dealers().try_collect::<Vec<_>>())?;
        dealers.extend(current);
        let named =
            dealers.iter().map(|dealer| Some((dealer.address.to_string(), host_name(&dealer.announce_address)?)));
        Ok(named.flatten().collect())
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
