//! A vesting contract beside a mixnet contract, and the short words that scenarios are written in.

use cosmwasm_std::{Addr, Coin, from_json, to_json_string, to_json_vec};
use nym_mixnet_contract::msg::MigrateMsg;
use nym_vesting_contract::msg::{ExecuteMsg, InstantiateMsg, QueryMsg};
use nym_vesting_contract::types::{PledgeCap, VestingSpecification};
use serde::de::DeserializeOwned;

use crate::mixnet::{Mixnet, NodeIdentity, nym, usual_costs};
use crate::{Contract, Engine, Executed, HOUR, Refusal};

/// Both contracts, which know each other.
pub struct Vesting<'e, E> {
    /// The mixnet contract and its chain.
    pub mixnet: Mixnet<'e, E>,
    /// The vesting contract.
    pub contract: Addr,
}

impl<'e, E: Engine> Vesting<'e, E> {
    /// Deploys both, with rewards to pay.
    pub fn deploy(engine: &'e mut E) -> Self {
        let mut vesting = Vesting::deploy_unfunded(engine);
        vesting.mixnet.fund(250_000_000_000_000);
        vesting
    }

    /// Deploys both, without what the mixnet contract is to pay as rewards.
    pub fn deploy_unfunded(engine: &'e mut E) -> Self {
        let mut mixnet = Mixnet::deploy_unfunded(engine, |_| {});
        let contract = Self::another(&mut mixnet);
        let mut vesting = Vesting { mixnet, contract };
        vesting.name_in_mixnet();
        vesting
    }

    /// A vesting contract that the mixnet contract does not know.
    pub fn another(mixnet: &mut Mixnet<'e, E>) -> Addr {
        let code = mixnet.engine.store(Contract::Vesting);
        let message =
            InstantiateMsg { mixnet_contract_address: mixnet.contract.to_string(), mix_denom: "unym".to_owned() };
        let (bytes, admin) = (to_json_vec(&message).expect("messages have a JSON form"), mixnet.admin.clone());
        mixnet.engine.instantiate(&admin, code, &bytes, &[], Some(&admin)).expect("the message is right")
    }

    /// Makes this the mixnet contract's vesting contract.
    pub fn name_in_mixnet(&mut self) {
        let vesting_contract_address = Some(self.contract.to_string());
        let message = MigrateMsg { vesting_contract_address, ..MigrateMsg::default() };
        self.mixnet.migrate(&message).expect("the message is right");
    }

    /// Sends a message.
    ///
    /// # Errors
    /// When it is refused.
    pub fn execute(&mut self, sender: &Addr, message: &ExecuteMsg, funds: &[Coin]) -> Result<Executed, Refusal> {
        let bytes = to_json_vec(message).expect("messages have a JSON form");
        self.mixnet.engine.execute(sender, &self.contract, &bytes, funds)
    }

    /// Sends a message that has to be taken.
    pub fn takes(&mut self, sender: &Addr, message: &ExecuteMsg) -> Executed {
        self.execute(sender, message, &[])
            .unwrap_or_else(|refusal| panic!("{} is refused: {refusal}", to_json_string(message).unwrap_or_default()))
    }

    /// Sends a message that has to be refused with a text that contains `words`.
    pub fn refuses(&mut self, sender: &Addr, message: &ExecuteMsg, funds: &[Coin], words: &str) {
        let text = to_json_string(message).unwrap_or_default();
        match self.execute(sender, message, funds) {
            Ok(_) => panic!("{text} is taken, although: {words}"),
            Err(refusal) => assert!(refusal.contains(words), "{text} is refused with '{refusal}', not '{words}'"),
        }
    }

    /// Makes an account for `name`, who has nothing else: four periods of an hour, of which all may be staked. The first
    /// begins half an hour from now, so that no period ends by itself.
    pub fn create(&mut self, name: &str, amount: u128) -> Addr {
        let start_time = Some(self.mixnet.engine.block_time() + HOUR / 2);
        let specification = VestingSpecification { start_time, period_seconds: Some(HOUR), num_periods: Some(4) };
        self.create_with(name, amount, specification)
    }

    /// The same with another schedule.
    pub fn create_with(&mut self, name: &str, amount: u128, specification: VestingSpecification) -> Addr {
        let owner = self.mixnet.engine.account(name, &[]);
        let message = ExecuteMsg::CreateAccount {
            owner_address: owner.to_string(),
            staking_address: None,
            vesting_spec: Some(specification),
            cap: Some("1".parse::<PledgeCap>().expect("a share")),
        };
        let (admin, coins) = (self.mixnet.admin.clone(), [nym(amount)]);
        self.mixnet.engine.account("admin", &coins);
        self.execute(&admin, &message, &coins).unwrap_or_else(|refusal| panic!("no account for {name}: {refusal}"));
        owner
    }

    /// The message that bonds the first node of `owner`, with the identity `number`.
    #[must_use]
    pub fn bond_message(&self, owner: &Addr, number: u8, pledge: u128) -> ExecuteMsg {
        let (identity, amount, cost_params) = (NodeIdentity::number(number), nym(pledge), usual_costs());
        let owner_signature = identity.sign_bond(0, owner, &amount, &identity.node(), &cost_params);
        ExecuteMsg::BondNymNode { node: identity.node(), cost_params, owner_signature, amount }
    }

    /// Asks a question.
    pub fn ask<T: DeserializeOwned>(&mut self, question: &QueryMsg) -> T {
        let answer = self.ask_json(&to_json_string(question).expect("questions have a JSON form"));
        from_json(&answer).unwrap_or_else(|error| panic!("{question:?} is answered with '{answer}': {error}"))
    }

    /// Asks a question and returns the JSON of the answer.
    pub fn ask_json(&mut self, question: &str) -> String {
        let answer = self.mixnet.engine.query(&self.contract, question.as_bytes());
        let answer = answer.unwrap_or_else(|refusal| panic!("{question} is refused: {refusal}"));
        String::from_utf8(answer).expect("answers are text")
    }

    /// What of an account is spendable, locked, staked, and withdrawn.
    pub fn standing(&mut self, owner: &Addr) -> [u128; 4] {
        let vesting_account_address = owner.to_string();
        let block_time = None;
        let spendable =
            QueryMsg::SpendableCoins { vesting_account_address: vesting_account_address.clone(), block_time };
        let locked = QueryMsg::LockedCoins { vesting_account_address: vesting_account_address.clone(), block_time };
        let staked = QueryMsg::GetStakedCoins { vesting_account_address: vesting_account_address.clone() };
        let withdrawn = QueryMsg::GetWithdrawnCoins { vesting_account_address };
        [spendable, locked, staked, withdrawn].map(|question| self.ask::<Coin>(&question).amount.u128())
    }
}
