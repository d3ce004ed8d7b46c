//! Real tickets, signed with a key that the test holds. To a gateway that is a quorum which is away: nothing is confirmed or paid.

use nym_api_requests::{KeyGeneration, quorum};
use nym_ecash::{
    AggregatedCoinIndicesSignatures, AggregatedExpirationDateSignatures, CoinIndexSignature, CredentialSpendingData,
    DealtKeys, EcashDay, EpochVerificationKey, ExpirationDateSignature, ImportableTicketBook, IssuedTicketBook,
    PayInfo, SecretKeyUser, Share, SignatureSets, Spend, Stored, TicketType, WithdrawalRequest, issue,
    sign_coin_indices, sign_expiration_dates,
};
use nym_network::{Network, NymContracts};
use nym_node::Tickets;
use nyxd_client::{AccountKey, Config, QueryClient, QuorumContracts, SigningClient, machine_time};
use rand::rngs::OsRng;

use crate::NO_CHAIN;

const EPOCH: u64 = 1;

/// Issues ticketbooks.
pub struct Mint {
    keys: DealtKeys,
    generation: KeyGeneration,
    expiration: EcashDay,
    dates: Vec<ExpirationDateSignature>,
    indices: Vec<CoinIndexSignature>,
}

impl Default for Mint {
    fn default() -> Self {
        let keys = DealtKeys::deal(1, 1, &mut OsRng);
        let (api, key) = (NO_CHAIN.parse().unwrap(), keys.master.verification_key());
        let signer = quorum::Signer { index: 1, owner: "mint".to_owned(), api, identity: None, key };
        let generation = KeyGeneration::new(EPOCH, 1, None, vec![signer]).unwrap();
        let expiration = today().default_expiration().unwrap();
        let dates = sign_expiration_dates(&keys.master, expiration).unwrap();
        let indices = sign_coin_indices(&keys.master, generation.master());
        Self { keys, generation, expiration, dates, indices }
    }
}

impl Mint {
    /// What makes a gateway take them. Its clients of the mixnet need none.
    pub fn tickets(&self) -> Tickets {
        let account = AccountKey::from_mnemonic(&format!("{}about", "abandon ".repeat(11)), 0, "n").unwrap();
        let any = || Some(account.address().to_string());
        let network = Network::local(NO_CHAIN, NO_CHAIN).unwrap().with_contracts(NymContracts {
            ecash_contract_address: any(),
            coconut_dkg_contract_address: any(),
            group_contract_address: any(),
            multisig_contract_address: any(),
            ..NymContracts::default()
        });
        let chain = QueryClient::connect(Config::from_network(&network).unwrap()).unwrap();
        Tickets {
            quorum: QuorumContracts::of(&network, SigningClient::new(chain, account)).unwrap(),
            enforce_zk_nyms: false,
            chain_time: false,
            accept_payments_without_coin_index_proof: false,
            known_keys: vec![self.generation.clone()],
        }
    }

    /// A new ticketbook with all that spending takes, and the revision of its form: for a client's store to import.
    pub fn bundle(&self, ticket_type: TicketType) -> (Vec<u8>, u8) {
        let dates = AggregatedExpirationDateSignatures {
            epoch_id: EPOCH,
            expiration_date: self.expiration,
            signatures: self.dates.clone(),
        };
        let indices = AggregatedCoinIndicesSignatures { epoch_id: EPOCH, signatures: self.indices.clone() };
        let key = EpochVerificationKey { epoch_id: EPOCH, key: self.keys.master.verification_key() };
        let bundle = ImportableTicketBook {
            serialised_ticketbook: self.book(ticket_type).pack(),
            serialised_expiration_date_signatures: Some(dates.pack()),
            serialised_coin_index_signatures: Some(indices.pack()),
            serialised_master_verification_key: Some(key.pack()),
        };
        (bundle.pack().data, ImportableTicketBook::REVISION)
    }

    /// A payment to the gateway of that identity, with a ticket that nobody has spent.
    pub fn pay(&self, ticket_type: TicketType, gateway: &[u8; 32]) -> CredentialSpendingData {
        self.spend(&self.book(ticket_type), gateway)
    }

    /// A payment with the first ticket of a ticketbook, however often that is asked for.
    pub fn spend(&self, book: &IssuedTicketBook, gateway: &[u8; 32]) -> CredentialSpendingData {
        let (pay_info, day) = (PayInfo::new(gateway, machine_time(), &mut OsRng), today());
        let sets = SignatureSets { expiration_dates: &self.dates, coin_indices: &self.indices };
        let spend = Spend { tickets: 1, pay_info: &pay_info, day };
        let payment = book.wallet().spend(&book.ecash_secret_key, self.generation.master(), sets, spend, &mut OsRng);
        CredentialSpendingData { payment: payment.unwrap(), pay_info, spend_date: day, epoch_id: EPOCH }
    }

    /// A new ticketbook.
    pub fn book(&self, ticket_type: TicketType) -> IssuedTicketBook {
        let (user, master) = (SecretKeyUser::random(&mut OsRng), self.generation.master());
        let (request, info) = WithdrawalRequest::create(&user, self.expiration, ticket_type, &mut OsRng);
        let signature =
            issue(&self.keys.master, &request, &user.public_key(), self.expiration, ticket_type, today()).unwrap();
        let collected = info.collect(&user, &[Share { index: 1, key: master.key(), signature }], 1, master).unwrap();
        IssuedTicketBook {
            signatures_wallet: collected.wallet.signatures().clone(),
            spent_tickets: 0,
            epoch_id: EPOCH,
            ecash_secret_key: user,
            expiration_date: self.expiration,
            ticketbook_type: ticket_type,
        }
    }
}

fn today() -> EcashDay {
    EcashDay::containing(machine_time()).unwrap()
}
