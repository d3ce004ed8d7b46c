import assert from "node:assert/strict";
import { test } from "node:test";

import { base64, hex, utf8 } from "../../web/read/bytes.js";
import { encode } from "../../web/read/protobuf.js";
import { requestPayouts } from "../silent-nodes.mjs";
import { Multisig, addresses, chain, contracts, endpoints, fitsWindow, go, isAccessible, member, part, sender, shows, tamper, unym, visit } from "./world.mjs";

const PAYOUTS = 500;
const DAY_MS = 86_400_000;
const settings = { rpc: endpoints.rpc, api: endpoints.nym_api, contracts };
const banner = (page) => part(page, "Pending governance");
const latest = async () => (await new Multisig.QueryClient(chain, contracts.multisig).query.reverseProposals({ limit: 1 })).proposals[0];
const migrate = (new_code_id) => ({ wasm: { migrate: { contract_addr: contracts.mixnet, new_code_id, msg: btoa("{}") } } });
const price = (amount) => ({ wasm: { execute: { contract_addr: contracts.ecash, msg: btoa(JSON.stringify({ update_default_deposit_value: { new_deposit: unym(amount)[0] } })), funds: [] } } });

test("governance: the validators' votes and upgrade are in the banner, and what cannot be read is not taken for nothing", async (t) => {
  // nyxlet has neither of these modules.
  const plan = { 1: "<img src=x>", 3: 900 };
  const proposal = (id, ...messages) => ({ 1: id, 2: messages, 3: 2, 9: { 1: 4e9 }, 11: "<img src=x>", 12: "Version 2" });
  const proposals = [
    proposal(3), proposal(4, { 1: "/cosmos.upgrade.v1beta1.MsgSoftwareUpgrade", 2: { 2: { ...plan, 3: 2000 } } }),
    proposal(5, { 1: "/cosmwasm.wasm.v1.MsgUpdateAdmin", 2: { 2: addresses["user-3"], 3: contracts.mixnet } }),
  ];
  const answers = { "/cosmos.gov.v1.Query/Proposals": { 1: proposals }, "/cosmos.gov.v1.Query/Proposal": { 1: proposals[1] }, "/cosmos.upgrade.v1beta1.Query/CurrentPlan": { 1: plan } };
  const before = (page) => tamper(page, "abci_query", (ask, { path }) => (answers[path] ? { response: { value: base64(encode(answers[path])) } } : ask()));
  const page = await visit(t, "#/governance", { settings, before });
  await shows(banner(page), /Chain upgrade at block 900PassedCan reach stakes.*Chain proposal 4Open.*Chain proposal 5.*1 more, of which 0 can reach stakes/,
    "from 2096-10-02 07:06:40 UTC", "replace the validators' program at block 2000", `mixnet: give ${addresses["user-3"]} the right`);
  assert.doesNotMatch(await banner(page).textContent(), /<img|Version 2/);
  await shows(part(page, "Proposals of the chain"), "The proposer says<img src=x>Version 2");
  await banner(page).getByRole("link", { name: "Chain proposal 4" }).click();
  await shows(part(page, "Of the chain"), "Chain proposal 4Open", "at block 2000");

  const refusing = (page) => tamper(page, "abci_query", (ask, { path }) => (/gov|Raw|Smart/.test(path) ? { response: { code: 11, log: "out of gas" } } : ask()));
  const blind = await visit(t, "#/blocks", { settings, before: refusing });
  await shows(banner(blind), "The quorum's proposals could not be read", "The validators' proposals could not be read");
  assert.ok(await banner(blind).isVisible());
});

test("governance: a passed migration leads the banner of every page after 500 payouts and other proposals, until it lapses", async (t) => {
  const [first, second] = [await member(1), await member(2)];
  const { codeId } = await chain.getContract(contracts.group);
  await first.proposeGovernance({ description: "", msgs: [price(50e6)] });
  await second.vote({ proposal_id: (await latest()).id, vote: "yes" });
  await first.proposeGovernance({ description: "<img src=x> Routine upkeep", msgs: [...[60e6, 61e6, 62e6].map(price), migrate(codeId), migrate(999)] });
  const { id } = await latest();
  const { height } = await second.vote({ proposal_id: id, vote: "yes" });
  const earliest = Date.parse((await chain.getBlock(height)).header.time) + 3 * DAY_MS;
  await requestPayouts(endpoints.rpc, contracts.ecash, await sender("user-1"), PAYOUTS);
  assert.ok((await latest()).id >= id + PAYOUTS);
  // More than a page of them, so that the search has to go back across the payouts.
  for (let more = 0; more < 11; more++) await first.proposeGovernance({ description: "", msgs: [more ? price(70e6 + more) : migrate(1)] });

  const page = await visit(t, "#/", { settings });
  const effect = `mixnet: replace its code by code ${codeId}, SHA-256 ${(await chain.getCodeDetails(codeId)).checksum}`;
  const lead = banner(page).locator("article").first();
  for (const hash of ["", "nodes", "node/1", `account/${addresses["user-1"]}`, "quorum", "governance", "no-such-page"]) {
    await go(page, `#/${hash}`);
    await shows(lead, `Proposal ${id}PassedCan reach stakes`, `from ${new Date(earliest).toISOString().slice(0, 19).replace("T", " ")} UTC`, effect, "code 999, which DOES NOT EXIST YET");
    assert.ok((await lead.boundingBox()).y < (await page.locator("h1").boundingBox()).y);
  }
  await shows(banner(page), /OpenCan reach stakesCan take effect 3 days after it passes.*PassedCannot reach stakes.*10 more, of which 0/);
  assert.doesNotMatch(await banner(page).textContent(), /Routine upkeep/);
  const feed = await banner(page).getByRole("link", { name: "Atom feed" }).getAttribute("href");
  assert.equal(feed, new URL("v1/governance/feed.atom", endpoints.nym_api).href);
  assert.match(await (await fetch(feed)).text(), /<feed/);

  // The multisig of release 0.4.0 lacks these queries.
  const rename = (data) => ["pending_proposals", "proposal_details"].reduce((data, name) => data.replace(new RegExp(hex(utf8(name)), "i"), hex(utf8(name.toUpperCase()))), data);
  const earlier = await visit(t, `#/governance/${id}`, { settings, before: (page) => tamper(page, "abci_query", (ask, params) => ask({ ...params, data: rename(params.data) })) });
  await shows(banner(earlier), `Proposal ${id}PassedCan reach stakes`, effect, "10 more, of which 0");
  assert.doesNotMatch(await banner(earlier).textContent(), /could not be read/);
  await shows(part(earlier, "Of the signers"), "Passedcan be executed on");

  await lead.getByRole("link", { name: `Proposal ${id}` }).click();
  const host = new URL(endpoints.nym_api).host;
  await shows(part(page, "Of the signers"), effect, "set the price of a ticketbook (new deposit: 60 NYM)", "The proposer says<img src=x> Routine upkeep",
    `Proposed by${addresses["signer-1"].slice(0, 7)}…${addresses["signer-1"].slice(-5)} “${host}”`);
  await shows(part(page, "Of the chain"), "none with this number");
  assert.equal(await page.locator(":is(main, #pending) img").count(), 0);
  for (const [colorScheme, width] of [["light", 1280], ["dark", 360]]) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 800 });
    await fitsWindow(page);
    await isAccessible(page);
  }
  await go(page, `#/governance/${id + 1}`);
  await shows(part(page, "Of the signers"), "ecash: ");
  await go(page, "#/governance/99999");
  await shows(part(page, "Of the signers"), "none with this number");

  await fetch(endpoints.rpc, { method: "POST", body: JSON.stringify({ id: 1, method: "nyxlet_warp", params: [10 * 86_400 + 60] }) });
  await Promise.all([page, earlier].map((one) => banner(one).waitFor({ state: "hidden" })));
  await go(page, `#/governance/${id}`);
  await shows(part(page, "Of the signers"), "Expiredit passed, but was not executed in time");
  await go(page, "#/governance");
  await shows(part(page, "Proposals of the signers"), "Expiredthe vote ended undecided");
});
