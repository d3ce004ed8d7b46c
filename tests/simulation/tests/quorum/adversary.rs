//! A buyer and a provider who want everything twice, and the members who help them. A dishonest member runs the real program, but
//! forgets whatever stands in their way, denies it to other signers, votes for all their payouts, and begins resharings.

mod attacks;

use std::collections::BTreeSet;
use std::path::Path;

use ed25519_dalek::SigningKey;
use futures::future::join_all;
use nym_api_requests::ecash::BatchRedeemTicketsBody;
use nym_api_requests::provider::Payout;
use nym_api_requests::quorum::Signer as Listed;
use nym_api_requests::{KeyGeneration, ProviderClient};
use nym_ecash::{CredentialSpendingData, EcashDay};
use nym_ticketbooks::store::Purchase;
use nyxd_client::{QuorumContracts, SigningClient, machine_time};
use rand::rngs::OsRng;
use rand::seq::SliceRandom as _;

use super::buyers::{Buyers, QuorumBuyer, buyer, collect, deposit, purchase_for};
use super::chain::{Chain, FIRST_RPC_PORT};
use super::servers::sql;
use super::trials::Trial;

/// The latest deposits and tickets that are tried again each time.
const REPEATED: usize = 3;

/// A dishonest member's folder and account.
pub type Accomplice = (std::path::PathBuf, QuorumContracts<SigningClient>);

pub struct Adversary {
    buyer: QuorumBuyer,
    provider: ProviderClient,
    accomplices: Vec<Accomplice>,
    pub deposits: Vec<Deposit>,
    tickets: Vec<CredentialSpendingData>,
    /// The proposals with a false field.
    pub false_payouts: Vec<u64>,
}

pub struct Deposit {
    pub id: u32,
    key: SigningKey,
    /// Different requests that a threshold has signed.
    pub ticketbooks: usize,
    /// Requests that too few have signed, oldest first.
    unfinished: Vec<Purchase>,
}

impl Adversary {
    pub async fn new(root: &Path, chain: &Chain, accomplices: Vec<Accomplice>) -> Self {
        let (account, buyer) = buyer(&root.join("adversary.db"), chain).await;
        let provider =
            ProviderClient::new(SigningKey::generate(&mut OsRng), chain.contracts(&account, FIRST_RPC_PORT)).unwrap();
        let (deposits, tickets, false_payouts) = Default::default();
        Self { buyer, provider, accomplices, deposits, tickets, false_payouts }
    }

    /// Makes a deposit and has some signers sign for it. Then it sends other requests for the latest deposits to all.
    pub async fn buy(&mut self, signers: u8) -> anyhow::Result<()> {
        let (generation, (id, key)) = (self.buyer.generation().await?, deposit(&self.buyer).await?);
        self.deposits.push(Deposit { id, key, ticketbooks: 0, unfinished: Vec::new() });
        let some = subset(&generation, signers, generation.threshold);
        self.request(self.deposits.len() - 1, &generation, &some).await;
        self.buy_again(REPEATED).await
    }

    pub async fn buy_again(&mut self, deposits: usize) -> anyhow::Result<()> {
        let generation = self.buyer.generation().await?;
        for place in self.deposits.len().saturating_sub(deposits)..self.deposits.len() {
            self.request(place, &generation, &generation.signers).await;
        }
        Ok(())
    }

    /// Repeats a deposit's unfinished requests, and then sends a new one, which could bind a signer that has forgotten them.
    async fn request(&mut self, place: usize, generation: &KeyGeneration, signers: &[Listed]) {
        let Deposit { id, key, unfinished, .. } = &mut self.deposits[place];
        let (id, mut purchases) = (*id, std::mem::take(unfinished));
        purchases.truncate(REPEATED - 1);
        purchases.push(purchase_for(key));
        for purchase in purchases {
            let other_id = 1_000_000 + u32::from(rand::random::<u16>());
            self.forget(&format!(
                "DELETE FROM deposit_request WHERE deposit_id = {id}; UPDATE issued_ticketbook SET deposit_id = {other_id} WHERE deposit_id = {id}"
            ))
            .await;
            let deposit = &mut self.deposits[place];
            Trial::SecondRequests.add((deposit.ticketbooks > 0).into());
            match collect(&self.buyer, &purchase, id, generation, signers).await {
                Ok(()) => deposit.ticketbooks += 1,
                Err(_) => deposit.unfinished.push(purchase),
            }
        }
    }

    /// Takes a ticket, and asks some signers to pay for it. Then it asks all to pay for it together with earlier ones.
    pub async fn redeem(&mut self, buyers: &Buyers, signers: u8) -> anyhow::Result<()> {
        let generation = self.buyer.generation().await?;
        if let Some(ticket) = buyers.payment(&self.provider.identity()).await {
            self.tickets.push(ticket.clone());
            self.ask_for_payout(&[ticket], &subset(&generation, signers, generation.threshold)).await?;
            tokio::time::sleep(std::time::Duration::from_secs(30)).await;
        }
        self.redeem_again().await
    }

    pub async fn redeem_again(&mut self) -> anyhow::Result<()> {
        let today = EcashDay::containing(machine_time())?;
        let is_payable =
            |ticket: &&CredentialSpendingData| nym_api_requests::payouts::is_payable(ticket.spend_date, today);
        let mut tickets: Vec<_> = self.tickets.iter().rev().filter(is_payable).take(REPEATED).cloned().collect();
        // The contract makes one proposal for the same tickets in the same order.
        tickets.shuffle(&mut OsRng);
        if tickets.len() > 1 {
            let signers = self.buyer.generation().await?.signers;
            Trial::SecondPayouts.add(self.ask_for_payout(&tickets, &signers).await?.into());
        }
        Ok(())
    }

    /// Returns whether it came as far as asking for votes.
    async fn ask_for_payout(&self, tickets: &[CredentialSpendingData], signers: &[Listed]) -> anyhow::Result<bool> {
        let serials: Vec<_> = tickets.iter().map(|ticket| ticket.payment.serial_numbers()[0].to_vec()).collect();
        self.forget_tickets(&serials).await;
        for ticket in tickets {
            join_all(signers.iter().map(|signer| self.provider.present(ticket.clone(), signer))).await;
        }
        let Payout::Asked(request) = self.provider.request_payout(serials).await? else { return Ok(false) };
        self.ask_for_votes(&self.provider, request, signers).await.map(|()| true)
    }

    async fn ask_for_votes(
        &self,
        provider: &ProviderClient,
        request: BatchRedeemTicketsBody,
        signers: &[Listed],
    ) -> anyhow::Result<()> {
        let proposal = request.proposal_id;
        provider.ask_for_votes(request, signers).await?;
        self.vote_for(proposal).await;
        Ok(())
    }

    async fn vote_for(&self, proposal: u64) {
        for (_, contracts) in &self.accomplices {
            let _may_have_voted = contracts.multisig.vote_many(&[(proposal, cw3::Vote::Yes)]).await;
        }
    }

    /// A dishonest member wants keys that others are missing from.
    pub async fn begin_resharing(&self) {
        if let Some((_, contracts)) = self.accomplices.first() {
            let _may_be_refused = contracts.dkg.trigger_resharing().await;
        }
    }

    async fn forget_tickets(&self, serials: &[Vec<u8>]) {
        let quoted =
            |serial: &Vec<u8>| format!("x'{}'", serial.iter().map(|byte| format!("{byte:02x}")).collect::<String>());
        let listed: Vec<String> = serials.iter().map(quoted).collect();
        self.forget(&format!("DELETE FROM verified_tickets WHERE serial_number IN ({})", listed.join(","))).await;
    }

    async fn forget(&self, statement: &str) {
        for (folder, _) in &self.accomplices {
            sql::<()>(folder, statement).await;
        }
    }
}

/// The signers of a bit set, and the following ones until there are `least`.
fn subset(generation: &KeyGeneration, bits: u8, least: usize) -> Vec<Listed> {
    let all = generation.signers.len();
    let mut places: BTreeSet<usize> = (0..all).filter(|place| bits >> (place % 8) & 1 == 1).collect();
    for place in (0..all).map(|place| (place + usize::from(bits)) % all) {
        if places.len() < least {
            places.insert(place);
        }
    }
    places.into_iter().map(|place| generation.signers[place].clone()).collect()
}
