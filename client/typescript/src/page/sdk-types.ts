import type { ClientOpts } from "./options.js";

export enum MimeTypes {
  ApplicationOctetStream = "application/octet-stream",
  TextPlain = "text/plain",
  ApplicationJson = "application/json",
}

export enum EventKinds {
  Loaded = "Loaded",
  Connected = "Connected",
  Disconnected = "Disconnected",
  StringMessageReceived = "StringMessageReceived",
  BinaryMessageReceived = "BinaryMessageReceived",
  RawMessageReceived = "RawMessageReceived",
}

/** Without a type, a string is plain text and bytes are bytes. */
export interface Payload {
  message: string | Uint8Array;
  mimeType?: MimeTypes | string;
  headers?: string;
}

/** Whom to write to, and with how many reply blocks (10). */
type Addressed<P> = { payload: P; recipient: string | undefined | Promise<string | undefined>; replySurbs?: number };

export interface Client {
  /** Resolves when connected. */
  start(opts?: ClientOpts): Promise<void>;
  /** Waits up to 10 s until what was sent has arrived. `start` may follow. */
  stop(): Promise<void>;
  selfAddress(): Promise<string | undefined>;
  /** Resolves when the message is queued. The recipient does not learn the sender's address. */
  send(args: Addressed<Payload>): Promise<void>;
  /** The same without the envelope that names a type. */
  rawSend(args: Addressed<Uint8Array>): Promise<void>;
  /** Answers an anonymous sender; bare bytes go without an envelope. */
  replyWithSurb(args: { senderTag: string; payload: Payload | Uint8Array }): Promise<void>;
  /** Which types arrive as text. */
  setTextMimeTypes(mimeTypes: string[]): Promise<void>;
  getTextMimeTypes(): Promise<string[]>;
}
export type IWebWorker = Client;

type Told<Kind, Args> = { kind: Kind; args: Args };
type Typed<P> = { payload: P; mimeType: MimeTypes; headers?: string; senderTag?: string };
export type LoadedEvent = Told<EventKinds.Loaded, { loaded: true }>;
export type ConnectedEvent = Told<EventKinds.Connected, { address?: string }>;
export type DisconnectedEvent = Told<EventKinds.Disconnected, { reason: string }>;
export type StringMessageReceivedEvent = Told<
  EventKinds.StringMessageReceived,
  Typed<string> & { payloadRaw: Uint8Array }
>;
export type BinaryMessageReceivedEvent = Told<EventKinds.BinaryMessageReceived, Typed<Uint8Array<ArrayBuffer>>>;
export type RawMessageReceivedEvent = Told<
  EventKinds.RawMessageReceived,
  { payload: Uint8Array<ArrayBuffer>; senderTag?: string }
>;

export type EventHandlerFn<E> = (event: E) => unknown;
export type EventHandlerUnsubscribeFn = () => void;
export type EventHandlerSubscribeFn<E> = (handler: EventHandlerFn<E>) => EventHandlerUnsubscribeFn;
export type OnPayloadFn = (payload: Payload) => void;
export type OnRawPayloadFn = (payload: Uint8Array) => void;

export interface Events {
  subscribeToLoaded: EventHandlerSubscribeFn<LoadedEvent>;
  subscribeToConnected: EventHandlerSubscribeFn<ConnectedEvent>;
  /** The client was stopped, its gateway stayed away, or `requireStakeFloors` has stopped it. */
  subscribeToDisconnected: EventHandlerSubscribeFn<DisconnectedEvent>;
  subscribeToTextMessageReceivedEvent: EventHandlerSubscribeFn<StringMessageReceivedEvent>;
  subscribeToBinaryMessageReceivedEvent: EventHandlerSubscribeFn<BinaryMessageReceivedEvent>;
  /** Every message as it came, before one of the two above. */
  subscribeToRawMessageReceivedEvent: EventHandlerSubscribeFn<RawMessageReceivedEvent>;
}

export interface NymMixnetClientOptions {
  /** Which types arrive as text. Default: plain text and JSON. */
  autoConvertStringMimeTypes?: string[];
}

export interface NymMixnetClient {
  client: Client;
  events: Events;
}
