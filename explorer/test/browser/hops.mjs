import assert from "node:assert/strict";
import { test } from "node:test";

import { endpoints, fitsWindow, go, isAccessible, part, shows, until, visit, written } from "./world.mjs";

const ROUTE = "v1/nym-nodes/hops";
const MARKUP = "<img src=//evil.example onerror=alert(1)>";
const SHARES = "Expected share of clients";
const NAMES = ["Mixnet entry", "Layer 1", "Layer 2", "Layer 3", "SOCKS5 exit", "IP exit", "VPN entry", "VPN exit"];
const settings = { rpc: endpoints.rpc, api: endpoints.nym_api };
const answering = (answer) => (page) => page.route(`**/${ROUTE}`, (route) => route.fulfill({ ...answer, headers: { "access-control-allow-origin": "*" } }));
const row = (page, title, name) => part(page, title).locator("tr", { has: page.getByRole("cell", { name, exact: true }) });

test("hops: prices, floors, groups and a node's shares are the nym-api's", async (t) => {
  const page = await visit(t, "#/", { settings });
  const response = await until("the hops", async () => {
    const answer = await page.request.get(new URL(ROUTE, endpoints.nym_api).href);
    assert.notEqual(answer.status(), 404);
    return answer.ok() && answer;
  });
  const { hops, price } = await response.json();
  // Scores change while the test runs, so the page gets the answer that was read here.
  await page.route(response.url(), (route) => route.fulfill({ response }));
  await page.getByRole("navigation").getByRole("link", { name: "Hops" }).click();
  assert.equal(hops.length, NAMES.length);
  await shows(part(page, "Price of watching"), `routes${written(price.routes * 1e6)}`, `tunnels${written(price.tunnels * 1e6)}`, `From nym-api at ${new URL(endpoints.nym_api).host}`);
  for (const [at, { stake, floor, nodes, subnets }] of hops.entries()) {
    if (!nodes.length) continue;
    await shows(row(page, "Stake and floors", NAMES[at]), `${nodes.length}${written(stake * 1e6)}${floor ? written(floor * 1e6) : "not set"}`);
    await shows(row(page, "Concentration", NAMES[at]), subnets[0].name);
  }
  const { nodes } = hops[0];
  const share = nodes[0].stake / nodes.reduce((sum, { stake }) => sum + stake, 0);
  await go(page, `#/node/${nodes[0].node_id}`);
  await shows(part(page, SHARES), `Mixnet entry${Number((share * 100).toFixed(1))}\u00a0%`);
});

test("hops: low and unset floors are marked, and what operators declare is text", async (t) => {
  const nodes = [{ node_id: 1, stake: 2999 }, { node_id: 2, stake: 1 }, { node_id: 3, stake: 1000 }];
  const hop = (hop, more) => ({ hop, stake: 3000, floor: 2000, nodes, operators: [], subnets: [], countries: [], ...more });
  const groups = (...names) => names.map((name) => ({ name, stake: 1000 }));
  const json = {
    epoch: 12,
    price: { routes: 1234, tunnels: null, routes_with_signers: 0, tunnels_with_signers: null },
    hops: [
      hop("mixnet_entry", {
        operators: [...groups(MARKUP, `\u202e${"W".repeat(5000)}`, "Node 1"), { name: null, node_id: 3, stake: 1000 }, { name: null, node_id: 2, stake: 1 }],
        subnets: groups("203.0.0.0/16", MARKUP),
        countries: groups("CH", null, MARKUP, "a\n".repeat(50)),
      }),
      hop("layer1", { stake: 1999 }),
      hop("layer2", { floor: 0 }),
      hop("layer3", { stake: null, floor: 0, nodes: nodes.map((node) => ({ ...node, stake: 0 })) }),
      hop("vpn_exit", { stake: 0, nodes: [] }),
      hop(MARKUP),
    ],
  };
  const page = await visit(t, "#/hops", { settings, before: answering({ json }) });
  await shows(part(page, "Price of watching"), "routes1,234 NYM", "tunnels–a hop has no nodes", "routes, with signers0 NYM");
  await shows(part(page, "Stake and floors"), "Below the floor: Layer 1.", "No floor is set for: Layer 2, Layer 3.", "Mixnet entry33,000 NYM2,000 NYMHolds its floor",
    "1,999 NYM2,000 NYMBelow its floor", "Layer 233,000 NYMnot setFloor not set", "chosen evenlynot set", "VPN exit00 NYM2,000 NYMNot offered", "epoch 12");
  const entry = row(page, "Concentration", "Mixnet entry");
  await shows(entry, `“${MARKUP}”25\u00a0%`, "“\ufffdWWW", "“Node 1”", "Node 2under 0.1", "203.0.0.0/1625", "Switzerland25", "Unknown25");
  assert.deepEqual(await entry.getByRole("link").allTextContents(), ["Node 3", "Node 2"]);
  assert.equal(await page.locator("main img").count(), 0);
  for (const [colorScheme, width] of [["light", 1280], ["dark", 360]]) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 800 });
    await fitsWindow(page);
    await isAccessible(page);
  }
  await go(page, "#/node/3");
  await shows(part(page, SHARES), "Mixnet entry25\u00a0%", "Layer 333.3\u00a0%nodes: 3, chosen evenly");
  await go(page, "#/node/4");
  await shows(part(page, SHARES), "do not choose this node for any hop in epoch 12");
});

test("hops: an old, refusing, absent or broken nym-api is named, and a node's page keeps the rest", async (t) => {
  for (const [before, words] of [
    [answering({ status: 404 }), "This needs a newer nym-api"],
    [answering({ status: 404, contentType: "text/plain", body: "no table of stakes" }), /newer mixnet contract.*no table of stakes/],
    [answering({ status: 503, contentType: "text/plain", body: "try again" }), /[a-z]127\.0\.0\.1:\d+ answers with status 503: try again/],
    [(page) => page.route("**/v1/**", (route) => route.abort()), "does not answer"],
    [answering({ json: {} }), "Unexpected response"],
  ]) {
    const page = await visit(t, "#/hops", { settings, before });
    for (const title of ["Price of watching", "Stake and floors", "Concentration"]) await shows(part(page, title), words);
    await go(page, "#/node/1");
    await shows(part(page, SHARES), words);
    await shows(part(page, "Bond"), "Saturation");
  }
});
