//! `gateway`: which there are, and which are taken.

use clap::{Args, Subcommand, ValueEnum};
use nym_topology::{Entries, Ports};
use serde_json::json;

use super::control::Request;
use super::{Context, Switch};
use crate::gateways::{Choice, Directory, Gateway, Listed, Selection, Wish};
use crate::options::{Options, Route, Timing};
use crate::sessions::Sessions;
use crate::{Kind, Result};

#[derive(Subcommand)]
pub enum Command {
    /// List gateways; countries are reported by their operators
    List {
        /// Which gateways
        #[arg(value_enum, default_value = "wg")]
        kind: Listing,
    },
    /// Show the entry and exit selection
    Get,
    /// Select the entry, the exit or both; an active tunnel reconnects
    #[command(arg_required_else_help = true)]
    Set(Set),
    /// Stop avoiding gateways that took tickets without providing service, and allow further exits behind each entry
    Pardon,
}

#[derive(Clone, Copy, ValueEnum)]
pub enum Listing {
    /// Entries and exits for WireGuard
    Wg,
    /// Entries for mixnet mode
    MixnetEntry,
    /// Exits for mixnet mode
    MixnetExit,
}

#[derive(Args)]
pub struct Set {
    /// Any entry in this country, for instance CH
    #[arg(long, group = "entry", value_name = "COUNTRY", value_parser = country)]
    entry_country: Option<Wish>,
    /// The entry with this identity key
    #[arg(long, group = "entry", value_name = "KEY", value_parser = identity)]
    entry_id: Option<Wish>,
    /// Any entry
    #[arg(long, group = "entry")]
    entry_random: bool,
    /// Any exit in this country
    #[arg(long, group = "exit", value_name = "COUNTRY", value_parser = country)]
    exit_country: Option<Wish>,
    /// The exit with this identity key
    #[arg(long, group = "exit", value_name = "KEY", value_parser = identity)]
    exit_id: Option<Wish>,
    /// Any exit
    #[arg(long, group = "exit")]
    exit_random: bool,
    /// Any exit whose operator names this state or province
    #[arg(long, group = "exit", value_name = "NAME", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    exit_region: Option<String>,
    /// Take only exits whose operators declare a consumer's internet connection
    #[arg(long, value_name = "SWITCH")]
    residential_exit: Option<Switch>,
    /// Allow entry and exit to share an operator or subnet, which lets one party link you to your traffic; for test networks
    #[arg(long, value_name = "SWITCH", num_args = 0..=1, default_missing_value = "on")]
    allow_related: Option<Switch>,
    /// Make no tunnel while a hop has less stake than the network's floor, or the stakes are unknown; otherwise `status` warns
    #[arg(long, value_name = "SWITCH", num_args = 0..=1, default_missing_value = "on")]
    require_stake_floors: Option<Switch>,
}

impl Command {
    pub async fn run(self, mut context: Context) -> Result<()> {
        match self {
            Self::List { kind } => return list(&context, kind).await,
            Self::Pardon => {
                match context.daemon {
                    Some(_) => drop(context.ask(Request::Pardon).await?),
                    None => Sessions::pardon(&context.home)?,
                }
                context.output.print("cleared the list of avoided gateways", &json!({"avoided": {}}));
                return Ok(());
            }
            Self::Get => {}
            Self::Set(set) => {
                let mut options = context.home.options()?;
                let before = (context.settings.gateways.clone(), options.route());
                set.narrow(&mut options);
                let (choice, mut route) = (set.over(before.0.clone()), options.route());
                // Before a tunnel is given up for what cannot be had. A payment may follow, so the stored list comes first.
                let (home, network) = (&context.home, context.network()?.details);
                let relay = crate::access::route_for(choice.clone(), home, &network)?;
                let mut directory = Directory::through(relay, home, &network)?;
                let check = |listed: &[Listed]| {
                    Selection::new(&choice, &route, &Entries::default(), &Sessions::default()).pair(listed).map(drop)
                };
                if directory.stored_for_entry(&choice, &route).is_none_or(|(stored, _)| check(&stored).is_err()) {
                    check(&directory.list(route.needs_features()).await?)?;
                }
                let (sessions, listed) = (Sessions::load(&context.home).unwrap_or_default(), directory.last_list());
                for stake in route.stakes(&choice, &listed).iter().filter(|stake| stake.narrowed.is_some()) {
                    let warning = stake.warning().map(|text| format!("; warning: {text}")).unwrap_or_default();
                    context.note(format_args!("stake of {stake}{warning}"));
                }
                let entries = home.entries(&network);
                route.accepted = Default::default();
                let selection = Selection::new(&choice, &route, &entries, &sessions);
                if let Some(conflicts) = required_conflicts(&selection, &listed) {
                    context.note(
                        "this choice gives a recent entry or exit the other role, so that gateway could link your IP address to \
                         your traffic: choose others, unless you accept that",
                    );
                    // If the earlier settings have no pair either, gateways may be the cause, and not this change.
                    if Selection::new(&before.0, &before.1, &entries, &sessions).pair(&listed).is_ok() {
                        route.accepted = conflicts;
                    }
                }
                context.settings = context.home.settings()?;
                context.settings.gateways = choice.clone();
                if route != before.1 {
                    context
                        .home
                        .change_options(|options| {
                            set.narrow(options);
                            [options.accepted_entry, options.accepted_exit] = route.accepted.clone();
                        })
                        .await?;
                }
                if context.apply().await? && (choice, route) != before {
                    context.note(
                        "reconnecting. A new gateway costs a ticket; unused bandwidth at the old one stays \
                         available for a day",
                    );
                }
            }
        }
        let choice @ Choice { entry, exit, allow_related } = &context.settings.gateways;
        let related = if *allow_related { "\nentry and exit may share an operator or subnet" } else { "" };
        let Options { residential_exit, exit_region, require_stake_floors, .. } = context.home.options()?;
        let region = Some(exit_region).filter(|region| !region.is_empty());
        let there = region.as_ref().map(|region| format!(" in {region}")).unwrap_or_default();
        let residential = if residential_exit { ", residential" } else { "" };
        let mut object = json!(choice);
        (object["residential_exit"], object["exit_region"]) = (json!(residential_exit), json!(region));
        object["require_stake_floors"] = json!(require_stake_floors);
        let floors = if require_stake_floors { "\nno tunnel is made while a hop is below its stake floor" } else { "" };
        context
            .output
            .print(format_args!("entry    {entry}\nexit     {exit}{there}{residential}{related}{floors}"), &object);
        Ok(())
    }
}

impl Set {
    fn narrow(&self, options: &mut Options) {
        if self.exit().is_some() {
            options.exit_region = self.exit_region.clone().unwrap_or_default();
        }
        options.residential_exit = self.residential_exit.map_or(options.residential_exit, Switch::is_on);
        options.require_stake_floors = self.require_stake_floors.map_or(options.require_stake_floors, Switch::is_on);
    }

    fn exit(&self) -> Option<Wish> {
        let any = (self.exit_random || self.exit_region.is_some()).then_some(Wish::Random);
        self.exit_country.clone().or(self.exit_id.clone()).or(any)
    }

    fn over(&self, before: Choice) -> Choice {
        let entry = self.entry_country.clone().or(self.entry_id.clone()).or(self.entry_random.then_some(Wish::Random));
        Choice {
            entry: entry.unwrap_or(before.entry),
            exit: self.exit().unwrap_or(before.exit),
            allow_related: self.allow_related.map_or(before.allow_related, |switch| switch == Switch::On),
        }
    }
}

/// The identities of the entry and the exit that the settings require although they have the other role. The other one is empty.
fn required_conflicts(selection: &Selection<'_>, listed: &[Listed]) -> Option<[String; 2]> {
    let pair = [[false, false], [false, true], [true, false], [true, true]]
        .into_iter()
        .find_map(|allows_conflict| Selection { allows_conflict, ..selection.clone() }.pair(listed).ok())?;
    let (list, _) = selection.entries.read();
    let conflicts = [Kind::Entry, Kind::Exit].map(|kind| {
        let one = pair[kind as usize];
        if selection.has_conflict(kind, one, &list) { one.gateway.identity() } else { String::new() }
    });
    conflicts.iter().any(|identity| !identity.is_empty()).then_some(conflicts)
}

async fn list(context: &Context, listing: Listing) -> Result<()> {
    let (kind, mixnet, offer) = match listing {
        Listing::Wg => (Kind::Entry, None, "offers WireGuard"),
        Listing::MixnetEntry => (Kind::Entry, Some(Timing::default()), "is an entry for the mixnet"),
        Listing::MixnetExit => (Kind::Exit, Some(Timing::default()), "is an exit for the mixnet"),
    };
    let (route, mut all) = (Route { mixnet, ..Route::default() }, read(context, true).await?);
    all.retain(|listed| listed.serves(kind, &route));
    all.sort_by_key(|listed| listed.gateway.country());
    let (mut text, mut objects) = (format!("in {:44} score serves as   address", "identity"), Vec::new());
    for listed @ Listed { gateway, declared, bridge, .. } in &all {
        let Gateway { addresses, performance, vpn, .. } = gateway;
        let (identity, country, is_exit) = (gateway.identity(), gateway.country(), listed.serves(Kind::Exit, &route));
        let (place, roles) = (country.as_deref().unwrap_or("??"), if is_exit { "entry, exit" } else { "entry" });
        text += &format!("\n{place} {identity:44} {performance:3} % {roles:11} {}", addresses[0]);
        let features =
            [bridge.as_ref().map(|_| "QUIC"), declared.is_residential().then_some("residential"), declared.region()];
        text.extend(features.into_iter().flatten().map(|feature| format!(", {}", nym_files::escape(feature))));
        text.extend(listed.stake().map(|stake| format!(", {stake} NYM staked")));
        let ports = listed.ports().filter(|_| is_exit);
        let restriction = ports.and_then(Ports::restriction);
        text.extend(restriction.iter().map(|restriction| format!(", {restriction}")));
        objects.push(json!({
            "identity": identity, "country": country, "performance": performance, "addresses": addresses,
            "is_exit": is_exit, "demands_tickets": vpn.demands_tickets, "operator": vpn.operator,
            "has_bridge": bridge.is_some(), "is_residential": declared.is_residential(), "region": declared.region(),
            "stake": listed.stake(), "exit_ports": ports, "is_restricted": restriction.is_some(),
        }));
    }
    context
        .output
        .print(if all.is_empty() { format!("no node of this network {offer}") } else { text }, &objects.into());
    Ok(())
}

pub async fn read(context: &Context, with_features: bool) -> Result<Vec<Listed>> {
    let network = context.network()?.details;
    let mut directory = Directory::new(&context.home, &network)?;
    directory.use_wished_entry(&context.home, &network).await?;
    directory.list(with_features).await
}

fn country(text: &str) -> Result<Wish, nym_files::CountryError> {
    nym_files::country(text).map(|code| Wish::Country(code.to_owned()))
}

fn identity(text: &str) -> Result<Wish, &'static str> {
    let is_key = bs58::decode(text).into_vec().is_ok_and(|key| key.len() == 32);
    is_key.then(|| Wish::Id(text.to_owned())).ok_or("expected an identity key from `nym-vpnc gateway list`")
}
