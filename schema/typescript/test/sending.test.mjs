// The client and the explorer send through a faulty proxy. Each payment arrives at most once, and what they report is true.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { after, beforeEach, test } from "node:test";
import { setTimeout } from "node:timers/promises";

import { decodeTxRaw } from "@cosmjs/proto-signing";
import { ConfigResponse } from "cosmjs-types/cosmos/base/node/v1beta1/query";
import { SimulateResponse } from "cosmjs-types/cosmos/tx/v1beta1/service";
import { Mixnet, Secp256k1HdWallet, Sender, unym } from "nyx-contracts";

import { useMemoryStorage } from "../../../explorer/test/storage.mjs";
import { startLocalnet } from "../../../tests/interop/js/localnet.mjs";
import { waitingDelegations } from "./support.mjs";

const { report: { chain_id: chainId, contracts, endpoints, mnemonics }, stop } = await startLocalnet(["--no-quorum", "--nodes", "5"]);
after(stop);
const forward = async (call) => (await fetch(endpoints.rpc, { method: "POST", body: JSON.stringify(call) })).json();
const refuse = ({ id }, data = "unavailable") => ({ jsonrpc: "2.0", id, error: { code: -32603, message: "Internal error", data } });
const rejectWith = (code, { id }) => ({ jsonrpc: "2.0", id, result: { code, codespace: "sdk", log: `code ${code}`, data: "", hash: "00" } });

/** Handlers by RPC method. One that returns nothing loses the answer. */
let faults;
beforeEach(() => (faults = { tx: refuse, tx_search: refuse }));
const proxy = createServer(async (request, response) => {
  if (request.method === "GET") return response.end(JSON.stringify({ rpc, contracts }));
  const call = await json(request);
  const answer = await (faults[call.method] ?? forward)(call);
  return response.writeHead(answer ? 200 : 502).end(JSON.stringify(answer));
});
await once(proxy.listen(0, "127.0.0.1"), "listening");
after(() => proxy.close().closeAllConnections());
const rpc = `http://127.0.0.1:${proxy.address().port}/`;

const wallet = await Secp256k1HdWallet.fromMnemonic(mnemonics["user-2"], { prefix: "n" });
const [{ address, pubkey: publicKey }] = await wallet.getAccounts();
const clientOf = async (url, options) => new Mixnet.SigningClient(await Sender.connect(url, wallet, { pollIntervalMs: 50, ...options }), contracts.mixnet);
const direct = await clientOf(endpoints.rpc);
const paid = async () => Number((await waitingDelegations(direct, address))[0]?.[1] ?? 0);

globalThis.location = new URL(rpc);
const storage = useMemoryStorage();
const [sending, outbox, delivery] = await Promise.all(["sending", "outbox", "delivery"].map((name) => import(`../../../explorer/web/wallet/${name}.js`)));
const sign = async (signed) => ({ signed, signature: Buffer.from((await wallet.signAmino(address, signed)).signature.signature, "base64") });

const own = { address, publicKey, chainId, sign };
const DELEGATION = { calls: [{ delegate: { node_id: 1 } }], amount: 1n };

/** Reviews and confirms an order in the explorer, and gives its entry's ID. */
async function confirm(order = DELEGATION, signer = own) {
  const id = outbox.newId();
  assert.equal(await sending.confirm(id, signer, await sending.review(signer, order), () => true), undefined);
  return id;
}

async function outcome(id) {
  while (outbox.entry(id).state === "pending") await setTimeout(50);
  return outbox.entry(id);
}

async function explorer(order, signer) {
  const { state, reason } = await outcome(await confirm(order, signer));
  if (state !== "done") throw new Error(`${state === "dead" ? "no effect" : state}: ${reason}`);
}

/** Each delegates 1 unym. */
const senders = {
  client: async (options) => (await (await clientOf(rpc, options)).execute.delegate({ node_id: 1 }, { funds: unym(1) })).transactionHash,
  explorer: () => explorer(),
};

/** A test during which this many payments must arrive. */
const pays = (count, name, body) => test(name, async (t) => {
  const before = await paid();
  await body(t);
  assert.equal((await paid()) - before, count);
});

/** Replaces the node's answer to one query. */
function answers(path, type, fields) {
  const value = Buffer.from(type.encode(type.fromPartial(fields)).finish()).toString("base64");
  faults.abci_query = async (call) => {
    const answer = await forward(call);
    if (call.params.path.endsWith(path)) Object.assign(answer.result.response, { code: 0, value });
    return answer;
  };
}
const reportsMinimum = (minimumGasPrice) => answers("Service/Config", ConfigResponse, { minimumGasPrice });
const simulates = (gasUsed) => answers("Service/Simulate", SimulateResponse, { gasInfo: { gasUsed } });

/** Collects the fee of each broadcast. */
function broadcastFees(answer = forward) {
  const fees = [];
  faults.broadcast_tx_sync = (call) => {
    const { amount, gasLimit } = decodeTxRaw(Buffer.from(call.params.tx, "base64")).authInfo.fee;
    fees.push({ amount: Number(amount[0]?.amount), gas: Number(gasLimit) });
    return answer(call);
  };
  return fees;
}

/** As `senders`, with a fee for a million gas that the program or the wallet has chosen. */
const withFee = {
  client: async (amount) => (await clientOf(rpc)).execute.delegate({ node_id: 1 }, { funds: unym(1), fee: { amount, gas: "1000000" } }),
  explorer: (amount) => explorer(DELEGATION, { ...own, sign: (draft) => sign({ ...draft, fee: { amount, gas: "1000000" } }) }),
};

for (const [name, send] of Object.entries(senders)) {
  for (const [fault, answer] of Object.entries({
    "a repeated broadcast": forward,
    "a lost answer": () => undefined,
    "a sequence error for the second attempt": (call) => rejectWith(32, call),
    "a lack of funds for the second attempt": (call) => rejectWith(5, call),
    "an insufficient fee for the second attempt": (call) => rejectWith(13, call),
  })) {
    pays(1, `${name}: succeeds without an index after ${fault}`, async () => {
      faults.broadcast_tx_sync = (call) => forward(call).then(() => answer(call));
      await send();
    });
  }

  pays(1, `${name}: repeats a dropped broadcast`, async () => {
    faults.broadcast_tx_sync = () => void delete faults.broadcast_tx_sync;
    await send();
  });

  for (const [minimum, price] of [["9unyx,0.500000000000000000unym", 0.5], ["", 0.025]]) {
    pays(1, `${name}: pays ${price} for gas at a node whose minimum is "${minimum}"`, async () => {
      reportsMinimum(minimum);
      const fees = broadcastFees();
      await send();
      assert.equal(fees[0].amount, Math.ceil(fees[0].gas * price));
    });
  }

  pays(0, `${name}: reports a fee that is too low without a broadcast`, async () => {
    const fees = broadcastFees();
    const error = name === "client" ? { message: /insufficient fees; got: \w* required: \d+unym: insufficient fee/, code: 13, codespace: "sdk" } : /asks for a fee of [\d.]+ NYM/;
    for (const amount of [unym(24_999), []]) await assert.rejects(withFee[name](amount), error);
    reportsMinimum("1.5unym");
    await assert.rejects(send(), error);
    assert.deepEqual(fees, []);
  });

  pays(2, `${name}: sends a fee of exactly the minimum, which is half of a raised price as reported`, async () => {
    await withFee[name](unym(25_000));
    reportsMinimum("9unyx,0.14unym");
    await withFee[name](unym(70_000));
    await assert.rejects(withFee[name](unym(69_999)), /insufficient fee|asks for a fee/);
  });

  pays(0, `${name}: refuses an excessive gas estimate`, async () => {
    simulates(190_476_191n);
    const fees = broadcastFees((call) => rejectWith(2, call));
    await assert.rejects(send(), /The node asks for \d+ gas/);
    assert.deepEqual(fees, []);
  });

  pays(0, `${name}: reports no effect once another transaction has its sequence`, async () => {
    faults.broadcast_tx_sync = async () => {
      delete faults.broadcast_tx_sync;
      await direct.sender.chain.sendTokens(address, address, unym(1), "auto");
    };
    await assert.rejects(send(), /no effect/);
  });

  pays(0, `${name}: reports no effect after the timeout height`, async () => {
    faults.broadcast_tx_sync = async (call) => {
      const { timeoutHeight } = decodeTxRaw(Buffer.from(call.params.tx, "base64")).body;
      while ((await direct.sender.chain.getHeight()) <= timeoutHeight) await forward({ id: 1, method: "nyxlet_warp", params: [1] });
      return forward(call);
    };
    await assert.rejects(send(), /(no|without) effect/);
  });
}

for (const method of ["signAndBroadcast", "signAndBroadcastSync"]) {
  test(`client: ${method} cuts the gas margin at a fee of 5 NYM`, async () => {
    simulates(190_476_190n);
    const fees = broadcastFees((call) => rejectWith(2, call));
    const { chain } = await Sender.connect(rpc, wallet);
    const message = { typeUrl: "/cosmos.bank.v1beta1.MsgSend", value: { fromAddress: address, toAddress: address, amount: unym(1) } };
    for (const fee of ["auto", 2]) await assert.rejects(chain[method](address, [message], fee), { code: 2 });
    assert.deepEqual(fees, Array(2).fill({ amount: 5_000_000, gas: 200_000_000 }));
  });
}

test("explorer: many messages do not lift the gas limit above a fee of 5 NYM", async () => {
  simulates(140_000_000n);
  broadcastFees((call) => rejectWith(2, call));
  const messages = Array(500).fill({ withdraw_delegator_reward: { node_id: 1 } });
  await assert.rejects(explorer({ calls: messages }), /The node asks for \d+ gas/);
});

pays(0, "client: an unexpected rejection of the fee gives an unknown outcome, with the node's reason", async () => {
  faults.broadcast_tx_sync = (call) => rejectWith(13, call);
  await assert.rejects(senders.client({ timeoutMs: 2000 }), { name: "TimeoutError", message: /code 13/ });
});

pays(0, "client: a node that never answers gives an unknown outcome, with the hash that was stored", async () => {
  let stored;
  faults.broadcast_tx_sync = () => new Promise(() => {});
  const error = await senders.client({ timeoutMs: 100, onSigned: ({ hash }) => (stored = hash) }).catch((error) => error);
  assert.deepEqual([error.name, error.txId], ["TimeoutError", stored]);
});

pays(2, "explorer: signs nothing while an outcome is not known, and finds it later", async () => {
  faults.block = () => undefined;
  const id = await confirm();
  await assert.rejects(confirm(), /earlier transaction of this account is pending/);
  faults = {};
  assert.equal((await outcome(id)).state, "done");
  await explorer();
});

pays(1, "explorer: an expired transaction in pruned blocks has an unknown outcome, and frees the account", async () => {
  faults.block = refuse;
  const id = await confirm();
  while (!(await direct.sender.chain.getTx(delivery.hashOf(outbox.entry(id))))) await setTimeout(50);
  await forward({ id: 1, method: "nyxlet_mine", params: [201] });
  assert.equal((await outcome(id)).state, "unknown");
  outbox.dismiss(id);
  await sending.review(own, DELEGATION);
});

pays(1, "explorer: a transaction that release 0.4.0 stored is sent only on request", async () => {
  const attempts = broadcastFees(() => undefined);
  const { tx, first, last } = outbox.entry(await confirm());
  while (!attempts.length) await setTimeout(50);
  storage.clear();
  storage.set(`/pending/${chainId}/${address}`, JSON.stringify({ tx, first, last }));
  const later = broadcastFees();
  outbox.migrate();
  delivery.followAll();
  await setTimeout(1000);
  const [{ id, state }] = outbox.entries();
  assert.deepEqual([state, later], ["pending", []]);
  delivery.broadcast(id);
  assert.equal((await outcome(id)).state, "done");
});

pays(0, "explorer: a fee that has risen since the review is shown before anything is signed", async () => {
  const shown = await sending.review(own, DELEGATION);
  reportsMinimum("0.5unym");
  const again = await sending.confirm(outbox.newId(), { ...own, sign: assert.fail }, shown, () => true);
  assert.ok(again.fee > 10n * shown.fee);
});

test("explorer: the most that it says can be sent is sent, and is then known as a repeat with or without local records", async () => {
  faults = {};
  const { playKey } = await import("../../../explorer/web/wallet/play-key.js");
  const key = { ...playKey(), chainId };
  const fund = () => direct.sender.chain.sendTokens(address, key.address, unym(10e6), "auto");
  await fund();
  const refusal = await sending.review(key, { to: address, amount: 9_999_000n }).then(assert.fail, ({ message }) => message);
  const order = { to: address, amount: BigInt(Math.round(refusal.match(/at most ([\d.]+) NYM/)[1] * 1e6)) };
  await explorer(order, key);
  assert.ok((await direct.sender.chain.getBalance(key.address, "unym")).amount < 2000);
  await fund();
  const doubts = async (changes) => (await sending.review(key, { ...order, ...changes })).doubts.map(({ text }) => text).join();
  assert.equal(await doubts({ amount: order.amount - 1n }), "");
  faults.tx_search = refuse;
  assert.match(await doubts(), /already paid/);
  storage.clear();
  assert.match(await doubts(), /search for an equal payment has failed/);
  faults = {};
  assert.match(await doubts(), /already paid/);
  await forward({ id: 1, method: "nyxlet_warp", params: [12 * 3600 + 60] });
  await setTimeout(600);
  assert.equal(await doubts(), "");
});
