//! Spawning with the task's type erased.
//!
//! Tokio compiles its task machinery anew for every type of future or closure that is spawned. Through these functions it is
//! compiled only for the boxed types.

use std::any::Any;

use futures::future::BoxFuture;
use tokio::task::{JoinError, JoinHandle};

/// What a task returns.
pub(crate) type Output = Box<dyn Any + Send>;
/// A closure for a blocking thread.
pub(crate) type Job = Box<dyn FnOnce() -> Output + Send>;

/// Starts a task that no supervisor watches. The lasting ones are listed in `service/tasks.rs`.
pub(crate) fn spawn(task: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
    tokio::spawn(Box::pin(task) as BoxFuture<'static, ()>)
}

/// Starts a task at once. It runs to its end even if the returned future is dropped.
pub(crate) fn run<T: Send + 'static>(task: BoxFuture<'static, T>) -> impl Future<Output = Result<T, JoinError>> {
    let task: BoxFuture<'static, Output> = Box::pin(async move { Box::new(task.await) as Output });
    join(tokio::spawn(task))
}

/// The same for a closure that may block.
pub(crate) fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> impl Future<Output = Result<T, JoinError>> {
    join(tokio::task::spawn_blocking(erase(work)))
}

async fn join<T: 'static>(task: JoinHandle<Output>) -> Result<T, JoinError> {
    task.await.map(downcast)
}

pub(crate) fn erase<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Job {
    Box::new(move || Box::new(work()))
}

pub(crate) fn downcast<T: 'static>(output: Output) -> T {
    *output.downcast().expect("an output is downcast to the type that its task returns")
}
