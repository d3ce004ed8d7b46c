// `#/hops`: how much stake protects each hop, who holds it, and what it costs to watch users.
import { hops, standing, weightOf } from "../read/hops.js";
import { stored } from "../read/values.js";
import { clip, h } from "../view/elements.js";
import { count, countryName } from "../view/format.js";
import { hopName, smallPercent, wholeNym } from "../view/hops.js";
import { namedNode } from "../view/named.js";
import { panel } from "../view/panel.js";
import { badge, figures } from "../view/parts.js";
import { cards } from "../view/table.js";

const LARGEST_GROUPS = 5;
/** @type {Record<ReturnType<typeof standing>, [string, Tone]>} */
const STANDINGS = {
  held: ["Holds its floor", "good"],
  below: ["Below its floor", "bad"],
  unset: ["Floor not set", "warn"],
  empty: ["No nodes", "bad"],
  "not offered": ["Not offered", "quiet"],
};

/** @returns {Page} */
export default () => ({
  title: "Hops",
  lead: "Clients choose every hop in proportion to stake, so watching users costs stake. Each node's stake is capped at saturation. "
    + "One nym-api computes these figures, and the explorer does not check them.",
  parts: [
    panel("Price of watching", prices, { every: 30 }), panel("Stake and floors", floors, { every: 30 }), panel("Concentration", concentration, { every: 30 }),
    panel("Exit policy", exitPolicy, { every: 60 }),
  ],
});

/** @param {Reading} ask */
async function exitPolicy(ask) {
  const ports = await stored(ask, "monitors", "exit_policy");
  if (typeof ports !== "string") return h("p.quiet", "The chain has no list of ports. Each exit follows its own policy, or the one at the network's URL.");
  return [
    h("p", "Exits connect to these ports: ", h("code", ports.replaceAll(",", ", ") || "none")),
    h("p.quiet", "The quorum sets this list by vote. An exit may have a policy of its own: its page shows the ports that it has stated."),
  ];
}

/** @param {Reading} ask */
async function prices(ask) {
  const { price } = await hops(ask);
  const figure = (/** @type {string} */ name, /** @type {number | null} */ amount, /** @type {string} */ remark) =>
    (amount == null ? [name, "–", "a hop has no nodes or no stakes"] : [name, wholeNym(amount), remark]);
  const [added, withSigners] = ["by adding stake", "with two thirds of the signers"];
  return [
    figures(
      figure("1\u00a0% of routes", price.routes, added),
      figure("1\u00a0% of VPN tunnels", price.tunnels, added),
      figure("1\u00a0% of routes, with signers", price.routes_with_signers, withSigners),
      figure("1\u00a0% of VPN tunnels, with signers", price.tunnels_with_signers, withSigners),
    ),
    h("p.quiet", "The stake that it takes to hold all three mixnodes of these routes, or both hops of these tunnels. The signers can leave ",
      "other nodes out until a hop is at its floor, so their price is 0 while a hop has none."),
  ];
}

/** @param {Reading} ask */
async function floors(ask) {
  const { epoch, hops: all } = await hops(ask);
  const named = (/** @type {ReturnType<typeof standing>} */ state) => all.filter((hop) => standing(hop) === state).map(hopName).join(", ");
  const [below, unset] = [named("below"), named("unset")];
  return [
    below && h("p.bad", h("strong", `Below the floor: ${below}.`), " Watching users costs less than it should, and clients warn of it."),
    unset && h("p.warn", `No floor is set for: ${unset}. Two thirds of the signers could direct all clients to their own nodes without a warning.`),
    cards(all, "The nym-api reports no hops.", [
      { head: "Hop", cell: hopName, lead: true },
      { head: "Nodes", cell: ({ nodes }) => count(nodes.length), figure: true },
      { head: "Stake", cell: ({ stake, nodes }) => (stake != null ? wholeNym(stake) : nodes.length ? "chosen evenly" : null), figure: true },
      { head: "Floor", cell: ({ floor }) => (floor ? wholeNym(floor) : "not set"), figure: true },
      { head: "State", cell: (hop) => badge(...STANDINGS[standing(hop)]), figure: true },
    ]),
    h("p.quiet", `In epoch ${count(epoch)}. A floor is the least stake that clients demand of a hop, and follows from all nodes' stakes unless a proposal has set it. `,
      "A node's stake counts towards it only if the node has signed that it serves that hop."),
  ];
}

/** @param {Reading} ask */
async function concentration(ask) {
  const weighted = (await hops(ask)).hops.filter((hop) => weightOf(hop) > 0);
  return [
    cards(weighted, "No hop is chosen by stake.", [
      { head: "Hop", cell: hopName, lead: true },
      { head: "Operators", cell: (hop) => largest(hop, hop.operators, ({ name, node_id }) => (name == null && node_id != null ? namedNode(node_id) : quoted(name))) },
      { head: "Subnets", cell: (hop) => largest(hop, hop.subnets, ({ name }) => (name == null ? "Unknown" : clip(name, 50))) },
      { head: "Countries", cell: (hop) => largest(hop, hop.countries, ({ name }) => countryName(name ?? "") || quoted(name)) },
    ]),
    h("p.quiet", "The five largest groups of each hop, with their shares of its new choices. Operators and countries are self-declared, so one party can ",
      "appear as many. Only VPN gateways declare an operator here, and only they and exits a country. A node without an operator is listed alone."),
  ];
}

/** @param {Hop} hop @param {StakeGroup[]} groups @param {(group: StakeGroup) => Content} label */
function largest(hop, groups, label) {
  const whole = weightOf(hop);
  return h("dl.shares", groups.slice(0, LARGEST_GROUPS).map((group) => [h("dt", label(group)), h("dd", smallPercent(group.stake / whole))]));
}

/** In quotes, so that an operator's text cannot pass for a node or a country. @param {string | null} text */
const quoted = (text) => (text == null ? "Unknown" : h("bdi", `“${clip(text, 64)}”`));
