//! The contracts: who controls them, and whether they are solvent and at work.

use std::collections::BTreeMap;
use std::time::Duration;

use cosmrs::proto::cosmos::tx::v1beta1::{TxBody, TxRaw};
use cosmrs::proto::traits::Message;
use cw_utils::{Expiration, ThresholdResponse};
use futures::future::{join_all, try_join_all};
use futures::{StreamExt, TryStreamExt, join, try_join};
use nym_net::Route;
use nyxd_client::dkg::Dkg;
use nyxd_client::ecash::Ecash;
use nyxd_client::ecash::contract::types::ProposalKind;
use nyxd_client::group::Group;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::mixnet::contract::constants::NYM;
use nyxd_client::mixnet::contract::types::{PendingIntervalEventKind, Role};
use nyxd_client::multisig::Multisig;
use nyxd_client::{AccountId, ClientError, Code, Contract, Hash, display_amount, innermost, redacted};
use serde_json::json;
use sha2::{Digest, Sha256};
use url::Url;

use super::{Checked, Checker, Report};
use crate::founding::contracts::{CONTRACTS, can_govern, deployed, stored, version};
use crate::founding::deployment::{Deployment, broken_links};
use crate::founding::parameters::{DENOM, shares_needed, votes_needed};
use crate::founding::values::weakness_of_votes;

const OPTIONAL: [&str; 3] = ["monitors", "names", "services"];
const LEAST_SIGNER_BALANCE: u128 = 10 * NYM;
const MAX_LISTED_PAYOUTS: usize = 20;

impl Checker<'_> {
    pub(super) fn contract<M>(&self, name: &str) -> Contract<M> {
        Contract::new(self.chain.clone(), self.addresses[name].clone())
    }

    fn amount(&self, base_units: u128) -> String {
        display_amount(base_units, DENOM, &self.network.details.chain_details)
    }

    fn named(&self) -> impl Iterator<Item = (&'static crate::founding::Contract, &AccountId)> {
        CONTRACTS.iter().filter_map(|contract| Some((contract, self.addresses.get(contract.name)?)))
    }

    pub(super) async fn code(&self) -> Checked {
        let (mut report, mut found) = (Report::default(), Vec::new());
        let infos = Vec::from_iter(self.named().map(|(_, address)| deployed(&self.chain, address)));
        let (codes, infos) = try_join!(self.chain.codes().try_collect::<Vec<Code>>(), try_join_all(infos))?;
        for name in CONTRACTS.iter().map(|contract| contract.name).filter(|name| !self.addresses.contains_key(*name)) {
            report.fail_if(!OPTIONAL.contains(&name), format!("the env file has no {name} contract"));
        }
        for (name, info) in self.named().map(|(contract, _)| contract.name).zip(infos) {
            match info {
                None => report.failures.push(format!("{name} is not deployed")),
                Some(info) => {
                    let checksum =
                        codes.iter().find(|code| code.id == info.code_id).map(|code| hex::encode(&code.checksum));
                    found.push(format!("{name} {:.12}", checksum.unwrap_or_default()));
                }
            }
        }
        report.or(found.join(", "))
    }

    /// An address does not depend on the message that its contract was instantiated with, so the deployer could have sent others,
    /// or more. Only the transaction itself shows that it has not.
    pub(super) async fn founding(&self, deployer: &AccountId, planned: &Deployment) -> Checked {
        let mut report = Report::default();
        if self.addresses != planned.addresses {
            report.failures.push("the env file names other contracts than the genesis".to_owned());
            return Ok(report);
        }
        let (mut code_ids, mut height, mut migrated) = (BTreeMap::new(), None, Vec::new());
        let histories = Vec::from_iter(
            self.named().map(|(_, address)| self.chain.contract_history(address).take(2).try_collect::<Vec<_>>()),
        );
        let histories = try_join_all(histories).await?;
        for ((contract, _), history) in self.named().zip(histories) {
            code_ids.insert(contract.name, history.first().map_or(0, |first| first.code_id));
            height = height.or(history.first().and_then(|first| first.height));
            migrated.extend((history.len() > 1).then_some(contract.name));
        }
        let messages = planned.at_once(deployer, &code_ids)?;
        let is_planned = |bytes: &&Vec<u8>| {
            let body = TxRaw::decode(bytes.as_slice()).and_then(|raw| TxBody::decode(raw.body_bytes.as_slice()));
            body.is_ok_and(|body| body.messages == messages)
        };
        let unknown = format!("ask a node that has block {} and indexes transactions", height.unwrap_or(0));
        let block = match self.chain.block(height).await {
            Err(ClientError::Refused { .. }) => return Ok(Report { failures: vec![unknown], ..report }),
            block => block?.block,
        };
        let mut has_succeeded = Some(false);
        for bytes in block.data.iter().filter(is_planned) {
            let found = self.chain.find_transaction(Hash::Sha256(Sha256::digest(bytes).into())).await?;
            has_succeeded = found.map(|found| found.is_ok());
            if has_succeeded != Some(false) {
                break;
            }
        }
        report.fail_if(has_succeeded.is_none(), unknown);
        report.fail_if(has_succeeded == Some(false), "the contracts were not created by the planned transaction");
        report.warn_if(!migrated.is_empty(), format!("migrated since the founding: {}", migrated.join(", ")));
        report.or("the deployer has sent exactly the planned transaction")
    }

    pub(super) async fn links(&self) -> Checked {
        let mut report = Report::default();
        let broken =
            Vec::from_iter(self.named().map(|(contract, _)| broken_links(&self.chain, &self.addresses, contract.name)));
        let broken = try_join_all(broken).await?;
        for ((contract, _), links) in self.named().zip(broken) {
            for link in links {
                report.failures.push(format!("{} does not have the address of {}", contract.name, link.to));
            }
        }
        report.or("the contracts have each other's addresses")
    }

    pub(super) async fn admins(&self) -> Checked {
        let (mut report, multisig) = (Report::default(), &self.addresses["multisig"]);
        let reads = Vec::from_iter(self.named().map(|(contract, address)| {
            let admins = async move {
                let Some(key) = contract.admin_key else { return Ok(None) };
                try_join!(stored(&self.chain, address, key), stored(&self.chain, address, "offered_admin")).map(Some)
            };
            futures::future::try_join(self.chain.contract_info(address), admins)
        }));
        let reads = try_join_all(reads).await?;
        for ((contract, _), (info, admins)) in self.named().zip(reads) {
            let name = contract.name;
            match info.admin {
                None => report.warnings.push(format!("{name} can never be migrated")),
                Some(admin) => report.fail_if(admin != *multisig, format!("{admin} can replace the code of {name}")),
            }
            let Some((admin, offered)) = admins else { continue };
            report.fail_if(
                admin != json!(multisig),
                format!("the admin of {name} is {}", admin.as_str().unwrap_or("nobody")),
            );
            if let Some(offered) = offered.as_str() {
                report.warnings.push(format!("{name} is offered to {offered}"));
            }
        }
        report.or("only the quorum can administer or migrate the contracts")
    }

    pub(super) async fn governance(&self) -> Checked {
        let (multisig, mixnet): (Multisig, Mixnet) = (self.contract("multisig"), self.contract("mixnet"));
        let (mut report, version) = (Report::default(), version(&self.chain, multisig.address()).await?);
        if !can_govern(&version) {
            report
                .failures
                .push(format!("members cannot propose in multisig {version}: migrate it before it becomes an admin"));
            return Ok(report);
        }
        let (named_mixnet, rules, epoch, exposed) = try_join!(
            stored(&self.chain, multisig.address(), "mixnet"),
            multisig.rules(),
            longest_epoch(&mixnet),
            self.without_governance_key(&multisig)
        )?;
        report.warn_if(
            named_mixnet.is_null(),
            "the multisig names no mixnet contract, so proposals wait neither for exits nor after a chain halt: migrate it \
             with `mixnet_contract_address`",
        );
        report.warn_if(
            rules.is_none(),
            "no delay is set for `propose_admin_action`: run `nym-cli quorum propose periods`",
        );
        let delay = Duration::from_secs(rules.unwrap_or_default().delay_secs);
        let shown = humantime::format_duration(delay);
        report.fail_if(
            delay < epoch.saturating_mul(2),
            format!("the delay of {shown} is shorter than the two epochs that stakers need to leave"),
        );
        report.warn_if(
            !exposed.is_empty(),
            format!(
                "{} govern with the keys on their servers: each should run `nym-cli quorum governance-key ADDRESS`",
                exposed.join(", ")
            ),
        );
        report.or(format!("migrations and changes to money wait {shown}"))
    }

    async fn without_governance_key(&self, multisig: &Multisig) -> Result<Vec<String>, ClientError> {
        let voters: Vec<_> = multisig.voters().try_collect().await?;
        let reads = Vec::from_iter(voters.into_iter().map(|voter| async move {
            let key = multisig.governance_key(&self.chain.address(&voter.addr)?).await?;
            Ok::<_, ClientError>(key.is_none().then_some(voter.addr))
        }));
        Ok(try_join_all(reads).await?.into_iter().flatten().collect())
    }

    pub(super) async fn threshold(&self) -> Checked {
        let multisig: Multisig = self.contract("multisig");
        let (votes, members) = fewest_votes(&multisig.threshold().await?);
        let (mut report, shares) = (Report::default(), shares_needed(members));
        report.fail_if(votes > shares, format!("a vote needs {votes} of {members} members, but tickets only {shares}"));
        let weakness = weakness_of_votes(votes, members);
        report
            .failures
            .extend(weakness.map(|weakness| format!("{weakness} with `nym-cli quorum propose threshold 2/3`")));
        report.warn_if(members < 3, "with fewer than three members, the quorum stops when one does");
        report.or(format!("{votes} of {members} members decide"))
    }

    pub(super) async fn solvency(&self) -> Checked {
        let mixnet: Mixnet = self.contract("mixnet");
        let (mut report, solvency) = (Report::default(), mixnet.solvency().await?);
        let missing = solvency.shortfall();
        report.fail_if(
            missing > 0,
            format!("the mixnet contract lacks {}: send them to {}", self.amount(missing), mixnet.address()),
        );
        report.or(format!("{} NYM and all stakes are covered", solvency.reward_pool.amount.u128() / NYM))
    }

    pub(super) async fn payouts(&self) -> Checked {
        let (mut report, waiting) = (Report::default(), self.waiting_payouts().await?);
        report.warn_if(
            !waiting.is_empty(),
            format!(
                "the proposals {waiting:?} have passed and are not executed: `nym-cli quorum execute ID` says why, and `nym-cli \
                 quorum propose cancel ID` stops a false one"
            ),
        );
        report.or("none has passed and stayed unexecuted")
    }

    pub(super) async fn shared_key(&self) -> Checked {
        let (mut report, ecash): (_, Ecash) = (Report::default(), self.contract("ecash"));
        report.warn_if(
            !ecash.is_shared_key_adopted().await?,
            "a double spend reveals its buyer, also after an honest restore: run `nym-cli quorum propose shared-key`",
        );
        report.or("clients buy under one key, so a double spend names no buyer")
    }

    /// The oldest payouts that have passed and outlasted their voting period. Signers execute one within seconds.
    async fn waiting_payouts(&self) -> Result<Vec<u64>, ClientError> {
        let (ecash, multisig): (Ecash, Multisig) = (self.contract("ecash"), self.contract("multisig"));
        let listed = ecash.open_proposals(&[ProposalKind::Payout]).try_filter(|open| std::future::ready(open.passed));
        let passed: Vec<_> = match listed.take(MAX_LISTED_PAYOUTS).try_collect().await {
            Err(error) if error.is_unknown_message() => Vec::new(),
            passed => passed?,
        };
        let proposals = Vec::from_iter(passed.iter().map(|open| multisig.proposal(open.proposal_id)));
        let (block, mut proposals) = try_join!(self.chain.latest_block(), try_join_all(proposals))?;
        proposals.retain(|proposal| matches!(proposal.expires, Expiration::AtTime(end) if end.seconds() <= block.time));
        Ok(proposals.iter().map(|proposal| proposal.id).collect())
    }

    pub(super) async fn epochs(&self) -> Checked {
        let (mut report, mixnet): (_, Mixnet) = (Report::default(), self.contract("mixnet"));
        let (rewarders, approvals, current, block) = try_join!(
            mixnet.rewarders(),
            mixnet.epoch_approvals(),
            mixnet.current_interval(),
            self.chain.latest_block()
        )?;
        let is_group = rewarders.group.is_some_and(|group| group.as_str() == self.addresses["group"].as_ref());
        let is_shared = is_group && approvals.as_ref().is_some_and(|approvals| approvals.required);
        report.fail_if(!is_shared, "one account decides rewards and roles");
        let unpaid = approvals.map_or(0, |approvals| approvals.unpaid_epochs);
        report.warn_if(unpaid > 0, format!("{unpaid} epochs have ended without enough approvals"));
        let interval = current.interval;
        let late = block.time.saturating_sub(interval.epoch_end_unix().unsigned_abs());
        let shown = humantime::format_duration(Duration::from_secs(late));
        report.fail_if(late > 600, format!("the epoch should have ended {shown} ago"));
        report.or(format!("epoch {}, approved by the quorum", interval.current_epoch_absolute_id()))
    }

    pub(super) async fn roles(&self) -> Checked {
        let mixnet: Mixnet = self.contract("mixnet");
        let (mut report, set) = (Report::default(), mixnet.rewarded_set().await?);
        let empty = set
            .by_role()
            .filter(|(role, nodes)| nodes.is_empty() && ![Role::Standby, Role::ExitGateway].contains(role));
        let empty: Vec<_> = empty.map(|(role, _)| role.to_string()).collect();
        let text =
            format!("no node has the role {}: five nodes must run and be bonded when an epoch ends", empty.join(", "));
        report.fail_if(!empty.is_empty(), text);
        report.warn_if(
            set.exit_gateways.is_empty(),
            "no node has the role of an exit: one must offer it, beside an entry gateway and three mixnodes",
        );
        report.or(format!("{} nodes fill all layers and gateways", set.roles().len()))
    }

    pub(super) async fn signers(&self) -> Checked {
        let (dkg, group): (Dkg, Group) = (self.contract("dkg"), self.contract("group"));
        let mut report = Report::default();
        let (keys, members) = try_join!(dkg.in_service(), group.members().try_collect::<Vec<_>>())?;
        let Some(keys) = keys else {
            report.failures.push("there are no keys yet: `nym-api dkg status` on a signer says why".to_owned());
            return Ok(report);
        };
        let shares: Vec<_> = dkg.verification_keys(keys.epoch_id).try_collect().await?;
        let shares: Vec<_> = shares.into_iter().filter(|share| share.verified).collect();
        let balances = Vec::from_iter(
            members
                .iter()
                .map(|member| async move { self.chain.balance(&self.chain.address(&member.addr)?, DENOM).await }),
        );
        let silent = Vec::from_iter(shares.iter().map(|share| async move {
            ping(&share.announce_address).await.err().map(|fault| format!("{} at {fault}", share.owner))
        }));
        let (balances, silent) = join!(try_join_all(balances), join_all(silent));
        for (member, balance) in members.iter().zip(balances?) {
            let has_share = shares.iter().any(|share| share.owner.as_str() == member.addr);
            report.warn_if(
                !has_share,
                format!("{} has no key share, and begins a resharing once its nym-api runs", member.addr),
            );
            report.warn_if(
                balance.amount.u128() < LEAST_SIGNER_BALANCE,
                format!("{} has only {} for fees", member.addr, self.amount(balance.amount.u128())),
            );
        }
        let silent: Vec<_> = silent.into_iter().flatten().collect();
        let (answering, needed) = ((shares.len() - silent.len()) as u64, keys.threshold);
        report.fail_if(answering < needed, format!("{answering} signers answer, and tickets need {needed}"));
        report.warnings.extend(silent);
        report.or(format!("{answering} answer, {needed} are needed"))
    }
}

/// The longest of the current and the queued lengths of an epoch.
///
/// # Errors
/// When the chain does not answer.
pub async fn longest_epoch(mixnet: &Mixnet) -> Result<Duration, ClientError> {
    let (current, queue) =
        try_join!(mixnet.current_interval(), mixnet.pending_interval_events().try_collect::<Vec<_>>())?;
    let mut epoch = current.interval.epoch_length();
    for queued in queue {
        if let PendingIntervalEventKind::UpdateIntervalConfig { epoch_duration_secs, .. } = queued.event.kind {
            epoch = epoch.max(Duration::from_secs(epoch_duration_secs));
        }
    }
    Ok(epoch)
}

async fn ping(address: &str) -> Result<(), String> {
    let base: Url = address.parse().map_err(|_| format!("{} has no valid URL", nym_files::quote(address)))?;
    let url = format!("{}/v1/api-status/health", base.as_str().trim_end_matches('/'));
    let answer = async {
        Route::direct().http().timeout(Duration::from_secs(10)).build()?.get(url).send().await?.error_for_status()
    };
    answer.await.map(drop).map_err(|error| format!("{} does not answer: {}", redacted(&base), innermost(&error)))
}

/// The fewest votes that can pass a proposal, and the number of members.
fn fewest_votes(rule: &ThresholdResponse) -> (u64, u64) {
    match *rule {
        ThresholdResponse::AbsoluteCount { weight, total_weight } => (weight, total_weight),
        ThresholdResponse::AbsolutePercentage { percentage, total_weight } => {
            (votes_needed(total_weight, percentage), total_weight)
        }
        // At its expiry, a proposal needs that share only of those who have voted.
        ThresholdResponse::ThresholdQuorum { threshold, quorum, total_weight } => {
            (votes_needed(votes_needed(total_weight, quorum), threshold), total_weight)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_low_quorum_lowers_the_votes_that_are_needed() {
        let [threshold, quorum] = [70, 20].map(cosmwasm_std::Decimal::percent);
        assert_eq!(fewest_votes(&ThresholdResponse::ThresholdQuorum { threshold, quorum, total_weight: 10 }), (2, 10));
    }
}
