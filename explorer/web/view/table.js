// Tables that sort by values, not by how they are written.
import { button, h, set } from "./elements.js";
import { count } from "./format.js";
import { replace } from "./panel.js";

const ROWS_AT_ONCE = 100;

/** @template Row @param {Row[]} rows @param {string} empty what to say without rows @param {Column<Row>[]} columns @param {TableState} state */
export function table(rows, empty, columns, state = {}) {
  if (!rows.length) return h("p.quiet", empty);
  const whole = draw();
  return whole;

  /** @param {TableState} changes */
  function change(changes) {
    Object.assign(state, changes);
    replace(whole, draw());
  }

  /** @returns {HTMLElement} */
  function draw() {
    const { head, descending, shown = ROWS_AT_ONCE } = state;
    const by = columns.find((column) => column.head === head)?.by;
    const sorted = by ? rows.toSorted((a, b) => (Number(by(a) > by(b)) - Number(by(a) < by(b))) * (descending ? -1 : 1)) : rows;
    const lines = sorted.slice(0, shown).map((row) => h("tr", columns.map(({ cell, figure }) => h(figure ? "td.figure" : "td", cell(row) ?? "–"))));
    const frame = h("div.scrolls", h("table", h("thead", h("tr", columns.map(heading))), h("tbody", lines)));
    const more = () => button(`Show more of ${count(rows.length)}`, () => change({ shown: shown + ROWS_AT_ONCE }));
    return h("div.stack", set(frame, { tabindex: "0", role: "group", "aria-label": "Table" }), rows.length > shown && more());
  }

  /** @param {Column<Row>} column */
  function heading({ head, by, figure }) {
    const chosen = state.head === head;
    const cell = h(figure ? "th.figure" : "th", by ? button(head, () => change({ head, descending: !chosen || !state.descending })) : head);
    if (chosen) cell.ariaSort = state.descending ? "descending" : "ascending";
    return set(cell, { scope: "col" });
  }
}
