//! What a user needs to begin.

use std::fmt;

use nyxlet::app::{AppError, AppOptions, Context};
use nyxlet::error::{ExecResult, SdkError};
use nyxlet::mnemonic::PUBLIC_MNEMONIC;
use nyxlet::modules::bank;
use nyxlet::{Config, Handle, address};
use serde::Serialize;
use serde_json::json;

/// The chain as it is, which in an old home is not what the options say.
#[derive(Serialize)]
pub struct Banner {
    accounts: Vec<Account>,
    /// Only the public one is ever shown.
    mnemonic: Option<&'static str>,
    path: &'static str,
    prefix: &'static str,
    gas_price: &'static str,
    explorer: String,
    faucet: Option<&'static str>,
    chain_id: String,
    home: Option<String>,
    rest: String,
    grpc: String,
    rpc: String,
    websocket: String,
}

#[derive(Serialize)]
struct Account {
    address: String,
    balances: Vec<Balance>,
}

#[derive(Serialize, PartialEq)]
struct Balance {
    amount: String,
    denom: String,
}

impl Banner {
    pub fn new(config: &Config, handle: &Handle) -> Result<Self, AppError> {
        let accounts = |ctx: &Context| handle.accounts().iter().map(|one| Account::read(ctx, &one.address)).collect();
        Ok(Self {
            accounts: handle.chain().app().inspect(accounts)?,
            mnemonic: (config.mnemonic == PUBLIC_MNEMONIC).then_some(PUBLIC_MNEMONIC),
            path: "m/44'/118'/0'/0/i",
            prefix: address::PREFIX,
            gas_price: AppOptions::GAS_PRICE,
            explorer: format!("{}{}", handle.rpc_url(), nym_explorer::PATH),
            faucet: config.faucet.and(Some("/credit")),
            chain_id: handle.chain().genesis().chain_id.clone(),
            home: config.home.as_ref().map(|home| home.display().to_string()),
            rest: handle.rpc_url(),
            grpc: handle.rpc_url(),
            rpc: handle.rpc_url(),
            websocket: handle.websocket_url(),
        })
    }

    /// As JSON, with the secret key of each account in hex.
    pub fn with_keys(&self, handle: &Handle) -> String {
        let mut all = json!(self);
        for (index, account) in handle.accounts().iter().enumerate() {
            all["accounts"][index]["private_key"] = hex::encode(account.secret.as_slice()).into();
        }
        format!("{all:#}\n")
    }

    fn write_accounts(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(first) = self.accounts.first() else {
            return writeln!(out, "The accounts are those of the loaded state; --accounts 10 funds the mnemonic's.");
        };
        let alike = self.accounts.iter().all(|account| account.balances == first.balances);
        let each = if alike { format!(", {} each", first.holdings()) } else { String::new() };
        writeln!(out, "Accounts{each}\n")?;
        for (index, account) in self.accounts.iter().enumerate() {
            let own = if alike { String::new() } else { format!("  {}", account.holdings()) };
            writeln!(out, "({index}) {}{own}", account.address)?;
        }
        if self.home.is_some() && self.accounts.iter().any(|account| account.balances.is_empty()) {
            writeln!(out, "\nOnly a new chain funds accounts. Give the --mnemonic that this one was made")?;
            writeln!(out, "with, choose another --home, or call nyxlet_setBalance.")?;
        }
        Ok(())
    }
}

impl fmt::Display for Banner {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write_accounts(out)?;
        writeln!(out, "\nMnemonic  {}", self.mnemonic.unwrap_or("(yours)"))?;
        if self.mnemonic.is_some() {
            writeln!(out, "          (public: never send anything of value to these accounts)")?;
        }
        writeln!(out, "Path      {}", self.path)?;
        writeln!(out, "Prefix    {}", self.prefix)?;
        writeln!(out, "Gas price {}", self.gas_price)?;
        if let Some(path) = self.faucet {
            writeln!(out, r#"Faucet    POST {path} {{"address":"n1…","denom":"unym"}}"#)?;
        }
        writeln!(out, "Chain id  {}", self.chain_id)?;
        writeln!(out, "Storage   {}", self.home.as_deref().unwrap_or("in memory"))?;
        writeln!(out, "Explorer  {}", self.explorer)?;
        writeln!(out, "Control   nyxlet_warp, nyxlet_snapshot, nyxlet_setBalance, …: see --help")?;
        writeln!(out, "REST      {}", self.rest)?;
        writeln!(out, "gRPC      {}", self.grpc)?;
        writeln!(out, "RPC       {}", self.rpc)?;
        writeln!(out, "Websocket {}", self.websocket)
    }
}

impl Account {
    fn read(ctx: &Context, address: &str) -> ExecResult<Self> {
        let coins = bank::all_balances(ctx, &address::decode(address).map_err(SdkError::unregistered)?)?;
        let balances = coins.into_iter().map(|coin| Balance { amount: coin.amount.to_string(), denom: coin.denom });
        Ok(Self { address: address.to_owned(), balances: balances.collect() })
    }

    fn holdings(&self) -> String {
        let coins: Vec<_> = self.balances.iter().map(|coin| format!("{} {}", coin.amount, coin.denom)).collect();
        if coins.is_empty() { "nothing".to_owned() } else { coins.join(" and ") }
    }
}
