//! The contract messages that both engines refuse in a transaction, because an Amino signature of one would fit another.

use cosmrs::Any;
use cosmrs::proto::traits::Message;
use cosmwasm_std::Addr;
use nym_contract_scenarios::{Engine, Scenario};
use nyxlet::wasm::service::proto::{
    MsgExecuteContract, MsgInstantiateContract, MsgInstantiateContract2, MsgMigrateContract,
    MsgStoreAndInstantiateContract, MsgStoreAndMigrateContract, MsgSudoContract,
};

use crate::chain::Chain;
use crate::engine::OnChain;

const REFUSAL: &str = "a contract message has a repeated key, an unpaired surrogate or invalid UTF-8: tx parse error";

const AMBIGUOUS: &[&[u8]] = &[
    br#"{"a":1,"a":1}"#,
    b"{\"a\" :1,\"b\":2,\"a\"\t\r\n:3}",
    br#"{"a":1,"\u0061":2}"#,
    br#"{"/":1,"\/":2}"#,
    br#"{"":1,"":2}"#,
    r#"{"😀":1,"\ud83d\uDE00":2}"#.as_bytes(),
    br#"{"a":{"b":[{}]},"a":2}"#,
    br#"{"a":"}","a":2}"#,
    br#"[1,{"a":[{"b":1,"b":2}]}]"#,
    br#""\ud83d""#,
    br#""\uDE00""#,
    br#"{"\ud83d":1}"#,
    br#""\ude00\ud83d""#,
    br#""\ud83d\ud83d\ude00""#,
    br#""\ud83d\ude00\ude00""#,
    br#""\ud83d\n\ude00""#,
    br#""\ud83d\u0041\ude00""#,
    br#""\ud83da\ude00""#,
    br#""\ud83d\\ude00""#,
    br#""\\\ud83d""#,
    b"\"\xff\"",
    b"{\"\xc3\":1}",
    // An overlong form, an encoded surrogate, and a value above U+10FFFF.
    b"\"\xc0\xaf\"",
    b"\"\xed\xa0\xbd\"",
    b"\"\xf4\x90\x80\x80\"",
    // Each half is invalid, although the escape between them is no byte of either.
    b"\"\xc3\\n\xa9\"",
];

const PLAIN: &[&[u8]] = &[
    b"{}",
    b" null ",
    br#"{"a":1,"A":2,"a ":3,"a\u0000":4}"#,
    br#"{"a":"a","b":["a","a"]}"#,
    br#"{"a":{"a":{"b":1},"b":1},"b":1}"#,
    br#"[{"a":1},{"a":1}]"#,
    br#"{"a":"{\"b\":1,\"b\":2}","a\\":1,"a\"":1}"#,
    br#"{"\u00e9":1,"e\u0301":2}"#,
    br#""\ud83d\ude00\uD800\uDC00\udbff\udfff""#,
    br#""\ud7ff\ue000\ufffd\uffff""#,
    br#""\\ud83d""#,
    "\"é😀\u{fffd}\"".as_bytes(),
    b"[1e999,-0,18446744073709551616]",
];

/// These keep wasmd's own refusal.
const NO_JSON: &[&[u8]] = &[b"", b"}", br#"{"a":1,"a":"#, br#""\ud83d"#, br#""\ud83d\u12""#, b"\xff"];

/// It needs no contract.
#[must_use]
pub fn scenario<C: Chain>() -> Scenario<OnChain<C>> {
    Scenario { name: "ambiguous_messages", run }
}

fn run<C: Chain>(engine: &mut OnChain<C>) {
    let sender = engine.account("sender", &[]);
    // As deep as Go allows, which no recursive parser in Rust would follow.
    let deep = |text: &str| format!("{}{text}{}", "[".repeat(9_999), "]".repeat(9_999)).into_bytes();
    let mut check = |texts: &[&[u8]], words: &str| {
        for text in texts {
            let refusal = engine.execute(&sender, &sender, text, &[]).err().unwrap_or_default();
            assert!(refusal.contains(words), "{}: '{refusal}', not '{words}'", text.escape_ascii());
        }
    };
    check(AMBIGUOUS, REFUSAL);
    check(&[&deep(r#"{"a":1,"a":2}"#)], REFUSAL);
    check(PLAIN, "no such contract");
    check(&[&deep(r#"{"a":1}"#)], "no such contract");
    check(NO_JSON, "payload msg: invalid");
    for message in carriers(&sender, AMBIGUOUS[0]) {
        assert_eq!(engine.refusal_of(&sender, message.clone()).as_deref(), Some(REFUSAL), "{}", message.type_url);
    }
}

/// Each kind of message that carries a text to a contract.
fn carriers(sender: &Addr, text: &[u8]) -> Vec<Any> {
    macro_rules! each {
        ($($kind:ident: $signer:ident),*) => {
            vec![$(Any {
                type_url: format!("/cosmwasm.wasm.v1.{}", stringify!($kind)),
                value: $kind { $signer: sender.to_string(), msg: text.to_vec(), ..Default::default() }.encode_to_vec(),
            }),*]
        };
    }
    each!(
        MsgInstantiateContract: sender,
        MsgInstantiateContract2: sender,
        MsgExecuteContract: sender,
        MsgMigrateContract: sender,
        MsgSudoContract: authority,
        MsgStoreAndInstantiateContract: authority,
        MsgStoreAndMigrateContract: authority
    )
}
