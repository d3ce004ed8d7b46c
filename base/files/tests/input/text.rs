//! Files in, text out.

use std::io::{self, ErrorKind};

use nym_files::{Kind, conceal, conceal_url, escape, escape_json, escape_lines, line_at, quote, shell_word, shorten};
use proptest::prelude::*;

#[test]
fn every_encoding_and_line_end_gives_the_same_text() {
    let clean = "A=1\n\n# Zürich 🏔\nB=2\n";
    for end in ["\n", "\r\n", "\r"] {
        for mark in ["", "\u{feff}"] {
            let text = format!("{mark}{}", clean.replace('\n', end));
            assert_eq!(line_at(&text, text.find('B').unwrap()), 4);
            let utf16 = |order: fn(u16) -> [u8; 2]| Vec::from_iter(text.encode_utf16().flat_map(order));
            assert_eq!(*Kind::Settings.text_from(text.as_bytes()).unwrap(), clean);
            for bytes in [utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)] {
                let read = Kind::Settings.text_from(&bytes[..]).ok();
                assert_eq!(read.as_ref().map(|text| text.as_str()), (!mark.is_empty()).then_some(clean), "{bytes:?}");
            }
        }
    }
    assert_eq!(*Kind::Table.text_from(&b"1,Z\xfc,2\r\n"[..]).unwrap(), "1,Z\u{fffd},2\n");
}

#[test]
fn other_content_is_refused_with_its_cause_and_line() {
    for (bytes, cause) in [
        (&b"a\r\nb\r\n\xfc"[..], "line 3 is not valid UTF-8"),
        (b"A=1\nB\0=\0", "line 2 has binary data or another encoding"),
        (b"\xff\xfea\0\n\0b", "line 2 is not valid UTF-16LE"),
        (b"PK\x03\x04\x14\0", "line 1 has binary data or another encoding"),
    ] {
        let error = Kind::Settings.text_from(bytes).unwrap_err();
        assert_eq!(error.to_string(), format!("{cause}; save it as plain text in UTF-8"));
    }
}

#[test]
fn large_files_and_endless_streams_are_refused() {
    let file = tempfile::NamedTempFile::new().unwrap();
    file.as_file().set_len(16 << 10).unwrap();
    assert_eq!(Kind::Mnemonic.read_bytes(file.path()).unwrap().len(), 16 << 10);
    file.as_file().set_len(1 << 30).unwrap();
    let error = Kind::Table.read_text(file.path()).unwrap_err();
    assert_eq!(error.to_string(), "it is too large, the limit is 32 MiB; split the table");
    assert!(Kind::Genesis.read_bytes(file.path()).unwrap_err().to_string().contains("the limit is 64 MiB"));
    assert_eq!(Kind::Mnemonic.text_from(io::repeat(b'a')).unwrap_err().kind(), ErrorKind::FileTooLarge);
}

#[test]
fn untrusted_text_is_escaped_and_shortened() {
    let text = "\x1b[31mé\n\u{202e}\u{9b}\r";
    assert_eq!(escape(text), r"\u{1b}[31mé\n\u{202e}\u{9b}\r");
    assert_eq!(escape_lines(text), "\\u{1b}[31mé\n\\u{202e}\\u{9b}\\r");
    assert_eq!(quote(text), format!("\"{}\"", escape(text)));
    assert_eq!(escape_json("\"\u{202e}\u{e0041}\""), r#""\u202e\udb40\udc41""#);
    assert_eq!([5, 6].map(|most| shorten("äbcdeö", most)), ["äb…eö", "äbcdeö"]);
    assert_eq!(quote(&"x".repeat(5 << 20)).chars().count(), 82);
}

#[test]
fn a_mnemonic_is_concealed_in_every_spelling_and_with_mistakes() {
    let words = "legal winner thank year wave sausage worth useful legal winner thank yellow";
    let numbered = String::from_iter((1..).zip(words.split(' ')).map(|(number, word)| format!("{number}: {word}\n")));
    for form in [
        words,
        &words.to_uppercase(),
        &words.replace(' ', "\", \""),
        &words.replace(' ', "\\n"),
        &words.replace("year", "yaer").replace("useful", "usefull"),
        &words.replace("wave ", ""),
        &[words; 2].join(" "),
        numbered["1: ".len()..].trim_end(),
    ] {
        let error = format!("cannot read {form}: No such file or directory");
        assert_eq!(conceal(&error), "cannot read [a mnemonic, not shown]: No such file or directory");
        assert_eq!(shorten(form, 30), "[a mnemonic, not shown]");
    }
    let prose = "the account has no balance: send it one token, then repeat the command with the other key file";
    for text in [prose, "issue-ticket-book --output-file first-book --client-secret-file secret-key"] {
        assert_eq!(conceal(text), text);
    }
}

#[test]
fn a_url_is_printed_without_what_may_be_a_key() {
    for (text, expected) in [
        ("(https://rpc.example/v2/a1B2c3), twice", "(https://rpc.example/v2/…), twice"),
        ("\"wss://me:p#s/s@rpc.example:8/?key=a\"", "\"wss://…@rpc.example:8/?…\""),
        ("/home/https:/me:key@a/Key: gone", "/home/https:/…@a/…: gone"),
        ("https://a/x@b", "https://a/…"),
        ("http://a/Key,http://b/qwertyuiopasdfghjk", "http://a/…,http://b/…"),
    ] {
        assert_eq!([conceal(text), conceal(expected)], [expected; 2]);
    }
    for text in ["http:// or https://", "at http://[::1]:8/api/v1/exit-policy.txt.", "ws://5Fq3@gateway.example:9000"] {
        assert_eq!(conceal(text), text);
    }
    for (value, expected) in
        [("wss://a/key", "wss://a/…"), ("me:key@a:1?key", "…@a:1?…"), ("a.example/key", "a.example/…")]
    {
        assert_eq!(conceal_url(value), expected);
    }
    assert_eq!(["2/3", "./a/b", "1.5nym"].map(conceal_url), ["2/3", "./a/b", "1.5nym"]);
}

#[test]
fn a_shell_reads_a_quoted_word_back() {
    for word in ["", "::1", "my node; echo hi", "it's $(true) `true` \\ *", "~"] {
        let script = format!("printf '[%s]' {} end", shell_word(word));
        let printed = std::process::Command::new("sh").args(["-c", &script]).output().unwrap().stdout;
        assert_eq!(String::from_utf8(printed).unwrap(), format!("[{word}][end]"));
    }
}

proptest! {
    #[test]
    fn escaping_is_idempotent_and_keeps_json_values(characters: Vec<char>) {
        let text = String::from_iter(characters);
        let once = escape(&text);
        prop_assert!(!once.contains(char::is_control) && escape(&once) == once);
        let json = serde_json::to_string(&text).unwrap();
        prop_assert_eq!(&serde_json::from_str::<String>(&escape_json(&json)).unwrap(), &text);
    }
}
