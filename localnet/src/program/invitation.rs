//! What to type next, and the files that make it short and the same after every restart.

use std::io::ErrorKind;
use std::path::{self, Path, PathBuf};
use std::{env, fs};

use nix::errno::Errno;
use nix::sys::signal::kill;
use nix::unistd::Pid;
use nym_files::{failed, write_private};
use nym_program::quoted;
use nym_vpnc::{Home, Settings};

use crate::error::LocalnetError;
use crate::network::Localnet;
use crate::process::beside;

/// Below the user's home: the env file of a localnet that has no other lasting place for it.
const USUAL: &str = ".nym/localnet.env";
/// With a number, the first line of these files. Nobody has named them, so one that lacks it is not ours to replace.
const MARKER: &str = "# Test money only. For the localnet of process ";

/// Files for another terminal. They are removed when this is dropped.
pub struct Invitation {
    /// The env file that people are told of.
    pub env_file: PathBuf,
    /// What they may type.
    pub commands: Vec<String>,
    written: Vec<(PathBuf, String)>,
}

impl Invitation {
    /// Writes a script that gives a shell the programs, the network and the money of `user-1`.
    pub fn write(network: &Localnet) -> Result<Self, LocalnetError> {
        let own = network.env_file();
        let env_file = path::absolute(&own).map_err(failed("find", &own))?;
        let mut invitation = Self { env_file, commands: Vec::new(), written: Vec::new() };
        // A copy: this network's own processes must not read that of a later one. Without a free place it does without.
        if let (None, None, Some(home)) = (&network.setup.env_file, &network.setup.home, env::home_dir())
            && invitation.add(home.join(USUAL), &fs::read_to_string(&own).map_err(failed("read", &own))?).is_ok()
        {
            invitation.env_file = home.join(USUAL);
        }
        // Everybody knows the words: exported, they would sign on whichever network this shell turns to next.
        // Scripts expand no aliases, so `nym` is a function. The user's own alias would hide it.
        let mut script = format!(
            "export PATH={}:\"$PATH\"\nexport LOCALNET_ENV_FILE={}\n\
             unalias nym 2>/dev/null || true\n\
             nym() {{ MNEMONIC=\"${{MNEMONIC:-{}}}\" nym-cli -c \"$LOCALNET_ENV_FILE\" \"$@\"; }}\n\
             vpnc() {{ nym-vpnc -c \"$LOCALNET_ENV_FILE\" --folder {} \"$@\"; }}\n",
            quoted(&beside("")?),
            quoted(&invitation.env_file),
            network.accounts.users[0].mnemonic,
            quoted(&vpn_folder(network)?),
        );
        // A purchase waits for half of an epoch's length, which says nothing where the chain's clock jumps.
        if network.setup.warp {
            script += &format!("export {}=1\n", nym_ticketbooks::BUY_NOW);
        }
        if network.is_governed {
            script += &member_function(network);
        }
        for (name, value) in nym_network::parse_variables(&network.description()?.to_env_text(), "the localnet")? {
            script += &format!("export {name}={}\n", quoted(value.as_ref()));
        }
        let mut file = invitation.env_file.with_added_extension("sh");
        if !is_free(&file) {
            file.set_extension(format!("{}.sh", std::process::id()));
        }
        let has_signers = !network.signers.is_empty();
        let suggestions = [
            ("nym account balance", is_installed("nym-cli")),
            ("member 1 quorum propose price 60nym", network.is_governed && is_installed("nym-cli")),
            ("localnet client", has_signers),
            ("vpnc connect --wait", has_signers && is_installed("nym-vpnc")),
            // The VPN's proxy has the usual port.
            ("nym-client socks5 run --port 1081", has_signers && is_installed("nym-client")),
        ];
        invitation.commands = vec![format!("source {}", typed(&file))];
        invitation.commands.extend(suggestions.iter().filter(|(_, works)| *works).map(|&(command, _)| command.into()));
        invitation.add(file, &script)?;
        Ok(invitation)
    }

    fn add(&mut self, file: PathBuf, text: &str) -> Result<(), LocalnetError> {
        if !is_free(&file) {
            return Err(LocalnetError::Write { file, source: ErrorKind::AlreadyExists.into() });
        }
        let content = format!("{MARKER}{}\n{text}", std::process::id());
        write_private(&file, content.as_bytes())?;
        self.written.push((file, content));
        Ok(())
    }
}

impl Drop for Invitation {
    fn drop(&mut self) {
        for (file, content) in &self.written {
            // Another file may have taken the place.
            if fs::read_to_string(file).is_ok_and(|found| found == *content) {
                let _stays = fs::remove_file(file);
            }
        }
    }
}

/// The shell function `member N ARGUMENTS`, which is `nym-cli` with a signer's governance key.
fn member_function(network: &Localnet) -> String {
    let count = network.signers.len();
    let case = |number| format!("    {number}) words='{}' ;;\n", network.governance_key(number).mnemonic);
    let cases: String = (1..=count).map(case).collect();
    format!(
        "member() (\n    case ${{1:-}} in\n{cases}    \
         *) echo 'usage: member N COMMAND, with N from 1 to {count}' >&2; exit 2 ;;\n    esac\n    \
         shift; MNEMONIC=$words exec nym-cli -c \"$LOCALNET_ENV_FILE\" \"$@\"\n)\n"
    )
}

/// Whether a shell finds the program after sourcing the script.
fn is_installed(program: &str) -> bool {
    let path = env::var_os("PATH").unwrap_or_default();
    env::split_paths(&path).chain(beside("")).any(|folder| folder.join(program).is_file())
}

/// For `nym-vpnc`, which buys what it needs with the money of `user-1`. It goes with the network, as the worth of its tickets does.
fn vpn_folder(network: &Localnet) -> Result<PathBuf, LocalnetError> {
    let home = Home::open(&network.path("ticketbooks/vpnc"))?;
    let words = home.path(nym_vpnc::WORDS);
    if !words.exists() {
        write_private(&words, network.accounts.users[0].mnemonic.to_string().as_bytes())?;
        home.store(&Settings { auto_buy: true, ticket_bytes: network.setup.vpn_ticket_bytes, ..Settings::default() })?;
    }
    Ok(home.path(""))
}

/// Whether nothing is there, or only what a killed localnet has left.
fn is_free(file: &Path) -> bool {
    let Ok(text) = fs::read_to_string(file) else { return file.symlink_metadata().is_err() };
    let writer = text.lines().next().and_then(|line| line.strip_prefix(MARKER)?.parse().ok()).map(Pid::from_raw);
    // In a container every run has the same number.
    writer.is_some_and(|writer| writer == Pid::this() || kill(writer, None) == Err(Errno::ESRCH))
}

/// A path as a person would type it.
pub fn typed(path: &Path) -> String {
    let below_home = env::home_dir().and_then(|home| path.strip_prefix(home).ok());
    below_home.map_or_else(|| quoted(path), |rest| format!("~/{}", quoted(rest)))
}
