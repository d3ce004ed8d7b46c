// The user's list of entries, which all clients of the origin share. Its rules are in the core (docs/protocol/hops.md §6).
import { decode, encode } from "../bytes.js";
import type { HopStake, NetworkOptions } from "../page/options.js";
import type { Core } from "./core.js";
import type { Node } from "./directory.js";
import type { StakeReports } from "./stakes.js";
import { changeEntryList } from "./storage.js";

/** `Purpose` and `Event` in wasm/src/entries.rs. */
export type Purpose = "storedIdentity" | "messages" | "anyExit" | { namedExit: string };
type Event = "answer" | "silence" | "fault" | "contact" | "ownEntry" | "exit" | "namedExit";
type Order = { order: number[]; kept: number[]; report: HopStake };

const RENEWAL_MS = 3_600_000;

export class Entries {
  private readonly network: string;
  private readonly allowsRelated: boolean;
  private readonly inUse = new Map<Event, string>();

  constructor(
    { mixnetContract, nymApiUrl = [], allowRelatedGateways }: NetworkOptions & { allowRelatedGateways?: boolean },
    private readonly core: Core,
    private readonly reports: StakeReports,
    ending: AbortController,
  ) {
    this.network = mixnetContract ?? [nymApiUrl].flat().sort().join(" ");
    this.allowsRelated = Boolean(allowRelatedGateways);
    const renew = () => {
      for (const [event, identity] of this.inUse) this.note(event, identity).catch((error) => ending.abort(error));
    };
    const renewal = setInterval(renew, RENEWAL_MS);
    ending.signal.addEventListener("abort", () => clearInterval(renewal));
  }

  /** The allowed gateways to try as the entry. A stored identity's `own` one comes first. */
  async order(nodes: Node[], isAllowed: (node: Node) => boolean, purpose: Purpose, own?: string): Promise<Node[]> {
    const gateways = gatewaysOf(nodes).map((node) => ({ ...node, isAllowed: isAllowed(node) }));
    const { order, kept, report } = await this.change<Order>("order", { gateways, purpose });
    const first = gateways.filter((node) => node.identity === own && node.isAllowed);
    try {
      if (order.length > 0) this.reports.admit([report]);
    } catch (error) {
      // `requireStakeFloors` forbids a new choice, not a gateway that the client has.
      const had = purpose === "storedIdentity" ? first : kept.map((index) => gateways[index]);
      if (had.length === 0) throw error;
      return had;
    }
    return [...new Set([...first, ...order.map((index) => gateways[index])])];
  }

  /** The exits to try behind this entry. Throws if their stake is not admitted. */
  async exits(nodes: Node[], entry: Node): Promise<Node[]> {
    const gateways = gatewaysOf(nodes);
    const { order, report } = await this.change<Order>("exits", { gateways, entry });
    if (order.length > 0) this.reports.admit([report]);
    return order.map((index) => gateways[index]);
  }

  /** Returns whether the gateway is fit for that role. */
  note(event: Event, identity: string): Promise<boolean> {
    return this.change<boolean>("note", { event, identity });
  }

  /** The same, and repeats the note until the client ends, or another gateway takes that place. */
  noteUse(event: Event, identity: string): Promise<boolean> {
    this.inUse.set(event, identity);
    return this.note(event, identity);
  }

  private change<T>(method: string, args: object): Promise<T> {
    return changeEntryList(this.network, (list) => {
      const all = { ...args, allowsRelated: this.allowsRelated, now: Math.floor(Date.now() / 1000) };
      // An entry that has used up the time for the start is noted after the client has ended.
      const { value, bytes } = this.core.callEvenIfEnded<T>(`entries.${method}`, all, encode(list));
      return { value, list: decode(bytes) };
    });
  }
}

const gatewaysOf = (nodes: Node[]) => nodes.filter((node) => node.websockets.length > 0);
