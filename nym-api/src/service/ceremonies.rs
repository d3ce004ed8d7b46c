//! This signer's part in key generations, as it is set.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::FutureExt as _;
use futures::future::BoxFuture;
use nym_io::disk::blocking;
use nym_network::Network;
use nyxd_client::{Changes, Ledger};

use super::ServiceError;
use super::start::Parts;
use crate::config::ConfigError;
use crate::dkg::{Controller, Pace, Settings, driver};
use crate::fence::CopyCheck;
use crate::shutdown::Shutdown;
use crate::{QuorumKind, node};

/// Takes part until the end. Without the `chain_id` it begins once the chain tells it.
pub(super) fn task(
    parts: &Parts,
    network: &Network,
    changes: Changes,
    copy_check: Arc<CopyCheck>,
    chain_id: Option<String>,
) -> Result<BoxFuture<'static, ()>, ServiceError> {
    let config = &parts.config;
    let ledger = parts.chain.ledger().clone();
    let rate = config.ecash_signer.debug.dkg_contract_polling_rate;
    let pace = Pace { running: rate.min(Duration::from_secs(1)), idle: rate };
    let settings = settings(parts, network)?;
    let generations = parts.context.generations.clone();
    let shutdown = parts.shutdown.clone();
    let (chain, kind) = (ledger.clone(), QuorumKind::of(config));
    let begin = move |chain_id: String| {
        let (settings, started) = (Settings { chain_id, ..settings }, Instant::now());
        Controller::new(ledger, settings, generations, Arc::new(move || started.elapsed()))
            .map(|controller| controller.in_quorum(kind).fenced_by(copy_check))
    };
    if let Some(chain_id) = chain_id {
        return Ok(driver::run(begin(chain_id)?, changes, pace, shutdown).boxed());
    }
    Ok(Box::pin(async move {
        let Some(chain_id) = first_answer(chain.as_ref(), rate, &shutdown).await else { return };
        match blocking(move || begin(chain_id)).await {
            Ok(controller) => driver::run(controller, changes, pace, shutdown).await,
            Err(error) => tracing::error!(%error, "this signer cannot take part in key generations"),
        }
    }))
}

/// Waits until the chain tells its id; `None` at the end of the service.
async fn first_answer(ledger: &dyn Ledger, rate: Duration, shutdown: &Shutdown) -> Option<String> {
    loop {
        match ledger.chain_id().await {
            Ok(chain_id) => return Some(chain_id),
            Err(error) => tracing::debug!(%error, "the chain still does not answer"),
        }
        if !shutdown.sleep(rate).await {
            return None;
        }
    }
}

/// All but the chain's id.
fn settings(Parts { config, context, .. }: &Parts, network: &Network) -> Result<Settings, ServiceError> {
    let missing = |what: &str| ConfigError::Invalid(format!("{what} is missing"));
    let announce_address = config
        .ecash_signer
        .announce_address
        .as_ref()
        .ok_or_else(|| missing("ecash_signer.announce_address"))?
        .to_string();
    let debug = &config.ecash_signer.debug;
    Ok(Settings {
        dkg_contract: node::dkg_contract(network)?,
        chain_id: String::new(),
        identity_key: context.identity_text(),
        announce_address,
        format_1: debug.dkg_format_1,
        folder: config.dkg_folder(),
        stagger: debug.dkg_stagger,
        first_rest: debug.dkg_contract_polling_rate.min(Duration::from_secs(1)),
        threads: if debug.workers == 0 {
            std::thread::available_parallelism().map_or(1, std::num::NonZero::get)
        } else {
            debug.workers
        },
    })
}
