//! Signers that fail the gateway whose payout request they are to send.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use nym_api_requests::SignedMessage;
use nym_api_requests::ecash::BatchRedeemTicketsBody;
use nym_api_requests::payouts::{PayoutRequest, Proposed};
use tokio::time::sleep;

use super::chain::{Account, FIRST_RPC_PORT};
use super::host::Internet;
use super::schedule::{Betrayal, Fault, Target};
use super::trials::Trial;
use super::world::World;
use crate::system::now;

/// How long a schedule waits for the gateway's request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(120);
/// How long a sender stays dead. It outlasts a turn of every other signer.
const DEAD_SECS: u64 = 450;

#[derive(Default)]
pub struct Senders {
    /// The signers' accounts, by address.
    pub accounts: BTreeMap<String, Account>,
    /// The addresses of the dishonest members, who always lie.
    pub liars: BTreeSet<String>,
    /// The proposals that name a liar as their payee.
    pub false_payouts: Vec<u64>,
    /// What the next signer that is asked does, whoever it is.
    next: Option<Betrayal>,
    /// The address of that signer.
    betrayer: Option<String>,
}

impl Internet {
    /// Plays the signer that a request is addressed to, if it betrays the gateway. The inner value is its answer, if it gives one.
    pub async fn betray(&self, body: &[u8]) -> Option<Option<String>> {
        let request = serde_json::from_slice::<SignedMessage<PayoutRequest>>(body).unwrap().body;
        let requester = request.requester;
        let planned = self.senders.lock().next.take();
        let betrayal = planned.or_else(|| self.senders.lock().liars.contains(&requester).then_some(Betrayal::Lies))?;
        let account = self.senders.lock().accounts[&requester].clone();
        let payee = match betrayal {
            Betrayal::Lies => account.key.address().clone(),
            Betrayal::Dies => request.payee_statement.account.parse().unwrap(),
        };
        let tickets = request.serial_numbers.len().try_into().unwrap();
        let serials = request.serial_numbers.into_iter().map(Vec::from).collect();
        let commitment = BatchRedeemTicketsBody::new(serials, 0, &requester).commitment();
        let ecash = self.chain.contracts(&account, FIRST_RPC_PORT).ecash;
        let Ok((proposal_id, _)) = ecash.request_payout_to(&commitment, tickets, &payee).await else {
            return Some(None);
        };

        let mut senders = self.senders.lock();
        if planned.is_some() {
            senders.betrayer = Some(requester.clone());
        }
        if betrayal == Betrayal::Dies {
            return Some(None);
        }
        Trial::LyingSenders.count();
        senders.false_payouts.push(proposal_id);
        Some(Some(serde_json::to_string(&Proposed { requester, proposal_id }).unwrap()))
    }
}

impl World {
    /// Spends a ticket whose payout is due at once. False if no request follows.
    pub async fn spend_and_betray(&mut self, gateway: usize, betrayal: Betrayal) -> bool {
        self.internet.senders.lock().next = Some(betrayal);
        self.buyers.spend(&self.gateways[gateway]).await;
        let deadline = now() + REQUEST_TIMEOUT;
        while self.internet.senders.lock().betrayer.is_none() && now() < deadline {
            sleep(Duration::from_millis(100)).await;
        }
        let betrayer = self.internet.senders.lock().betrayer.take();
        let Some(place) = self.signers.iter().position(|signer| Some(signer.account.address()) == betrayer) else {
            return false;
        };
        if betrayal == Betrayal::Dies {
            self.begin_fault(Target::Signer(place), Fault::Kill, DEAD_SECS).await;
        }
        let ticket_served_at = now();
        self.pass(Duration::from_secs(DEAD_SECS - 10)).await;
        self.check_safety().await;
        assert_eq!(self.unpaid_since(ticket_served_at), 0, "a gateway is paid: not after its sender {betrayal:?}");
        true
    }
}
