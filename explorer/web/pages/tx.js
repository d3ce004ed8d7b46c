// `#/tx/HASH`: the error first, if it failed; then messages, and events in their order.
import { block, contradiction } from "../read/blocks.js";
import { hex, sha256 } from "../read/bytes.js";
import { absent } from "../read/http.js";
import { byHash } from "../read/transactions.js";
import { copyable } from "../view/copy.js";
import { h } from "../view/elements.js";
import { ago, coins, count, date } from "../view/format.js";
import { ADDRESS, HASH, addressLink, blockLink, expect } from "../view/links.js";
import { action, messageFacts, outcomeBadge } from "../view/messages.js";
import { panel } from "../view/panel.js";
import { facts, folded } from "../view/parts.js";
import { table } from "../view/table.js";

const OPEN_MESSAGES = 3;

/** @param {string} hash @returns {Page} */
export default (hash) => ({
  title: "Transaction",
  lead: copyable(expect(hash, HASH, "hash").toUpperCase()),
  parts: [panel("Details", (ask) => transaction(ask, hash), { every: 0 })],
});

/** @param {Reading} ask @param {string} hash */
async function transaction(ask, hash) {
  const tx = await byHash(ask, hash);
  const { time, txs } = (await block(ask, tx.height).catch(absent)) ?? {};
  if (!txs) ask.caveats.add("The node did not return the block that it reports for this transaction.");
  else if (!txs.some((bytes) => hex(sha256(bytes)) === tx.hash)) throw contradiction(`it puts this transaction into block ${tx.height}, which does not have it`);
  const events = tx.outcome?.events ?? [];
  return [
    Boolean(tx.outcome?.code) && h("pre.bad", `Error ${tx.outcome?.code}: ${tx.outcome?.log}`),
    facts([
      ["Result", outcomeBadge(tx)],
      ["Block", [blockLink(tx.height), time && [" · ", date(time), ", ", ago(time)]]],
      ["Fee", coins(tx.fee)],
      ["Gas", `${count(tx.outcome?.gas_used ?? 0)} used of ${count(tx.gas)}`],
      ["Memo", tx.memo],
    ]),
    tx.messages.map((message, at) => {
      const title = [`Message ${at + 1}: `, action(message)];
      return at < OPEN_MESSAGES ? [h("h3", title), messageFacts(message)] : folded(title, () => messageFacts(message));
    }),
    folded(`Events (${events.length})`, () => table(events, "None.", [
      { head: "Event", cell: ({ type }) => h("code", type) },
      {
        head: "Attributes",
        cell: ({ attributes }) => attributes.map(({ key, value }) => h("p", h("span.quiet", key), " ", ADDRESS.test(value) ? addressLink(value) : h("code", value))),
      },
    ])),
  ];
}
