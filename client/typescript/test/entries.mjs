// The list of entries, and the exits that it rules out. The tests see what the worker sends on its websockets.
/* global createNymMixnetClient, getMixTunnel, setupMixTunnel */
import assert from "node:assert/strict";
import { test } from "node:test";

import { browser, network, newPage } from "./support.mjs";

/** @import { BrowserContext } from "playwright-core" */
/** @import { TestContext } from "node:test" */

const WITHOUT_CHAIN = { nymApiUrl: network.nymApiUrl, forceTls: false };
const VISITS = 6;

const listed = await (await fetch(new URL("v2/unstable/nym-nodes/skimmed", network.nymApiUrl[0]))).json();
const gateways = listed.nodes.data.filter(({ entry }) => entry);
const exits = gateways.filter(({ supported_roles: roles }) => roles.exit_ipr).map(({ node_id: id }) => id);
/** @type {(id: number) => string} */
const identityOf = (id) => gateways.find(({ node_id }) => node_id === id).ed25519_identity_pubkey;
/** @type {(id: number) => string} */
const portOf = (id) => `:${gateways.find(({ node_id }) => node_id === id).entry.ws_port}`;
/** @type {(url: string) => number} */
const gatewayAt = (url) => gateways.find(({ node_id: id }) => url.endsWith(portOf(id)))?.node_id;

/** @type {(t: TestContext) => Promise<BrowserContext>} */
async function newUser(t) {
  const user = await browser.newContext();
  t.after(() => user.close());
  return user;
}

/** Runs in a worker. `line.blocked` has parts of URLs that fail, and every other URL leads to the localnet. */
function watchLine(line) {
  Object.assign(self, { line, calls: [] });
  self.WebSocket = class extends WebSocket {
    constructor(url) {
      super(`ws://127.0.0.1:${new URL(url).port}`);
      self.calls.push((this.call = { url }));
      if (line.blocked?.some((part) => url.includes(part))) this.close();
      this.addEventListener("message", (event) => {
        if (line.dropsDeliveries && typeof event.data !== "string") event.stopImmediatePropagation();
      });
    }
    send(frame) {
      // A registration begins with the client's identity key.
      this.call.key ??= String(JSON.parse(frame).data?.slice(0, 32));
      super.send(frame);
    }
  };
}

/** A tab with the tunnel's worker. `setUp` returns its error, the gateways that it called and the exits that it asked. */
async function newTab(t, user, line = {}) {
  const page = await newPage(t, ["mix-tunnel"], user);
  await page.evaluate(async () => (await getMixTunnel()).mixDNS("starts.the.worker").catch(() => {}));
  const [worker] = page.workers();
  await worker.evaluate(watchLine, line);
  const setUp = async (options) => {
    const { error, asked } = await page.evaluate(async (options) => {
      const asked = new Set();
      const onTrace = ({ kind, route }) => kind === "sent" && asked.add(route.at(-1).address);
      const error = await setupMixTunnel({ disablePoissonTraffic: true, onTrace, ...options }).catch(String);
      return { error, asked: [...asked] };
    }, options);
    const calls = await worker.evaluate(() => self.calls.splice(0));
    const called = calls.map(({ url }) => gatewayAt(url));
    const exits = asked.map((address) => gateways.find(({ mix_port: port }) => address.endsWith(`:${port}`)).node_id);
    return { error, calls, called, entry: called.at(-1), exits };
  };
  return { page, worker, setUp };
}

/** Opens a tab, sets its tunnel up, and closes it. */
async function visit(t, user, options, line) {
  const { page, setUp } = await newTab(t, user, line);
  const result = await setUp(options);
  await page.close();
  return result;
}

/** Starts a message client in its own worker so many times, and returns its addresses as `[keys, gateway]`. */
async function startClient(page, { times = 1, options, prepare = () => {} } = {}) {
  await page.evaluate(async () => void (window.nym = await createNymMixnetClient()));
  await page.workers().at(-1).evaluate(prepare);
  return page.evaluate(
    async ([times, options]) => {
      const addresses = [];
      while (addresses.length < times) {
        await window.nym.client.stop();
        await window.nym.client.start(options);
        addresses.push((await window.nym.client.selfAddress()).split("@"));
      }
      return addresses;
    },
    [times, options],
  );
}

/** Changes the nodes that the nym-api lists for a client without a chain. */
function changeListing(user, change) {
  const json = structuredClone(listed);
  json.nodes.data.filter(({ entry }) => entry).forEach(change);
  return user.route("**/skimmed", (route) => route.fulfill({ json, headers: { "access-control-allow-origin": "*" } }));
}

export function entries() {
  test("a user's tunnels keep one entry, show it new keys, and never use it as the exit", async (t) => {
    const user = await newUser(t);
    const visits = await Promise.all([visit(t, user), visit(t, user)]);
    while (visits.length < VISITS) visits.push(await visit(t, user));
    const [{ entry }] = visits;
    for (const { error, called, exits } of visits) {
      assert.deepEqual([error, called, exits.length], [undefined, [entry], 1]);
      assert.notEqual(exits[0], entry);
    }
    assert.equal(new Set(visits.map(({ calls }) => calls[0].key)).size, VISITS);
    const page = await newPage(t, [], user);
    assert.deepEqual(await page.evaluate(async () => (await indexedDB.databases()).map(({ name }) => name)), ["nym-entries"]);

    // The next entry has not been an exit, and the first one does not become one.
    const seen = visits.flatMap(({ exits }) => exits);
    const moved = await visit(t, user, {}, { blocked: [portOf(entry)] });
    assert.equal(moved.error, undefined);
    assert.deepEqual([...new Set(moved.called)], [entry, moved.entry]);
    assert.ok(!seen.includes(moved.entry) && !moved.called.includes(moved.exits[0]));
  });

  test("the gateway with nearly all stake is the entry, so it is not the exit", async (t) => {
    const user = await newUser(t);
    const json = await (await fetch(new URL("v1/nym-nodes/bonded", network.nymApiUrl[0]))).json();
    for (const { bond_information: bond, rewarding_details: node } of json.data)
      Object.assign(node, { operator: "0", delegates: bond.node_id === exits[0] ? "1000000000" : "0" });
    await user.route("**/bonded", (route) => route.fulfill({ json, headers: { "access-control-allow-origin": "*" } }));
    const { error, entry, exits: asked } = await visit(t, user, WITHOUT_CHAIN);
    assert.deepEqual([error, entry, asked.length, asked.includes(entry)], [undefined, exits[0], 1, false]);
  });

  test("a temporary message client takes the list's entry, also without storage", async (t) => {
    const user = await newUser(t);
    const { entry } = await visit(t, user);
    const page = await newPage(t, ["sdk"], user);
    await startClient(page);
    // The first client holds the stored keys.
    const temporary = await startClient(page, { times: 3 });
    const prepare = () => void (indexedDB.open = () => null);
    const unstored = await startClient(await newPage(t, ["sdk"]), { times: 5, prepare });
    assert.equal(temporary[0][1], identityOf(entry));
    for (const addresses of [temporary, unstored]) {
      assert.equal(new Set(addresses.map(([keys]) => keys)).size, addresses.length);
      assert.equal(new Set(addresses.map(([, gateway]) => gateway)).size, 1);
    }
  });

  test("a named exit is taken, and its gateway is not the entry", async (t) => {
    const user = await newUser(t);
    const { data } = await (await fetch(new URL("v2/nym-nodes/described", network.nymApiUrl[0]))).json();
    await changeListing(user, (node) => (node.performance = node.node_id === exits[0] ? "1" : "0"));
    const preferredIpr = data.find(({ node_id: id }) => id === exits[0]).description.ip_packet_router.address;
    const named = await visit(t, user, { ...WITHOUT_CHAIN, preferredIpr });
    assert.deepEqual([named.error, named.exits, named.called.includes(exits[0])], [undefined, [exits[0]], false]);

    const { page, setUp } = await newTab(t, user);
    const warning = page.waitForEvent("console", (message) => /preferredIpr is at an entry/.test(message.text()));
    const both = await setUp({ ...WITHOUT_CHAIN, preferredIpr, preferredGateway: identityOf(exits[0]) });
    assert.deepEqual([both.error, both.entry, (await warning).type()], [undefined, exits[0], "warning"]);
  });

  test("no exit shares the subnet of the address at which the entry is reached, unless that is allowed", async (t) => {
    const user = await newUser(t);
    const [entry, apart] = exits;
    const options = { ...WITHOUT_CHAIN, preferredGateway: identityOf(entry) };
    const bySecondAddress = { blocked: ["127.0.0.1"] };
    const giveSecondAddresses = (addressOf) =>
      changeListing(user, (node) => (node.ip_addresses = [node.ip_addresses[0], addressOf(node.node_id)]));
    await giveSecondAddresses((id) => `198.51.100.${id}`);
    assert.equal((await visit(t, user, options)).error, undefined);
    assert.match((await visit(t, user, options, bySecondAddress)).error, /unrelated to the entry.*allowRelatedGateways/);
    const allowed = await visit(t, user, { ...options, allowRelatedGateways: true }, bySecondAddress);
    assert.deepEqual([allowed.error, allowed.exits.includes(entry)], [undefined, false]);

    await giveSecondAddresses((id) => (id === apart ? "203.0.113.1" : `198.51.100.${id}`));
    assert.deepEqual((await visit(t, user, options, bySecondAddress)).exits, [apart]);
  });

  test("an entry that drops answers gets three exits, and then loses its turn", async (t) => {
    assert.ok(exits.length > 4, "the localnet needs more exits than an entry gets");
    const { worker, setUp } = await newTab(t, await newUser(t), { dropsDeliveries: true });
    // The wait for a router is shortened.
    await worker.evaluate(() => {
      self.setTimeout = new Proxy(setTimeout, { apply: (real, _, [work, ms]) => real(work, ms === 12_000 ? 1500 : ms) });
    });
    const clientOverride = { gatewayConnection: { gatewayResponseTimeoutMs: 20_000 } };
    const first = await setUp({ clientOverride });
    const again = await setUp({ clientOverride, preferredGateway: identityOf(first.entry) });
    for (const { error } of [first, again]) assert.match(error, /the packet router .* took more than/);
    assert.equal(first.exits.length, 3);
    assert.deepEqual(again.exits.toSorted(), first.exits.toSorted());

    await worker.evaluate(() => (self.line.dropsDeliveries = false));
    const next = await setUp({ clientOverride });
    assert.deepEqual([next.error, [...next.called, ...next.exits].includes(first.entry)], [undefined, false]);
  });

  for (const hostname of ["gateway.test", null])
    test(`a gateway with a wss:// port is called only there, by its ${hostname ? "name" : "address"}`, async (t) => {
      const user = await newUser(t);
      await changeListing(user, ({ entry }) => Object.assign(entry, { hostname, wss_port: entry.ws_port }));
      const { error, calls } = await visit(t, user, WITHOUT_CHAIN, { blocked: ["wss:"] });
      assert.match(error, /cannot be reached/);
      assert.notEqual(calls.length, 0);
      for (const { url } of calls) assert.match(url, hostname ? /^wss:\/\/gateway\.test:\d+$/ : /^wss:\/\/127\.[\d.]+:\d+$/);
    });
}
