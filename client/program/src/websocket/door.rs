//! Who may connect. Whoever does reads all messages and writes in the client's name, and a browser lets every page that it
//! shows open a websocket to this machine.

use std::borrow::Cow;
use std::net::SocketAddr;
use std::path::Path;

use nym_files::{Secret, create_private, read_text, warn_if_others_can_read};
use subtle::ConstantTimeEq;
use tokio_tungstenite::tungstenite::handshake::server::Request;
use tokio_tungstenite::tungstenite::http::{StatusCode, header};

use super::owner::is_same_user;
use crate::config::Socket;
use crate::error::{Error, Result};
use crate::setup::base58;

/// Guesses are not limited, so a token has to stand them by its length.
const SHORTEST_TOKEN: usize = 16;
/// Whether the system says who owns a connection.
const TELLS_OWNERS: bool = cfg!(target_os = "linux");

pub struct Door {
    token: Option<Secret>,
    origins: Vec<String>,
}

impl Door {
    pub fn new(socket: &Socket) -> Result<Self> {
        if socket.token_file.is_none() && !socket.host.is_loopback() {
            return Err(Error::Usage(
                "other machines could read this client's messages: give --token-file, or --host 127.0.0.1",
            ));
        }
        if socket.token_file.is_none() && !TELLS_OWNERS {
            tracing::warn!("every user of this machine can read and send as this client: give --token-file");
        }
        Ok(Self {
            token: socket.token_file.as_deref().map(token).transpose()?,
            origins: socket.allowed_origins.clone(),
        })
    }

    /// Whether a connection needs no token, because it is this user's own.
    pub async fn is_own(&self, local: SocketAddr, peer: SocketAddr) -> bool {
        let owned = async || tokio::task::spawn_blocking(move || is_same_user(local, peer)).await.unwrap_or(false);
        self.token.is_none() && (!TELLS_OWNERS || owned().await)
    }

    /// For a request that has come in at `local`, on a connection that may be the user's own.
    pub fn check(&self, request: &Request, local: SocketAddr, is_own: bool) -> Result<(), (StatusCode, &'static str)> {
        if let Some(origin) = request.headers().get(header::ORIGIN) {
            // Libraries outside browsers name the server itself. No page has that origin, since none is served here. The header
            // `Host` would not do instead: a page can let its own name lead to this machine.
            let own = [format!("http://{local}"), format!("http://localhost:{}", local.port())];
            if !self.origins.iter().chain(&own).any(|allowed| origin == allowed.trim_end_matches('/')) {
                return Err((StatusCode::FORBIDDEN, "a web page needs --allow-origin"));
            }
        }
        let Some(token) = &self.token else {
            return is_own
                .then_some(())
                .ok_or((StatusCode::FORBIDDEN, "another user of this machine needs --token-file"));
        };
        let bearer =
            request.headers().get(header::AUTHORIZATION).and_then(|value| value.to_str().ok()?.strip_prefix("Bearer "));
        let shown = bearer.map(Cow::from).or_else(|| parameter(request, "token")).unwrap_or_default();
        let is_right = bool::from(shown.as_bytes().ct_eq(token.expose().as_bytes()));
        is_right
            .then_some(())
            .ok_or((StatusCode::UNAUTHORIZED, "send the token as `Authorization: Bearer …` or `?token=…`"))
    }
}

/// A value in the query of a request's URL.
pub fn parameter<'r>(request: &'r Request, name: &str) -> Option<Cow<'r, str>> {
    url::form_urlencoded::parse(request.uri().query()?.as_bytes()).find(|(key, _)| key == name).map(|(_, value)| value)
}

fn token(file: &Path) -> Result<Secret> {
    let Some(text) = read_text(file, nym_files::Kind::Key)? else {
        let token = Secret::new(base58(&rand::random()));
        create_private(file, token.expose().as_bytes())?;
        return Ok(token);
    };
    warn_if_others_can_read(file);
    let token = Some(text.trim_ascii()).filter(|token| token.len() >= SHORTEST_TOKEN);
    let reason = format!("a token needs at least {SHORTEST_TOKEN} characters; remove the file to get a random one");
    token.map(Secret::new).ok_or_else(|| Error::value(file.display().to_string(), reason))
}
