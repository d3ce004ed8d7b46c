// HTTP/1.1 on a connection (RFC 9112). `wasm/src/http.rs` parses the responses.
import { Collector, concat, fromLatin1, type Bytes } from "../bytes.js";
import type { Connection } from "./connection.js";

const LONGEST_HEAD = 256 << 10;
const LONGEST_CHUNK_LINE = 1024;
const MOST_INTERIM_RESPONSES = 8;
/** The same for everybody: a browser's own would tell its users apart. */
const USUAL_HEADERS = {
  "user-agent": "Mozilla/5.0 (Windows NT 10.0; Win64; x64; rv:140.0) Gecko/20100101 Firefox/140.0",
  accept: "*/*",
  "accept-language": "en-US,en;q=0.5",
  "accept-encoding": "identity",
};

export interface Head {
  status: number;
  statusText: string;
  headers: Headers;
  /** Whether the connection takes another request. */
  persists: boolean;
}

type ParsedHead = { minorVersion: number; status: number; statusText: string; fields: [string, string][] };

/** Sends a request, and reads the head of its response. `Headers` and `URL` let no line break through. */
export async function exchange(
  connection: Connection,
  method: string,
  url: URL,
  headers: Headers,
  body: Bytes,
): Promise<Head> {
  const fields = new Map([["host", url.host], ...Object.entries(USUAL_HEADERS), ...headers]);
  fields.delete("transfer-encoding");
  fields.delete("content-length");
  if (body.length > 0 || ["POST", "PUT", "PATCH"].includes(method)) fields.set("content-length", String(body.length));
  const lines = [
    `${method} ${url.pathname}${url.search} HTTP/1.1`,
    ...Array.from(fields, (field) => field.join(": ")),
    "",
    "",
  ];
  await connection.write(concat([fromLatin1(lines.join("\r\n")), body]));

  for (let interim = 0; interim < MOST_INTERIM_RESPONSES; interim++) {
    const head = await connection.parse<ParsedHead>("http.head", LONGEST_HEAD);
    const [{ status, statusText }, headers] = [head, new Headers(head.fields)];
    const persists =
      head.minorVersion === 1 && !/\bclose\b/i.test(`${headers.get("connection")} ${fields.get("connection")}`);
    if (status >= 200 || status === 101) return { status, statusText, headers, persists };
  }
  throw new Error(`${url.host} does not answer in HTTP/1.1`);
}

/** The whole body, or an error: never a part of it. */
export async function readBody(
  connection: Connection,
  method: string,
  { status, headers }: Head,
  most: number,
): Promise<Bytes> {
  const body = new Collector(most);
  if (method === "HEAD" || status === 204 || status === 304) return body.bytes();
  const [coding, length] = [headers.get("transfer-encoding"), headers.get("content-length")];
  if (coding !== null) {
    if (coding.toLowerCase() !== "chunked")
      throw new Error(`the server uses the transfer coding '${coding}', which is not supported`);
    for (let size: number; (size = await connection.parse<number>("http.chunkSize", LONGEST_CHUNK_LINE));) {
      await connection.readInto(body, size);
      await connection.parse("http.chunkEnd", LONGEST_CHUNK_LINE);
    }
    await connection.parse("http.trailers", LONGEST_HEAD);
  } else if (length !== null) {
    if (!/^(\d+)(, \1)*$/.test(length)) throw new Error(`the server sent the malformed length '${length}'`);
    await connection.readInto(body, parseInt(length, 10));
  } else {
    for (let part; (part = await connection.read());) body.add(part);
  }
  return body.bytes();
}
