// A message to the mixnet contract: tried out, signed, sent, and followed into its block.
import { isLocal } from "../read/blocks.js";
import { base64, hex, sha256 } from "../read/bytes.js";
import { absent } from "../read/http.js";
import { encode } from "../read/protobuf.js";
import { Reading, addressOf } from "../read/reading.js";
import { settings } from "../read/settings.js";
import { byHash } from "../read/transactions.js";

const AMINO_JSON = 127;
const GAS_MARGIN = 1.5;
/** The node's estimate sets the fee. None of our messages comes near this. */
const MOST_GAS = 5_000_000;
const UNYM_PER_GAS = 0.025;
const PATIENCE_MS = 60_000;

/** It was handed over, and may or may not take effect. Whoever signs it again may pay twice. */
export class Unsettled extends Error {
  /** @param {string} hash */
  constructor(hash) {
    super("The result of the transaction is unknown. It may still take effect: check before you send it again.");
    this.hash = hash;
  }
}

/**
 * The contract that money goes to. On a chain of value the node has no say in it. That also stops a nyxlet which bears the live
 * network's id, for which signatures would hold there (docs/protocol/faces.md §4.1).
 * @param {string} chainId
 */
export async function payee(chainId) {
  if (isLocal(chainId)) return addressOf("mixnet");
  if (settings.payee) return settings.payee;
  throw new Error("Signing is disabled: this site's explorer.json does not set the mixnet contract, and the chain ID is not a localnet's (nyx-local-… or nyxlet-…).");
}

/** @param {Signer & { chainId: string }} signer @param {MixnetMessage} msg @param {Coin[]} funds @returns {Promise<Transaction>} */
export async function send({ address: sender, publicKey, chainId, sign }, msg, funds) {
  const ask = new Reading();
  const contract = await payee(chainId);
  const account = (await ask.module("/cosmos.auth.v1beta1.Query/AccountInfo", { 1: sender }, "auth module").catch(absent))?.one(1);
  if (!account) throw new Error(`The chain does not know ${sender} yet: it has never held tokens on ${chainId}.`);
  /** @type {SignDoc} */
  const draft = {
    account_number: account.number(3), sequence: account.number(4), chain_id: chainId, memo: "", fee: feeFor(1),
    msgs: [{ type: "wasm/MsgExecuteContract", value: { sender, contract, msg, funds } }],
  };
  const coins = (/** @type {Coin[]} */ list) => list.map(({ denom, amount }) => ({ 1: denom, 2: amount }));
  /** A wallet may change fee and memo. @param {Awaited<ReturnType<Signer["sign"]>>} answer */
  const assemble = ({ signed: { memo, fee, sequence }, signature }) => encode({
    1: { 1: { 1: "/cosmwasm.wasm.v1.MsgExecuteContract", 2: { 1: sender, 2: contract, 3: JSON.stringify(msg), 5: coins(funds) } }, 2: memo },
    2: {
      1: { 1: { 1: "/cosmos.crypto.secp256k1.PubKey", 2: { 1: publicKey } }, 2: { 1: { 1: AMINO_JSON } }, 3: BigInt(sequence) },
      2: { 1: coins(fee.amount), 2: BigInt(fee.gas) },
    },
    3: signature,
  });
  const trial = await ask.module("/cosmos.tx.v1beta1.Service/Simulate", { 2: assemble({ signed: draft, signature: new Uint8Array(64) }) }, "trial");
  const gas = Math.ceil(Number(trial.one(1).number(2)) * GAS_MARGIN);
  if (gas > MOST_GAS) throw new Error(`The node asks for ${gas} gas, far more than this transaction needs: choose another under Sources.`);
  return deliver(ask, assemble(await sign({ ...draft, fee: feeFor(gas) })));
}

/** @param {number} gas */
const feeFor = (gas) => ({ amount: [{ amount: String(Math.ceil(gas * UNYM_PER_GAS)), denom: "unym" }], gas: String(gas) });

/** @param {Reading} ask @param {Uint8Array} bytes */
async function deliver(ask, bytes) {
  const hash = hex(sha256(bytes));
  // Where the answer is lost, the transaction may have arrived all the same.
  const checked = await ask.rpc("broadcast_tx_sync", { tx: base64(bytes) }, "mempool").catch(() => undefined);
  if (checked?.code) throw new Error(`Chain error: ${checked.log}`);
  for (const end = Date.now() + PATIENCE_MS; Date.now() < end; ) {
    const tx = await byHash(ask, hash).catch(() => undefined);
    if (tx?.outcome?.code) throw new Error(`The transaction failed, and only its fee was paid: ${tx.outcome.log}`);
    if (tx) return tx;
    await new Promise((resolve) => setTimeout(resolve, 500));
  }
  throw new Unsettled(hash);
}
