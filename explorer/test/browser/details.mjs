import assert from "node:assert/strict";
import { test } from "node:test";

import { addresses, chain, contracts, go, mixnet, nextEpoch, part, press, shows, until, visit } from "./world.mjs";

const whole = (units) => `${Math.floor(units / 1e6).toLocaleString("en")} NYM`;

test("details: supply and solvency are the chain's", async (t) => {
  // Signers keep this answer for a while, so another request may get another.
  let answer;
  const before = (page) => page.on("response", async (response) => {
    if (response.url().endsWith("/circulating-supply")) answer = await response.json().catch(() => answer);
  });
  const page = await visit(t, "#/", { before });
  await until("the supply", async () => answer && (await part(page, "Supply").textContent()).includes(`Circulating${whole(answer.circulating_supply.amount)}`));
  assert.ok(Number((await part(page, "Supply").locator("dd").first().textContent()).replace(/\D/g, "")) >= Math.floor(answer.total_supply.amount / 1e6));
  const { balance, owed } = await mixnet.query.getSolvency();
  await shows(part(page, "Solvency"), `Held${whole(balance.amount)}`, `Owed${whole(owed.amount)}`, "are covered");
});

test("details: a node has axes, copy buttons, its VPN and its chance of being active; a number that is no node has no score", async (t) => {
  // A chart needs two rewards.
  while ((await mixnet.query.getCurrentIntervalDetails()).interval.total_elapsed_epochs < 3) await nextEpoch();
  const page = await visit(t, "#/node/1", { permissions: ["clipboard-read", "clipboard-write"] });
  await shows(part(page, "Self-description"), "VPN (WireGuard)");
  await shows(part(page, "Profile and yield"), /Chance of being active(about \d+|under 1)\s%in an epoch/);
  await shows(part(page, "Rewards").locator(".y-axis"), /^[\d.,]+ NYM[\d.,]+ NYM0\.000 NYM$/);
  await shows(part(page, "Rewards").locator(".x-axis"), /^Epoch \d+Epoch \d+$/);
  const { node, owner } = (await mixnet.query.getNymNodeDetails({ node_id: 1 })).details.bond_information;
  const copied = async (at) => {
    await part(page, "Bond").locator(".copy").nth(at).click();
    await part(page, "Bond").locator(".copy").nth(at).and(page.getByLabel("Copied")).waitFor();
    return page.evaluate(() => window.realClipboard.readText());
  };
  await page.getByLabel("Refresh automatically").uncheck();
  await page.evaluate(() => void (window.realClipboard = navigator.clipboard));
  assert.equal(await copied(0), node.identity_key);
  // As on a page that comes over plain HTTP from another machine.
  await page.evaluate(() => void Object.defineProperty(navigator, "clipboard", { value: undefined }));
  assert.equal(await copied(1), owner);

  await go(page, "#/node/99999");
  await shows(part(page, "Bond"), "No node has this ID");
  assert.doesNotMatch(await page.locator("main").textContent(), /1\.00|Not measured|it is new/);
});

test("details: the wallet sends NYM to an account, and not to a contract or a mistyped address", async (t) => {
  const recipient = addresses["user-3"];
  const balance = async () => BigInt((await chain.getBalance(recipient, "unym")).amount);
  const [page, before] = [await visit(t, "#/sources"), await balance()];
  for (const name of ["Wallet", "Use a test key", "Send NYM"]) await press(page, name);
  await page.getByLabel("Amount in NYM").fill("12.000001");
  const mistyped = recipient.slice(0, -1) + (recipient.endsWith("q") ? "p" : "q");
  for (const [address, outcome] of [["bob", "whole address"], [contracts.mixnet, "a contract's address"], [mistyped, "mistyped"], [recipient, /Fee0\.\d+ NYM/]]) {
    await page.getByLabel("Recipient").fill(address);
    await press(page, "Review");
    await shows(page.locator("dialog"), outcome);
  }
  await press(page, "Sign and send");
  await shows(page.locator("dialog"), `Done. Send 12.000001 NYM to ${recipient}`);
  assert.equal((await balance()) - before, 12_000_001n);
});

test("details: each node's reward at a lower score is the one that the contract computes", async (t) => {
  const page = await visit(t, "#/sources");
  const computed = await page.evaluate(async () => {
    const [{ Reading }, { epochReward, rewardTerms, stakeNow, workOf }] = await Promise.all([import("./read/reading.js"), import("./read/rewards.js")]);
    const [terms, nodes] = await Promise.all([rewardTerms(new Reading()), new Reading().list("mixnet").getNymNodesDetailedPaged()]);
    return nodes.slice(0, 10).map((node) => {
      const { node_id } = node.bond_information;
      const role = terms.assigned.get(node_id);
      return { node_id, ...epochReward(terms, stakeNow(terms, node), { work: workOf(terms, role), performance: 0.61 }) };
    });
  });
  assert.ok(computed.some(({ delegates }) => delegates > 0));
  for (const { node_id, operator, delegates } of computed) {
    const real = await mixnet.query.getEstimatedNodeReward({ node_id, estimated_performance: "0.61" });
    assert.ok(Math.abs(real.operator - operator) < 0.01 && Math.abs(real.delegates - delegates) < 0.01, `node ${node_id}`);
  }
});
