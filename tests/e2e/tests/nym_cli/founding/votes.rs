//! What voters are told about a migration's code, about a change of members, and about how proposals have ended.

use nym_governance::founding::CONTRACTS;

use super::*;

const STRANGER: u32 = 5;
/// The governance key of the member that joins.
const NEW_KEY: u32 = 7;

impl Founders {
    /// A release in which these contracts have other code than in the installed one.
    fn next_release(&self, folder: &str, is_changed: fn(&str) -> bool) {
        fs::create_dir(self.path(folder)).unwrap();
        for contract in &CONTRACTS {
            let mut code = fs::read(self.path("target/contracts").join(contract.file)).unwrap();
            if is_changed(contract.name) {
                code.extend(b"\0\x02\x01x");
            }
            fs::write(self.path(folder).join(contract.file), code).unwrap();
        }
    }

    fn in_100_columns(&self, line: &str) -> String {
        let mut command = nym_cli(&format!("-c network.env {line}").split(' ').collect::<Vec<_>>());
        let shown = text(&command.current_dir(self.0.path()).env("COLUMNS", "100").output().unwrap().stdout);
        assert!(shown.lines().all(|line| line.chars().count() <= 100), "{shown}");
        shown.split_whitespace().collect::<Vec<_>>().join(" ")
    }
}

#[tokio::test]
async fn one_proposal_migrates_a_release_and_a_new_member_does_not_strand_it() {
    let founders = Founders::with_delay("2h");
    let chain = founders.start_chain();
    founders.on_chain(DEPLOYER, "network deploy", 0, "in block");
    founders.on_chain(COLD[0], "quorum propose migrate", 6, "all contracts run this release's code already");
    founders.on_chain(COLD[0], "quorum propose migrate --code-id 1", 2, "needs the name of one contract");

    // No way to say yes to other code works without the option, and the refusal costs no upload.
    founders.next_release("next", |_| true);
    let other = "other code than the installed release's, in: mixnet, vesting, monitors,";
    founders.on_chain(COLD[0], "quorum propose migrate --contracts next", 9, other);
    founders.on_chain(COLD[0], "quorum propose migrate --contracts next --force", 0, "uploaded as code 10:");
    let multisig = Network::read_env_file(&founders.path("network.env")).unwrap().details.contracts;
    let multisig = multisig.multisig_contract_address.unwrap();
    let raw = format!(r#"cosmwasm execute {multisig} {{"vote":{{"proposal_id":2,"vote":"yes"}}}}"#);
    for line in ["quorum vote 2 yes", "quorum vote 2 yes --generate-only", &raw] {
        founders.on_chain(COLD[1], line, 9, other);
    }
    founders.on_chain(COLD[1], "quorum vote 2 no --dry-run", 0, "which DIFFERS from target/contracts");
    for line in ["quorum show 2", "status", "quorum proposals --pending"] {
        assert_eq!(founders.on_chain(STRANGER, line, 0, "").matches("which DIFFERS").count(), 9, "{line}");
    }
    let [uploader, proposer, third] = [COLD[0], SIGNERS[0], SIGNERS[2]].map(|index| founders.address(index));
    founders.on_chain(STRANGER, "quorum show 2", 0, &format!("{uploader} is the governance key of {proposer}\n"));
    founders.on_chain(STRANGER, "quorum show 2", 0, ": localnet rehearse 2 -c network.env\n");

    fs::remove_file(founders.path("target/contracts")).unwrap();
    founders.on_chain(COLD[1], "quorum vote 2 yes", 9, "NOT COMPARED because target/contracts/");
    fs::rename(founders.path("next"), founders.path("target/contracts")).unwrap();
    founders.on_chain(COLD[1], "quorum vote 2 yes", 0, "code 18, the same as in target/contracts");

    let remedy = format!("it needs 1 more yes, which {third} can give until 2");
    let blocks = format!(
        "this blocks proposal 2, which has passed, unless that is executed first. It would have 2 yes of 4, 3 needed: {remedy}"
    );
    let addition = format!("add-member {} --governance-key {}", founders.address(6), founders.address(NEW_KEY));
    let execute = founders.pass(&addition, &blocks);
    assert_eq!(founders.on_chain(STRANGER, "quorum show 3", 0, &blocks).matches("this blocks").count(), 1);
    founders.on_chain(STRANGER, &execute, 0, &blocks);
    chain.chain().warp(Moment::By(Duration::from_secs(7200))).await.unwrap();
    chain.chain().mine(720, None).await.unwrap();
    founders.on_chain(STRANGER, "quorum execute 2", 6, &remedy);
    let shown = founders.on_chain(STRANGER, "quorum show 2", 0, &remedy);
    assert!(shown.contains("votes: 2 yes of 4, 3 needed\n") && !shown.contains("can be executed"), "{shown}");
    assert!(founders.on_chain(COLD[2], "status", 0, &remedy).contains("a vote is owed on proposal 2"));
    founders.on_chain(NEW_KEY, "status", 0, "none is owed");
    founders.on_chain(COLD[2], "quorum vote 2 yes", 0, "can be executed");
    founders.on_chain(STRANGER, "quorum execute 2", 0, "proposal 2 is executed");
    founders.on_chain(STRANGER, "network code", 0, "same     dkg       code 18");

    founders.next_release("later", |name| name == "names");
    let made = founders.on_chain(COLD[0], "quorum propose migrate --contracts later --force", 0, "proposal 4");
    assert!(made.matches("replace its code").count() == 1 && made.contains("names: replace"), "{made}");
    for key in [COLD[1], COLD[2], NEW_KEY] {
        founders.on_chain(key, "quorum vote 4 no", 0, "");
    }
    founders.on_chain(COLD[0], "quorum propose price 60nym --description cheaper", 0, "proposal 5");
    founders.on_chain(COLD[0], "quorum propose parameters --staking-supply 90000000nym", 0, "proposal 6");
    let pending = founders.in_100_columns("quorum proposals");
    for words in ["becomes 60 nym (now 75 nym)", "(staking supply: 90000000 nym)", "votes: 1 yes of 4, 3 needed"] {
        assert!(pending.contains(words), "{words}: {pending}");
    }
    let execute = founders.pass("cancel 5", "");
    founders.on_chain(COLD[2], "quorum vote 7 yes", 0, "");
    founders.on_chain(STRANGER, &execute, 0, "");
    chain.chain().warp(Moment::By(Duration::from_secs(8 * 86_400))).await.unwrap();
    let listed = founders.in_100_columns("quorum proposals");
    for row in ["6 expired mixnet: ", "5 cancelled ecash: ", "4 rejected names: ", "3 executed group: ", "1 executed "]
    {
        assert!(listed.contains(row), "{row}: {listed}");
    }
    assert!(founders.in_100_columns("quorum show 5").contains(": cancelled ecash: "));
}
