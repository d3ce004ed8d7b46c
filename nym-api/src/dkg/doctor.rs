//! What to check before a ceremony, so that nobody finds out in the middle of one: clock, balance, membership, versions,
//! and whether others can reach this signer.

mod ceremony;
pub(crate) mod versions;

use std::sync::Arc;
use std::time::Duration;

pub use ceremony::check_ceremony;
use cosmwasm_std::{Decimal, Uint128};
use cw_utils::{Duration as VotingPeriod, ThresholdResponse};
use ed25519_dalek::VerifyingKey;
use futures::{StreamExt as _, TryStreamExt as _};
use nym_api_requests::issued::SignerStatusBody;
use nym_api_requests::signed::SignedMessage;
use nym_files::format_duration;
use nym_program::{Check, Verdict};
use nyxd_client::dkg::Dkg;
use nyxd_client::group::Group;
use nyxd_client::multisig::Multisig;
use nyxd_client::{AccountId, Ledger, QueryClient, display_amount};
use url::Url;
pub use versions::check_contract_versions;

/// Clocks that differ by more make deadlines and spend dates wrong.
const CLOCK_TOLERANCE: u64 = 30;
/// A block this old means that the chain stands still.
const STALLED: u64 = 5 * 60;
/// How long the own nym-api may take to answer.
const REACH_DEADLINE: Duration = Duration::from_secs(10);
/// Bytes of its answer that are read.
const MOST_ANSWER: usize = 64 * 1024;
/// Members of the group that are read.
const MOST_MEMBERS: usize = 1024;

/// Compares this machine's clock with the latest block's, unless the chain's time is the only time.
pub async fn check_clock(ledger: &dyn Ledger, chain_time: bool) -> Check {
    let name = "clock";
    let block = match ledger.latest_block().await {
        Ok(block) => block,
        Err(error) => return Check::bad(name, error),
    };
    if chain_time {
        return Check::good(name, format!("using the time of block {} instead of the system clock", block.height));
    }
    let now = nym_io::clock::unix_seconds();
    let (behind, ahead) = (now.saturating_sub(block.time), block.time.saturating_sub(now));
    let [age, lag] = [behind, ahead].map(format_duration);
    if ahead > CLOCK_TOLERANCE {
        Check::bad(name, format!("this machine is {lag} behind block {}: set up time synchronisation", block.height))
    } else if behind > STALLED {
        let advice = "the chain has halted, the RPC node is behind, or this machine's clock is ahead";
        Check::bad(name, format!("block {} is {age} old: {advice}", block.height))
    } else if behind > CLOCK_TOLERANCE {
        Check::doubtful(name, format!("block {} is {age} old: check the node and this machine's clock", block.height))
    } else {
        Check::good(name, format!("within {behind} s of block {}", block.height))
    }
}

/// Whether the signer's account holds its `minimum`, in base units.
pub async fn check_balance(queries: &QueryClient, account: &AccountId, minimum: u128) -> Check {
    let name = "balance";
    let shown = |amount: u128| display_amount(amount, queries.mix_denom(), &queries.config().chain);
    match queries.balance(account, queries.mix_denom()).await.map(|coin| coin.amount.u128()) {
        Ok(held) if held >= minimum => Check::good(name, shown(held)),
        Ok(held) => {
            let [held, wanted] = [held, minimum].map(shown);
            Check::bad(name, format!("{account} holds {held} and should hold {wanted}: fund it"))
        }
        Err(error) => Check::bad(name, error),
    }
}

/// Whether the account votes in the group.
pub async fn check_membership(group: &Group<Arc<dyn Ledger>>, multisig: &AccountId, account: &AccountId) -> Check {
    let name = "membership";
    match group.member(account).await {
        Ok(Some(weight)) if weight > 0 => Check::good(name, format!("{account} votes with weight {weight}")),
        Ok(_) => {
            let is_governed = group.admin().await.is_ok_and(|admin| admin.as_deref() == Some(multisig.as_ref()));
            let group = group.address();
            let remedy = if is_governed {
                format!(
                    "a member can propose to add it with nym-cli quorum propose add-member {account} --governance-key ADDRESS"
                )
            } else {
                let add = format!(r#"{{"update_members":{{"add":[{{"addr":"{account}","weight":1}}],"remove":[]}}}}"#);
                format!("its admin can add it with nym-cli cosmwasm execute {group} '{add}'")
            };
            Check::bad(name, format!("{account} is not a voting member of group {group}: {remedy}"))
        }
        Err(error) => Check::bad(name, error),
    }
}

/// `None` where the quorum does not govern.
pub async fn check_governance_key(multisig: &Multisig<Arc<dyn Ledger>>, account: &AccountId) -> Option<Check> {
    let name = "governance";
    multisig.rules().await.ok()??;
    Some(match multisig.governance_key(account).await.ok()? {
        Some(key) => Check::good(name, format!("{key} casts this member's manual votes")),
        None => Check::doubtful(
            name,
            "the key on this server also casts governance votes: name another with `nym-cli quorum governance-key ADDRESS`",
        ),
    })
}

/// Whether the multisig can approve the shares of a ceremony.
pub async fn check_voting(
    multisig: &Multisig<Arc<dyn Ledger>>,
    group: &Group<Arc<dyn Ledger>>,
    dkg: &Dkg<Arc<dyn Ledger>>,
) -> Check {
    let name = "voting";
    let (threshold, config, epoch) =
        match (multisig.threshold().await, multisig.config().await, dkg.current_epoch().await) {
            (Ok(threshold), Ok(config), Ok(epoch)) => (threshold, config, epoch),
            (Err(error), _, _) | (_, Err(error), _) | (_, _, Err(error)) => return Check::bad(name, error),
        };
    let dkg = dkg.address();
    if config.coconut_dkg_addr.as_str() != dkg.as_ref() {
        let trusted = &config.coconut_dkg_addr;
        return Check::bad(name, format!("the multisig trusts {trusted} as DKG contract and not {dkg}: migrate it"));
    }
    let weights = match group.members().take(MOST_MEMBERS).map_ok(|member| member.weight).try_collect().await {
        Ok(weights) => weights,
        Err(error) => return Check::bad(name, error),
    };
    let votes = check_votes(&threshold, weights);
    if votes.result == Verdict::Bad {
        return votes;
    }
    let times = epoch.time_configuration;
    let needed =
        times.verification_key_submission_time_secs.saturating_add(times.verification_key_validation_time_secs);
    match config.max_voting_period {
        VotingPeriod::Time(period) if period < needed => {
            let [period, needed] = [period, needed].map(format_duration);
            return Check::doubtful(
                name,
                format!(
                    "proposals expire after {period}, but voting may last until {needed} after a share is \
                     published"
                ),
            );
        }
        VotingPeriod::Height(_) => {
            return Check::bad(name, "the voting period is counted in blocks: key shares cannot be proposed");
        }
        VotingPeriod::Time(_) => {}
    }
    votes
}

/// Any set of members that can sign must also be able to pass a proposal. Otherwise a failure that the key tolerates stops
/// payouts and key generations.
fn check_votes(threshold: &ThresholdResponse, mut weights: Vec<u64>) -> Check {
    let name = "voting";
    let (votes, total) = match *threshold {
        ThresholdResponse::AbsolutePercentage { percentage, total_weight } if percentage <= Decimal::one() => {
            (Uint128::from(total_weight).mul_ceil(percentage).u128(), total_weight)
        }
        _ => {
            return Check::doubtful(
                name,
                format!("gateways require a percentage threshold, but the multisig has {threshold:?}"),
            );
        }
    };
    weights.retain(|weight| *weight > 0);
    weights.sort_unstable();
    // The DKG contract's threshold when all members deal.
    let (members, shares) = (weights.len(), (2 * weights.len()).div_ceil(3));
    let fewest: u128 = weights[..shares].iter().copied().map(u128::from).sum();
    if fewest < votes {
        return Check::bad(
            name,
            format!(
                "{shares} of {members} members can sign, but a proposal needs {votes} of {total} votes: give all members \
                 the same weight, and the multisig a threshold of 0.666666666 (docs/governance.md)"
            ),
        );
    }
    if 3 * votes < 2 * u128::from(total) {
        let remedy = "`nym-cli quorum propose threshold 2/3`";
        return Check::doubtful(
            name,
            format!("{votes} of {total} votes can take all funds, which is less than two thirds: {remedy}"),
        );
    }
    Check::good(name, format!("{votes} of {total} votes decide"))
}

/// Asks this signer's own nym-api under the address that others will use.
pub async fn check_address(http: &reqwest::Client, address: Option<&Url>, identity: &VerifyingKey) -> Check {
    let name = "address";
    let Some(address) = address else {
        return Check::bad(name, "no announce address is set: others cannot reach this signer");
    };
    let url = format!("{}/v1/ecash/signer-status", address.as_str().trim_end_matches('/'));
    let body = match tokio::time::timeout(REACH_DEADLINE, fetch(http, &url)).await {
        Err(_) => return Check::bad(name, format!("{url} does not answer within {} s", REACH_DEADLINE.as_secs())),
        Ok(Err(reason)) => {
            return Check::bad(
                name,
                format!("{url} does not answer ({reason}): start nym-api, open its port, check the URL"),
            );
        }
        Ok(Ok(body)) => body,
    };
    // Whoever answers there must sign as this signer does.
    match SignedMessage::<SignerStatusBody>::read_verified(&body, identity) {
        Ok(status) if status.body.signer_disabled => {
            Check::doubtful(name, format!("{address} is this signer, but signing is disabled"))
        }
        Ok(_) => Check::good(name, format!("{address} is this signer")),
        Err(reason) => Check::bad(name, format!("the server at {url} is not this signer ({reason}): check the URL")),
    }
}

async fn fetch(http: &reqwest::Client, url: &str) -> Result<Vec<u8>, String> {
    let answer = nym_io::http::send(http.get(url)).await.and_then(reqwest::Response::error_for_status);
    let answer = answer.map_err(|error| error.to_string())?;
    nym_io::http::read_body(answer, MOST_ANSWER).await.map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
    use ed25519_dalek::SigningKey;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;

    /// Answers every request with this body.
    async fn server(status: &'static str, body: String) -> Url {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/api/", listener.local_addr().unwrap()).parse().unwrap();
        tokio::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                let mut request = [0; 4096];
                let read = stream.read(&mut request).await.unwrap();
                assert!(String::from_utf8_lossy(&request[..read]).contains("/api/v1/ecash/signer-status"));
                let answer =
                    format!("HTTP/1.1 {status}\r\ncontent-length: {}\r\nconnection: close\r\n\r\n{body}", body.len());
                // Whoever has read enough hangs up.
                let _ = stream.write_all(answer.as_bytes()).await;
            }
        });
        url
    }

    async fn check_at(address: Option<Url>) -> Check {
        check_address(&reqwest::Client::new(), address.as_ref(), &SigningKey::from_bytes(&[1; 32]).verifying_key())
            .await
    }

    fn status_signed_by(key: [u8; 32]) -> String {
        let body = SignerStatusBody {
            current_time: "2026-11-24T12:00:00Z".into(),
            dkg_ecash_epoch_id: 0,
            signer_disabled: false,
            is_ecash_signer: false,
            has_signing_keys: false,
        };
        serde_json::to_string(&SignedMessage::sign(body, &SigningKey::from_bytes(&key))).unwrap()
    }

    #[test]
    fn members_who_can_sign_must_be_able_to_decide() {
        for (percentage, weights, expected) in [
            ("0.67", &[1, 1, 1][..], Verdict::Bad),
            ("0.67", &[1; 6], Verdict::Bad),
            ("0.67", &[1; 4], Verdict::Good),
            ("0.666666666", &[1, 1, 1, 0], Verdict::Good),
            ("0.51", &[1; 7], Verdict::Doubtful),
            ("0.666666666", &[1], Verdict::Good),
            ("0.666666666", &[5, 1, 1], Verdict::Bad),
        ] {
            let (percentage, total_weight) = (percentage.parse().unwrap(), weights.iter().sum());
            let check =
                check_votes(&ThresholdResponse::AbsolutePercentage { percentage, total_weight }, weights.to_vec());
            assert_eq!(check.result, expected, "{percentage} of {weights:?}: {check:?}");
        }
    }

    #[tokio::test]
    async fn the_announced_address_must_be_this_signer() {
        let here = server("200 OK", status_signed_by([1; 32])).await;
        assert_eq!(check_at(Some(here)).await.result, Verdict::Good);

        let other = server("200 OK", status_signed_by([2; 32])).await;
        let check = check_at(Some(other)).await;
        assert!(check.result == Verdict::Bad && check.detail.contains("not this signer"), "{check:?}");

        for (status, body) in [("500 Internal Server Error", "no"), ("200 OK", "<html>"), ("200 OK", "{}")] {
            let url = server(status, body.into()).await;
            assert_eq!(check_at(Some(url)).await.result, Verdict::Bad);
        }
        let endless = server("200 OK", "x".repeat(1_000_000)).await;
        let check = check_at(Some(endless)).await;
        assert!(check.result == Verdict::Bad && check.detail.contains("longer than"), "{check:?}");

        let nobody = "http://127.0.0.1:1/".parse().unwrap();
        assert_eq!(check_at(Some(nobody)).await.result, Verdict::Bad);
        assert_eq!(check_at(None).await.result, Verdict::Bad);
    }
}
