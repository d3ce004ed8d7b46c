//! Files and standard input: size limits, encodings and line ends.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::Path;

use zeroize::Zeroizing;

const KIB: usize = 1 << 10;
const MIB: usize = 1 << 20;
const BYTE_ORDER_MARK: char = '\u{feff}';

/// What a file holds, which decides how large it may be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Kind {
    /// An account's mnemonic.
    Mnemonic,
    /// A PEM key or an access token.
    Key,
    /// An env file or TOML settings.
    Settings,
    /// The rules of an exit.
    ExitPolicy,
    /// A JSON message for a contract.
    Message,
    /// Contract code.
    Wasm,
    /// A CSV table.
    Table,
    /// An exported ticketbook or its public data.
    Ticketbook,
    /// A JSON list of nodes.
    Topology,
    /// A genesis file or exported chain state.
    ChainState,
    /// The genesis file that a network is founded with.
    Genesis,
}

impl Kind {
    /// The largest accepted size, in bytes.
    pub const fn limit(self) -> usize {
        match self {
            Self::Mnemonic => 16 * KIB,
            // Decoding base58 takes quadratic time.
            Self::Ticketbook => 256 * KIB,
            Self::Key | Self::Settings | Self::ExitPolicy => MIB,
            Self::Message => 4 * MIB,
            Self::Wasm => 16 * MIB,
            Self::Table => 32 * MIB,
            Self::Topology | Self::Genesis => 64 * MIB,
            Self::ChainState => 4000 * MIB,
        }
    }

    /// Reads a file unchanged.
    ///
    /// # Errors
    /// The system's, or [`ErrorKind::FileTooLarge`].
    pub fn read_bytes(self, path: &Path) -> io::Result<Zeroizing<Vec<u8>>> {
        let file = File::open(path)?;
        let metadata = file.metadata()?;
        let size = metadata.is_file().then(|| usize::try_from(metadata.len()).unwrap_or(usize::MAX));
        self.bytes_from(file, size)
    }

    /// Reads UTF-8, or UTF-16 with a byte-order mark. The result has no byte-order mark, and its lines end with `\n`.
    ///
    /// In tables, keys and exit policies only ASCII has a meaning, so notes in a legacy code page are let through as
    /// U+FFFD.
    ///
    /// # Errors
    /// As [`Self::read_bytes`], or [`ErrorKind::InvalidData`]. No error quotes the content.
    pub fn read_text(self, path: &Path) -> io::Result<Zeroizing<String>> {
        self.decode(&self.read_bytes(path)?)
    }

    /// As [`Self::read_text`], where `-` means standard input.
    ///
    /// # Errors
    /// As [`Self::read_text`].
    pub fn read_text_or_stdin(self, path: &Path) -> io::Result<Zeroizing<String>> {
        if path == Path::new("-") { self.text_from(io::stdin()) } else { self.read_text(path) }
    }

    /// As [`Self::read_text`], from a stream.
    ///
    /// # Errors
    /// As [`Self::read_text`].
    pub fn text_from(self, reader: impl Read) -> io::Result<Zeroizing<String>> {
        self.decode(&self.bytes_from(reader, None)?)
    }

    fn bytes_from(self, reader: impl Read, size: Option<usize>) -> io::Result<Zeroizing<Vec<u8>>> {
        // Buffers start large enough for any secret, because growing would leave a copy behind.
        let size = size.unwrap_or(Self::Mnemonic.limit());
        self.check_size(size)?;
        let mut bytes = Zeroizing::new(Vec::new());
        bytes.try_reserve_exact(size + 1)?;
        reader.take(self.limit() as u64 + 1).read_to_end(&mut bytes)?;
        self.check_size(bytes.len())?;
        Ok(bytes)
    }

    fn check_size(self, size: usize) -> io::Result<()> {
        let limit = match self.limit() {
            limit if size <= limit => return Ok(()),
            limit if limit < MIB => format!("{} KiB", limit / KIB),
            limit => format!("{} MiB", limit / MIB),
        };
        let advice = if self == Self::Table { "split the table" } else { "check that it is the right file" };
        Err(io::Error::new(ErrorKind::FileTooLarge, format!("it is too large, the limit is {limit}; {advice}")))
    }

    fn decode(self, bytes: &[u8]) -> io::Result<Zeroizing<String>> {
        let (text, encoding, is_malformed) = encoding_rs::UTF_8.decode(bytes);
        let text = Zeroizing::new(text.into_owned());
        // Workbooks have zero bytes, and so has UTF-16 without its byte-order mark.
        if let Some(offset) = text.find('\0') {
            return Err(self.not_text(&format!("line {} has binary data or another encoding", line_at(&text, offset))));
        }
        if is_malformed && !matches!(self, Self::Table | Self::Key | Self::ExitPolicy) {
            let line = line_at(&text, text.find(char::REPLACEMENT_CHARACTER).unwrap_or_default());
            return Err(self.not_text(&format!("line {line} is not valid {}", encoding.name())));
        }
        if !text.contains('\r') && !text.contains(BYTE_ORDER_MARK) {
            return Ok(text);
        }
        let mut clean = Zeroizing::new(String::with_capacity(text.len()));
        for (number, line) in lines(&text) {
            clean.extend([if number == 1 { "" } else { "\n" }, line]);
        }
        Ok(clean)
    }

    fn not_text(self, cause: &str) -> io::Error {
        let format = if self == Self::Table { "CSV" } else { "plain text" };
        io::Error::new(ErrorKind::InvalidData, format!("{cause}; save it as {format} in UTF-8"))
    }
}

/// The lines of a text, numbered from 1. They may end with LF, CRLF or CR; a final line end is followed by an empty line.
/// A byte-order mark is removed from the start of any line, since files get concatenated.
pub fn lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let lines = text.split("\r\n").flat_map(|part| part.split(['\r', '\n']));
    (1..).zip(lines.map(|line| line.trim_start_matches(BYTE_ORDER_MARK)))
}

/// The number, from 1, of the line that contains a byte offset.
pub fn line_at(text: &str, byte_offset: usize) -> usize {
    lines(&text[..text.floor_char_boundary(byte_offset)]).count()
}
