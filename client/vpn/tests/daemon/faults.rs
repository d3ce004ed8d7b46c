//! Whatever breaks, programs that keep trying reach nobody outside the tunnel, and the tunnel comes back.

use tokio::process::Child;

use crate::daemon::internet::{Internet, WEB, WEB6, block, unblock};
use crate::daemon::machine::Machine;

/// What holds the client in each state, and what its status then says.
const STATES: [(&str, &str); 4] = [
    ("tcp dport 8000", "choosing gateways"),
    ("tcp dport 21264", "registering"),
    ("udp dport 21822", "WireGuard handshake"),
    ("tcp dport 1", "connected in"),
];

fn keep_trying(machine: &Machine) -> Child {
    let attempts = format!(
        "for ip in {WEB} {WEB6}; do echo >/dev/udp/$ip/9; echo >/dev/udp/$ip/53; done; curl -m 0.2 {WEB} [{WEB6}];"
    );
    let script = format!(
        "exec bash -c 'while :; do {attempts} timeout 0.2 dig leak.example.com; sleep 0.1; done' >/dev/null 2>&1"
    );
    machine.command(&script).spawn().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root"]
async fn nothing_leaks_whoever_is_killed_in_whichever_state() {
    let (mut internet, mut machine) = Internet::start(None, [5, 5, 0]).await;
    let before = machine.configuration().await;
    machine.start_daemon().await;
    machine.vpnc("connect --wait").await;
    let (capture, mut programs) = (machine.capture().await, keep_trying(&machine));
    for victim in [None, Some(0), Some(1)] {
        for (obstacle, words) in STATES {
            block(obstacle).await;
            machine.vpnc("reconnect").await;
            machine.sees(words).await;
            match victim {
                Some(gateway) => internet.gateways.restart(gateway).await,
                None => {
                    machine.kill_daemon().await;
                    machine.fails(&format!("curl -s {WEB}"), 7).await;
                    assert!(machine.fails("nym-vpnc status", 1).await.contains("sudo nym-vpnd reset"));
                    machine.start_daemon().await;
                }
            }
            unblock().await;
            machine.gets_through().await;
        }
    }
    machine.kill_daemon().await;
    machine.run("nft delete table inet nym").await;
    for address in [WEB.to_owned(), format!("[{WEB6}]")] {
        machine.fails(&format!("curl -s {address}"), 7).await;
    }
    assert_eq!(capture.leaks().await, "");

    // The same capture without the unreachable route.
    let capture = machine.capture().await;
    machine.run(&format!("ip route flush table 333; curl -s {WEB}")).await;
    assert!(capture.leaks().await.contains(WEB));
    programs.kill().await.unwrap();
    machine.start_daemon().await;
    assert_eq!(machine.left().await, [4, 4, 0]);
    machine.gets_through().await;
    machine.kill_daemon().await;
    // As after a reboot, with a folder that cannot be used.
    machine.run("nft delete table inet nym; chmod o+w daemon").await;
    assert!(machine.fails("nym-vpnd --folder daemon", 9).await.contains("world-writable"));
    machine.fails(&format!("curl -s {WEB}"), 7).await;
    assert!(machine.fails("nym-vpnd --folder another reset", 1).await.contains("no backup"));
    machine.run("nym-vpnd --folder daemon reset").await;
    assert_eq!(machine.configuration().await, before);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root"]
async fn nothing_leaks_whatever_happens_to_the_machine() {
    let (internet, mut machine) = Internet::start(Some(3_000_000), [1, 1, 0]).await;
    // The daemon's clock will jump by two hours. Late in the day it starts behind, because gateways refuse a ticket dated tomorrow.
    let ahead = if std::time::UNIX_EPOCH.elapsed().unwrap().as_secs() % 86_400 < 21 * 3600 { 7200 } else { 0 };
    machine.run(&format!("echo {:+} >clock", ahead - 7200)).await;
    machine.start_daemon().await;
    machine.vpnc("connect --wait").await;
    let (capture, _programs) = (machine.capture().await, keep_trying(&machine));

    let as_user = |group| format!("setpriv --reuid 4711 --regid {group} --clear-groups nym-vpnc");
    assert!(machine.fails(&format!("{} disconnect", as_user(4711)), 1).await.contains("join its group"));
    machine.run("chmod 666 nym-vpn.sock").await;
    assert!(machine.fails(&format!("{} disconnect", as_user(4711)), 1).await.contains("join its group"));
    for line in ["account forget --yes", "network set mainnet", "socks5 enable --listen 127.0.0.1:53"] {
        assert!(machine.fails(&format!("{} {line}", as_user(1)), 1).await.contains("use sudo"));
    }
    assert!(machine.run(&format!("{} status", as_user(1))).await.contains("connected in"));

    let own = machine.daemon.as_ref().unwrap().id().unwrap();
    for fault in [
        "echo 'nameserver 192.168.2.1' >/etc/resolv.conf",
        "ip link delete nym0",
        "ip rule delete priority 334",
        "nft flush ruleset; until nft list table inet nym; do sleep 0.1; done 2>&1",
        &format!("kill -STOP {own}; echo {ahead:+} >clock; sleep 2; kill -CONT {own}"),
    ] {
        machine.run(fault).await;
        machine.gets_through().await;
    }
    machine.change_line().await;
    machine.gets_through().await;

    machine.output("head -c 2000000 /dev/zero | curl -s -m 10 -o /dev/null --data-binary @- web.example.com").await;
    let status = machine.sees("not connected: there is no ticket").await;
    assert!(status.contains("obtain-ticketbooks") && status.contains("traffic is blocked"), "{status}");
    machine.run(&format!("kill {own}")).await;
    assert!(machine.daemon.take().unwrap().wait().await.unwrap().success());
    machine.fails(&format!("curl -s {WEB}"), 7).await;
    machine.give(&internet.mint, [5, 5, 0]).await;
    machine.start_daemon().await;
    machine.gets_through().await;
    assert_eq!(capture.leaks().await, "");

    // The tunnel's DNS servers would give the web server's address for this name.
    machine.run("echo >hosts; rm daemon/addresses.json; echo 'encrypted_dns = []' >daemon/tunnel.toml").await;
    let capture = machine.capture().await;
    machine.output("nym-vpnc gateway list").await;
    assert_eq!(capture.leaks().await, "");

    machine.run("echo '[' >>daemon/config.toml").await;
    machine.vpnc("disconnect").await;
    assert_eq!(machine.run("cat /etc/resolv.conf").await, "nameserver 192.168.2.1");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root"]
async fn a_connect_whose_firewall_cannot_be_installed_leaves_nothing_behind() {
    let (_internet, mut machine) = Internet::start(None, [5, 5, 0]).await;
    machine.start_daemon().await;
    // The daemon's nft fails after it has made a table. This test's own commands find the copy.
    let script = r#"cp /usr/sbin/nft bin/nft
        printf '#!/bin/sh\n/run/bin/nft "$@"; /run/bin/nft list tables >/run/tables; exit 1\n' >failing
        chmod +x failing; mount --bind failing /usr/sbin/nft"#;
    machine.run(script).await;
    assert!(machine.fails("nym-vpnc connect", 1).await.contains("cannot close the firewall"));
    assert!(machine.run("cat tables").await.contains("table inet nym"));
    assert_eq!(machine.run("nft list tables").await, "");
    assert!(!machine.home.path("connected").exists());

    machine.run("umount /usr/sbin/nft; nym-vpnc connect --wait").await;
    assert!(machine.home.path("connected").exists());
}
