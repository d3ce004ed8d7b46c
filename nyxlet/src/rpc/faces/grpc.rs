//! Connections of HTTP/2. They carry gRPC and nothing else.

use std::convert::Infallible;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, BodyDataStream, Bytes};
use axum::http::header::CONTENT_TYPE;
use axum::http::request::Parts;
use axum::http::{HeaderValue, Method, Request, StatusCode};
use axum::response::{IntoResponse as _, Response};
use futures::{StreamExt as _, stream};
use http_body_util::StreamBody;
use hyper::body::{Frame, Incoming};
use hyper::server::conn::http2;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::net::TcpStream;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::timeout;

use super::{ask, await_wanted_tx, busy, unsent, work};
use crate::faces::grpc::{self, Frames};
use crate::faces::{Code, HEIGHT, Status, reflection};
use crate::rpc::Rpc;
use crate::rpc::slow_client::WriteDeadline;

/// Calls of one connection at one time.
const CALLS: u32 = 32;
/// The bytes that a connection may send ahead of their reader.
const WINDOW: u32 = 256 << 10;
/// The bytes of a question to reflection, which is a name.
const LONGEST_NAME: usize = 4 << 10;
/// After so many times a client's patience it is told to use a new connection, which gRPC does unnoticed. That ends
/// idle connections, and calls whose answers nobody takes.
const AGE: u32 = 6;

/// Whether a connection begins as HTTP/2 does. Nothing is taken from it.
pub(in crate::rpc) async fn is_spoken(stream: &TcpStream) -> io::Result<bool> {
    const PREFACE: [u8; 3] = *b"PRI";
    let mut first = [0; PREFACE.len()];
    loop {
        let length = stream.peek(&mut first).await?;
        if length == 0 || length == PREFACE.len() || !PREFACE.starts_with(&first[..length]) {
            return Ok(first == PREFACE);
        }
        // A socket with unread bytes does not tell when there are more.
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// Serves a connection to its end.
pub(in crate::rpc) async fn serve(rpc: Arc<Rpc>, io: TokioIo<WriteDeadline>) -> hyper::Result<()> {
    let patience = rpc.patience();
    let connection = http2::Builder::new(TokioExecutor::new())
        .max_concurrent_streams(CALLS)
        .initial_connection_window_size(WINDOW)
        .initial_stream_window_size(WINDOW)
        .serve_connection(io, service_fn(move |request| call(rpc.clone(), request)));
    let mut connection = pin!(connection);
    if let Ok(ended) = timeout(patience.saturating_mul(AGE), connection.as_mut()).await {
        return ended;
    }
    connection.as_mut().graceful_shutdown();
    timeout(patience.saturating_mul(2), connection).await.unwrap_or(Ok(()))
}

async fn call(rpc: Arc<Rpc>, request: Request<Incoming>) -> Result<Response, Infallible> {
    let (head, body) = request.into_parts();
    let kind = head.headers.get(CONTENT_TYPE).and_then(|kind| kind.to_str().ok()).unwrap_or_default();
    if head.method != Method::POST || kind.trim_end_matches("+proto") != grpc::CONTENT_TYPE {
        let advice = "HTTP/2 is for gRPC here; RPC and REST take HTTP/1.1\n";
        return Ok((StatusCode::UNSUPPORTED_MEDIA_TYPE, advice).into_response());
    }
    let body = Body::new(body).into_data_stream();
    let mut response = if reflection::PATHS.contains(&head.uri.path()) {
        reflect(Messages { frames: Frames::new(LONGEST_NAME), body, rpc })
    } else {
        let answered = unary(head, Messages { frames: Frames::new(rpc.limits.body_bytes), body, rpc }).await;
        answered.unwrap_or_else(|status| grpc::trailers(Some(&status)).into_response())
    };
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(grpc::CONTENT_TYPE));
    Ok(response)
}

async fn unary(head: Parts, mut messages: Messages) -> Result<Response, Status> {
    let not_one = || Code::Internal.because("this method takes exactly one message");
    let (request, _permit) = messages.next().await?.ok_or_else(not_one)?;
    if messages.next().await?.is_some() {
        return Err(not_one());
    }
    let (rpc, question) = (messages.rpc, grpc::question(&head, request)?);
    await_wanted_tx(&rpc, &question).await;
    let answer = work(&rpc, move |rpc| ask(rpc, &question)).await?;
    let frames = [Frame::data(unsent(&rpc, grpc::frame(&answer.response)?)?), Frame::trailers(grpc::trailers(None))];
    let body = Body::new(StreamBody::new(stream::iter(frames.map(Ok::<_, Infallible>))));
    Ok(([(HEIGHT, answer.height)], body).into_response())
}

fn reflect(messages: Messages) -> Response {
    let frames = stream::unfold(Some(messages), |messages| async {
        let mut messages = messages?;
        Some(match reflect_once(&mut messages).await {
            Ok(Some(answer)) => (Frame::data(answer), Some(messages)),
            ended => (Frame::trailers(grpc::trailers(ended.err().as_ref())), None),
        })
    });
    Response::new(Body::new(StreamBody::new(frames.map(Ok::<_, Infallible>))))
}

async fn reflect_once(messages: &mut Messages) -> Result<Option<Bytes>, Status> {
    let Some((request, _permit)) = messages.next().await? else { return Ok(None) };
    work(&messages.rpc, |rpc| unsent(rpc, grpc::frame(&reflection::answer(request)?)?)).await.map(Some)
}

/// What a client sends in one call.
struct Messages {
    rpc: Arc<Rpc>,
    body: BodyDataStream,
    frames: Frames,
}

impl Messages {
    /// The next message with its share of the bytes of all bodies; `None` at the end.
    async fn next(&mut self) -> Result<Option<(Bytes, OwnedSemaphorePermit)>, Status> {
        let read = timeout(self.rpc.patience(), self.read()).await;
        read.map_err(|_| Code::DeadlineExceeded.because("the message did not arrive in time"))?
    }

    async fn read(&mut self) -> Result<Option<(Bytes, OwnedSemaphorePermit)>, Status> {
        let mut permit = None;
        loop {
            if let (None, Some(length)) = (&permit, self.frames.announced()?) {
                // No waiting: the bytes of a call that waits would fill the window of the calls that it waits for.
                let kibibytes = u32::try_from(length / 1_024).unwrap_or(u32::MAX);
                permit = Some(self.rpc.bodies.clone().try_acquire_many_owned(kibibytes).map_err(|_| busy())?);
            }
            if let Some(message) = self.frames.take()? {
                return Ok(permit.map(|permit| (message, permit)));
            }
            match self.body.next().await {
                Some(chunk) => self.frames.push(&chunk.map_err(|error| Code::Internal.because(error))?),
                None if self.frames.is_empty() => return Ok(None),
                None => return Err(Code::Internal.because("the call ends within a message")),
            }
        }
    }
}
