// Addresses, keys and hashes with a button that copies them.
import { button, h, set } from "./elements.js";

const SHOWN_MS = 2000;

/** @param {string} text @returns {Content} */
export const copyable = (text) => [h("code", text), copyButton(text)];

/** @param {string} text */
export function copyButton(text) {
  const name = (/** @type {string} */ words) => set(made, { "aria-label": words, title: words });
  const made = button(null, async () => {
    name((await copy(text)) ? "Copied" : "The browser does not allow copying");
    setTimeout(name, SHOWN_MS, "Copy");
  }, "button.icon.copy");
  return name("Copy");
}

/** Pages that come over plain HTTP, as a node's do, have no `navigator.clipboard`. @param {string} text */
async function copy(text) {
  if (navigator.clipboard) return navigator.clipboard.writeText(text).then(() => true, () => false);
  const write = (/** @type {ClipboardEvent} */ event) => {
    event.clipboardData?.setData("text/plain", text);
    event.preventDefault();
  };
  document.addEventListener("copy", write);
  const done = document.execCommand("copy");
  document.removeEventListener("copy", write);
  return done;
}
