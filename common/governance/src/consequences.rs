//! What a change of members or of the threshold does to those who leave, and to the proposals that have passed.

use std::borrow::Cow;
use std::collections::BTreeMap;

use cosmwasm_std::{CosmosMsg, WasmMsg};
use cw_utils::Threshold;
use nym_files::escape;
use nyxd_client::group::contract::msg::ExecuteMsg as GroupMsg;
use nyxd_client::multisig::contract::msg::AnyExecuteMsg;

use crate::{
    ContractKind, Departure, Governance, Members, Message, Pending, PendingProposal, Result, State, VoteCount, count,
    votes_needed,
};

impl Governance {
    /// Lines for the voters on these messages, which are those of the proposal `own` if it exists yet. It never fails, so that
    /// nothing holds up the removal of a stolen server.
    pub async fn consequences(&self, messages: &[CosmosMsg], own: Option<u64>) -> Vec<String> {
        self.consequences_among(messages, own, None).await
    }

    /// The same, for a caller that may have read [`Self::pending_with_votes`] already.
    pub async fn consequences_among(
        &self,
        messages: &[CosmosMsg],
        own: Option<u64>,
        pending: Option<&Pending>,
    ) -> Vec<String> {
        let changes = Vec::from_iter(messages.iter().filter_map(|message| self.change_of_voters(message)));
        if changes.is_empty() {
            return Vec::new();
        }
        let lines = self.read_consequences(changes, own, pending).await.unwrap_or_else(|error| {
            vec![format!("WARNING: what this does to members and to passed proposals cannot be read: {error}")]
        });
        lines.iter().map(|line| escape(line).into_owned()).collect()
    }

    fn change_of_voters(&self, message: &CosmosMsg) -> Option<Message> {
        let CosmosMsg::Wasm(WasmMsg::Execute { contract_addr, msg, .. }) = message else { return None };
        Message::parse(self.kind_of(contract_addr)?, msg).filter(|message| {
            matches!(
                message,
                Message::Group(GroupMsg::UpdateMembers { .. })
                    | Message::Multisig(AnyExecuteMsg::UpdateRules { threshold: Some(_), .. })
            )
        })
    }

    async fn read_consequences(
        &self,
        changes: Vec<Message>,
        own: Option<u64>,
        pending: Option<&Pending>,
    ) -> Result<Vec<String>> {
        let multisig = self.multisig()?;
        let dkg = self.contract(ContractKind::Dkg)?;
        let pending = async {
            Ok(match pending {
                Some(pending) => Cow::Borrowed(pending),
                None => Cow::Owned(self.pending_with_votes().await),
            })
        };
        let (before, config, needed, pending) =
            futures::try_join!(self.members(), multisig.config(), Departure::of_all(&dkg), pending)?;
        let mut after = before.clone();
        let mut threshold = config.threshold;
        for change in changes {
            match change {
                Message::Group(GroupMsg::UpdateMembers { remove, add }) => after.update(add, &remove),
                Message::Multisig(AnyExecuteMsg::UpdateRules { threshold: Some(new), .. }) => threshold = new,
                _ => {}
            }
        }
        let mut lines = leavers(&before, &after, &needed);
        let others = pending.proposals.iter().filter(|proposal| proposal.id != own);
        lines.extend(others.filter_map(|proposal| blocked(proposal, &after, &threshold)));
        if !pending.gaps.is_empty() {
            lines.push("WARNING: not all pending proposals could be read, so this may block others".to_owned());
        }
        Ok(lines)
    }
}

/// `needed` has every signer whose records the others still need.
fn leavers(before: &Members, after: &Members, needed: &BTreeMap<String, Departure>) -> Vec<String> {
    let is_leaving = |address: &str| before.weight(address) > 0 && after.weight(address) == 0;
    let leaving = before.0.iter().filter(|member| is_leaving(&member.address));
    let mut lines = Vec::from_iter(leaving.map(|member| match needed.get(&member.address) {
        Some(departure) => format!("the member {member} leaves, and {departure}"),
        None => format!("the member {member} leaves"),
    }));
    let gone = Vec::from_iter(needed.iter().filter(|(address, _)| after.weight(address) == 0));
    if gone.len() > 1 && gone.iter().any(|(address, _)| is_leaving(address)) {
        let earlier = gone.iter().filter(|(address, _)| !is_leaving(address));
        lines.extend(earlier.map(|(address, departure)| format!("{address} has left already, and {departure}")));
        lines.push(
            "WARNING: remove a member only after the last one may stop, unless its server is stolen or gone for good"
                .to_owned(),
        );
    }
    lines
}

/// The multisig counts the votes again at the execution.
fn blocked(proposal: &PendingProposal, members: &Members, threshold: &Threshold) -> Option<String> {
    let today = proposal.votes.as_ref().filter(|votes| proposal.state == State::Passed && votes.passes)?;
    let total_weight = members.0.iter().fold(0, |total, member| member.weight.saturating_add(total));
    let mut then = VoteCount {
        yes_weight: members.weight_of(&today.yes),
        needed: votes_needed(threshold, total_weight),
        total_weight,
        ..today.clone()
    };
    then.can_vote.retain(|address| members.weight(address) > 0);
    (then.yes_weight < then.needed).then(|| {
        format!(
            "WARNING: this blocks {}, which has passed, unless that is executed first. It would have {}: {}",
            proposal.name,
            count(&then),
            members.remedy(&then, proposal.voting_ends)
        )
    })
}

#[cfg(test)]
mod tests {
    use cosmwasm_std::Decimal;

    use super::*;
    use crate::Member;

    fn addresses(letters: &str) -> Vec<String> {
        letters.chars().map(String::from).collect()
    }

    fn members(letters: &str) -> Members {
        Members(addresses(letters).into_iter().map(|address| Member { address, name: None, weight: 1 }).collect())
    }

    #[test]
    fn a_passed_proposal_is_blocked_if_its_voters_no_longer_reach_the_threshold() {
        let votes = VoteCount { yes: addresses("abc"), can_vote: addresses("d"), passes: true, ..VoteCount::default() };
        let proposal =
            PendingProposal { state: State::Passed, votes: Some(votes), voting_ends: Some(0), ..Default::default() };
        let completed = "it needs 1 more yes, which d can give until 1970-01-01T00:00:00Z";
        let lost = "too few members can still vote on it, so it must be proposed again";
        for (after, percent, expected) in [
            ("abcd", 66, None),
            ("abd", 66, None),
            ("abce", 66, None),
            ("abcde", 66, Some(format!("3 yes of 5, 4 needed: {completed}"))),
            ("abde", 66, Some(format!("2 yes of 4, 3 needed: {completed}"))),
            ("abcd", 80, Some(format!("3 yes of 4, 4 needed: {completed}"))),
            ("abcef", 66, Some(format!("3 yes of 5, 4 needed: {lost}"))),
        ] {
            let threshold = Threshold::AbsolutePercentage { percentage: Decimal::percent(percent) };
            let line = blocked(&proposal, &members(after), &threshold);
            let found = line.as_ref().and_then(|line| line.split_once("It would have ")).map(|(_, rest)| rest);
            assert_eq!(found, expected.as_deref(), "{after}");
        }
    }

    #[test]
    fn only_a_second_leaver_is_warned_of() {
        let departure = Departure { until: Some(0), awaits_resharing: false };
        let needed = BTreeMap::from_iter(addresses("abcd").into_iter().map(|address| (address, departure)));
        let lines = |before, after| leavers(&members(before), &members(after), &needed);
        assert_eq!(lines("abcd", "abce"), [format!("the member d leaves, and {departure}")]);
        assert_eq!(lines("abce", "abc"), ["the member e leaves"]);
        assert_eq!(lines("abc", "abce"), [""; 0]);
        let second = lines("abce", "abe");
        assert_eq!(second[1], format!("d has left already, and {departure}"));
        assert!(second[2].starts_with("WARNING") && lines("abcd", "ab")[2].starts_with("WARNING"));
    }
}
