//! Finds the longest packet that passes both hops in both directions, with pings to the exit (`docs/protocol/dvpn.md` §1.2).
//!
//! A round is some padded pings and then a short one. If only that comes back, the way is narrow and not down.

use std::time::Duration;

use nym_netstack::packet::Echo;

use crate::INNER_MTU;

/// What is tried below the configured MTU. 1104 fits a link of 1280 bytes with IPv6 at both hops.
const SIZES: [u16; 7] = [1296, 1248, 1200, 1152, 1104, 896, SMALLEST];
pub(crate) const SMALLEST: u16 = 576;
/// Bytes of IPv4 and ICMP around a ping's data.
const HEADERS: u16 = 28;
pub(crate) const IDENTIFIER: u16 = 1;
/// Begins the data of a round's last ping. The sender's MTU follows.
const ANNOUNCEMENT: &[u8] = b"nym-mtu";
/// Rounds in a row in which the current size has to be lost before a smaller one is taken.
const MISSES: u8 = 3;
/// Between rounds while data flows; otherwise, and between tries of larger sizes; until a round counts as lost.
const BUSY: Duration = Duration::from_secs(2);
const IDLE: Duration = Duration::from_secs(60);
const PATIENCE: Duration = Duration::from_secs(3);
/// A longer packet carries data, and is no bare acknowledgement or keepalive.
const BARE: usize = 80;

/// The MTU that a client names in a ping, so that the exit shortens the segments of connections that are open.
pub fn announced_mtu(ping: &Echo<'_>) -> Option<u16> {
    Some(u16::from_be_bytes(ping.data.strip_prefix(ANNOUNCEMENT)?.try_into().ok()?).clamp(SMALLEST, INNER_MTU))
}

#[derive(Debug, Default)]
pub(crate) struct Search {
    ceiling: u16,
    pub(crate) mtu: u16,
    /// What the exit has last confirmed.
    announced: Option<u16>,
    round: u16,
    is_open: bool,
    has_passed: bool,
    misses: u8,
    /// The largest size that has come back during these misses.
    fallback: Option<u16>,
    is_busy: bool,
    since_round: Duration,
    since_larger: Duration,
}

impl Search {
    pub(crate) fn new(ceiling: u16) -> Self {
        Self { ceiling, mtu: ceiling, ..Self::default() }
    }

    /// Notes an application's packet, in either direction.
    pub(crate) fn note(&mut self, length: usize) {
        self.is_busy |= length > BARE;
    }

    /// Lets time pass, and sends a round if one is due.
    pub(crate) fn tick(&mut self, elapsed: Duration, mut send: impl FnMut(Echo<'_>)) {
        self.since_round += elapsed;
        self.since_larger += elapsed;
        let pause = match (self.is_open, self.is_busy) {
            (true, _) => PATIENCE,
            _ if self.misses > 0 || self.announced != Some(self.mtu) => Duration::ZERO,
            (_, true) => BUSY,
            (_, false) => IDLE,
        };
        if self.since_round < pause {
            return;
        }
        let tries_larger = self.since_larger >= IDLE;
        if tries_larger {
            self.since_larger = Duration::ZERO;
        }
        (self.round, self.since_round) = (self.round.wrapping_add(1), Duration::ZERO);
        (self.is_open, self.has_passed, self.is_busy) = (true, false, false);
        let sizes = SIZES.into_iter().filter(|size| *size < self.ceiling).chain([self.ceiling]);
        let is_tried = |size: &u16| *size == self.mtu || if *size < self.mtu { self.misses > 0 } else { tries_larger };
        let padded = sizes.filter(is_tried).map(|size| vec![0; (size - HEADERS).into()]);
        for data in padded.chain([[ANNOUNCEMENT, &self.mtu.to_be_bytes()].concat()]) {
            send(Echo { reply: false, identifier: IDENTIFIER, number: self.round, data: &data });
        }
    }

    /// Takes the answer to a ping.
    pub(crate) fn answer(&mut self, echo: &Echo<'_>) {
        if !echo.reply || (echo.identifier, echo.number) != (IDENTIFIER, self.round) {
            return;
        }
        if let Some(announced) = announced_mtu(echo) {
            self.announced = Some(announced);
            self.misses += u8::from(std::mem::take(&mut self.is_open) && !self.has_passed);
            if self.misses == MISSES {
                (self.mtu, self.misses) = (self.fallback.take().unwrap_or(self.mtu), 0);
            }
            return;
        }
        let size = u16::try_from(echo.data.len()).unwrap_or(0).saturating_add(HEADERS).clamp(SMALLEST, self.ceiling);
        if size >= self.mtu {
            (self.mtu, self.has_passed, self.misses, self.fallback) = (size, true, 0, None);
        } else if !self.has_passed {
            self.fallback = self.fallback.max(Some(size));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs it on a way that passes packets up to `widest`, and returns the bytes that it has sent.
    fn run(search: &mut Search, widest: usize, seconds: u32) -> usize {
        let mut bytes = 0;
        for _ in 0..4 * seconds {
            let mut sent = Vec::new();
            search.tick(Duration::from_millis(250), |ping| sent.push((ping.number, ping.data.to_vec())));
            for (number, data) in sent {
                bytes += data.len();
                if data.len() + usize::from(HEADERS) <= widest {
                    search.answer(&Echo { reply: true, identifier: IDENTIFIER, number, data: &data });
                }
            }
        }
        bytes
    }

    #[test]
    fn it_follows_the_way_down_within_seconds_and_up_within_minutes() {
        let mut search = Search::new(INNER_MTU);
        for (widest, seconds, expected) in [(1340, 1, 1340), (1160, 4, 1152), (700, 4, 576), (1500, 120, 1340)] {
            search.note(1000);
            run(&mut search, widest, seconds);
            assert_eq!((search.mtu, search.announced), (expected, Some(expected)));
        }
    }

    #[test]
    fn an_outage_changes_nothing_and_an_idle_path_costs_one_packet_a_minute() {
        let mut search = Search::new(1300);
        run(&mut search, 0, 30);
        run(&mut search, 1500, 5);
        assert_eq!(search.mtu, 1300);
        assert!(run(&mut search, 1500, 600) < 11 * 1300);
    }
}
