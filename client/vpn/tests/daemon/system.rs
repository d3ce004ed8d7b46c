//! The daemon beside the machine's DHCP client, firewall service and network manager.

use nym_netstack::dns::Query;
use tokio::net::UdpSocket;

use crate::daemon::internet::{Internet, WEB, WEB6, here};
use crate::daemon::machine::{Machine, soon};

async fn connected() -> (Internet, Machine) {
    let (internet, mut machine) = Internet::start(None, [5, 5, 0]).await;
    machine.start_daemon().await;
    machine.vpnc("connect --wait").await;
    (internet, machine)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root"]
async fn dhclient_renews_its_lease_by_the_uplink() {
    let ((_internet, machine), mut buffer) = (connected().await, [0; 1500]);
    let server = UdpSocket::bind((WEB, 67)).await.unwrap();
    // Nobody answers its broadcasts, so it takes this lease, which is due for renewal.
    let lease = format!(
        "lease {{ interface \"wire-1\"; fixed-address 192.168.1.2; option dhcp-server-identifier {WEB}; \
         renew epoch 1; rebind never; expire never; }}"
    );
    std::fs::write("/run/dhclient.lease", lease).unwrap();
    std::fs::write("/run/dhclient.conf", "reboot 1; timeout 1; initial-interval 1;").unwrap();
    let dhclient = "exec dhclient -d --no-pid -sf /bin/true -cf /run/dhclient.conf -lf /run/dhclient.lease wire-1";
    let _running = machine.command(dhclient).spawn().unwrap();
    let (_, client) = soon(server.recv_from(&mut buffer)).await.unwrap();
    assert_eq!((client.to_string().as_str(), &buffer[12..16]), ("192.168.1.2:68", &[192, 168, 1, 2][..]));
}

/// The rules look only at addresses and ports, so dig can send the datagrams.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root"]
async fn a_dhcp_renewal_takes_the_uplink_and_never_the_tunnel() {
    let (_internet, machine) = connected().await;
    machine.run("sysctl -qw net.ipv4.ip_unprivileged_port_start=0").await;
    for (server, port, source, uplink) in [
        (WEB, 67, "0.0.0.0#68", "192.168.1.2:68"),
        ("9.9.9.9", 67, "192.168.1.2#68", "192.168.1.2:68"),
        ("192.168.1.1", 67, "0.0.0.0#68", "192.168.1.2:68"),
        (WEB6, 547, "::#546", "[2001:db8:1::2]:546"),
    ] {
        let (socket, mut buffer) = (UdpSocket::bind((server, port)).await.unwrap(), [0; 512]);
        let dig = format!("dig +short +tries=1 -b {source} -p {port} @{server}");
        let answering = async {
            let (length, client) = soon(socket.recv_from(&mut buffer)).await.unwrap();
            let query = Query::parse(&buffer[..length]).unwrap();
            assert_eq!((query.host(), client.to_string().as_str()), (Some("root.example"), uplink));
            socket.send_to(&query.answer(&[WEB.parse().unwrap()]), client).await.unwrap();
        };
        let renewal = format!("{dig} +time=20 root.example");
        assert_eq!(tokio::join!(machine.run(&renewal), answering).0, WEB);
    }

    let server = UdpSocket::bind((WEB, 67)).await.unwrap();
    for port in [68, 4000] {
        let dig = format!("dig +tries=1 +time=1 -b 0.0.0.0#{port} -p 67 @{WEB} user.example");
        assert!(!machine.output(&format!("setpriv --reuid 4711 {dig}")).await.status.success());
    }
    let (socket, mut buffer) = (UdpSocket::bind((WEB, 5353)).await.unwrap(), [0; 512]);
    let dig = format!("dig +tries=1 +time=1 -p 5353 @{WEB}");
    machine.output(&format!("{dig} -b 0.0.0.0#5353 mdns.example || {dig} dns.example")).await;
    let length = soon(socket.recv(&mut buffer)).await.unwrap();
    assert_eq!(Query::parse(&buffer[..length]).unwrap().host(), Some("dns.example"));
    let socket = UdpSocket::bind((WEB, 4000)).await.unwrap();
    machine.output(&format!("dig +tries=1 +time=1 -b 0.0.0.0#1900 -p 4000 @{WEB} game.example")).await;
    soon(socket.recv(&mut buffer)).await.unwrap();
    machine.fails("curl -s -m 20 169.254.7.7", 7).await;
    assert!(server.try_recv(&mut buffer).is_err(), "an ordinary user reaches that port on neither way");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root"]
async fn a_flush_spares_the_locked_firewall_and_any_other_is_repaired_with_a_warning() {
    let (_internet, mut machine) = connected().await;
    let bypass = format!("curl -s -m 5 --interface wire-1 {WEB}");
    if machine.output("(echo 6.9; uname -r) | sort -CV").await.status.success() {
        let capture = machine.capture().await;
        for setting in ["allow", "block"] {
            machine.fails(&format!("nft flush ruleset; {bypass}"), 7).await;
            machine.vpnc(&format!("lan set {setting}")).await;
        }
        assert_eq!(machine.run("nft -j list ruleset >/dev/null; nft list tables").await, "table inet nym");
        machine.gets_through().await;
        assert_eq!(capture.leaks().await, "");
    }
    let mut daemon = machine.daemon.take().unwrap();
    machine.run(&format!("kill {}", daemon.id().unwrap())).await;
    assert!(daemon.wait().await.unwrap().success());
    machine.fails(&format!("nft -j list ruleset; {bypass}"), 7).await;

    machine.start_daemon_with("--no-firewall-lock 2>log").await;
    machine.gets_through().await;
    for change in ["flush ruleset", "delete chain inet nym output"] {
        machine.run(&format!("nft {change}; until nft list chain inet nym output; do sleep 0.05; done 2>&1")).await;
        machine.fails(&bypass, 7).await;
        // It answers only when the repair is over.
        machine.vpnc("connect --wait").await;
    }
    assert_eq!(machine.run("grep -c 'may have leaked' log").await, "2");

    // The report of this change is lost among many others.
    let daemon = machine.daemon.as_ref().unwrap().id().unwrap();
    let script = format!(
        "kill -STOP {daemon}; nft add table inet other; seq -f 'add chain inet other c%g' 9000 | nft -f -
        nft delete chain inet nym output; nym-vpnc status 2>&1 | grep 'does not respond'; kill -CONT {daemon}
        timeout 60 sh -c 'until nft list chain inet nym output 2>/dev/null; do sleep 0.05; done'"
    );
    machine.run(&script).await;
    machine.gets_through().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root"]
async fn a_connection_outlasts_the_loss_of_the_routing_rules() {
    let (_internet, machine) = connected().await;
    let capture = machine.capture().await;
    let request = r#"printf "GET / HTTP/1.0\r\n\r\n" >&3; head -n 1 <&3"#;
    let script = format!("bash -ec 'exec 3<>/dev/tcp/{WEB}/80; ip rule delete priority 334; {request}'");
    assert_eq!(machine.run(&script).await, "HTTP/1.0 200 OK");
    assert_eq!(machine.run("ip -details rule | grep -c '^33[34]:.*proto kernel'").await, "2");
    assert_eq!(capture.leaks().await, "");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root"]
async fn guests_reach_each_other_and_the_host_unless_their_bridge_leads_outside() {
    let (_internet, machine) = connected().await;
    let guests = "sysctl -qw net.ipv4.ip_forward=1; ip link add guests up type bridge nf_call_iptables 1
        ip address add 172.17.0.1/24 dev guests
        for n in 2 3; do
            ip netns add guest$n; ip link add port$n master guests up type veth peer name eth0 netns guest$n
            ip -n guest$n link set eth0 up; ip -n guest$n address add 172.17.0.$n/24 dev eth0
            ip -n guest$n route add default via 172.17.0.1
        done";
    machine.run(guests).await;
    let capture = machine.capture().await;
    machine.run("until ping -c 1 -W 1 172.17.0.2; do sleep 0.1; done 2>&1").await;
    for host in ["172.17.0.1", "172.17.0.3", WEB] {
        machine.run(&format!("ip netns exec guest2 ping -c 1 -w 30 {host}")).await;
    }
    let long = machine.run(&format!("ip netns exec guest2 ping -c 1 -w 30 -M do -s 1400 {WEB} || true")).await;
    assert!(long.contains("mtu = 1340"), "{long}");
    // libvirt's resolver would listen there. The firewall would have dropped the query.
    let unserved = machine.run("ip netns exec guest2 dig +tries=1 @172.17.0.1 example.com || true").await;
    assert!(unserved.contains("connection refused"), "{unserved}");
    machine.fails("ping -c 1 -W 1 192.168.1.1", 1).await;
    assert_eq!(capture.leaks().await, "");

    machine.run("ip link add outside link wire-2 master guests type macvlan").await;
    machine.run("while ping -c 1 -W 1 172.17.0.2; do sleep 0.1; done 2>&1").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root"]
async fn it_works_with_a_routed_lan_a_strict_filter_and_a_read_only_resolver() {
    let (_internet, mut machine) = connected().await;
    here("ip address add 172.20.0.1 dev lo").await;
    machine.run("nym-vpnc lan set allow; curl -sf -m 20 172.20.0.1; nym-vpnc lan set block").await;
    machine.fails("curl -sf -m 20 172.20.0.1", 7).await;

    // As firewalld has it.
    let strict = "add table ip6 strict; add chain ip6 strict in { type filter hook prerouting priority 10; }; \
                  add rule ip6 strict in fib saddr . mark . iif oif missing drop";
    machine.run(&format!("nft '{strict}'; curl -sf -m 20 [{WEB6}]")).await;

    machine.run("nym-vpnc disconnect; mount -o remount,bind,ro /etc/resolv.conf").await;
    let status = machine.run("nym-vpnc connect --wait; nym-vpnc status").await;
    assert!(status.contains("cannot set DNS") && !status.contains("blocked"), "{status}");
    machine.run(&format!("curl -sf -m 20 {WEB}; echo 'nameserver 10.213.77.1' >resolv.machine")).await;
    machine.run("while nym-vpnc status | grep -q 'cannot set DNS'; do sleep 0.1; done").await;
    machine.gets_through().await;

    machine.run("nym-vpnc disconnect; mount -o remount,bind,rw /etc/resolv.conf").await;
    machine.kill_daemon().await;
    machine.start_daemon_with("--keep-dns").await;
    machine.vpnc("connect --wait").await;
    assert_eq!(machine.run("cat /etc/resolv.conf").await, "nameserver 10.213.77.1");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs root"]
async fn a_dnssec_query_goes_on_to_the_next_server_if_the_exit_strips_signatures() {
    const OPT_LENGTH: usize = 11;
    let (_internet, machine) = connected().await;
    // The exit's name server ignores the last record of a query, which has the DO flag.
    let (server, mut buffer) = (UdpSocket::bind((WEB, 53)).await.unwrap(), [0; 512]);
    here(&format!("echo 'nameserver {WEB}' >/run/resolv.conf")).await;
    let answering = async {
        let (length, exit) = soon(server.recv_from(&mut buffer)).await.unwrap();
        let query = Query::parse(&buffer[..length - OPT_LENGTH]).unwrap();
        assert_eq!(query.host(), Some("server.example.com"));
        server.send_to(&query.answer(&[WEB.parse().unwrap()]), exit).await.unwrap();
    };
    assert_eq!(tokio::join!(machine.run("dig +short +dnssec +time=20 server.example.com"), answering).0, "8.8.8.8");
}
