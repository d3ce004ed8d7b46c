// What the reader has chosen on a page stands in its address, as in `#/nodes?amount=50&sort=-Stake`. So Back, a reload and a link keep it.
const MAX_ROWS = 10_000;

const parameters = () => new URLSearchParams(location.hash.split("?").slice(1).join("?"));

/** @param {string} key */
export const chosen = (key, usual = "") => parameters().get(key) ?? usual;

/** The usual value is left out. The browser's history gets no new entry. @param {string} key @param {string} value */
export function choose(key, value, usual = "") {
  const all = parameters();
  if (value === usual) all.delete(key);
  else all.set(key, value);
  try {
    history.replaceState(null, "", `${location.hash.split("?")[0] || "#/"}${all.size ? `?${all}` : ""}`);
  } catch {
    // Safari refuses more than 100 changes in a few seconds.
  }
}

/** Fills a field from the address, and writes each change there. @param {string} key @param {HTMLInputElement} field with its usual value */
export function inAddress(key, field) {
  const value = () => (field.type === "checkbox" ? (field.checked ? "yes" : "") : field.value);
  const usual = value();
  if (field.type === "checkbox") field.checked = chosen(key) === "yes";
  else field.value = chosen(key, usual);
  field.addEventListener("input", () => choose(key, value(), usual));
  return field;
}

/** The order and length of a page's main table. @param {TableState} usual @returns {TableState} */
export function orderInAddress(usual = {}) {
  const written = (/** @type {TableState} */ { head = "", descending }) => `${descending ? "-" : ""}${head}`;
  const sort = chosen("sort", written(usual));
  /** @type {TableState} */
  const state = {
    head: sort.replace(/^-/, ""),
    descending: sort.startsWith("-"),
    shown: /^[1-9]\d*$/.test(chosen("rows")) ? Math.min(MAX_ROWS, Number(chosen("rows"))) : usual.shown,
    changed() {
      choose("sort", written(state), written(usual));
      choose("rows", String(state.shown ?? ""), String(usual.shown ?? ""));
    },
  };
  return state;
}
