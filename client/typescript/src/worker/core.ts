// An instance of the WebAssembly (`wasm/src/lib.rs`), which is one client.
import wasm from "built-wasm";

import { decode, encode, type Bytes } from "../bytes.js";

interface Exports {
  memory: WebAssembly.Memory;
  room(length: number): number;
  call(jsonLength: number): number;
}

type Method = `${string}.${string}`;

let compiled: Promise<WebAssembly.Module> | undefined;

export class Core {
  private constructor(
    private readonly exports: Exports,
    private readonly ending: AbortController,
  ) {}

  /** A panic aborts `ending`. */
  static async load(ending: AbortController): Promise<Core> {
    const module = await (compiled ??= WebAssembly.compile(wasm));
    const instance = await WebAssembly.instantiate(module, {
      wasi_snapshot_preview1: system(() => exports.memory.buffer),
    });
    const exports = instance.exports as unknown as Exports;
    return new Core(exports, ending);
  }

  /** Calls `part.name`: a variant of `Call` in `wasm/src/<part>.rs`. */
  call<T = void>(method: Method, args: object = {}, bytes: ArrayLike<number> = []): { value: T; bytes: Bytes } {
    this.ending.signal.throwIfAborted();
    return this.callEvenIfEnded(method, args, bytes);
  }

  callEvenIfEnded<T>(method: Method, args: object, bytes: ArrayLike<number>): { value: T; bytes: Bytes } {
    const [part, name] = method.split(".");
    const json = encode(JSON.stringify({ [part]: { [name]: args } }));
    const { memory, room, call } = this.exports;
    let answer: number;
    try {
      const start = room(json.length + bytes.length) >>> 0;
      new Uint8Array(memory.buffer, start).set(json);
      new Uint8Array(memory.buffer, start + json.length).set(bytes);
      answer = call(json.length) >>> 0;
    } catch (error) {
      this.ending.abort(error);
      throw error;
    }
    const [jsonLength, length] = [0, 4].map((offset) => new DataView(memory.buffer).getUint32(answer + offset, true));
    const output = new Uint8Array(memory.buffer, answer + 8, jsonLength + length);
    const { Ok, Err } = JSON.parse(decode(output.subarray(0, jsonLength)));
    if (Err !== undefined) throw new Error(Err);
    return { value: Ok ?? undefined, bytes: output.slice(jsonLength) };
  }
}

/** What Rust's library needs of WASI: clocks, randomness, an empty environment, and a place for the words of a panic. */
function system(memory: () => ArrayBuffer): WebAssembly.ModuleImports {
  const [OK, UNSUPPORTED] = [0, 52];
  const words = () => new DataView(memory());
  const offered: WebAssembly.ModuleImports = {
    clock_time_get(clock: number, _precision: bigint, to: number) {
      const ms = clock === 0 ? Date.now() : performance.now();
      words().setBigUint64(to, BigInt(Math.round(ms * 1000)) * 1000n, true);
      return OK;
    },
    random_get(to: number, length: number) {
      crypto.getRandomValues(new Uint8Array(memory(), to, length));
      return OK;
    },
    environ_sizes_get(...sizes: number[]) {
      for (const size of sizes) words().setUint32(size, 0, true);
      return OK;
    },
    fd_write(_file: number, parts: number, _count: number, written: number) {
      const [from, length] = [0, 4].map((offset) => words().getUint32(parts + offset, true));
      console.error(decode(new Uint8Array(memory(), from, length)));
      words().setUint32(written, length, true);
      return OK;
    },
  };
  return new Proxy(offered, { get: (_, name: string) => offered[name] ?? (() => UNSUPPORTED) });
}
