//! Causes and remedies for refusals that a contract gives in a word or two.

use nym_governance::ContractKind;
use nym_governance::founding::admin_of;
use nyxd_client::multisig::Multisig;
use nyxd_client::{AccountId, ClientError, QueryClient, SigningClient};

/// The same failure, with the advice after the contract's words. Exit code and JSON keys stay as they are.
pub(in crate::args) fn with_advice(mut error: ClientError, advice: Option<String>) -> ClientError {
    if let (ClientError::Chain(failure), Some(advice)) = (&mut error, advice)
        && let Some(words) = failure.contract_words()
    {
        failure.log = failure.log.replacen(words, &format!("{words}: {advice}"), 1);
    }
    error
}

/// Whether a contract has refused its sender. Each has its own words for that.
pub(in crate::args) fn is_about_sender(error: &ClientError) -> bool {
    let words = error.chain_failure().and_then(|failure| failure.contract_words()).unwrap_or_default().to_lowercase();
    words.contains("admin") || words == "unauthorized"
}

/// Why the account cannot vote on a proposal.
pub(super) async fn on_vote(multisig: &Multisig<SigningClient>, id: u64) -> Option<String> {
    let own = multisig.ledger().address();
    let member = multisig.owner_of_governance_key(own).await.ok()?.unwrap_or_else(|| own.clone());
    Some(match multisig.voter(&member).await.ok()?.unwrap_or(0) {
        0 => format!(
            "{own} is neither a voting member of the quorum nor a member's governance key; `nym-cli quorum show {id}` lists \
             who can vote, and --from chooses the account"
        ),
        _ => format!("{member} was not yet a member when proposal {id} was made, so it cannot vote on it"),
    })
}

/// Who administers a contract and what to do about it, unless that is the `sender` already.
pub(in crate::args) async fn on_admin(
    chain: &QueryClient,
    (kind, contract): (ContractKind, &AccountId),
    sender: &AccountId,
    multisig: Option<&AccountId>,
) -> Option<String> {
    let admin = admin_of(chain, kind, contract).await.ok()??;
    if admin == sender.as_ref() {
        return None;
    }
    let remedy = match multisig {
        Some(multisig) if multisig == sender => format!(
            "not the multisig. It can make the change itself, or hand the contract over with `nym-cli cosmwasm execute \
             {contract} '{{\"offer_admin\":{{\"admin\":\"{multisig}\"}}}}'`, after which the members pass `nym-cli quorum \
             propose accept-admin {kind}`"
        ),
        Some(multisig) if multisig.as_ref() == admin => {
            "the multisig. Its members decide by vote, and `nym-cli quorum propose --help` lists their proposals"
                .to_owned()
        }
        _ => format!("not {sender}. Choose that account with --from"),
    };
    Some(format!("the admin of the {kind} contract is {admin}, {remedy}"))
}
