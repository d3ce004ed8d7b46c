// A mixnet and a vesting contract of a test's own, whose epochs the published client turns, and nodes to bond there.
import { generateKeyPairSync, sign } from "node:crypto";

import { base58 } from "@scure/base";

import { another, nym, signer, warp } from "../chain.mjs";
import { published } from "./published.mjs";

const EPOCH_SECONDS = 10;
const host = "203.0.113.7";
export const costs = (margin, cost = 1) => ({ profit_margin_percent: margin, interval_operating_cost: nym(cost) });
export const mixnodeConfig = { host: "203.0.113.8", mix_port: 1789, verloc_port: 1790, http_api_port: 8001, version: "1.1.0" };
export const gatewayConfig = { host: "203.0.113.9", mix_port: 1789, clients_port: 9000, location: "here", version: "1.1.0" };

/** Makes the contracts; gives `{ address, client, mixnet, vesting }` for their admin and rewarder, then for each role. */
export async function newRegistry(...roles) {
  const accounts = await Promise.all(["user-1", ...roles].map(signer));
  const [admin] = accounts;
  const vesting = await another("vesting", admin, {});
  const mixnet = await another("mixnet", admin, {
    vesting_contract_address: vesting,
    rewarding_validator_address: admin.address,
    epoch_duration: { secs: EPOCH_SECONDS, nanos: 0 },
  });
  await published("Vesting", admin, vesting).updateMixnetAddress({ address: mixnet });
  await admin.client.sendTokens(admin.address, mixnet, [nym(10_000)], "auto", "rewards");
  return accounts.map((one) => ({ ...one, mixnet: published("Mixnet", one, mixnet), vesting: published("Vesting", one, vesting) }));
}

/** Ends the epoch: rewards its entry gateways, and makes `next` those of the next one. */
export async function turnEpoch({ mixnet }, next = []) {
  await warp(EPOCH_SECONDS);
  const { nodes } = await mixnet.getRoleAssignment({ role: "eg" });
  await mixnet.beginEpochTransition();
  for (const nodeId of nodes) await mixnet.rewardNode({ nodeId, params: { performance: "1", work_factor: "0.1" } });
  await mixnet.reconcileEpochEvents({});
  for (const role of ["xg", "eg", "l1", "l2", "l3", "stb"]) {
    await mixnet.assignRoles({ assignment: { role, nodes: role === "eg" ? next : [] } });
  }
}

/** The details of an account's node, or null. */
export const nodeOf = async ({ address, mixnet }) => (await mixnet.getOwnedNymNode({ address })).details;

export function newIdentity() {
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  return { key: base58.encode(publicKey.export({ type: "spki", format: "der" }).subarray(-32)), privateKey };
}

/** The fields that bond a new `nym-node`, `mixnode` or `gateway`, signed as `docs/protocol/mixnet-contract.md` §7 says. */
export async function bonding(kind, { address, mixnet }, amount) {
  const { key, privateKey } = newIdentity();
  const keys = { sphinx_key: key, identity_key: key, version: "1.1.0" };
  const node = { host, custom_http_port: null, identity_key: key };
  const mixNode = { host, mix_port: 1789, verloc_port: 1790, http_api_port: 8000, ...keys };
  const gateway = { host, mix_port: 1789, clients_port: 9000, location: "here", ...keys };
  const costParams = costs("0.1");
  const data = {
    "nym-node": { nym_node: node, cost_params: costParams },
    mixnode: { mix_node: mixNode, cost_params: costParams },
    gateway: { gateway },
  }[kind];
  const nonce = await mixnet.getSigningNonce({ address });
  const payload = { nonce, algorithm: "ed25519", message_type: `${kind}-bonding`, content: { sender: address, funds: [amount], data } };
  const ownerSignature = base58.encode(sign(null, Buffer.from(JSON.stringify(payload)), privateKey));
  return { node, mixNode, gateway, costParams, amount, ownerSignature };
}
