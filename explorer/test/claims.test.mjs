// What the pages claim about times, the quorum, proposals and failures, without a browser and a chain.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { period, roughPeriod } from "../web/read/durations.js";
import { failureIn, wasSurplus } from "../web/read/failures.js";
import { withMovesJoined } from "../web/read/moves.js";
import { Message, encode } from "../web/read/protobuf.js";

globalThis.location = new URL("file:///");
const [{ awaited, margin, stateOf, votesNeeded }, { floorsIn, present }] = await Promise.all(["quorum", "values"].map((name) => import(`../web/read/${name}.js`)));

test("a duration is exact, and an age is never rounded up", () => {
  const seconds = (text) => [...text.matchAll(/(\d+) (\w)/g)].reduce((sum, [, number, unit]) => sum + number * { d: 86_400, h: 3600, m: 60, s: 1 }[unit], 0);
  assert.deepEqual([0.9, 119.9, 60 * 3600, 86_401].map(period), ["0 s", "1 min 59 s", "2 days 12 h", "1 day 1 s"]);
  for (let length = 1; length < 1e9; length = Math.ceil(length * 1.01)) {
    assert.equal(seconds(period(length)), length);
    assert.ok(seconds(roughPeriod(length + 0.9)) <= length && seconds(roughPeriod(length)) > length * 0.66, `${length}`);
  }
});

test("the margin is good only if all members can sign and one may fail", () => {
  const judged = (states, threshold) => Object.values(margin(states.split(","), threshold)).join(": ");
  assert.match(judged("ready,ready,ready", 2), /^good: .*3 of 3.*even if 1 more fails/);
  assert.match(judged("ready,ready,ready,no share", 2), /^warn: .*3 of 4.*even if 1 more fails/);
  assert.match(judged("ready,ready,ready,no share,no share", 3), /^warn: .*3 of 5.*If one more fails, no ticketbook/);
  assert.match(judged("ready,keyless,disabled", 2), /^bad: .*No ticketbook can be issued\.$/);
  assert.match(judged("ready,unasked,silent", 2), /^warn: .*cannot ask 1/);
  assert.match(judged("no share", undefined), /^bad: .*no key/);
  const status = { hasSigningKeys: true, signerDisabled: false, dkgEcashEpochId: 4 };
  assert.deepEqual([status, undefined, { ...status, dkgEcashEpochId: 3 }, { ...status, hasSigningKeys: false }, { ...status, signerDisabled: true }].map((one) => stateOf(one, 4)),
    ["ready", "silent", "keyless", "keyless", "disabled"]);
});

test("a ceremony waits for those who have not done their part of its phase", () => {
  const done = { complete_dealings: 5, key_share_submitted: true, key_share_verified: true, votes: 2 };
  const dealers = [{ ...done, dealer: "a" }, { ...done, dealer: "b", complete_dealings: 4, key_share_verified: false }, { dealer: "new", complete_dealings: 0, votes: 0 }];
  const ceremony = { voters: ["a", "b", "new", "away"], dealers, dealings: 5 };
  const phases = ["public_key_submission", "dealing_exchange", "verification_key_submission", "verification_key_validation", "verification_key_finalization"];
  assert.deepEqual(phases.map((phase) => awaited(phase, ceremony)), [["away"], ["b", "new"], ["new"], ["new"], ["b"]]);
  assert.deepEqual(awaited("dealing_exchange", { ...ceremony, holders: ["a", "b"] }), ["b"]);
});

test("the votes needed are rounded as cw3 rounds them", () => {
  const needed = (percentage, total_weight) => votesNeeded({ absolute_percentage: { percentage, total_weight } }).needed;
  assert.deepEqual([needed("0.666666666666666666", 3), needed("0.666666666666666667", 3), needed("0.67", 3), needed("0.55", 100), needed("1", 4)], [2, 2, 3, 55, 4]);
  assert.deepEqual(votesNeeded({ threshold_quorum: { threshold: "0.5", quorum: "0.8", total_weight: 5 } }), { needed: 4, total: 5 });
  assert.deepEqual(votesNeeded({ absolute_count: { weight: 2, total_weight: 7 } }), { needed: 2, total: 7 });
});

test("present values are those of the fields that a message sets", async () => {
  assert.deepEqual(floorsIn(Uint8Array.of(0, 0xac, 2, 5)), { layer: "0", entry: "300000000", exit: "5000000" });
  assert.deepEqual(floorsIn(new Uint8Array()), { layer: "0", entry: "0", exit: "0" });
  const ask = { query: () => ({ getStateParams: async () => ({ operators_params: { minimum_pledge: 1, profit_margin: 2 }, delegations_params: 3 }) }) };
  const given = { update: { operators_params: { minimum_pledge: 9, profit_margin: null }, delegations_params: null } };
  assert.deepEqual(await present(ask, "mixnet update_contract_state_params", given), { update: { operators_params: { minimum_pledge: 1 } } });
  assert.equal(await present(ask, "mixnet constructor", {}), undefined);
});

test("only a step of the epoch that others have completed is no failure", () => {
  const call = (contract, source) => ({ type: "/cosmwasm.wasm.v1.MsgExecuteContract", value: new Message(encode({ 2: contract, 3: source })) });
  const isSurplus = (cause, ...messages) => wasSurplus({ messages, outcome: { code: 5, log: `failed to execute message; message index: 0: ${cause}` } }, "n1m");
  const approval = call("n1m", '{"approve_epoch":{}}');
  const errors = readFileSync(new URL("../../contracts/mixnet/src/error.rs", import.meta.url), "utf8").replaceAll("{current}", "7");
  for (const cause of ["the current epoch is 7", "the next epoch is being prepared", "roles are not being assigned", "the rewarders still have time to approve"]) {
    assert.ok(errors.includes(`"${cause}`) && isSurplus(cause, approval), cause);
    assert.ok(!isSurplus(cause, call("n1x", '{"approve_epoch":{}}')) && !isSurplus(cause, approval, call("n1m", '{"delegate":{}}')), cause);
  }
  assert.ok(!isSurplus("only a rewarder may do this", approval));
  assert.deepEqual(failureIn("failed to execute message; message index: 1: message index: 0: no"), { at: 1, cause: "message index: 0: no" });
  assert.deepEqual(failureIn("out of gas"), { at: undefined, cause: "out of gas" });
});

test("a redelegation is one row, in which nothing comes in or goes out", () => {
  const row = (kind, node_id, amount, change) => ({ kind, node_id, amount, fee: "0", transaction: "AB", change: { balance: "0", vesting: "0", staked: "0", rewards: "0", ...change } });
  const [from, to] = [row("redelegated_from", 1, "47", { balance: "7", staked: "-40", rewards: "-7" }), row("redelegated_to", 2, "-40", { staked: "40" })];
  const move = { ...row("redelegated", 1, "-40", { balance: "7", rewards: "-7" }), to_node_id: 2 };
  assert.deepEqual(withMovesJoined([to, from, to, from, to, from]), [to, move, move, from]);
});
