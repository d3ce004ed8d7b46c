//! Host names and addresses.

use std::net::IpAddr;

use crate::is_digits;

/// Limits of DNS, in bytes.
const LONGEST_NAME: usize = 253;
const LONGEST_LABEL: usize = 63;

/// Why a text is not a host.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum HostError {
    /// It has a scheme, port, path or brackets around a host.
    #[error("give {host} alone")]
    NotAlone {
        /// The host in it.
        host: String,
        /// The port in it.
        port: Option<u16>,
    },
    /// It contains no host.
    #[error("give a host name or an IP address")]
    Malformed,
}

/// Checks that the text is exactly an IP address or a DNS name.
///
/// # Errors
/// [`HostError`].
pub fn check_host(text: &str) -> Result<(), HostError> {
    if is_host(text) {
        return Ok(());
    }
    let authority = text.split_once("://").map_or(text, |(_, rest)| rest).split('/').next().unwrap_or_default().trim();
    let with_port = authority.rsplit_once(':').and_then(|(host, port)| Some((host, Some(port.parse().ok()?))));
    let (host, port) = with_port.filter(|_| !is_host(authority)).unwrap_or((authority, None));
    let host = host.trim_matches(['[', ']', '.']);
    Err(if is_host(host) { HostError::NotAlone { host: host.to_owned(), port } } else { HostError::Malformed })
}

/// Who can reach an address that an operator publishes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// It is on the public internet.
    Everybody,
    /// Loopback, or a private network.
    Local,
    /// It is malformed, or names no machine.
    Nobody,
}

impl Reach {
    /// Judges a URL. Several that were written as one reach nobody.
    pub fn of_url(url: &url::Url) -> Self {
        let is_list = [",http", ";http", "%20http"].iter().any(|second| url.path().contains(second));
        url.host_str().filter(|_| !is_list && url.port() != Some(0)).map_or(Self::Nobody, Self::of_host)
    }

    /// Judges a DNS name or an IP address, which may stand in brackets.
    pub fn of_host(host: &str) -> Self {
        let host = host.trim_matches(['[', ']']).trim_end_matches('.').to_lowercase();
        let is_local = match host.parse().map(|address: IpAddr| address.to_canonical()) {
            Ok(address) if address.is_unspecified() || address.is_multicast() => return Self::Nobody,
            Ok(address) => is_private(address),
            Err(_) if !is_host(&host) => return Self::Nobody,
            Err(_) => !host.contains('.') || host.ends_with(".localhost"),
        };
        if is_local { Self::Local } else { Self::Everybody }
    }
}

/// Loopback, private networks, and those that VPNs and providers use inside.
pub fn is_private(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => {
            let is_shared = matches!(address.octets(), [100, 64..=127, ..]);
            address.is_loopback() || address.is_private() || address.is_link_local() || is_shared
        }
        IpAddr::V6(address) => address.is_loopback() || address.is_unique_local() || address.is_unicast_link_local(),
    }
}

/// Whether a URL's host is `localhost` or a private address. Unlike [`Reach`], it trusts no other name.
pub fn is_private_host(host: &url::Host<impl AsRef<str>>) -> bool {
    match host {
        url::Host::Domain(name) => name.as_ref() == "localhost",
        url::Host::Ipv4(address) => is_private((*address).into()),
        url::Host::Ipv6(address) => is_private((*address).into()),
    }
}

/// Whether a name belongs to Tor's onion services (RFC 7686). Nobody looks such a name up or passes it on.
pub fn is_onion(name: &str) -> bool {
    name.trim_end_matches('.').rsplit('.').next().is_some_and(|zone| zone.eq_ignore_ascii_case("onion"))
}

fn is_host(text: &str) -> bool {
    let is_label = |label: &str| {
        (1..=LONGEST_LABEL).contains(&label.len())
            && !label.starts_with('-')
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
    };
    // No top-level domain is a number, so 127.0.0.256 is a mistyped address.
    let ends_with_number = text.rsplit('.').next().is_some_and(is_digits);
    text.parse::<IpAddr>().is_ok() || (text.len() <= LONGEST_NAME && !ends_with_number && text.split('.').all(is_label))
}

#[cfg(test)]
mod tests {
    use super::is_onion;

    #[test]
    fn onion_names_are_known_in_every_spelling() {
        for name in ["hidden.onion", "www.Hidden.ONION", "hidden.onion.", "onion", "Onion."] {
            assert!(is_onion(name), "{name}");
        }
        for name in ["", ".", "onion.example", "hidden.onion.example.", "redonion", "hidden.onions"] {
            assert!(!is_onion(name), "{name}");
        }
    }
}
