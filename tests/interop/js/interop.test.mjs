// CosmJS and @nymproject/contract-clients, unmodified, against nyxlet and our contracts.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { report, signer } from "./chain.mjs";
import "./clients/mixnet.mjs";
import { unused } from "./clients/published.mjs";
import "./clients/quorum.mjs";
import "./clients/vesting.mjs";
import { contractsFolder } from "./localnet.mjs";

test("CosmJS uploads, instantiates, executes and queries", async () => {
  const { address, client } = await signer("user-1");
  assert.equal(await client.getChainId(), report.chain_id);
  assert.equal(address, report.addresses["user-1"]);

  const wasm = readFileSync(join(contractsFolder, "cw4_group.wasm"));
  const upload = await client.upload(address, wasm, 1.4);
  assert.equal(upload.checksum, createHash("sha256").update(wasm).digest("hex"));
  const members = [{ addr: address, weight: 2 }];
  const made = await client.instantiate(address, upload.codeId, { admin: address, members }, "a group", 1.4, { admin: address });

  const added = report.addresses["user-2"];
  const update = { update_members: { remove: [], add: [{ addr: added, weight: 5 }] } };
  const executed = await client.execute(address, made.contractAddress, update, 1.4);
  const wasmEvent = executed.events.find((event) => event.type === "wasm");
  assert.deepEqual(
    wasmEvent.attributes.map(({ key, value }) => [key, value]).slice(0, 3),
    [["_contract_address", made.contractAddress], ["action", "update_members"], ["added", "1"]],
  );
  assert.deepEqual(await client.queryContractSmart(made.contractAddress, { total_weight: {} }), { weight: 7 });
  assert.deepEqual(
    await client.queryContractSmart(made.contractAddress, { member: { addr: added } }),
    { weight: 5 },
  );
  assert.equal(Buffer.from(await client.queryContractRaw(made.contractAddress, Buffer.from("total"))).toString(), "7");

  const { client: stranger, address: theirs } = await signer("user-3");
  await assert.rejects(stranger.execute(theirs, made.contractAddress, update, 1.4), /NotAdmin|not admin|Caller is not admin/i);

  const found = await client.searchTx([{ key: "execute._contract_address", value: made.contractAddress }]);
  assert.equal(found.length, 1);
  assert.equal(found[0].hash, executed.transactionHash);
  const details = await client.getContract(made.contractAddress);
  assert.deepEqual([details.codeId, details.admin, details.label], [upload.codeId, address, "a group"]);
  const migrated = await client.migrate(address, made.contractAddress, upload.codeId, {}, 1.4);
  assert.ok(migrated.height > executed.height);
  assert.equal((await client.getContractCodeHistory(made.contractAddress)).length, 2);
});

test("CosmJS sends tokens and reads balances", async () => {
  const { address, client } = await signer("user-2");
  const to = report.addresses["user-3"];
  const earlier = BigInt((await client.getBalance(to, "unym")).amount);
  const sent = await client.sendTokens(address, to, [{ denom: "unym", amount: "777" }], 1.4, "js");
  assert.equal(sent.code, 0);
  assert.equal(BigInt((await client.getBalance(to, "unym")).amount), earlier + 777n);
});

test("every method of every published contract client has run", () => {
  assert.deepEqual(unused(), []);
});
