import assert from "node:assert/strict";
import { test } from "node:test";

import { nym } from "../chain.mjs";
import { everyQuery, paying } from "./published.mjs";
import { bonding, costs, gatewayConfig, mixnodeConfig, newRegistry, nodeOf, turnEpoch } from "./registry.mjs";

const DAY = 86_400;

/** A registry in which `owner` has 1000 NYM that vest in four days, of which one is over. */
async function custodian() {
  const [admin, owner, other] = await newRegistry("user-2", "user-3");
  const now = Math.floor(Date.parse((await admin.client.getBlock()).header.time) / 1000);
  const vestingSpec = { start_time: now - DAY, period_seconds: DAY, num_periods: 4 };
  await admin.vesting.createAccount({ ownerAddress: owner.address, vestingSpec }, ...paying(nym(1000)));
  await admin.vesting.updateLockedPledgeCap({ address: owner.address, cap: { percent: "0.9" } });
  return { admin, owner, other, account: { address: owner.address, vestingAccountAddress: owner.address, mixId: 1 } };
}

test("Vesting: locked tokens are staked, earn and come back", async () => {
  const { admin, owner, other, account } = await custodian();
  const { vesting, address } = owner;
  await vesting.bondMixnode(await bonding("mixnode", owner, nym(200)));
  await vesting.pledgeMore({ amount: nym(50) });
  await vesting.updateMixnodeConfig({ newConfig: mixnodeConfig });
  await vesting.updateMixnodeCostParams({ newCosts: costs("0.3") });
  await vesting.updateStakingAddress({ toAddress: other.address });
  await other.vesting.delegateToMixnode({ mixId: 1, amount: nym(400), onBehalfOf: address });
  await turnEpoch(admin, [1]);
  await vesting.decreasePledge({ amount: nym(20) });
  await turnEpoch(admin);
  const { bond_information: bond, pending_changes: pending } = await nodeOf(owner);
  assert.deepEqual([bond.node.host, bond.original_pledge, pending.cost_params_change], [mixnodeConfig.host, nym(230), 1]);

  await assert.rejects(vesting.withdrawVestedCoins({ amount: nym(251) }), /the rest is vesting/);
  await vesting.withdrawVestedCoins({ amount: nym(100) });
  const [blockTimestampSecs] = (await vesting.getDelegationTimes(account)).delegation_timestamps;
  const answers = await everyQuery("Vesting", vesting, { ...account, blockTimestampSecs });
  const amounts = {
    getVestedCoins: 250, getVestingCoins: 750, getPledgedCoins: 230, getDelegatedCoins: 400, getTotalDelegationAmount: 400,
    getStakedCoins: 630, lockedCoins: 120, getWithdrawnCoins: 100, spendableCoins: 150, getSpendableVestedCoins: 150,
    getSpendableRewardCoins: 0, getHistoricalVestingStakingReward: 0,
  };
  for (const [method, amount] of Object.entries(amounts)) assert.deepEqual(answers[method], nym(amount), method);
  assert.deepEqual(answers.getCurrentVestingPeriod, { in: 1 });
  assert.deepEqual(answers.getAllDelegations.delegations, [answers.getDelegation]);

  const rewards = async () => Number((await vesting.getSpendableRewardCoins(account)).amount);
  await vesting.claimOperatorReward();
  const asOperator = await rewards();
  await vesting.claimDelegatorReward({ mixId: 1 });
  assert.ok(asOperator > 0 && (await rewards()) > asOperator);

  await vesting.undelegateFromMixnode({ mixId: 1 });
  await vesting.unbondMixnode();
  await turnEpoch(admin);
  await vesting.transferOwnership({ toAddress: admin.address });
  assert.deepEqual(await vesting.lockedCoins({ vestingAccountAddress: admin.address }), nym(750));
  await assert.rejects(vesting.getAccount(account), /Account does not exist/);
});

test("Vesting: a gateway comes and goes, and stakes that are vested become their owner's", async () => {
  const { admin, owner, account } = await custodian();
  const { mixnet, vesting } = owner;
  await vesting.bondGateway(await bonding("gateway", owner, nym(100)));
  await vesting.updateGatewayConfig({ newConfig: gatewayConfig });
  assert.equal((await nodeOf(owner)).bond_information.node.host, gatewayConfig.host);
  assert.deepEqual((await vesting.getGateway(account)).amount, nym(100));
  await vesting.unbondGateway();
  await turnEpoch(admin);
  assert.equal(await vesting.getGateway(account), null);

  await vesting.bondMixnode(await bonding("mixnode", owner, nym(100)));
  await vesting.delegateToMixnode({ mixId: 2, amount: nym(50) });
  await turnEpoch(admin);
  await mixnet.migrateVestedMixNode();
  await mixnet.migrateVestedDelegation({ mixId: 2 });
  assert.deepEqual([await vesting.getStakedCoins(account), await vesting.getWithdrawnCoins(account)], [nym(0), nym(150)]);
});

test("Vesting: only the mixnet contract tells what has come back", async () => {
  const { owner: { address, vesting }, account } = await custodian();
  for (const method of Object.keys(vesting).filter((name) => name.startsWith("track"))) {
    await assert.rejects(vesting[method]({ ...account, owner: address, amount: nym(1) }), /only the mixnet contract/, method);
  }
});
