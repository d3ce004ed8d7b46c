//! Whether the mixnet contract holds its stakes and its reward pool (`docs/protocol/mixnet-contract.md` §9.10).

use std::sync::Arc;
use std::time::Duration;

use nym_epochs::{Mixnet, mixnet_of};
use nym_network::{ChainDetails, Network};
use nym_program::{Check, Verdict};
use nyxd_client::{Changes, ClientError, QueryClient, display_amount};
use prometheus::{IntGauge, Registry};

use crate::metrics::register;
use crate::shutdown::Shutdown;

/// The `doctor` line about the reward pool. `None` in a network without a mixnet contract.
pub async fn check(chain: &QueryClient, network: &Network) -> Option<Check> {
    let mixnet = mixnet_of(network, Arc::new(chain.clone())).ok()?;
    let (result, detail) = match Funding::read(&mixnet).await {
        Ok(funding) => funding.verdict(mixnet.address().as_ref(), &network.details.chain_details),
        Err(error) if error.chain_failure().is_some() => (
            Verdict::Doubtful,
            "the mixnet contract rejects the solvency query: if it is outdated, migrate it (docs/upgrade.md)".into(),
        ),
        Err(error) => (Verdict::Doubtful, format!("not checked: {error}")),
    };
    Some(Check::new("reward pool", result, detail))
}

/// The same as metrics.
#[derive(Clone, Debug)]
pub(crate) struct Gauges {
    shortfall: IntGauge,
    deficit: IntGauge,
    epochs: IntGauge,
}

impl Gauges {
    pub(crate) fn new(registry: &Registry) -> Self {
        let gauge = |name: &str, help: &str| register(registry, IntGauge::new(format!("nym_api_mixnet_{name}"), help));
        Self {
            shortfall: gauge("shortfall", "base units that the mixnet contract lacks for its debts and reward pool"),
            deficit: gauge("deficit", "base units that the mixnet contract lacks for stakes and earned rewards"),
            epochs: gauge("funded_epochs", "full epoch budgets that the mixnet contract can pay"),
        }
    }

    /// Updates the gauges until shutdown. They keep their values while the chain does not answer.
    pub(crate) async fn watch(self, mixnet: Mixnet, mut changes: Changes, every: Duration, shutdown: Shutdown) {
        loop {
            tokio::select! {
                () = shutdown.triggered() => return,
                funding = Funding::read(&mixnet) => match funding {
                    Ok(funding) => self.set(&funding),
                    Err(error) => {
                        tracing::debug!(%error, "cannot read the mixnet contract's solvency");
                        changes.retry();
                    }
                },
            }
            if !shutdown.wait(&mut changes, every).await {
                return;
            }
        }
    }

    fn set(&self, funding: &Funding) {
        let clamped = |value: u128| i64::try_from(value).unwrap_or(i64::MAX);
        self.epochs.set(clamped(funding.epochs));
        self.deficit.set(clamped(funding.deficit));
        self.shortfall.set(clamped(funding.shortfall));
    }
}

struct Funding {
    denom: String,
    shortfall: u128,
    deficit: u128,
    epochs: u128,
}

impl Funding {
    async fn read(mixnet: &Mixnet) -> Result<Self, ClientError> {
        let solvency = mixnet.solvency().await?;
        let budget = mixnet.rewarding_params().await?.interval.epoch_reward_budget.to_uint_ceil().u128();
        Ok(Self {
            shortfall: solvency.shortfall(),
            deficit: solvency.deficit(),
            epochs: solvency.available() / budget.max(1),
            denom: solvency.balance.denom,
        })
    }

    fn verdict(&self, contract: &str, chain: &ChainDetails) -> (Verdict, String) {
        let [shortfall, deficit] =
            [self.shortfall, self.deficit].map(|amount| display_amount(amount, &self.denom, chain));
        let epochs = self.epochs;
        if self.deficit > 0 {
            let detail = format!(
                "the mixnet contract owes {deficit} more than it holds, so not every stake can be returned: \
                 its admin must send that to {contract}, or {shortfall} to fund the reward pool too"
            );
            (Verdict::Bad, detail)
        } else if self.shortfall > 0 {
            let detail = format!(
                "{shortfall} short, with funds for {epochs} full epoch budgets: the contract's admin should \
                 send the rest to {contract}, or lower reward_pool"
            );
            (Verdict::Doubtful, detail)
        } else {
            (Verdict::Good, "the mixnet contract holds all stakes and its whole reward pool".into())
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use nym_contract_scenarios::mixnet::{Mixnet as Deployment, usual_costs};
    use nym_contract_scenarios::{LocalChain, MultiTest};

    use super::*;
    use crate::metrics::Metrics;

    #[tokio::test]
    async fn metrics_and_doctor_report_what_the_contract_lacks() {
        const POOL: u128 = 250_000_000_000_000;
        for (lost, result, deficit, epochs, words) in [
            (0, Verdict::Good, 0, 35_999, "holds all stakes"),
            (POOL - 14_000_000_000, Verdict::Doubtful, 0, 2, "249986000 nym short"),
            (POOL, Verdict::Doubtful, 0, 0, "250000000 nym short"),
            (POOL + 59, Verdict::Bad, 59, 0, "or 250000000.000059 nym to fund"),
        ] {
            let chain = LocalChain::default();
            let deploy = move |engine: &mut MultiTest| {
                let mut deployed = Deployment::deploy(engine);
                deployed.bond(1, 100_000_000, usual_costs());
                deployed.lose(lost);
                deployed.contract
            };
            let contract = chain.with(deploy).await;
            let mixnet = Mixnet::new(Arc::new(chain.seen_by(None)), contract.as_str().parse().unwrap());
            let (funding, metrics) = (Funding::read(&mixnet).await.unwrap(), Metrics::new());
            metrics.solvency.set(&funding);
            for (name, value) in [("shortfall", lost), ("deficit", deficit), ("funded_epochs", epochs)] {
                assert!(metrics.render().contains(&format!("\nnym_api_mixnet_{name} {value}\n")), "{name} {value}");
            }
            let (found, detail) = funding.verdict(contract.as_str(), &ChainDetails::nyx());
            assert!(found == result && detail.contains(words), "{detail}");
        }
    }
}
