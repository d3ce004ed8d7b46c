// A user with two tabs and Keplr. The user believes the page, and repeats a payment unless it is shown as pending or done.
import { setTimeout } from "node:timers/promises";

import { addresses, contracts, press, until, written } from "../browser/world.mjs";

const NODES = [1, 2, 3, 4, 5];
const RECIPIENTS = ["user-2", "user-3"].map((role) => addresses[role]);

/** Ways to go on after the click on "Sign and send". */
const LEAVING = {
  wait: (user) => user.waitInDialog(),
  escape: (user) => user.page.keyboard.press("Escape"),
  close: (user) => press(user.dialog, "Close"),
  back: (user) => user.page.goBack(),
  reload: (user) => user.reload(),
};

/** Runs in the page, where the button may be gone. The click goes to whatever covers it, as a pointer's does. */
function clickInPlace([button]) {
  if (!button) return;
  button.scrollIntoView({ block: "nearest" });
  const { x, y, width, height } = button.getBoundingClientRect();
  document.elementFromPoint(x + width / 2, y + height / 2)?.click();
}

export class User {
  constructor(tabs, books, proxy) {
    Object.assign(this, { tabs, books, proxy, page: tabs[0] });
  }

  get dialog() {
    return this.page.locator("dialog[open]");
  }

  async open(hash) {
    await this.page.evaluate((hash) => {
      if (location.hash === hash) return;
      document.querySelector("h1")?.remove();
      location.hash = hash;
    }, hash);
    await this.page.locator("h1").waitFor();
  }

  async reload() {
    await this.page.reload();
    this.books.reloaded(this.page);
    await this.page.locator("h1").waitFor();
  }

  /** Not out of the explorer. */
  async back() {
    if (await this.page.evaluate(() => navigation.canGoBack)) await this.page.goBack();
  }

  /** Time passes, and panels become due. */
  async wait(seconds = 30) {
    await this.page.clock.fastForward(seconds * 1000);
  }

  /** Chosen and clicked in one turn of the page, since a panel may replace it at any moment. */
  async clickAny(roll, selector) {
    await this.page.locator(selector).filter({ visible: true }).evaluateAll((all, draw) => {
      const one = all[draw % all.length];
      one?.focus();
      one?.click();
    }, roll.below(1e6));
  }

  async search(roll) {
    await this.page.getByRole("searchbox", { name: "Search", exact: true }).fill(roll.pick(["3", "block 5", "mixnet", "proposal 1", "<b>", this.books.address]));
    await this.page.keyboard.press("Enter");
    // A single result opens by itself, which would close the next step's dialog.
    await this.#retrying(async () => !(await this.page.evaluate(() => location.hash)).startsWith("#/search/")
      || (await this.page.locator('section[aria-label="Results"] :is(tr:nth-child(2), .stack > p.quiet)').count()));
  }

  /** Two queries, of which the node is slow to answer one. */
  async query(roll) {
    const [first, second] = roll.shuffle(NODES);
    const section = this.page.locator('section[aria-label="Query"]');
    const answered = async () => (await section.locator("pre").allTextContents()).join().match(/"node_id": (\d+)/)?.[1];
    const run = async (node) => {
      await section.getByLabel("Query, as JSON").fill(`{"get_node_stake_saturation":{"node_id":${node}}}`);
      await press(section, "Run query");
    };
    const check = async (node) => {
      const shown = await answered();
      this.books.judge("an answer stands only under its own question", shown && Number(shown) !== node && `node ${shown} under the query for node ${node}`);
    };
    await this.open(`#/contract/${contracts.mixnet}`);
    const releaseSecond = this.proxy.hold(`saturation":{"node_id":${second}}`);
    await run(first);
    await this.#retrying(answered);
    await run(second);
    await check(second);
    await run(first);
    await this.#retrying(answered);
    releaseSecond();
    await setTimeout(100);
    await check(first);
  }

  newPayment(roll, to = roll.pick([...RECIPIENTS, roll.pick(NODES)])) {
    const payment = { amount: (100 + this.books.payments.length) * 1e6 + roll.below(1e6), to };
    this.books.payments.push(payment);
    return payment;
  }

  /** Fills the dialog in, and thinks better of it. */
  async abandon(roll) {
    await this.#review(this.newPayment(roll));
    await this.#leave(roll.pick(["escape", "close", "reload"]));
  }

  /** Leaves at once, or once the page has broadcast. `lost` is the part of the broadcast that the proxy loses. */
  async pay(payment, { leaving = "wait", isHasty = false, lost } = {}) {
    if (leaving === "back") for (const hash of ["#/names", "#/sources"]) await this.open(hash);
    if (!(await this.#review(payment))) return this.#leave("escape");
    Object.assign(payment, { isConfirmed: true, wasBroadcast: false, isDismissed: false });
    this.proxy.losesBroadcast = lost;
    await this.#sign();
    if (!isHasty) await this.#untilIdle(() => payment.wasBroadcast);
    await LEAVING[leaving](this);
    if (leaving === "wait") payment.isKnown = (await this.dialog.textContent()).includes("Done.");
    await this.#leave(leaving === "wait" ? "escape" : undefined);
    this.proxy.losesBroadcast = undefined;
  }

  /** Claims, or pays if there is nothing to claim, while the account's panels wait for an answer. */
  async actDuringRefresh(roll) {
    await this.open(`#/account/${this.books.address}`);
    await this.#openDialog(() => this.page.locator("#wallet").click(), "Send NYM");
    await this.#leave("escape");
    await this.#retrying(() => this.page.locator('section[aria-label="Stake"] table').count());
    const held = this.proxy.counts.held;
    const release = this.proxy.hold(roll.pick(["get_unpaid", "get_pending_epoch_events"]));
    await this.#retrying(() => this.proxy.counts.held > held);
    const claim = this.page.getByRole("button", { name: /^Claim from node/ });
    if (!(await claim.count())) await this.pay(this.newPayment(roll, RECIPIENTS[0]));
    else if (await this.#openDialog(() => claim.first().click(), "Sign and send")) {
      await this.dialog.getByRole("checkbox").evaluateAll((boxes) => boxes.forEach((box) => box.click()));
      await this.#sign();
      await this.waitInDialog();
    }
    await this.#leave("escape");
    release();
    for (let look = 0; look < 8; look++) await setTimeout(60).then(() => this.books.checkLabel(this.page));
  }

  /** Reads the notices. Repeats what was not paid, and sends again what is pending. Returns whether all is settled. */
  async attend() {
    for (const href of await this.page.locator('#outbox article[data-state="pending"] a[href^="#/tx/"]').evaluateAll((links) => links.map(({ hash }) => hash))) {
      this.books.permit(this.page, href.slice("#/tx/".length));
      await this.page.locator(`#outbox article:has(a[href="${href}"])`).getByRole("button", { name: "Broadcast again" }).evaluateAll(clickInPlace);
    }
    if (await this.page.locator('#outbox article[data-state="pending"]').count()) return false;
    const open = this.books.payments.filter(({ isConfirmed, isKnown }) => isConfirmed && !isKnown);
    for (const payment of open) {
      const state = await this.books.stateOn(this.page, payment);
      if (state === "done") payment.isKnown = true;
      else if (state !== "pending") await this.pay(payment);
    }
    return !open.length;
  }

  /** Dismisses the notice of a transfer, and tries it again. */
  async forget(roll) {
    const transfers = () => this.books.payments.filter(({ isConfirmed, isDismissed, to }) => isConfirmed && !isDismissed && typeof to !== "number");
    await until("a transfer", async () => (await this.attend()) && (transfers().length || void (await this.pay(this.newPayment(roll, RECIPIENTS[0])))));
    const payment = roll.pick(transfers());
    payment.isDismissed = true;
    const buttons = this.page.locator("#outbox article", { hasText: written(payment.amount) }).getByRole("button", { name: "Dismiss" });
    while (await buttons.count()) await buttons.first().click();
    this.books.judge("a repeated transfer is doubted", (await this.#review(payment)) && written(payment.amount));
    await this.#leave("escape");
  }

  /** For the outcome, or for a second: a lost broadcast may have none for long. */
  async waitInDialog() {
    await this.#untilIdle();
    await this.dialog.locator('[data-state="pending"]').waitFor({ state: "detached", timeout: 1000 }).catch(() => undefined);
  }

  /** Whether the dialog then offers to sign, without a warning. */
  async #review({ amount, to }) {
    if (typeof to === "number") {
      await this.open(`#/node/${to}`);
      const delegate = this.page.getByRole("button", { name: "Delegate", exact: true });
      await this.#retrying(() => delegate.count());
      if (!(await this.#openDialog(() => delegate.click(), "Amount in NYM"))) return false;
    } else {
      if (!(await this.#openDialog(() => this.page.locator("#wallet").click(), "Send NYM"))) return false;
      if (!(await this.#proceed("Send NYM"))) return false;
      await this.dialog.getByLabel("Recipient").fill(to);
    }
    await this.dialog.getByLabel("Amount in NYM").fill(String(amount / 1e6));
    return (await this.#proceed("Review")) && !(await this.dialog.getByRole("checkbox").count());
  }

  async #sign() {
    this.books.shownFee = (await this.dialog.textContent()).match(/Fee([\d.]+) NYM/)?.[1];
    await press(this.dialog, "Sign and send");
  }

  /** Connects the wallet if need be. Returns whether the dialog then has this text. */
  async #openDialog(click, text) {
    await click();
    await this.dialog.waitFor();
    await this.#untilIdle();
    return (await this.#proceed("Connect Keplr")) && (await this.dialog.textContent()).includes(text);
  }

  /** Presses the button, if the dialog has it. Returns whether that went well. */
  async #proceed(name) {
    if (await this.dialog.getByRole("button", { name, exact: true }).count()) await press(this.dialog, name);
    await this.#untilIdle();
    return !(await this.dialog.locator(".problem").count());
  }

  async #untilIdle(isEnough = () => false) {
    await until("the dialog", async () => isEnough() || !(await this.dialog.locator("[inert]").count()), 20);
  }

  async #leave(way) {
    if (way && (await this.dialog.count())) await LEAVING[way](this);
    await this.page.locator("dialog").waitFor({ state: "detached" });
  }

  /** A panel whose answer was dropped tries again after a while. */
  async #retrying(look) {
    await until("a panel", async () => (await look()) || void (this.proxy.running || (await this.wait())), 50);
  }
}
