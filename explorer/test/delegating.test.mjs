// Choosing among 1,000 bonded nodes, in Chromium, on a localnet of its own. It has mainnet's places and no monitors, so each of its
// seven working nodes is active in every epoch and keeps its score.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, test } from "node:test";
import { promisify } from "node:util";

import { bondSilentNodes } from "./silent-nodes.mjs";

process.env.EXPLORER_LOCALNET = "--signers 3 --nodes 7 --signer-port 0 --params mainnet --no-monitors";
const { Mixnet, addresses, contracts, endpoints, envFile, fitsWindow, go, isAccessible, mixnet, nextEpoch, part, press, sender, shows, unym, until, visit } = await import("./browser/world.mjs");

const NODES = 1000;
const NAME = '=1+1;@A1 "<img src=x>"\u202e';
const ABOUT = { website: "javascript:alert(1)", security_contact: "<a href=x>me</a>", details: "می\u200cخواهم" };
const detailsOf = async (node_id) => (await mixnet.query.getNymNodeDetails({ node_id })).details;
const as = async (role) => new Mixnet.SigningClient(await sender(role), contracts.mixnet).execute;

async function listen(handler) {
  const server = createServer(handler);
  await once(server.listen(0, "127.0.0.1"), "listening");
  after(() => server.close().closeAllConnections());
  return server.address().port;
}

const moveNode7 = async (custom_http_port) => (await as("node-7")).updateNodeConfig({ update: { host: "127.0.0.1", custom_http_port, restore_default_http_port: false } });

/** A localnet's operators give no names, so node 7 moves behind a proxy that adds one. */
async function namingProxy() {
  const { host, custom_http_port: port } = (await detailsOf(7)).bond_information.node;
  return listen(async ({ url }, answer) => {
    if (url === "/api/v1/description") return answer.end(JSON.stringify({ moniker: NAME, ...ABOUT }));
    const real = await fetch(`http://${host}:${port}${url}`).catch(() => Response.error());
    answer.writeHead(real.status || 502).end(await real.text());
  });
}

const PROFILES = "v1/nym-nodes/profiles";
const settings = { rpc: endpoints.rpc, api: endpoints.nym_api, contracts };
const profiles = async () => (await (await fetch(new URL(PROFILES, endpoints.nym_api))).json()).nodes;
const [proxy, silent] = [await namingProxy(), await listen((_, answer) => answer.writeHead(404).end())];
// A nym-api does not ask again for a name that it has read in the last three minutes, unless the node was silent in between.
await moveNode7(silent);
await bondSilentNodes(endpoints.rpc, contracts.mixnet, await sender("user-1"), NODES - (await mixnet.query.getTotals()).nodes, silent);
await until("the nym-api to know all nodes", async () => (await profiles()).length === NODES);
await moveNode7(proxy);
await until("the nym-api to know the name", async () => (await profiles())[6].name === NAME);

/** The exported rows, by the names of the columns. */
async function exported(page) {
  const [file] = await Promise.all([page.waitForEvent("download"), press(page, "Export CSV")]);
  const lines = readFileSync(await file.path(), "utf8").slice(1).trimEnd().split("\r\n");
  const [heads, ...rows] = lines.map((line) => [...`${line},`.matchAll(/(?:"((?:[^"]|"")*)"|([^,]*)),/g)].map(([, quoted, plain]) => quoted?.replaceAll('""', '"') ?? plain));
  return rows.map((row) => Object.fromEntries(heads.map((head, at) => [head, row[at]])));
}

const column = async (page, head) => {
  const list = part(page, "Bonded nodes");
  return list.locator(`td:nth-child(${(await list.locator("th").allTextContents()).indexOf(head) + 1})`).allTextContents();
};

test("1,000 nodes are listed, sorted, filtered and exported without a request for any one of them", async (t) => {
  const asked = [];
  const record = (page) => page.on("request", (request) => {
    const { data = "" } = JSON.parse(request.postData() ?? "{}").params ?? {};
    if (request.postData() || request.url().includes("/v1/")) asked.push(`${request.url()} ${Buffer.from(data, "hex")}`);
  });
  const page = await visit(t, "#/sources", { settings });
  await page.getByLabel("Refresh automatically").uncheck();
  record(page);
  await go(page, "#/nodes");
  const list = part(page, "Bonded nodes");
  await shows(list, "1,000 of 1,000 nodes");
  const loading = asked.length;
  t.diagnostic(`${loading} requests`);
  assert.ok(loading < 50, asked.join("\n"));
  assert.deepEqual(asked.filter((request) => /"node_id"|node_id=|nodes\/[^?]*\d+[ ?]/.test(request)), []);

  await list.getByRole("button", { name: "If active" }).click();
  await list.getByRole("button", { name: "Show more" }).click();
  const rows = await exported(page);
  const yields = rows.map((row) => Number(row.yield_if_active));
  assert.equal(new Set(rows.map((row) => row.node_id)).size, NODES);
  assert.ok(new Set(yields).size > 100);
  assert.deepEqual(yields, yields.toSorted((a, b) => b - a));
  assert.deepEqual((await column(page, "Node")).map((text) => text.match(/\d+/)[0]), rows.slice(0, 200).map((row) => row.node_id));
  assert.equal(rows.find((row) => row.node_id === "7").name, `'=1+1;'@A1 "<img src=x>"\ufffd`);

  const leaves = async (wanted) => {
    const ids = rows.filter(wanted).map((row) => row.node_id);
    assert.ok(ids.length > 0 && ids.length < NODES);
    assert.deepEqual((await exported(page)).map((row) => row.node_id), ids);
  };
  await page.getByLabel("Margin up to").fill("7");
  await leaves((row) => row.margin <= 0.07);
  await page.getByLabel("Margin up to").fill("");
  await page.getByLabel("Not saturated").check();
  await leaves((row) => row.saturation < 1);
  await page.getByLabel("Not saturated").uncheck();
  await page.getByLabel("Has a role").check();
  await leaves((row) => row.role);
  await page.getByLabel("Has a role").uncheck();
  const { country } = rows.find((row) => row.node_id === "2");
  await page.getByLabel("Filter").fill(new Intl.DisplayNames("en", { type: "region" }).of(country));
  await leaves((row) => row.country === country);
  await page.getByLabel("Filter").fill("<img");
  assert.deepEqual(await column(page, "Name"), [NAME.replace("\u202e", "\ufffd")]);
  assert.equal(await page.locator("main img").count(), 0);
  await press(page, "Favourite: node 7");
  await page.getByLabel("Filter").fill("");
  await page.getByLabel("Favourites").check();
  await leaves((row) => row.node_id === "7");
  assert.deepEqual(asked.slice(loading), []);
  await isAccessible(page);
});

test("the search finds a node by its name, and its page has the operator's words as text", async (t) => {
  const page = await visit(t, `#/search/${encodeURIComponent("@a1")}`, { settings });
  await shows(page.locator("h1"), `Node 7 “${NAME.replace("\u202e", "\ufffd")}”`);
  await shows(part(page, "Profile and yield"), ...Object.values(ABOUT));
  await go(page, "#/");
  await shows(part(page, "Node roles in this epoch"), `Node 7 “${NAME.replace("\u202e", "\ufffd")}”`);
  await go(page, "#/node/7");
  assert.equal(await page.locator('main :is(img, a:not([href^="#/"]))').count(), 0);
});

test("a phone shows stake, margin, yields, role and score, and a laptop its whole table, without scrolling sideways", async (t) => {
  const page = await visit(t, "#/nodes", { settings, viewport: { width: 360, height: 800 } });
  const list = part(page, "Bonded nodes");
  await shows(list, "Cost changes");
  await fitsWindow(page);
  const frame = await list.locator(".scrolls").boundingBox();
  for (const name of ["Stake", "Margin", "Yield", "If active", "Realised", "Active", "Cost changes", "Role", "Score", "Saturation", "Country", "Cost"]) {
    for (const tag of ["th", "td"]) {
      const { x, width } = await list.locator(`${tag}[data-head="${name}"]`).first().boundingBox();
      assert.ok(x + width <= frame.x + frame.width, `${name} ends at ${x + width}`);
    }
    const label = await list.locator(`td[data-head="${name}"]`).first().evaluate((cell) => getComputedStyle(cell, "::before").content);
    assert.equal(label, name === "Role" ? "none" : `"${name}"`);
  }
  await page.setViewportSize({ width: 1366, height: 768 });
  assert.equal(await list.locator(".scrolls").evaluate((frame) => frame.scrollWidth - frame.clientWidth), 0);
});

test("nym-cli lists the same names, countries, saturations and yields", async (t) => {
  const rows = await exported(await visit(t, "#/nodes", { settings }));
  const cli = async (...more) => (await promisify(execFile)(join(import.meta.dirname, "../../target/release/nym-cli"),
    ["-c", envFile, "mixnet", "query", "nodes", ...more], { maxBuffer: 1 << 26 }));
  const listed = JSON.parse((await cli("-o", "json")).stdout);
  assert.equal(listed.length, NODES);
  listed.forEach((node, at) => {
    assert.equal(node.country ?? "", rows[at].country);
    for (const member of ["saturation", "expected_yield", "yield_if_active"]) assert.ok(Math.abs(node[member] - rows[at][member]) < 1e-6, `${member} of node ${at + 1}`);
  });
  assert.equal(listed[6].name, NAME);
  const { stdout } = await cli();
  assert.match(stdout, /Role +Saturation +Margin +Cost +Yield +If active +Score +History +Country +Name/);
  assert.ok(stdout.includes('"<img src=x>"\\u{202e}') && stdout.includes(` ${Number((rows[0].expected_yield * 100).toFixed(1))} % `));

  const api = `http://127.0.0.1:${await listen((_, answer) => answer.end('{"nodes":7}'))}/`;
  const alone = await cli("-o", "json", "--nym-api-url", api);
  assert.match(alone.stderr, /yields assume a score of 1.*no list of nodes/);
  assert.equal(JSON.parse(alone.stdout).length, NODES);
});

test("the yield for an amount is the contract's, and a lying or silent nym-api leaves the list standing", async (t) => {
  const answering = (json) => (page) => page.route(`**/${PROFILES}`, (route) => json && route.fulfill({ json, headers: { "access-control-allow-origin": "*" } }));
  const nodes = [
    { node_id: 1, score: 73, performance: 73, history: [90, null, 73], exit_ports: "53,443", missing_ports: [22, 80] },
    { node_id: 2, name: { a: 1 }, country: "<b>", score: "x", performance: 1e9, history: 7, exit_ports: 7, missing_ports: ["<b>"] },
    { node_id: 3, name: "W".repeat(1e6), history: Array(1e4).fill(-1) },
  ];
  const page = await visit(t, "#/nodes", { settings, before: answering({ days: ["2030-01-01", "2030-01-02", "2030-01-03"], nodes }) });
  await page.getByLabel("Yield for").fill("0.000001");
  const [first, second, third] = await exported(page);
  const { delegates } = await mixnet.query.getEstimatedNodeReward({ node_id: 1, estimated_performance: String((await profiles())[0].performance / 100) });
  assert.ok(delegates > 0 && Math.abs(first.expected_yield - (delegates / (await detailsOf(1)).rewarding_details.delegates) * 365 * 24) < 1e-6);
  assert.equal(first.score_history, "2030-01-01:0.90 2030-01-03:0.73");
  assert.equal(await page.locator(".history span").count(), 3);
  assert.deepEqual([second.name, second.country, second.score, second.expected_yield < 1, third.name.length], ["", "", "", true, 64]);
  assert.equal(await page.getByText("Restricted exit").count(), 1);
  await page.getByLabel("Score from").fill("0.73");
  assert.deepEqual(await column(page, "Node"), ["Node 1"]);
  const restricted = await visit(t, "#/node/1", { settings, before: answering({ days: [], nodes }) });
  await shows(part(restricted, "Profile and yield"), "Exit ports53, 443 Restricted exit no port 22, 80");
  await shows(part(await visit(t, "#/nodes", { settings, before: answering(undefined) }), "Bonded nodes"), "1,000 of 1,000 nodes", "slow to answer");
});

test("the estimate is what the following epochs pay, below and above saturation", async (t) => {
  const EPOCHS = 3;
  // Requests that wait count too: a delegation, a larger pledge, and an undelegation.
  const other = await as("user-2");
  await other.delegate({ node_id: 1 }, { funds: unym(7000e6) });
  await nextEpoch();
  await other.undelegate({ node_id: 1 });
  await (await as("node-2")).pledgeMore({}, { funds: unym(50e6) });
  await (await sender("user-1")).chain.sendTokens(addresses["user-1"], addresses["user-2"], unym(200_000e6), "auto");
  await other.delegate({ node_id: 2 }, { funds: unym(150_000e6) });

  const page = await visit(t, "#/node/1", { settings });
  const estimates = [];
  for (const [node_id, amount] of [[1, "5000"], [2, "90000"]]) {
    await go(page, `#/node/${node_id}`);
    await press(page, "Delegate");
    if (node_id === 1) await press(page, "Use a test key");
    await page.getByLabel("Amount in NYM").fill(amount);
    await page.getByLabel("Epochs to estimate").fill(String(EPOCHS));
    const [first, total, , saturation] = (await page.getByRole("group", { name: "Estimate" }).locator("dd").allTextContents()).map(parseFloat);
    assert.equal(saturation > 100, node_id === 2);
    estimates.push({ node_id, first, total });
    await isAccessible(page);
    await press(page, "Review");
    await press(page, "Sign and send");
    await shows(page.locator("dialog"), "Done.");
  }
  const address = (await page.getByRole("link", { name: "Your delegations" }).getAttribute("href")).split("/").at(-1);
  async function isPaid(member) {
    for (const { node_id, [member]: estimated } of estimates) {
      const paid = Number((await mixnet.query.getPendingDelegatorReward({ address, node_id })).amount_earned.amount);
      t.diagnostic(`node ${node_id}, ${member}: estimated ${Math.round(estimated * 1e6)} unym, paid ${paid}`);
      assert.ok(paid > 10_000 && Math.abs(paid - Math.round(estimated * 1e6)) <= 1);
    }
  }
  await nextEpoch();
  await nextEpoch();
  await isPaid("first");
  for (let epoch = 1; epoch < EPOCHS; epoch++) await nextEpoch();
  await isPaid("total");
});
