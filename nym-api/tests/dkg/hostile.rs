//! What hostile members can do to the others: nothing, as long as there are no more than n − t of them.

use nym_api::dkg::step::StepKind;
use nym_api::dkg::{Outcome, Pass, Store};
use nym_dkg_contract::msg::ExecuteMsg;
use nym_dkg_contract::types::EpochState;
use rand::Rng;
use rand::seq::SliceRandom;

use crate::dkg::byzantine::{Byzantine, Malice, dealers};
use crate::dkg::network::Participants;
use crate::dkg::signer::identity_key;

/// How many more key generations are tried with members that a random number chooses: for long runs.
const MORE: &str = "NYM_DKG_HOSTILE_CASES";

const ALL: [Malice; 16] = [
    Malice::Absent,
    Malice::Late,
    Malice::UnprovenKey,
    Malice::StolenKey,
    Malice::WrongShares,
    Malice::WrongThreshold,
    Malice::WrongSizes,
    Malice::Garbage,
    Malice::Copies,
    Malice::Mixes,
    Malice::StopsHalfway,
    Malice::AnnouncesOnly,
    Malice::RepeatsItself,
    Malice::WrongShare,
    Malice::GarbageShare,
    Malice::Silent,
];

/// A quorum, the ranks of its hostile members by node index, and what they do in the key generations after the first: while the
/// key is shared anew, and while it is replaced by a fresh one. All of them vote no on everybody as well.
struct Case {
    members: usize,
    hostile: Vec<usize>,
    resharing: Vec<Malice>,
    reset: Vec<Malice>,
}

/// With at most n − t hostile members every key generation ends with keys, and nobody else is blamed. Copiers have the lowest
/// indices, which once decided for them.
#[tokio::test]
async fn hostile_members_below_the_threshold_stop_no_key_generation_and_only_they_are_blamed() {
    use Malice::*;
    let case = |hostile: &[usize], members, resharing: &[Malice], reset: &[Malice]| Case {
        members,
        hostile: hostile.to_vec(),
        resharing: resharing.to_vec(),
        reset: reset.to_vec(),
    };
    let chosen = [
        case(&[0], 3, &[StolenKey], &[Mixes]),
        case(&[3], 4, &[WrongShares], &[Late]),
        case(&[2], 5, &[Silent], &[]),
        case(&[0, 1], 6, &[], &[Mixes, StolenKey]),
        case(&[0, 4], 7, &[StolenKey, Copies], &[]),
    ];
    for (seed, case) in (600..).zip(chosen) {
        withstand(case, seed).await;
    }
    let more: u64 = std::env::var(MORE).map_or(0, |count| count.parse().unwrap());
    for seed in 0..more {
        withstand(any_case(&mut rand::thread_rng()), seed).await;
    }
}

fn any_case(rng: &mut impl Rng) -> Case {
    let members: usize = rng.gen_range(3..=7);
    let most = members - (2 * members).div_ceil(3);
    let mut ranks: Vec<usize> = (0..members).collect();
    ranks.shuffle(rng);
    ranks.truncate(most);
    let [resharing, reset] = [0, 1].map(|_| ranks.iter().map(|_| *ALL.choose(rng).unwrap()).collect());
    Case { members, hostile: ranks, resharing, reset }
}

#[allow(clippy::print_stdout, reason = "a case that fails is to be repeated")]
async fn withstand(case: Case, seed: u64) {
    let Case { members, hostile, resharing, reset } = case;
    println!("{members} members, {hostile:?} hostile: {resharing:?}, {reset:?}");
    let mut network = Participants::new(members, seed).await;
    let mut latest = network.first_key().await;
    let master = network.world.master(latest).await;
    network.turn(&hostile, latest).await;
    for (message, malice) in [(ExecuteMsg::TriggerResharing {}, resharing), (ExecuteMsg::TriggerReset {}, reset)] {
        if malice.is_empty() {
            continue;
        }
        for (member, malice) in network.byzantine.iter_mut().zip(&malice) {
            member.malice = *malice;
        }
        let epoch = network.next_ceremony(&message).await;
        assert_eq!(epoch, latest + 1, "the first attempt makes a key: {:?}", network.world.keys().await.retry);
        latest = epoch;
        network.check(epoch, members - hostile.len()).await;
        let kept = network.world.master(epoch).await == master;
        assert_eq!(kept, message == ExecuteMsg::TriggerResharing {});
        only_the_hostile_are_blamed(&network, epoch).await;
    }
}

/// What all honest signers say of a key generation, which is the same.
async fn only_the_hostile_are_blamed(network: &Participants, epoch: u64) -> Outcome {
    let is_hostile = |account: &str| network.byzantine.iter().any(|member| member.account == account);
    let dealers = dealers(&network.world, epoch).await;
    let mut outcomes = Vec::new();
    for signer in &network.signers {
        let record = Store::at(&signer.folder()).record(epoch).unwrap();
        let refused = record.ballots.values().filter(|ballot| ballot.objection.is_some());
        assert!(refused.clone().all(|ballot| is_hostile(&ballot.owner)), "{:?}", refused.collect::<Vec<_>>());
        outcomes.push(record.outcome.unwrap());
    }
    assert!(outcomes.windows(2).all(|pair| pair[0] == pair[1]), "all signers come to the same: {outcomes:?}");
    let outcome = outcomes.swap_remove(0);
    for (node, reason) in &outcome.rejected {
        let (_, account, _) = dealers.iter().find(|(index, _, _)| index == node).unwrap();
        assert!(is_hostile(account), "node {node} is honest and left out: {reason}");
    }
    outcome
}

/// "Of two nodes with one key the lower index keeps it" once excluded an honest signer as receiver and as dealer, in every
/// key generation after the first. A key is proven for its owner's account now.
#[tokio::test]
async fn a_copied_encryption_key_excludes_the_copier_only() {
    let mut network = Participants::new(4, 41).await;
    let first = network.first_key().await;
    network.turn(&[0], first).await;
    network.byzantine[0].malice = Malice::StolenKey;
    let second = network.next_ceremony(&ExecuteMsg::TriggerResharing {}).await;
    assert_eq!(second, first + 1);
    network.check(second, 3).await;
    let outcome = only_the_hostile_are_blamed(&network, second).await;
    // The contract may have refused the registration.
    let registered = dealers(&network.world, second).await.len() == 4;
    assert_eq!(outcome.rejected.get(&1).is_some_and(|reason| reason.contains("possession")), registered);
}

/// One dealing copied from each of several dealers once cost all of them their place.
#[tokio::test]
async fn mixed_copies_of_dealings_exclude_the_copier_only() {
    let mut network = Participants::with_byzantine(3, vec![Byzantine::new(Malice::Mixes)], 42).await;
    network.world.as_admin(&ExecuteMsg::InitiateDkg {}).await;
    assert!(network.byzantine[0].act(&network.world).await, "it registers first, and so has index 1");
    network.until(|state| state == EpochState::InProgress).await;
    assert_eq!(network.in_service().await, 0);
    network.check(0, 3).await;
    let outcome = only_the_hostile_are_blamed(&network, 0).await;
    assert_eq!(outcome.rejected.keys().collect::<Vec<_>>(), [&1]);
    assert_eq!(outcome.accepted.len(), 3);
}

/// Proofs of published signers are bound to nobody: the copy cannot be told from the original, but it costs one dealing a
/// component, and no dealer.
#[tokio::test]
async fn in_format_1_copies_of_dealings_exclude_nobody() {
    let mut network = Participants::with_byzantine(3, vec![Byzantine::new(Malice::Mixes)], 43).await;
    network.byzantine[0].format_1 = true;
    for signer in &mut network.signers {
        signer.format_1 = true;
        signer.restart();
    }
    network.world.as_admin(&ExecuteMsg::InitiateDkg {}).await;
    assert!(network.byzantine[0].act(&network.world).await, "it registers first, and so has index 1");
    network.until(|state| state == EpochState::InProgress).await;
    network.check(0, 3).await;
    let outcome = only_the_hostile_are_blamed(&network, 0).await;
    assert_eq!((outcome.accepted.len(), outcome.rejected.len(), outcome.copies.len()), (4, 0, 5));
    assert!(outcome.copies.iter().all(|copy| copy.holder == 1), "{:?}", outcome.copies);
}

/// The switch is for a whole quorum: who has it alone sits out.
#[tokio::test]
async fn a_signer_that_speaks_the_other_format_costs_itself_only() {
    let mut network = Participants::new(4, 44).await;
    network.signers[2].format_1 = true;
    network.signers[2].restart();
    let epoch = network.first_key().await;
    network.check(epoch, 3).await;
    assert!(network.signers[2].keys.secret(epoch).is_none());
}

/// A registration can be seen before it is in a block, and copied into the block before. The contract takes a key once.
#[tokio::test]
async fn a_signer_whose_key_was_registered_by_another_makes_a_new_one() {
    let mut network = Participants::new(4, 45).await;
    network.world.as_admin(&ExecuteMsg::InitiateDkg {}).await;
    let victim = &mut network.signers[0];
    assert!(matches!(victim.pass().await, Pass::Did(StepKind::CreateEncryptionKey)));
    let key = Store::at(&victim.folder()).encryption_key(0).unwrap().unwrap();
    let thief = network.signers.remove(3);
    let message = ExecuteMsg::RegisterDealer {
        bte_key_with_proof: key.to_base58(),
        identity_key: identity_key(),
        announce_address: "http://thief.example/".into(),
        resharing: false,
    };
    network.world.execute(&thief.account, &network.world.dkg, &message).await.unwrap();
    network.until(|state| state == EpochState::InProgress).await;
    network.check(0, 3).await;
    assert_ne!(Store::at(&network.signers[0].folder()).encryption_key(0).unwrap(), Some(key));
}
