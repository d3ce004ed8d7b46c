#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

use ed25519_dalek::SigningKey;
use nym_api_requests::quorum::{KeyGeneration, Signer};
use nym_ecash::DealtKeys;
use nym_mixnet_contract::types::{ConfigScoreParams, HistoricalNymNodeVersion};
use rand_chacha::ChaCha20Rng;
use rand_chacha::rand_core::{RngCore, SeedableRng};

use super::*;

fn key(monitor: u8) -> SigningKey {
    SigningKey::from_bytes(&[monitor; 32])
}

fn id(monitor: u8) -> MonitorId {
    MonitorId(key(monitor).verifying_key().to_bytes())
}

fn configuration(binary: &str, version: &str, terms: bool) -> Configuration {
    let release = HistoricalNymNodeVersion {
        semver: "1.31.2".into(),
        introduced_at_height: 1,
        difference_since_genesis: Default::default(),
    };
    Configuration::new(binary, version, terms, &ConfigScoreParams::default(), &[release])
}

/// A node of the current release that gives back so many of 50 test packets.
fn gives(node: u32, back: u16) -> Measurement {
    let configuration = Some(configuration("nym-node", "1.31.2", true));
    Measurement { node, direct: Some(Count(back, 50)), configuration, ..Measurement::default() }
}

fn fails(node: u32, fault: Fault) -> Measurement {
    Measurement { node, fault: Some(fault), ..Measurement::default() }
}

fn body(monitor: u8, epoch: u32, nodes: &[Measurement]) -> ReportBody {
    let (confidence, nodes) = (Confidence::default(), nodes.to_vec());
    ReportBody {
        mixnet: "n1mixnet".into(),
        epoch,
        monitor: id(monitor),
        previous: None,
        void: false,
        confidence,
        nodes,
    }
}

fn signed(monitor: u8, body: ReportBody) -> Arc<Report> {
    Arc::new(Report::sign(body, &key(monitor)).unwrap())
}

fn report(monitor: u8, epoch: u32, nodes: &[Measurement]) -> Arc<Report> {
    signed(monitor, body(monitor, epoch, nodes))
}

fn named(scores: &Scores) -> Vec<(MonitorId, &'static str)> {
    scores.findings().iter().map(|found| (found.monitor, found.misconduct.kind())).collect()
}

#[test]
fn the_example_for_operators_is_what_the_library_computes() {
    let old = |back| Measurement { configuration: Some(configuration("nym-node", "1.31.0", true)), ..gives(7, back) };
    let traffic = Some(Traffic { own: Count(70, 100), peers: Count(1862, 1900), without: None });
    let away = fails(7, Fault::Maintenance);
    let seen = [
        (1, [old(50), away, Measurement { traffic, ..old(50) }, old(50)]),
        (2, [old(50), old(50), old(40), old(50)]),
        (3, [old(50), away, fails(7, Fault::MixPort), old(50)]),
    ];
    let reports = seen
        .iter()
        .flat_map(|(monitor, lines)| (100..).zip(lines).map(|(epoch, line)| report(*monitor, epoch, &[*line])));
    let explanation = Scores::compute(103, &reports.collect::<Vec<_>>()).explain(7);
    assert_eq!(explanation.listed.get(), 88);
    assert!(include_str!("../../../../docs/scores.md").contains(&explanation.to_string()), "{explanation}");
}

#[test]
fn a_report_has_one_spelling_one_signer_and_one_network() {
    let good = report(1, 5, &[gives(1, 50), gives(2, 49)]);
    let text = String::from_utf8(good.to_bytes()).unwrap();
    assert_eq!(Report::read(text.as_bytes()).as_ref(), Ok(&*good));
    for (from, to, error) in [
        ("[49,50]", "[48,50]", ReportError::Signature),
        ("[49,50]", "[49, 50]", ReportError::Form),
        ("[49,50]", "[49,50],\"more\":1", ReportError::Form),
        ("[49,50]", "[51,50]", ReportError::Form),
        ("\"node\":2", "\"node\":1", ReportError::Form),
        ("\"score\":100", "\"score\":101", ReportError::Form),
    ] {
        assert_eq!(Report::read(text.replace(from, to).as_bytes()), Err(error), "{to}");
    }
    assert_eq!(Report::sign(body(1, 5, &[]), &key(2)), Err(ReportError::Signature));
    assert_eq!(Monitors::of([], "n1other").check(&good), Err(ReportError::Network));
    assert_eq!(Monitors::of([], "n1mixnet").check(&good), Err(ReportError::Stranger(id(1))));
}

#[test]
fn a_liar_is_named_and_changes_nothing_however_often_it_reports() {
    let mut reports: Vec<_> = (1..=3).map(|monitor| report(monitor, 20, &[gives(1, 50), gives(2, 10)])).collect();
    let honest = Scores::compute(23, &reports);
    reports.extend((0..24).map(|epoch| report(4, epoch, &[gives(1, 0), gives(2, 50), gives(99, 50)])));
    let scores = Scores::compute(23, &reports);
    assert_eq!(scores.nodes(), honest.nodes());
    assert_eq!(
        scores.findings(),
        [Finding { monitor: id(4), misconduct: Misconduct::Deviation { nodes: 2, example: 1 } }]
    );
    reports.reverse();
    reports.push(reports[0].clone());
    assert_eq!(Scores::compute(23, &reports).explain(1), scores.explain(1), "order and repetition do not matter");
}

#[test]
fn who_contradicts_itself_loses_its_vote() {
    let first = report(2, 1, &[gives(1, 50)]);
    let after = |epoch| signed(2, ReportBody { previous: Some(first.hash()), ..body(2, epoch, &[gives(1, 50)]) });
    let reports = [report(1, 1, &[gives(1, 45)]), first.clone(), after(2)];
    assert_eq!(Scores::compute(3, &reports).listing(1).get(), 100);
    for second in [report(2, 1, &[gives(1, 49)]), after(3)] {
        let scores = Scores::compute(3, &[&reports[..], &[second]].concat());
        assert_eq!((named(&scores), scores.listing(1).get()), (vec![(id(2), "contradiction")], 90));
    }
}

#[test]
fn a_monitor_whose_line_is_down_docks_nobody() {
    let working = |count| -> Vec<_> {
        (0..20).map(|node| if node < count { gives(node, 50) } else { fails(node, Fault::HttpPort) }).collect()
    };
    let before = [report(1, 1, &working(6))];
    assert_eq!([6, 3, 2].map(|count| is_void(&working(count), &before, |_| true)), [false, false, true]);
    assert_eq!([1, 0].map(|count| is_void(&working(count), &[], |_| true)), [false, true]);
    assert!(!is_void(&working(2), &before, |node| node < 2), "cheap bonds that go dark void nothing");
    let void = signed(1, ReportBody { void: true, ..body(1, 2, &working(0)) });
    assert_eq!(Scores::compute(2, &[before[0].clone(), void]).listing(5), Hundredths::ONE);
}

#[test]
fn a_node_is_down_as_soon_as_most_monitors_miss_it() {
    let with_failed = |monitor, epoch, failed| {
        let line = |node| if node <= failed { fails(node, Fault::MixPort) } else { gives(node, 50) };
        report(monitor, epoch, &[1, 2, 3, 4, 5].map(line))
    };
    let day: Vec<_> = (1..=3).flat_map(|monitor| (0..23).map(move |epoch| with_failed(monitor, epoch, 0))).collect();
    let after = |epoch, more: &[Arc<Report>]| Scores::compute(epoch, &[&day[..], more].concat());
    let two = [with_failed(1, 23, 1), with_failed(2, 23, 1)];
    assert!(after(23, &two).is_down(1) && after(23, &two).listing(1).get() > 90 && !after(23, &two).is_down(2));
    assert!(!after(23, &two[..1]).is_down(1) && !after(28, &two[..1]).is_down(1), "one monitor does not decide");
    assert!(!after(29, &two).is_down(1), "old reports do not");
    assert!(!after(24, &[&two[..], &[with_failed(2, 24, 0)]].concat()).is_down(1), "it is back");
    assert!(!after(23, &[with_failed(1, 23, 2), with_failed(2, 23, 2)]).is_down(1), "no route would remain");
}

#[test]
fn a_whole_window_of_void_reports_pays_nobody() {
    let void = |epoch, previous| signed(1, ReportBody { void: true, previous, ..body(1, epoch, &[]) });
    let first = void(1, None);
    assert_eq!(Scores::compute(1, std::slice::from_ref(&first)).listing(1), Hundredths::ONE);
    assert_eq!(Scores::compute(25, &[void(2, Some(first.hash()))]).listing(1), Hundredths::ZERO);
}

#[test]
fn a_node_that_nobody_measured_is_not_zero() {
    assert_eq!([Scores::default().paying(1), Scores::default().choosing(1)], [Percent::hundred(); 2]);
    let reports = [report(1, 1, &[gives(1, 30), gives(2, 45), gives(3, 50), fails(4, Fault::Inconclusive)])];
    let scores = Scores::compute(1, &reports);
    assert_eq!((scores.explain(4).score, scores.listing(4).get(), scores.choosing(4)), (None, 90, Percent::zero()));
    assert_eq!(Scores::compute(500, &reports).nodes(), scores.nodes(), "the last that is known goes on counting");
}

#[test]
fn a_loss_counts_for_a_day_and_an_upgrade_at_once() {
    let old = Measurement { configuration: Some(configuration("nym-node", "1.30.2", true)), ..gives(1, 25) };
    let reports = [report(1, 1, &[old]), report(1, 2, &[gives(1, 50)])];
    assert_eq!([1, 2, 24, 25].map(|epoch| Scores::compute(epoch, &reports).listing(1).get()), [39, 75, 75, 100]);
    for (binary, version, terms) in
        [("other", "1.31.2", true), ("nym-node", "new", true), ("nym-node", "1.31.2", false)]
    {
        assert_eq!(configuration(binary, version, terms).score, Hundredths::ZERO);
    }
}

/// Who is docked when routes lose so many percent. Gateways are 0 to 4, the layers 10 to 14, 20 to 24 and 30 to 34.
fn docked(loss: impl Fn([u32; 4]) -> u32) -> Vec<(u32, u8)> {
    let mut rng = ChaCha20Rng::seed_from_u64(1);
    let send = |_| {
        let route = [0, 10, 20, 30].map(|first| first + rng.next_u32() % 5);
        Loop { route, returned: rng.next_u32() % 100 >= loss(route) }
    };
    let judged = Traffic::attribute(&(0..1000).map(send).collect::<Vec<_>>());
    judged.into_iter().filter_map(|(node, traffic)| Some((node, traffic.shortfall()?.get()))).collect()
}

#[test]
fn lost_loops_count_against_who_loses_them_and_no_neighbour() {
    assert!(matches!(docked(|route| if route[2] == 21 { 30 } else { 0 })[..], [(21, 62..=80)]));
    assert_eq!(docked(|route| if route[1] == 10 || route[0] == 3 { 100 } else { 2 }), [(3, 0), (10, 0)]);
    assert_eq!(docked(|_| 40), [], "the monitor's own line");
    assert_eq!(docked(|route| if route[1..3] == [10, 21] { 100 } else { 0 }), [], "a neighbour with a victim");
    let needed = |returned| Confidence::of(&[Loop { route: [1, 2, 3, 4], returned }]).needed;
    assert_eq!([needed(true), needed(false)], [Some(30), None]);
    let most = Traffic { own: Count(0, u16::MAX), peers: Count(u16::MAX, u16::MAX), without: None };
    assert_eq!(most.shortfall(), Some(Hundredths::ZERO));
}

#[test]
fn maintenance_is_short_seldom_and_bears_clocks_a_minute_apart() {
    let (granted, day) = (&mut Vec::new(), 86_400);
    let at = |from, minutes| Maintenance { maintenance_of: [1; 32], from, minutes };
    assert_eq!(at(0, 31).grant(granted, 0), Err(MaintenanceError::Length));
    assert_eq!(at(i64::MIN, 30).grant(granted, 0), Err(MaintenanceError::Time));
    for (from, now) in [(60, 0), (60, 1), (62, 2), (day - 60, day)] {
        at(from, 30).grant(granted, now).unwrap();
    }
    assert_eq!([-100, 0, 1860, 2000].map(|time| granted[0].covers(time)), [false, true, true, false]);
    let renamed = Maintenance { maintenance_of: [2; 32], ..at(6 * day, 1) };
    assert_eq!(renamed.grant(granted, 6 * day), Err(MaintenanceError::TooOften));
    at(7 * day + 60, 1).grant(granted, 7 * day + 60).unwrap();
}

#[test]
fn a_monitor_that_signs_without_end_fills_nobodys_memory() {
    let mut gathered = Vec::new();
    let flooded = (0..1000).try_for_each(|epoch| signed(1, body(1, epoch, &[])).join(&mut gathered));
    assert_eq!((flooded, gathered.len()), (Err(ReportError::Flood(id(1))), 48));
    assert_eq!(signed(2, body(2, 0, &[])).join(&mut gathered), Ok(()));
}

#[test]
fn a_signer_with_another_identity_in_each_generation_is_one_monitor() {
    let keys = DealtKeys::deal(2, 1, &mut ChaCha20Rng::from_seed([1; 32]));
    let generation = |epoch_id, identities: &[u8]| {
        let signers = keys.shares.iter().zip(identities).map(|((index, secret), byte)| Signer {
            index: *index,
            owner: format!("signer {index}"),
            api: "https://signer.example/".parse().unwrap(),
            identity: Some([*byte; 32]),
            key: secret.verification_key(),
        });
        KeyGeneration::new(epoch_id, 1, None, signers.collect()).unwrap()
    };
    // The first has changed its identity, the second has left.
    let outgoing = generation(1, &[1, 2]);
    let in_service = generation(2, &[3]);
    for generations in [[&in_service, &outgoing], [&outgoing, &in_service]] {
        let monitors = Monitors::of(generations, "n1mixnet");
        assert_eq!([1, 2, 3].map(|byte| monitors.contains(MonitorId([byte; 32]))), [false, true, true]);
    }
}
