//! curl through both kinds of proxy, and questions to an exit.

use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::Command;

use crate::{Running, User, soon};

#[tokio::test]
async fn curl_fetches_a_page_through_socks() {
    let (user, port) = (User::new(1).await, web_server().await);
    let exit = user.exit().await;
    user.succeeds(&format!("nym-socks5-client -c network.env init --id me --provider {exit} -p 0 --no-cover")).await;
    let proxy = user.starts("nym-client socks5 run --id me").await;
    let local = proxy.said("listening");
    for version in ["--socks5-hostname", "--socks4a"] {
        assert!(curl(&[version, local, &format!("http://localhost:{port}/")]).await.unwrap() == page());
    }
    // curl's code for what a proxy refuses.
    assert_eq!(curl(&["--socks5-hostname", local, "http://10.0.0.1/"]).await, Err(97));
    user.fails("nym-client socks5 run --id me", 1, "another client uses").await;
    user.fails(&format!("nym-client -c network.env socks5 run -p {port}"), 1, "choose another port").await;
    proxy.stop().await;

    user.succeeds("nym-client socks5 init --id me --optimistic true").await;
    let proxy = user.starts("nym-client socks5 run --id me").await;
    let local = proxy.said("listening");
    assert!(curl(&["--socks5-hostname", local, &format!("http://localhost:{port}/")]).await.unwrap() == page());
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
    // curl's code for a reset.
    assert_eq!(curl(&["--socks5-hostname", local, &closed.local_addr().unwrap().to_string()]).await, Err(56));
    proxy.stop().await;
}

#[tokio::test]
async fn curl_fetches_a_page_through_both_ends_of_a_tcp_proxy() {
    let (user, port) = (User::new(1).await, web_server().await);
    let serve = format!("nym-proxy-server -u 127.0.0.1:{port} -c /keys -e network.env --no-cover");
    let server = user.starts(&serve).await;
    let address = server.said("address").to_owned();
    server.stop().await;
    assert!(user.home.path().join("keys/private_identity.pem").exists());

    let server = user.starts(&serve).await;
    let client =
        user.starts(&format!("nym-proxy-client -s {address} --listen-port 0 --env-path network.env --no-cover")).await;
    assert!(curl(&[client.said("listening")]).await.unwrap() == page());
    tokio::join!(client.stop(), server.stop());
}

#[tokio::test]
async fn half_an_answer_does_not_look_whole_when_the_proxy_is_killed() {
    let user = User::new(1).await;
    let (_server, mut client, mut asker, _answerer) = half_answered(&user).await;
    client.process.kill().await.unwrap();
    assert_eq!(soon(asker.read(&mut [0])).await.unwrap_err().kind(), std::io::ErrorKind::ConnectionReset);
}

#[tokio::test]
async fn a_proxy_server_that_is_stopped_resets_its_downloads() {
    let user = User::new(1).await;
    let (server, _client, mut asker, mut answerer) = half_answered(&user).await;
    tokio::spawn(async move { tokio::io::copy(&mut tokio::io::repeat(0), &mut answerer).await });
    soon(asker.read_exact(&mut vec![0; 100_000])).await.unwrap();
    server.stop().await;
    assert_eq!(soon(asker.read_to_end(&mut Vec::new())).await.unwrap_err().kind(), std::io::ErrorKind::ConnectionReset);
}

#[tokio::test]
async fn an_exit_answers_questions() {
    let user = User::new(1).await;
    let exit = user.exit().await;
    let ask = async |question: &str| {
        user.succeeds(&format!("nym-nr-query -c network.env --no-cover --timeout 2m -p {exit} {question}")).await
    };
    assert_eq!(ask("-n 1").await["Ping"]["provider"], exit);
    assert_eq!(ask("open-proxy").await, json!({"Query": {"OpenProxy": false}}));
    assert!(ask("exit-policy").await["Query"]["ExitPolicy"].to_string().contains("127.0.0.0/8"));
    assert!(ask("binary-info").await["Control"]["BinaryInfo"]["binary_name"].is_string());
    assert!(ask("supported-request-versions").await["Control"]["SupportedRequestVersions"].is_object());
}

/// A TCP proxy's server and client, and both ends of a connection through them.
async fn half_answered(user: &User) -> (Running, Running, TcpStream, TcpStream) {
    let service = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let upstream = service.local_addr().unwrap();
    let server = user.starts(&format!("nym-proxy-server -u {upstream} -c keys -e network.env --no-cover")).await;
    let address = server.said("address");
    let client =
        user.starts(&format!("nym-proxy-client -s {address} --listen-port 0 --env-path network.env --no-cover")).await;
    let mut asker = TcpStream::connect(client.said("listening")).await.unwrap();
    asker.write_all(b"question").await.unwrap();
    let (mut answerer, _) = soon(service.accept()).await.unwrap();
    answerer.write_all(b"half").await.unwrap();
    soon(asker.read_exact(&mut [0; 4])).await.unwrap();
    (server, client, asker, answerer)
}

fn page() -> String {
    (0..10_000).map(|number| number.to_string()).collect()
}

async fn web_server() -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(async || page())).into_future());
    port
}

/// The page, or curl's exit code.
async fn curl(arguments: &[&str]) -> Result<String, i32> {
    // With NO_PROXY it would go around the proxy.
    let output =
        soon(Command::new("curl").env_clear().arg("-q").args(arguments).kill_on_drop(true).output()).await.unwrap();
    output.status.success().then(|| String::from_utf8(output.stdout).unwrap()).ok_or(output.status.code().unwrap())
}
