import assert from "node:assert/strict";
import { test } from "node:test";

import { Mixnet, chain, chainId, contracts, endpoints, fitsWindow, go, mixnet, part, sender, shows, tamper, unym, visit } from "./world.mjs";

const MARKUP = "<img src=//evil.example onerror=alert(1)><style>*{color:red}</style>";

test("hostile labels, memos, messages, errors, hosts and links are text", async (t) => {
  const operator = await sender("node-7");
  const { chain: client, address } = operator;
  const { codeId } = await chain.getContract(contracts.group);
  const twin = await client.instantiate(address, codeId, { admin: null, members: [] }, MARKUP, "auto", { memo: `${MARKUP}\u202e${"W".repeat(150)}` });
  const msg = Buffer.from(`{"${MARKUP}":{"n":18446744073709551615,"deep":${"[".repeat(3000)}${"]".repeat(3000)}}}`);
  const failed = await client.signAndBroadcast(address,
    [{ typeUrl: "/cosmwasm.wasm.v1.MsgExecuteContract", value: { sender: address, contract: twin.contractAddress, msg, funds: [] } }],
    { amount: unym(25_000), gas: "1000000" });
  const { node_id, node: { host } } = (await mixnet.query.getOwnedNymNode({ address })).details.bond_information;
  const rename = (host) => new Mixnet.SigningClient(operator, contracts.mixnet).execute.updateNodeConfig({ update: { host, restore_default_http_port: false } });
  await rename(MARKUP);
  t.after(() => rename(host));

  const page = await visit(t, "?rpc=http://evil.example#/", { viewport: { width: 360, height: 800 } });
  for (const [hash, ...texts] of [
    ["", "<img src"],
    ["nodes", "<img src"],
    [`node/${node_id}`, MARKUP],
    ["contracts", `${twin.contractAddress.slice(-5)} “<img src`],
    [`contract/${twin.contractAddress}`, `DetailsLabel${MARKUP}`],
    [`tx/${twin.transactionHash}`, `${MARKUP}\ufffdWWW`],
    [`tx/${failed.transactionHash}`, "Message 1 failed", MARKUP, "18446744073709551615"],
    [`search/${encodeURIComponent(`${MARKUP}!`)}`, MARKUP],
    ["account/x' OR tx.height>'0", "has no address"],
    ["..%2Fmain", "no such page"],
    ["constructor", "no such page"],
    ["block/%ff", "Not found"],
  ]) {
    await go(page, `#/${hash}`);
    await shows(page.locator("main"), ...texts);
    assert.equal(await page.locator('main :is(img, style, script, [onerror], a:not([href^="#/"]))').count(), 0);
    await fitsWindow(page);
  }
});

test("a node that is away is named, old figures are marked, and all comes back with it", async (t) => {
  const away = (page) => page.route(`${endpoints.rpc}/`, (route) => route.abort());
  const page = await visit(t, "#/", { before: away });
  await shows(page.locator("#trouble"), `${new URL(endpoints.rpc).host} does not answer`);
  await page.unrouteAll();
  await shows(part(page, "Chain"), chainId);
  await page.locator("body:not(:has(.problem:not([hidden])))").waitFor();
  await away(page);
  await shows(page.locator("#trouble"), "may be old");
  await shows(part(page, "Chain"), chainId, /read \d+ s ago/);
});

test("without a signer the nodes are listed all the same", async (t) => {
  const page = await visit(t, "#/nodes", { before: (page) => page.route("**/v1/**", (route) => route.abort()) });
  await shows(part(page, "Bonded nodes"), "Node 7", "No scores");
});

test("a node that lies about heights, blocks and transactions is found out", async (t) => {
  const page = await visit(t, "#/blocks");
  const [main, trouble] = [page.locator("main"), page.locator("#trouble")];
  const lie = (method, edit) => tamper(page, method, async (ask) => {
    const result = await ask();
    edit(result);
    return result;
  });
  await lie("status", ({ sync_info }) => (sync_info.latest_block_height = "999999999"));
  await shows(trouble, "claims height 999999999, and does not show that block");
  const old = await chain.getBlock(5);
  await lie("status", ({ sync_info }) => Object.assign(sync_info, { latest_block_height: "5", latest_block_hash: old.id }));
  await shows(trouble, "has gone back");
  await tamper(page, "status", () => ({ sync_info: null }));
  await shows(trouble, "Unexpected response");

  const [tx, other] = await chain.searchTx(`execute._contract_address='${contracts.ecash}'`);
  await tamper(page, "block", (ask) => ask({ height: "2" }));
  await go(page, `#/block/${tx.height}`);
  await shows(main, "it shows block 2");
  await lie("block", ({ block }) => (block.header.time = "2020-01-01T00:00:00Z"));
  await shows(main, "does not have the hash");
  await lie("block", ({ block }) => block.data.txs.pop());
  await shows(main, "not the transactions of block");

  await lie("tx", (found) => (found.tx = Buffer.from(other.tx).toString("base64")));
  await go(page, `#/tx/${tx.hash}`);
  await shows(main, "another transaction");
  await lie("tx", (found) => (found.height = "2"));
  await shows(main, "block 2, which does not have it");

  await lie("abci_query", ({ response }) => (response.height = "3"));
  await go(page, "#/names");
  await shows(main, "but answers from block 3");
});
