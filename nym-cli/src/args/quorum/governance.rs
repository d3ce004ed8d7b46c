//! Making governance proposals.

use cosmwasm_std::{BankMsg, CosmosMsg, WasmMsg};
use nym_governance::{Governance, standing, with_dates};
use nyxd_client::multisig::contract::msg::AnyExecuteMsg;
use nyxd_client::multisig::{Multisig, Proposal};
use nyxd_client::{AccountId, Any, QueryClient, QuorumContracts, SigningClient, bank_send, execute_contract, migrate};
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};

use super::changes::{ACCOUNT_BYTES, Change};
use super::refusals;
use crate::args::Ran;
use crate::keys::address_or_key;
use crate::output::{Output, confirm, once_sent, progress, say};
use crate::{CliError, Done, Receipt, Session};

pub(super) async fn propose(session: &Session, change: Change, reason: String) -> Ran {
    let client = session.signing()?;
    let multisig = QuorumContracts::of(&session.network()?, client.clone())?.multisig;
    member_of(&multisig).await?;
    let is_raw = matches!(change, Change::Message { .. });
    let messages = change.messages(session).await?;
    let governance = session.governance()?;
    simulate(session, &governance, multisig.address(), &messages).await?;
    let effects = governance.effects(&messages).await?;
    if let Some(harm) = effects.harms.first().filter(|_| !is_raw) {
        return Err(CliError::Refused(format!("{harm}; if that is intended, use `quorum propose message`")));
    }
    // Before it is sent, so that a dry run shows them too.
    let effects = [effects.lines(), governance.consequences(&messages, None).await].concat();
    effects.iter().for_each(|line| progress(line));
    warn_of_rivals(&governance, &messages).await?;
    let actions = governance.actions(&messages).await?;
    let (id, sent) = multisig.propose_governance(reason, messages).await?;

    let made = once_sent("the proposal cannot be read back", governance.details(id, false).await);
    let standing = made.as_ref().map_or_else(|| "made".to_owned(), standing);
    let receipt = Receipt::from(&sent);
    let text = format!(
        "proposal {id}: {standing}\n  {}\nyour vote is counted; the others run: nym-cli quorum vote {id} yes\n{receipt}",
        actions.join("\n  ")
    );
    let mut result = json!(receipt);
    (result["proposal_id"], result["actions"], result["effects"]) = (id.into(), actions.into(), effects.into());
    Ok(Output::json(&result)?.with_text(text))
}

pub(super) async fn name_key(session: &Session, account: &str, yes: bool) -> Ran {
    let client = session.signing()?;
    let multisig = QuorumContracts::of(&session.network()?, client.clone())?.multisig;
    let (member, key) = (member_of(&multisig).await?, governance_key(client.queries(), account).await?);
    if !yes && session.mode.sends() && key.as_ref() == account {
        confirm(&format!("Only the holder of {key} will be able to vote for {member}, or to undo this. Is that you?"))?;
    }
    let message = AnyExecuteMsg::SetGovernanceKey { member: member.to_string(), key: Some(key.to_string()) };
    let sent = client.execute(multisig.address(), &message, vec![], "naming a governance key").await?;
    Output::of(&Done::new(format!("{key} now casts the manual votes of {member}"), &sent))
}

/// An account that can take over a member's vote. One without fees would leave that member unable to vote.
pub(super) async fn governance_key(chain: &QueryClient, account: &str) -> Result<AccountId, CliError> {
    let key = address_or_key(account, chain.prefix())?;
    if key.to_bytes().len() != ACCOUNT_BYTES {
        return Err(CliError::value("the account", key, "it is a contract, which has no key"));
    }
    if chain.balance(&key, chain.mix_denom()).await?.amount.is_zero() {
        return Err(CliError::value("the account", key, "it could not pay the fee of a vote: send it NYM first"));
    }
    Ok(key)
}

/// The member for whom the account governs: itself, or the one whose governance key it is.
async fn member_of(multisig: &Multisig<SigningClient>) -> Result<AccountId, CliError> {
    let own = multisig.ledger().address();
    if let Some(key) = multisig.governance_key(own).await? {
        return Err(CliError::Refused(format!("{own} casts only automatic votes: use its governance key {key}")));
    }
    for member in [Some(own.clone()), multisig.owner_of_governance_key(own).await?].into_iter().flatten() {
        if multisig.voter(&member).await?.unwrap_or(0) > 0 {
            return Ok(member);
        }
    }
    Err(CliError::Refused(format!("{own} is not a voting member of the quorum")))
}

/// Runs the messages in the multisig's name, so that a mistake shows now and not after the vote and the delay.
async fn simulate(
    session: &Session,
    governance: &Governance,
    multisig: &AccountId,
    messages: &[CosmosMsg],
) -> Result<(), CliError> {
    let chain = session.queries()?;
    let json = |bytes: &[u8]| {
        serde_json::from_slice::<Box<RawValue>>(bytes).map_err(|reason| CliError::value("the message", "", reason))
    };
    let mut sent: Vec<Any> = Vec::new();
    for message in messages {
        sent.push(match message {
            CosmosMsg::Wasm(WasmMsg::Execute { contract_addr, msg, funds }) => {
                execute_contract(multisig, &chain.address(contract_addr)?, &json(msg)?, funds)?
            }
            CosmosMsg::Wasm(WasmMsg::Migrate { contract_addr, new_code_id, msg }) => {
                migrate(multisig, &chain.address(contract_addr)?, *new_code_id, &json(msg)?)?
            }
            CosmosMsg::Bank(BankMsg::Send { to_address, amount }) => {
                bank_send(multisig, &chain.address(to_address)?, amount)
            }
            _ => continue,
        });
    }
    sent.push(execute_contract(multisig, multisig, &AnyExecuteMsg::EnsureGovernable {}, &[])?);
    let Err(error) = session.simulating(multisig.clone())?.simulate(sent, "").await else {
        return Ok(());
    };
    let Some(failure) = error.chain_failure() else { return Err(error.into()) };
    let mut words = with_dates(failure.contract_words().unwrap_or_else(|| crate::error::unwrapped(&failure.log)));
    let index = failure.log.split_once("message index: ").and_then(|(_, rest)| rest.split_once(':')?.0.parse().ok());
    if refusals::is_about_sender(&error)
        && let Some(CosmosMsg::Wasm(WasmMsg::Execute { contract_addr, .. })) =
            index.and_then(|index: usize| messages.get(index))
        && let Some(kind) = governance.kind_of(contract_addr)
        && let Some(advice) =
            refusals::on_admin(&chain, (kind, &chain.address(contract_addr)?), multisig, Some(multisig)).await
    {
        words = format!("{words}: {advice}");
    }
    Err(CliError::Refused(format!("the multisig could not execute this proposal now: {words}")))
}

/// Anybody can execute what has passed, in any order, so a correction has to cancel what it corrects.
async fn warn_of_rivals(governance: &Governance, messages: &[CosmosMsg]) -> Result<(), CliError> {
    let subject = |message: &CosmosMsg| match message {
        CosmosMsg::Wasm(WasmMsg::Execute { contract_addr, msg, .. }) => {
            let name =
                serde_json::from_slice::<Map<String, Value>>(msg).ok().and_then(|fields| fields.keys().next().cloned());
            Some((contract_addr.clone(), name))
        }
        CosmosMsg::Wasm(WasmMsg::Migrate { contract_addr, .. }) => Some((contract_addr.clone(), None)),
        CosmosMsg::Bank(BankMsg::Send { to_address, .. }) => Some((to_address.clone(), None)),
        _ => None,
    };
    let subjects: Vec<_> = messages.iter().filter_map(subject).collect();
    for details in governance.recent(0).await? {
        let Proposal { id, msgs, .. } = details.proposal;
        if msgs.iter().filter_map(subject).any(|other| subjects.contains(&other)) {
            say(&format!(
                "warning: proposal {id} is about the same setting. Both can take effect, in either order. Only if yours \
                 replaces it: nym-cli quorum propose cancel {id}"
            ));
        }
    }
    Ok(())
}

/// Whoever uploads next would choose the code.
pub(super) async fn require_code(governance: &Governance, messages: &[CosmosMsg]) -> Result<(), CliError> {
    for message in messages {
        if let CosmosMsg::Wasm(WasmMsg::Migrate { new_code_id, .. }) = message
            && !governance.has_code(*new_code_id).await?
        {
            return Err(CliError::Refused(format!("it migrates to code {new_code_id}, which does not exist yet")));
        }
    }
    Ok(())
}
