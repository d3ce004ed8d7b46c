// The clients against a localnet.
import assert from "node:assert/strict";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";

import * as nyx from "nyx-contracts";

import { startLocalnet } from "../../../tests/interop/js/localnet.mjs";
import { variantsOf } from "../generator/contract.mjs";
import { camelCase, pascalCase, referenced } from "../generator/types.mjs";
import { assertCompiles, collect, nextEpoch, root, signingOf, waitingDelegations } from "./support.mjs";

const { Mixnet, NetworkMonitors, Sender, unym } = nyx;
const { report, stop } = await startLocalnet(["--demo", "--signers", "2", "--no-monitors", "--signer-port", "0"]);
after(stop);
const { addresses, contracts, endpoints, mnemonics } = report;
const chain = await nyx.connect(endpoints.rpc);

async function senderOf(role, Wallet = nyx.DirectSecp256k1HdWallet) {
  return Sender.connect(endpoints.rpc, await Wallet.fromMnemonic(mnemonics[role], { prefix: "n" }), { pollIntervalMs: 20 });
}

for (const [signing, Wallet, role] of [["direct", nyx.DirectSecp256k1HdWallet, "node-2"], ["amino", nyx.Secp256k1HdWallet, "node-3"]]) {
  test(`${signing} signing`, async () => {
    const mixnet = new Mixnet.SigningClient(await senderOf(role, Wallet), contracts.mixnet);
    const sent = await mixnet.execute.delegate({ node_id: 4 }, { funds: unym(7_000_000), memo: "<ü&>" });
    assert.equal(await signingOf(chain, sent.transactionHash), signing);
    assert.deepEqual(await waitingDelegations(mixnet, addresses[role]), [[4, "7000000"]]);

    const { host } = (await mixnet.query.getOwnedNymNode({ address: addresses[role] })).details.bond_information.node;
    // Amino JSON sorts the members of a message and escapes these characters.
    await mixnet.execute.updateNodeConfig({ update: { host: "<ü&>", custom_http_port: null } });
    const { details } = await mixnet.query.getOwnedNymNode({ address: addresses[role] });
    assert.equal(details.bond_information.node.host, "<ü&>");
    await mixnet.execute.updateNodeConfig({ update: { host } });

    // A message that is a bare string.
    const monitors = new NetworkMonitors.SigningClient(await senderOf("monitors-admin", Wallet), contracts.monitors);
    await monitors.execute.revokeAllNetworkMonitors();
  });
}

test("messages of one transaction stand or fall together, and transactions sent at once take turns", async () => {
  const sender = await senderOf("user-3");
  const mixnet = new Mixnet.SigningClient(sender, contracts.mixnet);
  const delegate = (...nodes) => sender.send(nodes.map((node_id) => mixnet.instruction({ delegate: { node_id } }, unym(5))));
  await Promise.all([delegate(1, 2), assert.rejects(delegate(3, 9999), /9999/), delegate(4)]);
  assert.deepEqual(await waitingDelegations(mixnet, sender.address), [[1, "5"], [2, "5"], [4, "5"]]);
});

test("a list gives every item once, whatever its cursor", async () => {
  const { query, list } = new Mixnet.QueryClient(chain, contracts.mixnet);
  const bonds = await collect(list.getNymNodeBondsPaged({ start_after: 2, limit: 2 }));
  assert.deepEqual(bonds.map((bond) => bond.node_id), [3, 4, 5, 6, 7, 8, 9]);
  const { delegations } = await query.getAllDelegations();
  assert.ok(delegations.length > 4);
  assert.deepEqual(await collect(list.getAllDelegations({ limit: 2 })), delegations);
});

const schemaOf = (folder) => join(root, "..", folder, "api.json");
for (const folder of readdirSync(join(root, "..")).filter((name) => existsSync(schemaOf(name)))) {
  test(`${folder}: every query is understood, and its answer has its type`, async (t) => {
    const [api, name] = [JSON.parse(readFileSync(schemaOf(folder))), pascalCase(folder)];
    const { query, list } = new nyx[name].QueryClient(chain, contracts[folder.replace("network-", "")]);
    const who = addresses[{ mixnet: "node-1", vesting: "custodian" }[folder] ?? "signer-1"];
    const [queries, checks] = [variantsOf(api.query), []];
    for (const variant of queries) {
      const [method, fields] = [camelCase(variant.name), sample(variant.fields, api.query.definitions, who)];
      const answer = await query[method](fields).catch((error) => error);
      if (answer instanceof Error) {
        // Made-up fields may name something that is not there: the contract says so after it has read the query.
        assert.match(answer.message, /query wasm contract failed/);
        assert.doesNotMatch(answer.message, /Error parsing/);
        t.diagnostic(`${method}: ${answer.message}`);
        continue;
      }
      checks.push(`const ${method}: Awaited<ReturnType<Queries["${method}"]>> = ${JSON.stringify(answer, null, 1)};`);
      if (list[method]) assert.deepEqual(await collect(list[method]({ ...fields, limit: 3 })), await collect(list[method](fields)));
    }
    assert.ok(checks.length > queries.length / 2, `${checks.length} of ${queries.length} queries were answered`);
    assertCompiles(`import { ${name} } from "nyx-contracts"; type Queries = ${name}.QueryClient["query"];\n${checks.join("\n")}`);
  });
}

// After the others, because it ends epochs.
test("moves: rewards are claimed at once, and stake is reduced and moved", async () => {
  const sender = await Sender.connect(endpoints.rpc, await nyx.DirectSecp256k1HdWallet.generate(12, { prefix: "n" }), { pollIntervalMs: 20 });
  const [mixnet, owner] = [new Mixnet.SigningClient(sender, contracts.mixnet), sender.address];
  await (await senderOf("user-1")).chain.sendTokens(addresses["user-1"], owner, unym(1000e6), "auto");
  await sender.send([1, 2, 3, 4, 5, 6, 7, 8].map((node_id) => mixnet.instruction({ delegate: { node_id } }, unym(100e6))));
  await nextEpoch(mixnet, endpoints.rpc);
  assert.deepEqual(await nyx.claimDelegatorRewards(mixnet), { claimed: [], remaining: [] });
  await nextEpoch(mixnet, endpoints.rpc);
  const balance = async () => Number((await chain.getBalance(owner, "unym")).amount);
  const before = await balance();
  const { claimed } = await nyx.claimDelegatorRewards(mixnet, { fee: { amount: unym(100_000), gas: "4000000" } });
  assert.ok(claimed.length > 1);
  assert.equal((await balance()) - before + 100_000, claimed.reduce((sum, { amount }) => sum + Number(amount.amount), 0));
  assert.deepEqual(await nyx.claimableRewards(mixnet, owner), []);

  await mixnet.execute.undelegatePart({ node_id: 1, amount: unym(10e6)[0] });
  await mixnet.execute.redelegate({ node_id: 1, to_node_id: 9, amount: unym(30e6)[0] });
  await mixnet.execute.redelegate({ node_id: 2, to_node_id: 9 });
  const moves = await collect(mixnet.list.getPendingMoves({ owner, limit: 2 }));
  assert.deepEqual(moves.map(({ node_id, to_node_id }) => [node_id, to_node_id ?? null]), [[1, null], [1, 9], [2, 9]]);
  await mixnet.execute.cancelMove({ event_id: moves[2].event_id });
  await nextEpoch(mixnet, endpoints.rpc);
  const made = await collect(mixnet.list.getDelegatorDelegations({ delegator: owner }));
  assert.deepEqual(made.map(({ amount }) => amount.amount / 1e6), [60, 100, 100, 100, 100, 100, 100, 100, 30]);
});

test("events: all that the chain has are read, and a query finds each type by its fields", async (t) => {
  const operators = ["node-2", "node-3", "node-9"].map(async (role) => new Mixnet.SigningClient(await senderOf(role), contracts.mixnet));
  const [growing, shrinking, leaving] = await Promise.all(operators);
  await growing.execute.withdrawOperatorReward();
  await growing.execute.pledgeMore({}, { funds: unym(5) });
  await shrinking.execute.decreasePledge({ decrease_by: unym(5)[0] });
  await shrinking.execute.undelegate({ node_id: 4 });
  await leaving.execute.unbondNymNode();
  await nextEpoch(growing, endpoints.rpc);

  const events = new nyx.ContractEvents(contracts);
  const emitted = async (query) => (await chain.searchTx(query)).flatMap((tx) => tx.events);
  const latest = new Map(events.parse(await emitted("tx.height>0")).map((event) => [event.type, event]));
  t.diagnostic([...latest.keys()].join(" "));
  for (const type of ["v2_undelegation", "new_periodic_vesting_account", "deposited-funds"]) assert.ok(latest.has(type), type);
  const { node_id, to_node_id, amount } = latest.get("v2_redelegation");
  assert.deepEqual([node_id, to_node_id, amount], [1, 9, unym(30e6)[0]]);
  for (const event of latest.values()) {
    const filter = Object.fromEntries(Object.entries(event).filter(([name]) => /^(type|account|epoch)$|_id$/.test(name)));
    assert.ok(events.parse(await emitted(events.query(filter)), filter).length, events.query(filter));
  }
});

/** The least that a schema allows: numbers are 1, and text is an address. */
function sample(schema, definitions, text) {
  if (schema.$ref) return sample(definitions[referenced(schema)], definitions, /Decimal|Percent|Uint/.test(schema.$ref) ? "1" : text);
  const [first] = schema.allOf ?? schema.oneOf ?? [];
  if (first) return sample(first, definitions, text);
  if (schema.type !== "object") return schema.enum?.[0] ?? { integer: 1, string: text, array: [], boolean: false }[schema.type];
  return Object.fromEntries((schema.required ?? []).map((name) => [name, sample(schema.properties[name], definitions, text)]));
}
