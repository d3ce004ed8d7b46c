// A connection through the tunnel, read by lengths and by the parsers in the WebAssembly.
import { Collector, concat, type Bytes } from "../bytes.js";
import type { Core } from "./core.js";
import { socketAddress } from "./directory.js";
import type { Tunnel } from "./tunnel.js";
import { firstOf, reasonOf, within } from "./waiting.js";

const ADDRESSES_TRIED = 3;
const LONGEST_WRITE = 32 << 10;

export class Connection {
  /** How long a read waits. */
  silenceMs: number;
  /** Whether it has ended or broken, rather than been given up. */
  isLost = false;
  private unread: Bytes = new Uint8Array();

  /** `signal` is that of whoever uses it at the moment. */
  private constructor(
    private readonly tunnel: Tunnel,
    private readonly id: number,
    private readonly host: string,
    public signal: AbortSignal,
  ) {
    this.silenceMs = tunnel.settings.connectTimeoutMs;
  }

  /** With TLS for https and wss. */
  static async open(tunnel: Tunnel, url: URL, outer: AbortSignal): Promise<Connection> {
    const name = url.hostname.replace(/^\[|\]$/g, "");
    const tlsName = ["https:", "wss:"].includes(url.protocol) ? name : null;
    const port = Number(url.port || (tlsName ? 443 : 80));
    const addresses = await tunnel.resolve(name, outer);
    return firstOf(addresses.slice(0, ADDRESSES_TRIED), `${name} has no address`, async (ip) => {
      try {
        const [id] = await within(tunnel.settings.connectTimeoutMs, "it", outer, (signal) =>
          tunnel.begin("connect", { ip, port, tlsName }, signal),
        );
        return new Connection(tunnel, id, url.host, outer);
      } catch (error) {
        const notice = tunnel.mixnet.core.call<string>("tunnel.notice").value;
        throw new Error(
          `no connection to ${url.host}: ${reasonOf(error)}${notice.includes(socketAddress(ip, port)) ? ` (${notice})` : ""}`,
        );
      }
    });
  }

  get core(): Core {
    return this.tunnel.mixnet.core;
  }

  async write(bytes: Bytes) {
    while (bytes.length > 0) {
      const offer = () => this.call<number>("write", bytes.subarray(0, LONGEST_WRITE)).value || undefined;
      bytes = bytes.subarray(await this.wait(this.tunnel.settings.connectTimeoutMs, offer));
    }
  }

  /** Some bytes, or nothing at the end. */
  async read(most = Infinity): Promise<Bytes | undefined> {
    if (!(await this.fill())) return undefined;
    const part = this.unread.subarray(0, most);
    this.unread = this.unread.subarray(part.length);
    return part;
  }

  async readInto(whole: Collector, length: number) {
    whole.expect(length);
    while (length > 0) {
      const part = (await this.read(length)) ?? this.cutShort();
      whole.add(part);
      length -= part.length;
    }
  }

  async exactly(length: number): Promise<Bytes> {
    const whole = new Collector(length);
    await this.readInto(whole, length);
    return whole.bytes();
  }

  /** Reads until the parser has a result, which may span `most` bytes. */
  async parse<T>(parser: `${"http" | "websocket"}.${string}`, most: number, args: object = {}): Promise<T> {
    for (let bytes: Bytes = new Uint8Array(); bytes.length < most;) {
      const part = (await this.read()) ?? this.cutShort();
      bytes = bytes.length > 0 ? concat([bytes, part]) : part;
      const { value } = this.core.call<[number, T] | undefined>(parser, args, bytes.subarray(0, most));
      if (!value) continue;
      const [consumed, result] = value;
      this.unread = bytes.subarray(consumed);
      return result;
    }
    throw new Error(`${this.host} sent headers longer than ${most} bytes`);
  }

  /** Whether it is open, and the server has said nothing unasked. If not, it is of no further use. */
  isQuiet(): boolean {
    try {
      return this.unread.length === 0 && !this.call<boolean>("read").value;
    } catch {
      return false;
    }
  }

  close() {
    this.tunnel.close(this.id);
  }

  private async fill(): Promise<boolean> {
    if (this.unread.length > 0) return true;
    this.unread = await this.wait(this.silenceMs, () => {
      const { value, bytes } = this.call<boolean>("read");
      return value ? bytes : undefined;
    });
    return this.unread.length > 0;
  }

  private async wait<T>(ms: number, look: () => T | undefined): Promise<T> {
    const { mixnet } = this.tunnel;
    const found = await within(ms, `waiting for ${this.host}`, this.signal, (signal) =>
      mixnet.changes.until(signal, look),
    );
    mixnet.wake();
    return found;
  }

  private call<T>(method: "read" | "write", bytes?: Bytes) {
    try {
      return this.core.call<T>(`tunnel.${method}`, { id: this.id }, bytes);
    } catch (error) {
      this.isLost = true;
      throw new Error(`the connection to ${this.host} broke: ${reasonOf(error)}`);
    }
  }

  private cutShort(): never {
    this.isLost = true;
    throw new Error(`${this.host} closed the connection before the end of its response`);
  }
}
