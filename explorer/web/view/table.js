// Tables that sort by values, not by how they are written.
import { button, h, set } from "./elements.js";
import { count } from "./format.js";
import { replace } from "./replace.js";

const ROWS_AT_ONCE = 100;

/** @template Row @param {Row[]} rows @param {string} empty what to say without rows @param {Column<Row>[]} columns @param {TableState} state */
export function table(rows, empty, columns, state = {}) {
  if (!rows.length) return h("p.quiet", empty);
  const whole = draw();
  return whole;

  /** @param {TableState} changes */
  function change(changes) {
    Object.assign(state, changes);
    state.changed?.();
    replace(whole, draw());
  }

  /** @returns {HTMLElement} */
  function draw() {
    const { shown = ROWS_AT_ONCE } = state;
    const lines = sorted(rows, columns, state).slice(0, shown).map((row) => h("tr", columns.map((column) => cell(column, row))));
    const frame = h("div.scrolls", h("table", h("thead", h("tr", columns.map(heading))), h("tbody", lines)));
    const more = () => button(`Show more (${count(rows.length - shown)} left)`, () => change({ shown: shown + ROWS_AT_ONCE }));
    return h("div.stack", set(frame, { tabindex: "0", role: "group", "aria-label": "Table" }), rows.length > shown && more());
  }

  /** @param {Column<Row>} column */
  function heading(column) {
    const { head, by } = column;
    const chosen = state.head === head;
    const made = h(`th${classes(column)}`, by ? button(head, () => change({ head, descending: !chosen || !state.descending })) : head);
    if (chosen) made.ariaSort = state.descending ? "descending" : "ascending";
    return set(made, { scope: "col", "data-head": head });
  }
}

/** A table whose rows become labelled blocks on a phone, so that no column is out of sight. @type {typeof table} */
export const cards = (...all) => h("div.cards", table(...all));

/** In the order that the reader has chosen. @template Row @param {Row[]} rows @param {Column<Row>[]} columns @param {TableState} state */
export function sorted(rows, columns, { head, descending }) {
  const by = columns.find((column) => column.head === head)?.by;
  if (!by) return rows;
  const keyed = rows.map((row) => ({ row, key: by(row) }));
  return keyed.sort((a, b) => (Number(a.key > b.key) - Number(a.key < b.key)) * (descending ? -1 : 1)).map(({ row }) => row);
}

/** @template Row @param {Column<Row>} column @param {Row} row */
function cell(column, row) {
  const content = column.cell(row);
  return set(h(`td${classes(column)}${column.lead ? ".lead" : ""}${content == null ? ".none" : ""}`, content ?? "–"), { "data-head": column.head });
}

/** @param {{ figure?: boolean, wide?: boolean, spare?: boolean }} column */
const classes = ({ figure, wide, spare }) => `${figure ? ".figure" : ""}${wide ? ".wide" : ""}${spare ? ".spare" : ""}`;
