//! Asks the signers in service whether they follow the chain and sign (`docs/protocol/nym-api.md` §2.4).

use std::sync::Arc;
use std::time::Duration;

use ed25519_dalek::VerifyingKey;
use futures::future::join_all;
use nym_api_requests::SignedMessage;
use nym_api_requests::quorum::Signer;
use nym_api_requests::status::{
    Answer, DetailedSignersStatus, RegisteredSigner, SignerAnswers, SignerDetails, SignerProbe, SignerSummary,
    SignersOverview, SignersStatus,
};
use semver::Version;
use serde::Serialize;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::{COMPATIBLE_RELEASE, age, moment};
use crate::context::Context;
use crate::error::ApiResult;

/// Answers and blocks that are older show a fault.
const FRESH: Duration = Duration::from_secs(10 * 60);

/// What was found, in both lengths.
pub(crate) struct Survey {
    pub(crate) summary: SignedMessage<SignersStatus>,
    pub(crate) detailed: SignedMessage<DetailedSignersStatus>,
}

/// One signer.
struct Finding {
    probe: SignerProbe,
    chain: Verdict,
    signing: Verdict,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    Unknown,
    Works,
    /// By an answer that the signer has signed.
    ProvablyFails,
    /// Somebody else may have answered in its place.
    Unproven,
}

pub(super) async fn survey(context: Arc<Context>) -> ApiResult<Survey> {
    let (generation, now) = (context.in_service()?, context.now().await);
    let (epoch_id, signers) = (generation.epoch_id(), &generation.public.signers);
    let findings = join_all(signers.iter().map(|signer| examine(&context, signer, epoch_id, now))).await;
    let overview = overview(&findings, epoch_id, generation.public.threshold);
    let (results, details) =
        signers.iter().zip(findings).map(|(signer, found)| report(signer, found, epoch_id)).unzip();
    let as_at = moment(now);
    Ok(Survey {
        summary: SignedMessage::sign(SignersStatus { as_at, overview: overview.clone(), results }, &context.identity),
        detailed: SignedMessage::sign(DetailedSignersStatus { as_at, overview, details }, &context.identity),
    })
}

async fn examine(context: &Context, signer: &Signer, epoch_id: u64, now: i64) -> Finding {
    let unknown = |probe| Finding { probe, chain: Verdict::Unknown, signing: Verdict::Unknown };
    let Some(key) = signer.identity.and_then(|key| VerifyingKey::from_bytes(&key).ok()) else {
        return unknown(SignerProbe::ProvidedInvalidDetails);
    };
    let api = context.peer(&signer.api);
    let (build, blocks, signing) = tokio::join!(api.build_information(), api.blocks_status(), api.signer_status());
    let Ok(build) = build else { return unknown(SignerProbe::Unreachable) };
    // Readers parse all of a survey and write it anew to verify it: a time that would not come out the same spoils it.
    let blocks = blocks.ok().filter(|answer| answer.body.current_time.format(&Rfc3339).is_ok());
    let signing = signing.ok().filter(|answer| canonical_time(&answer.body.current_time).is_some());
    let is_fresh = |time| age(time, now) <= FRESH;
    let is_outdated = Version::parse(&build.build_version).is_ok_and(|release| release < COMPATIBLE_RELEASE);
    Finding {
        chain: judge(blocks.as_ref(), &key, |said| {
            is_fresh(said.current_time.unix_timestamp())
                && said.latest_cached_block.as_ref().is_some_and(|block| is_fresh(block.block_time()))
        }),
        signing: judge(signing.as_ref(), &key, |said| {
            let signs = !said.signer_disabled && said.is_ecash_signer && said.has_signing_keys;
            signs && said.dkg_ecash_epoch_id == epoch_id && canonical_time(&said.current_time).is_some_and(is_fresh)
        }),
        probe: SignerProbe::Tested {
            result: SignerAnswers {
                reported_version: build.build_version,
                signing_status: quote(signing, is_outdated),
                local_chain_status: quote(blocks, is_outdated),
            },
        },
    }
}

fn canonical_time(text: &str) -> Option<i64> {
    let time = OffsetDateTime::parse(text, &Rfc3339).ok()?;
    (time.format(&Rfc3339).ok()? == text).then(|| time.unix_timestamp())
}

fn judge<T: Serialize>(answer: Option<&SignedMessage<T>>, key: &VerifyingKey, works: impl Fn(&T) -> bool) -> Verdict {
    match answer {
        None => Verdict::Unknown,
        Some(answer) if !answer.is_signed_by(key) => Verdict::Unproven,
        Some(answer) if works(&answer.body) => Verdict::Works,
        Some(_) => Verdict::ProvablyFails,
    }
}

fn quote<Unsigned, T>(answer: Option<SignedMessage<T>>, is_outdated: bool) -> Answer<Unsigned, T> {
    match answer {
        Some(answer) => Answer::Reachable { response: Box::new(answer) },
        None if is_outdated => Answer::Outdated,
        None => Answer::Unreachable,
    }
}

fn overview(findings: &[Finding], epoch_id: u64, threshold: usize) -> SignersOverview {
    let probes = |probe| findings.iter().filter(|found| found.probe == probe).count();
    let chains = |verdict| findings.iter().filter(|found| found.chain == verdict).count();
    let signing = |verdict| findings.iter().filter(|found| found.signing == verdict).count();
    let working = findings.iter().filter(|found| found.chain == Verdict::Works && found.signing == Verdict::Works);
    SignersOverview {
        epoch_id: Some(epoch_id),
        signing_threshold: Some(threshold as u64),
        threshold_available: Some(working.count() >= threshold),
        total_signers: findings.len(),
        unreachable_signers: probes(SignerProbe::Unreachable),
        malformed_signers: probes(SignerProbe::ProvidedInvalidDetails),
        unknown_local_chain_status: chains(Verdict::Unknown),
        working_local_chain: chains(Verdict::Works),
        provably_stalled_local_chain: chains(Verdict::ProvablyFails),
        unprovably_stalled_local_chain: chains(Verdict::Unproven),
        unknown_credential_issuance_status: signing(Verdict::Unknown),
        working_credential_issuance: signing(Verdict::Works),
        provably_unavailable_credential_issuance: signing(Verdict::ProvablyFails),
        unprovably_unavailable_credential_issuance: signing(Verdict::Unproven),
    }
}

fn report(signer: &Signer, found: Finding, dkg_epoch_id: u64) -> (SignerSummary, SignerDetails) {
    let summary = SignerSummary {
        announce_address: signer.api.to_string(),
        owner_address: signer.owner.clone(),
        node_index: signer.index,
        public_key: signer.identity.map(|key| bs58::encode(key).into_string()).unwrap_or_default(),
        local_chain_working: found.chain == Verdict::Works,
        credential_issuance_available: found.signing == Verdict::Works,
    };
    let SignerSummary { announce_address, owner_address, node_index, public_key, .. } = summary.clone();
    let verification_key_share = Some(signer.key.to_base58());
    // A generation in service has no other shares than verified ones.
    let information = RegisteredSigner {
        announce_address,
        owner_address,
        node_index,
        public_key,
        verification_key_share,
        share_verified: true,
    };
    (summary, SignerDetails { dkg_epoch_id, information, status: found.probe })
}

#[cfg(test)]
mod tests {
    use ed25519_dalek::SigningKey;

    use super::*;

    #[test]
    fn only_a_signers_own_word_proves_anything() {
        let (own, other) = (SigningKey::from_bytes(&[1; 32]), SigningKey::from_bytes(&[2; 32]));
        let said =
            |works: bool, key| judge(Some(&SignedMessage::sign(works, key)), &own.verifying_key(), |works| *works);
        assert_eq!([said(true, &own), said(false, &own)], [Verdict::Works, Verdict::ProvablyFails]);
        assert_eq!([said(true, &other), said(false, &other)], [Verdict::Unproven; 2]);
    }

    #[test]
    fn times_that_readers_would_write_otherwise_are_not_repeated() {
        assert_eq!(canonical_time("1970-01-01T00:01:00Z"), Some(60));
        assert_eq!(["1970-01-01T00:01:00.000Z", "1970-01-01T00:01:00+00:00", "noon"].map(canonical_time), [None; 3]);
    }
}
