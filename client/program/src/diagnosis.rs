//! Where a connection fails: each thing on its way is tried by itself, in the order in which a client needs them.

mod packets;
mod report;

use std::time::Duration;

use clap::Args;
use futures::future::join_all;
use nym_program::sentence;
use nym_sdk::mixnet::ExitKind;
use nym_topology::{ChainSource, Follower, HopStake, Service, Settings, Sources, Topology};
use report::{Outcome, Report, Stage};
use url::Url;

use crate::Global;
use crate::config::Config;
use crate::error::{Error, Result};
use crate::query::Question;
use crate::setup::{Connection, Setup, base58};

#[derive(Args)]
pub struct Diagnose {
    /// Address or name of the exit [default: a random exit]
    #[arg(short, long, value_name = "ADDRESS")]
    provider: Option<String>,
    /// Timeout for each response
    #[arg(long, default_value = "10s", value_name = "DURATION", value_parser = humantime::parse_duration)]
    timeout: Duration,
    #[command(flatten)]
    connection: Connection,
}

struct Diagnosis {
    setup: Setup,
    patience: Duration,
    report: Report,
}

impl Diagnose {
    pub async fn run(self, global: &Global) -> Result<()> {
        let setup = self.connection.setup(global, Config::default(), None).await?;
        let sources = Sources::of(&setup.network)?;
        let mut diagnosis = Diagnosis { setup, patience: self.timeout, report: Report::new(global.common.output) };
        diagnosis.walk(sources, self.provider).await;
        diagnosis.report.finish()
    }
}

impl Diagnosis {
    /// `None` where a failure leaves no way to go on.
    async fn walk(&mut self, sources: Sources, provider: Option<String>) -> Option<()> {
        // The stages below say why that fails.
        let _ = self.setup.entries.prepare(&self.setup.network, &self.setup.route()).await;
        self.chain(sources.chain.as_ref()).await;
        self.nym_apis(&sources.nym_apis).await;
        let read = async {
            let mut follower = self.follower(sources)?.with_stakes();
            let topology = follower.read().await?;
            Ok::<_, nym_topology::TopologyError>((topology, follower.verification()))
        };
        let read = read.await.map_err(|error| sentence(&error));
        let (network, verification) = self.report.unless_failed(Stage::Nodes, read)?;
        let found = format!("{} nodes; {}; {verification}", network.nodes.len(), network.status);
        self.report.tried(Stage::Nodes, vec![Ok(found)]);
        self.stakes(&network)?;
        let gateway = self.packets(&network).await?;
        self.setup.config.client.gateway = Some(base58(&gateway));
        self.exit(provider).await;
        Some(())
    }

    async fn chain(&mut self, chain: Option<&ChainSource>) {
        let Some(chain) = chain else {
            return self.report.skipped(
                Stage::Chain,
                "no mixnet contract is configured, so the nym-apis are trusted without verification",
            );
        };
        let asked = chain.endpoints.iter().map(async |url| {
            let alone = ChainSource { endpoints: vec![url.clone()], ..chain.clone() };
            let epoch = async { self.follower(Sources { nym_apis: Vec::new(), chain: Some(alone) })?.rotation().await };
            of_source(url, epoch.await.map(|epoch| format!("is in epoch {}", epoch.current_absolute_epoch_id)))
        });
        let outcomes = join_all(asked).await;
        self.report.tried(Stage::Chain, outcomes);
    }

    async fn nym_apis(&mut self, urls: &[Url]) {
        if urls.is_empty() {
            return self
                .report
                .skipped(Stage::NymApi, "none is configured, so the nodes are read from the chain and from gateways");
        }
        let asked = urls.iter().map(async |url| {
            let list = async { self.follower(Sources { nym_apis: vec![url.clone()], chain: None })?.read().await };
            of_source(url, list.await.map(|list| format!("lists {} nodes", list.nodes.len())))
        });
        let outcomes = join_all(asked).await;
        self.report.tried(Stage::NymApi, outcomes);
    }

    /// A hop's warning is a failure only for a client that requires the floors.
    fn stakes(&mut self, network: &Topology) -> Option<()> {
        let services = [Service::MixnetEntry].into_iter().chain((1..=3).map(Service::Layer));
        let hops = services.chain([Service::NetworkRequester]).map(|service| network.default_pool(service).report());
        let (held, low): (Vec<HopStake>, Vec<HopStake>) = hops.partition(|hop| hop.warning().is_none());
        let held = held.iter().map(HopStake::to_string).reduce(|first, second| format!("{first}; {second}"));
        let mut outcomes =
            Vec::from_iter(held.map(Ok).into_iter().chain(low.iter().filter_map(HopStake::warning).map(Err)));
        outcomes.dedup();
        let fails = self.setup.config.client.require_stake_floors && !low.is_empty();
        self.report.record(Stage::Stakes, outcomes, fails);
        (!fails).then_some(())
    }

    async fn exit(&mut self, provider: Option<String>) {
        let ping = async {
            let mut client = self.setup.connect().await?;
            let address = match provider {
                Some(provider) => Some(self.setup.resolve(&provider).await?),
                None => client.exits(ExitKind::NetworkRequester).await.first().copied(),
            };
            let Some(address) = address else { return Ok(None) };
            Ok(Some((address, Question::Ping.ask(&mut client, address, self.patience).await)))
        };
        let outcome = match ping.await {
            Ok(None) => {
                return self
                    .report
                    .skipped(Stage::Exit, "the network lists no exit that you may use: specify one with --provider");
            }
            Ok(Some((address, Ok(answer)))) => Ok(format!("{address} {}", answer.text())),
            Ok(Some((address, Err(error)))) => Err(format!("{address}: {}", sentence(&error))),
            Err(Error::Connection(error)) => Err(format!("cannot start a client to query it: {error}")),
            Err(error) => Err(sentence(&error)),
        };
        self.report.tried(Stage::Exit, vec![outcome]);
    }

    fn follower(&self, sources: Sources) -> Result<Follower, nym_topology::TopologyError> {
        let settings = Settings { request_timeout: self.patience, ..Settings::for_client(&sources) };
        Follower::new(sources, settings, &self.setup.route())
    }
}

fn of_source(url: &Url, answer: Result<String, nym_topology::TopologyError>) -> Outcome {
    let source = url.origin().ascii_serialization();
    answer.map(|answer| format!("{source} {answer}")).map_err(|error| format!("{source}: {}", sentence(&error)))
}
