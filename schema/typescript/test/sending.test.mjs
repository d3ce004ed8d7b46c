// The client and the explorer send through a faulty proxy. Each payment arrives at most once, and what they report is true.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { after, beforeEach, test } from "node:test";

import { decodeTxRaw } from "@cosmjs/proto-signing";
import { Mixnet, Secp256k1HdWallet, Sender, unym } from "nyx-contracts";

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

const storage = new Map();
globalThis.location = new URL(rpc);
Object.defineProperty(globalThis, "localStorage", { value: { getItem: (key) => storage.get(key), setItem: (key, value) => storage.set(key, value) } });
const explorer = await import("../../../explorer/web/wallet/sending.js");
const sign = async (signed) => ({ signed, signature: Buffer.from((await wallet.signAmino(address, signed)).signature.signature, "base64") });

/** Each delegates 1 unym and returns the hash. */
const senders = {
  client: async (options) => (await (await clientOf(rpc, options)).execute.delegate({ node_id: 1 }, { funds: unym(1) })).transactionHash,
  explorer: async () => (await explorer.send({ address, publicKey, chainId, sign }, { delegate: { node_id: 1 } }, unym(1))).hash,
};

/** A test during which this many payments must arrive. */
const pays = (count, name, body) => test(name, async (t) => {
  const before = await paid();
  await body(t);
  assert.equal((await paid()) - before, count);
});

for (const [name, send] of Object.entries(senders)) {
  for (const [fault, answer] of Object.entries({
    "a repeated broadcast": forward,
    "a lost answer": () => undefined,
    "a sequence error for the second attempt": (call) => rejectWith(32, call),
    "a lack of funds for the second attempt": (call) => rejectWith(5, call),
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

  for (const [minimum, price] of [["0.500000000000000000", 0.5], ["1.5", 0.025]]) {
    pays(1, `${name}: pays ${price} for gas at a node whose minimum is ${minimum}`, async () => {
      const prices = `9unyx,${minimum}unym`;
      const value = Buffer.from([10, prices.length, ...Buffer.from(prices)]).toString("base64");
      faults.abci_query = async (call) => {
        const answer = await forward(call);
        if (call.params.path.endsWith("Service/Config")) answer.result.response.value = value;
        return answer;
      };
      let fee;
      faults.broadcast_tx_sync = (call) => {
        fee = decodeTxRaw(Buffer.from(call.params.tx, "base64")).authInfo.fee;
        return forward(call);
      };
      await send();
      assert.equal(Number(fee.amount[0].amount), Math.ceil(Number(fee.gasLimit) * price));
    });
  }

  pays(0, `${name}: reports a fee that is too low`, async () => {
    faults.broadcast_tx_sync = (call) => rejectWith(13, call);
    await assert.rejects(send(), /code 13/);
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

pays(0, "client: a node that never answers gives an unknown outcome, with the hash that was stored", async () => {
  let stored;
  faults.broadcast_tx_sync = () => new Promise(() => {});
  const error = await senders.client({ timeoutMs: 100, onSigned: ({ hash }) => (stored = hash) }).catch((error) => error);
  assert.deepEqual([error.name, error.txId], ["TimeoutError", stored]);
});

pays(2, "explorer: after an unknown outcome it tells of the success before it signs again", async (t) => {
  faults.block = () => void t.mock.method(Date, "now", () => Infinity);
  const unknown = await senders.explorer().catch((error) => error);
  assert.match(unknown.message, /is unknown/);
  t.mock.restoreAll();
  faults = {};
  await assert.rejects(senders.explorer(), { message: /Nothing new was sent.*has taken effect/, hash: unknown.hash });
  assert.notEqual(await senders.explorer(), unknown.hash);
});
