// Links, and what they may carry. All of them lead to pages of the explorer, to a file that it has made, or to a nym-api's feed.
import { nameOf } from "../read/reading.js";
import { copyButton } from "./copy.js";
import { h, set } from "./elements.js";
import { count } from "./format.js";

export const ADDRESS = /^[a-z]{1,20}1(?:[02-9ac-hj-np-z]{38}|[02-9ac-hj-np-z]{58})$/;
export const HASH = /^[0-9a-f]{64}$/i;
export const NUMBER = /^\d{1,15}$/;

/** A page's argument goes into queries: it has to be what it claims. @param {string} text @param {RegExp} form @param {string} what */
export function expect(text, form, what) {
  if (!form.test(text)) throw new Error(`This link has no ${what} in it. Try the search above.`);
  return text;
}

/** @param {string} page @param {string | number} argument */
export const path = (page, argument) => `#/${page}${argument === "" ? "" : "/"}${encodeURIComponent(argument)}`;

/** @param {string} page @param {string | number} argument @param {Content} label */
export const link = (page, argument, label) => set(h("a", label), { href: path(page, argument) });

/** @param {string} text */
export const short = (text) => set(h("code", text.length > 16 ? `${text.slice(0, 7)}…${text.slice(-5)}` : text), { title: text.slice(0, 200) });

/** @param {number | string} height */
export const blockLink = (height) => link("block", height, count(height));
/** @param {string} hash */
export const txLink = (hash) => link("tx", hash, short(hash));
/** @param {number | string} id */
export const nodeLink = (id) => link("node", id, `Node ${id}`);

/** @param {URL} server a nym-api @param {Content} label */
export const feedLink = (server, label) => set(h("a", label), { href: new URL("v1/governance/feed.atom", server).href });

/** Contracts have the longer addresses. @param {string} address */
export const pageOf = (address) => (address.length - address.lastIndexOf("1") > 50 ? "contract" : "account");

/** @param {string} address @returns {Content} */
export function addressLink(address, whole = false) {
  if (!ADDRESS.test(address)) return address ? short(address) : "none";
  const name = nameOf(address);
  if (whole) return [link(pageOf(address), address, [h("code", address), name && ` (${name})`]), copyButton(address)];
  return link(pageOf(address), address, name ?? short(address));
}

/** Has the browser save a file. @param {string} name @param {string} type @param {string} content */
export function download(name, type, content) {
  const url = URL.createObjectURL(new Blob([content], { type }));
  set(h("a"), { href: url, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}
