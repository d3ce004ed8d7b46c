//! What tells a service to stop in good order.

/// Ctrl-C, or a request to end. They are caught from this call on, which needs a runtime, and not only once somebody waits.
///
/// # Errors
/// When the system takes no handler.
pub fn stop_signal() -> std::io::Result<impl Future<Output = ()> + Send> {
    #[cfg(unix)]
    let (mut interrupted, mut terminated) = {
        use tokio::signal::unix::{SignalKind, signal};
        (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?)
    };
    #[cfg(windows)]
    let (mut interrupted, mut terminated) = (tokio::signal::windows::ctrl_c()?, tokio::signal::windows::ctrl_close()?);
    Ok(async move {
        tokio::select! {
            _ = interrupted.recv() => {}
            _ = terminated.recv() => {}
        }
    })
}

/// The closing of the terminal, caught from this call on. It never comes under `nohup`.
///
/// # Errors
/// When the system takes no handler.
pub fn hangup() -> std::io::Result<impl Future<Output = ()> + Send> {
    #[cfg(unix)]
    let caught = {
        use tokio::signal::unix::{SignalKind, signal};
        // A handler would undo `nohup`. Children inherit what is ignored, so one finds it out without unsafe code.
        let child = std::process::Command::new("/bin/sh").args(["-c", "kill -HUP $$"]).status();
        child.is_ok_and(|status| !status.success()).then(|| signal(SignalKind::hangup())).transpose()?
    };
    #[cfg(windows)]
    let caught = Some(tokio::signal::windows::ctrl_close()?);
    Ok(async move {
        let Some(mut caught) = caught else { return std::future::pending::<()>().await };
        caught.recv().await;
    })
}

/// The end of standard input: whoever has started this process with a pipe is gone, even if they were killed.
pub async fn end_of_stdin() {
    let (sender, ended) = tokio::sync::oneshot::channel();
    // A thread that nobody waits for: a task that reads would hold up the end of the runtime after a signal.
    std::thread::spawn(move || sender.send(std::io::copy(&mut std::io::stdin(), &mut std::io::sink())));
    let _ = ended.await;
}
