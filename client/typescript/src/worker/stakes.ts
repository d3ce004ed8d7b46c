// The stakes by which hops are chosen, and what the application is told of them (docs/protocol/hops.md §1 and §3).
import type { HopStake } from "../page/options.js";
import { ask, askList } from "./asking.js";

/** Of a layer, of the entries and of the exits, in NYM. With 0 the core derives it from the table. */
type Floors = [number, number, number];

/** The mixnet contract's table, with each node's stake in NYM by its id. */
export interface StakeTable {
  floors: Floors;
  amounts: Record<number, number>;
}

/** A node's weight, and the hops whose floor it helps to hold. */
export interface NodeStake {
  amount: number;
  countsInLayer: boolean;
  countsAsEntry: boolean;
  countsAsExit: boolean;
}

/** `ReadStakes` in wasm/src/stakes.rs. Nodes are given by identity, and `amounts` is the whole table. */
export type Stakes =
  | { committed: { floors: Floors; amounts: number[]; nodes: Record<string, NodeStake> } }
  | { reported: Record<string, number> }
  | "unknown";

interface BondedNode {
  bond_information: { node: { identity_key: string } };
  rewarding_details: { operator: string; delegates: string };
}

const HOPS: HopStake["hop"][] = ["entry", "layer1", "layer2", "layer3", "exit"];
/** Base units in a NYM. */
const TOKEN = 1_000_000;
const MAX_DIGITS = 5;

/** The latest figures of each hop that the client has chosen by itself. */
export class StakeReports {
  latest: HopStake[] = [];

  constructor(
    private readonly requiresFloors: boolean,
    private readonly onChange: (hops: HopStake[]) => void,
  ) {}

  /** Call it before hops are used. It logs each warning once until its figures change, and throws if floors are required. */
  admit(hops: HopStake[]): void {
    const before = JSON.stringify(this.latest);
    for (const report of hops) {
      if (report.warning && this.latest.every(({ warning }) => warning !== report.warning))
        console.warn(`mixnet: ${report.warning}`);
      this.latest = [...this.latest.filter(({ hop }) => hop !== report.hop), report];
    }
    this.latest.sort((one, other) => HOPS.indexOf(one.hop) - HOPS.indexOf(other.hop));
    if (JSON.stringify(this.latest) !== before) this.onChange(this.latest);
    const warning = hops.find(({ warning }) => warning)?.warning;
    if (warning && this.requiresFloors) throw new Error(`${warning}; requireStakeFloors is set`);
  }
}

/** Numbers in LEB128: three floors, then pairs of the distance from the previous node's id and a stake. */
export function decodeStakes(table: Uint8Array): StakeTable {
  const numbers: number[] = [];
  let [number, digits] = [0, 0];
  for (const byte of table) {
    number += (byte & 127) * 128 ** digits++;
    if (digits > MAX_DIGITS) break;
    if (byte >= 128) continue;
    numbers.push(number);
    [number, digits] = [0, 0];
  }
  if (digits > 0 || numbers.length < 3 || numbers.length % 2 === 0)
    throw new Error("the table of stakes is malformed: check mixnetContract and nyxdUrl");
  const amounts: StakeTable["amounts"] = {};
  for (let at = 3, id = 0; at < numbers.length; at += 2) amounts[(id += numbers[at])] = numbers[at + 1];
  return { floors: [numbers[0], numbers[1], numbers[2]], amounts };
}

/** The stakes that a nym-api reports, capped at saturation. Nothing is verified. */
export async function reportedStakes(api: string, signal: AbortSignal): Promise<Stakes> {
  const [{ items }, params] = await Promise.all([
    askList(`${api}/v1/nym-nodes/bonded`, signal),
    ask(`${api}/v1/epoch/reward_params`, signal),
  ]);
  const saturation = Number(params?.interval.stake_saturation_point ?? Infinity);
  const stakes = items.map(({ bond_information: bond, rewarding_details: node }: BondedNode): [string, number] => {
    const amount = Math.floor(Math.min(Number(node.operator) + Number(node.delegates), saturation) / TOKEN);
    if (!Number.isSafeInteger(amount) || amount < 0) throw new Error(`${api} reports a malformed stake`);
    return [bond.node.identity_key, amount];
  });
  return { reported: Object.fromEntries(stakes) };
}
