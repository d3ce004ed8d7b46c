// A transfer, or messages to the mixnet contract: tried out, shown to the user, signed and stored.
import { isLocal } from "../read/blocks.js";
import { base64 } from "../read/bytes.js";
import { Refusal, reason } from "../read/http.js";
import { encode } from "../read/protobuf.js";
import { Reading, addressOf } from "../read/reading.js";
import { nymText, plainLog } from "../read/refusals.js";
import { settings } from "../read/settings.js";
import { transaction } from "../read/transactions.js";
import { accountOf, broadcast, committedHeight, receivedIn } from "./delivery.js";
import { checkChanges, repeat, smallClaim } from "./doubts.js";
import { advance, begin, entries } from "./outbox.js";

const AMINO_JSON = 127;
const GAS_MARGIN = 1.5;
/** Estimates differ a little. The margin shrinks to this rather than exceed the balance, or a fee that the user has seen. */
const MIN_GAS_MARGIN = 1.4;
/** The node's estimate sets the fee. None of our messages comes near this. */
const MOST_GAS = 5_000_000;
const MOST_GAS_PER_FURTHER_MESSAGE = 500_000;
const UNYM_PER_GAS = 0.025;
/** How far the price follows a node's minimum, in unym. */
const [MAX_GAS_PRICE, MAX_FEE] = [1, 5_000_000];
/** Blocks for which a transaction is valid. They include the time that the user takes in the wallet. */
const LIFETIME = 200;

/** It keeps the chain's id, so that a node cannot turn it to another chain later. @typedef {Signer & { chainId: string }} Wallet */
/** A transfer of `amount` base units `to` an account, or `calls` of the mixnet contract. Only a single call takes an amount. @typedef {{ to?: string, calls?: MixnetMessage[], amount?: bigint }} Order */
/** @typedef {Awaited<ReturnType<typeof review>>} Review */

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

/** Tries an order out, and gives what the user must see before signing. It throws for one that would fail. @param {Wallet} wallet @param {Order} order @param {bigint} [shownFee] */
export async function review(wallet, order, shownFee) {
  const { address, chainId } = wallet;
  const { amount = 0n } = order;
  const ask = new Reading();
  const contract = await payee(chainId);
  checkNonePending(wallet);
  // Before the sequence, so that no block that has used it is left out.
  const height = await committedHeight(ask);
  const [account, held, prices] = await Promise.all([accountOf(ask, address), balanceOf(ask, address, "unym"), minimumPrices(ask)]);
  if (held < 2n) throw new Error(`This account has no NYM for the fee on ${chainId}.`);
  if (!account) throw new Error("The node does not know this account: try again, or choose another node under Sources.");
  const last = height + LIFETIME;
  const terms = { account_number: account.number(3), sequence: account.number(4), chain_id: chainId, memo: "", timeout_height: String(last) };
  const unsigned = (/** @type {Order} */ order, /** @type {SignDoc["fee"]} */ fee) => {
    const { amino, protobuf } = messagesOf(address, contract, order);
    const document = { ...terms, fee, msgs: amino };
    return { document, protobuf, bytes: assemble(wallet, protobuf, document, new Uint8Array(64)) };
  };
  // With as much as there is, so that a refusal can name the fee.
  const tried = unsigned({ ...order, amount: amount < held ? amount : held - 1n }, feeOf(1n, 1));
  const trial = simulate(ask, tried.bytes, address).catch((error) => Promise.reject(amount < held ? error : new Error(`The balance is only ${nymText(held)}.`)));
  const [{ used, received }, repeats] = await Promise.all([trial, repeat(ask, wallet, order)]);
  const gas = Math.ceil(used * GAS_MARGIN);
  const mostGas = Math.min(MOST_GAS + (tried.protobuf.length - 1) * MOST_GAS_PER_FURTHER_MESSAGE, MAX_FEE / UNYM_PER_GAS);
  if (gas > mostGas) throw new Error(`The node asks for ${gas} gas, far more than this transaction needs: choose another under Sources.`);
  const price = priceOf(prices, gas);
  const usual = BigInt(Math.ceil(gas * price));
  const limits = [usual, held - amount, shownFee ?? usual].filter((limit) => limit >= used * MIN_GAS_MARGIN * price);
  if (!limits.includes(held - amount)) {
    const most = amount && held > usual ? `You can send at most ${nymText(held - usual)}: t` : "T";
    throw new Error(`${most}he balance is ${nymText(held)}, and the fee is ${nymText(usual)}.`);
  }
  const fee = limits.reduce((least, limit) => (limit < least ? limit : least));
  const doubts = [...repeats, ...smallClaim(order, received, fee)];
  return { order, contract, held, fee, received, doubts, first: height + 1, last, ...unsigned(order, feeOf(fee, fee === usual ? gas : Math.floor(Number(fee) / price))) };
}

/**
 * Stores what the user has confirmed as entry `id`, has it signed, and starts its broadcast. The entry also gets the reason of an error.
 * @param {string} id @param {Wallet} wallet @param {Review} shown @param {() => boolean} isWanted false once the user has left
 * @returns {Promise<Review | undefined>} a review to confirm instead, if the fee has risen or a doubt is new
 */
export async function confirm(id, wallet, shown, isWanted) {
  const { address, chainId } = wallet;
  const checkWanted = () => {
    if (!isWanted()) throw new Error("You closed the dialog before it was sent.");
  };
  begin({ id, address, chainId, tx: base64(shown.bytes), first: shown.first, last: shown.last });
  try {
    // The dialog may have been open for hours, or another tab may have paid.
    const fresh = await review(wallet, shown.order, shown.fee);
    if (fresh.fee > shown.fee || fresh.doubts.some(({ key }) => !shown.doubts.some((seen) => seen.key === key))) return fresh;
    checkWanted();
    const { signed, signature } = await wallet.sign(fresh.document);
    checkChanges(signed, fresh.document);
    await checkFunds(address, fresh.order, signed.fee);
    const tx = base64(assemble(wallet, fresh.protobuf, signed, signature));
    checkWanted();
    checkNonePending(wallet);
    if (entries().some((other) => other.tx === tx && other.state === "done")) throw new Error("Another tab has just sent the same transaction.");
    if (!advance(id, { state: "pending", tx, first: fresh.first, last: fresh.last })) throw new Error("You dismissed it before it was sent.");
  } catch (error) {
    advance(id, { state: "unsent", reason: reason(error) });
    throw error;
  }
  broadcast(id, true);
  return undefined;
}

/** A second one would have the same sequence, or repeat the first. @param {Wallet} wallet */
function checkNonePending({ address, chainId }) {
  if (entries().some((one) => one.state === "pending" && one.address === address && one.chainId === chainId)) {
    throw new Error("An earlier transaction of this account is pending. It is shown at the top of the page: wait for its outcome, or broadcast it again.");
  }
}

/** The messages, as they are signed and as they are sent. @param {string} sender @param {string} contract @param {Order} order @returns {{ amino: unknown[], protobuf: Fields[] }} */
function messagesOf(sender, contract, { to, calls = [], amount }) {
  const funds = amount ? [{ amount: String(amount), denom: "unym" }] : [];
  return to ? {
    amino: [{ type: "cosmos-sdk/MsgSend", value: { from_address: sender, to_address: to, amount: funds } }],
    protobuf: [{ 1: "/cosmos.bank.v1beta1.MsgSend", 2: { 1: sender, 2: to, 3: coins(funds) } }],
  } : {
    amino: calls.map((msg) => ({ type: "wasm/MsgExecuteContract", value: { sender, contract, msg, funds } })),
    protobuf: calls.map((msg) => ({ 1: "/cosmwasm.wasm.v1.MsgExecuteContract", 2: { 1: sender, 2: contract, 3: JSON.stringify(msg), 5: coins(funds) } })),
  };
}

/** @param {Wallet} wallet @param {Fields[]} messages @param {SignDoc} document a wallet may have changed its fee and memo @param {Uint8Array} signature */
const assemble = ({ publicKey }, messages, { memo, fee, sequence, timeout_height }, signature) => encode({
  1: { 1: messages, 2: memo, 3: BigInt(timeout_height) },
  2: {
    1: { 1: { 1: "/cosmos.crypto.secp256k1.PubKey", 2: { 1: publicKey } }, 2: { 1: { 1: AMINO_JSON } }, 3: BigInt(sequence) },
    2: { 1: coins(fee.amount), 2: BigInt(fee.gas) },
  },
  3: signature,
});

/** The gas that a transaction uses, and what it pays to its sender. @param {Reading} ask @param {Uint8Array} bytes @param {string} address */
async function simulate(ask, bytes, address) {
  const trial = await ask.module("/cosmos.tx.v1beta1.Service/Simulate", { 2: bytes }, "trial").catch((error) => {
    throw error instanceof Refusal ? new Error(plainLog(error.message.replaceAll(address, "this account"))) : error;
  });
  const events = trial.one(2).all(3).map((event) => ({ type: event.text(1), attributes: event.all(2).map((pair) => ({ key: pair.text(1), value: pair.text(2) })) }));
  return { used: Number(trial.one(1).number(2)), received: receivedIn(transaction(bytes, 0, { code: 0, log: "", gas_used: "", events }), address) };
}

/** With the fee that the wallet has signed. After a broadcast, a lack of funds can also mean that the transaction has spent them. @param {string} address @param {Order} order @param {SignDoc["fee"]} fee */
async function checkFunds(address, { amount: sent = 0n }, fee) {
  const ask = new Reading();
  const [prices, balances] = await Promise.all([minimumPrices(ask), Promise.all(fee.amount.map(({ denom }) => balanceOf(ask, address, denom)))]);
  const lacking = fee.amount.find(({ denom, amount }, at) => balances[at] < BigInt(amount) + (denom === "unym" ? sent : 0n));
  if (lacking) throw new Error(`The balance does not cover this with the wallet's fee of ${inWords(lacking)}.`);
  checkFee(fee, prices);
}

/** @param {Reading} ask @param {string} address @param {string} denom */
const balanceOf = async (ask, address, denom) => BigInt((await ask.module("/cosmos.bank.v1beta1.Query/Balance", { 1: address, 2: denom }, "bank module")).coins(1)[0]?.amount ?? 0);

/** @param {bigint} amount @param {number} gas */
const feeOf = (amount, gas) => ({ amount: [{ amount: String(amount), denom: "unym" }], gas: String(gas) });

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
  const [got, required] = [paid, prices.map((price) => ({ ...price, amount: String(cost(price)) }))].map((list) => list.map(inWords).join(" or "));
  throw new Error(`The node asks for a fee of ${required}, and this one is ${got || "nothing"}. Raise it in the wallet, or try later.`);
}

/** @param {Coin} coin */
const inWords = ({ denom, amount }) => (denom === "unym" ? nymText(amount) : `${amount} ${denom}`);

/** @param {Coin[]} prices @param {number} gas */
function priceOf(prices, gas) {
  const minimum = Number(prices.find(({ denom }) => denom === "unym")?.amount);
  return minimum > UNYM_PER_GAS && minimum <= Math.min(MAX_GAS_PRICE, MAX_FEE / gas) ? minimum : UNYM_PER_GAS;
}
