//! Which exit a SOCKS client uses.

use std::fmt;
use std::str::FromStr;

use nym_topology::StakeShare;

use crate::mixnet::{ExitChoice, Recipient};
use crate::{ClientCoreError, Error, Result};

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
        "the exit does not allow port {port}, and the client may draw no further exit. If you need this port, name an \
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

/// Draws one of the exits that allow this port. Silent ones do not count, or dead stake could make up the third.
pub(super) fn draw_for_port(exits: &ExitChoice, port: u16) -> Result<Recipient, PortError> {
    let pool = exits.pool().map_err(|source| PortError::Refused { port, source: Box::new(source) })?;
    let is_usable = |exit: &Recipient| exits.allows(*exit, port) && !exits.has_just_failed(exit);
    let share = StakeShare::of(&pool, is_usable);
    match pool.narrowed(is_usable).order(&mut rand::thread_rng()).first().copied() {
        Some(&exit) if share.is_sufficient() => Ok(exit),
        Some(&exit) => Err(PortError::TooLittleStake { port, percent: share.percent(), exit }),
        None => Err(PortError::NoExit { port }),
    }
}
