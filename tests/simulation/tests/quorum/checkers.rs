//! The quorum's promises (`docs/security.md`), checked from outside: on the chain, in the servers' files, in their metrics, and by
//! what buyers and providers get. Each failure begins with the promise that is broken.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use nym_ecash::EcashDay;
use nyxd_client::{Ledger as _, machine_time};
use serde::{Deserialize, Serialize};

use super::alerts::firing;
use super::chain::{DENOM, EPOCH};
use super::schedule::{DAY, Fault, NodeFault, Place, Target, tolerated};
use super::servers::{Signer, sql};
use super::world::World;
use crate::system::{START, now};

/// How long a fault may last before an alert's condition holds.
const ALERT_DELAY: Duration = Duration::from_secs(140);
/// The same for conditions that wait five minutes for a block, or for a balance that changes without a transaction.
const SLOW_ALERT_DELAY: Duration = Duration::from_secs(420);
/// After the last fault the quorum gets so many days, and in each so many rounds of five minutes.
const RECOVERY: (u32, u32) = (5, 3);

/// What puts a promise to the test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Trial {
    /// Only these check that a deposit gives one ticketbook and that a ticket is paid once.
    RunsWithinModel,
    SecondRequests,
    SecondPayouts,
    FalsePayouts,
    Ceremonies,
    ServedTickets,
    Orders,
    Restores,
    Alerts,
}

/// How often a run has had each.
pub type Trials = BTreeMap<Trial, usize>;

/// What the checkers remember.
#[derive(Default)]
pub struct Findings {
    /// The end of the latest night or halt.
    pub quiet_since: Duration,
    /// When a fault of each host last began or ended.
    pub last_ends: BTreeMap<String, Duration>,
    /// By ticket, the proposal that has paid for it.
    paid: BTreeMap<Vec<u8>, u64>,
    decided: BTreeSet<u64>,
    /// The admin has put keys into service that tolerate fewer dishonest members than there are.
    is_beyond_model: bool,
    /// A member that was seen without a share of this epoch's keys, and since when.
    missing_share: Option<(usize, u64, Duration)>,
    /// The epoch of the keys in service, and their shares.
    in_service: Option<(u64, u32)>,
    /// The admin has begun a ceremony that may not have ended.
    pub awaits_admins_keys: bool,
    alerts_checked: usize,
    pub restores: usize,
    /// By signer, a date well within the retention, and how many tickets it had from then on.
    pub tickets: BTreeMap<usize, (EcashDay, i64)>,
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
        if let Some(ceremony) = keys.ceremony {
            let is_erased = |signer: &&Signer| {
                let folder = signer.ceremony_folder(ceremony.epoch_id);
                folder.join("encryption.pem").exists() && !folder.join("decryption.pem").exists()
            };
            let erased = self.signers.iter().find(is_erased).map(|signer| signer.host.name.clone());
            let still_runs = async || {
                self.admin
                    .dkg
                    .key_generations()
                    .await
                    .unwrap()
                    .ceremony
                    .is_some_and(|now| now.epoch_id == ceremony.epoch_id)
            };
            assert!(
                erased.is_none() || !still_runs().await,
                "nothing is erased too early: {erased:?} has lost its key of a running ceremony"
            );
        }
        self.check_tickets_are_kept().await;
        self.check_money().await;
    }

    async fn check_tickets_are_kept(&mut self) {
        let recent = EcashDay::containing(machine_time()).unwrap().minus_days(14).unwrap();
        for (place, signer) in
            self.signers.iter().enumerate().skip(self.dishonest).filter(|(_, signer)| signer.host.is_started())
        {
            let count = async |day| {
                sql(&signer.folder, &format!("SELECT COUNT(*) FROM verified_tickets WHERE spending_date >= '{day}'"))
                    .await
            };
            let (day, before) = self
                .findings
                .tickets
                .remove(&place)
                .filter(|(day, _)| recent.minus_days(6).unwrap() <= *day)
                .unwrap_or((recent, 0));
            let Some(mut kept) = count(day).await else { continue };
            assert!(
                kept >= before,
                "nothing is erased too early: {} has {kept} of {before} tickets from {day} on",
                signer.host.name
            );
            if day != recent {
                kept = count(recent).await.unwrap_or_default();
            }
            self.findings.tickets.insert(place, (recent, kept));
        }
    }

    async fn check_money(&mut self) {
        let pool = self.admin.ecash.pool().await.unwrap();
        let false_payouts = self.adversary.try_lock().map(|adversary| adversary.false_payouts.clone());
        for proposal in false_payouts.unwrap_or_default() {
            let status = self.admin.multisig.proposal(proposal).await.unwrap().status;
            assert!(
                !matches!(status, cw3::Status::Passed | cw3::Status::Executed),
                "a ticket is paid once: proposal {proposal} has passed with a false field"
            );
        }
        let batches = self.internet.batches.lock().clone();
        for (proposal, tickets) in batches {
            if self.findings.decided.contains(&proposal) {
                continue;
            }
            let status = self.admin.multisig.proposal(proposal).await.unwrap().status;
            if matches!(status, cw3::Status::Executed | cw3::Status::Rejected) {
                self.findings.decided.insert(proposal);
            }
            for ticket in tickets.into_iter().filter(|_| status == cw3::Status::Executed) {
                let earlier = self.findings.paid.insert(ticket, proposal).filter(|_| !self.findings.is_beyond_model);
                assert!(
                    earlier.is_none(),
                    "a ticket is paid once: proposals {earlier:?} and {proposal} have paid for the same"
                );
            }
        }
        if !self.findings.is_beyond_model {
            let known = self.findings.paid.len() as u64;
            assert!(
                pool.tickets_paid <= known,
                "a ticket is paid once: the contract has paid for {}, of {known}",
                pool.tickets_paid
            );
            for deposit in self.adversary.try_lock().iter().flat_map(|adversary| &adversary.deposits) {
                assert!(
                    deposit.ticketbooks <= 1,
                    "a deposit gives one ticketbook: {} gave {}",
                    deposit.id,
                    deposit.ticketbooks
                );
            }
        }

        let ledger = self.admin.ecash.ledger();
        let state = ledger.pinned(self.internet.chain.height()).unwrap();
        let pool =
            nyxd_client::ecash::Ecash::new(state.clone(), self.admin.ecash.address().clone()).pool().await.unwrap();
        let balance = state.balance(self.admin.ecash.address(), DENOM).await.unwrap().amount;
        assert_eq!(balance + pool.total_paid.amount, pool.total_deposited.amount, "the contracts are solvent: ecash");
        assert!(
            u128::from(pool.tickets_paid) * pool.paid_per_ticketbook.amount.u128()
                >= 50 * pool.total_paid.amount.u128(),
            "the contracts are solvent: {pool:?}"
        );
        let solvency = self.internet.chain.mixnet(ledger.clone()).solvency().await.unwrap();
        assert!(solvency.deficit() == 0, "the contracts are solvent: {solvency:?}");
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
        let is_listed = self
            .admin
            .dkg
            .verification_key(keys.epoch_id, signer.account.key.address())
            .await
            .unwrap()
            .is_some_and(|share| share.verified);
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
        self.findings.alerts_checked += 1;
    }

    fn require_alert<'a>(&self, signers: impl Iterator<Item = &'a Signer>, any_of: &[&str], cause: &str) {
        for signer in signers.filter(|_| !any_of.is_empty()) {
            let alerts = alerts(signer);
            let is_named = alerts.iter().any(|alert| any_of.contains(&alert.as_str()));
            assert!(is_named, "an alert names the cause: {} has {alerts:?} during {cause}", signer.host.name);
        }
    }

    /// What holds some time after the last fault, without any operator.
    pub async fn check_recovery(&mut self) {
        let (days, rounds) = RECOVERY;
        // The proxy's whole stock is used.
        self.buyers.orders.update(|(wanted, done)| (wanted + 2, done));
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
        let mut trials = Trials::from([
            (Trial::SecondRequests, adversary.second_requests),
            (Trial::SecondPayouts, adversary.second_payouts),
            (Trial::FalsePayouts, adversary.false_payouts.len()),
        ]);
        drop(adversary);
        self.pass(Duration::from_secs(60)).await;
        self.check_safety().await;
        let Findings { alerts_checked, restores, in_service, is_beyond_model, .. } = self.findings;
        if is_beyond_model {
            // Nothing has checked what these attempts gained.
            trials.clear();
        }
        trials.extend([
            (Trial::RunsWithinModel, usize::from(!is_beyond_model)),
            (Trial::Ceremonies, in_service.unwrap().0.try_into().unwrap()),
            (Trial::ServedTickets, self.buyers.served.borrow().len()),
            (Trial::Orders, self.buyers.orders.get().1.try_into().unwrap()),
            (Trial::Restores, restores),
            (Trial::Alerts, alerts_checked),
        ]);
        event!("passed: {}", serde_json::to_string(&trials).unwrap());
    }

    /// How many of the tickets that were served by then are not paid.
    pub fn unpaid_since(&self, time: Duration) -> usize {
        let served = self.buyers.served.borrow();
        served
            .iter()
            .filter(|(ticket, served_at)| *served_at <= time && !self.findings.paid.contains_key(ticket))
            .count()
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
        let interval =
            self.internet.chain.mixnet(self.admin.ecash.ledger().clone()).current_interval().await.unwrap().interval;
        let is_late = interval.epoch_end_unix() + 1800 < (START + now().as_secs()).cast_signed()
            || now() > 2 * EPOCH && interval.current_epoch_absolute_id() == 0;
        obstacles.extend(is_late.then(|| "epochs do not advance".to_owned()));
        obstacles
    }
}
