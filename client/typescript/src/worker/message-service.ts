// The worker's half of the `sdk` package.
import { Core } from "./core.js";
import { CONNECT_MS, Mixnet, type Settings } from "./mixnet.js";
import { openStore } from "./storage.js";
import { pause, reasonOf, within } from "./waiting.js";

const STOPPING_MS = 10_000;
/** A message to oneself and its ack leave the gateway together, and either may be first. */
const LINGER_MS = 100;

let running: { ending: AbortController; started: Promise<Mixnet> } | undefined;

export const messageService = {
  async start(settings: Settings) {
    if (running && !running.ending.signal.aborted) throw new Error("the client has been started: stop it first");
    const ending = new AbortController();
    const started = within(
      settings.connectTimeoutMs ?? CONNECT_MS,
      "connecting to the mixnet",
      ending.signal,
      (signal) => connect(settings, ending, signal),
    );
    running = { ending, started };
    started.catch((error) => ending.abort(error));
    await started;
  },

  async stop() {
    if (!running) return;
    const { ending, started } = running;
    await within(STOPPING_MS, "stopping", ending.signal, async (signal) => {
      const mixnet = await started;
      await mixnet.changes.until(signal, () => mixnet.core.call<boolean>("client.isDone").value);
      await pause(LINGER_MS, signal);
    }).catch(() => {});
    ending.abort(new Error("the client was stopped: start it again"));
  },

  send: (recipient: string, bytes: Uint8Array, replyBlocks: number) =>
    queue("client.send", { recipient, replyBlocks }, bytes),
  reply: (senderTag: string, bytes: Uint8Array) => queue("client.reply", { senderTag }, bytes),
};

async function connect(settings: Settings, ending: AbortController, signal: AbortSignal): Promise<Mixnet> {
  const { clientId, storagePassphrase } = settings;
  const [core, store] = await Promise.all([
    Core.load(ending),
    openStore(clientId ?? "nym-mixnet-client", storagePassphrase, ending.signal),
  ]);
  // Whoever names a client expects its address.
  if (store.isTaken && clientId)
    throw new Error(`the client '${clientId}' is already running, maybe in another tab: stop it, or give another clientId`);
  const mixnet = new Mixnet(core, store, settings, ending);
  const address = await mixnet.start(store.isKept ? "storedIdentity" : "messages", signal, (bytes, { senderTag }) => {
    postMessage({ topic: "message", data: { bytes, senderTag: senderTag ?? undefined } });
  });
  postMessage({ topic: "connected", data: address });
  ending.signal.addEventListener("abort", () =>
    postMessage({ topic: "disconnected", data: reasonOf(ending.signal.reason) }),
  );
  return mixnet;
}

async function queue(method: `client.${string}`, args: object, bytes: Uint8Array) {
  if (!running) throw new Error("the client has not been started: call start first");
  if (!(bytes instanceof Uint8Array)) throw new TypeError("a raw payload must be a Uint8Array");
  const mixnet = await running.started;
  mixnet.core.call(method, args, bytes);
  mixnet.wake();
}
