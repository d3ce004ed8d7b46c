//! Ticketbook files that released versions of `nym-cli` wrote.

use std::collections::BTreeMap;

use nym_ecash::verifier::{PaymentVerifier, Rules, SpentTicketsInMemory};
use nym_ecash::{
    CredentialSpendingData, EcashError, ImportableTicketBook, PayInfo, PreparedKey, SignatureSets, Spend, Stored,
    TicketType,
};

use crate::fixture::rng;

fn files() -> [Vec<u8>; 2] {
    ["ccd6d9b", "96829f30"].map(|commit| std::fs::read(format!("tests/released/{commit}/book.bin")).unwrap())
}

#[test]
fn a_ticketbook_file_is_imported_and_pays() {
    for file in files() {
        let bundle = ImportableTicketBook::unpack(&file, 1).unwrap();
        assert_eq!(bundle.pack().data, file);
        let imported = bundle.import().unwrap();
        let (book, day) = (&imported.ticketbook, imported.ticketbook.expiration_date);
        assert_eq!(book.pack(), bundle.serialised_ticketbook);
        assert_eq!((book.epoch_id, book.spent_tickets, day.to_string().as_str()), (1, 0, "2027-01-02"));

        let key = PreparedKey::new(imported.master_verification_key.unwrap().key).unwrap();
        let sets = SignatureSets {
            expiration_dates: &imported.expiration_date_signatures.unwrap().signatures,
            coin_indices: &imported.coin_index_signatures.unwrap().signatures,
        };
        let (provider, now) = ([5; 32], i64::from(day.timestamp()));
        let pay_info = PayInfo::new(&provider, now, &mut rng(1));
        let spend = Spend { tickets: 1, pay_info: &pay_info, day };
        let payment = book.wallet().spend(&book.ecash_secret_key, &key, sets, spend, &mut rng(2)).unwrap();
        let data = CredentialSpendingData { payment, pay_info, spend_date: day, epoch_id: 1 };
        let (keys, mut spent) = (BTreeMap::from([(1, key)]), SpentTicketsInMemory::default());
        let accepted = PaymentVerifier::new(Rules::gateway(provider)).accept(data, now, &keys, &mut spent, &mut rng(3));
        assert_eq!(accepted.unwrap().ticket_type, TicketType::V1MixnetEntry);
    }
}

#[test]
fn a_newer_revision_is_refused() {
    let mut bundle = ImportableTicketBook::unpack(&files()[1], 1).unwrap();
    bundle.serialised_ticketbook.revision += 1;
    assert_eq!(bundle.import().unwrap_err(), EcashError::UnknownRevision { object: "ticketbook", revision: 2 });
}
