// The events of each contract, and the attributes that their fields are read from. A test compares the names with the contracts' source.
import type { Coin } from "@cosmjs/amino";

/** How one field of an event is read. */
export interface Field<Value = unknown> {
  /** Returns undefined for malformed text. */
  read(text: string): Value | undefined;
  /** The first attribute that is present counts, and queries use the first in the list. The default is the field's own name. */
  attributes?: string[];
  optional?: true;
}

const text: Field<string> = { read: (value) => value };
const integer: Field<number> = { read: (value) => (/^\d+$/.test(value) ? Number(value) : undefined) };
/** Upstream appends nanoseconds. */
const seconds: Field<number> = { read: (value) => integer.read(value.replace(/\.\d+$/, "")) };
const coin: Field<Coin> = {
  read(value) {
    const parts = /^(\d+)([a-z]\S*)$/i.exec(value);
    return parts ? { amount: parts[1], denom: parts[2] } : undefined;
  },
};
const from = <Value>(field: Field<Value>, ...attributes: string[]): Field<Value> => ({ ...field, attributes });
const optional = <Value>(field: Field<Value>): Field<Value> & { optional: true } => ({ ...field, optional: true });

const node = (attribute = "node_id") => ({ node_id: from(integer, ...new Set([attribute, "node_id", "mix_id"])) });
const owner = { account: from(text, "owner") };
const delegator = { account: from(text, "delegator") };
const deposit = { deposit_id: from(integer, "deposit-id") };
/** Upstream's mixnet contract lacks these attributes, as does ours before 1.7.0. */
const stake = { account: optional(text), principal: optional(coin), reward: optional(coin), proxy: optional(text) };
/** A queued request that was dropped has `error_message` and no amounts. */
const executed = { created_at: integer, error_message: optional(text) };
const pledgeChange = { ...node(), ...stake, ...executed, amount: optional(coin) };
const move = { ...node("node"), ...stake, ...executed, account: from(text, "account", "delegator") };
const destination = { to_node_id: optional(from(integer, "delegation_target")), amount: optional(coin) };
const conversion = { ...node("node"), account: text, principal: coin, reward: coin, proxy: optional(text) };
const costs = { cost_params_json: from(text, "updated_mixnode_cost_params") };

export const eventFields = {
  mixnet: {
    v2_nymnode_bonding: { ...node(), ...owner, identity: text, amount: coin },
    v2_pending_nymnode_unbonding: { ...node(), ...owner, identity: text },
    v2_nymnode_unbonding: { ...node(), ...stake, ...executed },
    v2_nymnode_handover: { ...node(), ...stake, ...owner, from: text },
    v2_pending_pledge_increase: { ...node(), ...stake, amount: coin },
    v2_pledge_increase: pledgeChange,
    v2_pending_pledge_decrease: { ...node(), amount: coin },
    v2_pledge_decrease: pledgeChange,
    v2_pending_cost_params_update: { ...node(), ...costs },
    v2_cost_params_update: { ...node("mix_id"), ...costs, created_at: integer },
    v2_pending_delegation: { ...node("delegation_target"), ...delegator, amount: coin },
    v2_delegation: {
      ...node("delegation_target"), ...stake, ...delegator,
      /** It is absent if the coins were returned because the node had left. */
      amount: optional(coin),
      created_at: optional(integer),
      unit_reward: optional(text),
    },
    v2_pending_undelegation: { ...node("mix_id"), ...delegator },
    v2_undelegation: { ...node("mix_id"), ...stake, ...delegator, created_at: integer },
    v2_pending_move: { ...node(), ...delegator, ...destination, event_id: integer },
    v2_partial_undelegation: move,
    v2_redelegation: { ...move, ...destination },
    v2_refund: conversion,
    v2_vested_stake_migration: conversion,
    v2_withdraw_operator_reward: { ...node("mix_id"), ...stake, ...owner, amount: coin },
    v2_withdraw_delegator_reward: { ...node("delegation_target"), ...stake, ...delegator, amount: coin },
    v2_failed_payment: { ...owner, amount: coin, error_message: text },
    v2_withdraw_unpaid: { ...owner, amount: coin },
    v2_beginning_epoch_transition: { epoch: from(integer, "current_epoch") },
    /** It has either `no_reward_reason` or the four decimals. */
    v2_node_rewarding: {
      ...node(),
      epoch: from(integer, "interval_details"),
      operator_reward: optional(text),
      delegates_reward: optional(text),
      prior_delegates: optional(text),
      prior_unit_reward: optional(text),
      no_reward_reason: optional(text),
    },
    v2_role_assignment: { role: text, node_count: integer },
    v2_advance_epoch: { epoch: from(integer, "new_current_epoch") },
  },
  // Its staking events have no attributes. The mixnet contract reports that stake.
  vesting: {
    new_periodic_vesting_account: { ...owner, amount: coin, staking_address: optional(text), start_time: seconds },
    vested_coins_withdraw: { ...owner, amount: coin, remaining_spendable: coin },
    /** A change of the staking address has the same name, and `none` in place of an absent address. */
    ownership_transfer: { from: text, to: text },
  },
  ecash: {
    "deposited-funds": deposit,
    topped_up_deposit: { ...deposit, amount: coin },
    forfeited_deposit: { ...deposit, public_key: text },
    released_deposit: deposit,
    deposit_subsidy: { account: from(text, "address"), amount: coin },
    swept_deposits: { account: from(text, "address"), amount: coin },
    ticket_redemption: {},
    ticket_payout: { account: from(text, "gateway"), tickets: integer, amount: coin },
  },
};
