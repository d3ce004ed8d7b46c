//! The committed JSON schemas of the contracts' messages are those of the code. After a change of messages run this
//! test with `NYM_WRITE_SCHEMAS=1`, and commit what it has written to `schema/`.

#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::fmt::Debug;
use std::fs;
use std::path::Path;

use cosmwasm_schema::schemars::r#gen::SchemaGenerator;
use cosmwasm_schema::schemars::schema::SchemaObject;
use cosmwasm_schema::schemars::visit::{Visitor, visit_schema_object};
use cosmwasm_schema::{Api, generate_api, schema_for};
use cosmwasm_std::{Addr, from_json};
use nym_contract_scenarios::samples;
use nym_dkg_contract::types::{ChunkSubmissionStatus, DealingStatus, SubmittedChunk};
use serde::de::DeserializeOwned;
use serde_json::Value;

/// Name of a folder under `schema/`, and the contract's interface as one JSON document.
fn interfaces() -> Vec<(&'static str, String)> {
    macro_rules! interfaces {
        ($($folder:literal: $package:ident, $name:tt;)*) => {
            vec![$(($folder, render($package::constants::CONTRACT_VERSION, generate_api! {
                name: $name,
                instantiate: $package::msg::InstantiateMsg,
                execute: $package::msg::ExecuteMsg,
                query: $package::msg::QueryMsg,
                migrate: $package::msg::MigrateMsg,
            })),)*]
        };
    }
    interfaces! {
        "dkg": nym_dkg_contract, "nym-dkg-contract";
        "ecash": nym_ecash_contract, "nym-ecash-contract";
        "group": nym_group_contract, "nym-group-contract";
        "mixnet": nym_mixnet_contract, "nym-mixnet-contract";
        "names": nym_name_service, "nym-name-service";
        "network-monitors": nym_network_monitors_contract, "nym-network-monitors-contract";
        "services": nym_service_provider_directory, "nym-service-provider-directory";
        "vesting": nym_vesting_contract, "nym-vesting-contract";
        "multisig": nym_multisig_contract, "nym-multisig-contract";
    }
}

fn render(version: &str, mut api: Api) -> String {
    api.contract_version = version.to_owned();
    let answers = api.responses.as_mut().unwrap();
    // Answers are listed by the variants' names in Rust, split at every capital.
    if let Some(answer) = answers.remove("get_c_w2_contract_version") {
        answers.insert("get_cw2_contract_version".to_owned(), answer);
    }
    if api.contract_name == "nym-multisig-contract" {
        let mut messages = schema_for!(nym_multisig_contract::msg::AnyExecuteMsg);
        messages.schema.metadata().title = Some("ExecuteMsg".to_owned());
        api.execute = Some(messages);
    }
    for answer in answers.values_mut() {
        Maps.visit_root_schema(answer);
    }
    api.render().to_string().unwrap()
}

/// Gives maps their values back. `cosmwasm-schema` forbids unknown members in every object, which allows only empty maps.
struct Maps;

impl Visitor for Maps {
    fn visit_schema_object(&mut self, schema: &mut SchemaObject) {
        visit_schema_object(self, schema);
        let mut types = SchemaGenerator::default();
        for (name, member) in schema.object.iter_mut().flat_map(|object| &mut object.properties) {
            let values = match name.as_str() {
                "chunk_submission_status" => types.subschema_for::<ChunkSubmissionStatus>(),
                "dealing_submission_status" => types.subschema_for::<DealingStatus>(),
                "submitted_chunks" => types.subschema_for::<SubmittedChunk>(),
                "deposited_with_custom_price" => types.subschema_for::<cosmwasm_std::Coin>(),
                "deposits_made_with_custom_price" => types.subschema_for::<u32>(),
                _ => continue,
            };
            let mut map = member.clone().into_object();
            map.object().additional_properties = Some(Box::new(values));
            *member = map.into();
        }
    }
}

#[test]
fn the_committed_schemas_are_those_of_the_code() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../schema");
    let write = std::env::var_os("NYM_WRITE_SCHEMAS").is_some();
    let mut stale = Vec::new();
    for (folder, text) in interfaces() {
        let path = root.join(folder).join("api.json");
        if write {
            fs::create_dir_all(root.join(folder)).unwrap();
            fs::write(&path, format!("{text}\n")).unwrap();
        }
        if fs::read_to_string(&path).unwrap_or_default().trim_end() != text {
            stale.push(folder);
        }
    }
    assert!(stale.is_empty(), "schema/ is stale for {stale:?}: run this test with NYM_WRITE_SCHEMAS=1");
}

/// Clients tell by the words `unknown variant` that a contract lacks a message.
#[test]
fn one_enum_reads_every_message_and_ignores_unknown_fields() {
    fn assert_read<Message: DeserializeOwned + PartialEq + Debug>(folder: &str, entry_point: &str) {
        for sample in samples(folder, entry_point, &Addr::unchecked("account")) {
            let mut extended: Value = sample.parse().unwrap();
            extended.as_object_mut().unwrap().values_mut().for_each(|fields| fields["later"] = 1.into());
            assert_eq!(from_json::<Message>(extended.to_string()).unwrap(), from_json::<Message>(&sample).unwrap());
        }
        let refusal = from_json::<Message>(r#"{"later":{}}"#).unwrap_err().to_string();
        assert!(refusal.contains("unknown variant `later`"), "{refusal}");
    }
    assert_read::<nym_ecash_contract::msg::ExecuteMsg>("ecash", "execute");
    assert_read::<nym_ecash_contract::msg::QueryMsg>("ecash", "query");
    assert_read::<nym_mixnet_contract::msg::ExecuteMsg>("mixnet", "execute");
    assert_read::<nym_mixnet_contract::msg::QueryMsg>("mixnet", "query");
}
