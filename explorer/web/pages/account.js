// `#/account/ADDRESS`: what it holds, what its stake has earned, and what it did. Its owner claims and moves stake here.
import { text } from "../read/bytes.js";
import { absent } from "../read/http.js";
import { sum, supportsMoves, waiting } from "../read/mixnet.js";
import { profiles } from "../read/profiles.js";
import { costRise, costTerms } from "../read/rewards.js";
import { events } from "../read/transactions.js";
import { copyable } from "../view/copy.js";
import { button, h, set } from "../view/elements.js";
import { coins, count, date, duration, nym } from "../view/format.js";
import { ADDRESS, addressLink, expect, link, nodeLink, txLink } from "../view/links.js";
import { transactionPanel } from "../view/messages.js";
import { pagedPanel, panel } from "../view/panel.js";
import { badge, facts, figures, riseWarning, waitingTable } from "../view/parts.js";
import { statementPanel } from "../view/statement.js";
import { cards } from "../view/table.js";
import { blockTime } from "../view/time.js";
import { transferTable } from "../view/transfers.js";
import { cancelMove, claim, claimAll, claimAsOperator, isOwn, redelegate, undelegate } from "../wallet/dialogs.js";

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
      statementPanel(address),
      pagedPanel("Claimed from delegations", 1, (ask, page) => claimed(ask, address, page)),
      transactionPanel("Sent", { "message.sender": address }, (txs) => transferTable(address, txs)),
      transactionPanel("Received", { "transfer.recipient": address }, (txs) => transferTable(address, txs)),
    ],
  };
}

/** @param {Reading} ask @param {string} address */
async function holdings(ask, address) {
  const mixnet = ask.query("mixnet");
  const [balances, owned, names, made, unpaid, grant] = await Promise.all([
    ask.balances(address),
    mixnet.getOwnedNymNode({ address }).catch(absent),
    ask.query("names").byOwner({ owner: address }).catch(absent),
    ask.wasm("ContractsByCreator", { 1: address }).catch(absent),
    mixnet.getUnpaid({ address }).catch(absent),
    vesting(ask, address),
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
    grant,
  ];
}

/** @param {Reading} ask @param {string} address */
async function vesting(ask, address) {
  const [contract, owner] = [ask.query("vesting"), { vesting_account_address: address }];
  const account = await contract.getAccount({ address }).catch(absent);
  // A staking address finds the account that it stakes for.
  if (account?.owner_address !== address) return undefined;
  const [vested, staked, withdrawn, spendable] = await Promise.all([
    contract.getVestedCoins(owner), contract.getStakedCoins(owner), contract.getWithdrawnCoins(owner), contract.spendableCoins(owner),
  ]);
  const { coin, periods, staking_address } = account;
  const [start, length] = [Number(account.start_time) / 1e6, (periods[0]?.period_seconds ?? 0) * 1000];
  return [
    h("h3", "Vesting account"),
    figures(["Grant", coins([coin])], ["Vested", coins([vested])], ["Staked", coins([staked])], ["Withdrawn", coins([withdrawn])], ["Can be withdrawn", coins([spendable])]),
    facts([
      ["Schedule", `${count(periods.length)} × ${duration(length)}, from ${date(start)} to ${date(start + periods.length * length)}`],
      ["Staking address", staking_address && addressLink(staking_address, true)],
    ]),
  ];
}

/** @param {Reading} ask @param {string} address @param {TableState} order */
async function delegations(ask, address, order) {
  const mixnet = ask.query("mixnet");
  const [made, requests, terms, canMove] = await Promise.all([
    ask.list("mixnet").getDelegatorDelegations({ delegator: address }), waiting(ask, address), costTerms(ask), supportsMoves(ask),
  ]);
  if (made.length > MOST_DELEGATIONS) ask.caveats.add(`Incomplete: the first ${MOST_DELEGATIONS} of ${made.length} delegations.`);
  const named = made.length ? profiles(ask, "No names of nodes.") : undefined;
  const rows = await Promise.all(made.slice(0, MOST_DELEGATIONS).map(async ({ node_id, proxy, amount: { amount }, height }) => {
    const reward = await mixnet.getPendingDelegatorReward({ address, node_id, proxy });
    const changing = terms.coming.has(node_id) ? (await mixnet.getNymNodeDetails({ node_id })).details : undefined;
    const [earned, bonded] = [reward.amount_earned?.amount ?? "0", reward.node_still_fully_bonded];
    const exits = requests.filter((request) => request.node_id === node_id && !request.proxy && (request.kind === "undelegate" || request.move_id !== undefined));
    // A request without an amount takes everything.
    const free = BigInt(amount) - sum(exits.map((exit) => exit.amount?.amount ?? amount));
    return {
      node_id, proxy, amount, height, earned, bonded, free,
      name: (await named)?.get(node_id)?.name,
      rise: changing ? costRise(terms, changing) : undefined,
      claimable: !proxy && bonded && earned !== "0",
      movable: canMove && free > 0n,
    };
  }));
  const claimable = rows.filter((row) => row.claimable);
  /** @param {string} verb @param {string} object @param {() => void} action */
  const offer = (verb, object, action) => [" ", set(button(verb, action), { "aria-label": `${verb} ${object}` })];
  /** @type {Column<(typeof rows)[number]>} */
  const actions = {
    head: "Actions",
    cell: (row) => (row.proxy ? "with nym-cli's vesting commands" : [
      row.claimable && offer("Claim", `from node ${row.node_id}`, () => claim(row.node_id)),
      row.movable && offer("Redelegate", `from node ${row.node_id}`, () => redelegate(row)),
      offer("Undelegate", `from node ${row.node_id}`, () => undelegate(row, row.movable)),
    ]),
    figure: true,
  };
  /** @type {Column<Queued>} */
  const cancel = { head: "Actions", cell: ({ move_id }) => (move_id === undefined ? null : offer("Cancel", `move ${move_id}`, () => cancelMove(move_id))), figure: true };
  return [
    rows.length > 0 && figures(["Delegated", nym(sum(rows.map((row) => row.amount)))], ["Unclaimed rewards", nym(sum(rows.map((row) => row.earned)))]),
    isOwn(address) && claimable.length > 0 && h("div.row", button("Claim all", () => claimAll(claimable))),
    cards(rows, "No active delegations. To delegate, open a node's page.", [
      {
        head: "Node",
        cell: ({ node_id, name, bonded, proxy, rise }) => [
          nodeLink(node_id), " ", !bonded && badge("Unbonded", "bad"), proxy && badge("Vesting", "quiet"),
          name && set(h("span.name.quiet", name), { title: name }), riseWarning(rise),
        ],
        by: (row) => row.node_id,
        lead: true,
      },
      { head: "Amount", cell: ({ amount }) => nym(amount), by: ({ amount }) => Number(amount), figure: true },
      { head: "Unclaimed", cell: ({ earned }) => nym(earned), by: ({ earned }) => Number(earned), figure: true },
      { head: "Since (UTC)", cell: ({ height }) => blockTime(height), figure: true },
      ...(isOwn(address) ? [actions] : []),
    ], order),
    waitingTable(requests, isOwn(address) && canMove ? [cancel] : []),
  ];
}

/** @param {Reading} ask @param {string} delegator @param {number} page */
async function claimed(ask, delegator, page) {
  const { found, next } = await events(ask, "mixnet", "v2_withdraw_delegator_reward", { delegator }, page);
  const content = cards(found, "None in the transaction index.", [
    { head: "Time (UTC)", cell: ({ tx }) => blockTime(tx.height) },
    { head: "Node", cell: ({ event }) => nodeLink(event.delegation_target) },
    { head: "Amount", cell: ({ event }) => nym(event.amount.replace("unym", "")), figure: true },
    { head: "Transaction", cell: ({ tx }) => txLink(tx.hash), figure: true },
  ]);
  return { content: [content, h("p.quiet", "Claims are only a part of the rewards. Others are paid with an undelegation or added to the stake.")], next };
}
