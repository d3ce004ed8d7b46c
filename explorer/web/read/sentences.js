// What a call of one of the network's contracts asks for, as a sentence. The transaction's page has all of its fields.
import { parsed } from "./proposals.js";

const OF_EVERY_CONTRACT = { offer_admin: "Offer the {contract} to {admin}", accept_admin: "Become the admin of the {contract}", update_admin: "Give the {contract} to {admin}" };

/** By contract and message. `{funds}` are the coins that are sent along, and other braces name a field. The first wording whose fields are all given is used. */
export const SENTENCES = {
  mixnet: {
    bond_nym_node: "Bond a node with {funds}",
    unbond_nym_node: "Unbond the sender's node",
    update_node_config: "Change the address of the sender's node",
    update_cost_params: "Change the costs of the sender's node",
    update_identity_key: "Change the identity key of the sender's node",
    pledge_more: "Increase the pledge by {funds}",
    decrease_pledge: "Decrease the pledge by {decrease_by}",
    withdraw_operator_reward: "Claim the operator's rewards",
    offer_node: ["Offer the sender's node to {to}", "Withdraw the offer of the sender's node"],
    accept_node: "Take over {node_id}",
    delegate: "Delegate {funds} to {node_id}",
    undelegate: "Undelegate from {node_id}",
    undelegate_part: "Undelegate {amount} from {node_id}",
    redelegate: ["Move {amount} from {node_id} to {to_node_id}", "Move all stake from {node_id} to {to_node_id}"],
    withdraw_delegator_reward: "Claim rewards from {node_id}",
    cancel_move: "Cancel a queued move of stake",
    cancel_request: "Cancel a queued request",
    complete_exit: "Complete an overdue return of stake",
    withdraw_unpaid: "Release a held payment",
    return_delegations: "Return the delegations of {node_id}",
    propose_node_removal: "Propose to unbond {node_id}",
    propose_epoch: "Propose the results of epoch {epoch}",
    approve_epoch: "Approve the results of epoch {epoch}",
    approve_roles: "Approve the node roles drawn in epoch {epoch}",
    approve_descriptions: "Approve the node list of epoch {epoch}",
    advance_epoch: "End epoch {epoch}",
    begin_epoch_transition: "Begin to end the epoch",
    reward_node: "Reward {node_id}",
    reconcile_epoch_events: "Carry out the queued requests",
    assign_roles: "Assign node roles",
    update_rewarders: "Update who approves epochs",
  },
  vesting: {
    create_account: "Grant {funds} of vesting tokens to {owner_address}",
    withdraw_vested_coins: "Withdraw {amount} of vested tokens",
    transfer_ownership: "Give the vesting account to {to_address}",
    delegate_to_mixnode: "Delegate {amount} of vesting tokens to {mix_id}",
    undelegate_from_mixnode: "Undelegate vesting tokens from {mix_id}",
    claim_delegator_reward: "Claim rewards from {mix_id}",
    claim_operator_reward: "Claim the operator's rewards",
    bond_nym_node: "Bond a node with {amount} of vesting tokens",
    pledge_more: "Increase the pledge by {amount} of vesting tokens",
    decrease_pledge: "Decrease the pledge by {amount}",
    unbond_mixnode: "Unbond the sender's node",
  },
  ecash: {
    deposit_ticket_book_funds: "Pay {funds} for a ticketbook",
    top_up_deposit: "Add {funds} to deposit {deposit_id}",
    request_redemption: "Request payment for {number_of_tickets} tickets",
    request_payout: "Request payment for {number_of_tickets} tickets",
    request_payout_to: "Request payment for {number_of_tickets} tickets",
    request_dated_payout: "Request payment for {number_of_tickets} tickets",
    propose_to_blacklist: "Propose to blacklist a key",
    propose_blacklisting: "Propose to blacklist a key for double spending",
    propose_forfeit: "Propose to forfeit deposit {deposit_id}",
    update_default_deposit_value: "Set the price of a ticketbook to {new_deposit}",
  },
  dkg: {
    initiate_dkg: "Start the first key ceremony",
    trigger_reset: "Start a ceremony for a new key",
    trigger_resharing: "Start a ceremony for new shares of the key",
    register_dealer: "Register for the key ceremony",
    commit_dealings_metadata: "Announce a dealing of the key ceremony",
    commit_dealings_chunk: "Publish a part of a dealing",
    commit_verification_key_share: "Publish a verification key share",
    advance_epoch_state: "Advance the key ceremony",
    update_announce_address: "Change the signer's URL to {new_address}",
    prune_dealings: "Delete old dealings",
  },
  group: { update_members: "Change the quorum's members" },
  multisig: {
    propose_governance: "Make a governance proposal",
    vote: "Vote {vote} on {proposal_id}",
    execute: "Execute {proposal_id}",
    close: "Close {proposal_id}",
    advance_payouts: "Pay the queued payouts",
    set_governance_key: "Set the governance key of {member}",
    update_rules: "Change the rules of voting",
  },
  names: { register: "Register a name for {funds}", renew: "Renew a name", delete_name: "Delete the name {name}", delete_id: "Delete a name", sweep: "Delete expired names" },
  services: { announce: "Announce a service for {funds}", renew: "Renew a service", delete_id: "Delete a service", delete_nym_address: "Delete a service", sweep: "Delete expired services" },
  monitors: { authorise_network_monitor: "Authorise a network monitor", revoke_network_monitor: "Revoke a network monitor" },
};

/**
 * Our words, and the sender's values between them. There is none for a stranger's contract, or a message that can be read in two ways.
 * @param {string | undefined} contract @param {string} encoded the message in base64 @param {Coin[]} funds
 * @returns {(string | { field: string, value: unknown })[] | undefined}
 */
export function sentence(contract, encoded, funds) {
  const [[name, fields] = [], ...others] = Object.entries(parsed(encoded).value ?? {});
  if (!contract || !name || others.length || !/^[a-z_]{1,60}$/.test(name)) return undefined;
  const wordings = new Map(Object.entries({ ...OF_EVERY_CONTRACT, ...SENTENCES[/** @type {keyof typeof SENTENCES} */ (contract)] })).get(name) ?? [];
  const values = { ...fields, funds };
  const split = (/** @type {string} */ wording) => wording.replace("{contract}", `${contract} contract`).split(/\{(\w+)\}/)
    .map((part, at) => (at % 2 ? { field: part, value: values[part] } : part));
  return [wordings].flat().map(split).find((parts) => parts.every((part) => typeof part === "string" || part.value != null))
    ?? [`Ask the ${contract} contract for `, { field: "", value: name.replaceAll("_", " ") }];
}
