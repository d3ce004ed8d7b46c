//! Whatever a proxy does and wherever the sender dies, a payment arrives at most once, and what is reported is true.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use nyxd_client::Outcome;
use nyxlet::chain::Mining;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{Rng, SeedableRng};

use super::proxy::{BROADCAST, Fault, NO_INDEX, PRUNED, Proxy, recipient};
use super::{chain, unym};

/// Each request has two steps at which the sender can die: before it is delivered, and after.
const MAX_STEPS: u32 = 40;

#[tokio::test]
async fn payments_arrive_at_most_once_on_nyxlet() {
    for (mining, seeds) in [(Mining::OnDemand, 0..9), (Mining::Interval(Duration::from_millis(50)), 12..14)] {
        let chain = chain(mining);
        check(Proxy::start(&chain.rpc_url()).await, seeds).await;
    }
}

#[tokio::test]
#[ignore = "needs a nyxd: run it through tests/engines/sending"]
async fn payments_arrive_at_most_once_on_nyxd() {
    check(Proxy::start(&std::env::var("NYXD_TEST_RPC").unwrap()).await, 0..16).await;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Report {
    Paid,
    NotPaid,
    Unknown,
    Killed,
}

async fn check(proxy: Arc<Proxy>, seeds: std::ops::Range<u32>) {
    let mut reports = BTreeMap::new();
    for seed in seeds {
        for step in 0..=MAX_STEPS {
            let report = pay(&proxy, seed, step).await;
            *reports.entry(report).or_insert(0) += 1;
            if report != Report::Killed {
                break;
            }
        }
    }
    assert!(reports.contains_key(&Report::Paid) && reports.contains_key(&Report::Killed), "{reports:?}");
}

/// Makes one payment, recovers as a program would, and compares all that was reported with the recipient's balance.
async fn pay(proxy: &Proxy, seed: u32, step: u32) -> Report {
    let (to, case) = (recipient(seed * 1000 + step), format!("seed {seed}, step {step}"));
    let (mut faults, mut requests) = (random_faults(seed), 0..);
    proxy.set(move |method| {
        if requests.next() == Some(step / 2) && step < MAX_STEPS {
            Fault::Kill { delivered: step % 2 == 1 }
        } else {
            faults(method)
        }
    });
    // Every third sender gives up after one look.
    let patience = Duration::from_secs(if seed % 3 == 2 { 0 } else { 60 });
    let (client, records) = proxy.client(patience);
    let result = tokio::select! {
        result = client.send(&to, unym(1), "") => Some(result),
        () = proxy.killed() => None,
    };
    let records = records.read();
    let (report, named) = match &result {
        Some(Ok(sent)) => (Report::Paid, Some(sent.hash)),
        Some(Err(error)) => {
            error.unknown_transaction().map_or((Report::NotPaid, None), |hash| (Report::Unknown, Some(hash)))
        }
        None => (Report::Killed, None),
    };
    assert!(named.is_none() || named == records.last().map(|signed| signed.hash), "{case}: {result:?}");

    // `resolve` gives up at once if its very first request fails.
    proxy.always([]);
    let restarted = proxy.client(patience).0;
    restarted.queries().chain_id().await.unwrap();
    proxy.set(random_faults(seed * 1000 + step));
    let recovered = match records.last() {
        Some(signed) => restarted.queries().resolve(signed).await,
        None => Outcome::Dead,
    };
    // The worst that can follow: everything that was ever signed reaches the node.
    for signed in &records {
        let outcome = proxy.direct.queries().resolve(signed).await;
        assert!(matches!(outcome, Outcome::Included(_) | Outcome::Dead), "{case}: {outcome:?}");
    }
    match (proxy.received(&to).await, report, &recovered) {
        (0, Report::NotPaid | Report::Unknown | Report::Killed, Outcome::Dead | Outcome::Unknown { .. })
        | (1, Report::Paid | Report::Unknown | Report::Killed, Outcome::Included(_) | Outcome::Unknown { .. }) => {}
        (received, ..) => panic!("{case}: {received} arrived after {result:?} and {recovered:?}"),
    }
    assert!(patience.is_zero() || !matches!(recovered, Outcome::Unknown { .. }), "{case}: {recovered:?}");
    report
}

/// Odd seeds have no index.
fn random_faults(seed: u32) -> impl FnMut(&str) -> Fault + Send {
    use Fault::{Delay, DropAnswer, DropRequest, Error, Overtake, Pass, Refuse, Repeat, Stale};
    let mut random = StdRng::seed_from_u64(seed.into());
    move |method| {
        let (share, faults): (f64, &[Fault]) = match method {
            BROADCAST => (
                0.9,
                &[Repeat, DropRequest, DropAnswer, Delay, Overtake, Refuse(32), Refuse(5), Error("mempool is full")],
            ),
            "tx" if seed % 2 == 1 => return NO_INDEX,
            "tx" => (0.5, &[DropAnswer, Stale, Error("tx not found")]),
            "block" | "block_results" => (0.2, &[DropAnswer, PRUNED]),
            _ => (0.3, &[Repeat, Stale, Stale, Stale, Stale, DropAnswer]),
        };
        if random.gen_bool(share) { *faults.choose(&mut random).unwrap() } else { Pass }
    }
}
