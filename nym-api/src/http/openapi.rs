//! The OpenAPI 3.1 document: what is said of the service as a whole, and of refusals. Routes are described where they are
//! handled, bodies where their types are ([`nym_api_requests`]). The chain's types bring their JSON schemas along, under names that
//! begin with `chain.`. `schemas.json` has the bodies whose types have neither description.

use nym_contracts_common::ContractBuildInformation;
use nym_governance::{Pending, QuorumState};
use nyxd_client::mixnet::contract::types::{Interval, NymNodeDetails, OutdatedVersionWeights, RewardingParams};
use schemars::r#gen::SchemaSettings;
use serde_json::{Map, Value, json};
use utoipa::{IntoResponses, OpenApi};

use crate::status::NodeTable;

/// The document with all schemas that its routes name.
pub(super) fn complete(api: &utoipa::openapi::OpenApi) -> Value {
    let mut document = json!(api);
    let written: Map<String, Value> =
        serde_json::from_str(include_str!("schemas.json")).expect("a test reads this file");
    for (name, schema) in written.into_iter().chain(chain_schemas()) {
        document["components"]["schemas"][name] = schema;
    }
    spell_keys(&mut document);
    document
}

fn chain_schemas() -> Vec<(String, Value)> {
    let mut settings = SchemaSettings::draft2019_09();
    settings.definitions_path = "#/components/schemas/chain.".to_owned();
    let mut types = settings.into_generator();
    types.subschema_for::<(NodeTable, Pending, QuorumState, ContractBuildInformation)>();
    types.subschema_for::<(Interval, NymNodeDetails, OutdatedVersionWeights, RewardingParams)>();
    types.definitions().iter().map(|(name, schema)| (format!("chain.{name}"), json!(schema))).collect()
}

/// The keys of a JSON object are strings, also where those of its map are numbers.
fn spell_keys(value: &mut Value) {
    match value {
        Value::Object(members) => {
            if let Some(keys) = members.get_mut("propertyNames").filter(|keys| keys["type"] == "integer") {
                *keys = json!({ "type": "string", "pattern": "^[0-9]+$" });
            }
            members.values_mut().for_each(spell_keys);
        }
        Value::Array(items) => items.iter_mut().for_each(spell_keys),
        _ => {}
    }
}

/// All but the routes.
#[derive(OpenApi)]
#[openapi(
    info(title = "nym-api", description = "The quorum of a Nym network: ticketbooks, tickets, spent-ticket shards; and its nodes. \
        Prometheus reads `/metrics`: at `base.metrics_address`, or here with the token if that is empty."),
    servers((url = "/"), (url = "/api")),
    // Neither a route's parameter nor the default of a type parameter brings its schema along.
    components(schemas(super::output::Output, nym_node_requests::HostKeys))
)]
pub(super) struct ApiDocument;

/// What every route may answer instead, in plain text with cause and advice in headers.
#[derive(IntoResponses)]
#[expect(dead_code, reason = "it is only described, never made")]
pub(super) enum Refusal {
    /// The request cannot be answered; the text says why.
    #[response(status = 400)]
    Refused(String),
    /// There is no such node, account or contract.
    #[response(status = 404)]
    Unknown(String),
    /// The database or the chain failed: try again, or ask another signer.
    #[response(status = 500)]
    Failed(String),
    /// Too much is asked at once, or too little is known at the moment: try again.
    #[response(status = 503)]
    Later(String),
}

/// What is answered to a body that was not read.
#[derive(IntoResponses)]
#[expect(dead_code, reason = "it is only described, never made")]
pub(super) enum BodyRefusal {
    /// It did not arrive in time.
    #[response(status = 408)]
    Slow(String),
    /// It is too long.
    #[response(status = 413)]
    TooLong(String),
    /// It is not sent as JSON.
    #[response(status = 415)]
    OtherType(String),
    /// It is JSON of another form.
    #[response(status = 422)]
    OtherForm(String),
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use std::collections::BTreeSet;

    use nym_api_requests::ecash as wire;
    use nym_ecash::{CredentialSpendingData, EcashDay, SecretKeyUser, TicketType, WithdrawalRequest};
    use serde_json::Value;

    /// Names of members that a value has and those that its schema describes, for every object in it.
    fn compare(document: &Value, schema: &Value, value: &Value, path: &str) {
        let schema = match schema.get("$ref").and_then(Value::as_str) {
            Some(reference) => document.pointer(reference.trim_start_matches('#')).unwrap(),
            None => schema,
        };
        match value {
            Value::Object(members) => {
                let Some(properties) = schema.get("properties").and_then(Value::as_object) else { return };
                let described: BTreeSet<&String> = properties.keys().collect();
                assert_eq!(members.keys().collect::<BTreeSet<_>>(), described, "{path}");
                for (name, member) in members {
                    compare(document, &properties[name], member, &format!("{path}.{name}"));
                }
            }
            Value::Array(items) => items.iter().for_each(|item| compare(document, &schema["items"], item, path)),
            Value::String(text) => {
                if let Some(names) = schema.get("enum").and_then(Value::as_array) {
                    assert!(names.contains(&Value::String(text.clone())), "{path}: {text}");
                }
            }
            _ => {}
        }
    }

    #[test]
    fn every_reference_has_a_schema() {
        let text = crate::openapi_json();
        let document: Value = serde_json::from_str(&text).unwrap();
        let references = Vec::from_iter(text.split('"').filter(|part| part.starts_with("#/")));
        assert!(references.contains(&"#/components/schemas/HostKeys"));
        for reference in references {
            assert!(document.pointer(&reference[1..]).is_some(), "{reference}");
        }
    }

    #[test]
    fn every_route_describes_its_response() {
        let document: Value = serde_json::from_str(&crate::openapi_json()).unwrap();
        let mut bodies = 0;
        for (path, methods) in document["paths"].as_object().unwrap() {
            for response in methods.as_object().unwrap().values().filter_map(|route| route["responses"].get("200")) {
                let content = response["content"].as_object().unwrap_or_else(|| panic!("{path} names no content"));
                let Some(body) = content.get("application/json") else { continue };
                let schema = &body["schema"];
                let is_plain = schema.get("type").is_some_and(|kind| kind != "object");
                let is_described = ["$ref", "properties", "oneOf"].iter().any(|key| schema.get(key).is_some());
                assert!(is_plain || is_described, "{path}: {schema}");
                bodies += 1;
            }
        }
        assert!(bodies > 100, "{bodies}");
    }

    #[test]
    fn the_node_status_routes_have_typed_responses_and_parameters() {
        let document: Value = serde_json::from_str(&crate::openapi_json()).unwrap();
        let routes = document["paths"].as_object().unwrap().iter();
        let routes = Vec::from_iter(routes.filter(|(_, route)| route["get"]["tags"][0] == "node status"));
        assert!(!routes.is_empty());
        for (path, route) in routes {
            let body = &route["get"]["responses"]["200"]["content"]["application/json"]["schema"];
            let item = body.get("items").unwrap_or(body);
            assert!(item["$ref"].is_string() || item["type"] == "string", "{path}: {body}");
        }
        let parameter = |path: &str| &document["paths"][path]["get"]["parameters"][0]["schema"];
        assert_eq!(parameter("/v2/mixnodes/stats")["maximum"].as_f64(), Some(65535.0));
        assert_eq!(parameter("/v1/history/network/days")["format"], "date");
    }

    #[test]
    fn bodies_are_described_as_they_are_written() {
        let document: Value = serde_json::from_str(&crate::openapi_json()).unwrap();
        assert!(document["openapi"].as_str().unwrap().starts_with("3.1"));
        let day: EcashDay = "2026-11-24".parse().unwrap();
        let mut rng = rand::rngs::OsRng;
        let user = SecretKeyUser::random(&mut rng);
        let (request, _) = WithdrawalRequest::create(&user, day, TicketType::V1WireguardExit, &mut rng);
        let key = ed25519_dalek::SigningKey::from_bytes(&[3; 32]);
        let body =
            wire::BlindSignRequestBody::new(request, 4, &key, user.public_key(), day, TicketType::V1WireguardExit);
        let schema = |name: &str| document.pointer(&format!("/components/schemas/{name}")).unwrap().clone();
        compare(&document, &schema("BlindSignRequestBody"), &serde_json::to_value(&body).unwrap(), "blind-sign");

        let data: CredentialSpendingData = crate::test_ticket();
        let statement = nym_api_requests::PayeeStatement::sign(&key, "nyx", "n1gateway", 7);
        compare(&document, &schema("PayeeStatement"), &serde_json::to_value(&statement).unwrap(), "payee");
        let body = wire::VerifyEcashTicketBody {
            credential: data,
            gateway_cosmos_addr: "n1gateway".into(),
            payee_statement: Some(statement.clone()),
        };
        compare(&document, &schema("VerifyEcashTicketBody"), &serde_json::to_value(&body).unwrap(), "verify");

        let mut body = wire::BatchRedeemTicketsBody::new(vec![vec![1; 48]], 5, "n1gateway");
        body.payee_statement = Some(statement);
        compare(&document, &schema("BatchRedeemTicketsBody"), &serde_json::to_value(&body).unwrap(), "redeem");
    }
}
