//! For programs that choose their gateway themselves, and then give it to `request_gateway`.

pub mod helpers {
    use nym_http_api_client::{ClientBuilder, Url};
    use nym_sdk::{ClientCoreError, UserAgent};
    use nym_topology::{RoutingNode, TopologyError};
    use nym_validator_client::nym_api::NymApiClientExt;

    /// The gateways that a nym-api lists with so many percent at least; only with `ignore_epoch_roles` those that can mix, too.
    /// All nodes of a localnet can, so it has none without that. Nothing is verified. Without an answer it goes on to the next
    /// nym-api, `retries` times or else three.
    ///
    /// # Errors
    /// [`ClientCoreError::ListOfNymApisIsEmpty`], [`ClientCoreError::NymApiQueryFailure`].
    pub async fn gateways_for_init(
        nym_apis: &[Url],
        user_agent: Option<UserAgent>,
        minimum_performance: u8,
        ignore_epoch_roles: bool,
        retries: Option<usize>,
    ) -> Result<Vec<RoutingNode>, ClientCoreError> {
        let builder = ClientBuilder::new_with_urls(nym_apis.to_vec()).map_err(|_| TopologyError::NoSource)?;
        let builder = user_agent.into_iter().fold(builder, ClientBuilder::with_user_agent);
        let nym_api = builder.with_retries(retries.unwrap_or(3)).build().map_err(TopologyError::Api)?;
        let mut nodes =
            nym_api.get_all_basic_entry_assigned_nodes_with_metadata().await.map_err(TopologyError::Api)?.nodes;
        nodes.retain(|node| node.performance.round_to_integer() >= minimum_performance);
        nodes.retain(|node| ignore_epoch_roles || !node.supported_roles.mixnode);
        Ok(nodes.iter().filter_map(|node| node.try_into().ok()).collect())
    }
}
