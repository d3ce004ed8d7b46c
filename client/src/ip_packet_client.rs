//! Finding packet routers and reading their messages, for programs that do without [`crate::ipr_wrapper::IpMixStream`].

pub mod discovery;

pub use listener::{MixnetMessageOutcome, handle_ipr_response};
pub use nym_ip_packet_requests::v9 as current;

/// Single messages of a router.
pub mod listener {
    use nym_ip_packet_requests::response_helpers;
    pub use nym_ip_packet_requests::response_helpers::MixnetMessageOutcome;

    use crate::{Error, Result};

    /// What a message without its frame means; nothing for notices and what cannot be read.
    ///
    /// # Errors
    /// It is not of the [`current`](super::current) version.
    pub fn handle_ipr_response(message: &[u8]) -> Result<Option<MixnetMessageOutcome>> {
        response_helpers::check_ipr_message_version(message, super::current::VERSION)
            .map_err(|error| Error::IPRMessageVersionCheckFailed(error.to_string()))?;
        Ok(response_helpers::handle_ipr_response(message))
    }
}
