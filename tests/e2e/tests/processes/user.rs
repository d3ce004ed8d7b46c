//! Tickets of these tests' users, and requests for ticketbooks that are made by hand.

use ed25519_dalek::SigningKey;
use localnet::{Account, User};
use nym_api_requests::ecash::BlindSignRequestBody;
use nym_ecash::{CredentialSpendingData, EcashDay, SecretKeyUser, TicketType, WithdrawalRequest};
use nyxd_client::chain_time;
use rand::rngs::OsRng;

use crate::processes::network::Processes;

pub const TYPE: TicketType = TicketType::V1MixnetEntry;

/// A provider, whose identity payments name.
pub fn provider() -> SigningKey {
    SigningKey::from_bytes(&[7; 32])
}

/// Spends a user's next ticket.
pub async fn ticket_of(user: &User) -> CredentialSpendingData {
    user.pay(TYPE, provider().verifying_key().as_bytes()).await.unwrap()
}

/// A paid request that is sent by hand.
pub struct Request {
    pub body: BlindSignRequestBody,
    pub key: SigningKey,
}

impl Request {
    /// Pays a deposit and makes a request for it.
    pub async fn paid(network: &Processes, payer: &Account, user: &SecretKeyUser) -> Self {
        let key = SigningKey::generate(&mut OsRng);
        let ecash = network.quorum_of(payer).ecash;
        let (text, price) = (bs58::encode(key.verifying_key()).into_string(), ecash.default_deposit().await.unwrap());
        let (deposit, _) = ecash.deposit(&text, price).await.unwrap();
        let now = chain_time(network.queries()).await.unwrap();
        let expiration = EcashDay::containing(now).unwrap().default_expiration().unwrap();
        Self::of(user, deposit, key, expiration)
    }

    /// Another request for the same deposit.
    pub fn again(&self, user: &SecretKeyUser) -> Self {
        Self::of(user, self.body.deposit_id, self.key.clone(), self.body.expiration_date)
    }

    fn of(user: &SecretKeyUser, deposit: u32, key: SigningKey, expiration: EcashDay) -> Self {
        let (request, _) = WithdrawalRequest::create(user, expiration, TYPE, &mut OsRng);
        let body = BlindSignRequestBody::new(request, deposit, &key, user.public_key(), expiration, TYPE);
        Self { body, key }
    }
}
