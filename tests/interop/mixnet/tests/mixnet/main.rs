//! `nym-sdk`, `nym-api-requests`, `nym-node-requests`, `nym-ip-packet-client` and
//! `@nymproject/nym-client-wasm-node`, unmodified, on a mixnet of ours.

mod applications;
mod conversations;
mod explorers;
mod nodes;
mod nym_api;
mod scores;
mod tickets;

use anyhow::{Context, Result};
use interop_quorum::LocalnetProgram;

#[tokio::test(flavor = "multi_thread")]
async fn published_clients_live_on_our_mixnet() -> Result<()> {
    let network = LocalnetProgram::measured()?;
    scores::are_read(&network).await.context("scores")?;
    scores::are_submitted(&network).await.context("a monitor from outside")?;
    drop(network);

    let network = LocalnetProgram::start()?;
    nym_api::answers_are_read(&network).await.context("routes of nym-api")?;
    explorers::answers_are_read(&network).await.context("routes for explorers")?;
    nodes::answers_are_read(&network).await.context("routes of nodes")?;
    conversations::between_published_clients_and_ours(&network).await.context("conversations")?;
    tickets::are_bought_and_spent(&network).await.context("tickets")?;
    tickets::move_to_our_sdk_with_their_client(&network).await.context("a change of the SDK")?;
    applications::streams_are_echoed(&network).await.context("streams")?;
    applications::exits_are_found(&network).await.context("the list of exits")?;
    applications::a_page_comes_by_socks(&network).await.context("SOCKS5")?;
    applications::a_datagram_is_answered(&network).await.context("IP packets")
}

/// The tests of our SDK expect the same lines of the same programs.
#[test]
fn published_keys_settings_and_routes_are_as_ours() -> Result<()> {
    for (program, expected) in [
        (env!("CARGO_BIN_EXE_keys_and_routes"), include_str!("../../../../../client/tests/mixnet/keys_and_routes.txt")),
        (
            env!("CARGO_BIN_EXE_settings_and_stores"),
            include_str!("../../../../../client/tests/mixnet/settings_and_stores.txt"),
        ),
    ] {
        let output = std::process::Command::new(program).output()?;
        assert_eq!(String::from_utf8(output.stdout)?, expected, "{}", String::from_utf8_lossy(&output.stderr));
    }
    Ok(())
}
