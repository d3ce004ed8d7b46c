//! The operator's token. It opens the utility routes, and the figures that follow users' requests.

use axum::Extension;
use axum::extract::{Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use ed25519_dalek::SigningKey;
use nym_files::Secret;
use sha2::{Digest, Sha256};

use crate::health::doctor_token;
use crate::workers::Caller;

/// Hashes of the accepted headers. Comparing hashes takes a time that says nothing about a token.
#[derive(Clone, Copy)]
pub(super) struct Tokens([Option<[u8; 32]>; 2]);

impl Tokens {
    /// The token of `doctor` is accepted too.
    pub(super) fn new(configured: Option<&Secret>, identity: &SigningKey) -> Self {
        let hash = |token: &Secret| Sha256::digest(format!("Bearer {}", token.expose())).into();
        Self([configured.map(hash), Some(hash(&doctor_token(identity)))])
    }
}

/// Notes in the [`Caller`] whether a request has the token.
pub(super) async fn recognise(State(tokens): State<Tokens>, mut request: Request, next: Next) -> Response {
    let given = request.headers().get(header::AUTHORIZATION).map(|given| Sha256::digest(given).into());
    if let Some(caller) = request.extensions_mut().get_mut::<Caller>() {
        caller.has_token = given.is_some() && tokens.0.contains(&given);
    }
    next.run(request).await
}

pub(super) async fn require(Extension(caller): Extension<Caller>, request: Request, next: Next) -> Response {
    if !caller.has_token {
        let advice = "send the token of base.utility_routes_bearer: Authorization: Bearer TOKEN";
        return (StatusCode::UNAUTHORIZED, advice).into_response();
    }
    next.run(request).await
}
