// Transactions: from blocks, and from the node's index.
import { block, contradiction, head, headers } from "./blocks.js";
import { base64, fromBase64, fromHex, hex, sha256 } from "./bytes.js";
import { Refusal, absent } from "./http.js";
import { Message } from "./protobuf.js";
import { Missing, addressOf, contracts } from "./reading.js";

const INDEX = "transaction index";
const PER_PAGE = 12;
export const BLOCKS_BACK = 100;

/** The transactions of recent blocks, by the block's hash. @type {Map<string, Transaction[]>} */
const recent = new Map();

/** @param {Uint8Array} bytes @param {number} height @param {Outcome} [outcome] missing where the node has not kept it */
export function transaction(bytes, height, outcome) {
  const place = { hash: hex(sha256(bytes)), height, outcome };
  try {
    const raw = new Message(bytes);
    const [body, fee] = [raw.one(1), raw.one(2).one(2)];
    const messages = body.all(1).map((any) => ({ type: any.text(1), value: any.one(2) }));
    return { ...place, messages, memo: body.text(2), fee: fee.coins(1), gas: fee.number(2) };
  } catch {
    // A proposer may put any bytes into a block.
    return { ...place, messages: [], memo: "", fee: [], gas: "0" };
  }
}

/** @param {Reading} ask @param {number} height */
export async function blockWithTransactions(ask, height) {
  const results = ask.rpc("block_results", { height: String(height) }, "blocks").catch(absent);
  const [found, kept] = await Promise.all([block(ask, height), results, learnNames()]);
  return { ...found, txs: found.txs.map((bytes, at) => transaction(bytes, height, kept?.txs_results?.[at])) };
}

/** The latest first. They come from blocks, which a node without an index has as well. @param {Reading} ask @param {number} most @param {(tx: Transaction) => boolean} [isWanted] */
export async function recentTransactions(ask, most, isWanted) {
  const tip = await head(ask);
  const oldest = Math.max(tip.earliest, tip.height - BLOCKS_BACK + 1);
  const of = async (/** @type {{ hash: string, height: number }} */ { hash, height }) => {
    // A node may have pruned the block since it listed it.
    const txs = recent.get(hash) ?? (await blockWithTransactions(ask, height).catch(absent))?.txs.reverse() ?? [];
    // A node shows a block a moment before its outcomes.
    if (txs[0]?.outcome) recent.set(hash, txs);
    return isWanted ? txs.filter(isWanted) : txs;
  };
  for (const hash of [...recent.keys()].slice(0, -BLOCKS_BACK)) recent.delete(hash);
  /** @type {Transaction[]} */
  const found = [];
  for (let last = tip.height; last >= oldest && found.length < most; last -= 20) {
    const blocks = (await headers(ask, Math.max(oldest, last - 19), last)).filter(({ txs }) => txs);
    found.push(...(await Promise.all((isWanted ? blocks : blocks.slice(0, most - found.length)).map(of))).flat());
  }
  return found.slice(0, most);
}

/** @param {Reading} ask @param {string} hash */
export async function byHash(ask, hash) {
  const [found] = await Promise.all([ask.rpc("tx", { hash: base64(fromHex(hash)) }, INDEX).catch(withoutIndex), learnNames()]);
  const tx = indexed(found);
  if (tx.hash !== hash.toUpperCase()) throw contradiction("it shows another transaction than the one with this hash");
  return tx;
}

/** A page of those whose events have these attributes, the latest first. @param {Reading} ask @param {Record<string, string | number>} wanted */
export async function search(ask, wanted, page = 1) {
  const query = Object.entries(wanted).map(([key, value]) => `${key}='${value}'`).join(" AND ");
  const params = { query, page: String(page), per_page: String(PER_PAGE), order_by: "desc" };
  /** @type {[{ txs: any[], total_count: string }, unknown]} */
  const [{ txs, total_count }] = await Promise.all([ask.rpc("tx_search", params, INDEX).catch(withoutIndex), learnNames()]);
  return { txs: txs.slice(0, PER_PAGE).map(indexed), next: page * PER_PAGE < Number(total_count) ? page + 1 : undefined };
}

/**
 * A page of the events of one of the network's contracts, the latest first.
 * @param {Reading} ask @param {keyof Clients} contract @param {string} name @param {Record<string, string | number>} attributes
 */
export async function events(ask, contract, name, attributes, page = 1) {
  const wanted = { ...attributes, _contract_address: await addressOf(contract) };
  const conditions = Object.entries(wanted).map(([key, value]) => [`wasm-${name}.${key}`, value]);
  const { txs, next } = await search(ask, Object.fromEntries(conditions), page);
  return { found: txs.flatMap((tx) => eventsIn(tx, name, wanted).reverse().map((event) => ({ tx, event }))), next };
}

/**
 * Any contract can report an event of any name. Only `_contract_address` is the chain's word.
 * @param {Transaction} tx @param {string} name @param {{ _contract_address: string }} wanted
 */
export function eventsIn(tx, name, wanted) {
  return eventsOf(tx, `wasm-${name}`).filter((event) => Object.entries(wanted).every(([key, value]) => event[key] === String(value)));
}

/** What a transaction did to an account's balance: the signed amounts without the fee, and the fee if the account paid it. @param {Transaction} tx @param {string} account */
export function balanceChange(tx, account) {
  /** @param {string} type @param {string} party @returns {Coin[]} */
  const coins = (type, party, key = "amount") => eventsOf(tx, type).filter((event) => event[party] === account)
    .flatMap((event) => [...(event[key] ?? "").matchAll(/(\d{1,80})([^,]+)/g)].map(([, amount, denom]) => ({ amount, denom })));
  const fee = coins("tx", "fee_payer", "fee");
  /** @type {Map<string, bigint>} */
  const net = new Map();
  for (const { amount, denom } of [...coins("coin_received", "receiver"), ...fee]) net.set(denom, (net.get(denom) ?? 0n) + BigInt(amount));
  for (const { amount, denom } of coins("coin_spent", "spender")) net.set(denom, (net.get(denom) ?? 0n) - BigInt(amount));
  return { fee, amounts: [...net].filter(([, amount]) => amount) };
}

/** @param {Transaction} tx @param {string} wanted a type of events */
export const eventsOf = (tx, wanted) =>
  (tx.outcome?.events ?? []).filter(({ type }) => type === wanted).map(({ attributes }) => Object.fromEntries(attributes.map(({ key, value }) => [key, value])));

/** For `catch`. @param {unknown} error */
function withoutIndex(error) {
  throw error instanceof Refusal && /indexing is disabled/.test(error.message) ? new Missing("This RPC node keeps no index of transactions. Choose another under Sources.") : error;
}

/** @param {any} found */
const indexed = (found) => transaction(fromBase64(found.tx), Number(found.height), found.tx_result);

/** So that the network's contracts are shown by their names. */
const learnNames = () => contracts().catch(absent);
