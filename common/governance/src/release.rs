//! Whether code is that of the release which was installed with this program.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use serde::Serialize;

use crate::founding::Wasm;
use crate::{ContractKind, Governance, Result};

/// Code for a contract, beside the release's. Checksums are SHA-256 in hex.
#[derive(Debug, Serialize)]
pub struct Comparison {
    /// Its name, or its address if the network file does not name it.
    pub contract: String,
    /// `None` if the code does not exist yet.
    pub checksum: Option<String>,
    /// `None` if the network file does not name the contract, or its wasm file cannot be read.
    pub local_checksum: Option<String>,
    /// Both are known and equal.
    pub matches: bool,
}

/// A folder of wasm files. Each is read once, when a migration needs it.
#[derive(Debug)]
pub(crate) struct Release {
    folder: PathBuf,
    checksums: [OnceLock<Option<String>>; ContractKind::ALL.len()],
}

impl Governance {
    /// From now on, the text of a migration says whether its code is that in this folder.
    #[must_use]
    pub fn with_release(self, folder: PathBuf) -> Self {
        Self { release: Some(Arc::new(Release { folder, checksums: Default::default() })), ..self }
    }

    /// Compares the code that the chain stores under this ID with the release's for the contract at this address.
    pub async fn compare(&self, contract: &str, code_id: u64) -> Result<Comparison> {
        let code = self.stored_code(code_id).await?;
        Ok(self.compare_checksum(contract, code.as_ref().map(|code| code.data_hash.as_slice())))
    }

    /// The same for code with this SHA-256.
    pub fn compare_checksum(&self, contract: &str, checksum: Option<&[u8]>) -> Comparison {
        let kind = self.kind_of(contract);
        let checksum = checksum.map(hex::encode);
        let local_checksum = self.release.as_ref().zip(kind).and_then(|(release, kind)| release.checksum(kind));
        Comparison {
            contract: kind.map_or_else(|| contract.to_owned(), |kind| kind.to_string()),
            matches: checksum.is_some() && checksum == local_checksum,
            checksum,
            local_checksum,
        }
    }

    /// The verdict comes first, because lists cut the rest off. A program without a release gives none.
    pub(crate) fn code_in_words(&self, contract: &str, checksum: &[u8]) -> String {
        let hash = format!("SHA-256 {}", hex::encode(checksum));
        let Some(release) = &self.release else { return hash };
        let compared = self.compare_checksum(contract, Some(checksum));
        match self.kind_of(contract) {
            _ if compared.matches => format!("the same as in {}, {hash}", release.name()),
            Some(kind) if compared.local_checksum.is_none() => {
                format!("NOT COMPARED because {} cannot be read, {hash}", release.file(kind).display())
            }
            _ => format!("which DIFFERS from {}, {hash}", release.name()),
        }
    }
}

impl Release {
    /// A relative folder is whatever the working directory holds.
    fn name(&self) -> String {
        if self.folder.is_absolute() {
            concat!("the installed ", env!("CARGO_PKG_VERSION")).to_owned()
        } else {
            self.folder.display().to_string()
        }
    }

    fn file(&self, kind: ContractKind) -> PathBuf {
        self.folder.join(kind.contract().file)
    }

    fn checksum(&self, kind: ContractKind) -> Option<String> {
        let read = || Wasm::read(&self.file(kind)).ok().map(|wasm| hex::encode(wasm.checksum));
        self.checksums[kind as usize].get_or_init(read).clone()
    }
}
