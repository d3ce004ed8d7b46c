//! Either contract on an engine. Messages and signed documents are written out as the specification has them, without the
//! contracts' own types.

use cosmwasm_std::{Addr, Coin};
use serde_json::{Value, json};

use crate::mixnet::{NodeIdentity, nym};
use crate::{Contract, Engine, Executed, HOUR, Refusal};

/// Seconds of a day.
pub const DAY: u64 = 24 * HOUR;
/// What a term costs at first.
pub const DEPOSIT: u128 = 1000;
/// How long it lasts. It can be renewed for one more day.
pub const TERM_DAYS: u64 = 4;

/// The address of the client with this number.
#[must_use]
pub fn address_of(client: u8) -> String {
    let [identity, encryption, gateway] = keys_of(client);
    format!("{identity}.{encryption}@{gateway}")
}

fn keys_of(client: u8) -> [String; 3] {
    [client, 200, 201].map(|number| NodeIdentity::number(number).to_base58())
}

/// The name service, or the directory of services.
pub struct Leases {
    /// The contract.
    pub contract: Addr,
    /// Its admin, also for migrations.
    pub admin: Addr,
    /// `name` or `service`.
    pub noun: &'static str,
    /// What is sent as a deposit.
    pub deposit: u128,
}

#[allow(clippy::missing_errors_doc, reason = "the contract refuses")]
impl Leases {
    /// Deploys [`Contract::Names`] or [`Contract::Services`].
    pub fn deploy(engine: &mut impl Engine, kind: Contract) -> Self {
        let (admin, code) = (engine.account("admin", &[]), engine.store(kind));
        let message = json!({"deposit_required": nym(DEPOSIT), "term_days": TERM_DAYS}).to_string();
        let contract =
            engine.instantiate(&admin, code, message.as_bytes(), &[], Some(&admin)).expect("the message is right");
        Self { contract, admin, noun: if kind == Contract::Names { "name" } else { "service" }, deposit: DEPOSIT }
    }

    /// The first in the name service, the second in the directory.
    pub fn either<T>(&self, of_names: T, of_services: T) -> T {
        if self.noun == "name" { of_names } else { of_services }
    }

    /// What is entered for a client, with its members in the order in which they are signed. Services have no name.
    pub(super) fn subject(&self, name: &str, client: u8) -> String {
        let [id, enc, gateway] = keys_of(client);
        let keys = format!(r#"{{"client_id":"{id}","client_enc":"{enc}","gateway_id":"{gateway}"}}"#);
        let members = self.either(
            format!(r#""name":"{name}","address":{{"nym_address":{keys}}}"#),
            format!(r#""nym_address":{{"address":"{id}.{enc}@{gateway}"}},"service_type":"network_requester""#),
        );
        format!(r#"{{{members},"identity_key":"{id}"}}"#)
    }

    /// What has to be signed for the next entry of an account.
    pub(super) fn document(&self, engine: &mut impl Engine, sender: &Addr, subject: &str) -> String {
        let nonce = self.ask(engine, json!({"signing_nonce": {"address": sender}}));
        let (kind, noun) = (self.either("name-register", "service-provider-announce"), self.noun);
        let funds = format!(r#"[{{"denom":"unym","amount":"{}"}}]"#, self.deposit);
        let content = format!(r#"{{"sender":"{sender}","funds":{funds},"data":{{"{noun}":{subject}}}}}"#);
        format!(r#"{{"nonce":{nonce},"algorithm":"ed25519","message_type":"{kind}","content":{content}}}"#)
    }

    pub(super) fn message(&self, subject: &str, signature: impl Into<Value>) -> Value {
        let subject: Value = subject.parse().expect("subjects are JSON");
        json!({self.either("register", "announce"): {self.noun: subject, "owner_signature": signature.into()}})
    }

    /// Registers or announces, with the client's signature and the deposit.
    pub fn enter(&self, engine: &mut impl Engine, sender: &Addr, name: &str, client: u8) -> Result<Executed, Refusal> {
        let subject = self.subject(name, client);
        let signature = signed(client, &self.document(engine, sender, &subject));
        self.pay(engine, sender, self.message(&subject, signature))
    }

    /// Renews with the deposit.
    pub fn renew(&self, engine: &mut impl Engine, sender: &Addr, id: u64) -> Result<Executed, Refusal> {
        self.pay(engine, sender, json!({"renew": {"id": id}}))
    }

    /// Deletes by number.
    pub fn delete(&self, engine: &mut impl Engine, sender: &Addr, id: u64) -> Result<Executed, Refusal> {
        self.send(engine, sender, json!({"delete_id": {format!("{}_id", self.noun): id}}), &[])
    }

    pub(super) fn pay(&self, engine: &mut impl Engine, sender: &Addr, message: Value) -> Result<Executed, Refusal> {
        self.send(engine, sender, message, &[nym(self.deposit)])
    }

    /// Sends any message.
    pub fn send(
        &self,
        engine: &mut impl Engine,
        sender: &Addr,
        message: Value,
        funds: &[Coin],
    ) -> Result<Executed, Refusal> {
        engine.execute(sender, &self.contract, message.to_string().as_bytes(), funds)
    }

    /// Asks a question that may be refused.
    pub fn query(&self, engine: &mut impl Engine, question: Value) -> Result<Value, Refusal> {
        let answer = engine.query(&self.contract, question.to_string().as_bytes())?;
        Ok(serde_json::from_slice(&answer).expect("answers are JSON"))
    }

    /// Asks one that has to be answered.
    pub fn ask(&self, engine: &mut impl Engine, question: Value) -> Value {
        self.query(engine, question).expect("the question is right")
    }

    /// The numbers in the answer to a published question for a list.
    pub fn ids(&self, engine: &mut impl Engine, question: Value) -> Vec<u64> {
        let answer = self.ask(engine, question);
        let entries = answer[self.either("names", "services")].as_array().expect("a list");
        entries.iter().map(|entry| entry[self.either("id", "service_id")].as_u64().expect("a number")).collect()
    }

    /// The question for one entry.
    #[must_use]
    pub fn by_id(&self, id: u64) -> Value {
        self.either(json!({"name_id": {"name_id": id}}), json!({"service_id": {"service_id": id}}))
    }

    /// The question for the entries of an account.
    #[must_use]
    pub fn by_owner(&self, owner: &Addr) -> Value {
        self.either(json!({"by_owner": {"owner": owner}}), json!({"by_announcer": {"announcer": owner}}))
    }

    /// The question for the entries of a client.
    #[must_use]
    pub fn by_address(&self, client: u8) -> Value {
        let subject: Value = self.subject("", client).parse().expect("subjects are JSON");
        let member = self.either("address", "nym_address");
        json!({format!("by_{member}"): {member: subject[member]}})
    }
}

pub(super) fn signed(client: u8, document: &str) -> Vec<u8> {
    NodeIdentity::number(client).sign_bytes(document.as_bytes()).to_vec()
}

/// Two accounts, each with a deposit more than it may have entries.
pub(super) fn accounts(engine: &mut impl Engine) -> [Addr; 2] {
    ["alice", "mallory"].map(|name| engine.account(name, &[nym(101 * DEPOSIT)]))
}

#[track_caller]
pub(super) fn refused<T: std::fmt::Debug>(result: Result<T, Refusal>, words: &str) {
    let refusal = result.expect_err(words);
    assert!(refusal.contains(words), "refused with '{refusal}', not '{words}'");
}
