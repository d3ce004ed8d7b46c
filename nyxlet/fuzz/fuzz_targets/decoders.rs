//! `cargo +nightly fuzz run decoders`: the first byte chooses the decoder, the second a method, the rest is the input.
#![no_main]

mod properties;

use http::Request;
use nyxlet::index::query::Query;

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
