//! Attacks that need their own deposits, accounts and timing: false fields, races, and a ticket that is spent twice. Each fails if it
//! could not be made. What it has gained is for the checkers to find.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use ed25519_dalek::SigningKey;
use futures::future::join_all;
use nym_api_requests::ecash::BatchRedeemTicketsBody;
use nym_api_requests::payouts::VoteAnswer;
use nym_api_requests::{KeyGeneration, ProviderClient};
use nym_ecash::{CredentialSpendingData, SecretKeyUser};
use nyxd_client::machine_time;
use rand::rngs::OsRng;
use tokio::time::sleep;

use super::{Adversary, Deposit};
use crate::quorum::buyers::{TICKET_TYPE, collect, deposit, is_served, purchase_for};
use crate::quorum::chain::{Account, FIRST_RPC_PORT};
use crate::quorum::schedule::{Attack, Field, Target};
use crate::quorum::servers::funded_account;
use crate::quorum::trials::Trial;
use crate::quorum::world::World;

impl Adversary {
    pub async fn attack(&mut self, attack: Attack, world: &World) -> anyhow::Result<()> {
        let keys = self.buyer.generation().await?;
        match attack {
            Attack::Falsify(field @ (Field::DepositKey | Field::DepositId)) => self.falsify_request(field, &keys).await,
            Attack::Falsify(field) => self.falsify_payout(field, &keys, world).await,
            Attack::RaceForDeposit => self.race_for_deposit(&keys, world).await,
            Attack::RaceForPayout => self.race_for_payout(&keys, world).await,
            Attack::SpendTwice { seconds } => self.spend_twice(Duration::from_secs(seconds), world).await,
        }
    }

    async fn falsify_request(&self, field: Field, keys: &KeyGeneration) -> anyhow::Result<()> {
        let (id, key) = deposit(&self.buyer).await?;
        let (id, key) =
            if field == Field::DepositId { (id + 1000, key) } else { (id, SigningKey::generate(&mut OsRng)) };
        let outcome = collect(&self.buyer, &purchase_for(&key), id, keys, &keys.signers).await;
        assert!(outcome.is_err(), "a deposit gives one ticketbook: a false {field:?} gave one");
        Trial::FalseRequests.count();
        Ok(())
    }

    /// Each attempt has its own accounts, because the contract allows each only one undecided proposal.
    async fn falsify_payout(&mut self, field: Field, keys: &KeyGeneration, world: &World) -> anyhow::Result<()> {
        let (own, other) = (funded_account(&world.internet).await, funded_account(&world.internet).await);
        let provider = new_provider(&SigningKey::generate(&mut OsRng), &own, world)?;
        let stranger = new_provider(&SigningKey::generate(&mut OsRng), &other, world)?;
        let mut serial = take_ticket(&provider, keys, world).await?.to_vec();
        if field == Field::Provider {
            serial = take_ticket(&stranger, keys, world).await?.to_vec();
        }
        let body = |serials: Vec<Vec<u8>>| BatchRedeemTicketsBody::new(serials, 0, own.address());
        let mut request = body(vec![serial; if field == Field::Serials { 2 } else { 1 }]);
        let mut proposed = request.clone();
        if matches!(field, Field::Commitment | Field::Digest) {
            proposed = body(vec![vec![1; 48]]);
        }
        if field == Field::Digest {
            request.digest.clone_from(&proposed.digest);
        }
        let count = if matches!(field, Field::Count | Field::Serials) { 2 } else { 1 };
        let proposer = if field == Field::Account { &stranger } else { &provider };
        request.proposal_id = proposer.quorum().ecash.request_payout(&proposed.commitment(), count).await?.0;
        self.false_payouts.push(request.proposal_id);
        self.ask_for_votes(&provider, request, &keys.signers).await?;
        Trial::FalsePayouts.count();
        Ok(())
    }

    async fn race_for_deposit(&mut self, keys: &KeyGeneration, world: &World) -> anyhow::Result<()> {
        let (id, key) = deposit(&self.buyer).await?;
        let purchases = [purchase_for(&key), purchase_for(&key)];
        let requests = purchases.iter().map(|purchase| collect(&self.buyer, purchase, id, keys, &keys.signers));
        let outcomes = together(join_all(requests), world).await;
        let unfinished: Vec<_> = purchases
            .into_iter()
            .zip(outcomes)
            .filter_map(|(purchase, outcome)| outcome.err().and(Some(purchase)))
            .collect();
        self.deposits.push(Deposit { id, key, ticketbooks: 2 - unfinished.len(), unfinished });
        Trial::RacedRequests.count();
        Ok(())
    }

    /// One provider proposes from two accounts, and in two orders, because the contract pays for each list of tickets once.
    async fn race_for_payout(&self, keys: &KeyGeneration, world: &World) -> anyhow::Result<()> {
        let accounts = [funded_account(&world.internet).await, funded_account(&world.internet).await];
        let (identity, mut serials, mut payouts) = (SigningKey::generate(&mut OsRng), Vec::new(), Vec::new());
        for account in &accounts {
            let provider = new_provider(&identity, account, world)?;
            provider.refresh_payee(Some(accounts[0].key.address()), None, keys).await?;
            while serials.len() < 2 {
                serials.push(take_ticket(&provider, keys, world).await?);
            }
            serials.reverse();
            payouts.push((provider.propose_batch(&serials, None).await?, serials.clone(), provider));
        }
        let requests = payouts.iter().flat_map(|(proposal, serials, provider)| {
            keys.signers.iter().map(|signer| provider.ask_for_vote(serials, proposal, signer))
        });
        let answers = together(join_all(requests), world).await;
        for (proposal, ..) in &payouts {
            self.vote_for(proposal.proposal_id).await;
        }
        ensure!(answers.iter().any(|answer| matches!(answer, Ok(VoteAnswer::Promised))), "no signer votes for either");
        Trial::RacedPayouts.count();
        Ok(())
    }

    /// The second payment reveals the buyer, so each attempt has its own key and ticketbook.
    async fn spend_twice(&self, pause: Duration, world: &World) -> anyhow::Result<()> {
        ensure!(world.takes_clients(0) && world.takes_clients(1), "a gateway takes no clients");
        let file = world.root.join(format!("double-spender-{}.db", rand::random::<u32>()));
        let (_, buyer) = crate::quorum::buyers::buyer(&file, &world.internet.chain).await;
        buyer.issue(&SecretKeyUser::random(&mut OsRng), TICKET_TYPE, &mut drop).await?;
        let mut payments = Vec::new();
        for gateway in &world.gateways {
            let provider = gateway.endpoint.identity.as_bytes();
            payments.push(buyer.store.pay(TICKET_TYPE, 1, provider, machine_time()).await?.remove(0).data);
        }
        let first = &payments[0];
        let second = CredentialSpendingData { pay_info: payments[1].pay_info, ..first.clone() };
        let second = buyer.store.redate(&second, first.spend_date).await?.context("the ticketbook is gone")?;
        assert_eq!(first.payment.serial_numbers(), second.payment.serial_numbers());

        let spend_again = async {
            sleep(pause).await;
            if !pause.is_zero() {
                self.forget_tickets(&[first.payment.serial_numbers()[0].to_vec()]).await;
            }
            is_served(&world.gateways[1], &second).await
        };
        let (is_first_served, is_second_served) = tokio::join!(is_served(&world.gateways[0], first), spend_again);
        ensure!(is_first_served || is_second_served, "no gateway serves the ticket");
        // If the payments reach the signers together or after a fault, neither may get a threshold.
        if is_first_served && !pause.is_zero() && world.findings.last_ends.is_empty() {
            world.buyers.expect_payout(first);
        }
        Trial::DoubleSpends.count();
        Ok(())
    }
}

fn new_provider(identity: &SigningKey, account: &Account, world: &World) -> anyhow::Result<ProviderClient> {
    Ok(ProviderClient::new(identity.clone(), world.internet.chain.contracts(account, FIRST_RPC_PORT))?)
}

/// An honest buyer pays the provider, and a threshold of signers records that. Returns the serial number.
async fn take_ticket(provider: &ProviderClient, keys: &KeyGeneration, world: &World) -> anyhow::Result<[u8; 48]> {
    let ticket = world.buyers.payment(&provider.identity()).await.context("no ticket is left")?;
    let answers = join_all(keys.signers.iter().map(|signer| provider.present(ticket.clone(), signer))).await;
    let records = answers.iter().flatten().filter(|answer| answer.is_on_record()).count();
    ensure!(records >= keys.threshold, "only {records} signers have recorded the ticket");
    Ok(ticket.payment.serial_numbers()[0])
}

/// Work takes no time here, so requests would seldom overlap in a signer. The signers therefore stand still until all have arrived.
async fn together<T>(requests: impl Future<Output = T>, world: &World) -> T {
    let set_paused = |is_paused| {
        for (_, signer) in
            world.signers.iter().enumerate().filter(|(place, _)| world.is_unharmed(Target::Signer(*place)))
        {
            signer.host.machine.set_paused(is_paused);
        }
    };
    set_paused(true);
    let resume = async {
        sleep(Duration::from_secs(1)).await;
        set_paused(false);
    };
    tokio::join!(requests, resume).0
}
