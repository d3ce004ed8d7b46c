//! A year of daily VPN users with the real list of entries (`docs/testing.md`). The test keeps its own books of who is hostile,
//! who is down, and which gateways each user has met.
#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a failed unwrap fails the test, which then shows its output"
)]

use std::collections::BTreeSet;

use nym_client_core::entries::{Candidate, EntryList, Site, Verdict};
use nym_client_core::topology::HopKind;
use nym_client_core::{Pool, Stakes};
use rand::rngs::StdRng;
use rand::{Rng as _, SeedableRng as _};

const GATEWAYS: usize = 500;
const DAY: u64 = 86_400;
const DAYS: usize = 365;
/// The standard deviation of a share of 13% is then 1.1 points.
const USERS: u32 = 1000;
/// The exits that the VPN tries behind one entry.
const MAX_EXITS: usize = 2;

struct Network {
    gateways: Vec<Candidate>,
    pool: Pool<Candidate>,
    is_hostile: Vec<bool>,
    /// By day and gateway.
    is_up: Vec<Vec<bool>>,
}

#[derive(Clone, Copy, PartialEq)]
enum Play {
    Watching,
    /// A hostile entry passes only the replies of hostile exits.
    Dropping,
    /// The user's ISP passes only connections to hostile entries.
    Blocking,
    /// The control: the user forgets the list every day.
    Forgetting,
}

fn number(identity: &[u8; 32]) -> usize {
    u16::from_be_bytes([identity[0], identity[1]]).into()
}

impl Network {
    /// Stakes are log-normal with σ = 1.5 and capped at saturation, as in the game of hops. A tenth of the stake is hostile, and
    /// always up. Each other gateway is down on `down` of the days.
    fn new(down: f64, rng: &mut StdRng) -> Self {
        let mut gateway = |index: usize| {
            let [high, low] = u16::try_from(index).unwrap().to_be_bytes();
            let mut identity = [0; 32];
            identity[..2].copy_from_slice(&[high, low]);
            let normal =
                (-2.0 * (1.0 - rng.r#gen::<f64>()).ln()).sqrt() * (std::f64::consts::TAU * rng.r#gen::<f64>()).cos();
            #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it is clamped")]
            let stake = (45_000.0 * (1.5 * normal).exp()).clamp(100.0, 416_666.0) as u64;
            let site = Site { identity, operator: None, addresses: vec![[11 + high, low, 0, 1].into()] };
            Candidate { site, stake, offers_all: true, relays_at: vec![index.to_string()] }
        };
        let gateways: Vec<Candidate> = (0..GATEWAYS).map(&mut gateway).collect();
        let mut left = gateways.iter().map(|one| one.stake).sum::<u64>() / 10;
        let is_hostile: Vec<bool> =
            gateways.iter().map(|one| left.checked_sub(one.stake).map(|rest| left = rest).is_some()).collect();
        assert!(left < 1000, "the adversary lacks {left} NYM");
        let stakes = Stakes::reported(gateways.iter().map(|one| (one.site.identity, one.stake)));
        let pool = stakes.pool(HopKind::Entry, gateways.iter().map(|one| (one.clone(), one.site.identity, ())), ());
        let day = |_| is_hostile.iter().map(|is_hostile| *is_hostile || !rng.gen_bool(down)).collect();
        let is_up = (0..DAYS).map(day).collect();
        Self { gateways, pool, is_hostile, is_up }
    }

    /// The share of the users whose two ends were hostile in one of their sessions, in percent, and the sessions that failed.
    fn play(&self, play: Play, users: u32, days: usize, rng: &mut StdRng) -> (f64, u32) {
        let (mut seen, mut failed) = (0, 0);
        for _ in 0..users {
            let (mut list, mut entries) = (EntryList::default(), BTreeSet::new());
            for day in 0..days {
                if play == Play::Forgetting {
                    (list, entries) = Default::default();
                }
                let Some(is_seen) = self.session(&mut list, &mut entries, play, day, rng) else {
                    failed += 1;
                    continue;
                };
                if is_seen {
                    seen += 1;
                    break;
                }
            }
        }
        (100.0 * f64::from(seen) / f64::from(users), failed)
    }

    /// Whether both ends are hostile. `entries` has those of earlier days.
    fn session(
        &self,
        list: &mut EntryList,
        entries: &mut BTreeSet<usize>,
        play: Play,
        day: usize,
        rng: &mut StdRng,
    ) -> Option<bool> {
        let now = 1_800_000_000 + DAY * day as u64;
        list.update(|identity| Some(self.gateways[number(identity)].clone()), now);
        // Drawing takes most of the time, so it waits until half of the spares are gone.
        if list.relays(now).len() < 6 {
            list.order(&self.pool, &[], now, rng);
        }
        loop {
            let (relays_at, _) = list.relays(now).into_iter().find(|(_, failed_at)| failed_at.is_none())?;
            let entry: usize = relays_at[0].parse().unwrap();
            let (site, is_hostile) = (&self.gateways[entry].site, self.is_hostile[entry]);
            if !self.is_up[day][entry] || play == Play::Blocking && !is_hostile {
                list.note_silence(&site.identity, now);
                continue;
            }
            if list.note_answer(&site.identity, now) == Verdict::Retry {
                continue;
            }
            entries.insert(entry);
            if !is_hostile {
                return Some(false);
            }
            let exits = list.exits(self.pool.clone(), |exit| &exit.site, site, false, now);
            for exit in exits.order(rng).into_iter().take(MAX_EXITS) {
                list.note_exit(&exit.site.identity, now);
                let exit = number(&exit.site.identity);
                assert!(exit != entry && (entries.len() > 3 || !entries.contains(&exit)), "an entry is an exit");
                if self.is_hostile[exit] || self.is_up[day][exit] && play != Play::Dropping {
                    return Some(self.is_hostile[exit]);
                }
            }
            list.note_fault(&site.identity, now);
        }
    }
}

fn rng() -> StdRng {
    StdRng::seed_from_u64(std::env::var("NYM_SEED").map_or(1, |seed| seed.parse().unwrap()))
}

#[test]
fn a_tenth_of_the_stake_sees_at_most_a_fifth_of_the_daily_users_in_a_year() {
    let rng = &mut rng();
    let network = Network::new(0.05, rng);
    for (name, play) in [("watches", Play::Watching), ("drops replies", Play::Dropping)] {
        let (share, failed) = network.play(play, USERS, DAYS, rng);
        println!("an adversary that {name} sees {share:.1}% of the users; {failed} sessions fail");
        assert!((5.0..=20.0).contains(&share) && failed <= USERS / 50);
    }
    let (share, _) = network.play(Play::Forgetting, 10, DAYS, rng);
    assert!(share >= 70.0, "without the list it is {share}%");
    let shares = [1, 7, 30].map(|days| network.play(Play::Blocking, 100, days, rng).0);
    println!("an ISP that blocks all other entries gets {shares:?}% within 1, 7 and 30 days");
}

#[test]
fn users_connect_with_three_gateways_in_ten_down() {
    let rng = &mut rng();
    let (_, failed) = Network::new(0.3, rng).play(Play::Watching, 300, 30, rng);
    println!("{failed} of 9,000 sessions fail");
    assert!(failed <= 9);
}
