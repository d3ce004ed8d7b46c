//! An HTTP proxy that can refuse requests and change answers.

use std::sync::Arc;

use axum::body::Bytes;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use tokio::net::TcpListener;
use url::Url;

/// A request on its way, whose body may be changed.
pub struct Passing {
    pub path: String,
    pub agent: String,
    pub body: Vec<u8>,
    /// If set, this is the answer and the request is not forwarded.
    pub answer: Option<String>,
}

/// Forwards the requests that `allow` accepts, answers 404 to the others, and lets `change` alter each answer.
pub async fn proxy(
    to: Url,
    allow: impl Fn(&mut Passing) -> bool + Send + Sync + 'static,
    change: impl Fn(&str, Bytes) -> Bytes + Send + Sync + 'static,
) -> Url {
    let (hooks, http) = (Arc::new((allow, change)), reqwest::Client::new());
    let forward = move |method: Method, uri: Uri, headers: HeaderMap, body: Bytes| async move {
        let agent = headers.get("user-agent").map(|agent| agent.to_str().unwrap().to_owned()).unwrap_or_default();
        let mut request = Passing { path: uri.path().to_owned(), agent, body: body.into(), answer: None };
        if !hooks.0(&mut request) {
            return Err(StatusCode::NOT_FOUND);
        }
        if let Some(answer) = request.answer {
            return Ok((StatusCode::OK, answer.into()));
        }
        let onward =
            http.request(method, to.join(&uri.to_string()).unwrap()).header("content-type", "application/json");
        let answer = onward.body(request.body).send().await.map_err(|_| StatusCode::BAD_GATEWAY)?;
        let status = answer.status();
        Ok((status, hooks.1(&request.path, answer.bytes().await.map_err(|_| StatusCode::BAD_GATEWAY)?)))
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap()).parse().unwrap();
    tokio::spawn(async { axum::serve(listener, axum::Router::new().fallback(forward)).await });
    url
}
