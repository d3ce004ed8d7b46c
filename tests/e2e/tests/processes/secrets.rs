//! No program prints or serves a secret, wherever it was given. The options and variables come from the programs' own help.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use futures::{StreamExt, stream};
use localnet::{Setup, beside, command, free_port};
use serde_json::Value;

use crate::processes::network::eventually;

/// Its checksum is wrong, so no program starts with it.
const MNEMONIC: &str =
    "zebra walnut kangaroo giraffe ostrich lobster raccoon squirrel tornado volcano umbrella pudding";
const KEY: &str = "k3yOfTheProvider";
/// An account without coins, so that `nym-cli` gets as far as the chain, and sends nothing.
const EMPTY_ACCOUNT: &str = "legal winner thank year wave sausage worth useful legal winner thank yellow";
/// Nothing can be created here, not even by root.
const NOWHERE: &str = "/proc";
const RUNS_AT_ONCE: usize = 4;

/// Each program, the options that keep it from starting or touching this machine, and a command that uses its global options.
const PROGRAMS: [(&str, &[[&str; 2]], &str); 9] = [
    ("nym-cli", &[], "account balance"),
    ("nym-api", &[], "config check"),
    ("nym-node", &[], "run --init-only"),
    ("nym-client", &[], "socks5 run --port 0"),
    ("nym-credential-proxy", &[["--folder", "none"]], "voucher --books 1"),
    ("nym-vpnc", &[["--folder", "none"]], "connect --wait"),
    ("nym-vpnd", &[["--mode", "proxy"], ["--folder", "none"], ["--socket", "none"]], ""),
    ("nyxlet", &[["--mnemonic", "word"], ["--rpc", "127.0.0.1:0"]], ""),
    ("localnet", &[["--json", "none"]], ""),
];

#[derive(Clone, Debug)]
struct Run {
    program: &'static str,
    words: Vec<String>,
    variables: Vec<(String, String)>,
}

/// An option that takes a value.
struct Entry {
    text: String,
    flag: String,
    variable: Option<String>,
}

impl Run {
    /// What it prints. The result of a command that succeeds is left out, since it may be asked to contain the value.
    async fn output(&self) -> String {
        let mut run = tokio::process::Command::new("/usr/bin/timeout");
        run.args(["--signal=KILL", "10"]).arg(beside(self.program).unwrap()).args(&self.words);
        run.env_clear().env("HOME", NOWHERE).env("RUST_LOG", "debug").envs(self.variables.clone());
        let output = run.current_dir(NOWHERE).stdin(Stdio::null()).output().await.unwrap();
        let is_result = output.status.success() && !self.words.iter().any(|word| word == "--help");
        String::from_utf8_lossy(&[if is_result { Vec::new() } else { output.stdout }, output.stderr].concat()).into()
    }
}

fn has_secret(text: &str) -> bool {
    let text = text.to_lowercase();
    let words = Vec::from_iter(text.split(|sign: char| !sign.is_alphabetic()).filter(|word| word.len() > 4));
    let marked = Vec::from_iter(MNEMONIC.split(' '));
    text.contains(&KEY.to_lowercase()) || words.windows(2).any(|pair| marked.windows(2).any(|known| known == pair))
}

fn split(line: &str) -> Vec<String> {
    line.split_whitespace().map(str::to_owned).collect()
}

fn entries(help: &str) -> Vec<Entry> {
    let lines = Vec::from_iter(help.lines());
    let is_first = |line: &str| line.starts_with("  -") || line.starts_with("      --");
    let entry = |lines: &[&str]| {
        let head = split(lines[0]);
        let at = head.iter().position(|word| word.starts_with("--")).filter(|_| is_first(lines[0]))?;
        head.get(at + 1).filter(|value| value.starts_with(['<', '[']))?;
        let text = split(&lines.join(" ")).join(" ");
        let variable = text.split_once("[env: ").and_then(|(_, rest)| rest.split([']', '=', ',', ' ']).next());
        Some(Entry { variable: variable.map(str::to_owned), flag: head[at].clone(), text })
    };
    lines.chunk_by(|_, next| !is_first(next) && (next.is_empty() || next.starts_with(' '))).filter_map(entry).collect()
}

/// The arguments in a command's usage, each with whether it is a value. Of alternatives it takes the first.
fn usage(help: &str) -> Vec<(String, bool)> {
    let line = help.lines().find(|line| line.starts_with("Usage: ")).unwrap();
    let mut arguments = Vec::new();
    for word in line.split(' ').filter(|word| word.starts_with(['-', '<', '[']) && !word.contains("OPTIONS")) {
        let first = word.split('|').next().unwrap().trim_matches(['<', '>', '[', ']', '.']);
        arguments.push(match first {
            "COMMAND" => continue,
            flag if flag.starts_with('-') => (flag.to_owned(), false),
            name if name.contains("HOST") => ("no host".to_owned(), true),
            _ => ("1".to_owned(), true),
        });
        if word.contains('|') {
            break;
        }
    }
    arguments
}

/// A run for each secret in each argument, option and variable. Options that several commands share are tried once.
async fn runs(base: &Run, guards: &[[&str; 2]], usual: &str, provider: &str) -> Vec<Run> {
    let url = format!("http://me:{KEY}@{provider}/v2/{KEY}?key={KEY}");
    let secrets = [MNEMONIC.to_owned(), url, format!("wss://me:{KEY}#@{provider}/{KEY}"), format!("{provider}/{KEY}")];
    let mut runs = Vec::new();
    let mut seen = BTreeSet::new();
    let mut commands = vec![Vec::<String>::new()];
    while let Some(path) = commands.pop() {
        let mut asking = Run { words: [path.clone(), split("--help")].concat(), ..base.clone() };
        let help = asking.output().await;
        let listed = help.split_once("\nCommands:\n").map_or("", |(_, rest)| rest).lines();
        let listed = listed.take_while(|line| !line.is_empty()).filter(|line| !line.starts_with("   "));
        let names = listed.filter_map(|line| line.split_whitespace().next()).filter(|name| *name != "help");
        commands.extend(names.map(|name| [path.clone(), split(name)].concat()));

        // The guard of the option that is being tried would override it.
        let run = |tried: &str, words: Vec<String>| {
            let guards = guards.iter().filter(|[flag, _]| *flag != tried).flatten().map(|word| (*word).to_owned());
            Run { words: guards.chain(base.words.clone()).chain(words).collect(), ..base.clone() }
        };
        let usage = usage(&help);
        let required = Vec::from_iter(usage.iter().map(|(word, _)| word.clone()));
        for at in (0..usage.len()).filter(|at| usage[*at].1) {
            for secret in &secrets[..2] {
                let mut words = required.clone();
                words[at].clone_from(secret);
                runs.push(run("", [path.clone(), words].concat()));
            }
        }
        let line = if path.is_empty() { split(usual) } else { [path.clone(), required].concat() };
        for Entry { text, flag, variable } in entries(&help) {
            asking.variables.extend(variable.clone().map(|name| (name, secrets[1].clone())));
            let forms = if text.contains("URL>") { secrets.len() } else { 2 };
            if !seen.insert(text) {
                continue;
            }
            for secret in &secrets[..forms] {
                let option = vec![flag.clone(), secret.clone()];
                let words = if path.is_empty() { [option, line.clone()] } else { [line.clone(), option] };
                let mut given = run(&flag, words.concat());
                if flag == "--config-env-file" {
                    given.words.retain(|word| !base.words.contains(word));
                }
                runs.push(given);
                if let Some(name) = &variable {
                    let mut set = run(&flag, line.clone());
                    set.variables.push((name.clone(), secret.clone()));
                    runs.push(set);
                }
            }
        }
        if path.len() < 2 {
            runs.push(run("", [line, vec![MNEMONIC.to_owned()]].concat()));
            runs.push(asking);
        }
    }
    runs
}

/// Passes every request on to the chain, whatever its path and password.
async fn provider(chain: url::Url) -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    let client = reqwest::Client::new();
    let forward = move |body: String| {
        let request = client.post(chain.clone()).body(body);
        async move { request.send().await.unwrap().text().await.unwrap() }
    };
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(axum::routing::post(forward))).into_future());
    address
}

/// What a server prints and logs on the network in `folder`, and its answers on all routes that take no parameter.
async fn served(program: &str, init: &str, address: &str, ready: &str, folder: &Path) -> Vec<(String, String)> {
    let typed = |line: &str| -> Command {
        let mut typed = command(program).unwrap();
        typed.args(line.split(' ')).env("RUST_LOG", "trace").current_dir(folder);
        typed
    };
    let printed = |line: String| {
        let output = typed(&line).output().unwrap();
        (line, String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
    };
    let mut texts = vec![printed(format!("-c own.env {init} --folder {program}"))];
    let log = folder.join(format!("{program}.log"));
    let mut server = typed(&format!("-c own.env run --folder {program} --until-stdin-ends"));
    server.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(fs::File::create(&log).unwrap());
    let mut server = server.spawn().unwrap();
    let get = async |route: &str| reqwest::get(format!("http://{address}{route}")).await;
    eventually(program, async || get(ready).await.is_ok_and(|answer| answer.status().is_success())).await;

    let document: Value = serde_json::from_slice(&typed("openapi").output().unwrap().stdout).unwrap();
    let paths = document["paths"].as_object().unwrap().iter();
    let routes = paths.filter(|(route, methods)| !route.contains('{') && methods.get("get").is_some());
    for route in routes.map(|(route, _)| route.as_str()).chain(["/", "/metrics", "/explorer/explorer.json"]) {
        texts.push((route.to_owned(), get(route).await.unwrap().text().await.unwrap()));
    }
    texts.push(printed(format!("doctor --folder {program}")));
    assert!(server.wait().unwrap().success());
    texts.push((format!("the log of {program}"), fs::read_to_string(log).unwrap()));
    assert!(texts.len() > 15 && texts.iter().any(|(route, _)| route == ready), "{program} has too few routes");
    texts
}

#[tokio::test(flavor = "multi_thread")]
async fn no_program_prints_or_serves_a_secret() {
    assert!(nym_files::mnemonic(MNEMONIC).is_err() && has_secret(MNEMONIC) && has_secret(KEY));
    let network = localnet::mixing(Setup { signers: 1, nodes: Some(5), ..Setup::default() }).await.unwrap();
    let folder = tempfile::tempdir().unwrap();
    let described = nym_network::Network::read_env_file(&network.env_file()).unwrap();
    let provider = provider(described.nyxd_url().unwrap().clone()).await;
    let others = described.to_env_text();
    let others =
        Vec::from_iter(others.lines().filter(|line| !line.starts_with("NYXD") || line.starts_with("NYXD_CHAIN")));
    let own =
        format!("NYXD=http://{provider}/v2/{KEY}\nNYXDS=[\"http://me:{KEY}@{provider}/\"]\n{}\n", others.join("\n"));
    let env_file = folder.path().join("own.env");
    fs::write(&env_file, own).unwrap();

    let [api, metrics, node] = [(); 3].map(|()| format!("127.0.0.1:{}", free_port().unwrap()));
    let api_init = format!("init --enable-history --bind-address {api} --metrics-address {metrics}");
    let node_init = format!(
        "run --init-only --local --public-ips 127.0.0.1 --http-bind-address {node} --mixnet-bind-address 127.0.0.1:0 \
         --entry-bind-address 127.0.0.1:0"
    );
    let mut texts = served("nym-api", &api_init, &api, "/v1/network/details", folder.path()).await;
    assert!(texts.iter().any(|(route, text)| route == "/v1/network/details" && text.contains(&provider)));
    texts.extend(served("nym-node", &node_init, &node, "/api/v1/health", folder.path()).await);

    for (program, guards, usual) in PROGRAMS {
        let mut base = Run { program, words: Vec::new(), variables: Vec::new() };
        if program == "nym-cli" {
            base.words = vec!["-c".to_owned(), env_file.display().to_string()];
            base.variables.push(("MNEMONIC".to_owned(), EMPTY_ACCOUNT.to_owned()));
        }
        let runs = runs(&base, guards, usual, &provider).await;
        let outputs = stream::iter(runs).map(async |run| (format!("{run:?}"), run.output().await));
        let outputs: Vec<_> = outputs.buffer_unordered(RUNS_AT_ONCE).collect().await;
        let concealed = outputs.iter().filter(|(_, text)| text.contains("[a mnemonic, not shown]")).count();
        let least = if program == "nym-cli" { 100 } else { 3 };
        assert!(concealed >= least, "{program} met the mnemonic in only {concealed} of {} runs", outputs.len());
        texts.extend(outputs);
    }
    let leak =
        |(place, text): &(String, String)| Some(format!("{place}: {}", text.lines().find(|line| has_secret(line))?));
    assert_eq!(Vec::from_iter(texts.iter().filter_map(leak)).join("\n"), "");
    network.discard().await.unwrap();
}
