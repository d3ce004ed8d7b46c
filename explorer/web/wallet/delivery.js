// Stores a signed transaction, broadcasts it, and reads blocks until its outcome is certain.
import { block, isLocal } from "../read/blocks.js";
import { base64, fromBase64, hex, sha256 } from "../read/bytes.js";
import { Message } from "../read/protobuf.js";
import { stored } from "../read/settings.js";
import { byHash, transaction } from "../read/transactions.js";

const UNKNOWN = "The result of the transaction is unknown. It may have taken effect, or still may: check before you send it again.";
const PATIENCE_MS = 60_000;
const POLL_MS = 500;
const POLLS_PER_BROADCAST = 10;
/**
 * SDK codes that reject the bytes themselves: encoding, signature, gas, memo and size. Any other rejection may answer a
 * proxy's second attempt, after the first was accepted. That includes an insufficient fee, because each node has its own minimum.
 */
const INVALID = [2, 4, 11, 12, 21];

/** The bytes in base64, and the blocks that can hold them. @typedef {{ tx: string, first: number, last: number }} Signed */
/** @typedef {{ chainId: string, address: string }} Account */

/** A transaction has taken effect, or still may. Whoever signs it again may pay twice. */
export class Unsettled extends Error {
  /** @param {string} hash */
  constructor(hash, message = UNKNOWN) {
    super(message);
    this.hash = hash;
  }
}

/** The last block that the node has executed. @param {Reading} ask */
export const committedHeight = async (ask) => Number((await ask.rpc("abci_info", {}, "blocks")).response.last_block_height);

/** @param {Reading} ask @param {Account} account @param {Signed} signed @returns {Promise<Transaction>} */
export async function deliver(ask, account, signed) {
  stored.set(keyOf(account), JSON.stringify(signed));
  const checked = await broadcast(ask, signed);
  const tx = checked?.codespace === "sdk" && INVALID.includes(checked.code) ? "dead" : await follow(ask, signed);
  if (tx === "unknown") throw new Unsettled(hashOf(signed), checked?.code ? `${UNKNOWN} One node rejected it: ${checked.log}` : UNKNOWN);
  forget(account, signed);
  if (tx === "dead") throw new Error(`The transaction had no effect, and you can send it again. ${checked?.code ? `Chain error: ${checked.log}` : ""}`);
  if (tx.outcome?.code) throw new Error(`The transaction failed, and only its fee was paid: ${tx.outcome.log}`);
  return tx;
}

/** Throws if the account's last transaction may have succeeded without the user being told. @param {Reading} ask @param {Account} account */
export async function resolveEarlier(ask, account) {
  /** @type {Signed | null} */
  const signed = JSON.parse(stored.get(keyOf(account)) || "null");
  if (!signed) return;
  const height = await committedHeight(ask);
  const wasReset = isLocal(account.chainId) && height + 1 < signed.first;
  const tx = wasReset ? "dead" : await follow(ask, signed);
  // The blocks of an expired transaction may be pruned. That must not lock the account for good.
  if (tx !== "unknown" || height > signed.last) forget(account, signed);
  if (tx === "dead" || (tx !== "unknown" && tx.outcome?.code)) return;
  const news = tx === "unknown" ? "may have taken effect" : "has taken effect";
  throw new Unsettled(hashOf(signed), `Nothing new was sent. Your previous transaction ${news}: check it before you send another.`);
}

/** @param {Reading} ask @param {Signed} signed @returns {Promise<Transaction | "dead" | "unknown">} */
async function follow(ask, signed) {
  const [end, slot] = [Date.now() + PATIENCE_MS, slotOf(fromBase64(signed.tx))];
  let height = signed.first;
  async function readBlocks() {
    for (const tip = await committedHeight(ask); height <= Math.min(tip, signed.last) && Date.now() < end; height++) {
      for (const [at, bytes] of (await block(ask, height)).txs.entries()) {
        if (slotOf(bytes) !== slot) continue;
        const outcome = (await ask.rpc("block_results", { height: String(height) }, "blocks")).txs_results[at];
        if (!outcome) return undefined;
        if (base64(bytes) === signed.tx) return transaction(bytes, height, outcome);
        if (!outcome.code) return "dead";
      }
    }
    return height > signed.last ? "dead" : undefined;
  }
  for (let poll = 1; Date.now() < end; poll++) {
    const found = await byHash(ask, hashOf(signed)).catch(readBlocks).catch(() => undefined);
    if (found) return found;
    if (poll % POLLS_PER_BROADCAST === 0) await broadcast(ask, signed);
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
  return "unknown";
}

/** A transaction's public key and sequence. The chain executes only one with the same. @param {Uint8Array} bytes */
function slotOf(bytes) {
  try {
    const signer = new Message(bytes).one(2).one(1);
    return `${hex(signer.bytes(1))}/${signer.number(3)}`;
  } catch {
    return undefined;
  }
}

/** Another tab may have stored a later one. @param {Account} account @param {Signed} signed */
function forget(account, signed) {
  if (stored.get(keyOf(account)) === JSON.stringify(signed)) stored.set(keyOf(account), "");
}

/** After an error, such as "already in cache" or a lost answer, the transaction may have arrived. @param {Reading} ask @param {Signed} signed */
const broadcast = (ask, { tx }) => ask.rpc("broadcast_tx_sync", { tx }, "mempool").catch(() => undefined);
const hashOf = (/** @type {Signed} */ { tx }) => hex(sha256(fromBase64(tx)));
const keyOf = (/** @type {Account} */ { chainId, address }) => `pending/${chainId}/${address}`;
