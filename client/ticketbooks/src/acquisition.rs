//! Buying ticketbooks. A purchase is a chain of stored steps (see [`Stage`]): whatever interrupts it, [`Buyer::recover`]
//! goes on from the last one with the same deposit and the same request, also after the quorum has made new keys
//! (`docs/protocol/crypto.md` §2.4, §6.5; `docs/protocol/quorum-contracts.md` §12 (c)).

use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use nym_api_requests::KeyGeneration;
use nym_ecash::{EcashDay, EpochVerificationKey, IssuedTicketBook, SecretKeyUser, TicketType};
use nym_network::TrustAnchor;
use nyxd_client::dkg::Dkg;
use nyxd_client::ecash::Ecash;
use nyxd_client::{Ledger, QueryClient, machine_time};
use rand::rngs::OsRng;
use tokio::time::timeout;
use url::Url;

use crate::collection::Collection;
use crate::progress::Progress;
use crate::purchase_key::{PurchaseKey, belongs_to};
use crate::steps::Scope;
use crate::store::{Plan, Purchase, Stage, Store};
use crate::{Apis, Clock, Outcome, Result, TicketbookError, Wait};

/// Deadlines of the steps of a purchase.
#[derive(Clone, Copy, Debug)]
pub struct Deadlines {
    /// One answer of a signer or API.
    pub answer: Duration,
    /// For how many blocks a deposit can be included. Once the chain is past them, one that is not there never will be.
    pub deposit_blocks: u64,
    /// How often a deposit in doubt is looked for, and the pause between.
    pub looks: u32,
    /// The pause between two looks.
    pub look_pause: Duration,
}

impl Default for Deadlines {
    fn default() -> Self {
        Self { answer: Duration::from_secs(10), deposit_blocks: 50, looks: 15, look_pause: Duration::from_secs(1) }
    }
}

/// The outcome of an interrupted purchase.
#[derive(Debug)]
pub enum Recovered {
    /// Its ticketbook is in the store.
    Issued(IssuedTicketBook),
    /// The chain has no deposit for it and takes none any more.
    NothingPaid(TicketType),
    /// Signers hold its transaction.
    Pending {
        /// What its tickets will pay for.
        ticket_type: TicketType,
        /// In Unix seconds.
        ready_by: i64,
    },
    /// It cannot be finished now, or never.
    Failed(TicketbookError),
}

/// Buys ticketbooks for one user into one store.
#[derive(Debug)]
pub struct Buyer<L, A> {
    /// Where purchases and ticketbooks are kept.
    pub store: Store,
    /// The ecash contract, in the name of the account that pays. Where there is none, purchases can be finished and none
    /// begun.
    pub ecash: Ecash<L>,
    /// The DKG contract, which names the signers.
    pub dkg: Dkg<L>,
    /// The signers' APIs.
    pub apis: A,
    /// APIs besides the signers' that may have the public signatures.
    pub other_apis: Vec<Url>,
    /// A client of the chain with its trust anchor, by which the answers that money or privacy depend on are proved.
    pub anchored: Option<(QueryClient, TrustAnchor)>,
    /// How long things may take.
    pub deadlines: Deadlines,
    /// The machine's clock in Unix seconds. Nothing is given up because of it.
    pub clock: fn() -> i64,
    /// The clock by which its ticketbooks expire.
    pub calendar: Clock,
    /// Whether its purchases take their steps at secret times.
    pub wait: Wait,
}

/// What a caller asks for.
struct Wish<'a> {
    user: &'a SecretKeyUser,
    key: PurchaseKey,
    ticket_type: TicketType,
    count: usize,
    is_urgent: bool,
}

/// How often new keys are followed within one purchase.
const KEY_CHANGES: u32 = 3;

impl<L: Ledger, A: Apis> Buyer<L, A> {
    /// A buyer with the usual deadlines, which does not wait.
    pub fn new(store: Store, ecash: Ecash<L>, dkg: Dkg<L>, apis: A) -> Self {
        let (other_apis, deadlines) = (Vec::new(), Deadlines::default());
        Self {
            store,
            ecash,
            dkg,
            apis,
            other_apis,
            anchored: None,
            deadlines,
            clock: machine_time,
            calendar: Clock::Machine,
            wait: Wait::Never,
        }
    }

    /// Gets up to 100 ticketbooks as [`Self::issue_with_new_key`] does, with one transaction. Unfinished purchases and a kept deposit
    /// count towards them. While the store has tickets of the type, a buyer that waits returns once signers hold the transaction.
    ///
    /// # Errors
    /// As [`Self::issue`].
    pub async fn buy(
        &self,
        user: &SecretKeyUser,
        ticket_type: TicketType,
        count: usize,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<Outcome> {
        let wish = Wish { user, key: self.default_key().await?, ticket_type, count, is_urgent: false };
        self.acquire(wish, &mut Vec::new(), progress).await
    }

    /// Gets a ticketbook: an interrupted purchase of this user and type is finished, and only if there is none a new
    /// one is paid for. What spending needs is fetched and verified before anything is paid. It returns when the tickets
    /// can be spent.
    ///
    /// A purchase whose second request is not signed is passed over, since it may never be. A first one has to expire before
    /// that, so signers that refuse everything cost a caller who tries again and again one deposit a week.
    ///
    /// # Errors
    /// Each says what was paid and what to do. A purchase that was paid for stays in the store until it is issued.
    pub async fn issue(
        &self,
        user: &SecretKeyUser,
        ticket_type: TicketType,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<IssuedTicketBook> {
        self.issue_to(user, PurchaseKey::User, ticket_type, progress).await
    }

    /// As [`Self::issue`], but a new ticketbook is not issued to `user`. It gets the key that all buyers share, so that a double
    /// spend names nobody, or a key of its own if the network has not adopted that. This works even if `user` is blacklisted.
    ///
    /// # Errors
    /// As [`Self::issue`].
    pub async fn issue_with_new_key(
        &self,
        user: &SecretKeyUser,
        ticket_type: TicketType,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<IssuedTicketBook> {
        self.issue_to(user, self.default_key().await?, ticket_type, progress).await
    }

    async fn issue_to(
        &self,
        user: &SecretKeyUser,
        key: PurchaseKey,
        ticket_type: TicketType,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<IssuedTicketBook> {
        let mut books = Vec::new();
        self.acquire(Wish { user, key, ticket_type, count: 1, is_urgent: true }, &mut books, progress).await?;
        match books.pop() {
            Some(book) => Ok(book),
            None => self.newest(ticket_type).await,
        }
    }

    /// The ticketbook that an earlier run or another program has collected.
    pub(crate) async fn newest(&self, ticket_type: TicketType) -> Result<IssuedTicketBook> {
        let books = self.store.ticketbooks().await?.into_iter().filter(|held| held.ticket_type == ticket_type);
        books.max_by_key(|held| held.id).map(|held| held.book).ok_or(TicketbookError::TakenOver)
    }

    async fn acquire(
        &self,
        Wish { user, key, ticket_type, count, is_urgent }: Wish<'_>,
        books: &mut Vec<IssuedTicketBook>,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<Outcome> {
        let (mut plans, interrupted) = self.unfinished(user, key, ticket_type).await?;
        let collected = self.store.first_uses(Some(ticket_type)).await?.len();
        let mut missing = count.saturating_sub(collected + plans.iter().filter(|plan| !plan.is_kept).count());
        for purchase in interrupted {
            if missing == 0 {
                break;
            }
            match self.resume(purchase, progress).await {
                Ok(Some(book)) => {
                    books.push(book);
                    missing -= 1;
                }
                Ok(None) => {}
                Err(error @ TicketbookError::SecondRequest(_)) => {
                    tracing::warn!(%error, "a purchase remains unfinished")
                }
                Err(error) => return Err(error),
            }
        }
        if missing > 0 && plans.iter().any(|plan| plan.is_kept) {
            self.store.release_kept(ticket_type).await?;
            missing -= 1;
        }
        if missing > 0 {
            let conditions = self.conditions().await?;
            self.require_ready_signers(&self.generation().await?, self.today().await?.default_expiration()?).await?;
            if conditions.may_hold {
                let expiration = self.new_purchase(user, key, ticket_type, progress).await?.expiration;
                let plan = |_| Plan::new(key.purchase(user, ticket_type, expiration), conditions.latest_deposit);
                self.pay_later((0..missing).map(plan).collect(), &conditions, is_urgent, progress).await?;
                plans = self.unfinished(user, key, ticket_type).await?.0;
            } else {
                for _ in 0..missing {
                    let (purchase, deposit_id) = self.begin(user, key, ticket_type, progress).await?;
                    let book =
                        self.collect(purchase, deposit_id, progress).await.map_err(|error| error.after(deposit_id))?;
                    self.store.mark_unspent(&book).await;
                    self.store.checkpoint().await;
                    books.push(book);
                }
            }
        }
        let ids: Vec<_> = plans.iter().map(|plan| plan.purchase.id).collect();
        self.finish(Scope { purchases: Some(&ids), ticket_type: Some(ticket_type), is_urgent }, books, progress).await
    }

    async fn is_blacklisted(&self, key: &SecretKeyUser) -> Result<bool> {
        Ok(self.ecash.blacklisted_account(&key.public_key().to_base58()).await?.is_some_and(|entry| entry.is_final()))
    }

    /// The purchases to finish before a new one is paid for: the held ones, and the others.
    pub(crate) async fn unfinished(
        &self,
        user: &SecretKeyUser,
        key: PurchaseKey,
        ticket_type: TicketType,
    ) -> Result<(Vec<Plan>, Vec<Purchase>)> {
        let mut purchases = self.store.purchases().await?;
        purchases.retain(|purchase| {
            purchase.ticket_type == ticket_type && belongs_to(user, &purchase.user, purchase.deposit_key.as_bytes())
        });
        // Signers would refuse those of a blacklisted key, and withhold their deposits.
        let is_own = |purchase: &Purchase| purchase.user == *user;
        if key != PurchaseKey::User && purchases.iter().any(is_own) && self.is_blacklisted(user).await? {
            tracing::warn!("a purchase remains unfinished until the quorum pardons its blacklisted key");
            purchases.retain(|purchase| !is_own(purchase));
        }
        let mut plans = self.store.plans().await?;
        plans.retain(|plan| purchases.extract_if(.., |purchase| purchase.id == plan.purchase.id).count() > 0);
        // Another wallet's payment is left to that wallet.
        plans.retain(|plan| plan.deposit_id().is_some() || self.may_pay(plan) || self.account().is_err());
        Ok((plans, purchases))
    }

    /// A new purchase with its deposit. No signer is asked yet.
    pub(crate) async fn begin(
        &self,
        user: &SecretKeyUser,
        key: PurchaseKey,
        ticket_type: TicketType,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<(Purchase, u32)> {
        let purchase = self.store.prepare(&self.new_purchase(user, key, ticket_type, progress).await?).await?;
        let deposit_id = self.pay(&purchase, progress).await?;
        Ok((purchase, deposit_id))
    }

    /// One that can be paid for. It is not stored yet.
    pub(crate) async fn new_purchase(
        &self,
        user: &SecretKeyUser,
        key: PurchaseKey,
        ticket_type: TicketType,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<Purchase> {
        let today = self.today().await?;
        let purchase = key.purchase(user, ticket_type, today.default_expiration()?);
        self.prepare_public_data(&purchase, progress).await?;
        // No other key can be blacklisted yet, and the query would show it to the RPC node.
        if key == PurchaseKey::User && self.is_blacklisted(user).await? {
            return Err(TicketbookError::Blacklisted);
        }
        Ok(purchase)
    }

    /// Goes on with all interrupted purchases. One that fails does not stop the others. Deposits that the chain has gone
    /// past are looked for once more each time, for some weeks; only those that turn up are among the outcomes. Held purchases
    /// keep their times, as in [`Self::buy`].
    ///
    /// # Errors
    /// When the store cannot be read.
    pub async fn recover(&self, progress: &mut (dyn FnMut(Progress) + Send)) -> Result<Vec<Recovered>> {
        self.fetch_missing_public_data().await?;
        let mut outcomes = Vec::new();
        let (mut purchases, plans) = (self.store.purchases().await?, self.store.plans().await?);
        purchases.retain(|purchase| plans.iter().all(|plan| plan.purchase.id != purchase.id));
        for purchase in purchases {
            let (ticket_type, known_as_missed) = (purchase.ticket_type, purchase.stage.is_missed());
            outcomes.push(match self.resume(purchase, progress).await {
                Ok(Some(book)) => Recovered::Issued(book),
                Ok(None) if known_as_missed => continue,
                Ok(None) => Recovered::NothingPaid(ticket_type),
                Err(error) => Recovered::Failed(error),
            });
        }
        let mut books = Vec::new();
        let finished = self.finish(Scope::default(), &mut books, progress).await;
        outcomes.extend(books.into_iter().map(Recovered::Issued));
        outcomes.extend(finished.err().map(Recovered::Failed));
        for plan in self.store.plans().await? {
            let ready_by = plan.ready_in().filter(|_| plan.left > Some(Duration::ZERO)).map(crate::store::time_in);
            outcomes.extend(
                ready_by.map(|ready_by| Recovered::Pending { ticket_type: plan.purchase.ticket_type, ready_by }),
            );
        }
        Ok(outcomes)
    }

    /// An earlier release could store a ticketbook without what spending it needs.
    async fn fetch_missing_public_data(&self) -> Result<()> {
        let today = EcashDay::containing((self.clock)()).ok();
        for held in self.store.ticketbooks().await? {
            if held.left() > 0
                && today.is_some_and(|today| !held.expiration.is_expired(today))
                && let Err(error) = self.fetch_public_data_of(held.epoch_id, held.expiration).await
            {
                tracing::warn!(%error, "a ticketbook cannot be spent yet");
            }
        }
        Ok(())
    }

    /// Goes on with one purchase; `None` when it turns out that nothing was paid for it.
    async fn resume(
        &self,
        purchase: Purchase,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<Option<IssuedTicketBook>> {
        let Some(deposit_id) = self.deposit_of(&purchase, progress).await? else { return Ok(None) };
        self.redeem(purchase, deposit_id, progress).await.map(Some).map_err(|error| error.after(deposit_id))
    }

    /// The deposit of an interrupted purchase, if one was made.
    pub(crate) async fn deposit_of(
        &self,
        purchase: &Purchase,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<Option<u32>> {
        let deposit_id = match purchase.stage {
            Stage::Prepared => {
                self.store.drop_prepared(purchase.id).await?;
                return Ok(None);
            }
            Stage::Broadcast(sent) => {
                if sent.missed_at.is_none() {
                    progress(Progress::Resuming { ticket_type: purchase.ticket_type, deposit_id: None });
                }
                let reason = "the program was interrupted while it was sent";
                let Some(deposit_id) = self.look_for_deposit(purchase, sent, reason).await? else {
                    return Ok(None);
                };
                self.deposited(purchase, deposit_id, progress).await?
            }
            Stage::Paid { deposit_id, .. } => {
                let deposit = Some(deposit_id);
                progress(Progress::Resuming { ticket_type: purchase.ticket_type, deposit_id: deposit });
                deposit_id
            }
        };
        Ok(Some(deposit_id))
    }

    /// Gets the ticketbook of a deposit that was made in an earlier run.
    pub(crate) async fn redeem(
        &self,
        purchase: Purchase,
        deposit_id: u32,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<IssuedTicketBook> {
        let purchase = self.with_usable_date(purchase).await?;
        self.prepare_public_data(&purchase, progress).await?;
        let is_second = purchase.is_second_request;
        let outcome = self.collect(purchase, deposit_id, progress).await;
        self.store.checkpoint().await;
        outcome.map_err(|error| match error {
            TicketbookError::NotEnoughShares { .. } if is_second => TicketbookError::SecondRequest(Box::new(error)),
            error => error,
        })
    }

    /// A request that no signer has seen gets the date of today. One that was seen is bound to its deposit, so it is
    /// replaced only when its date has passed: signers that signed it refuse another, those that did not may still give
    /// the deposit its worth. The chain's blocks decide that: this machine's clock may be wrong, and the deposit with it.
    async fn with_usable_date(&self, purchase: Purchase) -> Result<Purchase> {
        let fresh = self.today().await?.default_expiration()?;
        let today = EcashDay::containing(self.ecash.ledger().latest_block().await?.time.cast_signed())?;
        let seen = matches!(purchase.stage, Stage::Paid { asked: true, .. });
        if purchase.expiration == fresh || (seen && !purchase.expiration.is_expired(today)) {
            return Ok(purchase);
        }
        let renewed = Purchase::new(&purchase.user, purchase.ticket_type, fresh, &mut OsRng);
        let (request, info, is_second_request) = (renewed.request, renewed.info, purchase.is_second_request || seen);
        let renewed = Purchase { request, info, expiration: fresh, is_second_request, ..purchase };
        self.store.replace_request(&renewed, today).await?;
        Ok(renewed)
    }

    /// Asks the signers of the keys in service until the ticketbook is complete.
    async fn collect(
        &self,
        purchase: Purchase,
        deposit_id: u32,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<IssuedTicketBook> {
        self.store.asking(&purchase).await?;
        let mut generation = self.generation().await?;
        // The keys may have changed since the purchase began.
        self.fetch_public_data(&generation, purchase.expiration).await?;
        for _ in 0..KEY_CHANGES {
            let mut collection = Collection::new(&purchase, &generation);
            self.ask(&mut collection, &purchase, &generation, deposit_id, progress).await?;
            if collection.is_complete() {
                let book = collection.finish()?;
                self.store.finish(purchase.id, &book).await?;
                progress(Progress::Issued { epoch_id: book.epoch_id });
                return Ok(book);
            }
            let failure = TicketbookError::NotEnoughShares {
                deposit_id,
                have: collection.have(),
                asked: generation.signers.len(),
                needed: generation.threshold,
                refused: collection.refusals(),
            };
            // Shares of two generations do not fit together, so with new keys all of them are asked for again.
            let current = self.generation().await?;
            if current.epoch_id == generation.epoch_id {
                return Err(self.short_deposit(deposit_id).await.unwrap_or(failure));
            }
            progress(Progress::NewKeys { epoch_id: current.epoch_id });
            generation = current;
            self.prepare_public_data(&purchase, progress).await?;
        }
        Err(TicketbookError::NotEnoughShares {
            deposit_id,
            have: 0,
            asked: generation.signers.len(),
            needed: generation.threshold,
            refused: vec![("the quorum".into(), format!("its keys changed {KEY_CHANGES} times"))],
        })
    }

    /// Signers refuse a deposit from before a rise of the price until the difference is paid. The chain says so, too, and
    /// how much it is; contracts that know no such thing refuse the question.
    async fn short_deposit(&self, deposit_id: u32) -> Option<TicketbookError> {
        let missing = self.missing(deposit_id).await.ok()??;
        Some(TicketbookError::DepositShort { deposit_id, missing: missing.to_string() })
    }

    /// Asks whoever has not answered, all at once, and stops as soon as there are enough shares.
    async fn ask(
        &self,
        collection: &mut Collection<'_>,
        purchase: &Purchase,
        generation: &KeyGeneration,
        deposit_id: u32,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<()> {
        let (of, need) = (generation.signers.len(), generation.threshold);
        for (index, share) in self.store.shares(purchase.id, generation.epoch_id).await? {
            if let Some(signer) = generation.signer(index)
                && collection.take(signer, share).is_ok()
            {
                progress(Progress::Share { signer: signer.owner.clone(), have: collection.have(), of, need });
            }
        }
        if collection.is_complete() {
            return Ok(());
        }
        let request = purchase.issuance_request(deposit_id);
        let request = &request;
        let mut answers: FuturesUnordered<_> = collection
            .missing()
            .map(|signer| async move {
                let signing = self.apis.blind_sign(&signer.api, generation.epoch_id, request);
                let answer = timeout(self.deadlines.answer, signing).await;
                (signer, answer.unwrap_or_else(|_| Err(self.no_answer())))
            })
            .collect();
        while let Some((signer, answer)) = answers.next().await {
            let refusal = match answer {
                Ok(share) => match collection.take(signer, share) {
                    Ok(()) => {
                        self.store.keep_share(purchase.id, generation.epoch_id, signer.index, &share).await?;
                        progress(Progress::Share { signer: signer.owner.clone(), have: collection.have(), of, need });
                        None
                    }
                    Err(error) => Some(error.to_string()),
                },
                Err(reason) => Some(reason),
            };
            if let Some(reason) = refusal {
                collection.refuse(signer, reason.clone());
                progress(Progress::Refused { signer: signer.owner.clone(), reason });
            }
            if collection.is_complete() {
                break;
            }
        }
        Ok(())
    }

    async fn prepare_public_data(
        &self,
        purchase: &Purchase,
        progress: &mut (dyn FnMut(Progress) + Send),
    ) -> Result<()> {
        let generation = self.generation().await?;
        self.fetch_public_data(&generation, purchase.expiration).await?;
        progress(Progress::PublicDataReady { epoch_id: generation.epoch_id });
        Ok(())
    }

    /// The keys in service. Their master key is kept with the store's others.
    ///
    /// # Errors
    /// [`TicketbookError::NoKeys`] before the first key generation, [`TicketbookError::BrokenGeneration`],
    /// [`TicketbookError::OtherNetwork`].
    pub async fn generation(&self) -> Result<KeyGeneration> {
        let generation = KeyGeneration::in_service(&self.dkg).await?.ok_or(TicketbookError::NoKeys)?;
        self.keep_key_of(&generation).await?;
        Ok(generation)
    }

    pub(crate) async fn keep_key_of(&self, generation: &KeyGeneration) -> Result<()> {
        let key = generation.master().key().clone();
        self.store.keep_master_key(&EpochVerificationKey { epoch_id: generation.epoch_id, key }).await
    }

    pub(crate) fn no_answer(&self) -> String {
        format!("no answer within {} s", self.deadlines.answer.as_secs_f32())
    }

    pub(crate) async fn today(&self) -> Result<EcashDay> {
        let block = self.ecash.ledger().latest_block().await?;
        Ok(EcashDay::containing(block.time.cast_signed().max((self.clock)()))?)
    }
}
