// The outbox, the guards and the wording of refusals, without a browser and a chain.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { beforeEach, test } from "node:test";

import { nymText, plainLog } from "../web/read/refusals.js";
import { advance, begin, dismiss, entries, entry, migrate } from "../web/wallet/outbox.js";
import { useMemoryStorage } from "./storage.mjs";

const load = createRequire(new URL("../../schema/typescript/", import.meta.url));
const { toBech32 } = load("@cosmjs/encoding");
const { Bip39 } = load("@cosmjs/crypto");
const storage = useMemoryStorage();
globalThis.location = new URL("file:///");
const { checkChanges, recipient, repeat, smallClaim } = await import("../web/wallet/doubts.js");
const { known } = await import("../web/read/reading.js");
beforeEach(() => storage.clear());

const bytes = (length, seed) => Uint8Array.from({ length }, (_, at) => (seed * (at + 7) * 37) % 256);
const fields = (id) => ({ id, chainId: "nyx", address: "n1a", tx: "AA==", first: 1, last: 200 });

test("an outcome is final, a pending transaction cannot be dismissed, and a dismissed one cannot be sent", () => {
  begin(fields("a"));
  assert.ok(!advance("a", { state: "done" }));
  assert.ok(advance("a", { state: "pending" }));
  dismiss("a");
  assert.ok(!entry("a").dismissed);
  assert.throws(() => begin(fields("a")), /already been sent/);
  assert.ok(advance("a", { state: "unknown" }) && advance("a", { state: "done", height: 5 }));
  dismiss("a");
  for (const state of ["unsent", "pending", "done", "failed", "dead", "unknown"]) assert.ok(!advance("a", { state }), state);
  assert.ok(entry("a").dismissed);
  begin(fields("b"));
  dismiss("b");
  assert.ok(!advance("b", { state: "pending" }));
});

test("the outbox has a limit that spares pending transactions, and refuses what it cannot store", (t) => {
  begin(fields("first"));
  advance("first", { state: "pending" });
  for (let at = 0; at < 150; at++) begin(fields(String(at)));
  assert.deepEqual([entries().length, entry("first").state], [102, "pending"]);
  t.mock.method(localStorage, "setItem", () => assert.fail("full"));
  assert.throws(() => begin(fields("full")), /allow this site to store data/);
  storage.set("nym-transaction/later", '{"version":2}');
  assert.throws(() => begin(fields("old")), /newer explorer/);
});

test("a transaction that release 0.4.0 stored is pending, once", () => {
  const address = toBech32("n", bytes(20, 1));
  storage.set(`/explorer/pending/nyx-local-1/${address}`, '{"tx":"CgEA","first":31,"last":230}').set("/pending/nyx/n1b", "").set("/explorer/theme", "dark");
  migrate();
  migrate();
  assert.deepEqual(entries().map((one) => [one.state, one.chainId, one.address, one.tx, one.first, one.last]), [["pending", "nyx-local-1", address, "CgEA", 31, 230]]);
  assert.deepEqual([storage.size, storage.get("/explorer/theme")], [2, "dark"]);
});

test("the outbox of release 0.5.0 keeps a pending and a dismissed transaction", () => {
  const stored = JSON.parse(readFileSync(new URL("released/f17ea1db/storage.json", import.meta.url)));
  for (const [key, text] of Object.entries(stored)) storage.set(key, text);
  migrate();
  assert.deepEqual(entries(), Object.values(stored).map((text) => JSON.parse(text)).reverse());
  assert.ok(advance("4-5-6", { state: "done" }) && !advance("1-2-3", { state: "pending" }));
});

test("a recipient is an account with a right checksum, or the multisig", () => {
  for (let seed = 0; seed < 20; seed++) {
    const address = toBech32("n", bytes(20, seed));
    assert.equal(recipient(` ${address.toUpperCase()}\n`), address);
    const at = 2 + 2 * (seed % 19);
    assert.throws(() => recipient(address.slice(0, at) + (address[at] === "q" ? "p" : "q") + address.slice(at + 1)), /mistyped/);
  }
  known.multisig = toBech32("n", bytes(32, 1));
  assert.equal(recipient(known.multisig), known.multisig);
  assert.throws(() => recipient(toBech32("n", bytes(32, 2))), /contract's address/);
  assert.throws(() => recipient(toBech32("cosmos", bytes(20, 1))), /begins with n1/);
});

test("a wallet may not add a mnemonic or a very high fee", () => {
  const fee = (amount, gas = "100000") => ({ amount: [{ denom: "unym", amount: String(amount) }], gas });
  const shown = { memo: "", fee: fee(2500), timeout_height: "9" };
  const check = (changes) => () => checkChanges({ ...shown, ...changes }, shown);
  for (let seed = 0; seed < 50; seed++) {
    const words = String(Bip39.encode(bytes(16, seed))).split(" ");
    for (const memo of [words.join(" "), `My key: ${words.map((word, at) => `${at + 1}. ${word.toUpperCase()}`).join("\n")}.`]) assert.throws(check({ memo }), /mnemonic/);
  }
  check({ memo: "Rent for the flat and the garage for March, April and May, with many thanks from all of us" })();
  check({ fee: fee(1_000_000) })();
  check({ fee: fee(3_000_000, "3000000") })();
  assert.throws(check({ fee: fee(1_000_001) }), /far above the 0\.0025 NYM/);
  assert.throws(check({ timeout_height: undefined }), /timeout height/);
});

test("only a claim that pays less than its fee is doubted", () => {
  const claim = { calls: [{ withdraw_delegator_reward: { node_id: 1 } }] };
  assert.match(smallClaim(claim, 4999n, 5000n)[0].text, /pays 0\.004999 NYM and costs 0\.005 NYM/);
  assert.deepEqual([smallClaim(claim, 5000n, 5000n), smallClaim({ calls: [{ undelegate: {} }] }, 0n, 1n), smallClaim({ to: "n1a" }, 0n, 1n)], [[], [], []]);
});

test("a refusal is a sentence in NYM", () => {
  assert.deepEqual([0n, 1n, 1_500_000n, 100_000_000n].map(nymText), ["0 NYM", "0.000001 NYM", "1.5 NYM", "100 NYM"]);
  const wrapped = (cause) => `Chain error: rpc error: code = Unknown desc = failed to execute message; message index: 0: ${cause} [CosmWasm/wasmd@v0.61.1/x/wasm/keeper/keeper.go:444] with gas used: '130915': unknown request`;
  for (const [cause, sentence] of [
    ["the minimum delegation is 1000000unym, not 5unym: execute wasm contract failed", "The minimum delegation is 1 NYM, not 0.000005 NYM."],
    ["this account is already undelegating from node 1 (epoch event 7): wait for the end of the epoch: execute wasm contract failed", "This account is already undelegating from node 1: wait for the end of the epoch."],
    ["spendable balance 2500000unym is smaller than 3000000unym: insufficient funds", "The account can spend 2.5 NYM, which is less than 3 NYM."],
    ["from 1 to 900000000 base units of this delegation can be moved: execute wasm contract failed", "At most 900 NYM of this delegation can be moved."],
  ]) assert.equal(plainLog(wrapped(cause)), sentence);
});

test("a transfer whose outcome is unknown makes an equal one doubtful", async () => {
  const { MsgSend } = load("cosmjs-types/cosmos/bank/v1beta1/tx");
  const { Tx } = load("cosmjs-types/cosmos/tx/v1beta1/tx");
  const value = MsgSend.encode({ fromAddress: "n1a", toAddress: "n1b", amount: [{ denom: "unym", amount: "5" }] }).finish();
  const tx = Tx.encode(Tx.fromPartial({ body: { messages: [{ typeUrl: "/cosmos.bank.v1beta1.MsgSend", value }] }, authInfo: { fee: {} } })).finish();
  begin({ ...fields("a"), tx: Buffer.from(tx).toString("base64") });
  assert.ok(advance("a", { state: "pending" }) && advance("a", { state: "unknown" }));
  dismiss("a");
  const doubt = async (amount) => (await repeat({}, { address: "n1a", chainId: "nyx" }, { to: "n1b", amount }))[0].key;
  assert.deepEqual([await doubt(5n), await doubt(6n)], ["unknown", "search"]);
});
