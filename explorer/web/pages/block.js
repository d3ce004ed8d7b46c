// `#/block/HEIGHT`
import { head } from "../read/blocks.js";
import { blockWithTransactions } from "../read/transactions.js";
import { copyable } from "../view/copy.js";
import { h } from "../view/elements.js";
import { ago, count, date } from "../view/format.js";
import { NUMBER, expect, link } from "../view/links.js";
import { transactionTable } from "../view/messages.js";
import { panel } from "../view/panel.js";
import { facts } from "../view/parts.js";

/** @param {string} argument @returns {Page} */
export default function (argument) {
  const height = Number(expect(argument, NUMBER, "height"));
  return {
    title: `Block ${count(height)}`,
    lead: [height > 1 && link("block", height - 1, "← Earlier"), link("block", height + 1, "Later →")],
    parts: [panel("Header", (ask) => block(ask, height), { every: 0 })],
  };
}

/** @param {Reading} ask @param {number} height */
async function block(ask, height) {
  const tip = await head(ask);
  if (height > tip.height) throw new Error(`There is no such block yet: the chain is at ${count(tip.height)}.`);
  if (height < tip.earliest) return h("p", `This node keeps blocks from ${count(tip.earliest)} on. Choose an archive node under Sources.`);
  const { hash, time, proposer, appHash, txs } = await blockWithTransactions(ask, height);
  return [
    facts([
      ["Created", [date(time), ", ", ago(time)]],
      ["Hash", copyable(hash)],
      ["Proposer", link("validators", "", h("code", proposer))],
      ["App hash", copyable(appHash)],
    ]),
    h("h2", "Transactions"),
    transactionTable(txs, "No transactions."),
  ];
}
