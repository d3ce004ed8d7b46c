// A client's side of a websocket (RFC 6455), without extensions. `wasm/src/websocket.rs` parses and checks the frame headers.
import { Collector, concat, digest, encode, random, toLatin1, view, type Bytes } from "../bytes.js";
import type { WsEventType } from "../page/tunnel-types.js";
import { Connection } from "./connection.js";
import { exchange } from "./http.js";
import type { Tunnel } from "./tunnel.js";
import { reasonOf, within } from "./waiting.js";

const [CONTINUATION, TEXT, BINARY, CLOSE, PING, PONG] = [0, 1, 2, 8, 9, 10];
const LONGEST_FRAME_HEADER = 14;
const [NO_CODE, ABNORMAL] = [1005, 1006];
const KEY_SUFFIX = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
const CLOSING_MS = 10_000;

const strictText = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

type FrameHeader = { opcode: number; isFinal: boolean; length: number };

export class TunnelledWebSocket {
  private readonly ending = new AbortController();
  private connection?: Connection;
  private written = Promise.resolve();
  private isClosing = false;

  constructor(private readonly tell: (type: WsEventType, data: unknown) => void) {}

  /** Its whole life. The last thing told is `close` or `error`. */
  async run(tunnel: () => Tunnel, url: string, protocols: string[]) {
    try {
      const { connectTimeoutMs, maxResponseBytes } = tunnel().settings;
      const [connection, protocol] = await within(connectTimeoutMs, `opening ${url}`, this.ending.signal, (signal) =>
        open(tunnel(), new URL(url), protocols, signal),
      );
      // Silence is no fault here; TCP notices a peer that is gone.
      this.connection = Object.assign(connection, { signal: this.ending.signal, silenceMs: Infinity });
      this.tell("open", protocol);
      this.tell("close", await this.listen(connection, maxResponseBytes));
    } catch (error) {
      if (this.isClosing) this.tell("close", { code: ABNORMAL });
      else this.tell("error", reasonOf(error));
    }
    this.ending.abort(new Error("the websocket is closed"));
    this.connection?.close();
  }

  send(data: string | ArrayBuffer | ArrayBufferView): Promise<void> {
    if (typeof data === "string") return this.write(TEXT, encode(data));
    if (data instanceof ArrayBuffer) return this.write(BINARY, new Uint8Array(data));
    if (ArrayBuffer.isView(data))
      return this.write(BINARY, new Uint8Array(data.buffer, data.byteOffset, data.byteLength));
    throw new TypeError("a websocket sends a string, an ArrayBuffer or a Uint8Array");
  }

  async close(code: number, reason: string) {
    if (this.isClosing) return;
    const written = this.write(
      CLOSE,
      code === NO_CODE ? new Uint8Array() : concat([[code >> 8, code], encode(reason)]),
    );
    this.isClosing = true;
    const giveUp = () => this.ending.abort();
    await written.then(() => setTimeout(giveUp, CLOSING_MS), giveUp);
  }

  private async listen(connection: Connection, most: number): Promise<CloseEventInit> {
    let message: { opcode: number; parts: Collector } | undefined;
    let isAnswering = false;
    for (;;) {
      const { opcode, isFinal, length }: FrameHeader = await connection.parse(
        "websocket.parseHeader",
        LONGEST_FRAME_HEADER,
        { inMessage: message !== undefined },
      );
      if ([CONTINUATION, TEXT, BINARY].includes(opcode)) {
        message ??= { opcode, parts: new Collector(most) };
        await connection.readInto(message.parts, length);
        if (!isFinal) continue;
        if (message.opcode === TEXT) this.tell("text", strictText.decode(message.parts.bytes()));
        else this.tell("binary", message.parts.bytes());
        message = undefined;
        continue;
      }
      const content = await connection.exactly(length);
      if (opcode === PING && !isAnswering) {
        // One at a time, and reading goes on meanwhile: the server may not read before it has written.
        isAnswering = true;
        this.write(PONG, content).then(
          () => (isAnswering = false),
          () => {},
        );
      } else if (opcode === CLOSE) {
        const code = length >= 2 ? view(content).getUint16(0) : NO_CODE;
        await this.close(code, "");
        return { code, reason: strictText.decode(content.subarray(2)), wasClean: true };
      }
    }
  }

  /** Frames leave whole and in order; half a frame ends the websocket. */
  private async write(opcode: number, content: Uint8Array) {
    const { connection } = this;
    if (!connection || this.isClosing) throw new Error("the websocket is not open");
    this.written = this.written.then(() => connection.write(frame(connection, opcode, content)));
    this.written.catch((error) => this.ending.abort(error));
    await this.written;
  }
}

async function open(tunnel: Tunnel, url: URL, protocols: string[], signal: AbortSignal): Promise<[Connection, string]> {
  if (!/^wss?:$/.test(url.protocol)) throw new Error(`MixWebSocket supports ws and wss, not ${url.protocol}`);
  const key = btoa(toLatin1(random(16)));
  const accept = await digest("SHA-1", encode(key + KEY_SUFFIX));
  const request = new Headers({
    connection: "Upgrade",
    upgrade: "websocket",
    "sec-websocket-version": "13",
    "sec-websocket-key": key,
  });
  for (const protocol of protocols) request.append("sec-websocket-protocol", protocol);
  const connection = await Connection.open(tunnel, url, signal);
  try {
    const { status, headers } = await exchange(connection, "GET", url, request, new Uint8Array());
    const protocol = headers.get("sec-websocket-protocol") ?? "";
    if (status !== 101 || headers.get("sec-websocket-accept") !== accept)
      throw new Error(`${url} is not a websocket: status ${status}`);
    if (protocol && !protocols.includes(protocol))
      throw new Error(`${url} chooses the protocol '${protocol}', which was not offered`);
    return [connection, protocol];
  } catch (error) {
    connection.close();
    throw error;
  }
}

function frame({ core }: Connection, opcode: number, content: Uint8Array): Bytes {
  const mask = random(4);
  const header = core.call("websocket.writeHeader", { opcode, length: content.length }, mask).bytes;
  return concat([header, content.map((byte, index) => byte ^ mask[index & 3])]);
}
