//! Recorded answers of upstream's contracts (DKG 0.2.1, mixnet 1.5.1, and the ecash contract of May 2026, which names no latest deposit).

use std::sync::Arc;

use cosmwasm_std::Coin;
use nyxd_client::dkg::Dkg;
use nyxd_client::ecash::Ecash;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{AccountId, Block, ChainFailure, ClientError, Execution, Ledger, Stage, Terms, Transaction};
use serde_json::Value;

use super::proxy::recipient;

#[derive(Debug)]
struct Recording(Value);

fn recorded(contract: &str) -> Arc<dyn Ledger> {
    Arc::new(Recording(serde_json::from_str::<Value>(include_str!("upstream.json")).unwrap()[contract].take()))
}

#[async_trait::async_trait]
impl Ledger for Recording {
    fn sender(&self) -> Option<&AccountId> {
        None
    }

    fn prefix(&self) -> &'static str {
        "n"
    }

    fn mix_denom(&self) -> &'static str {
        "unym"
    }

    async fn chain_id(&self) -> Result<String, ClientError> {
        unreachable!()
    }

    async fn latest_block(&self) -> Result<Block, ClientError> {
        unreachable!()
    }

    async fn balance(&self, _: &AccountId, _: &str) -> Result<Coin, ClientError> {
        unreachable!()
    }

    async fn query(&self, _: &AccountId, question: Vec<u8>) -> Result<Vec<u8>, ClientError> {
        let question = String::from_utf8(question).unwrap().replace(r#","limit":null,"start_after":null"#, "");
        if question.contains("start_after") {
            return Ok(br#"{"shares":[],"per_page":30,"start_next_after":null}"#.into());
        }
        self.0["answers"].get(&question).map(|answer| answer.to_string().into_bytes()).ok_or_else(|| {
            let (codespace, log) = ("sdk".into(), self.0["refusal"].as_str().unwrap().into());
            let stage = Stage::Query;
            ChainFailure { stage, what: question, code: 6, codespace, log, hash: None, height: None, gas: None }.into()
        })
    }

    async fn stored(&self, _: &AccountId, key: &[u8]) -> Result<Vec<u8>, ClientError> {
        Ok(self.0["storage"][std::str::from_utf8(key).unwrap()].as_str().unwrap_or_default().into())
    }

    async fn execute(&self, _: Vec<Execution>, _: &str, _: Terms) -> Result<Transaction, ClientError> {
        unreachable!()
    }
}

#[tokio::test]
async fn upstreams_ecash_contract_is_recognised_and_its_deposits_are_counted() {
    let ecash = Ecash::new(recorded("ecash"), recipient(1));
    assert!(ecash.is_upstream().await.unwrap());
    assert!(ecash.pool().await.unwrap_err().to_string().contains("its admin has to migrate it"));
    assert_eq!(ecash.latest_deposit().await.unwrap().map(|latest| latest.id), Some(11));
}

#[tokio::test]
async fn upstreams_keys_and_their_rotation_are_read() {
    let (dkg, mixnet) = (Dkg::new(recorded("dkg"), recipient(1)), Mixnet::new(recorded("mixnet"), recipient(1)));
    assert!(dkg.is_upstream().await.unwrap() && mixnet.is_upstream().await.unwrap());
    let keys = dkg.in_service().await.unwrap().unwrap();
    assert_eq!((keys.epoch_id, keys.threshold, keys.verified_keys), (0, 1, 1));
    let validity = mixnet.key_validity().await.unwrap();
    assert_eq!((validity.epochs, validity.next_rotation_start), (24, 24));
}

#[tokio::test]
async fn during_upstreams_ceremony_the_keys_that_its_contract_names_stay_in_service() {
    for named in [None, Some(0)] {
        let mut dkg = serde_json::from_str::<Value>(include_str!("upstream.json")).unwrap()["dkg"].take();
        let epoch = &mut dkg["answers"][r#"{"get_current_epoch_state":{}}"#];
        epoch["state"] = serde_json::json!({"dealing_exchange": {"resharing": false}});
        // The recording refuses all questions about the abandoned epoch 1.
        (epoch["epoch_id"], epoch["keys_in_service"]) = ((1 + u64::from(named.is_some())).into(), named.into());
        let (in_service, outgoing) = Dkg::new(Recording(dkg), recipient(1)).accepted_keys().await.unwrap();
        assert_eq!((in_service.map(|keys| keys.epoch_id), outgoing.len()), (named, usize::from(named.is_none())));
    }
}
