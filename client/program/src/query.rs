//! Questions to a network requester (3.7).

use std::time::{Duration, Instant};

use clap::{Args, ValueEnum};
use nym_sdk::mixnet::{MixnetClient, MixnetMessageSender, Recipient};
use nym_service_providers_common::interface::{ControlRequest, ControlResponse, Request, Response, ResponseContent};
use nym_service_providers_common::socks5::{
    QueryRequest, QueryResponse, Socks5Request, Socks5RequestContent, Socks5Response, Socks5ResponseContent, Versions,
};
use serde::Serialize;
use serde_json::json;

use crate::Global;
use crate::config::Config;
use crate::error::{Error, Result};
use crate::setup::Connection;

#[derive(Args)]
pub struct Query {
    /// Queries to send
    #[arg(value_enum, default_value = "ping")]
    question: Question,
    /// The exit's address or name
    #[arg(short, long, value_name = "ADDRESS")]
    provider: String,
    /// Number of pings
    #[arg(short = 'n', long, default_value_t = 4, value_name = "NUMBER")]
    ping_count: u32,
    /// Timeout for each response
    #[arg(long, default_value = "10s", value_name = "DURATION", value_parser = humantime::parse_duration)]
    timeout: Duration,
    #[command(flatten)]
    connection: Connection,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Question {
    Ping,
    BinaryInfo,
    SupportedRequestVersions,
    OpenProxy,
    ExitPolicy,
}

#[derive(Serialize)]
pub enum Answer {
    Control(ControlResponse),
    Query(QueryResponse),
    Ping { provider: String, ping_ms: u128 },
}

impl Query {
    pub async fn run(self, global: &Global) -> Result<()> {
        let setup = self.connection.setup(global, Config::default(), None).await?;
        let provider = setup.resolve(&self.provider).await?;
        let mut client = setup.connect().await?;
        for _ in 0..if self.question == Question::Ping { self.ping_count } else { 1 } {
            let answer = self.question.ask(&mut client, provider, self.timeout).await?;
            global.common.output.print(answer.text(), &json!(answer));
        }
        client.disconnect().await;
        Ok(())
    }
}

impl Question {
    pub async fn ask(self, client: &mut MixnetClient, provider: Recipient, patience: Duration) -> Result<Answer> {
        let began = Instant::now();
        client.send_plain_message(provider, self.to_bytes()).await?;
        let received = tokio::time::timeout(patience, client.next_answer_of(provider))
            .await
            .map_err(|_| Error::Silent(patience))?;
        let response = Response::<Socks5Request>::try_from_bytes(&received.ok_or_else(Error::ended)?);
        let refusal = |message: String| Err(Error::Failed(format!("the exit rejected the request: {message:?}")));
        match response.map(|response| response.content) {
            Ok(ResponseContent::Control(answer)) => match answer {
                ControlResponse::Health => {
                    Ok(Answer::Ping { provider: provider.to_string(), ping_ms: began.elapsed().as_millis() })
                }
                ControlResponse::Error(error) => refusal(error.message),
                answer => Ok(Answer::Control(answer)),
            },
            Ok(ResponseContent::ProviderData(Socks5Response {
                content: Socks5ResponseContent::Query(answer), ..
            })) => match answer {
                QueryResponse::Error { message } => refusal(message),
                answer => Ok(Answer::Query(answer)),
            },
            _ => Err(Error::Failed("the service at this address is not a network requester".to_owned())),
        }
    }

    fn to_bytes(self) -> Vec<u8> {
        let control =
            |request| Request::<Socks5Request>::new_control(Versions::CURRENT.interface, request).into_bytes();
        let query = |request| Versions::CURRENT.request(Socks5RequestContent::Query(request));
        match self {
            Self::Ping => control(ControlRequest::Health),
            Self::BinaryInfo => control(ControlRequest::BinaryInfo),
            Self::SupportedRequestVersions => control(ControlRequest::SupportedRequestVersions),
            Self::OpenProxy => query(QueryRequest::OpenProxy),
            Self::ExitPolicy => query(QueryRequest::ExitPolicy),
        }
    }
}

impl Answer {
    /// An exit's own words are shown as JSON only, in which they cannot steer a terminal.
    pub fn text(&self) -> String {
        match self {
            Self::Ping { ping_ms, .. } => format!("answers in {ping_ms} ms"),
            Self::Query(QueryResponse::OpenProxy(true)) => "it allows connections to every public address".to_owned(),
            Self::Query(QueryResponse::OpenProxy(false)) => "it restricts connections by its exit-policy".to_owned(),
            Self::Query(QueryResponse::ExitPolicy { policy: Some(policy), .. }) => {
                policy.to_string().trim_end().to_owned()
            }
            Self::Query(answer) => format!("{:#}", json!(answer)),
            Self::Control(answer) => format!("{:#}", json!(answer)),
        }
    }
}
