//! The functions of `include/nym.h`, in its order. They are safe if their pointers are NULL or what the header says.

use std::ffi::c_char;
use std::time::Duration;

use nym_sdk::mixnet::{AnonymousSenderTag, IncludedSurbs};

use crate::boundary::{Bytes, Out, bytes, last_error, out, run, status, text};
use crate::client::{CLIENTS, Client};
use crate::error::Error;
use crate::handles::within;
use crate::options::Options;
use crate::proxy::{PROXIES, Proxy};
use crate::stream::{STREAMS, Stream};

#[unsafe(no_mangle)]
unsafe extern "C" fn nym_free(result: Option<&mut Bytes>) {
    if let Some(result) = result {
        unsafe { result.free() }
    }
}

#[unsafe(no_mangle)]
extern "C" fn nym_last_error() -> *const c_char {
    last_error()
}

#[unsafe(no_mangle)]
pub extern "C" fn nym_start_log() {
    nym_bin_common::logging::setup_tracing_logger();
}

#[unsafe(no_mangle)]
unsafe extern "C" fn nym_client_connect(options: *const c_char, client: Out<u64>) -> i32 {
    status(|| {
        let client = out("client", client)?;
        let options = Options::read(&unsafe { text("options", options) }?)?;
        *client = run(Client::connect(options))?;
        Ok(())
    })
}

#[unsafe(no_mangle)]
extern "C" fn nym_client_address(client: u64, address: Out<Bytes>) -> i32 {
    status(|| {
        let address = out("address", address)?;
        *address = Bytes::new(run(CLIENTS.with(client, Client::address))?);
        Ok(())
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn nym_client_send(
    client: u64,
    recipient: *const c_char,
    message: *const u8,
    message_size: usize,
    reply_blocks: u32,
) -> i32 {
    status(|| {
        let recipient = unsafe { text("recipient", recipient) }?;
        let message = unsafe { bytes("message", message, message_size) }?;
        // In spite of its name it adds nothing to the message.
        let blocks =
            if reply_blocks == 0 { IncludedSurbs::ExposeSelfAddress } else { IncludedSurbs::new(reply_blocks) };
        run(CLIENTS.with(client, move |client| client.send(recipient, message, blocks)))
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn nym_client_reply(
    client: u64,
    sender: *const u8,
    sender_size: usize,
    message: *const u8,
    message_size: usize,
) -> i32 {
    status(|| {
        let sender = unsafe { bytes("sender", sender, sender_size) }?;
        let sender =
            sender.try_into().map_err(|_| Error::argument("sender", "give the 16 bytes of a received message"))?;
        let message = unsafe { bytes("message", message, message_size) }?;
        run(CLIENTS.with(client, move |client| client.reply(AnonymousSenderTag::from_bytes(sender), message)))
    })
}

#[unsafe(no_mangle)]
extern "C" fn nym_client_receive(client: u64, timeout_ms: i64, message: Out<Bytes>, sender: Out<Bytes>) -> i32 {
    status(|| {
        // Both are set to zero before either fails.
        let places = (out("message", message), out("sender", sender));
        let (message, sender) = (places.0?, places.1?);
        let received = run(within(timeout_ms, CLIENTS.with(client, Client::receive)))?;
        *message = Bytes::new(received.message);
        *sender = Bytes::new(received.sender_tag.map(|tag| tag.to_bytes().to_vec()).unwrap_or_default());
        Ok(())
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn nym_client_open_stream(client: u64, recipient: *const c_char, stream: Out<u64>) -> i32 {
    status(|| {
        let stream = out("stream", stream)?;
        let recipient = unsafe { text("recipient", recipient) }?;
        *stream = run(CLIENTS.with(client, |client| client.open_stream(recipient)))?;
        Ok(())
    })
}

#[unsafe(no_mangle)]
extern "C" fn nym_client_listen(client: u64) -> i32 {
    status(|| run(CLIENTS.with(client, Client::listen)))
}

#[unsafe(no_mangle)]
extern "C" fn nym_client_accept(client: u64, timeout_ms: i64, stream: Out<u64>) -> i32 {
    status(|| {
        let stream = out("stream", stream)?;
        *stream = run(within(timeout_ms, CLIENTS.with(client, Client::accept)))?;
        Ok(())
    })
}

#[unsafe(no_mangle)]
extern "C" fn nym_client_close(client: u64) -> i32 {
    status(|| run(Client::close(client)))
}

#[unsafe(no_mangle)]
extern "C" fn nym_stream_read(stream: u64, timeout_ms: i64, read: Out<Bytes>) -> i32 {
    status(|| {
        let read = out("bytes", read)?;
        *read = Bytes::new(run(within(timeout_ms, STREAMS.with(stream, Stream::read)))?);
        Ok(())
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn nym_stream_write(stream: u64, data: *const u8, size: usize) -> i32 {
    status(|| {
        let data = unsafe { bytes("bytes", data, size) }?;
        run(STREAMS.with(stream, |stream| stream.write(data)))
    })
}

#[unsafe(no_mangle)]
extern "C" fn nym_stream_finish(stream: u64) -> i32 {
    status(|| run(STREAMS.with(stream, Stream::finish)))
}

#[unsafe(no_mangle)]
extern "C" fn nym_stream_close(stream: u64) -> i32 {
    status(|| run(Stream::close(stream)))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn nym_proxy_start_client(
    options: *const c_char,
    server: *const c_char,
    listen: *const c_char,
    close_timeout_seconds: u32,
    reserve: u32,
    proxy: Out<u64>,
) -> i32 {
    status(|| {
        let proxy = out("proxy", proxy)?;
        let options = Options::read(&unsafe { text("options", options) }?)?;
        let server = unsafe { text("server", server) }?;
        let listen = unsafe { text("listen", listen) }?;
        let close_timeout = Duration::from_secs(close_timeout_seconds.into());
        let reserve = reserve.try_into().map_err(|_| Error::argument("reserve", "the maximum is 255 clients"))?;
        *proxy = run(Proxy::start_client(options, server, listen, close_timeout, reserve))?;
        Ok(())
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn nym_proxy_start_server(options: *const c_char, upstream: *const c_char, proxy: Out<u64>) -> i32 {
    status(|| {
        let proxy = out("proxy", proxy)?;
        let options = Options::read(&unsafe { text("options", options) }?)?;
        let upstream = unsafe { text("upstream", upstream) }?;
        *proxy = run(Proxy::start_server(options, upstream))?;
        Ok(())
    })
}

#[unsafe(no_mangle)]
extern "C" fn nym_proxy_address(proxy: u64, address: Out<Bytes>) -> i32 {
    status(|| {
        let address = out("address", address)?;
        *address = Bytes::new(run(PROXIES.with(proxy, Proxy::address))?);
        Ok(())
    })
}

#[unsafe(no_mangle)]
extern "C" fn nym_proxy_join(proxy: u64) -> i32 {
    status(|| run(PROXIES.with(proxy, Proxy::join)))
}

#[unsafe(no_mangle)]
extern "C" fn nym_proxy_close(proxy: u64) -> i32 {
    status(|| run(Proxy::close(proxy)))
}
