//! The root certificates against which a gateway's is checked.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rustls::crypto::ring;
use rustls::{ClientConfig, RootCertStore};

use crate::error::{GatewayClientError, GatewayResult};

static USES_BUNDLED: AtomicBool = AtomicBool::new(false);

/// From now on, this process checks `wss://` gateways against Mozilla's roots, which are compiled in, and ignores the system's and
/// `SSL_CERT_FILE`. For Android and other systems whose store cannot be read or is out of date.
///
/// HTTPS to a nym-api or the chain is not affected: it uses the compiled-in roots if the system has none.
pub fn use_bundled_tls_roots() {
    USES_BUNDLED.store(true, Ordering::Relaxed);
}

pub(super) fn client_config() -> GatewayResult<ClientConfig> {
    let failed = |reason: String| GatewayClientError::Connection { stage: "setting up TLS", reason };
    if !USES_BUNDLED.load(Ordering::Relaxed) {
        return Ok(nym_io::http::tls());
    }
    let versions =
        ClientConfig::builder_with_provider(Arc::new(ring::default_provider())).with_safe_default_protocol_versions();
    let roots = RootCertStore { roots: webpki_roots::TLS_SERVER_ROOTS.to_vec() };
    Ok(versions.map_err(|error| failed(error.to_string()))?.with_root_certificates(roots).with_no_client_auth())
}
