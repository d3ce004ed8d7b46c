import assert from "node:assert/strict";
import { test } from "node:test";

import { nym } from "../chain.mjs";
import { everyQuery, paying } from "./published.mjs";
import { bonding, costs, gatewayConfig, mixnodeConfig, newRegistry, nodeOf, turnEpoch } from "./registry.mjs";

test("Mixnet: a node and a delegation from beginning to end", async () => {
  const [admin, operator, delegator] = await newRegistry("user-2", "user-3");
  const { mixnet, address } = operator;
  const bond = await bonding("nym-node", operator, nym(200));
  const [nodeId, key] = [1, bond.node.identity_key];
  await mixnet.bondNymNode(bond, ...paying(nym(200)));
  await mixnet.updateNodeConfig({ update: { host: "198.51.100.2" } });
  await mixnet.pledgeMore(...paying(nym(50)));
  await mixnet.updateCostParams({ newCosts: costs("0.3") });
  const { events } = await delegator.mixnet.delegate({ nodeId }, ...paying(nym(1000)));
  const { attributes } = events.find(({ type }) => type === "wasm-v2_pending_delegation");
  assert.deepEqual(Object.fromEntries(attributes.map(({ key, value }) => [key, value])), {
    _contract_address: mixnet.contractAddress, delegator: delegator.address, amount: "1000000000unym", delegation_target: "1", msg_index: "0",
  });
  assert.equal((await mixnet.getPendingEpochEvents({})).events.at(-1).event.kind.delegate.owner, delegator.address);
  await assert.rejects(delegator.mixnet.undelegate({ nodeId }), /delegat/i);
  await turnEpoch(admin, [nodeId]);
  await mixnet.decreasePledge({ decreaseBy: nym(20) });
  await turnEpoch(admin, [nodeId]);

  const known = {
    nodeId, mixId: nodeId, address, owner: address, delegator: delegator.address, role: "eg", eventId: 1, estimatedPerformance: "0.95",
    identityKey: key, nodeIdentity: key, mixIdentity: key, identity: key,
  };
  const answers = await everyQuery("Mixnet", mixnet, known);
  const { node, original_pledge } = answers.getNymNodeDetails.details.bond_information;
  assert.deepEqual([node.identity_key, node.host, original_pledge], [key, "198.51.100.2", nym(230)]);
  assert.deepEqual(answers.getDelegationDetails.delegation.amount, nym(1000));
  assert.deepEqual(Object.values(answers.getPendingIntervalEvents.events[0].event.kind)[0].new_costs, costs("0.3"));
  // Queries of old: `docs/protocol/mixnet-contract.md` §5.1.
  assert.deepEqual(answers.getMixNodeBonds, { nodes: [], per_page: 50, start_next_after: null });
  assert.deepEqual(answers.getOwnedGateway, { address, gateway: null });
  assert.deepEqual(answers.getMixnodeRewardingDetails.rewarding_details, answers.getNymNodeDetails.details.rewarding_details);

  const earned = async () => [
    await mixnet.getPendingOperatorReward({ address }),
    await mixnet.getPendingDelegatorReward({ address: delegator.address, nodeId }),
  ].map((reward) => Number(reward.amount_earned.amount));
  assert.ok((await earned()).every((amount) => amount > 0));
  await mixnet.withdrawOperatorReward();
  await delegator.mixnet.withdrawDelegatorReward({ nodeId });
  assert.deepEqual(await earned(), [0, 0]);

  await delegator.mixnet.undelegate({ nodeId });
  await mixnet.unbondNymNode();
  await turnEpoch(admin);
  const later = await everyQuery("Mixnet", mixnet, known);
  assert.deepEqual([later.getOwnedNymNode.details, later.getAllDelegations.delegations], [null, []]);
  assert.equal(later.getUnbondedNymNode.details.identity_key, key);
});

test("Mixnet: the admin's messages", async () => {
  const [{ mixnet }, { address }] = await newRegistry("user-2");
  const [forceImmediately, set] = [true, { entry_gateways: 2, exit_gateways: 2, mixnodes: 6 }];
  await mixnet.updateContractStateParams({ update: { operators_params: { minimum_pledge: nym(7) } } });
  await mixnet.updateActiveSetDistribution({ update: set, forceImmediately });
  await mixnet.updateRewardingParams({ updatedParams: { sybil_resistance_percent: "0.25" }, forceImmediately });
  await mixnet.updateIntervalConfig({ epochDurationSecs: 600, epochsInInterval: 48, forceImmediately });
  await mixnet.updateCurrentNymNodeSemver({ currentVersion: "99.0.0" });
  await mixnet.updateRewardingValidatorAddress({ address });
  await mixnet.updateAdmin({ admin: address });

  const { owner, rewarding_validator_address, params } = await mixnet.getState();
  assert.deepEqual([owner, rewarding_validator_address, params.operators_params.minimum_pledge], [address, address, nym(7)]);
  const { interval, rewarded_set: { standby, ...active } } = await mixnet.getRewardingParams();
  assert.deepEqual([interval.sybil_resistance, active], ["0.25", set]);
  assert.equal((await mixnet.getCurrentIntervalDetails()).interval.epochs_in_interval, 48);
  const { version } = await mixnet.client.queryContractSmart(mixnet.contractAddress, { get_current_nym_node_version: {} });
  assert.equal(version.version_information.semver, "99.0.0");
});

test("Mixnet: messages of old answer as docs/protocol/mixnet-contract.md §5.2 says", async () => {
  const [mixer, gateway] = await newRegistry("user-2");
  const bond = await bonding("mixnode", mixer, nym(100));
  await mixer.mixnet.bondMixnode(bond, ...paying(nym(100)));
  assert.deepEqual((await nodeOf(mixer)).bond_information.node, { ...bond.node, custom_http_port: 8000 });
  await gateway.mixnet.bondGateway(await bonding("gateway", gateway, nym(100)), ...paying(nym(100)));
  assert.deepEqual((await nodeOf(gateway)).rewarding_details.cost_params, costs("0.2", 40));

  await assert.rejects(mixer.mixnet.updateMixnodeConfig({ newConfig: mixnodeConfig }), /bonded no mixnode/);
  await assert.rejects(mixer.mixnet.migrateMixnode(), /bonded no mixnode/);
  await assert.rejects(mixer.mixnet.unbondMixnode(), /bonded no mixnode/);
  await assert.rejects(gateway.mixnet.updateGatewayConfig({ newConfig: gatewayConfig }), /bonded no gateway/);
  await assert.rejects(gateway.mixnet.migrateGateway({}), /bonded no gateway/);
  await assert.rejects(gateway.mixnet.unbondGateway(), /bonded no gateway/);

  const fields = { ...bond, owner: mixer.address, delegate: mixer.address, mixId: 1, decreaseBy: nym(1), newCosts: costs("0.3") };
  for (const method of Object.keys(mixer.mixnet).filter((name) => name.endsWith("OnBehalf"))) {
    const newConfig = method.includes("Gateway") ? gatewayConfig : mixnodeConfig;
    await assert.rejects(mixer.mixnet[method]({ ...fields, newConfig }), /only the vesting contract/, method);
  }
});
