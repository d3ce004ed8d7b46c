//! Daily use through an exit that forwards in the kernel, and through one in user space.

use std::process::Stdio;

use tokio::process::Child;

use crate::daemon::internet::{FAR, Internet, OUTER, PRIVATE, REPOSITORY, here};
use crate::daemon::machine::{Machine, soon};

fn client(host: &str, line: &str) -> String {
    format!("exec node {REPOSITORY}/tests/vpn/client.mjs {host} {line}")
}

async fn open_session(machine: &Machine, host: &str, name: &str, proxy: &str) -> Child {
    let session = machine.command(&client(host, &format!("session {name} {proxy}"))).stdout(Stdio::null()).spawn();
    machine.run(&format!("until [ -e {name}.open ]; do sleep 0.05; done")).await;
    session.unwrap()
}

async fn assert_alive(machine: &Machine, name: &str, mut session: Child) {
    machine.run(&format!("touch {name}.stop")).await;
    assert!(soon(session.wait()).await.unwrap().success(), "{name}");
}

async fn entry_address() -> String {
    here("tcpdump -Z root -i line-1 -ntqc 1 --immediate-mode src port 21822 | cut -c 4-15").await
}

async fn daily_use(uses_kernel: bool) {
    let (internet, mut machine, _servers) = Internet::with_far_hosts(uses_kernel).await;
    machine.start_daemon().await;
    let entry = machine.vpnc("connect --wait").await["entry"]["identity"].clone();
    let peers = [["10.1.0.7", "fc01::7"], ["198.19.0.7", "fd6e:796d:19::7"], ["198.19.0.1", "fd6e:796d:19::1"]];
    for host in [PRIVATE, OUTER].iter().chain(&peers).flatten() {
        let before = internet.gateways.counters(1).dropped("local_destination");
        assert!(machine.fails(&format!("bash -c ': </dev/tcp/{host}/7000'"), 1).await.contains("refused"));
        assert!(internet.gateways.counters(1).dropped("local_destination") > before, "{host}");
    }
    // The exit has no route there.
    assert!(machine.fails("bash -c ': </dev/tcp/2620:4f:9000::1/7000'", 1).await.contains("refused"));

    let direct = [open_session(&machine, FAR[0], "four", "").await, open_session(&machine, FAR[1], "six", "").await];
    let proxied = open_session(&machine, FAR[0], "proxied", "1080").await;
    assert_eq!(internet.gateways.counters(1).get("connections"), if uses_kernel { 0 } else { 3 });
    let address = entry_address().await;
    here("ip route add blackhole 192.168.1.2").await;
    // Until it has given up the tunnel, and has tried the other entry too.
    for host in [format!("not dst host {address}"), format!("dst host {address}")] {
        here(&format!("tcpdump -Z root -i line-1 -nc 1 --immediate-mode dst port 21264 and {host} 2>&1")).await;
    }
    here("ip route delete blackhole 192.168.1.2").await;
    assert_alive(&machine, "proxied", proxied).await;
    machine.kill_daemon().await;
    machine.start_daemon().await;
    assert_eq!(machine.vpnc("connect --wait").await["entry"]["identity"], entry);
    for (name, session) in ["four", "six"].into_iter().zip(direct) {
        assert_alive(&machine, name, session).await;
    }
    assert_eq!(machine.left().await, [4, 4, 5]);
    assert_eq!(machine.run(&client(FAR[0], "hold 5000")).await, "5000");
    if !uses_kernel {
        // The only other gateway in that country was probed during the outage.
        let change = format!("nym-vpnc disconnect; nym-vpnc gateway set --entry-id {entry} --exit-country CH");
        machine.run(&change).await;
        let warning = machine.vpnc("connect --wait").await["exit"]["warning"].to_string();
        assert!(warning.contains("both entry and exit"), "{warning}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root"]
async fn a_dead_entry_is_replaced_and_connections_continue_at_the_same_exit() {
    let (_internet, mut machine, _servers) = Internet::with_far_hosts(true).await;
    machine.start_daemon().await;
    let entry = machine.vpnc("connect --wait").await["entry"]["identity"].clone();
    let session = open_session(&machine, FAR[0], "session", "").await;
    let address = entry_address().await;
    here(&format!("ip rule add from {address} to 192.168.1.2 blackhole")).await;
    let entry = entry.as_str().unwrap();
    machine.run(&format!("until nym-vpnc status | grep ^entry | grep -qv {entry}; do sleep 0.1; done")).await;
    assert_alive(&machine, "session", session).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root"]
async fn a_kernel_exit_isolates_and_keeps_thousands_of_connections_through_an_outage() {
    daily_use(true).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root"]
async fn a_user_space_exit_isolates_and_keeps_thousands_of_connections_through_an_outage() {
    daily_use(false).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root"]
async fn a_kernel_exit_carries_errors_and_fragments_and_maps_a_socket_to_one_port() {
    let (internet, mut machine, _servers) = Internet::with_far_hosts(true).await;
    machine.start_daemon().await;
    for settings in ["--mtu 1340", "--mtu 1104", "--two-hop off --message-sending-delay 5"] {
        machine.run(&format!("nym-vpnc disconnect; nym-vpnc tunnel set {settings}; nym-vpnc connect --wait")).await;
        for (host, outer) in FAR.into_iter().zip(OUTER) {
            let hops =
                machine.run(&format!("traceroute -n -q 1 -N 1 -w 30,0,0 -m 4 {host} | awk '{{ print $2 }}'")).await;
            assert_eq!(hops.lines().skip(3).collect::<Vec<_>>(), [host], "{settings}: {hops}");
            assert!(!hops.contains('*'), "{settings}: {hops}");
            let seen = machine.run(&client(host, "udp 4000")).await;
            let (first, second) = seen.split_once('\n').unwrap();
            assert!(first == second && first.starts_with(outer) && first.ends_with(" 4000"), "{settings}: {seen}");
            machine.run(&format!("ping -c 1 -w 30 -s 3000 -M dont {host} || ping -c 1 -w 30 -s 3000 {host}")).await;
            let echo = format!("exec 3<>/dev/tcp/{host}/7000; cat sent >&3 & head -c 100000 <&3 | cmp - sent");
            machine.run(&format!("seq 99999 | head -c 100000 >sent; bash -ec '{echo}'")).await;
        }
    }

    // The tunnel narrows under an open connection.
    machine.run("nym-vpnc tunnel set --two-hop on --mtu 1340; nym-vpnc connect --wait").await;
    let narrow = "nym-vpnc tunnel set --mtu 1200 --ct on; nym-vpnc connect --wait";
    for (host, change) in
        [(FAR[0], narrow), (FAR[1], "nym-vpnc tunnel set --mtu 896 --ct off; nym-vpnc connect --wait")]
    {
        let echo = format!("exec 3<>/dev/tcp/{host}/7000; {change}; cat sent >&3 & head -c 100000 <&3 | cmp - sent");
        machine.run(&format!("bash -ec '{echo}'")).await;
    }

    let counting = "add table inet seen; add chain inet seen in { type filter hook prerouting priority -500; }; \
                    add rule inet seen in meta length > 500 counter";
    here(&format!("ip netns exec router nft '{counting}'")).await;
    let before = internet.gateways.counters(1).dropped("exit_policy");
    for host in FAR {
        machine.run(&format!("bash -c 'head -c 4000 /dev/zero >/dev/udp/{host}/25'; ping -c 1 -w 30 {host}")).await;
    }
    assert_eq!(internet.gateways.counters(1).dropped("exit_policy"), before + 2);
    assert!(here("ip netns exec router nft list table inet seen").await.contains("packets 0"));
    // The policy does not know this address of the exit.
    machine.fails("curl -s 9.9.9.9", 7).await;

    here(&format!("MAX_FLOWS=300 {REPOSITORY}/deploy/systemd/nym-node-forwarding start root")).await;
    for host in FAR {
        assert!(machine.fails(&client(host, "hold 500"), 1).await.contains("ECONNREFUSED"));
    }
    here(&format!("{REPOSITORY}/deploy/systemd/nym-node-forwarding stop")).await;
    assert_eq!(here("nft list ruleset | grep -c nymexit || true").await, "0");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root"]
async fn a_server_cannot_link_two_tunnels_by_the_clocks_of_tcp() {
    let (_internet, mut machine, _servers) = Internet::with_far_hosts(true).await;
    let mut offsets = Vec::new();
    let wg_quick = "nym-vpnc --folder daemon tunnel export .; sed -i /^DNS/d nym-exit.conf
                    for hop in entry exit; do wg-quick up ./nym-$hop.conf >/dev/null 2>&1; done";
    // Under the same key, the exit adds the same offsets, so the difference is the daemon's.
    let same_key = r#"sed -i 's/"is_exported":false/"is_exported":true/g' daemon/sessions.json"#;
    for own in ["nym0", "nym-exit", "nym0", "nym-exit"] {
        if own == "nym0" {
            machine.run("rm -f daemon/sessions.json nym-*.conf").await;
            machine.start_daemon().await;
            machine.run("nym-vpnc connect --wait").await;
        } else {
            machine.run(&format!("{same_key}; {wg_quick}")).await;
        }
        let script = format!(
            "rm -f *.syn; for device in {own} wan; do
                place=; [ $device = {own} ] || place='ip netns exec far'
                $place tcpdump -Z root -i $device -nc 1 --immediate-mode 'tcp[13] = 2' >$device.syn 2>&1 &
                until grep -qs listening $device.syn; do sleep 0.05; done
            done
            until ping -qc 1 -W 1 {0} >/dev/null; do sleep 0.05; done
            ! curl -s --local-port 20000 {0}:9; wait; grep -hoP '(seq|TS val) \\K[0-9]+' *.syn",
            FAR[0]
        );
        let numbers: Vec<u32> = machine.run(&script).await.lines().map(|number| number.parse().unwrap()).collect();
        offsets.extend([0, 1].map(|index| numbers[index + 2].wrapping_sub(numbers[index])));
        // The kernel accepts an error only if it quotes a sequence number that is in flight.
        here("ip -n router route replace prohibit 192.31.197.0/24").await;
        assert!(machine.fails("bash -c ': </dev/tcp/192.31.197.1/7000'", 1).await.contains("No route to host"));
        if machine.daemon.is_some() {
            machine.vpnc("disconnect").await;
            machine.kill_daemon().await;
        } else {
            machine.run("for hop in exit entry; do wg-quick down ./nym-$hop.conf; done").await;
        }
    }
    // The daemon's and the exit's offset, for each key and clock.
    let parts = [0, 1, 4, 5].map(|at| [u32::wrapping_sub(offsets[at], offsets[at + 2]), offsets[at + 2]]).concat();
    assert_eq!(std::collections::BTreeSet::from_iter(&parts).len(), 8, "{parts:?}");
    assert_eq!(
        machine.run("nym-vpnc --folder daemon --json account summary | grep -o 'tickets_left.: *3' | wc -l").await,
        "2"
    );
}

#[tokio::test]
#[ignore = "needs root"]
async fn an_exit_never_becomes_a_router_for_its_neighbours() {
    crate::daemon::internet::check_isolation().await;
    here(
        "sysctl -qw net.ipv4.ip_forward=0
        for n in 1 2; do
            ip netns add n$n; ip link add to-$n up type veth peer name wire netns n$n; ip address add 192.168.$n.1/24 dev to-$n
            ip -n n$n link set wire up; ip -n n$n address add 192.168.$n.2/24 dev wire; ip -n n$n route add default via 192.168.$n.1
        done
        ip route add default via 192.168.1.2; ip link add containers type bridge",
    )
    .await;
    let script = format!("{REPOSITORY}/deploy/systemd/nym-node-forwarding");
    for step in ["start root", "stop", "start root"] {
        here(&format!("{script} {step}; ip netns exec n2 ping -c 1 -w 30 192.168.1.2")).await;
        here(&format!(": after {step}; ! ip netns exec n1 ping -c 1 -W 1 192.168.2.2")).await;
    }
    let after = "sysctl -n net.ipv4.ip_forward; nft list tables inet";
    assert_eq!(here(&format!("ip link delete containers; {script} stop; {after}")).await, "0");
}

#[tokio::test]
#[ignore = "needs root"]
async fn a_client_gets_its_first_flows_although_another_has_used_up_those_of_their_group() {
    crate::daemon::internet::check_isolation().await;
    let [busy, newcomer] = ["198.18.1.2", "198.18.1.34"];
    here(&format!(
        "MAX_FLOWS=64 {REPOSITORY}/deploy/systemd/nym-node-forwarding start root
        sysctl -qw net.netfilter.nf_conntrack_icmp_timeout=600
        ip netns add clients; ip link add nymexit9 up type veth peer name wire netns clients; ip -n clients link set wire up
        ip netns add far; ip link add wan up type veth peer name wire netns far; ip -n far link set wire up
        ip address add 192.0.2.1/24 dev wan; ip -n far address add 192.0.2.2/24 dev wire
        for ip in {busy} {newcomer}; do ip -n clients address add $ip/24 dev wire; done
        ip address add 198.18.1.1/24 dev nymexit9; ip -n clients route add default via 198.18.1.1"
    ))
    .await;
    // Each ping is a flow. The reserve has MAX_FLOWS / 32 of them for a client.
    for (source, expected) in [(busy, 64..100), (newcomer, 2..3)] {
        let ping = format!("ip netns exec clients ping -c 1 -W 10 -I {source} 192.0.2.2 >/dev/null");
        let flows = here(&format!("n=0; while [ $n -lt 100 ] && {ping}; do n=$((n + 1)); done; echo $n")).await;
        assert!(expected.contains(&flows.parse::<u32>().unwrap()), "{source} got {flows} flows");
    }
}
