// Bonds many nodes that run nowhere, and requests many payouts. Each needs an account of its own; nyxlet impersonates them, so none needs a key.
import assert from "node:assert/strict";
import { generateKeyPairSync, randomBytes, sign } from "node:crypto";

import { base58, bech32 } from "../../schema/typescript/node_modules/@scure/base/index.js";
import { eventually } from "../../schema/typescript/test/support.mjs";
import { encode } from "../web/read/protobuf.js";
import { playKey } from "../web/wallet/play-key.js";

/** The most signatures that a transaction may have. */
const SIGNERS = 7;
const AT_ONCE = 20 * SIGNERS;
const GAS_EACH = 600_000;
const coin = (amount) => ({ denom: "unym", amount: String(amount) });

/** All are bonded at `port` of loopback, with different pledges, margins and costs. Some are saturated on mainnet's terms. */
export const bondSilentNodes = (rpc, contract, funder, count, port) => callAsStrangers(rpc, contract, funder, count, (at, address) => bonding(at, address, port));

/** Each is a proposal of the multisig, for one ticket. */
export const requestPayouts = (rpc, ecash, funder, count) =>
  callAsStrangers(rpc, ecash, funder, count, () => ({ message: { request_payout: { commitment_bs58: base58.encode(randomBytes(32)), number_of_tickets: 1 } } }));

/** `call(at, address)` gives the message of each new account, and the coin that it sends along, if any. */
async function callAsStrangers(rpc, contract, funder, count, call) {
  async function control(method, ...params) {
    const { result, error } = await (await fetch(rpc, { method: "POST", body: JSON.stringify({ id: 1, method, params }) })).json();
    assert.equal(error, undefined);
    return result;
  }
  const callers = Array.from({ length: count }, () => bech32.encode("n", bech32.toWords(randomBytes(20)))).map((address, at) => ({ address, ...call(at, address) }));
  const needed = ({ funds }) => Number(funds?.amount ?? 0) + 1e6;
  await control("nyxlet_setBalance", funder.address, String(callers.reduce((sum, caller) => sum + needed(caller), 1e12)));
  const execute = ({ address, message, funds }) =>
    ({ 1: "/cosmwasm.wasm.v1.MsgExecuteContract", 2: { 1: address, 2: contract, 3: JSON.stringify(message), 5: funds && { 1: funds.denom, 2: funds.amount } } });
  const { publicKey } = playKey();
  const signer = { 1: { 1: "/cosmos.crypto.secp256k1.PubKey", 2: { 1: publicKey } }, 2: { 1: { 1: 1 } } };
  async function send(group) {
    const gas = group.length * GAS_EACH;
    const tx = encode({ 1: { 1: group.map(execute) }, 2: { 1: group.map(() => signer), 2: { 1: { 1: "unym", 2: String(gas / 40) }, 2: gas } } });
    const signatures = group.map(() => encode({ 3: new Uint8Array(64).fill(1) }));
    const { code, log, hash } = await control("broadcast_tx_sync", Buffer.concat([tx, ...signatures]).toString("base64"));
    assert.equal(code, 0, log);
    let included;
    await eventually("a block", async () => (included = await funder.chain.getTx(hash)));
    assert.equal(included.code, 0, included.rawLog);
  }
  for (const batch of chunks(callers, AT_ONCE)) {
    const outputs = batch.map((caller) => ({ address: caller.address, coins: [coin(needed(caller))] }));
    const inputs = [{ address: funder.address, coins: [coin(outputs.reduce((sum, { coins }) => sum + Number(coins[0].amount), 0))] }];
    const gas = batch.length * 50_000;
    const funded = await funder.chain.signAndBroadcast(funder.address,
      [{ typeUrl: "/cosmos.bank.v1beta1.MsgMultiSend", value: { inputs, outputs } }], { amount: [coin(gas / 40)], gas: String(gas) });
    assert.equal(funded.code, 0, funded.rawLog);
    for (const { address } of batch) await control("nyxlet_impersonateAccount", address);
    await Promise.all(chunks(batch, SIGNERS).map(send));
  }
}

const chunks = (list, size) => Array.from({ length: Math.ceil(list.length / size) }, (_, at) => list.slice(at * size, (at + 1) * size));

function bonding(at, sender, custom_http_port) {
  const pledge = coin((100 + at * 300) * 1e6);
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  const node = { host: "127.0.0.1", custom_http_port, identity_key: base58.encode(publicKey.export({ type: "spki", format: "der" }).subarray(-32)) };
  const cost_params = { profit_margin_percent: String((5 + (at % 40)) / 100), interval_operating_cost: coin((at % 50) * 1e6) };
  const signed = { nonce: 0, algorithm: "ed25519", message_type: "nym-node-bonding", content: { sender, funds: [pledge], data: { nym_node: node, cost_params } } };
  const owner_signature = base58.encode(sign(null, Buffer.from(JSON.stringify(signed)), privateKey));
  return { message: { bond_nym_node: { node, cost_params, owner_signature } }, funds: pledge };
}
