//! The code that a transaction votes for. A proposal counts as its proposer's yes.

use cosmwasm_std::{CosmosMsg, WasmMsg};
use nym_governance::{Comparison, Governance};
use nym_network::Network;
use nyxd_client::QueryClient;
use nyxd_client::multisig::Multisig;

use super::doubts::{Doubt, Review};
use crate::CliError;
use crate::args::quorum::known;
use crate::session::installed_contracts;

/// The doubt about a yes for this code, unless all of it is the release's.
pub(crate) fn doubt_code(code: impl IntoIterator<Item = Comparison>) -> Option<Doubt> {
    let others = Vec::from_iter(code.into_iter().filter(|code| !code.matches).map(|code| code.contract));
    (!others.is_empty()).then(|| Doubt::OtherCode(others.join(", ")))
}

/// It asks the chain only about a transaction that proposes a migration or votes yes.
pub(super) async fn check(chain: &QueryClient, network: &Network, review: &Review) -> Result<Option<Doubt>, CliError> {
    let Some(multisig) = &network.details.contracts.multisig_contract_address else { return Ok(None) };
    let mut migrations = review.proposed_migrations(multisig);
    for id in review.yes_votes(multisig) {
        let proposal = known(&Multisig::new(chain.clone(), chain.address(multisig)?), id).await?;
        migrations.extend(proposal.msgs.into_iter().filter_map(|message| match message {
            CosmosMsg::Wasm(WasmMsg::Migrate { contract_addr, new_code_id, .. }) => Some((contract_addr, new_code_id)),
            _ => None,
        }));
    }
    let mut code = Vec::new();
    if !migrations.is_empty() {
        let governance = Governance::new(chain.clone(), network)?.with_release(installed_contracts());
        for (contract, code_id) in migrations {
            code.push(governance.compare(&contract, code_id).await?);
        }
    }
    Ok(doubt_code(code))
}
