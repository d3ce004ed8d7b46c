//! Making and listing governance proposals.

use cosmwasm_std::{BankMsg, CosmosMsg, WasmMsg};
use nyxd_client::multisig::contract::msg::AnyExecuteMsg;
use nyxd_client::{AccountId, Any, ClientError, QuorumContracts, SigningClient, bank_send, execute_contract, migrate};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::changes::Change;
use super::explanation::{actions, standing};
use crate::args::Ran;
use crate::output::{Output, once_sent};
use crate::{CliError, Receipt, Session};

pub(super) async fn propose(session: &Session, change: Change, reason: String) -> Ran {
    let client = session.signing()?;
    let multisig = QuorumContracts::of(&session.network()?, client.clone())?.multisig;
    if multisig.voter(client.address()).await?.unwrap_or(0) == 0 {
        return Err(CliError::Refused(format!("{} is not a voting member of the quorum", client.address())));
    }
    let messages = change.messages(session).await?;
    simulate(session, multisig.address(), &messages).await?;
    let actions = actions(session, &messages).await?;
    let (id, sent) = multisig.propose_governance(reason, messages).await?;

    let read =
        async { Ok::<_, ClientError>(standing(&multisig.proposal(id).await?, multisig.schedule(id).await?.as_ref())) };
    let standing = once_sent("the proposal cannot be read back", read.await).unwrap_or_else(|| "made".to_owned());
    let receipt = Receipt::from(&sent);
    let text = format!(
        "proposal {id}: {standing}\n  {}\nyour vote is counted; the others run: nym-cli quorum vote {id} yes\n{receipt}",
        actions.join("\n  ")
    );
    let mut result = json!(receipt);
    (result["proposal_id"], result["actions"]) = (id.into(), actions.into());
    Ok(Output::json(&result)?.with_text(text))
}

/// Runs the messages in the multisig's name, so that a mistake shows now and not after the vote and the delay.
async fn simulate(session: &Session, multisig: &AccountId, messages: &[CosmosMsg]) -> Result<(), CliError> {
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
    let Err(error) = SigningClient::previewing(chain, multisig.clone(), None, drop)?.simulate(sent, "").await else {
        return Ok(());
    };
    Err(match error.chain_failure() {
        Some(failure) => {
            let words = failure.contract_words().unwrap_or(&failure.log);
            CliError::Refused(format!("the quorum could not execute this proposal now: {words}"))
        }
        None => error.into(),
    })
}

/// The latest governance proposals, without the payouts between them.
pub(super) async fn list(session: &Session, limit: usize) -> Ran {
    let multisig = QuorumContracts::of(&session.network()?, session.queries()?)?.multisig;
    let (mut next, mut found, mut lines) =
        (multisig.last_governance_proposal().await?, Vec::<Value>::new(), Vec::new());
    while let Some(id) = next.filter(|_| found.len() < limit) {
        let (proposal, schedule) = (multisig.proposal(id).await?, multisig.schedule(id).await?);
        let actions = actions(session, &proposal.msgs).await?;
        lines.push(format!("proposal {id}: {}\n  {}", standing(&proposal, schedule.as_ref()), actions.join("\n  ")));
        let mut entry = json!(proposal);
        (entry["actions"], entry["schedule"]) = (actions.into(), json!(schedule));
        found.push(entry);
        next = schedule.and_then(|schedule| schedule.previous);
    }
    Output::list(&found, if lines.is_empty() { "No governance proposals".to_owned() } else { lines.join("\n") })
}
