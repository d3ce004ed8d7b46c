//! After the walk: epoch after epoch, each shown and checked.

use std::time::{Duration, Instant};

use futures::future::join_all;
use nym_epochs::Transition;
use serde_json::json;

use super::screen::Screen;
use super::traffic::Meter;
use super::view::View;
use super::{epochs, quorum, walk};
use crate::error::LocalnetError;
use crate::network::Localnet;
use crate::node::Node;

/// Between two readings of the nodes' counters, and before a turn that failed is taken up again.
const PAUSE: Duration = Duration::from_secs(1);

/// Returns only when the chain does not answer. `advice` stays in sight, and so does the latest failure.
pub async fn for_ever(
    network: &Localnet,
    pace: Duration,
    screen: &Screen,
    mut meter: Meter,
    advice: &[String],
) -> Result<(), LocalnetError> {
    let mixnet = &network.mixnet;
    let last = mixnet.current_interval().await?.interval.current_epoch_absolute_id().saturating_sub(1);
    let turn = Transition::read(network.queries(), mixnet.address(), last).await;
    let mut rewards = turn.as_ref().map(epochs::rewards).unwrap_or_default();
    let mut failure = network.steps.check().err().map(|error| format!("FAILED  {error}"));
    loop {
        let interval = mixnet.current_interval().await?.interval;
        let (epoch, end) = (interval.current_epoch_absolute_id(), interval.epoch_end_unix());
        let view = View {
            quorum: quorum::standing(network).await?,
            height: network.queries().height().await?,
            epoch,
            nodes: &walk::nodes(mixnet).await?,
            roles: &mixnet.rewarded_set().await?.roles(),
            rewards: &rewards,
            rpc: network.chain.rpc_url(),
        };
        let ends = Instant::now() + if network.setup.warp { pace } else { left_until(network, end).await? };
        let notes = [failure.as_slice(), advice].concat();
        let mut turned = std::pin::pin!(async {
            wait_for_epoch_end(network, end, pace).await?;
            epochs::turned(network, epoch).await
        });
        let turned = loop {
            let traffic = meter.read(join_all(network.nodes.iter().map(Node::packets)).await, Instant::now());
            screen.show(&view, &traffic, ends, &notes);
            tokio::select! {
                turned = &mut turned => break turned,
                () = tokio::time::sleep(PAUSE), if screen.is_drawn() => {}
            }
        };
        let wrong = match turned {
            Ok((turn, outcome)) => {
                rewards = epochs::rewards(&turn);
                outcome.broken_detail().map(str::to_owned)
            }
            // The state of the epoch is on the chain.
            Err(error) => {
                tokio::time::sleep(PAUSE).await;
                Some(format!("{error}; trying again"))
            }
        };
        if let Some(wrong) = wrong {
            let text = failure.insert(format!("FAILED  epoch {epoch}: {wrong}"));
            screen.say(text, &json!({ "failed_epoch": epoch, "detail": wrong }));
        }
    }
}

/// Returns only when a server in this process has lost a task.
pub async fn servers(network: &Localnet) -> Result<(), LocalnetError> {
    loop {
        network.check_servers()?;
        tokio::time::sleep(PAUSE).await;
    }
}

async fn wait_for_epoch_end(network: &Localnet, end: i64, pace: Duration) -> Result<(), LocalnetError> {
    if network.setup.warp {
        tokio::time::sleep(pace).await;
        return network.chain.warp_to(end).await;
    }
    loop {
        match left_until(network, end).await? {
            Duration::ZERO => return Ok(()),
            // Somebody may move the chain's clock.
            left => tokio::time::sleep(left.min(Duration::from_secs(5))).await,
        }
    }
}

/// By the chain's clock, which goes on by itself once a second.
async fn left_until(network: &Localnet, end: i64) -> Result<Duration, LocalnetError> {
    let left = end.saturating_sub_unsigned(network.queries().latest_block().await?.time);
    Ok(Duration::from_secs(left.try_into().unwrap_or(0)))
}
