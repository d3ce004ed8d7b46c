//! A quorum of services on loopback with keys of a trusted dealer, and a user who buys and spends.

use std::path::PathBuf;
use std::time::Duration;

use cosmwasm_std::coin;
use ed25519_dalek::SigningKey;
use futures::future::join_all;
use nym_api::{Clock, Config, Handle, Secret, Service};
use nym_api_requests::ecash::{BlindSignRequestBody, VerifyEcashTicketBody};
use nym_api_requests::issued::IssuedTicketbooksForResponseBody;
use nym_api_requests::quorum::Signer;
use nym_api_requests::{NymApiClient, PayeeStatement, SignedMessage};
use nym_contract_scenarios::quorum::PRICE;
use nym_ecash::{
    CoinIndexSignature, CredentialSpendingData, DealtKeys, EcashDay, ExpirationDateSignature, PayInfo, PreparedKey,
    RequestInfo, SecretKeyAuth, SecretKeyUser, Share, SignatureSets, Spend, TicketType, Wallet, WithdrawalRequest,
};
use nym_net::Route;
use rand::rngs::OsRng;
use sqlx::{Connection, SqliteConnection};
use tempfile::TempDir;
pub use test_support::eventually;

use crate::quorum::chain::{CHAIN, Chain, Dealer, MEMBER};

/// Noon of a day.
pub const NOON: i64 = 1_795_521_600;
/// The token of every signer.
pub const TOKEN: &str = "zebra";
pub const GATEWAY: &str = "n1f6j7u6875p2cvyrgjr0d2uecyzah0kgeek38h39czwdhe5em3zyst35eks";

/// Signers have places from 1. Whoever takes over a place has an account, a disk and an identity of its own.
pub struct DealtQuorum {
    pub chain: Chain,
    pub clock: Clock,
    pub keys: DealtKeys,
    pub epoch: u64,
    pub threshold: usize,
    pub folders: Vec<TempDir>,
    pub signers: Vec<Option<Handle>>,
    /// As they announce themselves.
    pub dealers: Vec<Dealer>,
    /// Accounts that were made for signers.
    accounts: usize,
}

pub fn config(folder: &TempDir, index: usize) -> Config {
    let mut config = Config::in_folder(&format!("signer-{index}"), folder.path());
    config.base.bind_address = "127.0.0.1:0".parse().unwrap();
    config.base.mnemonic = Some(Secret::new("unused: the chain is in this process"));
    config.base.utility_routes_bearer = Some(Secret::new(TOKEN));
    config.ecash_signer.enabled = true;
    config.ecash_signer.announce_address = Some("http://127.0.0.1:1/".parse().unwrap());
    config.ecash_signer.debug.quorum_polling_rate = Duration::from_millis(50);
    config.ecash_signer.debug.workers = 2;
    config
}

impl DealtQuorum {
    /// Services that all hold a share.
    pub async fn start(signers: usize) -> Self {
        let mut network = Self::without_keys(signers).await;
        network.make_keys(signers).await;
        network
    }

    /// Services before the first key generation.
    pub async fn without_keys(signers: usize) -> Self {
        let mut network = Self {
            chain: Chain::new().await,
            clock: Clock::manual(NOON),
            keys: DealtKeys::deal(1, 1, &mut OsRng),
            epoch: 0,
            threshold: 0,
            folders: Vec::new(),
            signers: Vec::new(),
            dealers: Vec::new(),
            accounts: 0,
        };
        for index in 1..=signers {
            network.add_place();
            network.start_signer(index).await;
        }
        network
    }

    pub fn add_place(&mut self) {
        self.folders.push(TempDir::new().unwrap());
        self.signers.push(None);
        let newcomer = self.newcomer();
        self.dealers.push(newcomer);
    }

    /// Somebody who never was a signer.
    pub fn newcomer(&mut self) -> Dealer {
        self.accounts += 1;
        Dealer::new(&format!("signer {}", self.accounts))
    }

    /// Makes new keys for the first so many places. Those of before stay good for tickets.
    pub async fn make_keys(&mut self, signers: usize) {
        self.lead_ceremony(self.dealers[..signers].to_vec(), true).await;
        self.refresh().await;
        // Whatever deposits come now are none of before.
        self.gather().await;
    }

    /// Leads a ceremony for a new key, or for the one that there is. Not everybody has to run here.
    pub async fn lead_ceremony(&mut self, mut dealers: Vec<Dealer>, is_new: bool) {
        (self.epoch, self.threshold) = self.chain.begin_ceremony(&mut dealers).await;
        if is_new {
            let highest = dealers.iter().map(|dealer| dealer.number).max().unwrap();
            self.keys = DealtKeys::deal(highest, self.threshold, &mut OsRng);
        }
        for dealer in &dealers {
            let Some(place) = self.dealers.iter().position(|known| known.account == dealer.account) else { continue };
            self.dealers[place].number = dealer.number;
            if let Some(signer) = &self.signers[place] {
                signer.generations().store_secret(self.epoch, self.share(dealer.number)).unwrap();
            }
        }
        let keys = dealers.iter().map(|dealer| self.share(dealer.number).verification_key().to_base58());
        self.chain.end_ceremony(keys.collect()).await;
    }

    fn share(&self, number: u64) -> &SecretKeyAuth {
        &self.keys.shares[number as usize - 1].1
    }

    /// The secret of the signer at a place.
    pub fn secret(&self, place: usize) -> &SecretKeyAuth {
        self.share(self.dealers[place - 1].number)
    }

    /// Starts a signer on the folder that it had before.
    pub async fn start_signer(&mut self, index: usize) {
        self.start_signer_with(index, |_| {}).await;
    }

    pub async fn start_signer_with(&mut self, index: usize, adjust: impl FnOnce(&mut Config)) {
        let mut config = config(&self.folders[index - 1], index);
        adjust(&mut config);
        let dealer = &mut self.dealers[index - 1];
        let handle = serve(config, &self.chain, &self.clock, dealer).await;
        self.signers[index - 1] = Some(handle);
    }

    pub async fn stop_signer(&mut self, index: usize) {
        if let Some(handle) = self.signers[index - 1].take() {
            handle.stop().await;
        }
    }

    /// Has signers announce where they are, and waits until all know.
    pub async fn announce(&self) {
        let members = self.dealers.iter().filter(|dealer| dealer.number > 0);
        self.chain.announce(members.cloned().collect()).await;
        self.refresh().await;
    }

    /// Waits until all know who signs, and where. Addresses are read once in a while.
    pub async fn refresh(&self) {
        let learn = async |signer: &Handle| {
            signer.keys().refresh().await.unwrap();
            let generation = signer.generations().in_service();
            generation.is_some_and(|generation| {
                generation.epoch_id() == self.epoch && generation.public.signers.iter().all(|signer| self.is_at(signer))
            })
        };
        let signers = self.signers.iter().flatten();
        join_all(signers.map(|signer| eventually("news of the quorum", async || learn(signer).await))).await;
    }

    /// Has everybody take over what others know; returns how many pages of deposits nobody could tell enough of.
    pub async fn gather(&self) -> usize {
        let mut missing = 0;
        for index in self.running() {
            missing += self.signer(index).memory().gather().await.unwrap();
        }
        missing
    }

    /// Whether a signer is where it has announced itself, as far as it runs here.
    fn is_at(&self, signer: &Signer) -> bool {
        let dealer = self.dealers.iter().find(|dealer| dealer.account.as_str() == signer.owner);
        let identity = signer.identity.map(|identity| bs58::encode(identity).into_string());
        dealer.is_none_or(|dealer| dealer.api == signer.api && identity.as_ref() == Some(&dealer.identity))
    }

    pub fn signer(&self, index: usize) -> &Handle {
        self.signers[index - 1].as_ref().unwrap()
    }

    /// The file of a signer's database.
    pub fn database(&self, index: usize) -> PathBuf {
        self.folders[index - 1].path().join("data/db.sqlite")
    }

    /// A connection to it, past the signer.
    pub async fn open_database(&self, index: usize) -> SqliteConnection {
        SqliteConnection::connect(&format!("sqlite://{}", self.database(index).display())).await.unwrap()
    }

    pub fn api(&self, index: usize) -> NymApiClient {
        NymApiClient::new(self.signer(index).url(), &Route::direct()).unwrap()
    }

    /// Reads a route as the signer's operator.
    pub async fn get_with_token(&self, index: usize, route: &str) -> reqwest::Response {
        let request = reqwest::Client::new().get(self.signer(index).url().join(route).unwrap());
        request.bearer_auth(TOKEN).send().await.unwrap().error_for_status().unwrap()
    }

    /// What a signer has committed to, also for a date that is not public yet.
    pub async fn committed(&self, index: usize, expiration: EcashDay) -> IssuedTicketbooksForResponseBody {
        let answer = self.get_with_token(index, &format!("v1/ecash/issued-ticketbooks-for/{expiration}")).await;
        answer.json::<SignedMessage<IssuedTicketbooksForResponseBody>>().await.unwrap().body
    }

    pub fn running(&self) -> impl Iterator<Item = usize> + '_ {
        (1..=self.signers.len()).filter(|index| self.signers[index - 1].is_some())
    }

    /// Has no signer go about the quorum's business, until [`Self::resume_votes`]: they do not hear whether they vote.
    pub async fn hold_votes(&self) {
        self.chain.told.lock().silent.push(MEMBER.into());
        join_all(self.running().map(|index| self.round(index))).await;
    }

    pub fn resume_votes(&self) {
        self.chain.told.lock().silent.retain(|beginning| beginning != MEMBER);
    }

    /// Waits until a signer has gone about the quorum's business once from now on.
    pub async fn round(&self, index: usize) {
        let account = &self.dealers[index - 1].account;
        let begun = || self.chain.told.lock().rounds.get(account).copied().unwrap_or_default();
        let before = begun();
        eventually("a round", async || begun() > before + 1).await;
    }

    pub fn today(&self) -> EcashDay {
        EcashDay::containing(NOON).unwrap()
    }

    pub fn master(&self) -> PreparedKey {
        PreparedKey::new(self.keys.master.verification_key()).unwrap()
    }

    /// A deposit of its own key.
    pub async fn deposit(&self) -> (u32, SigningKey) {
        let key = SigningKey::generate(&mut OsRng);
        let identity = bs58::encode(key.verifying_key()).into_string();
        (self.chain.ecash().deposit(&identity, coin(PRICE, "unym")).await.unwrap().0, key)
    }

    /// Buys a ticketbook as clients do: one request to every signer, any `t` answers.
    pub async fn buy(&self, user: &SecretKeyUser, ticket_type: TicketType) -> Book {
        let purchase = self.request(user, ticket_type).await;
        self.complete(user, &purchase).await
    }

    pub async fn request(&self, user: &SecretKeyUser, ticket_type: TicketType) -> Purchase {
        let (deposit, key) = self.deposit().await;
        let expiration = self.today().default_expiration().unwrap();
        let (request, info) = WithdrawalRequest::create(user, expiration, ticket_type, &mut OsRng);
        let body = BlindSignRequestBody::new(request, deposit, &key, user.public_key(), expiration, ticket_type);
        Purchase { body, info, key }
    }

    pub async fn complete(&self, user: &SecretKeyUser, purchase: &Purchase) -> Book {
        let master = self.master();
        let places: Vec<usize> = self.running().collect();
        let keys: Vec<_> = places.iter().map(|place| self.secret(*place).verification_key()).collect();
        let mut shares = Vec::new();
        for (place, key) in places.iter().zip(&keys) {
            let signature = self.api(*place).blind_sign(&purchase.body).await.unwrap();
            shares.push(Share { index: self.dealers[place - 1].number, key, signature });
        }
        let collected = purchase.info.collect(user, &shares, self.threshold, &master).unwrap();
        assert!(collected.rejected.is_empty());
        let api = self.api(places[0]);
        let expiration = Some(purchase.body.expiration_date);
        let dates = settled(async || api.aggregated_expiration_date_signatures(expiration, None).await).await;
        let coins = settled(async || api.aggregated_coin_indices_signatures(None).await).await;
        Book {
            user: user.clone(),
            wallet: collected.wallet,
            dates: dates.signatures,
            coins: coins.signatures,
            master,
            epoch: self.epoch,
        }
    }
}

/// Starts a service for an account, whose address and identity are then those of the service.
pub async fn serve(config: Config, chain: &Chain, clock: &Clock, dealer: &mut Dealer) -> Handle {
    let handle = Service::start_over(config, chain.told_to(&dealer.account), clock.clone()).await.unwrap();
    (dealer.api, dealer.identity) = (handle.url(), handle.identity());
    handle
}

pub struct Purchase {
    pub body: BlindSignRequestBody,
    pub info: RequestInfo,
    pub key: SigningKey,
}

/// A ticketbook with all that spending needs.
pub struct Book {
    pub user: SecretKeyUser,
    pub wallet: Wallet,
    pub dates: Vec<ExpirationDateSignature>,
    pub coins: Vec<CoinIndexSignature>,
    pub master: PreparedKey,
    pub epoch: u64,
}

impl Book {
    pub fn spend(&mut self, day: EcashDay) -> CredentialSpendingData {
        self.spend_many(1, day)
    }

    pub fn spend_many(&mut self, tickets: u64, day: EcashDay) -> CredentialSpendingData {
        let pay_info = PayInfo::new(provider().verifying_key().as_bytes(), NOON, &mut OsRng);
        let sets = SignatureSets { expiration_dates: &self.dates, coin_indices: &self.coins };
        let spend = Spend { tickets, pay_info: &pay_info, day };
        let payment = self.wallet.spend(&self.user, &self.master, sets, spend, &mut OsRng).unwrap();
        CredentialSpendingData { payment, pay_info, spend_date: day, epoch_id: self.epoch }
    }

    /// The same ticket twice, in two payments.
    pub fn spend_twice(&mut self, day: EcashDay) -> [CredentialSpendingData; 2] {
        let again = Wallet::new(self.wallet.signatures().clone(), self.wallet.tickets_spent());
        let first = self.spend(day);
        self.wallet = again;
        [first, self.spend(day)]
    }
}

/// As the provider presents it.
pub fn ticket(credential: &CredentialSpendingData) -> VerifyEcashTicketBody {
    VerifyEcashTicketBody { payee_statement: Some(payee(GATEWAY, NOON)), ..published_ticket(credential) }
}

/// As published gateways present it.
pub fn published_ticket(credential: &CredentialSpendingData) -> VerifyEcashTicketBody {
    let gateway_cosmos_addr = GATEWAY.into();
    VerifyEcashTicketBody { credential: credential.clone(), gateway_cosmos_addr, payee_statement: None }
}

/// The identity of the provider that all payments name.
pub fn provider() -> SigningKey {
    SigningKey::from_bytes(&[7; 32])
}

/// The provider's word on who is paid.
pub fn payee(account: &str, issued_at: i64) -> PayeeStatement {
    PayeeStatement::sign(&provider(), CHAIN, account, issued_at)
}

/// The answer for which enough signers have to know the latest keys: they learn of them one after another.
pub async fn settled<T, E>(mut ask: impl AsyncFnMut() -> Result<T, E>) -> T {
    let mut answer = None;
    eventually("an answer", async || {
        answer = ask().await.ok();
        answer.is_some()
    })
    .await;
    answer.unwrap()
}
