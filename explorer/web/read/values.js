// The values in force that proposals can change, under the names of the messages' fields.
import { absent } from "./http.js";
import { addressOf } from "./reading.js";

/** Until `update_rules` is sent (docs/protocol/governance.md). */
const USUAL_RULES = { voting_period_secs: 604_800, delay_secs: 259_200 };

/** By contract and message. @type {Map<string, (ask: Reading) => Promise<object | undefined>>} */
const READERS = new Map(Object.entries({
  "mixnet update_stake_floors": async (/** @type {Reading} */ ask) => floorsIn(await storedBytes(ask, "mixnet", "stake_floors")),
  "mixnet update_key_validity": async (/** @type {Reading} */ ask) => ({ epochs: (await ask.query("mixnet").getKeyValidity()).epochs }),
  "mixnet update_current_nym_node_semver": async (/** @type {Reading} */ ask) =>
    ({ current_version: (await ask.query("mixnet").getCurrentNymNodeVersion()).version?.version_information.semver }),
  "mixnet update_contract_state_params": async (/** @type {Reading} */ ask) => ({ update: await ask.query("mixnet").getStateParams() }),
  async "mixnet update_rewarding_params"(/** @type {Reading} */ ask) {
    const { interval, rewarded_set } = await ask.query("mixnet").getRewardingParams();
    return { updated_params: { ...interval, reward_pool: interval.reward_pool.split(".")[0], staking_supply: interval.staking_supply.split(".")[0], rewarded_set_params: rewarded_set } };
  },
  async "mixnet update_interval_config"(/** @type {Reading} */ ask) {
    const { interval } = await ask.query("mixnet").getCurrentIntervalDetails();
    return { epochs_in_interval: interval.epochs_in_interval, epoch_duration_secs: interval.epoch_length.secs };
  },
  "ecash update_default_deposit_value": async (/** @type {Reading} */ ask) => ({ new_deposit: await ask.query("ecash").getRequiredDepositAmount() }),
  "multisig update_rules": async (/** @type {Reading} */ ask) => ({ ...(await votingRules(ask)), threshold: (await ask.query("multisig").config()).threshold }),
}));

/** What the fields that a message gives are at present, as far as that is known. @param {Reading} ask @param {string} message contract and name @param {unknown} given */
export const present = async (ask, message, given) => only(await READERS.get(message)?.(ask).catch(absent), given);

/** Upstream's multisig has no such rules. @param {Reading} ask @returns {Promise<typeof USUAL_RULES | undefined>} */
export async function votingRules(ask) {
  const [[, version], rules] = await Promise.all([ask.selfDescription(await addressOf("multisig")), stored(ask, "multisig", "governance_rules")]);
  return rules ?? (version?.includes("+nym") ? USUAL_RULES : undefined);
}

/** The JSON at a key of a contract's storage, or null. @param {Reading} ask @param {string} contract @param {string | Uint8Array} key */
export const stored = async (ask, contract, key) => JSON.parse(new TextDecoder().decode(await storedBytes(ask, contract, key)) || "null");

/** @param {Reading} ask @param {string} contract @param {string | Uint8Array} key */
const storedBytes = async (ask, contract, key) => (await ask.wasm("RawContractState", { 1: await addressOf(contract), 2: key }, `${contract} contract`)).bytes(1);

/** Three numbers of whole NYM in LEB128 (docs/protocol/hops.md §1). @param {Uint8Array} bytes */
export function floorsIn(bytes) {
  const numbers = [0, 0, 0];
  let at = 0;
  let scale = 1;
  for (const byte of bytes) {
    numbers[at] += (byte & 127) * scale;
    [at, scale] = byte < 128 ? [at + 1, 1] : [at, scale * 128];
  }
  const [layer, entry, exit] = numbers.map((floor) => (floor ? `${floor}000000` : "0"));
  return { layer, entry, exit };
}

/** Without the members that `given` leaves alone. A value of another form, such as another kind of threshold, stays whole. @param {any} value @param {any} given @returns {unknown} */
function only(value, given) {
  if (!value || !given || typeof value !== "object" || typeof given !== "object" || !Object.keys(value).some((name) => name in given)) return value;
  const kept = Object.keys(given).filter((name) => given[name] != null && Object.hasOwn(value, name));
  return kept.length ? Object.fromEntries(kept.map((name) => [name, only(value[name], given[name])])) : undefined;
}
