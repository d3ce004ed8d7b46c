// A proposal's messages in plain text. The text is made from what would be executed, and leaves no field out.
import { fromBase64, text } from "./bytes.js";

/** What messages do, by contract and name. Others are shown by their name. */
const MEANINGS = new Map(Object.entries({
  "group update_members": "change the members",
  "multisig update_rules": "change the rules of voting",
  "multisig cancel": "cancel a proposal",
  "dkg initiate_dkg": "make the first key",
  "dkg trigger_resharing": "give the members new shares of the same key",
  "dkg trigger_reset": "make a new key",
  "dkg cancel_ceremony": "end the running ceremony",
  "ecash update_default_deposit_value": "set the price of a ticketbook",
  "ecash restrict_payouts": "set who is paid for tickets: owners of nodes bonded in the given contract, or else anyone",
  "ecash adopt_shared_key": "let clients buy under the shared key, which then cannot be blacklisted",
  "mixnet update_rewarding_params": "change the rewards or places; amounts are in base units",
  "mixnet update_interval_config": "change the length of epochs",
  "mixnet update_key_validity": "change how long Sphinx keys are valid",
  "mixnet update_contract_state_params": "change the limits for operators and delegators",
  "mixnet update_current_nym_node_semver": "set the release that nodes are scored against",
  "mixnet update_stake_floors": "set the least stake that clients demand of each mix layer, the entries and the exits; amounts are in base units, and 0 demands nothing",
  "mixnet carry_out_node_removal": "unbond a node",
  "mixnet undelegate_part": "return a part of a delegation, and its rewards, at the end of the epoch",
  "mixnet redelegate": "move stake to another node at the end of the epoch; without an amount, all of it with its rewards",
  "mixnet cancel_move": "cancel a queued redelegation or partial undelegation",
  "mixnet complete_exit": "execute an overdue undelegation, pledge reduction or unbonding",
}));
const DEEPEST = 12;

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

/** A contract message in words, if its meaning is known. @param {string | undefined} contract @param {string} encoded in base64 */
export function meaning(contract, encoded) {
  const [name] = Object.keys(parsed(encoded).value ?? {});
  return MEANINGS.has(`${contract} ${name}`) ? execution(contract, encoded) : undefined;
}

/** @param {string | undefined} contract @param {string} encoded */
function execution(contract, encoded) {
  const { source, value } = parsed(encoded);
  const entries = value && typeof value === "object" && !Array.isArray(value) ? Object.entries(value) : [];
  if (entries.length !== 1) return `execute ${JSON.stringify(source)}`;
  const [[name, given]] = entries;
  return `${MEANINGS.get(`${contract} ${name}`) ?? label(name)}${fields(given)}`;
}

/** No value if parsing loses anything, such as a repeated member or digits of a long number. @param {string} encoded @returns {{ source: string, value?: unknown }} */
function parsed(encoded) {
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

/** @param {any} value @returns {string} */
function shown(value, depth = 0) {
  if (value === null) return "not given";
  if (typeof value === "string" && isWord(value)) return value;
  if (typeof value !== "object" || depth > DEEPEST) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map((item) => shown(item, depth + 1)).join(", ")}]`;
  const entries = Object.entries(value);
  if (entries.length === 2 && value.denom === "unym" && typeof value.amount === "string" && /^\d{1,40}$/.test(value.amount)) {
    return `${value.amount.padStart(7, "0").replace(/\d{6}$/, ".$&").replace(/\.?0+$/, "")} NYM`;
  }
  const listed = entries.map(([name, member]) => `${label(name)}: ${shown(member, depth + 1)}`).join(", ");
  return depth ? `(${listed})` : listed;
}
