//! No linker, in the place of the Wild linker.
//!
//! `wasmer-compiler` links its "experimental artifacts" with Wild and has no feature to leave that out. `cosmwasm-vm` never asks
//! for them. This crate has the names that `wasmer-compiler` mentions and refuses at the first call, so that 26 crates are
//! neither compiled nor loaded. When Wasmer asks for another version, cargo warns of an unused patch and builds the real one.
#![allow(
    missing_docs,
    clippy::missing_errors_doc,
    reason = "names for another crate to compile against; none is ever used"
)]

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use error::Result;

pub mod error {
    pub type Result<T = ()> = std::result::Result<T, String>;
}

#[macro_export]
macro_rules! error {
    ($($text:tt)*) => { ::std::format!($($text)*) };
}

/// Without values, so all that takes one is never reached.
#[derive(Debug)]
pub enum Args {}

impl Args {
    pub fn new<F>(_words: F) -> Result<Self> {
        Err("this program was built without a linker: leave Wasmer's experimental artifacts off".into())
    }

    pub fn parse<F>(&mut self, _words: F) -> Result {
        match *self {}
    }
}

#[derive(Debug)]
pub struct Linker;

impl Linker {
    pub fn with_file_system(_files: impl FileSystem) -> Self {
        Self
    }

    pub fn run(&self, arguments: &Args) -> Result {
        match *arguments {}
    }
}

pub trait FileSystem {
    type Input: InputFileData;
    type Output: OutputFileData;

    fn open_input(&self, path: &Path, _: bool) -> Result<(Self::Input, Option<Arc<File>>)>;
    fn file_type(&self, path: &Path) -> Result<FileType>;
    fn canonicalize(&self, path: &Path) -> Result<PathBuf>;
    fn remove_file(&self, path: &Path) -> Result;
    fn rename_file(&self, from: &Path, to: &Path) -> Result;
    fn create_output(&self, path: Arc<Path>, options: OutputOptions) -> Result<Self::Output>;
    fn write_auxiliary(&self, path: &Path, bytes: &[u8]) -> Result;
}

pub trait InputFileData {
    fn bytes(&self) -> &[u8];
}

pub trait OutputFileData {
    fn bytes(&self) -> &[u8];
    fn bytes_mut(&mut self) -> &mut [u8];
    fn finish(self) -> Result;
}

#[derive(Debug)]
pub enum FileType {
    File,
}

#[derive(Debug)]
pub struct OutputOptions {
    pub size: u64,
}
