//! Which server gives which days, and how their statements become one. This does no I/O.

use std::cmp::Reverse;

use nym_history::export::{DAY, MAX_TIME, Span, day_of, holes};
use nym_history::{Coverage, Movement, MovementKind, Statement};

/// Whole UTC days from one server. The first piece has an open start, and the last an open end.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Piece {
    pub(super) server: usize,
    pub(super) span: Span,
}

/// Takes each day from the server that knows most of it. Each server that is used learns of the account, so the plan
/// starts with the one that knows most of all the days, and changes only for a better one.
///
/// If none has any of the days, the first is asked, and its refusal tells the reason.
pub(super) fn plan(servers: &[&Coverage], wanted: Span, now: i64) -> Vec<Piece> {
    let first = servers.iter().map(|known| known.first_time).min().unwrap_or(0).max(wanted.from).max(0);
    let last = servers.iter().map(|known| known.time).max().unwrap_or(0).min(wanted.to).min(MAX_TIME);
    let totals =
        Vec::from_iter(servers.iter().map(|known| unknown_seconds(known, Span { from: first, to: last }, now)));
    let mut pieces = Vec::<Piece>::new();
    for day in (first / DAY..=last / DAY).map(|number| number * DAY) {
        let (current, span) = (pieces.last().map(|piece| piece.server), Span { from: day, to: day + DAY - 1 });
        let serves =
            |known: &Coverage| known.checked_height.is_some() && (day_of(known.first_time)..=known.time).contains(&day);
        let best = (0..servers.len())
            .filter(|&at| current == Some(at) || serves(servers[at]))
            .min_by_key(|&at| (unknown_seconds(servers[at], span, now), Reverse(current == Some(at)), totals[at]));
        let Some(server) = best.filter(|_| best != current) else { continue };
        let mut from = i64::MIN;
        if let Some(previous) = pieces.last_mut() {
            (previous.span.to, from) = (day - 1, day);
        }
        pieces.push(Piece { server, span: Span { from, to: i64::MAX } });
    }
    if pieces.is_empty() {
        pieces.push(Piece { server: 0, span: Span::ALL });
    }
    pieces
}

/// Joins the statements of a plan's pieces. Also returns the times of which the result knows nothing.
pub(super) fn join(parts: Vec<(Span, Statement)>, now: i64) -> Option<(Statement, Vec<Span>)> {
    let (mut whole, mut missing) = (None::<Statement>, Vec::<Span>::new());
    for (span, mut part) in parts {
        for hole in holes(&part.coverage, now).into_iter().filter_map(|hole| hole.overlap(span)) {
            match missing.last_mut() {
                Some(last) if last.to == span.from.saturating_sub(1) && hole.from == span.from => last.to = hole.to,
                _ => missing.push(hole),
            }
        }
        part.coverage.gaps.retain(|gap| span.overlap(Span { from: gap.from_time, to: gap.to_time }).is_some());
        whole = Some(match whole {
            Some(earlier) => append(earlier, part, span.from, &missing),
            None => part,
        });
    }
    Some((whole?, missing))
}

/// One row leads from the earlier closing totals to the later server's first known state, if they differ.
fn append(mut earlier: Statement, mut later: Statement, start: i64, missing: &[Span]) -> Statement {
    let leading =
        later.rows.iter().take_while(|row| matches!(row.kind, MovementKind::Opening | MovementKind::Gap)).count();
    let (time, resumed) =
        later.rows.drain(..leading).fold((start, later.opening), |(_, held), row| (row.time, held + row.change));
    let mut corrected_at = earlier.corrected_at.or(later.corrected_at);
    if resumed != earlier.closing {
        let is_gap = missing.iter().any(|hole| hole.overlap(Span { from: start - 1, to: time }).is_some());
        let kind = if is_gap { MovementKind::Gap } else { MovementKind::Correction };
        corrected_at = corrected_at.or((!is_gap).then_some(time));
        earlier.rows.push(Movement::between(time, kind, earlier.closing, resumed));
    }
    earlier.rows.append(&mut later.rows);
    earlier.coverage.gaps.append(&mut later.coverage.gaps);
    let Coverage { first_height, first_time, gaps, .. } = earlier.coverage;
    Statement {
        since: earlier.since,
        opening: earlier.opening,
        rows: earlier.rows,
        corrected_at,
        coverage: Coverage { first_height, first_time, gaps, ..later.coverage },
        ..later
    }
}

/// The seconds of the `days` before `now` of which a server knows nothing.
pub(crate) fn unknown_in_last_days(known: &Coverage, days: u16, now: i64) -> i64 {
    unknown_seconds(known, Span { from: now.saturating_sub(i64::from(days) * DAY), to: now }, now)
}

fn unknown_seconds(known: &Coverage, span: Span, now: i64) -> i64 {
    let seconds = |span: Span| span.to.saturating_sub(span.from) + 1;
    holes(known, now).into_iter().filter_map(|hole| hole.overlap(span)).map(seconds).sum::<i64>().min(seconds(span))
}
