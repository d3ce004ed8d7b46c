//! The quorum's promises (`docs/security.md`), checked from outside: on the chain, in the servers' files, in their metrics, and by
//! what buyers and providers get. Each failure begins with the promise that is broken.

mod erasure;
mod fees;
mod money;

use std::collections::BTreeMap;
use std::time::Duration;

use nym_mixnet_contract::types::Interval;

pub use self::fees::require_few_lost_races;
use super::alerts::firing;
use super::chain::EPOCH;
use super::schedule::{DAY, Fault, NodeFault, Place, Target, tolerated};
use super::servers::Signer;
use super::trials::{self, Trial};
use super::world::World;
use crate::system::{START, now};

/// How long a fault may last before an alert's condition holds.
const ALERT_DELAY: Duration = Duration::from_secs(140);
/// The same for conditions that wait five minutes for a block, or for a balance that changes without a transaction.
const SLOW_ALERT_DELAY: Duration = Duration::from_secs(420);
/// After the last fault the quorum gets so many days, and in each so many rounds of five minutes.
const RECOVERY: (u32, u32) = (5, 3);

/// What the checkers remember.
#[derive(Default)]
pub struct Findings {
    /// The end of the latest night or halt.
    pub quiet_since: Duration,
    /// When a fault of each host last began or ended.
    pub last_ends: BTreeMap<String, Duration>,
    pub money: money::Books,
    pub kept: erasure::Books,
    /// The admin has put keys into service that tolerate fewer dishonest members than there are.
    is_beyond_model: bool,
    /// A member that was seen without a share of this epoch's keys, and since when.
    missing_share: Option<(usize, u64, Duration)>,
    /// The epoch of the keys in service, and their shares.
    in_service: Option<(u64, u32)>,
    /// The admin has begun a ceremony that may not have ended.
    pub awaits_admins_keys: bool,
}

pub fn alerts(signer: &Signer) -> Vec<String> {
    signer.metrics.lock().as_ref().map_or_else(|| vec!["SignerDown".to_owned()], |metrics| firing(&metrics.render()))
}

impl World {
    /// What holds at every moment.
    pub async fn check_safety(&mut self) {
        let keys = self.admin.dkg.key_generations().await.unwrap();
        let in_service = keys.in_service.unwrap();
        let (epoch_id, threshold) = (in_service.epoch_id, usize::try_from(in_service.threshold).unwrap());
        let (shares, findings) = (in_service.verified_keys, &mut self.findings);
        if let Some((_, before)) =
            findings.in_service.replace((epoch_id, shares)).filter(|(before, _)| *before != epoch_id)
        {
            Trial::Ceremonies.count();
            event!("keys of epoch {epoch_id}: {threshold} of {shares}");
            assert!(
                findings.awaits_admins_keys || shares >= before,
                "no member weakens the key: it has {shares} shares, after {before}"
            );
            findings.is_beyond_model |=
                findings.awaits_admins_keys && tolerated(shares as usize, threshold) < self.dishonest;
        }
        findings.awaits_admins_keys &= keys.ceremony.is_some() || keys.retry.is_some();

        let shares: Vec<_> = self.signers.iter().map(|signer| signer.has_share(epoch_id)).collect();
        let holders = shares.iter().filter(|copies| copies.contains(&true)).count();
        assert!(
            holders >= threshold,
            "the master key is kept: {holders} shares of epoch {epoch_id} are left, and {threshold} needed"
        );
        for (signer, [has_share, has_copy]) in self.signers.iter().zip(shares) {
            let is_reported =
                || alerts(signer).iter().any(|alert| alert == "ShareNotBackedUp" || alert == "SignerDown");
            assert!(
                !has_share || has_copy || !signer.host.is_started() || is_reported(),
                "a share is backed up at once: not that of {}",
                signer.host.name
            );
        }
        self.check_ceremony_keys_are_kept(keys.ceremony.map(|ceremony| ceremony.epoch_id)).await;
        self.check_shares_are_kept(epoch_id);
        self.check_tickets_are_kept().await;
        self.check_money().await;
    }

    /// Signers that have had no trouble of their own for long enough to notice that of others.
    fn observers(&self) -> impl Iterator<Item = &Signer> {
        let is_settled = |signer: &Signer| {
            self.findings.last_ends.get(&signer.host.name).is_none_or(|end| now() >= *end + ALERT_DELAY)
        };
        let is_fit =
            move |(place, signer): &(usize, &Signer)| self.is_unharmed(Target::Signer(*place)) && is_settled(signer);
        self.signers.iter().enumerate().filter(is_fit).map(|(_, signer)| signer)
    }

    /// Each fault that has lasted makes the condition of an alert hold that names it.
    pub async fn check_alerts(&mut self) {
        if now() < self.findings.quiet_since + ALERT_DELAY {
            return;
        }
        for place in 0..self.faults.len() {
            let fault = &self.faults[place];
            let is_slow =
                matches!(fault.cause, None | Some((_, Fault::EmptyAccount | Fault::Node(NodeFault::Lagging(_)))));
            let due = fault.since.max(self.findings.quiet_since) + if is_slow { SLOW_ALERT_DELAY } else { ALERT_DELAY };
            if fault.is_checked || now() < due || fault.cause.is_some() && self.is_halted() {
                continue;
            }
            self.check_alert(place).await;
            self.faults[place].is_checked = true;
        }

        let epoch_id = self.in_service().await.epoch_id;
        let lacks_share = |signer: &Signer| signer.is_member && !signer.has_share(epoch_id)[0];
        let lacking = self.signers.iter().position(lacks_share);
        let known =
            self.findings.missing_share.filter(|(signer, epoch, _)| Some(*signer) == lacking && *epoch == epoch_id);
        self.findings.missing_share = known.or(lacking.map(|signer| (signer, epoch_id, now())));
        if known.is_some_and(|(.., since)| now() >= since + ALERT_DELAY) {
            self.require_alert(
                self.observers(),
                &["MembersWithoutShare", "SignersServeDifferentKeys", "SignersMissing"],
                "a member without a share",
            );
        }
    }

    async fn check_alert(&mut self, place: usize) {
        let fault = &self.faults[place];
        let (number, kind) = match fault.cause {
            None => {
                // To a signer that comes back during the halt, the last block is new.
                let has_seen_it_begin = |signer: &&Signer| {
                    self.findings.last_ends.get(&signer.host.name).is_none_or(|end| *end <= fault.since)
                };
                let witnesses = self.observers().filter(has_seen_it_begin);
                return self.require_alert(witnesses, &["SignerDoesNotHearTheChain"], "a halt");
            }
            Some((Target::Signer(number), kind)) => (number, kind),
            Some(_) => return,
        };
        let (signer, keys) = (&self.signers[number], self.in_service().await);
        let is_listed = self.is_listed(number, keys.epoch_id).await;
        if !is_listed || keys.in_service_since.seconds() + ALERT_DELAY.as_secs() > START + now().as_secs() {
            return;
        }
        let (own, of_others): (&[&str], &[&str]) = match kind {
            Fault::Kill | Fault::PowerCut | Fault::Pause | Fault::Partition => (&[], &["SignersMissing"]),
            Fault::FullDisk => {
                (&["SignerImpaired{cause=\"disk\"}", "SignerDown"], &["SignersServeDifferentKeys", "SignersMissing"])
            }
            Fault::ClockJump(_) => (&[], &["ClocksDiffer"]),
            Fault::Node(NodeFault::Down) => {
                (&["SignerImpaired{cause=\"node_silent\"}"], &["SignersServeDifferentKeys"])
            }
            Fault::Node(NodeFault::Lagging(_)) => (
                &[
                    "SignerDoesNotHearTheChain",
                    "SignerImpaired{cause=\"node_behind\"}",
                    "SignerImpaired{cause=\"node_silent\"}",
                ],
                &[],
            ),
            Fault::Node(NodeFault::Lying) => (&["SignerImpaired{cause=\"clock\"}"], &[]),
            Fault::EmptyAccount => (&["AccountShortOfMoney"], &[]),
            Fault::SecondCopy(Place::SameFolder) => (&["SignerDown"], &[]),
            Fault::SecondCopy(_) => (&["SignerImpaired{cause=\"second_copy\"}"], &[]),
            Fault::Node(NodeFault::Balanced(_) | NodeFault::Pruned) => (&[], &[]),
        };
        self.require_alert(
            [fault.copy.as_ref().unwrap_or(signer)].into_iter(),
            own,
            &format!("{kind:?} of signer {number}"),
        );
        self.require_alert(self.observers(), of_others, &format!("{kind:?} of signer {number}"));
        if matches!(kind, Fault::Kill | Fault::PowerCut | Fault::Pause | Fault::Partition) {
            self.check_alert_of_newcomers(number).await;
        }
    }

    /// A new signer refuses tickets while too few signers of the key before its own answer (`docs/protocol/signer-memory.md` §2). It
    /// then has an alert, and does not count as serving.
    async fn check_alert_of_newcomers(&self, silent: usize) {
        let keys = self.accepted_keys().await;
        let former = keys[1..].iter().max_by_key(|former| former.epoch_id).filter(|_| keys[0].resharing);
        let Some(former) = former else { return };
        let (mut away, mut removed, mut newcomers) = (0, 0, Vec::new());
        for (place, signer) in self.signers.iter().enumerate() {
            if self.is_listed(place, former.epoch_id).await {
                away += u64::from(place == silent || signer.is_dead);
                removed += u64::from(!signer.is_member);
            } else if self.is_listed(place, keys[0].epoch_id).await {
                newcomers.extend(self.observers().find(|observer| std::ptr::eq(*observer, signer)));
            }
        }
        let signers = u64::from(former.verified_keys);
        let dispensable = signers - former.threshold.min(2 * (signers - former.threshold) + 1);
        if away > dispensable && removed <= dispensable && !newcomers.is_empty() {
            let cause = "the absence of former signers";
            self.require_alert(newcomers.into_iter(), &["SignerImpaired{cause=\"records_missing\"}"], cause);
            self.require_alert(self.observers(), &["SignersServeDifferentKeys"], cause);
            Trial::AlertsOfNewcomers.count();
        }
    }

    fn require_alert<'a>(&self, signers: impl Iterator<Item = &'a Signer>, any_of: &[&str], cause: &str) {
        for signer in signers.filter(|_| !any_of.is_empty()) {
            let alerts = alerts(signer);
            let is_named = alerts.iter().any(|alert| any_of.contains(&alert.as_str()));
            assert!(is_named, "an alert names the cause: {} has {alerts:?} during {cause}", signer.host.name);
            Trial::Alerts.count();
        }
    }

    /// What holds some time after the last fault, without any operator.
    pub async fn check_recovery(&mut self) {
        let (days, rounds) = RECOVERY;
        // The proxy's whole stock is used.
        self.buyers.orders.update(|wanted| wanted + 2);
        let mut obstacles = Vec::new();
        for round in 0..days * rounds {
            if round > 0 && round % rounds == 0 {
                self.skip(DAY + 3600).await;
            }
            self.pass(Duration::from_secs(300)).await;
            obstacles = self.obstacles().await;
            event!("not recovered: {obstacles:?}");
            if obstacles.is_empty() {
                break;
            }
        }
        assert!(obstacles.is_empty(), "the quorum recovers by itself: {obstacles:#?}");

        let mut adversary = self.adversary.lock().await;
        adversary.buy_again(usize::MAX).await.unwrap();
        let _one_may_be_open = adversary.redeem_again().await;
        drop(adversary);
        self.pass(Duration::from_secs(60)).await;
        self.check_safety().await;
        self.count_payout_fees();
        Trial::Epochs.add(self.interval().await.current_epoch_absolute_id().into());
        event!("passed: {}", serde_json::to_string(&trials::of_this_run(!self.findings.is_beyond_model)).unwrap());
    }

    async fn interval(&self) -> Interval {
        self.internet.chain.mixnet(self.admin.ecash.ledger().clone()).current_interval().await.unwrap().interval
    }

    async fn obstacles(&mut self) -> Vec<String> {
        self.check_safety().await;
        let (mut obstacles, epoch_id) = (self.buyers.resume().await, self.in_service().await.epoch_id);
        for signer in self.signers.iter().filter(|signer| signer.is_member) {
            let name = &signer.host.name;
            obstacles.extend(
                (signer.has_share(epoch_id) != [true; 2]).then(|| format!("{name} has no share, or no copy of it")),
            );
            // With two nodes no descriptions are approved, and the disk is the real one. Records of a request that too few have
            // signed can stay undecided.
            let is_expected = |alert: &String| {
                ["DiskNearlyFull", "FewMonitors", "DepositRecordsIncomplete"].contains(&alert.as_str())
            };
            obstacles.extend(
                alerts(signer)
                    .into_iter()
                    .filter(|alert| !is_expected(alert))
                    .map(|alert| format!("{name} has the alert {alert}")),
            );
        }
        obstacles.extend(self.buyers.use_savings().await);
        let unpaid = self.unpaid_since(now());
        obstacles.extend((unpaid > 0).then(|| format!("{unpaid} served tickets are not paid")));
        obstacles.extend(self.wrong_incomes());
        let interval = self.interval().await;
        let is_late = interval.epoch_end_unix() + 1800 < (START + now().as_secs()).cast_signed()
            || now() > 2 * EPOCH && interval.current_epoch_absolute_id() == 0;
        obstacles.extend(is_late.then(|| "epochs do not advance".to_owned()));
        obstacles
    }
}
