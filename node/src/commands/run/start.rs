//! Carries out the plan of `run`: it checks the settings, then writes the folder, then serves.

use std::fs::create_dir_all;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::pin::pin;

use anyhow::{Context, bail, ensure};
use nym_exits::VPN_DEVICE;
use nym_files::{FileLock, Secret, folder_of};
use nym_network::Network;
use nym_node::{Config, Node, NodeKeys, Tickets};
use nym_program::{Format, end_of_stdin, notify_systemd, stop_signal};
use nyxd_client::SigningClient;
use serde_json::json;

use super::plan::{Action, Plan};
use super::{NO_TERMS, NO_TICKETS, lock};
use crate::commands::addresses::{self, Detector};
use crate::commands::arguments::Arguments;
use crate::commands::bonding::{Offer, Terms, bonding_json, instructions};
use crate::commands::endpoints::Endpoints;
use crate::commands::exits::{choose_device, has_device, limit_sockets, ping_obstacle};
use crate::commands::identity::identity;
use crate::commands::naming::Naming;
use crate::commands::network::{NetworkArguments, directory_contract};
use crate::commands::payment::{Accounts, signer_without_tickets, ticket_network, tickets};
use crate::commands::settings::{Settings, description};
use crate::commands::{Missing, start_checks};

/// A start whose settings are checked.
pub(super) struct Start {
    plan: Plan,
    data: PathBuf,
    file: PathBuf,
    network: Option<Network>,
    /// What the file has.
    stored: Settings,
    /// The same with the arguments, but without the detected addresses and the env file's endpoints.
    to_store: Settings,
    /// What the node runs with.
    settings: Settings,
    naming: Naming,
    has_changes: bool,
    endpoints: Endpoints,
    stores_endpoints: bool,
    detector: Option<Detector>,
    /// The mnemonic of the arguments, which is stored.
    mnemonic: Option<Secret>,
    /// That of systemd, which is not.
    credential: Option<Secret>,
    offer: Option<Offer>,
    /// `None` unless the node serves.
    service: Option<Config>,
}

/// What the folder has after it was written.
pub(super) struct Opened {
    keys: NodeKeys,
    tickets: Option<Tickets>,
    signer: Option<SigningClient>,
    accounts: Accounts,
    lock: FileLock,
}

impl Start {
    /// Applies the arguments, and refuses settings that cannot work. It writes nothing.
    pub(super) fn check(
        plan: Plan,
        data: PathBuf,
        file: PathBuf,
        stored: Settings,
        arguments: Arguments,
        terms: &Terms,
        choice: &NetworkArguments,
    ) -> anyhow::Result<Self> {
        let (mnemonic, naming) = (arguments.mnemonic.clone(), arguments.naming.clone());
        let credential = Secret::credential("mnemonic")?.filter(|_| mnemonic.is_none());
        let access_token = Secret::credential("access-token")?.filter(|_| arguments.http_access_token.is_none());
        let named_endpoints = arguments.endpoints();
        let mut settings = stored.clone();
        arguments.apply(&mut settings)?;
        let mut has_changes = settings != stored;
        let network = choice.of(&settings)?;
        if plan.action == Action::Create {
            start_checks::check_new_settings(settings.clone(), network.as_ref(), &file, !plan.serves)?;
        }
        let offer = terms.offer(network.as_ref());
        for mistake in settings.host.mistakes() {
            tracing::warn!("{mistake}");
        }
        network.iter().for_each(|network| settings.follow(network));
        let to_store = settings.clone();

        let mut endpoints = Endpoints::read(&stored, network.as_ref());
        let stores_endpoints = endpoints.choose(&named_endpoints) || network.is_some();
        endpoints.apply(&mut settings.mixnet);
        settings.service_providers.disown(endpoints.copied_exit_policy.as_ref());
        ensure!(settings.debug.testnet || !settings.mixnet.nym_api_urls.is_empty(), Missing::Network);
        let detector = addresses::complete(&mut settings)?;
        settings.adapt_modes();
        for warning in &settings.review.warnings {
            tracing::warn!("{}: {warning}", file.display());
        }
        settings.http.access_token = access_token.or(settings.http.access_token.take());
        let mut service = check_service(&settings, plan.serves)?;
        match &mut service {
            Some(config) => config.about.words = naming.applied_to(config.about.words.clone()),
            None => {
                let described = description(&settings.files)?;
                has_changes |= naming.applied_to(described.clone()) != described;
            }
        }
        if opens_tickets(plan, network.as_ref()) {
            ticket_network(&settings, network.as_ref())?;
        }
        Accounts::of(&settings, None)?;
        Ok(Self {
            plan,
            data,
            file,
            network,
            stored,
            to_store,
            settings,
            naming,
            has_changes,
            endpoints,
            stores_endpoints,
            detector,
            mnemonic,
            credential,
            offer,
            service,
        })
    }

    /// Locks the folder, and creates or updates its files.
    pub(super) fn write(&self) -> anyhow::Result<Opened> {
        let Self { plan, data, file, settings, .. } = self;
        let network = self.network.as_ref();
        create_dir_all(data).with_context(|| format!("cannot create {}", data.display()))?;
        let lock = lock(data)?;
        // Before the version is recorded, since its absence identifies the folder of an earlier release.
        if self.stores_endpoints {
            self.endpoints.store(data)?;
        }
        nym_node::FOLDER_FORMAT.record(data)?;
        if self.detector.is_some() {
            addresses::record(settings);
        }
        let keys = NodeKeys::open(&settings.files, &mut rand::rngs::OsRng)?;
        let (mnemonic, credential) = (self.mnemonic.as_ref(), self.credential.as_ref());
        let tickets =
            if opens_tickets(*plan, network) { tickets(settings, network, mnemonic, credential)? } else { None };
        let signer = match (&tickets, network) {
            (Some(tickets), _) => Some(tickets.quorum.ecash.ledger().clone()),
            (None, Some(network)) if plan.opens_account => {
                signer_without_tickets(settings, network, mnemonic, credential)
            }
            (None, _) => None,
        };
        let accounts = Accounts::of(settings, signer.as_ref())?;
        if matches!(plan.action, Action::Create | Action::Update) {
            self.naming.store(&settings.files)?;
        }
        let saved = match plan.action {
            Action::Create => self.to_store.store(file).map(|()| &self.to_store)?,
            Action::Update => self.to_store.store_changes(&self.stored, file).map(|()| &self.to_store)?,
            Action::Run | Action::Refuse => &self.stored,
        };
        Settings::record_paths(file, data);
        start_checks::record(saved, file, network);
        Ok(Opened { keys, tickets, signer, accounts, lock })
    }

    pub(super) fn write_bonding_information(&self, file: &Path) -> anyhow::Result<()> {
        let information = format!("{:#}\n", bonding_json(&self.settings)?);
        if file.is_file() && std::fs::read(file).is_ok_and(|known| known == information.as_bytes()) {
            return Ok(());
        }
        std::fs::write(file, information).with_context(|| format!("cannot write {}", file.display()))
    }

    /// Tells the operator where the node is, how to bond it, and what it lacks.
    pub(super) async fn report(
        &self,
        opened: &Opened,
        choice: &NetworkArguments,
        output: Format,
    ) -> anyhow::Result<()> {
        let Self { plan, settings, offer, .. } = self;
        if plan.action == Action::Run && !plan.serves && self.has_changes {
            tracing::warn!("the node already exists, so these options were not saved: add --write-changes");
        }
        let needs_network = settings.modes.entry && (settings.review.is_upstream || !settings.debug.testnet);
        if self.network.is_none() && needs_network && plan.serves {
            tracing::warn!("{NO_TICKETS}");
        }
        // A program gets one object: of a node that serves, its addresses.
        if output == Format::Text || !plan.serves {
            let mut text = format!("the node's folder is {}", folder_of(&self.data).display());
            let mut json = bonding_json(settings)?;
            if plan.action == Action::Create || offer.is_some() {
                let (bonding_text, bonding_json) = instructions(settings, offer.as_ref(), choice).await?;
                text = format!("{text}\n{bonding_text}");
                json = bonding_json;
            }
            // Unlike `bonding-information`, which wallets read, as every command takes it.
            json["identity_key"] = bs58::encode(identity(&settings.files)?.verifying_key()).into_string().into();
            output.print(format!("{text}{}", opened.accounts.advice()), &opened.accounts.added_to(json));
        }
        if !settings.host.accepted_operator_terms_and_conditions {
            tracing::warn!("{NO_TERMS}");
        }
        Ok(())
    }

    /// Runs the node until it is stopped or fails, unless the plan ends here.
    pub(super) async fn serve(self, opened: Opened, until_stdin_ends: bool, output: Format) -> anyhow::Result<()> {
        let Self { settings, network, endpoints, detector, data, file, service, .. } = self;
        let Some(mut config) = service else { return Ok(()) };
        let Opened { keys, tickets, signer, accounts, lock: _lock } = opened;
        config.tickets = tickets;
        config.signer = signer;
        config.directory_contract = directory_contract(&settings, network.as_ref()).unwrap_or_else(|error| {
            tracing::warn!("nothing is published to the directory contract: {error:#}");
            None
        });
        config.waits_for_network = true;
        config.account = accounts.own;
        config.payee = accounts.payee;
        config.network = network.map(|network| network.details).or_else(|| endpoints.network());
        choose_forwarding(&settings, &mut config);

        let signal = stop_signal()?;
        let mut stop = pin!(async {
            tokio::select! {
                () = signal => {}
                () = end_of_stdin(), if until_stdin_ends => {}
            }
        });
        let node = tokio::select! {
            biased;
            node = Node::start(config, keys) => node?,
            () = &mut stop => return Ok(()),
        };
        start_checks::record_clients(&data, &file);
        notify_systemd();
        let identity = bs58::encode(node.identity()).into_string();
        // For whoever started it: ports may have been chosen by the system.
        output.print(
            format!("node {identity} serves its HTTP API at http://{}/", node.http_address()),
            &json!({ "identity": identity, "http": node.http_address(), "mixnet": node.mixnet_address() }),
        );
        run_until(stop, node, detector, &settings.host.public_ips).await
    }
}

/// `--init-only` needs no network.
fn opens_tickets(plan: Plan, network: Option<&Network>) -> bool {
    plan.opens_account && (plan.serves || network.is_some())
}

/// Reads the files that the settings name. `--init-only` does so too, to report their mistakes before the first start.
fn check_service(settings: &Settings, serves: bool) -> anyhow::Result<Option<Config>> {
    let exits = settings.exits()?;
    let vpn = settings.vpn()?;
    if !serves {
        return Ok(None);
    }
    // A mistake in these is reported also while the VPN is off.
    settings.vpn_options()?;
    Ok(Some(Config { exits, vpn, ..settings.clone().config()? }))
}

/// Lets the exits forward through the kernel where they can, and fits the others into the limit on open files.
fn choose_forwarding(settings: &Settings, config: &mut Config) {
    let conflict = config.vpn.as_ref().and_then(|vpn| settings.nat_conflict(vpn));
    let may_use_kernel = conflict.inspect(|conflict| tracing::warn!("{conflict}")).is_none();
    for exit in &mut config.exits {
        choose_device(exit, may_use_kernel);
        limit_sockets(exit);
    }
    if let Some(vpn) = &mut config.vpn {
        vpn.uses_kernel = may_use_kernel && settings.is_vpn_exit() && has_device(VPN_DEVICE);
    }
    if let Some(obstacle) = ping_obstacle(settings).filter(|_| !settings.debug.testnet) {
        tracing::warn!("{obstacle}");
    }
}

async fn run_until(
    stop: impl Future<Output = ()>,
    mut node: Node,
    detector: Option<Detector>,
    announced: &[IpAddr],
) -> anyhow::Result<()> {
    let has_moved = tokio::select! {
        () = stop => false,
        () = addresses::changed(detector, announced) => true,
        () = node.ended() => false,
    };
    let failure = node.failure();
    tracing::info!("stopping");
    node.stop().await;
    match failure {
        Some(failure) => bail!("{failure}, so this node has stopped: its log says why"),
        None if has_moved => Err(addresses::restart()),
        None => Ok(()),
    }
}
