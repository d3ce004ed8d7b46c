//! The typed client's question about epochs (`docs/protocol/epochs.md` §7).

use reqwest::Method;

use crate::{ClientError, NymApiClient};

/// Bytes of the longest sheet that is read: a node takes about 170.
const LONGEST_SHEET: usize = 16 << 20;

impl NymApiClient {
    /// What the API serves as the epoch sheet with a hash. The caller checks that it is.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn epoch_sheet(&self, epoch: u32, hash: &str) -> Result<Vec<u8>, ClientError> {
        let request = self.request(Method::GET, &format!("v1/epochs/{epoch}/sheets/{hash}"))?;
        Ok(self.send(request, LONGEST_SHEET).await?.1)
    }
}
