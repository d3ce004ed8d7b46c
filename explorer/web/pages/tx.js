// `#/tx/HASH`: the error first, if it failed; then messages, and events in their order.
import { block, contradiction } from "../read/blocks.js";
import { hex, sha256 } from "../read/bytes.js";
import { failureIn, wasSurplus } from "../read/failures.js";
import { Refusal, absent } from "../read/http.js";
import { known } from "../read/reading.js";
import { plainLog } from "../read/refusals.js";
import { byHash } from "../read/transactions.js";
import { copyable } from "../view/copy.js";
import { h } from "../view/elements.js";
import { ago, coins, count, date } from "../view/format.js";
import { ADDRESS, HASH, addressLink, blockLink, expect } from "../view/links.js";
import { action, messageFacts, outcomeBadge } from "../view/messages.js";
import { panel } from "../view/panel.js";
import { badge, facts, folded } from "../view/parts.js";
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
  const tx = await byHash(ask, hash).catch(notFound);
  const { time, txs } = (await block(ask, tx.height).catch(absent)) ?? {};
  if (!txs) ask.caveats.add("The node did not return the block that it reports for this transaction.");
  else if (!txs.some((bytes) => hex(sha256(bytes)) === tx.hash)) throw contradiction(`it puts this transaction into block ${tx.height}, which does not have it`);
  const events = tx.outcome?.events ?? [];
  const failure = tx.outcome?.code ? failureIn(tx.outcome.log) : undefined;
  const isSurplus = wasSurplus(tx, known.mixnet);
  return [
    failure && [
      h(isSurplus ? "p" : "p.bad", isSurplus ? "Other signers had already completed this step of the epoch, which is normal."
        : `${failure.at === undefined ? "It" : `Message ${failure.at + 1}`} failed, so no message of this transaction has taken effect. ${plainLog(failure.cause)}`),
      folded("The chain's words", () => h("pre", `Error ${tx.outcome?.code}: ${tx.outcome?.log}`)),
    ],
    facts([
      ["Result", outcomeBadge(tx)],
      ["Block", [blockLink(tx.height), time && [" · ", date(time), ", ", ago(time)]]],
      ["Fee", coins(tx.fee)],
      ["Gas", `${count(tx.outcome?.gas_used ?? 0)} used of ${count(tx.gas)}`],
      ["Memo", tx.memo],
    ]),
    tx.messages.map((message, at) => {
      const title = [`Message ${at + 1}: `, action(message), failure && !isSurplus && [" ", fate(at, failure.at)]];
      return at < OPEN_MESSAGES || at === failure?.at ? [h("h3", title), messageFacts(message)] : folded(title, () => messageFacts(message));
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

/** Of a message in a transaction that failed. @param {number} at @param {number} [failed] */
const fate = (at, failed = Infinity) => (at === failed ? badge("Failed", "bad") : badge(at > failed ? "Not run" : failed < Infinity ? "Undone" : "No effect", "quiet"));

/** For `catch`. It stays a failure, so that the page asks again. @param {unknown} error @returns {never} */
function notFound(error) {
  if (!(error instanceof Refusal && /not found/.test(error.message))) throw error;
  throw new Error("This RPC node has no such transaction. It may not be in a block yet, or be older than the node's index.");
}
