//! The quorum's first key, from a trusted dealer. A real ceremony would be a third of a run's time; every later one is real.

use futures::future::join_all;
use nym_ecash::DealtKeys;
use nym_governance::founding::SCALARS_OF_A_KEY;
use nyxd_client::dkg::contract::msg::ExecuteMsg;
use nyxd_client::dkg::contract::types::{DealerRegistrationDetails, DealingChunkInfo, PartialContractDealing};
use nyxd_client::{Execution, Ledger, QuorumContracts, SigningClient, Terms};
use rand::rngs::OsRng;

use super::chain::{Chain, FIRST_RPC_PORT};
use super::servers::Signer;

/// Makes members of signers that do not run yet, and sends the messages of a ceremony for them. The contract does not look into keys and dealings.
pub async fn deal(signers: &[Signer], chain: &Chain, admin: &QuorumContracts<SigningClient>) {
    let group = signers.iter().map(|signer| cw4::Member { addr: signer.account.address(), weight: 1 });
    admin.group.update_members(group.collect(), &[]).await.unwrap();
    let members: Vec<_> = signers.iter().map(|signer| chain.contracts(&signer.account, FIRST_RPC_PORT)).collect();
    let keys = DealtKeys::deal(signers.len() as u64, (2 * signers.len()).div_ceil(3), &mut OsRng);
    admin.dkg.initiate().await.unwrap();
    // One after another, so that they get the numbers of their shares.
    for ((signer, member), (_, share)) in signers.iter().zip(&members).zip(&keys.shares) {
        let details = DealerRegistrationDetails {
            bte_public_key_with_proof: bs58::encode(rand::random::<[u8; 32]>().repeat(4)).into_string(),
            ed25519_identity: signer.identity(),
            announce_address: signer.url(),
        };
        member.dkg.register_dealer(details, false).await.unwrap();
        signer.generations().store_secret(0, share).unwrap();
    }
    admin.dkg.advance_epoch_state().await.unwrap();

    let dealing = |dealing_index| {
        let chunk = PartialContractDealing { dealing_index, chunk_index: 0, data: vec![1].into() };
        let chunks = vec![DealingChunkInfo { size: 1 }];
        [
            ExecuteMsg::CommitDealingsMetadata { dealing_index, chunks, resharing: false },
            ExecuteMsg::CommitDealingsChunk { chunk },
        ]
    };
    let execution = |message: ExecuteMsg| Execution::new(admin.dkg.address(), &message, Vec::new()).unwrap();
    let dealings: Vec<_> = (0..SCALARS_OF_A_KEY).flat_map(dealing).map(execution).collect();
    join_all(members.iter().map(async |member| {
        Ledger::execute(member.dkg.ledger(), dealings.clone(), "", Terms::default()).await.unwrap()
    }))
    .await;
    admin.dkg.advance_epoch_state().await.unwrap();

    let mut votes = Vec::new();
    for (member, (_, share)) in members.iter().zip(&keys.shares) {
        let (proposal, _) =
            member.dkg.commit_verification_key_share(share.verification_key().to_base58(), false).await.unwrap();
        votes.push((proposal, cw3::Vote::Yes));
    }
    admin.dkg.advance_epoch_state().await.unwrap();
    for member in members.iter().take((2 * members.len()).div_ceil(3)) {
        member.multisig.vote_many(&votes).await.unwrap();
    }
    admin.dkg.advance_epoch_state().await.unwrap();
    for (proposal, _) in votes {
        admin.multisig.execute_proposal(proposal).await.unwrap();
    }
    admin.dkg.advance_epoch_state().await.unwrap();
}
