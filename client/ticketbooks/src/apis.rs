//! The signers' APIs, as a holder of ticketbooks needs them.

use std::future::Future;
use std::time::Duration;

use nym_api_requests::client::{ClientError, http_client};
use nym_api_requests::ecash::BlindSignRequestBody;
use nym_api_requests::filter::{ShardKind, SpentTicketsStatus};
use nym_api_requests::issued::SignerStatusBody;
use nym_api_requests::{ErrorCode, NymApiClient};
use nym_ecash::{BlindedSignature, CoinIndexSignature, EcashDay, ExpirationDateSignature};
use nym_net::Route;
use url::Url;

/// A signer's chain node may be a block or two behind the buyer's, and not know the deposit yet.
const LAG_RETRIES: u32 = 8;
const LAG_PAUSE: Duration = Duration::from_secs(1);

/// The APIs of the signers. Errors are the reasons in words; they are kept beside the name of whom they came from.
pub trait Apis: Sync {
    /// Asks a signer for its share of a ticketbook, with the keys of an epoch.
    fn blind_sign(
        &self,
        api: &Url,
        epoch_id: u64,
        request: &BlindSignRequestBody,
    ) -> impl Future<Output = Result<BlindedSignature, String>> + Send;

    /// Has a signer broadcast a signed transaction after `delay`. By default none does.
    fn hold_transaction(
        &self,
        _api: &Url,
        _transaction: &[u8],
        _delay: Duration,
    ) -> impl Future<Output = Result<(), String>> + Send {
        std::future::ready(Err("it holds no transactions".to_owned()))
    }

    /// The quorum's signatures on the spending days of an expiration date.
    fn expiration_date_signatures(
        &self,
        api: &Url,
        epoch_id: u64,
        expiration: EcashDay,
    ) -> impl Future<Output = Result<Vec<ExpirationDateSignature>, String>> + Send;

    /// The quorum's signatures on the ticket numbers.
    fn coin_index_signatures(
        &self,
        api: &Url,
        epoch_id: u64,
    ) -> impl Future<Output = Result<Vec<CoinIndexSignature>, String>> + Send;

    /// Whether a signer works, or `None` if it lacks the route. For this project's programs alone.
    #[doc(hidden)]
    fn signer_status(&self, _api: &Url) -> impl Future<Output = Result<Option<SignerStatusBody>, String>> + Send {
        std::future::ready(Ok(None))
    }

    /// The lengths of a signer's lists of spent tickets. By default there are no lists.
    fn spent_tickets(&self, api: &Url) -> impl Future<Output = Result<SpentTicketsStatus, String>> + Send {
        std::future::ready(Err(format!("no lists of spent tickets are available from {}", nyxd_client::redacted(api))))
    }

    /// A signed segment of the signer's own list of a day, starting at entry `from`.
    fn spent_tickets_segment(
        &self,
        api: &Url,
        day: EcashDay,
        from: u64,
    ) -> impl Future<Output = Result<Vec<u8>, String>> + Send {
        std::future::ready(Err(format!("entry {from} of {day} is not available from {}", nyxd_client::redacted(api))))
    }
}

/// The signers' APIs over HTTP, with connections that all of them share.
#[derive(Clone, Debug)]
pub struct HttpApis {
    http: reqwest::Client,
}

impl HttpApis {
    /// With a deadline per request.
    ///
    /// # Errors
    /// When no HTTP client can be made on this machine.
    pub fn new(timeout: Duration, route: &Route) -> Result<Self, ClientError> {
        Ok(Self { http: http_client(timeout, route)? })
    }

    fn api(&self, address: &Url) -> NymApiClient {
        NymApiClient::over(self.http.clone(), address.clone())
    }
}

impl Apis for HttpApis {
    async fn blind_sign(
        &self,
        api: &Url,
        epoch_id: u64,
        request: &BlindSignRequestBody,
    ) -> Result<BlindedSignature, String> {
        let (api, mut retries) = (self.api(api), LAG_RETRIES);
        let lags =
            |error: &ClientError| error.server().is_some_and(|error| error.code == Some(ErrorCode::UnknownDeposit));
        loop {
            match api.blind_sign_with(epoch_id, request).await {
                Err(error) if retries > 0 && lags(&error) => retries -= 1,
                answer => return answer.map_err(|reason| reason.to_string()),
            }
            tokio::time::sleep(LAG_PAUSE).await;
        }
    }

    async fn hold_transaction(&self, api: &Url, transaction: &[u8], delay: Duration) -> Result<(), String> {
        self.api(api).hold_transaction(transaction, delay).await.map_err(|reason| reason.to_string())
    }

    async fn expiration_date_signatures(
        &self,
        api: &Url,
        epoch_id: u64,
        expiration: EcashDay,
    ) -> Result<Vec<ExpirationDateSignature>, String> {
        let answer = self.api(api).aggregated_expiration_date_signatures(Some(expiration), Some(epoch_id)).await;
        let answer = answer.map_err(|reason| reason.to_string())?;
        of_epoch(epoch_id, answer.epoch_id).map(|()| answer.signatures)
    }

    async fn coin_index_signatures(&self, api: &Url, epoch_id: u64) -> Result<Vec<CoinIndexSignature>, String> {
        let answer = self.api(api).aggregated_coin_indices_signatures(Some(epoch_id)).await;
        let answer = answer.map_err(|reason| reason.to_string())?;
        of_epoch(epoch_id, answer.epoch_id).map(|()| answer.signatures)
    }

    async fn signer_status(&self, api: &Url) -> Result<Option<SignerStatusBody>, String> {
        match self.api(api).signer_status().await {
            Err(error) if error.is_unknown_route() => Ok(None),
            status => status.map(|status| Some(status.body)).map_err(|reason| reason.to_string()),
        }
    }

    async fn spent_tickets(&self, api: &Url) -> Result<SpentTicketsStatus, String> {
        self.api(api).spent_tickets().await.map_err(|reason| reason.to_string())
    }

    async fn spent_tickets_segment(&self, api: &Url, day: EcashDay, from: u64) -> Result<Vec<u8>, String> {
        self.api(api).spent_tickets_segment(ShardKind::Signer, day, from).await.map_err(|reason| reason.to_string())
    }
}

fn of_epoch(wanted: u64, given: u64) -> Result<(), String> {
    if wanted == given { Ok(()) } else { Err(format!("it answered for epoch {given}")) }
}
