//! Variables that replace single values of an env file for one command: `NYXD=… nym-cli -c network.env …`.

use std::collections::BTreeMap;

use crate::network::{REQUIRED, read_variables};
use crate::{Network, NetworkChoice, NetworkError, variable as v};

/// Names that count where the one beside them is not set.
const OTHER_NAMES: [(&str, &str); 3] =
    [("NYXD_VALIDATOR", v::NYXD), (v::NYMD_VALIDATOR, v::NYXD), (v::API_VALIDATOR, v::NYM_API)];
/// What a file says besides of an endpoint, and is wrong once that is replaced.
const COMPANIONS: [(&str, &str); 3] = [(v::NYXD, v::NYXD_WS), (v::NYXD, v::NYXDS), (v::NYM_API, v::NYM_APIS)];
/// They count even where the file lacks them.
const OPTIONAL: [&str; 4] = [v::NYXD_WS, v::NYXDS, v::NYM_APIS, v::REWARDING_VALIDATOR_ADDRESS];
/// They say which chain may be signed for or believed, and so guard against a stray `NYXD`: only the file's count.
const GUARDS: [&str; 3] = [v::NYXD_CHAIN_ID, v::NETWORK_NAME, v::NYXD_TRUST_ANCHOR];

impl NetworkChoice {
    /// As [`NetworkChoice::resolve`], but variables win over an env file, and flags over both. With the network comes a
    /// sentence for the log, if variables differ from the file.
    ///
    /// An environment that carries `CONFIGURED` is a whole other description, perhaps of the live network: it replaces nothing.
    ///
    /// # Errors
    /// As [`NetworkChoice::resolve`].
    pub fn resolve_with_single_variables(
        &self,
        environment: &BTreeMap<String, String>,
    ) -> Result<(Network, Option<String>), NetworkError> {
        let (Some(path), None) = (&self.env_file, &self.network) else {
            return Ok((self.resolve(environment)?, None));
        };
        let (mut variables, file) = (read_variables(path)?, path.display());
        let given = given(environment, &variables);
        let differs = |name: &str| given.get(name).is_some_and(|(_, value)| variables.get(name) != Some(value));
        let stale: Vec<_> = COMPANIONS.iter().filter(|(name, _)| differs(name)).map(|(_, stale)| *stale).collect();
        let differing: Vec<_> = given.iter().filter(|(name, _)| differs(name)).map(|(_, (said, _))| *said).collect();
        // Names only: an endpoint's URL may hold a password.
        let names = differing.join(", ");
        let (source, note) = if differing.is_empty() {
            (file.to_string(), None)
        } else if environment.contains_key(v::CONFIGURED) {
            (
                file.to_string(),
                Some(format!("{file} wins over {names} of the environment: unset CONFIGURED to mix them")),
            )
        } else {
            variables.retain(|name, _| !stale.contains(&name.as_str()));
            variables.extend(given.into_iter().map(|(name, (_, value))| (name.to_owned(), value)));
            (
                format!("{file} with {names} of the environment"),
                Some(format!("the environment wins over {file}: {names}")),
            )
        };
        let mut network = Network::from_variables(variables, &source)?;
        self.overrides.apply(&mut network)?;
        Ok((network, note))
    }
}

/// What the environment says of a network, by the names in a file: the name that it was said under, and the value.
fn given<'a>(
    environment: &'a BTreeMap<String, String>,
    file: &BTreeMap<String, String>,
) -> BTreeMap<&'a str, (&'a str, String)> {
    let mut given = BTreeMap::new();
    for (said, value) in
        environment.iter().filter(|(said, value)| !value.is_empty() && !GUARDS.contains(&said.as_str()))
    {
        let said = said.as_str();
        if let Some((_, name)) = OTHER_NAMES.into_iter().find(|(other, _)| *other == said) {
            given.entry(name).or_insert((said, value.clone()));
        } else if REQUIRED.contains(&said) || OPTIONAL.contains(&said) || file.contains_key(said) {
            given.insert(said, (said, value.clone()));
        }
    }
    given
}
