// `#/names`: names and services; `#/names/NAME`: one name.
import { absent } from "../read/http.js";
import { copyButton, copyable } from "../view/copy.js";
import { clip, h } from "../view/elements.js";
import { ago, coins, words } from "../view/format.js";
import { addressLink, blockLink, link, short } from "../view/links.js";
import { panel } from "../view/panel.js";
import { badge, facts } from "../view/parts.js";
import { cards } from "../view/table.js";

/** @param {string} name @returns {Page} */
export default function (name) {
  if (name) return { title: "Name", lead: h("code", clip(name, 100)), parts: [panel("Entry", (ask) => entry(ask, name), { every: 60 })] };
  /** @type {TableState[]} */
  const [first, second] = [{}, {}];
  return {
    title: "Names",
    lead: "A name resolves to a client's mixnet address until its registration expires.",
    parts: [panel("Registered names", (ask) => names(ask, first), { every: 30 }), panel("Services", (ask) => services(ask, second), { every: 30 })],
  };
}

/** @type {Column<{ expired: boolean, lease: { owner: string, expires_at: number } }>[]} */
const LEASE = [
  { head: "Owner", cell: ({ lease }) => addressLink(lease.owner) },
  { head: "Ends", cell: ({ lease, expired }) => (expired ? badge("Expired", "bad") : ago(lease.expires_at * 1000)), by: ({ lease }) => lease.expires_at },
];

/** @param {NameDetails} name */
const written = ({ address: { nym_address: parts } }) => `${parts.client_id}.${parts.client_enc}@${parts.gateway_id}`;

/** @param {Reading} ask @param {TableState} order */
async function names(ask, order) {
  return cards(await ask.list("names").leases(), "No names yet. Register one with: nym-cli name register", [
    { head: "Name", cell: ({ lease: { subject: { name } } }) => link("names", name, clip(name, 64)), by: ({ lease }) => lease.subject.name },
    { head: "Address", cell: ({ lease }) => [short(written(lease.subject)), copyButton(written(lease.subject))] },
    ...LEASE,
  ], order);
}

/** @param {Reading} ask @param {TableState} order */
async function services(ask, order) {
  return cards(await ask.list("services").leases(), "No services are announced.", [
    { head: "Kind", cell: ({ lease }) => words(lease.subject.service_type) },
    { head: "Address", cell: ({ lease }) => h("p", copyable(lease.subject.nym_address.address)) },
    ...LEASE,
  ], order);
}

/** @param {Reading} ask @param {string} name */
async function entry(ask, name) {
  const found = await ask.query("names").byName({ name }).catch(absent);
  if (!found) return h("p", "This name is not registered.");
  const { gateway_id: gateway } = found.name.address.nym_address;
  return facts([
    ["Address", copyable(written(found.name))],
    ["Gateway", link("search", gateway, short(gateway))],
    ["Owner", addressLink(found.owner, true)],
    ["Deposit", coins([found.deposit])],
    ["Registered in block", blockLink(found.block_height)],
  ]);
}
