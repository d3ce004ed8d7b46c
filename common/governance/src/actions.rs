//! One line for each message of a proposal. It leaves no field out.

use cosmrs::proto::cosmos::base::query::v1beta1::PageRequest;
use cosmrs::proto::cosmwasm::wasm::v1::{CodeInfoResponse, QueryCodesRequest, QueryCodesResponse};
use cosmwasm_std::{BankMsg, Coin, CosmosMsg, WasmMsg};
use futures::future::try_join_all;
use nym_files::escape;
use nym_network::ChainDetails;
use nyxd_client::display_amount;
use serde_json::Value;

use crate::json::{changes_of, fields, has_only_fields_of, parsed, unreadable, words};
use crate::meanings::meaning;
use crate::{ContractKind, Governance, Message, Result};

/// These messages leave alone what they do not give.
const PARTIAL_UPDATES: [&str; 4] =
    ["update_members", "update_rules", "update_rewarding_params", "update_contract_state_params"];

impl Governance {
    /// One line for each message.
    pub async fn actions(&self, messages: &[CosmosMsg]) -> Result<Vec<String>> {
        Ok(self.described(messages).await?.0)
    }

    /// Those lines, and whether any message can reach stakes.
    pub(crate) async fn described(&self, messages: &[CosmosMsg]) -> Result<(Vec<String>, bool)> {
        let actions = try_join_all(Vec::from_iter(messages.iter().map(|message| self.action(message)))).await?;
        let lines = actions.iter().map(|(line, _)| escape(line).into_owned());
        Ok((lines.collect(), actions.iter().any(|(_, reaches_stakes)| *reaches_stakes)))
    }

    pub(crate) async fn action(&self, message: &CosmosMsg) -> Result<(String, bool)> {
        let coins = |coins: &[Coin]| {
            coins
                .iter()
                .map(|coin| display_amount(coin.amount, &coin.denom, &self.units))
                .collect::<Vec<_>>()
                .join(" and ")
        };
        Ok(match message {
            CosmosMsg::Wasm(WasmMsg::Execute { contract_addr, msg, funds }) => {
                let paid = if funds.is_empty() { String::new() } else { format!(", and pay it {}", coins(funds)) };
                let (text, reaches_stakes) = execution(self.kind_of(contract_addr), msg, &self.units);
                (format!("{}: {text}{paid}", self.name_of(contract_addr)), reaches_stakes)
            }
            CosmosMsg::Wasm(WasmMsg::Migrate { contract_addr, new_code_id, msg }) => {
                let code = match self.stored_code(*new_code_id).await? {
                    Some(code) => {
                        format!("{}, uploaded by {}", self.code_in_words(contract_addr, &code.data_hash), code.creator)
                    }
                    None => "which DOES NOT EXIST YET, so it could become anything".to_owned(),
                };
                let (contract, arguments) = (self.name_of(contract_addr), self.arguments(msg));
                (format!("{contract}: replace its code by code {new_code_id}, {code}{arguments}"), true)
            }
            CosmosMsg::Wasm(WasmMsg::UpdateAdmin { contract_addr, admin }) => {
                let contract = self.name_of(contract_addr);
                (format!("{contract}: give {admin:?} the right to replace its code, and with it all its funds"), true)
            }
            CosmosMsg::Bank(BankMsg::Send { to_address, amount }) => {
                (format!("send {} to {to_address:?}", coins(amount)), false)
            }
            other => (format!("UNKNOWN MESSAGE {other:?}"), true),
        })
    }

    pub(crate) fn name_of(&self, contract: &str) -> String {
        self.kind_of(contract).map_or_else(|| format!("UNKNOWN CONTRACT {contract:?}"), |kind| kind.to_string())
    }

    pub(crate) fn arguments(&self, json: &[u8]) -> String {
        parsed(json).map_or_else(|| unreadable(json), |message| fields(&message, &self.units))
    }

    /// Whether the chain has a code of this ID.
    pub async fn has_code(&self, id: u64) -> Result<bool> {
        Ok(self.stored_code(id).await?.is_some())
    }

    /// Reads one entry of the list, because anybody can make the list long, and the query for one code sends its wasm.
    pub(crate) async fn stored_code(&self, id: u64) -> Result<Option<CodeInfoResponse>> {
        let pagination = Some(PageRequest { key: id.to_be_bytes().to_vec(), limit: 1, ..PageRequest::default() });
        let request = QueryCodesRequest { pagination };
        let page: QueryCodesResponse = self.chain.service("/cosmwasm.wasm.v1.Query/Codes", &request).await?;
        Ok(page.code_infos.into_iter().find(|code| code.code_id == id))
    }
}

/// What a contract is told, and whether that can reach stakes. Whatever is not understood in full can.
fn execution(contract: Option<ContractKind>, json: &[u8], units: &ChainDetails) -> (String, bool) {
    let sent = parsed(json).unwrap_or(Value::Null);
    let only_entry = sent.as_object().filter(|object| object.len() == 1).and_then(|object| object.iter().next());
    let Some((name, arguments)) = only_entry else { return (format!("execute{}", unreadable(json)), true) };
    let arguments_shown = fields(arguments, units);
    let message = contract.and_then(|contract| Message::parse(contract, json));
    let Some((message, meaning)) = message.as_ref().and_then(|message| Some((message, meaning(message)?))) else {
        return (format!("{}{arguments_shown}; WARNING: this release does not know this message", words(name)), true);
    };
    let text = meaning.text.map_or_else(|| words(name), str::to_owned);
    // The contract may know the message by another name too, so only the arguments are compared.
    let understood = serde_json::to_value(message).unwrap_or_default();
    let understood = understood.as_object().and_then(|object| object.values().next());
    if understood.is_some_and(|understood| has_only_fields_of(arguments, understood)) {
        let is_partial = PARTIAL_UPDATES.contains(&name.as_str());
        let shown = if is_partial { fields(&changes_of(arguments), units) } else { arguments_shown };
        (format!("{text}{shown}"), meaning.reaches_stakes)
    } else {
        (format!("{text}{arguments_shown}; WARNING: the contract ignores some of these fields"), true)
    }
}

#[cfg(test)]
mod shared_cases;

#[cfg(test)]
mod tests {
    use nym_network::ChainDetails;

    use super::execution;
    use crate::ContractKind;

    #[test]
    fn every_field_is_shown_and_what_is_not_understood_reaches_stakes() {
        for (contract, message, text, reaches_stakes) in [
            (
                "ecash",
                r#"{"update_default_deposit_value":{"new_deposit":{"denom":"unym","amount":"1500000"}}}"#,
                "set the price of a ticketbook (new deposit: 1.5 nym)",
                false,
            ),
            (
                "ecash",
                r#"{"update_deposit_value":{"new_deposit":{"denom":"unym","amount":"1"}}}"#,
                "set the price of a ticketbook (new deposit: 0.000001 nym)",
                false,
            ),
            (
                "dkg",
                r#"{"carry_out_admin_action":{"action":{"trigger_reset":{}},"changes":0,"until":"5"}}"#,
                "make a new key (action: (trigger reset: ()), changes: 0, until: 5)",
                false,
            ),
            (
                "mixnet",
                r#"{"offer_admin":{"admin":"n1x"}}"#,
                "offer its administration to an account (admin: n1x)",
                true,
            ),
            (
                "names",
                r#"{"offer_admin":{"admin":"n1x"}}"#,
                "offer its administration to an account (admin: n1x)",
                false,
            ),
            ("mixnet", r#"{"undelegate":{"node_id":1}}"#, "undelegate (node id: 1)", true),
            (
                "multisig",
                r#"{"update_rules":{"delay_secs":90,"voting_period_secs":null}}"#,
                "change the rules of voting (delay: 1m 30s)",
                true,
            ),
            (
                "group",
                r#"{"update_members":{"add":[{"addr":"n1a","weight":1},{"addr":"n1b","weight":2}],"remove":[]}}"#,
                "change the members (add: [n1a, (addr: n1b, weight: 2)])",
                false,
            ),
            (
                "mixnet",
                r#"{"update_rewarding_params":{"force_immediately":true,"updated_params":{"reward_pool":"1500000","staking_supply":"2.5"}}}"#,
                "change the rewards or places (force immediately: true, updated params: (reward pool: 1.5 nym, staking supply: 2.5 unym))",
                true,
            ),
            (
                "vesting",
                r#"{"update_members":{"add":[{"addr":"a), remove: (b"}]}}"#,
                r#"update members (add: [(addr: "a), remove: (b")]); WARNING: this release does not know this message"#,
                true,
            ),
            ("other", r#"{"accept_admin":{}}"#, "accept admin; WARNING: this release does not know this message", true),
            (
                "multisig",
                r#"{"cancel":{"proposal_id":1,"delay":"30days"}}"#,
                "cancel a proposal (delay: 30days, proposal id: 1); WARNING: the contract ignores some of these fields",
                true,
            ),
            ("dkg", r#"{"a":{},"a":{}}"#, r#"execute "{\"a\":{},\"a\":{}}""#, true),
        ] {
            let found = execution(ContractKind::named(contract), message.as_bytes(), &ChainDetails::nyx());
            assert_eq!(found, (text.to_owned(), reaches_stakes));
        }
    }
}
