import assert from "node:assert/strict";
import { test } from "node:test";

import { base64, hex, utf8 } from "../../web/read/bytes.js";
import { encode } from "../../web/read/protobuf.js";
import { Mixnet, Secp256k1HdWallet, chain, chainId, contracts, endpoints, go, isAccessible, mixnet, mnemonics, nextEpoch, part, press, sender, shows, tamper, visit, written } from "./world.mjs";

async function delegate(page, amount, outcome, isRefused = false) {
  await page.getByLabel("Amount in NYM").fill(amount);
  await page.keyboard.press("Enter");
  if (!isRefused) await press(page, "Sign and send");
  await shows(page.locator("dialog"), outcome);
}

test("a play key delegates, sees its reward after an epoch, claims it and undelegates", async (t) => {
  const page = await visit(t, "#/node/1");
  const dialog = page.locator("dialog");
  await press(page, "Delegate");
  await press(page, "Connect Keplr");
  await shows(dialog, "has no Keplr");
  await press(page, "Use a test key");
  await delegate(page, "1,5", "no commas", true);
  await delegate(page, "200000", /You can send at most 99,?999\.99\d* NYM/, true);
  await isAccessible(page);
  await delegate(page, "5000.000001", "Done. Delegate 5,000.000001 NYM to node 1");
  await isAccessible(page);
  await page.getByRole("link", { name: "Your delegations" }).click();
  await shows(page.locator("h1"), "Account");
  const [address, delegations] = [page.url().split("/").at(-1), part(page, "Stake")];
  await shows(delegations, "Waiting for the end of the epoch", "5,000.000001 NYM");
  const balance = async () => Number((await chain.getBalance(address, "unym")).amount);
  await shows(part(page, "Holdings"), `Total${written((await balance()) + 5000_000_001)}`, "Queued stake5,000.000001 NYM");

  await nextEpoch();
  await nextEpoch();
  const earned = async () => (await mixnet.query.getPendingDelegatorReward({ address, node_id: 1 })).amount_earned.amount;
  const reward = await earned();
  assert.ok(reward > 0);
  await shows(part(page, "Holdings"), `Total${written((await balance()) + 5000_000_001 + Number(reward))}`, `Unclaimed rewards${written(reward)}`);

  async function sign(review, outcome) {
    await shows(dialog, review, /Fee0\.\d+ NYM/);
    await press(page, "Sign and send");
    await shows(dialog, outcome);
    await press(dialog, "Dismiss");
  }
  await press(page, "Claim from node 1");
  await sign(`You receive${written(reward)}`, `Done. Claim the rewards from node 1. You received ${written(reward)}`);
  async function undelegate() {
    await press(page, "Undelegate from node 1");
    await press(page, "Review");
    await sign("Undelegate everything from node 1", "Done.");
    await page.getByRole("button", { name: "Undelegate from node 1" }).waitFor({ state: "detached" });
  }
  await undelegate();
  await press(page, "Cancel undelegation from node 1");
  await sign("The stake stays", "Done.");
  await undelegate();
  await go(page, "#/node/2");
  await press(page, "Delegate");
  await delegate(page, "7", "Done.");
  await page.getByRole("link", { name: "Your delegations" }).click();
  await press(page, "Cancel delegation to node 2");
  await sign("You receive7 NYM", "Done.");
  await shows(page.locator("#outbox"), "Done. Delegate 5,000.000001 NYM to node 1", "Done. Delegate 7 NYM to node 2");
  await press(page, "Dismiss all");
  await page.locator("#outbox").waitFor({ state: "hidden" });
  assert.equal(await earned(), "0");
  await press(page, "Sent");
  await shows(part(page, "Sent"), `Claimed rewards from node 1+${written(reward)}`);
  await nextEpoch();
  await shows(delegations, "No active delegations");
  await shows(part(page, "Holdings"), `Total${written(await balance())}all in the balance`);
});

test("moves: a play key claims all, undelegates a part, redelegates and cancels, and is warned of a rising margin", async (t) => {
  const page = await visit(t, "#/sources");
  const [dialog, delegations, NODES] = [page.locator("dialog"), part(page, "Stake"), [1, 2, 4]];
  for (const node of NODES) {
    await go(page, `#/node/${node}`);
    await press(page, "Delegate");
    if (node === 1) await press(page, "Use a test key");
    await delegate(page, "1000", "Done.");
  }
  await page.getByRole("link", { name: "Your delegations" }).click();
  await shows(page.locator("h1"), "Account");
  const address = page.url().split("/").at(-1);
  await nextEpoch();
  await nextEpoch();
  async function sign() {
    await press(page, "Sign and send");
    await shows(dialog, "Done.");
    const transaction = await dialog.locator('a[href^="#/tx/"]').getAttribute("href");
    await press(dialog, "Dismiss");
    return transaction;
  }
  const earned = () => Promise.all(NODES.map(async (node_id) => Number((await mixnet.query.getPendingDelegatorReward({ address, node_id })).amount_earned.amount)));
  await shows(part(page, "Holdings"), `Unclaimed rewards${written((await earned()).reduce((a, b) => a + b))}`);
  await press(page, "Claim all");
  await sign();
  assert.deepEqual(await earned(), [0, 0, 0]);

  const { cost_params } = (await mixnet.query.getNymNodeDetails({ node_id: 6 })).details.rewarding_details;
  await new Mixnet.SigningClient(await sender("node-6"), contracts.mixnet).execute.updateCostParams({ new_costs: { ...cost_params, profit_margin_percent: "0.95" } });
  const { interval } = await mixnet.query.getCurrentIntervalDetails();
  const riseDay = new Date(Date.parse(interval.current_epoch_start) + (interval.epochs_in_interval - interval.current_epoch_id) * 3_600_000).toISOString().slice(0, 10);
  const WARNING = new RegExp(`on ${riseDay} \\(in [^)]+\\), the margin rises to 95\\s%`);
  async function review(target, amount, outcome) {
    await page.getByLabel("ID of the new node").fill(target);
    await page.getByLabel("Amount in NYM").fill(amount);
    await press(page, "Review");
    await shows(dialog, outcome);
  }
  await press(page, "Undelegate from node 1");
  await page.getByLabel("Amount in NYM").fill("100");
  await press(page, "Review");
  await sign();
  await press(page, "Redelegate from node 1");
  await review("1", "", "another node");
  await review("9999", "", "not bonded");
  await review("6", "900.000001", "At most 900 NYM of this delegation");
  await review("4", "250.5", "Move 250.5 NYM from node 1 to node 4");
  await press(page, "Back");
  await review("6", "250.5", WARNING);
  await isAccessible(page);
  const redelegation = await sign();
  await press(page, "Redelegate from node 2");
  await review("6", "", "The whole delegation");
  await sign();
  await shows(delegations, "Undelegate part", "Node 1 to Node 6", "everything");
  const { moves } = await mixnet.query.getPendingMoves({ owner: address });
  await press(page, `Cancel move ${moves.find(({ node_id }) => node_id === 2).event_id}`);
  await sign();
  await nextEpoch();
  const made = (await mixnet.query.getDelegatorDelegations({ delegator: address })).delegations;
  assert.deepEqual(made.map(({ node_id, amount }) => [node_id, amount.amount / 1e6]), [[1, 649.5], [2, 1000], [4, 1000], [6, 250.5]]);
  await shows(delegations.locator("tr", { hasText: /^Node 6/ }), WARNING, /Redelegate( before then)?: node \d.* would pay about [\d.]+\s% a year instead of/);

  // An older contract, on which the delegation to node 4 is a vesting one.
  await tamper(page, "abci_query", async (ask, { data }) => {
    const result = await ask();
    const answer = (key, value) => data.includes(hex(utf8(key))) && (result.response.value = base64(encode({ 1: JSON.stringify(value) })));
    answer("contract_info", { contract: "crate:nym-mixnet-contract", version: "1.5.1" });
    answer("get_delegator_delegations", { delegations: [made[0], { ...made[2], proxy: contracts.vesting }] });
    return result;
  });
  await go(page, redelegation);
  await shows(page.locator("main"), "Move 250.5 NYM from node 1 to node 6", "(node id: 1, to node id: 6, amount: 250.5 NYM)");
  await page.getByText("As JSON").click();
  await shows(page.locator("pre"), '"to_node_id": 6');
  await go(page, `#/account/${address}`);
  await shows(delegations, "Vesting");
  assert.deepEqual(await delegations.locator("td button").evaluateAll((all) => all.map((one) => one.ariaLabel)), ["Undelegate from node 1"]);

  await page.setViewportSize({ width: 1366, height: 768 });
  await go(page, "#/nodes");
  await shows(part(page, "Bonded nodes"), new RegExp(`↑ 95\\s%${riseDay}`));
  assert.equal(await part(page, "Bonded nodes").locator(".scrolls").evaluate((frame) => frame.scrollWidth - frame.clientWidth), 0);
});

test("CosmJS behind Keplr's interface signs with a fee of its own, and a lost answer sends nothing twice", async (t) => {
  const wallet = await Secp256k1HdWallet.fromMnemonic(mnemonics["user-2"], { prefix: "n" });
  const [{ address, pubkey }] = await wallet.getAccounts();
  const page = await visit(t, "#/node/2");
  await page.exposeFunction("signAmino", (id, signer, document) => {
    assert.equal(id, chainId);
    return wallet.signAmino(signer, { ...document, memo: "<mine>", fee: { gas: "900000", amount: [{ amount: "45678", denom: "unym" }] } });
  });
  await page.evaluate((key) => {
    window.keplr = { experimentalSuggestChain: async () => {}, enable: async () => {}, getKey: async () => key, signAmino: window.signAmino };
  }, { bech32Address: address, pubKey: [...pubkey] });
  await tamper(page, "broadcast_tx_sync", async (ask) => void (await ask()));
  await press(page, "Delegate");
  await press(page, "Connect Keplr");
  await delegate(page, "12.5", "fee 0.045678 NYM");
  const waiting = (await mixnet.query.getPendingEpochEvents()).events.map(({ event }) => event.kind.delegate).filter((one) => one?.owner === address);
  assert.deepEqual(waiting.map(({ node_id, amount }) => [node_id, amount.amount]), [[2, "12500000"]]);
  await page.evaluate(() => dispatchEvent(new Event("keplr_keystorechange")));
  await shows(page.locator("#wallet"), "Wallet");
});

test("a contract that lacks funds is shown on the overview and before a delegation", async (t) => {
  assert.doesNotMatch(await part(await visit(t, "#/"), "Stake").filter({ hasText: "Reward pool" }).textContent(), /underfunded|owes/);
  const coin = (nym) => ({ denom: "unym", amount: String(nym * 1e6) });
  const holding = (nym) => (page) => tamper(page, "abci_query", async (ask, { data }) => {
    const result = await ask();
    const solvency = JSON.stringify({ balance: coin(nym), owed: coin(100), reward_pool: coin(500) });
    if (data.includes(hex(utf8("get_solvency")))) result.response.value = base64(encode({ 1: solvency }));
    return result;
  });
  await shows((await visit(t, "#/", { before: holding(107) })).locator("main"), "underfunded by 493 NYM", "7 NYMall that is funded");
  const page = await visit(t, "#/node/1", { before: holding(41) });
  await press(page, "Delegate");
  await press(page, "Use a test key");
  await shows(page.locator("dialog"), "owes 59 NYM more than it holds");
});

test("on a chain of value money goes only to a contract that the site names", async (t) => {
  const payee = async (named) => (await visit(t, "#/sources", { settings: { rpc: endpoints.rpc, contracts: named } }))
    .evaluate(async () => (await import("./wallet/sending.js")).payee("nyx").catch(String));
  assert.match(await payee({}), /Signing is disabled/);
  assert.equal(await payee({ mixnet: contracts.mixnet }), contracts.mixnet);
});
