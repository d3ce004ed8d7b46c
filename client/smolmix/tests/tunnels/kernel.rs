//! What a machine has to allow: TUN devices and pings.

use std::process::Command;

use nym_exits::packet_router::{Settings, serve};
use nym_exits::{Counters, Link, Policy};
use nym_ip_packet_requests::icmp_utils::{build_icmp_ping, build_icmpv6_ping, is_echo_reply_v4, is_echo_reply_v6};
use nym_ip_packet_requests::session::Event;

use crate::direct::Router;
use crate::servers::{self, assert_echoes, echo};

const INSIDE: &str = "NYM_TEST_OWN_NETWORK";
const POLICY: &str = "ExitPolicy accept 10.0.0.0/8:*\nExitPolicy accept [fc00::]/64:*";

/// The test starts itself once more, in a network namespace of its own.
#[tokio::test]
#[ignore = "needs user namespaces and /dev/net/tun: scripts/test --all"]
async fn packets_and_pings_pass_with_a_tun_device_and_without() {
    if std::env::var_os(INSIDE).is_none() {
        let mut again = Command::new("unshare");
        again.arg("-rn").arg(std::env::current_exe().unwrap()).args(["--ignored", "kernel::"]).env(INSIDE, "yes");
        let output = again.output().unwrap();
        return assert!(String::from_utf8_lossy(&output.stdout).contains("ok. 1 passed"), "{output:?}");
    }
    let shell = |commands: &str| assert!(Command::new("sh").args(["-ec", commands]).status().unwrap().success());
    shell("ip link set lo up; echo 0 0 > /proc/sys/net/ipv4/ping_group_range");
    let with_device = Settings { tun: Some("nymtun0".to_owned()), ..Settings::default() };
    let missing =
        serve(Link::direct().0, Policy::new(POLICY.parse().unwrap()), with_device.clone(), Counters::default());
    // The error says what to type.
    shell(&missing.await.unwrap_err().to_string().split('`').nth(1).unwrap().replace("USER", "root"));

    for settings in [with_device, Settings::default()] {
        let router = Router::with(POLICY, settings.clone());
        let (stack, mut client) = (router.sockets().await, router.client().await);
        crate::until(|| std::net::UdpSocket::bind("[fc00::1]:0").is_ok()).await;
        for at in ["10.0.0.1:0", "[fc00::1]:0"] {
            let stream = stack.tcp_connect(servers::tcp(at, echo).await).await.unwrap();
            assert_eq!(router.counters.get("connections") == 0, settings.tun.is_some());
            assert_echoes(stream, 300_000).await;
        }
        client.send(build_icmp_ping(client.ips.ipv4, [10, 0, 0, 1].into(), 1)).await;
        assert!(is_echo_reply_v4(&client.packet().await, client.ips.ipv4));
        client.send(build_icmpv6_ping(client.ips.ipv6, "fc00::1".parse().unwrap(), 2)).await;
        assert!(is_echo_reply_v6(&client.packet().await, client.ips.ipv6));
        if settings.tun.is_some() {
            client.send(build_icmp_ping(client.ips.ipv4, router.client().await.ips.ipv4, 3)).await;
            assert!(matches!(client.event().await, Event::Notice(_)));
        }
    }
}
