//! Which members hold a share of the keys in service, and whether they would sign now.

use std::time::Duration;

use ed25519_dalek::VerifyingKey;
use futures::future::{BoxFuture, join_all};
use nym_api_requests::quorum::Signer;
use nym_api_requests::{KeyGeneration, KeyGenerationError, NymApiClient};
use nym_net::Route;
use nyxd_client::MAX_CLOCK_SKEW;
use nyxd_client::dkg::Dkg;
use schemars::JsonSchema;
use serde::Serialize;

use crate::members::labelled;
use crate::{ContractKind, Governance, Member, host_name};

const SIGNER_TIMEOUT: Duration = Duration::from_secs(5);

/// The quorum's members and its keys.
#[derive(Debug, Serialize, JsonSchema)]
pub struct QuorumState {
    /// When the signers were asked, in Unix seconds.
    pub time: u64,
    /// All members, also those without a share.
    pub members: Vec<Member>,
    /// The DKG contract's current epoch.
    pub epoch_id: u64,
    /// Whether keys are being generated or reshared.
    pub is_in_ceremony: bool,
    /// Null before the first ceremony has ended.
    pub keys: Option<Keys>,
}

/// The keys in service.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Keys {
    /// The signers that a ticketbook needs.
    pub threshold: usize,
    /// Who has a share. One that has left the quorum may be among them.
    pub signers: Vec<Holder>,
}

/// A signer with a share of the keys in service.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Holder {
    /// The number of its share.
    pub index: u64,
    /// The account on its server.
    pub address: String,
    /// The host that it has announced.
    pub name: Option<String>,
    /// Why it would not sign now, as a clause. Null if it is ready.
    pub fault: Option<&'static str>,
}

impl Governance {
    /// Also asks each signer. `now` is in Unix seconds.
    pub fn quorum_state(&self, now: u64) -> BoxFuture<'_, Result<QuorumState, KeyGenerationError>> {
        Box::pin(async move {
            let dkg: Dkg = self.contract(ContractKind::Dkg)?;
            let (members, epoch, keys) = futures::join!(self.members(), dkg.current_epoch(), Keys::read(&dkg, now));
            let members = members?.0;
            let epoch = epoch?;
            let is_in_ceremony = epoch.state.resharing().is_some();
            Ok(QuorumState { time: now, members, epoch_id: epoch.epoch_id, is_in_ceremony, keys: keys? })
        })
    }
}

impl Keys {
    /// Asks each signer. `None` before the first ceremony has ended.
    pub async fn read(dkg: &Dkg, now: u64) -> Result<Option<Self>, KeyGenerationError> {
        let Some(keys) = KeyGeneration::in_service(dkg).await? else { return Ok(None) };
        let questions = Vec::from_iter(keys.signers.iter().map(|signer| fault(signer, keys.epoch_id, now)));
        let faults = join_all(questions).await;
        let holder = |(signer, fault): (Signer, _)| Holder {
            index: signer.index,
            address: signer.owner,
            name: host_name(signer.api.as_str()),
            fault,
        };
        Ok(Some(Self {
            threshold: keys.threshold,
            signers: keys.signers.into_iter().zip(faults).map(holder).collect(),
        }))
    }
}

impl Holder {
    /// The address, and its name if it has one.
    pub fn label(&self) -> String {
        labelled(&self.address, self.name.as_deref())
    }
}

async fn fault(signer: &Signer, epoch_id: u64, now: u64) -> Option<&'static str> {
    let answer = async {
        NymApiClient::with_timeout(signer.api.clone(), SIGNER_TIMEOUT, &Route::direct())?.signer_status().await
    };
    let Ok(Ok(status)) = tokio::time::timeout(SIGNER_TIMEOUT, answer).await else { return Some("does not answer") };
    let identity = signer.identity.and_then(|identity| VerifyingKey::from_bytes(&identity).ok());
    if identity.is_some_and(|identity| !status.is_signed_by(&identity)) {
        Some("answers with another identity")
    } else if nym_files::unix_seconds(&status.body.current_time).is_ok_and(|time| time.abs_diff(now) > MAX_CLOCK_SKEW) {
        Some("has another time than this machine")
    } else if !status.body.has_signing_keys || status.body.dkg_ecash_epoch_id != epoch_id {
        Some("has no share of the keys in service")
    } else {
        status.body.signer_disabled.then_some("reports that it cannot sign")
    }
}
