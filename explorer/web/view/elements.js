// The one way in which anything gets onto the page. Whatever is not an element already becomes text.
const LONGEST_TEXT = 20_000;
/** What is invisible, or turns the text around it. A joiner may follow a character beyond ASCII, as in Persian and emoji. */
const DECEPTIVE = /(?![\n\t]|(?<=[^\p{ASCII}\p{Cf}])\p{Join_Control})[\p{Cc}\p{Cf}]/gu;

/** An element, as in `h("p.quiet", "words")`. @param {string} selector never data @param {Content[]} content */
export function h(selector, ...content) {
  const [tag, ...classes] = selector.split(".");
  const made = document.createElement(tag);
  if (classes.length) made.classList.add(...classes);
  return fill(made, content);
}

/** An element of a drawing. @param {string} tag never data @param {Record<string, string | number>} attributes @param {Content[]} content */
export const svg = (tag, attributes, ...content) => fill(set(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes), content);

/** @template {Element} E @param {E} parent @param {Content[]} content */
export function fill(parent, ...content) {
  parent.replaceChildren();
  const add = (/** @type {Content} */ part) => {
    if (Array.isArray(part)) part.forEach(add);
    else if (part instanceof Node) parent.append(part);
    else if (part != null && part !== false) parent.append(clip(part, LONGEST_TEXT).replace(DECEPTIVE, "\ufffd"));
  };
  add(content);
  return parent;
}

/**
 * Apart from `h`, so that no object in an answer can be taken for attributes.
 * @template {Element} E @param {E} target @param {Record<string, string | number>} attributes
 */
export function set(target, attributes) {
  for (const [name, value] of Object.entries(attributes)) target.setAttribute(name, String(value));
  return target;
}

/** @param {unknown} value @param {number} length */
export function clip(value, length) {
  const text = String(value);
  return text.length > length ? `${text.slice(0, length)}…` : text;
}

/** One that `index.html` has. @param {string} selector */
export const element = (selector) => /** @type {HTMLElement} */ (document.querySelector(selector));

/** @param {Content} label @param {() => unknown} action */
export function button(label, action, selector = "button") {
  const made = set(h(selector, label), { type: "button" });
  made.addEventListener("click", action);
  return made;
}

/** @param {Record<string, string>} attributes */
export const input = (attributes, tag = "input") =>
  /** @type {HTMLInputElement} */ (set(h(tag), { autocomplete: "off", autocapitalize: "none", spellcheck: "false", ...attributes }));

/** @param {() => unknown} action @param {Content[]} content */
export function form(action, ...content) {
  const made = h("form.stack", content);
  made.addEventListener("submit", (event) => {
    event.preventDefault();
    action();
  });
  return made;
}
