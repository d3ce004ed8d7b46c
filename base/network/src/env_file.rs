//! The env file: its variables and its syntax (`docs/protocol/quorum-contracts.md §10.3`).

use std::collections::BTreeMap;

use crate::NetworkError;

/// Names of the variables, as every Nym program reads them.
#[allow(missing_docs, reason = "each constant is the variable that it names; docs/protocol/quorum-contracts.md §10.3")]
pub mod variable {
    pub const CONFIGURED: &str = "CONFIGURED";
    pub const NETWORK_NAME: &str = "NETWORK_NAME";
    pub const BECH32_PREFIX: &str = "BECH32_PREFIX";
    pub const MIX_DENOM: &str = "MIX_DENOM";
    pub const MIX_DENOM_DISPLAY: &str = "MIX_DENOM_DISPLAY";
    pub const STAKE_DENOM: &str = "STAKE_DENOM";
    pub const STAKE_DENOM_DISPLAY: &str = "STAKE_DENOM_DISPLAY";
    pub const DENOMS_EXPONENT: &str = "DENOMS_EXPONENT";
    pub const MIXNET_CONTRACT_ADDRESS: &str = "MIXNET_CONTRACT_ADDRESS";
    pub const VESTING_CONTRACT_ADDRESS: &str = "VESTING_CONTRACT_ADDRESS";
    pub const ECASH_CONTRACT_ADDRESS: &str = "ECASH_CONTRACT_ADDRESS";
    pub const GROUP_CONTRACT_ADDRESS: &str = "GROUP_CONTRACT_ADDRESS";
    pub const MULTISIG_CONTRACT_ADDRESS: &str = "MULTISIG_CONTRACT_ADDRESS";
    pub const COCONUT_DKG_CONTRACT_ADDRESS: &str = "COCONUT_DKG_CONTRACT_ADDRESS";
    pub const NETWORK_MONITORS_CONTRACT_ADDRESS: &str = "NETWORK_MONITORS_CONTRACT_ADDRESS";
    pub const PERFORMANCE_CONTRACT_ADDRESS: &str = "PERFORMANCE_CONTRACT_ADDRESS";
    pub const NAME_SERVICE_CONTRACT_ADDRESS: &str = "NAME_SERVICE_CONTRACT_ADDRESS";
    pub const SERVICE_PROVIDER_DIRECTORY_CONTRACT_ADDRESS: &str = "SERVICE_PROVIDER_DIRECTORY_CONTRACT_ADDRESS";
    pub const REWARDING_VALIDATOR_ADDRESS: &str = "REWARDING_VALIDATOR_ADDRESS";
    pub const NYXD: &str = "NYXD";
    pub const NYXD_WS: &str = "NYXD_WS";
    /// Only these programs know it: further endpoints, with which they compare what the first one says.
    pub const NYXDS: &str = "NYXDS";
    /// Only these programs know it: the endpoint that a nym-api names to everybody, even if it has a path or a query.
    pub const NYXD_PUBLIC: &str = "NYXD_PUBLIC";
    /// Only these programs know it. Nothing is signed for a chain of another id.
    pub const NYXD_CHAIN_ID: &str = "NYXD_CHAIN_ID";
    /// Only these programs know it: the [`crate::TrustAnchor`] from which they verify the chain.
    pub const NYXD_TRUST_ANCHOR: &str = "NYXD_TRUST_ANCHOR";
    /// Only these programs know it: the [`crate::ListedGateway`]s for a client's first start.
    pub const NYM_GATEWAYS: &str = "NYM_GATEWAYS";
    pub const NYM_API: &str = "NYM_API";
    pub const NYM_APIS: &str = "NYM_APIS";
    pub const NYM_VPN_API: &str = "NYM_VPN_API";
    pub const NYM_VPN_APIS: &str = "NYM_VPN_APIS";
    pub const EXIT_POLICY: &str = "EXIT_POLICY";
    pub const UPGRADE_MODE_ATTESTATION_URL: &str = "UPGRADE_MODE_ATTESTATION_URL";
    pub const UPGRADE_MODE_ATTESTER_ED25519_PUBKEY: &str = "UPGRADE_MODE_ATTESTER_ED25519_PUBKEY";
    pub const DKG_TIME_CONFIGURATION: &str = "DKG_TIME_CONFIGURATION";
    /// The old name of `NYXD`, read where the new one is not set.
    pub const NYMD_VALIDATOR: &str = "NYMD_VALIDATOR";
    /// The old name of `NYM_API`, read where the new one is not set.
    pub const API_VALIDATOR: &str = "API_VALIDATOR";
}

/// Reads the lines of an env file: `NAME=value`, `export NAME=value`, comments, quoted values.
///
/// Of a variable that stands twice the first value counts, as in the programs that load the file into their
/// environment; a later, different value causes a warning.
/// Inside double quotes `\"`, `\\`, `\n` and `\$` are escapes; single quotes keep everything.
/// Nothing is expanded.
///
/// # Errors
/// [`NetworkError::Line`] with the number of the first line that is none of these.
pub fn parse_variables(text: &str, source_name: &str) -> Result<BTreeMap<String, String>, NetworkError> {
    let mut variables = BTreeMap::new();
    for (number, raw) in nym_files::lines(text) {
        let line = raw.trim();
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let parsed = line
            .strip_prefix("export")
            .filter(|rest| rest.starts_with(char::is_whitespace))
            .unwrap_or(line)
            .split_once('=')
            .map(|(name, value)| (name.trim(), value))
            .filter(|(name, _)| is_name(name))
            .and_then(|(name, value)| Some((name, unquote(value)?)));
        let Some((name, value)) = parsed else {
            return Err(NetworkError::Line { source_name: source_name.into(), line: number });
        };
        let (first, known) = variables.entry(name).or_insert_with(|| (number, value.clone()));
        if *known != value {
            tracing::warn!("{source_name}: line {number} is ignored: line {first} already gives {name} another value");
        }
    }
    Ok(variables.into_iter().map(|(name, (_, value))| (name.to_owned(), value)).collect())
}

/// One line of an env file, which upstream's programs read with `dotenvy`.
pub(crate) fn line(name: &str, value: &str) -> String {
    format!("{name}={}\n", quote(value))
}

fn is_name(name: &str) -> bool {
    let mut characters = name.chars();
    characters.next().is_some_and(|first| first.is_ascii_alphabetic() || first == '_')
        && characters.all(|c| c.is_ascii_alphanumeric() || c == '_')
}

fn unquote(raw: &str) -> Option<String> {
    let value = raw.trim();
    // Word processors substitute typographic quotes.
    if let Some(rest) = value.strip_prefix(['“', '‘']) {
        let (inner, trailer) = rest.rsplit_once(['”', '’'])?;
        return is_trailer(trailer).then(|| inner.to_owned());
    }
    if let Some(rest) = value.strip_prefix('\'') {
        let end = rest.find('\'')?;
        return is_trailer(&rest[end + 1..]).then(|| rest[..end].to_owned());
    }
    let Some(rest) = value.strip_prefix('"') else {
        let mut before_hashes = raw.match_indices('#').map(|(at, _)| &raw[..at]);
        return Some(before_hashes.find(|text| text.ends_with(char::is_whitespace)).unwrap_or(raw).trim().to_owned());
    };
    let mut unquoted = String::new();
    let mut characters = rest.char_indices();
    while let Some((at, character)) = characters.next() {
        match character {
            '"' => return is_trailer(&rest[at + 1..]).then_some(unquoted),
            '\\' => unquoted.push(match characters.next()?.1 {
                'n' => '\n',
                other @ ('"' | '\\' | '$') => other,
                _ => return None,
            }),
            other => unquoted.push(other),
        }
    }
    None
}

/// After a closing quote only a comment may follow.
fn is_trailer(text: &str) -> bool {
    let text = text.trim();
    text.is_empty() || text.starts_with('#')
}

fn quote(value: &str) -> String {
    if value.chars().all(|c| c.is_ascii_graphic() && !matches!(c, '#' | '$' | '\\' | '\'' | '`' | '"')) {
        return value.to_owned();
    }
    if !value.contains(['\'', '\n', '\\']) {
        return format!("'{value}'");
    }
    let mut quoted = String::from("\"");
    for character in value.chars() {
        match character {
            '\n' => quoted.push_str("\\n"),
            '"' | '\\' | '$' => quoted.extend(['\\', character]),
            other => quoted.push(other),
        }
    }
    quoted.push('"');
    quoted
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
    use proptest::prelude::*;

    use super::{line, parse_variables};

    #[test]
    fn comments_quotes_and_exports_are_read() {
        let text = "# a comment\n\nexport A=1\nB = two words # rest\nC='x # y'\nD=\"a\\\"b\\\\c\" # tail\nE=\nA=2\n";
        let read = parse_variables(text, "test").unwrap();
        let value = |name: &str| read[name].as_str();
        assert_eq!(
            (value("A"), value("B"), value("C"), value("D"), value("E")),
            ("1", "two words", "x # y", "a\"b\\c", "")
        );
    }

    #[test]
    fn what_editors_add_is_no_part_of_a_value() {
        let read = parse_variables("\u{feff}A=1\t# note\rexport\tB= # none\r\nC=x#y\nD=“a b”", "test").unwrap();
        assert_eq!(["A", "B", "C", "D"].map(|name| read[name].as_str()), ["1", "", "x#y", "a b"]);
    }

    #[test]
    fn a_line_that_is_no_assignment_is_named() {
        for bad in ["nonsense", "=x", "A B=1", "A=\"open", "A='open", "A=\"x\" y", "1A=2"] {
            let error = parse_variables(&format!("OK=1\n{bad}\n"), "my.env").unwrap_err().to_string();
            assert_eq!(error, "line 2 of my.env is not of the form NAME=value", "{bad}");
        }
    }

    proptest! {
        #[test]
        fn any_value_survives_writing_and_reading(value in "[^\r\u{85}\u{2028}\u{2029}]*") {
            let read = parse_variables(&line("NAME", &value), "test").unwrap();
            prop_assert_eq!(&read["NAME"], &value);
        }

        #[test]
        fn upstreams_reader_gets_the_same_value(value in r#"\[\{"url":"[ -~]{0,20}"\}\]|[ -~]{0,20}"#) {
            let text = line("NAME", &value);
            let read: Vec<_> = dotenvy::from_read_iter(text.as_bytes()).map(Result::unwrap).collect();
            prop_assert_eq!(read, [("NAME".to_owned(), value)]);
        }
    }
}
