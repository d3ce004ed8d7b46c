//! Restores and changes of members, within the threat model of `docs/security.md`. What is allowed follows from the schedule's own
//! past and from the chain's list of keys, never from a signer's records: a faulty signer could otherwise spare itself the test.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use nyxd_client::dkg::contract::types::KeyGeneration;

use super::schedule::{DAY, Fault, Target, tolerated};
use super::servers::Signer;
use super::trials::Trial;
use super::world::World;
use crate::system::{START, now};

/// For so long a signer that has lost records counts as faulty: its tickets' week, and the days until they are paid.
const LOSS_PERIOD: Duration = Duration::from_secs(16 * DAY);
/// Within this time a signer that works has polled the others twice.
const TWO_POLLS: Duration = Duration::from_secs(90);
/// A loss waits for its conditions in so many steps of this length.
const WAITS: (u32, Duration) = (8, Duration::from_secs(30));

#[derive(Default)]
pub struct Losses {
    /// Until when each signer counts as one without its records.
    until: BTreeMap<usize, Duration>,
    /// By signer and epoch, the shares that a restore may have cost.
    shares: BTreeSet<(usize, u64)>,
    /// After this time, all signers have been without a fault for two polls, and none was restored.
    calm_after: Option<Duration>,
}

impl World {
    /// Called before any fault begins or ends.
    pub fn note_calm(&mut self) {
        let last_end = |signer: &Signer| self.findings.last_ends.get(&signer.host.name).copied();
        let since = self.signers.iter().filter_map(last_end).fold(self.findings.quiet_since, Duration::max);
        let has_fault = (0..self.signers.len()).any(|place| self.fault_of(Target::Signer(place)).is_some());
        if !has_fault && now() >= since + TWO_POLLS {
            self.losses.calm_after = now().checked_sub(TWO_POLLS);
        }
    }

    /// The key in service first.
    pub async fn accepted_keys(&self) -> Vec<KeyGeneration> {
        let keys = self.admin.dkg.key_generations().await.unwrap();
        keys.in_service.into_iter().chain(keys.outgoing).collect()
    }

    pub async fn is_listed(&self, signer: usize, epoch_id: u64) -> bool {
        let share = self.admin.dkg.verification_key(epoch_id, self.signers[signer].account.key.address()).await;
        share.unwrap().is_some_and(|share| share.verified)
    }

    /// How many signers would be without their records, with this one.
    fn lost_with(&self, signer: usize) -> usize {
        1 + self.losses.until.iter().filter(|(other, until)| **other != signer && now() < **until).count()
    }

    /// Whether one more signer may be without its records: up to the tolerated number together with the dishonest ones, or one more
    /// than that among honest members.
    async fn tolerates_loss_of(&self, signer: usize) -> bool {
        let most = |keys: &KeyGeneration| tolerance(keys) + usize::from(self.dishonest == 0);
        self.accepted_keys().await.iter().all(|keys| self.lost_with(signer) + self.dishonest <= most(keys))
    }

    /// Whether the members could go on without this signer's share.
    async fn tolerates_loss_of_share(&self, signer: usize) -> bool {
        let keys = self.admin.dkg.key_generations().await.unwrap();
        let (in_service, mut holders) = (keys.in_service.unwrap(), 0);
        for (place, _) in self.signers.iter().enumerate().filter(|(place, other)| *place != signer && other.is_member) {
            let has_lost_it = self.losses.shares.contains(&(place, in_service.epoch_id));
            holders += u64::from(!has_lost_it && self.is_listed(place, in_service.epoch_id).await);
        }
        keys.ceremony.is_none() && holders >= in_service.threshold
    }

    /// Once more than n − t signers of a key are removed, each of them that is silent counts as a loss.
    fn tolerates_removal(&self) -> bool {
        let removed = self.signers.iter().filter(|signer| !signer.is_member).count();
        self.dishonest == 0 || removed < self.founders / 3
    }

    /// A signer learns of a loss from the others, so they must have had the time to hear of its records.
    async fn was_heard(&self, signer: usize) -> bool {
        let keys = self.in_service().await;
        let keys_since = Duration::from_secs(keys.in_service_since.seconds().saturating_sub(START));
        self.is_listed(signer, keys.epoch_id).await
            && self.losses.calm_after >= Some(keys_since.max(*self.signers[signer].host.link.last_asked.lock()))
    }

    /// False if the condition does not come to hold.
    async fn wait_until(&mut self, holds: impl AsyncFn(&Self) -> bool) -> bool {
        let (steps, step) = WAITS;
        for _ in 0..steps {
            if holds(self).await {
                return true;
            }
            self.pass(step).await;
        }
        false
    }

    async fn note_loss(&mut self, signer: usize, period: Duration) {
        let lost = self.lost_with(signer);
        Trial::MostLosses.add((lost > tolerance(&self.in_service().await).max(1)).into());
        Trial::LossesBesideDishonest.add((self.dishonest > 0).into());
        self.losses.until.insert(signer, now() + period);
    }

    pub async fn restore(&mut self, signer: usize, age: usize, loses_share_backup: bool) -> bool {
        let backups = &self.signers[signer].backups;
        let Some((backup, made_at)) = backups.get(age).or(backups.last()).cloned() else { return false };
        if signer < self.dishonest || self.signers[signer].is_dead || !self.tolerates_loss_of(signer).await {
            return false;
        }
        let is_possible = async |world: &Self| {
            let can_start = matches!(
                world.fault_of(Target::Signer(signer)),
                None | Some(Fault::Node(_) | Fault::ClockJump(_) | Fault::EmptyAccount | Fault::Partition)
            );
            can_start && world.tolerates_loss_of(signer).await && world.was_heard(signer).await
        };
        if !self.wait_until(is_possible).await {
            return false;
        }
        self.signers[signer].host.kill().await;
        let loses_share_backup = loses_share_backup && self.tolerates_loss_of_share(signer).await;
        if loses_share_backup {
            let epoch_id = self.in_service().await.epoch_id;
            self.losses.shares.insert((signer, epoch_id));
        }
        self.note_loss(signer, LOSS_PERIOD).await;
        self.losses.calm_after = None;
        self.findings.kept.forget(signer);
        Trial::Restores.add((*self.signers[signer].host.link.last_asked.lock() > made_at).into());
        self.signers[signer].restore(&backup, loses_share_backup).await;
        self.signers[signer].host.start();
        self.findings.last_ends.insert(self.signers[signer].host.name.clone(), now());
        // The new process has to notice its host's fault again.
        self.faults
            .iter_mut()
            .filter(|fault| fault.cause.is_some_and(|(target, _)| target == Target::Signer(signer)))
            .for_each(|fault| fault.is_checked = true);
        true
    }

    /// The group stays within one of its first size. A member that leaves runs on, as the manual asks, unless it is dead.
    pub async fn change_members(&mut self, joins: bool, leaver: Option<usize>, is_dead: bool) -> bool {
        let size = self.signers.iter().filter(|signer| signer.is_member).count() + usize::from(joins)
            - usize::from(leaver.is_some());
        if size < 3
            || size.abs_diff(self.founders) > 1
            || self.signers.len() > self.founders + 2
            || tolerated(size, (2 * size).div_ceil(3)) < self.dishonest
        {
            return false;
        }
        let mut removed = Vec::new();
        if let Some(leaver) = leaver {
            if leaver < self.dishonest || !self.signers[leaver].is_member || !self.tolerates_removal() {
                return false;
            }
            let can_leave = if is_dead { self.die(leaver).await } else { self.tolerates_loss_of_share(leaver).await };
            if !can_leave {
                return false;
            }
            self.signers[leaver].is_member = false;
            removed.push(self.signers[leaver].account.key.address().clone());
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

    async fn die(&mut self, signer: usize) -> bool {
        let is_possible = async |world: &Self| {
            let has_spare = |keys: &KeyGeneration| u64::from(keys.verified_keys) > keys.threshold;
            !world.is_halted()
                && world.is_unharmed(Target::Signer(signer))
                && world.accepted_keys().await.iter().all(has_spare)
                && world.tolerates_loss_of(signer).await
                && world.tolerates_loss_of_share(signer).await
        };
        if !self.tolerates_loss_of(signer).await || !self.wait_until(is_possible).await {
            return false;
        }
        self.signers[signer].host.kill().await;
        let mut is_second = false;
        for keys in self.accepted_keys().await {
            for other in (0..self.signers.len()).filter(|other| self.signers[*other].is_dead) {
                is_second |= self.is_listed(signer, keys.epoch_id).await && self.is_listed(other, keys.epoch_id).await;
            }
        }
        Trial::Deaths.count();
        Trial::SecondDeaths.add(is_second.into());
        self.signers[signer].is_dead = true;
        // Its keys stay in service until the next ceremony, and are accepted for a while after that.
        self.note_loss(signer, 2 * LOSS_PERIOD).await;
        true
    }
}

fn tolerance(keys: &KeyGeneration) -> usize {
    tolerated(keys.verified_keys as usize, keys.threshold.try_into().unwrap())
}
