//! Failures that the chain itself reports: code, codespace, log, and what a person can do about them.

use std::fmt;

use tendermint::Hash;

/// The stage at which a query or transaction failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// A query.
    Query,
    /// The dry run that measures gas; nothing was sent and nothing was paid.
    Simulation,
    /// The check on entry to a node; the transaction is in no block and nothing was paid.
    Check,
    /// Execution in a block; the fee is paid.
    Delivery,
}

/// What the chain says about a failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChainFailure {
    /// Where it failed.
    pub stage: Stage,
    /// What failed: a query's path, or the kinds of messages.
    pub what: String,
    /// The module's number for the failure; meaningful only together with the codespace.
    pub code: u32,
    /// The module that failed.
    pub codespace: String,
    /// The module's words. Not stable between versions: for people, not for programs.
    pub log: String,
    /// The transaction, where there is one.
    pub hash: Option<Hash>,
    /// The block, where there is one.
    pub height: Option<u64>,
    /// Gas used and asked for, where it was counted.
    pub gas: Option<(u64, u64)>,
}

impl std::error::Error for ChainFailure {}

impl fmt::Display for ChainFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let stage = match self.stage {
            Stage::Query => "query",
            Stage::Simulation => "simulation",
            Stage::Check => "check",
            Stage::Delivery => "execution",
        };
        write!(f, "{stage} of {} failed with code {} ({}): ", self.what, self.code, self.codespace)?;
        // The log goes on to list every message that the contract has.
        match self.unknown_message() {
            Some(name) => write!(f, "the contract lacks this message (unknown variant `{name}`)")?,
            None => f.write_str(self.log.trim())?,
        }
        if let Some(hash) = self.hash {
            write!(f, " [transaction {hash}")?;
            if let Some(height) = self.height {
                write!(f, " in block {height}")?;
            }
            write!(f, "]")?;
        }
        write!(f, "; {}", self.advice())
    }
}

impl ChainFailure {
    // Codes of the codespace `sdk`.
    pub(crate) const INSUFFICIENT_FUNDS: u32 = 5;
    pub(crate) const OUT_OF_GAS: u32 = 11;
    pub(crate) const INSUFFICIENT_FEE: u32 = 13;
    pub(crate) const TOO_MANY_BYTES: u32 = 21;
    pub(crate) const INVALID_HEIGHT: u32 = 26;
    pub(crate) const EXPIRED: u32 = 30;
    pub(crate) const TOO_MUCH_GAS: u32 = 41;

    /// What to do about it, as the second half of a sentence.
    pub fn advice(&self) -> &'static str {
        if self.is_sequence_mismatch() {
            return "another program uses the same account: send again";
        }
        if self.unknown_message().is_some() {
            return "unless that is misspelt, the contract is upstream's or of an earlier release, and its admin has to \
                    migrate it (docs/upgrade.md)";
        }
        match (self.codespace.as_str(), self.code) {
            ("sdk", 4) => "use an authorised account, and check the chain id and the mnemonic",
            ("sdk", 5) => "the account holds too little for the amount and the fee: fund it, or send less",
            ("sdk", 7) => "check the addresses in the message",
            ("sdk", 9) => "the account does not exist yet: send it some coins first",
            ("sdk", 10) => "check amounts and denoms",
            ("sdk", 11) => "raise the gas margin, or set an explicit gas limit",
            ("sdk", 12) => "shorten the memo",
            ("sdk", 13) => "raise the gas price to the node's minimum, with NYXD_MAX_GAS_PRICE or --gas-prices",
            ("sdk", 19) => "the same transaction is already in the mempool: wait for it",
            ("sdk", 20) => "the node's mempool is full: wait a few blocks and send again",
            ("sdk", 21 | 41) => "the transaction is too large: split it",
            ("sdk", 22 | 38) | ("wasm", 8 | 22 | 28) => "check that the address, id or key exists on this network",
            ("sdk", 30) => "its timeout height has passed: send it again",
            ("wasm", 5) if self.stage == Stage::Delivery => {
                "the contract refused it, and the fee is paid: see its error message"
            }
            ("wasm", 5) => "the contract refused it: see its error message",
            ("wasm", 3 | 29) => "check that the code is a contract with the entry points that are called",
            _ if self.stage == Stage::Delivery => {
                "it has no effect but its fee is paid: correct the cause before sending again"
            }
            _ if self.stage == Stage::Query => "check the query and that the network is the right one",
            _ => "nothing was paid: correct the cause and send again",
        }
    }

    /// The contract's own words, without those that the chain puts around them; `None` where no contract refused.
    pub fn contract_words(&self) -> Option<&str> {
        let end = self.log.find(" wasm contract failed")?;
        // `…: execute`, `…: query` and the like.
        let (words, _) = self.log[..end].rsplit_once(": ")?;
        let words = match words.split_once("message index: ") {
            Some((_, rest)) => rest.split_once(": ")?.1,
            None => words.split_once(" desc = ").map_or(words, |(_, words)| words),
        };
        Some(words.trim())
    }

    /// Whether the transaction was signed with another sequence than the chain expected.
    pub fn is_sequence_mismatch(&self) -> bool {
        // A dry run reports every failure under one code, so there only the words tell.
        (self.codespace == "sdk" && self.code == 32)
            || (self.stage == Stage::Simulation && self.log.contains("account sequence mismatch"))
    }

    /// Whether it was too much at once for the gas that the node or the sender allows: half of it may do.
    pub fn is_out_of_gas(&self) -> bool {
        // Queries and dry runs report every failure under codes that say nothing, so there only the words tell.
        matches!((self.codespace.as_str(), self.code), ("sdk", 11 | 41))
            || (matches!(self.stage, Stage::Query | Stage::Simulation) && self.log.contains("out of gas"))
    }

    /// Whether the chain says that the thing asked for is not there.
    pub fn is_not_found(&self) -> bool {
        matches!((self.codespace.as_str(), self.code), ("sdk", 22 | 38) | ("wasm", 8 | 22 | 28))
            // A gRPC query that the node passes on has one code for every failure of a module: only the words tell.
            || (self.stage == Stage::Query && self.log.contains("no such contract"))
    }

    /// Whether a query failed for the state or the settings of the node: it has restarted, pruned that height, or lacks the service.
    pub(crate) fn concerns_node(&self) -> bool {
        self.codespace == "sdk"
            && self.contract_words().is_none()
            && (self.code == Self::INVALID_HEIGHT
                || ["failed to load state", "has not been pruned", "unknown query path"]
                    .iter()
                    .any(|words| self.log.contains(words)))
    }

    /// Whether every node refuses this query alike.
    pub(crate) fn is_refusal_of_query(&self) -> bool {
        self.is_not_found() || self.contract_words().is_some() || self.unknown_message().is_some()
    }

    /// The name of the query or message that a contract does not know. There is no code for that, only the words of serde
    /// or of the Sylvia framework.
    pub(crate) fn unknown_message(&self) -> Option<&str> {
        let between = |start: &str, end: char| Some(self.log.split_once(start)?.1.split_once(end)?.0);
        between("unknown variant `", '`').or_else(|| between("Unsupported message received: {\"", '"'))
    }

    /// A refusal with the code that a node's check gives it.
    pub(crate) fn check(what: &str, code: u32, log: String) -> Self {
        let (what, codespace) = (what.into(), "sdk".into());
        Self { stage: Stage::Check, what, code, codespace, log, hash: None, height: None, gas: None }
    }

    /// The sequence that the node expected, as its words have it. Only a hint: where it is wrong or missing, the
    /// account is asked for.
    pub(crate) fn expected_sequence(&self) -> Option<u64> {
        let (_, rest) = self.log.split_once("account sequence mismatch, expected ")?;
        let digits = rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len());
        rest[..digits].parse().ok()
    }
}

#[cfg(test)]
mod tests {
    use super::{ChainFailure, Stage};

    fn failure(stage: Stage, codespace: &str, code: u32, log: &str) -> ChainFailure {
        ChainFailure {
            stage,
            what: "MsgSend".into(),
            code,
            codespace: codespace.into(),
            log: log.into(),
            hash: None,
            height: None,
            gas: None,
        }
    }

    #[test]
    fn a_mismatch_is_told_by_its_code_and_in_dry_runs_by_its_words() {
        let log = "account sequence mismatch, expected 12, got 7: incorrect account sequence";
        let checked = failure(Stage::Check, "sdk", 32, log);
        assert!(checked.is_sequence_mismatch());
        assert_eq!(checked.expected_sequence(), Some(12));
        let simulated = failure(Stage::Simulation, "sdk", 18, &format!("rpc error: {log} With gas wanted"));
        assert!(simulated.is_sequence_mismatch());
        assert_eq!(simulated.expected_sequence(), Some(12));
        assert!(!failure(Stage::Check, "sdk", 18, log).is_sequence_mismatch());
        assert!(!failure(Stage::Check, "wasm", 32, "x").is_sequence_mismatch());
        assert_eq!(failure(Stage::Check, "sdk", 32, "some other words").expected_sequence(), None);
    }

    #[test]
    fn too_much_at_once_is_told_by_its_code_and_before_delivery_by_its_words() {
        let log = "out of gas in location: wasm contract; gasWanted: 3000000, gasUsed: 3542731";
        for (stage, code) in [(Stage::Query, 6), (Stage::Simulation, 18), (Stage::Delivery, 11), (Stage::Check, 41)] {
            assert!(failure(stage, "sdk", code, log).is_out_of_gas(), "{stage:?}");
        }
        // A contract may say anything.
        assert!(!failure(Stage::Delivery, "wasm", 5, log).is_out_of_gas());
        assert!(!failure(Stage::Query, "wasm", 9, "no such node").is_out_of_gas());
    }

    #[test]
    fn a_contracts_words_are_found_among_those_of_the_chain() {
        let around = "rpc error: code = Unknown desc = failed to execute message; message index: 0: ";
        let after = ": execute wasm contract failed with gas used: '107441': unknown request";
        for words in ["node 7 is leaving", "a pledge of 1unym cannot shrink by 2unym: at least 1unym has to stay"] {
            let log = format!("{around}{words}{after}");
            assert_eq!(failure(Stage::Simulation, "sdk", 6, &log).contract_words(), Some(words));
            let log = format!("failed to execute message; message index: 11: {words}: execute wasm contract failed");
            assert_eq!(failure(Stage::Delivery, "wasm", 5, &log).contract_words(), Some(words));
            let log = format!("rpc error: code = Unknown desc = {words}: query wasm contract failed: unknown request");
            assert_eq!(failure(Stage::Query, "sdk", 6, &log).contract_words(), Some(words));
        }
        assert_eq!(failure(Stage::Check, "sdk", 5, "insufficient funds").contract_words(), None);
    }

    #[test]
    fn messages_carry_code_codespace_log_and_advice() {
        let text = failure(Stage::Check, "sdk", 13, "insufficient fees; got: 1unym").to_string();
        assert_eq!(
            text,
            "check of MsgSend failed with code 13 (sdk): insufficient fees; got: 1unym; raise the gas price to the node's minimum, with NYXD_MAX_GAS_PRICE or --gas-prices"
        );
        let paid = failure(Stage::Delivery, "wasm", 5, "x").to_string();
        assert!(paid.contains("the fee is paid"), "{paid}");
    }
}
