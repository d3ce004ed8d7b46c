//! Partial undelegations and redelegations, which the contract calls moves.

use cosmwasm_std::coin;
use nym_contracts_common::compare_contract_versions;
use nym_mixnet_contract::msg::{ExecuteMsg, PendingMove, PendingMovesResponse, QueryMsg, QueuedExit};
use nym_mixnet_contract::types::NodeId;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{AccountId, ClientError, Ledger, SigningClient, Transaction};

use super::costs::warn_of_rises;
use super::delegators::{ensure_executed, pending_requests};
use super::moments::{epoch_end, exit_time, send};
use crate::journal::once;
use crate::output::{for_people, say};
use crate::{CliError, Done, Session};

/// The first version of the contract with moves and `complete_exit`.
const FIRST_VERSION: &str = "1.7.0";
const PAGE_SIZE: u32 = 100;
const VESTING: &str =
    "yours is of vesting tokens, which cannot be moved or split: use `nym-cli mixnet delegators undelegate-vesting`";

/// Withdraws a part of a delegation, in base units.
pub(crate) async fn undelegate_part(
    session: &Session,
    mixnet: &Mixnet<SigningClient>,
    node_id: NodeId,
    amount: u128,
) -> Result<Done, CliError> {
    ensure_supported(mixnet).await?;
    ensure_executed(mixnet, node_id, VESTING).await?;
    let amount = coin(amount, mixnet.ledger().queries().mix_denom());
    let what = format!("undelegate {amount} from node {node_id}");
    let sent =
        send_once(session, mixnet, &ExecuteMsg::UndelegatePart { node_id, amount: amount.clone() }, &what).await?;
    let (amount, when) = (for_people(&amount), exit_time(mixnet).await);
    Ok(Done::new(format!("{amount} are returned from node {node_id} {when}, with the delegation's rewards"), &sent))
}

/// Moves so many base units to another node, or the whole delegation with its rewards.
pub(crate) async fn redelegate(
    session: &Session,
    mixnet: &Mixnet<SigningClient>,
    node_id: NodeId,
    to_node_id: NodeId,
    amount: Option<u128>,
) -> Result<Done, CliError> {
    ensure_supported(mixnet).await?;
    ensure_executed(mixnet, node_id, VESTING).await?;
    warn_of_rises(mixnet, &[to_node_id]).await;
    let amount = amount.map(|amount| coin(amount, mixnet.ledger().queries().mix_denom()));
    let route = format!("from node {node_id} to node {to_node_id}");
    let what = format!("redelegate {} {route}", amount.as_ref().map_or_else(|| "all".to_owned(), ToString::to_string));
    let sent =
        send_once(session, mixnet, &ExecuteMsg::Redelegate { node_id, to_node_id, amount: amount.clone() }, &what)
            .await?;
    let when = epoch_end(mixnet).await;
    let outcome = match amount {
        Some(amount) => format!("{} move {route} {when}; the rewards are paid out then", for_people(&amount)),
        None => format!("your delegation moves {route} {when}, with its rewards"),
    };
    Ok(Done::new(outcome, &sent))
}

/// Cancels all queued redelegations from a node.
pub(crate) async fn cancel_redelegations(
    mixnet: &Mixnet<SigningClient>,
    node_id: NodeId,
) -> Result<Transaction, CliError> {
    ensure_supported(mixnet).await?;
    let mut moves = pending(mixnet, Some(mixnet.ledger().address())).await?;
    moves.retain(|queued| queued.node_id == node_id && queued.to_node_id.is_some());
    if moves.is_empty() {
        let what = format!("a queued redelegation from node {node_id}");
        return Err(CliError::NotFound { what, hint: "name the node that the stake would leave" });
    }
    cancel(mixnet, &moves).await
}

/// Cancels all queued partial undelegations from a node. `None` if there are none, or if a whole one is queued after them.
pub(crate) async fn cancel_parts(
    mixnet: &Mixnet<SigningClient>,
    node_id: NodeId,
) -> Result<Option<Transaction>, CliError> {
    let owner = mixnet.ledger().address();
    let mut moves = pending(mixnet, Some(owner)).await?;
    moves.retain(|queued| queued.node_id == node_id && queued.to_node_id.is_none());
    if moves.is_empty() {
        return Ok(None);
    }
    let requests = pending_requests(mixnet, owner).await?;
    if requests.iter().any(|request| request.undelegates(node_id)) {
        return Ok(None);
    }
    cancel(mixnet, &moves).await.map(Some)
}

/// Warns of the account's queued redelegations from a node that `matters` selects. A failed query does not stop the command.
pub(crate) async fn warn_of_redelegations(
    mixnet: &Mixnet<SigningClient>,
    node_id: NodeId,
    matters: fn(&PendingMove) -> bool,
) {
    let moves = pending(mixnet, Some(mixnet.ledger().address())).await.unwrap_or_default();
    for queued in moves.iter().filter(|queued| queued.node_id == node_id && matters(queued)) {
        let Some(target) = queued.to_node_id else { continue };
        let amount = queued.amount.as_ref().map_or_else(|| "all your stake".to_owned(), for_people);
        say(&format!(
            "warning: a queued redelegation moves {amount} from node {node_id} to node {target}; to cancel it: nym-cli mixnet \
             delegators cancel redelegate --mix-id {node_id}"
        ));
    }
}

/// Whether the contract has moves and `complete_exit`.
pub(crate) async fn are_supported(mixnet: &Mixnet<impl Ledger>) -> Result<bool, CliError> {
    let version = mixnet.contract_version().await?.version;
    Ok(compare_contract_versions(&version, FIRST_VERSION).is_ok_and(|order| order.is_ge()))
}

/// The queued moves of an account or of all, in the order of the queue. An older contract has none.
pub(crate) async fn pending<L: Ledger>(
    mixnet: &Mixnet<L>,
    owner: Option<&AccountId>,
) -> Result<Vec<PendingMove>, CliError> {
    let mut moves: Vec<PendingMove> = Vec::new();
    let mut start_after = None;
    let owner = owner.map(ToString::to_string);
    loop {
        let query = QueryMsg::GetPendingMoves { owner: owner.clone(), start_after, limit: Some(PAGE_SIZE) };
        let page: PendingMovesResponse = match mixnet.ask(&query).await {
            Err(ClientError::Chain(_)) if !are_supported(mixnet).await? => break,
            page => page?,
        };
        if page.moves.is_empty() || (start_after.is_some() && page.start_next_after == start_after) {
            break;
        }
        start_after = page.start_next_after.filter(|_| page.moves.len() >= PAGE_SIZE as usize);
        moves.extend(page.moves);
        if start_after.is_none() {
            break;
        }
    }
    moves.sort_by_key(|queued| queued.event_id);
    Ok(moves)
}

/// Whether anybody's exit has passed its deadline.
pub(super) async fn is_an_exit_overdue(mixnet: &Mixnet) -> Result<bool, CliError> {
    let query = QueryMsg::GetOldestExit {};
    let (is_supported, oldest, block) =
        tokio::join!(are_supported(mixnet), mixnet.ask::<Option<QueuedExit>>(&query), mixnet.ledger().latest_block());
    let now = block?.time;
    Ok(is_supported? && oldest?.is_some_and(|exit| exit.deadline <= now))
}

async fn ensure_supported(mixnet: &Mixnet<SigningClient>) -> Result<(), CliError> {
    if are_supported(mixnet).await? {
        return Ok(());
    }
    Err(CliError::Refused(format!(
        "moving stake or withdrawing a part of it needs mixnet contract {FIRST_VERSION}, and this network's is older: \
         undelegate everything, then delegate again"
    )))
}

/// A repeated move would take the amount twice, so it is journalled like a payment.
async fn send_once(
    session: &Session,
    mixnet: &Mixnet<SigningClient>,
    message: &ExecuteMsg,
    what: &str,
) -> Result<Transaction, CliError> {
    once(session, mixnet.ledger(), what.to_owned(), send(|| mixnet.execute(message, Vec::new(), what))).await
}

async fn cancel(mixnet: &Mixnet<SigningClient>, moves: &[PendingMove]) -> Result<Transaction, CliError> {
    let messages: Vec<_> =
        moves.iter().rev().map(|queued| (ExecuteMsg::CancelMove { event_id: queued.event_id }, Vec::new())).collect();
    let sent = send(|| mixnet.execute_many(&messages, "cancelling moves of stake")).await?;
    Ok(sent)
}
