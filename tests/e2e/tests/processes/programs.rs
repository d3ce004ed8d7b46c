//! All programs behave alike (`docs/programs.md`).

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::process::Command;

use localnet::{beside, command};
use serde_json::Value;

/// Every program, a mistake that it finds after it has read its arguments, and the exit code of that.
const MISTAKES: [(&str, &str, i32); 9] = [
    ("nym-cli", "block current-height", 3),
    ("nym-api", "config check --folder /dev/null/signer", 9),
    ("nym-node", "run --init-only --folder node -c missing.env", 3),
    ("nym-client", "socks5 run --port 0", 3),
    ("nym-credential-proxy", "voucher --books 1 --folder /dev/null/proxy", 9),
    ("nym-vpnc", "connect --wait", 3),
    ("nym-vpnd", "--mode proxy --folder /dev/null/daemon", 9),
    ("nyxlet", "--rpc 127.0.0.1:0 --mnemonic word", 4),
    ("localnet", "--json /dev/null/report.json", 9),
];

/// Standard output and standard error of a line that ends with this code.
fn types(rust_log: &str, program: &str, line: &str, code: i32) -> [String; 2] {
    let (home, mut command) = (tempfile::tempdir().unwrap(), command(program).unwrap());
    command.args(line.split(' ')).env("RUST_LOG", rust_log).env("HOME", home.path()).current_dir(home.path());
    // No program may mind a variable that is not UTF-8.
    command.env("UNRELATED", OsStr::from_bytes(b"\xff"));
    let output = command.output().unwrap();
    let said = [output.stdout, output.stderr].map(|text| String::from_utf8(text).unwrap());
    assert_eq!(output.status.code(), Some(code), "{program} {line}: {said:?}");
    said
}

#[test]
fn errors_are_a_line_or_an_object_on_standard_error() {
    for (program, mistake, code) in MISTAKES {
        let [result, error] = types("", program, mistake, code);
        assert!(result.is_empty() && error.lines().count() == 1, "{program}: {result}{error}");
        for option in ["-o", "--output"] {
            let [result, object] = types("", program, &format!("{mistake} {option} json"), code);
            let object: Value = serde_json::from_str(&object).unwrap();
            assert_eq!(format!("error: {}\n", object["error"].as_str().unwrap()), error);
            assert!(result.is_empty() && object["exit_code"] == code, "{program}: {result}{object}");
        }
        assert!(types("", program, "--nonsense", 2)[1].starts_with("error: "), "{program}");
    }
}

#[test]
fn logs_are_asked_for_alike_and_have_no_colour_in_files() {
    for (program, mistake, code) in MISTAKES {
        for (variable, option, is_loud) in
            [("debug", "", true), ("off", " --log debug", true), ("debug", " --log warn", false)]
        {
            let [result, log] = types(variable, program, &format!("{mistake}{option}"), code);
            assert_eq!(log.contains("logging started"), is_loud, "RUST_LOG={variable} {program}{option}: {log}");
            assert!(result.is_empty() && !log.contains('\x1b'), "{program}: {result}{log}");
        }
        assert!(types("", program, "--log verbose", 2)[1].contains("debug or trace"), "{program}");
    }
}

#[test]
fn a_signer_looks_for_its_network_among_variables_that_are_not_utf8() {
    assert!(types("", "nym-api", "dkg status", 3)[1].contains("network"));
}

#[test]
fn global_options_stand_under_their_heading() {
    for (program, mistake, _) in MISTAKES {
        let [help, _] = types("", program, &format!("{mistake} --help"), 0);
        let (own, global) = help.split_once("\nGlobal options:\n").unwrap();
        assert!(own.contains("\nOptions:\n"), "{help}");
        assert!(["-o, --output", "--log", "RUST_LOG"].iter().all(|word| global.contains(word)), "{help}");
    }
}

#[test]
fn versions_name_the_commit() {
    // `scripts/lint` checks how the build finds it.
    let commit = nym_program::COMMIT;
    for (program, ..) in MISTAKES {
        let expected = format!("{program} {} ({commit})\n", env!("CARGO_PKG_VERSION"));
        assert_eq!(types("", program, "-V", 0)[0], expected);
        assert!(types("", program, "--version", 0)[0].starts_with(&expected), "{program}");
    }
}

#[test]
fn an_option_that_a_command_does_not_use_is_named() {
    for (program, line, code) in [
        ("nym-api", "build-info", 0),
        ("nym-node", "build-info", 0),
        ("nym-client", "socks5 build-info", 0),
        ("nym-credential-proxy", "voucher --books 1 --folder /dev/null/proxy", 9),
    ] {
        let [_, warnings] = types("", program, &format!("{line} -c missing.env"), code);
        assert!(warnings.contains("not use --config-env-file"), "{program}: {warnings}");
    }
    // An alias names the network for every command of nym-cli.
    let [_, warnings] = types("", "nym-cli", "generate-fig -c missing.env --dry-run", 0);
    assert_eq!(warnings, "warning: this command did not use --dry-run\n");
}

#[test]
fn shells_complete_options() {
    for (program, mistake, _) in MISTAKES {
        for (shell, words) in [("zsh", format!("compdef _{program}")), ("fish", format!("complete -c {program}"))] {
            assert!(types("", program, &format!("completions {shell}"), 0)[0].contains(&words), "{program} {shell}");
        }
        // What bash does when the tab key is pressed after a command and `--ou`.
        let commands = mistake.split("--").next().unwrap();
        let tab = format!(
            r#"PATH=$(dirname "$0"):$PATH; source <({program} completions bash)
            COMP_WORDS=({program} {commands} --ou); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1))
            $(complete -p {program} | sed 's/.*-F //')
            echo "${{COMPREPLY[@]}}""#
        );
        let offered = Command::new("bash").args(["-c", &tab]).arg(beside(program).unwrap()).output().unwrap();
        assert_eq!(offered.stdout, b"--output\n", "{program}: {offered:?}");
    }
}
