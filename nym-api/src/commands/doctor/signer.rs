//! Whether a signer is what the chain says, and whether its quorum can issue.

use std::sync::Arc;

use anyhow::anyhow;
use nym_api::config::Options;
use nym_api::dkg::{Reader, doctor};
use nym_api::identity;
use nym_api_requests::KeyGeneration;
use nym_api_requests::client::http_client;
use nym_api_requests::quorum::Signer;
use nym_governance::Departure;
use nym_net::Route;
use nym_program::Verdict;
use nym_server::doctor::{self as report, Checks};
use nym_server::health::{Fact, observe};
use nyxd_client::QuorumContracts;
use nyxd_client::dkg::Dkg;
use url::Url;

use super::{Api, ROUTE, TIMEOUT};

impl Api {
    pub(super) async fn keys_in_service(&self) -> anyhow::Result<Option<&KeyGeneration>> {
        let dkg = self.dkg()?;
        Ok(self.keys_in_service.get_or_try_init(|| KeyGeneration::in_service(&dkg)).await?.as_ref())
    }

    /// This signer among those of a key.
    pub(super) fn among<'a>(&self, keys: &'a KeyGeneration) -> Option<&'a Signer> {
        let account = &self.member.as_ref()?.account;
        keys.signers.iter().find(|signer| signer.owner == account.as_ref())
    }

    fn dkg(&self) -> anyhow::Result<Dkg> {
        Ok(Dkg::new(self.chain.clone(), self.member()?.dkg_contract.clone()))
    }

    fn reader(&self) -> anyhow::Result<Reader> {
        Ok(Reader::new(Arc::new(self.chain.clone()), self.member()?.dkg_contract.clone(), false))
    }
}

pub(super) async fn check_contracts(api: &Api, checks: &mut Checks) -> anyhow::Result<()> {
    api.dkg()?.state().await.map_err(|error| anyhow!("{error}; check the address of the DKG contract"))?;
    checks.good("contracts", "the DKG contract answers");
    Ok(())
}

pub(super) async fn check_identity(api: &Api, checks: &mut Checks) -> anyhow::Result<()> {
    let member = api.member()?;
    checks.add(identity::check(&api.chain, &member.dkg_contract, &member.account, &api.identity.verifying_key()).await);
    Ok(())
}

pub(super) async fn check_membership(api: &Api, checks: &mut Checks) -> anyhow::Result<()> {
    let account = &api.member()?.account;
    let mut reader = api.reader()?;
    let multisig = reader.multisig().await?;
    let group = reader.group().await?;
    let mut membership = doctor::check_membership(&group, multisig.address(), account).await;
    if group.member(account).await?.unwrap_or(0) == 0
        && let Some(departure) = Departure::read(&api.dkg()?, account).await?
    {
        let left = departure.check(account);
        if departure.until.is_some() {
            checks.add(left);
            return Ok(());
        }
        membership.detail = format!("{}. If it is to return: {}", left.detail, membership.detail);
    }
    checks.add(membership);
    checks.extend(doctor::check_governance_key(&multisig, account).await);
    Ok(())
}

pub(super) async fn check_voting(api: &Api, checks: &mut Checks) -> anyhow::Result<()> {
    let mut reader = api.reader()?;
    checks.add(doctor::check_voting(&reader.multisig().await?, &reader.group().await?, reader.dkg()).await);
    Ok(())
}

/// Others use the address on the chain. Before the first key generation there is only that of the settings.
pub(super) async fn check_address(api: &Api, checks: &mut Checks) -> anyhow::Result<()> {
    let configured = &api.config.ecash_signer.announce_address;
    let dealer = api.dkg()?.dealer(&api.member()?.account).await?.details;
    let registered = dealer.and_then(|dealer| dealer.announce_address.parse::<Url>().ok());
    let in_service = api.keys_in_service().await.ok().flatten().and_then(|keys| api.among(keys));
    let address = registered.or(in_service.map(|signer| signer.api.clone())).or(configured.clone());
    if let (Some(published), Some(configured)) = (&address, configured)
        && published != configured
    {
        let advice = "set it to the address at which this signer answers, and restart";
        let detail = format!("the chain has {published}, but ecash_signer.announce_address is {configured}: {advice}");
        checks.doubtful("settings", detail);
    }
    let mut check = doctor::check_address(
        &http_client(TIMEOUT, &Route::direct())?,
        address.as_ref(),
        &api.identity.verifying_key(),
    )
    .await;
    // The identity key has answered there, but a copy of the signer has that key too.
    if let Some(address) = address.filter(|_| check.result != Verdict::Bad) {
        let answer = observe::ask(&format!("{}/{ROUTE}", address.as_str().trim_end_matches('/'))).await;
        let process = Fact::Address { address: address.to_string(), process: api.process.id(), answer }.judge();
        if check.result == Verdict::Good || process.result != Verdict::Good {
            check = process;
        }
    }
    checks.add(check);
    Ok(())
}

pub(super) async fn check_ceremony(api: &Api, checks: &mut Checks) -> anyhow::Result<()> {
    checks.add(doctor::check_ceremony(&api.config, &api.dkg()?, &api.member()?.account).await?);
    Ok(())
}

pub(super) async fn check_signers(api: &Api, checks: &mut Checks) -> anyhow::Result<()> {
    let Some(keys) = api.keys_in_service().await? else {
        checks
            .doubtful("signers", "no key is in service yet, so no ticketbook can be issued: see `nym-api dkg status`");
        return Ok(());
    };
    let http = http_client(TIMEOUT, &Route::direct())?;
    checks.add(report::check_signers(&keys.readiness(&http).await, keys.threshold));
    Ok(())
}

/// What a quorum with upstream's signers or contracts lacks.
pub(super) async fn check_kind(api: &Api, checks: &mut Checks) -> anyhow::Result<()> {
    checks.extend(api.kind.check(&QuorumContracts::of(&api.network, api.chain.clone())?).await);
    Ok(())
}

/// Whether the operator has named upstream's rewarder and credential proxy.
pub(super) async fn check_priority(api: &Api, checks: &mut Checks) {
    let addresses = &api.options.priority.addresses;
    if !addresses.is_empty() {
        return checks.good("priority", format!("{addresses:?} have limits of their own"));
    }
    let detail = format!(
        "strangers can make upstream's audit fail, and its credential proxy cannot use old deposits: list the addresses of \
         its rewarder and proxy as priority.addresses in {}",
        Options::file(&api.config).display()
    );
    checks.doubtful("priority", detail);
}
