//! What the contracts of the quorum ask of the multisig.

use cosmwasm_schema::cw_serde;
use cosmwasm_std::{
    Addr, BlockInfo, CosmosMsg, Env, QuerierWrapper, Reply, StdError, StdResult, SubMsgResult, WasmMsg, to_json_binary,
};
use cw_storage_plus::Map;
use cw_utils::{Expiration, Threshold};
use cw3::{Proposal, Status, Votes};
use serde::Serialize;
use thiserror::Error;

/// Bytes of the longest description. Whoever reads the latest proposals reads all of it, and a chain limits what a question
/// may cost: a few long texts would hide everything that is voted on.
pub const MAX_DESCRIPTION_LENGTH: usize = 1024;

/// Number of a proposal in the multisig, from 1.
pub type ProposalId = u64;

/// A proposal for the multisig.
#[derive(Clone, Debug)]
pub struct Proposed {
    /// What kind of proposal it is; signers compare it.
    pub title: &'static str,
    /// The matter.
    pub description: String,
    /// What is done once it passes.
    pub message: WasmMsg,
    /// When voting ends, if earlier than the multisig's own limit.
    pub latest: Option<Expiration>,
}

#[cw_serde]
enum MultisigMsg {
    Propose { title: String, description: String, msgs: Vec<CosmosMsg>, latest: Option<Expiration> },
}

/// What the multisig stores of a proposal, as far as its status depends on it.
#[cw_serde]
struct StoredProposal {
    expires: Expiration,
    status: Status,
    threshold: Threshold,
    total_weight: u64,
    votes: Votes,
}

/// The multisig's proposals (`docs/protocol/quorum-contracts.md` §6.3).
const PROPOSALS: Map<ProposalId, StoredProposal> = Map::new("proposals");

/// The message to the multisig (`docs/protocol/quorum-contracts.md` §6.4).
///
/// # Errors
/// When the description is longer than [`MAX_DESCRIPTION_LENGTH`], or the message has no JSON form.
pub fn propose(multisig: &Addr, proposed: Proposed) -> StdResult<WasmMsg> {
    let length = proposed.description.len();
    if length > MAX_DESCRIPTION_LENGTH {
        let text = format!("a proposal is described with at most {MAX_DESCRIPTION_LENGTH} bytes, not {length}");
        return Err(StdError::generic_err(text));
    }
    let msg = to_json_binary(&MultisigMsg::Propose {
        title: proposed.title.to_owned(),
        description: proposed.description,
        msgs: vec![proposed.message.into()],
        latest: proposed.latest,
    })?;
    Ok(WasmMsg::Execute { contract_addr: multisig.to_string(), msg, funds: vec![] })
}

/// A message of the contract to itself, which the multisig sends once it was voted for.
///
/// # Errors
/// When the message has no JSON form.
pub fn to_itself(env: &Env, message: &impl Serialize) -> StdResult<WasmMsg> {
    let msg = to_json_binary(message)?;
    Ok(WasmMsg::Execute { contract_addr: env.contract.address.to_string(), msg, funds: vec![] })
}

/// Where a proposal stands now. One that has passed and is being carried out is `Executed` for the messages that it
/// sends.
///
/// It is read from the multisig's storage, because there may be hundreds of proposals to look at: a question to the
/// contract starts it, which costs many times as much.
///
/// # Errors
/// When the multisig knows no such proposal.
pub fn proposal_status(
    querier: QuerierWrapper,
    multisig: &Addr,
    block: &BlockInfo,
    proposal_id: ProposalId,
) -> StdResult<Status> {
    let stored = PROPOSALS.query(&querier, multisig.clone(), proposal_id)?;
    let stored = stored.ok_or_else(|| StdError::not_found(format!("proposal {proposal_id} of the multisig")))?;
    let proposal = Proposal {
        title: String::new(),
        description: String::new(),
        start_height: 0,
        expires: stored.expires,
        msgs: vec![],
        status: stored.status,
        threshold: stored.threshold,
        total_weight: stored.total_weight,
        votes: stored.votes,
        proposer: multisig.clone(),
        deposit: None,
    };
    Ok(proposal.current_status(block))
}

/// Whether a proposal with this status can still have, or is still to have, an effect.
#[must_use]
pub const fn is_alive(status: Status) -> bool {
    matches!(status, Status::Pending | Status::Open | Status::Passed)
}

/// Whether a proposal with this status waits for votes.
#[must_use]
pub const fn is_undecided(status: Status) -> bool {
    matches!(status, Status::Pending | Status::Open)
}

/// Why the multisig's answer to a proposal cannot be used.
#[derive(Debug, Error, PartialEq)]
pub enum ProposalReplyError {
    /// The multisig refused.
    #[error("the multisig refuses the proposal: {0}")]
    Refused(String),
    /// The answer has no number.
    #[error("the multisig reports no 'proposal_id'")]
    MissingProposalId,
    /// The number is none.
    #[error("the multisig reports '{value}' as 'proposal_id'")]
    MalformedProposalId {
        /// What it reports.
        value: String,
    },
}

/// The number of the proposal that the multisig has made (`docs/protocol/quorum-contracts.md` §3.5).
///
/// # Errors
/// When it has made none or does not tell.
pub fn proposal_id_of(reply: Reply) -> Result<ProposalId, ProposalReplyError> {
    let response = match reply.result {
        SubMsgResult::Ok(response) => response,
        SubMsgResult::Err(error) => return Err(ProposalReplyError::Refused(error)),
    };
    let event = response.events.iter().find(|event| event.ty == "wasm");
    let attribute = event.and_then(|event| event.attributes.iter().find(|one| one.key == "proposal_id"));
    let value = &attribute.ok_or(ProposalReplyError::MissingProposalId)?.value;
    value.parse().map_err(|_| ProposalReplyError::MalformedProposalId { value: value.clone() })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use cosmwasm_std::testing::{MockQuerier, mock_env};
    use cosmwasm_std::{Binary, ContractResult, Empty, Event, SubMsgResponse, SystemResult, WasmQuery, to_json_vec};

    use super::*;

    fn reply(result: SubMsgResult) -> Reply {
        Reply { id: 1, payload: Binary::default(), gas_used: 0, result }
    }

    #[allow(deprecated, reason = "the field has to be there")]
    fn reported(events: Vec<Event>) -> Result<ProposalId, ProposalReplyError> {
        proposal_id_of(reply(SubMsgResult::Ok(SubMsgResponse { events, data: None, msg_responses: vec![] })))
    }

    #[test]
    fn the_number_of_a_proposal_is_read_from_the_first_wasm_event() {
        let other = Event::new("execute").add_attribute("proposal_id", "1");
        let wasm = |value: &str| Event::new("wasm").add_attribute("proposal_id", value);
        assert_eq!(reported(vec![other.clone(), wasm("7"), wasm("8")]), Ok(7));
        assert_eq!(reported(vec![other]), Err(ProposalReplyError::MissingProposalId));
        assert_eq!(reported(vec![Event::new("wasm"), wasm("8")]), Err(ProposalReplyError::MissingProposalId));
        let value = "-1".to_owned();
        assert_eq!(reported(vec![wasm("-1")]), Err(ProposalReplyError::MalformedProposalId { value }));
        let refused = proposal_id_of(reply(SubMsgResult::Err("no".into())));
        assert_eq!(refused, Err(ProposalReplyError::Refused("no".into())));
    }

    #[test]
    fn a_proposal_has_the_published_form() {
        let message = WasmMsg::Execute { contract_addr: "n1dkg".into(), msg: Binary::from(b"{}"), funds: vec![] };
        let proposed = Proposed { title: "T", description: String::new(), message, latest: None };
        let WasmMsg::Execute { contract_addr, msg, funds } = propose(&Addr::unchecked("n1multisig"), proposed).unwrap()
        else {
            unreachable!("it is an execution")
        };
        assert_eq!((contract_addr.as_str(), funds), ("n1multisig", vec![]));
        let text = String::from_utf8(msg.to_vec()).unwrap();
        let expected = concat!(
            r#"{"propose":{"title":"T","description":"","msgs":[{"wasm":{"execute":"#,
            r#"{"contract_addr":"n1dkg","msg":"e30=","funds":[]}}}],"latest":null}}"#
        );
        assert_eq!(text, expected);
    }

    #[test]
    fn a_description_is_bounded() {
        let described = |length| {
            let message = WasmMsg::Execute { contract_addr: "n1dkg".into(), msg: Binary::from(b"{}"), funds: vec![] };
            let proposed = Proposed { title: "T", description: "d".repeat(length), message, latest: None };
            propose(&Addr::unchecked("n1multisig"), proposed)
        };
        assert!(described(MAX_DESCRIPTION_LENGTH).is_ok());
        assert!(
            described(MAX_DESCRIPTION_LENGTH + 1).unwrap_err().to_string().contains("at most 1024 bytes, not 1025")
        );
    }

    #[test]
    fn the_status_of_a_stored_proposal_depends_on_votes_and_time() {
        let stored = Proposal {
            title: "T".into(),
            description: "D".into(),
            start_height: 3,
            expires: Expiration::AtHeight(10),
            msgs: vec![],
            status: Status::Open,
            threshold: Threshold::AbsoluteCount { weight: 2 },
            total_weight: 3,
            votes: Votes::yes(1),
            proposer: Addr::unchecked("ecash"),
            deposit: None,
        };
        let status = |votes, height, status| {
            let stored = to_json_vec(&Proposal { votes, status, ..stored.clone() }).unwrap();
            let mut querier = MockQuerier::<Empty>::default();
            querier.update_wasm(move |question| match question {
                WasmQuery::Raw { key, .. } if key.as_slice() == &*PROPOSALS.key(7) => {
                    SystemResult::Ok(ContractResult::Ok(stored.clone().into()))
                }
                _ => SystemResult::Ok(ContractResult::Ok(Binary::default())),
            });
            let block = BlockInfo { height, ..mock_env().block };
            let multisig = Addr::unchecked("multisig");
            // Another number is none of the multisig's.
            assert!(proposal_status(QuerierWrapper::new(&querier), &multisig, &block, 8).is_err());
            proposal_status(QuerierWrapper::new(&querier), &multisig, &block, 7).unwrap()
        };
        assert_eq!(status(Votes::yes(1), 9, Status::Open), Status::Open);
        assert_eq!(status(Votes::yes(2), 9, Status::Open), Status::Passed);
        assert_eq!(status(Votes::yes(1), 10, Status::Open), Status::Rejected);
        assert_eq!(status(Votes::yes(2), 10, Status::Executed), Status::Executed);
        assert!(is_alive(Status::Passed) && !is_undecided(Status::Passed) && !is_alive(Status::Executed));
    }
}
