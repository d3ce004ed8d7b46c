//! Where a passphrase comes from: `--passphrase-file`, else the variable, else a prompt. Errors never repeat it.

use std::borrow::Cow;
use std::env::VarError;
use std::io::IsTerminal;
use std::path::Path;

use nym_files::{Kind, warn_if_others_can_read};
use zeroize::Zeroizing;

const VARIABLE: &str = "NYM_KEY_PASSPHRASE";
/// As in the Cosmos SDK's keyring.
const MIN_CHARACTERS: usize = 8;

/// The passphrase of a stored key.
pub(crate) fn existing(name: &str, file: Option<&Path>) -> Result<Zeroizing<String>, String> {
    given(file)?.map_or_else(|| ask(&format!("passphrase of {name} (not shown): ")), Ok)
}

/// A prompt asks twice.
pub(crate) fn for_new_key(file: Option<&Path>) -> Result<Zeroizing<String>, String> {
    let given = given(file)?;
    let is_typed = given.is_none();
    let passphrase = given.map_or_else(|| ask("new passphrase (not shown): "), Ok)?;
    if passphrase.chars().count() < MIN_CHARACTERS {
        return Err(format!("a passphrase needs at least {MIN_CHARACTERS} characters; nothing was stored"));
    }
    if passphrase.contains('\n') {
        return Err(
            "the passphrase has several lines, so no prompt could take it: write it once; nothing was stored".into()
        );
    }
    if is_typed && ask("repeat it: ")? != passphrase {
        return Err("the two passphrases differ; nothing was stored".into());
    }
    Ok(passphrase)
}

fn given(file: Option<&Path>) -> Result<Option<Zeroizing<String>>, String> {
    if let Some(path) = file {
        warn_if_others_can_read(path);
        let text = Kind::Mnemonic.read_text(path);
        let text = text.map_err(|error| format!("cannot read the passphrase from {}: {error}", path.display()))?;
        return Ok(Some(normalized(text.trim_end_matches(['\r', '\n']))));
    }
    match std::env::var(VARIABLE).map(Zeroizing::new) {
        Ok(text) if !text.is_empty() => Ok(Some(normalized(&text))),
        Err(VarError::NotUnicode(_)) => Err(format!("{VARIABLE} is not UTF-8")),
        _ => Ok(None),
    }
}

fn ask(prompt: &str) -> Result<Zeroizing<String>, String> {
    // The prompt uses the terminal itself, so standard input may carry a transaction or a mnemonic.
    if !std::io::stdin().is_terminal() && !std::io::stderr().is_terminal() {
        return Err(format!("it needs a passphrase: use a terminal, --passphrase-file or {VARIABLE}"));
    }
    let typed = rpassword::prompt_password(prompt).map_err(|error| format!("cannot read the passphrase: {error}"))?;
    Ok(normalized(&Zeroizing::new(typed)))
}

/// NFKD, because systems encode the same accented letter differently.
fn normalized(passphrase: &str) -> Zeroizing<String> {
    let mut text = Cow::Borrowed(passphrase);
    bip39::Mnemonic::normalize_utf8_cow(&mut text);
    Zeroizing::new(text.into_owned())
}
