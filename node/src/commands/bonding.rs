//! The command that bonds this node. The node signs the bonding here, and the owner sends it from another machine, so neither
//! key has to move.

use std::net::IpAddr;
use std::time::Duration;

use anyhow::{Context, ensure};
use clap::Args;
use clap::error::ErrorKind;
use ed25519_dalek::Signer;
use nym_files::{Notation, base_units, quote, shell_word, split_amount};
use nym_network::{ChainDetails, Network};
use nym_program::{Format, quoted};
use nyxd_client::mixnet::{Bonding, Mixnet};
use nyxd_client::{AccountId, Config, QueryClient, parse_address};
use serde_json::{Value, json};

use super::Instance;
use super::identity::identity;
use super::network::NetworkArguments;
use super::payment::Accounts;
use super::settings::{Settings, USUAL_HTTP_PORT};

/// For the chain to tell the owner's nonce.
const NONCE_TIMEOUT: Duration = Duration::from_secs(5);
/// In whole tokens: the usual minimum pledge, and the operating cost that `nym-cli` has by default.
const PLEDGE: u32 = 100;
const OPERATING_COST: u32 = 40;

/// The columns of a table for `nym-cli mixnet operators nymnode bond-multi`.
const TABLE_HEADER: &str =
    "owner,host,http-api-port,identity-key,amount,profit-margin-percent,interval-operating-cost,signature";

/// What IPv6 alone means for a node.
pub(super) const NEEDS_IPV4: &str =
    "most nodes cannot reach a node that has only IPv6, so it fails most tests and earns little or nothing";

/// What the node signs.
#[derive(Debug, Args)]
pub(super) struct Terms {
    /// Address of the account that will bond this node; prints the signed bonding command for it
    #[arg(long, value_name = "ADDRESS")]
    owner: Option<String>,
    /// Amount to pledge [default: 100nym]
    #[arg(long, requires = "owner")]
    amount: Option<String>,
    /// Percentage of the rewards that the operator keeps after the operating cost
    #[arg(long, requires = "owner", default_value_t = 20, value_name = "PERCENT", value_parser = nym_files::percentage)]
    profit_margin_percent: u64,
    /// Operating cost per interval, paid to the operator before rewards are shared [default: 40nym]
    #[arg(long, requires = "owner", value_name = "AMOUNT")]
    interval_operating_cost: Option<String>,
    /// Port at which others reach the HTTP API, if a reverse proxy or NAT changes it [default: the one it listens on]
    #[arg(long, alias = "custom-http-port", requires = "owner", value_name = "PORT", value_parser = clap::value_parser!(u16).range(1..))]
    http_api_port: Option<u16>,
}

/// [`Terms`] that fit the network.
pub(super) struct Offer {
    owner: AccountId,
    pledge: u128,
    profit_margin_percent: u64,
    operating_cost: u128,
    http_port: Option<u16>,
    denom: String,
    /// The same as options of `nym-cli`.
    options: String,
}

pub(super) async fn show(
    instance: &Instance,
    terms: &Terms,
    choice: &NetworkArguments,
    output: Format,
) -> anyhow::Result<()> {
    let (settings, network) = instance.settings_on(choice)?;
    let (text, json) = instructions(&settings, terms.offer(network.as_ref()).as_ref(), choice).await?;
    // Upstream's installer reads these two lines.
    let (key, host) =
        (bs58::encode(identity(&settings.files)?.verifying_key()), settings.bonded_host().unwrap_or_default());
    let labelled = format!("Identity Key: {}\nHost: {}", key.into_string(), shell_word(&host));
    output.print(format!("{labelled}\n{text}{}", Accounts::of(&settings, None)?.advice()), &json);
    Ok(())
}

/// The published members; wallets read them.
pub(super) fn bonding_json(settings: &Settings) -> anyhow::Result<Value> {
    let identity = identity(&settings.files)?.verifying_key();
    Ok(json!({ "host": settings.bonded_host(), "identity_key": identity.as_bytes() }))
}

/// How to bond the node, as text and as JSON. Without an offer, how to get the command.
pub(super) async fn instructions(
    settings: &Settings,
    offer: Option<&Offer>,
    network: &NetworkArguments,
) -> anyhow::Result<(String, Value)> {
    let (key, mut json) = (identity(&settings.files)?, bonding_json(settings)?);
    let name = bs58::encode(key.verifying_key()).into_string();
    let host = settings.bonded_host().context("the node has no address: set host.public_ips")?;
    if settings.host.public_ips.iter().all(|ip| ip.is_ipv6() && !ip.is_loopback())
        && !settings.host.public_ips.is_empty()
    {
        tracing::warn!("{NEEDS_IPV4}: get an IPv4 address before you bond it");
    }
    let introduction = format!("its identity is {name}, and its host {}", shell_word(&host));
    let Some(offer) = offer else {
        let text = format!(
            "{introduction}\nthis prints the command with which its owner bonds it from another computer:\n\n  nym-node \
             {}bonding-information --folder {} --owner ADDRESS --amount {PLEDGE}nym\n",
            network.as_options(|file| std::path::absolute(file).ok()),
            quoted(nym_files::folder_of(settings.files.folder())),
        );
        return Ok((text, json));
    };
    let Offer { owner, options, .. } = offer;
    let port = Some(offer.http_port.unwrap_or_else(|| http_port(settings)))
        .filter(|port| ![USUAL_HTTP_PORT, 0].contains(port));
    let nonce = tokio::time::timeout(NONCE_TIMEOUT, nonce(settings, owner)).await.ok().flatten();
    let bonding = Bonding {
        host: host.clone(),
        custom_http_port: port,
        profit_margin_percent: offer.profit_margin_percent,
        interval_operating_cost: offer.operating_cost,
        pledge: offer.pledge,
    };
    let payload = bonding.unsigned(owner, nonce.unwrap_or(0), &name, &offer.denom)?.to_bytes()?;
    let signature = bs58::encode(key.sign(&payload).to_bytes()).into_string();
    let port = port.map(|port| format!(" --http-api-port {port}")).unwrap_or_default();
    let arguments = format!(
        "mixnet operators nymnode bond --host {}{port} --identity-key {name} {options} --signature {signature}",
        shell_word(&host)
    );
    let caveat = match nonce {
        Some(_) => "",
        None => "\nthe chain does not answer yet, so the signature assumes that this account has never bonded a node",
    };
    let text = format!(
        "{introduction}\nto bond it, run this on the computer that has the owner's key:\n\n  nym-cli \
         {}{arguments} --from {owner}\n{caveat}",
        network.as_options(|file| file.file_name().map(Into::into)),
    );
    json["bond_arguments"] = arguments.into();
    json["bond_table"] = format!(
        "{TABLE_HEADER}\n{owner},{host},{},{name},{}{denom},{},{}{denom},{signature}",
        bonding.custom_http_port.map(|port| port.to_string()).unwrap_or_default(),
        offer.pledge,
        offer.profit_margin_percent,
        offer.operating_cost,
        denom = offer.denom,
    )
    .into();
    Ok((text, json))
}

/// The port on which the HTTP API listens. If that is on loopback, only the operator knows the port of the proxy.
fn http_port(settings: &Settings) -> u16 {
    let address = settings.http.bind_address;
    if address.ip().is_loopback() && !settings.host.public_ips.iter().any(IpAddr::is_loopback) {
        tracing::warn!(
            "only this machine can reach the HTTP API at {address}, so the bond expects a reverse proxy on port {}: \
             for another port, sign again with --http-api-port",
            address.port()
        );
    }
    address.port()
}

/// How often the owner has bonded. A wrong one costs nothing: `nym-cli` checks the signature before it sends.
async fn nonce(settings: &Settings, owner: &AccountId) -> Option<u32> {
    let (contract, urls) = (settings.mixnet.mixnet_contract_address.as_ref()?, &settings.mixnet.nyxd_urls);
    let chain = QueryClient::connect_with_fallbacks(Config::new(urls.first()?.clone()), urls.clone()).ok()?;
    Mixnet::new(chain, contract.parse().ok()?).signing_nonce(owner).await.ok()
}

impl Terms {
    /// `None` without an owner. An invalid value ends the program as a usage error.
    pub(super) fn offer(&self, network: Option<&Network>) -> Option<Offer> {
        let chain = network.map_or_else(ChainDetails::nyx, |network| network.details.chain_details.clone());
        let invalid = |error| clap::Error::raw(ErrorKind::InvalidValue, format!("{error:#}\n"));
        Some(self.on(&chain, self.owner.as_ref()?).unwrap_or_else(|error| invalid(error).exit()))
    }

    fn on(&self, chain: &ChainDetails, owner: &str) -> anyhow::Result<Offer> {
        let amount = |option: &str, given: Option<&str>, tokens: u32| {
            let text =
                given.map_or_else(|| format!("{tokens}{}", chain.mix_denom.display), |text| text.replace(' ', ""));
            let units = in_base_units(&text, chain).with_context(|| format!("invalid {option} {}", quote(&text)))?;
            // The printed command shows what a bare number means.
            let text =
                if text.contains(char::is_alphabetic) { text } else { format!("{units}{}", chain.mix_denom.base) };
            anyhow::Ok((units, format!("{option} {text}")))
        };
        let (pledge, amount_option) = amount("--amount", self.amount.as_deref(), PLEDGE)?;
        let (operating_cost, cost_option) =
            amount("--interval-operating-cost", self.interval_operating_cost.as_deref(), OPERATING_COST)?;
        let profit_margin_percent = self.profit_margin_percent;
        Ok(Offer {
            owner: parse_address(owner.trim(), &chain.bech32_account_prefix).context("invalid --owner")?,
            pledge,
            profit_margin_percent,
            operating_cost,
            http_port: self.http_api_port,
            denom: chain.mix_denom.base.clone(),
            options: format!("{amount_option} --profit-margin-percent {profit_margin_percent} {cost_option}"),
        })
    }
}

fn in_base_units(text: &str, chain: &ChainDetails) -> anyhow::Result<u128> {
    let (number, unit) = split_amount(text)?;
    let (base, display) = (&chain.mix_denom.base, &chain.mix_denom.display);
    let (denom, exponent) = chain.unit(unit.unwrap_or(base.as_str()));
    ensure!(denom == base.as_str(), "give it in {display} or {base}");
    let units = base_units(number, exponent, Notation::Plain)?;
    let is_below_one_token = units.checked_ilog10().is_some_and(|digits| digits < chain.mix_denom.display_exponent);
    ensure!(
        unit.is_some() || !is_below_one_token,
        "without a unit it is less than 1 {display}: give it in {display} or {base}"
    );
    Ok(units)
}
