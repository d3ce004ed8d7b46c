//! What this signer remembers of one key generation, beside the facts on chain.

use std::collections::BTreeMap;

use nym_dkg::{Ceremony, Contribution, CopiedDealing, Decrypted, DkgError, PublicKeys};
use serde::{Deserialize, Serialize};

/// The steps of one DKG epoch that cannot be read off the chain. Written before the transaction that makes it public.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// The DKG epoch.
    pub epoch: u64,
    /// What came of the dealings, once the exchange is over and every dealer is judged.
    #[serde(default)]
    pub outcome: Option<Outcome>,
    /// How this signer votes, by number of the proposal.
    #[serde(default)]
    pub ballots: BTreeMap<u64, Ballot>,
}

/// What the dealings gave. It is a function of public data alone, so that all honest signers have the same.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    /// Dealers that are left out, with the reason, by node index.
    pub rejected: BTreeMap<u64, String>,
    /// Dealers whose dealings are all valid, by node index.
    pub accepted: Vec<u64>,
    /// Dealings of theirs that are left out of one component all the same, since another dealer shares the same secret.
    #[serde(default)]
    pub copies: Vec<CopiedDealing>,
    /// The keys, or why there are none.
    pub keys: Result<PublicKeys, String>,
}

/// What is known of a dealer, for good: nothing on chain can change it any more.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Verdict {
    /// All its dealings count.
    Accepted(Contribution),
    /// None of them does, for this reason.
    Rejected(String),
}

impl From<Result<Contribution, DkgError>> for Verdict {
    fn from(judged: Result<Contribution, DkgError>) -> Self {
        judged.map_or_else(|reason| Self::Rejected(reason.to_string()), Self::Accepted)
    }
}

/// A decided vote on another signer's key share.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ballot {
    /// Whose share it is.
    pub owner: String,
    /// Why not, `None` for yes.
    pub objection: Option<String>,
}

impl Record {
    /// Nothing done yet.
    pub fn new(epoch: u64) -> Self {
        Self { epoch, outcome: None, ballots: BTreeMap::new() }
    }

    /// The public keys, if the dealings gave any.
    pub fn keys(&self) -> Option<&PublicKeys> {
        self.outcome.as_ref().and_then(|outcome| outcome.keys.as_ref().ok())
    }
}

impl Outcome {
    /// Puts the keys together once every dealer is judged. Beside it stands this signer's secret half, if there is one.
    pub(super) fn of(ceremony: &Ceremony, verdicts: BTreeMap<u64, Verdict>) -> (Self, Option<Decrypted>) {
        let (mut accepted, mut rejected) = (BTreeMap::new(), BTreeMap::new());
        for (dealer, verdict) in verdicts {
            match verdict {
                Verdict::Accepted(contribution) => drop(accepted.insert(dealer, contribution)),
                Verdict::Rejected(reason) => drop(rejected.insert(dealer, reason)),
            }
        }
        let (keys, secret) = match ceremony.conclude(&accepted) {
            Ok(keys) => (Ok(keys.public), keys.secret),
            Err(error) => (Err(error.to_string()), None),
        };
        let copies = ceremony.copies(&accepted);
        (Self { rejected, accepted: accepted.into_keys().collect(), copies, keys }, secret)
    }

    /// No key can come of this epoch at all.
    pub(super) fn impossible(reason: &DkgError) -> Self {
        Self { rejected: BTreeMap::new(), accepted: Vec::new(), copies: Vec::new(), keys: Err(reason.to_string()) }
    }
}
