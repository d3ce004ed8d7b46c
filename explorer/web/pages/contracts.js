// `#/contracts`: every code with its contracts; `#/contracts/CODE`: all contracts of one code.
import { hex, text } from "../read/bytes.js";
import { contracts } from "../read/reading.js";
import { clip, h } from "../view/elements.js";
import { NUMBER, addressLink, expect, link, short } from "../view/links.js";
import { pagedPanel } from "../view/panel.js";
import { cards } from "../view/table.js";

const PER_PAGE = 20;
const BESIDE_A_CODE = 3;
/** @type {Uint8Array} */
const START = new Uint8Array();

/** @param {string} code @returns {Page} */
export default (code) => ({
  title: code ? `Contracts of code ${expect(code, NUMBER, "code ID")}` : "Contracts",
  lead: "Labels are set by a contract's creator and are not verified. Only the network's own contracts are shown by name.",
  parts: [code ? pagedPanel("Oldest first", START, (ask, key) => ofCode(ask, code, key), { every: 60 }) : pagedPanel("By code", START, codes, { every: 60 })],
});

/** @param {Reading} ask @param {Uint8Array} key */
async function codes(ask, key) {
  const page = await ask.wasm("Codes", { 1: { 1: key, 3: PER_PAGE } });
  const rows = await Promise.all(page.all(1).slice(0, PER_PAGE).map(async (code) => ({ code, ...(await instances(ask, code.number(1), START, BESIDE_A_CODE)) })));
  const content = cards(rows, "No code has been stored.", [
    { head: "Code", cell: ({ code }) => link("contracts", code.number(1), code.number(1)) },
    {
      head: "Contracts and their labels",
      cell: ({ code, found, next }) => [
        found.map(({ address, label }) => h("p", addressLink(address), h("span.quiet", ` “${clip(label, 60)}”`))),
        next && link("contracts", code.number(1), "more"),
      ],
      lead: true,
    },
    { head: "Uploaded by", cell: ({ code }) => addressLink(code.text(2)) },
    { head: "Checksum", cell: ({ code }) => short(hex(code.bytes(3)).toLowerCase()) },
  ]);
  return { content, next: page.nextKey() };
}

/** @param {Reading} ask @param {string} code @param {Uint8Array} key */
async function ofCode(ask, code, key) {
  const { found, next } = await instances(ask, code, key, PER_PAGE);
  const content = cards(found, "None.", [
    { head: "Contract", cell: ({ address }) => addressLink(address) },
    { head: "Label", cell: ({ label }) => h("p", label) },
    { head: "Creator", cell: ({ creator }) => addressLink(creator) },
  ]);
  return { content, next };
}

/** @param {Reading} ask @param {string} code @param {Uint8Array} key @param {number} limit */
async function instances(ask, code, key, limit) {
  const [page] = await Promise.all([ask.wasm("ContractsByCode", { 1: BigInt(code), 2: { 1: key, 3: limit } }), contracts()]);
  const found = await Promise.all(page.repeated(1).slice(0, limit).map(text).map(async (address) => {
    const info = (await ask.wasm("ContractInfo", { 1: address })).one(2);
    return { address, creator: info.text(2), label: info.text(4) };
  }));
  return { found, next: page.nextKey() };
}
