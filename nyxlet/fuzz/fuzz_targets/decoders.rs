//! `cargo +nightly fuzz run decoders`: the first byte chooses the decoder, the second a method, the rest is the input.
#![no_main]
#![allow(dead_code, reason = "of nyxlet's files only the query language is used")]

// As files, since the crate would bring a whole wasm engine to be instrumented.
#[path = "../../src/clock.rs"]
mod clock;
#[path = "../../src/index/number.rs"]
mod number;
#[path = "../../src/index/query.rs"]
mod query;

mod properties;

use http::Request;
use query::Query;

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    let [decoder, method, bytes @ ..] = input else { return };
    let text = String::from_utf8_lossy(bytes);
    match decoder % 4 {
        0 => _ = properties::rest_request(*method, &text),
        1 => properties::rest_answer(*method, bytes),
        2 => properties::grpc_body(*method, bytes),
        _ => properties::event_query(&text),
    }
});
