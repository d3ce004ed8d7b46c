//! The proposal: what it needs of the fork, and how it comes to be executed there.

use std::collections::BTreeSet;

use cosmrs::Any;
use cosmrs::proto::cosmos::gov::v1 as gov;
use cosmrs::proto::cosmwasm::wasm::v1::MsgMigrateContract;
use cosmrs::proto::traits::Message;
use cosmwasm_std::{BlockInfo, CosmosMsg, Timestamp, WasmMsg, from_json};
use nym_governance::ProposalDetails;
use nym_network::Network;
use nym_program::Exit;
use nyxd_client::multisig::contract::state::{PROPOSALS, SCHEDULES};
use nyxd_client::{AccountId, ClientError, MAX_TRANSACTION_GAS, QueryClient};

use super::stage::{Contracts, Done, MULTISIG, Stage};
use super::{Rehearsal, refusal};
use crate::error::LocalnetError;

pub(super) struct Proposal {
    pub(super) id: u64,
    /// `None` for a proposal of the quorum, which the fork's own multisig has.
    pub(super) of_validators: Option<gov::Proposal>,
    /// The stored codes that it migrates to.
    pub(super) codes: BTreeSet<u64>,
    /// Whether it runs code of its own choice.
    pub(super) migrates: bool,
}

impl Proposal {
    /// Reads its messages, which never change, from the latest block.
    pub(super) fn read(network: &Network, contracts: &Contracts, asked: &Rehearsal) -> Result<Self, LocalnetError> {
        let work = || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            runtime.map_err(|error| refusal(Exit::Other, error))?.block_on(async {
                let chain = QueryClient::from_network(network).map_err(|error| refusal(Exit::Network, error))?;
                if asked.validators {
                    Self::of_validators(&chain, asked.proposal).await
                } else {
                    Self::of_quorum(&chain, contracts, asked.proposal).await
                }
            })
        };
        // The caller may be inside of another runtime.
        std::thread::scope(|scope| scope.spawn(work).join()).unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }

    async fn of_quorum(chain: &QueryClient, contracts: &Contracts, id: u64) -> Result<Self, LocalnetError> {
        let multisig: AccountId = contracts.address(MULTISIG).parse().map_err(|error| refusal(Exit::Network, error))?;
        let stored = chain.raw_query(&multisig, &PROPOSALS.key(id)).await.map_err(unanswered)?;
        if stored.is_empty() {
            return Err(not_pending(id));
        }
        let proposal: cw3::Proposal = from_json(stored).map_err(|error| refusal(Exit::Node, error))?;
        let code = |message: &CosmosMsg| match message {
            CosmosMsg::Wasm(WasmMsg::Migrate { new_code_id, .. }) => Some(*new_code_id),
            _ => None,
        };
        let codes: BTreeSet<u64> = proposal.msgs.iter().filter_map(code).collect();
        Ok(Self { id, of_validators: None, migrates: !codes.is_empty(), codes })
    }

    async fn of_validators(chain: &QueryClient, id: u64) -> Result<Self, LocalnetError> {
        let request = gov::QueryProposalRequest { proposal_id: id };
        let proposal =
            match chain.service::<gov::QueryProposalResponse>("/cosmos.gov.v1.Query/Proposal", &request).await {
                Ok(answer) => answer.proposal,
                Err(ClientError::Chain(failure)) => {
                    let advice = "for a proposal of the quorum, leave out --validators";
                    let reason = format!("the node has no proposal {id} of validators ({failure}); {advice}");
                    return Err(refusal(Exit::NotFound, reason));
                }
                Err(error) => return Err(unanswered(error)),
            };
        let pending = [gov::ProposalStatus::DepositPeriod, gov::ProposalStatus::VotingPeriod].map(i32::from);
        let proposal = proposal.filter(|proposal| pending.contains(&proposal.status)).ok_or_else(|| not_pending(id))?;
        let code = |message: &Any| {
            let is_migration = message.type_url == "/cosmwasm.wasm.v1.MsgMigrateContract";
            Some(MsgMigrateContract::decode(message.value.as_slice()).ok().filter(|_| is_migration)?.code_id)
        };
        let codes = proposal.messages.iter().filter_map(code).collect();
        // `MsgStoreAndMigrateContract` brings its code along.
        let migrates = proposal.messages.iter().any(|message| message.type_url.ends_with("MigrateContract"));
        Ok(Self { id, of_validators: Some(proposal), codes, migrates })
    }

    /// As `nym-cli` calls it.
    pub(super) fn name(&self) -> String {
        format!("{}proposal {}", if self.of_validators.is_some() { "chain " } else { "" }, self.id)
    }

    /// The quorum's proposal may have been pending at an earlier height, so the fork decides.
    pub(super) fn ensure_pending(&self, stage: &Stage<'_>) -> Result<(), LocalnetError> {
        let multisig = stage.stored(MULTISIG);
        let now = stage.sandbox.block();
        let block =
            BlockInfo { height: now.height, time: Timestamp::from_nanos(now.time_nanos), chain_id: String::new() };
        let schedule = SCHEDULES.load(&multisig, self.id).ok();
        let stored = PROPOSALS.load(&multisig, self.id);
        let is_alive = stored
            .is_ok_and(|stored| ProposalDetails::new(self.id, &stored, schedule, None, &block).state.is_pending());
        if is_alive || self.of_validators.is_some() { Ok(()) } else { Err(not_pending(self.id)) }
    }

    /// Lets it pass, and goes to the time from which it can take effect.
    pub(super) fn prepare(&self, stage: &mut Stage<'_>) -> Done {
        stage.wait_until(0);
        let Some(proposal) = &self.of_validators else {
            stage.vote(self.id)?;
            return stage.wait_out_delay(self.id);
        };
        stage.wait_until(proposal.voting_end_time.map_or(0, |end| end.seconds.unsigned_abs()));
        Ok(())
    }

    pub(super) fn execute(&self, stage: &mut Stage<'_>) -> Done {
        match &self.of_validators {
            Some(proposal) => stage.execute(&proposal.messages, MAX_TRANSACTION_GAS),
            None => stage.execute_proposal(self.id),
        }
    }
}

fn unanswered(error: ClientError) -> LocalnetError {
    let exit = if matches!(error, ClientError::OtherChain { .. }) { Exit::Network } else { Exit::Node };
    refusal(exit, nym_program::sentence(&error))
}

fn not_pending(id: u64) -> LocalnetError {
    let reason = format!("proposal {id} is neither open nor waiting: `nym-cli quorum proposals --pending` lists those");
    refusal(Exit::NotFound, reason)
}
