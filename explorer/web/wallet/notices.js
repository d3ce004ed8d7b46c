// The outbox as every page shows it: each transaction with its amount and recipient, and its outcome until it is dismissed.
import { head } from "../read/blocks.js";
import { fromBase64 } from "../read/bytes.js";
import { Reading } from "../read/reading.js";
import { transaction } from "../read/transactions.js";
import { button, h, set } from "../view/elements.js";
import { coins, count, nym } from "../view/format.js";
import { addressLink, blockLink, txLink } from "../view/links.js";
import { outdate } from "../view/panel.js";
import { replace } from "../view/replace.js";
import { broadcast, followAll, hashOf } from "./delivery.js";
import { changes, dismiss, entries, entry, migrate } from "./outbox.js";

/** @typedef {import("./outbox.js").Entry} Entry */

/** @type {Record<Entry["state"], [tone: Tone, heading: string, meaning: string]>} */
const STATES = {
  unsent: ["quiet", "Not sent.", ""],
  pending: ["warn", "Pending.", "It may have taken effect, or still may. Broadcasting it again cannot pay twice."],
  done: ["good", "Done.", ""],
  failed: ["bad", "Failed.", "Only its fee was paid."],
  dead: ["bad", "No effect.", "Nothing was paid, and you can send it anew."],
  unknown: ["warn", "Unknown.", "It can no longer take effect, but may have. This node lacks its blocks: choose another under Sources, or check the account, before you send it anew."],
};

/** It stays in sight while the page scrolls. It needs no answer of the node. */
export function outboxBanner() {
  const banner = set(h("aside"), { id: "outbox", "aria-label": "Your transactions", "aria-live": "polite" });
  /** @type {string | undefined} */
  let chainId;
  migrate();
  const included = new Set(entries().filter(({ height }) => height).map(({ id }) => id));
  function draw() {
    const own = entries().filter((one) => one.chainId === (chainId ?? one.chainId));
    for (const { id, height } of own) {
      if (height && !included.has(id)) outdate(height);
      if (height) included.add(id);
    }
    const shown = own.filter(({ dismissed }) => !dismissed).sort((a, b) => Number(b.state === "pending") - Number(a.state === "pending"));
    const settled = shown.filter(({ state }) => state !== "pending");
    replace(banner, h("div", shown.map(notice), settled.length > 1 && h("div.row", button("Dismiss all", () => settled.forEach(({ id }) => dismiss(id)), "button.small"))));
    banner.hidden = !shown.length;
    followAll();
  }
  changes.addEventListener("change", draw);
  // `pageshow`: a page that the browser kept for its Back button has missed the other tabs' changes.
  for (const name of ["storage", "pageshow"]) addEventListener(name, () => changes.dispatchEvent(new Event("change")));
  draw();
  // Another chain's transactions return when the reader does.
  head(new Reading()).then((tip) => (chainId = tip.chainId)).then(draw, () => undefined);
  return banner;
}

/** One entry, kept current. @param {string} id @param {() => void} onDismissed */
export function noticeOf(id, onDismissed) {
  const place = set(h("div"), { "aria-live": "polite" });
  function draw() {
    const stored = entry(id);
    if (stored && !stored.dismissed) replace(place, h("div", notice(stored)));
    else onDismissed();
  }
  changes.addEventListener("change", function redraw() {
    if (place.isConnected) draw();
    else changes.removeEventListener("change", redraw);
  });
  draw();
  return place;
}

/** What a transaction of this wallet does. @param {Uint8Array} bytes @returns {Content} */
export function describe(bytes) {
  const { messages } = transaction(bytes, 0);
  if (messages.length !== 1) return messages.length ? `Claim the rewards from ${messages.length} nodes` : "A damaged transaction";
  const [{ type, value }] = messages;
  if (type.endsWith(".MsgSend")) return ["Send ", coins(value.coins(3)), " to ", addressLink(value.text(2), true)];
  const [[name, { node_id, to_node_id, amount, event_id, request }]] = Object.entries(JSON.parse(value.text(3)));
  const stake = amount ? coins([amount]) : "everything";
  switch (name) {
    case "delegate": return ["Delegate ", coins(value.coins(5)), ` to node ${node_id}`];
    case "undelegate": case "undelegate_part": return ["Undelegate ", stake, ` from node ${node_id}`];
    case "redelegate": return ["Move ", stake, ` from node ${node_id} to node ${to_node_id}`];
    case "withdraw_delegator_reward": return `Claim the rewards from node ${node_id}`;
    case "withdraw_operator_reward": return "Claim the rewards of your node";
    case "cancel_move": return `Cancel move ${event_id}`;
    case "cancel_request": return request.delegation ? `Cancel the delegation to node ${request.delegation.node_id}` : `Cancel the undelegation from node ${request.undelegation.node_id}`;
    default: return h("code", value.text(3));
  }
}

/** @param {Entry} stored */
function notice(stored) {
  const { id, state, reason, height, received = "0", address, last } = stored;
  const bytes = fromBase64(stored.tx);
  const [tone, heading, meaning] = STATES[state];
  const explanation = [reason ?? (state === "unsent" && "It has not been signed."), meaning].filter(Boolean).join(" ");
  const made = h("article",
    h("div.row", h("p", h(`strong.${tone}`, heading), " ", describe(bytes), received !== "0" && [". You received ", nym(received), "."]),
      state === "pending" ? button("Broadcast again", () => broadcast(id), "button.small") : button("Dismiss", () => dismiss(id), "button.small")),
    explanation && h("p", explanation),
    h("p.quiet", "From ", addressLink(address),
      state === "pending" && ` · valid until block ${count(last)}`,
      state !== "unsent" && state !== "dead" && [" · transaction ", txLink(hashOf(stored))],
      height !== undefined && [" in block ", blockLink(height), " · fee ", coins(transaction(bytes, height).fee)]));
  return set(made, { "data-state": state });
}
