//! What holds for any input, beside that nothing panics. The fuzzer and `tests/services/fuzz.rs` both run this.

use nyxlet::faces::grpc::{self, Frames};
use nyxlet::faces::rest::{self, Call};
use nyxlet::faces::{Answer, methods, reflection};
use serde_json::value::RawValue;

use super::{Query, Request};

/// Path and route of a method.
pub fn method(choice: u8) -> (&'static str, &'static str) {
    methods().nth(usize::from(choice) % methods().count()).expect("it is counted")
}

/// The text is the body of a POST; of a GET it fills the route's braces, and from its `?` on the query. What is not
/// taken is refused in JSON as the client's fault.
pub fn rest_request(choice: u8, text: &str) -> Option<Call> {
    let (verb, route) = method(choice).1.split_once(' ').expect("every method has a route");
    let (filling, query) = if verb == "GET" { text.split_once('?').unwrap_or((text, "")) } else { ("", "") };
    let path = route.split(['{', '}']).step_by(2).collect::<Vec<_>>().join(filling);
    let (head, ()) = Request::builder().method(verb).uri(format!("{path}?{query}")).body(()).ok()?.into_parts();
    let call = Call::read(&head, text.as_bytes()).inspect_err(|status| {
        let page = rest::refusal(status);
        assert!([400, 501].contains(&page.status().as_u16()), "{status}");
        assert_json(page.body());
    });
    call.ok()
}

/// Whatever a chain answers, a page is JSON.
pub fn rest_answer(choice: u8, bytes: &[u8]) {
    let call = rest_request(choice, "1000").or_else(|| rest_request(choice, "{}")).expect("every route takes one");
    if let Ok(page) = call.respond(Answer { response: bytes.to_vec().into(), height: 1 }) {
        assert_json(page.body());
    }
}

/// The messages of a body are its bytes, in whatever pieces it arrives.
pub fn grpc_body(piece: u8, body: &[u8]) {
    let read = |piece: usize| {
        let (mut frames, mut messages) = (Frames::new(1_000), Vec::new());
        for chunk in body.chunks(piece) {
            frames.push(chunk);
            messages.extend(std::iter::from_fn(|| frames.take().ok()?));
        }
        messages
    };
    let messages = read(usize::from(piece) + 1);
    assert_eq!(messages, read(usize::MAX));
    let framed: Vec<u8> = messages.iter().flat_map(|message| grpc::frame(message).expect("it is small")).collect();
    assert!(body.starts_with(&framed));
    for message in messages {
        grpc::trailers(reflection::answer(message).err().as_ref());
    }
}

/// The first line is a query, the rest the value of its tags. Saying it twice asks for nothing more.
pub fn event_query(text: &str) {
    let (text, value) = text.split_once('\n').unwrap_or((text, ""));
    let Ok(query) = Query::parse(text) else { return };
    let events = text.split([' ', '=', '<', '>']).map(|tag| (tag, value));
    assert!(!query.matches(events.clone().take(0)));
    if text.len() < 250 {
        let twice = Query::parse(&format!("{text} AND {text}")).expect("queries can be joined");
        assert_eq!(query.matches(events.clone()), twice.matches(events));
    }
}

fn assert_json(page: &[u8]) {
    assert!(serde_json::from_slice::<&RawValue>(page).is_ok(), "{}", String::from_utf8_lossy(page));
}
