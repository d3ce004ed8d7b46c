import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { addresses, chain, contracts, endpoints, go, mixnet, part, press, sender, shows, tamper, unym, until, visit, written } from "./world.mjs";

const settled = (page, title) => part(page, title).and(page.locator('[data-state="shown"]')).waitFor();
const saved = async (page, name) => (await Promise.all([page.waitForEvent("download"), press(page, name)]))[0];

/** Holds back the node's answers to the queries that contain a text, until the result is called. */
async function hold(page, text) {
  let release;
  const released = new Promise((resolve) => (release = resolve));
  await tamper(page, "abci_query", async (ask, { data }) => {
    const answer = await ask();
    if (Buffer.from(data, "hex").includes(text)) await released;
    return answer;
  });
  return release;
}

test("panels: a new query takes the old answer away at once, and a late answer to an earlier one is dropped", async (t) => {
  const page = await visit(t, `#/contract/${contracts.mixnet}`);
  const query = part(page, "Query");
  async function run(node_id) {
    await page.getByLabel("Query, as JSON").fill(JSON.stringify({ get_nym_node_details: { node_id } }));
    await press(page, "Run query");
  }
  await run(1);
  await shows(query, '"node_id": 1');
  const release = await hold(page, '"node_id":2');
  await run(2);
  assert.match(await query.textContent(), /Loading…/);
  assert.doesNotMatch(await query.textContent(), /"node_id": |state of block/);
  await run(3);
  await shows(query, '"node_id": 3');
  const late = page.waitForEvent("requestfinished", (request) => request.postData()?.toLowerCase().includes(Buffer.from('"node_id":2').toString("hex")));
  release();
  await late;
  const file = await saved(page, "Download the answer");
  assert.equal(JSON.parse(readFileSync(await file.path(), "utf8")).node_id, 3);
  await page.reload();
  await shows(query, '"node_id": 3');
});

test("panels: an open fold, the focus and a selection outlast an update, and do not stop it", async (t) => {
  const page = await visit(t, `#/contract/${contracts.mixnet}`);
  const details = part(page, "Details");
  await details.locator("summary").first().click();
  await details.locator("dt").first().selectText();
  const before = await details.locator("details[open]").elementHandle();
  await page.evaluate(async () => {
    const now = Date.now;
    Date.now = () => now() + 60_000;
  });
  await until("an update", () => before.evaluate((fold) => !fold.isConnected));
  assert.ok(await details.locator("details[open] pre").isVisible());
  assert.deepEqual(await page.evaluate(() => [String(getSelection()), document.activeElement.tagName]), ["In this network", "SUMMARY"]);
});

test("panels: after a transaction, data of an earlier block is marked until it is replaced", async (t) => {
  const address = addresses["user-3"];
  const page = await visit(t, `#/account/${address}`);
  await page.getByLabel("Refresh automatically").uncheck();
  const old = await part(page, "Holdings").getAttribute("data-height");
  const { height } = await (await sender("user-1")).chain.sendTokens(addresses["user-1"], address, unym(3e6), "auto");
  let stale = 0;
  await tamper(page, "abci_query", (ask, params) => ask({ ...params, height: (stale++, old) }));
  await page.evaluate(async (height) => (await import("./view/panel.js")).outdate(height), height);
  await shows(part(page, "Holdings"), "Updating…");
  const first = stale;
  await until("another reading", () => stale > first + 20);
  assert.equal(await part(page, "Holdings").getAttribute("data-state"), "updating");
  await page.unrouteAll({ behavior: "ignoreErrors" });
  await settled(page, "Holdings");
  assert.ok(Number(await part(page, "Holdings").getAttribute("data-height")) >= height);
  await shows(part(page, "Holdings"), written((await chain.getBalance(address, "unym")).amount));
});

test("panels: the statement comes from whichever signer has a history, and its file is of the period in the fields", async (t) => {
  const announced = new Set();
  let keeper;
  // Only the signer that is asked last has a history. It is not the one that serves everything else.
  const before = (page) => page.route("**/v1/history/**", async (route) => {
    const url = new URL(route.request().url());
    if (announced.add(url.origin).size === 3) keeper ??= url.origin;
    if (url.origin !== keeper) return route.fulfill({ status: 404, headers: { "access-control-allow-origin": "*" } });
    return route.fulfill({ response: await route.fetch({ url: new URL(url.pathname + url.search, endpoints.nym_api).href }) });
  });
  const page = await visit(t, `#/account/${addresses["user-1"]}`, { before });
  await shows(part(page, "Statement"), ", in UTC", new URL(keeper).host);
  await page.getByLabel("Time zone").fill("Asia/Tokyo");
  assert.equal(await page.getByRole("button", { name: "Download the statement" }).count(), 0);
  const file = await saved(page, "Download the statement");
  assert.match(file.suggestedFilename(), /-Asia_Tokyo-statement\.csv$/);
  assert.match(readFileSync(await file.path(), "utf8"), /"Asia\/Tokyo","sent",-\d/);
  await page.route("**/tax.csv*", (route) => route.fulfill({ status: 404, headers: { "access-control-allow-origin": "*" } }));
  await press(page, "Export CSV, rewards when paid");
  await shows(part(page, "Statement"), "makes no tax files");
});

test("panels: Back restores a list's amount, filter, order and page", async (t) => {
  const page = await visit(t, "#/nodes");
  const list = part(page, "Bonded nodes");
  const ids = () => list.locator("td:first-child a").allTextContents();
  await page.getByLabel("Filter").fill("2");
  assert.deepEqual(await ids(), ["Node 2"]);
  await page.getByLabel("Filter").fill("127.");
  await page.getByLabel("Yield for").fill("50000");
  await list.getByRole("button", { name: "Stake" }).click();
  await list.getByRole("link", { name: "Node 3" }).click();
  await part(page, "Bond").waitFor();
  await page.goBack();
  await settled(page, "Bonded nodes");
  assert.deepEqual([await page.getByLabel("Filter").inputValue(), await page.getByLabel("Yield for").inputValue()], ["127.", "50000"]);
  assert.equal(await list.locator('[aria-sort="descending"]').textContent(), "Stake");

  await go(page, `#/contract/${contracts.mixnet}`);
  await press(part(page, "State"), "Next");
  await shows(part(page, "State"), "Page 2");
  const key = await part(page, "State").locator("td").first().textContent();
  await page.reload();
  await shows(part(page, "State"), "Page 2", key);
});

test("panels: a nym-api without the table of nodes is named as the reason for missing yields", async (t) => {
  const before = (page) => page.route("**/v1/nym-nodes/table*", (route) => route.fulfill({ status: 404, headers: { "access-control-allow-origin": "*" } }));
  await shows(part(await visit(t, "#/nodes", { before }), "Bonded nodes"), "This nym-api has no table of nodes", "Node 7", "Layer 2");
});

test("panels: spent tickets come from a signer, also where the named nym-api is none", async (t) => {
  const page = await visit(t, "#/tickets", { settings: { rpc: endpoints.rpc, api: "./", contracts } });
  await shows(part(page, "Issued and spent, as reported by one signer"), "Spent tickets verified");
});

test("panels: search takes a block's number, a contract's name, and a host with its port", async (t) => {
  const { host, custom_http_port: port } = (await mixnet.query.getNymNodeDetails({ node_id: 4 })).details.bond_information.node;
  const page = await visit(t, "#/sources");
  for (const [typed, hash] of [["Block 3", "block/3"], ["mixnet", `contract/${contracts.mixnet}`], [`${host}:${port}`, "node/4"], [`http://${host}:${port}/`, "node/4"]]) {
    await page.getByLabel("Search").fill(typed);
    await page.keyboard.press("Enter");
    await page.waitForURL((url) => url.hash === `#/${hash}`);
    await go(page, "#/sources");
  }
});
