//! What the nodes are for: a message through all layers, an answer to somebody who did not say who he is, and more of them while
//! nodes change the keys that packets are made for.

use std::time::Duration;

use futures::future::join_all;
use nym_epochs::Transition;
use nym_network::NymNetworkDetails;
use nym_sdk::DebugConfig;
use nym_sdk::config::{Topology, Traffic};
use nym_sdk::mixnet::{
    AnonymousSenderTag, DisconnectedMixnetClient, MixnetClient, MixnetClientBuilder, MixnetMessageSender,
    ReconstructedMessage,
};
use tokio::time::{Instant, timeout};

use super::bandwidth::paying;
use crate::error::LocalnetError;
use crate::network::{LOOK, Localnet, until};
use crate::node::Node;
use crate::steps::Outcome;

/// How long a message may take: lost parts are sent again.
const PATIENCE: Duration = Duration::from_secs(60);
/// Whose node is the gateway where bandwidth costs tickets. Other steps count what the first operator and the last one have.
const GATEWAY: usize = 1;
const QUESTION: &str = "who is there?";
const ANSWER: &str = "nobody you know";

/// Two clients that talk to each other.
pub struct Conversation {
    asking: MixnetClient,
    asked: MixnetClient,
    sender: Option<AnonymousSenderTag>,
}

/// One client writes to another.
pub async fn send(network: &Localnet) -> Result<(Conversation, Outcome), LocalnetError> {
    let (asking, mut asked) = (connect(network).await?, connect(network).await?);
    let sent = Instant::now();
    asking.send_plain_message(*asked.nym_address(), QUESTION).await?;
    let question = next(&mut asked).await;
    let outcome = arrived(question.as_ref(), QUESTION, sent);
    let sender = question.and_then(|question| question.sender_tag);
    Ok((Conversation { asking, asked, sender }, outcome))
}

impl Conversation {
    /// The other one answers without knowing whom.
    pub async fn reply(&mut self) -> Result<((), Outcome), LocalnetError> {
        let Some(sender) = self.sender else { return Ok(((), Outcome::broken("there is no message to reply to"))) };
        let sent = Instant::now();
        self.asked.send_reply(sender, ANSWER).await?;
        Ok(((), arrived(next(&mut self.asking).await.as_ref(), ANSWER, sent)))
    }

    /// Messages go on and arrive while an epoch ends with which the packet keys of all nodes change.
    pub(crate) async fn change_keys(
        &mut self,
        network: &Localnet,
        turn: impl Future<Output = Result<Transition, LocalnetError>>,
    ) -> Result<((), Outcome), LocalnetError> {
        let recipient = *self.asked.nym_address();
        let (asking, asked) = (&self.asking, &mut self.asked);
        let mut sent = 0;
        let changed = async {
            let epoch = turn.await?.epoch + 1;
            let rotation = Some(network.mixnet.key_rotation_state().await?.rotation_id(epoch));
            let all_know = async || {
                let announced = join_all(network.nodes.iter().map(Node::key_rotation)).await;
                Ok(asking.network_status().epoch >= epoch && announced.iter().all(|announced| *announced >= rotation))
            };
            until(Instant::now() + PATIENCE, all_know).await
        };
        let mut changed = std::pin::pin!(changed);
        let is_changed = loop {
            asking.send_plain_message(recipient, sent.to_string()).await?;
            sent += 1;
            tokio::select! {
                is_changed = &mut changed => break is_changed?,
                () = tokio::time::sleep(LOOK) => {}
            }
        };
        // This one is made for the new keys.
        asking.send_plain_message(recipient, sent.to_string()).await?;
        let mut missing: Vec<_> = (0..=sent).map(|number| number.to_string().into_bytes()).collect();
        while !missing.is_empty() {
            let Ok(Some(messages)) = timeout(PATIENCE, asked.wait_for_messages()).await else { break };
            missing.retain(|expected| messages.iter().all(|received| received.message != *expected));
        }
        let outcome = match (is_changed, missing.len()) {
            (false, _) => Outcome::broken("not every node has rotated its key"),
            (true, 0) => Outcome::held(format!("{} messages before, during and after the key rotation", sent + 1)),
            (true, lost) => Outcome::broken(format!("{lost} of {} messages are lost", sent + 1)),
        };
        Ok(((), outcome))
    }

    /// Ends both clients.
    pub async fn end(self) {
        tokio::join!(self.asking.disconnect(), self.asked.disconnect());
    }
}

async fn connect(network: &Localnet) -> Result<MixnetClient, LocalnetError> {
    Ok(disconnected(network, client(network)?).await?.connect_to_mixnet().await?)
}

/// A client that has tickets where it needs them.
pub async fn disconnected(
    network: &Localnet,
    builder: MixnetClientBuilder,
) -> Result<DisconnectedMixnetClient, LocalnetError> {
    if network.setup.enforce_zk_nyms {
        return paying(network, builder, &network.accounts.users[2], GATEWAY).await;
    }
    Ok(builder.build()?)
}

/// A client of the walk. It has delays and loops of cover, but does not fill a schedule: all hops are on this machine, where
/// three full schedules take most of a slow core, and a machine that cannot keep up with them never catches up.
pub fn client(network: &Localnet) -> Result<MixnetClientBuilder, LocalnetError> {
    let traffic = Traffic { disable_main_poisson_packet_distribution: true, ..Traffic::default() };
    Ok(client_of(network.details()?, traffic))
}

/// A client that notices at once when the chain's clock jumps to the next epoch. It is a user of its own, and leaves no entries
/// in the home folder.
pub fn client_of(network: NymNetworkDetails, traffic: Traffic) -> MixnetClientBuilder {
    let topology = Topology { topology_refresh_rate: Duration::from_secs(1), ..Topology::default() };
    let config = DebugConfig { topology, traffic, ..DebugConfig::default() };
    MixnetClientBuilder::new_ephemeral()
        .network_details(network.into())
        .debug_config(config)
        .with_entries(Default::default())
}

pub async fn next(client: &mut MixnetClient) -> Option<ReconstructedMessage> {
    let messages = timeout(PATIENCE, client.wait_for_messages()).await.ok()??;
    messages.into_iter().next()
}

fn arrived(message: Option<&ReconstructedMessage>, expected: &str, sent: Instant) -> Outcome {
    match message {
        None => Outcome::broken(format!("no message arrived within {} s", PATIENCE.as_secs())),
        Some(received) if received.message != expected.as_bytes() => Outcome::broken("an unexpected message arrived"),
        Some(_) => Outcome::held(format!("'{expected}' through three mixes in {:.0?}", sent.elapsed())),
    }
}
