//! What the contract refuses.

use cosmwasm_std::{Addr, StdError};
use cw_controllers::AdminError;
use nym_contracts_common::handover::HandoverError;

use crate::{MAX_PORT_RANGES, MOST_AGENTS, MOST_ORCHESTRATORS};

/// Why a message has no effect.
#[derive(Debug, PartialEq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum ContractError {
    #[error(transparent)]
    Std(#[from] StdError),
    #[error(transparent)]
    Admin(#[from] AdminError),
    #[error(transparent)]
    Handover(#[from] HandoverError),
    #[error("this contract takes no coins: send the message without any")]
    Funds,
    #[error("{0} is not an orchestrator: the admin has to authorise it first")]
    NoOrchestrator(Addr),
    #[error("the agent at this address is one of {0}: only that account and the admin can revoke it")]
    OthersAgent(Addr),
    #[error("a key is 32 bytes in base58")]
    Key,
    #[error("there are {MOST_ORCHESTRATORS} orchestrators already: revoke one first")]
    TooManyOrchestrators,
    #[error("this orchestrator has {MOST_AGENTS} agents already: revoke one first")]
    TooManyAgents,
    #[error("ports must be at most {MAX_PORT_RANGES} ascending ranges within 1-65535")]
    Ports,
    #[error("the ports {0} are to be both opened and closed")]
    OpenedAndClosed(crate::Ports),
    #[error("the exit policy would have more than {MAX_PORT_RANGES} ranges of ports: close or join some first")]
    TooManyRanges,
}
