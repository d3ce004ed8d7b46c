//! A network whose chain and signers are processes that can be killed, with what these tests look at.

use std::ops::{Deref, DerefMut};
use std::path::Path;
use std::time::Duration;

use futures::TryStreamExt;
use futures::future::join_all;
use localnet::{LocalSigner, Setup};
use nym_api_requests::ecash::{TicketRejection, VerifyEcashTicketBody};
use nym_ecash::CredentialSpendingData;
use nyxd_client::dkg::contract::types::{ContractVKShare, EpochState, KeyGeneration};
use tempfile::TempDir;

use crate::processes::chain::Chain;

/// How long signers may take for anything, on a machine that has other things to do.
pub const PATIENCE: Duration = Duration::from_secs(120);
/// How long a phase of a ceremony may last on the chain's clock. It ends when all have acted.
const PHASE: Duration = Duration::from_secs(600);

pub struct Processes {
    // Signers end before the chain, and the folder goes last.
    network: localnet::Localnet,
    pub chain: Chain,
    folder: Option<TempDir>,
}

impl Deref for Processes {
    type Target = localnet::Localnet;

    fn deref(&self) -> &Self::Target {
        &self.network
    }
}

impl DerefMut for Processes {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.network
    }
}

impl Processes {
    /// A chain whose group has all signers as members. None of them runs, and no ceremony has begun.
    pub async fn start(signers: u16) -> Self {
        let folder = TempDir::new().unwrap();
        let mut network = Self::start_in(folder.path(), signers).await;
        network.folder = Some(folder);
        network
    }

    /// The same in a folder of the caller's.
    pub async fn start_in(folder: &Path, signers: u16) -> Self {
        let chain = Chain::start(folder).await;
        let network = localnet::Localnet::deploy(Setup {
            nodes: Some(0),
            signers,
            processes: true,
            phase: PHASE,
            node: Some(chain.url()),
            home: Some(folder.to_owned()),
            ..Setup::default()
        });
        let network = network.await.unwrap();
        network.admit_signers().await.unwrap();
        for (place, signer) in network.signers.iter().enumerate() {
            let change = |config: &mut nym_api::Config| {
                config.base.local_validator = Some(chain.url());
                // The first compares two nodes, which are one here, so that they never disagree.
                config.base.second_validator = Vec::from_iter((place == 0).then(|| chain.url()));
                config.ecash_signer.debug.workers = 1;
                if place == 1 {
                    // Short of money, which stops nobody from starting.
                    config.ecash_signer.debug.minimum_balance = u64::MAX >> 1;
                }
            };
            signer.configure(change).unwrap();
        }
        Self { network, chain, folder: None }
    }

    /// The usual: all signers run and have made a key.
    pub async fn with_keys(signers: u16) -> Self {
        let mut network = Self::start(signers).await;
        network.start_signers().await.unwrap();
        network.dkg_admin().initiate().await.unwrap();
        network.await_keys(0).await;
        network
    }

    /// Kills a signer and starts it again on the same home; it is not waited for.
    pub async fn kill_and_start(&mut self, number: usize) {
        let signer = self.signer(number);
        signer.kill().await;
        signer.launch().await.unwrap();
    }

    /// Waits until keys of this or a later epoch are in service, and all signers that run and have a share sign with them.
    pub async fn await_keys(&self, epoch: u64) -> KeyGeneration {
        let keys = tokio::time::timeout(PATIENCE, self.network.await_keys(epoch)).await;
        keys.unwrap_or_else(|_| panic!("no keys of epoch {epoch} serve")).unwrap().0
    }

    /// Waits until the ceremony is in such a state, or past it.
    pub async fn await_state(&self, what: &str, fits: impl Fn(EpochState) -> bool) {
        eventually(what, async || fits(self.quorum.dkg.current_epoch().await.unwrap().state)).await;
    }

    /// Waits until so many have registered, and has the registration end without the others.
    pub async fn close_registration(&self, dealers: u32) {
        let registered = async || self.quorum.dkg.current_epoch().await.unwrap().state_progress.registered_dealers;
        eventually("the registration of all that are there", async || registered().await >= dealers).await;
        self.end_phase().await;
    }

    /// Moves the chain's clock past the end of a ceremony's phase.
    pub async fn end_phase(&self) {
        self.chain.warp(PHASE + Duration::from_secs(1)).await;
    }

    /// Published key shares of an epoch.
    pub async fn shares(&self, epoch: u64) -> Vec<ContractVKShare> {
        self.quorum.dkg.verification_keys(epoch).try_collect().await.unwrap()
    }

    /// What every signer says to a ticket; nothing for those that do not answer with a verdict.
    pub async fn present(
        &self,
        payment: &CredentialSpendingData,
        provider: &str,
    ) -> Vec<Option<Result<(), TicketRejection>>> {
        let (credential, gateway_cosmos_addr) = (payment.clone(), provider.into());
        let body = VerifyEcashTicketBody { credential, gateway_cosmos_addr, payee_statement: None };
        let answers = join_all(self.signers.iter().map(|signer| signer.api().verify_ecash_ticket(&body))).await;
        answers.into_iter().map(|answer| answer.ok().map(|answer| answer.verified)).collect()
    }

    /// How many signers accept a ticket.
    pub async fn accepts(&self, payment: &CredentialSpendingData, provider: &str) -> usize {
        self.present(payment, provider).await.iter().filter(|verdict| **verdict == Some(Ok(()))).count()
    }

    /// No signer panicked or ended by itself, whatever happened.
    pub fn nobody_panicked(&self) {
        for signer in &self.signers {
            let words = String::from_utf8_lossy(&std::fs::read(signer.log()).unwrap_or_default()).into_owned();
            assert_eq!(signer.ended(), None, "{}: {words}", signer.name());
            let panic = words.lines().find(|line| line.contains("panicked"));
            assert!(panic.is_none(), "{}: {panic:?}", signer.name());
        }
    }
}

impl Drop for Processes {
    fn drop(&mut self) {
        if std::thread::panicking() {
            for process in self.signers.iter().filter_map(LocalSigner::process).chain(&self.chain.process) {
                eprintln!("the last words in {}:\n  {}", process.log().display(), process.last_lines(12).join("\n  "));
            }
        }
    }
}

/// Waits for something, with a deadline.
pub async fn eventually<F: Future<Output = bool>>(what: &str, mut condition: impl FnMut() -> F) {
    test_support::eventually_within(PATIENCE, what, async || condition().await).await;
}
