//! What applications and people see, on gateways that serve for nothing.

use std::os::unix::fs::PermissionsExt;
use std::process::Stdio;

use mixnet_rig::vpn::gateway;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream, UdpSocket};

use crate::vpnc::person::{curl, server, soon};
use crate::vpnc::{ENTRY, identity, world};

#[tokio::test(flavor = "multi_thread")]
async fn applications_speak_socks_or_http() {
    let (_gateways, person) = world(vec![gateway("CH"), gateway("JP")], None).await;
    let (status, port, other) = (person.connects().await, server().await, server().await);
    let says = async |scheme: &str, arguments: &str| {
        let output = soon(curl(&status, scheme, arguments).output()).await.unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    for (scheme, option) in [("socks5h", "-s"), ("socks4a", "-s"), ("http", "--proxytunnel"), ("http", "-Uname:secret")]
    {
        let page =
            says(scheme, &format!("{option} -d hello http://localhost:{port}/a?b http://127.0.0.1:{other}/c")).await;
        let (first, second) = page.split_once('\n').unwrap();
        assert!(first.starts_with("POST /a?b ") && first.ends_with("b\"hello\""), "{scheme} {option}: {page}");
        assert!(
            second.contains(&format!("\"127.0.0.1:{other}\"")) && !page.contains("proxy-"),
            "{scheme} {option}: {page}"
        );
    }
    // Nobody there; the exit's service for balances, which no page shall read.
    for (target, socks, http) in [("localhost:1", "(5)", "502"), ("10.1.0.1:51830", "(2)", "403")] {
        assert!(says("socks5h", target).await.contains(socks), "{target}");
        assert!(says("http", &format!("-i {target}")).await.starts_with(&format!("HTTP/1.1 {http}")), "{target}");
    }
    // Newer releases of curl refuse such a URL themselves.
    let onion = says("http", "--request-target http://hidden.onion/ localhost").await;
    assert!(onion.starts_with("onion names are not looked up"), "{onion}");
    assert!(says("http", "--request-target / localhost").await.starts_with("this is a proxy"));

    let (mut control, answer) = socks(status.proxy.unwrap(), 3, 0).await;
    let (near, far) = (UdpSocket::bind("127.0.0.1:0").await.unwrap(), UdpSocket::bind("127.0.0.1:0").await.unwrap());
    near.connect(("127.0.0.1", answer)).await.unwrap();
    let (far_port, mut buffer) = (far.local_addr().unwrap().port().to_be_bytes(), [0; 100]);
    for start in [&b"\0\0\0\x03\xff"[..], b"\0\0\x01\x01\x7f\0\0\x01", b"\0\0\0\x03\x09localhost"] {
        near.send(&[start, &far_port, &start[2..5]].concat()).await.unwrap();
    }
    let (length, exit) = soon(far.recv_from(&mut buffer)).await.unwrap();
    assert_eq!(&buffer[..length], b"\0\x03\x09", "nonsense and fragments are dropped");
    far.send_to(b"pong", exit).await.unwrap();
    let length = soon(near.recv(&mut buffer)).await.unwrap();
    assert_eq!(buffer[..length], [&[0, 0, 0, 1, 127, 0, 0, 1][..], &far_port, b"pong"].concat());

    // What is cut off does not look complete.
    let (mut connection, _) = socks(status.proxy.unwrap(), 1, port).await;
    connection.write_all(b"GET / HTTP/1.1\r\n\r\n").await.unwrap();
    soon(connection.read_u8()).await.unwrap();
    person.types("disconnect").await;
    assert!(soon(connection.read_to_end(&mut Vec::new())).await.is_err() && soon(control.read_u8()).await.is_err());
}

/// Gives a command for a port of 127.0.0.1, and returns the port of the answer.
pub async fn socks(proxy: std::net::SocketAddr, command: u8, port: u16) -> (TcpStream, u16) {
    let (mut socket, mut answers, [high, low]) =
        (TcpStream::connect(proxy).await.unwrap(), [0; 12], port.to_be_bytes());
    socket.write_all(&[5, 1, 0, 5, command, 0, 1, 127, 0, 0, 1, high, low]).await.unwrap();
    soon(socket.read_exact(&mut answers)).await.unwrap();
    assert_eq!(answers[..4], [5, 0, 5, 0]);
    (socket, u16::from_be_bytes([answers[10], answers[11]]))
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_steer_the_running_client_and_say_what_cannot_be() {
    let mut configs = ["CH", "JP", "US"].map(gateway);
    for related in [0, 2] {
        configs[related].vpn.as_mut().unwrap().operator = Some("acme".to_owned());
    }
    let (gateways, person) = world(configs.into(), None).await;
    assert_eq!(person.types("gateway list").await[0]["identity"], identity(&gateways, ENTRY));
    let taken = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let at_taken = format!("socks5 enable --listen {}", taken.local_addr().unwrap());
    person.types(&at_taken).await;
    person.fails("connect", 1, "cannot listen").await;
    person.types("socks5 enable --listen 127.0.0.1:0").await;
    person.types("tunnel set --mtu 1200").await;
    assert_eq!(person.types("tunnel get").await["mtu"], 1200);
    let first = person.connects().await;
    for (line, code, says) in [
        ("gateway set --exit-country France", 10, "no exit is in FR; they are in CH, JP, US"),
        ("gateway set --exit-country Narnia", 2, "unknown country"),
        ("gateway set --exit-country US", 9, "have the same operator"),
        (&format!("gateway set --allow-related --exit-id {}", identity(&gateways, ENTRY)), 9, "the same node"),
        ("socks5 enable --listen 0.0.0.0:0", 9, "--allow-remote"),
        ("socks5 enable --listen 1080", 2, "for instance 127.0.0.1:1080"),
        ("tunnel set --mtu 1500", 2, "576..=1340"),
        ("tunnel export files", 1, "a client is running"),
        (&at_taken, 1, "cannot listen"),
        ("connect --foreground", 1, "a client is running"),
        ("connect --network mainnet", 1, "a client is running"),
        ("account forget", 1, "a client is running"),
        ("account balance", 4, "account set"),
        ("account set", 4, "words"),
    ] {
        person.fails(line, code, says).await;
    }
    assert_eq!(person.types("gateway get").await["exit"]["country"], "JP");
    assert_eq!(person.types("socks5 status").await["listening"], first.proxy.unwrap().to_string());
    for file in ["control.sock", "sessions.json", "nym-vpnc.log"] {
        assert_eq!(person.home.path(file).metadata().unwrap().permissions().mode() & 0o777, 0o600, "{file}");
    }

    let mut listener = person.command("status --listen").stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(listener.stdout.take().unwrap()).lines();
    let mut hears = async |words: &str| while !soon(lines.next_line()).await.unwrap().unwrap().contains(words) {};
    hears(r#""JP""#).await;
    person.types("gateway set --exit-country US --allow-related").await;
    hears(r#""US""#).await;
    person.types("socks5 disable").await;
    hears(r#""proxy":null"#).await;
    person.types("socks5 enable").await;
    person.gets_through(server().await).await;
    person.types("disconnect").await;
    hears("disconnected").await;
    assert!(soon(listener.wait()).await.unwrap().success());
}
