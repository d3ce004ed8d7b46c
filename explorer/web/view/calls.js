// A contract's calls. An RPC node indexes only those that succeeded, so failed ones are looked for in the latest blocks.
import { BLOCKS_BACK, recentTransactions } from "../read/transactions.js";
import { button, fill, h } from "./elements.js";
import { transactionPanel, transactionTable } from "./messages.js";
import { panel } from "./panel.js";

const MAX_FAILED = 20;

/** @param {string} address @returns {Content} */
export function callPanels(address) {
  const hasFailed = (/** @type {Transaction} */ { outcome, messages }) =>
    outcome?.code !== 0 && messages.some(({ type, value }) => type === "/cosmwasm.wasm.v1.MsgExecuteContract" && value.text(2) === address);
  const failed = async (/** @type {Reading} */ ask) => transactionTable(await recentTransactions(ask, MAX_FAILED, hasFailed), `None in the last ${BLOCKS_BACK} blocks.`);
  /** @type {HTMLElement} */
  const place = h("div", h("div.row", h("span.quiet", "These are the calls that succeeded."),
    button(`Look for failed calls in the last ${BLOCKS_BACK} blocks`, () => fill(place, panel("Failed calls", failed, { every: 30 })), "button.small")));
  return [transactionPanel("Calls", { "execute._contract_address": address }), place];
}
