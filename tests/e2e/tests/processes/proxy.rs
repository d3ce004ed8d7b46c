//! The credential proxy as a process: its books are paid once, whatever fails.

use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use localnet::{Account, Localnet, User, beside, free_port};
use nym_ecash::TicketType::V1MixnetEntry;
use nym_net::Route;
use nym_ticketbooks::store::Purchase;
use nym_ticketbooks::{Buyer, CredentialProxy, HttpApis, ProxyError, Wait};
use nyxd_client::{AccountKey, SigningClient};
use rand::rngs::OsRng;
use serde_json::{Value, json};
use sqlx::ConnectOptions;
use sqlx::sqlite::SqliteConnectOptions;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};
use tokio::sync::mpsc;

use crate::processes::network::{Processes, eventually};
use crate::processes::user::ticket_of;

pub const TOKEN: &str = "a-token-of-the-backend";

pub struct Proxy {
    pub url: String,
    folder: PathBuf,
    env_file: PathBuf,
    wallet: Account,
    process: Option<Child>,
}

impl Proxy {
    pub async fn start(network: &Localnet, options: &str) -> Self {
        let (url, wallet) = (format!("http://127.0.0.1:{}", free_port().unwrap()), network.accounts.users[1].clone());
        let mut proxy =
            Self { url, folder: network.path("proxy"), env_file: network.env_file(), wallet, process: None };
        proxy.restart(options).await;
        proxy
    }

    fn command(&self, line: &str) -> Command {
        let mut command = Command::new(beside("nym-credential-proxy").unwrap());
        command.args(line.split_whitespace()).args(["-o", "json", "--log", "warn", "-c"]).arg(&self.env_file);
        command
            .env("NYM_CREDENTIAL_PROXY_MNEMONIC", self.wallet.mnemonic.to_string())
            .env("NYM_CREDENTIAL_PROXY_AUTH_TOKEN", TOKEN);
        command.env("NYM_CREDENTIAL_PROXY_BIND_ADDRESS", &self.url["http://".len()..]);
        command.arg("--folder").arg(&self.folder).stdout(Stdio::piped()).kill_on_drop(true);
        command
    }

    async fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            process.kill().await.unwrap();
        }
    }

    async fn restart(&mut self, options: &str) {
        self.kill().await;
        let mut process = self.command(&format!("run {options}")).spawn().unwrap();
        BufReader::new(process.stdout.as_mut().unwrap()).lines().next_line().await.unwrap().unwrap();
        self.process = Some(process);
    }

    async fn types(&self, line: &str) -> Value {
        let output = self.command(line).output().await.unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        serde_json::from_slice(&output.stdout).unwrap()
    }

    pub async fn voucher(&self, books: u32) -> String {
        self.types(&format!("voucher --books {books}")).await["codes"][0].as_str().unwrap().to_owned()
    }

    async fn call(&self, route: &str, token: &str, body: Option<&Value>) -> (u16, String) {
        let (http, url) = (reqwest::Client::builder().no_proxy().build().unwrap(), format!("{}{route}", self.url));
        let request = body.map_or_else(|| http.get(&url), |body| http.post(&url).body(body.to_string()));
        let response = request.bearer_auth(token).send().await.unwrap();
        (response.status().as_u16(), response.text().await.unwrap())
    }

    async fn figure(&self, name: &str) -> u64 {
        let (metrics, name) = (self.call("/metrics", TOKEN, None).await.1, format!("nym_credential_proxy_{name} "));
        metrics.lines().find_map(|line| line.strip_prefix(&name)).unwrap().parse().unwrap()
    }

    /// The ID of the one order that it has.
    async fn only_order(&self) -> i64 {
        let options = SqliteConnectOptions::new().filename(self.folder.join("proxy.db"));
        let mut connection = options.connect().await.unwrap();
        sqlx::query_scalar("SELECT id FROM book_order").fetch_one(&mut connection).await.unwrap()
    }

    async fn doctor_reports(&self, problem: &str) -> bool {
        let output = self.command("doctor --book-price 100").output().await.unwrap();
        !output.status.success() && String::from_utf8_lossy(&output.stdout).contains(problem)
    }

    async fn offers_transfers(&self) -> bool {
        self.call("/api/public/v1/health", TOKEN, None).await.1.contains("bookPrice")
    }

    async fn wait_for_offer(&self) {
        eventually("the offer of credit for transfers", async || self.offers_transfers().await).await;
    }

    fn account(&self, account: &Account) -> CredentialProxy {
        CredentialProxy::new(&self.url, key(account)).unwrap()
    }
}

fn key(account: &Account) -> AccountKey {
    AccountKey::from_mnemonic(&account.mnemonic.to_string(), 0, "n").unwrap()
}

async fn stranger(network: &Localnet, name: &str) -> (Account, User) {
    let account = Account::derive(&network.accounts.master.mnemonic, name).unwrap();
    (account.clone(), network.user(&account, name).await.unwrap())
}

/// Every request of this buyer to a signer times out.
fn without_signers(user: &User) -> Buyer<SigningClient, HttpApis> {
    let Buyer { store, ecash, dkg, .. } = &user.buyer;
    Buyer::new(store.clone(), ecash.clone(), dkg.clone(), HttpApis::new(Duration::ZERO, &Route::direct()).unwrap())
}

async fn deposits(network: &Localnet) -> u64 {
    network.quorum.ecash.latest_deposit().await.unwrap().map_or(0, |deposit| u64::from(deposit.id) + 1)
}

fn status<T: std::fmt::Debug>(outcome: Result<T, ProxyError>) -> u16 {
    let Err(ProxyError::Refused { status, .. }) = outcome else { panic!("{outcome:?}") };
    status
}

#[tokio::test(flavor = "multi_thread")]
async fn no_deposit_or_credit_is_lost_or_used_twice_when_the_proxy_is_killed_and_a_signer_is_down() {
    const ON_DEMAND: &str = "--deposits-buffer-size 0";
    let mut network = Processes::with_keys(4).await;
    let ((account, user), mut proxy) = (stranger(&network, "stranger").await, Proxy::start(&network, ON_DEMAND).await);
    let credit = proxy.account(&account);
    credit.redeem_voucher(&proxy.voucher(1000).await).await.unwrap();
    network.signer(4).kill().await;
    let book = without_signers(&user).order(&credit, V1MixnetEntry).await.unwrap();
    let key = book.ecash_secret_key.public_key().to_base58();
    assert_eq!(key, nyxd_client::ecash::contract::constants::SHARED_PUBLIC_KEY);

    // Each kill comes later than the last, until one comes too late. So they pass through all steps of a purchase.
    let (mut delay, mut interruptions) = (Duration::from_millis(5), 0);
    loop {
        let killing = async {
            while user.buyer.store.ordered(&credit).await.unwrap().is_empty() {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
            tokio::time::sleep(delay).await;
            proxy.kill().await;
            std::future::pending().await
        };
        let outcome = tokio::select! {
            outcome = user.buyer.order(&credit, V1MixnetEntry) => outcome,
            never = killing => never,
        };
        proxy.restart(ON_DEMAND).await;
        if outcome.is_ok() {
            break;
        }
        eventually("the interrupted order", async || user.buyer.order(&credit, V1MixnetEntry).await.is_ok()).await;
        (delay, interruptions) = (delay * 3 / 2, interruptions + 1);
    }
    assert!(interruptions > 0);

    // Below the threshold the order keeps its credit and its deposit.
    network.signer(3).kill().await;
    assert!(matches!(user.buyer.order(&credit, V1MixnetEntry).await, Err(ProxyError::Pending(_))));
    proxy.restart(ON_DEMAND).await;
    network.start_signers().await.unwrap();
    eventually("the pending order", async || user.buyer.order(&credit, V1MixnetEntry).await.is_ok()).await;
    let books = user.buyer.store.ticketbooks().await.unwrap().len() as u64;
    assert_eq!((books, credit.credit().await.unwrap()), (interruptions + 3, 1000 - books));
    let is_whole = async || deposits(&network).await == books + proxy.figure("deposits").await;
    eventually("every deposit to be a book or in stock", is_whole).await;
    assert!(network.accepts(&ticket_of(&user).await, account.address.as_ref()).await >= 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn credit_counts_once_and_spending_has_a_limit_also_after_a_restore() {
    const OPTIONS: &str = "--deposits-buffer-size 2 --book-price 100nym --daily-limit 300000000unym";
    let network = Processes::with_keys(1).await;
    let ((account, user), mut proxy) = (stranger(&network, "stranger").await, Proxy::start(&network, OPTIONS).await);
    let (payer, code) = (&network.accounts.users[0], proxy.voucher(2).await);
    let (credit, other) = (proxy.account(&account), proxy.account(payer));
    assert_eq!(status(user.buyer.order(&credit, V1MixnetEntry).await), 402);
    assert_eq!(status(credit.redeem_voucher("AAAAA").await), 404);
    for typed in [code.clone(), code.to_lowercase().replace('-', " ")] {
        assert_eq!(credit.redeem_voucher(&typed).await.unwrap(), 2);
    }
    assert_eq!(status(other.redeem_voucher(&code).await), 409);
    for (token, books, expected) in
        [("guess", 1, 401), (TOKEN, 1, 200), (TOKEN, 1, 200), (TOKEN, 2, 409), (TOKEN, 0, 400)]
    {
        let payment = json!({"paymentId": "invoice 1", "account": account.address, "books": books});
        assert_eq!(proxy.call("/api/v1/credit", token, Some(&payment)).await.0, expected);
    }
    proxy.wait_for_offer().await;
    // One and a half books each.
    for expected in [4, 6] {
        let (coins, memo) = (vec![cosmwasm_std::coin(150_000_000, "unym")], account.address.to_string());
        let hash = network.client(payer).send(&proxy.wallet.address, coins, &memo).await.unwrap().hash.to_string();
        assert_eq!(status(other.claim_transfer(&hash).await), 403);
        for typed in [hash.to_lowercase(), hash] {
            assert_eq!(credit.claim_transfer(&typed).await.unwrap(), expected);
        }
    }
    // A token that was signed for another proxy.
    let elsewhere = CredentialProxy::new(&proxy.url.replace("127.0.0.1", "localhost"), key(&account)).unwrap();
    assert_eq!(status(elsewhere.credit().await), 401);

    // The backup holds two deposits as free, of which one is then used.
    eventually("a full stock", async || proxy.figure("deposits").await == 2).await;
    let backup = network.path("backup.db");
    proxy.types(&format!("backup {}", backup.display())).await;
    proxy.restart("--deposits-buffer-size 0").await;
    user.buyer.order(&credit, V1MixnetEntry).await.unwrap();
    proxy.kill().await;
    proxy.types(&format!("restore --replace {}", backup.display())).await;
    proxy.restart(OPTIONS).await;
    for _ in 0..3 {
        user.buyer.order(&credit, V1MixnetEntry).await.unwrap();
    }
    let limited = user.buyer.order(&credit, V1MixnetEntry).await;
    assert!(matches!(&limited, Err(ProxyError::Pending(reason)) if reason.contains("daily")), "{limited:?}");
    assert_eq!((deposits(&network).await, proxy.figure("shortage").await), (4, 1));
    proxy.restart("--deposits-buffer-size 1").await;
    user.buyer.order(&credit, V1MixnetEntry).await.unwrap();

    // The deposit in stock is still used after a rise of the price.
    eventually("a full stock", async || proxy.figure("deposits").await == 1).await;
    proxy.restart("--deposits-buffer-size 0").await;
    let admin = network.accounts.admin("ecash");
    network.quorum_of(admin).ecash.update_default_deposit(cosmwasm_std::coin(80_000_000, "unym")).await.unwrap();
    user.buyer.order(&credit, V1MixnetEntry).await.unwrap();
    assert_eq!((deposits(&network).await, credit.credit().await.unwrap()), (6, 1));
    let checks = proxy.types(&format!("doctor --public-url {}", proxy.url)).await["checks"].take();
    let is_good =
        |name: &str| checks.as_array().unwrap().iter().any(|check| check["name"] == name && check["result"] == "good");
    assert!(["process", "wallet", "signers", "stock", "url", "address"].into_iter().all(is_good), "{checks}");
    proxy.kill().await;
    let stopped = proxy.types("doctor").await["checks"][4].take();
    assert!(stopped["cause"] == "not_running" && stopped["result"] == "doubtful", "{stopped}");

    // Signers broadcast a transfer, and the ticketbook after it waits for its first use.
    proxy.restart("--deposits-buffer-size 1 --book-price 100").await;
    proxy.wait_for_offer().await;
    let mut buyer = network.user(payer, "transfer").await.unwrap().buyer;
    buyer.wait = Wait::Window(Duration::from_secs(2));
    assert_eq!(buyer.transfer(&credit, 2, &mut drop).await.unwrap(), 3);
    buyer.order(&credit, V1MixnetEntry).await.unwrap();
    assert!(buyer.store.expected().await.unwrap().is_empty());
    assert_eq!((credit.credit().await.unwrap(), buyer.store.ticketbooks().await.unwrap().len()), (2, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_database_credits_no_earlier_transfer() {
    const OPTIONS: &str = "--deposits-buffer-size 0 --book-price 100nym";
    let network = Processes::with_keys(1).await;
    let (payer, mut proxy) = (&network.accounts.users[0], Proxy::start(&network, OPTIONS).await);
    let (credit, wallet) = (proxy.account(payer), proxy.wallet.address.clone());
    let transfer = async || {
        let coins = vec![cosmwasm_std::coin(100_000_000, "unym")];
        network.client(payer).send(&wallet, coins, "").await.unwrap().hash.to_string()
    };
    proxy.wait_for_offer().await;
    let mut claimed = transfer().await;
    assert_eq!(credit.claim_transfer(&claimed).await.unwrap(), 1);

    // `doctor` also creates a database, which does not know what another one credits afterwards.
    let original = std::mem::replace(&mut proxy.folder, network.path("checked"));
    proxy.types(&format!("doctor {OPTIONS}")).await;
    std::fs::create_dir(network.path("empty")).unwrap();
    std::fs::write(network.path("empty/proxy.db"), "").unwrap();
    let unclaimed = transfer().await;
    // The start height does not depend on whether the network's file names the chain.
    let unnamed = std::fs::read_to_string(network.env_file()).unwrap().replace("NYXD_CHAIN_ID", "# NYXD_CHAIN_ID");
    proxy.env_file = network.path("unnamed.env");
    std::fs::write(&proxy.env_file, unnamed).unwrap();
    for folder in ["mistyped", "empty", "checked"] {
        proxy.folder = network.path(folder);
        proxy.restart(OPTIONS).await;
        assert_eq!(status(credit.claim_transfer(&claimed).await), 410, "{folder}");
        // A transfer counts if it is made while the proxy is stopped.
        proxy.kill().await;
        claimed = transfer().await;
        proxy.restart(OPTIONS).await;
        assert_eq!(credit.claim_transfer(&claimed).await.unwrap(), 1, "{folder}");
    }

    // A backup keeps the original's start height.
    std::fs::create_dir(network.path("restored")).unwrap();
    proxy.folder = original;
    proxy.types(&format!("backup {}", network.path("restored/proxy.db").display())).await;
    proxy.folder = network.path("restored");
    proxy.restart(OPTIONS).await;
    assert_eq!(credit.claim_transfer(&unclaimed).await.unwrap(), 2);

    // Either the operator credits a transfer, to any account, or its sender claims it.
    let manual = transfer().await;
    let pasted = format!(" {}\n", manual.to_lowercase());
    for (hash, expected) in [(&unclaimed, 409), (&pasted, 200), (&pasted, 200), (&manual, 409)] {
        let payment = json!({"paymentId": format!("transfer/{hash}"), "account": wallet, "books": 1});
        assert_eq!(proxy.call("/api/v1/credit", TOKEN, Some(&payment)).await.0, expected);
    }
    assert_eq!((status(credit.claim_transfer(&manual).await), proxy.figure("credit").await), (409, 3));
}

#[tokio::test(flavor = "multi_thread")]
async fn no_transfers_are_offered_while_the_chain_is_below_the_start_height() {
    const OPTIONS: &str = "--deposits-buffer-size 0 --book-price 100nym";
    let network = Processes::with_keys(1).await;
    network.chain.call("nyxlet_setInterval", json!({"seconds": 3600})).await;
    let snapshot = network.chain.call("nyxlet_snapshot", json!([])).await;
    network.chain.call("nyxlet_mine", json!([20])).await;
    let mut proxy = Proxy::start(&network, OPTIONS).await;
    proxy.wait_for_offer().await;

    network.chain.call("nyxlet_revert", json!([snapshot])).await;
    eventually("the offer to end", async || !proxy.offers_transfers().await).await;
    network.chain.call("nyxlet_mine", json!([19])).await;
    proxy.restart(OPTIONS).await;
    assert_eq!((proxy.offers_transfers().await, proxy.figure("transfers_suspended").await), (false, 1));
    assert!(proxy.doctor_reports("below the start height").await);

    network.chain.call("nyxlet_mine", json!([1])).await;
    proxy.wait_for_offer().await;
    assert_eq!(proxy.figure("transfers_suspended").await, 0);
    proxy.types(&format!("doctor {OPTIONS}")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_folder_of_another_chain_buys_and_offers_nothing() {
    let network = Processes::with_keys(1).await;
    let mut proxy = Proxy::start(&network, "--deposits-buffer-size 0 --book-price 100").await;
    proxy.wait_for_offer().await;
    let without_deposits = network.chain.call("nyxlet_snapshot", json!([])).await;
    proxy.restart("--deposits-buffer-size 2").await;
    eventually("a full stock", async || proxy.figure("deposits").await == 2).await;
    // This one is from another localnet, and also has a deposit 1.
    let own = std::mem::replace(&mut proxy.folder, network.path("other"));
    std::fs::create_dir(&proxy.folder).unwrap();
    std::fs::copy("../../credential-proxy/tests/released/5f2fba63/proxy.db", proxy.folder.join("proxy.db")).unwrap();
    assert!(proxy.doctor_reports("not on this chain").await);
    proxy.restart("--book-price 100").await;
    eventually("a shortage", async || proxy.figure("shortage").await == 1).await;
    assert_eq!((deposits(&network).await, proxy.offers_transfers().await), (2, false));

    // This one has no deposits, but `doctor` has stored another quorum's key.
    let rehearsal = Processes::with_keys(1).await;
    (proxy.folder, proxy.env_file) = (network.path("rehearsed"), rehearsal.env_file());
    proxy.types("doctor").await;
    drop(rehearsal);
    proxy.env_file = network.env_file();
    proxy.restart("--book-price 100").await;
    eventually("a shortage", async || proxy.figure("shortage").await == 1).await;
    assert_eq!((deposits(&network).await, proxy.offers_transfers().await), (2, false));
    assert!(proxy.doctor_reports("Change the network").await);

    proxy.folder = own;
    proxy.restart("--deposits-buffer-size 3 --book-price 100").await;
    proxy.wait_for_offer().await;
    eventually("a full stock", async || proxy.figure("deposits").await == 3).await;

    // The chain is replaced while the proxy runs, and is not below the start height.
    network.chain.call("nyxlet_revert", json!([without_deposits])).await;
    eventually("the offer to end", async || !proxy.offers_transfers().await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_top_up_counts_once_and_before_its_outcome_is_known() {
    let network = Processes::with_keys(1).await;
    let (account, user) = stranger(&network, "stranger").await;
    let mut proxy = Proxy::start(&network, "--deposits-buffer-size 1").await;
    let credit = proxy.account(&account);
    credit.redeem_voucher(&proxy.voucher(1).await).await.unwrap();
    eventually("a full stock", async || proxy.figure("deposits").await == 1).await;
    proxy.restart("--deposits-buffer-size 0").await;
    let admin = network.accounts.admin("ecash");
    network.quorum_of(admin).ecash.update_default_deposit(cosmwasm_std::coin(80_000_000, "unym")).await.unwrap();
    network.chain.warp(Duration::from_secs(15 * 86_400)).await;
    network.chain.call("nyxlet_setInterval", json!({"seconds": 3600})).await;
    tokio::select! {
        outcome = user.buyer.order(&credit, V1MixnetEntry) => panic!("{:?}", outcome.map(drop)),
        () = eventually("the top-up to count", async || proxy.figure("spent").await >= 80_000_000) => {}
    }
    let id = proxy.only_order().await;
    assert!(id > 1, "a customer can count the orders of others");
    // The proxy abandons an attempt after 20 s, and the next one must not count again.
    for _ in 0..2 {
        assert!(proxy.call(&format!("/api/v1/ticketbook/shares/{id}"), TOKEN, None).await.1.contains("pending"));
    }
    network.chain.call("nyxlet_setInterval", json!({"seconds": 0.5})).await;
    eventually("the order", async || user.buyer.order(&credit, V1MixnetEntry).await.is_ok()).await;
    assert_eq!((deposits(&network).await, proxy.figure("spent").await), (1, 80_000_000));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_busy_proxy_does_not_send_a_buyer_to_the_signers() {
    let network = Processes::with_keys(1).await;
    let (account, user) = stranger(&network, "stranger").await;
    let buyer = without_signers(&user);
    for (code, contacts_signers) in [(400, false), (429, false), (503, false), (404, true)] {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let proxy = CredentialProxy::new(&format!("http://{}", listener.local_addr().unwrap()), key(&account)).unwrap();
        let respond = async move |uri: axum::http::Uri| {
            let code = if uri.path().ends_with("summary") { 200 } else { code };
            (axum::http::StatusCode::from_u16(code).unwrap(), r#"{"credit": 1, "message": "no"}"#)
        };
        tokio::spawn(axum::serve(listener, axum::Router::new().fallback(respond)).into_future());
        let error = buyer.order(&proxy, V1MixnetEntry).await.unwrap_err();
        assert_eq!(matches!(error, ProxyError::Ticketbook(_)), contacts_signers, "{code}: {error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn backends_get_true_statuses_one_deposit_for_a_repeated_request_and_their_webhook() {
    let (network, (calls, mut called)) = (Processes::with_keys(1).await, mpsc::unbounded_channel());
    let webhook = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let options = format!(
        "--deposits-buffer-size 0 --webhook-url http://{}/hook --webhook-client-id us --webhook-client-secret word",
        webhook.local_addr().unwrap()
    );
    let taking = axum::routing::post(async move |body: String| calls.send(body).unwrap());
    tokio::spawn(axum::serve(webhook, axum::Router::new().route("/hook/us", taking)).into_future());
    let proxy = Proxy::start(&network, &options).await;
    let today = nym_ecash::EcashDay::containing(nyxd_client::chain_time(network.queries()).await.unwrap()).unwrap();
    let request = |days| {
        let Purchase { request, user, expiration, .. } = Purchase::new(
            &nym_ecash::SecretKeyUser::random(&mut OsRng),
            V1MixnetEntry,
            today.plus_days(days).unwrap(),
            &mut OsRng,
        );
        json!({
            "withdrawalRequest": bs58::encode(request.to_bytes()).into_string(), "ecashPubkey": user.public_key().to_base58(),
            "expirationDate": expiration, "ticketbookType": V1MixnetEntry, "deviceId": "d", "credentialId": "c", "secret": "s",
        })
    };
    let post =
        async |route: &str, body: &Value| proxy.call(&format!("/api/v1/ticketbook/{route}"), TOKEN, Some(body)).await;
    let mut forged = request(6);
    forged["ticketbookType"] = "v1-wireguard-exit".into();
    for (body, expected) in [(forged, 400), (request(30), 400), (json!({}), 400), (json!("x".repeat(9000)), 413)] {
        assert_eq!(post("obtain", &body).await.0, expected);
    }
    assert_eq!(deposits(&network).await, 0);

    let repeated = request(6);
    let answers = futures::future::join_all([0; 5].map(|_| post("obtain?full-response=true", &repeated))).await;
    assert!(answers.iter().all(|answer| answer.0 == 200 && *answer == answers[0]), "{answers:?}");
    assert_eq!(deposits(&network).await, 1);

    assert_eq!(post("obtain-async", &request(6)).await.0, 200);
    assert_eq!(post("obtain-async", &request(6)).await.0, 409);
    let result: Value = serde_json::from_str(&called.recv().await.unwrap()).unwrap();
    let (_, shares) = proxy.call("/api/v1/ticketbook/shares/device/d/credential/c", TOKEN, None).await;
    assert_eq!(
        result["ticketbookWalletShares"]["data"]["shares"],
        serde_json::from_str::<Value>(&shares).unwrap()["shares"]
    );
    assert_eq!((&result["secret"], &result["ticketbookWalletShares"]["status"]), (&json!("s"), &json!("issued")));
    assert_eq!(proxy.call("/api/v1/ticketbook/shares/99", TOKEN, None).await.0, 404);
    assert!(proxy.call("/api/v1/openapi.json", "", None).await.1.contains("/api/public/v1/account/{account}/freepass"));

    let http = reqwest::Client::builder().no_proxy().build().unwrap();
    let ask = async || {
        http.get(format!("{}/api/public/v1/health", proxy.url)).header("x-forwarded-for", "192.0.2.1").send().await
    };
    let statuses = futures::future::join_all([0; 150].map(async |_| ask().await.unwrap().status().as_u16())).await;
    assert!(statuses.contains(&200) && statuses.contains(&429));
}
