//! An honest signer: the real controller over the model's contracts, with a disk that outlives it.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use nym_api::dkg::{CeremonyError, Controller, Pass, Settings};
use nym_api::keys::Generations;
use nym_contract_scenarios::{Faults, Faulty};
use nyxd_client::Ledger;
use tempfile::TempDir;

use crate::dkg::world::{CHAIN_ID, World, id};

/// How long each signer waits for the one before it.
pub const STAGGER: Duration = Duration::from_secs(5);

pub struct Participant {
    pub account: String,
    pub announce_address: String,
    /// Whether it speaks the format of published signers, from its next start on.
    pub format_1: bool,
    pub faults: Arc<Faults>,
    pub keys: Generations,
    /// What went wrong, in words.
    pub complaints: Vec<String>,
    world: World,
    disk: TempDir,
    controller: Controller,
}

impl Participant {
    pub fn new(world: &World, account: &str) -> Self {
        let disk = tempfile::tempdir().unwrap();
        let faults = Arc::<Faults>::default();
        let announce_address = format!("http://{account}.example/");
        let (controller, keys) = start(world, account, &announce_address, false, &faults, &disk);
        Self {
            account: account.to_owned(),
            announce_address,
            format_1: false,
            faults,
            keys,
            complaints: Vec::new(),
            world: world.clone(),
            disk,
            controller,
        }
    }

    /// Kills the process and starts it again with what is on its disk.
    pub fn restart(&mut self) {
        self.faults.dead.store(false, Ordering::SeqCst);
        let (address, format_1) = (&self.announce_address, self.format_1);
        (self.controller, self.keys) = start(&self.world, &self.account, address, format_1, &self.faults, &self.disk);
    }

    /// Loses everything on its disk, and starts again.
    pub fn lose_disk(&mut self) {
        self.disk = tempfile::tempdir().unwrap();
        self.restart();
    }

    /// From now on no key of this epoch can be written.
    pub fn fill_disk(&self, epoch: u64) {
        // Where the new file would be written stands a folder: not even the superuser replaces it.
        std::fs::create_dir_all(self.folder().join(format!("epoch-{epoch}/decryption.pem.new"))).unwrap();
    }

    /// The contracts as this signer sees them.
    pub fn ledger(&self) -> Arc<dyn Ledger> {
        Arc::new(Faulty::new(self.world.seen_by(&self.account), self.faults.clone()))
    }

    pub fn folder(&self) -> std::path::PathBuf {
        self.disk.path().join("dkg")
    }

    pub fn is_dead(&self) -> bool {
        self.faults.dead.load(Ordering::SeqCst)
    }

    pub fn set_reachable(&self, reachable: bool) {
        self.faults.unreachable.store(!reachable, Ordering::SeqCst);
    }

    pub fn is_reachable(&self) -> bool {
        !self.faults.unreachable.load(Ordering::SeqCst)
    }

    /// One pass. An idle signer says how long it waits for its turn.
    pub async fn pass(&mut self) -> Pass {
        match self.controller.pass().await {
            Ok(Pass::Failed(step, error)) => {
                self.complaints.push(format!("{step:?}: {error}"));
                Pass::Failed(step, error)
            }
            Ok(pass) => pass,
            Err(CeremonyError::Chain(error)) if !error.is_refusal() => Pass::Idle(None),
            Err(error) => panic!("{}: {error}", self.account),
        }
    }
}

fn start(
    world: &World,
    account: &str,
    announce_address: &str,
    format_1: bool,
    faults: &Arc<Faults>,
    disk: &TempDir,
) -> (Controller, Generations) {
    let ledger = Arc::new(Faulty::new(world.seen_by(account), faults.clone()));
    let keys = Generations::open(&disk.path().join("coconut.pem"), &disk.path().join("generations.json")).unwrap();
    let settings = Settings {
        dkg_contract: id(&world.dkg),
        chain_id: CHAIN_ID.into(),
        identity_key: identity_key(),
        announce_address: announce_address.to_owned(),
        format_1,
        folder: disk.path().join("dkg"),
        stagger: STAGGER,
        first_rest: Duration::from_secs(1),
        threads: 2,
    };
    let clock = world.clone();
    let controller = Controller::new(ledger, settings, keys.clone(), Arc::new(move || clock.clock())).unwrap();
    (controller, keys)
}

/// Base58 of an ed25519 public key.
pub fn identity_key() -> String {
    bs58::encode(ed25519_dalek::SigningKey::from_bytes(&[7; 32]).verifying_key().to_bytes()).into_string()
}
