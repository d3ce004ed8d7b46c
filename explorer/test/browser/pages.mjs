import assert from "node:assert/strict";
import { generateKeyPairSync, sign } from "node:crypto";
import { test } from "node:test";

import { base58 } from "../../../schema/typescript/node_modules/@scure/base/index.js";
import { Ecash, Names, addresses, chain, chainId, contracts, endpoints, fitsWindow, go, isAccessible, mixnet, part, press, sender, shows, unym, until, visit, written } from "./world.mjs";

const bondOf = async (node_id) => (await mixnet.query.getNymNodeDetails({ node_id })).details.bond_information;

async function registerName() {
  const names = new Names.SigningClient(await sender("user-1"), contracts.names);
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  const key = base58.encode(publicKey.export({ type: "spki", format: "der" }).subarray(-32));
  const nonce = await names.query.signingNonce({ address: addresses["user-1"] });
  const name = { name: `shop-${nonce}`, address: { nym_address: { client_id: key, client_enc: key, gateway_id: (await bondOf(1)).node.identity_key } }, identity_key: key };
  const funds = unym((await names.query.config()).deposit_required.amount).map(({ denom, amount }) => ({ denom, amount }));
  const signed = { nonce, algorithm: "ed25519", message_type: "name-register", content: { sender: addresses["user-1"], funds, data: { name } } };
  const owner_signature = base58.encode(sign(null, Buffer.from(JSON.stringify(signed)), privateKey));
  return { ...(await names.execute.register({ name, owner_signature }, { funds })), name: name.name, key };
}

test("every page shows its facts with their source and age, and is accessible: light on a desk, dark on a phone", async (t) => {
  const { name, key, height, transactionHash } = await registerName();
  const pool = await new Ecash.QueryClient(chain, contracts.ecash).query.getPool();
  const pages = {
    "": [chainId, "Bonded nodes7", "2 of 3", "Layer 3", transactionHash.slice(0, 7)],
    blocks: [/([0-9A-F]{7}…[0-9A-F]{5}){2}Page 1Next/],
    [`block/${height}`]: [(await chain.getBlock(height)).id, /Register a name for [\d,.]+ NYM/],
    [`tx/${transactionHash}`]: [addresses["user-1"], "Message 1: Register a name", "As JSON", "(names)"],
    [`account/${addresses["user-1"]}`]: [written((await chain.getBalance(addresses["user-1"], "unym")).amount), name],
    nodes: ["Node 7", "Layer 2", "Loop packets returned"],
    "node/1": [(await bondOf(1)).node.identity_key, "EpochPerformance", "nym-node ", "Since (UTC)"],
    hops: ["1\u00a0% of routes", "Layer 3", "127.0.0.0/16"],
    contracts: ["mixnet “", "dkg “", "monitors “"],
    "contracts/1": [(await chain.getContract((await chain.getContracts(1))[0])).label],
    [`contract/${contracts.group}`]: ["crates.io:cw4-group", `members / ${addresses["signer-1"].slice(0, 7)}`],
    quorum: [/\dSigning/, "Retired", "DKG epoch 1", "Executed"],
    "quorum/0": ["DKG epoch 0", "Signer 3: 5 dealings", /Signer \d: voted on/, "Signer 1: confirmed", "The key is in serviceBlock"],
    governance: ["Proposals of the signers", "Proposals of the chainNo proposals."],
    tickets: [`Deposited${written(pool.total_deposited.amount)}`, `To providers${written(pool.total_paid.amount)}`, "Spent tickets verified", "57.5 NYM", "Blacklisted in"],
    names: [name],
    [`names/${name}`]: [`${key}.${key}@`],
    validators: ["Active", /%(\d+) of \1none/],
    "search/2": ["Block 2", "Node 2 at"],
    sources: [endpoints.rpc, "the oldest on the chain"],
  };
  const page = await visit(t, "#/");
  for (const [hash, facts] of Object.entries(pages)) {
    await t.test(`#/${hash}`, async () => {
      await go(page, `#/${hash}`);
      assert.deepEqual(await page.locator(".problem:visible").allTextContents(), []);
      await shows(page.locator("main"), ...facts);
      assert.ok(await part(page, "Pending governance").isHidden());
      for (const source of await page.locator("main .source").allTextContents()) assert.match(source, /^From .+ at 127\.0\.0\.1:\d+.* · read (just now|.+ ago)$/);
      for (const [colorScheme, width] of [["light", 1280], ["dark", 360]]) {
        await page.emulateMedia({ colorScheme });
        await page.setViewportSize({ width, height: 800 });
        await fitsWindow(page);
        await isAccessible(page);
      }
    });
  }
});

test("search finds hashes, heights, addresses, nodes, countries, proposals and names, by keyboard", async (t) => {
  const { name, height, transactionHash } = await registerName();
  const page = await visit(t, "#/search/nothing-like-it");
  await shows(page.locator("main"), "No results on this RPC node");
  const code = await until("a country", async () => (await (await fetch(new URL("v1/nym-nodes/profiles", endpoints.nym_api))).json()).nodes.find((node) => node.country)?.country);
  const country = new Intl.DisplayNames("en", { type: "region" }).of(code);
  for (const [typed, hash] of [
    [height, `block/${height}`],
    [transactionHash.toLowerCase(), `tx/${transactionHash}`],
    [(await chain.getBlock(1)).id, "block/1"],
    [` ${addresses["user-2"]} `, `account/${addresses["user-2"]}`],
    [contracts.names, `contract/${contracts.names}`],
    [(await bondOf(4)).node.identity_key, "node/4"],
    [name, `names/${name}`],
    ["Proposal 1", "governance/1"],
    [country.toLowerCase(), `nodes/${encodeURIComponent(country)}`],
  ]) {
    await page.keyboard.press("/");
    await page.keyboard.insertText(String(typed));
    await page.keyboard.press("Enter");
    await page.waitForURL((url) => url.hash === `#/${hash}`);
    await page.locator('main:focus h1:not(:text("Search"))').waitFor();
  }
  await shows(part(page, "Bonded nodes").locator("tbody"), country);
});

test("a score is explained; nodes sort by value and are filtered; a contract answers; the theme stays", async (t) => {
  const ask = async (path) => (await fetch(new URL(path, endpoints.nym_api))).json();
  await until("a score", async () => (await ask("v1/scores/nodes/3")).score !== null);
  const page = await visit(t, "#/node/3", { settings: { rpc: endpoints.rpc, api: endpoints.nym_api } });
  await until("the signer's score on the page", async () =>
    (await part(page, "Score").textContent()).includes(`Score${((await ask("v1/scores/nodes/3")).score / 100).toFixed(2)}`));
  await shows(part(page, "Score"), /Last packet loss.*\d+ of \d+ test packets/, "× Configuration1.00");

  await go(page, "#/nodes");
  const list = part(page, "Bonded nodes");
  await list.getByRole("button", { name: "Stake" }).focus();
  for (const sign of [-1, 1]) {
    await page.keyboard.press("Enter");
    const stakes = (await list.locator("td:nth-child(3)").allTextContents()).map((text) => Number(text.replace(/\D/g, "")));
    assert.ok(new Set(stakes).size > 2);
    assert.deepEqual(stakes, stakes.toSorted((a, b) => sign * (a - b)));
  }
  await page.getByLabel("Filter").fill((await bondOf(5)).node.identity_key);
  assert.deepEqual(await list.locator("td:first-child").allTextContents(), ["Node 5"]);

  await go(page, `#/contract/${contracts.mixnet}`);
  await page.getByText("Available queries").click();
  await press(page, "get_totals");
  await shows(part(page, "Query"), '"nodes": 7');
  const firstKey = () => part(page, "State").locator("td").first().textContent();
  const before = await firstKey();
  await press(part(page, "State"), "Next");
  await shows(part(page, "State"), "Page 2");
  assert.notEqual(await firstKey(), before);

  await press(page, "Dark");
  await page.reload();
  await page.locator("html.dark").waitFor();
});
