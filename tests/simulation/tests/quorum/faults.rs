//! Causing and ending faults, within the threat model of `docs/security.md`.

use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use tokio::time::sleep;

use super::chain::{Account, FUNDS};
use super::host::Host;
use super::schedule::{Fault, Place, Target};
use super::servers::Signer;
use super::trials::Trial;
use super::world::World;
use crate::system::{Moment, now};

/// How long a fault waits for its moment.
const MOMENT_TIMEOUT: Duration = Duration::from_secs(30);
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

    fn resolve(&self, target: Target) -> Target {
        match target {
            Target::Signer(number) => Target::Signer(number % self.signers.len()),
            Target::Gateway(number) => Target::Gateway(number % self.gateways.len()),
            Target::Proxy => target,
        }
    }

    /// False if the host does not come to that moment soon.
    pub async fn begin_fault_at(
        &mut self,
        (moment, nth): (Moment, u32),
        target: Target,
        fault: Fault,
        seconds: u64,
    ) -> bool {
        let target = self.resolve(target);
        if !self.is_unharmed(target) {
            return false;
        }
        let machine = self.server(target).0.machine;
        machine.stop_at(moment, nth);
        let deadline = now() + MOMENT_TIMEOUT;
        while !machine.has_stopped() && now() < deadline {
            sleep(Duration::from_millis(100)).await;
        }
        let has_begun = machine.has_stopped() && self.begin_fault(target, fault, seconds).await;
        machine.resume();
        Trial::FaultsAtMoments.add(has_begun.into());
        has_begun
    }

    /// A host has one such fault at a time.
    pub async fn begin_fault(&mut self, target: Target, fault: Fault, mut seconds: u64) -> bool {
        let target = self.resolve(target);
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
}
