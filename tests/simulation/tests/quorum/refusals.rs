//! What a gateway answers when it does not take a payment, or a client that would have to pay.

use std::time::Duration;

use ed25519_dalek::SigningKey;
use nym_ecash::CredentialSpendingData;
use nym_ecash::verifier::Rejection;
use nym_node_requests::{ClientMessage, ClientRegistration, GatewayMessage, HandshakePayload, PROTOCOL, TypedError};
use nyxd_client::machine_time;
use rand::rngs::OsRng;
use tokio::time::sleep;

use super::buyers::{TICKET_TYPE, is_served};
use super::schedule::{NodeFault, Schedule};
use super::servers::Gateway;
use super::simulate;
use super::world::World;
use crate::system::child;

#[test]
fn a_gateway_says_why_it_takes_no_payment() {
    let output = child("quorum::refusals::one_run").output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
}

#[test]
#[ignore = "the other test starts it"]
fn one_run() {
    let schedule = Schedule::fixed([]);
    simulate(schedule.seed, async move |root| {
        let mut world = Box::pin(World::found(&schedule, root)).await;
        a_gateway_without_keys_sends_new_clients_away(&world).await;
        a_payment_without_a_serial_number_is_invalid(&world).await;
        a_listed_ticket_is_refused_or_postponed(&mut world).await;
    });
}

async fn a_gateway_without_keys_sends_new_clients_away(world: &World) {
    let gateway = Gateway::start(2, &world.root, &world.internet).await;
    *gateway.host.link.node_fault.lock() = Some((NodeFault::Down, world.internet.chain.height()));
    sleep(Duration::from_secs(60)).await;

    let (client, mut connection) = (SigningKey::generate(&mut OsRng), gateway.endpoint.connect().await);
    let (registration, hello) = ClientRegistration::begin(&client, gateway.endpoint.identity, &mut OsRng);
    let say = |data| ClientMessage::HandshakePayload(HandshakePayload { protocol_version: PROTOCOL, data });
    let GatewayMessage::HandshakePayload(answer) = connection.ask(&say(hello)).await else {
        panic!("the gateway does not begin the handshake")
    };
    let (_, proof) = registration.finish(&answer.data, &mut OsRng).unwrap();
    let message = "the gateway has no verification keys and cannot reach the chain: try another".to_owned();
    assert_eq!(connection.ask(&say(proof)).await, GatewayMessage::HandshakeError { message });
}

async fn a_payment_without_a_serial_number_is_invalid(world: &World) {
    let mut data = payment(world, 0).await;
    data.payment.ss.clear();
    let message = Rejection::InvalidTicket(data.payment.check_shape().unwrap_err()).to_string();
    assert_eq!(answer(&world.gateways[0], &data).await, GatewayMessage::Error { message });
}

async fn a_listed_ticket_is_refused_or_postponed(world: &mut World) {
    let first = payment(world, 0).await;
    let second = CredentialSpendingData { pay_info: payment(world, 1).await.pay_info, ..first.clone() };
    let second = world.buyers.direct.store.redate(&second, first.spend_date).await.unwrap().unwrap();
    assert!(is_served(&world.gateways[0], &first).await);
    // The list of spent tickets reaches the other gateway.
    sleep(Duration::from_secs(180)).await;
    let replay = GatewayMessage::TypedError { error: TypedError::TicketReplay };
    assert_eq!(answer(&world.gateways[1], &second).await, replay);

    // The word of one signer of three settles nothing.
    for signer in &mut world.signers[1..] {
        signer.host.kill().await;
    }
    let postponed = GatewayMessage::postponed("the ticket may have been spent before, and the signers do not answer");
    assert_eq!(answer(&world.gateways[1], &second).await, postponed);
}

async fn payment(world: &World, gateway: usize) -> CredentialSpendingData {
    let provider = world.gateways[gateway].endpoint.identity.as_bytes();
    world.buyers.direct.store.pay(TICKET_TYPE, 1, provider, machine_time()).await.unwrap().remove(0).data
}

/// The answer to a new client that pays with `data`.
async fn answer(gateway: &Gateway, data: &CredentialSpendingData) -> GatewayMessage {
    let (mut connection, key) = gateway.endpoint.register(&SigningKey::generate(&mut OsRng)).await;
    connection.pay(&key, &data.to_bytes()).await
}
