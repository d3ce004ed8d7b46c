//! Registration over the mixnet.

use futures::StreamExt;
use nym_sdk::mixnet::{IncludedSurbs, MixnetMessageSender, Recipient};
use nym_vpn_requests::authenticator::{Answer, Proof, Question, Request, Response, VERSION};
use nym_wireguard::{Entry, Hop, PublicKey};

use super::{ENTRY, EXIT, MINT, WORTH, available, in_time, paid, path, pause};

#[tokio::test]
async fn a_proof_and_a_ticket_register_a_peer_and_all_doors_know_the_same_payments() {
    in_time(async {
        let gateways = paid(None).await;
        let peer = gateways.described[0].entry_peer();
        let (key, theirs) = (PublicKey::from(&peer.secret), PublicKey::from(peer.gateway.vpn.wireguard_key));
        let mut client = gateways.network.connect(mixnet_rig::quiet()).await.unwrap();
        let (sender, address) = (client.split_sender(), peer.gateway.vpn.authenticator.parse::<Recipient>().unwrap());
        let say = async |question| {
            let request = Request { version: VERSION, id: rand::random(), question };
            sender.send_message(address, request.to_bytes(), IncludedSurbs::new(3)).await.unwrap();
            request.id
        };
        let mut ask = async |question| {
            let id = say(question).await;
            loop {
                let response = Response::from_bytes(&client.next().await.unwrap().message).unwrap();
                if response.id == id {
                    return response.answer;
                }
            }
        };

        let Answer::Pending { nonce, proof, .. } = ask(Question::Begin(key)).await else { panic!("no challenge") };
        assert!(proof.key == theirs && proof.holds(&peer.secret, nonce));
        // The request names the hop, so an exit's ticket makes it a peer of the entry.
        let [first, second] = [EXIT, ENTRY].map(|ticket_type| Box::new(MINT.pay(ticket_type, &peer.gateway.identity)));
        let finish = |secret, ticket: Option<_>| {
            let mut proof = Proof::new(secret, &theirs, proof.addresses, nonce);
            proof.key = key;
            Question::Finish { proof, kind: ticket.is_some().then_some(ENTRY), ticket }
        };
        let impostor = peer.gateway.entry_peer();
        say(finish(&impostor.secret, Some(first.clone()))).await;
        say(finish(&peer.secret, None)).await;
        while gateways.counters(0).dropped("authenticator_refused") < 2 {
            pause().await;
        }
        assert_eq!(peer.register().await.unwrap(), None);

        let Answer::Registered(registered) = ask(finish(&peer.secret, Some(first.clone()))).await else {
            panic!("not registered")
        };
        assert_eq!(registered.addresses, proof.addresses);
        assert!(matches!(ask(Question::Begin(key)).await, Answer::Registered(again) if again == registered));
        let hop = Hop { psk: None, ..peer.hop(registered) };
        let path = path(hop.clone(), Hop { endpoint: ([192, 0, 2, 1], 9).into(), ..hop });
        assert_eq!(available::<Entry>(&path).await.div_ceil(1_000_000), WORTH);
        path.close();

        assert!(matches!(
            ask(Question::TopUp(key, second.clone())).await,
            Answer::ToppedUp(999_000_000..=1_000_000_000)
        ));
        for again in [first, second] {
            assert_eq!(peer.pay(&again).await.unwrap(), registered);
        }
        assert!(matches!(ask(Question::Available(key)).await, Answer::Available(Some(999_000_000..=1_000_000_000))));
    })
    .await;
}
