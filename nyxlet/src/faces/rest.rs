//! REST: from a route to a question, from an answer to a page (`docs/protocol/faces.md`, 2 and 3).

use std::collections::HashSet;

use http::header::CONTENT_TYPE;
use http::request::Parts;
use http::{HeaderValue, Method as Verb, Response};
use percent_encoding::percent_decode_str;
use prost_reflect::DynamicMessage;
use prost_reflect::prost::Message as _;

use crate::faces::json::{read, write};
use crate::faces::table::{METHODS, Method};
use crate::faces::{Answer, Code, HEIGHT, Question, Status, wanted_height};

/// A request that has found its route.
pub struct Call {
    /// What the chain is to be asked.
    pub question: Question,
    method: &'static Method,
}

impl Call {
    /// Reads a request.
    ///
    /// # Errors
    /// There is no such route, or a parameter, the body or the height is not of its type.
    pub fn read(head: &Parts, body: &[u8]) -> Result<Self, Status> {
        let verb = if head.method == Verb::HEAD { "GET" } else { head.method.as_str() };
        let line = format!("{verb} {}", head.uri.path());
        let found = METHODS.iter().find_map(|method| Some((method, captures(&method.route, &line)?)));
        let (method, captures) = found.ok_or_else(|| Code::Unimplemented.because("Not Implemented"))?;
        let request = match verb {
            "POST" => read::body(&method.request, body),
            _ => parameters(method, &captures, head.uri.query().unwrap_or_default()),
        };
        let request = request.map_err(|reason| Code::InvalidArgument.because(reason))?.encode_to_vec().into();
        Ok(Self { question: Question { path: &method.path, request, height: wanted_height(&head.headers)? }, method })
    }

    /// The page of the chain's answer.
    ///
    /// # Errors
    /// The answer is not of the method's type, or too large.
    pub fn respond(&self, answer: Answer) -> Result<Response<Vec<u8>>, Status> {
        let mut response = page(write::page(&self.method.response, answer.response)?);
        response.headers_mut().insert(HEIGHT, answer.height.into());
        response.headers_mut().insert("grpc-metadata-x-cosmos-block-height", answer.height.into());
        Ok(response)
    }
}

/// The page of an error.
pub fn refusal(status: &Status) -> Response<Vec<u8>> {
    let (code, message) = (status.code as i32, serde_json::Value::from(status.message.as_str()));
    let mut response = page(format!(r#"{{"code":{code},"message":{message},"details":[]}}"#).into_bytes());
    *response.status_mut() = status.code.http();
    response
}

/// Whether a path has the form of a module's route, with a version among its segments. Wallets try those of many
/// chains, and take [`Code::Unimplemented`] for "not here".
pub(crate) fn is_route(path: &str) -> bool {
    let is_version = |segment: &str| matches!(segment.as_bytes(), [b'v', b'0'..=b'9', ..]);
    path.starts_with("/cosmos/") || path.split('/').skip(2).any(is_version)
}

fn page(json: Vec<u8>) -> Response<Vec<u8>> {
    let mut response = Response::new(json);
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

/// Names and texts of what stands in the braces of a route, if the line fits it.
fn captures<'a>(mut route: &'a str, mut line: &'a str) -> Option<Vec<(&'a str, &'a str)>> {
    let mut captures = Vec::new();
    while let Some((literal, rest)) = route.split_once('{') {
        line = line.strip_prefix(literal)?;
        let (name, rest) = rest.split_once('}')?;
        let (name, length) = match name.strip_suffix("=**") {
            Some(name) => (name, line.len()),
            None => (name, line.find('/').unwrap_or(line.len())),
        };
        captures.push((name, &line[..length]));
        (route, line) = (rest, &line[length..]);
    }
    (route == line).then_some(captures)
}

fn parameters(method: &Method, captures: &[(&str, &str)], query: &str) -> Result<DynamicMessage, String> {
    let mut request = DynamicMessage::new(method.request.clone());
    let mut seen = HashSet::new();
    for (name, text) in form_urlencoded::parse(query.as_bytes()) {
        if seen.insert(name.clone()) || read::is_list(&method.request, &name) {
            read::parameter(&mut request, &name, &text)?;
        }
    }
    // Last, so that the query cannot put another address in the place of the path's.
    for (name, text) in captures {
        read::parameter(&mut request, name, &percent_decode_str(text).decode_utf8_lossy())?;
    }
    Ok(request)
}
