//! What a program says of its build. Builds record no time, commit or compiler, so that they can be repeated: these are "unknown".

use std::fmt;

use serde::{Deserialize, Serialize};

/// As [`bin_info!`](crate::bin_info) makes it.
pub type BinaryBuildInformation = BuildInformation<&'static str>;
/// As it is sent and read.
pub type BinaryBuildInformationOwned = BuildInformation<String>;

/// A program and its version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "utoipa", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "schemars", schemars(bound = "T: schemars::JsonSchema + Serialize + From<&'static str>"))]
#[allow(missing_docs, reason = "the names say what")]
#[serde(bound(deserialize = "T: Deserialize<'de> + From<&'static str>"))]
pub struct BuildInformation<T> {
    #[cfg_attr(feature = "utoipa", schema(value_type = String))]
    pub binary_name: T,
    #[cfg_attr(feature = "utoipa", schema(value_type = String))]
    pub build_timestamp: T,
    #[cfg_attr(feature = "utoipa", schema(value_type = String))]
    pub build_version: T,
    #[cfg_attr(feature = "utoipa", schema(value_type = String))]
    pub commit_sha: T,
    #[cfg_attr(feature = "utoipa", schema(value_type = String))]
    pub commit_timestamp: T,
    #[cfg_attr(feature = "utoipa", schema(value_type = String))]
    pub commit_branch: T,
    #[cfg_attr(feature = "utoipa", schema(value_type = String))]
    pub rustc_version: T,
    #[cfg_attr(feature = "utoipa", schema(value_type = String))]
    pub rustc_channel: T,
    #[cfg_attr(feature = "utoipa", schema(value_type = String))]
    pub cargo_profile: T,
    #[serde(default = "unknown::<T>")]
    #[cfg_attr(feature = "utoipa", schema(value_type = String))]
    pub cargo_triple: T,
}

/// Older programs do not say it.
fn unknown<T: From<&'static str>>() -> T {
    "unknown".into()
}

/// The [`BinaryBuildInformation`] of the package that calls it.
#[macro_export]
macro_rules! bin_info {
    () => {
        $crate::build_information::BinaryBuildInformation::new(env!("CARGO_PKG_NAME"), env!("CARGO_PKG_VERSION"))
    };
}

/// Its [`BinaryBuildInformationOwned`].
#[macro_export]
macro_rules! bin_info_owned {
    () => {
        $crate::bin_info!().to_owned()
    };
}

impl BinaryBuildInformation {
    /// Of this program in this version.
    pub const fn new(binary_name: &'static str, build_version: &'static str) -> Self {
        Self {
            binary_name,
            build_timestamp: "unknown",
            build_version,
            commit_sha: "unknown",
            commit_timestamp: "unknown",
            commit_branch: "unknown",
            rustc_version: "unknown",
            rustc_channel: "unknown",
            cargo_profile: "unknown",
            cargo_triple: "unknown",
        }
    }

    /// With texts of its own.
    pub fn to_owned(&self) -> BinaryBuildInformationOwned {
        BuildInformation {
            binary_name: self.binary_name.into(),
            build_timestamp: self.build_timestamp.into(),
            build_version: self.build_version.into(),
            commit_sha: self.commit_sha.into(),
            commit_timestamp: self.commit_timestamp.into(),
            commit_branch: self.commit_branch.into(),
            rustc_version: self.rustc_version.into(),
            rustc_channel: self.rustc_channel.into(),
            cargo_profile: self.cargo_profile.into(),
            cargo_triple: self.cargo_triple.into(),
        }
    }

    /// For people.
    pub fn pretty_print(&self) -> String {
        self.to_string()
    }
}

impl<T: fmt::Display> fmt::Display for BuildInformation<T> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} {}", self.binary_name, self.build_version)
    }
}
