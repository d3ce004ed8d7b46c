// The page's end of a worker.
import spawn from "built-spawn";

import type { CommonOptions } from "./options.js";

const LOADING_MS = 120_000;

/** Which callbacks the page has. */
export type Subscriptions = { trace: boolean; hopStakes: boolean };
type Service = Record<string, (...args: any[]) => unknown>;

export class Remote<S extends Service> {
  /** Who hears what the worker says unasked, by topic. */
  readonly listeners = new Map<string | number, (data: any) => void>();
  readonly loaded: Promise<void>;
  private readonly worker = spawn();
  private readonly waiting = new Map<number, { resolve(result: any): void; reject(error: Error): void }>();
  private calls = 0;

  constructor() {
    this.worker.onmessage = ({ data: { id, result, error, topic, data } }) => {
      if (topic !== undefined) return this.listeners.get(topic)?.(data);
      if (error) this.waiting.get(id)?.reject(error);
      else this.waiting.get(id)?.resolve(result);
      this.waiting.delete(id);
    };
    this.loaded = new Promise((resolve, reject) => {
      const fail = () =>
        reject(new Error("the mixnet's worker does not load: serve its file, and allow it in the page's worker-src"));
      this.listeners.set("loaded", resolve);
      this.worker.onerror = fail;
      setTimeout(fail, LOADING_MS);
    });
  }

  /** Deadlines are the worker's. */
  async call<M extends keyof S>(method: M, ...args: Parameters<S[M]>): Promise<Awaited<ReturnType<S[M]>>> {
    await this.loaded;
    const id = this.calls++;
    this.worker.postMessage({ id, method, args });
    return new Promise<any>((resolve, reject) => this.waiting.set(id, { resolve, reject }));
  }

  /** Options as they can cross over: with the page's defaults, whole URLs, and no function. */
  settings<O extends CommonOptions>(options?: O): O & Subscriptions {
    const given = Object.fromEntries(Object.entries(options ?? {}).filter(([, value]) => value != null));
    // Two networks are never mixed.
    const defaults = given.nymApiUrl ? {} : Reflect.get(globalThis, "nymNetwork");
    const { onTrace, onHopStakes, ...all } = { ...defaults, ...given };
    if (onTrace) this.listeners.set("trace", onTrace);
    if (onHopStakes) this.listeners.set("hopStakes", onHopStakes);
    const subscriptions: Subscriptions = { trace: Boolean(onTrace), hopStakes: Boolean(onHopStakes) };
    const whole = (urls: string | string[] = []) => [urls].flat().map((url) => new URL(url, location.href).href);
    return { ...all, nymApiUrl: whole(all.nymApiUrl), nyxdUrl: whole(all.nyxdUrl), ...subscriptions };
  }
}
