//! Comparing a verified header with other endpoints, which shows a fork (`docs/protocol/topology.md` §4).

use std::time::Duration;

use tendermint::block::Header;
use tendermint::block::signed_header::SignedHeader;
use tendermint_light_client_verifier::operations::{ProdVotingPowerCalculator, VotingPowerCalculator as _};
use tendermint_light_client_verifier::types::TrustThreshold;
use tendermint_rpc::client::Client as _;
use tokio::time::{sleep, timeout};
use url::Url;

use super::{LightClient, Trusted, set_of, signed_header};
use crate::{ClientError, ProofError, QueryClient, redacted};

const TIMEOUT: Duration = Duration::from_secs(3);
/// If a confirmation is needed, witnesses get this many requests, a second apart: they may not have the block yet.
const ATTEMPTS: u32 = 3;

impl LightClient {
    /// Whether an endpoint other than its `source` has this header, which was verified `from` a trusted one.
    pub(super) async fn compare(
        &self,
        from: &Trusted,
        header: &Header,
        source: &Url,
        is_needed: bool,
    ) -> Result<bool, ProofError> {
        for attempt in 0..if is_needed { ATTEMPTS } else { 1 } {
            if attempt > 0 {
                sleep(Duration::from_secs(1)).await;
            }
            for witness in &self.witnesses {
                let url = witness.rpc().url();
                if url == source || (!is_needed && witness.rpc().is_resting()) {
                    continue;
                }
                let Ok(Ok(theirs)) = timeout(TIMEOUT, nearest(witness, header)).await else {
                    witness.rpc().pass_over(url, "it gives no header");
                    continue;
                };
                if theirs.header == *header {
                    return Ok(true);
                }
                // Time rises with the height, so an earlier block with a later time conflicts too.
                let conflicts = theirs.header.height == header.height
                    || (theirs.header.height < header.height && theirs.header.time >= header.time);
                if conflicts && has_trusted_signers(from, &theirs)? {
                    return Err(ProofError::Fork { height: header.height.value(), witness: redacted(url) });
                }
            }
        }
        Ok(false)
    }
}

/// The witness's header of that height, or its latest.
async fn nearest(witness: &QueryClient, header: &Header) -> Result<SignedHeader, ProofError> {
    match signed_header(witness, header.height.value()).await {
        Err(ProofError::Node(ClientError::Refused { .. })) => {
            Ok(witness.within("commit", witness.rpc().latest_commit()).await?.signed_header)
        }
        fetched => fetched,
    }
}

/// Without a third of the trusted validators, a witness could stop this client with any header that it makes up.
fn has_trusted_signers(trusted: &Trusted, signed: &SignedHeader) -> Result<bool, ProofError> {
    let set = set_of(&trusted.next_validators)?;
    let tally = ProdVotingPowerCalculator::default().voting_power_in(signed, &set, TrustThreshold::ONE_THIRD);
    Ok(signed.header.chain_id == trusted.header.chain_id
        && signed.header.hash() == signed.commit.block_id.hash
        && tally.is_ok_and(|tally| 3 * u128::from(tally.tallied) > u128::from(tally.total)))
}
