//! `network` and `info`, and the options that choose a network.

use std::path::{Path, PathBuf};

use clap::Subcommand;
use nym_files::write_private;
use nym_network::{KnownNetwork, Network, NetworkChoice};
use nym_program::Exit;
use nyxd_client::redacted;
use serde_json::json;

use super::Context;
use super::control::Request;
use crate::{Account, Error, Home, Result, Settings, access};

/// In the daemon's folder: its copy of the env file.
const COPY: &str = "network.env";

/// An env file, or the name of a built-in network.
pub(crate) type Named = (Option<PathBuf>, Option<String>);

#[derive(Subcommand)]
pub enum Command {
    /// Show the network and its endpoints
    Get,
    /// Change the network (disconnect first)
    Set {
        /// mainnet, sandbox, or the path of an env file
        name: PathBuf,
    },
}

impl Command {
    pub fn named(&self) -> Option<Named> {
        let Self::Set { name } = self else { return None };
        let known = name.to_str().filter(|name| name.parse::<KnownNetwork>().is_ok());
        Some(known.map_or_else(|| (Some(name.clone()), None), |known| (None, Some(known.to_owned()))))
    }
}

/// An env file as the daemon takes it.
pub(crate) fn env_text(file: &Path) -> Result<String> {
    Ok(Network::read_env_file(file)?.to_env_text())
}

/// Makes the named network the folder's, if it is another one.
pub(super) async fn choose(context: &mut Context, (env_file, network): Named) -> Result<()> {
    let named = (env_file.map(std::path::absolute).transpose()?, network);
    let is_same = match (&context.daemon, &context.given.env_text) {
        (Some(_), Some(text)) => context.network().is_ok_and(|current| current.to_env_text() == *text),
        _ => named == (context.settings.env_file.clone(), context.settings.network.clone()),
    };
    if is_same || named == (None, None) {
        return Ok(());
    }
    context.require_root()?;
    if context.ask(Request::Status).await?.is_some() {
        return Err(Error::InUse(context.home.path("")));
    }
    if context.daemon.is_some() {
        context.settings = adopt(&context.home, context.given.env_text.as_deref(), named.1).await?;
        return Ok(());
    }
    (context.settings.env_file, context.settings.network) = named;
    context.network()?;
    context.home.replace(&context.settings).await
}

/// Stores the network of a daemon, which has only one folder for all of them.
pub(crate) async fn adopt(home: &Home, env_text: Option<&str>, name: Option<String>) -> Result<Settings> {
    let new = match (env_text, &name) {
        (Some(text), None) => Network::from_env_text(text)?,
        (None, _) => NetworkChoice { network: name.clone(), ..Default::default() }.resolve(&Default::default())?,
        (Some(_), Some(_)) => {
            return Err(Error::because(Exit::Usage, "give an env file or a network's name, not both"));
        }
    };
    access::fronts(&new)?;
    let mut settings = home.settings()?;
    let quorum =
        |network: &Network| (network.chain_id.clone(), network.details.contracts.ecash_contract_address.clone());
    if let Ok(old) = super::context::network(home, &settings)
        && quorum(&old) != quorum(&new)
    {
        if !Account::is_worthless(home).await? {
            let name = old.details.network_name;
            let advice = "use them up, or give them up with `nym-vpnc account forget --yes`";
            return Err(Error::because(Exit::Other, format_args!("tickets of the network {name} remain: {advice}")));
        }
        // It was agreed to for other money.
        settings.auto_buy = false;
    }
    if let Some(text) = env_text.map(str::to_owned) {
        home.with(move |home| write_private(&home.path(COPY), text.as_bytes())).await?;
    }
    (settings.env_file, settings.network) = (env_text.map(|_| home.path(COPY)), name);
    home.replace(&settings).await?;
    Ok(settings)
}

pub(super) fn show(context: &Context) -> Result<()> {
    let network = context.network()?;
    let (details, fronts) = (&network.details, access::fronts(&network)?);
    let chain: Vec<_> = details.endpoints.iter().map(|endpoint| redacted(&endpoint.nyxd_url)).collect();
    let apis: std::collections::BTreeSet<_> = details.nym_apis().map(redacted).collect();
    let mut text = details.network_name.clone();
    text.extend(chain.iter().map(|url| format!("\nchain    {url}")));
    text.extend(apis.iter().map(|url| format!("\nnym-api  {url}")));
    text.extend(fronts.iter().map(|(host, fronts)| format!("\nfronts   {host}: {}", fronts.join(", "))));
    context
        .output
        .print(text, &json!({"name": details.network_name, "chain": chain, "nym_apis": apis, "fronts": fronts}));
    Ok(())
}

pub(super) fn info(context: &Context) -> Result<()> {
    let (program, mode) = match &context.daemon {
        Some(daemon) => ("nym-vpnd", if daemon.has_device { "tun" } else { "proxy" }),
        None => ("nym-vpnc", "proxy"),
    };
    let (version, commit) = (env!("CARGO_PKG_VERSION"), nym_program::COMMIT);
    let platform = format!("{}-{}", std::env::consts::ARCH, std::env::consts::OS);
    let (network, folder) = (context.network().ok().map(|network| network.details.network_name), context.home.path(""));
    let text = format!(
        "{program} {version} ({commit}) on {platform}\nmode     {mode}\nnetwork  {}\nfolder   {}",
        network.as_deref().unwrap_or("none"),
        folder.display()
    );
    let object = json!({
        "program": program, "version": version, "commit": commit, "platform": platform, "mode": mode, "network": network,
        "folder": folder.to_string_lossy(),
    });
    context.output.print(text, &object);
    Ok(())
}
