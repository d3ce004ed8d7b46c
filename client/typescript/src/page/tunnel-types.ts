import type { HopStake, SetupMixTunnelOpts } from "./options.js";

export type TaskName = "bridge" | "reactor";
/** `task_exited` with `bridge`: the gateway stayed away, or `requireStakeFloors` has stopped the tunnel. */
export type FailureReason = { kind: "task_exited"; task: TaskName } | { kind: "task_panicked" };

type Unfailed<Name> = { state: Name; reason?: undefined };
export type TunnelConnecting = Unfailed<"connecting">;
export type TunnelReady = Unfailed<"ready">;
export type TunnelShuttingDown = Unfailed<"shutting_down">;
export type TunnelShutdown = Unfailed<"shutdown">;
export type TunnelFailed = { state: "failed"; reason: FailureReason };
export type TunnelState = (TunnelConnecting | TunnelReady | TunnelShuttingDown | TunnelShutdown | TunnelFailed) & {
  /** What `onHopStakes` was last told. Absent until the set-up has succeeded. */
  hops?: HopStake[];
};
export type TunnelStateName = TunnelState["state"];

/** A whole response, in a form that a worker can hand over. */
export interface MixFetchResponseInit {
  status: number;
  statusText: string;
  headers: [string, string][];
  body: Uint8Array<ArrayBuffer>;
  /** After redirects. */
  url: string;
  redirected: boolean;
}

export type WsEventType = "open" | "text" | "binary" | "close" | "error";
/** `data` is the protocol, a string, bytes, `{code, reason}` or a message, in the order of the types. */
export type WsEventCallback = (handleId: number, type: WsEventType, data: unknown) => void;

/** What the other packages are built on. */
export interface IMixTunnelWorker {
  setupMixTunnel(opts?: SetupMixTunnelOpts): Promise<void>;
  disconnectMixTunnel(): Promise<void>;
  getTunnelState(): Promise<TunnelState>;
  mixDNS(hostname: string): Promise<string>;
  mixFetch(url: string, init: unknown): Promise<MixFetchResponseInit>;
  mixWebSocket(url: string, protocols: string[] | undefined, onEvent: WsEventCallback): Promise<number>;
  wsSend(handleId: number, data: string | Uint8Array | ArrayBuffer): Promise<void>;
  wsClose(handleId: number, code: number, reason: string): Promise<void>;
}

export enum EventKinds {
  Loaded = "Loaded",
}
export type LoadedEvent = { kind: EventKinds.Loaded; args: { loaded: true } };
