// The connection to a gateway (docs/protocol/data-plane.md 3).
import type { Bytes } from "../bytes.js";
import type { Core } from "./core.js";
import type { Account } from "./storage.js";
import { Changes } from "./waiting.js";

/** Below so many bytes the client asks for more. */
export const LOW_BANDWIDTH = 40_000_000;
export const CLAIM = { type: "claimFreeTestnetBandwidth" };
/** Of frames that wait to be read: twice the largest mailbox. */
const MOST_WAITING = 32 << 20;

/** The gateway has answered, and does not take the client. */
export class Refusal extends Error {}
class Unpaid extends Refusal {}

/** Authenticates. A client that the gateway does not know, or not any more, registers first; `account` then has a new key. */
export async function enter(url: string, account: Account, core: Core, signal: AbortSignal): Promise<Link> {
  const isDerived = account.firstGateway !== undefined && account.firstGateway !== account.gateway;
  core.call("client.keys", { derivedFor: isDerived ? account.gateway : null }, account.secret);
  const converse = async (introduce: (link: Link) => Promise<number>) => {
    const link = new Link(url);
    try {
      await link.opened(signal);
      const bandwidth = await introduce(link);
      if (bandwidth < LOW_BANDWIDTH) await claim(link, signal);
      return link;
    } catch (error) {
      link.close();
      throw error;
    }
  };
  const nextTime = () => {
    const [now, last] = [Math.floor(Date.now() / 1000), Number(account.authenticated)];
    // Not a time that a wrong clock has left behind.
    return (account.authenticated = last >= now && last < now + 60 ? last + 1 : now);
  };
  const authenticate = async (link: Link) => {
    link.say(core.call<object>("client.authenticate", { key: account.sessionKey, time: nextTime() }).value);
    return (await link.answer("authenticate", signal)).bandwidth_remaining;
  };
  const register = async (link: Link) => {
    nextTime();
    link.say(core.call<object>("client.hello", { gateway: account.gateway }).value);
    const proof = core.call<object>("client.prove", { answer: (await link.answer("handshakePayload", signal)).data });
    link.say(proof.value);
    await link.answer("handshakePayload", signal);
    await link.answer("register", signal);
    account.sessionKey = [...proof.bytes];
    return 0;
  };

  if (!account.sessionKey) return converse(register);
  try {
    return await converse(authenticate);
  } catch (error) {
    if (!(error instanceof Refusal) || error instanceof Unpaid) throw error;
  }
  // One that was here before gets its messages only when it authenticates.
  (await converse((link) => register(link).then(() => Infinity))).close();
  return converse(authenticate);
}

async function claim(link: Link, signal: AbortSignal) {
  link.say(CLAIM);
  await link.answer("bandwidth", signal).catch((error) => {
    throw error instanceof Refusal ? new Unpaid(`${error.message} (browsers cannot pay with tickets yet)`) : error;
  });
}

export class Link {
  readonly socket: WebSocket;
  private readonly changes = new Changes();
  private readonly said: string[] = [];
  private readonly delivered: Bytes[] = [];
  private waiting = 0;

  constructor(url: string) {
    this.socket = new WebSocket(url);
    this.socket.binaryType = "arraybuffer";
    this.socket.onopen = this.socket.onclose = () => this.changes.notify();
    this.socket.onmessage = ({ data }) => {
      if (typeof data === "string") this.said.push(data);
      else this.delivered.push(new Uint8Array(data));
      this.waiting += 64 + (data.length ?? data.byteLength);
      if (this.waiting > MOST_WAITING) this.close();
      this.changes.notify();
    };
  }

  opened(signal: AbortSignal) {
    return this.until(signal, () => this.socket.readyState === WebSocket.OPEN);
  }

  say(message: object) {
    this.socket.send(JSON.stringify(message));
  }

  /** The next control message, which has to be of this type. What is delivered before it is kept. */
  async answer(type: string, signal: AbortSignal): Promise<any> {
    const message = control(await this.until(signal, () => this.said.shift()));
    if (message.type !== type) throw new Error(`the gateway at ${this.socket.url} does not follow the protocol`);
    return message;
  }

  /** The next delivery, as bytes, or control message. */
  async next(signal: AbortSignal): Promise<any> {
    this.waiting = 0;
    const frame = await this.until(signal, () => this.delivered.shift() ?? this.said.shift());
    return typeof frame === "string" ? control(frame) : frame;
  }

  close() {
    this.socket.close();
    this.changes.notify();
  }

  private until<T>(signal: AbortSignal, look: () => T | undefined | false): Promise<T> {
    return this.changes.until(signal, () => {
      const found = look();
      if (!found && this.socket.readyState > WebSocket.OPEN)
        throw new Error(`the gateway at ${this.socket.url} cannot be reached, or closed the connection`);
      return found;
    });
  }
}

function control(text: string) {
  const message = JSON.parse(text);
  if (message.status === false || ["error", "handshakeError"].includes(message.type)) {
    throw new Refusal(`the gateway refuses this client: ${message.message}`);
  }
  return message;
}
