// What the user has asked for and what the chain has done, kept without the explorer's code. Each check holds a page against them.
import { createHash } from "node:crypto";
import { createRequire } from "node:module";
import { setTimeout } from "node:timers/promises";

import { chain, endpoints, mixnet, written } from "../browser/world.mjs";

const load = createRequire(new URL("../../../schema/typescript/", import.meta.url));
const { decodeTxRaw } = load("@cosmjs/proto-signing");
const { MsgSend } = load("cosmjs-types/cosmos/bank/v1beta1/tx");
const { MsgExecuteContract } = load("cosmjs-types/cosmwasm/wasm/v1/tx");

const TIMEOUT_MS = 60_000;
const unitsIn = (text) => Math.round(Number(text.replaceAll(",", "")) * 1e6);

export class Books {
  /** The first case of each broken rule. */
  findings = new Map();
  /** How often each rule was checked. */
  checked = new Map();
  /** `{ amount, to }`: to an address, or to a node's number. Each has an amount of its own. */
  payments = [];
  /** `{ id, isPassed }` */
  proposals = [];
  step = "";
  /** By tab, the signatures and hashes that the user has let it send since it was loaded. */
  #permitted = new Map();
  #balances = new Map();

  constructor(address) {
    this.address = address;
  }

  /** `problem` is nothing if the rule holds. */
  judge(rule, problem) {
    this.checked.set(rule, (this.checked.get(rule) ?? 0) + 1);
    if (problem && !this.findings.has(rule)) this.findings.set(rule, `${this.step}: ${problem}`);
  }

  /** For a rule that must hold soon. One that is already broken is not waited for again. */
  async judgeSoon(rule, look) {
    const end = Date.now() + (this.findings.has(rule) ? 0 : TIMEOUT_MS);
    let problem = await look();
    for (; problem && Date.now() < end; problem = await look()) await setTimeout(100);
    this.judge(rule, problem);
  }

  permit(page, mark) {
    this.#permitted.set(page, [...(this.#permitted.get(page) ?? []), mark]);
  }

  reloaded(page) {
    this.#permitted.delete(page);
  }

  sawBroadcast(page, tx) {
    const bytes = Buffer.from(tx, "base64");
    const marks = [Buffer.from(decodeTxRaw(bytes).signatures[0]).toString("base64"), createHash("sha256").update(bytes).digest("hex").toUpperCase()];
    const made = paymentIn(bytes);
    const payment = this.payments.find(({ amount }) => amount === made?.amount);
    if (payment) payment.wasBroadcast = true;
    this.judge("only what the user has just seen is broadcast", !marks.some((mark) => this.#permitted.get(page)?.includes(mark)) && JSON.stringify(made));
  }

  /** The account's payments that have taken effect. */
  async arrived() {
    return (await chain.searchTx(`message.sender='${this.address}'`)).filter(({ code }) => !code).flatMap(({ tx }) => paymentIn(tx) ?? []);
  }

  /** What a page says of a payment: `done`, `pending`, `unsent`, `dead`, or nothing. */
  async stateOn(page, { amount, to }) {
    const states = await page.locator("#outbox article", { hasText: `${written(amount)} to ${typeof to === "number" ? `node ${to}` : to}` })
      .evaluateAll((notices) => notices.map(({ dataset }) => dataset.state));
    return ["done", "pending"].find((state) => states.includes(state)) ?? states[0];
  }

  async checkNotices(page) {
    for (const payment of this.payments.filter(({ wasBroadcast, isDismissed }) => wasBroadcast && !isDismissed)) {
      await this.judgeSoon("a payment is shown until it is dismissed", async () => !(await this.stateOn(page, payment)) && written(payment.amount));
      if (payment.isProven || (await this.stateOn(page, payment)) !== "done") continue;
      payment.isProven = (await this.arrived()).some(({ amount }) => amount === payment.amount);
      this.judge("what is shown as done has arrived", !payment.isProven && written(payment.amount));
    }
  }

  async checkPayments() {
    const list = (payments) => payments.map(({ amount, to }) => `${written(amount)} to ${to}`).sort().join("; ");
    const [wanted, arrived] = [list(this.payments.filter(({ isConfirmed }) => isConfirmed)), list(await this.arrived())];
    this.judge("each confirmed payment arrives once, and no other", wanted !== arrived && `confirmed ${wanted}, but arrived ${arrived}`);
  }

  /** A label gives the oldest block of a panel's data. */
  async checkLabel(page) {
    const text = page.url().includes(`/account/${this.address}`) ? (await page.locator('section[aria-label="Holdings"]').allTextContents()).join() : "";
    const [, balance, label] = text.match(/Balance([\d,.]+) NYM.*state of block ([\d,]+)/) ?? [];
    if (!label) return;
    let height = await chain.getHeight();
    const first = Number(label.replaceAll(",", ""));
    while (height >= first && (await this.#balanceAt(height)) !== unitsIn(balance)) height--;
    this.judge("a panel's data is no older than its label", height < first && `a balance of ${balance} NYM at block ${label}`);
  }

  /** What the banner and the account's page lack, by the books and by CosmJS. */
  async missingOn(page) {
    const passed = this.proposals.filter(({ isPassed }) => isPassed);
    const wanted = { "Pending governance": [`${this.proposals.length - 3} more`, ...passed.slice(0, 3).map(({ id }) => `Proposal ${id}Passed`)] };
    if (page.url().includes(`/account/${this.address}`)) {
      const { delegations } = await mixnet.query.getDelegatorDelegations({ delegator: this.address });
      const rewards = await Promise.all(delegations.map(({ node_id }) => mixnet.query.getPendingDelegatorReward({ address: this.address, node_id })));
      wanted.Holdings = [`Balance${written(await this.#balanceAt(await chain.getHeight()))}`];
      wanted.Stake = delegations.map(({ amount }, at) => written(amount.amount) + written(rewards[at].amount_earned.amount));
    }
    const missing = await Promise.all(Object.entries(wanted).map(async ([title, texts]) => {
      const shown = await page.locator(`section[aria-label="${title}"]`).textContent();
      return texts.filter((text) => !shown.includes(text)).map((text) => `"${text}" is not in "${shown}"`);
    }));
    return missing.flat().join("; ");
  }

  async #balanceAt(height) {
    if (!this.#balances.has(height)) {
      const url = new URL(`cosmos/bank/v1beta1/balances/${this.address}/by_denom?denom=unym`, endpoints.rest);
      const { balance } = await (await fetch(url, { headers: { "x-cosmos-block-height": String(height) } })).json();
      this.#balances.set(height, Number(balance.amount));
    }
    return this.#balances.get(height);
  }
}

function paymentIn(bytes) {
  const [{ typeUrl, value }] = decodeTxRaw(bytes).body.messages;
  if (typeUrl === MsgSend.typeUrl) {
    const { amount, toAddress } = MsgSend.decode(value);
    return { amount: Number(amount[0].amount), to: toAddress };
  }
  const { funds, msg } = MsgExecuteContract.decode(value);
  return funds.length ? { amount: Number(funds[0].amount), to: JSON.parse(Buffer.from(msg)).delegate.node_id } : undefined;
}
