// From the schemas beside this folder to `dist`: a module with its types for each contract, and one file for browsers.
import { execFileSync } from "node:child_process";
import { copyFileSync, existsSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";

import { build } from "esbuild";

import { contractModule } from "./generator/contract.mjs";
import { pascalCase } from "./generator/types.mjs";

const read = (file) => readFileSync(file, "utf8");

process.chdir(import.meta.dirname);
for (const folder of ["dist", "src/generated"]) rmSync(folder, { recursive: true, force: true });
generate();
execFileSync("node_modules/.bin/tsc", { stdio: ["ignore", process.stderr, process.stderr] });
copyFileSync("../../LICENSE", "dist/LICENSE");
await bundle();

function generate() {
  mkdirSync("src/generated");
  const contracts = readdirSync("..").filter((name) => existsSync(`../${name}/api.json`));
  for (const name of contracts) {
    writeFileSync(`src/generated/${name}.ts`, contractModule(JSON.parse(read(`../${name}/api.json`))));
  }
  const exported = contracts.map((name) => `export * as ${pascalCase(name)} from "./${name}.js";\n`);
  writeFileSync("src/generated/index.ts", exported.join(""));
}

/** CosmJS is CommonJS, which no browser loads: it is bundled here, so that a page needs no bundler. */
async function bundle() {
  const { metafile } = await build({
    entryPoints: ["dist/index.js"],
    outfile: "dist/browser.js",
    bundle: true,
    minify: true,
    format: "esm",
    // CosmJS asks for Node's module only where there is no WebCrypto.
    external: ["crypto"],
    banner: { js: "/*! Licences of what this file contains: browser.licences.txt */" },
    metafile: true,
  });
  const packages = Object.keys(metafile.inputs).flatMap((file) => file.match(/.*node_modules\/(?:@[^/]+\/)?[^/]+/) ?? []);
  writeFileSync("dist/browser.licences.txt", [...new Set(packages)].sort().map(licence).join("\n\n"));
}

function licence(folder) {
  const { name, version, license } = JSON.parse(read(`${folder}/package.json`));
  const files = readdirSync(folder).filter((file) => /^(licen[cs]e|notice)/i.test(file));
  return [`== ${name} ${version}: ${license}`, ...files.map((file) => read(`${folder}/${file}`))].join("\n");
}
