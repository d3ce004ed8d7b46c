//! A subscription to a node's events, over its WebSocket.

use std::time::Duration;

use futures::{SinkExt as _, StreamExt as _};
use nym_net::{Route, WebSocket};
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use tendermint_rpc::response_error::ResponseError;
use tokio::time::Instant;
use tokio_tungstenite::tungstenite::Message;
use url::Url;

/// CometBFT 0.38 keeps memory for each event of a subscription until that ends.
const LIFETIME: Duration = Duration::from_secs(3600);

pub(crate) struct Subscription {
    socket: WebSocket,
    opened_at: Instant,
}

/// What the node sends: first its confirmation, which has no data, and then one event each time.
#[derive(Deserialize)]
struct Notification<T> {
    error: Option<ResponseError>,
    result: Option<Event<T>>,
}

#[derive(Deserialize)]
struct Event<T> {
    data: Option<EventData<T>>,
}

#[derive(Deserialize)]
struct EventData<T> {
    value: T,
}

impl Subscription {
    /// Returns when the node has confirmed the subscription to `tm.event='<kind>'`.
    pub(crate) async fn open(url: &Url, kind: &str, timeout: Duration, route: &Route) -> Result<Self, String> {
        let request = serde_json::json!({
            "jsonrpc": "2.0", "id": 1, "method": "subscribe", "params": { "query": format!("tm.event='{kind}'") },
        });
        let open = async {
            let mut subscription = Self { socket: route.websocket(url).await?, opened_at: Instant::now() };
            subscription.socket.send(Message::text(request.to_string())).await.map_err(|error| error.to_string())?;
            subscription.receive::<IgnoredAny>().await.map(|_| subscription)
        };
        tokio::time::timeout(timeout, open).await.map_err(|_| "the node did not confirm the subscription")?
    }

    /// The next event. No event is lost if the future is dropped.
    ///
    /// After an hour this fails, so that the caller subscribes again and asks for what happened meanwhile, as after a lost connection.
    pub(crate) async fn next<T: DeserializeOwned>(&mut self) -> Result<T, String> {
        if self.opened_at.elapsed() >= LIFETIME {
            return Err("it is due for renewal".into());
        }
        loop {
            if let Some(event) = self.receive().await? {
                return Ok(event);
            }
        }
    }

    /// Frees the place at the node.
    pub(crate) async fn close(mut self) {
        let _already_closed = self.socket.close(None).await;
    }

    async fn receive<T: DeserializeOwned>(&mut self) -> Result<Option<T>, String> {
        loop {
            let message =
                self.socket.next().await.ok_or("the subscription ended")?.map_err(|error| error.to_string())?;
            let Message::Text(text) = message else { continue };
            let Notification { error, result } = serde_json::from_str(&text).map_err(|error| error.to_string())?;
            return match error {
                Some(error) => Err(error.to_string()),
                None => Ok(result.and_then(|event| event.data).map(|data| data.value)),
            };
        }
    }
}
