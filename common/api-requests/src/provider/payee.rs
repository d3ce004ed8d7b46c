//! Which account a provider is paid to: the configured one, or one stated later with `nym-cli ecash state-payee`.

use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{AccountId, ClientError as ChainError, Ledger, chain_time, machine_time};
use reqwest::Method;
use serde::{Deserialize, Serialize};

use super::ProviderClient;
use crate::quorum::Signer;
use crate::{ClientError, ErrorCode, KeyGeneration, PayeeStatement};

/// Seconds after which a statement is renewed: new signers refuse one that is 30 days old.
const RENEW_AFTER: i64 = 7 * 86_400;
/// Seconds by which statements are backdated, so that one that the operator signs at the same moment wins.
const BACKDATED: i64 = 3600;
/// Seconds by which signers let a statement be dated ahead.
const MAX_AHEAD: i64 = 600;
/// Deadline for each signer.
const TIMEOUT: Duration = Duration::from_secs(3);

/// What a provider stores about its payee.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PayeeRecord {
    /// Names the account that is paid now.
    pub statement: PayeeStatement,
    /// The operator's choice. A record of a release up to 0.4.0 can have a statement for the provider's own account instead.
    pub wanted: String,
    /// The configured payee, or the default one, at the last refresh.
    pub setting: String,
    /// Another payee that signers knew when there was neither a record nor a setting. It is not adopted, because it may be
    /// an earlier account of the provider whose key was lost with the record.
    pub replaced: Option<String>,
    /// The node's owner at the last refresh. A stated payee ends when that changes.
    #[serde(default)]
    pub owner: Option<String>,
}

/// The bond of a provider's identity. It carries the signature of that key, so its owner is the operator's choice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bond {
    /// The account that owns the node.
    pub owner: String,
    /// Whether it ends with the epoch.
    pub is_unbonding: bool,
}

#[derive(Clone, Debug)]
pub(super) enum Payee {
    /// The client signs for its own account when needed.
    Own(Option<PayeeStatement>),
    /// Only [`ProviderClient::refresh_payee`] signs.
    Recorded(Option<PayeeRecord>),
}

impl ProviderClient {
    /// Continues with the stored result of [`Self::refresh_payee`]. From now on only that method signs statements.
    #[must_use]
    pub fn with_payee(self, stored: Option<PayeeRecord>) -> Self {
        *self.payee.lock() = Payee::Recorded(stored.filter(|record| record.statement.provider == self.identity()));
        self
    }

    /// Determines the payee and renews its statement. The operator's latest act counts: a change of `setting`, or a newer
    /// statement at the signers. Without either, the node's `owner` is paid, or else the provider's own account.
    /// Call it before each payout, and store the result.
    ///
    /// # Errors
    /// When the chain does not answer, or the payee is new and too few signers say which one they hold.
    pub async fn refresh_payee(
        &self,
        setting: Option<&AccountId>,
        owner: Option<&str>,
        in_service: &KeyGeneration,
    ) -> Result<PayeeRecord, ChainError> {
        let (chain, own) = (self.quorum.ecash.ledger(), self.account());
        let (chain_id, now) = (Ledger::chain_id(chain).await?, chain_time(chain).await?);
        let stored = match self.payee.lock().clone() {
            Payee::Recorded(record) => record.filter(|record| record.statement.is_signed_for(&chain_id)),
            Payee::Own(_) => None,
        };
        // Too old to be recorded, so signers answer with the statement that they hold.
        let probe = PayeeStatement::sign(&self.identity, &chain_id, &own, 0);
        let (mut statements, answers) = self.held_statements(&probe, &chain_id, in_service).await;
        statements.extend(stored.iter().map(|record| record.statement.clone()));
        // Signers refuse a statement that was signed while the clock was ahead, so it must not outrank its replacement.
        let is_early = |statement: &PayeeStatement| statement.issued_at > now + MAX_AHEAD;
        statements.retain(|statement| !is_early(statement));
        let latest = statements.into_iter().max_by_key(|statement| (statement.issued_at, statement.account.clone()));

        let setting = setting.map(ToString::to_string);
        let refused = stored.as_ref().map(|record| &record.statement).filter(|statement| is_early(statement));
        let stated = refused.or(latest.as_ref()).map(|statement| statement.account.as_str());
        let default = owner.map_or(own, str::to_owned);
        let is_transferred =
            stored.as_ref().and_then(|record| record.owner.as_deref()).is_some_and(|it| Some(it) != owner);
        let (wanted, replaced) = match is_transferred {
            true => choose(setting.as_deref(), &default, None, None),
            false => choose(setting.as_deref(), &default, stored.as_ref(), stated),
        };
        let statement = match latest {
            Some(latest) if latest.account == wanted && latest.issued_at > now - RENEW_AFTER => latest,
            // A renewal could override a statement that the silent signers hold, and payouts do not need it.
            Some(latest) if latest.account == wanted && answers < in_service.threshold => latest,
            _ if answers < in_service.threshold => {
                return Err(no_payee(format!("{answers} signers answered, and {} are needed", in_service.threshold)));
            }
            latest => {
                let earliest = latest.map_or(0, |latest| latest.issued_at.saturating_add(1));
                PayeeStatement::sign(&self.identity, &chain_id, &wanted, earliest.max(now - BACKDATED))
            }
        };
        let record = PayeeRecord {
            statement,
            wanted,
            setting: setting.unwrap_or(default),
            replaced,
            owner: owner.map(str::to_owned),
        };
        if stored.as_ref() != Some(&record) {
            record.log();
        }
        *self.payee.lock() = Payee::Recorded(Some(record.clone()));
        Ok(record)
    }

    /// The provider's bond in a mixnet contract, if it has one.
    ///
    /// # Errors
    /// When the chain does not answer.
    pub async fn bond(&self, mixnet: &AccountId) -> Result<Option<Bond>, ChainError> {
        let mixnet = Mixnet::new(self.quorum.ecash.ledger().clone(), mixnet.clone());
        let node = mixnet.node_by_identity(&bs58::encode(self.identity()).into_string()).await?;
        let bond = node.map(|node| node.bond_information);
        Ok(bond.map(|bond| Bond { owner: bond.owner.into_string(), is_unbonding: bond.is_unbonding }))
    }

    /// The statement to send to signers; `None` before the first [`Self::refresh_payee`].
    pub(super) async fn statement(&self) -> Result<Option<PayeeStatement>, ChainError> {
        let payee = self.payee.lock().clone();
        match payee {
            Payee::Recorded(record) => Ok(record.map(|record| record.statement)),
            Payee::Own(Some(known)) if known.issued_at > machine_time() - RENEW_AFTER => Ok(Some(known)),
            Payee::Own(_) => {
                let chain = self.quorum.ecash.ledger();
                let (chain_id, now) = (Ledger::chain_id(chain).await?, chain_time(chain).await?);
                let statement = Some(PayeeStatement::sign(&self.identity, &chain_id, self.account(), now));
                if let Payee::Own(known) = &mut *self.payee.lock() {
                    known.clone_from(&statement);
                }
                Ok(statement)
            }
        }
    }

    pub(super) async fn required_statement(&self) -> Result<PayeeStatement, ChainError> {
        self.statement().await?.ok_or_else(|| no_payee("the signers have not been asked yet".into()))
    }

    /// This provider's statements at the signers, and how many signers answered.
    async fn held_statements(
        &self,
        probe: &PayeeStatement,
        chain_id: &str,
        generation: &KeyGeneration,
    ) -> (Vec<PayeeStatement>, usize) {
        let mut asked = FuturesUnordered::new();
        for signer in &generation.signers {
            asked.push(self.held_statement(signer, probe));
        }
        let (mut held, mut without) = (Vec::new(), 0);
        while held.len() < generation.threshold {
            match asked.next().await {
                Some(Ok(statement)) if statement.provider == probe.provider && statement.is_signed_for(chain_id) => {
                    held.push(statement);
                }
                Some(Err(ClientError::Server(error))) if error.code == Some(ErrorCode::PayeeStatement) => without += 1,
                Some(_) => {}
                None => break,
            }
        }
        let answers = held.len() + without;
        (held, answers)
    }

    async fn held_statement(&self, signer: &Signer, probe: &PayeeStatement) -> Result<PayeeStatement, ClientError> {
        let api = self.api(signer);
        api.json(api.request(Method::POST, "v1/ecash/payee-statement")?.timeout(TIMEOUT).json(probe)).await
    }
}

impl PayeeRecord {
    fn log(&self) {
        let Self { statement: PayeeStatement { account, .. }, replaced, .. } = self;
        if let Some(replaced) = replaced {
            tracing::warn!("tickets are paid to {account}, no longer to {replaced}: configure a payee to change that");
        } else {
            tracing::info!("tickets are paid to {account}");
        }
    }
}

/// The `wanted` and `replaced` of the next record. `stated` is the account of the latest known statement.
fn choose(
    setting: Option<&str>,
    default: &str,
    stored: Option<&PayeeRecord>,
    stated: Option<&str>,
) -> (String, Option<String>) {
    let configured = setting.unwrap_or(default);
    let Some(stored) = stored else {
        return (configured.into(), stated.filter(|stated| setting.is_none() && *stated != default).map(Into::into));
    };
    if setting.is_some() && configured != stored.setting {
        return (configured.into(), None);
    }
    match stated {
        Some(stated) if stated != stored.statement.account => (stated.into(), None),
        // A stated payee also outlasts a change of the default one.
        _ if stored.wanted != stored.setting => (stored.wanted.clone(), None),
        _ => (configured.into(), stored.replaced.clone().filter(|_| setting.is_none())),
    }
}

fn no_payee(reason: String) -> ChainError {
    ChainError::Message { what: "the payee statement", reason }
}

#[cfg(test)]
mod tests {
    use ed25519_dalek::SigningKey;

    use super::*;

    #[test]
    fn the_operators_latest_act_decides_the_payee() {
        let record = |[paid, wanted, setting]: [&str; 3]| PayeeRecord {
            statement: PayeeStatement::sign(&SigningKey::from_bytes(&[1; 32]), "nyx", paid, 7),
            wanted: wanted.into(),
            setting: setting.into(),
            replaced: None,
            owner: None,
        };
        for (case, setting, stored, stated, expected) in [
            ("stated", None, ["own"; 3], "cold", "cold"),
            ("restarted", None, ["cold", "cold", "own"], "cold", "cold"),
            ("stated back", None, ["cold", "cold", "own"], "own", "own"),
            ("stated over a setting", Some("set"), ["set"; 3], "cold", "cold"),
            ("set over a statement", Some("set"), ["cold", "cold", "own"], "cold", "set"),
            ("setting removed", None, ["set"; 3], "set", "own"),
            ("new default", None, ["cold", "cold", "old"], "cold", "cold"),
            ("not paid yet", Some("set"), ["own", "set", "set"], "own", "set"),
        ] {
            assert_eq!(choose(setting, "own", Some(&record(stored)), Some(stated)), (expected.into(), None), "{case}");
        }
        assert_eq!(choose(None, "own", None, Some("old")), ("own".into(), Some("old".into())));
    }

    #[test]
    fn a_stored_choice_that_no_statement_names_yet_is_adopted() {
        let statement = PayeeStatement::sign(&SigningKey::from_bytes(&[1; 32]), "nyx", "own", 7);
        let stored =
            serde_json::json!({ "statement": statement, "wanted": "cold", "setting": "own", "replaced": null });
        let stored: PayeeRecord = serde_json::from_value(stored).expect("a stored record");
        assert_eq!(choose(None, "own", Some(&stored), Some("own")), ("cold".into(), None));
    }
}
