//! What operators see: the status of a ceremony, and the check-up before one.

use nym_api::dkg::doctor::{check_clock, check_membership, check_voting};
use nym_api::dkg::status::{KeyInService, ShareStatus, show};
use nym_api::dkg::{Reader, Status, Store};
use nym_dkg_contract::msg::ExecuteMsg;
use nym_dkg_contract::types::EpochState;
use nym_program::Verdict;

use crate::dkg::byzantine::{Byzantine, Malice};
use crate::dkg::network::Participants;
use crate::dkg::signer::Participant;
use crate::dkg::world::{World, id};

async fn status(network: &Participants, records: Option<&Store>) -> Status {
    let observer = Participant::new(&network.world, &World::address("observer"));
    Status::read(&mut Reader::new(observer.ledger(), id(&network.world.dkg), false), records).await.unwrap()
}

#[tokio::test]
async fn the_status_shows_how_far_every_signer_is() {
    let mut network = Participants::with_byzantine(4, vec![Byzantine::new(Malice::Garbage)], 501).await;
    let culprit = network.byzantine[0].account.clone();
    let before = status(&network, None).await;
    assert!(before.signers.iter().all(|signer| signer.member && signer.node.is_none()));

    network.world.as_admin(&ExecuteMsg::InitiateDkg {}).await;
    network.until(|state| matches!(state, EpochState::DealingExchange { .. })).await;
    let dealing = status(&network, None).await;
    assert_eq!((dealing.signers.len(), dealing.threshold), (5, Some(4)));
    assert!(dealing.signers.iter().all(|signer| signer.node.is_some() && signer.dealings_due == 5));

    network.until(|state| matches!(state, EpochState::VerificationKeyValidation { .. })).await;
    let store = Store::at(&network.signers[0].folder());
    let voting = status(&network, Some(&store)).await;
    assert!(voting.signers.is_sorted_by_key(|signer| signer.node), "{voting}");
    assert!(voting.to_string().contains("votes: for and against"), "{voting}");
    for signer in &voting.signers {
        assert_eq!((signer.dealings, signer.left_out.is_some()), (Some(5), signer.address == culprit), "{signer:?}");
        let share = if signer.address == culprit { ShareStatus::Missing } else { ShareStatus::Submitted };
        assert_eq!(signer.share, share);
    }
    network.until(|state| matches!(state, EpochState::VerificationKeyFinalization { .. })).await;
    let confirming = status(&network, None).await;
    assert!(
        confirming.signers.iter().filter(|signer| signer.share == ShareStatus::Passed).all(|signer| signer.yes >= 4)
    );

    network.until(|state| state == EpochState::InProgress).await;
    let done = status(&network, None).await;
    assert_eq!(done.in_service, Some(KeyInService { epoch: 0, threshold: 4, signers: 4 }));
    assert_eq!(done.signers.iter().filter(|signer| signer.share == ShareStatus::Verified).count(), 4);
}

/// Dealings and proposals of a key generation that is over are of the past: nothing is counted where nothing is due.
#[tokio::test]
async fn the_status_of_a_key_generation_that_is_over_counts_nothing() {
    let mut network = Participants::new(4, 507).await;
    network.first_key().await;
    let done = status(&network, None).await;
    assert!(done.signers.iter().all(|signer| signer.dealings.is_none()), "{done:?}");
    let text = done.to_string();
    assert!(
        text.contains("in service: the key of DKG epoch 0; 3 of its 4 signers are needed for a signature"),
        "{text}"
    );
    assert!(text.starts_with("DKG epoch 0: no key generation is running\n"), "{text}");
    assert!(!text.contains("threshold of the new key"), "{text}");
    let rows: Vec<Vec<&str>> = text
        .lines()
        .skip_while(|line| !line.contains("dealings"))
        .skip(1)
        .map(|line| line.split_whitespace().collect())
        .collect();
    assert_eq!(rows.len(), 4, "{text}");
    for row in rows {
        // index, signer, registered, dealings, share, votes, voted, host
        assert_eq!(row[2..7], ["yes", "-", "verified", "-", "-"], "{text}");
        let signer = done.signers.iter().find(|signer| signer.address == row[1]).unwrap();
        assert!(signer.announce_address.as_ref().unwrap().contains(&format!("://{}", row[7])), "{text}");
    }

    // A key generation that runs counts from the start.
    network.world.as_admin(&ExecuteMsg::TriggerReset {}).await;
    network.until(|state| matches!(state, EpochState::DealingExchange { .. })).await;
    let running = status(&network, None).await;
    assert!(running.signers.iter().all(|signer| signer.dealings.is_some()), "{running:?}");
}

#[tokio::test]
async fn the_status_names_the_setting_when_signers_use_different_formats() {
    let mut network = Participants::new(2, 508).await;
    network.signers[1].format_1 = true;
    network.signers[1].restart();
    network.world.as_admin(&ExecuteMsg::InitiateDkg {}).await;
    network.until(|state| matches!(state, EpochState::DealingExchange { .. })).await;
    let text = status(&network, None).await.to_string();
    let advised: Vec<_> = text.lines().filter(|line| line.contains("ecash_signer.debug.dkg_format_1")).collect();
    assert!(matches!(advised[..], [line] if line.contains(&network.signers[1].account)), "{text}");
}

#[tokio::test]
async fn a_status_in_json_is_one_line() {
    let network = Participants::new(2, 502).await;
    let reader = Reader::new(network.signers[0].ledger(), id(&network.world.dkg), false);
    let mut out = Vec::new();
    show(None, reader, None, None, true, &mut out).await.unwrap();
    let text = String::from_utf8(out).unwrap();
    assert_eq!(text.lines().count(), 1);
    let json: serde_json::Value = serde_json::from_str(&text).unwrap();
    assert_eq!(json["signers"].as_array().unwrap().len(), 2);
}

/// Set-up by hand used to go wrong silently: the check-up says what is missing, and what to do.
#[tokio::test]
async fn nym_4523_the_check_up_says_what_is_missing() {
    let network = Participants::new(2, 503).await;
    let ledger = network.signers[0].ledger();
    let stranger = World::address("stranger");
    let account = stranger.parse().unwrap();
    let mut reader = Reader::new(ledger.clone(), id(&network.world.dkg), false);
    let group = reader.group().await.unwrap();
    let multisig = reader.multisig().await.unwrap();
    let check = check_membership(&group, multisig.address(), &account).await;
    assert_eq!(check.result, Verdict::Bad);
    assert!(check.detail.contains("its admin can add it with nym-cli cosmwasm execute"), "{check:?}");

    network.world.update_members(&[&stranger], &[]).await;
    assert_eq!(check_membership(&group, multisig.address(), &account).await.result, Verdict::Good);
    assert_ne!(check_voting(&multisig, &group, reader.dkg()).await.result, Verdict::Bad);
    assert_eq!(check_clock(ledger.as_ref(), true).await.result, Verdict::Good);

    // The model's blocks are years old.
    let check = check_clock(ledger.as_ref(), false).await;
    assert_eq!(check.result, Verdict::Bad);
    assert!(check.detail.contains("old"), "{check:?}");
    assert!(Reader::new(ledger, id(&network.world.group), false).group().await.is_err());
}
