// @nymproject/mix-websocket
import { getMixTunnel, type WsEventType } from "@nymproject/mix-tunnel";

export { disconnectMixTunnel, getTunnelState, setupMixTunnel, type SetupMixTunnelOpts } from "@nymproject/mix-tunnel";

/** Connecting, open, closing, closed. */
export type MixWebSocketReadyState = 0 | 1 | 2 | 3;
const [CONNECTING, OPEN, CLOSING, CLOSED] = [0, 1, 2, 3] as const;

/** No `close` follows an `error`. */
export interface MixWebSocketEventMap {
  open: Event;
  message: MessageEvent;
  close: CloseEvent;
  error: Event & { message?: string };
}

type Listen = (<K extends keyof MixWebSocketEventMap>(
  type: K,
  listener: (event: MixWebSocketEventMap[K]) => unknown,
  options?: boolean | AddEventListenerOptions,
) => void) &
  EventTarget["addEventListener"];

/** A websocket through the tunnel. It connects in the background. */
export class MixWebSocket extends EventTarget {
  declare addEventListener: Listen;
  declare removeEventListener: Listen;
  readonly protocols: string[];
  /** The one of them that the server has chosen. */
  protocol = "";
  private state: MixWebSocketReadyState = CONNECTING;
  private readonly id: Promise<number>;
  private readonly settled = new Promise<void>((resolve) => {
    for (const type of ["open", "close", "error"]) super.addEventListener(type, () => resolve());
  });

  constructor(
    readonly url: string,
    protocols: string | string[] = [],
  ) {
    super();
    this.protocols = [protocols].flat();
    this.id = getMixTunnel().then((tunnel) =>
      tunnel.mixWebSocket(String(url), this.protocols, (_, type, data) => this.hear(type, data)),
    );
    this.id.catch((error) => this.hear("error", error.message));
  }

  get readyState(): MixWebSocketReadyState {
    return this.state;
  }

  /** Resolves when it has opened, or failed to. */
  opened(): Promise<void> {
    return this.settled;
  }

  /** Resolves when the connection has taken the message. */
  async send(data: string | ArrayBuffer | Uint8Array): Promise<void> {
    if (this.state !== OPEN) throw new Error("the websocket is not open: wait for opened(), and listen for 'error'");
    // The caller may use its buffer again at once.
    const copy = structuredClone(data);
    await (await getMixTunnel()).wsSend(await this.id, copy);
  }

  /** Begins to close; the event `close` follows. */
  async close(code = 1000, reason = ""): Promise<void> {
    if (this.state >= CLOSING) return;
    if (new TextEncoder().encode(reason).length > 123) throw new Error("the close reason must be at most 123 bytes");
    this.state = CLOSING;
    await (await getMixTunnel()).wsClose(await this.id, code, reason);
  }

  private hear(type: WsEventType, data: any) {
    if (type === "text" || type === "binary") {
      this.dispatchEvent(new MessageEvent("message", { data: type === "text" ? data : data.buffer }));
    } else if (type !== "open") {
      this.state = CLOSED;
      this.dispatchEvent(
        type === "close" ? new CloseEvent(type, data) : Object.assign(new Event(type), { message: data }),
      );
    } else if (this.state === CONNECTING) {
      [this.state, this.protocol] = [OPEN, data];
      this.dispatchEvent(new Event(type));
    }
  }
}
