// A static web server for `web/`, for tests and for editing without a build: `node serve.mjs [RPC]`.
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { extname, join } from "node:path";

const TYPES = { ".html": "text/html", ".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml", ".json": "application/json" };

/** Serves the files on a free port of loopback, with `settings` in place of `explorer.json`. */
export async function serve(settings) {
  const server = createServer(async (request, answer) => {
    const path = join("/", request.url.split("?")[0]).replace(/\/$/, "/index.html");
    const own = settings && path === "/explorer.json";
    const body = own ? JSON.stringify(settings) : await readFile(join(import.meta.dirname, "web", path)).catch(() => undefined);
    answer.writeHead(body ? 200 : 404, { "content-type": TYPES[extname(path)] ?? "text/plain" }).end(body);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { url: `http://127.0.0.1:${server.address().port}/`, server };
}

if (process.argv[1] === import.meta.filename) console.log((await serve({ rpc: process.argv[2] ?? "http://127.0.0.1:26657" })).url);
