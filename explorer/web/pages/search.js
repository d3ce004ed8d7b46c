// `#/search/TEXT`: everything that a text can mean. One meaning is opened at once.
import { head } from "../read/blocks.js";
import { base64, fromHex } from "../read/bytes.js";
import { absent, endpoint } from "../read/http.js";
import { profiles } from "../read/profiles.js";
import { contracts, signers } from "../read/reading.js";
import { byHash } from "../read/transactions.js";
import { clip, h } from "../view/elements.js";
import { countryName } from "../view/format.js";
import { ADDRESS, HASH, NUMBER, link, pageOf, path } from "../view/links.js";
import { panel } from "../view/panel.js";
import { table } from "../view/table.js";

/** @typedef {[page: string, argument: string | number, label: string]} Meaning */

const BASE58 = /^[1-9A-HJ-NP-Za-km-z]{32,200}$/;
/** What a word before a number says. @type {Record<string, string>} */
const NUMBERED = { node: "node", block: "block", height: "block", proposal: "governance", code: "contracts" };

/** @param {string} text @returns {Page} */
export default (text) => ({ title: "Search", lead: h("code", clip(text, 200)), parts: [panel("Results", (ask) => results(ask, text), { every: 0 })] });

/** @param {Reading} ask @param {string} text */
async function results(ask, text) {
  const { hash } = location;
  const found = await meanings(ask, text);
  if (found.length === 1 && hash === location.hash && !document.querySelector("dialog")) location.replace(path(found[0][0], found[0][1]));
  const advice = "No results on this RPC node. Try a hash, a height, an address, a name, a contract such as “mixnet”, “proposal 16”, or a node's ID, name, country, identity or host.";
  return table(found, advice, [{ head: "Match", cell: (meaning) => link(...meaning) }]);
}

/** @param {Reading} ask @param {string} text @returns {Promise<Meaning[]>} */
async function meanings(ask, text) {
  const lower = text.toLowerCase();
  const hash = lower.replace(/^(?:(?:tx|transaction|block) +)?(?:0x)?/, "");
  const digits = lower.replaceAll(",", "");
  if (ADDRESS.test(lower)) return [[pageOf(lower), lower, "Address"]];
  const [, word, numbered] = digits.match(/^(node|block|height|proposal|code) *#?(\d{1,15})$/) ?? [];
  if (word) return [[NUMBERED[word], numbered, text]];
  if (HASH.test(hash)) {
    if (await byHash(ask, hash).catch(absent)) return [["tx", hash.toUpperCase(), "Transaction"]];
    const found = await ask.rpc("block_by_hash", { hash: base64(fromHex(hash)) }, "blocks").catch(absent);
    return found?.block ? [["block", found.block.header.height, "Block"]] : [];
  }
  const number = NUMBER.test(digits) ? Number(digits) : 0;
  const kinds = number ? [blockAt(ask, number), nodeWith(ask, number)] : [contractCalled(lower), nodesLike(ask, text), signersAt(ask, text), BASE58.test(text) ? byKey(ask, text) : []];
  return (await Promise.all([nameCalled(ask, lower), ...kinds].map(async (kind) => (await Promise.resolve(kind).catch(absent)) ?? []))).flat();
}

/** @param {Reading} ask @param {string} name @returns {Promise<Meaning[]>} */
const nameCalled = async (ask, name) => ((await ask.query("names").byName({ name })) ? [["names", name, `The name ${name}`]] : []);

/** @param {Reading} ask @param {number} height @returns {Promise<Meaning[]>} */
const blockAt = async (ask, height) => (height <= (await head(ask)).height ? [["block", height, `Block ${height}`]] : []);

/** @param {Reading} ask @param {number} node_id @returns {Promise<Meaning[]>} */
async function nodeWith(ask, node_id) {
  const { details } = await ask.query("mixnet").getNymNodeDetails({ node_id });
  if (details) return [["node", node_id, `Node ${node_id} at ${clip(details.bond_information.node.host, 60)}`]];
  return (await ask.query("mixnet").getUnbondedNymNode({ node_id })).details ? [["node", node_id, `Node ${node_id}, which has unbonded`]] : [];
}

/** @param {string} text @returns {Promise<Meaning[]>} */
async function contractCalled(text) {
  const wanted = text.replace(/^the /, "").replace(/ contract$/, "");
  return Object.entries(await contracts()).flatMap(([name, address]) => (address && name === wanted ? [["contract", address, `The ${name} contract`]] : []));
}

/** @param {Reading} ask @param {string} text @returns {Promise<Meaning[]>} */
async function nodesLike(ask, text) {
  const [bonds, named] = await Promise.all([ask.list("mixnet").getNymNodeBondsPaged(), profiles(ask, "The names of nodes were not searched.")]);
  const all = bonds.map(({ node_id, node }) => ({ ...node, node_id, moniker: named.get(node_id)?.name ?? "" }));
  const { host, port } = hostOf(text);
  const atHost = all.filter((node) => node.host.toLowerCase() === host);
  // The bond has only the HTTP port, so any other port means every node of the host.
  const atPort = atHost.filter((node) => (node.custom_http_port ?? 8080) === port);
  const found = all.filter((node) => (atPort.length ? atPort : atHost).includes(node)
    || node.identity_key.startsWith(text) || `${node.host}\n${node.moniker}`.toLowerCase().includes(text.toLowerCase()));
  const countries = new Set([...named.values()].map(({ country }) => country).filter((code) => code && isCalled(code, text)));
  return [
    ...[...countries].map(countryName).map((country) => /** @type {Meaning} */ (["nodes", country, `Nodes in ${country}`])),
    ...found.map(({ node_id, host, moniker }) => /** @type {Meaning} */ (["node", node_id, `Node ${node_id} at ${clip(host, 60)}${moniker && `, “${moniker}”`}`])),
  ];
}

/** @param {Reading} ask @param {string} text @returns {Promise<Meaning[]>} */
async function signersAt(ask, text) {
  const { host, port } = hostOf(text);
  return (await signers(ask)).flatMap(({ address, announce_address }) => {
    const own = hostOf(announce_address);
    return host && own.host === host && (!port || own.port === port) ? [["account", address, `The signer at ${clip(announce_address, 80)}`]] : [];
  });
}

/** @param {Reading} ask @param {string} key @returns {Promise<Meaning[]>} */
async function byKey(ask, key) {
  const [left = [], blacklisted] = await Promise.all([
    ask.list("mixnet").getUnbondedNymNodesByIdentityKeyPaged({ identity_key: key }).catch(absent),
    ask.query("ecash").getBlacklistedAccount({ public_key: key }).catch(absent),
  ]);
  /** @type {Meaning[]} */
  const found = left.map(({ node_id }) => ["node", node_id, `Node ${node_id}, which has unbonded`]);
  const proposal = blacklisted?.account?.proposal_id;
  return proposal === undefined ? found : [...found, ["governance", proposal, "The proposal to blacklist this key"]];
}

/** Of `host:port` or a URL. The port is 0 if there is none. @param {string} text */
function hostOf(text) {
  const url = endpoint(`http://${text.replace(/^[a-z]+:\/\//i, "")}`);
  return { host: url?.hostname.replace(/^\[|\]$/g, ""), port: Number(url?.port ?? 0) };
}

/** By its code, or by a part of its name with or without accents. @param {string} code of a country @param {string} text */
function isCalled(code, text) {
  const plain = (/** @type {string} */ words) => words.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase();
  return text.length > 2 ? plain(countryName(code)).includes(plain(text)) : text.toUpperCase() === code;
}
