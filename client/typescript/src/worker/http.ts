// HTTP/1.1 on a connection (RFC 9112).
import { Collector, concat, fromLatin1, type Bytes } from "../bytes.js";
import type { Connection } from "./connection.js";

const LONGEST_HEAD = 256 << 10;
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
    const [, minor, code, statusText = ""] =
      /^HTTP\/1\.([01]) ([1-5]\d\d)(?: (.*))?$/.exec(await connection.line(LONGEST_HEAD)) ?? [];
    if (!code) break;
    const [status, headers] = [Number(code), await readFields(connection)];
    const persists = minor === "1" && !/\bclose\b/i.test(`${headers.get("connection")} ${fields.get("connection")}`);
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
      throw new Error(`the server uses the transfer coding '${coding}', which nobody asked for`);
    for (;;) {
      const size = parseInt(/^[\da-f]+(?=\s*(;|$))/i.exec(await connection.line(1024))?.[0] ?? "", 16);
      if (size === 0) break;
      if (size > 0) await connection.readInto(body, size);
      if (Number.isNaN(size) || (await connection.line(1024)) !== "")
        throw new Error("the server sends a malformed chunk");
    }
    await readFields(connection);
  } else if (length !== null) {
    if (!/^(\d+)(, \1)*$/.test(length)) throw new Error(`the server sends the malformed length '${length}'`);
    await connection.readInto(body, parseInt(length, 10));
  } else {
    for (let part; (part = await connection.read());) body.add(part);
  }
  return body.bytes();
}

async function readFields(connection: Connection): Promise<Headers> {
  const headers = new Headers();
  for (let left = LONGEST_HEAD, line; (line = await connection.line(left)); left -= line.length + 32) {
    const [, name, value] = /^([^:\s]+):(.*)$/.exec(line) ?? [];
    if (!name) throw new Error("the server sends a malformed header");
    headers.append(name, value);
  }
  return headers;
}
