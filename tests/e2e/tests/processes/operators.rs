//! What an operator types: `nym-api init`, `config`, `doctor`, `dkg status --watch`.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Output, Stdio};

use bip39::Mnemonic;
use cw4::Member;
use localnet::{Process, Setup, beside, command, free_port};
use nym_api::{Config, Secret};
use serde_json::Value;
use test_support::process::KilledOnDrop;

use crate::processes::network::{Processes, eventually};
use crate::processes::user::{TYPE, ticket_of};

fn nym_api(arguments: &[&str]) -> Output {
    command("nym-api").unwrap().args(arguments).output().unwrap()
}

fn words(output: &Output) -> String {
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

#[test]
fn a_signer_is_set_up_and_its_secrets_stay_hidden() {
    let folder = tempfile::tempdir().unwrap();
    let home = folder.path().join("one");
    let home = home.to_str().unwrap();
    let mnemonic = Mnemonic::from_entropy(&[7; 32]).unwrap().to_string();
    let first_word = mnemonic.split(' ').next().unwrap();
    let init = |more: &[&str]| {
        let arguments = ["init", "--folder", home, "--id", "one", "--enable-zk-nym"];
        let mut init = command("nym-api").unwrap();
        init.args(arguments).args(more).env("NYMAPI_MNEMONIC_ARG", &mnemonic);
        init.output().unwrap()
    };
    let lacking = init(&[]);
    assert!(!lacking.status.success() && words(&lacking).contains("announce_address"), "{}", words(&lacking));
    let made = init(&["--announce-address", "https://signer.example/"]);
    assert!(made.status.success() && words(&made).contains("identity "), "{}", words(&made));
    let config = folder.path().join("one/config/config.toml");
    assert_eq!(fs::metadata(&config).unwrap().permissions().mode() & 0o777, 0o600);
    let again = init(&["--announce-address", "https://other.example/"]);
    assert!(!again.status.success() && words(&again).contains("exists already"), "{}", words(&again));

    let shown = nym_api(&["config", "show", "--folder", home]);
    assert!(shown.status.success() && words(&shown).contains("https://signer.example/"), "{}", words(&shown));
    assert!(!words(&shown).contains(first_word), "the mnemonic is shown");
    assert!(nym_api(&["config", "check", "--folder", home]).status.success());

    let (backup, elsewhere) = (folder.path().join("backup"), folder.path().join("elsewhere"));
    let (backup, elsewhere) = (backup.to_str().unwrap(), elsewhere.to_str().unwrap());
    let copied = nym_api(&["backup", backup, "--folder", home]);
    assert!(copied.status.success(), "{}", words(&copied));
    assert!(!nym_api(&["backup", backup, "--folder", home]).status.success(), "a backup is never overwritten");
    let restored = nym_api(&["restore", backup, "--folder", elsewhere]);
    assert!(restored.status.success(), "{}", words(&restored));
    let identity = |home: &str| words(&nym_api(&["identity", "show", "--folder", home]));
    assert!(words(&made).contains(identity(home).trim()) && identity(elsewhere) == identity(home));
    for run in [&copied, &restored] {
        assert!(
            words(run).contains("has no key share") && !words(run).contains("has no identity key"),
            "{}",
            words(run)
        );
    }
    fs::remove_file(format!("{backup}/data/private_identity.pem")).unwrap();
    let third = folder.path().join("third");
    let refused = nym_api(&["restore", backup, "--folder", third.to_str().unwrap()]);
    assert!(!refused.status.success() && words(&refused).contains("is not a backup"), "{}", words(&refused));
    // A client's folder has the same file names.
    fs::copy(format!("{home}/data/private_identity.pem"), format!("{backup}/data/private_identity.pem")).unwrap();
    fs::write(format!("{backup}/config/config.toml"), "[core.client]\nid = \"client\"\n").unwrap();
    let refused = nym_api(&["restore", backup, "--folder", third.to_str().unwrap()]);
    assert!(!refused.status.success() && words(&refused).contains("is not a backup"), "{}", words(&refused));
    assert!(!third.exists());

    fs::write(&config, "[base]\nmnemonic = \"secret words\" x\n").unwrap();
    let broken = nym_api(&["config", "check", "--folder", home]);
    assert!(!broken.status.success() && !words(&broken).contains("secret words"), "{}", words(&broken));
}

/// As `docs/nym-api.md` has it, and with the slips that people make.
#[test]
fn a_signer_is_installed_without_its_words_and_every_slip_is_named() {
    let folder = tempfile::tempdir().unwrap();
    let network = nym_network::Network::local("http://127.0.0.1:1", "http://127.0.0.1:2/").unwrap();
    network.write_env_file(&folder.path().join("network.env")).unwrap();
    let types = |line: &str, code: i32, expected: &str| {
        let output = command("nym-api").unwrap().args(line.split(' ')).current_dir(&folder).output().unwrap();
        let said = words(&output);
        assert!(output.status.code() == Some(code) && said.contains(expected), "{line}: {}: {said}", output.status);
        said
    };
    types("run --folder one", 9, "error: one/config/config.toml does not exist: select your signer");
    types("epoch --verify 1", 3, "error: no network specified: pass its env file with --config-env-file");
    types("epoch --verify 1 -o json", 3, r#""exit_code":3"#);
    types("config --help", 0, "Show or check");
    for named in ["/health", "/metrics", "RUST_LOG"] {
        types("run --help", 0, named);
    }

    let init = "-c network.env init --folder one --enable-zk-nym --nyxd-validator http://localhost:26657";
    types(&format!("{init} --announce-address signer.example:8000"), 2, "begins with http:// or https://");
    types(&format!("{init} --announce-address https://signer.example/ -o json"), 0, r#""identity":"#);
    let file = folder.path().join("one/config/config.toml");
    let config = Config::load(&file).unwrap();
    assert!(!config.base.local_validator_is_presumed);
    assert_eq!(nym_api::node::connect(&config, &network).unwrap().config().rpc_url.as_str(), "http://localhost:26657/");
    types("run --folder one", 9, "error: a signer needs an account");

    let mnemonic = Mnemonic::from_entropy(&[7; 32]).unwrap().to_string();
    let complete = fs::read_to_string(&file).unwrap().replace("mnemonic = \"\"", &format!("mnemonic = {mnemonic:?}"));
    for (right, wrong, code, expected) in [
        ("bind_address", "bind_adress", 9, "there is no key base.bind_adress: write base.bind_address"),
        ("0.0.0.0:8000", "8000", 9, "invalid socket address syntax (line "),
        (&mnemonic, "a b c", 4, "3 words"),
    ] {
        fs::write(&file, complete.replace(right, wrong)).unwrap();
        for line in ["config check --folder one", "run --folder one"] {
            let said = types(line, code, expected);
            assert!(
                said.starts_with("error: ") && said.matches(expected).count() == 1 && !said.contains("init"),
                "{said}"
            );
        }
    }
    fs::write(&file, complete.replace("[base]\n", "[base]\nlisten = 8000\n")).unwrap();
    types("config check --folder one", 0, "line 2: base.listen has no effect");
    fs::write(&file, &complete).unwrap();
    assert_eq!(types("config check --folder one", 0, ""), "the configuration is complete\n");

    // Both refuse before they connect.
    let public = nym_network::Network::local("https://rpc.example/", "http://127.0.0.1:2/").unwrap();
    public.write_env_file(&folder.path().join("public.env")).unwrap();
    types("-c public.env config check --folder one", 0, "complete");
    fs::write(&file, complete.replace("http://localhost:26657/", "")).unwrap();
    for command in ["config check", "run"] {
        types(&format!("-c public.env {command} --folder one"), 9, "a signer does not start on the network's RPC");
    }
    fs::write(&file, complete).unwrap();

    // The network is remembered, and a check-up changes nothing.
    let identity = &config.base.storage_paths.private_identity_key_file;
    fs::remove_file(identity).unwrap();
    types("doctor --folder one", 4, "private_identity.pem is missing: restore it");
    assert!(!identity.exists());
    let mut exported = command("nym-api").unwrap();
    exported.args(["doctor", "--folder", "one"]).env("CONFIGURED", "true").current_dir(&folder);
    assert_eq!(exported.output().unwrap().status.code(), Some(4), "the environment's network is not read");
}

/// A signer's account gets new words, and the signer another machine; shares and records go with it.
#[tokio::test(flavor = "multi_thread")]
async fn a_signer_moves_to_another_account_and_another_machine() {
    let mut network = Processes::with_keys(2).await;
    let [payer, heir] = [0, 1].map(|number| network.accounts.users[number].clone());
    let member = Member { addr: heir.address.to_string(), weight: 1 };
    network.group_admin().update_members(vec![member], &[]).await.unwrap();
    let env_file = network.env_file();
    let (old, new, backup) = (network.signers[1].home.clone(), network.path("new machine"), network.path("backup"));
    let run = |arguments: &[&str], folder: &Path| {
        let network = ["--config-env-file", env_file.to_str().unwrap()];
        let done = nym_api(&[&network[..], arguments, &["--folder", folder.to_str().unwrap()]].concat());
        assert!(done.status.success(), "{arguments:?}: {}", words(&done));
    };
    // Again, as after an answer that got lost.
    for _ in 0..2 {
        run(&["transfer", "--to", heir.address.as_ref()], &old);
    }
    run(&["backup", backup.to_str().unwrap()], &old);
    assert!(network.signer(2).stop().await);
    // The log stays behind.
    network.nobody_panicked();
    run(&["restore", backup.to_str().unwrap()], &new);
    let file = new.join("config/config.toml");
    let mut config = Config::load(&file).unwrap();
    config.base.mnemonic = Some(Secret::new(heir.mnemonic.to_string()));
    config.store(&file).unwrap();
    let left = std::mem::replace(&mut network.signer(2).account, heir.clone());
    network.signer(2).home = new;
    network.group_admin().update_members(vec![], &[left.address]).await.unwrap();
    network.start_signers().await.unwrap();
    eventually("service by the heir", async || network.signers[1].serves_with(0).await).await;
    let user = network.user(&payer, "user").await.unwrap();
    user.buy(TYPE).await.unwrap();
    assert_eq!(network.accepts(&ticket_of(&user).await, "n1provider").await, 2);

    // Its identity may have been read on the old machine.
    let home = network.signers[1].home.clone();
    run(&["identity", "replace"], &home);
    assert!(network.signer(2).stop().await);
    network.start_signers().await.unwrap();
    let shown = words(&nym_api(&["identity", "show", "--folder", home.to_str().unwrap()]));
    let registered = network.quorum.dkg.registered_dealer(&heir.address, None).await.unwrap().unwrap();
    assert_eq!(registered.ed25519_identity, shown.trim());

    network.dkg_admin().trigger_resharing().await.unwrap();
    network.await_keys(1).await;
    let shares = network.shares(1).await;
    assert!(shares.iter().any(|share| share.verified && share.owner.as_str() == heir.address.as_ref()), "{shares:?}");

    // `doctor` tests the address on the chain, and looks for the share that the chain lists.
    eventually("service with the new key", async || network.signers[0].serves_with(1).await).await;
    let (file, url) = (network.signers[0].home.join("config/config.toml"), network.signers[0].url().clone());
    let mut config = Config::load(&file).unwrap();
    config.ecash_signer.announce_address = Some(url.join("moved/").unwrap());
    config.store(&file).unwrap();
    fs::remove_file(&config.ecash_signer.storage_paths.ecash_key_path).unwrap();
    let examined = doctor(&network, 1);
    let said = words(&examined);
    for (verdict, detail) in [
        ("ok       process", "it runs"),
        ("ok       rpc in use", "the running signer uses"),
        ("ok       address", format!("this process answers at {url}").as_str()),
        ("warning  settings", &format!("the chain has {url}")),
        ("FAILED   share", "coconut.pem is missing"),
    ] {
        assert!(said.lines().any(|line| line.starts_with(verdict) && line.contains(detail)), "{said}");
    }
    assert_eq!(examined.status.code(), Some(1));
    network.nobody_panicked();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_doctor_names_missing_signers_a_ceremony_and_an_rpc_node_that_hangs() {
    let mut network = Processes::with_keys(3).await;
    let [second, third] = [1, 2].map(|index| network.signers[index].url().to_string());
    assert_report(&doctor(&network, 1), 0, &[("ok       signers", "3 of 3"), ("ok       ceremony", "no key")]);

    // The registration stays open, because the third is away.
    network.signer(3).kill().await;
    network.dkg_admin().trigger_resharing().await.unwrap();
    let account = network.signers[0].account.address.clone();
    eventually("its registration", async || network.quorum.dkg.dealer(&account).await.unwrap().details.is_some()).await;
    let lines = [("warning  signers", third.as_str()), ("warning  ceremony", "keep this signer running until")];
    assert_report(&doctor(&network, 1), 0, &lines);
    let config = Config::load(&network.signers[0].home.join("config/config.toml")).unwrap();
    fs::remove_dir_all(config.dkg_folder().join("epoch-1")).unwrap();
    assert_report(&doctor(&network, 1), 1, &[("FAILED   ceremony", "cannot receive a share")]);

    network.signer(2).kill().await;
    let mut proxy = command("nym-credential-proxy").unwrap();
    proxy.args(["doctor", "--bind-address", "127.0.0.1:1", "--folder"]).arg(network.path("proxy"));
    proxy.arg("-c").arg(network.env_file()).stdout(Stdio::piped());
    proxy.env("NYM_CREDENTIAL_PROXY_MNEMONIC", network.accounts.users[1].mnemonic.to_string());
    for (output, line) in [(doctor(&network, 1), "FAILED   signers"), (proxy.output().unwrap(), "BAD   signers")] {
        assert_report(&output, 1, &[(line, "no ticketbook can be issued"), (line, &second), (line, &third)]);
    }
    let gateway = |line: &str| {
        let mut node = command("nym-node").unwrap();
        node.arg("-c").arg(network.env_file()).args(line.split(' ')).arg("--folder").arg(network.path("gateway"));
        node.output().unwrap()
    };
    assert!(gateway("run --init-only --local --mode entry-gateway --public-ips 127.0.0.1").status.success());
    assert_report(
        &gateway("doctor"),
        1,
        &[("warning  signers", "no ticketbook can be issued"), ("warning  signers", &third)],
    );
    let is_logged = |line: &str| line.contains("cannot issue") && line.contains(&second) && line.contains(&third);
    let log = network.signers[0].log();
    eventually("the log's error", async || fs::read_to_string(&log).unwrap().lines().any(is_logged)).await;

    network.chain.process().pause();
    let proxy = proxy.spawn().unwrap();
    let skipped = "skipped, because it depends on `rpc`";
    let lines = [("ok       disk", ""), ("FAILED   rpc", "does not answer"), ("unknown  share", skipped)];
    assert_report(&doctor(&network, 1), 1, &lines);
    assert_report(
        &proxy.wait_with_output().unwrap(),
        1,
        &[("BAD   rpc", "does not answer"), ("?     wallet", skipped)],
    );
    network.chain.process().resume();
}

/// Asserts the exit code, the verdict, and lines that begin and go on like this.
#[track_caller]
pub fn assert_report(output: &Output, code: i32, lines: &[(&str, &str)]) {
    let said = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(code), "{}", words(output));
    let verdict = said.lines().last().unwrap();
    assert!(verdict.starts_with("verdict: ") && verdict.contains("not healthy") == (code == 1), "{said}");
    for (start, detail) in lines {
        assert!(said.lines().any(|line| line.starts_with(start) && line.contains(detail)), "{start} {detail}:\n{said}");
    }
}

/// The check-up of a signer before a ceremony.
pub fn doctor(network: &Processes, index: usize) -> Output {
    let home = network.signers[index - 1].home.to_str().unwrap();
    nym_api(&["doctor", "--folder", home])
}

#[tokio::test(flavor = "multi_thread")]
async fn the_doctor_checks_a_history_server_without_an_account() {
    let network = localnet::mixing(Setup { signers: 1, nodes: Some(5), ..Setup::default() }).await.unwrap();
    let [env, folder] = [network.env_file(), network.path("history")].map(|path| path.display().to_string());
    let [http, metrics] = [(); 2].map(|()| format!("127.0.0.1:{}", free_port().unwrap()));
    let init = ["-c", &env, "init", "--folder", &folder, "--bind-address", &http, "--metrics-address", &metrics];
    assert!(nym_api(&[&init[..], &["--enable-history", "--chain-time"]].concat()).status.success());
    let doctor = || nym_api(&["doctor", "--folder", &folder]);
    assert_report(&doctor(), 1, &[("FAILED   process", "not running"), ("unknown  history", "depends on `process`")]);

    let server =
        Process::start(&beside("nym-api").unwrap(), &["run", "--folder", &folder], &network.path("log")).unwrap();
    eventually("a whole history", async || words(&doctor()).contains("ok       history")).await;
    let output = doctor();
    assert_report(&output, 0, &[("ok       rpc in use", "the running server"), ("ok       clock", "")]);
    assert!(["membership", "share"].iter().all(|name| !words(&output).contains(name)), "{}", words(&output));
    server.kill().await;
    network.discard().await.unwrap();
}

/// `dkg status --watch`, as long as it is watched.
pub struct Watch {
    _program: KilledOnDrop,
    phases: Box<dyn Iterator<Item = String> + Send>,
    first: String,
}

impl Watch {
    /// Returns once the first status is shown.
    pub fn start(network: &Processes) -> Self {
        let home = network.signers[0].home.to_str().unwrap();
        let arguments = ["dkg", "status", "--watch", "-o", "json"];
        let mut watch = command("nym-api").unwrap();
        watch.args(arguments).args(["--folder", home]).stdout(Stdio::piped());
        let mut program = watch.stderr(Stdio::null()).spawn().unwrap();
        let lines = BufReader::new(program.stdout.take().unwrap()).lines().map_while(Result::ok);
        let statuses = lines.filter_map(|line| serde_json::from_str::<Value>(&line).ok());
        let mut phases = statuses.map(|status| status["phase"].as_str().unwrap().to_owned());
        let first = phases.next().expect("it shows a status before it ends");
        Self { _program: KilledOnDrop(program), phases: Box::new(phases), first }
    }

    /// The phases that it shows until the ceremony is over. How many those are depends on how busy the machine is.
    pub fn phases(mut self) -> BTreeSet<String> {
        let mut seen = BTreeSet::from([self.first.clone()]);
        for phase in self.phases.by_ref() {
            let over = phase.starts_with("in progress");
            seen.insert(phase);
            if over {
                break;
            }
        }
        seen
    }
}
