// `#/account/ADDRESS`: what it holds, what its stake has earned, and what it did. Its owner claims here.
import { text } from "../read/bytes.js";
import { absent } from "../read/http.js";
import { sum, waiting } from "../read/mixnet.js";
import { events } from "../read/transactions.js";
import { copyable } from "../view/copy.js";
import { button, h, set } from "../view/elements.js";
import { coins, nym } from "../view/format.js";
import { ADDRESS, addressLink, blockLink, expect, link, nodeLink, txLink } from "../view/links.js";
import { transactionPanel } from "../view/messages.js";
import { pagedPanel, panel } from "../view/panel.js";
import { badge, facts, figures, waitingTable } from "../view/parts.js";
import { table } from "../view/table.js";
import { claim, claimAsOperator, isOwn, undelegate } from "../wallet/dialogs.js";

/** Each takes a query of its own. */
const MOST_DELEGATIONS = 300;

/** @param {string} address @returns {Page} */
export default function (address) {
  /** @type {TableState} */
  const order = {};
  return {
    title: "Account",
    lead: copyable(expect(address, ADDRESS, "address")),
    parts: [
      panel("Holdings", (ask) => holdings(ask, address)),
      panel("Delegations", (ask) => delegations(ask, address, order)),
      pagedPanel("Claimed from delegations", 1, (ask, page) => claimed(ask, address, page)),
      transactionPanel("Sent", { "message.sender": address }),
      transactionPanel("Received", { "transfer.recipient": address }),
    ],
  };
}

/** @param {Reading} ask @param {string} address */
async function holdings(ask, address) {
  const mixnet = ask.query("mixnet");
  const [balances, owned, names, made, unpaid] = await Promise.all([
    ask.balances(address),
    mixnet.getOwnedNymNode({ address }).catch(absent),
    ask.query("names").byOwner({ owner: address }).catch(absent),
    ask.wasm("ContractsByCreator", { 1: address }).catch(absent),
    mixnet.getUnpaid({ address }).catch(absent),
  ]);
  const node = owned?.details?.bond_information;
  const earned = node && (await mixnet.getPendingOperatorReward({ address })).amount_earned;
  const row = (/** @type {Content[]} */ links = []) => links.length > 0 && h("div.row", links);
  return [
    figures(["Balance", coins(balances)]),
    facts([
      ["Operates", node && [nodeLink(node.node_id), " with a pledge of ", coins([node.original_pledge])]],
      ["Operator rewards", earned && [coins([earned]), " ", isOwn(address) && earned.amount !== "0" && button("Claim", claimAsOperator, "button.small")]],
      ["Unpaid amounts", unpaid && unpaid.amounts.length > 0 && coins(unpaid.amounts)],
      ["Names", row(names?.names.map(({ name: { name } }) => link("names", name, name)))],
      ["Contracts created", row(made?.repeated(1).map((contract) => addressLink(text(contract))))],
    ]),
  ];
}

/** @param {Reading} ask @param {string} address @param {TableState} order */
async function delegations(ask, address, order) {
  const [made, requests] = await Promise.all([ask.list("mixnet").getDelegatorDelegations({ delegator: address }), waiting(ask)]);
  if (made.length > MOST_DELEGATIONS) ask.caveats.add(`Incomplete: the first ${MOST_DELEGATIONS} of ${made.length} delegations.`);
  const rows = await Promise.all(made.slice(0, MOST_DELEGATIONS).map(async ({ node_id, proxy, amount: { amount }, height }) => {
    const reward = await ask.query("mixnet").getPendingDelegatorReward({ address, node_id, proxy });
    return { node_id, proxy, amount, height, earned: reward.amount_earned?.amount ?? "0", bonded: reward.node_still_fully_bonded };
  }));
  /** @param {string} verb @param {(node: number) => void} action @param {number} node */
  const offer = (verb, action, node) => set(button(verb, () => action(node)), { "aria-label": `${verb} from node ${node}` });
  /** @type {Column<(typeof rows)[number]>} */
  const actions = {
    head: "Actions",
    cell: ({ node_id, proxy, earned, bonded }) =>
      proxy ? "with nym-cli" : [bonded && earned !== "0" && offer("Claim", claim, node_id), " ", offer("Undelegate", undelegate, node_id)],
    figure: true,
  };
  return [
    rows.length > 0 && figures(["Delegated", nym(sum(rows.map((row) => row.amount)))], ["Unclaimed rewards", nym(sum(rows.map((row) => row.earned)))]),
    table(rows, "No active delegations. To delegate, open a node's page.", [
      { head: "Node", cell: ({ node_id, bonded, proxy }) => [nodeLink(node_id), " ", !bonded && badge("Unbonded", "bad"), proxy && badge("Locked tokens", "quiet")], by: (row) => row.node_id },
      { head: "Amount", cell: ({ amount }) => nym(amount), by: ({ amount }) => Number(amount), figure: true },
      { head: "Earned", cell: ({ earned }) => nym(earned), by: ({ earned }) => Number(earned), figure: true },
      { head: "Since block", cell: ({ height }) => blockLink(height), figure: true },
      ...(isOwn(address) ? [actions] : []),
    ], order),
    waitingTable(requests.filter(({ owner }) => owner === address)),
  ];
}

/** @param {Reading} ask @param {string} delegator @param {number} page */
async function claimed(ask, delegator, page) {
  const { found, next } = await events(ask, "mixnet", "v2_withdraw_delegator_reward", { delegator }, page);
  const content = table(found, "None in the transaction index.", [
    { head: "Node", cell: ({ event }) => nodeLink(event.delegation_target) },
    { head: "Amount", cell: ({ event }) => nym(event.amount.replace("unym", "")), figure: true },
    { head: "Transaction", cell: ({ tx }) => txLink(tx.hash), figure: true },
    { head: "Block", cell: ({ tx }) => blockLink(tx.height), figure: true },
  ]);
  return { content, next };
}
