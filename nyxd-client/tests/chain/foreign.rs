//! Purchases that one program signs and another checks and broadcasts.

use std::sync::{Arc, Mutex};

use cosmrs::proto::cosmos::tx::v1beta1::{AuthInfo, SignDoc, TxRaw};
use cosmrs::proto::traits::Message as _;
use cosmwasm_std::Binary;
use nyxd_client::{AccountId, Any, ForeignPurchase, PurchaseError, Sequenced as _, execute_contract};

use super::*;

const GAS: u64 = 200_000;

/// The bytes that the client would broadcast.
async fn signed(client: &SigningClient, messages: Vec<Any>, memo: &str, gas: u64) -> Vec<u8> {
    let record = Arc::new(Mutex::new(Value::Null));
    let shared = record.clone();
    let recording = client.with_recorder(move |signed| {
        *shared.lock().unwrap() = json!(signed);
        Err(std::io::Error::other("it is kept"))
    });
    recording.submit(messages, memo, Gas::Limit(gas)).await.unwrap_err();
    let bytes = record.lock().unwrap()["bytes"].take();
    serde_json::from_value::<Binary>(bytes).unwrap().to_vec()
}

/// The same transaction of the chain's first account, with a fee that no client of ours would sign.
fn without_fee(bytes: &[u8], key: &AccountKey) -> Vec<u8> {
    let TxRaw { body_bytes, auth_info_bytes, .. } = TxRaw::decode(bytes).unwrap();
    let mut auth_info = AuthInfo::decode(&*auth_info_bytes).unwrap();
    auth_info.fee.as_mut().unwrap().amount.clear();
    let chain_id = nym_network::LOCAL_CHAIN_ID.into();
    let document = SignDoc { body_bytes, auth_info_bytes: auth_info.encode_to_vec(), chain_id, account_number: 0 };
    let signatures = vec![key.sign(&document.encode_to_vec()).unwrap()];
    TxRaw { body_bytes: document.body_bytes, auth_info_bytes: document.auth_info_bytes, signatures }.encode_to_vec()
}

fn ecash() -> AccountId {
    "n1r5v5srda7xfth3hn2s26txvrcrntldjuf0seg6".parse().unwrap()
}

fn decode(bytes: &[u8]) -> Result<ForeignPurchase, PurchaseError> {
    ForeignPurchase::decode(bytes, &ecash(), "unym")
}

#[tokio::test]
async fn only_deposits_top_ups_and_one_transfer_with_a_memo_are_purchases() {
    let chain = chain(Mining::OnDemand);
    let (alice, bob) = (client(&chain, 0), client(&chain, 1));
    let call = |contract: &AccountId, message: Value| {
        execute_contract(alice.address(), contract, &message, &unym(75)).unwrap()
    };
    let deposit = json!({"deposit_ticket_book_funds": {"identity_key": "key"}});
    let elsewhere = call(bob.address(), deposit.clone());
    let deposit = call(&ecash(), deposit);
    let top_up = call(&ecash(), json!({"top_up_deposit": {"deposit_id": 1}}));
    let subsidy = call(&ecash(), json!({"pay_subsidy": {"address": "n1"}}));
    let transfer = bank_send(alice.address(), bob.address(), &unym(75));
    for (messages, memo, is_purchase) in [
        (vec![deposit.clone(), deposit.clone(), top_up], "", true),
        (vec![transfer.clone()], "order", true),
        (vec![transfer.clone()], "", false),
        (vec![transfer.clone(), transfer.clone()], "order", false),
        (vec![deposit.clone(), transfer], "order", false),
        (vec![deposit.clone(), subsidy], "", false),
        (vec![elsewhere], "", false),
        (vec![bank_send(bob.address(), alice.address(), &unym(75))], "order", false),
        (vec![], "order", false),
    ] {
        let bytes = signed(&alice, messages.clone(), memo, GAS).await;
        assert_eq!(decode(&bytes).is_ok(), is_purchase, "{messages:?}");
    }
    let bytes = signed(&alice, vec![deposit], "", GAS).await;
    // The last has a further field, which the signature does not cover.
    for wrong in [&[][..], &bytes[..bytes.len() - 1], &[&bytes[..], &[0x20, 1]].concat()] {
        assert!(decode(wrong).is_err());
    }
}

#[tokio::test]
async fn a_purchase_is_broadcast_only_if_it_would_succeed() {
    let chain = chain(Mining::Manual);
    let (alice, bob) = (client(&chain, 0), client(&chain, 1));
    let node = bob.queries();
    let transfer = |amount| vec![bank_send(alice.address(), bob.address(), &unym(amount))];
    let good = signed(&alice, transfer(75), "order", GAS).await;
    let mut forged = good.clone();
    *forged.last_mut().unwrap() ^= 1;
    for (bytes, reason) in [
        (forged, "signature"),
        (without_fee(&good, alice.signer()), "the minimum is 5000unym"),
        (signed(&alice, transfer(75), "order", 1000).await, "gas"),
        (signed(&alice, transfer(FUNDED), "order", GAS).await, "insufficient funds"),
    ] {
        let refusal = node.broadcast_purchase(&decode(&bytes).unwrap()).await.unwrap_err();
        assert!(matches!(&refusal, PurchaseError::Refused(words) if words.contains(reason)), "{refusal}");
    }
    let purchase = decode(&good).unwrap();
    assert_eq!(node.check_purchase(&purchase).await.unwrap(), FUNDED);

    node.broadcast_purchase(&purchase).await.unwrap();
    let block = async {
        assert!(matches!(node.check_purchase(&purchase).await, Err(PurchaseError::SequenceNotDue)));
        chain.chain().mine(1, None).await.unwrap();
    };
    assert_eq!(tokio::join!(alice.sequence(), block).0.unwrap().0, 1, "the buyer waits for the copy in the mempool");
    assert!(matches!(node.broadcast_purchase(&purchase).await, Err(PurchaseError::SequenceUsed)));
    assert_eq!(node.balance(bob.address(), "unym").await.unwrap().amount.u128(), FUNDED + 75);
}
