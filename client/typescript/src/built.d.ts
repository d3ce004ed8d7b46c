// What build.mjs puts in.

declare module "built-wasm" {
  const bytes: Uint8Array<ArrayBuffer>;
  export default bytes;
}

declare module "built-worker" {
  const source: string;
  export default source;
}

/** One of the files in `spawn/`. */
declare module "built-spawn" {
  export default function spawn(): Worker;
}
