//! Who may control the chain.

use std::net::SocketAddr;

use nyxlet::{Config, Nyxlet};
use tokio_tungstenite::tungstenite::client::IntoClientRequest as _;
use tokio_tungstenite::tungstenite::{self};

use crate::support::exchange;
use crate::support::process::Process;

const MINE: &str = r#"{"id":1,"method":"nyxlet_mine"}"#;
const OBEYED: &str = r#""result""#;

fn expect(chain: SocketAddr, line: &str, headers: &str, expected: &str) {
    let body = if line == "POST /" { MINE } else { "" };
    let length = body.len();
    let request =
        format!("{line} HTTP/1.1\r\n{headers}\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n{body}");
    let answer = exchange(chain, request.as_bytes());
    assert!(answer.contains(expected), "{request}\n{answer}");
}

fn over_websocket(chain: SocketAddr, origin: &str) -> String {
    let mut request = format!("ws://{chain}/websocket").into_client_request().unwrap();
    request.headers_mut().insert("origin", origin.parse().unwrap());
    let (mut socket, _) = tungstenite::connect(request).unwrap();
    socket.send(MINE.into()).unwrap();
    socket.read().unwrap().to_string()
}

#[test]
fn foreign_pages_and_other_machines_read_but_do_not_control() {
    let running = Nyxlet::start(Config::default()).unwrap();
    let chain = running.address();
    for origin in ["https://evil.example", "http://localhost.evil.example", "null"] {
        let header = format!("Origin: {origin}");
        expect(chain, "POST /", &header, "--allow-control-origin");
        expect(chain, "POST /nyxlet_mine", &header, "--allow-control-origin");
        expect(chain, "GET /status", &header, OBEYED);
        assert!(over_websocket(chain, origin).contains("--allow-control-origin"));
    }
    // An image on a page, also under a name of the page's own that leads here.
    for headers in ["Host: localhost\r\nSec-Fetch-Site: cross-site", "Host: evil.example:26657", "Host: 0.0.0.0"] {
        expect(chain, "GET /nyxlet_mine", headers, "send it by POST");
    }
    expect(chain, "POST /", "X-Forwarded-For: 192.0.2.1", "--allow-remote-control");
    assert_eq!(running.chain().tip().height(), 1);

    expect(chain, "GET /nyxlet_mine", "Host: 127.0.0.1:26657", OBEYED);
    expect(chain, "GET /nyxlet_mine", "Host: localhost\r\nSec-Fetch-Site: none", OBEYED);
    expect(chain, "POST /", "Origin: http://localhost:5173", OBEYED);
    assert!(over_websocket(chain, "http://[::1]:3000").contains(OBEYED));
    assert_eq!(running.chain().tip().height(), 5);
}

#[test]
fn options_name_who_else_may() {
    let folder = tempfile::tempdir().unwrap();
    let words = "--port 0 --allow-remote-control --allow-control-origin https://app.example/";
    let process = Process::start(folder.path(), words);
    expect(process.address, "POST /", "X-Forwarded-For: 192.0.2.1", OBEYED);
    expect(process.address, "POST /", "Origin: https://app.example", OBEYED);
    expect(process.address, "POST /", "Origin: http://app.example", "--allow-control-origin");
    assert!(process.said().contains("whoever reaches"), "{}", process.said());
}
