// Connecting a wallet; sending, delegating, claiming and undelegating with it.
import { head, isLocal } from "../read/blocks.js";
import { absent, reason } from "../read/http.js";
import { funding } from "../read/mixnet.js";
import { Reading } from "../read/reading.js";
import { copyable } from "../view/copy.js";
import { button, element, fill, form, h, input, set } from "../view/elements.js";
import { estimate } from "../view/estimate.js";
import { coins, parseNym } from "../view/format.js";
import { fundingWarning } from "../view/funding.js";
import { ADDRESS, blockLink, link, pageOf, short, txLink } from "../view/links.js";
import { reload } from "../view/panel.js";
import { facts } from "../view/parts.js";
import { Unsettled } from "./delivery.js";
import { keplr } from "./keplr.js";
import { playKey } from "./play-key.js";
import { payee, send, transfer } from "./sending.js";

const PLAY_MONEY = "100000000000";

/** It keeps the chain's id, so that a node cannot turn it to another chain later. @typedef {Signer & { chainId: string }} Wallet */
/** Runs a step of a dialog, and shows what it gives or why it failed. @typedef {(step: () => Promise<Content>) => Promise<void>} Run */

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
  offer(`Delegate to node ${node_id}`, { delegate: { node_id } }, [
    h("p", "The delegation takes effect when this epoch ends, and earns rewards from the next epoch."),
    saturation >= 1 && h("p.warn", "This node is saturated: more stake lowers the reward per token."),
    h("label.field", "Amount in NYM", amount),
    estimate(node_id, amount),
  ], () => [{ amount: String(parseNym(amount.value)), denom: "unym" }]);
}

/** @param {number} node_id */
export const claim = (node_id) =>
  offer(`Claim from node ${node_id}`, { withdraw_delegator_reward: { node_id } }, h("p", "Your rewards go to your balance. The delegation stays."));

/** @param {number} node_id */
export const undelegate = (node_id) =>
  offer(`Undelegate from node ${node_id}`, { undelegate: { node_id } }, h("p", "The stake and its rewards are returned when this epoch ends."));

export const claimAsOperator = () =>
  offer("Claim from your node", { withdraw_operator_reward: {} }, h("p", "Your rewards go to your balance. The pledge stays."));

/** @param {string} title @param {MixnetMessage} message @param {Content} explanation @param {() => Coin[]} funds */
function offer(title, message, explanation, funds = () => []) {
  withWallet(title, async (own, run) => form(() => run(() => outcome(own, send(own, message, funds()))),
    facts([...(await standing(own)), ["Mixnet contract", copyable(await payee(own.chainId))]]),
    "delegate" in message && fundingWarning(await funding(new Reading())), explanation, h("button.primary", "Sign and send")));
}

/** @param {Wallet} own @param {Run} run */
async function transferForm(own, run) {
  const [recipient, amount] = [input({ required: "" }), input({ inputmode: "decimal", required: "" })];
  const sign = async () => {
    const address = recipient.value.trim();
    if (!ADDRESS.test(address)) throw new Error("Enter the recipient's whole address, which begins with n1.");
    // A contract would keep the tokens, and credit them to nobody.
    if (pageOf(address) === "contract") throw new Error("This is a contract's address. To stake, open a node's page; to fund a contract, use nym-cli.");
    return outcome(own, transfer(own, address, [{ amount: String(parseNym(amount.value)), denom: "unym" }]));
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
