// @nymproject/mix-tunnel: the one tunnel of a page.
import type { tunnelService } from "../worker/tunnel-service.js";
import type { SetupMixTunnelOpts } from "./options.js";
import { Remote } from "./remote.js";
import type { IMixTunnelWorker, TunnelState } from "./tunnel-types.js";

export type { HopStake, NetworkOptions, SetupMixTunnelOpts, Trace, TracedHop } from "./options.js";
export * from "./tunnel-types.js";

/** Resolves once a router has given the tunnel its addresses. It succeeds once in the life of a page. */
export const setupMixTunnel = async (opts?: SetupMixTunnelOpts): Promise<void> =>
  remote().call("setup", remote().settings(opts));

/** Ends the tunnel and all that waits on it, until the page is loaded again. */
export const disconnectMixTunnel = async (): Promise<void> => started?.call("disconnect");

/** `connecting` also before the set-up. */
export const getTunnelState = async (): Promise<TunnelState> => started?.call("state") ?? { state: "connecting" };

/** What the other packages are built on. */
export const getMixTunnel = async (): Promise<IMixTunnelWorker> => handle;

/** Marks a callback for the handle. Ours stay on the page, so there is nothing to do. */
export const proxy = <T>(value: T): T => value;

let started: Remote<typeof tunnelService> | undefined;
const remote = () => (started ??= new Remote());
let handles = 0;

const handle: IMixTunnelWorker = {
  setupMixTunnel,
  disconnectMixTunnel,
  getTunnelState,
  mixDNS: (hostname) => remote().call("resolve", hostname),
  wsSend: (id, data) => remote().call("sendOnWebSocket", id, data),
  wsClose: (id, code, reason) => remote().call("closeWebSocket", id, code, reason),

  async mixFetch(url, init) {
    const { body, headers, signal, method, redirect, integrity } = (init ?? {}) as RequestInit;
    // The browser checks and encodes. Headers stay outside, where it does not drop those that it keeps from pages.
    const request = new Request(url, { method, body, redirect, duplex: "half" } as RequestInit);
    const fields = [...new Map([...request.headers, ...new Headers(headers)])];
    const bytes = new Uint8Array(await request.arrayBuffer());
    signal?.throwIfAborted();
    const id = ++handles;
    const abort = () => remote().call("abort", id);
    signal?.addEventListener("abort", abort);
    try {
      return await remote().call("fetch", id, {
        url: request.url,
        method: request.method,
        headers: fields,
        body: bytes,
        redirect,
        integrity,
      });
    } catch (error) {
      throw signal?.aborted ? signal.reason : error;
    } finally {
      signal?.removeEventListener("abort", abort);
    }
  },

  async mixWebSocket(url, protocols, onEvent) {
    const id = ++handles;
    remote().listeners.set(id, ([type, data]) => {
      if (type === "close" || type === "error") remote().listeners.delete(id);
      onEvent(id, type, data);
    });
    await remote().call("openWebSocket", id, url, protocols ?? []);
    return id;
  },
};
