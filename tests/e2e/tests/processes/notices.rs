//! A pending proposal is the first thing that every program shows, however many payouts follow it.

use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Duration;

use cosmwasm_std::{Binary, WasmMsg, wasm_execute};
use cw3::{Status, Vote};
use localnet::{Localnet, Process, Setup, beside, command, free_port};
use nym_api::Config;
use nym_ecash::TicketType::V1MixnetEntry;
use nym_governance::{Governance, ProposalState};
use nyxd_client::execute_contract;
use serde_json::{Value, json};

use crate::processes::network::eventually;
use crate::processes::operators::assert_report;

const HOUR: Duration = Duration::from_secs(3600);
const PAYOUTS_PER_TRANSACTION: u64 = 25;
/// Markup, a forged line, and characters that XML forbids.
const DESCRIPTION: &str = "Routine upkeep <b>only</b> ]]> &amp;\nok forged \0\u{1b}[2J\u{ffff}";
const READ_FEED: &str = r#"
import feedparser, json, sys
feed = feedparser.parse(sys.argv[1])
assert (feed.status, feed.version, feed.bozo) == (200, "atom10", False), feed
print(json.dumps({"subtitle": feed.feed.subtitle, "entries": [
    {"id": entry.id, "title": entry.title, "type": entry.content[0].type, "text": entry.content[0].value, "year": entry.updated_parsed[0]}
    for entry in feed.entries]}))
"#;

#[tokio::test(flavor = "multi_thread")]
async fn a_passed_migration_comes_first_everywhere_after_50_payouts() {
    a_passed_migration_comes_first_everywhere(50).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_passed_migration_comes_first_everywhere_after_500_payouts() {
    a_passed_migration_comes_first_everywhere(500).await;
}

async fn a_passed_migration_comes_first_everywhere(payouts: u64) {
    let mut network = governed_network(Setup::default(), 72 * HOUR).await;
    let (light, heavy) = (network.governance_key(1), network.governance_key(2));
    let server = Server::start(&network, "server", None).await;
    eventually("a complete list", async || server.metrics().await.contains("nym_api_pending_proposals_complete 1"))
        .await;
    let empty = server.feed();
    assert!(empty["entries"] == json!([]) && text(&empty["subtitle"]).starts_with("No proposal"), "{empty}");
    assert!(!server.fires("ProposalReachesStakes").await && !server.fires("ProposalsUnread").await);
    assert_report(&doctor(&network.signers[0].home), 0, &[("ok       proposals", "none is pending")]);

    // A reader is told when the proposal opens, and again when it passes.
    let mixnet = network.mixnet.address().clone();
    let new_code_id = network.queries().contract_info(&mixnet).await.unwrap().code_id;
    let migration = WasmMsg::Migrate { contract_addr: mixnet.to_string(), new_code_id, msg: Binary::from(b"{}") };
    let proposer = network.quorum_of(&light).multisig;
    let (id, _) = proposer.propose_governance(DESCRIPTION.to_owned(), vec![migration.into()]).await.unwrap();
    let series = |state: &str| {
        format!(
            r#"nym_api_pending_proposal{{proposal="proposal {id}",reaches_stakes="true",state="{state}",voters="quorum"}} 1"#
        )
    };
    eventually("the open proposal", async || server.metrics().await.contains(&series("open"))).await;
    let open = server.feed()["entries"][0].clone();
    network.quorum_of(&heavy).multisig.vote(id, Vote::Yes).await.unwrap();
    eventually("the passed proposal", async || server.metrics().await.contains(&series("passed"))).await;
    let passed = server.feed()["entries"][0].clone();
    assert!(open["id"] != passed["id"] && open["title"] != passed["title"], "{open} {passed}");

    // This signer starts after the payouts, and so cannot have remembered the migration.
    assert!(network.signer(2).stop().await);
    request_payouts(&network, id + 1, payouts).await;
    network.signer(2).start().await.unwrap();
    let pause = words(&cli(&network, "quorum propose pause-payouts 1d -o json", Some(&heavy)));
    let pause_id = network.quorum.multisig.last_governance_proposal().await.unwrap().unwrap();
    assert_eq!(pause_id, id + payouts + 1, "{pause}");

    let is_migration = |line: &str| {
        let line = line.to_lowercase();
        [&format!("proposal {id} has passed"), "stakes", "mixnet", "code"].iter().all(|word| line.contains(word))
            && !line.contains("routine")
    };
    let assert_first = |output: &[u8]| {
        let said = String::from_utf8_lossy(output);
        assert!(said.lines().next().is_some_and(is_migration), "{said}");
    };
    let delegator = &network.accounts.delegators[0];
    let listed = String::from_utf8(cli(&network, "quorum proposals", None).stdout).unwrap();
    let first = listed.lines().find(|line| line.contains(|character: char| character.is_ascii_digit())).unwrap();
    let mut first_numbers = first.split(|character: char| !character.is_ascii_digit()).filter(|part| !part.is_empty());
    assert!(first_numbers.next() == Some(&id.to_string()) && first.contains("passed"), "{listed}");
    assert_first(&cli(&network, &format!("status {}", delegator.address), None).stdout);
    assert_first(&cli(&network, "mixnet delegators list", Some(delegator)).stderr);
    assert_first(&cli(&network, "network check", None).stdout);
    let signer_report = doctor(&network.signers[1].home);
    assert_first(&signer_report.stdout);
    assert_report(&signer_report, 0, &[("ok       balance", " nym")]);
    assert!(!words(&signer_report).contains("unym"), "{}", words(&signer_report));
    assert_first(&node(&network, "doctor").stdout);

    let signer = Server { url: network.signers[1].url().to_string(), ..Server::at(&network.signers[1].home) };
    for server in [&server, &signer] {
        let has_both = |metrics: String| metrics.contains(&series("passed")) && metrics.contains("stakes=\"false\"");
        eventually("both proposals", async || has_both(server.metrics().await)).await;
        assert!(!server.metrics().await.contains(&series("open")) && server.fires("ProposalReachesStakes").await);
        let feed = server.feed();
        assert!(feed["entries"][0] == passed && feed["entries"].as_array().unwrap().len() == 2, "{feed}");
    }
    assert!(is_migration(text(&passed["title"])) && passed["type"] == "text/plain", "{passed}");
    let quoted = "own words, unverified: Routine upkeep <b>only</b> ]]> &amp;\\nok forged \\u{0}\\u{1b}[2J\u{fffd}";
    assert!(text(&passed["text"]).ends_with(quoted), "{passed}");

    // An executed proposal leaves the list, and its pause is shown.
    proposer.execute_proposal(pause_id).await.unwrap();
    eventually("the pause's execution", async || !server.metrics().await.contains("stakes=\"false\"")).await;
    for report in [cli(&network, "network check", None), doctor(&server.folder), node(&network, "doctor")] {
        assert_first(&report.stdout);
        assert!(words(&report).lines().nth(1).unwrap().contains("payouts are paused until"), "{}", words(&report));
    }

    // A check that fails has its JSON too, and names the signer that is missing.
    network.signer(1).kill().await;
    let failed = run(cli_command(&network).args(["network", "check", "-o", "json"]));
    let findings: Vec<Value> = serde_json::from_slice(&failed.stdout).unwrap();
    assert!(failed.status.code() == Some(11) && is_migration(text(&findings[0]["detail"])), "{failed:?}");
    let (account, url) = (&network.signers[0].account.address, network.signers[0].url());
    let signers = findings.iter().find(|finding| finding["check"] == "signers").unwrap();
    let missing = text(&signers["detail"]).split_once(&format!("{account} (127.0.0.1")).map(|(_, rest)| rest);
    assert!(missing.is_some_and(|rest| rest.contains(&format!(" at {url} does not answer"))), "{signers}");

    // Without the chain, nothing looks like an empty list.
    let closed = format!("http://{}/", TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap());
    let blind = Server::start(&network, "blind", Some(&closed)).await;
    eventually("a feed", async || blind.get(&blind.feed_url()).await.is_some()).await;
    assert!(text(&blind.feed()["entries"][0]["title"]).contains("incomplete") && blind.fires("ProposalsUnread").await);
    assert_report(&doctor(&blind.folder), 1, &[("unknown  proposals", "depends on `rpc`")]);
    let unread = words(&run(cli_command(&network).args(["network", "check", "--nyxd-url", &closed])));
    assert!(unread.lines().any(|line| line.starts_with("warning  proposals")), "{unread}");
    for server in [server, blind] {
        server.process.unwrap().kill().await;
    }
    network.discard().await.unwrap();
}

/// `NYM_RELEASE_BUILD` names a folder with the last release's `contracts`. Without it, the earlier multisig is this one with other
/// names for the queries that the release lacks.
#[tokio::test(flavor = "multi_thread")]
async fn a_multisig_without_the_list_is_shown_pays_and_is_migrated_by_these_programs() {
    const FILE: &str = "cw3_flex_multisig.wasm";
    let (built, folder) = (Setup::default().contracts, tempfile::tempdir().unwrap());
    for file in std::fs::read_dir(&built).unwrap().map(Result::unwrap).filter(|file| file.path().is_file()) {
        std::fs::copy(file.path(), folder.path().join(file.file_name())).unwrap();
    }
    let current = std::fs::read(built.join(FILE)).unwrap();
    let mut earlier = current.clone();
    for name in ["pending_proposals", "proposal_details"] {
        for start in (0..current.len()).filter(|start| current[*start..].starts_with(name.as_bytes())) {
            earlier[start] = b'x';
        }
    }
    if let Some(release) = std::env::var_os("NYM_RELEASE_BUILD") {
        earlier = std::fs::read(Path::new(&release).join("contracts").join(FILE)).unwrap();
    }
    std::fs::write(folder.path().join(FILE), earlier).unwrap();
    let network = governed_network(Setup { contracts: folder.path().to_owned(), ..Setup::default() }, 2 * HOUR).await;
    let multisig = &network.quorum.multisig;
    assert!(multisig.pending_proposals(None, false).await.unwrap_err().is_unknown_message());

    let (light, heavy) = (network.governance_key(1), network.governance_key(2));
    let (code, _) = network.client(&light).upload(&current, "").await.unwrap();
    let propose = async |change: &str| {
        cli(&network, &format!("quorum propose {change}"), Some(&light));
        multisig.last_governance_proposal().await.unwrap().unwrap()
    };
    let id = propose(&format!("migrate multisig --code-id {code}")).await;
    let withdrawn = propose("price 50nym").await;
    let cancellation = propose(&format!("cancel {withdrawn}")).await;
    cli(&network, &format!("quorum vote {cancellation} yes"), Some(&heavy));
    cli(&network, &format!("quorum execute {cancellation}"), Some(&heavy));

    let signer = Server { url: network.signers[1].url().to_string(), ..Server::at(&network.signers[1].home) };
    let user = network.user(&network.accounts.users[0], "buyer").await.unwrap();
    let is_shown_and_pays = async |state: &str, gateway: usize| {
        let series = format!(r#"{{proposal="proposal {id}",reaches_stakes="true",state="{state}",voters="quorum"}} 1"#);
        let is_listed = |metrics: String| metrics.contains(&series) && metrics.contains("proposals_complete 1");
        eventually("the signer's list", async || is_listed(signer.metrics().await)).await;
        assert!(text(&signer.feed()["entries"][0]["title"]).starts_with(&format!("proposal {id} ")));
        let notice = words(&cli(&network, "mixnet delegators list", Some(&network.accounts.delegators[0])));
        assert!(notice.contains(&format!("warning: proposal {id} ")) && !notice.contains("not all"), "{notice}");
        assert!(words(&cli(&network, &format!("quorum show {id}"), None)).contains(&format!(": {state}")));

        let payee = &network.accounts.operators[gateway];
        let mut provider = network.provider(payee).unwrap();
        user.buy(V1MixnetEntry).await.unwrap();
        provider.take(user.pay(V1MixnetEntry, &provider.key()).await.unwrap()).await.unwrap().unwrap();
        let (_, before) = provider.redeem().await.unwrap();
        let balance = async || network.queries().balance(&payee.address, "unym").await.unwrap().amount.u128();
        eventually("the payout", async || balance().await > before).await;
    };
    is_shown_and_pays("open", 0).await;
    cli(&network, &format!("quorum vote {id} yes"), Some(&heavy));
    is_shown_and_pays("passed", 1).await;
    network.skip_delay(id).await.unwrap();
    is_shown_and_pays("passed", 2).await;

    // What was derived from the storage is what the contract then answers.
    let open = propose("price 60nym").await;
    let described = nym_network::Network::read_env_file(&network.env_file()).unwrap();
    let governance = Governance::new(network.queries().clone(), &described).unwrap();
    let read =
        async || futures::try_join!(governance.details(open, true), governance.details(withdrawn, true)).unwrap();
    let before = read().await;
    assert_eq!((before.0.state, before.1.state), (ProposalState::Open, ProposalState::Cancelled));
    cli(&network, &format!("quorum execute {id}"), Some(&light));
    assert_eq!(read().await, before);
    assert_eq!(multisig.pending_proposals(None, true).await.unwrap().proposals, [before.0]);
    eventually("the end of the notice", async || !signer.metrics().await.contains("stakes=\"true\"")).await;
    network.discard().await.unwrap();
}

/// The second of its two members decides alone, so that one transaction can hold many payouts.
async fn governed_network(setup: Setup, delay: Duration) -> Localnet {
    let setup =
        Setup { nodes: Some(5), signers: 2, epoch: Some(HOUR), processes: true, nodes_in_process: true, ..setup };
    let network = Localnet::start(setup).await.unwrap();
    localnet::next_epoch(&network).await.unwrap();
    network.hand_over(delay).await.unwrap();
    let change =
        json!({"update_members": {"add": [{"addr": network.signers[1].account.address, "weight": 5}], "remove": []}});
    let change = wasm_execute(network.quorum.group.address().to_string(), &change, vec![]).unwrap();
    let [first, second] = [1, 2].map(|number| network.quorum_of(&network.governance_key(number)).multisig);
    let (id, _) = first.propose_governance("Weights".to_owned(), vec![change.into()]).await.unwrap();
    second.vote(id, Vote::Yes).await.unwrap();
    second.execute_proposal(id).await.unwrap();
    let created = node(&network, "run --init-only --local --public-ips 127.0.0.1");
    assert!(created.status.success(), "{created:?}");
    network
}

/// An account has one undecided request at a time, so the member votes on each of its own before it makes the next.
async fn request_payouts(network: &Localnet, first_id: u64, count: u64) {
    let (member, payee) = (&network.signers[1].account, &network.accounts.operators[0].address);
    let (ecash, multisig) = (network.quorum_of(&network.accounts.users[0]).ecash, &network.quorum.multisig);
    let buyer = bs58::encode(network.signers[0].identity()).into_string();
    ecash.deposit(&buyer, ecash.default_deposit().await.unwrap()).await.unwrap();
    let payout = |id: u64| {
        let commitment = bs58::encode(id.to_be_bytes().repeat(4)).into_string();
        let request =
            json!({"request_payout_to": {"commitment_bs58": commitment, "number_of_tickets": 1, "payee": payee}});
        [(ecash.address(), request), (multisig.address(), json!({"vote": {"proposal_id": id, "vote": "no"}}))]
            .map(|(contract, message)| execute_contract(&member.address, contract, &message, &[]).unwrap())
    };
    for start in (first_id..first_id + count).step_by(PAYOUTS_PER_TRANSACTION.try_into().unwrap()) {
        let messages = (start..start + PAYOUTS_PER_TRANSACTION).flat_map(payout).collect();
        network.client(member).execute_messages(messages, "payouts").await.unwrap();
    }
    assert_eq!(multisig.proposal(first_id + count - 1).await.unwrap().status, Status::Rejected);
}

/// A nym-api, as a feed reader and Prometheus see it.
struct Server {
    url: String,
    metrics_url: String,
    folder: PathBuf,
    process: Option<Process>,
}

impl Server {
    /// One without an account.
    async fn start(network: &Localnet, name: &str, rpc: Option<&str>) -> Self {
        let folder = network.path(name);
        let [http, metrics] = [(); 2].map(|()| format!("127.0.0.1:{}", free_port().unwrap()));
        let mut init = command("nym-api").unwrap();
        init.arg("-c").arg(network.env_file()).args(["init", "--folder"]).arg(&folder);
        init.args(["--bind-address", &http, "--metrics-address", &metrics]);
        let created = run(init.args(rpc.map_or(vec!["--chain-time"], |url| vec!["--nyxd-validator", url])));
        assert!(created.status.success(), "{created:?}");
        let file = folder.join("config/config.toml");
        let mut config = Config::load(&file).unwrap();
        config.ecash_signer.debug.quorum_polling_rate = Duration::from_millis(200);
        config.store(&file).unwrap();
        let arguments = ["run", "--folder", folder.to_str().unwrap()];
        let process = Process::start(&beside("nym-api").unwrap(), &arguments, &folder.with_extension("log")).unwrap();
        let server = Self { process: Some(process), ..Self::at(&folder) };
        eventually("its metrics", async || server.get(&server.metrics_url).await.is_some()).await;
        server
    }

    fn at(folder: &Path) -> Self {
        let base = Config::load(&folder.join("config/config.toml")).unwrap().base;
        let metrics_url = format!("http://{}/metrics", base.metrics_address.unwrap_or(base.bind_address));
        Self { url: format!("http://{}/", base.bind_address), metrics_url, folder: folder.to_owned(), process: None }
    }

    async fn get(&self, url: &str) -> Option<String> {
        reqwest::Client::new()
            .get(url)
            .bearer_auth("localnet")
            .send()
            .await
            .ok()?
            .error_for_status()
            .ok()?
            .text()
            .await
            .ok()
    }

    async fn metrics(&self) -> String {
        self.get(&self.metrics_url).await.unwrap()
    }

    fn feed_url(&self) -> String {
        format!("{}v1/governance/feed.atom", self.url)
    }

    /// As Python's feedparser reads it.
    fn feed(&self) -> Value {
        let read = run(Command::new("/usr/bin/python3").args(["-c", READ_FEED, &self.feed_url()]).env("no_proxy", "*"));
        assert!(read.status.success(), "{}", words(&read));
        serde_json::from_slice(&read.stdout).unwrap()
    }

    /// Whether promtool fires this alert of the shipped rules, once the present values have lasted for 20 minutes.
    async fn fires(&self, alert: &str) -> bool {
        let metrics = self.metrics().await;
        let samples = metrics.lines().filter(|line| line.starts_with("nym_api_pending_proposal"));
        let samples = samples.map(|line| line.rsplit_once(' ').unwrap());
        let series =
            Vec::from_iter(samples.map(|(name, value)| json!({"series": name, "values": format!("{value}x20")})));
        let firing = format!(r#"count(ALERTS{{alertname="{alert}", alertstate="firing"}}) or vector(0)"#);
        let has_count = |count: u8| {
            let expected =
                json!({"expr": firing, "eval_time": "20m", "exp_samples": [{"labels": "{}", "value": count}]});
            let rules = concat!(env!("CARGO_MANIFEST_DIR"), "/../../deploy/prometheus/nym-api.rules.yml");
            let test = json!({"interval": "1m", "input_series": series, "promql_expr_test": [expected]});
            let file = self.folder.with_extension("test.yml");
            std::fs::write(&file, json!({"rule_files": [rules], "tests": [test]}).to_string()).unwrap();
            run(Command::new("promtool").args(["test", "rules"]).arg(file)).status.success()
        };
        [1, 0].into_iter().find(|count| has_count(*count)).expect("promtool finds one alert or none") == 1
    }
}

fn cli_command(network: &Localnet) -> Command {
    let mut cli = command("nym-cli").unwrap();
    cli.arg("-c").arg(network.env_file()).env("HOME", network.path("home"));
    // There it finds the contracts that it compares a migration with.
    cli.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."));
    cli
}

/// A command that succeeds.
#[track_caller]
fn cli(network: &Localnet, line: &str, account: Option<&localnet::Account>) -> Output {
    let mnemonic = account.map(|account| ("MNEMONIC", account.mnemonic.to_string()));
    let output = run(cli_command(network).args(line.split(' ')).envs(mnemonic));
    assert!(output.status.success(), "{line}: {}", words(&output));
    output
}

fn node(network: &Localnet, line: &str) -> Output {
    let mut node = command("nym-node").unwrap();
    run(node.arg("-c").arg(network.env_file()).args(line.split(' ')).arg("--folder").arg(network.path("patient")))
}

fn doctor(folder: &Path) -> Output {
    run(command("nym-api").unwrap().args(["doctor", "--folder"]).arg(folder))
}

fn run(command: &mut Command) -> Output {
    command.output().unwrap_or_else(|error| panic!("cannot run {:?}: {error}", command.get_program()))
}

fn words(output: &Output) -> String {
    String::from_utf8_lossy(&[output.stdout.as_slice(), &output.stderr].concat()).into_owned()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}
