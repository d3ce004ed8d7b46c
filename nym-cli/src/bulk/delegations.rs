//! `mixnet delegators delegate-multi`. The table names targets, and the difference from the chain's state is sent. That
//! difference is tied to the account's sequence, so it cannot take effect after another transaction of the account.

mod stakes;

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use cosmwasm_std::coin;
use nym_files::Notation;
use nym_mixnet_contract::msg::ExecuteMsg;
use nym_mixnet_contract::types::{NodeId, QueuedRequest};
use nym_network::ChainDetails;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{ClientError, Outcome, SigningClient, execute_contract};

use self::stakes::{Action, Actions, Stakes};
use super::plan::{Plan, is_refused, name_refused_row};
use super::{Log, Options, Run, Step};
use crate::mixnet::costs::warn_of_rises;
use crate::mixnet::delegators::{Change, MultiDelegation};
use crate::output::{Output, for_people, progress};
use crate::table::{self, DecimalMark, Layout};
use crate::{CliError, Receipt, Session};

const COMMAND: &str = "delegate-multi";
/// Nodes per transaction.
const MAX_ROWS: usize = 50;
/// How often the difference is computed while other transactions of the account get in between.
const ATTEMPTS: u32 = 8;

/// For each node, the target in base units and its line in the table.
pub(crate) type Targets = BTreeMap<NodeId, (u128, Option<u64>)>;

/// Reads a table of node ID and amount.
pub(crate) fn read(path: &Path, chain: &ChainDetails, mark: Option<DecimalMark>) -> Result<Targets, CliError> {
    let denom = &chain.mix_denom;
    let synonyms = &["node", "nodeid", "mix", "mixid", "mixnode", "id"];
    let layout = Layout { key: "node_id", synonyms, default_unit: Some(&denom.display), chain };
    let node_id = |cell: &str| {
        let number = nym_files::base_units(cell, 0, Notation::Spreadsheet).ok();
        let node_id = number.and_then(|number| NodeId::try_from(number).ok());
        node_id.ok_or_else(|| format!("{} is not a node ID: write it in plain digits", nym_files::quote(cell)))
    };
    let mut targets = Targets::new();
    for row in table::read(path, &layout, mark, &node_id)? {
        if row.amount.denom != denom.base {
            return Err(row.error(path, format!("stake on nodes is in {}", denom.display)));
        }
        if let Some((_, Some(first))) = targets.insert(row.key, (row.amount.amount.u128(), Some(row.line))) {
            return Err(row.error(path, format!("node {} is listed twice, first in line {first}", row.key)));
        }
    }
    Ok(targets)
}

/// Brings the account's delegations to the amounts in a table.
pub(crate) async fn run(session: &Session, input: &Path, memo: &str, options: &Options) -> Result<Output, CliError> {
    let mixnet = &session.mixnet_transactions()?;
    let client = mixnet.ledger();
    let targets = read(input, &client.queries().config().chain, options.decimal_mark)?;
    let mut run =
        Run::new(session, client, COMMAND, memo, options, Log::open(session.mode, options, input, false)?).await?;
    run.lock().await?;
    if !run.mode.sends() {
        let (_, plan, changes) = difference(mixnet, &targets, memo).await?;
        return plan.preview(run.mode, client, memo, "changes", &changes).await;
    }
    Output::of(&reach(&mut run, mixnet, &targets).await?)
}

async fn reach(
    run: &mut Run<'_>,
    mixnet: &Mixnet<SigningClient>,
    targets: &Targets,
) -> Result<MultiDelegation, CliError> {
    let mut changes = Vec::new();
    for attempt in 1.. {
        match send_difference(run, mixnet, targets, &mut changes).await {
            Ok(()) => break,
            Err(CliError::Client(ClientError::SequenceContended { .. })) if attempt < ATTEMPTS => {
                progress("the account has sent another transaction: reading its delegations again");
                tokio::time::sleep(Duration::from_millis(250) * attempt).await;
            }
            Err(cause) => return Err(run.stopped(changes.len(), cause)),
        }
    }
    // A node whose moves were only redirected keeps its amount.
    changes.retain(|change| change.present != change.wanted);
    changes.sort_by_key(|change| change.node_id);
    let denom = &mixnet.ledger().queries().config().chain.mix_denom;
    let transactions = run.receipts.clone();
    Ok(MultiDelegation { changes, transactions, denom: denom.base.clone() })
}

async fn send_difference(
    run: &mut Run<'_>,
    mixnet: &Mixnet<SigningClient>,
    targets: &Targets,
    done: &mut Vec<Change>,
) -> Result<(), CliError> {
    let (sequence, mut plan, changes) = difference(mixnet, targets, &run.intent.memo).await?;
    // A new transaction competes with an undecided one for the sequence. Without a new one, that may yet undo the table.
    if let Some(undecided) = log_earlier(run, sequence).await?.filter(|_| changes.is_empty()) {
        return Err(undecided.into());
    }
    run.approve(&plan)?;
    let sent = run.send(&mut plan, Some(sequence)).await;
    done.extend(changes.into_iter().take(plan.sent));
    Ok(sent?)
}

/// Adds what interrupted runs achieved to the output file. Returns a transaction that may still take effect.
async fn log_earlier(run: &mut Run<'_>, sequence: u64) -> Result<Option<ClientError>, CliError> {
    let (queries, earlier, mut undecided) = (run.client.queries(), run.journal.earlier(&run.intent)?, None);
    let hashes: Vec<_> = earlier.iter().map(|(_, record)| record.signed.hash.to_string()).collect();
    run.log.resume(hashes.into_iter())?;
    for (entry, record) in earlier {
        let is_in_state = record.signed.sequence < sequence;
        match queries.outcome(&record.signed).await {
            Outcome::Included(_) if !is_in_state => return Err(contended(run.client)),
            Outcome::Included(sent) => run.log.add(queries, &record.intent.rows, &Receipt::from(&sent)).await,
            Outcome::Unknown { reason } if !is_in_state => {
                undecided = Some(ClientError::Uncertain { hash: record.signed.hash, reason });
                continue;
            }
            _ => {}
        }
        entry.remove()?;
    }
    Ok(undecided)
}

/// The account's next sequence, the plan that is valid with it, and the change that each step makes.
async fn difference(
    mixnet: &Mixnet<SigningClient>,
    targets: &Targets,
    memo: &str,
) -> Result<(u64, Plan, Vec<Change>), CliError> {
    let client = mixnet.ledger();
    let (sequence, stakes) = read_stakes(mixnet).await?;
    let mut refusal = None;
    for actions in stakes.plans(targets)? {
        let (steps, changes) = steps(mixnet, &stakes, targets, actions)?;
        match Plan::new(client, steps, memo, MAX_ROWS).await {
            Ok(plan) => {
                let growing: Vec<NodeId> = changes
                    .iter()
                    .filter(|change| change.wanted > change.present)
                    .map(|change| change.node_id)
                    .collect();
                warn_of_rises(mixnet, &growing).await;
                return Ok((sequence, plan, changes));
            }
            Err(CliError::Client(error)) if is_refused(&error) => refusal = refusal.or(Some(CliError::Client(error))),
            Err(error) => {
                refusal = refusal.or(Some(error));
                break;
            }
        }
    }
    let error = refusal.expect("there is at least one plan");
    name_refused_row(&error);
    Err(error)
}

/// Sequence and stakes as of one block, whichever nodes answer behind the endpoint.
async fn read_stakes(mixnet: &Mixnet<SigningClient>) -> Result<(u64, Stakes), CliError> {
    let (client, owner) = (mixnet.ledger(), mixnet.ledger().address());
    let settled = client.settled_sequence().await?;
    let block = client.queries().at(client.queries().application().await?.last_block_height.value())?;
    let sequence = block.existing_account(owner).await?.sequence;
    if sequence < settled {
        return Err(contended(client));
    }
    let contract = Mixnet::new(block, mixnet.address().clone());
    let stakes = Stakes::read(&contract, owner).await?;
    Ok((sequence, stakes))
}

fn contended(client: &SigningClient) -> CliError {
    ClientError::SequenceContended { address: client.address().clone(), attempts: ATTEMPTS }.into()
}

fn steps(
    mixnet: &Mixnet<SigningClient>,
    stakes: &Stakes,
    targets: &Targets,
    mut actions: Actions,
) -> Result<(Vec<Step>, Vec<Change>), ClientError> {
    let (sender, denom) = (mixnet.ledger().address(), mixnet.ledger().queries().mix_denom());
    let plain = |message: ExecuteMsg| execute_contract(sender, mixnet.address(), &message, &[]);
    let cancel = |request| plain(ExecuteMsg::CancelRequest { request });
    let mut steps = Vec::new();
    for (&node_id, &(wanted, line)) in targets {
        let (present, own) = (stakes.after_epoch(node_id), actions.remove(&node_id).unwrap_or_default());
        if present == wanted && own.is_empty() {
            continue;
        }
        let [from, to] = [present, wanted].map(|amount| for_people(&coin(amount, denom)));
        let mut description = format!("node {node_id}: {from} becomes {to}");
        if wanted > 0 && own.contains(&Action::Undelegate) {
            description += ", paid from your balance now, as the old stake returns only at the end of the epoch";
        }
        let row = [node_id.to_string(), present.to_string(), wanted.to_string()];
        let mut step = Step { line, description, row, messages: Vec::new(), pays: coin(0, denom), refund: 0 };
        for action in own {
            step.description.extend(effect(&action, denom).map(|effect| format!(", {effect}")));
            let message = match action {
                Action::CancelDelegation(refund) => {
                    step.refund = step.refund.saturating_add(refund);
                    cancel(QueuedRequest::Delegation { node_id })
                }
                Action::CancelUndelegation => cancel(QueuedRequest::Undelegation { node_id }),
                Action::CancelMove(event_id) => plain(ExecuteMsg::CancelMove { event_id }),
                Action::Undelegate => plain(ExecuteMsg::Undelegate { node_id }),
                Action::UndelegatePart(amount) => {
                    plain(ExecuteMsg::UndelegatePart { node_id, amount: coin(amount, denom) })
                }
                Action::Redelegate(to_node_id, amount) => {
                    plain(ExecuteMsg::Redelegate { node_id, to_node_id, amount: Some(coin(amount, denom)) })
                }
                Action::Delegate(amount) => {
                    step.pays = coin(amount, denom);
                    let funds = std::slice::from_ref(&step.pays);
                    execute_contract(sender, mixnet.address(), &ExecuteMsg::Delegate { node_id }, funds)
                }
            };
            step.messages.push(message?);
        }
        steps.push((step, Change { node_id, present: present.into(), wanted: wanted.into() }));
    }
    // Refunds come first, to pay for the other rows. Rows that only the messages of others change come last.
    steps.sort_by_key(|(step, _)| (step.messages.is_empty(), step.pays.amount.u128() >= step.refund));
    Ok(steps.into_iter().unzip())
}

/// Where an action sends stake that leaves a node, or what it cancels.
fn effect(action: &Action, denom: &str) -> Option<String> {
    let shown = |amount: u128| for_people(&coin(amount, denom));
    Some(match *action {
        Action::CancelDelegation(0) | Action::CancelUndelegation => "a queued undelegation is cancelled".to_owned(),
        Action::CancelDelegation(refund) => format!("{} of a queued delegation are refunded now", shown(refund)),
        Action::CancelMove(_) => "a queued move is cancelled".to_owned(),
        Action::UndelegatePart(amount) => format!("{} return at the end of the epoch", shown(amount)),
        Action::Redelegate(node_id, amount) => format!("{} move to node {node_id}", shown(amount)),
        Action::Undelegate | Action::Delegate(_) => return None,
    })
}
