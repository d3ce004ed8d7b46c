//! Key generations among processes that are killed, away or malicious.

use cw4::Member;
use futures::TryStreamExt;
use localnet::Account;
use nym_contracts_common::ContractSafeBytes;
use nym_dkg::{Dealing, KeyPair, NodeIndex, PublicKeyWithProof, Receivers, Session};
use nym_ecash::DealtKeys;
use nyxd_client::SigningClient;
use nyxd_client::dkg::Dkg;
use nyxd_client::dkg::contract::msg::DealerProgress;
use nyxd_client::dkg::contract::types::{
    DealerRegistrationDetails, DealingChunkInfo, EpochState, PartialContractDealing,
};
use rand::RngCore;
use rand::rngs::OsRng;

use crate::processes::network::{Processes, eventually};
use crate::processes::operators::{Watch, doctor};
use crate::processes::user::{TYPE, ticket_of};

/// Places of a ceremony, in order.
fn phase(state: EpochState) -> usize {
    match state {
        EpochState::WaitingInitialisation => 0,
        EpochState::PublicKeySubmission { .. } => 1,
        EpochState::DealingExchange { .. } => 2,
        EpochState::VerificationKeySubmission { .. } => 3,
        EpochState::VerificationKeyValidation { .. } => 4,
        EpochState::VerificationKeyFinalization { .. } => 5,
        EpochState::InProgress => 6,
    }
}

async fn progress(network: &Processes, account: &Account) -> Option<DealerProgress> {
    let all: Vec<DealerProgress> = network.quorum.dkg.ceremony_progress(0).try_collect().await.unwrap();
    all.into_iter().find(|dealer| dealer.dealer.as_str() == account.address.as_ref())
}

/// One signer is killed when a phase begins, so before its own step of it; another when the chain shows its step, so
/// right after it, before it knows. Nothing is lost, and later a third that is away for a whole ceremony stops nobody.
#[tokio::test(flavor = "multi_thread")]
async fn signers_killed_in_every_phase_go_on_and_one_of_four_may_be_away() {
    let mut network = Processes::start(4).await;
    network.start_signers().await.unwrap();
    network.dkg_admin().initiate().await.unwrap();
    let (mut seen, mut killed_after) = (0, 0);
    let dkg = network.quorum.dkg.clone();
    while seen < 6 {
        let now = phase(dkg.current_epoch().await.unwrap().state);
        if now > seen {
            seen = now;
            // Each time another one, so that everybody is killed at least once.
            network.kill_and_start([1, 3, 4][now % 3]).await;
        }
        let account = network.signers[1].account.clone();
        let own = progress(&network, &account).await;
        let steps = own.map_or(0, |own| {
            1 + usize::from(own.complete_dealings == 5)
                + usize::from(own.key_share_submitted)
                + usize::from(own.key_share_verified)
        });
        if steps > killed_after {
            killed_after = steps;
            network.kill_and_start(2).await;
        }
    }
    assert!(killed_after >= 3, "the second signer was killed after {killed_after} of its steps only");
    let first = network.await_keys(0).await;
    let shares = network.shares(first.epoch_id).await;
    assert_eq!((first.epoch_id, shares.len()), (0, 4), "no attempt failed");
    assert!(shares.iter().all(|share| share.verified));
    let user = network.user(&network.accounts.users[0], "user").await.unwrap();
    user.buy(TYPE).await.unwrap();
    assert_eq!(network.accepts(&ticket_of(&user).await, "n1provider").await, 4);

    // One of four is away while the key is shared anew; issuing and spending go on with the old one meanwhile.
    network.signer(4).kill().await;
    network.dkg_admin().trigger_resharing().await.unwrap();
    user.buy(TYPE).await.unwrap();
    assert_eq!(network.quorum.dkg.key_generations().await.unwrap().in_service.unwrap().epoch_id, 0);
    assert_eq!(network.accepts(&ticket_of(&user).await, "n1provider").await, 3);
    network.close_registration(3).await;
    let second = network.await_keys(1).await;
    assert_eq!((second.epoch_id, network.shares(1).await.len()), (1, 3));
    user.buy(TYPE).await.unwrap();

    // Who comes back verifies tickets of both keys, and has a share again after the next ceremony.
    network.start_signers().await.unwrap();
    let old = ticket_of(&user).await;
    assert_eq!(old.epoch_id, 0, "the ticketbook that was bought first is spent first");
    eventually("acceptance by the signer that was away", async || {
        network.present(&old, "n1provider").await[3].is_some_and(|verdict| verdict.is_ok())
    })
    .await;
    network.dkg_admin().trigger_resharing().await.unwrap();
    let third = network.await_keys(2).await;
    let shares = network.shares(third.epoch_id).await;
    assert_eq!(shares.iter().filter(|share| share.verified).count(), 4);
    network.nobody_panicked();
}

/// A third is not there at all, from the first ceremony on.
async fn with_a_third_away(signers: usize) {
    let mut network = Processes::start(u16::try_from(signers).unwrap()).await;
    let present = signers - signers / 3;
    for signer in &mut network.signers[..present] {
        signer.start().await.unwrap();
    }
    let healthy = doctor(&network, 1);
    assert!(healthy.status.success(), "{healthy:?}");
    let decide = format!("{present} of {signers} votes decide");
    assert!(String::from_utf8_lossy(&healthy.stdout).contains(&decide), "{healthy:?}");
    // Who is away finds out that nobody reaches it.
    let away = doctor(&network, signers);
    assert!(!away.status.success() && away.stdout.starts_with(b"FAILED   process"), "{away:?}");
    let watch = Watch::start(&network);
    network.dkg_admin().initiate().await.unwrap();
    network.close_registration(u32::try_from(present).unwrap()).await;
    let generation = network.await_keys(0).await;
    assert_eq!(generation.epoch_id, 0);
    assert_eq!(network.shares(0).await.iter().filter(|share| share.verified).count(), present);
    let mut status = localnet::command("nym-api").unwrap();
    let status = status.args(["dkg", "status", "--folder"]).arg(&network.signers[1].home).output().unwrap();
    let status = String::from_utf8_lossy(&status.stdout);
    let own: Vec<_> = status.lines().filter(|line| line.ends_with("(this signer)")).collect();
    let address = network.signers[1].account.address.to_string();
    assert!(matches!(own[..], [row] if row.contains(&address) && row.contains("  127.0.0.1:")), "{status}");
    assert!(status.contains("\nindex  signer"), "{status}");
    let user = network.user(&network.accounts.users[0], "user").await.unwrap();
    user.buy(TYPE).await.unwrap();
    assert_eq!(network.accepts(&ticket_of(&user).await, "n1provider").await, present);
    let phases = watch.phases();
    for phase in ["waiting for the admin's initiate_dkg", "in progress: no key generation runs"] {
        assert!(phases.contains(phase), "one who watches sees the ceremony begin and end: {phases:?}");
    }
    network.nobody_panicked();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_third_of_three_is_away() {
    with_a_third_away(3).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "as with three and four, only longer: scripts/test --all"]
async fn a_third_of_six_is_away() {
    with_a_third_away(6).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "as with three and four, only longer: scripts/test --all"]
async fn a_third_of_seven_is_away() {
    with_a_third_away(7).await;
}

/// Two of seven members are malicious. One deals other shares than it commits to and brings a key that is none; the other
/// sends garbage, wrong sizes and everything twice, and stops halfway.
#[tokio::test(flavor = "multi_thread")]
async fn two_of_seven_send_wrong_shares_wrong_sizes_garbage_duplicates_and_stop_halfway() {
    let mut network = Processes::start(5).await;
    let [liar, vandal] = [1, 2].map(|number| network.accounts.users[number].clone());
    let member = |account: &Account| Member { addr: account.address.to_string(), weight: 1 };
    network.group_admin().update_members(vec![member(&liar), member(&vandal)], &[]).await.unwrap();
    network.start_signers().await.unwrap();
    network.dkg_admin().initiate().await.unwrap();
    let session = session(&network).await;
    let (liar, vandal) = (Dealer::new(&network, &liar), Dealer::new(&network, &vandal));
    liar.register(&session).await;
    vandal.register(&session).await;
    network.await_state("dealing", |state| phase(state) == 2).await;

    let members = receivers(&network).await;
    let own = node_of(&network, &liar.name).await;
    let threshold = usize::try_from(network.quorum.dkg.threshold(0).await.unwrap().unwrap()).unwrap();
    assert_eq!((members.len(), threshold), (7, 5));
    let right = Receivers::new(members.clone()).unwrap();
    // The receivers' keys in another order: everybody gets the share of somebody else.
    let shifted = (0..7).map(|place| (members[place].0, members[(place + 1) % 7].1));
    let wrong = Receivers::new(shifted.collect::<Vec<_>>()).unwrap();
    for index in 0..5 {
        let receivers = if index == 3 { &wrong } else { &right };
        let place = session.dealing_of(own, index as usize);
        liar.deal(index, &Dealing::create(&place, receivers, threshold, &mut OsRng).unwrap().to_bytes()).await;
    }

    let mut garbage = vec![0; 5000];
    OsRng.fill_bytes(&mut garbage);
    vandal.deal(0, &garbage).await;
    let repeated = vandal.transactions.commit_dealings_chunks(vec![chunk(0, 0, &garbage[..2048])]).await;
    assert!(repeated.is_err(), "a chunk is taken once");
    let announced = |sizes: &[u64]| sizes.iter().map(|size| DealingChunkInfo { size: *size }).collect::<Vec<_>>();
    for sizes in [&[][..], &[0][..], &[3, 2048, 1][..], &[10_000_000][..]] {
        let refused = vandal.transactions.commit_dealings_metadata(1, announced(sizes), false).await;
        assert!(refused.is_err(), "chunks of {sizes:?} bytes are announced");
    }
    assert!(vandal.transactions.commit_dealings_metadata(9, announced(&[100]), false).await.is_err());
    vandal.transactions.commit_dealings_metadata(1, announced(&[2048, 900]), false).await.unwrap();
    for (size, what) in [(2047, "shorter than announced"), (5000, "longer")] {
        let refused = vandal.transactions.commit_dealings_chunks(vec![chunk(1, 0, &vec![1; size])]).await;
        assert!(refused.is_err(), "a chunk is {what}");
    }
    vandal.transactions.commit_dealings_chunks(vec![chunk(1, 0, &[1; 2048])]).await.unwrap();

    // Five honest dealers, the liar's five dealings, and one of the vandal.
    eventually("the dealings of all others", async || {
        network.quorum.dkg.current_epoch().await.unwrap().state_progress.submitted_dealings == 31
    })
    .await;
    network.end_phase().await;
    network.await_state("publication", |state| phase(state) >= 3).await;
    let late = vandal.transactions.commit_dealings_chunks(vec![chunk(1, 1, &[1; 900])]).await;
    assert!(late.is_err(), "the exchange is over");
    let foreign = DealtKeys::deal(1, 1, &mut OsRng).master.verification_key();
    liar.transactions.commit_verification_key_share(foreign.to_base58(), false).await.unwrap();
    let no_key = bs58::encode(&garbage[..680]).into_string();
    vandal.transactions.commit_verification_key_share(no_key, false).await.unwrap();

    let generation = network.await_keys(0).await;
    assert_eq!(generation.epoch_id, 0, "the first attempt succeeds");
    let verified: Vec<String> =
        network.shares(0).await.into_iter().filter(|share| share.verified).map(|share| share.owner.into()).collect();
    let mut honest: Vec<String> = network.signers.iter().map(|signer| signer.account.address.to_string()).collect();
    honest.sort_unstable();
    assert_eq!(verified.len(), 5);
    assert!(verified.iter().all(|owner| honest.binary_search(owner).is_ok()), "{verified:?}");
    for signer in &network.signers {
        let store = nym_api::dkg::Store::at(&signer.home.join("data/dkg_persistent_state"));
        let rejected = store.record(0).unwrap().outcome.unwrap().rejected;
        assert_eq!(rejected.len(), 2, "both are named: {rejected:?}");
    }
    let user = network.user(&network.accounts.users[0], "user").await.unwrap();
    user.buy(TYPE).await.unwrap();
    network.nobody_panicked();
}

fn chunk(dealing_index: u32, chunk_index: u16, data: &[u8]) -> PartialContractDealing {
    PartialContractDealing { dealing_index, chunk_index, data: ContractSafeBytes(data.to_vec()) }
}

/// What keys and dealings of the first ceremony are bound to.
async fn session(network: &Processes) -> Session {
    let chain_id = network.queries().chain_id().await.unwrap();
    Session::new(chain_id.as_str(), network.quorum.dkg.address().as_ref(), 0)
}

async fn node_of(network: &Processes, account: &str) -> NodeIndex {
    let dealers: Vec<_> = network.quorum.dkg.epoch_dealers(0).try_collect().await.unwrap();
    let dealer = dealers.iter().find(|dealer| dealer.address.as_str() == account).unwrap();
    NodeIndex::new(dealer.assigned_index).unwrap()
}

async fn receivers(network: &Processes) -> Vec<(NodeIndex, nym_dkg::PublicKey)> {
    let dealers: Vec<_> = network.quorum.dkg.epoch_dealers(0).try_collect().await.unwrap();
    let key = |text: &str| PublicKeyWithProof::from_base58(text).unwrap().key();
    dealers
        .iter()
        .map(|dealer| (NodeIndex::new(dealer.assigned_index).unwrap(), key(&dealer.bte_public_key_with_proof)))
        .collect()
}

/// A member that acts by hand.
struct Dealer {
    transactions: Dkg<SigningClient>,
    name: String,
}

impl Dealer {
    fn new(network: &Processes, account: &Account) -> Self {
        Self { transactions: network.quorum_of(account).dkg, name: account.address.to_string() }
    }

    async fn register(&self, session: &Session) {
        let details = DealerRegistrationDetails {
            bte_public_key_with_proof: KeyPair::generate(&session.key_of(&self.name), &mut OsRng).public.to_base58(),
            ed25519_identity: bs58::encode(ed25519_dalek::SigningKey::generate(&mut OsRng).verifying_key())
                .into_string(),
            announce_address: format!("http://{}.example/", self.name),
        };
        self.transactions.register_dealer(details, false).await.unwrap();
    }

    async fn deal(&self, dealing_index: u32, dealing: &[u8]) {
        let chunks: Vec<&[u8]> = dealing.chunks(2048).collect();
        let sizes = chunks.iter().map(|chunk| DealingChunkInfo { size: chunk.len() as u64 }).collect();
        self.transactions.commit_dealings_metadata(dealing_index, sizes, false).await.unwrap();
        let chunks = (0_u16..).zip(chunks).map(|(index, data)| chunk(dealing_index, index, data)).collect();
        self.transactions.commit_dealings_chunks(chunks).await.unwrap();
    }
}
