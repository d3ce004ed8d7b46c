// `#/sources`: whom the page believes, and how to ask somebody else.
import { head } from "../read/blocks.js";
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
  lead: "This page has no database. Your browser asks one node of the chain, and a nym-api for scores and spent tickets.",
  parts: [settings.problem && h("p.problem", settings.problem), settings.rpc && panel("In use", inUse, { half: true, every: 60 }), choice()],
});

/** @param {Reading} ask */
async function inUse(ask) {
  const [tip, known, signer] = await Promise.all([head(ask), contracts(), api().then(String, reason)]);
  return [
    facts([
      ["Node", settings.rpc?.href],
      ["Chain id", tip.chainId],
      ["Keeps blocks", [blockLink(tip.earliest), " to ", blockLink(tip.height)]],
      ["nym-api", signer],
      ["Contracts", h("div.row", Object.values(known).map((address) => address && addressLink(address)))],
      ["They are", settings.contracts.mixnet ? "named by explorer.json or the nym-api" : "the oldest on the chain that call themselves so"],
    ]),
    h("p.quiet", "Blocks and transactions are held against their hashes. Validators' signatures and the state are not checked: ",
      "a node that lies without contradicting itself is believed. For what matters, ask a node of your own."),
  ];
}

function choice() {
  const field = (/** @type {"rpc" | "api"} */ key) => input({ type: "url", pattern: "https?://.+", value: stored.get(key), placeholder: settings[key]?.href ?? "https://" });
  const [rpc, signer] = [field("rpc"), field("api")];
  const use = () => {
    stored.set("rpc", rpc.value);
    stored.set("api", signer.value);
    location.reload();
  };
  return h("section.half", h("h2", settings.rpc ? "Ask others" : "Choose a node"), form(use,
    h("label.field", "A node's RPC", rpc),
    h("label.field", "A nym-api (optional)", signer),
    h("p.quiet", "Only those that you trust: they decide what you see. This browser keeps your choice; empty fields mean the site's own."),
    h("div", h("button.primary", "Use these"))));
}
