//! The help of `nym-node` and `nym-api`: `-h` fits a screen, and long lists of flags have an example and groups.

use std::process::Command;

fn help(program: &str, command: &str, flag: &str) -> String {
    let output = localnet::command(program).unwrap().args([command, flag]).output().unwrap();
    assert!(output.status.success(), "{program} {command}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn flags(text: &str) -> Vec<&str> {
    let entries = text.lines().filter(|line| line.starts_with("  -") || line.starts_with("      --"));
    entries.filter_map(|line| line.split(' ').find(|word| word.starts_with("--"))).collect()
}

#[test]
fn short_help_fits_a_screen_and_long_help_has_groups() {
    let mut grouped = Vec::new();
    for program in ["nym-node", "nym-api"] {
        let overview = localnet::command(program).unwrap().arg("-h").output().unwrap().stdout;
        let overview = String::from_utf8(overview).unwrap();
        let commands = overview.split_once("Commands:\n").unwrap().1.lines().take_while(|line| !line.is_empty());
        for command in commands.filter_map(|line| line.split_whitespace().next()).filter(|name| *name != "help") {
            let (short, long) = (help(program, command, "-h"), help(program, command, "--help"));
            let rows: usize = short.lines().map(|line| line.chars().count().div_ceil(100).max(1)).sum();
            assert!(rows <= 42, "{rows} rows:\n{short}");
            if flags(&long).len() <= 12 {
                continue;
            }
            let ungrouped = long.split_once("\nOptions:\n").unwrap().1.lines();
            let ungrouped = Vec::from_iter(ungrouped.take_while(|line| line.is_empty() || line.starts_with(' ')));
            assert_eq!(flags(&ungrouped.join("\n")), ["--help"], "{program} {command}: these flags have no group");
            assert!(flags(&short).len() < flags(&long).len() && long.contains("[env: "), "{long}");

            // A flag that the command lacks is an error before `--help` is reached.
            let example = short.split("\n\n").nth(1).and_then(|text| text.strip_prefix("Example")).expect(&short);
            let script = format!("{program}() {{ \"$0\" \"$@\"; }}\n{} --help", example.split_once('\n').unwrap().1);
            let file = localnet::command(program).unwrap().get_program().to_owned();
            let parsed = Command::new("bash").args(["-c", &script]).arg(file).env_clear().output().unwrap();
            assert_eq!(String::from_utf8_lossy(&parsed.stdout), long, "{script}: {parsed:?}");
            grouped.push(format!("{program} {command} {}", flags(&short)[1]));
        }
    }
    for expected in ["nym-node run --init-only", "nym-api init --folder", "nym-api run --folder"] {
        assert!(grouped.iter().any(|found| found == expected), "{expected} is not among {grouped:?}");
    }
}
