//! Floods, and an entry that is asked to lead elsewhere.

use std::net::SocketAddr;

use mixnet_rig::vpn::{Gateways, gateway};
use nym_vpn_requests::Refusal;
use tokio::io::AsyncWriteExt;

use super::{download, in_time, path, refusal};

#[tokio::test]
async fn an_entry_forwards_to_the_control_ports_of_listed_exits_only() {
    in_time(async {
        let mut gateways = Gateways::start(vec![gateway("CH"), gateway("DE")]).await;
        let (entry, exit) = (gateways.described[0].entry_peer(), gateways.described[1].exit_peer());
        let forwards =
            async |to| entry.connect().await.unwrap().nested(to, &exit.gateway.keys(), &exit.secret).await.is_ok();
        let other_host = SocketAddr::from(([127, 0, 0, 1], exit.gateway.control.port()));
        let other_port = gateways.configs[1].http_address;
        assert_eq!(
            tokio::join!(forwards(exit.gateway.control), forwards(other_host), forwards(other_port)),
            (true, false, false)
        );
        gateways.stop(1).await;
        assert!(!forwards(exit.gateway.control).await);
        assert_eq!(["lp_unlisted", "lp_unreachable"].map(|reason| gateways.counters(0).dropped(reason)), [2, 1]);

        let both_hops = mixnet_rig::vpn::Peer { role: exit.role, ..entry.clone() };
        entry.register().await.unwrap();
        assert_eq!(refusal(both_hops.register().await), Refusal::KeyTaken);
    })
    .await;
}

#[tokio::test]
async fn floods_shut_out_neither_newcomers_nor_an_entry_and_end_no_tunnel() {
    in_time(async {
        let mut small = gateway("DE");
        small.vpn.as_mut().unwrap().most_peers = 4;
        let gateways = Gateways::start(vec![gateway("CH"), small]).await;
        let (entry, exit) = (gateways.described[0].entry_peer(), gateways.described[1].exit_peer());
        let [outer, inner] = [entry.register().await, exit.register().await].map(|answer| answer.unwrap().unwrap());
        let path = path(entry.hop(outer), exit.hop(inner));
        download(&path, 1).await;

        let (target, too_often) = (&exit.gateway, || gateways.counters(1).dropped("lp_too_often"));
        let mut silent = Vec::new();
        // More than a stranger may have.
        for _ in 0..64 {
            silent.push(target.call_from(entry.gateway.control.ip()).await.unwrap());
        }
        for _ in 0..8 {
            target.exit_peer().register_from(entry.gateway.control.ip()).await.unwrap().unwrap();
        }
        assert_eq!(too_often(), 0);
        while too_often() == 0 {
            drop(target.call_from([127, 0, 0, 2].into()).await.unwrap().write_all(&[0xff; 200]).await);
        }
        target.exit_peer().register_from([127, 0, 0, 3].into()).await.unwrap().unwrap();
        download(&path, 1).await;
    })
    .await;
}
