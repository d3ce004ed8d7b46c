//! A ticket gives its bytes once, and is not taken for nothing.

use std::time::Duration;

use futures::future::join_all;
use mixnet_rig::vpn::{Gateways, Mint, paid_gateway};
use nym_ecash::{CredentialSpendingData, TicketType};
use nym_vpn_requests::{Error, Refusal, metadata};
use nym_wireguard::{Entry, Exit, Path, Side};

use super::{ENTRY, EXIT, MINT, WORTH, available, download, in_time, paid, path, pause, refusal};

#[tokio::test]
async fn only_a_ticket_for_this_gateway_and_hop_counts_and_only_once() {
    in_time(async {
        let gateways = paid(None).await;
        let [here, elsewhere] = [0, 1].map(|number| &gateways.described[number].identity);
        let [peer, thief] = [0; 2].map(|number| gateways.described[number].entry_peer());
        let forged = Mint::default().pay(ENTRY, here);
        for wrong in [
            MINT.pay(ENTRY, elsewhere),
            MINT.pay(TicketType::V1MixnetExit, here),
            MINT.pay(TicketType::V1MixnetEntry, here),
            forged,
        ] {
            assert!(matches!(refusal(peer.pay(&wrong).await), Refusal::Ticket(_)));
        }
        assert_eq!(peer.register().await.unwrap(), None);

        let book = MINT.book(ENTRY);
        let ticket = MINT.spend(&book, here);
        let answers = join_all((0..4).map(|_| peer.pay(&ticket))).await;
        let registered = peer.register().await.unwrap();
        answers.into_iter().for_each(|answer| assert_eq!(Some(answer.unwrap()), registered));
        assert_eq!(refusal(peer.pay(&MINT.spend(&book, here)).await), Refusal::Spent);
        assert_eq!(refusal(thief.pay(&ticket).await), Refusal::Spent);
        assert_eq!((peer.megabytes().await, thief.register().await.unwrap()), (WORTH, None));
    })
    .await;
}

#[tokio::test]
async fn a_gateway_dies_at_any_moment_of_a_payment() {
    in_time(async {
        let mut gateways = paid(None).await;
        let peer = gateways.described[0].exit_peer();
        let tickets = [0, 4, 8, 16, 32, 60_000].map(|moment| (moment, MINT.pay(EXIT, &peer.gateway.identity)));
        for (moment, ticket) in &tickets {
            drop(tokio::time::timeout(Duration::from_millis(*moment), peer.pay(ticket)).await);
            gateways.restart(0).await;
            peer.pay(ticket).await.unwrap();
        }
        // It starts while the chain is away, and verifies with the keys that it has stored.
        gateways.configs[0].tickets.as_mut().unwrap().known_keys.clear();
        gateways.restart(0).await;
        peer.pay(&tickets[0].1).await.unwrap();
        peer.pay(&MINT.pay(EXIT, &peer.gateway.identity)).await.unwrap();
        assert_eq!(peer.megabytes().await, 7 * WORTH);
    })
    .await;
}

#[tokio::test]
async fn a_gateway_without_keys_says_so_before_it_sees_a_ticket() {
    in_time(async {
        let without_keys = nym_node::Tickets { known_keys: Vec::new(), ..MINT.tickets() };
        let gateways = Gateways::start(vec![paid_gateway("CH", without_keys, None)]).await;
        let peer = gateways.described[0].exit_peer();
        while peer.register().await.is_ok() {
            pause().await;
        }
        assert!(matches!(refusal(peer.register().await), Refusal::Later(reason) if reason.contains("keys")));
    })
    .await;
}

#[tokio::test]
async fn a_download_goes_on_after_a_top_up_and_what_was_used_stays_used() {
    const BYTES: u64 = 200_000;
    in_time(async {
        let mut gateways = paid(Some(BYTES)).await;
        let (entry, exit) = (gateways.described[0].entry_peer(), gateways.described[1].exit_peer());
        let (for_entry, for_exit) =
            (|| MINT.pay(ENTRY, &entry.gateway.identity), || MINT.pay(EXIT, &exit.gateway.identity));
        let first = for_exit();
        let path = path(entry.hop(entry.pay(&for_entry()).await.unwrap()), exit.hop(exit.pay(&first).await.unwrap()));
        for ticket_type in [ENTRY, EXIT, EXIT].repeat(3) {
            top_up::<Entry>(&path, &MINT.pay(ticket_type, &entry.gateway.identity)).await.unwrap();
        }
        assert!(matches!(refusal(top_up::<Exit>(&path, &for_entry()).await), Refusal::Ticket(_)));
        let paying = async {
            while available::<Exit>(&path).await > 0 {
                pause().await;
            }
            assert_eq!(top_up::<Exit>(&path, &first).await.unwrap(), 0);
            for _ in 0..4 {
                top_up::<Exit>(&path, &for_exit()).await.unwrap();
            }
        };
        tokio::join!(download(&path, 250_000), paying);
        path.close();
        gateways.stop(1).await;
        gateways.restart(1).await;
        assert!((1..5 * BYTES - 250_000).contains(&exit.balance().await));
    })
    .await;
}

#[tokio::test]
async fn a_gateway_that_cannot_serve_takes_no_ticket() {
    in_time(async {
        let mut gateways = paid(None).await;
        let (gateway, usual) = (gateways.described[0].clone(), gateways.configs[0].clone());
        let vpn = gateways.configs[0].vpn.as_mut().unwrap();
        (vpn.most_peers, vpn.policy) = (1, None);
        gateways.restart(0).await;
        assert!(refusal(gateway.exit_peer().register().await).to_string().contains("not an exit"));

        // Who has not paid holds no place, so they race for the one that there is.
        let rivals = [(); 4].map(|()| (gateway.entry_peer(), MINT.pay(ENTRY, &gateway.identity)));
        for (peer, _) in &rivals {
            assert_eq!(peer.register().await.unwrap(), None);
        }
        let answers = join_all(rivals.iter().map(|(peer, ticket)| peer.pay(ticket))).await;
        gateways.configs[0] = usual;
        gateways.restart(0).await;
        let heir = gateway.entry_peer();
        for ((_, ticket), answer) in rivals.iter().zip(answers).filter(|(_, answer)| answer.is_err()) {
            assert!(matches!(refusal(answer), Refusal::Later(_)));
            heir.pay(ticket).await.unwrap();
        }
        assert_eq!(heir.megabytes().await, 3 * WORTH);
    })
    .await;
}

async fn top_up<S: Side>(path: &Path, ticket: &CredentialSpendingData) -> Result<u64, Error> {
    metadata::top_up(path.metadata::<S>().connect().await?, ticket).await
}
