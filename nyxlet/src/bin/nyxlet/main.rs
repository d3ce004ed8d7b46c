//! The command line of the embedded chain.

mod banner;
mod options;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use nym_files::{FileError, failed, write_private, write_public};
use nym_program::Exit;
use nyxlet::app::AppError;
use nyxlet::chain::Chain;
use nyxlet::{Config, Nyxlet, NyxletError, app_state};
use serde_json::json;

use self::banner::Banner;
use self::options::Options;

/// Blocks are many small allocations on several threads; the C library's allocator takes a fifth of their time.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Gives freed memory back at once: what compiling a contract takes would stay for as long as the chain runs. With huge
/// pages (switched off by the crate's feature) too little of it is ever free as a whole.
fn return_freed_memory() {
    /// `mi_option_purge_delay` of mimalloc.h, in milliseconds.
    const PURGE_DELAY: std::ffi::c_int = 15;
    #[allow(
        unsafe_code,
        reason = "a plain C call that sets a number; nothing else runs yet, which is all that it asks for"
    )]
    // SAFETY: called first thing in `main`, before there are other threads.
    unsafe {
        libmimalloc_sys::mi_option_set(PURGE_DELAY, 1);
    }
}

fn main() -> ExitCode {
    return_freed_memory();
    let mut options: Options = nym_program::parse();
    if options.common.log.is_none() {
        options.common.log = std::env::var("NYXLET_LOG").ok().filter(|filter| !filter.is_empty());
    }
    options.common.start_log(if options.quiet { "error" } else { "warn,nyxlet=info" });
    match run(&options) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => options.common.output.fail(&failure, failure.exit()),
    }
}

fn run(options: &Options) -> Result<(), Failure> {
    options.dump_state.as_deref().map(require_writable).transpose()?;
    let config = options.config();
    options.dump_state.as_deref().map(|file| require_same_chain(&config, file)).transpose()?;
    if let Some(file) = &options.config_out
        && config.load_state.iter().chain(&options.dump_state).any(|state| is_one_file(state, file))
    {
        return Err(Failure::StateFile(file.clone()));
    }
    let handle = Nyxlet::start(config.clone())?;
    // Before the banner: whoever has read it may stop the program at once, and expects the dump.
    let signals = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let stopped = signals.block_on(async { nym_program::stop_signal() })?;
    let hung_up = signals.block_on(async { nym_program::hangup() })?;
    if let Some(file) = &options.config_out {
        require_plain(file, "--config-out, like chain.json")?;
        write_private(file, Banner::new(&config, &handle)?.with_keys(&handle).as_bytes())
            .map_err(Failure::ConfigOut)?;
    }
    if !options.quiet {
        let banner = Banner::new(&config, &handle)?;
        options.common.output.print(&banner, &json!(banner));
    } else if config.rpc.port() == 0 {
        options.common.output.print(handle.rpc_url(), &json!({ "rpc": handle.rpc_url() }));
    }
    signals.block_on(async {
        tokio::select! {
            () = stopped => {}
            () = hung_up => {}
            () = keep_dumping(options, handle.chain()) => {}
        }
    });

    // Blocks end first, so that the dump has all that clients were told of.
    let chain = handle.chain().clone();
    drop(handle);
    if let Some(file) = &options.dump_state {
        dump(&chain, file)?;
        tracing::info!("state saved; resume with --load-state {}", file.display());
    }
    Ok(())
}

/// The file is replaced at one stroke, so that a kill leaves a whole dump.
fn dump(chain: &Chain, file: &Path) -> Result<(), Failure> {
    Ok(write_public(file, app_state::dump(chain.app())?.get().as_bytes())?)
}

/// Never ends: a disk that is full for a while is no reason to lose the chain.
async fn keep_dumping(options: &Options, chain: &Chain) {
    let (Some(file), Some(interval)) = (&options.dump_state, options.state_interval) else {
        return std::future::pending().await;
    };
    let mut written = None;
    loop {
        tokio::time::sleep(interval).await;
        // Not the height, which comes again after a revert.
        let last = chain.tip().block.block_id.clone();
        if last != written {
            match dump(chain, file) {
                Ok(()) => written = last,
                Err(error) => tracing::error!("{error}"),
            }
        }
    }
}

/// A device or a link would be replaced, not written to.
fn require_plain(file: &Path, option: &'static str) -> Result<(), Failure> {
    let names_folder = file.to_string_lossy().ends_with(std::path::is_separator);
    if names_folder || file.symlink_metadata().is_ok_and(|found| !found.is_file()) {
        return Err(Failure::NoFile(file.to_owned(), option));
    }
    Ok(())
}

/// Found out at the end, it would cost the state. An earlier dump stays as it is until then.
fn require_writable(file: &Path) -> Result<(), Failure> {
    require_plain(file, "--dump-state, like state.json")?;
    let trial = file.with_extension(format!("trial-{}", std::process::id()));
    write_public(&trial, &[]).map_err(|error| failed("write", file)(error.source))?;
    Ok(std::fs::remove_file(&trial).map_err(failed("remove", &trial))?)
}

/// A home goes on with its own chain and loads nothing, so its dump would replace the state of another.
fn require_same_chain(config: &Config, dump: &Path) -> Result<(), Failure> {
    let (Some(home), Some(load)) = (&config.home, &config.load_state) else { return Ok(()) };
    let is_used = home.read_dir().is_ok_and(|mut entries| entries.next().is_some());
    if is_used && load.exists() && is_one_file(load, dump) { Err(Failure::OtherChain(dump.to_owned())) } else { Ok(()) }
}

/// However they are spelled, and also if it is yet to be written.
fn is_one_file(first: &Path, second: &Path) -> bool {
    let planned = |file: &Path| Some(Path::new(".").join(file.parent()?).canonicalize().ok()?.join(file.file_name()?));
    let [first, second] = [first, second].map(|file| file.canonicalize().ok().or_else(|| planned(file)));
    first.is_some() && first == second
}

#[derive(Debug, thiserror::Error)]
enum Failure {
    #[error(transparent)]
    Start(#[from] NyxletError),
    #[error(transparent)]
    State(#[from] AppError),
    #[error("{0}; choose another --dump-state")]
    Dump(#[from] FileError),
    #[error("{} is not a regular file; name one with {}", .0.display(), .1)]
    NoFile(PathBuf, &'static str),
    #[error("{0}; choose another --config-out")]
    ConfigOut(FileError),
    #[error("{} is the file of the chain's state; choose another --config-out", .0.display())]
    StateFile(PathBuf),
    #[error("--home is not empty, and a chain in it would overwrite {}; choose a new --home or another --dump-state", .0.display())]
    OtherChain(PathBuf),
    #[error("cannot install signal handlers: {0}; free resources and start again")]
    Signals(#[from] std::io::Error),
}

impl Failure {
    fn exit(&self) -> Exit {
        match self {
            Self::Start(
                NyxletError::ChainId(_)
                | NyxletError::IdOfOriginal(_)
                | NyxletError::AccountCount(_)
                | NyxletError::Balance { .. },
            ) => Exit::Usage,
            Self::Start(NyxletError::Fork(_)) => Exit::Node,
            Self::Start(NyxletError::Mnemonic(_)) => Exit::Secret,
            Self::Start(NyxletError::LoadState { .. })
            | Self::Dump(_)
            | Self::ConfigOut(_)
            | Self::StateFile(_)
            | Self::NoFile(..)
            | Self::OtherChain(_) => Exit::Input,
            Self::Start(_) | Self::State(_) | Self::Signals(_) => Exit::Other,
        }
    }
}
