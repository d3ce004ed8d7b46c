//! What happens without a request: orders go on or expire, and the webhook is called until it answers.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt, stream};
use nym_files::format_time;
use nyxd_client::{TimeBounds, innermost, machine_time};
use serde_json::json;
use tokio::time::timeout;

use crate::error::Result;
use crate::http::backends::{Included, with_public_data};
use crate::orders::Order;
use crate::service::Proxy;

/// Between two rounds.
const PAUSE: Duration = Duration::from_secs(10);
const AT_ONCE: usize = 8;

impl Proxy {
    pub(crate) async fn keep_up(self: &Arc<Self>) -> Infallible {
        loop {
            self.health.observe(&self.disk());
            if let Err(error) = self.attend().await {
                tracing::warn!(%error, "cannot attend to orders");
            }
            let _goes_on_anyway = timeout(PAUSE, self.finished.notified()).await;
        }
    }

    async fn attend(self: &Arc<Self>) -> Result<()> {
        if let Some(url) = self.webhook_url() {
            stream::iter(self.database.undelivered().await?)
                .for_each_concurrent(AT_ONCE, async |order| {
                    let is_delivered = self.call_webhook(&url, &order).await;
                    let _called_again = self.database.note_delivery(order.id, is_delivered).await;
                })
                .await;
        }
        self.database.expire(TimeBounds::read(self.buyer.ecash.ledger(), machine_time()).await?).await?;
        let orders = self.database.unattended(machine_time() - PAUSE.as_secs().cast_signed()).await?;
        stream::iter(orders).for_each_concurrent(AT_ONCE, async |order| drop(self.advance(order).await)).await;
        Ok(())
    }

    fn webhook_url(&self) -> Option<String> {
        let (url, id) = self.config.webhook_url.as_ref().zip(self.config.webhook_client_id.as_ref())?;
        Some(format!("{}/{id}", url.as_str().trim_end_matches('/')))
    }

    async fn call_webhook(self: &Arc<Self>, url: &str, order: &Order) -> bool {
        let data = match order.shares {
            // With all public data, unless the quorum does not give that now.
            Some(_) => with_public_data(self, order, Included::ALL)
                .await
                .ok()
                .map_or_else(|| json!(order.shares), |all| json!(all)),
            None => json!(null),
        };
        let result = json!({
            "id": order.id,
            "status": if order.shares.is_some() { "issued" } else { "error" },
            "deviceId": order.owner.device,
            "credentialId": order.owner.credential,
            "data": data,
            "errorMessage": order.failure.map(|failure| failure.error().to_string()),
            "created": format_time(order.created),
            "updated": format_time(order.updated),
        });
        let body = json!({"ticketbookWalletShares": result, "secret": order.owner.secret}).to_string();
        let token = self.config.webhook_client_secret.as_ref().map_or("", |token| token.expose());
        let request = self.http.post(url).bearer_auth(token).header("content-type", "application/json").body(body);
        let answer = request.send().await.and_then(reqwest::Response::error_for_status);
        answer.map_err(|error| tracing::warn!(error = innermost(&error.without_url()), "the webhook failed")).is_ok()
    }
}
