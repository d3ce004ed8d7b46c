//! The validators' open proposals, which can replace any contract without the quorum.

use cosmrs::proto::cosmos::gov::v1 as gov;
// A store's list of pairs has the same encoding, and no type in this library.
use cosmrs::proto::cosmwasm::wasm::v1::QueryAllContractStateResponse as Pairs;
use cosmrs::proto::traits::Message as _;

use crate::{ClientError, QueryClient};

/// Open proposals whose messages are read. Further ones are listed without.
const MAX_DETAILS: usize = 100;
const QUEUE_PATH: &str = "/store/gov/subspace";
/// The gov module's queue of open proposals: the keys end with the ID.
const ACTIVE_QUEUE: u8 = 1;

/// A proposal that the validators are voting on.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ChainProposal {
    /// Its number.
    pub id: u64,
    /// `None` if they could not be read.
    pub details: Option<gov::Proposal>,
}

impl ChainProposal {
    /// All that are open. `nyxlet` has none.
    ///
    /// # Errors
    /// When the node does not answer.
    pub async fn open(chain: &QueryClient) -> Result<Vec<Self>, ClientError> {
        // The module's own list reads every finished proposal too, so a few large ones would exhaust a query's gas.
        let queue = match chain.abci_query(QUEUE_PATH, vec![ACTIVE_QUEUE]).await {
            // Only after a refusal: one endpoint could otherwise hide the proposals by passing for it.
            Err(ClientError::Chain(_)) if chain.is_nyxlet().await? => return Ok(Vec::new()),
            answer => answer?.0,
        };
        let queue = Pairs::decode(queue.as_slice()).map_err(|reason| ClientError::answer(QUEUE_PATH, reason))?;
        let ids = queue.models.iter().filter_map(|pair| Some(u64::from_be_bytes(*pair.key.last_chunk()?)));
        let mut open = Vec::new();
        for id in ids {
            let details = if open.len() < MAX_DETAILS { details(chain, id).await } else { None };
            open.push(Self { id, details });
        }
        Ok(open)
    }
}

async fn details(chain: &QueryClient, proposal_id: u64) -> Option<gov::Proposal> {
    let request = gov::QueryProposalRequest { proposal_id };
    let answer: gov::QueryProposalResponse = chain.service("/cosmos.gov.v1.Query/Proposal", &request).await.ok()?;
    answer.proposal
}

impl std::fmt::Display for ChainProposal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "the validators vote on chain proposal {}", self.id)?;
        if let Some(gov::Proposal { messages, voting_end_time: Some(end), .. }) = &self.details {
            let names: Vec<_> = messages.iter().filter_map(|message| message.type_url.rsplit('.').next()).collect();
            let names = if names.is_empty() { "text only".to_owned() } else { names.join(", ") };
            write!(f, " ({}) until {}", nym_files::shorten(&names, 200), nym_files::format_time(end.seconds))?;
        }
        write!(f, ": `nyxd query gov proposal {}`", self.id)
    }
}
