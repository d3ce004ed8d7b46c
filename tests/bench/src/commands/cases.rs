//! What is measured. [`super::network::Network::fill`] replaces the words that begin with `$`.

use Who::{Delegator, Fleet, Large, Member, Nobody, Operator, Voter};

/// For a command that only reads, apart from its pages.
const MAX_IN_A_ROW: u32 = 15;

/// Whose account a command has.
#[derive(Clone, Copy, Debug)]
pub enum Who {
    /// It has tokens, and no stake.
    Nobody,
    /// It has one delegation.
    Delegator,
    /// It delegates to every other node.
    Large,
    /// It owns a node.
    Operator,
    /// Twenty accounts that own a node each.
    Fleet,
    /// The governance key that has made the proposals.
    Member,
    /// Another member's.
    Voter,
}

pub struct Case {
    pub who: Who,
    pub words: &'static str,
    pub exit: i32,
    /// Requests in a row. A command that sends has no limit, because it waits for a block.
    limit: Option<u32>,
    /// Further ones for each 100 nodes, if it prints a list that grows.
    pages: u32,
}

impl Case {
    pub fn only_reads(&self) -> bool {
        self.limit.is_some()
    }

    pub fn most_in_a_row(&self, nodes: u32) -> Option<u32> {
        Some(self.limit? + self.pages * nodes / 100)
    }
}

const fn reads(who: Who, words: &'static str) -> Case {
    Case { who, words, exit: 0, limit: Some(MAX_IN_A_ROW), pages: 0 }
}

const fn sends(who: Who, words: &'static str) -> Case {
    Case { limit: None, ..reads(who, words) }
}

pub const CASES: &[Case] = &[
    Case { limit: Some(8), ..reads(Nobody, "status") },
    Case { limit: Some(8), ..reads(Delegator, "status") },
    Case { limit: Some(12), ..reads(Large, "status") },
    reads(Operator, "status"),
    reads(Fleet, "status"),
    reads(Member, "status"),
    Case { limit: Some(6), ..reads(Delegator, "mixnet delegators list") },
    reads(Large, "mixnet delegators list"),
    reads(Nobody, "account balance"),
    reads(Nobody, "account pub-key $LARGE"),
    reads(Nobody, "block current-height"),
    reads(Nobody, "block get $HEIGHT"),
    reads(Nobody, "block time $HEIGHT"),
    reads(Nobody, "block trust-anchor"),
    reads(Nobody, "cosmwasm query $MIXNET {\"get_current_interval_details\":{}}"),
    reads(Nobody, "cosmwasm raw-contract-state --contract $MULTISIG"),
    reads(
        Nobody,
        "mixnet operators nymnode create-node-bonding-sign-payload --host 127.0.0.1 --amount 100nym --identity-key 11111111111111111111111111111111",
    ),
    Case { pages: 1, ..reads(Nobody, "mixnet query delegations") },
    reads(Nobody, "mixnet query delegations --delegator $LARGE"),
    reads(Nobody, "mixnet query epoch"),
    Case { pages: 2, ..reads(Nobody, "mixnet query epoch --verify $EPOCH") },
    reads(Operator, "mixnet query estimated-reward"),
    reads(Nobody, "mixnet query gateways"),
    reads(Nobody, "mixnet query key-validity"),
    reads(Nobody, "mixnet query mixnodes"),
    reads(Operator, "mixnet query node"),
    reads(Nobody, "mixnet query nodes"),
    Case { pages: 4, ..reads(Nobody, "mixnet query pending-events") },
    reads(Nobody, "mixnet query rewarded-set"),
    reads(Nobody, "mixnet query rewarding-params"),
    Case { pages: 2, ..reads(Nobody, "mixnet query rewards --epoch $EPOCH") },
    reads(Operator, "mixnet query score"),
    reads(Nobody, "mixnet query totals"),
    reads(Large, "mixnet statement"),
    reads(Nobody, "mixnet statement $FLEET"),
    reads(Nobody, "name list"),
    Case { exit: 10, ..reads(Nobody, "name resolve unregistered") },
    reads(Nobody, "name terms"),
    reads(Nobody, "network check"),
    reads(Nobody, "network code --contracts $CONTRACTS"),
    reads(Nobody, "quorum exit-policy"),
    reads(Nobody, "quorum proposals"),
    reads(Nobody, "quorum proposals --governance"),
    reads(Nobody, "quorum proposals --pending"),
    reads(Nobody, "quorum show $PROPOSAL"),
    reads(Nobody, "quorum sweep"),
    reads(Nobody, "service list"),
    reads(Nobody, "service terms"),
    reads(Nobody, "tx get $HASH"),
    reads(Nobody, "tx query message.sender='$LARGE'"),
    reads(Nobody, "vesting-schedule query $CUSTODIAN"),
    reads(Nobody, "vesting-schedule vested-balance $CUSTODIAN"),
    // The amount differs with the size, because the same payment is not made twice.
    sends(Nobody, "account send $LARGE $NODEnym"),
    sends(Delegator, "mixnet delegators delegate --mix-id 6 --amount 100nym"),
    sends(Large, "mixnet delegators rewards claim --all"),
    sends(Large, "mixnet delegators undelegate --mix-id $NODE"),
    sends(Operator, "mixnet operators nymnode rewards claim"),
    sends(Fleet, "mixnet operators nymnode rewards claim --to $LARGE --yes"),
    sends(Member, "quorum propose price 60nym"),
    sends(Voter, "quorum vote $PROPOSAL yes"),
];

/// Commands and groups that take a network, and have no case.
pub const EXCUSED: &[&str] = &[
    // They work on files, or buy through a gateway: `scripts/bench proxy` and `payouts` measure that.
    "ecash",
    // They work offline.
    "cosmwasm generate-init-message",
    "tx sign",
    // It sends, as the other commands do after signing.
    "tx broadcast",
    // Its only read is that of `account pub-key`.
    "signature verify",
    // Their only read is that of a nym-node's payload.
    "mixnet operators gateway create-gateway-bonding-sign-payload",
    "mixnet operators mixnode create-mixnode-bonding-sign-payload",
];

/// Those that commands, clients and the explorer wait for.
pub const ROUTES: &[&str] = &[
    "/v1/governance/members",
    "/v1/governance/pending",
    "/v1/history/accounts/$LARGE/statement",
    "/v1/history/nodes/lowest-stakes",
    "/v1/history/nodes/yields",
    "/v1/nym-nodes/announced",
    "/v1/nym-nodes/bonded",
    "/v1/nym-nodes/hops",
    "/v1/nym-nodes/profiles",
    "/v1/nym-nodes/table",
    "/v1/scores/nodes",
    "/v1/unstable/account/$LARGE",
    "/v2/nym-nodes/described",
    "/v2/unstable/nym-nodes/skimmed",
    "/explorer/v3/nym-nodes",
];
