#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

use clap::Parser;
use nym_files::format_date;

use super::{Options, Prices};
use crate::table::Fault;

/// What most tables below say, in millionths.
const TWO_DAYS: &str = "2027-01-12 41200, 2027-01-13 43500";

#[derive(Parser)]
struct Command {
    #[command(flatten)]
    options: Options,
}

/// The arguments begin with the file's name.
fn parse(table: &str, arguments: &str) -> Result<Prices, Fault> {
    let command = Command::try_parse_from(["statement", "--prices"].into_iter().chain(arguments.split(' ')));
    Prices::parse(table, &command.unwrap().options, "NYM")
}

/// Each day that has a price, with the value of a million base units in its last second.
fn days(prices: &Prices) -> String {
    let day = |day: &i64| format!("{} {}", format_date(*day), prices.value(1_000_000, day + 86_399).unwrap());
    Vec::from_iter(prices.by_day.keys().map(day)).join(", ")
}

fn read(table: &str, arguments: &str) -> String {
    days(&parse(table, arguments).unwrap_or_else(|fault| panic!("{table}: {fault:?}")))
}

/// The file's name and options, the column, the currency and the table. The layouts are the services', the numbers ours.
const EXPORTS: [(&str, &str, &str, &str); 17] = [
    (
        "nym-eur-max.csv",
        "price",
        "EUR",
        "snapped_at,price,market_cap,total_volume\n2027-01-12 00:00:00 UTC,0.0412,34000000.0,900000.0\n\
         2027-01-13 00:00:00 UTC,0.0435,,800000.0\n",
    ),
    (
        "coingecko.csv",
        "close_price_usd",
        "USD",
        "event_date,close_price_usd,market_cap_usd,volume_usd\n2027-01-12 00:00:00 UTC,0.0412,-1,9.5\n\
         2027-01-13 00:00:00 UTC,0.0435,0,8.5\n2027-01-14 00:00:00 UTC,\"\",3,7.5\n",
    ),
    (
        "coinmarketcap.csv --currency chf",
        "close",
        "CHF",
        "timeOpen;timeClose;timeHigh;timeLow;name;open;high;low;close;volume;marketCap;timestamp\n\
         \"2027-01-13T00:00:00.000Z\";\"2027-01-13T23:59:59.999Z\";\"2027-01-13T09:00:00.000Z\";\"2027-01-13T01:00:00.000Z\";\"2781\";0.0412;0.05;0.03;0.0435;8;9;\"2027-01-13T23:59:59.999Z\"\n\
         \"2027-01-12T00:00:00.000Z\";\"2027-01-12T23:59:59.999Z\";\"2027-01-12T09:00:00.000Z\";\"2027-01-12T01:00:00.000Z\";\"2781\";0.04;0.05;0.03;0.0412;8;9;\"2027-01-12T23:59:59.999Z\"\n",
    ),
    (
        "coinmarketcap.csv --currency USD",
        "priceClose",
        "USD",
        "timeOpen;timeClose;priceOpen;priceHigh;priceLow;priceClose;volume\n\
         1,79968E+12;1,79977E+12;0,04;0,05;0,03;0,0412;8\n1,79977E+12;1,79986E+12;0,04;0,05;0,03;0,0435;8\n",
    ),
    (
        "coinmarketcap.csv --currency USD",
        "Close**",
        "USD",
        "Date\tOpen*\tHigh\tLow\tClose**\tVolume\tMarket Cap\nJan 13, 2027\t$0.04\t$0.05\t$0.03\t$0.0435\t$900,000\t$1\n\
         Jan 12, 2027\t$0.04\t$0.05\t$0.03\t$0.0412\t$900,000\t$1\n",
    ),
    (
        "coin_Nym.csv --currency USD",
        "Close",
        "USD",
        "SNo,Name,Symbol,Date,High,Low,Open,Close,Volume,Marketcap\n1,Nym,NYM,2027-01-12 23:59:59,0.05,0.03,0.04,0.0412,8,9\n\
         2,Nym,NYM,2027-01-13 23:59:59,0.05,0.03,0.04,0.0435,8,9\n",
    ),
    (
        "coinpaprika.csv --currency USD",
        "price",
        "USD",
        "timestamp,price,volume_24h,market_cap\n2027-01-12T00:00:00Z,0.0412,8,9\n2027-01-13T00:00:00Z,0.0435,8,9\n",
    ),
    (
        "coinpaprika.csv --currency USD",
        "close",
        "USD",
        "time_open,time_close,open,high,low,close,volume,market_cap\n\
         2027-01-12T00:00:00Z,2027-01-12T23:59:59Z,0.04,0.05,0.03,0.0412,8,9\n\
         2027-01-13T00:00:00Z,2027-01-13T23:59:59Z,0.04,0.05,0.03,0.0435,8,9\n",
    ),
    (
        "NYM-USD.csv",
        "Close",
        "USD",
        "Date,Open,High,Low,Close,Adj Close,Volume\n2027-01-11,null,null,null,null,null,null\n\
         2027-01-12,0.04,0.05,0.03,0.041200,0.041,8\n2027-01-13,0.04,0.05,0.03,0.043500,0.043,8\n",
    ),
    (
        "yfinance.csv",
        "Close",
        "GBP",
        "Price,Close,High,Low,Open,Volume\nTicker,NYM-GBP,NYM-GBP,NYM-GBP,NYM-GBP,NYM-GBP\nDate,,,,,\n\
         2027-01-12,0.0412,0.05,0.03,0.04,8\n2027-01-13,0.0435,0.05,0.03,0.04,8\n",
    ),
    (
        "exchange.csv",
        "Close",
        "USDT",
        "https://example.com\nUnix,Date,Symbol,Open,High,Low,Close,Volume NYM,Volume USDT\n\
         1799798400000,2027-01-13,NYMUSDT,0.04,0.05,0.03,0.0435,8,9\n1799712000000,2027-01-12,NYMUSDT,0.04,0.05,0.03,0.0412,8,9\n",
    ),
    (
        "NYMUSDT-1d-2027-01.csv",
        "5",
        "USDT",
        "1799712000000000,0.04,0.05,0.03,0.0412,8,1799798399999999,9,7,1,1,0\n\
         1799798400000000,0.04,0.05,0.03,0.0435,8,1799884799999999,9,7,1,1,0\n",
    ),
    (
        "binance.csv --currency USD",
        "5",
        "USD",
        "1.79971E+12,0.04,0.05,0.03,0.0412,8,1.7998E+12,9,7,1,1,0\n1.7998E+12,0.04,0.05,0.03,0.0435,8,1.79988E+12,9,7,1,1,0\n",
    ),
    ("NYMEUR_1440.csv", "5", "EUR", "1799712000,0.04,0.05,0.03,0.0412,8,7\n1799798400,0.04,0.05,0.03,0.0435,8,7\n"),
    (
        "kucoin.csv --currency USD",
        "3",
        "USD",
        "1799712000,0.04,0.0412,0.05,0.03,8,7\n1799798400,0.04,0.0435,0.05,0.03,8,7\n",
    ),
    (
        "NYM_USDT-202701.csv",
        "3",
        "USDT",
        "1799712000,8000,0.0412,0.05,0.03,0.04\n1799798400,8000,0.0435,0.05,0.03,0.04\n",
    ),
    (
        "coinbase.csv --currency USD",
        "5",
        "USD",
        "1799712000,0.03,0.05,0.04,0.0412,8\n1799798400,0.03,0.05,0.04,0.0435,8\n",
    ),
];

#[test]
fn exports_are_read_as_downloaded_and_as_a_spreadsheet_saves_them() {
    for (arguments, column, currency, table) in EXPORTS {
        let mut forms = vec![table.to_owned(), format!("My prices\n\n{table}")];
        if !table.contains([';', '\t']) {
            let german = table.replace(',', ";").replace("0.0", "0,0").replace("2027-01-12", "12.01.2027");
            forms.push(german.replace("2027-01-13", "13.01.2027"));
            forms.push(format!("My prices,,,\n,,,\n{table}"));
            forms.push(table.replace("2027-01-12", "1/12/27").replace("2027-01-13", "1/13/27"));
            forms.push(format!("{table}Total,1,1,1,1,1\n{table}").replace("https://example.com\n", ""));
        }
        // The rows of units below a header are not expected a second time.
        for form in forms.iter().filter(|form| form.matches("Ticker").count() < 2) {
            let prices = parse(form, arguments).unwrap_or_else(|fault| panic!("{form}: {fault:?}"));
            assert_eq!(
                (days(&prices).as_str(), prices.column.as_str(), prices.currency),
                (TWO_DAYS, column, currency),
                "{form}"
            );
        }
    }
}

#[test]
fn a_table_of_two_columns_needs_no_option() {
    for (table, currency) in [
        ("date,USD\n2027-01-12 00:00:00 UTC,0.0412\n2027-01-13 00:00:00 UTC,0.0435", "USD"),
        ("Datum;EUR\n2027-01-12;0,0412\n2027-01-13;0,0435", "EUR"),
        ("date,USD\n2024-05-05,null\n2027-01-12,0.0412\n2027-01-13,0.0435", "USD"),
        ("date,USD\n2027-01-11,0\n2027-01-12,0.0412\n2027-01-13,0.0435\n2027-01-14,\n2027-01-15,#N/A", "USD"),
        ("# Mine\n,btc,price\n2027/1/12,0.0412\n2027-01-13,0.043500000000000000000000999", "BTC"),
        ("Price,sek\n2027-01-12,4.12e-2\n2027-01-13,.0435", "SEK"),
        ("Päivä;Hinta\n12.1.2027;0,0412 €\n13.1.2027;4,35E-02 €\nLähde: oma", "EUR"),
        ("Details,Values\nprice,day\nJPY,\n0.0412,2027-01-12\n0.0435,2027-01-13", "JPY"),
        ("date,RMB\n2027-01-12,0.0412\n2027-01-13,0.0435", "RMB"),
        ("date,xmr,NYM\n2027-01-12,0.0412\n2027-01-13,0.0435", "XMR"),
        ("2027-01-12\t0.0412 CAD\n2027-01-13\t0.0435 CAD", "CAD"),
    ] {
        let prices = parse(table, "p.csv").unwrap_or_else(|fault| panic!("{table}: {fault:?}"));
        assert_eq!((days(&prices).as_str(), prices.currency), (TWO_DAYS, currency), "{table}");
    }
    assert_eq!([read("date,USD\n2027-01-12,0", "p.csv"), read("date,USD", "p.csv")], ["", ""]);
}

#[test]
fn a_price_belongs_to_its_utc_day() {
    let cells = "2027-01-13|20270113|46400|46400,75|13-Jan-27|13 January 2027|Wed, Jan 13, 2027|1/13/2027 12:00:00 AM|\
        13/01/2027 11:59 PM|1799798400|1799884799999|1.7997984E+9|2027-01-13 00:00:00+13:00|2027-01-12T19:00:00-05:00|\
        2027-01-14 00:30 +0100|2027-01-13 00:00:00 CET|2027-01-13 23:00:00 +0000 UTC";
    for cell in cells.split('|') {
        assert_eq!(read(&format!("date;EUR\n{cell};1"), "p.csv"), "2027-01-13 1000000", "{cell}");
    }
    for table in [
        "close_time,close\n2027-01-13 00:00:00,0.0412\n2027-01-14 00:00:00,0.0435",
        "close date,close\n2027-01-12,0.0412\n2027-01-13,0.0435",
        "open_time,close\n2027-01-11 16:00,0.0412\n2027-01-12 16:00,0.0435",
        "time,open,close\n2027-01-11T16:00:00Z,1,0.0412\n2027-01-12T16:00:00Z,1,0.0435",
        "open_time,close\n2027-01-12 12:00,9\n2027-01-12 18:00,0.0412\n2027-01-13 00:00,0.0435",
        "time,price\n2027-01-12 00:00,0.0412\n2027-01-13 14:07,9\n2027-01-13 00:00,0.0435",
    ] {
        assert_eq!(read(table, "p.csv --currency EUR"), TWO_DAYS, "{table}");
    }
}

#[test]
fn an_ambiguous_table_names_the_option_that_settles_it() {
    for (table, line, advice, options, expected) in [
        ("Date,NYM\n2027-01-12,0.0412", 1, "\"NYM\" names no currency", "--currency USD", "2027-01-12 41200"),
        ("date,price\n2027-01-12,$2", 1, "--currency", "--currency AUD", "2027-01-12 2000000"),
        ("Range,EUR\ndate,Price (all markets)\n2027-01-12,2", 2, "--currency", "--currency USD", "2027-01-12 2000000"),
        ("2027-01-12,2", 1, "like date,EUR", "--currency EUR", "2027-01-12 2000000"),
        ("date,USD,EUR\n2027-01-12,2,3", 1, "both \"USD\" and \"EUR\"", "--currency EUR", "2027-01-12 3000000"),
        (
            "date,EUR\n01/01/2027,0\n01/02/2027,2",
            3,
            "--date-order dmy or mdy",
            "--date-order dmy",
            "2027-02-01 2000000",
        ),
        ("date,EUR\n27-01-13,2", 2, "--date-order dmy or ymd", "--date-order ymd", "2027-01-13 2000000"),
        ("date;JPY\n2027-01-12;1,234", 2, "--decimal-mark", "--decimal-mark comma", "2027-01-12 1234000"),
        ("Tanggal;IDR\n13/01/2027;3.298", 2, "--decimal-mark", "--decimal-mark comma", "2027-01-13 3298000000"),
        ("date,EUR\n2027-01-12,1.234", 2, "--decimal-mark", "--decimal-mark point", "2027-01-12 1234000"),
        ("date,bid EUR,ask EUR\n2027-01-12,2,3", 1, "--price-column", "--price-column 3", "2027-01-12 3000000"),
        (
            "Date,BTC,NYM\n2027-01-12,90000,2",
            1,
            "both \"BTC\" and \"NYM\"",
            "--price-column NYM --currency USD",
            "2027-01-12 2000000",
        ),
        ("date,Open €\n2027-01-12,2", 1, "--price-column", "--price-column 2", "2027-01-12 2000000"),
        ("2027-01-12,2,800,90", 1, "without a header", "--price-column 2 --currency EUR", "2027-01-12 2000000"),
    ] {
        let (found, reason) = parse(table, "p.csv").unwrap_err();
        assert!(found == line && reason.contains(advice), "{table}: {found}: {reason}");
        assert_eq!(read(table, &format!("p.csv {options}")), expected, "{table}");
    }
    assert_eq!(read("date,EUR\n2027-01-12,1.234\n2027-01-13,0.5", "p.csv"), "2027-01-12 1234000, 2027-01-13 500000");
    let rupiahs = read("Tanggal;IDR\n12/01/2027;3.298\n13/01/2027;3.310,5", "p.csv");
    assert_eq!(rupiahs, "2027-01-12 3298000000, 2027-01-13 3310500000");
    assert_eq!(read("date;EUR\n2027-01-12;1,234\n2027-01-13;0,5", "p.csv"), "2027-01-12 1234000, 2027-01-13 500000");
    assert_eq!(parse("date,price\n2027-01-12,2", "nym-usd-max.csv --currency EUR").unwrap().currency, "EUR");
    assert_eq!(parse("date,USDT\n2027-01-12,2", "p.csv --currency USD").unwrap().currency, "USD");
}

#[test]
fn a_table_that_would_give_wrong_values_is_refused_with_its_line() {
    let weekly = "Date,Open,Close\n2027-01-04,1,2\n2027-01-11,1,2\n2027-01-18,1,2\n2027-01-25,1,2";
    for (table, line, cause) in [
        ("", 1, "no rows"),
        ("date\n2027-01-01", 2, "one column"),
        ("[{\"price\": 1}]", 1, "JSON"),
        ("date,EUR\n2027-01-01,0,05", 2, "decimal point"),
        ("date,EUR\n2027-02-30,1", 2, "like 2027-01-31"),
        ("date,EUR\n2027-01-01,1\n,2", 3, "the date \"\""),
        ("date,EUR\n13/01/2027,1\n01/14/2027,1", 3, "order of the earlier rows"),
        ("date,EUR\n2027-01-01 20:00 EST,1", 2, "an offset"),
        ("date,EUR\n1.8E+12,1", 2, "rounded"),
        ("date,EUR\n2027-01-01,-1", 2, "negative"),
        ("date,EUR\n2027-01-01,about 1\n2027-01-02,1", 2, "write a number"),
        ("2027-01-01,about 1\n2027-01-02,1", 1, "write a number"),
        ("date,EUR\nyesterday,1\n2027-01-02,1", 2, "the date \"yesterday\""),
        ("date,EUR\n2027-01-01,1e99", 2, "too large"),
        ("date;EUR\n2027-01-01;1.041.234", 2, "a spreadsheet has taken"),
        ("date,EUR\n2027-01-01,1\n2027-01-01,2", 3, "a price already, in line 2"),
        ("date,EUR\n2027-01-01,1\ndate,USD\n2027-01-02,2", 3, "the date \"date\""),
        ("date,EUR,note\n2027-01-01,1,\"a\n2027-01-02,1,b", 2, "a quote"),
        ("date,USD\n2027-01-01,1", 1, "in USD, but --currency is EUR"),
        ("date,price\n2027-01-01,$1", 2, "dollar sign"),
        ("date,pair,close\n2027-01-01,NYM/EUR,1\n2027-01-02,NYM/USD,1", 3, "keep one currency"),
        ("date,close,EUR rate\n2027-01-01,1,2", 1, "could be the price"),
        ("date,NYM per EUR\n2027-01-01,20", 1, "not the price of one NYM"),
        ("date,EUR,note\n2027-01-01,1,05", 2, "may be one number"),
        ("date,symbol,close\n2027-01-01,BTC/EUR,43000", 2, "else than NYM"),
        ("date,symbol,price_eur\n2027-01-01 00:00:01,BTC,43000\n2027-01-01 00:00:02,NYM,1", 2, "else than NYM"),
        ("Name,Date,Close\nDogecoin,2027-01-01,1", 2, "else than NYM"),
        ("Datum,Paar,Kurs\n2027-01-01,ETC-EUR,1", 2, "else than NYM"),
        ("Currency,Date,Close\nBTC,2027-01-01,1", 2, "a price of BTC"),
        ("Date,NYM/USD,USD/EUR\n2027-01-01,0.21,0.92", 1, "else than NYM"),
        ("Date,EUR/NYM\n2027-01-01,4.76", 1, "else than NYM"),
        ("Date,ETH price (EUR)\n2027-01-01,1", 1, "else than NYM"),
        ("Price,Close\nTicker,DOGE-EUR\n2027-01-01,1", 2, "else than NYM"),
        ("time,PriceUSD,ReferenceRate,ReferenceRateBTC\n2027-01-01,1,1,2", 1, "has prices in USD"),
        ("date,price in cents\n2027-01-01,4", 1, "not the price of one NYM"),
        ("date,price (¢)\n2027-01-01,4", 1, "not the price of one NYM"),
        ("date,price\n2027-01-01,4.12¢", 2, "write a number"),
        ("timeOpen,timeClose,close\n2027-01-01,2027-01-31,1", 2, "more than one day"),
        (weekly, 2, "more than one day"),
    ] {
        let (found, reason) = parse(table, "p.csv --currency EUR").expect_err(table);
        assert!(found == line && reason.contains(cause), "{table}: {found}: {reason}");
    }
    for name in ["btc-eur-max.csv", "ETHEUR-1d.csv"] {
        assert!(parse("date,EUR\n2027-01-01,1", name).unwrap_err().1.contains("else than NYM"), "{name}");
    }
}
