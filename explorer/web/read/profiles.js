// Names, countries and scores of all nodes, from one answer of a nym-api. None of it is needed to list the nodes.
import { absent, reason } from "./http.js";

const TIMEOUT_MS = 5000;
const LONGEST_NAME = 64;
const MOST_DAYS = 30;
const MAX_MISSING_PORTS = 16;

/** Scores are in hundredths; `performance` is what the node is paid by. @typedef {ReturnType<typeof profile>} Profile */

/** By node. It is empty, with a caveat, if the nym-api has no answer. @param {Reading} ask @returns {Promise<Map<number, Profile>>} */
export async function profiles(ask, caveat = "No names, countries or score history.") {
  try {
    /** @type {{ days: string[], nodes: any[] }} */
    const { days, nodes } = await inTime(ask.api("v1/nym-nodes/profiles"));
    return new Map(nodes.map((node) => [node.node_id, profile(node, days)]));
  } catch (error) {
    ask.caveats.add(`${caveat} ${reason(error)}`);
    return new Map();
  }
}

/** What a node's operator says about it. Older nym-apis do not tell. @param {Reading} ask @param {number} id */
export async function operatorText(ask, id) {
  const said = await inTime(ask.api(`v1/nym-nodes/profiles/${id}`)).catch(absent).catch((error) => void ask.caveats.add(`No website or contact. ${reason(error)}`));
  const [website, contact, details] = [said?.website, said?.security_contact, said?.details].map((text) => (typeof text === "string" ? text : ""));
  return { website, contact, details };
}

/** What the chain says waits no longer for a signer. @template T @param {Promise<T>} answer @returns {Promise<T>} */
export const inTime = (answer) => new Promise((resolve, reject) => {
  const timer = setTimeout(reject, TIMEOUT_MS, new Error("The nym-api is slow to answer."));
  answer.then(resolve, reject).finally(() => clearTimeout(timer));
});

/** A score, or nothing for what is none. @param {unknown} value */
export const asScore = (value) => (typeof value === "number" && value >= 0 && value <= 100 ? value : undefined);

/** @param {Record<string, unknown>} said @param {string[]} days */
const profile = ({ name, country, score, performance, history, exit_ports, missing_ports }, days) => ({
  name: typeof name === "string" ? [...name.slice(0, 2 * LONGEST_NAME).replace(/\s+/g, " ")].slice(0, LONGEST_NAME).join("") : "",
  country: typeof country === "string" && /^[A-Z]{2}$/.test(country) ? country : "",
  exitPorts: typeof exit_ports === "string" && /^[\d,-]{0,1536}$/.test(exit_ports) ? exit_ports.replaceAll(",", ", ") || "none" : "",
  /** The usual ports that a restricted exit lacks. */
  missingPorts: (Array.isArray(missing_ports) ? missing_ports : []).slice(0, MAX_MISSING_PORTS).filter(Number.isInteger).join(", "),
  score: asScore(score),
  performance: asScore(performance),
  history: (Array.isArray(history) ? history : []).slice(0, MOST_DAYS).map((value, at) => ({ day: String(days[at]).slice(0, 10), score: asScore(value) })),
});
