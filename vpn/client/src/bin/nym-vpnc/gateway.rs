//! `gateway`: which there are, and which are taken.

use clap::{Args, Subcommand};
use nym_vpnc::Result;
use nym_vpnc::gateways::{Choice, Directory, Gateway, Standing, Wish};
use nym_vpnc::sessions::Sessions;
use serde_json::json;

use crate::{Context, Switch};

#[derive(Subcommand)]
pub enum Command {
    /// List gateways; countries are reported by their operators
    List {
        /// Kept for scripts; there is one kind
        #[arg(value_parser = ["wg"], hide = true)]
        kind: Option<String>,
    },
    /// Show the entry and exit selection
    Get,
    /// Select the entry, the exit or both; an active tunnel reconnects
    #[command(arg_required_else_help = true)]
    Set(Set),
    /// Stop avoiding gateways that took tickets without providing service
    Pardon,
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
    /// Allow entry and exit to share an operator or subnet, which lets one party link you to your traffic; for test networks
    #[arg(long, value_name = "SWITCH", num_args = 0..=1, default_missing_value = "on")]
    allow_related: Option<Switch>,
}

impl Command {
    pub async fn run(self, mut context: Context) -> Result<()> {
        match self {
            Self::List { .. } => return list(&context).await,
            Self::Pardon => {
                Sessions::pardon(&context.home)?;
                context.output.print("cleared the list of avoided gateways", &json!({"avoided": {}}));
                return Ok(());
            }
            Self::Get => {}
            Self::Set(set) => {
                let before = context.settings.gateways;
                context.settings.gateways = set.over(before.clone());
                // Before a tunnel is given up for what cannot be had.
                context.settings.gateways.pair(
                    &read(&context).await?,
                    &|_, _| Standing::New,
                    &mut rand::thread_rng(),
                )?;
                if context.apply().await? && context.settings.gateways != before {
                    context.note(
                        "reconnecting. A new gateway costs a ticket; unused bandwidth at the old one stays \
                         available for a day",
                    );
                }
            }
        }
        let choice @ Choice { entry, exit, allow_related } = &context.settings.gateways;
        let related = if *allow_related { "\nentry and exit may share an operator or subnet" } else { "" };
        context.output.print(format_args!("entry    {entry}\nexit     {exit}{related}"), &json!(choice));
        Ok(())
    }
}

impl Set {
    fn over(self, before: Choice) -> Choice {
        Choice {
            entry: self
                .entry_country
                .or(self.entry_id)
                .or(self.entry_random.then_some(Wish::Random))
                .unwrap_or(before.entry),
            exit: self
                .exit_country
                .or(self.exit_id)
                .or(self.exit_random.then_some(Wish::Random))
                .unwrap_or(before.exit),
            allow_related: self.allow_related.map_or(before.allow_related, |switch| switch == Switch::On),
        }
    }
}

async fn list(context: &Context) -> Result<()> {
    let mut gateways = read(context).await?;
    gateways.sort_by_key(Gateway::country);
    let (mut text, mut objects) = (format!("in {:44} score serves as   address", "identity"), Vec::new());
    for gateway @ Gateway { addresses, performance, vpn, .. } in &gateways {
        let (identity, country) = (gateway.identity(), gateway.country());
        let (place, roles) = (country.as_deref().unwrap_or("??"), if vpn.is_exit { "entry, exit" } else { "entry" });
        text += &format!("\n{place} {identity:44} {performance:3} % {roles:11} {}", addresses[0]);
        objects.push(json!({
            "identity": identity, "country": country, "performance": performance, "addresses": addresses,
            "is_exit": vpn.is_exit, "demands_tickets": vpn.demands_tickets, "operator": vpn.operator,
        }));
    }
    context
        .output
        .print(if gateways.is_empty() { "no node of this network offers WireGuard" } else { &text }, &objects.into());
    Ok(())
}

async fn read(context: &Context) -> Result<Vec<Gateway>> {
    Directory::new(&context.home, &context.network()?.details)?.read().await
}

fn country(text: &str) -> Result<Wish, nym_input::CountryError> {
    nym_input::country(text).map(|code| Wish::Country(code.to_owned()))
}

fn identity(text: &str) -> Result<Wish, &'static str> {
    let is_key = bs58::decode(text).into_vec().is_ok_and(|key| key.len() == 32);
    is_key.then(|| Wish::Id(text.to_owned())).ok_or("expected an identity key from `nym-vpnc gateway list`")
}
