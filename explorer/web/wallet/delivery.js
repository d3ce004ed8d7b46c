// Broadcasts a stored transaction, and reads the chain until its outcome is certain.
import { SLACK, block, head, isLocal } from "../read/blocks.js";
import { base64, fromBase64, hex, sha256 } from "../read/bytes.js";
import { Refusal, absent } from "../read/http.js";
import { Message } from "../read/protobuf.js";
import { Reading } from "../read/reading.js";
import { plainLog } from "../read/refusals.js";
import { balanceChange, byHash, eventsOf, transaction } from "../read/transactions.js";
import { advance, entries, entry } from "./outbox.js";

/** For so long after the user's click, the broadcast is repeated and the chain is read often. */
const EAGER_MS = 60_000;
const POLL_MS = 500;
const BROADCAST_MS = 5000;
/**
 * SDK codes that reject the bytes themselves: encoding, signature, gas, memo and size. Any other rejection may answer a
 * proxy's second attempt, after the first was accepted. That includes an insufficient fee, because each node has its own minimum.
 */
const INVALID = [2, 4, 11, 12, 21];

/** @typedef {import("./outbox.js").Entry} Entry */
/** @typedef {import("./outbox.js").Progress} Progress */

/** @type {Set<string>} */
const followed = new Set();
/** The user's last click, by entry. @type {Map<string, symbol>} */
const clicks = new Map();

/** Only for a click on what the user sees. Opening a page broadcasts nothing. @param {string} id */
export async function broadcast(id, isFirst = false) {
  const click = Symbol();
  const end = Date.now() + EAGER_MS;
  clicks.set(id, click);
  followAll();
  for (let attempt = 0; clicks.get(id) === click && Date.now() < end; attempt++) {
    const stored = entry(id);
    if (stored?.state !== "pending") return;
    // After an error, such as "already in cache" or a lost answer, the transaction may have arrived.
    const checked = await new Reading().rpc("broadcast_tx_sync", { tx: stored.tx }, "mempool").catch(() => undefined);
    if (checked?.code && !attempt) {
      const isInvalid = isFirst && checked.codespace === "sdk" && INVALID.includes(checked.code);
      advance(id, { state: isInvalid ? "dead" : "pending", reason: `One node rejected it: ${plainLog(checked.log)}` });
    }
    await pause(BROADCAST_MS);
  }
}

/** Looks for the outcomes that are not known. */
export function followAll() {
  for (const { id } of entries().filter(isOpen)) {
    if (followed.has(id)) continue;
    followed.add(id);
    follow(id).finally(() => followed.delete(id));
  }
}

/** The last block that the node has executed. @param {Reading} ask */
export const committedHeight = async (ask) => Number((await ask.rpc("abci_info", {}, "blocks")).response.last_block_height);

/** Its number is field 3, and its next sequence field 4. @param {Reading} ask @param {string} address */
export const accountOf = async (ask, address) => (await ask.module("/cosmos.auth.v1beta1.Query/AccountInfo", { 1: address }, "auth module").catch(absent))?.one(1);

/** @param {Entry} stored */
export const hashOf = ({ tx }) => hex(sha256(fromBase64(tx)));

/** The NYM that an account gains, apart from the fee, in base units. @param {Transaction} tx @param {string} address */
export const receivedIn = (tx, address) => balanceChange(tx, address).amounts.find(([denom, amount]) => denom === "unym" && amount > 0n)?.[1] ?? 0n;

/** @param {Entry} stored */
const isOpen = ({ state, dismissed }) => state === "pending" || (state === "unknown" && !dismissed);

/** @param {string} id */
async function follow(id) {
  const began = Date.now();
  const unread = { height: 0 };
  for (let stored = entry(id); stored && isOpen(stored); stored = entry(id)) {
    const progress = await look(stored, unread).catch(() => undefined);
    if (progress && advance(id, progress) && progress.state !== "unknown") return;
    await pause(stored.state === "unknown" ? EAGER_MS : Date.now() - began < EAGER_MS ? POLL_MS : 4 * POLL_MS);
  }
}

/** Nothing while it can still take effect. @param {Entry} stored @param {{ height: number }} unread the first block not yet read @returns {Promise<Progress | undefined>} */
async function look(stored, unread) {
  const ask = new Reading();
  const indexed = await byHash(ask, hashOf(stored)).catch(() => undefined);
  if (indexed && wasExecuted(indexed)) return outcomeOf(indexed, stored);
  const [{ chainId }, tip] = await Promise.all([head(ask), committedHeight(ask)]);
  if (chainId !== stored.chainId) return undefined;
  if (isLocal(chainId) && tip + SLACK < stored.first) return { state: "dead", reason: "The chain was reset." };
  const account = await accountOf(ask, stored.address);
  if (account && ask.height < Infinity && account.number(4) === signerOf(fromBase64(stored.tx))?.sequence) {
    return ask.height >= stored.last ? expired(stored) : undefined;
  }
  try {
    return await readBlocks(ask, stored, unread, tip);
  } catch (error) {
    // Pruned blocks must not lock the account for good.
    return error instanceof Refusal && tip > stored.last ? { state: "unknown" } : undefined;
  }
}

/** @param {Reading} ask @param {Entry} stored @param {{ height: number }} unread @param {number} tip @returns {Promise<Progress | undefined>} */
async function readBlocks(ask, stored, unread, tip) {
  const own = signerOf(fromBase64(stored.tx));
  for (unread.height ||= stored.first; unread.height <= Math.min(tip, stored.last); unread.height++) {
    for (const [at, bytes] of (await block(ask, unread.height)).txs.entries()) {
      const signer = signerOf(bytes);
      if (signer?.key !== own?.key || signer?.sequence !== own?.sequence) continue;
      const outcome = (await ask.rpc("block_results", { height: String(unread.height) }, "blocks")).txs_results?.[at];
      if (!outcome) throw new Refusal("The node has no results of this block.");
      const tx = transaction(bytes, unread.height, outcome);
      if (!wasExecuted(tx)) continue;
      return base64(bytes) === stored.tx ? outcomeOf(tx, stored) : { state: "dead", reason: "Another transaction of this account took its place." };
    }
  }
  return unread.height > stored.last ? expired(stored) : undefined;
}

/** One that fails before its signature is accepted pays no fee, and a later block can still execute it. @param {Transaction} tx */
const wasExecuted = (tx) => !tx.outcome?.code || eventsOf(tx, "tx").some((event) => event.acc_seq);

/** @param {Transaction} tx @param {Entry} stored @returns {Progress} */
const outcomeOf = (tx, { address }) =>
  tx.outcome?.code ? { state: "failed", height: tx.height, reason: plainLog(tx.outcome.log) } : { state: "done", height: tx.height, received: String(receivedIn(tx, address)) };

/** @param {Entry} stored @returns {Progress} */
const expired = ({ reason = "" }) => ({ state: "dead", reason: `It expired before a block took it. ${reason}` });

/** The chain executes only one transaction with the same key and sequence. @param {Uint8Array} bytes */
function signerOf(bytes) {
  try {
    const signer = new Message(bytes).one(2).one(1);
    return { key: hex(signer.bytes(1)), sequence: signer.number(3) };
  } catch {
    return undefined;
  }
}

/** @param {number} ms */
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
