//! The programs are not ours, so they are not here: `check` puts them into `examples/` for as long as it runs.

use nym_bin_common::build_information::BinaryBuildInformationOwned;
use nym_topology::SkimmedNodeV1;

/// No published program has the SDK's types in an HTTP interface of its own, so this stands for one that does.
#[derive(schemars::JsonSchema, utoipa::ToSchema)]
pub struct Status {
    pub build: BinaryBuildInformationOwned,
    pub nodes: Vec<SkimmedNodeV1>,
}
