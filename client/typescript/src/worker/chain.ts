// What the mixnet contract says: who is bonded, and what for.
import { type Bytes, concat, decode, encode, fromLatin1, sha256, toHex } from "../bytes.js";
import { MOST_PAGES, ask } from "./asking.js";
import { type StakeTable, decodeStakes } from "./stakes.js";
import { firstOf, reasonOf } from "./waiting.js";

export interface Registry {
  identities: Record<number, string>;
  layers: number[][];
  gateways: number[];
  rotation: number;
  epochSeconds: number;
  /** The hash of the descriptions that are approved for this epoch, if any are. */
  descriptions?: string;
  /** The approved scores, as fractions. */
  scores: Record<number, number>;
  /** The table that the contract commits to. Ours before 1.8.0 and upstream's have none. */
  stakes?: StakeTable;
  isUpstream: boolean;
}

/** An epoch may begin between the answers for the commitment and for its table. */
const MAX_TABLE_READS = 2;

/** The contract has refused a query, as opposed to an endpoint that could not run it. */
class Refusal extends Error {}

/** What the only endpoint says, or what two say alike. A block may come between their answers, so they have three tries. */
export function readRegistry(endpoints: string[], contract: string, signal: AbortSignal): Promise<Registry> {
  if (endpoints.length === 1) return read(endpoints[0], contract, signal);
  return firstOf([1, 2, 3], "", () => {
    const said = new Set<string>();
    const confirmations = endpoints.map(async (endpoint) => {
      const registry = await read(endpoint, contract, signal);
      if (said.has(JSON.stringify(registry))) return registry;
      said.add(JSON.stringify(registry));
      throw new Error(`no other endpoint confirms ${endpoint}`);
    });
    return Promise.any(confirmations).catch(({ errors }) => {
      throw new Error(`no two endpoints of the chain agree: ${errors.map(reasonOf).join("; ")}`);
    });
  });
}

async function read(endpoint: string, contract: string, signal: AbortSignal): Promise<Registry> {
  const query = async (message: object): Promise<any> =>
    JSON.parse(decode(await queryContract(endpoint, contract, "Smart", JSON.stringify(message), signal)));
  const stored = (key: string): Promise<Bytes> => queryContract(endpoint, contract, "Raw", key, signal);
  const role = async (role: string): Promise<number[]> => (await query({ get_role_assignment: { role } })).nodes;
  const bonds = async () => {
    const identities: Registry["identities"] = {};
    for (let page = 0, start_after; page < MOST_PAGES && start_after !== null; page++) {
      const { nodes, start_next_after } = await query({ get_nym_node_bonds_paged: { limit: 100, start_after } });
      for (const bond of nodes) identities[bond.node_id] = bond.node.identity_key;
      start_after = start_next_after ?? null;
    }
    return identities;
  };
  const commitment = async (): Promise<Pick<Registry, "descriptions" | "stakes">> => {
    for (let reads = 0; reads < MAX_TABLE_READS; reads++) {
      const [json, table] = await Promise.all([stored("directory"), stored("directory_stakes")]);
      const { descriptions, stakes: hash } = JSON.parse(decode(json) || "{}");
      if (!hash) return { descriptions };
      if (hash === (await sha256(table))) return { descriptions, stakes: decodeStakes(table) };
    }
    throw new Error(`${endpoint} does not serve the table of stakes that the contract commits to: use another nyxdUrl`);
  };
  // As in nyxd-client/src/upstream.rs: only our contract has this key, or answers this query.
  const isUpstream = async (): Promise<boolean> => {
    if ((await stored("totals")).length > 0) return false;
    return query({ get_totals: {} }).then(
      () => false,
      (error) => error instanceof Refusal || Promise.reject(error),
    );
  };
  const [identities, layers, gateways, { rotation_id }, { interval }, { descriptions, stakes }, scores] = await Promise.all([
    bonds(),
    Promise.all(["l1", "l2", "l3"].map(role)),
    Promise.all(["eg", "xg"].map(role)),
    query({ get_key_rotation_id: {} }),
    query({ get_current_interval_details: {} }),
    commitment(),
    stored("directory_scores"),
  ]);
  return {
    identities,
    layers,
    gateways: gateways.flat(),
    rotation: rotation_id,
    epochSeconds: interval.epoch_length.secs,
    descriptions,
    scores: decodeScores(scores),
    stakes,
    isUpstream: !stakes && (await isUpstream()),
  };
}

/** docs/protocol/topology.md §2. */
function decodeScores(table: Bytes): Registry["scores"] {
  const scores: Registry["scores"] = {};
  for (let at = 0, id = 0; at + 1 < table.length; at += 2) {
    id += table[at];
    if (table[at + 1] <= 100) scores[id] = table[at + 1] / 100;
  }
  return scores;
}

/** Both protobuf messages consist of strings only, which is not worth a library. */
async function queryContract(
  endpoint: string,
  contract: string,
  kind: "Smart" | "Raw",
  text: string,
  signal: AbortSignal,
): Promise<Bytes> {
  const varint = (value: number): number[] => (value < 128 ? [value] : [(value & 127) | 128, ...varint(value >> 7)]);
  const fields = [contract, text].map(encode);
  const request = concat(fields.flatMap((field, index) => [[((index + 1) << 3) | 2], varint(field.length), field]));
  const params = { path: `/cosmwasm.wasm.v1.Query/${kind}ContractState`, data: toHex(request), prove: false };
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method: "abci_query", params });
  const { result, error } = await ask(endpoint, signal, { method: "POST", body });
  if (!result || result.response.code || (kind === "Smart" && !result.response.value)) {
    const reason = result?.response.log ?? error?.message;
    const isRefused = result?.response.code && !/out of gas|failed to load state|unknown query path/.test(reason);
    throw new (isRefused ? Refusal : Error)(`${endpoint} has no mixnet contract ${contract}: ${reason}`);
  }
  const answer = fromLatin1(atob(result.response.value ?? ""));
  const endOfLength = answer.findIndex((byte, index) => index > 0 && byte < 128);
  return answer.subarray(endOfLength + 1);
}
