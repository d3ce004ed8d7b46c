//! A small quorum: the real contracts, keys of a trusted dealer, signers that check what signers check and keep to one
//! request per deposit. Anything of it can be made to fail, lie or stop.

use std::collections::{HashMap, HashSet};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use cosmwasm_std::coin;
use cw3::Vote;
use nym_api_requests::ecash::BlindSignRequestBody;
use nym_api_requests::filter::SpentTicketsStatus;
use nym_api_requests::quorum::key_of_base58;
use nym_contract_scenarios::quorum::{PRICE, QuorumDeployment, proposal_in};
use nym_contract_scenarios::{Engine, LocalChain, LocalLedger, MultiTest};
use nym_ecash::{
    BlindedSignature, CoinIndexSignature, DealtKeys, EcashDay, ExpirationDateSignature, PreparedKey, PublicKeyUser,
    SecretKeyAuth, SecretKeyUser, SetShare, aggregate_coin_indices, aggregate_expiration_dates, issue,
    sign_coin_indices, sign_expiration_dates,
};
use nym_net::Route;
use nym_network::NymNetworkDetails;
use nym_ticketbooks::{Apis, Buyer, Clock, Deadlines, Store, Wallet};
use nyxd_client::dkg::Dkg;
use nyxd_client::dkg::contract::msg::{ExecuteMsg as DkgMsg, QueryMsg as DkgQuery};
use nyxd_client::ecash::Ecash;
use nyxd_client::ecash::contract::msg::ExecuteMsg as EcashMsg;
use nyxd_client::ecash::contract::types::DoubleSpendEvidence;
use parking_lot::Mutex;
use rand::rngs::OsRng;
use tokio::sync::Notify;
use url::Url;

use super::payer::{DepositEnd, Holding, Payer, Transactions};
use super::restored::SpentLists;

/// How a signer behaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signing {
    Honest,
    Offline,
    /// Signs with another key than it published.
    WrongKey,
    /// Answers for another request.
    Foreign,
}

/// Where everything stops, as if the program had been killed there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stop {
    BeforePrice,
    BeforeDeposit,
    AfterDeposit,
    BeforeSigner(u64),
    AfterSigner(u64),
}

pub struct Generation {
    pub epoch_id: u64,
    pub keys: DealtKeys,
    pub threshold: usize,
}

#[derive(Default)]
pub struct State {
    pub generations: Vec<Generation>,
    pub signing: HashMap<u64, Signing>,
    /// Signers whose share is voted down, or is garbage, in ceremonies to come.
    pub unverified: HashSet<u64>,
    pub garbage: HashSet<u64>,
    /// Every request that a signer (by index) has signed, by deposit.
    pub signed: HashMap<(u64, u32), BlindSignRequestBody>,
    /// Signers that were asked: epoch and index.
    pub asked: Vec<(u64, u64)>,
    pub stop: Option<Stop>,
    /// What the next deposit ends with, whether made or not.
    pub next_deposit: Option<DepositEnd>,
    /// Signers' APIs whose public signatures are wrong.
    pub lying_apis: HashSet<u64>,
    /// Whether the contracts only know what they knew before key generations overlapped.
    pub has_old_contracts: bool,
    /// Whether reads of a contract's storage fail, while queries are answered.
    pub is_storage_unreachable: bool,
    /// Every query that a buyer has sent to the chain.
    pub queries: Vec<String>,
    pub is_chain_unreachable: bool,
    /// After so many signers were asked, all of them make keys in a ceremony of this number.
    pub rotate_after: Option<(usize, u64)>,
    pub spent: SpentLists,
    pub chain: Transactions,
    /// Whether the node answers as upstream's ecash contract would.
    pub feigns_upstream: bool,
}

#[derive(Clone)]
pub struct Issuers {
    chain: LocalChain,
    contracts: Arc<QuorumDeployment<'static, ()>>,
    pub state: Arc<Mutex<State>>,
    /// Told when a stop is reached.
    pub stopped: Arc<Notify>,
    /// Held while a signed transaction is executed.
    pub block: Arc<tokio::sync::Mutex<()>>,
}

impl fmt::Debug for Issuers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Issuers")
    }
}

impl Issuers {
    /// Signers with keys of epoch 3. Two thirds of them are needed.
    pub async fn new(signers: usize) -> Self {
        let quorum = Self::without_keys(signers).await;
        quorum.make_keys(3, signers).await;
        quorum
    }

    /// Members of the group, before the first ceremony.
    pub async fn without_keys(members: usize) -> Self {
        let chain = LocalChain::default();
        let deploy = move |engine: &mut MultiTest| {
            engine.account("payer", &[coin(1000 * PRICE, "unym")]);
            QuorumDeployment::deploy(engine, members).on(Box::leak(Box::new(())))
        };
        let contracts = Arc::new(chain.with(deploy).await);
        Self { chain, contracts, state: Arc::default(), stopped: Arc::default(), block: Arc::default() }
    }

    /// Leads a ceremony of this number to its end, for keys of a trusted dealer. Members that are no signers miss it;
    /// signers that are no members become some.
    pub async fn make_keys(&self, epoch_id: u64, signers: usize) {
        let (unverified, garbage) = {
            let state = self.state.lock();
            (state.unverified.clone(), state.garbage.clone())
        };
        let lead = move |quorum: &mut QuorumDeployment<'_, MultiTest>| {
            for number in quorum.signers.len() + 1..=signers {
                let newcomer = quorum.engine.account(&format!("signer {number}"), &[]);
                quorum.update_members(&[(&newcomer, 1)], &[]);
                quorum.signers.push(newcomer);
            }
            let admin = quorum.admin.clone();
            loop {
                if quorum.generations().in_service.is_some() {
                    quorum.trigger(false)
                } else {
                    quorum.initiate()
                }
                if quorum.epoch().epoch_id == epoch_id {
                    break;
                }
                // The number of a ceremony that came to nothing is not used again.
                quorum.dkg_takes(&admin, &DkgMsg::CancelCeremony {});
            }
            (0..signers).for_each(|signer| quorum.register(signer, false));
            if signers < quorum.signers.len() {
                quorum.advance_late()
            } else {
                quorum.advance()
            };
            quorum.deal_all(signers, false);

            let threshold = quorum.dkg_asks::<Option<u64>>(&DkgQuery::GetCurrentEpochThreshold {}).unwrap();
            let threshold = usize::try_from(threshold).unwrap();
            let keys = DealtKeys::deal(signers as u64, threshold, &mut OsRng);
            let mut proposals = Vec::new();
            for (owner, (index, key)) in quorum.signers.clone().iter().zip(&keys.shares) {
                let key = key.verification_key().to_base58();
                let share = if garbage.contains(index) { "nonsense".into() } else { key };
                let message = DkgMsg::CommitVerificationKeyShare { share, resharing: false };
                let vote = if unverified.contains(index) { Vote::No } else { Vote::Yes };
                proposals.push((proposal_in(&quorum.dkg_takes(owner, &message)), vote));
            }
            quorum.advance();
            proposals.iter().for_each(|&(proposal, vote)| quorum.vote(proposal, vote));
            quorum.advance();
            for (proposal, _) in proposals.into_iter().filter(|(_, vote)| *vote == Vote::Yes) {
                quorum.try_execute(proposal).unwrap();
            }
            quorum.advance();
            Generation { epoch_id, keys, threshold }
        };
        let generation = self.with(lead).await;
        self.state.lock().generations.push(generation);
    }

    async fn with<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut QuorumDeployment<'_, MultiTest>) -> T + Send + 'static,
    ) -> T {
        let contracts = self.contracts.clone();
        self.chain.with(move |engine| work(&mut contracts.on(engine))).await
    }

    pub fn buyer(&self, store: Store) -> Buyer<Payer, Self> {
        let ledger = Payer { ledger: self.ecash_of("payer").ledger().clone(), quorum: self.clone() };
        let ecash = Ecash::new(ledger.clone(), self.contracts.ecash.as_str().parse().unwrap());
        let dkg = Dkg::new(ledger, self.contracts.dkg.as_str().parse().unwrap());
        let mut buyer = Buyer::new(store, ecash, dkg, self.clone());
        buyer.deadlines = Deadlines { looks: 3, look_pause: Duration::from_millis(1), ..Deadlines::default() };
        // The chain's time counts.
        buyer.clock = || 0;
        buyer
    }

    /// Its clock stands at the last block.
    pub async fn wallet(&self, store: &Store) -> Wallet<Payer, Self> {
        let buyer = self.buyer(store.clone());
        offline_wallet(store, self.now().await).with_buyer(|| Some(buyer))
    }

    /// The ecash contract as an account sees it: `payer` or `admin`.
    pub fn ecash_of(&self, account: &str) -> Ecash<LocalLedger> {
        let ledger = self.chain.seen_by(Some(&MultiTest::address(account)));
        Ecash::new(ledger, self.contracts.ecash.as_str().parse().unwrap())
    }

    pub fn set(&self, index: u64, signing: Signing) {
        self.state.lock().signing.insert(index, signing);
    }

    /// Time of the last block.
    pub async fn now(&self) -> i64 {
        self.chain.with(|engine| engine.block_time()).await.cast_signed()
    }

    pub async fn day(&self) -> EcashDay {
        EcashDay::containing(self.now().await).unwrap()
    }

    pub async fn pass_days(&self, days: u64) {
        self.chain.with(move |engine| engine.advance_time(days * 86_400)).await;
    }

    pub async fn pass_blocks(&self, blocks: u64) {
        self.chain.with(move |engine| (0..blocks).for_each(|_| engine.advance_time(0))).await;
    }

    /// The chain goes on past the last block that can hold a deposit sent now.
    pub async fn pass_deposit(&self) {
        self.pass_blocks(Deadlines::default().deposit_blocks + 1).await;
    }

    /// How many deposits were made.
    pub async fn deposits(&self) -> u32 {
        self.ecash_of("payer").latest_deposit().await.unwrap().map_or(0, |last| last.id + 1)
    }

    /// A deposit arrives that was on its way.
    pub async fn arrive(&self, key: &str) {
        self.ecash_of("payer").deposit(key, coin(PRICE, "unym")).await.unwrap();
    }

    pub async fn blacklist(&self, user: &PublicKeyUser) {
        let evidence = DoubleSpendEvidence { first: vec![1].into(), second: vec![2].into() };
        let message = EcashMsg::ProposeBlacklisting { public_key: user.to_base58(), evidence };
        let convict = move |quorum: &mut QuorumDeployment<'_, MultiTest>| {
            let signer = quorum.signers[0].clone();
            let proposal = proposal_in(&quorum.ecash_takes(&signer, &message, &[]));
            quorum.pass(proposal);
        };
        self.with(convict).await;
    }

    pub async fn begin_sweep(&self) {
        let begin = |quorum: &mut QuorumDeployment<'_, MultiTest>| {
            let (signer, recipient) = (quorum.signers[0].clone(), Some(quorum.admin.to_string()));
            let proposal = proposal_in(&quorum.ecash_takes(&signer, &EcashMsg::ProposeSweep { recipient }, &[]));
            quorum.pass(proposal);
        };
        self.with(begin).await;
    }

    /// Never returns at the place where it is told to stop.
    pub async fn pass(&self, place: Stop) {
        if self.state.lock().stop == Some(place) {
            self.stopped.notify_one();
            std::future::pending::<()>().await;
        }
    }
}

pub fn offline_wallet(store: &Store, now: i64) -> Wallet {
    let mut wallet = Wallet::new(store.clone(), NymNetworkDetails::new("offline").into(), &Route::direct());
    wallet.clock = Clock::Fixed(now);
    wallet
}

pub fn user(seed: u8) -> SecretKeyUser {
    SecretKeyUser::from_seed(&[seed; 32])
}

fn index_of(api: &Url) -> u64 {
    api.host_str().unwrap().trim_start_matches("signer").trim_end_matches(".example").parse().unwrap()
}

impl Apis for Issuers {
    async fn hold_transaction(&self, api: &Url, transaction: &[u8], delay: Duration) -> Result<(), String> {
        let (quorum, transaction) = (self.clone(), transaction[0]);
        let holding = self.state.lock().chain.holding;
        match holding {
            Holding::Refuses => return Err("404 Not Found".into()),
            Holding::Keeps => {}
            Holding::Hurries => self.deliver(transaction).await,
            Holding::Waits => drop(tokio::spawn(async move {
                tokio::time::sleep(delay).await;
                quorum.deliver(transaction).await;
            })),
        }
        self.state.lock().chain.held.push((api.clone(), transaction));
        Ok(())
    }

    async fn spent_tickets(&self, api: &Url) -> Result<SpentTicketsStatus, String> {
        self.pass(Stop::BeforeSigner(index_of(api))).await;
        let state = self.state.lock();
        match state.signing.get(&index_of(api)) {
            Some(Signing::Offline) => Err("connection refused".into()),
            _ => Ok(state.spent.status(index_of(api))),
        }
    }

    async fn spent_tickets_segment(&self, api: &Url, day: EcashDay, from: u64) -> Result<Vec<u8>, String> {
        self.state.lock().spent.segment(index_of(api), day, from).ok_or_else(|| "beyond the end".into())
    }

    async fn blind_sign(&self, api: &Url, _: u64, body: &BlindSignRequestBody) -> Result<BlindedSignature, String> {
        let index = index_of(api);
        self.pass(Stop::BeforeSigner(index)).await;
        let answer = self.sign(index, body).await;
        self.pass(Stop::AfterSigner(index)).await;
        answer
    }

    async fn expiration_date_signatures(
        &self,
        api: &Url,
        epoch_id: u64,
        expiration: EcashDay,
    ) -> Result<Vec<ExpirationDateSignature>, String> {
        let state = self.state.lock();
        let index = index_of(api);
        let generation =
            state.generations.iter().find(|generation| generation.epoch_id == epoch_id).ok_or("unknown")?;
        let date = if state.lying_apis.contains(&index) { expiration.plus_days(1).unwrap() } else { expiration };
        let sets: Vec<_> = generation
            .keys
            .shares
            .iter()
            .map(|(index, key)| (*index, key.verification_key(), sign_expiration_dates(key, date).unwrap()))
            .collect();
        let shares: Vec<_> =
            sets.iter().map(|(index, key, signatures)| SetShare { index: *index, key, signatures }).collect();
        let master = PreparedKey::new(generation.keys.master.verification_key()).unwrap();
        Ok(aggregate_expiration_dates(&shares, date, generation.threshold, &master, &mut OsRng).unwrap().signatures)
    }

    async fn coin_index_signatures(&self, api: &Url, epoch_id: u64) -> Result<Vec<CoinIndexSignature>, String> {
        let state = self.state.lock();
        let index = index_of(api);
        let generation =
            state.generations.iter().find(|generation| generation.epoch_id == epoch_id).ok_or("unknown")?;
        let master = PreparedKey::new(generation.keys.master.verification_key()).unwrap();
        let sets: Vec<_> = generation
            .keys
            .shares
            .iter()
            .take(generation.threshold)
            .map(|(index, key)| (*index, key.verification_key(), sign_coin_indices(key, &master)))
            .collect();
        let shares: Vec<_> =
            sets.iter().map(|(index, key, signatures)| SetShare { index: *index, key, signatures }).collect();
        let mut signatures =
            aggregate_coin_indices(&shares, generation.threshold, &master, &mut OsRng).unwrap().signatures;
        if state.lying_apis.contains(&index) {
            signatures.swap(0, 1);
        }
        Ok(signatures)
    }
}

impl Issuers {
    async fn sign(&self, index: u64, body: &BlindSignRequestBody) -> Result<BlindedSignature, String> {
        let (key, rotation) = {
            let mut state = self.state.lock();
            let generation = state.generations.last().unwrap();
            let (_, key) = generation.keys.shares.iter().find(|(own, _)| *own == index).ok_or("not a signer")?;
            let (key, epoch_id) = (key.clone(), generation.epoch_id);
            state.asked.push((epoch_id, index));
            let asked = state.asked.len();
            (key, state.rotate_after.take_if(|(after, _)| asked >= *after))
        };
        if let Some((_, epoch_id)) = rotation {
            self.make_keys(epoch_id, self.contracts.signers.len()).await;
        }
        let signing = self.state.lock().signing.get(&index).copied().unwrap_or(Signing::Honest);
        if signing == Signing::Offline {
            return Err("connection refused".into());
        }
        let (contract, user) = (self.ecash_of("payer"), body.ecash_pubkey.to_base58());
        let standing = contract.issuance_standing(body.deposit_id, &user).await.map_err(|reason| reason.to_string())?;
        if let Some(missing) = standing.missing {
            return Err(format!("the deposit is short of {missing}"));
        }
        let deposit = standing.deposit.ok_or("no such deposit")?;
        if !body.is_signed_by(&key_of_base58(&deposit.bs58_encoded_ed25519_pubkey).unwrap()) {
            return Err("wrong signature".into());
        }
        let today = self.day().await;
        // A deposit belongs to the first request signed for it, whatever key generation signs.
        let mut state = self.state.lock();
        let first = state.signed.entry((index, body.deposit_id)).or_insert_with(|| body.clone());
        if first.inner_sign_request != body.inner_sign_request {
            return Err("the deposit belongs to another request".into());
        }
        let with = |key: &SecretKeyAuth| {
            issue(key, &body.inner_sign_request, &body.ecash_pubkey, body.expiration_date, body.ticketbook_type, today)
                .map_err(|reason| reason.to_string())
        };
        match signing {
            Signing::WrongKey => with(&DealtKeys::deal(1, 1, &mut OsRng).shares[0].1),
            Signing::Foreign => {
                let mut answer = with(&key)?;
                answer.h = answer.c;
                Ok(answer)
            }
            Signing::Honest | Signing::Offline => with(&key),
        }
    }
}
