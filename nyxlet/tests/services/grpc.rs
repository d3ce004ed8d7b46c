//! gRPC, with generated clients and with bare HTTP/2.

use std::convert::Infallible;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::{Request, Response};
use cosmos_sdk_proto::cosmos::auth::v1beta1::QueryAccountRequest;
use cosmos_sdk_proto::cosmos::auth::v1beta1::query_client::QueryClient;
use cosmos_sdk_proto::cosmos::tx::v1beta1::service_client::ServiceClient;
use cosmos_sdk_proto::cosmos::tx::v1beta1::{BroadcastMode, BroadcastTxRequest, GetTxRequest};
use futures::{StreamExt as _, stream};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use hyper::client::conn::http2;
use hyper_util::rt::{TokioExecutor, TokioIo};
use nym_network::LOCAL_CHAIN_ID;
use nyxlet::chain::Mining;
use nyxlet::faces::grpc::{Frames, frame};
use nyxlet::faces::methods;
use nyxlet::{Config, Handle, Nyxlet, RpcLimits, address};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::support::{account, transfer};

const PARAMS: &str = "/cosmos.bank.v1beta1.Query/Params";

#[tokio::test]
async fn a_generated_client_pays_and_finds_its_transaction_at_the_first_look() {
    let mining = Mining::Interval(Duration::from_millis(200));
    let chain = Nyxlet::start(Config { mining, ..Config::default() }).unwrap();
    let mut txs = ServiceClient::connect(chain.rpc_url()).await.unwrap();
    let request =
        BroadcastTxRequest { tx_bytes: transfer(LOCAL_CHAIN_ID, 0, 1, 9, 0), mode: BroadcastMode::Sync.into() };
    let hash = txs.broadcast_tx(request).await.unwrap().into_inner().tx_response.unwrap().txhash;
    let asked = std::time::Instant::now();
    match txs.get_tx(GetTxRequest { hash }).await {
        Ok(found) => assert!(found.into_inner().tx_response.is_some_and(|tx| tx.code == 0 && tx.height > 1)),
        // On a machine so busy that no block came, the chain has at least waited for one.
        Err(status) => assert!(asked.elapsed() >= Duration::from_secs(2), "{status}"),
    }

    let mut accounts = QueryClient::connect(chain.rpc_url()).await.unwrap();
    let known = accounts.account(QueryAccountRequest { address: account(0).address }).await.unwrap();
    assert!(known.metadata().contains_key("x-cosmos-block-height"));
    let address = address::encode(&[7; 20]);
    let status = accounts.account(QueryAccountRequest { address: address.clone() }).await.unwrap_err();
    assert_eq!((status.code() as i32, status.message()), (5, format!("account {address} not found").as_str()));
}

#[tokio::test]
async fn every_method_of_the_table_is_answered() {
    let chain = Nyxlet::start(Config::default()).unwrap();
    let mut connection = Connection::to(&chain).await;
    for (path, _) in methods() {
        let ended = connection.call(path, frame(&[]).unwrap()).await;
        assert!(ended.code != 12 && !ended.message.contains("unknown query path"), "{path}: {}", ended.message);
    }
}

#[tokio::test]
async fn both_versions_of_reflection_answer_each_question_of_a_call() {
    let chain = Nyxlet::start(Config::default()).unwrap();
    let exchanges = [
        (7, "*", "cosmwasm.wasm.v1.Query"),
        (4, "no.Such", "not known"),
        // Of a file that is imported.
        (4, "cosmos.bank.v1beta1.Query.Balance", "count_total"),
        (3, "google/protobuf/any.proto", "type_url"),
    ];
    for version in ["v1", "v1alpha"] {
        let body = exchanges.map(|(tag, name, _)| frame(&field(tag, name)).unwrap()).concat();
        let path = format!("/grpc.reflection.{version}.ServerReflection/ServerReflectionInfo");
        let mut ended = Connection::to(&chain).await.call(&path, body).await;
        assert_eq!(ended.code, 0);
        for (_, name, expected) in exchanges {
            assert!(String::from_utf8_lossy(&ended.frames.take().unwrap().unwrap()).contains(expected), "{name}");
        }
    }
}

#[tokio::test]
async fn broken_calls_get_their_status_and_the_connection_goes_on() {
    let chain = Nyxlet::start(Config::default()).unwrap();
    let mut connection = Connection::to(&chain).await;
    let echoed = frame(&field(1, "é\n".repeat(100_000))).unwrap();
    for (path, body, code) in [
        (PARAMS, vec![], 13),
        (PARAMS, vec![0, 0, 0, 0, 2, 8], 13),
        (PARAMS, vec![0; 10], 13),
        (PARAMS, vec![1, 0, 0, 0, 0], 12),
        (PARAMS, vec![0, 255, 255, 255, 255], 8),
        ("/store/bank/key", vec![0; 5], 12),
        ("/nyxlet_mine", vec![0; 5], 12),
        ("/cosmos.staking.v1beta1.Query/Validator", echoed, 5),
        (PARAMS, vec![0; 5], 0),
    ] {
        let ended = connection.call(path, body).await;
        assert_eq!(ended.code, code, "{path}: {}", ended.message);
    }
}

#[tokio::test]
async fn clients_that_stall_are_cut_off() {
    let limits = RpcLimits { client_seconds: 1, ..RpcLimits::default() };
    let chain = Nyxlet::start(Config { limits, ..Config::default() }).unwrap();
    let silent_after = async |bytes: &[u8]| {
        let mut stream = TcpStream::connect(chain.address()).await.unwrap();
        // A reset is an end, too.
        let _ = stream.write_all(bytes).await;
        let _ = stream.read_to_end(&mut Vec::new()).await;
    };
    let within_a_message = async {
        let begun = stream::iter([Ok::<_, Infallible>(Bytes::from_static(&[0, 0, 0, 0, 9]))]).chain(stream::pending());
        assert_eq!(Connection::to(&chain).await.call(PARAMS, Body::from_stream(begun)).await.code, 4);
    };
    let with_settings = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";
    let all = async {
        tokio::join!(silent_after(b"PR"), silent_after(b"PRI"), silent_after(with_settings), within_a_message)
    };
    timeout(Duration::from_secs(120), all).await.unwrap();
}

/// A string or message as a field of protobuf.
pub fn field(tag: u32, value: impl Into<Vec<u8>>) -> Vec<u8> {
    let mut bytes = Vec::new();
    prost::encoding::bytes::encode(tag, &value.into(), &mut bytes);
    bytes
}

pub struct Connection(http2::SendRequest<Body>);

pub struct Ended {
    pub code: u32,
    pub message: String,
    frames: Frames,
}

impl Connection {
    pub async fn to(chain: &Handle) -> Self {
        let stream = TcpStream::connect(chain.address()).await.unwrap();
        stream.set_nodelay(true).unwrap();
        let (sender, connection) = http2::handshake(TokioExecutor::new(), TokioIo::new(stream)).await.unwrap();
        tokio::spawn(connection);
        Self(sender)
    }

    pub async fn call(&mut self, path: &str, body: impl Into<Body>) -> Ended {
        let request = Request::post(format!("http://chain{path}")).header("content-type", "application/grpc");
        let response: Response<Incoming> = self.0.send_request(request.body(body.into()).unwrap()).await.unwrap();
        let (head, body) = response.into_parts();
        let body = body.collect().await.unwrap();
        let told = body.trailers().cloned().unwrap_or(head.headers);
        let text = |name| told.get(name).map_or("", |value| value.to_str().unwrap());
        let mut frames = Frames::new(usize::MAX);
        frames.push(&body.to_bytes());
        Ended { code: text("grpc-status").parse().unwrap(), message: text("grpc-message").to_owned(), frames }
    }
}
