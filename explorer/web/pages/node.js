// `#/node/ID`: what an operator checks, and what somebody looks at before delegating.
import { lastChances } from "../read/draw.js";
import { reason } from "../read/http.js";
import { roles, stakeOf, sum, waiting } from "../read/mixnet.js";
import { REFERENCE_AMOUNT, nodeTable } from "../read/nodes.js";
import { inTime, operatorText, profiles } from "../read/profiles.js";
import { shared } from "../read/reading.js";
import { costChange, intervalEnd } from "../read/rewards.js";
import { events, eventsIn } from "../read/transactions.js";
import { orderInAddress } from "../view/address.js";
import { chart } from "../view/chart.js";
import { copyable } from "../view/copy.js";
import { button, clip, fill, h } from "../view/elements.js";
import { favouriteButton } from "../view/favourites.js";
import { coins, count, countryName, nym, percent, words } from "../view/format.js";
import { nodeHistory } from "../view/history.js";
import { expectedShares } from "../view/hops.js";
import { addressLink, expect, txLink } from "../view/links.js";
import { offerNotice } from "../view/offer.js";
import { pagedPanel, panel } from "../view/panel.js";
import { badge, facts, figures, nextInterval, roleBadge, saturation, waitingTable } from "../view/parts.js";
import { explainedScore } from "../view/score.js";
import { cards } from "../view/table.js";
import { blockTime } from "../view/time.js";
import { delegate } from "../wallet/dialogs.js";

/** @param {string} argument @returns {Page} */
export default function (argument) {
  const id = Number(expect(argument, /^\d{1,9}$/, "node ID"));
  const order = orderInAddress({ head: "Amount", descending: true });
  const name = h("bdi");
  const outlook = shared(2000, (ask) => prospects(ask, id));
  return {
    title: `Node ${id}`,
    name,
    parts: [
      panel("Bond", (ask) => bond(ask, id), { every: 10 }),
      panel("Profile and yield", (ask) => profile(ask, id, name, outlook(ask)), { every: 60 }),
      panel("Expected share of clients", async (ask) => (await notBonded(ask, id)) ?? expectedShares(ask, id), { every: 30 }),
      nodeHistory(id, async (ask) => (await outlook(ask))?.expected),
      panel("Score", async (ask) => (await notBonded(ask, id)) ?? explainedScore(ask, id), { half: true, every: 15 }),
      panel("Self-description", async (ask) => (await notBonded(ask, id)) ?? description(ask, id), { half: true, every: 300 }),
      pagedPanel("Rewards", 1, (ask, page) => rewards(ask, id, page), { every: 30 }),
      panel("Delegations", (ask) => delegations(ask, id, order), { every: 10 }),
    ],
  };
}

/** A nym-api gives a default score for any number. @param {Reading} ask @param {number} node_id */
async function notBonded(ask, node_id) {
  const { details } = await ask.query("mixnet").getNymNodeDetails({ node_id });
  return details ? undefined : h("p.quiet", "None: no node with this ID is bonded.");
}

/** @param {Reading} ask @param {number} node_id */
async function bond(ask, node_id) {
  const mixnet = ask.query("mixnet");
  const [{ details }, assigned, saturated] = await Promise.all([mixnet.getNymNodeDetails({ node_id }), roles(ask), mixnet.getNodeStakeSaturation({ node_id })]);
  if (!details) {
    const { details: left } = await mixnet.getUnbondedNymNode({ node_id });
    if (!left) return h("p", "No node has this ID.");
    return facts([["Unbonded (UTC)", blockTime(left.unbonding_height)], ["Identity", copyable(left.identity_key)], ["Owner", addressLink(left.owner, true)]]);
  }
  const { bond_information: { node, owner, bonding_height, is_unbonding }, rewarding_details: stake, pending_changes } = details;
  const event_id = pending_changes.cost_params_change;
  const change = event_id == null ? undefined : (await mixnet.getPendingIntervalEvent({ event_id })).event?.kind;
  const coming = costChange(change)?.new_costs;
  const end = coming && intervalEnd((await mixnet.getCurrentIntervalDetails()).interval);
  const share = Number(saturated.uncapped_saturation);
  return [
    figures(
      ["Role", [roleBadge(assigned.get(node_id)), is_unbonding && badge("Unbonding", "bad")], "in this epoch"],
      ["Stake", nym(stakeOf(details), 0), [nym(stake.operator, 0), " from the operator"]],
      ["Saturation", saturation(share), `delegations: ${count(stake.unique_delegations)}`],
      ["Margin", percent(stake.cost_params.profit_margin_percent), "operator's share of the profit"],
      ["Cost", coins([stake.cost_params.interval_operating_cost]), "per interval, paid first"],
    ),
    await offerNotice(ask, node_id),
    coming && end && h("p.warn", nextInterval(end), `the margin becomes ${percent(coming.profit_margin_percent)} and the operating cost `, coins([coming.interval_operating_cost]), "."),
    facts([["Host", node.host], ["Identity", copyable(node.identity_key)], ["Owner", addressLink(owner, true)], ["Bonded (UTC)", blockTime(bonding_height)]]),
    !is_unbonding && h("div.row", button("Delegate", () => delegate(node_id, share), "button.primary"), favouriteButton(node_id)),
  ];
}

/** A bonded node's profile and its yields per year. One that is unbonding has no yields. @param {Reading} ask @param {number} node_id */
async function prospects(ask, node_id) {
  const [rows, known] = await Promise.all([nodeTable(ask, REFERENCE_AMOUNT, node_id), profiles(ask)]);
  const row = rows.find(({ id }) => id === node_id);
  const { name, country = "", exitPorts = "", missingPorts = "" } = known.get(node_id) ?? {};
  return row && { ...row, name, country, exitPorts, missingPorts };
}

/** @param {Reading} ask @param {number} id @param {HTMLElement} heading the place of the name in the page's title @param {ReturnType<typeof prospects>} outlook */
async function profile(ask, id, heading, outlook) {
  const drawn = inTime(lastChances(ask)).catch((error) => void ask.caveats.add(`No estimate of the chance of being active. ${reason(error)}`));
  const [node, { website, contact, details }, chances] = await Promise.all([outlook, operatorText(ask, id), drawn]);
  if (!node) return h("p.quiet", "None: no node with this ID is bonded.");
  fill(heading, node.name && ` “${node.name}”`);
  const [expected, ifActive] = [node.expected, node.ifActive].map((share) => (share === undefined ? "–" : percent(share)));
  return [
    figures(
      ["Name", node.name || "–", "as its operator gives it"],
      ["Country", countryName(node.country) || "–", "as its operator gives it"],
      ["Yield per year", expected, `on ${count(Number(REFERENCE_AMOUNT) / 1e6)} NYM, in this role`],
      ["If active", ifActive, "as a gateway or in a layer"],
      ["Chance of being active", ...chance(chances, id)],
    ),
    node.exitPorts && facts([["Exit ports", [node.exitPorts, node.missingPorts && [" ", badge("Restricted exit", "warn"), ` no port ${node.missingPorts}`]]]]),
    (website || contact || details) && [
      facts([["Website", clip(website, 256)], ["Security contact", clip(contact, 256)], ["Details", clip(details, 1024)]]),
      h("p.quiet", "These are the operator's own words. Nobody has checked them."),
    ],
  ];
}

/** A figure and its remark. @param {Awaited<ReturnType<typeof lastChances>>} chances @param {number} id */
function chance(chances, id) {
  const own = chances?.get(id);
  if (!own) return ["–", chances ? "it was bonded after the last draw" : "the nym-api has no recent draw"];
  if (!own.isCandidate) return [percent(0), "it was down or undescribed at the last draw"];
  const whole = (/** @type {number} */ share) => (share < 0.005 ? "under 1\u00a0%" : `about ${percent(share.toFixed(2))}`);
  return [whole(own.active), `in an epoch${own.standby >= 0.005 ? `; standby ${whole(own.standby)}` : ""}`];
}

/** As far back as the node's index goes. @param {Reading} ask @param {number} node_id @param {number} page */
async function rewards(ask, node_id, page) {
  const { found, next } = await events(ask, "mixnet", "v2_node_rewarding", { node_id }, page);
  const rows = found.map(({ tx, event }) => {
    const { interval_details: epoch, operator_reward: operator = "0", delegates_reward: delegates = "0", _contract_address } = event;
    const records = eventsIn(tx, `v2_epoch_record_${epoch}`, { _contract_address }).map(({ record }) => JSON.parse(record).rewarded);
    const given = records.find((record) => record?.node_id === node_id)?.given;
    return { tx, epoch, operator, delegates, given, whole: sum([operator, delegates]), why: event.no_reward_reason };
  });
  const most = Math.max(...rows.map(({ whole }) => Number(whole)));
  const content = [
    chart("Reward by epoch", rows.toReversed().map(({ epoch, whole }) => ({ at: `Epoch ${epoch}`, value: Number(whole), tone: "info" })),
      most, (value) => nym(BigInt(Math.round(value)), 3).textContent),
    cards(rows, "None in the transaction index. A node earns in epochs in which it has a role.", [
      { head: "Time (UTC)", cell: ({ tx }) => blockTime(tx.height) },
      { head: "Epoch", cell: ({ epoch }) => epoch },
      { head: "Performance", cell: ({ given, why }) => (why ? badge(words(why), "bad") : given && Number(given.performance).toFixed(2)) },
      { head: "Operator", cell: ({ operator }) => nym(operator, 3), figure: true },
      { head: "Delegators", cell: ({ delegates }) => nym(delegates, 3), figure: true },
      { head: "Transaction", cell: ({ tx }) => txLink(tx.hash) },
    ]),
    rows.length > 0 && !next && h("p.quiet", "The transaction index has no earlier rewards."),
  ];
  return { content, next };
}

/** @param {Reading} ask @param {number} id */
async function description(ask, id) {
  /** @type {{ data: { node_id: number, description: any }[] }} */
  const { data } = await ask.api("v1/nym-nodes/described");
  const said = data.find((node) => node.node_id === id)?.description;
  if (!said) return h("p.warn", "The nym-api has no description of this node: it is new, has unbonded, or does not answer at its bonded host and port.");
  const { host_information: host, build_information: build, auxiliary_details: more, mixnet_websockets: clients } = said;
  return facts([
    ["Program", `${build.binary_name} ${build.build_version}`],
    ["Declared roles", Object.keys(said.declared_role).filter((role) => said.declared_role[role]).join(", ")],
    ["Services", [said.network_requester && "SOCKS5 exit", said.ip_packet_router && "IP exit", said.wireguard && "VPN (WireGuard)"].filter(Boolean).join(", ")],
    ["Addresses", [host.ip_address.join(", "), !String(host.ip_address).includes(":") && h("span.quiet", " (no IPv6)")]],
    ["Ports", `${more.announce_ports.mix_port ?? 1789} for packets, ${clients.wss_port ?? clients.ws_port} for clients`],
    ["Location", countryName(more.location ?? "") || more.location],
    ["Terms", more.accepted_operator_terms_and_conditions ? "accepted" : badge("not accepted", "bad")],
    // As `2026-01-02 3:04:05.6 +00:00:00`, which no browser reads.
    ["Last polled", said.last_polled.replace(/(\.\d+)? \+00:00:00$/, " UTC")],
  ]);
}

/** @param {Reading} ask @param {number} node_id @param {TableState} order */
async function delegations(ask, node_id, order) {
  const [made, requests] = await Promise.all([ask.list("mixnet").getNodeDelegations({ node_id }), waiting(ask)]);
  return [
    cards(made, "No delegations.", [
      { head: "Account", cell: ({ owner }) => addressLink(owner) },
      { head: "Amount", cell: ({ amount }) => coins([amount]), by: ({ amount }) => Number(amount.amount), figure: true },
      { head: "Since (UTC)", cell: ({ height }) => blockTime(height), by: ({ height }) => height, figure: true },
    ], order),
    waitingTable(requests.filter((request) => request.node_id === node_id || request.to_node_id === node_id),
      [{ head: "By", cell: ({ owner }) => (owner ? addressLink(owner) : "its operator") }]),
  ];
}
