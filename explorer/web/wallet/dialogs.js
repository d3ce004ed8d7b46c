// Connecting a wallet; sending, delegating, claiming, undelegating and redelegating with it.
import { head, isLocal } from "../read/blocks.js";
import { inNym } from "../read/csv.js";
import { absent, reason } from "../read/http.js";
import { funding, sum } from "../read/mixnet.js";
import { Reading } from "../read/reading.js";
import { copyable } from "../view/copy.js";
import { button, element, fill, form, h, input, set } from "../view/elements.js";
import { estimate, loadEstimate } from "../view/estimate.js";
import { coins, nym, parseNym } from "../view/format.js";
import { fundingWarning } from "../view/funding.js";
import { ADDRESS, blockLink, link, pageOf, short, txLink } from "../view/links.js";
import { reload } from "../view/panel.js";
import { facts } from "../view/parts.js";
import { Unsettled } from "./delivery.js";
import { keplr } from "./keplr.js";
import { playKey } from "./play-key.js";
import { payee, send, transfer } from "./sending.js";

const PLAY_MONEY = "100000000000";
const MOST_CLAIMS = 100;

/** It keeps the chain's id, so that a node cannot turn it to another chain later. @typedef {Signer & { chainId: string }} Wallet */
/** Runs a step of a dialog, and shows what it gives or why it failed. @typedef {(step: () => Promise<Content>) => Promise<void>} Run */
/** In base units. `free` is the delegated amount less what queued moves take. @typedef {{ node_id: number, earned: string, free: bigint }} Held */

/** @type {Wallet | undefined} */
let wallet;
addEventListener("keplr_keystorechange", () => use(undefined));

/** @param {string} address */
export const isOwn = (address) => wallet?.address === address;

export const openWallet = () => withWallet("Wallet", async (own, run) => [
  facts(await standing(own)),
  h("div.row", link("account", own.address, "Your delegations"), "·", link("nodes", "", "Choose a node")),
  h("div.row", button("Send NYM", () => run(() => transferForm(own, run))), button("Disconnect", () => use(undefined))),
]);

/** @param {number} node_id @param {number} saturation */
export function delegate(node_id, saturation) {
  const amount = input({ inputmode: "decimal", required: "" });
  withWallet(`Delegate to node ${node_id}`, async (own, run) => signingForm(own, run, () => ({ delegate: { node_id } }), [
    fundingWarning(await funding(new Reading())),
    h("p", "The delegation takes effect when this epoch ends, and earns rewards from the next epoch."),
    saturation >= 1 && h("p.warn", "This node is saturated: more stake lowers the reward per token."),
    h("label.field", "Amount in NYM", amount),
    estimate(node_id, amount),
  ], () => [coinIn(amount)]));
}

/** @param {number} node_id */
export const claim = (node_id) =>
  offer(`Claim from node ${node_id}`, () => ({ withdraw_delegator_reward: { node_id } }), h("p", "Your rewards go to your balance. The delegation stays."));

/** In one transaction, the largest rewards first. @param {Held[]} claimable */
export function claimAll(claimable) {
  const batch = claimable.toSorted((a, b) => Number(b.earned) - Number(a.earned)).slice(0, MOST_CLAIMS);
  offer("Claim all", () => batch.map(({ node_id }) => ({ withdraw_delegator_reward: { node_id } })), [
    facts([["Rewards", nym(sum(batch.map(({ earned }) => earned)))], ["Nodes", batch.length]]),
    h("p", "The rewards go to your balance, and the delegations stay. Each node adds to the fee. Vesting delegations and unbonding nodes are left out."),
    batch.length < claimable.length && h("p.warn", `These are the largest ${batch.length} of ${claimable.length} rewards. Claim again for the rest.`),
  ]);
}

/** @param {Held} held @param {boolean} inPart whether a part can be undelegated */
export function undelegate({ node_id, free }, inPart) {
  const amount = input({ inputmode: "decimal" });
  offer(`Undelegate from node ${node_id}`, () => (amount.value ? { undelegate_part: { node_id, amount: coinIn(amount) } } : { undelegate: { node_id } }), [
    h("p", "The stake and its rewards are returned when this epoch ends. If you undelegate everything, queued redelegations from this node pay their amounts back to you instead."),
    inPart && partField(amount, free),
  ]);
}

/** The target is shown, with its costs, before anything can be signed. @param {Held} held */
export function redelegate({ node_id, earned, free }) {
  const [target, amount] = [input({ inputmode: "numeric", required: "" }), input({ inputmode: "decimal" })];
  /** @param {Wallet} own @param {Run} run */
  async function review(own, run) {
    const to_node_id = Number(target.value);
    if (!/^\d{1,9}$/.test(target.value.trim()) || to_node_id === node_id) throw new Error("Enter the ID of another node, such as 12.");
    const part = amount.value ? coinIn(amount) : undefined;
    const moved = part ? BigInt(part.amount) : free + BigInt(earned);
    return signingForm(own, run, () => ({ redelegate: { node_id, to_node_id, ...(part && { amount: part }) } }), [
      h("p", part ? nym(moved) : "The whole delegation with its rewards", ` moves from node ${node_id} to node ${to_node_id} when this epoch ends. `,
        part && "The rewards so far go to your balance. ", "Until then you can cancel the move."),
      await loadEstimate(to_node_id, input({ value: inNym(moved).decimal })),
    ]);
  }
  withWallet(`Redelegate from node ${node_id}`, async (own, run) =>
    form(() => run(() => review(own, run)), h("label.field", "ID of the new node", target), partField(amount, free), h("button.primary", "Review")));
}

/** @param {number} event_id */
export const cancelMove = (event_id) =>
  offer(`Cancel move ${event_id}`, () => ({ cancel_move: { event_id } }), h("p", "The stake stays with its present node."));

export const claimAsOperator = () =>
  offer("Claim from your node", () => ({ withdraw_operator_reward: {} }), h("p", "Your rewards go to your balance. The pledge stays."));

/** @param {HTMLInputElement} field @returns {Coin} */
const coinIn = (field) => ({ amount: String(parseNym(field.value)), denom: "unym" });

/** @param {HTMLInputElement} amount @param {bigint} free */
const partField = (amount, free) => [
  h("label.field", "Amount in NYM, or empty for everything", amount),
  h("p.quiet", "At most ", nym(free), ". The amount must reach the network's minimum delegation, and so must what remains, if anything does."),
];

/** @param {string} title @param {() => MixnetMessage | MixnetMessage[]} messages @param {Content} explanation */
const offer = (title, messages, explanation) => withWallet(title, (own, run) => signingForm(own, run, messages, explanation));

/** @param {Wallet} own @param {Run} run @param {() => MixnetMessage | MixnetMessage[]} messages @param {Content} explanation @param {() => Coin[]} funds */
async function signingForm(own, run, messages, explanation, funds = () => []) {
  return form(() => run(() => outcome(own, send(own, messages(), funds()))),
    facts([...(await standing(own)), ["Mixnet contract", copyable(await payee(own.chainId))]]), explanation, h("button.primary", "Sign and send"));
}

/** @param {Wallet} own @param {Run} run */
async function transferForm(own, run) {
  const [recipient, amount] = [input({ required: "" }), input({ inputmode: "decimal", required: "" })];
  const sign = async () => {
    const address = recipient.value.trim();
    if (!ADDRESS.test(address)) throw new Error("Enter the recipient's whole address, which begins with n1.");
    // A contract would keep the tokens, and credit them to nobody.
    if (pageOf(address) === "contract") throw new Error("This is a contract's address. To stake, open a node's page; to fund a contract, use nym-cli.");
    return outcome(own, transfer(own, address, [coinIn(amount)]));
  };
  return form(() => run(sign), facts(await standing(own)), h("label.field", "Recipient", recipient), h("label.field", "Amount in NYM", amount),
    h("p", "A transfer cannot be undone. It has no memo, which exchanges often need."), h("button.primary", "Sign and send"));
}

/** @param {Wallet} own @param {Promise<Transaction>} sent */
async function outcome(own, sent) {
  try {
    const tx = await sent;
    document.querySelectorAll("section").forEach(reload);
    return [
      h("p.good", h("strong", "Done.")),
      facts([["Transaction", txLink(tx.hash)], ["Block", blockLink(tx.height)], ["Fee", coins(tx.fee)]]),
      link("account", own.address, "Your delegations"),
    ];
  } catch (error) {
    // In place of the form, so that no second click sends it again.
    if (error instanceof Unsettled) return h("p.warn", error.message, " ", txLink(error.hash));
    throw error;
  }
}

/** @param {Wallet} own */
async function standing({ address, chainId }) {
  const balances = await new Reading().balances(address);
  return [["Chain", chainId], ["Account", copyable(address)], ["Balance", [coins(balances), isLocal(chainId) && h("p.quiet", "For test money only: send nothing of value here.")]]];
}

/** @param {string} title @param {(own: Wallet, run: Run) => Promise<Content>} content */
function withWallet(title, content) {
  const run = dialog(title);
  run(async () => {
    if (wallet) return content(wallet, run);
    const { chainId } = await head(new Reading());
    await payee(chainId);
    const connect = (/** @type {(chainId: string) => Promise<Signer>} */ signer) => () => run(async () => {
      const own = { ...(await signer(chainId)), chainId };
      use(own);
      return content(own, run);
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
  if (location.hash.startsWith("#/account/")) document.querySelectorAll("section").forEach(reload);
}

/** @param {string} title @returns {Run} */
function dialog(title) {
  const [body, status] = [set(h("div.stack"), { tabindex: "-1" }), set(h("div"), { role: "status" })];
  const frame = /** @type {HTMLDialogElement} */ (set(h("dialog"), { "aria-label": title }));
  fill(frame, h("div.stack", h("h2", title), body, status, button("Close", () => frame.close())));
  frame.addEventListener("close", () => frame.remove());
  document.body.append(frame);
  frame.showModal();
  return async (step) => {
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
    (body.querySelector("input") ?? body).focus();
  };
}
