// What `fetch` adds to HTTP: redirects, decompression, connections that are used again.
import { collect, digest, type Bytes } from "../bytes.js";
import type { MixFetchResponseInit } from "../page/tunnel-types.js";
import { Connection } from "./connection.js";
import { exchange, readBody, type Head } from "./http.js";
import { keep, takeIdle } from "./idle.js";
import type { Tunnel } from "./tunnel.js";
import { reasonOf } from "./waiting.js";

export interface FetchRequest {
  url: string;
  method: string;
  headers: [string, string][];
  body: Bytes;
  redirect?: RequestRedirect;
  integrity?: string;
}

const IDEMPOTENT = ["GET", "HEAD", "OPTIONS", "PUT", "DELETE"];
const OF_ORIGIN = ["authorization", "cookie", "host", "proxy-authorization"];
const OF_BODY = ["content-encoding", "content-language", "content-location", "content-type"];

export async function fetchThrough(
  tunnel: Tunnel,
  request: FetchRequest,
  signal: AbortSignal,
): Promise<MixFetchResponseInit> {
  let { method, body } = request;
  let url = new URL(request.url);
  const headers = new Headers(request.headers);
  // Callers leave decompression to `fetch`, so only that is asked for which can be undone here.
  if (headers.has("accept-encoding"))
    headers.set("accept-encoding", /gzip/.test(headers.get("accept-encoding")!) ? "gzip" : "identity");

  for (let redirects = 0; ; redirects++) {
    if (!/^https?:$/.test(url.protocol)) throw new Error(`mixFetch supports http and https, not ${url.protocol}`);
    const [head, content] = await ask(tunnel, method, url, headers, body, signal);
    const { status, statusText } = head;
    const location = head.headers.get("location");
    if (![301, 302, 303, 307, 308].includes(status) || location === null || request.redirect === "manual") {
      const plain = await decompress(content, head, tunnel.settings.maxResponseBytes);
      if (request.integrity) await checkIntegrity(plain, request.integrity);
      return {
        status,
        statusText,
        headers: [...head.headers],
        body: plain,
        url: url.href.split("#")[0],
        redirected: redirects > 0,
      };
    }
    const next = new URL(location, url);
    if (request.redirect === "error") throw new Error(`${url} redirects, which the request forbids`);
    if (redirects >= tunnel.settings.maxRedirects) throw new Error(`more than ${redirects} redirects (maxRedirects)`);
    if (url.protocol === "https:" && next.protocol !== "https:")
      throw new Error(`${url} redirects to ${next}, which the exit could read`);
    if (next.origin !== url.origin) OF_ORIGIN.forEach((name) => headers.delete(name));
    if (status <= 303 && method !== "HEAD") {
      [method, body] = ["GET", new Uint8Array()];
      OF_BODY.forEach((name) => headers.delete(name));
    }
    url = next;
  }
}

async function ask(
  tunnel: Tunnel,
  method: string,
  url: URL,
  headers: Headers,
  body: Bytes,
  signal: AbortSignal,
): Promise<[Head, Bytes]> {
  const isRepeatable = IDEMPOTENT.includes(method);
  for (let isFirst = true; ; isFirst = false) {
    const connection = (isFirst && takeIdle(url.origin, isRepeatable)) || (await Connection.open(tunnel, url, signal));
    connection.signal = signal;
    let head: Head | undefined;
    try {
      head = await exchange(connection, method, url, headers, body);
      const answeredAt = Date.now();
      if (head.status === 101) throw new Error(`${url.host} switches protocols: use MixWebSocket`);
      const content = await readBody(connection, method, head, tunnel.settings.maxResponseBytes);
      keep(url.origin, connection, head, answeredAt);
      return [head, content];
    } catch (error) {
      connection.close();
      if (head || !connection.isLost) throw error;
      if (!isRepeatable)
        throw new Error(`${reasonOf(error)}; the ${method} may have arrived, so it is not sent again`, { cause: error });
      if (!isFirst) throw error;
    }
  }
}

async function decompress(body: Bytes, { headers }: Head, most: number): Promise<Bytes> {
  const coding = headers.get("content-encoding")?.toLowerCase();
  if (body.length === 0 || (coding !== "gzip" && coding !== "deflate")) return body;
  // In small parts: each is blown up whole before anybody can count.
  let offset = 0;
  const parts = new ReadableStream({
    pull: (to) => (offset < body.length ? to.enqueue(body.subarray(offset, (offset += 4096))) : to.close()),
  });
  return collect(parts.pipeThrough(new DecompressionStream(coding)), most);
}

/** The strongest hash that is named counts. */
async function checkIntegrity(body: Bytes, integrity: string) {
  const bits = [512, 384].find((bits) => integrity.includes(`sha${bits}-`)) ?? 256;
  const found = `sha${bits}-${await digest(`SHA-${bits}`, body)}`;
  if (!integrity.split(/\s+/).includes(found))
    throw new Error(`the response has the hash ${found}, not that of the request's integrity`);
}
