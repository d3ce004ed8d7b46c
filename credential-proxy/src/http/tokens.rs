//! Who is calling: a backend with the operator's token, or an account that has signed its request.

use axum::body::Bytes;
use axum::extract::{Path, Request, State};
use axum::http::{HeaderMap, header};
use axum::middleware::Next;
use axum::response::Response;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD as BASE64, Engine};
use nym_ticketbooks::request_digest;
use nyxd_client::{PublicKey, machine_time, verify_signature};
use serde::Deserialize;
use sha2::{Digest, Sha256};

use super::Shared;
use crate::error::{Error, Result};
use crate::messages::base58;
use crate::service::Proxy;

/// Seconds by which a token's time may differ from the proxy's. Repeating a bound one changes nothing, so clocks get more room.
const BOUND_AGE: u64 = 600;
const UNBOUND_AGE: u64 = 30;

#[derive(Deserialize)]
struct Claims {
    iat: i64,
    pubkey: String,
    request: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct Named {
    pub(super) account: String,
}

pub(super) fn is_backend(proxy: &Proxy, headers: &HeaderMap) -> bool {
    // Hashes, so that the time of the comparison says nothing about the token.
    let tokens = proxy.config.http_auth_token.as_ref().zip(bearer(headers));
    tokens.is_some_and(|(own, given)| Sha256::digest(own.expose()) == Sha256::digest(given))
}

pub(super) async fn of_backend(State(proxy): Shared, request: Request, next: Next) -> Result<Response> {
    if !is_backend(&proxy, request.headers()) {
        return Err(Error::refused(401, "this route needs the operator's bearer token"));
    }
    Ok(next.run(request).await)
}

pub(super) async fn of_account(
    State(proxy): Shared,
    Path(named): Path<Named>,
    request: Request,
    next: Next,
) -> Result<Response> {
    let claims = bearer(request.headers()).and_then(|token| signed_by(token, &named.account, proxy.chain.prefix()));
    let claims = claims.ok_or_else(|| Error::refused(401, "this route needs a token that the account has signed"))?;
    let url = format!("{}{}", proxy.url, request.uri().path_and_query().map_or("", |path| path.as_str()));
    let body = request.extensions().get::<Bytes>().map_or(&[][..], Bytes::as_ref);
    let age = match claims.request {
        Some(digest) if digest == request_digest(request.method().as_str(), &url, body) => BOUND_AGE,
        None if proxy.config.accept_unbound_tokens => UNBOUND_AGE,
        _ => {
            return Err(Error::refused(
                401,
                format_args!("the request is not signed for this proxy: use the URL {}", proxy.url),
            ));
        }
    };
    if claims.iat.abs_diff(machine_time()) > age {
        return Err(Error::refused(401, "the token's time differs from the proxy's: check the clock"));
    }
    Ok(next.run(request).await)
}

fn bearer(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then_some(token.trim())
}

/// The header is not read: there is one algorithm.
fn signed_by(token: &str, account: &str, prefix: &str) -> Option<Claims> {
    let (signed, signature) = token.rsplit_once('.')?;
    let claims: Claims = serde_json::from_slice(&BASE64.decode(signed.split_once('.')?.1).ok()?).ok()?;
    let key = PublicKey::from(cosmrs::tendermint::PublicKey::from_raw_secp256k1(&base58(&claims.pubkey)?)?);
    let is_own = key.account_id(prefix).ok()?.as_ref() == account;
    (is_own && verify_signature(&key, signed.as_bytes(), &BASE64.decode(signature).ok()?).ok()?).then_some(claims)
}
