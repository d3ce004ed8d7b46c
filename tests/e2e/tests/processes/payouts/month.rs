//! The network of the payout tests, its calendar, and the test's own count of what the gateway is owed.

use std::collections::HashMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use cw4::Member;
use ed25519_dalek::SigningKey;
use localnet::{Account, User, beside, free_port};
use mixnet_rig::gateway::{GatewayProcess, TicketCounts};
use nym_api_requests::SignedMessage;
use nym_api_requests::payouts::UnpaidQuery;
use nym_ecash::{CredentialSpendingData, EcashDay, TICKETBOOK_SIZE};
use nyxd_client::{AccountId, chain_time};

use crate::processes::network::{PATIENCE, Processes};
use crate::processes::user::TYPE;

pub const HOUR: i64 = 3600;
const DAY: i64 = 24 * HOUR;
const DENOM: &str = "unym";
const POLL: Duration = Duration::from_millis(100);

pub struct Month {
    pub gateway: GatewayProcess,
    pub user: User,
    pub network: Processes,
    /// The first so many signers form the quorum.
    pub members: usize,
    /// Tickets that have given bandwidth.
    pub taken: u64,
    /// Those that must never be paid.
    pub lost: u64,
    /// Those that were taken and paid between a backup of the gateway and its restore.
    pub paid_and_forgotten: u64,
    /// An account whose key the gateway does not have.
    payee: AccountId,
    paid_to_earlier_payees: u64,
    /// Noon of day 0, in Unix seconds.
    first_noon: i64,
    day: i64,
    scene: String,
    started: Instant,
}

impl Month {
    /// Starts a quorum of `members` out of `signers`, and a gateway whose account stays empty.
    pub async fn start(members: usize, signers: usize) -> Self {
        let started = Instant::now();
        let mut network = Processes::start(signers.try_into().unwrap()).await;
        for signer in &network.signers {
            let change = |config: &mut nym_api::Config| {
                let debug = &mut config.ecash_signer.debug;
                // Days pass in seconds, and old tickets must really be removed.
                debug.stale_data_cleaner_interval = Duration::from_secs(5);
                // Polling is most of what this test costs.
                debug.dkg_contract_polling_rate = Duration::from_secs(1);
                debug.spent_tickets_polling_rate = Duration::from_secs(4);
            };
            signer.configure(change).unwrap();
        }
        set_members(&mut network, members).await;
        network.dkg_admin().initiate().await.unwrap();
        network.await_keys(0).await;

        let own = empty_account(&network, "own");
        let payee = empty_account(&network, "payee").address;
        // Its first endpoint of the chain is always down.
        let (down, up) = (free_port().unwrap(), network.chain.url());
        let settings =
            format!("gateway_tasks.payee = '{payee}'\nmixnet.nyxd_urls = ['http://127.0.0.1:{down}/', '{up}']");
        let (program, folder) = (beside("nym-node").unwrap(), network.path("gateway"));
        let mut gateway =
            GatewayProcess::new(program, &network.env_file(), folder, own.mnemonic.to_string(), &settings);
        gateway.start().await;
        Self {
            gateway,
            user: network.user(&network.accounts.users[0], "user").await.unwrap(),
            first_noon: chain_time(network.queries()).await.unwrap() / DAY * DAY + 12 * HOUR,
            network,
            members,
            taken: 0,
            lost: 0,
            paid_and_forgotten: 0,
            payee,
            paid_to_earlier_payees: 0,
            day: 0,
            scene: String::new(),
            started,
        }
    }

    /// Names what follows in the test's output and in its failures.
    pub fn begin(&mut self, scene: &str) {
        eprintln!("{:>4} s, day {}, {} tickets: {scene}", self.started.elapsed().as_secs(), self.day, self.taken);
        scene.clone_into(&mut self.scene);
    }

    pub fn day(&self) -> i64 {
        self.day
    }

    /// Moves the chain's clock to noon of a later day.
    pub async fn skip_days(&mut self, days: i64) {
        self.day += days;
        self.warp_past_noon(0).await;
    }

    pub async fn warp_past_noon(&self, seconds: i64) {
        let ahead = self.first_noon + self.day * DAY + seconds - self.now().await;
        self.network.chain.warp(Duration::from_secs(ahead.try_into().unwrap())).await;
    }

    /// Takes tickets, and has everything paid on the next day.
    pub async fn ordinary_day(&mut self) {
        self.take(2).await;
        // Signers refuse each other's questions from before a warp, and ask again only after 30 s.
        self.all_confirmed().await;
        self.skip_days(1).await;
        self.all_paid().await;
    }

    pub async fn take(&mut self, tickets: u64) {
        let payments = self.payments(tickets).await;
        self.serve(&payments).await;
    }

    /// Payments to the gateway. The user buys ticketbooks as needed.
    pub async fn payments(&self, tickets: u64) -> Vec<CredentialSpendingData> {
        let (store, now) = (&self.user.buyer.store, self.now().await);
        while store.tickets_left(TYPE, EcashDay::containing(now).unwrap()).await.unwrap() < tickets {
            self.user.buy(TYPE).await.unwrap();
        }
        let payments = store.pay(TYPE, tickets, self.gateway.endpoint().await.identity.as_bytes(), now).await.unwrap();
        payments.into_iter().map(|payment| payment.data).collect()
    }

    /// A new client gets bandwidth for each payment.
    pub async fn serve(&mut self, payments: &[CredentialSpendingData]) {
        let mut seed = [0; 32];
        seed[..8].copy_from_slice(&self.taken.to_be_bytes());
        let (mut connection, key) = self.gateway.endpoint().await.register(&SigningKey::from_bytes(&seed)).await;
        for payment in payments {
            connection.buy_bandwidth(&key, &payment.to_bytes()).await;
            self.taken += 1;
        }
    }

    /// Continues with a user who has no ticketbook, and returns the previous one.
    pub async fn change_user(&mut self) -> User {
        let user = self.network.user(&self.network.accounts.users[0], &format!("user-{}", self.taken)).await.unwrap();
        std::mem::replace(&mut self.user, user)
    }

    /// Changes the size of the quorum and returns the epoch of its new keys.
    pub async fn reshare(&mut self, members: usize) -> u64 {
        let epoch = self.network.await_keys(0).await.epoch_id + 1;
        set_members(&mut self.network, members).await;
        self.members = members;
        self.network.dkg_admin().trigger_resharing().await.unwrap();
        self.network.await_keys(epoch).await;
        assert_eq!(self.network.shares(epoch).await.iter().filter(|share| share.verified).count(), members);
        epoch
    }

    /// Lets ten full batches of another provider pass, and one to an account that the bank refuses. Returns the payable tickets.
    pub async fn pass_backlog(&mut self) -> u64 {
        const FEE_COLLECTOR: &str = "n17xpfvakm2amg962yls6f84z3kell8c5lza5z5c";
        for signer in &mut self.network.signers {
            signer.stop().await;
        }
        let provider = &self.network.accounts.users[2];
        let ecash = self.network.quorum_of(provider).ecash;
        let price = ecash.default_deposit().await.unwrap();
        let key = bs58::encode(SigningKey::from_bytes(&[1; 32]).verifying_key()).into_string();
        for _ in 0..20 {
            ecash.deposit_many(&vec![key.clone(); 100], &price).await.unwrap();
        }
        for number in 1..=11 {
            let payee = if number == 7 { FEE_COLLECTOR.parse().unwrap() } else { provider.address.clone() };
            let commitment = bs58::encode([number; 32]).into_string();
            let (proposal, _) = ecash.request_payout_to(&commitment, 10_000, &payee).await.unwrap();
            for signer in &self.network.signers {
                self.network.quorum_of(&signer.account).multisig.vote(proposal, cw3::Vote::Yes).await.unwrap();
            }
        }
        for signer in &mut self.network.signers {
            signer.start().await.unwrap();
        }
        self.network.await_keys(0).await;
        100_000
    }

    pub async fn is_limit_overdrawn(&self) -> bool {
        let (ecash, query) = (self.network.quorum.ecash.address(), serde_json::json!({"get_payout_limit": {}}));
        let limit: serde_json::Value = self.network.queries().smart_query(ecash, &query).await.unwrap();
        limit["payable_from"].as_i64().unwrap() > self.now().await
    }

    pub async fn payee_balance(&self) -> u128 {
        self.balance(&self.payee).await
    }

    /// Returns the account that must receive all further payouts.
    pub async fn expect_new_payee(&mut self) -> AccountId {
        self.paid_to_earlier_payees = self.paid_by_contract().await;
        self.payee = empty_account(&self.network, &format!("payee-{}", self.day)).address;
        self.payee.clone()
    }

    pub async fn all_confirmed(&self) {
        self.until("the signers confirm all tickets", async || self.gateway.tickets().await.unconfirmed == 0).await;
    }

    /// Waits until the contract, the payee's balance and the gateway's metrics all agree with the test's count.
    pub async fn all_paid(&self) {
        let owed = self.taken - self.lost;
        self.until("the contract pays all tickets", async || self.paid_by_contract().await >= owed).await;
        let (taken, paid) = (self.taken - self.paid_and_forgotten, owed - self.paid_and_forgotten);
        let counts = TicketCounts { taken, waiting: 0, unconfirmed: 0, paid, lost: self.lost };
        self.until(&format!("the gateway reports {counts:?}"), async || self.gateway.tickets().await == counts).await;

        assert_eq!(self.paid_by_contract().await, owed, "too many tickets were paid\n{}", self.state().await);
        let price = self.network.quorum.ecash.default_deposit().await.unwrap().amount.u128();
        let income = u128::from(owed - self.paid_to_earlier_payees) * price / u128::from(TICKETBOOK_SIZE);
        assert_eq!(self.balance(&self.payee).await, income, "the balance of {}\n{}", self.payee, self.state().await);
    }

    pub fn threshold(&self) -> usize {
        self.members - self.members / 3
    }

    /// The gateway's private identity key.
    pub fn identity_file(&self) -> PathBuf {
        self.gateway.folder().join("data/ed25519_identity")
    }

    /// Waits until no ticket is listed as unpaid by a threshold of the members. One that has missed a vote keeps listing its tickets.
    pub async fn all_seen_paid(&self) {
        let seed = nym_files::ED25519.read_private(&self.identity_file()).unwrap();
        let identity = SigningKey::from_bytes(&seed);
        let query = SignedMessage::sign(UnpaidQuery::new(identity.verifying_key().to_bytes(), 0), &identity);
        self.until("the signers see the payout", async || {
            let mut listings = HashMap::<_, usize>::new();
            for signer in &self.network.signers[..self.members] {
                for ticket in signer.api().unpaid_tickets(&query).await.unwrap().tickets {
                    *listings.entry(ticket.serial).or_default() += 1;
                }
            }
            listings.values().all(|count| *count < self.threshold())
        })
        .await;
    }

    pub async fn until(&self, what: &str, condition: impl AsyncFn() -> bool) {
        let began = Instant::now();
        while !condition().await {
            assert!(began.elapsed() < PATIENCE, "timed out waiting until {what}\n{}", self.state().await);
            tokio::time::sleep(POLL).await;
        }
    }

    async fn state(&self) -> String {
        let Self { day, scene, taken, lost, .. } = self;
        let (paid, earnings) = (self.paid_by_contract().await, self.gateway.earnings().await);
        format!(
            "day {day}: {scene}\n{taken} tickets were taken, {lost} should be lost, the contract has paid {paid}\n\
             nym-node earnings: {earnings}"
        )
    }

    async fn paid_by_contract(&self) -> u64 {
        self.network.quorum.ecash.pool().await.unwrap().tickets_paid
    }

    pub async fn balance(&self, account: &AccountId) -> u128 {
        self.network.queries().balance(account, DENOM).await.unwrap().amount.u128()
    }

    async fn now(&self) -> i64 {
        chain_time(self.network.queries()).await.unwrap()
    }
}

impl Drop for Month {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("the gateway's log on day {} ends with:\n{}", self.day, self.gateway.log_tail());
        }
    }
}

/// Starts the first `count` signers and makes them the group's only members.
async fn set_members(network: &mut Processes, count: usize) {
    for signer in &mut network.signers[..count] {
        signer.start().await.unwrap();
    }
    let accounts: Vec<_> = network.signers.iter().map(|signer| signer.account.address.clone()).collect();
    let members = accounts[..count].iter().map(|account| Member { addr: account.to_string(), weight: 1 });
    network.group_admin().update_members(members.collect(), &accounts[count..]).await.unwrap();
}

fn empty_account(network: &Processes, role: &str) -> Account {
    Account::derive(&network.accounts.master.mnemonic, role).unwrap()
}
