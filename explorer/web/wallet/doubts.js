// What the chain accepts, but is probably a mistake. `nym-cli/src/gate/doubts.rs` has the same rules.
import { head, timeOf, utc } from "../read/blocks.js";
import { fromBase64 } from "../read/bytes.js";
import { reason } from "../read/http.js";
import { nameOf } from "../read/reading.js";
import { nymText } from "../read/refusals.js";
import { search, transaction } from "../read/transactions.js";
import { isAccount } from "./address.js";
import { entries } from "./outbox.js";

const REPEAT_MS = 12 * 3_600_000;
const MAX_PAGES = 20;
/** In base units. A higher fee is refused if it is also above one for each unit of gas. */
const HARMLESS_FEE = 1_000_000;
const MAX_GAS = 200_000_000;
/** Twelve words of the lengths that BIP 39's have. Its list lacks these two, which few sentences of that length do. */
const MNEMONIC = /(?<![a-z])(?:(?!(?:the|and)(?![a-z]))[a-z]{3,8}(?:[^a-z]+|$)){12}/i;

/** The user can overrule it. `key` stays the same while its figures move. @typedef {{ key: string, text: string, hash?: string }} Doubt */
/** @typedef {import("./sending.js").Order} Order */

/** The address that was typed, or an error. The error never repeats the text, which may be a secret. @param {string} typed */
export function recipient(typed) {
  const address = typed.trim().toLowerCase();
  // The multisig spends what it holds by a vote.
  if (isAccount(address) || nameOf(address) === "multisig") return address;
  if (/^n1\w{58}$/.test(address)) throw new Error("This is a contract's address, and a contract would credit the coins to nobody. To stake, open a node's page; to fund a contract, use nym-cli.");
  throw new Error(/^n1\w{38}$/.test(address) ? "This address is mistyped: its checksum is wrong. Copy it again." : "Enter the recipient's whole address, which begins with n1.");
}

/** Throws if the wallet has put a likely mistake into what it signed. @param {SignDoc} signed @param {SignDoc} shown */
export function checkChanges({ memo, fee, timeout_height }, shown) {
  if (String(timeout_height) !== shown.timeout_height) throw new Error("The wallet did not sign the timeout height. Update it.");
  if (MNEMONIC.test(memo)) throw new Error("The memo looks like a mnemonic, and everybody can read what is on the chain: leave it out.");
  const harmless = Math.max(Math.min(Number(fee.gas), MAX_GAS), HARMLESS_FEE, Number(shown.fee.amount[0].amount));
  const high = fee.amount.find(({ amount }) => Number(amount) > harmless);
  if (high) throw new Error(`The fee in the wallet is far above the ${nymText(shown.fee.amount[0].amount)} that this needs. Lower it there.`);
}

/** @param {Order} order @param {bigint} received @param {bigint} fee @returns {Doubt[]} */
export function smallClaim({ calls }, received, fee) {
  const isClaim = calls?.every((call) => /^withdraw_\w+_reward$/.test(Object.keys(call)[0]));
  return isClaim && received < fee ? [{ key: "claim", text: `This claim pays ${nymText(received)} and costs ${nymText(fee)}, while unclaimed rewards keep earning.` }] : [];
}

/** @param {Reading} ask @param {import("./sending.js").Wallet} wallet @param {Order} order @returns {Promise<Doubt[]>} */
export async function repeat(ask, wallet, order) {
  if (!order.to) return [];
  const isUnknown = (/** @type {import("./outbox.js").Entry} */ one) => one.chainId === wallet.chainId && one.state === "unknown" && one.time >= Date.now() - REPEAT_MS;
  if (entries().filter(isUnknown).some(({ tx }) => pays(transaction(fromBase64(tx), 0), wallet.address, order))) {
    return [{ key: "unknown", text: "An equal payment from this account has an unknown outcome, so this may repeat it." }];
  }
  try {
    const paid = await paidBefore(ask, wallet, order);
    return paid ? [{ key: paid.hash, hash: paid.hash, text: `This account has already paid this amount to this recipient, ${paid.time ? `at ${utc(paid.time)} UTC` : "perhaps long ago"}.` }] : [];
  } catch (error) {
    return [{ key: "search", text: `The search for an equal payment has failed, so this may repeat one. ${reason(error)}` }];
  }
}

/** @param {Transaction} tx @param {string} sender @param {Pick<Order, "to" | "amount">} order */
function pays({ messages, outcome }, sender, { to, amount }) {
  return !outcome?.code && messages.some(({ type, value }) =>
    type === "/cosmos.bank.v1beta1.MsgSend" && value.text(1) === sender && value.text(2).toLowerCase() === to
    && value.coins(3).some((coin) => coin.denom === "unym" && coin.amount === String(amount)));
}

/** By this browser's records, or else by the node's index. A pruned block has no time. @param {Reading} ask @param {import("./sending.js").Wallet} wallet @param {Order} order */
async function paidBefore(ask, { address, chainId }, { to = "", amount }) {
  const tip = await head(ask);
  const isRecent = async (/** @type {number} */ height) => ((await timeOf(ask, Math.min(Math.max(height, tip.earliest), tip.height))) ?? tip.time) >= tip.time - REPEAT_MS;
  const isSame = (/** @type {Transaction} */ tx) => pays(tx, address, { to, amount });
  const ifRecent = async (/** @type {Transaction | undefined} */ tx) => (tx && (await isRecent(tx.height)) ? { hash: tx.hash, time: await timeOf(ask, tx.height) } : undefined);
  const own = entries().filter((one) => one.chainId === chainId && one.state === "done");
  const recorded = await ifRecent(own.map(({ tx, height = 0 }) => transaction(fromBase64(tx), height)).find(isSame));
  if (recorded) return recorded;
  for (let page = 1; page <= MAX_PAGES; page++) {
    const { txs, next } = await search(ask, { "transfer.recipient": to, "transfer.sender": address }, page);
    if (txs.some(isSame) || !next || !(await isRecent(txs[txs.length - 1].height))) return ifRecent(txs.find(isSame));
  }
  throw new Error("There are too many payments to this recipient.");
}
