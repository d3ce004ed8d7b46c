import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { base58 } from "@scure/base";

import { another, signer, warp } from "../chain.mjs";
import { contractsFolder } from "../localnet.mjs";
import { everyQuery, published } from "./published.mjs";
import { newIdentity } from "./registry.mjs";

/** A group of one, who is its admin, and a multisig at which another account proposes in the place of the ecash contract. */
async function newQuorum() {
  const member = await signer("user-1");
  const { address, client } = member;
  const group = await another("group", member, { admin: address, members: [{ addr: address, weight: 1 }] });
  const proposer = await signer("user-2");
  const multisig = await another("multisig", member, { group_addr: group, coconut_bandwidth_contract_address: proposer.address });
  return {
    group: published("Cw4Group", member, group),
    multisig: published("Cw3FlexMultisig", proposer, multisig),
    // The published client cannot vote: its method `vote` is the query.
    approve: (proposal_id) => client.execute(address, multisig, { vote: { proposal_id, vote: "yes" } }, "auto"),
  };
}

test("Cw4Group: members, hooks and the admin change", async () => {
  const { group, multisig } = await newQuorum();
  const [addr, hook] = [multisig.sender, { addr: multisig.contractAddress }];
  await group.addHook(hook);
  await group.updateMembers({ add: [{ addr, weight: 3 }], remove: [group.sender] });
  assert.deepEqual(await group.hooks(), { hooks: [hook.addr] });
  await group.removeHook(hook);
  await group.updateAdmin({ admin: addr });
  assert.deepEqual(await everyQuery("Cw4Group", group, { addr }), {
    admin: { admin: addr }, totalWeight: { weight: 3 }, member: { weight: 3 }, listMembers: { members: [{ addr, weight: 3 }] }, hooks: { hooks: [] },
  });
});

// The proposer is no contract, so its proposals cannot be executed. Those of the DKG contract are, below.
test("Cw3FlexMultisig: one proposal passes, one expires", async () => {
  const { group, multisig, approve } = await newQuorum();
  const msgs = [{ wasm: { execute: { contract_addr: multisig.sender, msg: btoa("{}"), funds: [] } } }];
  await multisig.propose({ title: "wanted", description: "", msgs });
  await approve(1);
  const { client } = await signer("user-1");
  const latest = { at_time: `${Date.parse((await client.getBlock()).header.time) + 300_000}000000` };
  await multisig.propose({ title: "unwanted", description: "", msgs, latest });
  await warp(301);
  await multisig.close({ proposalId: 2 });
  await assert.rejects(multisig.memberChangedHook({ diffs: [] }), /Unauthorized/);

  const answers = await everyQuery("Cw3FlexMultisig", multisig, { proposalId: 1, voter: group.sender, address: group.sender });
  assert.deepEqual(answers.listProposals.proposals.map(({ status }) => status), ["passed", "rejected"]);
  assert.deepEqual(answers.vote.vote, { proposal_id: 1, voter: group.sender, vote: "yes", weight: 1 });
  assert.equal(answers.config.group_addr, group.contractAddress);
});

test("CoconutDkg: keys are made, shared anew and reset", async () => {
  const dealer = await signer("user-1");
  const { address, client } = dealer;
  const { codeId } = await client.upload(address, readFileSync(join(contractsFolder, "nym_coconut_dkg.wasm")), "auto");
  const { group, multisig, approve } = await newQuorum();
  const first = { group_addr: group.contractAddress, multisig_addr: multisig.contractAddress, mix_denom: "unym", key_size: 1 };
  const { contractAddress } = await client.instantiate(address, codeId, first, "dkg", "auto");
  const proposers = { coconut_bandwidth_address: multisig.sender, coconut_dkg_address: contractAddress };
  await client.migrate(address, first.multisig_addr, (await client.getContract(first.multisig_addr)).codeId, proposers, "auto");
  const dkg = published("CoconutDkg", dealer, contractAddress);

  // The contract carries these bytes; it is the signers that check them.
  const [bteKeyWithProof, data, share] = [128, 100, 96].map((length) => base58.encode(randomBytes(length)));
  for (const [epochId, begin] of [dkg.initiateDkg, dkg.triggerResharing, dkg.triggerReset].entries()) {
    const [resharing, proposalId] = [begin === dkg.triggerResharing, epochId + 1];
    await begin();
    await dkg.registerDealer({ announceAddress: "https://signer.example/", bteKeyWithProof, identityKey: newIdentity().key, resharing });
    await dkg.advanceEpochState();
    await dkg.commitDealingsMetadata({ dealingIndex: 0, chunks: [{ size: 100 }], resharing });
    await dkg.commitDealingsChunk({ chunk: { dealing_index: 0, chunk_index: 0, data } });
    await dkg.advanceEpochState();
    await dkg.commitVerificationKeyShare({ share, resharing });
    await dkg.advanceEpochState();
    await approve(proposalId);
    await dkg.advanceEpochState();
    await assert.rejects(dkg.verifyVerificationKeyShare({ owner: address, resharing }), /not admin/);
    await multisig.execute({ proposalId });
    await dkg.advanceEpochState();

    const known = { epochId, dealer: address, dealerAddress: address, owner: address, dealingIndex: 0, chunkIndex: 0 };
    const answers = await everyQuery("CoconutDkg", dkg, known);
    assert.deepEqual([answers.getCurrentEpochState.epoch_id, answers.getCurrentEpochState.state], [epochId, "in_progress"]);
    assert.equal(answers.getDealingChunk.chunk, data);
    assert.deepEqual(answers.getVerificationKeys.shares.map((one) => [one.share, one.verified]), [[share, true]]);
  }
});
