//! The validators' proposals. One takes effect when its vote ends, so only an upgrade can have passed and still be pending.

use std::time::Duration;

use cosmrs::Any;
use cosmrs::proto::cosmos::upgrade::v1beta1 as upgrade;
use cosmrs::proto::cosmwasm::wasm::v1 as wasm;
use cosmrs::proto::traits::Message;
use cosmwasm_std::WasmMsg;
use nym_files::{escape, quote, shorten};
use nyxd_client::{ChainProposal, checksum_of_upload};
use tokio::time::timeout;

use crate::{Governance, Pending, PendingProposal, Result, State, Voters};

const MAX_PROPOSALS: usize = 100;
const MAX_ACTIONS: usize = 16;
/// For an action, and for the proposer's text.
const MAX_CHARS: usize = 1024;

impl Governance {
    pub(crate) async fn pending_on_chain(&self, limit: Duration) -> Pending {
        let mut pending = Pending::default();
        match timeout(limit, self.read_chain(&mut pending)).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => pending.unreadable("the validators' proposals", error),
            Err(_) => pending.unreadable("the validators' proposals", "the chain did not answer in time"),
        }
        pending
    }

    async fn read_chain(&self, pending: &mut Pending) -> Result<()> {
        const PLAN: &str = "/cosmos.upgrade.v1beta1.Query/CurrentPlan";
        let request = upgrade::QueryCurrentPlanRequest {};
        let (answer, open) = futures::join!(
            self.chain.service::<upgrade::QueryCurrentPlanResponse>(PLAN, &request),
            ChainProposal::open(&self.chain)
        );
        let open = open?;
        if open.len() > MAX_PROPOSALS {
            let more = open.len() - MAX_PROPOSALS;
            pending.gaps.push(format!("{more} more of the validators' proposals are open: `nyxd query gov proposals`"));
        }
        for proposal in open.into_iter().take(MAX_PROPOSALS) {
            pending.proposals.push(self.chain_proposal(proposal.id, proposal.details).await?);
        }
        pending.proposals.extend(answer?.plan.map(|plan| PendingProposal {
            voters: Voters::Validators,
            name: format!("chain upgrade at block {}", plan.height),
            state: State::Passed,
            actions: vec![upgrade_action(&plan)],
            reaches_stakes: true,
            ..PendingProposal::default()
        }));
        Ok(())
    }

    async fn chain_proposal(
        &self,
        id: u64,
        details: Option<cosmrs::proto::cosmos::gov::v1::Proposal>,
    ) -> Result<PendingProposal> {
        let unread = PendingProposal {
            voters: Voters::Validators,
            id: Some(id),
            name: format!("chain proposal {id}"),
            actions: vec!["UNKNOWN: its messages cannot be read".to_owned()],
            reaches_stakes: true,
            ..PendingProposal::default()
        };
        let Some(details) = details else { return Ok(unread) };
        let mut actions = Vec::new();
        for message in details.messages.iter().take(MAX_ACTIONS) {
            actions.push(escape(&shorten(&self.chain_action(message).await?, MAX_CHARS)).into_owned());
        }
        match details.messages.len() {
            0 => actions.push("nothing: it is text only".to_owned()),
            1..=MAX_ACTIONS => {}
            count => actions.push(format!("and {} more messages, which can do anything", count - MAX_ACTIONS)),
        }
        let voting_ends = details.voting_end_time.and_then(|end| u64::try_from(end.seconds).ok());
        Ok(PendingProposal {
            actions,
            // The chain's governance has every authority.
            reaches_stakes: !details.messages.is_empty(),
            voting_ends,
            earliest: voting_ends,
            proposer: details.proposer,
            description: shorten(&details.title, MAX_CHARS).into_owned(),
            ..unread
        })
    }

    async fn chain_action(&self, message: &Any) -> Result<String> {
        let on_contract = if let Some(migration) = decoded::<wasm::MsgMigrateContract>(message, "MsgMigrateContract") {
            let wasm::MsgMigrateContract { contract, code_id, msg, .. } = migration;
            WasmMsg::Migrate { contract_addr: contract, new_code_id: code_id, msg: msg.into() }
        } else if let Some(update) = decoded::<wasm::MsgUpdateAdmin>(message, "MsgUpdateAdmin") {
            WasmMsg::UpdateAdmin { contract_addr: update.contract, admin: update.new_admin }
        } else if let Some(upload) = decoded::<wasm::MsgStoreAndMigrateContract>(message, "MsgStoreAndMigrateContract")
        {
            let code = self.code_in_words(&upload.contract, &checksum_of_upload(&upload.wasm_byte_code));
            let (contract, arguments) = (self.name_of(&upload.contract), self.arguments(&upload.msg));
            return Ok(format!("{contract}: replace its code by new code, {code}{arguments}"));
        } else if let Some(sudo) = decoded::<wasm::MsgSudoContract>(message, "MsgSudoContract") {
            let (contract, arguments) = (self.name_of(&sudo.contract), self.arguments(&sudo.msg));
            return Ok(format!("{contract}: obey the validators' order{arguments}"));
        } else if message.type_url == "/cosmos.upgrade.v1beta1.MsgSoftwareUpgrade"
            && let Ok(upgrade::MsgSoftwareUpgrade { plan: Some(plan), .. }) = Message::decode(message.value.as_slice())
        {
            return Ok(upgrade_action(&plan));
        } else {
            return Ok(format!("chain: execute a message of the type {}", quote(&message.type_url)));
        };
        Ok(self.action(&on_contract.into()).await?.0)
    }
}

/// A message of the wasm module, if it has this name.
fn decoded<M: Message + Default>(message: &Any, name: &str) -> Option<M> {
    (message.type_url.strip_prefix("/cosmwasm.wasm.v1.")? == name).then(|| M::decode(message.value.as_slice()).ok())?
}

fn upgrade_action(plan: &upgrade::Plan) -> String {
    format!("chain: replace the validators' program by the upgrade {} at block {}", quote(&plan.name), plan.height)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use cosmrs::proto::cosmos::gov::v1 as gov;
    use nym_network::Network;
    use nyxd_client::{AccountId, Config, QueryClient};

    use super::*;

    #[tokio::test]
    async fn the_effect_comes_from_the_messages_and_an_unreadable_proposal_reaches_stakes() {
        let mixnet = AccountId::new("n", &[1; 32]).unwrap().to_string();
        let mut network = Network::local("http://127.0.0.1:1/", "http://127.0.0.1:1/").unwrap();
        network.details.contracts.mixnet_contract_address = Some(mixnet.clone());
        // None of these messages needs a query.
        let chain = QueryClient::connect(Config::new("http://127.0.0.1:1/".parse().unwrap())).unwrap();
        let release = tempfile::tempdir().unwrap();
        std::fs::write(release.path().join("mixnet_contract.wasm"), b"\0asm1").unwrap();
        let governance = Governance::new(chain, &network).unwrap().with_release(release.path().to_owned());

        let any = |name: &str, value: Vec<u8>| Any { type_url: name.to_owned(), value };
        let admin = wasm::MsgUpdateAdmin { contract: mixnet.clone(), new_admin: "n1x".into(), ..Default::default() };
        for (code, verdict) in
            [(b"\0asm1", "the same as in the installed "), (b"\0asm2", "which DIFFERS from the installed ")]
        {
            let upload = wasm::MsgStoreAndMigrateContract {
                contract: mixnet.clone(),
                wasm_byte_code: code.to_vec(),
                ..Default::default()
            };
            let message = any("/cosmwasm.wasm.v1.MsgStoreAndMigrateContract", upload.encode_to_vec());
            let action = governance.chain_action(&message).await.unwrap();
            assert!(action.starts_with(&format!("mixnet: replace its code by new code, {verdict}")), "{action}");
        }
        let sudo = wasm::MsgSudoContract { contract: mixnet, msg: br#"{"a":1}"#.to_vec(), ..Default::default() };
        let plan = Some(upgrade::Plan { name: "v2".into(), height: 900, ..Default::default() });
        let upgrade = upgrade::MsgSoftwareUpgrade { plan, ..Default::default() };
        let messages = vec![
            any("/cosmwasm.wasm.v1.MsgUpdateAdmin", admin.encode_to_vec()),
            any("/cosmwasm.wasm.v1.MsgSudoContract", sudo.encode_to_vec()),
            any("/cosmos.upgrade.v1beta1.MsgSoftwareUpgrade", upgrade.encode_to_vec()),
            any("/cosmos.bank.v1beta1.MsgSend", vec![]),
        ];
        let details = gov::Proposal { messages, title: "Routine upkeep".into(), ..Default::default() };
        let found = governance.chain_proposal(3, Some(details)).await.unwrap();
        let actions = [
            r#"mixnet: give "n1x" the right to replace its code, and with it all its funds"#,
            "mixnet: obey the validators' order (a: 1)",
            r#"chain: replace the validators' program by the upgrade "v2" at block 900"#,
            r#"chain: execute a message of the type "/cosmos.bank.v1beta1.MsgSend""#,
        ];
        assert_eq!((found.actions, found.reaches_stakes), (actions.map(str::to_owned).to_vec(), true));
        assert!(!governance.chain_proposal(4, Some(gov::Proposal::default())).await.unwrap().reaches_stakes);
        assert!(governance.chain_proposal(5, None).await.unwrap().reaches_stakes);
    }
}
