#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

use std::cell::RefCell;
use std::future::pending;
use std::sync::mpsc;

use Verdict::{Bad, Doubtful, Good, Unknown};
use serde_json::json;
use tokio::time::sleep;

use super::*;
use crate::health::Live;

/// What the manual promises.
const PROMISED: Duration = Duration::from_secs(30);

struct Sample {
    table: fn() -> Vec<Row<Self>>,
    report: Option<Report>,
}

impl Server for Sample {
    const LAYOUT: Layout = Layout::Width(8);
    const CAUSES: &[Cause] = &[Cause::ClockBehind, Cause::NodeBehind];

    fn report(&self) -> Option<&Report> {
        self.report.as_ref()
    }

    fn table(&self) -> Vec<Row<Self>> {
        (self.table)()
    }
}

/// Ends after so many seconds of virtual time.
fn row(name: &'static str, needs: &'static [&'static str], seconds: u64, result: Verdict) -> Row<Sample> {
    Row::with(name, needs, async move |_| {
        sleep(Duration::from_secs(seconds)).await;
        Checks { found: vec![Check::new(name, result, "found")], ..Checks::default() }
    })
}

/// The names as they are printed, each with the second at which it was, and the checks as they are returned.
async fn examined(table: fn() -> Vec<Row<Sample>>, report: Option<Report>) -> (Vec<(&'static str, u64)>, Vec<Check>) {
    let start = Instant::now();
    let printed = RefCell::new(Vec::new());
    let print = |check: &Check| printed.borrow_mut().push((check.name, start.elapsed().as_secs()));
    let checks = tokio::time::timeout(PROMISED, examine(Sample { table, report }, start + TIMEOUT, print)).await;
    (printed.into_inner(), checks.unwrap())
}

fn results(checks: &[Check]) -> Vec<(&'static str, Verdict)> {
    checks.iter().map(|check| (check.name, check.result)).collect()
}

#[tokio::test(start_paused = true)]
async fn checks_are_printed_as_they_end_and_a_cause_before_what_it_skips() {
    let table = || {
        vec![
            row("share", &["keys"], 0, Good),
            row("keys", &["disk", "rpc"], 0, Good),
            row("rpc", &[], 5, Bad),
            row("disk", &[], 1, Doubtful),
            row("backup", &["disk", "role"], 2, Good),
            row("role", &[], 0, Bad).only_if(false),
            Row::known(Check::new("process", Good, "it runs")),
        ]
    };
    let (printed, checks) = examined(table, None).await;
    assert_eq!(printed, [("process", 0), ("disk", 1), ("backup", 3), ("rpc", 5), ("keys", 5), ("share", 5)]);
    let expected =
        [("share", Unknown), ("keys", Unknown), ("rpc", Bad), ("disk", Doubtful), ("backup", Good), ("process", Good)];
    assert_eq!(results(&checks), expected);
    assert_eq!(checks[0].detail, "skipped, because it depends on `rpc`");
    assert_eq!(output::verdict(&checks), "not healthy, because of `rpc` (1 failed, 1 with a warning, 2 unknown, 2 ok)");
    assert_eq!(output::verdict(&checks[3..]), "no check has failed (1 with a warning, 2 ok)");
    assert_eq!(output::verdict(&checks[4..]), "healthy (2 ok)");
}

#[tokio::test(start_paused = true)]
async fn a_leading_warning_comes_first_and_holds_up_the_others_for_five_seconds_at_most() {
    fn table<const SECONDS: u64, const WARNS: bool>() -> Vec<Row<Sample>> {
        let news = row("news", &["rpc"], SECONDS, if WARNS { Doubtful } else { Good });
        vec![row("disk", &[], 0, Doubtful), row("rpc", &[], 1, Good), news.leading()]
    }
    let (printed, checks) = examined(table::<2, true>, None).await;
    assert_eq!(printed, [("news", 3), ("disk", 3), ("rpc", 3)]);
    assert_eq!(results(&checks), [("news", Doubtful), ("disk", Doubtful), ("rpc", Good)]);

    let (printed, checks) = examined(table::<2, false>, None).await;
    assert_eq!((printed, checks[0].name), (vec![("disk", 3), ("rpc", 3), ("news", 3)], "disk"));

    let (printed, checks) = examined(table::<10, true>, None).await;
    assert_eq!((printed, checks[0].name), (vec![("disk", 5), ("rpc", 5), ("news", 11)], "news"));
}

#[tokio::test(start_paused = true)]
async fn rows_that_hang_or_add_up_end_at_the_deadline() {
    let table = || {
        vec![
            row("first", &[], 20, Good),
            row("second", &["first"], 20, Good),
            row("third", &["second"], 0, Good),
            Row::with("advice", &[], async |_| pending().await).on_error(Unknown),
            row("further", &["advice"], 0, Good),
        ]
    };
    let (_, checks) = examined(table, None).await;
    let expected = [("first", Good), ("second", Bad), ("third", Unknown), ("advice", Unknown), ("further", Unknown)];
    assert_eq!(results(&checks), expected);
    assert!(checks[1].detail.contains("hangs"), "{checks:?}");
}

/// Blocks as a read from a dead disk does.
fn block_thread() {
    let (_sender, receiver) = mpsc::channel::<()>();
    receiver.recv().unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_blocked_thread_holds_up_neither_a_row_nor_the_start() {
    let table = || vec![Row::new("disk", &[], async |_, _| block_thread()), row("other", &[], 1, Good)];
    let (printed, checks) = examined(table, None).await;
    assert_eq!(printed[0], ("other", 1));
    assert_eq!(results(&checks), [("disk", Bad), ("other", Good)]);

    let open = async || -> Result<Sample, ()> {
        block_thread();
        Err(())
    };
    assert_eq!(tokio::time::timeout(PROMISED, run(Format::Json, open)).await, Ok(Ok(false)));
}

#[tokio::test]
async fn an_error_or_a_panic_fails_its_row_alone() {
    async fn panic(_: &Sample, _: &mut Checks) {
        panic!("as planned");
    }
    let table = || {
        vec![
            Row::new("error", &[], async |_, checks| {
                checks.good("part", "found");
                Err("first line\nok forged")
            }),
            Row::new("panic", &[], panic),
            Row::new("other", &[], async |_, checks| checks.good("other", "found")),
        ]
    };
    let (_, checks) = examined(table, None).await;
    assert_eq!(results(&checks), [("part", Good), ("error", Bad), ("panic", Bad), ("other", Good)]);
    for layout in [Layout::Width(8), Layout::Proxy] {
        assert_eq!(layout.line(&checks[1]).lines().count(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn what_only_the_running_server_has_seen_is_shown_once() {
    let live = Live::default();
    for cause in [Cause::ClockBehind, Cause::NodeBehind, Cause::NotListed, Cause::FileLimit] {
        live.observe(&Fact::Cause(cause, Some(true)));
    }
    let mut report = live.report();
    report.checks.push(Entry { name: "later".into(), result: Doubtful, cause: Some("new_cause".into()) });
    let table = || vec![row("clock", &[], 0, Good), row("listed", &["clock"], 0, Good)];
    let (_, checks) = examined(table, Some(report)).await;
    let expected = [("clock", Bad), ("listed", Good), ("open files", Doubtful), ("rpc lag", Bad), ("later", Doubtful)];
    assert_eq!(results(&checks), expected);
    for (check, words) in checks[2..].iter().zip(["LimitNOFILE", "repair the RPC node", "new_cause"]) {
        assert!(check.detail.contains(words), "{check:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_rpc_node_that_hangs_is_named() {
    let check = check_rpc("http://node/", pending::<Result<(), String>>()).await;
    assert_eq!((check.name, check.result, check.cause), ("rpc", Bad, Some(Cause::NodeSilent.label())));
    assert!(check.detail.starts_with("http://node/ does not answer"), "{check:?}");
}

#[test]
fn a_check_has_the_keys_that_scripts_read() {
    assert_eq!(
        Layout::Width(8).json(&Check::good("rpc", "found")),
        json!({"name": "rpc", "result": "good", "detail": "found", "cause": null})
    );
    let check = Cause::Disk.check("found");
    assert_eq!(
        Layout::Proxy.json(&check),
        json!({"name": "disk", "result": "bad", "detail": check.detail, "cause": "disk", "ok": false})
    );
}

#[test]
fn a_quorum_fails_below_its_threshold_and_the_missing_are_named() {
    let signers = [("a", Some(true)), ("b", Some(true)), ("c", None), ("d", Some(false))];
    let signers = signers.map(|(name, can_sign)| (name.to_owned(), can_sign));
    for (needed, result) in [(1, Good), (2, Doubtful), (3, Bad)] {
        let check = check_signers(&signers, needed);
        assert_eq!(check.result, result);
        assert_eq!(check.detail.contains("no ticketbook can be issued"), result == Bad);
        assert!(check.detail.contains("; c does not answer, d cannot sign:"), "{check:?}");
    }
    assert_eq!(check_signers(&signers[..2], 2), Check::new("signers", Good, "2 of 2 are ready, 2 are needed"));
}
