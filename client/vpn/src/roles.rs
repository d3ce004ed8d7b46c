//! Which gateways have recently seen this machine's address, and which its traffic (`docs/protocol/dvpn.md` §1.7).
//!
//! A gateway that changed from one role to the other could link the two by their timing.

use std::collections::BTreeMap;

use rand::Rng;
use serde::{Deserialize, Serialize};

use crate::Kind;
use crate::gateways::{Choice, Wish};
use crate::options::Route;

/// Seconds for which a role outlasts its use. The time is random, or the end of it would show as much as the change does.
const MIN_LIFETIME: i64 = 20 * 60;
const MAX_LIFETIME: i64 = 60 * 60;

/// For entries and for exits, by identity: the Unix time at which the role ends.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Roles([BTreeMap<String, i64>; 2]);

impl Roles {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.iter().all(BTreeMap::is_empty)
    }

    pub(crate) fn has(&self, kind: Kind, identity: &str, now: i64) -> bool {
        self.0[kind as usize].get(identity).is_some_and(|end| remaining(*end, now) > 0)
    }

    /// Those on record, also if their role has ended.
    pub(crate) fn identities(&self, kind: Kind) -> impl Iterator<Item = &String> {
        self.0[kind as usize].keys()
    }

    /// The gateway is in this role now. Returns whether the record has changed.
    pub(crate) fn renew(&mut self, kind: Kind, identity: String, now: i64, rng: &mut impl Rng) -> bool {
        let gateways = &mut self.0[kind as usize];
        if gateways.get(&identity).is_some_and(|end| remaining(*end, now) >= MIN_LIFETIME) {
            return false;
        }
        gateways.retain(|_, end| remaining(*end, now) > 0);
        gateways.insert(identity, now + rng.gen_range(MIN_LIFETIME..=MAX_LIFETIME));
        true
    }
}

/// What the user's last change of settings has allowed.
#[derive(Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Consent {
    pub(crate) settings: Restrictions,
    /// The entry and the exit that these settings have required, although each had the other role.
    pub(crate) gateways: [Option<String>; 2],
}

impl Consent {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// The settings that restrict the choice of gateways.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Restrictions {
    wishes: [Wish; 2],
    region: String,
    is_residential: bool,
    uses_bridge: bool,
    uses_mixnet: bool,
}

impl Restrictions {
    pub(crate) fn new(choice: &Choice, route: &Route) -> Self {
        Self {
            wishes: [choice.entry.clone(), choice.exit.clone()],
            region: route.region.clone(),
            is_residential: route.is_residential,
            uses_bridge: route.uses_bridge,
            uses_mixnet: route.mixnet.is_some(),
        }
    }

    /// An export always uses plain WireGuard, which is not a change of settings.
    pub(crate) fn with_tunnel_of(self, earlier: &Self) -> Self {
        Self { uses_bridge: earlier.uses_bridge, uses_mixnet: earlier.uses_mixnet, ..self }
    }

    /// Settings that select the same gateways.
    pub(crate) fn settings(&self, allow_related: bool) -> (Choice, Route) {
        let Self { wishes: [entry, exit], region, is_residential, uses_bridge, uses_mixnet } = self.clone();
        let mixnet = uses_mixnet.then(Default::default);
        (
            Choice { entry, exit, allow_related },
            Route { mixnet, uses_bridge, is_residential, region, ..Route::default() },
        )
    }
}

/// The role that conflicts with this one.
pub(crate) fn opposite(kind: Kind) -> Kind {
    match kind {
        Kind::Entry => Kind::Exit,
        Kind::Exit => Kind::Entry,
    }
}

/// A clock that was far ahead does not bar a gateway for that long.
fn remaining(end: i64, now: i64) -> i64 {
    Some(end.saturating_sub(now)).filter(|seconds| *seconds <= 2 * MAX_LIFETIME).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng as _;

    use super::*;

    #[test]
    fn a_role_outlasts_its_use_by_twenty_to_sixty_minutes_and_is_seldom_written() {
        let (mut roles, rng) = (Roles::default(), &mut rand::rngs::StdRng::seed_from_u64(1));
        let mut writes = 0;
        for now in (0..86_400).step_by(10) {
            writes += u32::from(roles.renew(Kind::Exit, "a".into(), now, rng));
            assert!(roles.has(Kind::Exit, "a", now + 1199) && !roles.has(Kind::Exit, "a", now + 3600));
            assert!(!roles.has(Kind::Entry, "a", now) && !roles.has(Kind::Exit, "a", now - 86_400));
        }
        assert!(writes < 100, "{writes}");
    }
}
