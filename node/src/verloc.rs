//! Verloc (5.8): nodes time signed echoes between them, which bounds how far apart they can be.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use ed25519_dalek::{Signature, Signer, SigningKey, VerifyingKey};
use futures::{StreamExt, stream};
use nym_api_requests::NymApiClient;
use nym_io::net::{TcpListener, TcpStream};
use nym_io::{clock, supervisor};
use nym_topology::is_allowed;
use parking_lot::Mutex;
use serde::{Serialize, Serializer};
use time::OffsetDateTime;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

use crate::accept::accept;

const USUAL_PORT: u16 = 1790;
/// Sequence number and sender, which are signed.
const SIGNED: usize = 8 + 32;
const REQUEST: usize = SIGNED + Signature::BYTE_SIZE;
/// Echoes in one measurement, and the pause between two.
const ECHOES: u64 = 100;
const PAUSE: Duration = Duration::from_millis(50);
/// Echoes that one connection is given. With the pause after each, a caller can use little of the processor.
const MOST_ECHOES: u64 = 2 * ECHOES;
const ANSWER_PAUSE: Duration = Duration::from_millis(20);
const MOST_CONNECTIONS: usize = 64;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const ECHO_TIMEOUT: Duration = Duration::from_millis(1500);
/// Nodes that are measured at the same time.
const AT_ONCE: usize = 16;
const INTERVAL: Duration = Duration::from_secs(12 * 3600);
const RETRY: Duration = Duration::from_secs(30 * 60);

/// `/metrics/verloc`.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Distances {
    previous: Results,
    current: Results,
}

#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
enum Results {
    #[default]
    Unavailable,
    MeasurementInProgress,
    Data {
        nodes_tested: usize,
        #[serde(with = "time::serde::rfc3339")]
        run_started: OffsetDateTime,
        #[serde(with = "time::serde::rfc3339")]
        run_finished: OffsetDateTime,
        /// The nearest first.
        results: Vec<Distance>,
    },
}

#[derive(Debug, Serialize)]
struct Distance {
    node_identity: String,
    latest_measurement: Option<RoundTrips>,
}

#[derive(Debug, PartialEq, Serialize)]
struct RoundTrips {
    #[serde(serialize_with = "in_words")]
    minimum: Duration,
    #[serde(serialize_with = "in_words")]
    mean: Duration,
    #[serde(serialize_with = "in_words")]
    maximum: Duration,
    #[serde(serialize_with = "in_words")]
    standard_deviation: Duration,
}

/// Answers echoes for ever.
pub(crate) async fn answer(listener: TcpListener, identity: SigningKey) {
    let identity = Arc::new(identity);
    let serve = |stream, _| {
        let identity = identity.clone();
        async move { _ = echo(stream, &identity).await }
    };
    accept(listener, MOST_CONNECTIONS, std::future::pending(), serve).await;
}

/// Measures all described nodes twice a day, for ever.
pub(crate) async fn measure(
    apis: Vec<NymApiClient>,
    identity: SigningKey,
    is_local: bool,
    distances: Arc<Mutex<Distances>>,
) {
    loop {
        let targets = targets(&apis, &identity.verifying_key(), is_local).await;
        if targets.is_empty() {
            supervisor::sleep(RETRY).await;
            continue;
        }
        let earlier = std::mem::replace(&mut distances.lock().current, Results::MeasurementInProgress);
        distances.lock().previous = earlier;
        let (run_started, mut tests) = (OffsetDateTime::now_utc(), Vec::new());
        for (address, key) in targets {
            let identity = &identity;
            tests.push(async move {
                let latest_measurement =
                    time_echoes(address, &key, identity, ECHOES).await.and_then(|times| summary(&times));
                Distance { node_identity: bs58::encode(key).into_string(), latest_measurement }
            });
        }
        let mut results: Vec<_> = stream::iter(tests).buffer_unordered(AT_ONCE).collect().await;
        results.sort_by_key(|node| node.latest_measurement.as_ref().map_or(Duration::MAX, |times| times.minimum));
        let (nodes_tested, run_finished) = (results.len(), OffsetDateTime::now_utc());
        distances.lock().current = Results::Data { nodes_tested, run_started, run_finished, results };
        supervisor::sleep(INTERVAL).await;
    }
}

/// The identity signs only what its sender has signed too, so a caller cannot choose the bytes.
async fn echo(mut stream: TcpStream, identity: &SigningKey) -> Option<()> {
    let mut request = [0; REQUEST];
    for _ in 0..MOST_ECHOES {
        timeout(CONNECT_TIMEOUT, stream.read_exact(&mut request)).await.ok()?.ok()?;
        let (signed, signature) = request.split_at(SIGNED);
        VerifyingKey::try_from(&signed[8..])
            .ok()?
            .verify_strict(signed, &Signature::from_slice(signature).ok()?)
            .ok()?;
        let reply = [request.as_slice(), &identity.sign(&request).to_bytes()].concat();
        timeout(ECHO_TIMEOUT, stream.write_all(&reply)).await.ok()?.ok()?;
        sleep(ANSWER_PAUSE).await;
    }
    Some(())
}

async fn targets(apis: &[NymApiClient], own: &VerifyingKey, is_local: bool) -> Vec<(SocketAddr, VerifyingKey)> {
    for api in apis {
        let Ok(nodes) = api.described_nodes().await else { continue };
        let targets = nodes.into_iter().filter_map(|node| {
            let (host, ports) = (node.description.host_information, node.description.auxiliary_details.announce_ports);
            let ip = host.ip_address.into_iter().find(|ip| is_allowed(*ip, is_local))?;
            let key = VerifyingKey::from_bytes(&host.keys.ed25519).ok().filter(|key| key != own)?;
            Some((SocketAddr::new(ip, ports.verloc_port.unwrap_or(USUAL_PORT)), key))
        });
        return targets.collect();
    }
    Vec::new()
}

/// `None` unless the node with this key answers every echo in time.
async fn time_echoes(
    address: SocketAddr,
    key: &VerifyingKey,
    identity: &SigningKey,
    echoes: u64,
) -> Option<Vec<Duration>> {
    let mut stream = timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await.ok()?.ok()?;
    stream.set_nodelay(true).ok()?;
    // A random start keeps a node from signing its answers in advance.
    let (first, mut times) = (u64::from(rand::random::<u32>()), Vec::new());
    for sequence in first..first + echoes {
        let mut request = [sequence.to_be_bytes().as_slice(), identity.verifying_key().as_bytes()].concat();
        request.extend(identity.sign(&request).to_bytes());
        let (sent, mut reply) = (clock::now(), [0; REQUEST + Signature::BYTE_SIZE]);
        let exchange = async {
            stream.write_all(&request).await?;
            stream.read_exact(&mut reply).await
        };
        timeout(ECHO_TIMEOUT, exchange).await.ok()?.ok()?;
        times.push(clock::elapsed(sent));
        key.verify_strict(&request, &Signature::from_slice(&reply[REQUEST..]).ok()?).ok()?;
        sleep(PAUSE).await;
    }
    Some(times)
}

fn summary(times: &[Duration]) -> Option<RoundTrips> {
    let count = u32::try_from(times.len()).ok()?;
    let mean = times.iter().sum::<Duration>().checked_div(count)?;
    let squares: f64 = times.iter().map(|time| time.abs_diff(mean).as_secs_f64().powi(2)).sum();
    let standard_deviation = Duration::from_secs_f64((squares / f64::from(count)).sqrt());
    Some(RoundTrips { minimum: *times.iter().min()?, mean, maximum: *times.iter().max()?, standard_deviation })
}

fn in_words<S: Serializer>(duration: &Duration, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(&humantime::format_duration(*duration))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    #[tokio::test]
    async fn only_signed_echoes_are_answered_and_only_by_the_expected_node() {
        let [caller, called] = [1, 2].map(|byte| SigningKey::from_bytes(&[byte; 32]));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let answering = tokio::spawn(answer(listener, called.clone()));
        assert_eq!(time_echoes(address, &called.verifying_key(), &caller, 3).await.unwrap().len(), 3);
        assert!(time_echoes(address, &caller.verifying_key(), &caller, 3).await.is_none());

        let mut stream = TcpStream::connect(address).await.unwrap();
        stream.write_all(&[[0; 8].as_slice(), caller.verifying_key().as_bytes(), &[7; 64]].concat()).await.unwrap();
        assert_eq!(stream.read(&mut [0]).await.unwrap(), 0);
        answering.abort();
    }

    #[test]
    fn round_trips_are_summarised_in_upstreams_form() {
        let times = summary(&[1, 3].map(Duration::from_secs)).unwrap();
        let expected = r#"{"minimum":"1s","mean":"2s","maximum":"3s","standard_deviation":"1s"}"#;
        assert_eq!(serde_json::to_string(&times).unwrap(), expected);
    }
}
