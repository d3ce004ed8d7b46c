//! Somebody who buys many ticketbooks and spends them, all prepared before anything is measured.

use anyhow::{Context, Result};
use cpu_time::ThreadTime;
use ed25519_dalek::SigningKey;
use nym_api_requests::ecash::{BlindSignRequestBody, BlindedSignatureResponse, VerifyEcashTicketBody};
use nym_api_requests::{KeyGeneration, NymApiClient};
use nym_ecash::{
    Claim, CoinIndexProof, CredentialSpendingData, EcashDay, PayInfo, PreparedKey, RequestInfo, SecretKeyUser, Share,
    SignatureSets, Spend, TICKETBOOK_SIZE, TicketType, WithdrawalRequest, verify_batch,
};
use nyxd_client::ecash::Ecash;
use nyxd_client::{QuorumContracts, SigningClient};
use rand::rngs::OsRng;
use url::Url;

const TYPE: TicketType = TicketType::V1MixnetEntry;
/// Deposits in one transaction.
const DEPOSITS_AT_ONCE: usize = 50;

/// The user, with what the network told.
pub struct User {
    key: SecretKeyUser,
    ecash: Ecash<SigningClient>,
    api: NymApiClient,
    /// The keys in service.
    keys: KeyGeneration,
    secrets: Vec<RequestInfo>,
}

impl User {
    /// A user who pays with the account of `contracts`, and reads public data from `api`.
    pub async fn new(contracts: QuorumContracts<SigningClient>, api: NymApiClient) -> Result<Self> {
        let keys = KeyGeneration::in_service(&contracts.dkg).await?.context("no keys are in service")?;
        Ok(Self { key: SecretKeyUser::random(&mut OsRng), ecash: contracts.ecash, api, keys, secrets: Vec::new() })
    }

    /// Bodies of requests for ticketbooks, each with a deposit of its own on the chain.
    pub async fn requests(&mut self, count: usize) -> Result<Vec<Vec<u8>>> {
        let price = self.ecash.default_deposit().await?;
        let expiration = self.today().await?.default_expiration()?;
        let deposit_keys: Vec<SigningKey> = (0..count).map(|_| SigningKey::generate(&mut OsRng)).collect();
        let mut bodies = Vec::with_capacity(count);
        for keys in deposit_keys.chunks(DEPOSITS_AT_ONCE) {
            let public: Vec<String> =
                keys.iter().map(|key| bs58::encode(key.verifying_key().as_bytes()).into_string()).collect();
            let (deposits, _) = self.ecash.deposit_many(&public, &price).await?;
            for (key, deposit) in keys.iter().zip(deposits) {
                let (request, secret) = WithdrawalRequest::create(&self.key, expiration, TYPE, &mut OsRng);
                let user = self.key.public_key();
                let body = BlindSignRequestBody::new(request, deposit, key, user, expiration, TYPE);
                bodies.push(serde_json::to_vec(&body)?);
                self.secrets.push(secret);
            }
        }
        Ok(bodies)
    }

    /// Bodies that present so many tickets, of the ticketbooks that the signers' answers make. `first` is the number of
    /// the request that each signer's first answer is to.
    pub async fn tickets(&self, count: usize, answers: &[(&Url, &[String])], first: usize) -> Result<Vec<Vec<u8>>> {
        let now = self.ecash.ledger().queries().block_time(None).await?.unix_timestamp();
        let day = EcashDay::containing(now)?;
        let master = self.master_key().await?;
        let expiration = day.default_expiration()?;
        let dates = self.api.aggregated_expiration_date_signatures(Some(expiration), Some(self.keys.epoch_id)).await?;
        let coins = self.api.aggregated_coin_indices_signatures(Some(self.keys.epoch_id)).await?;
        let sets = SignatureSets { expiration_dates: &dates.signatures, coin_indices: &coins.signatures };
        let mut bodies = Vec::with_capacity(count);
        for (number, secret) in self.secrets[first..].iter().enumerate() {
            let mut shares = Vec::new();
            for (url, answers) in answers {
                let signer = self.keys.signers.iter().find(|signer| signer.api == **url).context("not a signer")?;
                let answer: BlindedSignatureResponse = serde_json::from_str(&answers[number])?;
                shares.push(Share { index: signer.index, key: &signer.key, signature: answer.blinded_signature });
            }
            let mut wallet = secret.collect(&self.key, &shares, shares.len(), &master)?.wallet;
            for _ in 0..TICKETBOOK_SIZE {
                if bodies.len() == count {
                    return Ok(bodies);
                }
                let pay_info = PayInfo::new(&[7; 32], now, &mut OsRng);
                let spend = Spend { tickets: 1, pay_info: &pay_info, day };
                let payment = wallet.spend(&self.key, &master, sets, spend, &mut OsRng)?;
                let credential =
                    CredentialSpendingData { payment, pay_info, spend_date: day, epoch_id: self.keys.epoch_id };
                let gateway_cosmos_addr = self.ecash.ledger().address().to_string();
                let body = VerifyEcashTicketBody { credential, gateway_cosmos_addr, payee_statement: None };
                bodies.push(serde_json::to_vec(&body)?);
            }
        }
        anyhow::bail!("{} ticketbooks are too few for {count} tickets", self.secrets.len() - first)
    }

    /// The key that verifies tickets.
    pub async fn master_key(&self) -> Result<PreparedKey> {
        Ok(PreparedKey::new(self.api.master_verification_key(Some(self.keys.epoch_id)).await?)?)
    }

    /// Tickets that this thread verifies per second of its processor time, in batches: decoded ones, and from their bytes.
    #[allow(clippy::cast_precision_loss, reason = "a few thousand tickets")]
    pub fn bare_rates(key: &PreparedKey, bodies: &[Vec<u8>], batch: usize) -> Result<[f64; 2]> {
        let read = |body: &Vec<u8>| Ok(serde_json::from_slice::<VerifyEcashTicketBody>(body)?.credential.to_bytes());
        let encoded = bodies.iter().map(read).collect::<Result<Vec<_>>>()?;
        let started = ThreadTime::now();
        let tickets: Vec<_> =
            encoded.iter().map(|bytes| CredentialSpendingData::from_bytes(bytes)).collect::<Result<_, _>>()?;
        let decoding = started.elapsed();
        let claims: Vec<_> = tickets
            .iter()
            .map(|ticket| Claim { payment: &ticket.payment, pay_info: &ticket.pay_info, day: ticket.spend_date, key })
            .collect();
        for claims in claims.chunks(batch) {
            verify_batch(claims, CoinIndexProof::Required, &mut OsRng).into_iter().collect::<Result<(), _>>()?;
        }
        let both = started.elapsed();
        Ok([both - decoding, both].map(|time| bodies.len() as f64 / time.as_secs_f64()))
    }

    async fn today(&self) -> Result<EcashDay> {
        let now = self.ecash.ledger().queries().block_time(None).await?;
        Ok(EcashDay::containing(now.unix_timestamp())?)
    }
}
