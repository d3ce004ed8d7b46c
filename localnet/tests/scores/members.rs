//! One member of three misbehaves over the wire, and the other two name it.

use localnet::{Localnet, Setup};
use nym_epochs::scores::{Confidence, Fault, Hundredths, Measurement, MonitorId, ReportBody, ScoresApi as _};

use super::{eventually, measuring};

/// The third member comes back with one more report, in which this node is down; a forged one does not verify.
async fn offer(network: &mut Localnet, epoch: u32, node: u32, is_forged: bool) {
    let (mixnet, liar) = (network.mixnet.address().to_string(), network.signer(3));
    let nodes = vec![Measurement { node, fault: Some(Fault::MixPort), ..Measurement::default() }];
    let (monitor, confidence) = (MonitorId(liar.identity().to_bytes()), Confidence::default());
    liar.stop().await;
    let file = liar
        .invent_report(ReportBody { mixnet, epoch, monitor, previous: None, void: false, confidence, nodes })
        .unwrap();
    // It has read its files when it answers, and serves them as they are then.
    if is_forged {
        for honest in [1, 2] {
            network.signer(honest).stop().await;
        }
        network.signer(3).start().await.unwrap();
        std::fs::write(&file, std::fs::read_to_string(&file).unwrap().replace("mix-port", "http-port")).unwrap();
    }
    network.start_signers().await.unwrap();
}

async fn is_named(network: &Localnet, kind: &str) {
    for honest in &network.signers[..2] {
        eventually(kind, async || {
            let findings = honest.api().findings().await.unwrap();
            assert!(
                findings.iter().all(|found| found.monitor.0 == network.signers[2].identity().to_bytes()),
                "{findings:?}"
            );
            findings.iter().any(|found| found.misconduct.kind() == kind)
        })
        .await;
        assert!(honest.api().score(1).await.unwrap().listed > Hundredths::floor(0.9));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_lies_comes_late_contradicts_itself_or_forges_is_named_by_all_others() {
    let mut network = localnet::mixing(Setup { signers: 3, ..measuring() }).await.unwrap();
    localnet::appoint_rewarders(&network, true).await.unwrap();
    localnet::next_epoch(&network).await.unwrap();
    network.make_keys().await.unwrap();
    network.measured().await.unwrap();

    offer(&mut network, 0, 1, false).await;
    is_named(&network, "deviation").await;
    is_named(&network, "late").await;
    offer(&mut network, 0, 2, false).await;
    is_named(&network, "contradiction").await;
    offer(&mut network, 1, 1, true).await;
    is_named(&network, "invention").await;

    // Its victim is paid all the same, and the audit that the explorer reads says so.
    network.signer(3).stop().await;
    let epoch = localnet::next_epoch(&network).await.unwrap().epoch;
    // Nor does it undo the proof by taking another identity.
    let renamed = bs58::encode(network.nodes[0].identity()).into_string();
    network.quorum_of(&network.signers[2].account).dkg.update_identity_key(&renamed).await.unwrap();
    let explained = network.published().await.unwrap().explain(1, Some(epoch)).await.unwrap();
    assert!(explained.differences.is_empty() && explained.explanation.listed > Hundredths::floor(0.9), "{explained}");
    let paid = format!(r#""operator":"{}""#, explained.paid.unwrap().operator);
    let audit = network.signers[0].url().join(&format!("v1/epochs/{epoch}/audit")).unwrap();
    eventually("the audit shows the reward", async || {
        reqwest::get(audit.clone()).await.unwrap().text().await.unwrap().contains(&paid)
    })
    .await;
    network.discard().await.unwrap();
}
