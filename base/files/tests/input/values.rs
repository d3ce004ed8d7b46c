//! Amounts, dates, countries, hosts and mnemonics.

use nym_files::Notation::{DecimalComma, DecimalPoint, Plain, Spreadsheet};
use nym_files::{
    AmountError, DateError, MnemonicError, base_units, check_host, country, format_date, format_duration, format_span,
    format_time, mnemonic, percentage, split_amount, unix_seconds,
};
use proptest::prelude::*;

/// A test vector of BIP-39.
const WORDS: &str = "legal winner thank year wave sausage worth useful legal winner thank yellow";
const ADDRESS: &str = "n1r5v5srda7xfth3hn2s26txvrcrntldjuf0seg6";

#[test]
fn amounts_are_exact_in_every_locale() {
    for text in ["1234.5", "1234,5", "1,234.50", "1.234,5", "1 234,5", "1\u{202f}234,500", "1'234.5", " 1234.50000000 "]
    {
        assert_eq!(base_units(text, 6, Spreadsheet), Ok(1_234_500_000), "{text}");
    }
    assert_eq!(base_units("0.250", 6, Spreadsheet), Ok(250_000));
    assert_eq!(base_units("1.234.567", 0, Spreadsheet), Ok(1_234_567));
    assert_eq!(base_units("1.0", 0, Plain), Ok(1));
    assert_eq!(
        [Plain, DecimalPoint, DecimalComma].map(|notation| base_units("25.000", 1, notation).unwrap()),
        [250, 250, 250_000]
    );
    assert_eq!(split_amount("1.5 NYM"), Ok(("1.5", Some("NYM"))));
    assert_eq!(split_amount("3ibc/27A0"), Ok(("3", Some("ibc/27A0"))));
}

#[test]
fn doubtful_amounts_are_refused() {
    let ambiguous =
        |grouped: &str, decimal: &str| AmountError::Ambiguous { grouped: grouped.into(), decimal: decimal.into() };
    for (text, error) in [
        ("25.000", ambiguous("25000", "25")),
        ("1,125", ambiguous("1125", "1.1250")),
        ("1.2E+07", AmountError::Scientific),
        ("-1", AmountError::Negative),
        ("10k", AmountError::Unit),
        ("1.0000001", AmountError::TooPrecise { decimals: 6 }),
        (&u128::MAX.to_string(), AmountError::TooLarge),
    ] {
        assert_eq!(base_units(text, 6, Spreadsheet), Err(error), "{text}");
    }
    for text in ["", "#N/A", "1.", "1 5", "1.2.3", "1,234 567.5", "5%", "(5)", "5nym"] {
        assert_eq!(base_units(text, 6, Spreadsheet), Err(AmountError::NotANumber), "{text}");
    }
    for text in ["1,5", "1,000", "1 000", "1.000.000", "25.000"] {
        assert!(base_units(text, 0, Plain).is_err(), "{text}");
    }
}

#[test]
fn dates_have_one_meaning() {
    for text in [
        "1798761600",
        "2027-01-01",
        "2027/1/1",
        "2027-01-01t00:00:00z",
        "2027-01-01 00:00 UTC",
        "2026-12-31 22:00-02:00",
    ] {
        assert_eq!(unix_seconds(text), Ok(1_798_761_600), "{text}");
    }
    for (text, error) in [
        ("20300101", DateError::Ambiguous),
        ("01/02/2027", DateError::Malformed),
        ("27-01-02", DateError::Malformed),
        ("2027-02-29", DateError::Malformed),
        ("2027-01-01 12:00", DateError::NoZone),
        ("1798761600000", DateError::Milliseconds),
        ("1969-12-31", DateError::TooEarly),
    ] {
        assert_eq!(unix_seconds(text), Err(error), "{text}");
    }
}

#[test]
fn countries_are_read_in_every_form() {
    for known in celes::Country::get_countries() {
        for text in [known.alpha2, known.alpha3, known.code, known.long_name] {
            assert_eq!(country(text), Ok(known.alpha2), "{text}");
        }
    }
    for (text, code) in [
        (" germany ", "DE"),
        ("UK", "GB"),
        ("United Kingdom", "GB"),
        ("Côte d’Ivoire", "CI"),
        ("Korea, Republic of", "KR"),
        ("Congo (the Democratic Republic of the)", "CD"),
        ("Cocos (Keeling) Islands", "CC"),
        ("North Macedonia", "MK"),
    ] {
        assert_eq!(country(text), Ok(code), "{text}");
    }
    for text in ["", "EU", "ZZ", "N/A", "Korea", "Georgia, USA", "DE,FR"] {
        assert!(country(text).is_err(), "{text}");
    }
}

#[test]
fn hosts_stand_alone() {
    assert_eq!(["::1", "203.0.113.7", "1.node-a.example"].map(check_host), [Ok(()), Ok(()), Ok(())]);
    assert_eq!(check_host("https://node.example/").unwrap_err().to_string(), "give node.example alone");
    for text in ["127.0.0.256", "1.2.3", "my node; echo hi", "a..b", "--help"] {
        assert_eq!(check_host(text), Err(nym_files::HostError::Malformed), "{text}");
    }
}

#[test]
fn urls_are_judged_by_their_host_and_port() {
    use nym_files::Reach::{self, Everybody, Local, Nobody};
    for (url, reach) in [
        ("https://user:1@a.example/rpc/?next=a,http://b", Everybody),
        ("http://[2001:db8::]/", Everybody),
        ("http://100.128.0.1:8000/", Everybody),
        ("http://100.64.0.1:8000/", Local),
        ("http://100.127.255.255/", Local),
        ("http://[::1]/", Local),
        ("http://[::ffff:a00:1]:8000/", Local),
        ("http://[::]:8000/", Nobody),
        ("http://a.example:0/", Nobody),
        ("https://a.example/,https://b.example/", Nobody),
        ("localhost:26657", Nobody),
    ] {
        assert_eq!(Reach::of_url(&url.parse().unwrap()), reach, "{url}");
    }
}

#[test]
fn pasted_mnemonics_give_the_same_words() {
    let words: Vec<_> = WORDS.split(' ').collect();
    for text in [
        WORDS.replacen('l', "L", 1),
        format!("\u{feff}“{}”.", words.join(",\u{a0}").to_uppercase()),
        format!("{words:?}"),
        (0..12).map(|index| format!("#{}: {}\r", index + 1, words[index])).collect(),
        (0..6).map(|row| format!("{}. {}\t{}{}\n", row + 1, words[row], row + 7, words[row + 6])).collect(),
        format!("{WORDS}\n{ADDRESS}\n"),
        format!("# wallet 2\nAddress: {ADDRESS}\nRecovery phrase:\n{WORDS} # keep safe"),
        format!("export MNEMONIC='{WORDS}'"),
        format!(r#"{{"address": "{ADDRESS}", "mnemonic": "{WORDS}"}}"#),
    ] {
        assert_eq!(mnemonic(&text).map(|read| read.to_string()).as_deref(), Ok(WORDS), "{text}");
    }
    for (text, error) in [
        (format!("{WORDS} passphrase"), MnemonicError::WordCount(13)),
        (WORDS.replace("worth", "w0rth"), MnemonicError::UnknownWord(7)),
        (WORDS.replace("yellow", "year"), MnemonicError::Checksum),
        (format!("1. {}", words.join(" 1. ")), MnemonicError::Numbering),
        (format!("{WORDS} 1234"), MnemonicError::Numbering),
        (format!(r#"[{{"mnemonic": "{WORDS}"}}, {{"mnemonic": "{WORDS}"}}]"#), MnemonicError::WordCount(25)),
    ] {
        assert_eq!(mnemonic(&text), Err(error), "{text}");
    }
}

proptest! {
    #[test]
    fn every_base_unit_is_kept(units: u128) {
        let text = format!("{}.{:06}", units / 1_000_000, units % 1_000_000);
        prop_assert_eq!([Plain, Spreadsheet].map(|notation| base_units(&text, 6, notation)), [Ok(units), Ok(units)]);
    }

    #[test]
    fn no_text_causes_a_panic(text in "[0-9eTZé’#:=.,( /\"\n-]{0,12}|[0-9.,' ]{13,60}|\\PC{0,200}") {
        let _any = (base_units(&text, 6, Spreadsheet), unix_seconds(&text), country(&text), check_host(&text), mnemonic(&text));
    }

    #[test]
    fn a_mnemonic_among_other_characters_is_read_exactly_or_refused(
        gaps in prop::collection::vec("[ \n,]|[ \n,]|[ \n,]|[ \n,]| [0-9é’#:=.,(/\"\t-]{0,3} ", 13),
    ) {
        let text: String = gaps.iter().zip(WORDS.split(' ').chain([""])).flat_map(|(gap, word)| [gap, word]).collect();
        if let Ok(read) = mnemonic(&text) {
            prop_assert_eq!(read.to_string(), WORDS);
        }
    }
}

#[test]
fn percentages_are_whole_and_at_most_100() {
    assert_eq!(["0", "20%", "100 %"].map(percentage), [Ok(0), Ok(20), Ok(100)]);
    for text in ["101", "0.2", "-1", "%"] {
        assert!(percentage(text).is_err(), "{text}");
    }
}

#[test]
fn times_are_written_in_utc_or_as_their_number() {
    assert_eq!([0, 1_800_796_654].map(format_time), ["1970-01-01T00:00:00Z", "2027-01-24T13:17:34Z"]);
    assert_eq!([-1, 1_800_796_654].map(format_date), ["1969-12-31", "2027-01-24"]);
    assert_eq!(format_time(u64::MAX), u64::MAX.to_string());
    assert_eq!(format_date(i64::MAX), i64::MAX.to_string());
}

#[test]
fn durations_are_exact_or_in_the_unit_that_fits() {
    assert_eq!(format_duration(129_600), "1day 12h");
    let spans = [0, 119, 3600, 7200, 1_000_000].map(format_span);
    assert_eq!(spans, ["0 s", "119 s", "60 minutes", "2 hours", "11 days"]);
}
