// A node's score with every measurement behind it (docs/scores.md).
import { chart } from "./chart.js";
import { h } from "./elements.js";
import { short } from "./links.js";
import { figures, folded, hundredths, score, toneOf } from "./parts.js";
import { table } from "./table.js";

const FAULTS = new Map(Object.entries({
  "http-port": "its HTTP API does not answer at the bonded host and port",
  description: "its description cannot be read, or contradicts itself",
  identity: "its description is not signed by the bonded identity",
  address: "one of its addresses belongs to another node, or is not public",
  "packet-key": "it announces no Sphinx key for this key rotation",
  "mix-port": "its mix port accepts no connections",
  handshake: "the Noise handshake with the key that it announces fails",
  "client-port": "no client can register at its websocket port",
  maintenance: "not measured: it had announced maintenance",
  inconclusive: "not measured: the monitor was overloaded, or had no gateway",
}));

/** @param {Reading} ask @param {number} id */
export async function explainedScore(ask, id) {
  /** @type {[Explanation, { history: { data: { date: string, performance: number }[] } }]} */
  const [explained, { history: days }] = await Promise.all([ask.api(`v1/scores/nodes/${id}`), ask.api(`v1/nym-nodes/performance-history/${id}`)]);
  const { epoch, listed, delivery, configuration, history, monitors } = explained;
  const [loss] = monitors.flatMap((monitor) => monitor.observations).filter(({ value }) => value != null && value < 100).sort((a, b) => b.epoch - a.epoch);
  const bar = (/** @type {string} */ when, /** @type {number} */ value) => ({ at: when, value, tone: toneOf(value) });
  return [
    explained.score == null ? h("p", `Not measured. A node without a score is listed and rewarded with a performance of ${hundredths(listed)}.`) : figures(
      ["Score", score(explained.score), `in epoch ${epoch}`],
      ["= Delivery", hundredths(delivery), "median of the monitors"],
      ["× Configuration", hundredths(configuration?.score ?? 0), setUp(configuration)],
    ),
    loss && h("p.warn", `Last packet loss, in epoch ${loss.epoch}: ${seen(loss.measurement)}.`),
    chart("Delivery by epoch", Object.entries(history).map(([epoch, value]) => bar(`Epoch ${epoch}`, value)), 100, hundredths),
    chart("Score by day", days.data.map(({ date, performance }) => bar(date, performance * 100)), 100, hundredths),
    h("div", monitors.map(({ monitor, mean, observations }) => folded(["Monitor ", short(monitor), " ", score(mean)], () =>
      table(observations.toReversed(), "This monitor has not measured the node.", [
        { head: "Epoch", cell: ({ epoch }) => epoch },
        { head: "Value", cell: ({ value }) => hundredths(value) },
        { head: "Observation", cell: ({ measurement }) => h("p", seen(measurement)) },
      ])))),
    h("p.quiet", "To recompute it from the signed reports:"),
    h("pre", `nym-cli mixnet query score ${id}`),
  ];
}

/** @param {Configuration | null} configuration */
function setUp(configuration) {
  if (!configuration) return "no self-description";
  const { behind, no_terms, other_binary } = configuration;
  const version = behind == null ? "unreadable version" : behind ? `behind by ${behind}, in weighted releases` : "latest release";
  return [version, no_terms && "terms not accepted", other_binary && "does not run nym-node"].filter(Boolean).join(", ");
}

/** @param {Measurement} measurement */
const seen = ({ fault, direct, via, traffic, stress, clock }) => [
  fault && (FAULTS.get(fault) ?? fault),
  direct && `${direct.join(" of ")} test packets arrived${via ? ` at node ${via}` : ""}`,
  traffic && `${traffic.own.join(" of ")} loop packets returned through it${traffic.peers[1] ? `, ${traffic.peers.join(" of ")} through its peers` : ""}`,
  stress != null && `under load it delivered ${hundredths(stress)}`,
  clock && `its clock differs by ${clock} s, which does not affect the score`,
].filter(Boolean).join("; ");
