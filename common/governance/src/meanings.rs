//! What each message of each contract does, and whether it can reach stakes.
//!
//! Every match names all variants, so a new message does not compile until it is explained here. Where an enum is
//! `non_exhaustive`, these lints refuse a wildcard that covers a known variant.
#![deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]

use nyxd_client::dkg::contract::msg as dkg;
use nyxd_client::ecash::contract::msg as ecash;
use nyxd_client::group::contract::msg as group;
use nyxd_client::leases::names::msg as names;
use nyxd_client::leases::services::msg as services;
use nyxd_client::mixnet::contract::msg as mixnet;
use nyxd_client::multisig::contract::msg as multisig;
use nyxd_client::network_monitors::contract::msg as monitors;
use nyxd_client::vesting::contract::msg as vesting;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::Message;

#[derive(Clone, Copy)]
pub(crate) struct Meaning {
    /// `None` for a message that is not meant for an admin, which is shown by its name.
    pub(crate) text: Option<&'static str>,
    /// It can move stake, change what stake earns or when it can leave, or change who can do so.
    pub(crate) reaches_stakes: bool,
}

const REACHING_BY_NAME: Meaning = Meaning { text: None, reaches_stakes: true };
const ORDINARY_BY_NAME: Meaning = Meaning { text: None, reaches_stakes: false };

fn reaching(text: &'static str) -> Meaning {
    Meaning { text: Some(text), reaches_stakes: true }
}

fn ordinary(text: &'static str) -> Meaning {
    Meaning { text: Some(text), reaches_stakes: false }
}

pub(crate) fn meaning(message: &Message) -> Option<Meaning> {
    match message {
        Message::Mixnet(message) => Some(of_mixnet(message)),
        Message::Vesting(message) => Some(of_vesting(message)),
        Message::Monitors(message) => Some(of_monitors(message)),
        Message::Names(message) => Some(of_names(message)),
        Message::Services(message) => Some(of_services(message)),
        Message::Group(message) => Some(of_group(message)),
        Message::Multisig(message) => of_multisig(message),
        Message::Ecash(message) => Some(of_ecash(message)),
        Message::Dkg(message) => Some(of_dkg(message)),
    }
}

/// An admin's action has the JSON of the message of the same name.
fn of_action<M: DeserializeOwned>(action: &impl Serialize, of_message: fn(&M) -> Meaning) -> Meaning {
    serde_json::to_value(action)
        .and_then(serde_json::from_value)
        .map_or(REACHING_BY_NAME, |message| of_message(&message))
}

fn of_mixnet(message: &mixnet::ExecuteMsg) -> Meaning {
    use mixnet::ExecuteMsg as M;
    match message {
        M::OfferAdmin { .. } => reaching("offer its administration to an account"),
        M::AcceptAdmin { .. } => ordinary("accept its administration"),
        M::UpdateAdmin { .. } => reaching("give its administration to an account"),
        M::UpdateRewardingParams { .. } => reaching("change the rewards or places"),
        M::UpdateActiveSetDistribution { .. } => reaching("change how many nodes get each role"),
        M::UpdateIntervalConfig { .. } => reaching("change the length of epochs"),
        M::UpdateKeyValidity { .. } => ordinary("change how long Sphinx keys are valid"),
        M::UpdateContractStateParams { .. } => reaching("change the limits for operators and delegators"),
        M::UpdateCurrentNymNodeSemver { .. } => reaching("set the release that nodes are scored against"),
        M::CarryOutNodeRemoval { .. } | M::RemoveNymNode { .. } => reaching("unbond a node"),
        M::UpdateRewarders(_) | M::UpdateRewardingValidatorAddress { .. } => {
            reaching("change who advances epochs and decides the rewards")
        }
        M::UpdateMultisig { .. } => reaching("change whose votes can remove nodes"),
        M::AdminMigrateVestedMixNode(_)
        | M::AdminMigrateVestedDelegation(_)
        | M::AdminBatchMigrateVestedDelegations { .. } => reaching("turn vested stake into ordinary stake"),
        M::RequireEpochApprovals { .. } => reaching("set whether each epoch's rewards need the signers' approval"),
        M::UpdateStakeFloors { .. } => ordinary("set the least stake that clients demand of each hop"),
        M::BondNymNode { .. }
        | M::UnbondNymNode { .. }
        | M::UpdateNodeConfig { .. }
        | M::PledgeMore { .. }
        | M::DecreasePledge { .. }
        | M::UpdateCostParams { .. }
        | M::WithdrawOperatorReward { .. }
        | M::Delegate { .. }
        | M::Undelegate { .. }
        | M::WithdrawDelegatorReward { .. }
        | M::BeginEpochTransition { .. }
        | M::RewardNode { .. }
        | M::ReconcileEpochEvents { .. }
        | M::AssignRoles { .. }
        | M::TakeEpochTransition { .. }
        | M::ProposeEpoch { .. }
        | M::ApproveEpoch { .. }
        | M::ApproveRoles { .. }
        | M::AdvanceEpoch { .. }
        | M::ApproveDescriptions { .. }
        | M::CompleteExit { .. }
        | M::UndelegatePart { .. }
        | M::Redelegate { .. }
        | M::CancelMove { .. }
        | M::ProposeNodeRemoval { .. }
        | M::WithdrawUnpaid { .. }
        | M::ReturnDelegations { .. }
        | M::CancelRequest { .. }
        | M::OfferNode { .. }
        | M::AcceptNode { .. }
        | M::UpdateIdentityKey { .. }
        | M::BondMixnode { .. }
        | M::BondGateway { .. }
        | M::UnbondMixnode { .. }
        | M::UpdateMixnodeConfig { .. }
        | M::MigrateMixnode { .. }
        | M::UnbondGateway { .. }
        | M::UpdateGatewayConfig { .. }
        | M::MigrateGateway { .. }
        | M::MigrateVestedMixNode { .. }
        | M::MigrateVestedDelegation { .. }
        | M::BondNymNodeOnBehalf { .. }
        | M::BondMixnodeOnBehalf { .. }
        | M::PledgeMoreOnBehalf(_)
        | M::DecreasePledgeOnBehalf { .. }
        | M::UnbondMixnodeOnBehalf(_)
        | M::UpdateMixnodeCostParamsOnBehalf { .. }
        | M::UpdateMixnodeConfigOnBehalf { .. }
        | M::BondGatewayOnBehalf { .. }
        | M::UnbondGatewayOnBehalf(_)
        | M::UpdateGatewayConfigOnBehalf { .. }
        | M::DelegateToMixnodeOnBehalf(_)
        | M::UndelegateFromMixnodeOnBehalf(_)
        | M::WithdrawOperatorRewardOnBehalf(_)
        | M::WithdrawDelegatorRewardOnBehalf { .. } => REACHING_BY_NAME,
    }
}

fn of_vesting(message: &vesting::ExecuteMsg) -> Meaning {
    use vesting::ExecuteMsg as M;
    match message {
        M::OfferAdmin { .. } => reaching("offer its administration to an account"),
        M::AcceptAdmin { .. } => ordinary("accept its administration"),
        M::CreateAccount { .. } => reaching("create a vesting account"),
        M::UpdateLockedPledgeCap { .. } => reaching("change how much locked coin an account may stake"),
        M::UpdateMixnetAddress { .. } => reaching("change the contract that receives vested stake"),
        M::WithdrawVestedCoins { .. }
        | M::TransferOwnership { .. }
        | M::UpdateStakingAddress { .. }
        | M::DelegateToMixnode { .. }
        | M::UndelegateFromMixnode { .. }
        | M::BondNymNode { .. }
        | M::BondMixnode { .. }
        | M::PledgeMore { .. }
        | M::DecreasePledge { .. }
        | M::UnbondMixnode { .. }
        | M::BondGateway { .. }
        | M::UnbondGateway { .. }
        | M::UpdateMixnodeConfig { .. }
        | M::UpdateGatewayConfig { .. }
        | M::UpdateMixnodeCostParams { .. }
        | M::ClaimOperatorReward { .. }
        | M::ClaimDelegatorReward { .. }
        | M::TrackReward { .. }
        | M::TrackUndelegation { .. }
        | M::TrackUnbondMixnode { .. }
        | M::TrackDecreasePledge { .. }
        | M::TrackUnbondGateway { .. }
        | M::TrackMigratedMixnode { .. }
        | M::TrackMigratedDelegation { .. } => REACHING_BY_NAME,
    }
}

fn of_monitors(message: &monitors::ExecuteMsg) -> Meaning {
    use monitors::ExecuteMsg as M;
    match message {
        M::OfferAdmin { .. } => ordinary("offer its administration to an account"),
        M::AcceptAdmin { .. } => ordinary("accept its administration"),
        M::UpdateAdmin { .. } => ordinary("give its administration to an account"),
        M::AuthoriseNetworkMonitorOrchestrator { .. } => ordinary("let an account authorise network monitors"),
        M::RevokeNetworkMonitorOrchestrator { .. } => ordinary("stop an account from authorising network monitors"),
        M::UpdateExitPolicy { .. } => ordinary("change the ports that exits connect to"),
        M::UpdateOrchestratorIdentityKey { .. }
        | M::AuthoriseNetworkMonitor { .. }
        | M::RevokeNetworkMonitor { .. }
        | M::RevokeAllNetworkMonitors => ORDINARY_BY_NAME,
    }
}

fn of_names(message: &names::ExecuteMsg) -> Meaning {
    use names::ExecuteMsg as M;
    match message {
        M::OfferAdmin { .. } => ordinary("offer its administration to an account"),
        M::AcceptAdmin { .. } => ordinary("accept its administration"),
        M::UpdateDepositRequired { .. } => ordinary("set the deposit for an entry"),
        M::Register { .. } | M::DeleteId { .. } | M::DeleteName { .. } | M::Renew { .. } | M::Sweep { .. } => {
            ORDINARY_BY_NAME
        }
    }
}

fn of_services(message: &services::ExecuteMsg) -> Meaning {
    use services::ExecuteMsg as M;
    match message {
        M::OfferAdmin { .. } => ordinary("offer its administration to an account"),
        M::AcceptAdmin { .. } => ordinary("accept its administration"),
        M::UpdateDepositRequired { .. } => ordinary("set the deposit for an entry"),
        M::Announce { .. } | M::DeleteId { .. } | M::DeleteNymAddress { .. } | M::Renew { .. } | M::Sweep { .. } => {
            ORDINARY_BY_NAME
        }
    }
}

fn of_group(message: &group::ExecuteMsg) -> Meaning {
    use group::ExecuteMsg as M;
    match message {
        M::OfferAdmin { .. } => reaching("offer its administration to an account"),
        M::AcceptAdmin { .. } => ordinary("accept its administration"),
        M::UpdateAdmin { .. } => reaching("give its administration to an account"),
        M::UpdateMembers { .. } => ordinary("change the members"),
        M::AddHook { .. } => reaching("let a contract hear of, and refuse, every change of members"),
        M::RemoveHook { .. } => ordinary("stop telling a contract of changes of members"),
    }
}

fn of_multisig(message: &multisig::AnyExecuteMsg) -> Option<Meaning> {
    use multisig::AnyExecuteMsg as M;
    Some(match message {
        M::UpdateRules { .. } => reaching("change the rules of voting"),
        M::Cancel { .. } => ordinary("cancel a proposal"),
        M::SetGovernanceKey { .. } => ordinary("give a member's manual votes to this key"),
        M::SetRpcEndpoints { .. } => ordinary("publish the RPC endpoints for newcomers"),
        M::Propose { .. } | M::ProposeGovernance { .. } | M::Vote { .. } | M::Execute { .. } => REACHING_BY_NAME,
        M::Close { .. }
        | M::MemberChangedHook(_)
        | M::EnsureGovernable { .. }
        | M::AdvancePayouts { .. }
        | M::IndexProposals { .. } => ORDINARY_BY_NAME,
        _ => return None,
    })
}

fn of_ecash(message: &ecash::ExecuteMsg) -> Meaning {
    use ecash::ExecuteMsg as M;
    match message {
        M::CarryOutAdminAction { action, .. } => of_action(action, of_ecash),
        M::BeginSweep { recipient: None, .. } => ordinary("cancel the sweep"),
        M::BeginSweep { .. } => {
            ordinary("let all ticketbook deposits expire, and pay what is unredeemed to an account")
        }
        M::OfferAdmin { .. } => ordinary("offer its administration to an account"),
        M::AcceptAdmin { .. } => ordinary("accept its administration"),
        M::UpdateAdmin { .. } => ordinary("give its administration to an account"),
        M::UpdateDefaultDepositValue { .. } => ordinary("set the price of a ticketbook"),
        M::SetReducedDepositPrice { .. } => ordinary("give an account a reduced price for ticketbooks"),
        M::RemoveReducedDepositPrice { .. } => ordinary("end an account's reduced price for ticketbooks"),
        M::AddToBlacklist { .. } => ordinary("blacklist a key"),
        M::RemoveFromBlacklist { .. } => ordinary("remove a key from the blacklist"),
        M::ForfeitDeposit { .. } => ordinary("withhold a deposit"),
        M::ReleaseDeposit { .. } => ordinary("release a withheld deposit"),
        M::RedeemTickets { .. }
        | M::PayForTickets { .. }
        | M::PayForTicketsTo { .. }
        | M::PayForDatedTickets { .. } => ordinary("pay for tickets"),
        M::RestrictPayouts { mixnet_contract: None } => ordinary("pay anyone for tickets"),
        M::RestrictPayouts { .. } => ordinary("pay for tickets only to owners of bonded nodes"),
        M::PausePayouts { .. } => ordinary("pause the payouts for tickets"),
        M::AdoptSharedKey { .. } => ordinary("let clients buy under the shared key, which then cannot be blacklisted"),
        M::DepositTicketBookFunds { .. }
        | M::RequestRedemption { .. }
        | M::ProposeToBlacklist { .. }
        | M::TopUpDeposit { .. }
        | M::PaySubsidy { .. }
        | M::ProposeBlacklisting { .. }
        | M::DropRejectedBlacklisting { .. }
        | M::ProposeForfeit { .. }
        | M::ProposePardon { .. }
        | M::RequestPayout { .. }
        | M::RequestPayoutTo { .. }
        | M::RequestDatedPayout { .. }
        | M::ProposeSweep { .. }
        | M::FinishSweep { .. }
        | M::ProposeAdminAction { .. } => ORDINARY_BY_NAME,
    }
}

fn of_dkg(message: &dkg::ExecuteMsg) -> Meaning {
    use dkg::ExecuteMsg as M;
    match message {
        M::CarryOutAdminAction { action, .. } => of_action(action, of_dkg),
        M::OfferAdmin { .. } => ordinary("offer its administration to an account"),
        M::AcceptAdmin { .. } => ordinary("accept its administration"),
        M::UpdateAdmin { .. } => ordinary("give its administration to an account"),
        M::InitiateDkg { .. } => ordinary("make the first key"),
        M::TriggerResharing { .. } => ordinary("give the members new shares of the same key"),
        M::TriggerReset { .. } => ordinary("make a new key"),
        M::CancelCeremony { .. } => ordinary("end the running ceremony"),
        M::EndKeyGeneration { .. } => ordinary("revoke a replaced key"),
        M::UpdateTimeConfiguration { .. } => ordinary("change how long a ceremony's phases last"),
        M::UpdateCeremonyRules { .. } => ordinary("change the rules of ceremonies"),
        M::RegisterDealer { .. }
        | M::CommitDealingsMetadata { .. }
        | M::CommitDealingsChunk { .. }
        | M::CommitVerificationKeyShare { .. }
        | M::VerifyVerificationKeyShare { .. }
        | M::AdvanceEpochState { .. }
        | M::TransferOwnership { .. }
        | M::UpdateAnnounceAddress { .. }
        | M::UpdateIdentityKey { .. }
        | M::ProposeAdminAction { .. }
        | M::PruneDealings { .. } => ORDINARY_BY_NAME,
    }
}
