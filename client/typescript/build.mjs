// node build.mjs WASM FOLDER: the packages and the playground, as a folder that any web server can serve.
import { execFileSync } from "node:child_process";
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, resolve } from "node:path";
import { gzipSync } from "node:zlib";

import { build } from "esbuild";

const MOST_COMPRESSED = 3_000_000;
// Versions are those that programs ask for when they are written for the published packages.
const TUNNEL = { "@nymproject/mix-tunnel": "0.2.1" };
const PACKAGES = {
  "mix-tunnel": { version: "0.2.1" },
  "mix-dns": { version: "0.2.1", dependencies: TUNNEL },
  "mix-fetch": { version: "2.1.1", dependencies: TUNNEL },
  "mix-websocket": { version: "0.2.1", dependencies: TUNNEL },
  sdk: { version: "1.4.1", worker: "beside-module" },
  "sdk-full-fat": { version: "1.4.1", entry: "sdk" },
  "sdk-commonjs": { version: "1.4.1", entry: "sdk", format: "cjs", worker: "beside-page" },
  "sdk-full-fat-commonjs": { version: "1.4.1", entry: "sdk", format: "cjs" },
};

const [wasm, site] = process.argv.slice(2).map((path) => resolve(path));
const scratch = `${site}/scratch`;
process.chdir(import.meta.dirname);
rmSync(`${site}/packages`, { recursive: true, force: true });
execFileSync("node_modules/.bin/tsc", ["--outDir", scratch], { stdio: "inherit" });
await build({
  absWorkingDir: import.meta.dirname,
  entryPoints: ["src/worker/main.ts"],
  outfile: `${scratch}/worker.txt`,
  bundle: true,
  target: "es2022",
  alias: { "built-wasm": wasm },
  loader: { ".wasm": "binary" },
});
const compressed = gzipSync(readFileSync(`${scratch}/worker.txt`)).length;
console.log(`the worker with its WebAssembly: ${compressed} bytes compressed`);
if (compressed > MOST_COMPRESSED) throw new Error(`pages shall load ${MOST_COMPRESSED} bytes at most`);
for (const [name, settings] of Object.entries(PACKAGES)) await makePackage(name, settings);
cpSync("playground", site, { recursive: true });
for (const file of ["dist/ethers.min.js", "LICENSE.md"])
  cpSync(`node_modules/ethers/${file}`, `${site}/ethers/${basename(file)}`);
rmSync(scratch, { recursive: true });

async function makePackage(name, { version, dependencies, entry = name, format = "esm", worker = "inlined" }) {
  const folder = `${site}/packages/${name}`;
  await build({
    absWorkingDir: import.meta.dirname,
    entryPoints: [`src/page/${entry}.ts`],
    outfile: `${folder}/index.js`,
    bundle: true,
    target: "es2020",
    format,
    external: Object.keys(TUNNEL),
    alias: { "built-spawn": `./src/spawn/${worker}.ts`, "built-worker": `${scratch}/worker.txt` },
  });
  if (worker !== "inlined") cpSync(`${scratch}/worker.txt`, `${folder}/web-worker-0.js`);
  cpSync(`${scratch}/page`, `${folder}/types`, { recursive: true });
  cpSync("../../LICENSE", `${folder}/LICENSE`);
  cpSync("README.md", `${folder}/README.md`);
  const manifest = {
    name: `@nymproject/${name}`,
    version,
    // The names are somebody else's: these are installed from files.
    private: true,
    license: "Apache-2.0",
    type: format === "esm" ? "module" : "commonjs",
    main: "index.js",
    types: `types/${entry}.d.ts`,
    dependencies,
  };
  writeFileSync(`${folder}/package.json`, JSON.stringify(manifest, null, 2));
}
