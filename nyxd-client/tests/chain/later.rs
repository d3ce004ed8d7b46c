//! Transactions that are signed now and broadcast later.

use cosmrs::Tx;
use cosmwasm_std::coin;
use nyxd_client::{Execution, HeldPayment, Sequenced};
use nyxlet::chain::Mining;
use serde_json::json;
use sha2::{Digest, Sha256};

use super::{FUNDED, chain, client, unym};

#[tokio::test]
async fn no_field_tells_when_a_transaction_was_signed() {
    let chain = chain(Mining::OnDemand);
    let (alice, bob) = (client(&chain, 0), client(&chain, 1));
    let deposit = Execution::new(bob.address(), &json!({"deposit_ticket_book_funds": {}}), unym(75)).unwrap();
    let payment = HeldPayment::Executions(vec![deposit; 2]);
    let sign = async || Tx::from_bytes(&alice.sign(&payment, "memo", 0, 100_000).await.unwrap()).unwrap();
    let early = sign().await;
    bob.send(alice.address(), unym(1), "").await.unwrap();
    chain.chain().mine(20, None).await.unwrap();
    let late = sign().await;
    assert_eq!((early.body.timeout_height.value(), early.auth_info.fee.gas_limit), (100_000, 600_000));
    // The rest is the signature, which is random.
    assert_eq!((early.body, early.auth_info), (late.body, late.auth_info));
}

#[tokio::test]
async fn of_two_copies_one_pays() {
    let chain = chain(Mining::Manual);
    let (alice, bob) = (client(&chain, 0), client(&chain, 1));
    let transfer = |amount| HeldPayment::Transfer(bob.address().clone(), coin(amount, "unym"));
    assert!(alice.sign(&transfer(FUNDED), "memo", 0, 100_000).await.is_err(), "nothing is left for the fee");
    for is_first in [true, false] {
        let signed = alice.sign(&transfer(5), "memo", 0, 100_000).await.unwrap();
        alice.broadcast(&signed).await.unwrap();
        chain.chain().mine(1, None).await.unwrap();
        assert_eq!(alice.has_succeeded(&format!("{:X}", Sha256::digest(&signed))).await.unwrap(), is_first);
    }
    assert_eq!(alice.sequence().await.unwrap().0, 1);
    assert_eq!(alice.queries().balance(bob.address(), "unym").await.unwrap(), coin(FUNDED + 5, "unym"));
}
