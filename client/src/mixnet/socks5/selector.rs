//! Which exit a SOCKS client uses.

use std::fmt;
use std::str::FromStr;

use crate::mixnet::exits::ExitDirectory;
use crate::mixnet::{ExitKind, MixnetClient, Recipient};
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

/// The exits that are left to a client.
pub(super) struct Candidates {
    selector: NetworkRequesterSelector,
    directory: Option<ExitDirectory>,
    /// Those that have fallen silent, the latest last.
    silent: Vec<Recipient>,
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
            let unknown = |error| Error::new_unsupported(format!("{}: {error}", nym_input::quote(text)));
            nym_input::country(text).map(str::to_owned).map_err(unknown)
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
        let countries = match &self.selector {
            NetworkRequesterSelector::Exact(address) => return Ok(Some(**address)),
            NetworkRequesterSelector::InCountries(countries) => Some(&countries[..]),
            NetworkRequesterSelector::Any => None,
        };
        let Some(directory) = &self.directory else { return Ok(None) };
        let listed = directory.list(ExitKind::NetworkRequester, countries)?;
        Ok(listed.into_iter().min_by_key(|exit| self.silent.iter().position(|silent| silent == exit)))
    }

    /// The best, now that this one has fallen silent.
    pub(super) fn after(&mut self, silent: Recipient) -> Option<Recipient> {
        self.silent.retain(|earlier| *earlier != silent);
        self.silent.push(silent);
        self.best().ok()?
    }
}
