// One localnet for all tests, and CosmJS on it.
import assert from "node:assert/strict";
import { after } from "node:test";

import { SigningCosmWasmClient } from "@cosmjs/cosmwasm-stargate";
import { DirectSecp256k1HdWallet } from "@cosmjs/proto-signing";
import { GasPrice } from "@cosmjs/stargate";

import { startLocalnet } from "./localnet.mjs";

const localnet = await startLocalnet();
after(localnet.stop);
export const { report } = localnet;

export const nym = (amount) => ({ denom: "unym", amount: String(amount * 1_000_000) });

/** The address of a role, and a client that signs for it. */
export async function signer(role) {
  const wallet = await DirectSecp256k1HdWallet.fromMnemonic(report.mnemonics[role], { prefix: "n" });
  const [{ address }] = await wallet.getAccounts();
  const client = await SigningCosmWasmClient.connectWithSigner(report.endpoints.rpc, wallet, {
    gasPrice: GasPrice.fromString("0.025unym"),
    broadcastPollIntervalMs: 20,
  });
  return { address, client };
}

/** Another instance of a contract of the localnet, made with the same message but for `changes`: nobody else acts on it. */
export async function another(contract, { address, client }, changes) {
  const [{ codeId, msg }] = await client.getContractCodeHistory(report.contracts[contract]);
  return (await client.instantiate(address, codeId, { ...msg, ...changes }, contract, "auto", { admin: address })).contractAddress;
}

/** Moves the chain's clock. All tests together stay within the localnet's own epoch of an hour. */
export async function warp(seconds) {
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method: "nyxlet_warp", params: { seconds } });
  const answer = await fetch(report.endpoints.rpc, { method: "POST", body });
  assert.equal((await answer.json()).error, undefined);
}
