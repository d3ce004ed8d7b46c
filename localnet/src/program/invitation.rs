//! What to type next, and the files that make it short and the same after every restart.

use std::{
    env, fs,
    path::{self, Path, PathBuf},
};

use nym_keyfiles::{failed, write_private};
use nym_program::quoted;

use crate::{error::LocalnetError, network::Network, process::beside};

/// Below the user's home: the env file of the latest localnet that has no other lasting place for it.
const LATEST: &str = ".nym/localnet.env";

/// Files for another terminal. They are removed when this is dropped.
pub struct Invitation {
    /// The env file that people are told of.
    pub env_file: PathBuf,
    /// What they may type.
    pub commands: Vec<String>,
    written: Vec<(PathBuf, Vec<u8>)>,
}

impl Invitation {
    /// Writes a script that gives a shell the programs, the network and the money of `user-1`.
    pub fn write(network: &Network) -> Result<Self, LocalnetError> {
        let own = network.env_file();
        let env_file = path::absolute(&own).map_err(failed("find", &own))?;
        let mut invitation = Self { env_file, commands: Vec::new(), written: Vec::new() };
        // A copy: this network's own processes must not read that of a later one. Who has no home does without.
        if let (None, None, Some(home)) = (&network.setup.env_file, &network.setup.home, env::home_dir())
            && invitation.add(home.join(LATEST), fs::read(&own).map_err(failed("read", &own))?).is_ok()
        {
            invitation.env_file = home.join(LATEST);
        }
        let script = format!(
            "# For the localnet of process {}. Test money only.\n\
             export PATH={}:\"$PATH\"\nexport LOCALNET_ENV_FILE={}\nexport MNEMONIC='{}'\n\
             alias nym='nym-cli -c \"$LOCALNET_ENV_FILE\"'\n",
            std::process::id(),
            quoted(&beside("")?),
            quoted(&invitation.env_file),
            network.accounts.users[0].mnemonic,
        );
        let file = invitation.env_file.with_added_extension("sh");
        invitation.commands = vec![format!("source {}", typed(&file)), "nym account balance".to_owned()];
        invitation.commands.extend((!network.signers.is_empty()).then(|| "localnet client".to_owned()));
        invitation.add(file, script.into_bytes())?;
        Ok(invitation)
    }

    fn add(&mut self, file: PathBuf, content: Vec<u8>) -> Result<(), LocalnetError> {
        write_private(&file, &content)?;
        self.written.push((file, content));
        Ok(())
    }
}

impl Drop for Invitation {
    fn drop(&mut self) {
        for (file, content) in &self.written {
            // A later localnet may have taken the place.
            if fs::read(file).is_ok_and(|found| found == *content) {
                let _stays = fs::remove_file(file);
            }
        }
    }
}

/// A path as a person would type it.
pub fn typed(path: &Path) -> String {
    let below_home = env::home_dir().and_then(|home| path.strip_prefix(home).ok());
    below_home.map_or_else(|| quoted(path), |rest| format!("~/{}", quoted(rest)))
}
