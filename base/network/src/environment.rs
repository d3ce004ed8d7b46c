//! A network in the variables of this process, where programs written for the published SDK keep it
//! (`docs/protocol/clients-and-exit.md §0.1`).

use std::env;
use std::ffi::OsString;

use crate::{Network, NetworkChoice, NetworkError, parse_variables};

impl Network {
    /// The network that the variables of this process describe.
    ///
    /// # Errors
    /// [`NetworkError::NotChosen`] without `CONFIGURED`; descriptions that are incomplete or wrong.
    pub fn from_process_env() -> Result<Self, NetworkError> {
        let text = |value: OsString| value.into_string().ok();
        let variables = env::vars_os().filter_map(|(name, value)| Some((text(name)?, text(value)?)));
        NetworkChoice::default().resolve(&variables.collect())
    }

    /// Makes it the network of this process. All variables that describe a network are replaced, so that two networks are never
    /// mixed; [`Self::other_variables`] are set where the process has none of the name.
    ///
    /// Call it first in `main`: C code that reads the environment in another thread meanwhile, as name resolution does, may crash.
    ///
    /// # Errors
    /// Values that no env file can hold; nothing is set then.
    pub fn export_to_env(&self) -> Result<(), NetworkError> {
        for (name, value) in parse_variables(&self.to_env_text(), "the network's description")? {
            let is_kept = self.other_variables.contains_key(&name) && env::var_os(&name).is_some();
            if !is_kept && !value.contains('\0') {
                #[allow(unsafe_code, reason = "the published `setup_env` is a safe function that sets variables")]
                // SAFETY: Rust's own readers take the lock that this takes. Readers in C are the caller's to rule out, see above.
                unsafe {
                    env::set_var(name, value);
                }
            }
        }
        Ok(())
    }
}
