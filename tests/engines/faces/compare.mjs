// Started by `compare`, with a node that runs: NYXD HOME REST GRPC.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { gzipSync } from "node:zlib";

import { call, encode, reflectedTypes, typesOfNode } from "./grpc.mjs";

const [program, home, nyxd, nyxdGrpc] = process.argv.slice(2);
const names = {
  RICH: "n1r5v5srda7xfth3hn2s26txvrcrntldjuf0seg6",
  CONTRACT: "n14hj2tavq8fpesdwxxcu44rty3hh90vhujrvcmstl4zr3txmfvw9sjyvg3g",
  NOBODY: "n1qurswpc8qurswpc8qurswpc8qurswpc8phscly",
};
const { RICH, CONTRACT, NOBODY } = names;
const TXS = "/cosmos/tx/v1beta1/txs";
const compared = {};

/** What is looked at of an answer: see requests.txt. */
const views = {
  same: (answer) => rewrite(answer, (key, value) => (key === "timestamp" ? value.replace(/\d/g, "0") : value)),
  form: ({ status, body }) => ({ status, body: rewrite(body, (_, value) => form(value)) }),
  code: ({ status, body }) => ({ status, code: body.code }),
};

const options = ["--port", "0", "--no-mining", "-o", "json", "--log", "error", "--load-state", `${home}/config/genesis.json`];
const child = spawn("target/release/nyxlet", options, { stdio: ["ignore", "pipe", "inherit"] });
process.on("exit", () => child.kill());
const nyxlet = JSON.parse(await once(createInterface(child.stdout), "line", { signal: AbortSignal.timeout(60_000) })).rest;

await eventually("/cosmos/base/tendermint/v1beta1/blocks/2");
await transactions();
await listedRequests();
await grpcCalls();
await descriptors();
console.log("compared on both engines:", compared);
process.exit();

async function transactions() {
  const wasm = (kind, members) => ({ "@type": `/cosmwasm.wasm.v1.${kind}`, sender: RICH, ...members });
  const wasm_byte_code = gzipSync(readFileSync("target/contracts/foreign/cw4_group.wasm")).toString("base64");
  const coins = [{ denom: "unym", amount: "7" }];
  const group = { code_id: "1", admin: RICH, label: '<"é">', msg: { admin: RICH, members: [{ addr: RICH, weight: 3 }] } };
  await transact(0, [
    wasm("MsgStoreCode", { wasm_byte_code, instantiate_permission: { permission: "AnyOfAddresses", addresses: [RICH] } }),
  ]);
  await transact(1, [
    wasm("MsgInstantiateContract", { ...group, funds: coins }),
    wasm("MsgInstantiateContract2", { ...group, salt: "+/8=" }),
    wasm("MsgExecuteContract", { contract: CONTRACT, msg: { update_members: { add: [], remove: [NOBODY] } } }),
    wasm("MsgUpdateContractLabel", { contract: CONTRACT, new_label: "group" }),
    { "@type": "/cosmos.bank.v1beta1.MsgSend", from_address: RICH, to_address: CONTRACT, amount: coins },
    { "@type": "/cosmos.bank.v1beta1.MsgMultiSend", inputs: [{ address: RICH, coins }], outputs: [{ address: CONTRACT, coins }] },
  ]);
  await transact(2, [wasm("MsgExecuteContract", { contract: CONTRACT, msg: { unknown: {} } })], 5);
  await compare("same", 200, TXS, JSON.stringify({ txBytes: sign(9, [wasm("MsgClearAdmin", { contract: CONTRACT })]), mode: 2 }));
}

/** Sends a transaction to both, and puts it into blocks of the same height. */
async function transact(sequence, messages, code = 0) {
  const body = JSON.stringify({ tx_bytes: sign(sequence, messages), mode: "BROADCAST_MODE_SYNC" });
  await compare(code ? "code" : "form", code ? 500 : 200, "/cosmos/tx/v1beta1/simulate", body);
  const sent = await ask(nyxd, TXS, body);
  const path = `${TXS}/${sent.body.tx_response.txhash}`;
  const done = (await eventually(path)).tx_response;
  assert.equal(done.code, code, done.raw_log);
  await mineUpTo(done.height - 1);
  record("same", `transaction ${sequence}`, sent, await ask(nyxlet, TXS, body));
  await mineUpTo(done.height);
  await mineUpTo((await eventually(`/cosmos/base/tendermint/v1beta1/blocks/${Number(done.height) + 1}`)).block.header.height);
  await compare("same", 200, path);
  names.BEFORE = done.height - 1;
  if (code) return;
  await compare("same", 200, TXS, body);
  names.HEIGHT = done.height;
}

function sign(sequence, messages) {
  const file = `${home}/tx.json`;
  const tx = (...words) => execFileSync(program, ["tx", ...words, file, "--home", home], { encoding: "utf8" }).trim();
  const fee = { amount: [{ denom: "unym", amount: "250000" }], gas_limit: "10000000" };
  const body = { messages, memo: "a\nmemo", timeout_timestamp: "2200-01-02T03:04:05.120Z" };
  writeFileSync(file, JSON.stringify({ body, auth_info: { fee } }));
  const signer = `--from account-0 --keyring-backend test --chain-id nyx-local-1 --offline -a 0 -s ${sequence}`;
  writeFileSync(file, tx("sign", ...signer.split(" ")));
  return tx("encode");
}

async function mineUpTo(height) {
  const blocks = height - (await ask(nyxlet, "/cosmos/base/node/v1beta1/status")).body.height;
  if (blocks > 0) await ask(nyxlet, "/", JSON.stringify({ id: 1, method: "nyxlet_mine", params: [blocks] }));
}

async function listedRequests() {
  const list = readFileSync(new URL("requests.txt", import.meta.url), "utf8").replace(/\$([A-Z]+)/g, (_, name) => names[name]);
  for (const line of list.split("\n").filter((line) => /^\w/.test(line))) await compare(...line.split(" "));
  const balances = `/cosmos/bank/v1beta1/balances/${RICH}`;
  for (const [view, status, height] of [["same", 200, names.BEFORE], ["code", 500, "x"], ["code", 500, -1], ["code", 500, 1e9]]) {
    await compare(view, status, balances, undefined, { "x-cosmos-block-height": height });
  }
}

async function grpcCalls() {
  for (const [status, path, fields] of [
    [0, "/cosmos.auth.v1beta1.Query/Account", { 1: RICH }],
    [5, "/cosmos.auth.v1beta1.Query/Account", { 1: NOBODY }],
    [2, "/cosmos.auth.v1beta1.Query/Account", { 1: "x" }],
    [0, "/cosmos.bank.v1beta1.Query/AllBalances", { 1: RICH }],
    [3, "/cosmos.bank.v1beta1.Query/AllBalances", { 1: "x" }],
    [0, "/cosmos.consensus.v1.Query/Params", {}],
    [0, "/cosmos.mint.v1beta1.Query/Inflation", {}],
    [0, "/cosmos.staking.v1beta1.Query/DelegatorDelegations", { 1: RICH }],
    [5, "/cosmos.tx.v1beta1.Service/GetTx", { 1: "00" }],
    [0, "/cosmos.tx.v1beta1.Service/BroadcastTx", { 1: "no transaction", 2: 3 }],
    [0, "/cosmwasm.wasm.v1.Query/Code", { 1: 1 }],
    [0, "/cosmwasm.wasm.v1.Query/SmartContractState", { 1: CONTRACT, 2: '{"list_members":{}}' }],
  ]) {
    const answers = await Promise.all([nyxdGrpc, nyxlet].map((url) => call(url, path, encode(fields))));
    assert.equal(answers[0].status, String(status), path);
    record("grpc", path, ...answers.map((answer) => ({ ...answer, bytes: answer.bytes.toString("hex") })));
  }
}

async function descriptors() {
  const keys = ["ed25519.PubKey", "secp256k1.PubKey", "multisig.LegacyAminoPubKey"].map((key) => `cosmos.crypto.${key}`);
  const [theirs, ours] = [await typesOfNode(nyxdGrpc), await reflectedTypes(nyxlet, keys)];
  assert.match(ours["cosmos.tx.v1beta1.TxBody"], /memo 2/);
  for (const name in ours) record("descriptors", name, theirs[name], ours[name]);
}

async function compare(view, status, path, body, headers) {
  const answers = await Promise.all([nyxd, nyxlet].map((url) => ask(url, path, body, headers)));
  const [theirs, ours] = answers.map(views[view]);
  record(view, path, { listed: theirs.status, ...theirs }, { listed: Number(status), ...ours });
}

function record(kind, what, theirs, ours) {
  compared[kind] = (compared[kind] ?? 0) + 1;
  for (const difference of differences(theirs, ours, "").slice(0, 5)) {
    console.error(`${what}: ${difference}`);
    process.exitCode = 1;
  }
}

function differences(theirs, ours, place) {
  if (theirs instanceof Object && theirs.constructor === ours?.constructor) {
    return Object.keys({ ...theirs, ...ours }).flatMap((key) => differences(theirs[key], ours[key], `${place}.${key}`));
  }
  const short = (value) => JSON.stringify(value)?.slice(0, 200);
  return theirs === ours ? [] : [`${place} is ${short(theirs)} on nyxd, ${short(ours)} on nyxlet`];
}

async function ask(url, path, body, headers) {
  // Signing holds this thread up for longer than a server may keep an idle connection.
  const request = { method: body ? "POST" : "GET", body, headers: { connection: "close", ...headers } };
  const answer = await fetch(url + path, { ...request, signal: AbortSignal.timeout(120_000) });
  const height = answer.headers.get("x-cosmos-block-height");
  return { status: answer.status, height: headers && height, body: await answer.json() };
}

/** What nyxd answers as soon as it has it. */
async function eventually(path) {
  for (const deadline = Date.now() + 120_000; Date.now() < deadline; await sleep(100)) {
    const answer = await ask(nyxd, path).catch(() => ({}));
    if (answer.status === 200) return answer.body;
  }
  assert.fail(`nyxd has no ${path}`);
}

function rewrite(json, change) {
  return JSON.parse(JSON.stringify(json), change);
}

function form(value) {
  if (typeof value === "object") return value;
  const forms = [/^\d+$/, /^\d+\.\d{18}$/, /^\d+s$/, /^[\d-]{10}T[\d:]{8}(\.(\d{3})+)?Z$/];
  return `${typeof value} ${forms.find((form) => form.test(value)) ?? ""}`;
}
