//! The chain's endpoints and parameters.

use std::time::Duration;

use cosmrs::proto::cosmos::slashing::v1beta1 as slashing;
use cosmrs::proto::cosmwasm::wasm::v1::{self as wasm, AccessType};
use cosmwasm_std::{Decimal, Uint128};
use futures::future::join_all;
use nyxd_client::{ClientError, Config, QueryClient, redacted};
use tendermint_rpc::client::Client;
use url::Url;

use super::{Checked, Checker, Report};

const PATIENCE: Duration = Duration::from_secs(10);
const MOST_BLOCKS_BEHIND: u64 = 10;
const MOST_BLOCK_GAS: i64 = 1_000_000_000;
/// More than an hour at five seconds a block: time for a reboot or an upgrade.
const LEAST_MISSED_BLOCKS: u128 = 1000;

impl Checker<'_> {
    pub(super) async fn endpoints(&self) -> Checked {
        let urls: Vec<_> = self.network.details.endpoints.iter().map(|endpoint| &endpoint.nyxd_url).collect();
        let answers = join_all(urls.iter().map(|url| head_of(url))).await;
        let highest = answers.iter().flatten().map(|(_, height)| *height).max().unwrap_or(0);
        let (mut report, mut working) = (Report::default(), 0);
        for (url, answer) in urls.iter().map(|url| redacted(url)).zip(answers) {
            match answer {
                Ok((id, _)) if self.network.chain_id.as_ref().is_some_and(|expected| *expected != id) => {
                    report.failures.push(format!("{url} serves another chain, {id}"));
                }
                Ok((_, height)) if height + MOST_BLOCKS_BEHIND < highest => {
                    report.warnings.push(format!("{url} is {} blocks behind", highest - height));
                }
                Ok(_) => working += 1,
                Err(error) => report.warnings.push(error.to_string()),
            }
        }
        report.fail_if(working == 0, "no endpoint works");
        report.warn_if(urls.len() < 3, "name three endpoints, so that clients can compare two while one is down");
        report.warn_if(
            self.network.details.trust_anchor().is_none() && !urls.iter().all(|url| nym_network::is_loopback(url)),
            "the env file has no trust anchor, so one endpoint can deceive signers, gateways and nym-cli: run `nym-cli network \
             env` again, or set NYXD_TRUST_ANCHOR to the output of `nym-cli block trust-anchor`",
        );
        report.or(format!("{working} answer, at height {highest}"))
    }

    pub(super) async fn chain_rules(&self) -> Checked {
        let mut report = Report::default();
        if self.chain.is_nyxlet().await? {
            report.warnings.push("this is nyxlet, a development chain with one owner".to_owned());
            return Ok(report);
        }
        // Without a height, CometBFT reads the parameters of the next block, which are missing while it executes the latest.
        let consensus = async {
            let rpc = self.chain.rpc();
            let height = self.chain.within("status", rpc.status()).await?.sync_info.latest_block_height;
            self.chain.within("consensus_params", rpc.consensus_params(height)).await
        };
        let wasm = self.chain.service::<wasm::QueryParamsResponse>("/cosmwasm.wasm.v1.Query/Params", &());
        let slashing =
            self.chain.service::<slashing::QueryParamsResponse>("/cosmos.slashing.v1beta1.Query/Params", &());
        let (consensus, wasm, slashing) = futures::try_join!(consensus, wasm, slashing)?;
        let upload = wasm.params.and_then(|params| params.code_upload_access).unwrap_or_default().permission();
        judge(consensus.consensus_params.block.max_gas, upload, &slashing.params.unwrap_or_default())
    }
}

fn judge(max_gas: i64, upload: AccessType, slashing: &slashing::Params) -> Checked {
    let signed = String::from_utf8_lossy(&slashing.min_signed_per_window).parse().map_or(Decimal::one(), Decimal::raw);
    let window = Uint128::from(slashing.signed_blocks_window.unsigned_abs());
    let missed = window.mul_floor(Decimal::one().saturating_sub(signed)).u128();
    let mut report = Report::default();
    report.fail_if(
        !(1..=MOST_BLOCK_GAS).contains(&max_gas),
        format!("max_gas is {max_gas}, so one transaction can stall the chain"),
    );
    report.fail_if(upload == AccessType::Everybody, "everybody can upload code");
    report
        .warn_if(upload == AccessType::Nobody, "nobody can upload code, so a migration needs a vote of the validators");
    report.fail_if(
        missed < LEAST_MISSED_BLOCKS,
        format!("a validator is jailed and slashed after only {missed} missed blocks"),
    );
    report.or(format!("{max_gas} gas a block, uploads restricted, jail after {missed} missed blocks"))
}

async fn head_of(url: &Url) -> Result<(String, u64), ClientError> {
    let endpoint = QueryClient::connect(Config { request_timeout: PATIENCE, ..Config::new(url.clone()) })?;
    let status = endpoint.within("status", endpoint.rpc().status()).await?;
    Ok((status.node_info.network.to_string(), status.sync_info.latest_block_height.value()))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    #[test]
    fn each_default_of_the_example_chain_fails() {
        let failures = |max_gas, upload, signed_blocks_window| {
            let min_signed_per_window = b"500000000000000000".to_vec();
            let slashing = slashing::Params { signed_blocks_window, min_signed_per_window, ..Default::default() };
            judge(max_gas, upload, &slashing).unwrap().failures.join("; ")
        };
        assert_eq!(failures(200_000_000, AccessType::AnyOfAddresses, 2000), "");
        assert!(failures(-1, AccessType::AnyOfAddresses, 2000).contains("max_gas is -1"));
        assert!(failures(200_000_000, AccessType::Everybody, 2000).contains("upload"));
        assert!(failures(200_000_000, AccessType::AnyOfAddresses, 100).contains("only 50 missed"));
    }
}
