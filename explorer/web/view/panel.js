// A part of a page. It shows the answer to its present question, with its sources and age, or says that it is loading or has failed.
import { SLACK } from "../read/blocks.js";
import { fromHex, hex } from "../read/bytes.js";
import { reason } from "../read/http.js";
import { Missing, Reading, heights } from "../read/reading.js";
import { choose, chosen } from "./address.js";
import { button, fill, h, set } from "./elements.js";
import { ago, count } from "./format.js";
import { keepFocus, replace } from "./replace.js";

/** Without a new block only signers can have news. */
const IDLE_SECONDS = 20;
/** After one failure or outdated answer, two in a row, and so on. */
const RETRY_SECONDS = [1, 3, 3, 6, 15, 30];
const LONGEST_PRESS_MS = 2000;
const TYPING_MS = 400;
const NOTICES = { loading: "Loading…", updating: "Updating…", failed: "", shown: "" };

/** @typedef {{ every?: number, half?: boolean, controls?: Content }} Options `every`: seconds between readings; 0 for one only */

/** @typedef {Content | (() => Content)} Answer */

/** @type {WeakMap<Element, { restart: (waitMs: number) => void, draw: () => void, update: () => void, refresh: () => void }>} */
const panels = new WeakMap();

/** A click is lost if its button is replaced between press and release. */
let released = Promise.resolve();
addEventListener("pointerdown", () => (released = new Promise((resolve) => {
  addEventListener("pointerup", () => setTimeout(resolve, 50), { once: true });
  setTimeout(resolve, LONGEST_PRESS_MS);
})));

/**
 * Only the latest reading counts. An earlier one runs to its end, so `load` should change nothing outside its result.
 * A result that depends on filters is a function, which `redraw` calls again.
 * @param {string} title @param {(ask: Reading) => Promise<Answer>} load @param {Options} options
 */
export function panel(title, load, { every = 5, half, controls } = {}) {
  const [notice, problem, body, source] = [h("span.notice"), h("p.problem"), h("div.stack"), h("p.source")];
  const section = h(half ? "section.half" : "section", h("div.row", h("div.row", h("h2", title), notice), controls), problem, body, source);
  let last = { began: 0, ended: Infinity, tip: 0 };
  let setbacks = 0;
  let refocus = () => {};
  let draw = () => {};

  /** @param {keyof typeof NOTICES} state */
  function enter(state) {
    set(section, { "data-state": state, "aria-busy": String(Boolean(NOTICES[state])) });
    fill(notice, NOTICES[state]);
    problem.hidden = state !== "failed";
  }

  async function read(waitMs = 0) {
    const mine = (last = { began: Date.now() + waitMs, ended: Infinity, tip: heights.tip });
    if (waitMs) await new Promise((resolve) => setTimeout(resolve, waitMs));
    if (mine !== last || (waitMs && !section.isConnected)) return;
    const ask = new Reading();
    try {
      const content = await load(ask).catch((error) => (error instanceof Missing ? h("p.quiet", error.message) : Promise.reject(error)));
      await released;
      if (mine === last) show(ask, content);
    } catch (error) {
      if (mine === last) fail(error);
    }
    mine.ended = Date.now();
  }

  /** @param {Reading} ask @param {Answer} content */
  function show(ask, content) {
    if (ask.lag > SLACK) ask.caveats.add(`The node claims to be ${count(ask.lag)} blocks further, but answers from block ${count(ask.height)}.`);
    const drawThis = () => replace(body, h("div.stack", [...ask.caveats].map((caveat) => h("p.warn", caveat)), typeof content === "function" ? content() : content));
    drawThis();
    draw = typeof content === "function" ? drawThis : () => {};
    if (document.activeElement === body) refocus();
    fill(source, ask.sources.size > 0 && [origin(ask), " · read ", ago(last.began, "own")]);
    set(section, { "data-height": ask.height < Infinity ? ask.height : "" });
    const isOutdated = ask.height < heights.needed;
    setbacks = isOutdated ? setbacks + 1 : 0;
    enter(isOutdated ? "updating" : "shown");
    if (isOutdated) read(retryMs());
  }

  /** @param {unknown} error */
  function fail(error) {
    setbacks++;
    fill(problem, reason(error), body.hasChildNodes() && " Showing the last data received.", " ", button("Try again", () => update(), "button.small"));
    enter("failed");
  }

  const retryMs = () => 1000 * RETRY_SECONDS[Math.min(setbacks, RETRY_SECONDS.length) - 1];

  /** @param {number} waitMs */
  function restart(waitMs) {
    if (document.activeElement !== body) refocus = keepFocus(body);
    draw = () => {};
    replace(body, h("div"));
    fill(source);
    set(section, { "data-height": "" });
    update(waitMs);
  }

  function update(waitMs = 0) {
    setbacks = 0;
    enter(body.hasChildNodes() ? "updating" : "loading");
    read(waitMs);
  }

  function refresh() {
    // What is slow to answer is asked for less often.
    const usual = 1000 * Math.max(every || Infinity, heights.tip === last.tip ? IDLE_SECONDS : 0) + 2 * (last.ended - last.began);
    if (Date.now() - last.ended > (setbacks ? retryMs() : usual)) read();
  }

  panels.set(section, { restart, draw: () => draw(), update, refresh });
  update();
  return set(section, { "aria-label": title });
}

/**
 * A panel for a list that its source gives page by page. The way to the present page stands in the address.
 * @template Cursor a number or bytes
 * @param {string} title @param {Cursor} first
 * @param {(ask: Reading, cursor: Cursor) => Promise<{ content: Content, next?: Cursor }>} load @param {Options} [options]
 */
export function pagedPanel(title, first, load, options) {
  const key = title.toLowerCase().replace(/\W+/g, "-");
  const isNumber = typeof first === "number";
  const steps = chosen(key).split("_").filter((step) => (isNumber ? /^\d{1,15}$/ : /^([0-9a-f]{2})+$/i).test(step));
  let trail = [first, .../** @type {Cursor[]} */ (steps.map((step) => (isNumber ? Number(step) : fromHex(step))))];
  const turn = (/** @type {Cursor[]} */ to) => () => {
    trail = to;
    choose(key, to.slice(1).map((step) => (step instanceof Uint8Array ? hex(step) : step)).join("_"));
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

/** The panel's question has changed, so its answer goes at once. @param {Element} section */
export function reload(section) {
  panels.get(section)?.restart(0);
}

/** The same for a field in which the reader may go on typing. @param {Element} section */
export function reloadSoon(section) {
  panels.get(section)?.restart(TYPING_MS);
}

/** The reader wants another view of the same answer. @param {Element} section */
export function redraw(section) {
  panels.get(section)?.draw();
}

/** The reader's transaction is in this block. Every panel says that it is updating until its data includes that block. @param {number} height */
export function outdate(height) {
  heights.needed = Math.max(heights.needed, height);
  for (const section of document.querySelectorAll("section")) panels.get(section)?.update();
}

/** Reads again what is due. @param {number} height of the chain */
export function refresh(height) {
  heights.tip = height;
  for (const section of document.querySelectorAll("section")) panels.get(section)?.refresh();
}

/** @param {Reading} ask */
function origin({ sources, height }) {
  const hosts = [...sources].map(([host, asked]) => `${[...asked].sort().join(", ")} at ${host}`);
  return `From ${hosts.sort().join("; ")}${height < Infinity ? ` · state of block ${count(height)}` : ""}`;
}
