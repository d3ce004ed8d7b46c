//! REST and gRPC on the port of the RPC. [`crate::faces`] knows their forms; here they meet the chain and its limits.

mod broadcast;
pub(super) mod grpc;
pub(super) mod keplr;

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::Request;
use axum::response::Response;
use cosmos_sdk_proto::cosmos::tx::v1beta1::GetTxRequest;
use prost::Message as _;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use super::http::read_body;
use super::{Rpc, query};
use crate::chain::Mining;
use crate::faces::rest::{self, Call};
use crate::faces::{Answer, Code, Question, Status};

/// Threads that work for both faces at one time; the RPC keeps the others.
const WORKERS: usize = 8;
/// The bytes of all answers that clients have not taken yet.
const UNSENT: usize = 256 << 20;
/// Answers are counted in whole units of so many bytes, so that hoarding large ones holds up no small one.
const UNIT: usize = 16 << 10;
/// How long `GetTx` waits for the block of a transaction that is on its way.
const NEXT_BLOCK: Duration = Duration::from_secs(2);

/// What the clients of both faces share.
pub(super) struct Capacity {
    workers: Arc<Semaphore>,
    unsent: Arc<Semaphore>,
}

impl Default for Capacity {
    fn default() -> Self {
        Self { workers: Arc::new(Semaphore::new(WORKERS)), unsent: Arc::new(Semaphore::new(UNSENT / UNIT)) }
    }
}

/// Answers a request of REST.
pub(super) async fn rest(rpc: &Arc<Rpc>, request: Request) -> Response {
    page(rpc, request).await.unwrap_or_else(|status| rest::refusal(&status).map(Body::from))
}

async fn page(rpc: &Arc<Rpc>, request: Request) -> Result<Response, Status> {
    let (head, body) = request.into_parts();
    let body = read_body(rpc, Request::from_parts(head.clone(), body)).await;
    let (body, _permit) = body.map_err(|error| Code::InvalidArgument.because(error.data))?;
    let call = work(rpc, move |_| Call::read(&head, &body)).await?;
    await_wanted_tx(rpc, &call.question).await;
    let (head, json) = work(rpc, move |rpc| call.respond(ask(rpc, &call.question)?)).await?.into_parts();
    Ok(Response::from_parts(head, unsent(rpc, json)?.into()))
}

fn ask(rpc: &Rpc, question: &Question) -> Result<Answer, Status> {
    if question.path == broadcast::PATH {
        return broadcast::answer(rpc, question.request.clone());
    }
    let answer = query::respond(rpc, question.path, &question.request, question.height, false);
    match answer.code {
        0 => Ok(Answer { response: answer.value, height: answer.height }),
        _ => Err(Status::from_log(&answer.log)),
    }
}

/// Clients look for their transaction right after sending it, and then sleep for seconds if it was not there.
async fn await_wanted_tx(rpc: &Rpc, question: &Question) {
    if question.path != "/cosmos.tx.v1beta1.Service/GetTx" || matches!(rpc.chain.mining(), Mining::Manual) {
        return;
    }
    let Ok(request) = GetTxRequest::decode(question.request.clone()) else { return };
    let Ok(hash) = hex::FromHex::from_hex(request.hash) else { return };
    let mut blocks = rpc.chain.subscribe();
    let _ = timeout(NEXT_BLOCK, async { while rpc.chain.is_on_its_way(&hash) && blocks.recv().await.is_ok() {} }).await;
}

/// Runs what takes processor time, off the threads that serve sockets.
async fn work<T: Send + 'static>(
    rpc: &Arc<Rpc>,
    task: impl FnOnce(&Rpc) -> Result<T, Status> + Send + 'static,
) -> Result<T, Status> {
    let permit = timeout(rpc.patience(), rpc.faces.workers.clone().acquire_owned()).await;
    let (permit, rpc) = (permit.ok().and_then(Result::ok).ok_or_else(busy)?, rpc.clone());
    let done = tokio::task::spawn_blocking(move || {
        // It stays with the work, or a client could pile work up by cancelling its calls.
        let _permit = permit;
        task(&rpc)
    });
    done.await.map_err(|error| Code::Internal.because(error))?
}

/// The bytes of an answer, counted until they are sent or given up.
fn unsent(rpc: &Rpc, bytes: Vec<u8>) -> Result<Bytes, Status> {
    struct Counted {
        bytes: Vec<u8>,
        _permit: OwnedSemaphorePermit,
    }
    impl AsRef<[u8]> for Counted {
        fn as_ref(&self) -> &[u8] {
            &self.bytes
        }
    }
    let units = u32::try_from(bytes.len() / UNIT).unwrap_or(u32::MAX);
    let _permit = rpc.faces.unsent.clone().try_acquire_many_owned(units).map_err(|_| busy())?;
    Ok(Bytes::from_owner(Counted { bytes, _permit }))
}

fn busy() -> Status {
    Code::ResourceExhausted.because("the node is busy with other requests; try again")
}
