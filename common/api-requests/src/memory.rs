//! What signers tell one another, and nobody else, of used deposits and spent tickets, so that neither is forgotten when
//! signers change or lose their disks (`docs/protocol/signer-memory.md`).

mod tickets;

use ed25519_dalek::{Signature, Signer, SigningKey, VerifyingKey};
use nym_ecash::{EcashDay, PayInfo, TicketType};
use reqwest::Method;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
pub use tickets::{TicketEntry, TicketsMemory, TicketsQuestion};

use crate::client::{ClientError, NymApiClient};
use crate::signed::SignedMessage;

/// Deposits in one page.
pub const DEPOSITS_PER_PAGE: u32 = 1 << 14;
/// The same, for lengths.
const PER_PAGE: usize = 1 << 14;
/// Longest page in bytes: every deposit with a request.
pub const MAX_PAGE_LENGTH: usize = HEADER + STATES + PER_PAGE * REQUEST + SIGNATURE;

const MAGIC: &[u8; 4] = b"NYMD";
const VERSION: u8 = 1;
const HEADER: usize = 4 + 1 + 8 + 8 + 8 + 4;
/// Two bits per deposit.
const STATES: usize = PER_PAGE / 4;
const REQUEST: usize = 32;
const SIGNATURE: usize = 64;

/// What stands for a request to sign: its base point h, its two commitments c1 ‖ c2, and what is public of the ticketbook.
/// The proof is not in it, since a client makes it anew for every attempt.
pub fn request_digest(
    hash: &[u8; 48],
    commitments: &[u8; 96],
    expiration: EcashDay,
    ticket_type: TicketType,
) -> [u8; 32] {
    Sha256::new()
        .chain_update(b"nym deposit request 1")
        .chain_update(hash)
        .chain_update(commitments)
        .chain_update(expiration.julian_day().to_be_bytes())
        .chain_update([ticket_type.number()])
        .finalize()
        .into()
}

/// What stands for a payment: two payments of one ticket differ in it.
pub fn payment_digest(pay_info: &PayInfo) -> [u8; 32] {
    Sha256::new().chain_update(b"nym payment 1").chain_update(pay_info.0).finalize().into()
}

/// What a signer knows of a deposit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DepositMemory {
    /// It would sign any request.
    #[default]
    Unused,
    /// It signs nothing for it any more: the date of the request has passed.
    Used,
    /// It signs this request only.
    Request([u8; 32]),
    /// It cannot tell.
    Unknown,
}

/// What a signer knows of a range of deposits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DepositPage {
    /// The key generation up to whose end it is known.
    pub epoch_id: u64,
    /// The generation that the signer signs with now. If it is a later one, the signer signs nothing for `epoch_id` any more.
    pub in_service: u64,
    /// The signer's time, unix seconds.
    pub time: i64,
    /// Number of the page: its first deposit is this times [`DEPOSITS_PER_PAGE`].
    pub number: u32,
    /// One for every deposit of the range.
    pub deposits: Vec<DepositMemory>,
}

impl DepositPage {
    /// The bytes that travel, signed.
    pub fn sign(&self, key: &SigningKey) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(HEADER + STATES + SIGNATURE);
        bytes.extend(MAGIC);
        bytes.push(VERSION);
        bytes.extend(self.epoch_id.to_be_bytes());
        bytes.extend(self.in_service.to_be_bytes());
        bytes.extend(self.time.to_be_bytes());
        bytes.extend(self.number.to_be_bytes());
        let mut requests = Vec::new();
        let deposit = |place: usize| self.deposits.get(place).copied().unwrap_or_default();
        for first in (0..PER_PAGE).step_by(4) {
            let mut states = 0;
            for place in first..first + 4 {
                states = states << 2 | state(deposit(place));
                if let DepositMemory::Request(request) = deposit(place) {
                    requests.extend(request);
                }
            }
            bytes.push(states);
        }
        bytes.extend(requests);
        let signature = key.sign(&bytes);
        bytes.extend(signature.to_bytes());
        bytes
    }

    /// Reads a page of the owner of `key`.
    ///
    /// # Errors
    /// Bytes that are none, or signed by somebody else.
    pub fn read_verified(bytes: &[u8], key: &VerifyingKey) -> Result<Self, String> {
        let malformed = |what: &str| format!("not a page of deposits: {what}");
        let (signed, signature) =
            bytes.split_last_chunk::<SIGNATURE>().ok_or_else(|| malformed("it is shorter than a signature"))?;
        let (header, rest) = signed.split_first_chunk::<HEADER>().ok_or_else(|| malformed("it has no header"))?;
        let (states, requests) = rest.split_first_chunk::<STATES>().ok_or_else(|| malformed("it is cut off"))?;
        if &header[..4] != MAGIC || header[4] != VERSION {
            return Err(malformed("unsupported format or version"));
        }
        let (requests, []) = requests.as_chunks::<REQUEST>() else { return Err(malformed("a request is cut off")) };
        key.verify_strict(signed, &Signature::from_bytes(signature))
            .map_err(|_| "the page is not signed by the signer's identity key".to_owned())?;
        let mut requests = requests.iter();
        let mut deposits = Vec::with_capacity(PER_PAGE);
        for states in states {
            for shift in [6, 4, 2, 0] {
                deposits.push(match states >> shift & 3 {
                    0 => DepositMemory::Unused,
                    1 => DepositMemory::Used,
                    2 => DepositMemory::Request(*requests.next().ok_or_else(|| malformed("a request is missing"))?),
                    _ => DepositMemory::Unknown,
                });
            }
        }
        if requests.next().is_some() {
            return Err(malformed("there are more requests than deposits with one"));
        }
        let (epoch_id, in_service, time) = (number(&header[5..13]), number(&header[13..21]), number(&header[21..29]));
        let page = u32::from_be_bytes([header[29], header[30], header[31], header[32]]);
        Ok(Self { epoch_id, in_service, time: time.cast_signed(), number: page, deposits })
    }
}

fn state(deposit: DepositMemory) -> u8 {
    match deposit {
        DepositMemory::Unused => 0,
        DepositMemory::Used => 1,
        DepositMemory::Request(_) => 2,
        DepositMemory::Unknown => 3,
    }
}

fn number(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0, |number, byte| number << 8 | u64::from(*byte))
}

/// How much a signer has recorded. It only rises, so whoever once heard more of a signer than it has now knows that its
/// database is an old one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "camelCase")]
pub struct MemoryMark {
    /// The signer's identity key, base58.
    pub identity: String,
    /// Ticketbooks, tickets and promises of votes that it ever recorded.
    pub records: u64,
}

/// Answer of `memory`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct MemoryStatus {
    /// This signer's own mark.
    pub own: SignedMessage<MemoryMark>,
    /// The highest marks that it heard of others who sign with keys that are accepted.
    pub heard: Vec<SignedMessage<MemoryMark>>,
    /// Whether others have confirmed since its start that its database is the latest: only then does it sign and vote.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub is_confirmed: bool,
}

/// Body of the question of `memory/deposits`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "camelCase")]
pub struct DepositsQuestion {
    /// Identity key of the signer that asks, base58.
    pub identity: String,
    /// Identity key of the signer that is asked, base58: no other answers, so nobody can ask others in the asker's name.
    pub asked: String,
    /// The key generation whose signer is asked.
    pub epoch_id: u64,
    /// The generation that is in service as far as the asker knows.
    pub in_service: u64,
    /// The page. Its first deposit is this times 16384.
    pub page: u32,
    /// The asker's time, unix seconds.
    pub time: i64,
}

impl NymApiClient {
    /// How much a signer has recorded, and what it heard of others.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn memory(&self) -> Result<MemoryStatus, ClientError> {
        self.get("v1/ecash/memory", &[]).await
    }

    /// What a signer knows of a page of deposits, for [`DepositPage::read_verified`]. Signers answer signers.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn deposit_memory(&self, question: &SignedMessage<DepositsQuestion>) -> Result<Vec<u8>, ClientError> {
        let request = self.request(Method::POST, "v1/ecash/memory/deposits")?.json(question);
        Ok(self.send(request, MAX_PAGE_LENGTH).await?.1)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use proptest::prelude::*;

    use super::*;

    fn key() -> SigningKey {
        SigningKey::from_bytes(&[5; 32])
    }

    fn page(some: &[(usize, DepositMemory)]) -> DepositPage {
        let mut deposits = vec![DepositMemory::Unused; PER_PAGE];
        some.iter().for_each(|(place, memory)| deposits[*place] = *memory);
        DepositPage { epoch_id: 3, in_service: 4, time: 1_795_521_600, number: 2, deposits }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(24))]

        #[test]
        fn a_page_reads_as_it_was_written_and_not_when_it_was_changed(
            some in prop::collection::vec((0..PER_PAGE, 0_u8..4, any::<[u8; 32]>()), 0..40),
            at in any::<prop::sample::Index>(),
            flip in 1_u8..,
        ) {
            let some: Vec<_> = some.into_iter().map(|(place, state, request)| (place, match state {
                0 => DepositMemory::Unused,
                1 => DepositMemory::Used,
                2 => DepositMemory::Request(request),
                _ => DepositMemory::Unknown,
            })).collect();
            let page = page(&some);
            let mut bytes = page.sign(&key());
            prop_assert_eq!(DepositPage::read_verified(&bytes, &key().verifying_key()).unwrap(), page);
            let at = at.index(bytes.len());
            bytes[at] ^= flip;
            prop_assert!(DepositPage::read_verified(&bytes, &key().verifying_key()).is_err());
        }
    }

    #[test]
    fn the_bytes_are_fixed_for_ever() {
        let request = DepositMemory::Request([7; 32]);
        let bytes = page(&[(0, DepositMemory::Used), (2, request), (7, DepositMemory::Unknown)]).sign(&key());
        assert_eq!(bytes.len(), 33 + 4096 + 32 + 64);
        assert_eq!(&bytes[..13], b"NYMD\x01\0\0\0\0\0\0\0\x03");
        assert_eq!(&bytes[29..36], b"\0\0\0\x02\x48\x03\0");
        assert_eq!(bytes[33 + 4096..33 + 4128], [7; 32]);
        let day = "2026-11-24".parse().unwrap();
        let digest = request_digest(&[1; 48], &[2; 96], day, TicketType::V1MixnetExit);
        assert_eq!(digest[..8], [0x01, 0xb5, 0x08, 0xa2, 0x83, 0xd1, 0x1c, 0xdb]);
        assert_eq!(payment_digest(&PayInfo([3; 72]))[..8], [0x48, 0xf4, 0xe9, 0x23, 0x73, 0xdf, 0xbf, 0xd7]);
    }
}
