// Bar charts as inline SVG. What is unknown is drawn as a gap, never as zero.
import { clip, h, set, svg } from "./elements.js";

/** A chart's description names the last so many bars. */
const SPOKEN_BARS = 60;

/** A bar's parts are stacked; a bar without parts is a gap. @typedef {{ at: string, partial?: boolean, parts?: { value: number, tone: Tone, name?: string }[] }} Bar */
/** @typedef {{ top?: number, mark?: { name: string, value: number } }} Options `mark`: a level to compare the bars with */

/** The last values of one measure, if there are two. @param {string} caption @param {{ at: string, value: number, tone: Tone }[]} values @param {number} top @param {(value: number) => string} written */
export const chart = (caption, values, top, written) =>
  values.length > 1 && barChart(caption, values.slice(-SPOKEN_BARS).map(({ at, ...part }) => ({ at, parts: [part] })), written, { top });

/** Bars from 0, with both axes labelled. @param {string} caption @param {Bar[]} bars @param {(value: number) => string} written @param {Options} options */
export function barChart(caption, bars, written, { mark, top = roundUp(Math.max(mark?.value ?? 0, ...bars.map(heightOf))) } = {}) {
  if (!bars.length) return undefined;
  const scaled = (/** @type {number} */ value) => Math.min(100, Math.max(0, (value / top) * 100 || 0));
  const labels = bars.map(({ at, partial, parts }) => {
    const values = parts?.filter(({ name, value }) => !name || value).map(({ name, value }) => (name ? `${name} ` : "") + written(value));
    return `${at}${partial ? " (part of the day)" : ""}: ${values ? values.join(", ") || written(0) : "gap, no data"}`;
  });
  const drawn = bars.map(({ partial, parts }, x) => {
    let y = 100;
    const stack = parts?.filter(({ value }) => value).map(({ value, tone }) => {
      const height = scaled(value);
      return svg("rect", { class: tone, x: x + 0.06, y: (y -= height), width: 0.88, height });
    });
    // The whole column can be pointed at, also that of a zero, which has no bar.
    return svg("g", { class: !parts ? "gap" : partial ? "partial" : "" }, svg("title", {}, labels[x]), svg("rect", { class: "column", x, width: 1, height: 100 }), stack);
  });
  const level = mark && svg("path", { d: `M0 ${100 - scaled(mark.value)}H${bars.length}` });
  const axes = h("div.axes",
    h("div.y-axis", [top, top / 2, 0].map((value) => h("span", (!value || mark?.value || bars.some(heightOf)) && written(value)))),
    svg("svg", { class: "chart", viewBox: `0 0 ${bars.length} 100`, preserveAspectRatio: "none" }, drawn, level),
    h("div.x-axis", [...new Set([bars[0], bars[bars.length - 1]])].map(({ at }) => h("span", clip(at, 20)))));
  const keys = new Map(bars.flatMap(({ parts = [] }) => parts).filter(({ name, value }) => name && value).map(({ name, tone }) => [name, tone]));
  return h("figure",
    h("figcaption.row", h("strong", caption), [...keys].map(([name, tone]) => h(`span.key.${tone}`, name)),
      mark && h("span.key.level", `${mark.name}: ${written(mark.value)}`), bars.some(({ parts }) => !parts) && h("span.key.gap", "Gap, no data")),
    set(axes, { role: "img", "aria-label": labels.slice(-SPOKEN_BARS).join("; ") }));
}

/** @param {Bar} bar */
const heightOf = ({ parts = [] }) => parts.reduce((sum, { value }) => sum + value, 0);

/** To two digits and an even number, so that the middle of the axis is round too. @param {number} value */
function roundUp(value) {
  const step = 2 * 10 ** Math.max(0, Math.floor(Math.log10(value)) - 1);
  return Math.ceil(value / step) * step || 2;
}
