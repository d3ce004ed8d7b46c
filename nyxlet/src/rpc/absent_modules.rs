//! Modules that this chain does not have, but that wallets and explorers ask about before they show anything
//! (`docs/protocol/faces.md`, 6). What is answered is true: one validator, nothing staked, minted, proposed or granted.

use cosmos_sdk_proto::Timestamp;
use cosmos_sdk_proto::cosmos::bank::v1beta1 as bank;
use cosmos_sdk_proto::cosmos::base::query::v1beta1::PageResponse;
use cosmos_sdk_proto::cosmos::distribution::v1beta1 as distribution;
use cosmos_sdk_proto::cosmos::mint::v1beta1 as mint;
use cosmos_sdk_proto::cosmos::slashing::v1beta1 as slashing;
use cosmos_sdk_proto::cosmos::staking::v1beta1 as staking;
use prost::Message;

use super::tx_service::{self, ServiceError};
use super::{Rpc, query};
use crate::address;
use crate::config::DENOMS;

const BOND_DENOM: &str = DENOMS[1];

type Outcome = Result<Vec<u8>, ServiceError>;

/// Answers a gRPC path; `None` when the path belongs to somebody else, or nothing true can be said.
pub(super) fn answer(rpc: &Rpc, path: &str, request: &[u8], height: i64) -> Option<Outcome> {
    Some(match path.strip_prefix("/cosmos.")?.split_once(".Query/")? {
        ("staking.v1beta1", "Params") => Ok(staking_params()),
        ("staking.v1beta1", "Pool") => pool(rpc, height),
        ("staking.v1beta1", "Validators") => validators(rpc, request),
        ("staking.v1beta1", "Validator") => named_validator(rpc, request)
            .map(|validator| staking::QueryValidatorResponse { validator: Some(validator) }.encode_to_vec()),
        ("staking.v1beta1", "ValidatorDelegations" | "ValidatorUnbondingDelegations") => {
            named_validator(rpc, request).map(|_| empty_list())
        }
        ("staking.v1beta1", "DelegatorDelegations" | "DelegatorUnbondingDelegations" | "DelegatorValidators")
        | ("authz.v1beta1", "GranterGrants" | "GranteeGrants")
        | ("feegrant.v1beta1", "Allowances") => check_account(request).map(|()| empty_list()),
        ("staking.v1beta1", "Redelegations") | ("gov.v1" | "gov.v1beta1", "Proposals") => Ok(empty_list()),
        ("distribution.v1beta1", "DelegationTotalRewards") => check_account(request).map(|()| Vec::new()),
        ("distribution.v1beta1", "Params") => Ok(distribution_params()),
        ("mint.v1beta1", "Inflation") => Ok(mint::QueryInflationResponse { inflation: zero() }.encode_to_vec()),
        ("mint.v1beta1", "AnnualProvisions") => {
            Ok(mint::QueryAnnualProvisionsResponse { annual_provisions: zero() }.encode_to_vec())
        }
        ("slashing.v1beta1", "SigningInfos") => signing_infos(rpc, request),
        ("upgrade.v1beta1", "CurrentPlan") => Ok(Vec::new()),
        _ => return None,
    })
}

fn staking_params() -> Vec<u8> {
    let params = staking::Params {
        unbonding_time: Some(Default::default()),
        max_validators: 1,
        max_entries: 0,
        historical_entries: 0,
        bond_denom: BOND_DENOM.into(),
        min_commission_rate: zero(),
    };
    staking::QueryParamsResponse { params: Some(params) }.encode_to_vec()
}

/// The pools hold something only in a state that was loaded from a node.
fn pool(rpc: &Rpc, height: i64) -> Outcome {
    let held_by = |module| {
        let request =
            bank::QueryBalanceRequest { address: address::encode(&address::module(module)), denom: BOND_DENOM.into() };
        let answer = query::respond(rpc, "/cosmos.bank.v1beta1.Query/Balance", &request.encode_to_vec(), height, false);
        let coin = bank::QueryBalanceResponse::decode(answer.value)?.balance;
        coin.map(|coin| coin.amount).ok_or(ServiceError::Plain(answer.log))
    };
    let pool = staking::Pool {
        not_bonded_tokens: held_by("not_bonded_tokens_pool")?,
        bonded_tokens: held_by("bonded_tokens_pool")?,
    };
    Ok(staking::QueryPoolResponse { pool: Some(pool) }.encode_to_vec())
}

fn validators(rpc: &Rpc, request: &[u8]) -> Outcome {
    let request = staking::QueryValidatorsRequest::decode(request)?;
    match request.status.as_str() {
        "" | "BOND_STATUS_BONDED" => {}
        "BOND_STATUS_UNBONDED" | "BOND_STATUS_UNBONDING" => return Ok(empty_list()),
        other => return Err(ServiceError::InvalidArgument(format!("invalid validator status {other}"))),
    }
    let (validators, pagination) = tx_service::page_of_one(validator(rpc), request.pagination);
    Ok(staking::QueryValidatorsResponse { validators, pagination }.encode_to_vec())
}

/// Every request about a validator begins with its address.
fn named_validator(rpc: &Rpc, request: &[u8]) -> Result<staking::Validator, ServiceError> {
    let wanted = staking::QueryValidatorRequest::decode(request)?.validator_addr;
    let found = Some(validator(rpc)).filter(|validator| validator.operator_address == wanted);
    found.ok_or_else(|| ServiceError::NotFound(format!("validator {wanted} not found")))
}

fn validator(rpc: &Rpc) -> staking::Validator {
    staking::Validator {
        operator_address: address::of_validator("valoper", &rpc.chain.validator().address()),
        consensus_pubkey: tx_service::validator(rpc).pub_key,
        status: staking::BondStatus::Bonded.into(),
        tokens: zero(),
        delegator_shares: zero(),
        description: Some(staking::Description {
            moniker: "nyxlet".into(),
            details: "the only validator of a development chain; nothing is staked".into(),
            ..Default::default()
        }),
        unbonding_time: Some(Timestamp::default()),
        commission: Some(staking::Commission {
            commission_rates: Some(staking::CommissionRates {
                rate: zero(),
                max_rate: zero(),
                max_change_rate: zero(),
            }),
            update_time: Some(Timestamp::default()),
        }),
        min_self_delegation: zero(),
        ..Default::default()
    }
}

#[allow(deprecated, reason = "clients read every decimal of the message")]
fn distribution_params() -> Vec<u8> {
    let params = distribution::Params {
        community_tax: zero(),
        base_proposer_reward: zero(),
        bonus_proposer_reward: zero(),
        withdraw_addr_enabled: false,
    };
    distribution::QueryParamsResponse { params: Some(params) }.encode_to_vec()
}

fn signing_infos(rpc: &Rpc, request: &[u8]) -> Outcome {
    let first = rpc.chain.genesis().initial_height;
    let info = slashing::ValidatorSigningInfo {
        address: tx_service::validator(rpc).address,
        start_height: first.cast_signed(),
        index_offset: rpc.chain.tip().height().saturating_sub(first).cast_signed(),
        jailed_until: Some(Timestamp::default()),
        tombstoned: false,
        missed_blocks_counter: 0,
    };
    let page = slashing::QuerySigningInfosRequest::decode(request)?.pagination;
    let (info, pagination) = tx_service::page_of_one(info, page);
    Ok(slashing::QuerySigningInfosResponse { info, pagination }.encode_to_vec())
}

/// Every request about an account begins with its address.
fn check_account(request: &[u8]) -> Result<(), ServiceError> {
    let account = distribution::QueryDelegationTotalRewardsRequest::decode(request)?.delegator_address;
    address::decode(&account).map(drop).map_err(ServiceError::Plain)
}

/// Every list has its entries first and its page second, so all empty ones are the same bytes.
fn empty_list() -> Vec<u8> {
    staking::QueryValidatorsResponse { validators: Vec::new(), pagination: Some(PageResponse::default()) }
        .encode_to_vec()
}

/// An integer or decimal of the SDK.
fn zero<T: From<&'static str>>() -> T {
    "0".into()
}
