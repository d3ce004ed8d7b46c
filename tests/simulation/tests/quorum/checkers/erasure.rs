//! No key or record is erased early: what a signer was seen to have, it still has until `docs/protocol/signer-memory.md` §10 lets it go.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::quorum::schedule::{DAY, Fault, Target};
use crate::quorum::servers::{Signer, sql};
use crate::quorum::trials::Trial;
use crate::quorum::world::World;
use crate::system::{START, now};

/// A replaced key is accepted for so long.
const SHARE_RETENTION: Duration = Duration::from_secs(8 * DAY);
/// Seconds from the start of a ticket's date to the end of the last day on which it is paid, and to that on which it is kept.
const PAYABLE: u64 = 15 * DAY;
const TICKET_RETENTION: u64 = 22 * DAY;

/// By signer.
#[derive(Default)]
pub struct Books {
    /// And by epoch.
    shares: BTreeMap<(usize, u64), Share>,
    /// And by serial number.
    tickets: BTreeMap<usize, BTreeMap<Vec<u8>, Ticket>>,
}

struct Share {
    /// In the signer's folder, and in its share backup.
    copies: [bool; 2],
    /// When its key was last seen in service.
    seen_at: Duration,
    is_counted: bool,
}

struct Ticket {
    /// In seconds since 1970.
    date: u64,
    /// The proposal that has the signer's vote.
    vote: Option<u64>,
    is_counted: bool,
}

impl Books {
    /// The signer was restored.
    pub fn forget(&mut self, signer: usize) {
        self.shares.retain(|(owner, _), _| *owner != signer);
        self.tickets.remove(&signer);
    }
}

impl World {
    pub(super) async fn check_ceremony_keys_are_kept(&self, ceremony: Option<u64>) {
        let Some(epoch_id) = ceremony else { return };
        let is_erased = |signer: &&Signer| {
            let folder = signer.ceremony_folder(epoch_id);
            folder.join("encryption.pem").exists() && !folder.join("decryption.pem").exists()
        };
        if let Some(signer) = self.signers.iter().find(is_erased) {
            let running = self.admin.dkg.key_generations().await.unwrap().ceremony;
            assert!(
                running.is_none_or(|running| running.epoch_id != epoch_id),
                "nothing is erased too early: {} has lost its key of a running ceremony",
                signer.host.name
            );
        }
    }

    pub(super) fn check_shares_are_kept(&mut self, in_service: u64) {
        let mut shares = std::mem::take(&mut self.findings.kept.shares);
        shares.retain(|(_, epoch_id), share| *epoch_id == in_service || now() < share.seen_at + SHARE_RETENTION);
        for ((place, epoch_id), share) in &mut shares {
            let signer = &self.signers[*place];
            let copies = signer.has_share(*epoch_id);
            assert!(
                copies.iter().zip(share.copies).all(|(has, had)| *has || !had),
                "nothing is erased too early: {} has lost its share of epoch {epoch_id}, or the backup",
                signer.host.name
            );
            if *epoch_id != in_service && copies[0] {
                Trial::OutgoingShares.add((!std::mem::replace(&mut share.is_counted, true)).into());
                let is_ahead = matches!(self.fault_of(Target::Signer(*place)),
                    Some(Fault::ClockJump(seconds)) if seconds > SHARE_RETENTION.as_secs().cast_signed());
                Trial::OutgoingSharesWithClockAhead.add(is_ahead.into());
            }
        }
        for (place, signer) in self.signers.iter().enumerate() {
            let share = Share { copies: signer.has_share(in_service), seen_at: now(), is_counted: false };
            shares.insert((place, in_service), share);
        }
        self.findings.kept.shares = shares;
    }

    /// A vote may be withdrawn only once the chain has rejected its proposal.
    pub(super) async fn check_tickets_are_kept(&mut self) {
        const TICKETS: &str =
            "SELECT serial_number, CAST(strftime('%s', spending_date) AS INTEGER), redemption FROM verified_tickets";
        let honest = self.signers.iter().enumerate().skip(self.dishonest);
        for (place, signer) in honest.filter(|(_, signer)| signer.host.is_started()) {
            let Some(rows) = sql(&signer.folder, TICKETS).await else { continue };
            let ticket = |(serial, date, vote)| (serial, Ticket { date, vote, is_counted: false });
            let mut tickets: BTreeMap<Vec<u8>, Ticket> = rows.into_iter().map(ticket).collect();
            let (name, time) = (&signer.host.name, START + now().as_secs());
            let seen = self.findings.kept.tickets.remove(&place).unwrap_or_default();
            for (serial, before) in seen.into_iter().filter(|(_, ticket)| time < ticket.date + TICKET_RETENTION) {
                let Some(kept) = tickets.get_mut(&serial) else {
                    let days = time.saturating_sub(before.date) / DAY;
                    panic!("nothing is erased too early: {name} has lost a ticket of {days} days ago");
                };
                if let Some(proposal) = before.vote.filter(|_| kept.vote != before.vote) {
                    let status = self.admin.multisig.proposal(proposal).await.unwrap().status;
                    assert!(
                        status == cw3::Status::Rejected,
                        "nothing is erased too early: {name} has lost its vote for proposal {proposal}, which is {status:?}"
                    );
                }
                kept.is_counted = time >= before.date + PAYABLE;
                if kept.is_counted && !before.is_counted {
                    Trial::OldTickets.count();
                    Trial::OldVotes.add(before.vote.is_some().into());
                }
            }
            self.findings.kept.tickets.insert(place, tickets);
        }
    }
}
