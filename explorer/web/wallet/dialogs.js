// Connecting a wallet; sending, delegating, claiming, undelegating and redelegating with it. Each goes from a form through a review to the outbox.
import { head, isLocal } from "../read/blocks.js";
import { inNym } from "../read/csv.js";
import { absent, reason } from "../read/http.js";
import { funding } from "../read/mixnet.js";
import { Reading } from "../read/reading.js";
import { nymText } from "../read/refusals.js";
import { copyable } from "../view/copy.js";
import { button, element, fill, form, h, input, set } from "../view/elements.js";
import { estimate, loadEstimate } from "../view/estimate.js";
import { coins, nym, parseNym } from "../view/format.js";
import { fundingWarning } from "../view/funding.js";
import { link, short, txLink } from "../view/links.js";
import { reload } from "../view/panel.js";
import { facts } from "../view/parts.js";
import { recipient } from "./doubts.js";
import { keplr } from "./keplr.js";
import { describe, noticeOf } from "./notices.js";
import { newId } from "./outbox.js";
import { playKey } from "./play-key.js";
import { confirm, payee, review } from "./sending.js";

const PLAY_MONEY = "100000000000";
const MOST_CLAIMS = 100;

/** @typedef {import("./sending.js").Wallet} Wallet */
/** @typedef {import("./sending.js").Order} Order */
/** @typedef {ReturnType<typeof dialog>} Dialog */
/** An order, and what its review says besides. @typedef {{ order: Order, notes?: Content }} Request */
/** In base units. `free` is the delegated amount less what queued moves take. @typedef {{ node_id: number, earned: string, free: bigint }} Held */

/** @type {Wallet | undefined} */
let wallet;
addEventListener("keplr_keystorechange", () => use(undefined));

/** @param {string} address */
export const isOwn = (address) => wallet?.address === address;

export const openWallet = () => withWallet("Wallet", async (own, box) => [
  facts(await standing(own)),
  h("div.row", link("account", own.address, "Your delegations"), "·", link("nodes", "", "Choose a node")),
  h("div.row", button("Send NYM", () => box.run(() => transferForm(own, box))), button("Disconnect", () => use(undefined))),
]);

/** @param {number} node_id @param {number} saturation */
export function delegate(node_id, saturation) {
  const amount = input({ inputmode: "decimal", required: "" });
  const timing = "The delegation takes effect when this epoch ends, and earns rewards from the next epoch.";
  withWallet(`Delegate to node ${node_id}`, async (own, box) => orderForm(own, box, [
    fundingWarning(await funding(new Reading())),
    saturation >= 1 && h("p.warn", "This node is saturated: more stake lowers the reward per token."),
    h("label.field", "Amount in NYM", amount),
    estimate(node_id, amount),
  ], async () => ({ order: { calls: [{ delegate: { node_id } }], amount: parseNym(amount.value) }, notes: h("p", timing) })));
}

/** @param {number} node_id */
export const claim = (node_id) =>
  offer(`Claim from node ${node_id}`, [{ withdraw_delegator_reward: { node_id } }], h("p", "Your rewards go to your balance. The delegation stays."));

/** In one transaction, the largest rewards first. @param {Held[]} claimable */
export function claimAll(claimable) {
  const batch = claimable.toSorted((a, b) => Number(b.earned) - Number(a.earned)).slice(0, MOST_CLAIMS);
  offer("Claim all", batch.map(({ node_id }) => ({ withdraw_delegator_reward: { node_id } })), [
    h("p", "The rewards go to your balance, and the delegations stay. Each node adds to the fee. Vesting delegations and unbonding nodes are left out."),
    batch.length < claimable.length && h("p.warn", `These are the largest ${batch.length} of ${claimable.length} rewards. Claim again for the rest.`),
  ]);
}

/** @param {Held} held @param {boolean} inPart whether a part can be undelegated */
export function undelegate({ node_id, free }, inPart) {
  const title = `Undelegate from node ${node_id}`;
  const amount = input({ inputmode: "decimal" });
  const notes = h("p", "The stake and its rewards are returned when this epoch ends. If you undelegate everything, queued redelegations from this node pay their amounts back to you instead.");
  if (!inPart) return offer(title, [{ undelegate: { node_id } }], notes);
  withWallet(title, (own, box) => orderForm(own, box, partField(amount, free), async () => {
    const part = partIn(amount, free);
    return { order: { calls: [part ? { undelegate_part: { node_id, amount: part } } : { undelegate: { node_id } }] }, notes };
  }));
}

/** The review shows the target with its costs. @param {Held} held */
export function redelegate({ node_id, earned, free }) {
  const target = input({ inputmode: "numeric", required: "" });
  const amount = input({ inputmode: "decimal" });
  withWallet(`Redelegate from node ${node_id}`, (own, box) => orderForm(own, box, [h("label.field", "ID of the new node", target), partField(amount, free)], async () => {
    const to_node_id = Number(target.value);
    if (!/^\d{1,9}$/.test(target.value.trim()) || to_node_id === node_id) throw new Error("Enter the ID of another node, such as 12.");
    const part = partIn(amount, free);
    const moved = part ? BigInt(part.amount) : free + BigInt(earned);
    const notes = [
      h("p", part ? nym(moved) : "The whole delegation with its rewards", " moves when this epoch ends. ", part && "The rewards so far go to your balance. ", "Until then you can cancel the move."),
      await loadEstimate(to_node_id, input({ value: inNym(moved).decimal })),
    ];
    return { order: { calls: [{ redelegate: { node_id, to_node_id, ...(part && { amount: part }) } }] }, notes };
  }));
}

/** @param {number} event_id */
export const cancelMove = (event_id) =>
  offer(`Cancel move ${event_id}`, [{ cancel_move: { event_id } }], h("p", "The stake stays with its present node."));

/** @param {number} node_id */
export const cancelDelegation = (node_id) =>
  offer("Cancel a queued delegation", [{ cancel_request: { request: { delegation: { node_id } } } }], h("p", "The queued amount returns to your balance at once."));

/** @param {number} node_id */
export const cancelUndelegation = (node_id) =>
  offer("Cancel a queued undelegation", [{ cancel_request: { request: { undelegation: { node_id } } } }], h("p", "The stake stays with its node."));

export const claimAsOperator = () =>
  offer("Claim from your node", [{ withdraw_operator_reward: {} }], h("p", "Your rewards go to your balance. The pledge stays."));

/** @param {HTMLInputElement} amount @param {bigint} free */
const partField = (amount, free) => [
  h("label.field", "Amount in NYM, or empty for everything", amount),
  h("p.quiet", "At most ", nym(free), ". The amount must reach the network's minimum delegation, and so must what remains, if anything does."),
];

/** Nothing means everything. @param {HTMLInputElement} field @param {bigint} free @returns {Coin | undefined} */
function partIn(field, free) {
  if (!field.value) return undefined;
  const amount = parseNym(field.value);
  if (amount > free) throw new Error(`At most ${nymText(free)} of this delegation can be moved.`);
  return { amount: String(amount), denom: "unym" };
}

/** @param {Wallet} own @param {Dialog} box */
function transferForm(own, box) {
  const to = input({ required: "" });
  const amount = input({ inputmode: "decimal", required: "" });
  const notes = h("p", "A transfer cannot be undone. It has no memo, which exchanges often need.");
  return orderForm(own, box, [h("label.field", "Recipient", to), h("label.field", "Amount in NYM", amount)],
    async () => ({ order: { to: recipient(to.value), amount: parseNym(amount.value) }, notes }));
}

/** A dialog without fields begins with its review. @param {string} title @param {MixnetMessage[]} calls @param {Content} notes */
const offer = (title, calls, notes) => withWallet(title, async (own, box) => reviewForm(own, box, await review(own, { calls }), notes));

/** @param {Wallet} own @param {Dialog} box @param {Content} fields @param {() => Promise<Request>} read */
async function orderForm(own, box, fields, read) {
  /** @type {HTMLElement} */
  const made = form(() => box.run(async () => {
    const { order, notes } = await read();
    return reviewForm(own, box, await review(own, order), notes, button("Back", () => box.run(async () => made)));
  }), facts(await standing(own)), fields, h("button.primary", "Review"));
  return made;
}

/** Its words come from the bytes that were tried out. @param {Wallet} own @param {Dialog} box @param {import("./sending.js").Review} shown @param {Content} notes @param {Content} [back] */
async function reviewForm(own, box, shown, notes, back) {
  const { order, bytes, contract, held, fee, received, doubts } = shown;
  /** @returns {Promise<Content>} */
  async function sign() {
    const changed = await confirm(box.id, own, shown, box.isOpen);
    if (changed) return [h("p.warn", "Nothing was sent, because the fee has risen or there is a new warning."), await reviewForm(own, box, changed, notes, back)];
    return [noticeOf(box.id, box.close), link("account", own.address, "Your delegations")];
  }
  const made = form(() => box.run(sign),
    h("p", h("strong", describe(bytes))),
    facts([
      ["You receive", received > 0n && nym(received)], ["Fee", nym(fee)],
      ...(await standing(own, [{ denom: "unym", amount: String(held) }])), ["Mixnet contract", order.calls && copyable(contract)],
    ]),
    notes,
    doubts.map(({ text, hash }) => h("p.warn", text, " ", hash && txLink(hash))),
    doubts.length > 0 && h("label", input({ type: "checkbox", required: "" }), " Send it anyway"),
    h("div.row", h("button.primary", "Sign and send"), back));
  return set(made, { "data-review": "" });
}

/** @param {Wallet} own @param {Coin[]} [balances] */
async function standing({ address, chainId }, balances) {
  balances ??= await new Reading().balances(address);
  return [["Chain", chainId], ["Account", copyable(address)], ["Balance", [coins(balances), isLocal(chainId) && h("p.quiet", "For test money only: send nothing of value here.")]]];
}

/** @param {string} title @param {(own: Wallet, box: Dialog) => Promise<Content>} content */
function withWallet(title, content) {
  const box = dialog(title);
  box.run(async () => {
    if (wallet) return content(wallet, box);
    const { chainId } = await head(new Reading());
    await payee(chainId);
    const connect = (/** @type {(chainId: string) => Promise<Signer>} */ signer) => () => box.run(async () => {
      const own = { ...(await signer(chainId)), chainId };
      use(own);
      return content(own, box);
    });
    return [
      button("Connect Keplr", connect(keplr), "button.primary"),
      isLocal(chainId) && [button("Use a test key", connect(fundedPlayKey)), h("p.quiet", "A test key is funded with test tokens, and is discarded when you close or reload this page.")],
      h("p.quiet", "This page never asks for a mnemonic."),
    ];
  });
}

/** Only nyxlet makes money on request, and only for its own machine. Elsewhere the key starts with none. */
async function fundedPlayKey() {
  const key = playKey();
  await new Reading().rpc("nyxlet_setBalance", { address: key.address, amount: PLAY_MONEY, denom: "unym" }, "control").catch(absent);
  return key;
}

/** @param {Wallet | undefined} own */
function use(own) {
  wallet = own;
  if (!own) document.querySelector("dialog")?.close();
  fill(element("#wallet"), own ? short(own.address) : "Wallet");
  if (location.hash.startsWith("#/account/")) document.querySelectorAll("main section").forEach(reload);
}

/** It sends at most one transaction, the outbox's entry `id`. `run` shows what a step gives, or why it failed. @param {string} title */
function dialog(title) {
  const [body, status] = [set(h("div.stack"), { tabindex: "-1" }), set(h("div"), { role: "status" })];
  const frame = /** @type {HTMLDialogElement} */ (set(h("dialog"), { "aria-label": title }));
  const close = () => frame.close();
  fill(frame, h("div.stack", h("h2", title), body, status, button("Close", close)));
  frame.addEventListener("close", () => frame.remove());
  document.body.append(frame);
  frame.showModal();
  /** @param {() => Promise<Content>} step */
  async function run(step) {
    if (body.inert) return;
    body.inert = true;
    fill(status, "Waiting for the wallet and the chain…");
    try {
      fill(body, await step());
      fill(status);
    } catch (error) {
      fill(status, h("p.problem", reason(error)));
    }
    body.inert = false;
    // In a review, a second Enter must not sign.
    (body.querySelector("[data-review]") ? body : body.querySelector("input") ?? body).focus();
  }
  return { id: newId(), run, close, isOpen: () => frame.open };
}
