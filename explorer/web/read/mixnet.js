// What several pages ask of the mixnet contract. All of it also works with the published contract.
import { absent } from "./http.js";

/** In the order in which a packet meets them. @type {Map<Role, string>} */
export const ROLES = new Map([["eg", "Entry"], ["l1", "Layer 1"], ["l2", "Layer 2"], ["l3", "Layer 3"], ["xg", "Exit"], ["stb", "Standby"]]);

/** By node. @param {Reading} ask */
export async function roles(ask) {
  const assigned = await Promise.all([...ROLES.keys()].map(async (role) => {
    const { nodes } = await ask.query("mixnet").getRoleAssignment({ role });
    return nodes.map((node) => /** @type {const} */ ([node, role]));
  }));
  return new Map(assigned.flat());
}

/** Requests that wait for the end of the epoch. @param {Reading} ask */
export async function waiting(ask) {
  return (await ask.list("mixnet").getPendingEpochEvents()).map(({ event }) => {
    /** @type {[string, { node_id?: number, owner?: string, proxy?: string | null, amount?: Coin, decrease_by?: Coin }]} */
    const [kind, { node_id, owner, proxy, amount, decrease_by }] = Object.entries(event.kind)[0];
    return { kind, node_id, owner, proxy, amount: amount ?? decrease_by, height: event.created_at };
  });
}

/** What the contract has for rewards, and lacks for its debts and its pool; nothing if it cannot tell. @param {Reading} ask */
export async function funding(ask) {
  const solvency = await ask.query("mixnet").getSolvency().catch(absent);
  if (!solvency) return undefined;
  const surplus = units(solvency.balance.amount) - units(solvency.owed.amount);
  const available = surplus > 0n ? surplus : 0n;
  const unfunded = units(solvency.reward_pool.amount) - available;
  // The pool and the debt are both rounded up, so a fully funded contract can appear one unit short.
  return { balance: units(solvency.balance.amount), owed: units(solvency.owed.amount), available, deficit: available - surplus, unfunded: unfunded > 1n ? unfunded : 0n };
}

/** The whole base units of a decimal. @param {string | bigint} amount */
export const units = (amount) => BigInt(String(amount).split(".")[0]);

/** @param {(string | bigint)[]} amounts */
export const sum = (amounts) => amounts.map(units).reduce((a, b) => a + b, 0n);

/** @param {NodeDetails} node */
export const stakeOf = ({ rewarding_details: stake }) => sum([stake.operator, stake.delegates]);
