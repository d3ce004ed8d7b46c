//! The API of earlier releases, as wrappers around [`Contract`].
//!
//! The clients cannot be type aliases: `deposit`, `vote` and `execute` have other signatures on [`Contract`].
#![allow(deprecated, reason = "this module defines the deprecated items")]

use std::ops::Deref;

use cosmwasm_std::Coin;
use cw3::VoteInfo;
use nym_ecash_contract::types::{Deposit, DepositId};
use serde::Serialize;

use crate::contract::Sent;
use crate::dkg::Dkg;
use crate::ecash::Ecash;
use crate::group::Group;
use crate::mixnet::{Bonding, Mixnet};
use crate::multisig::Multisig;
use crate::{AccountId, AccountKey, ClientError, Contract, QueryClient, SigningClient, execute_contract};

/// The former name of [`AccountKey`].
#[deprecated(note = "use `AccountKey`")]
pub type Signer = AccountKey;

impl SigningClient {
    /// Executes a contract several times in one transaction.
    ///
    /// # Errors
    /// As [`SigningClient::execute_messages`].
    #[deprecated(note = "use `Contract::execute_many` or `Ledger::execute`")]
    pub async fn execute_many<M: Serialize>(
        &self,
        contract: &AccountId,
        executions: &[(M, Vec<Coin>)],
        memo: &str,
    ) -> Sent {
        let mut messages = Vec::with_capacity(executions.len());
        for (message, funds) in executions {
            messages.push(execute_contract(self.address(), contract, message, funds)?);
        }
        self.execute_messages(messages, memo).await
    }
}

impl Bonding {
    /// The payload that the node signs, in base58.
    ///
    /// # Errors
    /// As [`Bonding::unsigned`].
    #[deprecated(note = "use `unsigned` and `UnsignedBonding::to_base58`")]
    pub fn payload(&self, owner: &AccountId, nonce: u32, identity: &str, denom: &str) -> Result<String, ClientError> {
        self.unsigned(owner, nonce, identity, denom)?.to_base58()
    }
}

macro_rules! clients {
    ($queries:ident, $transactions:ident, $contract:ident, $note:literal) => {
        /// Queries one contract. Dereferences to its replacement.
        #[deprecated(note = $note)]
        #[derive(Clone, Debug)]
        pub struct $queries($contract);

        impl $queries {
            /// A client of the contract at this address.
            pub fn new(client: QueryClient, contract: AccountId) -> Self {
                Self(Contract::new(client, contract))
            }
        }

        impl Deref for $queries {
            type Target = $contract;

            fn deref(&self) -> &Self::Target {
                &self.0
            }
        }

        /// Sends transactions to one contract. Dereferences to its replacement.
        #[deprecated(note = $note)]
        #[derive(Clone, Debug)]
        pub struct $transactions {
            contract: $contract<SigningClient>,
            queries: $queries,
        }

        impl $transactions {
            /// A client of the contract at this address.
            pub fn new(client: SigningClient, contract: AccountId) -> Self {
                let queries = $queries::new(client.queries().clone(), contract.clone());
                Self { contract: Contract::new(client, contract), queries }
            }

            /// The query client of the same contract.
            pub fn queries(&self) -> &$queries {
                &self.queries
            }
        }

        impl Deref for $transactions {
            type Target = $contract<SigningClient>;

            fn deref(&self) -> &Self::Target {
                &self.contract
            }
        }
    };
}

clients!(DkgQueries, DkgTransactions, Dkg, "use `Dkg`");
clients!(EcashQueries, EcashTransactions, Ecash, "use `Ecash`");
clients!(GroupQueries, GroupTransactions, Group, "use `Group`");
clients!(MixnetQueries, MixnetTransactions, Mixnet, "use `Mixnet`");
clients!(MultisigQueries, MultisigTransactions, Multisig, "use `Multisig`");

// On `Contract` itself, because functions that used to return one of the clients above now return a `Contract`.
impl<M, L> Contract<M, L> {
    /// The contract's address.
    #[deprecated(note = "use `address`")]
    pub fn contract(&self) -> &AccountId {
        self.address()
    }

    /// The chain client.
    #[deprecated(note = "use `ledger`")]
    pub fn client(&self) -> &L {
        self.ledger()
    }

    /// The contract itself.
    #[deprecated(note = "call the query methods directly")]
    pub fn queries(&self) -> &Self {
        self
    }
}

impl EcashQueries {
    /// As [`Ecash::deposit_of`].
    pub async fn deposit(&self, deposit_id: DepositId) -> Result<Option<Deposit>, ClientError> {
        self.0.deposit_of(deposit_id).await
    }
}

impl MultisigQueries {
    /// As [`Multisig::vote_of`].
    pub async fn vote(&self, proposal_id: u64, voter: &AccountId) -> Result<Option<VoteInfo>, ClientError> {
        self.0.vote_of(proposal_id, voter).await
    }
}

impl DkgTransactions {
    /// As [`Contract::execute`], without funds.
    pub async fn execute(&self, message: &nym_dkg_contract::msg::ExecuteMsg, memo: &str) -> Sent {
        self.contract.execute(message, vec![], memo).await
    }

    /// As [`Contract::execute_many`], without funds.
    pub async fn execute_many(&self, messages: Vec<nym_dkg_contract::msg::ExecuteMsg>, memo: &str) -> Sent {
        let messages: Vec<_> = messages.into_iter().map(|message| (message, vec![])).collect();
        self.contract.execute_many(&messages, memo).await
    }
}

impl GroupTransactions {
    /// As [`Contract::execute`], without funds.
    pub async fn execute(&self, message: &nym_group_contract::msg::ExecuteMsg, memo: &str) -> Sent {
        self.contract.execute(message, vec![], memo).await
    }
}

impl MultisigTransactions {
    /// As [`Contract::execute`], without funds.
    pub async fn execute(&self, message: &nym_multisig_contract::msg::ExecuteMsg, memo: &str) -> Sent {
        self.contract.execute(message, vec![], memo).await
    }
}
