// The worker's half of `mix-tunnel`.
import type { SetupMixTunnelOpts } from "../page/options.js";
import type { Subscriptions } from "../page/remote.js";
import type { TunnelState } from "../page/tunnel-types.js";
import { fetchThrough, type FetchRequest } from "./fetch.js";
import { Tunnel } from "./tunnel.js";
import { reasonOf, within } from "./waiting.js";
import { TunnelledWebSocket } from "./websocket.js";

let state: TunnelState = { state: "connecting" };
/** From the beginning of a set-up, unless it fails. */
let ending: AbortController | undefined;
let tunnel: Tunnel | undefined;
const requests = new Map<number, AbortController>();
const websockets = new Map<number, TunnelledWebSocket>();

export const tunnelService = {
  state: (): TunnelState => (tunnel ? { ...state, hops: tunnel.mixnet.stakes.latest } : state),

  async setup(options: SetupMixTunnelOpts & Subscriptions) {
    if (ending) throw new Error("tunnel already initialised: a page has one, until it is loaded again");
    const { signal } = (ending = new AbortController());
    try {
      tunnel = await Tunnel.open(options, ending);
    } catch (error) {
      ending.abort(error);
      if (state.state === "connecting") ending = undefined;
      throw error;
    }
    state = { state: "ready" };
    signal.addEventListener("abort", () => {
      const hasPanicked = signal.reason instanceof WebAssembly.RuntimeError;
      if (state.state === "ready")
        state = {
          state: "failed",
          reason: hasPanicked ? { kind: "task_panicked" } : { kind: "task_exited", task: "bridge" },
        };
    });
  },

  async disconnect() {
    if (!ending) return;
    state = { state: "shutting_down" };
    await tunnel?.leave();
    ending.abort(new Error("the tunnel was disconnected"));
    state = { state: "shutdown" };
  },

  resolve: async (name: string) => (await ready().resolve(name, ready().ended))[0],

  async fetch(id: number, request: FetchRequest) {
    const [tunnel, caller] = [ready(), new AbortController()];
    requests.set(id, caller);
    const fetching = (signal: AbortSignal) => fetchThrough(tunnel, request, signal);
    return within(tunnel.settings.requestTimeoutMs, `fetching ${request.url}`, caller.signal, fetching).finally(() =>
      requests.delete(id),
    );
  },

  abort: (id: number) => requests.get(id)?.abort(),

  openWebSocket(id: number, url: string, protocols: string[]) {
    const websocket = new TunnelledWebSocket((...data) => postMessage({ topic: id, data }));
    websockets.set(id, websocket);
    websocket.run(ready, url, protocols).finally(() => websockets.delete(id));
  },

  sendOnWebSocket(id: number, data: string | Uint8Array | ArrayBuffer) {
    return websockets.get(id)?.send(data) ?? Promise.reject(new Error("the websocket is not open"));
  },

  closeWebSocket: (id: number, code: number, reason: string) => websockets.get(id)?.close(code, reason),
};

function ready(): Tunnel {
  if (!tunnel) throw new Error("tunnel not connected: wait for setupMixTunnel first");
  if (state.state !== "ready") throw new Error(`tunnel not ready: ${reasonOf(tunnel.ended.reason ?? state.state)}`);
  return tunnel;
}
