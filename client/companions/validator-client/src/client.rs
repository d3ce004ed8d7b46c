//! The client that older programs have.

use std::time::Duration;

use nym_api_requests::directory::RewardedSet;
use nym_http_api_client::{Client, Url};

use crate::models::{NymNodeDescriptionV1, NymNodeDescriptionV2};
pub use crate::nym_api::NymApiClientExt;
use crate::nym_nodes::SkimmedNodesWithMetadata;
use crate::{UserAgent, ValidatorClientError};

/// A [`Client`] whose questions need no trait in scope. Making one panics as [`Client::new`] does.
#[derive(Clone, Debug)]
pub struct NymApiClient {
    /// That client.
    pub nym_api: Client,
}

macro_rules! questions {
    ($($name:ident: $answer:ty,)+) => {$(
        #[doc = concat!("As [`NymApiClientExt::", stringify!($name), "`].")]
        pub async fn $name(&self) -> Result<$answer, ValidatorClientError> {
            self.nym_api.$name().await
        }
    )+};
}

impl NymApiClient {
    /// With so much time for each answer.
    pub fn new_with_timeout(url: Url, timeout: Duration) -> Self {
        Self { nym_api: Client::new(url, Some(timeout)) }
    }

    /// One that tells who it is; that has to fit into a header.
    pub fn new_with_user_agent(url: Url, user_agent: impl Into<UserAgent>) -> Self {
        let built = Client::builder(url).and_then(|builder| builder.with_user_agent(user_agent.into()).build());
        Self { nym_api: built.expect("the user agent is a header, and TLS can be set up") }
    }

    /// Who is asked.
    pub fn api_url(&self) -> &Url {
        self.nym_api.current_url()
    }

    /// Asks another from now on.
    pub fn change_nym_api(&mut self, url: Url) {
        self.nym_api.change_base_urls(vec![url]);
    }

    questions! {
        get_current_rewarded_set: RewardedSet,
        get_all_basic_nodes_with_metadata: SkimmedNodesWithMetadata,
        get_all_basic_active_mixing_assigned_nodes_with_metadata: SkimmedNodesWithMetadata,
        get_all_basic_entry_assigned_nodes_with_metadata: SkimmedNodesWithMetadata,
        get_all_described_nodes: Vec<NymNodeDescriptionV1>,
        get_all_described_nodes_v2: Vec<NymNodeDescriptionV2>,
    }
}
