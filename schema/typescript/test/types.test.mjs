// What the package refuses before a chain is asked.
import assert from "node:assert/strict";
import { test } from "node:test";

import { Mixnet, claimDelegatorRewards, unym } from "nyx-contracts";

import { typeOf } from "../generator/types.mjs";
import { assertCompiles, collect } from "./support.mjs";

test("the compiler finds mistakes", () => {
  assertCompiles(`
    import { Mixnet, Multisig, unym } from "nyx-contracts";
    declare const mixnet: Mixnet.SigningClient, reader: Mixnet.QueryClient, multisig: Multisig.SigningClient;
    await mixnet.execute.delegate({ node_id: 1 }, { funds: unym(5n) });
    await mixnet.execute.undelegatePart({ node_id: 1, amount: unym(5)[0] });
    await mixnet.execute.redelegate({ node_id: 1, to_node_id: 2 });
    for await (const { event_id } of mixnet.list.getPendingMoves({ owner: "n1" })) await mixnet.execute.cancelMove({ event_id });
    await multisig.execute.vote({ proposal_id: 1, vote: "yes" });
    await multisig.query.vote({ proposal_id: 1, voter: "n1" });
    // @ts-expect-error: a missing field
    await mixnet.execute.delegate();
    // @ts-expect-error: a misspelt field
    await mixnet.query.getNymNodeBondsPaged({ startAfter: 1 });
    // @ts-expect-error: funds in the place of fields
    await mixnet.execute.pledgeMore({ funds: unym(5) });
    // @ts-expect-error: amounts are text
    await mixnet.execute.decreasePledge({ decrease_by: { denom: "unym", amount: 5 } });
    // @ts-expect-error: no such role
    await mixnet.query.getRoleAssignment({ role: "l4" });
    // @ts-expect-error: the node may not be there
    (await mixnet.query.getNymNodeDetails({ node_id: 1 })).details.bond_information;
    // @ts-expect-error: items have types
    for await (const bond of mixnet.list.getNymNodeBondsPaged()) bond.host;
    // @ts-expect-error: nobody to sign
    reader.execute;
  `);
});

test("an amount is exact or refused", () => {
  assert.deepEqual(unym(2n ** 64n + 1n), [{ amount: "18446744073709551617", denom: "unym" }]);
  for (const amount of [1.5, -1, -1n, 2 ** 53, "1e6", ""]) assert.throws(() => unym(amount), Error, `${amount}`);
});

test("a claim leaves out what the contract would refuse or pay nothing for, and keeps to its limit", async () => {
  const delegations = [1, 2, 3, 4, 5, 6].map((node_id) => ({ node_id, proxy: node_id === 6 ? "n1vesting" : null }));
  const reward = ({ node_id }) => ({ amount_earned: node_id === 4 ? null : unym(node_id - 1)[0], node_still_fully_bonded: node_id !== 5 });
  const chain = { queryContractSmart: async (_, { get_pending_delegator_reward: asked }) => (asked ? reward(asked) : { delegations }) };
  const mixnet = new Mixnet.SigningClient({ chain, address: "n1a", send: async (all) => all.map(({ msg }) => msg) }, "n1");
  const { transaction, remaining } = await claimDelegatorRewards(mixnet, { limit: 1 });
  assert.deepEqual([transaction, remaining], [[{ withdraw_delegator_reward: { node_id: 3 } }], [{ node_id: 2, amount: unym(1)[0] }]]);
  for (const limit of [0, 1.5, 101]) await assert.rejects(claimDelegatorRewards(mixnet, { limit }), RangeError);
});

test("an endpoint that repeats a page is not asked for ever", async () => {
  const stuck = { queryContractSmart: async () => ({ delegations: [], start_next_after: [1, "n1"] }) };
  await assert.rejects(collect(new Mixnet.QueryClient(stuck, "n1").list.getAllDelegations()), /does not advance past/);
});

test("a schema of an unknown kind stops the generator", () => {
  assert.throws(() => typeOf({ not: { type: "string" } }), /this kind of schema/);
});
