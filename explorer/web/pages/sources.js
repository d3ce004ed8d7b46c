// `#/sources`: whom the page believes, and how to ask somebody else.
import { head } from "../read/blocks.js";
import { historyServer } from "../read/history-server.js";
import { coverage } from "../read/history.js";
import { reason } from "../read/http.js";
import { api, contracts } from "../read/reading.js";
import { settings, stored } from "../read/settings.js";
import { form, h, input } from "../view/elements.js";
import { addressLink, blockLink } from "../view/links.js";
import { panel } from "../view/panel.js";
import { facts } from "../view/parts.js";

/** @returns {Page} */
export default () => ({
  title: "Sources",
  lead: "The explorer has no database. Your browser queries one RPC node, and a nym-api for scores, hops, spent tickets and history.",
  parts: [settings.problem && h("p.problem", settings.problem), settings.rpc && panel("In use", inUse, { half: true, every: 60 }), choice()],
});

/** @param {Reading} ask */
async function inUse(ask) {
  const [tip, known, signer, history] = await Promise.all([head(ask), contracts(), api().then(String, reason), coverage(ask, "").catch(() => undefined)]);
  return [
    facts([
      ["Node", settings.rpc?.href],
      ["Chain ID", tip.chainId],
      ["Available blocks", [blockLink(tip.earliest), " to ", blockLink(tip.height)]],
      ["nym-api", signer],
      ["History server", history ? String(await historyServer()) : settings.history?.href],
      ["Corrections", Boolean(history?.differences) && `The history server has corrected ${history?.differences} of its values to the chain's. Statements mark them.`],
      ["Contracts", h("div.row", Object.values(known).map((address) => address && addressLink(address)))],
      ["Contract addresses", settings.contracts.mixnet ? "configured by explorer.json or the nym-api" : "the oldest on the chain with the expected cw2 names"],
    ]),
    h("p.quiet", "Blocks and transactions are checked against their hashes. Validators' signatures and the state are not checked: ",
      "an RPC node that returns consistent false data is not detected. Use your own node for anything important."),
  ];
}

function choice() {
  const field = (/** @type {"rpc" | "api" | "history"} */ key) => input({ type: "url", pattern: "https?://.+", value: stored.get(key), placeholder: settings[key]?.href ?? "https://" });
  const [rpc, signer, history] = [field("rpc"), field("api"), field("history")];
  const use = () => {
    stored.set("rpc", rpc.value);
    stored.set("api", signer.value);
    stored.set("history", history.value);
    location.reload();
  };
  return h("section.half", h("h2", settings.rpc ? "Change endpoints" : "Choose a node"), form(use,
    h("label.field", "RPC endpoint", rpc),
    h("label.field", "nym-api URL (optional)", signer),
    h("label.field", "History server (optional; by default the nym-api, or a signer that has a history)", history),
    h("p.quiet", "Use only endpoints that you trust: they control what you see. This browser stores your choice; empty fields use the site's defaults."),
    h("div", h("button.primary", "Save"))));
}
