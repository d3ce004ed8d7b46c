// `#/search/TEXT`: everything that a text can mean. One meaning is opened at once.
import { head } from "../read/blocks.js";
import { base64, fromHex } from "../read/bytes.js";
import { absent } from "../read/http.js";
import { profiles } from "../read/profiles.js";
import { byHash } from "../read/transactions.js";
import { clip, h } from "../view/elements.js";
import { countryName } from "../view/format.js";
import { ADDRESS, HASH, NUMBER, link, pageOf, path } from "../view/links.js";
import { panel } from "../view/panel.js";
import { table } from "../view/table.js";

/** @typedef {[page: string, argument: string | number, label: string]} Meaning */

/** @param {string} text @returns {Page} */
export default (text) => ({ title: "Search", lead: h("code", clip(text, 200)), parts: [panel("Results", (ask) => results(ask, text), { every: 0 })] });

/** @param {Reading} ask @param {string} text */
async function results(ask, text) {
  const { hash } = location;
  const found = await meanings(ask, text);
  if (found.length === 1 && hash === location.hash) location.replace(path(found[0][0], found[0][1]));
  const advice = "No results on this RPC node. Try a hash, a height, an address, a name, “proposal 16”, or a node's ID, name, country, identity or host.";
  return table(found, advice, [{ head: "Match", cell: (meaning) => link(...meaning) }]);
}

/** @param {Reading} ask @param {string} text @returns {Promise<Meaning[]>} */
async function meanings(ask, text) {
  const lower = text.toLowerCase();
  const [hash, digits, node] = [lower.replace(/^0x/, ""), text.replaceAll(",", ""), lower.match(/^node ?(\d+)$/)?.[1]];
  if (ADDRESS.test(lower)) return [[pageOf(lower), lower, "Address"]];
  if (node) return [["node", node, "Node"]];
  const proposal = lower.match(/^proposal ?#?(\d{1,15})$/)?.[1];
  if (proposal) return [["governance", proposal, "Proposal"]];
  if (HASH.test(hash)) {
    if (await byHash(ask, hash).catch(absent)) return [["tx", hash.toUpperCase(), "Transaction"]];
    const found = await ask.rpc("block_by_hash", { hash: base64(fromHex(hash)) }, "blocks").catch(absent);
    return found?.block ? [["block", found.block.header.height, "Block"]] : [];
  }
  const number = NUMBER.test(digits) ? Number(digits) : 0;
  const [tip, bonds = [], name, named] = await Promise.all([
    head(ask), ask.list("mixnet").getNymNodeBondsPaged().catch(absent), ask.query("names").byName({ name: lower }).catch(absent),
    number ? undefined : profiles(ask, "The names of nodes were not searched."),
  ]);
  /** @type {Meaning[]} */
  const found = bonds
    .map(({ node_id, node }) => ({ ...node, node_id, moniker: named?.get(node_id)?.name ?? "" }))
    .filter(({ node_id, identity_key, host, moniker }) => (number ? node_id === number : identity_key.startsWith(text) || `${host}\n${moniker}`.toLowerCase().includes(lower)))
    .map(({ node_id, host, moniker }) => ["node", node_id, `Node ${node_id} at ${clip(host, 60)}${moniker && `, “${moniker}”`}`]);
  const countries = new Set(bonds.map(({ node_id }) => named?.get(node_id)?.country ?? "").filter((code) => code && isCalled(code, text)));
  for (const country of [...countries].map(countryName)) found.unshift(["nodes", country, `Nodes in ${country}`]);
  if (number && number <= tip.height) found.unshift(["block", number, `Block ${number}`]);
  if (name) found.unshift(["names", lower, `The name ${lower}`]);
  return found;
}

/** By its code, or by a part of its name with or without accents. @param {string} code of a country @param {string} text */
function isCalled(code, text) {
  const plain = (/** @type {string} */ words) => words.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase();
  return text.length > 2 ? plain(countryName(code)).includes(plain(text)) : text.toUpperCase() === code;
}
