// The choice of hops by stake. Tests that need other stakes than the localnet's change what its chain or nym-api answers.
/* global createNymMixnetClient, getTunnelState, setupMixTunnel */
import assert from "node:assert/strict";
import { createHash, generateKeyPairSync, sign } from "node:crypto";
import { test } from "node:test";

import { encodeBase58 } from "ethers";

import { network, newPage } from "./support.mjs";

/** @import { Page } from "playwright-core" */
/** @import { TestContext } from "node:test" */
/** @import { ClientOpts, HopStake, TracedNode } from "../src/page/options.js" */
/** @typedef {Record<string, (real: Buffer) => Buffer | undefined>} Answers By raw key or query. `undefined` refuses it. */

const MAX_STAKE = 2 ** 32 - 1;
const WITHOUT_CHAIN = { nymApiUrl: network.nymApiUrl };

/** @type {(path: string) => Promise<any>} */
const askApi = async (path) => (await fetch(new URL(path, network.nymApiUrl[0]))).json();
/** @type {(number: number) => number[]} */
const leb128 = (number) => (number < 128 ? [number] : [(number % 128) + 128, ...leb128(Math.floor(number / 128))]);
/** @type {(change: object) => (real: Buffer) => Buffer} */
const withFields = (change) => (real) => Buffer.from(JSON.stringify({ ...JSON.parse(String(real)), ...change }));
/** @type {(hops: HopStake[]) => string[]} */
const warned = (hops) => hops.filter(({ warning }) => warning).map(({ hop }) => hop);

const described = (await askApi("v1/nym-nodes/announced")).data.map(({ node_id: id, said: { data } }) => ({ id, ...data }));
const gateways = described.filter(({ roles }) => roles.gateway_enabled).map(({ id }) => id);
const exits = described.filter(({ exits }) => exits?.ip_packet_router).map(({ id }) => id);

/** @type {Answers} */
const OLDER_CONTRACT = { directory: withFields({ stakes: undefined }), directory_stakes: () => Buffer.of() };
/** @type {Answers} */
const UPSTREAM = { ...OLDER_CONTRACT, totals: () => Buffer.of(), '{"get_totals":{}}': () => undefined };

/**
 * A table, and the commitment to it. Nodes that `amounts` does not name have 1 NYM.
 * @type {(floors: number[], amounts?: Record<number, number>) => Answers}
 */
function committed(floors, amounts = {}) {
  const length = Math.max(...described.map(({ id }) => id), ...Object.keys(amounts).map(Number));
  const pairs = Array.from({ length }, (_, index) => [1, amounts[index + 1] ?? 1]);
  const table = Buffer.from([...floors, ...pairs.flat()].flatMap(leb128));
  const stakes = createHash("sha256").update(table).digest("hex");
  return { directory: withFields({ stakes }), directory_stakes: () => table };
}

/**
 * A page with a client that is not started. Its chain answers as `chain.answers` says at that moment.
 * @param {TestContext} t
 * @param {Answers} answers
 */
async function pageWithChain(t, answers = {}) {
  const page = await newPage(t, ["sdk", "mix-tunnel"]);
  const chain = { answers, readings: 0 };
  /** @type {string[]} */
  const warnings = [];
  page.on("console", (message) => message.type() === "warning" && warnings.push(message.text()));
  await page.route(network.nyxdUrl, async (route) => {
    const asked = String(Buffer.from(route.request().postDataJSON()?.params.data ?? "", "hex"));
    if (asked.endsWith("directory_scores")) chain.readings++;
    const change = Object.entries(chain.answers).find(([key]) => asked.endsWith(key))?.[1];
    if (!change) return route.fallback();
    // Not `route.fetch`, which fails if the page is closed meanwhile.
    const { result } = await (await fetch(network.nyxdUrl, { method: "POST", body: route.request().postData() })).json();
    const real = Buffer.from(result.response.value ?? "", "base64");
    const bytes = change(real.subarray(real.findIndex((byte, index) => index > 0 && byte < 128) + 1));
    const value = bytes && Buffer.from([10, ...leb128(bytes.length), ...bytes]).toString("base64");
    const answer = bytes ? { code: 0, value } : { code: 9, log: "unknown variant" };
    await route.fulfill({ json: { result: { response: answer } } });
  });
  await page.evaluate(async () => {
    window.nym = await createNymMixnetClient();
    window.traces = [];
    window.callbacks = { onTrace: (trace) => window.traces.push(trace), onHopStakes: (hops) => (window.hops = hops) };
  });
  return { page, chain, warnings };
}

/**
 * Starts the client anew, under a new name unless the options have one.
 * @type {(page: Page, options?: ClientOpts) => Promise<{ hops: HopStake[], nodes: TracedNode[], entry: TracedNode }>}
 */
async function start(page, options = {}) {
  await page.evaluate(async (options) => {
    await window.nym.client.stop();
    window.traces = [];
    await window.nym.client.start({ clientId: crypto.randomUUID(), ...window.callbacks, ...options });
  }, options);
  await page.waitForFunction(() => window.traces.some(({ kind }) => kind === "network"));
  return page.evaluate(() => {
    const { nodes, gateway } = window.traces.find(({ kind }) => kind === "network");
    return { hops: window.hops, nodes, entry: nodes.find(({ identity }) => identity === gateway) };
  });
}

/** @type {(page: Page, options?: ClientOpts) => Promise<HopStake[]>} */
function setUpTunnel(page, options = {}) {
  return page.evaluate(async (options) => {
    await setupMixTunnel({ ...window.callbacks, disablePoissonTraffic: true, ...options });
    return (await getTunnelState()).hops;
  }, options);
}

export function stakes() {
  test("the figures of the contract's table are those of the bonds", async (t) => {
    const { page, warnings } = await pageWithChain(t);
    const { hops, nodes } = await start(page, { requireStakeFloors: true });
    const saturation = Number((await askApi("v1/epoch/reward_params")).interval.stake_saturation_point);
    const bonded = (await askApi("v1/nym-nodes/bonded")).data;
    /** @type {(ids: number[]) => number} */
    const sum = (ids) =>
      bonded
        .filter(({ bond_information: bond }) => ids.includes(bond.node_id))
        .map(({ rewarding_details: node }) => Math.min(Number(node.operator) + Number(node.delegates), saturation))
        .reduce((sum, amount) => sum + Math.floor(amount / 1e6), 0);
    const layers = [1, 2, 3].map((layer) => nodes.filter((node) => node.layer === layer).map(({ id }) => id));
    assert.deepEqual(
      hops.map(({ stake }) => stake),
      [gateways, ...layers].map(sum),
    );
    assert.deepEqual(warnings, []);
  });

  test("mixnodes get routes in proportion to their stake", async (t) => {
    const { page, chain } = await pageWithChain(t);
    const { nodes } = await start(page);
    const [rich, poor] = [nodes.find(({ layer }) => layer === 1), nodes.find(({ layer }) => !layer)];
    chain.answers = {
      ...committed([0, 0, 0], { [rich.id]: 3000, [poor.id]: 1000 }),
      '"l1"}}': withFields({ nodes: [rich.id, poor.id] }),
    };
    await start(page, { clientOverride: { traffic: { disableMainPoissonPacketDistribution: true } } });
    await page.evaluate(() =>
      window.nym.client.rawSend({ payload: new Uint8Array(420_000), recipient: window.nym.client.selfAddress() }),
    );
    await page.waitForFunction(() => window.traces.filter(({ kind }) => kind === "sent").length >= 200);
    const sent = await page.evaluate(() => window.traces.filter(({ kind }) => kind === "sent").slice(0, 200));
    const routes = sent.flatMap(({ route, ackRoute }) => [route, ackRoute]);
    const count = routes.filter(([first]) => first.address === rich.address).length;
    // More than six standard deviations to each side of 300. An even choice gives 200.
    assert.ok(count > 245 && count < 355, `${count} of 400 routes`);
  });

  test("entries and exits follow the stake, and a named gateway is taken", async (t) => {
    const { page, chain } = await pageWithChain(t);
    for (const id of gateways.slice(0, 4)) {
      chain.answers = committed([0, 0, 0], { [id]: MAX_STAKE });
      assert.equal((await start(page)).entry.id, id);
    }
    const { nodes } = await start(page);
    const poor = nodes.find(({ id }) => id === gateways[0]);
    assert.deepEqual((await start(page, { preferredGateway: poor.identity })).entry, poor);

    for (const id of exits.slice(0, 3)) {
      const { page } = await pageWithChain(t, committed([0, 0, 0], { [id]: MAX_STAKE }));
      // Or the rich gateway would be the entry.
      await setUpTunnel(page, { preferredGateway: nodes.find((node) => node.id !== id && node.isExit).identity });
      const { route } = await page.evaluate(() => window.traces.find(({ kind }) => kind === "sent"));
      assert.equal(route.at(-1).address, nodes.find((node) => node.id === id).address);
      await page.close();
    }
  });

  test("a forged, withheld or malformed table is an error", async (t) => {
    const { page, chain } = await pageWithChain(t);
    for (const directory_stakes of [committed([0, 0, 0]).directory_stakes, () => Buffer.of()]) {
      chain.answers = { directory_stakes };
      await assert.rejects(start(page), /does not serve the table of stakes/);
    }
    for (const floors of [[0, 0], [0, 0, 2 ** 35]]) {
      chain.answers = committed(floors);
      await assert.rejects(start(page), /table of stakes is malformed/);
    }
  });

  test("without a table, gateways follow the nym-api's stakes or the client warns", async (t) => {
    const { page, chain, warnings } = await pageWithChain(t, UPSTREAM);
    for (const options of [{}, WITHOUT_CHAIN]) {
      for (const id of gateways.slice(0, 4)) {
        await page.route("**/nym-nodes/bonded", async (route) => {
          const response = await route.fetch();
          const json = await response.json();
          for (const { bond_information: bond, rewarding_details: node } of json.data)
            Object.assign(node, { operator: "0", delegates: bond.node_id === id ? "1000000000" : "0" });
          await route.fulfill({ response, json });
        });
        const { entry, hops } = await start(page, { ...options, requireStakeFloors: true });
        assert.deepEqual([entry.id, ...hops.map(({ stake }) => stake)], [id, 1000, null, null, null]);
      }
    }
    assert.deepEqual(warnings, []);

    chain.answers = OLDER_CONTRACT;
    assert.deepEqual(warned((await start(page)).hops), ["entry", "layer1", "layer2", "layer3"]);
    await page.route("**/nym-nodes/bonded", (route) => route.abort());
    assert.deepEqual(warned((await start(page, WITHOUT_CHAIN)).hops), ["entry", "layer1", "layer2", "layer3"]);
    assert.equal(warnings.filter((warning) => /stakes are unknown/.test(warning)).length, 2);
    await assert.rejects(start(page, { ...WITHOUT_CHAIN, requireStakeFloors: true }), /stakes are unknown/);
  });

  test("floors follow from the whole table, and a short layer gets another mixnode", async (t) => {
    // Ten nodes with 10 NYM each, of which the localnet has only nine.
    const amounts = Object.fromEntries(Array.from({ length: 10 }, (_, index) => [index + 1, 10]));
    const { page, chain, warnings } = await pageWithChain(t, committed([0, 0, 0], amounts));
    assert.equal((await start(page)).hops[0].floor, 50);
    chain.answers = committed([2, 0, 0]);
    const { hops } = await start(page);
    assert.deepEqual(hops.slice(1).map(({ stake }) => stake), [2, 2, 2]);
    assert.deepEqual(warnings, []);
  });

  test("a hop below its floor warns once for each figure", async (t) => {
    const { page, chain, warnings } = await pageWithChain(t, committed([0, 500, 0]));
    const { hops } = await start(page, { clientOverride: { topology: { topologyRefreshRateMs: 1000 } } });
    const { warning, ...figures } = hops[0];
    assert.deepEqual(figures, { hop: "entry", stake: gateways.length, floor: 500, narrowed: null });
    assert.deepEqual(warned(hops), ["entry"]);

    for (const floor of [7, 8]) {
      chain.answers = committed([floor, 500, 0]);
      await page.waitForFunction((floor) => window.hops[1].floor === floor, floor);
      // The second reading begins when the first has been used.
      for (const until = chain.readings + 2; chain.readings < until; ) await page.waitForRequest(network.nyxdUrl);
    }
    assert.equal(warnings[0], `mixnet: ${warning}`);
    assert.match(warnings[6], /layer 3 is \d NYM, below the floor of 8 NYM/);
    assert.equal(warnings.length, 7);

    chain.answers = committed([0, 0, 500]);
    assert.deepEqual(warned(await setUpTunnel(page)), ["exit"]);
  });

  test("a role on the chain does not count towards a floor unless the node has signed it", async (t) => {
    const { page, chain } = await pageWithChain(t);
    const { nodes } = await start(page);
    const mixnode = nodes.find(({ layer }) => layer === 1);
    const { publicKey, privateKey } = generateKeyPairSync("ed25519");
    const identity = encodeBase58(Buffer.from(publicKey.export({ format: "jwk" }).x, "base64url"));
    const json = await askApi("v1/nym-nodes/announced");
    const { said } = json.data.find(({ node_id: id }) => id === mixnode.id);
    said.data.host.keys.ed25519_identity = identity;
    Object.assign(said.data.roles, { mixnode_enabled: false, gateway_enabled: false });
    said.signature = encodeBase58(sign(null, Buffer.from(JSON.stringify(said.data)), privateKey));
    await page.route("**/announced", (route) => route.fulfill({ json }));
    const table = committed([1, 100, 0], { [mixnode.id]: 1000 });
    chain.answers = {
      ...table,
      directory: (real) => withFields({ descriptions: undefined })(table.directory(real)),
      '"limit":100}}': (real) => Buffer.from(String(real).replace(mixnode.identity, identity)),
      '"eg"}}': withFields({ nodes: [mixnode.id] }),
    };
    const { hops } = await start(page);
    assert.deepEqual(warned(hops), ["entry"]);
    // The layer has the stake of one added node.
    assert.deepEqual([hops[0].stake, hops[1].stake], [gateways.length - 1, 1]);
  });

  test("requireStakeFloors refuses a choice below its floor, and stops a client", async (t) => {
    const { page, chain } = await pageWithChain(t);
    const options = { requireStakeFloors: true, clientId: "kept" };
    const { entry } = await start(page, options);
    chain.answers = committed([0, 500, 0]);
    await assert.rejects(start(page, { requireStakeFloors: true }), /the entries is \d+ NYM, below the floor of 500/);
    assert.deepEqual((await start(page, options)).entry, entry);
    await start(page, { requireStakeFloors: true, preferredGateway: entry.identity });

    chain.answers = committed([0, 0, 500]);
    await assert.rejects(setUpTunnel(page, { requireStakeFloors: true }), /the exits is \d+ NYM/);
    const preferredIpr = described.find(({ id }) => id === exits[0]).exits.ip_packet_router;
    await setUpTunnel(page, { requireStakeFloors: true, preferredIpr });

    await start(page, { requireStakeFloors: true, clientOverride: { topology: { topologyRefreshRateMs: 1000 } } });
    await page.evaluate(() => window.nym.events.subscribeToDisconnected(({ args }) => (window.reason = args.reason)));
    chain.answers = committed([500, 0, 0]);
    const reason = await page.waitForFunction(() => window.reason);
    assert.match(await reason.jsonValue(), /layer 1 is \d NYM, below the floor of 500 NYM.*requireStakeFloors/);
    await assert.rejects(start(page, options), /layer 1 is \d NYM/);
  });
}
