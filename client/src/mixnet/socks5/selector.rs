//! Which exit a SOCKS client uses.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use nym_topology::StakeShare;
use tokio::time::Instant;

use crate::mixnet::exits::ExitDirectory;
use crate::mixnet::{ExitKind, MixnetClient, Recipient};
use crate::{ClientCoreError, Error, Result};

/// How long an exit that has fallen silent is not drawn for a port.
const SILENCE_PENALTY: Duration = Duration::from_secs(600);

/// The network requesters that a client may use. As text it is `any`, countries like `CH,IS`, or an address.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum NetworkRequesterSelector {
    /// All that the client's network lists.
    #[default]
    Any,
    /// Those whose operators say that they stand in one of these countries.
    InCountries(Vec<String>),
    /// This one, listed or not.
    Exact(Box<Recipient>),
}

/// The exits that are left to a client.
pub(super) struct Candidates {
    selector: NetworkRequesterSelector,
    directory: Option<ExitDirectory>,
    /// Those that have fallen silent and when, the latest last.
    silent: Vec<(Recipient, Instant)>,
}

/// Why no other exit is used for a port that the client's own does not allow.
#[derive(Debug, thiserror::Error)]
pub(super) enum PortError {
    #[error("the exit does not allow port {port}, and no other usable exit does: name one with --provider ADDRESS")]
    NoExit { port: u16 },
    #[error("the exit does not allow port {port}, and no other can be chosen: {source}")]
    Refused { port: u16, source: Box<Error> },
    #[error(
        "the exit does not allow port {port}, and those that do hold only {percent}% of the exits' stake. The client changes \
         its exit only for a third, so that a website cannot choose the exit. If you need this port, name an exit that \
         allows it, which then sees all your connections: --provider {exit}"
    )]
    TooLittleStake { port: u16, percent: u128, exit: Recipient },
    #[error(
        "the exit does not allow port {port}, and the client uses too many exits already. If you need this port, name an \
         exit that allows it: --provider {exit}"
    )]
    TooManyExits { port: u16, exit: Recipient },
}

impl NetworkRequesterSelector {
    /// See [`Self::Any`].
    pub fn any() -> Self {
        Self::Any
    }

    /// See [`Self::InCountries`].
    ///
    /// # Errors
    /// No country, or one that is neither an ISO 3166 code nor an English name.
    pub fn in_countries(countries: impl IntoIterator<Item = impl AsRef<str>>) -> Result<Self> {
        let code = |text: &str| {
            let unknown = |error| Error::new_unsupported(format!("{}: {error}", nym_files::quote(text)));
            nym_files::country(text).map(str::to_owned).map_err(unknown)
        };
        let codes = countries.into_iter().map(|text| code(text.as_ref())).collect::<Result<Vec<_>>>()?;
        if codes.is_empty() {
            return Err(Error::new_unsupported("name at least one country, like CH".to_owned()));
        }
        Ok(Self::InCountries(codes))
    }

    /// See [`Self::Exact`].
    ///
    /// # Errors
    /// [`crate::ClientCoreError::UnknownRecipient`].
    pub fn exact(address: impl ToString) -> Result<Self> {
        let text = address.to_string();
        let address = text
            .parse::<Recipient>()
            .map_err(|error| ClientCoreError::UnknownRecipient { text, reason: error.to_string() })?;
        Ok(Self::Exact(Box::new(address)))
    }
}

impl FromStr for NetworkRequesterSelector {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        if text == "any" { Ok(Self::Any) } else { Self::in_countries(text.split(',')).or_else(|_| Self::exact(text)) }
    }
}

impl fmt::Display for NetworkRequesterSelector {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Any => formatter.write_str("any"),
            Self::InCountries(codes) => formatter.write_str(&codes.join(",")),
            Self::Exact(address) => write!(formatter, "{address}"),
        }
    }
}

impl Candidates {
    pub(super) async fn new(selector: NetworkRequesterSelector, client: &MixnetClient) -> Self {
        let directory = match selector {
            NetworkRequesterSelector::Exact(_) => None,
            _ => Some(ExitDirectory::of(client).await),
        };
        Self { selector, directory, silent: Vec::new() }
    }

    /// The best that has not fallen silent, or else the one that did so first.
    pub(super) fn best(&self) -> Result<Option<Recipient>> {
        if let NetworkRequesterSelector::Exact(address) = &self.selector {
            return Ok(Some(**address));
        }
        let Some(directory) = &self.directory else { return Ok(None) };
        let listed = directory.list(ExitKind::NetworkRequester, self.countries())?;
        Ok(listed.into_iter().min_by_key(|exit| self.silent.iter().position(|(silent, _)| silent == exit)))
    }

    pub(super) fn note_silent(&mut self, exit: Recipient) {
        self.silent.retain(|(earlier, _)| *earlier != exit);
        self.silent.push((exit, Instant::now()));
    }

    /// An exit that the user has named is used for every port.
    pub(super) fn allows(&self, exit: Recipient, port: u16) -> bool {
        self.directory.as_ref().is_none_or(|directory| directory.ports().allows(&exit.gateway().to_bytes(), port))
    }

    /// Draws one of the exits that allow this port. Silent ones do not count, or dead stake could make up the third.
    pub(super) fn for_port(&self, port: u16) -> Result<Recipient, PortError> {
        let directory = self.directory.as_ref().ok_or(PortError::NoExit { port })?;
        let pool = directory.pool(ExitKind::NetworkRequester, self.countries());
        let pool = pool.map_err(|source| PortError::Refused { port, source: Box::new(source) })?;
        let is_usable = |exit: &Recipient| {
            self.allows(*exit, port)
                && !self.silent.iter().any(|(silent, since)| silent == exit && since.elapsed() < SILENCE_PENALTY)
        };
        let share = StakeShare::of(&pool, is_usable);
        match pool.narrowed(is_usable).choose(&mut rand::thread_rng()) {
            Some(&exit) if share.is_sufficient() => Ok(exit),
            Some(&exit) => Err(PortError::TooLittleStake { port, percent: share.percent(), exit }),
            None => Err(PortError::NoExit { port }),
        }
    }

    fn countries(&self) -> Option<&[String]> {
        match &self.selector {
            NetworkRequesterSelector::InCountries(countries) => Some(countries),
            NetworkRequesterSelector::Any | NetworkRequesterSelector::Exact(_) => None,
        }
    }
}
