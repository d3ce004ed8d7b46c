//! What operators do with their nodes.

use std::path::PathBuf;

use cosmwasm_std::{Coin, coin};
use ed25519_dalek::{Signature, Signer, VerifyingKey};
use nym_contracts_common::{MessageSignature, Percent, decode_identity_key};
use nym_mixnet_contract::events;
use nym_mixnet_contract::msg::ExecuteMsg;
use nym_mixnet_contract::types::{NodeConfigUpdate, NodeCostParams, NymNode, NymNodeBond, NymNodeDetails};
use nyxd_client::mixnet::{Bonding, Mixnet, cost_params};
use nyxd_client::vesting::Vesting;
use nyxd_client::{AccountId, ClientError, Ledger, SigningClient, Transaction, bank_send, execute_contract};
use serde_json::json;

use super::NodeName;
use super::moments::{epoch_end, exit_time, interval_end, send};
use super::overview::{describe_costs, queued_costs};
use super::report::unbonded;
use crate::fleet::{Decision, Outcome, is_new};
use crate::journal::once;
use crate::output::{for_people, once_sent, progress, say};
use crate::{Amount, CliError, Done, Session, identity_key};

const KEEP_RUNNING: &str =
    "note: keep a gateway running until its bond has ended and `nym-node earnings` shows no waiting tickets";

/// A node to be bonded.
#[derive(Clone)]
pub(crate) struct Bond {
    pub(crate) bonding: Bonding,
    pub(crate) identity: String,
    pub(crate) proof: Proof,
}

/// How a node agrees to its bond.
#[derive(Clone)]
pub(crate) enum Proof {
    KeyFile(PathBuf),
    /// Made elsewhere, over the payload of [`Mixnet::prepare_bonding`].
    Signature(String),
}

/// New costs. What is not given stays, also what is queued already.
#[derive(Clone, Copy)]
pub(crate) struct CostChange {
    pub(crate) profit_margin_percent: Option<u64>,
    pub(crate) interval_operating_cost: Option<u128>,
}

/// Bonds a node. A signature is checked before anything is sent, so that no fee is lost over a changed argument.
pub(crate) async fn bond(mixnet: Mixnet<SigningClient>, wanted: Bond) -> Result<Decision, CliError> {
    let Bond { bonding, identity, proof } = wanted;
    let owner = mixnet.ledger().address().clone();
    let (unsigned, own) =
        tokio::try_join!(mixnet.prepare_bonding(&owner, &bonding, &identity), mixnet.owned_node(&owner))?;
    let pledge = unsigned.pledge().clone();
    let terms = format!("identity {identity}, pledge {}", for_people(&pledge));
    let mut details = json!({"identity_key": identity, "owner": owner.to_string(), "pledge": pledge});
    if let Some(own) = own {
        ensure_bonded_so(&own, &bonding, &identity)?;
        let node_id = own.bond_information.node_id;
        details["node_id"] = node_id.into();
        let outcome = Outcome::already_so(format!("node {node_id} is bonded already: {terms}"));
        return Ok(Decision::AlreadySo(outcome.with(details)));
    }
    let document = unsigned.to_bytes()?;
    let signature: MessageSignature = match proof {
        Proof::KeyFile(path) => identity_key::read_private_key(&path)?.sign(&document).to_vec().into(),
        Proof::Signature(text) => {
            text.trim().parse().map_err(|reason| CliError::value("the signature", &text, reason))?
        }
    };
    if !is_signed(&document, &identity, &signature)? {
        return Err(CliError::OtherParametersSigned { identity, nonce: unsigned.nonce });
    }
    let costs = cost_params(bonding.profit_margin_percent, bonding.interval_operating_cost, &pledge.denom)?;
    let description = format!("bond {}: {terms}; the operator keeps {}", bonding.host, describe_costs(&costs));
    Ok(Decision::send(description, Some(pledge), async move {
        let (node_id, sent) = send(|| mixnet.bond(unsigned.clone(), signature.clone())).await?;
        details["node_id"] = node_id.into();
        let next = format!("signers list it within a minute, and it may get a role {}", epoch_end(&mixnet).await);
        Ok(Outcome::sent(format!("node {node_id} is bonded: {terms}\n{next}"), &sent).with(details))
    }))
}

/// Fails unless the account's node is the one of these arguments, and stays.
fn ensure_bonded_so(own: &NymNodeDetails, wanted: &Bonding, identity: &str) -> Result<(), CliError> {
    let NymNodeBond { node_id, owner, node, original_pledge, .. } = &own.bond_information;
    if node.identity_key != identity {
        return Err(CliError::Refused(format!("{owner} owns node {node_id} already: bond from another account")));
    }
    ensure_staying(own)?;
    let costs = &own.rewarding_details.cost_params;
    let change = CostChange {
        profit_margin_percent: Some(wanted.profit_margin_percent),
        interval_operating_cost: Some(wanted.interval_operating_cost),
    };
    let (what, command) = if original_pledge.amount.u128() != wanted.pledge {
        (format!("a pledge of {}", for_people(original_pledge)), "pledge")
    } else if node.host != wanted.host || node.custom_http_port != wanted.custom_http_port {
        (format!("the address {}", address(node)), "settings update-config")
    } else if change.applied_to(costs)? != *costs {
        (format!("costs of {}", describe_costs(costs)), "settings update-cost-parameters")
    } else {
        return Ok(());
    };
    Err(CliError::Refused(format!(
        "node {node_id} is bonded already, but with {what}: change that with `nymnode {command}`"
    )))
}

/// Leaves at the end of the epoch.
pub(crate) async fn unbond(mixnet: Mixnet<SigningClient>) -> Result<Decision, CliError> {
    let own = match owned(&mixnet).await {
        Err(CliError::Unbonded { node_id, height, .. }) => {
            return Ok(Decision::AlreadySo(Outcome::already_so(format!("node {node_id} unbonded in block {height}"))));
        }
        own => own?,
    };
    let node_id = own.bond_information.node_id;
    let returned =
        Coin::new(own.rewarding_details.operator.to_uint_floor(), own.bond_information.original_pledge.denom);
    let shown = for_people(&returned);
    let outcome =
        move |when: String| format!("node {node_id} unbonds {when}; {shown} of pledge and rewards are returned then");
    if own.bond_information.is_unbonding {
        return Ok(Decision::AlreadySo(Outcome::already_so(outcome(exit_time(&mixnet).await))));
    }
    warn_of_delegations(&mixnet, mixnet.ledger().address()).await;
    Ok(Decision::send(format!("unbond node {node_id}, for {}", for_people(&returned)), Some(returned), async move {
        let sent = send(|| mixnet.unbond_node()).await?;
        if is_new(KEEP_RUNNING) {
            progress(KEEP_RUNNING);
        }
        Ok(Outcome::sent(outcome(exit_time(&mixnet).await), &sent))
    }))
}

/// Says what becomes of the delegations to the owner's node. A failed query does not stop the command.
pub(crate) async fn warn_of_delegations(mixnet: &Mixnet<impl Ledger>, owner: &AccountId) {
    let Ok(Some(node)) = mixnet.owned_node(owner).await else { return };
    let (bond, stake) = (node.bond_information, node.rewarding_details);
    let count = match stake.unique_delegations {
        0 => return,
        1 => "1 delegation".to_owned(),
        count => format!("{count} delegations"),
    };
    let amount = for_people(&Coin::new(stake.delegates.to_uint_floor(), bond.original_pledge.denom));
    let end = match mixnet.is_upstream().await {
        Ok(false) => "the rewarders return them to their owners",
        _ => "tell your delegators to undelegate",
    };
    let note = format!("note: node {} loses {amount} in {count}: after the unbonding, {end}", bond.node_id);
    if is_new(&note) {
        say(&note);
    }
}

/// Changes how the node is reached, at once.
pub(crate) async fn update_config(
    mixnet: Mixnet<SigningClient>,
    update: NodeConfigUpdate,
) -> Result<Decision, CliError> {
    let own = owned(&mixnet).await?;
    ensure_staying(&own)?;
    let NymNodeBond { node_id, node, .. } = own.bond_information;
    let wanted = NymNode {
        host: update.host.clone().unwrap_or_else(|| node.host.clone()),
        custom_http_port: update
            .custom_http_port
            .or(node.custom_http_port)
            .filter(|_| !update.restore_default_http_port),
        identity_key: node.identity_key.clone(),
    };
    let outcome = format!("the network looks for node {node_id} at {}", address(&wanted));
    if wanted == node {
        return Ok(Decision::AlreadySo(Outcome::already_so(outcome)));
    }
    let description = format!("move node {node_id} from {}, to {}", address(&node), address(&wanted));
    Ok(Decision::send(description, None, async move {
        let sent = send(|| mixnet.update_node_config(update.clone())).await?;
        Ok(Outcome::sent(format!("{outcome}, from now on"), &sent))
    }))
}

fn address(node: &NymNode) -> String {
    let port = node.custom_http_port.map_or_else(|| "the default port".to_owned(), |port| format!("port {port}"));
    format!("{}, {port}", node.host)
}

/// Changes what the operator keeps, at the end of the interval. `vesting` is the contract that has bonded the node, if one has.
pub(crate) async fn update_costs(
    mixnet: Mixnet<SigningClient>,
    change: CostChange,
    vesting: Option<AccountId>,
) -> Result<Decision, CliError> {
    if change.profit_margin_percent.is_none() && change.interval_operating_cost.is_none() {
        return Err(CliError::Usage("nothing would change: give --profit-margin-percent or --interval-operating-cost"));
    }
    let own = owned(&mixnet).await?;
    ensure_staying(&own)?;
    // Only the last request counts, so it has to hold what earlier ones have changed.
    let queued = queued_costs(&mixnet, &own).await?;
    let next = queued.as_ref().unwrap_or(&own.rewarding_details.cost_params);
    let costs = change.applied_to(next)?;
    let kept = format!("node {}: the operator keeps {}", own.bond_information.node_id, describe_costs(&costs));
    if costs == *next {
        let when = if queued.is_some() { interval_end(&mixnet).await } else { "as now".to_owned() };
        return Ok(Decision::AlreadySo(Outcome::already_so(format!("{kept}, {when}"))));
    }
    Ok(Decision::send(format!("{kept}, instead of {}", describe_costs(next)), None, async move {
        let sent = match vesting.map(|contract| Vesting::new(mixnet.ledger().clone(), contract)) {
            Some(vesting) => send(|| vesting.update_cost_params(costs.clone())).await?,
            None => send(|| mixnet.update_cost_params(costs.clone())).await?,
        };
        Ok(Outcome::sent(format!("{kept}, {}", interval_end(&mixnet).await), &sent))
    }))
}

impl CostChange {
    fn applied_to(self, costs: &NodeCostParams) -> Result<NodeCostParams, CliError> {
        let mut costs = costs.clone();
        if let Some(percent) = self.profit_margin_percent {
            costs.profit_margin_percent = Percent::from_percentage_value(percent)
                .map_err(|reason| CliError::value("the profit margin", percent, reason))?;
        }
        if let Some(cost) = self.interval_operating_cost {
            costs.interval_operating_cost.amount = cost.into();
        }
        Ok(costs)
    }
}

/// Adds to the pledge at the end of the epoch.
///
/// # Errors
/// What the contract refuses.
pub async fn increase_pledge(session: &Session, amount: &Amount) -> Result<Done, CliError> {
    let transactions = &session.mixnet_transactions()?;
    let amount = session.stake(amount)?;
    let coin = coin(amount, transactions.ledger().queries().mix_denom());
    let what = format!("increase the pledge by {coin}");
    let sent = once(session, transactions.ledger(), what, send(|| transactions.pledge_more(coin.clone()))).await?;
    let (amount, when) = (in_display_units(transactions, amount), epoch_end(transactions).await);
    Ok(Done::new(format!("the pledge grows by {amount} {when}"), &sent))
}

/// Takes from the pledge at the end of the epoch.
///
/// # Errors
/// What the contract refuses.
pub async fn decrease_pledge(session: &Session, amount: &Amount) -> Result<Done, CliError> {
    let transactions = &session.mixnet_transactions()?;
    let amount = session.stake(amount)?;
    let coin = coin(amount, transactions.ledger().queries().mix_denom());
    let what = format!("decrease the pledge by {coin}");
    let sent = once(session, transactions.ledger(), what, send(|| transactions.decrease_pledge(coin.clone()))).await?;
    let (amount, when) = (in_display_units(transactions, amount), epoch_end(transactions).await);
    Ok(Done::new(format!("the pledge shrinks by {amount}, returned {when}"), &sent))
}

/// The account's node.
pub(crate) async fn owned(transactions: &Mixnet<SigningClient>) -> Result<NymNodeDetails, CliError> {
    let owner = transactions.ledger().address();
    if let Some(owned) = transactions.owned_node(owner).await? {
        return Ok(owned);
    }
    let missing = || CliError::NotFound { what: format!("a node of {owner}"), hint: "use the account that bonded it" };
    Err(unbonded(transactions, &NodeName::Owner(owner.clone())).await.unwrap_or_else(missing))
}

fn ensure_staying(own: &NymNodeDetails) -> Result<(), CliError> {
    if !own.bond_information.is_unbonding {
        return Ok(());
    }
    Err(CliError::Leaving(format!(
        "node {} is leaving: its pledge and rewards are returned when it has, unless you run `nymnode cancel unbond`",
        own.bond_information.node_id
    )))
}

/// Pays out the operator's rewards, and passes them on to `treasury` in the same transaction. Some node of a set has always earned
/// nothing, or less than the fee, so there that is no failure.
pub(crate) async fn claim_rewards(
    session: &Session,
    mixnet: Mixnet<SigningClient>,
    treasury: Option<AccountId>,
) -> Result<Decision, CliError> {
    const MEMO: &str = "withdrawing operator reward";
    let client = mixnet.ledger().clone();
    let owner = client.address();
    let is_set = session.secret.is_set();
    let nothing = coin(0, client.queries().mix_denom());
    let left = |reason: String| Ok(Decision::AlreadySo(Outcome::already_so(reason).with(json!({"amount": nothing}))));
    let pending = mixnet.pending_operator_reward(owner).await?;
    if !pending.node_still_fully_bonded {
        ensure_staying(&owned(&mixnet).await?)?;
    }
    let Some(earned) = pending.amount_earned.filter(|earned| !earned.amount.is_zero()) else {
        return if is_set { left("there is nothing to claim".into()) } else { Err(nothing_to_claim(&mixnet).await) };
    };
    let shown = for_people(&earned);
    let treasury = treasury.filter(|treasury| treasury != owner);
    let mut messages = vec![execute_contract(owner, mixnet.address(), &ExecuteMsg::WithdrawOperatorReward {}, &[])?];
    messages.extend(treasury.iter().map(|treasury| bank_send(owner, treasury, std::slice::from_ref(&earned))));
    if is_set
        && !session.consent.is_forced()
        && earned.amount < send(|| client.estimate(messages.clone(), MEMO)).await?.fee.amount
    {
        return left(format!("the rewards of {shown} are less than the fee, and keep earning"));
    }
    let destination = treasury.as_ref().map(|treasury| format!(" into {treasury}")).unwrap_or_default();
    Ok(Decision::send(format!("claim {shown}{destination}"), Some(earned.clone()), async move {
        let sent = send(|| client.execute_messages(messages.clone(), MEMO)).await?;
        // What an epoch has added in the meantime stays with the owner.
        Ok(match treasury {
            Some(treasury) => Outcome::sent(format!("claimed {shown}{destination}"), &sent)
                .with(json!({"amount": earned, "recipient": treasury.to_string()})),
            None => claimed(&sent, events::WITHDRAW_OPERATOR_REWARD),
        })
    }))
}

/// What a transaction has paid, by its events of this kind.
pub(super) fn claimed(sent: &Transaction, event: &str) -> Outcome {
    let amount = once_sent("the amount is not known", paid_by(sent, event));
    let shown = amount.as_ref().map_or_else(|| "the rewards".into(), for_people);
    Outcome::sent(format!("claimed {shown}"), sent).with(json!({"amount": amount}))
}

fn paid_by(sent: &Transaction, event: &str) -> Result<Coin, ClientError> {
    let kind = format!("wasm-{event}");
    let amounts = sent.events_of(&kind).filter_map(|event| event.attribute("amount")?.parse::<Coin>().ok());
    let first = sent.parsed::<Coin>(&kind, "amount")?;
    Ok(Coin { amount: amounts.map(|paid| paid.amount).sum(), ..first })
}

/// Says it before a fee is paid for nothing.
pub(super) async fn nothing_to_claim(mixnet: &Mixnet<SigningClient>) -> CliError {
    CliError::NothingToClaim(epoch_end(mixnet).await)
}

/// An amount of the mix denom for people.
pub(super) fn in_display_units(mixnet: &Mixnet<SigningClient>, amount: u128) -> String {
    for_people(&coin(amount, mixnet.ledger().queries().mix_denom()))
}

fn is_signed(document: &[u8], identity: &str, signature: &MessageSignature) -> Result<bool, CliError> {
    let key = decode_identity_key(identity).map_err(|reason| CliError::value("the identity key", identity, reason))?;
    let Ok(signature) = Signature::from_slice(signature.as_bytes()) else {
        return Err(CliError::value("the signature", signature, "it must be 64 bytes in base58"));
    };
    let key = VerifyingKey::from_bytes(&key)
        .map_err(|_| CliError::value("the identity key", identity, "it is not an ed25519 key"))?;
    Ok(ed25519_dalek::Verifier::verify(&key, document, &signature).is_ok())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
    use nyxd_client::parse_address;
    use sha2::{Digest, Sha256};

    use super::{Bonding, is_signed};
    use crate::identity_key::{from_seed, public_text, sign_contract_message};

    fn reference() -> Bonding {
        Bonding {
            host: "203.0.113.7".into(),
            custom_http_port: None,
            profit_margin_percent: 20,
            interval_operating_cost: 40_000_000,
            pledge: 100_000_000,
        }
    }

    /// docs/protocol/mixnet-contract.md §7.6
    #[test]
    fn the_reference_parameters_give_the_reference_payload_and_signature() {
        let key = from_seed(std::array::from_fn(|index| u8::try_from(index).unwrap()));
        let owner = parse_address("n1qqqsyqcyq5rqwzqfpg9scrgwpugpzysn3jxcwu", "n").unwrap();
        let identity = public_text(&key);
        let payload = reference().unsigned(&owner, 0, &identity, "unym").unwrap().to_base58().unwrap();
        let plaintext = bs58::decode(&payload).into_vec().unwrap();
        assert_eq!(plaintext.len(), 416);
        assert_eq!(
            hex::encode(Sha256::digest(&plaintext)),
            "1f4a51a0e3f00385f13735610f499d707b1369dd1bf8867f1675899a86454fe5"
        );
        let signed = sign_contract_message(&key, &payload).unwrap();
        assert_eq!(
            signed.encoded_signature,
            "5t3KuLYVHNRjECtwgsh6zpN7AFQD7w8UCG3fbAgGzukxmCedCNCWSJRL79Tc9QT8C5hofo5bHUf5rwBzqgjCjxzT"
        );
        let signature = signed.encoded_signature.parse().unwrap();
        assert!(is_signed(&plaintext, &identity, &signature).unwrap());
        let other = Bonding { pledge: 100_000_001, ..reference() };
        let other = other.unsigned(&owner, 0, &identity, "unym").unwrap().to_bytes().unwrap();
        assert!(!is_signed(&other, &identity, &signature).unwrap());
    }

    #[test]
    fn parameters_that_no_contract_takes_are_refused_before_anything_is_signed() {
        let owner = parse_address("n1qqqsyqcyq5rqwzqfpg9scrgwpugpzysn3jxcwu", "n").unwrap();
        let identity = public_text(&from_seed([1; 32]));
        let bad = [
            (Bonding { host: String::new(), ..reference() }, identity.as_str()),
            (Bonding { host: "h".repeat(256), ..reference() }, &identity),
            (Bonding { profit_margin_percent: 101, ..reference() }, &identity),
            (reference(), "notakey"),
        ];
        for (bonding, identity) in bad {
            assert!(bonding.unsigned(&owner, 0, identity, "unym").is_err(), "{bonding:?} {identity}");
        }
        let custom = Bonding { custom_http_port: Some(8081), ..reference() };
        let text =
            String::from_utf8(custom.unsigned(&owner, 3, &identity, "unym").unwrap().to_bytes().unwrap()).unwrap();
        assert!(text.starts_with(r#"{"nonce":3,"#) && text.contains(r#""custom_http_port":8081"#), "{text}");
    }
}
