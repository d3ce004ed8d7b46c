//! Buying and spending step by step, for programs that get signatures on a way of their own, from a proxy for instance
//! (`docs/protocol/crypto.md` §2, §4.2). Nothing here is stored or sent: a client of the SDK does both.

use std::borrow::Borrow;

use nym_api_requests::ecash::BlindSignRequestBody;
use nym_client_core::ed25519::PrivateKey;
use nym_ecash::{
    BlindedSignature, CoinIndexProof, CoinIndexSignature, ExpirationDateSignature, KeyPairUser, PartialWallet, PayInfo,
    PreparedKey, Result, SecretKeyUser, Share, SignatureSets, Spend, TicketType, VerificationKeyAuth, WalletSignatures,
    WithdrawalRequest, verify,
};
use nym_ecash_time::{ecash_default_expiration_date, ecash_today_date};
use rand::rngs::OsRng;
use time::{Date, OffsetDateTime};

use crate::{CredentialSigningData, CredentialSpendingData, IssuanceTicketBook, IssuedTicketBook, day_of};

impl IssuanceTicketBook {
    /// For a deposit with the key that is named in it. The owner's keys follow from a secret; it is valid for a week from today.
    pub fn new(deposit_id: u32, secret: impl AsRef<[u8]>, deposit_key: PrivateKey, kind: TicketType) -> Self {
        Self::new_with_expiration(deposit_id, secret, deposit_key, kind, ecash_default_expiration_date())
    }

    /// The same with its last day.
    pub fn new_with_expiration(
        deposit_id: u32,
        secret: impl AsRef<[u8]>,
        deposit_key: PrivateKey,
        kind: TicketType,
        last_day: Date,
    ) -> Self {
        Self::new_with_keypair(deposit_id, KeyPairUser::from_seed(secret.as_ref()), deposit_key, kind, last_day)
    }

    /// The same with the owner's keys.
    pub fn new_with_keypair(
        deposit_id: u32,
        ecash_keypair: KeyPairUser,
        deposit_key: PrivateKey,
        ticketbook_type: TicketType,
        last_day: Date,
    ) -> Self {
        let (signing_key, expiration_date) = (deposit_key.to_bytes(), day_of(last_day));
        Self(nym_ecash::IssuanceTicketBook { deposit_id, signing_key, ecash_keypair, ticketbook_type, expiration_date })
    }

    /// A copy of the key that is named in the deposit.
    pub fn identity_key(&self) -> PrivateKey {
        PrivateKey::from_bytes(&self.0.signing_key).expect("any 32 bytes are a private key")
    }

    /// Whether its last day is **another** than that of a ticketbook of today.
    pub fn check_expiration_date(&self) -> bool {
        self.expiration_date() != ecash_default_expiration_date()
    }

    /// A new request, each time another: two ticketbooks of one request would have the same tickets.
    pub fn prepare_for_signing(&self) -> CredentialSigningData {
        let (owner, ticketbook_type) = (&self.0.ecash_keypair, self.ticketbook_type());
        let (withdrawal_request, request_info) =
            WithdrawalRequest::create(owner.secret_key(), self.0.expiration_date, ticketbook_type, &mut OsRng);
        let (ecash_pub_key, expiration_date) = (owner.public_key(), self.expiration_date());
        CredentialSigningData { withdrawal_request, request_info, ecash_pub_key, expiration_date, ticketbook_type }
    }

    /// What the deposit's key signs of a request.
    pub fn request_plaintext(request: &WithdrawalRequest, deposit_id: u32) -> Vec<u8> {
        request.deposit_plaintext(deposit_id)
    }

    /// The request as signers take it.
    pub fn create_blind_sign_request_body(&self, data: &CredentialSigningData) -> BlindSignRequestBody {
        BlindSignRequestBody::new(
            data.withdrawal_request.clone(),
            self.deposit_id(),
            &self.0.signing_key.into(),
            data.ecash_pub_key,
            day_of(data.expiration_date),
            data.ticketbook_type,
        )
    }

    /// The share in the answer of the signer with this key and index.
    ///
    /// # Errors
    /// It is not that signer's answer to this request.
    pub fn unblind_signature(
        &self,
        key: &VerificationKeyAuth,
        data: &CredentialSigningData,
        signature: BlindedSignature,
        index: u64,
    ) -> Result<PartialWallet> {
        data.request_info.unblind_and_verify(self.0.ecash_keypair.secret_key(), &Share { index, key, signature })
    }

    /// The quorum's signature. The shares have what is needed of the request.
    ///
    /// # Errors
    /// Too few shares, or those of another key.
    pub fn aggregate_signature_shares(
        &self,
        master: &VerificationKeyAuth,
        shares: &[PartialWallet],
        _: CredentialSigningData,
    ) -> Result<WalletSignatures> {
        let (owner, master) = (self.0.ecash_keypair.secret_key(), PreparedKey::new(master.clone())?);
        Ok(PartialWallet::aggregate(owner, shares, &master)?.signatures().clone())
    }

    /// The ticketbook with that signature, of a key epoch.
    pub fn to_issued_ticketbook(&self, wallet: WalletSignatures, epoch_id: u64) -> IssuedTicketBook {
        let owner = self.0.ecash_keypair.secret_key().clone();
        IssuedTicketBook::new(wallet, epoch_id, owner, self.ticketbook_type(), self.expiration_date())
    }

    /// The same by value.
    pub fn into_issued_ticketbook(self, wallet: WalletSignatures, epoch_id: u64) -> IssuedTicketBook {
        self.to_issued_ticketbook(wallet, epoch_id)
    }
}

impl IssuedTicketBook {
    /// One of which nothing is spent.
    pub fn new(
        wallet: WalletSignatures,
        epoch_id: u64,
        owner: SecretKeyUser,
        kind: TicketType,
        last_day: Date,
    ) -> Self {
        Self::from_parts(wallet, epoch_id, owner, kind, last_day, 0)
    }

    /// One of which so many tickets are.
    pub fn from_parts(
        signatures_wallet: WalletSignatures,
        epoch_id: u64,
        ecash_secret_key: SecretKeyUser,
        ticketbook_type: TicketType,
        last_day: Date,
        spent_tickets: u64,
    ) -> Self {
        let expiration_date = day_of(last_day);
        Self(nym_ecash::IssuedTicketBook {
            signatures_wallet,
            spent_tickets,
            epoch_id,
            ecash_secret_key,
            expiration_date,
            ticketbook_type,
        })
    }

    /// The quorum's signature.
    pub fn wallet(&self) -> &WalletSignatures {
        &self.0.signatures_wallet
    }

    /// The terms of one payment to a provider, now.
    pub fn generate_pay_info(&self, provider: [u8; 32]) -> PayInfo {
        PayInfo::new(&provider, OffsetDateTime::now_utc().unix_timestamp(), &mut OsRng)
    }

    /// Spends the next tickets today. **Store the count before the payment leaves**: a ticket that is spent twice reveals its owner.
    ///
    /// # Errors
    /// Too few tickets, another day than one of its seven, signatures that are wrong. Nothing is counted then.
    pub fn prepare_for_spending<I: Borrow<CoinIndexSignature>, E: Borrow<ExpirationDateSignature>>(
        &mut self,
        master: &VerificationKeyAuth,
        pay_info: PayInfo,
        coin_indices: &[I],
        expiration_dates: &[E],
        tickets: u64,
    ) -> Result<CredentialSpendingData> {
        let (coin_indices, expiration_dates) = (&owned(coin_indices), &owned(expiration_dates));
        let (master, mut wallet, day) =
            (PreparedKey::new(master.clone())?, self.0.wallet(), day_of(ecash_today_date()));
        let (sets, spend) =
            (SignatureSets { expiration_dates, coin_indices }, Spend { tickets, pay_info: &pay_info, day });
        let payment = wallet.spend(&self.0.ecash_secret_key, &master, sets, spend, &mut OsRng)?;
        let data = CredentialSpendingData { payment, pay_info, spend_date: day, epoch_id: self.epoch_id() };
        // Whoever has given the signatures could else have all tickets counted for payments that nobody takes.
        verify(&data.claim(&master), CoinIndexProof::Required, &mut OsRng)?;
        self.update_spent_tickets(wallet.tickets_spent());
        Ok(data)
    }
}

fn owned<T: Copy>(lent: &[impl Borrow<T>]) -> Vec<T> {
    lent.iter().map(|one| *one.borrow()).collect()
}
