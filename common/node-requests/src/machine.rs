//! What a node says of the machine that it runs on (5.1).

use serde::{Deserialize, Serialize};

/// `/load`
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct NodeLoad {
    /// The highest of the others.
    pub total: LoadLevel,
    /// Of processors.
    pub machine: LoadLevel,
    /// Of the connection.
    pub network: LoadLevel,
}

/// How much of what there is is used.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum LoadLevel {
    /// Nobody has measured it.
    #[default]
    Unknown,
    /// Up to a tenth.
    Negligible,
    /// Up to 0.3.
    Low,
    /// Up to 0.6.
    Medium,
    /// Up to 0.8.
    High,
    /// Up to 0.95.
    VeryHigh,
    /// More.
    AtCapacity,
}

impl LoadLevel {
    /// The level of a share, 1 for all of it.
    pub fn of(share: f64) -> Self {
        let steps =
            [(0.1, Self::Negligible), (0.3, Self::Low), (0.6, Self::Medium), (0.8, Self::High), (0.95, Self::VeryHigh)];
        steps.into_iter().find(|(most, _)| share <= *most).map_or(Self::AtCapacity, |(_, level)| level)
    }
}

/// `/system-info`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct SystemInfo {
    /// Its distribution.
    pub system_name: Option<String>,
    /// Its kernel's release.
    pub kernel_version: Option<String>,
    /// The distribution's release.
    pub os_version: Option<String>,
    /// For instance `x86_64`.
    pub cpu_arch: Option<String>,
    /// What it is made of, if the operator says so.
    pub hardware: Option<Hardware>,
}

/// What a machine is made of.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Hardware {
    /// Every processor that the system counts.
    pub cpu: Vec<Cpu>,
    /// Bytes.
    pub total_memory: u64,
    /// What it has for cryptography, if the operator says so.
    pub crypto: Option<CryptoHardware>,
}

/// A processor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Cpu {
    /// The system's name for it.
    pub name: String,
    /// MHz.
    pub frequency: u64,
    /// Who made it.
    pub vendor_id: String,
    /// What it is sold as.
    pub brand: String,
}

/// What a processor has for cryptography.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[allow(missing_docs, clippy::struct_excessive_bools, reason = "the names of the processor's own features")]
pub struct CryptoHardware {
    pub aesni: bool,
    pub avx2: bool,
    pub smt_logical_processor_count: Vec<u32>,
    pub osxsave: bool,
    pub sgx: bool,
    pub xsave: bool,
}

#[cfg(test)]
mod tests {
    use super::LoadLevel;

    #[test]
    fn loads_have_the_published_levels() {
        let levels = [0.0, 0.1, 0.2, 0.5, 0.7, 0.9, 0.96, 7.0].map(LoadLevel::of);
        assert!(levels.is_sorted());
        assert_eq!(levels[0], levels[1]);
        assert_eq!((levels[6], levels[7]), (LoadLevel::AtCapacity, LoadLevel::AtCapacity));
    }
}
