//! Runs a server's table of checks, prints each check as it ends, and closes with a verdict (`docs/troubleshooting.md`).
//!
//! All rows run at once, except that a row waits for those that it needs. Each has a thread of its own, so that even a blocking call
//! holds up neither the other rows nor the deadline.

mod files;
mod output;
mod shared;

use std::cell::RefCell;
use std::fmt::Display;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

pub use files::check_files;
use futures::future::{LocalBoxFuture, join_all};
use nym_program::{Check, Format, Verdict};
pub use output::Layout;
pub use shared::{RPC_TIMEOUT, check_rpc, check_signers};
use tokio::runtime::Runtime;
use tokio::sync::{SetOnce, oneshot};
use tokio::time::{Instant, timeout, timeout_at};

use crate::health::{Cause, Entry, Fact, Report};

/// For the whole command, which promises to end within 30 s.
const TIMEOUT: Duration = Duration::from_secs(25);
/// How long other lines wait for a row that leads.
const LEAD_TIMEOUT: Duration = Duration::from_secs(5);
/// That of a main thread. Unoptimised futures need much of it.
const STACK_SIZE: usize = 8 << 20;
/// What every server observes about itself, and `doctor` cannot see from outside.
const SELF_OBSERVED: [Cause; 2] = [Cause::TaskStalled, Cause::FileLimit];

/// What the rows of a table share: a server's settings, and clients of what it depends on.
pub trait Server: Sized + Send + Sync + 'static {
    /// How its checks are printed.
    const LAYOUT: Layout;
    /// Causes that count if the running process reports them, even if the row of that name finds no fault.
    const CAUSES: &[Cause] = &[];

    /// The checks of the running process, if it answers. Those that no row is named after get a line too.
    fn report(&self) -> Option<&Report>;

    /// Its rows, in the order of the JSON output.
    fn table(&self) -> Vec<Row<Self>>;
}

/// A check, or a few that belong together.
pub struct Row<S> {
    name: &'static str,
    needs: &'static [&'static str],
    is_enabled: bool,
    leads: bool,
    on_error: Verdict,
    run: Box<dyn FnOnce(Arc<S>) -> Running>,
}

type Running = LocalBoxFuture<'static, Checks>;

/// What a row has found.
#[derive(Debug, Default)]
pub struct Checks {
    /// One for each line.
    pub found: Vec<Check>,
    error: Option<String>,
    skips_dependents: bool,
}

/// What a row's function returns: nothing, or a `Result` whose error becomes the row's last line.
pub trait Outcome {
    /// The error's text.
    fn error(self) -> Option<String>;
}

/// Opens a server, runs its table, and returns whether no check has failed.
///
/// # Errors
/// Those of `open`, which fails where a start would.
pub async fn run<S: Server, E: Send + 'static>(
    output: Format,
    open: impl AsyncFnOnce() -> Result<S, E> + Send + 'static,
) -> Result<bool, E> {
    let deadline = Instant::now() + TIMEOUT;
    let print = |check: &Check| S::LAYOUT.print_line(output, check);
    let checks = match timeout_at(deadline, on_thread(open)).await.unwrap_or_else(|_| Err(timed_out())) {
        Ok(server) => examine(server?, deadline, print).await,
        Err(reason) => {
            let check = Check::new("start", Verdict::Bad, format_args!("cannot read the server's files: {reason}"));
            print(&check);
            vec![check]
        }
    };
    Ok(S::LAYOUT.print_verdict(output, &checks))
}

impl<S: Server> Row<S> {
    /// A row that is skipped if one of the rows that it `needs` fails or is skipped.
    pub fn new<R: Outcome>(
        name: &'static str,
        needs: &'static [&'static str],
        check: impl AsyncFnOnce(&S, &mut Checks) -> R + Send + 'static,
    ) -> Self {
        Self::with(name, needs, async move |server: Arc<S>| {
            let work = async move || {
                let mut checks = Checks::default();
                let error = check(&server, &mut checks).await.error();
                Checks { error, ..checks }
            };
            on_thread(work).await.unwrap_or_else(Checks::failed)
        })
    }

    /// A check that has been made already. These are printed first.
    pub fn known(check: Check) -> Self {
        Self::with(check.name, &[], async move |_| Checks { found: vec![check], ..Checks::default() })
    }

    /// Leaves the row out unless the server has its role. Rows that need it then run regardless.
    #[must_use]
    pub fn only_if(self, is_enabled: bool) -> Self {
        Self { is_enabled, ..self }
    }

    /// Puts this row's warnings before all other checks. In text they come later if the row takes over five seconds.
    #[must_use]
    pub fn leading(self) -> Self {
        Self { leads: true, ..self }
    }

    /// The result of an error or of the deadline, if that is not a failure.
    #[must_use]
    pub fn on_error(self, on_error: Verdict) -> Self {
        Self { on_error, ..self }
    }

    fn with(
        name: &'static str,
        needs: &'static [&'static str],
        run: impl AsyncFnOnce(Arc<S>) -> Checks + 'static,
    ) -> Self {
        let run = Box::new(move |server| -> Running { Box::pin(async move { run(server).await }) });
        Self { name, needs, is_enabled: true, leads: false, on_error: Verdict::Bad, run }
    }

    /// Returns its checks, and whether the rows that need it are skipped.
    async fn finish(self, server: Arc<S>, deadline: Instant) -> (Vec<Check>, bool) {
        let mut checks = timeout_at(deadline, (self.run)(server)).await.unwrap_or_else(|_| Checks::failed(timed_out()));
        if let Some(error) = checks.error.take() {
            checks.add(Check::new(self.name, self.on_error, error));
            checks.skip_dependents();
        }
        let has_failed = checks.found.iter().any(|check| check.result == Verdict::Bad);
        (checks.found, has_failed || checks.skips_dependents)
    }
}

#[allow(missing_docs, reason = "they add a check with the result that they are named after")]
impl Checks {
    pub fn good(&mut self, name: &'static str, detail: impl Display) {
        self.add(Check::new(name, Verdict::Good, detail));
    }

    pub fn unknown(&mut self, name: &'static str, detail: impl Display) {
        self.add(Check::new(name, Verdict::Unknown, detail));
    }

    pub fn doubtful(&mut self, name: &'static str, detail: impl Display) {
        self.add(Check::new(name, Verdict::Doubtful, detail));
    }

    pub fn bad(&mut self, name: &'static str, detail: impl Display) {
        self.add(Check::new(name, Verdict::Bad, detail));
    }

    /// Adds a check.
    pub fn add(&mut self, check: Check) {
        self.found.push(check);
    }

    /// Adds any number of checks.
    pub fn extend(&mut self, checks: impl IntoIterator<Item = Check>) {
        self.found.extend(checks);
    }

    /// Skips the rows that need this one, even if it has not failed.
    pub fn skip_dependents(&mut self) {
        self.skips_dependents = true;
    }

    fn failed(error: String) -> Self {
        Self { error: Some(error), ..Self::default() }
    }
}

impl Outcome for () {
    fn error(self) -> Option<String> {
        None
    }
}

impl<E: Display> Outcome for Result<(), E> {
    fn error(self) -> Option<String> {
        self.err().map(|error| format!("{error:#}"))
    }
}

/// Returns the checks in the table's order, after the warnings of the row that leads.
async fn examine<S: Server>(server: S, deadline: Instant, print: impl Fn(&Check)) -> Vec<Check> {
    let server = Arc::new(server);
    let entries = server.report().map(|report| report.checks.as_slice()).unwrap_or_default();
    let mut rows = server.table();
    for entry in entries {
        if !rows.iter().any(|row| row.is_enabled && row.name == entry.name) {
            rows.push(Row::known(reported_fault::<S>(entry).unwrap_or_else(|| reported(entry))));
        }
    }
    // Once a row has ended, this names the row because of which its dependents are skipped, if they are.
    let ends: Vec<(&str, SetOnce<Option<&str>>)> = rows.iter().map(|row| (row.name, SetOnce::new())).collect();
    let find_obstacle = async |needs: &[&str]| {
        for need in needs {
            let (_, end) = ends.iter().find(|(name, _)| name == need).expect("rows need only rows of their table");
            if let Some(obstacle) = end.wait().await {
                return Some(*obstacle);
            }
        }
        None
    };
    // The lines that wait for the row that leads, for as long as they do.
    let held = RefCell::new(rows.iter().any(|row| row.is_enabled && row.leads).then(Vec::new));
    let release = || held.take().into_iter().flatten().for_each(|check| print(&check));
    let leading = RefCell::new(Vec::new());
    let run_row = async |row: Row<S>| {
        let Row { name, leads, .. } = row;
        if !row.is_enabled {
            return (Vec::new(), None);
        }
        let (mut checks, obstacle) = match find_obstacle(row.needs).await {
            Some(obstacle) => {
                let detail = format!("skipped, because it depends on `{obstacle}`");
                (vec![Check::new(name, Verdict::Unknown, detail)], Some(obstacle))
            }
            None => {
                let (checks, skips_dependents) = row.finish(server.clone(), deadline).await;
                (checks, skips_dependents.then_some(name))
            }
        };
        if let Some(fault) = entries.iter().filter(|entry| entry.name == name).find_map(reported_fault::<S>)
            && !checks.iter().any(|check| check.cause == fault.cause)
        {
            checks.retain(|check| check.name != name || matches!(check.result, Verdict::Doubtful | Verdict::Bad));
            checks.push(fault);
        }
        if leads {
            let warnings = checks.extract_if(.., |check| check.result == Verdict::Doubtful);
            leading.borrow_mut().extend(warnings.inspect(&print));
            release();
        }
        match held.borrow_mut().as_mut() {
            Some(held) => held.extend(checks.iter().cloned()),
            None => checks.iter().for_each(&print),
        }
        (checks, obstacle)
    };
    let running = rows.into_iter().zip(&ends).map(async |(row, (_, end))| {
        let (checks, obstacle) = run_row(row).await;
        end.set(obstacle).expect("a row ends once");
        checks
    });
    let mut running = std::pin::pin!(join_all(running));
    let checks = match timeout(LEAD_TIMEOUT, &mut running).await {
        Ok(checks) => checks,
        Err(_) => {
            release();
            running.await
        }
    };
    [leading.take(), checks.concat()].concat()
}

/// A fault that the running process reports, with its remedy, if its cause counts for this server.
fn reported_fault<S: Server>(entry: &Entry) -> Option<Check> {
    let label = entry.cause.as_deref()?;
    let cause = S::CAUSES.iter().chain(&SELF_OBSERVED).find(|cause| cause.label() == label)?;
    Some(Fact::Cause(*cause, Some(true)).judge())
}

/// Any other check of the running process, which may be of a later release.
fn reported(entry: &Entry) -> Check {
    let detail = match (&entry.cause, entry.result) {
        (Some(cause), _) => format!("the running server reports `{cause}`: its log has the remedy"),
        (None, Verdict::Good) => "the running server has found no fault".to_owned(),
        (None, _) => "the running server has not confirmed it".to_owned(),
    };
    // A report is short, and the process is about to end.
    Check::new(entry.name.clone().leak(), entry.result, detail)
}

/// Runs `work` where it can be abandoned.
async fn on_thread<T: Send + 'static>(work: impl AsyncFnOnce() -> T + Send + 'static) -> Result<T, String> {
    // It is never dropped, because that would wait for name lookups that hang.
    static RUNTIME: LazyLock<std::io::Result<Runtime>> = LazyLock::new(Runtime::new);
    let runtime = RUNTIME.as_ref().map_err(ToString::to_string)?;
    let (sender, receiver) = oneshot::channel();
    let thread = std::thread::Builder::new().stack_size(STACK_SIZE);
    thread.spawn(move || sender.send(runtime.block_on(work())).is_ok()).map_err(|error| error.to_string())?;
    receiver.await.map_err(|_| "the check has panicked: please report this bug".to_owned())
}

fn timed_out() -> String {
    format!("no result within {} s, so a disk, a database or a server hangs", TIMEOUT.as_secs())
}

#[cfg(test)]
mod tests;
