// `#/`: what the network does now, and how it has developed.
import { chainNow, head, headers } from "../read/blocks.js";
import { absent, reason } from "../read/http.js";
import { ROLES, funding, roles, stakeOf, sum, units } from "../read/mixnet.js";
import { inTime } from "../read/profiles.js";
import { BLOCKS_BACK, recentTransactions } from "../read/transactions.js";
import { h } from "../view/elements.js";
import { ago, count, duration, nym } from "../view/format.js";
import { fundingWarning } from "../view/funding.js";
import { networkHistory } from "../view/history.js";
import { blockLink, link } from "../view/links.js";
import { marginNotice } from "../view/margin.js";
import { transactionTable } from "../view/messages.js";
import { namedNode } from "../view/named.js";
import { panel } from "../view/panel.js";
import { figures, roleBadge } from "../view/parts.js";

const TRANSACTIONS = 8;
const NODES_OF_A_ROLE = 5;

/** @returns {Page} */
export default () => ({
  title: "Overview",
  parts: [
    panel("Chain", chain, { half: true, every: 2 }),
    panel("Epoch", epoch, { half: true, every: 2 }),
    panel("Node roles in this epoch", route, { every: 10 }),
    panel("Stake", stake, { half: true, every: 30 }),
    panel("Quorum", quorum, { half: true, every: 30 }),
    panel("Supply", supply, { half: true, every: 30 }),
    panel("Solvency", solvency, { half: true, every: 30 }),
    networkHistory(),
    panel("Latest transactions", async (ask) => transactionTable(await recentTransactions(ask, TRANSACTIONS), `None in the last ${BLOCKS_BACK} blocks.`)),
  ],
});

/** @param {Reading} ask */
async function chain(ask) {
  const tip = await head(ask);
  const last = await headers(ask, Math.max(tip.earliest, tip.height - 19), tip.height);
  const gaps = last.slice(1).map(({ time }, at) => last[at].time - time).sort((a, b) => a - b);
  return figures(
    ["Height", blockLink(tip.height), ago(tip.time)],
    ["Block time", gaps.length ? `${(gaps[gaps.length >> 1] / 1000).toFixed(1)} s` : "–", `median of ${last.length} blocks`],
    ["Chain ID", tip.chainId],
  );
}

/** @param {Reading} ask */
async function epoch(ask) {
  const mixnet = ask.query("mixnet");
  const [{ interval }, params, funds] = await Promise.all([mixnet.getCurrentIntervalDetails(), mixnet.getRewardingParams(), funding(ask), head(ask)]);
  const budget = units(params.interval.epoch_reward_budget);
  const length = interval.epoch_length.secs * 1000;
  const end = Date.parse(interval.current_epoch_start) + length;
  return figures(
    ["Number", count(interval.total_elapsed_epochs), `${interval.current_epoch_id + 1} of ${interval.epochs_in_interval} in its interval`],
    [end > chainNow() ? "Ends" : "Was due to end", ago(end), `lasts ${duration(length)}`],
    funds && funds.available < budget ? ["Rewards", nym(funds.available, 0), "all that is funded"] : ["Rewards", nym(budget, 0), "at most"],
  );
}

/** @param {Reading} ask */
async function route(ask) {
  const assigned = [...(await roles(ask))];
  return h("ol.route", [...ROLES.keys()].map((role) => {
    const nodes = assigned.filter(([, its]) => its === role).map(([node]) => node);
    const links = nodes.slice(0, NODES_OF_A_ROLE).map((node) => namedNode(node));
    const more = nodes.length > links.length && link("nodes", ROLES.get(role) ?? "", `${nodes.length - links.length} more`);
    return h("li.stack", h("div", roleBadge(role)), h("div", links.map((one) => h("p", one)), more, !nodes.length && h("span.quiet", "none")));
  }));
}

/** @param {Reading} ask */
async function stake(ask) {
  const mixnet = ask.query("mixnet");
  const [totals, { interval }, funds] = await Promise.all([mixnet.getTotals().catch(absent), mixnet.getRewardingParams(), funding(ask)]);
  // The published contract keeps no totals.
  const stakes = totals ? [totals.operators, totals.delegates] : (await ask.list("mixnet").getNymNodesDetailedPaged()).map(stakeOf);
  return [figures(
    ["Bonded nodes", link("nodes", "", count(totals?.nodes ?? stakes.length))],
    ["Staked", nym(sum(stakes), 0)],
    ["Reward pool", nym(interval.reward_pool, 0)],
  ), fundingWarning(funds)];
}

/** Only a nym-api adds up the vesting accounts. @param {Reading} ask */
async function supply(ask) {
  const parts = async () => {
    const { circulating_supply, vesting_tokens, mixmining_reserve } = await ask.api("v1/circulating-supply");
    return [["Circulating", nym(circulating_supply.amount, 0)], ["Still vesting", nym(vesting_tokens.amount, 0)], ["Reserved for rewards", nym(mixmining_reserve.amount, 0)]];
  };
  const [total, known] = await Promise.all([
    ask.module("/cosmos.bank.v1beta1.Query/SupplyOf", { 1: "unym" }, "bank module"),
    inTime(parts()).catch((error) => void ask.caveats.add(`No circulating supply. ${reason(error)}`)),
  ]);
  return figures(["Total", nym(total.one(1).text(2), 0)], ...(known ?? []));
}

/** @param {Reading} ask */
async function solvency(ask) {
  const [funds, { interval }] = await Promise.all([funding(ask), ask.query("mixnet").getRewardingParams()]);
  if (!funds) return h("p.quiet", "This mixnet contract does not report what it owes.");
  const budget = units(interval.epoch_reward_budget);
  return [
    figures(
      ["Held", nym(funds.balance, 0), "by the mixnet contract"],
      ["Owed", nym(funds.owed, 0), "stakes and unclaimed rewards"],
      ["Left for rewards", nym(funds.available, 0), budget > 0n && `${count(funds.available / budget)} epochs at this budget`],
    ),
    fundingWarning(funds) ?? h("p.good", "Every stake and the whole reward pool are covered."),
  ];
}

/** @param {Reading} ask */
async function quorum(ask) {
  const [{ in_service: keys, ceremony }, sold, notice] = await Promise.all([ask.query("dkg").getKeyGenerations(), ask.query("ecash").getDepositsStatistics(), marginNotice(ask)]);
  return [figures(
    ["Key generation", link("quorum", "", keys?.epoch_id ?? "none yet"), ceremony && "ceremony in progress"],
    ["Signers needed", keys ? `${keys.threshold} of ${keys.verified_keys}` : "–"],
    ["Ticketbooks sold", link("tickets", "", count(sold.total_deposits_made))],
  ), notice];
}
