// Blocks, held against their hashes and against what the node has said before. Validators' signatures are not checked.
import { fromBase64, fromHex, hex, sha256 } from "./bytes.js";
import { absent, remembered } from "./http.js";
import { encode } from "./protobuf.js";
import { Reading } from "./reading.js";

/** Nodes behind one address may be so many blocks apart. */
export const SLACK = 3;
const STALE_MINUTES = 5;

/** Whether a chain is for play. Its id decides, because a signature holds only for the id. @param {string} chainId */
export const isLocal = (chainId) => /^(nyx-local|nyxlet)(-|$)/.test(chainId);

/** @param {string} what */
export const contradiction = (what) => new Error(`The node contradicts itself: ${what}.`);

let highest = 0;
let ahead = 0;

/** The chain's time: a localnet's clock may have jumped ahead of ours. */
export const chainNow = () => Date.now() + ahead;

const latest = remembered(500, async () => {
  const ask = new Reading();
  const { sync_info: said } = await ask.rpc("status", {}, "blocks");
  const height = Number(said.latest_block_height);
  const [block] = (await headers(ask, height, height).catch(absent)) ?? [];
  if (block?.hash !== said.latest_block_hash) throw contradiction(`it claims height ${height}, and does not show that block`);
  highest = Math.max(highest, height);
  if (isLocal(block.chainId)) ahead = Math.max(ahead, block.time - Date.now());
  let doubt = "";
  if (height + SLACK < highest) doubt = `The node has gone back from height ${highest}. If the chain was reset, reload this page.`;
  else if (said.catching_up) doubt = "The node is still catching up: its data is out of date.";
  else if (!isLocal(block.chainId) && Date.now() - block.time > STALE_MINUTES * 60_000) {
    doubt = `The node's last block is more than ${STALE_MINUTES} minutes old: it is behind, or the chain has halted.`;
  }
  return { ...block, earliest: Number(said.earliest_block_height) || 1, doubt };
});

/** The last block, the first that the node keeps, and why not to believe it. @param {Reading} ask */
export async function head(ask) {
  const tip = await latest();
  ask.note("blocks");
  return tip;
}

/** At most twenty, the latest first. @param {Reading} ask @param {number} first @param {number} last */
export async function headers(ask, first, last) {
  /** @type {{ block_metas: any[] }} */
  const { block_metas } = await ask.rpc("blockchain", { minHeight: String(first), maxHeight: String(last) }, "blocks");
  return block_metas.slice(0, 20).map((meta, at) => ({ ...checked(meta.header, meta.block_id.hash, last - at), txs: Number(meta.num_txs) }));
}

/** @param {Reading} ask @param {number} height */
export const timeOf = async (ask, height) => (await headers(ask, height, height).catch(absent))?.[0]?.time;

/** A block with the bytes of its transactions. @param {Reading} ask @param {number} height */
export async function block(ask, height) {
  const { block: { header, data }, block_id } = await ask.rpc("block", { height: String(height) }, "blocks");
  /** @type {Uint8Array[]} */
  const txs = (data.txs ?? []).map(fromBase64);
  if (hex(merkleRoot(txs.map(sha256))) !== header.data_hash) throw contradiction(`these are not the transactions of block ${height}`);
  return { ...checked(header, block_id.hash, height), txs };
}

/** @param {any} header @param {string} hash @param {number} height */
function checked(header, hash, height) {
  if (Number(header.height) !== height) throw contradiction(`asked for block ${height}, it shows block ${Number(header.height)}`);
  if (headerHash(header) !== hash) throw contradiction(`block ${height} does not have the hash that the node reports`);
  const [chainId, proposer, appHash] = [header.chain_id, header.proposer_address, header.app_hash].map(String);
  return { height, hash, time: Date.parse(header.time), chainId, proposer, appHash };
}

/** @param {any} header */
function headerHash(header) {
  const { version, time, last_block_id: last } = header;
  const hashes = ["last_commit", "data", "validators", "next_validators", "consensus", "app", "last_results", "evidence"];
  /** @type {Fields[]} */
  const fields = [
    { 1: BigInt(version.block), 2: BigInt(version.app ?? 0) },
    { 1: header.chain_id },
    { 1: BigInt(header.height) },
    { 1: Date.parse(time.replace(/\.\d+/, "")) / 1000, 2: Number((time.match(/\.(\d+)/)?.[1] ?? "").padEnd(9, "0")) },
    { 1: fromHex(last.hash), 2: { 1: last.parts.total, 2: fromHex(last.parts.hash) } },
    ...hashes.map((name) => ({ 1: fromHex(header[`${name}_hash`]) })),
    { 1: fromHex(header.proposer_address) },
  ];
  return hex(merkleRoot(fields.map(encode)));
}

/** RFC 6962. @param {Uint8Array[]} leaves @returns {Uint8Array} */
function merkleRoot(leaves) {
  if (leaves.length < 2) return sha256(Uint8Array.from(leaves.flatMap((leaf) => [0, ...leaf])));
  const split = 1 << (31 - Math.clz32(leaves.length - 1));
  return sha256(Uint8Array.of(1, ...merkleRoot(leaves.slice(0, split)), ...merkleRoot(leaves.slice(split))));
}

/** For a column whose head names the zone. @param {number} time milliseconds since 1970 */
export const utc = (time) => new Date(time).toISOString().slice(0, 19).replace("T", " ");
