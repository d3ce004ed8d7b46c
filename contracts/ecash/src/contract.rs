//! Entry points: what a chain calls.

#[cfg(feature = "entry-points")]
use cosmwasm_std::entry_point;
use cosmwasm_std::{Binary, Coin, Deps, DepsMut, Env, MessageInfo, Reply, Response, Uint128};
use cw4::Cw4Contract;
use nym_contracts_common::quorum::proposal_id_of;
use nym_contracts_common::{administration, check_and_bump_contract_version, store_build_information};

use crate::constants::{CONTRACT_NAME, CONTRACT_VERSION, PACKAGE_NAME, TICKETBOOK_SIZE};
use crate::error::ContractError;
use crate::msg::{ExecuteMsg, InstantiateMsg, MigrateMsg, QueryMsg};
use crate::payouts::Terms;
use crate::prices::{ensure_possible, ensure_reduced};
use crate::proposals::PROPOSAL_REPLY;
use crate::state::{
    ADMIN, CONFIG, Config, DEFAULT_PRICE_AMOUNTS, DEFAULT_PRICE_DEPOSITS, EXPECTED_INVARIANTS, Invariants, MULTISIG,
    NEXT_DEPOSIT, PENDING_PROPOSAL, POOL_COUNTERS, PendingProposal, REDUCED_DEPOSITS, RecordedProposal,
    UNRECORDED_WORTH,
};
use crate::types::{PoolCounters, ProposalKind};
use crate::worth::value_older_deposits;
use crate::{blacklist, deposits, docket, forfeits, pardons, payouts, prices, proposals, queries, restriction, sweeps};

/// Begins a contract (`docs/protocol/quorum-contracts.md` §3.1).
///
/// # Errors
/// When an address is malformed, or a ticketbook would cost less than its tickets have base units.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn instantiate(
    mut deps: DepsMut,
    _env: Env,
    info: MessageInfo,
    msg: InstantiateMsg,
) -> Result<Response, ContractError> {
    ensure_no_coins(&info)?;
    let multisig = deps.api.addr_validate(&msg.multisig_addr)?;
    let config = Config {
        group_addr: Cw4Contract(deps.api.addr_validate(&msg.group_addr)?),
        holding_account: deps.api.addr_validate(&msg.holding_account)?,
        deposit_amount: msg.deposit_amount,
    };
    let nothing = Coin { denom: config.deposit_amount.denom.clone(), amount: Uint128::zero() };
    ADMIN.set(deps.branch(), Some(info.sender))?;
    MULTISIG.set(deps.branch(), Some(multisig))?;
    CONFIG.save(deps.storage, &config)?;
    EXPECTED_INVARIANTS.save(deps.storage, &Invariants { ticket_book_size: TICKETBOOK_SIZE })?;
    ensure_possible(deps.storage, &nothing.denom, &config.deposit_amount)?;
    NEXT_DEPOSIT.save(deps.storage, &0)?;
    // All deposits of this code are on record.
    UNRECORDED_WORTH.save(deps.storage, &config.deposit_amount.amount)?;
    DEFAULT_PRICE_DEPOSITS.save(deps.storage, &0)?;
    DEFAULT_PRICE_AMOUNTS.save(deps.storage, &nothing)?;
    let counters = PoolCounters {
        total_deposited: nothing.clone(),
        total_redeemed: nothing,
        tickets_requested_and_not_redeemed: 0,
    };
    POOL_COUNTERS.save(deps.storage, &counters)?;
    cw2::set_contract_version(deps.storage, CONTRACT_NAME, CONTRACT_VERSION)?;
    store_build_information(deps.storage, PACKAGE_NAME, CONTRACT_VERSION)?;
    Ok(Response::new())
}

/// Carries out a message (`docs/protocol/quorum-contracts.md` §3.2, §15.1).
///
/// # Errors
/// When the message is refused; each reason is a [`ContractError`].
#[cfg_attr(feature = "entry-points", entry_point)]
#[inline(never)]
pub fn execute(deps: DepsMut, env: Env, info: MessageInfo, msg: ExecuteMsg) -> Result<Response, ContractError> {
    // The handlers are `#[inline(never)]`: merged into this function they need more local variables than the 100 that
    // a chain allows.
    let env = &env;
    if !takes_coins(&msg) {
        ensure_no_coins(&info)?;
    }
    match msg {
        ExecuteMsg::DepositTicketBookFunds { identity_key } => deposits::deposit(deps, env, &info, &identity_key),
        ExecuteMsg::TopUpDeposit { deposit_id } => deposits::top_up(deps, env, &info, deposit_id),
        ExecuteMsg::PaySubsidy { address } => deposits::pay_subsidy(deps, &info, &address),
        ExecuteMsg::RequestRedemption { commitment_bs58, number_of_tickets } => {
            payouts::request_redemption(deps, env, &info, commitment_bs58, number_of_tickets)
        }
        ExecuteMsg::RedeemTickets { n, gw: _ } => payouts::redeem_tickets(deps, &info, n),
        ExecuteMsg::RequestPayout { commitment_bs58, number_of_tickets } => {
            payouts::request_payout(deps, env, &info, commitment_bs58, number_of_tickets, &Terms::default())
        }
        ExecuteMsg::PayForTickets { n, gw, commitment_bs58 } => {
            payouts::pay_for_tickets(deps, env, &info, n, &gw, &commitment_bs58, &Terms::default())
        }
        ExecuteMsg::RequestPayoutTo { commitment_bs58, number_of_tickets, payee } => {
            let terms = Terms { payee: Some(payee), served_by: None };
            payouts::request_payout(deps, env, &info, commitment_bs58, number_of_tickets, &terms)
        }
        ExecuteMsg::PayForTicketsTo { n, gw, commitment_bs58, payee } => {
            let terms = Terms { payee: Some(payee), served_by: None };
            payouts::pay_for_tickets(deps, env, &info, n, &gw, &commitment_bs58, &terms)
        }
        ExecuteMsg::RequestDatedPayout { commitment_bs58, number_of_tickets, payee, served_by } => {
            let terms = Terms { payee, served_by: Some(served_by) };
            payouts::request_payout(deps, env, &info, commitment_bs58, number_of_tickets, &terms)
        }
        ExecuteMsg::PayForDatedTickets { n, gw, commitment_bs58, payee, served_by } => {
            let terms = Terms { payee, served_by: Some(served_by) };
            payouts::pay_for_tickets(deps, env, &info, n, &gw, &commitment_bs58, &terms)
        }
        ExecuteMsg::ProposeSweep { recipient } => sweeps::propose_sweep(deps, env, &info, recipient),
        ExecuteMsg::BeginSweep { recipient, changes, until } => {
            sweeps::begin_sweep(deps, env, &info, recipient.as_deref(), changes, until)
        }
        ExecuteMsg::FinishSweep {} => sweeps::finish_sweep(deps, env),

        ExecuteMsg::UpdateAdmin { admin } => administration::update_admin(&ADMIN, deps, info, &admin),
        ExecuteMsg::OfferAdmin { admin } => administration::offer_admin(&ADMIN, deps, &info, admin.as_deref()),
        ExecuteMsg::AcceptAdmin {} => administration::accept_admin(&ADMIN, deps, info),
        ExecuteMsg::UpdateDefaultDepositValue { new_deposit } => prices::update_default(deps, env, &info, new_deposit),
        ExecuteMsg::SetReducedDepositPrice { address, deposit } => prices::set_reduced(deps, &info, &address, deposit),
        ExecuteMsg::RemoveReducedDepositPrice { address } => prices::remove_reduced(deps, &info, &address),
        ExecuteMsg::RestrictPayouts { mixnet_contract } => {
            restriction::restrict(deps, &info, mixnet_contract.as_deref())
        }
        ExecuteMsg::PausePayouts { duration_secs } => restriction::pause(deps, env, &info, duration_secs),
        ExecuteMsg::AdoptSharedKey {} => blacklist::adopt_shared_key(deps, env, &info),
        ExecuteMsg::ProposeAdminAction { action } => proposals::propose_admin_action(deps, env, &info, action),
        ExecuteMsg::CarryOutAdminAction { action, changes, until } => {
            proposals::carry_out_admin_action(deps, env, info, action, changes, until)
        }

        ExecuteMsg::ProposeToBlacklist { public_key: _ } => Err(ContractError::BlacklistingNeedsEvidence),
        ExecuteMsg::ProposeBlacklisting { public_key, evidence } => {
            blacklist::propose_blacklisting(deps, env, &info, public_key, evidence)
        }
        ExecuteMsg::AddToBlacklist { public_key } => blacklist::add_to_blacklist(deps, env, &info, public_key),
        ExecuteMsg::DropRejectedBlacklisting { public_key } => blacklist::drop_rejected(deps, env, public_key),
        ExecuteMsg::ProposeForfeit { deposit_id, public_key, evidence } => {
            forfeits::propose_forfeit(deps, env, &info, deposit_id, public_key, evidence)
        }
        ExecuteMsg::ForfeitDeposit { deposit_id, public_key } => {
            forfeits::forfeit_deposit(deps, env, &info, deposit_id, public_key)
        }
        ExecuteMsg::ProposePardon { pardon } => pardons::propose_pardon(deps, env, &info, &pardon),
        ExecuteMsg::RemoveFromBlacklist { public_key, proposal_id } => {
            pardons::remove_from_blacklist(deps, env, &info, &public_key, proposal_id)
        }
        ExecuteMsg::ReleaseDeposit { deposit_id } => pardons::release_deposit(deps, env, &info, deposit_id),
    }
}

const fn takes_coins(msg: &ExecuteMsg) -> bool {
    matches!(
        msg,
        ExecuteMsg::DepositTicketBookFunds { .. } | ExecuteMsg::TopUpDeposit { .. } | ExecuteMsg::PaySubsidy { .. }
    )
}

/// No message could give them back.
fn ensure_no_coins(info: &MessageInfo) -> Result<(), ContractError> {
    if info.funds.is_empty() { Ok(()) } else { Err(ContractError::NoCoinsTaken) }
}

/// Hears from the multisig which number a proposal got.
///
/// # Errors
/// When it does not tell.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn reply(deps: DepsMut, env: Env, reply: Reply) -> Result<Response, ContractError> {
    answered(deps, &env, reply)
}

/// Answers a question (`docs/protocol/quorum-contracts.md` §3.3, §15.1).
///
/// # Errors
/// When an address or commitment is malformed, or storage contradicts itself.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn query(deps: Deps, env: Env, msg: QueryMsg) -> Result<Binary, ContractError> {
    queries::answer(deps, &env, msg)
}

/// Moves the contract to this code (`docs/protocol/quorum-contracts.md` §3.7).
///
/// # Errors
/// When the stored contract is another or newer one, or a reduced price is impossible.
#[cfg_attr(feature = "entry-points", entry_point)]
pub fn migrate(deps: DepsMut, _env: Env, msg: MigrateMsg) -> Result<Response, ContractError> {
    store_build_information(deps.storage, PACKAGE_NAME, CONTRACT_VERSION)?;
    check_and_bump_contract_version(deps.storage, CONTRACT_NAME, CONTRACT_VERSION)?;
    // Contracts from before prices differed counted no deposits by price: all were at the default price then.
    if DEFAULT_PRICE_DEPOSITS.may_load(deps.storage)?.is_none() {
        let (count, counters) = (NEXT_DEPOSIT.load(deps.storage)?, POOL_COUNTERS.load(deps.storage)?);
        DEFAULT_PRICE_DEPOSITS.save(deps.storage, &count)?;
        DEFAULT_PRICE_AMOUNTS.save(deps.storage, &counters.total_deposited)?;
    }
    if !UNRECORDED_WORTH.exists(deps.storage) {
        value_older_deposits(deps.storage, msg.worth_of_older_deposits)?;
    }
    for account in msg.initial_whitelist {
        let address = deps.api.addr_validate(account.address.as_str())?;
        ensure_reduced(deps.storage, &account.deposit)?;
        REDUCED_DEPOSITS.save(deps.storage, &address, &account.deposit)?;
    }
    Ok(Response::new())
}

/// Remembers the proposal that the multisig has made, and tells its number.
#[inline(never)]
fn answered(deps: DepsMut, env: &Env, reply: Reply) -> Result<Response, ContractError> {
    if reply.id != PROPOSAL_REPLY {
        return Err(ContractError::UnknownReply { id: reply.id });
    }
    let proposal_id = proposal_id_of(reply)?;
    let pending = PENDING_PROPOSAL.load(deps.storage)?;
    PENDING_PROPOSAL.remove(deps.storage);
    let mut commitment = None;
    let kind = match pending {
        PendingProposal::Plain { kind } => kind,
        PendingProposal::Redemption { gateway, commitment_bs58, number_of_tickets } => {
            payouts::redemption_proposed(deps.storage, proposal_id, &gateway, commitment_bs58, number_of_tickets)?;
            ProposalKind::Redemption
        }
        PendingProposal::Blacklist { public_key, proposer, evidence } => {
            blacklist::proposed(deps.storage, env, proposal_id, public_key, proposer, evidence)?;
            ProposalKind::Blacklisting
        }
        PendingProposal::Forfeit { deposit_id, public_key, proposer, evidence } => {
            forfeits::proposed(deps.storage, env, proposal_id, deposit_id, public_key, proposer, evidence)?;
            ProposalKind::Forfeit
        }
        PendingProposal::Payout { gateway, commitment: tickets, number_of_tickets } => {
            payouts::proposed(deps.storage, env, proposal_id, gateway, &tickets, number_of_tickets)?;
            commitment = Some(tickets.into());
            ProposalKind::Payout
        }
    };
    docket::enter(deps, env, proposal_id, &RecordedProposal { kind, commitment })?;
    Ok(Response::new().set_data(proposal_id.to_be_bytes()))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use cosmwasm_std::testing::{MockApi, MockQuerier, MockStorage, mock_dependencies, mock_env};
    use cosmwasm_std::{Addr, OwnedDeps, Storage, SubMsgResult, coin, from_json, to_json_vec};

    use super::*;
    use crate::msg::{DepositsStatistics, IssuanceStandingResponse, PoolResponse};
    use crate::state::{DEPOSITS, save_deposit_key};

    /// What scenarios cannot reach, because it needs the storage of other code. What else is refused is tested beside the
    /// check.
    #[test]
    fn newer_contracts_cannot_be_migrated_from() {
        let mut deps = mock_dependencies();
        cw2::set_contract_version(&mut deps.storage, CONTRACT_NAME, "99.0.0").unwrap();
        let refusal = migrate(deps.as_mut(), mock_env(), MigrateMsg::default()).unwrap_err();
        assert!(refusal.to_string().contains("the stored version 99.0.0 is newer"), "{refusal}");
    }

    /// Storage from before prices differed, under the old name of the price.
    #[test]
    fn deposits_of_older_code_were_at_the_default_price() {
        let mut deps = mock_dependencies();
        cw2::set_contract_version(&mut deps.storage, CONTRACT_NAME, "0.1.0").unwrap();
        let config =
            r#"{"group_addr":"g","holding_account":"h","default_deposit_amount":{"denom":"unym","amount":"75"}}"#;
        deps.storage.set(b"config", config.as_bytes());
        NEXT_DEPOSIT.save(&mut deps.storage, &3).unwrap();
        let counters = PoolCounters {
            total_deposited: coin(225, "unym"),
            total_redeemed: coin(0, "unym"),
            tickets_requested_and_not_redeemed: 0,
        };
        POOL_COUNTERS.save(&mut deps.storage, &counters).unwrap();
        migrate(deps.as_mut(), mock_env(), MigrateMsg::default()).unwrap();
        let answer = query(deps.as_ref(), mock_env(), QueryMsg::GetDepositsStatistics {}).unwrap();
        let statistics: DepositsStatistics = from_json(&answer).unwrap();
        assert_eq!(statistics.total_deposits_made_with_default_price, 3);
        assert_eq!(statistics.total_deposited_with_default_price, coin(225, "unym"));
        let price: Coin =
            from_json(query(deps.as_ref(), mock_env(), QueryMsg::GetDefaultDepositAmount {}).unwrap()).unwrap();
        assert_eq!(price, coin(75, "unym"));

        save_deposit_key(&mut deps.storage, 1, &[7; 32]);
        let standing: IssuanceStandingResponse = from_json(
            query(
                deps.as_ref(),
                mock_env(),
                QueryMsg::GetIssuanceStanding { deposit_id: 1, public_key: String::new() },
            )
            .unwrap(),
        )
        .unwrap();
        assert!(standing.deposit.is_some() && standing.missing.is_none());

        // A deposit that is no key, and a ticketbook size that has changed.
        deps.storage.set(&DEPOSITS.key(0), &[7; 31]);
        let refusal = query(deps.as_ref(), mock_env(), QueryMsg::GetDeposit { deposit_id: 0 }).unwrap_err();
        assert_eq!(refusal, ContractError::MalformedDeposit { deposit_id: 0, length: 31 });
        EXPECTED_INVARIANTS.save(&mut deps.storage, &Invariants { ticket_book_size: 49 }).unwrap();
        let refusal = ensure_reduced(&deps.storage, &coin(60, "unym")).unwrap_err();
        assert_eq!(refusal, ContractError::TicketbookSizeChanged { stored: 49, compiled: 50 });
    }

    /// Storage of code that has not recorded what each deposit has brought in: a thousand units each, but for some of a
    /// proxy.
    fn older_deposits(full: u32, of_proxy: u32, reduced: u128) -> OwnedDeps<MockStorage, MockApi, MockQuerier> {
        let mut deps = mock_dependencies();
        cw2::set_contract_version(&mut deps.storage, CONTRACT_NAME, "0.1.0").unwrap();
        let config = r#"{"group_addr":"g","holding_account":"h","deposit_amount":{"denom":"unym","amount":"1000"}}"#;
        deps.storage.set(b"config", config.as_bytes());
        EXPECTED_INVARIANTS.save(&mut deps.storage, &Invariants { ticket_book_size: 50 }).unwrap();
        ADMIN.set(deps.as_mut(), Some(Addr::unchecked("admin"))).unwrap();
        NEXT_DEPOSIT.save(&mut deps.storage, &(full + of_proxy)).unwrap();
        let paid = u128::from(full) * 1000;
        DEFAULT_PRICE_DEPOSITS.save(&mut deps.storage, &full).unwrap();
        DEFAULT_PRICE_AMOUNTS.save(&mut deps.storage, &coin(paid, "unym")).unwrap();
        let counters = PoolCounters {
            total_deposited: coin(paid + u128::from(of_proxy) * reduced, "unym"),
            total_redeemed: coin(0, "unym"),
            tickets_requested_and_not_redeemed: 0,
        };
        POOL_COUNTERS.save(&mut deps.storage, &counters).unwrap();
        save_deposit_key(&mut deps.storage, 7, &[7; 32]);
        deps
    }

    /// What a ticketbook is paid with, and what is missing from an old deposit, so many days after the migration.
    fn standing_after(deps: Deps, days: u64) -> (Coin, Option<Coin>) {
        let mut env = mock_env();
        env.block.time = env.block.time.plus_days(days);
        let pool: PoolResponse = from_json(query(deps, env.clone(), QueryMsg::GetPool {}).unwrap()).unwrap();
        let question = QueryMsg::GetIssuanceStanding { deposit_id: 7, public_key: String::new() };
        let standing: IssuanceStandingResponse = from_json(query(deps, env, question).unwrap()).unwrap();
        (pool.paid_per_ticketbook, standing.missing)
    }

    #[test]
    fn one_cheap_deposit_before_a_migration_devalues_no_others() {
        let mut deps = older_deposits(1000, 1, 100);
        migrate(deps.as_mut(), mock_env(), MigrateMsg::default()).unwrap();
        for days in [0, 15, 400] {
            assert_eq!(standing_after(deps.as_ref(), days), (coin(999, "unym"), None));
        }
    }

    /// A proxy has bought ten ticketbooks for a tenth of the price. All twenty can be paid for, whoever comes first.
    #[test]
    fn tickets_of_older_deposits_are_paid_with_what_those_brought_in() {
        let mut deps = older_deposits(10, 10, 100);
        for _ in 0..2 {
            migrate(deps.as_mut(), mock_env(), MigrateMsg::default()).unwrap();
        }
        assert_eq!(standing_after(deps.as_ref(), 400), (coin(550, "unym"), None));
        // When the price rises they need a top-up after two weeks, and are over after five.
        let admin = MessageInfo { sender: Addr::unchecked("admin"), funds: vec![] };
        let message = ExecuteMsg::UpdateDefaultDepositValue { new_deposit: coin(1001, "unym") };
        execute(deps.as_mut(), mock_env(), admin, message).unwrap();
        assert_eq!(standing_after(deps.as_ref(), 14), (coin(550, "unym"), None));
        assert_eq!(standing_after(deps.as_ref(), 15), (coin(550, "unym"), Some(coin(451, "unym"))));
        assert_eq!(standing_after(deps.as_ref(), 37), (coin(1001, "unym"), Some(coin(451, "unym"))));
    }

    /// Most of the old tickets have expired, and what was paid for them is left.
    #[test]
    fn who_migrates_may_name_the_worth_of_older_deposits() {
        let mut deps = older_deposits(10, 10, 100);
        let worth = |amount, denom: &str| MigrateMsg {
            worth_of_older_deposits: Some(coin(amount, denom)),
            ..MigrateMsg::default()
        };
        for wrong in [worth(49, "unym"), worth(1000, "unyx")] {
            migrate(deps.as_mut(), mock_env(), wrong).unwrap_err();
        }
        migrate(deps.as_mut(), mock_env(), worth(1000, "unym")).unwrap();
        assert_eq!(standing_after(deps.as_ref(), 0), (coin(1000, "unym"), None));
    }

    #[test]
    fn replies_that_nobody_asked_for_are_refused() {
        let mut deps = mock_dependencies();
        let answer = |id| Reply { id, payload: Binary::default(), gas_used: 0, result: SubMsgResult::Err("no".into()) };
        assert_eq!(reply(deps.as_mut(), mock_env(), answer(7)), Err(ContractError::UnknownReply { id: 7 }));
        assert!(matches!(reply(deps.as_mut(), mock_env(), answer(1)), Err(ContractError::ProposalReply(_))));
    }

    #[test]
    fn the_old_spelling_of_a_price_change_is_taken() {
        let old = br#"{"update_deposit_value":{"new_deposit":{"denom":"unym","amount":"75"}}}"#;
        let message: ExecuteMsg = from_json(old).unwrap();
        let new = r#"{"update_default_deposit_value":{"new_deposit":{"denom":"unym","amount":"75"}}}"#;
        assert_eq!(String::from_utf8(to_json_vec(&message).unwrap()).unwrap(), new);
    }
}
