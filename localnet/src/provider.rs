//! A stand-in for an entry gateway: takes tickets by the rules of the gateways' own verifier and has the signers confirm
//! them. A ticket is final once as many signers as its key generation needs have accepted it.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use ed25519_dalek::SigningKey;
use futures::future::join_all;
use nym_api_requests::ecash::TicketRejection;
use nym_api_requests::provider::Payout;
use nym_api_requests::{ClientError, KeyGeneration, ProviderClient, SpentTickets};
use nym_ecash::verifier::{PaymentVerifier, Rejection, Rules, SpentTicketsInMemory};
use nym_ecash::{CredentialSpendingData, EcashDay, PreparedKey};
use nyxd_client::{Ledger, chain_time};
use rand::rngs::OsRng;

use crate::accounts::Account;
use crate::chain::DENOM;
use crate::error::LocalnetError;
use crate::network::Localnet;

/// Why a provider does not take a ticket.
#[derive(Debug)]
pub enum Refused {
    /// By its own rules.
    Rule(Rejection),
    /// Its filter knows the ticket, and the signers confirm that it is spent.
    Filter,
    /// Too few signers accept it.
    Signers {
        /// How many accepted.
        accepted: usize,
        /// What the others said.
        rejections: Vec<TicketRejection>,
    },
}

impl fmt::Display for Refused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Rule(rejection) => write!(f, "by the provider's rules: {rejection}"),
            Self::Filter => write!(f, "by the filter of spent tickets"),
            Self::Signers { accepted, rejections } => {
                write!(f, "by the signers: {accepted} accepted it, the others say {rejections:?}")
            }
        }
    }
}

/// A provider of bandwidth, as far as tickets go.
pub struct Provider {
    account: Account,
    client: ProviderClient,
    verifier: PaymentVerifier,
    store: SpentTicketsInMemory,
    /// The keys that tickets may be signed with, those in service first.
    generations: Vec<KeyGeneration>,
    filter: SpentTickets,
    /// Serial numbers of final tickets that are not paid yet.
    unpaid: Vec<Vec<u8>>,
}

impl Provider {
    pub(crate) fn new(network: &Localnet, account: &Account) -> Result<Self, LocalnetError> {
        let client = ProviderClient::new(SigningKey::generate(&mut OsRng), network.quorum_of(account))?;
        Ok(Self {
            account: account.clone(),
            verifier: PaymentVerifier::new(Rules::gateway(client.identity())),
            store: SpentTicketsInMemory::default(),
            generations: Vec::new(),
            filter: SpentTickets::default(),
            unpaid: Vec::new(),
            client,
        })
    }

    /// The key that payments to this provider name.
    pub fn key(&self) -> [u8; 32] {
        self.client.identity()
    }

    /// The account that is paid for its tickets.
    pub fn account(&self) -> &Account {
        &self.account
    }

    async fn now(&self) -> Result<i64, LocalnetError> {
        Ok(chain_time(self.client.quorum().dkg.ledger()).await?)
    }

    /// Reads the quorum's filter of spent tickets anew.
    pub(crate) async fn refresh_filter(&mut self) -> Result<(), LocalnetError> {
        let today = EcashDay::containing(self.now().await?)?;
        self.generations = self.client.key_generations().await?;
        let signers = self.generations.first().map_or(&[][..], |generation| &generation.signers);
        let failed = |error| LocalnetError::Quorum(format!("cannot fetch the spent-ticket filter: {error}"));
        self.filter.refresh(&self.client, signers, today).await.map_err(failed)
    }

    /// Whether the filter knows one of a payment's tickets.
    pub fn suspects(&self, payment: &CredentialSpendingData) -> bool {
        payment.payment.serial_numbers().iter().any(|serial| self.filter.is_suspect(serial))
    }

    /// Takes a ticket, or says why not. What the filter suspects is refused without any service; the signers' word
    /// settles whether it was spent.
    pub async fn take(&mut self, payment: CredentialSpendingData) -> Result<Result<(), Refused>, LocalnetError> {
        self.generations = self.client.key_generations().await?;
        let keys: BTreeMap<u64, Arc<PreparedKey>> =
            self.generations.iter().map(|generation| (generation.epoch_id, generation.master().clone())).collect();
        let suspected = self.suspects(&payment);
        let now = self.now().await?;
        let accepted = match self.verifier.accept(payment, now, &keys, &mut self.store, &mut OsRng) {
            Ok(accepted) => accepted,
            Err(rejection) => return Ok(Err(Refused::Rule(rejection))),
        };
        let generation = self.generations.iter().find(|generation| generation.epoch_id == accepted.data.epoch_id);
        let (signers, needed) = generation.map_or((&[][..], 1), |found| (&found.signers, found.threshold));
        let present = |signer| self.client.present(accepted.data.clone(), signer);
        // A signer that does not answer counts for neither side.
        let answers: Vec<_> = join_all(signers.iter().map(present)).await.into_iter().flatten().collect();
        // Its own store knows that the ticket is new here: if a signer has seen it, somebody else was faster.
        let accepts = answers.iter().filter(|answer| answer.is_on_record()).count();
        if accepts >= needed {
            self.unpaid.extend(accepted.data.payment.serial_numbers().iter().map(|serial| serial.to_vec()));
            return Ok(Ok(()));
        }
        let rejections = answers.into_iter().filter(|answer| !answer.is_on_record());
        let rejections = rejections.filter_map(|answer| answer.verified.err()).collect();
        let refused = if suspected { Refused::Filter } else { Refused::Signers { accepted: accepts, rejections } };
        Ok(Err(refused))
    }

    /// Asks the quorum to pay for the final tickets. Returns their number, and what the provider has before it is paid; the
    /// signers' votes decide.
    pub async fn redeem(&mut self) -> Result<(usize, u128), LocalnetError> {
        let serials = std::mem::take(&mut self.unpaid);
        let tickets = serials.len();
        let Payout::Asked(request) = self.client.request_payout(serials).await? else {
            return Err(LocalnetError::Quorum("these tickets were already redeemed".into()));
        };
        // Enough votes may pay while a slow signer still checks.
        let chain = self.client.quorum().ecash.ledger();
        let before = chain.balance(&self.account.address, DENOM).await?.amount.u128();
        self.generations = self.client.key_generations().await?;
        let signers = self.generations.first().map_or(&[][..], |generation| &generation.signers);
        // One that does not answer only lacks its vote; whether enough vote is seen on the chain.
        for answer in self.client.ask_for_votes(request, signers).await? {
            match answer {
                Err(error @ ClientError::Server(_)) => return Err(error.into()),
                Err(error) => tracing::warn!(%error, "a signer did not answer the redemption request"),
                Ok(()) => {}
            }
        }
        Ok((tickets, before))
    }
}
