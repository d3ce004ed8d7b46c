//! `mixnet delegators delegate-multi`. The table names targets, and the difference from the chain's state is sent. That
//! difference is tied to the account's sequence, so it cannot take effect after another transaction of the account.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use cosmwasm_std::coin;
use futures::TryStreamExt;
use nym_input::Notation;
use nym_mixnet_contract::msg::ExecuteMsg;
use nym_mixnet_contract::types::{Delegation, NodeId, QueuedRequest};
use nym_network::ChainDetails;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{ClientError, Outcome, SigningClient, execute_contract};

use super::plan::{Plan, is_refused, name_refused_row};
use super::{Log, Options, Run, Step};
use crate::invocation::Mode;
use crate::mixnet::delegators::{Change, MultiDelegation, pending_requests};
use crate::output::{Output, for_people, is_typed, progress};
use crate::table::{self, DecimalMark, Layout};
use crate::{CliError, Receipt};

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
        let number = nym_input::base_units(cell, 0, Notation::Spreadsheet).ok();
        let node_id = number.and_then(|number| NodeId::try_from(number).ok());
        node_id.ok_or_else(|| format!("{} is not a node ID: write it in plain digits", nym_input::quote(cell)))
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
pub(crate) async fn run(
    mixnet: &Mixnet<SigningClient>,
    input: &Path,
    memo: &str,
    options: &Options,
) -> Result<Output, CliError> {
    let client = mixnet.ledger();
    let targets = read(input, &client.queries().config().chain, options.decimal_mark)?;
    let mut run = Run::new(client, COMMAND, memo, options, Log::open(options, input, false)?).await?;
    run.lock().await?;
    if !Mode::sends() {
        let (_, plan, changes) = difference(mixnet, &targets, memo).await?;
        return plan.preview(client, memo, "changes", &changes).await;
    }
    Output::of(&reach(&mut run, mixnet, &targets).await?)
}

/// The same without a table or a question.
pub(crate) async fn apply(
    mixnet: &Mixnet<SigningClient>,
    targets: &Targets,
    memo: &str,
) -> Result<MultiDelegation, CliError> {
    let options = Options { yes: true, ..Options::default() };
    let mut run = Run::new(mixnet.ledger(), COMMAND, memo, &options, Log::default()).await?;
    reach(&mut run, mixnet, targets).await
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
    changes.sort_by_key(|change| change.node_id);
    let denom = &mixnet.ledger().queries().config().chain.mix_denom;
    let transactions = run.receipts.clone();
    Ok(MultiDelegation { changes, transactions, denom: denom.base.clone(), exponent: denom.display_exponent })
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
    run.approve(&plan, is_typed())?;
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
    let (sequence, stakes) = stakes(mixnet).await?;
    let (cancelling, changes) = steps(mixnet, &stakes, targets, true)?;
    let error = match Plan::new(client, cancelling, memo, MAX_ROWS).await {
        Ok(plan) => return Ok((sequence, plan, changes)),
        Err(error) => error,
    };
    // Upstream's contract cannot cancel requests.
    if matches!(&error, CliError::Client(error) if is_refused(error)) {
        let (queueing, changes) = steps(mixnet, &stakes, targets, false)?;
        if let Ok(plan) = Plan::new(client, queueing, memo, MAX_ROWS).await {
            return Ok((sequence, plan, changes));
        }
    }
    name_refused_row(&error);
    Err(error)
}

/// Sequence and stakes as of one block, whichever nodes answer behind the endpoint.
async fn stakes(mixnet: &Mixnet<SigningClient>) -> Result<(u64, BTreeMap<NodeId, Stake>), CliError> {
    let (client, owner) = (mixnet.ledger(), mixnet.ledger().address());
    let settled = client.settled_sequence().await?;
    let block = client.queries().at(client.queries().application().await?.last_block_height.value())?;
    let sequence = block.existing_account(owner).await?.sequence;
    if sequence < settled {
        return Err(contended(client));
    }
    let contract = Mixnet::new(block, mixnet.address().clone());
    let standing: Vec<Delegation> = contract.delegator_delegations(owner).try_collect().await?;
    let queued = pending_requests(&contract, owner).await?;
    let mut stakes = BTreeMap::<NodeId, Stake>::new();
    // What the vesting contract has delegated is not this account's to change.
    for delegation in standing.into_iter().filter(|delegation| delegation.proxy.is_none()) {
        stakes.entry(delegation.node_id).or_default().standing = delegation.amount.amount.u128();
    }
    for request in queued.into_iter().filter(|request| request.proxy.is_none()) {
        stakes.entry(request.node_id).or_default().queued.push(request.amount.map(|coin| coin.amount.u128()));
    }
    Ok((sequence, stakes))
}

fn contended(client: &SigningClient) -> CliError {
    ClientError::SequenceContended { address: client.address().clone(), attempts: ATTEMPTS }.into()
}

fn steps(
    mixnet: &Mixnet<SigningClient>,
    stakes: &BTreeMap<NodeId, Stake>,
    targets: &Targets,
    may_cancel: bool,
) -> Result<(Vec<Step>, Vec<Change>), ClientError> {
    let (sender, denom) = (mixnet.ledger().address(), mixnet.ledger().queries().mix_denom());
    let mut steps = Vec::new();
    for (&node_id, &(wanted, line)) in targets {
        let stake = stakes.get(&node_id).cloned().unwrap_or_default();
        let present = stake.after_epoch();
        if present == wanted {
            continue;
        }
        let [from, to] = [present, wanted].map(|amount| for_people(&coin(amount, denom)));
        let mut description = format!("node {node_id}: {from} becomes {to}");
        if (1..stake.standing).contains(&wanted) {
            description += ", paid from your balance now, as the old stake returns only at the end of the epoch";
        }
        let row = [node_id.to_string(), present.to_string(), wanted.to_string()];
        let mut step = Step { line, description, row, messages: Vec::new(), pays: coin(0, denom), refund: 0 };
        for action in stake.actions(wanted, may_cancel) {
            let cancel = |request| (ExecuteMsg::CancelRequest { request }, vec![]);
            let (message, funds) = match action {
                Action::CancelDelegation(refund) => {
                    step.refund = step.refund.saturating_add(refund);
                    cancel(QueuedRequest::Delegation { node_id })
                }
                Action::CancelUndelegation => cancel(QueuedRequest::Undelegation { node_id }),
                Action::Undelegate => (ExecuteMsg::Undelegate { node_id }, vec![]),
                Action::Delegate(amount) => {
                    step.pays = coin(amount, denom);
                    (ExecuteMsg::Delegate { node_id }, vec![step.pays.clone()])
                }
            };
            step.messages.push(execute_contract(sender, mixnet.address(), &message, &funds)?);
        }
        steps.push((step, Change { node_id, present: present.into(), wanted: wanted.into() }));
    }
    // Refunds come first, to pay for the other rows.
    steps.sort_by_key(|(step, _)| step.pays.amount.u128() >= step.refund);
    Ok(steps.into_iter().unzip())
}

/// The account's stake on one node, in base units.
#[derive(Clone, Default)]
struct Stake {
    standing: u128,
    /// Requests in order: an amount to add, or `None` to undelegate.
    queued: Vec<Option<u128>>,
}

#[derive(Debug, PartialEq)]
enum Action {
    /// Refunds this amount at once.
    CancelDelegation(u128),
    CancelUndelegation,
    Undelegate,
    Delegate(u128),
}

impl Stake {
    fn after_epoch(&self) -> u128 {
        self.queued.iter().fold(self.standing, |stake, request| request.map_or(0, |added| stake.saturating_add(added)))
    }

    /// Cancels the requests that are in the way, newest first, and queues the rest. The contract returns a standing
    /// delegation only as a whole.
    fn actions(mut self, wanted: u128, may_cancel: bool) -> Vec<Action> {
        // The contract keeps a delegation, an undelegation and one more request. Longer queues are from before a migration.
        let after_first = self.queued.iter().skip(usize::from(matches!(self.queued.first(), Some(Some(_)))));
        let may_cancel = may_cancel && matches!(after_first.collect::<Vec<_>>()[..], [] | [None] | [None, _]);
        let mut actions = Vec::new();
        while may_cancel
            && (self.after_epoch() > wanted || (wanted >= self.standing && self.queued.contains(&None)))
            && let Some(request) = self.queued.pop()
        {
            actions.push(match request {
                None if !self.queued.contains(&None) => Action::CancelUndelegation,
                // A second undelegation holds the place of a delegation, and is cancelled as one.
                _ => Action::CancelDelegation(request.unwrap_or(0)),
            });
        }
        if self.after_epoch() > wanted {
            self.queued.push(None);
            actions.push(Action::Undelegate);
        }
        if self.after_epoch() < wanted {
            actions.push(Action::Delegate(wanted - self.after_epoch()));
        }
        actions
    }
}

#[cfg(test)]
mod tests {
    use super::Action::{CancelDelegation, CancelUndelegation, Delegate, Undelegate};
    use super::Stake;

    #[test]
    fn queued_requests_are_cancelled_before_new_ones_are_made() {
        for (standing, queued, wanted, actions) in [
            (100, vec![], 150, vec![Delegate(50)]),
            (100, vec![], 40, vec![Undelegate, Delegate(40)]),
            (100, vec![], 0, vec![Undelegate]),
            (0, vec![Some(100)], 60, vec![CancelDelegation(100), Delegate(60)]),
            (100, vec![Some(9)], 40, vec![CancelDelegation(9), Undelegate, Delegate(40)]),
            (100, vec![None, Some(1)], 100, vec![CancelDelegation(1), CancelUndelegation]),
            (100, vec![None, Some(1)], 40, vec![Delegate(39)]),
            (100, vec![Some(9), None, None], 110, vec![CancelDelegation(0), CancelUndelegation, Delegate(1)]),
            (100, vec![Some(9), Some(9)], 100, vec![Undelegate, Delegate(100)]),
        ] {
            assert_eq!(Stake { standing, queued }.actions(wanted, true), actions);
        }
        assert_eq!(Stake { standing: 100, queued: vec![None] }.actions(100, false), [Delegate(100)]);
    }
}
