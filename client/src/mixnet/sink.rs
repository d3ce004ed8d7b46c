//! Messages by `AsyncWrite`.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures::FutureExt;
use tokio::io::AsyncWrite;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;
use tokio_util::sync::PollSender;

use super::{AnonymousSenderTag, IncludedSurbs, InputMessage, MixnetMessageSender, Recipient, TransmissionLane};
use crate::{Error, Result};

/// Messages that wait for the client.
const QUEUE: usize = 8;

/// Makes a message of what is written.
pub trait MixnetMessageSinkTranslator: Unpin {
    /// The message for one write.
    ///
    /// # Errors
    /// They become those of the write.
    fn to_input_message(&self, bytes: &[u8]) -> Result<InputMessage>;
}

/// Sends each write as it is, always the same way.
#[derive(Clone, Debug)]
pub struct DefaultMixnetMessageSinkTranslator(Destination);

#[derive(Clone, Debug)]
enum Destination {
    Address(Recipient, IncludedSurbs),
    Sender(AnonymousSenderTag),
}

/// Each write is a message, and messages arrive in any order. What was written is still sent if this is dropped. After a message
/// that the client refuses nothing is sent any more, and the next write or flush says why.
#[derive(Debug)]
pub struct MixnetMessageSink<F> {
    translator: F,
    queue: PollSender<(InputMessage, oneshot::Sender<()>)>,
    /// Told when the client has taken the latest message.
    taken: Option<oneshot::Receiver<()>>,
    /// `None` once its error is told.
    sending: Option<JoinHandle<Result<()>>>,
}

impl MixnetMessageSink<DefaultMixnetMessageSinkTranslator> {
    /// To an address.
    pub fn new_recipient_sink(
        sender: impl MixnetMessageSender + Send + 'static,
        recipient: Recipient,
        surbs: IncludedSurbs,
    ) -> Self {
        Self::start(sender, DefaultMixnetMessageSinkTranslator(Destination::Address(recipient, surbs)), true)
    }

    /// To an anonymous sender.
    pub fn new_reply_sink(sender: impl MixnetMessageSender + Send + 'static, tag: AnonymousSenderTag) -> Self {
        Self::start(sender, DefaultMixnetMessageSinkTranslator(Destination::Sender(tag)), true)
    }
}

impl<F: MixnetMessageSinkTranslator> MixnetMessageSink<F> {
    /// To wherever the translator says. A sender who cannot be answered does not end it for the others.
    pub fn new_with_custom_translator(sender: impl MixnetMessageSender + Send + 'static, translator: F) -> Self {
        Self::start(sender, translator, false)
    }

    fn start(sender: impl MixnetMessageSender + Send + 'static, translator: F, has_one_peer: bool) -> Self {
        let (queue, mut messages) = mpsc::channel::<(InputMessage, oneshot::Sender<()>)>(QUEUE);
        let sending = tokio::spawn(async move {
            while let Some((message, taken)) = messages.recv().await {
                let sending = if has_one_peer { sender.try_send(message) } else { sender.send(message) };
                sending.await?;
                // Only the latest is waited for.
                let _ = taken.send(());
            }
            Ok(())
        });
        Self { translator, queue: PollSender::new(queue), taken: None, sending: Some(sending) }
    }

    fn poll_failure<T>(&mut self, context: &mut Context<'_>) -> Poll<io::Result<T>> {
        let error = match &mut self.sending {
            Some(sending) => ready!(sending.poll_unpin(context)).ok().and_then(Result::err),
            None => None,
        };
        self.sending = None;
        Poll::Ready(Err(io::Error::new(io::ErrorKind::BrokenPipe, error.unwrap_or(Error::MessageSendingFailure))))
    }
}

impl<F: MixnetMessageSinkTranslator> AsyncWrite for MixnetMessageSink<F> {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        if ready!(self.queue.poll_reserve(context)).is_err() {
            return self.poll_failure(context);
        }
        let message = self.translator.to_input_message(bytes).map_err(io::Error::other)?;
        let (tell, taken) = oneshot::channel();
        // If it is not taken, flushing finds out.
        let _ = self.queue.send_item((message, tell));
        self.taken = Some(taken);
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Some(taken) = &mut self.taken else { return Poll::Ready(Ok(())) };
        if taken.is_terminated() || ready!(taken.poll_unpin(context)).is_err() {
            return self.poll_failure(context);
        }
        self.taken = None;
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_flush(context)
    }
}

impl MixnetMessageSinkTranslator for DefaultMixnetMessageSinkTranslator {
    fn to_input_message(&self, bytes: &[u8]) -> Result<InputMessage> {
        let (data, lane) = (bytes.to_vec(), TransmissionLane::General);
        Ok(match self.0 {
            Destination::Address(to, IncludedSurbs::Amount(surbs)) => {
                InputMessage::new_anonymous(to, data, surbs, lane, None)
            }
            Destination::Address(to, IncludedSurbs::ExposeSelfAddress) => {
                InputMessage::new_regular(to, data, lane, None)
            }
            Destination::Sender(tag) => InputMessage::new_reply(tag, data, lane, None),
        })
    }
}
