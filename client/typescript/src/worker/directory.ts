// The network's nodes. docs/sdk.md says who is trusted for what.
import { decode, sha256 } from "../bytes.js";
import type { HopStake, NetworkOptions } from "../page/options.js";
import { ask, askList, download } from "./asking.js";
import { readRegistry } from "./chain.js";
import type { Core } from "./core.js";
import { type NodeStake, type Stakes, reportedStakes } from "./stakes.js";
import { firstOf } from "./waiting.js";

export interface Node {
  id: number;
  identity: string;
  layer?: number;
  /** Where it takes packets. */
  address: string;
  /** All that it has, in the order of `websockets`. */
  ips: string[];
  packetKey: string;
  /** In percent. */
  performance: number;
  /** Where it takes clients. */
  websockets: string[];
  /** Whether it has a packet router. */
  isExit: boolean;
  /** The address of that, if it has signed one. */
  router?: string;
  /** As it has signed. */
  operator?: string;
  /** Whether it is also a gateway of the VPN. */
  offersAll: boolean;
}

export interface Listing {
  nodes: Node[];
  stakes: Stakes;
  rotation: number;
  epochSeconds: number;
  checkedBy: "nobody" | "one endpoint of the chain" | "two endpoints of the chain";
}

/** A listing that the core has taken, with the stake of its layers. */
export type UsedListing = Listing & { layers: HopStake[] };

const NO_NETWORK = "no network is configured: pass the option nymApiUrl, or set globalThis.nymNetwork";
const EVERY_ROTATION = 2 ** 32 - 1;

export class Directory {
  private readonly apis: string[];
  private readonly endpoints: string[];
  private readonly contract?: string;
  /** What a nym-api has last said of the stakes, and when to ask again. */
  private reported: { stakes: Stakes; until: number } = { stakes: "unknown", until: 0 };

  constructor(
    { nymApiUrl = [], nyxdUrl = [], mixnetContract }: NetworkOptions,
    private readonly core: Core,
  ) {
    this.apis = [nymApiUrl].flat().map((url) => url.replace(/\/$/, ""));
    this.endpoints = [...new Set([nyxdUrl].flat())];
    this.contract = mixnetContract;
    if (this.contract && this.endpoints.length === 0)
      throw new Error("mixnetContract requires nyxdUrl");
  }

  /** Reads the network, and hands it to the core, which refuses one that carries no packets. The caller admits `layers`. */
  read(signal: AbortSignal): Promise<UsedListing> {
    return firstOf(this.apis, NO_NETWORK, async (api) => {
      const listing = await (this.contract ? this.checked(api, this.contract, signal) : this.believed(api, signal));
      return { ...listing, layers: this.core.call<HopStake[]>("client.network", listing).value };
    });
  }

  /** The listed nodes, with the addresses of their packet routers. */
  async withRouters({ nodes }: Listing, signal: AbortSignal): Promise<Node[]> {
    if (this.contract) return nodes;
    const { items } = await firstOf(this.apis, NO_NETWORK, (api) => askList(`${api}/v2/nym-nodes/described`, signal));
    const routers = new Map<number, string>(items.map((node) => [node.node_id, node.description.ip_packet_router?.address]));
    return nodes.map((node) => ({ ...node, ...routerOf(node.identity, routers.get(node.id)) }));
  }

  private async checked(api: string, contract: string, signal: AbortSignal): Promise<Listing> {
    const registry = await readRegistry(this.endpoints, contract, signal);
    const { identities, layers, gateways, rotation, epochSeconds, descriptions, scores, stakes: table } = registry;
    const items = descriptions
      ? await this.approved(api, descriptions, signal)
      : (await askList(`${api}/v1/nym-nodes/announced`, signal)).items;
    const announced = new Map(items.map((node) => [node.node_id, node]));
    const weights: Record<string, NodeStake> = {};
    const ranked = Object.values(scores).sort((one, other) => one - other);
    const nodes = Object.entries(identities).flatMap(([number, identity]) => {
      const id = Number(number);
      const { said = null, performance: hint = 1 } = announced.get(id) ?? {};
      // A node that was bonded since the scores were approved gets their median.
      const performance = scores[id] ?? ranked[Math.floor(ranked.length / 2)] ?? hint;
      const signed = this.core.call<any>("client.verify", { identity, said }).value;
      if (!signed) return [];
      const { keys, hostname, ip_address } = signed.host;
      const told = [keys.primary_x25519_sphinx_key, keys.pre_announced_x25519_sphinx_key];
      const packetKey = told.find((key) => [rotation, EVERY_ROTATION].includes(key?.rotation_id))?.public_key;
      if (!packetKey) return [];
      const layer = layers.findIndex((layer) => layer.includes(id)) + 1 || undefined;
      const entry = signed.roles.gateway_enabled || gateways.includes(id) ? { hostname, ...signed.websockets } : null;
      const router = signed.exits?.ip_packet_router;
      // Only what the node has signed counts towards a floor, not its role on the chain. A short description offers nothing.
      weights[identity] = {
        amount: table?.amounts[id] ?? 0,
        countsInLayer: signed.roles.mixnode_enabled,
        countsAsEntry: signed.roles.gateway_enabled,
        countsAsExit: Boolean(router),
      };
      const offers = { ...routerOf(identity, router), operator: signed.vpn?.operator, offersAll: Boolean(signed.vpn) };
      return usable({ id, identity, layer, packetKey, performance, ...offers, ips: ip_address }, signed.mix_port, entry);
    });
    // Otherwise a nym-api could choose the route by leaving out all nodes but its friends.
    for (const role of [...layers, gateways]) {
      const [known, bonded] = [
        nodes.filter((node) => role.includes(node.id)).length,
        role.filter((id) => identities[id]).length,
      ];
      if (2 * known < bonded)
        throw new Error(
          `${api} has signed descriptions of only ${known} of ${bonded} nodes of a role: use another nym-api`,
        );
    }
    let stakes: Stakes = "unknown";
    if (table) stakes = { committed: { floors: table.floors, amounts: Object.values(table.amounts), nodes: weights } };
    else if (registry.isUpstream) stakes = await this.unverifiedStakes(api, epochSeconds, signal);
    return {
      nodes,
      stakes,
      rotation,
      epochSeconds,
      checkedBy: this.endpoints.length > 1 ? "two endpoints of the chain" : "one endpoint of the chain",
    };
  }

  /** The descriptions that all clients hold in this epoch. */
  private async approved(api: string, hash: string, signal: AbortSignal): Promise<any[]> {
    const list = await download(`${api}/v1/topology/${hash}`, signal);
    if ((await sha256(list)) !== hash)
      throw new Error(`${api} serves other node descriptions than the approved ones: use another nym-api`);
    const lines = decode(list).split("\n").slice(1, -1);
    return lines.map((line) => ({ node_id: parseInt(line), said: JSON.parse(line.slice(line.indexOf(" "))).said }));
  }

  private async believed(api: string, signal: AbortSignal): Promise<Listing> {
    const [{ items, rotation }, { epoch_duration }] = await Promise.all([
      askList(`${api}/v2/unstable/nym-nodes/skimmed`, signal),
      ask(`${api}/v1/epoch/key-rotation-info`, signal),
    ]);
    const nodes = items.flatMap((node) => {
      const { node_id: id, ed25519_identity_pubkey: identity, x25519_sphinx_pubkey: packetKey, performance } = node;
      const layer = (node.role ?? node.epoch_role).Mixnode?.layer;
      const offers = { isExit: Boolean(node.supported_roles?.exit_ipr), offersAll: false };
      const listed = { id, identity, layer, packetKey, performance, ...offers, ips: node.ip_addresses };
      return usable(listed, node.mix_port, node.entry);
    });
    const stakes = await this.unverifiedStakes(api, epoch_duration.secs, signal);
    return { nodes, stakes, rotation, epochSeconds: epoch_duration.secs, checkedBy: "nobody" };
  }

  /** Read once in an epoch, from this nym-api or else another. After a failure the last ones stay. */
  private async unverifiedStakes(api: string, epochSeconds: number, signal: AbortSignal): Promise<Stakes> {
    if (Date.now() < this.reported.until) return this.reported.stakes;
    const apis = [...new Set([api, ...this.apis])];
    const stakes = await firstOf(apis, NO_NETWORK, (api) => reportedStakes(api, signal)).catch(() => undefined);
    signal.throwIfAborted();
    if (stakes) this.reported = { stakes, until: Date.now() + 1000 * epochSeconds };
    return this.reported.stakes;
  }
}

type Entry = { hostname: string | null; ws_port: number; wss_port: number | null };

/** A node is an exit only with a router of its own. */
function routerOf(identity: string, router: string | undefined): Pick<Node, "router" | "isExit"> {
  return { router, isExit: Boolean(router?.endsWith(`@${identity}`)) };
}

/** The node, if it has an address and a key. Its performance comes as a fraction. */
function usable(node: Omit<Node, "address" | "websockets">, mixPort: number, entry: Entry | null): Node[] {
  const { ips } = node;
  if (ips.length === 0 || !node.packetKey) return [];
  const at = (scheme: string, port: number) => ips.slice(0, 2).map((ip) => `${scheme}://${socketAddress(ip, port)}`);
  let websockets = entry ? at("ws", entry.ws_port) : [];
  // `ws://` shows the client's identity key to the line, and whoever can block a port could force a fallback.
  if (entry?.wss_port) {
    const hasName = /^[\w.-]+$/.test(entry.hostname ?? "");
    websockets = hasName ? [`wss://${entry.hostname}:${entry.wss_port}`] : at("wss", entry.wss_port);
  }
  return [
    { ...node, address: socketAddress(ips[0], mixPort), performance: Math.round(100 * node.performance), websockets },
  ];
}

export const socketAddress = (ip: string, port: number) => (ip.includes(":") ? `[${ip}]:${port}` : `${ip}:${port}`);
