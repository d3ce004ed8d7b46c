// A part of a page. It loads and fails by itself, says where its figures come from and how old they are, and keeps them fresh.
import { SLACK } from "../read/blocks.js";
import { reason } from "../read/http.js";
import { Missing, Reading } from "../read/reading.js";
import { button, fill, h, set } from "./elements.js";
import { ago, count } from "./format.js";

const FOCUSABLE = "a, button, summary, [tabindex]";
/** Without a new block only signers can have news. */
const IDLE_SECONDS = 20;
/** After one failure, two of the same, and so on. */
const RETRY_SECONDS = [3, 3, 6, 15, 60];

/** @typedef {{ every?: number, half?: boolean, controls?: Content }} Options `every`: seconds between readings; 0 for one only */

/** @type {WeakMap<Element, { read: () => Promise<void>, isDue: () => boolean }>} */
const panels = new WeakMap();
let tip = 0;

/** @param {string} title @param {(ask: Reading) => Promise<Content>} load @param {Options} options */
export function panel(title, load, { every = 5, half, controls } = {}) {
  const [problem, body, source] = [set(h("p.problem"), { hidden: "" }), h("div.stack"), h("p.source")];
  const section = h(half ? "section.half" : "section", h("div.row", h("h2", title), controls), problem, body, source);
  let last = { began: 0, took: 0, height: 0 };
  let failure = { words: "", repeated: 0 };

  async function read() {
    const ask = new Reading();
    const mine = (last = { began: Date.now(), took: Infinity, height: tip });
    try {
      const content = await load(ask).catch((error) => (error instanceof Missing ? h("p.quiet", error.message) : Promise.reject(error)));
      if (mine !== last) return;
      if (ask.height + SLACK < mine.height) ask.caveats.add(`The node claims height ${count(mine.height)}, but answers from block ${count(ask.height)}.`);
      replace(body, h("div.stack", [...ask.caveats].map((caveat) => h("p.warn", caveat)), content));
      fill(source, ask.sources.size > 0 && [origin(ask), " · read ", ago(mine.began, "own")]);
      problem.hidden = true;
    } catch (error) {
      if (mine !== last) return;
      const words = reason(error);
      failure = { words, repeated: !problem.hidden && words === failure.words ? Math.min(failure.repeated + 1, RETRY_SECONDS.length - 1) : 0 };
      fill(problem, words, body.hasChildNodes() && " Showing the last data received.").hidden = false;
    }
    mine.took = Date.now() - mine.began;
    section.ariaBusy = "false";
  }

  function isDue() {
    const pause = problem.hidden ? Math.max(every || Infinity, tip === last.height ? IDLE_SECONDS : 0) : RETRY_SECONDS[failure.repeated];
    const selection = getSelection();
    const inUse = body.querySelector("details[open]") || (selection?.type === "Range" && selection.containsNode(body, true));
    // What is slow to answer is asked for less often.
    return !inUse && Date.now() - last.began > pause * 1000 + 3 * last.took;
  }

  panels.set(section, { read, isDue });
  read();
  return set(section, { "aria-label": title, "aria-busy": "true" });
}

/**
 * A panel for a list that its source gives page by page.
 * @template Cursor
 * @param {string} title @param {Cursor} first
 * @param {(ask: Reading, cursor: Cursor) => Promise<{ content: Content, next?: Cursor }>} load @param {Options} [options]
 */
export function pagedPanel(title, first, load, options) {
  let trail = [first];
  const turn = (/** @type {Cursor[]} */ to) => () => {
    trail = to;
    reload(section);
  };
  const section = panel(title, async (ask) => {
    const here = trail;
    const { content, next } = await load(ask, here[here.length - 1]);
    const buttons = [here.length > 1 && button("Previous", turn(here.slice(0, -1))), next !== undefined && button("Next", turn([...here, next]))];
    return [content, buttons.some(Boolean) && h("div.row", h("span.quiet", `Page ${here.length}`), buttons)];
  }, { every: 15, ...options });
  return section;
}

/** @param {Element} section */
export function reload(section) {
  panels.get(section)?.read();
}

/** Reads again what is due. @param {number} height of the chain */
export function refresh(height) {
  tip = height;
  for (const section of document.querySelectorAll("section")) if (panels.get(section)?.isDue()) reload(section);
}

/** Takes over the children of `fresh`. The keyboard's place stays, and how far tables are scrolled. @param {HTMLElement} old @param {HTMLElement} fresh */
export function replace(old, fresh) {
  const focused = old.contains(document.activeElement) && document.activeElement;
  const scrolled = [...old.querySelectorAll(".scrolls")].map((table) => table.scrollLeft);
  const name = (/** @type {Element} */ control) => control.ariaLabel ?? control.getAttribute("href") ?? control.textContent;
  const twins = () => [...old.querySelectorAll(FOCUSABLE)].filter((control) => focused && name(control) === name(focused));
  const place = focused ? twins().indexOf(focused) : -1;
  old.replaceChildren(...fresh.childNodes);
  old.querySelectorAll(".scrolls").forEach((table, at) => scrolled[at] && (table.scrollLeft = scrolled[at]));
  if (focused) /** @type {HTMLElement} */ (twins()[place] ?? set(old, { tabindex: "-1" })).focus({ preventScroll: true });
}

/** @param {Reading} ask */
function origin({ sources, height }) {
  const hosts = [...sources].map(([host, asked]) => `${[...asked].sort().join(", ")} at ${host}`);
  return `From ${hosts.sort().join("; ")}${height < Infinity ? ` · state of block ${count(height)}` : ""}`;
}
