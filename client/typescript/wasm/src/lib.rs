//! One client for a browser: everything with keys or packets in it. Whatever waits is in `../src/worker`.
//!
//! A call is JSON followed by bytes, and so is its answer. Both lie in one buffer of ours, so no pointer is ever taken from
//! outside. Errors are sentences for the page.

mod client;
mod entries;
mod http;
mod socket;
mod stakes;
mod trace;
mod tunnel;
mod websocket;

use std::cell::RefCell;

use client::Client;
use nym_client_core::DebugConfig;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tunnel::Tunnel;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;
type Answer = Result<(Value, Vec<u8>)>;

thread_local! {
    static BUFFER: RefCell<Vec<u8>> = RefCell::default();
    static STATE: RefCell<State> = RefCell::default();
}

#[derive(Default)]
struct State {
    client: Option<Client>,
    tunnel: Option<Tunnel>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
enum Call {
    New(Box<New>),
    Client(client::Call),
    Entries(entries::Call),
    Tunnel(tunnel::Call),
    Http(http::Call),
    Websocket(websocket::Call),
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
enum New {
    /// Answers how often the network is to be read, in milliseconds.
    Client {
        config: Box<DebugConfig>,
        trace: bool,
    },
    Tunnel(tunnel::Options),
}

/// Where to write a call of so many bytes.
#[allow(unsafe_code, reason = "only the name is exported")]
#[unsafe(no_mangle)]
pub extern "C" fn room(length: usize) -> *mut u8 {
    BUFFER.set(vec![0; length]);
    BUFFER.with_borrow_mut(Vec::as_mut_ptr)
}

/// Does what was written. The answer begins with the lengths of its JSON and of its bytes.
#[allow(unsafe_code, reason = "only the name is exported")]
#[unsafe(no_mangle)]
pub extern "C" fn call(json_length: usize) -> *const u8 {
    let (json, bytes) = match STATE.with_borrow_mut(|state| state.answer(&BUFFER.take(), json_length)) {
        Ok((value, bytes)) => (json!({ "Ok": value }).to_string(), bytes),
        Err(error) => (json!({ "Err": error.to_string() }).to_string(), Vec::new()),
    };
    BUFFER.set([&json.len().to_le_bytes(), &bytes.len().to_le_bytes(), json.as_bytes(), &bytes].concat());
    BUFFER.with_borrow(Vec::as_ptr)
}

impl State {
    fn answer(&mut self, input: &[u8], json_length: usize) -> Answer {
        let (json, bytes) = input.split_at_checked(json_length).ok_or("the call is truncated")?;
        let call = serde_json::from_slice(json).map_err(|error| format!("a value is malformed: {error}"))?;
        match (call, &mut self.client, &mut self.tunnel) {
            (Call::New(new), client, tunnel) => match *new {
                New::Client { config, trace } => {
                    *client = Some(Client::new(*config, trace));
                    value(milliseconds(config.topology.topology_refresh_rate))
                }
                New::Tunnel(options) => {
                    *tunnel = Some(Tunnel::new(options)?);
                    value(())
                }
            },
            (Call::Http(call), ..) => http::answer(call, bytes),
            (Call::Websocket(call), ..) => websocket::answer(call, bytes),
            (Call::Client(call), Some(client), _) => client.answer(call, bytes),
            (Call::Entries(call), Some(client), _) => entries::answer(call, bytes, client),
            (Call::Tunnel(call), Some(client), Some(tunnel)) => tunnel.answer(call, bytes, client),
            (Call::Tunnel(tunnel::Call::Turn {}), ..) => value(()),
            _ => Err("there is no client yet".into()),
        }
    }
}

fn value(value: impl Serialize) -> Answer {
    Ok((serde_json::to_value(value)?, Vec::new()))
}

fn milliseconds(time: std::time::Duration) -> f64 {
    time.as_secs_f64() * 1000.0
}

/// Reads what a page has given, and names it if it is malformed.
fn parse<T: std::str::FromStr<Err: std::fmt::Display>>(what: &str, text: &str) -> Result<T> {
    Ok(text.parse().map_err(|error| format!("{what} '{text}' is malformed: {error}"))?)
}
