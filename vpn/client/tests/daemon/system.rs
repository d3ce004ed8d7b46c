//! The daemon beside the machine's DHCP client, firewall service and network manager.

use nym_netstack::dns::Query;
use tokio::net::UdpSocket;

use crate::internet::{Internet, WEB, WEB6};
use crate::machine::{Machine, soon};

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
