// `#/account/ADDRESS`: what it owns, what its stake has earned, and what it did. Its owner claims and moves stake here.
import { text } from "../read/bytes.js";
import { realisedYields } from "../read/history.js";
import { breakdown, holdings } from "../read/holdings.js";
import { absent } from "../read/http.js";
import { sum } from "../read/mixnet.js";
import { inTime, profiles } from "../read/profiles.js";
import { shared } from "../read/reading.js";
import { rewardTerms } from "../read/rewards.js";
import { orderInAddress } from "../view/address.js";
import { copyable } from "../view/copy.js";
import { stakeTables } from "../view/delegations.js";
import { button, fill, h, set } from "../view/elements.js";
import { coins, count, date, duration, nym } from "../view/format.js";
import { ADDRESS, addressLink, expect, link } from "../view/links.js";
import { transactionPanel } from "../view/messages.js";
import { panel } from "../view/panel.js";
import { facts, figures } from "../view/parts.js";
import { statementPanel } from "../view/statement.js";
import { transferTable } from "../view/transfers.js";

/** What nodes are judged by changes slowly. */
const MARKET_MS = 60_000;
const NAMES = { balance: "Balance", delegated: "Delegated", pledged: "Pledged", queued: "Queued stake", rewards: "Unclaimed rewards", vesting: "In the vesting account", unpaid: "Unpaid amounts" };

/** @param {string} address @returns {Page} */
export default function (address) {
  expect(address, ADDRESS, "address");
  const order = orderInAddress({ shown: 5 });
  const owned = shared(0, (ask) => holdings(ask, address));
  const records = shared(MARKET_MS, (ask) => Promise.all([profiles(ask, "No names or scores of nodes."), inTime(realisedYields(ask)).catch(() => undefined)]));
  const index = transactions(address);
  /** @param {Reading} ask */
  async function stake(ask) {
    const own = await owned(ask);
    const [terms, [known, realised] = []] = own.node || own.delegations.length ? await Promise.all([rewardTerms(ask), records(ask)]) : [];
    return stakeTables(ask, address, own, terms && { terms, known, realised }, order);
  }
  return {
    title: "Account",
    lead: copyable(address),
    parts: [
      panel("Holdings", (ask) => summary(ask, address, owned(ask))),
      panel("Stake", stake),
      statementPanel(address, index.open),
      index.place,
    ],
  };
}

/** @param {Reading} ask @param {string} address @param {ReturnType<typeof holdings>} reading */
async function summary(ask, address, reading) {
  const [owned, names, made] = await Promise.all([
    reading,
    ask.query("names").byOwner({ owner: address }).catch(absent),
    ask.wasm("ContractsByCreator", { 1: address }).catch(absent),
  ]);
  const parts = Object.entries(breakdown(owned)).filter(([, amount]) => amount);
  const others = [...owned.balances, ...owned.unpaid].filter(({ denom }) => denom !== "unym");
  const row = (/** @type {Content[]} */ links = []) => links.length > 0 && h("div.row", links);
  const more = facts([
    ["Other tokens", others.length > 0 && coins(others)],
    ["Names", row(names?.names.map(({ name: { name } }) => link("names", name, name)))],
    ["Contracts created", row(made?.repeated(1).map((contract) => addressLink(text(contract))))],
  ]);
  const isAllBalance = parts.every(([name]) => name === "balance");
  return [
    h("div.total", figures(["Total", nym(sum(parts.map(([, amount]) => amount))), isAllBalance && "all in the balance"])),
    !isAllBalance && h("div.parts", figures(...parts.map(([name, amount]) => [NAMES[/** @type {keyof typeof NAMES} */ (name)], nym(amount)]))),
    more.hasChildNodes() && more,
    owned.grant && vesting(owned.grant),
  ];
}

/** @param {NonNullable<import("../read/holdings.js").Owned["grant"]>} grant */
function vesting({ account: { coin, periods, staking_address, start_time }, vested, withdrawn, spendable }) {
  const [start, length] = [Number(start_time) / 1e6, (periods[0]?.period_seconds ?? 0) * 1000];
  return [
    h("h3", "Vesting account"),
    h("div.parts", figures(["Grant", coins([coin])], ["Vested", coins([vested])], ["Withdrawn", coins([withdrawn])], ["Can be withdrawn", coins([spendable])])),
    facts([
      ["Schedule", `${count(periods.length)} × ${duration(length)}, from ${date(start)} to ${date(start + periods.length * length)}`],
      ["Staking address", staking_address && addressLink(staking_address, true)],
    ]),
  ];
}

/** The RPC node's lists repeat the statement and each other, so one is shown at a time, and only on request or without a statement. @param {string} address */
function transactions(address) {
  const list = h("div");
  const choices = [["Sent", "message.sender"], ["Received", "transfer.recipient"]].map(([title, key]) => set(button(title, () => {
    for (const choice of choices) choice.ariaPressed = String(choice.textContent === title);
    fill(list, transactionPanel(title, { [key]: address }, (txs) => transferTable(address, txs)));
  }, "button.small"), { "aria-pressed": "false" }));
  return {
    place: h("div.stack", h("div.row", h("span.quiet", "Transactions in the RPC node's index:"), choices), list),
    open: () => void (list.hasChildNodes() || choices[0].click()),
  };
}
