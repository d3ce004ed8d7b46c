//! Standard output. A pipe gets a line for each step and each epoch. A terminal gets the steps with the running one below them,
//! and then a board on its alternate screen: there nothing scrolls or is wrapped anew, whatever is done to the window.

use std::env;
use std::io::{self, IsTerminal, Write};
use std::sync::Arc;
use std::time::{Duration, Instant};

use nym_program::{Common, Format};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::Notify;

use super::layout::{self, Size};
use super::traffic::Traffic;
use super::view::View;
use crate::steps::News;

/// Between two looks whether the seconds or the window have changed.
const TICK: Duration = Duration::from_millis(100);

const ALTERNATE_SCREEN: &str = "\x1b[?1049h";
const NORMAL_SCREEN: &str = "\x1b[?1049l";
const TO_THE_TOP: &str = "\x1b[H";
const ERASE_LINE: &str = "\x1b[K";
const ERASE_BELOW: &str = "\x1b[J";

/// Standard output, as a screen or as lines.
pub struct Screen {
    format: Format,
    is_drawn: bool,
    state: Mutex<State>,
    unread: Notify,
}

#[derive(Default)]
struct State {
    /// The innermost is the last.
    running: Vec<(String, Instant)>,
    progress: String,
    /// When the last step ended, as long as more are to come.
    waiting_since: Option<Instant>,
    board: Option<Board>,
    drawn: Option<(Size, String)>,
}

struct Board {
    epoch: u32,
    ends: Instant,
    rpc: String,
    table: Vec<String>,
    footer: Vec<String>,
}

impl Screen {
    /// Standard output as it is. Who asks for a log on the terminal gets lines, which do not overwrite it.
    pub fn open(common: &Common) -> Arc<Self> {
        let is_able = io::stdout().is_terminal() && env::var_os("TERM").is_none_or(|kind| kind != "dumb");
        let shows_log = common.log_filter().is_some() && io::stderr().is_terminal();
        let is_drawn = is_able && !shows_log && common.output == Format::Text;
        let screen = Arc::new(Self { format: common.output, is_drawn, state: Mutex::default(), unread: Notify::new() });
        if is_drawn {
            // A thread: the seconds go on while the runtime's are all busy.
            let watched = Arc::downgrade(&screen);
            std::thread::spawn(move || {
                while watched.upgrade().map(|screen| screen.draw()).is_some() {
                    std::thread::sleep(TICK);
                }
            });
        }
        screen
    }

    /// Whether what is shown replaces what was.
    pub fn is_drawn(&self) -> bool {
        self.is_drawn
    }

    /// Returns once something was written for a reader that has gone away.
    pub async fn unread(&self) {
        self.unread.notified().await;
    }

    /// Shows what becomes of a step.
    pub fn announce(&self, news: News<'_>) {
        let mut state = self.state.lock();
        match news {
            News::Heading(words) => {
                self.erase(&mut state);
                self.print(&format!("\n{words}"), &json!({ "heading": words }));
            }
            News::Begun(name) => state.running.push((name.to_owned(), Instant::now())),
            News::Progress(words) => words.clone_into(&mut state.progress),
            News::Done(step) => {
                state.running.retain(|(name, _)| *name != step.name);
                (state.progress, state.waiting_since) = (String::new(), Some(Instant::now()));
                self.erase(&mut state);
                let text = if self.is_drawn { layout::finished(step, size()) } else { layout::whole(step) };
                self.print(&text, &json!({ "step": step }));
            }
        }
    }

    /// Shows the network in an epoch that `ends` then. On a terminal, `notes` stand below it.
    pub fn show(&self, view: &View<'_>, traffic: &Traffic, ends: Instant, notes: &[String]) {
        if !self.is_drawn {
            return self.print(&view.line(traffic), &view.json(traffic));
        }
        let footer = [&view.footer(traffic), notes].concat();
        let board = Board { epoch: view.epoch, ends, rpc: view.rpc.to_owned(), table: view.table(), footer };
        let mut state = self.state.lock();
        if state.board.replace(board).is_none() {
            self.write(ALTERNATE_SCREEN);
        }
    }

    /// Text that stays, in place of all that moves.
    pub fn say(&self, text: &str, json: &Value) {
        self.rest();
        self.print(text, json);
    }

    /// Takes away all that moves.
    pub fn rest(&self) {
        let mut state = self.state.lock();
        self.erase(&mut state);
        *state = State::default();
    }

    fn erase(&self, state: &mut State) {
        if state.board.take().is_some() {
            self.write(NORMAL_SCREEN);
        }
        if state.drawn.take().is_some() {
            // Some terminals take erasing from their first corner for a new page, and keep the old one.
            self.write(&format!("\r {ERASE_BELOW}\r"));
        }
    }

    fn draw(&self) {
        let (mut state, size) = (self.state.lock(), size());
        let running = state.running.last().map(|(name, since)| (name.as_str(), *since));
        let text = if let Some(board) = &state.board {
            let mut lines = layout::board(&board.header(), &board.table, &board.footer, size);
            lines.resize(size.lines, String::new());
            format!("{TO_THE_TOP}{ERASE_LINE}{}", lines.join(&format!("\n{ERASE_LINE}")))
        } else if let Some((name, since)) = running.or(state.waiting_since.map(|since| ("waiting", since))) {
            // The cursor rests at the line's begin, where it stays when a narrower window wraps the line.
            format!("\r {ERASE_BELOW}\r{}\r", layout::running(name, since.elapsed(), &state.progress, size))
        } else {
            return;
        };
        let drawing = (size, text);
        if state.drawn.as_ref() != Some(&drawing) {
            self.write(&drawing.1);
            state.drawn = Some(drawing);
        }
    }

    fn print(&self, text: &str, json: &Value) {
        self.write(&match self.format {
            Format::Text => format!("{text}\n"),
            Format::Json => format!("{json}\n"),
        });
    }

    fn write(&self, text: &str) {
        let mut out = io::stdout().lock();
        let written = out.write_all(text.as_bytes()).and_then(|()| out.flush());
        if written.is_err_and(|error| error.kind() == io::ErrorKind::BrokenPipe) {
            self.unread.notify_one();
        }
    }
}

impl Board {
    fn header(&self) -> String {
        let next = match self.ends.checked_duration_since(Instant::now()) {
            Some(left) => format!("next epoch in {} s", left.as_secs() + 1),
            None => format!("advancing for {} s", self.ends.elapsed().as_secs()),
        };
        format!("epoch {} · {next} · RPC {} · Ctrl-C stops", self.epoch, self.rpc)
    }
}

/// A terminal that does not know its size has the usual one.
fn size() -> Size {
    let window =
        rustix::termios::tcgetwinsize(io::stdout()).ok().filter(|window| window.ws_col > 0 && window.ws_row > 0);
    let (columns, lines) = window.map_or((80, 24), |window| (window.ws_col, window.ws_row));
    Size { columns: columns.into(), lines: lines.into() }
}
