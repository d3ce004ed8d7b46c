//! Payee statements: the account that a provider's tickets are paid to (`docs/protocol/nym-api.md` §7.10).
//!
//! A ticket belongs to the ed25519 identity that its payment names. Whoever presents it to the signers, and in whose
//! name, decides nothing; an account is paid once that identity has signed for it. One statement serves for all tickets
//! of a provider, the past ones included, until a later one names another account.

use std::fmt;
use std::str::FromStr;

use ed25519_dalek::{Signature, Signer, SigningKey, VerifyingKey};
use serde::{Deserialize, Serialize};

use crate::encoding;

/// Begins what is signed. An identity key also signs texts and JSON documents that others hand to it; neither holds a
/// NUL, so nobody can have a statement signed as one of those.
const TAG: &[u8] = b"nym-payee-statement\0";
/// Longest account name; those of Nyx have 40 characters.
const MAX_ACCOUNT_LENGTH: usize = 128;

/// A provider's word on who is paid for its tickets. Not secret: who repeats it changes nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct PayeeStatement {
    /// The provider's ed25519 identity, which payments to it name; base58.
    #[serde(with = "encoding::key_base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub provider: [u8; 32],
    /// The account that is paid.
    pub account: String,
    /// Unix seconds; the latest statement of a provider counts.
    pub issued_at: i64,
    /// The provider's signature, base58.
    #[serde(with = "encoding::signature_base58")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub signature: Signature,
}

impl PayeeStatement {
    /// Signs for an account on one chain.
    pub fn sign(provider: &SigningKey, chain_id: &str, account: impl Into<String>, issued_at: i64) -> Self {
        let (identity, account) = (provider.verifying_key().to_bytes(), account.into());
        let signature = provider.sign(&plaintext(chain_id, &identity, &account, issued_at));
        Self { provider: identity, account, issued_at, signature }
    }

    /// Whether the provider signed this for that chain. Strict: keys of small order sign for nobody.
    pub fn is_signed_for(&self, chain_id: &str) -> bool {
        let plaintext = plaintext(chain_id, &self.provider, &self.account, self.issued_at);
        VerifyingKey::from_bytes(&self.provider).is_ok_and(|key| key.verify_strict(&plaintext, &self.signature).is_ok())
    }

    /// Whether the account can be one, as far as that is told without its chain.
    pub fn names_an_account(&self) -> bool {
        let is_plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
        (1..=MAX_ACCOUNT_LENGTH).contains(&self.account.len()) && self.account.bytes().all(is_plain)
    }

    /// Whether this counts instead of a statement of that time for that account. Of two from the same second every signer
    /// takes the same one, whichever it hears first.
    pub fn supersedes(&self, issued_at: i64, account: &str) -> bool {
        (self.issued_at, self.account.as_str()) > (issued_at, account)
    }
}

/// The account comes last, so that it needs no length; chain ids hold no NUL.
fn plaintext(chain_id: &str, provider: &[u8; 32], account: &str, issued_at: i64) -> Vec<u8> {
    [TAG, chain_id.as_bytes(), b"\0", provider, &issued_at.to_be_bytes(), account.as_bytes()].concat()
}

/// Whether a recorded ticket can be redeemed, and what is missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Payable {
    /// By the account that the provider signed for.
    Yes,
    /// Not yet: the provider has signed for no account. Send a [`PayeeStatement`].
    NoStatement,
    /// Not yet, and the statement that came along cannot be used: it is another key's or another chain's, or its time is
    /// wrong. Sign a new one.
    WrongStatement,
    /// Never: the payment lacks the coin-index proof.
    NoCoinIndexProof,
}

impl Payable {
    /// The word in the header.
    pub fn name(self) -> &'static str {
        match self {
            Self::Yes => "yes",
            Self::NoStatement => "no-payee-statement",
            Self::WrongStatement => "wrong-payee-statement",
            Self::NoCoinIndexProof => "no-coin-index-proof",
        }
    }
}

impl FromStr for Payable {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        [Self::Yes, Self::NoStatement, Self::WrongStatement, Self::NoCoinIndexProof]
            .into_iter()
            .find(|payable| payable.name() == text)
            .ok_or(())
    }
}

impl fmt::Display for Payable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    fn key() -> SigningKey {
        SigningKey::from_bytes(&std::array::from_fn(|index| u8::try_from(index).unwrap()))
    }

    /// docs/protocol/nym-api.md §7.10
    #[test]
    fn the_signed_bytes_are_the_specified_ones() {
        let statement = PayeeStatement::sign(&key(), "nyx", "n1account", 1_795_521_600);
        let mut expected = b"nym-payee-statement\0nyx\0".to_vec();
        expected.extend(key().verifying_key().as_bytes());
        expected.extend([0, 0, 0, 0, 0x6b, 0x05, 0x7c, 0x40]);
        expected.extend(b"n1account");
        assert!(key().verifying_key().verify_strict(&expected, &statement.signature).is_ok());
        let json = serde_json::to_value(&statement).unwrap();
        assert_eq!(json["provider"], "FAe4sisG95oZ42w7buUn5qEE4TAnfTTFPiguZUHmhiF");
        assert_eq!((&json["account"], &json["issued_at"]), (&"n1account".into(), &1_795_521_600.into()));
        assert_eq!(serde_json::from_value::<PayeeStatement>(json).unwrap(), statement);
    }

    #[test]
    fn a_statement_holds_for_what_was_signed_only() {
        let statement = PayeeStatement::sign(&key(), "nyx", "n1account", 7);
        assert!(statement.is_signed_for("nyx") && statement.names_an_account());
        assert!(!statement.is_signed_for("sandbox"));
        let other = SigningKey::from_bytes(&[9; 32]).verifying_key().to_bytes();
        for changed in [
            PayeeStatement { account: "n1thief".into(), ..statement.clone() },
            PayeeStatement { issued_at: 8, ..statement.clone() },
            PayeeStatement { provider: other, ..statement.clone() },
            // With the identity as key everybody could sign.
            PayeeStatement { provider: std::array::from_fn(|index| u8::from(index == 0)), ..statement.clone() },
        ] {
            assert!(!changed.is_signed_for("nyx"), "{changed:?}");
        }
        for account in ["", "N1UPPER", "n1 space", "n1\0", &"n".repeat(129)] {
            assert!(!PayeeStatement::sign(&key(), "nyx", account, 7).names_an_account(), "{account:?}");
        }
    }

    #[test]
    fn the_latest_statement_counts_wherever_it_is_heard_first() {
        let [early, late] = [7, 8].map(|time| PayeeStatement::sign(&key(), "nyx", "n1b", time));
        assert!(late.supersedes(early.issued_at, &early.account));
        assert!(!early.supersedes(late.issued_at, &late.account) && !late.supersedes(8, "n1b"));
        let other = PayeeStatement::sign(&key(), "nyx", "n1c", 8);
        assert!(other.supersedes(8, "n1b") && !late.supersedes(8, "n1c"));
    }
}
