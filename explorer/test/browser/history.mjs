import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";

import {
  DirectSecp256k1HdWallet, Mixnet, Sender, Vesting, addresses, chain, contracts, endpoints, envFile, fitsWindow, go, isAccessible, mixnet, nextEpoch, part, press,
  sender, shows, tamper, unym, until, visit, written,
} from "./world.mjs";

const DAY = 86_400;
const MEMO = '<img src=x>;=1,＝1;＠1,"👩\u200d💻"\u202e\n';
const TIME = /\d{4}-\d\d-\d\d \d\d:\d\d:\d\d/;
const PHONE = { width: 390, height: 844 };
const settings = { rpc: endpoints.rpc, api: endpoints.nym_api, contracts };
const history = async (route) => (await fetch(new URL(`v1/history/${route}`, endpoints.nym_api))).json();
const dayOf = (seconds) => new Date(seconds * 1000).toISOString().slice(0, 10);
const figure = (page, caption) => part(page, "History").locator(`figure:has(strong:text-is("${caption}"))`);

/** Changes the real server's answers. */
const edit = (page, route, change) => page.route(`**/v1/history/${route}*`, async (request) => {
  const response = await request.fetch();
  const json = await response.json();
  await request.fulfill({ response, json: { ...json, ...change(json) } });
});

let made;
/** A new account that is paid in three ways over several days: by a claim, with a top-up and with an undelegation. */
const delegator = () => (made ??= (async () => {
  const own = await Sender.connect(endpoints.rpc, await DirectSecp256k1HdWallet.generate(12, { prefix: "n" }));
  const [{ address }, { execute }] = [own, new Mixnet.SigningClient(own, contracts.mixnet)];
  const { height } = await (await sender("user-1")).chain.sendTokens(addresses["user-1"], address, unym(9000e6), "auto", MEMO);
  for (const node_id of [1, 2]) await execute.delegate({ node_id }, { funds: unym(2000e6) });
  await nextEpoch();
  await nextEpoch();
  const pending = async () => Number((await mixnet.query.getPendingDelegatorReward({ address, node_id: 1 })).amount_earned.amount);
  await execute.withdrawDelegatorReward({ node_id: 1 });
  await execute.delegate({ node_id: 1 }, { funds: unym(500e6) });
  await execute.undelegate({ node_id: 2 });
  for (let day = 0; day < 3; day++) {
    await nextEpoch(DAY);
    // The signers are making up for skipped epochs, so that one may have been rewarded before the jump. Each day needs a reward.
    await nextEpoch(0);
  }
  const feeOf = ({ events }) => parseInt(events.flatMap((event) => event.attributes).find(({ key }) => key === "fee").value);
  const fees = (await chain.searchTx(`message.sender='${address}'`)).map(feeOf).reduce((a, b) => a + b);
  const balance = Number((await chain.getBalance(address, "unym")).amount);
  const staked = Number((await mixnet.query.getDelegatorDelegations({ delegator: address })).delegations[0].amount.amount);
  const funded = (await chain.getBlock(height)).header.time.slice(0, 19).replace("T", " ");
  return { address, balance, staked, pending, fees, funded, paid: balance + staked + fees - 9000e6, height: await chain.getHeight() };
})());

async function recorded() {
  const account = await delegator();
  await until("the history to follow", async () => (await history("status")).height >= account.height);
  return { ...account, now: (await history("status")).time };
}

async function showsEveryColumn(page, within = page) {
  for (const viewport of [{ width: 1366, height: 768 }, PHONE]) {
    await page.setViewportSize(viewport);
    await fitsWindow(page);
    assert.deepEqual(await within.locator(".scrolls").evaluateAll((all) => all.filter((frame) => frame.scrollWidth > frame.clientWidth).map((frame) => frame.textContent)), []);
    await isAccessible(page);
  }
}

test("history: a vesting account shows its grant, its schedule and what can be withdrawn", async (t) => {
  const spendable = await new Vesting.QueryClient(chain, contracts.vesting).query.spendableCoins({ vesting_account_address: addresses.custodian });
  const page = await visit(t, `#/account/${addresses.custodian}`);
  await shows(part(page, "Holdings"), "Grant500 NYM", `Can be withdrawn${written(spendable.amount)}`, /Schedule8 × 90 days, from .+ UTC to .+ UTC/);
});

test("history: without a server every row has its time and amount, and the pages say what they lack", async (t) => {
  const { address, funded } = await delegator();
  // The static server has no such routes.
  const page = await visit(t, `#/account/${address}`, { settings: { ...settings, history: "./" }, timezoneId: "Asia/Tokyo" });
  await shows(part(page, "Sent"), /Delegated to node 1−500 NYM0\.\d+ NYMmixnet/, "Claimed rewards from node 1+");
  await press(page, "Received");
  await shows(part(page, "Received"), funded, `+9,000 NYM–${addresses["user-1"].slice(0, 7)}`, `Memo: ${MEMO.slice(0, -2)}\ufffd`, /Undelegated from node 2.*\+2,0\d\d\.\d+ NYM–mixnet/);
  for (const [hash, title] of [[`account/${address}`, "Statement"], ["node/1", "History"], ["", "History"]]) {
    await go(page, `#/${hash}`);
    await shows(part(page, title), "No history server is available.");
    await until(`a time in every row of #/${hash}`, async () => (await page.locator('section:not([aria-label="Stake"]) tbody tr').allTextContents()).every((row) => TIME.test(row)));
    assert.equal(await page.locator(".problem:visible, main img").count(), 0);
    await showsEveryColumn(page);
  }
  const before = (page) => tamper(page, "blockchain", () => ({ block_metas: [] }));
  const pruned = await visit(t, `#/account/${address}`, { settings, before });
  await press(pruned, "Received");
  await shows(part(pruned, "Received"), /Block [\d,]+, time unknown/);
  await go(page, "#/nodes");
  await shows(part(page, "Bonded nodes"), "Node 7", "Realised yields need a history server");
  assert.equal(await page.locator('[data-head="Realised"]').count(), 0);
});

test("history: a statement has all earnings, closes with the chain's state, and exports nym-cli's file", async (t) => {
  const { address, balance, staked, pending, fees, funded, paid, now } = await recorded();
  const page = await visit(t, `#/account/${address}`, { settings, timezoneId: "America/Los_Angeles" });
  const statement = part(page, "Statement");
  // The signers are still making up for the epochs that the clock skipped, so the rewards grow.
  const unclaimed = await until("the chain's rewards in the statement", async () => {
    await press(statement, "Show");
    await page.locator('[aria-label="Statement"][aria-busy="false"]').waitFor();
    const amount = await pending();
    return (await statement.textContent()).includes(`Earned${written(paid + amount)}`) && amount;
  });
  assert.ok(paid > 0);
  assert.doesNotMatch(await statement.textContent(), /Earned by delegating/);
  const openTotals = () => statement.getByText("Opening and closing totals").click();
  await openTotals();
  await statement.getByText("Earnings as a table").click();
  await statement.getByLabel("With daily earnings").check();
  for (const more of await statement.getByText("Show more").all()) await more.click();
  await shows(statement, `Rewards paid out${written(paid)}`, `Fees${written(fees)}`, "and the rows add up",
    `Closing, ${dayOf(now)}${[balance, staked, unclaimed, balance + staked + unclaimed].map(written).join("")}`,
    `${funded}Received`, "Memo: <img src=x>", "Delegated to node 1–500 NYM", "Undelegated from node 2", "Earned by delegating to node 1+");
  await shows(statement.locator("figure"), "Earnings by node and month", "Node 1");
  const byNode = await statement.locator('details:has-text("Earnings as a table") [data-head="Total"] [title]').evaluateAll((all) => all.map((cell) => cell.title));
  assert.equal(byNode.reduce((sum, title) => sum + Number(title.replace(/\D/g, "")), 0), paid + unclaimed);
  await until("the chain's total", async () => (await part(page, "Holdings").textContent()).includes(`Total${written(balance + staked + (await pending()))}`));
  assert.equal(await page.locator("main img").count(), 0);
  await showsEveryColumn(page);

  async function choose(since, until, ...outcome) {
    await statement.getByLabel("From", { exact: true }).fill(since);
    await statement.getByLabel("To", { exact: true }).fill(until);
    await press(statement, "Show");
    await page.locator('[aria-label="Statement"][aria-busy="false"]').waitFor();
    if (await statement.getByText("Opening and closing totals").count()) await openTotals();
    await shows(statement, ...outcome);
  }
  async function exportsTheSame(...range) {
    for (const [basis, when] of [["paid", "paid"], ["accrued", "earned"]]) {
      const file = join(dirname(envFile), `${basis}${range.join("").replace("/", "-")}.csv`);
      await promisify(execFile)(join(import.meta.dirname, "../../../target/release/nym-cli"), ["-c", envFile, "mixnet", "statement", address, "--csv", file, "--rewards", basis, ...range]);
      const [saved] = await Promise.all([page.waitForEvent("download"), press(statement, `Export CSV, rewards when ${when}`)]);
      assert.ok(saved.suggestedFilename().endsWith(`-${yesterday}-${range.includes("--time-zone") ? range.at(-1).replace("/", "_") : "UTC"}-${basis}.csv`));
      assert.match(readFileSync(file, "utf8"), /,reward,/);
      assert.equal(readFileSync(await saved.path(), "utf8"), readFileSync(file, "utf8"));
    }
  }
  // Today's earnings carry the time of the last block, which differs between two readings.
  const [since, yesterday] = [dayOf(now - 2 * DAY), dayOf(now - DAY)];
  await choose("", yesterday, `Closing, ${yesterday}`);
  await exportsTheSame("--until", yesterday);
  await choose(since, yesterday, `Opening, ${since}`, "and the rows add up");
  await exportsTheSame("--since", since, "--until", yesterday);
  // The clock jumped by whole days, so one of these zones puts the first transactions on another date than UTC does.
  for (const zone of ["Pacific/Kiritimati", "Pacific/Pago_Pago"]) {
    await statement.getByLabel("Time zone").fill(zone.toLowerCase());
    await choose(dayOf(now - 3 * DAY), yesterday, `Time (${zone})`, "and the rows add up", "Earnings count by UTC date");
    await exportsTheSame("--since", dayOf(now - 3 * DAY), "--until", yesterday, "--time-zone", zone);
  }
  await statement.getByLabel("Time zone").fill("Mars/Olympus");
  await choose(since, yesterday, "no such time zone");
  await statement.getByLabel("Time zone").fill("UTC");
  await choose(yesterday, since, "The first day is after the last day.");
  await choose("2001-01-01", "2001-12-31", /status 404: \w+/);
  await edit(page, "accounts/*/statement", ({ coverage }) => ({ coverage: { ...coverage, first_height: 2 } }));
  await choose("2001-01-01", "", "This history begins at", "is not exported");
  assert.equal(await statement.getByText("Export CSV").count(), 0);
  await choose(yesterday, "", "and the rows add up");
  assert.doesNotMatch(await statement.textContent(), /This history begins at/);
  await edit(page, "accounts/*/statement", ({ rows }) => ({ rows: rows.slice(1) }));
  await choose("", "", "do not add up");
  assert.equal(await statement.getByText("Export CSV").count(), 0);
});

test("history: the node list shows what nodes have paid, and sorts by it", async (t) => {
  await recorded();
  const { nodes } = await until("a realised yield", async () => {
    const answer = await history("nodes/yields");
    return answer.nodes.some((node) => node.yield[0] > 0) && answer;
  });
  const page = await visit(t, "#/nodes", { settings });
  for (const name of ["7 days", "Realised"]) await press(page, name);
  const best = nodes.reduce((a, b) => (b.yield[0] > a.yield[0] ? b : a));
  const cell = (head) => part(page, "Bonded nodes").locator(`tbody tr:first-child [data-head="${head}"]`);
  const percent = (share) => `${Number((share * 100).toFixed(1))} %`;
  await shows(cell("Node"), `Node ${best.node_id}`);
  await shows(cell("Realised"), `${percent(best.yield[0])}${best.days[0]} day`);
  await shows(cell("Active"), percent(best.active_share[0]));
  await shows(cell("Cost changes"), String(best.cost_changes[0]));
  const [saved] = await Promise.all([page.waitForEvent("download"), press(page, "Export CSV")]);
  const [heads, first] = readFileSync(await saved.path(), "utf8").split("\r\n");
  assert.match(heads, /"realised_yield_7d".*"cost_rises_365d",.*"active_share_365d"$/);
  assert.deepEqual(first.split(",").slice(-18, -15).map(Number), [best.yield[0], best.days[0], best.role_share[0]]);
  await showsEveryColumn(page, part(page, "Bonded nodes"));
  await edit(page, "nodes/yields", ({ nodes }) => ({ nodes: nodes.map((node) => ({ ...node, role_share: [0.984, 1, 1], active_share: [0.587, 1, 1] })) }));
  await shows(cell("Active"), "58.7 %39.7 % standby");
});

test("history: charts show a node's and the network's days, and a gap as a gap", async (t) => {
  const { now } = await recorded();
  const page = await visit(t, "#/node/1", { settings });
  const whole = (await history("nodes/1/days")).rows.filter((row) => !row.partial && row.growth != null);
  const { date, delegations } = whole.at(-1);
  const yearly = Number((whole.reduce((sum, row) => sum + row.growth, 0) / whole.length * 36_500).toFixed(1));
  const estimate = (title, name) => part(page, title).locator(`dt:text-is("${name}") + dd`).textContent();
  await until("the same estimate in both places", async () => (await estimate("Profile and yield", "Yield per year")) === (await estimate("History", "Estimated yield per year")));
  await shows(part(page, "History"), `Realised yield per year${yearly} %`, /Estimated yield per year([\d.]+)\s%.*Estimate: \1\s%/);
  await shows(figure(page, "Delegations"), `${date}: ${delegations}`);
  await shows(figure(page, "Epochs by role"), new RegExp(`${date}: (Entry|Mix|Exit|Standby) [1-9]`));
  await showsEveryColumn(page);
  await go(page, "#/");
  await shows(figure(page, "Bonded nodes"), `${date}: 7`, `${dayOf(now)} (part of the day): 7`);
  await shows(figure(page, "Ticketbooks sold"), `${date}: 0`);
  assert.equal(await figure(page, "Ticketbooks sold").locator(`g:has-text("${date}: 0") rect:not(.column)`).count(), 0);
  assert.equal(await page.locator(".gap").count(), 0);
  await showsEveryColumn(page);

  await edit(page, "status", () => ({ gaps: [{ from_time: now - 2 * DAY, to_time: now }] }));
  await edit(page, "network/days", ({ rows }) => ({ rows: rows.filter((row) => row.date !== date) }));
  await press(page, "365 days");
  await shows(figure(page, "Ticketbooks sold").locator("svg .gap"), `${date}: gap, no data`);
  await page.getByText("These figures as a table").click();
  const { delegated } = (await history("network/days")).rows[0];
  await shows(part(page, "History"), `has a gap from ${dayOf(now - 2 * DAY)}`, `${date}no data`, `Delegators ${written(delegated)}`);
  await edit(page, "status", () => ({ checked_height: null }));
  await press(page, "30 days");
  await shows(part(page, "History"), "still reading old blocks");
});
