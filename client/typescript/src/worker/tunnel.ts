// A client at an IP packet router, and the names that it has learnt there.
import type { SetupMixTunnelOpts } from "../page/options.js";
import type { Subscriptions } from "../page/remote.js";
import { Core } from "./core.js";
import { CONNECT_MS, Mixnet } from "./mixnet.js";
import { temporaryStore } from "./storage.js";
import { firstOf, within } from "./waiting.js";

const DEFAULTS = {
  forceTls: true,
  connectTimeoutMs: CONNECT_MS,
  dnsTimeoutMs: 30_000,
  requestTimeoutMs: 600_000,
  tcpKeepaliveMs: 10_000,
  tcpBufferSize: 65_535,
  maxRedirects: 5,
  maxResponseBytes: 64 << 20,
  rootCertificates: [] as string[],
};
/** For one router of several. */
const JOINING_MS = 12_000;
const LEAVING_MS = 2000;
const MOST_NAMES = 1024;
/** Routers that a page asks behind one entry in a day. An entry could otherwise drop answers until its own exit is drawn. */
const MAX_ROUTERS = 3;
const DAY_MS = 86_400_000;
const NO_ROUTER = "no packet router is left that is unrelated to the entry: see preferredIpr and allowRelatedGateways";

/** By entry, when each router was first asked. It outlasts a set-up that fails. */
const askedRouters = new Map<string, Map<string, number>>();
const gatewayOf = (address: string) => address.split("@")[1];

export class Tunnel {
  readonly ended: AbortSignal;
  private readonly names = new Map<string, { addresses: string[]; until: number }>();
  private router?: string;
  private rejoining?: Promise<void>;
  private handles = 0;

  private constructor(
    readonly mixnet: Mixnet,
    readonly settings: SetupMixTunnelOpts & typeof DEFAULTS,
  ) {
    this.ended = mixnet.ending.signal;
  }

  static open(options: SetupMixTunnelOpts & Subscriptions, ending: AbortController): Promise<Tunnel> {
    const clientOverride = {
      ...options.clientOverride,
      traffic: {
        disableMainPoissonPacketDistribution: options.disablePoissonTraffic,
        ...options.clientOverride?.traffic,
      },
      coverTraffic: {
        disableLoopCoverTrafficStream: options.disableCoverTraffic,
        ...options.clientOverride?.coverTraffic,
      },
    };
    const settings = { ...DEFAULTS, ...options, clientOverride };
    let stage = "loading the client";
    return within(settings.connectTimeoutMs, "setting the tunnel up", ending.signal, async (signal) => {
      const core = await Core.load(ending);
      core.call("new.tunnel", settings);
      const tunnel = new Tunnel(new Mixnet(core, temporaryStore(), settings, ending), settings);
      stage = "connecting to the mixnet";
      const namedExit = settings.preferredIpr && gatewayOf(settings.preferredIpr);
      if (namedExit) await tunnel.noteNamedExit(namedExit);
      await tunnel.mixnet.start(namedExit ? { namedExit } : "anyExit", signal, (message, { answeredBy }) => {
        // Not what comes to the address: a router could try whether one that it guesses leads into this tunnel.
        if (answeredBy && answeredBy === tunnel.router) core.call("tunnel.receive", {}, message);
      });
      stage = "asking a packet router for addresses";
      await tunnel.join(signal);
      return tunnel;
    }).catch((error) => Promise.reject(new Error(`${stage}: ${error.message}`)));
  }

  /** Gives the addresses back, if the router hears it soon. */
  async leave() {
    await within(LEAVING_MS, "leaving", this.ended, async (signal) => {
      this.act("leave");
      await this.mixnet.changes.until(signal, () => !this.isJoined());
    }).catch(() => {});
  }

  /** One address at least. */
  async resolve(name: string, outer: AbortSignal): Promise<string[]> {
    const known = this.names.get(name);
    if (known && Date.now() < known.until) return known.addresses;
    const patience = this.settings.connectTimeoutMs + 2 * this.settings.dnsTimeoutMs;
    const [id, [addresses, ttlMs]] = await within(patience, `resolving ${name}`, outer, (signal) =>
      this.begin<[string[], number]>("resolve", { name }, signal),
    );
    this.close(id);
    if (this.names.size >= MOST_NAMES) this.names.clear();
    this.names.set(name, { addresses, until: Date.now() + ttlMs });
    return addresses;
  }

  /** Makes a handle, which the caller closes, and waits for what comes of it. A router that was lost is replaced first. */
  async begin<T>(method: "resolve" | "connect", args: object, signal: AbortSignal): Promise<[number, T]> {
    if (!this.isJoined()) {
      const rejoin = () =>
        within(this.settings.connectTimeoutMs, "finding a packet router", this.ended, (signal) => this.join(signal));
      await (this.rejoining ??= rejoin().finally(() => (this.rejoining = undefined)));
    }
    signal.throwIfAborted();
    const id = ++this.handles;
    this.act(method, { id, ...args });
    try {
      return [
        id,
        await this.mixnet.changes.until(signal, () => this.mixnet.core.call<T>("tunnel.outcome", { id }).value),
      ];
    } catch (error) {
      this.close(id);
      throw error;
    }
  }

  close(id: number) {
    if (!this.ended.aborted) this.act("close", { id });
  }

  /** Naming an exit is the user's consent, so an entry is only warned of. */
  private async noteNamedExit(gateway: string) {
    const isUnused = await this.mixnet.entries.noteUse("namedExit", gateway);
    if (!isUnused || gateway === this.settings.preferredGateway)
      console.warn("mixnet: preferredIpr is at an entry gateway, which could link your IP address to your traffic");
  }

  private async join(outer: AbortSignal) {
    // What the lost router has said of names goes with it.
    this.names.clear();
    if (this.settings.preferredIpr) return this.ask(this.settings.preferredIpr, outer);
    const { directory, entries, entry, listing } = this.mixnet;
    const exits = await entries.exits(await directory.withRouters(listing, outer), entry);
    const asked = askedRouters.get(entry.identity) ?? new Map<string, number>();
    askedRouters.set(entry.identity, asked);
    for (const [router, at] of asked) if (Math.abs(Date.now() - at) > DAY_MS) asked.delete(router);
    const order = exits.map((exit) => exit.router!);
    const unasked = order.filter((router) => !asked.has(router)).slice(0, MAX_ROUTERS - asked.size);
    const routers = [...unasked, ...order.filter((router) => asked.has(router))];
    // The one that was lost comes last.
    routers.sort((one, other) => Number(one === this.router) - Number(other === this.router));

    await firstOf(routers, NO_ROUTER, async (router) => {
      outer.throwIfAborted();
      if (!(await entries.noteUse("exit", gatewayOf(router)))) throw new Error(NO_ROUTER);
      asked.set(router, asked.get(router) ?? Date.now());
      await within(routers.length > 1 ? JOINING_MS : Infinity, `the packet router ${router}`, outer, (signal) =>
        this.ask(router, signal),
      );
    }).catch(async (error) => {
      // The line works, and several routers have failed. The next client begins with another entry.
      const isOnline = performance.now() - this.mixnet.heardAt < JOINING_MS;
      if (isOnline && routers.length > 1 && !outer.aborted) await entries.note("fault", entry.identity);
      throw error;
    });
  }

  private async ask(router: string, signal: AbortSignal) {
    const { changes, core } = this.mixnet;
    this.act("join", { router: (this.router = router) });
    await changes.until(signal, () => core.call<boolean>("tunnel.isJoined").value);
  }

  private isJoined(): boolean {
    try {
      return this.mixnet.core.call<boolean>("tunnel.isJoined").value;
    } catch (error) {
      this.mixnet.note("the tunnel has no router", error);
      return false;
    }
  }

  private act(method: string, args?: object) {
    this.mixnet.core.call(`tunnel.${method}`, args);
    this.mixnet.wake();
  }
}
