// The worker of the published `mix-tunnel` (August 2026), cut out of its bundle to run in Node: the line that hands its API to a
// page is rewritten, its WebAssembly is as published. It knows the live network's directory only, so its requests are led to
// another one. The whole package runs unmodified in client/typescript/test/published.mjs.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import "./browser.mjs";

export function startWorker(nymApi) {
  const { fetch } = globalThis;
  globalThis.fetch = (request) => fetch(request.url.replace("https://validator.nymtech.net/api/", nymApi), request);
  globalThis.postMessage = () => {};

  // The package holds the program of its worker as one long text.
  const require = createRequire(import.meta.url);
  const [, worker] = readFileSync(require.resolve("@nymproject/mix-tunnel"), "utf8").split("createBase64WorkerFactory('");
  const program = Buffer.from(worker.slice(0, worker.indexOf("'")), "base64").toString();
  const api = new Promise((resolve) => (globalThis.exposed = resolve));
  new Function("require", program.replace("      expose(api);\n", "      exposed(api);\n"))(require);
  return api;
}
