// @nymproject/sdk: messages between clients.
import { concat, decode, encode, view, type Bytes } from "../bytes.js";
import type { messageService } from "../worker/message-service.js";
import { Remote } from "./remote.js";
import { EventKinds, MimeTypes } from "./sdk-types.js";
import type { Client, EventHandlerFn, NymMixnetClient, NymMixnetClientOptions, Payload } from "./sdk-types.js";

export type { ClientOpts, HopStake, NetworkOptions, Trace, TracedHop } from "./options.js";
export * from "./sdk-types.js";

/** A client in a worker of its own. It does nothing before `client.start`. */
export async function createNymMixnetClient(options?: NymMixnetClientOptions): Promise<NymMixnetClient> {
  const remote = new Remote<typeof messageService>();
  await remote.loaded;
  let textTypes = options?.autoConvertStringMimeTypes ?? [MimeTypes.TextPlain, MimeTypes.ApplicationJson];

  const target = new EventTarget();
  const tell = (kind: EventKinds, args: unknown) =>
    target.dispatchEvent(new CustomEvent(kind, { detail: { kind, args } }));
  const subscription = (kind: EventKinds) => (handler: EventHandlerFn<any>) => {
    const listener = (event: Event) => handler((event as CustomEvent).detail);
    target.addEventListener(kind, listener);
    return () => target.removeEventListener(kind, listener);
  };
  // When the caller has had its turn to subscribe.
  setTimeout(() => tell(EventKinds.Loaded, { loaded: true }));
  remote.listeners.set("connected", (address) => tell(EventKinds.Connected, { address }));
  remote.listeners.set("disconnected", (reason) => tell(EventKinds.Disconnected, { reason }));
  remote.listeners.set("message", ({ bytes, senderTag }) => {
    const typed = unwrap(bytes);
    tell(EventKinds.RawMessageReceived, { payload: bytes, senderTag });
    if (typed && textTypes.includes(typed.mimeType)) {
      tell(EventKinds.StringMessageReceived, {
        ...typed,
        payload: decode(typed.payload),
        payloadRaw: typed.payload,
        senderTag,
      });
    } else if (typed) {
      tell(EventKinds.BinaryMessageReceived, { ...typed, senderTag });
    }
  });

  // Programs send and stop without waiting in between, even to an address that is still a promise.
  let address: string | undefined;
  const client: Client = {
    async start(opts) {
      await remote.call(
        "start",
        remote.settings({ ...opts, ...(location.protocol === "https:" && { forceTls: opts?.forceTls ?? true }) }),
      );
    },
    stop: () => new Promise((resolve) => setTimeout(resolve)).then(() => remote.call("stop")),
    selfAddress: async () => address,
    send: async (args) => client.rawSend({ ...args, payload: wrap(args.payload) }),
    rawSend: async ({ payload, recipient, replySurbs = 10 }) =>
      remote.call("send", String(await recipient), payload, replySurbs),
    replyWithSurb: async ({ senderTag, payload }) =>
      remote.call("reply", senderTag, payload instanceof Uint8Array ? payload : wrap(payload)),
    setTextMimeTypes: async (types) => void (textTypes = [...types]),
    getTextMimeTypes: async () => [...textTypes],
  };
  const events = {
    subscribeToLoaded: subscription(EventKinds.Loaded),
    subscribeToConnected: subscription(EventKinds.Connected),
    subscribeToDisconnected: subscription(EventKinds.Disconnected),
    subscribeToTextMessageReceivedEvent: subscription(EventKinds.StringMessageReceived),
    subscribeToBinaryMessageReceivedEvent: subscription(EventKinds.BinaryMessageReceived),
    subscribeToRawMessageReceivedEvent: subscription(EventKinds.RawMessageReceived),
  };
  events.subscribeToConnected(({ args }) => (address = args.address));
  events.subscribeToDisconnected(() => (address = undefined));
  return { client, events };
}

/** The envelope of docs/protocol/clients-and-exit.md 6.2. */
function wrap({ message, mimeType, headers }: Payload): Bytes {
  const isText = typeof message === "string";
  if (!isText && !(message instanceof Uint8Array))
    throw new TypeError("payload.message must be a string or a Uint8Array");
  mimeType ??= isText ? MimeTypes.TextPlain : MimeTypes.ApplicationOctetStream;
  const metadata = encode(JSON.stringify({ mimeType, headers: headers ?? null }));
  const wrapped = concat([new Uint8Array(8), metadata, isText ? encode(message) : message]);
  view(wrapped).setBigUint64(0, BigInt(metadata.length));
  return wrapped;
}

/** Nothing for messages without an envelope. */
function unwrap(bytes: Bytes) {
  try {
    const end = 8 + Number(view(bytes).getBigUint64(0));
    const { mimeType, headers } = JSON.parse(decode(bytes.subarray(8, end)));
    if (end > bytes.length || typeof mimeType !== "string") return undefined;
    return { mimeType, headers: typeof headers === "string" ? headers : undefined, payload: bytes.slice(end) };
  } catch {
    return undefined;
  }
}
