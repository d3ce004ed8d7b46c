// `#/validators`: who signs blocks, and which they have missed. Those that are jailed stay in the list.
import { head } from "../read/blocks.js";
import { hex, sha256 } from "../read/bytes.js";
import { absent } from "../read/http.js";
import { orderInAddress } from "../view/address.js";
import { clip, h } from "../view/elements.js";
import { count, percent } from "../view/format.js";
import { blockLink, short } from "../view/links.js";
import { panel } from "../view/panel.js";
import { badge, folded } from "../view/parts.js";
import { cards } from "../view/table.js";

const BLOCKS = 100;
const FOR_THE_BLOCK = 2;

/** @returns {Page} */
export default function () {
  const order = orderInAddress();
  return { title: "Validators", parts: [panel("Voting power and signatures", (ask) => validators(ask, order), { every: 120 })] };
}

/** @param {Reading} ask @param {TableState} order */
async function validators(ask, order) {
  const tip = await head(ask);
  // Signatures of the last block are still arriving.
  const wanted = Array.from({ length: Math.min(BLOCKS, tip.height - tip.earliest) }, (_, back) => tip.height - 1 - back);
  const [powers, staked, signers] = await Promise.all([active(ask), described(ask), Promise.all(wanted.map((height) => signersOf(ask, height).catch(absent)))]);
  // A node may prune its oldest blocks meanwhile.
  const heights = wanted.filter((_, at) => signers[at]);
  const whole = [...powers.values()].reduce((a, b) => a + b, 0);
  const rows = [...new Set([...powers.keys(), ...staked.keys()])].map((address) =>
    ({ address, ...staked.get(address), power: powers.get(address) ?? 0, missed: wanted.filter((_, at) => signers[at]?.has(address) === false) }));
  return [
    cards(rows, "None.", [
      { head: "Validator", cell: ({ address, moniker }) => [short(address), " ", clip(moniker ?? "", 40)], by: ({ moniker }) => moniker ?? "", lead: true },
      { head: "State", cell: ({ power, jailed }) => (jailed ? badge("Jailed", "bad") : power ? badge("Active", "good") : badge("Inactive", "quiet")) },
      { head: "Voting power", cell: ({ power }) => percent(power / whole), by: ({ power }) => power },
      { head: "Signed", cell: ({ missed }) => `${heights.length - missed.length} of ${heights.length}`, by: ({ missed }) => -missed.length },
      { head: "Missed", cell: ({ address, missed }) => (missed.length ? folded("Heights", () => h("div.row", missed.map(blockLink)), address) : "none") },
    ], order),
    h("p.quiet", `Signatures are counted over the ${heights.length} blocks before ${count(tip.height)}, whether the validator was active then or not.`),
  ];
}

/** Power by address. @param {Reading} ask */
async function active(ask) {
  /** @type {Map<string, number>} */
  const powers = new Map();
  for (let page = 1; page <= 5; page++) {
    const { validators, total } = await ask.rpc("validators", { page: String(page), per_page: "100" }, "blocks");
    for (const { address, voting_power } of validators) powers.set(address, Number(voting_power));
    if (powers.size >= Number(total)) break;
  }
  return powers;
}

/** @param {Reading} ask */
async function described(ask) {
  const answer = await ask.module("/cosmos.staking.v1beta1.Query/Validators", { 2: { 3: 1000 } }, "staking module").catch(absent);
  return new Map(answer?.all(1).map((validator) => [
    hex(sha256(validator.one(2).one(2).bytes(1)).subarray(0, 20)),
    { moniker: validator.one(7).text(1), jailed: validator.number(3) === "1" },
  ]));
}

/** @param {Reading} ask @param {number} height */
async function signersOf(ask, height) {
  /** @type {{ signatures?: { block_id_flag: number, validator_address: string }[] }} */
  const { signatures } = (await ask.rpc("commit", { height: String(height) }, "blocks"))?.signed_header.commit ?? {};
  return signatures && new Set(signatures.filter((vote) => vote.block_id_flag === FOR_THE_BLOCK).map((vote) => vote.validator_address));
}
