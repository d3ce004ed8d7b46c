// A proposal's messages in plain text. The text is made from what would be executed, and leaves no field out.
// `test/governance-cases.json` holds the meanings, and what can reach stakes, to those of `common/governance`.
import { fromBase64, text } from "./bytes.js";
import { period } from "./durations.js";

/** What messages do, by contract and name. Others are shown by their name. */
const MEANINGS = new Map(Object.entries({
  "any offer_admin": "offer its administration to an account",
  "any accept_admin": "accept its administration",
  "any update_admin": "give its administration to an account",
  "mixnet update_rewarders": "change who advances epochs and decides the rewards",
  "mixnet update_multisig": "change whose votes can remove nodes",
  "mixnet carry_out_node_removal": "unbond a node",
  "mixnet update_key_validity": "change how long Sphinx keys are valid",
  "mixnet remove_nym_node": "unbond a node",
  "mixnet update_rewarding_validator_address": "change who advances epochs and decides the rewards",
  "mixnet update_contract_state_params": "change the limits for operators and delegators",
  "mixnet update_current_nym_node_semver": "set the release that nodes are scored against",
  "mixnet update_active_set_distribution": "change how many nodes get each role",
  "mixnet update_rewarding_params": "change the rewards or places",
  "mixnet update_interval_config": "change the length of epochs",
  "mixnet admin_migrate_vested_mix_node": "turn vested stake into ordinary stake",
  "mixnet admin_migrate_vested_delegation": "turn vested stake into ordinary stake",
  "mixnet admin_batch_migrate_vested_delegations": "turn vested stake into ordinary stake",
  "mixnet require_epoch_approvals": "set whether each epoch's rewards need the signers' approval",
  "mixnet update_stake_floors": "set the least stake that clients demand of each hop",
  "vesting create_account": "create a vesting account",
  "vesting update_locked_pledge_cap": "change how much locked coin an account may stake",
  "vesting update_mixnet_address": "change the contract that receives vested stake",
  "group update_members": "change the members",
  "group add_hook": "let a contract hear of, and refuse, every change of members",
  "group remove_hook": "stop telling a contract of changes of members",
  "multisig update_rules": "change the rules of voting",
  "multisig cancel": "cancel a proposal",
  "multisig set_governance_key": "give a member's manual votes to this key",
  "multisig set_rpc_endpoints": "publish the RPC endpoints for newcomers",
  "ecash redeem_tickets": "pay for tickets",
  "ecash update_default_deposit_value": "set the price of a ticketbook",
  "ecash set_reduced_deposit_price": "give an account a reduced price for ticketbooks",
  "ecash remove_reduced_deposit_price": "end an account's reduced price for ticketbooks",
  "ecash add_to_blacklist": "blacklist a key",
  "ecash forfeit_deposit": "withhold a deposit",
  "ecash remove_from_blacklist": "remove a key from the blacklist",
  "ecash release_deposit": "release a withheld deposit",
  "ecash begin_sweep": "let all ticketbook deposits expire, and pay what is unredeemed to an account",
  "ecash pay_for_tickets_to": "pay for tickets",
  "ecash pay_for_dated_tickets": "pay for tickets",
  "ecash restrict_payouts": "pay for tickets only to owners of bonded nodes",
  "ecash pause_payouts": "pause the payouts for tickets",
  "ecash adopt_shared_key": "let clients buy under the shared key, which then cannot be blacklisted",
  "dkg initiate_dkg": "make the first key",
  "dkg trigger_reset": "make a new key",
  "dkg trigger_resharing": "give the members new shares of the same key",
  "dkg end_key_generation": "revoke a replaced key",
  "dkg update_time_configuration": "change how long a ceremony's phases last",
  "dkg update_ceremony_rules": "change the rules of ceremonies",
  "dkg cancel_ceremony": "end the running ceremony",
  "names update_deposit_required": "set the deposit for an entry",
  "services update_deposit_required": "set the deposit for an entry",
  "monitors authorise_network_monitor_orchestrator": "let an account authorise network monitors",
  "monitors update_exit_policy": "change the ports that exits connect to",
  "monitors revoke_network_monitor_orchestrator": "stop an account from authorising network monitors",
  "mixnet undelegate_part": "return a part of a delegation, and its rewards, at the end of the epoch",
  "mixnet redelegate": "move stake to another node at the end of the epoch; without an amount, all of it with its rewards",
  "mixnet cancel_move": "cancel a queued redelegation or partial undelegation",
  "mixnet complete_exit": "execute an overdue undelegation, pledge reduction or unbonding",
}));
/** What a message does instead if this field is not given. */
const WITHOUT_FIELD = new Map([["ecash begin_sweep", ["recipient", "cancel the sweep"]], ["ecash restrict_payouts", ["mixnet_contract", "pay anyone for tickets"]]]);
/** By contract, the messages that cannot reach stakes, besides `accept_admin`. */
const HARMLESS = new Map(Object.entries({
  mixnet: `update_key_validity update_stake_floors`,
  vesting: "accept_admin",
  group: `update_members remove_hook`,
  multisig: `close member_changed_hook cancel ensure_governable set_governance_key set_rpc_endpoints advance_payouts index_proposals`,
  ecash: `deposit_ticket_book_funds request_redemption redeem_tickets update_admin update_default_deposit_value set_reduced_deposit_price
    remove_reduced_deposit_price propose_to_blacklist add_to_blacklist top_up_deposit pay_subsidy propose_blacklisting
    drop_rejected_blacklisting propose_forfeit forfeit_deposit propose_pardon remove_from_blacklist release_deposit request_payout
    pay_for_tickets propose_sweep begin_sweep finish_sweep propose_admin_action offer_admin request_payout_to pay_for_tickets_to
    request_dated_payout pay_for_dated_tickets restrict_payouts pause_payouts adopt_shared_key`,
  dkg: `initiate_dkg register_dealer commit_dealings_metadata commit_dealings_chunk commit_verification_key_share verify_verification_key_share
    advance_epoch_state trigger_reset trigger_resharing transfer_ownership update_announce_address update_identity_key update_admin
    offer_admin end_key_generation update_time_configuration update_ceremony_rules cancel_ceremony propose_admin_action prune_dealings`,
  names: `register delete_id delete_name update_deposit_required renew sweep offer_admin`,
  services: `announce delete_id delete_nym_address update_deposit_required renew sweep offer_admin`,
  monitors: `update_admin offer_admin authorise_network_monitor_orchestrator revoke_network_monitor_orchestrator update_orchestrator_identity_key
    authorise_network_monitor revoke_network_monitor update_exit_policy`,
}).map(([contract, names]) => [contract, ["accept_admin", ...names.split(/\s+/)]]));
const DEEPEST = 12;
const FLOORS = ["layer", "entry", "exit"];
/** These fields hold base units without a denom. */
const AMOUNTS = ["reward_pool", "staking_supply", ...FLOORS];
/** These messages leave alone what they do not give. */
const PARTIAL_UPDATES = ["update_members", "update_rules", "update_rewarding_params", "update_contract_state_params"];

/**
 * @param {any} message a `CosmosMsg`
 * @param {(address: string) => string | undefined} nameOf which of the network's contracts an address is
 * @param {(id: number) => string} codeOf what is known of a stored code
 */
export function inWords(message, nameOf, codeOf) {
  const contract = (/** @type {string} */ address) => nameOf(address) ?? `UNKNOWN CONTRACT ${shown(address)}`;
  const { execute, migrate, update_admin } = message?.wasm ?? {};
  if (execute) {
    const paid = execute.funds?.length ? `, and pay it ${execute.funds.map(nested).join(" and ")}` : "";
    return `${contract(execute.contract_addr)}: ${execution(nameOf(execute.contract_addr), execute.msg)}${paid}`;
  }
  if (migrate) {
    const { source, value } = parsed(migrate.msg);
    const code = `code ${shown(migrate.new_code_id)}, ${codeOf(migrate.new_code_id)}`;
    return `${contract(migrate.contract_addr)}: replace its code by ${code}${value === undefined ? `, with ${JSON.stringify(source)}` : fields(value)}`;
  }
  if (update_admin) return `${contract(update_admin.contract_addr)}: give ${shown(update_admin.admin)} the right to replace its code, and with it all its funds`;
  const send = message?.bank?.send;
  return send ? `send ${send.amount.map(nested).join(" and ")} to ${shown(send.to_address)}` : `UNKNOWN MESSAGE ${JSON.stringify(message)}`;
}

/**
 * Whether it can move stake, change what stake earns or when it can leave, or change who can do so. What is unknown or unreadable can.
 * @param {any} message a `CosmosMsg` @param {(address: string) => string | undefined} nameOf
 */
export function reachesStakes(message, nameOf) {
  const execute = message?.wasm?.execute;
  if (!execute) return !message?.bank?.send;
  const contract = nameOf(execute.contract_addr);
  const found = request(contract, execute.msg);
  return !found || !HARMLESS.get(contract ?? "")?.includes(found.name);
}

/** A contract message in words, if its meaning is known. @param {string | undefined} contract @param {string} encoded in base64 */
export const meaning = (contract, encoded) => (request(contract, encoded)?.text ? execution(contract, encoded) : undefined);

/** @param {string | undefined} contract @param {string} encoded */
function execution(contract, encoded) {
  const found = request(contract, encoded);
  if (!found) return `execute ${JSON.stringify(parsed(encoded).source)}`;
  return `${found.text ?? label(found.name)}${fields(found.text && PARTIAL_UPDATES.includes(found.name) ? changesOf(found.given) : found.given)}`;
}

/** An update without what it leaves alone. A member with one vote is its address. @param {any} value @returns {unknown} */
function changesOf(value, depth = 0) {
  if (!value || typeof value !== "object" || depth > DEEPEST) return value;
  if (Array.isArray(value)) return value.map((item) => changesOf(item, depth + 1));
  const entries = Object.entries(value);
  if (entries.length === 2 && value.weight === 1 && typeof value.addr === "string") return value.addr;
  const given = entries.filter(([, member]) => member !== null && !(Array.isArray(member) && !member.length));
  return given.length ? Object.fromEntries(given.map(([name, member]) => [name, changesOf(member, depth + 1)])) : value;
}

/** The one request of a message, if it has exactly one. An admin's action counts as the message that it carries. @param {string | undefined} contract @param {string} encoded */
export function request(contract, encoded) {
  const only = (/** @type {any} */ value) => (value && typeof value === "object" && !Array.isArray(value) && Object.keys(value).length === 1 ? Object.entries(value)[0] : []);
  const [outer, given] = only(parsed(encoded).value);
  if (outer === undefined) return undefined;
  const [name = outer] = outer === "carry_out_admin_action" && ["ecash", "dkg"].includes(contract ?? "") ? only(given?.action) : [];
  const [field, instead] = WITHOUT_FIELD.get(`${contract} ${name}`) ?? [];
  const text = field && given?.[field] == null ? instead : (MEANINGS.get(`${contract} ${name}`) ?? MEANINGS.get(`any ${name}`));
  return { name, given, text: contract && text };
}

/** No value if parsing loses anything, such as a repeated member or digits of a long number. @param {string} encoded @returns {{ source: string, value?: unknown }} */
export function parsed(encoded) {
  const source = text(fromBase64(encoded));
  try {
    const value = JSON.parse(source);
    const compact = source.replace(/("(?:[^"\\]|\\.)*")|\s+/g, "$1");
    return JSON.stringify(value) === compact ? { source, value } : { source };
  } catch {
    return { source };
  }
}

/** Anything else is quoted, so that no text can pass for further fields. @param {string} word */
const isWord = (word) => /^[\w./-]+$/.test(word);
/** @param {string} name */
const label = (name) => (isWord(name) ? name.replaceAll("_", " ") : JSON.stringify(name));
/** @param {unknown} value */
const fields = (value) => (shown(value) ? ` (${shown(value)})` : "");
/** @param {unknown} value */
const nested = (value) => shown(value, 1);

/** A value with its members' names and units. @param {any} value @returns {string} */
export function shown(value, depth = 0) {
  if (value === null) return "not given";
  if (typeof value === "string" && isWord(value)) return value;
  if (typeof value !== "object" || depth > DEEPEST) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map((item) => shown(item, depth + 1)).join(", ")}]`;
  const entries = Object.entries(value);
  if (entries.length === 2 && value.denom === "unym" && typeof value.amount === "string" && /^\d{1,40}$/.test(value.amount)) {
    return `${value.amount.padStart(7, "0").replace(/\d{6}$/, ".$&").replace(/\.?0+$/, "")} NYM`;
  }
  const listed = entries.map(([name, member]) => {
    if (name.endsWith("_secs") && Number.isSafeInteger(member) && member >= 0) return `${label(name.slice(0, -"_secs".length))}: ${period(member)}`;
    if (FLOORS.includes(name) && member === "0") return `${name}: derived from the stakes`;
    if (!AMOUNTS.includes(name) || typeof member !== "string") return `${label(name)}: ${shown(member, depth + 1)}`;
    return `${label(name)}: ${/^\d{1,38}$/.test(member) ? shown({ amount: member, denom: "unym" }) : `${shown(member)} unym`}`;
  }).join(", ");
  return depth ? `(${listed})` : listed;
}
