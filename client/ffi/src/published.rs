//! The functions of `include/nym_cpp_ffi.h`: those of the published library (`docs/protocol/clients-and-exit.md` 7).

use std::ffi::{CStr, c_char, c_int};

use nym_sdk::mixnet::{AnonymousSenderTag, IncludedSurbs};
use parking_lot::Mutex;

use crate::boundary::{null, run, status, text};
use crate::client::{CLIENTS, Client};
use crate::error::{Error, Result};
use crate::options::Options;

const NOT_CONNECTED: c_int = -1;
const NO_ADDRESS: c_int = -3;
const NOT_SENT: c_int = -4;
const NOT_ANSWERED: c_int = -5;
const NOT_RECEIVED: c_int = -6;
const NULL_RECIPIENT: c_int = -7;
const NULL_MESSAGE: c_int = -8;

static THE_CLIENT: Mutex<Option<u64>> = Mutex::new(None);

#[repr(C)]
struct ReceivedMessage {
    message: *const u8,
    size: usize,
    sender_tag: *const c_char,
}

#[unsafe(no_mangle)]
extern "C" fn init_logging() {
    crate::calls::nym_start_log();
}

#[unsafe(no_mangle)]
extern "C" fn init_ephemeral() -> c_int {
    code(NOT_CONNECTED, || {
        let mut client = THE_CLIENT.lock();
        if client.is_some() {
            return Err(Error::Failed("a client already exists: use nym_client_connect to create more".to_owned()));
        }
        *client = Some(run(Client::connect(Options::default()))?);
        Ok(())
    })
}

#[unsafe(no_mangle)]
extern "C" fn get_self_address(callback: Option<extern "C" fn(*const c_char)>) -> c_int {
    code(NO_ADDRESS, || {
        let callback = callback.ok_or_else(|| null("callback"))?;
        let address = run(CLIENTS.with(the_client()?, Client::address))? + "\0";
        callback(address.as_ptr().cast());
        Ok(())
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn send_message(recipient: *const c_char, message: *const c_char) -> c_int {
    let send = |recipient, message| {
        run(CLIENTS.with(the_client()?, move |client| client.send(recipient, message, IncludedSurbs::default())))
    };
    unsafe { with_strings(NOT_SENT, recipient, message, send) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn reply(sender_tag: *const c_char, message: *const c_char) -> c_int {
    let send = |tag: String, message| {
        let tag =
            AnonymousSenderTag::try_from_base58_string(tag).map_err(|error| Error::argument("sender_tag", error))?;
        run(CLIENTS.with(the_client()?, move |client| client.reply(tag, message)))
    };
    unsafe { with_strings(NOT_ANSWERED, sender_tag, message, send) }
}

#[unsafe(no_mangle)]
extern "C" fn listen_for_incoming(callback: Option<extern "C" fn(ReceivedMessage)>) -> c_int {
    code(NOT_RECEIVED, || {
        let callback = callback.ok_or_else(|| null("callback"))?;
        let (mut message, tag) = run(CLIENTS.with(the_client()?, Client::receive))?.into_inner();
        let (size, tag) = (message.len(), tag.map(AnonymousSenderTag::to_base58_string).unwrap_or_default() + "\0");
        message.push(0);
        callback(ReceivedMessage { message: message.as_ptr(), size, sender_tag: tag.as_ptr().cast() });
        Ok(())
    })
}

fn the_client() -> Result<u64> {
    THE_CLIENT.lock().ok_or_else(|| Error::Failed("there is no client: call init_ephemeral first".to_owned()))
}

/// Programs that know only these calls have nothing but the log to learn the reason from.
fn code(failure: c_int, call: impl FnOnce() -> Result<()>) -> c_int {
    if status(|| call().inspect_err(|error| tracing::error!("{error}"))) == 0 { 0 } else { failure }
}

/// # Safety
/// Each is NULL, or a string that ends with NUL.
unsafe fn with_strings(
    failure: c_int,
    recipient: *const c_char,
    message: *const c_char,
    send: impl FnOnce(String, Vec<u8>) -> Result<()>,
) -> c_int {
    if recipient.is_null() {
        code(NULL_RECIPIENT, || Err(null("recipient")))
    } else if message.is_null() {
        code(NULL_MESSAGE, || Err(null("message")))
    } else {
        code(failure, || unsafe { send(text("recipient", recipient)?, CStr::from_ptr(message).to_bytes().to_vec()) })
    }
}
