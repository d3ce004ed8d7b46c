// Typed events, without a chain.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { ContractEvents, unym } from "nyx-contracts";

import { eventFields } from "../dist/event-fields.js";
import { assertCompiles, root } from "./support.mjs";

const events = new ContractEvents({ mixnet: "n1mixnet", ecash: "n1ecash" });
const emitted = (type, attributes, _contract_address = "n1mixnet") => ({
  type: `wasm-${type}`,
  attributes: Object.entries({ _contract_address, ...attributes }).map(([key, value]) => ({ key, value: `${value}` })),
});
const upstream = { created_at: 7, delegator: "n1a", mix_id: 2 };

for (const [contract, file] of [["mixnet", "events.rs"], ["vesting", "events.rs"], ["ecash", "constants.rs"]]) {
  test(`${contract}: the names of events and attributes are those of the Rust source`, () => {
    const constants = readFileSync(join(root, "../../contracts", contract, "src", file), "utf8").match(/(?<=: &str =\s+")[^"]+/g);
    const attributes = Object.values(eventFields[contract]).flatMap(Object.entries).flatMap(([name, field]) => field.attributes ?? name);
    assert.deepEqual([...Object.keys(eventFields[contract]), ...attributes].filter((name) => !constants.includes(name)), []);
    // Every mixnet event has a type, except for changes of settings and the bookkeeping of the queues.
    const expected = constants.filter((name) => name.startsWith("v2_") && !/_(update|events)$/.test(name));
    assert.deepEqual(expected.filter((name) => !eventFields[contract][name]), []);
  });
}

test("an event is read with and without the attributes that upstream lacks", () => {
  const ours = { ...upstream, account: "n1a", node: 2, principal: "18446744073709551617unym", reward: "0unym", msg_index: 0 };
  const common = { type: "v2_undelegation", node_id: 2, account: "n1a", created_at: 7 };
  assert.deepEqual(events.parse([upstream, ours].map((attributes) => emitted("v2_undelegation", attributes))), [
    common,
    { ...common, principal: unym(2n ** 64n + 1n)[0], reward: unym(0)[0] },
  ]);
});

test("a grant's start is read in our form and in upstream's", () => {
  const grants = ["17", "17.000000000"].map((start_time) =>
    emitted("new_periodic_vesting_account", { owner: "n1a", amount: "5unym", start_time }, "n1vesting"));
  assert.deepEqual(new ContractEvents({ vesting: "n1vesting" }).parse(grants).map(({ start_time }) => start_time), [17, 17]);
});

test("dropped requests and returned delegations name their node", () => {
  const dropped = ["v2_redelegation", "v2_partial_undelegation", "v2_pledge_increase", "v2_pledge_decrease", "v2_nymnode_unbonding"]
    .map((type) => emitted(type, { created_at: 7, error_message: "gone", delegator: "n1a", node_id: 2 }));
  const returned = emitted("v2_delegation", { delegator: "n1a", delegation_target: 2 });
  assert.deepEqual(events.parse([...dropped, returned]).map(({ node_id }) => node_id), Array(6).fill(2));
});

test("other contracts' events are ignored, and malformed ones of ours are reported", () => {
  const foreign = ["n1other", "n1ecash"].map((address) => emitted("v2_undelegation", upstream, address));
  assert.deepEqual(events.parse([...foreign, emitted("v2_later", {}), { type: "wasm-ownership_transfer", attributes: [] }]), []);
  for (const attributes of [{}, { ...upstream, mix_id: "" }, { ...upstream, reward: "15" }]) {
    assert.throws(() => events.parse([emitted("v2_undelegation", attributes)]), /has no valid/);
  }
  for (const contracts of [{}, { mixnet: undefined }]) assert.throws(() => new ContractEvents(contracts), /address is missing/);
});

test("a filter makes a query and selects events", () => {
  const type = "v2_undelegation";
  assert.equal(events.query({ type, node_id: 2, account: undefined }), `wasm-${type}._contract_address='n1mixnet' AND wasm-${type}.mix_id='2'`);
  const all = [emitted(type, { ...upstream, mix_id: 3 }), emitted("v2_pending_undelegation", upstream), emitted(type, upstream)];
  assert.deepEqual(events.parse(all, { type, node_id: 2 }), [{ type, node_id: 2, account: "n1a", created_at: 7 }]);
  for (const wrong of [{ account: "it's" }, { mix_id: 2 }, { reward: unym(1)[0] }, { type: "later" }, { type: "ownership_transfer" }]) {
    assert.throws(() => events.query({ type, ...wrong }), RangeError);
  }
});

test("the compiler tells events apart", () => {
  assertCompiles(`
    import { ContractEvents } from "nyx-contracts";
    declare const events: ContractEvents;
    const [event] = events.parse([]);
    if (event.type === "ticket_payout") event.tickets satisfies number;
    // @ts-expect-error: only some events have a node
    event.node_id;
    const [left] = events.parse([], { type: "v2_undelegation", node_id: 1 });
    left.account satisfies string;
    // @ts-expect-error: upstream reports no reward
    left.reward.amount;
    // @ts-expect-error: a field of other events
    events.query({ type: "v2_advance_epoch", node_id: 1 });
    // @ts-expect-error: nodes are numbers
    events.query({ type: "v2_delegation", node_id: "1" });
  `);
});
