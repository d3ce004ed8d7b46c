//! Causing and ending faults, within the threat model of `docs/security.md`.

use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use super::chain::{Account, FUNDS};
use super::host::Host;
use super::schedule::{DAY, Fault, Place, Target, tolerated};
use super::servers::{Signer, sql};
use super::world::World;
use crate::system::now;

/// For so long a signer that has lost records counts as faulty: its tickets' week, and the days until they are paid.
const LOSS_PERIOD: Duration = Duration::from_secs(16 * DAY);
/// The longest fault of a signer beyond those that the quorum can do without.
const LONGEST_OUTAGE: u64 = 450;

pub struct Ongoing {
    /// `None` for a halt of the chain.
    pub cause: Option<(Target, Fault)>,
    pub since: Duration,
    pub until: Duration,
    pub copy: Option<Signer>,
    pub is_checked: bool,
}

impl World {
    pub fn is_halted(&self) -> bool {
        self.internet.chain.is_halted.load(SeqCst)
    }

    pub fn fault_of(&self, target: Target) -> Option<Fault> {
        self.faults.iter().filter_map(|fault| fault.cause).find(|(hit, _)| *hit == target).map(|(_, fault)| fault)
    }

    pub fn is_unharmed(&self, target: Target) -> bool {
        self.fault_of(target).is_none() && !matches!(target, Target::Signer(place) if self.signers[place].is_dead)
    }

    pub fn takes_clients(&self, gateway: usize) -> bool {
        let has_started = now()
            > self.findings.last_ends.get(&self.gateways[gateway].host.name).copied().unwrap_or_default()
                + Duration::from_secs(40);
        has_started
            && matches!(
                self.fault_of(Target::Gateway(gateway)),
                None | Some(Fault::Node(_) | Fault::ClockJump(_) | Fault::EmptyAccount)
            )
    }

    fn server(&mut self, target: Target) -> (&mut Host, Account) {
        match target {
            Target::Signer(place) => {
                let Signer { host, account, .. } = &mut self.signers[place];
                (host, account.clone())
            }
            Target::Gateway(place) => {
                let gateway = &mut self.gateways[place];
                (&mut gateway.host, gateway.account.clone())
            }
            Target::Proxy => (&mut self.proxy.host, self.proxy.account.clone()),
        }
    }

    fn note(&mut self, cause: Option<(Target, Fault)>, seconds: u64, copy: Option<Signer>) {
        self.faults.push(Ongoing {
            cause,
            since: now(),
            until: now() + Duration::from_secs(seconds),
            copy,
            is_checked: false,
        });
    }

    pub fn halt(&mut self, seconds: u64) -> bool {
        let is_new = !self.internet.chain.is_halted.swap(true, SeqCst);
        if is_new {
            self.note(None, seconds.min(LONGEST_OUTAGE), None);
        }
        is_new
    }

    /// A host has one such fault at a time.
    pub async fn begin_fault(&mut self, target: Target, fault: Fault, mut seconds: u64) -> bool {
        let target = match target {
            Target::Signer(number) => Target::Signer(number % self.signers.len()),
            Target::Gateway(number) => Target::Gateway(number % self.gateways.len()),
            Target::Proxy => target,
        };
        if !self.is_unharmed(target) {
            return false;
        }
        let keys = self.in_service().await;
        let long =
            self.faults.iter().filter(|other| other.until - other.since > Duration::from_secs(LONGEST_OUTAGE)).count();
        if long as u64 + keys.threshold >= u64::from(keys.verified_keys) {
            seconds = seconds.min(LONGEST_OUTAGE);
        }
        let mut copy = None;
        if let Fault::SecondCopy(place) = fault {
            let Target::Signer(signer) = target else { return false };
            self.copies += 1;
            let has_started = self.signers[signer].metrics.lock().is_some();
            if !has_started && place == Place::SameFolder {
                return false;
            }
            copy = Some(self.signers[signer].copy(place, self.copies, &self.internet).await);
        }
        self.set(target, fault, true).await;
        self.note(Some((target, fault)), seconds, copy);
        true
    }

    pub async fn end_faults(&mut self, until: Duration) {
        while let Some(place) = self.faults.iter().position(|fault| fault.until <= until) {
            let Ongoing { cause, copy, .. } = self.faults.remove(place);
            event!("end of {cause:?}");
            if let Some(mut copy) = copy {
                copy.host.kill().await;
            }
            match cause {
                Some((target, fault)) => self.set(target, fault, false).await,
                None => {
                    self.internet.chain.is_halted.store(false, SeqCst);
                    self.findings.quiet_since = now();
                }
            }
        }
    }

    async fn set(&mut self, target: Target, fault: Fault, is_on: bool) {
        let chain = self.internet.chain.clone();
        let (host, account) = self.server(target);
        match fault {
            Fault::Kill | Fault::PowerCut if !is_on => host.start(),
            Fault::Kill => host.kill().await,
            Fault::PowerCut => {
                host.kill().await;
                host.machine.disk.lose_unsynchronised_writes();
            }
            Fault::Pause => host.machine.set_paused(is_on),
            Fault::FullDisk => host.machine.disk.is_full.store(is_on, SeqCst),
            Fault::ClockJump(seconds) => {
                host.machine.clock_offset.store(if is_on { seconds } else { 0 }, SeqCst);
                // A wrong clock often comes with a reboot.
                if is_on && rand::random() {
                    host.kill().await;
                    host.start();
                }
            }
            Fault::Node(fault) => *host.link.node_fault.lock() = is_on.then(|| (fault, chain.height())),
            Fault::EmptyAccount => chain.set_balance(&account, if is_on { 0 } else { FUNDS }).await,
            Fault::Partition => host.link.is_partitioned.store(is_on, SeqCst),
            Fault::SecondCopy(_) => {}
        }
        let name = host.name.clone();
        self.findings.last_ends.insert(name, now());
        // Setting a balance makes a block.
        if fault == Fault::EmptyAccount && self.is_halted() {
            self.findings.quiet_since = now();
        }
    }

    /// Whether one more signer may be without its records: up to the tolerated number together with the dishonest ones, or one more
    /// than that among honest members.
    async fn tolerates_loss_of(&self, signer: usize) -> bool {
        let is_lost =
            |place: &usize| *place == signer || self.losses.get(place).is_some_and(|at| now() < *at + LOSS_PERIOD);
        let lost = (0..self.signers.len()).filter(is_lost).count();
        let keys = self.admin.dkg.key_generations().await.unwrap();
        keys.in_service.iter().chain(&keys.outgoing).all(|keys| {
            let (members, threshold) = (keys.verified_keys as usize, usize::try_from(keys.threshold).unwrap());
            lost + self.dishonest <= tolerated(members, threshold) + usize::from(self.dishonest == 0)
        })
    }

    /// Whether the members could go on without this signer's share.
    async fn tolerates_loss_of_share(&self, signer: usize) -> bool {
        let keys = self.admin.dkg.key_generations().await.unwrap();
        let in_service = keys.in_service.unwrap();
        let others = self.signers.iter().enumerate().filter(|(place, other)| *place != signer && other.is_member);
        let holders = others.filter(|(_, other)| other.has_share(in_service.epoch_id).contains(&true)).count();
        keys.ceremony.is_none() && holders as u64 >= in_service.threshold
    }

    pub async fn restore(&mut self, signer: usize, age: usize, loses_share_backup: bool) -> bool {
        let backups = &self.signers[signer].backups;
        let Some(backup) = backups.get(age).or(backups.last()).cloned() else { return false };
        let can_start = matches!(
            self.fault_of(Target::Signer(signer)),
            None | Some(Fault::Node(_) | Fault::ClockJump(_) | Fault::EmptyAccount | Fault::Partition)
        );
        if signer < self.dishonest
            || self.signers[signer].is_dead
            || !can_start
            || !self.tolerates_loss_of(signer).await
        {
            return false;
        }
        let loses_share_backup = loses_share_backup && self.tolerates_loss_of_share(signer).await;
        self.signers[signer].host.kill().await;
        let is_noticed = self.is_fixed || self.would_notice(signer, &backup).await;
        if is_noticed {
            self.losses.insert(signer, now());
            self.findings.tickets.remove(&signer);
            self.findings.restores += 1;
            self.signers[signer].restore(&backup, loses_share_backup).await;
        }
        self.signers[signer].host.start();
        self.findings.last_ends.insert(self.signers[signer].host.name.clone(), now());
        // The new process has to notice its host's fault again.
        self.faults
            .iter_mut()
            .filter(|fault| fault.cause.is_some_and(|(target, _)| target == Target::Signer(signer)))
            .for_each(|fault| fault.is_checked = true);
        is_noticed
    }

    /// A signer learns of a loss from the others. Of records that they have not heard of, it cannot.
    async fn would_notice(&self, signer: usize, backup: &std::path::Path) -> bool {
        let (records, own) = ("SELECT records FROM own_memory", &self.signers[signer]);
        let kept = sql(backup, records).await;
        let heard = format!("SELECT records FROM heard_mark WHERE identity = '{}'", own.identity());
        let (epoch_id, mut is_heard) = (self.in_service().await.epoch_id, true);
        for (place, other) in self.signers.iter().enumerate() {
            if place != signer
                && !other.is_dead
                && other.has_share(epoch_id)[0]
                && self.losses.get(&place).is_none_or(|at| now() > *at + LOSS_PERIOD)
            {
                is_heard &= sql(&other.folder, &heard).await > kept;
            }
        }
        is_heard || sql(&own.folder, records).await == kept
    }

    /// The group stays within one of its first size. A member that leaves runs on, as the manual asks, unless it is dead.
    pub async fn change_members(&mut self, joins: bool, leaver: Option<usize>, is_dead: bool) -> bool {
        let size = self.signers.iter().filter(|signer| signer.is_member).count() + usize::from(joins)
            - usize::from(leaver.is_some());
        if size < 3
            || size.abs_diff(self.founders) > 1
            || self.signers.len() > self.founders + 1
            || tolerated(size, (2 * size).div_ceil(3)) < self.dishonest
        {
            return false;
        }
        let mut removed = Vec::new();
        if let Some(leaver) = leaver {
            if leaver < self.dishonest || !self.signers[leaver].is_member || !self.tolerates_loss_of_share(leaver).await
            {
                return false;
            }
            let keys = self.admin.dkg.key_generations().await.unwrap();
            let has_spare =
                keys.in_service.iter().chain(&keys.outgoing).all(|keys| u64::from(keys.verified_keys) > keys.threshold);
            let is_dead = is_dead
                && has_spare
                && self.is_unharmed(Target::Signer(leaver))
                && self.losses.is_empty()
                && self.tolerates_loss_of(leaver).await;
            let signer = &mut self.signers[leaver];
            (signer.is_member, signer.is_dead) = (false, is_dead);
            removed.push(signer.account.key.address().clone());
            if is_dead {
                signer.host.kill().await;
                self.losses.insert(leaver, now() + LOSS_PERIOD);
            }
        }
        let mut added = Vec::new();
        if joins {
            let mut signer = Signer::new(self.signers.len(), &self.root, &self.internet).await;
            signer.host.start();
            added.push(cw4::Member { addr: signer.account.address(), weight: 1 });
            self.findings.last_ends.insert(signer.host.name.clone(), now());
            self.signers.push(signer);
        }
        self.admin.group.update_members(added, &removed).await.unwrap();
        true
    }
}
