//! A command that is killed and run again pays once.

use std::fs;
use std::process::{Child, Command, Stdio};

use nyxlet::chain::Mining;
use serde_json::{Value, json};

use crate::nym_cli::World;
use crate::nym_cli::typing::answers;

impl World {
    /// Stops the chain and starts a command, until its transaction waits for a block.
    pub fn pending(&self, command: &mut Command) -> Child {
        self.chain.chain().set_mining(Mining::Manual);
        let waiting = self.chain.chain().waiting().0;
        let mut child = command.stdout(Stdio::null()).spawn().unwrap();
        self.wait_for_mempool(&mut child, waiting + 1);
        child
    }

    pub fn wait_for_mempool(&self, child: &mut Child, transactions: usize) {
        test_support::wait_for_within(std::time::Duration::from_secs(120), "the mempool", || {
            assert_eq!(child.try_wait().unwrap(), None);
            self.chain.chain().waiting().0 >= transactions
        });
    }

    pub async fn resume_blocks(&self) {
        self.chain.chain().mine(1, None).await.unwrap();
        self.chain.chain().set_mining(Mining::OnDemand);
    }

    /// Kills a command whose first transaction then succeeds.
    async fn interrupt(&self, command: &mut Command) {
        kill(self.pending(command));
        self.resume_blocks().await;
    }
}

pub fn kill(mut child: Child) {
    child.kill().unwrap();
    child.wait().unwrap();
}

#[tokio::test]
async fn an_interrupted_payment_is_resumed_and_two_at_once_pay_only_on_request() {
    let world = World::start();
    let (send, before) = (format!("account send {} 1nym", world.account(1)), world.balance(1));
    world.interrupt(&mut world.typed(0, &send)).await;
    world.types(0, &format!("{send} --generate-only"), 6, "an interrupted run may have made this payment");
    let again = world.asks(&send.replace("1nym", "1000000unym"));
    assert_eq!(world.balance(1), before + 1_000_000);
    let log = fs::read_to_string(world.path(".nym/nym-cli/sent.log")).unwrap();
    assert!(log.contains(again["transaction_hash"].as_str().unwrap()));

    world.types(0, &send, 6, "pass --again");
    let both = [(); 2].map(|()| world.pending(&mut world.typed(0, &format!("{send} --again"))));
    world.resume_blocks().await;
    assert!(both.into_iter().all(|mut child| child.wait().unwrap().success()));
    assert_eq!(world.balance(1), before + 3_000_000);
    assert_eq!(world.asks("tx unfinished"), json!([]));
}

#[tokio::test]
async fn an_old_or_damaged_record_is_left_to_the_user() {
    let world = World::start();
    let (send, before) = (format!("account send {} 1unym", world.account(1)), world.balance(1));
    world.interrupt(&mut world.typed(0, &send)).await;
    let hash = world.asks("tx unfinished")[0]["transaction_hash"].as_str().unwrap().to_owned();
    let file = fs::read_dir(world.path(".nym/nym-cli/unfinished")).unwrap().next().unwrap().unwrap().path();
    let mut record: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
    fs::write(&file, "{").unwrap();
    world.types(0, &send, 9, "damaged");
    record["time"] = json!(0);
    fs::write(&file, record.to_string()).unwrap();
    world.types(0, &send, 6, &format!("already paid this in transaction {hash}"));
    assert_eq!(world.balance(1), before + 1);
    world.asks(&format!("tx forget {hash}"));
    world.types(0, &send, 6, "pass --again");
    world.asks(&format!("{send} --again"));
    assert_eq!(world.balance(1), before + 2);
}

#[tokio::test]
async fn records_survive_a_missing_home_and_stay_with_their_chain() {
    let (world, fresh) = (World::start(), World::start());
    let (line, before) = (format!("account send {} 1unym", world.account(1)), world.balance(1));
    let send = |chain: &World| {
        let mut command = chain.typed(0, &line);
        command.env("HOME", world.path("missing")).env("TMPDIR", world.folder.path());
        command
    };
    world.interrupt(&mut send(&world)).await;
    assert!(!answers(&mut send(&fresh), 0, "sent").contains("interrupted"));
    answers(&mut send(&world), 0, "it was not repeated");
    assert_eq!([world.balance(1), fresh.balance(1)], [before + 1; 2]);
    answers(send(&world).env("TMPDIR", world.path("missing")), 6, "pass --again");
    answers(send(&world).arg("--again").env("TMPDIR", world.path("missing")), 0, "no writable folder");
    answers(send(&world).env("NYM_CLI_FOLDER", world.path("words")), 9, "words");
    assert_eq!(world.balance(1), before + 2);
}
