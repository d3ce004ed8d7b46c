//! The gas of the mixnet contract's wasm with 250 bonded nodes, against that of upstream's version 1.5.1.
//!
//! Upstream's figures are constants, recorded on nyxlet with 250 nodes. Every figure is a whole transaction whose only signer
//! pays the fee, except that of a page, which is what counts against a node's limit for queries.

use std::fs;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use cosmrs::Any;
use cosmrs::crypto::secp256k1::SigningKey;
use cosmrs::proto::cosmos::bank::v1beta1::MsgSend;
use cosmrs::proto::cosmos::base::v1beta1::Coin;
use cosmrs::proto::cosmwasm::wasm::v1::{MsgExecuteContract, MsgInstantiateContract, MsgStoreCode};
use cosmrs::proto::tendermint::v0_38::abci::ExecTxResult;
use cosmrs::proto::traits::{Message, Name};
use cosmrs::tx::{Body, Fee, SignDoc, SignerInfo};
use nym_contract_scenarios::Contract;
use nym_contract_scenarios::mixnet::{NodeIdentity, instantiation, nym, percent, usual_costs};
use nym_mixnet_contract::directory::encode_scores;
use nym_mixnet_contract::msg::{ExecuteMsg, QueryMsg};
use nym_mixnet_contract::types::{
    EpochState, EpochTransition, NodeId, NodeRewardingParameters, NymNode, Rewarders, RewardingParams, Role,
    RoleAssignment,
};
use nyxlet::chain::Mining;
use nyxlet::clock::Nanos;
use nyxlet::gas::GasMeter;
use nyxlet::wasm::DEFAULT_QUERY_GAS_LIMIT;
use nyxlet::wasm::keeper::Keeper;
use nyxlet::wasm::vm::engine::Engine;
use nyxlet::{Config, Handle, Nyxlet};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, from_value, json};

use crate::Options;
use crate::row::{Goal, Row};

/// Accounts, by their number on the chain. The admin is also the rewarder until there is a group.
const ADMIN: usize = 0;
const MEMBERS: Range<usize> = 1..8;
const OPERATORS: Range<usize> = 8..258;
const DELEGATORS: Range<usize> = 258..358;
/// They bond last, so that an epoch is measured with 1,000 nodes too.
const MORE_OPERATORS: Range<usize> = 358..1108;

const NODES: NodeId = 250;
const REWARDED: usize = 240;
/// In unym: a pledge, and a delegation. With this stake even a standby node earns more than its costs.
const STAKE: u128 = 10_000_000_000;
/// Every node's performance, in percent.
const PERFORMANCE: u8 = 97;
/// The batch sizes of `nym_epochs::Driver`.
const REWARDS_AT_ONCE: u32 = 250;
const REQUESTS_AT_ONCE: u32 = 1000;
const GAS_LIMIT: u64 = 50_000_000;

/// All rows about gas.
pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let mut chain = Chain::deploy(options).await?;
    // The last bond and the last delegation count. Each is the first transaction of its account, and each delegation goes to
    // another node.
    let (mut bond, mut delegate) = (0, 0);
    for (operator, number) in OPERATORS.zip(1..=u8::MAX) {
        bond = chain.bond(operator, &NodeIdentity::number(number), STAKE).await?;
    }
    for (delegator, node_id) in DELEGATORS.zip(1..=NODES) {
        let message = chain.call(delegator, &ExecuteMsg::Delegate { node_id }, unym(STAKE))?;
        delegate = gas(&chain.succeed(delegator, vec![message], "").await?)?;
    }
    // With one request more, the message that executes the hundred does not also write the table of stakes. An epoch's row has that.
    let message = chain.call(OPERATORS.start, &ExecuteMsg::PledgeMore {}, unym(STAKE))?;
    chain.succeed(OPERATORS.start, vec![message], "").await?;
    // The first epoch has nothing to reward.
    chain.end_epoch().await?;
    chain.execute(ADMIN, &[ExecuteMsg::BeginEpochTransition {}], "").await?;
    let reconcile = chain.execute(ADMIN, &[ExecuteMsg::ReconcileEpochEvents { limit: Some(100) }], "").await?;
    chain.execute(ADMIN, &[ExecuteMsg::ReconcileEpochEvents { limit: None }], "").await?;
    chain.execute(ADMIN, &chain.assignments()?, "").await?;

    chain.appoint_group(options).await?;
    let parts = epoch_with_approvals(&mut chain).await?;
    let epoch: u32 = parts.iter().map(|(_, gas)| gas).sum();
    let mut rows = vec![
        against("bond", bond, 237_377, 1.21),
        against("delegate", delegate, 169_852, 1.08),
        against("reconcile 100 delegations", reconcile, 4_225_429, 1.04),
        // Upstream's one rewarder pays 12,608,864 for the rewards, and 554,585 to begin and to assign roles.
        against("epoch of 240 rewarded nodes, all that 7 members send", epoch, 13_163_449, 0.7),
    ];
    rows.extend(parts.map(|(part, gas)| Row::figure(format!("  {part}"), f64::from(gas), "gas")));
    for (work, query, peer) in [
        ("page of 50 bonds", QueryMsg::GetNymNodeBondsPaged { limit: Some(50), start_after: None }, 145_363),
        (
            "page of 50 detailed nodes",
            QueryMsg::GetNymNodesDetailedPaged { limit: Some(50), start_after: None },
            360_061,
        ),
        ("page of 100 delegations", QueryMsg::GetAllDelegations { limit: Some(100), start_after: None }, 182_262),
    ] {
        rows.push(against(work, chain.query::<Value>(&query)?.1, peer, 1.04));
    }

    let alone = f64::from(epoch_without_approvals(&mut chain).await?);
    rows.push(Row::figure("epoch that one of the members decides, no approvals", alone, "gas"));
    rows.push(Row::new("  with approvals by without", f64::from(epoch) / alone, "times", Goal::AtMost(1.3)));
    rows.push(against(
        "epoch with 1,000 bonded nodes, 7 members",
        epoch_of_a_thousand(&mut chain).await?,
        13_163_449,
        0.8,
    ));
    Ok(rows)
}

/// Every new node's stake takes three bytes of the table, as a saturated one's does, and two of five have a delegation. Records
/// grow with their first reward, so the sixth epoch counts.
async fn epoch_of_a_thousand(chain: &mut Chain) -> Result<u32> {
    for operator in MORE_OPERATORS {
        let mut seed = [0; 32];
        seed[..8].copy_from_slice(&u64::try_from(operator)?.to_be_bytes());
        chain.bond(operator, &NodeIdentity::from_seed(seed), 10 * STAKE).await?;
        if operator % 5 < 2 {
            let message = chain.call(operator, &ExecuteMsg::Delegate { node_id: chain.nodes }, unym(STAKE))?;
            chain.succeed(operator, vec![message], "").await?;
        }
    }
    chain.execute(ADMIN, &[ExecuteMsg::RequireEpochApprovals { required: true }], "").await?;
    for _ in 0..5 {
        epoch_with_approvals(chain).await?;
    }
    Ok(epoch_with_approvals(chain).await?.iter().map(|(_, gas)| gas).sum())
}

/// A row whose ratio is ours/peer, and may reach `most`.
fn against(work: &str, ours: u32, peer: u32, most: f64) -> Row {
    let (ours, peer) = (f64::from(ours), f64::from(peer));
    let (ratio, goal) = (ours / peer, format!("<= {most:.2}"));
    Row { peer: Some(peer), ratio: Some(ratio), goal, holds: ratio <= most, ..Row::figure(work, ours, "gas") }
}

/// The gas of each part of an epoch with an empty queue, sent as `nym_epochs::Driver` sends it.
///
/// A member approves as soon as it sees something to approve, so this is the case in which none learns in time that five are
/// enough: one proposal, six approvals of it and seven of the roles. Two of each come too late, fail, and still cost gas.
async fn epoch_with_approvals(chain: &mut Chain) -> Result<[(&'static str, u32); 6]> {
    let transition = chain.end_epoch().await?;
    let (epoch, members) = (transition.epoch, chain.rewarders(&transition)?);
    ensure!(members.len() == MEMBERS.len(), "the group has {} rewarders", members.len());
    let memo = format!("epoch {epoch}");

    let performances = vec![PERFORMANCE; REWARDED].into();
    let propose = ExecuteMsg::ProposeEpoch { epoch, sheet: sheet(), height: transition.height, performances };
    let proposal = chain.execute(members[0], &[propose], &memo).await?;
    let approve = ExecuteMsg::ApproveEpoch { epoch, proposer: transition.turns[0].rewarder.clone() };
    let (approvals, late) = chain.approve(&members[1..], &approve, &memo).await?;

    let (mut rewards, mut reconciling) = (0, 0);
    loop {
        let (sum, limit) = match chain.transition()?.state {
            EpochState::Rewarding { .. } => (&mut rewards, REWARDS_AT_ONCE),
            EpochState::ReconcilingEvents => (&mut reconciling, REQUESTS_AT_ONCE),
            _ => break,
        };
        *sum += chain.execute(members[0], &[ExecuteMsg::AdvanceEpoch { epoch, limit }], &memo).await?;
    }

    let scores = encode_scores(&(1..=chain.nodes).map(|node_id| (node_id, PERFORMANCE)).collect()).into();
    let approve = ExecuteMsg::ApproveRoles { epoch, roles: chain.roles()?, scores };
    let (roles, late_roles) = chain.approve(&members, &approve, &memo).await?;
    ensure!(chain.transition()?.epoch == epoch + 1, "the approvals did not end the epoch");
    Ok([
        ("proposal", proposal),
        ("approvals", approvals),
        ("rewards", rewards),
        ("reconciling", reconciling),
        ("role approvals", roles),
        ("approvals of both kinds that come too late", late + late_roles),
    ])
}

/// The gas of the four transactions that the driver sends where the admin requires no approvals.
async fn epoch_without_approvals(chain: &mut Chain) -> Result<u32> {
    chain.execute(ADMIN, &[ExecuteMsg::RequireEpochApprovals { required: false }], "").await?;
    let transition = chain.end_epoch().await?;
    let (epoch, member) = (transition.epoch, chain.rewarders(&transition)?[0]);
    let memo = format!("epoch {epoch} by sheet {}", sheet());
    let mut sum = chain.execute(member, &[ExecuteMsg::TakeEpochTransition { epoch, sheet: sheet() }], &memo).await?;

    let (due, _) = chain.query::<Vec<(NodeId, Value)>>(&QueryMsg::GetWorkFactors {})?;
    let mut rewards = Vec::new();
    for (node_id, work_factor) in due {
        let performance = percent(&format!("0.{PERFORMANCE}"));
        let params = NodeRewardingParameters { performance, work_factor: from_value(work_factor)? };
        rewards.push(ExecuteMsg::RewardNode { node_id, params });
    }
    for messages in [rewards, vec![ExecuteMsg::ReconcileEpochEvents { limit: Some(REQUESTS_AT_ONCE) }]] {
        sum += chain.execute(member, &messages, &memo).await?;
    }
    Ok(sum + chain.execute(member, &chain.assignments()?, &memo).await?)
}

/// A nyxlet with the mixnet contract. Every transaction gets a block, a second after the last.
struct Chain {
    handle: Handle,
    /// The next sequence of each account.
    sequences: Vec<u64>,
    mixnet: String,
    /// How many are bonded.
    nodes: NodeId,
}

impl Chain {
    async fn deploy(options: &Options) -> Result<Self> {
        let handle = Nyxlet::start(Config {
            accounts: u32::try_from(MORE_OPERATORS.end)?,
            mining: Mining::Manual,
            // Times are stored, so a fixed one makes the gas the same in every run.
            genesis_time: Some(Nanos(1_700_000_000_000_000_000)),
            ..Config::default()
        })?;
        let mut chain = Self { handle, sequences: vec![0; MORE_OPERATORS.end], mixnet: String::new(), nodes: 0 };
        let admin = from_value(json!(chain.address(ADMIN)))?;
        chain.mixnet = chain.instantiate(options, Contract::Mixnet, 1, &instantiation(&admin, &admin)).await?;
        let (from_address, to_address) = (chain.address(ADMIN), chain.mixnet.clone());
        let reward_pool = MsgSend { from_address, to_address, amount: unym(250_000_000_000_000) };
        chain.succeed(ADMIN, vec![any(&reward_pool)], "").await?;
        Ok(chain)
    }

    async fn appoint_group(&mut self, options: &Options) -> Result<()> {
        let members: Vec<_> = MEMBERS.map(|member| json!({ "addr": self.address(member), "weight": 1 })).collect();
        let message = json!({ "admin": self.address(ADMIN), "members": members });
        let group = self.instantiate(options, Contract::Group, 2, &message).await?;
        let rewarders = Rewarders { group: Some(from_value(json!(group))?), ..Rewarders::default() };
        self.execute(ADMIN, &[ExecuteMsg::UpdateRewarders(rewarders)], "").await?;
        Ok(())
    }

    /// Stores the code that gets this id, and returns the address of an instance.
    async fn instantiate(
        &mut self,
        options: &Options,
        contract: Contract,
        code_id: u64,
        message: &impl Serialize,
    ) -> Result<String> {
        let file = options.contracts.join(contract.artefact()).with_extension("wasm");
        let wasm_byte_code =
            fs::read(&file).with_context(|| format!("cannot read {}: run scripts/contracts", file.display()))?;
        let store = MsgStoreCode { sender: self.address(ADMIN), wasm_byte_code, instantiate_permission: None };
        let (sender, label, msg) = (self.address(ADMIN), "contract".to_owned(), serde_json::to_vec(message)?);
        let create = MsgInstantiateContract { admin: sender.clone(), sender, code_id, label, msg, funds: Vec::new() };
        let result = self.succeed(ADMIN, vec![any(&store), any(&create)], "").await?;
        let mut attributes = result.events.into_iter().flat_map(|event| event.attributes);
        let address = attributes.find(|attribute| attribute.key == "_contract_address");
        Ok(address.context("an instantiation names its contract")?.value)
    }

    async fn bond(&mut self, operator: usize, identity: &NodeIdentity, pledge: u128) -> Result<u32> {
        let cost_params = usual_costs();
        self.nodes += 1;
        // The host of the recordings of upstream's contract.
        let node = NymNode { host: "127.0.1.1".to_owned(), ..identity.node() };
        let owner = from_value(json!(self.address(operator)))?;
        let owner_signature = identity.sign_bond(0, &owner, &nym(pledge), &node, &cost_params);
        let bond = ExecuteMsg::BondNymNode { node, cost_params, owner_signature };
        let message = self.call(operator, &bond, unym(pledge))?;
        gas(&self.succeed(operator, vec![message], "").await?)
    }

    /// Lets time pass until the first rewarder's turn.
    async fn end_epoch(&self) -> Result<EpochTransition> {
        let transition = self.transition()?;
        let from = transition.turns.first().context("there is a rewarder")?.from;
        self.handle.chain().mine(1, Some(Duration::from_secs(from.saturating_sub(transition.now) + 1))).await?;
        self.transition()
    }

    fn transition(&self) -> Result<EpochTransition> {
        Ok(self.query::<EpochTransition>(&QueryMsg::GetEpochTransition {})?.0)
    }

    /// Their accounts, in the order of their turns.
    fn rewarders(&self, transition: &EpochTransition) -> Result<Vec<usize>> {
        let accounts = self.handle.accounts();
        let number = |address: &str| accounts.iter().position(|account| account.address == address);
        transition.turns.iter().map(|turn| number(turn.rewarder.as_str()).context("rewarders are funded")).collect()
    }

    /// A full rewarded set that is scattered over all nodes and changes with the epoch, as a draw does.
    fn roles(&self) -> Result<Vec<RoleAssignment>> {
        let sizes = self.query::<RewardingParams>(&QueryMsg::GetRewardingParams {})?.0.rewarded_set;
        let (epoch, mut place) = (self.transition()?.epoch, 0);
        let mut roles = Vec::new();
        for role in Role::IN_ORDER_OF_ASSIGNMENT {
            let places = place..place + sizes.maximum_role_count(role);
            place = places.end;
            let mut nodes: Vec<NodeId> = places.map(|place| (101 * place + 37 * epoch) % self.nodes + 1).collect();
            nodes.sort_unstable();
            roles.push(RoleAssignment { role, nodes });
        }
        Ok(roles)
    }

    fn assignments(&self) -> Result<Vec<ExecuteMsg>> {
        Ok(self.roles()?.into_iter().map(|assignment| ExecuteMsg::AssignRoles { assignment }).collect())
    }

    /// Each member sends the approval. Returns the gas of those that count, and of the last two, which are not needed.
    async fn approve(&mut self, members: &[usize], approval: &ExecuteMsg, memo: &str) -> Result<(u32, u32)> {
        let (in_time, too_late) = members.split_at(members.len() - 2);
        let (mut counted, mut wasted) = (0, 0);
        for &member in in_time {
            counted += self.execute(member, std::slice::from_ref(approval), memo).await?;
        }
        for &member in too_late {
            let message = self.call(member, approval, Vec::new())?;
            wasted += gas(&self.send(member, vec![message], memo).await?)?;
        }
        Ok((counted, wasted))
    }

    /// The gas of one transaction with these messages to the mixnet contract.
    async fn execute(&mut self, sender: usize, messages: &[impl Serialize], memo: &str) -> Result<u32> {
        let calls = messages.iter().map(|message| self.call(sender, message, Vec::new())).collect::<Result<_>>()?;
        gas(&self.succeed(sender, calls, memo).await?)
    }

    fn call(&self, sender: usize, message: &impl Serialize, funds: Vec<Coin>) -> Result<Any> {
        let (sender, contract) = (self.address(sender), self.mixnet.clone());
        Ok(any(&MsgExecuteContract { sender, contract, msg: serde_json::to_vec(message)?, funds }))
    }

    async fn succeed(&mut self, sender: usize, messages: Vec<Any>, memo: &str) -> Result<ExecTxResult> {
        let result = self.send(sender, messages, memo).await?;
        ensure!(result.code == 0, "a transaction of account {sender} failed: {}", result.log);
        Ok(result)
    }

    async fn send(&mut self, sender: usize, messages: Vec<Any>, memo: &str) -> Result<ExecTxResult> {
        let (number, body) = (u64::try_from(sender)?, Body::new(messages, memo, 0_u32));
        let sign = || -> cosmrs::Result<Vec<u8>> {
            let key = SigningKey::from_slice(self.handle.accounts()[sender].secret.as_slice())?;
            let fee = Fee::from_amount_and_gas(cosmrs::Coin::new(u128::from(GAS_LIMIT / 40), "unym")?, GAS_LIMIT);
            let auth = SignerInfo::single_direct(Some(key.public_key()), self.sequences[sender]).auth_info(fee);
            SignDoc::new(&body, &auth, &nym_network::LOCAL_CHAIN_ID.parse()?, number)?.sign(&key)?.to_bytes()
        };
        let tx = sign().map_err(|error| anyhow!("{error}"))?;
        let (checked, included) = self.handle.chain().submit_and_listen(tx.as_slice())?;
        ensure!(checked.code == 0, "a transaction of account {sender} was refused: {}", checked.log);
        self.sequences[sender] += 1;
        self.handle.chain().mine(1, Some(Duration::from_secs(1))).await?;
        let included = included.await?;
        included.block.txs[included.index].result.clone().context("a transaction in a block has a result")
    }

    /// The answer and its gas. The RPC does not report that, so a keeper of our own runs the query: engines in memory share code.
    fn query<T: DeserializeOwned>(&self, query: &QueryMsg) -> Result<(T, u32)> {
        let engine = Engine::in_memory().map_err(|error| anyhow!("{error}"))?;
        let keeper = Arc::new(Keeper { engine, query_gas_limit: DEFAULT_QUERY_GAS_LIMIT });
        let contract = nyxlet::address::decode(&self.mixnet).map_err(|error| anyhow!("{error}"))?;
        let (meter, query) = (GasMeter::new(DEFAULT_QUERY_GAS_LIMIT), serde_json::to_vec(query)?);
        let app = self.handle.chain().app();
        let answer = app.inspect(|ctx| keeper.query_smart(&ctx.with_gas(meter.clone()), &contract, &query))?;
        let answer = answer.context("the contract gave no answer")?;
        Ok((serde_json::from_slice(&answer)?, u32::try_from(meter.consumed())?))
    }

    fn address(&self, account: usize) -> String {
        self.handle.accounts()[account].address.clone()
    }
}

fn gas(result: &ExecTxResult) -> Result<u32> {
    Ok(u32::try_from(result.gas_used)?)
}

fn any<M: Message + Name>(message: &M) -> Any {
    Any { type_url: M::type_url(), value: message.encode_to_vec() }
}

fn unym(amount: u128) -> Vec<Coin> {
    vec![Coin { denom: "unym".to_owned(), amount: amount.to_string() }]
}

/// Stands for the hash of an epoch's reward inputs.
fn sheet() -> String {
    "5e".repeat(32)
}
