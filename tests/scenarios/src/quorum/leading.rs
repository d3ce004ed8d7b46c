//! Ceremonies that are led by hand, step by step. The contract takes dealings and keys as bytes.

use cw3::Vote;
use nym_contracts_common::ContractSafeBytes;
use nym_dkg_contract::msg::{ExecuteMsg as DkgMsg, KeyGenerationsResponse, QueryMsg as DkgQuery, StateAdvanceResponse};
use nym_dkg_contract::types::{DealingChunkInfo, Epoch, EpochState, PartialContractDealing};

use super::deployment::{KEY_SIZE, QuorumDeployment, proposal_in};
use crate::Engine;
use crate::mixnet::NodeIdentity;

/// What looks like a verification key.
fn some_key() -> String {
    bs58::encode([9; 40]).into_string()
}

impl<E: Engine> QuorumDeployment<'_, E> {
    /// The current epoch.
    pub fn epoch(&mut self) -> Epoch {
        self.dkg_asks(&DkgQuery::GetCurrentEpochState {})
    }

    /// Which keys are in service.
    pub fn generations(&mut self) -> KeyGenerationsResponse {
        self.dkg_asks(&DkgQuery::GetKeyGenerations {})
    }

    /// Begins the first ceremony.
    pub fn initiate(&mut self) {
        let admin = self.admin.clone();
        self.dkg_takes(&admin, &DkgMsg::InitiateDkg {});
    }

    /// What the signer with a number from 0 registers.
    pub(super) fn registration(signer: usize, resharing: bool) -> DkgMsg {
        // Identity keys may be the same, encryption keys may not.
        let number = u8::try_from(signer % 255 + 1).expect("it is at most 255");
        DkgMsg::RegisterDealer {
            bte_key_with_proof: bs58::encode([number; 128]).into_string(),
            identity_key: NodeIdentity::number(number).to_base58(),
            announce_address: format!("https://signer{}.example/api/", signer + 1),
            resharing,
        }
    }

    /// Registers the signer with a number from 0.
    pub fn register(&mut self, signer: usize, resharing: bool) {
        if let DkgMsg::RegisterDealer { identity_key, announce_address, .. } = Self::registration(signer, resharing) {
            self.register_as(signer, identity_key, announce_address, resharing);
        }
    }

    /// Registers a signer under an identity key, in base58, and an address. Its encryption key is the account's own, wherever
    /// it stands in the list.
    pub fn register_as(&mut self, signer: usize, identity_key: String, announce_address: String, resharing: bool) {
        let sender = self.signers[signer].clone();
        let own: Vec<u8> = sender.as_bytes().iter().rev().copied().cycle().take(128).collect();
        let bte_key_with_proof = bs58::encode(own).into_string();
        let message = DkgMsg::RegisterDealer { bte_key_with_proof, identity_key, announce_address, resharing };
        self.dkg_takes(&sender, &message);
    }

    /// Brings all dealings of a signer.
    pub fn deal(&mut self, signer: usize, resharing: bool) {
        let sender = self.signers[signer].clone();
        for dealing_index in 0..KEY_SIZE {
            let chunks = vec![DealingChunkInfo { size: 4 }, DealingChunkInfo { size: 3 }];
            self.dkg_takes(&sender, &DkgMsg::CommitDealingsMetadata { dealing_index, chunks, resharing });
            for (chunk_index, data) in [(0, vec![1, 2, 3, 4]), (1, vec![5, 6, 7])] {
                let data = ContractSafeBytes(data);
                let chunk = PartialContractDealing { dealing_index, chunk_index, data };
                self.dkg_takes(&sender, &DkgMsg::CommitDealingsChunk { chunk });
            }
        }
    }

    /// Brings what looks like the verification key of a signer, and returns the number of its proposal.
    pub fn share(&mut self, signer: usize, resharing: bool) -> u64 {
        self.share_key(signer, some_key(), resharing)
    }

    /// Brings a verification key, in base58, and returns the number of its proposal.
    pub fn share_key(&mut self, signer: usize, share: String, resharing: bool) -> u64 {
        let sender = self.signers[signer].clone();
        proposal_in(&self.dkg_takes(&sender, &DkgMsg::CommitVerificationKeyShare { share, resharing }))
    }

    /// Moves on because all have acted.
    pub fn advance(&mut self) -> EpochState {
        let can: StateAdvanceResponse = self.dkg_asks(&DkgQuery::CanAdvanceState {});
        assert!(can.is_complete && !can.reached_deadline, "{can:?}");
        self.step()
    }

    /// Moves on because time is up.
    pub fn advance_late(&mut self) -> EpochState {
        let anyone = self.engine.account("anyone", &[]);
        self.dkg_refuses(&anyone, &DkgMsg::AdvanceEpochState {}, "it is too early");
        let can: StateAdvanceResponse = self.dkg_asks(&DkgQuery::CanAdvanceState {});
        assert!(!can.is_complete && !can.reached_deadline, "{can:?}");
        let deadline = can.deadline.expect("every state of a ceremony has one").seconds();
        let now = self.engine.block_time();
        self.engine.advance_time(deadline - now + 1);
        assert!(self.dkg_asks::<StateAdvanceResponse>(&DkgQuery::CanAdvanceState {}).reached_deadline);
        self.step()
    }

    /// Moves on.
    pub fn step(&mut self) -> EpochState {
        let anyone = self.engine.account("anyone", &[]);
        self.dkg_takes(&anyone, &DkgMsg::AdvanceEpochState {});
        self.epoch().state
    }

    /// From an open registration to the exchange of dealings, with all signers.
    pub fn register_all(&mut self, resharing: bool) {
        for signer in 0..self.signers.len() {
            self.register(signer, resharing);
        }
        assert_eq!(self.advance(), EpochState::DealingExchange { resharing });
    }

    /// From the exchange of dealings to the submission of verification keys; `holders` of the signers deal.
    pub fn deal_all(&mut self, holders: usize, resharing: bool) {
        for signer in 0..holders {
            self.deal(signer, resharing);
        }
        assert_eq!(self.advance(), EpochState::VerificationKeySubmission { resharing });
    }

    /// From the submission of verification keys to finalization; returns the proposals.
    pub fn share_and_vote(&mut self, resharing: bool) -> Vec<u64> {
        self.share_keys_and_vote(vec![some_key(); self.signers.len()], resharing)
    }

    fn share_keys_and_vote(&mut self, keys: Vec<String>, resharing: bool) -> Vec<u64> {
        let keys = keys.into_iter().enumerate();
        let proposals: Vec<u64> = keys.map(|(signer, key)| self.share_key(signer, key, resharing)).collect();
        assert_eq!(self.advance(), EpochState::VerificationKeyValidation { resharing });
        for &proposal in &proposals {
            self.vote(proposal, Vote::Yes);
        }
        assert_eq!(self.advance(), EpochState::VerificationKeyFinalization { resharing });
        proposals
    }

    /// A whole ceremony from an open registration on, in which all signers do all they should.
    pub fn ceremony(&mut self, resharing: bool) {
        self.register_all(resharing);
        let dealers = if resharing {
            self.epoch().state_progress.registered_resharing_dealers
        } else {
            self.epoch().state_progress.registered_dealers
        };
        self.deal_all(usize::try_from(dealers).expect("there are few"), resharing);
        self.put_in_service(vec![some_key(); self.signers.len()], resharing);
    }

    /// From the submission of verification keys to the end. The keys are in base58, in the order of the signers.
    pub fn put_in_service(&mut self, keys: Vec<String>, resharing: bool) {
        for proposal in self.share_keys_and_vote(keys, resharing) {
            self.try_execute(proposal).unwrap_or_else(|refusal| panic!("proposal {proposal} fails: {refusal}"));
        }
        assert_eq!(self.advance(), EpochState::InProgress);
    }

    /// Begins another ceremony.
    pub fn trigger(&mut self, resharing: bool) {
        let message = if resharing { DkgMsg::TriggerResharing {} } else { DkgMsg::TriggerReset {} };
        let admin = self.admin.clone();
        self.dkg_takes(&admin, &message);
        assert_eq!(self.epoch().state, EpochState::PublicKeySubmission { resharing });
    }
}
