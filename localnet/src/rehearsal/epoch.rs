//! Ends an epoch as the rewarders would, from any state of its transition. Every node performs alike.

use cosmwasm_std::{Addr, Binary, Order};
use nym_mixnet_contract::directory::encode_scores;
use nym_mixnet_contract::msg::EpochApprovals;
use nym_mixnet_contract::state::{EPOCH_STATUS, REWARDING_PARAMS, bonds};
use nym_mixnet_contract::types::{EpochState, EpochTransition, NodeId, Role, RoleAssignment};
use serde_json::{Value, json};

use super::stage::{Done, MIXNET, Stage};

/// In percent. It is below 100, so that performance counts in the rewards.
const PERFORMANCE: u8 = 97;
/// Rewards or requests in one message.
const BATCH: u32 = 250;
/// Enough for a million requests.
const MAX_STEPS: usize = 4_000;

/// Executes all queued requests, and gives roles to nodes.
pub(super) fn empty_queue(stage: &mut Stage<'_>) -> Done {
    // A transition that is under way leaves the requests that were made during it.
    if EPOCH_STATUS.load(&stage.stored(MIXNET))?.state != EpochState::InProgress {
        turn(stage)?;
    }
    turn(stage)
}

pub(super) fn turn(stage: &mut Stage<'_>) -> Done {
    let start = transition(stage)?;
    let rewarders: Vec<Addr> = start.turns.iter().map(|turn| turn.rewarder.clone()).collect();
    let first = start.turns.first().ok_or("the contract names no rewarder")?;
    stage.wait_until(first.from);
    let is_by_approval = approvals(stage)?.required;
    if !is_by_approval {
        let take = json!({"take_epoch_transition": {"epoch": start.epoch, "sheet": sheet()}});
        stage.call_large(&first.rewarder, MIXNET, &take)?;
    }
    for _ in 0..MAX_STEPS {
        let now = transition(stage)?;
        if now.epoch != start.epoch {
            stage.wait_until(0);
            return Ok(());
        }
        if is_by_approval {
            step_by_approval(stage, &now, &rewarders)?;
        } else {
            step_alone(stage, now.state, &first.rewarder)?;
        }
    }
    Err("the epoch does not end".into())
}

fn step_by_approval(stage: &mut Stage<'_>, now: &EpochTransition, rewarders: &[Addr]) -> Done {
    let epoch = now.epoch;
    match now.state {
        EpochState::InProgress => {
            let Some(proposal) = approvals(stage)?.proposals.into_iter().next() else {
                let performances = Binary::from(vec![PERFORMANCE; work_due(stage)?.len()]);
                let proposal =
                    json!({"epoch": epoch, "sheet": sheet(), "height": now.height, "performances": performances});
                return stage.call_large(&rewarders[0], MIXNET, &json!({ "propose_epoch": proposal }));
            };
            let next = rewarders.iter().find(|rewarder| !proposal.approvals.contains(rewarder));
            let approval = json!({"approve_epoch": {"epoch": epoch, "proposer": proposal.proposer}});
            stage.call_large(next.unwrap_or(&rewarders[0]), MIXNET, &approval)
        }
        EpochState::RoleAssignment { .. } if now.holder.is_some() => {
            let nodes = bonded(stage)?;
            let scores = Binary::from(encode_scores(&nodes.iter().map(|node| (*node, PERFORMANCE)).collect()));
            let approval = json!({"approve_roles": {"epoch": epoch, "roles": roles(stage, &nodes)?, "scores": scores}});
            for rewarder in rewarders {
                stage.call_large(rewarder, MIXNET, &approval)?;
                if transition(stage)?.epoch != epoch {
                    return Ok(());
                }
            }
            Err("the approvals of all rewarders do not end the epoch".into())
        }
        _ => stage.call_large(&rewarders[0], MIXNET, &json!({"advance_epoch": {"epoch": epoch, "limit": BATCH}})),
    }
}

fn step_alone(stage: &mut Stage<'_>, state: EpochState, rewarder: &Addr) -> Done {
    let messages: Vec<Value> = match state {
        EpochState::InProgress => return Err("the transition does not begin".into()),
        EpochState::Rewarding { last_rewarded, .. } => {
            let due = work_due(stage)?.into_iter().filter(|(node_id, _)| *node_id > last_rewarded);
            let params = |work| json!({"performance": format!("0.{PERFORMANCE}"), "work_factor": work});
            due.map(|(node_id, work)| json!({"reward_node": {"node_id": node_id, "params": params(work)}})).collect()
        }
        EpochState::ReconcilingEvents => vec![json!({"reconcile_epoch_events": {"limit": BATCH}})],
        EpochState::RoleAssignment { .. } => {
            let roles = roles(stage, &bonded(stage)?)?;
            roles.iter().map(|assignment| json!({"assign_roles": {"assignment": assignment}})).collect()
        }
    };
    if messages.is_empty() {
        return Err("no reward is due, yet the contract waits for one".into());
    }
    messages.iter().try_for_each(|message| stage.call_large(rewarder, MIXNET, message))
}

/// The oldest nodes fill the places. A draw would differ between the forks, and with it the rewards.
fn roles(stage: &Stage<'_>, nodes: &[NodeId]) -> Done<Vec<RoleAssignment>> {
    let sizes = REWARDING_PARAMS.load(&stage.stored(MIXNET))?.rewarded_set;
    let mut nodes = nodes.iter().copied();
    let fill =
        |role| RoleAssignment { role, nodes: nodes.by_ref().take(sizes.maximum_role_count(role) as usize).collect() };
    Ok(Role::IN_ORDER_OF_ASSIGNMENT.map(fill).into())
}

fn bonded(stage: &Stage<'_>) -> Done<Vec<NodeId>> {
    Ok(bonds().keys(&stage.stored(MIXNET), None, None, Order::Ascending).collect::<Result<_, _>>()?)
}

fn transition(stage: &Stage<'_>) -> Done<EpochTransition> {
    stage.query(MIXNET, &json!({"get_epoch_transition": {}}))
}

fn approvals(stage: &Stage<'_>) -> Done<EpochApprovals> {
    stage.query(MIXNET, &json!({"get_epoch_approvals": {}}))
}

fn work_due(stage: &Stage<'_>) -> Done<Vec<(NodeId, String)>> {
    stage.query(MIXNET, &json!({"get_work_factors": {}}))
}

/// The contract checks only the form of a sheet's hash.
fn sheet() -> String {
    hex::encode(rand::random::<[u8; 32]>())
}
