// Where an answer comes from and how old it is, without a browser and a chain.
import assert from "node:assert/strict";
import { test } from "node:test";

globalThis.location = new URL("file:///");
const [{ Reading, heights, shared }, { ranked }, { matches, nodeTable }, { Refusal }] =
  await Promise.all(["reading", "history-server", "nodes", "http"].map((name) => import(`../web/read/${name}.js`)));

test("a shared answer keeps its own height, and is read again once a transaction has outdated it", async (t) => {
  t.after(() => (heights.needed = 0));
  let tip = 5;
  const read = shared(60_000, async (ask) => {
    const height = tip;
    await new Promise(setImmediate);
    ask.saw(height);
    return height;
  });
  async function labelled() {
    const ask = new Reading();
    ask.saw(tip);
    return [await read(ask), ask.height];
  }
  const first = labelled();
  tip = 6;
  assert.deepEqual(await Promise.all([first, labelled()]), [[5, 5], [5, 5]]);
  heights.needed = 6;
  assert.deepEqual(await labelled(), [6, 6]);
  tip = 7;
  assert.deepEqual(await labelled(), [6, 6]);
});

test("the best history server is ready and up to date, and covers the most time", () => {
  const server = (name, covered) => ({ name, covered: { checked_height: 9, first_time: 0, time: 100_000, gaps: [], ...covered } });
  const servers = [
    server("reading", { checked_height: null }), server("behind", { time: 90_000 }), server("young", { first_time: 80_000 }),
    server("gap", { gaps: [{ from_time: 10, to_time: 20 }] }), server("whole", { time: 99_990 }),
  ];
  assert.deepEqual(ranked(servers).map(({ name }) => name), ["whole", "gap", "young", "behind", "reading"]);
});

test("a number in the filter is an ID, and a key matches only from its start", () => {
  const nodes = [{ id: 2, keys: ["Abc9"], words: ["Alice", "10.0.0.1"] }, { id: 12, keys: ["x2abc"], words: ["Bob 2", "10.0.2.2"] }];
  for (const [typed, ids] of [["2", [2]], [" Node 12", [12]], ["#2", [2]], ["abc", [2]], ["0.2.", [12]], ["bob", [12]], ["", [2, 12]], ["7", []]]) {
    assert.deepEqual(nodes.filter((node) => matches(typed, node)).map(({ id }) => id), ids, typed);
  }
});

test("nodes come from the nym-api's table with its height, or else from the chain with the reason and without yields", async () => {
  const costs = (margin, amount) => ({ profit_margin_percent: margin, interval_operating_cost: { amount } });
  const bonded = { bond_information: { node_id: 3, node: {} }, rewarding_details: { operator: "30", delegates: "20.5", cost_params: costs("0.1", "7") } };
  const contract = {
    getNymNodesDetailedPaged: async () => [bonded],
    getRoleAssignment: async ({ role }) => ({ nodes: role === "l2" ? [3] : [] }),
    getRewardingParams: async () => ({ interval: { stake_saturation_point: "200" } }),
  };
  async function read(api) {
    const ask = Object.assign(new Reading(), { api, query: () => contract, list: () => contract, atOneHeight: (load) => load(ask) });
    const [{ role, saturated, expected, score, rise }] = await nodeTable(ask, 5n);
    return { row: [role, saturated, expected, score, rise], height: ask.height, caveats: [...ask.caveats].join() };
  }
  const row = { ...bonded, role: "xg", saturation: "0.5", score: "0.57", expected_yield: "0.12", cost_rise: { queued: costs("0.3", "6") } };
  assert.deepEqual(await read(async (path) => path.endsWith("?amount=5") && { height: 8, nodes: [row] }),
    { row: ["xg", 0.5, 0.12, 57, { margin: 0.3, cost: undefined }], height: 8, caveats: "" });
  for (const [api, why] of [[() => Promise.reject(new Refusal("404", { cause: "" })), /has no table of nodes/], [async () => ({ nodes: 7 }), /Unexpected response/]]) {
    const { row, caveats } = await read(api);
    assert.deepEqual(row, ["l2", 0.25, undefined, undefined, undefined]);
    assert.match(caveats, why);
  }
});
