// Small things that pages are made of.
import { hex, text } from "../read/bytes.js";
import { ROLES } from "../read/mixnet.js";
import { clip, h, set } from "./elements.js";
import { ago, coins, count, day, nym, percent, words } from "./format.js";
import { ADDRESS, link, pageOf } from "./links.js";
import { namedNode } from "./named.js";
import { cards } from "./table.js";
import { blockTime } from "./time.js";

const LONGEST_JSON = 20_000;

/** Large numbers: name, value, and a remark. @param {Content[][]} list */
export const figures = (...list) =>
  h("dl.figures", list.map(([name, value, remark]) => h("div", h("dt", name), h("dd", value), remark && h("dd.quiet", remark))));

/** Names and values; those without a value are left out. @param {Content[][]} list */
export const facts = (list) => h("dl.facts", list.map(([name, value]) => (value || value === 0) && [h("dt", name), h("dd", value)]));

/** @param {Content} label @param {Tone} tone */
export const badge = (label, tone) => h(`span.badge.${tone}`, label);

/**
 * Content that is made when somebody opens it.
 * @param {Content} summary @param {() => Content} content @param {string} [key] keeps it open when its panel is read again and the summary changes
 */
export function folded(summary, content, key) {
  const details = h("details", set(h("summary", summary), key ? { "data-key": key } : {}));
  details.addEventListener("toggle", () => details.append(h("div.stack", content())), { once: true });
  return details;
}

/** @param {Role | undefined} role */
export const roleBadge = (role) => (role ? badge(ROLES.get(role), role === "stb" ? "warn" : role.endsWith("g") ? "info" : "good") : badge("Not selected", "quiet"));

/** @param {number | null | undefined} value */
export const hundredths = (value) => (value == null ? "–" : (value / 100).toFixed(2));

/** @param {number} value in hundredths @returns {Tone} */
export const toneOf = (value) => (value >= 90 ? "good" : value >= 50 ? "warn" : "bad");

/** @param {number | null | undefined} value in hundredths */
export const score = (value) => (value == null ? h("span.quiet", "not measured") : [sized(`span.meter.${toneOf(value)}`, value / 100), hundredths(value)]);

/** @param {number} share */
export const saturation = (share) => [sized(share > 1 ? "span.meter.bad" : "span.meter.info", share), percent(share)];

/** One thin bar for each day, to stand in a table. @param {{ day: string, score?: number }[]} days */
export function scoreHistory(days) {
  const label = days.map(({ day, score }) => `${day}: ${score === undefined ? "not measured" : hundredths(score)}`).join("\n");
  const bars = days.map(({ score }) => (score === undefined ? h("span") : sized(`span.${toneOf(score)}`, score / 100)));
  return set(h("span.history", bars), { role: "img", "aria-label": label, title: label });
}

/** All that data decides of a style: a number from 0 to 100. @param {string} selector @param {number} share */
function sized(selector, share) {
  const made = h(selector);
  made.style.setProperty("--share", `${Math.round(Math.min(1, Math.max(0, share || 0)) * 100)}%`);
  return made;
}

/** Indented, but never parsed: long numbers and repeated members stay as they were written. @param {string} source */
export function json(source) {
  let depth = 0;
  const line = (/** @type {number} */ step) => `\n${"  ".repeat(Math.min(12, Math.max(0, (depth += step))))}`;
  const tokens = source.slice(0, LONGEST_JSON).match(/"(?:[^"\\]|\\.)*"?|\{\}|\[\]|[{}[\],:]|[^\s"{}[\],:]+/g) ?? [];
  const parts = tokens.map((token, at) => {
    const inner = token.slice(1, -1);
    if (token === "{" || token === "[") return token + line(1);
    if (token === "}" || token === "]") return line(-1) + token;
    if (token === ",") return token + line(0);
    if (token === ":") return ": ";
    if (ADDRESS.test(inner)) return link(pageOf(inner), inner, token);
    return tokens[at + 1] === ":" ? h("span.info", token) : token;
  });
  return h("pre", parts, source.length > LONGEST_JSON && h("span.warn", `\n… and ${count(source.length - LONGEST_JSON)} characters more`));
}

/** As text if they are text. @param {Uint8Array} bytes */
export const readable = (bytes) => (/(?![\n\t])[\p{Cc}\ufffd]/u.test(text(bytes)) ? `0x${clip(hex(bytes.subarray(0, 1001)), 2000)}` : text(bytes));

/** @param {number} end of this interval */
export const nextInterval = (end) => ["With the next interval, on ", day(end), " (", ago(end), "), "];

/** @param {{ margin?: number, cost?: number } | undefined} rise @param {number} end of this interval */
export const riseInWords = (rise, end) => rise && [nextInterval(end),
  rise.margin !== undefined && ["the margin rises to ", percent(rise.margin), rise.cost !== undefined && " and "],
  rise.cost !== undefined && ["the operating cost rises to ", nym(BigInt(rise.cost))], "."];

/** @param {Queued[]} requests @param {Column<Queued>[]} more the columns that only an account's or only a node's page has */
export const waitingTable = (requests, more) => requests.length > 0 && [
  h("h3", "Waiting for the end of the epoch"),
  cards(requests, "", [
    { head: "Request", cell: ({ kind, proxy }) => [badge(words(kind), "warn"), proxy && [" ", badge("Vesting", "quiet")]] },
    { head: "Node", cell: ({ node_id, to_node_id }) => node_id && [namedNode(node_id), to_node_id != null && [" to ", namedNode(to_node_id)]] },
    { head: "Amount", cell: ({ kind, amount }) => (amount ? coins([amount]) : ["redelegate", "undelegate", "unbond_nym_node"].includes(kind) ? "everything" : null), figure: true },
    { head: "Time (UTC)", cell: ({ height }) => blockTime(height), figure: true },
    ...more,
  ]),
];
