//! The process that keeps the tunnel.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::net::SocketAddr;
use std::time::Duration;

use nym_files::failed;
use nym_io::accept::Acceptor;
use nym_program::{hangup, sentence, stop_signal};
use serde_json::json;
use tokio::io::{AsyncReadExt, BufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{interval, timeout};

use super::connection::describe;
use super::context::{self, Context};
use super::control::{Answer, LONGEST_LINE, Line, PATIENCE, Request, SOCKET};
use crate::{Error, Result, Status, Vpn};

/// Commands that are served at a time.
const MOST_CALLERS: usize = 64;
/// Between two looks whether the socket is still there, and after the system has given no connection.
const LOOK: Duration = Duration::from_secs(1);

/// Until it is told to end, or its folder is removed, after which nobody could tell it.
pub async fn run(context: Context) -> Result<()> {
    let socket = context.home.path(SOCKET);
    let too_long = |_| Error::value(socket.display(), "the path is too long for a Unix socket; use a shorter --folder");
    SocketAddr::from_pathname(&socket).map_err(too_long)?;
    let (mut stop, mut hangup) = (Box::pin(stop_signal()?), Box::pin(hangup()?));
    let mut vpn = Vpn::start(context.account().await?, context.settings.clone()).await?;
    // The folder is this process's now, so a socket in it is that of a killed one.
    let _none = fs::remove_file(&socket);
    let listener = UnixListener::bind(&socket).map_err(failed("listen on", &socket))?;
    fs::set_permissions(&socket, Permissions::from_mode(0o600))?;
    let owner = socket.metadata()?.uid();

    let (mut callers, mut listeners, mut looks, mut news) =
        (JoinSet::new(), JoinSet::new(), interval(LOOK), vpn.status());
    news.mark_changed();
    let mut acceptor = Acceptor::default();
    // Whoever has asked for the end learns of it when the line closes.
    let _asker = loop {
        tokio::select! {
            () = &mut stop => break None,
            () = &mut hangup => break None,
            _ = looks.tick() => if !socket.exists() { break None },
            Ok(()) = news.changed() => {
                let status = news.borrow_and_update().clone();
                context.output.print(describe(&context, &status), &json!(status));
            }
            (stream, _) = acceptor.retry(|| listener.accept()), if callers.len() + listeners.len() < MOST_CALLERS => {
                callers.spawn(request(stream, owner));
            }
            Some(called) = callers.join_next() => if let Ok(Some((line, request))) = called {
                let done = match request {
                    Request::Disconnect => break Some(line),
                    Request::Configure(settings) => {
                        // For the fronting options. A tunnel does not need its network's file any more.
                        let _gone = context::network(&context.home, &settings);
                        vpn.reconfigure(*settings).await
                    }
                    Request::Reconnect => {
                        vpn.reconnect();
                        Ok(())
                    }
                    Request::Pardon => Err(Error::InUse(context.home.path(""))),
                    Request::Status | Request::Connect => Ok(()),
                };
                listeners.spawn(answer(line, done.map(|()| vpn.status())));
            },
            Some(_) = listeners.join_next() => {}
        }
    };
    let _gone = fs::remove_file(&socket);
    vpn.disconnect().await;
    Ok(())
}

async fn request(stream: UnixStream, owner: u32) -> Option<(Line, Request)> {
    stream.peer_cred().ok().filter(|caller| [owner, 0].contains(&caller.uid()))?;
    let mut line = Line(BufReader::new(stream));
    let request = timeout(PATIENCE, line.receive(LONGEST_LINE)).await.ok()?.ok()??;
    Some((line, request))
}

async fn answer(mut line: Line, news: Result<watch::Receiver<Status>>) -> std::io::Result<()> {
    let mut news = match news.map_err(|error| (sentence(&error), error.exit().number())) {
        Ok(news) => news,
        Err(failure) => return line.send(&Answer::Err(failure)).await,
    };
    loop {
        let status = news.borrow_and_update().clone();
        line.send(&Answer::Ok(status)).await?;
        tokio::select! {
            changed = news.changed() => changed.map_err(std::io::Error::other)?,
            _ = line.0.read_u8() => return Ok(()),
        }
    }
}
