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
