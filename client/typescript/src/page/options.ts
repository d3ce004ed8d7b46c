// What the packages take and tell, on both sides of the worker.

/** Which network, and how far its list of nodes is checked. */
export interface NetworkOptions {
  /** A nym-api, or several that are tried in turn. There is no default. */
  nymApiUrl?: string | string[];
  /** RPC of the chain; of several, two have to agree. Used with `mixnetContract`. */
  nyxdUrl?: string | string[];
  /** With it, only nodes that the chain lists count, and only with what they have signed. */
  mixnetContract?: string;
  /** Reaches the gateway by `wss://` only. Default: true for the tunnel, and on https pages. */
  forceTls?: boolean;
}

/** What every client takes. Defaults come from `globalThis.nymNetwork`, so that a page can aim programs that know no such option. */
export interface CommonOptions extends NetworkOptions {
  /** The name under which a message client's keys and registration are stored. The tunnel stores none. */
  clientId?: string;
  /** Encrypts them. */
  storagePassphrase?: string;
  /** This gateway and no other, by its identity. */
  preferredGateway?: string;
  /** Refuses to start, or stops, instead of using a hop that has a warning (`HopStake`). Default: false. */
  requireStakeFloors?: boolean;
  /** For the whole start, for each connection, and for each silence of a server that should answer. Default: 60000. */
  connectTimeoutMs?: number;
  /** The Rust SDK's `DebugConfig` in camel case, times in milliseconds: `{traffic: {averagePacketDelayMs: 50}}`. */
  clientOverride?: Record<string, Record<string, number | boolean | string | undefined> | undefined>;
  /** Tells the console about gateways and lists of nodes. */
  debug?: boolean;
  /** Is told of every packet that is not cover traffic. */
  onTrace?: (trace: Trace) => void;
  /** Is told the stake of all hops that the client has chosen by itself, whenever a figure changes. */
  onHopStakes?: (hops: HopStake[]) => void;
}

/** The stake among which a client chooses a hop. Amounts are whole NYM, and each node's is capped at saturation. */
export interface HopStake {
  hop: "entry" | "layer1" | "layer2" | "layer3" | "exit";
  /** Of the nodes in use, as far as it counts towards the floor. `null` if they are chosen evenly. */
  stake: number | null;
  /** The least stake that the network demands of this hop; 0 if it demands none. */
  floor: number;
  /** What is left of `stake` if `forceTls` narrows the choice. */
  narrowed: number | null;
  /** Set if the hop is below its floor, or if the stakes are unknown. */
  warning: string | null;
}

/** For `start` of the `sdk` package. */
export interface ClientOpts extends CommonOptions {
  /** Without effect: the nearest gateway would tell where its client is. */
  latencyBasedSelection?: boolean;
}

/** For `setupMixTunnel`. */
export interface SetupMixTunnelOpts extends CommonOptions {
  /** The address of an IP packet router. Default: one drawn by stake, and up to two others when it falls silent. */
  preferredIpr?: string;
  /** Lets the entry and the exit share an operator or a subnet. Default: false. */
  allowRelatedGateways?: boolean;
  /** Packets leave as soon as they are made: faster, and visible. */
  disablePoissonTraffic?: boolean;
  /** No second stream of packets that carry nothing. */
  disableCoverTraffic?: boolean;
  /** Reply blocks that go with the first message to the router. */
  openReplySurbs?: number;
  /** Reply blocks that go with each later one. */
  dataReplySurbs?: number;
  /** `ip:port`. Default: 8.8.8.8:53. */
  primaryDns?: string;
  /** `ip:port`. Default: 1.1.1.1:53, and none if `primaryDns` is given. */
  fallbackDns?: string;
  /** For each of the two. Default: 30000. */
  dnsTimeoutMs?: number;
  /** Between two signs of life on an idle connection. Default: 10000. */
  tcpKeepaliveMs?: number;
  /** Bytes that a connection holds in each direction. Default: 65535. */
  tcpBufferSize?: number;
  /** Default: 5. */
  maxRedirects?: number;
  /** Certificates in PEM that are trusted besides Mozilla's. */
  rootCertificates?: string[];
  /** For a whole `mixFetch`. Default: 600000. */
  requestTimeoutMs?: number;
  /** The longest body, also when decompressed, and the longest websocket message. Default: 64 MiB. */
  maxResponseBytes?: number;
}

/** A node of the network; gateways have websockets. */
export interface TracedNode {
  id: number;
  identity: string;
  address: string;
  layer?: number;
  websockets: string[];
}

/** A node on a route, and how long it was told to keep the packet. */
export interface TracedHop {
  address: string;
  delayMs: number;
}

/** What a client knows of its own packets. Nodes report nothing. */
export type Trace =
  | { kind: "network"; checkedBy: string; gateway: string; nodes: TracedNode[] }
  /** `route` is empty where somebody else's reply block hides it. */
  | { kind: "sent"; packet: string; route: TracedHop[]; ackRoute: TracedHop[] }
  | { kind: "acknowledged"; packet: string }
  | { kind: "received" };
