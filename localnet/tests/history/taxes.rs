//! Tax files from two incomplete histories, and a reader that knows only the importer's rules.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use nym_history::{Holdings, Statement, parse_date};
use nyxd_client::bank_send;
use nyxlet::chain::Moment;
use nyxlet::clock::Nanos;
use nyxlet::mnemonic::PUBLIC_MNEMONIC;
use serde_json::{Value, json};

use super::contracts::{Deployed, NYM, unym};
use super::servers::Server;
use super::{Chain, our_contracts};

const BASES: [&str; 2] = ["paid", "accrued"];

/// One server has a gap from the third day to the fifth. The other begins on the second.
pub struct Exports {
    folder: PathBuf,
    gappy: Server,
    late: Server,
}

/// The balance and the rewards, in unym, of a wallet that has imported these files. By Koinly's manual, a record is skipped
/// if an earlier one has its time, amounts and hash. A deposit has no fee, and one in a withdrawal's own currency is ignored.
pub fn import(files: &[PathBuf]) -> (i128, i128) {
    let (mut seen, mut balance, mut income) = (BTreeSet::new(), 0, 0);
    for file in files {
        for record in csv::Reader::from_path(file).unwrap().deserialize::<BTreeMap<String, String>>() {
            let record = record.unwrap();
            let amount = |side: &str| -> i128 {
                let text = &record[&format!("{side} Amount")];
                let Some((whole, fraction)) = text.split_once('.') else {
                    assert_eq!(text, "");
                    return 0;
                };
                assert_eq!(record[&format!("{side} Currency")], "NYM");
                format!("{whole}{fraction:0<6}").parse().unwrap()
            };
            let (sent, received) = (amount("Sent"), amount("Received"));
            assert!(sent == 0 || received == 0, "it would be a trade: {record:?}");
            if seen.insert((record["Date"].clone(), sent, received, record["TxHash"].clone())) {
                balance += received - sent;
                income += if record["Label"] == "reward" { received } else { 0 };
            }
        }
    }
    (balance, income)
}

impl Exports {
    pub async fn start(deployed: &Deployed, folder: &Path) -> Self {
        let folder = folder.join("taxes");
        let gappy = Server::start(deployed, folder.join("gappy"), "").await;
        let late = Server::new(deployed, folder.join("late"), "");
        let text = deployed.network.to_env_text();
        let others = Vec::from_iter(text.lines().filter(|line| !line.starts_with("NYM_API"))).join("\n");
        let apis = json!([{"url": late.url}, {"url": gappy.url}]);
        fs::write(folder.join("both.env"), format!("{others}\nNYM_API={}\nNYM_APIS='{apis}'\n", late.url)).unwrap();
        Self { folder, gappy, late }
    }

    /// A day has two epochs.
    pub async fn after_epoch(&mut self, deployed: &Deployed, epoch: u32) {
        match epoch {
            2 => self.late.start_at_latest_block(deployed.chain()).await,
            4 => {
                self.gappy.catch_up(deployed.chain()).await;
                self.gappy.kill().await;
            }
            8 => self.gappy.start_at_latest_block(deployed.chain()).await,
            // This day's earnings will still grow.
            10 => self.export(deployed, "first", "").await,
            _ => {}
        }
    }

    /// `truth` has the chain's holdings by date and account. The rows of the `complete` history have been checked against it.
    pub async fn check(&self, deployed: &Deployed, truth: &BTreeMap<(String, String), Holdings>, complete: &Server) {
        let dates = Vec::from_iter(BTreeSet::from_iter(truth.keys().map(|(date, _)| date.as_str())));
        let (second, last) = (dates[1], dates[dates.len() - 1]);
        self.export(deployed, "second", &format!(" --since {second} --until {last}")).await;
        let users = users(deployed);
        let refusal = self.gappy.cli(&format!("{users} --until {last} --csv ../gap.csv")).await.unwrap_err();
        assert!(refusal.contains("this history has a gap"), "{refusal}");
        assert!(!self.folder.join(format!("gap-{}.csv", deployed.users[0].address())).exists());
        let route = format!("{}/v1/history/accounts/{}/tax.csv", self.gappy.url, deployed.users[0].address());
        let served = reqwest::get(format!("{route}?until={last}")).await.unwrap();
        assert_eq!(served.status(), 404);
        assert!(served.text().await.unwrap().contains("this history has a gap"));
        for part in refusal.trim_end().split_once("a complete part with ").unwrap().1.split(", or with ") {
            self.gappy.cli(&format!("{users} {part}")).await.unwrap();
        }
        for account in users.split(' ') {
            let held = truth[&(last.to_owned(), account.to_owned())];
            let Statement { rows, .. } =
                complete.get(&format!("/v1/history/accounts/{account}/statement?until={last}")).await;
            let paid: i128 = rows.iter().map(|row| row.reward).sum();
            let earned: i128 = rows.iter().filter(|row| row.kind.is_earning()).map(|row| row.amount).sum();
            for (basis, balance, income) in
                [("paid", held.total() - held.rewards, paid), ("accrued", held.total(), earned)]
            {
                let file = |name: &str| self.folder.join(format!("{name}-{basis}-{account}.csv"));
                assert_eq!(import(&[file("first"), file("second")]), (balance, income), "{account}, {basis}");
            }
        }

        let account = deployed.users[0].address();
        let both: Value = self.cli(&format!("{account} -o json")).await.parse().unwrap();
        assert_eq!((&both["complete"], both["servers"].as_array().unwrap().len()), (&json!(true), 2));
        let alone = self.late.cli(account.as_ref()).await.unwrap_err();
        assert!(alone.contains(&format!("this history begins at {second}")) && alone.contains("--since"), "{alone}");
    }

    async fn export(&self, deployed: &Deployed, name: &str, range: &str) {
        self.gappy.catch_up(deployed.chain()).await;
        self.late.catch_up(deployed.chain()).await;
        let users = users(deployed);
        for basis in BASES {
            self.cli(&format!("{users} --require-complete --rewards {basis} --csv {name}-{basis}.csv{range}")).await;
        }
    }

    /// The output of `nym-cli mixnet statement` on a network that has both servers.
    async fn cli(&self, arguments: &str) -> String {
        let mut cli = tokio::process::Command::from(localnet::command("nym-cli").unwrap());
        cli.current_dir(&self.folder).args(["-c", "both.env", "mixnet", "statement"]).args(arguments.split(' '));
        let output = cli.output().await.unwrap();
        assert!(output.status.success(), "{arguments}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }
}

fn users(deployed: &Deployed) -> String {
    Vec::from_iter(deployed.users.iter().map(|user| user.address().to_string())).join(" ")
}

/// The date, the amount sent, the amount received and the hash of each record without a label.
fn transfers(file: &Path) -> Vec<[String; 4]> {
    let records = csv::Reader::from_path(file).unwrap().into_deserialize::<BTreeMap<String, String>>();
    let records = records.map(Result::unwrap).filter(|record| record["Label"].is_empty());
    records
        .map(|record| ["Date", "Sent Amount", "Received Amount", "TxHash"].map(|name| record[name].clone()))
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn own_transfers_match_and_each_payment_has_one_quarter_and_its_days_price() {
    let (chain, folder) = (Chain::start(), tempfile::tempdir().unwrap());
    let deployed = Deployed::new(&chain.rpc(), PUBLIC_MNEMONIC, &our_contracts(), 4).await;
    let server = Server::start(&deployed, folder.path().into(), "").await;
    let (payer, own) = (&deployed.users[0], Vec::from_iter(deployed.users.iter().map(|user| user.address())));
    let warp = async |days: i64, seconds: i64| {
        let time = parse_date("2101-01-01").unwrap() + days * 86_400 + seconds;
        chain.0.chain().warp(Moment::To(Nanos(time * 1_000_000_000))).await.unwrap();
    };
    warp(1, 3600).await;
    let payments = [(1, 5), (2, 5), (3, 7), (1, 5), (3, 5)];
    let payments = payments.map(|(to, amount)| bank_send(own[0], own[to], &[unym(amount * NYM)]));
    payer.execute_messages(payments.into(), "").await.unwrap();
    // In New York, 04:30 UTC is after midnight on 1 April, and before it on 1 January.
    for (days, amount) in [(90, 111), (365, 222)] {
        warp(days, 4 * 3600 + 1800).await;
        deployed.admin.send(own[1], vec![unym(amount * NYM)], "").await.unwrap();
    }
    server.catch_up(deployed.chain()).await;

    server.cli(&format!("{} --since 2101-01-02 --until 2101-01-02 --csv own.csv", users(&deployed))).await.unwrap();
    let file = |account: usize| folder.path().join(format!("own-{}.csv", own[account]));
    let mut withdrawals = transfers(&file(0));
    assert_eq!(withdrawals.len(), 5);
    for [date, _, amount, hash] in (1..4).flat_map(|account| transfers(&file(account))) {
        // Koinly merges them if the hashes are equal, and the withdrawal is not later.
        let found = withdrawals.iter().position(|[sent, same, _, id]| (same, id) == (&amount, &hash) && *sent <= date);
        withdrawals.remove(found.unwrap_or_else(|| panic!("{date} {amount} {hash} is not in {withdrawals:?}")));
    }
    assert!(withdrawals.is_empty(), "{withdrawals:?}");
    for (account, gain) in [(0, deployed.holdings(own[0]).await.balance - 1_000_000_000_000), (1, 10_000_000)] {
        assert_eq!(import(&[file(account), file(account)]), (gain, 0));
    }

    let prices = "snapped_at,price,market_cap,total_volume\n2101-01-02 00:00:00 UTC,0,0,0\n\
                  2101-04-01 00:00:00 UTC,0.5,9,9\n2101-12-31 00:00:00 UTC,9,9,9\n2102-01-01 00:00:00 UTC,0.25,9,9\n";
    fs::write(folder.path().join("nym-eur-max.csv"), prices).unwrap();
    let refusal = server.cli(&format!("{} --prices nym-eur-max.csv --csv unpriced.csv", own[1])).await.unwrap_err();
    assert!(refusal.contains("2101-01-02: add them") && refusal.contains("--since 2101-01-03"), "{refusal}");
    assert!(!folder.path().join("unpriced.csv").exists());
    for (since, until, amount, value) in [
        ("2101-01-03", "2101-03-31", "0.000000", "0.000000"),
        ("2101-04-01", "2101-06-30", "111.000000", "55.500000"),
        ("2101-10-01", "2101-12-31", "222.000000", "55.500000"),
        ("2102-01-01", "2102-03-31", "0.000000", "0.000000"),
    ] {
        let period = format!("--since {since} --until {until} --time-zone America/New_York");
        server.cli(&format!("{} {period} --csv {since}.csv", own[1])).await.unwrap();
        let query = format!("since={since}&until={until}&time_zone=America/New_York");
        let served = reqwest::get(format!("{}/v1/history/accounts/{}/tax.csv?{query}", server.url, own[1])).await;
        let written = fs::read_to_string(folder.path().join(format!("{since}.csv"))).unwrap();
        assert_eq!(served.unwrap().text().await.unwrap(), written);
        let arguments = format!("{} {period} --prices nym-eur-max.csv", own[1]);
        let text = server.cli(&arguments).await.unwrap();
        let expected = [
            format!("\nOther transfers: {amount}\n"),
            format!("\nValue of other transfers: {value} EUR\n"),
            "Prices are in EUR, from the column \"price\"".to_owned(),
        ];
        assert!(expected.iter().all(|line| text.contains(line)), "{text}");
        let report: Value = server.cli(&format!("{arguments} -o json")).await.unwrap().parse().unwrap();
        let values = &report["values"];
        assert_eq!((&values["other_transfers"], &values["days_without_price"]), (&json!(value), &json!([])));
    }
}
