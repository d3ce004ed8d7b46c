//! The gate that every transaction passes before it is simulated, generated, signed or broadcast. It gathers the facts,
//! [`doubts`] judges, and [`Consent`] asks or refuses. `clippy.toml` bars the other ways to a signature.

#![allow(clippy::disallowed_methods, reason = "this module puts the gate before them")]

mod code;
mod consent;
mod doubts;

use std::sync::{Arc, Once};

pub(crate) use code::doubt_code;
pub(crate) use consent::{Allowed, Asking, Consent};
use cosmwasm_std::Coin;
pub(crate) use doubts::Doubt;
use doubts::{Facts, Review, doubts, max_interval_reward};
use futures::FutureExt as _;
use nym_files::Reach;
use nym_mixnet_contract::events::{WITHDRAW_DELEGATOR_REWARD, WITHDRAW_OPERATOR_REWARD};
use nym_network::Network;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{
    AccountId, AccountKey, Broadcasted, ClientError, OfflineTransaction, Payment, Preview, PublicKey, QueryClient,
    SigningClient, Unsigned, chain_time,
};

use crate::CliError;
use crate::journal::{Finished, Journal, RETRY_WINDOW};
use crate::output::{progress, say};

/// The gate of one run.
pub(crate) struct Gate {
    consent: Arc<Consent>,
    journal: Arc<Journal>,
    network: Option<Network>,
    /// What is known without the chain.
    facts: Facts,
}

/// A transaction from a file that has passed the gate.
pub(crate) struct Passed<'a>(&'a OfflineTransaction);

impl Gate {
    /// `is_fee_chosen`: the fee is the user's, and not that of the client's own limited price.
    pub(crate) fn new(
        consent: Arc<Consent>,
        journal: Arc<Journal>,
        network: Option<Network>,
        is_fee_chosen: bool,
    ) -> Self {
        let is_public = network.as_ref().is_some_and(|Network { details, .. }| {
            let mut servers = details.nym_apis().chain(details.endpoints.iter().map(|endpoint| &endpoint.nyxd_url));
            servers.any(|url| Reach::of_url(url) == Reach::Everybody)
        });
        let contracts = network.as_ref().map(|network| network.details.contracts.clone()).unwrap_or_default();
        let facts = Facts {
            mixnet: contracts.mixnet_contract_address,
            multisig: contracts.multisig_contract_address,
            is_public,
            is_fee_chosen,
            ..Facts::default()
        };
        Self { consent, journal, network, facts }
    }

    /// A client that signs what passes, and records it in the journal.
    pub(crate) fn signing(self, queries: QueryClient, key: impl Into<Arc<AccountKey>>) -> SigningClient {
        let journal = self.journal.clone();
        self.guard(SigningClient::new(queries, key).with_recorder(move |signed| journal.record(signed)))
    }

    /// A client that hands what passes to `receive`, unsigned.
    pub(crate) fn previewing(
        self,
        queries: QueryClient,
        (address, public_key): (AccountId, Option<PublicKey>),
        receive: impl Fn(Preview) + Send + Sync + 'static,
    ) -> Result<SigningClient, CliError> {
        Ok(self.guard(SigningClient::previewing(queries, address, public_key, receive)?))
    }

    /// Checks a file. Without a `chain` it skips the checks that need one. A signed file has its own `sequence`.
    pub(crate) async fn pass_file<'a>(
        &self,
        chain: Option<&QueryClient>,
        transaction: &'a OfflineTransaction,
        sequence: u64,
    ) -> Result<Passed<'a>, CliError> {
        self.check(chain, &transaction.for_gate(sequence)).await?;
        Ok(Passed(transaction))
    }

    /// Checks all rows of a table for a repeat. The client's gate sees only one transaction at a time.
    pub(crate) async fn check_table(&self, client: &SigningClient, payment: &Payment) -> Result<(), CliError> {
        let paid = self.paid_before(client, payment, u64::MAX).await?;
        self.consent.settle(paid.map(|(hash, time)| Doubt::Repeat { hash, time }))
    }

    fn guard(self, client: SigningClient) -> SigningClient {
        let (gate, queries) = (Arc::new(self), client.queries().clone());
        client.with_gate(move |unsigned| {
            let (gate, queries) = (gate.clone(), queries.clone());
            async move { gate.check(Some(&queries), &unsigned).await.map_err(|refusal| gate.consent.hold(refusal)) }
                .boxed()
        })
    }

    async fn check(&self, chain: Option<&QueryClient>, unsigned: &Unsigned) -> Result<(), CliError> {
        let review = Review::of(unsigned);
        // First what needs no chain, so that the node is shown nothing of a transaction with a secret.
        self.consent.settle(doubts(&review, &self.facts))?;
        if let Some((chain, network)) = chain.zip(self.network.as_ref()) {
            self.consent.settle(code::check(chain, network, &review).await?)?;
        }
        // Purchases repeat by nature, and a search for one would announce it to the node.
        let signing = unsigned.signing.as_ref().filter(|signing| !signing.is_held);
        let (Some(chain), Some(signing)) = (chain, signing) else { return Ok(()) };
        let account = SigningClient::previewing(chain.clone(), unsigned.sender.clone(), None, drop)?;
        let mut facts = self.facts.clone();
        if let Some(payment) = Payment::of(&unsigned.sender, &unsigned.messages, &unsigned.memo) {
            facts.paid = self.paid_before(&account, &payment, signing.sequence).await?;
        }
        if review.is_claim() {
            facts.claimed = claimed(&account, unsigned).await?;
        }
        if let (Some(_), Some(contract)) = (review.raised_cost(), &self.facts.mixnet) {
            let mixnet = Mixnet::new(chain.clone(), chain.address(contract)?);
            facts.max_reward = max_interval_reward(&mixnet.rewarding_params().await?);
        }
        self.consent.settle(doubts(&review, &facts))
    }

    /// Hash and time of a recent transaction that has made this payment, by the local records or else by the chain.
    async fn paid_before(
        &self,
        account: &SigningClient,
        payment: &Payment,
        sequence: u64,
    ) -> Result<Option<(String, i64)>, CliError> {
        static UNINDEXED: Once = Once::new();
        // After a command's first transaction, the rest belong to the same payment.
        if self.consent.allows_repeats() || self.journal.has_paid() {
            return Ok(None);
        }
        let since = chain_time(account.queries()).await? - RETRY_WINDOW;
        let finished = Finished::read(&self.journal, account, payment).await?;
        if let Some(Finished { hash, time, .. }) = finished.filter(|finished| finished.time >= since) {
            return Ok(Some((hash, time)));
        }
        let earlier = account.earlier_payment(payment, since, sequence).await;
        let earlier =
            earlier.inspect_err(|_| progress("note: the search for an equal payment has failed; --again skips it"))?;
        if let Some(error) = earlier.unindexed {
            UNINDEXED.call_once(|| {
                say(&format!(
                    "warning: only the local records and the latest blocks were searched for an equal payment, because {error}"
                ));
            });
        }
        Ok(earlier.paid.map(|(hash, time)| (hash.to_string(), time)))
    }
}

impl Passed<'_> {
    pub(crate) fn sign(
        &self,
        key: &AccountKey,
        chain_id: &str,
        account_number: u64,
        sequence: u64,
    ) -> Result<OfflineTransaction, ClientError> {
        self.0.sign(key, chain_id, account_number, sequence)
    }

    pub(crate) async fn broadcast(&self, chain: &QueryClient) -> Result<Broadcasted, ClientError> {
        chain.broadcast_offline(self.0).await
    }
}

/// What claims of rewards would pay now. A file may be signed for a later time, so the chain's refusal is no error.
async fn claimed(account: &SigningClient, unsigned: &Unsigned) -> Result<Option<Coin>, CliError> {
    let events = match account.simulated_events(unsigned.messages.clone()).await {
        Err(ClientError::Chain(_)) => return Ok(None),
        events => events?,
    };
    let kinds = [WITHDRAW_OPERATOR_REWARD, WITHDRAW_DELEGATOR_REWARD].map(|kind| format!("wasm-{kind}"));
    let claims = events.iter().filter(|event| kinds.contains(&event.kind));
    let amounts = claims.filter_map(|event| event.attribute("amount")?.parse::<Coin>().ok());
    Ok(amounts.reduce(|sum, next| Coin { amount: sum.amount.saturating_add(next.amount), ..sum }))
}
