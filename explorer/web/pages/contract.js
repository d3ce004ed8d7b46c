// `#/contract/ADDRESS`: any contract, with a box for queries and its raw state.
import { hex, utf8 } from "../read/bytes.js";
import { Refusal, reason } from "../read/http.js";
import { contracts, nameOf } from "../read/reading.js";
import { choose, chosen } from "../view/address.js";
import { callPanels } from "../view/calls.js";
import { copyButton, copyable } from "../view/copy.js";
import { button, clip, form, h, input } from "../view/elements.js";
import { coins } from "../view/format.js";
import { ADDRESS, addressLink, download, expect, link } from "../view/links.js";
import { pagedPanel, panel, reload } from "../view/panel.js";
import { badge, facts, folded, json, readable } from "../view/parts.js";
import { cards } from "../view/table.js";

const ENTRIES = 20;
const OPERATIONS = ["Set", "Created", "Migrated", "Imported"];

/** @param {string} address @returns {Page} */
export default (address) => ({
  title: "Contract",
  lead: copyable(expect(address, ADDRESS, "address")),
  parts: [
    panel("Details", (ask) => about(ask, address), { every: 30, half: true }),
    queryBox(address),
    pagedPanel("State", utf8(""), (ask, /** @type {Uint8Array} */ key) => state(ask, address, key)),
    callPanels(address),
  ],
});

/** @param {Reading} ask @param {string} address */
async function about(ask, address) {
  const [answer, history, cw2, balances] = await Promise.all([
    ask.wasm("ContractInfo", { 1: address }), ask.wasm("ContractHistory", { 1: address }), ask.selfDescription(address), ask.balances(address), contracts(),
  ]);
  const [info, name] = [answer.one(2), nameOf(address)];
  const step = (/** @type {Message} */ entry) =>
    folded(`${OPERATIONS[Number(entry.number(1))]} with code ${entry.number(2)} in block ${entry.one(3).number(1)}`, () => json(entry.text(4)));
  return facts([
    ["In this network", name && badge(`the ${name} contract`, "good")],
    ["Label", info.text(4)],
    ["Name and version (cw2)", clip(cw2.join(" "), 200)],
    ["Code", link("contracts", info.number(1), `Code ${info.number(1)}`)],
    ["Creator", addressLink(info.text(2))],
    ["Admin", addressLink(info.text(3))],
    ["Balance", coins(balances)],
    ["History", history.all(1).map(step)],
  ]);
}

/** @param {string} address */
function queryBox(address) {
  const box = input({ rows: "3", required: "" }, "textarea");
  let query = (box.value = chosen("query"));
  function run() {
    choose("query", (query = box.value));
    reload(section);
  }
  /** @param {string} name */
  const offer = (name) => button(name, () => {
    box.value = `{"${name}":{}}`;
    run();
  }, "button.small");

  const section = panel("Query", async (ask) => {
    const [shown, names] = await Promise.all([query && answer(ask, address, query), queryNames(ask, address)]);
    return [shown || null, names.length > 0 && folded(`Available queries (${names.length})`, () => h("div.row", names.map(offer)))];
  }, { every: 0, half: true });
  section.firstChild?.after(form(run, h("label.field", "Query, as JSON", box), h("div", h("button.primary", "Run query"))));
  return section;
}

/** A contract names its queries when it refuses one that it does not know. @param {Reading} ask @param {string} address */
async function queryNames(ask, address) {
  const refusal = (/** @type {unknown} */ error) => (error instanceof Refusal ? error.message : Promise.reject(error));
  const expected = (await ask.smart(address, '{"?":{}}').catch(refusal)).split("expected")[1] ?? "";
  return [...expected.matchAll(/`(\w{1,80})`/g)].slice(0, 200).map(([, name]) => name);
}

/** It names its query, because the reader may be typing the next. @param {Reading} ask @param {string} address @param {string} query */
async function answer(ask, address, query) {
  const heading = h("p.quiet", "Answer to ", h("code", clip(query, 300)));
  try {
    JSON.parse(query);
  } catch {
    return [heading, h("p.bad", 'This is not JSON. A query looks like {"name":{"field":"value"}}, with double quotes.')];
  }
  return ask.smart(address, query).then(
    (text) => [heading, json(text), h("div.row", button("Download the answer", () => download("answer.json", "application/json", text), "button.small"), copyButton(text))],
    (error) => (error instanceof Refusal ? [heading, h("pre.bad", reason(error))] : Promise.reject(error)),
  );
}

/** @param {Reading} ask @param {string} address @param {Uint8Array} key */
async function state(ask, address, key) {
  const page = await ask.wasm("AllContractState", { 1: address, 2: { 1: key, 3: ENTRIES } });
  const value = (/** @type {string} */ text) => (text.length > 60 ? folded(h("code", clip(text, 60)), () => json(text)) : h("code", text));
  const content = cards(page.all(1), "No state.", [
    { head: "Key", cell: (entry) => h("p", keyParts(entry.bytes(1)).map((part, at) => [at > 0 && h("span.quiet", " / "), keyPart(part)])), lead: true },
    { head: "Value", cell: (entry) => value(readable(entry.bytes(2))) },
  ]);
  return { content, next: page.nextKey() };
}

/** All parts of a map's key but the last have two bytes of length before them. @param {Uint8Array} key @returns {Uint8Array[]} */
function keyParts(key, most = 6) {
  const end = 2 + key[1];
  return most && key[0] === 0 && end > 2 && end < key.length ? [key.subarray(2, end), ...keyParts(key.subarray(end), most - 1)] : [key];
}

/** @param {Uint8Array} part */
function keyPart(part) {
  const text = [4, 8].includes(part.length) && part[0] === 0 ? String(BigInt(`0x${hex(part)}`)) : readable(part);
  return ADDRESS.test(text) ? addressLink(text) : h("code", clip(text, 200));
}
