//! A plan with its join files, and what everybody derives from them.

use std::collections::BTreeMap;
use std::path::Path;

use cosmwasm_std::{Binary, coin};
use futures::TryStreamExt;
use nym_network::{ApiUrl, Network, NymNetworkDetails, TrustAnchor, ValidatorDetails};
use nyxd_client::{AccountId, Any, Code, MAX_TRANSACTION_GAS, QueryClient, contract_address, genesis_anchor};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::founding::contracts::{Addresses, CONTRACTS, Wasm, deployed, description_of};
use crate::founding::deployment::{Deployment, Quorum};
use crate::founding::error::{Result, invalid};
use crate::founding::join::{Join, Operator};
use crate::founding::parameters::{DENOM, STAKE_DENOM};
use crate::founding::plan::{DEPLOYER_FEES, Plan, base_units, canonical, field};

/// Seconds for which a validator can be down before it is jailed.
const TOLERATED_DOWNTIME: u64 = 12 * 3600;
/// NYM for the fees of a governance key: its votes, and uploads of contracts.
const GOVERNANCE_FEES: u64 = 100;
const TWO_THIRDS: &str = "0.666666666000000000";

/// A plan and its verified join files. The genesis carries them, under `app_state.nym_founding`, which the chain ignores.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Founding {
    pub(crate) plan: Plan,
    /// By address, so the order in which they were given does not matter.
    joins: Vec<Join>,
}

impl Founding {
    /// Verifies the join files against the plan and against each other.
    ///
    /// # Errors
    /// Names the operator or the field of the plan that is wrong.
    pub fn new(plan: Plan, mut joins: Vec<Join>) -> Result<Self> {
        plan.validate()?;
        joins.iter().try_for_each(|join| join.verify(&plan))?;
        joins.sort_by(|one, other| one.operator.address.as_ref().cmp(other.operator.address.as_ref()));
        let founding = Self { plan, joins };
        founding.require_distinct()?;
        founding.require_complete()?;
        Ok(founding)
    }

    /// Reads the founding that a genesis was made from.
    ///
    /// # Errors
    /// When it was made in another way, and as [`Founding::new`].
    pub fn from_genesis(genesis: &[u8], source: &str) -> Result<Self> {
        #[derive(Deserialize)]
        struct Genesis {
            app_state: State,
        }
        #[derive(Deserialize)]
        struct State {
            nym_founding: Founding,
        }
        let genesis: Genesis = serde_json::from_slice(genesis).map_err(|error| {
            invalid("the genesis", source, format!("it was not made by `nym-cli network genesis`: {error}"))
        })?;
        let Self { plan, joins } = genesis.app_state.nym_founding;
        Self::new(plan, joins)
    }

    /// Each operator's name, address and roles, for people to compare with whom they expect.
    pub fn roster(&self) -> impl Iterator<Item = [String; 3]> {
        let mut operators: Vec<_> = self.operators().collect();
        operators.sort_by_key(|operator| operator.name.to_lowercase());
        operators.into_iter().map(|operator| {
            let roles = [
                operator.validator.as_ref().map(|validator| format!("validator {}", validator.peer)),
                operator.rpc.as_ref().map(|url| format!("RPC {url}")),
                operator.signer.as_ref().map(|url| format!("signer {url}")),
                operator.governance_key.as_ref().map(|key| format!("governance key {key}")),
                operator.node.then(|| "node".to_owned()),
            ];
            [
                operator.name.clone(),
                operator.address.to_string(),
                roles.into_iter().flatten().collect::<Vec<_>>().join(", "),
            ]
        })
    }

    /// The network's description, as its env file has it.
    ///
    /// # Errors
    /// None for a verified founding.
    pub fn network(&self) -> Result<Network> {
        let apis: Vec<_> = self.operators().filter_map(|operator| operator.signer.clone()).collect();
        let mut details = NymNetworkDetails::new(&self.plan.name).with_contracts(description_of(&self.addresses()?));
        for nyxd_url in self.operators().filter_map(|operator| operator.rpc.clone()) {
            let api_url = apis.first().filter(|_| details.endpoints.is_empty()).cloned();
            details.endpoints.push(ValidatorDetails { nyxd_url, websocket_url: None, api_url });
        }
        if self.plan.format > 1 {
            details = details.with_trust_anchor(self.anchor()?);
        }
        Ok(Network {
            chain_id: Some(self.plan.chain.id.clone()),
            exit_policy: self.plan.mixnet.exit_policy.clone(),
            ..details.with_nym_api_urls(apis.into_iter().map(ApiUrl::plain).collect()).into()
        })
    }

    /// The account that has to deploy.
    ///
    /// # Errors
    /// None for a verified founding.
    pub fn deployer(&self) -> Result<AccountId> {
        self.plan.deployer()
    }

    /// The one transaction that the deployer has to send; `None` once it has taken effect.
    ///
    /// # Errors
    /// When the chain did not start from this genesis, or the deployer no longer holds the reward pool.
    pub async fn deployment_messages(&self, chain: &QueryClient) -> Result<Option<Vec<Any>>> {
        let (deployment, deployer) = (self.deployment()?, self.deployer()?);
        let other_chain = |reason| invalid("the endpoint", nyxd_client::redacted(&chain.config().rpc_url), reason);
        let id = chain.chain_id().await?.as_str();
        if id != self.plan.chain.id {
            return Err(other_chain(format!("its chain is {id}, and the genesis is of {}", self.plan.chain.id)));
        }
        if deployed(chain, &deployment.addresses["mixnet"]).await?.is_some() {
            return Ok(None);
        }
        let stored: Vec<Code> = chain.codes().try_collect().await?;
        let mut code_ids = BTreeMap::new();
        for contract in &CONTRACTS {
            let checksum = self.plan.checksum(contract.name)?;
            let code = stored.iter().find(|code| code.checksum == checksum);
            let missing = || other_chain(format!("its chain lacks the {} contract of this genesis", contract.name));
            code_ids.insert(contract.name, code.ok_or_else(missing)?.id);
        }
        let (balance, pool) = (chain.balance(&deployer, DENOM).await?, base_units(self.plan.funds.reward_pool));
        if balance.amount.u128() <= pool {
            let reason = format!("it has {balance}, and needs {pool}{DENOM} for the reward pool, and the fee");
            return Err(invalid("the deployer", &deployer, reason));
        }
        Ok(Some(deployment.at_once(&deployer, &code_ids)?))
    }

    /// The bytes of `genesis.json`, with the contracts' code from a folder.
    ///
    /// # Errors
    /// When a contract is unreadable, or is not the one that the plan names.
    pub fn genesis(&self, contracts: &Path) -> Result<Vec<u8>> {
        let chain = &self.plan.chain;
        let mut state: Value = serde_json::from_str(include_str!("modules.json")).expect("the shipped file is JSON");
        for (pointer, value) in self.accounts().into_iter().chain(self.rules()).chain(self.codes(contracts)?) {
            *state.pointer_mut(pointer).expect("the shipped file has this field") = value;
        }
        let validators = self.operators().filter_map(|operator| Some((operator, operator.validator.as_ref()?)));
        let gentxs = validators.map(|(operator, validator)| Ok(operator.gentx(&self.plan, validator)?.to_json()));
        state["genutil"]["gen_txs"] = gentxs.collect::<Result<_>>()?;
        state["nym_founding"] = json!(self);
        let evidence = json!({
            "max_age_num_blocks": (chain.unbonding_period.0 / chain.block_time.0).to_string(),
            "max_age_duration": format!("{}000000000", chain.unbonding_period.0),
            "max_bytes": "1048576",
        });
        Ok(canonical(&json!({
            "app_name": "nyxd",
            "app_version": "",
            "app_hash": null,
            "genesis_time": chain.genesis_time,
            "chain_id": chain.id,
            "initial_height": 1,
            "app_state": state,
            "consensus": {"params": {
                "block": {"max_bytes": "4194304", "max_gas": MAX_TRANSACTION_GAS.to_string()},
                "evidence": evidence,
                "validator": {"pub_key_types": ["ed25519"]},
                "version": {"app": "0"},
                "abci": {"vote_extensions_enable_height": "0"},
            }},
        })))
    }

    /// A validator's voting power is its stake in whole tokens.
    pub(crate) fn anchor(&self) -> Result<TrustAnchor> {
        let keys = self.operators().filter_map(|operator| Some(operator.validator.as_ref()?.consensus_key.as_slice()));
        genesis_anchor(&self.plan.chain.id, keys, self.plan.funds.validator_stake)
            .ok_or_else(|| invalid("the network", &self.plan.name, "a validator's consensus key is malformed"))
    }

    pub(crate) fn operators(&self) -> impl Iterator<Item = &Operator> {
        self.joins.iter().map(|join| &join.operator)
    }

    pub(crate) fn deployment(&self) -> Result<Deployment> {
        let (addresses, deployer, quorum) = (self.addresses()?, self.deployer()?, &self.plan.quorum);
        let creators = addresses.keys().map(|name| (name.clone(), deployer.clone())).collect();
        // It would advance epochs only if the group had no members, which the multisig prevents.
        let rewarder = addresses["multisig"].clone();
        let signers = self.operators().filter(|operator| operator.signer.is_some());
        Ok(Deployment::new(self.plan.parameters(), addresses, creators, self.salt(), rewarder).for_quorum(Quorum {
            members: signers.map(|operator| (operator.address.clone(), operator.governance_key.clone())).collect(),
            voting_period_secs: quorum.voting_period.0,
            delay_secs: quorum.delay.0,
            pays_only_bonded: quorum.pay_only_bonded_gateways,
            adopts_shared_key: quorum.shared_ticketbook_key,
            exit_ports: self.plan.mixnet.exit_ports.clone(),
        }))
    }

    fn salt(&self) -> &[u8] {
        self.plan.chain.id.as_bytes()
    }

    fn addresses(&self) -> Result<Addresses> {
        let deployer = self.deployer()?;
        let address =
            |name: &str| Ok((name.to_owned(), contract_address(&self.plan.checksum(name)?, &deployer, self.salt())?));
        CONTRACTS.iter().map(|contract| address(contract.name)).collect()
    }

    fn require_distinct(&self) -> Result<()> {
        let mut taken = BTreeMap::new();
        for operator in self.operators() {
            let validator = operator.validator.as_ref();
            let peer = validator.and_then(|validator| validator.peer.split_once('@'));
            let claims = [
                ("account", Some(operator.address.to_string())),
                ("account", operator.governance_key.as_ref().map(ToString::to_string)),
                ("name", Some(operator.name.to_lowercase())),
                ("consensus key", validator.map(|validator| validator.consensus_key.to_base64())),
                ("node key", peer.map(|(id, _)| id.to_lowercase())),
                ("validator address", peer.map(|(_, endpoint)| endpoint.to_lowercase())),
                ("RPC endpoint", operator.rpc.as_ref().map(ToString::to_string)),
                ("signer address", operator.signer.as_ref().map(ToString::to_string)),
            ];
            for (kind, value) in claims {
                if let Some(other) = value.and_then(|value| taken.insert((kind, value), &operator.name)) {
                    return Err(operator.refused(format!("it has the same {kind} as {other}")));
                }
            }
        }
        Ok(())
    }

    fn require_complete(&self) -> Result<()> {
        let planned = &self.plan.operators;
        let require = |name, planned: u32, has_role: fn(&Operator) -> bool| {
            let names: Vec<_> = self.operators().filter(|operator| has_role(operator)).map(|one| &*one.name).collect();
            if u32::try_from(names.len()) == Ok(planned) {
                return Ok(());
            }
            let joined = if names.is_empty() { String::new() } else { format!(" ({})", names.join(", ")) };
            let count = names.len();
            Err(field(name, format!("it is {planned}, but {count} have joined{joined}: check the list of join files")))
        };
        require("operators.validators", planned.validators, |operator| operator.validator.is_some())?;
        require("operators.signers", planned.signers, |operator| operator.signer.is_some())?;
        require("operators.nodes", planned.nodes, |operator| operator.node)?;
        if self.operators().all(|operator| operator.rpc.is_none()) {
            return Err(invalid(
                "the network",
                &self.plan.name,
                "nobody runs an RPC endpoint: three should join with --rpc",
            ));
        }
        Ok(())
    }

    fn accounts(&self) -> Vec<(&'static str, Value)> {
        let funds = &self.plan.funds;
        let mut tokens: BTreeMap<String, [u64; 2]> = BTreeMap::new();
        let mut give = |address: &str, nym: u64, nyx: u64| {
            let held = tokens.entry(address.to_lowercase()).or_default();
            *held = [held[0] + nym, held[1] + nyx];
        };
        give(&self.plan.deployer, funds.reward_pool + DEPLOYER_FEES, 0);
        funds.accounts.iter().for_each(|(address, nym)| give(address, *nym, 0));
        for operator in self.operators() {
            let [validator, signer, node] =
                [operator.validator.is_some(), operator.signer.is_some(), operator.node].map(u64::from);
            let nym = validator * funds.validator + signer * funds.signer + node * funds.node;
            give(operator.address.as_ref(), nym, validator * (funds.validator_stake + funds.validator_stake / 10));
            operator.governance_key.iter().for_each(|key| give(key.as_ref(), GOVERNANCE_FEES, 0));
        }
        let coins = |amounts: [u64; 2]| -> Vec<_> {
            let held = amounts.into_iter().zip([DENOM, STAKE_DENOM]).filter(|(amount, _)| *amount > 0);
            held.map(|(amount, denom)| coin(base_units(amount), denom)).collect()
        };
        tokens.retain(|_, amounts| *amounts != [0, 0]);
        let accounts = tokens.keys().enumerate().map(|(number, address)| {
            json!({
                "@type": "/cosmos.auth.v1beta1.BaseAccount",
                "address": address,
                "pub_key": null,
                "account_number": number.to_string(),
                "sequence": "0",
            })
        });
        let balances = tokens.iter().map(|(address, amounts)| json!({"address": address, "coins": coins(*amounts)}));
        let metadata = [DENOM, STAKE_DENOM].map(|base| {
            let (display, symbol) = (&base[1..], base[1..].to_uppercase());
            let units = json!([{"denom": base, "exponent": 0, "aliases": []}, {"denom": display, "exponent": 6, "aliases": []}]);
            json!({"description": "", "denom_units": units, "base": base, "display": display, "name": symbol, "symbol": symbol})
        });
        vec![
            ("/auth/accounts", accounts.collect()),
            ("/bank/balances", balances.collect()),
            ("/bank/supply", json!(coins([0, 1].map(|denom| tokens.values().map(|amounts| amounts[denom]).sum())))),
            ("/bank/denom_metadata", json!(metadata)),
        ]
    }

    /// Where the defaults of wasmd's example chain are unsafe, or the plan decides.
    fn rules(&self) -> Vec<(&'static str, Value)> {
        let (chain, zero) = (&self.plan.chain, json!("0.000000000000000000"));
        let deposit = |parts: u128| json!([coin(base_units(self.plan.funds.validator_stake) / parts, STAKE_DENOM)]);
        let uploaders = self.operators().filter(|operator| operator.validator.is_some() || operator.signer.is_some());
        let uploaders: Vec<_> =
            uploaders.map(|operator| operator.governance_key.as_ref().unwrap_or(&operator.address)).collect();
        let mut rules = vec![
            ("/mint/minter/inflation", zero.clone()),
            ("/mint/params/inflation_rate_change", zero.clone()),
            ("/mint/params/inflation_max", zero.clone()),
            ("/mint/params/inflation_min", zero),
            ("/slashing/params/signed_blocks_window", json!((2 * TOLERATED_DOWNTIME / chain.block_time.0).to_string())),
            ("/slashing/params/slash_fraction_downtime", json!("0.000100000000000000")),
            ("/staking/params/unbonding_time", json!(chain.unbonding_period)),
            ("/gov/params/voting_period", json!(chain.voting_period)),
            ("/gov/params/expedited_voting_period", json!(format!("{}s", chain.voting_period.0 / 2))),
            ("/gov/params/min_deposit", deposit(1000)),
            ("/gov/params/expedited_min_deposit", deposit(200)),
            ("/protocolpool/params/enabled_distribution_denoms", json!([DENOM, STAKE_DENOM])),
            ("/interchainaccounts/host_genesis_state/params/host_enabled", json!(false)),
            ("/wasm/params/code_upload_access", json!({"permission": "AnyOfAddresses", "addresses": uploaders})),
        ];
        // A vote can replace any contract, so it needs what the quorum needs: two thirds, and the delay.
        if self.plan.format > 1 {
            rules.extend([
                ("/gov/params/quorum", json!(TWO_THIRDS)),
                ("/gov/params/threshold", json!(TWO_THIRDS)),
                ("/gov/params/expedited_threshold", json!("0.750000000000000000")),
                ("/gov/params/expedited_voting_period", json!(self.plan.quorum.delay)),
            ]);
        }
        rules
    }

    /// With the code in the genesis, its hash covers the contracts and the deployer needs no right to upload.
    fn codes(&self, folder: &Path) -> Result<Vec<(&'static str, Value)>> {
        let mut codes = Vec::new();
        for contract in &CONTRACTS {
            let file = folder.join(contract.file);
            let Wasm { bytes, checksum } = Wasm::read(&file)?;
            if checksum != self.plan.checksum(contract.name)? {
                let reason = "its checksum is not the plan's: install the coordinator's release, or pass --contracts";
                return Err(invalid("the contract", file.display(), reason));
            }
            let info = json!({
                "code_hash": Binary::from(checksum),
                "creator": self.deployer()?,
                "instantiate_config": {"permission": "Everybody", "addresses": []},
            });
            let code_id = (codes.len() + 1).to_string();
            codes.push(
                json!({"code_id": code_id, "code_info": info, "code_bytes": Binary::from(bytes), "pinned": false}),
            );
        }
        let sequence = |key: &[u8], next: usize| json!({"id_key": Binary::from(key), "value": next.to_string()});
        let sequences = [sequence(b"\x04lastCodeId", codes.len() + 1), sequence(b"\x04lastContractId", 1)];
        Ok(vec![("/wasm/sequences", json!(sequences)), ("/wasm/codes", codes.into())])
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use std::fs;
    use std::time::SystemTime;

    use nyxd_client::AccountKey;
    use sha2::{Digest, Sha256};

    use super::*;
    use crate::founding::{Draft, Home, Roles};

    /// The genesis and the deployment of a small network, whose plan is edited.
    fn founded(edit: fn(String) -> String) -> [Vec<u8>; 2] {
        found(edit, true).unwrap()
    }

    fn found(edit: fn(String) -> String, has_governance_key: bool) -> Result<[Vec<u8>; 2]> {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        let key = |index| AccountKey::from_mnemonic(&format!("{}about", "abandon ".repeat(11)), index, "n").unwrap();
        for contract in &CONTRACTS {
            fs::write(path(contract.file), format!("\0asm{}", contract.name)).unwrap();
        }
        for (name, byte) in [("config/node_key.json", 1), ("config/priv_validator_key.json", 2)] {
            let file = json!({"priv_key": {"value": Binary::from([byte; 64])}});
            nym_files::write_private(&path(name), file.to_string().as_bytes()).unwrap();
        }
        let mut draft = Draft::new("test", key(0).address().clone());
        (draft.validators, draft.signers, draft.nodes) = (1, 1, 5);
        fs::write(path("plan.toml"), edit(draft.write(folder.path(), SystemTime::UNIX_EPOCH).unwrap())).unwrap();
        let plan = Plan::read(&path("plan.toml")).unwrap();
        let joins = (1..=5).map(|index| {
            let url = (index == 1).then(|| "https://one.example/".parse().unwrap());
            let validator = (index == 2).then(|| ("two.example".to_owned(), Home::new(folder.path())));
            let governance_key = (index == 1 && has_governance_key).then(|| key(6).address().clone());
            Join::new(
                &plan,
                &format!("o{index}"),
                Roles { validator, rpc: url.clone(), signer: url, node: true, governance_key, ..Roles::default() },
                &key(index),
            )
        });
        let founding = Founding::new(plan.clone(), joins.collect::<Result<_>>()?)?;

        let code_ids = CONTRACTS.iter().map(|contract| contract.name).zip(1..).collect();
        let messages = founding.deployment().unwrap().at_once(key(0).address(), &code_ids).unwrap();
        let deployment = messages.into_iter().flat_map(|message| message.value).collect();
        Ok([founding.genesis(folder.path()).unwrap(), deployment])
    }

    /// Operators may run different builds, and later releases check earlier foundings.
    #[test]
    fn format_1_always_gives_the_same_genesis_and_deployment() {
        let edit = |plan: String| {
            let plan = plan.replace("shared_ticketbook_key = true", "").replace("exit_ports =", "#");
            plan.replace("format = 3", "format = 1").replace("\"4days\"", "\"2days\"")
        };
        assert_eq!(
            found(edit, false).unwrap().map(|bytes| hex::encode(&Sha256::digest(bytes)[..16])),
            ["743d48c2a2c86d36b4791a9077632f5c", "858edb5bc2dc5cb3d6d5f7ba33101adf"]
        );
    }

    #[test]
    fn only_an_earlier_format_takes_a_signer_without_a_governance_key() {
        let refusal = found(|plan| plan, false).unwrap_err().to_string();
        assert!(refusal.contains("a signer needs a governance key"), "{refusal}");
        let [genesis, _] = found(|plan| plan.replace("format = 3", "format = 2"), false).unwrap();
        assert_eq!(Founding::from_genesis(&genesis, "a test").unwrap().plan.format, 2);
    }

    #[test]
    fn the_validators_need_two_thirds_and_the_delay() {
        let genesis: Value = serde_json::from_slice(&founded(|plan| plan)[0]).unwrap();
        let rules = ["quorum", "threshold", "voting_period", "expedited_voting_period"]
            .map(|name| genesis["app_state"]["gov"]["params"][name].clone());
        assert_eq!(rules, [TWO_THIRDS, TWO_THIRDS, "345600s", "259200s"]);
    }

    #[test]
    fn other_spellings_of_a_plan_give_the_same_genesis() {
        let respelt = founded(|plan| {
            let plan = plan.replace("\"0.666666666\"", "\"2/3\"").replace("\"3days\"", "\"3 Days\"");
            plan.replace("\"1970-01-01T00:00:00Z\"", "1970-01-01T01:00:00+01:00")
        });
        assert!(respelt == founded(|plan| plan));
    }
}
