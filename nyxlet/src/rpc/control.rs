//! The methods that drive a development chain: blocks, time, snapshots, balances, signatures. `docs/chain.md` says
//! what each does.

use std::str::FromStr;
use std::time::Duration;

use serde_json::json;

use super::Rpc;
use super::jsonrpc::{Answer, RpcError, answer};
use super::params::Params;
use crate::app_state;
use crate::chain::{Chain, ControlError, Mining, Moment, Progress};
use crate::clock::Nanos;
use crate::config::DENOMS;
use crate::modules::bank::Coin;
use crate::tx::Impersonated;

/// The most blocks of one call.
const MOST_BLOCKS: u64 = 100_000;

pub(super) fn mine(rpc: &Rpc, params: &Params<'_>) -> Answer {
    let blocks = whole(params, "blocks")?.unwrap_or(1);
    if blocks > MOST_BLOCKS {
        return Err(give(&format!("at most {MOST_BLOCKS} blocks in one call")));
    }
    progress(rpc.chain.mine(blocks, duration(params, "interval")?))
}

pub(super) fn warp(rpc: &Rpc, params: &Params<'_>) -> Answer {
    let target = match (duration(params, "seconds")?, moment(params, "to")?) {
        (Some(by), None) => Moment::By(by),
        (None, Some(to)) => Moment::To(to),
        _ => return Err(give("either seconds (how far) or to (an RFC 3339 time or seconds since 1970)")),
    };
    progress(rpc.chain.warp(target))
}

pub(super) fn set_block_time(rpc: &Rpc, params: &Params<'_>) -> Answer {
    let time = moment(params, "time")?.ok_or_else(|| give("time (an RFC 3339 time or seconds since 1970)"))?;
    progress(rpc.chain.set_time(Moment::To(time)))
}

pub(super) fn set_interval(rpc: &Rpc, params: &Params<'_>) -> Answer {
    let seconds = duration(params, "seconds")?.ok_or_else(|| give("seconds between blocks, 0 for blocks on demand"))?;
    rpc.chain.set_mining(if seconds.is_zero() { Mining::OnDemand } else { Mining::Interval(seconds) });
    state(&rpc.chain)
}

pub(super) fn snapshot(rpc: &Rpc, _: &Params<'_>) -> Answer {
    answer(&obeyed(rpc.chain.snapshot())?.to_string())
}

pub(super) fn revert(rpc: &Rpc, params: &Params<'_>) -> Answer {
    let id = whole(params, "id")?.ok_or_else(|| give("id (what nyxlet_snapshot answered)"))?;
    progress(rpc.chain.revert(id))
}

pub(super) fn set_balance(rpc: &Rpc, params: &Params<'_>) -> Answer {
    let owner = address(params)?;
    let amount = whole(params, "amount")?.ok_or_else(|| give("amount (base units: 1000000 unym are 1 NYM)"))?;
    let denom = params.raw("denom").map_or(DENOMS[0], unquote);
    // `nym` is a valid denom, too, but one that pays for nothing.
    if let Some(base) = DENOMS.iter().find(|base| base[1..].eq_ignore_ascii_case(denom)) {
        return Err(give(&format!("the amount in {base}: 1000000 of them are 1 {denom}")));
    }
    progress(rpc.chain.set_balance(owner, Coin::new(amount, denom)))
}

pub(super) fn impersonate(rpc: &Rpc, params: &Params<'_>) -> Answer {
    if !rpc.chain.app().impersonated().add(&address(params)?) {
        let most = Impersonated::MOST;
        return Err(RpcError::internal(format!("{most} accounts are impersonated already; stop some first")));
    }
    answer(&json!({}))
}

pub(super) fn stop_impersonating(rpc: &Rpc, params: &Params<'_>) -> Answer {
    rpc.chain.app().impersonated().remove(&address(params)?);
    answer(&json!({}))
}

pub(super) fn dump_state(rpc: &Rpc, _: &Params<'_>) -> Answer {
    app_state::dump(rpc.chain.app()).map_err(RpcError::internal)
}

pub(super) fn status(rpc: &Rpc, _: &Params<'_>) -> Answer {
    state(&rpc.chain)
}

fn state(chain: &Chain) -> Answer {
    let tip = chain.tip();
    let (mode, interval) = match chain.mining() {
        Mining::OnDemand => ("on_demand", Duration::ZERO),
        Mining::Interval(interval) => ("interval", interval),
        Mining::Mixed(interval) => ("mixed", interval),
        Mining::Manual => ("manual", Duration::ZERO),
    };
    let (waiting, _) = chain.waiting();
    answer(&json!({
        "chain_id": chain.genesis().chain_id,
        "height": tip.height().to_string(),
        "block_time": tip.block.time().rfc3339(),
        "now": chain.now().rfc3339(),
        "clock_offset_nanoseconds": chain.clock_offset().to_string(),
        "mining": mode,
        "interval_seconds": interval.as_secs_f64(),
        "waiting_txs": waiting.to_string(),
        "impersonated": chain.app().impersonated().list(),
        "version": env!("CARGO_PKG_VERSION"),
    }))
}

fn progress(command: impl Future<Output = Result<Progress, ControlError>>) -> Answer {
    let progress = obeyed(command)?;
    answer(&json!({
        "height": progress.height.to_string(),
        "block_time": progress.block_time.rfc3339(),
        "now": progress.now.rfc3339(),
    }))
}

/// Waits here and now, so that what follows in a batch comes after the command.
fn obeyed<T>(command: impl Future<Output = Result<T, ControlError>>) -> Result<T, RpcError> {
    tokio::runtime::Handle::current().block_on(command).map_err(RpcError::internal)
}

fn give(what: &str) -> RpcError {
    RpcError::invalid_params(format!("give {what}"))
}

fn unquote(text: &str) -> &str {
    text.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(text)
}

fn address(params: &Params<'_>) -> Result<Vec<u8>, RpcError> {
    let text = params.raw("address").ok_or_else(|| give("address (n1…)"))?;
    crate::wasm::account::decode(unquote(text)).map_err(|error| {
        RpcError::invalid_params(format!("{error}; give the address of an account or a contract (n1…)"))
    })
}

/// A whole number, bare or as a text.
fn whole<T: FromStr>(params: &Params<'_>, name: &str) -> Result<Option<T>, RpcError> {
    let Some(text) = params.raw(name) else { return Ok(None) };
    let wrong = |_| RpcError::invalid_params(format!("{name} must be a whole number in decimal digits; got {text}"));
    unquote(text).parse().map(Some).map_err(wrong)
}

/// Seconds, whole or with a fraction.
fn duration(params: &Params<'_>, name: &str) -> Result<Option<Duration>, RpcError> {
    let Some(text) = params.raw(name) else { return Ok(None) };
    let seconds = unquote(text).parse().ok().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    let seconds = seconds.ok_or_else(|| {
        RpcError::invalid_params(format!("{name} must be a number of seconds, not negative; got {text}"))
    })?;
    Ok(Some(seconds))
}

/// A moment: RFC 3339 or seconds since 1970.
fn moment(params: &Params<'_>, name: &str) -> Result<Option<Nanos>, RpcError> {
    let Some(text) = params.raw(name) else { return Ok(None) };
    let plain = unquote(text);
    let seconds = || Some(Nanos(plain.parse::<i64>().ok()?.checked_mul(1_000_000_000)?));
    let moment = Nanos::parse_rfc3339(plain).or_else(seconds).ok_or_else(|| {
        RpcError::invalid_params(format!("{name} must be an RFC 3339 time or seconds since 1970; got {text}"))
    })?;
    Ok(Some(moment))
}
