import assert from "node:assert/strict";
import { test } from "node:test";

import { Dkg, Multisig, addresses, chain, contracts, endpoints, fitsWindow, go, isAccessible, member, part, press, sender, shows, unym, until, visit } from "./world.mjs";

const settings = { rpc: endpoints.rpc, api: endpoints.nym_api, contracts };
const multisig = new Multisig.QueryClient(chain, contracts.multisig).query;
const dkg = new Dkg.QueryClient(chain, contracts.dkg).query;
const short = (role) => `${addresses[role].slice(0, 7)}…${addresses[role].slice(-5)}`;
const call = (contract, message) => ({ wasm: { execute: { contract_addr: contracts[contract], msg: btoa(JSON.stringify(message)), funds: [] } } });
const send = async (role, contract, msg) => (await sender(role)).send([{ contractAddress: contracts[contract], msg }]);
const administer = (contract, message) => send(`${contract}-admin`, contract, message);

async function propose(...msgs) {
  const { events } = await (await member(1)).proposeGovernance({ description: "", msgs });
  return Number(events.flatMap(({ attributes }) => attributes).find(({ key }) => key === "proposal_id").value);
}
const vote = async (number, proposal_id, vote = "yes") => (await member(number)).vote({ proposal_id, vote });

async function looksRight(page) {
  await page.setViewportSize({ width: 360, height: 800 });
  await fitsWindow(page);
  await isAccessible(page);
}

test("a failed transaction marks the message that failed, and its contract's page finds it", async (t) => {
  const user = await sender("user-2");
  const execute = (msg, funds = []) => ({ typeUrl: "/cosmwasm.wasm.v1.MsgExecuteContract", value: { sender: user.address, contract: contracts.mixnet, msg: Buffer.from(JSON.stringify(msg)), funds } });
  const delegation = (node_id) => execute({ delegate: { node_id } }, unym(100e6));
  // The signers are still making up for skipped epochs, and the contract refuses every delegation while one turns.
  const { transactionHash } = await until("a block between two turns", async () => {
    const sent = await user.chain.signAndBroadcast(user.address, [1, 9999, 2].map(delegation), { amount: unym(50_000), gas: "2000000" });
    return !/is being prepared/.test(sent.rawLog) && sent;
  });
  const page = await visit(t, `#/contract/${contracts.mixnet}`, { settings });
  await press(page, "Look for failed calls in the last 100 blocks");
  await part(page, "Failed calls").getByRole("link", { name: transactionHash.slice(0, 7) }).click();
  await shows(part(page, "Details"), "Message 2 failed, so no message", /Message 1: Delegate 100 NYM to node 1.*Undone.*Message 2: .*node 9999 Failed.*Message 3: .*Not run/s);
  assert.doesNotMatch(await part(page, "Details").textContent(), /message index/);
  await looksRight(page);

  const late = await user.chain.signAndBroadcast(user.address, [execute({ approve_epoch: { epoch: 0, proposer: user.address } })], { amount: unym(50_000), gas: "2000000" });
  await go(page, `#/tx/${late.transactionHash}`);
  await shows(part(page, "Details"), "ResultNot needed", "Other signers had already completed");
});

test("a pause of payouts, a node's offer and the exit policy are shown while they hold", async (t) => {
  const page = await visit(t, "#/tickets", { settings });
  await administer("ecash", { pause_payouts: { duration_secs: 7200 } });
  await shows(part(page, "Paid"), /paused payouts until .* \(in (1 h 5\d min|2 h)\)/);
  assert.doesNotMatch(await part(page, "Paid").textContent(), /daily limit/);
  await administer("ecash", { pause_payouts: { duration_secs: 0 } });
  await part(page, "Paid").getByText("paused").waitFor({ state: "detached" });

  await send("node-4", "mixnet", { offer_node: { to: addresses["user-3"] } });
  await go(page, "#/node/4");
  await shows(part(page, "Bond"), `offered this node to ${short("user-3")}`, /in (6 days 23 h|7 days)/);
  await go(page, "#/node/3");
  assert.doesNotMatch(await part(page, "Bond").textContent(), /offered/);

  await administer("monitors", { update_exit_policy: { open: "80,443,8000-8010", close: "" } });
  await go(page, "#/hops");
  await shows(part(page, "Exit policy"), (await chain.queryContractSmart(contracts.monitors, { exit_policy: {} })).ports.replaceAll(",", ", "));
});

test("a proposal has its exact delay, its votes, the present values, and one state on every page", async (t) => {
  await administer("multisig", { update_rules: { delay_secs: 60 * 3600 } });
  await administer("mixnet", { update_stake_floors: { layer: "0", entry: "300000000", exit: "5000000" } });
  const floors = call("mixnet", { update_stake_floors: { layer: "7000000", entry: "0", exit: "5000000" } });
  const [open, passed, lapsing, refused] = [await propose(floors), await propose(floors), await propose(floors), await propose(floors)];
  const page = await visit(t, "#/governance", { settings });
  await shows(part(page, "Rules of the signers' votes"), "Yes votes needed2 of 3", "Delay after it passes2 days 12 h");
  await shows(part(page, "Pending governance"), "2 days 12 h after it passes", "1 yes of 3, 2 needed");
  await vote(3, open, "no");
  await go(page, `#/governance/${open}`);
  await shows(part(page, "Of the signers"), "waits at least 2 days 12 h", "(layer: 7 NYM, entry: derived from the stakes, exit: 5 NYM)",
    "At presentmixnet: layer: derived from the stakes, entry: 300 NYM, exit: 5 NYM", "Votes1 yes of 3, 2 needed", `No${short("signer-3")}`, `Yet to vote${short("signer-2")}`);
  await looksRight(page);

  const cancelling = await propose(...[open, passed].map((proposal_id) => call("multisig", { cancel: { proposal_id } })));
  for (const id of [passed, lapsing, cancelling]) await vote(2, id);
  for (const number of [2, 3]) await vote(number, refused, "no");
  await send("user-1", "multisig", { execute: { proposal_id: cancelling } });
  await fetch(endpoints.rpc, { method: "POST", body: JSON.stringify({ id: 1, method: "nyxlet_warp", params: [10 * 86_400] }) });
  const states = [[open, "Cancelled"], [passed, "Cancelled"], [lapsing, "Expired"], [refused, "Rejected"], [cancelling, "Executed"]];
  for (const isClosed of [false, true]) {
    if (isClosed) await send("user-1", "multisig", { close: { proposal_id: lapsing } });
    await page.reload();
    await go(page, "#/governance");
    await shows(part(page, "Proposals of the signers"), ...states.map(([id, state]) => `Proposal ${id}${state}`));
    await go(page, "#/quorum");
    for (const [id, state] of states) await shows(part(page, "Proposals").locator(`tr:has(a:text-is("${id}"))`), state);
  }
  assert.equal((await multisig.proposal({ proposal_id: lapsing })).status, "rejected");
});

test("the quorum has a row for every member, its margin, and whom a ceremony waits for", async (t) => {
  const page = await visit(t, "#/quorum", { settings });
  await shows(part(page, "Signers").locator("p.good"), "Ready to sign: 3 of 3. Needed: 2. Ticketbooks can be issued even if 1 more fails.");
  const { in_service: { epoch_id } } = await dkg.getKeyGenerations();
  const { dealers } = await dkg.getEpochDealers({ epoch_id });
  const silence = (role) => page.route(new URL("v1/ecash/signer-status", dealers.find(({ address }) => address === addresses[role]).announce_address).href, (route) => route.abort());
  const { time_configuration } = await dkg.getCurrentEpochState();
  await administer("dkg", { update_time_configuration: { time_configuration: { ...time_configuration, public_key_submission_time_secs: 3600 } } });
  await administer("group", { update_members: { add: [{ addr: addresses["user-3"], weight: 1 }], remove: [] } });
  await administer("dkg", { trigger_resharing: {} });
  await until("the signers to register", async () => (await dkg.getCurrentDealers({})).dealers.length === 3);
  await silence("signer-3");
  await shows(part(page, "Signers"), "Ready to sign: 2 of 4. Needed: 2. If one more fails, no ticketbook can be issued.", `${short("user-3")}–Has no key share`,
    new RegExp(`${short("signer-3")}\\dDoes not answer`));
  await shows(part(page, "Ceremony"), `It waits for${short("user-3")}Signer`);
  await looksRight(page);
  await silence("signer-2");
  await go(page, "#/");
  await shows(part(page, "Quorum").locator("p.bad"), "Ready to sign: 1 of 4. Needed: 2. No ticketbook can be issued");
});
