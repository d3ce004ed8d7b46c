//! Accounts as the auth module keeps them.

use cosmrs::AccountId;
use cosmrs::crypto::PublicKey;
use cosmrs::proto::cosmos::auth::v1beta1::{BaseAccount, ModuleAccount, QueryAccountRequest, QueryAccountResponse};
use cosmrs::proto::traits::{Message, Name};

use crate::{Any, ClientError, QueryClient};

const ACCOUNT: &str = "/cosmos.auth.v1beta1.Query/Account";

/// An account: its number and the sequence of its next transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Account {
    /// The account's address.
    pub address: AccountId,
    /// Its number on this chain, part of what its transactions sign.
    pub number: u64,
    /// How many transactions it has sent.
    pub sequence: u64,
    /// Its key, known to the chain since its first transaction. `None` also for a multisig account.
    pub public_key: Option<PublicKey>,
}

impl QueryClient {
    /// The account, or `None` where nothing ever touched the address.
    ///
    /// # Errors
    /// When the node does not answer, or answers with a kind of account that has no sequence.
    pub async fn account(&self, address: &AccountId) -> Result<Option<Account>, ClientError> {
        Ok(self.read_account(address).await?.map(|(account, _)| account))
    }

    /// The account, which must exist.
    ///
    /// # Errors
    /// [`ClientError::NoAccount`] where it does not, and as [`QueryClient::account`].
    pub async fn existing_account(&self, address: &AccountId) -> Result<Account, ClientError> {
        Ok(self.account_and_height(address).await?.0)
    }

    /// An existing account, and the block after which it was in that state.
    pub(super) async fn account_and_height(&self, address: &AccountId) -> Result<(Account, u64), ClientError> {
        match self.read_account(address).await? {
            Some(found) => Ok(found),
            None => {
                Err(ClientError::NoAccount { address: address.clone(), chain_id: self.chain_id().await?.to_string() })
            }
        }
    }

    /// The account's key, of any kind, if the chain knows it.
    pub(super) async fn account_key(&self, address: &AccountId) -> Result<Option<Any>, ClientError> {
        Ok(self.base_account(address).await?.and_then(|(base, _)| base.pub_key))
    }

    async fn read_account(&self, address: &AccountId) -> Result<Option<(Account, u64)>, ClientError> {
        Ok(self.base_account(address).await?.map(|(base, height)| {
            let public_key = base.pub_key.and_then(|key| PublicKey::try_from(key).ok());
            let (number, sequence) = (base.account_number, base.sequence);
            (Account { address: address.clone(), number, sequence, public_key }, height)
        }))
    }

    async fn base_account(&self, address: &AccountId) -> Result<Option<(BaseAccount, u64)>, ClientError> {
        let request = QueryAccountRequest { address: address.to_string() };
        let (answer, height) = match self.service_and_height::<QueryAccountResponse>(ACCOUNT, &request).await {
            Err(ClientError::Chain(failure)) if failure.is_not_found() => return Ok(None),
            other => other?,
        };
        let any = answer.account.ok_or_else(|| ClientError::answer(ACCOUNT, "no account in it"))?;
        let base = if any.type_url == BaseAccount::type_url() {
            BaseAccount::decode(any.value.as_slice()).map_err(|reason| ClientError::answer(ACCOUNT, reason))?
        } else if any.type_url == ModuleAccount::type_url() {
            let module =
                ModuleAccount::decode(any.value.as_slice()).map_err(|reason| ClientError::answer(ACCOUNT, reason))?;
            module.base_account.ok_or_else(|| ClientError::answer(ACCOUNT, "a module account without its base"))?
        } else {
            return Err(ClientError::answer(ACCOUNT, format!("unknown kind of account {}", any.type_url)));
        };
        Ok(Some((base, height)))
    }
}
