//! Parses HTTP/1.1 responses (RFC 9112). Bodies stay in the worker, which also limits the input's length.

use httparse::{EMPTY_HEADER, Error, Header, Response, Status};
use serde::Deserialize;
use serde_json::json;

use crate::{Answer, value};

const MOST_HEADERS: usize = 8192;
const NOT_HTTP: &str = "the server does not answer in HTTP/1.1";
const MALFORMED_HEADER: &str = "the server sent a malformed header";
const MALFORMED_CHUNK: &str = "the server sent a malformed chunk";

/// Each parses the start of the bytes. It returns the length that it consumed with the result, or null if it needs more.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Call {
    /// The status line and the headers.
    Head {},
    /// The line before a chunk.
    ChunkSize {},
    /// The line break after a chunk.
    ChunkEnd {},
    /// The headers after the last chunk, which are discarded.
    Trailers {},
}

pub fn answer(call: Call, bytes: &[u8]) -> Answer {
    match call {
        Call::Head {} => head(bytes),
        Call::ChunkSize {} => chunk_size(bytes),
        Call::ChunkEnd {} => skip_headers(bytes, 0, MALFORMED_CHUNK),
        Call::Trailers {} => skip_headers(bytes, MOST_HEADERS, MALFORMED_HEADER),
    }
}

fn head(bytes: &[u8]) -> Answer {
    let mut headers = vec![EMPTY_HEADER; MOST_HEADERS];
    let mut response = Response::new(&mut headers);
    let length = match response.parse(bytes) {
        Ok(Status::Partial) => return value(()),
        Ok(Status::Complete(length)) if matches!(response.code, Some(100..600)) => length,
        Ok(_) | Err(Error::Version | Error::Status) => return Err(NOT_HTTP.into()),
        Err(error) => return Err(format!("{MALFORMED_HEADER}: {error}").into()),
    };
    let latin1 = |header: &Header| String::from_iter(header.value.iter().copied().map(char::from));
    let fields = Vec::from_iter(response.headers.iter().map(|header| (header.name, latin1(header))));
    let Response { version, code, reason, .. } = response;
    value((length, json!({"minorVersion": version, "status": code, "statusText": reason, "fields": fields})))
}

fn chunk_size(bytes: &[u8]) -> Answer {
    let Some(end) = bytes.iter().position(|byte| *byte == b'\n') else { return value(()) };
    // Browsers accept a bare line feed here, and httparse does not.
    let line = [bytes[..end].trim_ascii_end(), b"\r\n"].concat();
    match httparse::parse_chunk_size(&line) {
        // A line without digits must not pass for the last chunk.
        Ok(Status::Complete((_, size))) if line[0].is_ascii_hexdigit() => value((end + 1, size)),
        _ => Err(MALFORMED_CHUNK.into()),
    }
}

fn skip_headers(bytes: &[u8], most: usize, error: &'static str) -> Answer {
    match httparse::parse_headers(bytes, &mut vec![EMPTY_HEADER; most]).map_err(|_| error)? {
        Status::Complete((length, _)) => value((length, ())),
        Status::Partial => value(()),
    }
}
