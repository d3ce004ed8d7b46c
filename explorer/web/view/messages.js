// Transactions and their messages in words.
import { base64 } from "../read/bytes.js";
import { wasSurplus } from "../read/failures.js";
import { meaning } from "../read/proposals.js";
import { known, nameOf } from "../read/reading.js";
import { sentence } from "../read/sentences.js";
import { search } from "../read/transactions.js";
import { clip, h } from "./elements.js";
import { coins, count, words } from "./format.js";
import { ADDRESS, addressLink, link, txLink } from "./links.js";
import { namedAccount, namedNode } from "./named.js";
import { pagedPanel } from "./panel.js";
import { badge, facts, folded, json, readable } from "./parts.js";
import { cards, table } from "./table.js";
import { blockTime } from "./time.js";

/** @typedef {(message: Message, field: number) => Content} Shown */
/** @typedef {Transaction["messages"][number]} Any */

/** @satisfies {Record<string, Shown>} */
const kinds = {
  address: (message, field) => addressLink(message.text(field), true),
  text: (message, field) => readable(message.bytes(field)),
  number: (message, field) => message.number(field),
  funds: (message, field) => coins(message.coins(field)),
  document: (message, field) => json(message.text(field)),
  size: (message, field) => `${count(message.bytes(field).length)} bytes`,
  parties: (message, field) => table(message.all(field), "none", [
    { head: "Account", cell: (party) => addressLink(party.text(1)) },
    { head: "Amount", cell: (party) => coins(party.coins(2)) },
  ]),
};
const { address, text, number, funds, document, size, parties } = kinds;
const EXECUTE = "/cosmwasm.wasm.v1.MsgExecuteContract";
const SEND = "/cosmos.bank.v1beta1.MsgSend";
const INSTANTIATE = { Sender: address, Admin: address, Code: number, Label: text, Message: document, Funds: funds };
const STAKING = { Delegator: address, Validator: text, Amount: funds };

/** Fields in the order of their numbers. @type {Record<string, Record<string, Shown | null>>} */
const FIELDS = {
  [SEND]: { From: address, To: address, Amount: funds },
  "/cosmos.bank.v1beta1.MsgMultiSend": { From: parties, To: parties },
  [EXECUTE]: { Sender: address, Contract: address, Message: document, unused: null, Funds: funds },
  "/cosmwasm.wasm.v1.MsgStoreCode": { Sender: address, Code: size },
  "/cosmwasm.wasm.v1.MsgInstantiateContract": INSTANTIATE,
  "/cosmwasm.wasm.v1.MsgInstantiateContract2": { ...INSTANTIATE, Salt: text },
  "/cosmwasm.wasm.v1.MsgMigrateContract": { Sender: address, Contract: address, Code: number, Message: document },
  "/cosmwasm.wasm.v1.MsgUpdateAdmin": { Sender: address, "New admin": address, Contract: address },
  "/cosmwasm.wasm.v1.MsgClearAdmin": { Sender: address, unused: null, Contract: address },
  "/cosmwasm.wasm.v1.MsgUpdateContractLabel": { Sender: address, "New label": text, Contract: address },
  "/cosmos.staking.v1beta1.MsgDelegate": STAKING,
  "/cosmos.staking.v1beta1.MsgUndelegate": STAKING,
  "/cosmos.distribution.v1beta1.MsgWithdrawDelegatorReward": { Delegator: address, Validator: text },
};

/** Every field; those that are not known here by their numbers. @param {Any} message */
export function messageFacts({ type, value }) {
  const named = Object.entries(Object.hasOwn(FIELDS, type) ? FIELDS[type] : {});
  const shown = (/** @type {Shown | null} */ show, /** @type {number} */ field) =>
    (show === document && type === EXECUTE && sentenceOf(value) ? folded("As JSON", () => show(value, field)) : show?.(value, field));
  const others = value.fields.filter(([field]) => !named[field - 1]?.[1]).slice(0, 100);
  return facts([
    ["Type", h("code", type)],
    ["Request", type === EXECUTE && orDamaged(() => meaning(nameOf(value.text(2)), base64(value.bytes(3))))],
    ...named.map(([name, show], at) => [name, orDamaged(() => shown(show, at + 1))]),
    ...others.map(([field, content]) => [`Field ${field}`, h("code", typeof content === "bigint" ? String(content) : readable(content))]),
  ]);
}

/** What a message does. What a stranger's contract is told stands as code, so that it cannot pass for a payment. @param {Any} message @returns {Content} */
export function action({ type, value }) {
  if (type === EXECUTE) {
    return orDamaged(() => sentenceOf(value)?.map((part) => (typeof part === "string" ? part : argument(part.field, part.value)))
      ?? ["Call ", h("code", clip(value.text(3).match(/"([^"]+)"/)?.[1] ?? "execute", 32))]);
  }
  if (type === SEND) return ["Send ", orDamaged(() => coins(value.coins(3)))];
  return words(type.slice(-100).replace(/.*\.(Msg)?/, "").replace(/\B[A-Z]/g, (capital) => ` ${capital.toLowerCase()}`));
}

/** @param {Message} call */
const sentenceOf = (call) => sentence(nameOf(call.text(2)), base64(call.bytes(3)), call.coins(5));

/** The sender chooses these, also in a call that fails. So text is quoted, and cannot continue the sentence. @param {string} field @param {any} value @returns {Content} */
function argument(field, value) {
  if (field === "funds") return value.length ? coins(value) : "nothing";
  if (Number.isSafeInteger(value)) {
    if (/(node|mix)_id$/.test(field)) return namedNode(value, `node ${value}`);
    return field === "proposal_id" ? link("governance", value, `proposal ${value}`) : count(value);
  }
  if (typeof value.denom === "string" && typeof value.amount === "string" && /^\d+$/.test(value.amount)) return coins([value]);
  if (typeof value === "string" && ADDRESS.test(value)) return addressLink(value);
  return h("bdi", `“${clip(typeof value === "string" ? value : JSON.stringify(value), 48).replace(/[“”\s]/g, " ")}”`);
}

/** @param {Transaction} tx */
export const actions = ({ messages: [first, ...more] }) => (first ? [action(first), more.length > 0 && h("span.quiet", ` and ${more.length} more`)] : "unreadable");

/** Anybody can choose this text, so it is labelled and set apart. @param {string | null} text */
export const memo = (text) => text && h("span.memo.quiet", "Memo: ", h("bdi", clip(text, 256)));

/** @param {Transaction} tx */
export function outcomeBadge(tx) {
  if (!tx.outcome) return badge("Unavailable", "quiet");
  if (wasSurplus(tx, known.mixnet)) return badge("Not needed", "quiet");
  return tx.outcome.code ? badge("Failed", "bad") : badge("Success", "good");
}

/** @param {Transaction[]} txs */
export function transactionTable(txs, empty = "No transactions found on this RPC node.") {
  /** @param {number} field @returns {(tx: Transaction) => Content} */
  const party = (field) => ({ messages: [first] }) =>
    first && Object.values(FIELDS[first.type] ?? {})[field - 1] === address && (field === 1 || [EXECUTE, SEND].includes(first.type))
      ? namedAccount(first.value.text(field))
      : undefined;
  return cards(txs, empty, [
    { head: "Transaction", cell: ({ hash }) => txLink(hash) },
    { head: "Action", cell: (tx) => h("p", actions(tx), tx.messages.some(({ type }) => type === SEND) && memo(tx.memo)), lead: true },
    { head: "From", cell: party(1) },
    { head: "To", cell: party(2) },
    { head: "Result", cell: outcomeBadge },
    { head: "Time (UTC)", cell: ({ height }) => blockTime(height), figure: true },
  ]);
}

/** @param {string} title @param {Record<string, string>} wanted attributes of events @param {(txs: Transaction[]) => Content} show */
export const transactionPanel = (title, wanted, show = transactionTable) => pagedPanel(title, 1, async (ask, page) => {
  const { txs, next } = await search(ask, wanted, page);
  return { content: show(txs), next };
});

/** One bad message hides no other. @param {() => Content} show */
function orDamaged(show) {
  try {
    return show();
  } catch {
    return h("span.bad", "damaged");
  }
}
