//! `nym-vpnd` on a machine of its own, with real gateways and tickets, and unmodified ping, dig and curl. These tests need root and
//! an empty network namespace each: `scripts/vpn-daemon` runs them.
#![cfg(target_os = "linux")]
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

mod exits;
mod faults;
mod internet;
mod machine;
mod system;

use std::net::UdpSocket;

use base64::prelude::{BASE64_STANDARD, Engine};
use internet::{API, ENTRY, Internet, WEB, WEB6, here};
use machine::{ORIGINAL_DNS, soon};
use nym_wireguard::{Health, Hop, Kind, Path, PublicKey, StaticSecret, Transport};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root"]
async fn programs_work_in_both_modes_and_the_settings_take_effect() {
    let (internet, mut machine) = Internet::start(None, [5, 5, 5]).await;
    machine.run("echo 'search office.example.com' >>/etc/resolv.conf").await;
    let before = machine.configuration().await;
    machine.start_daemon().await;
    machine.vpnc("connect --wait").await;
    let capture = machine.capture().await;

    for mode in ["on", "off"] {
        machine.vpnc(&format!("tunnel set --two-hop {mode} --message-sending-delay 5")).await;
        machine.vpnc("connect --wait").await;
        machine.run(&format!("ping -c 1 -w 30 {WEB} && ping -c 1 -w 30 {WEB6}")).await;
        for options in ["", "+tcp"] {
            assert_eq!(machine.run(&format!("dig +short +time=20 {options} web.example.com")).await, WEB);
        }
        for url in ["web.example.com", &format!("[{WEB6}]")] {
            machine
                .run(&format!("head -c 100000 /dev/urandom >sent; curl -sf --data-binary @sent {url} | cmp - sent"))
                .await;
        }
        assert!(machine.run("dig +time=20 ad.doubleclick.net").await.contains("NOERROR"));
        machine.vpnc("ad-block set enabled").await;
        assert!(machine.run("dig ad.doubleclick.net").await.contains("NXDOMAIN"));
        machine.vpnc("ad-block set disabled").await;
    }
    assert_eq!(machine.left().await, [4, 4, 4]);

    machine.vpnc("tunnel set --two-hop on --ipv6 off").await;
    machine.vpnc("connect --wait").await;
    machine.fails(&format!("curl -s [{WEB6}]"), 7).await;
    machine.fails("curl -s 10.1.0.1:51830", 7).await;
    machine.fails(&format!("dig +tries=1 @{WEB} web.example.com"), 9).await;
    machine.vpnc("dns set 9.9.9.9").await;
    machine.vpnc("dns enable").await;
    assert_eq!(machine.run("dig +short server.example.com").await, "9.9.9.9");
    machine.fails("ping -c 1 -W 1 192.168.1.1", 1).await;
    // A container behind the machine.
    machine.run("ip link add guest up type veth peer name inside; ip address add 172.17.0.1/24 dev guest").await;
    let guest = "ip link set inside up; ip address add 172.17.0.2/24 dev inside; ip route add default via 172.17.0.1";
    machine.run("sysctl -qw net.ipv4.ip_forward=1; ip netns add guest; ip link set inside netns guest").await;
    let work = "curl -sf -m 20 web.example.com; dig +short @192.168.1.1 server.example.com";
    assert_eq!(machine.run(&format!("ip netns exec guest sh -ec '{guest}; {work}'")).await, "9.9.9.9");
    // Only those who ask the former name server have the former search domain.
    for (asking, status) in [
        ("ip netns exec guest dig @192.168.1.1", "NXDOMAIN"),
        ("ip netns exec guest dig +tcp @192.168.1.1", "NXDOMAIN"),
        ("ip netns exec guest dig @10.213.77.1", "NOERROR"),
        ("dig", "NOERROR"),
    ] {
        let answer = machine.run(&format!("{asking} www.office.example.com")).await;
        assert!(answer.contains(status), "{asking}: {answer}");
    }
    machine.run("ip link delete guest").await;
    assert_eq!(capture.leaks().await, "");

    machine.vpnc("lan set allow").await;
    // A neighbour names the machine as its router.
    let count = "nft add chain inet seen out '{ type filter hook postrouting priority 0; }'; \
                 nft add rule inet seen out ip daddr 192.175.49.9 counter";
    machine.run(&format!("nft add table inet seen; {count}")).await;
    here("ip route add 192.175.49.9 via 192.168.1.2; ! ping -c 1 -W 1 192.175.49.9").await;
    assert!(machine.run("nft list table inet seen; nft delete table inet seen").await.contains("packets 0"));
    machine.run("ping -c 1 -w 30 192.168.1.1").await;
    machine.fails("dig +tries=1 @192.168.1.1 server.example.com", 9).await;
    machine.vpnc("dns set 192.168.1.1").await;
    assert_eq!(machine.run("dig +short server.example.com").await, "192.168.1.1");
    // That server has an address for every name.
    assert!(machine.run("dig hidden.onion").await.contains("NXDOMAIN"));

    machine.vpnc("disconnect").await;
    assert_eq!(machine.configuration().await, before);
    assert!(before.contains(ORIGINAL_DNS));
    assert_eq!(machine.left().await, [4, 4, 4], "the keys of the first tunnel served again");
    drop(internet);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root"]
async fn quic_and_a_front_get_past_a_censor() {
    let (_internet, mut machine) = Internet::start(None, [5, 5, 0]).await;
    internet::block(&format!("ip daddr {ENTRY} th dport != 4443")).await;
    here(&format!("nft add rule inet censor input iifname line-1 ip daddr {API} reject")).await;
    machine.start_daemon().await;
    let capture = machine.capture().await;
    machine.vpnc("tunnel set --fronting off --circumvention-transports on").await;
    machine.fails("nym-vpnc connect --wait --timeout 2", 5).await;
    machine.vpnc("tunnel set --fronting on-retry").await;
    machine.vpnc("connect --wait").await;
    machine.run("head -c 3000000 /dev/urandom >sent; curl -sf --data-binary @sent web.example.com | cmp - sent").await;
    machine.change_line().await;
    machine.gets_through().await;
    assert_eq!((capture.leaks().await.as_str(), machine.left().await), ("", [4, 4, 0]));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root"]
async fn wireguard_go_accepts_a_client_that_sends_decoys() {
    internet::check_isolation().await;
    let [server, client] = [1, 2].map(|byte| StaticSecret::from([byte; 32]));
    let mut wireguard = tokio::process::Command::new("wireguard-go");
    let _running = wireguard.args(["--foreground", "wg-decoys"]).kill_on_drop(true).spawn().unwrap();
    let [private, peer] =
        [server.to_bytes(), PublicKey::from(&client).to_bytes()].map(|key| BASE64_STANDARD.encode(key));
    here(&format!(
        "until echo {private} | wg set wg-decoys private-key /dev/stdin listen-port 51822 peer {peer} allowed-ips 10.1.0.2; do \
         sleep 0.1; done; ip link set wg-decoys up"
    ))
    .await;
    let hop = |port| Hop {
        secret: client.clone(),
        gateway: (&server).into(),
        psk: None,
        endpoint: ([127, 0, 0, 1], port).into(),
        ipv4: [10, 1, 0, 2].into(),
        ipv6: "fc01::2".parse().unwrap(),
    };
    let start = |port| {
        let transport = Transport::Decoys(UdpSocket::bind("127.0.0.1:0").unwrap());
        Path::start(hop(port), hop(1), nym_wireguard::Settings { transport: Some(transport), ..Default::default() })
            .unwrap()
    };

    let listener = tokio::net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let _path = start(listener.local_addr().unwrap().port());
    for expected in [40..=70, 40..=70, 40..=70, 40..=70, 148..=148] {
        assert!(expected.contains(&soon(listener.recv(&mut [0; 200])).await.unwrap()));
    }
    let path = start(51822);
    soon(path.health().wait_for(|health| *health == Health::Connecting(Kind::Exit))).await.unwrap();
}
