// Every way in which CosmJS signs, against a chain whose blocks go on. What a run returns is equal on nyxlet and on a node.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { gzipSync } from "node:zlib";

import { Secp256k1HdWallet, createMultisigThresholdPubkey, encodeSecp256k1Pubkey, makeCosmoshubPath, pubkeyToAddress } from "@cosmjs/amino";
import { SigningCosmWasmClient, createWasmAminoConverters } from "@cosmjs/cosmwasm";
import { toBase64, toHex, toUtf8 } from "@cosmjs/encoding";
import { DirectSecp256k1HdWallet, coins } from "@cosmjs/proto-signing";
import { AminoTypes, createBankAminoConverters, makeMultisignedTx } from "@cosmjs/stargate";
import { MultiSignature } from "cosmjs-types/cosmos/crypto/multisig/v1beta1/multisig";
import { AuthInfo, TxRaw } from "cosmjs-types/cosmos/tx/v1beta1/tx";
import * as wasmTypes from "cosmjs-types/cosmwasm/wasm/v1/tx";

import { GROUP, STRANGER, WORDS, call } from "./chain.mjs";

const FEE = { amount: coins(100_000, "unym"), gas: "4000000" };
const MEMO = "<&> ü";
const wasm = (name, value) => ({ typeUrl: `/cosmwasm.wasm.v1.${name}`, value: wasmTypes[name].fromPartial(value) });
const json = (value) => toUtf8(JSON.stringify(value));
const send = (fromAddress, toAddress, amount) => ({
  typeUrl: "/cosmos.bank.v1beta1.MsgSend",
  value: { fromAddress, toAddress, amount: coins(amount, "unym") },
});
const attribute = ({ events }, name) => events.flatMap((event) => event.attributes).find(({ key }) => key === name).value;

export async function signEverything(rpc) {
  const steps = {};
  async function deliver(name, tx, expected = 0) {
    const { check_tx, tx_result, height } = await call(rpc, "broadcast_tx_commit", { tx: toBase64(TxRaw.encode(tx).finish()) });
    const { code, log, gas_used, events } = check_tx.code ? check_tx : tx_result;
    assert.equal(code, expected, `${name}: ${log}`);
    // A check pays for reading the fees that are not handed on yet, which the next block does.
    while (Number((await call(rpc, "abci_info")).response.last_block_height) <= Number(height)) await setTimeout(50);
    return (steps[name] = { code, log, gas: gas_used, events });
  }
  async function simulate(name, tx) {
    const { response } = await call(rpc, "abci_query", { path: "/app/simulate", data: toHex(TxRaw.encode(tx).finish()) });
    assert.equal(response.code, 0, response.log);
    steps[name] = JSON.parse(atob(response.value)).gas_info.gas_used;
  }
  const amino = await connect(rpc, Secp256k1HdWallet);
  await everyMessage("direct", await connect(rpc, DirectSecp256k1HdWallet), deliver);
  const contract = await everyMessage("amino", amino, deliver);
  await permissions(rpc, deliver);
  await multisig(amino, deliver, simulate);
  return { steps, contract };
}

/** With converters of our own for the messages that CosmJS lacks, or signs as no node does. */
async function connect(rpc, Wallet, own = {}) {
  const wallet = await Wallet.fromMnemonic(WORDS, { prefix: "n", hdPaths: [0, 1, 2].map(makeCosmoshubPath) });
  const aminoTypes = new AminoTypes({ ...createBankAminoConverters(), ...createWasmAminoConverters(), ...own });
  return { client: await SigningCosmWasmClient.connectWithSigner(rpc, wallet, { aminoTypes }), accounts: await wallet.getAccounts() };
}

async function everyMessage(mode, { client, accounts: [{ address: sender }] }, deliver) {
  const step = async (message, code = 0) => deliver(`${mode} ${message.typeUrl} ${code}`, await client.sign(sender, [message], FEE, MEMO), code);
  const side = (address, amount) => ({ address, coins: coins(amount, "unym") });
  await step({ typeUrl: "/cosmos.bank.v1beta1.MsgMultiSend", value: { inputs: [side(sender, 3)], outputs: [side(STRANGER, 1), side(sender, 2)] } });
  const codeId = BigInt(attribute(await step(wasm("MsgStoreCode", { sender, wasmByteCode: gzipSync(readFileSync(GROUP)) })), "code_id"));
  const group = { sender, admin: sender, codeId, label: "a group", msg: json({ members: [], admin: sender }) };
  const contract = attribute(await step(wasm("MsgInstantiateContract", group)), "_contract_address");
  await step(wasm("MsgInstantiateContract2", { ...group, salt: toUtf8(mode), fixMsg: true }));
  const msg = json({ update_members: { remove: [], add: [{ weight: 5, addr: STRANGER }] } });
  await step(wasm("MsgExecuteContract", { sender, contract, msg }));
  // The signature holds; it is the contract that takes no coins.
  await step(wasm("MsgExecuteContract", { sender, contract, msg, funds: coins(7, "unym") }), 5);
  await step(send(sender, contract, 7));
  await step(wasm("MsgMigrateContract", { sender, contract, codeId, msg: json({}) }));
  await step(wasm("MsgUpdateAdmin", { sender, contract, newAdmin: STRANGER }));
  const second = (await client.getContracts(Number(codeId))).find((other) => other !== contract);
  await step(wasm("MsgClearAdmin", { sender, contract: second }));
  assert.deepEqual(await client.queryContractSmart(contract, { total_weight: {} }), { weight: 5 });
  return contract;
}

/** A node signs `{}` for any permission, and so refuses what CosmJS signs for one. */
async function permissions(rpc, deliver) {
  const { client, accounts: [{ address: sender }] } = await connect(rpc, Secp256k1HdWallet);
  async function shownAs(name, value, shown) {
    const message = wasm(name, { sender, ...value });
    const converter = { aminoType: `wasm/${name}`, toAmino: () => ({ sender, ...shown }), fromAmino: () => message.value };
    const { client } = await connect(rpc, Secp256k1HdWallet, { [message.typeUrl]: converter });
    client.registry.register(message.typeUrl, wasmTypes[name]);
    await deliver(name, await client.sign(sender, [message], FEE, MEMO));
  }
  const step = async (name, message, code) => deliver(name, await client.sign(sender, [message], FEE, MEMO), code);
  const upload = { sender, wasmByteCode: gzipSync(readFileSync(GROUP)), instantiatePermission: { permission: 3 } };
  await step("a permission by its name", wasm("MsgStoreCode", upload), 4);
  await shownAs("MsgStoreCode", upload, { wasm_byte_code: toBase64(upload.wasmByteCode), instantiate_permission: {} });
  const newInstantiatePermission = { permission: 4, addresses: [sender] };
  await shownAs("MsgUpdateInstantiateConfig", { codeId: 1n, newInstantiatePermission }, { code_id: "1", new_instantiate_permission: {} });
  const group = wasm("MsgInstantiateContract", { sender, admin: sender, codeId: 1n, label: "old", msg: json({ members: [] }) });
  const contract = attribute(await step("by permission", group), "_contract_address");
  await shownAs("MsgUpdateContractLabel", { contract, newLabel: "new" }, { contract, new_label: "new" });
}

async function multisig({ client, accounts }, deliver, simulate) {
  const keys = accounts.map(({ pubkey }) => encodeSecp256k1Pubkey(pubkey));
  /** Funds the account; gives what signs its next transaction with some members, and then changes it. */
  async function account(members) {
    const key = createMultisigThresholdPubkey(members, 2, true);
    const [address, rich] = [pubkeyToAddress(key, "n"), accounts[0].address];
    await deliver(`funds of ${address}`, await client.sign(rich, [send(rich, address, 9_000_000)], FEE, ""));
    return async (signers, change = () => {}) => {
      const data = { ...(await client.getSequence(address)), chainId: await client.getChainId() };
      const parts = await Promise.all(signers.map((at) => client.sign(accounts[at].address, [send(address, STRANGER, 1)], FEE, MEMO, data)));
      const signatures = new Map(signers.map((at, index) => [accounts[at].address, parts[index].signatures[0]]));
      const tx = makeMultisignedTx(key, data.sequence, FEE, parts[0].bodyBytes, signatures);
      const [auth, list] = [AuthInfo.decode(tx.authInfoBytes), MultiSignature.decode(tx.signatures[0])];
      const [info] = auth.signerInfos;
      change({ info, ...info.modeInfo.multi, ...list });
      return { ...tx, authInfoBytes: AuthInfo.encode(auth).finish(), signatures: [MultiSignature.encode(list).finish()] };
    };
  }
  function nestFirst({ bitarray, modeInfos, signatures }) {
    modeInfos[0] = { multi: { bitarray, modeInfos: [modeInfos[0]] } };
    signatures[0] = MultiSignature.encode({ signatures: [signatures[0]] }).finish();
  }
  const signed = await account(keys);
  const unsigned = ({ signatures }) => signatures.fill(new Uint8Array());
  await simulate("before the key is known", await signed([0, 2], unsigned));
  await deliver("two of three", await signed([0, 2]));
  await deliver("three of three", await signed([0, 1, 2]));
  await simulate("without signatures", await signed([0, 2], unsigned));
  await simulate("with signatures", await signed([0, 2]));
  await deliver("one of three", await signed([1]), 4);
  for (const [name, code, change] of [
    ["one signature twice", 4, ({ signatures }) => signatures.fill(signatures[0])],
    ["signatures swapped", 4, ({ signatures }) => signatures.reverse()],
    ["one mark", 4, ({ bitarray }) => bitarray.elems.fill(0x80)],
    ["three marks", 1, ({ bitarray }) => bitarray.elems.fill(0xe0)],
    ["marks for four", 1, ({ bitarray }) => (bitarray.extraBitsStored = 4)],
    ["marks beyond their bytes", 1, ({ bitarray }) => (bitarray.extraBitsStored = 2 ** 31)],
    ["a mode is missing", 1, ({ modeInfos }) => modeInfos.pop()],
    ["a signature is missing", 1, ({ signatures }) => signatures.pop()],
    ["a member in direct mode", 4, ({ modeInfos }) => (modeInfos[1].single.mode = 1)],
    ["as a single signer", 1, ({ info }) => (info.modeInfo = { single: { mode: 127 } })],
    ["no mode", 14, ({ info }) => (info.modeInfo = undefined)],
    ["nested twice more", 14, (parts) => [1, 2].forEach(() => nestFirst(parts))],
    ["33 signatures", 14, (parts) => [parts.modeInfos, parts.signatures].forEach((list) => list.push(...Array(31).fill(list[0])))],
    ["a lower threshold", 8, ({ info }) => (info.publicKey.value[1] = 1)],
  ]) {
    await deliver(name, await signed([0, 2], change), code);
  }
  const padded = await signed([0, 2]);
  await deliver("padded", { ...padded, signatures: [Uint8Array.of(...padded.signatures[0], 0x10, 1)] }, 1);
  await deliver("nine keys", await (await account([...keys, ...keys, ...keys]))([0, 1]), 14);
}
