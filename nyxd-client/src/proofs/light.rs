//! A light client: from a trusted block to the latest one, by the validators' signatures.

pub(crate) mod relayed;
mod witnesses;

use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use futures::future::BoxFuture;
use nym_network::TrustAnchor;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use tendermint::Time;
use tendermint::block::signed_header::SignedHeader;
use tendermint::block::{Header, Height};
use tendermint::validator::{Info, Set};
use tendermint_light_client_verifier::operations::{ProdVotingPowerCalculator, VotingPowerCalculator as _};
use tendermint_light_client_verifier::options::Options;
use tendermint_light_client_verifier::types::{TrustThreshold, TrustedBlockState, UntrustedBlockState};
use tendermint_light_client_verifier::{ProdVerifier, Verdict, Verifier as _};
use tendermint_rpc::Paging;
use tendermint_rpc::client::Client as _;

use super::{ProofError, ProvedState};
use crate::{ClientError, QueryClient, machine_time};

/// Seconds by which the latest block may differ from this machine's clock.
pub(crate) const TOLERANCE: u32 = 3600;
/// Headers that one update fetches at most while it bisects.
const MOST_STEPS: usize = 64;
/// For the verifier. This module checks the age of a trusted block itself, because a second endpoint can renew one.
const NO_EXPIRY: Duration = Duration::from_secs(100 * 365 * 86_400);
const VALIDATORS_PER_PAGE: u8 = 100;
const MOST_PAGES: usize = 10;
/// Format version of the file.
const VERSION: u32 = 1;

/// Verifies a chain's headers. It trusts no node, so any number of them can share one.
#[derive(Debug)]
pub struct LightClient {
    anchor: TrustAnchor,
    file: Option<PathBuf>,
    trusted: Mutex<Option<Trusted>>,
    /// What the file holds from another anchor. It is used if it is later than this anchor, and on the same chain.
    earlier: Option<Trusted>,
    /// Single endpoints with which headers are compared.
    pub(crate) witnesses: Vec<QueryClient>,
}

/// A verified header, and the validators of the next block.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Trusted {
    header: Header,
    next_validators: Vec<Info>,
}

#[derive(Serialize, Deserialize)]
struct Stored {
    version: u32,
    anchor: String,
    trusted: Trusted,
}

impl LightClient {
    /// Starts from `anchor`. With a `file` it keeps a recent verified block there, so the anchor does not expire while the
    /// program is run at least once in each trusting period.
    pub fn new(anchor: TrustAnchor, file: Option<PathBuf>) -> Self {
        let text = file.as_ref().and_then(|file| nym_files::read(file).ok().flatten());
        let stored = text.and_then(|text| serde_json::from_slice::<Stored>(&text).ok());
        let (trusted, earlier) = match stored.filter(|stored| stored.version == VERSION) {
            Some(stored) if stored.anchor == anchor.to_string() => (Some(stored.trusted), None),
            other => (None, other.map(|stored| stored.trusted)),
        };
        Self { anchor, file, trusted: Mutex::new(trusted), earlier, witnesses: Vec::new() }
    }

    /// The latest state that a node can prove. It is never earlier than the one before.
    ///
    /// # Errors
    /// [`ProofError`].
    pub fn latest_state<'a>(&'a self, node: &'a QueryClient) -> BoxFuture<'a, Result<ProvedState, ProofError>> {
        Box::pin(async move {
            let (header, _) = self.latest_header(node).await?;
            ensure_recent(header.time.unix_timestamp())?;
            Ok(ProvedState::new(node.clone(), &header))
        })
    }

    /// The latest verified header, however old it is, and the one that the node has offered.
    fn latest_header<'a>(&'a self, node: &'a QueryClient) -> BoxFuture<'a, Result<(Header, SignedHeader), ProofError>> {
        Box::pin(async move {
            let (node, known) = (&node.unconfirmed(), self.trusted().clone());
            let latest = node.within("commit", node.rpc().latest_commit()).await?.signed_header;
            let trusted = match known.clone() {
                Some(trusted) => self.advance(node, trusted, latest.clone(), false).await?,
                None => self.start(node, latest.clone()).await?,
            };
            self.keep(known.as_ref(), &trusted).await;
            Ok((trusted.header, latest))
        })
    }

    /// Compares each new header with one of these single endpoints. They can also renew an expired anchor.
    #[doc(hidden)]
    #[must_use]
    pub fn with_witnesses(self, witnesses: Vec<QueryClient>) -> Self {
        Self { witnesses, ..self }
    }

    /// The latest state that the node can prove, however old it is, and its block as a new anchor.
    ///
    /// # Errors
    /// [`ProofError`].
    #[doc(hidden)]
    pub async fn last_state(&self, node: &QueryClient) -> Result<(ProvedState, TrustAnchor), ProofError> {
        let header = self.offered_header(node).await?;
        let hash =
            header.hash().as_bytes().try_into().map_err(|_| ProofError::Invalid("a block has no hash".into()))?;
        Ok((ProvedState::new(node.clone(), &header), TrustAnchor::new(header.height.value(), hash)))
    }

    /// The node's latest header, even if a later one is known. A query at the known height would let the node recognise this client.
    pub(crate) async fn offered_header(&self, node: &QueryClient) -> Result<Header, ProofError> {
        let (verified, offered) = self.latest_header(node).await?;
        if offered.header != verified {
            self.last_verified()?.verify_earlier(&offered)?;
        }
        Ok(offered.header)
    }

    /// The state after an earlier block, which the validators of the latest verified one must have signed.
    ///
    /// # Errors
    /// [`ProofError`]; [`ProofError::Invalid`] also if too many validators have changed since that block.
    pub fn state_after<'a>(
        &'a self,
        node: &'a QueryClient,
        height: u64,
    ) -> BoxFuture<'a, Result<ProvedState, ProofError>> {
        Box::pin(async move {
            let trusted = self.last_verified()?;
            self.ensure_unexpired(&trusted.header)?;
            let signed = signed_header(node, height.saturating_add(1)).await?;
            trusted.verify_earlier(&signed)?;
            Ok(ProvedState::new(node.clone(), &signed.header))
        })
    }

    fn last_verified(&self) -> Result<Trusted, ProofError> {
        self.trusted().clone().ok_or_else(|| ProofError::Invalid("no block is verified yet".into()))
    }

    /// Begins with the later of the anchor and the header that was stored under another anchor.
    async fn start(&self, node: &QueryClient, latest: SignedHeader) -> Result<Trusted, ProofError> {
        let anchored = self.anchored_header(node).await;
        let is_better = |earlier: &Trusted| {
            let is_later = match &anchored {
                Ok(anchored) => earlier.header.chain_id == anchored.chain_id && earlier.header.height > anchored.height,
                Err(error) => matches!(error, ProofError::Node(ClientError::Refused { .. })),
            };
            is_later && (earlier.header.height < latest.header.height || earlier.header == latest.header)
        };
        if let Some(earlier) = self.earlier.clone().filter(is_better)
            // The operator may have changed the anchor to leave a fork, so a second endpoint must confirm the stored header's chain.
            && let Ok(trusted) = self.advance(node, earlier, latest.clone(), true).await
        {
            return Ok(trusted);
        }
        let header = anchored?;
        let next_validators = validators(node, header.height.increment(), header.next_validators_hash, &[]).await?;
        self.advance(node, Trusted { header, next_validators }, latest, false).await
    }

    /// The anchor's block. For a genesis it is the first one, which the genesis validators must have signed.
    async fn anchored_header(&self, node: &QueryClient) -> Result<Header, ProofError> {
        let height = self.anchor.height.max(1);
        let signed = match signed_header(node, height).await {
            Err(ProofError::Node(ClientError::Refused { reason, .. })) => {
                let advice = "use another node, or renew NYXD_TRUST_ANCHOR with `nym-cli block trust-anchor`";
                let reason = format!("{reason}; it lacks the trust anchor's block {height}: {advice}");
                return Err(ClientError::Refused { what: "commit", reason }.into());
            }
            fetched => fetched?,
        };
        let header = &signed.header;
        let is_anchor = if self.anchor.is_genesis() {
            genesis_hash(header.chain_id.as_str(), header.validators_hash) == self.anchor.hash
                && is_signed_by(&signed, &validators(node, header.height, header.validators_hash, &[]).await?)?
        } else {
            header.hash().as_bytes() == self.anchor.hash
        };
        if is_anchor { Ok(signed.header) } else { Err(ProofError::OtherChain { height }) }
    }

    /// Verifies `latest` and compares it with another endpoint. The validators of an expired block may have unbonded, so what they
    /// sign counts only if that endpoint confirms it.
    async fn advance(
        &self,
        node: &QueryClient,
        from: Trusted,
        latest: SignedHeader,
        needs_witness: bool,
    ) -> Result<Trusted, ProofError> {
        let (has_witnesses, unexpired) = (self.witnesses.len() > 1, self.ensure_unexpired(&from.header));
        // The anchor of a genesis was nobody's choice, and without it the sole endpoint would be trusted entirely.
        if !has_witnesses && !self.anchor.is_genesis() {
            self.ensure_unexpired(&from.header)?;
        }
        let source = node.rpc().url();
        let trusted = self.follow(node, from.clone(), latest).await?;
        let needs_witness = needs_witness || unexpired.is_err();
        if has_witnesses && (needs_witness || trusted.header.height > from.header.height) {
            let is_confirmed = self.compare(&from, &trusted.header, source, needs_witness).await?;
            if needs_witness && !is_confirmed {
                unexpired?;
                return Err(ProofError::Invalid("no second endpoint confirms its latest block".into()));
            }
        }
        Ok(trusted)
    }

    /// Skips to `latest` if a third of the trusted validators signed it, and otherwise goes by a block in between.
    async fn follow(
        &self,
        node: &QueryClient,
        mut trusted: Trusted,
        latest: SignedHeader,
    ) -> Result<Trusted, ProofError> {
        let (mut pending, mut may_bisect) = (vec![latest], self.witnesses.len() < 2);
        for _ in 0..MOST_STEPS {
            let Some(signed) = pending.pop().filter(|signed| signed.header.height > trusted.header.height) else {
                return Ok(trusted);
            };
            let Header { height, validators_hash, next_validators_hash, .. } = signed.header;
            let signers = validators(node, height, validators_hash, &trusted.next_validators).await?;
            if trusted.verify_later(&signed, &signers)? {
                let next_validators = validators(node, height.increment(), next_validators_hash, &signers).await?;
                trusted = Trusted { header: signed.header, next_validators };
                continue;
            }
            // Bisecting reveals the trusted height, so a header that the node has made up must not cause it.
            may_bisect = may_bisect || self.compare(&trusted, &signed.header, node.rpc().url(), true).await?;
            let middle = trusted.header.height.value().midpoint(height.value());
            if !may_bisect || middle == trusted.header.height.value() {
                break;
            }
            pending.extend([signed, signed_header(node, middle).await?]);
        }
        Err(ProofError::Invalid("too few of the trusted validators signed its blocks".into()))
    }

    fn ensure_unexpired(&self, header: &Header) -> Result<(), ProofError> {
        let (age, period) = (machine_time() - header.time.unix_timestamp(), self.anchor.period);
        if age >= period.as_secs().cast_signed() {
            return Err(ProofError::Expired { height: header.height.value(), period });
        }
        Ok(())
    }

    /// Remembers a later block, and writes one an hour to the file.
    async fn keep(&self, before: Option<&Trusted>, new: &Trusted) {
        {
            let mut trusted = self.trusted();
            if trusted.as_ref().is_some_and(|trusted| trusted.header.height >= new.header.height) {
                return;
            }
            *trusted = Some(new.clone());
        }
        let hour = |trusted: &Trusted| trusted.header.time.unix_timestamp() / 3600;
        let Some(file) = self.file.clone().filter(|_| before.map(hour) != Some(hour(new))) else { return };
        let stored = Stored { version: VERSION, anchor: self.anchor.to_string(), trusted: new.clone() };
        let text = serde_json::to_vec(&stored).expect("headers have a JSON form");
        if let Err(error) = nym_io::disk::blocking(move || nym_files::write_private(&file, &text)).await {
            tracing::warn!(%error, "cannot save the latest verified block");
        }
    }

    fn trusted(&self) -> MutexGuard<'_, Option<Trusted>> {
        self.trusted.lock().expect("no holder of this lock panics")
    }
}

impl Trusted {
    /// False if the header is valid for its own `validators`, but at most a third of the trusted ones have signed it.
    fn verify_later(&self, signed: &SignedHeader, validators: &[Info]) -> Result<bool, ProofError> {
        let clock_drift = Duration::from_secs(TOLERANCE.into());
        let options = Options { trust_threshold: TrustThreshold::ONE_THIRD, trusting_period: NO_EXPIRY, clock_drift };
        let now =
            Time::from_unix_timestamp(machine_time(), 0).map_err(|error| ProofError::Invalid(error.to_string()))?;
        let (set, trusted_set) = (set_of(validators)?, set_of(&self.next_validators)?);
        let from = TrustedBlockState {
            chain_id: &self.header.chain_id,
            header_time: self.header.time,
            height: self.header.height,
            next_validators: &trusted_set,
            next_validators_hash: self.header.next_validators_hash,
        };
        let to = UntrustedBlockState { signed_header: signed, validators: &set, next_validators: None };
        match ProdVerifier::default().verify_update_header(to, from, &options, now) {
            Verdict::Success => Ok(true),
            Verdict::NotEnoughTrust(_) => Ok(false),
            Verdict::Invalid(reason) => {
                let (height, reason) = (signed.header.height, reason.to_string());
                Err(ProofError::Invalid(format!("block {height}: {}", reason.lines().next().unwrap_or_default())))
            }
        }
    }

    fn verify_earlier(&self, signed: &SignedHeader) -> Result<(), ProofError> {
        let header = &signed.header;
        let is_earlier = header.chain_id == self.header.chain_id && header.height <= self.header.height;
        if !is_earlier || !is_signed_by(signed, &self.next_validators)? {
            return Err(ProofError::Invalid(format!("the trusted validators have not signed block {}", header.height)));
        }
        Ok(())
    }
}

/// The trust anchor of a genesis with these ed25519 consensus keys, which all have the same voting power.
pub fn genesis_anchor<'a>(chain_id: &str, keys: impl Iterator<Item = &'a [u8]>, power: u64) -> Option<TrustAnchor> {
    let validator = |key: &[u8]| Some(Info::new(tendermint::PublicKey::from_raw_ed25519(key)?, power.try_into().ok()?));
    let set = Set::without_proposer(keys.map(validator).collect::<Option<_>>()?);
    Some(TrustAnchor::new(0, genesis_hash(chain_id, set.hash())))
}

impl crate::Block {
    /// Refuses a state that is more than an hour old.
    ///
    /// # Errors
    /// [`ProofError::Stale`].
    #[doc(hidden)]
    pub fn ensure_recent(self) -> Result<(), ProofError> {
        ensure_recent(self.time.cast_signed())
    }
}

/// What the anchor of a genesis names. Validators may use their keys on a test chain too, so it includes the chain id.
pub(crate) fn genesis_hash(chain_id: &str, validators_hash: tendermint::Hash) -> [u8; 32] {
    Sha256::digest([validators_hash.as_bytes(), chain_id.as_bytes()].concat()).into()
}

/// Refuses a block time that is more than an hour ago.
pub(crate) fn ensure_recent(time: i64) -> Result<(), ProofError> {
    let seconds = machine_time() - time;
    if seconds > TOLERANCE.into() { Err(ProofError::Stale { seconds }) } else { Ok(()) }
}

/// Whether over two thirds of these validators have signed the header.
fn is_signed_by(signed: &SignedHeader, validators: &[Info]) -> Result<bool, ProofError> {
    let tally = ProdVotingPowerCalculator::default().check_signers_overlap(signed, &set_of(validators)?);
    Ok(signed.header.hash() == signed.commit.block_id.hash && tally.is_ok())
}

async fn signed_header(node: &QueryClient, height: u64) -> Result<SignedHeader, ProofError> {
    let wanted = Height::try_from(height).map_err(|error| ProofError::Invalid(error.to_string()))?;
    let signed = node.within("commit", node.rpc().commit(wanted)).await?.signed_header;
    if signed.header.height != wanted {
        return Err(ProofError::Invalid(format!("it returned another block for height {height}")));
    }
    Ok(signed)
}

/// The validators of a block, which have this hash. They are fetched unless they are the `known` ones.
async fn validators(
    node: &QueryClient,
    height: Height,
    hash: tendermint::Hash,
    known: &[Info],
) -> Result<Vec<Info>, ProofError> {
    if set_of(known)?.hash() == hash {
        return Ok(known.to_vec());
    }
    let mut all = Vec::new();
    for page in 1..=MOST_PAGES {
        let paging = Paging::Specific { page_number: page.into(), per_page: VALIDATORS_PER_PAGE.into() };
        let answer = node.within("validators", node.rpc().validators(height, paging)).await?;
        all.extend_from_slice(&answer.validators);
        if answer.validators.len() < VALIDATORS_PER_PAGE.into() || usize::try_from(answer.total) == Ok(all.len()) {
            break;
        }
    }
    with_hash(&all, height, hash)
}

/// Keeps only the keys and powers, which are what the hash covers.
fn with_hash(validators: &[Info], height: Height, hash: tendermint::Hash) -> Result<Vec<Info>, ProofError> {
    let all: Vec<_> = validators.iter().map(|validator| Info::new(validator.pub_key, validator.power)).collect();
    if set_of(&all)?.hash() != hash {
        return Err(ProofError::Invalid(format!("the validators of block {height} are not those of its header")));
    }
    Ok(all)
}

fn set_of(validators: &[Info]) -> Result<Set, ProofError> {
    // The library panics beyond this sum.
    if validators.iter().map(|validator| u128::from(validator.power())).sum::<u128>()
        > Set::MAX_TOTAL_VOTING_POWER.into()
    {
        return Err(ProofError::Invalid("the validators have too much voting power".into()));
    }
    Ok(Set::without_proposer(validators.to_vec()))
}
