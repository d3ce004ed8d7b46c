//! How long a signer that leaves the quorum must keep running (`docs/protocol/signer-memory.md` §4).

use std::collections::BTreeMap;
use std::fmt;

use futures::TryStreamExt;
use nym_files::format_time;
use nym_program::Check;
use nyxd_client::AccountId;
use nyxd_client::dkg::Dkg;
use nyxd_client::dkg::contract::constants::OUTGOING_KEYS_SECS;
use nyxd_client::dkg::contract::types::{DealerType, KeyGeneration};
use nyxd_client::ecash::contract::constants::REDEEMABLE_DAYS;
use serde::Serialize;

use crate::Result;

const DAY_SECS: u64 = 86_400;
/// How late a ticket can be presented.
const LATE_SECS: u64 = REDEEMABLE_DAYS as u64 * DAY_SECS;

/// Until when the other signers check tickets against one signer's records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Departure {
    /// In Unix seconds. `None` if they no longer do.
    pub until: Option<u64>,
    /// It still has a share of the keys in service, so the date moves until they are replaced.
    pub awaits_resharing: bool,
}

impl Departure {
    /// That of an account which is no member. `None` if it never was a signer, or the contract is upstream's, which has no dates.
    pub async fn read(dkg: &Dkg, account: &AccountId) -> Result<Option<Self>> {
        if matches!(dkg.dealer(account).await?.dealer_type, DealerType::Unknown) || dkg.is_upstream().await? {
            return Ok(None);
        }
        Ok(Some(Self::of_all(dkg).await?.remove(account.as_ref()).unwrap_or_default()))
    }

    /// The line of `status` and `doctor`.
    pub fn check(&self, account: &AccountId) -> Check {
        if self.until.is_none() {
            return Check::good("membership", format!("{account} has left the quorum, and can be switched off"));
        }
        Check::doubtful("membership", format!("{account} has left the quorum, but {self}"))
    }

    /// By address, for all whose records are needed, members too.
    pub(crate) async fn of_all(dkg: &Dkg) -> Result<BTreeMap<String, Self>> {
        let generations = dkg.key_generations_history().try_collect::<Vec<_>>();
        let (block, generations) = futures::try_join!(dkg.ledger().latest_block(), generations)?;
        let mut all = BTreeMap::<String, Self>::new();
        for generation in generations {
            let Some(departure) = Self::of_generation(&generation, block.time) else { continue };
            let shares: Vec<_> = dkg.verification_keys(generation.epoch_id).try_collect().await?;
            for share in shares.into_iter().filter(|share| share.verified) {
                let latest = all.entry(share.owner.into_string()).or_default();
                *latest = departure.max(*latest);
            }
        }
        Ok(all)
    }

    fn of_generation(generation: &KeyGeneration, now: u64) -> Option<Self> {
        let last_spending = generation.usable_until.map_or(now + OUTGOING_KEYS_SECS, |until| until.seconds());
        let until = Some(last_spending + LATE_SECS).filter(|until| *until > now)?;
        Some(Self { until: Some(until), awaits_resharing: generation.usable_until.is_none() })
    }
}

impl fmt::Display for Departure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(until) = self.until else { return f.write_str("need not keep running") };
        write!(f, "must keep running until {}", format_time(until))?;
        if self.awaits_resharing {
            let days = (OUTGOING_KEYS_SECS + LATE_SECS) / DAY_SECS;
            write!(f, " at least ({days} days after the next resharing)")?;
        }
        f.write_str(", because the others check tickets against its records")
    }
}

#[cfg(test)]
mod tests {
    use cosmwasm_std::Timestamp;

    use super::*;

    #[test]
    fn a_leaver_runs_until_the_last_ticket_of_its_keys_can_be_presented() {
        let on_day = |usable_until: Option<u64>, today: u64| {
            let generation = KeyGeneration {
                epoch_id: 0,
                threshold: 2,
                verified_keys: 3,
                resharing: false,
                in_service_since: Timestamp::default(),
                retired_at: None,
                usable_until: usable_until.map(|day| Timestamp::from_seconds(day * DAY_SECS)),
            };
            Departure::of_generation(&generation, today * DAY_SECS).map(|departure| departure.to_string())
        };
        let in_service = "must keep running until 1970-01-24T00:00:00Z at least (22 days after the next resharing), ";
        assert!(on_day(None, 1).is_some_and(|text| text.starts_with(in_service)));
        let replaced = "must keep running until 1970-01-23T00:00:00Z, because";
        assert!(on_day(Some(8), 21).is_some_and(|text| text.starts_with(replaced)));
        assert_eq!(on_day(Some(8), 22), None);
    }
}
