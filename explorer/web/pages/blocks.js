// `#/blocks`: the latest first.
import { head, headers } from "../read/blocks.js";
import { h } from "../view/elements.js";
import { ago, count } from "../view/format.js";
import { blockLink, short } from "../view/links.js";
import { pagedPanel } from "../view/panel.js";
import { table } from "../view/table.js";

/** @returns {Page} */
export default () => ({ title: "Blocks", parts: [pagedPanel("Latest first", Infinity, blocks, { every: 2 })] });

/** @param {Reading} ask @param {number} from */
async function blocks(ask, from) {
  const tip = await head(ask);
  const last = Math.min(from, tip.height);
  const first = Math.max(tip.earliest, last - 19);
  const content = table(await headers(ask, first, last), "None yet.", [
    { head: "Height", cell: ({ height }) => blockLink(height) },
    { head: "Created", cell: ({ time }) => ago(time) },
    { head: "Transactions", cell: ({ txs }) => count(txs) },
    { head: "Hash", cell: ({ hash }) => short(hash) },
    { head: "Proposer", cell: ({ proposer }) => short(proposer), wide: true },
  ]);
  const pruned = first === tip.earliest && first > 1 && h("p.quiet", `This node keeps blocks from ${count(first)} on.`);
  return { content: [content, pruned], next: first > tip.earliest ? first - 1 : undefined };
}
