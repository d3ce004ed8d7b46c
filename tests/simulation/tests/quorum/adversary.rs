//! A buyer and a provider who want everything twice, and the members who help them. A dishonest member runs the real program, but
//! forgets whatever stands in their way, denies it to other signers, votes for all their payouts, and begins resharings.

use std::collections::BTreeSet;
use std::path::Path;

use ed25519_dalek::SigningKey;
use futures::future::join_all;
use nym_api_requests::provider::Payout;
use nym_api_requests::quorum::Signer as Listed;
use nym_api_requests::{KeyGeneration, ProviderClient};
use nym_ecash::{CredentialSpendingData, EcashDay};
use nyxd_client::{QuorumContracts, SigningClient, machine_time};
use rand::rngs::OsRng;
use rand::seq::SliceRandom as _;

use super::buyers::{Buyers, QuorumBuyer, buyer, collect, deposit, purchase_for};
use super::chain::{Chain, FIRST_RPC_PORT};
use super::servers::sql;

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
}

pub struct Deposit {
    pub id: u32,
    key: SigningKey,
    /// Different requests that a threshold has signed.
    pub ticketbooks: usize,
}

impl Adversary {
    pub async fn new(root: &Path, chain: &Chain, accomplices: Vec<Accomplice>) -> Self {
        let (account, buyer) = buyer(&root.join("adversary.db"), chain).await;
        let provider =
            ProviderClient::new(SigningKey::generate(&mut OsRng), chain.contracts(&account, FIRST_RPC_PORT)).unwrap();
        Self { buyer, provider, accomplices, deposits: Vec::new(), tickets: Vec::new() }
    }

    /// Makes a deposit and has some signers sign for it. Then it sends other requests for the latest deposits to all.
    pub async fn buy(&mut self, signers: u8) -> anyhow::Result<()> {
        let (generation, (id, key)) = (self.buyer.generation().await?, deposit(&self.buyer).await?);
        self.deposits.push(Deposit { id, key, ticketbooks: 0 });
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

    async fn request(&mut self, place: usize, generation: &KeyGeneration, signers: &[Listed]) {
        let Deposit { id, key, .. } = &self.deposits[place];
        let other_id = 1_000_000 + u32::from(rand::random::<u16>());
        self.forget(&format!(
            "DELETE FROM deposit_request WHERE deposit_id = {id}; UPDATE issued_ticketbook SET deposit_id = {other_id} WHERE deposit_id = {id}"
        ))
        .await;
        let collected = collect(&self.buyer, &purchase_for(key), *id, generation, signers).await;
        self.deposits[place].ticketbooks += usize::from(collected.is_ok());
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

    pub async fn redeem_again(&self) -> anyhow::Result<()> {
        let today = EcashDay::containing(machine_time())?;
        let is_payable =
            |ticket: &&CredentialSpendingData| nym_api_requests::payouts::is_payable(ticket.spend_date, today);
        let mut tickets: Vec<_> = self.tickets.iter().rev().filter(is_payable).take(REPEATED).cloned().collect();
        // The contract makes one proposal for the same tickets in the same order.
        tickets.shuffle(&mut OsRng);
        if tickets.len() > 1 {
            self.ask_for_payout(&tickets, &self.buyer.generation().await?.signers).await?;
        }
        Ok(())
    }

    async fn ask_for_payout(&self, tickets: &[CredentialSpendingData], signers: &[Listed]) -> anyhow::Result<()> {
        let serials: Vec<_> = tickets.iter().map(|ticket| ticket.payment.serial_numbers()[0].to_vec()).collect();
        let quoted =
            |serial: &Vec<u8>| format!("x'{}'", serial.iter().map(|byte| format!("{byte:02x}")).collect::<String>());
        let listed: Vec<String> = serials.iter().map(quoted).collect();
        self.forget(&format!("DELETE FROM verified_tickets WHERE serial_number IN ({})", listed.join(","))).await;
        for ticket in tickets {
            join_all(signers.iter().map(|signer| self.provider.present(ticket.clone(), signer))).await;
        }
        if let Payout::Asked(request) = self.provider.request_payout(serials).await? {
            let votes = [(request.proposal_id, cw3::Vote::Yes)];
            self.provider.ask_for_votes(request, signers).await?;
            for (_, contracts) in &self.accomplices {
                let _may_have_voted = contracts.multisig.vote_many(&votes).await;
            }
        }
        Ok(())
    }

    /// A dishonest member wants keys that others are missing from.
    pub async fn begin_resharing(&self) {
        if let Some((_, contracts)) = self.accomplices.first() {
            let _may_be_refused = contracts.dkg.trigger_resharing().await;
        }
    }

    async fn forget(&self, statement: &str) {
        for (folder, _) in &self.accomplices {
            sql(folder, statement).await;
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
