#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

use nym_network::ChainDetails;
use tempfile::NamedTempFile;

use super::DecimalMark;
use crate::bulk::{delegations, payouts};

/// `@` stands for an address.
fn file(text: &str) -> NamedTempFile {
    let file = NamedTempFile::new().unwrap();
    std::fs::write(&file, text.replace('@', "n1r5v5srda7xfth3hn2s26txvrcrntldjuf0seg6")).unwrap();
    file
}

fn paid(text: &str) -> Result<Vec<String>, String> {
    let rows = payouts::read(file(text).path(), &ChainDetails::nyx(), None).map_err(|error| error.to_string())?;
    Ok(rows.iter().map(|row| row.amount.to_string()).collect())
}

fn staked(text: &str, mark: Option<DecimalMark>) -> Result<Vec<(u32, u128)>, String> {
    let rows = delegations::read(file(text).path(), &ChainDetails::nyx(), mark).map_err(|error| error.to_string())?;
    Ok(rows.into_iter().map(|(node_id, (amount, _))| (node_id, amount)).collect())
}

#[test]
fn saved_forms_of_a_payout_give_the_same_amount() {
    for text in [
        "@,1234.5,nym",
        "@,1234500000,uNYM,\r\n,,,\r\n \r\n# done",
        "\u{feff}sep=;\nAddress;Amount;Denom\n@;1.234,5;NYM\n",
        "denom\tnote\tamount\trecipient\rnym\t7 days\t1\u{a0}234,5\t@\r",
        "Name,Payout address,Amount (NYM),Amount (USD)\n\"Li, \nAnn\",@,\"1,234.50\",9\n",
        "Empfänger,Betrag,Währung\n@, \"1234.5\", nym\n",
        "# say,\"hello\n#@,9,nym\n@,1234.5,nym,rent\n",
        "```csv\n@,1234.5 nym\n```\n",
    ] {
        assert_eq!(paid(text), Ok(vec!["1234500000unym".to_owned()]), "{text}");
    }
}

#[test]
fn headers_and_units_count() {
    for text in [
        "3.0,0.25,",
        "3,0.250,my node",
        "3,250000,unym",
        "node_id,amount_unym\n3,250000",
        "amountUnym;nodeId\n250000;3",
        "uNYM,Node name,Node\n250000,5,3",
        "id,node_id,stake per node,unit\n1,3,250000,unym",
        "Knoten;Einsatz in unym\n3;250000",
    ] {
        assert_eq!(staked(text, None), Ok(vec![(3, 250_000)]), "{text}");
    }
}

#[test]
fn three_digits_after_a_mark_need_a_reason_to_be_read() {
    assert_eq!(staked("4,25.000", Some(DecimalMark::Point)), Ok(vec![(4, 25_000_000)]));
    assert_eq!(staked("4,25.000", Some(DecimalMark::Comma)), Ok(vec![(4, 25_000_000_000)]));
    assert_eq!(staked("4,25.000\n5,0.125", None), Ok(vec![(4, 25_000_000), (5, 125_000)]));
    assert_eq!(staked("4,12.345\n5,1.5", None), Ok(vec![(4, 12_345_000), (5, 1_500_000)]));
    assert_eq!(staked("4;12.500\n5;1.250,5", None), Ok(vec![(4, 12_500_000_000), (5, 1_250_500_000)]));
    for text in ["@,25.000,nym", "address,amount,denom\n@,12.500,nym\n@,3,nym", "@,25.000,unym\n@,1.5,nym"] {
        assert!(paid(text).expect_err(text).contains("--decimal-mark"), "{text}");
    }
}

#[test]
fn a_note_that_starts_with_three_digits_is_no_part_of_the_amount() {
    assert_eq!(staked("amount,node_id,note\n100,7,250 shares,x", None), Ok(vec![(7, 100_000_000)]));
    assert_eq!(staked("amount,node_id,note\n100,123,250 shares,x", None), Ok(vec![(123, 100_000_000)]));
}

#[test]
fn refusals_name_the_line_and_the_cause() {
    let (long, endless) = (format!("{},1,nym", "x".repeat(60_000)), "x".repeat(70_000));
    let payouts = [
        ("@,1,nym\n#N/A,250,nym\n", 2, "spreadsheet error"),
        ("@,1,nym\r\n\r\n# note\r\n@,x,nym\r\n", 4, "\"x\""),
        ("@,1,nym,\"two\nlines\"\n@,0,nym", 3, "is 0"),
        ("@,1,nym,\"\n@,2,nym,\"\n@,3,nym", 1, "quote"),
        ("@,1,5,nym", 1, "in quotes"),
        ("@,1.5,unym", 1, "\"1.5\""),
        ("@,1.5,nym.", 1, "\"nym.\""),
        ("@,1,", 1, "denom is missing"),
        ("@,x,nym\n@,1,nym", 1, "\"x\""),
        ("@,1,unym,2027-01-01T00:00:00Z,AB12", 1, "extra number"),
        ("address,amount_unym,denom\n@,1,nym", 2, "two units"),
        ("note,address,amount,denom\n#12,@,1,nym", 2, "comment or a row"),
        ("March\n\naddress,amount,denom\n@,1,nym", 1, "header is in line 3"),
        ("@,1,nym\nTotal,1,nym", 2, "totals"),
        ("address,amount,denom,memo\n@,250,nym,104729", 2, "\"memo\" would be ignored"),
        ("address,amount,Memo\n@,1 nym,\n@,1 nym,mine", 3, "\"Memo\" would be ignored"),
        ("Destination tag;To;NYM\n7;@;1", 2, "would be ignored"),
        ("address,amount_nym,status\n@,1,open\n@,1,sent", 3, "would be ignored"),
        ("address,amount_nym,status\n@,1,Paid", 2, "would be ignored"),
        ("address,amount_nym,note\n@,1,500", 2, "\"1,500\" may be one number"),
        ("@ 1 nym", 1, "one column"),
        ("", 1, "no rows"),
        (&long, 1, "not an address"),
        (&endless, 1, "longer than"),
    ];
    let delegations = [
        ("4;25.000", 1, "--decimal-mark"),
        ("3,\"1,5\"\n4,25.000", 2, "--decimal-mark"),
        ("3,12.500\n4,1.250.000\n5,1.5", 1, "--decimal-mark"),
        ("4,\"25,000\"", 1, "--decimal-mark"),
        ("3;1,5\n4;12.345", 2, "--decimal-mark"),
        ("node,amount,action\n4,25,undelegate", 2, "would be ignored"),
        ("amount,node_id,note\n25,1,7", 2, "may be one number"),
        ("4,25,000", 1, "extra number"),
        ("node,amount,note\n4,25,000,mine", 2, "extra number"),
        ("amount,node_id,note\n1,500,7,mine", 2, "extra number"),
        ("amount,node_id,note\n1,500,7.0,mine", 2, "extra number"),
        ("amount,node_id,name,note\n1,250,000.50,7,mine", 2, "extra number"),
        ("amount,node_id,name,note\n1,250,000 NYM,7,mine", 2, "extra number"),
        ("amount,node_id,name,note\n1,250,000 tokens,7,mine", 2, "extra number"),
        ("3,1\n4,1\n3,2", 3, "node 3 is listed twice, first in line 1"),
        ("node,amount (µNYM)\n3,1", 1, "unclear"),
        ("node,amount_usd\n3,1", 1, "unclear"),
        ("node,old stake,new stake\n3,1,2", 1, "could be the amount"),
        ("# node_id,amount_unym\n3,250000", 2, "comment in line 1"),
        ("node,amount,denom\n3,5,unym\n4,5,", 3, "denom is missing"),
    ];
    let payouts = payouts.map(|(text, line, cause)| (paid(text).expect_err(text), line, cause));
    let delegations = delegations.map(|(text, line, cause)| (staked(text, None).expect_err(text), line, cause));
    for (error, line, cause) in payouts.into_iter().chain(delegations) {
        assert!(error.starts_with(&format!("line {line} ")) && error.contains(cause), "{line}, {cause}: {error}");
        assert!(error.len() < 500);
    }
}

#[test]
fn a_number_after_the_amount_is_refused_if_both_may_be_one() {
    let read = |cells: &str, mark| staked(&format!("node_id,amount,note\n7,{cells}"), mark);
    for note in ["5", "500", "500.25", "500 - rent", "500/month", "500: rent", "500.25 for Jan. and Feb."] {
        assert!(read(&format!("1,{note}"), None).unwrap_err().contains("may be one number"), "{note}");
        assert_eq!(read(&format!("1 nym,{note}"), None), Ok(vec![(7, 1_000_000)]), "{note}");
    }
    for note in ["rent", "2026-01-31", "1/31/2026", "31.01.2026", "12:30 UTC", "0.21"] {
        assert_eq!(read(&format!("1,{note}"), None), Ok(vec![(7, 1_000_000)]), "{note}");
    }
    assert_eq!(read("1,5", Some(DecimalMark::Point)), Ok(vec![(7, 1_000_000)]));
}

#[test]
fn columns_that_change_nothing_are_notes() {
    for text in [
        "address,amount,denom,memo\n@,1,nym,",
        "address,amount,denom,status\n@,1,nym,open",
        "address,amount,invoice,denom\n@,1,500,nym",
        "amount_nym,invoice,address\n1,500,@",
        "address,amount,note\n@,1 nym,500",
    ] {
        assert_eq!(paid(text), Ok(vec!["1000000unym".to_owned()]), "{text}");
    }
    assert_eq!(staked("node,amount,memo\n7,1,mine", None), Ok(vec![(7, 1_000_000)]));
}
