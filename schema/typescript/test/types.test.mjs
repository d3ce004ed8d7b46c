// What the package refuses before a chain is asked.
import assert from "node:assert/strict";
import { test } from "node:test";

import { Mixnet, unym } from "nyx-contracts";

import { typeOf } from "../generator/types.mjs";
import { assertCompiles, collect } from "./support.mjs";

test("the compiler finds mistakes", () => {
  assertCompiles(`
    import { Mixnet, Multisig, unym } from "nyx-contracts";
    declare const mixnet: Mixnet.SigningClient, reader: Mixnet.QueryClient, multisig: Multisig.SigningClient;
    await mixnet.execute.delegate({ node_id: 1 }, { funds: unym(5n) });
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

test("an endpoint that repeats a page is not asked for ever", async () => {
  const stuck = { queryContractSmart: async () => ({ delegations: [], start_next_after: [1, "n1"] }) };
  await assert.rejects(collect(new Mixnet.QueryClient(stuck, "n1").list.getAllDelegations()), /does not advance past/);
});

test("a schema of an unknown kind stops the generator", () => {
  assert.throws(() => typeOf({ not: { type: "string" } }), /this kind of schema/);
});
