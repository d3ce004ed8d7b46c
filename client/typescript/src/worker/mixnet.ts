// Carries frames between the engine and the gateway, follows the network, and looks for the gateway when it has gone away.
import type { Bytes } from "../bytes.js";
import type { CommonOptions, Trace } from "../page/options.js";
import type { Subscriptions } from "../page/remote.js";
import type { Core } from "./core.js";
import { Directory, type Node, type UsedListing } from "./directory.js";
import { Entries, type Purpose } from "./entries.js";
import { CLAIM, LOW_BANDWIDTH, Refusal, enter, type Link } from "./gateway.js";
import { StakeReports } from "./stakes.js";
import { accountAt, type Store } from "./storage.js";
import { Changes, firstOf, pause, reasonOf, within } from "./waiting.js";

export type Settings = CommonOptions & Subscriptions;
/** `answeredBy` was given the reply block that has brought the message. */
type Origin = { senderTag: string | null; answeredBy: string | null };
type OnMessage = (bytes: Bytes, origin: Origin) => void;

export const CONNECT_MS = 60_000;

const ENTERING_MS = 12_000;
/** After so long without a word the gateway is asked whether it is there, and after as long again it is not. */
const SILENCE_MS = 20_000;
const SEARCH_MS = 15 * 60_000;
const CLAIM_PAUSE_MS = 10_000;
/** A gateway answers every packet. With so many open, the line or this device is behind, and packets wait in the engine. */
const MOST_UNANSWERED = 32;
/** Packets that are made before anything else gets its turn. */
const BURST = 2;
const NO_ENTRY =
  "every gateway was an exit today, or leaves no unrelated exit: see preferredGateway and allowRelatedGateways";

export class Mixnet {
  readonly directory: Directory;
  readonly entries: Entries;
  readonly stakes: StakeReports;
  /** After every turn of the engine. */
  readonly changes = new Changes();
  listing!: UsedListing;
  /** With only the address at which the client has reached it. */
  entry!: Node;
  /** When the entry has last said something, by `performance.now`. */
  heardAt = 0;
  private readonly refreshMs: number;
  private link?: Link;
  private timer?: number;
  private unanswered = 0;
  private isWoken = false;
  /** A turn queues behind what has arrived: otherwise a slow device sends more for each delivery than it gets to read. */
  private readonly waking = new MessageChannel();

  /** The client lives until `ending` is aborted, and aborts it when it cannot go on. */
  constructor(
    readonly core: Core,
    private readonly store: Store,
    private readonly settings: Settings,
    readonly ending: AbortController,
  ) {
    const config = engineSettings(settings.clientOverride ?? {});
    this.refreshMs = core.call<number>("new.client", { config, trace: settings.trace }).value;
    this.stakes = new StakeReports(Boolean(settings.requireStakeFloors), (data) => {
      if (settings.hopStakes) postMessage({ topic: "hopStakes", data });
    });
    this.directory = new Directory(settings, core);
    this.entries = new Entries(settings, core, this.stakes, ending);
    this.waking.port1.onmessage = () => {
      this.isWoken = false;
      try {
        this.turn();
      } catch (error) {
        ending.abort(error);
      }
    };
    ending.signal.addEventListener("abort", () => {
      this.waking.port1.close();
      this.link?.close();
      this.changes.notify();
    });
  }

  /** Returns the client's address. Messages come after that. */
  async start(purpose: Purpose, signal: AbortSignal, onMessage: OnMessage): Promise<string> {
    this.listing = await this.directory.read(signal);
    this.stakes.admit(this.listing.layers);
    await this.findEntry(purpose, signal);
    const address = this.core.call<string>("client.start", { gateway: this.store.account.gateway }).value;
    setTimeout(() =>
      Promise.all([this.stayConnected(onMessage), this.followNetwork()]).catch((error) => this.ending.abort(error)),
    );
    return address;
  }

  /** Has the engine look whether there is something to do. */
  wake() {
    if (this.isWoken) return;
    this.isWoken = true;
    this.waking.port2.postMessage(null);
  }

  note(what: string, error: unknown) {
    if (this.settings.debug) console.log(`mixnet: ${what}: ${reasonOf(error)}`);
  }

  private turn() {
    const socket = this.link?.socket;
    const hasRoom = () => socket?.readyState === WebSocket.OPEN && this.unanswered < MOST_UNANSWERED;
    const tunnelMs = this.core.call<number | undefined>("tunnel.turn").value ?? Infinity;
    for (let made = 0; made < BURST && hasRoom(); made++) {
      const { bytes } = this.core.call("client.packet");
      if (bytes.length === 0) break;
      socket?.send(bytes);
      this.unanswered++;
    }
    const { value } = this.core.call<{ waitMs: number | null; traces: Trace[] }>("client.status");
    for (const data of value.traces) postMessage({ topic: "trace", data });
    clearTimeout(this.timer);
    const waitMs = hasRoom() ? Math.min(value.waitMs ?? Infinity, tunnelMs, 1000) : 250;
    this.timer = setTimeout(() => this.wake(), Math.ceil(waitMs));
    this.changes.notify();
  }

  /** The named gateway alone, or a stored identity's own, or else the first on the user's list that answers. */
  private async findEntry(purpose: Purpose, signal: AbortSignal) {
    const { preferredGateway, forceTls } = this.settings;
    const { nodes } = this.listing;
    const isAllowed = (node: Node) => this.urls(node).length > 0 && node.identity === (preferredGateway ?? node.identity);
    if (!nodes.some(isAllowed)) {
      const withTls = forceTls ? " that offers TLS: see forceTls" : "";
      throw new Error(`the network lists no gateway ${preferredGateway ?? "for clients"}${withTls}`);
    }
    if (purpose === "anyExit" && !nodes.some((node) => node.isExit))
      throw new Error("the network lists no IP packet router: specify one with preferredIpr");

    const tryUnlisted = async (node: Node) => {
      await this.entries.note("contact", node.identity);
      await this.connect(node, signal);
      return true;
    };
    const tryListed = async (node: Node) => {
      await this.connect(node, signal).catch(async (error) => {
        await this.entries.note(error instanceof Refusal ? "fault" : "silence", node.identity);
        throw error;
      });
      return this.entries.note("answer", node.identity);
    };
    const isStored = purpose === "storedIdentity";
    const own = isStored ? this.store.account.gateway : undefined;
    for (let isFound = false; !isFound; ) {
      this.link?.close();
      const order = preferredGateway ? nodes.filter(isAllowed) : await this.entries.order(nodes, isAllowed, purpose, own);
      isFound = await firstOf(order, NO_ENTRY, (node) => {
        signal.throwIfAborted();
        return preferredGateway || isStored ? tryUnlisted(node) : tryListed(node);
      });
    }
    await this.entries.noteUse(isStored ? "ownEntry" : "contact", this.entry.identity);
  }

  private urls(node: Node): string[] {
    return node.websockets.filter((url) => !this.settings.forceTls || url.startsWith("wss:"));
  }

  private async connect(node: Node, outer: AbortSignal) {
    const known = this.store.account;
    // What is stored stays until another gateway has taken the client.
    const account = accountAt(known, node.identity);
    const patience = Number(this.settings.clientOverride?.gatewayConnection?.gatewayResponseTimeoutMs ?? ENTERING_MS);
    await firstOf(this.urls(node), "the gateway no longer accepts clients", async (url) => {
      this.link = await within(patience, `connecting to ${url}`, outer, (signal) => enter(url, account, this.core, signal));
      // A page cannot see what a name resolves to. For a name the address counts at which the gateway takes packets.
      this.entry = { ...node, ips: [node.ips[node.websockets.indexOf(url)]] };
    });
    Object.assign(known, account);
    await this.store.save();
  }

  private async stayConnected(onMessage: OnMessage) {
    while (this.link) {
      await this.converse(this.link, onMessage).catch((error) => this.note("lost the connection to the gateway", error));
      this.link.close();
      this.link = undefined;
      await within(SEARCH_MS, "waiting for the gateway to come back", this.ending.signal, async (signal) => {
        for (let ms = 250; !this.link; ms = Math.min(2 * ms, 30_000)) {
          await pause(ms, signal);
          signal.throwIfAborted();
          const node = this.listing.nodes.find((node) => node.identity === this.store.account.gateway);
          if (node) await this.connect(node, signal).catch((error) => this.note("cannot reconnect to the gateway yet", error));
        }
      });
    }
  }

  private async converse(link: Link, onMessage: OnMessage) {
    let [silences, claimed] = [0, performance.now()];
    this.unanswered = 0;
    const watch = setInterval(() => {
      // Pages cannot send a ping.
      if (++silences === 2) link.say({ type: "supportedProtocol" });
      if (silences > 2) link.close();
    }, SILENCE_MS);
    try {
      for (this.wake(); ; silences = 0) {
        const frame = await link.next(this.ending.signal);
        this.heardAt = performance.now();
        if (frame instanceof Uint8Array) {
          const { value, bytes } = this.core.call<Origin | undefined>("client.deliver", {}, frame);
          if (value) onMessage(bytes, value);
          this.wake();
        }
        const bandwidth = frame.remaining_bandwidth ?? frame.error?.out_of_bandwidth?.available;
        if (bandwidth !== undefined && this.unanswered-- === MOST_UNANSWERED) this.wake();
        if (bandwidth < LOW_BANDWIDTH && performance.now() > claimed + CLAIM_PAUSE_MS) {
          claimed = performance.now();
          link.say(CLAIM);
        }
      }
    } finally {
      clearInterval(watch);
    }
  }

  private async followNetwork() {
    const { signal } = this.ending;
    while (!signal.aborted) {
      const { nodes, checkedBy, epochSeconds } = this.listing;
      if (this.settings.trace)
        postMessage({
          topic: "trace",
          data: { kind: "network", nodes, checkedBy, gateway: this.store.account.gateway },
        });
      await pause(Math.max(1000, Math.min(this.refreshMs, (epochSeconds * 1000) / 4)), signal);
      try {
        this.listing = await this.directory.read(signal);
      } catch (error) {
        this.note("cannot update the topology: using the last one", error);
      }
      // A refusal ends the client before the engine's next turn.
      this.stakes.admit(this.listing.layers);
    }
  }
}

/** `clientOverride` as the engine's `DebugConfig` spells it. */
function engineSettings(override: object): object {
  const given = Object.entries(override).filter(([, value]) => value != null);
  return Object.fromEntries(
    given.map(([key, value]) => {
      const name = key.replace(/Ms$/, "").replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
      if (key.endsWith("Ms"))
        return [name, { secs: Math.floor(value / 1000), nanos: Math.floor((value % 1000) * 1e6) }];
      return [name, typeof value === "object" ? engineSettings(value) : value];
    }),
  );
}
