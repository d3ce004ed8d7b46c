// What the explorer works out about stake, without a browser and a chain.
import assert from "node:assert/strict";
import { test } from "node:test";

import { base64, fromHex } from "../web/read/bytes.js";
import { Message, encode } from "../web/read/protobuf.js";

globalThis.location = new URL("file:///");
const [{ chances }, { monthlyEarnings }, { realisedYields }, { betterNode, breakdown, weakness }, { Refusal }, { roles, waiting }, { Reading, known }, { settings }] =
  await Promise.all(["draw", "earnings", "history", "holdings", "http", "mixnet", "reading", "settings"].map((name) => import(`../web/read/${name}.js`)));
Object.assign(settings, { rpc: new URL("http://127.0.0.1/"), history: location });
const { shareOf, standing } = await import("../web/read/hops.js");
known.mixnet = "n1m";
const coin = (amount, denom = "unym") => ({ amount: String(amount), denom });

test("roles come from one block, also if the epoch turns between two queries", async (t) => {
  const byHeight = { 7: { eg: [1], xg: [2] }, 8: { eg: [2], xg: [1] } };
  let answered = 0;
  t.mock.method(globalThis, "fetch", async (_, { body }) => {
    const { data, height = answered++ ? "8" : "7" } = JSON.parse(body).params;
    const { role } = JSON.parse(new Message(fromHex(data)).text(2)).get_role_assignment;
    return Response.json({ result: { response: { height, value: base64(encode({ 1: JSON.stringify({ nodes: byHeight[height][role] ?? [] }) })) } } });
  });
  const ask = new Reading();
  assert.deepEqual([...(await roles(ask))], [[1, "eg"], [2, "xg"]]);
  assert.deepEqual([ask.height, [...ask.sources.get("127.0.0.1")]], [7, ["mixnet contract"]]);
  fetch.mock.resetCalls();
  assert.deepEqual([...(await roles(new Reading()))], [[2, "eg"], [1, "xg"]]);
  assert.equal(fetch.mock.callCount(), 6);
});

test("an account's total has every NYM once, and no other token", async () => {
  const events = [
    { delegate: { owner: "me", node_id: 1, amount: coin(100) } }, { delegate: { owner: "other", node_id: 9, amount: coin(1) } },
    { nym_node_pledge_more: { node_id: 9, amount: coin(200) } }, { nym_node_pledge_more: { node_id: 1, amount: coin(1) } },
    { nym_node_decrease_pledge: { node_id: 9, decrease_by: coin(1) } }, { update_active_set: {} },
  ].map((kind) => ({ event: { kind, created_at: 1 } }));
  const list = () => ({ getPendingEpochEvents: async () => events, getPendingMoves: async () => [{ event_id: 0, owner: "me", node_id: 1, to_node_id: 2, amount: coin(1) }] });
  const queued = (node) => waiting({ list, selfDescription: async () => ["", "1.7.0"] }, "me", node);
  assert.equal((await queued()).length, 2);
  assert.deepEqual(breakdown({
    balances: [coin(1, "unyx"), coin(2n ** 60n)], node: { bond_information: { original_pledge: coin(50) } }, operatorReward: "3", requests: await queued(9),
    delegations: [{ amount: "10", earned: "4" }, { amount: "20", earned: "0" }], unpaid: [coin(6)], grant: { locked: coin(70), spendable: coin(8) },
  }), { balance: 2n ** 60n, delegated: 30n, pledged: 50n, queued: 300n, rewards: 7n, vesting: 78n, unpaid: 6n });
});

test("stake is pointed out for the worst reason, and not for what is unknown", () => {
  const costs = (margin, cost) => ({ profit_margin_percent: String(margin), interval_operating_cost: coin(cost) });
  const node = (delegates = 500, margin = 0.2, cost = 0) => ({ bond_information: { node_id: 1 }, rewarding_details: { operator: 100, delegates, cost_params: costs(margin, cost) } });
  const terms = {
    limits: { profit_margin: { minimum: "0", maximum: "1" }, interval_operating_cost: { minimum: "0", maximum: "1000000" } }, coming: new Map(), assigned: new Map(),
    budget: 100, saturationPoint: 1000, alpha: 0.3, places: 10, activeWork: 0.1, epochsInInterval: 10, epochSeconds: 3600,
  };
  const queued = (margin) => ({ coming: new Map([[1, costs(margin, 0)]]) });
  for (const [expected, facts, changes] of [
    [undefined, {}], [undefined, { node: null }], [undefined, { performance: 90, roleShare: 0.01 }], [undefined, { node: node(950) }], [undefined, {}, queued(0.1)],
    [undefined, {}, { budget: 0 }], [undefined, { roleShare: 0 }, { assigned: new Map([[1, "eg"]]) }], [undefined, { isPledge: true, node: node(5000, 1) }],
    ["unbonded idle", { bonded: false, node: null }], ["leaving", { bonded: false, performance: 0 }], ["down idle", { performance: 0 }], ["undrawn idle", { roleShare: 0 }],
    ["costs idle", { node: node(500, 1) }], ["costs idle", { node: node(500, 0.2, 100) }], ["rise", { performance: 50 }, queued(0.3)],
    ["seldom", { roleShare: 1, activeShare: 0.4 }, { assigned: new Map([[1, "stb"]]) }], [undefined, { activeShare: 0.5 }], [undefined, { activeShare: 0.4 }, { assigned: new Map([[1, "eg"]]) }],
    ["score", { performance: 89 }], ["score", { performance: 89, isPledge: true }, queued(0.3)], ["saturated", { node: node(1100) }],
  ]) {
    const found = weakness({ ...terms, ...changes }, { bonded: true, node: node(), ...facts });
    assert.equal(found && found.cause + (found.idle ? " idle" : ""), expected, JSON.stringify(facts));
  }
});

test("earnings add up by node and UTC month, with empty months and without claims", () => {
  const row = (time, node_id, amount, kind = "earned_as_delegator") => ({ time: Date.parse(time) / 1000, node_id, amount, kind });
  assert.deepEqual(monthlyEarnings({
    since: "2026-12-30", until: "2027-02-01",
    rows: [row("2026-12-31T23:59:59Z", 1, "5"), row("2026-12-31T23:59:59Z", 1, "2", "earned_as_operator"), row("2027-01-05", 1, "7", "claimed"), row("2027-02-01", 2, "9")],
  }), { months: ["2026-12", "2027-01", "2027-02"], nodes: [{ id: 2, total: 9n, amounts: [0n, 0n, 9n] }, { id: 1, total: 7n, amounts: [7n, 0n, 0n] }] });
});

test("a move is advised only to an active, well scored node that pays a tenth more with the moved stake", () => {
  const costs = (margin) => ({ profit_margin_percent: String(margin), interval_operating_cost: coin(0) });
  const node = (node_id, delegates, margin, is_unbonding) => ({ bond_information: { node_id, is_unbonding }, rewarding_details: { operator: 100, delegates, cost_params: costs(margin) } });
  const terms = {
    limits: { profit_margin: { minimum: "0", maximum: "1" }, interval_operating_cost: { minimum: "0", maximum: "9" } }, coming: new Map(),
    assigned: new Map([[1, "eg"], [2, "l1"], [3, "xg"], [4, "stb"]]), budget: 100, saturationPoint: 1000, alpha: 0.3, places: 10, activeWork: 0.1, epochsInInterval: 10, epochSeconds: 3600,
  };
  // Node 1 is at 200% of saturation, so it pays half as much as one below saturation.
  const advice = (others, delegation, changes) => betterNode({ ...terms, ...changes }, { node: node(1, 1900, 0.2), weak: { cause: "saturated" }, amount: 100, ...delegation },
    others.map((other) => ({ performance: 100, ...(other.node ? other : { node: other }) })));
  const { node_id, here, there } = advice([node(3, 100, 0.3), node(2, 100, 0.2)]);
  assert.deepEqual([node_id, Number((there / here).toFixed(6))], [2, 2]);
  assert.equal(advice([node(2, 100, 0.55)])?.node_id, 2);
  for (const [why, ...given] of [
    ["not a tenth more", [node(2, 100, 0.57)]], ["the amount saturates it", [node(2, 100, 0.2)], { amount: 1800 }],
    ["seldom active", [{ node: node(2, 100, 0.2), activeShare: 0.5 }]], ["earlier advice fills it", [{ node: node(2, 100, 0.2), advised: 1700 }]],
    ["drawn for the first time in a week", [{ node: node(2, 100, 0.2), activeShare: 0 }]],
    ["on standby or without a role", [node(4, 100, 0), node(5, 100, 0)]], ["leaving", [node(2, 100, 0, true)]],
    ["a low or unknown score", [{ node: node(2, 100, 0), performance: 89 }, { node: node(3, 100, 0), performance: undefined }]],
    ["a queued rise", [node(2, 100, 0.2)], {}, { coming: new Map([[2, costs(0.9)]]) }], ["the same node", [node(1, 1900, 0.2)], { weak: { cause: "undrawn", idle: true } }],
  ]) assert.equal(advice(...given), undefined, why);
  assert.equal(advice([node(2, 100, 0.2)], { activeShare: 0.25 }).here, here / 4);
  assert.equal(advice([node(2, 100, 0.9)], { weak: { cause: "down", idle: true } }).here, 0);
  assert.equal(advice([node(2, 100, 0.7)], {}, { coming: new Map([[1, costs(0.9)]]) }).node_id, 2);
});

test("realised yields are read by window, and what is no figure is left out", async () => {
  const read = (api) => realisedYields({ note() {}, api });
  assert.equal(await read(() => Promise.reject(new Refusal())), undefined);
  const node = { node_id: 4, yield: [0.1, null], days: [30, 0], role_share: ["x", 0.9], active_share: [-1, 0.6], cost_changes: [2, -1] };
  const { nodes } = await read(async () => ({ until: "2027-01-03", windows: [30, 7], costs_since: null, nodes: [node] }));
  assert.equal(JSON.stringify([...nodes.get(4)]), '[[7,{"days":0,"roleShare":0.9,"activeShare":0.6}],[30,{"yearly":0.1,"days":30,"costChanges":2}],[365,{}]]');
});

const ANY = { entry: true, exit_nr: true, exit_ipr: true, mixnode: true };

test("the chance of a role is within five points of drawing the roles one by one", (t) => {
  const DRAWS = 5000;
  let seed = 123_456_789;
  const random = () => (seed = (seed * 48_271) % 2_147_483_647) / 2_147_483_647;
  const nodes = Array.from({ length: 100 }, (_, id) => ({
    id, saturation: random(), choosing: 0.9 + random() / 10, offers: { entry: id % 2 === 0, exit_nr: id % 4 === 0, exit_ipr: id % 8 !== 0, mixnode: id % 3 !== 0 }, active: 0, standby: 0,
  })).map((node) => ({ ...node, weight: node.saturation * node.choosing ** 20 }));
  const stages = [[8, (offers) => offers.entry], [6, (offers) => offers.exit_nr && offers.exit_ipr], [15, (offers) => offers.mixnode], [10, () => true, "standby"]];
  for (let draw = 0; draw < DRAWS; draw++) {
    const taken = new Set();
    for (const [places, isEligible, result = "active"] of stages) {
      const left = nodes.filter((node) => !taken.has(node) && isEligible(node.offers));
      for (let place = 0; place < places && left.length; place++) {
        let ticket = random() * left.reduce((sum, { weight }) => sum + weight, 0);
        const [winner] = left.splice(left.findIndex(({ weight }) => (ticket -= weight) < 0), 1);
        taken.add(winner);
        winner[result] += 1 / DRAWS;
      }
    }
  }
  const estimated = chances(nodes, { entry_gateways: 8, exit_gateways: 6, mixnodes: 15, standby: 10 });
  const error = Math.max(...nodes.flatMap((node) => ["active", "standby"].map((result) => Math.abs(estimated.get(node.id)[result] - node[result]))));
  t.diagnostic(`largest difference: ${error.toFixed(3)}`);
  assert.ok(error < 0.05);
});

test("nodes without weight share the places that are left, and a node without offers gets none", () => {
  const node = (choosing, offers = ANY) => ({ saturation: "1", choosing, offers });
  const active = (mixnodes) => [...chances([node("0.3"), node("0"), node("0"), node("1", null)], { entry_gateways: 0, exit_gateways: 0, mixnodes, standby: 0 }).values()]
    .map((chance) => Number(chance.active.toFixed(3)));
  assert.deepEqual([0, 2, 9].map(active), [[0, 0, 0, 0], [1, 0.5, 0.5, 0], [1, 1, 1, 0]]);
});

test("a hop is below its floor only with less stake, and a service that nobody offers is not", () => {
  const one = [{ node_id: 1, stake: 500 }];
  for (const [hop, stake, floor, nodes, expected] of [
    ["layer1", 100, 100, one, "held"], ["vpn_exit", 99, 100, one, "below"], ["layer1", 100, 0, one, "unset"], ["layer1", null, 0, one, "unset"],
    ["layer3", 0, 100, [], "below"], ["mixnet_entry", 0, 100, [], "below"], ["layer2", null, 0, [], "empty"],
    ["vpn_entry", 0, 100, [], "not offered"], ["packet_router", null, 0, [], "not offered"],
  ]) assert.equal(standing({ hop, stake, floor, nodes }), expected, `${hop}: ${stake} of ${floor}`);
});

test("a node's share is of all weights, not of the stake that counts for the floor, and is even without weights", () => {
  const shares = (...weights) => [0, 1, 2, 3].map((id) => shareOf({ stake: 10, nodes: weights.map((stake, node_id) => ({ node_id, stake })) }, id));
  assert.deepEqual(shares(10, 30, 0), [0.25, 0.75, 0, undefined]);
  assert.deepEqual(shares(0, 0), [0.5, 0.5, undefined, undefined]);
});
