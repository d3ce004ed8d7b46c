// A user clicks, types, folds, goes back and reloads at random, while a proxy delays, reorders and drops answers.
// EXPLORER_SEED chooses the steps, and EXPLORER_ROUNDS their number. The browser's timing is not part of the seed.
import assert from "node:assert/strict";
import { test } from "node:test";

import { serve } from "../serve.mjs";
import { dice } from "./random/dice.mjs";
import { startProxy } from "./random/proxy.mjs";

process.env.EXPLORER_LOCALNET ??= "--no-quorum --nodes 5";
const { DirectSecp256k1HdWallet, Group, Multisig, Secp256k1HdWallet, Sender, addresses, browser, chain, contracts, endpoints, go, mnemonics, press, until, unym } =
  await import("./browser/world.mjs");
const [{ Books }, { User }] = await Promise.all([import("./random/books.mjs"), import("./random/user.mjs")]);

const SEED = process.env.EXPLORER_SEED ?? "1";
const ROUNDS = Number(process.env.EXPLORER_ROUNDS ?? 1);
const OWNER = "delegator-1";
const MEMBERS = ["user-1", "user-2", "user-3"];
/** No panel waits longer between two readings. */
const SLOWEST_PANEL_SECONDS = 330;
const RULES = [
  "each confirmed payment arrives once, and no other", "only what the user has just seen is broadcast", "a payment is shown until it is dismissed",
  "what is shown as done has arrived", "no fee is above the one that was shown", "a repeated transfer is doubted", "a panel's data is no older than its label",
  "an answer stands only under its own question", "after the faults every panel equals the chain",
];

const control = (method, ...params) => fetch(endpoints.rpc, { method: "POST", body: JSON.stringify({ id: 1, method, params }) });
const sender = async (role) => Sender.connect(endpoints.rpc, await DirectSecp256k1HdWallet.fromMnemonic(mnemonics[role], { prefix: "n" }), { pollIntervalMs: 50 });
const [admin, proposer, voter] = await Promise.all(["group-admin", ...MEMBERS.slice(0, 2)].map(sender));
const keplr = await Secp256k1HdWallet.fromMnemonic(mnemonics[OWNER], { prefix: "n" });
const [{ address, pubkey }] = await keplr.getAccounts();
const books = new Books(address);

async function propose() {
  const msgs = [{ wasm: { migrate: { contract_addr: contracts.mixnet, new_code_id: 1, msg: btoa("{}") } } }];
  await new Multisig.SigningClient(proposer, contracts.multisig).execute.proposeGovernance({ description: "", msgs });
  books.proposals.push({ id: books.proposals.length + 1 });
}

async function pass() {
  const proposal = books.proposals.find(({ isPassed }) => !isPassed);
  await new Multisig.SigningClient(voter, contracts.multisig).execute.vote({ proposal_id: proposal.id, vote: "yes" });
  proposal.isPassed = true;
}

/** A round has each of these once, in a random order. */
const STEPS = {
  "follow a link": (user, roll) => user.clickAny(roll, 'main a[href^="#/"]'),
  "open a page": (user, roll) => user.clickAny(roll, "nav a"),
  "open the account": (user) => user.open(`#/account/${address}`),
  "sort or fold": (user, roll) => user.clickAny(roll, "main :is(summary, th button)"),
  "search": (user, roll) => user.search(roll),
  "go back": (user) => user.back(),
  "reload": (user) => user.reload(),
  "change tabs": (user) => void (user.page = user.tabs.find((tab) => tab !== user.page)),
  "query": (user, roll) => user.query(roll),
  "abandon a payment": (user, roll) => user.abandon(roll),
  "pay and leave": async (user, roll) => {
    await until("earlier payments", () => user.attend());
    await user.pay(user.newPayment(roll), { leaving: roll.pick(["escape", "close", "back"]), lost: roll.pick([undefined, "answer"]) });
  },
  "pay in haste": (user, roll) => user.pay(user.newPayment(roll), { leaving: roll.pick(["escape", "close", "back", "reload"]), isHasty: true }),
  "lose a payment, reload and pay another": async (user, roll) => {
    await until("earlier payments", () => user.attend());
    await user.pay(user.newPayment(roll), { leaving: "reload", lost: "request" });
    if (roll.chance(0.25)) await control("nyxlet_mine", 201);
    await user.pay(user.newPayment(roll));
  },
  "act during a refresh": async (user, roll) => {
    await until("earlier payments", () => user.attend());
    await user.actDuringRefresh(roll);
  },
  "forget a transfer": (user, roll) => user.forget(roll),
  "others pay the user": (_, roll) => proposer.chain.sendTokens(proposer.address, address, unym(1 + roll.below(1e6)), "auto"),
  "an epoch may end": (_, roll) => roll.chance(0.5) && control("nyxlet_warp", 3600),
};

/** Every panel's words, without ages, sources and what is folded away. Their order is the reader's choice, and a query runs only on request. */
const panelsOf = (page) => page.locator('section:not([aria-label="Query"])').evaluateAll((sections) => sections.map((section) => {
  const copy = section.cloneNode(true);
  const folded = [...copy.querySelectorAll("summary")].filter(({ textContent }) => !/^\d+ proposals?/.test(textContent)).map((summary) => summary.nextElementSibling);
  for (const part of [...folded, ...copy.querySelectorAll("time, .source, [hidden]")]) part?.remove();
  const walker = document.createTreeWalker(copy, NodeFilter.SHOW_TEXT);
  const texts = [];
  while (walker.nextNode()) texts.push(walker.currentNode.data);
  return `${section.ariaLabel}: ${texts.sort().join("|")}`;
}));

/** Holds a tab against the books, and against a page that is loaded anew. */
async function checkPanels(user, page, reference) {
  let loadedAt;
  await books.judgeSoon("after the faults every panel equals the chain", async () => {
    const height = await chain.getHeight();
    await Promise.all([page, reference].map((one) => one.clock.fastForward(SLOWEST_PANEL_SECONDS * 1000)));
    if (loadedAt !== height) {
      await reference.clock.setSystemTime(await page.evaluate(() => Date.now()));
      await reference.goto("about:blank");
      await go(reference, page.url());
      if (page.url().includes("/account/") && (await page.locator("#wallet").textContent()) !== "Wallet") {
        for (const name of ["Wallet", "Connect Keplr"]) await press(reference, name);
      }
      loadedAt = height;
    }
    let quiet = 0;
    await until("the last answers", () => (quiet = user.proxy.running ? 0 : quiet + 1) > 5, 30);
    const [shown, fresh] = await Promise.all([page, reference].map(panelsOf));
    const at = [...fresh.keys(), fresh.length].find((at) => shown[at] !== fresh[at]);
    return (await books.missingOn(page)) || (at !== undefined && `${page.url()} has\n${shown[at]}\nin place of\n${fresh[at]}`);
  });
}

/** A user who is stuck reloads and goes on, so that the books still show what led there. */
async function attempt(user, step) {
  const error = await Promise.resolve().then(step).then(() => undefined, (error) => error);
  books.judge("the user can finish every step", error && `${error.stack}\n${user.page.url()} has\n${await user.page.locator("#outbox, dialog").allTextContents()}`);
  if (!error) return;
  user.proxy.losesBroadcast = undefined;
  await user.reload();
}

async function openContext(t) {
  const context = await browser.newContext();
  t.after(() => context.close());
  context.setDefaultTimeout(60_000);
  context.on("weberror", (error) => books.judge("no script fails", error.error().stack));
  await context.clock.install();
  await context.exposeBinding("signAmino", async ({ page }, _chain, signer, document) => {
    const fee = Number(document.fee.amount[0].amount) / 1e6;
    books.judge("no fee is above the one that was shown", !(fee <= Number(books.shownFee)) && `${fee} NYM after ${books.shownFee ?? "none"}`);
    const answer = await keplr.signAmino(signer, document);
    books.permit(page, answer.signature.signature);
    return answer;
  });
  await context.addInitScript((key) => {
    // A jump of the clock would end every request. The proxy answers them all.
    AbortSignal.timeout = () => new AbortController().signal;
    window.keplr = { enable: async () => {}, getKey: async () => key, signAmino: (...all) => window.signAmino(...all) };
  }, { bech32Address: address, pubKey: [...pubkey] });
  return context;
}

test(`payments arrive once and panels equal the chain, whatever the user and the line do (seed ${SEED})`, async (t) => {
  // Without empty blocks, two pages can show the same.
  await control("nyxlet_setInterval", 0);
  await control("nyxlet_setBalance", address, String(1e12));
  await new Group.SigningClient(admin, contracts.group).execute.updateMembers({ add: MEMBERS.map((role) => ({ addr: addresses[role], weight: 1 })), remove: [] });
  while (books.proposals.length < 4) await propose();
  const earlier = await books.arrived();
  books.payments.push(...earlier.map((payment) => ({ ...payment, isConfirmed: true, isKnown: true })));

  const proxy = await startProxy(endpoints.rpc, dice(SEED, "proxy"));
  // Without a quorum, two of the addresses are no contracts.
  const { url, server } = await serve({ rpc: proxy.url, contracts: { ...contracts, ecash: undefined, dkg: undefined } });
  t.after(() => [proxy.stop(), server.close()]);
  const context = await openContext(t);
  const reference = await (await openContext(t)).newPage();
  const tabs = [await context.newPage(), await context.newPage()];
  for (const tab of tabs) {
    tab.on("request", (request) => request.postData()?.includes("broadcast_tx_sync") && books.sawBroadcast(tab, request.postDataJSON().params.tx));
  }
  await Promise.all(tabs.map((tab) => go(tab, `${url}#/account/${address}`)));
  const user = new User(tabs, books, proxy);

  for (let round = 1; round <= ROUNDS; round++) {
    proxy.isFaulty = true;
    for (const [name, step] of dice(SEED, round).shuffle(Object.entries(STEPS))) {
      books.step = `round ${round}, ${name}`;
      await attempt(user, () => step(user, dice(SEED, round, name)));
      await books.checkNotices(user.page);
      await books.checkLabel(user.page);
    }
    books.step = `after round ${round}`;
    await attempt(user, () => until("the payments", () => user.attend()));
    await user.clickAny(dice(SEED, round, "banner"), "#pending summary:text('more')");
    await propose();
    await pass();
    proxy.isFaulty = false;
    await books.checkPayments();
    for (const tab of tabs) {
      await books.checkNotices(tab);
      await checkPanels(user, tab, reference);
    }
  }
  t.diagnostic(JSON.stringify({ ...proxy.counts, confirmed: books.payments.filter(({ isConfirmed }) => isConfirmed).length - earlier.length, ...Object.fromEntries(books.checked) }));
  assert.deepEqual(Object.fromEntries(books.findings), {});
  assert.deepEqual(RULES.filter((rule) => !books.checked.has(rule)), []);
  assert.ok(Object.values(proxy.counts).every(Boolean));
});
