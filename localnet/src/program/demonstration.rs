//! The steps after the start, which use the network as its users would and check the results.

use super::scores::Example;
use super::{bandwidth, directory, fetch, messages, next_epoch, quorum, vpn, walk};
use crate::error::LocalnetError;
use crate::network::Localnet;
use crate::proxy::LocalProxy;

const HEADING: &str = "The network is up. The remaining steps are a demonstration:";

/// What the steps have to know from before the ceremony.
pub struct Demonstration {
    /// Whether a node earns and leaves at the end.
    leaving: bool,
    /// Whether the quorum has its keys from an earlier run on the same home.
    goes_on: bool,
    example: Option<Example>,
}

impl Demonstration {
    /// Comes before the ceremony, because signers measure as soon as they have keys.
    pub async fn prepare(network: &Localnet, leaving: bool) -> Result<Self, LocalnetError> {
        let has_signers = !network.signers.is_empty();
        let goes_on = has_signers && network.quorum.dkg.key_generations().await?.in_service.is_some();
        let is_measured = has_signers && leaving && network.setup.warp && !network.setup.no_monitors;
        let example = if is_measured { Example::choose(network, goes_on).await? } else { None };
        Ok(Self { leaving, goes_on, example })
    }

    /// Also starts the credential proxy, once the keys have been rotated.
    pub async fn run(&self, network: &mut Localnet) -> Result<(), LocalnetError> {
        let has_signers = !network.signers.is_empty();
        if has_signers || self.leaving {
            network.steps.heading(HEADING);
        }
        if has_signers {
            // While they measure, which is mostly waiting.
            quorum::walk(network, self.goes_on).await?;
            if let Some(example) = &self.example {
                network.steps.run("measure", example.measure(network)).await?;
            }
            // Before anybody leaves: five nodes are just enough for a message.
            if !network.accounts.operators.is_empty() {
                self.use_nodes(network).await?;
            }
        }
        if self.leaving {
            network.steps.run("withdraw rewards", walk::withdraw(network)).await?;
            let leaving = network.steps.run("leave", walk::leave(network)).await?;
            let turn = next_epoch(network).await?;
            network.steps.run("left", walk::left(network, &leaving, &turn)).await?;
            if has_signers {
                network.steps.run("delisted", directory::complete(network)).await?;
            }
        }
        if let Some(example) = &self.example {
            network.steps.run("explain", example.explain(network)).await?;
        }
        Ok(())
    }

    async fn use_nodes(&self, network: &mut Localnet) -> Result<(), LocalnetError> {
        let mut conversation = network.steps.run("send", messages::send(network)).await?;
        network.steps.run("reply", conversation.reply()).await?;
        network.steps.run("pay", bandwidth::pay(network, self.goes_on)).await?;
        network.steps.run("fetch", fetch::fetch(network)).await?;
        network.steps.run("tunnel", fetch::tunnel(network)).await?;
        let proxy = Box::pin(LocalProxy::start(network)).await?;
        network.steps.run("vpn", Box::pin(vpn::vpn(network, &proxy.service, self.goes_on))).await?;
        network.proxy = Some(proxy);
        if self.leaving && keys_change_next(network).await? {
            let change = conversation.change_keys(network, next_epoch(network));
            network.steps.run("packet keys", change).await?;
        }
        conversation.end().await;
        Ok(())
    }
}

async fn keys_change_next(network: &Localnet) -> Result<bool, LocalnetError> {
    let epoch = network.mixnet.current_interval().await?.interval.current_epoch_absolute_id();
    Ok(network.mixnet.key_rotation_state().await?.next_rotation_start(epoch) == epoch + 1)
}
