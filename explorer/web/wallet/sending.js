// A transfer, or messages to the mixnet contract: tried out, signed, sent, and followed into its block.
import { isLocal } from "../read/blocks.js";
import { base64 } from "../read/bytes.js";
import { absent } from "../read/http.js";
import { encode } from "../read/protobuf.js";
import { Reading, addressOf } from "../read/reading.js";
import { settings } from "../read/settings.js";
import { committedHeight, deliver, resolveEarlier } from "./delivery.js";

const AMINO_JSON = 127;
const GAS_MARGIN = 1.5;
/** The node's estimate sets the fee. None of our messages comes near this. */
const MOST_GAS = 5_000_000;
const MOST_GAS_PER_FURTHER_MESSAGE = 500_000;
const UNYM_PER_GAS = 0.025;
/** How far the price follows a node's minimum, in unym. */
const [MAX_GAS_PRICE, MAX_FEE] = [1, 5_000_000];
/** Blocks for which a transaction is valid. They include the time that the user takes in the wallet. */
const LIFETIME = 200;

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

/** One transaction. @param {Signer & { chainId: string }} signer @param {MixnetMessage | MixnetMessage[]} messages @param {Coin[]} funds sent with each message */
export async function send(signer, messages, funds) {
  const [sender, contract, all] = [signer.address, await payee(signer.chainId), [messages].flat()];
  return submit(signer,
    all.map((msg) => ({ type: "wasm/MsgExecuteContract", value: { sender, contract, msg, funds } })),
    all.map((msg) => ({ 1: "/cosmwasm.wasm.v1.MsgExecuteContract", 2: { 1: sender, 2: contract, 3: JSON.stringify(msg), 5: coins(funds) } })));
}

/** @param {Signer & { chainId: string }} signer @param {string} to_address @param {Coin[]} amount */
export async function transfer(signer, to_address, amount) {
  // For its refusal of chains that the site has not named.
  await payee(signer.chainId);
  return submit(signer,
    [{ type: "cosmos-sdk/MsgSend", value: { from_address: signer.address, to_address, amount } }],
    [{ 1: "/cosmos.bank.v1beta1.MsgSend", 2: { 1: signer.address, 2: to_address, 3: coins(amount) } }]);
}

/** The messages, as they are signed and as they are sent. @param {Signer & { chainId: string }} signer @param {unknown[]} amino @param {Fields[]} protobuf @returns {Promise<Transaction>} */
async function submit({ address: sender, publicKey, chainId, sign }, amino, protobuf) {
  const ask = new Reading();
  await resolveEarlier(ask, { chainId, address: sender });
  const height = await committedHeight(ask);
  const last = height + LIFETIME;
  const account = (await ask.module("/cosmos.auth.v1beta1.Query/AccountInfo", { 1: sender }, "auth module").catch(absent))?.one(1);
  if (!account) throw new Error(`The chain does not know ${sender} yet: it has never held tokens on ${chainId}.`);
  /** @type {SignDoc} */
  const draft = {
    account_number: account.number(3), sequence: account.number(4), chain_id: chainId, memo: "", fee: feeFor(1), timeout_height: String(last),
    msgs: amino,
  };
  /** A wallet may change fee and memo. @param {Awaited<ReturnType<Signer["sign"]>>} answer */
  const assemble = ({ signed: { memo, fee, sequence }, signature }) => encode({
    1: { 1: protobuf, 2: memo, 3: last },
    2: {
      1: { 1: { 1: "/cosmos.crypto.secp256k1.PubKey", 2: { 1: publicKey } }, 2: { 1: { 1: AMINO_JSON } }, 3: BigInt(sequence) },
      2: { 1: coins(fee.amount), 2: BigInt(fee.gas) },
    },
    3: signature,
  });
  const trial = await ask.module("/cosmos.tx.v1beta1.Service/Simulate", { 2: assemble({ signed: draft, signature: new Uint8Array(64) }) }, "trial");
  const gas = Math.ceil(Number(trial.one(1).number(2)) * GAS_MARGIN);
  const mostGas = Math.min(MOST_GAS + (amino.length - 1) * MOST_GAS_PER_FURTHER_MESSAGE, MAX_FEE / UNYM_PER_GAS);
  if (gas > mostGas) throw new Error(`The node asks for ${gas} gas, far more than this transaction needs: choose another under Sources.`);
  const answer = await sign({ ...draft, fee: feeFor(gas, await priceOf(ask, gas)) });
  if (String(answer.signed.timeout_height) !== String(last)) throw new Error("Nothing was sent: the wallet did not sign the timeout height. Update it.");
  // Checked here because, after a broadcast, a lack of funds can also mean that the transaction has spent them.
  for (const { denom, amount } of answer.signed.fee.amount) {
    const [held] = (await ask.module("/cosmos.bank.v1beta1.Query/Balance", { 1: sender, 2: denom }, "bank module")).coins(1);
    if (BigInt(held?.amount ?? 0) < BigInt(amount)) throw new Error(`Nothing was sent: insufficient funds for the fee of ${amount}${denom}.`);
  }
  checkFee(answer.signed.fee, await minimumPrices(ask));
  return deliver(ask, { chainId, address: sender }, { tx: base64(assemble(answer)), first: height + 1, last });
}

/** @param {Coin[]} list */
const coins = (list) => list.map(({ denom, amount }) => ({ 1: denom, 2: amount }));

/** A node raises its minimum while blocks are full. Older nodes do not report it. @param {Reading} reading @returns {Promise<Coin[]>} */
async function minimumPrices(reading) {
  const prices = await reading.module("/cosmos.base.node.v1beta1.Service/Config", {}, "gas price").then((config) => config.text(1), () => "");
  return [...prices.matchAll(/(?:^|,)(\d{1,60}(?:\.\d{1,18})?)([a-z][^,]*)/gi)].map(([, amount, denom]) => ({ amount, denom }));
}

/**
 * Refuses a fee that covers none of the node's prices. Only before a broadcast is that certain to be final.
 * nyxd reports a raised price doubled (docs/protocol/transactions.md §6), so half of such a price may be enough.
 * @param {SignDoc["fee"]} fee @param {Coin[]} prices
 */
function checkFee({ amount: paid, gas }, prices) {
  const cost = (/** @type {Coin} */ { amount }, divisor = 1n) => {
    const [whole, fraction = ""] = amount.split(".");
    const unit = divisor * 10n ** BigInt(fraction.length);
    return (BigInt(whole + fraction) * BigInt(gas) + unit - 1n) / unit;
  };
  const covers = (/** @type {Coin} */ price) => {
    const mayBeRaised = price.denom !== "unym" || Number(price.amount) > 2 * UNYM_PER_GAS;
    return BigInt(paid.find(({ denom }) => denom === price.denom)?.amount ?? 0) >= cost(price, mayBeRaised ? 2n : 1n);
  };
  if (!prices.length || prices.some(covers)) return;
  const [got, required] = [paid.map(({ amount, denom }) => amount + denom), prices.map((price) => cost(price) + price.denom)];
  throw new Error(`Nothing was sent: insufficient fees; got: ${got.join()} required: ${required.join()}: insufficient fee. Raise it in the wallet, or try later.`);
}

/** @param {Reading} reading @param {number} gas */
async function priceOf(reading, gas) {
  const minimum = Number((await minimumPrices(reading)).find(({ denom }) => denom === "unym")?.amount);
  return minimum > UNYM_PER_GAS && minimum <= Math.min(MAX_GAS_PRICE, MAX_FEE / gas) ? minimum : UNYM_PER_GAS;
}

/** @param {number} gas */
const feeFor = (gas, price = UNYM_PER_GAS) => ({ amount: [{ amount: String(Math.ceil(gas * price)), denom: "unym" }], gas: String(gas) });
