// New content in the place of old, without undoing what the reader has done there.
import { set } from "./elements.js";

const FOCUSABLE = "a, button, input, summary, [tabindex]";

/** Takes over the children of `fresh`. Open folds, scrolled tables, the selection and the focus stay. @param {HTMLElement} old @param {HTMLElement} fresh */
export function replace(old, fresh) {
  const restorers = [keepFolds, keepScrolling, keepSelection, keepFocus].map((keep) => keep(old));
  old.replaceChildren(...fresh.childNodes);
  for (const restore of restorers) restore();
}

/** The result puts the focus on the control of the same name, or else on `place`. @param {HTMLElement} place */
export function keepFocus(place) {
  const focused = document.activeElement;
  if (!focused || focused === place || !place.contains(focused)) return () => {};
  const find = finder(place, FOCUSABLE, focused);
  return () => (find() ?? set(place, { tabindex: "-1" })).focus({ preventScroll: true });
}

/** An outer fold opens first, and so makes the inner ones. @param {HTMLElement} place */
function keepFolds(place) {
  const finders = [...place.querySelectorAll("details[open] > summary")].map((summary) => finder(place, "summary", summary));
  return () => finders.forEach((find) => {
    const fold = find()?.parentElement;
    if (fold) set(fold, { open: "" }).dispatchEvent(new Event("toggle"));
  });
}

/** @param {HTMLElement} place */
function keepScrolling(place) {
  const scrolled = [...place.querySelectorAll(".scrolls")].map((table) => table.scrollLeft);
  return () => place.querySelectorAll(".scrolls").forEach((table, at) => scrolled[at] && (table.scrollLeft = scrolled[at]));
}

/** Only if the same text stands there again. @param {HTMLElement} place */
function keepSelection(place) {
  const selection = getSelection();
  if (selection?.type !== "Range" || !place.contains(selection.anchorNode) || !place.contains(selection.focusNode)) return () => {};
  /** @param {Node} node @returns {number[]} */
  const route = (node) => (node === place || !node.parentNode ? [] : [...route(node.parentNode), [.../** @type {Iterable<Node>} */ (node.parentNode.childNodes)].indexOf(node)]);
  const { startContainer, startOffset, endContainer, endOffset } = selection.getRangeAt(0);
  const routes = [startContainer, endContainer].map(route);
  const text = String(selection);
  return () => {
    const [start, end] = routes.map((steps) => steps.reduce((node, step) => node?.childNodes[step], /** @type {Node | undefined} */ (place)));
    const length = (/** @type {Node} */ node) => (node instanceof Text ? node.length : node.childNodes.length);
    if (start && end && startOffset <= length(start) && endOffset <= length(end)) selection.setBaseAndExtent(start, startOffset, end, endOffset);
    if (String(selection) !== text) selection.removeAllRanges();
  };
}

/** The result finds the element that succeeds `one`: the same in order among those of its name. @param {HTMLElement} place @param {string} selector @param {Element} one */
function finder(place, selector, one) {
  const name = (/** @type {Element} */ control) => control.getAttribute("data-key") ?? control.ariaLabel ?? control.getAttribute("href") ?? control.textContent;
  const twins = () => [...place.querySelectorAll(selector)].filter((control) => name(control) === name(one));
  const at = twins().indexOf(one);
  return () => /** @type {HTMLElement | undefined} */ (twins()[at]);
}
