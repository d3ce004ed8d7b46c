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

    /// Reads a UTF-8 or UTF-16 file. The result has no byte-order mark, and its lines end with `\n`.
    ///
    /// In tables, keys and exit policies only ASCII has a meaning, so notes in a legacy code page are let through as
    /// U+FFFD.
    ///
    /// # Errors
    /// As [`Self::read_bytes`], or [`ErrorKind::InvalidData`]. No error quotes the content.
    pub fn read_text(self, path: &Path) -> io::Result<Zeroizing<String>> {
        self.decode(self.read_bytes(path)?)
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
        self.decode(self.bytes_from(reader, None)?)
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

    fn decode(self, mut bytes: Zeroizing<Vec<u8>>) -> io::Result<Zeroizing<String>> {
        let text = match bytes[..] {
            [b'P', b'K', 3, 4, ..] | [0xd0, 0xcf, 0x11, 0xe0, ..] | [b'{', b'\\', b'r', b't', b'f', ..] => {
                return Err(self.not_text("it is a workbook, document or archive"));
            }
            [0xff, 0xfe, ..] | [1..=0xff, 0, 1..=0xff, 0, ..] => self.decode_utf16(&bytes, u16::from_le_bytes)?,
            [0xfe, 0xff, ..] | [0, 1..=0xff, 0, 1..=0xff, ..] => self.decode_utf16(&bytes, u16::from_be_bytes)?,
            _ => match String::from_utf8(std::mem::take(&mut *bytes)) {
                Ok(text) => Zeroizing::new(text),
                Err(error) => self.decode_legacy(&Zeroizing::new(error.into_bytes()))?,
            },
        };
        if let Some(offset) = text.find('\0') {
            return Err(self.not_text(&format!("line {} has binary data or another encoding", line_at(&text, offset))));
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

    fn decode_utf16(self, bytes: &[u8], unit: fn([u8; 2]) -> u16) -> io::Result<Zeroizing<String>> {
        let (pairs, rest) = bytes.as_chunks();
        let mut text = Zeroizing::new(String::with_capacity(pairs.len().saturating_mul(3)));
        let mut characters = char::decode_utf16(pairs.iter().copied().map(unit));
        if characters.try_for_each(|next| next.map(|character| text.push(character))).is_err() || !rest.is_empty() {
            return Err(self.not_text(&format!("line {} is not valid UTF-16", line_at(&text, text.len()))));
        }
        Ok(text)
    }

    fn decode_legacy(self, bytes: &[u8]) -> io::Result<Zeroizing<String>> {
        if !matches!(self, Self::Table | Self::Key | Self::ExitPolicy) {
            let valid = bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
            return Err(self.not_text(&format!("line {} is not valid UTF-8", line_at(valid, valid.len()))));
        }
        let parts = bytes.utf8_chunks();
        let parts = parts.flat_map(|chunk| [chunk.valid(), if chunk.invalid().is_empty() { "" } else { "\u{fffd}" }]);
        let mut text = Zeroizing::new(String::with_capacity(parts.clone().map(str::len).sum()));
        text.extend(parts);
        Ok(text)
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
